//! Selects the nodes, pods, volumes, API servers and etcd members that a fault acts on.
//!
//! A fault selects its fraction or count of the running candidates, and at least one. A reversible fault also selects
//! candidates that are temporarily down, if it asks for all of them or for more than are running. Otherwise they would
//! become healthy as soon as an earlier fault ends.

use crate::engine::api_server::fleet::Role;
use crate::engine::cluster::node::Instance;
use crate::engine::cluster::pod::{Containers, Object};
use crate::engine::event::steps::Part;
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::fault::Effect::*;
use crate::fault::{Effect, Members, Target};
use crate::ids::{ApiServerId, Component, NodeId, PodId, WorkloadId};
use crate::plan::{NodeChoice, PodChoice, ZoneId};
use sim_kernel::Purpose;

const LOT: Purpose = Purpose::new("disturbance/lot");
const STOP_LOT: Purpose = Purpose::new("instance/stop");
const SPOT_LOT: Purpose = Purpose::new("spot/reclaimed");

pub(super) const NO_TRAFFIC: &str = "fault has no effect: there is no traffic";
const NOTHING_RUNS: &str = "fault has no effect: none of its targets is running";

/// The state of a candidate. Running candidates sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    Runs,
    /// Stopped, crashed or starting.
    Down,
}

/// A node or pod that matches a fault's target.
struct Candidate<Id> {
    id: Id,
    /// The key of the candidate's random draw.
    entity: u64,
    state: State,
}

