//! Karpenter's provisioning:
//!
//! ```text
//! unschedulable pod -> batch: 1 s idle, 10 s at most -> existing and in-flight nodes absorb some pods
//!     -> the rest are packed onto NodeClaims -> CreateFleet launches the cheapest available offering -> Ready
//! no offering is available, or a limit is reached -> retried after 10 s
//! ```

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Launch, Node, Ready};
use crate::engine::event::steps::{InstanceStep, KarpenterStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::metrics::timeline::Involved;
use crate::engine::node_autoscaling::autoscaler::{Demand, Scaler};
use crate::engine::node_autoscaling::karpenter::provisioner::NodeClaim;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId, OfferingId};
use crate::plan::{NodePool, ZoneId};
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const LAUNCH: Purpose = Purpose::new("karpenter/launch");
const ZONE: Purpose = Purpose::new("karpenter/zone");
const PHASE: Purpose = Purpose::new("karpenter/phase");

/// The result of a `CreateFleet` call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    Launched(NodeId),
    NotToBeHad,
    Throttled,
}

impl World {
    /// Starts each periodic controller at a random phase.
    pub(crate) fn karpenter_begins(&mut self, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.karpenter;
        let timers = [
            (KarpenterStep::Looks, parameters.disruption_interval, true),
            (KarpenterStep::ChecksInstances, parameters.status_check_interval, true),
            (KarpenterStep::SizesBuffers, parameters.buffer_interval, !self.model.capacity_buffers.is_empty()),
        ];
        for (ordinal, (step, period, _)) in (0..).zip(timers).filter(|(_, (_, _, is_enabled))| *is_enabled) {
            let phase = self.key.draw(PHASE, ordinal, 0).uniform();
            calendar.schedule(SimTime::ZERO + period.scaled(phase), Event::Karpenter(step));
        }
        self.fleet_has_an_age();
    }

    /// Opens or extends the provisioning batch.
    pub(crate) fn karpenter_hears(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.cluster.karpenter.hears(now) {
            self.await_batch(calendar);
        }
    }

    fn await_batch(&self, calendar: &mut Calendar) {
        if let Some(at) = self.cluster.karpenter.batch_ends(&self.model.parameters.karpenter) {
            calendar.schedule(at, Event::Karpenter(KarpenterStep::Batched));
        }
    }

    /// Handles an event of Karpenter.
    #[cold]
    pub(crate) fn karpenter(&mut self, now: SimTime, step: KarpenterStep, calendar: &mut Calendar) {
        match step {
            KarpenterStep::Batched => match self.cluster.karpenter.batch_ends(&self.model.parameters.karpenter) {
                Some(at) if at > now => self.await_batch(calendar),
                Some(_) => self.provision(now, calendar),
                None => {}
            },
            KarpenterStep::Requeued => {
                self.cluster.karpenter.looks_again = false;
                self.forget_placed_pods();
                if !self.cluster.autoscaler.unschedulable.is_empty() || !self.cluster.karpenter.leaving.is_empty() {
                    self.karpenter_hears(now, calendar);
                }
            }
            KarpenterStep::Looks => {
                let next = now + self.model.parameters.karpenter.disruption_interval;
                calendar.schedule(next, Event::Karpenter(step));
                if self.autoscaler_acts(now, Scaler::Karpenter) {
                    self.end_nodes_that_do_not_join(now, calendar);
                    self.repair_nodes(now, calendar);
                    self.end_old_nodes(now, calendar);
                    self.end_patience(now, calendar);
                    self.replacements_go_on(now, calendar);
                    self.keep_static_pools(now, calendar);
                    self.look_for_disruption(now, calendar);
                }
            }
            KarpenterStep::Validates => self.disrupt(now, calendar),
            KarpenterStep::FindsAmi => self.ami_is_found(now, None, self.cluster.karpenter.newest_ami.1),
            KarpenterStep::ChecksInstances => self.check_instances(now, calendar),
            KarpenterStep::HearsOfShift => self.cluster.karpenter.shifted = self.cluster.shift.away(),
            KarpenterStep::SizesBuffers => self.size_buffers(now, calendar),
        }
    }

