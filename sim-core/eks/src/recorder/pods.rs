//! Samples the state of pods. Each pass visits only the pods that have changed or are waiting to serve, which keeps
//! sampling cheap in large clusters.

use crate::engine::cluster::node::{Node, Ready};
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::scheduler::framework::PodKey;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::plan::ZoneId;
use crate::record::WaitPhase;
use crate::replay::{self, PodCount, PodPlace, PodState, PodStatus, Replay, Track};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// A [`PodState`] that is cheap to copy and compare, because the scheduler's message is stored as an index instead of a
/// string.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct CompactPodState {
    status: PodStatus,
    is_serving: bool,
    is_pending: bool,
    lacks_ip_address: bool,
    wait_phase: Option<WaitPhase>,
    volume_zone: Option<ZoneId>,
    /// The index of the scheduler's message in [`SchedulerMessages::texts`].
    message_index: Option<u32>,
}

/// The last recorded state of a pod.
#[derive(Clone, Copy, Default)]
struct TrackedPod {
    /// The pod's node when the pods were last sampled.
    node: Option<NodeId>,
    /// The index of the [`Replay::pod_counts`] row that counts the pod; `None` if the pod is gone.
    count_row_index: Option<u32>,
}

/// A pod that is waiting to serve. Such a pod is checked in every sampling pass, because its state can change while the
/// Pod object stays the same. For example, its node can become NotReady.
#[derive(Clone, Copy)]
struct WaitingPod {
    id: PodId,
    /// The pod's failed node, and that node's health flags in the previous sampling pass. `None` if the pod waits for
    /// any other reason. Later passes skip a pod on a failed node until the flags change or the pod is modified.
    failed_node: Option<(NodeId, NodeHealthFlags)>,
}

/// A node's health as four flags: `[is running, is deleted, has a NoExecute taint, Ready condition is Unknown]`.
type NodeHealthFlags = [bool; 4];

/// The key of a row in [`Replay::pod_counts`]: `(workload, (node group, zone), index in pod_states)`. The node group
/// and zone are `None` for pods without a node.
type PodCountKey = (usize, Option<(usize, usize)>, usize);

#[derive(Default)]
pub(super) struct PodRecorder {
    /// The recorded state of each pod.
    tracked_pods: Vec<TrackedPod>,
    /// The modification count of each pod in the previous sampling pass. A different count means that the pod has
    /// changed.
    modification_counts: Vec<u32>,
    waiting_pods: Vec<WaitingPod>,
    /// The index in [`Replay::pods`] of each pod that is recorded individually.
    pod_indices: BTreeMap<PodId, usize>,
    /// The index in [`Replay::pod_states`] of each state.
    state_indices: BTreeMap<CompactPodState, usize>,
    count_row_indices: BTreeMap<PodCountKey, usize>,
    /// The state of the pods in each row of [`Replay::pod_counts`].
    count_row_states: Vec<CompactPodState>,
    scheduler_messages: SchedulerMessages,
}

/// The scheduler's messages for unschedulable pods. Each distinct message is stored once.
#[derive(Default)]
struct SchedulerMessages {
    texts: Vec<String>,
    indices: BTreeMap<String, u32>,
    /// A cache of the most recent message for each workload and volume zone. Each entry holds the time of the lookup
    /// and the message's index in `texts`.
    latest_by_workload_and_zone: BTreeMap<(WorkloadId, Option<ZoneId>), (SimTime, u32)>,
}

const DELETED_POD_STATE: CompactPodState = CompactPodState {
    status: PodStatus::Gone,
    is_serving: false,
    is_pending: false,
    lacks_ip_address: false,
    wait_phase: None,
    volume_zone: None,
    message_index: None,
};

