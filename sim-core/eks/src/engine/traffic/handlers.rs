//! Connects the cluster to application traffic. `sim-traffic` simulates the requests outside the cluster's event queue.
//! That traffic simulation catches up to the current time whenever the cluster reports a change or reads a result.
//!
//! ```text
//! pods, endpoints, nodes, zones, CoreDNS -> traffic simulation -> probes, readiness gates, HPA, timeline
//! ```

mod load_balancer_addresses;
mod load_balancer_controller;

mod credentials;
mod dependencies;
mod dns_load;
mod infrastructure;
mod network_acls;

mod outages;
mod pod_faults;
mod pods;
mod proxies;
mod readiness_and_probes;
mod timeline;

use crate::engine::cluster::ClusterState;
use crate::engine::event::steps::TrafficStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::zones::Zones;
use crate::engine::node_autoscaling::lease_owner::LeaseOwner;
use crate::engine::traffic::aggregation;
use crate::engine::traffic::simulations::{TrafficKind, TrafficSimulations};
use crate::engine::traffic::state::TrafficState;
use crate::engine::world::World;
use crate::ids::PodId;
use crate::model::Model;
use crate::objects::SyntheticTraffic;
use crate::plan::ZoneId;
use crate::record::EventKind;
use crate::spec::Spec;
use sim_kernel::{RunKey, SimTime, StreamId};
use sim_traffic::{Change, Traffic};
use std::sync::Arc;

const SYNC_PHASE_STREAM: StreamId = StreamId::new("traffic/sync-phase");

/// The handler that reports changes of pods to the traffic simulations, and records what happens to their pods and
/// load balancers on the timeline.
pub(crate) struct TrafficLink<'a> {
    model: &'a Model,
    key: RunKey,
    cluster: &'a ClusterState,
    faults: &'a Faults,
    traffic: &'a mut TrafficSimulations,
    timeline: &'a mut Timeline,
}

impl World {
    #[inline]
    pub(crate) fn traffic_link(&mut self) -> TrafficLink<'_> {
        TrafficLink {
            model: &self.model,
            key: self.key,
            cluster: &self.cluster,
            faults: &self.faults,
            traffic: &mut self.traffic,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Starts the traffic in its steady state, with all running pods as endpoints and healthy targets.
    pub(crate) fn start_traffic(&mut self, calendar: &mut Calendar) {
        let now = SimTime::ZERO;
        let new_state = |kind, model| Box::new(new_traffic_state(kind, model, &self.zones, self.key));
        self.traffic.stated = self.model.has_traffic().then(|| new_state(TrafficKind::Stated, self.model.clone()));
        let model_copy = self.model.objects.synthetic_traffic.is_some().then(|| self.model.without_further_offerings());
        self.traffic.synthetic = model_copy
            .and_then(Model::into_synthetic_traffic)
            .map(|model| new_state(TrafficKind::Synthetic, Arc::new(model)));
        if !self.traffic.is_any() {
            return;
        }
        let first_sync = self.key.draw(SYNC_PHASE_STREAM, 0, 0).part_of(self.model.parameters.server.sync_period);
        calendar.schedule(now + first_sync, Event::Traffic(TrafficStep::Sync));
        self.start_autoscaler_election(LeaseOwner::LoadBalancerController, calendar);
        for kind in self.traffic.kinds() {
            self.update_assumed_lb_leader(now, kind);
            self.sync_nodes_to_traffic(now, kind);
        }
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            self.sync_pod_to_traffic(now, pod);
            self.traffic_link().sync_endpoint(now, pod);
        }
        self.traffic.add_dependencies(&self.model, &self.zones, &mut self.dependencies, now);
        for kind in self.traffic.kinds() {
            self.traffic[kind].simulation.change(now, Change::Settled);
            self.traffic[kind].simulation.take_moments(now);
            self.report_infrastructure(now, kind);
            self.sample_service_pod_counts(now, kind, true);
        }
    }

