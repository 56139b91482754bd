//! Analyzes the runs of one candidate cluster size. It determines which resource ran out, and whether another size
//! could meet the missed objectives.

use super::capacity_check::CapacityCheck;
use super::rejection_reason::{Rejection, RejectionReason, format_name_list};
use super::running_nodes::RunningNodes;
use super::search::SizeCandidate;
use super::size_sequence::{has_zone_failure, peak_replicas};
use crate::runs::trial::{Outage, Outcomes, ServiceOutcome, Trial};
use reports::diagnosis::blast_radius::{BlastRadius, ServiceResult};
use reports::diagnosis::verdict::limits::judged_metric;
use reports::diagnosis::{Cause, Diagnosis, Part, Stage, Subject};
use reports::{Cell, Column};
use sim_eks::Model;
use sim_eks::objects::{MeasuredLoad, ServiceLimits};
use sim_eks::quantity::counted;
use sim_eks::record::{DownReasonKind, SERVICES_OVER_LIMIT, UnschedulablePods, unit_of};
use sim_eks::spec::Spec;
use sim_kernel::{CompactSort, SortedMap};
use sim_study::{Findings, Objective, Unit, VerdictStatus, is_frequent, may_hide_miss};

/// The minimum fraction of a metric's degradation that a diagnosed cause must account for to be the reason for
/// rejecting a cluster size. A cause of waiting for node capacity must also occur in more than this fraction of the
/// runs.
const LIMITING_CAUSE_MIN_FRACTION: f64 = 0.1;
/// The minimum duration, in seconds, of a service outage that counts during a zone failure. Shorter outages happen
/// because healthy nodes are NotReady until their kubelets reconnect to the API server, and no cluster size prevents
/// that. An outage that needs a replacement pod is assumed to always last longer than this.
const KUBELET_RECONNECT_S: f64 = 60.0;
/// The tolerance for comparing the outages per run of two cluster sizes, as `[factor, offset]`. If the largest size has
/// `rate` outages per run, a smaller size may have up to `factor * rate + offset`. The tolerance is an assumption that
/// allows for random pod placement.
const OUTAGE_RATE_TOLERANCE: [f64; 2] = [1.25, 0.1];

/// An objective that a candidate cluster size misses, with the results of the runs that miss it. All of these runs have
/// their faults in the same zone.
#[derive(Clone, Copy)]
pub(super) struct MissedObjective<'t> {
    pub objective: &'t Objective,
    pub findings: &'t Findings,
    pub diagnosis: Option<&'t Diagnosis>,
    pub model: &'t Model,
    pub outcomes: &'t Outcomes,
}

/// Returns whether a cause gets worse with more nodes. The nodes of a failed zone are tainted one at a time.
fn grows_with_size(cause: Cause, model: &Model) -> bool {
    cause == Cause::NodeEvictionRate && has_zone_failure(model)
}

/// Returns whether a cause that gets worse with more nodes has a significant part in any objective's metric.
pub(super) fn is_slowed_by_its_size(trial: &Trial) -> bool {
    let mut causes = trial.all_diagnoses().flat_map(Diagnosis::causes);
    causes
        .any(|it| grows_with_size(it.cause, &trial.model) && !it.is_ordinary && it.share >= LIMITING_CAUSE_MIN_FRACTION)
}

/// Returns whether a different number or type of nodes can remove a cause.
fn depends_on_size(cause: Cause) -> bool {
    matches!(
        cause,
        Cause::NoSpareCapacity
            | Cause::NodeGroupMaximum
            | Cause::AutoscalerUnavailable
            | Cause::InstanceCapacity
            | Cause::AwsQuota
            | Cause::NodeLaunchTime
            | Cause::IpAddresses
            | Cause::NodeCpu
            | Cause::CpuCredits
            | Cause::MemoryRequest
            | Cause::NoMemoryLimit
            | Cause::Preemption
            | Cause::NodeEvictionRate
    )
}

fn has_size_independent_cause(part: &Part) -> bool {
    part.cause != Cause::Other && !depends_on_size(part.cause)
}

fn shrinks_with_size(cause: Cause, model: &Model) -> bool {
    depends_on_size(cause) && !grows_with_size(cause, model)
}

