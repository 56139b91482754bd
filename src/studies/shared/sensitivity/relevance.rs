//! Ranks assumptions by how likely they are to affect a verdict.
//!
//! Each assumption belongs to a mechanism, such as image pulls or node launches, and each mechanism gets a relevance
//! score. The score is highest if the diagnosis shows that the mechanism degrades a metric. A mechanism that does no
//! harm with the assumed values could still do harm with other values. So a mechanism also gets a score if it merely
//! occurred in the runs.

use super::Baseline;
use crate::runs::trial::RunOutcomes;
use reports::diagnosis::{Cause, Diagnosis, Stage};
use reports::{Judgement, VerdictStatus};
use scenarios::assumptions::{AppliedAssumption, Mechanism};
use sim_eks::plan::Change;
use sim_eks::plan::traffic::LoadBalancerKind;
use sim_eks::record::EventKind::{self, *};
use sim_eks::record::{DownReason, DownReasonKind, NeedKind, is_about_dependencies, is_about_requests};
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::CompactSort;

/// The relevance score that a mechanism gets if the diagnosis names it as the only cause of a missed objective. The
/// score is added to the mechanism's entry in `RelevanceCriteria::weights_by_metric_kind`.
const MISSED_OBJECTIVE_CAUSE_SCORE: f64 = 2.0;
/// The relevance score that a mechanism gets if it alone uses up the whole error budget of an objective that is still
/// met. If less of the budget is used, the score shrinks in proportion.
const MET_OBJECTIVE_CAUSE_SCORE: f64 = 1.0;
/// If several assumptions belong to one mechanism, each gets this fraction of the previous one's relevance score. The
/// first few tests then cover several mechanisms.
const SAME_MECHANISM_DISCOUNT: f64 = 0.8;
/// The name prefixes of the Kubernetes API metrics.
const API_METRIC_PREFIXES: [&str; 10] =
    ["api.", "slo.", "etcd.", "kubelet.", "ci.", "exec.", "client.", "control_plane.", "controllers.", "limit."];

const ZONE_FAILURE_EVENTS: &[EventKind] = &[ZoneDark, ZoneCutOff, ZoneImpaired];
const LOST_ENDPOINT_EVENTS: &[EventKind] = &[ZoneDark, ZoneCutOff, NodeLoss, NodeNotReady, DnsLoses];
const NODE_FAILURE_EVENTS: &[EventKind] = &[NodeLoss, NodeNotReady, InstanceImpaired, ZoneDark];
const POD_TERMINATION_EVENTS: &[EventKind] = &[DeploymentUpdated, NodeDrain, UpdateBegins, TrafficSigterm, SpotNotice];
const BURST_AND_ROLLOUT_EVENTS: &[EventKind] = &[TrafficSurge, DeploymentUpdated, UpdateBegins];
const POD_START_EVENTS: &[EventKind] = &[
    PodsPlaced,
    DeploymentUpdated,
    DeploymentScaled,
    DeploymentAutoscaled,
    PodsKilled,
    PodEvicted,
    NodeDrain,
    ImagePull,
];

/// The data for scoring the relevance of a mechanism, such as image pulls, to a verdict.
struct RelevanceCriteria {
    /// The diagnosed causes that indicate that the mechanism degrades a metric.
    causes: &'static [Cause],
    /// The stages of a diagnosis, such as the image pull, that belong to the mechanism.
    stages: &'static [Stage],
    /// The timeline events that show that the mechanism occurred in a run. An empty list means that it occurs in every
    /// run.
    events: &'static [EventKind],
    /// The assumed probability that the mechanism decides an objective, given that it occurs in the run. There is one
    /// value for each kind of metric: `[requests, pods and nodes, Kubernetes API]`.
    weights_by_metric_kind: [f64; 3],
}

