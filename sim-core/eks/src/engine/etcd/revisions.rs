//! How far the caches of the API servers are behind etcd, as a consistent LIST finds them.
//!
//! Such a LIST asks etcd for its revision, which every write raises, and waits until the cache of its resource is there. That
//! cache hears only of writes of its own resource: if the last write was of another one, the API server asks etcd for its
//! progress, for all who wait, but not again before a pause is over. Source: kubernetes/apiserver
//! pkg/storage/cacher/progress/watch_progress.go.

use crate::api_op::Resource;
use crate::ids::ApiServerId;
use sim_kernel::{SimDuration, SimTime};

/// When each resource was last written, and when each API server last asked for progress.
#[derive(Clone, Debug, Default)]
pub struct Revisions {
    written: [SimTime; Resource::COUNT],
    /// By API server and resource.
    asked: Vec<[SimTime; Resource::COUNT]>,
}

impl Revisions {
    /// An object of a resource is written.
    pub fn write(&mut self, now: SimTime, resource: Resource) {
        self.written[resource as usize] = now;
    }

    /// A consistent LIST of a resource: when its server asks etcd for progress, `pause` after the last time at the earliest.
    /// `None` if its cache is not behind.
    pub fn asks(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        resource: Resource,
        pause: SimDuration,
    ) -> Option<SimTime> {
        if self.asked.len() <= server.index() {
            self.asked.resize(server.index() + 1, Default::default());
        }
        let asked = &mut self.asked[server.index()][resource as usize];
        let last = self.written.iter().max().copied().unwrap_or_default();
        if *asked > now {
            return Some(*asked); // with those who wait already
        }
        if last <= self.written[resource as usize].max(*asked) {
            return None;
        }
        *asked = now.max(*asked + pause);
        Some(*asked)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SERVER: ApiServerId = ApiServerId(1);

    fn at(ms: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(ms)
    }

    fn list(revisions: &mut Revisions, ms: u64) -> Option<SimTime> {
        revisions.asks(at(ms), SERVER, Resource::Pods, SimDuration::from_millis(100))
    }

    #[test]
    fn a_list_waits_only_while_something_else_was_written_last() {
        let mut revisions = Revisions::default();
        assert_eq!(list(&mut revisions, 1_000), None, "nothing was written");
        revisions.write(at(1_001), Resource::Pods);
        assert_eq!(list(&mut revisions, 1_002), None, "its cache has heard of that");
        revisions.write(at(2_000), Resource::Leases);
        assert_eq!(list(&mut revisions, 2_001), Some(at(2_001)), "the server asks at once");
        assert_eq!(list(&mut revisions, 2_002), None, "nothing was written since");
    }

    #[test]
    fn where_all_list_and_write_at_once_they_wait_for_the_next_question_together() {
        let mut revisions = Revisions::default();
        let mut asked = |ms| {
            revisions.write(at(ms), Resource::Leases);
            list(&mut revisions, ms + 1)
        };
        assert_eq!([1_000, 1_010, 1_050, 1_150].map(&mut asked), [1_001, 1_101, 1_101, 1_201].map(|ms| Some(at(ms))));
    }
}
