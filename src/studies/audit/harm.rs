//! Extracts the impact on each service from the record of one run.

use super::dropped_requests;
use super::root_cause::{RootCause, WeaknessId, service_object};
use crate::studies::shared::cluster_incidents::FAILED_REQUESTS;
use crate::trial::{RunOutcomes, ServiceOutcome, outages_by_root};
use reports::diagnosis::{Cause, Diagnosis, OutageDiagnosis, Part, Subject, diagnose_outages};
use reports::internal::audit::Harm;
use reports::internal::causes::Role;
use sim_eks::Model;
use sim_eks::internal::HarmKind;
use sim_eks::record::{DetailedRecord, DownReason, EventKind, FAILED_NODE_GROUP_UPDATES, ServiceDowntime};
use sim_eks::spec::{ServiceGraph, Spec, StepSpec};
use sim_kernel::SimDuration;
use sim_kernel::internal::SortedSet;

const SUCCESS_RATE: &str = "traffic.availability";

/// An outage is near its limit if it takes at least this fraction of the limit. The value is an assumption.
const NEAR_LIMIT_FRACTION: f64 = 0.75;

/// The impact on one service in one run.
#[derive(Clone, Debug)]
pub(super) struct Impact {
    pub service: String,
    pub harm: Harm,
    pub downtime_s: f64,
    pub is_unfinished: bool,
    /// Whether the harm shows without synthetic requests too.
    pub shows_without_requests: bool,
    /// The service in which the failure originates. It can be the same as `service`.
    pub root: String,
    pub cause: RootCause,
    /// The other causes that contribute.
    pub other_causes: Vec<WeaknessId>,
    /// The cause that the run's diagnosis gave, if `naming` has replaced it.
    pub diagnosed_cause: Option<WeaknessId>,
    /// Whether a replacement pod could not pull its image.
    pub lacks_image: bool,
    pub explanation: String,
}

/// An outage that stays within the service's downtime limit.
#[derive(Clone, Debug)]
pub(super) struct OutageWithinLimit {
    pub service: String,
    /// The same as [`Impact::root`].
    pub root: String,
    pub downtime_s: f64,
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
    /// The harm that `ekssim run` judges, and that an audit only names.
    pub lesser: Vec<Impact>,
    /// The causes of the stated requests that fail in a run without faults or changes, however few they are.
    pub steady_failure_causes: Vec<WeaknessId>,
    /// A service that was still down, but not yet over its limit, at the end of the run.
    pub undecided_service: Option<String>,
    /// A service that lost part of its stated requests for longer than its limit.
    pub losing_service: Option<String>,
    /// Whether a node upgrade was still in progress at the end of the run.
    pub has_unfinished_upgrade: bool,
    /// Whether any service lost a replica or went down.
    pub is_disrupted: bool,
    /// Whether any container was OOM-killed, or killed by a probe.
    pub has_restarts: bool,
}

impl Outcome {
    pub fn of(model: &Model, graph: &ServiceGraph, record: &DetailedRecord) -> Outcome {
        let outcomes = RunOutcomes::of(record, model.end());
        let downtimes = outages_by_root(record, &outcomes, graph, model.end());
        let outages = diagnose_outages(model, record, &downtimes);
        let mut impacts: Vec<Impact> = outages.iter().map(|outage| outage_impact(model, graph, outage)).collect();
        let metrics = HarmKind::ALL.into_iter().filter_map(|kind| Some((kind.metric(), harm_without_outage(kind)?)));
        for (metric, harm) in metrics.chain([(FAILED_REQUESTS, Harm::LostRequests)]) {
            if has_objective(model, metric) && is_positive(record, metric) {
                impacts.extend(operation_impacts(model, graph, record, metric, harm));
            }
        }
        let lesser = impacts.extract_if(.., |impact| impact.harm == Harm::LostWork).collect();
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
            lesser,
            outages_within_limit: within_limit
                .clone()
                .filter(|(_, it)| it.down.total > SimDuration::ZERO)
                .map(|(name, it)| OutageWithinLimit::of(name, it))
                .collect(),
            unfinished_rollouts: record.details.unfinished_rollouts.iter().map(|(workload, _)| *workload).collect(),
            losing_service: within_limit.clone().find(|(_, it)| it.loses_requests).map(|(name, _)| name.clone()),
            undecided_service: within_limit.find(|(_, it)| it.down.is_unfinished).map(|(name, _)| name.clone()),
            dropped: dropped_requests::impacts(model, graph, record, &outcomes),
            steady_failure_causes,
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
        let [undecided_service, losing_service] =
            [self.undecided_service.take(), self.losing_service.take()].map(|it| it.filter(&is_kept));
        Outcome { dropped: Vec::new(), lesser: Vec::new(), undecided_service, losing_service, ..self }
    }

