//! Remedies for the number of pods: replicas, HorizontalPodAutoscalers and quotas.

use super::disruption::budget_needs_second_pod;
use super::placement::failure_domain_spread_settings;
use super::target::Workload;
use super::{Cause, Caution, Edit, Effort, RemedyKind, Target, Trait};
use scenarios::replica_safety::ReplicaSafety;
use sim_eks::objects::{Availability, MoreReplicas, QuotaResource, ResourceQuota, ScalingRules, SelectPolicy};
use sim_eks::plan::WorkloadKind;
use sim_eks::quantity::counted;

/// The scale-down stabilization windows to try, in minutes. The second is the longest that Kubernetes allows.
const STABILIZATION_WINDOW_MINUTES: [f64; 2] = [30.0, 60.0];
/// The target CPU utilization to recommend for a HorizontalPodAutoscaler, if its current target is higher.
const RECOMMENDED_HPA_CPU_TARGET: f64 = 0.5;
/// The ratio of the recommended ResourceQuota to the namespace's peak demand. The margin covers the surge pods of a
/// rollout, and pods that are stuck on a lost node.
const QUOTA_HEADROOM_FACTOR: f64 = 1.5;

/// The smallest number of voters whose majority survives the loss of one.
const MIN_VOTERS: u32 = 3;

pub(super) const SECOND_REPLICA: RemedyKind = RemedyKind {
    title: "run 2 replicas of {} and spread them out",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The extra pods use node capacity",
    compute_edits: |target| second_replicas(target, false),
};

pub(super) const SECOND_REPLICA_ON_FARGATE: RemedyKind = RemedyKind {
    title: "run 2 replicas of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Fargate bills each pod, and can put both in one zone unless each subnet has a profile of its own",
    compute_edits: |target| second_replicas(target, true),
};

pub(super) const STANDBY: RemedyKind = RemedyKind {
    title: "run 2 instances of {} in different zones",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "The standby needs node capacity and storage, and a failover can lose the latest commits",
    compute_edits: |target| target.workload_edits(add_standby),
};

pub(super) const FAILSAFE_MODE: RemedyKind = RemedyKind {
    title: "turn on Patroni's failsafe_mode for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Without the Kubernetes API, the primary still turns read-only if it misses any member",
    compute_edits: |target| {
        target.workload_edits(|it| (!it.spec().software().failover.has_failsafe).then(|| it.edit(["failsafe=true"])))
    },
};

pub(super) const THREE_VOTERS: RemedyKind = RemedyKind {
    title: "run 3 voting members of {} and spread them out",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "The extra members need node capacity and storage",
    compute_edits: |target| target.workload_edits(add_voters),
};

pub(super) const MORE_REPLICAS: RemedyKind = RemedyKind {
    title: "run more replicas of",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "The extra pods use node capacity even when the load is low",
    compute_edits: |target| {
        target.workload_edits(|workload| {
            raise_replicas(target, workload).filter(|_| can_use_more_replicas(target, workload))
        })
    },
};

pub(super) const HIGHER_HPA_MAX_REPLICAS: RemedyKind = RemedyKind {
    title: "set a higher maxReplicas for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The extra pods need nodes during the peak, and put more load on their dependencies",
    compute_edits: |target| target.workload_edits(raise_hpa_max_replicas),
};

pub(super) const LONGER_HPA_STABILIZATION: RemedyKind = RemedyKind {
    title: "set a longer scale-down stabilization window for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Idle pods and their nodes keep running for longer after a peak",
    compute_edits: |target| target.workload_edits(lengthen_hpa_stabilization),
};

pub(super) const DEFAULT_HPA_SCALE_UP: RemedyKind = RemedyKind {
    title: "use the default scale-up behavior for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "A short spike adds pods that are not needed",
    compute_edits: |target| target.workload_edits(reset_hpa_scale_up),
};

pub(super) const LOWER_HPA_CPU_TARGET: RemedyKind = RemedyKind {
    title: "set a CPU target of 50 % for",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "More pods run for the same load",
    compute_edits: |target| {
        target.workload_edits(|it| {
            (it.hpa_target_utilization()? > RECOMMENDED_HPA_CPU_TARGET).then(|| it.edit(["hpa_target=50%"]))
        })
    },
};

pub(super) const PARALLEL_POD_MANAGEMENT: RemedyKind = RemedyKind {
    title: "set podManagementPolicy Parallel for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Rework,
    drawback: "The StatefulSet must be recreated, and its pods must not depend on starting in order",
    compute_edits: |target| target.workload_edits(enable_parallel_pod_management),
};

pub(super) const HIGHER_RESOURCE_QUOTA: RemedyKind = RemedyKind {
    title: "set a higher ResourceQuota",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The namespace can use more of the cluster's resources",
    compute_edits: |target| {
        target.model.objects.resource_quotas.iter().filter_map(|it| raise_resource_quota(target, it)).collect()
    },
};

