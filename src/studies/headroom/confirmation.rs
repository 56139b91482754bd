//! Grows the cluster from today's state in simulations, to find the first harm and its limit.
//!
//! The real scheduler packs worse than arithmetic and obeys more constraints. So the search starts at the estimate, and
//! the growth that it reports is one that was seen to work.

use super::cluster::GrowingCluster;
use super::harm::{self, Harm};
use crate::RunOptions;
use crate::runs::Runner;
use crate::runs::trial::Task;
use crate::studies::shared::experience::Experience;
use crate::studies::shared::limits::limit::{Basis, JUST_ABOVE, Kind, Limit, Usage};
use scenarios::growth::WorkloadGrowth;
use sim_eks::spec::Spec;
use sim_eks::{Collection, Model};
use sim_kernel::SimDuration;
use sim_study::{Bound, Objective, StudyError};
use std::sync::Arc;

/// The most pods that are simulated. A larger cluster is judged by arithmetic alone.
pub(super) const PODS_MAX: u64 = 20_000;
/// Chance decides more about what fits in a small cluster, so each growth gets as many runs as have this many pods.
const PODS_IN_ALL_RUNS: u64 = 8_000;
const RUNS_MAX: u64 = 24;
/// The ratio by which the answer stays below a growth at which chance decides, because rarer placements fail sooner.
pub(super) const CHANCE_MARGIN: f64 = 1.08;
/// Likewise for a target for requests, whose figure varies from run to run.
pub(super) const TARGET_MARGIN: f64 = 1.04;
/// The most growth factors that are searched.
const ATTEMPTS_MAX: usize = 10;
/// The ratio between a growth that works and one that fails at which the search ends.
const RESOLUTION: f64 = 1.05;

/// The ratio below the estimate from which pods that are Pending in only some runs get [`FURTHER_WAIT`] to start.
/// Both values are assumptions.
const SURPRISING_RATIO: f64 = 1.25;
const FURTHER_WAIT: SimDuration = SimDuration::from_mins(20);
const MONTHLY_COST: &str = "cost.month.end";

/// What the runs at one growth measured.
pub(super) struct Sample {
    pub growth: f64,
    /// The cost without that of requests.
    pub usd_a_month: Option<f64>,
    /// The whole cost before any growth, as other studies give it.
    pub usd_a_month_today: Option<f64>,
    pub experience: Experience,
}

/// Returns the runs of the cluster that grows by `growth`, or `None` if it gets too large.
pub(super) fn task(cluster: &GrowingCluster, growth: f64, options: &RunOptions<'_>) -> Option<Task> {
    let pods = Some(cluster.size_at(growth).pods).filter(|pods| *pods <= PODS_MAX)?;
    let mut model = cluster.model.clone();
    cluster.growing.grow_in_warm_up(&mut model, growth);
    leave_out_other_limits(&mut model);
    // Synthetic requests never show overload.
    model.objects.synthetic_traffic = None;
    // A run reports this cost only if it scales something, or has an objective for it.
    let (measure, text) = (MONTHLY_COST.to_owned(), ">= 0".to_owned());
    let cost = Objective { measure, bound: Bound::AtLeast, threshold: 0.0, text, share_of_runs: None, variant: None };
    model.plan.objectives.push(cost);
    let runs = cluster.stated_runs.unwrap_or(default_runs(cluster, pods));
    let task = Task::new(&Arc::new(model), options).with_exact_runs(runs);
    Some(Task { metric_collection: Collection::MetricsWithoutApiLatency, ..task })
}

pub(super) fn leave_out_other_limits(model: &mut Model) {
    // The control plane has simulations of its own.
    scenarios::scenario::api_load::reduce_api_load(model);
    model.objects.api_load.observed = Default::default();
    model.objects.api_load.other_memory_bytes = 0;
    model.plan.churn = 0.0;
    // An assumed DNS load must not end the search for the other limits.
    if !model.is_stated("coredns.names_per_second") {
        model.plan.parameters.coredns.names_per_second = 0.0;
    }
    model.plan.objectives.retain(|objective| harm::is_judged(&objective.measure));
}

