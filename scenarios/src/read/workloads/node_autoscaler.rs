//! Imports the Deployment of the Cluster Autoscaler or Karpenter. A scenario describes these controllers in its
//! `autoscaler` table, not as ordinary workloads.
//!
//! # Settings and expanders
//!
//! Of Karpenter's settings, the importer reads `BATCH_IDLE_DURATION`, `BATCH_MAX_DURATION`, `ENABLE_ZONAL_SHIFT`,
//! `PREFERENCE_POLICY`, the default constraints of `SCHEDULER_CONFIG`, and the `NodeRepair` and
//! `SpotToSpotConsolidation` feature gates.
//!
//! The Cluster Autoscaler's `--expander` may be a chain such as `priority,least-waste`. The priority expander reads the
//! ConfigMap `cluster-autoscaler-priority-expander`, or the Helm value `expanderPriorities`. Its patterns are matched
//! against the names below. A group that none matches ranks last, with a warning.
//! `--set autoscaler.priorities.GROUP=50` overrides the result.
//!
//! | Node group | Assumed name of its Auto Scaling group |
//! | --- | --- |
//! | Managed | `eks-NAME-UUID` |
//! | Self-managed | `eksctl-CLUSTER-nodegroup-NAME-NodeGroup-ID`, or just `NAME` if it does not come from eksctl |

mod flow_schemas;
mod priority_expander;
mod scheduler_config;
mod settings;

use super::affinity;
use super::field_cursor::FieldCursor;
use super::namespaces::Namespaces;
use super::registry::{Workload, WorkloadKey, WorkloadKind, WorkloadRegistry};
use crate::known::known_software::strip_image_tag;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
pub(super) use flow_schemas::FlowSchemas;
pub(super) use priority_expander::PriorityExpanderConfigs;
use settings::Setting;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;

/// The image and settings of a pod's main container. They are used to recognize and configure the Cluster Autoscaler
/// and Karpenter.
#[derive(Debug, Default)]
pub(super) struct AutoscalerContainerSettings {
    image: String,
    /// The container's command-line flags. For Karpenter, the list also holds the environment variables. It is empty
    /// unless the image or the workload name contains `cluster-autoscaler` or `karpenter`.
    settings: Vec<Setting>,
    /// The effective `dnsPolicy` of an autoscaler's pod, if the pod sets a policy or uses the host network.
    dns_policy: Option<(String, Line)>,
    service_account: Option<String>,
}

impl AutoscalerContainerSettings {
    /// Reads the image and settings of the main container, whose name is `main`. `owner` is the workload's display
    /// name.
    pub fn read(spec: FieldCursor<'_>, main: &str, owner: &str) -> AutoscalerContainerSettings {
        let named = spec.items("containers").find(|container| container.text("name") == Some(main));
        let Some(container) = named.or(spec.items("containers").next()) else {
            return AutoscalerContainerSettings::default();
        };
        let image = container.text("image").unwrap_or_default().to_owned();
        let mentions = |word: &str| image.contains(word) || owner.contains(word);
        let settings = if mentions("cluster-autoscaler") {
            Setting::read_flags(container)
        } else if mentions("karpenter") {
            Setting::read_environment(container).into_iter().chain(Setting::read_flags(container)).collect()
        } else {
            return AutoscalerContainerSettings { image, ..AutoscalerContainerSettings::default() };
        };
        let service_account = spec.text("serviceAccountName").map(str::to_owned);
        AutoscalerContainerSettings { image, settings, dns_policy: dns_policy(spec), service_account }
    }
}

/// Returns the pod's effective `dnsPolicy`. On the host network, `ClusterFirst` acts like `Default`, which uses the
/// node's resolver. Follows the kubelet's `getPodDNSType`.
fn dns_policy(spec: FieldCursor<'_>) -> Option<(String, Line)> {
    let line = spec.get("dnsPolicy").unwrap_or(spec).line();
    match spec.text("dnsPolicy") {
        None | Some("ClusterFirst") if spec.is_true("hostNetwork") => Some(("Default".to_owned(), line)),
        policy => Some((policy?.to_owned(), line)),
    }
}

