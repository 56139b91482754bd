//! `ekssim size [SCENARIO]`: finds the cheapest cluster size that meets every objective.

use super::execution::execute_scenario_study;
use super::model_loader::ModelLoader;
use crate::cli::arguments::Size;
use crate::cli::exit::{Completion, Failure};
use crate::studies::{Growth, SizingOptions};
use crate::what_if::{Axis, combinations, sizing};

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
    let scenario = match (arguments.scenario.as_deref(), arguments.allow_launches) {
        (Some(scenario), true) => {
            return Err(Failure::Usage(format!(
                "--allow-launches: {scenario} has its own rule; leave one of them out"
            )));
        }
        (None, true) => Some(crate::studies::Sizing::WITH_LAUNCHES),
        (scenario, false) => scenario,
    };
    let (scenario, sizing) = sizing(loader.source(), scenario, &options)?;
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
