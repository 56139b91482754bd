//! Causes: references to the timeline event that led to a state. Components keep them to link later events.

use std::num::NonZeroU32;

/// A fact of the timeline, to be named as a cause: its number, from 1 on, so that a [`Cause`] takes no more room than a
/// fact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimelineEventId(NonZeroU32);

#[doc(hidden)]
pub use TimelineEventId as FactId;

impl TimelineEventId {
    /// Its place among the facts.
    pub(crate) fn index(self) -> u32 {
        self.0.get() - 1
    }

    /// The fact at a place.
    pub(crate) fn at(index: u32) -> Self {
        TimelineEventId(NonZeroU32::MIN.saturating_add(index))
    }
}

/// Why something happened: the fact that brought it about, if one did and probes are on. It never decides anything.
pub type Cause = Option<TimelineEventId>;
