//! The table of all pods. Pod ids are never reused, but the storage (slot) of a removed pod is. Memory use therefore
//! depends mainly on the number of pods that exist at one time.
//!
//! A cloned simulation shares the table with the original. The table is divided into chunks, and a chunk is copied only
//! when one of its pods changes.

use super::pod::{Pod, PodObjectState};
use crate::ids::{PodId, WorkloadId};
use std::ops::{Index, IndexMut};
use std::sync::Arc;

/// The value in `slot_by_pod` for a removed pod that no longer has a position in `chunks`.
const NO_SLOT: u32 = u32::MAX;

/// The number of pods in a copy-on-write chunk.
const PODS_PER_CHUNK: usize = 64;

/// All pods of a run, indexed by id.
#[derive(Clone, Debug)]
pub struct Pods {
    chunks: Vec<Arc<[Pod; PODS_PER_CHUNK]>>,
    /// The number of positions in `chunks` that have ever held a pod.
    peak_slot_count: usize,
    /// The position in `chunks` of every pod ever created, by pod id.
    slot_by_pod: Vec<u32>,
    /// The number of mutable accesses to each pod. The counters wrap around.
    edit_counts: Vec<u32>,
    free_slots: Vec<u32>,
    /// The number of pod objects of each workload.
    pod_count_by_workload: Vec<u32>,
    /// The placeholder that indexing returns for a pod whose storage has been freed. The placeholder is in the state
    /// `Gone` and has no node. Changes to it are discarded.
    tombstone: Pod,
}

impl Default for Pods {
    fn default() -> Self {
        Pods {
            chunks: Vec::new(),
            peak_slot_count: 0,
            slot_by_pod: Vec::new(),
            edit_counts: Vec::new(),
            free_slots: Vec::new(),
            pod_count_by_workload: Vec::new(),
            tombstone: Pod::over(),
        }
    }
}

impl Pods {
    /// Returns the number of pods ever created, which is also the id of the next pod.
    pub(crate) fn len(&self) -> usize {
        self.slot_by_pod.len()
    }

    /// Adds a pod with the next id.
    pub(crate) fn push(&mut self, pod: Pod) {
        let workload = pod.deployment.index();
        if self.pod_count_by_workload.len() <= workload {
            self.pod_count_by_workload.resize(workload + 1, 0);
        }
        self.pod_count_by_workload[workload] += 1;
        let slot = self.free_slots.pop().unwrap_or(self.peak_slot_count as u32);
        self.peak_slot_count = self.peak_slot_count.max(slot as usize + 1);
        if self.peak_slot_count > self.chunks.len() * PODS_PER_CHUNK {
            self.chunks.push(Arc::new(std::array::from_fn(|_| Pod::over())));
        }
        self.slot_by_pod.push(slot);
        self.edit_counts.push(0);
        let index = self.len() - 1;
        self[index] = pod;
    }

    /// Decrements the number of pod objects of a workload.
    pub(crate) fn decrement_object_count(&mut self, workload: WorkloadId) {
        self.pod_count_by_workload[workload.index()] -= 1;
    }

    /// Returns the number of pod objects of a workload.
    pub(crate) fn objects_of(&self, workload: WorkloadId) -> u64 {
        self.pod_count_by_workload.get(workload.index()).copied().unwrap_or(0).into()
    }

    /// Iterates over all pods ever created, in order of id.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Pod> {
        (0..self.len()).map(|index| &self[index])
    }

    /// Iterates mutably over all stored pods, in no particular order. Unused entries appear as placeholder pods.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Pod> {
        for edits in &mut self.edit_counts {
            *edits = edits.wrapping_add(1);
        }
        self.chunks.iter_mut().flat_map(|chunk| Arc::make_mut(chunk).iter_mut())
    }

    /// Frees a pod's storage if the pod is removed from the API and no kube-proxy sends traffic to it.
    pub(crate) fn free_if_removed(&mut self, pod: PodId) {
        let (slot, state) = (self.slot_by_pod[pod.index()], &self[pod.index()]);
        if slot != NO_SLOT && state.object() == PodObjectState::Gone && !state.is_listed() {
            self[pod.index()] = Pod::over();
            self.slot_by_pod[pod.index()] = NO_SLOT;
            self.free_slots.push(slot);
        }
    }

    /// Returns the number of mutable accesses to each pod. Callers compare these counts with earlier ones to find the
    /// pods that may have changed.
    pub(crate) fn edit_counts(&self) -> &[u32] {
        &self.edit_counts
    }

    /// Returns the peak number of pods in the table.
    #[cfg(test)]
    pub(crate) fn peak(&self) -> usize {
        self.peak_slot_count
    }
}

impl Index<usize> for Pods {
    type Output = Pod;

    fn index(&self, index: usize) -> &Pod {
        let slot = self.slot_by_pod[index] as usize;
        // `NO_SLOT` lies beyond the last chunk, so it needs no check of its own.
        self.chunks.get(slot / PODS_PER_CHUNK).map_or(&self.tombstone, |chunk| &chunk[slot % PODS_PER_CHUNK])
    }
}

impl IndexMut<usize> for Pods {
    fn index_mut(&mut self, index: usize) -> &mut Pod {
        self.edit_counts[index] = self.edit_counts[index].wrapping_add(1);
        let slot = self.slot_by_pod[index] as usize;
        match self.chunks.get_mut(slot / PODS_PER_CHUNK) {
            Some(chunk) => &mut Arc::make_mut(chunk)[slot % PODS_PER_CHUNK],
            None => {
                self.tombstone = Pod::over();
                &mut self.tombstone
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::cluster::pod::{PodChange, ZoneSet};
    use crate::ids::{NodeId, WorkloadId};

    #[test]
    fn clone_copies_only_the_chunk_that_changes() {
        let mut pods = Pods::default();
        (0..=PODS_PER_CHUNK as u32).for_each(|number| pods.push(Pod::new(WorkloadId(0), number, None)));
        let mut fork = pods.clone();
        fork[3].reports = true;
        assert!(fork[3].reports && !pods[3].reports);
        let is_shared = |chunk: usize| Arc::ptr_eq(&pods.chunks[chunk], &fork.chunks[chunk]);
        assert_eq!((is_shared(0), is_shared(1)), (false, true));
    }

    #[test]
    fn storage_is_reused_but_pod_ids_are_not() {
        let mut pods = Pods::default();
        pods.push(Pod::running(WorkloadId(0), 1, NodeId(4)));
        pods.push(Pod::new(WorkloadId(0), 2, None));
        pods[0].mark_removed();
        pods.free_if_removed(PodId(0));
        assert_eq!(pods[0].node, Some(NodeId(4)), "services still list it");
        pods[0].apply_change(PodChange::Readiness(false));
        pods[0].sync_proxy_rules(ZoneSet::default());
        pods.free_if_removed(PodId(0));
        pods.push(Pod::new(WorkloadId(1), 1, None));
        assert_eq!((pods.len(), pods.peak()), (3, 2));
        assert_eq!(pods[2].deployment, WorkloadId(1));
        assert_eq!((pods[0].object(), pods[0].node), (PodObjectState::Gone, None));
        pods[0].node = Some(NodeId(1));
        pods[0].reports = false;
        assert_eq!(pods[0].node, None, "changes to a freed pod are discarded");
    }
}
