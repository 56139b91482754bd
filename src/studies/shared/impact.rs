//! Extracts the impact on each service, with its root cause, from the record of one run.

use super::cluster_incidents::FAILED_REQUESTS;
use super::root_cause::{RootCause, WeaknessId, service_object};
use crate::runs::trial::{RunOutcomes, outages_by_root};
use reports::diagnosis::blast_radius::BlastRadius;
use reports::diagnosis::cause::Role;
use reports::diagnosis::{Cause, Diagnosis, OutageDiagnosis, Part, Stage, Subject, diagnose_outages};
use reports::results::audit::Harm;
use scenarios::former_names::{Accepted, accepting};
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, DownReason, HarmKind};
use sim_eks::spec::{ServiceGraph, Spec, StepSpec};

/// The downtime in seconds that is worth a blocked operation, or lost requests or data. The value is an assumption.
const OTHER_HARM_S: f64 = 60.0;

/// The impact on one service in one run.
#[derive(Clone, Debug)]
pub(crate) struct Impact {
    pub service: String,
    pub harm: Harm,
    pub downtime_s: f64,
    /// The service's limit in that run.
    pub limit: Option<sim_kernel::SimDuration>,
    /// The time lost, if that exceeds a limit and the downtime does not.
    pub lost_s: Option<f64>,
    pub is_unfinished: bool,
    /// How long the outage lasts, in words, if only the end of a fault with an assumed duration ends it.
    pub until: Option<&'static str>,
    /// The service in which the failure originates. It can be the same as `service`.
    pub root: String,
    pub cause: RootCause,
    /// The other causes that contribute.
    pub other_causes: Vec<WeaknessId>,
    /// The cause that the run's diagnosis gave, if `naming` has replaced it.
    pub diagnosed_cause: Option<WeaknessId>,
    /// Whether a replacement pod could not pull its image because its NAT gateway had failed.
    pub lacks_image: bool,
    pub explanation: String,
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

pub(crate) fn has_objective(model: &Model, metric: &str) -> bool {
    model.objectives.iter().any(|objective| objective.measure == metric)
}

pub(crate) fn is_positive(record: &DetailedRecord, metric: &str) -> bool {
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
    let reason = outage.root.main_period(model.end()).map(|period| &period.reason);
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
        (_, _, Some(first)) => RootCause {
            id: WeaknessId { kind: first.cause, object: service_object(graph, root) },
            ..RootCause::of(first)
        },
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
        lacks_image: outage.causes.iter().any(|part| part.lacks_nat_gateway),
        other_causes: outage.causes.iter().map(id_of).collect(),
        service: outage.downtime.service.clone(),
        harm: if outage.downtime.is_partial_loss() { Harm::LostTime } else { Harm::Outage },
        lost_s: outage.downtime.exceeded_lost_limit.map(|_| outage.downtime.lost.as_secs_f64()),
        downtime_s: outage.downtime.down.as_secs_f64(),
        limit: outage.downtime.limit,
        is_unfinished: outage.downtime.is_down_at_end,
        until: outage
            .downtime
            .lasts_until_repair
            .then(|| reports::answer::headline::limits::until_repair(Spec::of(model))),
        root: root.clone(),
        cause,
        explanation: outage.explanation.clone(),
    }
}

/// Returns the file and line of a workload, or else of the dependency called `name`.
pub(crate) fn source_of(model: &Model, name: &str, workload: Option<usize>) -> Option<String> {
    let of_dependency = || model.objects.dependencies.iter().find(|it| it.name == name).map(|it| &it.source);
    let source = workload.and_then(|index| model.workload(index)).map(|it| &it.source).or_else(of_dependency);
    source.filter(|source| !source.is_empty()).cloned()
}

