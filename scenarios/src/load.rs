//! The entry points that load a scenario together with the other inputs of a command.
//!
//! This module finds the scenario's text and connects [`crate::scenario`] to the importer, the eksctl reader and the lint pass.

mod check;

use crate::eksctl::{self, ClusterFile};
use crate::environment::Variables;
use crate::imported::Imported;
use crate::library::{built_in, library};
use crate::lint::{self, Depth};
use crate::problem::{InputError, InputErrors, did_you_mean};
use crate::scenario::sets::{self, Set};
use crate::scenario::specified::Specified;
use crate::scenario::{
    self, EksctlCluster, Hooks, ImportedTables, Overrides, Source, TraceRequest, warning_of_support,
};
use crate::source;
pub use check::{check_at_rest, check_scenario};
use sim_eks::plan::Note;
use sim_eks::{Model, Parameters, Plan};
use std::path::{Path, PathBuf};

/// What a user asks for on the command line.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The name of a built-in scenario, or the path of a file that ends in `.toml`.
    pub scenario: &'a str,
    /// An eksctl file whose cluster takes the place of the scenario's (`--cluster`).
    pub cluster: Option<&'a Path>,
    /// Parameters, each `path=value` (`--set`), stronger than the scenario file.
    pub sets: &'a [String],
    /// Replaces every law by its median and takes jitter away (`--still`).
    pub still: bool,
}

/// Largest file that is read, in MiB. A scenario has a few kB; more is a mistake.
const MIB_MAX: u64 = 4;

/// Reads and checks everything that a request names, and resolves it into a plan.
///
/// # Errors
/// All that is wrong with it, each with its file, line and field, in the order of the lines.
pub fn load(request: &Request<'_>) -> Result<Plan, InputErrors> {
    load_with_pods(request, None)
}

/// The same with the pod trace of `--pods`, which takes the place of the scenario's.
///
/// # Errors
/// As [`load`], and all that is wrong with the trace.
pub fn load_with_pods(request: &Request<'_>, pods: Option<&Path>) -> Result<Plan, InputErrors> {
    load_with_trace(request, &TraceRequest { file: pods, ..TraceRequest::default() })
}

/// The same with a part of a pod trace.
///
/// # Errors
/// As [`load`], and all that is wrong with the trace.
pub fn load_with_trace(request: &Request<'_>, pods: &TraceRequest<'_>) -> Result<Plan, InputErrors> {
    load_with(request, Extras { pods: *pods, ..Extras::default() })
}

/// What a request may bring beside the scenario, the cluster and the parameters.
#[derive(Clone, Copy, Debug, Default)]
pub struct Extras<'a> {
    /// The pod trace that takes the place of the scenario's, and which part of it is run.
    pub pods: TraceRequest<'a>,
    /// Where the values of placeholders in the cluster's file come from (`--env`).
    pub variables: Option<Variables>,
    /// What people have (`-f`): its cluster and its workloads take the place of the scenario's.
    pub imported: Option<&'a Imported>,
}

/// The same with all that a request may bring.
///
/// # Errors
/// As [`load`], and all that is wrong with what it brings.
pub fn load_with(request: &Request<'_>, extras: Extras<'_>) -> Result<Plan, InputErrors> {
    load_model(request, extras).map(Model::into_plan)
}

/// Reads and checks everything that a request names, and resolves it into a plan with its Kubernetes objects.
///
/// # Errors
/// As [`load_with`].
pub fn load_model(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_named(request, extras, Depth::Quick)
}

fn load_named(request: &Request<'_>, extras: Extras<'_>, depth: Depth) -> Result<Model, InputErrors> {
    let source = find(request.scenario)?;
    if let Some(error) = extras.imported.and_then(Imported::no_workload)
        && source.is_built_in()
        && extras.pods.file.is_none()
    {
        return Err(error.clone().into());
    }
    let loaded = load_source(&source, request, extras, depth);
    let imported =
        extras.imported.filter(|imported| imported.has_cluster()).and_then(|imported| imported.files().first());
    let given = request.cluster.or(imported.map(PathBuf::as_path));
    match given.filter(|_| built_in(request.scenario).is_some()) {
        Some(cluster) => loaded.map_err(|errors| of_cluster(errors, &source, cluster)),
        None => loaded,
    }
}

/// What is wrong with a built-in scenario on a user's cluster is no fault of the scenario's file, which the user does not have:
/// the cluster lacks what is asked about.
fn of_cluster(errors: InputErrors, source: &Source, cluster: &Path) -> InputErrors {
    let translated = errors.0.into_iter().map(|error| {
        if error.file != source.file {
            return error;
        }
        InputError::new(cluster, 0, "", format!("{} cannot run on this cluster: {}", source.name, error.problem))
    });
    InputErrors::new(translated.collect())
}

/// What `ekssim create` runs: the creation of the cluster of a file, and nothing else.
const CREATION: &str = include_str!("../create.toml");

/// The plan of the creation of a cluster, as `eksctl create cluster` does it.
///
/// # Errors
/// All that is wrong with the file, or with the parameters.
pub fn load_creation(cluster: &Path, sets: &[String], still: bool) -> Result<Plan, InputErrors> {
    load_creation_with(cluster, sets, still, None)
}

/// The same with placeholders of the file filled in from variables, where there are some.
///
/// # Errors
/// As [`load_creation`].
pub fn load_creation_with(
    cluster: &Path,
    sets: &[String],
    still: bool,
    variables: Option<Variables>,
) -> Result<Plan, InputErrors> {
    let extras = Extras { variables, ..Extras::default() };
    load_creation_of(&Request { scenario: "create", cluster: Some(cluster), sets, still }, extras)
}

