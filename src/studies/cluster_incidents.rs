//! Derives the incidents that can happen to a cluster from its model.
//!
//! An incident is a list of `--set` arguments for [`SCENARIO`], so `ekssim run` can repeat it. Each has a fixed
//! severity: a zone, NAT gateway, registry or the API fails for 30 minutes, a database fails over, and a component
//! loses its pods once. `placements` tells which services an incident can take down in a given placement of the pods.

mod placements;

pub(crate) use placements::{Placement, draw_placements};

use scenarios::is_application;
use sim_eks::Model;
use sim_eks::objects::DependencyKind;
use sim_eks::plan::NodeGroup;
use sim_eks::record::DRAIN_BLOCKERS;
use sim_eks::spec::{ServiceGraph, Spec};

/// The built-in scenario to which incidents are added. It has service limits, but no faults or changes.
pub const SCENARIO: &str = "incidents/audit";
/// The metric for the application requests that fail.
pub(crate) const FAILED_REQUESTS: &str = "traffic.failed";
/// The `--set` argument of a power outage in each zone in turn.
pub(crate) const ZONE_OUTAGE: &str = "faults+=zone.power_loss,zone=every,duration=30m";

/// A failure or a routine operation.
#[derive(Clone, Debug)]
pub(crate) struct Incident {
    /// The name, such as `zone-outage`.
    pub name: String,
    /// A noun phrase, such as `a zone outage`.
    pub title: String,
    pub kind: Kind,
    pub scope: Scope,
    /// The `--set` arguments. [`Scope::Node`] and [`Scope::Rollout`] need one more, which names their target.
    pub sets: Vec<String>,
    /// The workloads, as `namespace/name`, that the incident keeps down by definition. Their outage is not reported.
    pub disabled_workloads: Vec<String>,
}

/// The category of an incident. The variants are in descending order of assumed frequency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// Nothing happens. This shows the services that are down without any incident.
    AtRest,
    Operation,
    Failure,
    /// A state in which the cluster cannot repair other failures, or needs more capacity. It is paired with failures.
    Stressor,
    /// A failure of many nodes with a common cause. Reports list it with the pairs of incidents.
    CorrelatedFailure,
}

/// The pods that an incident disrupts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The effect does not depend on where the pods are.
    Cluster,
    /// The pods of any one node.
    Node,
    /// The pods of each zone in turn.
    Zone,
    /// The pods of each zone that has a NAT gateway, in turn.
    NatGateway,
    Spot,
    /// The pods of a node group, all at once.
    NodeGroup(usize),
    /// The pods of a node group, one node at a time.
    Drain(usize),
    /// The pods of any one workload, as its update strategy says.
    Rollout,
}

impl Incident {
    fn new(name: impl Into<String>, title: impl Into<String>, kind: Kind, scope: Scope, sets: &[&str]) -> Incident {
        let sets = sets.iter().map(|set| (*set).to_owned()).collect();
        Incident { name: name.into(), title: title.into(), kind, scope, sets, disabled_workloads: Vec::new() }
    }

    pub fn is_peak_load(&self) -> bool {
        self.name == PEAK_LOAD
    }

    /// Returns whether the two incidents can do more harm together than apart. `other` is a [`Kind::Stressor`].
    pub fn pairs_with(&self, other: &Incident) -> bool {
        let needs_new_nodes = self.scope != Scope::Cluster;
        self.kind == Kind::Failure && other.kind == Kind::Stressor && (needs_new_nodes || other.is_peak_load())
    }
}

const PEAK_LOAD: &str = "peak-load";

/// Returns the incidents of a cluster. The first is [`Kind::AtRest`].
pub(crate) fn incidents_of(model: &Model, graph: &ServiceGraph) -> Vec<Incident> {
    let at_rest = Incident::new("steady-state", "normal operation", Kind::AtRest, Scope::Cluster, &[]);
    let mut all = vec![at_rest];
    all.extend(operations(model));
    all.extend(infrastructure_failures(model));
    all.extend(component_failures(model, graph));
    all.extend(stressors(model));
    all.extend(node_group_losses(model));
    all
}

