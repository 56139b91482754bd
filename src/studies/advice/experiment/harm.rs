//! Reads the harm in a run, and decides whether pairs of runs show a difference.

use crate::Report;
use reports::diagnosis::Diagnosis;
use reports::diagnosis::experiment::{CauseTrial, Effect, Experiment, Suspect};
use reports::diagnosis::verdict::limits::judged_metric;
use sim_eks::record::{DetailedRecord, LimitStatus, SERVICES_OVER_LIMIT};
use sim_study::{NOT_SERVED_S, Objective, Unit, may_hide_miss};

/// A run is clearly better than its original if it meets the target, or has at most this fraction of the harm.
pub(super) const CLEARLY_LESS: f64 = 0.75;
/// A single pair shows that a suspect is harmless if at least this fraction of the harm is left without it.
const ABOUT_THE_SAME: f64 = 0.9;

/// How the harm behind one missed objective is measured.
pub(super) struct Gauge {
    pub objective: Objective,
    metric: String,
    /// The service in the headline, if the objective counts the services over their limit. A count would hide most changes.
    service: Option<Service>,
}

struct Service {
    name: String,
    /// The service in which its outage originates.
    root: String,
    has_requests: bool,
}

/// One gauge in one run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    value: f64,
    /// The distance of `value` from the best value.
    harm: f64,
    pub meets_target: bool,
    /// Whether the harm goes on at the end of the run, so that `value` is a lower bound.
    is_unfinished: bool,
    /// Whether it goes on in full. A lower value then only shows that it began later.
    never_ends: bool,
    is_retry_storm: bool,
}

impl Reading {
    /// Returns the reading of a run that was stopped in a retry storm. `partial` is what it had measured by then. The storm
    /// goes on, so it is taken to do at least the harm of the `original` run.
    pub fn of_retry_storm(original: Reading, partial: Option<Reading>) -> Reading {
        let worse = partial.filter(|it| it.harm > original.harm).unwrap_or(original);
        Reading { meets_target: false, is_unfinished: true, never_ends: true, is_retry_storm: true, ..worse }
    }
}

impl Gauge {
    /// Returns `None` for an objective of a variant, or one without a diagnosis.
    pub fn new(objective: &Objective, report: &Report) -> Option<Gauge> {
        Diagnosis::find(&report.diagnoses, &objective.measure).filter(|_| objective.variant.is_none())?;
        let mut service = None;
        if objective.measure == SERVICES_OVER_LIMIT {
            let worst = report.blast_radius.limits.as_ref()?.services.first()?;
            service = Some(Service {
                name: worst.name.clone(),
                root: worst.root.clone().unwrap_or_else(|| worst.name.clone()),
                has_requests: report
                    .blast_radius
                    .users
                    .iter()
                    .any(|it| it.name == worst.name && it.time_lost_s.is_some()),
            });
        }
        let metric = judged_metric(&objective.measure, &report.findings).to_owned();
        Some(Gauge { objective: objective.clone(), metric, service })
    }

    /// Returns the recorded causes of the harm that this gauge measures.
    pub fn diagnosis(&self, report: &Report) -> Diagnosis {
        match &self.service {
            Some(service) => report.diagnosis_of_service(&service.root),
            None => Diagnosis::find(&report.diagnoses, &self.objective.measure).cloned().unwrap_or_default(),
        }
    }

    /// Returns `None` if there is nothing to measure, such as the duration of a rollout that is taken away.
    pub fn read(&self, record: &DetailedRecord) -> Option<Reading> {
        if let Some(service) = &self.service {
            return Some(service.read(record));
        }
        let measure = record.measures.iter().find(|it| it.name == self.metric)?;
        let value = measure.value?;
        let harm = match measure.unit {
            _ if self.objective.is_upper() => value,
            Unit::Share => 1.0 - value,
            _ => self.objective.threshold - value,
        };
        let is_cut_short = may_hide_miss(&self.objective, record.unfinished.contains(&self.metric));
        let meets_target = self.objective.keeps(value) && !is_cut_short;
        Some(Reading {
            value,
            harm: harm.max(0.0),
            meets_target,
            is_unfinished: is_cut_short,
            never_ends: is_cut_short,
            is_retry_storm: false,
        })
    }

    pub fn experiment(&self, trials: Vec<CauseTrial>, untested_triggers: usize) -> Experiment {
        Experiment {
            service: self.service.as_ref().map(|it| it.name.clone()),
            is_time_lost: self.service.as_ref().is_some_and(|it| it.has_requests),
            untested_triggers,
            trials,
        }
    }
}

impl Service {
    fn read(&self, record: &DetailedRecord) -> Reading {
        let downtime = record.details.downtime_of(&self.name);
        let requests = record.details.service_requests.iter().find(|it| it.service == self.name);
        let harm = match self.has_requests {
            true => requests.map(|it| it.lost - it.lost_by_guess),
            false => downtime.map(|it| it.down),
        };
        let harm = harm.unwrap_or_default().as_secs_f64();
        let never_ends = downtime.is_some_and(|it| it.is_down_at_end);
        Reading {
            value: harm,
            harm,
            meets_target: downtime.is_none_or(|it| it.status == LimitStatus::Within),
            is_unfinished: never_ends || requests.is_some_and(|it| it.is_losing_at_end),
            never_ends,
            is_retry_storm: false,
        }
    }
}

