//! A zonal shift of the cluster (Amazon Application Recovery Controller):
//!
//! ```text
//! manual shift, or autoshift some minutes after a zone fault
//!     -> the zone's nodes are cordoned; their pods keep running
//!     -> managed node groups launch only in other zones and suspend rebalancing
//!     -> EKS Auto Mode, and Karpenter if configured, launch and terminate nothing in the zone
//!     -> EndpointSlices omit the zone's endpoints, unless a Service has no others
//! the shift expires or the zone recovers -> all of this is reverted
//! ```
//!
//! Fargate and the control plane are unaffected. The `traffic` component shifts the applications' load balancers.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Instance;
use crate::engine::cluster::pod::Pod;
use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::ActiveFault;
use crate::engine::metrics::Metrics;
use crate::engine::network::state::Network;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const AUTOSHIFT_DELAY_STREAM: StreamId = StreamId::new("zonal-shift/noticed");
const KARPENTER_POLL_STREAM: StreamId = StreamId::new("zonal-shift/heard");

impl World {
    /// Starts a manual zonal shift away from a zone.
    pub(crate) fn start_zonal_shift(&mut self, now: SimTime, step: u32, zone: ZoneId, calendar: &mut Calendar) {
        let before = self.network.zonal_shift.away_from();
        if !self.network.zonal_shift.start_manual_shift(zone, step) {
            return self.metrics.timeline.record_step_without_effect(
                now,
                step,
                "zonal shift is rejected: another shift is already active",
            );
        }
        self.apply_zonal_shift(now, before, None, calendar);
    }

    /// Ends the manual zonal shift that the scenario step `step` started.
    pub(crate) fn end_zonal_shift(&mut self, now: SimTime, step: u32, calendar: &mut Calendar) {
        let before = self.network.zonal_shift.away_from();
        self.network.zonal_shift.end_manual_shift(step);
        self.apply_zonal_shift(now, before, None, calendar);
    }

    /// Starts an autoshift if `zone` is impaired, or ends the zone's autoshift if the zone has recovered.
    #[cold]
    pub(crate) fn handle_autoshift_event(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        let before = self.network.zonal_shift.away_from();
        self.network.zonal_shift.update_autoshift(zone);
        self.apply_zonal_shift(now, before, self.faults.latest_cause_by_zone[zone.index()], calendar);
    }

    /// Updates nodes, endpoints and Karpenter after a zonal shift has started or ended. `before` is the zone that the
    /// cluster was shifted away from until this change, if any.
    fn apply_zonal_shift(&mut self, now: SimTime, before: Option<ZoneId>, cause: Cause, calendar: &mut Calendar) {
        let after = self.network.zonal_shift.away_from();
        if before == after {
            return;
        }
        let distribution = &self.model.parameters.karpenter.zonal_shift_look;
        let poll_delay = distribution.duration(&mut self.key.draw(KARPENTER_POLL_STREAM, now.as_nanos(), 0));
        calendar.schedule(now + poll_delay, Event::Karpenter(KarpenterStep::HearsOfShift));
        if let Some(zone) = before {
            let recorded = self.record_zonal_shift(
                now,
                zone,
                cause.or(self.network.zonal_shift.story),
                EventKind::GroupShiftEnds,
                "ends: traffic returns to",
            );
            for node in self.network.zonal_shift.take_cordoned_nodes() {
                self.queue_controller_request(now, ApiOp::UncordonNode(node), recorded, calendar);
            }
            self.resync_zone_endpoints(now, zone, calendar);
        }
        if let Some(zone) = after {
            self.record_zonal_shift(now, zone, cause, EventKind::GroupShift, "begins: traffic moves away from");
            for node in (0..self.cluster.node_count()).map(NodeId) {
                self.cordon_for_zonal_shift(now, node, calendar);
            }
            self.resync_zone_endpoints(now, zone, calendar);
        }
    }

