//! Lint rules for misconfigurations of Karpenter and the Cluster Autoscaler.

use super::scheduling::NodeGroupFit;
use super::truncate_warnings;
use super::workloads::runs_on_ec2_nodes;
use crate::resolve::scenario::SourcePositions;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, NodeTemplate};
use sim_eks::plan::{AutoscalerKind, Family, NodeGroup, Offering, TaintEffect};
use sim_eks::preflight::rejected_by_tag_templates;
use sim_eks::spec::Spec;

/// Returns the warnings of all rules, the most serious first.
pub(super) fn warnings(model: &Model, fit: &NodeGroupFit, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
    let mut warnings = pools_without_subnets_warnings(model, positions);
    warnings.extend(dns_deadlock_warning(model, fit, positions));
    warnings.extend(missing_label_tag_warnings(model, positions));
    warnings.extend(assumed_resource_tag_warnings(model, fit, positions));
    warnings.extend(model.cluster.node_groups.iter().filter_map(|group| missing_taint_tag_warning(model, group)));
    warnings.extend(max_pods_warning(model));
    warnings.extend(lease_starvation_warnings(model));
    warnings
}

fn pools_without_subnets_warnings(model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
    let pools = model.objects.node_autoscaling.pools.iter().filter(|(_, pool)| pool.lacks_subnets);
    let text = "its node class selects no subnet (SubnetsNotFound), so it is not Ready and launches no nodes; tag the subnets, or correct subnetSelectorTerms";
    pools
        .map(|(name, _)| {
            Diagnostic::new(
                DiagnosticKind::NoNewNodes,
                positions.node_pool_key_position(name, "has_subnets"),
                format!("NodePool {name}"),
                text,
            )
        })
        .collect()
}

fn has_self_managed_karpenter(model: &Model) -> bool {
    model.autoscaler.as_ref().is_some_and(|it| it.kind == AutoscalerKind::Karpenter && it.deployment.is_some())
}

/// Warns about a circular dependency: Karpenter needs CoreDNS to resolve names, and CoreDNS can run only on nodes that
/// Karpenter launches.
fn dns_deadlock_warning(model: &Model, fit: &NodeGroupFit, positions: &SourcePositions<'_>) -> Option<Diagnostic> {
    let coredns = model.deployments.iter().position(|it| it.namespace == "kube-system" && it.name == "coredns")?;
    let groups = fit.groups_that_fit(coredns);
    let needs_pools = runs_on_ec2_nodes(model, &model.deployments[coredns])
        && !groups.is_empty()
        && groups.iter().all(|group| model.cluster.node_groups[*group].pool.is_some());
    let needs_coredns =
        has_self_managed_karpenter(model) && !model.objects.node_autoscaling.karpenter_pods.uses_node_dns;
    let text = "it needs cluster DNS (dnsPolicy: ClusterFirst), but CoreDNS can run only on Karpenter's nodes. Once all CoreDNS pods are gone, Karpenter launches no node, so neither recovers; set dnsPolicy: Default, or let CoreDNS run on a node group";
    (needs_pools && needs_coredns).then(|| {
        Diagnostic::new(DiagnosticKind::NoNewNodes, positions.locate_top_level_key("autoscaler").0, "Karpenter", text)
    })
}

/// Warns about workloads that cannot trigger the scale-up of an empty node group. For an empty group, the Cluster
/// Autoscaler infers the nodes' labels, taints and resources from the `node-template` tags. If the tags are incomplete,
/// it wrongly concludes that the pods do not fit.
fn missing_label_tag_warnings(model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
    let note = |(workload, group): (usize, usize)| {
        let group = Some(&model.cluster.node_groups[group]).filter(|group| group.min == 0)?;
        let template = model.objects.node_autoscaling.groups.get(&group.name)?.template.as_ref()?;
        let remedy = match Spec::of(model).workload(workload).tag_missing_from(template) {
            Some(tag) => format!("add the tag {tag}"),
            None => {
                "it expects the group's first instance type in the first zone, as described by the node-template tags"
                    .to_owned()
            }
        };
        let text = format!(
            "the pods stay Pending while node group {} is empty, because the Cluster Autoscaler cannot tell that they fit its nodes; {remedy}",
            group.name
        );
        Some(Diagnostic::new(
            DiagnosticKind::PendingPods,
            positions.workload_key_position(model, workload, "node_selector"),
            model.workload_full_name(workload),
            text,
        ))
    };
    truncate_warnings(rejected_by_tag_templates(model).into_iter().filter_map(note).collect())
}

