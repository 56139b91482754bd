//! Derives the incidents that can happen to a cluster from its model.
//!
//! An incident is a list of `--set` arguments for [`SCENARIO`], so `ekssim run` can repeat it. Each has a fixed
//! severity: a zone, NAT gateway, registry or the API fails for 30 minutes, a database fails over, and a component
//! is restarted. `exposure` tells how much of a service one failure can take down.

mod exposure;

pub(crate) use exposure::{Exposure, FailureDomain};

use crate::runs::placement::Drawer;
use scenarios::audience::is_application;
use scenarios::quiet_hour::{QUIET_HOUR, replica_floors};
use sim_eks::Model;
use sim_eks::objects::DependencyKind;
use sim_eks::plan::NodeGroup;
use sim_eks::quantity::show_duration;
use sim_eks::record::DRAIN_BLOCKERS;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::{SimDuration, SimTime};
use sim_study::StudyError;
use std::sync::Arc;

/// The built-in scenario to which incidents are added. It has service limits, but no faults or changes.
pub const SCENARIO: &str = "incidents/audit";
/// The metric for the application requests that fail.
pub(crate) const FAILED_REQUESTS: &str = "traffic.failed";
/// The `--set` argument of a power outage in each zone in turn.
pub(crate) const ZONE_OUTAGE: &str = "faults+=zone.power_loss,zone=every,duration=30m";
/// The time from the end of the warm-up until an incident that `--fault` or `--change` adds.
const INCIDENT_DELAY: SimDuration = SimDuration::from_mins(1);
/// The time from the failure of a webhook's node until a release. By then, the node's pods are no longer endpoints, so
/// any other replica would answer.
const RELEASE_DELAY: SimDuration = SimDuration::from_mins(2);
/// The time that a rollout gets before a failure follows it: the default of `progressDeadlineSeconds`.
const ROLLOUT_TIME: SimDuration = SimDuration::from_mins(10);

/// A failure or a routine operation.
#[derive(Clone, Debug)]
pub(crate) struct Incident {
    pub event: Event,
    /// The workload, node group or dependency that the event acts on, if the incident names one.
    pub target: Option<String>,
    /// The name for users, such as `zone-outage` or `restart:kube-system/coredns`.
    pub name: String,
    /// A noun phrase, such as `a zone outage`.
    pub title: String,
    pub kind: Kind,
    pub scope: Scope,
    /// The `--set` arguments. [`Scope::Node`] and [`Scope::Rollout`] need one more, which names their target.
    pub sets: Vec<String>,
    /// The workloads, as `namespace/name`, that the incident keeps down by definition. Their outage is not reported.
    pub disabled_workloads: Vec<String>,
    /// Whether it happens while the autoscaled workloads have their fewest replicas.
    pub is_in_quiet_hour: bool,
}

/// What happens in an incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    SteadyState,
    Rollout,
    NodeUpgrade,
    FargatePatch,
    ControlPlaneUpgrade,
    Consolidation,
    NodeFailure,
    SpotWave,
    ZoneOutage,
    ZoneOutageAfterRollout,
    SubnetCut,
    NatOutage,
    RegistryOutage,
    ApiOutage,
    Failover,
    Restart,
    /// A release, shortly after the failure of a node that serves its admission webhook.
    WebhookNodeFailure,
    NoNewNodes,
    ControllerOutage,
    PeakLoad,
    GroupLoss,
    MemoryGrowth,
    SlowStart,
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

