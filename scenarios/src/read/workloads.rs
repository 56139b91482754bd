//! Imports workloads from Kubernetes objects.
//!
//! Objects are imported one at a time, and only the fields that a scenario needs are kept. [`WorkloadImporter::finish`]
//! then links pods to their owners. It also links workloads to their autoscalers, disruption budgets and volumes.
//!
//! # Admission steps
//!
//! A template without running pods goes through these admission steps:
//!
//! - Helm and Argo CD hooks: hook Jobs and Pods are ignored unless a dump shows them running. So are other hook
//!   workloads that are deleted after a release.
//! - RuntimeClass: adds its overhead, node selector and tolerations.
//! - Istio: `istio-injection=enabled`, `istio.io/rev` or the pod label `sidecar.istio.io/inject` adds a proxy with
//!   requests of 100m and 128Mi and limits of 2 cores and 1Gi. Any `sidecar.istio.io/proxyCPU`-style annotation
//!   replaces all four.
//! - Linkerd: `linkerd.io/inject` on the pod or Namespace adds a proxy with the resources of the
//!   `config.linkerd.io/proxy-*` annotations, and by default none.
//! - LimitRange: applies default requests and limits. A pod that violates `min`, `max` or `maxLimitRequestRatio` is a
//!   defect, and is still simulated.

mod addresses;
mod affinity;
mod autoscaling;
mod bare_pods;
mod buffered_diagnostics;
mod container_history;
mod containers;
mod disruption_budgets;
mod field_cursor;
mod jobs;
mod lifecycle;
mod limit_ranges;
mod namespaces;
mod network_policies;
mod node_autoscaler;
mod node_constraints;
mod node_features;
mod node_pressure;
mod observed_pods;
mod operators;
mod pod;
mod pod_health;
mod pod_sets;
mod pod_templates;
mod priority_classes;
mod quotas;
mod registry;
mod release_hooks;
mod resources;
mod scenario_tables;
mod selectors;
mod service_selectors;
mod serving_daemon_sets;
mod sidecar_injection;
mod software;
mod storage;
mod timestamps;
mod traffic;
mod traffic_settings;
mod update_strategy;
mod workload_health;

#[cfg(test)]
mod tests;

use super::cluster::ExternalHost;
use crate::tables::diagnostics::{Diagnostics, Impact};
use crate::tables::table_builder::Table;
use crate::text::yaml::{Node, parse_fragment};
pub use addresses::AddressFinder;
use addresses::AddressResolver;
pub(crate) use addresses::{is_data_mount, names_a_host};
use autoscaling::PodAutoscalers;
use bare_pods::BarePods;
use buffered_diagnostics::{BufferedDiagnostics, display_name};
use disruption_budgets::DisruptionBudgets;
use field_cursor::FieldCursor;
use jobs::JobImporter;
pub(crate) use node_pressure::evicted_for;
pub(crate) use operators::has_unknown_pods;
use pod::Pod;
pub(crate) use pod::REVISION_LABELS;
use pod_health::UnreadyPod;
pub(crate) use pod_health::known_detail;
pub(crate) use pod_sets::{PodSet, WorkloadAddress, is_template_label};
use pod_templates::PodTemplateContext;
use priority_classes::PriorityClasses;
use quotas::Quotas;
use registry::{
    CreationSortKey, Workload, WorkloadKey, WorkloadKind, WorkloadRegistry, WorkloadSource, controller_reference,
};
use std::path::Path;
pub(crate) use timestamps::epoch_seconds;
pub use traffic::trim_istio_config;
pub(crate) use traffic::{RouteSummary, RouteTarget, Routes, is_sticky_annotation};
use update_strategy::WorkloadRefRollouts;
use workload_health::WorkloadHealth;

/// The workload objects imported so far.
#[derive(Debug, Default)]
pub(crate) struct WorkloadImporter {
    registry: WorkloadRegistry,
    bare_pods: BarePods,
    health: WorkloadHealth,
    autoscalers: PodAutoscalers,
    disruption_budgets: DisruptionBudgets,
    quotas: Quotas,
    network_policies: network_policies::NetworkPolicies,
    workload_ref_rollouts: WorkloadRefRollouts,
    pod_identities: node_features::PodIdentities,
    priority_classes: PriorityClasses,
    templates: PodTemplateContext,
    job_run_times: JobImporter,
    traffic: traffic::TrafficImporter,
    address_resolver: AddressResolver,
    expander_configs: node_autoscaler::PriorityExpanderConfigs,
    flow_schemas: node_autoscaler::FlowSchemas,
}

