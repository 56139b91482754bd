//! Selects the workloads, node groups, load balancers and calls that a remedy should change.

use super::{Edit, PeakDemand, quote_path_segment};
use reports::diagnosis::autoscaler_tags::MissingTag;
use reports::diagnosis::{Cause, Subject};
use scenarios::replica_safety::{ReplicaSafety, keeps_data};
use sim_eks::Model;
use sim_eks::objects::{Container, HorizontalPodAutoscaler, PodTemplate};
use sim_eks::plan::traffic::{Call, LoadBalancer, Server};
use sim_eks::plan::{NodeGroup, PlannedWorkload, workloads_with_full_name};
use sim_eks::spec::{ServiceGraph, Spec, WorkloadSpec};
use sim_kernel::SortedSet;

/// The input of a remedy: the cause of a missed objective, and the objects of the model that the remedy should change.
#[derive(Clone, Copy)]
pub(crate) struct Target<'m> {
    pub model: &'m Model,
    pub demand: &'m PeakDemand,
    pub cause: Cause,
    /// The objects that the diagnosis names. If a remedy changes a kind of object that the diagnosis does not name, the
    /// remedy applies to all objects of that kind.
    pub diagnosed_subjects: &'m [Subject],
    /// Whether the metric of the missed objective covers all workloads, not just one.
    pub is_cluster_wide: bool,
    /// The tags that the diagnosis has found the Cluster Autoscaler to lack.
    pub missing_tags: &'m [MissingTag],
}

/// A Deployment or StatefulSet of a model.
#[derive(Clone, Copy)]
pub(super) struct Workload<'m> {
    pub model: &'m Model,
    pub demand: &'m PeakDemand,
    pub index: usize,
}

impl<'m> Target<'m> {
    pub fn new(model: &'m Model, demand: &'m PeakDemand, cause: Cause, diagnosed_subjects: &'m [Subject]) -> Self {
        Target { model, demand, cause, diagnosed_subjects, is_cluster_wide: false, missing_tags: &[] }
    }

    /// Returns the workloads that a remedy may change. DaemonSets and bare pods are left out, because replicas, spread
    /// constraints and PodDisruptionBudgets do not apply to them.
    pub(super) fn all_workloads(&self) -> impl Iterator<Item = Workload<'m>> + use<'m> {
        self.long_running_workloads().filter(|workload| workload.spec().has_managed_replicas())
    }

    fn long_running_workloads(&self) -> impl Iterator<Item = Workload<'m>> + use<'m> {
        let Target { model, demand, .. } = *self;
        let all = (0..model.deployments.len()).map(move |index| Workload { model, demand, index });
        all.filter(move |workload| !model.is_bare(workload.index) && workload.control.job.is_none())
    }

