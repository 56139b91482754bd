//! The state that both node autoscalers share: the unschedulable pods and leader election.

use crate::api_op::AutoscalerLeaseClient;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::cluster::pod_table::Pods;
use crate::engine::node_autoscaling::election::{LeaderCandidate, Lease, is_candidate_container_running};
use crate::engine::node_autoscaling::lease_owner::LeaseOwner;
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::objects::{AutoscalerPods, LeaseTiming, Workload};
use crate::plan;
use crate::plan::AutoscalerKind;
use sim_kernel::{SimDuration, SimTime};

/// One of the two node autoscalers that a cluster can run at the same time. EKS Auto Mode counts as Karpenter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scaler {
    ClusterAutoscaler,
    Karpenter,
}

impl Scaler {
    pub(super) const ALL: [Scaler; 2] = [Scaler::ClusterAutoscaler, Scaler::Karpenter];

    /// Returns the autoscaler's configuration, if the cluster runs it.
    pub(crate) fn config(self, model: &Model) -> Option<&plan::NodeAutoscaler> {
        let mut both = model.autoscaler.iter().chain(&model.objects.node_autoscaling.second);
        both.find(|config| (config.kind == AutoscalerKind::Karpenter) == (self == Scaler::Karpenter))
    }

    /// Returns the autoscaler's Deployment. EKS Auto Mode has none.
    pub(crate) fn workload(self, model: &Model) -> Option<WorkloadId> {
        self.config(model)?.deployment.map(|index| WorkloadId(index as u32))
    }

    /// Returns the autoscaler whose Deployment is `workload`, if any.
    pub(super) fn of_workload(model: &Model, workload: WorkloadId) -> Option<Scaler> {
        Scaler::ALL.into_iter().find(|scaler| scaler.workload(model) == Some(workload))
    }

    /// Returns the settings of the pods that run the autoscaler.
    pub(super) fn pod_settings(self, model: &Model) -> &AutoscalerPods {
        match self {
            Scaler::ClusterAutoscaler => &model.objects.node_autoscaling.cluster_autoscaler_pods,
            Scaler::Karpenter => &model.objects.node_autoscaling.karpenter_pods,
        }
    }

    pub(crate) fn lease_timing(self, model: &Model) -> LeaseTiming {
        if self == Scaler::Karpenter {
            return LeaseTiming::CONTROLLER_RUNTIME;
        }
        let parameters = &model.parameters.cluster_autoscaler;
        let renew_deadline =
            self.pod_settings(model).renew_deadline.unwrap_or(LeaseTiming::CLUSTER_AUTOSCALER_RENEW_DEADLINE);
        // The Cluster Autoscaler's API client has no timeout, so a single request may last until the renew deadline.
        let (duration, retry_period) = (parameters.lease_duration, parameters.retry_period);
        LeaseTiming { lease_duration: duration, renew_deadline, retry_period, request_timeout: renew_deadline }
    }

    pub(super) fn display_name(self, model: &Model) -> &'static str {
        self.config(model).map_or("no autoscaler", plan::NodeAutoscaler::name)
    }
}

/// The pod settings that the autoscalers check before they remove a node. See [`crate::objects::PodTemplate`].
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DisruptionRules {
    pub(super) do_not_disrupt: bool,
    pub(super) do_not_disrupt_for: Option<SimDuration>,
    pub(super) deletion_cost: i32,
    pub(super) safe_to_evict: Option<bool>,
    pub(super) safe_to_evict_on_completion: bool,
    pub(super) has_local_storage: bool,
    /// Whether the pods have no controller.
    pub(super) is_bare_pod: bool,
}

impl DisruptionRules {
    pub(super) fn of_workload(workload: &Workload) -> Self {
        DisruptionRules {
            do_not_disrupt: workload.template.do_not_disrupt,
            do_not_disrupt_for: workload.template.do_not_disrupt_for,
            deletion_cost: workload.template.deletion_cost,
            safe_to_evict: workload.template.safe_to_evict,
            safe_to_evict_on_completion: workload.template.safe_to_evict_on_completion,
            has_local_storage: workload.template.has_local_storage,
            is_bare_pod: workload.rollout.is_unmanaged,
        }
    }
}

/// The unschedulable pods, which both autoscalers see, and the leader of each autoscaler.
#[derive(Clone, Debug, Default)]
pub struct NodeAutoscaler {
    /// The unschedulable pods. Each entry has the time when scheduling failed, the pod, and whether an autoscaler has
    /// requested a node for the pod.
    pub unschedulable: Vec<(SimTime, PodId, bool)>,
    leases: [Lease; LeaseOwner::ALL.len()],
    /// The leader election candidates: all autoscaler pods that have ever started, oldest first.
    leader_candidates: Vec<LeaderCandidate>,
    /// The disruption rules of each workload.
    pub(super) disruption_rules: Vec<DisruptionRules>,
}

impl NodeAutoscaler {
    pub(super) fn lease(&self, owner: impl Into<LeaseOwner>) -> &Lease {
        &self.leases[owner.into().index()]
    }

    pub(super) fn lease_mut(&mut self, owner: impl Into<LeaseOwner>) -> &mut Lease {
        &mut self.leases[owner.into().index()]
    }

    /// Adds a leader election candidate. If the candidate's container has restarted, replaces the pod's earlier entry.
    pub(super) fn add_leader_candidate(&mut self, candidate: LeaderCandidate) {
        self.leader_candidates.retain(|other| other.pod != candidate.pod);
        self.leader_candidates.push(candidate);
    }

    pub(super) fn leader_candidate_of_pod(&self, pod: PodId) -> Option<LeaderCandidate> {
        self.leader_candidates.iter().rfind(|candidate| candidate.pod == pod).copied()
    }

    pub(crate) fn leader_candidate(&self, client: AutoscalerLeaseClient) -> LeaderCandidate {
        self.leader_candidates[self.leader_candidate_index(client)]
    }

    pub(crate) fn leader_candidate_mut(&mut self, client: AutoscalerLeaseClient) -> &mut LeaderCandidate {
        let position = self.leader_candidate_index(client);
        &mut self.leader_candidates[position]
    }

    fn leader_candidate_index(&self, client: AutoscalerLeaseClient) -> usize {
        self.leader_candidates
            .iter()
            .rposition(|candidate| candidate.client == client)
            .expect("a client has a candidate")
    }

    /// Adds a pod that has just failed to schedule, and for which no node has been requested yet.
    pub(super) fn add_unschedulable_pod(&mut self, now: SimTime, pod: PodId) {
        self.unschedulable.push((now, pod, false));
    }

    /// Removes the bound and deleted pods from the list of unschedulable pods.
    pub(super) fn prune_unschedulable_pods(&mut self, pods: &Pods) {
        self.unschedulable.retain(|(_, pod, _)| {
            let state = &pods[pod.index()];
            state.object() == PodObjectState::Pending && state.node.is_none()
        });
    }

    /// Returns a controller's leader pod, if the pod is running and has not missed its renew deadline.
    pub(crate) fn leader_pod(&self, cluster: &ClusterState, now: SimTime, owner: LeaseOwner) -> Option<PodId> {
        let pod = self.lease(owner).holder()?;
        let candidate = self.leader_candidate_of_pod(pod)?;
        (candidate.is_leading(now) && is_candidate_container_running(cluster, candidate)).then_some(pod)
    }
}
