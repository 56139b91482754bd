//! The replicas that a known load needs, for the workloads without an HPA.
//!
//! Short runs without a fault decide. A lost zone is a run with the replicas that the other zones keep, so the requests
//! that fail until a load balancer notices play no part: no number of replicas saves those.

use super::size_sequence::has_zone_failure;
use crate::studies::shared::Runner;
use crate::studies::shared::remedies::format_names;
use crate::studies::shared::request_targets::{
    is_latency, is_request_target, missed_target, of_whole_run, remove_incidents,
};
use crate::studies::shared::settings::workload_setting;
use crate::trial::Task;
use scenarios::internal::{GrowingWorkloads, RequestLoad};
use sim_eks::Model;
use sim_kernel::SimDuration;
use sim_study::{Bound, Objective, StudyError};
use std::sync::Arc;

/// The utilizations of the pods that a lost zone leaves, in the order in which they are tried. Below the last one, more
/// replicas are not expected to help.
const UTILIZATIONS: [f64; 7] = [0.9, 0.8, 0.7, 0.6, 0.5, 0.4, 0.3];
/// Likewise for fewer replicas than today, which should leave a margin. The values are assumptions.
const UTILIZATIONS_OF_FEWER: [f64; 3] = [0.6, 0.4, 0.2];
/// The largest part of today's replicas that is worth a second search.
const WORTHWHILE_SHARE: f64 = 0.8;
const WARM_UP: SimDuration = SimDuration::from_mins(1);
const DURATION: SimDuration = SimDuration::from_mins(6);

/// Replica counts that differ from today's.
pub(super) struct ReplicaChange {
    /// The paths and values, as in `--set`.
    pub settings: Vec<(String, String)>,
    /// A noun phrase, such as `15 replicas of shop/web instead of 12`.
    pub text: String,
}

/// The workloads whose replicas can be chosen, each with the pods that its peak load keeps fully busy.
pub(super) struct KnownLoads {
    model: Model,
    workloads: Vec<(usize, f64)>,
    /// The zones that share the replicas, if one of them fails.
    zones: Option<u32>,
}

/// The targets that a run must keep.
#[derive(Clone, Copy, PartialEq)]
enum Targets {
    All,
    WithoutThoseOfNormalOperation,
}

impl KnownLoads {
    /// Returns `None` if no workload without an HPA has a known load.
    pub fn of(model: &Model) -> Option<KnownLoads> {
        let (growing, loads) =
            (model.has_traffic().then(|| GrowingWorkloads::as_configured(model))?, RequestLoad::of_workloads(model));
        let chosen =
            (0..loads.len()).filter(|it| growing.could_add_replicas(*it) && model.deployments[*it].replicas > 0);
        let workloads = Vec::from_iter(chosen.map(|index| (index, loads[index].fully_used_pods(model, index))));
        let zones = model.cluster.zones.iter().filter(|zone| zone.in_cluster).count() as u32;
        let zones = (zones > 1 && has_zone_failure(model)).then_some(zones);
        (!workloads.is_empty()).then(|| KnownLoads { model: model.clone(), workloads, zones })
    }

    /// Returns the fewest added replicas that keep the targets, or `None` if today's do. If none keep a latency target,
    /// returns the fewest with which the requests succeed.
    pub fn more(&self, runner: &Runner<'_>) -> Result<Option<ReplicaChange>, StudyError> {
        let today = self.today();
        let with_at_least_today =
            |used| Vec::from_iter(self.needed(used).zip(&today).map(|(needed, own)| needed.max(*own)));
        let mut candidates =
            Vec::from_iter(std::iter::once(today.clone()).chain(UTILIZATIONS.map(with_at_least_today)));
        candidates.dedup();
        if candidates.len() == 1 {
            return Ok(None);
        }
        let mut serving = None;
        for replicas in candidates {
            match self.miss_with_or_without_zone(&replicas, runner)? {
                None => return self.without_needless(replicas, None, runner),
                Some(metric) if is_latency(&metric) => serving = serving.or(Some((replicas, metric))),
                Some(_) => {}
            }
        }
        serving.map_or(Ok(None), |(replicas, metric)| self.without_needless(replicas, Some(metric), runner))
    }

    /// Takes the added replicas from each workload that does as well without them: it then has the same `miss`.
    fn without_needless(
        &self,
        mut replicas: Vec<u32>,
        miss: Option<String>,
        runner: &Runner<'_>,
    ) -> Result<Option<ReplicaChange>, StudyError> {
        let today = self.today();
        for (at, &own) in today.iter().enumerate() {
            let mut fewer = replicas.clone();
            fewer[at] = own;
            if fewer != replicas && fewer != today && self.miss_with_or_without_zone(&fewer, runner)? == miss {
                replicas = fewer;
            }
        }
        Ok(self.change_to(&replicas))
    }

