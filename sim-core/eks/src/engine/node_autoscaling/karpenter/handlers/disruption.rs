//! Karpenter's voluntary disruption, within the disruption budgets of each NodePool:
//!
//! ```text
//! poll -> emptiness, else drift, else multi-node consolidation, else single-node consolidation
//!     -> validation -> the replacement is launched and the old nodes are tainted -> the next search starts immediately
//!     -> replacement Ready -> the old nodes are drained and terminated
//! ```
//!
//! Left out: the duration of a search, which upstream limits to 1 minute for multi-node and 3 minutes for single-node
//! consolidation, and `minValues` in requirements.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::cluster::pod::Object;
use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::karpenter::consolidation::{
    BALANCED_THRESHOLD, Candidate, NOTHING, Settled, Stakes, by_ratio, interleaved, score,
};
use crate::engine::node_autoscaling::karpenter::provisioner::{
    Disruption, NodeClaim, Priced, Reason, Replacement, most_together,
};
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId, OfferingId, PodId};
use crate::objects::DisruptionReason;
use crate::plan::{Amount, Consolidation, WorkloadKind};
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// Searches for empty, drifted and underutilized nodes, in that order.
    ///
    /// Consolidation waits while pending pods can still get a node, because upstream nominates nodes for them. Pods
    /// that fit no NodePool do not block it. It is also skipped if the cluster is unchanged since the last search found
    /// nothing.
    pub(crate) fn look_for_disruption(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.cluster.karpenter.disruption.is_some() {
            return;
        }
        self.forget_placed_pods();
        let waiting: u32 = self.demands(now, SimDuration::ZERO).iter().map(|demand| demand.pods).sum();
        let has_pending_pods = waiting > self.cluster.karpenter.homeless;
        self.see_who_rests(now);
        if let Some(command) = self.empty_nodes().filter(|_| !has_pending_pods) {
            return self.await_validation(now, command, calendar);
        }
        self.replace_drifted(now, calendar);
        let state = Settled {
            turns: self.cluster.placement.turns(),
            budgets: self.budgets(DisruptionReason::Underutilized),
            restless: self.cluster.karpenter.restless.len(),
        };
        let valid = self.model.parameters.karpenter.settled_time;
        if has_pending_pods || self.cluster.karpenter.is_settled(now, &state, valid) {
            return;
        }
        match self.beside_those_that_go(|world| world.dear_nodes(now)) {
            Some(command) => self.await_validation(now, command, calendar),
            None => self.cluster.karpenter.settled = Some((state, now)),
        }
    }

    fn await_validation(&mut self, now: SimTime, command: Disruption, calendar: &mut Calendar) {
        let validated = now + self.model.parameters.karpenter.validation_time;
        self.cluster.karpenter.disruption = Some(command);
        calendar.schedule(validated, Event::Karpenter(KarpenterStep::Validates));
    }

    /// Updates the nodes that must not be consolidated yet: those with a pod event within `consolidateAfter`, and those
    /// nominated for the pods of draining nodes.
    fn see_who_rests(&mut self, now: SimTime) {
        let mut tracker = std::mem::take(&mut self.cluster.karpenter.quiet);
        let mut unsettled = self.nominated_nodes();
        for (id, node) in self.pool_nodes() {
            let time = self.pool(node.group).map_or(SimDuration::ZERO, |pool| pool.consolidate_after);
            // The timer restarts when a pod is bound, starts terminating or finishes, but not for DaemonSet pods:
            // `nodeclaim/podevents/controller.go`.
            let counts = |pod: &PodId| {
                let state = &self.cluster.pods[pod.index()];
                state.is_active() && !state.is_daemon()
            };
            let pods =
                || node.pods().iter().copied().filter(counts).fold((0, None), |(count, _), pod| (count + 1, Some(pod)));
            if time > SimDuration::ZERO && !tracker.is_quiet(now, id, pods(), time) {
                unsettled.push(id);
            }
        }
        tracker.has_looked();
        self.cluster.karpenter.quiet = tracker;
        self.cluster.karpenter.restless = unsettled;
    }

    /// Returns the nodes that would receive the pods of the nodes that are being disrupted.
    fn nominated_nodes(&mut self) -> Vec<NodeId> {
        if self.cluster.karpenter.going().is_empty() {
            return Vec::new();
        }
        let free_pod_slots = |world: &World| -> Vec<(NodeId, i64)> {
            world.pool_nodes().map(|(id, _)| (id, world.cluster.placement.free_on(id)[3])).collect()
        };
        let before = free_pod_slots(self);
        let after = self.beside_those_that_go(|world| free_pod_slots(world));
        let nominated = before.iter().zip(&after).filter(|((_, before), (_, after))| after < before);
        nominated.map(|((node, _), _)| *node).collect()
    }

    /// Returns whether a node's own state and annotations allow voluntary disruption.
    pub(crate) fn is_disruptable(&self, id: NodeId) -> bool {
        let node = &self.cluster.nodes[id.index()];
        let karpenter = &self.cluster.karpenter;
        let is_ready = node.instance() != Instance::Terminated && node.ready() == Some(Ready::True);
        let is_free = !karpenter.replaces(id) && !karpenter.is_leaving(id) && self.heeded_shift() != Some(node.zone);
        let is_protected = || {
            self.observed_node(id).is_some_and(|observed| observed.do_not_disrupt)
                || self.model.pool_settings(node.group).is_some_and(|settings| settings.do_not_disrupt)
        };
        is_ready && node.is_schedulable() && is_free && self.is_of_pool(node.group) && !is_protected()
    }

    /// Returns whether a node's NodePool, its recent pod events and its pods' annotations allow consolidation.
    fn may_be_consolidated(&self, id: NodeId, node: &Node) -> bool {
        let is_static = self.model.static_size(node.group).is_some();
        !is_static && !self.cluster.karpenter.restless.contains(&id) && !self.has_do_not_disrupt_pod(node)
    }

    /// Returns whether an active pod on a node, DaemonSet pods included, has `karpenter.sh/do-not-disrupt`. Follows
    /// `ValidatePodsDisruptable`.
    fn has_do_not_disrupt_pod(&self, node: &Node) -> bool {
        let blocks =
            |pod: &PodId| self.disruption_rules_of(*pod).do_not_disrupt && self.cluster.pods[pod.index()].is_active();
        node.pods().iter().any(blocks)
    }

    /// Returns how many more nodes of a NodePool its budgets allow to be disrupted. Nodes that have never been Ready
    /// are not counted.
    fn may_go(&self, group: GroupId, reason: DisruptionReason) -> usize {
        let Some(pool) = self.pool(group) else { return 0 };
        let initialized = || self.pool_nodes().filter(|(_, node)| node.group == group && node.has_been_ready());
        let karpenter = &self.cluster.karpenter;
        let is_disrupting = |id: NodeId| karpenter.is_leaving(id) || karpenter.gives_way(id);
        let unavailable = initialized().filter(|(id, node)| !node.is_schedulable() || is_disrupting(*id));
        let nodes = initialized().count() as f64;
        // Rounds up, but 10 % of 70 nodes must not become 8 by a floating-point error.
        let nodes_for = |fraction: f64| (fraction * nodes - 1e-9).ceil() as usize;
        let listed = self.model.pool_settings(group).into_iter().flat_map(|settings| &settings.budgets);
        let listed = listed.filter(|budget| budget.reasons.is_empty() || budget.reasons.contains(&reason));
        let allowed = listed.map(|budget| match budget.nodes {
            Amount::Pods(count) => count as usize,
            Amount::Share(fraction) => nodes_for(fraction),
        });
        allowed.fold(nodes_for(pool.budget), usize::min).saturating_sub(unavailable.count())
    }

    /// Returns the allowed disruptions for a reason, indexed by node group.
    pub(crate) fn budgets(&self, reason: DisruptionReason) -> Vec<usize> {
        (0..self.cluster.groups.len() as u16).map(|group| self.may_go(GroupId(group), reason)).collect()
    }

    /// Returns as many of the nodes, in order, as their NodePools' budgets allow.
    fn within_budgets(&self, reason: DisruptionReason, nodes: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
        let mut left = self.budgets(reason);
        let is_allowed = |node: &NodeId| {
            let left = &mut left[self.cluster.nodes[node.index()].group.index()];
            let is_allowed = *left > 0;
            *left -= usize::from(is_allowed);
            is_allowed
        };
        nodes.into_iter().filter(is_allowed).collect()
    }

    /// Returns the command that removes the empty nodes, as far as the budgets allow.
    fn empty_nodes(&self) -> Option<Disruption> {
        let empty = self.pool_nodes().filter(|(id, node)| self.is_disruptable(*id) && self.is_empty(*id, node));
        let nodes = self.within_budgets(DisruptionReason::Empty, empty.map(|(id, _)| id));
        (!nodes.is_empty()).then_some(Disruption { nodes, reason: Reason::Empty, replacement: None })
    }

    /// Returns whether a node has no reschedulable or placeholder pods, and may be consolidated.
    fn is_empty(&self, id: NodeId, node: &Node) -> bool {
        self.has_no_pod_to_move(node)
            && !self.cluster.karpenter.spare_on.contains(&id)
            && self.may_be_consolidated(id, node)
    }

    /// Returns whether a node has no reschedulable pod. A terminating pod counts only if it belongs to a StatefulSet.
    /// Source: kubernetes-sigs/karpenter pkg/utils/pod/scheduling.go, IsReschedulable.
    pub(crate) fn has_no_pod_to_move(&self, node: &Node) -> bool {
        node.pods().iter().all(|pod| {
            let state = &self.cluster.pods[pod.index()];
            let awaits_recreation = || {
                let set = self.model.deployments.get(state.deployment.index());
                state.object() == Object::Terminating
                    && set.is_some_and(|set| set.control.kind == WorkloadKind::StatefulSet)
            };
            state.is_daemon() || !state.is_active() && !awaits_recreation()
        })
    }

    /// Tries multi-node and then single-node consolidation, by descending savings per disruption cost.
    ///
    /// The budgets limit the candidates of the multi-node search. The single-node search tries every node of a NodePool
    /// that has any budget left. `on_rejected` is called the first time that the `Balanced` policy rejects a node.
    fn dear_nodes(&mut self, now: SimTime) -> Option<Disruption> {
        let sorted = by_ratio(self.candidates());
        let pools = self.pool_stakes();
        let within_budget =
            self.within_budgets(DisruptionReason::Underutilized, sorted.iter().map(|candidate| candidate.node));
        let multi_node: Vec<Candidate> =
            sorted.iter().copied().filter(|other| within_budget.contains(&other.node)).collect();
        let limit = multi_node.len().min(self.model.parameters.karpenter.candidates as usize);
        let command = most_together(limit, |count| {
            let candidates = &multi_node[..count];
            let command = self.consolidation(now, candidates.iter().map(|other| other.node).collect())?;
            self.refusal(candidates, &command, &pools).is_none().then_some(command)
        });
        if command.is_some() {
            return command;
        }
        let (budgets, mut forgone_savings) = (self.budgets(DisruptionReason::Underutilized), 0.0);
        for candidate in interleaved(&sorted).into_iter().filter(|other| budgets[other.group.index()] > 0) {
            let Some(command) = self.consolidation(now, vec![candidate.node]) else { continue };
            let Some((savings, score)) = self.refusal(&[candidate], &command, &pools) else { return Some(command) };
            forgone_savings = savings.max(forgone_savings);
            self.note_refusal_to_consolidate(now, candidate, (savings, score));
        }
        let counted_from = SimTime::ZERO + self.model.warm_up;
        self.cluster.karpenter.refused.would_save(now, forgone_savings, counted_from);
        None
    }

    fn candidates(&self) -> Vec<Candidate> {
        let nodes = self.pool_nodes().filter(|(id, _)| self.may_be_too_dear(*id));
        nodes.map(|(id, node)| Candidate { node: id, group: node.group, stakes: self.stakes_of(node) }).collect()
    }

    /// Returns the price and the disruption cost of a node.
    fn stakes_of(&self, node: &Node) -> Stakes {
        let pods = node.pods().iter().map(|pod| &self.cluster.pods[pod.index()]);
        let moved = pods.filter(|pod| pod.is_active() && !pod.is_daemon());
        Stakes::of(self.price_of(node.offering), moved.map(|pod| self.faults.priority_of(&self.model, pod)))
    }

    /// Returns the total costs of each NodePool, indexed by node group. All are zero unless a NodePool is `Balanced`.
    fn pool_stakes(&self) -> Vec<Stakes> {
        let mut pools = vec![NOTHING; self.cluster.groups.len()];
        if self.model.weighs_consolidation() {
            for (_, node) in self.pool_nodes() {
                let pool = &mut pools[node.group.index()];
                *pool = pool.and(self.stakes_of(node));
            }
        }
        pools
    }

    /// Returns the hourly savings and the score of a command if a `Balanced` NodePool rejects it. The savings are split
    /// among the NodePools by the price of their removed nodes.
    fn refusal(&self, moved: &[Candidate], command: &Disruption, pools: &[Stakes]) -> Option<(f64, f64)> {
        if !self.model.weighs_consolidation() {
            return None;
        }
        let all = moved.iter().fold(NOTHING, |sum, candidate| sum.and(candidate.stakes));
        let new = command.replacement.as_ref().and_then(|claim| claim.candidates.first());
        let savings = all.price - new.map_or(0.0, |new| new.price);
        let worst = pools.iter().enumerate().filter_map(|(group, pool)| {
            let group = GroupId(group as u16);
            let is_balanced = self.pool(group).is_some_and(|pool| pool.consolidation == Consolidation::Balanced);
            let removed = moved.iter().filter(|candidate| is_balanced && candidate.group == group);
            let removed = removed.map(|candidate| candidate.stakes).reduce(Stakes::and)?;
            let fraction = if all.price > 0.0 { removed.price / all.price } else { 1.0 };
            Some(score(savings * fraction, removed.disruption, *pool))
        });
        worst.min_by(f64::total_cmp).filter(|score| *score < BALANCED_THRESHOLD).map(|score| (savings, score))
    }

    fn note_refusal_to_consolidate(&mut self, now: SimTime, of: Candidate, (savings, score): (f64, f64)) {
        if !self.cluster.karpenter.refused.keeps(of.node) {
            return;
        }
        let (zone, cause) = (self.cluster.zone_of(of.node), self.cluster.scaler.scale_in.story);
        let (place, pods) = (self.zone_name(zone), counted(self.cluster.nodes[of.node.index()].pods().len(), "pod"));
        let name = self.model.autoscaler.as_ref().map_or("Karpenter", |planned| planned.name());
        let note = || {
            format!(
                "{name} does not consolidate a node in {place}: saving {savings:.4} USD per hour does not \
                 justify disrupting {pods} (Balanced score {score:.2}, threshold {BALANCED_THRESHOLD})"
            )
        };
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::KarpenterRefuses, of.node, note);
    }

    /// Returns whether a node has pods, all of them evictable, and its NodePool consolidates underutilized nodes.
    fn may_be_too_dear(&self, id: NodeId) -> bool {
        let node = &self.cluster.nodes[id.index()];
        let consolidates = self.pool(node.group).is_some_and(|pool| pool.consolidation != Consolidation::WhenEmpty);
        let is_settled = consolidates && self.may_be_consolidated(id, node);
        is_settled && self.is_disruptable(id) && !self.has_no_pod_to_move(node) && self.pods_may_leave(node)
    }

    /// Returns whether neither a PodDisruptionBudget nor `do-not-disrupt` blocks the eviction of a node's pods.
    pub(crate) fn pods_may_leave(&self, node: &Node) -> bool {
        let mut pods = node.pods().iter().filter(|pod| !self.cluster.pods[pod.index()].is_daemon());
        !self.has_do_not_disrupt_pod(node) && pods.all(|pod| !self.budget_view().refuses(ApiOp::EvictPod(*pod)))
    }

    /// Returns the command that consolidates `nodes`, if their pods fit on the other nodes plus at most one cheaper
    /// node.
    fn consolidation(&mut self, now: SimTime, nodes: Vec<NodeId>) -> Option<Disruption> {
        let price = nodes.iter().map(|node| self.price_of(self.cluster.nodes[node.index()].offering)).sum();
        let mut claims = self.claims_without(now, &nodes, price)?;
        let replacement = claims.pop();
        if !claims.is_empty() {
            return None;
        }
        let replacement = match replacement {
            Some(claim) => Some(self.cheaper_than(&nodes, claim)?),
            None => None,
        };
        Some(Disruption { nodes, reason: Reason::Underutilized, replacement })
    }

    /// Calls `inspect` with the pods of the nodes that are already being disrupted moved onto free capacity. Their pods
    /// that do not fit have in-flight nodes.
    fn beside_those_that_go<T>(&mut self, inspect: impl FnOnce(&mut World) -> T) -> T {
        let going = self.cluster.karpenter.going();
        self.think_without(&going, |world, _| inspect(world))
    }

    /// Returns the NodeClaims needed to replace `nodes`, or `None` if some of their pods would fit nowhere.
    pub(crate) fn claims_in_place_of(&mut self, now: SimTime, nodes: &[NodeId]) -> Option<Vec<NodeClaim>> {
        self.beside_those_that_go(|world| world.claims_without(now, nodes, f64::INFINITY))
    }

    /// Simulates removing `nodes`, and returns the NodeClaims that their pods and the capacity buffers would need.
    /// Considers only offerings cheaper than `max_price`, which skips most types.
    fn claims_without(&mut self, now: SimTime, nodes: &[NodeId], max_price: f64) -> Option<Vec<NodeClaim>> {
        let (plan, mut removed) = (self.model.clone(), self.cluster.karpenter.going());
        removed.extend(nodes);
        self.think_without(nodes, |world, unplaced| {
            let is_available = |offering, zone| world.may_launch(now, offering, zone);
            let placeholders = world.cluster.spare_without(&removed, &plan, is_available);
            if unplaced.is_empty() && placeholders.is_empty() {
                return Some(Vec::new());
            }
            // Placeholder pods that fit nowhere do not block the command, so the price filter must not hide their node.
            // Source: kubernetes-sigs/karpenter pkg/controllers/disruption/helpers.go, SimulateScheduling.
            let is_any_price = max_price.is_infinite() || !placeholders.is_empty();
            let is_cheaper = |offering| is_any_price || world.price_of(offering) < max_price;
            let is_eligible = |offering| is_cheaper(offering) && world.may_be_had(now, offering);
            let mut pools = world.cluster.node_pools(&plan, is_eligible);
            if pools.iter().all(|pool| pool.candidates.is_empty()) && !unplaced.is_empty() {
                return None;
            }
            let required: u32 = unplaced.iter().map(|demand| demand.pods).sum();
            let mut demands = world.cluster.by_zone(unplaced, &plan, is_available);
            let first_buffer = demands.len();
            demands.extend(placeholders);
            let claims = world.cluster.pack(&demands, &mut pools, &plan, is_available);
            let placed: u32 = claims.iter().flat_map(|claim| &claim.pods[..first_buffer]).sum();
            (placed == required).then_some(claims)
        })
    }

    /// Returns the price of an offering in US dollars per hour.
    fn price_of(&self, offering: OfferingId) -> f64 {
        self.cluster.karpenter.prices[offering.index()]
    }

    /// Restricts a NodeClaim to the offerings that are cheaper than `nodes` together.
    fn cheaper_than(&self, nodes: &[NodeId], claim: NodeClaim) -> Option<NodeClaim> {
        let priced = |offering: OfferingId| {
            let price = self.price_of(offering);
            let offering = self.model.cluster.offering(offering);
            Priced { instance_type: &offering.instance_type, spot: offering.spot, price }
        };
        let replaced: Vec<Priced> =
            nodes.iter().map(|node| priced(self.cluster.nodes[node.index()].offering)).collect();
        claim.cheaper_than(&replaced, priced, &self.model.parameters.karpenter)
    }

    /// Validates the pending command and executes it: for the nodes that are still empty, or for all underutilized
    /// nodes or none. The next search follows immediately, while the nodes drain.
    pub(crate) fn disrupt(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(command) = self.cluster.karpenter.disruption.take() else { return };
        if !self.autoscaler_acts(now, Scaler::Karpenter) {
            return;
        }
        let cause = self.cluster.scaler.scale_in.story;
        self.see_who_rests(now);
        match command.reason {
            Reason::Empty => {
                let is_empty = |node: &NodeId| self.is_empty(*node, &self.cluster.nodes[node.index()]);
                let valid = command.nodes.into_iter().filter(|node| self.is_disruptable(*node) && is_empty(node));
                let valid = self.within_budgets(DisruptionReason::Empty, valid);
                if valid.is_empty() {
                    return;
                }
                for node in valid {
                    self.karpenter_ends(now, node, (EventKind::KarpenterRemovesEmpty, cause), calendar);
                }
            }
            Reason::Underutilized if self.is_still_right(now, &command) => {
                let why = match command.replacement {
                    Some(_) => EventKind::KarpenterReplacesUnderutilized,
                    None => EventKind::KarpenterRemovesUnderutilized,
                };
                self.replace(now, command.nodes, command.replacement.as_slice(), (why, cause), calendar);
            }
            Reason::Underutilized => return,
        }
        self.look_for_disruption(now, calendar);
    }

    /// Returns whether a consolidation command is still valid, with the same replacement.
    fn is_still_right(&mut self, now: SimTime, command: &Disruption) -> bool {
        let valid = command.nodes.iter().copied().filter(|node| self.may_be_too_dear(*node));
        if self.within_budgets(DisruptionReason::Underutilized, valid).len() < command.nodes.len() {
            return false;
        }
        let repeated = self.beside_those_that_go(|world| world.consolidation(now, command.nodes.clone()));
        match (repeated.map(|repeated| repeated.replacement), &command.replacement) {
            (Some(None), None) => true,
            (Some(Some(repeated)), Some(claim)) => {
                claim.candidates.iter().all(|other| repeated.candidates.contains(other))
            }
            _ => false,
        }
    }

    /// Launches the replacements and taints the old nodes, which are drained once the replacements are ready. If a
    /// launch fails, the old nodes stay.
    pub(crate) fn replace(
        &mut self,
        now: SimTime,
        old: Vec<NodeId>,
        claims: &[NodeClaim],
        why: (EventKind, Cause),
        calendar: &mut Calendar,
    ) {
        let mut new = Vec::new();
        for (nth, claim) in (0..).zip(claims) {
            let entity = 1 << 48 | nth << 32 | u64::from(old[0].0);
            let Some(node) = self.launch_replacement(now, claim, (entity, why.1), calendar) else { return };
            new.push(node);
        }
        if new.is_empty() {
            return old.into_iter().for_each(|node| self.karpenter_ends(now, node, why, calendar));
        }
        for node in &old {
            self.cordon_for_removal(now, *node, self.cluster.nodes[node.index()].story, calendar);
        }
        self.cluster.karpenter.replacements.push(Replacement { new, old, why: (why.0.name(), why.1) });
    }

    /// Drains the nodes whose replacements are schedulable. If a replacement was terminated, uncordons them instead.
    pub(crate) fn replacements_go_on(&mut self, now: SimTime, calendar: &mut Calendar) {
        for replacement in std::mem::take(&mut self.cluster.karpenter.replacements) {
            let Replacement { new, old, why } = &replacement;
            let is_gone = |node: &NodeId| self.cluster.nodes[node.index()].instance() == Instance::Terminated;
            let remaining: Vec<NodeId> = old.iter().copied().filter(|node| !is_gone(node)).collect();
            if new.iter().any(is_gone) {
                for node in remaining {
                    self.order(now, ApiOp::UncordonNode(node), self.cluster.nodes[node.index()].story, calendar);
                }
            } else if new.iter().all(|node| self.cluster.nodes[node.index()].is_schedulable()) {
                let kind = EventKind::from_name(why.0).expect("a replacement stores the name of a kind");
                remaining.into_iter().for_each(|node| self.karpenter_ends(now, node, (kind, why.1), calendar));
            } else {
                self.cluster.karpenter.replacements.push(replacement);
            }
        }
    }
}
