//! Records the start and end of faults in the timeline. Most of these events have the kind `fault/begins` or
//! `fault/ends`.

use crate::cause::Cause;
use crate::engine::event::steps::ControlPlaneProcess;
use crate::engine::faults::messages::{FaultMessages, TimelineMessage};
use crate::engine::faults::state::ActiveFault;
use crate::engine::metrics::timeline::Timeline;
use crate::engine::world::World;
use crate::fault::Effect::*;
use crate::fault::Target;
use crate::model::Model;
use crate::plan::Change;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    fn fault_messages(&self) -> FaultMessages<'_> {
        FaultMessages { model: &self.model, faults: &self.faults, api: &self.api, etcd: &self.etcd }
    }

    /// Records that a fault begins.
    pub(super) fn record_fault_start(&mut self, now: SimTime, fault: &ActiveFault) -> Cause {
        let message = self.fault_messages().start_message(fault)?;
        self.record_fault_event(now, fault, None, message)
    }

    /// Records the end of a fault that has already been removed from the active faults.
    pub(super) fn record_fault_end(&mut self, now: SimTime, fault: &ActiveFault) -> Cause {
        let message = self.fault_messages().end_message(fault)?;
        let cause = match (&fault.target, &fault.effect) {
            (&Target::Zone(zone), Partition | PartitionFromZones | ImpairZoneBoundary { .. }) => {
                self.faults.latest_cause_by_zone[zone.index()]
            }
            _ => fault.cause,
        };
        self.record_fault_event(now, fault, cause, message)
    }

    /// Records a fault's timeline event. If the fault targets a zone or the VPC, later failures in that zone or VPC
    /// refer to this event as their cause.
    fn record_fault_event(
        &mut self,
        now: SimTime,
        fault: &ActiveFault,
        cause: Cause,
        (kind, text): TimelineMessage,
    ) -> Cause {
        match (&fault.target, &fault.effect, &fault.control_plane_processes[..]) {
            (&Target::Zone(zone), Stop | Partition | PartitionFromZones | ImpairZoneBoundary { .. }, _) => {
                self.record_zone_event(now, cause, kind, fault.step_index, zone, || text)
            }
            (Target::Subnets(disruption), ..) => {
                self.record_zone_event(now, cause, kind, fault.step_index, disruption.zone, || text)
            }
            (_, _, &[ControlPlaneProcess::ApiServer(server)]) => self.record_zone_event(
                now,
                cause,
                kind,
                fault.step_index,
                self.api.servers[server.index()].zone,
                || text,
            ),
            (Target::NatGateways(_) | Target::ControlPlaneInterfaces(_) | Target::VpcEndpoint(_), ..) => {
                self.record_vpc_change(now, cause, kind, u64::from(fault.step_index), text)
            }
            _ => self.metrics.timeline.record(now, Weight::Turn, cause, kind, u64::from(fault.step_index), || text),
        }
    }
}

impl Timeline {
    /// Records that a planned fault or change has no effect. `text` gives the reason.
    pub(crate) fn record_step_without_effect(&mut self, now: SimTime, step: u32, text: &str) {
        let text = || text.to_owned();
        self.record(now, Weight::Turn, None, EventKind::FaultNoTarget, u64::from(step), text);
    }

    pub(super) fn record_change(&mut self, model: &Model, now: SimTime, index: u32, change: &Change) {
        self.record(now, Weight::Turn, None, EventKind::ChangeMade, u64::from(index), || model.describe(change));
    }
}
