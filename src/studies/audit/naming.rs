//! Names a root cause after the setting that the owner would edit.
//!
//! A diagnosis describes one run. It blames each victim of a node group in one zone separately, and it may blame
//! whatever took longest in that run. A name must instead follow from the configuration, because teams accept
//! weaknesses by name. The diagnosed name still accepts the finding.

use super::harm::{Impact, RootCause, UNAVAILABLE};
use super::schedule::Case;
use super::survey::Cluster;
use crate::studies::cluster_incidents::{Event, Scope};
use reports::diagnosis::Cause;
use reports::internal::audit::Harm;
use sim_eks::internal::workloads_with_full_name;
use sim_eks::objects::ZONE_LABEL;
use sim_eks::plan::{NodeGroup, ZoneId};
use sim_eks::spec::Spec;
use sim_kernel::internal::SortedMap;

pub(super) const NODES_IN_ONE_ZONE: &str = "nodes-in-one-zone";

/// The stages of replacing a pod. They prolong an outage, but do not explain why the other pods did not serve.
const REPLACEMENT_STAGES: [Cause; 4] =
    [Cause::TargetRegistration, Cause::ReadinessGate, Cause::StartupTime, Cause::ImagePullTime];
/// The causes that remain however many zones have nodes.
const CAUSES_BEYOND_NODES: [Cause; 2] = [Cause::LoadBalancerZones, Cause::BarePod];

/// The causes that follow from another, such as the probes that fail when the survivors of a failure are overloaded.
const SYMPTOMS: [Cause; 3] = [Cause::ReadinessProbe, Cause::LivenessProbe, Cause::HealthCheck];

/// Returns whether a cause is one of many services. It is a finding of its own even if the service has another cause in
/// other runs of the same incident.
pub(super) fn is_shared_root(cause: &RootCause) -> bool {
    cause.kind == NODES_IN_ONE_ZONE
        || [Cause::SingleNatGateway, Cause::EndpointAccess].iter().any(|it| it.name() == cause.kind)
}

/// Chooses the cause of a finding from those of its runs: the most frequent one that is more than a symptom.
pub(super) fn usual_cause<'i>(causes: impl Iterator<Item = &'i RootCause>) -> Option<String> {
    let mut counts: SortedMap<(String, bool), usize> = SortedMap::new();
    for cause in causes {
        let is_symptom = SYMPTOMS.iter().chain(&REPLACEMENT_STAGES).any(|it| it.name() == cause.kind);
        *counts.entry((cause.name(), is_symptom || cause.kind == UNAVAILABLE)).or_default() += 1;
    }
    counts.into_iter().max_by_key(|((_, is_symptom), count)| (!is_symptom, *count)).map(|((name, _), _)| name)
}

/// Renames the cause of an impact in a run of `case`, whose fault is in `zone`.
pub(super) fn name_by_configuration(impact: &mut Impact, case: &Case, zone: Option<ZoneId>, cluster: &Cluster) {
    if let Some(backend) = case.first.target.as_ref().filter(|_| case.first.event == Event::WebhookNodeFailure) {
        return blame_webhook_backend(impact, backend, cluster);
    }
    let workloads = cluster.workloads_of(&impact.root);
    if impact.harm != Harm::Outage || workloads.is_empty() {
        return;
    }
    let is_one_of = |causes: &[Cause]| causes.iter().any(|cause| cause.name() == impact.cause.kind);
    let is_placement = is_one_of(&[Cause::ReplicasInOneZone, Cause::ReplicasOnOneNode]);
    let cause = match (case.first.scope, Confinement::of(&impact.root, cluster)) {
        (Scope::Zone, Some(Confinement { group, zone: Some(only) }))
            if zone == Some(only) && !is_one_of(&CAUSES_BEYOND_NODES) =>
        {
            let zone = &cluster.model.cluster.zones[only.index()].name;
            nodes_in_one_zone(group, format!("all nodes of {} are in {zone}", group.name))
        }
        (Scope::Zone | Scope::Node, Some(Confinement { group, zone: None })) if is_placement => {
            nodes_in_one_zone(group, format!("{} has a single node", group.name))
        }
        _ if impact.lacks_image && zone.is_some_and(|zone| has_only_nat_gateway(zone, cluster)) => {
            let text = "nodes cannot pull images without the only NAT gateway".to_owned();
            RootCause { kind: Cause::SingleNatGateway.name(), object: None, text, source: None }
        }
        (Scope::NodeGroup(group), _) if is_one_of(&[Cause::ReplicasOnOneNode]) => {
            let group = &cluster.model.cluster.node_groups[group].name;
            let text = format!("all replicas of a service run in {group}");
            RootCause { kind: "one-node-group".to_owned(), object: Some(group.clone()), text, source: None }
        }
        _ if is_placement && !Spec::of(&cluster.model).workload(workloads[0]).shared_volume_claims().is_empty() => {
            RootCause { text: format!("the replicas of {} share one EBS volume", impact.root), ..impact.cause.clone() }
        }
        _ if is_one_of(&[Cause::ReplicasInOneZone]) => {
            let Some(zone) = only_zone_of_volumes(&workloads, cluster) else { return };
            RootCause { text: format!("all volumes of {} are in {zone}", impact.root), ..impact.cause.clone() }
        }
        _ if is_one_of(&REPLACEMENT_STAGES) && evicts_pods(case) => {
            let (model, root) = (&*cluster.model, &impact.root);
            let has_budget = workloads.iter().any(|it| Spec::of(model).disruption_budgets_of(*it).next().is_some());
            let (cause, text) = match cluster.replicas_of(root) {
                1 => (Cause::SingleReplica, format!("{root} has a single replica")),
                _ if has_budget => return,
                _ => (Cause::NoDisruptionBudget, format!("{root} has no PodDisruptionBudget")),
            };
            let source = super::harm::source_of(model, root, workloads.first().copied());
            RootCause { kind: cause.name(), object: Some(root.clone()), text, source }
        }
        _ => return,
    };
    let diagnosed = std::mem::replace(&mut impact.cause, cause);
    impact.diagnosed_name = Some(diagnosed.name());
}

