//! Finds the Terraform root modules of a directory, and makes a unit of each cluster with each of its tfvars files.

use super::Arguments;
use super::cluster_facts::{ClusterFacts, Description, may_describe_cluster};
use super::contents::Contents;
use super::demand::Demand;
use super::environment_file::{ENVIRONMENT_FILE, EnvironmentFile, StatedRoot};
use super::file_role::{Role, start_of};
use super::folder::{Folder, normalized, parent};
use super::labels::{Label, Step, StepKind, is_sample, usual_name, words};
use super::listing::Listing;
use super::neighbors::{NamedRoots, are_in_other_environments, environment_of};
use super::passed_over::{self, PassedOver};
use super::remote_charts::RemoteChart;
use super::render::{Chart, ValuesSource};
use super::tfvars_files::{self, RootOutline};
use super::unit::{Origin, Unit};
use crate::read::definitions::Definition;
use crate::read::files::InputFile;
use crate::read::terraform::{
    ChartAddress, ChartValues, HelmRelease, OtherRoot, RootKind, RootRequest, SOURCE_CODE_ERROR, SourceGap, SourceRoot,
    TerraformAssignment, is_workload_kind, suggests_secret, with_sources,
};
use crate::tables::manifests::ValuesPlace;
use crate::text::problem::{InputError, did_you_mean};
use crate::text::source::describe_io_error;
use ekssim_terraform::{REGION_VARIABLE, Root, Sources, Variable, WORKSPACE_VARIABLE, is_configuration_file};
use sim_kernel::{SortedMap, SortedSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[derive(Default)]
pub(super) struct TerraformRoots {
    pub units: Vec<Unit>,
    /// The input of each argument that names a file of a root module.
    pub named: Vec<InputFile>,
    /// The variables of all those root modules.
    pub variables: Vec<Variable>,
    /// In a comparison, the root modules that are no unit.
    pub others: Vec<OtherRoot>,
    /// Whether `--cluster` takes their place.
    pub is_replaced: bool,
    /// The root modules without a cluster that detection finds in the directory of the environment file.
    detected: Vec<Candidate>,
}

/// Only the root modules of the environments that `demand` seems to ask for are joined to the others.
pub(super) fn find(
    listing: &Listing,
    file: Option<&EnvironmentFile>,
    arguments: &Arguments<'_>,
    demand: Demand<'_>,
) -> Result<TerraformRoots, InputError> {
    let mut found = TerraformRoots::default();
    for (index, folder) in listing.folders.iter().enumerate() {
        let mut modules: SortedMap<PathBuf, &Path> = SortedMap::new();
        for file in listing.files.iter().filter(|it| it.folder == index && is_configuration_file(&it.path)) {
            let Ok(directory) = parent(&file.path).canonicalize() else { continue };
            if file.role == (Role::TerraformSource { defines_cluster: true }) || !modules.contains_key(&directory) {
                modules.insert(directory, &file.path);
            }
        }
        if !modules.is_empty() {
            Reader::run(folder, arguments, &mut found, &|reader| {
                reader.sources.excluded = listing.excluded.iter().cloned().collect();
                reader.add_roots(listing, index, &modules, file.filter(|it| it.folder == index), demand)
            })?;
        }
    }
    found.is_replaced = is_replaced_by_option(&found.units, listing, arguments);
    separate_environments(&mut found, listing, arguments);
    let stated_roots = file.iter().flat_map(|it| &it.environments).flat_map(|it| &it.terraform);
    let unlisted = unlisted_roots(std::mem::take(&mut found.detected), &Vec::from_iter(stated_roots));
    for (index, stated) in file.iter().flat_map(|file| file.environments.iter().enumerate()) {
        let folder = file.map_or(0, |it| it.folder);
        let files = listing.files.iter().map(|it| &it.path).filter(|it| stated.exclusions.excludes(it, false));
        let excluded = Vec::from_iter(files.chain(listing.excluded.iter()).cloned());
        let roots = Vec::from_iter(stated.terraform.iter().filter(|it| !listing.is_excluded(&it.directory)));
        if !roots.is_empty() {
            Reader::run(&listing.folders[folder], arguments, &mut found, &|reader| {
                reader.sources.excluded = excluded.iter().cloned().collect();
                let unlisted = Vec::from_iter(unlisted.iter().filter(|it| !stated.exclusions.covers(it.own_file())));
                reader.add_stated(&roots, &unlisted, listing, folder, index);
            })?;
        }
        for (name, line) in roots.iter().flat_map(|it| &it.variable_lines) {
            if let Some(problem) = undeclared(name, &found.variables) {
                let file = listing.folders[folder].given.join(ENVIRONMENT_FILE);
                return Err(InputError::new(&file, *line, format!("vars.{name}"), problem));
            }
        }
    }
    for (argument, path) in arguments.paths.iter().enumerate() {
        let input = InputFile::named(argument, path);
        if input.path.is_file() && is_configuration_file(&input.path) {
            let directory = Path::new(".").join(normalized(parent(&input.path)));
            let folder = Folder::new(argument, &directory, false).map_err(|it| io_error(path, &it))?;
            Reader::run(&folder, arguments, &mut found, &|reader| reader.add_named(&input))?;
            if found.named.last().is_none_or(|it| it.argument != argument) {
                return Err(InputError::new(path, 0, "", SOURCE_CODE_ERROR));
            }
        }
    }
    Ok(found)
}

/// Returns the `detected` root modules that no environment states, or whose tfvars file none states.
fn unlisted_roots(mut detected: Vec<Candidate>, stated: &[&StatedRoot]) -> Vec<Candidate> {
    let mut paths = SortedSet::new();
    for root in stated {
        paths.extend(root.directory.canonicalize());
        for assignment in &root.assignments {
            if let TerraformAssignment::File(path) | TerraformAssignment::FoundFile(path) = assignment {
                paths.extend(path.canonicalize());
            }
        }
    }
    detected.retain(|it| {
        let path = it.var_files.last().unwrap_or(&it.root.directory);
        !path.canonicalize().is_ok_and(|it| paths.contains(&it))
    });
    detected
}

/// Returns for each root module whether it seems to be in an environment that is judged.
fn are_demanded(all: &[&Candidate], file: Option<&EnvironmentFile>, demand: Demand<'_>) -> Vec<bool> {
    if let Some(file) = file {
        // Detection only shows what the file lacks. One cluster is enough to see whether the source is used at all.
        let first = file.environments.iter().flat_map(|it| &it.terraform).next();
        let directory = first.and_then(|it| it.directory.canonicalize().ok());
        return all.iter().map(|it| directory.as_ref() == Some(&it.root.directory)).collect();
    }
    let keys = Vec::from_iter(all.iter().map(|it| environment_of(&it.steps)));
    let is_asked = |key: &SortedSet<String>| {
        !key.is_empty() && demand.includes(&Label { name: String::new(), key: key.clone(), is_lone: false })
    };
    let has_cluster = all.iter().zip(&keys).any(|(it, key)| it.kind == RootKind::Cluster && is_asked(key));
    keys.iter().map(|key| !has_cluster || key.is_empty() || is_asked(key)).collect()
}

/// Returns the chart of a `helm_release`, unless nothing says where it is.
pub(super) fn chart_of(release: &HelmRelease, folder: &Folder) -> Option<Chart> {
    let (name, namespace) = (release.name.clone(), release.namespace.clone());
    let mut chart = match &release.chart {
        ChartAddress::Directory(directory) => Chart::new(directory.clone(), name, namespace),
        ChartAddress::Remote { repository, chart, version } => {
            Chart::of_remote(&RemoteChart::new(repository, chart, version)?, folder, name, namespace)
        }
    };
    for layer in release.values.iter().cloned() {
        chart.values.push(match layer {
            ChartValues::Yaml(text) => {
                // A template, or an expression, is no file that a patch can edit.
                let is_file = start_of(&release.file, 1 << 20).replace("\r\n", "\n") == text;
                chart.own_values = is_file.then(|| ValuesPlace::File(release.file.clone()));
                ValuesSource::Inline(text)
            }
            ChartValues::Set { assignment, is_string } => ValuesSource::Set { assignment, is_string },
            ChartValues::Unknown(reason) => ValuesSource::Unknown(reason),
        });
    }
    Some(chart)
}

fn io_error(path: &Path, error: &std::io::Error) -> InputError {
    InputError::new(path, 0, "", describe_io_error(error))
}

/// Rejects a `--var` that no root module declares, or that would put a secret into the commands that reports repeat.
pub(super) fn check_assignments(assignments: &[TerraformAssignment], variables: &[Variable]) -> Result<(), InputError> {
    for assignment in assignments {
        if let TerraformAssignment::File(path) = assignment
            && !path.is_file()
        {
            return Err(InputError::new(path, 0, "--var-file", "expected the path of a file"));
        }
        let TerraformAssignment::Value(name, _) = assignment else { continue };
        let problem = if suggests_secret(name) || variables.iter().any(|it| it.name == *name && it.is_sensitive) {
            "it may be a secret, and reports repeat the command. Omit it, or use --var-file".to_owned()
        } else if let Some(problem) = undeclared(name, variables) {
            problem
        } else {
            continue;
        };
        return Err(InputError::new(Path::new("--var"), 0, name, problem));
    }
    Ok(())
}

/// Returns the problem with a variable that is not among the declared ones.
fn undeclared(name: &str, variables: &[Variable]) -> Option<String> {
    if variables.iter().any(|it| it.name == name) || [REGION_VARIABLE, WORKSPACE_VARIABLE].contains(&name) {
        return None;
    }
    let hint = did_you_mean(name, variables.iter().map(|it| it.name.as_str()));
    Some(format!("no Terraform root module of a cluster declares this variable{hint}"))
}

/// A root module with one set of variables, before it is read.
#[derive(Clone)]
pub(super) struct Candidate {
    pub root: Root,
    pub kind: RootKind,
    pub steps: Vec<Step>,
    /// The file that stands for the root module.
    file: PathBuf,
    /// The tfvars files that were found for it.
    pub var_files: Vec<PathBuf>,
}

impl Candidate {
    /// Returns the file that tells it from the others of its root module.
    pub fn own_file(&self) -> &PathBuf {
        self.var_files.last().unwrap_or(&self.file)
    }
}

struct Reader<'r> {
    sources: &'r mut Sources,
    folder: &'r Folder,
    /// The other checkouts of a comparison.
    others: &'r [Folder],
    arguments: &'r Arguments<'r>,
    found: &'r mut TerraformRoots,
}

