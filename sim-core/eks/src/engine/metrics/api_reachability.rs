//! Records when the API endpoint is unreachable from each client location. A location is a node group in one zone, or
//! an external client.

use crate::model::Model;
use crate::plan::{Plan, ZoneId};
use crate::record::{EndpointPath, NetworkSnapshot};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// Collects the reachability of the API endpoint from each client location (a node group in one zone, or an external
/// client).
#[derive(Clone, Debug)]
pub struct ReachabilityMetrics {
    pub(crate) is_disabled: bool,
    /// Whether full network snapshots are kept. Only one replication of a scenario keeps them.
    pub(crate) keeps_snapshots: bool,
    pub(crate) client_locations: Vec<LocationReachability>,
    /// The highest number of client locations that could not reach the API endpoint at the same time.
    pub(crate) peak_blocked_locations: usize,
    pub(crate) snapshots: Vec<NetworkSnapshot>,
    /// The network path from each external client to the endpoint at time zero.
    pub(crate) initial_client_paths: Vec<EndpointPath>,
    /// The external clients that use the private endpoint at time zero.
    pub(crate) initial_private_clients: Vec<usize>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LocationReachability {
    /// The start and end of each period in which the endpoint was unreachable.
    pub(crate) outages: Vec<(SimTime, Option<SimTime>)>,
    pub(crate) last_outage_reason: String,
    /// The zone of the failed NAT gateway that caused the last outage, or `None` if the cause was something else.
    pub(crate) failed_nat_zone: Option<ZoneId>,
}

impl LocationReachability {
    /// The maximum number of outages that are kept for each client location.
    pub(crate) const MAX_OUTAGES: usize = 20;

    pub(crate) fn is_unreachable(&self) -> bool {
        self.outages.last().is_some_and(|(_, end)| end.is_none())
    }
}

impl ReachabilityMetrics {
    /// Creates an empty collector.
    pub fn new(plan: &Plan) -> Self {
        ReachabilityMetrics {
            is_disabled: plan.modes.probes_off,
            keeps_snapshots: false,
            client_locations: Vec::new(),
            peak_blocked_locations: 0,
            snapshots: Vec::new(),
            initial_client_paths: Vec::new(),
            initial_private_clients: Vec::new(),
        }
    }

    /// Returns the number of client locations that cannot reach the API endpoint now.
    pub(crate) fn blocked_host_set_count(&self) -> usize {
        self.client_locations.iter().filter(|site| site.is_unreachable()).count()
    }

    /// Returns the zone of the failed NAT gateway for each blocked path whose cause is a NAT gateway failure. The map's
    /// keys are indices into the list of blocked paths.
    pub(crate) fn failed_nat_zones_by_blocked_path(&self, model: &Model) -> BTreeMap<usize, String> {
        let blocked = self.client_locations.iter().filter(|history| !history.outages.is_empty()).enumerate();
        blocked.filter_map(|(index, history)| Some((index, model.zone_name(history.failed_nat_zone?)))).collect()
    }
}
