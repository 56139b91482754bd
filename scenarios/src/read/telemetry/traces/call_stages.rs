//! Groups the calls that a service makes for one request into stages. The calls of a stage run in parallel, and the
//! stages run one after another.

/// A time interval in nanoseconds. The start and the end come from the same host's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Interval {
    pub start: u64,
    pub end: u64,
}

impl Interval {
    pub fn new(start: u64, length: u64) -> Interval {
        Interval { start, end: start.saturating_add(length) }
    }

    pub fn length(self) -> u64 {
        self.end - self.start
    }

    pub fn contains(self, inner: Interval) -> bool {
        self.start <= inner.start && inner.end <= self.end
    }

    pub fn overlap(self, other: Interval) -> u64 {
        self.end.min(other.end).saturating_sub(self.start.max(other.start))
    }

    /// Corrects clock skew between hosts: moves this interval by the smallest amount that places it inside `outer`. If
    /// this interval is longer than `outer`, the result starts at the start of `outer`.
    pub fn shifted_into(self, outer: Interval) -> Interval {
        let latest = outer.end.saturating_sub(self.length()).max(outer.start);
        Interval::new(self.start.clamp(outer.start, latest), self.length())
    }
}

/// Groups calls into stages of parallel calls. The calls must be passed in the order of their start times.
#[derive(Default)]
pub(super) struct StageAssigner {
    /// The index and the time interval of the latest stage.
    latest_stage: Option<(u32, Interval)>,
}

impl StageAssigner {
    /// Returns the stage index of the next call.
    ///
    /// The call joins the latest stage if the two overlap for more than half of the shorter one, or if the call ends
    /// before the stage ends. Otherwise, the call starts a new stage. The rule treats a partly overlapping call as
    /// parallel or as sequential, whichever comes closer to the real elapsed time.
    pub fn assign(&mut self, call: Interval) -> u32 {
        let joins =
            |stage: Interval| stage.overlap(call) > stage.length().min(call.length()) / 2 || call.end < stage.end;
        let next = match self.latest_stage {
            Some((stage, period)) if joins(period) => {
                (stage, Interval { start: period.start, end: period.end.max(call.end) })
            }
            Some((stage, _)) => (stage + 1, call),
            None => (0, call),
        };
        self.latest_stage = Some(next);
        next.0
    }
}
