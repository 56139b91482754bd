//! ResourceQuota admission: which pods the API server refuses to create.
//!
//! Follows `CheckRequest` in `k8s.io/apiserver/pkg/admission/plugin/resourcequota/controller.go` and the pod evaluator
//! in `pkg/quota/v1/evaluator/core/pods.go`. Quotas do not apply to pods that are replayed from a recorded pod trace.
//!
//! # What counts against a quota
//!
//! The API server rejects a pod that would exceed a quota, or whose containers lack a request or limit that the quota
//! tracks. The pod is never created, so it is not Pending. Instead, the timeline has a `pod/over-quota` event that
//! names the quota. The controller retries with exponential backoff, up to 1000 s.
//!
//! - A pod that is stuck terminating on a failed node counts against the quota until the first resync after its grace
//!   period. Resyncs are 5 minutes apart.
//! - If the declared replicas exceed a quota, the namespace's workloads start with equal numbers of pods up to the
//!   quota, with a warning.
//!
//! The `BestEffort`, `NotBestEffort` and `PriorityClass` scopes are supported. PriorityClasses with the same value are
//! treated as one.

use crate::engine::cluster::pod::PodChange;
use crate::ids::{PodId, WorkloadId};
use crate::model::Model;
use crate::objects::{Container, QUOTA_SYNC_PERIOD, QuotaResource, QuotaScope};
use crate::spec::Spec;
use sim_kernel::SimTime;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The reason why a quota refuses a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct QuotaRefusal {
    /// The quota's index in [`crate::objects::Objects::resource_quotas`].
    quota_index: usize,
    resource: QuotaResource,
    /// `true` if a container lacks the request or limit that the quota requires. `false` if the pod would exceed the
    /// quota.
    lacks_request_or_limit: bool,
}

/// One entry of a quota's `spec.hard`.
#[derive(Debug)]
struct HardLimit {
    quota_index: usize,
    resource: QuotaResource,
    hard: u64,
    /// The amount that one pod counts against this limit, for each workload in the quota's scope. `None` means that a
    /// container lacks the required request or limit.
    usage_per_pod: BTreeMap<WorkloadId, Option<u64>>,
}

/// The outcome of quota admission for the initial pods of one workload.
struct InitialAdmission {
    admitted_pods: u32,
    /// The reason why the workload stays below its desired replicas, if it does.
    refusal: Option<QuotaRefusal>,
}

/// The limits of all ResourceQuotas in the cluster, and the pods that no longer count against them.
#[derive(Clone, Debug)]
pub(crate) struct Quotas {
    limits: Arc<[HardLimit]>,
    /// The time at which each finished or terminating pod stops counting against quotas.
    uncounted_from: BTreeMap<(WorkloadId, PodId), SimTime>,
}

impl Quotas {
    pub(super) fn new(model: &Model) -> Self {
        let trace_workloads =
            model.pod_trace.as_ref().map_or(0..0, |trace| trace.first_shape as usize..model.deployments.len());
        let mut limits = Vec::new();
        for (index, quota) in model.objects.resource_quotas.iter().enumerate() {
            let in_scope: Vec<usize> = (0..model.workload_count())
                .filter(|workload| {
                    !trace_workloads.contains(workload) && model.namespace_of(*workload) == quota.namespace
                })
                .filter(|workload| quota.scopes.iter().all(|scope| is_in_scope(model, *workload, scope)))
                .collect();
            for (&resource, &hard) in &quota.hard {
                let usage =
                    in_scope.iter().map(|at| (WorkloadId(*at as u32), quota_usage_per_pod(model, *at, resource)));
                limits.push(HardLimit { quota_index: index, resource, hard, usage_per_pod: usage.collect() });
            }
        }
        Quotas { limits: limits.into(), uncounted_from: BTreeMap::new() }
    }

    /// Returns whether any quota counts the pods of a workload.
    pub(super) fn applies_to(&self, workload: WorkloadId) -> bool {
        self.limits.iter().any(|limit| limit.usage_per_pod.contains_key(&workload))
    }

    /// Returns the reason to refuse one more pod of a workload, if any. `pod_count` returns the number of Pod objects
    /// that a workload has.
    pub(super) fn refusal_of_new_pod(
        &self,
        now: SimTime,
        workload: WorkloadId,
        pod_count: impl Fn(WorkloadId) -> u64,
    ) -> Option<QuotaRefusal> {
        let counted_pods = |id: WorkloadId| {
            let released = self.uncounted_from.range((id, PodId(0))..=(id, PodId(u32::MAX)));
            pod_count(id).saturating_sub(released.filter(|(_, from)| **from <= now).count() as u64)
        };
        self.limits.iter().find_map(|limit| {
            let used = || {
                limit.usage_per_pod.iter().map(|(id, per_pod)| counted_pods(*id).saturating_mul(per_pod.unwrap_or(0)))
            };
            limit.refusal_of_new_pod(workload, || used().fold(0, u64::saturating_add))
        })
    }

