//! The measured load on the Kubernetes API, from audit logs, Prometheus and scrapes of `/metrics`.
//!
//! One rule combines the sources: for each verb and resource, the highest rate counts. So no file lowers a peak. Only
//! an audit log names the clients, and only scrapes give the sizes of objects and of the API servers.

mod audit_log;
mod audit_log_formats;
mod harm;
mod scrape;
mod scrape_harm;
mod scrape_pairs;

use super::metrics::{ApiLoad, Window};
pub(crate) use audit_log::AuditLog;
pub(crate) use audit_log_formats::{is_audit_log, read_audit_log};
pub(crate) use harm::{Harm, Window as HarmWindow};
pub(crate) use scrape::{Scrape, is_api_server_scrape, read_scrapes};
pub use scrape::{scraped_server, trim_scrape};
use sim_eks::api_op::Level;
use sim_kernel::SortedMap;

const AUDIT_LOG: &str = "the audit log";
const SCRAPES: &str = "scrapes of /metrics";
const PROMETHEUS: &str = "Prometheus";
/// The fraction of the counted requests below which an audit log is called partial. The value is an assumption.
const PARTIAL_LOG_FRACTION: f64 = 0.5;

/// The resources that the API server answers without etcd.
const REVIEWS: [&str; 6] = [
    "tokenreviews",
    "subjectaccessreviews",
    "localsubjectaccessreviews",
    "selfsubjectaccessreviews",
    "selfsubjectrulesreviews",
    "selfsubjectreviews",
];

/// A verb of the Kubernetes API. Watches and streams are left out, because they stay open. A streamed list is a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verb {
    Get,
    List,
    Create,
    Update,
    Patch,
    Delete,
}

/// The objects that a list covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    Object,
    /// The pods of one node.
    Node,
    Namespace,
    Cluster,
}

/// What the requests of one kind have in common.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RequestKind {
    pub verb: Verb,
    /// The plural name, without group and subresource.
    pub resource: String,
    pub scope: Scope,
    /// The page size of a list.
    pub limit: Option<u64>,
    /// Whether the API server answers without etcd.
    pub is_cached: bool,
    /// A component or a service account, and never a person; empty if unknown.
    pub sender: String,
    pub level: Level,
}

/// The requests of one kind per second, on all API servers together.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct MeasuredRequests {
    pub kind: RequestKind,
    pub mean: f64,
    pub peak: f64,
    pub latency_s: Option<f64>,
    /// The number of addresses that send them; `None` if they are many or unknown.
    pub processes: Option<u32>,
}

/// What is known of the objects of a resource.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct ResourceSize {
    pub objects: Option<f64>,
    pub object_bytes: Option<f64>,
    /// The mean length of a list of more than one object.
    pub list_length: Option<f64>,
    /// The watch events that each API server sends for one write.
    pub watchers: Option<f64>,
    /// Whether an audit log shows a list that took several pages.
    pub has_pages: bool,
}

/// What scrapes tell of each API server.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct ServerSize {
    pub count: Option<usize>,
    pub cores: Option<f64>,
    pub seats: Option<f64>,
    pub used_cores: Option<f64>,
    pub memory_bytes: Option<f64>,
}

/// The shortest measurement that has seen the busiest time of a day, in seconds.
const ABOUT_A_DAY_S: f64 = 23.0 * 3600.0;

/// The measurements of all sources.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ApiMeasurements {
    /// The main source of `requests`, and the seconds that it covers.
    pub source: Option<(&'static str, f64)>,
    pub requests: Vec<MeasuredRequests>,
    pub pod_creations_per_s: f64,
    /// The part of those that the busiest built-in controller does not create, if an audit log shows it.
    pub other_pod_creations_per_s: Option<f64>,
    /// Whether Prometheus or an audit log covers a day. Scrapes give only the mean between them.
    pub has_daily_peak: bool,
    /// The worst harm of each kind to each group of requests.
    pub harms: Vec<Harm>,
    /// Whether the only source is an unfiltered audit log without Events.
    pub lacks_events: bool,
    pub resources: SortedMap<String, ResourceSize>,
    pub server: ServerSize,
    pub etcd_bytes: Option<f64>,
    pub etcd_live_bytes: Option<f64>,
    /// The growth of etcd in bytes per second, and the seconds over which it was measured.
    pub etcd_growth: Option<(f64, f64)>,
    pub warnings: Vec<String>,
}

