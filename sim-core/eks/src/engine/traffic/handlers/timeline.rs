//! Timeline events for load balancer changes and client-visible failures.

use super::TrafficLink;
use crate::engine::dependencies::state::latest_dependency_event;
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::quantity::show_duration;
use crate::record::{EventKind, Weight, dependency_failure_in_words, failure_in_words};
use sim_kernel::SimTime;
use sim_traffic::{BalancerEvent, BalancerId, Cause as Failed, GroupHealth, GroupId, Target, TargetEvent, ZoneId};

impl World {
    /// Records timeline events for the load balancer changes since the last traffic sync.
    pub(super) fn record_load_balancer_events(&mut self, now: SimTime, events: Vec<(SimTime, BalancerEvent)>) {
        for (at, balancer_event) in events {
            // Timeline events must stay in time order, so this one may be recorded up to one sync period late.
            let at = at.max(self.metrics.timeline.newest_event_time());
            self.traffic[TrafficKind::Stated].last_change_at = now;
            match balancer_event {
                BalancerEvent::Target(group, target, event) => self.record_target_event(now, at, group, target, event),
                BalancerEvent::Group(group, health) => {
                    self.traffic_link().record_target_group_health(at, group, health)
                }
                BalancerEvent::LeftDns(balancer, zone) => self.traffic_link().record_dns_change(
                    at,
                    balancer,
                    zone,
                    EventKind::TrafficLeftDns,
                    "is removed from",
                ),
                BalancerEvent::JoinedDns(balancer, zone) => self.traffic_link().record_dns_change(
                    at,
                    balancer,
                    zone,
                    EventKind::TrafficJoinedDns,
                    "is added back to",
                ),
            }
        }
    }

    /// Records a change of a target. `at` is the time of the change, and `now` is that of the sync.
    fn record_target_event(&mut self, now: SimTime, at: SimTime, group: GroupId, target: Target, event: TargetEvent) {
        let (target_kind, node, target_cause) = match target {
            Target::Node(node) => ("node", Some(NodeId(node.0)), self.cluster.nodes[node.index()].story),
            Target::Pod(pod) => {
                let node = self.traffic[TrafficKind::Stated].pods.get(&PodId(pod.0)).map(|entry| entry.node);
                ("pod", node, self.cluster.pods[pod.index()].story)
            }
        };
        let config = &self.model.traffic.load_balancers[group.index()];
        let failure = self.traffic.request_failure_cause(&self.cluster, &self.faults, config.server, node);
        let is_busy = event == TargetEvent::Unhealthy
            && self.traffic[TrafficKind::Stated].simulation.at(now).has_busy_target(group)
            && node.is_none_or(|node| self.cluster.nodes[node.index()].is_running());
        let (kind, weight, cause, action) = match event {
            TargetEvent::Unhealthy if is_busy => {
                let cause = self.traffic.overload_cause(
                    &self.cluster,
                    &self.kubelets,
                    &self.faults,
                    TrafficKind::Stated,
                    config.server,
                );
                (
                    EventKind::TrafficUnhealthy,
                    Weight::Step,
                    cause,
                    "fails its health checks, which wait behind its requests",
                )
            }
            TargetEvent::Registered => (EventKind::TrafficRegistered, Weight::Detail, target_cause, "is registered"),
            TargetEvent::Healthy => (EventKind::TrafficHealthy, Weight::Step, target_cause, "passes its health checks"),
            TargetEvent::Unhealthy => (EventKind::TrafficUnhealthy, Weight::Step, failure, "fails its health checks"),
            TargetEvent::Deregistered => (EventKind::TrafficDeregistered, Weight::Detail, failure, "is deregistered"),
            TargetEvent::OutOfRotation => {
                (EventKind::TrafficOutOfRotation, Weight::Step, failure, "stops receiving new traffic")
            }
        };
        let text = || format!("{}: a {target_kind} {action}", config.title());
        let dedup_key = u64::from(is_busy) << 32 | u64::from(group.0);
        self.metrics.timeline.record(at, weight, cause, kind, dedup_key, text);
    }

