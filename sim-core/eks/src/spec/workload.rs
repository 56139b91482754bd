//! The resolved settings of a workload: its labels, tolerations, update strategy, autoscaler and volumes.

use super::Spec;
use crate::objects::{CronJob, LOST_NODE_TAINTS, PodSelector, PodTemplate, Rollout, TimedToleration, Workload};
use crate::plan::{Amount, DaemonSet, PlannedWorkload, TaintEffect, Toleration, WorkloadKind};
use sim_kernel::SimDuration;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The Kubernetes minor version from which the feature gate `MaxUnavailableStatefulSet` is enabled by default. EKS
/// users cannot enable the gate in earlier versions. The model ignores 1.35.0 to 1.35.3, in which the gate was enabled
/// until a regression was found. Source: `pkg/features/kube_features.go`.
const STATEFUL_SET_MAX_UNAVAILABLE_SINCE_MINOR: u32 = 37;

/// A Deployment, StatefulSet, Job or DaemonSet, or the template of bare pods.
#[derive(Clone, Debug)]
pub struct WorkloadSpec<'m> {
    pub(super) spec: Spec<'m>,
    pub(super) index: usize,
    /// The workload's entry in `Objects::workloads`, looked up by name on first use.
    object: OnceCell<&'m Workload>,
}

impl<'m> WorkloadSpec<'m> {
    #[inline]
    pub(super) fn new(spec: Spec<'m>, index: usize) -> Self {
        WorkloadSpec { spec, index, object: OnceCell::new() }
    }

