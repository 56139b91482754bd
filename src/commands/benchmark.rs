//! `ekssim benchmark FILE...`: compares architectures over a fixed suite of scenarios.

use super::execution::execute_study;
use super::model_loader::ModelLoader;
use crate::arguments::{Benchmark, Inputs, env_lookup};
use crate::exit::{Completion, Failure};
use ekssim::studies;
use scenarios::problem::did_you_mean;
use scenarios::{Imported, Suite};
use std::path::{Path, PathBuf};

/// The maximum number of cluster architectures that one benchmark compares.
const ARCHITECTURES_MAX: usize = 24;

/// Runs the suite of scenarios on each cluster architecture, and prints a table of the results.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails.
pub fn benchmark(arguments: &Benchmark) -> Result<Completion, Failure> {
    let scenario_args = arguments.common.with_scenario("");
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
    validate_arguments(&architecture_args, &scenario_args.inputs)?;
    let loaders = architecture_args.iter().map(|argument| {
        ModelLoader::with_imported(&scenario_args, Some(import_architecture(argument, &scenario_args.inputs)?))
    });
    let loaders = loaders.collect::<Result<Vec<_>, Failure>>()?;
    let architectures: Vec<_> =
        architecture_names(&architecture_args).into_iter().zip(loaders.iter().map(ModelLoader::source)).collect();
    // All architectures run the same workloads, so checking the first architecture against the user's measurements is
    // enough.
    let fit = loaders.first().map(ModelLoader::load_fit_check).unwrap_or_default();
    execute_study(&arguments.common, &fit, &studies::Benchmark::of_suite(suite, &architectures)?)
}

fn validate_arguments(architecture_args: &[PathBuf], inputs: &Inputs) -> Result<(), Failure> {
    let has_cluster = || {
        inputs
            .input_files
            .import(env_lookup(inputs.env))
            .map(|given| given.is_some_and(|imported| imported.has_cluster()))
    };
    let duplicate = (0..architecture_args.len().min(ARCHITECTURES_MAX))
        .find(|at| architecture_args[..*at].contains(&architecture_args[*at]));
    Err(Failure::Usage(if architecture_args.len() > ARCHITECTURES_MAX {
        format!("expected at most {ARCHITECTURES_MAX} architectures, found {}", architecture_args.len())
    } else if let Some(duplicate) = duplicate {
        format!("{}: specified more than once", architecture_args[duplicate].display())
    } else if inputs.input_files.reads_stdin() {
        "-f -: the workloads are read again for each architecture. Save standard input to a file first".to_owned()
    } else if inputs.cluster.is_some() || has_cluster()? {
        "a cluster in -f or --cluster would replace every architecture. Pass it as an argument instead: ekssim \
         benchmark cluster.yaml three-zones -f manifests/"
            .to_owned()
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

/// Imports one architecture, together with the workloads given with `-f`. `argument` is the name of a built-in
/// architecture or a path. A built-in name takes precedence, so a directory with such a name must be written as
/// `./NAME`.
fn import_architecture(argument: &Path, inputs: &Inputs) -> Result<Imported, Failure> {
    let mut files = inputs.input_files.with_variables(env_lookup(inputs.env));
    let built_in = [Suite::second().architectures, Suite::third().architectures].concat();
    if let Some(architecture) = built_in.iter().find(|architecture| argument.as_os_str() == architecture.name) {
        return Ok(files.import_into(architecture)?);
    }
    let (name, known) = (argument.to_string_lossy(), built_in.iter().map(|architecture| architecture.name));
    if !argument.exists() {
        let (hint, all) = (did_you_mean(&name, known.clone()), known.collect::<Vec<_>>().join(", "));
        return Err(Failure::Usage(format!(
            "{name}: no such file or built-in architecture{hint}. The built-in architectures are {all}"
        )));
    }
    let paths = [&[argument.to_owned()], files.names.paths].concat();
    files.names.paths = &paths;
    let imported = files.import()?;
    match imported.has_cluster() {
        true => Ok(imported),
        false => Err(Failure::Usage(format!(
            "{name}: does not describe a cluster. To run workloads on every architecture, pass them with -f"
        ))),
    }
}
