//! What every autoscaler of nodes has: the pods without room, which of its own pods acts, and the room on nodes that are
//! there or on their way.

use crate::engine::scheduler::framework::Admits;
use crate::engine::scheduler::preemption::Amounts;
use crate::ids::{GroupId, PodId, WorkloadId};
use crate::objects::Workload;
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

/// Pods of one workload that found no room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Demand {
    /// The workload.
    pub workload: WorkloadId,
    /// The zone of their volumes, if they have some.
    pub zone: Option<ZoneId>,
    /// How many.
    pub pods: u32,
    /// What one of them takes.
    pub needs: Amounts,
}

impl Demand {
    /// Counts it to the demand of its like, or beside the others.
    pub fn join(self, demands: &mut Vec<Demand>) {
        match demands.iter_mut().find(|demand| (demand.workload, demand.zone) == (self.workload, self.zone)) {
            Some(demand) => demand.pods += self.pods,
            None => demands.push(self),
        }
    }
}

/// A node that is there, or on its way.
#[derive(Clone, Copy, Debug)]
pub struct Bin {
    /// Its group.
    pub group: GroupId,
    /// What is free on it.
    pub free: Amounts,
}

/// How many pods with these needs fit into what is free, at most `most`; they are put there.
pub fn fill(free: &mut Amounts, needs: &Amounts, most: u32) -> u32 {
    let fits = |(free, need): (&i64, &i64)| if *need > 0 { (*free).max(0) / need } else { i64::MAX };
    let count = free.iter().zip(needs).map(fits).min().unwrap_or(0).min(i64::from(most));
    free.iter_mut().zip(needs).for_each(|(free, need)| *free -= need * count);
    count as u32
}

/// Takes from the demands what nodes that are there or on their way have room for, each as far as `admits` says.
pub fn absorb(demands: &mut [Demand], bins: &mut [Bin], admits: impl Fn(&Bin, &Demand) -> Admits) {
    for demand in demands {
        for bin in &mut *bins {
            if demand.pods == 0 {
                break;
            }
            let admitted = admits(bin, demand);
            let most = demand.pods.min(admitted.pods).min(admitted.per_node);
            demand.pods -= fill(&mut bin.free, &demand.needs, most);
        }
    }
}

/// One of the two node autoscalers that a cluster can run at the same time. EKS Auto Mode counts as Karpenter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scaler {
    ClusterAutoscaler,
    Karpenter,
}

impl Scaler {
    pub(crate) const BOTH: [Scaler; 2] = [Scaler::ClusterAutoscaler, Scaler::Karpenter];
}

/// The leader election among the pods of one autoscaler.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lease {
    /// The leader, and when it last renewed the lease.
    holder: Option<(PodId, SimTime)>,
    /// Whether the autoscaler could not act when it last tried.
    pub(crate) is_stalled: bool,
}

impl Lease {
    pub(crate) fn holder(&self) -> Option<PodId> {
        self.holder.map(|(pod, _)| pod)
    }

    pub(crate) fn renew(&mut self, now: SimTime) {
        if let Some((_, renewed)) = &mut self.holder {
            *renewed = now;
        }
    }

    /// Whether another pod may take it: it has no holder, or was not renewed for its duration.
    pub(crate) fn is_vacant(&self, now: SimTime, duration: SimDuration) -> bool {
        self.holder.is_none_or(|(_, renewed)| now.saturating_since(renewed) >= duration)
    }

    pub(crate) fn acquire(&mut self, now: SimTime, pod: PodId) {
        self.holder = Some((pod, now));
    }
}

/// What the autoscalers read of a workload's pods before they remove a node. See [`crate::objects::PodTemplate`].
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DisruptionRules {
    pub(crate) do_not_disrupt: bool,
    pub(crate) safe_to_evict: Option<bool>,
    pub(crate) has_local_storage: bool,
    /// Whether the pods have no controller.
    pub(crate) is_unmanaged: bool,
}

impl DisruptionRules {
    pub(crate) fn of(workload: &Workload) -> Self {
        DisruptionRules {
            do_not_disrupt: workload.template.do_not_disrupt,
            safe_to_evict: workload.template.safe_to_evict,
            has_local_storage: workload.template.has_local_storage,
            is_unmanaged: workload.rollout.is_unmanaged,
        }
    }
}

/// The unschedulable pods, which both autoscalers see, and the leader of each autoscaler.
#[derive(Clone, Debug, Default)]
pub struct NodeAutoscaler {
    /// Pods that the scheduler found no room for, since when, and whether nodes have been ordered for them.
    pub unschedulable: Vec<(SimTime, PodId, bool)>,
    leases: [Lease; 2],
    /// By workload.
    pub(crate) rules: Vec<DisruptionRules>,
}

impl NodeAutoscaler {
    pub(crate) fn lease(&self, scaler: Scaler) -> &Lease {
        &self.leases[scaler as usize]
    }

    pub(crate) fn lease_mut(&mut self, scaler: Scaler) -> &mut Lease {
        &mut self.leases[scaler as usize]
    }

    /// The leader of the Cluster Autoscaler, if it has one.
    pub fn holder(&self) -> Option<PodId> {
        self.lease(Scaler::ClusterAutoscaler).holder()
    }

    /// Renews the lease of the Cluster Autoscaler.
    pub fn renews(&mut self, now: SimTime) {
        self.lease_mut(Scaler::ClusterAutoscaler).renew(now);
    }

    /// Whether another pod may take the lease of the Cluster Autoscaler.
    pub fn is_vacant(&self, now: SimTime, lease: SimDuration) -> bool {
        self.lease(Scaler::ClusterAutoscaler).is_vacant(now, lease)
    }

    /// Makes a pod the leader of the Cluster Autoscaler.
    pub fn begins(&mut self, now: SimTime, pod: PodId) {
        self.lease_mut(Scaler::ClusterAutoscaler).acquire(now, pod);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_on_their_way_take_pods_first() {
        let (workload, needs) = (WorkloadId(0), [1000, 128, 0, 1]);
        let mut demands = [Demand { workload, zone: None, pods: 5, needs }];
        let mut bins = [Bin { group: GroupId(0), free: [2000, 8000, 0, 29] }; 2];
        absorb(&mut demands, &mut bins, |_, _| Admits::ALL);
        assert_eq!((demands[0].pods, bins[1].free[0]), (1, 0));
    }

    #[test]
    fn another_pod_takes_the_lease_when_it_has_run_out() {
        let lease = SimDuration::from_secs(15);
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        let mut scaler = NodeAutoscaler::default();
        assert!(scaler.is_vacant(at(0), lease));
        scaler.begins(at(0), PodId(3));
        scaler.renews(at(10));
        assert!(!scaler.is_vacant(at(24), lease));
        assert!(scaler.is_vacant(at(25), lease));
    }
}
