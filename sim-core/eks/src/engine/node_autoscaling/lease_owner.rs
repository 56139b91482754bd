//! The controllers whose pods elect a leader: the node autoscalers and the AWS Load Balancer Controller.

use crate::api_op::AutoscalerLeaseClient;
use crate::engine::cluster::pod::Pod;
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::ids::WorkloadId;
use crate::model::Model;
use crate::objects::LeaseTiming;

/// A controller whose pods compete for a Lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LeaseOwner {
    Autoscaler(Scaler),
    /// The AWS Load Balancer Controller. It uses the lease timing of controller-runtime, as Karpenter does, but does
    /// not release its Lease when it exits. Source: kubernetes-sigs/aws-load-balancer-controller
    /// pkg/config/runtime_config.go, `BuildRuntimeOptions`.
    LoadBalancerController,
}

impl From<Scaler> for LeaseOwner {
    fn from(scaler: Scaler) -> Self {
        LeaseOwner::Autoscaler(scaler)
    }
}

impl LeaseOwner {
    /// All controllers, in the order of [`LeaseOwner::index`].
    pub(crate) const ALL: [LeaseOwner; 3] = [
        LeaseOwner::Autoscaler(Scaler::ClusterAutoscaler),
        LeaseOwner::Autoscaler(Scaler::Karpenter),
        LeaseOwner::LoadBalancerController,
    ];

    pub(crate) fn index(self) -> usize {
        match self {
            LeaseOwner::Autoscaler(scaler) => scaler as usize,
            LeaseOwner::LoadBalancerController => Scaler::ALL.len(),
        }
    }

    /// Returns the controller that an API client belongs to.
    pub(crate) fn of_client(client: AutoscalerLeaseClient) -> LeaseOwner {
        match (client.is_load_balancer_controller(), client.is_karpenter()) {
            (true, _) => LeaseOwner::LoadBalancerController,
            (false, true) => Scaler::Karpenter.into(),
            (false, false) => Scaler::ClusterAutoscaler.into(),
        }
    }

    /// Returns the controller's Deployment. The load balancer controller has one only if the model lists its pods and
    /// has a load balancer that depends on them.
    pub(crate) fn workload(self, model: &Model) -> Option<WorkloadId> {
        match self {
            LeaseOwner::Autoscaler(scaler) => scaler.workload(model),
            LeaseOwner::LoadBalancerController if needs_load_balancer_controller_pods(model) => {
                let mut workloads = model.deployments.iter();
                let index = workloads.position(|workload| workload.name.ends_with("aws-load-balancer-controller"))?;
                Some(WorkloadId(index as u32))
            }
            LeaseOwner::LoadBalancerController => None,
        }
    }

    /// Returns the controller whose Deployment is `workload`, if any.
    pub(super) fn of_workload(model: &Model, workload: WorkloadId) -> Option<LeaseOwner> {
        LeaseOwner::ALL.into_iter().find(|owner| owner.workload(model) == Some(workload))
    }

    pub(super) fn lacks_leader_election(self, model: &Model) -> bool {
        matches!(self, LeaseOwner::Autoscaler(scaler) if scaler.pod_settings(model).lacks_leader_election)
    }

    pub(crate) fn lease_timing(self, model: &Model) -> LeaseTiming {
        match self {
            LeaseOwner::Autoscaler(scaler) => scaler.lease_timing(model),
            LeaseOwner::LoadBalancerController => LeaseTiming::CONTROLLER_RUNTIME,
        }
    }

    /// Returns the identity with which one of the controller's pods sends its Lease requests to the API server.
    pub(super) fn lease_client(self, model: &Model, pod: &Pod) -> AutoscalerLeaseClient {
        let is_in_kube_system = model.deployments[pod.deployment.index()].namespace == "kube-system";
        match self {
            LeaseOwner::Autoscaler(scaler) => {
                let is_prioritized = is_in_kube_system || scaler.pod_settings(model).has_lease_flow_schema;
                AutoscalerLeaseClient::new(pod.number(), scaler == Scaler::Karpenter, is_prioritized)
            }
            LeaseOwner::LoadBalancerController => {
                AutoscalerLeaseClient::of_load_balancer_controller(pod.number(), is_in_kube_system)
            }
        }
    }

    pub(super) fn display_name(self, model: &Model) -> &'static str {
        match self {
            LeaseOwner::Autoscaler(scaler) => scaler.display_name(model),
            LeaseOwner::LoadBalancerController => "AWS Load Balancer Controller",
        }
    }
}

/// Returns whether pods in the cluster update the targets of a load balancer. In EKS Auto Mode, AWS runs the
/// controller.
pub(crate) fn needs_load_balancer_controller_pods(model: &Model) -> bool {
    !model.has_auto_mode() && model.traffic.load_balancers.iter().any(|balancer| !balancer.kind.is_in_tree())
}