    /// Returns the diagnosed workloads that a remedy may change.
    pub(super) fn diagnosed_workloads(&self) -> Vec<Workload<'m>> {
        self.affected_workloads().into_iter().filter(|workload| workload.spec().has_managed_replicas()).collect()
    }

    /// Returns the diagnosed workloads. These are the workloads that the diagnosis names, plus the backends of the load
    /// balancers, calls and webhooks that it names. If there are no such workloads, all workloads are returned.
    fn affected_workloads(&self) -> Vec<Workload<'m>> {
        let named: SortedSet<usize> =
            self.diagnosed_subjects.iter().flat_map(|subject| self.workloads_of_subject(subject)).collect();
        // Without a diagnosis the cause is only suspected, which does not justify changing a kube-system add-on.
        let is_suspect =
            |workload: &Workload<'_>| !self.diagnosed_subjects.is_empty() || workload.namespace != "kube-system";
        let is_selected = |it: &Workload<'_>| if named.is_empty() { is_suspect(it) } else { named.contains(&it.index) };
        self.long_running_workloads().filter(is_selected).collect()
    }

    /// Returns the workloads that the cause could affect. If the missed objective covers all workloads, all are
    /// returned, because a fault hits different workloads in each run. Otherwise only the diagnosed workloads are
    /// returned.
    pub(super) fn workloads_at_risk(&self) -> Vec<Workload<'m>> {
        if self.is_cluster_wide { self.all_workloads().collect() } else { self.diagnosed_workloads() }
    }

    /// Calls `edit` for each diagnosed workload, and returns the resulting edits.
    pub(super) fn workload_edits(&self, edit: impl Fn(Workload<'m>) -> Option<Edit>) -> Vec<Edit> {
        self.diagnosed_workloads().into_iter().filter_map(edit).collect()
    }

    fn workloads_of_subject(&self, subject: &Subject) -> Vec<usize> {
        let (model, traffic) = (self.model, &self.model.traffic);
        let server = match subject {
            Subject::Workload(name) => return workloads_with_full_name(model, name).collect(),
            Subject::Webhook(name) => {
                return model
                    .webhooks
                    .iter()
                    .filter(|hook| hook.name == *name)
                    .filter_map(|it| it.deployment)
                    .collect();
            }
            Subject::LoadBalancer(name) => {
                traffic.load_balancers.iter().find(|it| it.name == *name).map(|it| it.server)
            }
            Subject::Client(name) => traffic.sources.iter().find(|it| it.name == *name).map(|source| source.server),
            Subject::Call { to, .. } => traffic.servers.iter().position(|server| server.name == *to),
            _ => None,
        };
        server.map_or_else(Vec::new, |server| workloads_behind_server(model, server))
    }

    /// Returns the node groups and NodePools that the diagnosis names. If it names none, returns those that the
    /// diagnosed workloads can run on.
    pub(super) fn node_groups(&self) -> Vec<&'m NodeGroup> {
        let groups = &self.model.cluster.node_groups;
        let is_named = |group: &&NodeGroup| self.diagnosed_subjects.contains(&Subject::NodeGroup(group.name.clone()));
        if groups.iter().any(|group| is_named(&group)) {
            return groups.iter().filter(is_named).collect();
        }
        let workloads = self.affected_workloads();
        let fitting: SortedSet<usize> =
            workloads.iter().flat_map(|workload| &self.demand.eligible_node_groups[workload.index]).copied().collect();
        fitting.into_iter().map(|index| &groups[index]).collect()
    }

    /// Returns the load balancers in front of the diagnosed workloads. Some load balancers of the model are only
    /// placeholders for an entry point that the simulator does not support. Those are skipped, because they have no
    /// real settings to change.
    pub(super) fn load_balancers(&self) -> Vec<&'m LoadBalancer> {
        let settings = &self.model.objects.traffic.load_balancers;
        let workloads: Vec<usize> = self.affected_workloads().iter().map(|workload| workload.index).collect();
        let is_real = |balancer: &&LoadBalancer| !settings.get(&balancer.name).is_some_and(|entry| entry.is_stand_in);
        let is_diagnosed = |balancer: &&LoadBalancer| {
            workloads_behind_server(self.model, balancer.server).iter().any(|workload| workloads.contains(workload))
        };
        self.model.traffic.load_balancers.iter().filter(is_real).filter(is_diagnosed).collect()
    }

    /// Returns the service-to-service calls that reach a diagnosed workload without passing through a proxy.
    pub(super) fn unproxied_calls(&self) -> Vec<&'m Call> {
        let workloads: Vec<usize> = self.diagnosed_workloads().iter().map(|workload| workload.index).collect();
        let is_diagnosed = |call: &&Call| {
            workloads_behind_server(self.model, call.to).iter().any(|workload| workloads.contains(workload))
        };
        let direct = self.model.traffic.calls().filter(|call| self.model.proxy_policy(&call.name).is_none());
        direct.filter(is_diagnosed).collect()
    }

    /// Returns whether a remedy should change `object`, which is a client, dependency or webhook. This is true if the
    /// diagnosis names `object`, or names no object of the same kind.
    pub(super) fn should_change(&self, object: &Subject) -> bool {
        let is_same_kind = |subject: &Subject| std::mem::discriminant(subject) == std::mem::discriminant(object);
        self.diagnosed_subjects.contains(object) || !self.diagnosed_subjects.iter().any(is_same_kind)
    }
}

