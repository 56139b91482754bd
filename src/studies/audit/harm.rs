//! What an audit keeps of one run: the impacts on services, and what decides which runs follow.

use super::dropped_requests;
use crate::runs::trial::{RunOutcomes, ServiceOutcome};
use crate::studies::shared::cluster_incidents::FAILED_REQUESTS;
use crate::studies::shared::impact::{Impact, has_objective, is_positive, operation_impacts};
use crate::studies::shared::root_cause::WeaknessId;
use reports::results::audit::Harm;
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, EventKind, FAILED_NODE_GROUP_UPDATES, LimitDoubt};
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::{SimDuration, SortedSet};

/// An outage that stays within the service's downtime limit.
#[derive(Clone, Debug)]
pub(super) struct OutageWithinLimit {
    pub service: String,
    /// The same as [`Impact::root`].
    pub root: String,
    pub downtime_s: f64,
    pub limit: Option<SimDuration>,
    pub is_near_limit: bool,
}

/// The results of one run that the audit uses.
#[derive(Clone, Debug, Default)]
pub(super) struct Outcome {
    pub impacts: Vec<Impact>,
    pub outages_within_limit: Vec<OutageWithinLimit>,
    /// The workloads whose rollout was in progress at the end of the run.
    pub unfinished_rollouts: Vec<usize>,
    /// The losses of synthetic requests by services that stay within their limits.
    pub dropped: Vec<Impact>,
    /// The harm that an audit only names.
    pub lesser: Vec<Impact>,
    /// The causes of the stated requests that fail in a run without faults or changes, however few they are.
    pub steady_failure_causes: Vec<WeaknessId>,
    /// A service that was still down, but not yet over its limit, at the end of the run.
    pub undecided_service: Option<String>,
    /// The services whose limit a guessed call or their time lost leaves undecided.
    pub doubts: Vec<(String, LimitDoubt)>,
    /// Whether a node upgrade was still in progress at the end of the run.
    pub has_unfinished_upgrade: bool,
    /// Whether any service lost a replica or went down.
    pub is_disrupted: bool,
    /// Whether any container was OOM-killed, or killed by a probe.
    pub has_restarts: bool,
    /// The cost of the cluster before any fault, in US dollars a month.
    pub usd_a_month: Option<f64>,
}

impl Outcome {
    pub fn of(model: &Model, graph: &ServiceGraph, record: &DetailedRecord) -> Outcome {
        let outcomes = RunOutcomes::of(record, model.end());
        let mut impacts = Impact::all(model, graph, record, &outcomes);
        let is_steady = Spec::of(model).steps().next().is_none() && !has_objective(model, FAILED_REQUESTS);
        let steady_failures = match is_steady && is_positive(record, FAILED_REQUESTS) {
            true => operation_impacts(model, graph, record, FAILED_REQUESTS, Harm::LostRequests),
            false => Vec::new(),
        };
        let steady_failure_causes = steady_failures.iter().map(|impact| impact.cause.id.clone()).collect();
        if impacts.is_empty() && misses_objective_on_requests(model, record) {
            impacts.extend(steady_failures);
        }
        let mut within_limit = outcomes.iter().filter(|(_, it)| it.limit.is_some() && !it.is_bound_to_exceed_limit());
        Outcome {
            impacts,
            lesser: Vec::new(),
            outages_within_limit: within_limit
                .clone()
                .filter(|(_, it)| it.down.total > SimDuration::ZERO)
                .map(|(name, it)| OutageWithinLimit::of(name, it))
                .collect(),
            unfinished_rollouts: record.details.unfinished_rollouts.iter().map(|(workload, _)| *workload).collect(),
            doubts: record
                .details
                .service_requests
                .iter()
                .filter_map(|it| Some((it.service.clone(), it.doubt.clone()?)))
                .collect(),
            undecided_service: within_limit.find(|(_, it)| it.down.is_unfinished).map(|(name, _)| name.clone()),
            dropped: dropped_requests::impacts(model, graph, record, &outcomes),
            steady_failure_causes,
            usd_a_month: record.measures.iter().find(|it| it.name == "cost.month.total").and_then(|it| it.value),
            has_restarts: record
                .timeline
                .iter()
                .any(|it| it.is(EventKind::MemoryLimit) || it.is(EventKind::PodProbeFailed)),
            is_disrupted: outcomes.iter().any(|(_, it)| it.down.total + it.degraded.total > SimDuration::ZERO),
            has_unfinished_upgrade: record.unfinished.iter().any(|metric| metric == "node_groups.update")
                && !is_positive(record, FAILED_NODE_GROUP_UPDATES),
        }
    }

