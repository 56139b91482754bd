//! What load balancers do and what clients see, as facts of the timeline.

use crate::cause::Cause;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::quantity::show_duration;
use crate::record::{EventKind, Weight, dependency_failure_in_words, failure_in_words};
use sim_kernel::SimTime;
use sim_traffic::{BalancerId, Cause as Failed, GroupHealth, GroupId, Moment, Target, TargetEvent, ZoneId};

impl World {
    /// Notes what load balancers have done since the last look.
    pub(super) fn note_load_balancers(&mut self, now: SimTime) {
        for (at, moment) in self.serving().stream.take_moments(now) {
            // The timeline stays in order, so a fact may be late by less than a sync period.
            let at = at.max(self.metrics.timeline.newest());
            self.serving().last_change = now;
            match moment {
                Moment::Target(group, target, event) => self.note_target_event(at, group, target, event),
                Moment::Group(group, health) => self.note_group_health(at, group, health),
                Moment::LeftDns(balancer, zone) => {
                    self.note_address(at, balancer, zone, EventKind::TrafficLeftDns, "is removed from")
                }
                Moment::JoinedDns(balancer, zone) => {
                    self.note_address(at, balancer, zone, EventKind::TrafficJoinedDns, "is added back to")
                }
            }
        }
    }

    fn note_target_event(&mut self, at: SimTime, group: GroupId, target: Target, event: TargetEvent) {
        let (what, node, birth) = match target {
            Target::Node(node) => ("node", Some(NodeId(node.0)), self.cluster.nodes[node.index()].story),
            Target::Pod(pod) => {
                let node = self.serving().pods.get(&PodId(pod.0)).map(|known| known.node);
                ("pod", node, self.cluster.pods[pod.index()].story)
            }
        };
        let planned = &self.model.traffic.load_balancers[group.index()];
        let trouble = self.trouble_of_server(planned.server, node);
        let (kind, weight, cause, does) = match event {
            TargetEvent::Registered => (EventKind::TrafficRegistered, Weight::Detail, birth, "is registered"),
            TargetEvent::Healthy => (EventKind::TrafficHealthy, Weight::Step, birth, "passes its health checks"),
            TargetEvent::Unhealthy => (EventKind::TrafficUnhealthy, Weight::Step, trouble, "fails its health checks"),
            TargetEvent::Deregistered => (EventKind::TrafficDeregistered, Weight::Detail, trouble, "is deregistered"),
            TargetEvent::OutOfRotation => {
                (EventKind::TrafficOutOfRotation, Weight::Step, trouble, "stops receiving new traffic")
            }
        };
        let text = || format!("{}: a {what} {does}", planned.title());
        self.metrics.timeline.record(at, weight, cause, kind, u64::from(group.0), text);
    }

    fn note_group_health(&mut self, at: SimTime, group: GroupId, health: GroupHealth) {
        let planned = &self.model.traffic.load_balancers[group.index()];
        let (kind, has) = match health {
            GroupHealth::Serving => (EventKind::TrafficHasTargets, "a healthy target again"),
            GroupHealth::NoneHealthy => (EventKind::TrafficNoneHealthy, "no healthy targets"),
            GroupHealth::Empty => (EventKind::TrafficNoTarget, "no registered targets"),
        };
        let (cause, text) = (self.trouble_of_server(planned.server, None), || format!("{} has {has}", planned.title()));
        self.metrics.timeline.record(at, Weight::Turn, cause, kind, u64::from(group.0), text);
    }

    fn note_address(&mut self, at: SimTime, balancer: BalancerId, zone: ZoneId, kind: EventKind, does: &str) {
        let planned = self.model.traffic.distinct_load_balancers().nth(balancer.index()).expect("it is the plan's");
        let cause = self.faults.stories[zone.index()].or(self.trouble_of_server(planned.server, None));
        let text = || {
            format!("{}: its address in {} {does} DNS", planned.title(), self.model.cluster.zones[zone.index()].name)
        };
        self.metrics.timeline.record(
            at,
            Weight::Step,
            cause,
            kind,
            u64::from(balancer.0) << 8 | u64::from(zone.0),
            text,
        );
    }

