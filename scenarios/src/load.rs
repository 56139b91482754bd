//! The public functions that load a scenario, together with a command's other inputs such as manifests and overrides.
//!
//! This module reads the scenario's text and passes the text to [`crate::resolve::scenario`]. It also supplies the imported
//! tables, the eksctl reader and the lint pass.

pub mod assumptions;
mod check;
pub(crate) mod experiment;
pub(crate) mod import;

use crate::checks::{self, LintDepth};
use crate::known::hints::scenario_hint;
use crate::known::library::find_built_in;
use crate::read::eksctl::{self, ClusterFile};
use crate::read::fis;
use crate::read::repository::settings_files::TomlKind;
use crate::resolve::scenario::eksctl_tables::Translation;
use crate::resolve::scenario::explicit_input::ExplicitInput;
use crate::resolve::scenario::{
    self, Hooks, ImportedTables, Overrides, ScenarioSource, TraceRequest, version_support_warning,
};
use crate::tables::imported::Imported;
use crate::tables::set_overrides::{self, KeyOverride};
use crate::text::environment::Variables;
use crate::text::problem::{InputError, InputErrors};
use crate::text::source;
pub use check::{check_at_rest, check_scenario, load_design};
pub(crate) use check::{validate_at_rest, validate_objects};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::Note;
use sim_eks::{Model, Parameters};
use std::path::{Path, PathBuf};

/// The inputs to load: a scenario, and the command-line options that override the scenario.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The name of a built-in scenario, or the path of a file that ends in `.toml` or holds an AWS FIS experiment.
    pub scenario: &'a str,
    /// An eksctl file that replaces the scenario's cluster (`--cluster`).
    pub cluster: Option<&'a Path>,
    /// The `--set` overrides of the scenario file, each of the form `path=value`.
    pub sets: &'a [String],
    /// Whether to use the median of every distribution and disable jitter (`--no-jitter`).
    pub still: bool,
}

/// The maximum size of a scenario file, in MiB. A typical file has a few kB.
const SCENARIO_FILE_SIZE_MAX_MIB: u64 = 4;

/// Optional inputs in addition to a [`Request`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Extras<'a> {
    /// A pod trace that replaces the scenario's pod trace, and the time window to replay.
    pub pods: TraceRequest<'a>,
    /// The source of the values for placeholders such as `${NAME}` in the eksctl file (`--env`).
    pub variables: Option<Variables>,
    /// The files imported with `-f`. The imported cluster and workloads replace those of the scenario.
    pub imported: Option<&'a Imported>,
}

/// Reads and validates all inputs, and resolves them into a model.
///
/// # Errors
/// Returns all input errors, each with its file, line and field, sorted by line.
pub fn load_model(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_named_scenario(request, extras, LintDepth::Quick)
}

/// Loads the built-in scenario or the scenario file that `request` names.
fn load_named_scenario(request: &Request<'_>, extras: Extras<'_>, depth: LintDepth) -> Result<Model, InputErrors> {
    let source = find_scenario(request, extras)?;
    // Without the user's workloads, a built-in scenario would silently run its example pods.
    if let Some(error) = extras.imported.and_then(Imported::missing_workloads_error)
        && source.is_built_in()
        && extras.pods.file.is_none()
    {
        return Err(error.clone().into());
    }
    let mut loaded = load_source(&source, request, extras, depth);
    if let (Ok(model), Some(name)) = (&mut loaded, source.file.file_name()) {
        // A directory passed with `-f` may contain the scenario being loaded. Do not report that file as skipped.
        let is_own =
            |it: &mut Diagnostic| it.kind == DiagnosticKind::SkippedScenario && Path::new(&it.object).ends_with(name);
        for own in model.diagnostics.extract_if(.., is_own) {
            model.plan.notes.retain(|note| *note != own.to_note());
        }
    }
    let imported =
        extras.imported.filter(|imported| imported.has_cluster()).and_then(|imported| imported.files().first());
    let user_cluster = request.cluster.or(imported.map(PathBuf::as_path));
    match user_cluster.filter(|_| find_built_in(request.scenario).is_some()) {
        Some(cluster) => loaded.map_err(|errors| attribute_errors_to_cluster(errors, &source, cluster)),
        None => loaded,
    }
}

