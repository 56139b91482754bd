//! Room that Karpenter keeps ready for pods that are not there yet (CapacityBuffers):
//!
//! ```text
//! SizesBuffers, every 30 s -> placeholder pods, which exist in Karpenter's scheduling run only
//!     -> they count as pods without room: a node is launched for those that fit nowhere (karpenter.rs)
//! real pods come: the scheduler knows of no placeholders, and the pods start at once -> 30 s later the room is refilled
//! ```
//!
//! A node on which placeholders count is not empty; all other disruption goes on, and what replaces a node has room for them
//! (disruption.rs).

use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::world::World;
use sim_kernel::SimTime;

impl World {
    /// The capacity buffers follow the size of their workloads, and what they lack is launched.
    pub(crate) fn size_buffers(&mut self, now: SimTime, calendar: &mut Calendar) {
        let again = now + self.model.parameters.karpenter.buffer_interval;
        calendar.schedule(again, Event::Karpenter(KarpenterStep::SizesBuffers));
        if self.autoscaler_acts(now, Scaler::Karpenter) {
            self.cluster.size_buffers(&self.model);
            self.karpenter_hears(now, calendar);
        }
    }
}
