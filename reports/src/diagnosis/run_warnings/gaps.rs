//! Finds the runs that did not ask the scenario's question: a fault had no effect, the load was not delivered, or nothing
//! judges the harm.

use super::RunWarning;
use crate::diagnosis::verdict::limits::states_no_objective;
use crate::results::numbers::show;
use crate::results::summary;
use sim_eks::fault::Layer;
use sim_eks::measures::requests::{RequestMetric, Requester, RunPhase};
use sim_eks::record::{EventKind, TimelineEvent};
use sim_eks::spec::{Spec, StepSpec};
use sim_eks::{Plan, Record};
use sim_kernel::{SimTime, SortedMap, SortedSet};
use sim_study::{Estimate, Findings, NOT_SERVED_S, Unit};

const FAULT_WITHOUT_EFFECT_KIND: &str = "fault_without_effect";
const UNDELIVERED_LOAD_KIND: &str = "undelivered_load";
const UNJUDGED_OUTAGE_KIND: &str = "unjudged_outage";
/// The fraction of the stated load below which it counts as not delivered. The value is an assumption.
const DELIVERED_FRACTION_MIN: f64 = 0.9;
/// The number of pods that may still await their replacement when a healthy run ends. The value is an assumption.
const PODS_IN_FLIGHT_MAX: f64 = 5.0;

/// The requests of a rare client that may still be in flight when a run ends. The value is an assumption.
const REQUESTS_IN_FLIGHT_MAX: f64 = 10.0;
/// The metrics that show a control plane at a limit, each with its threshold and its meaning.
const SATURATION_SIGNS: [(&str, f64, &str); 5] = [
    ("etcd.alarm", f64::MIN_POSITIVE, "etcd is full"),
    ("limit.api_server.memory", 1.0, "the API servers run out of memory"),
    ("limit.api_server.cpu", 0.95, "the API servers' CPU is saturated"),
    ("limit.etcd.cpu", 0.95, "etcd is saturated"),
    ("limit.api_server.seats", 0.95, "the seats of their priority level are saturated"),
];

impl RunWarning {
    /// Returns the warnings for which [`RunWarning::is_gap`] holds.
    pub(crate) fn of_gaps<'r>(
        spec: Spec<'_>,
        findings: &Findings,
        records: impl Iterator<Item = &'r Record> + Clone,
    ) -> Vec<RunWarning> {
        let faults = faults_without_effect(spec, records).into_iter().map(|text| (FAULT_WITHOUT_EFFECT_KIND, text));
        let loads = undelivered_churn(spec.plan(), findings).into_iter().chain(unserved_requests(spec, findings));
        let all = faults.chain(loads.map(|text| (UNDELIVERED_LOAD_KIND, text)));
        let all = all.chain(unjudged_api_outage(spec, findings).map(|text| (UNJUDGED_OUTAGE_KIND, text)));
        all.map(|(kind, text)| RunWarning { kind: kind.to_owned(), text, configuration: None }).collect()
    }

    /// Returns whether the warning says that the stated load was not delivered.
    pub fn is_undelivered_load(&self) -> bool {
        self.kind == UNDELIVERED_LOAD_KIND
    }

    pub(crate) fn is_unjudged_outage(&self) -> bool {
        self.kind == UNJUDGED_OUTAGE_KIND
    }

    pub(crate) fn is_fault_without_effect(&self) -> bool {
        self.kind == FAULT_WITHOUT_EFFECT_KIND
    }

    /// Returns whether the warning says that the runs did not ask the scenario's question. They cannot then be MET.
    pub fn is_gap(&self) -> bool {
        [FAULT_WITHOUT_EFFECT_KIND, UNDELIVERED_LOAD_KIND, UNJUDGED_OUTAGE_KIND].contains(&self.kind.as_str())
    }
}