    /// Stops counting a pod that has succeeded or failed against quotas.
    fn on_pod_finished(&mut self, now: SimTime, workload: WorkloadId, pod: PodId) {
        self.uncounted_from.insert((workload, pod), now);
    }

    /// Sets the time at which a terminating pod stops counting against quotas, even if its kubelet never confirms the
    /// deletion. The quota controller recalculates all usage periodically. The pod stops counting at the first
    /// recalculation after its grace period has ended (`QuotaV1Pod`).
    fn on_pod_deleted(&mut self, grace_ends: SimTime, workload: WorkloadId, pod: PodId) {
        let periods = grace_ends.saturating_since(SimTime::ZERO).as_nanos() / QUOTA_SYNC_PERIOD.as_nanos() + 1;
        self.uncounted_from.entry((workload, pod)).or_insert(SimTime::ZERO + QUOTA_SYNC_PERIOD * periods);
    }

    fn on_pod_gone(&mut self, workload: WorkloadId, pod: PodId) {
        self.uncounted_from.remove(&(workload, pod));
    }

    /// Updates the quota usage when a pod finishes, starts terminating or is removed.
    pub(crate) fn on_pod_changed(
        &mut self,
        model: &Model,
        now: SimTime,
        workload: WorkloadId,
        pod: PodId,
        change: PodChange,
    ) {
        match change {
            PodChange::Finished if self.applies_to(workload) => self.on_pod_finished(now, workload, pod),
            PodChange::Deleted if self.applies_to(workload) => {
                let grace = model.pod_start(workload).stop.grace;
                let grace = grace.unwrap_or(model.parameters.pod.termination_grace);
                self.on_pod_deleted(now + grace, workload, pod);
            }
            PodChange::Gone(_) => self.on_pod_gone(workload, pod),
            _ => {}
        }
    }
}

/// How much of one limit of a ResourceQuota some pods use.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct QuotaUse {
    /// The quota's index in [`crate::objects::Objects::resource_quotas`].
    pub quota: usize,
    /// The limited resource.
    pub resource: QuotaResource,
    /// The amount that the pods use.
    pub used: u64,
    /// The limit.
    pub hard: u64,
}

/// Returns a function that computes the use of each limit from the replicas of [`crate::Plan::deployments`] and the
/// number of nodes.
pub fn quota_use(model: &Model) -> impl Fn(&[u32], u64) -> Vec<QuotaUse> + Sync + use<> {
    let limits = Quotas::new(model).limits;
    move |replicas, nodes| {
        let amount = |(id, per_pod): (&WorkloadId, &Option<u64>)| {
            per_pod.unwrap_or(0).saturating_mul(replicas.get(id.index()).map_or(nodes, |count| u64::from(*count)))
        };
        let use_of = |limit: &HardLimit| {
            let used = limit.usage_per_pod.iter().map(amount).fold(0, u64::saturating_add);
            QuotaUse { quota: limit.quota_index, resource: limit.resource, used, hard: limit.hard }
        };
        limits.iter().map(use_of).collect()
    }
}

impl HardLimit {
    fn refusal_of_new_pod(&self, workload: WorkloadId, used: impl FnOnce() -> u64) -> Option<QuotaRefusal> {
        let requested = *self.usage_per_pod.get(&workload)?;
        // A pod that uses none of the resource is admitted even if the quota is already exceeded.
        let is_refused = requested.is_none_or(|amount| amount > 0 && used().saturating_add(amount) > self.hard);
        is_refused.then_some(QuotaRefusal {
            quota_index: self.quota_index,
            resource: self.resource,
            lacks_request_or_limit: requested.is_none(),
        })
    }
}

impl QuotaRefusal {
    /// Returns the API server's message, such as `exceeded quota team: requests.cpu`.
    pub(super) fn error_message(self, model: &Model) -> String {
        let (name, resource) = (&model.objects.resource_quotas[self.quota_index].name, self.resource.name());
        match self.lacks_request_or_limit {
            true => format!("failed quota {name}: must specify {resource}"),
            false => format!("exceeded quota {name}: {resource}"),
        }
    }
}

fn is_in_scope(model: &Model, workload: usize, scope: &QuotaScope) -> bool {
    let workload = Spec::of(model).workload(workload).pod_owner().index();
    let is_best_effort = || {
        [QuotaResource::CpuRequests, QuotaResource::MemoryRequests]
            .into_iter()
            .all(|resource| pod_resource_total(model, workload, resource) == 0)
    };
    match scope {
        QuotaScope::BestEffort => is_best_effort(),
        QuotaScope::NotBestEffort => !is_best_effort(),
        QuotaScope::PriorityIn(priorities) => priorities.contains(&model.priority(workload)),
        QuotaScope::PriorityNotIn(priorities) => !priorities.contains(&model.priority(workload)),
    }
}

