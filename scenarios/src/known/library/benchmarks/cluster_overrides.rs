//! Adapts a benchmark scenario to the user's cluster. The scenario's scale-outs and rollouts are applied to the user's
//! workloads. The scenario's objective replaces any objectives in the user's files.

use super::{SUITE_1, SUITE_2, SUITE_3, suite_2_overrides};
use sim_eks::Plan;
use sim_eks::plan::{PlannedWorkload, WorkloadKind};
use sim_kernel::CompactSort;

/// The namespaces of cluster add-ons.
pub(crate) const ADD_ON_NAMESPACES: [&str; 2] = ["kube-system", "karpenter"];
/// The maximum number of workloads that a benchmark scenario scales or updates. The workloads with the most replicas
/// are chosen.
const CHANGED_WORKLOADS_MAX: usize = 50;

/// Whether a workload is an application: neither a Job nor an add-on.
pub(crate) fn is_application(workload: &PlannedWorkload) -> bool {
    workload.control.job.is_none() && !ADD_ON_NAMESPACES.contains(&&*workload.namespace)
}

/// Returns the plan's application workloads (see `is_application`) that have at least one replica.
pub fn applications(plan: &Plan) -> impl Iterator<Item = &PlannedWorkload> {
    plan.deployments.iter().filter(|workload| is_application(workload) && workload.replicas > 0)
}

/// Returns the `--set` overrides that adapt the named benchmark scenario to the cluster in `plan`. Returns an empty
/// list if the scenario is not part of a benchmark suite.
pub fn fitted(scenario: &str, plan: &Plan) -> Vec<String> {
    let Some(built_in) = SUITE_1.iter().chain(&*SUITE_2).chain(&*SUITE_3).find(|built_in| built_in.name == scenario)
    else {
        return Vec::new();
    };
    let mut largest: Vec<&PlannedWorkload> = applications(plan).collect();
    largest.compact_sort_by_key(|workload| std::cmp::Reverse(workload.replicas));
    largest.truncate(CHANGED_WORKLOADS_MAX);
    let stateless = largest.iter().filter(|workload| workload.control.kind == WorkloadKind::Deployment);
    let changes = match scenario {
        "suite-1/nat-lost" => stateless.map(|workload| change_of(workload, Some(2))).collect(),
        "suite-1/spike" => stateless.map(|workload| change_of(workload, Some(3))).collect(),
        "suite-1/rollout" => largest.iter().map(|workload| change_of(workload, None)).collect(),
        "suite-1/allow-list" => public_access_cidr_changes(plan),
        _ => Vec::new(),
    };
    let objective = built_in
        .text
        .lines()
        .skip_while(|line| *line != "[objectives]")
        .nth(1)
        .expect("every suite scenario has an objective");
    let changes = (!changes.is_empty()).then(|| format!("changes=[{}]", changes.join(", ")));
    let changes = changes.or_else(|| suite_2_overrides::faults_or_changes_override(scenario, plan));
    // A scenario of suite 3 is named after its number of nodes.
    let nodes = scenario.strip_prefix("suite-3/").and_then(|name| Some(format!("nodes={}", name.split_once('-')?.0)));
    changes.into_iter().chain(nodes).chain([format!("objectives={{ {objective} }}")]).collect()
}

/// Returns an entry for a scenario's `changes` list, as an inline TOML table.
///
/// With a `factor`, the change multiplies the workload's replicas by that factor, up to the `maxReplicas` of the
/// workload's HorizontalPodAutoscaler. Without a `factor`, the change rolls out a new image.
pub fn change_of(workload: &PlannedWorkload, factor: Option<u32>) -> String {
    let max_replicas = workload.control.autoscaler.map_or(u32::MAX, |bounds| bounds.max);
    let kind = match factor {
        Some(factor) => {
            format!(r#""deployment.scale", replicas = {}"#, workload.replicas.saturating_mul(factor).min(max_replicas))
        }
        None => r#""deployment.update""#.to_owned(),
    };
    let name = serde_json::Value::from(format!("{}/{}", workload.namespace, workload.name));
    format!(r#"{{ kind = {kind}, deployment = {name}, at = "7m" }}"#)
}

/// Returns two changes: the first sets `publicAccessCidrs` to a single unrelated address, and the second allows all
/// addresses again. Returns no changes if the cluster has no public endpoint.
fn public_access_cidr_changes(plan: &Plan) -> Vec<String> {
    let access = &plan.cluster.network.access;
    let mode = if access.private { "public-and-private" } else { "public" };
    let change = |(at, cidr)| {
        format!(r#"{{ kind = "endpoint.access", access = "{mode}", public_access_cidrs = ["{cidr}"], at = "{at}" }}"#)
    };
    [("7m", "198.51.100.7/32"), ("22m", "0.0.0.0/0")].into_iter().filter(|_| access.public).map(change).collect()
}
