//! Applies cluster changes to the traffic simulation.

use std::collections::VecDeque;
use std::sync::Arc;

use sim_kernel::{SimDuration, SimTime};

use super::retransmission::LostSegment;
use crate::change::{Change, Endpoint, Impairment, Node, Process};
use crate::components::balancer::BalancerState;
use crate::components::endpoints::EndpointRef;
use crate::components::fabric::NetworkPath;
use crate::components::pool::ConnectionPool;
use crate::components::quota::Quota;
use crate::components::server::Server;
use crate::components::workers::Workers;
use crate::ids::{GroupId, NodeId, PodId, ServerId, ServiceId, ZoneId};
use crate::layout::TargetType;
use crate::outcomes::Cause;
use crate::traffic::Traffic;

/// The cap on link and DNS delays, so that adding them up cannot overflow the simulation clock.
const MAX_INJECTED_DELAY: SimDuration = SimDuration::from_secs(365 * 86_400);

impl Traffic {
    pub(crate) fn apply_change(&mut self, now: SimTime, change: Change) {
        match change {
            Change::Node(id, node) => self.set_node(now, id, node),
            Change::PodAdded { pod, service, node, cpu_limit_milli } => {
                self.set_process(now, pod, Process::Gone);
                self.set_endpoint(pod, Endpoint::Absent);
                self.add_pod(pod, service, node, cpu_limit_milli);
            }
            Change::Process(pod, process) => {
                let process = self.update_application_behind_sidecar(pod, process);
                self.set_process(now, pod, process);
            }
            Change::Endpoint(pod, endpoint) => self.set_endpoint(pod, endpoint),
            Change::PodImpaired(pod, impairment) => {
                self.update_pod_server(pod, |server| server.impairment = impairment);
            }
            Change::PodCpu(pod, milli) => {
                // The quota's clock stops with the requests, which a change to an unused pod does not resume.
                let quota_time = self.requests_paused_at().unwrap_or(now);
                self.update_pod_server(pod, |server| server.set_cpu_limit(quota_time, milli));
            }
            Change::PodDelay(pod, delay) => {
                self.update_pod_server(pod, |server| server.response_delay = delay.min(MAX_INJECTED_DELAY))
            }
            Change::PodLink { pod, delay, loss } => {
                self.update_pod_server(pod, |server| {
                    server.interface_path = NetworkPath { round_trip: delay.min(MAX_INJECTED_DELAY), loss }
                });
            }
            Change::ServiceImpaired(service, impairment) => {
                self.are_health_flags_stale |=
                    std::mem::replace(&mut self.services[service.index()].impairment, impairment) != impairment;
            }
            Change::Zone { zone, dark } => {
                self.apply_network_change(now, zone, |traffic| traffic.fabric.available_zones.set(zone, !dark))
            }
            Change::Link { from, to, delay, loss } => self.apply_network_change(now, to, |traffic| {
                let ends = (from.unwrap_or(ZoneId::OUTSIDE_VPC), to);
                traffic.fabric.set_link(&traffic.layout.network, ends, delay.min(MAX_INJECTED_DELAY), loss);
            }),
            Change::ZonalShift(zone) => {
                self.zonal_shift = zone;
                (0..self.target_groups.len() as u16).for_each(|group| self.rebuild_target_group(now, GroupId(group)));
            }
            Change::Dns { loss, time } => {
                (self.dns_loss_probability, self.dns_latency) = (loss, time.min(MAX_INJECTED_DELAY))
            }
            Change::DnsErrors(fraction) => self.dns_error_probability = fraction,
            Change::CanGrow(balancer, can_grow) => {
                self.balancers[balancer.index()]
                    .capacity
                    .iter_mut()
                    .for_each(|capacity| capacity.can_scale_up = can_grow);
            }
            Change::Controller { balancer, works } => {
                if std::mem::replace(&mut self.balancers[balancer.index()].is_controller_working, works) != works {
                    self.enqueue_target_groups(|group| group.balancer == balancer);
                }
            }
            Change::ChecksFail(balancer, fraction) => {
                self.balancers[balancer.index()].spurious_check_failure_rate = fraction
            }
            Change::Rate(source, factor) => {
                self.on_rate_change(now, source, self.arrivals[source.index()].configured_rate * factor);
                let arrivals = &mut self.arrivals[source.index()];
                arrivals.set_rate(now, arrivals.configured_rate, factor);
            }
            Change::Settled => self.jump_to_steady_state(now),
        }
    }

    fn update_pod_server(&mut self, pod: PodId, change: impl FnOnce(&mut Server)) {
        if let Some(server) = self.server_ids_by_pod.get(&pod) {
            change(&mut self.servers[server.index()]);
            self.update_server_health_flag(server.index());
        }
    }

    fn set_node(&mut self, now: SimTime, id: NodeId, node: Node) {
        assert!(node.zone.0 < self.layout.zones, "a node is in one of the layout's zones");
        let before = self.fabric.set_node(id, node);
        self.are_health_flags_stale |=
            before.is_some_and(|before| (before.reachable, before.zone) != (node.reachable, node.zone));
        if before.is_some_and(|before| before.eligible) != node.eligible {
            self.enqueue_target_groups(|group| group.target_type != TargetType::Ip);
        }
        if before.is_none_or(|before| before.watching) == node.watching {
            return;
        }
        for service in (0..self.services.len() as u16).map(ServiceId) {
            let view = Arc::clone(self.kube_proxy_view(now, service, id));
            let stale = &mut self.services[service.index()].endpoints.stale_views;
            if node.watching {
                stale.remove(&id);
            } else {
                stale.insert(id, view);
            }
        }
    }

