//! Reads a node group's `allocatable` key. The key replaces the computed allocatable resources with the values of the
//! real nodes.

use crate::known::catalogue;
use crate::tables::fields::{Errors, Fields, FlattenedEntry};
use crate::text::problem::{did_you_mean, quoted};
use crate::text::typed_quantity::{parse_typed_cpu, parse_typed_memory};
use sim_eks::plan::Offering;

/// A node group's overrides of allocatable resources, by instance type.
#[derive(Debug, Default)]
pub(super) struct AllocatableOverrides(Vec<(String, InstanceTypeOverride)>);

/// The overridden allocatable resources for one instance type. A field that is `None` keeps the instance type's
/// default.
#[derive(Clone, Copy, Debug, Default)]
struct InstanceTypeOverride {
    milli_cpu: Option<u64>,
    memory_mib: Option<u64>,
    max_pods: Option<u32>,
}

/// Reads a node group's `allocatable` key.
pub(super) fn read(fields: &Fields, errors: &mut Errors) -> AllocatableOverrides {
    let mut overrides = AllocatableOverrides::default();
    for leaf in fields.leaves("allocatable").into_iter().flatten() {
        match parse_override(leaf) {
            Ok(values) => overrides.0.push((leaf.path.clone(), values)),
            Err(problem) => errors.add(leaf.line, format!("{}.{}", fields.key_path("allocatable"), leaf.path), problem),
        }
    }
    overrides
}

fn parse_override(leaf: &FlattenedEntry) -> Result<InstanceTypeOverride, String> {
    if catalogue::instance_type(&leaf.path).is_none() {
        let hint = did_you_mean(&leaf.path, catalogue::instance_type_names());
        return Err(format!("unknown EC2 instance type {}{hint}", quoted(&leaf.path)));
    }
    let mut values = InstanceTypeOverride::default();
    for part in leaf.text.split(',') {
        let (key, value) = part.split_once('=').unwrap_or((part, ""));
        let (key, value) = (key.trim(), value.trim());
        let mismatch_error = |expected: String| format!("expected {expected}, found {}", quoted(part));
        match key {
            "cpu" => values.milli_cpu = Some(parse_typed_cpu(value).map_err(mismatch_error)?),
            "memory" => values.memory_mib = Some(parse_typed_memory(value).map_err(mismatch_error)?),
            "pods" => {
                values.max_pods =
                    Some(value.parse().map_err(|_| mismatch_error("an integer number of pods".to_owned()))?)
            }
            _ => {
                return Err(mismatch_error(
                    "a comma-separated list of cpu=QUANTITY, memory=QUANTITY or pods=NUMBER".to_owned(),
                ));
            }
        }
    }
    Ok(values)
}

impl AllocatableOverrides {
    /// Whether any override sets the maximum number of pods per node. Such an override takes precedence over the
    /// `maxPods` that is computed from the instance type and the VPC CNI settings.
    pub fn overrides_max_pods(&self) -> bool {
        self.0.iter().any(|(_, values)| values.max_pods.is_some())
    }

    /// Applies the overrides for the offering's instance type, and returns the changed offering.
    pub fn apply_to(&self, mut offering: Offering) -> Offering {
        if let Some((_, values)) = self.0.iter().find(|(name, _)| *name == offering.instance_type) {
            let default = offering.allocatable;
            offering.allocatable.milli_cpu = values.milli_cpu.unwrap_or(default.milli_cpu);
            offering.allocatable.memory_mib = values.memory_mib.unwrap_or(default.memory_mib);
            offering.max_pods = values.max_pods.unwrap_or(offering.max_pods);
        }
        offering
    }
}
