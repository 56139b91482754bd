//! Imports ingress-nginx from the controller's flags, the controller's ConfigMap and the Ingress annotations.
//!
//! Source: kubernetes/ingress-nginx, pkg/flags/flags.go and internal/ingress.
//!
//! # What is read
//!
//! A controller is recognized by its image or command. It serves the Ingresses selected by `--controller-class`,
//! `--ingress-class`, `--ingress-class-by-name`, `--watch-ingress-without-class` and `--watch-namespace`.
//!
//! Each annotation, or setting in the `--configmap` ConfigMap, gives these scenario keys:
//!
//! - `proxy-connect-timeout`, `proxy-read-timeout`: `connect_timeout`, `try_timeout`.
//! - `proxy-next-upstream`, `-tries`, `-timeout`: `retry_on`, `retries` (one less), `retry_within`.
//! - `service-upstream`, `load-balance`: `upstream`, `balancing`; `ewma` is simulated as `least-request`.
//! - `upstream-keepalive-timeout`, `-connections: 0`: `keep_alive`.
//! - `worker-shutdown-timeout`, the flag `--shutdown-grace-period`: `drain_time`, `shutdown_delay`.
//! - `canary`, `canary-weight`, `canary-weight-total`: `backends` of the route with the same host and path. Requests
//!   never carry a canary header or cookie.
//! - Affinity, hashing, rate limits, external authentication, mirroring, topology-aware routing: a warning.

use super::controller_detection::TrafficControllerKind;
use super::ingress::{Ingress, IngressPath, ResolvedIngressClass};
use super::request_paths::{Backend, Proxy, RequestPaths};
use super::settings::{PROXY_TIMEOUT_MAX, RETRIES_MAX, ScenarioKeys, Settings, SettingsReader, settings_with_prefix};
use super::{Cluster, ClusterWorkload};
use crate::read::workloads::buffered_diagnostics::display_name;
use crate::tables::diagnostics::Diagnostics;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::duration_text::parse_compact_duration;
use sim_kernel::{SimDuration, SortedMap};

/// The default of `--controller-class`.
pub(super) const DEFAULT_CONTROLLER_CLASS: &str = "k8s.io/ingress-nginx";

/// The largest value of a numeric setting: ingress-nginx accepts any 32-bit integer.
const NUMERIC_SETTING_MAX: u64 = i32::MAX as u64;

/// The name prefixes of the ingress-nginx settings that affect client requests but are not simulated.
const UNMODELLED_SETTING_PREFIXES: [&str; 11] = [
    "affinity",
    "auth-url",
    "enable-topology-aware-routing",
    "global-auth-url",
    "global-rate-limit",
    "limit-connections",
    "limit-rpm",
    "limit-rps",
    "mirror-target",
    "upstream-hash-by",
    "watch-namespace-selector",
];

/// One ingress-nginx installation.
pub(super) struct NginxController<'a> {
    proxy: Proxy<'a>,
    flags: &'a Settings,
    watches_ingress_without_class: bool,
    watches_class_by_name: bool,
    /// The values in the controller's ConfigMap. An Ingress's annotations may override them.
    config_map_values: Settings,
}