    fn record_zonal_shift(&mut self, now: SimTime, zone: ZoneId, cause: Cause, kind: EventKind, action: &str) -> Cause {
        let name = self.model.zone_name(zone);
        let message = || format!("the cluster's zonal shift {action} {name}");
        let recorded = self.metrics.timeline.record(now, Weight::Turn, cause, kind, zone, message).or(cause);
        self.network.zonal_shift.story = recorded;
        recorded
    }

    /// Cordons a node if a zonal shift is moving traffic away from its zone, unless the node is already unschedulable.
    pub(crate) fn cordon_for_zonal_shift(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.nodes[node.index()];
        let is_schedulable = state.ready().is_some()
            && state.instance() != Instance::Terminated
            && !state.is_cordoned_or_out_of_service();
        if is_schedulable && self.network.zonal_shift.away_from() == Some(state.zone) && !self.cluster.is_micro_vm(node)
        {
            self.network.zonal_shift.record_cordon(node);
            self.queue_controller_request(now, ApiOp::CordonNode(node), self.network.zonal_shift.story, calendar);
        }
    }

    /// Resyncs the EndpointSlices of the Services that have pods in a zone.
    fn resync_zone_endpoints(&mut self, now: SimTime, zone: ZoneId, calendar: &mut Calendar) {
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            let state = &self.cluster.pods[pod.index()];
            if state.is_ready()
                && state.is_service_endpoint()
                && state.node.is_some_and(|node| self.cluster.zone_of(node) == zone)
            {
                self.on_endpoint_changed(now, pod, calendar);
            }
        }
    }
}

impl Network {
    /// Schedules the start or end of an autoshift. AWS reacts some minutes after a zone-wide fault starts or ends.
    pub(crate) fn schedule_autoshift(
        &mut self,
        model: &Model,
        key: RunKey,
        now: SimTime,
        fault: &ActiveFault,
        is_fault_start: bool,
        calendar: &mut Calendar,
    ) {
        use Effect::{ImpairZoneBoundary, Partition, PartitionFromZones, Stop};
        let (&Target::Zone(zone), Stop | Partition | PartitionFromZones | ImpairZoneBoundary { .. }) =
            (&fault.target, &fault.effect)
        else {
            return;
        };
        if !model.cluster.zonal_shift || !model.parameters.zonal_shift.autoshift {
            return;
        }
        let step = fault.step_index;
        let parameters = &model.parameters.zonal_shift;
        let distribution = if is_fault_start { &parameters.detection } else { &parameters.recovery };
        let delay =
            distribution.duration(&mut key.draw(AUTOSHIFT_DELAY_STREAM, u64::from(step), u64::from(is_fault_start)));
        match is_fault_start {
            true => self.zonal_shift.add_zone_fault(zone, step),
            false => self.zonal_shift.remove_zone_fault(step),
        }
        calendar.schedule(now + delay, Event::Autoshift(zone));
    }
}

impl Metrics {
    /// Marks a workload's scale-up as finished if every desired replica is either serving, or is Ready but removed from
    /// the endpoints by a zonal shift. A scale-up cannot make the removed pods serve, so it does not wait for them.
    pub(crate) fn finish_scale_up_during_zonal_shift(
        &mut self,
        network: &Network,
        cluster: &ClusterState,
        now: SimTime,
        workload: WorkloadId,
    ) {
        let Some(avoided_zone) = network.zonal_shift.away_from() else { return };
        if !self.cluster().is_scaling_up(workload) {
            return;
        }
        let is_shifted_away = |pod: &&Pod| {
            pod.deployment == workload
                && pod.is_ready()
                && !pod.endpoint_status().listed
                && pod.node.is_some_and(|node| cluster.zone_of(node) == avoided_zone)
        };
        let shifted_away = cluster.pods.iter().filter(is_shifted_away).count() as u32;
        let deployment = &cluster.deployments[workload.index()];
        if deployment.serving + shifted_away >= deployment.desired_replicas() {
            self.cluster_mut().finish_scale_up(now, workload);
        }
    }
}
