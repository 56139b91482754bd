//! Judges an architecture by the user's targets: those for normal operation, and the service limits in each incident of the
//! year. The default limits stand for those that the user did not state.

use crate::runs::trial::{Trial, replications_that_miss};
use reports::diagnosis::judge::{Blame, Evidence, Judged, judge};
use reports::diagnosis::scope::Gap;
use reports::{Column, Judgement, VerdictStatus};
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

/// An incident that is expected less often than this in a year is not judged. The value is an assumption. Otherwise the
/// overlap of two zone outages, once in many thousands of years, would rule out nearly every cluster.
pub(super) const JUDGED_EVENTS_A_YEAR_MIN: f64 = 0.01;
/// What stands for the name of an incident while nothing happens.
pub(super) const NORMAL_OPERATION: &str = "normal operation";

/// What the runs of one incident, in one place and at one load, show.
#[derive(Clone)]
pub(super) struct IncidentVerdict {
    pub name: String,
    pub events_a_year: f64,
    pub judged: Judged,
    /// Why it does not pass, as a clause.
    pub why: String,
    /// The replications that miss a target, and the number of all.
    failing: (Vec<usize>, usize),
    /// The verdict if those were known to be too many.
    as_missed: Option<Judged>,
}

impl IncidentVerdict {
    pub fn of(name: &str, events_a_year: f64, trial: &Trial) -> IncidentVerdict {
        let judge_with = |objectives: &[Judgement]| {
            let (spec, blames) = (Spec::of(&trial.model), Blame::of(&trial.diagnoses));
            let mut evidence = Evidence::of(spec, objectives, &blames, &trial.blast_radius, &trial.warnings());
            // A year asks every architecture the same questions, also one that has no target for a fault.
            evidence.gaps.retain(|gap| !matches!(gap, Gap::FaultWithoutEffect { .. }));
            judge(evidence)
        };
        let mut objectives = reports::judge_all(&trial.model.objectives, &trial.findings);
        let (judged, mut failing) = (judge_with(&objectives), Vec::new());
        for judgement in &mut objectives {
            let replications = replications_that_miss(&judgement.objective, &trial.findings);
            if !replications.is_empty() {
                judgement.outcome = VerdictStatus::Missed;
            }
            failing.extend(replications.into_iter().map(|it| it as usize));
        }
        let why = if judged.passes() { None } else { judged.describe_reason().or_else(|| describe_runs(name, trial)) };
        IncidentVerdict {
            why: why.unwrap_or_default(),
            as_missed: (!failing.is_empty()).then(|| judge_with(&objectives)),
            failing: (failing, trial.findings.replications as usize),
            ..IncidentVerdict::new(name, events_a_year, judged)
        }
    }

    pub fn new(name: &str, events_a_year: f64, judged: Judged) -> IncidentVerdict {
        let (why, failing) = Default::default();
        IncidentVerdict { name: name.to_owned(), events_a_year, judged, why, failing, as_missed: None }
    }

    /// Returns a miss that the suite's own runs show.
    pub fn missed(name: &str, why: &str) -> IncidentVerdict {
        let judged = judge(Evidence { of_runs: Some(VerdictStatus::Missed), ..Evidence::default() });
        IncidentVerdict { why: why.to_owned(), ..IncidentVerdict::new(name, f64::MAX, judged) }
    }

    pub fn is_judged(&self) -> bool {
        self.events_a_year >= JUDGED_EVENTS_A_YEAR_MIN
    }

    fn gravity(&self) -> [u8; 2] {
        [self.judged.verdict(), self.judged.evidence().of_runs].map(|verdict| match verdict {
            None | Some(VerdictStatus::Met) => 0,
            Some(VerdictStatus::Missed) => 2,
            Some(_) => 1,
        })
    }
}

fn describe_runs(incident: &str, trial: &Trial) -> Option<String> {
    let row = trial.table_row(&trial.model, &[]);
    let cell = row.cells.iter().find(|cell| cell.outcome == trial.verdict)?;
    let (metric, target) = (Column::of_measure(cell.measure.as_ref()?).heading, cell.wanted.as_ref()?);
    let figure = format!("the {metric} is {} (target {target})", cell.brief());
    if incident == NORMAL_OPERATION { Some(figure) } else { row.why.clone().or(Some(figure)) }
}

/// A year runs each zone alone, where a single replica is lost in only some runs. As in `run`, a placement of the pods fails
/// if it does in any zone, so an incident is missed if most placements fail somewhere.
pub(super) fn judge_by_placement(verdicts: &mut [IncidentVerdict]) {
    for at in 0..verdicts.len() {
        let same = verdicts.iter().filter(|it| it.name == verdicts[at].name);
        let placements = SortedSet::from_iter(same.flat_map(|it| &it.failing.0)).len();
        let verdict = &mut verdicts[at];
        if let Some(missed) = verdict.as_missed.take().filter(|_| 2 * placements > verdict.failing.1) {
            verdict.judged = missed;
        }
    }
}

/// The verdict on one architecture.
pub(super) struct TargetVerdict {
    pub judged: Judged,
    /// The worst result of each incident that is not passed, the gravest first.
    pub failed: Vec<IncidentVerdict>,
}

impl TargetVerdict {
    /// `input` is the verdict on the architecture's input alone.
    pub fn of<'v>(input: &Judged, incidents: impl Iterator<Item = &'v IncidentVerdict>) -> TargetVerdict {
        let mut failed: Vec<IncidentVerdict> = Vec::new();
        let mut gaps = input.evidence().gaps.clone();
        for incident in incidents.filter(|it| !it.judged.passes()) {
            for gap in &incident.judged.evidence().gaps {
                gaps.extend((!gaps.contains(gap)).then(|| gap.clone()));
            }
            let at = failed.partition_point(|other| other.gravity() >= incident.gravity());
            if failed[..at].iter().all(|other| other.name != incident.name) {
                failed.retain(|other| other.name != incident.name);
                failed.insert(at, incident.clone());
            }
        }
        let mut evidence = failed.first().map_or(input, |worst| &worst.judged).evidence().clone();
        for defect in &input.evidence().defects {
            evidence.defects.extend((!evidence.defects.contains(defect)).then(|| defect.clone()));
        }
        TargetVerdict { judged: judge(Evidence { gaps, ..evidence }), failed }
    }

    /// Returns the incidents whose runs miss a target.
    pub fn missed(&self) -> impl Iterator<Item = &IncidentVerdict> {
        self.failed.iter().filter(|it| it.judged.evidence().of_runs == Some(VerdictStatus::Missed))
    }
}
