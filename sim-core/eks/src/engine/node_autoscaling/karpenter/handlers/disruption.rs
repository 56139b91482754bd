//! Nodes that Karpenter takes away of its own will, as far as the budgets of their NodePools let it:
//!
//! ```text
//! Looks -> nodes are empty, else nodes have drifted (drift.rs), else several can go together, else one can:
//!     their pods have room elsewhere, or all that have none on one cheaper node
//!     -> Validates: still so? -> the cheaper node is launched, the old ones take no new pods -> it looks again at once
//!     -> Ready -> karpenter.rs: their pods are evicted -> terminated
//! ```
//!
//! Left out: the time that a look takes, which upstream ends after a minute for several nodes and after three for one, and
//! minimum values of requirements.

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
    /// Karpenter looks for nodes that are not needed, have drifted, or cost more than they have to; for the last ones unless
    /// nothing has changed since it found none. Nodes that pods still come to are nominated for them upstream, and left
    /// alone; pods that no NodePool can take keep nothing.
    pub(crate) fn look_for_disruption(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.cluster.karpenter.disruption.is_some() {
            return;
        }
        self.forget_placed_pods();
        let waiting: u32 = self.demands(now, SimDuration::ZERO).iter().map(|demand| demand.pods).sum();
        let pods_come = waiting > self.cluster.karpenter.homeless;
        self.see_who_rests(now);
        if let Some(found) = self.empty_nodes().filter(|_| !pods_come) {
            return self.await_validation(now, found, calendar);
        }
        self.replace_drifted(now, calendar);
        let state = Settled {
            turns: self.cluster.placement.turns(),
            budgets: self.budgets(DisruptionReason::Underutilized),
            restless: self.cluster.karpenter.restless.len(),
        };
        let valid = self.model.parameters.karpenter.settled_time;
        if pods_come || self.cluster.karpenter.is_settled(now, &state, valid) {
            return;
        }
        match self.beside_those_that_go(|world| world.dear_nodes(now)) {
            Some(found) => self.await_validation(now, found, calendar),
            None => self.cluster.karpenter.settled = Some((state, now)),
        }
    }

    fn await_validation(&mut self, now: SimTime, found: Disruption, calendar: &mut Calendar) {
        let validated = now + self.model.parameters.karpenter.validation_time;
        self.cluster.karpenter.disruption = Some(found);
        calendar.schedule(validated, Event::Karpenter(KarpenterStep::Validates));
    }

    /// Nodes to which pods came, or from which they went, less than the `consolidateAfter` of their NodePool ago; and those
    /// that have room for the pods of nodes that are drained.
    fn see_who_rests(&mut self, now: SimTime) {
        let mut quiet = std::mem::take(&mut self.cluster.karpenter.quiet);
        let mut restless = self.nominated_nodes();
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
            if time > SimDuration::ZERO && !quiet.is_quiet(now, id, pods(), time) {
                restless.push(id);
            }
        }
        quiet.has_looked();
        self.cluster.karpenter.quiet = quiet;
        self.cluster.karpenter.restless = restless;
    }

    /// The nodes that the pods of those that go would come to.
    fn nominated_nodes(&mut self) -> Vec<NodeId> {
        if self.cluster.karpenter.going().is_empty() {
            return Vec::new();
        }
        let places = |world: &World| -> Vec<(NodeId, i64)> {
            world.pool_nodes().map(|(id, _)| (id, world.cluster.placement.free_on(id)[3])).collect()
        };
        let before = places(self);
        let after = self.beside_those_that_go(|world| places(world));
        let takes = before.iter().zip(&after).filter(|((_, before), (_, after))| after < before);
        takes.map(|((node, _), _)| *node).collect()
    }

    /// Whether Karpenter may take a node away as far as the node itself goes.
    pub(crate) fn is_disruptable(&self, id: NodeId) -> bool {
        let node = &self.cluster.nodes[id.index()];
        let karpenter = &self.cluster.karpenter;
        let lives = node.instance() != Instance::Terminated && node.ready() == Some(Ready::True);
        let is_free = !karpenter.replaces(id) && !karpenter.is_leaving(id) && self.heeded_shift() != Some(node.zone);
        let is_protected = || {
            self.observed_node(id).is_some_and(|observed| observed.do_not_disrupt)
                || self.model.pool_settings(node.group).is_some_and(|settings| settings.do_not_disrupt)
        };
        lives && node.is_schedulable() && is_free && self.is_of_pool(node.group) && !is_protected()
    }

    /// Whether a node may be consolidated, as far as its pool and the annotations of its pods go.
    fn may_be_consolidated(&self, id: NodeId, node: &Node) -> bool {
        let is_static = self.model.static_size(node.group).is_some();
        !is_static && !self.cluster.karpenter.restless.contains(&id) && !self.has_do_not_disrupt_pod(node)
    }

    /// Whether a running pod of a node, a DaemonSet's included, has `karpenter.sh/do-not-disrupt`: `ValidatePodsDisruptable`.
    fn has_do_not_disrupt_pod(&self, node: &Node) -> bool {
        let blocks =
            |pod: &PodId| self.disruption_rules_of(*pod).do_not_disrupt && self.cluster.pods[pod.index()].is_active();
        node.pods().iter().any(blocks)
    }

    /// Nodes of a pool that its budget lets go now. Nodes that have not been Ready yet count for nothing.
    fn may_go(&self, group: GroupId, reason: DisruptionReason) -> usize {
        let Some(pool) = self.pool(group) else { return 0 };
        let own = || self.pool_nodes().filter(|(_, node)| node.group == group && node.has_been_ready());
        let karpenter = &self.cluster.karpenter;
        let goes = |id: NodeId| karpenter.is_leaving(id) || karpenter.gives_way(id);
        let out = own().filter(|(id, node)| !node.is_schedulable() || goes(*id));
        let nodes = own().count() as f64;
        // Rounds up, but 10 % of 70 nodes must not become 8 by a floating-point error.
        let share_of = |share: f64| (share * nodes - 1e-9).ceil() as usize;
        let listed = self.model.pool_settings(group).into_iter().flat_map(|settings| &settings.budgets);
        let listed = listed.filter(|budget| budget.reasons.is_empty() || budget.reasons.contains(&reason));
        let allowed = listed.map(|budget| match budget.nodes {
            Amount::Pods(count) => count as usize,
            Amount::Share(share) => share_of(share),
        });
        allowed.fold(share_of(pool.budget), usize::min).saturating_sub(out.count())
    }

    /// By node group: nodes that may go now for this reason.
    pub(crate) fn budgets(&self, reason: DisruptionReason) -> Vec<usize> {
        (0..self.cluster.groups.len() as u16).map(|group| self.may_go(GroupId(group), reason)).collect()
    }

    /// As many of these nodes as the budgets of their pools let go, the first ones first.
    fn within_budgets(&self, reason: DisruptionReason, nodes: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
        let mut left = self.budgets(reason);
        let goes = |node: &NodeId| {
            let left = &mut left[self.cluster.nodes[node.index()].group.index()];
            let goes = *left > 0;
            *left -= usize::from(goes);
            goes
        };
        nodes.into_iter().filter(goes).collect()
    }

    /// Nodes without pods, as many as the budgets let go.
    fn empty_nodes(&self) -> Option<Disruption> {
        let empty = self.pool_nodes().filter(|(id, node)| self.is_disruptable(*id) && self.is_empty(*id, node));
        let nodes = self.within_budgets(DisruptionReason::Empty, empty.map(|(id, _)| id));
        (!nodes.is_empty()).then_some(Disruption { nodes, reason: Reason::Empty, replacement: None })
    }

    /// Whether a node has neither pods nor room that is kept for some, and has been so for long enough.
    fn is_empty(&self, id: NodeId, node: &Node) -> bool {
        self.has_no_pod_to_move(node)
            && !self.cluster.karpenter.spare_on.contains(&id)
            && self.may_be_consolidated(id, node)
    }

    /// Whether no pod of a node needs another one: those that end already do not, unless a StatefulSet waits for their end.
    /// Source: kubernetes-sigs/karpenter pkg/utils/pod/scheduling.go, IsReschedulable.
    pub(crate) fn has_no_pod_to_move(&self, node: &Node) -> bool {
        node.pods().iter().all(|pod| {
            let state = &self.cluster.pods[pod.index()];
            let returns = || {
                let set = self.model.deployments.get(state.deployment.index());
                state.object() == Object::Terminating
                    && set.is_some_and(|set| set.control.kind == WorkloadKind::StatefulSet)
            };
            state.is_daemon() || !state.is_active() && !returns()
        })
    }

    /// Several nodes that can go together, or else one that can: those that save most for each disturbance are tried first.
    /// The budgets bound how many go together; one by one every node of a pool is tried that may lose one.
    fn dear_nodes(&mut self, now: SimTime) -> Option<Disruption> {
        let sorted = by_ratio(self.candidates());
        let pools = self.pool_stakes();
        let cut = self.within_budgets(DisruptionReason::Underutilized, sorted.iter().map(|candidate| candidate.node));
        let together: Vec<Candidate> = sorted.iter().copied().filter(|each| cut.contains(&each.node)).collect();
        let most = together.len().min(self.model.parameters.karpenter.candidates as usize);
        let found = most_together(most, |count| {
            let candidates = &together[..count];
            let found = self.consolidation(now, candidates.iter().map(|each| each.node).collect())?;
            self.refusal(candidates, &found, &pools).is_none().then_some(found)
        });
        if found.is_some() {
            return found;
        }
        let (budgets, mut unsaved) = (self.budgets(DisruptionReason::Underutilized), 0.0);
        for candidate in interleaved(&sorted).into_iter().filter(|each| budgets[each.group.index()] > 0) {
            let Some(found) = self.consolidation(now, vec![candidate.node]) else { continue };
            let Some((savings, score)) = self.refusal(&[candidate], &found, &pools) else { return Some(found) };
            unsaved = savings.max(unsaved);
            self.note_refusal_to_consolidate(now, candidate, (savings, score));
        }
        let counted_from = SimTime::ZERO + self.model.warm_up;
        self.cluster.karpenter.refused.would_save(now, unsaved, counted_from);
        None
    }

    fn candidates(&self) -> Vec<Candidate> {
        let dear = self.pool_nodes().filter(|(id, _)| self.may_be_too_dear(*id));
        dear.map(|(id, node)| Candidate { node: id, group: node.group, stakes: self.stakes_of(node) }).collect()
    }

    /// What a node costs, and what it would disturb if it went.
    fn stakes_of(&self, node: &Node) -> Stakes {
        let pods = node.pods().iter().map(|pod| &self.cluster.pods[pod.index()]);
        let moved = pods.filter(|pod| pod.is_active() && !pod.is_daemon());
        Stakes::of(self.price_of(node.offering), moved.map(|pod| self.admitted_priority(pod)))
    }

    /// All nodes of each NodePool together, by node group; nothing where no pool is weighed.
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

    /// What a move would save in an hour and its score, if a NodePool that loses nodes by it finds that too little. Of what
    /// is saved each has its share by the price of its nodes.
    fn refusal(&self, moved: &[Candidate], found: &Disruption, pools: &[Stakes]) -> Option<(f64, f64)> {
        if !self.model.weighs_consolidation() {
            return None;
        }
        let all = moved.iter().fold(NOTHING, |sum, candidate| sum.and(candidate.stakes));
        let new = found.replacement.as_ref().and_then(|claim| claim.candidates.first());
        let savings = all.price - new.map_or(0.0, |new| new.price);
        let worst = pools.iter().enumerate().filter_map(|(group, pool)| {
            let group = GroupId(group as u16);
            let is_weighed = self.pool(group).is_some_and(|pool| pool.consolidation == Consolidation::Balanced);
            let own = moved.iter().filter(|candidate| is_weighed && candidate.group == group);
            let own = own.map(|candidate| candidate.stakes).reduce(Stakes::and)?;
            let share = if all.price > 0.0 { own.price / all.price } else { 1.0 };
            Some(score(savings * share, own.disruption, *pool))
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

    /// Whether a node has pods, all of which may leave it now, and its pool lets it go because of what it costs.
    fn may_be_too_dear(&self, id: NodeId) -> bool {
        let node = &self.cluster.nodes[id.index()];
        let consolidates = self.pool(node.group).is_some_and(|pool| pool.consolidation != Consolidation::WhenEmpty);
        let rests = consolidates && self.may_be_consolidated(id, node);
        rests && self.is_disruptable(id) && !self.has_no_pod_to_move(node) && self.pods_may_leave(node)
    }

    /// Whether neither a PodDisruptionBudget nor `do-not-disrupt` keeps a pod on a node.
    pub(crate) fn pods_may_leave(&self, node: &Node) -> bool {
        let mut pods = node.pods().iter().filter(|pod| !self.cluster.pods[pod.index()].is_daemon());
        !self.has_do_not_disrupt_pod(node) && pods.all(|pod| !self.budget_refuses(ApiOp::EvictPod(*pod)))
    }

    /// What is gained if these nodes go together: their pods have room elsewhere, or all that have none on one cheaper node.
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

    /// Those that go already come first: what is free is for their pods, and what these lack is on its way.
    fn beside_those_that_go<T>(&mut self, see: impl FnOnce(&mut World) -> T) -> T {
        let going = self.cluster.karpenter.going();
        self.think_without(&going, |world, _| see(world))
    }

    /// The nodes that would have to come if these went together beside those that go already; `None` if some of their pods
    /// would find no room at all.
    pub(crate) fn claims_in_place_of(&mut self, now: SimTime, nodes: &[NodeId]) -> Option<Vec<NodeClaim>> {
        self.beside_those_that_go(|world| world.claims_without(now, nodes, f64::INFINITY))
    }

    /// The nodes that would have to come without these, each cheaper than that: it spares the look at most types. The room
    /// that capacity buffers keep must be there in the end as well.
    fn claims_without(&mut self, now: SimTime, nodes: &[NodeId], below: f64) -> Option<Vec<NodeClaim>> {
        let (plan, mut out) = (self.model.clone(), self.cluster.karpenter.going());
        out.extend(nodes);
        self.think_without(nodes, |world, homeless| {
            let is_had = |offering, zone| world.may_launch(now, offering, zone);
            let spare = world.cluster.spare_without(&out, &plan, is_had);
            if homeless.is_empty() && spare.is_empty() {
                return Some(Vec::new());
            }
            // Buffer pods that find no node veto nothing, so the price must not hide the node that they would get.
            // Source: kubernetes-sigs/karpenter pkg/controllers/disruption/helpers.go, SimulateScheduling.
            let is_any_price = below.is_infinite() || !spare.is_empty();
            let is_cheaper = |offering| is_any_price || world.price_of(offering) < below;
            let is_open = |offering| is_cheaper(offering) && world.may_be_had(now, offering);
            let mut pools = world.cluster.node_pools(&plan, is_open);
            if pools.iter().all(|pool| pool.candidates.is_empty()) && !homeless.is_empty() {
                return None;
            }
            let wanted: u32 = homeless.iter().map(|demand| demand.pods).sum();
            let mut demands = world.cluster.by_zone(homeless, &plan, is_had);
            let own = demands.len();
            demands.extend(spare);
            let claims = world.cluster.pack(&demands, &mut pools, &plan, is_had);
            let placed: u32 = claims.iter().flat_map(|claim| &claim.pods[..own]).sum();
            (placed == wanted).then_some(claims)
        })
    }

    /// US dollars an hour of an offering.
    fn price_of(&self, offering: OfferingId) -> f64 {
        self.cluster.karpenter.prices[offering.index()]
    }

    /// What is left of a claim if its node must cost less than all that go for it.
    fn cheaper_than(&self, nodes: &[NodeId], claim: NodeClaim) -> Option<NodeClaim> {
        let priced = |offering: OfferingId| {
            let price = self.price_of(offering);
            let offering = self.model.cluster.offering(offering);
            Priced { instance_type: &offering.instance_type, spot: offering.spot, price }
        };
        let going: Vec<Priced> = nodes.iter().map(|node| priced(self.cluster.nodes[node.index()].offering)).collect();
        claim.cheaper_than(&going, priced, &self.model.parameters.karpenter)
    }

    /// What was found to disrupt is done if it is still right: of empty nodes those that still are, of others all or none.
    /// After that the next look follows at once, while the nodes are drained.
    pub(crate) fn disrupt(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(found) = self.cluster.karpenter.disruption.take() else { return };
        if !self.autoscaler_acts(now, Scaler::Karpenter) {
            return;
        }
        let story = self.cluster.scaler.scale_in.story;
        self.see_who_rests(now);
        match found.reason {
            Reason::Empty => {
                let is_empty = |node: &NodeId| self.is_empty(*node, &self.cluster.nodes[node.index()]);
                let still = found.nodes.into_iter().filter(|node| self.is_disruptable(*node) && is_empty(node));
                let still = self.within_budgets(DisruptionReason::Empty, still);
                if still.is_empty() {
                    return;
                }
                for node in still {
                    self.karpenter_ends(now, node, (EventKind::KarpenterRemovesEmpty, story), calendar);
                }
            }
            Reason::Underutilized if self.is_still_right(now, &found) => {
                let why = match found.replacement {
                    Some(_) => EventKind::KarpenterReplacesUnderutilized,
                    None => EventKind::KarpenterRemovesUnderutilized,
                };
                self.replace(now, found.nodes, found.replacement.as_slice(), (why, story), calendar);
            }
            Reason::Underutilized => return,
        }
        self.look_for_disruption(now, calendar);
    }

    /// Whether nodes that were found too dear would be found so again, with the same in their place.
    fn is_still_right(&mut self, now: SimTime, found: &Disruption) -> bool {
        let still = found.nodes.iter().copied().filter(|node| self.may_be_too_dear(*node));
        if self.within_budgets(DisruptionReason::Underutilized, still).len() < found.nodes.len() {
            return false;
        }
        let again = self.beside_those_that_go(|world| world.consolidation(now, found.nodes.clone()));
        match (again.map(|again| again.replacement), &found.replacement) {
            (Some(None), None) => true,
            (Some(Some(again)), Some(claim)) => claim.candidates.iter().all(|each| again.candidates.contains(each)),
            _ => false,
        }
    }

    /// Nodes go, once those have come that take their place. Until then they take no new pods; where one of those is not
    /// to be had, they stay.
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
            let lot = 1 << 48 | nth << 32 | u64::from(old[0].0);
            let Some(node) = self.launch_replacement(now, claim, (lot, why.1), calendar) else { return };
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

    /// Nodes go whose replacements take pods. If one of these has failed, they take pods again.
    pub(crate) fn replacements_go_on(&mut self, now: SimTime, calendar: &mut Calendar) {
        for replacement in std::mem::take(&mut self.cluster.karpenter.replacements) {
            let Replacement { new, old, why } = &replacement;
            let is_gone = |node: &NodeId| self.cluster.nodes[node.index()].instance() == Instance::Terminated;
            let left: Vec<NodeId> = old.iter().copied().filter(|node| !is_gone(node)).collect();
            if new.iter().any(is_gone) {
                for node in left {
                    self.order(now, ApiOp::UncordonNode(node), self.cluster.nodes[node.index()].story, calendar);
                }
            } else if new.iter().all(|node| self.cluster.nodes[node.index()].is_schedulable()) {
                let kind = EventKind::from_name(why.0).expect("a replacement stores the name of a kind");
                left.into_iter().for_each(|node| self.karpenter_ends(now, node, (kind, why.1), calendar));
            } else {
                self.cluster.karpenter.replacements.push(replacement);
            }
        }
    }
}
