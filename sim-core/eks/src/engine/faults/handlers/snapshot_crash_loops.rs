//! Pods that do not become Ready in the cluster snapshot. Whatever the reason, they are simulated as crash loops.

use crate::engine::event::Calendar;
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::fault::{Effect, Fault, Target};
use crate::ids::{NodeId, PodId};
use crate::plan::PodChoice;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// The placeholder for `ActiveFault::step_index` in a fault that comes from the cluster snapshot instead of the plan.
/// Such a fault never ends.
pub(super) const SNAPSHOT_FAULT_STEP_INDEX: u32 = u32::MAX;

impl World {
    /// Starts a permanent crash loop for each pod that does not become Ready in the cluster snapshot. If such a pod
    /// is replaced, the new pod is healthy.
    pub(crate) fn start_snapshot_crash_loops(&mut self, calendar: &mut Calendar) {
        let model = self.model.clone();
        let mut crashing = model.objects.pods.iter().filter(|pod| pod.is_crash_looping).peekable();
        if crashing.peek().is_none() {
            return;
        }
        let with_name =
            |node| Some((model.objects.nodes[self.scheduler.index_in_cluster_dump(node)?].name.as_str(), node));
        let nodes_by_name: BTreeMap<&str, NodeId> =
            (0..self.cluster.node_count()).map(NodeId).filter_map(with_name).collect();
        let workloads_by_label = model.label_index();
        let now = SimTime::ZERO;
        for observed in crashing {
            let node = observed.node.as_deref().and_then(|name| nodes_by_name.get(name));
            let (Some(node), Some(workload)) = (node, workloads_by_label.find(&observed.workload)) else { continue };
            let mut pods = self.cluster.nodes[node.index()].pods().iter().copied();
            let is_match = |pod: &PodId| {
                self.faults.affecting_pod(&self.cluster, *pod).next().is_none()
                    && self.cluster.pods[pod.index()].deployment.index() == workload
            };
            let Some(pod) = pods.find(is_match) else { continue };
            let state = &self.cluster.pods[pod.index()];
            let text = || format!("{} pod is already not Ready in the cluster snapshot", model.workload_name(workload));
            let cause =
                self.metrics.timeline.record(now, Weight::Step, None, EventKind::PodCrashLoop, state.deployment, text);
            let choice = PodChoice { deployment: workload, zone: None, share: 1.0, count: Some(1) };
            let planned = Fault { target: Target::Pods(choice), effect: Effect::CrashLoop, duration: None };
            let mut fault = ActiveFault { cause, ..ActiveFault::new(SNAPSHOT_FAULT_STEP_INDEX, &planned, now, None) };
            fault.pods.insert(state.entity(), state.generation());
            self.faults.activate(fault);
            self.cluster.pods[pod.index()].story = cause;
            self.restart_container(now, pod, calendar);
        }
    }
}
