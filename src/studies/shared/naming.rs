//! Names a root cause after the setting that the owner would edit.
//!
//! A diagnosis describes one run. It blames each victim of a node group in one zone separately, and it may blame
//! whatever took longest in that run. A name must instead follow from the configuration, because teams accept
//! weaknesses by name. The diagnosed name still accepts the finding.

use super::remedies::{can_lose_nodes, has_node_drains};
use crate::studies::shared::cluster_incidents::{Event, Incident, Scope};
use crate::studies::shared::impact::{Impact, source_of};
use crate::studies::shared::root_cause::{RootCause, WeaknessId};
use reports::diagnosis::cause::{Role, Trait};
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_eks::Model;
use sim_eks::objects::ZONE_LABEL;
use sim_eks::plan::{NodeGroup, ZoneId, workloads_with_full_name};
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::SortedMap;

/// Chooses the cause of a finding from those of its runs: the most frequent one that is more than a symptom.
pub(crate) fn usual_cause<'i>(causes: impl Iterator<Item = &'i WeaknessId>) -> Option<&'i WeaknessId> {
    let mut counts: SortedMap<&WeaknessId, usize> = SortedMap::new();
    causes.for_each(|cause| *counts.entry(cause).or_default() += 1);
    let explains = |cause: &WeaknessId| matches!(cause.kind.info().role, Role::Root | Role::SharedRoot | Role::Margin);
    counts.into_iter().max_by_key(|(cause, count)| (explains(cause), *count, cause.kind.info().name)).map(|it| it.0)
}

/// What the configuration says about the service in which an outage originates, and about the incident.
#[derive(Default)]
struct Configuration<'c> {
    /// The node group that keeps the service within the reach of the incident, with its only zone if it has several nodes.
    confining_group: Option<(&'c str, Option<&'c str>)>,
    /// The node group that the incident takes away.
    lost_group: Option<&'c str>,
    has_one_nat_gateway: bool,
    evicts_pods: bool,
    replicas: u32,
    has_budget: bool,
    shares_volume: bool,
    only_zone_of_volumes: Option<&'c String>,
    source: Option<String>,
}

/// A cluster, with what follows from its configuration.
#[derive(Clone, Copy)]
pub(crate) struct Layout<'c> {
    pub model: &'c Model,
    pub graph: &'c ServiceGraph,
    /// For each workload, the node groups and NodePools that can run its pods.
    pub fitting_groups: &'c [Vec<usize>],
}

impl Layout<'_> {
    /// Returns the workloads of a service, as indices in `model.deployments`. A dependency has none.
    pub fn workloads_of(self, service: &str) -> Vec<usize> {
        let members = self.graph.find(service).map_or(&[][..], |index| &self.graph.services()[index].members);
        members.iter().copied().filter(|member| *member < self.model.deployments.len()).collect()
    }
}

/// What a run does to the pods.
#[derive(Clone, Copy)]
pub(crate) struct Disruption {
    scope: Scope,
    zone: Option<ZoneId>,
    evicts_pods: bool,
    is_in_quiet_hour: bool,
}

impl Disruption {
    pub fn of_incident(
        &Incident { scope, event, is_in_quiet_hour, .. }: &Incident,
        zone: Option<ZoneId>,
    ) -> Disruption {
        let evicts_pods = matches!(scope, Scope::Zone | Scope::Spot | Scope::Drain(_)) || event == Event::Consolidation;
        Disruption { scope, zone, evicts_pods, is_in_quiet_hour }
    }

    pub fn of_scenario(model: &Model) -> Disruption {
        let zone = model.struck_zone();
        let scope = match (can_lose_nodes(model), zone) {
            (true, Some(_)) => Scope::Zone,
            (true, None) => Scope::Node,
            (false, _) => Scope::Cluster,
        };
        Disruption { scope, zone, evicts_pods: scope == Scope::Zone || has_node_drains(model), is_in_quiet_hour: false }
    }
}

