//! Reads the scheduler's scoring strategy.

use crate::tables::fields::Fields;
use sim_eks::objects::ScoringStrategy;

/// Reads the `scoring_strategy` table.
pub(super) fn resolve(file: &Fields) -> ScoringStrategy {
    let mut strategy = ScoringStrategy::default();
    let Some(fields) = file.table("scoring_strategy") else { return strategy };
    let weight = |key: &str, current: u32| fields.count(key).map_or(current, |weight| *weight as u32);
    strategy.is_most_allocated = fields.text("type").map_or(strategy.is_most_allocated, |name| name == "MostAllocated");
    strategy.cpu_weight = weight("cpu_weight", strategy.cpu_weight);
    strategy.memory_weight = weight("memory_weight", strategy.memory_weight);
    strategy.gpu_weight = weight("gpu_weight", strategy.gpu_weight);
    strategy
}
