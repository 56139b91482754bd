//! The Cluster Autoscaler at work, in a pod on one of the nodes:
//!
//! ```text
//! a pod finds no room -> scan -> what is free or on its way takes some -> estimate for each group -> expander
//!     -> call: set the desired size -> SizeSet -> the group launches (node_group.rs, instance.rs) -> nodes -> room
//! EC2 refuses launches -> seen at the next refresh -> the size is taken back, the group backs off -> another one grows
//! nodes do not join in time -> their instances are terminated, the group backs off
//! its pod dead, or without the API, or without AWS -> nothing scales
//! ```
//!
//! A pod that begins to act has no memory. Where there are several, one acts by a lease.

use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Node, Ready};
use crate::engine::ec2::auto_scaling_group::Limit;
use crate::engine::event::steps::ScalerStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Involved;
use crate::engine::node_autoscaling::autoscaler::{Bin, Demand, Scaler, absorb};
use crate::engine::node_autoscaling::cluster_autoscaler::estimator::{Estimate, Offer, balance, choose, estimate};
use crate::engine::node_autoscaling::cluster_autoscaler::group_state::{Readiness, Upcoming, is_healthy};
use crate::engine::scheduler::framework::Admits;
use crate::engine::scheduler::preemption::Amounts;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId, WorkloadId};
use crate::plan::{AutoscalerKind, ZoneId};
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const EXPAND: Purpose = Purpose::new("cluster-autoscaler/expander");
const CALL: Purpose = Purpose::new("cluster-autoscaler/call");

/// The first minor versions whose Cluster Autoscaler scans as soon as it is needed, and counts on no refused instance.
const FREQUENT_SINCE: u32 = 35;
const SKIPS_REFUSED_SINCE: u32 = 36;

/// Prefixes of the labels that similar groups may differ in: `CreateAwsNodeInfoComparator` upstream.
const IGNORED_LABELS: [&str; 7] = [
    "alpha.eksctl.io/instance-id",
    "alpha.eksctl.io/nodegroup-name",
    "eks.amazonaws.com/nodegroup",
    "eks.amazonaws.com/sourceLaunchTemplate",
    "k8s.amazonaws.com/eniConfig",
    "lifecycle",
    "topology.",
];

impl World {
    /// The Cluster Autoscaler has come a step further.
    #[cold]
    pub(crate) fn cluster_autoscaler(&mut self, now: SimTime, step: ScalerStep, calendar: &mut Calendar) {
        match step {
            ScalerStep::Scans if self.cluster.scaler.scan_loop.is_due(now) => {
                self.autoscaler_pod_acts(now, calendar);
                self.scan(now, calendar);
                self.next_scan(now, calendar);
            }
            ScalerStep::Scans => {} // It was brought forward.
            ScalerStep::Drains(node) | ScalerStep::DrainEnds(node) | ScalerStep::Removes(node) => {
                self.removal(now, step, node, calendar);
            }
            ScalerStep::SizeSet(group, size) => {
                let cause = self.cluster.groups[group.index()].story;
                self.scale_node_group_by(now, group, size, cause, calendar);
            }
        }
    }

    fn next_scan(&mut self, now: SimTime, calendar: &mut Calendar) {
        let (interval, time) = (self.model.parameters.cluster_autoscaler.scan_interval, self.scan_time());
        let next = self.cluster.scaler.scan_loop.rests(now, interval, time, self.scans_are_frequent());
        calendar.schedule(next, Event::ClusterAutoscaler(ScalerStep::Scans));
    }

    /// A pod finds no room: a scan may come at once.
    pub(crate) fn cluster_autoscaler_hears(&mut self, now: SimTime, calendar: &mut Calendar) {
        if !self.scans_are_frequent() {
            return;
        }
        if let Some(scan) = self.cluster.scaler.scan_loop.hears(now) {
            calendar.schedule(scan, Event::ClusterAutoscaler(ScalerStep::Scans));
        }
    }

    fn scans_are_frequent(&self) -> bool {
        let minor = self.model.cluster.version.minor;
        self.model.parameters.cluster_autoscaler.frequent_loops.holds(minor, FREQUENT_SINCE)
    }

    fn scan_time(&self) -> SimDuration {
        self.model.parameters.cluster_autoscaler.scan_time_per_node * self.cluster.node_objects().max(1)
    }

