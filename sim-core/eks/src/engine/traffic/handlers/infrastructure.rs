//! Reports the state of a request's network path to the traffic simulation: nodes, zones, network links, CoreDNS and
//! load balancer controllers.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Ready;
use crate::engine::faults::state::Faults;
use crate::engine::network::vpc::Vpc;
use crate::engine::network::zones::{NetworkLocation, Zones};
use crate::engine::scheduler::state::Scheduler;
use crate::engine::traffic::fail_open::should_keep_unknown_nodes_as_targets;
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::traffic::state::TrafficState;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::ids::{Component, NodeId};
use crate::model::Model;
use crate::plan::ZoneId;
use sim_kernel::SimTime;
use sim_traffic::{BalancerId, Cause, Change, ServiceId};

/// The label that excludes a node from target groups. The label's value is ignored.
const EXCLUDE_FROM_LOAD_BALANCERS_LABEL: &str = "node.kubernetes.io/exclude-from-external-load-balancers";

impl World {
    pub(super) fn sync_nodes_to_traffic(&mut self, now: SimTime, kind: TrafficKind) {
        let traffic = &mut self.traffic[kind];
        traffic.keeps_unknown_nodes_as_targets = should_keep_unknown_nodes_as_targets(&traffic.model, &self.cluster);
        for node in (0..self.cluster.node_count()).map(NodeId) {
            self.report_node(now, kind, node);
        }
    }

    pub(crate) fn sync_node_to_traffic(&mut self, now: SimTime, node: NodeId) {
        for kind in self.traffic.kinds() {
            self.report_node(now, kind, node);
        }
    }

    /// Reports a node's state to a traffic simulation: whether the node is reachable, whether its kube-proxy gets
    /// updates, and whether the node may be a load balancer target.
    pub(super) fn report_node(&mut self, now: SimTime, kind: TrafficKind, node: NodeId) {
        let traffic = &self.traffic[kind];
        let host = &self.cluster.nodes[node.index()];
        let is_healthy = host.ready() == Some(Ready::True)
            || traffic.keeps_unknown_nodes_as_targets && host.ready() == Some(Ready::Unknown);
        let state = sim_traffic::Node {
            zone: sim_traffic::ZoneId(host.zone.0),
            reachable: host.has_network() && !self.faults.is_node_isolated(node),
            watching: host.is_running() && self.is_kube_proxy_connected(node),
            eligible: is_healthy
                && !host.is_excluded_from_load_balancers()
                && !self.cluster.is_micro_vm(node)
                && !has_exclusion_label(&self.model, &self.cluster, &self.scheduler, node),
        };
        let before = self.traffic[kind].report_node(now, node, state);
        if before.is_none() {
            self.sync_acl_of_new_node_to_traffic(now, kind, node);
        }
        if state.reachable && before.is_some_and(|before| !before.reachable) {
            for pod in self.cluster.nodes[node.index()].pods().to_vec() {
                self.sync_pod_to_traffic(now, pod);
            }
        }
    }

    pub(crate) fn sync_infrastructure_to_traffic(&mut self, now: SimTime) {
        for kind in self.traffic.kinds() {
            self.report_infrastructure(now, kind);
        }
    }

    /// Reports the state of zones, network links, DNS and load balancer controllers to a traffic simulation.
    pub(super) fn report_infrastructure(&mut self, now: SimTime, kind: TrafficKind) {
        let mut states = self.traffic[kind].new_infrastructure_list();
        for zone in (0..self.model.cluster.zones.len() as u8).map(ZoneId) {
            push_zone_states(&mut states, &self.zones, &self.vpc, &self.faults, zone);
        }
        let shifted_from =
            if self.model.parameters.elb.zonal_shift { self.network.zonal_shift().away_from() } else { None };
        states.push(Change::ZonalShift(shifted_from.map(|zone| sim_traffic::ZoneId(zone.0))));
        let dns = self.cluster_dns();
        let time = self.zones.typical_cross_zone_round_trip() + dns.delay_and_loss().delay;
        states.push(Change::Dns { loss: dns.current_query_outcome(&self.traffic).lost_by_replicas, time });
        states.push(Change::DnsErrors(dns.error_rate(&self.traffic)));
        let controllers = WorkingControllers {
            cloud_controller_manager: self.api.leader(Component::CloudControllerManager).is_some()
                && !self.faults.is_lb_controller_stopped(),
            load_balancer_controller: self.is_lb_controller_working(now, kind),
        };
        push_balancer_states(&mut states, &self.traffic[kind], &self.faults, controllers);
        let server_count = self.traffic[kind].model.traffic.servers.len();
        for server in 0..server_count {
            let (service, outage) = (ServiceId(server as u16), self.outage_of_server(now, kind, server));
            let traffic = &mut self.traffic[kind];
            let mut impairment = self.faults.workload_impairment(traffic.model.traffic.servers[server].deployment);
            if outage.is_some() {
                impairment.errors = 1.0;
            }
            traffic.simulation.set_error_cause(now, service, outage.unwrap_or(Cause::Application));
            states.push(Change::ServiceImpaired(service, impairment));
        }
        // The dependencies follow the servers.
        let lacks_resolver =
            !self.dependencies.is_empty() && self.faults.find(Target::UpstreamDns, Effect::Stop).is_some();
        let first_unresolvable = lacks_resolver.then_some(ServiceId(server_count as u16));
        self.traffic[kind].simulation.set_unresolvable_from(now, first_unresolvable);
        self.traffic[kind].report_infrastructure(now, states);
    }
}