    /// Keeps only the main cause of lost requests, among those that are not in `known_causes`.
    pub fn keep_new_request_failures(&mut self, known_causes: &SortedSet<WeaknessId>) {
        let is_loss = |impact: &Impact| impact.harm == Harm::LostRequests;
        self.impacts.retain(|impact| !is_loss(impact) || !known_causes.contains(&impact.cause.id));
        let main = self.impacts.iter().find(|impact| is_loss(impact)).map(|impact| impact.cause.id.kind);
        self.impacts.retain(|impact| !is_loss(impact) || Some(impact.cause.id.kind) == main);
    }

    /// Returns only what originates in the services for which `is_kept` is true.
    pub fn into_harm_from(mut self, is_kept: impl Fn(&String) -> bool) -> Outcome {
        self.impacts.retain(|impact| is_kept(&impact.root));
        self.outages_within_limit.retain(|outage| is_kept(&outage.root));
        self.doubts.retain(|(service, doubt)| is_kept(origin_of_doubt(service, doubt)));
        let undecided_service = self.undecided_service.take().filter(&is_kept);
        Outcome { dropped: Vec::new(), lesser: Vec::new(), undecided_service, ..self }
    }

    /// Returns only the releases that a webhook rejects. The node failure that causes it is an incident of its own.
    pub fn into_rejected_releases(mut self) -> Outcome {
        self.impacts.retain(Impact::is_blocked_by_webhook);
        Outcome { impacts: self.impacts, ..Outcome::default() }
    }

    /// Removes the impacts, the doubts and the near-limit outages from a run that combines several incidents, and returns their
    /// root-cause services.
    pub fn take_suspect_roots(&mut self) -> Vec<String> {
        let near_limit =
            self.outages_within_limit.extract_if(.., |outage| outage.is_near_limit).map(|outage| outage.root);
        let doubted = self.doubts.drain(..).map(|(service, doubt)| origin_of_doubt(&service, &doubt).clone());
        self.impacts.drain(..).map(|impact| impact.root).chain(near_limit).chain(doubted).collect()
    }
}

/// Returns the service whose failure raises a doubt about `service`.
fn origin_of_doubt<'s>(service: &'s String, doubt: &'s LimitDoubt) -> &'s String {
    if let LimitDoubt::GuessedCall(callee) = doubt { callee } else { service }
}

impl OutageWithinLimit {
    fn of(service: &str, outcome: &ServiceOutcome) -> OutageWithinLimit {
        OutageWithinLimit {
            service: service.to_owned(),
            root: outcome.root.as_deref().unwrap_or(service).to_owned(),
            downtime_s: outcome.down.total.as_secs_f64(),
            limit: outcome.limit,
            is_near_limit: outcome.is_near_limit(),
        }
    }
}

/// Returns whether a run misses the target on the success rate: that of `[normal_operation]`, or the default one.
fn misses_objective_on_requests(model: &Model, record: &DetailedRecord) -> bool {
    let rate = |metric: &str| record.measures.iter().find(|measure| measure.name == metric)?.value;
    let mut targets =
        model.objectives.iter().filter(|it| it.measure.starts_with("traffic.") && it.measure.contains(".availability"));
    targets.any(|it| rate(&it.measure).is_some_and(|rate| !it.keeps(rate)))
}