    /// A scan.
    fn scan(&mut self, now: SimTime, calendar: &mut Calendar) {
        let number = self.cluster.scaler.scans();
        self.forget_placed_pods();
        if !self.autoscaler_acts(now, Scaler::ClusterAutoscaler) {
            return;
        }
        self.refresh_groups(now);
        let mut seen = self.groups_seen(now);
        self.give_up_late_nodes(now, &seen);
        if seen.iter().any(|group| group.long_unregistered > 0) {
            self.remove_unregistered_instances(now, calendar);
            seen = self.groups_seen(now);
        }
        let total = |of: fn(&Readiness) -> u32| seen.iter().map(of).sum::<u32>();
        let (joined, unready) = (total(Readiness::nodes), total(|seen| seen.unready));
        if !is_healthy(&self.model.parameters.cluster_autoscaler, joined, unready) {
            let note = || format!("Cluster Autoscaler stops scaling: {unready} of {joined} nodes are NotReady");
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::AutoscalerUnhealthy, (), note);
            return self.cluster.scaler.scale_in.sees(now, &[]);
        }
        self.lower_refused_groups(now);
        let mut demands = self.demands(now, self.model.parameters.cluster_autoscaler.new_pod_scale_up_delay);
        demands.retain(|demand| !self.is_expendable(demand.workload));
        if demands.is_empty() {
            self.cluster.scaling.limits(now, Limit::Size, false);
        }
        let grows = !demands.is_empty() && self.scale_up(now, number, &seen, demands, calendar);
        if !grows {
            self.scale_in(now, calendar);
        }
    }

    fn groups_seen(&self, now: SimTime) -> Vec<Readiness> {
        let mut seen = vec![Readiness::default(); self.cluster.groups.len()];
        let is_of_group = |node: &&Node| node.group.index() < self.cluster.groups.len(); // and no micro-VM
        let there = self.cluster.nodes.iter().filter(|node| node.instance() != Instance::Terminated);
        for node in there.filter(is_of_group).filter(|node| !node.is_cordoned()) {
            let of = &mut seen[node.group.index()];
            // A node that is Ready and still bears the taint of its start is not Ready for the Cluster Autoscaler.
            let counter = match (node.ready(), self.takes_long(now, node)) {
                (Some(Ready::True), _) if !node.is_tainted() => &mut of.ready,
                (Some(_), true) => &mut of.unready,
                (Some(_), false) => &mut of.not_started,
                (None, true) => &mut of.long_unregistered,
                (None, false) => &mut of.unregistered,
            };
            *counter += 1;
        }
        seen
    }

    /// Whether a node has had its time to join, and to become Ready.
    fn takes_long(&self, now: SimTime, node: &Node) -> bool {
        let launched = node.launched.unwrap_or(SimTime::ZERO);
        let is_old = now >= launched + self.model.parameters.cluster_autoscaler.max_node_provision_time;
        node.has_been_ready() && node.launched.is_none() || is_old && node.instance() != Instance::Ordered
    }

    /// The nodes of a group that are still to come, as a scan counts them.
    fn upcoming(&self, now: SimTime, group: usize, seen: &[Readiness]) -> Upcoming {
        let (minor, wanted) = (self.model.cluster.version.minor, self.cluster.groups[group].wanted());
        let skips = self.model.parameters.cluster_autoscaler.skips_refused.holds(minor, SKIPS_REFUSED_SINCE);
        self.cluster.scaler.groups[group].upcoming(now, &seen[group], wanted, skips)
    }

    /// Whether the Cluster Autoscaler looks after a group.
    pub(crate) fn is_scaled(&self, group: usize) -> bool {
        let is_own = self.model.cluster.node_groups.get(group).is_some_and(|planned| planned.pool.is_none());
        is_own && self.cluster.groups[group].max() > self.cluster.groups[group].min()
    }

    fn scaled_groups(&self) -> Vec<GroupId> {
        (0..self.cluster.groups.len())
            .filter(|group| self.is_scaled(*group))
            .map(|group| GroupId(group as u16))
            .collect()
    }

    /// Once a minute the groups' scaling activities are read: a growth that EC2 refuses fails by them.
    fn refresh_groups(&mut self, now: SimTime) {
        let interval = self.model.parameters.cluster_autoscaler.refresh_interval;
        if !self.cluster.scaler.refreshes(now, interval) {
            return;
        }
        for group in self.scaled_groups() {
            let (state, parameters) = (&self.cluster.groups[group.index()], &self.model.parameters.cluster_autoscaler);
            let lacks = state.wanted().saturating_sub(state.has());
            let memory = &mut self.cluster.scaler.groups[group.index()];
            if memory.is_refreshed(now, lacks, state.failed_launch(), parameters) {
                let (cause, name) = (state.story, &self.model.cluster.node_groups[group.index()].name);
                let note =
                    || format!("Cluster Autoscaler backs off node group {name}: EC2 failed to launch its instances");
                let subject = Involved::from(group);
                let story =
                    self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerRefused, subject, note);
                self.cluster.groups[group.index()].story = story.or(cause);
            }
        }
    }

    /// A group with refused instances gets the size that it has. AWS takes no size below the group's smallest.
    fn lower_refused_groups(&mut self, now: SimTime) {
        for group in self.scaled_groups() {
            let state = &mut self.cluster.groups[group.index()];
            let is_refused = self.cluster.scaler.groups[group.index()].refused() > 0;
            if is_refused && state.min() <= state.has() && state.has() < state.wanted() {
                state.want(state.has());
                self.cluster.scaler.groups[group.index()].is_lowered(now);
                self.cluster.scaler.must_refresh();
            }
        }
    }

    /// Groups whose nodes have taken too long are left alone for a while.
    fn give_up_late_nodes(&mut self, now: SimTime, seen: &[Readiness]) {
        for group in self.scaled_groups() {
            let (state, parameters) = (&self.cluster.groups[group.index()], &self.model.parameters.cluster_autoscaler);
            let memory = &mut self.cluster.scaler.groups[group.index()];
            if memory.awaits(now, &seen[group.index()], state.wanted(), parameters) {
                let (cause, name) = (state.story, &self.model.cluster.node_groups[group.index()].name);
                let note = || format!("Cluster Autoscaler's scale-up of node group {name} times out (ScaleUpTimedOut)");
                self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerGivesUp, group, note);
            }
        }
    }

    /// Instances whose node has not joined in time are terminated, as far as their group may shrink.
    fn remove_unregistered_instances(&mut self, now: SimTime, calendar: &mut Calendar) {
        let is_late = |node: &Node| {
            let is_own = node.group.index() < self.cluster.groups.len() && self.is_scaled(node.group.index());
            let is_there = node.instance() != Instance::Terminated && !node.is_cordoned();
            is_own && is_there && node.ready().is_none() && self.takes_long(now, node)
        };
        let late: Vec<NodeId> =
            (0..).map(NodeId).zip(&self.cluster.nodes).filter(|(_, node)| is_late(node)).map(|(id, _)| id).collect();
        for node in late {
            let group = self.cluster.nodes[node.index()].group;
            let state = &self.cluster.groups[group.index()];
            if state.wanted() > state.min() {
                let (cause, name) = (state.story, &self.model.cluster.node_groups[group.index()].name);
                let note = || {
                    format!(
                        "Cluster Autoscaler terminates an instance in node group {name} that did not register in time"
                    )
                };
                let subject = Involved::from(group);
                self.metrics.timeline.record(
                    now,
                    Weight::Turn,
                    cause,
                    EventKind::AutoscalerUnregistered,
                    subject,
                    note,
                );
                let parameters = &self.model.parameters.cluster_autoscaler;
                self.cluster.scaler.groups[group.index()].loses_unregistered(now, parameters);
                self.terminate_and_want_less(now, node, calendar);
            }
        }
    }

    /// What is free on a new node of a group beside its DaemonSets.
    fn template(&self, group: GroupId) -> Amounts {
        let cluster = &self.model.cluster;
        let (offering, zone) = (cluster.first_offering(group.index()), self.zone_of_new_nodes(group));
        self.cluster.room_on_new_node(offering, cluster.node_groups[group.index()].preferred(), zone)
    }

    /// The zone that new nodes of a group are thought to be in: that of the first node that it has.
    fn zone_of_new_nodes(&self, group: GroupId) -> ZoneId {
        let like = self.cluster.nodes.iter().find(|node| node.group == group && node.ready() == Some(Ready::True));
        like.map_or(self.model.cluster.node_groups[group.index()].zones[0], |node| node.zone)
    }

    /// How many pods of a workload may go to new nodes of a group.
    fn new_nodes_admit(&self, workload: WorkloadId, pinned: Option<ZoneId>, group: GroupId) -> Admits {
        let zone = self.zone_of_new_nodes(group);
        if pinned.is_some_and(|pinned| pinned != zone) {
            return Admits::NONE;
        }
        let offering = self.model.cluster.first_offering(group.index());
        self.cluster.placement.new_nodes_admit(workload, offering, zone)
    }

    /// Takes from the demands what nodes that are there, or on their way, have room for. How many pods are left to instances
    /// that EC2 refuses.
    fn absorb_by_nodes(&self, now: SimTime, demands: &mut [Demand], seen: &[Readiness]) -> u32 {
        for (index, node) in self.cluster.nodes.iter().enumerate() {
            let id = NodeId(index as u32);
            if self.cluster.placement.is_open(id) {
                let mut bins = [Bin { group: node.group, free: self.cluster.placement.free_on(id) }];
                absorb(demands, &mut bins, |_, demand| match demand.zone {
                    Some(zone) if zone != node.zone => Admits::NONE,
                    _ => self.cluster.placement.node_admits(demand.workload, id),
                });
            }
        }
        self.absorb_by_new_nodes(demands, |group| self.upcoming(now, group, seen).nodes);
        let left = count_pods(demands);
        self.absorb_by_new_nodes(demands, |group| self.upcoming(now, group, seen).phantoms);
        left - count_pods(demands)
    }

    fn absorb_by_new_nodes(&self, demands: &mut [Demand], nodes_of: impl Fn(usize) -> u32) {
        for group in 0..self.cluster.groups.len() {
            let id = GroupId(group as u16);
            let mut bins = vec![Bin { group: id, free: self.template(id) }; nodes_of(group) as usize];
            absorb(demands, &mut bins, |bin, demand| self.new_nodes_admit(demand.workload, demand.zone, bin.group));
        }
    }

    fn offers(&self, now: SimTime, seen: &[Readiness], priorities: &[i32], demands: &[Demand]) -> Vec<Offer> {
        let may_grow = |group: &GroupId| {
            let (memory, wanted) =
                (&self.cluster.scaler.groups[group.index()], self.cluster.groups[group.index()].wanted());
            memory.may_grow(now, &seen[group.index()], wanted, &self.model.parameters.cluster_autoscaler)
        };
        let total: u32 = self.cluster.groups.iter().map(|group| group.wanted().max(group.has())).sum();
        let most = self.model.objects.node_autoscaling.cluster_autoscaler.max_nodes_total;
        let headroom = most.map_or(u32::MAX, |most| most.saturating_sub(total));
        let offers = self.scaled_groups().into_iter().filter(may_grow).map(|group| {
            let state = &self.cluster.groups[group.index()];
            Offer {
                group,
                template: self.template(group),
                growth: state.max().saturating_sub(state.wanted()).min(headroom),
                admits: demands
                    .iter()
                    .map(|demand| self.new_nodes_admit(demand.workload, demand.zone, group))
                    .collect(),
                priority: priorities.get(group.index()).copied().unwrap_or(0),
            }
        });
        offers.collect()
    }

    /// Whether all pods without room that nothing is ordered for are so new that more may come.
    fn awaits_more_pods(&self, now: SimTime) -> bool {
        let parameters = &self.model.parameters.cluster_autoscaler;
        let without_order = self.cluster.autoscaler.unschedulable.iter().filter(|(_, _, is_ordered)| !is_ordered);
        let oldest = without_order.map(|(_, pod, _)| self.cluster.pods[pod.index()].created).min();
        oldest.is_some_and(|created| now < created + parameters.new_pods_wait)
    }

    /// The group that helps best is to grow. Whether one does, or is about to.
    fn scale_up(
        &mut self,
        now: SimTime,
        number: u64,
        seen: &[Readiness],
        mut demands: Vec<Demand>,
        calendar: &mut Calendar,
    ) -> bool {
        let kind = self.planned_scaler(Scaler::ClusterAutoscaler).map(|planned| planned.kind.clone());
        let Some(AutoscalerKind::ClusterAutoscaler { expander, priorities }) = kind else {
            return false;
        };
        let pods = count_pods(&demands);
        if self.absorb_by_nodes(now, &mut demands, seen) > 0 {
            self.note_phantoms(now);
        }
        let left = count_pods(&demands);
        if left == 0 {
            self.cluster.scaling.limits(now, Limit::Size, false);
        }
        if left == 0 || self.awaits_more_pods(now) {
            return left > 0;
        }
        let cause = self.why_no_room();
        let subject = u64::from(pods) << 32 | u64::from(left);
        let on_their_way =
            if left < pods { format!(", {} of which will fit on upcoming nodes", pods - left) } else { String::new() };
        let note = || format!("Cluster Autoscaler finds {}{on_their_way}", counted(pods as usize, "unschedulable pod"));
        let cause =
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::AutoscalerScan, subject, note).or(cause);
        let offers = self.offers(now, seen, &priorities, &demands);
        let estimates = offers.iter().filter_map(|offer| estimate(offer, &demands)).collect();
        match choose(expander, estimates, &mut self.key.draw(EXPAND, 0, number)) {
            Some(chosen) => {
                self.cluster.scaling.limits(now, Limit::Size, false);
                self.count_ordered(now, &demands, &chosen.helped);
                let similar = offers.iter().filter(|offer| self.shares_scale_up(&chosen, offer));
                let sizes: Vec<_> =
                    similar.map(|offer| (offer, self.cluster.groups[offer.group.index()].wanted())).collect();
                for part in balance(&chosen, &sizes) {
                    self.grow(now, number, &part, cause, calendar);
                }
                true
            }
            None => {
                self.cluster.scaling.limits(now, Limit::Size, size_is_the_limit(&offers, &demands));
                let note = || {
                    "no node group can scale up for the unschedulable pods: each is at its \
                    maximum size, in backoff or does not fit them"
                };
                self.metrics
                    .timeline
                    .record(now, Weight::Step, cause, EventKind::AutoscalerCannot, (), || note().to_owned());
                false
            }
        }
    }

    /// Whether a group gets a share of a scale-up: the chosen one does, and with `--balance-similar-node-groups` so do
    /// those with the same resources and labels that can take the same pods (`ComputeSimilarNodeGroups` upstream).
    fn shares_scale_up(&self, chosen: &Estimate, offer: &Offer) -> bool {
        if offer.group == chosen.group {
            return true;
        }
        let [first, other] = [chosen.group, offer.group].map(|group| &self.model.cluster.node_groups[group.index()]);
        let is_compared = |(key, _): &(&String, &String)| !IGNORED_LABELS.iter().any(|prefix| key.starts_with(prefix));
        self.model.objects.node_autoscaling.cluster_autoscaler.balance_similar_node_groups
            && first.preferred().instance_type == other.preferred().instance_type
            && first.preferred().spot == other.preferred().spot
            && first.labels.iter().filter(is_compared).eq(other.labels.iter().filter(is_compared))
            && chosen.helped.iter().zip(&offer.admits).all(|(pods, admits)| *pods == 0 || admits.pods > 0)
    }

    fn why_no_room(&self) -> Cause {
        let first = self.cluster.autoscaler.unschedulable.first().map(|(_, pod, _)| *pod);
        first.and_then(|pod| self.cluster.pods[pod.index()].story)
    }

    fn note_phantoms(&mut self, now: SimTime) {
        let cause = self.why_no_room();
        let note = || {
            "Cluster Autoscaler does not scale up for unschedulable pods: before version 1.36, it counts \
             failed EC2 launches as upcoming nodes"
                .to_owned()
        };
        self.metrics.timeline.record(now, Weight::Outcome, cause, EventKind::AutoscalerPhantoms, (), note);
    }

    /// AWS is told to set the larger size of a group; the next scan waits for the answer.
    fn grow(&mut self, now: SimTime, number: u64, chosen: &Estimate, cause: Cause, calendar: &mut Calendar) {
        let group = chosen.group;
        let state = &self.cluster.groups[group.index()];
        let (from, size) = (state.wanted(), state.wanted() + chosen.nodes);
        let (name, helped) = (&self.model.cluster.node_groups[group.index()].name, chosen.helped.iter().sum::<u32>());
        let about = crate::engine::metrics::timeline::Involved::from(group).with_key(number);
        let (nodes, pods) = (counted(size as usize, "node"), counted(helped as usize, "pod"));
        let note = || format!("Cluster Autoscaler scales up {name} from {from} to {nodes} for {pods}");
        let story = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerDecides, about, note);
        self.cluster.groups[group.index()].story = story.or(cause);
        self.cluster.scaler.grows(now, group, chosen.nodes);
        let law = &self.model.parameters.cluster_autoscaler.cloud_call_time;
        let answer = now + law.duration(&mut self.key.draw(CALL, u64::from(group.0), number));
        self.cluster.scaler.scan_loop.acts(answer);
        calendar.schedule(answer, Event::ClusterAutoscaler(ScalerStep::SizeSet(group, size)));
    }
}

/// Whether a group could take some of the pods, if it might have more nodes.
fn size_is_the_limit(offers: &[Offer], demands: &[Demand]) -> bool {
    let helps = |offer: &Offer| estimate(&Offer { growth: 1, ..offer.clone() }, demands).is_some();
    offers.iter().any(|offer| offer.growth == 0 && helps(offer))
}

fn count_pods(demands: &[Demand]) -> u32 {
    demands.iter().map(|demand| demand.pods).sum()
}
