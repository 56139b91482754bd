//! Applies the network lint rules to an eksctl file, and locates the field that causes each problem.

use super::creation_options::vpc_cni_parameters;
use super::findings::Findings;
use super::raw_node_group::raw_node_groups;
use super::vpc::nested_field;
use crate::checks::network::{NetworkProblem, NetworkSetup};
use crate::text::yaml::{Entry, Node};
use sim_eks::Parameters;
use sim_eks::plan::Cluster;

/// Adds a warning for each network problem of the file's VPC, node groups and Fargate profiles.
pub(super) fn check(root: &Node, cluster: &Cluster, findings: &mut Findings<'_>) {
    let mut parameters = Parameters::default();
    for (path, value) in vpc_cni_parameters(root) {
        parameters.set(&path, &value).expect("the values were already validated");
    }

    let setup = NetworkSetup { vpc: &cluster.network, node_groups: &cluster.node_groups, cni: &parameters.vpc_cni };
    // A permission does not show that the autoscaler runs, so it is not among the needed flows.
    if let Some((entry, field)) = find_cluster_autoscaler_policy(root)
        && super::is_feature_enabled(root, "privateCluster")
        && !cluster.network.vpc_endpoints.contains(&sim_eks::plan::AwsService::Autoscaling)
    {
        let text = "the Cluster Autoscaler cannot reach the Auto Scaling API; add autoscaling to privateCluster.additionalEndpointServices";
        findings.add_note(sim_eks::objects::DiagnosticKind::ClosedPath, entry.line, field, text);
    }
    for problem in setup.problems() {
        if let Some((line, field)) = locate_problem(root, &problem) {
            findings.add_note(problem.kind(), line, field, problem.description());
        }
    }
}

/// Returns the line and field that cause a problem.
fn locate_problem(root: &Node, problem: &NetworkProblem) -> Option<(usize, String)> {
    let (index, fields): (usize, &[&str]) = match problem {
        NetworkProblem::PrefixDelegationUnsupported(index) => (*index, &["instanceType", "instanceTypes"]),
        NetworkProblem::TooFewAddresses(index, _) => (*index, &["maxSize", "desiredCapacity", "minSize"]),
    };
    let groups = raw_node_groups(root);
    let group = groups.get(index)?;
    let configured = fields.iter().find_map(|field| group.get(field));
    let (line, field) = configured.map_or((group.node.line, fields[0]), |entry| (entry.line, entry.key.as_str()));
    Some((line, group.path(field)))
}

/// Finds the field that grants IAM permissions to a Cluster Autoscaler.
fn find_cluster_autoscaler_policy(root: &Node) -> Option<(&Entry, String)> {
    let is_on = |entry: &&Entry| entry.node.boolean() == Some(true);
    let in_group = raw_node_groups(root).into_iter().find_map(|group| {
        let policies = group.get("iam")?.node.get("withAddonPolicies")?;
        let entry = policies.node.get("autoScaler").filter(is_on)?;
        Some((entry, group.path("iam.withAddonPolicies.autoScaler")))
    });
    let accounts = nested_field(root, "iam", "serviceAccounts").into_iter().flat_map(|list| list.node.items());
    let in_account = accounts.into_iter().find_map(|(index, account)| {
        let entry = account.get("wellKnownPolicies")?.node.get("autoScaler").filter(is_on)?;
        Some((entry, format!("iam.serviceAccounts[{index}].wellKnownPolicies.autoScaler")))
    });
    in_group.or(in_account)
}