/// Returns whether more nodes might improve on a size: it lacks capacity, or its runs end too early to tell.
pub(super) fn may_lack_capacity(trial: &Trial) -> bool {
    let is_shortage = |diagnosis: &Diagnosis| {
        let mut causes = diagnosis.causes().into_iter();
        causes.any(|it| shrinks_with_size(it.cause, &trial.model) && it.share >= LIMITING_CAUSE_MIN_FRACTION)
    };
    let metrics: Vec<String> = trial.model.objectives.iter().map(|it| it.measure.clone()).collect();
    trial.all_diagnoses().any(is_shortage)
        || !objects_waiting_for_node_capacity(trial, &metrics).is_empty()
        || missed_objectives(trial).any(|miss| !miss.recovers_in_every_run())
}

fn non_precondition_parts(diagnosis: &Diagnosis) -> impl Iterator<Item = &Part> {
    diagnosis.parts.iter().filter(|part| part.stage != Stage::Precondition)
}

/// Returns the metric estimates and diagnoses for each zone in which the faults were placed. The worst zone comes
/// first.
pub(super) fn results_by_zone(trial: &Trial) -> impl Iterator<Item = (&Findings, &[Diagnosis])> {
    let others = trial.other_zones.iter().map(|zone| (&zone.findings, &zone.diagnoses[..]));
    std::iter::once((&trial.findings, &trial.diagnoses[..])).chain(others)
}

/// Counts the runs that ended while the objective's metric, such as a recovery time, was still being measured.
fn count_unfinished_runs(objective: &Objective, findings: &Findings) -> u32 {
    let metric = judged_metric(&objective.measure, findings);
    let estimate = findings.total.iter().find(|estimate| estimate.name == metric);
    let unfinished = estimate.filter(|_| objective.share_of_runs.is_none()).map_or(0, |it| it.unfinished);
    if may_hide_miss(objective, unfinished > 0) { unfinished } else { 0 }
}

/// Returns the missed objectives, for each zone in which the faults were placed. An inconclusive objective counts as
/// missed if some run ended while its metric, such as a recovery time, was still being measured. More runs could not
/// make that objective pass.
pub(super) fn missed_objectives(trial: &Trial) -> impl Iterator<Item = MissedObjective<'_>> {
    results_by_zone(trial).flat_map(move |(findings, diagnoses)| {
        let missed = findings.decisions.iter().filter(|decision| match decision.outcome {
            VerdictStatus::Open => count_unfinished_runs(&decision.objective, findings) > 0,
            outcome => outcome == VerdictStatus::Missed,
        });
        missed.map(move |decision| {
            let objective = &decision.objective;
            let diagnosis = Diagnosis::find(diagnoses, &objective.measure);
            MissedObjective { objective, findings, diagnosis, model: &trial.model, outcomes: &trial.outcomes }
        })
    })
}

/// Returns whether more runs cannot make a candidate pass. This is the case if its runs were stopped early, before
/// `first_batch` runs, because it clearly missed an objective. It is also the case if a run ended while a duration,
/// such as a recovery time, was still being measured.
pub(super) fn are_more_runs_futile(trial: &Trial, first_batch: u32) -> bool {
    missed_objectives(trial).any(|miss| {
        miss.findings.replications < first_batch || count_unfinished_runs(miss.objective, miss.findings) > 0
    })
}

