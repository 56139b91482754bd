//! The EndpointSlices of a Service, and the pod changes that have not been written to them yet.
//!
//! A sync writes each affected slice once. Slices have a maximum size. In the simulation, a pod's sequence number
//! determines its slice. The real controller instead fills slices one by one, and rarely rebalances them.

use crate::ids::PodId;

/// The EndpointSlice controller's state for the Service of one workload.
#[derive(Clone, Debug, Default)]
pub struct Service {
    /// Pods that changed readiness or were removed since the last sync.
    pending_changes: Vec<PodId>,
    /// The pod changes that the current sync writes, each with the index of its slice.
    changes_being_written: Vec<(u32, PodId)>,
    requests_in_flight: u32,
    has_failed_request: bool,
}

impl Service {
    /// Records a pod change for the next sync.
    pub fn record_pod_change(&mut self, pod: PodId) {
        self.pending_changes.push(pod);
    }

    /// Returns whether any pod changes are waiting for a sync.
    pub fn has_pending_changes(&self) -> bool {
        !self.pending_changes.is_empty()
    }

    /// Starts a sync and returns the slices to write, sorted and without duplicates. `slice_of` maps a pod to its
    /// slice.
    pub fn start_sync(&mut self, slice_of: impl Fn(PodId) -> u32) -> Vec<u32> {
        self.changes_being_written.extend(self.pending_changes.drain(..).map(|pod| (slice_of(pod), pod)));
        let mut slices: Vec<u32> = self.changes_being_written.iter().map(|(slice, _)| *slice).collect();
        slices.sort_unstable();
        slices.dedup();
        self.has_failed_request = false;
        self.requests_in_flight = slices.len() as u32;
        slices
    }

    /// Records that a slice was written, and returns the changed pods in it.
    pub fn record_slice_written(&mut self, slice: u32) -> Vec<PodId> {
        let mut written = Vec::new();
        self.changes_being_written.retain(|&(pod_slice, pod)| {
            if pod_slice == slice {
                written.push(pod);
            }
            pod_slice != slice
        });
        written
    }

    /// Records that a request of the sync has completed, and returns whether it was the last request in flight. After
    /// the last request, the pod changes whose writes failed are queued for the next sync.
    pub fn finish_request(&mut self, succeeded: bool) -> bool {
        self.has_failed_request |= !succeeded;
        self.requests_in_flight = self.requests_in_flight.saturating_sub(1);
        let is_last = self.requests_in_flight == 0;
        if is_last {
            self.requeue_unwritten_changes();
        }
        is_last
    }

    /// Ends the sync, and requeues the changes that it has not written.
    pub fn requeue_unwritten_changes(&mut self) {
        self.pending_changes.extend(self.changes_being_written.drain(..).map(|(_, pod)| pod));
    }

    /// Returns whether all requests of the sync have succeeded so far.
    pub fn has_succeeded(&self) -> bool {
        !self.has_failed_request
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slice_of(pod: PodId) -> u32 {
        pod.0 / 100
    }

    #[test]
    fn sync_writes_each_slice_once() {
        let mut service = Service::default();
        [7, 150, 8, 299].into_iter().for_each(|pod| service.record_pod_change(PodId(pod)));
        assert_eq!(service.start_sync(slice_of), [0, 1, 2]);
        assert_eq!(service.record_slice_written(0), [PodId(7), PodId(8)]);
        service.record_pod_change(PodId(9));
        assert!(!service.finish_request(true) && !service.finish_request(false) && service.finish_request(true));
        assert!(!service.has_succeeded());
        assert_eq!(service.start_sync(slice_of), [0, 1, 2], "the new one, and the two that were not written");
    }
}
