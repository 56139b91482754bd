//! Converts Istio's timeouts, retries and traffic policies to scenario keys.

use super::super::settings::{PROXY_TIMEOUT_MAX, RETRIES_MAX, ScenarioKeys, read_duration};
use crate::read::workloads::field_cursor::FieldCursor;
use sim_kernel::SimDuration;
use std::ops::RangeInclusive;

/// The valid range of a duration that must be positive.
pub(super) const POSITIVE_DURATION_RANGE: RangeInclusive<SimDuration> = SimDuration::from_millis(1)..=PROXY_TIMEOUT_MAX;
/// The valid range of a duration setting for which `0s` means "disabled".
pub(super) const NON_NEGATIVE_DURATION_RANGE: RangeInclusive<SimDuration> = SimDuration::ZERO..=PROXY_TIMEOUT_MAX;

/// Reads the `timeout` and `retries` of a VirtualService rule.
pub(super) fn read_timeout_and_retries(rule: FieldCursor<'_>) -> ScenarioKeys {
    let mut keys = rule.get("retries").map(read_retry_policy).unwrap_or_default();
    keys.copy_duration("timeout", rule, "timeout", NON_NEGATIVE_DURATION_RANGE);
    keys
}

/// Reads a retry policy. A policy without `attempts` disables retries, as in Istio's `ConvertPolicy`
/// (route/retry/retry.go).
pub(super) fn read_retry_policy(retries: FieldCursor<'_>) -> ScenarioKeys {
    let (mut keys, line) = (ScenarioKeys::default(), retries.line());
    let attempts = retries.count("attempts").unwrap_or(0);
    keys.set_integer("retries", line, attempts.min(RETRIES_MAX));
    if attempts == 0 {
        retries.mark_all_read();
        return keys;
    }
    keys.copy_duration("try_timeout", retries, "perTryTimeout", NON_NEGATIVE_DURATION_RANGE);
    keys.copy_duration("backoff", retries, "backoff", NON_NEGATIVE_DURATION_RANGE);
    if let Some(list) = retries.text("retryOn").filter(|list| !list.is_empty()) {
        keys.set_retry_on(line, list.split(',').flat_map(|word| retry_conditions(word.trim())).copied());
    }
    keys
}

/// Converts an Envoy retry condition to values of the scenario key `retry_on`. Source: envoyproxy/envoy,
/// `RetryStateImpl::wouldRetryFromReset`.
fn retry_conditions(condition: &str) -> &'static [&'static str] {
    match condition {
        "5xx" => &["connect-failure", "reset", "timeout", "5xx"],
        "gateway-error" => &["connect-failure", "reset", "timeout", "502", "503", "504"],
        "reset" => &["connect-failure", "reset", "timeout"],
        "connect-failure" | "reset-before-request" => &["connect-failure"],
        "503" => &["503"],
        "500" => &["500"],
        "502" => &["502"],
        "504" => &["504"],
        // Simulated applications return no other HTTP status. gRPC retry conditions are ignored too, so the simulation
        // underestimates gRPC retries.
        _ => &[],
    }
}

/// The `trafficPolicy` of a DestinationRule.
#[derive(Debug, Default)]
pub(super) struct TrafficPolicy {
    pub keys: ScenarioKeys,
    /// The value of `localityLbSetting.enabled`, which overrides the same field in the mesh config.
    pub locality_lb_enabled: Option<bool>,
}

impl TrafficPolicy {
    pub fn read(policy: FieldCursor<'_>) -> TrafficPolicy {
        let mut keys = ScenarioKeys::default();
        let algorithms = ["UNSPECIFIED", "ROUND_ROBIN", "LEAST_REQUEST", "LEAST_CONN", "RANDOM", "PASSTHROUGH"];
        match policy.one_of("loadBalancer.simple", &algorithms) {
            Some("ROUND_ROBIN") => keys.set_text("balancing", policy.line(), "round-robin"),
            Some("LEAST_REQUEST" | "LEAST_CONN") => keys.set_text("balancing", policy.line(), "least-request"),
            Some("RANDOM") => keys.set_text("balancing", policy.line(), "random"),
            Some("PASSTHROUGH") => keys.set_text("upstream", policy.line(), "cluster-ip"),
            _ => {}
        }
        keys.copy_duration("connect_timeout", policy, "connectionPool.tcp.connectTimeout", POSITIVE_DURATION_RANGE);
        if let Some(http) = policy.at("connectionPool.http") {
            let day = SimDuration::from_secs(86_400);
            if let Some((time, line)) = read_duration(http, "idleTimeout") {
                // Envoy never closes idle connections if the timeout is 0. A timeout of one day approximates that.
                keys.set_duration("keep_alive", line, if time == SimDuration::ZERO { day } else { time.min(day) });
            }
            // Only `maxRequestsPerConnection: 1` is modeled. With a larger limit, most requests still reuse a
            // connection.
            if http.count("maxRequestsPerConnection") == Some(1) {
                keys.set_duration("keep_alive", http.line(), SimDuration::ZERO);
            }
        }
        if let Some(detection) = policy.get("outlierDetection") {
            keys.set_table("outlier_detection", read_outlier_detection(detection).to_table(detection.line()));
        }
        TrafficPolicy { keys, locality_lb_enabled: policy.flag("loadBalancer.localityLbSetting.enabled") }
    }
}

/// Reads the outlier detection settings, following Istio's `applyOutlierDetection` (cluster_traffic_policy.go).
///
/// Envoy counts each kind of error separately. The simulator has a single error counter, so the lowest threshold is
/// used. Istio ignores the deprecated field `consecutiveErrors`.
fn read_outlier_detection(detection: FieldCursor<'_>) -> ScenarioKeys {
    let (mut keys, line) = (ScenarioKeys::default(), detection.line());
    let thresholds = [
        detection.count("consecutive5xxErrors").or(Some(5)),
        detection.count("consecutiveGatewayErrors"),
        detection
            .count("consecutiveLocalOriginFailures")
            .filter(|_| detection.is_true("splitExternalLocalOriginErrors")),
    ];
    let lowest = thresholds.into_iter().flatten().filter(|count| *count > 0).min();
    keys.set_integer("consecutive_errors", line, lowest.unwrap_or(0).min(1_000_000));
    keys.copy_duration("interval", detection, "interval", POSITIVE_DURATION_RANGE);
    keys.copy_duration("base_ejection_time", detection, "baseEjectionTime", POSITIVE_DURATION_RANGE);
    for (field, key) in [("maxEjectionPercent", "max_ejection_percent"), ("minHealthPercent", "min_health_percent")] {
        match (detection.get(field), detection.count(field)) {
            // Istio treats a percentage of 0 like an absent field.
            (Some(part), Some(percent @ 1..=100)) => keys.set_integer(key, part.line(), percent),
            (Some(part), Some(101..)) => part.reject("a percentage from 0 to 100"),
            _ => {}
        }
    }
    keys
}
