//! Edits Deployments, StatefulSets, DaemonSets and Argo Rollouts.

mod containers;
mod custom_resources;
mod scheduling;

use super::editor::{EditRequest, EditResult, ManifestEditor, PatchError};
use crate::tables::manifests::value::Value;
use crate::tables::tree::Item;

const WORKLOAD_KINDS: [&str; 5] = ["Deployment", "StatefulSet", "Rollout", "ReplicaSet", "ReplicationController"];
const POD_SPEC_PATH: [&str; 3] = ["spec", "template", "spec"];
const POD_ANNOTATIONS_PATH: [&str; 4] = ["spec", "template", "metadata", "annotations"];

impl ManifestEditor<'_> {
    /// Returns the index of the manifest from which an entry of the scenario's `deployments` list was imported. The
    /// manifest's name only has to be a prefix of the entry's name, because the importer may have added a suffix.
    pub fn find_workload_index(&self, table: &Item) -> EditResult<usize> {
        let (name, namespace) = (table.text("name").unwrap_or_default(), table.text("namespace").unwrap_or("default"));
        let is_stateful = table.text("kind") == Some("StatefulSet");
        self.source_object_index(table, |object| {
            WORKLOAD_KINDS.contains(&object.kind())
                && (object.kind() == "StatefulSet") == is_stateful
                && object.namespace() == namespace
                && name.starts_with(object.name())
        })
    }

    pub fn edit_deployment(&mut self, target: &EditRequest<'_>) -> EditResult {
        if let Some(result) = self.edit_custom_resource(target) {
            return result;
        }
        self.edit_workload(self.find_workload_index(target.table_before), target)?;
        // The importer estimates a workload's load by assuming that the pods run at the HPA's target utilization. If
        // the patch adds or enlarges pods, importing the patched manifests would give a higher estimate. To prevent
        // that, record `--set` arguments that keep the original `load` and `memory_used`.
        let changes_size = ["replicas", "hpa_min", "hpa_max", "hpa_target", "cpu", "memory"]
            .iter()
            .any(|key| target.key_path.contains(key));
        for key in ["load", "memory_used"].into_iter().filter(|_| changes_size) {
            let Some(value) = target.table_before.text(key) else { continue };
            let set = format!("deployments.\"{}/{}\".{key}={value}", target.namespace(), target.name());
            if !self.original_load_overrides.contains(&set) {
                self.original_load_overrides.push(set);
            }
        }
        Ok(())
    }

    /// Edits a DaemonSet's containers, or gives it one of the built-in PriorityClasses.
    pub fn edit_daemon_set(&mut self, target: &EditRequest<'_>) -> EditResult {
        let class = match (target.key_path, target.setting.value) {
            (["priority"], class @ ("system-node-critical" | "system-cluster-critical")) => Some(class),
            (["containers", ..], _) => None,
            _ => return Err(PatchError::NoManifestField),
        };
        // The importer adds the namespace to a name that two DaemonSets share.
        let is_source = |object: &Value| object.kind() == "DaemonSet" && target.name().contains(object.name());
        let index = self.source_object_index(target.table_before, is_source)?;
        let Some(class) = class else { return self.edit_containers(index, target) };
        let pod = self.objects[index].get_or_insert_path(&POD_SPEC_PATH);
        pod.remove(&["priority"]);
        pod.set(&["priorityClassName"], class);
        Ok(())
    }

    /// Edits the Deployment of Karpenter or the Cluster Autoscaler.
    pub fn edit_node_autoscaler(&mut self, target: &EditRequest<'_>) -> EditResult {
        let kind = target.table_before.text("kind").unwrap_or_default();
        let runs_autoscaler = |object: &Value| {
            let containers = object.at_path(&POD_SPEC_PATH).get("containers").items();
            object.name().contains(kind) || containers.iter().any(|it| it.get("image").text().contains(kind))
        };
        self.edit_workload(
            self.source_object_index(target.table_before, |it| it.kind() == "Deployment" && runs_autoscaler(it)),
            target,
        )
    }

    /// Sets Istio's `nativeSidecar` annotation. `target` names an entry of the scenario's `proxies` list, and every
    /// workload that uses that entry as its sidecar gets the annotation.
    pub fn edit_istio_sidecar(&mut self, target: &EditRequest<'_>) -> EditResult {
        if target.key_path != ["native"] {
            return Err(PatchError::NoManifestField);
        }
        let tables = self.tables.list("deployments").unwrap_or_default().iter();
        let meshed = tables.filter(|table| table.text("sidecar") == Some(target.name()));
        let workloads = meshed.map(|table| self.find_workload_index(table)).collect::<EditResult<Vec<usize>>>()?;
        for workload in &workloads {
            let annotations = self.objects[*workload].get_or_insert_path(&POD_ANNOTATIONS_PATH);
            annotations.set(&["sidecar.istio.io/nativeSidecar"], target.setting.value);
        }
        if workloads.is_empty() { Err(PatchError::ManifestNotInInput) } else { Ok(()) }
    }

    /// Applies a `--set` argument to a workload's manifest. `workload` is the manifest's index, or the error from
    /// looking it up. The error `NoManifestField` takes precedence over a lookup error.
    fn edit_workload(&mut self, workload: EditResult<usize>, target: &EditRequest<'_>) -> EditResult {
        let edit = match target.key_path[0] {
            "replicas" | "hpa_min" | "hpa_max" | "hpa_target" | "hpa_scale_up" | "hpa_scale_down" => {
                return self.edit_scaling(workload?, target);
            }
            key if key.starts_with("pdb_") => return self.edit_workload_pdb(workload?, target),
            "strategy" | "max_surge" | "max_unavailable" | "min_ready" | "pod_management" => {
                ManifestEditor::edit_update_strategy
            }
            "do_not_disrupt" | "safe_to_evict" => ManifestEditor::edit_eviction_annotation,
            "dns_policy" => ManifestEditor::edit_dns_policy,
            key if containers::PATCHABLE_KEYS.contains(&key) => ManifestEditor::edit_containers,
            key if scheduling::PATCHABLE_KEYS.contains(&key) => ManifestEditor::edit_scheduling,
            _ => return Err(PatchError::NoManifestField),
        };
        let workload = workload?;
        // An Argo Rollout with a `workloadRef` has no pod template to edit.
        if !self.objects[workload].at_path(&POD_SPEC_PATH).exists() {
            return Err(PatchError::Unsupported);
        }
        edit(self, workload, target)
    }

    fn edit_dns_policy(&mut self, workload: usize, target: &EditRequest<'_>) -> EditResult {
        let pod = self.objects[workload].get_or_insert_path(&POD_SPEC_PATH);
        if target.setting.is_null() {
            pod.remove(&["dnsPolicy"])
        } else {
            pod.set(&["dnsPolicy"], target.setting.value)
        }
        Ok(())
    }

    fn edit_eviction_annotation(&mut self, workload: usize, target: &EditRequest<'_>) -> EditResult {
        let (setting, object) = (target.setting, &mut self.objects[workload]);
        let is_karpenter = target.key_path[0] == "do_not_disrupt";
        let names: &[&str] = match is_karpenter {
            true => &["karpenter.sh/do-not-disrupt", "karpenter.sh/do-not-evict"],
            false => &["cluster-autoscaler.kubernetes.io/safe-to-evict"],
        };
        for name in names {
            object.remove(&[&POD_ANNOTATIONS_PATH[..], &[*name]].concat());
        }
        if setting.value == "true" || setting.value == "false" && !is_karpenter {
            object.get_or_insert_path(&POD_ANNOTATIONS_PATH).set(&names[..1], setting.value);
        }
        Ok(())
    }

    fn edit_update_strategy(&mut self, workload: usize, target: &EditRequest<'_>) -> EditResult {
        let (setting, key) = (target.setting, target.key_path[0]);
        let (kind, name) = (self.objects[workload].kind().to_owned(), self.objects[workload].name().to_owned());
        let spec = self.objects[workload].get_or_insert_path(&["spec"]);
        let bound = if key == "max_surge" { "maxSurge" } else { "maxUnavailable" };
        match (kind.as_str(), key) {
            _ if setting.is_null() => return Err(PatchError::Unsupported),
            (_, "min_ready") => spec.set(&["minReadySeconds"], setting.parse_seconds()?),
            ("Deployment" | "StatefulSet", "strategy") => {
                let strategy =
                    spec.get_or_insert_path(&[if kind == "Deployment" { "strategy" } else { "updateStrategy" }]);
                strategy.set(&["type"], setting.value);
                if setting.value != "RollingUpdate" {
                    strategy.remove(&["rollingUpdate"]);
                }
            }
            ("Deployment", "max_surge" | "max_unavailable")
                if spec.at_path(&["strategy", "type"]).text() != "Recreate" =>
            {
                spec.set(&["strategy", "rollingUpdate", bound], setting.int_or_percent());
            }
            ("Rollout", "max_surge" | "max_unavailable") if spec.at_path(&["strategy", "canary"]).exists() => {
                spec.set(&["strategy", "canary", bound], setting.int_or_percent());
            }
            ("StatefulSet", "pod_management") => {
                spec.set(&["podManagementPolicy"], setting.value);
                self.add_note(format!(
                    "podManagementPolicy is immutable. Delete the StatefulSet {name} with --cascade=orphan, which keeps its pods, and apply it again."
                ));
            }
            _ => return Err(PatchError::Unsupported),
        }
        Ok(())
    }
}