/// Makes the service of the workload `backend` the root of a release that its webhook rejects. A team that accepts the
/// single replica of that service accepts this too.
fn blame_webhook_backend(impact: &mut Impact, backend: &str, cluster: &Cluster) {
    let workload = workloads_with_full_name(&cluster.model, backend).next();
    let Some(service) = workload.and_then(|workload| cluster.graph.services_of(workload).first()) else { return };
    impact.root.clone_from(&cluster.graph.services()[*service].name);
    impact.cause.source = super::harm::source_of(&cluster.model, &impact.root, workload);
    if cluster.replicas_of(&impact.root) == 1 {
        impact.other_names.push(format!("{}:{}", Cause::SingleReplica.name(), impact.root));
    }
}

fn has_only_nat_gateway(zone: ZoneId, cluster: &Cluster) -> bool {
    matches!(&cluster.model.cluster.network.nat_gateways[..], [only] if only.zone == zone)
}

/// Returns the zone of a service's volumes, if the model has several of them and all are known to be in one zone.
fn only_zone_of_volumes<'c>(workloads: &[usize], cluster: &'c Cluster) -> Option<&'c String> {
    let names: Vec<String> = workloads.iter().map(|index| cluster.model.workload_full_name(*index)).collect();
    let claims = cluster.model.objects.volume_claims.iter();
    let mut own = claims.filter(|claim| claim.stateful_pod.as_ref().is_some_and(|(set, _)| names.contains(set)));
    let zone = own.next()?.zone.as_ref()?;
    (own.clone().count() > 0 && own.all(|claim| claim.zone.as_ref() == Some(zone))).then_some(zone)
}

fn evicts_pods(case: &Case) -> bool {
    matches!(case.first.scope, Scope::Zone | Scope::Spot | Scope::Drain(_)) || case.first.event == Event::Consolidation
}

fn nodes_in_one_zone(group: &NodeGroup, text: String) -> RootCause {
    RootCause { kind: NODES_IN_ONE_ZONE.to_owned(), object: Some(group.name.clone()), text, source: None }
}

/// The node groups of a service, if they keep all its pods in one zone.
pub(super) struct Confinement<'c> {
    /// The first of those groups by name.
    group: &'c NodeGroup,
    /// The only zone of the groups; `None` if there is a single node, which may be in any zone.
    zone: Option<ZoneId>,
}

impl<'c> Confinement<'c> {
    /// Returns `None` if the service can use several zones, or if its own node selector or affinity chooses the zone.
    pub fn of(service: &str, cluster: &'c Cluster) -> Option<Confinement<'c>> {
        let (model, workloads) = (&*cluster.model, cluster.workloads_of(service));
        let spec = Spec::of(model);
        let chooses_zone = |index: &usize| {
            let mut rules = spec.workload(*index).node_affinity_by_setting_path().flat_map(|(_, rules)| rules);
            model.deployments[*index].node_selector.contains_key(ZONE_LABEL) || rules.any(|it| it.key == ZONE_LABEL)
        };
        let can_grow = |group: &NodeGroup| group.pool.is_some() || spec.is_scaled_by_cluster_autoscaler(group);
        let fitting = workloads.iter().flat_map(|index| &cluster.fitting_groups[*index]);
        let groups =
            fitting.map(|index| &model.cluster.node_groups[*index]).filter(|it| it.desired > 0 || can_grow(it));
        let group = groups.clone().min_by_key(|it| &it.name).filter(|_| !workloads.iter().any(chooses_zone))?;
        match group.zones[..] {
            [zone] if groups.clone().all(|other| other.zones == group.zones) => {
                Some(Confinement { group, zone: Some(zone) })
            }
            _ if group.desired == 1 && group.pool.is_none() && groups.clone().all(|other| other.name == group.name) => {
                Some(Confinement { group, zone: None })
            }
            _ => None,
        }
    }
}
