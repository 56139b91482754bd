//! The run loop of `ekssim run`. It adds batches of replications to a model and its variants until the stopping rule
//! ends them, and builds the [`Report`].

use super::run_source::RunSource;
use super::trial::{
    self, DrawnPlacements, MIN_RUNS_PER_ZONE, MultipleTestCorrection, RunContext, SamplingPolicy, Trial, ZoneResults,
    ZoneSamplers,
};
use super::{RunOptions, replays};
use crate::PROGRAM;
use reports::{Report, TrialSummary};
use sim_eks::Model;
use sim_study::StudyError;
use std::sync::Arc;

/// Runs the replications of a model and of its variants, and returns the report. All of them use the same random
/// numbers, and the stopping rule in [`RunOptions::runs`] determines the number of replications.
///
/// If a fault has `zone = "every"`, the fault is simulated in each zone in turn. The report shows the zone with the
/// worst result.
///
/// # Errors
/// [`StudyError::Interrupted`] if `stop` was set, or another [`StudyError`] if the system or the simulator fails.
pub fn study_model(model: Model, study: &RunOptions<'_>) -> Result<Report, StudyError> {
    run_study(model, study, Purpose::Page, Previews::default())
}

/// Like [`study_model`], but without replays, and each variant gets only the replications that its own verdict needs.
pub(crate) fn study_alternatives(
    model: Model,
    study: &RunOptions<'_>,
    on_first_runs: Option<&dyn Fn(&mut Report)>,
) -> Result<Report, StudyError> {
    run_study(model, study, Purpose::Alternatives, Previews { on_first_runs, ..Previews::default() })
}

#[derive(Clone, Copy, PartialEq)]
enum Purpose {
    Page,
    Alternatives,
}

/// The callbacks of [`study_model_observed`].
#[derive(Clone, Copy, Default)]
pub struct Previews<'a> {
    /// Called with a report of the first few runs, which decide no objective.
    pub on_first_runs: Option<&'a dyn Fn(&mut Report)>,
    /// Called once, as soon as more runs cannot change the overall verdict. That report has no replays yet. After a miss
    /// it may be a separate report with fewer runs, and so with other values.
    pub on_verdict: Option<&'a dyn Fn(&mut Report)>,
    /// Called when all runs have finished.
    pub before_replays: Option<&'a dyn Fn()>,
}

/// Like [`study_model`], and shows its results so far to `previews`.
pub fn study_model_observed(
    model: Model,
    study: &RunOptions<'_>,
    previews: Previews<'_>,
) -> Result<Report, StudyError> {
    run_study(model, study, Purpose::Page, previews)
}

