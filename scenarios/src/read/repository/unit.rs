//! A unit is a file, a release of a chart, a kustomization or a Terraform root module that is deployed as a whole.
//!
//! | Term | Meaning |
//! | --- | --- |
//! | root | a unit that is taken to be deployed by itself |
//! | child | a unit that an Argo CD or Flux object in its parent deploys |
//! | claimed | a file that a child is made of, and that is therefore no root |
//! | fallback | a chart or root module without the values of any environment |
//! | orphan | a file with objects that no unit has, such as one that its kustomization does not list |

use super::cluster_facts::{ClusterFacts, Description};
use super::contents::Contents;
use super::file_role::Role;
use super::folder::{CHART_FILE, Folder, file_name, kustomization_file, parent};
use super::labels::{Step, StepKind, may_name_a_service, usual_name};
use super::listing::{File, Listing};
use super::passed_over::PassedOver;
use super::render::{Chart, Rendered, Source};
use super::shape::top_levels;
use super::values_files::release_name;
use crate::read::terraform::SourceRoot;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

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
    /// What deploys a child.
    pub release: Option<Release>,
    /// The cluster to which Argo CD or Flux applies it.
    pub destination: Option<String>,
    /// The tfvars files that were found for a root module.
    pub var_files: Vec<PathBuf>,
    /// Whether this root module was evaluated without the others, because its environment did not seem to be judged.
    pub is_unjoined: bool,
    /// For the root module of a cluster, what could change its network and is not used.
    pub passed_over: Vec<PassedOver>,
    /// The index of its environment in the environment file.
    pub stated_in: Option<usize>,
    /// Whether that file names the unit itself, and not only its directory.
    pub is_listed: bool,
    /// The cache of [`Unit::cluster`].
    pub cluster: OnceLock<Option<ClusterFacts>>,
}

#[derive(Clone)]
pub(super) struct Release {
    /// The kind and name of the object in the parent.
    pub object: (String, String),
    /// The same name, or that of an Application which the object generates.
    pub name: String,
}