/// Returns the `--set` argument that stops the node with the most pods of a workload.
pub(crate) fn node_failure_of(model: &Model, workload: usize) -> String {
    format!("faults+=node.stop,deployment={}", model.workload_full_name(workload))
}

/// Returns the `--set` argument that stops a random node.
pub(crate) fn node_failure_in(group: Option<&NodeGroup>) -> String {
    let group = group.map_or_else(String::new, |group| format!(",node_group={}", group.name));
    format!("faults+=node.stop,count=1{group}")
}

/// Returns the `--set` argument that rolls out a new image of a workload.
pub(crate) fn rollout_of(model: &Model, workload: usize) -> String {
    format!("changes+=deployment.update,deployment={}", model.workload_full_name(workload))
}

/// Returns the Deployments and StatefulSets that have replicas.
pub(crate) fn running_workloads(model: &Model) -> impl Iterator<Item = usize> {
    (0..model.deployments.len()).filter(|index| {
        let workload = &model.deployments[*index];
        workload.replicas > 0
            && workload.control.job.is_none()
            && !model.is_bare(*index)
            && !Spec::of(model).workload(*index).serves_daemon_set()
    })
}

/// Returns the node groups and NodePools that can have nodes, each with its index.
pub(crate) fn groups_with_nodes(model: &Model) -> impl Iterator<Item = (usize, &NodeGroup)> {
    model.cluster.node_groups.iter().enumerate().filter(|(_, group)| group.desired > 0 || group.pool.is_some())
}

fn operations(model: &Model) -> Vec<Incident> {
    let operation = |name: String, title: String, scope, sets: &[&str]| {
        let mut incident = Incident::new(name, title, Kind::Operation, scope, sets);
        incident.sets.extend(model.has_traffic().then(|| format!("objectives+={FAILED_REQUESTS}<=0")));
        incident
    };
    let mut all = vec![operation("rollout".into(), "a rollout".into(), Scope::Rollout, &[])];
    for (index, group) in groups_with_nodes(model) {
        let name = &group.name;
        let change = match (&group.pool, group.managed) {
            (Some(_), _) => format!("changes+=node_pool.new_ami,node_pool={name}"),
            (None, true) => format!("changes+=node_group.update,node_group={name}"),
            (None, false) => format!("changes+=node.drain,node_group={name}"),
        };
        let sets = [&change[..], &format!("objectives+={DRAIN_BLOCKERS}<=0")];
        all.push(operation(
            format!("node-upgrade:{name}"),
            format!("a node upgrade of {name}"),
            Scope::Drain(index),
            &sets,
        ));
    }
    if !model.cluster.fargate_profiles.is_empty() {
        let sets = ["changes+=fargate.patch"];
        all.push(operation("fargate-patch".into(), "Fargate patching".into(), Scope::Cluster, &sets));
    }
    let (title, sets) = ("a control plane upgrade", ["changes+=control_plane.upgrade"]);
    all.push(operation("control-plane-upgrade".into(), title.into(), Scope::Cluster, &sets));
    if model.autoscaler.is_some() {
        all.push(operation("consolidation".into(), "node consolidation".into(), Scope::Cluster, &["duration=1h"]));
    }
    all
}

