//! How a try finds its pod.
//!
//! ```text
//! ClusterIP   connection: CoreDNS -> kube-proxy -> pod
//! layer 4     connection: DNS -> address -> target -> (kube-proxy) -> pod
//! layer 7     connection: DNS -> address;   request: target;   the balancer's connection: (kube-proxy) -> pod
//! ```

use std::sync::Arc;

use sim_kernel::{Draw, Purpose, SimDuration, SimTime};

use super::TICK;
use crate::change::Process;
use crate::facts::{Cause, Symptom};
use crate::ids::{FlowId, NodeId, ServerId, ServiceId, TargetId, TryId, ZoneId};
use crate::layout::{BalancerKind, Distribution, TargetType};
use crate::stations::endpoints::{Listed, View};
use crate::stations::fabric::Path;
use crate::stations::pool::{Connection, Route};
use crate::stations::sender::Front;
use crate::stations::target_group::Backend;
use crate::stations::tries::Try;
use crate::traffic::Traffic;

pub const TARGET: Purpose = Purpose::new("traffic/target");
pub const ENDPOINT: Purpose = Purpose::new("traffic/endpoint");
const PROXY: Purpose = Purpose::new("traffic/kube-proxy");
const LOOK_UP: Purpose = Purpose::new("traffic/look-up");
const LOSS: Purpose = Purpose::new("traffic/packet-loss");

/// Linux gives up after this many retransmissions (`tcp_retries2`).
const RETRANSMISSIONS_MAX: u32 = 15;

/// Why a try does not reach a pod now.
#[derive(Clone, Copy, Debug)]
pub enum Miss {
    /// It fails after this time.
    Fails(SimDuration, Symptom, Cause),
    /// It vanishes on an open connection.
    Silent(Cause),
    /// It does not reach the load balancer, and the client gives up after this time or its time-out.
    NoBalancer(SimDuration, Symptom),
    /// The name will be resolved after this time.
    Resolving(SimDuration),
}

/// Why a connection is not established.
#[derive(Clone, Copy, Debug)]
pub enum Unconnected {
    Refused(Cause),
    Dropped(Cause),
}

impl Traffic {
    /// Sets a try's route, and its time on the network.
    #[inline(always)]
    pub(super) fn route(&mut self, now: SimTime, id: TryId) -> Result<(), Miss> {
        let kept = self.take_client_connection(now, id);
        match (self.senders[self.tries[id].request.flow.index()].front, kept) {
            (Some(front), _) => self.through_balancer(now, id, front, kept),
            (None, Some(kept)) => self.reuse(now, id, kept),
            (None, None) => {
                self.look_up(id)?;
                self.connect_to_cluster_ip(now, id)
            }
        }
    }

    #[inline(never)]
    fn look_up(&mut self, id: TryId) -> Result<(), Miss> {
        self.look_ups += 1;
        self.tries[id].travel += self.dns_time;
        if self.dns_errors > 0.0 && self.run.draw(LOOK_UP, self.tries[id].key, 1).chance(self.dns_errors) {
            return Err(Miss::Fails(SimDuration::ZERO, Symptom::NameNotResolved, Cause::Dns));
        }
        if self.dns_loss <= 0.0 {
            return Ok(());
        }
        let (timeout, attempts) = (self.layout.network.dns_timeout, u64::from(self.layout.network.dns_attempts));
        let mut draw = self.run.draw(LOOK_UP, self.tries[id].key, 0);
        match (0..attempts).find(|_| !draw.chance(self.dns_loss)) {
            Some(0) => Ok(()),
            Some(lost) => Err(Miss::Resolving((timeout * lost).max(TICK))),
            None => Err(Miss::Fails(timeout * attempts, Symptom::NameNotResolved, Cause::Dns)),
        }
    }

    #[inline(never)]
    pub(super) fn connect_to_cluster_ip(&mut self, now: SimTime, id: TryId) -> Result<(), Miss> {
        let Try { key, request, .. } = self.tries[id];
        let server = self.endpoint_for(now, key, request.flow, request.client);
        self.tries[id].route.from = self.place_of(request.flow, request.client).0;
        self.connect(id, server.ok_or(Unconnected::Refused(Cause::NoEndpoint)))?;
        self.client_connected(now, id);
        Ok(())
    }

    /// kube-proxy's choice for a new connection to a ClusterIP.
    #[inline(never)]
    pub(super) fn endpoint_for(&self, now: SimTime, key: u64, flow: FlowId, client: u32) -> Option<ServerId> {
        let (zone, node) = self.place_of(flow, client);
        let service = self.senders[flow.index()].service;
        let distribution = self.layout.services[service.index()].distribution;
        any_of(self.view(now, service, node).cluster(distribution, zone, node), &mut self.run.draw(ENDPOINT, key, 0))
    }

