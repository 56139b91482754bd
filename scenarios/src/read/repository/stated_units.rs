//! The units of the environments that the [environment file](super::environment_file) states.

use super::cluster_facts::Description;
use super::clusters::on_clusters;
use super::environment_file::{EnvironmentFile, StatedEnvironment};
use super::environments::{Members, with_parents_only};
use super::file_role::{Role, role_of};
use super::folder::CHART_FILE;
use super::labels::is_sample;
use super::listing::{File, Listing};
use super::render::{Chart, Kustomization, Source};
use super::unit::{Origin, Unit};
use super::unit_renderer::UnitRenderer;
use sim_kernel::SortedSet;
use std::path::PathBuf;

/// Returns the roots of every environment, apart from Terraform's. `detected` are the roots that detection finds.
pub(super) fn roots(
    file: &EnvironmentFile,
    listing: &Listing,
    detected: &[Unit],
    namespace: Option<&str>,
) -> Vec<Unit> {
    let mut all = Vec::new();
    for (index, stated) in file.environments.iter().enumerate() {
        let mut listed = Vec::new();
        let paths =
            Vec::from_iter(stated.paths.iter().chain(stated.cluster.iter().filter(|it| !is_source(stated, it))));
        for path in paths.iter().filter(|it| it.is_file() && !listing.is_excluded(it)) {
            // A file that is named is always read, so that a mistake in it is an error.
            let role = Some(role_of(path)).filter(Role::is_input).unwrap_or(Role::Objects);
            listed.push(Unit::of_file(listing, &File { folder: file.folder, path: (*path).clone(), role }, namespace));
        }
        let overlays = stated.overlays.iter().map(|it| Source::Kustomization(Kustomization::of(it)));
        for source in overlays.chain(stated.charts.iter().map(|it| with_namespace(it, namespace))) {
            let namespace = if let Source::Chart(chart) = &source { chart.namespace.clone() } else { None };
            if !listing.is_excluded(source.directory()) {
                listed.push(Unit { namespace, ..Unit::of_source(listing, file.folder, source) });
            }
        }
        for unit in detected.iter().filter(|it| matches!(it.origin, Origin::File(_))) {
            if paths.iter().any(|it| unit.file.starts_with(it))
                && listed.iter().all(|it| it.file != unit.file)
                && !stated.exclusions.covers(&unit.file)
                && !is_other_cluster(stated, unit)
            {
                all.push(Unit { stated_in: Some(index), ..unit.clone() });
            }
        }
        all.extend(listed.into_iter().map(|unit| Unit { stated_in: Some(index), is_listed: true, ..unit }));
    }
    all
}

fn is_source(stated: &StatedEnvironment, path: &PathBuf) -> bool {
    stated.terraform.iter().any(|root| root.directory == *path)
}

fn with_namespace(chart: &Chart, default: Option<&str>) -> Source {
    Source::Chart(Chart { namespace: chart.namespace.clone().or(default.map(str::to_owned)), ..chart.clone() })
}

/// Whether a file that was only found would take the place of the stated cluster. A dump adds to it.
fn is_other_cluster(stated: &StatedEnvironment, unit: &Unit) -> bool {
    stated.cluster.as_ref().is_some_and(|it| !unit.file.starts_with(it) || is_source(stated, it))
        && unit.cluster().is_some_and(|it| it.description == Description::Eksctl || is_sample(&unit.steps))
}

/// Whether an environment has a unit that it reaches, whatever the cluster to which that is applied.
pub(super) fn takes(stated: &StatedEnvironment, unit: &Unit) -> bool {
    let Some(release) = &unit.release else { return true };
    let path = if let Origin::Rendered(source, _) = &unit.origin { source.directory() } else { &unit.file };
    !stated.skipped_releases.iter().any(|it| *it == release.name || *it == release.object.1)
        && !stated.exclusions.covers(path)
        && !stated.exclusions.covers(&unit.file)
}

pub(super) fn members(stated: &StatedEnvironment, index: usize, units: &[Unit]) -> Members {
    let own = (0..units.len()).filter(|it| units[*it].stated_in == Some(index) && takes(stated, &units[*it]));
    let members = with_parents_only(units, own.collect());
    if stated.destinations.is_empty() { members } else { on_clusters(units, &members, &stated.destinations) }
}

/// Returns the `detected` roots that none of the `units` stands for, so that a file that has gone stale hides nothing.
pub(super) fn unlisted(mut detected: Vec<Unit>, units: &[Unit], renderer: UnitRenderer<'_>) -> Vec<Unit> {
    let used = SortedSet::from_iter(units.iter().flat_map(Unit::files));
    let templates = SortedSet::from_iter(units.iter().filter_map(Unit::template));
    detected.retain(|unit| match unit.template() {
        Some(directory) if unit.is_fallback || unit.source_root().is_some() && unit.var_files.is_empty() => {
            !templates.contains(&directory) && !used.contains(&&directory.join(CHART_FILE))
        }
        _ => !used.contains(&unit.own_file()),
    });
    detected.iter_mut().for_each(|unit| renderer.look_at(unit));
    detected
}
