//! Edits the load balancer annotations of Services and Ingresses, and the namespace label for pod readiness gates.
//!
//! Sources: kubernetes-sigs/aws-load-balancer-controller, docs/guide/{ingress,service}/annotations.md and
//! docs/deploy/pod_readiness_gate.md; kubernetes/cloud-provider-aws, pkg/providers/v1/aws.go.

use super::ManualStep;
use super::editor::{EditRequest, EditResult, ManifestEditor, PatchError, SetArgument};
use crate::tables::manifests::value::Value;
use crate::write::redact::is_kept_attribute;

const ALB_ANNOTATION_PREFIX: &str = "alb.ingress.kubernetes.io/";
const SERVICE_ANNOTATION_PREFIX: &str = "service.beta.kubernetes.io/aws-load-balancer-";
const LEGACY_CROSS_ZONE_ANNOTATION: &str = "cross-zone-load-balancing-enabled";

/// An edit to an annotation. The first element is the annotation's name without the prefix, and the last is the new
/// value. If the annotation holds `attribute=value` pairs, the middle element names the attribute to set.
type AnnotationEdit = (String, Option<&'static str>, String);

impl ManifestEditor<'_> {
    pub fn edit_load_balancer(&mut self, target: &EditRequest<'_>) -> EditResult {
        if target.key_path == ["readiness_gate"] && target.setting.value == "true" {
            return self.enable_readiness_gates(target.namespace());
        }
        // The label of the namespace has no effect on instance targets, and other Services may need it.
        if target.key_path == ["readiness_gate"] && target.table_after.text("target_type") == Some("instance") {
            return Ok(());
        }
        if matches!(target.key_path[..], ["capacity" | "zones" | "zone_count" | "target_zones"]) {
            return Err(PatchError::NoManifestField);
        }
        let kind = target.table_before.text("type").unwrap_or("alb");
        let object_kind = if kind == "alb" { "Ingress" } else { "Service" };
        let is_source = |it: &Value| {
            it.kind() == object_kind && it.namespace() == target.namespace() && target.name().starts_with(it.name())
        };
        let source = self.source_object_index(target.table_before, is_source)?;
        if kind != "alb" {
            if target.key_path == ["external_traffic_policy"] && target.setting.value == "Cluster" {
                let service = &mut self.objects[source];
                if service.at_path(&["spec", "externalTrafficPolicy"]).exists() {
                    service.set(&["spec", "externalTrafficPolicy"], "Cluster");
                }
                // Instance targets need node ports.
                if service.at_path(&["spec", "allocateLoadBalancerNodePorts"]).exists() {
                    service.set(&["spec", "allocateLoadBalancerNodePorts"], true);
                }
                return Ok(());
            }
            if matches!((target.key_path[0], target.setting.value), ("type", "nlb") | ("target_type", "ip")) {
                return self.use_controller_nlb(
                    source,
                    kind,
                    target.table_after.text("target_type").unwrap_or("instance"),
                );
            }
            let owner = ["metadata", "annotations", &format!("{SERVICE_ANNOTATION_PREFIX}type")];
            // The legacy type overrules the annotation of the target type.
            if target.key_path == ["target_type"] && self.objects[source].at_path(&owner).text() == "nlb-ip" {
                self.objects[source].set(&owner, "external");
            }
            for annotation in service_annotation_edits(&self.objects[source], kind, target.key_path[0], target.setting)?
            {
                annotate(&mut self.objects[source], SERVICE_ANNOTATION_PREFIX, &annotation)?;
            }
            return Ok(());
        }
        let annotation = ingress_annotation_edit(target.key_path[0], target.setting)?;
        annotate(&mut self.objects[source], ALB_ANNOTATION_PREFIX, &annotation)?;
        // If the backend Service has the same annotation, update the Service too. An annotation on the Service takes
        // precedence over the annotation on the Ingress.
        let (backend, name) = (target.table_before.text("service"), format!("{ALB_ANNOTATION_PREFIX}{}", annotation.0));
        let overrides = |it: &Value| {
            it.kind() == "Service"
                && backend == Some(&format!("{}/{}", it.namespace(), it.name()))
                && it.at_path(&["metadata", "annotations", &name]).exists()
        };
        if let Some(service) = self.find_object_index(overrides) {
            annotate(&mut self.objects[service], ALB_ANNOTATION_PREFIX, &annotation)?;
        }
        Ok(())
    }

    /// Gives a Service, whose load balancer is of the type `kind`, an NLB of the AWS Load Balancer Controller. The cloud
    /// controller manager ignores the target type.
    fn use_controller_nlb(&mut self, index: usize, kind: &str, target_type: &str) -> EditResult {
        // An NLB cannot take over HTTP listeners, which add X-Forwarded-For.
        if kind == "classic-http" {
            return Err(PatchError::Unsupported);
        }
        let service = &mut self.objects[index];
        let (name, has_class) = (service.name().to_owned(), service.at_path(&["spec", "loadBalancerClass"]).exists());
        let annotations = service.get_or_insert_path(&["metadata", "annotations"]);
        let [owner, targets, scheme, internal] =
            ["type", "nlb-target-type", "scheme", "internal"].map(|name| format!("{SERVICE_ANNOTATION_PREFIX}{name}"));
        annotations.set(&[&targets], target_type);
        if has_class || kind != "classic" && annotations.get(&owner).text() != "nlb" {
            return Ok(());
        }
        annotations.set(&[&owner], "external");
        // The default of the cloud controller manager is internet-facing, and that of the new controller is internal.
        if !annotations.get(&scheme).exists() {
            let is_public = ["", "false"].contains(&annotations.get(&internal).text());
            annotations.set(&[&scheme], if is_public { "internet-facing" } else { "internal" });
        }
        self.add_note(format!(
            "The Service {name} needs the AWS Load Balancer Controller, and gets a new load balancer with a new DNS \
             name. Check its scheme, and create the Service again: changing its type in place leaks the old load balancer."
        ));
        Ok(())
    }

    fn enable_readiness_gates(&mut self, namespace: &str) -> EditResult {
        // A new Namespace is never added, because pruning it would delete everything in it.
        let index = self.find_object_index(|it| it.kind() == "Namespace" && it.name() == namespace);
        let (index, label) = (index.ok_or(PatchError::ManifestNotInInput)?, self.readiness_gate_label());
        self.objects[index].set(&["metadata", "labels", &label], "enabled");
        self.add_note(format!(
            "Pods only get a readiness gate if they are created after the namespace {namespace} is labeled."
        ));
        Ok(())
    }

    /// Returns the step that labels a namespace, if `setting` turns readiness gates on.
    pub fn readiness_gate_step(&self, change: &str, setting: &SetArgument<'_>) -> Option<ManualStep> {
        let (&["load_balancers", name, "readiness_gate"], "true") = (&setting.path()[..], setting.value) else {
            return None;
        };
        let namespace = self.imported_table("load_balancers", name).map(|it| it.text("namespace").unwrap_or("default"));
        // Objects without a namespace go wherever they are installed, which is rarely `default`.
        let is_stated = self.objects.iter().any(|it| Some(it.at_path(&["metadata", "namespace"]).text()) == namespace);
        let (namespace, described) = match namespace {
            Some(namespace) if is_stated => (namespace, namespace.to_owned()),
            _ => ("NAMESPACE", format!("(NAMESPACE) of the pods behind {name}")),
        };
        let label = format!("{}=enabled", self.readiness_gate_label());
        Some(ManualStep {
            change: change.to_owned(),
            text: format!(
                "Label the namespace {described} before you deploy, because only new pods get a readiness gate."
            ),
            command: ["kubectl", "label", "namespace", namespace, &label, "--overwrite"].map(str::to_owned).into(),
            sets: vec![setting.text.to_owned()],
        })
    }

    fn readiness_gate_label(&self) -> String {
        let group = if self.has_auto_mode_balancers() { "eks.amazonaws.com" } else { "elbv2.k8s.aws" };
        format!("{group}/pod-readiness-gate-inject")
    }

    fn has_auto_mode_balancers(&self) -> bool {
        let has = |predicate: &dyn Fn(&Value) -> bool| self.find_object_index(predicate).is_some();
        let uses_auto_mode_class = |it: &Value| {
            let mut classes =
                ["loadBalancerClass", "controller"].into_iter().map(|field| it.at_path(&["spec", field]).text());
            classes.any(|class| class.starts_with("eks.amazonaws.com/"))
        };
        let is_auto_mode = self.model.autoscaler.as_ref().is_some_and(|autoscaler| autoscaler.deployment.is_none());
        has(&uses_auto_mode_class) || is_auto_mode && !has(&|it| it.name().contains("aws-load-balancer-controller"))
    }

    /// Sets `trafficDistribution` on a Service. `name` is either the name of the Service, or the name of a workload
    /// that the Service selects.
    pub fn set_traffic_distribution(&mut self, name: &str, setting: &SetArgument<'_>) -> EditResult {
        let workload = self.imported_table("deployments", name).and_then(|table| self.find_workload_index(table).ok());
        let is_target = |service: &Value| match workload.map(|index| &self.objects[index]) {
            Some(workload) => {
                let selector = service.at_path(&["spec", "selector"]);
                service.namespace() == workload.namespace()
                    && !selector.entries().is_empty()
                    && workload.pod_labels().has_labels(selector)
            }
            None => service.name() == name || format!("{}/{}", service.namespace(), service.name()) == name,
        };
        let services = (0..self.objects.len())
            .filter(|index| self.objects[*index].kind() == "Service" && is_target(&self.objects[*index]));
        let services = services.map(|index| self.require_editable(Some(index))).collect::<EditResult<Vec<usize>>>()?;
        for service in &services {
            let (service, path) = (&mut self.objects[*service], ["spec", "trafficDistribution"]);
            if setting.is_null() { service.remove(&path) } else { service.set(&path, setting.value) }
        }
        if services.is_empty() { Err(PatchError::ManifestNotInInput) } else { Ok(()) }
    }
}

