//! Spot Instance interruptions:
//!
//! ```text
//! optional rebalance recommendation -> a managed group launches a replacement -> Ready -> the old node is drained
//! interruption notice -> Karpenter or a managed group cordons and drains the node, and launches a replacement
//!                     -> a self-managed group does nothing
//! 2 min later -> the instance is terminated with its remaining pods
//! ```
//!
//! Karpenter ignores rebalance recommendations, as it does by default.

use crate::cause::Cause;
use crate::engine::ec2::auto_scaling_group::AtRiskInstance;
use crate::engine::ec2::group_members::is_in_service;
use crate::engine::event::steps::InstanceStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::quantity::show_duration;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Starts a fault that reclaims Spot Instances. If the fault has an end time, EC2 sends rebalance recommendations
    /// immediately, and sends the interruption notices at the end time. Without an end time, EC2 sends the interruption
    /// notices immediately.
    pub(crate) fn start_spot_reclaim(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        let nodes: Vec<NodeId> = fault.nodes.keys().copied().collect();
        let (step, count) = (fault.step_index, nodes.len());
        let total = self.fault_target_selector().candidate_node_count(fault);
        if fault.ends_at.is_none() {
            return self.send_interruption_notices(now, step, &nodes, total, calendar);
        }
        let message = || format!("EC2 sends a rebalance recommendation for {count} of {total} Spot Instances");
        let cause = self.metrics.timeline.record(
            now,
            Weight::Turn,
            None,
            EventKind::SpotRecommendation,
            u64::from(step),
            message,
        );
        for &node in &nodes {
            let group = self.cluster.nodes[node.index()].group;
            let is_replaced = self.model.cluster.node_groups[group.index()].managed;
            self.ec2.at_risk_spot_instances.push(AtRiskInstance { step, node, is_replaced });
            if is_replaced {
                self.ec2.node_groups[group.index()].add_surge(1, cause);
                self.reconcile_node_group(now, group, calendar);
            }
        }
    }

    /// Drains one Spot node that has a rebalance recommendation, because its replacement `new` has become Ready in the
    /// same managed node group.
    pub(super) fn drain_replaced_spot_node(&mut self, now: SimTime, new: NodeId, calendar: &mut Calendar) {
        let group = self.cluster.nodes[new.index()].group;
        let is_next = |at_risk: &AtRiskInstance| {
            at_risk.is_replaced && at_risk.node != new && self.cluster.nodes[at_risk.node.index()].group == group
        };
        let Some(position) = self.ec2.at_risk_spot_instances.iter().position(is_next) else { return };
        let AtRiskInstance { node, .. } = self.ec2.at_risk_spot_instances.remove(position);
        self.ec2.node_groups[group.index()].remove_spot_replacement_surge();
        if is_in_service(&self.cluster.nodes[node.index()]) {
            self.schedule_instance_removal(now, node, self.model.parameters.node_group.drain_limit, true, calendar);
        }
        self.reconcile_node_group(now, group, calendar);
    }

    /// Sends the interruption notice to the Spot Instances that got a rebalance recommendation from the scenario step
    /// `step` and are still in service.
    pub(crate) fn interrupt_at_risk_spot_instances(&mut self, now: SimTime, step: u32, calendar: &mut Calendar) {
        let all = std::mem::take(&mut self.ec2.at_risk_spot_instances);
        let (mut affected, others): (Vec<AtRiskInstance>, _) =
            all.into_iter().partition(|at_risk| at_risk.step == step);
        self.ec2.at_risk_spot_instances = others;
        for at_risk in affected.iter().filter(|at_risk| at_risk.is_replaced) {
            let group = self.cluster.nodes[at_risk.node.index()].group;
            self.ec2.node_groups[group.index()].remove_spot_replacement_surge();
        }
        let total = affected.len();
        affected.retain(|at_risk| is_in_service(&self.cluster.nodes[at_risk.node.index()]));
        let nodes: Vec<NodeId> = affected.into_iter().map(|at_risk| at_risk.node).collect();
        if nodes.is_empty() {
            let message = || "all at-risk Spot Instances were replaced before the interruption".to_owned();
            self.metrics.timeline.record(now, Weight::Step, None, EventKind::SpotReplaced, u64::from(step), message);
            return;
        }
        self.send_interruption_notices(now, step, &nodes, total, calendar);
    }

    /// Sends the notices of the scenario step `step`. The timeline reports `nodes` as a part of `total` instances.
    fn send_interruption_notices(
        &mut self,
        now: SimTime,
        step: u32,
        nodes: &[NodeId],
        total: usize,
        calendar: &mut Calendar,
    ) {
        let (count, notice) = (nodes.len(), show_duration(self.model.parameters.node_group.spot_notice));
        let message = || format!("EC2 sends a {notice} interruption notice to {count} of {total} Spot Instances");
        let cause: Cause =
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::SpotNotice, u64::from(step), message);
        for &node in nodes {
            let state = &mut self.cluster.nodes[node.index()];
            state.story = cause;
            state.is_taken_back = true;
            self.on_interruption_notice(now, node, calendar);
        }
    }

    fn on_interruption_notice(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.nodes[node.index()];
        let (group, generation) = (state.group, state.generation());
        let notice = self.model.parameters.node_group.spot_notice;
        if self.model.cluster.node_groups[group.index()].managed {
            // EKS launches a replacement immediately.
            let cause = state.story;
            self.ec2.node_groups[group.index()].record_instance_loss(cause);
            self.schedule_instance_removal(now, node, notice, true, calendar);
            return self.reconcile_node_group(now, group, calendar);
        }
        // Offset the time by the node's index, so that instances that are reclaimed together do not terminate at the
        // same instant.
        let reclaimed_at = now + notice + self.model.parameters.controllers.pace * u64::from(node.0);
        calendar.schedule(reclaimed_at, Event::Instance(node, generation, InstanceStep::Reclaimed));
        if self.cluster_view().is_node_pool(group) {
            self.on_spot_interruption_message(now, node, calendar);
        }
    }
}
