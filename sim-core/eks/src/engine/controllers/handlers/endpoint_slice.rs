//! The EndpointSlice controller, and the propagation of endpoints to kube-proxy:
//!
//! ```text
//! pod Ready, unready or removed -> watch event -> sync writes each affected slice -> kube-proxies update their rules
//! ```
//!
//! A kube-proxy that cannot reach the API server keeps its old rules.

use crate::api_op::ApiOp;
use crate::engine::cluster::pod::ZoneSet;
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::network::zones::NetworkLocation;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Controller, NodeId, PodId, WorkloadId};
use crate::plan::ZoneId;
use sim_kernel::{SimTime, StreamId};

const ENDPOINT_SLICE_CONTROLLER: Controller = Controller::EndpointSlice;
const PROPAGATION_DELAY_STREAM: StreamId = StreamId::new("pod/endpoint");

/// The maximum number of kube-proxies per zone whose API connection is checked. Checking a few is enough, because a
/// network partition affects all kube-proxies of a zone alike.
const MAX_CHECKED_PROXIES_PER_ZONE: u32 = 50;

impl World {
    /// Notifies the EndpointSlice controller that a pod's readiness has changed.
    pub(crate) fn on_endpoint_changed(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let workload = self.cluster.pods[pod.index()].deployment;
        self.cluster.services[workload.index()].record_pod_change(pod);
        self.notify_controller(now, ENDPOINT_SLICE_CONTROLLER, workload.0, calendar);
    }

    /// Starts the EndpointSlice controller after a leader election. The controller syncs the pod changes that the
    /// previous leader had not written.
    pub(super) fn start_endpoint_slice_controller(&mut self, now: SimTime, calendar: &mut Calendar) {
        for index in 0..self.cluster.services.len() {
            self.cluster.services[index].requeue_unwritten_changes();
            if self.cluster.services[index].has_pending_changes() {
                self.notify_controller(now, ENDPOINT_SLICE_CONTROLLER, index as u32, calendar);
            }
        }
    }

    /// Writes the outdated slices of a Service. Returns whether requests are in flight.
    pub(super) fn sync_endpoint_slices(&mut self, now: SimTime, workload: WorkloadId, calendar: &mut Calendar) -> bool {
        let max_endpoints_per_slice = self.model.parameters.controllers.endpoint_slice_size as u32;
        let slice_count =
            self.cluster.deployments[workload.index()].desired_replicas().div_ceil(max_endpoints_per_slice).max(1);
        let pods = &self.cluster.pods;
        let service = &mut self.cluster.services[workload.index()];
        let writes = service.start_sync(|pod| pods[pod.index()].number() % slice_count);
        let cause = self.cluster.deployments[workload.index()].story;
        for &slice in &writes {
            self.queue_controller_request(now, ApiOp::UpdateEndpointSlice(workload, slice), cause, calendar);
        }
        !writes.is_empty()
    }

    /// Applies a committed EndpointSlice update. For each changed pod, schedules the time at which kube-proxies update
    /// their rules.
    pub(super) fn on_endpoint_slice_updated(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        slice: u32,
        calendar: &mut Calendar,
    ) {
        for pod in self.cluster.services[workload.index()].record_slice_written(slice) {
            let is_excluded = self.network.zonal_shift().excludes_endpoint(&self.model, &self.cluster, pod)
                || self.controllers.is_inactive_blue_green_pod(&self.cluster.pods[pod.index()]);
            let shared_key = self.controllers.blue_green_switch_random_key(workload);
            let state = &mut self.cluster.pods[pod.index()];
            state.is_left_out = is_excluded;
            let step = if state.is_ready() && !is_excluded { PodStep::Published } else { PodStep::Withdrawn };
            let own_key = (state.entity(), state.next_draw());
            let (entity, ordinal) = shared_key.unwrap_or(own_key);
            let mut draw = self.key.draw(PROPAGATION_DELAY_STREAM, entity, ordinal);
            let propagation = self.model.parameters.pod.endpoint_propagation.duration(&mut draw);
            calendar.schedule(now + propagation, Event::Pod(pod, state.generation(), step));
            self.traffic_link().sync_endpoint(now, pod);
        }
    }

    /// Handles the response to a slice update.
    pub(super) fn on_endpoint_slice_response(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        let service = &mut self.cluster.services[workload.index()];
        if service.finish_request(succeeded) {
            let succeeded = service.has_succeeded();
            self.finish_controller_sync(now, ENDPOINT_SLICE_CONTROLLER, workload.0, succeeded, calendar);
        }
    }

    /// Updates the kube-proxy rules for a pod, except in zones where no kube-proxy receives updates.
    pub(crate) fn update_kube_proxy_rules(&mut self, now: SimTime, pod: PodId) {
        let stale = self.zones_without_endpoint_updates();
        if !stale.is_empty() {
            self.controllers.unpropagated_endpoint_changes.push((stale, pod));
        }
        if stale != ZoneSet::ALL {
            self.update_pod(now, pod, |pod| pod.sync_proxy_rules(stale));
            self.cluster.pods.free_if_removed(pod);
        }
    }

