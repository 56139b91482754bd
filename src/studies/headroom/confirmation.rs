//! Simulates the grown cluster to correct the nearest limit of its nodes.
//!
//! The real scheduler packs worse than arithmetic and obeys more constraints, while spare addresses last longer than it
//! says. So the growth at which pods stay Pending is searched by simulation, starting from the estimate.

use super::Headroom;
use crate::RunOptions;
use crate::studies::shared::Runner;
use crate::studies::shared::limits::limit::{Basis, Kind, Limit, Usage};
use crate::trial::{Task, Trial};
use sim_eks::Collection;
use sim_study::StudyError;
use std::sync::Arc;

/// The most pods that are simulated. A larger cluster is judged by arithmetic alone.
pub(super) const PODS_MAX: u64 = 20_000;
/// The most growth factors that are simulated, in addition to today and the growth that is asked for.
const ATTEMPTS_MAX: usize = 7;
/// The ratio between a growth that works and one that fails at which the search ends.
const RESOLUTION: f64 = 1.06;
/// The estimated use from which a limit explains Pending pods.
const EXPLAINING_USE_MIN: f64 = 0.6;

/// What went wrong in a run.
#[derive(Clone, Debug, Default)]
struct Harm {
    pending_pods: f64,
    lacks_addresses: bool,
    is_over_quota: bool,
    has_failed_lookups: bool,
    /// The workloads with pods that still wait at the end.
    waiting: Vec<String>,
}

/// Returns the run of the cluster after `growth`, or `None` if it is too large.
pub(super) fn task(study: &Headroom<'_>, growth: f64, options: &RunOptions<'_>) -> Option<Task> {
    if study.data_plane_at(growth).0.pods > PODS_MAX {
        return None;
    }
    let mut model = study.model.clone();
    study.growing.grow(&mut model, growth);
    // The control plane has simulations of its own.
    scenarios::internal::sample_requests(&mut model);
    model.objects.api_load.observed = Default::default();
    model.objects.api_load.other_memory_bytes = 0;
    model.plan.churn = 0.0;
    model.plan.objectives.retain(|objective| objective.measure == "pods.over_quota");
    let task = Task::new(&Arc::new(model), options).with_exact_runs(1);
    Some(Task { metric_collection: Collection::MetricsWithoutApiLatency, ..task })
}

fn simulate(study: &Headroom<'_>, growth: f64, runner: &Runner<'_>) -> Result<Option<Harm>, StudyError> {
    task(study, growth, runner.options).map(|task| Ok(Harm::of(&runner.run_task(&task)?))).transpose()
}

impl Harm {
    fn of(trial: &Trial) -> Harm {
        let value = |metric: &str| reports::Cell::measured(&trial.findings, metric).value.unwrap_or(0.0);
        let waits = trial.records.iter().flat_map(|record| record.details.pod_waits.iter().flatten());
        let stalled = waits.filter(|waits| waits.waits.iter().any(|wait| wait.is_unfinished));
        Harm {
            pending_pods: value("pods.pending.end"),
            lacks_addresses: value("pods.without_address") > 0.0 || value("subnet.free.min") < 16.0,
            is_over_quota: value("pods.over_quota") > 0.0,
            has_failed_lookups: value("dns.names.failed") > 0.0,
            waiting: stalled.map(|waits| trial.model.workload_full_name(waits.workload)).collect(),
        }
    }

    /// Returns whether pods wait that do not wait `today`.
    fn is_worse_than(&self, today: &Harm) -> bool {
        self.pending_pods > today.pending_pods
            && (today.waiting.is_empty() || self.waiting.iter().any(|name| !today.waiting.contains(name)))
    }
}

