//! Turns the pods of each replicated store into its members, and keeps the store's status.

use super::Workloads;
use crate::engine::cluster::pod_table::Pods;
use crate::ids::PodId;
use crate::model::Model;
use crate::objects::{Failover, FailoverTrigger};
use crate::spec::{Spec, StoreMember, StoreSpec, StoreState, StoreStatus};
use sim_kernel::{CompactSort, RunKey, SimTime, StreamId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const FIRST_PRIMARY_STREAM: StreamId = StreamId::new("service/first-primary");

/// The replicated stores of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stores {
    layout: Arc<Layout>,
    states: Vec<(StoreState, StoreStatus)>,
    /// The pods of the stores that have served, each with its workload's index. It may list pods that are gone.
    pods: BTreeSet<(usize, PodId)>,
    /// The pods that did not reach their lock at the last check, each with the time of the first such check.
    without_lock: BTreeMap<PodId, SimTime>,
}

#[derive(Debug, Default)]
struct Layout {
    /// Each store, with the workloads of its members.
    stores: Vec<(StoreSpec, Vec<usize>)>,
    /// For each workload, the store that decides whether it works.
    own_store: Vec<Option<usize>>,
    /// For each workload, the stores of which its pods are members.
    memberships: Vec<Vec<usize>>,
}

impl Layout {
    fn of(model: &Model) -> Layout {
        let count = model.deployments.len();
        let mut layout = Layout { stores: Vec::new(), own_store: vec![None; count], memberships: vec![vec![]; count] };
        for workload in 0..count {
            if layout.own_store[workload].is_some() {
                continue;
            }
            let Some(spec) = Spec::of(model).workload(workload).store() else { continue };
            let (index, members) = (layout.stores.len(), spec.workloads());
            for &peer in &spec.peers {
                layout.own_store[peer] = Some(index);
            }
            for &member in &members {
                layout.memberships[member].push(index);
            }
            layout.stores.push((spec, members));
        }
        layout
    }

    fn memberships_of(&self, workload: usize) -> &[usize] {
        self.memberships.get(workload).map_or(&[], Vec::as_slice)
    }
}

impl Stores {
    /// Starts the stores from the pods at time zero. The input does not say which pod is the primary, so one is drawn.
    pub fn new(model: &Model, workloads: Workloads<'_>, key: RunKey) -> Stores {
        let mut stores = Stores { layout: Arc::new(Layout::of(model)), ..Stores::default() };
        for (id, pod) in (0..).map(PodId).zip(workloads.pods.iter()).filter(|(_, pod)| pod.endpoint_status().serving) {
            stores.track_pod(pod.deployment.index(), id);
        }
        for (index, (spec, _)) in Arc::clone(&stores.layout).stores.iter().enumerate() {
            let members = stores.members(SimTime::ZERO, index, workloads, &BTreeSet::new());
            let candidates = members.iter().filter(|it| it.is_up && spec.peers.contains(&it.workload)).count();
            let first = key.draw(FIRST_PRIMARY_STREAM, spec.peers[0] as u64, 0).below(candidates.max(1) as u64);
            let mut state = StoreState::new(spec, members.clone(), first as usize);
            let status = state.update(spec, SimTime::ZERO, members, false);
            stores.states.push((state, status));
        }
        stores
    }

    pub fn has_members_in(&self, workload: usize) -> bool {
        !self.layout.memberships_of(workload).is_empty()
    }

    pub fn track_pod(&mut self, workload: usize, pod: PodId) {
        if self.has_members_in(workload) {
            self.pods.insert((workload, pod));
        }
    }

    /// Updates the stores that have members in `workload`. `closed` has the serving pods that refuse connections.
    pub fn update(
        &mut self,
        now: SimTime,
        workload: usize,
        workloads: Workloads<'_>,
        closed: &BTreeSet<(usize, PodId)>,
        is_graceful: bool,
    ) {
        for &index in self.layout.memberships_of(workload) {
            let members = self.members(now, index, workloads, closed);
            let (state, status) = &mut self.states[index];
            *status = state.update(&self.layout.stores[index].0, now, members, is_graceful);
        }
    }

    /// Returns the status of the store that a workload belongs to, if any.
    pub fn status_of(&self, workload: usize) -> Option<StoreStatus> {
        Some(self.states[(*self.layout.own_store.get(workload)?)?].1)
    }

