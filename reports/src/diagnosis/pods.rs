//! Why workloads lacked serving pods.

use super::Part;
use sim_eks::Model;
use sim_eks::record::DetailedRecord;
use sim_kernel::SimTime;

/// The parts of a metric of pods or nodes; none for other metrics.
pub(super) fn parts(_model: &Model, _record: &DetailedRecord, _metric: &str) -> Vec<Part> {
    Vec::new()
}

/// Why the workload with an index in the plan lacked serving pods between two times. Amounts are seconds.
#[allow(dead_code)]
pub(super) fn shortage(_: &Model, _: &DetailedRecord, _workload: usize, _from: SimTime, _until: SimTime) -> Vec<Part> {
    Vec::new()
}
