//! Selects the nodes and pods that a fault acts on.
//!
//! The candidates of a fault are the nodes or pods that match its target. The fault selects a fraction or a fixed
//! number of the running candidates at random, and always at least one. A fault on the worst node selects the most
//! exposed one.
//!
//! A reversible fault can also select candidates that are temporarily down. This happens if the fault targets all
//! candidates, or more candidates than are running. For example, a packet loss fault on all nodes must also affect a
//! stopped node that restarts during the fault.

use super::state::ActiveFault;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Instance;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::fault::Effect::*;
use crate::fault::Target;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::plan::{NodeChoice, PodChoice};
use crate::spec::{ServiceGraph, Spec};
use sim_kernel::{RunKey, StreamId};

const DEFAULT_SELECTION_STREAM: StreamId = StreamId::new("disturbance/lot");
const NODE_STOP_SELECTION_STREAM: StreamId = StreamId::new("instance/stop");
const SPOT_INTERRUPTION_SELECTION_STREAM: StreamId = StreamId::new("spot/reclaimed");

/// The state of a candidate. Running candidates sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum CandidateState {
    Running,
    /// The node or pod is stopped, crashed or starting.
    TemporarilyDown,
}

/// A node or pod that matches a fault's target.
pub(super) struct Candidate<Id> {
    id: Id,
    /// The number that seeds the candidate's random rank in the selection.
    rank_seed: u64,
    state: CandidateState,
}

/// Selects a fault's target nodes and pods from a read-only view of the cluster.
pub(crate) struct TargetSelector<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) cluster: &'a ClusterState,
    pub(super) graph: &'a ServiceGraph,
}