    /// The zone and node of a client in the cluster. Each client of a source is on a node of its own, without pods.
    #[inline(always)]
    pub(super) fn place_of(&self, flow: FlowId, client: u32) -> (ZoneId, NodeId) {
        if self.senders[flow.index()].is_call {
            let caller = &self.servers[client as usize];
            return (caller.zone, caller.node);
        }
        let zones = u32::from(self.layout.zones);
        let (home, lit) = (ZoneId((client % zones) as u8), self.fabric.lit);
        let zone = if lit.contains(home) { home } else { lit.cycled(client / zones).unwrap_or(home) };
        (zone, NodeId(u32::MAX - client))
    }

    #[inline(always)]
    fn through_balancer(
        &mut self,
        now: SimTime,
        id: TryId,
        front: Front,
        kept: Option<Connection>,
    ) -> Result<(), Miss> {
        self.reach_balancer(now, id, front, kept)?;
        let is_proxy = front.kind.routes_requests();
        if is_proxy && kept.is_none() {
            self.client_connected(now, id);
        }
        if self.balancers[front.balancer.index()].size.as_mut().is_some_and(|size| !size.admit(now)) {
            return Err(self.rejection(id, front, Cause::BalancerOverloaded));
        }
        if let Some(kept) = kept.filter(|_| !is_proxy) {
            return self.reuse(now, id, kept);
        }
        let target = self.choose_target(now, id, front)?;
        if is_proxy && let Some(kept) = self.take_target_connection(now, id, front) {
            return self.reuse(now, id, kept);
        }
        let this = &self.tries[id];
        let server = self.pod_behind(now, this.route.from, target, &mut self.run.draw(ENDPOINT, this.key, 0));
        self.connect(id, server)?;
        self.tries[id].opened_behind = now;
        if !is_proxy {
            self.client_connected(now, id);
        }
        Ok(())
    }

    #[inline(always)]
    fn reach_balancer(&mut self, now: SimTime, id: TryId, front: Front, kept: Option<Connection>) -> Result<(), Miss> {
        let Try { key, request, .. } = &self.tries[id];
        let address = kept.map_or_else(
            || self.resolve_balancer(now, *key, request.flow, request.client, front.balancer),
            |kept| kept.route().from,
        );
        self.tries[id].route.from = address;
        let Ok(path) = self.fabric.path_to_balancer(address) else {
            let client = &self.senders[self.tries[id].request.flow.index()].client;
            return Err(match kept {
                Some(_) => Miss::NoBalancer(client.timeout, Symptom::Timeout),
                None => Miss::NoBalancer(client.connect_timeout, Symptom::ConnectTimeout),
            });
        };
        if kept.is_none() {
            self.round_trip(id, path);
        }
        self.round_trip(id, path);
        Ok(())
    }

    #[inline(always)]
    fn choose_target(&mut self, now: SimTime, id: TryId, front: Front) -> Result<TargetId, Miss> {
        let (this, group) = (&self.tries[id], front.group.index());
        let draw = || self.run.draw(TARGET, this.key, 0);
        let chosen = self.groups[group].choose(now, this.route.from, &self.layout.groups[group], &self.targets, draw);
        let (turn, target) = chosen.ok_or_else(|| self.rejection(id, front, Cause::NoTarget))?;
        self.groups[group].take_turn(this.route.from, turn);
        self.tries[id].route.target = target;
        Ok(target)
    }

    /// How a balancer turns a try away. AWS does not document it for an NLB; it is assumed to drop the packets.
    #[cold]
    fn rejection(&self, id: TryId, front: Front, cause: Cause) -> Miss {
        match front.kind {
            BalancerKind::Application | BalancerKind::ClassicHttp => {
                Miss::Fails(SimDuration::ZERO, Symptom::Http503, cause)
            }
            BalancerKind::ClassicTcp => Miss::Fails(SimDuration::ZERO, Symptom::Reset, cause),
            BalancerKind::Network => self.unconnected(id, Unconnected::Dropped(cause)),
        }
    }

    /// The pod to which a new connection to a target leads.
    #[inline(never)]
    pub(super) fn pod_behind(
        &self,
        now: SimTime,
        from: ZoneId,
        id: TargetId,
        draw: &mut Draw,
    ) -> Result<ServerId, Unconnected> {
        let target = &self.targets[id.index()];
        let node = match target.backend {
            Backend::Pod(server) => return Ok(server),
            Backend::Node(node) => node,
        };
        self.fabric.path_to_node(from, node).map_err(Unconnected::Dropped)?;
        let group = &self.layout.groups[target.group.index()];
        let view = self.view(now, group.service, node);
        if group.target_type == TargetType::InstanceLocal
            && !view.cluster(Distribution::Any, target.zone, node).is_empty()
        {
            return any_of(view.local(target.zone, node), draw).ok_or(Unconnected::Dropped(Cause::NoEndpoint));
        }
        let distribution = self.layout.services[group.service.index()].distribution;
        any_of(view.cluster(distribution, target.zone, node), draw).ok_or(Unconnected::Refused(Cause::NoEndpoint))
    }

