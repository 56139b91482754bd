//! Edits the replica count of a workload. If the workload has a HorizontalPodAutoscaler or KEDA ScaledObject, that
//! object is edited too.

use super::editor::{EditRequest, EditResult, ManifestEditor, PatchError, SetArgument};
use crate::tables::manifests::value::{Value, map};

/// The default of KEDA's `maxReplicaCount`. Source: kedacore/keda-docs, reference/scaledobject-spec.md.
const KEDA_DEFAULT_MAX_REPLICAS: u64 = 100;

impl ManifestEditor<'_> {
    pub fn edit_scaling(&mut self, workload: usize, target: &EditRequest<'_>) -> EditResult {
        let setting = target.setting;
        let scaler = match (self.find_pod_autoscaler(workload), target.key_path) {
            (None, ["replicas"]) => {
                self.objects[workload].set(&["spec", "replicas"], setting.parse_integer()?);
                return Ok(());
            }
            (None, ["hpa_min" | "hpa_max"]) if !setting.is_null() => self.add_hpa(workload),
            (found, _) => self.require_editable(found)?,
        };
        let scaler = &mut self.objects[scaler];
        let is_keda = scaler.kind() == "ScaledObject";
        let [min, max] = if is_keda { ["minReplicaCount", "maxReplicaCount"] } else { ["minReplicas", "maxReplicas"] };
        let bound = |scaler: &Value, field: &str| scaler.at_path(&["spec", field]).text().parse::<u64>().ok();
        match *target.key_path {
            ["hpa_min"] => scaler.set(&["spec", min], setting.parse_integer()?),
            ["hpa_max"] => scaler.set(&["spec", max], setting.parse_integer()?),
            ["replicas"] => {
                // Raise the minimum, because the autoscaler would otherwise scale the new replicas back down.
                let replicas = setting.parse_integer()?.max(bound(scaler, min).unwrap_or(1));
                scaler.set(&["spec", min], replicas);
            }
            ["hpa_target"] => return set_cpu_target(scaler, setting),
            [direction @ ("hpa_scale_up" | "hpa_scale_down"), ref key @ ..] => {
                return set_scaling_behavior(scaler, direction, key, setting);
            }
            _ => return Err(PatchError::Unsupported),
        }
        let min_replicas = bound(scaler, min).unwrap_or(1);
        if bound(scaler, max).unwrap_or(KEDA_DEFAULT_MAX_REPLICAS) < min_replicas {
            scaler.set(&["spec", max], min_replicas);
        }
        // Update the workload's `replicas` only if the manifest already has that field. Adding the field would make
        // every `kubectl apply` reset the replica count that the autoscaler has chosen.
        if target.key_path == ["replicas"] && self.objects[workload].at_path(&["spec", "replicas"]).exists() {
            self.objects[workload].set(&["spec", "replicas"], setting.parse_integer()?);
        }
        Ok(())
    }

    /// Returns the index of the object that autoscales a workload. If both a KEDA ScaledObject and a
    /// HorizontalPodAutoscaler exist, the ScaledObject is returned, because KEDA generates the HorizontalPodAutoscaler.
    fn find_pod_autoscaler(&self, workload: usize) -> Option<usize> {
        let workload = &self.objects[workload];
        let scales_workload = |scaler: &Value| {
            let target = scaler.at_path(&["spec", "scaleTargetRef"]);
            scaler.namespace() == workload.namespace()
                && target.get("name").text() == workload.name()
                && (target.get("kind").text() == "StatefulSet") == (workload.kind() == "StatefulSet")
        };
        let find_kind = |kind: &str| self.find_object_index(|object| object.kind() == kind && scales_workload(object));
        find_kind("ScaledObject").or_else(|| find_kind("HorizontalPodAutoscaler"))
    }

    fn add_hpa(&mut self, workload: usize) -> usize {
        let object = &self.objects[workload];
        let target = map([
            ("apiVersion", object.get("apiVersion").clone()),
            ("kind", object.kind().into()),
            ("name", object.name().into()),
        ]);
        let spec = map([("scaleTargetRef", target), ("minReplicas", 1.into()), ("maxReplicas", 1.into())]);
        self.add_object_for_workload(workload, "autoscaling/v2", "HorizontalPodAutoscaler", spec)
    }
}

fn set_cpu_target(scaler: &mut Value, setting: &SetArgument<'_>) -> EditResult {
    let percent: u64 = setting.value.trim_end_matches('%').parse().map_err(|_| PatchError::Unsupported)?;
    match scaler.get("apiVersion").text() {
        "autoscaling/v1" => scaler.set(&["spec", "targetCPUUtilizationPercentage"], percent),
        "autoscaling/v2" | "autoscaling/v2beta2" => {
            let target = map([("type", "Utilization".into()), ("averageUtilization", percent.into())]);
            let metric =
                map([("type", "Resource".into()), ("resource", map([("name", "cpu".into()), ("target", target)]))]);
            let metrics = scaler.list_mut(&["spec", "metrics"]);
            match metrics.iter_mut().find(|metric| metric.at_path(&["resource", "name"]).text() == "cpu") {
                Some(cpu_metric) => *cpu_metric = metric,
                None => metrics.push(metric),
            }
        }
        _ => {
            let is_utilization = |trigger: &Value| {
                let types = [trigger.get("metricType").text(), trigger.at_path(&["metadata", "type"]).text()];
                trigger.get("type").text() == "cpu" && types.contains(&"Utilization")
            };
            let index = scaler
                .at_path(&["spec", "triggers"])
                .items()
                .iter()
                .position(is_utilization)
                .ok_or(PatchError::Unsupported)?;
            scaler.list_mut(&["spec", "triggers"])[index].set(&["metadata", "value"], Value::Text(percent.to_string()));
        }
    }
    Ok(())
}

fn set_scaling_behavior(scaler: &mut Value, direction: &str, key: &[&str], setting: &SetArgument<'_>) -> EditResult {
    let mut path = match scaler.get("apiVersion").text() {
        "autoscaling/v2" | "autoscaling/v2beta2" => vec!["spec", "behavior"],
        _ if scaler.kind() == "ScaledObject" => vec!["spec", "advanced", "horizontalPodAutoscalerConfig", "behavior"],
        _ => return Err(PatchError::Unsupported),
    };
    path.push(if direction == "hpa_scale_up" { "scaleUp" } else { "scaleDown" });
    match key {
        [] if setting.is_null() => scaler.remove(&path),
        ["stabilization_window"] => {
            let seconds = setting.parse_seconds()?;
            scaler.get_or_insert_path(&path).set(&["stabilizationWindowSeconds"], seconds);
        }
        ["select_policy"] if !setting.is_null() => {
            scaler.get_or_insert_path(&path).set(&["selectPolicy"], setting.value)
        }
        _ => return Err(PatchError::Unsupported),
    }
    Ok(())
}