    /// Closes the batch and provisions nodes for its pods.
    fn provision(&mut self, now: SimTime, calendar: &mut Calendar) {
        let number = self.cluster.karpenter.provisions();
        self.cluster.karpenter.forgets(now);
        self.forget_placed_pods();
        let is_idle = self.cluster.autoscaler.unschedulable.is_empty() && self.cluster.karpenter.leaving.is_empty();
        if is_idle && self.model.capacity_buffers.is_empty() {
            return;
        }
        if !is_idle && !std::mem::replace(&mut self.cluster.karpenter.looks_again, true) {
            let next = now + self.model.parameters.karpenter.requeue;
            calendar.schedule(next, Event::Karpenter(KarpenterStep::Requeued));
        }
        if self.autoscaler_acts(now, Scaler::Karpenter) {
            self.launch_for_pods(now, number, calendar);
        }
    }

    /// Launches nodes for the pending pods and the capacity buffers.
    fn launch_for_pods(&mut self, now: SimTime, number: u64, calendar: &mut Calendar) {
        let plan = self.model.clone();
        let mut waiting = self.demands(now, SimDuration::ZERO);
        self.pods_on_leaving_nodes().for_each(|pod| self.demand_of(pod).join(&mut waiting));
        let is_had = |offering, zone| self.may_launch(now, offering, zone);
        let mut demands = self.cluster.by_zone(waiting.clone(), &plan, is_had);
        let own = demands.len();
        let count = |demands: &[Demand]| demands.iter().map(|demand| demand.pods).sum::<u32>();
        let homeless = count(&waiting) - count(&demands);
        demands.extend(self.cluster.by_zone(self.cluster.spare_demands(&plan), &plan, is_had));
        let spare_on = self.cluster.absorb_by_nodes(&mut demands, own, &[], &plan);
        let claims = if count(&demands) == 0 {
            Vec::new()
        } else {
            let mut pools = self.cluster.node_pools(&plan, |offering| self.may_be_had(now, offering));
            self.cluster.pack(&demands, &mut pools, &plan, is_had)
        };
        let helped: Vec<u32> = (0..demands.len()).map(|at| claims.iter().map(|claim| claim.pods[at]).sum()).collect();
        let placed: u32 = helped[..own].iter().sum();
        self.cluster.karpenter.spare_on = spare_on;
        self.cluster.karpenter.homeless = homeless + count(&demands[..own]) - placed;
        if self.cluster.karpenter.homeless == 0 && claims.is_empty() {
            return;
        }
        let first = self.cluster.autoscaler.unschedulable.first().map(|(_, pod, _)| *pod);
        let cause = first.and_then(|pod| self.cluster.pods[pod.index()].story);
        if claims.is_empty() {
            let note = || {
                "no NodePool can launch a node for the unschedulable pods, because of limits, \
                requirements, topology spread or unavailable instance types"
            };
            self.metrics
                .timeline
                .record(now, Weight::Step, cause, EventKind::KarpenterCannot, (), || note().to_owned());
            return;
        }
        let event = self.note_provisioning(now, (number, cause), claims.len(), (placed, helped[own..].iter().sum()));
        for (nth, claim) in (0..).zip(&claims) {
            let lot = number << 16 | nth;
            if self.launch_claim(now, claim, (lot, event.or(cause)), calendar) == Answer::Throttled {
                break;
            }
        }
        let of = |demand: &Demand| {
            let parts = demands[..own].iter().zip(&helped);
            let own = parts.filter(|(part, _)| {
                part.workload == demand.workload && (demand.zone.is_none() || part.zone == demand.zone)
            });
            own.map(|(_, pods)| pods).sum()
        };
        self.count_ordered(now, &waiting, &waiting.iter().map(of).collect::<Vec<u32>>());
    }