/// Adds a second replica to a workload that has one. Skips workloads that keep data, which would have to be replicated
/// too.
fn add_second_replica(workload: Workload<'_>) -> Option<Edit> {
    let min_replicas = workload.hpa().map_or(workload.replicas, |hpa| hpa.min_replicas.min(workload.replicas));
    let keys = || [replica_count_settings(workload, 2), failure_domain_spread_settings(workload)].concat();
    (min_replicas == 1 && !workload.keeps_data()).then(|| more_replicas_edit(workload, keys()))?
}

/// Adds a standby to a store with one instance, if it needs no voters and its operator sets up new instances.
fn add_standby(workload: Workload<'_>) -> Option<Edit> {
    let (spec, software) = (workload.spec(), workload.spec().software());
    let is_sole_instance = workload.replicas == 1 && spec.store()?.workloads().len() == 1 && spec.quorum().is_none();
    (is_sole_instance
        && software.availability == Availability::Failover
        && software.more_replicas == MoreReplicas::Safe)
        .then(|| workload.edit(["replicas=2", "zone_skew=1"]).scaling(workload))
}

/// Grows the quorum that a workload needs to three voters. The voters may be another workload, such as the
/// master-eligible nodes of Elasticsearch.
fn add_voters(workload: Workload<'_>) -> Option<Edit> {
    let quorum = workload.spec().quorum().filter(|quorum| quorum.members < MIN_VOTERS)?;
    let voters = quorum.workloads.iter().map(|index| Workload { index: *index, ..workload });
    let voter = voters.filter(|it| it.index < it.model.deployments.len()).min_by_key(|it| it.replicas == 0)?;
    let shares_volume = voter.control.kind == WorkloadKind::Deployment && voter.spec().has_zonal_volume();
    let more_replicas = voter.spec().software().more_replicas;
    (more_replicas != MoreReplicas::Unsafe && !shares_volume).then(|| {
        let replicas = replica_count_settings(voter, voter.replicas + MIN_VOTERS - quorum.members);
        let edit = voter.edit([replicas, failure_domain_spread_settings(voter)].concat());
        let edit = edit.with_caution_if(voter.spec().has_assumed_replicas(), Caution::AssumedReplicas, voter);
        edit.with_caution_if(more_replicas != MoreReplicas::Safe, Caution::NewMembers, voter).with_caution_if(
            voter.replicas > 1 && voter.spec().has_zonal_volume(),
            Caution::VolumesMustMove,
            voter,
        )
    })
}

/// Returns an edit that applies the replica settings in `keys`, or `None` if more replicas would do harm.
fn more_replicas_edit(workload: Workload<'_>, keys: Vec<String>) -> Option<Edit> {
    let edit = workload.edit(keys).scaling(workload);
    let caution = if workload.keeps_data() { Caution::NewMembers } else { Caution::MayBeSingleton };
    match workload.replica_safety() {
        ReplicaSafety::Safe => Some(edit),
        ReplicaSafety::Unproven => Some(edit.with_caution(Caution::UnprovenReplica)),
        ReplicaSafety::Unknown(reason) => Some(edit.with_caution(caution).with_doubt(reason)),
        ReplicaSafety::Unlikely(_) | ReplicaSafety::Unsafe(_) => None,
    }
}

/// Raises a workload's replicas by at least 50 %. If the diagnosed cause is the HPA's `maxReplicas`, the new count is
/// at least what the HPA would choose without that maximum. The HPA then does not have to scale up.
fn raise_replicas(target: &Target<'_>, workload: Workload<'_>) -> Option<Edit> {
    let autoscaled = if target.cause == Cause::HpaMaximum { workload.uncapped_hpa_replicas() } else { 0 };
    let replicas = workload.needed_replicas().max(autoscaled).max(workload.replicas + workload.replicas.div_ceil(2));
    let edit = more_replicas_edit(workload, replica_count_settings(workload, replicas))?;
    (workload.replicas > 0).then(|| edit.with_display_value(format!("{replicas} in all")))
}

/// Returns whether additional pods of a workload would receive load. They would not if the workload is idle, or if its
/// only caller keeps its connections to the existing pods.
fn can_use_more_replicas(target: &Target<'_>, workload: Workload<'_>) -> bool {
    let Some((index, _)) = workload.traffic_server() else { return workload.peak_cpu_millicores() > 0.0 };
    let (model, traffic) = (target.model, &target.model.traffic);
    let calls = traffic.servers.iter().flat_map(|caller| caller.calls.iter().map(move |call| (caller, call)));
    let is_pinned: Vec<bool> = calls
        .filter(|(_, call)| call.to == index)
        .map(|(caller, call)| model.pinned_pods(caller, call).is_some())
        .collect();
    is_pinned != [true] || traffic.sources.iter().any(|source| source.server == index)
}

