//! A read-only view of a model's effective settings. The view applies defaults, and expands shorthand keys such as
//! `zone_skew` into their Kubernetes equivalents. This module is for ekssim's own crates, and is not part of the public
//! API.
//!
//! ```text
//!   files ──> Model (Plan + Objects: the stored form) ──> Spec ──> engine, lint, diagnosis, studies
//! ```
//!
//! A model can store many settings in either of two places: as a shorthand key in the [`Plan`], or as a full Kubernetes
//! object in [`Objects`]. Some faults are stored in the `Plan` and others in `Objects`. [`Spec`] merges both sources,
//! so other code does not need to know where a setting is stored.
//!
//! A `Spec` only borrows its model and copies no data. It is therefore cheap to create, and never goes stale.
//!
//! A workload is identified by its index. The entries of [`Plan::deployments`] have the lowest indices, and the
//! DaemonSets follow.
//!
//! To add a setting, store it in [`crate::objects`] and give [`WorkloadSpec`] a method for it.

mod batch_work;
mod compile_steps;
mod conflicts;
mod disruption_budget;
mod node_autoscaling;
pub(crate) mod notes;
mod own_cluster;
mod pod_autoscaling;
mod pod_owner;
mod pod_placement;
mod releases;
mod scheduling;
mod service_graph;
mod software;
mod step;
mod store;
mod workload;

pub(crate) use compile_steps::compile_steps;
pub use disruption_budget::PdbSpec;
pub use notes::{NoteTopic, TrafficGuess};
pub use pod_autoscaling::MetricGap;
pub use pod_placement::{PodPlacement, ServingPod};
pub(crate) use scheduling::PodMatcher;
pub use scheduling::{AffinitySpec, SpreadSpec};
pub use service_graph::{GraphService, MemberState, ServiceFailure, ServiceGraph};
pub use software::QuorumSpec;
pub use step::StepSpec;
pub(crate) use step::StoredStep;
pub use store::{StoreFailure, StoreMember, StoreSpec, StoreState, StoreStatus};
pub use workload::WorkloadSpec;

use crate::model::Model;
use crate::objects::{HorizontalPodAutoscaler, LabelIndex, Objects, ScoringStrategy};
use crate::plan::Plan;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// A read-only view of a model's effective settings, with defaults applied and shorthand keys such as `zone_skew`
/// expanded.
#[derive(Clone, Copy, Debug)]
pub struct Spec<'m> {
    plan: &'m Plan,
    objects: &'m Objects,
}

impl<'m> Spec<'m> {
    /// Returns the view of a model.
    #[inline]
    pub fn of(model: &'m Model) -> Self {
        Spec::of_plan_and_objects(&model.plan, &model.objects)
    }

    /// Returns the view of a plan and its [`Objects`], for callers that do not hold a [`Model`].
    #[inline]
    pub fn of_plan_and_objects(plan: &'m Plan, objects: &'m Objects) -> Self {
        Spec { plan, objects }
    }

    /// Returns the view of a plan with empty [`Objects`], for public functions that receive only a [`Plan`].
    pub fn of_plan(plan: &'m Plan) -> Self {
        static NO_OBJECTS: LazyLock<Objects> = LazyLock::new(Objects::default);
        Spec::of_plan_and_objects(plan, &NO_OBJECTS)
    }

    /// Returns the objects, for what they say about the input.
    pub fn objects(self) -> &'m Objects {
        self.objects
    }

    /// Returns a workload of any kind by its index.
    #[inline]
    pub fn workload(self, index: usize) -> WorkloadSpec<'m> {
        WorkloadSpec::new(self, index)
    }

    /// Returns all workloads in index order, including DaemonSets.
    pub fn workloads(self) -> impl Iterator<Item = WorkloadSpec<'m>> {
        let count = self.plan.deployments.len() + self.plan.cluster.daemon_sets.len();
        (0..count).map(move |index| self.workload(index))
    }

    /// Returns the HorizontalPodAutoscaler, if any, of each entry in [`Plan::deployments`]. A full HPA object takes
    /// precedence over the HPA settings in the workload's own entry.
    pub(crate) fn hpas_by_workload(self) -> Vec<Option<HorizontalPodAutoscaler>> {
        let objects: BTreeMap<&str, &HorizontalPodAutoscaler> =
            self.objects.pod_autoscalers.iter().map(|object| (object.workload.as_str(), object)).collect();
        let resolve = |(index, deployment): (usize, &crate::plan::PlannedWorkload)| {
            let workload = self.plan.workload_full_name(index);
            match objects.get(workload.as_str()) {
                Some(&object) => Some(object.clone()),
                None => Some(HorizontalPodAutoscaler { workload, ..deployment.control.autoscaler?.into() }),
            }
        };
        self.plan.deployments.iter().enumerate().map(resolve).collect()
    }

    /// Returns whether DNS runs on each node instead of in a CoreDNS Deployment. This is the case if all nodes belong
    /// to EKS Auto Mode, which runs CoreDNS as a system service. Node groups and Fargate need the Deployment. Source:
    /// EKS user guide, `auto-networking`, "CoreDNS considerations".
    pub fn has_node_local_dns(self) -> bool {
        self.plan.has_auto_mode() && self.plan.cluster.has_only_node_pools()
    }

    /// Returns the node groups that keep their size only because the input does not say how far they may grow.
    pub fn groups_with_assumed_maximum(self) -> &'m [String] {
        &self.objects.node_autoscaling.groups_with_assumed_maximum
    }

    /// Returns how the scheduler ranks nodes by their requested resources.
    pub(crate) fn scoring_strategy(self) -> ScoringStrategy {
        self.objects.scoring_strategy
    }

    /// Builds an index for looking up the workloads that match a label selector.
    pub(crate) fn build_label_index(self) -> LabelIndex<'m> {
        let entries = self.workloads().map(|workload| (workload.name(), workload.namespace(), workload.labels()));
        LabelIndex::new(entries, self.plan.deployments.len())
    }

    /// Returns the underlying plan, for reading settings that `Spec` has no method for.
    pub fn plan(self) -> &'m Plan {
        self.plan
    }
}
