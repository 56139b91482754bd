//! Finds the units of a repository: the files, releases of charts, kustomizations and Terraform root modules that are deployed as a whole.
//!
//! | Term | Meaning |
//! | --- | --- |
//! | root | a unit that is taken to be deployed by itself |
//! | child | a unit that an Argo CD or Flux object in its parent deploys |
//! | claimed | a file that a child is made of, and that is therefore no root |
//! | fallback | a chart or root module without the values of any environment |
//! | orphan | a file with objects that no unit has, such as one that its kustomization does not list |

use super::claims::{Claims, without_claimed_roots};
use super::contents::Contents;
use super::file_role::{Role, start_of};
use super::folder::{CHART_FILE, kustomization_file, parent};
use super::gitops::{self, Content, Context, Repositories, Target};
use super::labels::{Label, Step, StepKind};
use super::listing::{File, Listing};
use super::render::{Chart, Rendered, Renderer, Source, ValuesSource};
use super::roots;
use super::shape::top_levels;
use crate::read::definitions::is_in_snapshot;
use crate::read::terraform::{ChartValues, LocalChart, SourceRoot};
use crate::tables::manifests::value::Value;
use sim_kernel::internal::SortedSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;

/// The most sources that are rendered.
pub(super) const SOURCES_MAX: usize = 2_000;
/// The most units that releases may deploy.
const CHILDREN_MAX: usize = 100_000;

#[derive(Clone)]
pub(super) struct Unit {
    pub folder: usize,
    pub origin: Origin,
    /// The file that findings point to: the file itself, the kustomization, or the strongest values.
    pub file: PathBuf,
    /// The namespace of the objects that have none, if the repository gives one.
    pub namespace: Option<String>,
    pub parent: Option<usize>,
    /// The name of the unit. Those of its parent come first, and its own start at `own_steps`.
    pub steps: Vec<Step>,
    pub own_steps: usize,
    /// Whether this is a chart without the values of any environment.
    pub is_fallback: bool,
    /// Whether this is Terraform source that will give no cluster, and so no environment.
    pub is_unused_source: bool,
    pub contents: Contents,
    /// The kind and full name of each release in `contents` whose children are all that it deploys.
    pub resolved_releases: Vec<(String, String)>,
}

#[derive(Clone)]
pub(super) enum Origin {
    File(Role),
    Rendered(Source, Rendered),
    Terraform(Arc<SourceRoot>),
}

impl Unit {
    pub fn new(folder: usize, origin: Origin, file: &Path, steps: Vec<Step>) -> Unit {
        Unit {
            folder,
            origin,
            file: file.to_owned(),
            namespace: None,
            parent: None,
            steps,
            own_steps: 0,
            is_fallback: false,
            is_unused_source: false,
            contents: Contents::default(),
            resolved_releases: Vec::new(),
        }
    }

    fn of_file(listing: &Listing, file: &File, namespace: Option<&str>) -> Unit {
        let steps = Step::of_path(&listing.folders[file.folder].relative(&file.path), StepKind::File);
        let contents = Contents::of_file(&file.path, &file.role, namespace);
        Unit { contents, ..Unit::new(file.folder, Origin::File(file.role.clone()), &file.path, steps) }
    }

    pub fn of_source(listing: &Listing, folder: usize, source: Source) -> Unit {
        let (names, directory) = (&listing.folders[folder], source.directory());
        let mut steps = Step::of_path(&names.relative(directory), StepKind::Directory);
        let file = match &source {
            Source::Kustomization(_) => kustomization_file(directory).unwrap_or_else(|| directory.to_owned()),
            Source::Chart(chart) => {
                let values = chart.values_files().last().cloned().unwrap_or_else(|| directory.join("values.yaml"));
                let shared = directory.iter().zip(values.iter()).take_while(|(a, b)| a == b).count();
                steps.extend(Step::of_path(&values.iter().skip(shared).collect::<PathBuf>(), StepKind::Values));
                if values.is_file() { values } else { directory.join(CHART_FILE) }
            }
        };
        Unit::new(folder, Origin::Rendered(source, Rendered::default()), &file, steps)
    }

    pub fn chart(&self) -> Option<&Chart> {
        if let Origin::Rendered(Source::Chart(chart), _) = &self.origin { Some(chart) } else { None }
    }

    pub fn source_root(&self) -> Option<&SourceRoot> {
        if let Origin::Terraform(root) = &self.origin { Some(root) } else { None }
    }

    /// Returns the directory of the chart or root module that this unit gives values to.
    pub fn template(&self) -> Option<&PathBuf> {
        self.chart().map(|it| &it.directory).or(self.source_root().map(|it| &it.directory))
    }

    pub fn rendered(&self) -> Option<&Rendered> {
        if let Origin::Rendered(_, rendered) = &self.origin { Some(rendered) } else { None }
    }

    /// Returns the files of the repository that the unit is made of.
    pub fn files(&self) -> Vec<&PathBuf> {
        match &self.origin {
            Origin::File(_) => vec![&self.file],
            Origin::Rendered(_, rendered) => rendered.files.iter().collect(),
            Origin::Terraform(root) => root.files.iter().collect(),
        }
    }

