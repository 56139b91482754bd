//! Selects the nodes, pods, volumes, API servers and etcd members that a fault acts on.

use crate::engine::api_server::fleet::ServerInstanceState;
use crate::engine::event::steps::ControlPlaneProcess;
use crate::engine::faults::selector::TargetSelector;
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::fault::Effect::*;
use crate::fault::{Effect, EtcdMemberSelector, Target};
use crate::ids::{ApiServerId, Component, WorkloadId};
use crate::plan::ZoneId;

pub(super) const NO_TRAFFIC_MESSAGE: &str = "fault has no effect: there is no traffic";
const NO_RUNNING_TARGET_MESSAGE: &str = "fault has no effect: none of its targets is running";

impl World {
    pub(super) fn fault_target_selector(&self) -> TargetSelector<'_> {
        TargetSelector { model: &self.model, key: self.key, cluster: &self.cluster }
    }

    /// Selects the fault's targets, or returns the reason why there are none.
    pub(super) fn select_fault_targets(&self, fault: &mut ActiveFault) -> Result<(), &'static str> {
        let selector = self.fault_target_selector();
        let (is_found, reason) = match fault.target {
            Target::Nodes(choice) | Target::Kubelets(choice) => {
                let nodes =
                    selector.draw_targets(fault, selector.candidate_nodes(fault, choice), choice.share, choice.count);
                fault.nodes.extend(nodes.iter().map(|node| (*node, self.cluster.nodes[node.index()].life())));
                (!nodes.is_empty(), NO_RUNNING_TARGET_MESSAGE)
            }
            Target::Pods(choice) => {
                let pods = selector.draw_targets(fault, selector.candidate_pods(choice), choice.share, choice.count);
                let states = pods.iter().map(|pod| &self.cluster.pods[pod.index()]);
                fault.pods.extend(states.map(|pod| (pod.entity(), pod.life())));
                (!pods.is_empty(), NO_RUNNING_TARGET_MESSAGE)
            }
            Target::Volumes(choice) => {
                let pods = selector.draw_targets(fault, selector.candidate_pods(choice), choice.share, choice.count);
                fault.volumes.extend(pods.iter().filter_map(|pod| self.cluster.volumes.of(*pod)));
                (!fault.volumes.is_empty(), NO_RUNNING_TARGET_MESSAGE)
            }
            Target::ApiServer(zone) => {
                fault
                    .control_plane_processes
                    .extend(self.select_target_api_server(zone, &fault.effect).map(ControlPlaneProcess::ApiServer));
                (!fault.control_plane_processes.is_empty(), "fault has no effect: no matching API server is running")
            }
            Target::EtcdMembers(members) => {
                fault.control_plane_processes = self.select_target_etcd_members(members, &fault.effect);
                (!fault.control_plane_processes.is_empty(), "fault has no effect: no etcd member matches")
            }
            Target::EtcdDatabase => (
                self.etcd.runaway_clients.iter().any(|runaway| runaway.step == fault.step_index),
                "fault has no effect: the scenario has no client that fills etcd",
            ),
            _ => return Ok(()),
        };
        if is_found { Ok(()) } else { Err(reason) }
    }

    /// Returns the number of nodes from which a fault's targets are drawn.
    pub(crate) fn fault_candidate_node_count(&self, fault: &ActiveFault) -> usize {
        if let Target::Nodes(choice) = fault.target {
            self.fault_target_selector().candidate_nodes(fault, choice).len()
        } else {
            0
        }
    }

    fn select_target_api_server(&self, zone: Option<ZoneId>, effect: &Effect) -> Option<ApiServerId> {
        let leader = || self.leader(Component::ControllerManager).map(|(server, _)| server).into_iter().collect();
        let candidates = zone.map_or_else(leader, |zone| self.api_servers_in_zone(zone));
        let is_running = |server: &ApiServerId| self.api.servers[server.index()].is_up();
        let can_recover = |server: &ApiServerId| {
            effect.is_reversible()
                && self.api.fleet.at(*server).role == ServerInstanceState::Serving
                && !self.faults.terminated_api_servers.contains(server)
        };
        candidates.iter().copied().find(is_running).or_else(|| candidates.iter().copied().find(can_recover))
    }

    fn select_target_etcd_members(&self, members: EtcdMemberSelector, effect: &Effect) -> Vec<ControlPlaneProcess> {
        let (raft, leader) = (&self.etcd.raft, self.etcd.raft.leader());
        let selected: Vec<_> = match members {
            EtcdMemberSelector::Leader => leader.into_iter().collect(),
            EtcdMemberSelector::Follower => {
                raft.ids().filter(|id| raft.is_up(*id) && Some(*id) != leader).take(1).collect()
            }
            // A zone can have two members: its own, and the replacement for another zone's member. A partition affects
            // both.
            EtcdMemberSelector::InZone(zone) if *effect == Partition => self.etcd.members_in_zone(zone),
            EtcdMemberSelector::InZone(zone) => self.etcd.preferred_member_in_zone(zone).into_iter().collect(),
            EtcdMemberSelector::All => raft.ids().collect(),
        };
        selected.into_iter().map(ControlPlaneProcess::EtcdMember).collect()
    }

    /// Returns whether a fault has no effect for lack of traffic. That is the case if the fault affects only
    /// application requests, and its target receives no such requests.
    pub(super) fn is_fault_target_without_traffic(&self, fault: &ActiveFault) -> bool {
        let (has_traffic, dns) = (self.traffic.is_any(), self.network.coredns.deployment().map(WorkloadId::index));
        let has_server = |workload: usize| self.model.receives_requests(workload);
        let webhooks = || crate::spec::Spec::of(&self.model).pod_webhooks();
        let is_webhook = |workload: usize| webhooks().any(|hook| hook.deployment == Some(workload));
        match (&fault.target, &fault.effect) {
            (Target::Pods(pods), DegradeRequests { .. }) => !has_server(pods.deployment),
            (Target::Workload(workload), DegradeRequests { .. }) => !has_server(*workload),
            // Synthetic requests are too few to reach a limit on the requests in flight.
            (Target::Workload(workload), Limit(_)) => {
                self.model.traffic.servers.iter().all(|server| server.deployment != *workload)
            }
            (Target::Pods(pods), Delay(_) | PacketLoss(..1.0)) => {
                !has_server(pods.deployment) && !is_webhook(pods.deployment) && dns != Some(pods.deployment)
            }
            (Target::Nodes(_), Delay(_) | PacketLoss(_)) => {
                !has_traffic && webhooks().next().is_none() && dns.is_none()
            }
            (Target::ClusterDns, _) => {
                let map = &self.model.objects.service_map;
                !has_traffic && dns.is_none() && map.entry_points.is_empty() && !map.calls.iter().any(|it| it.needs_dns)
            }
            (Target::Nodes(_), StressNode { memory: 0.0, .. }) => {
                !self.cpu.as_ref().is_some_and(|cpu| cpu.has_cpu_usage())
            }
            (Target::Zone(_), Delay(_)) | (Target::LoadBalancerController | Target::LoadBalancerHealthChecks, _) => {
                !has_traffic
            }
            _ => false,
        }
    }
}
