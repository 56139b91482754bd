//! One plan, run as often as its objectives need, in every zone that it is judged in.

mod column;
mod comparison;
mod zones;

pub(crate) use column::Executor;
pub(crate) use zones::{Rules, Zones};

use crate::run_source::RunSource;
use crate::{Runs, Study};
use reports::blast_radius::BlastRadius;
use reports::diagnosis::Diagnosis;
use sim_eks::record::DetailedRecord;
use sim_eks::{Collection, Model, Plan};
use sim_study::{Findings, Judged, Objective, StudyError};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Among how many plans a verdict is given: each has its part of the error.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Among {
    /// Plans of which one that meets is wanted.
    pub met: u32,
    /// Plans of which none may be called missed wrongly.
    pub missed: u32,
    /// Those of `met` that differ in more than their nodes.
    pub settings: u32,
}

impl Among {
    /// A plan that is asked about by itself.
    pub const ALONE: Among = Among { met: 1, missed: 1, settings: 1 };

    /// The chances that an objective has to be met by luck. Plans that differ only in their nodes give external clients the
    /// same runs, so they are one chance.
    fn met_for(self, objective: &Objective) -> u32 {
        if is_about_external_clients(&objective.measure) { self.settings } else { self.met }
    }
}

/// Whether a metric tells if administrators or CI systems reach the API, which no node or workload decides.
pub(crate) fn is_about_external_clients(metric: &str) -> bool {
    matches!(metric.rsplit_once('.'), Some(("api.availability" | "api.outage", "admin" | "ci")))
}

/// What became of one plan. Where every zone is judged, the results are those of the worst zone.
pub(crate) struct Trial {
    /// For all objectives together; `None` without any.
    pub outcome: Option<Judged>,
    /// What all runs tell, with the decisions. An objective with a worse verdict in another zone has that zone's figures.
    pub findings: Findings,
    /// One record for each case.
    pub records: Vec<DetailedRecord>,
    /// The causes of each objective's metric, over all runs.
    pub diagnoses: Vec<Diagnosis>,
    /// The model that was run, with its faults in the worst zone.
    pub model: Arc<Model>,
    /// The name of that zone; `None` if the faults strike no single zone.
    pub zone: Option<String>,
    /// The other zones. After a miss they may have few runs, or be absent.
    pub other_zones: Vec<ZoneTrial>,
    /// The services that go down, over all zones.
    pub blast_radius: BlastRadius,
    /// The index in `other_zones` of each metric whose results come from there.
    adopted: BTreeMap<String, usize>,
}

/// What became of a plan in one zone. The fields are those of a [`Trial`].
pub(crate) struct ZoneTrial {
    pub zone: String,
    pub model: Arc<Model>,
    pub findings: Findings,
    pub records: Vec<DetailedRecord>,
    pub diagnoses: Vec<Diagnosis>,
}

impl ZoneTrial {
    fn name(&self) -> Option<&str> {
        Some(self.zone.as_str()).filter(|zone| !zone.is_empty())
    }
}

impl Trial {
    /// `zones` begins with the worst one.
    fn of_zones(mut zones: Vec<ZoneTrial>, blast_radius: BlastRadius) -> Trial {
        let mut worst = zones.remove(0);
        let adopted = zones::adopt_worse_verdicts(&mut worst, &zones);
        let (zone, outcome) = (worst.name().map(str::to_owned), column::outcome(&worst.findings.decisions));
        let ZoneTrial { model, findings, records, diagnoses, .. } = worst;
        Trial { outcome, findings, records, diagnoses, model, zone, other_zones: zones, blast_radius, adopted }
    }

    /// The model and findings of the zone that is reported for a metric, or else of the worst zone.
    pub fn zone_of(&self, metric: Option<&str>) -> (&Arc<Model>, &Findings) {
        match metric.and_then(|metric| self.adopted.get(metric)) {
            Some(index) => (&self.other_zones[*index].model, &self.other_zones[*index].findings),
            None => (&self.model, &self.findings),
        }
    }