    /// Handles the periodic traffic sync, or a pod's SIGTERM.
    #[cold]
    pub(crate) fn handle_traffic_event(&mut self, now: SimTime, step: TrafficStep, calendar: &mut Calendar) {
        match step {
            // To estimate rare API failures, `run/splitting.rs` clones a run and removes the traffic from the clones.
            // Their pending traffic events are ignored.
            _ if !self.traffic.is_any() => {}
            TrafficStep::Sync => {
                for kind in self.traffic.kinds() {
                    let traffic = &mut self.traffic[kind];
                    if traffic.next_sync_at <= now && !traffic.skip_idle_sync(now, self.faults.can_affect_pods()) {
                        self.sync_traffic(now, kind, calendar);
                    }
                }
                let first = self.traffic.kinds().next().expect("the model has traffic");
                calendar.schedule(self.traffic[first].next_sync_at, Event::Traffic(TrafficStep::Sync));
            }
            TrafficStep::Sigterm(pod, generation) => self.traffic_link().on_sigterm(now, pod, generation),
        }
    }

    /// Exchanges state with one simulation. Synthetic requests put no load on CoreDNS, CPU or memory, and their
    /// failures and targets stay out of the timeline.
    fn sync_traffic(&mut self, now: SimTime, kind: TrafficKind, calendar: &mut Calendar) {
        let is_stated = kind == TrafficKind::Stated;
        if is_stated {
            self.record_traffic_surges(now);
        }
        self.sync_nodes_to_traffic(now, kind);
        if is_stated {
            self.sync_coredns_load(now, calendar);
            self.check_load_balancer_addresses(now);
        }
        self.update_assumed_lb_leader(now, kind);
        self.report_infrastructure(now, kind);
        self.update_proxy_watches(now, kind);
        self.traffic[kind].update_fail_open_targets(now, &self.cluster);
        let balancer_events = self.traffic[kind].simulation.take_moments(now);
        if is_stated {
            self.record_load_balancer_events(now, balancer_events);
            self.record_failed_requests(now);
        }
        self.poll_readiness_gates(now, kind, calendar);
        for pod in self.traffic[kind].advance_warm_ups(now) {
            let server = self.traffic[kind].pods[&pod].server_index;
            let cause = self.cluster.pods[pod.index()].story;
            let action = "gets its first request, and is slow until it has warmed up";
            self.traffic_link().record_pod_event(now, (kind, server), cause, EventKind::TrafficWarmsUp, action);
        }
        if is_stated {
            self.traffic[kind].sample_loads(now, &self.cluster);
            self.kill_overloaded_containers(now, calendar);
            self.sync_cpu(now, calendar);
        }
        self.probe_serving_pods(now, kind, calendar);
        let has_balancers = !self.traffic[kind].model.traffic.load_balancers.is_empty();
        self.sample_service_pod_counts(now, kind, !has_balancers || self.is_lb_controller_working(now, kind));
        self.traffic[kind].record_target_health(now);
        self.traffic[kind].plan_next_sync(now, self.faults.can_fail_probes());
    }
}

/// Creates the simulation of one kind of traffic, without any pods.
fn new_traffic_state(kind: TrafficKind, model: Arc<Model>, zones: &Zones, key: RunKey) -> TrafficState {
    let mut topology = model.traffic_topology();
    topology.layout.network.round_trip_in_zone = zones.mean(ZoneId(0), ZoneId(0)) * 2;
    topology.layout.network.round_trip_across_zones = zones.typical_cross_zone_round_trip();
    let mut simulation = Traffic::of_topology(topology, key).expect("a plan's traffic has been checked");
    match kind {
        TrafficKind::Stated => {
            if let Some(settings) = aggregation::aggregation_settings(&model) {
                simulation = simulation.aggregating(settings);
            }
        }
        TrafficKind::Synthetic => {
            simulation = simulation.intermittent(SyntheticTraffic::INTERVAL);
            send_before_each_step(&model, &mut simulation);
        }
    }
    TrafficState::new(kind, model, simulation)
}

/// Makes synthetic requests flow without a pause before each step of the scenario, or at the start if it has no steps.
fn send_before_each_step(model: &Model, simulation: &mut Traffic) {
    let mut step_starts = Vec::from_iter(Spec::of(model).steps().map(|step| step.start_time()));
    if step_starts.is_empty() {
        step_starts.push(SimTime::ZERO + SyntheticTraffic::LEAD_TIME);
    }
    for start in step_starts {
        let from = start.as_nanos().saturating_sub(SyntheticTraffic::LEAD_TIME.as_nanos());
        simulation.send_throughout(SimTime::from_nanos(from)..start);
    }
}