impl Reader<'_> {
    fn run(
        folder: &Folder,
        arguments: &Arguments<'_>,
        found: &mut TerraformRoots,
        read: &(dyn Fn(&mut Reader<'_>) + Sync),
    ) -> Result<(), InputError> {
        let others = arguments.others.iter().filter(|_| arguments.is_compared);
        let others = Vec::from_iter(others.filter_map(|path| Folder::new(0, path, true).ok()));
        let read = |sources: &mut Sources| {
            sources.module_boundary = folder.module_boundary();
            read(&mut Reader { sources, folder, others: &others, arguments, found });
        };
        with_sources(vec![folder.boundary.clone()], read).map_err(|error| io_error(&folder.given, &error))
    }

    fn candidate(
        &mut self,
        directory: &Path,
        mut assignments: Vec<TerraformAssignment>,
        steps: Vec<Step>,
    ) -> Candidate {
        assignments.extend(self.arguments.options.assignments.iter().map(|given| match given {
            TerraformAssignment::File(path) => self.own_version_of(path),
            other => other.clone(),
        }));
        let other_checkouts = self.others.iter().map(|it| it.root.join(self.folder.relative(directory))).collect();
        let root = Root { directory: directory.to_owned(), assignments, other_checkouts, ..Root::default() };
        Candidate {
            kind: RootKind::of(self.sources, &root),
            root,
            steps,
            file: directory.to_owned(),
            var_files: Vec::new(),
        }
    }

    /// Reads one of `all`, which may take values from the others. Returns `None` if it has nothing to do with a cluster.
    fn read(&mut self, own: &Candidate, all: &[&Candidate], are_stated: bool) -> Option<SourceRoot> {
        if own.kind == RootKind::Other {
            if self.arguments.is_compared {
                self.found.others.push(OtherRoot::read(self.sources, &own.root));
            }
            return None;
        }
        let (folder, others) =
            (self.folder, Vec::from_iter(all.iter().filter(|it| it.root.directory != own.root.directory)));
        // Only the addresses of the cluster's root module have no directory.
        let prefixed = |it: &Candidate, is_of_cluster: bool| {
            let name = folder.name(&it.root.directory).replace(std::path::MAIN_SEPARATOR, "/");
            Root { prefix: if is_of_cluster { String::new() } else { name + "/" }, ..it.root.clone() }
        };
        let is_cluster = own.kind == RootKind::Cluster;
        let names = Vec::from_iter(others.iter().map(|it| (&it.root.directory, &it.steps[..])));
        let mut neighbors = Vec::new();
        for (other, is_other) in others.iter().zip(are_in_other_environments(&own.steps, &names)) {
            let root = prefixed(other, !is_cluster && other.kind == RootKind::Cluster);
            neighbors.push(Root { is_of_other_environment: is_other && !are_stated, ..root });
        }
        let roots = all.iter().map(|it| (&it.root, &it.steps[..])).collect();
        let request = RootRequest {
            root: &prefixed(own, is_cluster),
            kind: own.kind,
            neighbors: &neighbors,
            state_names: &NamedRoots { folder, roots },
            names_environment: |text| usual_name(text).is_some(),
            is_compared: self.arguments.is_compared,
            folder: &folder.given,
            name: &|path| folder.name(path),
            word: &|path| folder.word(path),
        };
        let root = SourceRoot::read(self.sources, &request);
        for directory in root.searched.iter().chain([&root.directory]) {
            self.found.variables.extend(self.sources.outline(directory).variables);
        }
        Some(root)
    }

    /// Returns those of the `unassigned` root modules that could change the network of a cluster.
    fn passed_over(
        &mut self,
        own: &Candidate,
        read: &SourceRoot,
        all: &[&Candidate],
        unassigned: &[&Candidate],
    ) -> Vec<PassedOver> {
        if read.clusters.is_empty() {
            return Vec::new();
        }
        passed_over::find(read, all, unassigned, &mut |offered| self.read(own, &[&[own], offered].concat(), true))
    }

    /// A `--var-file` in one checkout of a comparison stands for the file at that path in each.
    fn own_version_of(&self, path: &Path) -> TerraformAssignment {
        let path = path.canonicalize().unwrap_or(path.to_owned());
        let checkouts = self.others.iter().chain([self.folder]);
        let inner = checkouts.filter_map(|it| path.strip_prefix(&it.root).ok()).min_by_key(|it| it.iter().count());
        match inner.map(|it| self.folder.root.join(it)).filter(|it| *it != path && it.is_file()) {
            Some(own) => TerraformAssignment::FoundFile(own),
            None => TerraformAssignment::File(path),
        }
    }

    fn add_named(&mut self, input: &InputFile) {
        let only = self.candidate(&self.folder.root, Vec::new(), Vec::new());
        if let Some(root) = self.read(&only, &[], false) {
            let mut input = input.clone();
            input.source_root = Some(Arc::new(root.with_selected_cluster(input.cluster_selector.clone())));
            self.found.named.push(input);
        }
    }

    fn add_stated(
        &mut self,
        roots: &[&StatedRoot],
        unlisted: &[&Candidate],
        listing: &Listing,
        folder: usize,
        environment: usize,
    ) {
        let mut candidates = Vec::new();
        for stated in roots {
            let Ok(directory) = stated.directory.canonicalize() else { continue };
            let steps = Step::of_path(&self.folder.relative(&directory), StepKind::Directory);
            candidates.push((stated, self.candidate(&directory, stated.assignments.clone(), steps)));
            self.found.variables.extend(self.sources.outline(&directory).variables);
        }
        let all = Vec::from_iter(candidates.iter().map(|it| &it.1));
        for (stated, candidate) in &candidates {
            let Some(root) = self.read(candidate, &all, true) else { continue };
            let own = listing
                .files
                .iter()
                .filter(|it| parent(&it.path) == stated.directory && is_configuration_file(&it.path));
            let file = own
                .min_by_key(|it| it.role != Role::TerraformSource { defines_cluster: true })
                .map_or(&candidate.root.directory, |it| &it.path);
            let passed_over = self.passed_over(candidate, &root, &all, unlisted);
            let origin = Origin::Terraform(Arc::new(root.with_selected_cluster(stated.selector.clone())));
            self.found.units.push(Unit {
                stated_in: Some(environment),
                is_listed: true,
                passed_over,
                ..Unit::new(folder, origin, file, candidate.steps.clone())
            });
        }
    }

    /// `modules` has each directory of Terraform files, with the file that stands for it. `file` is the folder's own.
    fn add_roots(
        &mut self,
        listing: &Listing,
        folder: usize,
        modules: &SortedMap<PathBuf, &Path>,
        file: Option<&EnvironmentFile>,
        demand: Demand<'_>,
    ) {
        let names = self.folder;
        let steps = |directory: &Path| Step::of_path(&names.relative(directory), StepKind::Directory);
        let mut roots =
            Vec::from_iter(modules.keys().map(|it| RootOutline { directory: it, outline: self.sources.outline(it) }));
        // A directory that only declares shared variables does not own the tfvars files in it.
        let owners = SortedSet::from_iter(
            roots.iter().filter(|it| it.outline.creates_anything).map(|it| it.directory.to_owned()),
        );
        let mut called = SortedSet::new();
        for RootOutline { directory, outline } in &roots {
            // A root module stays one although a test calls it.
            let is_root = |module: &PathBuf| {
                module == directory
                    || is_sample(&steps(directory))
                        && roots.iter().any(|it| it.directory == module && it.outline.has_provider)
            };
            called.extend(outline.local_modules.iter().filter(|it| !is_root(it)).cloned());
        }
        roots.retain(|it| it.outline.has_backend || !called.contains(it.directory));
        let has_named_file =
            self.arguments.options.assignments.iter().any(|it| matches!(it, TerraformAssignment::File(_)));
        let (mut candidates, mut doubtful) = (tfvars_files::list(listing, folder, self.sources), Vec::new());
        for assignment in self.arguments.options.assignments {
            if let TerraformAssignment::File(path) = assignment
                && let TerraformAssignment::File(own) | TerraformAssignment::FoundFile(own) = self.own_version_of(path)
            {
                let variables = self.sources.variables_in_named_file(&own).unwrap_or_default();
                let environment = self.arguments.options.environment;
                doubtful.extend(tfvars_files::keep_beneath((&own, &variables), &mut candidates, environment, names));
            }
        }
        let is_spare = |root: &RootOutline<'_>| {
            let (steps, is_configured) = (steps(root.directory), root.outline.has_provider || root.outline.has_backend);
            is_sample(&steps) || !is_configured && steps.iter().any(|it| it.name.ends_with("modules"))
        };
        let has_terragrunt = listing.files.iter().any(|it| it.folder == folder && it.path.ends_with("terragrunt.hcl"));
        // Samples and modules that nothing calls are read only if nothing else has a cluster.
        for takes_spare in [false, true] {
            if takes_spare && self.found.units.iter().filter_map(Unit::source_root).any(SourceRoot::is_of_cluster) {
                break;
            }
            let mut variants = Vec::new();
            for root in roots.iter().filter(|it| is_spare(it) == takes_spare) {
                let combinations = tfvars_files::combinations(root, &candidates, &owners, names);
                for files in &combinations {
                    let name = tfvars_files::steps_of(root.directory, files);
                    let is_fallback = combinations.len() > 1 && name.iter().all(|it| it.name.is_empty());
                    let assignments = files.iter().cloned().map(TerraformAssignment::FoundFile).collect();
                    let candidate = self.candidate(root.directory, assignments, [steps(root.directory), name].concat());
                    let (file, var_files) = (modules[&candidate.root.directory].to_owned(), files.clone());
                    variants.push((Candidate { file, var_files, ..candidate }, is_fallback));
                }
            }
            let all = Vec::from_iter(variants.iter().map(|it| &it.0));
            if file.is_some() && !takes_spare {
                self.found.detected.extend(all.iter().filter(|it| it.kind == RootKind::Other).map(|it| (*it).clone()));
            }
            for ((candidate, is_fallback), is_demanded) in variants.iter().zip(are_demanded(&all, file, demand)) {
                let neighbors = if is_demanded { &all[..] } else { std::slice::from_ref(&candidate) };
                let Some(mut read) = self.read(candidate, neighbors, false) else { continue };
                let passed_over = match is_demanded && file.is_none() && !takes_spare {
                    true => self.passed_over(candidate, &read, &all, &passed_over::unassigned(candidate, &all)),
                    false => Vec::new(),
                };
                if !has_named_file && !read.clusters.is_empty() && (takes_spare || has_terragrunt) {
                    read.gaps.push(SourceGap::of_unknown_caller(&names.name(&read.directory)));
                }
                let beneath = doubtful.iter().find(|it| candidate.var_files.contains(it));
                read.gaps.extend(beneath.map(|it| SourceGap::of_doubtful_file(&names.name(it))));
                self.add_units(read, &|origin| Unit {
                    is_fallback: *is_fallback,
                    var_files: candidate.var_files.clone(),
                    is_unjoined: !is_demanded,
                    passed_over: passed_over.clone(),
                    ..Unit::new(folder, origin, &candidate.file, candidate.steps.clone())
                });
            }
        }
    }

    fn add_units(&mut self, root: SourceRoot, unit_of: &dyn Fn(Origin) -> Unit) {
        if root.clusters.len() < 2 || root.clusters.len() > super::environments::ENVIRONMENTS_MAX {
            return self.found.units.push(unit_of(Origin::Terraform(Arc::new(root))));
        }
        for address in &root.clusters {
            let mut unit =
                unit_of(Origin::Terraform(Arc::new(root.clone().with_selected_cluster(Some(address.clone())))));
            let is_own = |word: &&str| !root.clusters.iter().all(|other| words(other).any(|it| it == *word));
            unit.steps.push(Step::new(&Vec::from_iter(words(address).filter(is_own)).join("-"), StepKind::Values));
            self.found.units.push(unit);
        }
    }
}