/// Renames the cause of an impact in one run.
pub(crate) fn name_by_configuration(impact: &mut Impact, disruption: Disruption, cluster: Layout<'_>) {
    let Disruption { scope, zone, evicts_pods, is_in_quiet_hour } = disruption;
    let (model, workloads) = (cluster.model, cluster.workloads_of(&impact.root));
    if impact.harm != Harm::Outage || workloads.is_empty() {
        return;
    }
    let floors =
        SortedMap::from_iter(if is_in_quiet_hour { scenarios::quiet_hour::replica_floors(model) } else { Vec::new() });
    let configuration = Configuration {
        confining_group: match (scope, Confinement::of(&impact.root, cluster)) {
            (Scope::Zone, Some(Confinement { group, zone: Some(only) })) if zone == Some(only) => {
                Some((&group.name, Some(&model.cluster.zones[only.index()].name)))
            }
            (Scope::Zone | Scope::Node, Some(Confinement { group, zone: None })) => Some((&group.name, None)),
            _ => None,
        },
        lost_group: if let Scope::NodeGroup(it) = scope { Some(&model.cluster.node_groups[it].name) } else { None },
        has_one_nat_gateway: model.cluster.network.nat_gateways.len() == 1,
        evicts_pods,
        replicas: workloads.iter().map(|it| floors.get(it).unwrap_or(&model.deployments[*it].replicas)).sum(),
        has_budget: workloads.iter().any(|it| Spec::of(model).disruption_budgets_of(*it).next().is_some()),
        shares_volume: !Spec::of(model).workload(workloads[0]).shared_volume_claims().is_empty(),
        only_zone_of_volumes: only_zone_of_volumes(&workloads, cluster),
        source: source_of(model, &impact.root, Some(workloads[0])),
    };
    if let Some(cause) = configured_cause(impact, configuration) {
        impact.diagnosed_cause = Some(std::mem::replace(&mut impact.cause, cause).id);
    }
    if is_in_quiet_hour && impact.cause.id.kind == Cause::SingleReplica && impact.is_caused_by_root() {
        impact.cause.text = format!("the HPA of {} can scale it in to a single replica", impact.root);
    }
}

/// Returns the cause of an outage as its configuration gives it, or `None` if the diagnosed one stands.
fn configured_cause(Impact { cause, root, lacks_image, .. }: &Impact, it: Configuration<'_>) -> Option<RootCause> {
    let kind = cause.id.kind;
    let is_placement = matches!(kind, Cause::ReplicasInOneZone | Cause::ReplicasOnOneNode);
    let of_group = |kind, group: &str, text: String| RootCause::new(kind, Subject::NodeGroup(group.to_owned()), text);
    Some(match (it.confining_group, it.lost_group) {
        (Some((group, Some(zone))), _) if !kind.has(Trait::RemainsWithMoreZones) => {
            of_group(Cause::NodesInOneZone, group, format!("all nodes of {group} are in {zone}"))
        }
        (Some((group, None)), _) if is_placement => {
            of_group(Cause::NodesInOneZone, group, format!("{group} has a single node"))
        }
        _ if *lacks_image && it.has_one_nat_gateway => RootCause::new(
            Cause::SingleNatGateway,
            Subject::Cluster,
            "nodes cannot pull images without the only NAT gateway",
        ),
        (_, Some(group)) if kind == Cause::ReplicasOnOneNode => {
            of_group(Cause::OneNodeGroup, group, format!("all replicas of a service run in {group}"))
        }
        _ if is_placement && it.shares_volume => {
            RootCause { text: format!("the replicas of {root} share one EBS volume"), ..cause.clone() }
        }
        _ if kind == Cause::ReplicasInOneZone => {
            RootCause { text: format!("all volumes of {root} are in {}", it.only_zone_of_volumes?), ..cause.clone() }
        }
        _ if kind.is(Role::ReplacementStage) && it.evicts_pods => {
            let (kind, text) = match it.replicas {
                1 => (Cause::SingleReplica, format!("{root} has a single replica")),
                _ if it.has_budget => return None,
                _ => (Cause::NoDisruptionBudget, format!("{root} has no PodDisruptionBudget")),
            };
            RootCause { source: it.source, ..RootCause::new(kind, Subject::Workload(root.clone()), text) }
        }
        _ => return None,
    })
}

/// Makes the service of the workload `backend` the root of a release that its webhook rejects. A team that accepts the
/// single replica of that service accepts this too.
pub(crate) fn blame_webhook_backend(impact: &mut Impact, backend: &str, cluster: Layout<'_>) {
    let workload = workloads_with_full_name(cluster.model, backend).next();
    let Some(service) = workload.and_then(|workload| cluster.graph.services_of(workload).first()) else { return };
    impact.root.clone_from(&cluster.graph.services()[*service].name);
    impact.cause.source = source_of(cluster.model, &impact.root, workload);
    if cluster.workloads_of(&impact.root).iter().map(|it| cluster.model.deployments[*it].replicas).sum::<u32>() == 1 {
        impact
            .other_causes
            .push(WeaknessId { kind: Cause::SingleReplica, object: Subject::Workload(impact.root.clone()) });
    }
}

