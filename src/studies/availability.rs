//! Estimates the yearly downtime of a cluster, from the yearly rate of each incident and the downtime that the incident
//! causes in the simulation.
//!
//! `shared::year` has the rates and durations, `downtime` reads the runs, and `sim_study::years` combines them into a
//! distribution of yearly downtime. `services` does that for each service. The released figures are those of the failures,
//! and the answer is about the whole year, with its routine changes.

mod downtime;
mod incidents;
mod output;
mod services;

pub use super::shared::year::{INCIDENTS, ROUTINE_CHANGES};
pub use incidents::{Incident, incidents_of_year};

use super::StudyDefinition;
use super::shared::observer::Observer;
use super::shared::year::{is_added_routine, minutes_after_warm_up};
use crate::runs::trial::{Task, Trial};
use crate::runs::{PlannedRuns, Runner};
use crate::{RunOptions, StoppingRule};
use downtime::Unavailability;
use output::{Downtime, Users};
use reports::diagnosis::judge::{Evidence, judge};
use reports::{RunWarning, StudyResult};
use sim_eks::spec::Spec;
use sim_eks::{Collection, Model};
use sim_kernel::{RunKey, StreamId};
use sim_study::StudyError;
use sim_study::years::MINUTES_OF_A_YEAR;
use std::sync::Arc;

/// A study that estimates the probability of meeting an availability target over a year, the downtime in a typical and
/// in a bad year, and the incidents that cause the downtime.
#[derive(Clone, Debug, PartialEq)]
pub struct Availability {
    /// The availability target, as a fraction of the year from 0 to 1.
    pub keep: f64,
    /// The name of the metric from which downtime is computed. It is [`Availability::SERVICE_AVAILABILITY`], or a
    /// fraction averaged over time, such as `traffic.availability`.
    pub measure: String,
    /// The possible incidents. The first entry is the baseline, a run in which nothing fails. The baseline's
    /// unavailability is subtracted from that of every other incident.
    pub incidents: Vec<Incident>,
}

/// The metric for the fraction of application requests that succeed.
const REQUEST_AVAILABILITY: &str = "traffic.availability";
const DURATIONS_PER_INCIDENT: usize = 5;
const VARIANT_SEED_STREAM: StreamId = StreamId::new("year/form");

impl StudyDefinition for Availability {
    fn work(&self, study: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::of_independent_tasks(self.tasks(study))
    }

    fn answer(&self, study: &RunOptions<'_>, observer: Observer<'_>) -> Result<StudyResult, StudyError> {
        let (runner, tasks) = (Runner::new(study)?, self.tasks(study));
        if observer.on_findings.is_some() && study.finished.is_some() {
            let (sample, sampled_tasks) = self.first_sample(&tasks);
            // The store keeps these runs, so they count again below, but cost nothing.
            runner.expect(&tasks);
            let mut estimate = sample.estimate(&sampled_tasks, &runner)?;
            estimate.edit_answer(|answer| answer.screen.verdict = Some(sim_study::VerdictStatus::Open));
            observer.preview(|| estimate);
            runner.withdraw(&tasks);
        }
        let specs = Vec::from_iter(self.models().map(|model| Spec::of(model)));
        Ok(self.estimate(&tasks, &runner)?.with_input_warnings(&specs))
    }
}

impl Availability {
    /// Simulates the incidents, and estimates the year.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study_model`].
    pub fn answer(&self, options: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        StudyDefinition::answer(self, options, Observer::NONE)
    }

    /// Returns the variants of all incidents, in order.
    fn models(&self) -> impl Iterator<Item = &Arc<Model>> {
        self.incidents.iter().flat_map(|incident| &incident.forms).map(|(_, model)| model)
    }

    /// Returns the study with one variant of each incident, and a task for the first run of each.
    fn first_sample(&self, mut tasks: &[Task]) -> (Availability, Vec<Task>) {
        let (mut sample, mut sampled_tasks) = (self.clone(), Vec::new());
        for incident in sample.incidents.iter_mut().filter(|it| !it.forms.is_empty()) {
            let own = tasks.split_off(..incident.forms.len()).expect("each variant has a task");
            // The variants are grouped by zone, and sorted by duration in a group.
            let middle = own.len().min(DURATIONS_PER_INCIDENT) / 2;
            incident.forms = vec![(1.0, Arc::clone(&incident.forms[middle].1))];
            sampled_tasks.push(own[middle].clone().with_exact_runs(1));
        }
        (sample, sampled_tasks)
    }

