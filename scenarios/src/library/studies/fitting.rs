//! How a question of the suite is fitted to a cluster: its changes are about the user's own workloads, and its objective is
//! the suite's, whatever the user's files say.

use super::{SUITE_1, SUITE_2, node_steps};
use sim_eks::Plan;
use sim_eks::plan::{Deployment, WorkloadKind};

/// Namespaces of what the cluster itself needs.
pub(crate) const OF_THE_CLUSTER: [&str; 2] = ["kube-system", "karpenter"];
/// Workloads that a question changes, at most: those with most pods.
const CHANGED: usize = 50;

/// Whether a workload serves the cluster's users: it is no Job and no add-on.
pub fn is_application(workload: &Deployment) -> bool {
    workload.control.job.is_none() && !OF_THE_CLUSTER.contains(&&*workload.namespace)
}

/// The applications of a plan that have pods.
pub fn applications(plan: &Plan) -> impl Iterator<Item = &Deployment> {
    plan.deployments.iter().filter(|workload| is_application(workload) && workload.replicas > 0)
}

/// The values of `--set` that fit a question of the suite to the cluster of its plan; none for any other scenario.
pub fn fitted(scenario: &str, plan: &Plan) -> Vec<String> {
    let Some(question) = SUITE_1.iter().chain(&*SUITE_2).find(|question| question.name == scenario) else {
        return Vec::new();
    };
    let mut largest: Vec<&Deployment> = applications(plan).collect();
    largest.sort_by_key(|workload| std::cmp::Reverse(workload.replicas));
    largest.truncate(CHANGED);
    let stateless = largest.iter().filter(|workload| workload.control.kind == WorkloadKind::Deployment);
    let changes = match scenario {
        "suite-1/nat-lost" => stateless.map(|workload| change_of(workload, Some(2))).collect(),
        "suite-1/spike" => stateless.map(|workload| change_of(workload, Some(3))).collect(),
        "suite-1/rollout" => largest.iter().map(|workload| change_of(workload, None)).collect(),
        "suite-1/allow-list" => allow_list(plan),
        _ => Vec::new(),
    };
    let objective =
        question.text.lines().skip_while(|line| *line != "[objectives]").nth(1).expect("it has an objective");
    let changes = (!changes.is_empty()).then(|| format!("changes=[{}]", changes.join(", ")));
    let changes = changes.or_else(|| node_steps::steps(scenario, plan));
    changes.into_iter().chain([format!("objectives={{ {objective} }}")]).collect()
}

/// A change as an inline table: a workload is scaled by a factor, as far as its HorizontalPodAutoscaler allows, or without one
/// gets a new image.
pub fn change_of(workload: &Deployment, factor: Option<u32>) -> String {
    let most = workload.control.autoscaler.map_or(u32::MAX, |bounds| bounds.max);
    let what = match factor {
        Some(factor) => {
            format!(r#""deployment.scale", replicas = {}"#, workload.replicas.saturating_mul(factor).min(most))
        }
        None => r#""deployment.update""#.to_owned(),
    };
    let name = serde_json::Value::from(format!("{}/{}", workload.namespace, workload.name));
    format!(r#"{{ kind = {what}, deployment = {name}, at = "7m" }}"#)
}

/// The mistake and its repair. A cluster without a public endpoint has no such list.
fn allow_list(plan: &Plan) -> Vec<String> {
    let access = &plan.cluster.network.access;
    let mode = if access.private { "public-and-private" } else { "public" };
    let change = |(at, cidr)| {
        format!(r#"{{ kind = "endpoint.access", access = "{mode}", public_access_cidrs = ["{cidr}"], at = "{at}" }}"#)
    };
    [("7m", "198.51.100.7/32"), ("22m", "0.0.0.0/0")].into_iter().filter(|_| access.public).map(change).collect()
}
