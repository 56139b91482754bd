//! `ekssim benchmark FILE...`: compares architectures over a fixed suite of scenarios.

use super::execution::execute_study;
use super::model_loader::ModelLoader;
use crate::cli::arguments::{Benchmark, Inputs, env_lookup, has_subdirectories};
use crate::cli::exit::{Completion, Failure};
use crate::studies;
use crate::what_if::{Alternatives, BenchmarkAlternatives};
use scenarios::problem::did_you_mean;
use scenarios::{Architecture, Imported, InputErrors, Suite};
use std::path::{Path, PathBuf};

/// The maximum number of cluster architectures that one benchmark compares.
const ARCHITECTURES_MAX: usize = 24;

/// Runs the suite of scenarios on each cluster architecture, and prints a table of the results.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails.
pub fn benchmark(arguments: &Benchmark) -> Result<Completion, Failure> {
    let scenario_args = arguments.common.with_scenario("");
    if !arguments.rates.is_empty() && arguments.suite > Suite::second().number {
        return Err(Failure::Usage("--rate: only the suites recovery and requests have a year".to_owned()));
    }
    if arguments.suite == studies::ControlPlaneBenchmark::SUITE {
        let inputs = &scenario_args.inputs;
        let has_files =
            !arguments.architectures.is_empty() || !inputs.input_files.filenames.is_empty() || inputs.cluster.is_some();
        if has_files || arguments.common.replication_rule().is_some() {
            let problem = "--suite 4 runs fixed loads on each tier, so it takes no files or replications. For your own load, use ekssim headroom";
            return Err(Failure::Usage(problem.to_owned()));
        }
        let study = studies::ControlPlaneBenchmark::new(ModelLoader::new(&scenario_args)?.source())?;
        return execute_study(&arguments.common, &studies::FitCheck::default(), &study);
    }
    let suite = Suite::numbered(arguments.suite)
        .ok_or_else(|| Failure::Usage(format!("--suite: expected 1, 2, 3 or 4, found {}", arguments.suite)))?;
    let architecture_args = match &arguments.architectures[..] {
        [] => suite.architectures.iter().map(|architecture| PathBuf::from(architecture.name)).collect(),
        named => named.to_vec(),
    };
    let inputs = &scenario_args.inputs;
    validate_arguments(&architecture_args, inputs)?;
    let given = ModelLoader::new(&scenario_args)?;
    let has_given_cluster =
        inputs.cluster.is_some() || given.source().extras.imported.is_some_and(Imported::has_cluster);
    // A path that exists is a file, unless an example cluster has its name.
    let is_named = |it: &PathBuf| {
        suite.number != Suite::third().number
            && Alternatives::is_named(&it.to_string_lossy())
            && (example_named(it).is_some() || !it.exists())
    };
    // The example clusters run the workloads of `-f`, but would miss those in the first architecture.
    let transforms =
        has_given_cluster || architecture_args.iter().any(is_named) && has_own_workloads(&architecture_args[0], inputs);
    let (named, files): (Vec<_>, Vec<_>) = architecture_args.iter().cloned().partition(|it| transforms && is_named(it));
    let (mut names, mut loaders) = (architecture_names(&files), Vec::new());
    if has_given_cluster {
        if !files.is_empty() {
            return Err(Failure::Usage(
                "a cluster in -f or --cluster would replace every architecture. Pass it as an argument instead: ekssim \
                 benchmark cluster.yaml other.yaml -f manifests/".to_owned(),
            ));
        }
        names.push("today".to_owned());
        loaders.push(given);
    }
    for file in &files {
        loaders.push(ModelLoader::with_imported(&scenario_args, Some(import_architecture(file, inputs)?))?);
    }
    let named = Vec::from_iter(named.iter().map(|it| it.to_string_lossy().into_owned()));
    // A file such as fargate.yaml must not share the name of an architecture.
    for (name, file) in names.iter_mut().zip(&files).filter(|(name, _)| named.contains(name)) {
        *name = file.display().to_string();
    }
    let options = arguments.common.run_options();
    let mut alternatives = BenchmarkAlternatives::new(suite, loaders[0].source(), &named, &options)?;
    alternatives.rates.clone_from(&arguments.rates);
    for ((name, loader), _) in names.iter().zip(&loaders).zip(&files).filter(|(_, file)| example_named(file).is_some())
    {
        alternatives.resize(name, loader.source(), &options)?;
    }
    let mut order = Vec::from_iter(has_given_cluster.then(|| names[0].clone()));
    for argument in &architecture_args {
        let of_file = files.iter().position(|it| it == argument).map(|at| names[at].clone());
        order.push(of_file.unwrap_or_else(|| argument.to_string_lossy().into_owned()));
    }
    let study =
        alternatives.beside(names.into_iter().zip(loaders.iter().map(ModelLoader::source)).collect(), &order)?;
    // All architectures run the same workloads, so checking the first architecture against the user's measurements is
    // enough.
    let fit = loaders.first().map(ModelLoader::load_fit_check).unwrap_or_default();
    execute_study(&arguments.common, &fit, &study)
}

