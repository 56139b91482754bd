//! The harm that measurements of the API show: rejected, failed and slow requests.
//!
//! Harm is judged in the window in which it is worst, so that a longer or a quieter measurement cannot dilute it.
//!
//! A scrape names the priority level and the flow schema. A log names the client, whose level follows from the default
//! flow schemas.

use super::{MeasuredRequests, RequestKind, Scope, Verb};
use crate::resolve::scenario::defects::HARMED_REQUESTS_MIN;
use sim_eks::objects::DefectKind;
use sim_kernel::SortedMap;

/// The latency above which a request for one object is slow, in seconds. Source: kubernetes/community,
/// `sig-scalability/slos/api_call_latency.md`.
pub(super) const SLOW_S: f64 = 1.0;

/// The harm to one group of requests in one window.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Harm {
    pub kind: DefectKind,
    /// A priority level, `reads` or `writes`; `requests` if the level of rejections is unknown.
    pub subject: String,
    /// The sender or flow schema of most of the harmed requests; empty if unknown.
    pub client: String,
    pub harmed: f64,
    pub total: f64,
    pub window: Window,
    pub source: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Window {
    Seconds(f64),
    /// The time between two scrapes of CoreDNS, which have no clock.
    BetweenScrapes,
    /// The counters of a scrape, which began with its server.
    SinceStart,
}

impl RequestKind {
    /// Returns the harm that a response code shows. Client errors, such as 404 and 409, show none. An eviction gets 429
    /// from a PodDisruptionBudget and 500 from two of them, and another server answers for metrics.
    pub(super) fn harm_of(&self, code: u16, subresource: &str) -> Option<DefectKind> {
        match code {
            _ if subresource == "eviction" => None,
            429 => Some(DefectKind::ApiRejections),
            500.. if self.resource != "metrics" => Some(DefectKind::ApiErrors),
            _ => None,
        }
    }

    /// Returns whether [`SLOW_S`] applies to the request. A deletion may be that of a whole collection.
    pub(super) fn must_be_quick(&self) -> bool {
        self.scope == Scope::Object && self.verb != Verb::Delete && self.resource != "metrics"
    }

    pub(super) fn reads_or_writes(&self) -> &'static str {
        if self.verb.is_write() { "writes" } else { "reads" }
    }
}

/// Returns the harm of the requests whose mean latency is slow, for a source without a distribution.
pub(super) fn slow_on_average(requests: &[MeasuredRequests], seconds: f64, source: &'static str) -> Vec<Harm> {
    let mut counts: SortedMap<&str, [f64; 2]> = SortedMap::new();
    for it in requests.iter().filter(|it| it.kind.must_be_quick()) {
        let [slow, all] = counts.entry(it.kind.reads_or_writes()).or_default();
        *all += it.mean * seconds;
        *slow += if it.latency_s > Some(SLOW_S) { it.mean * seconds } else { 0.0 };
    }
    let harm = |(subject, counts)| Harm::new(DefectKind::SlowApi, subject, counts, Window::Seconds(seconds), source);
    counts.into_iter().map(harm).collect()
}

impl Harm {
    pub(super) fn new(
        kind: DefectKind,
        subject: &str,
        [harmed, total]: [f64; 2],
        window: Window,
        source: &'static str,
    ) -> Harm {
        Harm {
            kind,
            subject: subject.to_owned(),
            client: String::new(),
            harmed,
            total: total.max(harmed),
            window,
            source,
        }
    }

    /// Keeps the worst window of each kind and subject. Counters since a server's start come last, because their harm
    /// may be long past.
    pub(super) fn keep_worst(all: Vec<Harm>) -> Vec<Harm> {
        let rank =
            |it: &Harm| (it.harmed >= HARMED_REQUESTS_MIN, it.window != Window::SinceStart, it.harmed / it.total);
        let mut worst: SortedMap<(DefectKind, String), Harm> = SortedMap::new();
        for harm in all.into_iter().filter(|it| it.harmed >= 0.5) {
            let known = worst.entry((harm.kind, harm.subject.clone())).or_insert_with(|| harm.clone());
            // Only an audit log knows the sender, and it comes after the scrapes.
            let client = if harm.source == super::AUDIT_LOG && known.source != harm.source { &harm } else { &*known };
            let client = client.client.clone();
            match rank(&harm) > rank(known) {
                true => *known = harm,
                false => known.client = client,
            }
        }
        worst.into_values().collect()
    }
}