/// The same of a cluster that `--cluster` or `-f` names, with what runs on it.
///
/// # Errors
/// As [`load_creation`].
pub fn load_creation_of(request: &Request<'_>, extras: Extras<'_>) -> Result<Plan, InputErrors> {
    load_creation_model(request, extras).map(Model::into_plan)
}

/// The same with the Kubernetes objects.
///
/// # Errors
/// As [`load_creation`].
pub fn load_creation_model(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_source(&Source::made("create", CREATION), request, extras, Depth::Quick)
}

/// A cluster and what runs on it (`-f`) in an hour in which nothing happens.
///
/// # Errors
/// All that is wrong with it.
pub fn load_at_rest(imported: &Imported, sets: &[String], variables: Option<Variables>) -> Result<Plan, InputErrors> {
    load_model_at_rest(imported, sets, variables).map(Model::into_plan)
}

/// The same with the Kubernetes objects.
///
/// # Errors
/// As [`load_at_rest`].
pub fn load_model_at_rest(
    imported: &Imported,
    sets: &[String],
    variables: Option<Variables>,
) -> Result<Model, InputErrors> {
    let request = Request { scenario: "at-rest", cluster: None, sets, still: false };
    let extras = Extras { variables, imported: Some(imported), ..Extras::default() };
    load_source(&Source::made(request.scenario, check::AT_REST), &request, extras, Depth::Quick)
}

fn load_source(source: &Source, request: &Request<'_>, extras: Extras<'_>, depth: Depth) -> Result<Model, InputErrors> {
    let hooks = Hooks {
        read_eksctl: &|path, sets| read_eksctl(path, sets, extras),
        lint: &|model, places| lint::run(model, places, depth),
    };
    scenario::build(source, overrides(request, extras), &hooks)
}

/// Returns the keys and parameters that the inputs set explicitly. The request must load without errors.
pub(crate) fn specified(request: &Request<'_>, extras: Extras<'_>) -> Result<Specified, InputErrors> {
    Specified::read(&find(request.scenario)?, overrides(request, extras))
}

fn overrides<'a>(request: &Request<'a>, extras: Extras<'a>) -> Overrides<'a> {
    let (keys, parameters) = sets::split(request.sets);
    let imported_cluster = extras.imported.and_then(Imported::cluster_file);
    let cluster = request.cluster.or(imported_cluster.map(|file| file.path.as_path()));
    Overrides {
        cluster,
        brings_cluster: cluster.is_some() || extras.imported.is_some_and(Imported::has_cluster),
        keys,
        eksctl_keys: Vec::new(),
        parameters,
        still: request.still,
        pods: extras.pods,
        imported: extras.imported.map(|imported| ImportedTables {
            files: imported.files(),
            tables: imported.tables(),
            addresses: imported.addresses(),
        }),
    }
}

/// Parses an eksctl file with `--set` overrides. An imported file is not read again, because it may be standard input.
fn read_eksctl(path: &Path, sets: &[Set], extras: Extras<'_>) -> Result<EksctlCluster, InputErrors> {
    let text = match extras.imported.and_then(Imported::cluster_file).filter(|file| file.path == path) {
        Some(file) => file.text.clone(),
        None => eksctl::text_of(path, extras.variables)?,
    };
    let file = eksctl::parse_changed(path, &text, sets)?;
    Ok(EksctlCluster { cluster: file.cluster, wishes: file.wishes, notes: file.notes })
}

/// Returns the built-in scenario with this name, or reads the file with this path.
fn find(scenario: &str) -> Result<Source, InputErrors> {
    if let Some(built_in) = built_in(scenario) {
        let (name, text) = (built_in.name.to_owned(), built_in.text.to_owned());
        return Ok(Source { file: format!("{name}.toml").into(), name, folder: PathBuf::new(), text });
    }
    let path = Path::new(scenario);
    if scenario.is_empty() {
        let problem = "expected a built-in scenario or a .toml file, found an empty name";
        return Err(InputError::new(Path::new("scenario"), 0, "", problem).into());
    }
    let ends_in = |wanted: &str| path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case(wanted));
    if ends_in("yaml") || ends_in("yml") {
        let problem = "expected a scenario, found a YAML file; to run a scenario on it, use -f: az-failure -f FILE";
        return Err(InputError::new(path, 0, "", problem).into());
    }
    if !ends_in("toml") {
        let names = || library().iter().map(|built_in| built_in.name);
        let allowed = names().collect::<Vec<_>>().join(", ");
        let hint = did_you_mean(scenario, names());
        let problem = format!("not a built-in scenario or a .toml file{hint}; the built-in scenarios are {allowed}");
        return Err(InputError::new(path, 0, "", problem).into());
    }
    let wrong = |line: usize, why: &str| InputErrors::from(InputError::new(path, line, "", why));
    let text = source::read(path, MIB_MAX, "a TOML scenario").map_err(|problem| wrong(problem.line, &problem.why))?;
    if text.trim().is_empty() {
        return Err(wrong(
            0,
            "the file is empty; expected a TOML scenario (`ekssim scenarios az-failure` prints an example)",
        ));
    }
    let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let folder = path.parent().unwrap_or(Path::new("")).to_owned();
    Ok(Source { name, file: path.to_owned(), folder, text })
}

/// A warning of a cluster's version, if EKS supports it at a surcharge, or no more. A plan has it among its notes.
pub fn support_warning(file: &ClusterFile) -> Option<Note> {
    let mut parameters = Parameters::default();
    for (path, value) in &file.wishes.parameters {
        parameters.set(path, value).expect("what the file of a cluster sets was tried");
    }
    warning_of_support(&file.cluster, &parameters)
}
