//! Edits PodDisruptionBudgets.

use super::editor::{EditRequest, EditResult, ManifestEditor, PatchError, SetArgument};
use crate::tables::manifests::value::{Value, map};

const PDB_KIND: &str = "PodDisruptionBudget";

impl ManifestEditor<'_> {
    pub fn edit_pdb(&mut self, target: &EditRequest<'_>) -> EditResult {
        let is_target =
            |it: &Value| it.kind() == PDB_KIND && it.namespace() == target.namespace() && it.name() == target.name();
        let budget = self.require_editable(self.find_object_index(is_target))?;
        edit_pdb_spec(self.objects[budget].get_or_insert_path(&["spec"]), target.key_path[0], target.setting)
    }

    /// Edits the PodDisruptionBudget that selects a workload's pods. Creates a PodDisruptionBudget if there is none.
    pub fn edit_workload_pdb(&mut self, workload: usize, target: &EditRequest<'_>) -> EditResult {
        let object = &self.objects[workload];
        let selects_workload = |it: &Value| {
            it.kind() == PDB_KIND
                && it.namespace() == object.namespace()
                && it.at_path(&["spec", "selector"]).selects(object.pod_labels())
        };
        let budget = match self.find_object_index(selects_workload) {
            None if target.setting.is_null() => return Ok(()),
            None => {
                let spec = map([("selector", self.exclusive_selector_of(workload)?)]);
                self.add_object_for_workload(workload, "policy/v1", PDB_KIND, spec)
            }
            found => self.require_editable(found)?,
        };
        edit_pdb_spec(
            self.objects[budget].get_or_insert_path(&["spec"]),
            target.key_path[0].trim_start_matches("pdb_"),
            target.setting,
        )
    }
}

fn edit_pdb_spec(spec: &mut Value, key: &str, setting: &SetArgument<'_>) -> EditResult {
    let (field, other) = match key {
        "min_available" => ("minAvailable", "maxUnavailable"),
        "max_unavailable" => ("maxUnavailable", "minAvailable"),
        "unhealthy_pod_eviction_policy" if !setting.is_null() => {
            spec.set(&["unhealthyPodEvictionPolicy"], setting.value);
            return Ok(());
        }
        _ => return Err(PatchError::Unsupported),
    };
    if !setting.is_null() {
        spec.remove(&[other]);
        spec.set(&[field], setting.int_or_percent());
    } else if !spec.get(other).exists() {
        // The setting removes the budget's only limit. A budget with neither `minAvailable` nor `maxUnavailable` would
        // block every eviction, so set `minAvailable` to 0.
        spec.remove(&[field]);
        spec.set(&["minAvailable"], 0);
    }
    Ok(())
}
