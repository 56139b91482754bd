//! The policies and the memory of the workload controllers.

use crate::engine::controllers::argo_rollout::Progress;
use crate::engine::controllers::budgets::Budgets;
use crate::engine::controllers::cron_job::CronJobs;
use crate::engine::controllers::quotas::Quotas;
use crate::engine::controllers::taint_eviction::TaintEviction;
use crate::ids::WorkloadId;
use crate::model::Model;
use crate::objects::Rollout;
use crate::spec::Spec;
use sim_kernel::SimTime;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Budgets, quotas, tolerations, update strategies and CronJobs, compiled from the model once for each run.
#[derive(Clone)]
pub(crate) struct Controllers {
    pub(crate) budgets: Arc<Budgets>,
    pub(crate) quotas: Quotas,
    pub(crate) taint_eviction: TaintEviction,
    pub(crate) cron_jobs: CronJobs,
    /// By workload.
    pub(crate) rollouts: Arc<[Rollout]>,
    /// The Argo Rollouts that are being updated.
    pub(crate) progress: BTreeMap<WorkloadId, Progress>,
    /// The revision that each Argo Rollout has promoted last.
    pub(crate) stable_revisions: BTreeMap<WorkloadId, u32>,
    /// By controller and key: the next delayed sync, and the generation of the leader that asked for it.
    pub(crate) delayed_syncs: BTreeMap<(usize, u32), (SimTime, u32)>,
}

impl Controllers {
    pub(crate) fn new(model: &Model) -> Self {
        Controllers {
            budgets: Arc::new(Budgets::new(model)),
            quotas: Quotas::new(model),
            taint_eviction: TaintEviction::new(model),
            cron_jobs: CronJobs::new(model),
            rollouts: Spec::of(model).workloads().map(|workload| workload.rollout()).collect(),
            progress: BTreeMap::new(),
            stable_revisions: BTreeMap::new(),
            delayed_syncs: BTreeMap::new(),
        }
    }

    pub(crate) fn stable_revision(&self, workload: WorkloadId) -> u32 {
        self.stable_revisions.get(&workload).copied().unwrap_or(0)
    }

    pub(crate) fn rollout(&self, workload: WorkloadId) -> &Rollout {
        &self.rollouts[workload.index()]
    }
}