    /// The diagnoses of all zones, those of the worst one first.
    pub fn all_diagnoses(&self) -> impl Iterator<Item = &Diagnosis> {
        self.diagnoses.iter().chain(self.other_zones.iter().flat_map(|zone| &zone.diagnoses))
    }

    /// The row of its plan in a study, with further measures.
    pub fn row(&self, plan: &Plan, measures: &[String]) -> reports::Row {
        let plan = if self.other_zones.is_empty() { plan } else { &self.model.plan };
        reports::diagnosed_row(plan, &self.findings, &self.diagnoses, measures)
    }
}

/// Runs a plan until it is known whether it meets its objectives.
pub(crate) fn ask(plan: &Arc<Model>, study: &Study<'_>, among: Among) -> Result<Trial, StudyError> {
    Task { among, ..Task::new(plan, study) }.run(study, study.useful_threads(plan))
}

/// A plan, and how it is run until it is known whether it meets its objectives. One that is missed is enough for a no.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    pub plan: Arc<Model>,
    pub seed: u64,
    pub runs: Runs,
    pub among: Among,
    /// Whether a miss by far ends it before the first look.
    pub is_screened: bool,
    /// What its runs collect; by default, what its objectives need.
    pub collection: Collection,
}

/// Runs after which a screened plan may be rejected.
const SCREENINGS: [u32; 4] = [2, 4, 6, 10];
/// Screening and the looks each get half of the 2.5 % in which a plan that meets may be called missed.
const SCREENING_ERROR: f64 = 0.0125;

impl Task {
    pub fn new(plan: &Arc<Model>, study: &Study<'_>) -> Task {
        let collection = match &plan.objectives[..] {
            [] => Collection::Metrics, // the effects of its faults are diagnosed instead
            objectives => Collection::for_metrics(objectives.iter().map(|objective| objective.measure.as_str())),
        };
        Task {
            plan: Arc::clone(plan),
            seed: study.seed,
            runs: study.runs,
            among: Among::ALONE,
            is_screened: false,
            collection,
        }
    }

    /// For a study that may read any metric.
    pub fn with_all_metrics(self) -> Task {
        Task { collection: Collection::Metrics, ..self }
    }

    pub fn exactly(self, runs: u32) -> Task {
        Task { runs: Runs::Exactly(runs), ..self }
    }

    /// With its first look only.
    pub fn briefly(self) -> Task {
        Task { runs: Runs::Exactly(self.first_look()), ..self }
    }

    /// Screened, unless the user has asked for a number of runs or a precision.
    pub fn screened(self) -> Task {
        Task { is_screened: matches!(self.runs, Runs::UntilDecided { .. }), ..self }
    }

    pub fn first_look(&self) -> u32 {
        self.runs.looks(&self.plan).iter().next().map_or(0, |look| look.runs)
    }

    pub fn last_look(&self) -> u32 {
        self.runs.looks(&self.plan).iter().last().map_or(0, |look| look.runs)
    }

    /// Runs it on so many threads; 0 for those of the caller's pool.
    pub fn run(&self, study: &Study<'_>, threads: usize) -> Result<Trial, StudyError> {
        let sources = RunSource::for_each_zone(&self.plan, self.seed, self.collection, study);
        let executor = Executor::new(study, threads);
        let looks: Vec<_> = self.runs.looks(&self.plan).iter().collect();
        let chances = self.among.missed.saturating_mul(self.plan.objectives.len().max(1) as u32);
        let among = Among { missed: chances.saturating_mul(1 + u32::from(self.is_screened)), ..self.among };
        let rules = Rules { runs: self.runs, among, ends_at_miss: matches!(self.runs, Runs::UntilDecided { .. }) };
        let mut zones = Zones::new(&sources, looks.clone(), rules);
        for runs in SCREENINGS.into_iter().filter(|runs| self.is_screened && *runs < self.first_look()) {
            if zones.reject(runs, SCREENING_ERROR / f64::from(chances), &executor)? {
                return Ok(zones.into_trial());
            }
        }
        for _ in looks {
            zones.advance(&executor)?;
            if zones.is_enough() {
                break;
            }
        }
        Ok(zones.into_trial())
    }
}