    fn add_pod(&mut self, pod: PodId, service: ServiceId, node: NodeId, cpu_limit_milli: Option<u64>) {
        let settings = &self.layout.services[service.index()];
        self.server_ids_by_pod.insert(pod, ServerId(self.servers.len() as u32));
        self.servers.push(Server {
            pod,
            has_been_endpoint: false,
            service,
            node,
            zone: self.fabric.node(node).expect("a node must be reported before its pods").zone,
            process: Process::Down,
            generation: 0,
            connections_closed_at: SimTime::ZERO,
            impairment: Impairment::NONE,
            interface_path: NetworkPath::default(),
            response_delay: SimDuration::ZERO,
            workers: Workers::new(settings.workers),
            queue: VecDeque::new(),
            worker_reservations: VecDeque::new(),
            next_queue_check_at: SimTime::MAX,
            fails_checks_from: SimTime::MAX,
            cpu_quota: cpu_limit_milli.map(Quota::new),
            first_pool: self.connection_pools.len() as u32,
            own_first_pool: self.connection_pools.len() as u32,
            is_healthy: false,
            accepted_requests: 0,
            requests_in_flight: 0,
            cpu_reserved_ns: 0,
            cpu_share: None,
            cpu_allowance: Default::default(),
            unthrottled_window: None,
            throttled_ns: 0,
            core_wait_ns: 0,
            replayed_requests: 0,
        });
        self.connection_pools.resize_with(self.connection_pools.len() + settings.calls.len(), ConnectionPool::default);
        self.add_host_lists(ServerId(self.servers.len() as u32 - 1));
    }

    fn set_process(&mut self, now: SimTime, pod: PodId, process: Process) {
        let Some(&id) = self.server_ids_by_pod.get(&pod) else { return };
        let Server { process: before, zone, node, service, own_first_pool, .. } = self.servers[id.index()];
        if before == process || before == Process::Gone {
            return;
        }
        // A pod on an unreachable node cannot send a FIN or RST, so its peers do not learn that it closed its
        // connections.
        let unreachable_cause = self.fabric.path_to_node(zone, node).err();
        if unreachable_cause.is_none() && !matches!(process, Process::Serving | Process::Frozen) {
            self.servers[id.index()].connections_closed_at = now;
        }
        if matches!(process, Process::Down | Process::Gone) && before != Process::Down {
            if unreachable_cause.is_none() {
                self.reset_connections_of_attempts(now, Cause::PodKilled, |traffic, attempt| {
                    attempt.route.server == id && traffic.path_from_sender(&attempt.request, attempt.route).is_ok()
                });
            }
            self.connection_pools[own_first_pool as usize..][..self.layout.services[service.index()].calls.len()]
                .fill(ConnectionPool::default());
            for (_, queued) in self.servers[id.index()].exit_process(now) {
                self.start_retransmitting(
                    now,
                    queued,
                    LostSegment::Response,
                    unreachable_cause.unwrap_or(Cause::PodKilled),
                );
                self.attempts.release_from_pod(queued);
            }
        }
        if matches!(process, Process::Down | Process::Gone) {
            self.reset_host_lists(id, process == Process::Gone);
        }
        self.servers[id.index()].process = process;
        if before == Process::Frozen || process == Process::Frozen {
            self.on_freeze_change(now, id);
        }
        self.update_server_health_flag(id.index());
    }

    fn set_endpoint(&mut self, pod: PodId, endpoint: Endpoint) {
        let Some(&server) = self.server_ids_by_pod.get(&pod) else { return };
        let Server { service, zone, node, .. } = self.servers[server.index()];
        let entry = EndpointRef { zone, node, server };
        self.servers[server.index()].has_been_endpoint |= endpoint != Endpoint::Absent;
        for index in 0..self.services[service.index()].selecting_services.len() {
            let service = self.services[service.index()].selecting_services[index];
            let slice_entries = &mut self.services[service.index()].endpoints.slice_entries;
            let before = if endpoint == Endpoint::Absent {
                slice_entries.remove(&entry)
            } else {
                slice_entries.insert(entry, endpoint)
            };
            if before.unwrap_or(Endpoint::Absent) != endpoint {
                self.services_to_publish.insert(service);
                self.enqueue_target_groups(|group| group.service == service && group.target_type == TargetType::Ip);
            }
        }
    }

    /// Propagates all pending endpoint and target changes instantly, without recording load balancer events.
    fn jump_to_steady_state(&mut self, now: SimTime) {
        let event_count_before = self.balancer_events.len();
        self.services_to_publish.clear();
        self.services.iter_mut().for_each(|service| service.endpoints.publish(now, SimDuration::ZERO));
        (0..self.services.len() as u16)
            .for_each(|service| self.send_endpoints_to_callers(now, ServiceId(service), true));
        (0..self.target_groups.len() as u16).for_each(|group| self.set_steady_state_targets(now, GroupId(group)));
        self.balancers.iter_mut().for_each(BalancerState::expire_dns_caches);
        self.balancer_events.truncate(event_count_before);
    }
}
