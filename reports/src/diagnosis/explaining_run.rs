//! Chooses the stored run that shows why a verdict is what it is.

use super::{Diagnosis, Report, Verdict};
use crate::results::summary;
use sim_eks::Record;
use sim_study::Objective;

/// The maximum number of causes whose events appear in the summary's timeline, and the maximum number of events per
/// cause.
const SHOWN_CAUSES_MAX: usize = 2;

const SHOWN_EVENTS_PER_CAUSE_MAX: usize = 6;

/// Returns the run whose timeline the summary shows, and the IDs of that run's events that explain the verdict.
pub(crate) fn run_explaining_verdict(report: &Report) -> Option<(&Record, Vec<u32>)> {
    let verdict = Verdict::evaluate(&report.plan.objectives, &report.findings);
    let diagnosed_run = verdict.deciding().first().and_then(|first| {
        let record = worst_run(report, &first.objective)?;
        let diagnosis =
            Diagnosis::of_metric(&report.model(), &report.detailed_record(record), &first.objective.measure)?;
        let mut events: Vec<u32> = Vec::new();
        for cause in diagnosis.causes().iter().take(SHOWN_CAUSES_MAX) {
            let further = cause.parts[0]
                .evidence_event_ids
                .iter()
                .filter(|event| !events.contains(event))
                .take(SHOWN_EVENTS_PER_CAUSE_MAX);
            events.extend(further.collect::<Vec<_>>());
        }
        Some((record, events))
    });
    let representative = || Some((report.records.get(summary::worst_placement_index(&report.findings))?, Vec::new()));
    diagnosed_run.filter(|(_, events)| !events.is_empty()).or_else(representative)
}

impl Report {
    pub(crate) fn stored_runs(&self) -> impl Iterator<Item = &Record> {
        self.records.iter().chain(&self.follow_up.missed_runs)
    }
}

/// Returns the stored run with the worst value for an objective. Ties go to the first.
pub(crate) fn worst_run<'r>(report: &'r Report, objective: &Objective) -> Option<&'r Record> {
    let sign = if objective.is_upper() { -1.0 } else { 1.0 };
    let value = |record: &Record| record.measures.iter().find(|found| found.name == objective.measure)?.value;
    let runs_with_values = report.stored_runs().filter_map(|record| Some((record, sign * value(record)?)));
    runs_with_values.min_by(|(_, a), (_, b)| a.total_cmp(b)).map(|(record, _)| record)
}
