//! A change of a Service's pods on its way to the kube-proxies:
//!
//! ```text
//! ready, not ready, gone -> the controller hears -> a worker writes each slice concerned -> all kube-proxies -> they act
//!                                                            those that do not hear the API keep the rules that they have
//! ```

use crate::api_op::ApiOp;
use crate::engine::cluster::pod::ZoneSet;
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::network::zones::Place;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Controller, NodeId, PodId, WorkloadId};
use crate::plan::ZoneId;
use sim_kernel::{Purpose, SimTime};

const ENDPOINT_SLICES: Controller = Controller::EndpointSlice;
const ENDPOINT: Purpose = Purpose::new("pod/endpoint");

/// Kube-proxies of a zone that are asked whether they hear from the API: behind a cut, all of them or none.
const ASKED: u32 = 50;

impl World {
    /// A pod's readiness has changed: the EndpointSlice controller will hear of it.
    pub(crate) fn service_changes(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let deployment = self.cluster.pods[pod.index()].deployment;
        self.cluster.services[deployment.index()].changes(pod);
        self.controller_hears(now, ENDPOINT_SLICES, deployment.0, calendar);
    }

    /// The controller begins: what its predecessor had not written is still to be.
    pub(crate) fn endpoint_slices_begin(&mut self, now: SimTime, calendar: &mut Calendar) {
        for index in 0..self.cluster.services.len() {
            self.cluster.services[index].give_up();
            if self.cluster.services[index].is_behind() {
                self.controller_hears(now, ENDPOINT_SLICES, index as u32, calendar);
            }
        }
    }

    /// A worker writes the slices of a Service that are behind. Whether there is one.
    pub(crate) fn sync_service(&mut self, now: SimTime, deployment: WorkloadId, calendar: &mut Calendar) -> bool {
        let size = self.model.parameters.controllers.endpoint_slice_size as u32;
        let slices = self.cluster.deployments[deployment.index()].wanted().div_ceil(size).max(1);
        let pods = &self.cluster.pods;
        let service = &mut self.cluster.services[deployment.index()];
        let writes = service.look(|pod| pods[pod.index()].number() % slices);
        let cause = self.cluster.deployments[deployment.index()].story;
        for &slice in &writes {
            self.order(now, ApiOp::UpdateEndpointSlice(deployment, slice), cause, calendar);
        }
        !writes.is_empty()
    }

    /// A slice is in the API: every kube-proxy hears of it, and acts in its next round.
    pub(crate) fn endpoint_slice_is_written(
        &mut self,
        now: SimTime,
        deployment: WorkloadId,
        slice: u32,
        calendar: &mut Calendar,
    ) {
        for pod in self.cluster.services[deployment.index()].is_written(slice) {
            let is_left_out = self.is_left_out(pod) || self.is_of_inactive_revision(pod);
            let shared_key = self.service_switch_key(deployment);
            let state = &mut self.cluster.pods[pod.index()];
            state.is_left_out = is_left_out;
            let step = if state.is_ready() && !is_left_out { PodStep::Published } else { PodStep::Withdrawn };
            let (entity, ordinal, life) = (state.entity(), state.next_draw(), state.life());
            let (entity, ordinal) = shared_key.unwrap_or((entity, ordinal));
            let mut draw = self.key.draw(ENDPOINT, entity, ordinal);
            let propagation = self.model.parameters.pod.endpoint_propagation.duration(&mut draw);
            calendar.schedule(now + propagation, Event::Pod(pod, life, step));
            self.traffic_follows_endpoint(now, pod);
        }
    }

    /// A write of a slice has ended.
    pub(crate) fn endpoint_slice_answered(
        &mut self,
        now: SimTime,
        deployment: WorkloadId,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        let service = &mut self.cluster.services[deployment.index()];
        if service.ended(succeeded) {
            let succeeded = service.has_succeeded();
            self.sync_ends(now, ENDPOINT_SLICES, deployment.0, succeeded, calendar);
        }
    }