fn relevance_criteria_of(mechanism: Mechanism) -> RelevanceCriteria {
    use Cause as C;
    let (causes, stages, events, weights): (&[Cause], &[Stage], &[EventKind], _) = match mechanism {
        Mechanism::Egress => (&[C::SingleNatGateway, C::EndpointAccess], &[], ZONE_FAILURE_EVENTS, [1.0, 1.0, 0.5]),
        Mechanism::Deregistration => (&[C::PreStop], &[], POD_TERMINATION_EVENTS, [0.9, 0.0, 0.0]),
        Mechanism::Registration => {
            (&[C::ReadinessGate, C::TargetRegistration], &[], &[TrafficRegistered], [0.6, 0.2, 0.0])
        }
        Mechanism::Ejection => (&[C::HealthCheck], &[], &[TrafficUnhealthy], [0.6, 0.0, 0.0]),
        Mechanism::ZoneInDns => (&[C::ZoneInDns, C::ClientDnsCache], &[], ZONE_FAILURE_EVENTS, [0.8, 0.0, 0.0]),
        // The default hides the failures of other clients, so no diagnosis would point here.
        Mechanism::ClientConnections => {
            (&[C::ZoneInDns], &[], ZONE_FAILURE_EVENTS, [MISSED_OBJECTIVE_CAUSE_SCORE, 0.3, 0.0])
        }
        Mechanism::ApiClientDistance => (&[], &[], &[], [0.0, 0.0, 0.9]),
        Mechanism::RequestCost => (
            &[C::ServiceTime, C::TooFewReplicas, C::CpuLimit, C::NodeCpu, C::RetryStorm, C::HpaMaximum, C::HpaDelay],
            &[Stage::Queueing],
            &[],
            [0.5, 0.1, 0.0],
        ),
        Mechanism::WarmUp => (&[], &[], BURST_AND_ROLLOUT_EVENTS, [0.85, 0.0, 0.0]),
        Mechanism::RequestQueue => (&[], &[Stage::Queueing], BURST_AND_ROLLOUT_EVENTS, [0.5, 0.0, 0.0]),
        Mechanism::CallGraph => (&[C::DependencyOutage, C::SingleReplica], &[], &[], [0.7, 0.0, 0.0]),
        // A pool hides dead endpoints and lost lookups, so no diagnosis would point here.
        Mechanism::CallConnections => (&[], &[], LOST_ENDPOINT_EVENTS, [MISSED_OBJECTIVE_CAUSE_SCORE, 0.3, 0.0]),
        Mechanism::ClusterDns => (&[], &[], &[], [2.0 * MISSED_OBJECTIVE_CAUSE_SCORE; 3]),
        Mechanism::DependencyFailover => {
            (&[C::DependencyFailover, C::DeadConnections], &[], &[DependencyDown, DependencyFailover], [1.0, 0.0, 0.0])
        }
        Mechanism::PodExit => (&[C::TerminationGracePeriod], &[], POD_TERMINATION_EVENTS, [0.2, 0.4, 0.0]),
        Mechanism::PodStart => {
            (&[C::StartupTime, C::ReadinessProbe], &[Stage::Readiness], POD_START_EVENTS, [0.3, 0.7, 0.0])
        }
        Mechanism::ImagePull => (&[C::ImagePullTime], &[Stage::ImagePull], POD_START_EVENTS, [0.2, 0.6, 0.0]),
        Mechanism::Volumes => {
            (&[C::VolumeAttachment], &[], &[VolumeWait, VolumeForced, StatefulBack, NodeDrain], [0.2, 0.5, 0.0])
        }
        Mechanism::NodeReplacement => {
            (&[C::NoSpareCapacity, C::StatefulSetPodNotDeleted], &[], NODE_FAILURE_EVENTS, [0.3, 0.8, 0.0])
        }
        Mechanism::AutoScalingHealthCheck => (
            &[C::StatefulSetPodNotDeleted],
            &[Stage::InstanceReplacement],
            &[InstanceFoundTerminated, InstanceImpaired, GroupBatchFull],
            [0.3, 0.7, 0.0],
        ),
        Mechanism::NodeLaunch => (
            &[C::NodeLaunchTime],
            &[Stage::NodeLaunch],
            &[InstanceLaunched, InstanceBoots, KarpenterLaunched, FargateLaunched, NodeJoined],
            [0.2, 0.6, 0.0],
        ),
        Mechanism::NodeCapacity => (&[C::NoSpareCapacity, C::NodeCpu, C::NodeGroupMaximum], &[], &[], [0.6, 0.9, 0.0]),
        Mechanism::ZonalShift => (&[], &[], &[GroupShift, NlbShifted], [0.9, 0.9, 0.5]),
        Mechanism::EndpointSwitch => (&[], &[], &[EndpointNamed], [MISSED_OBJECTIVE_CAUSE_SCORE; 3]),
        Mechanism::ApiFailover => (
            &[C::ControlPlaneFailover, C::ClientDnsCache],
            &[],
            &[
                ServerLost,
                ServerCrash,
                ServerStopping,
                ServerOutOfMemory,
                ZoneDark,
                ZoneCutOff,
                NlbUnhealthy,
                DnsPrivateWithdrawn,
            ],
            [0.0, 0.0, 0.3],
        ),
        Mechanism::ApiCapacity => (
            &[C::ApiClientLoad, C::ControlPlaneCapacity],
            &[],
            &[WorkloadStart, WorkloadRestart, LimitReached],
            [0.0, 0.1, 0.8],
        ),
        Mechanism::ControlPlaneMaintenance => (&[], &[], &[ControlPlaneUpdate], [0.0, 0.1, 0.7]),
        Mechanism::EtcdRepair => (&[C::EtcdQuota], &[], &[EtcdAlarm], [0.0, 0.1, 0.7]),
        _ => (&[], &[], &[], [0.1; 3]),
    };
    RelevanceCriteria { causes, stages, events, weights_by_metric_kind: weights }
}

