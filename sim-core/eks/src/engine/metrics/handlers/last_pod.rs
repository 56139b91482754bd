//! Which pod a recovery waits for, and how far it has come.

use crate::engine::cluster::pod::Pod;
use crate::engine::metrics::recovery::Wait;
use crate::engine::world::World;
use crate::record::{LastPod, told_workloads, workload_measures_of};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

impl World {
    /// The pod that the longest wait of each kind ended with, by the name of its measure. If the wait is not over when the run
    /// ends, the pod that has waited longest.
    pub(crate) fn last_pods(&self, end: SimTime) -> BTreeMap<String, LastPod> {
        let of_all = [("workload.recovery".to_owned(), Wait::Recovery), ("workload.growth".to_owned(), Wait::Growth)];
        let own = told_workloads(&self.model).into_iter().map(|(index, name)| {
            let [_, recovery, ..] = workload_measures_of(&name);
            (recovery, Wait::RecoveryOf(index))
        });
        let last = |(measure, wait): (String, Wait)| {
            let is_unfinished = self.cluster.probe.unfinished().contains(&measure);
            let waiting = if is_unfinished { self.still_waiting(wait, end) } else { None };
            Some((measure, waiting.or_else(|| self.cluster.last_pods.get(&wait).cloned())?))
        };
        of_all.into_iter().chain(own).filter_map(last).collect()
    }

    /// The oldest pod that a wait lacks when the run ends.
    fn still_waiting(&self, wait: Wait, end: SimTime) -> Option<LastPod> {
        let since = self.cluster.probe.longest_since(wait, end)?;
        let is_meant = |index: usize| !matches!(wait, Wait::RecoveryOf(workload) if workload != index);
        let misses = |pod: &&Pod| {
            is_meant(pod.deployment.index()) && pod.is_served() && pod.is_active() && !pod.standing().serving
        };
        let missing = self.cluster.pods.iter().filter(misses).count() as u32;
        let first = self.cluster.pods.iter().filter(misses).min_by_key(|pod| (pod.created, pod.entity()));
        let none = || {
            // No controller has created a pod in the place of a lost one.
            let mut workloads = self.cluster.deployments.iter().enumerate();
            let (index, of) = workloads.find(|(index, of)| is_meant(*index) && of.serving < of.wanted())?;
            Some(LastPod {
                missing: of.wanted() - of.serving,
                ..LastPod::of(self.model.workload_full_name(index), since)
            })
        };
        first.map(|pod| LastPod { missing, ..self.way_of(pod, since) }).or_else(none)
    }

    /// How far a pod has come that is missed since a time.
    pub(crate) fn way_of(&self, pod: &Pod, since: SimTime) -> LastPod {
        let reached = |at: SimTime| (at > SimTime::ZERO).then_some(at);
        LastPod {
            created: Some(pod.created),
            bound: reached(pod.way.bound),
            starts: reached(pod.way.starts),
            runs: reached(pod.way.runs),
            images: pod.pulled,
            story: pod.story.map(|fact| fact.index()),
            kept_by: pod.way.kept_by.map(|fact| fact.index()),
            ..LastPod::of(self.model.workload_full_name(pod.deployment.index()), since)
        }
    }
}
