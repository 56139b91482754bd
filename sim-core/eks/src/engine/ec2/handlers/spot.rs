//! A Spot instance that EC2 takes back:
//!
//! ```text
//! (rebalance recommendation -> EKS, for a managed node group: another node is launched -> Ready -> this one is drained)
//! notice -> Karpenter, or EKS for a managed node group: no new pods, those on it are evicted, another node is launched
//!        -> a self-managed group: nobody does anything
//! two minutes later: Reclaimed -> the instance is gone, with whatever still runs on it
//! ```
//!
//! Karpenter leaves recommendations alone, as it does unless told otherwise.

use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Node};
use crate::engine::ec2::auto_scaling_group::AtRisk;
use crate::engine::event::steps::InstanceStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId};
use crate::quantity::show_duration;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// EC2 takes back the Spot instances of a fault. If that has an end, EC2 only recommends to replace them until then.
    pub(crate) fn spot_is_reclaimed(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        let nodes: Vec<NodeId> = fault.nodes.keys().copied().collect();
        let (step, count, all) = (fault.step, nodes.len(), self.candidate_node_count(fault));
        if fault.until.is_none() {
            return self.spot_gets_notice(now, step, &nodes, all, calendar);
        }
        let note = || format!("EC2 sends a rebalance recommendation for {count} of {all} Spot Instances");
        let cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::SpotRecommendation, u64::from(step), note);
        for &node in &nodes {
            let group = self.cluster.nodes[node.index()].group;
            let is_replaced = self.model.cluster.node_groups[group.index()].managed;
            self.cluster.spot_at_risk.push(AtRisk { step, node, is_replaced });
            if is_replaced {
                self.cluster.groups[group.index()].surges(1, cause);
                self.node_group(now, group, calendar);
            }
        }
    }

    fn may_get_notice(&self, node: &Node) -> bool {
        node.instance() != Instance::Terminated && !node.is_cordoned()
    }

    /// A new node of a managed group is Ready: one that EC2 recommends to replace is drained, without haste.
    pub(crate) fn node_at_risk_may_go(&mut self, now: SimTime, new: NodeId, calendar: &mut Calendar) {
        let group = self.cluster.nodes[new.index()].group;
        let is_next = |at_risk: &AtRisk| {
            at_risk.is_replaced && at_risk.node != new && self.cluster.nodes[at_risk.node.index()].group == group
        };
        let Some(place) = self.cluster.spot_at_risk.iter().position(is_next) else { return };
        let AtRisk { node, .. } = self.cluster.spot_at_risk.remove(place);
        self.replacement_counts(group);
        if self.may_get_notice(&self.cluster.nodes[node.index()]) {
            self.retire(now, node, self.model.parameters.node_group.drain_limit, true, calendar);
        }
        self.node_group(now, group, calendar);
    }

    /// The instance that a group had beyond the wanted ones takes the place of another.
    fn replacement_counts(&mut self, group: GroupId) {
        let story = self.cluster.groups[group.index()].story;
        self.cluster.groups[group.index()].gives_one_back(0, story);
    }

    /// The notice comes to those that EC2 has recommended to replace, and that are still there.
    pub(crate) fn spot_recommendation_ends(&mut self, now: SimTime, step: u32, calendar: &mut Calendar) {
        let all = std::mem::take(&mut self.cluster.spot_at_risk);
        let (mut own, others): (Vec<AtRisk>, _) = all.into_iter().partition(|at_risk| at_risk.step == step);
        self.cluster.spot_at_risk = others;
        for at_risk in own.iter().filter(|at_risk| at_risk.is_replaced) {
            self.replacement_counts(self.cluster.nodes[at_risk.node.index()].group);
        }
        let count = own.len();
        own.retain(|at_risk| self.may_get_notice(&self.cluster.nodes[at_risk.node.index()]));
        let nodes: Vec<NodeId> = own.into_iter().map(|at_risk| at_risk.node).collect();
        if nodes.is_empty() {
            let note = || "all at-risk Spot Instances were replaced before the interruption".to_owned();
            self.metrics.timeline.record(now, Weight::Step, None, EventKind::SpotReplaced, u64::from(step), note);
            return;
        }
        self.spot_gets_notice(now, step, &nodes, count, calendar);
    }

    fn spot_gets_notice(&mut self, now: SimTime, step: u32, nodes: &[NodeId], of: usize, calendar: &mut Calendar) {
        let (count, notice) = (nodes.len(), show_duration(self.model.parameters.node_group.spot_notice));
        let note = || format!("EC2 sends a {notice} interruption notice to {count} of {of} Spot Instances");
        let cause: Cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::SpotNotice, u64::from(step), note);
        for &node in nodes {
            let state = &mut self.cluster.nodes[node.index()];
            (state.story, state.is_taken_back) = (cause, true);
            self.take_notice(now, node, calendar);
        }
    }

    fn take_notice(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.nodes[node.index()];
        let (group, life): (GroupId, u32) = (state.group, state.life());
        let notice = self.model.parameters.node_group.spot_notice;
        if self.model.cluster.node_groups[group.index()].managed {
            // EKS has the group launch another one at once.
            let cause = state.story;
            self.cluster.groups[group.index()].lost_one(cause);
            self.retire(now, node, notice, true, calendar);
            return self.node_group(now, group, calendar);
        }
        // Instances that go together do so one after another.
        let ends = now + notice + self.model.parameters.controllers.pace * u64::from(node.0);
        calendar.schedule(ends, Event::Instance(node, life, InstanceStep::Reclaimed));
        if self.is_of_pool(group) && self.karpenter_handles_interruption(now) {
            let cause = self.cluster.nodes[node.index()].story;
            self.karpenter_ends(now, node, (EventKind::KarpenterInterrupted, cause), calendar);
            self.karpenter_hears(now, calendar);
        }
    }
}
