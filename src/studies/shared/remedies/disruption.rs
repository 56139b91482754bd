//! Remedies for pod disruptions: tolerations, PodDisruptionBudgets, consolidation and rollouts.
//!
//! A shorter toleration of an unreachable node is a question for a worker, which may be in the middle of a job. An
//! application's Deployment counts as a worker if it receives no requests while others do.

use super::scenario_queries::has_rollout_of;
use super::target::Workload;
use super::{Caution, Edit, Effort, RemedyKind, Target, Trait};
use scenarios::audience::is_application;
use scenarios::replica_safety::ReplicaSafety;
use sim_eks::objects::{LOST_NODE_TAINTS, MoreReplicas, PodDisruptionBudget, PodSelector, UpdateStrategy};
use sim_eks::plan::{DisruptionBudget, WorkloadKind};
use sim_eks::preflight::disruptions_allowed;
use sim_eks::spec::{NoteTopic, ServiceGraph, Spec};

/// The recommended `tolerationSeconds` for the not-ready and unreachable taints.
const SHORT_TOLERATION_S: f64 = 30.0;
/// The default of `terminationGracePeriodSeconds`.
pub(super) const DEFAULT_GRACE_PERIOD_S: f64 = 30.0;

pub(super) const SHORTER_TOLERATION: RemedyKind = RemedyKind {
    title: "set tolerationSeconds of 30 for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Pods are also replaced when their node is only briefly unreachable",
    compute_edits: shorter_toleration,
};

pub(super) const ADD_DISRUPTION_BUDGET: RemedyKind = RemedyKind {
    title: "add a PodDisruptionBudget with maxUnavailable 1 for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Node drains and upgrades take longer, because pods are evicted one at a time",
    compute_edits: add_or_tighten_budgets,
};

pub(super) const LOOSER_DISRUPTION_BUDGET: RemedyKind = RemedyKind {
    title: "use a less strict PodDisruptionBudget for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "More replicas may be unavailable while nodes are drained",
    compute_edits: |target| target.workload_edits(looser_budget),
};

pub(super) const ALWAYS_EVICT_UNHEALTHY_PODS: RemedyKind = RemedyKind {
    title: "set unhealthyPodEvictionPolicy AlwaysAllow for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "A drain also evicts pods that are still starting",
    compute_edits: |target| target.workload_edits(evict_unhealthy),
};

pub(super) const DO_NOT_DISRUPT: RemedyKind = RemedyKind {
    title: "add the annotation karpenter.sh/do-not-disrupt for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The autoscaler never removes the nodes of these pods, even when they are underutilized",
    compute_edits: |target| target.workload_edits(do_not_disrupt),
};

pub(super) const NOT_SAFE_TO_EVICT: RemedyKind = RemedyKind {
    title: "add the annotation safe-to-evict: false for",
    compute_edits: |target| target.workload_edits(not_safe_to_evict),
    ..DO_NOT_DISRUPT
};

pub(super) const ONE_UNAVAILABLE: RemedyKind = RemedyKind {
    title: "allow one unavailable pod (maxUnavailable 1) in the rollouts of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "One pod fewer serves during a rollout",
    compute_edits: |target| target.workload_edits(one_unavailable),
};

pub(super) const ZERO_MAX_UNAVAILABLE: RemedyKind = RemedyKind {
    title: "use a rolling update with maxUnavailable 0 for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Two versions run at the same time, and the update needs capacity for extra pods",
    compute_edits: |target| target.workload_edits(zero_max_unavailable),
};

pub(super) const FASTER_ROLLOUT: RemedyKind = RemedyKind {
    title: "use a rolling update with maxSurge 50 % for",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "The rollout needs capacity for 50 % more pods, and a bad version spreads faster",
    compute_edits: |target| target.workload_edits(faster_rollout),
};

pub(super) const RECREATE: RemedyKind = RemedyKind {
    title: "stop the old pods first in the rollouts of",
    traits: &[Trait::CausesDowntime],
    effort: Effort::Setting,
    drawback: "The service is down in every rollout, from when the old pod stops until the new pod is ready; if the two must \
               never run at once, use type Recreate with rollingUpdate: null",
    compute_edits: |target| target.workload_edits(recreate),
};

pub(super) const SHORTER_GRACE_PERIOD: RemedyKind = RemedyKind {
    title: "set a shorter termination grace period for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Setting,
    drawback: "Work that does not finish within the grace period is killed",
    compute_edits: |target| target.workload_edits(shorter_grace_period),
};

