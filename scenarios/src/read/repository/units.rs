//! Finds the [units](super::unit) of a repository: its roots, and what Argo CD, Flux and Terraform deploy from them.

use super::claims::{Claims, without_claimed_roots};
use super::cluster_facts::version_of;
use super::contents::Contents;
use super::demand::Demand;
use super::environment_file::EnvironmentFile;
use super::environments::labels_of;
use super::file_role::{Role, start_of};
use super::folder::parent;
use super::gitops::{self, Content, Context, Reference, Repositories, Target};
use super::labels::{Label, Step, StepKind};
use super::listing::Listing;
use super::render::{Source, ValuesSource};
use super::unit::{Origin, Release, Unit};
use super::unit_renderer::UnitRenderer;
use super::{roots, stated_units};
use crate::read::definitions::is_in_snapshot;
use crate::read::releases::{TERRAFORM_KIND, release_key};
use crate::tables::manifests::ValuesPlace;
use crate::tables::manifests::value::Value;
use sim_kernel::SortedSet;
use std::path::{Path, PathBuf};

/// The most sources that are rendered.
pub(super) const SOURCES_MAX: usize = 2_000;
/// The most sources of all environments together.
const ALL_SOURCES_MAX: usize = 10 * SOURCES_MAX;
/// The most units that releases may deploy.
const CHILDREN_MAX: usize = 100_000;

/// The units, each after its parent, and what is in none.
pub(super) struct Units {
    pub units: Vec<Unit>,
    pub orphans: Vec<Unit>,
    /// The roots that detection finds, and that no environment of the environment file uses.
    pub unlisted: Vec<Unit>,
}

struct Finder<'f> {
    renderer: UnitRenderer<'f>,
    listing: &'f Listing,
    demand: Demand<'f>,
    repositories: Repositories,
    units: Vec<Unit>,
    /// The sources that were looked at, and those that were rendered.
    source_counts: [usize; 2],
    child_count: usize,
    /// For each root, the files whose releases have been followed.
    followed: SortedSet<(usize, String)>,
    /// The units with a release that refers to an object which no unit has yet.
    waiting: Vec<usize>,
}

/// Renders what `demand` needs, and what has releases. Returns `None` if that is more than [`SOURCES_MAX`] sources.
pub(super) fn find(renderer: UnitRenderer<'_>, terraform: Vec<Unit>, demand: Demand<'_>) -> Option<Units> {
    let (listing, namespace) = (renderer.listing, renderer.arguments.namespace);
    let roots::Kustomizations { roots: mut sources, detached, used: included } = roots::kustomizations(listing);
    sources.extend(roots::charts(listing, namespace));
    let (mut units, mut orphans) = (terraform, detached);
    orphans.iter_mut().for_each(|unit| unit.contents.is_unknown = true);
    add_plain_files(renderer, &included, &mut units, &mut orphans);
    let mut spare = Vec::new();
    if let Some(file @ EnvironmentFile { folder, .. }) = renderer.file {
        spare.extend(units.extract_if(.., |it| it.folder == *folder && it.stated_in.is_none()));
        spare.extend(sources.extract_if(.., |it| it.folder == *folder));
        units.extend(stated_units::roots(file, listing, &spare, namespace));
    }
    let mut finder = Finder {
        renderer,
        listing,
        demand,
        repositories: Repositories::default(),
        units,
        source_counts: [0; 2],
        child_count: 0,
        followed: SortedSet::new(),
        waiting: Vec::new(),
    };
    finder.expand(0)?;
    let mut claimed = Claims::default();
    finder.units.iter().filter(|it| it.parent.is_some()).for_each(|child| claimed.add(child));
    let start = finder.units.len();
    finder.units.extend(sources.into_iter().filter(|unit| !claimed.includes(unit)));
    finder.expand(start)?;
    let units = without_claimed_roots(finder.units);
    let unlisted = stated_units::unlisted(spare, &units, renderer);
    // The files of a base that nothing deploys are orphans too.
    let used: SortedSet<&PathBuf> = units.iter().chain(&unlisted).flat_map(Unit::files).collect();
    let unused = listing.with_role(&Role::Objects).filter(|it| included.contains(&it.path) && !used.contains(&it.path));
    orphans.extend(unused.map(|file| Unit::of_file(listing, file, namespace)));
    orphans.retain(|orphan| !used.contains(&orphan.file));
    Some(Units { units, orphans, unlisted })
}

