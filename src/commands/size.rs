//! `ekssim size SCENARIO`: the cheapest of many configurations that meets every objective.

use super::asker::Asker;
use super::axes::{Axis, check_objectives, combinations, sets};
use super::studying::inquire;
use crate::arguments::Size;
use crate::exit::{Ended, Failure};
use ekssim::studies::{self, Candidate, Combination, Growth};
use scenarios::Written;
use sim_eks::objects::Objects;
use sim_eks::plan::NodeGroup;
use sim_eks::{Model, Plan};
use sim_study::{Bound, Objective};
use std::sync::Arc;

/// Node counts that are tried without `--nodes`, at most.
const COUNTS: u32 = 60;

/// Looks for the cheapest configuration of a cluster that will do.
///
/// # Errors
/// If the input is wrong, a signal came, or the system fails.
pub fn size(arguments: &Size) -> Result<Ended, Failure> {
    let question = arguments.asked.of(&arguments.scenario);
    let asker = Asker::new(&question)?;
    let base = asker.with(&[])?;
    if base.objectives.is_empty() {
        let problem = "has no objective that a size could meet; add one: --set 'objectives.workload.recovery=<= 10m'";
        return Err(Failure::Usage(format!("{}: {problem}", arguments.scenario)));
    }
    if base.creation.is_some() {
        let problem = "creates its cluster, which has no monthly price before that; size it under another scenario";
        return Err(Failure::Usage(format!("{}: {problem}", arguments.scenario)));
    }
    let group = group(&base, arguments.group.as_deref())?;
    let growth = Growth { all: arguments.traffic_grows, single: arguments.load.clone() };
    let written = asker.source().size_of_group(&arguments.scenario, &group.name);
    let sizing = Sizing { written, asker, group, growth, cpu_objective: cpu_objective(&base) };
    let notes = sizing.notes(&base)?;
    let candidates = combinations(&sizing.axes(arguments)?)?.into_iter().map(|settings| sizing.candidate(settings));
    let (candidates, objects): (Vec<_>, Vec<_>) = candidates.collect::<Result<_, _>>()?;
    check_objectives(candidates.iter().map(|candidate| &candidate.combination))?;
    let size = studies::Size { title: base.title.clone(), candidates, notes };
    inquire(&arguments.asked, &size.with_objects(objects))
}

/// The node group that is sized: the named one, the only one, or the only one without taints.
fn group<'p>(plan: &'p Plan, name: Option<&str>) -> Result<&'p NodeGroup, Failure> {
    let groups: Vec<&NodeGroup> = plan.cluster.node_groups.iter().filter(|group| group.pool.is_none()).collect();
    let is_meant =
        |group: &&NodeGroup| name.map_or(groups.len() == 1 || group.taints.is_empty(), |name| group.name == name);
    let names = groups.iter().map(|group| &*group.name).collect::<Vec<_>>().join(", ");
    Err(Failure::Usage(match (&groups.iter().copied().filter(is_meant).collect::<Vec<_>>()[..], name) {
        ([group], _) => return Ok(group),
        _ if groups.is_empty() => "the cluster has no node group to size: its nodes follow its pods".to_owned(),
        (_, Some(name)) => format!("--group {name}: there is no such node group; there are {names}"),
        (_, None) => format!("the cluster has several node groups; name one with --group: {names}"),
    }))
}

/// That the CPU suffices, if the scenario states what its pods use and has no objective on it. Other objectives miss an
/// overload: `load` fails no request, and a slight excess of requests only fills queues until the run ends.
fn cpu_objective(model: &Model) -> Option<Objective> {
    let is_stated = model.traffic.servers.iter().any(|server| server.cpu_per_request.is_some())
        || model.deployments.iter().any(|workload| workload.control.load_milli_cpu.is_some())
        || model.objects.cpu.workloads.values().any(|uses| uses.main_milli > 0);
    if !is_stated || !model.uses_cpu() || model.objectives.iter().any(|of| of.measure.starts_with("cpu.")) {
        return None;
    }
    // Requests come in bursts, so some wait for a core on any busy node.
    let (measure, percent) = if model.has_traffic() { ("cpu.node.mean", 95.0) } else { ("cpu.starved", 5.0) };
    Some(Objective {
        measure: measure.to_owned(),
        bound: Bound::AtMost,
        threshold: percent / 100.0,
        text: format!("<= {percent}%"),
        share_of_runs: None,
        variant: None,
    })
}

/// What candidates are made of.
struct Sizing<'a> {
    asker: Asker<'a>,
    group: &'a NodeGroup,
    growth: Growth,
    /// What each candidate must meet beside the objectives of the scenario.
    cpu_objective: Option<Objective>,
    /// Where the user's files describe the group.
    written: Vec<Written>,
}

