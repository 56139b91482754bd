//! The control plane in a replay.

use super::Track;
use serde::{Deserialize, Serialize};

/// The part of the cluster that AWS runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ControlPlane {
    /// The nodes of the Network Load Balancer behind the public endpoint.
    pub balancers: Vec<ApiBalancer>,
    /// Every API server that existed during the run.
    pub servers: Vec<ApiServer>,
    /// The etcd members. Where a journal replaces consensus, none of them leads.
    pub etcd_members: Vec<EtcdMember>,
    /// The etcd cluster as a whole.
    pub etcd: Track<EtcdState>,
    /// The API server whose kube-controller-manager leads; `None` while none does.
    pub controllers_leader: Track<Option<usize>>,
    /// The API server whose kube-scheduler leads; `None` while none does.
    pub scheduler_leader: Track<Option<usize>>,
}

/// The node of the API's Network Load Balancer in one zone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ApiBalancer {
    /// Its zone.
    pub zone: usize,
    /// Its health.
    pub states: Track<Health>,
}

/// Whether a network component carries traffic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Health {
    /// It carries traffic.
    #[default]
    Healthy,
    /// It runs, but has no healthy target.
    Unhealthy,
    /// It runs, but DNS does not return its address.
    OutOfDns,
    /// It has failed, or is unreachable.
    Down,
    /// It has been deleted.
    Gone,
}

/// One API server instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ApiServer {
    /// Its zone.
    pub zone: usize,
    /// Its state.
    pub states: Track<ApiServerState>,
}

/// The state of an API server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ApiServerState {
    /// The server's lifecycle status.
    pub status: ApiServerStatus,
    /// Its minor version of Kubernetes: 33 for 1.33.
    pub minor: u32,
}

/// The lifecycle status of an API server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ApiServerStatus {
    /// It serves requests.
    #[default]
    Serving,
    /// It is being launched, or fills its caches.
    Starting,
    /// It is shutting down.
    Draining,
    /// It has failed.
    Down,
    /// Its instance has been terminated.
    Gone,
}

/// One etcd member. A replacement takes its place, possibly in another zone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct EtcdMember {
    /// Its state.
    pub states: Track<EtcdMemberState>,
}

/// The state of an etcd member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct EtcdMemberState {
    /// Its zone.
    pub zone: usize,
    /// Its role.
    pub role: EtcdRole,
}

/// The role of an etcd member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum EtcdRole {
    /// It votes, and does not lead a quorum.
    #[default]
    Follower,
    /// It leads a quorum.
    Leader,
    /// It is catching up, and does not vote yet.
    Learner,
    /// It has failed.
    Down,
}

/// The state of the etcd cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct EtcdState {
    /// Whether a majority of the voting members run and reach each other.
    pub has_quorum: bool,
    /// Whether a quorum follows a leader. It does not during an election.
    pub has_leader: bool,
    /// Whether the NOSPACE alarm is raised.
    pub is_out_of_space: bool,
}
