//! Records the periods in which hosts cannot reach the API endpoint. Hosts with the same routes and security groups are
//! checked together, as one host set (`Site`).
//!
//! Network snapshots are taken three times: at the start of the run, when the most host sets are blocked, and at the
//! end of the run.
//!
//! Reachability is checked once per metrics window, so a shorter outage may be missed.

use super::start_of_metrics_window;
use crate::engine::metrics::api_clients::ClientMetrics;
use crate::engine::metrics::api_reachability::{LocationReachability, ReachabilityMetrics};
use crate::engine::network::view::NetworkView;
use crate::engine::network::vpc::SiteId;
use crate::engine::world::World;
use crate::plan::EndpointAccess;
use crate::record::{BlockedPath, ClientReachability, NetworkRecord, NetworkSnapshot};
use sim_kernel::SimTime;

impl World {
    /// Runs the first check of which hosts can reach the API endpoint. `keeps_snapshots` enables network snapshots.
    pub(crate) fn start_reachability_sampling(&mut self, keeps_snapshots: bool) {
        if self.metrics.ways.is_disabled {
            return;
        }
        self.metrics.ways.keeps_snapshots = keeps_snapshots;
        self.metrics.ways.initial_private_clients = self.network_view().private_endpoint_clients();
        self.metrics.ways.initial_client_paths = self.network_view().endpoint_path_per_client();
        self.sample_reachability(SimTime::ZERO);
        if keeps_snapshots {
            let snapshot = self.network_view().snapshot(SimTime::ZERO, "at the start of the run");
            self.metrics.ways.snapshots = vec![snapshot];
            self.metrics.ways.peak_blocked_locations = self.metrics.ways.blocked_host_set_count();
        }
    }

    /// Checks which hosts can reach the API endpoint. Runs once per metrics window.
    #[cold]
    pub(crate) fn sample_reachability(&mut self, now: SimTime) {
        if self.metrics.ways.is_disabled {
            return;
        }
        let now = start_of_metrics_window(&self.model, now);
        let sites: Vec<SiteId> = self.vpc.client_and_node_sites().map(|(site, _)| site).collect();
        // Host sets with the same location, subnet, access and DNS view have the same result.
        let mut cache = Vec::with_capacity(sites.len());
        self.metrics.ways.client_locations.resize_with(sites.len(), LocationReachability::default);
        for (index, site) in sites.into_iter().enumerate() {
            let place = self.network_view().representative_origin(site).place;
            let signature = (place, self.vpc.subnet_of(site), self.vpc.access_of(site), self.vpc.view(site));
            let cached = cache.iter().find(|(other, _)| *other == signature).map(|(_, is_reachable)| *is_reachable);
            let is_reachable = cached.unwrap_or_else(|| self.network_view().can_reach_endpoint(site));
            if cached.is_none() {
                cache.push((signature, is_reachable));
            }
            self.record_reachability(now, index, site, is_reachable);
        }
        let blocked_sites = self.metrics.ways.blocked_host_set_count();
        if self.metrics.ways.keeps_snapshots && blocked_sites > self.metrics.ways.peak_blocked_locations {
            let snapshot = self.network_view().snapshot(now, "when the most network paths were blocked");
            self.metrics.ways.peak_blocked_locations = blocked_sites;
            self.metrics.ways.snapshots.truncate(1);
            self.metrics.ways.snapshots.push(snapshot);
        }
    }

