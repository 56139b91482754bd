//! Translates the flags of the Cluster Autoscaler and the settings of Karpenter into simulation parameters and scenario
//! keys. Settings that are not simulated cause a warning.

use super::super::buffered_diagnostics::BufferedDiagnostics;
use super::super::field_cursor::FieldCursor;
use super::scheduler_config::parse_default_spread_constraints;
use crate::resolve::scenario::autoscaler::expanders::EXPANDERS;
use crate::resolve::scenario::autoscaler::parse_min_max;
use crate::resolve::scenario::node_group_discovery::parse_nodes_flag;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Line, Node};
use crate::text::typed_quantity::is_informal_duration;
use sim_eks::Parameters;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::duration_text::parse_compact_duration;

/// The Cluster Autoscaler flags that map to a simulation parameter, each with the parameter's name. Source:
/// kubernetes/autoscaler, cluster-autoscaler/FAQ.md.
const PARAMETER_FLAGS: [(&str, &str); 25] = [
    ("scan-interval", "scan_interval"),
    ("frequent-loops-enabled", "frequent_loops"),
    ("new-pod-scale-up-delay", "new_pod_scale_up_delay"),
    ("max-node-provision-time", "max_node_provision_time"),
    ("initial-node-group-backoff-duration", "initial_backoff"),
    ("max-node-group-backoff-duration", "max_backoff"),
    ("node-group-backoff-reset-timeout", "backoff_reset"),
    ("ok-total-unready-count", "ok_total_unready_count"),
    ("max-total-unready-percentage", "max_total_unready_share"),
    ("scale-down-utilization-threshold", "scale_down_utilization_threshold"),
    ("scale-down-unneeded-time", "scale_down_unneeded_time"),
    ("scale-down-unready-time", "scale_down_unready_time"),
    ("scale-down-delay-after-add", "scale_down_delay_after_add"),
    ("scale-down-delay-after-delete", "scale_down_delay_after_delete"),
    ("scale-down-delay-after-failure", "scale_down_delay_after_failure"),
    ("scale-down-non-empty-candidates-count", "scale_down_non_empty_candidates"),
    ("max-empty-bulk-delete", "max_empty_bulk_delete"),
    ("max-scale-down-parallelism", "max_empty_bulk_delete"),
    ("max-drain-parallelism", "max_drain_parallelism"),
    ("node-delete-delay-after-taint", "node_delete_delay_after_taint"),
    ("max-pod-eviction-time", "max_pod_eviction_time"),
    ("max-graceful-termination-sec", "max_graceful_termination"),
    ("unremovable-node-recheck-timeout", "unremovable_node_recheck"),
    ("leader-elect-lease-duration", "lease_duration"),
    ("leader-elect-retry-period", "retry_period"),
];

/// Boolean flags of the Cluster Autoscaler and their keys in a scenario.
const BOOLEAN_FLAGS: [(&str, &str); 6] = [
    ("leader-elect", "leader_election"),
    ("scale-down-enabled", "scale_down"),
    ("ignore-daemonsets-utilization", "ignore_daemonsets_utilization"),
    ("skip-nodes-with-local-storage", "skip_nodes_with_local_storage"),
    ("skip-nodes-with-system-pods", "skip_nodes_with_system_pods"),
    ("balance-similar-node-groups", "balance_similar_node_groups"),
];

/// Flags that do not affect a simulation.
const IRRELEVANT_FLAGS: [&str; 16] = [
    "v",
    "vmodule",
    "logtostderr",
    "stderrthreshold",
    "logging-format",
    "address",
    "profiling",
    "cloud-provider",
    "cloud-config",
    "cluster-name",
    "namespace",
    "aws-use-static-instance-list",
    "write-status-configmap",
    "status-config-map-name",
    "emit-per-nodegroup-metrics",
    "leader-elect-resource-lock",
];

/// The Cluster Autoscaler expanders that are not simulated. They depend on a pricing model or on an external gRPC
/// server.
const UNSIMULATED_EXPANDERS: [&str; 2] = ["price", "grpc"];

/// The flags that select node groups.
const NODE_GROUP_FLAGS: [&str; 2] = ["node-group-auto-discovery", "nodes"];

/// A command-line flag or an environment variable of an autoscaler's container. A flag's name is stored without the
/// leading dashes.
#[derive(Debug)]
pub(in crate::read::workloads) struct Setting {
    name: String,
    /// The value, or `None` if it comes from a ConfigMap or a Secret.
    value: Option<String>,
    line: Line,
}

