//! Links between causes and effects in the timeline of a run. When a component changes state, it stores the ID of the
//! timeline event that caused the change. Later timeline events can then name that event as their cause.

use std::num::NonZeroU32;

/// The ID of a timeline event. IDs start at 1, so that the `Option` in a [`Cause`] takes no extra memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimelineEventId(NonZeroU32);

impl TimelineEventId {
    /// Returns the event's index in the timeline.
    pub(crate) fn index(self) -> u32 {
        self.0.get() - 1
    }

    /// Returns the ID of the event at `index`.
    pub(crate) fn from_index(index: u32) -> Self {
        TimelineEventId(NonZeroU32::MIN.saturating_add(index))
    }
}

/// The timeline event that caused a component's current state. It is `None` if there is no such event, or if metrics
/// collection is off. Causes appear only in reports and never affect the simulation.
pub type Cause = Option<TimelineEventId>;
