//! `ekssim paths [SCENARIO]`: prints the network paths of a cluster at given times.

use super::show::load_model;
use crate::cli::arguments::{Paths, TableOrJson};
use crate::cli::exit::{Completion, Failure};
use crate::cli::terminal;
use reports::{PathsAt, Style, paths_json, paths_table};
use scenarios::problem::did_you_mean;
use sim_eks::quantity::{parse_duration, show_duration};
use sim_eks::{Model, Path, Plan, Run};
use sim_kernel::{CompactSort, SimTime};
use sim_study::ReplicableModel;
use std::sync::Arc;

/// Simulates the first replication up to each `--at` time, and prints which network paths are reachable at that time.
///
/// # Errors
/// If the input is invalid, an `--at` time is after the end of the run, `--from` matches the source of no path, or
/// stdout cannot be written.
pub fn paths(arguments: &Paths) -> Result<Completion, Failure> {
    let model =
        Arc::new(select_variant(load_model(&arguments.subject, &arguments.inputs)?, arguments.variant.as_deref())?);
    let times = query_times(&model, &arguments.at)?;
    let mut run = Run::of_model(&model, arguments.seed, 0);
    let mut snapshots = Vec::new();
    for at in times {
        run.run_until(at).map_err(|stuck| Failure::Internal(stuck.to_string()))?;
        let paths = run.paths();
        if let Some(name) = &arguments.from {
            check_source_name(&model, &paths, name)?;
        }
        let is_selected = |path: &Path| {
            (!arguments.closed || !path.open) && arguments.from.as_ref().is_none_or(|name| source_matches(path, name))
        };
        let paths = paths.into_iter().filter(is_selected).collect();
        snapshots.push(PathsAt { at, access: run.network().access.clone(), paths });
    }
    let case = run.case().label.clone();
    let text = match arguments.format {
        TableOrJson::Json => paths_json(&model, arguments.seed, &case, &snapshots),
        TableOrJson::Table => {
            let style = Style { colour: terminal::stdout_has_color(), width: terminal::width_capped_at(140) };
            paths_table(&model, arguments.seed, &case, &snapshots, style)
        }
    };
    terminal::print(&text)?;
    Ok(Completion::Success)
}

fn select_variant(model: Model, name: Option<&str>) -> Result<Model, Failure> {
    let Some(name) = name.filter(|name| *name != model.base) else { return Ok(model) };
    let found = model.variants.iter().position(|variant| variant.name == name);
    found.and_then(|index| model.variant_models().nth(index)).ok_or_else(|| {
        let hint = did_you_mean(name, model.variants.iter().map(|variant| variant.name.as_str()));
        Failure::Usage(format!("--variant {name}: {} has no such variant{hint}", model.scenario))
    })
}

/// Returns the `--at` times, sorted and deduplicated. Without `--at`, returns the time just before the first fault or
/// change.
fn query_times(model: &Model, at: &[String]) -> Result<Vec<SimTime>, Failure> {
    let plan = &model.plan;
    let before_first_step = || {
        let first = model.objects.first_step(plan).unwrap_or(plan.end());
        SimTime::from_nanos(first.as_nanos().saturating_sub(1))
    };
    if at.is_empty() && plan.creation.is_some() {
        return Ok(vec![plan.end()]); // The scenario creates the cluster, so it is only complete at the end.
    }
    if at.is_empty() {
        return Ok(vec![before_first_step()]);
    }
    let mut times = at.iter().map(|text| parse_time(plan, text)).collect::<Result<Vec<_>, _>>()?;
    times.compact_sort();
    times.dedup();
    Ok(times)
}

fn parse_time(plan: &Plan, text: &str) -> Result<SimTime, Failure> {
    if text == "end" {
        return Ok(plan.end());
    }
    let invalid = |reason: String| Failure::Usage(format!("--at {text}: {reason}"));
    let after = parse_duration(text).map_err(|expected| invalid(format!("expected {expected}, or end")))?;
    if after > plan.duration {
        return Err(invalid(format!("the run ends at {}", show_duration(plan.duration))));
    }
    Ok(SimTime::ZERO + after)
}

fn source_matches(path: &Path, name: &str) -> bool {
    path.from.to_lowercase().contains(&name.to_lowercase())
}

/// Fails if the `--from` name matches the source of no network path.
fn check_source_name(plan: &Plan, paths: &[Path], name: &str) -> Result<(), Failure> {
    if paths.iter().any(|path| source_matches(path, name)) {
        return Ok(());
    }
    let groups = plan.cluster.node_groups.iter().map(|group| group.name.as_str());
    let clients = plan.clients.iter().map(|client| client.name.as_str());
    let known: Vec<&str> = ["control plane", "nodes", "pods"].into_iter().chain(groups).chain(clients).collect();
    let hint = did_you_mean(name, known.iter().copied());
    let listed: Vec<&str> = known.iter().copied().take(12).collect();
    let hint = if hint.is_empty() { format!(". The sources are {}", listed.join(", ")) } else { hint };
    Err(Failure::Usage(format!("--from {name}: no flow has a source with this name{hint}")))
}