impl Setting {
    /// Parses a container's flags in the forms `--name=value`, `--name value` and `--name`.
    pub fn read_flags(container: FieldCursor<'_>) -> Vec<Setting> {
        let mut flags: Vec<Setting> = Vec::new();
        let mut takes_value = false;
        for item in container.items("command").chain(container.items("args")) {
            for word in item.node.text().unwrap_or_default().split_whitespace().filter(|word| *word != "\\") {
                if let Some(flag) = word.strip_prefix("--") {
                    let (name, value) = flag.split_once('=').unwrap_or((flag, "true"));
                    flags.push(Setting { name: name.to_owned(), value: Some(value.to_owned()), line: item.line() });
                } else if let Some(last) = flags.last_mut().filter(|_| takes_value) {
                    last.value = Some(word.to_owned());
                }
                takes_value = word.starts_with("--") && !word.contains('=');
            }
        }
        flags
    }

    /// Reads a container's environment variables.
    pub fn read_environment(container: FieldCursor<'_>) -> Vec<Setting> {
        let variable = |item: FieldCursor<'_>| {
            let value = item.get("value").map(|value| value.node.as_string());
            let value = value.or_else(|| item.node.peek("valueFrom").is_none().then(String::new));
            Some(Setting { name: item.text("name")?.to_owned(), value, line: item.line() })
        };
        container.items("env").filter_map(variable).collect()
    }

    fn text(&self) -> &str {
        self.value.as_deref().unwrap_or_default()
    }

    fn as_bool(&self) -> Option<bool> {
        match self.text().to_ascii_lowercase().as_str() {
            "true" | "t" | "1" => Some(true),
            "false" | "f" | "0" => Some(false),
            _ => None,
        }
    }
}

/// Applies the flags of the Cluster Autoscaler to its table and to the scenario's parameters.
pub(super) fn apply_cluster_autoscaler_flags(
    flags: &[Setting],
    table: &mut Table,
    scenario: &mut Table,
    remarks: &mut BufferedDiagnostics,
) {
    let mut ignored: Vec<&Setting> = Vec::new();
    for (index, flag) in flags.iter().enumerate() {
        let (name, value, line) = (flag.name.as_str(), flag.text(), flag.line);
        // If a flag is repeated, its last value applies. The flags that select node groups are cumulative, so they are
        // applied after this loop.
        if IRRELEVANT_FLAGS.contains(&name)
            || NODE_GROUP_FLAGS.contains(&name)
            || flags[index + 1..].iter().any(|later| later.name == name)
        {
            continue;
        }
        let find = |known: &[(&str, &'static str)]| known.iter().find(|(flag, _)| *flag == name).map(|(_, key)| *key);
        let is_applied = match (name, find(&PARAMETER_FLAGS), find(&BOOLEAN_FLAGS)) {
            (_, Some(parameter), _) => {
                set_parameter(scenario, &format!("cluster_autoscaler.{parameter}"), &parameter_value(name, value), line)
            }
            (_, _, Some(key)) => flag.as_bool().map(|enabled| table.set_flag(key, line, enabled)).is_some(),
            ("leader-elect-renew-deadline", ..) => {
                // The renew deadline has no simulation parameter. Validate it as a lease duration, which has the same
                // syntax.
                let is_valid = !is_informal_duration(value)
                    && Parameters::default().set("cluster_autoscaler.lease_duration", value).is_ok();
                is_valid.then(|| table.set_text("renew_deadline", line, value)).is_some()
            }
            ("max-nodes-total", ..) => value.parse().map(|max| table.set_integer("max_nodes_total", line, max)).is_ok(),
            ("expendable-pods-priority-cutoff", ..) => {
                value.parse::<i32>().map(|_| table.set_text("expendable_pods_priority_cutoff", line, value)).is_ok()
            }
            ("max-nodes-per-scaleup", ..) => value
                .parse::<u64>()
                .map(|max| table.set_integer("max_nodes_per_scaleup", line, max.min(1_000_000)))
                .is_ok(),
            ("cores-total" | "memory-total", ..) => {
                parse_min_max(value).map(|_| table.set_text(&name.replace('-', "_"), line, value)).is_some()
            }
            ("blocking-system-pod-distruption-timeout", ..) => {
                parse_compact_duration(value).map(|_| table.set_text("system_pod_timeout", line, value)).is_some()
            }
            ("expander", ..) => apply_expander(flag, table, remarks),
            _ => false,
        };
        ignored.extend((!is_applied).then_some(flag));
    }
    ignored.extend(apply_node_group_flags(flags, table));
    warn_about_ignored_settings(&ignored, "--", remarks);
}

/// Applies the flags `--node-group-auto-discovery` and `--nodes`. Returns the flags that have an invalid value. If any
/// value is invalid, no flag is applied, and the Cluster Autoscaler is assumed to manage every node group.
fn apply_node_group_flags<'f>(flags: &'f [Setting], table: &mut Table) -> Vec<&'f Setting> {
    let (mut entries, mut invalid) = (Vec::new(), Vec::new());
    for flag in flags.iter().filter(|flag| NODE_GROUP_FLAGS.contains(&flag.name.as_str())) {
        let value = flag.text().trim_matches(['"', '\'']);
        match (flag.name.as_str(), value.strip_prefix("asg:tag=").filter(|tags| !tags.is_empty())) {
            ("nodes", _) if parse_nodes_flag(value).is_some() => entries.push(("nodes", flag.line, value)),
            ("nodes", _) | (_, None) => invalid.push(flag),
            (_, Some(tags)) => {
                entries.extend(
                    tags.split(',').filter(|tag| !tag.is_empty()).map(|tag| ("discovery_tags", flag.line, tag)),
                );
            }
        }
    }
    if !invalid.is_empty() {
        return invalid;
    }
    // No flag selects a node group. If `--cloud-provider` is present, assume that the manifest shows the complete
    // command line, so the Cluster Autoscaler manages no node groups.
    if let Some(provider) = flags.iter().find(|flag| flag.name == "cloud-provider").filter(|_| entries.is_empty()) {
        table.set("discovery_tags", provider.line, Node::List(Vec::new()));
    }
    entries.into_iter().for_each(|(key, line, text)| _ = table.append_to_text_list(key, line, text));
    Vec::new()
}

