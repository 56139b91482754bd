//! Bursts of failed requests, as the clients of one source see them.

use crate::cause::Cause;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::{Failure, ServiceId};
use std::collections::{BTreeMap, BTreeSet};

/// Why requests fail, and at which service.
pub(crate) type Kind = (sim_traffic::Cause, ServiceId);

/// What has been seen of a source's failures.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bursts {
    /// Whether the timeline has the source's spike or ramp.
    pub surge_is_noted: bool,
    failed: u64,
    counts: BTreeMap<Kind, u64>,
    /// The first fact about each kind.
    facts: BTreeMap<Kind, Cause>,
    /// The kinds in the present burst, its first fact, and its latest failure.
    present: BTreeSet<Kind>,
    story: Cause,
    latest: SimTime,
}

impl Bursts {
    /// Whether a burst is under way.
    pub fn lasts(&self) -> bool {
        !self.present.is_empty()
    }

    /// The kinds of failure since the last call that are new to the present burst, given all failures so far.
    pub fn new_failures(&mut self, now: SimTime, all: impl Iterator<Item = (Failure, u64)> + Clone) -> Vec<Kind> {
        let failed = all.clone().map(|(_, count)| count).sum();
        if std::mem::replace(&mut self.failed, failed) == failed {
            return Vec::new();
        }
        self.latest = now;
        let before = std::mem::take(&mut self.counts);
        all.for_each(|(failure, count)| *self.counts.entry((failure.cause, failure.at)).or_default() += count);
        let grown = self.counts.iter().filter(|(kind, count)| before.get(kind) != Some(count));
        grown.map(|(kind, _)| *kind).filter(|kind| self.present.insert(*kind)).collect()
    }

    /// The timeline has a fact about a kind.
    pub fn is_noted(&mut self, kind: Kind, fact: Cause) {
        self.facts.entry(kind).or_insert(fact);
        self.story = self.story.or(fact);
    }

    /// The first fact about a kind.
    pub fn fact(&self, kind: Kind) -> Cause {
        self.facts.get(&kind).copied().flatten()
    }

    /// Ends the present burst if nothing has failed for `quiet`, and returns its first fact.
    pub fn ends(&mut self, now: SimTime, quiet: SimDuration) -> Option<Cause> {
        (self.lasts() && self.latest + quiet <= now).then(|| {
            self.present.clear();
            self.story.take()
        })
    }
}