fn shorter_toleration(target: &Target<'_>) -> Vec<Edit> {
    let model = target.model;
    // The built-in example workload has no entry in `deployments` to edit. Change the default toleration instead, which
    // applies to all its pods.
    if Spec::of(model).has_note(NoteTopic::ExamplePods) {
        let is_long = model.parameters.node_lifecycle.toleration.as_secs_f64() > SHORT_TOLERATION_S;
        let set = is_long.then(|| format!("node_lifecycle.toleration={SHORT_TOLERATION_S}s"));
        return vec![Edit::for_object("all pods", set)];
    }
    // An eviction erases a store that has no volume.
    let running = target
        .workloads_at_risk()
        .into_iter()
        .filter(|it| it.peak_replicas() > 0 && !it.spec().software().has_ephemeral_data);
    // Where the input shows who is called, a workload that is not may be in the middle of a long job.
    let graph = ServiceGraph::of(model);
    let shows_requests = (0..model.deployments.len()).any(|index| graph.receives_requests(index));
    // The pod on an unreachable node may still run when its replacement starts.
    let edit = |workload: Workload<'_>| {
        let is_singleton = workload.control.kind == WorkloadKind::Deployment
            && !workload.spec().has_zonal_volume()
            && matches!(workload.replica_safety(), ReplicaSafety::Unsafe(_) | ReplicaSafety::Unlikely(_));
        let is_worker = shows_requests
            && workload.control.kind == WorkloadKind::Deployment
            && is_application(model, workload.index)
            && !graph.receives_requests(workload.index)
            && !workload.keeps_data();
        (workload.edit(shorter_toleration_settings(workload)))
            .with_caution_if(is_singleton, Caution::OverlappingPods, workload)
            .with_caution_if((is_worker || workload.keeps_data()) && !is_singleton, Caution::InterruptsWork, workload)
    };
    running.map(edit).collect()
}

fn shorter_toleration_settings(workload: Workload<'_>) -> Vec<String> {
    let timed = workload.spec().timed_tolerations().iter().enumerate();
    let node_failure_tolerations: Vec<_> = timed
        .filter(|(_, it)| it.toleration.key.as_deref().is_none_or(|key| LOST_NODE_TAINTS.contains(&key)))
        .collect();
    let long = node_failure_tolerations.iter().filter(|(_, timed)| timed.duration.as_secs_f64() > SHORT_TOLERATION_S);
    let mut keys: Vec<String> =
        long.map(|(index, _)| format!("timed_tolerations.{index}.duration={SHORT_TOLERATION_S}s")).collect();
    let is_covered = |taint: &&str| {
        node_failure_tolerations.iter().any(|(_, it)| it.toleration.key.as_deref().is_none_or(|key| key == *taint))
    };
    let default_toleration = workload.spec().default_toleration_duration();
    if !LOST_NODE_TAINTS.iter().all(is_covered) && default_toleration.as_secs_f64() > SHORT_TOLERATION_S {
        keys.push(format!("toleration_seconds={SHORT_TOLERATION_S}"));
    }
    keys
}

/// A workload's PodDisruptionBudget, defined either by the workload's `pdb_*` keys or in the scenario's
/// `disruption_budgets` list.
struct WorkloadPdb<'m> {
    limit: Option<DisruptionBudget>,
    /// The total replicas of the workloads that the budget selects.
    selected_pod_count: u32,
    standalone_pdb: Option<&'m PodDisruptionBudget>,
    evicts_unhealthy: bool,
    /// Whether an edit is of no use, because an operator would undo it, or a second budget blocks every eviction.
    is_beyond_edits: bool,
}

