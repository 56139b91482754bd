//! When the way to the API endpoint is closed, for each place from which it is used; and how the network stands when the
//! run begins, when most ways are closed, and at the end.
//!
//! It is looked at once in each window of the series, so what is shorter than a window may go unseen.

use crate::engine::metrics::reachability::SiteWay;
use crate::engine::network::vpc::SiteId;
use crate::engine::world::World;
use crate::plan::EndpointAccess;
use crate::record::{ClosedWay, NetworkMoment, NetworkRecord, PlacedClient, WayRecord};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

impl World {
    /// The run begins: how the network stands. `full` keeps whole moments.
    pub(crate) fn ways_begin(&mut self, full: bool) {
        if self.metrics.ways.off {
            return;
        }
        self.metrics.ways.full = full;
        self.metrics.ways.first = self.network_view().client_path_records();
        self.look_at_ways(SimTime::ZERO);
        if full {
            let moment = self.network_view().snapshot(SimTime::ZERO, "at the start of the run");
            self.metrics.ways.moments = vec![moment];
            self.metrics.ways.worst = self.closed_sites();
        }
    }

    /// Once in a window: whose way to the endpoint is closed.
    #[cold]
    pub(crate) fn look_at_ways(&mut self, now: SimTime) {
        if self.metrics.ways.off {
            return;
        }
        // The first event of a window tells how things stood when it began; when that event is depends on what is elided.
        let window = self.model.window().as_nanos();
        let now = SimTime::from_nanos(now.as_nanos() / window * window);
        let sites: Vec<SiteId> = self.vpc.sites().map(|(site, _)| site).skip(1).collect();
        let mut known = Vec::new();
        self.metrics.ways.sites.resize_with(sites.len(), SiteWay::default);
        for (at, site) in sites.into_iter().enumerate() {
            let alike = (self.network_view().sample_origin(site).place, self.vpc.ways(site), self.vpc.view(site));
            let found = known.iter().find(|(other, _)| *other == alike).map(|(_, open)| *open);
            let open = found.unwrap_or_else(|| self.network_view().can_reach_endpoint(site));
            if found.is_none() {
                known.push((alike, open));
            }
            self.way_seen(now, at, site, open);
        }
        let closed = self.closed_sites();
        if self.metrics.ways.full && closed > self.metrics.ways.worst {
            let moment = self.network_view().snapshot(now, "when the most network paths were blocked");
            self.metrics.ways.worst = closed;
            self.metrics.ways.moments.truncate(1);
            self.metrics.ways.moments.push(moment);
        }
    }

    fn closed_sites(&self) -> usize {
        self.metrics.ways.sites.iter().filter(|site| site.is_closed()).count()
    }

    fn way_seen(&mut self, now: SimTime, at: usize, site: SiteId, open: bool) {
        let was_closed = self.metrics.ways.sites[at].is_closed();
        if open != was_closed {
            return;
        }
        let dark = self
            .vpc
            .zone_of(site)
            .filter(|zone| !self.zones.has_power(*zone) && self.network_view().nodes_at(site).is_none());
        let why = match dark {
            _ if open => String::new(),
            Some(zone) => format!("the host is down because zone {} has no power", self.zone_name(zone)),
            None => self.network_view().path_to_endpoint(site).decided_by,
        };
        let address = self.network.dns.published(self.vpc.view(site)).nth(0);
        let nat_gateway = address
            .and_then(|address| self.network_view().failed_nat_to(self.network_view().sample_origin(site), address));
        let way = &mut self.metrics.ways.sites[at];
        if open {
            way.closed.last_mut().expect("a closed way has been closed").1 = Some(now);
        } else if way.closed.len() < SiteWay::MOST {
            way.closed.push((now, None));
            way.why = why;
            way.nat_gateway = nat_gateway;
        }
    }

    /// What each kind of client saw, and by which way.
    pub(crate) fn placed_clients(&self) -> Vec<PlacedClient> {
        let last = self.network_view().client_path_records();
        let first = if self.metrics.ways.first.is_empty() { &last } else { &self.metrics.ways.first };
        let clients = self.model.clients.iter().zip(first).zip(&last).enumerate();
        let of = |(kind, ((client, first), last)): (usize, ((&crate::plan::Client, &WayRecord), &WayRecord))| {
            let count = self.metrics.clients.of(kind);
            PlacedClient {
                name: client.name.clone(),
                place: self.model.cluster.network.describe_place(&client.place),
                count: client.count,
                way_at_start: first.clone(),
                way_at_end: last.clone(),
                succeeded: count.succeeded,
                failed: count.failed,
                latency_s: count.latency_s(0.5).zip(count.latency_s(0.99)).map(|(p50, p99)| [p50, p99]),
                outage_s: count.outage.as_secs_f64(),
            }
        };
        clients.map(of).collect()
    }

    /// Whose way was closed, and when; `end` is the end of the run.
    pub(crate) fn closed_ways(&self) -> Vec<ClosedWay> {
        let sites = self.vpc.sites().skip(1).zip(&self.metrics.ways.sites);
        let closed = sites.filter(|(_, way)| !way.closed.is_empty());
        let of = |((site, named), way): ((SiteId, &crate::engine::network::vpc::Site), &SiteWay)| ClosedWay {
            from: named.name.clone(),
            nodes: self.network_view().nodes_at(site),
            closed: way.closed.clone(),
            why: way.why.clone(),
        };
        closed.map(of).collect()
    }

    /// The zone of the failed NAT gateway that closed each of [`World::closed_ways`], by its index, where one did.
    pub(crate) fn closed_by_nat_gateway(&self) -> BTreeMap<usize, String> {
        let closed = self.metrics.ways.sites.iter().filter(|way| !way.closed.is_empty()).enumerate();
        closed.filter_map(|(index, way)| Some((index, self.zone_name(way.nat_gateway?)))).collect()
    }

    /// How the network stood: when the run began, when most ways were closed, and now if something is different.
    pub(crate) fn network_record(&mut self, now: SimTime) -> Option<NetworkRecord> {
        if !self.metrics.ways.full || self.metrics.ways.off {
            return None;
        }
        let last = self.network_view().snapshot(now, "at the end of the run");
        let mut moments = std::mem::take(&mut self.metrics.ways.moments);
        if moments.last().is_none_or(|known| !known.is_like(&last)) {
            moments.push(last);
        }
        Some(NetworkRecord { moments })
    }
}

impl NetworkMoment {
    /// Whether nothing is different but the moment.
    fn is_like(&self, other: &NetworkMoment) -> bool {
        let ways = |moment: &NetworkMoment| -> Vec<(bool, String)> {
            moment.paths.iter().map(|path| (path.open, path.decided_by.clone())).collect()
        };
        let EndpointAccess { public, private, .. } = self.access;
        (public, private) == (other.access.public, other.access.private)
            && self.access.public_cidrs == other.access.public_cidrs
            && self.nat_lives == other.nat_lives
            && self.dark == other.dark
            && ways(self) == ways(other)
    }
}