/// Whether `--cluster` leaves no use for source that was only found: it has no workloads, and there is other input.
fn is_replaced_by_option(units: &[Unit], listing: &Listing, arguments: &Arguments<'_>) -> bool {
    let is_input = |role: &Role| role.is_input() || matches!(role, Role::Chart | Role::Kustomization);
    arguments.options.cluster.is_some()
        && !arguments.paths.iter().any(|path| is_configuration_file(path))
        && !units.iter().filter_map(Unit::source_root).flat_map(SourceRoot::application_kinds).any(is_workload_kind)
        && (listing.files.iter().any(|file| is_input(&file.role)) || arguments.paths.len() > listing.folders.len())
}

/// Makes the clusters conflict, so that each is an environment. Source that will not be used forces no such choice.
fn separate_environments(
    TerraformRoots { units, is_replaced, .. }: &mut TerraformRoots,
    listing: &Listing,
    arguments: &Arguments<'_>,
) {
    let has_cluster = units.iter().filter_map(Unit::source_root).any(SourceRoot::is_of_cluster);
    if !has_cluster {
        units.retain(|unit| unit.source_root().is_some_and(|it| !it.charts.is_empty()));
    }
    let is_used = units.iter().filter_map(Unit::source_root).any(|it| !it.clusters.is_empty())
        && units.iter().filter_map(Unit::source_root).any(SourceRoot::has_compute)
        && !*is_replaced
        && !has_shared_cluster(units, listing, arguments);
    for unit in units {
        let Some(root) = unit.source_root().filter(|it| is_used || it.has_local_charts() || !has_cluster) else {
            (unit.is_fallback, unit.is_unused_source) = (false, true);
            continue;
        };
        let kind =
            if root.is_of_cluster() { "Terraform cluster".to_owned() } else { root.directory.display().to_string() };
        let definition = Definition::of_whole(&kind, Path::new(&format!("{:?}", unit.steps)), true);
        unit.contents = Contents { definitions: vec![definition], ..Contents::default() };
    }
}