impl TargetSelector<'_> {
    pub(super) fn select_nodes(&self, fault: &ActiveFault, choice: NodeChoice) -> Vec<NodeId> {
        let mut candidates = self.candidate_nodes(fault, choice);
        if self.model.objects.worst_node_faults.contains(&(fault.step_index as usize)) {
            let exposures = self.node_exposures();
            let rank = |it: &Candidate<NodeId>| (it.state == CandidateState::Running, exposures[it.id.index()]);
            let worst = candidates.iter().map(rank).max();
            candidates.retain(|candidate| Some(rank(candidate)) == worst);
        }
        self.draw_targets(fault, candidates, choice.share, choice.count)
    }

    /// Returns the nodes that the faults of `model` would select now.
    pub(crate) fn nodes_hit_by(&self, model: &Model) -> Vec<NodeId> {
        let (selector, mut nodes) = (TargetSelector { model, ..*self }, Vec::new());
        for step in Spec::of(model).steps() {
            if let Some(fault) = step.fault()
                && let Target::Nodes(choice) | Target::Kubelets(choice) = fault.target
            {
                let fault = ActiveFault::new(step.index() as u32, &fault, step.start_time(), None);
                nodes.extend(selector.select_nodes(&fault, choice));
            }
        }
        nodes
    }

    /// Selects `count` candidates at random or, without a count, `fraction` of them. Running ones are taken first.
    pub(super) fn draw_targets<Id>(
        &self,
        fault: &ActiveFault,
        mut candidates: Vec<Candidate<Id>>,
        fraction: f64,
        count: Option<u32>,
    ) -> Vec<Id> {
        if !fault.effect.is_reversible() {
            candidates.retain(|candidate| candidate.state == CandidateState::Running);
        }
        let running = candidates.iter().filter(|candidate| candidate.state == CandidateState::Running).count();
        let target_count = match count {
            Some(count) => count as usize,
            None if fraction >= 1.0 => candidates.len(),
            None if running == 0 => (candidates.len() as f64 * fraction).round() as usize,
            None => (running as f64 * fraction).round() as usize,
        };
        // Node stops and Spot interruptions have their own random number streams. Merging the streams would change
        // which nodes a given seed selects, and that must stay the same in every release.
        let stream = match (&fault.target, &fault.effect) {
            (Target::Nodes(_), Stop) => NODE_STOP_SELECTION_STREAM,
            (_, InterruptSpot) => SPOT_INTERRUPTION_SELECTION_STREAM,
            _ => DEFAULT_SELECTION_STREAM,
        };
        let rank = |entity| self.key.draw(stream, entity, u64::from(fault.step_index)).next_u64();
        candidates.sort_by_cached_key(|candidate| (candidate.state, rank(candidate.rank_seed)));
        let min_count = if fraction > 0.0 { 1 } else { 0 };
        candidates.truncate(target_count.max(min_count));
        candidates.into_iter().map(|candidate| candidate.id).collect()
    }

    pub(super) fn candidate_nodes(&self, fault: &ActiveFault, choice: NodeChoice) -> Vec<Candidate<NodeId>> {
        let nodes = match Spec::of(self.model).workload_of_node_stop(fault.step_index as usize) {
            Some(workload) => Vec::from_iter(self.busiest_node_of(workload, choice)),
            None => (0..self.cluster.node_count()).map(NodeId).collect(),
        };
        let matching = nodes.into_iter().filter(|node| self.matches_zone_and_group(*node, choice));
        let candidate = |id: NodeId| {
            Some(Candidate { id, rank_seed: u64::from(id.0), state: self.candidate_node_state(id, fault)? })
        };
        matching.filter_map(candidate).collect()
    }

    /// Returns the matching node that runs the most serving pods of a workload.
    fn busiest_node_of(&self, workload: usize, choice: NodeChoice) -> Option<NodeId> {
        let pods =
            self.cluster.pods.iter().filter(|pod| pod.deployment.index() == workload && pod.endpoint_status().serving);
        let nodes = pods.filter_map(|pod| pod.node).filter(|node| self.matches_zone_and_group(*node, choice));
        node_with_most_pods(&nodes.collect::<Vec<_>>())
    }

    fn matches_zone_and_group(&self, node: NodeId, choice: NodeChoice) -> bool {
        let node = &self.cluster.nodes[node.index()];
        choice.zone.is_none_or(|zone| zone == node.zone)
            && choice.node_group.is_none_or(|group| group == node.group.index())
    }

    /// Returns the state of a candidate node, or `None` if the fault cannot act on it.
    fn candidate_node_state(&self, id: NodeId, fault: &ActiveFault) -> Option<CandidateState> {
        let node = &self.cluster.nodes[id.index()];
        if node.instance() == Instance::Terminated {
            return None;
        }
        if node.is_shutting_down() {
            // An instance that is stopping can start again, so a second stop must keep it down.
            let is_stopped_again = node.is_stop_requested && fault.effect == ShutDown;
            return is_stopped_again.then_some(CandidateState::TemporarilyDown);
        }
        if self.cluster.is_micro_vm(id) {
            // Users have no access to Fargate hosts, but their hardware can fail. A micro-VM never restarts.
            let is_stop = matches!((&fault.target, &fault.effect), (Target::Nodes(_), Stop));
            return (is_stop && node.is_running()).then_some(CandidateState::Running);
        }
        let is_running = match (&fault.target, &fault.effect) {
            // Spot interruptions and taints go through the EC2 and Kubernetes APIs, so the instance need not be
            // running.
            (_, InterruptSpot) => {
                return (self.model.cluster.offering(node.offering).spot && !node.is_cordoned())
                    .then_some(CandidateState::Running);
            }
            (_, Taint(_)) => return node.ready().map(|_| CandidateState::Running),
            // Only running kubelets are candidates. A kubelet on a stopped instance would start when the instance
            // boots, regardless of this fault.
            (Target::Kubelets(_), _) => return node.has_network().then_some(CandidateState::Running),
            // These faults can also stop an instance that is still booting.
            (_, Stop | ShutDown | Restart | Terminate { .. }) => {
                node.is_running() || node.instance() == Instance::Boots
            }
            _ => node.has_network(),
        };
        let is_down = node.instance() == Instance::Dark || node.has_been_ready();
        if is_running { Some(CandidateState::Running) } else { is_down.then_some(CandidateState::TemporarilyDown) }
    }

    pub(super) fn candidate_pods(&self, choice: PodChoice) -> Vec<Candidate<PodId>> {
        let mut candidates = Vec::new();
        for (id, pod) in (0..).map(PodId).zip(self.cluster.pods.iter()) {
            let is_in_zone = choice.zone.is_none() || choice.zone == pod.node.map(|node| self.cluster.zone_of(node));
            if pod.deployment.index() == choice.deployment
                && is_in_zone
                && pod.is_service_endpoint()
                && pod.object() == PodObjectState::Bound
            {
                let state = if pod.containers() == Containers::Running {
                    CandidateState::Running
                } else {
                    CandidateState::TemporarilyDown
                };
                candidates.push(Candidate { id, rank_seed: pod.entity(), state });
            }
        }
        candidates
    }

    /// Returns whether a fault on [`Target::CurrentAndFutureNodes`] selects this node.
    pub(super) fn selects_node(&self, node: NodeId, fault: &ActiveFault) -> bool {
        let Target::CurrentAndFutureNodes(choice) = fault.target else { return false };
        !self.cluster.is_micro_vm(node)
            && self.matches_zone_and_group(node, choice)
            && self.key.draw(DEFAULT_SELECTION_STREAM, u64::from(node.0), u64::from(fault.step_index)).uniform()
                < choice.share
    }
}

/// Returns the node that occurs most often in `nodes`, which has one entry for each pod. A tie goes to the node that
/// comes first.
pub fn node_with_most_pods<Node: Copy + Ord>(nodes: &[Node]) -> Option<Node> {
    let mut counts = std::collections::BTreeMap::new();
    for node in nodes {
        *counts.entry(*node).or_insert(0) += 1;
    }
    nodes.iter().rev().max_by_key(|node| counts[*node]).copied()
}
