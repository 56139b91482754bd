//! A node whose disk a fault has filled:
//!
//! ```text
//! too little free -> the kubelet's next look -> DiskPressure at its next report -> tainted: no new pods
//!                          ^--- cleaned up <- evicts the pod of the lowest priority, which frees nothing
//! enough free for 5 min -> the next look -> its next report: the taint goes
//! ```

use crate::cause::Cause;
use crate::engine::cluster::node::Instance;
use crate::engine::event::{Calendar, Event};
use crate::engine::kubelet::memory::Watch;
use crate::engine::scheduler::framework::disk_pressure;
use crate::engine::world::World;
use crate::fault::Effect;
use crate::ids::NodeId;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Sets the kubelet's next look: when the last evicted pod is cleaned up, or else on its round.
    pub(crate) fn await_disk_look(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let round = self.look_from(node, SimTime::from_nanos(now.as_nanos() + 1));
        let look = self.disk(node).cleaned_up.filter(|at| *at > now).unwrap_or(round);
        calendar.schedule(look, Event::Disk(node, self.disk(node).awaits(Some(look))));
    }

    #[cold]
    pub(crate) fn kubelet_looks_at_disk(&mut self, now: SimTime, node: NodeId, turn: u32, calendar: &mut Calendar) {
        if !self.disk(node).rings(turn) || self.cluster.nodes[node.index()].instance() == Instance::Terminated {
            return;
        }
        let (full, transition) = (self.why_disk_is_full(node), self.model.parameters.eviction.transition);
        if self.kubelet_runs(node) {
            if self.disk(node).looks(now, full.is_some(), transition).is_some() {
                self.disk_pressure_changes(now, node, full, calendar);
            }
            if full.is_some() {
                self.evict_for_disk(now, node, calendar);
            }
        }
        if full.is_some() || self.disk(node).last_short.is_some() {
            self.await_disk_look(now, node, calendar);
        }
    }

    /// The status of a node is in the API. While that says DiskPressure, a taint keeps new pods away.
    pub(crate) fn disk_is_told(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        match self.faults.disks.get_mut(&node).and_then(Watch::tells) {
            Some(true) => self.cluster.placement.taint(node, disk_pressure()),
            Some(false) => self.taint_is_removed(now, node, &disk_pressure(), calendar),
            None => {}
        }
    }

    fn disk_pressure_changes(&mut self, now: SimTime, node: NodeId, full: Option<Cause>, calendar: &mut Calendar) {
        let (cause, kind, text) = match full {
            Some(cause) => (cause, EventKind::DiskPressure, "node reports DiskPressure and accepts no new pods"),
            None => (self.disk(node).story, EventKind::DiskRelief, "node no longer reports DiskPressure"),
        };
        let story = self.metrics.timeline.record(now, Weight::Step, cause, kind, (), || text.to_owned());
        self.disk(node).story = story;
        self.status_differs(now, node, story, calendar);
    }

    fn evict_for_disk(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some(victim) = self.evictable(node).into_iter().min_by_key(|tenant| tenant.priority) else { return };
        let (workload, cause) = (self.cluster.pods[victim.pod.index()].deployment, self.disk(node).story);
        let text = || {
            format!("kubelet evicts {} pod: the node is low on disk space", self.model.workload_name(workload.index()))
        };
        let story = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::DiskEvicted, workload, text);
        self.disk(node).cleaned_up = Some(self.kubelet_evicts(now, victim.pod, story, calendar));
    }

    /// The fault that leaves less free than the kubelet wants, if one does.
    fn why_disk_is_full(&self, node: NodeId) -> Option<Cause> {
        let wanted = self.model.parameters.eviction.disk_free;
        let fills = |effect: &Effect| matches!(effect, Effect::FillDisk(used) if used + wanted > 1.0);
        self.faults_on_node(node).find(|fault| fills(&fault.effect)).map(|fault| fault.cause)
    }

    fn disk(&mut self, node: NodeId) -> &mut Watch {
        self.faults.disks.entry(node).or_default()
    }
}
