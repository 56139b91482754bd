//! The API client of a pod of Karpenter, the Cluster Autoscaler or the AWS Load Balancer Controller. The pod reads and
//! updates a Lease for leader election.

use super::{ApiOp, Caller, User};
use crate::ids::{ApiServerId, Component, NodeId};

/// The identity of a Karpenter, Cluster Autoscaler or AWS Load Balancer Controller pod as an API client.
///
/// [`Caller`], [`ApiOp`] and `ConnectionOwner` are public enums, so adding a variant for these pods would break the
/// API. Instead, an autoscaler pod sends its requests as a [`Caller::Workload`]. The highest bit of that variant's
/// payload is set, which distinguishes the pod from all other clients. For the same reason, the pod reuses the
/// [`ApiOp`] variants of other clients' Lease requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AutoscalerLeaseClient(u32);

impl AutoscalerLeaseClient {
    const LEASE_CLIENT_FLAG: u32 = 1 << 31;
    const KARPENTER_FLAG: u32 = 1 << 30;
    const PRIORITIZED_FLAG: u32 = 1 << 29;
    const LOAD_BALANCER_CONTROLLER_FLAG: u32 = 1 << 28;
    const POD_NUMBER_MASK: u32 = Self::LOAD_BALANCER_CONTROLLER_FLAG - 1;

    /// The operation with which the pod reads the Lease. It reuses a control plane component's operation, so the
    /// component and the server in the payload are placeholders.
    pub(crate) const READ_OP: ApiOp = ApiOp::ReadLeadership(Component::CloudControllerManager, ApiServerId(0));

    /// Returns the operation with which a pod on `node` renews or acquires the Lease. This reuses the operation of a
    /// kubelet's Lease renewal, which has the same cost.
    pub(crate) fn update_op(node: NodeId) -> ApiOp {
        ApiOp::RenewLease(node)
    }

    /// Creates the client for an autoscaler pod. If `is_prioritized` is set, the pod's requests get the priority level
    /// `leader-election`.
    pub(crate) fn new(pod_number: u32, is_karpenter: bool, is_prioritized: bool) -> Self {
        let flags =
            (Self::KARPENTER_FLAG * u32::from(is_karpenter)) | (Self::PRIORITIZED_FLAG * u32::from(is_prioritized));
        AutoscalerLeaseClient(Self::LEASE_CLIENT_FLAG | flags | (pod_number & Self::POD_NUMBER_MASK))
    }

    /// Creates the client for a pod of the AWS Load Balancer Controller.
    pub(crate) fn of_load_balancer_controller(pod_number: u32, is_prioritized: bool) -> Self {
        AutoscalerLeaseClient(Self::new(pod_number, false, is_prioritized).0 | Self::LOAD_BALANCER_CONTROLLER_FLAG)
    }

    pub(crate) fn is_load_balancer_controller(self) -> bool {
        self.0 & Self::LOAD_BALANCER_CONTROLLER_FLAG != 0
    }

    /// Decodes the payload of a [`Caller::Workload`]. Returns `None` if the number belongs to an ordinary in-cluster
    /// client instead of an autoscaler pod.
    #[inline]
    pub(crate) fn from_caller_id(number: u32) -> Option<Self> {
        (number & Self::LEASE_CLIENT_FLAG != 0).then_some(AutoscalerLeaseClient(number))
    }

    pub(crate) fn caller_id(self) -> u32 {
        self.0
    }

    pub(crate) fn is_karpenter(self) -> bool {
        self.0 & Self::KARPENTER_FLAG != 0
    }

    /// Returns the service account, which the pods of one autoscaler share.
    pub(super) fn user(self) -> User {
        let account = self.0 & !Self::POD_NUMBER_MASK;
        if self.0 & Self::PRIORITIZED_FLAG != 0 { User::KubeSystem(account) } else { User::ServiceAccount(account) }
    }
}

impl Caller {
    /// Returns the caller's identity as a pod of a node autoscaler or of the AWS Load Balancer Controller. Returns
    /// `None` for any other caller.
    #[inline]
    pub(crate) fn as_autoscaler_lease_client(self) -> Option<AutoscalerLeaseClient> {
        let Caller::Workload(number) = self else { return None };
        AutoscalerLeaseClient::from_caller_id(number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api_op::Level;

    /// Source: Karpenter's documentation, Getting Started, "Preventing APIServer Request Throttling".
    #[test]
    fn lease_requests_compete_with_other_workloads_unless_prioritized() {
        for (is_prioritized, level) in [(true, Level::LeaderElection), (false, Level::WorkloadLow)] {
            let caller = Caller::Workload(AutoscalerLeaseClient::new(3, true, is_prioritized).caller_id());
            for op in [AutoscalerLeaseClient::READ_OP, AutoscalerLeaseClient::update_op(NodeId(0))] {
                assert_eq!(op.flow_schema(caller).level(), level);
            }
        }
        assert_eq!(Caller::Workload(3).as_autoscaler_lease_client(), None);
    }
}