/// Converts a flag's value to the unit of its parameter.
fn parameter_value(flag: &str, value: &str) -> String {
    match (flag, value.parse::<f64>()) {
        ("max-total-unready-percentage", Ok(percent)) => (percent / 100.0).to_string(),
        ("max-graceful-termination-sec", _) => format!("{value}s"),
        _ => value.to_owned(),
    }
}

/// Writes the list of expanders in `--expander`, and leaves out the expanders that are not simulated. Returns false if
/// the list has an unknown name.
fn apply_expander(flag: &Setting, table: &mut Table, remarks: &mut BufferedDiagnostics) -> bool {
    let names: Vec<&str> = flag.text().split(',').collect();
    let (simulated, others): (Vec<&str>, Vec<&str>) =
        names.iter().copied().partition(|name| EXPANDERS.iter().any(|(known, _)| known == name));
    if others.iter().any(|name| !UNSIMULATED_EXPANDERS.contains(name)) {
        return false;
    }
    // The Cluster Autoscaler's `Factory.Build` rejects a list that repeats an expander or has another expander after
    // `random`.
    if (1..names.len()).any(|index| names[index - 1] == "random" || names[..index].contains(&names[index])) {
        let text = "the real Cluster Autoscaler does not start, because --expander repeats a name or continues after \
                    random. The simulated one runs";
        remarks.warn(DiagnosticKind::ControllerCannotStart, flag.line, text);
    }
    for name in others {
        remarks.warn(
            DiagnosticKind::Approximation,
            flag.line,
            format!("the {name} expander is not simulated, so another node group may be scaled up"),
        );
    }
    table.set_text("expander", flag.line, if simulated.is_empty() { "random".to_owned() } else { simulated.join(",") });
    true
}

/// Returns the namespace in which the Cluster Autoscaler looks for ConfigMaps. The value of `--namespace` is unknown if
/// it refers to a variable, or if `ekssim snapshot` has redacted it. In that case, returns `deployment_namespace`.
pub(super) fn config_map_namespace<'a>(flags: &'a [Setting], deployment_namespace: &'a str) -> &'a str {
    match flags.iter().rfind(|flag| flag.name == "namespace").map(Setting::text) {
        Some(namespace) if namespace.starts_with('$') || namespace == "redacted" => deployment_namespace,
        namespace => namespace.unwrap_or("kube-system"),
    }
}