/// The supported kinds, each with its API groups. The group is checked because a custom resource may reuse a kind name.
/// The core group is `""`.
const WORKLOAD_KINDS: [(&str, &[&str]); 16] = [
    ("Deployment", &["apps", "extensions"]),
    ("StatefulSet", &["apps"]),
    ("DaemonSet", &["apps", "extensions"]),
    ("ReplicaSet", &["apps", "extensions"]),
    ("ReplicationController", &[""]),
    ("Rollout", &["argoproj.io"]),
    ("Pod", &[""]),
    ("Job", &["batch"]),
    ("CronJob", &["batch"]),
    ("HorizontalPodAutoscaler", &["autoscaling"]),
    ("ScaledObject", &["keda.sh"]),
    ("PodDisruptionBudget", &["policy"]),
    ("ResourceQuota", &[""]),
    ("PriorityClass", &["scheduling.k8s.io"]),
    ("Namespace", &[""]),
    ("CapacityBuffer", &["autoscaling.x-k8s.io"]),
];

/// The kinds that are needed to resolve the host names in a pod's environment variables, arguments and mounted files.
const HOST_RESOLUTION_KINDS: [(&str, &[&str]); 2] = [("ConfigMap", &[""]), ("Service", &[""])];

/// The DaemonSets that every simulated cluster has.
const BUILT_IN_DAEMON_SETS: [&str; 2] = ["aws-node", "kube-proxy"];

impl WorkloadImporter {
    /// Imports an object if it is a workload or configures one. Returns false for any other object.
    pub fn import_object(&mut self, file: u32, object: &Node, diagnostics: &mut Diagnostics) -> bool {
        self.record_readings(file, object);
        let object = FieldCursor::new(file, object);
        let kind = object.text("kind").unwrap_or_default();
        self.traffic.released_objects.record(kind, object);
        self.network_policies.record(kind, object);
        self.pod_identities.record_object(object.node);
        if self.templates.import(kind, object, diagnostics) || self.flow_schemas.import_object(object) {
            return true;
        }
        if matches_kind_and_group(&HOST_RESOLUTION_KINDS, kind, object) {
            self.address_resolver.record(kind, object);
            self.expander_configs.record(kind, object);
        }
        if self.traffic.import(kind, object, diagnostics) {
            return true;
        }
        if !matches_kind_and_group(&WORKLOAD_KINDS, kind, object) {
            return false;
        }
        let namespace =
            object.text("metadata.namespace").filter(|name| !name.is_empty()).unwrap_or("default").to_owned();
        let name = object.text("metadata.name").or(object.text("metadata.generateName")).unwrap_or_default();
        let name = name.trim_end_matches('-').to_owned();
        match kind {
            "Pod" => self.import_pod(object, namespace, name),
            "Job" => {
                self.health.record_job(&namespace, &name, object);
                self.job_run_times.import_job(&mut self.registry, object, namespace, name);
            }
            "CronJob" => jobs::import_cron_job(&mut self.registry, object, namespace, name),
            "HorizontalPodAutoscaler" | "ScaledObject" => self.autoscalers.import_object(kind, namespace, name, object),
            "PodDisruptionBudget" => self.disruption_budgets.import_object(namespace, name, object),
            "ResourceQuota" => self.quotas.import_object(namespace, name, object, diagnostics),
            "Rollout" if object.at("spec.workloadRef").is_some() => {
                self.workload_ref_rollouts.import(namespace, name, object)
            }
            "PriorityClass" => {
                self.quotas.record_priority_class(&name, object);
                self.priority_classes.import_object(name, object);
            }
            "CapacityBuffer" => diagnostics.add_unmodelled_with_impact(Impact::Warn, kind, object.line()),
            "Namespace" => {}
            _ => match object.at("spec.template") {
                Some(template) => self.import_controller(kind, (object, template), namespace, name),
                None => diagnostics.add_unmodelled_with_impact(
                    Impact::Gap,
                    format!("{kind} without a template"),
                    object.line(),
                ),
            },
        }
        true
    }