    /// Returns only the releases that a webhook rejects. The node failure that causes it is an incident of its own.
    pub fn into_rejected_releases(mut self) -> Outcome {
        self.impacts.retain(Impact::is_blocked_by_webhook);
        Outcome { impacts: self.impacts, ..Outcome::default() }
    }

    /// Removes the impacts and the near-limit outages from a run that combines several incidents, and returns their
    /// root-cause services.
    pub fn take_suspect_roots(&mut self) -> Vec<String> {
        let near_limit =
            self.outages_within_limit.extract_if(.., |outage| outage.is_near_limit).map(|outage| outage.root);
        self.impacts.drain(..).map(|impact| impact.root).chain(near_limit).collect()
    }
}

impl OutageWithinLimit {
    fn of(service: &str, outcome: &ServiceOutcome) -> OutageWithinLimit {
        let counted_s = outcome.counted.as_secs_f64();
        OutageWithinLimit {
            service: service.to_owned(),
            root: outcome.root.as_deref().unwrap_or(service).to_owned(),
            downtime_s: outcome.down.total.as_secs_f64(),
            is_near_limit: outcome.limit.is_some_and(|limit| counted_s >= NEAR_LIMIT_FRACTION * limit.as_secs_f64()),
        }
    }
}

/// Returns what an audit calls a harm. Outages are read from the services' outcomes instead.
fn harm_without_outage(kind: HarmKind) -> Option<Harm> {
    Some(match kind {
        HarmKind::Outage => return None,
        HarmKind::DeadlockedRollout
        | HarmKind::FailedNodeGroupUpdate
        | HarmKind::BlockedDrain
        | HarmKind::LockedOutClient => Harm::BlockedOperation,
        HarmKind::StrandedPods => Harm::StrandedPods,
        HarmKind::FailedLookups => Harm::FailedLookups,
        HarmKind::FailedJob | HarmKind::LostBarePod => Harm::LostWork,
        HarmKind::BlockedDaemonPods => Harm::BlockedPods,
        HarmKind::RefusedOperation => Harm::RefusedOperation,
    })
}

fn has_objective(model: &Model, metric: &str) -> bool {
    model.objectives.iter().any(|objective| objective.measure == metric)
}

/// Returns whether a run misses the objective on the success rate that a scenario with traffic gets by default.
fn misses_objective_on_requests(model: &Model, record: &DetailedRecord) -> bool {
    let rate = record.measures.iter().find(|measure| measure.name == SUCCESS_RATE).and_then(|measure| measure.value);
    model.objectives.iter().any(|it| it.measure == SUCCESS_RATE && rate.is_some_and(|rate| !it.keeps(rate)))
}

fn is_positive(record: &DetailedRecord, metric: &str) -> bool {
    record.measures.iter().any(|measure| measure.name == metric && measure.value.is_some_and(|value| value > 0.0))
}

