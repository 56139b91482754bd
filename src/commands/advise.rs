//! `ekssim advise SCENARIO`: one change at a time, all with the same draws, ranked by what they save for each dollar.

use super::alternatives::{plans, put_beside};
use super::asker::Asker;
use super::studying::carry_out;
use crate::arguments::Advise;
use crate::exit::{Ended, Failure};
use ekssim::{Runs, studies, study};
use sim_eks::Plan;
use sim_eks::plan::{Deployment, WorkloadKind};
use sim_eks::quantity::counted;

/// Replications that tell apart what helps, where the scenario has more.
const RUNS: u32 = 18;
/// Single pods that are given a second one in one change.
const SINGLE: usize = 20;

/// Tries what could help the cluster in a scenario, and shows what does.
///
/// # Errors
/// If the input is wrong or has no objective to improve, a signal came, or stdout cannot be written.
pub fn advise(arguments: &Advise) -> Result<Ended, Failure> {
    let question = arguments.asked.of(&arguments.scenario);
    let asker = Asker::new(&question)?;
    let mut plan = asker.with(&[])?;
    if plan.objectives.is_empty() {
        let problem = "has no objective, so that nothing says what would be better; add one: [objectives]";
        return Err(Failure::Usage(format!("{}: {problem}", arguments.scenario)));
    }
    // What this cluster cannot have is refused, and so no advice.
    let tried =
        remedies(&plan).into_iter().filter_map(|(name, sets)| Some((name, asker.variation(&plan, &sets).ok()?)));
    let tried: Vec<(String, Plan)> = tried.filter(|(_, other)| other.hash() != plan.hash()).collect();
    put_beside(&mut plan, tried)?;
    let (plans, runs) = (plans(&plan), Runs::Exactly(plan.replications.min(RUNS)));
    carry_out(&arguments.asked, runs, &plans, |settings| Ok(studies::advice(&study(plan, settings)?)))
}

/// What could help a cluster: each change by its name, and the `--set` that makes it.
pub(super) fn remedies(plan: &Plan) -> Vec<(String, Vec<String>)> {
    let network = &plan.cluster.network;
    let mut found: Vec<(String, Vec<String>)> = Vec::new();
    let mut add = |sets: Vec<String>| found.push((sets.join(" "), sets));
    if network.nat_gateways.len() == 1 {
        add(vec!["network.nat=HighlyAvailable".to_owned()]);
        add(vec!["network.vpc_endpoints=ec2,ecr.api,ecr.dkr,s3,sts".to_owned()]);
    }
    if network.access.public != network.access.private {
        add(vec!["network.access=public-and-private".to_owned()]);
    }
    let zones = plan.cluster.zones.iter().filter(|zone| zone.in_cluster).count() as u32;
    for group in plan.cluster.node_groups.iter().filter(|group| group.desired > 0 && group.pool.is_none()).take(3) {
        let (group_path, more) = (format!("cluster.node_groups.{}", quoted(&group.name)), group.desired + zones);
        let desired = format!("{group_path}.desired={more}");
        found.push((desired.clone(), vec![format!("{group_path}.max={}", more.max(group.max)), desired]));
    }
    let is_single =
        |of: &&Deployment| of.replicas == 1 && of.control.kind == WorkloadKind::Deployment && of.control.job.is_none();
    let second =
        |of: &Deployment| format!("deployments.{}.replicas=2", quoted(&format!("{}/{}", of.namespace, of.name)));
    let single: Vec<String> = plan.deployments.iter().filter(is_single).take(SINGLE).map(second).collect();
    if !single.is_empty() {
        found.push((format!("a second pod for {} with a single one", counted(single.len(), "Deployment")), single));
    }
    let mut add = |set: &str| found.push((set.to_owned(), vec![set.to_owned()]));
    add("node_lifecycle.toleration=30s");
    add("control_plane.tier=xl");
    if plan.autoscaler.is_none() {
        add("autoscaler={ kind = \"cluster-autoscaler\" }");
    }
    found
}

/// A name in a path of `--set`, in quotes where it needs them.
fn quoted(name: &str) -> String {
    if name.contains(['.', '[', '"']) { format!("{name:?}") } else { name.to_owned() }
}