impl<'a> NginxController<'a> {
    pub fn find_all(cluster: &Cluster<'a>, notes: &mut Diagnostics) -> Vec<NginxController<'a>> {
        cluster
            .workloads_running(TrafficControllerKind::IngressNginx)
            .map(|host| NginxController::read(host, cluster, notes))
            .collect()
    }

    fn read(host: ClusterWorkload<'a>, cluster: &Cluster<'a>, notes: &mut Diagnostics) -> NginxController<'a> {
        let (flags, title) = (&host.traffic_controller().settings, host.key.display_name());
        let mut keys = ScenarioKeys::default();
        keys.set_text("preset", host.line(), "ingress-nginx");
        let (config, config_title) = find_controller_config_map(host, cluster, notes);
        let mut reader = SettingsReader { is_strict: false, settings: &config, object_name: &config_title, notes };
        keys.extend(&read_upstream_policy(&mut reader));
        keys.extend(&read_global_settings(&mut reader));
        let mut reader = SettingsReader { is_strict: false, settings: flags, object_name: &title, notes };
        // `NGINXController.Stop` sleeps for this period before it stops nginx.
        if let Some((delay, line)) = reader.seconds("shutdown-grace-period", 0..=NUMERIC_SETTING_MAX) {
            keys.set_duration("shutdown_delay", line, delay.min(PROXY_TIMEOUT_MAX));
        }
        reader.report_unmodelled("ingress-nginx", &UNMODELLED_SETTING_PREFIXES);
        NginxController {
            watches_ingress_without_class: reader.read_flag("watch-ingress-without-class"),
            watches_class_by_name: reader.read_flag("ingress-class-by-name"),
            proxy: Proxy { workload: host, product_name: "ingress-nginx", scenario_keys: keys },
            flags,
            config_map_values: config,
        }
    }

    fn flag_value(&self, name: &str) -> Option<&'a str> {
        self.flags.get(name).map(|(value, _)| value.as_str()).filter(|value| !value.is_empty())
    }

    /// Whether this controller serves an Ingress, following `k8sStore.GetIngressClass` in ingress-nginx. If the
    /// IngressClass object is not in the input, the class name is compared with the flag `--ingress-class`.
    pub fn serves(&self, ingress: &Ingress, class: ResolvedIngressClass<'_>) -> bool {
        let host = self.proxy.workload;
        if self.flag_value("watch-namespace").is_some_and(|name| resolve_namespace(name, host) != ingress.name.0) {
            return false;
        }
        let watched_class = self.flag_value("ingress-class").unwrap_or("nginx");
        match (class.name, class.ingress_class, class.legacy_annotation) {
            (Some(name), Some(object), _) => {
                object.controller == self.flag_value("controller-class").unwrap_or(DEFAULT_CONTROLLER_CLASS)
                    || self.watches_class_by_name && name == watched_class
            }
            (Some(name), None, _) | (None, _, Some(name)) => name == watched_class,
            // Before ingress-nginx 1.0, a controller with the default class `nginx` also served Ingresses without a
            // class.
            (None, _, None) => {
                self.watches_ingress_without_class
                    || watched_class == "nginx" && host.traffic_controller().version.is_some_and(|it| it.0 == 0)
            }
        }
    }

    pub fn add_ingresses(&self, ingresses: &[&Ingress], cluster: &Cluster<'_>, paths: &mut RequestPaths) {
        let prefix = format!("{}/", self.flag_value("annotations-prefix").unwrap_or("nginx.ingress.kubernetes.io"));
        if ingresses.is_empty() {
            let host = self.proxy.workload;
            paths.add_entry_point_without_routes("ingress-nginx", &host.name_in_scenario(), host.line());
        }
        let (mut primaries, mut canaries) = (Vec::new(), SortedMap::new());
        for ingress in ingresses {
            let (settings, title) = (settings_with_prefix(&ingress.annotations, &prefix), ingress.display_name());
            let mut reader =
                SettingsReader { is_strict: false, settings: &settings, object_name: &title, notes: &mut paths.notes };
            if reader.read_flag("canary") {
                let weights = read_canary_weights(&mut reader);
                canaries.extend(ingress.paths.iter().map(|path| (host_and_path(path), (*ingress, path, weights))));
            } else {
                primaries.push((*ingress, self.read_route_policy(&mut reader)));
            }
        }
        let mut unmatched = canaries.clone();
        for (ingress, policy) in primaries {
            for path in &ingress.paths {
                let mut rule = ingress.rule_for_path(path, policy.clone());
                // A canary Ingress has the same host and path as its primary Ingress. The canary's requests use the
                // settings of the primary Ingress (`mergeAlternativeBackends` in ingress-nginx).
                if let Some((_, canary, (weight, total))) = canaries.get(&host_and_path(path)) {
                    unmatched.remove(&host_and_path(path));
                    rule.backends[0].weight = total - weight;
                    rule.backends.push(Backend::new(canary.service.clone(), *weight));
                }
                paths.add_rule(cluster, &self.proxy, rule);
            }
        }
        for (ingress, _, _) in unmatched.into_values() {
            let text = "this canary gets no requests, because no other Ingress has the same host and path";
            paths.notes.warn(DiagnosticKind::SuspectReference, ingress.line, ingress.display_name(), text);
        }
    }

    /// Returns the route settings from an Ingress's annotations, as scenario keys. These settings override the
    /// controller's ConfigMap.
    fn read_route_policy(&self, reader: &mut SettingsReader<'_>) -> ScenarioKeys {
        let mut keys = read_upstream_policy(reader);
        // If the ConfigMap has `proxy-next-upstream: off`, the proxy was imported with `retries = 0`. There are two
        // cases:
        // - An annotation that lists retry conditions enables retries again, so the route needs its own `retries`.
        // - An annotation that only sets the number of attempts does not enable retries, so `retries` stays 0.
        let was_off = self.config_map_values.get("proxy-next-upstream").is_some_and(|(value, _)| value == "off");
        match (was_off, keys.line_of("retry_on"), keys.line_of("retries")) {
            (true, Some(line), None) => {
                let attempts =
                    self.config_map_values.get("proxy-next-upstream-tries").and_then(|(value, _)| value.parse().ok());
                keys.set_integer("retries", line, attempts_to_retries(attempts.unwrap_or(3)));
            }
            (true, None, Some(line)) => keys.set_integer("retries", line, 0),
            _ => {}
        }
        keys
    }
}

