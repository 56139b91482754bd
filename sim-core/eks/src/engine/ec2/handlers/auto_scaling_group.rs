//! A node group keeps its size: instance found impaired -> terminated -> launch where there are fewest -> `instance.rs`.

use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Launch, Node, Ready};
use crate::engine::ec2::auto_scaling_group::Limit;
use crate::engine::event::steps::InstanceStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::metrics::timeline::{Involved, Message};
use crate::engine::world::World;
use crate::fault::{Effect, Launches, Target};
use crate::ids::{GroupId, NodeId, OfferingId};
use crate::plan::{AwsService, ZoneId};
use crate::quantity::counted;
use crate::record::{EventKind, SUBNET_IS_FULL, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const LAUNCH: Purpose = Purpose::new("instance/launch");
const RETIRED: Purpose = Purpose::new("instance/retired");

impl World {
    /// A group gets another desired size, or other bounds.
    pub(crate) fn resize_node_group(
        &mut self,
        now: SimTime,
        index: u32,
        group: GroupId,
        (desired, min, max): (Option<u32>, Option<u32>, Option<u32>),
        calendar: &mut Calendar,
    ) {
        let state = &mut self.cluster.groups[group.index()];
        state.bound(min, max);
        let before = state.wanted();
        let desired = desired.unwrap_or(before);
        if min.or(max).is_some() && state.min().max(desired).min(state.max()) == before {
            let text = || self.faults.step(index).description.clone();
            let involved = Involved::from(group).with_key(u64::from(index));
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::GroupBounds, involved, text);
            return;
        }
        self.scale_node_group(now, group, desired, calendar);
    }

    /// A node group wants another number of instances.
    pub(crate) fn scale_node_group(&mut self, now: SimTime, group: GroupId, desired: u32, calendar: &mut Calendar) {
        self.scale_node_group_by(now, group, desired, None, calendar);
    }

    /// The same, for a reason.
    pub(crate) fn scale_node_group_by(
        &mut self,
        now: SimTime,
        group: GroupId,
        desired: u32,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let name = self.model.cluster.node_groups[group.index()].name.clone();
        let state = &mut self.cluster.groups[group.index()];
        let before = state.wanted();
        state.want(desired);
        let wanted = state.wanted();
        let subject = Involved::from(group).with_key(u64::from(wanted)).scaling_in(wanted < before);
        let note = || format!("node group {name} is scaled from {before} to {}", counted(wanted as usize, "instance"));
        let story = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::GroupScaled, subject, note);
        self.cluster.groups[group.index()].story = story;
        self.node_group(now, group, calendar);
    }

    /// A node group compares what it has with what it wants.
    #[cold]
    pub(crate) fn node_group(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        if self.is_of_pool(group) {
            return; // Karpenter knows how many it wants
        }
        self.cluster.groups[group.index()].looks();
        while self.cluster.groups[group.index()].has() < self.cluster.groups[group.index()].size() {
            let Some(zone) = self.cluster.groups[group.index()].zone_to_grow(|zone| self.lacks_capacity(group, zone))
            else {
                return self.retry_launch(now, group, calendar);
            };
            if let Err(at) = self.cluster.run_instances.take(now) {
                return self.wait_for_launch(now, group, at, calendar);
            }
            let caller = u64::from(group.0) << 32 | u64::from(self.cluster.groups[group.index()].has());
            if self.aws_call_fails(now, AwsCall::Launch, caller).is_some() {
                return self.retry_failed_call(now, group, calendar);
            }
            self.launch(now, group, zone, calendar);
        }
        self.group_is_limited(now, group, None);
        while self.cluster.groups[group.index()].has() > self.cluster.groups[group.index()].size() {
            self.retire_one(now, group, calendar);
        }
        self.zones_may_be_uneven(now, group, calendar);
    }

    /// What keeps a group from having the instances that it wants, if something does.
    fn group_is_limited(&mut self, now: SimTime, group: GroupId, limit: Option<Limit>) {
        self.cluster.groups[group.index()].limit = limit;
        for limit in [Limit::Capacity, Limit::Throttling] {
            let is_limited = self.cluster.groups.iter().any(|group| group.limit == Some(limit));
            self.cluster.scaling.limits(now, limit, is_limited);
        }
    }

    /// Whether a group can launch nothing in a zone: no power, no instances, no address; or may not.
    pub(crate) fn lacks_capacity(&self, group: GroupId, zone: ZoneId) -> bool {
        self.next_offering(group, zone).is_none()
    }

    /// The same of one of its offerings.
    pub(crate) fn lacks_offering(&self, group: GroupId, zone: ZoneId, offering: OfferingId) -> bool {
        self.keeps_out_of(group) == Some(zone)
            || !self.zones.has_power(zone)
            || self.faults.find(Target::AwsApi(AwsService::Ec2), Effect::OUTAGE).is_some()
            || self.shortages().any(|(short, _)| short.include(group, zone, self.model.cluster.offering(offering)))
            || self.quota_in_the_way(self.model.cluster.offering(offering)).is_some()
            || !self.has_address_for_node(group.index(), zone)
    }

    /// What a group launches next in a zone: the first of its offerings that is to be had there. Where it mixes On-Demand
    /// with Spot instances, only what it has too few of counts.
    fn next_offering(&self, group: GroupId, zone: ZoneId) -> Option<OfferingId> {
        let (cluster, planned) = (&self.model.cluster, &self.model.cluster.node_groups[group.index()]);
        let wants_spot = planned.mix.map(|mix| {
            let stays =
                |node: &&Node| node.group == group && !node.is_cordoned() && node.instance() != Instance::Terminated;
            let own = self.cluster.nodes.iter().filter(stays);
            let on_demand = own.filter(|node| !cluster.offering(node.offering).spot).count() as u32;
            on_demand >= mix.on_demand_of(self.cluster.groups[group.index()].has() + 1)
        });
        let offerings = (cluster.first_offering(group.index()).0..).map(OfferingId).zip(&planned.offerings);
        let mut fitting = offerings.filter(|(_, offering)| wants_spot.is_none_or(|spot| spot == offering.spot));
        fitting.find(|(id, _)| !self.lacks_offering(group, zone, *id)).map(|(id, _)| id)
    }

    fn retry_launch(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        self.cluster.groups[group.index()].launch_fails(now);
        self.group_is_limited(now, group, Some(Limit::Capacity));
        if self.cluster.groups[group.index()].must_retry() {
            let name = &self.model.cluster.node_groups[group.index()].name;
            let (cause, what) = self.why_no_launch(group, &self.model.cluster.node_groups[group.index()].zones);
            let text =
                format!("node group {name} cannot launch an instance and will retry: no {what} in any of its zones");
            let note = self.launch_refusal(group, &self.model.cluster.node_groups[group.index()].zones, text);
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::GroupNoCapacity, group, || note);
            calendar.schedule(now + self.model.parameters.node_group.launch_failure_retry, Event::NodeGroup(group));
        }
    }

    fn retry_failed_call(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        self.group_is_limited(now, group, Some(Limit::Throttling));
        if self.cluster.groups[group.index()].must_retry() {
            calendar.schedule(now + self.model.parameters.node_group.launch_failure_retry, Event::NodeGroup(group));
        }
    }

    /// What a group lacks in each of these zones, and the fact that brought it.
    pub(crate) fn why_no_launch(&self, group: GroupId, zones: &[ZoneId]) -> (Cause, &'static str) {
        if let Some(outage) = self.faults.find(Target::AwsApi(AwsService::Ec2), Effect::OUTAGE) {
            return (outage.cause, "response from the EC2 API");
        }
        let mut offerings = self.model.cluster.node_groups[group.index()].offerings.iter();
        if let Some(quota) = offerings.find_map(|offering| self.quota_in_the_way(offering)) {
            return (quota.cause, "vCPU quota left");
        }
        let short = self.shortages().find(|(short, _)| zones.iter().any(|zone| short.concern(group, *zone)));
        let dark = zones.iter().find_map(|zone| self.zones.dark_since(*zone)).and_then(|(_, cause)| cause);
        let has_power = zones.iter().any(|zone| self.zones.has_power(*zone));
        match short.filter(|_| !self.lacks_only_addresses(group, zones)) {
            Some((_, cause)) => (cause.or(dark), "capacity"),
            None if has_power => (dark, "free IP address"),
            None => (dark, "capacity"),
        }
    }

    /// Whether EC2 has an instance for a group in one of some zones, but the subnet there has no address for it.
    fn lacks_only_addresses(&self, group: GroupId, zones: &[ZoneId]) -> bool {
        let offerings = &self.model.cluster.node_groups[group.index()].offerings;
        zones.iter().copied().filter(|zone| self.zones.has_power(*zone)).any(|zone| {
            let is_available = |offering| !self.shortages().any(|(short, _)| short.include(group, zone, offering));
            !self.has_address_for_node(group.index(), zone) && offerings.iter().any(is_available)
        })
    }

    /// The message of a refused launch, with EC2's error code if a subnet is full.
    pub(crate) fn launch_refusal(&self, group: GroupId, zones: &[ZoneId], text: String) -> Message {
        let message = Message::from(text);
        if self.lacks_only_addresses(group, zones) { message.with_reason(SUBNET_IS_FULL) } else { message }
    }

    /// EC2 throttles the launches of the account: the group goes on when it may. Groups that wait do not ask at one
    /// instant.
    fn wait_for_launch(&mut self, now: SimTime, group: GroupId, at: SimTime, calendar: &mut Calendar) {
        self.group_is_limited(now, group, Some(Limit::Throttling));
        if self.cluster.groups[group.index()].must_retry() {
            let name = &self.model.cluster.node_groups[group.index()].name;
            let story = self.cluster.groups[group.index()].story;
            let note = || format!("EC2 throttles RunInstances: node group {name} launches instances one at a time");
            self.metrics.timeline.record(now, Weight::Step, story, EventKind::GroupThrottled, group, note);
            let apart = self.model.parameters.controllers.pace * u64::from(group.0);
            calendar.schedule(at + apart, Event::NodeGroup(group));
        }
    }

    /// The launches for which EC2 has no capacity, each with the event of its fault.
    fn shortages(&self) -> impl Iterator<Item = (&Launches, Cause)> {
        self.faults.active().filter_map(|fault| match (&fault.target, &fault.effect) {
            (Target::Launches(launches), Effect::Stop) => Some((launches, fault.cause)),
            _ => None,
        })
    }

    fn launch(&mut self, now: SimTime, group: GroupId, zone: ZoneId, calendar: &mut Calendar) {
        let offering = self.next_offering(group, zone).expect("a group grows where it can launch something");
        let replaced = self.cluster.groups[group.index()].replaces_one();
        let planned = &self.model.cluster.node_groups[group.index()];
        let instance_type = &self.model.cluster.offering(offering).instance_type;
        // Said only where it is not what the group would rather have.
        let is_other = *instance_type != planned.preferred().instance_type;
        let of_type = if is_other { format!("{instance_type} ") } else { String::new() };
        let name = self.zone_name(zone);
        let (kind, what) = match replaced.is_some() {
            true => (EventKind::InstanceReplaced, "replacement "),
            false => (EventKind::InstanceLaunched, ""),
        };
        let cause = replaced.unwrap_or(self.cluster.groups[group.index()].story);
        let note = || format!("{what}{of_type}instance launched in {name}");
        let subject = Involved::from(zone).with_key(u64::from(offering.0));
        let story = self.metrics.timeline.record(now, Weight::Step, cause, kind, subject, note);
        let launch = Launch { group, offering, zone };
        let node = self.order_instance(launch, story, replaced.is_some());
        let law = self.model.parameters.node_group.launch_time.clone();
        self.after(now, node, &law, LAUNCH, InstanceStep::Launched, calendar);
    }

    /// An instance is ordered, and has its place and its address.
    pub(crate) fn order_instance(&mut self, launch: Launch, story: Cause, replaces: bool) -> NodeId {
        let node = NodeId(self.cluster.node_count());
        self.cluster.groups[launch.group.index()].launched(launch.zone);
        self.cluster.probe.instance_is_launched(replaces);
        self.cluster.scaling.instance_is_launched();
        let plan = self.model.clone();
        self.cluster.add_node(&plan, Node::ordered(launch, story, replaces));
        self.node_takes_address(node);
        node
    }

    /// The group has noticed that an instance is impaired: it is terminated, and another takes its place.
    pub(crate) fn instance_is_found_impaired(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
        let name = self.zone_name(zone);
        let note = || format!("Auto Scaling terminates an unhealthy instance in {name}");
        let story = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::InstanceImpaired, zone, note);
        self.cluster.nodes[node.index()].story = story.or(cause);
        if !self.is_micro_vm(node) && !self.cluster.nodes[node.index()].is_cordoned() {
            let group = self.cluster.nodes[node.index()].group;
            self.cluster.groups[group.index()].lost_one(story.or(cause));
        }
        self.terminate(now, node, calendar);
    }

    /// An instance is gone for good; its Node follows once it is NotReady and the cloud controller manager looks.
    pub(crate) fn terminate(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let is_micro_vm = self.is_micro_vm(node);
        let state = &mut self.cluster.nodes[node.index()];
        let (group, zone, lived) = (state.group, state.zone, state.lives());
        if !is_micro_vm && !state.is_cordoned() {
            self.cluster.groups[group.index()].leaves(zone);
        }
        state.terminates();
        self.bill.returns(now, node);
        self.cluster.probe.instance_is_terminated(node);
        self.leave_no_life(now, node, lived);
        self.node_returns_addresses(node);
        if self.cluster.nodes[node.index()].ready().is_some_and(|ready| ready != Ready::True) {
            self.cluster.cloud_nodes.notice(node);
        }
        self.karpenter_loses(now, node);
        match is_micro_vm {
            true => self.micro_vm_is_gone(now, node, calendar),
            false => self.node_group(now, group, calendar),
        }
    }

    /// An instance too many goes, from the zone with the most. EKS drains the nodes of a managed group first, for so long
    /// at most; any other instance goes with all that runs on it.
    fn retire_one(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        let stays = |node: &Node| node.group == group && node.instance() != Instance::Terminated && !node.is_cordoned();
        let (zone, spot) = self.instance_to_shrink(group, stays);
        let is_meant = |node: &Node| {
            let is_of_kind = || spot.is_none_or(|spot| self.model.cluster.offering(node.offering).spot == spot);
            node.zone == zone && stays(node) && is_of_kind()
        };
        let index = self.cluster.nodes.iter().position(is_meant).expect("the zone with the most instances has one");
        let (node, managed) = (NodeId(index as u32), self.model.cluster.node_groups[group.index()].managed);
        let (cause, name) = (self.cluster.groups[group.index()].story, self.zone_name(zone));
        let (kind, what) = match managed {
            true => (EventKind::NodeDrained, "cordons and drains a node"),
            false => (EventKind::InstanceRetired, "terminates an instance without draining it"),
        };
        let note = || format!("scale-in {what} in {name}");
        let story = self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, note);
        self.cluster.nodes[index].story = story.or(cause);
        let patience = if managed { self.model.parameters.node_group.drain_limit } else { SimDuration::ZERO };
        self.retire(now, node, patience, managed, calendar);
    }

    /// The zone from which an instance goes, and of a group that mixes purchase options whether that is a Spot instance: first
    /// its share decides, then the balance of the zones.
    fn instance_to_shrink(&self, group: GroupId, stays: impl Fn(&Node) -> bool) -> (ZoneId, Option<bool>) {
        let balanced = || (self.cluster.groups[group.index()].zone_to_shrink(), None);
        let planned = &self.model.cluster.node_groups[group.index()];
        let Some(mix) = planned.mix else { return balanced() };
        let is_spot = |node: &Node| self.model.cluster.offering(node.offering).spot;
        let own: Vec<&Node> = self.cluster.nodes.iter().filter(|node| stays(node)).collect();
        let on_demand = own.iter().filter(|node| !is_spot(node)).count();
        let goes = on_demand <= mix.on_demand_of(own.len().saturating_sub(1) as u32) as usize;
        let count = |zone: &ZoneId| own.iter().filter(|node| node.zone == *zone && is_spot(node) == goes).count();
        let fullest = planned.zones.iter().copied().rev().max_by_key(count).filter(|zone| count(zone) > 0);
        fullest.map_or_else(balanced, |zone| (zone, Some(goes)))
    }

    /// An instance is to go, and no longer counts for its group: after some time at most, in which its pods may be evicted.
    pub(crate) fn retire(
        &mut self,
        now: SimTime,
        node: NodeId,
        patience: SimDuration,
        drains: bool,
        calendar: &mut Calendar,
    ) {
        let index = node.index();
        let (group, zone) = (self.cluster.nodes[index].group, self.cluster.zone_of(node));
        self.cluster.groups[group.index()].leaves(zone);
        self.cluster.nodes[index].cordon();
        self.cluster.placement.set_open(node, false);
        // Instances that are to go together do so one after another.
        let ends = now + patience + self.model.parameters.controllers.pace * index as u64;
        calendar.schedule(ends, Event::Instance(node, self.cluster.nodes[index].life(), InstanceStep::Drained));
        if drains {
            for pod in self.cluster.nodes[index].pods().to_vec() {
                self.evict(now, pod, calendar);
            }
            self.retired_node_may_be_empty(now, node, calendar);
        }
    }

    /// Whether a node is one too many, and is drained.
    pub(crate) fn is_retiring(&self, node: NodeId) -> bool {
        let state = &self.cluster.nodes[node.index()];
        state.is_cordoned() && state.instance() != Instance::Terminated
    }

    /// A node that is one too many may have lost its last pod: its instance is terminated.
    pub(crate) fn retired_node_may_be_empty(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let mut pods = self.cluster.nodes[node.index()].pods().iter();
        if self.is_retiring(node) && pods.all(|pod| self.cluster.pods[pod.index()].is_daemon()) {
            let law = self.model.parameters.node_group.terminate_time.clone();
            self.after(now, node, &law, RETIRED, InstanceStep::Drained, calendar);
        }
    }

    /// The time of an instance too many is over: what still runs on it dies with it.
    pub(crate) fn retired_instance_ends(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if !self.cluster.nodes[node.index()].is_shutting_down() {
            let pods = self.cluster.nodes[node.index()].pods().iter().map(|pod| &self.cluster.pods[pod.index()]);
            let killed = pods.filter(|pod| pod.standing().serving).count() as u64;
            self.cluster.probe.pods_are_killed(killed);
            if self.shutdown_waits_for_pods(now, node, calendar) {
                return;
            }
            if killed > 0 {
                self.note_killed_pods(now, node);
            }
        }
        self.terminate(now, node, calendar);
    }

    fn note_killed_pods(&mut self, now: SimTime, node: NodeId) {
        let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
        let name = self.zone_name(zone);
        let note = || format!("an instance in {name} is terminated while its pods still serve traffic");
        let story = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodsKilled, zone, note);
        self.cluster.nodes[node.index()].story = story.or(cause);
    }
}
