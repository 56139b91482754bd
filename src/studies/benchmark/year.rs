//! The time that the users of an architecture lose in a year. Its incidents, rates and durations are those of
//! `availability`, and run on the suite's workloads.
//!
//! An outage of hours is first simulated for a quarter of an hour. Most clusters have settled by then, and lose no more.
//! The others are watched for 50 minutes, and a loss that still goes on is extrapolated to the end of the outage.

use super::targets::{IncidentVerdict, NORMAL_OPERATION, judge_by_placement};
use crate::runs::Runner;
use crate::runs::trial::{RunOutcomes, Task, Trial};
use crate::studies::shared::Source;
use crate::studies::shared::steady_run::steady_at_peak;
use crate::studies::shared::year::{
    BASELINE_SCENARIO, NO_INCIDENT, NODE_EXPIRY, NODE_UPGRADE, Nodes, Year, YearlyIncident, has_only_stray_failures,
    is_routine, minutes_after_warm_up, user_services,
};
use crate::{RunOptions, StoppingRule};
use reports::diagnosis::run_warnings::is_unfinished_change;
use reports::results::benchmark::Sample;
use reports::results::study_result::scorecard::incident_name;
use scenarios::{InputErrors, settings_of_incident};
use sim_eks::Model;
use sim_eks::objects::{DiagnosticKind, SettingGroup};
use sim_eks::quantity::show_duration;
use sim_eks::record::HarmKind;
use sim_kernel::{SimDuration, SortedSet};
use sim_study::years::Rate;
use sim_study::{StudyError, Unit};
use std::sync::Arc;

/// The scenarios of the suites that are incidents of a year. All others are stress tests.
const RATED_SCENARIOS: [&str; 6] =
    ["zone-lost", "zone-lost-no-capacity", "two-zones-lost", "node-lost", "node-upgrade", "rollout"];

/// A scenario whose only targets for the latency and availability of requests are those of the user.
const TARGETS_SCENARIO: &str = "incidents/capacity";

/// The load at which the nodes are counted for their rates of failure, as in `availability`. A suite runs at the peak.
const MEDIAN_LOAD: &str = "load_at=50%";

/// The length of a shortened fault, and that of its run.
const SHORT_FAULT: SimDuration = SimDuration::from_mins(15);
const SHORT_RUN: SimDuration = SimDuration::from_mins(32);
/// The time for which an outage is watched after that, and the run which ends with it.
const WATCHED_MINUTES: f64 = 50.0;
const WATCHED_RUN: &str = "duration=60m";
/// The most that a short run may lose and still stand for the full one. It is assumed. Even if all of that went on, zone
/// outages would add about a minute to a year.
const SETTLED_LOSS_S_MAX: f64 = 30.0;

/// The year of one architecture.
pub(super) struct PlannedYear {
    /// Each with its variants. The first is the baseline.
    incidents: Vec<(YearlyIncident, Vec<PlannedVariant>)>,
    /// A run at the peak with the targets for normal operation, if there is traffic.
    normal_operation: Option<Arc<Model>>,
}

struct PlannedVariant {
    long: Arc<Model>,
    short: Option<Arc<Model>>,
    /// The part of the outage that is left when `long` ends.
    remaining_minutes: Option<f64>,
}

/// The runs of one variant: for each service, the seconds that each replication loses, and whether it still did at the end.
struct Losses {
    by_service: Vec<Vec<(f64, bool)>>,
    /// The same without the guessed calls.
    without_guesses: Vec<Vec<(f64, bool)>>,
    /// For each service, whether stray failures are left out.
    omits_strays: Vec<bool>,
    minutes: f64,
    has_unfinished_change: bool,
}

/// The time lost by the service whose users lose the most.
#[derive(Clone, Default)]
pub(super) struct YearlyLoss {
    pub service: String,
    pub incidents: Vec<IncidentLoss>,
    /// The seconds a year, in each replication.
    pub total: Sample,
    /// The most seconds a year that any service loses if no guessed call is real.
    pub without_guesses_s: f64,
    /// Whether stray failures without an incident are left out.
    pub omits_strays: bool,
    /// Whether a node upgrade does not complete, so that its harm is missing.
    pub is_upgrade_blocked: bool,
    /// Whether the runs keep the user's targets.
    pub verdicts: Vec<IncidentVerdict>,
}

#[derive(Clone)]
pub(super) struct IncidentLoss {
    pub name: String,
    pub is_routine: bool,
    pub events_a_year: f64,
    pub source: String,
    /// The seconds that one event loses, in each replication.
    pub each: Sample,
}