    /// Notes when clients start to see a kind of failure, and when they no longer see any.
    pub(super) fn note_failed_requests(&mut self, now: SimTime) {
        let (plan, disturbance) = (self.model.clone(), self.faults.latest);
        let quiet = plan.parameters.app_client.quiet_time;
        for (index, source) in plan.traffic.sources.iter().enumerate() {
            let Some(serving) = &mut self.serving else { return };
            let burst = &mut self.metrics.bursts[index];
            let mut weight = if burst.lasts() { Weight::Step } else { Weight::Turn };
            for (failed, service) in burst.new_failures(now, serving.stream.at(now).failures(index)) {
                let of_zone =
                    matches!(failed, Failed::ZoneDark | Failed::Network | Failed::BalancerUnreachable | Failed::Dns);
                let (cause, why) = match plan.dependency_of_server(service.index()) {
                    Some(dependency) => {
                        let cause = self.latest_of_dependency(service.index());
                        (cause.or(disturbance), dependency_failure_in_words(failed, &dependency.name))
                    }
                    None => {
                        let cause = self.trouble_of_server(service.index(), None).filter(|_| !of_zone);
                        (cause.or(disturbance), failure_in_words(failed, &plan.traffic.servers[service.index()].name))
                    }
                };
                let text = || format!("requests to {} fail: {why}", source.name);
                let subject = (index as u64) << 32 | u64::from(service.0) << 8 | failed as u64;
                let fact = self.metrics.timeline.record(now, weight, cause, EventKind::TrafficFailing, subject, text);
                self.metrics.bursts[index].is_noted((failed, service), fact);
                weight = Weight::Step;
            }
            if let Some(cause) = self.metrics.bursts[index].ends(now, quiet) {
                let text =
                    || format!("requests to {} have recovered: no failures for {}", source.name, show_duration(quiet));
                self.metrics.timeline.record(
                    now,
                    Weight::Outcome,
                    cause,
                    EventKind::TrafficRecovered,
                    index as u64,
                    text,
                );
            }
        }
    }

    /// Notes the spikes and ramps that have begun. Like a change, each ends the time of the cluster as it stands.
    pub(super) fn note_surges(&mut self, now: SimTime) {
        for (index, source) in self.model.clone().traffic.sources.iter().enumerate() {
            let Some((from, _)) = source.surge.filter(|(from, _)| *from <= now) else { continue };
            if !std::mem::replace(&mut self.metrics.bursts[index].surge_is_noted, true) {
                let text = || format!("traffic to {} starts to change: {}", source.name, source.demand.describe());
                let at = from.max(self.metrics.timeline.newest());
                let fact =
                    self.metrics.timeline.record(at, Weight::Turn, None, EventKind::TrafficSurge, index as u64, text);
                for backend in self.serving.iter().flat_map(|serving| &serving.backends[source.server]) {
                    self.cluster.loads[self.model.traffic.servers[*backend].deployment].story = fact;
                }
                self.faults.latest = fact;
                self.bill_stands(now);
            }
        }
    }

    /// Why a server is in trouble: what happened to its node, if that is unwell, or else to its pods.
    pub(super) fn trouble_of_server(&self, server: usize, node: Option<NodeId>) -> Cause {
        let host = node.map(|node| &self.cluster.nodes[node.index()]);
        let of_node = host.filter(|host| !host.lives() || !host.is_schedulable()).and_then(|host| host.story);
        let serving = self.serving.as_ref()?;
        let of_pods = serving.backends[server].iter().filter_map(|backend| serving.stories[*backend]).max();
        of_node.or(of_pods).or(self.faults.latest)
    }
}
