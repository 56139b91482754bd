//! Karpenter's voluntary disruption, within the disruption budgets of each NodePool:
//!
//! ```text
//! poll -> emptiness, else drift, else multi-node consolidation, else single-node consolidation
//!     -> validation -> the replacement is launched and the old nodes are tainted -> the next search starts immediately
//!     -> replacement Ready -> the old nodes are drained and terminated
//! ```
//!
//! Left out: the duration of a search, which upstream limits to 1 minute for multi-node and 3 minutes for single-node
//! consolidation.

use super::termination::KarpenterRemovals;
use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::node::Instance;
use crate::engine::cluster::pod::Pod;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::karpenter::consolidation::BALANCED_THRESHOLD;
use crate::engine::node_autoscaling::karpenter::disruption::RejectedConsolidation;
use crate::engine::node_autoscaling::karpenter::handlers::provisioning::CreateFleetResult;
use crate::engine::node_autoscaling::karpenter::node_claim::{LaunchId, NodeClaim};
use crate::engine::node_autoscaling::karpenter::state::{ConsolidationCommand, Karpenter, Reason, Replacement};
use crate::engine::node_autoscaling::simulation::ClusterSnapshot;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::model::Model;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Searches for empty, drifted and underutilized nodes, in that order.
    ///
    /// Consolidation is postponed while there are pending pods that Karpenter may still place, because upstream
    /// reserves (nominates) nodes for those pods. Pods that fit no NodePool do not postpone consolidation.
    /// Consolidation is also skipped if the last search found nothing and the cluster has not changed since.
    pub(super) fn reconcile_disruption(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.karpenter.pending_consolidation.is_some() {
            return;
        }
        self.node_autoscaler.prune_unschedulable_pods(&self.cluster.pods);
        let has_pending_pods = self.karpenter.has_pods_to_provision(self.cluster_view(), now);
        self.refresh_consolidation_exclusions(now);
        if !has_pending_pods
            && let Some(command) = self.karpenter.plan_empty_node_removal(self.cluster_view(), self.budget_view())
        {
            return schedule_validation(&mut self.karpenter, &self.model, now, command, calendar);
        }
        self.replace_drifted_nodes(now, calendar);
        let state = self.karpenter.cluster_fingerprint(self.cluster_view());
        if has_pending_pods || self.karpenter.is_settled(now, &state, self.model.parameters.karpenter.settled_time) {
            return;
        }
        let priority_of = |pod: &Pod| self.faults.pod_priority(&self.model, pod);
        let candidates = self.karpenter.consolidation_candidates(self.cluster_view(), self.budget_view(), priority_of);
        let mut snapshot =
            ClusterSnapshot::new(&self.model, &self.cluster, &mut self.scheduler, &self.ec2, &self.node_autoscaler);
        let pdbs = BudgetView::new(&self.model, &self.cluster, &self.controllers, &self.metrics);
        let plan = self.karpenter.plan_consolidation(&mut snapshot, pdbs, now, &candidates);
        for rejection in &plan.rejections {
            let cause = self.cluster_autoscaler.scale_in.story;
            self.karpenter_removals().record_rejected_consolidation(now, rejection, cause);
        }
        match plan.command {
            Some(command) => schedule_validation(&mut self.karpenter, &self.model, now, command, calendar),
            None => {
                let forgone_savings =
                    plan.rejections.iter().fold(0.0, |best, rejection| rejection.savings_usd_per_hour.max(best));
                let counted_from = SimTime::ZERO + self.model.warm_up;
                self.karpenter.refused.set_missed_savings_rate(now, forgone_savings, counted_from);
                self.karpenter.settled = Some((state, now));
            }
        }
    }

    fn refresh_consolidation_exclusions(&mut self, now: SimTime) {
        let mut snapshot =
            ClusterSnapshot::new(&self.model, &self.cluster, &mut self.scheduler, &self.ec2, &self.node_autoscaler);
        let pdbs = BudgetView::new(&self.model, &self.cluster, &self.controllers, &self.metrics);
        self.karpenter.update_consolidation_exclusions(&mut snapshot, pdbs, now);
    }

    /// Validates the pending disruption command and executes it. Empty nodes are validated one by one. A command for
    /// underutilized nodes is accepted or dropped as a whole. The next search for nodes to disrupt starts immediately,
    /// without waiting for the drains.
    pub(super) fn validate_and_disrupt(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(command) = self.karpenter.pending_consolidation.take() else { return };
        if !self.check_autoscaler_can_scale(now, Scaler::Karpenter) {
            return;
        }
        let cause = self.cluster_autoscaler.scale_in.story;
        self.refresh_consolidation_exclusions(now);
        match command.reason {
            Reason::Empty => {
                let valid = self.karpenter.validate_empty_nodes(self.cluster_view(), self.budget_view(), command.nodes);
                if valid.is_empty() {
                    return;
                }
                for node in valid {
                    self.drain_karpenter_node(now, node, (EventKind::KarpenterRemovesEmpty, cause), calendar);
                }
            }
            Reason::Underutilized => {
                let mut snapshot = ClusterSnapshot::new(
                    &self.model,
                    &self.cluster,
                    &mut self.scheduler,
                    &self.ec2,
                    &self.node_autoscaler,
                );
                let pdbs = BudgetView::new(&self.model, &self.cluster, &self.controllers, &self.metrics);
                if !self.karpenter.is_consolidation_still_valid(&mut snapshot, pdbs, now, &command) {
                    return;
                }
                let kind = match command.replacement {
                    Some(_) => EventKind::KarpenterReplacesUnderutilized,
                    None => EventKind::KarpenterRemovesUnderutilized,
                };
                let claims = command.replacement.into_iter().collect();
                self.start_node_replacement(now, command.nodes, claims, kind, cause, calendar);
            }
        }
        self.reconcile_disruption(now, calendar);
    }

    /// Launches the replacement nodes and taints the old nodes. The old nodes are drained once the replacements are
    /// ready, and are kept if a launch fails.
    pub(super) fn start_node_replacement(
        &mut self,
        now: SimTime,
        old: Vec<NodeId>,
        claims: Vec<NodeClaim>,
        kind: EventKind,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let mut new = Vec::new();
        for (nth, claim) in (0..).zip(claims) {
            let id = LaunchId::Replacement { old: old[0], nth };
            let CreateFleetResult::Launched(node) = self.launch_node_claim(now, now, claim, id, cause, calendar) else {
                return;
            };
            new.push(node);
        }
        if new.is_empty() {
            for node in old {
                self.drain_karpenter_node(now, node, (kind, cause), calendar);
            }
            return;
        }
        for node in &old {
            self.cordon_node_for_removal(now, *node, self.cluster.nodes[node.index()].story, calendar);
        }
        self.karpenter.replacements.push(Replacement { new, old, why: (kind.name(), cause) });
    }

    /// Drains the old nodes whose replacements have become schedulable. If a replacement node was terminated, uncordons
    /// the old nodes instead.
    pub(super) fn reconcile_node_replacements(&mut self, now: SimTime, calendar: &mut Calendar) {
        for replacement in std::mem::take(&mut self.karpenter.replacements) {
            let Replacement { new, old, why: (kind, cause) } = &replacement;
            let is_gone = |node: &NodeId| self.cluster.nodes[node.index()].instance() == Instance::Terminated;
            let remaining: Vec<NodeId> = old.iter().copied().filter(|node| !is_gone(node)).collect();
            let takes_pods = |node: &NodeId| {
                let state = &self.cluster.nodes[node.index()];
                state.is_schedulable() && !state.has_startup_taints
            };
            if new.iter().any(is_gone) {
                for node in remaining {
                    let cause = self.cluster.nodes[node.index()].story;
                    self.queue_controller_request(now, ApiOp::UncordonNode(node), cause, calendar);
                }
            } else if new.iter().all(takes_pods) {
                let kind = EventKind::from_name(kind).expect("a replacement stores the name of a kind");
                for node in remaining {
                    self.drain_karpenter_node(now, node, (kind, *cause), calendar);
                }
            } else {
                self.karpenter.replacements.push(replacement);
            }
        }
    }
}