impl MissedObjective<'_> {
    /// Returns whether the objective would be missed at any larger size too, because the causes that more nodes do not
    /// remove exceed its error budget on their own.
    pub fn is_size_independent(&self) -> bool {
        let Some((diagnosis, allowed)) = self.diagnosis.and_then(|it| Some((it, it.allowed_loss?))) else {
            return false;
        };
        let total: f64 = non_precondition_parts(diagnosis).map(|part| part.impact).sum();
        let persistent: f64 = non_precondition_parts(diagnosis)
            .filter(|part| self.persists_with_more_nodes(part))
            .map(|part| part.impact)
            .sum();
        total > 0.0 && diagnosis.loss * persistent / total > allowed
    }

    fn recovers_in_every_run(&self) -> bool {
        let metric = judged_metric(&self.objective.measure, self.findings);
        !self.findings.total.iter().any(|estimate| estimate.name == metric && estimate.unfinished > 0)
    }

    /// A run that ends before the cluster recovers may hide a wait for capacity behind a cause that grows with size.
    /// Such a cause therefore counts only if all runs recover.
    fn persists_with_more_nodes(&self, part: &Part) -> bool {
        has_size_independent_cause(part) || (grows_with_size(part.cause, self.model) && self.recovers_in_every_run())
    }

    /// Describes the main cause that no larger size would remove. The text can follow "because".
    pub fn size_independent_cause(&self) -> Option<String> {
        let mut persistent = self.diagnosis?.clone();
        persistent.parts.retain(|part| self.persists_with_more_nodes(part));
        // A default delay may be longer, but only a cause that grows with the cluster says why more nodes do not help.
        let grows = |part: &Part| !part.is_ordinary && part.impact > 0.0 && grows_with_size(part.cause, self.model);
        if persistent.parts.iter().any(grows) {
            persistent.parts.retain(grows);
        }
        persistent.summary()
    }

    /// Names the services over their limits, with the cause for the worst. Returns `None` for any other objective.
    pub fn describe_exceeded_limits(&self) -> Option<String> {
        let worst = self.outcomes.over_limit().next().filter(|_| self.objective.measure == SERVICES_OVER_LIMIT)?;
        let names: Vec<&str> = self.outcomes.over_limit().map(|service| &*service.name).collect();
        Some(format!("the downtime limit is exceeded by {}: {}", format_name_list(&names), worst.explanation))
    }

    /// Formats the metric, its value and its target.
    pub fn describe(&self) -> String {
        let Objective { measure, text, .. } = self.objective;
        let (heading, value) =
            (Column::of_measure(measure).heading, Cell::measured(self.findings, judged_metric(measure, self.findings)));
        format!("{heading}: {}, target {text}", value.brief())
    }

    /// Returns the reason for rejecting the candidate: the resource that ran out or, if none did, the diagnosed cause
    /// of the missed objective.
    pub fn rejection_reason(&self, candidate: &SizeCandidate) -> RejectionReason {
        let bottleneck = self.describe_bottleneck(candidate);
        match (count_unfinished_runs(self.objective, self.findings), self.findings.replications) {
            (unfinished, runs) if (1..runs).contains(&unfinished) => RejectionReason {
                text: format!("{}. {unfinished} of {runs} runs end before the cluster recovers", bottleneck.text),
                ..bottleneck
            },
            _ => bottleneck,
        }
    }

    fn describe_bottleneck(&self, candidate: &SizeCandidate) -> RejectionReason {
        if self.objective.measure.starts_with("cpu.") {
            return RejectionReason::new(Rejection::CpuUse, format!("CPU usage ({})", self.describe()));
        }
        if self.objective.measure.starts_with("memory.")
            && candidate.model.objects.measured.load == Some(MeasuredLoad::Peak)
        {
            return RejectionReason::new(Rejection::MemoryUse, format!("memory usage ({})", self.describe()));
        }
        let causes = self.diagnosis.map(Diagnosis::causes).unwrap_or_default();
        // The end of a run cuts a wait short, so its share understates it.
        let is_cut_short = count_unfinished_runs(self.objective, self.findings) > 0;
        let min_share = if is_cut_short && causes.first().is_some_and(|it| it.is_ordinary) {
            0.0
        } else {
            LIMITING_CAUSE_MIN_FRACTION
        };
        let Some(cause) = causes.iter().find(|cause| depends_on_size(cause.cause) && cause.share >= min_share) else {
            let cause = self.describe_exceeded_limits().or_else(|| self.diagnosis?.summary());
            return RejectionReason::new(Rejection::Other, cause.unwrap_or_else(|| self.describe()));
        };
        let value = |metric: &str| Cell::measured(self.findings, metric);
        match cause.cause {
            Cause::IpAddresses => {
                let pods = value("pods.without_address.peak").value.unwrap_or(0.0).ceil();
                RejectionReason::new(Rejection::IpAddresses, format!("IP addresses, {pods} short: {}", cause.text()))
            }
            Cause::NodeCpu | Cause::CpuCredits => {
                let busiest = value("cpu.node.peak");
                RejectionReason::new(
                    Rejection::CpuUse,
                    format!("CPU usage is {} on the busiest node: {}", busiest.brief(), cause.text()),
                )
            }
            Cause::MemoryRequest | Cause::NoMemoryLimit | Cause::NodeEvictionRate => {
                RejectionReason::new(Rejection::Other, cause.text())
            }
            _ => rejection_reason_for_capacity_shortage(candidate, cause.text(), self.findings),
        }
    }
}

