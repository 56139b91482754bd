//! The model: a plan together with the Kubernetes objects that a [`Plan`] cannot hold.
//!
//! The methods that query a model are in `model/`. For example, `node_labels` has the well-known node labels,
//! `monitored_services` decides what counts as a service, `calls` has the call graph, and `every_zone_faults` handles
//! the faults that are repeated in each zone.

mod calls;
mod cpu;
mod dependencies;
pub(crate) mod disk_usage;
mod every_zone_faults;
pub(crate) mod memo;
mod monitored_services;
mod node_labels;
mod observed_nodes;
mod proxies;
pub(crate) mod request_paths;
mod synthetic_traffic;
mod topology;
mod without_offerings;
mod workload_queries;

use crate::metric_collection::Collection;
use crate::objects::diagnostic::{Diagnostic, DiagnosticKind};
use crate::objects::{LabelIndex, Objects, Workload};
use crate::plan::Plan;
use crate::plan::traffic::LoadBalancer;
use crate::spec::Spec;
pub use disk_usage::{DiskUsage, RootVolume};
pub use memo::Memo;
pub use request_paths::{CallGraph, RequestPaths};
use serde_json::Value;
use sim_kernel::{Digest, SimTime};
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

/// The complete input of a run. It dereferences to its plan.
///
/// Some fields of a plan are shorthand for Kubernetes objects. For example, a workload's `budget` stands for a
/// PodDisruptionBudget that selects that workload. Such fields are expanded when they are read, so `Model::from(plan)`
/// loses nothing.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Model {
    /// The cluster, its workloads, the faults and the objectives.
    pub plan: Plan,
    /// The Kubernetes objects that cannot be expressed as fields of the plan.
    pub objects: Objects,
    /// The Kubernetes objects of each of [`Plan::variants`], in order. A variant without an entry has no objects.
    pub variant_objects: Vec<Objects>,
    /// The results that each run collects. Only studies set this field, and scenario files cannot.
    pub collection: Collection,
    /// What loading has found. It is not stored: `plan.notes` and `objects.defects` are written from it.
    pub diagnostics: Vec<Diagnostic>,
    /// What runs have compiled from this model, or from a model that it was derived from.
    pub(crate) memo: Memo,
}

/// The diagnostics do not count, so that a model equals the one that its record restores.
impl PartialEq for Model {
    fn eq(&self, other: &Model) -> bool {
        let Model { plan, objects, variant_objects, collection, diagnostics: _, memo: _ } = self;
        (plan, objects, variant_objects, collection)
            == (&other.plan, &other.objects, &other.variant_objects, &other.collection)
    }
}

impl Model {
    /// Creates a model from a plan and its Kubernetes objects. The plan's variants get no objects.
    pub fn new(plan: Plan, objects: Objects) -> Model {
        Model {
            plan,
            objects,
            variant_objects: Vec::new(),
            collection: Collection::Everything,
            diagnostics: Vec::new(),
            memo: Memo::default(),
        }
    }

    /// Lets the model reuse what was computed for other models with the same cache.
    pub fn share_memo(&mut self, memo: &Memo) {
        self.memo = memo.clone();
    }

    /// Returns whether loading has found something of this kind.
    pub fn has_diagnostic(&self, kind: DiagnosticKind) -> bool {
        self.diagnostics.iter().any(|it| it.kind == kind)
    }

    /// Returns whether a status says that the pod autoscaler of a workload cannot act.
    pub fn has_failed_hpa(&self, workload: usize) -> bool {
        let mut failed =
            self.diagnostics.iter().filter(|it| it.kind == DiagnosticKind::FailedScaler).flat_map(Diagnostic::each);
        failed.any(|it| it.object == self.workload_full_name(workload))
    }

    /// Returns whether the input sets or measures a parameter, even to its default.
    pub fn is_stated(&self, path: &str) -> bool {
        self.settings.iter().any(|it| it.path == path) || self.objects.restated_defaults.iter().any(|it| it == path)
    }

    /// Returns whether each pod on a node needs an IPv4 address from the VPC CNI. It needs none with IPv6 or an overlay.
    pub fn pods_use_vpc_ipv4(&self) -> bool {
        self.cluster.network.family == crate::plan::Family::IPv4 && !self.objects.has_overlay_network
    }

