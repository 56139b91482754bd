//! Finds the causes of a miss by experiment: it takes one suspect away, and repeats a run with the same random numbers.
//!
//! [`suspects`] lists the triggers of the scenario, and a remedy for each setting that the record blames. [`harm`] reads the
//! runs, and says when a difference counts. Most suspects need one run. The store has the original runs, and it shares
//! those with a remedy with the search for a fix.

mod harm;
mod suspects;

use super::limited_run::{LimitedRun, run_within_limit};
use crate::runs::Runner;
use crate::runs::run_source::models_per_fault_zone;
use crate::runs::trial::{Task, replications_that_miss};
use crate::studies::shared::fixes::search::ModelLoader;
use crate::{Report, RunOptions};
use harm::{Gauge, Reading};
use reports::diagnosis::RankedCause;
use reports::diagnosis::experiment::{CauseTrial, Effect, Suspect};
use sim_eks::record::DetailedRecord;
use sim_eks::run::retried_attempts;
use sim_eks::{Model, ModelRun};
use sim_kernel::CompactSort;
use sim_study::{Objective, Outcome, RunCache, StudyError, recorded};
use std::sync::Arc;
use suspects::{Removal, Triggers};

/// The most pairs of runs for one suspect.
const PAIRS_MAX: usize = 3;
/// The most replications in which the original runs of those pairs are looked for.
const SEARCHED_REPLICATIONS_MAX: usize = 18;
/// A remedy's run is never cut short before this many retries, which take some seconds to simulate.
const RETRY_STORM_MIN: u64 = 50_000_000;

/// An original run that misses the leading objective.
struct OriginalRun {
    replication: u32,
    /// The position of its fault's zone in [`models_per_fault_zone`].
    zone: usize,
    /// That of the first gauge.
    leading: Reading,
    readings: Readings,
    /// The number of its events, requests and calls.
    work: u64,
}

/// The reading of each gauge in one run, if it has something to measure.
type Readings = Vec<Option<Reading>>;

struct Experimenter<'a> {
    runner: &'a Runner<'a>,
    /// One for each missed objective. The first decides the verdict, and how many pairs a suspect gets.
    gauges: Vec<Gauge>,
    originals: Vec<OriginalRun>,
    /// Whether no replication is free of the miss, so that chance alone does not remove it.
    always_misses: bool,
    /// The trials by each gauge.
    trials: Vec<Vec<CauseTrial>>,
}

/// Adds an experiment to the diagnosis of each of the `missed` objectives. With a single suspect, it runs nothing.
pub(super) fn add_to(
    report: &mut Report,
    model: &Arc<Model>,
    missed: &[&Objective],
    load: ModelLoader<'_>,
    runner: &Runner<'_>,
) -> Result<(), StudyError> {
    let gauges = Vec::from_iter(missed.iter().filter_map(|objective| Gauge::new(objective, report)));
    let Some(leading) = gauges.first() else { return Ok(()) };
    let (triggers, diagnosis) = (Triggers::of(model), leading.diagnosis(report));
    let recorded = suspects::recorded_causes(&diagnosis);
    if triggers.count() + recorded.len() < 2 {
        return Ok(());
    }
    let replications = replications_that_miss(&leading.objective, &report.findings);
    let always_misses = replications.len() == report.findings.runs.len();
    let trials = vec![Vec::new(); gauges.len()];
    let mut experimenter = Experimenter { runner, gauges, originals: Vec::new(), always_misses, trials };
    experimenter.find_originals(model, &replications)?;
    if experimenter.originals.is_empty() {
        return Ok(());
    }
    experimenter.try_triggers(&triggers)?;
    experimenter.try_settings(&recorded, model, load)?;
    for (gauge, mut trials) in experimenter.gauges.iter().zip(experimenter.trials) {
        // A tie keeps the order of the suspects, in which faults precede the load that they make harmful.
        trials.compact_sort_by(|a, b| a.harm_left.total_cmp(&b.harm_left));
        let diagnosis = report.diagnoses.iter_mut().find(|it| it.metric == gauge.objective.measure);
        if let Some(diagnosis) = diagnosis.filter(|_| !trials.is_empty()) {
            diagnosis.experiment = Some(gauge.experiment(trials, triggers.untested()));
        }
    }
    Ok(())
}