fn host_and_path(path: &IngressPath) -> (&str, &str) {
    (&path.host, &path.path)
}

/// Replaces a variable reference such as `$(POD_NAMESPACE)` with the controller's namespace. The Helm chart uses that
/// variable in the controller's flags.
fn resolve_namespace<'n>(name: &'n str, host: ClusterWorkload<'n>) -> &'n str {
    if name.starts_with("$(") { &host.key.namespace } else { name }
}

/// Returns the values and the display name of the ConfigMap given by `--configmap`.
fn find_controller_config_map(
    host: ClusterWorkload<'_>,
    cluster: &Cluster<'_>,
    notes: &mut Diagnostics,
) -> (Settings, String) {
    let Some((flag, line)) = host.traffic_controller().settings.get("configmap") else { return Default::default() };
    let (namespace, name) = flag.split_once('/').unwrap_or((&host.key.namespace, flag));
    let namespace = resolve_namespace(namespace, host);
    let title = display_name("ConfigMap", namespace, name);
    let data = cluster.traffic.config_maps.get(&(namespace.to_owned(), name.to_owned()));
    if data.is_none() {
        notes.add_caveat(
            &title,
            *line,
            "not in the input, so the default timeouts and retries of ingress-nginx are assumed",
        );
    }
    (data.cloned().unwrap_or_default(), title)
}

/// Converts nginx's number of attempts, where 0 means unlimited, to a number of retries.
fn attempts_to_retries(attempts: u64) -> u64 {
    attempts.checked_sub(1).unwrap_or(RETRIES_MAX).min(RETRIES_MAX)
}

