//! Read access to the results, once the traffic simulation has reached the current time.

use sim_kernel::{SimDuration, SimTime};

use crate::change::Process;
use crate::components::server::Server;
use crate::components::target_group::{Backend, Health};
use crate::components::tries::Phase;
use crate::facts::{Failure, Flow, PodLoad};
use crate::ids::{BalancerId, GroupId, PodId, ServiceId, ZoneId};
use crate::layout::{Connections, TargetType};
use crate::traffic::Traffic;

impl Traffic {
    /// The zone of each registered target of a group, and whether it is healthy, as of the last time that the traffic
    /// caught up.
    ///
    /// # Panics
    /// If the layout has no such group.
    pub fn targets(&self, group: GroupId) -> impl Iterator<Item = (ZoneId, bool)> {
        let targets = self.groups[group.index()].registered.values().map(|id| &self.targets[id.index()]);
        targets.map(|target| (target.zone, target.health == Health::Healthy))
    }

    /// The time that the requests in flight have reached.
    pub(crate) fn request_time(&self) -> SimTime {
        self.paused_at().unwrap_or(self.now)
    }

    /// How long an HTTP probe of a pod would wait now. Requests are skipped only while none waits long.
    pub(crate) fn probe(&self, server: &Server) -> Option<SimDuration> {
        match self.paused_at() {
            Some(_) => (server.process == Process::Serving).then_some(SimDuration::ZERO),
            None => server.probe(self.now),
        }
    }
}

/// The traffic at one instant; see [`Traffic::at`].
#[derive(Clone, Copy, Debug)]
pub struct Reader<'a>(pub(crate) &'a Traffic);

impl<'a> Reader<'a> {
    /// The counts of each source, then those of each Service's calls, in the order of the layout.
    pub fn flows(self) -> &'a [Flow] {
        &self.0.flows
    }

    /// How many requests of a flow have failed in each way, in all its windows. `flow` is an index into [`Reader::flows`].
    pub fn failures(self, flow: usize) -> impl Iterator<Item = (Failure, u64)> + Clone + use<'a> {
        self.0.losses.get(flow).into_iter().flat_map(|all| &all.losses).map(|loss| (loss.failure, loss.count))
    }

    /// The names that clients in the cluster have looked up so far: one for each attempt to connect.
    pub fn look_ups(self) -> u64 {
        self.0.look_ups
    }

    /// How often the callers of a flow have ejected a pod as an outlier. `flow` is an index into [`Reader::flows`].
    pub fn ejections(self, flow: usize) -> u64 {
        self.0.senders.get(flow).and_then(|sender| sender.upstream.as_ref()).map_or(0, |upstream| upstream.ejections)
    }

    /// A pod's load; `None` if it was never added.
    pub fn pod(self, pod: PodId) -> Option<PodLoad> {
        let (server, now) = (&self.0.servers[self.0.pods.get(&pod)?.index()], self.0.request_time());
        let (accepted, in_flight) = (server.accepted, server.in_flight);
        Some(PodLoad { accepted, cpu: server.cpu_used(now), in_flight, probe: self.0.probe(server) })
    }

    /// The CPU time that all past and present pods of a Service have spent on requests.
    pub fn service_cpu(self, service: ServiceId) -> SimDuration {
        let servers =
            self.0.servers.iter().filter(|server| self.0.services[server.service.index()].listed_in.contains(&service));
        SimDuration::from_nanos(
            servers.map(|server| server.cpu_used(self.0.request_time()).as_nanos()).fold(0, u64::saturating_add),
        )
    }

    /// Whether the controller would open a pod's readiness gates now: it works, and the pod is healthy in each target
    /// group of type ip whose Service selects it.
    pub fn gate_is_open(self, pod: PodId) -> bool {
        let traffic = self.0;
        let Some(&server) = traffic.pods.get(&pod) else { return false };
        let services = &traffic.services[traffic.servers[server.index()].service.index()].listed_in;
        let groups = traffic.layout.groups.iter().zip(&traffic.groups);
        let mut gates =
            groups.filter(|(group, _)| services.contains(&group.service) && group.target_type == TargetType::Ip);
        gates.all(|(group, state)| {
            let health = state.registered.get(&Backend::Pod(server)).map(|id| traffic.targets[id.index()].health);
            traffic.balancers[group.balancer.index()].controller_works && health == Some(Health::Healthy)
        })
    }

    /// CloudWatch's `HealthyHostCount`.
    ///
    /// # Panics
    /// If the layout has no such group.
    pub fn healthy_targets(self, group: GroupId) -> u32 {
        let registered = self.0.groups[group.index()].registered.values();
        registered.filter(|id| self.0.targets[id.index()].health == Health::Healthy).count() as u32
    }

    /// The clients' connections to a load balancer, busy or idle.
    pub fn open_connections(self, balancer: BalancerId) -> u64 {
        let (traffic, now) = (self.0, self.0.request_time());
        let of_flow = traffic.senders.iter().enumerate().filter_map(|(flow, sender)| {
            let front = sender.front.filter(|front| front.balancer == balancer)?;
            let pools = &traffic.pools[sender.first_pool as usize..][..traffic.layout.sources[flow].clients as usize];
            let idle = |most: u32, timeout: SimDuration| -> usize {
                let open = pools.iter().map(|pool| pool.iter().filter(|one| now - one.idle_since < timeout));
                open.map(|open| open.take(most as usize).count()).sum()
            };
            let tries = traffic.tries.iter().filter(|(_, one)| one.request.flow.index() == flow);
            let busy = tries.filter(|(_, one)| matches!(one.phase, Phase::Waiting | Phase::Failing));
            Some(match sender.client.connections {
                Connections::PerRequest => busy.count(),
                Connections::Pooled { idle_max, idle_timeout } => {
                    busy.count() + idle(idle_max, idle_timeout.min(front.idle_timeout))
                }
                Connections::Multiplexed { .. } => idle(1, SimDuration::MAX),
            })
        });
        of_flow.sum::<usize>() as u64
    }

    /// The requests and calls that were sent, and have neither been answered nor failed for good.
    pub fn in_flight(self) -> u64 {
        self.0.tries.iter().filter(|(_, one)| one.is_open()).count() as u64
    }
}
