//! The table that every run opens with: what was served, the time lost, down and slow, and the latency before, during
//! and after the incident.
//!
//! This file has the traffic sources and API clients. `row` gives them and the services their cells, `table` chooses the
//! rows of a run, `comparison` those of a study, and `audience` those that compare alternatives.

pub(crate) mod api_harm;
pub(crate) mod audience;
pub mod comparison;
mod row;
mod table;

pub(crate) use row::{NO_PERCENTILE, NO_PERCENTILE_NOTE, format_harm_time, service_table, services_of};
pub use table::TIME_LOST_NOTE;
pub(crate) use table::{UNFINISHED_NOTE, describe_loss, has_row, has_users, public_services, table};

use crate::diagnosis::Report;
use crate::results::numbers::show;
use crate::results::summary::{find_estimate, find_pooled_estimate};
use row::RequestRow;
use sim_eks::Plan;
use sim_eks::api_op::ClientClass;
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::plan::ClientLocation;
use sim_kernel::CompactSort;
use sim_study::{Estimate, Findings, Unit};

/// The time down from which a client matters as much as one with an objective. The value is an assumption.
const LONG_OUTAGE_S: f64 = 600.0;

/// The time lost, down or slow from which a headline names it. It is the default limit of a public service.
pub(super) const NOTABLE_HARM_S: f64 = 60.0;

/// The start of the name of an API client's row.
const API_ROW_PREFIX: &str = "API, ";
/// What a row of the table stands for.
pub(crate) const ROW_NOUN: &str = "table row";
/// Runs that are slow for this many times as long as the median run, and for over a minute, are a group of their own.
const LONG_RUN_MULTIPLE: f64 = 5.0;

/// The results of one traffic source or API client.
#[derive(Clone, Copy)]
pub(crate) struct Requests<'a> {
    pub requester: Requester<'a>,
    findings: &'a Findings,
}

/// Returns the traffic sources and API clients that every study measures.
pub fn requesters(plan: &Plan) -> Vec<Requester<'_>> {
    let mut all: Vec<_> = plan.traffic.sources.iter().map(|source| Requester::Source(&source.name)).collect();
    if all.len() > sim_eks::record::WORKLOADS_TOLD {
        all = vec![Requester::Traffic];
    }
    for client in &plan.clients {
        // The class then counts the same requests. Its estimates are more precise, and objectives use them.
        let class = ClientClass::from(client.class);
        let is_whole_class = matches!(client.place, ClientLocation::Internet(_))
            && client.name == class.name()
            && plan.clients.iter().filter(|other| class == other.class.into()).count() == 1;
        all.push(if is_whole_class { Requester::Class(class) } else { Requester::Client(&client.name) });
    }
    all.extend(plan.workloads.iter().map(|client| Requester::Client(&client.name)));
    all.extend([ClientClass::Kubelet, ClientClass::Controllers].map(Requester::Class));
    all
}

/// Returns the names of the time series of availability, p50 and p99. Each is also the name of a metric.
pub(crate) fn request_series(requester: Requester<'_>) -> [String; 3] {
    [requester.metric(RequestMetric::Served), requester.latency_of_served(50), requester.latency_of_served(99)]
}