impl Event {
    /// Returns the name of the event, such as `zone-outage`.
    pub fn name(self) -> &'static str {
        self.description().0
    }

    /// Returns the noun phrase for the event, such as `a zone outage`.
    pub fn title(self) -> &'static str {
        self.description().1
    }

    /// Returns a short clause that says what happens. `ekssim explain` has the details.
    pub fn what_happens(self) -> &'static str {
        match self {
            Event::SteadyState => "nothing fails or changes",
            Event::Rollout | Event::Restart => "a workload replaces its pods",
            Event::NodeUpgrade => "nodes are drained and replaced",
            Event::FargatePatch => "EKS evicts the pods on Fargate",
            Event::ControlPlaneUpgrade => "EKS replaces the API servers",
            Event::Consolidation => "the autoscaler removes underused nodes",
            Event::NodeFailure => "the worst node stops without warning",
            Event::SpotWave => "EC2 reclaims all Spot Instances",
            Event::ZoneOutage => "one zone loses power for 30m",
            Event::ZoneOutageAfterRollout => "workloads replace their pods, and then one zone loses power",
            Event::SubnetCut => "one zone's subnets are cut off for 30m",
            Event::NatOutage => "one NAT gateway fails for 30m",
            Event::RegistryOutage => "no image can be pulled for 30m",
            Event::ApiOutage => "the Kubernetes API is down for 30m",
            Event::Failover => "a database or cache fails over",
            Event::WebhookNodeFailure => "a webhook's node stops just before a release",
            Event::NoNewNodes => "EC2 has no capacity for 30m",
            Event::ControllerOutage => "the node autoscaler is down for 30m",
            Event::PeakLoad => "the load is at its measured peak",
            Event::GroupLoss => "all nodes of one group are terminated",
            Event::MemoryGrowth => "a container needs more memory than it can get",
            Event::SlowStart => "new pods start too slowly for their probe",
        }
    }

    /// Returns the name, the title and the category of the event's incidents. A target follows the name and the title.
    fn description(self) -> (&'static str, &'static str, Kind) {
        match self {
            Event::SteadyState => ("steady-state", "normal operation", Kind::AtRest),
            Event::Rollout => ("rollout", "a rollout", Kind::Operation),
            Event::NodeUpgrade => ("node-upgrade", "a node upgrade", Kind::Operation),
            Event::FargatePatch => ("fargate-patch", "Fargate patching", Kind::Operation),
            Event::ControlPlaneUpgrade => ("control-plane-upgrade", "a control plane upgrade", Kind::Operation),
            Event::Consolidation => ("consolidation", "node consolidation", Kind::Operation),
            Event::NodeFailure => ("node-failure", "a node failure", Kind::Failure),
            Event::SpotWave => ("spot-wave", "a Spot wave", Kind::Failure),
            Event::ZoneOutage => ("zone-outage", "a zone outage", Kind::Failure),
            Event::ZoneOutageAfterRollout => {
                ("zone-outage-after-rollout", "a zone outage after a rollout", Kind::Failure)
            }
            Event::SubnetCut => ("subnet-cut", "a subnet cut", Kind::Failure),
            Event::NatOutage => ("nat-outage", "a NAT gateway outage", Kind::Failure),
            Event::RegistryOutage => ("registry-outage", "a registry outage", Kind::Failure),
            Event::ApiOutage => ("api-outage", "an API outage", Kind::Failure),
            Event::Failover => ("failover", "a failover", Kind::Failure),
            Event::Restart => ("restart", "a restart", Kind::Failure),
            Event::WebhookNodeFailure => ("webhook-node-failure", "a release after a node failure", Kind::Operation),
            Event::NoNewNodes => ("no-new-nodes", "no new nodes", Kind::Stressor),
            Event::ControllerOutage => ("controller-outage", "an outage", Kind::Stressor),
            Event::PeakLoad => ("peak-load", "peak load", Kind::Stressor),
            Event::GroupLoss => ("group-loss", "the loss of all nodes", Kind::CorrelatedFailure),
            Event::MemoryGrowth => ("memory-growth", "a rise in memory usage", Kind::Operation),
            Event::SlowStart => ("slow-start", "a slower start", Kind::Operation),
        }
    }
}

impl Incident {
    fn new(event: Event, scope: Scope, sets: &[&str]) -> Incident {
        let (name, title, kind) = event.description();
        Incident {
            event,
            target: None,
            name: name.to_owned(),
            title: title.to_owned(),
            kind,
            scope,
            sets: sets.iter().map(|set| (*set).to_owned()).collect(),
            disabled_workloads: Vec::new(),
            is_in_quiet_hour: false,
        }
    }

    fn with_target(self, target: &str) -> Incident {
        let (name, title) = (format!("{}:{target}", self.name), format!("{} of {target}", self.title));
        Incident { target: Some(target.to_owned()), name, title, ..self }
    }

    fn in_quiet_hour(&self) -> Incident {
        Incident {
            name: format!("quiet-hour:{}", self.name),
            title: format!("{} at the HPAs' minimum", self.title),
            sets: [&self.sets[..], &[QUIET_HOUR.to_owned()]].concat(),
            is_in_quiet_hour: true,
            ..self.clone()
        }
    }