/// Warns about workloads that request a resource such as `ephemeral-storage`, and fit only empty managed node groups
/// whose tags are unknown. The simulation assumes that such a group has the `node-template` tag for the resource, but
/// EKS does not add that tag.
fn assumed_resource_tag_warnings(
    model: &Model,
    fit: &NodeGroupFit,
    positions: &SourcePositions<'_>,
) -> Vec<Diagnostic> {
    let stored = &model.objects.node_autoscaling;
    if model.autoscaler.iter().chain(&stored.second).all(|autoscaler| autoscaler.kind == AutoscalerKind::Karpenter) {
        return Vec::new();
    }
    let mut untagged = NodeTemplate::default();
    untagged.is_managed = true;
    let is_assumed = |group: &NodeGroup| {
        let has_unknown_tags =
            stored.groups.get(&group.name).is_none_or(|it| it.template.is_none() && !it.is_undiscovered);
        group.managed && group.pool.is_none() && group.desired == 0 && has_unknown_tags
    };
    let note = |workload: usize| {
        let mut groups = fit.groups_that_fit(workload).iter().map(|group| &model.cluster.node_groups[*group]);
        let first = groups.next().filter(|first| is_assumed(first) && groups.all(is_assumed))?;
        let tag = Spec::of(model).workload(workload).tag_missing_from(&untagged)?;
        let text = format!(
            "the empty node group {} is assumed to have the tag {tag}. Without that tag, the Cluster Autoscaler leaves the pods Pending",
            first.name
        );
        let place = positions.workload_key_position(model, workload, "other_requests");
        Some(Diagnostic::new(DiagnosticKind::PendingPods, place, model.workload_full_name(workload), text))
    };
    truncate_warnings((0..model.deployments.len()).filter_map(note).collect())
}

/// Warns if an empty node group has a taint that its `node-template` tags do not name.
fn missing_taint_tag_warning(model: &Model, group: &NodeGroup) -> Option<Diagnostic> {
    let template = model.objects.node_autoscaling.groups.get(&group.name)?.template.as_ref()?;
    let mut hard = group.taints.iter().filter(|taint| taint.effect != TaintEffect::PreferNoSchedule);
    let taint = hard.find(|taint| group.min == 0 && !template.is_managed && !template.taints.contains(taint))?;
    let text = format!(
        "no tag tells the Cluster Autoscaler about the taint {taint}, so it may scale the empty group up for pods that cannot run there; add the tag k8s.io/cluster-autoscaler/node-template/taint/{} with the value VALUE:EFFECT",
        taint.key
    );
    Some(Diagnostic::new(DiagnosticKind::NoNewNodes, String::new(), format!("node group {}", group.name), text))
}

/// Warns if the `maxPods` that Karpenter computes does not suit the VPC CNI settings. Karpenter does not read the VPC
/// CNI settings.
fn max_pods_warning(model: &Model) -> Option<Diagnostic> {
    let cni = &model.parameters.vpc_cni;
    let mut pools = model.cluster.node_groups.iter().filter(|group| group.pool.is_some() && !group.max_pods_given);
    let pool = pools.next().filter(|_| has_self_managed_karpenter(model))?;
    let uses_all_interfaces =
        |offering: &Offering| offering.max_pods > offering.max_enis * offering.ipv4_per_eni.saturating_sub(1);
    let text = if model.objects.has_overlay_network {
        return None;
    } else if cni.prefix_delegation || model.cluster.network.family == Family::IPv6 {
        "prefix delegation does not raise the pod limit of Karpenter's nodes; set kubelet.maxPods in the EC2NodeClass"
    } else if cni.custom_networking && pool.offerings.iter().any(uses_all_interfaces) {
        "with custom networking, its nodes accept more pods than they have IP addresses for; set Karpenter's RESERVED_ENIS to 1"
    } else {
        return None;
    };
    Some(Diagnostic::new(DiagnosticKind::AddressShortage, String::new(), format!("NodePool {}", pool.name), text))
}

/// Warns about node autoscalers that can lose their leader election Lease when the API server is overloaded. This
/// applies if the Lease requests share an API Priority and Fairness level with the scenario's API clients.
fn lease_starvation_warnings(model: &Model) -> Vec<Diagnostic> {
    let stored = &model.objects.node_autoscaling;
    let mut warnings = Vec::new();
    for autoscaler in model.autoscaler.iter().chain(&stored.second) {
        let Some(deployment) = autoscaler.deployment.map(|index| &model.deployments[index]) else { continue };
        let is_karpenter = autoscaler.kind == AutoscalerKind::Karpenter;
        let pods = if is_karpenter { &stored.karpenter_pods } else { &stored.cluster_autoscaler_pods };
        let is_protected =
            deployment.namespace == "kube-system" || pods.has_lease_flow_schema || pods.lacks_leader_election;
        if !is_protected && model.workloads.iter().any(|client| !client.system) {
            let text = "its Lease requests compete with other workloads, so an overloaded API server can make it restart; run it in kube-system, or add a FlowSchema for the priority level leader-election";
            warnings.push(Diagnostic::new(DiagnosticKind::NoNewNodes, String::new(), autoscaler.name(), text));
        }
    }
    warnings
}
