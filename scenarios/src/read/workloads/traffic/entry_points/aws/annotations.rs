//! Converts load balancer annotations and attributes to scenario keys.
//!
//! Sources: kubernetes-sigs/aws-load-balancer-controller, docs/guide/{ingress,service}/annotations.md;
//! kubernetes/cloud-provider-aws, pkg/providers/v1/aws.go.

use super::super::settings::{ScenarioKeys, Settings, SettingsReader};
use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::tree::Line;
use sim_kernel::SimDuration;
use std::ops::RangeInclusive;

pub(in crate::read::workloads::traffic::entry_points) const ALB_ANNOTATION_PREFIX: &str = "alb.ingress.kubernetes.io/";
pub(super) const SERVICE_ANNOTATION_PREFIX: &str = "service.beta.kubernetes.io/aws-load-balancer-";

/// The Ingress annotations for a health check's interval, timeout, healthy threshold and unhealthy threshold.
pub(super) const INGRESS_HEALTH_CHECK_ANNOTATIONS: [&str; 4] = [
    "healthcheck-interval-seconds",
    "healthcheck-timeout-seconds",
    "healthy-threshold-count",
    "unhealthy-threshold-count",
];
/// The Service annotations for a health check's interval, timeout, healthy threshold and unhealthy threshold.
pub(super) const SERVICE_HEALTH_CHECK_ANNOTATIONS: [&str; 4] =
    ["healthcheck-interval", "healthcheck-timeout", "healthcheck-healthy-threshold", "healthcheck-unhealthy-threshold"];

/// The default deregistration delay of an NLB, and the default connection draining timeout of a Classic Load Balancer.
/// The importer uses it only if connection termination or connection draining is enabled.
const DEFAULT_DEREGISTRATION_DELAY: SimDuration = SimDuration::from_secs(300);

/// The name prefixes of load balancer annotations and attributes that affect client requests but are not modeled.
const UNMODELLED_SETTING_PREFIXES: [&str; 6] = [
    "stickiness.enabled",
    "load_balancing.algorithm.anomaly_mitigation",
    "target_group_health.",
    "target_health_state.",
    "dns_record.client_routing_policy",
    "client_keep_alive.",
];

/// Splits annotations such as `target-group-attributes`, whose value has the form `a=1,b=2`. Adds one setting for each
/// attribute.
pub(super) fn expand_attribute_lists(mut settings: Settings) -> Settings {
    let lists = settings.iter().filter(|(name, _)| name.contains("attributes"));
    let pairs = lists.flat_map(|(_, (list, line))| {
        let pairs = list.split(',').filter_map(|pair| pair.split_once('='));
        pairs.map(|(key, value)| (key.trim().to_owned(), (value.trim().to_owned(), *line)))
    });
    let pairs: Vec<_> = pairs.collect();
    settings.extend(pairs);
    settings
}

/// Reads the load balancer attributes that a custom resource lists as `key` and `value` pairs. The values of logging
/// attributes are not read, because they contain S3 bucket names.
pub(super) fn read_attribute_list(part: FieldCursor<'_>, path: &str) -> Settings {
    let attribute = |item: FieldCursor<'_>| {
        let key = item.text("key").filter(|key| !key.contains("logs."))?;
        Some((key.to_owned(), (item.text("value")?.to_owned(), item.line())))
    };
    part.items(path).filter_map(attribute).collect()
}

/// Converts the settings of a load balancer to scenario keys. The caller sets `target_type` itself. `kind` is the load
/// balancer type, such as `alb`, and `checks` holds the names of the health check annotations.
pub(super) fn settings_to_scenario_keys(
    kind: &str,
    checks: [&str; 4],
    line: Line,
    reader: &mut SettingsReader<'_>,
) -> ScenarioKeys {
    let mut keys = ScenarioKeys::default();
    copy_seconds_setting(reader, checks[0], "check_interval", 1..=300, &mut keys);
    copy_seconds_setting(reader, checks[1], "check_timeout", 1..=120, &mut keys);
    for (name, key) in [(checks[2], "healthy_threshold"), (checks[3], "unhealthy_threshold")] {
        if let Some((count, line)) = reader.integer(name, 2..=10) {
            keys.set_integer(key, line, count);
        }
    }
    if kind == "alb" {
        add_alb_keys(reader, &mut keys);
    } else {
        add_nlb_or_classic_keys(kind, reader, &mut keys);
    }
    let names = ["cross-zone-load-balancing-enabled", "load_balancing.cross_zone.enabled"];
    let cross_zone =
        names.iter().find_map(|name| reader.one_of(name, &["true", "false", "use_load_balancer_configuration"]));
    if let Some((word @ ("true" | "false"), line)) = cross_zone {
        keys.set_bool("cross_zone", line, word == "true");
    }
    // Zonal shift is disabled by default. Source: `LoadBalancerAttribute` in the Elastic Load Balancing API reference.
    if matches!(kind, "alb" | "nlb") {
        let (is_enabled, line) = reader.boolean("zonal_shift.config.enabled").unwrap_or((false, line));
        keys.set_bool("zonal_shift", line, is_enabled);
    }
    reader.report_unmodelled("load balancer", &UNMODELLED_SETTING_PREFIXES);
    keys
}

fn add_alb_keys(reader: &mut SettingsReader<'_>, keys: &mut ScenarioKeys) {
    let algorithms = ["round_robin", "least_outstanding_requests", "weighted_random"];
    if let Some((word, line)) = reader.one_of("load_balancing.algorithm.type", &algorithms) {
        keys.set_text("algorithm", line, word);
    }
    copy_seconds_setting(reader, "deregistration_delay.timeout_seconds", "deregistration_delay", 0..=3_600, keys);
    copy_seconds_setting(reader, "slow_start.duration_seconds", "slow_start", 0..=900, keys);
    copy_seconds_setting(reader, "idle_timeout.timeout_seconds", "idle_timeout", 1..=4_000, keys);
}

/// Adds the keys of an NLB or a Classic Load Balancer.
fn add_nlb_or_classic_keys(kind: &str, reader: &mut SettingsReader<'_>, keys: &mut ScenarioKeys) {
    if let Some((word, line)) = reader.one_of("healthcheck-protocol", &["TCP", "SSL", "HTTP", "HTTPS"]) {
        keys.set_text("check_protocol", line, if word.starts_with("HTTP") { "HTTP" } else { "TCP" });
    }
    let [terminates, delay, idle] = match kind {
        "nlb" | "nlb-in-tree" => [
            "deregistration_delay.connection_termination.enabled",
            "deregistration_delay.timeout_seconds",
            "tcp.idle_timeout.seconds",
        ],
        _ => ["connection-draining-enabled", "connection-draining-timeout", "connection-idle-timeout"],
    };
    if let Some((true, line)) = reader.boolean(terminates) {
        let (delay, line) = reader.seconds(delay, 0..=3_600).unwrap_or((DEFAULT_DEREGISTRATION_DELAY, line));
        keys.set_duration("deregistration_delay", line, delay);
    }
    copy_seconds_setting(reader, idle, "idle_timeout", 1..=6_000, keys);
}

fn copy_seconds_setting(
    reader: &mut SettingsReader<'_>,
    name: &str,
    key: &'static str,
    seconds: RangeInclusive<u64>,
    keys: &mut ScenarioKeys,
) {
    if let Some((time, line)) = reader.seconds(name, seconds) {
        keys.set_duration(key, line, time);
    }
}
