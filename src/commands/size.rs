//! `ekssim size SCENARIO`: the cheapest of many configurations that meets every objective.

use super::asker::Asker;
use super::axes::{Axis, choices, values_of};
use super::studying::carry_out;
use crate::arguments::Size;
use crate::exit::{Ended, Failure};
use ekssim::Runs;
use ekssim::studies::{self, Candidate, Cell, Growth, month};
use reports::harmless;
use scenarios::Written;
use sim_eks::Plan;
use sim_eks::plan::NodeGroup;
use std::sync::Arc;

/// Candidates that are looked at, at most.
const CANDIDATES_MAX: usize = 1_000;

/// Looks for the cheapest configuration of a cluster that will do.
///
/// # Errors
/// If the input is wrong, a signal came, or stdout cannot be written.
pub fn size(arguments: &Size) -> Result<Ended, Failure> {
    let question = arguments.asked.of(&arguments.scenario);
    let asker = Asker::new(&question)?;
    let base = asker.with(&[])?;
    if base.objectives.is_empty() {
        let problem = "has no objective that a size could meet; add one: [objectives]";
        return Err(Failure::Usage(format!("{}: {problem}", arguments.scenario)));
    }
    let growth = Growth { all: arguments.traffic_grows, single: arguments.load.clone() };
    if let Some(name) = growth.unknown(&base).next() {
        return Err(Failure::Usage(format!("--load {}: the cluster runs no workload of this name", harmless(name))));
    }
    let group = group(&base, arguments.group.as_deref())?;
    let axes = axes(arguments, group, growth.all.unwrap_or(1.0))?;
    let candidates = candidates(&asker, &base, group, &axes, &growth, arguments.asked.seed)?;

    let plans: Vec<_> = candidates.iter().map(|candidate| Arc::clone(&candidate.cell.plan)).collect();
    let asked = studies::Size { title: base.title.clone(), candidates };
    let runs = Runs::UntilDecided { limit: Some(studies::Size::RUNS_MAX) };
    carry_out(&arguments.asked, runs, &plans, |study| studies::size(&asked, study))
}

/// The node group that is sized.
fn group<'p>(plan: &'p Plan, name: Option<&str>) -> Result<&'p NodeGroup, Failure> {
    let groups: Vec<&NodeGroup> = plan.cluster.node_groups.iter().filter(|group| group.pool.is_none()).collect();
    let names = groups.iter().map(|group| harmless(&group.name)).collect::<Vec<_>>().join(", ");
    let problem = match (name, &groups[..]) {
        (_, []) => "the cluster has no node group whose size is given: its nodes follow its pods".to_owned(),
        (None, [group]) => return Ok(group),
        (None, _) => format!("the cluster has several node groups; name one with --group: {names}"),
        (Some(name), _) => match groups.iter().find(|group| group.name == name) {
            Some(group) => return Ok(group),
            None => format!("--group {}: there is no such node group; there are {names}", harmless(name)),
        },
    };
    Err(Failure::Usage(problem))
}

/// What may be chosen: numbers of nodes first, then types, then whatever else was named.
fn axes(arguments: &Size, group: &NodeGroup, grows: f64) -> Result<Vec<Axis>, Failure> {
    let around = || {
        let most = (f64::from(group.desired.max(2)) * 2.0 * grows.max(1.0)).ceil() as u32;
        (group.desired.div_ceil(2).max(1)..=most).map(|nodes| nodes.to_string()).collect()
    };
    let nodes: Vec<String> = match &arguments.nodes {
        Some(nodes) => values_of(nodes).map_err(|why| Failure::Usage(format!("--nodes {nodes}: {why}")))?,
        None => around(),
    };
    if let Some(wrong) = nodes.iter().find(|nodes| nodes.parse::<u32>().is_err()) {
        return Err(Failure::Usage(format!("--nodes: found {wrong}; numbers of nodes are wanted, such as 6..12")));
    }
    let types = match &arguments.types[..] {
        [] => group.offerings.first().map(|offering| offering.instance_type.clone()).into_iter().collect(),
        types => types.to_vec(),
    };
    let mut axes = vec![
        Axis { path: "nodes".to_owned(), values: nodes },
        Axis { path: "instance_type".to_owned(), values: types },
    ];
    for path in &arguments.paths {
        axes.push(Axis::parse(path)?);
    }
    let count = axes.iter().fold(1_usize, |count, axis| count.saturating_mul(axis.values.len()));
    if count > CANDIDATES_MAX {
        return Err(Failure::Usage(format!("{count} candidates are too many; {CANDIDATES_MAX} are allowed")));
    }
    Ok(axes)
}

/// All that can be chosen, each with its plan and its price.
fn candidates(
    asker: &Asker<'_>,
    base: &Plan,
    group: &NodeGroup,
    axes: &[Axis],
    growth: &Growth,
    seed: u64,
) -> Result<Vec<Candidate>, Failure> {
    let (chosen, written) = (choices(axes), asker.size_of_group(&group.name));
    let mut chains: Vec<&[(String, String)]> = Vec::new();
    let mut candidates = Vec::new();
    for settings in &chosen {
        let [(_, nodes), (_, instance_type), others @ ..] = &settings[..] else { continue };
        let nodes: u32 = nodes.parse().expect("it was looked at");
        let has_own_type = group.offerings.len() == 1 && group.offerings[0].instance_type == *instance_type;
        let mut sets = sets(group, nodes, Some(instance_type).filter(|_| !has_own_type));
        sets.extend(others.iter().map(|(path, value)| format!("{path}={value}")));
        let mut plan = asker.variation(base, &sets)?;
        growth.apply(&mut plan);
        plan.variants.clear();
        let usd_a_month = month(&plan, seed).map_err(|error| Failure::Mistake(error.to_string()))?;
        let chain = chains.iter().position(|chain| *chain == &settings[1..]).unwrap_or_else(|| {
            chains.push(&settings[1..]);
            chains.len() - 1
        });
        let others: String = others.iter().map(|(path, value)| format!(", {path}={value}")).collect();
        let name = format!("{nodes} × {instance_type}{others}");
        let cell = Cell { name, settings: settings.clone(), plan: Arc::new(plan) };
        let changes = written.iter().filter_map(|value| {
            let Written { file, line, key, value: old } = value;
            let new = value.changed_to(nodes, instance_type)?;
            Some(format!("{}:{line}: {key} {old} → {new}", file.display()))
        });
        let changes = changes.collect();
        candidates.push(Candidate { cell, chain, nodes, instance_type: instance_type.clone(), usd_a_month, changes });
    }
    Ok(candidates)
}

/// What makes a group have so many nodes of a type; its bounds give way.
fn sets(group: &NodeGroup, nodes: u32, instance_type: Option<&String>) -> Vec<String> {
    let name = if group.name.contains(['.', '[', '"']) { format!("{:?}", group.name) } else { group.name.clone() };
    let mut sets = vec![("desired", nodes.to_string())];
    if group.min > nodes {
        sets.push(("min", nodes.to_string()));
    }
    if group.max < nodes {
        sets.push(("max", nodes.to_string()));
    }
    sets.extend(instance_type.map(|name| ("instance_type", name.clone())));
    sets.into_iter().map(|(key, value)| format!("cluster.node_groups.{name}.{key}={value}")).collect()
}