impl Experimenter<'_> {
    /// Takes the first of `replications` that show the miss, each in the first zone in which it does.
    fn find_originals(&mut self, model: &Arc<Model>, replications: &[u32]) -> Result<(), StudyError> {
        let zones = models_per_fault_zone(model, model.collection);
        let mut order = Vec::from_iter(0..zones.len());
        // The diagnosis is about the worst zone.
        order.compact_sort_by_key(|zone| zones[*zone].struck_zone() != model.struck_zone());
        for &replication in replications.iter().take(SEARCHED_REPLICATIONS_MAX) {
            for &zone in &order {
                let record = whole_run(&zones[zone], replication, self.runner.options)?;
                let readings = Vec::from_iter(self.gauges.iter().map(|gauge| gauge.read(&record)));
                if let Some(leading) = readings[0].filter(|it| !it.meets_target) {
                    self.originals.push(OriginalRun {
                        replication,
                        zone,
                        leading,
                        readings,
                        work: record.details.work,
                    });
                    break;
                }
            }
            if self.originals.len() == PAIRS_MAX {
                break;
            }
        }
        Ok(())
    }

    /// Takes each trigger away. If the miss outlasts that, it takes all away, and then finds those that are enough alone.
    fn try_triggers(&mut self, triggers: &Triggers<'_>) -> Result<(), StudyError> {
        self.try_each(triggers.each())?;
        if self.trials[0].len() < 2 || self.trials[0].iter().any(|trial| trial.meets_target) {
            return Ok(());
        }
        self.try_each(vec![triggers.all()])?;
        if self.trials[0].iter().any(|it| it.suspect == Suspect::AllTriggers && it.effect == Effect::Helps) {
            // Of two triggers, the store already has these runs.
            self.try_each(triggers.all_but_each())?;
        }
        Ok(())
    }

    /// Tries a remedy for the main recorded causes, and a second one where the first does not help.
    fn try_settings(
        &mut self,
        recorded: &[RankedCause<'_>],
        model: &Model,
        load: ModelLoader<'_>,
    ) -> Result<(), StudyError> {
        let first = self.trials[0].len();
        self.try_each(suspects::settings(recorded, &[], model, load))?;
        let earlier = Vec::from_iter(&self.trials[0][first..]);
        if earlier.is_empty() || earlier.iter().any(|trial| trial.meets_target) {
            return Ok(());
        }
        self.try_each(suspects::settings(recorded, &earlier, model, load))
    }

    /// Runs one pair for each removal, and the other pairs for those whose first one leaves a doubt.
    fn try_each(&mut self, removals: Vec<Removal>) -> Result<(), StudyError> {
        let collection = |model: &Arc<Model>| Task::new(model, self.runner.options).metric_collection;
        let zones = Vec::from_iter(removals.iter().map(|it| models_per_fault_zone(&it.model, collection(&it.model))));
        let run_pairs = |jobs: &[(usize, usize)]| {
            self.runner.parallel_map(jobs, |&(removal, pair)| {
                let original = &self.originals[pair];
                let model = zones[removal].get(original.zone).unwrap_or(&zones[removal][0]);
                self.read_run_without(&removals[removal].suspect, model, original)
            })
        };
        let first = run_pairs(&Vec::from_iter((0..removals.len()).map(|removal| (removal, 0))))?;
        let (mut jobs, originals) = (Vec::new(), Vec::from_iter(self.originals.iter().map(|it| it.leading)));
        for (removal, readings) in first.iter().enumerate() {
            if readings[0].is_some_and(|it| !harm::is_decided_by([originals[0], it], &originals, self.always_misses)) {
                jobs.extend((1..self.originals.len()).map(|pair| (removal, pair)));
            }
        }
        let mut runs = Vec::from_iter(first.into_iter().map(|readings| vec![readings]));
        for (&(removal, _), readings) in jobs.iter().zip(run_pairs(&jobs)?) {
            runs[removal].push(readings);
        }
        for (removal, runs) in removals.iter().zip(runs) {
            self.add_trials(&removal.suspect, &runs);
        }
        Ok(())
    }

    /// Repeats the `original` run with `model`, which lacks the `suspect`, and returns the reading of each gauge.
    fn read_run_without(
        &self,
        suspect: &Suspect,
        model: &Arc<Model>,
        original: &OriginalRun,
    ) -> Result<Readings, StudyError> {
        let (replication, options) = (original.replication, self.runner.options);
        let (record, is_storm) = match suspect {
            Suspect::Setting { .. } => {
                run_unless_retries_exceed(model, replication, original.work.max(RETRY_STORM_MIN), options)?
            }
            _ => (whole_run(model, replication, options)?, false),
        };
        let mut readings = Vec::from_iter(self.gauges.iter().map(|gauge| gauge.read(&record)));
        if is_storm {
            for (reading, original) in readings.iter_mut().zip(&original.readings) {
                *reading = original.map(|original| Reading::of_retry_storm(original, *reading));
            }
        }
        Ok(readings)
    }

    /// Adds a trial for each gauge that has something to measure without the suspect.
    fn add_trials(&mut self, suspect: &Suspect, runs: &[Readings]) {
        for (gauge, trials) in self.trials.iter_mut().enumerate() {
            let pairs = self.originals.iter().zip(runs);
            let pairs =
                Vec::from_iter(pairs.filter_map(|(with, without)| Some([with.readings[gauge]?, without[gauge]?])));
            if !pairs.is_empty() {
                trials.push(harm::trial(suspect.clone(), &pairs));
            }
        }
    }
}

