//! The load generator that replays a pod trace, which is a list of pods with their arrival times and durations.

use crate::control_plane_placement::CONTROL_PLANE_ZONES;
use crate::engine::clients::outage::OutageTracker;
use crate::engine::network::vpc::SiteId;
use crate::engine::network::zones::{NetworkLocation, Origin};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::spec::Spec;

/// The API client that creates the pods of a pod trace.
#[derive(Clone, Debug, Default)]
pub struct Submitter {
    /// The index in the connection table of the client's main connection.
    pub connection: u32,
    /// The periods in which all of the client's requests failed.
    pub outage: OutageTracker,
    /// The number of requests for the pod of each trace row.
    request_counts: Vec<u16>,
    /// Whether the pod of each trace row has been created.
    is_pod_created: Vec<bool>,
}

impl Submitter {
    /// Initializes the client with its connection and the number of pods in the trace.
    pub fn initialize(&mut self, connection: u32, pods: usize) {
        self.connection = connection;
        self.request_counts = vec![0; pods];
        self.is_pod_created = vec![false; pods];
    }

    /// Marks the pod of a trace row as created. Returns `false` if it had already been created.
    pub fn mark_created(&mut self, row: u32) -> bool {
        !std::mem::replace(&mut self.is_pod_created[row as usize], true)
    }

    /// Counts a request for the pod of a trace row, and returns the request's sequence number. Numbers start at 1 and
    /// wrap around.
    pub fn next_request(&mut self, row: u32) -> u16 {
        let count = &mut self.request_counts[row as usize];
        *count = count.wrapping_add(1);
        *count
    }
}

/// Returns the network location of the simulated client that creates pods through the API. No fault should affect
/// this client. The client is therefore placed in the control plane's network, in a zone that the scenario never
/// targets.
pub(super) fn pod_submitter_origin(model: &Model) -> Origin {
    let is_targeted = |zone: &ZoneId| Spec::of(model).steps().any(|step| step.zone_of_zonal_step() == Some(*zone));
    let zone = (0..CONTROL_PLANE_ZONES).map(ZoneId).find(|zone| !is_targeted(zone)).unwrap_or(ZoneId(0));
    Origin::new(NetworkLocation::Zone(zone), SiteId::CONTROL_PLANE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trace_pod_is_created_once_and_its_requests_are_numbered() {
        let mut submitter = Submitter::default();
        submitter.initialize(7, 80);
        assert!(submitter.mark_created(70) && !submitter.mark_created(70) && submitter.mark_created(6));
        assert_eq!([70, 70, 6, 70].map(|row| submitter.next_request(row)), [1, 2, 1, 3]);
    }
}
