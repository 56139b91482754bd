//! Counts the pods of each Service that can take requests.

use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::objects::LoadBalancerSettings;
use crate::plan::ZoneId;
use crate::plan::traffic::{LoadBalancer, TargetType};
use crate::record::{FailedCheck, ServerState};
use sim_kernel::SimTime;
use sim_traffic::{Endpoint, GroupId, Process};

impl World {
    /// Records how many pods of each Service are desired, ready and responding. `is_load_balancer_controller_up` is
    /// whether the AWS Load Balancer Controller is working.
    pub(crate) fn sample_service_pod_counts(
        &mut self,
        now: SimTime,
        kind: TrafficKind,
        is_load_balancer_controller_up: bool,
    ) {
        if self.model.modes.probes_off {
            return;
        }
        let (traffic_state, model) = (&self.traffic[kind], self.traffic[kind].model.clone());
        let traffic = &model.traffic;
        let counts = count_pods_by_server(self, kind);
        let state_of = |backends: &Vec<usize>| {
            let desired =
                |backend: &usize| self.cluster.deployments[traffic.servers[*backend].deployment].desired_replicas();
            ServerState {
                desired: backends.iter().map(desired).sum(),
                ready: backends.iter().map(|backend| counts[*backend].ready).sum(),
                answering: backends.iter().map(|backend| counts[*backend].answering).sum(),
                ejected_by: backends.iter().filter_map(|backend| counts[*backend].ejected_by).max(),
                ..ServerState::default()
            }
        };
        let mut states: Vec<ServerState> = traffic_state.backends.iter().map(state_of).collect();
        for (index, zones) in &traffic_state.balancers_with_limited_zones {
            let balancer = &traffic.load_balancers[*index];
            if states[balancer.server].answering > 0 && !self.has_target_in_zones(kind, balancer, zones) {
                for &server in traffic_state.backends[balancer.server].iter().chain([&balancer.server]) {
                    states[server].is_outside_load_balancer_zones = true;
                }
            }
        }
        let traffic_state = &mut self.traffic[kind];
        for (group, balancer) in (0..).map(GroupId).zip(&traffic.load_balancers) {
            let state = &mut states[balancer.server];
            state.has_frozen_targets |= !is_load_balancer_controller_up && !balancer.kind.is_in_tree();
            if balancer.targets() == TargetType::Ip {
                let healthy = traffic_state.simulation.at(now).healthy_targets(group);
                state.targets = Some(state.targets.map_or(healthy, |fewest| fewest.min(healthy)));
                // Without a healthy target, a load balancer uses all of them.
                if healthy > 0 && healthy < state.answering && traffic_state.simulation.at(now).has_busy_target(group) {
                    state.ejected_by = state.ejected_by.max(Some(FailedCheck::HealthCheck));
                }
            }
        }
        for (server, state) in states.into_iter().enumerate() {
            traffic_state.pod_history.record_state(now, server, &traffic_state.backends[server], state);
        }
    }

    /// Returns whether the zones of a load balancer have a pod or node that could serve as its target.
    fn has_target_in_zones(&self, kind: TrafficKind, balancer: &LoadBalancer, zones: &LoadBalancerSettings) -> bool {
        let is_in_zones = |node: NodeId| zones.uses_targets_in(self.cluster.nodes[node.index()].zone);
        if balancer.targets() == TargetType::Instance {
            let mut nodes = (0..self.cluster.nodes.len() as u32).map(NodeId);
            return nodes
                .any(|node| is_in_zones(node) && self.node_network().can_requests_reach_node(&self.zones, node));
        }
        let traffic = &self.traffic[kind];
        traffic.pods.iter().any(|(pod, entry)| {
            traffic.backends[balancer.server].contains(&entry.server_index)
                && (entry.endpoint, entry.process) == (Endpoint::Ready, Process::Serving)
                && is_in_zones(entry.node)
                && self.node_network().is_pod_reachable(&self.zones, *pod, entry.node)
        })
    }
}

/// Counts the ready, responding and ejected pods of each workload that receives requests.
fn count_pods_by_server(world: &World, kind: TrafficKind) -> Vec<ServerState> {
    let traffic_state = &world.traffic[kind];
    let mut counts = vec![ServerState::default(); traffic_state.model.traffic.servers.len()];
    // Mostly nothing cuts a running node off, which saves asking for each pod.
    let mut zones = (0..world.model.cluster.zones.len() as u8).map(ZoneId);
    let may_be_cut_off =
        world.faults.can_affect_pods() || world.vpc.has_acls() || zones.any(|it| world.zones.is_isolated(it));
    let is_reachable = |pod, node: NodeId| match may_be_cut_off {
        true => world.node_network().is_pod_reachable(&world.zones, pod, node),
        false => world.cluster.nodes[node.index()].has_network(),
    };
    for (pod, entry) in &traffic_state.pods {
        let count = &mut counts[entry.server_index];
        if entry.endpoint == Endpoint::Ready {
            count.ready += 1;
            count.answering += u32::from(entry.process == Process::Serving && is_reachable(*pod, entry.node));
        }
        if entry.ejected_by.is_some() && world.cluster.pods[pod.index()].is_active() {
            count.ejected_by = count.ejected_by.max(entry.ejected_by);
        }
    }
    counts
}