#[derive(Clone)]
#[expect(clippy::large_enum_variant, reason = "small beside the contents of the unit that holds it")]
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
            release: None,
            destination: None,
            var_files: Vec::new(),
            is_unjoined: false,
            passed_over: Vec::new(),
            stated_in: None,
            is_listed: false,
            cluster: OnceLock::new(),
        }
    }

    pub fn of_file(listing: &Listing, file: &File, namespace: Option<&str>) -> Unit {
        let steps = Step::of_path(&listing.folders[file.folder].relative(&file.path), StepKind::File);
        let contents = Contents::of_file(&file.path, &file.role, namespace);
        Unit { contents, ..Unit::new(file.folder, Origin::File(file.role.clone()), &file.path, steps) }
    }

    pub fn of_source(listing: &Listing, folder: usize, source: Source) -> Unit {
        let (names, directory) = (&listing.folders[folder], source.directory());
        let (steps, file) = match &source {
            Source::Kustomization(_) => (
                Step::of_path(&names.relative(directory), StepKind::Directory),
                kustomization_file(directory).unwrap_or_else(|| directory.to_owned()),
            ),
            Source::Chart(chart) => steps_of_chart(chart, names),
        };
        Unit::new(folder, Origin::Rendered(source, Rendered::default()), &file, steps)
    }

    /// Takes the result of rendering its source, or of only looking at it. `namespace` is that of `--namespace`.
    pub fn set_rendered(&mut self, mut result: Rendered, namespace: Option<&str>) {
        let Origin::Rendered(source, rendered) = &mut self.origin else { return };
        // Helm prints nothing for a chart that its values turn off.
        result.text.take_if(|text| result.gap.is_some() && top_levels(text).is_empty());
        self.contents = match result.text.as_ref().filter(|text| !top_levels(text).is_empty()) {
            Some(text) => Contents::of_text(&self.file, text, self.namespace.as_deref().or(namespace)),
            None => Contents::default(),
        };
        self.contents.is_unknown |= result.gap.is_some();
        if result.text.is_none() && result.gap.is_none() {
            // The source stands for the workloads that it will have.
            let remote_name = if let Source::Chart(chart) = &*source { chart.remote_name.clone() } else { None };
            let name = remote_name.unwrap_or_else(|| source.directory().display().to_string());
            self.contents.workloads.push((String::new(), name));
        }
        *rendered = result;
    }

    /// Returns the cluster that the unit describes.
    pub fn cluster(&self) -> Option<&ClusterFacts> {
        let read = || match &self.origin {
            Origin::Terraform(root) => ClusterFacts::of_terraform(&root.document, Description::TerraformSource),
            Origin::File(Role::Objects | Role::Infrastructure | Role::Settings(_)) => ClusterFacts::of_file(&self.file),
            _ => None,
        };
        self.cluster.get_or_init(read).as_ref()
    }

    /// Whether it describes a cluster, or may in a part that cannot be evaluated.
    pub fn describes_cluster(&self) -> bool {
        self.source_root().map_or_else(|| self.cluster().is_some(), SourceRoot::is_of_cluster)
    }

    pub fn chart(&self) -> Option<&Chart> {
        if let Origin::Rendered(Source::Chart(chart), _) = &self.origin { Some(chart) } else { None }
    }

    /// Returns the file that tells the unit from the others of its chart or root module.
    pub fn own_file(&self) -> &PathBuf {
        self.var_files.last().unwrap_or(&self.file)
    }

    /// Returns the command that fetches its chart, if that is missing.
    pub fn pull_command(&self) -> Option<&String> {
        self.chart()?.pull_command.as_ref()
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

    pub fn is_copy_of(&self, other: &Unit) -> bool {
        let [own, others] = [self, other].map(|unit| unit.chart().map(|it| (&it.release, &it.namespace, &it.values)));
        self.steps == other.steps && self.file == other.file && self.files() == other.files() && own == others
    }

    pub fn has_same_source(&self, other: &Unit) -> bool {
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
                let release =
                    |unit: &Unit| unit.chart().filter(|it| it.remote_name.is_some()).map(|it| it.release.clone());
                one.directory() == another.directory()
                    && values(self) == values(other)
                    && release(self) == release(other)
            }
            (Origin::File(_), Origin::File(_)) => self.file == other.file,
            _ => false,
        }
    }
}

/// Returns the steps of a release of a chart, and the file that findings point to.
fn steps_of_chart(chart: &Chart, names: &Folder) -> (Vec<Step>, PathBuf) {
    let directory = &chart.directory;
    if chart.remote_name.is_some() {
        // The directory of a pulled chart is not the owner's, and its name says nothing.
        let own = chart.values_files().filter(|it| !it.starts_with(directory)).last();
        let steps = own.map(|it| Step::of_path(&names.relative(it), StepKind::Values));
        return (steps.unwrap_or_default(), own.unwrap_or(directory).clone());
    }
    let mut steps = Step::of_path(&names.relative(directory), StepKind::Directory);
    if let Some(last) = steps.last_mut().filter(|_| is_named_after_its_service(directory)) {
        last.kind = StepKind::File;
    }
    let values = chart.values_files().last().cloned().unwrap_or_else(|| directory.join("values.yaml"));
    let shared = directory.iter().zip(values.iter()).take_while(|(a, b)| a == b).count();
    steps.extend(Step::of_path(&values.iter().skip(shared).collect::<PathBuf>(), StepKind::Values));
    (steps, if values.is_file() { values } else { directory.join(CHART_FILE) })
}

/// `charts/integration` is a service if its chart has that name, and no directory beside it is named as an environment.
fn is_named_after_its_service(directory: &Path) -> bool {
    let name = file_name(directory);
    let siblings = || parent(directory).read_dir().into_iter().flatten().flatten().map(|it| file_name(&it.path()));
    may_name_a_service(&name)
        && release_name(directory) == name
        && siblings().all(|it| it == name || usual_name(&it).is_none())
}