/// Whether a file that belongs to no environment describes the cluster, and so outranks all source. A sample does not,
/// and nor does the eksctl file of another cluster.
fn has_shared_cluster(units: &[Unit], listing: &Listing, arguments: &Arguments<'_>) -> bool {
    let sources = Vec::from_iter(units.iter().filter_map(Unit::cluster));
    let has_real_source =
        units.iter().any(|it| !is_sample(&it.steps) && it.source_root().is_some_and(SourceRoot::is_of_cluster));
    let is_of_another = |path: &Path| {
        let eksctl = start_of(path, 1 << 20).contains("eksctl.io/").then(|| ClusterFacts::of_file(path)).flatten();
        eksctl.is_some_and(|own| {
            own.description == Description::Eksctl
                && !sources.is_empty()
                && sources.iter().all(|it| it.differs_from(&own))
        })
    };
    let found = listing.files.iter().filter(|file| {
        let steps = Step::of_path(&listing.folders[file.folder].relative(&file.path), StepKind::File);
        let is_own = |unit: &Unit| {
            unit.folder == file.folder && (parent(&unit.file) == parent(&file.path) || Label::of_path(&steps).is_some())
        };
        let is_unused_sample = has_real_source && is_sample(&steps);
        file.role.is_input() && !units.iter().any(is_own) && !is_unused_sample && !is_of_another(&file.path)
    });
    let mut paths = found.map(|file| &file.path).chain(arguments.paths).chain(arguments.others);
    !units.is_empty() && paths.any(|path| !is_configuration_file(path) && may_describe_cluster(path))
}