fn outage_impact(model: &Model, graph: &ServiceGraph, outage: &OutageDiagnosis<'_>) -> Impact {
    let root = &outage.root.service;
    let members = graph.find(root).map_or(&[][..], |index| &graph.services()[index].members);
    let workloads = || members.iter().copied().filter(|member| *member < model.deployments.len());
    // A cause outside the service, such as the only NAT gateway, is shared with the other services that it takes down.
    let is_shared = |part: &&Part| match &part.subject {
        _ if part.is_ordinary || part.cause.is(Role::Unexplained) => false,
        Subject::Workload(name) => workloads().all(|member| model.workload_full_name(member) != *name),
        Subject::Dependency(name) => name != root,
        _ => true,
    };
    let reason = outage.root.longest_period(model.end()).map(|period| &period.reason);
    let own = |kind: Cause, text: String| RootCause::new(kind, service_object(graph, root), text);
    let mut cause = match (outage.causes.iter().find(is_shared), reason, outage.causes.first()) {
        (_, Some(DownReason::FailoverNotTriggered), _) => own(
            Cause::FailoverTrigger,
            format!("{root} does not fail over while its cut-off primary reaches the Kubernetes API"),
        ),
        (Some(shared), ..) => RootCause::of(shared),
        (_, Some(DownReason::TooFewCopies { .. }), _) => {
            own(Cause::WriteCopies, format!("{root} can lose the copies that a write needs"))
        }
        (_, Some(DownReason::QuorumLost { .. }), _) => own(Cause::Quorum, format!("{root} can lose its quorum")),
        (_, Some(DownReason::PrimaryFailover), _) if !outage.root.is_dependency => {
            own(Cause::SlowFailover, format!("{root} takes too long to replace its primary"))
        }
        (_, Some(DownReason::PrimaryLost), _) => {
            own(Cause::FixedPrimary, format!("nothing replaces the primary of {root}"))
        }
        (_, _, Some(first)) if first.cause.is(Role::Unexplained) => own(Cause::Unavailable, first.text.clone()),
        (_, _, Some(first)) => RootCause { source: first.source.clone(), ..own(first.cause, first.text.clone()) },
        _ => own(Cause::Unavailable, format!("{root} can go down")),
    };
    if cause.id.service() == Some(root) {
        cause.source = cause.source.or_else(|| source_of(model, root, workloads().next()));
    }
    let id_of = |part: &Part| match is_shared(&part) {
        true => RootCause::of(part).id,
        false => WeaknessId { kind: part.cause, object: service_object(graph, root) },
    };
    Impact {
        diagnosed_cause: None,
        lacks_image: outage.causes.iter().any(|part| part.cause == Cause::ImageRegistry),
        other_causes: outage.causes.iter().map(id_of).collect(),
        service: outage.downtime.service.clone(),
        harm: Harm::Outage,
        downtime_s: outage.downtime.down.as_secs_f64(),
        is_unfinished: outage.downtime.is_down_at_end,
        shows_without_requests: exceeds_limit_without_requests(model, outage.downtime),
        root: root.clone(),
        cause,
        explanation: outage.explanation.clone(),
    }
}

/// Returns whether the periods that only the service graph shows are clearly longer than the limit.
fn exceeds_limit_without_requests(model: &Model, downtime: &ServiceDowntime) -> bool {
    let periods = downtime.periods.iter().filter(|period| !period.reason.is_seen_in_requests());
    let down: SimDuration = periods.map(|period| period.until.unwrap_or(model.end()) - period.from).sum();
    downtime.limit.is_some_and(|limit| !downtime.is_public || down > limit * 2 + downtime.excused)
}

/// Returns the file and line of a workload, or else of the dependency called `name`.
pub(super) fn source_of(model: &Model, name: &str, workload: Option<usize>) -> Option<String> {
    let of_dependency = || model.objects.dependencies.iter().find(|it| it.name == name).map(|it| &it.source);
    let source = workload.and_then(|index| model.workload(index)).map(|it| &it.source).or_else(of_dependency);
    source.filter(|source| !source.is_empty()).cloned()
}