    /// kube-proxies change their rules for a pod. Those of a zone where none hears from the API keep the rules that they have.
    pub(crate) fn rules_change(&mut self, now: SimTime, pod: PodId) {
        let deaf = self.deaf_zones();
        if !deaf.is_empty() {
            self.cluster.unheard.push((deaf, pod));
        }
        if deaf != ZoneSet::ALL {
            self.change_pod(now, pod, |pod| pod.is_propagated(deaf));
            self.cluster.pods.free_if_over(pod);
        }
    }

    /// A kube-proxy hears from the API again: the rules that its zone has not changed meanwhile follow.
    pub(crate) fn rules_follow(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.unheard.is_empty() || !self.kubelet_hears(node) {
            return;
        }
        let (zone, mut turn) = (self.cluster.zone_of(node), now);
        for (_, pod) in self.cluster.unheard.extract_if(.., |(deaf, _)| deaf.contains(zone)) {
            turn += self.model.parameters.kubelet.pod_pace;
            calendar.schedule(turn, Event::Pod(pod, self.cluster.pods[pod.index()].life(), PodStep::Withdrawn));
        }
    }

    /// Whether a node's kube-proxy gets updates. It shares the fate of the kubelet's watch, but outlives the kubelet itself.
    pub(crate) fn kube_proxy_hears(&self, node: NodeId) -> bool {
        if self.kubelet_runs(node) {
            return self.kubelet_hears(node);
        }
        let zone = self.cluster.zone_of(node);
        let informs = |id: ApiServerId| {
            let server = &self.api.servers[id.index()];
            server.is_up() && !self.api.deaf_servers.contains(&id) && self.zones.reaches(zone, server.zone)
        };
        self.cluster.nodes[node.index()].has_network() && !self.is_isolated(node) && self.server_ids().any(informs)
    }

    /// The zones whose kube-proxies do not hear from the API. Where no zone is cut off, they hear or not as one.
    fn deaf_zones(&self) -> ZoneSet {
        let mut nodes = (0..self.cluster.node_count()).map(NodeId);
        if self.cluster.cut_off.is_empty() {
            return if nodes.any(|node| self.kube_proxy_hears(node)) { ZoneSet::default() } else { ZoneSet::ALL };
        }
        let (mut deaf, mut heard) = (ZoneSet::default(), ZoneSet::default());
        let mut asked = vec![0; self.model.cluster.zones.len()];
        for node in nodes {
            let zone = self.cluster.zone_of(node);
            let runs = self.kubelet_runs(node) || self.cluster.nodes[node.index()].has_network();
            if heard.contains(zone) || asked[zone.index()] == ASKED || !runs {
                continue;
            }
            asked[zone.index()] += 1;
            let set = if self.kube_proxy_hears(node) { &mut heard } else { &mut deaf };
            *set = set.with(zone);
        }
        if heard.is_empty() { ZoneSet::ALL } else { deaf.without(heard) }
    }

    /// Other zones reach each other than before, and so do clients and the pods of services. A zone is cut off if users cannot
    /// reach it, or if it reaches fewer than half of the zones that they can.
    pub(crate) fn zones_part_or_meet(&mut self, now: SimTime) {
        let zones: Vec<ZoneId> = (0..self.model.cluster.zones.len() as u8).map(ZoneId).collect();
        let is_open = |zone: &ZoneId| self.zones.passes((Place::Internet(0), *zone));
        let open: Vec<ZoneId> = zones.iter().copied().filter(is_open).collect();
        let reached = |zone: &ZoneId| open.iter().filter(|other| self.zones.reaches(*zone, **other)).count();
        let is_cut_off = |zone: &&ZoneId| !is_open(zone) || 2 * reached(zone) < open.len();
        self.cluster.cut_off = zones.iter().filter(is_cut_off).fold(ZoneSet::default(), |set, zone| set.with(*zone));
        self.cluster.probe.ways_change(now, |from, to| self.zones.reaches(from, to));
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            self.change_pod(now, pod, |_| {});
        }
    }
}