impl IncidentLoss {
    pub fn seconds_a_year(&self) -> f64 {
        self.events_a_year * self.each.value()
    }
}

impl YearlyLoss {
    pub fn of_incident(&self, name: &str) -> Option<&IncidentLoss> {
        self.incidents.iter().find(|it| it.name == name)
    }
}

pub(super) fn is_stress_test(scenario: &str) -> bool {
    scenario.split_once('/').is_none_or(|(_, name)| !RATED_SCENARIOS.contains(&name))
}

/// Returns the seconds that a service loses in a run, and whether it still did at the end.
fn time_lost(run: &RunOutcomes, service: &str) -> (f64, bool) {
    run.get(service).map_or((0.0, false), |it| (it.lost_with_guesses.as_secs_f64(), it.is_losing_at_end))
}

/// Like [`time_lost`], without the guessed calls. Only a loss that they do not explain goes on.
fn time_lost_for_certain(run: &RunOutcomes, service: &str) -> (f64, bool) {
    let Some(outcome) = run.get(service) else { return (0.0, false) };
    let goes_on =
        outcome.down.is_unfinished || outcome.is_losing_at_end && outcome.lost * 2 > outcome.lost_with_guesses;
    (outcome.lost.as_secs_f64(), goes_on)
}

/// A blocked drift goes on for longer than any run, and has no end that a run could miss.
fn has_unfinished_change(trial: &Trial) -> bool {
    let has_pools = trial.model.cluster.node_groups.iter().any(|group| group.pool.is_some());
    has_pools && trial.model.has_diagnostic(DiagnosticKind::BlockedDrain)
        || trial.warnings().iter().any(is_unfinished_change)
}

/// Returns the time lost by the users' worst service in one event of a scenario. Each zone is as likely as any other.
pub(super) fn time_lost_in(trial: &Trial) -> Sample {
    let zones = trial.outcomes.by_zone();
    let of_service = |service: String| {
        let replications = zones.iter().map(|zone| zone.len()).min().unwrap_or(0);
        let mut runs = vec![(0.0, false); replications];
        for (sum, run) in zones.iter().flat_map(|zone| zone.values().enumerate().take(replications)) {
            let (seconds, is_unfinished) = time_lost(run, &service);
            runs[sum] = (runs[sum].0 + seconds / zones.len() as f64, runs[sum].1 || is_unfinished);
        }
        Sample::new(Unit::Seconds, &runs)
    };
    let samples = user_services(&trial.model).into_iter().map(of_service);
    samples.max_by(|a, b| a.value().total_cmp(&b.value())).unwrap_or_else(|| Sample::new(Unit::Seconds, &[]))
}

impl Losses {
    /// Continues each loss that still goes on for `minutes`, at its mean pace or at that since the `short` fault, whichever
    /// is higher.
    fn extrapolate(&mut self, short: &Losses, minutes: f64) {
        let between = WATCHED_MINUTES - SHORT_FAULT.as_secs_f64() / 60.0;
        let earlier = short.by_service.iter().chain(&short.without_guesses).flatten();
        let own = self.by_service.iter_mut().chain(&mut self.without_guesses).flatten();
        for ((seconds, goes_on), (earlier_s, _)) in own.zip(earlier) {
            if std::mem::take(goes_on) {
                *seconds += minutes * f64::max(*seconds / WATCHED_MINUTES, (*seconds - earlier_s) / between).min(60.0);
            }
        }
        self.minutes += minutes;
    }
}

/// All variants have the same random numbers, so each replication is one placement of the pods.
fn task_of(model: &Arc<Model>, study: &RunOptions<'_>) -> Task {
    let runs = if let StoppingRule::Exactly(runs) = study.runs { runs } else { Sample::PAIRS_MIN as u32 };
    Task::new(model, study).with_exact_runs(runs).without_case_details()
}

fn has_unsimulated_traffic(model: &Model) -> bool {
    model
        .diagnostics
        .iter()
        .any(|it| it.kind == DiagnosticKind::UnsimulatedHarm && it.settings.contains(&SettingGroup::Traffic))
}