/// Returns the reason for rejecting a candidate whose pods wait for node capacity. The reason names the resource that
/// the nodes lack. If their total capacity is sufficient, it gives the number of Pending pods instead.
fn rejection_reason_for_capacity_shortage(
    candidate: &SizeCandidate,
    cause: &str,
    findings: &Findings,
) -> RejectionReason {
    let mut check = CapacityCheck::of(&candidate.model);
    let node_counts = check.configured_node_counts(&candidate.sized_groups);
    // An HPA that adds a pod after a zone's loss is far from its maximum, so that maximum would explain nothing.
    let shortage = if has_zone_failure(&candidate.model) {
        check.shortage_after_zone_loss(&node_counts)
    } else {
        let replicas = peak_replicas(&check);
        check.capacity.pods.iter_mut().zip(replicas).for_each(|(pods, count)| pods.replicas = count);
        let shortage = check.find_shortage(&node_counts);
        shortage.map(|it| RejectionReason::new(it.key, format!("at peak replicas, {}", it.text)))
    };
    match shortage {
        Some(shortage) => shortage.because(cause),
        None => {
            let pending = findings.bands.iter().filter(|band| band.name == "pods.pending");
            let count = pending.flat_map(|band| band.mean.iter().flatten().copied()).fold(1.0, f64::max);
            let pods = counted(count.ceil() as usize, "pod");
            RejectionReason::new(Rejection::SpareCapacity, format!("no free capacity for about {pods}")).because(cause)
        }
    }
}

/// Returns the workloads and node groups that wait too long for node capacity, each with the diagnosed cause of its
/// wait. Only the duration metrics among `metrics` are examined.
///
/// The metric values are not enough to find these waits. A duration metric reports only the longest wait, which may
/// belong to another workload and have another cause.
pub(super) fn objects_waiting_for_node_capacity<'t>(
    trial: &'t Trial,
    metrics: &[String],
) -> SortedMap<&'t Subject, &'t Part> {
    let diagnoses = trial.all_diagnoses();
    let mut waiting = SortedMap::new();
    for diagnosis in diagnoses.filter(|it| metrics.contains(&it.metric) && unit_of(&it.metric) == Unit::Seconds) {
        let mut by_subject: SortedMap<&Subject, Vec<&Part>> = SortedMap::new();
        non_precondition_parts(diagnosis).for_each(|part| by_subject.entry(&part.subject).or_default().push(part));
        // The mean time that this part of the diagnosis contributes, over the runs in which it occurs.
        let time = |part: &&Part| part.amount * f64::from(diagnosis.runs) / f64::from(part.runs.max(1));
        let is_usual = |part: &&Part| f64::from(part.runs) > LIMITING_CAUSE_MIN_FRACTION * f64::from(diagnosis.runs);
        for (subject, mut parts) in by_subject {
            parts.retain(is_usual);
            let size_related = || parts.iter().copied().filter(|part| shrinks_with_size(part.cause, &trial.model));
            let total: f64 = parts.iter().map(time).sum();
            let for_capacity: f64 = size_related().map(|part| time(&part)).sum();
            let unusual: f64 =
                parts.iter().filter(|part| has_size_independent_cause(part) && !part.is_ordinary).map(time).sum();
            if total > diagnosis.allowed_loss.unwrap_or(f64::INFINITY)
                && for_capacity > unusual.max(LIMITING_CAUSE_MIN_FRACTION * total)
            {
                waiting.extend(size_related().max_by(|a, b| a.amount.total_cmp(&b.amount)).map(|part| (subject, part)));
            }
        }
    }
    waiting
}

/// Returns the rejection reason for a size at which a workload or node group waits for capacity.
pub(super) fn rejection_reason_for_capacity_wait(
    candidate: &SizeCandidate,
    trial: &Trial,
    part: &Part,
) -> RejectionReason {
    rejection_reason_for_capacity_shortage(candidate, &part.text, &trial.findings)
}