/// Returns the settings that make a workload run at least `replicas` replicas. They also adjust the minimum and maximum
/// of its HorizontalPodAutoscaler.
pub(super) fn replica_count_settings(workload: Workload<'_>, replicas: u32) -> Vec<String> {
    let declared = workload.model.objects.replicas_outside_quiet_hour.get(&workload.full_name());
    let mut keys =
        Vec::from_iter((*declared.unwrap_or(&workload.replicas) < replicas).then(|| format!("replicas={replicas}")));
    if let Some(hpa) = workload.hpa() {
        keys.push(format!("hpa_min={replicas}"));
        keys.extend((hpa.max_replicas < replicas).then(|| format!("hpa_max={replicas}")));
    }
    keys
}

fn raise_hpa_max_replicas(workload: Workload<'_>) -> Option<Edit> {
    let current = workload.hpa()?.max_replicas;
    let max_replicas =
        workload.uncapped_hpa_replicas().max(workload.needed_replicas()).max(current + current.div_ceil(2));
    Some(more_replicas_edit(workload, vec![format!("hpa_max={max_replicas}")])?.with_display_value(max_replicas))
}

fn lengthen_hpa_stabilization(workload: Workload<'_>) -> Option<Edit> {
    let configured = workload.hpa()?.behavior.as_ref().and_then(|behavior| behavior.scale_down.stabilization_window);
    let current = configured.unwrap_or(workload.model.parameters.hpa.scale_down_stabilization).as_secs_f64() / 60.0;
    let minutes = STABILIZATION_WINDOW_MINUTES.into_iter().find(|minutes| *minutes > current)?;
    Some(
        workload
            .edit([format!("hpa_scale_down.stabilization_window={minutes}m")])
            .with_display_value(format!("{minutes}m")),
    )
}

fn reset_hpa_scale_up(workload: Workload<'_>) -> Option<Edit> {
    let ScalingRules { stabilization_window, select_policy, policies, .. } =
        &workload.hpa()?.behavior.as_ref()?.scale_up;
    let waits = stabilization_window.is_some_and(|window| window.as_secs_f64() > 0.0);
    (waits || *select_policy != SelectPolicy::Max || !policies.is_empty()).then(|| workload.edit(["hpa_scale_up=null"]))
}

fn enable_parallel_pod_management(workload: Workload<'_>) -> Option<Edit> {
    let is_ordered = workload.control.kind == WorkloadKind::StatefulSet && !workload.control.is_parallel;
    (is_ordered && workload.peak_replicas() > 1).then(|| workload.edit(["pod_management=Parallel"]))
}

/// Raises each hard limit of a ResourceQuota that is below [`QUOTA_HEADROOM_FACTOR`] times the peak demand of the
/// namespace's workloads.
fn raise_resource_quota(target: &Target<'_>, quota: &ResourceQuota) -> Option<Edit> {
    target.diagnosed_workloads().iter().find(|workload| workload.namespace == quota.namespace)?;
    let workloads: Vec<Workload<'_>> = target.all_workloads().filter(|it| it.namespace == quota.namespace).collect();
    let raised = |(resource, hard): (&QuotaResource, &u64)| {
        let (key, unit, per_pod): (_, _, fn(Workload<'_>) -> u64) = match resource {
            QuotaResource::Pods => ("pods", "", |_| 1),
            QuotaResource::CpuRequests => ("cpu", "m", |it| it.requests.milli_cpu),
            QuotaResource::MemoryRequests => ("memory", "Mi", |it| it.requests.memory_mib),
            QuotaResource::CpuLimits => ("cpu_limit", "m", |it| it.cpu_limit().unwrap_or(0)),
            QuotaResource::MemoryLimits => ("memory_limit", "Mi", |it| it.control.memory.limit_mib.unwrap_or(0)),
            QuotaResource::Gpus => ("gpus", "", |it| u64::from(it.control.placing.gpus)),
            _ => return None,
        };
        let peak: u64 = workloads.iter().map(|workload| per_pod(*workload) * u64::from(workload.peak_replicas())).sum();
        let needed = (peak as f64 * QUOTA_HEADROOM_FACTOR).ceil() as u64;
        let shown = if unit.is_empty() {
            counted(needed as usize, key.trim_end_matches('s'))
        } else {
            format!("{key} {needed}{unit}")
        };
        (needed > *hard).then(|| (format!("{key}={needed}{unit}"), shown))
    };
    let (keys, values): (Vec<String>, Vec<String>) = quota.hard.iter().filter_map(raised).unzip();
    Some(
        Edit::for_list_entry("resource_quotas", &format!("{}/{}", quota.namespace, quota.name), keys)
            .with_display_value(values.join(", ")),
    )
}

fn second_replicas(target: &Target<'_>, on_fargate: bool) -> Vec<Edit> {
    let workloads = target.workloads_at_risk().into_iter();
    workloads
        .filter(|it| target.model.cluster.fargate_profile_of(it).is_some() == on_fargate)
        .filter(|it| target.cause != Cause::DisruptionBudget || budget_needs_second_pod(*it))
        .filter_map(add_second_replica)
        .collect()
}