/// Rewrites the errors that point into a built-in scenario so that they point to the user's cluster file. The user
/// cannot edit a built-in scenario. Such a scenario fails to load only if it refers to something that the user's
/// cluster lacks.
fn attribute_errors_to_cluster(errors: InputErrors, source: &ScenarioSource, cluster: &Path) -> InputErrors {
    let attributed = errors.0.into_iter().map(|error| {
        if error.file != source.file {
            return error;
        }
        InputError::new(cluster, 0, "", format!("{} cannot run on this cluster: {}", source.name, error.problem))
    });
    InputErrors::new(attributed.collect())
}

/// The scenario that `ekssim create` runs. The scenario simulates only the creation of the cluster.
const CREATION_SCENARIO: &str = include_str!("../create.toml");

/// Loads the model that simulates `eksctl create cluster` for the cluster and workloads of `request` and `extras`.
///
/// # Errors
/// Same as [`load_model`].
pub fn load_creation(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_source(&ScenarioSource::internal("create", CREATION_SCENARIO), request, extras, LintDepth::Quick)
}

/// Loads a model that runs the imported cluster and workloads for an hour without faults or changes.
///
/// # Errors
/// Returns all errors in the imported files and in `sets`.
pub fn load_at_rest(imported: &Imported, sets: &[String], variables: Option<Variables>) -> Result<Model, InputErrors> {
    let request = Request { scenario: "at-rest", cluster: None, sets, still: false };
    let extras = Extras { variables, imported: Some(imported), ..Extras::default() };
    load_source(&ScenarioSource::internal(request.scenario, check::IDLE_SCENARIO), &request, extras, LintDepth::Quick)
}

/// Builds the model from a scenario's text, and runs the lint pass at `depth`.
fn load_source(
    source: &ScenarioSource,
    request: &Request<'_>,
    extras: Extras<'_>,
    depth: LintDepth,
) -> Result<Model, InputErrors> {
    let hooks = Hooks {
        read_eksctl: &|path, sets| read_eksctl(path, sets, extras),
        lint: &|model, positions| checks::run(model, positions, depth),
    };
    scenario::build(source, collect_overrides(request, extras, source.converted.is_some()), &hooks)
}

/// Returns the scenario keys and parameters that the inputs set explicitly, as opposed to defaults. Call this function
/// only for a `request` that is known to load without errors.
pub(crate) fn explicit_settings(request: &Request<'_>, extras: Extras<'_>) -> Result<ExplicitInput, InputErrors> {
    let source = find_scenario(request, extras)?;
    ExplicitInput::read(&source, collect_overrides(request, extras, source.converted.is_some()))
}

/// Collects the command-line inputs that override the scenario. `--cluster` takes precedence over an imported eksctl
/// file. The `fis.*` settings of an AWS FIS experiment are left out, because they were applied when the experiment was
/// converted to a scenario.
fn collect_overrides<'a>(request: &Request<'a>, extras: Extras<'a>, is_experiment: bool) -> Overrides<'a> {
    let sets: Vec<String> =
        request.sets.iter().filter(|set| !is_experiment || !fis::is_setting(set)).cloned().collect();
    let (keys, parameters) = set_overrides::split_keys_and_parameters(&sets);
    let imported_cluster = extras.imported.and_then(Imported::eksctl_source);
    let cluster = request.cluster.or(imported_cluster.map(|file| file.path.as_path()));
    Overrides {
        eksctl_path: cluster,
        is_what_if: request.cluster.is_some(),
        replaces_cluster: cluster.is_some() || extras.imported.is_some_and(Imported::has_cluster),
        scenario_keys: keys,
        eksctl_keys: Vec::new(),
        parameters,
        no_jitter: request.still,
        pod_trace: extras.pods,
        imported: extras.imported.map(|imported| ImportedTables {
            files: imported.files(),
            has_design: imported.has_design,
            tables: imported.tables(),
            addresses: imported.addresses(),
            memo: &imported.memo,
            with_commands: &imported.with_commands,
        }),
    }
}

