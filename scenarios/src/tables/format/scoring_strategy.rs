//! The keys of the scheduler's scoring strategy.

use super::IfAbsent::Derived;
use super::ValueType::{Count, OneOf, Table};
use super::{Key, TableSchema, key};

/// The types of scoring strategy that EKS offers.
pub(crate) const STRATEGY_TYPES: &[&str] = &["LeastAllocated", "MostAllocated"];
/// The highest resource weight that EKS accepts in a scoring strategy.
pub(crate) const WEIGHT_MAX: u64 = 100;
/// The resources that the scheduler scores. Each pair is a resource name and the scenario key that sets its weight.
pub(crate) const RESOURCE_WEIGHT_KEYS: [(&str, &str); 3] =
    [("cpu", "cpu_weight"), ("memory", "memory_weight"), ("nvidia.com/gpu", "gpu_weight")];

/// The keys that this module adds to the top level of a scenario.
pub(super) const TOP_LEVEL_KEYS: &[Key] = &[key(
    "scoring_strategy",
    Table(&SCORING_STRATEGY),
    Derived("the cluster's, otherwise LeastAllocated"),
    "How the scheduler ranks nodes by their requested resources.",
)];

static SCORING_STRATEGY: TableSchema = TableSchema {
    description: "The scoring strategy of the scheduler's NodeResourcesFit plugin. Each key overrides kubeSchedulerConfig in an eksctl file.",
    keys: &[
        key(
            "type",
            OneOf(STRATEGY_TYPES),
            Derived("LeastAllocated"),
            "LeastAllocated prefers the emptiest nodes. MostAllocated packs pods onto the fullest.",
        ),
        key("cpu_weight", Count(0, WEIGHT_MAX), Derived("1"), "The weight of CPU. 0 leaves a resource out."),
        key("memory_weight", Count(0, WEIGHT_MAX), Derived("1"), "The weight of memory."),
        key(
            "gpu_weight",
            Count(0, WEIGHT_MAX),
            Derived("0"),
            "The weight of nvidia.com/gpu, for pods that request it.",
        ),
    ],
};