    fn estimate(&self, tasks: &[Task], runner: &Runner<'_>) -> Result<StudyResult, StudyError> {
        let read = |task: &Task, trial: Trial| {
            let of = |time| Unavailability::of(&trial, self.run_metric(), time);
            let mut lost = [of(|it| it.lost_with_guesses), of(|it| it.lost)];
            let mut down = of(|it| it.down.total);
            let strays = if tasks.iter().take(self.incidents[0].forms.len()).any(|it| std::ptr::eq(task, it)) {
                downtime::omit_strays(&trial, &mut down, &mut lost)
            } else {
                Vec::new()
            };
            let [lost, certain] = lost;
            (
                (down, of(|it| it.down_with_guesses), lost, certain),
                (
                    RunWarning::of_model(&task.plan, &trial.findings, &trial.records),
                    strays,
                    reports::month(&trial.findings),
                ),
            )
        };
        let (times, remarks): (Vec<_>, Vec<_>) = runner.run_tasks(tasks, read)?.into_iter().unzip();
        let (variants, with_guesses, lost, lost_for_certain): (Vec<_>, Vec<_>, Vec<_>, Vec<_>) =
            times.into_iter().collect();
        let (warnings, strays, prices): (Vec<_>, Vec<_>, Vec<_>) = remarks.into_iter().collect();
        let names = self.incidents.iter().flat_map(|incident| incident.forms.iter().map(|_| &incident.name));
        let named = names.zip(warnings).flat_map(|(name, all)| all.into_iter().map(|it| it.in_configuration(name)));
        let warnings: Vec<RunWarning> =
            named.filter(|warning| !warning.is_about_verdict() && !warning.is_gap()).collect();
        let baseline = self.models().next().filter(|_| self.is_by_service());
        let downtime_of = |incidents| Downtime {
            incidents,
            by_metric: downtime::causes(incidents, variants.iter().map(Unavailability::by_metric)),
            services: baseline.map(|it| services::worst_first(self, incidents, it, &variants)).unwrap_or_default(),
        };
        let released = self.incidents.iter().take_while(|it| !is_added_routine(&it.name)).count();
        let (failures, year) = (downtime_of(&self.incidents[..released]), downtime_of(&self.incidents));
        let most_lost = |times| services::most_time_lost(self, self.models().next()?, times);
        let users = most_lost(&lost).zip(most_lost(&lost_for_certain)).map(|(year, without_guesses)| Users {
            omits_strays: strays.concat().contains(&year.name),
            year,
            without_guesses,
        });
        let mut evidence = self.models().next().map(|model| Evidence::of_input(Spec::of(model))).unwrap_or_default();
        let worst = baseline.zip(year.services.first());
        evidence
            .gaps
            .extend(worst.and_then(|(model, worst)| services::deciding_guess(self, model, worst, &with_guesses)));
        let judged = judge(evidence);
        let empty = runner.options.empty_result("availability");
        let mut result = output::build_result(self, [&failures, &year], users.as_ref(), &judged, empty);
        if let (Some(model), Some(Some(usd))) = (self.models().next(), prices.first()) {
            result.edit_answer(|answer| answer.add_price(Spec::of(model), *usd));
        }
        Ok(result.with_reasons(&judged, &warnings))
    }

    /// The value of [`Availability::measure`] that estimates the downtime of each service, as the service graph defines
    /// it. The study's totals are then those of the service that is least likely to meet the target.
    pub const SERVICE_AVAILABILITY: &'static str = "service.availability";

    fn is_by_service(&self) -> bool {
        self.measure == Self::SERVICE_AVAILABILITY
    }

    /// Returns the metric that is read from each run. A study by service reads the success rate of requests, to warn if
    /// they fail while no service is down.
    fn run_metric(&self) -> &str {
        if self.is_by_service() { REQUEST_AVAILABILITY } else { &self.measure }
    }

    /// Returns the downtime that the target allows in a year.
    fn allowed_minutes(&self) -> f64 {
        (1.0 - self.keep) * MINUTES_OF_A_YEAR
    }

    /// Returns a task for each variant (zone and duration) of each incident. By default, [`StoppingRule::FIRST`] runs
    /// are divided among the variants of an incident, with at least two runs each.
    ///
    /// Each variant gets its own seed. Common random numbers would not help, because the downtimes are added up and not
    /// compared.
    fn tasks(&self, study: &RunOptions<'_>) -> Vec<Task> {
        let collection = Collection::for_metrics([self.run_metric()]);
        let mut tasks = Vec::new();
        for (incident, Incident { forms, .. }) in (0..).zip(&self.incidents) {
            let runs = match study.runs {
                StoppingRule::Exactly(runs) => runs,
                _ => StoppingRule::FIRST.div_ceil(forms.len().max(1) as u32).max(2),
            };
            for (variant_index, (_, model)) in forms.iter().enumerate() {
                let seed =
                    RunKey::new(study.seed, 0).draw(VARIANT_SEED_STREAM, incident, variant_index as u64).next_u64();
                tasks.push(Task {
                    seed,
                    metric_collection: collection,
                    ..Task::new(&without_latency_objectives(model), study).with_exact_runs(runs)
                });
            }
        }
        tasks
    }
}

/// Downtime depends on no percentile, and a latency near its target would make every sample of the traffic longer.
fn without_latency_objectives(model: &Arc<Model>) -> Arc<Model> {
    let mut model = Arc::clone(model);
    let is_on_latency = |objective: &sim_study::Objective| objective.measure.contains("latency.p");
    if !model.traffic.sources.is_empty() && model.objectives.iter().any(is_on_latency) {
        Arc::make_mut(&mut model).plan.objectives.retain(|objective| !is_on_latency(objective));
    }
    model
}