/// Returns the indices of the workloads behind an entry of `traffic.servers`. There are several if the entry is a
/// Service that selects the pods of several workloads.
pub(super) fn workloads_behind_server(model: &Model, server: usize) -> Vec<usize> {
    let servers = match model.traffic.is_shared_service(server) {
        true => model.service_members().swap_remove(server),
        false => vec![server],
    };
    servers.into_iter().filter_map(|server| Some(model.traffic.servers.get(server)?.deployment)).collect()
}

impl<'m> Workload<'m> {
    /// Returns an edit that applies `keys` (each `key=value`) to the workload's TOML table in the scenario. If the
    /// workload is Karpenter or the Cluster Autoscaler, the keys go to the autoscaler's table instead.
    pub fn edit<K: AsRef<str>>(self, keys: impl IntoIterator<Item = K>) -> Edit {
        let model = self.model;
        let runs = |autoscaler: &Option<sim_eks::plan::NodeAutoscaler>| {
            autoscaler.as_ref().is_some_and(|autoscaler| autoscaler.deployment == Some(self.index))
        };
        let table = match (runs(&model.autoscaler), runs(&model.objects.node_autoscaling.second)) {
            (true, _) => "autoscaler".to_owned(),
            (_, true) => "second_autoscaler".to_owned(),
            _ => format!("deployments.{}", quote_path_segment(&self.full_name())),
        };
        Edit::for_object(&self.display_name(), keys.into_iter().map(|key| format!("{table}.{}", key.as_ref())))
            .of(Subject::Workload(self.full_name()))
    }

    /// Returns the workload's name, with its namespace if another workload has the same name.
    pub fn display_name(self) -> String {
        let is_unique = self.model.deployments.iter().filter(|other| other.name == self.name).count() == 1;
        if is_unique { self.name.clone() } else { self.full_name() }
    }

    pub fn full_name(self) -> String {
        self.model.workload_full_name(self.index)
    }

    pub fn spec(self) -> WorkloadSpec<'m> {
        Spec::of(self.model).workload(self.index)
    }

    pub fn replica_safety(self) -> ReplicaSafety {
        ReplicaSafety::of(
            self.model,
            self.demand.service_graph.get_or_init(|| ServiceGraph::of(self.model)),
            self.index,
        )
    }

    pub fn keeps_data(self) -> bool {
        keeps_data(self.model, self.index)
    }

    pub fn template(self) -> Option<&'m PodTemplate> {
        Some(&self.model.workload(self.index)?.template)
    }

    pub fn main_container(self) -> Option<&'m Container> {
        self.model.containers_of(self.index).iter().find(|container| container.is_main)
    }

    /// Returns the index and the entry of `traffic.servers` that describe how this workload serves requests.
    pub fn traffic_server(self) -> Option<(usize, &'m Server)> {
        let traffic = &self.model.traffic;
        let runs_here =
            |(index, server): &(usize, &Server)| server.deployment == self.index && !traffic.is_shared_service(*index);
        traffic.servers.iter().enumerate().find(runs_here)
    }

    pub fn hpa(self) -> Option<&'m HorizontalPodAutoscaler> {
        self.demand.pod_autoscalers.get(self.index)?.as_ref()
    }

    /// Returns the CPU limit of the main container, in millicores.
    pub fn cpu_limit(self) -> Option<u64> {
        let container_limit = self.main_container().and_then(|container| container.milli_cpu_limit);
        container_limit.or_else(|| self.traffic_server()?.1.cpu_limit_milli).filter(|limit| *limit > 0)
    }
}

impl std::ops::Deref for Workload<'_> {
    type Target = PlannedWorkload;

    fn deref(&self) -> &PlannedWorkload {
        &self.model.deployments[self.index]
    }
}