/// Whether each of the controllers that manage load balancers can update its targets.
#[derive(Clone, Copy)]
struct WorkingControllers {
    cloud_controller_manager: bool,
    load_balancer_controller: bool,
}

/// Adds the state of a zone, and of its links to the internet, to itself and to the zones before it.
fn push_zone_states(states: &mut Vec<Change>, zones: &Zones, vpc: &Vpc, faults: &Faults, zone: ZoneId) {
    states.push(Change::Zone { zone: sim_traffic::ZoneId(zone.0), dark: !zones.has_power(zone) });
    states.push(link_state_to_load_balancers(zones, vpc, zone));
    states.push(link_state_within_zone(faults, zone));
    states.extend((0..zone.0).map(|other| link_state_between_zones(zones, Some(ZoneId(other)), zone)));
}

fn push_balancer_states(
    states: &mut Vec<Change>,
    traffic: &TrafficState,
    faults: &Faults,
    working: WorkingControllers,
) {
    let check_error_rate = faults.health_check_error_rate();
    for (balancer, kind) in (0..).map(BalancerId).zip(&traffic.balancer_kinds) {
        let works = if kind.is_in_tree() { working.cloud_controller_manager } else { working.load_balancer_controller };
        states.push(Change::Controller { balancer, works });
        states.push(Change::CanGrow(balancer, !(traffic.lacks_subnet_addresses && kind.grows_by_nodes())));
        states.push(Change::ChecksFail(balancer, check_error_rate));
    }
}

/// Returns the round-trip delay and packet loss that faults add on the link between the zones `from` and `to`. If
/// `from` is `None`, the link starts at the internet.
fn link_state_between_zones(zones: &Zones, from: Option<ZoneId>, to: ZoneId) -> Change {
    let leg = (from.map_or(NetworkLocation::Internet(0), NetworkLocation::Zone), to);
    Change::Link {
        from: from.map(|zone| sim_traffic::ZoneId(zone.0)),
        to: sim_traffic::ZoneId(to.0),
        delay: zones.mean_added_latency(leg) * 2,
        loss: if zones.passes(leg) { zones.loss(&[leg, leg]) } else { 1.0 },
    }
}

/// Returns the state of the link from clients outside the VPC to the load balancer nodes in `zone`.
fn link_state_to_load_balancers(zones: &Zones, vpc: &Vpc, zone: ZoneId) -> Change {
    let is_denied = vpc.has_acls() && vpc.acl_between(Some(vpc.subnet_of_load_balancers(zone)), None).is_some();
    match link_state_between_zones(zones, None, zone) {
        Change::Link { from, to, delay, .. } if is_denied => Change::Link { from, to, delay, loss: 1.0 },
        state => state,
    }
}

/// Returns the round-trip delay that faults add within a zone.
fn link_state_within_zone(faults: &Faults, zone: ZoneId) -> Change {
    let delay = faults.added_delay(Target::Zone(zone));
    let zone = sim_traffic::ZoneId(zone.0);
    Change::Link { from: Some(zone), to: zone, delay, loss: 0.0 }
}

fn has_exclusion_label(model: &Model, cluster: &ClusterState, scheduler: &Scheduler, node: NodeId) -> bool {
    let group = &model.cluster.node_groups[cluster.nodes[node.index()].group.index()];
    let observed = scheduler.cache().observed_node_index(node).map(|index| &model.objects.nodes[index]);
    group.labels.contains_key(EXCLUDE_FROM_LOAD_BALANCERS_LABEL)
        || observed.is_some_and(|node| node.labels.contains_key(EXCLUDE_FROM_LOAD_BALANCERS_LABEL))
}