impl World {
    /// Selects the fault's targets, or returns the reason why there are none.
    pub(super) fn select_targets(&self, fault: &mut ActiveFault) -> Result<(), &'static str> {
        let (is_found, otherwise) = match fault.target {
            Target::Nodes(choice) | Target::Kubelets(choice) => {
                let nodes = self.draw_targets(fault, self.candidate_nodes(fault, choice), choice.share, choice.count);
                fault.nodes.extend(nodes.iter().map(|node| (*node, self.cluster.nodes[node.index()].life())));
                (!nodes.is_empty(), NOTHING_RUNS)
            }
            Target::Pods(choice) => {
                let pods = self.draw_targets(fault, self.candidate_pods(choice), choice.share, choice.count);
                let states = pods.iter().map(|pod| &self.cluster.pods[pod.index()]);
                fault.pods.extend(states.map(|pod| (pod.entity(), pod.life())));
                (!pods.is_empty(), NOTHING_RUNS)
            }
            Target::Volumes(choice) => {
                let pods = self.draw_targets(fault, self.candidate_pods(choice), choice.share, choice.count);
                fault.volumes.extend(pods.iter().filter_map(|pod| self.cluster.volumes.of(*pod)));
                (!fault.volumes.is_empty(), NOTHING_RUNS)
            }
            Target::ApiServer(zone) => {
                fault.parts.extend(self.select_api_server(zone, &fault.effect).map(Part::ApiServer));
                (!fault.parts.is_empty(), "fault has no effect: no matching API server is running")
            }
            Target::EtcdMembers(members) => {
                fault.parts = self.select_members(members, &fault.effect);
                (!fault.parts.is_empty(), "fault has no effect: no etcd member matches")
            }
            Target::EtcdDatabase => (
                self.etcd.runaways.iter().any(|runaway| runaway.step == fault.step),
                "fault has no effect: the scenario has no client that fills etcd",
            ),
            _ => return Ok(()),
        };
        if is_found { Ok(()) } else { Err(otherwise) }
    }

    fn draw_targets<Id>(
        &self,
        fault: &ActiveFault,
        mut candidates: Vec<Candidate<Id>>,
        share: f64,
        count: Option<u32>,
    ) -> Vec<Id> {
        if !fault.effect.is_reversible() {
            candidates.retain(|candidate| candidate.state == State::Runs);
        }
        let running = candidates.iter().filter(|candidate| candidate.state == State::Runs).count();
        let target_count = match count {
            Some(count) => count as usize,
            None if share >= 1.0 => candidates.len(),
            None if running == 0 => (candidates.len() as f64 * share).round() as usize,
            None => (running as f64 * share).round() as usize,
        };
        // The three streams are equivalent. They keep their keys so that a seed selects the same nodes as in earlier
        // releases.
        let purpose = match (&fault.target, &fault.effect) {
            (Target::Nodes(_), Stop) => STOP_LOT,
            (_, Reclaim) => SPOT_LOT,
            _ => LOT,
        };
        let ticket = |entity| self.key.draw(purpose, entity, u64::from(fault.step)).next_u64();
        candidates.sort_by_cached_key(|candidate| (candidate.state, ticket(candidate.entity)));
        candidates.truncate(target_count.max(usize::from(share > 0.0)));
        candidates.into_iter().map(|candidate| candidate.id).collect()
    }

    fn candidate_nodes(&self, fault: &ActiveFault, choice: NodeChoice) -> Vec<Candidate<NodeId>> {
        let matching = (0..self.cluster.node_count()).map(NodeId).filter(|node| self.matches_choice(*node, choice));
        let candidate =
            |id: NodeId| Some(Candidate { id, entity: u64::from(id.0), state: self.node_state(id, fault)? });
        matching.filter_map(candidate).collect()
    }

    /// Returns the number of nodes from which a fault's targets are drawn.
    pub(crate) fn candidate_node_count(&self, fault: &ActiveFault) -> usize {
        if let Target::Nodes(choice) = fault.target { self.candidate_nodes(fault, choice).len() } else { 0 }
    }

    fn matches_choice(&self, node: NodeId, choice: NodeChoice) -> bool {
        let node = &self.cluster.nodes[node.index()];
        choice.zone.is_none_or(|zone| zone == node.zone)
            && choice.node_group.is_none_or(|group| group == node.group.index())
    }

    /// Returns `None` if the fault cannot act on the node.
    fn node_state(&self, id: NodeId, fault: &ActiveFault) -> Option<State> {
        let node = &self.cluster.nodes[id.index()];
        if node.instance() == Instance::Terminated || node.is_shutting_down() {
            return None;
        }
        if self.is_micro_vm(id) {
            // Users have no access to Fargate hosts, but their hardware can fail. A micro-VM never restarts.
            let is_stop = matches!((&fault.target, &fault.effect), (Target::Nodes(_), Stop));
            return (is_stop && node.lives()).then_some(State::Runs);
        }
        let runs = match (&fault.target, &fault.effect) {
            // These two act through the APIs of EC2 and Kubernetes, whether the instance runs or not.
            (_, Reclaim) => {
                return (self.model.cluster.offering(node.offering).spot && !node.is_cordoned()).then_some(State::Runs);
            }
            (_, Taint(_)) => return node.ready().map(|_| State::Runs),
            // A kubelet starts with its instance, so stopping one that is down changes nothing.
            (Target::Kubelets(_), _) => return node.has_network().then_some(State::Runs),
            // An instance can stop before it has joined the cluster.
            (_, Stop | Restart | Terminate { .. }) => node.lives() || node.instance() == Instance::Boots,
            _ => node.has_network(),
        };
        let is_down = node.instance() == Instance::Dark || node.has_been_ready();
        if runs { Some(State::Runs) } else { is_down.then_some(State::Down) }
    }

    fn candidate_pods(&self, choice: PodChoice) -> Vec<Candidate<PodId>> {
        let mut candidates = Vec::new();
        for (id, pod) in (0..).map(PodId).zip(self.cluster.pods.iter()) {
            let is_in_zone = choice.zone.is_none() || choice.zone == pod.node.map(|node| self.cluster.zone_of(node));
            if pod.deployment.index() == choice.deployment
                && is_in_zone
                && pod.is_served()
                && pod.object() == Object::Bound
            {
                let state = if pod.containers() == Containers::Running { State::Runs } else { State::Down };
                candidates.push(Candidate { id, entity: pod.entity(), state });
            }
        }
        candidates
    }

    fn select_api_server(&self, zone: Option<ZoneId>, effect: &Effect) -> Option<ApiServerId> {
        let leader = || self.leader(Component::ControllerManager).map(|(server, _)| server).into_iter().collect();
        let candidates = zone.map_or_else(leader, |zone| self.servers_in(zone));
        let runs = |server: &ApiServerId| self.api.servers[server.index()].is_up();
        let may_return = |server: &ApiServerId| {
            effect.is_reversible()
                && self.api.fleet.at(*server).role == Role::Serving
                && !self.faults.terminated.contains(server)
        };
        candidates.iter().copied().find(runs).or_else(|| candidates.iter().copied().find(may_return))
    }

    fn select_members(&self, members: Members, effect: &Effect) -> Vec<Part> {
        let (raft, leader) = (&self.etcd.raft, self.etcd.raft.leader());
        let selected: Vec<_> = match members {
            Members::Leader => leader.into_iter().collect(),
            Members::Follower => raft.ids().filter(|id| raft.is_up(*id) && Some(*id) != leader).take(1).collect(),
            // A zone holds a second member while it stands in for another zone.
            Members::InZone(zone) if *effect == Partition => self.etcd.members_in(zone),
            Members::InZone(zone) => self.etcd.member_in(zone).into_iter().collect(),
            Members::All => raft.ids().collect(),
        };
        selected.into_iter().map(Part::EtcdMember).collect()
    }

    /// Returns whether a fault on [`Target::EachNode`] selects this node.
    pub(super) fn is_drawn(&self, node: NodeId, fault: &ActiveFault) -> bool {
        let Target::EachNode(choice) = fault.target else { return false };
        !self.is_micro_vm(node)
            && self.matches_choice(node, choice)
            && self.key.draw(LOT, u64::from(node.0), u64::from(fault.step)).uniform() < choice.share
    }

    /// Returns whether a fault affects only requests, and no traffic reaches its target.
    pub(super) fn finds_no_requests(&self, fault: &ActiveFault) -> bool {
        let (has_traffic, dns) = (self.model.has_traffic(), self.network.coredns.deployment().map(WorkloadId::index));
        let serves = |workload: usize| self.model.traffic.servers.iter().any(|server| server.deployment == workload);
        let is_webhook = |workload: usize| self.model.webhooks.iter().any(|hook| hook.deployment == Some(workload));
        match (&fault.target, &fault.effect) {
            (Target::Pods(pods), Degrade { .. }) => !serves(pods.deployment),
            (Target::Workload(workload), Degrade { .. } | Limit(_)) => !serves(*workload),
            (Target::Pods(pods), Delay(_) | Loss(..1.0)) => {
                !serves(pods.deployment) && !is_webhook(pods.deployment) && dns != Some(pods.deployment)
            }
            (Target::Nodes(_), Delay(_) | Loss(_)) => !has_traffic && self.model.webhooks.is_empty() && dns.is_none(),
            (Target::ClusterDns, _) => !has_traffic && dns.is_none(),
            (Target::Nodes(_), StressNode { memory: 0.0, .. }) => !self.cpu.as_ref().is_some_and(|cpu| cpu.has_users()),
            (Target::Zone(_), Delay(_)) | (Target::LoadBalancerController | Target::HealthChecks, _) => !has_traffic,
            _ => false,
        }
    }
}
