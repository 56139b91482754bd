//! The replicas that a known load needs, for the workloads without an HPA.
//!
//! Short runs without a fault decide. A lost zone is a run with the replicas that the other zones keep, so the requests
//! that fail until a load balancer notices play no part. Those replicas must keep the targets for normal operation too.

use super::size_sequence::has_zone_failure;
use crate::runs::Runner;
use crate::studies::shared::remedies::format_names;
use crate::studies::shared::request_targets::is_latency;
use crate::studies::shared::settings::workload_setting;
use crate::studies::shared::steady_run::{first_miss, steady_at_peak};
use crate::studies::shared::survivors::{left_of, zone_count, zones_of_workloads};
use scenarios::growth::{GrowingWorkloads, RequestLoad};
use sim_eks::Model;
use sim_study::StudyError;

/// The utilizations of the pods that a lost zone leaves, in the order in which they are tried. Below the last one, more
/// replicas are not expected to help.
const UTILIZATIONS: [f64; 7] = [0.9, 0.8, 0.7, 0.6, 0.5, 0.4, 0.3];
/// Likewise for fewer replicas than today, which should leave a margin. The values are assumptions.
const UTILIZATIONS_OF_FEWER: [f64; 3] = [0.6, 0.4, 0.2];
/// The largest part of today's replicas that is worth a second search.
const WORTHWHILE_SHARE: f64 = 0.8;

/// Replica counts or requests that differ from today's.
pub(super) struct WorkloadChange {
    /// The paths and values, as in `--set`.
    pub settings: Vec<(String, String)>,
    /// A noun phrase, such as `15 replicas of shop/web instead of 12`.
    pub text: String,
}

/// The workloads whose replicas can be chosen, each with the pods that its peak load keeps fully busy.
pub(super) struct KnownLoads {
    model: Model,
    workloads: Vec<(usize, f64)>,
    /// The zones that share the replicas of each workload of the model, if one of them fails.
    zones: Option<Vec<u32>>,
}

impl KnownLoads {
    /// Returns `None` if no workload without an HPA has a known load.
    pub fn of(model: &Model) -> Option<KnownLoads> {
        let (growing, loads) =
            (model.has_traffic().then(|| GrowingWorkloads::as_configured(model))?, RequestLoad::of_workloads(model));
        let chosen = (0..loads.len())
            .filter(|it| growing.could_add_replicas(*it) && loads[*it].is_known && model.deployments[*it].replicas > 0);
        let workloads = Vec::from_iter(chosen.map(|index| (index, loads[index].fully_used_pods(model, index))));
        let zones = (zone_count(model) > 1 && has_zone_failure(model)).then(|| zones_of_workloads(model));
        (!workloads.is_empty()).then(|| KnownLoads { model: model.clone(), workloads, zones })
    }

    /// Returns the fewest added replicas that keep the targets, or `None` if today's do. If none keep a latency target,
    /// returns the fewest with which the requests succeed.
    pub fn more(&self, runner: &Runner<'_>) -> Result<Option<WorkloadChange>, StudyError> {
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
    ) -> Result<Option<WorkloadChange>, StudyError> {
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
            && let Some(metric) = self.miss(&left, runner)?
        {
            return Ok(Some(metric));
        }
        self.miss(replicas, runner)
    }

    /// Returns clearly fewer replicas that keep every target even without a zone, if there are such.
    pub fn fewer(&self, runner: &Runner<'_>) -> Result<Option<WorkloadChange>, StudyError> {
        let (today, floor) = (self.today(), zone_count(&self.model).max(2));
        let with_at_most_today =
            |used| Vec::from_iter(self.needed(used).zip(&today).map(|(needed, own)| needed.max(floor).min(*own)));
        let mut candidates = Vec::from(UTILIZATIONS_OF_FEWER.map(with_at_most_today));
        candidates.dedup();
        candidates
            .retain(|it| f64::from(it.iter().sum::<u32>()) <= WORTHWHILE_SHARE * f64::from(today.iter().sum::<u32>()));
        for replicas in candidates {
            if self.miss(&self.left(&replicas), runner)?.is_none() {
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
        self.workloads.iter().map(move |(index, busy_pods)| {
            let left = ((busy_pods / utilization).ceil() as u32).clamp(1, 50_000);
            left + Some(self.zones_of(*index)).filter(|it| *it > 1).map_or(0, |zones| left.div_ceil(zones - 1))
        })
    }

    /// Returns the replicas that the loss of the fullest zone leaves.
    fn left(&self, replicas: &[u32]) -> Vec<u32> {
        replicas.iter().zip(&self.workloads).map(|(all, (index, _))| left_of(*all, self.zones_of(*index))).collect()
    }

    fn zones_of(&self, workload: usize) -> u32 {
        self.zones.as_ref().map_or(1, |zones| zones[workload])
    }

    /// Returns the metric of the first target that a run with these replicas misses.
    fn miss(&self, replicas: &[u32], runner: &Runner<'_>) -> Result<Option<String>, StudyError> {
        let mut model = steady_at_peak(&self.model);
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
        Ok(first_miss(model, runner)?.map(|(objective, _)| objective.measure))
    }

    fn change_to(&self, replicas: &[u32]) -> Option<WorkloadChange> {
        let (mut settings, mut texts) = (Vec::new(), Vec::new());
        for ((&(index, _), &new), old) in self.workloads.iter().zip(replicas).zip(self.today()) {
            if new != old {
                settings.push((workload_setting(&self.model, index, "replicas"), new.to_string()));
                texts.push(format!("{new} replicas of {} instead of {old}", self.model.workload_full_name(index)));
            }
        }
        (!settings.is_empty()).then(|| WorkloadChange { settings, text: format_names(&texts) })
    }
}