fn ingress_annotation_edit(key: &str, setting: &SetArgument<'_>) -> EditResult<AnnotationEdit> {
    let seconds = || setting.parse_seconds().map(|seconds| seconds.to_string());
    let value = setting.value.to_owned();
    let (name, attribute, value) = match key {
        _ if setting.is_null() => return Err(PatchError::Unsupported),
        "check_interval" => ("healthcheck-interval-seconds", None, seconds()?),
        "check_timeout" => ("healthcheck-timeout-seconds", None, seconds()?),
        "healthy_threshold" => ("healthy-threshold-count", None, value),
        "unhealthy_threshold" => ("unhealthy-threshold-count", None, value),
        "target_type" => ("target-type", None, value),
        "idle_timeout" => ("load-balancer-attributes", Some("idle_timeout.timeout_seconds"), seconds()?),
        "zonal_shift" => ("load-balancer-attributes", Some("zonal_shift.config.enabled"), value),
        "cross_zone" => ("target-group-attributes", Some("load_balancing.cross_zone.enabled"), value),
        "algorithm" => ("target-group-attributes", Some("load_balancing.algorithm.type"), value),
        "slow_start" => ("target-group-attributes", Some("slow_start.duration_seconds"), seconds()?),
        "deregistration_delay" => ("target-group-attributes", Some("deregistration_delay.timeout_seconds"), seconds()?),
        _ => return Err(PatchError::Unsupported),
    };
    Ok((name.to_owned(), attribute, value))
}

