//! `ekssim diff`: reports how a configuration change affects a cluster's cost and its behavior during incidents.

use super::execution::execute_custom_study;
use super::model_loader::ModelLoader;
use super::next_step::Request;
use crate::cli::arguments::{Diff, env_lookup};
use crate::cli::exit::{Completion, Failure};
use crate::studies::{self, DiffScenarios, EnvironmentDiffs, FitCheck, Limits, StudyDefinition};
use scenarios::{Comparison, EnvironmentComparisons, Suite};
use std::path::{Path, PathBuf};

/// The maximum number of scenarios in one diff.
const SCENARIOS_MAX: usize = 100;

/// Simulates the cluster before and after a change, and reports the differences.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails.
pub fn diff(arguments: &Diff) -> Result<Completion, Failure> {
    validate_arguments(arguments)?;
    let scenarios = select_scenarios(arguments)?;
    let scenario_args = arguments.common.with_scenario("");
    let shared = scenario_args.inputs.input_files.with_variables(env_lookup(scenario_args.inputs.env));
    let (mut comparisons, untouched) = match &arguments.sides[..] {
        [plan] => (vec![(String::new(), Comparison::of_plan(plan, &shared)?)], Vec::new()),
        sides => {
            let (before, after) =
                if sides.is_empty() { (&arguments.before[..], &arguments.after[..]) } else { sides.split_at(1) };
            let all = EnvironmentComparisons::new(before, after, &shared)?;
            (all.touched, all.untouched)
        }
    };
    comparisons.iter_mut().for_each(|(_, comparison)| comparison.accept(&arguments.accept));
    let defaults = Limits::default();
    let limits = Limits {
        fails_on_deletion: arguments.fail_on_deletion,
        threshold: arguments.threshold.unwrap_or(defaults.threshold),
        cost: arguments.max_cost_increase,
    };
    // Compare the user's measurements with the old configuration, because they were taken before the change.
    let load = |(_, it): &(String, Comparison)| ModelLoader::with_imported(&scenario_args, it.before().cloned());
    let loaders = comparisons.iter().map(load).collect::<Result<Vec<_>, _>>()?;
    let mut diffs = Vec::new();
    for ((name, comparison), loader) in comparisons.iter().zip(&loaders) {
        diffs.push((name.clone(), studies::Diff::new(comparison, loader.source(), &scenarios, limits)?));
    }
    let fit = if diffs[0].1.needs_runs() { loaders[0].load_fit_check() } else { FitCheck::default() };
    let diff = EnvironmentDiffs::new(diffs, untouched);
    let sides = [&arguments.sides[..], &arguments.before, &arguments.after].concat();
    let request = Request { sides: &sides, ..Request::default() };
    execute_custom_study(
        &arguments.common,
        &fit,
        request,
        |options| diff.work(options),
        |options, observer| diff.answer(options, observer),
    )
}

fn validate_arguments(Diff { sides, before, after, scenarios, common, .. }: &Diff) -> Result<(), Failure> {
    let files = sides.iter().chain(before).chain(after).chain(&common.inputs.input_files.filenames);
    let from_stdin = files.filter(|path| is_stdin(path)).count();
    let duplicate = (0..scenarios.len().min(SCENARIOS_MAX)).find(|at| scenarios[..*at].contains(&scenarios[*at]));
    Err(Failure::Usage(if common.inputs.cluster.is_some() {
        "--cluster would replace the cluster on both sides. Pass the file with -f, or as OLD or NEW".to_owned()
    } else if common.precision.is_some() {
        "diff does not support --precision; use --replications or --max-replications".to_owned()
    } else if from_stdin > 1 {
        "-: standard input can be read only once. Save all but one of the inputs to files".to_owned()
    } else if from_stdin > 0 && common.shard.is_some() {
        "--shard: each shard and the merge read the input again. Save standard input to a file first".to_owned()
    } else if scenarios.len() > SCENARIOS_MAX {
        format!("expected at most {SCENARIOS_MAX} scenarios, found {}", scenarios.len())
    } else if let Some(duplicate) = duplicate {
        format!("{}: specified more than once", scenarios[duplicate])
    } else {
        return Ok(());
    }))
}

/// Returns whether a path means standard input. That is `-` or `-#ADDRESS`, where `ADDRESS` selects one cluster if the
/// input describes several.
fn is_stdin(path: &Path) -> bool {
    path.to_string_lossy().split('#').next() == Some("-")
}

fn select_scenarios(arguments: &Diff) -> Result<DiffScenarios, Failure> {
    let suite = |number| {
        Suite::numbered(number).ok_or_else(|| Failure::Usage(format!("--suite: expected 1, 2 or 3, found {number}")))
    };
    let is_default = arguments.scenarios.is_empty();
    let mut scenarios = DiffScenarios {
        suite: arguments.suite.map(suite).transpose()?,
        follows_change: is_default,
        is_exhaustive: arguments.exhaustive,
        named: arguments.scenarios.clone(),
        of_sides: None,
    };
    let scenario_file = |path: &PathBuf| {
        let is_toml = path.extension().is_some_and(|extension| extension == "toml") && path.is_file();
        is_toml.then(|| path.to_string_lossy().into_owned())
    };
    if let ([before, after], true) = (&arguments.sides[..], is_default) {
        scenarios.of_sides = scenario_file(before).zip(scenario_file(after)).map(Into::into);
    }
    Ok(scenarios)
}