/// Reads the settings that are valid both in the ConfigMap and as annotations.
fn read_upstream_policy(reader: &mut SettingsReader<'_>) -> ScenarioKeys {
    let mut keys = ScenarioKeys::default();
    for (name, key) in [("proxy-connect-timeout", "connect_timeout"), ("proxy-read-timeout", "try_timeout")] {
        if let Some((timeout, line)) = reader.seconds(name, 1..=NUMERIC_SETTING_MAX) {
            keys.set_duration(key, line, timeout.min(PROXY_TIMEOUT_MAX));
        }
    }
    if let Some((attempts, line)) = reader.integer("proxy-next-upstream-tries", 0..=NUMERIC_SETTING_MAX) {
        keys.set_integer("retries", line, attempts_to_retries(attempts));
    }
    let allowed = "error, timeout, invalid_header, non_idempotent, off or a status such as http_500";
    if let Some((conditions, line)) = reader.parse_with("proxy-next-upstream", allowed, retry_conditions) {
        keys.set_retry_on(line, conditions);
    }
    if let Some((time, line)) = reader.seconds("proxy-next-upstream-timeout", 0..=NUMERIC_SETTING_MAX) {
        keys.set_duration("retry_within", line, time.min(PROXY_TIMEOUT_MAX));
    }
    if let Some((algorithm, line)) = reader.one_of("load-balance", &["round_robin", "ewma"]) {
        keys.set_text("balancing", line, if algorithm == "ewma" { "least-request" } else { "round-robin" });
        if algorithm == "ewma" {
            reader.notes.note_assumption(
                line,
                reader.object_name,
                "ewma is simulated by choosing the less busy of two random pods",
            );
        }
    }
    if let Some((uses_service, line)) = reader.boolean("service-upstream") {
        keys.set_text("upstream", line, if uses_service { "cluster-ip" } else { "pods" });
    }
    reader.report_unmodelled("ingress-nginx", &UNMODELLED_SETTING_PREFIXES);
    keys
}

/// Converts nginx's `proxy_next_upstream` directive to values of the scenario key `retry_on`. Returns `None` if the
/// directive has an unknown word.
fn retry_conditions(directive: &str) -> Option<Vec<&'static str>> {
    let mut conditions = Vec::new();
    for word in directive.split_whitespace() {
        conditions.extend(match word {
            "off" => return Some(Vec::new()),
            "error" => &["connect-failure", "reset"][..],
            "timeout" => &["timeout"],
            "http_500" => &["500"],
            "http_502" => &["502"],
            "http_504" => &["504"],
            "http_503" => &["503"],
            // Simulated applications never send these responses. `non_idempotent` is ignored, because simulated
            // requests are idempotent by default.
            "invalid_header" | "http_403" | "http_404" | "http_429" | "non_idempotent" => &[],
            _ => return None,
        });
    }
    Some(conditions)
}

/// Reads the settings that are valid only in the ConfigMap.
fn read_global_settings(reader: &mut SettingsReader<'_>) -> ScenarioKeys {
    let mut keys = ScenarioKeys::default();
    if let Some((time, line)) = reader.seconds("upstream-keepalive-timeout", 0..=NUMERIC_SETTING_MAX) {
        keys.set_duration("keep_alive", line, time.min(SimDuration::from_secs(86_400)));
    }
    if let Some((0, line)) = reader.integer("upstream-keepalive-connections", 0..=NUMERIC_SETTING_MAX) {
        keys.set_duration("keep_alive", line, SimDuration::ZERO);
    }
    let time = |text: &str| parse_compact_duration(text).or_else(|| parse_compact_duration(&format!("{text}s")));
    if let Some((time, line)) = reader.parse_with("worker-shutdown-timeout", "a duration such as 240s", time) {
        keys.set_duration("drain_time", line, time.min(PROXY_TIMEOUT_MAX));
    }
    keys
}

/// Returns a canary's weight and the total weight. Follows `route_to_alternative_balancer` in balancer.lua.
fn read_canary_weights(reader: &mut SettingsReader<'_>) -> (u64, u64) {
    let total = reader.integer("canary-weight-total", 0..=NUMERIC_SETTING_MAX).map_or(100, |(total, _)| total.max(100));
    let weight = reader.integer("canary-weight", 0..=NUMERIC_SETTING_MAX).map_or(0, |(weight, _)| weight.min(total));
    if let Some((_, line)) = ["canary-by-header", "canary-by-cookie"].iter().find_map(|name| reader.settings.get(*name))
    {
        reader.notes.note_assumption(
            *line,
            reader.object_name,
            "requests are assumed not to have this canary's header or cookie",
        );
    }
    (weight, total)
}
