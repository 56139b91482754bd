//! Faults of what a cluster depends on, and of single nodes and pods: the vocabulary of chaos experiments.

use crate::plan::{AwsService, Plan, ZoneId};
use crate::quantity::show_duration;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// What fails. Indices are those of the plan's lists.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Disturbance {
    /// The VPC's resolver answers no query for a name outside the cluster.
    UpstreamDnsLoss,
    /// The regional API of an AWS service fails every call; what runs is not touched.
    AwsOutage(AwsService),
    /// The registries on the internet serve no image.
    RegistryOutage,
    /// Instances take so much longer from their launch to their kubelet's start.
    SlowLaunch(SimDuration),
    /// New instances never register, not even after the fault.
    NeverJoins(NodeChoice),
    /// New nodes register, but their network never comes up, not even after the fault.
    NeverInitialises(NodeChoice),
    /// Instances are terminated without a drain.
    Termination(NodeChoice),
    /// Kubelets stop; their containers run on.
    KubeletStop(NodeChoice),
    /// The API servers refuse the credentials of nodes, each from a moment that is drawn within this time.
    NodeCredentials(NodeChoice, SimDuration),
    /// The API servers refuse the IAM role of a client.
    RevokedRole(usize),
    /// EBS takes so much longer to create, attach and detach volumes, in a zone or everywhere.
    SlowVolumes(Option<ZoneId>, SimDuration),
    /// EBS creates, attaches and detaches no volume, in a zone or everywhere.
    StuckVolumes(Option<ZoneId>),
    /// Pods are deleted with their usual grace, whatever their disruption budget says.
    PodKill(PodChoice),
    /// Containers are killed once; their kubelets restart them.
    ContainerKill(PodChoice),
    /// Containers crash, and crash again at each restart while the fault lasts.
    CrashLoop(PodChoice),
    /// An admission webhook takes so much longer.
    SlowWebhook(usize, SimDuration),
}

/// Some of the EC2 nodes; which ones is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeChoice {
    /// Their zone; `None` is any.
    pub zone: Option<ZoneId>,
    /// Their node group or NodePool; `None` is any.
    pub node_group: Option<usize>,
    /// The share of those, above 0 and at most 1.
    pub share: f64,
}

/// Some of the running pods of a workload; which ones is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct PodChoice {
    /// Index in [`Plan::deployments`].
    pub deployment: usize,
    /// The share of them, above 0 and at most 1; at least one pod.
    pub share: f64,
}

impl Disturbance {
    /// Whether it happens at one moment, and has no end.
    pub fn is_momentary(self) -> bool {
        matches!(self, Self::Termination(_) | Self::PodKill(_) | Self::ContainerKill(_))
    }

    /// The zone that it is confined to.
    pub(super) fn zone_mut(&mut self) -> Option<&mut ZoneId> {
        match self {
            Self::NeverJoins(nodes)
            | Self::NeverInitialises(nodes)
            | Self::Termination(nodes)
            | Self::KubeletStop(nodes)
            | Self::NodeCredentials(nodes, _) => nodes.zone.as_mut(),
            Self::SlowVolumes(zone, _) | Self::StuckVolumes(zone) => zone.as_mut(),
            _ => None,
        }
    }

    /// What it does, for people.
    pub fn describe(self, plan: &Plan) -> String {
        let place = |zone: Option<ZoneId>| {
            let zone = zone.and_then(|zone| plan.cluster.zones.get(zone.index()));
            zone.map_or_else(String::new, |zone| format!(" in {}", zone.name))
        };
        let some = |share: f64| {
            if share < 1.0 { format!("{} % of the", (share * 1e4).round() / 100.0) } else { "all".to_owned() }
        };
        let nodes = |noun: &str, choice: NodeChoice| {
            let group = choice.node_group.and_then(|group| plan.cluster.node_groups.get(group));
            let group = group.map_or_else(String::new, |group| format!(" of {}", group.name));
            format!("{} {noun}{group}{}", some(choice.share), place(choice.zone))
        };
        let pods = |noun: &str, choice: PodChoice| {
            format!("{} {noun} of {}", some(choice.share), plan.workload_name(choice.deployment))
        };
        match self {
            Self::UpstreamDnsLoss => "names outside the cluster do not resolve".to_owned(),
            Self::AwsOutage(service) => format!("the API of AWS {} fails every call", service.name()),
            Self::RegistryOutage => "the registries on the internet are down".to_owned(),
            Self::SlowLaunch(by) => format!("instances take {} longer to launch", show_duration(by)),
            Self::NeverJoins(choice) => format!("{} fail to join", nodes("new instances", choice)),
            Self::NeverInitialises(choice) => format!("{} fail to initialise", nodes("new nodes", choice)),
            Self::Termination(choice) => format!("{} are terminated", nodes("instances", choice)),
            Self::KubeletStop(choice) => format!("{} stop", nodes("kubelets", choice)),
            Self::NodeCredentials(choice, SimDuration::ZERO) => {
                format!("{} lose their credentials", nodes("nodes", choice))
            }
            Self::NodeCredentials(choice, within) => {
                format!("within {}, {} lose their credentials", show_duration(within), nodes("nodes", choice))
            }
            Self::RevokedRole(client) => {
                format!("the role of {} is revoked", plan.clients.get(client).map_or("?", |client| &client.name))
            }
            Self::SlowVolumes(zone, by) => {
                format!("EBS{} takes {} longer to move a volume", place(zone), show_duration(by))
            }
            Self::StuckVolumes(zone) => format!("EBS{} creates, attaches and detaches no volume", place(zone)),
            Self::PodKill(choice) => format!("{} are deleted", pods("pods", choice)),
            Self::ContainerKill(choice) => format!("{} are killed", pods("containers", choice)),
            Self::CrashLoop(choice) => format!("{} keep crashing", pods("containers", choice)),
            Self::SlowWebhook(webhook, by) => {
                let name = plan.webhooks.get(webhook).map_or("?", |webhook| &webhook.name);
                format!("webhook {name} takes {} longer", show_duration(by))
            }
        }
    }
}