/// Describes an outage of the API that outlasts a scenario which has only service limits. They say nothing about it.
fn unjudged_api_outage(spec: Spec<'_>, findings: &Findings) -> Option<String> {
    let has_only_limits = states_no_objective(spec) && !spec.plan().objectives.is_empty();
    let is_ongoing = |it: &&Estimate| it.name.starts_with("api.time_down.") && it.unfinished > 0;
    let client = findings.total.iter().find(is_ongoing).filter(|_| has_only_limits)?.name.rsplit('.').next()?;
    Some(format!("API requests from {client} still fail when the run ends, and no objective judges that"))
}

/// Describes each fault that has no effect in any run. A repeated fault counts only if no repetition has one.
fn faults_without_effect<'r>(spec: Spec<'_>, records: impl Iterator<Item = &'r Record> + Clone) -> Vec<String> {
    let event_at = |record: &'r Record, at: SimTime| -> Option<&'r TimelineEvent> {
        record.timeline.iter().find(|event| event.first == at && event.is(EventKind::FaultNoTarget))
    };
    let mut times_by_fault: SortedMap<String, Vec<SimTime>> = SortedMap::new();
    for step in spec.steps().filter(|step| StepSpec::is_fault(*step)) {
        times_by_fault.entry(step.description()).or_default().push(step.start_time());
    }
    let is_in_all_runs = |at: &SimTime| records.clone().all(|record| event_at(record, *at).is_some());
    let ineffective = times_by_fault.into_values().filter(|times| times.iter().all(is_in_all_runs));
    let describe = |at: SimTime| {
        let event = event_at(records.clone().next()?, at)?;
        Some(format!("at {}, a {}", show(Unit::Seconds, (at - SimTime::ZERO).as_secs_f64()), event.text))
    };
    ineffective.map(|times| times[0]).collect::<SortedSet<_>>().into_iter().filter_map(describe).collect()
}

fn undelivered_churn(plan: &Plan, findings: &Findings) -> Option<String> {
    // A churn of two is one deletion and one creation.
    let (offered_per_s, seconds) = (plan.churn / 2.0, plan.duration.as_secs_f64());
    let created = summary::find_estimate(&findings.total, "pods.recreated")?.mean?;
    (created + PODS_IN_FLIGHT_MAX < DELIVERED_FRACTION_MIN * offered_per_s * seconds).then(|| {
        format!(
            "the churn asks for {offered_per_s:.1} new pods a second, but only {:.1} are created",
            created / seconds
        )
    })
}

/// Describes the API load that a saturated control plane did not serve. Requests that an incident makes fail are its
/// result, and no gap. So if a step can burden the API, only the clients count that it failed before any step.
fn unserved_requests(spec: Spec<'_>, findings: &Findings) -> Option<String> {
    let (plan, mean) = (spec.plan(), |metric: &str| summary::find_estimate(&findings.total, metric)?.mean);
    let (_, _, reason) = SATURATION_SIGNS.iter().find(|(metric, least, _)| mean(metric) >= Some(*least))?;
    let spares_api = |step: StepSpec<'_>| step.fault().is_some_and(|it| it.properties().layer == Layer::Application);
    let are_steps_harmless = spec.steps().all(spares_api);
    let mut all = Vec::new();
    for client in plan.workloads.iter().map(|client| &client.name) {
        let before = Requester::Client(client).metric(RequestMetric::Latency(99, Some(RunPhase::Before)));
        if are_steps_harmless || mean(&before) >= Some(NOT_SERVED_S) {
            all.extend(mean(&format!("client.{client}.offered")).zip(mean(&format!("client.{client}.rate"))));
        }
    }
    let seconds = (plan.duration - plan.warm_up).as_secs_f64();
    let (offered, served) = all
        .into_iter()
        .filter(|(offered, served)| *served < DELIVERED_FRACTION_MIN * offered)
        .filter(|(offered, served)| (offered - served) * seconds > REQUESTS_IN_FLIGHT_MAX)
        .reduce(|a, b| (a.0 + b.0, a.1 + b.1))?;
    let [offered, served] = [offered, served].map(|rate| crate::results::numbers::significant(rate, 2));
    Some(format!("only {served} of {offered} API requests a second are served, because {reason}"))
}
