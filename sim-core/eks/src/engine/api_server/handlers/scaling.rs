//! Automatic scaling of a standard control plane:
//!
//! ```text
//! Scaling: evaluate CPU, seats and node count -> undersized, or long oversized -> rolling update to another size
//! ```

use super::rolling_update::ControlPlaneUpdates;
use crate::engine::api_server::fleet::{ApiServerSpec, RollingUpdateReason};
use crate::engine::event::{Calendar, Event};
use crate::engine::settings::control_plane_scaling_step;
use crate::engine::world::World;
use crate::quantity::Tier;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const EVALUATION_OFFSET_STREAM: StreamId = StreamId::new("scaling/phase");

impl World {
    /// Evaluates the load, and scales the control plane if needed. Only the standard tier scales, and only while no
    /// other update is in progress.
    #[cold]
    pub(crate) fn evaluate_control_plane_scaling(&mut self, now: SimTime, calendar: &mut Calendar) {
        calendar.schedule(now + self.model.parameters.scaling.period, Event::Scaling);
        let utilization = self.api.measure_utilization(&self.model.parameters);
        let spec = self.api.fleet.spec();
        if self.api.fleet.roll().is_some() || spec.tier != Tier::Standard {
            return;
        }
        let step_for_nodes = control_plane_scaling_step(&self.model, self.cluster.node_objects());
        let Some(step) =
            self.api.scaling.evaluate(utilization, step_for_nodes, spec.step, &self.model.parameters.scaling)
        else {
            return;
        };
        let (direction, size) = if step > spec.step { ("up", "larger") } else { ("down", "smaller") };
        let subject = u64::from(self.api.fleet.rolls());
        let text = || {
            format!(
                "EKS scales the standard control plane {direction} to match its load and launches {size} API servers"
            )
        };
        let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ControlPlaneScales, subject, text);
        self.start_server_rolling_update(
            now,
            RollingUpdateReason::Scaling,
            ApiServerSpec { step, ..spec },
            cause,
            calendar,
        );
    }
}

impl ControlPlaneUpdates<'_> {
    /// Schedules the first evaluation of control plane scaling, at a random offset within the evaluation period.
    pub(crate) fn start_scaling(&self, calendar: &mut Calendar) {
        let scaling = &self.model.parameters.scaling;
        if scaling.enabled {
            let offset = self.key.draw(EVALUATION_OFFSET_STREAM, 0, 0).uniform();
            calendar.schedule(SimTime::ZERO + scaling.period.scaled(offset), Event::Scaling);
        }
    }
}