/// Returns the pods that are unschedulable before the first fault, by workload, in a cluster without a node autoscaler.
pub(super) fn unschedulable_before_fault(trial: &Trial) -> SortedMap<&str, &UnschedulablePods> {
    let records = trial.records.iter().filter(|_| trial.model.autoscaler.is_none());
    let baselines = records.filter_map(|record| record.details.baseline.as_ref());
    baselines.flat_map(|baseline| &baseline.unschedulable).map(|pods| (&*pods.workload, pods)).collect()
}

/// Returns the rejection reason for a size at which pods are unschedulable although the total capacity is sufficient.
pub(super) fn rejection_reason_for_unschedulable(pods: &UnschedulablePods) -> RejectionReason {
    let reason = pods.reason.as_ref().map(|reason| format!(": {}", reason.trim_end_matches('.'))).unwrap_or_default();
    let count = counted(pods.pods as usize, "pod");
    RejectionReason::new(
        Rejection::Scheduling,
        format!("{count} of {} cannot be scheduled even before the fault{reason}", pods.workload),
    )
}

/// Returns a reason to reject the candidate if an autoscaler has to add nodes even before the fault. The cluster then
/// runs more nodes than the candidate specifies.
///
/// The check is skipped if the node groups being sized have different instance types. The autoscaler may then add nodes
/// only because it prefers another group's instance type. In that case the recommended size includes the nodes that the
/// autoscaler added.
pub(super) fn rejection_reason_for_early_scale_up(candidate: &SizeCandidate, trial: &Trial) -> Option<RejectionReason> {
    let groups = &candidate.model.cluster.node_groups;
    let is_uniform =
        candidate.sized_groups.windows(2).all(|pair| groups[pair[0]].offerings == groups[pair[1]].offerings);
    let nodes = RunningNodes::of(trial).filter(|_| is_uniform)?.count_in_groups(&candidate.sized_groups);
    (!candidate.sized_groups.is_empty() && nodes > candidate.nodes).then(|| {
        let text = format!("the pods do not all fit, so the autoscaler runs up to {nodes} nodes even before the fault");
        RejectionReason::new(Rejection::Scheduling, text)
    })
}

/// Returns a reason to reject the candidate if all its nodes run in one zone, and a zone failure takes replicated
/// services down. This can happen with a NodePool. The candidate is not rejected if no pod could use another zone.
pub(super) fn rejection_reason_for_single_zone(trial: &Trial) -> Option<RejectionReason> {
    let (running, lost) = (RunningNodes::of(trial)?, services_down(trial, true));
    let nodes = counted(running.count_before_fault() as usize, "node");
    let is_exposed = running.only_zone().is_some() && has_zone_failure(&trial.model) && !lost.is_empty();
    (is_exposed && CapacityCheck::of(&trial.model).can_any_pod_use_several_zones()).then(|| {
        RejectionReason::new(
            Rejection::Zones,
            format!("all pods run on {nodes} in one zone, so an outage of that zone takes {}", describe_outages(&lost)),
        )
    })
}

/// Returns the services that go down completely for more than a brief time. If `replicated` is true, only services with
/// several replicas are returned. Otherwise only single-replica services are returned.
pub(super) fn services_down(trial: &Trial, replicated: bool) -> Vec<Outage> {
    let shortest = shortest_outage_s(trial);
    let mut outages = trial.outcomes.outages(|outcome| outcome.without_pods);
    outages.retain(|outage| outage.lasts_at_least(shortest) && (outage.replicas > 1) == replicated);
    outages
}

fn shortest_outage_s(trial: &Trial) -> f64 {
    if has_zone_failure(&trial.model) { KUBELET_RECONNECT_S } else { BlastRadius::BRIEF_S }
}

/// Returns the outages of replicated services that another number of nodes might prevent.
pub(super) fn avoidable_outages(trial: &Trial) -> Vec<Outage> {
    let downtime = |outcome: &ServiceOutcome| match outcome.reasons.first() {
        Some(reason) if may_depend_on_nodes(*reason) => outcome.down,
        _ => outcome.without_pods,
    };
    let mut outages = trial.outcomes.outages(downtime);
    outages.retain(|outage| outage.lasts_at_least(shortest_outage_s(trial)) && outage.replicas != 1);
    outages.retain(|outage| !is_short_autoscaler_outage(outage, &trial.model));
    outages
}