/// Sorts the assumptions by their relevance to the `deciding` objectives, highest first. Each is returned with a flag
/// that is true if its relevance score is above zero.
pub(super) fn rank_assumptions(
    assumed: Vec<AppliedAssumption>,
    deciding: &[&Judgement],
    baseline: &Baseline<'_>,
) -> Vec<(AppliedAssumption, bool)> {
    let mut scored: Vec<(AppliedAssumption, f64)> = Vec::new();
    for one in assumed {
        let mechanism = one.assumption.mechanism;
        let score = match scored.iter().rfind(|(other, _)| other.assumption.mechanism == mechanism) {
            Some((_, previous)) => previous * SAME_MECHANISM_DISCOUNT,
            None if mechanism == Mechanism::ControlPlaneMaintenance && updates_without_upgrade(baseline) => 0.0,
            None if mechanism == Mechanism::ApiClientDistance && !deciding.iter().any(|it| is_external_latency(it)) => {
                0.0
            }
            // Behind an NLB, any lost pod sends clients to another address.
            None if mechanism == Mechanism::ClientConnections && has_nlb(baseline) => {
                let criteria = RelevanceCriteria { events: &[], ..relevance_criteria_of(mechanism) };
                relevance_score(&criteria, deciding, baseline)
            }
            None if mechanism == Mechanism::ClusterDns && !has_lacked_dns(baseline) => 0.0,
            // A lack of capacity points to this mechanism only if a node has failed.
            None if mechanism == Mechanism::NodeReplacement && !has_any_event(baseline, NODE_FAILURE_EVENTS) => 0.0,
            // With only synthetic requests, a registration leaves no event in the timeline.
            None if mechanism == Mechanism::Registration && has_waited_for_a_target(baseline) => {
                let criteria = RelevanceCriteria { events: &[], ..relevance_criteria_of(mechanism) };
                relevance_score(&criteria, deciding, baseline)
            }
            None => relevance_score(&relevance_criteria_of(mechanism), deciding, baseline),
        };
        scored.push((one, score));
    }
    scored.compact_sort_by(|(_, one), (_, other)| other.total_cmp(one));
    scored.into_iter().map(|(assumed, score)| (assumed, score > 0.0)).collect()
}