impl PodRecorder {
    pub fn sample(&mut self, world: &World, ms: u64, now: SimTime, replay: &mut Replay) {
        let node_health: Vec<NodeHealthFlags> = world.cluster.nodes.iter().map(node_health_flags).collect();
        for id in self.take_possibly_changed_pods(world.cluster.pods.edit_counts(), &node_health) {
            let pod = &world.cluster.pods[id.index()];
            let mut state = pod_state(world, id, pod);
            if state.wait_phase == Some(WaitPhase::Unschedulable) {
                state.message_index =
                    Some(self.scheduler_messages.intern_message_for_pod(world, now, id, state.volume_zone));
            }
            if state.wait_phase.is_some() {
                let failed = pod.node.filter(|_| state.status == PodStatus::Lost);
                self.waiting_pods
                    .push(WaitingPod { id, failed_node: failed.map(|node| (node, node_health[node.index()])) });
            }
            let node = pod.node.filter(|_| !matches!(state.status, PodStatus::Pending | PodStatus::Gone));
            let last = self.tracked_pods[id.index()];
            if (last.node, last.count_row_index.map_or(DELETED_POD_STATE, |row| self.count_row_states[row as usize]))
                != (node, state)
            {
                self.record_change(world, ms, id, (node, state), replay);
            }
        }
    }

    /// Returns the sorted IDs of the pods that may have changed since the previous sampling pass. The returned pods are
    /// also removed from the list of waiting pods.
    fn take_possibly_changed_pods(&mut self, current_counts: &[u32], node_health: &[NodeHealthFlags]) -> Vec<PodId> {
        /// The number of pods whose modification counts are compared in one slice comparison. Most chunks contain no
        /// changed pod and are skipped.
        const CHUNK_SIZE: usize = 64;
        let mut outdated = Vec::new();
        self.waiting_pods.retain(|WaitingPod { id, failed_node }| {
            let is_same = current_counts[id.index()] == self.modification_counts[id.index()]
                && failed_node.is_some_and(|(node, flags)| node_health[node.index()] == flags);
            outdated.extend((!is_same).then_some(*id));
            is_same
        });
        let known = self.modification_counts.len();
        let chunks = self.modification_counts.chunks_mut(CHUNK_SIZE).zip(current_counts[..known].chunks(CHUNK_SIZE));
        for (first, (old, new)) in (0..).step_by(CHUNK_SIZE).zip(chunks).filter(|(_, (old, new))| old != new) {
            let pods = (first..).map(PodId).zip(old.iter().zip(new));
            outdated.extend(pods.filter(|(_, (old, new))| old != new).map(|(id, _)| id));
            old.copy_from_slice(new);
        }
        outdated.extend((known as u32..current_counts.len() as u32).map(PodId));
        self.modification_counts.extend(&current_counts[known..]);
        self.tracked_pods.resize(current_counts.len(), TrackedPod::default());
        outdated.sort();
        outdated.dedup();
        outdated
    }

    fn record_change(
        &mut self,
        world: &World,
        ms: u64,
        id: PodId,
        to: (Option<NodeId>, CompactPodState),
        replay: &mut Replay,
    ) {
        let ((node, state), workload) = (to, world.cluster.pods[id.index()].deployment.index());
        let state_index = self.intern_state(state, &mut replay.pod_states);
        let pod = &mut self.tracked_pods[id.index()];
        if let Some(row) = std::mem::replace(pod, TrackedPod { node, count_row_index: None }).count_row_index {
            replay.pod_counts[row as usize].counts.add(ms, -1);
        }
        if state.status != PodStatus::Gone {
            let host = node.map(|node| &world.cluster.nodes[node.index()]);
            let group_and_zone = host.map(|host| (host.group.index(), host.zone.index()));
            let row = *self.count_row_indices.entry((workload, group_and_zone, state_index)).or_insert_with(|| {
                let (group, zone) = group_and_zone.unzip();
                self.count_row_states.push(state);
                replay.pod_counts.push(PodCount { workload, group, zone, state: state_index, ..PodCount::default() });
                replay.pod_counts.len() - 1
            });
            replay.pod_counts[row].counts.add(ms, 1);
            pod.count_row_index = Some(row as u32);
        }
        if !replay.is_aggregated {
            let index = *self.pod_indices.entry(id).or_insert_with(|| {
                replay.pods.push(replay::Pod { workload, number: pod_ordinal(world, id), states: Track::default() });
                replay.pods.len() - 1
            });
            replay.pods[index].states.set(ms, PodPlace { node: node.map(NodeId::index), state: state_index });
        }
    }

