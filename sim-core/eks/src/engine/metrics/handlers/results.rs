//! The results that combine the state of several components at the end of a run.

use crate::engine::metrics::{cpu, last_pod};
use crate::engine::world::World;
use crate::record::{CpuRecord, LastPod};
use sim_kernel::SimTime;
use sim_study::Measure;
use std::collections::BTreeMap;

impl World {
    pub(crate) fn cpu_results(&self) -> (Option<CpuRecord>, Vec<Measure>) {
        cpu::cpu_results(&self.model, &self.cluster, self.cpu.as_deref(), self.serving.as_deref())
    }

    pub(crate) fn last_pods(&self, end: SimTime) -> BTreeMap<String, LastPod> {
        last_pod::last_pods(&self.model, &self.cluster, end)
    }
}
