//! Connects the cluster to application traffic. Requests are not events: `sim-traffic` keeps them as a stream, which
//! catches up whenever it is notified or queried.
//!
//! ```text
//! pods, endpoints, nodes, zones, CoreDNS --states--> the stream --readings--> probes, gates, HPA, timeline
//! ```

pub(crate) mod addresses;

pub(crate) mod credentials;
pub(crate) mod dependencies;
pub(crate) mod dns_lookups;
pub(crate) mod environment;

pub(crate) mod pod_faults;
pub(crate) mod pods;
pub(crate) mod polling;
pub(crate) mod proxies;
pub(crate) mod timeline;

use crate::engine::event::steps::TrafficStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::traffic::aggregation;
use crate::engine::traffic::state::Serving;
use crate::engine::world::World;
use crate::ids::PodId;
use crate::plan::ZoneId;
use sim_kernel::{Purpose, SimTime};
use sim_traffic::{Change, Traffic};

const PHASE: Purpose = Purpose::new("traffic/sync-phase");

impl World {
    /// Starts the traffic in its steady state, with all running pods as endpoints and healthy targets.
    pub(crate) fn traffic_begins(&mut self, calendar: &mut Calendar) {
        if !self.model.has_traffic() {
            return;
        }
        let (now, parameters) = (SimTime::ZERO, &self.model.parameters);
        let mut topology = self.model.traffic_topology();
        topology.layout.network.round_trip_in_zone = self.zones.mean(ZoneId(0), ZoneId(0)) * 2;
        topology.layout.network.round_trip_across_zones = self.zones.mean(ZoneId(0), ZoneId(1)) * 2;
        let mut stream = Traffic::of_topology(topology, self.key).expect("a plan's traffic has been checked");
        if let Some(settings) = aggregation::aggregation_of(&self.model) {
            stream = stream.aggregating(settings);
        }
        let mut draw = self.key.draw(PHASE, 0, 0);
        calendar.schedule(now + draw.part_of(parameters.server.sync_period), Event::Traffic(TrafficStep::Sync));
        self.serving = Some(Box::new(Serving::new(&self.model, stream, self.model.service_members())));
        self.traffic_follows_nodes(now);
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            self.traffic_follows_pod(now, pod);
            self.traffic_follows_endpoint(now, pod);
        }
        self.add_dependencies_to_traffic(now);
        let stream = &mut self.serving().stream;
        stream.change(now, Change::Settled);
        stream.take_moments(now);
        self.traffic_follows_surroundings(now);
        self.observe_servers(now, true);
    }

    /// Handles the periodic traffic sync, or a pod's SIGTERM.
    #[cold]
    pub(crate) fn traffic(&mut self, now: SimTime, step: TrafficStep, calendar: &mut Calendar) {
        match step {
            _ if self.serving.is_none() => {} // a short copy of the run without traffic; see `run/branches.rs`
            TrafficStep::Sync => self.traffic_syncs(now, calendar),
            TrafficStep::Sigterm(pod, life) => self.server_gets_sigterm(now, pod, life),
        }
    }

    fn traffic_syncs(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.note_surges(now);
        self.traffic_follows_nodes(now);
        self.coredns_follows_traffic(now, calendar);
        self.balancers_look_for_addresses(now);
        self.traffic_follows_surroundings(now);
        self.update_proxy_watches(now);
        if let Some(serving) = &mut self.serving {
            serving.update_fail_open(now, &self.cluster);
        }
        self.note_load_balancers(now);
        self.note_failed_requests(now);
        self.controller_checks_gates(now, calendar);
        self.overloaded_containers_are_killed(now, calendar);
        self.cpu_syncs(now, calendar);
        self.kubelets_probe(now, calendar);
        self.observe_servers(now, self.model.traffic.load_balancers.is_empty() || self.lb_controller_works());
        calendar.schedule(now + self.model.parameters.server.sync_period, Event::Traffic(TrafficStep::Sync));
    }

    fn serving(&mut self) -> &mut Serving {
        self.serving.as_mut().expect("the plan has traffic")
    }
}
