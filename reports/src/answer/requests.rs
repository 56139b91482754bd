//! The table that every run opens with: what was served, the time down, the time slow, and the latency before, during
//! and after the incident, for each traffic source and API client.

pub(crate) mod comparison;

use crate::diagnosis::Report;
use crate::results::numbers::{MISSING_VALUE, is_not_served, show};
use crate::results::short_answer::{Table, TableRow, Weight};
use crate::results::summary::{find_estimate, find_pooled_estimate};
use sim_eks::Plan;
use sim_eks::api_op::ClientClass;
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::plan::ClientLocation;
use sim_eks::record::RunPhase;
use sim_kernel::internal::CompactSort;
use sim_study::{Estimate, Findings, Unit};

/// The time down from which a client matters as much as one with an objective. The value is an assumption.
const LONG_OUTAGE_S: f64 = 600.0;

/// The time down or slow from which a headline names it. It is the default limit of a public service.
const NOTABLE_HARM_S: f64 = 60.0;

/// What a row of the table stands for.
pub(crate) const ROW_NOUN: &str = "client row";
/// Runs that are slow for this many times as long as the median run, and for over a minute, are a group of their own.
const LONG_RUN_MULTIPLE: f64 = 5.0;
/// The rows that are part of the answer. Further rows are context.
const MAIN_ROWS_MAX: usize = 4;
const HEADINGS: [&str; 9] = ["", "served", "down", "slow", "p50", "p99", "p99 before", "during", "after"];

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
        format!("{}{}", if self.is_traffic() { "" } else { "API, " }, self.short_name())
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

    fn has_phases(self) -> bool {
        RunPhase::ALL.into_iter().any(|phase| self.value(RequestMetric::Latency(99, Some(phase))).is_some())
    }

    /// Returns the metric of each column after the name. A run has either the columns of the phases or the others.
    fn columns(self) -> [Option<RequestMetric>; 8] {
        use RequestMetric::*;
        let [p50, p99] = [50, 99].map(|percentile| (!self.has_phases()).then_some(Latency(percentile, None)));
        let [before, during, after] = RunPhase::ALL.map(|phase| p99.is_none().then_some(Latency(99, Some(phase))));
        [Some(Served), Some(TimeDown), Some(TimeSlow), p50, p99, before, during, after]
    }

    /// Formats a figure. It is empty if the record is too old to have it.
    fn text(self, metric: RequestMetric) -> String {
        let Some(estimate) = self.estimate(metric) else { return String::new() };
        let Some(value) = estimate.mean else { return MISSING_VALUE.to_owned() };
        let served = match metric {
            RequestMetric::TimeDown | RequestMetric::TimeSlow => return self.format_time(estimate, value),
            RequestMetric::Latency(_, Some(RunPhase::During)) => self.value(RequestMetric::ServedDuring),
            RequestMetric::Latency(_, None) => self.value(RequestMetric::Served),
            _ => None,
        };
        match served.filter(|_| is_not_served(value)) {
            Some(served) => format!("{:.0} % fail", (100.0 * (1.0 - served)).max(1.0)),
            None => show(estimate.unit, value),
        }
    }

    /// Formats a time as the mean of the runs that have any, and counts those unless they are all.
    fn format_time(self, estimate: &Estimate, mean_s: f64) -> String {
        let (seconds, runs) = match self.affected_runs(estimate) {
            Some((affected, all, seconds)) => (seconds, format!(" ({affected}/{all})")),
            None => (mean_s, String::new()),
        };
        let rounded = if seconds > 0.0 { seconds.round().max(1.0) } else { 0.0 };
        format!("{}{}{runs}", if estimate.unfinished > 0 { "> " } else { "" }, show(Unit::Seconds, rounded))
    }

    /// If only some runs have a value above zero, returns their number, the number of all runs, and their mean.
    fn affected_runs(self, estimate: &Estimate) -> Option<(usize, usize, f64)> {
        let values = self.values_by_run(estimate);
        let affected = values.iter().filter(|value| **value > 0.0).count();
        (estimate.range?[0] == 0.0 && affected > 0)
            .then(|| (affected, values.len(), values.iter().sum::<f64>() / affected as f64))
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
        Some(format!("{whose} {} {verb} for {}", self.short_name(), self.text(metric)))
    }

    /// Returns the row as a sentence of the detailed account.
    fn sentence(self, whose: &str) -> Option<String> {
        let mut text = format!("{} {whose}succeed", show(Unit::Share, self.value(RequestMetric::Served)?));
        if self.value(RequestMetric::TimeSlow) > Some(0.0) {
            text +=
                &format!("; down {}, slow {}", self.text(RequestMetric::TimeDown), self.text(RequestMetric::TimeSlow));
        }
        let [before, during, _] = RunPhase::ALL.map(|phase| self.text(RequestMetric::Latency(99, Some(phase))));
        Some(match self.has_phases() {
            true => format!("{text}; p99 latency {before} before, {during} during"),
            false => format!("{text}; p99 latency {}", self.text(RequestMetric::Latency(99, None))),
        })
    }
}

/// Returns the table. `weight` is that of the API clients after the first row.
pub(crate) fn table(report: &Report, weight: Weight) -> Table {
    let (mut rows, mut headings) = (Vec::new(), HEADINGS);
    for requests in Requests::all(&report.plan, &report.findings) {
        let cells = requests.columns().map(|metric| metric.map(|it| requests.text(it)).unwrap_or_default());
        let weight = match rows.len() {
            0 => Weight::Essential,
            MAIN_ROWS_MAX.. => weight.max(Weight::Useful),
            _ if requests.is_traffic() => Weight::Important,
            _ => weight,
        };
        rows.push(TableRow::new(None, weight, std::iter::once(requests.name()).chain(cells).collect()));
        for (column, metric, heading) in
            [(2, RequestMetric::TimeDown, "down (runs)"), (3, RequestMetric::TimeSlow, "slow (runs)")]
        {
            if requests.estimate(metric).and_then(|estimate| requests.affected_runs(estimate)).is_some() {
                headings[column] = heading;
            }
        }
    }
    Table::new(ROW_NOUN, &headings, 1..headings.len(), rows)
}

/// Says so if a few runs make up much of the time slow in the table's first row.
pub(crate) fn describe_long_runs(report: &Report) -> Option<String> {
    let requests = *Requests::all(&report.plan, &report.findings).first()?;
    let mut times = requests.values_by_run(requests.estimate(RequestMetric::TimeSlow)?);
    times.compact_sort_by(f64::total_cmp);
    let median = *times.get(times.len() / 2).filter(|median| **median > 0.0)?;
    let long = times.iter().filter(|time| **time > (LONG_RUN_MULTIPLE * median).max(60.0)).count();
    let [median, longest] = [median, times[times.len() - 1]].map(|time| show(Unit::Seconds, time.round().max(1.0)));
    let (name, all) = (requests.short_name(), times.len());
    (long > 0).then(|| {
        format!(
            "the table has means: {name} is slow for {median} in a typical run, but up to {longest} in {long} of {all}"
        )
    })
}

/// Describes the API as administrators see it or, without them, as other clients do.
pub(crate) fn describe_api(report: &Report) -> Option<String> {
    [ClientClass::Admin, ClientClass::Ci, ClientClass::Workload, ClientClass::Kubelet].into_iter().find_map(|class| {
        let requests = Requests { requester: Requester::Class(class), findings: &report.findings };
        requests.sentence(&format!("of {} requests ", class.name()))
    })
}

pub(crate) fn describe_traffic(report: &Report) -> Option<String> {
    Requests { requester: Requester::Traffic, findings: &report.findings }.sentence("")
}
