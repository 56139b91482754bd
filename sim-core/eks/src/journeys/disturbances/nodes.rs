//! Nodes that are terminated, lose their kubelets or their credentials, or never come up.

use super::LOT;
use crate::aim::Caller;
use crate::cause::Cause;
use crate::event::Future;
use crate::ids::NodeId;
use crate::plan::{Disturbance, NodeChoice};
use crate::record::Weight;
use crate::stations::compute::node::Arrival;
use crate::world::{Lasting, World};
use sim_kernel::{Purpose, SimTime};

const EXPIRY: Purpose = Purpose::new("disturbance/expiry");

impl World {
    pub(super) fn strike_nodes(&mut self, now: SimTime, choice: NodeChoice, fault: &mut Lasting, future: &mut Future) {
        let runs = |node: &NodeId| {
            let state = &self.cluster.nodes[node.index()];
            state.lives() && state.has_network() && !state.is_shutting_down() && self.is_among(*node, choice)
        };
        let running =
            (0..self.cluster.node_count()).map(NodeId).filter(runs).map(|node| (u64::from(node.0), node)).collect();
        for node in self.drawn(now, fault.step, running, choice.share) {
            let state = &mut self.cluster.nodes[node.index()];
            state.story = fault.cause;
            let (group, life, is_leaving) = (state.group, state.life(), state.is_cordoned());
            if matches!(fault.what, Disturbance::KubeletStop(_)) {
                fault.nodes.push((node, life));
                self.kubelet_dies(now, node);
                continue;
            }
            self.cluster.nodes[node.index()].is_taken_back = true;
            if !is_leaving && !self.is_of_pool(group) {
                self.cluster.groups[group.index()].lost_one(fault.cause);
            }
            if !self.shutdown_waits_for_pods(now, node, future) {
                self.terminate(now, node, future);
            }
        }
    }

    /// Stopped kubelets start again, unless their instances have stopped since or another fault holds them down.
    pub(super) fn kubelets_resume(&mut self, now: SimTime, nodes: &[(NodeId, u32)], cause: Cause, future: &mut Future) {
        for &(node, life) in nodes {
            let state = &self.cluster.nodes[node.index()];
            let is_held = self.faults.disturbances.iter().any(|other| other.nodes.contains(&(node, life)));
            if state.lives() && state.life() == life && !is_held {
                self.kubelet_starts(now, node, cause, future);
                self.workloads_start_on(now, node, future);
            }
        }
    }

    /// Whether a new node fails for good to come so far.
    pub(crate) fn bootstrap_fails(&mut self, now: SimTime, node: NodeId, so_far: Arrival) -> bool {
        let state = &self.cluster.nodes[node.index()];
        let strikes = |fault: &Lasting| match (fault.what, &so_far) {
            (Disturbance::NeverJoins(choice), Arrival::Registered) if self.is_drawn(node, choice, fault) => {
                Some((fault.cause, "node/never-joins", "instance boots but never joins the cluster"))
            }
            (Disturbance::NeverInitialises(choice), Arrival::Initialised) if self.is_drawn(node, choice, fault) => {
                Some((
                    fault.cause,
                    "node/never-initialises",
                    "node joins but stays NotReady: its network never comes up",
                ))
            }
            _ => None,
        };
        if let Some((cause, kind, text)) =
            self.faults.disturbances.iter().find_map(strikes).filter(|_| !state.has_been_ready())
        {
            self.cluster.nodes[node.index()].story =
                self.probes.timeline.note(now, Weight::Step, cause, kind, 0, || text.to_owned());
            self.faults.unborn.insert(node);
        }
        self.faults.unborn.contains(&node)
    }

    /// Why the API servers refuse the credentials of a caller, if they do.
    pub(crate) fn credentials_are_refused(&self, now: SimTime, caller: Caller) -> Option<Cause> {
        let refuses = |fault: &&Lasting| match (fault.what, caller) {
            (Disturbance::NodeCredentials(choice, within), Caller::Kubelet(node)) => {
                let left = within.scaled(self.key.draw(EXPIRY, u64::from(node.0), u64::from(fault.step)).uniform());
                self.is_drawn(node, choice, fault) && now >= fault.since + left
            }
            (Disturbance::RevokedRole(client), Caller::External(_)) => {
                !self.runs_away(caller) && self.kind_of(caller) == Some(client)
            }
            _ => false,
        };
        self.faults.disturbances.iter().find(refuses).map(|fault| fault.cause)
    }

    fn is_among(&self, node: NodeId, choice: NodeChoice) -> bool {
        let state = &self.cluster.nodes[node.index()];
        !self.is_micro_vm(node)
            && choice.zone.is_none_or(|zone| zone == state.zone)
            && choice.node_group.is_none_or(|group| group == state.group.index())
    }

    /// Whether a fault strikes a node, where each has its own chance: later nodes are concerned too.
    fn is_drawn(&self, node: NodeId, choice: NodeChoice, fault: &Lasting) -> bool {
        self.is_among(node, choice)
            && self.key.draw(LOT, u64::from(node.0), u64::from(fault.step)).uniform() < choice.share
    }
}