/// Returns the record of one run, which is simulated unless the store has it.
fn whole_run(model: &Arc<Model>, replication: u32, options: &RunOptions<'_>) -> Result<DetailedRecord, StudyError> {
    let stored = options.finished.map(|store| store.runs_of(model, options.seed));
    let cache = stored.as_ref().map(|stored| stored as &dyn RunCache<DetailedRecord>);
    recorded::<ModelRun>((model, options.seed), replication, cache, options.stop)
}

/// Returns the record of one run, and whether it was cut short because it made more than `retries_max` retries. A remedy
/// can start a retry storm, and simulating that to its end would take longer than all other runs together.
fn run_unless_retries_exceed(
    model: &Arc<Model>,
    replication: u32,
    retries_max: u64,
    options: &RunOptions<'_>,
) -> Result<(DetailedRecord, bool), StudyError> {
    let stored = options.finished.map(|store| store.runs_of(model, options.seed));
    // The store must not decide the result, so it supplies only a run that cannot have exceeded the limit.
    if let Some(record) = stored.as_ref().and_then(|stored| stored.find(replication))
        && record.details.work <= retries_max
    {
        return Ok((record, false));
    }
    match run_within_limit(model, replication, options, |run| retried_attempts(run) > retries_max)? {
        LimitedRun::CutShort(run) => Ok((run.finish_detailed(), true)),
        LimitedRun::Complete(run) => {
            let record = run.finish_detailed();
            if let Some(what) = record.contradiction() {
                return Err(StudyError::Contradiction { replication, what });
            }
            if let Some(stored) = &stored {
                stored.keep(replication, &record);
            }
            Ok((record, false))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Simulation;

    #[test]
    fn only_a_run_with_too_many_retries_is_cut_short() {
        let (model, options) = (Arc::new(Simulation::new("retry-storm").load().unwrap()), RunOptions::default());
        let whole = whole_run(&model, 0, &options).unwrap();

        let (record, is_cut_short) = run_unless_retries_exceed(&model, 0, whole.details.work, &options).unwrap();
        assert!(!is_cut_short);
        assert_eq!(record.measures, whole.measures);

        let (record, is_cut_short) = run_unless_retries_exceed(&model, 0, 1_000, &options).unwrap();
        assert!(is_cut_short);
        assert!(record.details.work < whole.details.work / 2);
    }

    #[test]
    fn run_can_be_cut_short_before_or_during_its_fault() {
        let model = Arc::new(Simulation::new("zone-outage").load().unwrap());
        for work in [0, 10_000] {
            let run = run_within_limit(&model, 0, &RunOptions::default(), |run| run.work() > work).unwrap();
            let LimitedRun::CutShort(run) = run else { panic!("the run has more than {work} events") };
            assert!(run.finish_detailed().details.work > work);
        }
    }
}