    fn note_provisioning(
        &mut self,
        now: SimTime,
        (number, cause): (u64, Cause),
        nodes: usize,
        (pods, spare): (u32, u32),
    ) -> Cause {
        let name = self.model.autoscaler.as_ref().map_or("Karpenter", |config| config.name());
        let unschedulable = || counted(pods as usize, "unschedulable pod");
        let what = match (pods, spare) {
            (_, 0) => format!("for {}", unschedulable()),
            (0, _) => format!("for {} in capacity buffers", counted(spare as usize, "pod")),
            _ => format!("for {} and {spare} more in capacity buffers", unschedulable()),
        };
        let note = || format!("{name} requests {} from EC2 {what}", counted(nodes, "node"));
        self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::KarpenterProvisions, number, note)
    }

    /// Returns whether an offering may be launched in any of its NodePool's zones.
    pub(crate) fn may_be_had(&self, now: SimTime, offering: OfferingId) -> bool {
        let cluster = &self.model.cluster;
        let zones = &cluster.node_groups[cluster.group_of(offering)].zones;
        zones.iter().any(|zone| self.may_launch(now, offering, *zone))
    }

    /// Returns whether an offering may be launched in a zone: it is not marked as unavailable there, and no zonal shift
    /// avoids the zone.
    pub(crate) fn may_launch(&self, now: SimTime, offering: OfferingId, zone: ZoneId) -> bool {
        self.heeded_shift() != Some(zone) && self.cluster.karpenter.may_ask(now, offering, zone)
    }

    /// Returns the zone that Karpenter avoids because of a zonal shift.
    pub(crate) fn heeded_shift(&self) -> Option<ZoneId> {
        let is_enabled = self.model.parameters.karpenter.zonal_shift || self.model.has_auto_mode();
        self.cluster.karpenter.shifted.filter(|_| is_enabled)
    }

    /// Calls `CreateFleet` for a NodeClaim, which launches the cheapest offering that is available in one of its zones.
    fn launch_claim(
        &mut self,
        now: SimTime,
        claim: &NodeClaim,
        (entity, cause): (u64, Cause),
        calendar: &mut Calendar,
    ) -> Answer {
        if self.cluster.run_instances.take(now).is_err() {
            let note = || "EC2 throttles CreateFleet, so the remaining launches are retried later".to_owned();
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::KarpenterThrottled, (), note);
            return Answer::Throttled;
        }
        if self.aws_call_fails(now, AwsCall::Launch, entity).is_some() {
            return Answer::Throttled;
        }
        let mut zones = claim
            .zone
            .map_or_else(|| self.model.cluster.node_groups[claim.group.index()].zones.clone(), |zone| vec![zone]);
        let offset = self.key.draw(ZONE, entity, 0).below(zones.len() as u64);
        zones.rotate_left(offset as usize);
        let until = now + self.model.parameters.karpenter.unavailable_time;
        let limit = self.model.parameters.karpenter.types_per_call as usize;
        for candidate in claim.candidates.iter().take(limit) {
            for &zone in &zones {
                if !self.may_launch(now, candidate.offering, zone) {
                    continue;
                }
                if self.ec2_capacity().lacks_offering(claim.group, zone, candidate.offering) {
                    self.cluster.karpenter.is_refused(candidate.offering, zone, until);
                    continue;
                }
                let launch = Launch { group: claim.group, offering: candidate.offering, zone };
                return Answer::Launched(self.launch_for_karpenter(now, launch, cause, calendar));
            }
        }
        let (shortage_cause, missing) = self.ec2_capacity().explain_launch_failure(claim.group, &zones);
        let name = &self.model.cluster.node_groups[claim.group.index()].name;
        let place = claim.zone.map_or("any of its zones".to_owned(), |zone| self.zone_name(zone));
        let text = format!(
            "NodePool {name} cannot launch in {place} and temporarily skips these instance types: no {missing}"
        );
        let note = self.ec2_capacity().launch_failure_message(claim.group, &zones, text);
        let subject = Involved::from(claim.group);
        self.metrics.timeline.record(
            now,
            Weight::Step,
            shortage_cause.or(cause),
            EventKind::KarpenterNoCapacity,
            subject,
            || note,
        );
        Answer::NotToBeHad
    }

    pub(crate) fn launch_replacement(
        &mut self,
        now: SimTime,
        claim: &NodeClaim,
        why: (u64, Cause),
        calendar: &mut Calendar,
    ) -> Option<NodeId> {
        match self.launch_claim(now, claim, why, calendar) {
            Answer::Launched(node) => Some(node),
            Answer::NotToBeHad | Answer::Throttled => None,
        }
    }

    fn launch_for_karpenter(&mut self, now: SimTime, launch: Launch, cause: Cause, calendar: &mut Calendar) -> NodeId {
        let (name, zone) = (&self.model.cluster.offering(launch.offering).instance_type, self.zone_name(launch.zone));
        let note = || format!("{name} instance launched in {zone}");
        let subject = Involved::from(launch.zone).with_key(u64::from(launch.offering.0));
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::KarpenterLaunched, subject, note);
        let node = self.order_instance(launch, event.or(cause), false);
        self.cluster.karpenter.launched.push((now, node));
        if let Some(lifetime) = self.pool(launch.group).map(|pool| pool.expire_after) {
            self.cluster.karpenter.expires(node, now + lifetime);
        }
        let distribution = self.model.parameters.karpenter.launch_time.clone();
        self.after(now, node, &distribution, LAUNCH, InstanceStep::Launched, calendar);
        node
    }

    /// Launches or removes nodes until each static NodePool has its `replicas`. The emptiest nodes are removed first.
    fn keep_static_pools(&mut self, now: SimTime, calendar: &mut Calendar) {
        for group in (0..self.cluster.groups.len() as u16).map(GroupId) {
            let Some(size) = self.model.static_size(group) else { continue };
            let disrupting = self.cluster.karpenter.going();
            let nodes = self.pool_nodes().filter(|(id, node)| node.group == group && !disrupting.contains(id));
            let mut nodes: Vec<(usize, NodeId)> = nodes.map(|(id, node)| (node.pods().len(), id)).collect();
            for _ in nodes.len()..size as usize {
                let (claim, entity) =
                    (self.cluster.static_claim(&self.model, group), 2 << 48 | self.cluster.nodes.len() as u64);
                if self.launch_replacement(now, &claim, (entity, None), calendar).is_none() {
                    break;
                }
            }
            nodes.sort_unstable();
            for (_, node) in &nodes[..nodes.len().saturating_sub(size as usize)] {
                self.karpenter_ends(now, *node, (EventKind::KarpenterRemovesSurplus, None), calendar);
            }
        }
    }

    /// Terminates the instances that did not register in time. Their pods are retried.
    fn end_nodes_that_do_not_join(&mut self, now: SimTime, calendar: &mut Calendar) {
        let timeout = self.model.parameters.karpenter.registration_timeout;
        let nodes = &self.cluster.nodes;
        let is_unregistered = |node: NodeId| {
            nodes[node.index()].ready().is_none() && nodes[node.index()].instance() != Instance::Terminated
        };
        self.cluster.karpenter.launched.retain(|(_, node)| is_unregistered(*node));
        let late = self.cluster.karpenter.launched.iter().filter(|(at, _)| now >= *at + timeout);
        for node in late.map(|(_, node)| *node).collect::<Vec<_>>() {
            self.note_end(now, node, (EventKind::KarpenterNeverJoined, None), "it did not register in time");
            self.terminate(now, node, calendar);
        }
    }

    /// Terminates nodes that have been NotReady for too long, if node repair is enabled and most of their NodePool is
    /// healthy.
    fn repair_nodes(&mut self, now: SimTime, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.karpenter;
        if !parameters.node_repair && !self.model.has_auto_mode() {
            return;
        }
        let (after, max_fraction) = (parameters.repair_after, parameters.repair_share);
        let is_unhealthy =
            |node: &Node| node.has_been_ready() && node.ready().is_some_and(|ready| ready != Ready::True);
        let unhealthy = self.pool_nodes().filter(|(_, node)| is_unhealthy(node)).map(|(id, _)| id).collect::<Vec<_>>();
        for node in self.cluster.karpenter.ill_for(now, after, &unhealthy) {
            let group = self.cluster.nodes[node.index()].group;
            let is_in_pool = |id: &&NodeId| self.cluster.nodes[id.index()].group == group;
            let (unhealthy, all) =
                (unhealthy.iter().filter(is_in_pool).count(), self.cluster.groups[group.index()].has());
            if unhealthy as f64 <= (max_fraction * f64::from(all)).ceil() {
                self.note_end(
                    now,
                    node,
                    (EventKind::KarpenterRepairs, None),
                    "it has been NotReady for too long (node repair)",
                );
                self.karpenter_finishes(now, node, calendar);
            }
        }
    }

    /// Returns the nodes of all NodePools, except terminated ones.
    pub(crate) fn pool_nodes(&self) -> impl Iterator<Item = (NodeId, &Node)> {
        let all = (0..).map(NodeId).zip(&self.cluster.nodes);
        all.filter(|(_, node)| node.instance() != Instance::Terminated && self.is_of_pool(node.group))
    }

    /// Returns whether a group is a NodePool.
    pub(crate) fn is_of_pool(&self, group: GroupId) -> bool {
        self.pool(group).is_some()
    }

    /// Returns a group's NodePool settings, if it is a NodePool.
    pub(crate) fn pool(&self, group: GroupId) -> Option<&NodePool> {
        self.model.cluster.node_groups.get(group.index())?.pool.as_ref()
    }

    pub(crate) fn note_end(&mut self, now: SimTime, node: NodeId, (kind, cause): (EventKind, Cause), reason: &str) {
        let state = &self.cluster.nodes[node.index()];
        let (zone, cause) = (self.zone_name(state.zone), cause.or(state.story));
        let subject = Involved::from(state.zone);
        let name = self.model.autoscaler.as_ref().map_or("Karpenter", |config| config.name());
        let note = || format!("{name} removes a node in {zone}: {reason}");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, subject, note);
        self.cluster.nodes[node.index()].story = event.or(cause);
    }

    /// Taints a node and evicts its pods, in order to terminate it.
    pub(crate) fn karpenter_ends(
        &mut self,
        now: SimTime,
        node: NodeId,
        (kind, cause): (EventKind, Cause),
        calendar: &mut Calendar,
    ) {
        let is_gone = self.cluster.nodes[node.index()].instance() == Instance::Terminated;
        if is_gone || self.cluster.karpenter.is_leaving(node) {
            return;
        }
        let reason = match kind {
            EventKind::KarpenterInterrupted => "EC2 is interrupting its Spot Instance",
            EventKind::KarpenterReplacesDrifted => "it has drifted from its NodePool",
            EventKind::KarpenterRemovesEmpty => "it is empty",
            EventKind::KarpenterReplacesUnderutilized => "a cheaper node replaces it",
            EventKind::KarpenterExpired => "it has expired (expireAfter)",
            EventKind::KarpenterRemovesSurplus => "its static NodePool has more nodes than replicas",
            _ => "its pods fit on other nodes",
        };
        self.note_end(now, node, (kind, cause), reason);
        self.cordon_for_removal(now, node, self.cluster.nodes[node.index()].story, calendar);
        self.cluster.karpenter.leaving.push((node, now));
        for pod in self.cluster.nodes[node.index()].pods().to_vec() {
            // Such a pod stays until it ends by itself or the pool's `terminationGracePeriod` is over: `IsEvictable`.
            if !self.disruption_rules_of(pod).do_not_disrupt {
                self.evict(now, pod, calendar);
            }
        }
        self.karpenter_node_may_be_empty(now, node, calendar);
    }

    pub(crate) fn is_drained_by_karpenter(&self, node: NodeId) -> bool {
        self.cluster.karpenter.is_leaving(node)
    }

    /// Terminates a node that Karpenter is draining, if its last pod is gone.
    pub(crate) fn karpenter_node_may_be_empty(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let is_empty = || self.is_without_pods(&self.cluster.nodes[node.index()]);
        let can_terminate = self.heeded_shift() != Some(self.cluster.zone_of(node));
        if self.is_drained_by_karpenter(node) && can_terminate && is_empty() {
            self.cluster.scaling.node_is_removed();
            self.karpenter_finishes(now, node, calendar);
        }
    }

    /// Terminates the instance and deletes its Node. Does nothing in a zone with a zonal shift, where Karpenter retries
    /// until the shift ends.
    pub(crate) fn karpenter_finishes(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.heeded_shift() == Some(self.cluster.zone_of(node)) {
            return;
        }
        self.terminate(now, node, calendar);
        if self.cluster.node_object_exists(node) {
            self.order(now, ApiOp::DeleteNode(node), self.cluster.nodes[node.index()].story, calendar);
        }
    }

    /// Forgets a terminated instance, and records the end of the drift if it was the last drifted node.
    pub(crate) fn karpenter_loses(&mut self, now: SimTime, node: NodeId) {
        let had_drifted = self.cluster.karpenter.drifted.contains(&node);
        self.cluster.karpenter.loses(node);
        if had_drifted {
            self.drift_may_end(now, self.cluster.nodes[node.index()].story);
        }
    }
}
