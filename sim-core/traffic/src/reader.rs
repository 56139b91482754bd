//! Read access to the results, once the traffic simulation has reached the current time.

use sim_kernel::{SimDuration, SimTime};

use crate::change::Process;
use crate::components::attempts::AttemptPhase;
use crate::components::server::Server;
use crate::components::target_group::{TargetBackend, TargetHealth};
use crate::ids::{BalancerId, GroupId, PodId, ServiceId, ZoneId};
use crate::layout::{Connections, TargetType};
use crate::outcomes::{Failure, Flow, PodLoad};
use crate::traffic::Traffic;

impl Traffic {
    /// Returns the zone and health (true if healthy) of each registered target in a group. Does not advance the
    /// simulation.
    ///
    /// # Panics
    /// If the layout has no such group.
    pub fn targets(&self, group: GroupId) -> impl Iterator<Item = (ZoneId, bool)> {
        let targets = self.target_groups[group.index()].registered_targets.values().map(|id| &self.targets[id.index()]);
        targets.map(|target| (target.zone, target.health == TargetHealth::Healthy))
    }

    /// Returns the time up to which individual requests have been simulated. This time is earlier than `now` while
    /// request counts are being extrapolated (see [`Traffic::aggregating`]).
    pub(crate) fn requests_simulated_until(&self) -> SimTime {
        self.requests_paused_at().unwrap_or(self.now)
    }

    /// Returns the time that an HTTP probe would wait for a pod's response, or `None` if the pod is not serving. While
    /// request counts are being extrapolated, queues are not simulated and the wait is reported as zero. This is close
    /// enough, because extrapolation starts only if queueing times are short. In steady overload, the wait is that of
    /// the paused queue.
    pub(crate) fn probe_wait(&self, server: &Server) -> Option<SimDuration> {
        match self.requests_paused_at() {
            Some(paused_at) if self.is_aggregating_overload() => server.probe_wait(paused_at),
            Some(_) => (server.process == Process::Serving).then_some(SimDuration::ZERO),
            None => server.probe_wait(self.now),
        }
    }
}

/// A read-only view of the traffic simulation at one instant; see [`Traffic::at`].
#[derive(Clone, Copy, Debug)]
pub struct Reader<'a>(pub(crate) &'a Traffic);

