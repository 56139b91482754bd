//! The flow schemas of EKS, which assign a request to a priority level and a flow.
//!
//! Source of the schemas' matching precedence: aws/aws-eks-best-practices, scalability/control-plane.adoc.

use super::{ApiOp, AutoscalerLeaseClient, Caller, Resource, Verb};
use crate::ids::Component;
use serde::{Deserialize, Serialize};

/// A priority level of API Priority and Fairness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Level {
    /// `exempt`: requests that are never queued or rejected.
    Exempt,
    /// `leader-election`: reads and writes of leader leases.
    LeaderElection,
    /// `node-high`: lease renewals and node status.
    NodeHigh,
    /// `system`: the kubelets' other requests.
    System,
    /// `workload-high`: controllers and scheduler.
    WorkloadHigh,
    /// `workload-low`: service accounts of workloads.
    WorkloadLow,
    /// `global-default`: administrators and CI.
    GlobalDefault,
    /// `catch-all`: all other requests.
    CatchAll,
}

impl Level {
    /// Number of levels.
    pub const COUNT: usize = 8;

    /// All levels, in index order.
    pub const ALL: [Level; Level::COUNT] = [
        Level::Exempt,
        Level::LeaderElection,
        Level::NodeHigh,
        Level::System,
        Level::WorkloadHigh,
        Level::WorkloadLow,
        Level::GlobalDefault,
        Level::CatchAll,
    ];

    /// Returns the level's index in [`Level::ALL`].
    pub fn index(self) -> usize {
        self as usize
    }

    /// Returns the name of the PriorityLevelConfiguration.
    pub fn name(self) -> &'static str {
        match self {
            Level::Exempt => "exempt",
            Level::LeaderElection => "leader-election",
            Level::NodeHigh => "node-high",
            Level::System => "system",
            Level::WorkloadHigh => "workload-high",
            Level::WorkloadLow => "workload-low",
            Level::GlobalDefault => "global-default",
            Level::CatchAll => "catch-all",
        }
    }
}

/// The authenticated user of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum User {
    /// A member of the group `system:masters`.
    Masters,
    /// A kubelet. Payload: the index of its node.
    Node(u32),
    /// kube-controller-manager, cloud-controller-manager or kube-scheduler.
    Component(Component),
    /// A service account of the namespace `kube-system`.
    KubeSystem(u32),
    /// A service account outside `kube-system`.
    ServiceAccount(u32),
    /// A person or a pipeline with an IAM identity.
    Authenticated(u32),
}

/// A FlowSchema of EKS. The variants are sorted by `matchingPrecedence`, which each variant's description gives in
/// parentheses. The FlowSchema `probes` (2) is omitted, because it matches only health checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FlowSchema {
    /// `exempt` (1) and `eks-exempt` (2).
    Exempt,
    /// `system-leader-election` (100).
    SystemLeaderElection,
    /// `workload-leader-election` (200).
    WorkloadLeaderElection,
    /// `system-node-high` (400).
    SystemNodeHigh,
    /// `system-nodes` (500).
    SystemNodes,
    /// `kube-controller-manager` (800).
    KubeControllerManager,
    /// `kube-scheduler` (800).
    KubeScheduler,
    /// `kube-system-service-accounts` (900).
    KubeSystemServiceAccounts,
    /// `eks-workload-high` (1000).
    EksWorkloadHigh,
    /// `service-accounts` (9000).
    ServiceAccounts,
    /// `global-default` (9900). Only unauthenticated requests fall through to `catch-all` (10000).
    GlobalDefault,
}

impl FlowSchema {
    /// Returns the first flow schema that matches a request.
    #[inline]
    pub(crate) fn of(user: User, verb: Verb, resource: Resource) -> Self {
        let is_leader_election =
            resource == Resource::Leases && matches!(verb, Verb::Get | Verb::Create | Verb::Update);
        match user {
            User::Masters => FlowSchema::Exempt,
            User::Component(Component::ControllerManager | Component::Scheduler) if is_leader_election => {
                FlowSchema::SystemLeaderElection
            }
            User::KubeSystem(_) | User::Component(Component::CloudControllerManager) if is_leader_election => {
                FlowSchema::WorkloadLeaderElection
            }
            User::Node(_) if matches!(resource, Resource::Leases | Resource::Nodes) => FlowSchema::SystemNodeHigh,
            User::Node(_) => FlowSchema::SystemNodes,
            User::Component(Component::ControllerManager) => FlowSchema::KubeControllerManager,
            User::Component(Component::Scheduler) => FlowSchema::KubeScheduler,
            User::KubeSystem(_) => FlowSchema::KubeSystemServiceAccounts,
            User::Component(Component::CloudControllerManager) => FlowSchema::EksWorkloadHigh,
            User::ServiceAccount(_) => FlowSchema::ServiceAccounts,
            User::Authenticated(_) => FlowSchema::GlobalDefault,
        }
    }

