//! Counts the copies that are left of a store's worst shard.

use super::{StoreFailure, StoreMember};
use crate::objects::{CopyPlacement, Replication};
use sim_kernel::SortedMap;

/// Returns `TooFewCopies` if some shard lacks the copies that a write needs. `holders` are the pods that hold data.
pub(super) fn shortfall(replication: Replication, holders: &[&StoreMember]) -> Option<StoreFailure> {
    let count = Some(holders.len()).filter(|count| *count > 0)?;
    let copies = copies_among(replication, count);
    let needed = match (replication.write_copies, replication.copies) {
        (Some(needed), Some(_)) => needed.min(copies as u32),
        (None, Some(_)) => copies as u32 / 2 + 1,
        (needed, None) => needed.unwrap_or(1),
    };
    let left = match replication.placement {
        CopyPlacement::Any => left_if_spread(copies, holders, |_| Some(0)),
        CopyPlacement::Zones => left_if_spread(copies, holders, |holder| holder.zone.map(|zone| zone.index())),
        CopyPlacement::Workloads => left_if_spread(copies, holders, |holder| Some(holder.workload)),
        CopyPlacement::Consecutive => {
            let left = |first: usize| (first..first + copies).filter(|at| holders[at % count].is_up).count();
            (0..replication.shards.map_or(count, |shards| count.min(shards as usize))).map(left).min()?
        }
        CopyPlacement::OneShardPerPod => left_of_worst(holders, |at| shard_of(replication, at, count)),
        CopyPlacement::OneShardPerWorkload => left_of_worst(holders, |at| holders[at].workload),
    } as u32;
    (left < needed).then_some(StoreFailure::TooFewCopies { left, needed })
}

fn copies_among(replication: Replication, count: usize) -> usize {
    replication.copies.map_or(count, |copies| count.min(copies as usize)).max(1)
}

/// Returns the number of shards if each of `count` pods holds one.
pub(super) fn shard_count(replication: Replication, count: usize) -> usize {
    (count / copies_among(replication, count)).max(1)
}

/// Returns the shard of the pod at `position` among `count`. The pods after the first primaries are rotated by one, and
/// then dealt out in order. Source: `clusterManagerCommandCreate` in redis/redis, src/redis-cli.c.
pub(super) fn shard_of(replication: Replication, position: usize, count: usize) -> usize {
    let shards = shard_count(replication, count);
    let Some(replica) = position.checked_sub(shards) else { return position };
    let rotated = (replica + count - shards - 1) % (count - shards);
    rotated / (copies_among(replication, count) - 1).max(1) % shards
}

fn left_of_worst(holders: &[&StoreMember], shard_of: impl Fn(usize) -> usize) -> usize {
    let mut left: SortedMap<usize, usize> = SortedMap::new();
    for (position, holder) in holders.iter().enumerate() {
        *left.entry(shard_of(position)).or_default() += usize::from(holder.is_up);
    }
    left.values().copied().min().unwrap_or(0)
}

/// Returns the copies that are left of a shard that has as many as it can on the lost pods, while its copies are spread
/// evenly over the domains. A pod of an unknown domain can hold a copy of any shard.
fn left_if_spread(copies: usize, holders: &[&StoreMember], domain_of: impl Fn(&StoreMember) -> Option<usize>) -> usize {
    let mut lost: SortedMap<Option<usize>, usize> = SortedMap::new();
    holders.iter().for_each(|holder| *lost.entry(domain_of(holder)).or_default() += usize::from(!holder.is_up));
    let per_domain = copies.div_ceil(lost.keys().flatten().count().max(1));
    let lost_copies = lost.iter().map(|(domain, lost)| if domain.is_some() { per_domain.min(*lost) } else { *lost });
    let up = holders.iter().filter(|holder| holder.is_up).count();
    copies.saturating_sub(lost_copies.sum()).min(up)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::ZoneId;

    /// Returns whether six pods take writes without those in `lost`. Pod `n` is in zone and workload `n % 3`.
    fn takes_writes(placement: CopyPlacement, (needed, copies): (u32, u32), lost: &[u32]) -> bool {
        let member = |n: u32| StoreMember::new(n as usize % 3, n, Some(ZoneId(n as u8 % 3)), !lost.contains(&n));
        let members: Vec<StoreMember> = (0..6).map(member).collect();
        let replication =
            Replication { copies: Some(copies), write_copies: Some(needed), placement, ..Replication::default() };
        shortfall(replication, &members.iter().collect::<Vec<_>>()).is_none()
    }

    #[test]
    fn any_two_pods_share_a_shard_without_zone_awareness() {
        assert!(takes_writes(CopyPlacement::Any, (2, 3), &[0]));
        assert!(!takes_writes(CopyPlacement::Any, (2, 3), &[0, 3]));
        assert!(takes_writes(CopyPlacement::Any, (1, 3), &[0, 3]));
    }

    #[test]
    fn spread_copies_survive_one_domain_but_not_a_pod_in_each_of_two() {
        for placement in [CopyPlacement::Zones, CopyPlacement::Workloads] {
            assert!(takes_writes(placement, (2, 3), &[0, 3]));
            assert!(!takes_writes(placement, (2, 3), &[0, 1]));
        }
    }

    #[test]
    fn consecutive_copies_wrap_around() {
        assert!(takes_writes(CopyPlacement::Consecutive, (2, 3), &[0, 3]));
        assert!(!takes_writes(CopyPlacement::Consecutive, (2, 3), &[0, 4]));
    }

    #[test]
    fn workload_that_is_a_shard_needs_one_of_its_own_pods() {
        assert!(takes_writes(CopyPlacement::OneShardPerWorkload, (1, 2), &[0, 1, 2]));
        assert!(!takes_writes(CopyPlacement::OneShardPerWorkload, (1, 2), &[1, 4]));
    }

    #[test]
    fn replicas_are_assigned_as_redis_cli_does() {
        let replication = Replication { copies: Some(2), ..Replication::default() };
        assert_eq!([0, 1, 2, 3, 4, 5].map(|position| shard_of(replication, position, 6)), [0, 1, 2, 2, 0, 1]);
    }
}
