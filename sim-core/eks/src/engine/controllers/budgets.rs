//! The PodDisruptionBudgets of a cluster, and the rules of the Eviction API.
//!
//! A budget's status is computed on demand, so it always matches the current pods. In a real cluster, the disruption
//! controller writes the status with a delay.
//!
//! # When an eviction is allowed
//!
//! | Pod state | Eviction |
//! | --- | --- |
//! | Pending, terminating or finished | Allowed |
//! | Selected by two budgets | Denied |
//! | Ready | Allowed while more pods are Ready than the budget requires |
//! | Running but not Ready | Allowed while the budget is met, or always with `AlwaysAllow` |
//!
//! Percentages are rounded up. Percentages and `maxUnavailable` are relative to the total replicas of the selected
//! workloads. Jobs and DaemonSets have no replica count, so such a budget allows no disruptions while it selects one of
//! their pods. Bare pods add no replicas.
//!
//! `pdb_min_available` and `pdb_max_unavailable` on a workload are shorthand for a budget that selects only that
//! workload.

use super::budget_arithmetic::desired_healthy;
use crate::ids::WorkloadId;
use crate::model::Model;
use crate::objects::DrainSignal;
use crate::plan::{Amount, DisruptionBudget};
use crate::spec::Spec;

/// The index of a PodDisruptionBudget.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BudgetId(u32);

/// The reason why the Eviction API refuses to evict a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EvictionRefusal {
    /// The pod's budget allows no disruption now.
    NoDisruptionsAllowed(BudgetId),
    /// The pod is not Ready, and its budget has too few healthy pods (`IfHealthyBudget`).
    TooFewHealthyPods(BudgetId),
    /// More than one budget selects the pod. The values are the first two of these budgets.
    MultipleBudgets(BudgetId, BudgetId),
}

/// The pod counts that one workload contributes to the status of a PodDisruptionBudget.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WorkloadPodCounts {
    /// The number of pod objects.
    pub(super) pods: u32,
    /// The number of pods that are Ready and not terminating.
    pub(super) healthy: u32,
    pub(super) scale: ControllerScale,
}

/// The `scale` subresource of a workload's controller.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ControllerScale {
    Replicas(u32),
    /// The pods have no controller.
    NoController,
    /// The controller has no `scale` subresource, as with Jobs and DaemonSets.
    NoScaleSubresource,
}

#[derive(Clone, Copy, Debug)]
struct BudgetStatus {
    healthy: u32,
    desired_healthy: u32,
    disruptions_allowed: u32,
}

#[derive(Debug)]
struct Budget {
    name: String,
    limit: Option<DisruptionBudget>,
    always_evicts_unhealthy: bool,
    protects_primary_until: Option<DrainSignal>,
    workloads: Vec<WorkloadId>,
}

/// All PodDisruptionBudgets, with the workloads that each one selects.
#[derive(Debug)]
pub(crate) struct Budgets {
    budgets: Vec<Budget>,
    by_workload: Vec<Vec<BudgetId>>,
}

impl Budgets {
    pub(super) fn new(model: &Model) -> Self {
        let index = model.label_index();
        let mut all = Budgets { budgets: Vec::new(), by_workload: vec![Vec::new(); model.workload_count()] };
        for budget in Spec::of(model).disruption_budgets() {
            let selected = budget.selected_workloads(&index);
            for &workload in &selected {
                all.by_workload[workload].push(BudgetId(all.budgets.len() as u32));
            }
            let workloads = selected.into_iter().map(|workload| WorkloadId(workload as u32)).collect();
            all.budgets.push(Budget {
                name: budget.name().to_owned(),
                limit: budget.limit(),
                always_evicts_unhealthy: budget.always_evicts_unhealthy_pods(),
                protects_primary_until: budget.pdb_object().and_then(|object| object.protects_primary_until),
                workloads,
            });
        }
        all
    }

    /// Returns the budgets that select a workload's pods.
    pub(super) fn for_workload(&self, workload: WorkloadId) -> &[BudgetId] {
        self.by_workload.get(workload.index()).map_or(&[], Vec::as_slice)
    }

    pub(super) fn name(&self, budget: BudgetId) -> &str {
        &self.budgets[budget.0 as usize].name
    }

    /// Returns the budget that protects the primary of a workload's store, and what makes the operator move it.
    pub(super) fn primary_protection(&self, workload: WorkloadId) -> Option<(BudgetId, DrainSignal)> {
        let signal = |id: &BudgetId| Some((*id, self.budgets[id.0 as usize].protects_primary_until?));
        self.for_workload(workload).iter().find_map(signal)
    }

    /// Returns the `disruptionsAllowed` of a budget.
    pub(super) fn disruptions_allowed(
        &self,
        budget: BudgetId,
        counts: impl Fn(WorkloadId) -> WorkloadPodCounts,
    ) -> u32 {
        self.status(budget, counts).disruptions_allowed
    }