fn validate_arguments(architecture_args: &[PathBuf], inputs: &Inputs) -> Result<(), Failure> {
    let duplicate = (0..architecture_args.len().min(ARCHITECTURES_MAX))
        .find(|at| architecture_args[..*at].contains(&architecture_args[*at]));
    Err(Failure::Usage(if architecture_args.len() > ARCHITECTURES_MAX {
        format!("expected at most {ARCHITECTURES_MAX} architectures, found {}", architecture_args.len())
    } else if let Some(duplicate) = duplicate {
        format!("{}: specified more than once", architecture_args[duplicate].display())
    } else if inputs.input_files.reads_stdin() {
        "-f -: the workloads are read again for each architecture. Save standard input to a file first".to_owned()
    } else {
        return Ok(());
    }))
}

/// Returns a display name for each architecture: its file stem, or its full path if the stem is not unique.
fn architecture_names(architecture_args: &[PathBuf]) -> Vec<String> {
    let stem = |path: &Path| path.file_stem().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
    let is_distinct = |path: &Path| architecture_args.iter().filter(|other| stem(other) == stem(path)).count() == 1;
    architecture_args
        .iter()
        .map(|path| if is_distinct(path) { stem(path) } else { path.display().to_string() })
        .collect()
}

fn examples() -> Vec<&'static Architecture> {
    [Suite::second().architectures, Suite::third().architectures].concat()
}

fn example_named(argument: &Path) -> Option<&'static Architecture> {
    examples().into_iter().find(|example| argument.as_os_str() == example.name)
}

fn has_own_workloads(argument: &Path, inputs: &Inputs) -> bool {
    example_named(argument).is_none() && import_path(argument, &[], inputs).is_ok_and(|it| it.has_workloads())
}

/// Imports one architecture, together with the workloads given with `-f`. `argument` is the name of a built-in
/// architecture or a path. A built-in name takes precedence, so a directory with such a name must be written as
/// `./NAME`.
fn import_architecture(argument: &Path, inputs: &Inputs) -> Result<Imported, Failure> {
    if let Some(example) = example_named(argument) {
        return Ok(inputs.input_files.with_variables(env_lookup(inputs.env)).import_into(example)?);
    }
    let name = argument.to_string_lossy();
    if !argument.exists() {
        let known = Vec::from_iter(examples().iter().map(|example| example.name));
        let (hint, all) = (did_you_mean(&name, known.iter().copied()), known.join(", "));
        return Err(Failure::Usage(match Alternatives::is_named(&name) {
            true => format!("{name}: has no example cluster. To transform your own in suite 1 or 2, pass it with -f"),
            false => {
                format!("{name}: no such file or built-in architecture{hint}. The built-in architectures are {all}")
            }
        }));
    }
    let imported = import_path(argument, &inputs.input_files.filenames, inputs)?;
    match imported.has_cluster() {
        true => Ok(imported),
        false => Err(Failure::Usage(format!(
            "{name}: does not describe a cluster. To run workloads on every architecture, pass them with -f"
        ))),
    }
}

/// Imports `path` with `others`. Its subdirectories are read only if they have the cluster or the workloads that it lacks.
fn import_path(path: &Path, others: &[PathBuf], inputs: &Inputs) -> Result<Imported, InputErrors> {
    let paths = [&[path.to_owned()], others].concat();
    let import = |recursive: bool| {
        let mut files = inputs.input_files.with_variables(env_lookup(inputs.env));
        (files.names.paths, files.names.recursive) = (&paths, recursive);
        files.import()
    };
    let flat = import(inputs.input_files.recursive);
    // The directories of `-f` would be read recursively too.
    if inputs.input_files.recursive || !has_subdirectories(path) || others.iter().any(|it| has_subdirectories(it)) {
        return flat;
    }
    match flat {
        Ok(flat) if flat.has_cluster() && flat.has_workloads() => Ok(flat),
        Ok(flat) if flat.has_cluster() => match import(true) {
            Ok(all) if all.has_workloads() && all.eksctl_path() == flat.eksctl_path() => Ok(all),
            _ => Ok(flat),
        },
        _ => import(true),
    }
}