impl PlannedYear {
    /// `scenario` gives the workloads and the traffic, unless the user's files do.
    pub fn new(source: &Source<'_>, scenario: &str, custom_rates: &[(String, Rate)]) -> Result<Self, InputErrors> {
        let own = Vec::from_iter(source.sets.iter().filter(|set| !Source::is_of_scenario(set)).cloned());
        let duration = format!("duration={}", show_duration(source.model(scenario, &[])?.duration));
        let source = Source { sets: &own, ..*source };
        let load_with_targets = |incident: &str, sets: &[String]| {
            let sets = [&settings_of_incident(incident)[..], &["service_limits=true".to_owned()], sets].concat();
            let lengthened = || source.model(scenario, &[&sets[..], std::slice::from_ref(&duration)].concat());
            // The user's traffic may change later than such a run ends.
            match source.model(scenario, &sets) {
                Ok(model) if !has_unsimulated_traffic(&model) => Ok(model),
                Ok(model) => Ok(lengthened().ok().filter(|it| !has_unsimulated_traffic(it)).unwrap_or(model)),
                Err(_) => lengthened(),
            }
        };
        // The limits judge an incident. The other objectives are the suite's, or those of normal operation.
        let load = |incident: &str, sets: &[String]| {
            let mut model = load_with_targets(incident, sets)?;
            model.plan.objectives.retain(|it| HarmKind::of_metric(&it.measure).is_some());
            Ok::<_, InputErrors>(Arc::new(model))
        };
        // A suite replaces the user's targets for normal operation with its own objective.
        let mut at_peak = load_with_targets(BASELINE_SCENARIO, &[])?;
        at_peak.plan.objectives = source.model(TARGETS_SCENARIO, &[]).map(|it| it.plan.objectives).unwrap_or_default();
        let normal_operation = at_peak.has_traffic().then(|| Arc::new(steady_at_peak(&at_peak)));
        let baseline = load(BASELINE_SCENARIO, &[])?;
        let nodes = Nodes::of(&*load(BASELINE_SCENARIO, &[MEDIAN_LOAD.to_owned()])?);
        let year = Year { baseline: &baseline, nodes, custom_rates, has_mean_durations: true };
        let mut planned = Vec::new();
        let failures = year.failures().into_iter().filter(|it| !it.variants.is_empty());
        for mut incident in failures.chain(year.routine_changes()) {
            if incident.name == "zone-lost" {
                incident.add_variants_at_peak();
            }
            let mut variants = Vec::new();
            for variant in &incident.variants {
                // A replacement of all nodes takes as long as it does, and a rare loss without an incident would go unseen.
                let short = (![NO_INCIDENT, NODE_UPGRADE, NODE_EXPIRY].contains(&incident.name))
                    .then(|| load(&variant.scenario, &variant.shortened(SHORT_FAULT, SHORT_RUN)));
                let remaining_minutes = variant.outage_minutes().map(|minutes| minutes - WATCHED_MINUTES);
                let end = remaining_minutes.map(|_| WATCHED_RUN.to_owned());
                let long = load(&variant.scenario, &Vec::from_iter(variant.sets.iter().cloned().chain(end)))?;
                variants.push(PlannedVariant { long, short: short.transpose()?, remaining_minutes });
            }
            planned.push((incident, variants));
        }
        Ok(PlannedYear { incidents: planned, normal_operation })
    }

    fn variants(&self) -> impl Iterator<Item = &PlannedVariant> {
        self.incidents.iter().flat_map(|(_, variants)| variants)
    }

    /// Judges the runs of one of the year's models.
    fn judge(&self, model: &Arc<Model>, trial: &Trial) -> IncidentVerdict {
        let is_own = |it: &PlannedVariant| it.short.iter().chain([&it.long]).any(|own| Arc::ptr_eq(own, model));
        match self.incidents.iter().find(|(_, variants)| variants.iter().any(is_own)) {
            Some((incident, _)) if incident.name != NO_INCIDENT => {
                IncidentVerdict::of(incident_name(incident.name), incident.rate.a_year(), trial)
            }
            _ => IncidentVerdict::of(NORMAL_OPERATION, f64::MAX, trial),
        }
    }

    /// Returns the runs that are known in advance.
    pub fn tasks(&self, study: &RunOptions<'_>) -> Vec<Task> {
        let models = self.variants().map(|it| it.short.as_ref().unwrap_or(&it.long)).chain(&self.normal_operation);
        models.map(|model| task_of(model, study)).collect()
    }

