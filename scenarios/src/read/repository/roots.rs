//! Finds the kustomizations and charts that are deployed by themselves, unless an Argo CD or Flux object deploys them.

use super::file_role::{Role, start_of};
use super::folder::parent;
use super::labels::{Label, SHARED_NAMES, Step, StepKind, is_sample, usual_name};
use super::listing::{File, Listing};
use super::render::{Chart, Kustomization, Source, ValuesSource};
use super::shape::top_levels;
use super::unit::Unit;
use super::values_files;
use sim_kernel::{SortedMap, SortedSet};
use std::path::{Path, PathBuf};

pub(super) struct Kustomizations {
    pub roots: Vec<Unit>,
    /// The bases that nothing uses, and the overlays inside a kustomization that does not include them.
    pub detached: Vec<Unit>,
    /// The files that any kustomization uses.
    pub used: SortedSet<PathBuf>,
}

pub(super) fn kustomizations(listing: &Listing) -> Kustomizations {
    let all = Vec::from_iter(listing.with_role(&Role::Kustomization));
    let source = |file: &File| Source::Kustomization(Kustomization::of(parent(&file.path)));
    let steps =
        |file: &File| Step::of_path(&listing.folders[file.folder].relative(parent(&file.path)), StepKind::Directory);
    let labels = Vec::from_iter(all.iter().map(|file| Label::of_path(&steps(file)).map(|label| label.key)));
    let (mut users, mut has_base): (SortedMap<PathBuf, Vec<usize>>, _) = (SortedMap::new(), vec![false; all.len()]);
    for (index, file) in all.iter().enumerate() {
        for used in source(file).files(&listing.folders[file.folder]).into_iter().filter(|it| *it != file.path) {
            has_base[index] |= !used.starts_with(parent(&file.path));
            users.entry(used).or_default().push(index);
        }
    }
    // An overlay stays one although another builds on it. A kustomization that holds it, or gathers several, owns it.
    let is_overlay_under = |one: usize, user: usize| {
        let (directory, its) = (parent(&all[one].path), parent(&all[user].path));
        let Some(users) = users.get(&all[one].path).filter(|it| it.contains(&user)) else { return false };
        let may_be_production = |it: &usize| {
            labels[*it].as_ref().is_some_and(|key| key.iter().filter_map(|it| usual_name(it)).all(|it| it == "prod"))
        };
        let is_layer = labels[one].is_some() || directory.starts_with(its) || users.iter().any(may_be_production);
        has_base[one] && !is_named_as_base(directory) && (parent(directory) == parent(its) || !is_layer)
    };
    let is_variant = |one, user| {
        let is_in_chain = |it: usize| users[&all[it].path].contains(&one) || users[&all[one].path].contains(&it);
        is_overlay_under(one, user)
            && (0..all.len()).all(|it| it == one || !is_overlay_under(it, user) || is_in_chain(it))
    };
    let (mut roots, mut detached) = (Vec::new(), Vec::new());
    for (index, file) in all.iter().enumerate() {
        // An environment stays one although a test or another environment builds on it.
        let owns_it = |other: usize| other != index && (labels[index].is_none() || labels[index] == labels[other]);
        let is_used = users.get(&file.path).into_iter().flatten().any(|it| {
            owns_it(*it) && !is_variant(index, *it) && (is_sample(&steps(file)) || !is_sample(&steps(all[*it])))
        });
        let is_nested = (0..all.len()).any(|it| owns_it(it) && file.path.starts_with(parent(&all[it].path)));
        let is_component =
            top_levels(&start_of(&file.path, 1 << 16)).iter().any(|it| it.get("kind") == Some("Component"));
        if !is_used && !is_component && (!is_nested || has_base[index]) {
            if is_nested { &mut detached } else { &mut roots }.push(Unit::of_source(
                listing,
                file.folder,
                source(file),
            ));
        }
    }
    let is_base = |unit: &Unit| unit.steps.iter().any(|step| step.name == "base" || step.name == "bases");
    if !roots.iter().all(is_base) {
        detached.extend(roots.extract_if(.., |unit| is_base(unit)));
    }
    Kustomizations { roots, detached, used: users.into_keys().collect() }
}

/// Whether the name of a directory, or of the one above it, says that it is only for others to build on.
pub(super) fn is_named_as_base(directory: &Path) -> bool {
    SHARED_NAMES.iter().any(|name| directory.ends_with(name))
        || ["base", "bases", "components"].iter().any(|name| parent(directory).ends_with(name))
}

/// Returns a release of each chart for each of its values files.
pub(super) fn charts(listing: &Listing, namespace: Option<&str>) -> Vec<Unit> {
    let release = |file: &File, values| {
        let directory = parent(&file.path).to_owned();
        let release = values_files::release_name(&directory);
        Source::Chart(Chart { values, ..Chart::new(directory, release, namespace.map(str::to_owned)) })
    };
    let mut charts = Vec::from_iter(listing.with_role(&Role::Chart));
    // A helmfile gives the charts below it their values, and Kustomize those that it inflates.
    let mut owners = Vec::from_iter(listing.with_role(&Role::Helmfile));
    owners.extend(
        listing.with_role(&Role::Kustomization).filter(|it| start_of(&it.path, 1 << 16).contains("helmCharts:")),
    );
    charts.retain(|chart| {
        let is_library = top_levels(&start_of(&chart.path, 1 << 16)).iter().any(|it| it.get("type") == Some("library"));
        !is_library && !owners.iter().any(|it| chart.path.starts_with(parent(&it.path)))
    });
    let mut dependencies = SortedSet::new();
    for chart in &charts {
        let lists = ["Chart.yaml", "requirements.yaml"].map(|name| start_of(&chart.path.with_file_name(name), 1 << 16));
        if lists.iter().any(|text| text.contains("file://")) {
            let files = release(chart, Vec::new()).files(&listing.folders[chart.folder]);
            dependencies.extend(files.into_iter().filter(|it| *it != chart.path));
        }
    }
    charts.retain(|chart| !dependencies.contains(&chart.path));
    let mut roots = Vec::new();
    for (chart, files) in charts.iter().zip(values_files::assign(listing, &charts)) {
        for (index, files) in values_files::combinations(files).into_iter().enumerate() {
            let values = files.into_iter().map(|file| ValuesSource::File(file.path)).collect();
            roots.push(Unit {
                is_fallback: index == 0,
                ..Unit::of_source(listing, chart.folder, release(chart, values))
            });
        }
    }
    roots
}