    /// Records the time and the memory that a Node or PodMetrics object states.
    pub fn record_readings(&mut self, file: u32, object: &Node) {
        let time = container_history::latest_time(FieldCursor::new(file, object));
        let clock = &mut self.templates.clock;
        (clock.latest, clock.is_current) = (clock.latest.max(time), clock.is_current || time.is_some());
        self.templates.node_pressure.record_memory(FieldCursor::new(file, object));
    }

    /// Returns the time of the dump, in seconds since 1970, if its nodes or metrics show it.
    pub fn time_of_dump(&self) -> Option<i64> {
        if self.templates.clock.is_current { self.templates.clock.latest } else { None }
    }

    /// Records whether an eksctl file enables EKS Auto Mode, and the zones of its subnets.
    pub fn record_eksctl_file(&mut self, text: &str) {
        for root in parse_fragment(Path::new(""), text, 0).map(|read| read.roots).unwrap_or_default() {
            self.traffic.entry_points.record_eksctl_file(&root);
            self.pod_identities.record_eksctl_file(&root);
        }
    }

    /// Imports a Deployment, StatefulSet, DaemonSet or similar controller.
    fn import_controller(
        &mut self,
        kind: &str,
        (object, template): (FieldCursor<'_>, FieldCursor<'_>),
        namespace: String,
        name: String,
    ) {
        let replicas = object.count("spec.replicas");
        if kind == "ReplicaSet"
            && let Some((_, owner)) = controller_reference(object)
        {
            let key =
                WorkloadKey { namespace: namespace.clone(), kind: WorkloadKind::Deployment, name: owner.to_owned() };
            let pod = Pod::read(template, &namespace, BufferedDiagnostics::new(key.display_name()));
            return self.registry.add_replica_set(key, replicas.unwrap_or(1), CreationSortKey::read(object), pod);
        }
        let key = WorkloadKey {
            kind: match kind {
                "StatefulSet" => WorkloadKind::StatefulSet,
                "DaemonSet" => WorkloadKind::DaemonSet,
                _ => WorkloadKind::Deployment,
            },
            namespace,
            name,
        };
        self.health.record_controller(&key, object);
        if is_built_in_daemon_set(&key) {
            return;
        }
        let mut pod = Pod::read(
            template,
            &key.namespace,
            BufferedDiagnostics::new(display_name(kind, &key.namespace, &key.name)),
        );
        // Messages cite the line of the workload object, not that of its pod template.
        pod.scenario_table = pod.scenario_table.with_line(object.line());
        // Argo Rollouts adds these labels to the pods of the revision that is in use, and Services may select them.
        for path in ["spec.strategy.canary.stableMetadata.labels", "spec.strategy.blueGreen.activeMetadata.labels"] {
            pod.labels.extend(object.string_map(path));
        }
        update_strategy::read_update_strategy(kind, object, &mut pod);
        pod.volumes.read_claim_templates(object);
        self.registry.add(key, Workload { source: WorkloadSource::Manifest, replicas, pod });
    }

    /// Imports a pod, unless it has finished or is terminating.
    fn import_pod(&mut self, object: FieldCursor<'_>, namespace: String, name: String) {
        let is_finished = matches!(object.text("status.phase"), Some("Succeeded" | "Failed"));
        if is_finished && object.text("status.reason") == Some("Evicted") {
            let workload = observed_pods::workload_of(object, &namespace);
            workload.into_iter().for_each(|key| self.templates.node_pressure.record_eviction(key, object));
        }
        if is_finished {
            return;
        }
        let is_terminating = object.at("metadata.deletionTimestamp").is_some();
        match observed_pods::workload_of(object, &namespace) {
            Some(key) if is_terminating => {
                return self.health.record_pod(key, object.line(), Some(UnreadyPod::read_terminating(object)));
            }
            Some(key) if is_built_in_daemon_set(&key) => {
                self.health.record_pod(key, object.line(), UnreadyPod::read(object))
            }
            None if is_terminating => return,
            _ => {}
        }
        match controller_reference(object) {
            Some(_) => self.templates.observed_pods.import_pod(object, &namespace),
            None => self.bare_pods.import_pod(object, namespace, name),
        }
    }