    /// Whether the repository deploys the unit as a whole, so that its path is more than a way to arrange files.
    pub fn is_whole(&self) -> bool {
        !matches!(self.origin, Origin::File(_)) || self.parent.is_some() || !self.resolved_releases.is_empty()
    }

    fn has_same_source(&self, other: &Unit) -> bool {
        match (&self.origin, &other.origin) {
            (Origin::Rendered(one, _), Origin::Rendered(another, _)) => {
                let values = |unit: &Unit| {
                    Vec::from_iter(
                        unit.chart()
                            .into_iter()
                            .flat_map(Chart::values_files)
                            .filter(|it| !it.ends_with("values.yaml"))
                            .cloned(),
                    )
                };
                one.directory() == another.directory() && values(self) == values(other)
            }
            (Origin::File(_), Origin::File(_)) => self.file == other.file,
            _ => false,
        }
    }
}

struct Finder<'f> {
    listing: &'f Listing,
    renderer: &'f Renderer,
    /// The value of `--namespace`.
    namespace: Option<&'f str>,
    repositories: Repositories,
    units: Vec<Unit>,
    source_count: usize,
    child_count: usize,
    /// For each root, the files whose releases have been followed.
    followed: SortedSet<(usize, String)>,
}

/// The units, each after its parent, and the files with objects that are in none.
pub(super) struct Units {
    pub units: Vec<Unit>,
    pub orphans: Vec<Unit>,
}

/// Returns `None` if there are more than [`SOURCES_MAX`] sources.
pub(super) fn find(
    listing: &Listing,
    terraform: Vec<Unit>,
    renderer: &Renderer,
    namespace: Option<&str>,
) -> Option<Units> {
    let mut finder = Finder {
        listing,
        renderer,
        namespace,
        repositories: Repositories::default(),
        units: terraform,
        source_count: 0,
        child_count: 0,
        followed: SortedSet::new(),
    };
    let roots::Kustomizations { roots: mut sources, detached, used: included } = roots::kustomizations(listing);
    sources.extend(roots::charts(listing, namespace));
    let directories: SortedSet<&Path> = listing.with_role(&Role::Kustomization).map(|it| parent(&it.path)).collect();
    let mut orphans = detached;
    orphans.iter_mut().for_each(|unit| unit.contents.is_unknown = true);
    let of_terraform =
        SortedSet::from_iter(finder.units.iter().filter(|it| !it.is_unused_source).flat_map(Unit::files).cloned());
    for file in listing.files.iter().filter(|file| file.role.is_input() && !included.contains(&file.path)) {
        // Terraform fills in this template.
        if of_terraform.contains(&file.path) && start_of(&file.path, 1 << 20).contains("${") {
            continue;
        }
        let unit = Unit::of_file(listing, file, namespace);
        let Contents { is_eksctl, is_template, releases, workloads, .. } = &unit.contents;
        // The Application of a kustomization often lies in its directory.
        let is_bootstrap = workloads.is_empty() && releases.iter().any(|it| it.kind().starts_with("Application"));
        let is_unlisted = file.role == Role::Objects && file.path.ancestors().any(|it| directories.contains(it));
        match *is_template || is_unlisted && !is_eksctl && !is_bootstrap && !is_in_snapshot(&file.path) {
            true => orphans.push(unit),
            false => finder.units.push(unit),
        }
    }
    finder.expand(0)?;
    let mut claimed = Claims::default();
    finder.units.iter().filter(|it| it.parent.is_some()).for_each(|child| claimed.add(child));
    let start = finder.units.len();
    finder.units.extend(sources.into_iter().filter(|unit| !claimed.includes(unit)));
    finder.expand(start)?;
    let units = without_claimed_roots(finder.units);
    // The files of a base that nothing deploys are orphans too.
    let used: SortedSet<&PathBuf> = units.iter().flat_map(Unit::files).collect();
    let unused = listing.with_role(&Role::Objects).filter(|it| included.contains(&it.path) && !used.contains(&it.path));
    orphans.extend(unused.map(|file| Unit::of_file(listing, file, namespace)));
    orphans.retain(|orphan| !used.contains(&orphan.file));
    Some(Units { units, orphans })
}