/// Corrects where the nearest limit that holds back pods breaks, and confirms a nearer quota or DNS limit.
pub(super) fn correct_nearest(
    study: &Headroom<'_>,
    limits: &mut Vec<Limit>,
    runner: &Runner<'_>,
) -> Result<(), StudyError> {
    let Some(today) = simulate(study, 1.0, runner)? else { return Ok(()) };
    if today.pending_pods > 0.0 {
        blame(study, limits, 1.0, &today, &Harm::default());
    }
    let is_simulated = |limit: &&Limit| limit.today.kind.holds_back_pods() && limit.is_known() && !limit.is_confirmed;
    let estimate =
        limits.iter().filter(is_simulated).filter_map(|limit| limit.breaks_at).fold(study.horizon(), f64::min);
    let (mut works, mut fails) = (1.0_f64, None::<(f64, Harm)>);
    let (mut growth, mut step) = (largest_simulated(study, estimate * 1.01), RESOLUTION);
    for _ in 0..ATTEMPTS_MAX {
        let Some(harm) = simulate(study, growth, runner)? else { break };
        if harm.is_worse_than(&today) {
            fails = Some((growth, harm))
        } else {
            works = growth
        }
        // Take growing steps away from the estimate until both ends are known, and then bisect.
        growth = match &fails {
            None if works >= study.horizon() || works < estimate => break,
            None => study.horizon().min(works * step),
            Some((failing, _)) if failing / works <= RESOLUTION * 1.001 => break,
            Some((failing, _)) => (failing / step).max((works * failing).sqrt()),
        };
        step *= step;
    }
    // The verdict must not rest on the gap between two runs.
    let required = study.required_growth;
    if works < required && fails.as_ref().is_some_and(|(failing, _)| required < *failing) {
        match simulate(study, required, runner)? {
            Some(harm) if harm.is_worse_than(&today) => fails = Some((required, harm)),
            _ => works = required,
        }
    }
    // No limit breaks before a growth that the simulation has shown to work.
    let is_refuted = |limit: &&mut Limit| is_simulated(&&**limit) && limit.breaks_within(works);
    limits
        .iter_mut()
        .filter(is_refuted)
        .for_each(|limit| limit.breaks_at = Some(works * 1.001).filter(|_| works < study.horizon()));
    if let Some((failing, harm)) = fails {
        // It breaks somewhere between the two runs.
        let growth = estimate.clamp(works * 1.001, failing.max(works * 1.001)).min(failing);
        blame(
            study,
            limits,
            if failing <= estimate * 1.011 && failing > estimate { growth } else { (works * 1.001).min(failing) },
            &harm,
            &today,
        );
    }
    confirm_quota_or_dns(study, limits, runner)
}

/// Returns `growth`, or the largest smaller one whose cluster is small enough to simulate.
fn largest_simulated(study: &Headroom<'_>, mut growth: f64) -> f64 {
    while growth > RESOLUTION && study.data_plane_at(growth).0.pods > PODS_MAX {
        growth /= RESOLUTION;
    }
    growth.min(study.horizon())
}

/// Records that `harm` begins at `growth`, for the fullest limit that can explain it.
fn blame(study: &Headroom<'_>, limits: &mut Vec<Limit>, growth: f64, harm: &Harm, today: &Harm) {
    let usage = study.data_plane_at(growth * RESOLUTION).1;
    let can_explain = |it: &Usage| {
        it.kind.holds_back_pods()
            && (it.kind != Kind::Subnet || harm.lacks_addresses)
            && (it.is_exceeded || it.used >= EXPLAINING_USE_MIN)
    };
    let fullness = |it: &Usage| (it.kind == Kind::Subnet, it.is_exceeded, it.used);
    let fullest = usage.iter().enumerate().filter(|(_, it)| can_explain(it));
    let fullest = fullest.max_by(|a, b| fullness(a.1).partial_cmp(&fullness(b.1)).unwrap_or(std::cmp::Ordering::Equal));
    if let Some(limit) = fullest.and_then(|(index, _)| limits.iter_mut().find(|limit| limit.index == Some(index))) {
        limit.breaks_at = Some(limit.breaks_at.filter(|_| limit.is_confirmed).unwrap_or(growth));
        // A run with an assumed maximum cannot confirm that maximum.
        let is_assumed = matches!(limit.today.kind, Kind::NodeGroup(_)) && !limit.is_known();
        (limit.is_confirmed, limit.today.basis) = (true, if is_assumed { Basis::Assumed } else { Basis::Known });
        return;
    }
    let waiting: Vec<&String> = harm.waiting.iter().filter(|name| !today.waiting.contains(name)).collect();
    let name = match &waiting[..] {
        [] => "nodes for some pods".to_owned(),
        [name] => format!("nodes for {name}"),
        [name, others @ ..] => format!("nodes for {name} and {} more", others.len()),
    };
    let today = Usage::new(Kind::Placement, name, 1.0, growth, "pods stay Pending");
    limits.push(Limit { today, index: None, breaks_at: Some(growth), is_confirmed: true });
}

/// Simulates just beyond the nearest limit, if that is a quota or DNS. Their arithmetic is that of the simulation.
fn confirm_quota_or_dns(study: &Headroom<'_>, limits: &mut [Limit], runner: &Runner<'_>) -> Result<(), StudyError> {
    let breaking = limits.iter_mut().filter_map(|limit| Some((limit.breaks_at?, limit)));
    let Some((growth, limit)) = breaking.min_by(|a, b| a.0.total_cmp(&b.0)) else { return Ok(()) };
    if matches!(limit.today.kind, Kind::Quota | Kind::CoreDns | Kind::VpcResolver) {
        let harm = simulate(study, growth * RESOLUTION, runner)?.unwrap_or_default();
        limit.is_confirmed = if limit.today.kind == Kind::Quota { harm.is_over_quota } else { harm.has_failed_lookups };
    }
    Ok(())
}