impl Verb {
    /// Parses a verb as metrics or audit events write it.
    fn parse(text: &str) -> Option<Verb> {
        Some(match text {
            "get" | "GET" => Verb::Get,
            "list" | "LIST" => Verb::List,
            "create" | "POST" => Verb::Create,
            "update" | "PUT" => Verb::Update,
            "patch" | "PATCH" | "APPLY" => Verb::Patch,
            "delete" | "deletecollection" | "DELETE" | "DELETECOLLECTION" => Verb::Delete,
            _ => return None,
        })
    }

    pub fn name(self) -> &'static str {
        ["get", "list", "create", "update", "patch", "delete"][self as usize]
    }

    pub fn is_write(self) -> bool {
        self > Verb::List
    }
}

impl RequestKind {
    /// Classifies a request whose sender is unknown. Returns `None` for one that stays open or names no resource.
    fn new(verb: &str, (group, resource, subresource): (&str, &str, &str), scope: Scope) -> Option<RequestKind> {
        let verb = Verb::parse(verb)?;
        if resource.is_empty() || ["attach", "exec", "log", "portforward", "proxy"].contains(&subresource) {
            return None;
        }
        let is_from_metrics_server = group.ends_with("metrics.k8s.io");
        let resource = match () {
            () if is_from_metrics_server => "metrics",
            () if subresource == "token" => "tokens",
            () if is_dns_label(resource) => resource,
            () => "other",
        };
        let level = match (resource, verb) {
            ("leases", Verb::Update) | ("nodes", Verb::Patch) => Level::NodeHigh,
            ("leases", Verb::Get) => Level::LeaderElection,
            _ => Level::WorkloadLow,
        };
        let is_cached = is_from_metrics_server || resource == "tokens" || REVIEWS.contains(&resource);
        Some(RequestKind {
            // A binding or an eviction changes its pod, and creates none.
            verb: if verb == Verb::Create && !subresource.is_empty() && !is_cached { Verb::Update } else { verb },
            resource: resource.to_owned(),
            scope: if verb == Verb::List && !is_from_metrics_server { scope } else { Scope::Object },
            limit: None,
            is_cached,
            sender: String::new(),
            level,
        })
    }
}

fn is_dns_label(text: &str) -> bool {
    (1..64).contains(&text.len()) && text.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || it == b'-')
}

impl MeasuredRequests {
    /// Returns whether the requests create pods.
    pub fn creates_pods(&self) -> bool {
        self.kind.verb == Verb::Create && self.kind.resource == "pods" && !self.kind.is_cached
    }
}

impl Scope {
    /// Parses the label `scope` of the API server's metrics.
    fn of_label(label: &str) -> Scope {
        match label {
            "resource" => Scope::Object,
            "namespace" => Scope::Namespace,
            _ => Scope::Cluster,
        }
    }
}

impl ApiMeasurements {
    /// Combines the sources.
    pub fn of(log: Option<&AuditLog>, prometheus: (&[ApiLoad], Option<Window>), scrapes: &[Scrape]) -> ApiMeasurements {
        let mut all = scrape_pairs::measure(scrapes);
        all.pod_creations_per_s = pod_creations(&all.requests);
        if let (loads @ [_, ..], Some(window)) = prometheus {
            let (requests, seconds) = (requests_in_prometheus(loads), (window.end - window.start) as f64);
            // Prometheus's rows lack the subresource, so they count a pod's binding as a second creation.
            all.pod_creations_per_s = all.pod_creations_per_s.max(pod_creations(&requests) / 2.0);
            all.harms.extend(harm::slow_on_average(&requests, seconds, PROMETHEUS));
            all.has_daily_peak = seconds >= ABOUT_A_DAY_S;
            all.add_source((PROMETHEUS, seconds), requests);
        }
        log.into_iter().for_each(|log| all.add_log(log));
        all.harms = Harm::keep_worst(std::mem::take(&mut all.harms));
        all
    }