    fn record_reachability(&mut self, now: SimTime, index: usize, site: SiteId, is_reachable: bool) {
        let was_reachable = !self.metrics.ways.client_locations[index].is_unreachable();
        if is_reachable == was_reachable {
            return;
        }
        let failed_zone = self
            .vpc
            .zone_of(site)
            .filter(|zone| !self.zones.has_power(*zone) && self.network_view().node_group_of_hosts(site).is_none());
        let reason = match failed_zone {
            _ if is_reachable => String::new(),
            Some(zone) => format!("the host is down because zone {} has no power", self.model.zone_name(zone)),
            None => self.network_view().path_to_endpoint(site).decided_by,
        };
        let address = self.network.dns.published(self.vpc.view(site)).nth(0);
        let failed_nat_zone = address.and_then(|address| {
            self.network_view().failed_nat_zone_for_address(self.network_view().representative_origin(site), address)
        });
        let history = &mut self.metrics.ways.client_locations[index];
        if is_reachable {
            history.outages.last_mut().expect("a blocked site has an open period").1 = Some(now);
        } else if history.outages.len() < LocationReachability::MAX_OUTAGES {
            history.outages.push((now, None));
            history.last_outage_reason = reason;
            history.failed_nat_zone = failed_nat_zone;
        }
    }

    /// Returns the network snapshots. Adds a final snapshot if the network has changed since the previous one.
    pub(crate) fn take_network_snapshots(&mut self, now: SimTime) -> Option<NetworkRecord> {
        if !self.metrics.ways.keeps_snapshots || self.metrics.ways.is_disabled {
            return None;
        }
        let last = self.network_view().snapshot(now, "at the end of the run");
        let mut snapshots = std::mem::take(&mut self.metrics.ways.snapshots);
        if snapshots.last().is_none_or(|known| !known.is_equivalent(&last)) {
            snapshots.push(last);
        }
        Some(NetworkRecord { moments: snapshots })
    }
}

impl NetworkSnapshot {
    /// Returns whether two snapshots agree on the endpoint's access mode, the failed zones, the failed NAT gateways and
    /// the state of each path.
    fn is_equivalent(&self, other: &NetworkSnapshot) -> bool {
        let paths = |snapshot: &NetworkSnapshot| -> Vec<(bool, String)> {
            snapshot.paths.iter().map(|path| (path.open, path.decided_by.clone())).collect()
        };
        let EndpointAccess { public, private, .. } = self.access;
        (public, private) == (other.access.public, other.access.private)
            && self.access.public_cidrs == other.access.public_cidrs
            && self.nat_lives == other.nat_lives
            && self.dark == other.dark
            && paths(self) == paths(other)
    }
}

impl NetworkView<'_> {
    /// Returns each external client's request statistics, and its path to the endpoint at the start and at the end of
    /// the run.
    pub(crate) fn external_client_records(
        &self,
        reachability: &ReachabilityMetrics,
        client_metrics: &ClientMetrics,
    ) -> Vec<ClientReachability> {
        let last = self.endpoint_path_per_client();
        let first =
            if reachability.initial_client_paths.is_empty() { &last } else { &reachability.initial_client_paths };
        let mut records = Vec::with_capacity(last.len());
        for (index, ((client, first), last)) in self.model.clients.iter().zip(first).zip(&last).enumerate() {
            let requests = client_metrics.of(index);
            records.push(ClientReachability {
                name: client.name.clone(),
                place: self.model.cluster.network.describe_place(&client.place),
                count: client.count,
                way_at_start: first.clone(),
                way_at_end: last.clone(),
                succeeded: requests.succeeded,
                failed: requests.failed,
                latency_s: requests.latency_s(0.5).zip(requests.latency_s(0.99)).map(|(p50, p99)| [p50, p99]),
                outage_s: requests.outage.as_secs_f64(),
            });
        }
        records
    }

    /// Returns the periods in which the API endpoint was unreachable, for each affected external client and for each
    /// affected node group in a zone.
    pub(crate) fn blocked_paths(&self, reachability: &ReachabilityMetrics) -> Vec<BlockedPath> {
        let sites = self.vpc.client_and_node_sites().zip(&reachability.client_locations);
        let blocked = sites.filter(|(_, history)| !history.outages.is_empty());
        blocked
            .map(|((site, hosts), history)| BlockedPath {
                from: hosts.name.clone(),
                nodes: self.node_group_of_hosts(site),
                closed: history.outages.clone(),
                why: history.last_outage_reason.clone(),
            })
            .collect()
    }
}