fn service_annotation_edits(
    service: &Value,
    kind: &str,
    key: &str,
    setting: &SetArgument<'_>,
) -> EditResult<Vec<AnnotationEdit>> {
    let seconds = || setting.parse_seconds().map(|seconds| seconds.to_string());
    let value = setting.value.to_owned();
    let has = |name: &str| {
        service.at_path(&["metadata", "annotations", &format!("{SERVICE_ANNOTATION_PREFIX}{name}")]).exists()
    };
    let (name, attribute, value) = match (key, kind) {
        _ if setting.is_null() => return Err(PatchError::Unsupported),
        ("check_interval", _) => ("healthcheck-interval", None, seconds()?),
        ("check_timeout", _) => ("healthcheck-timeout", None, seconds()?),
        ("healthy_threshold", _) => ("healthcheck-healthy-threshold", None, value),
        ("unhealthy_threshold", _) => ("healthcheck-unhealthy-threshold", None, value),
        ("target_type", "nlb") => ("nlb-target-type", None, value),
        ("zonal_shift", "nlb") => ("attributes", Some("zonal_shift.config.enabled"), value),
        ("cross_zone", "nlb") if !has(LEGACY_CROSS_ZONE_ANNOTATION) => {
            ("attributes", Some("load_balancing.cross_zone.enabled"), value)
        }
        ("cross_zone", _) => (LEGACY_CROSS_ZONE_ANNOTATION, None, value),
        ("idle_timeout", "classic" | "classic-http") => ("connection-idle-timeout", None, seconds()?),
        ("deregistration_delay", "nlb") => {
            let termination = Some("deregistration_delay.connection_termination.enabled");
            let attributes =
                [(termination, "true".to_owned()), (Some("deregistration_delay.timeout_seconds"), seconds()?)];
            return Ok(attributes
                .map(|(attribute, value)| ("target-group-attributes".to_owned(), attribute, value))
                .into());
        }
        ("deregistration_delay", "classic" | "classic-http") => {
            let draining =
                [("connection-draining-enabled", "true".to_owned()), ("connection-draining-timeout", seconds()?)];
            return Ok(draining.map(|(name, value)| (name.to_owned(), None, value)).into());
        }
        ("idle_timeout", "nlb") => {
            let ports =
                service.at_path(&["spec", "ports"]).items().iter().filter(|port| port.get("protocol").text() != "UDP");
            let name = |port: &Value| format!("listener-attributes.TCP-{}", port.get("port").text());
            return ports.map(|port| Ok((name(port), Some("tcp.idle_timeout.seconds"), seconds()?))).collect();
        }
        _ => return Err(PatchError::Unsupported),
    };
    Ok(vec![(name.to_owned(), attribute, value)])
}

/// Sets an annotation. If the edit names an attribute, sets only that attribute in the annotation's list of
/// `attribute=value` pairs.
fn annotate(object: &mut Value, prefix: &str, (name, attribute, value): &AnnotationEdit) -> EditResult {
    let annotation = object.get_or_insert_path(&["metadata", "annotations", &format!("{prefix}{name}")]);
    let Some(attribute) = attribute else {
        *annotation = value.as_str().into();
        return Ok(());
    };
    let others = annotation.text().split(',').map(str::trim);
    let others = others.filter(|pair| !pair.is_empty() && pair.split('=').next().map(str::trim) != Some(attribute));
    if !others.clone().all(|pair| pair.split_once('=').is_some_and(|(key, value)| is_kept_attribute(key, value))) {
        return Err(PatchError::MayRepeatSecret);
    }
    let pairs: Vec<String> = others.map(str::to_owned).chain([format!("{attribute}={value}")]).collect();
    *annotation = Value::Text(pairs.join(","));
    Ok(())
}