/// Returns whether a first pair needs no other. `originals` are the runs that miss, and `always_misses` says that all do.
pub(super) fn is_decided_by([with, without]: [Reading; 2], originals: &[Reading], always_misses: bool) -> bool {
    // The original runs differ by a factor, and chance alone can take the least of them that much lower again.
    let least = originals.iter().map(|it| it.harm).fold(with.harm, f64::min);
    let most = originals.iter().map(|it| it.harm).fold(with.harm, f64::max);
    let is_beyond_chance = always_misses && without.harm < CLEARLY_LESS * least * least / most;
    let is_the_same = (ABOUT_THE_SAME * with.harm..=with.harm / ABOUT_THE_SAME).contains(&without.harm);
    let is_far_worse = CLEARLY_LESS * without.harm > most * most / least;
    without.is_retry_storm || is_beyond_chance || is_far_worse || is_the_same && !without.meets_target
}

/// Sums up pairs of runs, each with the suspect and without it.
pub(super) fn trial(suspect: Suspect, pairs: &[[Reading; 2]]) -> CauseTrial {
    let is_less = |one: &Reading, other: &Reading| {
        !one.never_ends && (one.harm < CLEARLY_LESS * other.harm || one.meets_target && !other.meets_target)
    };
    let effect = match pairs.iter().filter(|[with, without]| is_less(without, with)).count() {
        0 if pairs.iter().all(|[with, without]| is_less(with, without)) => Effect::Harms,
        0 => Effect::DoesNotHelp,
        better if better < pairs.len() => Effect::WithinNoise,
        _ => Effect::Helps,
    };
    let [with, without] = [0, 1].map(|side| pairs.iter().map(|pair| pair[side].harm).sum::<f64>());
    CauseTrial {
        suspect,
        effect,
        pairs: pairs.len() as u32,
        with: mean(pairs, 0),
        without: mean(pairs, 1),
        is_unfinished: [0, 1].map(|side| pairs.iter().any(|pair| pair[side].is_unfinished)),
        // Whole percents, so that the last request does not order two causes that each remove the harm.
        harm_left: if with > 0.0 { (100.0 * without / with).round() / 100.0 } else { 1.0 },
        meets_target: pairs.iter().all(|[_, without]| without.meets_target),
    }
}

fn mean(pairs: &[[Reading; 2]], side: usize) -> f64 {
    let values = Vec::from_iter(pairs.iter().map(|pair| pair[side].value));
    if values.contains(&NOT_SERVED_S) { NOT_SERVED_S } else { values.iter().sum::<f64>() / values.len() as f64 }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a pair of runs whose target is a harm of at most 60.
    fn pair(with: f64, without: f64) -> [Reading; 2] {
        [with, without].map(|harm| Reading {
            value: harm,
            harm,
            meets_target: harm <= 60.0,
            is_unfinished: false,
            never_ends: false,
            is_retry_storm: false,
        })
    }

    fn effect(pairs: &[[Reading; 2]]) -> Effect {
        trial(Suspect::AllTriggers, pairs).effect
    }

    #[test]
    fn removal_helps_only_if_every_pair_is_clearly_better() {
        assert_eq!(effect(&[pair(500.0, 3.0), pair(400.0, 200.0)]), Effect::Helps);
        assert_eq!(effect(&[pair(500.0, 3.0), pair(400.0, 410.0)]), Effect::WithinNoise);
        assert_eq!(effect(&[pair(500.0, 450.0), pair(400.0, 900.0)]), Effect::DoesNotHelp);
    }

    #[test]
    fn countermeasure_is_not_called_harmless() {
        assert_eq!(effect(&[pair(100.0, 900.0)]), Effect::Harms);
    }

    #[test]
    fn outage_that_only_begins_later_is_no_help() {
        let endless = pair(540.0, 180.0).map(|it| Reading { is_unfinished: true, never_ends: true, ..it });
        assert_eq!(effect(&[endless]), Effect::DoesNotHelp);
    }

    #[test]
    fn retry_storm_is_no_help_however_little_harm_it_had_done_when_it_was_stopped() {
        let [original, early] = pair(500.0, 3.0);
        for partial in [None, Some(early), Some(pair(0.0, 600.0)[1])] {
            let runs = [original, Reading::of_retry_storm(original, partial)];
            let trial = trial(Suspect::AllTriggers, &[runs]);
            assert_eq!(trial.effect, Effect::DoesNotHelp);
            assert!(trial.harm_left >= 1.0);
            assert!(is_decided_by(runs, &pair(300.0, 900.0), true));
        }
    }

    #[test]
    fn small_difference_counts_if_it_meets_the_target() {
        assert_eq!(effect(&[pair(64.0, 58.0)]), Effect::Helps);
        assert!(!is_decided_by(pair(64.0, 58.0), &[], true));
    }

    #[test]
    fn one_pair_does_not_decide_a_difference_that_the_original_runs_have_among_them() {
        assert!(is_decided_by(pair(500.0, 200.0), &pair(480.0, 520.0), true));
        assert!(!is_decided_by(pair(500.0, 200.0), &pair(300.0, 900.0), true));
    }

    #[test]
    fn one_pair_does_not_explain_a_miss_that_some_runs_lack_anyway() {
        assert!(is_decided_by(pair(500.0, 0.0), &[], true));
        assert!(!is_decided_by(pair(500.0, 0.0), &[], false));
        assert!(is_decided_by(pair(500.0, 499.0), &[], false));
    }
}