pub(super) fn default_runs(cluster: &GrowingCluster, pods: u64) -> u32 {
    let by_pods = (PODS_IN_ALL_RUNS / pods.max(1)).clamp(1, RUNS_MAX) as u32;
    cluster.usual_runs.unwrap_or(if cluster.model.has_traffic() { 1 } else { by_pods })
}

/// Returns whether a growing workload must be spread evenly. Other pods can then fill the zone that it needs, so chance
/// decides before the nodes are full, even if no run has shown that.
fn has_required_spread(cluster: &GrowingCluster) -> bool {
    cluster.growing.kinds().iter().enumerate().any(|(index, kind)| {
        matches!(kind, WorkloadGrowth::Replicas | WorkloadGrowth::Autoscaled { .. })
            && Spec::of(&cluster.model).workload(index).topology_spread().any(|it| it.is_required())
    })
}

/// The highest growth that works below the lowest one that fails, and that one.
struct Search<'s> {
    cluster: &'s GrowingCluster,
    runner: &'s Runner<'s>,
    /// The growth that decides the verdict.
    required: f64,
    works: f64,
    fails: Option<(f64, Harm)>,
    estimate: Option<f64>,
    samples: Vec<Sample>,
}

impl Search<'_> {
    fn simulate(&mut self, growth: f64) -> Result<(), StudyError> {
        let Some(mut task) = task(self.cluster, growth, self.runner.options) else { return Ok(()) };
        if growth == self.required {
            // Fewer replications must not pass a growth that the usual number fails.
            let runs = default_runs(self.cluster, self.cluster.size_at(growth).pods).max(task.max_runs());
            task = task.with_exact_runs(runs);
        }
        let trial = self.runner.run_task(&task)?;
        let mut harm = Harm::of(&trial);
        // A run can end just while an autoscaler moves pods. Those that have met a limit are still Pending later.
        let is_surprising = self.estimate.is_none_or(|estimate| growth * SURPRISING_RATIO < estimate);
        if is_surprising && harm.as_ref().is_some_and(|it| it.has_pending_pods && it.is_by_chance) {
            let mut model = Model::clone(&task.plan);
            model.plan.duration += FURTHER_WAIT;
            harm = Harm::of(&self.runner.run_task(&Task { plan: Arc::new(model), ..task })?);
        }
        self.samples.push(Sample {
            growth,
            usd_a_month: reports::Cell::measured(&trial.findings, MONTHLY_COST).value,
            usd_a_month_today: reports::month(&trial.findings).filter(|_| growth == 1.0),
            experience: Experience::of_whole_run(&trial.findings),
        });
        match harm {
            Some(harm) => self.fails = Some((growth, harm)),
            None => self.works = growth,
        }
        Ok(())
    }

    fn lowest_failure(&self) -> f64 {
        self.fails.as_ref().map_or(f64::INFINITY, |(growth, _)| *growth)
    }
}

