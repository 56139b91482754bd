//! The Cluster Autoscaler's main loop and scale-up:
//!
//! ```text
//! unschedulable pod -> scan -> existing and upcoming nodes absorb some pods -> estimate per group -> expander
//!     -> SetDesiredCapacity -> the Auto Scaling group launches instances -> nodes become Ready
//! EC2 launch fails -> seen at the next refresh -> desired size decreased, group in backoff -> another group scales up
//! nodes do not register in time -> their instances are terminated, group in backoff
//! the leader is down, or cannot reach the API server or AWS -> nothing scales
//! ```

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

/// The first minor versions that enable frequent loops, and that stop counting failed launches as upcoming nodes.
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
    /// Handles an event of the Cluster Autoscaler.
    #[cold]
    pub(crate) fn cluster_autoscaler(&mut self, now: SimTime, step: ScalerStep, calendar: &mut Calendar) {
        match step {
            ScalerStep::Scans if self.cluster.scaler.scan_loop.is_due(now) => {
                self.autoscaler_pod_acts(now, calendar);
                self.scan(now, calendar);
                self.next_scan(now, calendar);
            }
            ScalerStep::Scans => {} // The scan was moved earlier.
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

    /// Runs one iteration of the main loop, like upstream's `RunOnce`.
    fn scan(&mut self, now: SimTime, calendar: &mut Calendar) {
        let number = self.cluster.scaler.scans();
        self.forget_placed_pods();
        if !self.autoscaler_acts(now, Scaler::ClusterAutoscaler) {
            return;
        }
        self.refresh_groups(now);
        let mut readiness = self.groups_seen(now);
        self.give_up_late_nodes(now, &readiness);
        if readiness.iter().any(|group| group.long_unregistered > 0) {
            self.remove_unregistered_instances(now, calendar);
            readiness = self.groups_seen(now);
        }
        let total = |count: fn(&Readiness) -> u32| readiness.iter().map(count).sum::<u32>();
        let (registered, unready) = (total(Readiness::nodes), total(|readiness| readiness.unready));
        if !is_healthy(&self.model.parameters.cluster_autoscaler, registered, unready) {
            let note = || format!("Cluster Autoscaler stops scaling: {unready} of {registered} nodes are NotReady");
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::AutoscalerUnhealthy, (), note);
            return self.cluster.scaler.scale_in.sees(now, &[]);
        }
        self.lower_refused_groups(now);
        let mut demands = self.demands(now, self.model.parameters.cluster_autoscaler.new_pod_scale_up_delay);
        demands.retain(|demand| !self.is_expendable(demand.workload));
        if demands.is_empty() {
            self.cluster.scaling.limits(now, Limit::Size, false);
        }
        let is_scaling_up = !demands.is_empty() && self.scale_up(now, number, &readiness, demands, calendar);
        if !is_scaling_up {
            self.scale_in(now, calendar);
        }
    }

    fn groups_seen(&self, now: SimTime) -> Vec<Readiness> {
        let mut readiness = vec![Readiness::default(); self.cluster.groups.len()];
        // Fargate nodes have no node group.
        let is_in_group = |node: &&Node| node.group.index() < self.cluster.groups.len();
        let existing = self.cluster.nodes.iter().filter(|node| node.instance() != Instance::Terminated);
        for node in existing.filter(is_in_group).filter(|node| !node.is_cordoned()) {
            let counts = &mut readiness[node.group.index()];
            // A Ready node that still has its startup taint does not count as ready.
            let counter = match (node.ready(), self.takes_long(now, node)) {
                (Some(Ready::True), _) if !node.is_tainted() => &mut counts.ready,
                (Some(_), true) => &mut counts.unready,
                (Some(_), false) => &mut counts.not_started,
                (None, true) => &mut counts.long_unregistered,
                (None, false) => &mut counts.unregistered,
            };
            *counter += 1;
        }
        readiness
    }

    /// Returns whether a node has had `--max-node-provision-time` to register and become Ready.
    fn takes_long(&self, now: SimTime, node: &Node) -> bool {
        let launched = node.launched.unwrap_or(SimTime::ZERO);
        let is_old = now >= launched + self.model.parameters.cluster_autoscaler.max_node_provision_time;
        node.has_been_ready() && node.launched.is_none() || is_old && node.instance() != Instance::Ordered
    }

    /// Returns the upcoming nodes of a group.
    fn upcoming(&self, now: SimTime, group: usize, readiness: &[Readiness]) -> Upcoming {
        let (minor, desired) = (self.model.cluster.version.minor, self.cluster.groups[group].wanted());
        let skips = self.model.parameters.cluster_autoscaler.skips_refused.holds(minor, SKIPS_REFUSED_SINCE);
        self.cluster.scaler.groups[group].upcoming(now, &readiness[group], desired, skips)
    }

    /// Returns whether the Cluster Autoscaler manages a group.
    pub(crate) fn is_scaled(&self, group: usize) -> bool {
        let is_node_group = self.model.cluster.node_groups.get(group).is_some_and(|config| config.pool.is_none());
        is_node_group && self.cluster.groups[group].max() > self.cluster.groups[group].min()
    }

    fn scaled_groups(&self) -> Vec<GroupId> {
        (0..self.cluster.groups.len())
            .filter(|group| self.is_scaled(*group))
            .map(|group| GroupId(group as u16))
            .collect()
    }

    fn refresh_groups(&mut self, now: SimTime) {
        let interval = self.model.parameters.cluster_autoscaler.refresh_interval;
        if !self.cluster.scaler.refreshes(now, interval) {
            return;
        }
        for group in self.scaled_groups() {
            let (state, parameters) = (&self.cluster.groups[group.index()], &self.model.parameters.cluster_autoscaler);
            let lacks = state.wanted().saturating_sub(state.has());
            let group_state = &mut self.cluster.scaler.groups[group.index()];
            if group_state.is_refreshed(now, lacks, state.failed_launch(), parameters) {
                let (cause, name) = (state.story, &self.model.cluster.node_groups[group.index()].name);
                let note =
                    || format!("Cluster Autoscaler backs off node group {name}: EC2 failed to launch its instances");
                let subject = Involved::from(group);
                let event =
                    self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerRefused, subject, note);
                self.cluster.groups[group.index()].story = event.or(cause);
            }
        }
    }

    /// Decreases the desired size of each group with failed launches to its current size. AWS rejects a size below the
    /// group's minimum.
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

    fn give_up_late_nodes(&mut self, now: SimTime, readiness: &[Readiness]) {
        for group in self.scaled_groups() {
            let (state, parameters) = (&self.cluster.groups[group.index()], &self.model.parameters.cluster_autoscaler);
            let group_state = &mut self.cluster.scaler.groups[group.index()];
            if group_state.awaits(now, &readiness[group.index()], state.wanted(), parameters) {
                let (cause, name) = (state.story, &self.model.cluster.node_groups[group.index()].name);
                let note = || format!("Cluster Autoscaler's scale-up of node group {name} times out (ScaleUpTimedOut)");
                self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerGivesUp, group, note);
            }
        }
    }

    /// Terminates the instances that did not register in time, while their group is above its minimum size.
    fn remove_unregistered_instances(&mut self, now: SimTime, calendar: &mut Calendar) {
        let is_late = |node: &Node| {
            let is_autoscaled = node.group.index() < self.cluster.groups.len() && self.is_scaled(node.group.index());
            let exists = node.instance() != Instance::Terminated && !node.is_cordoned();
            is_autoscaled && exists && node.ready().is_none() && self.takes_long(now, node)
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

    /// Returns the free resources of a group's template node, after its DaemonSet pods.
    fn template(&self, group: GroupId) -> Amounts {
        let cluster = &self.model.cluster;
        let (offering, zone) = (cluster.first_offering(group.index()), self.zone_of_new_nodes(group));
        self.cluster.room_on_new_node(offering, cluster.node_groups[group.index()].preferred(), zone)
    }

    /// Returns the zone of a group's template node, which is the zone of its first Ready node.
    fn zone_of_new_nodes(&self, group: GroupId) -> ZoneId {
        let sample = self.cluster.nodes.iter().find(|node| node.group == group && node.ready() == Some(Ready::True));
        sample.map_or(self.model.cluster.node_groups[group.index()].zones[0], |node| node.zone)
    }

    /// Returns how many pods of a workload may run on a group's new nodes.
    fn new_nodes_admit(&self, workload: WorkloadId, required_zone: Option<ZoneId>, group: GroupId) -> Admits {
        let zone = self.zone_of_new_nodes(group);
        if required_zone.is_some_and(|required_zone| required_zone != zone) {
            return Admits::NONE;
        }
        let offering = self.model.cluster.first_offering(group.index());
        self.cluster.placement.new_nodes_admit(workload, offering, zone)
    }

    /// Reduces the demands by the pods that fit on existing or upcoming nodes. Returns the number of pods that were
    /// assigned to failed launches, which will never provide a node.
    fn absorb_by_nodes(&self, now: SimTime, demands: &mut [Demand], readiness: &[Readiness]) -> u32 {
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
        self.absorb_by_new_nodes(demands, |group| self.upcoming(now, group, readiness).nodes);
        let left = count_pods(demands);
        self.absorb_by_new_nodes(demands, |group| self.upcoming(now, group, readiness).phantoms);
        left - count_pods(demands)
    }

    fn absorb_by_new_nodes(&self, demands: &mut [Demand], nodes_of: impl Fn(usize) -> u32) {
        for group in 0..self.cluster.groups.len() {
            let id = GroupId(group as u16);
            let mut bins = vec![Bin { group: id, free: self.template(id) }; nodes_of(group) as usize];
            absorb(demands, &mut bins, |bin, demand| self.new_nodes_admit(demand.workload, demand.zone, bin.group));
        }
    }

    fn offers(&self, now: SimTime, readiness: &[Readiness], priorities: &[i32], demands: &[Demand]) -> Vec<Offer> {
        let may_grow = |group: &GroupId| {
            let (group_state, desired) =
                (&self.cluster.scaler.groups[group.index()], self.cluster.groups[group.index()].wanted());
            group_state.may_grow(now, &readiness[group.index()], desired, &self.model.parameters.cluster_autoscaler)
        };
        let total: u32 = self.cluster.groups.iter().map(|group| group.wanted().max(group.has())).sum();
        let limit = self.model.objects.node_autoscaling.cluster_autoscaler.max_nodes_total;
        let headroom = limit.map_or(u32::MAX, |limit| limit.saturating_sub(total));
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

    /// Returns whether all unschedulable pods without a requested node are so new that more may follow.
    fn awaits_more_pods(&self, now: SimTime) -> bool {
        let parameters = &self.model.parameters.cluster_autoscaler;
        let unrequested = self.cluster.autoscaler.unschedulable.iter().filter(|(_, _, is_requested)| !is_requested);
        let oldest = unrequested.map(|(_, pod, _)| self.cluster.pods[pod.index()].created).min();
        oldest.is_some_and(|created| now < created + parameters.new_pods_wait)
    }

    /// Scales up the group that the expander chooses. Returns whether it did, or is waiting for more pods first.
    fn scale_up(
        &mut self,
        now: SimTime,
        number: u64,
        readiness: &[Readiness],
        mut demands: Vec<Demand>,
        calendar: &mut Calendar,
    ) -> bool {
        let kind = self.planned_scaler(Scaler::ClusterAutoscaler).map(|config| config.kind.clone());
        let Some(AutoscalerKind::ClusterAutoscaler { expander, priorities }) = kind else {
            return false;
        };
        let pods = count_pods(&demands);
        if self.absorb_by_nodes(now, &mut demands, readiness) > 0 {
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
        let upcoming =
            if left < pods { format!(", {} of which will fit on upcoming nodes", pods - left) } else { String::new() };
        let note = || format!("Cluster Autoscaler finds {}{upcoming}", counted(pods as usize, "unschedulable pod"));
        let cause =
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::AutoscalerScan, subject, note).or(cause);
        let offers = self.offers(now, readiness, &priorities, &demands);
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

    /// Returns whether a group gets a part of a scale-up: the chosen one does, and with `--balance-similar-node-groups`
    /// so do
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

    /// Calls AWS to increase a group's desired size. The next scan waits for the response.
    fn grow(&mut self, now: SimTime, number: u64, chosen: &Estimate, cause: Cause, calendar: &mut Calendar) {
        let group = chosen.group;
        let state = &self.cluster.groups[group.index()];
        let (from, size) = (state.wanted(), state.wanted() + chosen.nodes);
        let (name, helped) = (&self.model.cluster.node_groups[group.index()].name, chosen.helped.iter().sum::<u32>());
        let subject = crate::engine::metrics::timeline::Involved::from(group).with_key(number);
        let (nodes, pods) = (counted(size as usize, "node"), counted(helped as usize, "pod"));
        let note = || format!("Cluster Autoscaler scales up {name} from {from} to {nodes} for {pods}");
        let event = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerDecides, subject, note);
        self.cluster.groups[group.index()].story = event.or(cause);
        self.cluster.scaler.grows(now, group, chosen.nodes);
        let distribution = &self.model.parameters.cluster_autoscaler.cloud_call_time;
        let response_at = now + distribution.duration(&mut self.key.draw(CALL, u64::from(group.0), number));
        self.cluster.scaler.scan_loop.acts(response_at);
        calendar.schedule(response_at, Event::ClusterAutoscaler(ScalerStep::SizeSet(group, size)));
    }
}

/// Returns whether a group could fit some of the pods if it were not at its maximum size.
fn size_is_the_limit(offers: &[Offer], demands: &[Demand]) -> bool {
    let helps = |offer: &Offer| estimate(&Offer { growth: 1, ..offer.clone() }, demands).is_some();
    offers.iter().any(|offer| offer.growth == 0 && helps(offer))
}

fn count_pods(demands: &[Demand]) -> u32 {
    demands.iter().map(|demand| demand.pods).sum()
}