/// Returns the group whose time series count these requests, if there is one.
pub(crate) fn charted_group(plan: &Plan, requester: Requester<'_>) -> Option<Requester<'static>> {
    match requester {
        Requester::Traffic | Requester::Source(_) => Some(Requester::Traffic),
        Requester::Class(class) => Some(Requester::Class(class)),
        Requester::Client(name) => {
            let external = plan.clients.iter().find(|client| client.name == name);
            Some(Requester::Class(external.map_or(ClientClass::Workload, |client| client.class.into())))
        }
        _ => None,
    }
}

impl<'a> Requests<'a> {
    /// Returns all who had requests due, the most relevant first.
    pub fn all(plan: &'a Plan, findings: &'a Findings) -> Vec<Requests<'a>> {
        let mut all = Vec::from_iter(requesters(plan).into_iter().map(|requester| Requests { requester, findings }));
        all.retain(|it| it.value(RequestMetric::Served).is_some());
        all.compact_sort_by_cached_key(|it| std::cmp::Reverse(it.relevance(plan)));
        all
    }

    /// Ranks users' traffic first, then a client with an objective or a long outage, and then the longer harm.
    fn relevance(self, plan: &Plan) -> (bool, bool, u64) {
        let has_objective = plan.objectives.iter().any(|objective| {
            Requester::parse(self.findings.pooled_or_same(&objective.measure)).is_some_and(|it| it.0 == self.requester)
        });
        let harm_s: f64 =
            [RequestMetric::TimeDown, RequestMetric::TimeSlow].iter().filter_map(|it| self.value(*it)).sum();
        let is_long_down = self.value(RequestMetric::TimeDown) > Some(LONG_OUTAGE_S);
        (self.is_traffic(), has_objective || is_long_down, harm_s as u64)
    }

    pub fn is_traffic(self) -> bool {
        matches!(self.requester, Requester::Traffic | Requester::Source(_))
    }

    fn short_name(self) -> &'a str {
        match self.requester {
            Requester::Class(ClientClass::Kubelet) => "kubelets",
            Requester::Class(class) => class.name(),
            Requester::Client(name) | Requester::Source(name) => name,
            _ => "all traffic",
        }
    }

    fn name(self) -> String {
        format!("{}{}", if self.is_traffic() { "" } else { API_ROW_PREFIX }, self.short_name())
    }

    fn estimate(self, metric: RequestMetric) -> Option<&'a Estimate> {
        match metric {
            RequestMetric::Latency(percentile, None) => {
                find_pooled_estimate(&self.findings.total, &self.requester.latency_of_served(percentile))
            }
            _ => find_estimate(&self.findings.total, &self.requester.metric(metric)),
        }
    }

    fn value(self, metric: RequestMetric) -> Option<f64> {
        self.estimate(metric)?.mean
    }

    /// Returns the share of the runs that the row describes: those with harm, if a mean of all would hide a long one.
    fn share_of_runs(self) -> f64 {
        let times = self.estimate(RequestMetric::TimeSlow).map(|it| self.values_by_run(it)).unwrap_or_default();
        let harmed = times.iter().filter(|time| **time > 0.0).count() as f64;
        if times.iter().sum::<f64>() > NOTABLE_HARM_S * harmed { harmed / times.len() as f64 } else { 1.0 }
    }

    /// Returns no values for an estimate of another zone, whose runs are not stored.
    fn values_by_run(self, estimate: &Estimate) -> Vec<f64> {
        let column = self.findings.total.iter().position(|it| it.name == estimate.name);
        let values = Vec::from_iter(self.findings.runs.iter().filter_map(|run| *run.values.get(column?)?));
        let mean = values.iter().sum::<f64>() / values.len() as f64;
        if estimate.mean > Some(super::alternatives::SAME_HARM_FACTOR * mean) { Vec::new() } else { values }
    }

    pub fn is_down_for_long(self) -> bool {
        self.value(RequestMetric::TimeDown) > Some(NOTABLE_HARM_S)
    }

    /// Returns a clause on a long time down or slow that has no objective.
    pub fn describe_uncovered_harm(self, plan: &Plan) -> Option<String> {
        let times = [(RequestMetric::TimeDown, "fail"), (RequestMetric::TimeSlow, "are slow or fail")];
        let owners = [self.requester, if self.is_traffic() { Requester::Traffic } else { self.requester }];
        let is_covered =
            |metric| plan.objectives.iter().any(|it| owners.map(|of| of.metric(metric)).contains(&it.measure));
        let (metric, verb) =
            times.into_iter().find(|(it, _)| self.value(*it) > Some(NOTABLE_HARM_S) && !is_covered(*it))?;
        let whose = if self.is_traffic() { "requests to" } else { "API requests of" };
        Some(format!("{whose} {} {verb} for {}", self.short_name(), RequestRow::of_client(self).text(metric)))
    }
}

/// Returns the most time that any source of stated traffic loses, in seconds.
pub(super) fn most_lost_by_traffic_s(plan: &Plan, findings: &Findings) -> f64 {
    let sources = Requests::all(plan, findings).into_iter().filter(|it| it.is_traffic());
    sources.filter_map(|it| Some(it.estimate(RequestMetric::TimeLost)?.range?[1])).fold(0.0, f64::max)
}

/// Says so if a few runs make up much of the time slow of the most relevant client.
pub(crate) fn describe_long_runs(report: &Report) -> Option<String> {
    let requests = *Requests::all(&report.plan, &report.findings).first()?;
    let mut times = requests.values_by_run(requests.estimate(RequestMetric::TimeSlow)?);
    times.compact_sort_by(f64::total_cmp);
    let median = *times.get(times.len() / 2).filter(|median| **median > 0.0)?;
    let long = times.iter().filter(|time| **time > (LONG_RUN_MULTIPLE * median).max(60.0)).count();
    let [median, longest] = [median, times[times.len() - 1]].map(|time| show(Unit::Seconds, time.round().max(1.0)));
    let (name, all) = (requests.short_name(), times.len());
    let preposition = if requests.is_traffic() { "to" } else { "from" };
    (long > 0).then(|| {
        format!(
            "the runs differ widely: requests {preposition} {name} are slow for {median} in a typical run, but for up to {longest} in {long} of {all} runs"
        )
    })
}

/// Describes the API as administrators see it or, without them, as other clients do.
pub(crate) fn describe_api(report: &Report) -> Option<String> {
    [ClientClass::Admin, ClientClass::Ci, ClientClass::Workload, ClientClass::Kubelet].into_iter().find_map(|class| {
        let requests = Requests { requester: Requester::Class(class), findings: &report.findings };
        RequestRow::of_client(requests).sentence(&format!("of {} requests ", class.name()))
    })
}

/// Describes all stated traffic or, without any, the requests of the first service.
pub(crate) fn describe_traffic(report: &Report) -> Option<String> {
    let stated = RequestRow::of_client(Requests { requester: Requester::Traffic, findings: &report.findings });
    stated.sentence("").or_else(|| {
        let service = report.blast_radius.users.iter().find(|it| it.time_slow_s.is_some())?;
        RequestRow::of_service(service, &report.findings).sentence(&format!("of those to {} ", service.name))
    })
}