    /// Returns the other workloads whose condition depends on the pods of `workload`.
    pub fn dependents_of(&self, workload: usize) -> Vec<usize> {
        let stores = self.layout.memberships_of(workload).iter().map(|index| &self.layout.stores[*index].0);
        stores.flat_map(|spec| &spec.peers).copied().filter(|peer| *peer != workload).collect()
    }

    pub fn is_primary(&self, (workload, ordinal): (usize, u32)) -> bool {
        let store = self.layout.own_store.get(workload).copied().flatten();
        store.is_some_and(|store| self.states[store].0.is_primary((workload, ordinal)))
    }

    /// Returns the workloads of the stores that keep a lock in the Kubernetes API.
    pub fn workloads_with_lock(&self) -> Vec<usize> {
        let specs = self.layout.stores.iter().map(|(spec, _)| spec);
        specs.filter(|spec| spec.trigger() == FailoverTrigger::ApiLock).flat_map(|spec| spec.peers.clone()).collect()
    }

    /// Returns the pods of a workload that have served, and still serve or are active.
    pub fn pods_of<'s>(&'s self, workload: usize, pods: &'s Pods) -> impl Iterator<Item = PodId> + 's {
        let tracked = self.pods.range((workload, PodId(0))..(workload + 1, PodId(0))).map(|(_, pod)| *pod);
        tracked.filter(move |id| {
            let pod = &pods[id.index()];
            pod.deployment.index() == workload && (pod.is_active() || pod.endpoint_status().serving)
        })
    }

    /// Records which pods did not reach their lock just now. Returns whether that can change a store's status.
    pub fn set_pods_without_lock(&mut self, now: SimTime, pods: &[PodId]) -> bool {
        let before = std::mem::take(&mut self.without_lock);
        self.without_lock = pods.iter().map(|pod| (*pod, before.get(pod).copied().unwrap_or(now))).collect();
        !before.is_empty()
    }

    fn members(
        &self,
        now: SimTime,
        store: usize,
        workloads: Workloads<'_>,
        closed: &BTreeSet<(usize, PodId)>,
    ) -> Vec<StoreMember> {
        let (spec, member_workloads) = &self.layout.stores[store];
        let member = |workload: usize, ordinal: u32, id: Option<PodId>| {
            let Some(id) = id else { return StoreMember::new(workload, ordinal, None, false) };
            let pod = &workloads.pods[id.index()];
            let is_closed = closed.contains(&(workload, id));
            let seems_healthy = match spec.trigger() {
                FailoverTrigger::Peers => false,
                FailoverTrigger::PodReadiness => pod.is_ready() && !pod.is_unresponsive,
                FailoverTrigger::ApiLock => pod.is_cut_off && pod.endpoint_status().answers,
            };
            let failing_since = self.without_lock.get(&id).copied();
            StoreMember {
                workload,
                ordinal,
                zone: pod.node.map(|node| workloads.nodes[node.index()].zone),
                is_up: pod.endpoint_status().serving && !is_closed,
                seems_healthy: seems_healthy && pod.is_active() && !is_closed,
                lock_lost_since: failing_since.filter(|since| now >= *since + Failover::LOCK_RETRY_TIME),
                sequence: pod.number(),
            }
        };
        let mut members = Vec::new();
        for &workload in member_workloads {
            let desired = workloads.deployments[workload].desired_replicas();
            if let Some(set) = workloads.stateful_set(workload) {
                members.extend((0..desired).map(|ordinal| member(workload, ordinal, set.pod_at(ordinal))));
                continue;
            }
            // A Deployment's members are the pods that are up, and as many others as it lacks.
            let pods = self.pods_of(workload, workloads.pods);
            let (mut own, down): (Vec<_>, Vec<_>) = pods
                .map(|pod| member(workload, workloads.pods[pod.index()].number(), Some(pod)))
                .partition(|it| it.is_up);
            // Ordinals from the top of the range cannot collide with the number of a pod.
            let absent = (0..desired).map(|number| member(workload, u32::MAX - number, None));
            own.extend(down.into_iter().chain(absent).take((desired as usize).saturating_sub(own.len())));
            own.compact_sort_by_key(|member| member.ordinal);
            members.extend(own);
        }
        members
    }
}