/// Returns the amount of a resource that one pod counts against a quota. For CPU and memory, returns `None` unless
/// every container specifies the request or limit (`podEvaluator.Constraints`).
fn quota_usage_per_pod(model: &Model, workload: usize, resource: QuotaResource) -> Option<u64> {
    let workload = Spec::of(model).workload(workload).pod_owner().index();
    let total = pod_resource_total(model, workload, resource);
    let is_specified = match workload_containers(model, workload) {
        _ if matches!(resource, QuotaResource::Pods | QuotaResource::Gpus) => true,
        [] => total > 0,
        containers => containers.iter().all(|container| container_resource_amount(container, resource).is_some()),
    };
    is_specified.then_some(total)
}

fn pod_resource_total(model: &Model, workload: usize, resource: QuotaResource) -> u64 {
    let spec = model.deployments.get(workload);
    let requests = match spec {
        Some(spec) => spec.requests,
        None => model.cluster.daemon_sets[workload - model.deployments.len()].requests,
    };
    let containers = workload_containers(model, workload);
    match resource {
        QuotaResource::Pods => 1,
        QuotaResource::CpuRequests => requests.milli_cpu,
        QuotaResource::MemoryRequests => requests.memory_mib,
        QuotaResource::Gpus => spec.map_or(0, |spec| spec.control.placing.gpus.into()),
        QuotaResource::MemoryLimits if containers.is_empty() => {
            spec.and_then(|spec| spec.control.memory.limit_mib).unwrap_or(0)
        }
        QuotaResource::CpuLimits | QuotaResource::MemoryLimits => {
            containers.iter().filter_map(|container| container_resource_amount(container, resource)).sum()
        }
    }
}

fn workload_containers(model: &Model, workload: usize) -> &[Container] {
    model.workload(workload).map_or(&[], |workload| &workload.template.containers)
}

fn container_resource_amount(container: &Container, resource: QuotaResource) -> Option<u64> {
    match resource {
        // A missing request defaults to the limit.
        QuotaResource::CpuRequests => container.milli_cpu.or(container.milli_cpu_limit),
        QuotaResource::MemoryRequests => container.memory_mib.or(container.memory_limit_mib),
        QuotaResource::CpuLimits => container.milli_cpu_limit,
        QuotaResource::MemoryLimits => container.memory_limit_mib,
        QuotaResource::Pods | QuotaResource::Gpus => None,
    }
}

impl Model {
    /// Returns, for each workload in [`crate::Plan::deployments`], the number of its pods that the ResourceQuotas admit
    /// at the start of the run.
    pub(crate) fn replicas_within_quotas(&self) -> Vec<u32> {
        self.simulate_initial_quota_admission().into_iter().map(|admission| admission.admitted_pods).collect()
    }

    /// Returns the workloads that cannot start all their replicas because of a ResourceQuota. Each item holds the
    /// workload's index, the number of admitted pods, and the API server's error message.
    pub fn workloads_over_quota(&self) -> Vec<(usize, u32, String)> {
        let all = self.simulate_initial_quota_admission().into_iter().enumerate();
        all.filter_map(|(index, admission)| {
            Some((index, admission.admitted_pods, admission.refusal?.error_message(self)))
        })
        .collect()
    }

    /// Admits the initial pods of each workload, until a quota refuses one.
    ///
    /// DaemonSets are counted first, with one pod per node. The other workloads then take turns adding one pod each.
    /// They are sorted by name, so that the order of the manifest files does not matter.
    fn simulate_initial_quota_admission(&self) -> Vec<InitialAdmission> {
        let quotas = Quotas::new(self);
        let replicas = self.deployments.iter().map(|workload| workload.replicas);
        let mut admitted: Vec<_> =
            replicas.map(|admitted_pods| InitialAdmission { admitted_pods, refusal: None }).collect();
        let daemon_usage = |limit: &HardLimit| {
            let daemons = limit.usage_per_pod.range(WorkloadId(self.deployments.len() as u32)..);
            daemons.map(|(_, per_pod)| per_pod.unwrap_or(0) * u64::from(self.cluster.nodes())).sum()
        };
        let mut used: Vec<u64> = quotas.limits.iter().map(daemon_usage).collect();
        let mut waiting: Vec<WorkloadId> =
            (0..admitted.len() as u32).map(WorkloadId).filter(|id| quotas.applies_to(*id)).collect();
        waiting.retain(|id| Spec::of(self).workload(id.index()).served_daemon_set().is_none());
        waiting.sort_by_key(|id| self.workload_full_name(id.index()));
        for id in &waiting {
            admitted[id.index()].admitted_pods = 0;
        }
        while !waiting.is_empty() {
            waiting.retain(|&id| {
                let InitialAdmission { admitted_pods, refusal } = &mut admitted[id.index()];
                if *admitted_pods == self.deployments[id.index()].replicas {
                    return false;
                }
                *refusal =
                    quotas.limits.iter().zip(&used).find_map(|(limit, used)| limit.refusal_of_new_pod(id, || *used));
                if refusal.is_some() {
                    return false;
                }
                *admitted_pods += 1;
                for (limit, used) in quotas.limits.iter().zip(&mut used) {
                    *used = used.saturating_add(limit.usage_per_pod.get(&id).copied().flatten().unwrap_or(0));
                }
                true
            });
        }
        admitted
    }
}