    /// Writes the imported workloads to the scenario, under `deployments`, `jobs`, `daemon_sets`, `autoscaler` and
    /// related keys. Returns the hosts outside the cluster that appear in the workloads' configuration, a summary of each
    /// workload, and the routes.
    pub(crate) fn finish(
        mut self,
        scenario: &mut Table,
        diagnostics: &mut Diagnostics,
    ) -> (Vec<ExternalHost>, Vec<PodSet>, Routes) {
        self.workload_ref_rollouts.replace_referenced_deployments(&mut self.registry, diagnostics);
        self.templates.add_inferred_workloads(&mut self.registry, &mut self.disruption_budgets, diagnostics);
        self.traffic.entry_points.detect_auto_mode_in_cluster(scenario);
        for (file, object) in self.traffic.entry_points.generated_objects(&self.registry, diagnostics) {
            self.import_object(file, &object, diagnostics);
        }
        self.bare_pods.finish(&mut self.registry);
        self.job_run_times.finish(&mut self.registry);
        let serving = serving_daemon_sets::add_serving_workloads(&mut self.registry, &self.traffic);
        self.registry.assign_unique_names();
        serving_daemon_sets::link_to_daemon_sets(&mut self.registry, &serving);
        let claims = self.templates.finish(&mut self.registry, diagnostics);
        container_history::write_add_ons(
            &self.templates.observed_pods.restarted_add_ons,
            self.templates.clock.latest,
            scenario,
        );
        software::write_keys(&mut self.registry, &self.address_resolver, &self.traffic, diagnostics);
        for (key, workload) in &mut self.registry.workloads {
            self.priority_classes.resolve_pod_priority(&mut workload.pod);
            self.traffic.apply_irsa_credentials(key, workload);
            self.pod_identities.apply(key, workload);
            traffic_settings::resolve_backend_addresses(key, &mut workload.pod, &self.address_resolver);
        }
        self.health.report(&self.registry, self.templates.clock, diagnostics);
        self.autoscalers.apply(&mut self.registry, diagnostics);
        let budgets = self.disruption_budgets.finish(&mut self.registry, diagnostics);
        let pod_sets = pod_sets::summarize(&self.registry);
        node_autoscaler::move_autoscalers_to_scenario(
            &mut self.registry,
            &self.templates.namespaces,
            &self.expander_configs,
            &self.flow_schemas,
            scenario,
            diagnostics,
        );
        let pod_sets = pod_sets::with_scenario_names(pod_sets, &self.registry);
        self.network_policies.report(&pod_sets, diagnostics);
        affinity::write(&mut self.registry, &self.templates.namespaces, diagnostics);
        let routes = self.traffic.routes();
        self.traffic.released_objects.link(&routes);
        self.traffic.write_webhooks(&self.registry, scenario, diagnostics);
        let (hosts, routes) = scenario_tables::write_workloads(
            self.registry,
            &self.traffic,
            &self.address_resolver,
            scenario,
            diagnostics,
        );
        for (list, tables) in
            [("volume_claims", claims), ("disruption_budgets", budgets), ("resource_quotas", self.quotas.finish())]
        {
            scenario.set_table_list(list, tables.first().map(Table::line).unwrap_or_default(), tables);
        }
        (hosts, pod_sets, routes)
    }
}

fn matches_kind_and_group(kinds: &[(&str, &[&str])], kind: &str, object: FieldCursor<'_>) -> bool {
    let group = object.text("apiVersion").map(|version| version.split_once('/').map_or("", |(group, _)| group));
    let known = kinds.iter().find(|(known, _)| *known == kind);
    known.is_some_and(|(_, groups)| group.is_none_or(|group| groups.contains(&group)))
}

fn is_built_in_daemon_set(key: &WorkloadKey) -> bool {
    key.kind == WorkloadKind::DaemonSet
        && key.namespace == "kube-system"
        && BUILT_IN_DAEMON_SETS.contains(&key.name.as_str())
}