impl<'a> Reader<'a> {
    /// Returns the request counts of each traffic source, followed by the counts of each Service's downstream calls.
    /// The order is the same as in the layout.
    pub fn flows(self) -> &'a [Flow] {
        &self.0.flows
    }

    /// Returns each kind of failure in a [`Flow`], with the number of requests that failed that way during the whole
    /// run. `flow` is an index into [`Reader::flows`].
    pub fn failures(self, flow: usize) -> impl Iterator<Item = (Failure, u64)> + Clone + use<'a> {
        self.0
            .failure_totals
            .get(flow)
            .into_iter()
            .flat_map(|all| &all.losses)
            .map(|summary| (summary.failure, summary.count))
    }

    /// Returns the number of DNS lookups by in-cluster clients so far: one per connection attempt.
    pub fn look_ups(self) -> u64 {
        self.0.dns_lookup_count
    }

    /// Returns how often the clients of a [`Flow`] have ejected a backend pod through outlier detection. `flow` is an
    /// index into [`Reader::flows`].
    pub fn ejections(self, flow: usize) -> u64 {
        self.0.senders.get(flow).and_then(|sender| sender.upstream.as_ref()).map_or(0, |upstream| upstream.ejections)
    }

    /// Returns only [`PodLoad::probe`], which is `None` also if the pod was never added.
    pub fn probe_wait(self, pod: PodId) -> Option<SimDuration> {
        self.0.probe_wait(&self.0.servers[self.0.server_ids_by_pod.get(&pod)?.index()])
    }

    /// Returns a pod's load, or `None` if the pod was never added.
    pub fn pod(self, pod: PodId) -> Option<PodLoad> {
        let (server, now) =
            (&self.0.servers[self.0.server_ids_by_pod.get(&pod)?.index()], self.0.requests_simulated_until());
        let (accepted, in_flight) = (server.accepted_requests, server.requests_in_flight);
        Some(PodLoad { accepted, cpu: server.cpu_used(now), in_flight, probe: self.0.probe_wait(server) })
    }

    /// Returns a pod's busy workers and its queued requests, or `None` if the pod was never added. While request counts
    /// are extrapolated, they are those of the moment at which that began.
    pub fn busy_workers_and_queue(self, pod: PodId) -> Option<[u64; 2]> {
        let (server, now) =
            (&self.0.servers[self.0.server_ids_by_pod.get(&pod)?.index()], self.0.requests_simulated_until());
        let reserved = server.worker_reservations.iter().filter(|(_, start)| *start > now).count();
        Some([server.workers.busy_count(now), (reserved + server.queue.len()) as u64])
    }

    /// Returns the CPU time that all past and present pods of a Service have spent on requests.
    pub fn service_cpu(self, service: ServiceId) -> SimDuration {
        let servers = self
            .0
            .servers
            .iter()
            .filter(|server| self.0.services[server.service.index()].selecting_services.contains(&service));
        SimDuration::from_nanos(
            servers
                .map(|server| server.cpu_used(self.0.requests_simulated_until()).as_nanos())
                .fold(0, u64::saturating_add),
        )
    }

    /// Returns whether a pod's readiness gates are satisfied. The load balancer controller must be working, and the pod
    /// must be healthy in every `ip` target group whose Service selects the pod.
    pub fn gate_is_open(self, pod: PodId) -> bool {
        let traffic = self.0;
        let Some(&server) = traffic.server_ids_by_pod.get(&pod) else { return false };
        let services = &traffic.services[traffic.servers[server.index()].service.index()].selecting_services;
        let groups = traffic.layout.groups.iter().zip(&traffic.target_groups);
        let mut gates =
            groups.filter(|(group, _)| services.contains(&group.service) && group.target_type == TargetType::Ip);
        gates.all(|(group, state)| {
            let health =
                state.registered_targets.get(&TargetBackend::Pod(server)).map(|id| traffic.targets[id.index()].health);
            traffic.balancers[group.balancer.index()].is_controller_working && health == Some(TargetHealth::Healthy)
        })
    }

    /// Returns CloudWatch's `HealthyHostCount` for a target group.
    ///
    /// # Panics
    /// If the layout has no such group.
    pub fn healthy_targets(self, group: GroupId) -> u32 {
        self.0.target_groups[group.index()].healthy_count
    }

    /// Returns whether a group has an unhealthy target whose health checks wait too long behind its requests.
    pub fn has_busy_target(self, group: GroupId) -> bool {
        let registered = self.0.target_groups[group.index()].registered_targets.values();
        registered
            .map(|id| &self.0.targets[id.index()])
            .any(|it| it.was_too_busy && it.health == TargetHealth::Unhealthy)
    }

    /// Returns the number of client connections to a load balancer, whether busy or idle.
    pub fn open_connections(self, balancer: BalancerId) -> u64 {
        let (traffic, now) = (self.0, self.0.requests_simulated_until());
        let per_flow = traffic.senders.iter().enumerate().filter_map(|(flow, sender)| {
            let frontend = sender.frontend.filter(|frontend| frontend.balancer == balancer)?;
            let pools = &traffic.connection_pools[sender.first_pool as usize..]
                [..traffic.layout.sources[flow].clients as usize];
            let idle = |max: u32, timeout: SimDuration| -> usize {
                let open = pools.iter().map(|pool| pool.iter().filter(|conn| now - conn.idle_since < timeout));
                open.map(|open| open.take(max as usize).count()).sum()
            };
            let attempts = traffic.attempts.iter().filter(|(_, attempt)| attempt.request.flow.index() == flow);
            let busy = attempts.filter(|(_, attempt)| {
                matches!(attempt.phase, AttemptPhase::AwaitingResponse | AttemptPhase::FailureScheduled)
            });
            let busy: usize = busy.map(|(_, attempt)| attempt.request.tally.weight() as usize).sum();
            let weight = usize::from(traffic.arrivals[flow].weight);
            Some(match sender.client.connections {
                Connections::PerRequest => busy,
                Connections::Pooled { idle_max, idle_timeout } => {
                    busy + weight * idle(idle_max, idle_timeout.min(frontend.idle_timeout))
                }
                Connections::Multiplexed { .. } => weight * idle(1, SimDuration::MAX),
            })
        });
        per_flow.sum::<usize>() as u64
    }

    /// Returns the number of requests and calls that have been sent and have neither succeeded nor finally failed.
    pub fn in_flight(self) -> u64 {
        let attempts = self.0.attempts.iter().filter(|(_, attempt)| attempt.is_in_flight());
        attempts.map(|(_, attempt)| attempt.request.tally.weight()).sum()
    }
}