    fn intern_state(&mut self, state: CompactPodState, table: &mut Vec<PodState>) -> usize {
        *self.state_indices.entry(state).or_insert_with(|| {
            let CompactPodState {
                status,
                is_serving,
                is_pending,
                lacks_ip_address: lacks_address,
                wait_phase: wait,
                volume_zone,
                message_index: message,
            } = state;
            let message = message.map(|index| self.scheduler_messages.texts[index as usize].clone());
            let volume_zone = volume_zone.map(ZoneId::index);
            table.push(PodState { status, is_serving, is_pending, wait, message, volume_zone, lacks_address });
            table.len() - 1
        })
    }
}

impl SchedulerMessages {
    /// Returns the index of the scheduler's message for an unschedulable pod.
    fn intern_message_for_pod(&mut self, world: &World, now: SimTime, id: PodId, volume_zone: Option<ZoneId>) -> u32 {
        let pod = &world.cluster.pods[id.index()];
        let key = (pod.deployment, volume_zone);
        let index = match self.latest_by_workload_and_zone.get(&key).copied() {
            Some((at, index)) if at == now => return index,
            known => {
                let latest = world.metrics.latest_scheduling_failure_message(&world.model, &world.cluster, now, id);
                match (latest, known) {
                    (Some(text), _) => self.intern(text),
                    // The engine has no current message for this pod: it stores only one message per workload, and none
                    // for DaemonSets. Computing a message runs the scheduler's filters on every node, which is slow.
                    // Reuse the previous message instead.
                    (None, Some((_, index))) => index,
                    (None, None) => {
                        self.intern(&world.scheduler.cache().failed_scheduling_message(PodKey::of(pod), volume_zone))
                    }
                }
            }
        };
        self.latest_by_workload_and_zone.insert(key, (now, index));
        index
    }

    fn intern(&mut self, text: &str) -> u32 {
        *self.indices.entry(text.to_owned()).or_insert_with(|| {
            self.texts.push(text.to_owned());
            self.texts.len() as u32 - 1
        })
    }
}

fn node_health_flags(node: &Node) -> NodeHealthFlags {
    [node.is_running(), node.is_deleted(), node.is_tainted_no_execute(), node.ready() == Some(Ready::Unknown)]
}

#[inline]
fn pod_state(world: &World, id: PodId, pod: &Pod) -> CompactPodState {
    let is_serving = pod.endpoint_status().serving;
    if !pod.is_active() {
        let is_terminating = is_serving || pod.object() == PodObjectState::Terminating;
        return if is_terminating {
            CompactPodState { status: PodStatus::Terminating, is_serving, ..DELETED_POD_STATE }
        } else {
            DELETED_POD_STATE
        };
    }
    let is_pending = pod.is_pending();
    let Some(wait) = world.wait_phase_of(id, pod) else {
        return CompactPodState { status: PodStatus::Running, is_serving, is_pending, ..DELETED_POD_STATE };
    };
    let status = match wait {
        _ if pod.object() == PodObjectState::Pending => PodStatus::Pending,
        _ if wait.is_on_failed_node() => PodStatus::Lost,
        WaitPhase::Stopping => PodStatus::Terminating,
        WaitPhase::Restarting | WaitPhase::Unresponsive | WaitPhase::Unready | WaitPhase::ShiftedAway => {
            PodStatus::Unready
        }
        _ => PodStatus::Starting,
    };
    let (volume_zone, lacks_address) = (world.cluster.volumes.zone_of(id), pod.lacks_address);
    CompactPodState {
        status,
        is_serving,
        is_pending,
        lacks_ip_address: lacks_address,
        wait_phase: Some(wait),
        volume_zone,
        message_index: None,
    }
}

fn pod_ordinal(world: &World, id: PodId) -> u32 {
    let (cluster, pod) = (&world.cluster, &world.cluster.pods[id.index()]);
    let ordinal = cluster.stateful_set_index(pod.deployment).and_then(|set| cluster.stateful_sets[set].ordinal_of(id));
    ordinal.unwrap_or(pod.number())
}