    /// A Service's endpoints as a node's kube-proxy knows them.
    pub(super) fn view(&self, now: SimTime, service: ServiceId, node: NodeId) -> &Arc<View> {
        self.services[service.index()].endpoints.view(node, |written| {
            // The writes of one second share a delay, or a burst of them would arrive with the least of many draws.
            let mut draw = self.run.draw(PROXY, node.0.into(), written.as_nanos() / 1_000_000_000);
            let age = now - written;
            age >= self.proxy_delay_max || age >= self.layout.network.proxy_delay.duration(&mut draw)
        })
    }

    /// Opens a connection to a pod, and sends a try on it.
    #[inline(never)]
    fn connect(&mut self, id: TryId, server: Result<ServerId, Unconnected>) -> Result<(), Miss> {
        let server = server.map_err(|why| self.unconnected(id, why))?;
        let route = Route { server, ..self.tries[id].route };
        let path = self.handshake(route).map_err(|why| self.unconnected(id, why))?;
        self.tries[id].route = route;
        self.round_trip(id, path);
        self.round_trip(id, path);
        Ok(())
    }

    pub(super) fn handshake(&self, route: Route) -> Result<Path, Unconnected> {
        let path = self.path_of(route).map_err(Unconnected::Dropped)?;
        match self.servers[route.server.index()].process {
            Process::Serving | Process::Frozen => Ok(path),
            _ => Err(Unconnected::Refused(Cause::PortClosed)),
        }
    }

    #[cold]
    fn unconnected(&self, id: TryId, why: Unconnected) -> Miss {
        let sender = &self.senders[self.tries[id].request.flow.index()];
        match (why, sender.front) {
            (Unconnected::Refused(cause), _) => {
                Miss::Fails(self.layout.network.round_trip_in_zone, sender.sees(Symptom::Refused), cause)
            }
            (Unconnected::Dropped(cause), Some(front)) if sender.is_proxied() => {
                Miss::Fails(self.layout.balancers[front.balancer.index()].connect_timeout, Symptom::Http504, cause)
            }
            (Unconnected::Dropped(cause), _) => {
                Miss::Fails(sender.client.connect_timeout, Symptom::ConnectTimeout, cause)
            }
        }
    }

    /// The path from a route's start to its pod, or why packets vanish on it.
    #[inline(always)]
    pub(super) fn path_of(&self, route: Route) -> Result<Path, Cause> {
        let server = &self.servers[route.server.index()];
        let path = match self.targets.get(route.target.index()).map(|target| (target.backend, target.zone)) {
            Some((Backend::Node(node), zone)) if node != server.node => {
                self.fabric.path_to_node(route.from, node)?.then(self.fabric.path_to_node(zone, server.node)?)
            }
            _ => self.fabric.path_to_node(route.from, server.node)?,
        };
        if server.process == Process::Gone {
            return Err(Cause::PodGone);
        }
        if server.link.loss >= 1.0 { Err(Cause::Network) } else { Ok(path.then(server.link)) }
    }

    /// Adds a round trip to a try's time on the network.
    #[inline(always)]
    pub(super) fn round_trip(&mut self, id: TryId, path: Path) {
        let request = &self.tries[id].request;
        let is_call = self.senders[request.flow.index()].is_call;
        let path = if is_call { path.then(self.servers[request.client as usize].link) } else { path };
        let time =
            if path.loss > 0.0 { path.round_trip + self.retransmissions(id, path.loss) } else { path.round_trip };
        self.tries[id].travel += time;
        if time > self.fabric.usual_round_trip {
            self.blame(id, Cause::Network, time);
        }
    }

    /// The time that lost packets add to a round trip: at least a tick, so that the next one has a draw of its own.
    #[cold]
    fn retransmissions(&self, id: TryId, loss: f64) -> SimDuration {
        let mut draw = self.run.draw(LOSS, self.tries[id].key, self.tries[id].travel.as_nanos());
        let lost = (0..RETRANSMISSIONS_MAX).take_while(|_| draw.chance(loss)).count();
        self.layout.network.retransmission * ((1 << lost) - 1) + TICK
    }
}

fn any_of(candidates: &[Listed], draw: &mut Draw) -> Option<ServerId> {
    (!candidates.is_empty()).then(|| candidates[draw.below(candidates.len() as u64) as usize].server)
}
