//! The timeline: what happened, and because of what. Equal facts under one cause are counted, not listed.

pub use crate::cause::{Cause, FactId};
use crate::record::{Fact, Record, Weight};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// What makes facts equal: their cause, whom they concern, and their kind. The numbers are compared first: they are quicker.
type Sameness = (Cause, u64, &'static str);

/// The facts of a run.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    off: bool,
    facts: Vec<Fact>,
    last_of: BTreeMap<Sameness, FactId>,
    dropped: u64,
}

impl Timeline {
    /// A timeline that keeps facts, or none at all.
    pub fn new(off: bool) -> Self {
        Timeline { off, ..Timeline::default() }
    }

    /// Notes a fact. One of the same kind, subject and cause is counted with the first; `text` is asked for only once.
    /// A turn that has another text, such as other numbers, is a fact of its own.
    ///
    /// `kind` is a short constant such as `node/not-ready`; `subject` tells those of a kind apart (a zone, a member).
    pub fn note(
        &mut self,
        now: SimTime,
        weight: Weight,
        cause: Cause,
        kind: &'static str,
        subject: u64,
        text: impl FnOnce() -> String,
    ) -> Cause {
        if self.off {
            return None;
        }
        let is_full = self.facts.len() >= Record::FACTS_MAX;
        let key = (cause, subject, kind);
        let known = self.last_of.get(&key).copied();
        if let Some(known) = known.filter(|_| weight < Weight::Turn || is_full) {
            return Some(self.count(now, known));
        }
        if is_full {
            self.dropped += 1;
            return cause;
        }
        let text = text();
        if let Some(known) = known.filter(|known| self.facts[known.index() as usize].text == text) {
            return Some(self.count(now, known));
        }
        let (id, of) = (self.facts.len() as u32, cause.map(FactId::index));
        let kind = kind.to_owned();
        self.facts.push(Fact { id, cause: of, first: now, last: now, count: 1, kind, text, weight });
        let id = FactId::at(id);
        self.last_of.insert(key, id);
        Some(id)
    }

    fn count(&mut self, now: SimTime, known: FactId) -> FactId {
        let fact = &mut self.facts[known.index() as usize];
        fact.count += 1;
        fact.last = now;
        known
    }

    /// When the newest fact first happened.
    pub(crate) fn newest(&self) -> SimTime {
        self.facts.last().map_or(SimTime::ZERO, |fact| fact.first)
    }

    /// The number of facts so far.
    pub(crate) fn count_of_facts(&self) -> usize {
        self.facts.len()
    }

    /// The fact at an index, if there is one yet.
    pub(crate) fn fact_at(&self, index: usize) -> Cause {
        self.facts.get(index).map(|fact| FactId::at(fact.id))
    }

    /// How much the latest fact of one of these kinds about a subject weighs.
    pub fn weight_of_latest(&self, subject: u64, kinds: &[&str]) -> Option<Weight> {
        let all = self.last_of.iter().filter(|((_, of, kind), _)| *of == subject && kinds.contains(kind));
        let latest = all.map(|(_, id)| *id).max_by_key(|id| (self.facts[id.index() as usize].last, *id))?;
        Some(self.facts[latest.index() as usize].weight)
    }

    /// The facts in the order of their first occurrence, and how many did not fit.
    pub fn into_facts(self) -> (Vec<Fact>, u64) {
        (self.facts, self.dropped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    #[test]
    fn equal_facts_under_one_cause_are_counted() {
        let mut timeline = Timeline::new(false);
        let power = timeline.note(SimTime::ZERO, Weight::Turn, None, "zone/dark", 0, || "zone a lost power".to_owned());
        for second in 1..=3 {
            let now = SimTime::ZERO + SimDuration::from_secs(second);
            timeline.note(now, Weight::Step, power, "node/not-ready", 0, || "node NotReady".to_owned());
        }
        timeline.note(SimTime::ZERO, Weight::Step, None, "node/not-ready", 0, || "node NotReady".to_owned());
        let (facts, dropped) = timeline.into_facts();
        assert_eq!(
            facts.iter().map(|fact| (fact.count, fact.cause)).collect::<Vec<_>>(),
            [(1, None), (3, Some(0)), (1, None)]
        );
        assert_eq!((facts[1].last.as_nanos(), dropped), (3_000_000_000, 0));
    }

    #[test]
    fn the_latest_fact_of_a_subject_has_its_weight() {
        let mut timeline = Timeline::new(false);
        let kinds = ["zone/full", "zone/partial"];
        for (second, weight, subject, kind) in
            [(1, Weight::Step, 0, kinds[0]), (2, Weight::Detail, 0, kinds[1]), (3, Weight::Turn, 1, kinds[0])]
        {
            let now = SimTime::ZERO + SimDuration::from_secs(second);
            timeline.note(now, weight, None, kind, subject, || kind.to_owned());
        }
        assert_eq!(
            [0, 1, 2].map(|zone| timeline.weight_of_latest(zone, &kinds)),
            [Some(Weight::Detail), Some(Weight::Turn), None]
        );
    }

    #[test]
    fn a_turn_with_other_numbers_is_another_fact() {
        let mut timeline = Timeline::new(false);
        for nodes in [6, 6, 9] {
            timeline.note(SimTime::ZERO, Weight::Turn, None, "group/scaled", 0, || format!("{nodes} nodes are wanted"));
        }
        let (facts, _) = timeline.into_facts();
        let told: Vec<_> = facts.iter().map(|fact| (fact.text.as_str(), fact.count)).collect();
        assert_eq!(told, [("6 nodes are wanted", 2), ("9 nodes are wanted", 1)]);
    }
}
