//! Stands between a study and the runs of one model: it finds finished runs, keeps new ones, and diagnoses each.

use crate::Study;
use crate::store::OfPlan;
use reports::diagnosis::{Diagnoses, Diagnosis};
use sim_eks::Model;
use sim_eks::record::DetailedRecord;
use sim_study::Finished;
use std::sync::{Arc, Mutex, PoisonError};

/// Sees the record of every replication of one model, on the thread that has it.
pub(crate) struct RunSource<'a> {
    pub model: &'a Arc<Model>,
    pub seed: u64,
    stored: Option<OfPlan<'a>>,
    diagnoses: Mutex<Diagnoses>,
}

impl<'a> RunSource<'a> {
    pub fn new(model: &'a Arc<Model>, seed: u64, study: &Study<'a>) -> Self {
        let stored = study.finished.map(|store| store.of(model, seed));
        RunSource { model, seed, stored, diagnoses: Mutex::default() }
    }

    /// The diagnosis of each objective's metric over the replications so far.
    pub fn diagnoses(&self) -> Vec<Diagnosis> {
        self.diagnoses.lock().unwrap_or_else(PoisonError::into_inner).mean()
    }

    fn diagnose(&self, replication: u32, record: &DetailedRecord) {
        let diagnoses = Diagnosis::of_run(self.model, record);
        self.diagnoses.lock().unwrap_or_else(PoisonError::into_inner).add(replication, diagnoses);
    }
}

impl Finished<DetailedRecord> for RunSource<'_> {
    fn find(&self, replication: u32) -> Option<DetailedRecord> {
        self.stored.as_ref()?.find(replication).inspect(|record| self.diagnose(replication, record))
    }

    fn keep(&self, replication: u32, record: &DetailedRecord) {
        if let Some(stored) = &self.stored {
            stored.keep(replication, record);
        }
        self.diagnose(replication, record);
    }
}