fn run_study(
    model: Model,
    study: &RunOptions<'_>,
    purpose: Purpose,
    previews: Previews<'_>,
) -> Result<Report, StudyError> {
    let Previews { on_first_runs, mut on_verdict, before_replays } = previews;
    let analyses: Vec<_> = study.runs.interim_analyses(&model).iter().collect();
    let executor = RunContext::new(study, study.thread_count_for(&model));
    let variants: Vec<Arc<Model>> = model.variant_models().map(Arc::new).collect();
    let model = Arc::new(model);
    let sources = std::iter::once(&model)
        .chain(&variants)
        .map(|each| RunSource::one_per_zone(each, study.seed, each.collection, study));
    let mut sources: Vec<Vec<RunSource<'_>>> = sources.collect();
    let has_replays = purpose == Purpose::Page && !model.modes.probes_off;
    if has_replays {
        replays::attach_recorders(&mut sources, &analyses, study);
    }
    let rules = SamplingPolicy {
        stopping_rule: study.runs,
        correction: MultipleTestCorrection::SINGLE_PLAN,
        stops_at_first_miss: study.runs.ends_at_first_miss(&model),
        keeps_case_details: true,
        judges_all_by_placement: false,
    };
    let drawn =
        sources.iter().map(|zones| DrawnPlacements::new(zones, &analyses, study)).collect::<Result<Vec<_>, _>>()?;
    let mut zone_trials = Vec::new();
    for (zones, drawn) in sources.iter().zip(&drawn) {
        zone_trials.push(ZoneSamplers::new(zones, drawn.as_ref(), analyses.clone(), rules));
    }
    let mut finished_runs = 0;
    for analysis in &analyses {
        let model_count = if finished_runs == 0 { sources.iter().map(Vec::len).sum() } else { zone_trials.len() };
        executor.extend_progress_total((analysis.runs - finished_runs).saturating_mul(model_count as u32));
        if finished_runs == 0 {
            // Fewer runs than threads would leave some idle.
            let count = (study.max_threads() as u32).clamp(2, MIN_RUNS_PER_ZONE);
            if let Some(on_first_runs) = on_first_runs.filter(|_| count < analysis.runs) {
                let mut trials = Vec::new();
                for zones in &mut zone_trials {
                    zones.run_all_zones(count, &executor)?;
                    trials.push(zones.clone().into_trial());
                }
                on_first_runs(&mut build_report(Model::clone(&model), trials, study.seed));
            }
            zone_trials.iter_mut().try_for_each(|zones| zones.run_first_placements(&executor))?;
        }
        if variants.is_empty()
            && zone_trials[0].has_missed_objective()
            && let Some(on_verdict) = on_verdict.take()
        {
            on_verdict(&mut build_report(Model::clone(&model), vec![zone_trials[0].clone().into_trial()], study.seed));
        }
        for zones in &mut zone_trials {
            if finished_runs == 0 || purpose != Purpose::Alternatives || !zones.has_enough_runs() {
                zones.run_next_batch(&executor)?;
            }
        }
        finished_runs = analysis.runs;
        if zone_trials.iter().all(ZoneSamplers::has_enough_runs) {
            break;
        }
    }
    let mut trials: Vec<Trial> = zone_trials.into_iter().map(ZoneSamplers::into_trial).collect();
    let task =
        |model: &Arc<Model>| trial::Task { metric_collection: model.collection, ..trial::Task::new(model, study) };
    let (threads, later) =
        (study.thread_count_for(&model), Previews { on_first_runs: None, on_verdict, before_replays });
    // The report and its replays need the runs of the model that they show.
    if let Some(worse) = task(&model).worse_node(&trials[0], study, threads)? {
        return run_study(
            trial::with_node_of(&model, worse.model.objects.workload_on_worst_node),
            study,
            purpose,
            later,
        );
    }
    if task(&model).worse_quiet_hour(&trials[0], study, threads)?.is_some()
        && let Some(quiet) = scenarios::quiet_hour::in_quiet_hour(&model)
    {
        let mut report = run_study(quiet, study, purpose, later)?;
        trial::keep_monthly_cost(&mut report.document.findings, &trials[0].findings);
        return Ok(report);
    }
    let replays = has_replays.then(|| replays::plan_replays(&model, &sources, &trials));
    for (variant, trial) in variants.iter().zip(&mut trials[1..]) {
        let (task, threads) = (task(variant), study.thread_count_for(variant));
        if let Some(worse) = task.worse_node(trial, study, threads)? {
            *trial = worse;
        }
        if let Some(quiet) = task.worse_quiet_hour(trial, study, threads)? {
            *trial = quiet;
        }
    }
    let mut report = build_report(Arc::unwrap_or_clone(model), trials, study.seed);
    if let Some(on_verdict) = on_verdict {
        on_verdict(&mut report);
    }
    if let Some(replays) = replays {
        before_replays.inspect(|announce| announce());
        (report.replays, report.replay_outages) = replays.record(study)?;
    }
    Ok(report)
}

/// Builds the report from `trials`. The first trial has the results of `model`, and the others have the results of its
/// variants, in order. If a fault was simulated in every zone, the report keeps each plan with the fault in the zone
/// that had the worst result.
fn build_report(mut model: Model, mut trials: Vec<Trial>, seed: u64) -> Report {
    let base = trials.remove(0);
    model.adopt_zones_of_steps(&base.model, trials.iter().map(|trial| &*trial.model));
    let mut report = Report::new(PROGRAM, seed, model, base.findings, base.records);
    (report.diagnoses, report.blast_radius) = (base.diagnoses, base.blast_radius);
    let zone_result =
        |other: &ZoneResults| TrialSummary::diagnosed(&other.zone, &other.model, &other.findings, &other.diagnoses);
    report.document.follow_up.other_zones = base.other_zones.iter().map(zone_result).collect();
    for (at, other) in trials.into_iter().enumerate() {
        let name = report.plan.variants[at].name.clone();
        report.add_variant(&name, other.findings, other.records, &other.diagnoses);
        report.variant_blast_radii.push(other.blast_radius);
    }
    report
}