/// A node autoscaler exits when it loses the API server, which can happen at any size. A short outage of it only
/// makes pods wait, and the objectives judge that. The default limit applies even if the scenario judges no limits.
pub(super) fn is_short_autoscaler_outage(outage: &Outage, model: &Model) -> bool {
    let is_autoscaler =
        Spec::of(model).node_autoscaler_workloads().any(|index| model.workload_full_name(index) == outage.name);
    let is_short = !outage.is_unfinished && outage.downtime_s < ServiceLimits::DEFAULT_OTHER.as_secs_f64();
    is_autoscaler && is_short && !outage.is_over_limit
}

/// Returns whether other nodes might prevent an outage with this reason. No size protects a primary, which is a single
/// pod. The outage of a needed service counts for that service.
fn may_depend_on_nodes(reason: DownReasonKind) -> bool {
    use DownReasonKind::*;
    match reason {
        NoServingPod | QuorumLost | NoHealthyTarget | Overloaded => true,
        PrimaryFailover | PrimaryLost | DependencyUnavailable | Needs | LookupsFail | RequestsFail => false,
    }
}

/// Returns the replicated services that have a serving pod, but do not work for more than a brief time. A service that
/// fails with another one is left out, because that one is listed. So is one that only waits for a database to fail
/// over.
pub(super) fn services_down_with_pods(trial: &Trial) -> Vec<&ServiceResult> {
    let (outcomes, without_pods) = (&trial.outcomes, services_down(trial, true));
    let mut replicated = trial.model.monitored_services();
    replicated.retain(|service| {
        let planned = service.workloads.iter().filter_map(|index| trial.model.deployments.get(*index));
        planned.map(|workload| workload.replicas).sum::<u32>() > 1
    });
    let mut lasting = outcomes.outages(|outcome| outcome.down);
    lasting.retain(|outage| outage.is_over_limit || outage.lasts_at_least(shortest_outage_s(trial)));
    let is_unavailable_dependency = |name: &String| {
        let mut in_runs = outcomes.runs().filter_map(|run| run.get(name));
        in_runs.any(|outcome| outcome.reasons.contains(&DownReasonKind::DependencyUnavailable))
    };
    let results = outcomes.results().iter();
    results
        .filter(|service| service.root.as_ref().is_none_or(is_unavailable_dependency) && !service.never_ran)
        .filter(|service| lasting.iter().any(|it| it.name == service.name))
        .filter(|service| replicated.iter().any(|it| it.name == service.name))
        .filter(|service| without_pods.iter().all(|it| it.name != service.name))
        .collect()
}

/// Returns the mean number of `services` that go down per run.
fn outages_per_run(trial: &Trial, services: &[Outage]) -> f64 {
    let runs: u32 = results_by_zone(trial).map(|(findings, _)| findings.replications).sum();
    services.iter().map(|service| f64::from(service.runs_down)).sum::<f64>() / f64::from(runs)
}

/// Returns whether outages of replicated services are rare at this cluster size. If so, a few outage-free runs at
/// another size do not prove that the other size avoids them.
pub(super) fn are_outages_rare(trial: &Trial) -> bool {
    outages_per_run(trial, &avoidable_outages(trial)) <= OUTAGE_RATE_TOLERANCE[1]
}

/// Returns a reason to reject the candidate if replicated services go down more often than at the largest cluster size.
/// Such a difference shows that more nodes would help.
pub(super) fn rejection_reason_for_outages(trial: &Trial, largest: &Trial) -> Option<RejectionReason> {
    let (down_here, unavoidable) = (avoidable_outages(trial), avoidable_outages(largest));
    let [factor, margin] = OUTAGE_RATE_TOLERANCE;
    let allowed = if unavoidable.is_empty() { 0.0 } else { outages_per_run(largest, &unavoidable) * factor + margin };
    let mut new = down_here.clone();
    new.retain(|service| unavoidable.iter().all(|other| other.name != service.name));
    let has_new_outage = new.iter().any(|service| outages_per_run(trial, std::slice::from_ref(service)) > margin);
    let (rate, rate_of_largest) = (outages_per_run(trial, &down_here), outages_per_run(largest, &unavoidable));
    let text = match new.is_empty() {
        true => format!(
            "replicated services go down more often than at the largest size ({rate:.2} outages per run, compared \
             with {rate_of_largest:.2})"
        ),
        false => format!("the fault takes {}", describe_outages(&new)),
    };
    // Outage rates are comparable only if the faults were run equally often in every zone. If some zones got additional
    // runs, skip the comparison. The candidate already passed it earlier, when all zones had the same number of runs.
    let is_even = has_equal_runs_per_zone(trial) && has_equal_runs_per_zone(largest);
    let is_more_frequent = rate > allowed && (is_even || unavoidable.is_empty());
    (has_new_outage || is_more_frequent).then(|| RejectionReason::new(Rejection::Downtime, text))
}