/// Removes the Deployments of the Cluster Autoscaler and Karpenter from `registry`, and writes them to the scenario
/// tables `autoscaler` and `second_autoscaler`. An autoscaler with zero replicas is dropped.
pub(super) fn move_autoscalers_to_scenario(
    registry: &mut WorkloadRegistry,
    namespaces: &Namespaces,
    expander_configs: &PriorityExpanderConfigs,
    flow_schemas: &FlowSchemas,
    scenario: &mut Table,
    diagnostics: &mut Diagnostics,
) {
    let as_autoscaler =
        |(key, workload): (&WorkloadKey, &Workload)| Some((key.clone(), autoscaler_kind(key, workload)?));
    let found: Vec<(WorkloadKey, &'static str)> = registry.workloads.iter().filter_map(as_autoscaler).collect();
    let mut tables: SortedMap<&str, Table> = SortedMap::new();
    for (key, kind) in found {
        let Some(workload) = registry.workloads.remove(&key) else { continue };
        if workload.replicas == Some(0) {
            continue;
        }
        let mut workload = write_scheduling_constraints(&key, workload, namespaces, diagnostics);
        if tables.contains_key(kind) {
            let line = workload.pod.scenario_table.line();
            workload.pod.diagnostics.warn(
                DiagnosticKind::Approximation,
                line,
                format!("a second {kind} is not simulated"),
            );
        } else {
            write_dns_policy_and_flow_schema(&key, &mut workload, flow_schemas);
            tables.insert(kind, build_autoscaler_table(&key, kind, &mut workload, expander_configs, scenario));
        }
        workload.pod.diagnostics.flush_to(diagnostics);
    }
    match tables.remove("karpenter") {
        // The NodePool importer may already have written an `autoscaler` table with Karpenter's defaults. Replace that
        // table with the settings of the real Deployment.
        Some(karpenter) => {
            scenario.remove("autoscaler");
            scenario.set_subtable("autoscaler", karpenter);
        }
        None => note_assumed_karpenter(scenario, diagnostics),
    }
    if let Some(table) = tables.remove("cluster-autoscaler") {
        scenario.set_subtable(if scenario.has("autoscaler") { "second_autoscaler" } else { "autoscaler" }, table);
    }
}

/// Writes an autoscaler's affinity terms and topology spread constraints as tables with full label selectors.
///
/// Shorthand keys such as `pod_affinity` refer to a workload by its name in `deployments`, but the autoscaler is not in
/// that list, so it cannot use them. [`affinity::write`] never uses shorthand keys for a DaemonSet, so this function
/// passes the autoscaler as a DaemonSet.
fn write_scheduling_constraints(
    key: &WorkloadKey,
    workload: Workload,
    namespaces: &Namespaces,
    diagnostics: &mut Diagnostics,
) -> Workload {
    let mut registry = WorkloadRegistry::default();
    registry.workloads.insert(WorkloadKey { kind: WorkloadKind::DaemonSet, ..key.clone() }, workload);
    affinity::write(&mut registry, namespaces, diagnostics);
    registry.workloads.into_values().next().expect("the registry holds the workload that was just inserted")
}

/// Writes an autoscaler's `dns_policy`. Also sets `lease_flow_schema` if a FlowSchema gives priority to the
/// autoscaler's leader election requests.
fn write_dns_policy_and_flow_schema(key: &WorkloadKey, workload: &mut Workload, flow_schemas: &FlowSchemas) {
    let pod = &mut workload.pod;
    match pod.main_container_settings.dns_policy.as_ref().map(|(policy, line)| (policy.as_str(), *line)) {
        Some(("Default", line)) => _ = pod.scenario_table.set_text("dns_policy", line, "Default"),
        None | Some(("ClusterFirst" | "ClusterFirstWithHostNet", _)) => {}
        Some((_, line)) => pod.diagnostics.warn(
            DiagnosticKind::Assumption,
            line,
            "its name servers are not read, so it is assumed to need cluster DNS",
        ),
    }
    if flow_schemas.prioritizes_lease_requests(&key.namespace, pod.main_container_settings.service_account.as_deref()) {
        let line = pod.scenario_table.line();
        pod.scenario_table.set_flag("lease_flow_schema", line, true);
    }
}

fn build_autoscaler_table(
    key: &WorkloadKey,
    kind: &str,
    workload: &mut Workload,
    expander_configs: &PriorityExpanderConfigs,
    scenario: &mut Table,
) -> Table {
    let line = workload.pod.scenario_table.line();
    let mut table = std::mem::replace(&mut workload.pod.scenario_table, Table::new(line));
    table.set_text("kind", line, kind).set_integer("replicas", line, workload.replicas.unwrap_or(1));
    if key.namespace != "kube-system" {
        table.set_text("namespace", line, &key.namespace);
    }
    let apply =
        if kind == "karpenter" { settings::apply_karpenter_settings } else { settings::apply_cluster_autoscaler_flags };
    apply(&workload.pod.main_container_settings.settings, &mut table, scenario, &mut workload.pod.diagnostics);
    if kind == "cluster-autoscaler" {
        let namespace = settings::config_map_namespace(&workload.pod.main_container_settings.settings, &key.namespace);
        expander_configs.write_priority_patterns(namespace, &mut table, &mut workload.pod.diagnostics);
    }
    match workload.pod.requests.oom_threshold_bytes.filter(|limit| *limit > 0) {
        Some(limit) => _ = table.set_text("memory_limit", line, crate::text::quantity::show_memory(limit >> 20)),
        None => table.remove("memory_limit"),
    }
    table.normalize_for_list("autoscaler").0
}

/// Reports that a default Karpenter installation is assumed, if the input has NodePools but no Karpenter Deployment.
/// The message is a warning if the input is a cluster dump, because a dump should contain the Deployment.
fn note_assumed_karpenter(scenario: &Table, diagnostics: &mut Diagnostics) {
    let Some(implied) = scenario.get("autoscaler").filter(|table| table.text("kind") == Some("karpenter")) else {
        return;
    };
    let text = "the input has no running Karpenter Deployment, so the Helm chart's defaults are assumed: 2 replicas with 1 \
         CPU and 1Gi each, on the node groups";
    match scenario.has("observed_nodes") {
        true => diagnostics.warn(DiagnosticKind::Assumption, implied.line, "Karpenter", text),
        false => diagnostics.note_assumption(implied.line, "Karpenter", text),
    }
}

/// Identifies a node autoscaler by its image or its name.
fn autoscaler_kind(key: &WorkloadKey, workload: &Workload) -> Option<&'static str> {
    let image = strip_image_tag(&workload.pod.main_container_settings.image);
    let is_cluster_autoscaler = |name: &str| name == "cluster-autoscaler" || name.starts_with("cluster-autoscaler-a");
    match key.kind {
        WorkloadKind::Deployment if image.ends_with("karpenter/controller") || key.name == "karpenter" => {
            Some("karpenter")
        }
        WorkloadKind::Deployment if image.rsplit('/').next().is_some_and(is_cluster_autoscaler) => {
            Some("cluster-autoscaler")
        }
        WorkloadKind::Deployment if key.name == "cluster-autoscaler" => Some("cluster-autoscaler"),
        _ => None,
    }
}