    /// Records a timeline event when clients first see a kind of failure, and another when their requests succeed
    /// again.
    pub(super) fn record_failed_requests(&mut self, now: SimTime) {
        let (model, latest_fault) = (self.model.clone(), self.faults.latest_cause);
        let quiet_time = model.parameters.app_client.quiet_time;
        for (index, source) in model.traffic.sources.iter().enumerate() {
            let Some(traffic) = &mut self.traffic.stated else { return };
            let burst = &mut self.metrics.failure_bursts[index];
            let mut weight = if burst.is_burst_in_progress() { Weight::Step } else { Weight::Turn };
            for (failed, service) in burst.update_failure_counts(now, traffic.simulation.at(now).failures(index)) {
                let is_on_path =
                    matches!(failed, Failed::ZoneDark | Failed::Network | Failed::BalancerUnreachable | Failed::Dns);
                let (cause, reason) = match model.dependency_of_server(service.index()) {
                    Some(dependency) => {
                        let cause = latest_dependency_event(&self.model, &self.dependencies, service.index());
                        (cause.or(latest_fault), dependency_failure_in_words(failed, &dependency.name))
                    }
                    None => {
                        let cause =
                            self.traffic.request_failure_cause(&self.cluster, &self.faults, service.index(), None);
                        // The server's pods do not explain a failure on the way to them.
                        let cause = if is_on_path { None } else { cause };
                        (cause.or(latest_fault), failure_in_words(failed, &model.traffic.servers[service.index()].name))
                    }
                };
                let text = || format!("requests to {} fail: {reason}", source.name);
                let dedup_key = (index as u64) << 32 | u64::from(service.0) << 8 | failed as u64;
                let event =
                    self.metrics.timeline.record(now, weight, cause, EventKind::TrafficFailing, dedup_key, text);
                self.metrics.failure_bursts[index].set_first_event((failed, service), event);
                weight = Weight::Step;
            }
            if let Some(cause) = self.metrics.failure_bursts[index].end_burst_if_quiet(now, quiet_time) {
                let text = || {
                    format!("requests to {} have recovered: no failures for {}", source.name, show_duration(quiet_time))
                };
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

    /// Records a timeline event for each traffic spike or ramp that has begun. The baseline cost covers only the time
    /// before the first fault or change, and a spike or ramp counts as such a change.
    pub(super) fn record_traffic_surges(&mut self, now: SimTime) {
        for (index, source) in self.model.clone().traffic.sources.iter().enumerate() {
            let Some((from, _)) = source.surge.filter(|(from, _)| *from <= now) else { continue };
            if !std::mem::replace(&mut self.metrics.failure_bursts[index].is_surge_recorded, true) {
                let text = || format!("traffic to {} starts to change: {}", source.name, source.demand.describe());
                let at = from.max(self.metrics.timeline.newest_event_time());
                let event =
                    self.metrics.timeline.record(at, Weight::Turn, None, EventKind::TrafficSurge, index as u64, text);
                for backend in self.traffic.stated.iter().flat_map(|traffic| &traffic.backends[source.server]) {
                    self.kubelets.set_cpu_load_cause(self.model.traffic.servers[*backend].deployment, event);
                }
                self.faults.latest_cause = event;
                self.freeze_baseline_bill(now);
            }
        }
    }
}

impl TrafficLink<'_> {
    fn record_target_group_health(&mut self, at: SimTime, group: GroupId, health: GroupHealth) {
        let config = &self.model.traffic.load_balancers[group.index()];
        let (kind, targets) = match health {
            GroupHealth::Serving => (EventKind::TrafficHasTargets, "a healthy target again"),
            GroupHealth::NoneHealthy => (EventKind::TrafficNoneHealthy, "no healthy targets"),
            GroupHealth::Empty => (EventKind::TrafficNoTarget, "no registered targets"),
        };
        let cause = self.traffic.request_failure_cause(self.cluster, self.faults, config.server, None);
        let text = || format!("{} has {targets}", config.title());
        self.timeline.record(at, Weight::Turn, cause, kind, u64::from(group.0), text);
    }

    fn record_dns_change(&mut self, at: SimTime, balancer: BalancerId, zone: ZoneId, kind: EventKind, action: &str) {
        let config = self
            .model
            .traffic
            .distinct_load_balancers()
            .nth(balancer.index())
            .expect("the load balancer is in the plan");
        let failure = self.traffic.request_failure_cause(self.cluster, self.faults, config.server, None);
        let cause = self.faults.latest_cause_by_zone[zone.index()].or(failure);
        let text = || {
            format!("{}: its address in {} {action} DNS", config.title(), self.model.cluster.zones[zone.index()].name)
        };
        let dedup_key = u64::from(balancer.0) << 8 | u64::from(zone.0);
        self.timeline.record(at, Weight::Step, cause, kind, dedup_key, text);
    }
}
