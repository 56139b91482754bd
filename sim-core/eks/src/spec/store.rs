//! The availability of a replicated store, which follows from three facts: what a write needs, what triggers a failover,
//! and which pod is the primary.
//!
//! [`StoreSpec`] resolves the settings, of which `availability` is a shorthand. `copies` counts what is left of the
//! worst shard, and `primaries` follows the primaries over time. Replication lag and the rebuilding of lost copies are
//! left out.
//!
//! # Parts and failovers of stores
//!
//! Workloads that have the same role in one installation are one service, such as Loki's ingesters in three
//! StatefulSets. A MongoDB arbiter and the Memcached of Loki, Mimir or Tempo are `optional`, and have no limit. Kafka's
//! brokers and Elasticsearch's data nodes do not vote, but need the quorum of their controllers or master-eligible
//! nodes.
//!
//! `failover_trigger` says what starts a failover:
//!
//! - `peers` (most software): the others replace a primary that they cannot reach.
//! - `pod-readiness` (CloudNativePG): nothing happens until the primary's pod is not Ready. One that is cut off, but
//!   whose kubelet reaches the API, stays the primary.
//! - `api-lock` (Patroni): nothing happens while the primary renews its lock in the Kubernetes API. After 10 s without
//!   the API it turns read-only, unless `failsafe_mode` is on and it reaches every member.
//!
//! A failover time is the software's detection timer plus an assumed promotion time. Sentinel's
//! `down-after-milliseconds`, Redis Cluster's `cluster-node-timeout`, Patroni's `ttl` and CloudNativePG's
//! `failoverDelay` are read. Sentinels only decide on a failover, so a primary keeps working without their quorum. With
//! Patroni's `synchronous_mode`, only the synchronous standby may take over.

mod copies;
mod primaries;

pub use primaries::{StoreState, StoreStatus};

use super::{QuorumSpec, WorkloadSpec};
use crate::objects::{Availability, CopyPlacement, Failover, FailoverTrigger, Replication, Software};
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

/// What the workloads of one role in an installation need in order to work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreSpec {
    /// The workloads whose pods stand in for each other, such as the ingesters of three zones, in ascending order.
    pub peers: Vec<usize>,
    /// The voters.
    pub quorum: Option<QuorumSpec>,
    /// The workloads whose pods hold the copies that a write needs.
    data: Vec<usize>,
    replication: Replication,
    primary: Primary,
    failover: Failover,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Primary {
    None,
    /// The pod with ordinal 0.
    Fixed,
    Elected {
        failover_time: SimDuration,
        switchover_time: SimDuration,
    },
}

/// A desired pod of a store. A store's members are ordered by workload, then by ordinal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoreMember {
    /// The index of the workload.
    pub workload: usize,
    /// The ordinal in a StatefulSet, or the pod's number in a Deployment.
    pub ordinal: u32,
    /// The zone, if it is known.
    pub zone: Option<ZoneId>,
    /// Whether clients and the other members reach the pod.
    pub is_up: bool,
    /// Whether the trigger of a failover has no reason to replace the pod, even if it is not up.
    pub seems_healthy: bool,
    /// The time since which the pod has not reached its lock, once it has stopped retrying.
    pub lock_lost_since: Option<SimTime>,
    /// A number that is higher for a newer pod.
    pub sequence: u32,
}

/// The reason why a store takes no writes, apart from a failover in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreFailure {
    /// No pod of the peers is up.
    NoServingPod,
    /// Too few voters are up.
    QuorumLost {
        /// The voters that are up.
        left: u32,
        /// The voters that a quorum needs.
        needed: u32,
    },
    /// Too few copies of a shard are up.
    TooFewCopies {
        /// The copies that are up.
        left: u32,
        /// The copies that a write needs.
        needed: u32,
    },
    /// No member may replace a lost primary.
    PrimaryLost,
    /// The primary is unreachable, but seems healthy to what would replace it.
    FailoverNotTriggered,
    /// The members that are up do not reach their lock.
    LockLost,
}

