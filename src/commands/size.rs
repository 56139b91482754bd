//! `ekssim size [SCENARIO]`: finds the cheapest cluster size that meets every objective.

use super::axes::{Axis, combinations};
use super::execution::execute_scenario_study;
use super::model_loader::ModelLoader;
use crate::arguments::Size;
use crate::exit::{Completion, Failure};
use ekssim::RunOptions;
use ekssim::studies::{Audit, DecidingWeakness, Growth, Sizing, SizingError, SizingOptions, Source};
use sim_study::StudyError;

/// The maximum value for `--nodes`.
const NODES_MAX: u32 = 100_000;

/// Searches for the cheapest sufficient cluster size and prints it.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or I/O fails.
pub fn size(arguments: &Size) -> Result<Completion, Failure> {
    let options = sizing_options(arguments)?;
    if arguments.scenario.is_none() && arguments.common.inputs.input_files.filenames.is_empty() {
        return Err(Failure::Usage(
            "size needs your cluster and workloads, as in `ekssim size .`, or a scenario such as zone-outage"
                .to_owned(),
        ));
    }
    let scenario_args = arguments.common.with_scenario(arguments.scenario.as_deref().unwrap_or_default());
    let loader = ModelLoader::new(&scenario_args)?;
    let scenario = match &arguments.scenario {
        Some(scenario) => scenario,
        None => Sizing::capacity_scenario(loader.source())?,
    };
    let sizing = Sizing::new(loader.source(), scenario, &options).map_err(|error| match error {
        SizingError::Input(errors) => errors.into(),
        other => Failure::Usage(other.to_string()),
    })?;
    let sizing = sizing.with_audit(deciding_weaknesses);
    execute_scenario_study(&arguments.common, Some(scenario), sizing.fit(), &sizing)
}

fn sizing_options(arguments: &Size) -> Result<SizingOptions, Failure> {
    let axis = |option, path, text: Option<String>| match text {
        Some(text) => Axis::parse_option(option, path, &text),
        None => Ok(Axis { path: path.to_owned(), values: Vec::new() }),
    };
    let nodes = axis("--nodes", "nodes", arguments.nodes.clone())?;
    let types = axis("--types", "instance_type", (!arguments.types.is_empty()).then(|| arguments.types.join(",")))?;
    let others = arguments.paths.iter().map(|path| Axis::parse(path)).collect::<Result<Vec<_>, _>>()?;
    // The result is discarded. The call only rejects a path that is given twice, and more combinations than the limit
    // allows.
    let at_least_one = |axis: &Axis| Axis { values: vec![String::new(); axis.values.len().max(1)], ..axis.clone() };
    combinations(&[&nodes, &types].into_iter().chain(&others).map(at_least_one).collect::<Vec<_>>())?;

    let number = |text: &String| {
        let message = || format!("--nodes: expected node counts up to {NODES_MAX}, such as 6..12, found {text}");
        text.parse().ok().filter(|nodes| *nodes <= NODES_MAX).ok_or_else(|| Failure::Usage(message()))
    };
    let mut options = SizingOptions::default();
    options.groups.clone_from(&arguments.groups);
    options.nodes = nodes.values.iter().map(number).collect::<Result<_, _>>()?;
    options.types = types.values;
    options.alternatives = combinations(&others)?;
    options.growth = Growth { all: arguments.traffic_growth, single: arguments.workload_growth.clone() };
    options.allows_downtime = arguments.allow_downtime;
    Ok(options)
}

/// Audits a cluster with further settings. Returns each deciding weakness.
/// Any verdict but MET adds a last entry. Settings that only the scenario of `size` accepts are left out.
fn deciding_weaknesses(
    source: Source<'_>,
    sets: &[String],
    options: &RunOptions<'_>,
) -> Result<Vec<DecidingWeakness>, StudyError> {
    let doubt = |name: &str, title: String| DecidingWeakness { name: name.to_owned(), title, downtime_s: 0.0 };
    let of_scenario = ["faults", "changes", "objectives", "duration", "warm_up", "variants"];
    let own = source.sets.iter().filter(|set| !of_scenario.iter().any(|key| set.trim_start().starts_with(key)));
    let all: Vec<String> = own.chain(sets.iter().filter(|set| *set != scenarios::measured::AT_PEAK)).cloned().collect();
    let audit = match Audit::new(Source { sets: &all, ..source }, &|_| String::new()) {
        Ok(audit) => audit.with_fixes(false),
        // A size that cannot be audited must not pass as one without a new weakness.
        Err(errors) => {
            return Ok(Vec::from_iter((!sets.is_empty()).then(|| doubt("unknown", errors.to_string()))));
        }
    };
    let report = audit.run(&RunOptions { progress: &|_, _| {}, ..*options })?;
    let has_passed = report.result.verdict == Some(sim_study::VerdictStatus::Met);
    let doubt = (!has_passed).then(|| doubt("undecided", "its audit is OPEN".to_owned()));
    Ok(report
        .weaknesses
        .into_iter()
        .filter(|it| it.decides)
        .map(|it| DecidingWeakness { name: it.name, title: it.title, downtime_s: it.downtime_s })
        .chain(doubt)
        .collect())
}