    /// Applies the endpoint changes that the kube-proxies in the zone of `node` have missed. Does nothing if the
    /// kube-proxy on `node` is still disconnected.
    pub(crate) fn resync_kube_proxy_rules(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.controllers.unpropagated_endpoint_changes.is_empty() || !self.is_kubelet_watching(node) {
            return;
        }
        let zone = self.cluster.zone_of(node);
        let missed = self.controllers.unpropagated_endpoint_changes.extract_if(.., |(stale, _)| stale.contains(zone));
        let mut due = now;
        for (_, pod) in missed {
            due += self.model.parameters.kubelet.pod_pace;
            calendar.schedule(due, Event::Pod(pod, self.cluster.pods[pod.index()].generation(), PodStep::Withdrawn));
        }
    }

    /// Returns whether a node's kube-proxy receives updates. If the kubelet is running, kube-proxy counts as connected
    /// whenever the kubelet's watch is open. If the kubelet is not running, kube-proxy needs a network path to a
    /// healthy API server.
    pub(crate) fn is_kube_proxy_connected(&self, node: NodeId) -> bool {
        if self.clients.is_kubelet_running(node) {
            return self.is_kubelet_watching(node);
        }
        let zone = self.cluster.zone_of(node);
        let serves_watches = |id: ApiServerId| {
            let server = &self.api.servers[id.index()];
            server.is_up() && !self.api.servers_with_stale_cache.contains(&id) && self.zones.reaches(zone, server.zone)
        };
        self.cluster.nodes[node.index()].has_network()
            && !self.faults.is_node_isolated(node)
            && self.api.server_ids().any(serves_watches)
    }

    /// Returns the zones whose kube-proxies receive no updates. Unless a zone is partitioned, the result is either all
    /// zones or no zone.
    fn zones_without_endpoint_updates(&self) -> ZoneSet {
        let mut nodes = (0..self.cluster.node_count()).map(NodeId);
        if self.zones.partitioned_zones().is_empty() {
            return if nodes.any(|node| self.is_kube_proxy_connected(node)) { ZoneSet::NONE } else { ZoneSet::ALL };
        }
        let (mut stale, mut connected) = (ZoneSet::NONE, ZoneSet::NONE);
        let mut checked = vec![0; self.model.cluster.zones.len()];
        for node in nodes {
            let zone = self.cluster.zone_of(node);
            let is_running = self.clients.is_kubelet_running(node) || self.cluster.nodes[node.index()].has_network();
            if connected.contains(zone) || checked[zone.index()] == MAX_CHECKED_PROXIES_PER_ZONE || !is_running {
                continue;
            }
            checked[zone.index()] += 1;
            if self.is_kube_proxy_connected(node) {
                connected = connected.with(zone);
            } else {
                stale = stale.with(zone);
            }
        }
        if connected.is_empty() { ZoneSet::ALL } else { stale.without(connected) }
    }

    /// Recomputes the partitioned zones after a change of connectivity. A zone counts as partitioned if it is
    /// unreachable from the internet. It also counts as partitioned if it can reach fewer than half of the zones that
    /// are reachable from the internet.
    pub(crate) fn on_zone_connectivity_changed(&mut self, now: SimTime) {
        let zones: Vec<ZoneId> = (0..self.model.cluster.zones.len() as u8).map(ZoneId).collect();
        let is_reachable_from_internet = |zone: &ZoneId| self.zones.passes((NetworkLocation::Internet(0), *zone));
        let reachable_zones: Vec<ZoneId> = zones.iter().copied().filter(is_reachable_from_internet).collect();
        let reached_zone_count =
            |zone: &ZoneId| reachable_zones.iter().filter(|other| self.zones.reaches(*zone, **other)).count();
        let is_cut_off =
            |zone: &&ZoneId| !is_reachable_from_internet(zone) || 2 * reached_zone_count(zone) < reachable_zones.len();
        let partitioned = zones.iter().filter(is_cut_off).fold(ZoneSet::NONE, |set, zone| set.with(*zone));
        self.zones.set_partitioned_zones(partitioned);
        self.metrics.cluster_mut().set_zone_reachability(now, |from, to| self.zones.reaches(from, to));
        // An empty change makes `update_pod` find out again whether the pod is cut off.
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            self.update_pod(now, pod, |_| {});
        }
        self.update_failed_zones(now);
    }

    /// Tells the service graph which zones are partitioned or have no power.
    pub(crate) fn update_failed_zones(&mut self, now: SimTime) {
        let zones = (0..self.model.cluster.zones.len() as u8).map(ZoneId);
        let without_power = zones.filter(|zone| !self.zones.has_power(*zone));
        let failed = without_power.fold(self.zones.partitioned_zones(), ZoneSet::with);
        self.zones.set_failed_zones(failed);
        let (collector, workloads) = self.metrics.service_graph_and_workloads(&self.cluster, &self.zones);
        collector.on_failed_zones_changed(now, workloads);
    }
}