impl WorkloadSpec<'_> {
    /// Returns what the workload needs in addition to a serving pod, or `None` if any one replica is enough.
    pub fn store(&self) -> Option<StoreSpec> {
        let software = self.software();
        let Replication { copies, write_copies, placement, .. } = software.replication;
        let needs_copies = copies.or(write_copies).is_some() || placement != CopyPlacement::Any;
        if software.availability == Availability::AnyReplica && !needs_copies {
            return None;
        }
        let is_stateful_set = self.planned_workload()?.control.kind == crate::plan::WorkloadKind::StatefulSet;
        let mut group = self.software_group();
        let is_in_tier =
            |other: WorkloadSpec<'_>| other.planned_workload().is_some() && other.software().tier == software.tier;
        group.retain(|index| is_in_tier(self.spec.workload(*index)));
        let with = |has: &dyn Fn(&Software) -> bool| -> Vec<usize> {
            group.iter().copied().filter(|index| has(self.spec.workload(*index).software())).collect()
        };
        let role = |it: &Software| (it.availability, it.votes, it.replication.holds_data, it.name.clone());
        let (failover_time, switchover_time) = (software.failover_time, software.switchover_time);
        let (peers, primary) = match software.availability {
            Availability::Failover => (
                with(&|other| other.availability == Availability::Failover),
                Primary::Elected { failover_time, switchover_time },
            ),
            Availability::FixedPrimary => {
                (vec![self.index], if is_stateful_set { Primary::Fixed } else { Primary::None })
            }
            // A workload that only needs the quorum has a job of its own, such as ingesting or machine learning.
            _ if !software.votes && !software.replication.holds_data => (vec![self.index], Primary::None),
            Availability::AnyReplica | Availability::Quorum => (with(&|it| role(it) == role(software)), Primary::None),
        };
        Some(StoreSpec {
            peers,
            quorum: self.quorum(),
            data: if needs_copies { with(&|other| other.replication.holds_data) } else { Vec::new() },
            replication: software.replication,
            primary,
            failover: software.failover,
        })
    }
}

impl StoreSpec {
    /// Returns the workloads whose pods are members, in ascending order.
    pub fn workloads(&self) -> Vec<usize> {
        let voters = self.quorum.iter().flat_map(|quorum| &quorum.workloads);
        let all: sim_kernel::SortedSet<usize> = self.peers.iter().chain(&self.data).chain(voters).copied().collect();
        all.iter().copied().collect()
    }

    /// Returns what starts a failover.
    pub(crate) fn trigger(&self) -> FailoverTrigger {
        self.failover.trigger
    }

    /// Returns whether the store can be down for long with these members. A sole primary can be any pod.
    pub fn may_fail(&self, members: &[StoreMember]) -> bool {
        let is_lost_peer = |member: &StoreMember| !member.is_up && self.peers.contains(&member.workload);
        if self.primary != Primary::None && !self.has_primary_per_shard() && members.iter().any(is_lost_peer) {
            return true;
        }
        let healthy = members.iter().map(|member| StoreMember { is_up: true, ..*member }).collect();
        let mut state = StoreState::new(self, healthy, 0);
        matches!(state.update(self, SimTime::ZERO, members.to_vec(), false), StoreStatus::Down(_))
    }

    fn has_primary_per_shard(&self) -> bool {
        self.replication.placement == CopyPlacement::OneShardPerPod
    }

    /// Returns `QuorumLost` if too few voters are up. After a scale-in, the removed voters are assumed to have left the
    /// membership, so a majority of the new size is enough.
    fn lost_quorum(&self, members: &[StoreMember]) -> Option<StoreFailure> {
        let quorum = self.quorum.as_ref()?;
        let voters = members.iter().filter(|member| quorum.workloads.contains(&member.workload));
        let (desired, left) = (voters.clone().count() as u32, voters.filter(|voter| voter.is_up).count() as u32);
        let needed = if desired < quorum.members { quorum.needed.min(desired / 2 + 1) } else { quorum.needed };
        (left < needed).then_some(StoreFailure::QuorumLost { left, needed })
    }

    /// Returns what a write lacks, apart from a primary.
    fn shortfall(&self, members: &[StoreMember]) -> Option<StoreFailure> {
        if !members.iter().any(|member| member.is_up && self.peers.contains(&member.workload)) {
            return Some(StoreFailure::NoServingPod);
        }
        let holders: Vec<&StoreMember> = members.iter().filter(|it| self.data.contains(&it.workload)).collect();
        let quorum = self.lost_quorum(members).filter(|_| !self.failover.writes_without_quorum);
        quorum.or_else(|| copies::shortfall(self.replication, &holders))
    }
}

impl StoreMember {
    /// Creates a member that the trigger of a failover sees as it is.
    pub fn new(workload: usize, ordinal: u32, zone: Option<ZoneId>, is_up: bool) -> StoreMember {
        StoreMember { workload, ordinal, zone, is_up, seems_healthy: false, lock_lost_since: None, sequence: 0 }
    }

    fn id(&self) -> (usize, u32) {
        (self.workload, self.ordinal)
    }
}