/// Returns the impact on each service that blocks an operation, loses requests during it or has stranded pods. The
/// services come from the diagnosed main cause of `metric`. For lost requests the other causes follow, since the main
/// one may be present without the operation too. So they do for stranded pods, each of which has its own.
pub(crate) fn operation_impacts(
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
        let workload = named.or(updated).or(served.filter(|_| matches!(harm, Harm::LostRequests | Harm::SlowRequests)));
        let service = workload.filter(|it| *it < model.deployments.len()).and_then(|it| graph.services_of(it).first());
        let service = match (service, name, part.map(|part| &part.subject)) {
            (_, Some(name), _) if harm == Harm::LostWork || harm == Harm::StrandedPods && named.is_none() => {
                name.clone()
            }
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
    let others = diagnosis.causes().into_iter().filter(|it| {
        !matches!(harm, Harm::BlockedOperation | Harm::MissingReplicas | Harm::SlowRequests | Harm::LostAccess)
            && it.cause != main.cause
    });
    let others: Vec<&Part> = others.filter(|it| !it.is_ordinary).flat_map(|it| it.parts).collect();
    main.parts.iter().chain(&others).map(|part| impact(Some(part))).collect()
}

impl Impact {
    /// Returns the outages over a limit, and the other harm that the model's objectives judge.
    pub fn all(model: &Model, graph: &ServiceGraph, record: &DetailedRecord, outcomes: &RunOutcomes) -> Vec<Impact> {
        let downtimes = outages_by_root(record, outcomes, graph, model.end());
        let outages = diagnose_outages(model, record, &downtimes);
        let mut impacts: Vec<Impact> = outages.iter().map(|outage| outage_impact(model, graph, outage)).collect();
        let metrics = HarmKind::ALL.into_iter().filter_map(|kind| Some((kind.metric(), harm_without_outage(kind)?)));
        for (metric, harm) in metrics.chain([(FAILED_REQUESTS, Harm::LostRequests)]) {
            if has_objective(model, metric) && is_positive(record, metric) {
                impacts.extend(operation_impacts(model, graph, record, metric, harm));
            }
        }
        impacts
    }

    /// Returns the outages that no limit forbids, unless they are brief or a healthy cluster has them too.
    pub fn of_tolerated_outages(
        model: &Model,
        graph: &ServiceGraph,
        record: &DetailedRecord,
        outcomes: &RunOutcomes,
    ) -> Vec<Impact> {
        let mut downtimes = record.details.service_downtimes.clone();
        downtimes.retain(|it| {
            it.down.as_secs_f64() >= BlastRadius::BRIEF_S
                && outcomes.get(&it.service).is_none_or(|it| !it.is_bound_to_exceed_limit())
        });
        let mut outages = diagnose_outages(model, record, &downtimes);
        outages.retain(|it| it.causes.iter().any(|part| part.stage == Stage::Precondition || !part.is_ordinary));
        outages.iter().map(|outage| outage_impact(model, graph, outage)).collect()
    }

    /// Returns a clause such as `shop/web is down for 5m`.
    pub fn describe(&self) -> String {
        let (service, time) = (&self.service, reports::show_value(sim_study::Unit::Seconds, self.downtime_s.round()));
        match self.harm {
            Harm::Outage => format!("{service} is down for {}{time}", if self.is_unfinished { "over " } else { "" }),
            Harm::BlockedOperation | Harm::RefusedOperation => format!("{service} blocks progress"),
            other => format!("{service} {}", other.words().1),
        }
    }

    /// Returns the seconds of downtime that the impact is worth.
    pub fn harm_s(&self) -> f64 {
        self.lost_s.unwrap_or(if self.downtime_s > 0.0 { self.downtime_s } else { OTHER_HARM_S })
    }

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
            limit: None,
            lost_s: None,
            is_unfinished: false,
            until: None,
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
        let (id, kind) = (&self.cause.id, self.cause.id.kind.name());
        let of_harm = match self.harm {
            Harm::Outage => accepting(Accepted::Outage, &kind),
            Harm::BlockedOperation => accepting(Accepted::BlockedOperation, &kind),
            Harm::LostWork => accepting(Accepted::LostWork, &kind),
            _ => &[],
        };
        let mut names = Vec::from_iter(std::iter::once(id).chain(&self.other_causes).map(WeaknessId::name));
        for former in of_harm {
            names.push(format!("{former}:{}", self.root));
        }
        for former in accepting(Accepted::Weakness, &kind) {
            names.push(id.name().replacen(&kind, former, 1));
        }
        names.into_iter()
    }

    /// Returns whether the cause is a setting of the service in which the failure originates.
    pub fn is_caused_by_root(&self) -> bool {
        self.cause.id.service() == Some(&self.root)
    }
}