/// Returns whether the scenario changes the control plane's endpoint access or tier, but not its version. All three
/// updates record the same event, but each has its own duration.
fn updates_without_upgrade(baseline: &Baseline<'_>) -> bool {
    let mut steps = Spec::of(baseline.model).steps();
    steps.clone().any(StepSpec::updates_control_plane)
        && !steps.any(|step| matches!(step.planned_change(), Some(Change::UpgradeControlPlane)))
}

fn is_external_latency(judgement: &Judgement) -> bool {
    let has_any = |words: &[&str]| judgement.objective.measure.split('.').any(|word| words.contains(&word));
    has_any(&["latency"]) && has_any(&["admin", "ci", "exec", "client"])
}

fn has_nlb(baseline: &Baseline<'_>) -> bool {
    let mut balancers = baseline.model.traffic.load_balancers.iter();
    balancers.any(|it| matches!(it.kind, LoadBalancerKind::Nlb | LoadBalancerKind::NlbInTree))
}

fn has_waited_for_a_target(baseline: &Baseline<'_>) -> bool {
    baseline.records.iter().any(|record| {
        let outcomes = RunOutcomes::of(record, baseline.model.end());
        outcomes.iter().any(|(_, outcome)| outcome.reasons.contains(&DownReasonKind::NoHealthyTarget))
    })
}

/// Returns whether a service was down for lack of DNS.
fn has_lacked_dns(baseline: &Baseline<'_>) -> bool {
    let downtimes = baseline.records.iter().flat_map(|record| &record.details.service_downtimes);
    let mut periods = downtimes.flat_map(|downtime| &downtime.periods);
    periods.any(|it| matches!(it.reason, DownReason::Needs { kind: NeedKind::Dns, .. } | DownReason::LookupsFail))
}

fn has_any_event(baseline: &Baseline<'_>, kinds: &[EventKind]) -> bool {
    baseline.records.iter().flat_map(|record| &record.timeline).any(|event| event.is_any(kinds))
}

fn relevance_score(path: &RelevanceCriteria, deciding: &[&Judgement], baseline: &Baseline<'_>) -> f64 {
    let is_exercised = path.events.is_empty() || has_any_event(baseline, path.events);
    let for_objective = |judgement: &&Judgement| {
        let metric = judgement.objective.measure.as_str();
        let diagnosed = Diagnosis::find(baseline.diagnoses, metric).map_or(0.0, |diagnosis| {
            let used = diagnosis.allowed_loss.filter(|allowed| *allowed > 0.0).map(|allowed| diagnosis.loss / allowed);
            let weight = match judgement.outcome {
                VerdictStatus::Met | VerdictStatus::Open => MET_OBJECTIVE_CAUSE_SCORE * used.unwrap_or(1.0).min(1.0),
                _ => MISSED_OBJECTIVE_CAUSE_SCORE,
            };
            weight * attributed_loss_fraction(path, diagnosis)
        });
        diagnosed + if is_exercised { weight_for_metric(path, metric) } else { 0.0 }
    };
    deciding.iter().map(for_objective).fold(0.0, f64::max)
}

fn weight_for_metric(path: &RelevanceCriteria, metric: &str) -> f64 {
    let [requests, pods, api] = path.weights_by_metric_kind;
    if is_about_requests(metric) || is_about_dependencies(metric) {
        requests
    } else if API_METRIC_PREFIXES.iter().any(|prefix| metric.starts_with(prefix)) {
        api
    } else {
        pods
    }
}

/// Returns the fraction of a metric's degradation that the diagnosis attributes to the causes and stages in `path`.
fn attributed_loss_fraction(path: &RelevanceCriteria, diagnosis: &Diagnosis) -> f64 {
    let total: f64 = diagnosis.stages().iter().map(|(_, impact)| impact).sum();
    let on_path =
        diagnosis.parts.iter().filter(|part| path.causes.contains(&part.cause) || path.stages.contains(&part.stage));
    if total > 0.0 { (on_path.map(|part| part.impact).sum::<f64>() / total).clamp(0.0, 1.0) } else { 0.0 }
}