    /// Returns the models of the plan's variants, in order.
    pub fn variant_models(&self) -> impl Iterator<Item = Model> {
        let objects = self.variant_objects.iter().cloned().chain(std::iter::repeat_with(Objects::default));
        self.plan.variants.iter().zip(objects).map(|(variant, objects)| Model {
            memo: self.memo.clone(),
            ..Model::new(self.plan.variant(variant), objects)
        })
    }

    /// Returns a model with the same objects and another plan.
    pub fn with_plan(&self, plan: Plan) -> Model {
        let variant_objects = self.variant_objects.iter().take(plan.variants.len()).cloned().collect();
        Model {
            plan,
            objects: self.objects.clone(),
            variant_objects,
            collection: self.collection,
            diagnostics: self.diagnostics.clone(),
            memo: self.memo.clone(),
        }
    }

    /// Returns the model without its variants.
    pub fn without_variants(mut self) -> Model {
        self.plan.variants.clear();
        self.variant_objects.clear();
        self.objects.variant_labels.clear();
        self
    }

    /// Returns a copy of the model for each zone that the faults do not target, with the faults moved to that zone.
    /// Each copy is paired with the zone's name. The result is empty if the faults are already
    /// repeated in every zone, or if a fault names subnets.
    pub fn elsewhere(&self) -> Vec<(String, Model)> {
        let Some(affected) = self.zone_of_movable_faults() else { return Vec::new() };
        let zones = (0..).map(crate::plan::ZoneId).zip(&self.cluster.zones);
        let others = zones.filter(|(id, zone)| zone.in_cluster && *id != affected);
        others.map(|(id, zone)| (zone.name.clone(), self.with_steps_moved(affected, id))).collect()
    }

    /// Returns the start time and end time of the period that contains all faults and changes. Unlike
    /// [`Plan::disturbance`], this includes [`Objects::faults`]. Rolling updates are assumed to end at `updates_end`.
    pub(crate) fn fault_and_change_period(&self, updates_end: SimTime) -> Option<(SimTime, SimTime)> {
        let faults = self.objects.faults.iter().map(|fault| (fault.at, fault.lasts.map(|lasts| fault.at + lasts)));
        self.plan.disruption_interval(updates_end, faults)
    }

    /// Removes all faults and changes, and their stop conditions.
    pub fn remove_steps(&mut self) {
        let Model { plan, objects, .. } = self;
        plan.steps.clear();
        plan.stop_conditions.clear();
        objects.faults.clear();
        objects.pod_kills.clear();
        objects.node_shutdowns.clear();
        objects.etcd_process_faults.clear();
        objects.workload_node_stops.clear();
        objects.worst_node_faults.clear();
        objects.node_group_deletions.clear();
        objects.every_zone.clear();
    }

    /// Keeps some steps from happening, and leaves the random numbers of the others as they are. `indices` are positions in
    /// [`crate::spec::Spec::steps`].
    pub fn skip_steps(&mut self, indices: &[usize]) {
        self.objects.skipped_steps.extend(indices);
    }