    /// Makes the incident also act on the target of another one with the same event.
    pub fn join(&mut self, other: &Incident) {
        let added = other.sets.iter().filter(|set| !self.sets.contains(set));
        let sets = self.sets.iter().chain(added).filter(|set| *set != QUIET_HOUR).cloned().collect();
        let joined = Incident { sets, ..Incident::new(self.event, Scope::Cluster, &[]) };
        *self = if self.is_in_quiet_hour { joined.in_quiet_hour() } else { joined };
    }

    /// Returns the incident that uses up a margin. Its `--set` arguments are those of the margin's rehearsal.
    pub fn of_margin(event: Event) -> Incident {
        Incident::new(event, Scope::Cluster, &[])
    }

    /// Returns the zone outage that follows `rollouts`, which are `--set` arguments.
    pub fn zone_outage_after(mut rollouts: Vec<String>, model: &Model) -> Incident {
        rollouts.push(format!("{ZONE_OUTAGE},at={}", show_duration(model.warm_up + INCIDENT_DELAY + ROLLOUT_TIME)));
        Incident { sets: rollouts, ..Incident::new(Event::ZoneOutageAfterRollout, Scope::Zone, &[]) }
    }

    pub fn uses_up_margin(&self) -> bool {
        matches!(self.event, Event::MemoryGrowth | Event::SlowStart)
    }

    pub fn is_peak_load(&self) -> bool {
        self.event == Event::PeakLoad
    }

    /// Returns whether the two incidents can do more harm together than apart. `other` is a [`Kind::Stressor`].
    pub fn pairs_with(&self, other: &Incident) -> bool {
        let needs_new_nodes = self.scope != Scope::Cluster;
        self.kind == Kind::Failure
            && !self.is_in_quiet_hour
            && other.kind == Kind::Stressor
            && needs_new_nodes
            // Every incident starts at the peak.
            && !other.is_peak_load()
    }
}

/// Returns the incidents of a cluster. The first is [`Kind::AtRest`].
pub(crate) fn incidents_of(model: &Model, graph: &ServiceGraph) -> Vec<Incident> {
    let at_rest = Incident::new(Event::SteadyState, Scope::Cluster, &[]);
    let mut all = vec![at_rest];
    all.extend(operations(model));
    all.extend(infrastructure_failures(model));
    all.extend(component_failures(model, graph));
    all.extend(running_workloads(model).filter_map(|backend| release_without_webhook_node(model, backend)));
    all.extend(quiet_hour_incidents(model, &all));
    all.extend(stressors(model));
    all.extend(node_group_losses(model));
    all
}

/// Prepares to draw the placements that the incidents of a cluster find.
pub(crate) fn drawer_of(model: &Arc<Model>, seed: u64) -> Result<Drawer, StudyError> {
    Drawer::new(model, seed, SimTime::ZERO + model.warm_up + INCIDENT_DELAY)
}

/// Returns the `--set` argument that stops the node with the most pods of a workload.
pub(crate) fn node_failure_of(model: &Model, workload: usize) -> String {
    format!("faults+=node.stop,deployment={}", model.workload_full_name(workload))
}

/// Returns the `--set` argument that stops the worst node.
pub(crate) fn node_failure_in(group: Option<&NodeGroup>) -> String {
    let group = group.map_or_else(String::new, |group| format!(",node_group={}", group.name));
    format!("faults+=node.stop,count=1{group}")
}

/// Returns the `--set` argument that rolls out a new image of a workload.
pub(crate) fn rollout_of(model: &Model, workload: usize) -> String {
    format!("changes+=deployment.update,deployment={}", model.workload_full_name(workload))
}

/// Returns the Deployments and StatefulSets that have replicas. Bare pods and DaemonSets are left out.
pub(crate) fn running_workloads(model: &Model) -> impl Iterator<Item = usize> {
    (0..model.deployments.len()).filter(|index| {
        let workload = &model.deployments[*index];
        workload.replicas > 0
            && workload.control.job.is_none()
            && !model.is_bare(*index)
            && Spec::of(model).workload(*index).has_managed_replicas()
    })
}