/// Adds the input files that no kustomization has `included`.
fn add_plain_files(
    renderer: UnitRenderer<'_>,
    included: &SortedSet<PathBuf>,
    units: &mut Vec<Unit>,
    orphans: &mut Vec<Unit>,
) {
    let listing = renderer.listing;
    let directories: SortedSet<&Path> = listing.with_role(&Role::Kustomization).map(|it| parent(&it.path)).collect();
    let of_terraform =
        SortedSet::from_iter(units.iter().filter(|it| !it.is_unused_source).flat_map(Unit::files).cloned());
    for file in listing.files.iter().filter(|file| file.role.is_input() && !included.contains(&file.path)) {
        // Terraform fills in this template.
        if of_terraform.contains(&file.path) && start_of(&file.path, 1 << 20).contains("${") {
            continue;
        }
        let unit = Unit::of_file(listing, file, renderer.arguments.namespace);
        let Contents { is_eksctl, is_template, releases, workloads, .. } = &unit.contents;
        // The Application of a kustomization often lies in its directory.
        let is_bootstrap = workloads.is_empty() && releases.iter().any(|it| it.kind().starts_with("Application"));
        let is_unlisted = file.role == Role::Objects && file.path.ancestors().any(|it| directories.contains(it));
        match *is_template || is_unlisted && !is_eksctl && !is_bootstrap && !is_in_snapshot(&file.path) {
            true => orphans.push(unit),
            false => units.push(unit),
        }
    }
}

