//! The preconditions for a node autoscaler to add initial nodes: a node for its own pod, and routes to AWS.

use crate::engine::cluster::initial_state::InitialState;
use crate::engine::network::vpc::{SiteAccess, Vpc};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::ids::NodeId;
use crate::model::Model;
use crate::plan::AwsService;

impl Scaler {
    /// Returns the AWS services that the autoscaler calls whenever it adds a node.
    pub(crate) fn aws_services(self) -> [AwsService; 2] {
        match self {
            Scaler::ClusterAutoscaler => [AwsService::Sts, AwsService::Autoscaling],
            Scaler::Karpenter => [AwsService::Sts, AwsService::Ec2],
        }
    }
}

/// Returns the name of an AWS service that Karpenter needs at startup, but cannot reach over `routes`.
///
/// At startup, Karpenter looks up the cluster endpoint in EKS and the AMIs in SSM, and caches both. So only a missing
/// route to these services matters. A temporary outage is ignored.
pub(super) fn unreachable_karpenter_startup_service(model: &Model, routes: SiteAccess) -> Option<&'static str> {
    let settings = &model.objects.node_autoscaling.karpenter;
    let lacks_eks = !settings.knows_cluster_endpoint && !routes.reaches(AwsService::Eks, true);
    let lacks_ssm = !settings.has_ssm_endpoint && !routes.internet && model.karpenter_resolves_amis();
    if lacks_eks { Some("eks") } else { lacks_ssm.then_some("ssm") }
}

/// The inputs for deciding whether an autoscaler may add nodes to the initial cluster state.
pub(crate) struct AutoscalerRequirements<'a> {
    pub model: &'a Model,
    pub vpc: &'a Vpc,
    /// Whether each workload needs a route to the internet to pull its images.
    pub needs_internet: &'a [bool],
}

impl AutoscalerRequirements<'_> {
    /// Returns whether the autoscaler's pod could run and reach AWS, either on Fargate or on one of the nodes added so
    /// far. Free capacity does not matter, because the autoscaler may have been deployed before the other workloads.
    ///
    /// EKS Auto Mode needs no pod. If the input has only NodePools, it does not say where the autoscaler runs, and the
    /// autoscaler is assumed to have worked.
    pub fn are_met(&self, scaler: Scaler, state: &InitialState) -> bool {
        let (model, cluster, fargate) = (self.model, &state.cluster, state.fargate.launcher());
        let Some(workload) = scaler.workload(model) else { return true };
        if model.cluster.has_only_node_pools() {
            return true;
        }
        let works_in = |group, zone| {
            let routes = self.vpc.access_of_nodes(model, group, zone);
            (routes.internet || !self.needs_internet[workload.index()])
                && scaler.aws_services().into_iter().all(|service| routes.reaches(service, true))
                && (scaler != Scaler::Karpenter || unreachable_karpenter_startup_service(model, routes).is_none())
        };
        if let Some(profile) = fargate.profile_of(workload) {
            let group = model.cluster.node_groups.len() + profile;
            let mut zones = model.cluster.fargate_profiles[profile].zones.iter();
            return fargate.size_of(workload).is_some() && zones.any(|zone| works_in(group, *zone));
        }
        (0..).map(NodeId).zip(&cluster.nodes).any(|(id, node)| {
            let runs_pod = || node.pods().iter().any(|pod| cluster.pods[pod.index()].deployment == workload);
            node.has_network()
                && !cluster.is_micro_vm(id)
                && (state.scheduler.cache().matches_labels_and_taints(workload, id) || runs_pod())
                && works_in(node.group.index(), node.zone)
        })
    }
}