/// Corrects the `limits`, which are sorted, with runs up to `horizon`. The `required` growth is always among them.
pub(super) fn correct(
    cluster: &GrowingCluster,
    limits: &mut Vec<Limit>,
    [required, horizon]: [f64; 2],
    runner: &Runner<'_>,
) -> Result<Vec<Sample>, StudyError> {
    let Some(largest) = largest_simulated(cluster, horizon) else { return Ok(Vec::new()) };
    let estimate = limits.iter().filter(|limit| shows_in_runs(limit)).find_map(|limit| limit.breaks_at);
    let mut search = Search { cluster, runner, required, works: 1.0, fails: None, estimate, samples: Vec::new() };
    if !cluster.is_changed {
        search.simulate(1.0)?;
    }
    if search.fails.is_none() && 1.0 < required && estimate.is_none_or(|estimate| required < estimate) {
        search.simulate(required)?;
    }
    // Take growing steps away from the estimate until both ends are known, and then bisect.
    let (mut first, mut step) = (Some(estimate.map_or(largest, |it| largest.min(it / JUST_ABOVE))), RESOLUTION);
    for _ in 0..ATTEMPTS_MAX {
        let (works, fails) = (search.works, search.lowest_failure());
        if works >= largest || fails / works <= RESOLUTION * JUST_ABOVE {
            break;
        }
        let growth = first.take().filter(|first| works < *first && *first < fails).unwrap_or_else(|| {
            let ratio = step;
            step *= step;
            if fails.is_finite() { (fails / ratio).max((works * fails).sqrt()) } else { largest.min(works * ratio) }
        });
        search.simulate(if works < required && required < growth { required } else { growth })?;
    }
    if search.works < required && required < search.lowest_failure() {
        search.simulate(required)?;
    }
    let Search { works, fails, samples, .. } = search;
    // If today's cluster fails, no run has disproved an estimate.
    let works_today = fails.as_ref().is_none_or(|(growth, _)| *growth > 1.0);
    for limit in limits.iter_mut() {
        if works_today && limit.today.kind.holds_back_pods() && limit.is_known() && limit.breaks_within(works) {
            limit.breaks_at = (works < horizon).then_some(works * JUST_ABOVE);
        }
    }
    if let Some((fails, harm)) = fails {
        let passed = if required <= works { required } else { 1.0 };
        let is_by_chance = harm.is_by_chance || harm.effect.is_some() && has_required_spread(cluster);
        let safe = match () {
            () if harm.misses_target => passed.max(works / TARGET_MARGIN),
            () if is_by_chance => passed.max(works / CHANCE_MARGIN),
            () => works,
        };
        record(cluster, limits, [fails.min(safe * JUST_ABOVE), fails], harm);
    }
    Limit::sort(limits);
    Ok(samples)
}

fn shows_in_runs(limit: &Limit) -> bool {
    let kind = limit.today.kind;
    let is_modeled = matches!(
        kind,
        Kind::Quota(..) | Kind::CoreDns | Kind::VpcResolver | Kind::Hpa(_) | Kind::ServiceLoad(_) | Kind::Dependency
    );
    kind.holds_back_pods() || is_modeled && limit.is_known()
}

/// Returns the largest growth up to `horizon` whose cluster is small enough to simulate.
pub(super) fn largest_simulated(cluster: &GrowingCluster, horizon: f64) -> Option<f64> {
    let mut growths = std::iter::successors(Some(horizon), |it| (*it > 1.0).then(|| (it / RESOLUTION).max(1.0)));
    growths.find(|growth| cluster.size_at(*growth).pods <= PODS_MAX)
}

/// Records that `harm` may begin at `growth`, and was seen at `seen`.
fn record(cluster: &GrowingCluster, limits: &mut Vec<Limit>, [growth, seen]: [f64; 2], harm: Harm) {
    // The queue of a dependency harms requests a little before its capacity is used up.
    let is_saturated = |limit: &Limit| {
        limit.today.kind == Kind::Dependency && harm.misses_target && limit.breaks_within(seen * SURPRISING_RATIO)
    };
    let position = limits.iter().position(|limit| harm.is_due_to(limit.today.kind, cluster));
    let position = position.or_else(|| limits.iter().position(is_saturated)).unwrap_or_else(|| {
        let today = Usage { used: 1.0 / growth, ..harm.own_limit.clone() };
        limits.push(Limit { today, index: None, breaks_at: None, is_confirmed: true, harms_at: None, cause: None });
        limits.len() - 1
    });
    let limit = &mut limits[position];
    limit.harms_at = Some(seen);
    // Failed requests show what the arithmetic could only assume.
    let is_proof = matches!(limit.today.kind, Kind::Hpa(_)) && harm.own_limit.basis < limit.today.basis;
    if is_proof {
        (limit.today.basis, limit.today.effect) = (harm.own_limit.basis, harm.own_limit.effect);
    }
    // A run with an assumed maximum says nothing about the real one.
    if !matches!(limit.today.kind, Kind::NodeGroup(_)) {
        limit.today.basis = limit.today.basis.min(Basis::Assumed);
    }
    let earlier = limit.breaks_at.filter(|estimate| *estimate < growth && !is_proof);
    (limit.breaks_at, limit.is_confirmed, limit.cause) = (earlier.or(Some(growth)), true, harm.cause);
    if let Some(effect) = harm.effect {
        limit.today.effect = effect;
    }
}