    /// Returns the priority level of the schema.
    #[inline]
    pub(crate) fn level(self) -> Level {
        match self {
            FlowSchema::Exempt => Level::Exempt,
            FlowSchema::SystemLeaderElection | FlowSchema::WorkloadLeaderElection => Level::LeaderElection,
            FlowSchema::SystemNodeHigh => Level::NodeHigh,
            FlowSchema::SystemNodes => Level::System,
            FlowSchema::KubeControllerManager
            | FlowSchema::KubeScheduler
            | FlowSchema::KubeSystemServiceAccounts
            | FlowSchema::EksWorkloadHigh => Level::WorkloadHigh,
            FlowSchema::ServiceAccounts => Level::WorkloadLow,
            FlowSchema::GlobalDefault => Level::GlobalDefault,
        }
    }

    /// Whether flows are distinguished by namespace instead of by user.
    pub(crate) fn is_by_namespace(self) -> bool {
        matches!(
            self,
            FlowSchema::KubeControllerManager | FlowSchema::KubeScheduler | FlowSchema::KubeSystemServiceAccounts
        )
    }
}

impl User {
    /// Returns a number that distinguishes users of the same kind.
    pub(crate) fn number(self) -> u64 {
        match self {
            User::Masters => 0,
            User::Component(component) => component.index() as u64,
            User::Node(id) | User::KubeSystem(id) | User::ServiceAccount(id) | User::Authenticated(id) => id.into(),
        }
    }
}

impl Caller {
    /// Returns the user that the caller authenticates as.
    pub(crate) fn user(self) -> User {
        match self {
            Caller::Kubelet(node) => User::Node(node.0),
            Caller::Component(component, _) => User::Component(component),
            Caller::Submitter(_) | Caller::Churn(_) => User::ServiceAccount(0),
            Caller::External(client) => User::Authenticated(client),
            // A worker's index does not determine its service account, so this account is a placeholder unless the
            // caller is an autoscaler pod. `ApiOp::user` returns the real account.
            Caller::Workload(worker) => {
                self.as_autoscaler_lease_client().map_or(User::ServiceAccount(worker), AutoscalerLeaseClient::user)
            }
        }
    }
}

impl ApiOp {
    /// Returns the flow schema of a request. `kubectl exec` is a long-running request, so it is exempt from API
    /// Priority and Fairness.
    #[inline(always)]
    pub(crate) fn flow_schema(self, caller: Caller) -> FlowSchema {
        if let ApiOp::Exec(_) = self {
            return FlowSchema::Exempt;
        }
        FlowSchema::of(self.user(caller), self.verb_kind(), self.resource())
    }

    /// Returns the user that sends a request. All processes of an in-cluster API client share one service account.
    pub(crate) fn user(self, caller: Caller) -> User {
        match self {
            ApiOp::Workload(_, account) => account,
            _ => caller.user(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{ApiServerId, NodeId, PodId};

    /// Source of the order of flow schemas on EKS: aws/aws-eks-best-practices, scalability/control-plane.adoc.
    #[test]
    fn first_matching_flow_schema_decides_the_priority_level() {
        let level = |caller: Caller, op: ApiOp| op.flow_schema(caller).level();
        let kubelet = Caller::Kubelet(NodeId(1));
        assert_eq!(level(kubelet, ApiOp::RenewLease(NodeId(1))), Level::NodeHigh);
        assert_eq!(level(kubelet, ApiOp::ReportStatus(NodeId(1))), Level::NodeHigh);
        assert_eq!(level(kubelet, ApiOp::ReportPodReady(PodId(1))), Level::System);
        for component in Component::ALL {
            let caller = Caller::Component(component, ApiServerId(0));
            assert_eq!(level(caller, ApiOp::RenewLeadership(component, ApiServerId(0))), Level::LeaderElection);
            assert_eq!(level(caller, ApiOp::ForceDeletePod(PodId(1))), Level::WorkloadHigh);
        }
        assert_eq!(level(Caller::External(0), ApiOp::Apply(0)), Level::GlobalDefault);
        let level_of = |user| FlowSchema::of(user, Verb::List, Resource::Pods).level();
        assert_eq!(level_of(User::Masters), Level::Exempt);
        assert_eq!(level_of(User::KubeSystem(0)), Level::WorkloadHigh);
        assert_eq!(level_of(User::ServiceAccount(0)), Level::WorkloadLow);
    }
}
