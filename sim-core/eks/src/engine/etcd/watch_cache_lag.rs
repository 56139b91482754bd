//! The lag of the API servers' watch caches behind etcd, which delays consistent LIST requests.
//!
//! A consistent LIST gets etcd's current revision, and waits until the watch cache of the listed resource has reached
//! that revision. A watch cache sees only the writes to its own resource. If the last write was to another resource,
//! the cache advances only through a progress notification from etcd. The API server requests at most one notification
//! per interval, for all waiting LISTs. Source: kubernetes/apiserver, pkg/storage/cacher/progress/watch_progress.go.

use crate::api_op::Resource;
use crate::ids::ApiServerId;
use sim_kernel::{SimDuration, SimTime};

/// The time of the last write to each resource, and the time at which each API server last requested a watch progress
/// notification from etcd.
#[derive(Clone, Debug, Default)]
pub struct Revisions {
    last_write_at: [SimTime; Resource::COUNT],
    /// The time of the last progress request, by API server and resource.
    progress_requests: Vec<[SimTime; Resource::COUNT]>,
}

impl Revisions {
    /// Records a write to a resource.
    pub fn write(&mut self, now: SimTime, resource: Resource) {
        self.last_write_at[resource as usize] = now;
    }

    /// Schedules the API server's request for a watch progress notification, which a consistent LIST must wait for.
    /// Such requests are at least `interval` apart. Returns the time of the request, or `None` if the watch cache is
    /// already up to date.
    pub fn request_watch_progress(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        resource: Resource,
        interval: SimDuration,
    ) -> Option<SimTime> {
        if self.progress_requests.len() <= server.index() {
            self.progress_requests.resize(server.index() + 1, Default::default());
        }
        let requested_at = &mut self.progress_requests[server.index()][resource as usize];
        let latest_write_at = self.last_write_at.iter().max().copied().unwrap_or_default();
        if *requested_at > now {
            return Some(*requested_at); // The LIST waits for the progress request that is already scheduled.
        }
        if latest_write_at <= self.last_write_at[resource as usize].max(*requested_at) {
            return None;
        }
        *requested_at = now.max(*requested_at + interval);
        Some(*requested_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SERVER: ApiServerId = ApiServerId(1);

    fn at_ms(ms: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_millis(ms)
    }

    fn progress_request_time_for_list(revisions: &mut Revisions, ms: u64) -> Option<SimTime> {
        revisions.request_watch_progress(at_ms(ms), SERVER, Resource::Pods, SimDuration::from_millis(100))
    }

    #[test]
    fn list_waits_only_if_another_resource_was_written_last() {
        let mut revisions = Revisions::default();
        assert_eq!(progress_request_time_for_list(&mut revisions, 1_000), None, "nothing was written");
        revisions.write(at_ms(1_001), Resource::Pods);
        assert_eq!(progress_request_time_for_list(&mut revisions, 1_002), None, "the cache has seen that write");
        revisions.write(at_ms(2_000), Resource::Leases);
        assert_eq!(
            progress_request_time_for_list(&mut revisions, 2_001),
            Some(at_ms(2_001)),
            "the server requests progress at once"
        );
        assert_eq!(progress_request_time_for_list(&mut revisions, 2_002), None, "nothing was written since");
    }

    #[test]
    fn concurrent_lists_share_the_next_progress_request() {
        let mut revisions = Revisions::default();
        let mut list_after_write = |ms| {
            revisions.write(at_ms(ms), Resource::Leases);
            progress_request_time_for_list(&mut revisions, ms + 1)
        };
        assert_eq!(
            [1_000, 1_010, 1_050, 1_150].map(&mut list_after_write),
            [1_001, 1_101, 1_101, 1_201].map(|ms| Some(at_ms(ms)))
        );
    }
}
