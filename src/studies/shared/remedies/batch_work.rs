//! Remedies for Jobs and bare pods that lose their work when they are evicted.

use super::target::Workload;
use super::{Caution, Edit, Effort, RemedyKind, Target};
use reports::diagnosis::Subject;
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use sim_eks::spec::Spec;

/// A node autoscaler that may evict a workload's pods.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Evictor {
    Karpenter,
    ClusterAutoscaler,
}

pub(super) const PROTECT_FROM_KARPENTER: RemedyKind = RemedyKind {
    title: "add the annotation karpenter.sh/do-not-disrupt for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Underused nodes stay until these pods have finished",
    compute_edits: |target| edits(target, "do_not_disrupt=true", |it| is_evicted_by(it, Evictor::Karpenter)),
};

pub(super) const PROTECT_FROM_CLUSTER_AUTOSCALER: RemedyKind = RemedyKind {
    title: "add the annotation safe-to-evict: false for",
    compute_edits: |target| edits(target, "safe_to_evict=false", |it| is_evicted_by(it, Evictor::ClusterAutoscaler)),
    ..PROTECT_FROM_KARPENTER
};

pub(super) const RETRY_AFTER_DISRUPTION: RemedyKind = RemedyKind {
    title: "add a podFailurePolicy that ignores DisruptionTarget for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The work starts again after a disruption",
    compute_edits: |target| {
        let applies = |it: Workload<'_>| it.control.job.is_some() && !it.spec().ignores_disruptions();
        edits(target, "ignores_disruptions=true", applies)
            .into_iter()
            .map(|it| it.with_caution(Caution::RepeatsWork))
            .collect()
    },
};

impl Evictor {
    /// Returns the autoscaler that may evict the pods of `workload` from `group`.
    pub fn of(model: &Model, workload: usize, group: &NodeGroup) -> Option<Evictor> {
        let (spec, template) = (Spec::of(model), model.workload(workload).map(|it| &it.template));
        if group.pool.is_some() {
            let is_protected = template.is_some_and(|it| it.do_not_disrupt || it.do_not_disrupt_for.is_some());
            return (!is_protected).then_some(Evictor::Karpenter);
        }
        let stays =
            spec.workload(workload).has_bare_pods() || template.is_some_and(|it| it.safe_to_evict_on_completion);
        let may_evict = template.and_then(|it| it.safe_to_evict).unwrap_or(!stays);
        (may_evict && spec.is_scaled_by_cluster_autoscaler(group) && group.min < group.max)
            .then_some(Evictor::ClusterAutoscaler)
    }
}

fn is_evicted_by(workload: Workload<'_>, evictor: Evictor) -> bool {
    workload.eligible_node_groups().any(|group| Evictor::of(workload.model, workload.index, group) == Some(evictor))
}

/// Sets `key` once for each diagnosed Job, CronJob or group of bare pods.
fn edits(target: &Target<'_>, key: &str, applies: impl Fn(Workload<'_>) -> bool) -> Vec<Edit> {
    let mut edits = Vec::new();
    for index in 0..target.model.deployments.len() {
        let workload = Workload { model: target.model, demand: target.demand, index };
        let name = workload.spec().declared_name();
        if target.diagnosed_subjects.contains(&Subject::Workload(name.clone())) && applies(workload) {
            let list = if workload.control.job.is_some() { "jobs" } else { "deployments" };
            let edit = Edit::for_list_entry(list, &name, [key]).of(Subject::Workload(name));
            edits.extend((!edits.contains(&edit)).then_some(edit));
        }
    }
    edits
}