pub(super) fn has_equal_runs_per_zone(trial: &Trial) -> bool {
    results_by_zone(trial).all(|(findings, _)| findings.replications == trial.findings.replications)
}

/// Returns whether more replicated services go down, or more services exceed their limit, than in `other`.
pub(super) fn has_more_outages(trial: &Trial, other: &Trial) -> bool {
    let over_limit = |trial: &Trial| trial.outcomes.over_limit().map(ServiceResult::chance).sum::<f64>();
    let replicated = |trial: &Trial| outages_per_run(trial, &avoidable_outages(trial));
    over_limit(trial) > over_limit(other) || replicated(trial) > replicated(other)
}

/// Returns whether `trial` misses an objective that `other` does not, has more unschedulable pods, or leaves a service
/// without a replica or down for clearly longer.
pub(super) fn is_clearly_worse(trial: &Trial, other: &Trial) -> bool {
    let is_new_miss = |miss: MissedObjective<'_>| missed_objectives(other).all(|it| it.objective != miss.objective);
    let mean_seconds = |trial: &Trial| {
        let (mut by_service, runs) = (SortedMap::<String, [f64; 2]>::new(), trial.outcomes.runs().count() as f64);
        for (name, outcome) in trial.outcomes.runs().flat_map(|run| run.iter()) {
            let [down, degraded] = by_service.entry(name.clone()).or_default();
            *down += outcome.down.total.as_secs_f64() / runs;
            *degraded += outcome.degraded.total.as_secs_f64() / runs;
        }
        by_service
    };
    let in_other = mean_seconds(other);
    let is_longer = |(name, times): (String, [f64; 2])| {
        let mut pairs = times.into_iter().zip(in_other.get(&name).copied().unwrap_or_default());
        pairs.any(|(seconds, other)| seconds > OUTAGE_RATE_TOLERANCE[0] * other + BlastRadius::BRIEF_S)
    };
    missed_objectives(trial).any(is_new_miss)
        || unschedulable_before_fault(trial).len() > unschedulable_before_fault(other).len()
        || mean_seconds(trial).into_iter().any(is_longer)
}

/// Returns a reason to reject the candidate if a service often exceeds its limit, and never does at the largest size.
/// One objective covers all limits, so a service that no size can help would otherwise hide the others.
pub(super) fn rejection_reason_for_limits(trial: &Trial, largest: &Trial) -> Option<RejectionReason> {
    let service = trial.outcomes.over_limit().find(|service| {
        is_frequent(service.chance()) && largest.outcomes.over_limit().all(|other| other.name != service.name)
    })?;
    let downtime = reports::show_value(Unit::Seconds, service.downtime_s);
    let text = match service.describe_time_lost() {
        Some(lost) => format!("{} loses {lost} ({})", service.name, service.cause),
        None => format!("{} is down for {downtime}, which is over its limit ({})", service.name, service.cause),
    };
    Some(RejectionReason::new(Rejection::Downtime, text))
}

/// Describes the services that go down, for a sentence that starts with "the fault takes". An example is `web down
/// completely (for 5m, in 3 of 18 runs)`.
pub(super) fn describe_outages(services: &[Outage]) -> String {
    let mut down = services.to_vec();
    down.compact_sort_by_key(|service| std::cmp::Reverse(service.runs_down));
    let names: Vec<&str> = down.iter().map(|service| &*service.name).collect();
    let Some(first) = down.first() else { return String::new() };
    let which = if down.len() > 1 { "the first " } else { "" };
    let time = reports::show_value(Unit::Seconds, first.downtime_s);
    format!(
        "{} down completely ({which}for {time}, in {} of {} runs)",
        format_name_list(&names),
        first.runs_down,
        first.runs
    )
}