impl Finder<'_> {
    /// Renders the units from `start` on, and adds their descendants.
    fn expand(&mut self, mut start: usize) -> Option<()> {
        while start < self.units.len() {
            let end = self.units.len();
            self.render(start)?;
            for unit in &self.units[start..end] {
                let context = context_of(self.listing, unit, &[]);
                unit.contents.releases.iter().for_each(|it| self.repositories.record(it, &context));
            }
            for index in start..end {
                self.add_children(index);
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
        let mut pending = Vec::from_iter(self.units[start..].iter_mut().filter(|unit| unit.rendered().is_some()));
        self.source_count += pending.len();
        if self.source_count > SOURCES_MAX {
            return None;
        }
        let (listing, renderer, default_namespace) = (self.listing, self.renderer, self.namespace);
        let share = pending.len().div_ceil(thread::available_parallelism().map_or(1, usize::from)).max(1);
        let render = |unit: &mut &mut Unit| {
            let Origin::Rendered(source, rendered) = &mut unit.origin else { return };
            *rendered = renderer.render(source, &listing.folders[unit.folder]);
            let namespace = unit.namespace.as_deref().or(default_namespace);
            // Helm prints nothing for a chart that its values turn off.
            rendered.text.take_if(|text| rendered.gap.is_some() && top_levels(text).is_empty());
            if let Some(text) = rendered.text.as_ref().filter(|text| !top_levels(text).is_empty()) {
                unit.contents = Contents::of_text(&unit.file, text, namespace);
            }
            unit.contents.is_unknown |= rendered.gap.is_some();
        };
        thread::scope(|scope| {
            pending.chunks_mut(share).for_each(|units| _ = scope.spawn(|| units.iter_mut().for_each(render)))
        });
        Some(())
    }

    fn add_children(&mut self, index: usize) {
        let (unit, mut children, mut resolved) = (&self.units[index], Vec::new(), Vec::new());
        if unit.contents.releases.is_empty() {
            return;
        }
        // Releases that deploy each other would otherwise multiply.
        let root = std::iter::successors(Some(index), |it| self.units[*it].parent).last().unwrap_or(index);
        let label = Label::of_path(&unit.steps).map(|it| it.name);
        let is_first = unit.rendered().is_some() || self.followed.insert((root, format!("{label:?}{:?}", unit.file)));
        let is_sibling = |other: &&Unit| {
            other.parent == unit.parent && (unit.parent.is_some() || parent(&other.file) == parent(&unit.file))
        };
        let config_maps = Vec::from_iter(
            [unit].into_iter().chain(self.units.iter().filter(is_sibling)).flat_map(|it| &it.contents.config_maps),
        );
        for release in &unit.contents.releases {
            let (targets, is_complete) =
                gitops::targets(release, &context_of(self.listing, unit, &config_maps), &self.repositories);
            // A source that has its own release is rendered before that release's settings are known.
            let loses_settings = |target: &Target| match (&target.content, &unit.origin) {
                (Content::Rendered(source), Origin::Rendered(own, _)) => {
                    source.directory() == own.directory()
                        && source.has_overrides()
                        && !own.has_overrides()
                        && !unit.contents.workloads.is_empty()
                }
                _ => false,
            };
            let is_complete = is_complete && !targets.iter().any(loses_settings);
            children.extend(targets.into_iter().filter(|_| is_first).filter_map(|target| self.child(index, target)));
            if is_complete {
                resolved.push((release.kind().to_owned(), release.name().to_owned()));
            }
        }
        // Two releases of one name count as read only together.
        let count = |name: &(String, String)| {
            unit.contents.releases.iter().filter(|it| (it.kind(), it.name()) == (&*name.0, &*name.1)).count()
        };
        let complete = resolved.iter().filter(|name| resolved.iter().filter(|it| it == name).count() == count(name));
        self.units[index].resolved_releases = complete.cloned().collect();
        self.child_count += children.len();
        self.units.append(&mut children);
    }

    fn add_charts_of_terraform(&mut self, index: usize) {
        let charts = self.units[index].source_root().map(|root| root.charts.clone()).unwrap_or_default();
        for LocalChart { directory, release, namespace, file, values } in charts {
            if self.listing.is_excluded(&directory) {
                continue;
            }
            let values = values.into_iter().map(|layer| match layer {
                ChartValues::Yaml(text) => ValuesSource::Inline(text),
                ChartValues::Set { assignment, is_string } => ValuesSource::Set { assignment, is_string },
                ChartValues::Unknown(reason) => ValuesSource::Unknown(reason),
            });
            let chart =
                Chart { directory, release: release.clone(), namespace: namespace.clone(), values: values.collect() };
            let has_values = !chart.values.is_empty();
            self.units[index].resolved_releases.push(("helm_release".to_owned(), release.clone()));
            let child =
                self.child(index, Target { release, namespace, content: Content::Rendered(Source::Chart(chart)) });
            self.units.extend(child.map(|it| if has_values { Unit { file, ..it } } else { it }));
        }
    }

    /// Returns `None` for what deploys the parent itself, as the root of Argo CD's or Flux's objects does.
    fn child(&self, index: usize, Target { release, namespace, content }: Target) -> Option<Unit> {
        let above = &self.units[index];
        let mut unit = match content {
            Content::File(file) => {
                Unit::of_file(self.listing, &self.listing.files[file], self.namespace.or(namespace.as_deref()))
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
        let has_inline_values = unit.chart().is_some_and(|it| it.values_files().count() < it.values.len());
        if has_inline_values || unit.file.is_dir() {
            unit.file.clone_from(&above.file);
        }
        Some(Unit { folder: above.folder, parent: Some(index), own_steps: above.steps.len(), namespace, ..unit })
    }
}

fn context_of<'c>(listing: &'c Listing, unit: &'c Unit, config_maps: &'c [&'c Value]) -> Context<'c> {
    Context { listing, folder: &listing.folders[unit.folder], origin: &unit.file, config_maps }
}