    fn add_log(&mut self, log: &AuditLog) {
        self.warnings.extend(log.warnings());
        self.harms.extend(log.harms());
        let Some((seconds, requests)) = log.requests() else { return };
        for resource in log.paged_resources() {
            self.resources.entry(resource.to_owned()).or_default().has_pages = true;
        }
        let [logged, counted] = [&requests, &self.requests].map(|all| all.iter().map(|it| it.peak).sum::<f64>());
        if logged < PARTIAL_LOG_FRACTION * counted {
            self.warnings.push(format!(
                "the audit log has {logged:.0} requests a second, but the API servers count {counted:.0}, so the higher rate is \
                 judged and the log may name the wrong clients"
            ));
        }
        let has = |resource: &str| requests.iter().any(|it| it.kind.resource == resource);
        self.lacks_events = self.source.is_none() && has("leases") && !has("events");
        self.pod_creations_per_s = self.pod_creations_per_s.max(pod_creations(&requests));
        let by_controllers = requests.iter().filter(|it| it.creates_pods() && it.kind.level == Level::WorkloadHigh);
        let busiest = by_controllers.map(|it| it.peak).fold(0.0, f64::max);
        self.other_pod_creations_per_s = Some(pod_creations(&requests) - busiest).filter(|rate| *rate > 0.0);
        self.has_daily_peak |= seconds >= ABOUT_A_DAY_S && logged >= PARTIAL_LOG_FRACTION * counted;
        self.add_source((AUDIT_LOG, seconds), requests);
        // Only scrapes see the file itself, so a log replaces their figure only if it is much longer.
        if self.etcd_growth.is_none_or(|(_, window)| 2.0 * window < seconds) {
            self.etcd_growth = Some((log.net_created_bytes(&self.resources) / seconds, seconds));
        }
    }

    /// Adds a source. Of the requests that earlier sources measured too, it keeps what it has no less of. The rest of a
    /// higher rate stays with the earlier source, which knows less about the senders.
    fn add_source(&mut self, source: (&'static str, f64), mut requests: Vec<MeasuredRequests>) {
        let totals = |all: &[MeasuredRequests]| {
            let mut totals: SortedMap<(Verb, String), [f64; 2]> = SortedMap::new();
            for it in all {
                let [mean, peak] = totals.entry(it.kind.counted_as(source.0)).or_default();
                (*mean, *peak) = (*mean + it.mean, *peak + it.peak);
            }
            totals
        };
        let (earlier, added) = (totals(&self.requests), totals(&requests));
        let peak = |totals: &SortedMap<_, [f64; 2]>| totals.values().map(|[_, peak]| peak).sum::<f64>();
        if self.source.is_none() || peak(&added) >= PARTIAL_LOG_FRACTION * peak(&earlier) {
            self.source = Some(source);
        }
        for mut old in std::mem::take(&mut self.requests) {
            let key = old.kind.counted_as(source.0);
            let (earlier, added) = (earlier[&key], added.get(&key).copied().unwrap_or_default());
            let rest = |at: usize| if earlier[at] > added[at] { 1.0 - added[at] / earlier[at] } else { 0.0 };
            old.peak *= rest(1);
            old.mean = old.peak.min(old.mean * rest(0));
            requests.extend((old.peak > 0.0).then_some(old));
        }
        self.requests = requests;
    }
}

impl RequestKind {
    /// Returns the verb and resource under which `source` counts these requests. Prometheus lacks subresources.
    fn counted_as(&self, source: &str) -> (Verb, String) {
        match (self.verb, self.resource.as_str()) {
            (Verb::Create, "tokens") if source == PROMETHEUS => (Verb::Create, "serviceaccounts".to_owned()),
            (Verb::Update, "pods") if source == PROMETHEUS => (Verb::Create, "pods".to_owned()),
            _ => (self.verb, self.resource.clone()),
        }
    }
}

fn pod_creations(requests: &[MeasuredRequests]) -> f64 {
    requests.iter().filter(|it| it.creates_pods()).map(|it| it.peak).sum()
}

fn requests_in_prometheus(loads: &[ApiLoad]) -> Vec<MeasuredRequests> {
    // The series peak at different times. Scale their peaks by how far their sum stays below the sum of their maxima.
    let value = |load: &ApiLoad, index: usize| load.rate.values.get(index).copied().flatten().unwrap_or(0.0);
    let intervals = 0..loads.iter().map(|load| load.rate.values.len()).max().unwrap_or(0);
    let sums = intervals.clone().map(|index| loads.iter().map(|load| value(load, index)).sum());
    let maxima = loads.iter().map(|load| intervals.clone().map(|index| value(load, index)).fold(0.0, f64::max));
    let coincidence = Some(sums.fold(0.0, f64::max) / maxima.sum::<f64>()).filter(|it| it.is_finite()).unwrap_or(1.0);
    let requests = |load: &ApiLoad| {
        Some(MeasuredRequests {
            kind: RequestKind::new(&load.verb, ("", &load.resource, ""), Scope::of_label(&load.scope))?,
            mean: load.rate.mean,
            peak: load.rate.mean.max(load.rate.peak * coincidence),
            latency_s: load.mean_latency_seconds,
            processes: None,
        })
    };
    loads.iter().filter_map(requests).collect()
}

#[cfg(test)]
mod tests;