impl Sizing<'_> {
    /// What may be chosen: numbers of nodes first, then types, then whatever else was named.
    fn axes(&self, arguments: &Size) -> Result<Vec<Axis>, Failure> {
        let factors = self.growth.single.iter().map(|(_, factor)| *factor).chain(self.growth.all);
        let most = (f64::from(self.group.desired.max(3)) * 2.0 * factors.fold(1.0, f64::max)).min(10_000.0) as u32;
        let step = most.div_ceil(COUNTS);
        let nodes = Axis::of_option(
            "--nodes",
            "nodes",
            &arguments.nodes.clone().unwrap_or_else(|| format!("{step}..{most}:{step}")),
        )?;
        let types = match &arguments.types[..] {
            [] => Axis { path: "instance_type".to_owned(), values: vec![self.own_type()] },
            types => Axis::of_option("--types", "instance_type", &types.join(","))?,
        };
        [Ok(nodes), Ok(types)].into_iter().chain(arguments.paths.iter().map(|path| Axis::parse(path))).collect()
    }

    /// The type of the group; of a mixed one, all its types.
    fn own_type(&self) -> String {
        let mut types: Vec<&str> = Vec::new();
        for offering in &self.group.offerings {
            types.extend((!types.contains(&&*offering.instance_type)).then_some(&*offering.instance_type));
        }
        types.join("/")
    }

    fn candidate(&self, settings: Vec<(String, String)>) -> Result<(Candidate, Objects), Failure> {
        let (count, instance_type, others) = (&settings[0].1, settings[1].1.clone(), sets(&settings[2..]));
        let wrong = |_| Failure::Usage(format!("--nodes: found {count}; numbers of nodes are wanted, such as 6..12"));
        let nodes: u32 = count.parse().map_err(wrong)?;
        let keys = self.keys(nodes, &instance_type);
        let sets = [keys.iter().map(|key| self.set(key)).collect(), others.clone()].concat();
        let mut model = self.asker.variation(&sets)?;
        self.grow(&mut model)?;
        model.plan.objectives.extend(self.cpu_objective.clone());
        let name = others.iter().fold(format!("{nodes} × {instance_type}"), |name, set| format!("{name}, {set}"));
        let combination = Combination { name, settings, plan: Arc::new(model.plan) };
        let changes = self.changes(&keys, others);
        Ok((Candidate { combination, nodes, instance_type, sets, changes }, model.objects))
    }

    /// The keys of the group that change for so many nodes of a type; its bounds give way.
    fn keys(&self, nodes: u32, instance_type: &str) -> Vec<(&'static str, String)> {
        let NodeGroup { min, desired, max, .. } = *self.group;
        let counts = [("desired", desired != nodes), ("min", min > nodes), ("max", max < nodes)];
        let counts = counts.into_iter().filter(|(_, changes)| *changes).map(|(key, _)| (key, nodes.to_string()));
        counts.chain((instance_type != self.own_type()).then(|| ("instance_type", instance_type.to_owned()))).collect()
    }

    fn set(&self, (key, value): &(&str, String)) -> String {
        let name = &self.group.name;
        let name = if name.contains(['.', '[', '"']) { format!("{name:?}") } else { name.clone() };
        format!("cluster.node_groups.{name}.{key}={value}")
    }

    /// The lines of the user's files that change, and as `--set` what stands in none. Bounds that a file leaves out follow
    /// its size.
    fn changes(&self, keys: &[(&str, String)], mut sets: Vec<String>) -> Vec<String> {
        let mut changes = Vec::new();
        for change @ (name, new) in keys {
            match self.written.iter().find(|written| written.is(name)) {
                Some(Written { file, line, key, value }) => {
                    changes.push(format!("{}:{line}: {key} {value} → {new}", file.display()))
                }
                None if ["min", "max"].contains(name) && !changes.is_empty() => {}
                None => sets.push(self.set(change)),
            }
        }
        changes.extend((!sets.is_empty()).then(|| reports::set_flags(&sets)));
        changes
    }

    fn grow(&self, plan: &mut Plan) -> Result<Vec<String>, Failure> {
        self.growth.apply(plan).map_err(|error| Failure::Usage(error.to_string()))
    }

    fn notes(&self, base: &Plan) -> Result<Vec<String>, Failure> {
        let mut grown = base.clone();
        let held_back = self.grow(&mut grown)?.join(", ");
        let [today, then] =
            [base, &grown].map(|plan| plan.deployments.iter().map(|of| u64::from(of.replicas)).sum::<u64>());
        let is_of_pods =
            |measure: &str| ["workload.", "pods.", "traffic."].iter().any(|area| measure.starts_with(area));
        let notes = [
            (today != then).then(|| format!("The workloads grow from {today} to {then} pods.")),
            (!held_back.is_empty())
                .then(|| format!("Held back by the maximum of their HorizontalPodAutoscaler: {held_back}.")),
            (base.cluster.node_groups.len() > 1)
                .then(|| format!("Only the node group {} is sized; prices are of the whole cluster.", self.group.name)),
            base.autoscaler
                .is_some()
                .then(|| "The number of nodes is that at the start; the autoscaler may change it.".to_owned()),
            (!base.objectives.iter().any(|of| is_of_pods(&of.measure)))
                .then(|| "No objective is about pods, so a size may meet them all with pods Pending.".to_owned()),
            self.cpu_objective.as_ref().map(|added| {
                format!("A size must also keep {} {}; an objective on cpu.* replaces that.", added.measure, added.text)
            }),
        ];
        Ok(notes.into_iter().flatten().collect())
    }
}