/// Returns the node groups and NodePools that can have nodes, each with its index.
pub(crate) fn groups_with_nodes(model: &Model) -> impl Iterator<Item = (usize, &NodeGroup)> {
    model.cluster.node_groups.iter().enumerate().filter(|(_, group)| group.desired > 0 || group.pool.is_some())
}

fn operations(model: &Model) -> Vec<Incident> {
    let operation = |event, scope, sets: &[&str]| {
        let mut incident = Incident::new(event, scope, sets);
        incident.sets.extend(model.has_traffic().then(|| format!("objectives+={FAILED_REQUESTS}<=0")));
        incident
    };
    let mut all = vec![operation(Event::Rollout, Scope::Rollout, &[])];
    for (index, group) in groups_with_nodes(model) {
        let name = &group.name;
        let change = match (&group.pool, group.managed) {
            (Some(_), _) => format!("changes+=node_pool.new_ami,node_pool={name}"),
            (None, true) => format!("changes+=node_group.update,node_group={name}"),
            (None, false) => format!("changes+=node.drain,node_group={name}"),
        };
        let sets = [&change[..], &format!("objectives+={DRAIN_BLOCKERS}<=0")];
        all.push(operation(Event::NodeUpgrade, Scope::Drain(index), &sets).with_target(name));
    }
    if !model.cluster.fargate_profiles.is_empty() {
        let sets = ["changes+=fargate.patch"];
        all.push(operation(Event::FargatePatch, Scope::Cluster, &sets));
    }
    all.push(operation(Event::ControlPlaneUpgrade, Scope::Cluster, &["changes+=control_plane.upgrade"]));
    if model.autoscaler.is_some() {
        all.push(operation(Event::Consolidation, Scope::Cluster, &["duration=1h"]));
    }
    all
}

fn infrastructure_failures(model: &Model) -> Vec<Incident> {
    let mut all = vec![Incident::new(Event::NodeFailure, Scope::Node, &[])];
    if model.cluster.offerings().any(|(_, offering)| offering.spot) {
        all.push(Incident::new(Event::SpotWave, Scope::Spot, &["faults+=spot.reclaim"]));
    }
    all.push(Incident::new(Event::ZoneOutage, Scope::Zone, &[ZONE_OUTAGE]));
    // Exclude the databases. RDS does not fail over behind a network ACL, so every cluster with a database would fail.
    let cut = "faults+=subnet.disrupt,zone=every,dependencies=false,duration=30m";
    all.push(Incident::new(Event::SubnetCut, Scope::Zone, &[cut]));
    if !model.cluster.network.nat_gateways.is_empty() {
        let sets = ["faults+=nat.loss,zone=every,duration=30m"];
        all.push(Incident::new(Event::NatOutage, Scope::NatGateway, &sets));
    }
    let registries = ["faults+=registry.outage,duration=30m", "faults+=aws_api.outage,service=ecr.dkr,duration=30m"];
    all.push(Incident::new(Event::RegistryOutage, Scope::Cluster, &registries));
    // A fault stops one server, so any further ones, of a tier or a measurement, would keep the API up.
    let api_servers = [
        "faults+=apiserver.member_loss,zone=first,duration=30m",
        "faults+=apiserver.member_loss,zone=second,duration=30m",
        "placement.api_server_zones=first,second",
        "control_plane.repair=false",
        "api_server.count=2",
    ];
    // A node autoscaler exits when it cannot renew its Lease, and has nothing to do without the API anyway.
    let disabled_workloads =
        Spec::of(model).node_autoscaler_workloads().map(|index| model.workload_full_name(index)).collect();
    all.push(Incident { disabled_workloads, ..Incident::new(Event::ApiOutage, Scope::Cluster, &api_servers) });
    all
}

