//! Turns an AWS FIS experiment into the source of a scenario.

use super::{Extras, Request, collect_overrides, read_eksctl};
use crate::read::fis::{Experiment, UserInput};
use crate::resolve::scenario::{self, Hooks, ScenarioSource};
use crate::tables::imported::Imported;
use crate::tables::resource_ids::ResourceIds;
use crate::tables::set_overrides::split_key_path;
use crate::tables::tree::Item;
use crate::text::problem::InputErrors;
use sim_eks::objects::Diagnostic;
use std::path::Path;

/// The scenario keys whose `--set` overrides are deferred until the experiment's faults and duration have been added.
const DEFERRED_OVERRIDE_KEYS: [&str; 9] =
    ["faults", "changes", "objectives", "duration", "warm_up", "stop_conditions", "variants", "base", "base_label"];

/// Reads the experiment that `request` names. The user's cluster is loaded first, because the experiment's targets are
/// resolved against the cluster.
pub(crate) fn read(request: &Request<'_>, extras: Extras<'_>) -> Result<ScenarioSource, InputErrors> {
    let path = Path::new(request.scenario);
    let experiment = Experiment::read(path)?;
    if let Some(error) = extras.imported.and_then(Imported::missing_workloads_error) {
        return Err(error.clone().into());
    }
    let source = |tables: Item, notes: Vec<Diagnostic>| ScenarioSource {
        name: path.file_stem().unwrap_or_default().to_string_lossy().into_owned(),
        file: path.to_owned(),
        folder: path.parent().unwrap_or(Path::new("")).to_owned(),
        text: String::new(),
        is_from_file: false,
        converted: Some((tables, notes)),
    };
    let is_deferred = |set: &String| {
        let segments = split_key_path(set.split(['=', '+']).next().unwrap_or_default().trim());
        segments.first().is_some_and(|key| DEFERRED_OVERRIDE_KEYS.contains(&key.as_str()))
    };
    let sets: Vec<String> = request.sets.iter().filter(|set| !is_deferred(set)).cloned().collect();
    let overrides = collect_overrides(&Request { sets: &sets, ..*request }, extras, true);
    let input = UserInput { has_cluster: overrides.replaces_cluster, has_workloads: overrides.has_workloads() };
    let hooks = Hooks { read_eksctl: &|path, sets| read_eksctl(path, sets, extras), lint: &|_, _| {} };
    let model = scenario::build(&source(experiment.idle_scenario(input), Vec::new()), overrides, &hooks)?;
    let no_ids = ResourceIds::default();
    let ids = extras.imported.map_or(&no_ids, |imported| &imported.resource_ids);
    let (tables, notes) = experiment.to_scenario(&model, ids, input, request.sets)?;
    Ok(source(tables, notes))
}