    /// Returns the workload's entry in the plan's `deployments`, or `None` for a DaemonSet.
    #[inline]
    pub(super) fn planned_workload(&self) -> Option<&'m PlannedWorkload> {
        self.spec.plan.deployments.get(self.index)
    }

    pub(super) fn daemon_set(&self) -> &'m DaemonSet {
        &self.spec.plan.cluster.daemon_sets[self.index - self.spec.plan.deployments.len()]
    }

    pub(super) fn object(&self) -> &'m Workload {
        static DEFAULT: LazyLock<Workload> = LazyLock::new(Workload::default);
        self.object.get_or_init(|| {
            let objects = Some(&self.spec.objects.workloads).filter(|objects| !objects.is_empty());
            objects.and_then(|objects| objects.get(&self.spec.plan.workload_full_name(self.index))).unwrap_or(&DEFAULT)
        })
    }

    pub(super) fn pod_template(&self) -> &'m PodTemplate {
        &self.object().template
    }

    /// Returns the index of the workload. The DaemonSets follow [`crate::Plan::deployments`].
    pub fn index(&self) -> usize {
        self.index
    }

    pub(crate) fn is_daemon_set(&self) -> bool {
        self.planned_workload().is_none()
    }

    pub(crate) fn name(&self) -> &'m str {
        self.spec.plan.workload_name(self.index)
    }

    /// Returns whether `full_name` identifies this workload. A DaemonSet is identified by its plain name, and any other
    /// workload by `namespace/name`.
    fn has_full_name(&self, full_name: &str) -> bool {
        match self.planned_workload() {
            Some(deployment) => full_name.split_once('/') == Some((&deployment.namespace, &deployment.name)),
            None => full_name == self.name(),
        }
    }

    pub(crate) fn namespace(&self) -> &'m str {
        match self.planned_workload() {
            Some(deployment) => &deployment.namespace,
            None => self.object().namespace.as_deref().unwrap_or("kube-system"),
        }
    }

    /// Returns the labels of the pods.
    pub(crate) fn labels(&self) -> &'m BTreeMap<String, String> {
        self.planned_workload().map_or_else(|| &self.pod_template().labels, |deployment| &deployment.control.labels)
    }

    /// Returns whether a selector matches the pods.
    pub(super) fn is_selected_by(&self, selector: &PodSelector) -> bool {
        match selector {
            PodSelector::Workload(full_name) => self.has_full_name(full_name),
            selector => selector.matches_labels(self.namespace(), self.labels()),
        }
    }

    /// Returns the workloads that share a Service with this workload, as one list of workload indices per Service. Each
    /// list includes this workload. If no known Service selects this workload, the result is a single list that
    /// contains only this workload.
    pub(crate) fn workloads_by_service(&self) -> Vec<Vec<usize>> {
        let selected = self.spec.objects.service_map.selected.values();
        let indices = |names: &Vec<String>| -> Vec<usize> {
            let members =
                self.spec.workloads().filter(|workload| names.iter().any(|name| workload.has_full_name(name)));
            members.map(|workload| workload.index).collect()
        };
        let services: Vec<Vec<usize>> =
            selected.filter(|names| names.iter().any(|name| self.has_full_name(name))).map(indices).collect();
        if services.is_empty() { vec![vec![self.index]] } else { services }
    }

    /// Returns the declared tolerations that have no `tolerationSeconds`.
    pub fn permanent_tolerations(&self) -> &'m [Toleration] {
        self.planned_workload().map_or_else(|| &self.daemon_set().tolerations, |deployment| &deployment.tolerations)
    }

    /// Returns the declared tolerations that have `tolerationSeconds`. The path of such a toleration for the `--set`
    /// option is `timed_tolerations.INDEX`.
    pub fn timed_tolerations(&self) -> &'m [TimedToleration] {
        &self.pod_template().timed_tolerations
    }

    /// Returns how long the pods stay on a NotReady or unreachable node by default. A declared toleration for the
    /// node's taint overrides this default.
    pub fn default_toleration_duration(&self) -> SimDuration {
        let declared = self.planned_workload().and_then(|deployment| deployment.control.evicted_after);
        declared.unwrap_or(self.spec.plan.parameters.node_lifecycle.toleration)
    }

    /// Returns the pods' tolerations, including those that Kubernetes adds when a pod is created. Each toleration is
    /// paired with its `tolerationSeconds`. The list is in the order in which tolerations are matched against a taint.
    pub(crate) fn tolerations_after_admission(&self) -> Vec<(Toleration, Option<SimDuration>)> {
        if let Some(set) = self.served_daemon_set() {
            return set.tolerations_after_admission();
        }
        let no_execute =
            |key: &str| Toleration { key: Some(key.to_owned()), value: None, effect: Some(TaintEffect::NoExecute) };
        let mut all = Vec::new();
        if self.is_daemon_set() {
            // The DaemonSet controller adds these tolerations in `AddOrUpdateDaemonPodTolerations`.
            all.extend(LOST_NODE_TAINTS.map(|key| (no_execute(key), None)));
        }
        all.extend(self.timed_tolerations().iter().map(|timed| (timed.toleration.clone(), Some(timed.duration))));
        all.extend(self.permanent_tolerations().iter().map(|toleration| (toleration.clone(), None)));
        // The DefaultTolerationSeconds admission plugin adds a default toleration unless the pod already has one for
        // the taint. The plugin compares keys and effects, but not values.
        for taint in LOST_NODE_TAINTS {
            let is_covered = all.iter().any(|(toleration, _)| {
                toleration.key.as_deref().is_none_or(|key| key == taint)
                    && toleration.effect.is_none_or(|effect| effect == TaintEffect::NoExecute)
            });
            if !is_covered {
                all.push((no_execute(taint), Some(self.default_toleration_duration())));
            }
        }
        all
    }

    /// Returns the workload's update strategy and other controller settings, with defaults applied. `max_surge` is
    /// always `Some`. So is `max_unavailable`, except for a StatefulSet while the feature gate
    /// `MaxUnavailableStatefulSet` is disabled.
    pub fn rollout_settings(&self) -> Rollout {
        if let Some(set) = self.served_daemon_set() {
            return set.rollout_settings();
        }
        let defaults = &self.spec.plan.parameters.controllers;
        let default_unavailable =
            if self.is_stateful_set() { Amount::Pods(1) } else { Amount::Share(defaults.max_unavailable) };
        let (max_surge, max_unavailable) = match self.planned_workload() {
            Some(deployment) => (
                deployment.control.max_surge.map_or(Amount::Share(defaults.max_surge), Amount::Pods),
                deployment.control.max_unavailable.map_or(default_unavailable, Amount::Pods),
            ),
            None => (Amount::Pods(0), Amount::Pods(defaults.daemon_set_max_unavailable as u32)),
        };
        let mut rollout = self.object().rollout.clone();
        rollout.max_surge.get_or_insert(max_surge);
        rollout.max_unavailable.get_or_insert(max_unavailable);
        if self.is_max_unavailable_dropped() {
            rollout.max_unavailable = None;
        }
        rollout
    }

    /// Returns whether the workload is a StatefulSet.
    pub fn is_stateful_set(&self) -> bool {
        self.planned_workload().is_some_and(|deployment| deployment.control.kind == WorkloadKind::StatefulSet)
    }

    /// Returns whether the API server drops the StatefulSet's `maxUnavailable` because the feature gate is disabled.
    /// Only the initial cluster version matters, because an upgrade does not restore a dropped field.
    fn is_max_unavailable_dropped(&self) -> bool {
        self.is_stateful_set() && self.spec.plan.cluster.version.minor < STATEFUL_SET_MAX_UNAVAILABLE_SINCE_MINOR
    }

    /// Returns the CronJob that creates this Job.
    pub(crate) fn cron_job(&self) -> Option<&'m CronJob> {
        self.object().rollout.cron_job.as_ref()
    }

    /// Returns the declared `maxSurge` as a number of pods. A percentage refers to the initial replica count. Returns
    /// `None` if the field is not declared or the workload is a DaemonSet.
    pub fn declared_max_surge(&self) -> Option<u32> {
        let deployment = self.planned_workload()?;
        let from_object = || Some(self.object().rollout.max_surge?.to_pod_count(deployment.replicas, f64::ceil));
        deployment.control.max_surge.or_else(from_object)
    }

    /// Returns the declared `maxUnavailable` as a number of pods. A percentage refers to the initial replica count.
    /// Returns `None` if the field is not declared, if the API server drops the field, or if the workload is a
    /// DaemonSet.
    pub fn declared_max_unavailable(&self) -> Option<u32> {
        let deployment = self.planned_workload().filter(|_| !self.is_max_unavailable_dropped())?;
        let from_object = || Some(self.object().rollout.max_unavailable?.to_pod_count(deployment.replicas, f64::floor));
        deployment.control.max_unavailable.or_else(from_object)
    }

    /// Returns the `maxReplicas` of the workload's HorizontalPodAutoscaler, if it has one.
    pub fn hpa_max_replicas(&self) -> Option<u32> {
        let shorthand = self.planned_workload()?.control.autoscaler.map(|bounds| bounds.max);
        let object = self.spec.objects.pod_autoscalers.iter().rfind(|object| self.has_full_name(&object.workload));
        object.map(|object| object.max_replicas).or(shorthand)
    }

    /// Returns whether a HorizontalPodAutoscaler scales the workload.
    pub fn has_hpa(&self) -> bool {
        self.planned_workload().is_some_and(|deployment| deployment.control.autoscaler.is_some())
            || self.hpa_max_replicas().is_some()
    }

    /// Returns the size in GiB of the volume that each pod of a StatefulSet claims (`volumeClaimTemplates`).
    #[inline]
    pub(crate) fn volume_claim_template_gib(&self) -> Option<u64> {
        self.planned_workload()?.control.volume_gib
    }

    /// Returns the names of the PersistentVolumeClaims that all pods mount.
    pub fn shared_volume_claims(&self) -> &'m [String] {
        &self.pod_template().volume_claims
    }

    /// Returns the number of zonal volumes that one pod mounts.
    pub fn zonal_volume_count(&self) -> usize {
        usize::from(self.volume_claim_template_gib().is_some()) + self.shared_volume_claims().len()
    }

    /// Returns whether the pods mount a zonal volume, from a claim template or from a PersistentVolumeClaim.
    pub fn has_zonal_volume(&self) -> bool {
        self.zonal_volume_count() > 0
    }
}

impl Amount {
    /// Converts a pod count or a percentage of `total` to a number of pods, as `GetScaledValueFromIntOrPercent` does.
    pub(crate) fn to_pod_count(self, total: u32, round: fn(f64) -> f64) -> u32 {
        match self {
            Amount::Pods(pods) => pods,
            // Round to six decimals first, to remove floating-point error. Otherwise, 55 % of 100 pods would be rounded
            // up to 56.
            Amount::Share(fraction) => round((f64::from(total) * fraction * 1e6).round() / 1e6) as u32,
        }
    }
}
