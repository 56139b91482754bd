//! Reads the timeout, retry and load balancing keys of `proxies`, `routes` and `mesh_policies` entries. These keys
//! override the defaults of a proxy preset, such as ingress-nginx.

use crate::resolve::scenario::traffic::values::{
    HOUR, MILLISECOND, ZERO, optional_str, read_duration_in_range, read_percent_fraction, read_u32,
};
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use sim_eks::objects::{OutlierDetection, ProxyPolicy, RetryOn};
use sim_eks::plan::traffic::Algorithm;
use sim_kernel::{CompactSort, SimDuration};

/// The values of `retry_on`, each with its retry conditions.
const RETRY_CONDITIONS: [(&str, &[RetryOn]); 8] = [
    ("connect-failure", &[RetryOn::Refused, RetryOn::ConnectTimeout]),
    ("reset", &[RetryOn::Reset]),
    ("timeout", &[RetryOn::Timeout]),
    ("500", &[RetryOn::Http500]),
    ("502", &[RetryOn::Http502]),
    ("503", &[RetryOn::Http503]),
    ("504", &[RetryOn::Http504]),
    ("5xx", &[RetryOn::Http500, RetryOn::Http502, RetryOn::Http503, RetryOn::Http504]),
];

/// The proxy settings that one `proxies`, `routes` or `mesh_policies` entry overrides. `None` keeps the current value.
#[derive(Default)]
pub(super) struct PolicyOverrides {
    timeout: Option<SimDuration>,
    try_timeout: Option<SimDuration>,
    retries: Option<u32>,
    retry_on: Option<Vec<RetryOn>>,
    retry_within: Option<SimDuration>,
    non_idempotent_fraction: Option<f64>,
    backoff: Option<SimDuration>,
    connect_timeout: Option<SimDuration>,
    uses_cluster_ip: Option<bool>,
    algorithm: Option<Algorithm>,
    prefers_own_zone: Option<bool>,
    outlier_detection: Option<OutlierDetection>,
    keep_alive: Option<SimDuration>,
}

pub(super) fn read(fields: &Fields, errors: &mut Errors) -> PolicyOverrides {
    PolicyOverrides {
        timeout: read_duration_in_range(fields, "timeout", ZERO..=HOUR, errors),
        try_timeout: read_duration_in_range(fields, "try_timeout", ZERO..=HOUR, errors),
        retries: read_u32(fields, "retries"),
        retry_on: read_retry_conditions(fields, errors),
        retry_within: read_duration_in_range(fields, "retry_within", ZERO..=HOUR, errors),
        non_idempotent_fraction: read_percent_fraction(fields, "non_idempotent", errors),
        backoff: read_duration_in_range(fields, "backoff", ZERO..=HOUR, errors),
        connect_timeout: read_duration_in_range(fields, "connect_timeout", MILLISECOND..=HOUR, errors),
        uses_cluster_ip: optional_str(fields, "upstream").map(|word| word == "cluster-ip"),
        algorithm: optional_str(fields, "balancing").map(|word| match word {
            "round-robin" => Algorithm::RoundRobin,
            "least-request" => Algorithm::LeastOutstanding,
            _ => Algorithm::Random,
        }),
        prefers_own_zone: fields.flag("locality").copied(),
        outlier_detection: fields.table("outlier_detection").and_then(|fields| read_outlier_detection(fields, errors)),
        keep_alive: read_duration_in_range(fields, "keep_alive", ZERO..=HOUR * 24, errors),
    }
}

fn read_retry_conditions(fields: &Fields, errors: &mut Errors) -> Option<Vec<RetryOn>> {
    let mut all = Vec::new();
    for value in fields.texts("retry_on")? {
        match RETRY_CONDITIONS.iter().find(|(word, _)| *word == value.text) {
            Some((_, conditions)) => all.extend_from_slice(conditions),
            None => {
                let problem = unknown_name_message(&value.text, RETRY_CONDITIONS.iter().map(|(word, _)| *word));
                errors.add(value.line, fields.key_path("retry_on"), problem);
            }
        }
    }
    all.compact_sort();
    all.dedup();
    Some(all)
}

fn read_outlier_detection(fields: &Fields, errors: &mut Errors) -> Option<OutlierDetection> {
    let [interval, base] =
        ["interval", "base_ejection_time"].map(|key| read_duration_in_range(fields, key, MILLISECOND..=HOUR, errors));
    let mut detection = OutlierDetection::default();
    (detection.interval, detection.base_ejection_time) = (interval?, base?);
    detection.consecutive_errors = read_u32(fields, "consecutive_errors")?;
    detection.max_ejection_percent = read_u32(fields, "max_ejection_percent")?;
    detection.min_health_percent = read_u32(fields, "min_health_percent")?;
    Some(detection)
}

/// Replaces `limit` with `value` if a value is given. A value of zero removes the limit.
fn override_time_limit(limit: &mut Option<SimDuration>, value: Option<SimDuration>) {
    if let Some(value) = value {
        *limit = (value > ZERO).then_some(value);
    }
}

impl PolicyOverrides {
    /// Applies all of these overrides to `policy`.
    pub fn apply(&self, policy: &mut ProxyPolicy) {
        override_time_limit(&mut policy.timeout, self.timeout);
        override_time_limit(&mut policy.try_timeout, self.try_timeout);
        override_time_limit(&mut policy.retry_within, self.retry_within);
        policy.retries = self.retries.unwrap_or(policy.retries);
        if let Some(retry_on) = &self.retry_on {
            policy.retry_on.clone_from(retry_on);
        }
        policy.non_idempotent = self.non_idempotent_fraction.unwrap_or(policy.non_idempotent);
        policy.backoff = self.backoff.unwrap_or(policy.backoff);
        self.apply_destination_rule(policy);
    }

    /// Applies a subset of these overrides to `policy`: the settings that an Istio DestinationRule supports.
    pub fn apply_destination_rule(&self, policy: &mut ProxyPolicy) {
        policy.connect_timeout = self.connect_timeout.unwrap_or(policy.connect_timeout);
        policy.uses_cluster_ip = self.uses_cluster_ip.unwrap_or(policy.uses_cluster_ip);
        policy.algorithm = self.algorithm.unwrap_or(policy.algorithm);
        policy.locality = self.prefers_own_zone.unwrap_or(policy.locality);
        policy.outlier_detection = self.outlier_detection.or(policy.outlier_detection);
        override_time_limit(&mut policy.keep_alive, self.keep_alive);
    }
}
