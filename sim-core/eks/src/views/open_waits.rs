//! Waits for a leader or a node that are not over when the run ends: their measures are "never", not the time of those that ended.

use crate::ids::{Component, PodId};
use crate::stations::services::pod::Object;
use crate::world::World;
use sim_kernel::SimTime;
use sim_study::Measure;

impl World {
    /// Counts each such wait up to the end where it is the longest of its measure, and names those measures.
    pub(crate) fn count_open_waits(&self, end: SimTime, measures: &mut [Measure]) -> Vec<String> {
        let leaderless = self.etcd.raft.vacant_since().filter(|_| !self.has_journal());
        let vacant = self.api.leases[Component::ControllerManager.index()].vacant_since();
        let (for_fargate, for_room) = (self.unbound_since(true), self.unbound_since(false));
        // A hundredth of the pods may take longer than the 99th percentile.
        let beyond_p99 = |waiting: &[SimTime], ended: u64| waiting.get((waiting.len() + ended as usize) / 100).copied();
        let waits = [
            ("etcd.election", leaderless.map(|(since, _)| since)),
            ("controllers.failover", vacant.map(|(since, _)| since)),
            ("pods.ready.p99_without_room", beyond_p99(&for_room, self.cluster.scaling.pods_ready())),
            ("fargate.placed.max", for_fargate.first().copied()),
            ("fargate.ready.p99", beyond_p99(&for_fargate, self.cluster.fargate.pods_ready())),
        ];
        let count = |(name, since): (&str, Option<SimTime>)| {
            let lasted = Some(end.saturating_since(since?).as_secs_f64());
            measures.iter_mut().find(|measure| measure.name == name && measure.value <= lasted)?.value = lasted;
            Some(name.to_owned())
        };
        waits.into_iter().filter_map(count).collect()
    }

    /// When the pods were created that wait for Fargate, or for a node of the autoscaler; the oldest first.
    fn unbound_since(&self, of_fargate: bool) -> Vec<SimTime> {
        let pods = (0..).map(PodId).zip(self.cluster.pods.iter());
        let unbound = pods.filter(|(_, pod)| pod.object() == Object::Pending && !pod.is_daemon());
        let waiting = unbound.filter(|(id, pod)| match self.is_for_fargate(*id) {
            true => of_fargate,
            false => !of_fargate && pod.is_unschedulable && self.plan.autoscaler.is_some(),
        });
        let mut since: Vec<SimTime> = waiting.map(|(_, pod)| pod.created).collect();
        since.sort_unstable();
        since
    }
}
