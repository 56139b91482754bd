//! Faults and repairs of etcd's storage.

use crate::plan::{Cluster, ZoneId};
use serde::{Deserialize, Serialize};
use sim_kernel::Distribution;

/// A change to an etcd member's disk or to the database.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StorageChange {
    /// A member's fsyncs take longer.
    SlowDisk {
        /// The affected member.
        member: MemberChoice,
        /// The distribution of fsync times, in seconds. If this is `None` and `times` is above 1, the normal fsync time
        /// is multiplied by `times`. If this is `None` and `times` is 0 or 1, the parameter `etcd.slow_fsync` is used.
        fsync: Option<Distribution>,
        /// The multiplier for fsync times.
        times: u32,
    },
    /// A member's fsyncs block until the fault ends.
    StalledDisk {
        /// The affected member.
        member: MemberChoice,
    },
    /// An API client fills the database by creating large objects, one after another.
    Fill {
        /// The number of objects created per second.
        per_second: u32,
        /// The size of each object, in bytes.
        object_bytes: u32,
    },
    /// EKS frees space: it deletes the excess objects, compacts, defragments every member and disarms the NOSPACE
    /// alarm.
    SpaceRepair,
}

/// A selector for an etcd member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberChoice {
    /// The leader at the time of the change.
    Leader,
    /// The first running follower at the time of the change.
    Follower,
    /// The member in this zone.
    Zone(ZoneId),
}

impl MemberChoice {
    fn describe_as_possessive(self, cluster: &Cluster) -> String {
        match self {
            MemberChoice::Leader => "of the etcd leader".to_owned(),
            MemberChoice::Follower => "of an etcd follower".to_owned(),
            MemberChoice::Zone(zone) => {
                let name = cluster.zones.get(zone.index()).map_or("?", |zone| zone.name.as_str());
                format!("of the etcd member in {name}")
            }
        }
    }
}

impl StorageChange {
    /// Whether this is a fault rather than a repair.
    pub(crate) fn is_fault(&self) -> bool {
        !matches!(self, StorageChange::SpaceRepair)
    }

    /// Describes the change for reports.
    pub fn describe(&self, cluster: &Cluster) -> String {
        match self {
            StorageChange::SlowDisk { member, fsync: Some(distribution), .. } => {
                format!("fsync on the disk {} takes {distribution}", member.describe_as_possessive(cluster))
            }
            StorageChange::SlowDisk { member, times: 0..=1, .. } => {
                format!("the disk {} is slow", member.describe_as_possessive(cluster))
            }
            StorageChange::SlowDisk { member, times, .. } => {
                format!("fsync on the disk {} takes {times} times as long", member.describe_as_possessive(cluster))
            }
            StorageChange::StalledDisk { member } => {
                format!("the disk {} stalls", member.describe_as_possessive(cluster))
            }
            StorageChange::Fill { per_second, object_bytes } => {
                let kilobytes = f64::from(*object_bytes) / 1e3;
                format!("a client creates {per_second} objects of {kilobytes} kB per second")
            }
            StorageChange::SpaceRepair => "EKS frees space in etcd".to_owned(),
        }
    }
}