    fn miss_with_or_without_zone(&self, replicas: &[u32], runner: &Runner<'_>) -> Result<Option<String>, StudyError> {
        let left = self.left(replicas);
        if left != replicas
            && let Some(metric) = self.miss(&left, Targets::WithoutThoseOfNormalOperation, runner)?
        {
            return Ok(Some(metric));
        }
        self.miss(replicas, Targets::All, runner)
    }

    /// Returns clearly fewer replicas that keep every target even without a zone, if there are such.
    pub fn fewer(&self, runner: &Runner<'_>) -> Result<Option<ReplicaChange>, StudyError> {
        let (today, floor) =
            (self.today(), self.model.cluster.zones.iter().filter(|zone| zone.in_cluster).count().max(2) as u32);
        let with_at_most_today =
            |used| Vec::from_iter(self.needed(used).zip(&today).map(|(needed, own)| needed.max(floor).min(*own)));
        let mut candidates = Vec::from(UTILIZATIONS_OF_FEWER.map(with_at_most_today));
        candidates.dedup();
        candidates
            .retain(|it| f64::from(it.iter().sum::<u32>()) <= WORTHWHILE_SHARE * f64::from(today.iter().sum::<u32>()));
        for replicas in candidates {
            if self.miss(&self.left(&replicas), Targets::All, runner)?.is_none() {
                return Ok(self.change_to(&replicas));
            }
        }
        Ok(None)
    }

    /// Returns the clause that says under which condition the replicas suffice.
    pub fn condition(&self) -> &'static str {
        if self.zones.is_some() { " with a zone lost" } else { "" }
    }

    fn today(&self) -> Vec<u32> {
        self.workloads.iter().map(|(index, _)| self.model.deployments[*index].replicas).collect()
    }

    /// Returns the replicas of each workload with which those that are left have this utilization.
    fn needed(&self, utilization: f64) -> impl Iterator<Item = u32> {
        self.workloads.iter().map(move |(_, busy_pods)| {
            let left = ((busy_pods / utilization).ceil() as u32).clamp(1, 50_000);
            left + self.zones.map_or(0, |zones| left.div_ceil(zones - 1))
        })
    }

    /// Returns the replicas that the loss of the fullest zone leaves. A single one is a matter for the audit.
    fn left(&self, replicas: &[u32]) -> Vec<u32> {
        replicas.iter().map(|all| (all - self.zones.map_or(0, |zones| all.div_ceil(zones))).max(1)).collect()
    }

    /// Returns the metric of the first target that a run with these replicas misses.
    fn miss(&self, replicas: &[u32], targets: Targets, runner: &Runner<'_>) -> Result<Option<String>, StudyError> {
        let mut model = self.model.clone();
        remove_incidents(&mut model);
        scenarios::internal::reduce_api_load(&mut model);
        (model.plan.warm_up, model.plan.duration) = (WARM_UP, DURATION);
        GrowingWorkloads::as_configured(&self.model).step_up(&mut model, 1.0);
        let mut ratio = 1.0_f64;
        for (&(index, _), &replicas) in self.workloads.iter().zip(replicas) {
            let today = std::mem::replace(&mut model.plan.deployments[index].replicas, replicas);
            ratio = ratio.max(f64::from(replicas) / f64::from(today));
        }
        // The nodes are chosen later, so they must not decide here.
        for group in model.plan.cluster.node_groups.iter_mut().filter(|group| group.pool.is_none()) {
            group.desired = (f64::from(group.desired) * ratio).ceil() as u32;
            group.max = group.max.max(group.desired);
        }
        model.plan.objectives = self.objectives(targets);
        let trial = runner.run_task(&Task::new(&Arc::new(model), runner.options).with_exact_runs(1))?;
        Ok(missed_target(&trial).map(|objective| objective.measure.clone()))
    }

    /// Returns the objectives on requests, with that of `headroom` on their success first.
    fn objectives(&self, targets: Targets) -> Vec<Objective> {
        let (measure, text) = ("traffic.availability".to_owned(), ">= 99.9%".to_owned());
        let mut all = vec![Objective {
            measure,
            bound: Bound::AtLeast,
            threshold: 0.999,
            text,
            share_of_runs: None,
            variant: None,
        }];
        for objective in &self.model.objectives {
            if is_request_target(&objective.measure)
                && (targets == Targets::All || !objective.measure.ends_with(".before"))
            {
                all.push(Objective { measure: of_whole_run(&objective.measure).to_owned(), ..objective.clone() });
            }
        }
        all
    }

    fn change_to(&self, replicas: &[u32]) -> Option<ReplicaChange> {
        let (mut settings, mut texts) = (Vec::new(), Vec::new());
        for ((&(index, _), &new), old) in self.workloads.iter().zip(replicas).zip(self.today()) {
            if new != old {
                settings.push((workload_setting(&self.model, index, "replicas"), new.to_string()));
                texts.push(format!("{new} replicas of {} instead of {old}", self.model.workload_full_name(index)));
            }
        }
        (!settings.is_empty()).then(|| ReplicaChange { settings, text: format_names(&texts) })
    }
}
