//! Decides whether a scenario applies to the user's cluster, and says why it does not.

use super::examples::AdaptedScenario;
use crate::known::audience::is_application;
use crate::resolve::scenario::fargate;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::tables::format::own_cluster::REQUIREMENTS;
use crate::tables::tree::{Item, Node};
use sim_eks::Model;
use sim_eks::plan::{AutoscalerKind, WorkloadKind};
use sim_eks::spec::Spec;

/// Reports the unknown entries of `own_cluster.requires`.
pub(crate) fn check_names(file: &Fields, errors: &mut Errors) {
    let Some(settings) = file.table("own_cluster") else { return };
    let names = settings.texts("requires").into_iter().flatten();
    for name in names.filter(|name| !REQUIREMENTS.contains(&name.text.as_str())) {
        let problem = unknown_name_message(&name.text, REQUIREMENTS.into_iter());
        errors.add(name.line, settings.key_path("requires"), problem);
    }
}

/// Returns why the scenario does not apply, if the user's files lack a workload that the scenario acts on.
pub(super) fn missing_workload(adapted: &AdaptedScenario) -> Option<&'static str> {
    if adapted.lacks_target() {
        return Some("your files have no application with replicas; add its manifest with -f");
    }
    adapted.lacks_backend.then_some(
        "the tested workload calls no other in your files; add [[calls]], or choose another with --set target=NAME",
    )
}

/// Returns why the scenario does not apply, if it creates the cluster and the user's files have a node autoscaler or
/// API clients. Both need an existing cluster.
pub(super) fn conflict_with_creation(adapted: &AdaptedScenario, user: &Item) -> Option<&'static str> {
    let creates_cluster = adapted.scenario.get("created").is_some_and(|item| item.node == Node::Flag(true));
    (creates_cluster && (user.get("autoscaler").is_some() || user.get("clients").is_some())).then_some(
        "your files have a node autoscaler or API clients, which need an existing cluster; run `ekssim create --cluster FILE` with your eksctl file",
    )
}

/// Returns the message for the first entry of `own_cluster.requires` that the cluster does not meet.
pub(super) fn first_unmet(adapted: &AdaptedScenario, model: &Model) -> Option<&'static str> {
    adapted.settings.list("requires")?.iter().find_map(|item| {
        let Node::Text(name) = &item.node else { return None };
        let (is_met, reason) = check(name, adapted, model)?;
        (!is_met).then_some(reason)
    })
}

/// Returns whether a requirement is met, and what to tell the user if it is not. Returns `None` for an unknown name,
/// which the validation of the scenario reports.
fn check(requirement: &str, adapted: &AdaptedScenario, model: &Model) -> Option<(bool, &'static str)> {
    let (cluster, network) = (&model.cluster, &model.cluster.network);
    let autoscaler = model.autoscaler.as_ref().map(|autoscaler| &autoscaler.kind);
    let has_karpenter = autoscaler == Some(&AutoscalerKind::Karpenter);
    Some(match requirement {
        "cluster-autoscaler" => (
            matches!(autoscaler, Some(AutoscalerKind::ClusterAutoscaler { .. })),
            "your files have no Cluster Autoscaler; add its Deployment with -f, or run zone-outage",
        ),
        "karpenter" => (
            has_karpenter,
            "your files have neither Karpenter nor EKS Auto Mode; add your NodePools with -f, or run scale-out-10x or nodegroup-upgrade",
        ),
        "self-managed-karpenter" => (
            has_karpenter && !model.has_auto_mode(),
            "your files have no self-managed Karpenter; add it with -f, or run scale-out-10x",
        ),
        "node-group" => (
            cluster.node_groups.iter().any(|group| group.pool.is_none()),
            "your cluster has no node group, and so no Auto Scaling group; run zone-outage instead",
        ),
        "spot" => (
            cluster.offerings().any(|(_, offering)| offering.spot),
            "your files have no Spot nodes; add a node group or NodePool that uses Spot, or run zone-outage",
        ),
        "fargate-profile" => (
            !cluster.fargate_profiles.is_empty(),
            "your cluster has no Fargate profile; add one, or run create-managed",
        ),
        "fargate-target" => {
            let target = adapted.target_index(model).map(|index| &model.deployments[index]);
            let has_volume =
                adapted.target_index(model).is_some_and(|index| Spec::of(model).workload(index).has_zonal_volume());
            match target {
                Some(target) if cluster.fargate_profile_of(target).is_some() => (true, ""),
                Some(_) if has_volume => (
                    false,
                    "the tested workload has an EBS volume, which Fargate does not support; choose another with --set target=NAME",
                ),
                _ => (
                    !fargate::zones_with_private_subnet(cluster).is_empty(),
                    "your cluster has no Fargate profile, and no private subnet for one; run scale-out-10x instead",
                ),
            }
        }
        "public-access" => (
            network.access.public,
            "your API endpoint is already private; run bastion-private or nat-loss-private-cluster instead",
        ),
        "private-access" => (
            network.access.private,
            "your API endpoint has no private access; run private-endpoint-switch, or add --set network.access=private",
        ),
        "no-private-access" => (
            !network.access.private,
            "your nodes use the private endpoint, which publicAccessCidrs does not restrict; run eni-zone-loss instead",
        ),
        "single-nat-gateway" => (
            network.nat_gateways.len() == 1,
            "your zones do not share one NAT gateway; run zone-outage, or add --set network.nat=Single",
        ),
        "coredns" => (
            !Spec::of(model).has_node_local_dns(),
            "EKS Auto Mode runs DNS on each node instead of in CoreDNS pods; run zone-outage instead",
        ),
        "stateful-set" => (
            model.deployments.iter().enumerate().any(|(index, workload)| {
                is_application(model, index)
                    && workload.control.kind == WorkloadKind::StatefulSet
                    && Spec::of(model).workload(index).has_zonal_volume()
            }),
            "your files have no StatefulSet with EBS volumes; add it with -f, or run zone-outage",
        ),
        "dependency" => (
            !model.objects.dependencies.is_empty(),
            "your files have no database outside the cluster; add it under [[dependencies]], or run zone-outage",
        ),
        "webhook" => (
            sim_eks::spec::Spec::of(model).pod_webhooks().next().is_some(),
            "your files have no admission webhook for pods; add your webhook configurations with -f",
        ),
        "proxy" => {
            (adapted.has_proxy, "your files have no ingress controller or gateway; add it with -f, or run rollout")
        }
        "load-balancer-capacity" => (
            model.traffic.load_balancers.iter().any(|balancer| balancer.capacity.is_some()),
            "the capacity of your load balancers is unknown; add --set load_balancers.NAME.capacity=60/s, or run ip-exhaustion",
        ),
        _ => return None,
    })
}

impl AdaptedScenario {
    /// Returns the index of the target among the model's workloads.
    pub(super) fn target_index(&self, model: &Model) -> Option<usize> {
        let (namespace, name) = self.target.as_ref()?.split_once('/')?;
        model.deployments.iter().position(|workload| workload.namespace == namespace && workload.name == name)
    }
}