    /// Returns the reason to refuse the eviction of a running pod, if any. Follows `EvictionREST.Create` in
    /// `pkg/registry/core/pod/storage/eviction.go`.
    pub(super) fn eviction_refusal(
        &self,
        workload: WorkloadId,
        is_ready: bool,
        counts: impl Fn(WorkloadId) -> WorkloadPodCounts,
    ) -> Option<EvictionRefusal> {
        let budget = match *self.for_workload(workload) {
            [] => return None,
            [only] => only,
            [first, second, ..] => return Some(EvictionRefusal::MultipleBudgets(first, second)),
        };
        let status = self.status(budget, counts);
        if status.disruptions_allowed > 0 {
            return None;
        }
        if is_ready {
            return Some(EvictionRefusal::NoDisruptionsAllowed(budget));
        }
        // An unready pod may be evicted if the budget has enough healthy pods without it.
        let is_met = status.desired_healthy > 0 && status.healthy >= status.desired_healthy;
        let is_evictable = is_met || self.budgets[budget.0 as usize].always_evicts_unhealthy;
        (!is_evictable).then_some(EvictionRefusal::TooFewHealthyPods(budget))
    }

    /// Computes a budget's status. Follows `getExpectedPodCount` and `updatePdbStatus` in
    /// `pkg/controller/disruption/disruption.go`.
    fn status(&self, budget: BudgetId, counts: impl Fn(WorkloadId) -> WorkloadPodCounts) -> BudgetStatus {
        let budget = &self.budgets[budget.0 as usize];
        let (mut pods, mut healthy) = (0, 0);
        // The sum of the desired replicas, or `None` if a controller has no `scale` subresource.
        let mut scale = Some(0);
        // Kubernetes finds a budget's controllers through the pods that the budget selects. A workload without pods
        // therefore adds nothing to the expected pod count.
        for workload in budget.workloads.iter().map(|id| counts(*id)).filter(|workload| workload.pods > 0) {
            pods += workload.pods;
            healthy += workload.healthy;
            scale = match workload.scale {
                ControllerScale::Replicas(replicas) => scale.map(|sum| sum + replicas),
                ControllerScale::NoController => scale,
                ControllerScale::NoScaleSubresource => None,
            };
        }
        let expected = match budget.limit {
            Some(DisruptionBudget::MinAvailable(Amount::Pods(_))) => Some(pods),
            _ => scale,
        };
        match budget.limit.zip(expected) {
            Some((limit, expected)) if expected > 0 => {
                let desired_healthy = desired_healthy(limit, expected);
                BudgetStatus { healthy, desired_healthy, disruptions_allowed: healthy.saturating_sub(desired_healthy) }
            }
            // A budget whose status cannot be computed allows no disruptions (`failSafe` upstream).
            _ => BudgetStatus { healthy, desired_healthy: 0, disruptions_allowed: 0 },
        }
    }
}

impl Model {
    /// Returns the indices of the workloads whose pods cannot be evicted even when all replicas are Ready. Each index
    /// comes with the names of the PodDisruptionBudgets that select the workload. If there is one name, that budget
    /// allows no disruption. If there are several, the budgets overlap, and the Eviction API refuses to evict a pod
    /// that has more than one budget.
    pub fn never_evictable_workloads(&self) -> Vec<(usize, Vec<String>)> {
        let budgets = Budgets::new(self);
        let counts_when_all_ready = |id: WorkloadId| {
            let (pods, scale) = match self.deployments.get(id.index()) {
                Some(workload) => match &workload.control.job {
                    Some(job) => (job.parallelism, ControllerScale::NoScaleSubresource),
                    None if Spec::of(self).workload(id.index()).has_bare_pods() => {
                        (workload.replicas, ControllerScale::NoController)
                    }
                    None => (workload.replicas, ControllerScale::Replicas(workload.replicas)),
                },
                None => (self.cluster.nodes().max(1), ControllerScale::NoScaleSubresource),
            };
            WorkloadPodCounts { pods, healthy: pods, scale }
        };
        let ids = (0..self.deployments.len() as u32).map(WorkloadId);
        // Drains skip the pods of a DaemonSet.
        let drained = ids.filter(|id| Spec::of(self).workload(id.index()).served_daemon_set().is_none());
        let blocked = drained.filter(|id| {
            counts_when_all_ready(*id).pods > 0 && budgets.eviction_refusal(*id, true, counts_when_all_ready).is_some()
        });
        let names = |id| budgets.for_workload(id).iter().map(|budget| budgets.name(*budget).to_owned()).collect();
        blocked.map(|id| (id.index(), names(id))).collect()
    }
}