    /// Takes the zones of the steps from the models that ran: `base` for this one, and `variants` for its variants.
    pub fn adopt_zones_of_steps<'m>(&mut self, base: &Model, variants: impl Iterator<Item = &'m Model>) {
        self.plan.steps.clone_from(&base.plan.steps);
        self.objects.faults.clone_from(&base.objects.faults);
        for (index, (variant, ran)) in self.plan.variants.iter_mut().zip(variants).enumerate() {
            variant.plan.steps.clone_from(&ran.plan.steps);
            if let Some(objects) = self.variant_objects.get_mut(index) {
                objects.faults.clone_from(&ran.objects.faults);
            }
        }
    }

    /// Ends all reversible faults at `now`, and removes the faults that have not started. Returns how many faults were
    /// ended or removed.
    pub(crate) fn abort_faults(&mut self, now: SimTime) -> usize {
        let mut count = self.plan.steps.extract_if(.., |step| step.at > now && step.change.is_fault()).count();
        count += self.objects.faults.extract_if(.., |fault| fault.at > now).count();
        for step in &mut self.plan.steps {
            count += usize::from(step.change.limit_duration(now.saturating_since(step.at)));
        }
        for fault in &mut self.objects.faults {
            count += usize::from(fault.end_early(now));
        }
        count
    }

    /// Describes how another model differs from this one, in its plan and in its objects. See [`Plan::differences`].
    pub fn differences(&self, other: &Model) -> Vec<String> {
        // With `zone = "every"`, each model has its faults set to the zone that gave the worst result. The two zones
        // can differ although the inputs are the same, so move the faults to the same zone first.
        let moved = self.struck_zone().filter(|_| self.judges_every_zone() && other.judges_every_zone()).map(|zone| {
            let mut moved = other.clone();
            moved.move_faults_to(zone);
            moved
        });
        let other = moved.as_ref().unwrap_or(other);
        let mut differences = self.plan.differences(&other.plan);
        differences.extend(Plan::object_differences(self.named_objects(), other.named_objects()));
        differences
    }

    /// Returns the name and fields of each Kubernetes object. A name looks like `disruption_budgets shop/web`. The
    /// fields omit the source location.
    pub fn named_objects(&self) -> Vec<(String, Value)> {
        let mut objects = self.objects.without_metadata();
        // The rest of the synthetic traffic follows from other objects, or has no effect of its own.
        let balancers = objects.synthetic_traffic.take().map(|synthetic| synthetic.traffic.load_balancers);
        let Ok(Value::Object(mut kinds)) = serde_json::to_value(objects) else { return Vec::new() };
        let balancers = balancers.into_iter().flatten().map(|it| LoadBalancer { server: 0, ..it }).collect::<Vec<_>>();
        kinds.extend(serde_json::to_value(balancers).ok().map(|list| ("load_balancers".to_owned(), list)));
        let mut named = Vec::new();
        for (kind, objects) in kinds {
            match objects {
                Value::Object(by_name) => {
                    named.extend(by_name.into_iter().map(|(name, fields)| (format!("{kind} {name}"), fields)));
                }
                Value::Array(list) => {
                    let name = |index, fields: &Value| format!("{kind} {}", object_name(index, fields));
                    named.extend(list.into_iter().enumerate().map(|(index, fields)| (name(index, &fields), fields)));
                }
                other => named.push((kind, other)),
            }
        }
        named
    }

    /// Returns a hash of all input that affects the results. If the model has no Kubernetes objects, this is the plan's
    /// hash.
    pub fn hash(&self) -> Digest {
        let all = std::iter::once(&self.objects).chain(&self.variant_objects);
        let all: Vec<Objects> = all.map(Objects::without_metadata).collect();
        if all.iter().all(Objects::is_empty) {
            return self.plan.hash();
        }
        Digest::of_bytes(&serde_json::to_vec(&(self.plan.hash(), all)).expect("objects serialize to JSON"))
    }

    /// Returns the number of workloads. Workload indices cover [`Plan::deployments`] first, then the DaemonSets.
    pub fn workload_count(&self) -> usize {
        self.plan.deployments.len() + self.plan.cluster.daemon_sets.len()
    }

    /// Returns the settings of a workload that are stored in the objects rather than in the plan, if there are any.
    pub fn workload(&self, index: usize) -> Option<&Workload> {
        if self.objects.workloads.is_empty() {
            return None;
        }
        self.objects.workloads.get(&self.plan.workload_full_name(index))
    }

    /// Returns the namespace of a workload's pods.
    pub fn namespace_of(&self, index: usize) -> &str {
        Spec::of(self).workload(index).namespace()
    }

    /// Returns the labels of a workload's pods.
    pub fn labels_of(&self, index: usize) -> &BTreeMap<String, String> {
        Spec::of(self).workload(index).labels()
    }

    /// Builds an index for finding the workloads that a label selector matches. The index is expensive to build, so
    /// reuse it for several selectors.
    pub fn label_index(&self) -> LabelIndex<'_> {
        Spec::of(self).build_label_index()
    }
}

/// Returns an object's `namespace/name` or `name`, or its list index if it has no name.
fn object_name(index: usize, fields: &Value) -> String {
    let text = |key: &str| fields[key].as_str().filter(|text| !text.is_empty());
    match (text("namespace"), text("name")) {
        (Some(namespace), Some(name)) => format!("{namespace}/{name}"),
        (None, Some(name)) => name.to_owned(),
        (_, None) => index.to_string(),
    }
}

impl From<Plan> for Model {
    fn from(plan: Plan) -> Model {
        Model::new(plan, Objects::default())
    }
}

impl Deref for Model {
    type Target = Plan;

    fn deref(&self) -> &Plan {
        &self.plan
    }
}

impl DerefMut for Model {
    fn deref_mut(&mut self) -> &mut Plan {
        &mut self.plan
    }
}