    pub fn measure(&self, runner: &Runner<'_>) -> Result<YearlyLoss, StudyError> {
        let services = self.variants().next().map_or_else(SortedSet::new, |it| user_services(&it.long));
        let read = |task: &Task, trial: Trial| {
            let is_baseline = self.incidents[0].1.iter().any(|variant| Arc::ptr_eq(&task.plan, &variant.long));
            let omits_strays =
                Vec::from_iter(services.iter().map(|it| is_baseline && has_only_stray_failures(&trial, it)));
            let of_services = |lost: fn(&RunOutcomes, &str) -> (f64, bool)| {
                let mut all = Vec::new();
                for (name, &is_stray) in services.iter().zip(&omits_strays) {
                    all.push(
                        trial
                            .outcomes
                            .runs()
                            .map(|run| if is_stray { (0.0, false) } else { lost(run, name) })
                            .collect(),
                    );
                }
                all
            };
            let losses = Losses {
                by_service: of_services(time_lost),
                without_guesses: of_services(time_lost_for_certain),
                omits_strays,
                minutes: minutes_after_warm_up(&task.plan),
                has_unfinished_change: has_unfinished_change(&trial),
            };
            (losses, self.judge(&task.plan, &trial))
        };
        let (mut losses, mut verdicts): (Vec<_>, Vec<_>) =
            runner.run_tasks(&self.tasks(runner.options), read)?.into_iter().unzip();
        verdicts.rotate_right(usize::from(self.normal_operation.is_some()));
        let (mut unsettled, mut tasks) = (Vec::new(), Vec::new());
        for (at, variant) in self.variants().enumerate().filter(|(_, it)| it.short.is_some()) {
            if losses[at]
                .by_service
                .iter()
                .flatten()
                .any(|(seconds, goes_on)| *goes_on || *seconds > SETTLED_LOSS_S_MAX)
            {
                unsettled.push((at, variant.remaining_minutes));
                tasks.push(task_of(&variant.long, runner.options));
            }
        }
        for ((at, remaining_minutes), (mut long, verdict)) in unsettled.into_iter().zip(runner.run_tasks(&tasks, read)?)
        {
            verdicts.push(verdict);
            if let Some(minutes) = remaining_minutes {
                long.extrapolate(&losses[at], minutes);
            }
            losses[at] = long;
        }
        judge_by_placement(&mut verdicts);
        let worst_year = |losses: &[Losses]| {
            let years = services.iter().enumerate().map(|(at, name)| self.add_up((at, name), losses));
            years.min_by(|a, b| b.total.value().total_cmp(&a.total.value())).unwrap_or_default()
        };
        let year = worst_year(&losses);
        for variant in &mut losses {
            std::mem::swap(&mut variant.by_service, &mut variant.without_guesses);
        }
        Ok(YearlyLoss { without_guesses_s: worst_year(&losses).total.value(), verdicts, ..year })
    }

    /// `losses` has each variant of each incident. What is lost without an incident counts for the whole year, and so not
    /// again in the incidents.
    fn add_up(&self, (index, service): (usize, &str), losses: &[Losses]) -> YearlyLoss {
        let (mut incidents, mut total, mut baseline_s_a_minute) = (Vec::new(), Vec::new(), 0.0);
        let (mut remaining, mut is_upgrade_blocked) = (losses.iter(), false);
        for (incident, _) in &self.incidents {
            // An incident that never occurs loses nothing.
            let mut each = vec![(0.0, false); total.len()];
            for (variant, Losses { by_service, minutes, has_unfinished_change, .. }) in
                incident.variants.iter().zip(&mut remaining)
            {
                is_upgrade_blocked |= *has_unfinished_change && incident.name == NODE_UPGRADE;
                each.resize(by_service[index].len(), (0.0, false));
                for (sum, (seconds, is_unfinished)) in each.iter_mut().zip(&by_service[index]) {
                    let own_s = (seconds - baseline_s_a_minute * minutes).max(0.0);
                    *sum = (sum.0 + variant.probability * own_s, sum.1 || *is_unfinished && variant.probability > 0.0);
                }
            }
            let events_a_year = incident.rate.a_year();
            total.resize(each.len(), (0.0, false));
            for (sum, (seconds, is_unfinished)) in total.iter_mut().zip(&each) {
                *sum = (sum.0 + events_a_year * seconds, sum.1 || *is_unfinished);
            }
            let each = Sample::new(Unit::Seconds, &each);
            if incidents.is_empty() {
                baseline_s_a_minute = each.value() / losses[0].minutes;
            }
            let (name, source) = (incident_name(incident.name).to_owned(), incident.source.clone());
            incidents.push(IncidentLoss { name, is_routine: is_routine(incident.name), events_a_year, source, each });
        }
        YearlyLoss {
            service: service.to_owned(),
            incidents,
            total: Sample::new(Unit::Seconds, &total),
            omits_strays: losses[0].omits_strays[index],
            is_upgrade_blocked,
            ..YearlyLoss::default()
        }
    }
}