/// Applies the settings of Karpenter. Source: aws/karpenter-provider-aws, reference/settings.md.
pub(super) fn apply_karpenter_settings(
    settings: &[Setting],
    table: &mut Table,
    scenario: &mut Table,
    remarks: &mut BufferedDiagnostics,
) {
    let mut ignored: Vec<&Setting> = Vec::new();
    let mut has_queue = false;
    for setting in settings {
        let (value, line) = (setting.text(), setting.line);
        let is_given = setting.value.as_deref() != Some("");
        let is_applied = match setting.name.to_ascii_uppercase().replace('-', "_").as_str() {
            "BATCH_IDLE_DURATION" => set_parameter(scenario, "karpenter.batch_idle", value, line),
            "BATCH_MAX_DURATION" => set_parameter(scenario, "karpenter.batch_max", value, line),
            "ENABLE_ZONAL_SHIFT" => set_parameter(scenario, "karpenter.zonal_shift", value, line),
            "FEATURE_GATES" => apply_feature_gates(setting, scenario),
            "INTERRUPTION_QUEUE" => {
                has_queue |= is_given;
                true
            }
            "CLUSTER_ENDPOINT" => {
                table.remove("cluster_endpoint");
                table.set_flag("cluster_endpoint", line, is_given);
                true
            }
            "VM_MEMORY_OVERHEAD_PERCENT" => value == "0.075",
            "RESERVED_ENIS" => {
                let enis = value.parse::<u64>().ok().filter(|enis| *enis <= 100);
                table.remove("reserved_enis");
                enis.filter(|enis| *enis > 0).map(|enis| table.set_integer("reserved_enis", line, enis)).is_some()
                    || enis == Some(0)
            }
            "PREFERENCE_POLICY" => apply_policy_setting(table, "preference_policy", ["Respect", "Ignore"], setting),
            "MIN_VALUES_POLICY" => apply_policy_setting(table, "min_values_policy", ["Strict", "BestEffort"], setting),
            "SCHEDULER_CONFIG" if is_given => {
                table.remove("default_topology_spread");
                parse_default_spread_constraints(value, line)
                    .map(|all| table.set_table_list("default_topology_spread", line, all))
                    .is_some()
            }
            "DISABLE_LEADER_ELECTION" if setting.as_bool() == Some(true) => {
                table.remove("leader_election");
                table.set_flag("leader_election", line, false);
                true
            }
            "DISABLE_LEADER_ELECTION" => setting.as_bool().is_some(),
            // The other settings concern logs, ports, credentials and client limits.
            _ => true,
        };
        ignored.extend((!is_applied).then_some(setting));
    }
    // Karpenter cannot start without any settings, so an empty list means that the settings were redacted. In that
    // case, do not conclude that the interruption queue is missing.
    if !settings.is_empty() && !has_queue {
        table.set_flag("interruption_queue", table.line(), false);
    }
    warn_about_ignored_settings(&ignored, "", remarks);
}

/// Applies a Karpenter setting that has two valid values, `default` and `other`. The scenario key `key` is written only
/// for `other`. Returns false if the value is invalid.
fn apply_policy_setting(table: &mut Table, key: &str, [default, other]: [&str; 2], setting: &Setting) -> bool {
    table.remove(key);
    if setting.text() == other {
        table.set_text(key, setting.line, other);
    }
    [default, other].contains(&setting.text())
}

/// Applies the Karpenter feature gates that map to a simulation parameter. The other gates only enable API objects and
/// fields, and the importer reads those even if the gate is off.
fn apply_feature_gates(setting: &Setting, scenario: &mut Table) -> bool {
    let mut gates = setting.text().split(',').filter_map(|gate| gate.trim().split_once('='));
    setting.value.is_some()
        && gates.all(|(gate, value)| match gate {
            "SpotToSpotConsolidation" => set_parameter(scenario, "karpenter.spot_to_spot", value, setting.line),
            "NodeRepair" => set_parameter(scenario, "karpenter.node_repair", value, setting.line),
            _ => true,
        })
}

/// Sets the simulation parameter at `path` in the scenario, unless `value` is its default. Returns false if the value
/// is invalid.
fn set_parameter(scenario: &mut Table, path: &str, value: &str, line: Line) -> bool {
    if is_informal_duration(value) {
        return false;
    }
    let (defaults, mut changed) = (Parameters::default(), Parameters::default());
    // Go accepts the duration `0` without a unit, so also try it as `0s`.
    let mut spellings = [value].into_iter().chain((value == "0").then_some("0s"));
    let Some(value) = spellings.find(|value| changed.set(path, value).is_ok()) else { return false };
    if changed != defaults {
        scenario.set_in_subtable("parameters", path, line, value);
    }
    true
}

fn warn_about_ignored_settings(ignored: &[&Setting], prefix: &str, remarks: &mut BufferedDiagnostics) {
    let Some(first) = ignored.first() else { return };
    let show = |setting: &&Setting| {
        format!("{prefix}{}={}", setting.name, setting.value.as_deref().unwrap_or("(from a reference)"))
    };
    let all: Vec<String> = ignored.iter().map(show).collect();
    remarks.warn(
        DiagnosticKind::Approximation,
        first.line,
        format!("these settings are not simulated, so their defaults apply: {}", all.join(" ")),
    );
}