/// Returns the zone of a service's volumes, if the model has several of them and all are known to be in one zone.
fn only_zone_of_volumes<'c>(workloads: &[usize], cluster: Layout<'c>) -> Option<&'c String> {
    let names: Vec<String> = workloads.iter().map(|index| cluster.model.workload_full_name(*index)).collect();
    let claims = cluster.model.objects.volume_claims.iter();
    let mut own = claims.filter(|claim| claim.stateful_pod.as_ref().is_some_and(|(set, _)| names.contains(set)));
    let zone = own.next()?.zone.as_ref()?;
    (own.clone().count() > 0 && own.all(|claim| claim.zone.as_ref() == Some(zone))).then_some(zone)
}

/// The node groups of a service, if they keep all its pods in one zone.
struct Confinement<'c> {
    /// The first of those groups by name.
    group: &'c NodeGroup,
    /// The only zone of the groups; `None` if there is a single node, which may be in any zone.
    zone: Option<ZoneId>,
}

impl<'c> Confinement<'c> {
    /// Returns `None` if the service can use several zones, or if its own node selector or affinity chooses the zone.
    pub fn of(service: &str, cluster: Layout<'c>) -> Option<Confinement<'c>> {
        let (model, workloads) = (cluster.model, cluster.workloads_of(service));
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

#[cfg(test)]
mod tests {
    use super::*;

    fn outage(kind: Cause) -> Impact {
        let cause = RootCause::new(kind, Subject::Workload("shop/web".to_owned()), "");
        Impact::without_downtime("shop/web".to_owned(), Harm::Outage, cause)
    }

    fn name(diagnosed: Cause, configuration: Configuration<'_>) -> String {
        let impact = outage(diagnosed);
        configured_cause(&impact, configuration).unwrap_or(impact.cause).id.name()
    }

    #[test]
    fn usual_cause_is_the_most_frequent_one_that_is_no_symptom() {
        use Cause::{HealthCheck, ReplicasInOneZone, SingleReplica, StartupTime, Unavailable};
        let usual = |kinds: &[Cause]| {
            let ids: Vec<WeaknessId> = kinds.iter().map(|kind| outage(*kind).cause.id).collect();
            usual_cause(ids.iter()).map(|id| id.kind)
        };
        assert_eq!(usual(&[ReplicasInOneZone, SingleReplica, ReplicasInOneZone]), Some(ReplicasInOneZone));
        for symptom in [HealthCheck, StartupTime, Unavailable] {
            assert_eq!(usual(&[symptom, symptom, SingleReplica]), Some(SingleReplica));
            assert_eq!(usual(&[symptom]), Some(symptom));
        }
    }

    #[test]
    fn group_in_one_zone_takes_the_blame_unless_more_zones_would_not_help() {
        let confined = || Configuration { confining_group: Some(("web", Some("eu-west-1a"))), ..Default::default() };
        assert_eq!(name(Cause::SingleReplica, confined()), "nodes-in-one-zone:web");
        assert_eq!(name(Cause::BarePod, confined()), "bare-pod:shop/web");
        assert_eq!(name(Cause::SingleReplica, Configuration::default()), "single-replica:shop/web");
    }

    #[test]
    fn slow_replacement_after_an_eviction_is_named_after_what_let_the_service_go_down() {
        let drained =
            |replicas, has_budget| Configuration { evicts_pods: true, replicas, has_budget, ..Default::default() };
        assert_eq!(name(Cause::StartupTime, drained(1, false)), "single-replica:shop/web");
        assert_eq!(name(Cause::StartupTime, drained(3, false)), "no-disruption-budget:shop/web");
        assert_eq!(name(Cause::StartupTime, drained(3, true)), "startup-time:shop/web");
    }

    #[test]
    fn name_of_an_earlier_release_accepts_only_the_harm_that_had_it() {
        let accepts = |harm| Impact { harm, ..outage(Cause::PreStop) }.accepting_names().collect::<Vec<_>>();
        assert_eq!(accepts(Harm::Outage), ["pre-stop:shop/web", "target-registration:shop/web"]);
        assert_eq!(accepts(Harm::LostRequests), ["pre-stop:shop/web"]);
    }
}
