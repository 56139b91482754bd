//! Reads the unavailability in the runs of each incident, and converts it to causes of yearly downtime.

use super::{Incident, minutes_after_warm_up};
use crate::runs::trial::{ServiceOutcome, Trial};
use crate::studies::shared::year::has_only_stray_failures;
use sim_eks::record::is_about_requests;
use sim_kernel::{SimDuration, SortedMap};
use sim_study::years::Cause;
use sim_study::{Better, Findings};

/// The unavailability in each run of one variant of an incident, as a fraction of the time after the warm-up.
pub(super) struct Unavailability {
    by_metric: Vec<f64>,
    /// Whether the metric is the success rate of requests.
    is_of_requests: bool,
    /// Has an entry only for the services that were down in some run.
    by_service: SortedMap<String, Vec<f64>>,
    runs: usize,
}

impl Unavailability {
    /// Reads the unavailability of each service, and that according to `metric`.
    pub fn of(trial: &Trial, metric: &str, downtime: fn(&ServiceOutcome) -> SimDuration) -> Unavailability {
        let (runs, measured_s) = (trial.outcomes.runs().count(), 60.0 * minutes_after_warm_up(&trial.model));
        let mut by_service: SortedMap<String, Vec<f64>> = SortedMap::new();
        for (index, run) in trial.outcomes.runs().enumerate() {
            for (service, outcome) in run.iter().filter(|(_, outcome)| downtime(outcome).as_nanos() > 0) {
                let fractions = by_service.entry(service.clone()).or_insert_with(|| vec![0.0; runs]);
                fractions[index] = (downtime(outcome).as_secs_f64() / measured_s).min(1.0);
            }
        }
        Unavailability {
            by_metric: unavailable_fractions(&trial.findings, metric),
            is_of_requests: is_about_requests(metric),
            by_service,
            runs,
        }
    }

    pub fn by_metric(&self) -> Vec<f64> {
        self.by_metric.clone()
    }

    pub fn of_service(&self, service: &str) -> Vec<f64> {
        self.by_service.get(service).cloned().unwrap_or_else(|| vec![0.0; self.runs])
    }
}

/// Takes the stray failures out of the runs without an incident, and returns the services that had them.
pub(super) fn omit_strays(baseline: &Trial, down: &mut Unavailability, lost: &mut [Unavailability; 2]) -> Vec<String> {
    let strays = Vec::from_iter(lost[0].by_service.keys().filter(|it| has_only_stray_failures(baseline, it)).cloned());
    for times in lost.iter_mut() {
        times.by_service.retain(|service, _| !strays.contains(service));
    }
    if !strays.is_empty() && lost[0].by_service.is_empty() && down.is_of_requests {
        down.by_metric.fill(0.0);
    }
    strays
}

fn unavailable_fractions(findings: &Findings, metric: &str) -> Vec<f64> {
    let Some(column) = findings.total.iter().position(|estimate| estimate.name == metric) else { return Vec::new() };
    let lost = |value: f64| if findings.total[column].better == Better::Up { 1.0 - value } else { value };
    findings.runs.iter().filter_map(|run| Some(lost(run.values[column]?).clamp(0.0, 1.0))).collect()
}

/// Returns one cause for each of `incidents`. `variants` has the unavailable fractions of each variant of each
/// incident, in order. The first incident is the baseline, whose mean is subtracted from the others.
pub(super) fn causes(incidents: &[Incident], variants: impl Iterator<Item = Vec<f64>>) -> Vec<Cause> {
    let mut variants = variants.peekable();
    let baseline_loss = variants.peek().map_or(0.0, |runs| runs.iter().sum::<f64>() / runs.len().max(1) as f64);
    let mut causes = Vec::new();
    for (at, incident) in incidents.iter().enumerate() {
        let baseline_loss = if at == 0 { 0.0 } else { baseline_loss };
        let forms = incident.forms.iter().zip(&mut variants).map(|((chance, plan), fractions)| {
            let minutes = |fraction: &f64| (fraction - baseline_loss).max(0.0) * minutes_after_warm_up(plan);
            (*chance, fractions.iter().map(minutes).collect())
        });
        causes.push(Cause::from_runs(incident.rate, &forms.collect::<Vec<_>>()));
    }
    causes
}