/// Returns the impact on each service that blocks an operation, loses requests during it or has stranded pods. The
/// services come from the diagnosed main cause of `metric`. For lost requests the other causes follow, since the main
/// one may be present without the operation too. So they do for stranded pods, each of which has its own.
pub(super) fn operation_impacts(
    model: &Model,
    graph: &ServiceGraph,
    record: &DetailedRecord,
    metric: &str,
    harm: Harm,
) -> Vec<Impact> {
    let diagnosis = Diagnosis::of_metric(model, record, metric).unwrap_or_default();
    let updated = Spec::of(model).steps().find_map(StepSpec::updated_workload);
    let served = model.traffic.sources.first().map(|source| model.traffic.servers[source.server].deployment);
    let impact = |part: Option<&Part>| {
        let name = part.and_then(|part| match &part.subject {
            Subject::Workload(name) => Some(name),
            _ => part.workload.as_ref(),
        });
        let named = name.and_then(|name| (0..model.workload_count()).find(|it| model.workload_full_name(*it) == *name));
        let workload = named.or(updated).or(served.filter(|_| harm == Harm::LostRequests));
        let service = workload.filter(|it| *it < model.deployments.len()).and_then(|it| graph.services_of(it).first());
        let service = match (service, name, part.map(|part| &part.subject)) {
            (_, Some(name), _) if harm == Harm::LostWork => name.clone(),
            (Some(service), ..) => graph.services()[*service].name.clone(),
            (_, Some(name), _) if !matches!(harm, Harm::BlockedOperation | Harm::LostRequests) => name.clone(),
            (.., Some(Subject::NodeGroup(group))) if harm == Harm::RefusedOperation => format!("node group {group}"),
            _ => model.cluster.name.clone(),
        };
        let unknown =
            || RootCause::new(Cause::Other, service_object(graph, &service), format!("{metric} is above zero"));
        let mut cause = part.map_or_else(unknown, RootCause::of);
        let is_shared = matches!(harm, Harm::MissingReplicas | Harm::BlockedPods) && cause.id.service().is_none();
        if cause.id.kind != Cause::ZoneWithoutNode && !is_shared {
            cause.source = cause.source.or_else(|| source_of(model, &service, workload));
        }
        Impact::without_downtime(service, harm, cause)
    };
    let Some(main) = diagnosis.main_cause() else { return vec![impact(None)] };
    let others = diagnosis
        .causes()
        .into_iter()
        .filter(|it| !matches!(harm, Harm::BlockedOperation | Harm::MissingReplicas) && it.cause != main.cause);
    let others: Vec<&Part> = others.filter(|it| !it.is_ordinary).flat_map(|it| it.parts).collect();
    main.parts.iter().chain(&others).map(|part| impact(Some(part))).collect()
}

impl Impact {
    pub fn is_blocked_by_webhook(&self) -> bool {
        self.harm == Harm::BlockedOperation && self.cause.id.kind == Cause::AdmissionWebhook
    }

    /// Creates the impact on a service that has `cause` itself.
    pub fn without_downtime(service: String, harm: Harm, cause: RootCause) -> Impact {
        Impact {
            root: service.clone(),
            service,
            harm,
            downtime_s: 0.0,
            is_unfinished: false,
            shows_without_requests: true,
            other_causes: Vec::new(),
            diagnosed_cause: None,
            lacks_image: false,
            explanation: cause.text.clone(),
            cause,
        }
    }

    /// Returns the names that accept the weakness: its own, those of contributing causes, and those that an earlier
    /// release gave the same outage.
    pub fn accepting_names(&self) -> impl Iterator<Item = String> {
        let former = self.cause.id.kind.info().former.iter().filter(|(harm, _)| *harm == self.harm);
        let former = former.map(|(_, cause)| format!("{}:{}", cause.name(), self.root));
        let launch = (self.cause.id.kind == Cause::LaunchInFailedZone)
            .then(|| WeaknessId { kind: Cause::NodeLaunchTime, ..self.cause.id.clone() }.name());
        std::iter::once(&self.cause.id).chain(&self.other_causes).map(WeaknessId::name).chain(former).chain(launch)
    }

    /// Returns whether the cause is a setting of the service in which the failure originates.
    pub fn is_caused_by_root(&self) -> bool {
        self.cause.id.service() == Some(&self.root)
    }
}
