//! Supplies the runs of one model to a study. It reuses finished runs from the store, stores new runs, and diagnoses
//! each run.

use crate::RunOptions;
use crate::runs::replays::Recorder;
use crate::runs::store::StoredRuns;
use crate::runs::trial::{RunOutcomes, ZoneOutcomes};
use reports::diagnosis::blast_radius::Impacts;
use reports::diagnosis::{Diagnoses, Diagnosis};
use sim_eks::record::DetailedRecord;
use sim_eks::{Collection, Model};
use sim_study::RunCache;
use std::sync::{Arc, Mutex, PoisonError};

/// Looks up, stores and diagnoses the replications of one model. A replication's record is processed on the thread that
/// simulated the replication.
pub(crate) struct RunSource<'a> {
    pub model: Arc<Model>,
    /// The name of the zone that the model's faults affect, if there is one.
    pub fault_zone: Option<String>,
    pub seed: u64,
    /// The replay recorder; `None` if no replay is needed.
    pub recorder: Option<Recorder<'a>>,
    stored_runs: Option<StoredRuns<'a>>,
    diagnoses: Mutex<Diagnoses>,
    impacts: Mutex<Impacts>,
    outcomes: Mutex<ZoneOutcomes>,
}

impl<'a> RunSource<'a> {
    /// Creates one source for each zone in which the model's faults are tested. Returns a single source if the faults
    /// are not repeated in every zone.
    pub fn one_per_zone(model: &Arc<Model>, seed: u64, collection: Collection, options: &RunOptions<'a>) -> Vec<Self> {
        let source = |model: Arc<Model>| RunSource {
            fault_zone: model.struck_zone().and_then(|zone| Some(model.cluster.zones.get(zone.index())?.name.clone())),
            stored_runs: options.finished.map(|store| store.runs_of(&model, seed)),
            model,
            seed,
            recorder: None,
            diagnoses: Mutex::default(),
            impacts: Mutex::default(),
            outcomes: Mutex::default(),
        };
        models_per_fault_zone(model, collection).into_iter().map(source).collect()
    }

    /// Returns the impact of the faults on services and dependencies, over the replications so far.
    pub fn impacts(&self) -> Impacts {
        self.impacts.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns the outcome of each service in the replications so far.
    pub fn outcomes(&self) -> ZoneOutcomes {
        self.outcomes.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns a diagnosis for the metric of each objective, averaged over the replications so far.
    pub fn diagnoses(&self) -> Vec<Diagnosis> {
        self.diagnoses.lock().unwrap_or_else(PoisonError::into_inner).mean()
    }

    fn process_record(&self, replication: u32, record: &DetailedRecord) {
        if let Some(recorder) = &self.recorder {
            recorder.remember_digest(record);
        }
        let diagnoses = Diagnosis::of_run(&self.model, record);
        let outcomes = Arc::new(RunOutcomes::of(record, self.model.end()));
        self.outcomes.lock().unwrap_or_else(PoisonError::into_inner).insert(replication, outcomes);
        self.impacts.lock().unwrap_or_else(PoisonError::into_inner).add(record, self.model.end());
        self.diagnoses.lock().unwrap_or_else(PoisonError::into_inner).add(replication, diagnoses);
    }
}

/// Returns one copy of `model` per zone, with the faults moved to that zone, if a fault has `zone = "every"`.
/// Otherwise, returns only `model`. Each returned model collects the metrics that `collection` specifies.
pub(crate) fn models_per_fault_zone(model: &Arc<Model>, collection: Collection) -> Vec<Arc<Model>> {
    let per_zone: Vec<_> = model.in_every_zone().into_iter().map(|(_, model)| Arc::new(model)).collect();
    let models = if per_zone.is_empty() { vec![Arc::clone(model)] } else { per_zone };
    models.into_iter().map(|model| with_metric_collection(model, collection)).collect()
}

/// Returns the model, changed if necessary to collect the metrics that `collection` specifies.
pub(crate) fn with_metric_collection(mut model: Arc<Model>, collection: Collection) -> Arc<Model> {
    if model.collection != collection {
        Arc::make_mut(&mut model).collection = collection;
    }
    model
}

impl RunCache<DetailedRecord> for RunSource<'_> {
    fn find(&self, replication: u32) -> Option<DetailedRecord> {
        if let Some(record) = self.stored_runs.as_ref().and_then(|stored| stored.find(replication)) {
            self.process_record(replication, &record);
            return Some(record);
        }
        let record = self.recorder.as_ref()?.record_eagerly(&self.model, self.seed, replication)?;
        self.keep(replication, &record);
        Some(record)
    }

    fn keep(&self, replication: u32, record: &DetailedRecord) {
        if let Some(stored) = &self.stored_runs {
            stored.keep(replication, record);
        }
        self.process_record(replication, record);
    }
}
