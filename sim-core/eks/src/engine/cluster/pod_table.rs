//! The table of pods. Ids are never used twice; places in the table are, so that memory follows the pods that exist and
//! not those that ever did. A fork shares the table with its original, and copies only the parts in which pods change.

use super::pod::{Object, Pod};
use crate::ids::{PodId, WorkloadId};
use std::ops::{Index, IndexMut};
use std::sync::Arc;

/// The place of a pod that is over.
const NOWHERE: u32 = u32::MAX;

/// Pods that are copied together.
const PART: usize = 64;

/// All pods of a run, by the index of their ids.
#[derive(Clone, Debug)]
pub struct Pods {
    table: Vec<Arc<[Pod; PART]>>,
    /// Places in the table that were ever taken.
    taken: usize,
    /// Where each pod is that ever was.
    places: Vec<u32>,
    /// How often each pod may have changed, wrapping around.
    edits: Vec<u32>,
    free: Vec<u32>,
    /// Pod objects in the API, by workload.
    objects: Vec<u32>,
    /// Stands for every pod that is over: gone, without a node. What is done to it is forgotten.
    over: Pod,
}

impl Default for Pods {
    fn default() -> Self {
        Pods {
            table: Vec::new(),
            taken: 0,
            places: Vec::new(),
            edits: Vec::new(),
            free: Vec::new(),
            objects: Vec::new(),
            over: Pod::over(),
        }
    }
}

impl Pods {
    /// Pods that there ever were: the index of the next one's id.
    pub fn len(&self) -> usize {
        self.places.len()
    }

    /// Whether there never was a pod.
    pub fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// A new pod, with the next id.
    pub fn push(&mut self, pod: Pod) {
        let workload = pod.deployment.index();
        if self.objects.len() <= workload {
            self.objects.resize(workload + 1, 0);
        }
        self.objects[workload] += 1;
        let place = self.free.pop().unwrap_or(self.taken as u32);
        self.taken = self.taken.max(place as usize + 1);
        if self.taken > self.table.len() * PART {
            self.table.push(Arc::new(std::array::from_fn(|_| Pod::over())));
        }
        self.places.push(place);
        self.edits.push(0);
        let index = self.len() - 1;
        self[index] = pod;
    }

    /// A pod's object goes.
    pub fn loses_object(&mut self, workload: WorkloadId) {
        self.objects[workload.index()] -= 1;
    }

    /// Pod objects of a workload.
    pub fn objects_of(&self, workload: WorkloadId) -> u64 {
        self.objects.get(workload.index()).copied().unwrap_or(0).into()
    }

    /// The pods that ever were, in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = &Pod> {
        (0..self.len()).map(|index| &self[index])
    }

    /// The pods in the table, in no order that matters.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Pod> {
        self.edits.iter_mut().for_each(|edits| *edits = edits.wrapping_add(1));
        self.table.iter_mut().flat_map(|part| Arc::make_mut(part).iter_mut())
    }

    /// Frees the place of a pod whose object is gone, once nobody sends traffic to it any more.
    pub fn free_if_over(&mut self, pod: PodId) {
        let (place, state) = (self.places[pod.index()], &self[pod.index()]);
        if place != NOWHERE && state.object() == Object::Gone && !state.is_listed() {
            self[pod.index()] = Pod::over();
            self.places[pod.index()] = NOWHERE;
            self.free.push(place);
        }
    }

    /// By pod: a number that stays the same only while the pod does.
    pub(crate) fn edits(&self) -> &[u32] {
        &self.edits
    }

    /// Places in the table: the most pods that there were at a time.
    pub fn peak(&self) -> usize {
        self.taken
    }
}

impl Index<usize> for Pods {
    type Output = Pod;

    fn index(&self, index: usize) -> &Pod {
        let place = self.places[index] as usize;
        self.table.get(place / PART).map_or(&self.over, |part| &part[place % PART])
    }
}

impl IndexMut<usize> for Pods {
    fn index_mut(&mut self, index: usize) -> &mut Pod {
        self.edits[index] = self.edits[index].wrapping_add(1);
        let place = self.places[index] as usize;
        match self.table.get_mut(place / PART) {
            Some(part) => &mut Arc::make_mut(part)[place % PART],
            None => {
                self.over = Pod::over();
                &mut self.over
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
    fn a_fork_copies_only_the_part_in_which_a_pod_changes() {
        let mut pods = Pods::default();
        (0..=PART as u32).for_each(|number| pods.push(Pod::new(WorkloadId(0), number, None)));
        let mut fork = pods.clone();
        fork[3].reports = true;
        assert!(fork[3].reports && !pods[3].reports);
        let shares = |part: usize| Arc::ptr_eq(&pods.table[part], &fork.table[part]);
        assert_eq!((shares(0), shares(1)), (false, true));
    }

    #[test]
    fn places_are_used_again_and_ids_are_not() {
        let mut pods = Pods::default();
        pods.push(Pod::running(WorkloadId(0), 1, NodeId(4)));
        pods.push(Pod::new(WorkloadId(0), 2, None));
        pods[0].is_gone();
        pods.free_if_over(PodId(0));
        assert_eq!(pods[0].node, Some(NodeId(4)), "services still list it");
        pods[0].becomes(PodChange::Readiness(false));
        pods[0].is_propagated(ZoneSet::default());
        pods.free_if_over(PodId(0));
        pods.push(Pod::new(WorkloadId(1), 1, None));
        assert_eq!((pods.len(), pods.peak()), (3, 2));
        assert_eq!(pods[2].deployment, WorkloadId(1));
        assert_eq!((pods[0].object(), pods[0].node), (Object::Gone, None));
        pods[0].node = Some(NodeId(1));
        pods[0].reports = false;
        assert_eq!(pods[0].node, None, "what is done to a pod that is over is forgotten");
    }
}
