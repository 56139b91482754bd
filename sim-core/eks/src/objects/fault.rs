//! The kinds of faults that [`crate::plan::Change`] does not have.

use super::SubnetDisruption;
use crate::plan::{Cluster, MemberChoice, ZoneId};
use crate::quantity::show_duration;
use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

/// A scheduled fault. The simulator applies it in the same way as the faults in [`crate::Plan::steps`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Fault {
    /// The start time of the fault, measured from the start of the run.
    pub at: SimTime,
    /// The duration of the fault. With `None`, the fault lasts until the end of the run. An instantaneous fault ignores
    /// this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts: Option<SimDuration>,
    /// The kind of fault and its target.
    pub kind: FaultKind,
}

/// The kind and target of a [`Fault`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FaultKind {
    /// The named external dependency, such as a database, fails over to its standby.
    DependencyFailover(String),
    /// The named external dependency, such as a database, does not respond.
    DependencyDown(String),
    /// Network ACLs deny traffic into and out of subnets.
    SubnetDisruption(SubnetDisruption),
    /// etcd members are defragmented.
    EtcdDefragmentation(EtcdDefragmentation),
    /// Fargate launches no micro-VM. Those that are running are not affected.
    FargateOutage,
}

/// A routine defragmentation of etcd. A member still takes part in Raft meanwhile, but answers no request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct EtcdDefragmentation {
    /// The member. With `None`, all members are defragmented in turn, and the leader last.
    pub member: Option<MemberChoice>,
    /// How long each member is blocked. With `None`, that is `Self::USUAL_TIME`, or longer if the database is large.
    pub per_member: Option<SimDuration>,
}

impl EtcdDefragmentation {
    /// The duration that AWS Support gave for EKS, according to <https://github.com/dagster-io/dagster/issues/13059>.
    /// That it applies to each member is an assumption.
    pub(crate) const USUAL_TIME: SimDuration = SimDuration::from_secs(20);

    fn describe(&self, cluster: Option<&Cluster>) -> String {
        let member = match self.member {
            None => "each etcd member in turn".to_owned(),
            Some(MemberChoice::Leader) => "the etcd leader".to_owned(),
            Some(MemberChoice::Follower) => "an etcd follower".to_owned(),
            Some(MemberChoice::Zone(zone)) => match cluster.and_then(|cluster| cluster.zones.get(zone.index())) {
                Some(zone) => format!("the etcd member in {}", zone.name),
                None => "an etcd member".to_owned(),
            },
        };
        match self.per_member {
            Some(time) => format!("defragmentation blocks {member} for {}", show_duration(time)),
            None => format!("defragmentation blocks {member}"),
        }
    }
}

/// How an etcd member fails, which decides when the API servers notice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum EtcdFailure {
    /// Its machine acknowledges no packet, so TCP closes a connection after `etcd.member_give_up`.
    #[default]
    Silent,
    /// Its process exits. The kernel resets its connections, and refuses new ones.
    Killed,
    /// Its process hangs. The kernel acknowledges packets, so only the gRPC keepalive closes a connection.
    Frozen,
}

/// A scheduled fault or planned change, with its timing and description for use in reports.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ScheduledStep {
    /// The start time, measured from the start of the run.
    pub at: SimTime,
    /// The duration, if the step has a planned end.
    pub lasts: Option<SimDuration>,
    /// Whether the step is a fault, rather than a planned change.
    pub is_fault: bool,
    /// A description that includes the duration.
    pub description: String,
}

impl Fault {
    /// Creates a fault that begins at `at`.
    pub fn new(at: SimTime, lasts: Option<SimDuration>, kind: FaultKind) -> Fault {
        Fault { at, lasts, kind }
    }

    /// Shortens the fault so that it ends at `now`. Returns whether the fault was shortened.
    pub(crate) fn end_early(&mut self, now: SimTime) -> bool {
        let elapsed = now.saturating_since(self.at);
        let is_shortened = !self.kind.is_instantaneous() && self.lasts.is_none_or(|lasts| lasts > elapsed);
        if is_shortened {
            self.lasts = Some(elapsed);
        }
        is_shortened
    }

    /// Returns the duration, or `None` for a fault that is instantaneous or permanent.
    pub(crate) fn duration(&self) -> Option<SimDuration> {
        self.lasts.filter(|_| !self.kind.is_instantaneous())
    }

    pub(crate) fn description(&self, cluster: &Cluster) -> String {
        let summary = self.kind.describe_in(cluster);
        match self.duration() {
            Some(duration) => format!("{summary} for {}", show_duration(duration)),
            None if self.kind.is_instantaneous() => summary,
            None => format!("{summary} permanently"),
        }
    }
}

impl FaultKind {
    /// Describes the fault, without its duration.
    pub(crate) fn describe(&self) -> String {
        match self {
            FaultKind::DependencyFailover(name) => format!("dependency {name} fails over"),
            FaultKind::FargateOutage => "Fargate cannot launch pods".to_owned(),
            FaultKind::DependencyDown(name) => format!("dependency {name} is down"),
            FaultKind::SubnetDisruption(disruption) => disruption.describe_with_subnets("subnets of one zone"),
            FaultKind::EtcdDefragmentation(defragmentation) => defragmentation.describe(None),
        }
    }

    /// Describes the fault with the names that its targets have in `cluster`, and without its duration.
    pub(crate) fn describe_in(&self, cluster: &Cluster) -> String {
        match self {
            FaultKind::SubnetDisruption(disruption) => disruption.describe_in(cluster),
            FaultKind::EtcdDefragmentation(defragmentation) => defragmentation.describe(Some(cluster)),
            _ => self.describe(),
        }
    }

    /// Returns the zone that the fault is limited to, for moving the fault to another zone.
    pub(crate) fn zone_mut(&mut self) -> Option<&mut ZoneId> {
        match self {
            FaultKind::SubnetDisruption(disruption) => Some(&mut disruption.zone),
            _ => None,
        }
    }

    fn is_instantaneous(&self) -> bool {
        matches!(self, FaultKind::DependencyFailover(_) | FaultKind::EtcdDefragmentation(_))
    }
}