impl KarpenterRemovals<'_> {
    /// Records the first rejected consolidation of each node on the timeline.
    fn record_rejected_consolidation(&mut self, now: SimTime, rejection: &RejectedConsolidation, cause: Cause) {
        let &RejectedConsolidation { node, savings_usd_per_hour: savings, score } = rejection;
        if !self.karpenter.refused.record_rejection(node) {
            return;
        }
        let zone = self.cluster.zone_of(node);
        let (zone_name, pods) =
            (self.model.zone_name(zone), counted(self.cluster.nodes[node.index()].pods().len(), "pod"));
        let name = Scaler::Karpenter.display_name(self.model);
        let message = || {
            format!(
                "{name} does not consolidate a node in {zone_name}: saving {savings:.4} USD per hour does not \
                 justify disrupting {pods} (Balanced score {score:.2}, threshold {BALANCED_THRESHOLD})"
            )
        };
        self.timeline.record(now, Weight::Step, cause, EventKind::KarpenterRefuses, node, message);
    }
}

/// Stores a disruption command, and schedules its validation for the end of the validation period.
fn schedule_validation(
    karpenter: &mut Karpenter,
    model: &Model,
    now: SimTime,
    command: ConsolidationCommand,
    calendar: &mut Calendar,
) {
    karpenter.pending_consolidation = Some(command);
    calendar.schedule(now + model.parameters.karpenter.validation_time, Event::Karpenter(KarpenterStep::Validates));
}
