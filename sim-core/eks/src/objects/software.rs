//! The software that a workload runs: what keeps it available, and whether it can run more replicas.

use super::is_default;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// The software that a workload runs. By default, the software is unknown and counts as available while any replica
/// serves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Software {
    /// The name, such as `etcd`. It is empty if the software is unknown.
    #[serde(skip_serializing_if = "is_default")]
    pub name: String,
    /// The condition under which the software is available.
    #[serde(skip_serializing_if = "is_default")]
    pub availability: Availability,
    /// The name of the installation, such as one Kafka cluster with its controllers and brokers. Workloads with the
    /// same namespace and `group` share their voting members. With `None`, the workload is a separate installation.
    #[serde(skip_serializing_if = "is_default")]
    pub group: Option<String>,
    /// Whether the pods are voting members of the installation.
    #[serde(skip_serializing_if = "is_default")]
    pub votes: bool,
    /// The number of voting members that form a quorum; `None` for a majority.
    #[serde(skip_serializing_if = "is_default")]
    pub quorum_size: Option<u32>,
    /// With [`Availability::Failover`], the time from the loss of the primary until another replica has taken over.
    #[serde(skip_serializing_if = "is_default")]
    pub failover_time: SimDuration,
    /// With [`Availability::Failover`], the time without a primary when the primary's pod is deleted gracefully.
    #[serde(skip_serializing_if = "is_default")]
    pub switchover_time: SimDuration,
    /// Whether it is safe to raise the replica count and change nothing else.
    #[serde(skip_serializing_if = "is_default")]
    pub more_replicas: MoreReplicas,
    /// The reason for `more_replicas`, as a clause such as `each replica would keep its own data`. It can be empty.
    #[serde(skip_serializing_if = "is_default")]
    pub more_replicas_reason: String,
}

/// The condition under which software is available.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Availability {
    /// The software needs any one replica.
    #[default]
    AnyReplica,
    /// The software needs one replica and a quorum of voting members. The voting members can be pods of other workloads
    /// in the same installation.
    Quorum,
    /// The software needs a primary, and fails over to another replica automatically. If the installation has voting
    /// members, there is a primary only while they have a quorum.
    Failover,
    /// The software needs its primary, which is the pod with the lowest ordinal. There is no failover.
    FixedPrimary,
}

/// Whether it is safe to raise a workload's replica count and change nothing else.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MoreReplicas {
    /// The effect of more replicas is unknown, so the workload's owner has to check before scaling up.
    #[default]
    Unknown,
    /// The replicas share the work, or elect a leader.
    Safe,
    /// More replicas would split the data, do the same work twice, or fail to join.
    Unsafe,
}