fn infrastructure_failures(model: &Model) -> Vec<Incident> {
    let failure = |name, title, scope, sets: &[&str]| Incident::new(name, title, Kind::Failure, scope, sets);
    let mut all = vec![failure("node-failure", "a node failure", Scope::Node, &[])];
    if model.cluster.offerings().any(|(_, offering)| offering.spot) {
        all.push(failure("spot-wave", "a Spot wave", Scope::Spot, &["faults+=spot.reclaim"]));
    }
    all.push(failure("zone-outage", "a zone outage", Scope::Zone, &[ZONE_OUTAGE]));
    // Exclude the databases. RDS does not fail over behind a network ACL, so every cluster with a database would fail.
    let cut = "faults+=subnet.disrupt,zone=every,dependencies=false,duration=30m";
    all.push(failure("subnet-cut", "a subnet cut", Scope::Zone, &[cut]));
    if !model.cluster.network.nat_gateways.is_empty() {
        let sets = ["faults+=nat.loss,zone=every,duration=30m"];
        all.push(failure("nat-outage", "a NAT gateway outage", Scope::NatGateway, &sets));
    }
    let registries = ["faults+=registry.outage,duration=30m", "faults+=aws_api.outage,service=ecr.dkr,duration=30m"];
    all.push(failure("registry-outage", "a registry outage", Scope::Cluster, &registries));
    let api_servers = [
        "faults+=apiserver.member_loss,zone=first,duration=30m",
        "faults+=apiserver.member_loss,zone=second,duration=30m",
        "placement.api_server_zones=first,second",
        "control_plane.repair=false",
    ];
    // A node autoscaler exits when it cannot renew its Lease, and has nothing to do without the API anyway.
    let disabled_workloads = autoscaler_workloads(model).map(|index| model.workload_full_name(index)).collect();
    all.push(Incident { disabled_workloads, ..failure("api-outage", "an API outage", Scope::Cluster, &api_servers) });
    all
}

/// Returns one failover incident for each database and cache, and one pod loss incident for each workload that other
/// services depend on.
fn component_failures(model: &Model, graph: &ServiceGraph) -> Vec<Incident> {
    let failure = |name, title, set: String| Incident::new(name, title, Kind::Failure, Scope::Cluster, &[&set]);
    let dependencies = model.objects.dependencies.iter().filter(|it| it.kind != DependencyKind::Regional);
    let failovers = dependencies.map(|dependency| &dependency.name).map(|name| {
        let set = format!("faults+=dependency.failover,dependency={name}");
        failure(format!("failover:{name}"), format!("a failover of {name}"), set)
    });
    let is_component = |index: &usize| {
        !is_application(&model.deployments[*index])
            || graph.services().iter().any(|service| service.proxies.contains(index))
            || model.webhooks.iter().any(|webhook| webhook.deployment == Some(*index))
            || autoscaler_workloads(model).any(|autoscaler| autoscaler == *index)
    };
    let restarts = running_workloads(model).filter(is_component).map(|index| {
        let name = model.workload_full_name(index);
        failure(
            format!("restart:{name}"),
            format!("a restart of {name}"),
            format!("faults+=pod.kill,deployment={name}"),
        )
    });
    failovers.chain(restarts).collect()
}

fn stressors(model: &Model) -> Vec<Incident> {
    let stressor =
        |name: &str, title: &str, set: &str| Incident::new(name, title, Kind::Stressor, Scope::Cluster, &[set]);
    let mut all = vec![stressor("no-new-nodes", "no new nodes", "faults+=capacity.shortage,duration=30m")];
    for name in autoscaler_workloads(model).map(|index| model.workload_full_name(index)) {
        let set = format!("faults+=pod.crash_loop,deployment={name},duration=30m");
        let outage = stressor(&format!("controller-outage:{name}"), &format!("an outage of {name}"), &set);
        all.push(Incident { disabled_workloads: vec![name], ..outage });
    }
    if !model.objects.measured.workloads.is_empty() {
        all.push(stressor(PEAK_LOAD, "peak load", scenarios::measured::AT_PEAK));
    }
    all
}

/// Returns the loss of each node group. No cluster survives the loss of all its nodes, so a sole group is left out.
fn node_group_losses(model: &Model) -> Vec<Incident> {
    let loss = |(index, group): (usize, &NodeGroup)| {
        let (name, set) = (&group.name, format!("faults+=node.terminate,node_group={}", group.name));
        let title = format!("the loss of all nodes of {name}");
        Incident::new(format!("group-loss:{name}"), title, Kind::CorrelatedFailure, Scope::NodeGroup(index), &[&set])
    };
    let has_others = groups_with_nodes(model).count() > 1;
    groups_with_nodes(model).filter(|_| has_others).map(loss).collect()
}

/// Returns the workloads that run the Cluster Autoscaler or Karpenter.
pub(crate) fn autoscaler_workloads(model: &Model) -> impl Iterator<Item = usize> {
    model.autoscaler.iter().chain(&model.objects.node_autoscaling.second).filter_map(|autoscaler| autoscaler.deployment)
}