impl<'m> WorkloadPdb<'m> {
    fn for_workload(workload: Workload<'m>) -> Option<WorkloadPdb<'m>> {
        let model = workload.model;
        let mut budgets = Spec::of(model).disruption_budgets_of(workload.index);
        let budget = budgets.next()?;
        let listed = budget.pdb_object().filter(|object| !matches!(object.selector, PodSelector::Workload(_)));
        let selected =
            listed.map_or_else(|| vec![workload.index], |object| model.label_index().select(&object.selector));
        let pods = selected.into_iter().filter_map(|index| Some(model.deployments.get(index)?.replicas)).sum();
        Some(WorkloadPdb {
            limit: budget.limit(),
            selected_pod_count: pods,
            standalone_pdb: listed,
            evicts_unhealthy: budget.always_evicts_unhealthy_pods(),
            is_beyond_edits: budgets.next().is_some()
                || budget.pdb_object().is_some_and(|object| object.operator.is_some()),
        })
    }

    /// Returns the budget's `disruptionsAllowed` when all its pods are Ready.
    fn allowed_disruptions(&self) -> Option<u32> {
        Some(disruptions_allowed(self.limit?, self.selected_pod_count, self.selected_pod_count))
    }

    fn edit(&self, workload: Workload<'_>, keys: &[String]) -> Edit {
        match self.standalone_pdb {
            _ if self.is_beyond_edits => Edit::default(),
            Some(budget) => {
                Edit::for_list_entry("disruption_budgets", &format!("{}/{}", workload.namespace, budget.name), keys)
                    .serving(workload.model, workload.model.label_index().select(&budget.selector))
            }
            None => workload.edit(keys.iter().map(|key| format!("pdb_{key}"))),
        }
    }

    fn max_unavailable_edit(&self, workload: Workload<'_>, pods: u32) -> Edit {
        let has_minimum = matches!(self.limit, Some(DisruptionBudget::MinAvailable(_)));
        let minimum = has_minimum.then(|| "min_available=null".to_owned());
        self.edit(workload, &minimum.into_iter().chain([format!("max_unavailable={pods}")]).collect::<Vec<_>>())
    }
}

/// Adds or tightens the PodDisruptionBudgets of the workloads that the diagnosis names. A node drain affects different
/// workloads in each run, so other workloads get a budget too, unless they have more replicas than every named
/// workload.
fn add_or_tighten_budgets(target: &Target<'_>) -> Vec<Edit> {
    let max_replicas = target.diagnosed_workloads().iter().map(|workload| workload.replicas).max().unwrap_or(0);
    target
        .workloads_at_risk()
        .into_iter()
        .filter(|workload| workload.replicas <= max_replicas)
        .filter_map(add_or_tighten_budget)
        .collect()
}

/// Gives a workload a PodDisruptionBudget with `maxUnavailable: 1`. An existing budget is tightened instead of adding a
/// second one, because the Eviction API refuses to evict a pod that two budgets select.
fn add_or_tighten_budget(workload: Workload<'_>) -> Option<Edit> {
    match WorkloadPdb::for_workload(workload) {
        _ if workload.replicas < 2 => None,
        None => {
            let is_clustered = workload.spec().store().is_some();
            let edit = workload.edit(["pdb_max_unavailable=1"]);
            Some(edit.with_caution_if(is_clustered, Caution::MayHaveOperatorBudget, workload))
        }
        Some(budget) => (budget.allowed_disruptions()? > 1).then(|| {
            let is_shared = budget.selected_pod_count > workload.replicas;
            budget
                .max_unavailable_edit(workload, 1)
                .with_display_value("in place of its present limit")
                .with_caution_if(is_shared, Caution::SharedBudget, workload)
        }),
    }
}

/// Loosens a workload's PodDisruptionBudget. A budget that allows no disruption is changed to allow one. Any other
/// budget is changed to allow a quarter of the pods, if that is more than it allows already.
fn looser_budget(workload: Workload<'_>) -> Option<Edit> {
    let budget = WorkloadPdb::for_workload(workload)?;
    let allowed = budget.allowed_disruptions()?;
    let desired = if allowed == 0 { 1 } else { budget.selected_pod_count / 4 };
    let edit = budget.max_unavailable_edit(workload, desired).with_display_value(format!("maxUnavailable {desired}"));
    let needs_each_pod = budget.selected_pod_count < 2 || workload.keeps_data();
    (desired > allowed).then(|| edit.with_caution_if(needs_each_pod, Caution::EvictsNeededPod, workload))
}

/// Returns whether a workload's budget would allow an eviction if it had a second pod.
pub(super) fn budget_needs_second_pod(workload: Workload<'_>) -> bool {
    let budget = WorkloadPdb::for_workload(workload).filter(|it| it.selected_pod_count == 1 && !it.is_beyond_edits);
    budget.and_then(|it| it.limit).is_some_and(|it| disruptions_allowed(it, 1, 1) < disruptions_allowed(it, 2, 2))
}

fn evict_unhealthy(workload: Workload<'_>) -> Option<Edit> {
    let budget = WorkloadPdb::for_workload(workload)
        .filter(|budget| !budget.evicts_unhealthy && budget.allowed_disruptions() != Some(0))?;
    Some(budget.edit(workload, &["unhealthy_pod_eviction_policy=AlwaysAllow".to_owned()]))
}

fn do_not_disrupt(workload: Workload<'_>) -> Option<Edit> {
    let is_missing = !workload.template().is_some_and(|pod| pod.do_not_disrupt);
    (workload.runs_on_node_pool() && is_missing).then(|| workload.edit(["do_not_disrupt=true"]))
}

fn not_safe_to_evict(workload: Workload<'_>) -> Option<Edit> {
    let is_autoscaled =
        workload.eligible_node_groups().any(|group| Spec::of(workload.model).is_scaled_by_cluster_autoscaler(group));
    let is_missing = workload.template().is_none_or(|pod| pod.safe_to_evict != Some(false));
    (is_autoscaled && is_missing).then(|| workload.edit(["safe_to_evict=false"]))
}

/// Returns the update strategy of a Deployment, or `None` if no remedy should change the strategy. It is `None` for
/// other workload kinds, and for a Deployment with a volume. The volume attaches to only one node, so old and new pods
/// cannot run at the same time. The same holds for software that must not run twice.
fn changeable_strategy(workload: Workload<'_>) -> Option<UpdateStrategy> {
    let applies = workload.control.kind == WorkloadKind::Deployment
        && !workload.spec().has_zonal_volume()
        && workload.spec().software().more_replicas != MoreReplicas::Unsafe;
    applies.then(|| workload.spec().rollout_settings().strategy)
}

/// Stops the old pods first in the rollout of a Deployment with a ReadWriteOnce volume. In a rolling update, a new pod
/// on another node waits for the volume, while the old pod keeps the volume until the new pod is ready.
///
/// Server-side apply rejects `type: Recreate` for a live Deployment, which has the defaults of `rollingUpdate`
/// (kubernetes/kubernetes issue 24198).
fn recreate(workload: Workload<'_>) -> Option<Edit> {
    let spec = workload.spec();
    let applies = workload.control.kind == WorkloadKind::Deployment
        && spec.has_zonal_volume()
        && spec.rollout_settings().strategy == UpdateStrategy::RollingUpdate
        && has_rollout_of(workload.model, workload.index);
    let all = if workload.replicas > 1 { "max_unavailable=100%" } else { "max_unavailable=1" };
    applies.then(|| workload.edit(["max_surge=0", all]))
}

fn zero_max_unavailable(workload: Workload<'_>) -> Option<Edit> {
    let keys = match changeable_strategy(workload)? {
        UpdateStrategy::Recreate => vec!["strategy=RollingUpdate", "max_unavailable=0"],
        UpdateStrategy::RollingUpdate if workload.spec().declared_max_unavailable() != Some(0) => {
            vec!["max_unavailable=0"]
        }
        _ => return None,
    };
    let surge = (workload.spec().declared_max_surge() == Some(0)).then_some("max_surge=25%");
    let edit = workload.edit(keys.into_iter().chain(surge));
    Some(edit.with_caution_if(never_surges(workload), Caution::OverlappingPods, workload))
}

/// Returns whether the owner's update strategy stops an old pod before it starts a new one.
fn never_surges(workload: Workload<'_>) -> bool {
    let spec = workload.spec();
    spec.rollout_settings().strategy == UpdateStrategy::Recreate || spec.declared_max_surge() == Some(0)
}

fn faster_rollout(workload: Workload<'_>) -> Option<Edit> {
    let surge = workload.spec().declared_max_surge().unwrap_or(workload.replicas.div_ceil(4));
    let applies =
        changeable_strategy(workload)? == UpdateStrategy::RollingUpdate && surge < workload.replicas.div_ceil(2);
    applies.then(|| {
        workload.edit(["max_surge=50%"]).with_caution_if(never_surges(workload), Caution::OverlappingPods, workload)
    })
}

/// Shortens the termination grace period to the duration of the preStop hook plus the default of 30 s. Software that
/// keeps data needs its period to flush.
fn shorter_grace_period(workload: Workload<'_>) -> Option<Edit> {
    let stop = workload.control.start.stop;
    let grace = stop.grace.unwrap_or(workload.model.parameters.pod.termination_grace).as_secs_f64();
    let enough = (stop.pre_stop.as_secs_f64() + DEFAULT_GRACE_PERIOD_S).ceil();
    (grace > enough && !workload.keeps_data())
        .then(|| workload.edit([format!("termination_grace={enough}s")]).with_display_value(format!("{enough}s")))
}

/// Lets a rollout stop an old pod first, for a new one that has no place beside it. The default of 25 % rounds down to 0
/// for up to three replicas.
fn one_unavailable(workload: Workload<'_>) -> Option<Edit> {
    let declared = workload.spec().declared_max_unavailable();
    let is_blocked = declared.unwrap_or(workload.replicas / 4) == 0;
    let fewest = workload.hpa().map_or(workload.replicas, |hpa| hpa.min_replicas);
    let applies = changeable_strategy(workload)? == UpdateStrategy::RollingUpdate && is_blocked && fewest > 1;
    applies.then(|| {
        workload.edit(["max_unavailable=1"]).with_caution_if(declared.is_some(), Caution::WeakensSafeguard, workload)
    })
}