/// Returns one failover incident for each database and cache, and one restart for each workload that other services
/// depend on. A restart follows the update strategy. A webhook that can refuse its own pods loses them all instead,
/// because it alone never recovers from that.
fn component_failures(model: &Model, graph: &ServiceGraph) -> Vec<Incident> {
    let dependencies = model.objects.dependencies.iter().filter(|it| it.kind != DependencyKind::Regional);
    let failovers = dependencies.map(|dependency| &dependency.name).map(|name| {
        let set = format!("faults+=dependency.failover,dependency={name}");
        Incident::new(Event::Failover, Scope::Cluster, &[&set]).with_target(name)
    });
    let is_component = |index: &usize| {
        !is_application(model, *index)
            || graph.services().iter().any(|service| service.proxies.contains(index))
            || model.webhooks.iter().any(|webhook| webhook.deployment == Some(*index))
            || Spec::of(model).node_autoscaler_workloads().any(|autoscaler| autoscaler == *index)
    };
    let restarts = running_workloads(model).filter(is_component).map(|index| {
        let name = model.workload_full_name(index);
        let mut webhooks = model.webhooks.iter().filter(|webhook| webhook.deployment == Some(index));
        let sets = match webhooks.find(|webhook| !webhook.exempts_itself && !webhook.ignores_failure) {
            // A deleted pod still answers for a moment, which is enough to admit its replacement.
            Some(webhook) => vec![
                format!("faults+=webhook.down,webhook={},answer=refuses,duration=1m", webhook.name),
                format!("faults+=pod.kill,deployment={name}"),
            ],
            None => vec![rollout_of(model, index)],
        };
        Incident { sets, ..Incident::new(Event::Restart, Scope::Cluster, &[]) }.with_target(&name)
    });
    failovers.chain(restarts).collect()
}

/// Returns the incident in which a node of the workload `backend` fails, followed by a release that one of its webhooks
/// must admit. Returns `None` if no release needs the workload.
fn release_without_webhook_node(model: &Model, backend: usize) -> Option<Incident> {
    let webhooks = || model.webhooks.iter().filter(move |webhook| webhook.deployment == Some(backend));
    webhooks().next()?;
    let needs_backend = |workload: &usize| webhooks().any(|it| Spec::of(model).release_needs_webhook(*workload, it));
    let others = running_workloads(model).filter(|workload| *workload != backend).filter(needs_backend);
    let released = others.min_by_key(|it| (!is_application(model, *it), model.workload_full_name(*it)))?;
    let at = show_duration(model.warm_up + INCIDENT_DELAY + RELEASE_DELAY);
    let sets = [node_failure_of(model, backend), format!("{},at={at}", rollout_of(model, released))];
    let incident = Incident::new(Event::WebhookNodeFailure, Scope::Cluster, &[&sets[0], &sets[1]]);
    Some(incident.with_target(&model.workload_full_name(backend)))
}

/// Repeats the incidents whose harm depends on the number of replicas, if an HPA can scale a workload in. The zone outage
/// stands for the smaller failures.
fn quiet_hour_incidents(model: &Model, incidents: &[Incident]) -> Vec<Incident> {
    let floors = replica_floors(model);
    if floors.is_empty() {
        return Vec::new();
    }
    let fitting = sim_eks::preflight::fitting_groups(model);
    let is_repeated = |incident: &&Incident| match incident.scope {
        Scope::Drain(group) => floors.iter().any(|(workload, _)| fitting[*workload].contains(&group)),
        _ => matches!(incident.event, Event::ZoneOutage | Event::FargatePatch),
    };
    incidents.iter().filter(is_repeated).map(Incident::in_quiet_hour).collect()
}

fn stressors(model: &Model) -> Vec<Incident> {
    let stressor = |event, set: &str| Incident::new(event, Scope::Cluster, &[set]);
    let mut all = vec![stressor(Event::NoNewNodes, "faults+=capacity.shortage,duration=30m")];
    for name in Spec::of(model).node_autoscaler_workloads().map(|index| model.workload_full_name(index)) {
        let set = format!("faults+=pod.crash_loop,deployment={name},duration=30m");
        let outage = stressor(Event::ControllerOutage, &set).with_target(&name);
        all.push(Incident { disabled_workloads: vec![name], ..outage });
    }
    if !model.objects.measured.workloads.is_empty() {
        all.push(stressor(Event::PeakLoad, scenarios::measured::AT_PEAK));
    }
    all
}

/// Returns the loss of each node group. No cluster survives the loss of all its nodes, so a sole group is left out.
fn node_group_losses(model: &Model) -> Vec<Incident> {
    let loss = |(index, group): (usize, &NodeGroup)| {
        let set = format!("faults+=node.terminate,node_group={}", group.name);
        Incident::new(Event::GroupLoss, Scope::NodeGroup(index), &[&set]).with_target(&group.name)
    };
    let has_others = groups_with_nodes(model).count() > 1;
    groups_with_nodes(model).filter(|_| has_others).map(loss).collect()
}
