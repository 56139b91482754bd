//! Finds the milestones and their stages among the transitions of a drill or of a simulated run. Both go through the
//! same code, so that their transitions are filtered by the same rules.

use super::milestones::{Milestone, is_pod_startup, rule_of};
use sim_eks::recorder::Occurrence;
use sim_eks::recorder::Transition::{self, *};
use sim_kernel::CompactSort;
use std::collections::{BTreeMap, BTreeSet};

/// Kubernetes rounds its timestamps down to this many seconds, so a cause can seem to follow its effect.
pub(super) const RESOLUTION_S: f64 = 1.0;

/// The transitions that belong to a drill or a run, in time order. Times are in seconds since the fault.
pub(super) struct Timeline {
    occurrences: Vec<Occurrence>,
    /// The time from the fault to the end of the scenario.
    pub length_s: f64,
    pub has_node_autoscaler: bool,
}

/// The period from a milestone's last prerequisite to the milestone.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stage {
    /// The transition that starts the stage, or `None` for the fault.
    pub after: Option<Transition>,
    pub from_s: f64,
    pub to_s: f64,
}

impl Stage {
    pub fn duration_s(self) -> f64 {
        self.to_s - self.from_s
    }
}

impl Timeline {
    /// Creates a timeline of the failed nodes, the new nodes and the replacement pods, from the fault to the end of the
    /// scenario. It keeps only the first occurrence of each transition for each object.
    pub fn new(all: &[Occurrence], [fault_s, end_s]: [f64; 2], has_node_autoscaler: bool) -> Timeline {
        let during = all.iter().filter(|found| (fault_s.floor()..=end_s).contains(&found.at_s));
        let mut during: Vec<&Occurrence> = during.collect();
        during.compact_sort_by(|a, b| a.at_s.total_cmp(&b.at_s));
        let mut seen = BTreeSet::new();
        during.retain(|&found| found.transition == RequestFailed || seen.insert((found.transition, &found.object)));
        let has = |transition: Transition, found: &Occurrence| seen.contains(&(transition, &found.object));
        let has_failed_nodes = during.iter().any(|found| found.transition == NodeNotReady);
        let replacements = replacement_pods(&during);
        let belongs = |found: &Occurrence| match found.transition {
            NodeReady => has(NodeRegistered, found),
            NodeDeleted => has(NodeNotReady, found) || !has_failed_nodes,
            other => !is_pod_startup(other) || replacements.contains(found.object.as_str()),
        };
        let since_fault = |found: &Occurrence| Occurrence { at_s: (found.at_s - fault_s).max(0.0), ..found.clone() };
        let occurrences = during.iter().copied().filter(|found| belongs(found)).map(since_fault).collect();
        Timeline { occurrences, length_s: end_s - fault_s, has_node_autoscaler }
    }

    pub fn occurrences_of(&self, transition: Transition) -> impl DoubleEndedIterator<Item = &Occurrence> {
        self.occurrences.iter().filter(move |found| found.transition == transition)
    }

    pub fn transitions(&self) -> BTreeSet<Transition> {
        self.occurrences.iter().map(|found| found.transition).collect()
    }

    /// Returns a milestone's stage, or `None` if the milestone is not reached. Only the `usable` transitions can start
    /// a stage.
    pub fn stage(&self, milestone: &Milestone, usable: &BTreeSet<Transition>) -> Option<Stage> {
        let count = |transition| self.occurrences_of(transition).count();
        if milestone.transition == PodScheduled && count(PodScheduled) < count(PodCreated) {
            return None;
        }
        let mut all = self.occurrences_of(milestone.transition);
        let end = if milestone.is_last { all.next_back() } else { all.next() }?;
        let (mut stage, mut visited) = (Stage { after: None, from_s: 0.0, to_s: end.at_s }, vec![end.transition]);
        let mut pending = if milestone.starts_at_fault() { Vec::new() } else { self.waits_for(end.transition) };
        while let Some(transition) = pending.pop() {
            if visited.contains(&transition) {
                continue;
            }
            visited.push(transition);
            match self.predecessor(transition, end, milestone.is_last).filter(|_| usable.contains(&transition)) {
                Some(at_s) if at_s < stage.from_s => {}
                Some(at_s) => (stage.after, stage.from_s) = (Some(transition), at_s.min(end.at_s)),
                None => pending.extend(self.waits_for(transition)),
            }
        }
        Some(stage)
    }

    /// Returns the transitions that may come before `transition` in this cluster.
    pub fn waits_for(&self, transition: Transition) -> Vec<Transition> {
        let is_independent = transition == InstanceLaunched && !self.has_node_autoscaler;
        if is_independent { Vec::new() } else { rule_of(transition).waits_for.to_vec() }
    }

    /// Returns the time of the `transition` that `end` waited for. If both are pod startup steps, they must belong to
    /// the same pod.
    fn predecessor(&self, transition: Transition, end: &Occurrence, is_last: bool) -> Option<f64> {
        let is_same_pod = is_pod_startup(transition) && is_pod_startup(end.transition);
        let mut earlier = self
            .occurrences_of(transition)
            .filter(|found| found.at_s <= end.at_s + RESOLUTION_S && (!is_same_pod || found.object == end.object));
        let found = if is_last { earlier.next_back() } else { earlier.next() };
        found.map(|found| found.at_s)
    }
}

/// Returns the new pods that replace lost ones: if an owner lost N pods, its first N new pods. This excludes the pods
/// of a rollout or scale-up during the drill, and pods created before the first loss. If no pod is known to be lost,
/// all new pods count.
fn replacement_pods<'a>(occurrences: &[&'a Occurrence]) -> BTreeSet<&'a str> {
    let mut lost: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let is_loss = |found: &Occurrence| matches!(found.transition, PodLost | PodEvicted);
    let earliest_s =
        occurrences.iter().find(|found| is_loss(found)).map_or(f64::MIN, |found| found.at_s - RESOLUTION_S);
    for found in occurrences.iter().filter(|found| is_loss(found)) {
        lost.entry(found.owner()).or_default().insert(&found.object);
    }
    let mut replacements = BTreeSet::new();
    for &found in occurrences.iter().filter(|found| found.transition == PodCreated && found.at_s >= earliest_s) {
        if lost.is_empty() || lost.get_mut(found.owner()).and_then(BTreeSet::pop_first).is_some() {
            replacements.insert(found.object.as_str());
        }
    }
    replacements
}
