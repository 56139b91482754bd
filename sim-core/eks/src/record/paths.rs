//! A flow of the cluster as it stands at one moment: which way it takes, and what opens or closes it.

use crate::engine::network::trace::Hop;
use crate::plan::{Family, ZoneId};
use serde::{Deserialize, Serialize};

/// The kinds of flows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Flow {
    /// A client, a kubelet or kube-proxy to the endpoint's name.
    Endpoint,
    /// A pod to the service `kubernetes`.
    Service,
    /// An API server to a kubelet: exec, logs.
    Kubelet,
    /// An API server to the pods of an admission webhook.
    Webhook,
    /// To an AWS service.
    Aws,
    /// Pods to pods on other nodes.
    Pods,
    /// A host that people log in to, to nodes.
    Ssh,
}

/// The nodes at one end of a flow: those of a group in one of its subnets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodesAt {
    /// The node group.
    pub group: String,
    /// The zone of the subnet.
    pub zone: ZoneId,
}

/// A flow: from whom, to what, and what becomes of it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Path {
    /// What kind of flow it is.
    pub flow: Flow,
    /// The nodes at one of its ends, if there are some.
    pub nodes: Option<NodesAt>,
    /// Who begins it.
    pub from: String,
    /// What it is for.
    pub to: String,
    /// The family of its addresses.
    pub family: Family,
    /// The hops of its way. Where there are several addresses, those to the first one that answers.
    pub way: Vec<Hop>,
    /// Whether it gets through.
    pub open: bool,
    /// How many addresses there are to try, and how many of them answer; `None` where there is only one.
    pub addresses: Option<(u32, u32)>,
    /// The rule or route that lets it pass, or what closes it.
    pub decided_by: String,
    /// What would open it; empty where it is open.
    pub opened_by: String,
    /// Mean round trip of an open way without queueing, seconds; `None` where it is closed, or not known.
    pub round_trip_s: Option<f64>,
}