/// Parses an eksctl file and applies the `--set` overrides. If the file was already imported with `-f`, the stored text
/// is used, because standard input cannot be read twice.
fn read_eksctl(path: &Path, sets: Option<&[KeyOverride]>, extras: Extras<'_>) -> Result<Translation, InputErrors> {
    let text = match extras.imported.and_then(Imported::eksctl_source).filter(|file| file.path == path) {
        Some(file) => file.deployed_text.as_ref().filter(|_| sets.is_none()).unwrap_or(&file.text).clone(),
        None => eksctl::read_with_substitution(path, extras.variables)?,
    };
    Ok(eksctl::translate(path, &text, sets.unwrap_or_default())?.1)
}

/// Returns the built-in scenario with this name, or reads the file with this path.
fn find_scenario(request: &Request<'_>, extras: Extras<'_>) -> Result<ScenarioSource, InputErrors> {
    let scenario = request.scenario;
    if let Some(built_in) = find_built_in(scenario) {
        return Ok(ScenarioSource::internal(built_in.name, built_in.text));
    }
    let path = Path::new(scenario);
    if scenario.is_empty() {
        let problem = "expected a built-in scenario or a .toml file, found an empty name";
        return Err(InputError::new(Path::new("scenario"), 0, "", problem).into());
    }
    let has_extension = |extension: &str| path.extension().is_some_and(|actual| actual.eq_ignore_ascii_case(extension));
    if !has_extension("toml") && fis::is_experiment_file(path) {
        return experiment::read(request, extras);
    }
    if has_extension("json") {
        let expected = "a scenario or an AWS FIS experiment";
        let problem = source::read(path, SCENARIO_FILE_SIZE_MAX_MIB, expected).map_or_else(
            |problem| problem.why,
            |_| {
                format!(
                    "expected {expected}, found no actionId; to run a scenario on this file, use -f: zone-outage -f FILE"
                )
            },
        );
        return Err(InputError::new(path, 0, "", problem).into());
    }
    if has_extension("yaml") || has_extension("yml") {
        let problem = "expected a scenario, found a YAML file; to run a scenario on it, use -f: zone-outage -f FILE";
        return Err(InputError::new(path, 0, "", problem).into());
    }
    if !has_extension("toml") {
        let hint = scenario_hint(scenario, &["node-failure"]);
        let problem = match path.is_dir() {
            true => format!("expected a scenario, found a directory; to read its files, use -f {scenario}"),
            false => {
                format!("not a built-in scenario or a .toml file{hint}; `ekssim scenarios` lists the built-in ones")
            }
        };
        return Err(InputError::new(path, 0, "", problem).into());
    }
    let error_at = |line: usize, why: &str| InputErrors::from(InputError::new(path, line, "", why));
    let text = source::read(path, SCENARIO_FILE_SIZE_MAX_MIB, "a TOML scenario")
        .map_err(|problem| error_at(problem.line, &problem.why))?;
    if text.trim().is_empty() {
        return Err(error_at(
            0,
            "the file is empty; expected a TOML scenario (`ekssim scenarios zone-outage` prints an example)",
        ));
    }
    // Without a duration, validation says what is missing. With one, the run would have no incident.
    let sets_duration = |set: &String| set.split_once('=').is_some_and(|(key, _)| key.trim() == "duration");
    if request.sets.iter().any(sets_duration) && TomlKind::of_file(path) == Some(TomlKind::Design) {
        let problem = "expected a scenario, found a design; pass it as an input file, or write the duration into it";
        return Err(error_at(0, problem));
    }
    let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let folder = path.parent().unwrap_or(Path::new("")).to_owned();
    Ok(ScenarioSource { name, file: path.to_owned(), folder, text, is_from_file: true, converted: None })
}

/// Returns a warning if the cluster's Kubernetes version is in EKS extended support or is unsupported. The `load`
/// functions add the same warning to the plan's notes.
pub fn support_warning(file: &ClusterFile) -> Option<Note> {
    let mut parameters = Parameters::default();
    for (path, value) in &file.wishes.parameters {
        parameters.set(path, value).expect("the eksctl reader has validated the parameters");
    }
    version_support_warning(&file.cluster, &parameters).map(|warning| warning.to_note())
}