impl Finder<'_> {
    /// Renders the units from `start` on, and adds their descendants.
    fn expand(&mut self, mut start: usize) -> Option<()> {
        while start < self.units.len() || !self.waiting.is_empty() {
            let end = self.units.len();
            self.render(start)?;
            for unit in &self.units[start..end] {
                let context = context_of(self.listing, unit, &|_| None);
                unit.contents.releases.iter().for_each(|it| self.repositories.record(it, &context));
            }
            let mut pending = std::mem::take(&mut self.waiting);
            // Without new units, no missing object can appear.
            let may_wait = start < end;
            pending.extend(start..end);
            let labels = if pending.iter().any(|it| !self.units[*it].contents.releases.is_empty()) {
                labels_of(&self.units)
            } else {
                Vec::new()
            };
            for index in pending {
                self.add_children(index, &labels, may_wait);
                self.add_charts_of_terraform(index);
                if self.child_count > CHILDREN_MAX {
                    return None;
                }
            }
            start = end;
        }
        Some(())
    }

    fn render(&mut self, start: usize) -> Option<()> {
        let sources = Vec::from_iter((start..self.units.len()).filter(|it| self.units[*it].rendered().is_some()));
        self.source_counts[0] += sources.len();
        if sources.is_empty() || self.source_counts[0] > ALL_SOURCES_MAX {
            return sources.is_empty().then_some(());
        }
        for index in &sources {
            self.renderer.look_at(&mut self.units[*index]);
        }
        let is_other = self.other_units();
        let is_needed = |index: usize, unit: &Unit| {
            // `diff` compares the output of every overlay, to find the edits that they override.
            let is_compared = self.renderer.arguments.is_compared && unit.chart().is_none();
            index >= start && unit.rendered().is_some_and(|it| !is_other[index] || it.may_have_releases || is_compared)
        };
        let mut version = None;
        if sources.iter().any(|it| self.units[*it].chart().is_some()) {
            let judged =
                self.units.iter().zip(&is_other).filter(|(unit, is_other)| !**is_other && !unit.is_unused_source);
            version = version_of(judged.filter_map(|(unit, _)| unit.cluster()));
        }
        let needed =
            Vec::from_iter(self.units.iter_mut().enumerate().filter(|(at, it)| is_needed(*at, it)).map(|it| it.1));
        self.source_counts[1] += needed.len();
        if self.source_counts[1] > SOURCES_MAX {
            return None;
        }
        self.renderer.render(needed, version);
        Some(())
    }

    /// Returns for each unit whether it is only in environments that are not judged.
    fn other_units(&self) -> Vec<bool> {
        let mut is_other = self.demand.other_units(&self.units);
        let Some(file) = self.renderer.file else { return is_other };
        let is_asked = Vec::from_iter(file.environments.iter().map(|it| self.demand.includes(&Label::new(&it.name))));
        for (unit, is_other) in self.units.iter().zip(&mut is_other) {
            if let Some(environment) = unit.stated_in {
                let stated = &file.environments[environment];
                *is_other = !is_asked[environment] && is_asked.contains(&true) || !stated_units::takes(stated, unit);
            }
        }
        is_other
    }

    /// Finds the object that a release of the unit `index` refers to. Of several that differ, only a near one counts.
    fn find_object(&self, index: usize, labels: &[Option<Label>], reference: &Reference<'_>) -> Option<&Value> {
        let (own, root) = (&self.units[index], self.root_of(index));
        let namespace = reference.namespace.or(own.namespace.as_deref());
        let mut found: Vec<(usize, &Value)> = Vec::new();
        for (at, unit) in self.units.iter().enumerate().filter(|(_, it)| !it.contents.referents.is_empty()) {
            let is_beside = match (labels.get(at).and_then(Option::as_ref), &labels[index]) {
                _ if own.stated_in.is_some() => unit.stated_in == own.stated_in,
                (Some(its), Some(own)) => its.key.is_subset(&own.key),
                (its, _) => its.is_none(),
            };
            let is_sibling =
                unit.parent == own.parent && (own.parent.is_some() || parent(&unit.file) == parent(&own.file));
            let nearness = [at == index, is_sibling, self.root_of(at) == root, is_beside];
            let Some(distance) = nearness.iter().position(|it| *it) else { continue };
            for object in
                unit.contents.referents.iter().filter(|it| (it.kind(), it.name()) == (reference.kind, reference.name))
            {
                let stated = Some(object.at_path(&["metadata", "namespace"]).text()).filter(|it| !it.is_empty());
                if stated.or(unit.namespace.as_deref()).zip(namespace).is_none_or(|(its, wanted)| its == wanted) {
                    found.push((distance, object));
                }
            }
        }
        let (distance, nearest) = *found.iter().min_by_key(|it| it.0)?;
        let is_same = |other: &Value| ["data", "spec"].iter().all(|key| other.get(key) == nearest.get(key));
        found.iter().all(|it| it.0 > distance || is_same(it.1)).then_some(nearest)
    }

    fn root_of(&self, index: usize) -> usize {
        std::iter::successors(Some(index), |it| self.units[*it].parent).last().unwrap_or(index)
    }

    /// Follows the releases of a unit, except those that have been followed and those that wait for an object.
    fn add_children(&mut self, index: usize, labels: &[Option<Label>], may_wait: bool) {
        let (unit, mut children) = (&self.units[index], Vec::new());
        if unit.contents.releases.is_empty() {
            return;
        }
        // Releases that deploy each other would otherwise multiply.
        let key = (self.root_of(index), format!("{:?}{:?}", Label::of_path(&unit.steps).map(|it| it.name), unit.file));
        let is_first = unit.rendered().is_some() || !unit.contents.followed.is_empty() || self.followed.insert(key);
        let mut followed = unit.contents.followed.clone();
        followed.resize(unit.contents.releases.len(), None);
        for (release, outcome) in unit.contents.releases.iter().zip(&mut followed).filter(|it| it.1.is_none()) {
            let is_missing = std::cell::Cell::new(false);
            let find = |reference: &Reference<'_>| {
                let found = self.find_object(index, labels, reference);
                is_missing.set(is_missing.get() || found.is_none());
                found.cloned()
            };
            let (targets, is_complete) =
                gitops::targets(release, &context_of(self.listing, unit, &find), &self.repositories);
            if is_missing.get() && may_wait && is_first {
                continue;
            }
            *outcome = Some(is_complete && !targets.iter().any(|it| loses_settings(unit, it)));
            let object = (release.kind().to_owned(), release.name().to_owned());
            children.extend(targets.into_iter().filter(|_| is_first).filter_map(|it| self.child(index, &object, it)));
        }
        // Two releases of one name count as read only together.
        let names =
            Vec::from_iter(unit.contents.releases.iter().map(|it| (it.kind().to_owned(), it.name().to_owned())));
        let open = SortedSet::from_iter(names.iter().zip(&followed).filter(|it| *it.1 != Some(true)).map(|it| it.0));
        self.units[index].resolved_releases = names.iter().filter(|it| !open.contains(it)).cloned().collect();
        self.waiting.extend(followed.contains(&None).then_some(index));
        self.units[index].contents.followed = followed;
        self.child_count += children.len();
        self.units.append(&mut children);
    }

    fn add_charts_of_terraform(&mut self, index: usize) {
        let unit = &self.units[index];
        let (charts, folder) = (unit.source_root().map(|it| it.charts.clone()), &self.listing.folders[unit.folder]);
        for release in charts.filter(|_| !unit.is_unused_source).unwrap_or_default() {
            let Some(chart) = super::terraform_roots::chart_of(&release, folder) else { continue };
            if self.listing.is_excluded(&chart.directory) {
                continue;
            }
            let has_values = !chart.values.is_empty();
            let object = (TERRAFORM_KIND.to_owned(), release.name.clone());
            let (content, key) =
                (Content::Rendered(Source::Chart(chart)), release_key(&object, release.namespace.as_deref()));
            let target = Target { release: release.name, namespace: release.namespace, destination: None, content };
            let child = self.child(index, &object, target);
            self.units[index].resolved_releases.push(key);
            self.units.extend(child.map(|it| if has_values { Unit { file: release.file, ..it } } else { it }));
        }
    }

    /// Returns `None` for what deploys the parent itself, as the root of Argo CD's or Flux's objects does.
    fn child(&self, index: usize, object: &(String, String), target: Target) -> Option<Unit> {
        let (above, Target { release, namespace, destination, content }) = (&self.units[index], target);
        let mut unit = match content {
            Content::File(file) => {
                let namespace = self.renderer.arguments.namespace.or(namespace.as_deref());
                Unit::of_file(self.listing, &self.listing.files[file], namespace)
            }
            Content::Rendered(source) => Unit::of_source(self.listing, above.folder, source),
        };
        let mut ancestors = std::iter::successors(Some(above), |it| Some(&self.units[it.parent?]));
        if unit.contents.is_eksctl || unit.contents.is_template || ancestors.any(|it| it.has_same_source(&unit)) {
            return None;
        }
        let names =
            [Some(Step::new(&release, StepKind::File)), namespace.as_ref().map(|it| Step::new(it, StepKind::File))];
        unit.steps.splice(..0, above.steps.iter().cloned().chain(names.into_iter().flatten()));
        let has_inline_values =
            unit.chart().is_some_and(|it| it.values.iter().any(|it| !matches!(it, ValuesSource::File(_))));
        if has_inline_values || !unit.file.is_file() {
            unit.file.clone_from(&above.file);
        }
        if let Origin::Rendered(Source::Chart(chart), _) = &mut unit.origin
            && let Some(ValuesPlace::Object { file, .. }) = &mut chart.own_values
        {
            *file = only_file_with(above, object);
        }
        // To a controller on another cluster, that cluster is the local one.
        let destination = destination.filter(|it| it != gitops::LOCAL_CLUSTER || above.destination.is_none());
        Some(Unit {
            folder: above.folder,
            parent: Some(index),
            own_steps: above.steps.len(),
            namespace,
            release: Some(Release { object: object.clone(), name: release }),
            destination: destination.or(above.destination.clone()),
            stated_in: above.stated_in,
            ..unit
        })
    }
}

/// A source that has its own release is rendered before that release's settings are known.
fn loses_settings(unit: &Unit, target: &Target) -> bool {
    let (Content::Rendered(source), Origin::Rendered(own, _)) = (&target.content, &unit.origin) else { return false };
    source.directory() == own.directory()
        && source.has_overrides()
        && !own.has_overrides()
        && !unit.contents.workloads.is_empty()
}

/// Returns the file of a unit that has an object, unless a template makes the object or another file may patch it.
fn only_file_with(unit: &Unit, (kind, name): &(String, String)) -> Option<PathBuf> {
    let mut files = unit.files();
    files.retain(|file| {
        let text = start_of(file, 1 << 20);
        text.contains(kind.as_str()) && text.contains(name.as_str())
    });
    if let ([only], None) = (&files[..], unit.chart()) { Some((*only).clone()) } else { None }
}

fn context_of<'c>(listing: &'c Listing, unit: &'c Unit, find_object: &'c gitops::ObjectFinder<'c>) -> Context<'c> {
    Context { listing, folder: &listing.folders[unit.folder], origin: &unit.file, find_object }
}
