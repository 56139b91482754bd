//! Reads the `minValues` of a NodePool's requirements.

use super::warning_at_key;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{DiagnosticKind, INSTANCE_MEMORY_LABEL, canonical_label, instance_label, is_instance_label};
use sim_kernel::SortedSet;
use std::collections::BTreeMap;

/// The capacity type label, for which `minValues` is not simulated. Karpenter counts all capacity types in which an
/// instance type is sold, even those that the NodePool does not allow.
const CAPACITY_TYPE_LABEL: &str = "karpenter.sh/capacity-type";

/// Returns the `minValues` of the NodePool with the index `group`, keyed by canonical label name. Adds a warning for
/// each value that cannot be simulated, or that exceeds what the NodePool's instance types offer.
pub(super) fn read(group: usize, fields: &Fields, model: &mut Model, errors: &mut Errors) -> BTreeMap<String, u32> {
    let (mut min_values, group) = (BTreeMap::new(), &model.plan.cluster.node_groups[group]);
    for leaf in fields.leaves("min_values").into_iter().flatten() {
        let Some(min) = leaf.text.parse::<u32>().ok().filter(|min| (1..=50).contains(min)) else {
            let field = format!("{}.{}", fields.key_path("min_values"), leaf.path);
            errors.add(leaf.line, field, format!("expected 1 to 50, found {}", quoted(&leaf.text)));
            continue;
        };
        let (name, key) = (&group.name, canonical_label(&leaf.path));
        if key != INSTANCE_MEMORY_LABEL && (!is_instance_label(&key) || key == CAPACITY_TYPE_LABEL) {
            let text = format!(
                "minValues for {key} is not simulated, so NodePool {name} may launch nodes that the real one cannot"
            );
            model.diagnostics.push(warning_at_key(DiagnosticKind::UnsimulatedHarm, fields, "min_values", text, errors));
            continue;
        }
        let values: SortedSet<String> =
            group.offerings.iter().filter_map(|offering| instance_label(offering, &key)).map(String::from).collect();
        let is_strict = !model.objects.node_autoscaling.karpenter.relaxes_min_values;
        if is_strict && key != INSTANCE_MEMORY_LABEL && values.len() < min as usize {
            let text = format!(
                "NodePool {name} cannot launch any node: minValues for {key} is {min}, but its instance types have only {}",
                values.len()
            );
            model.diagnostics.push(warning_at_key(DiagnosticKind::NoNewNodes, fields, "min_values", text, errors));
        }
        min_values.insert(key.into_owned(), min);
    }
    min_values
}
