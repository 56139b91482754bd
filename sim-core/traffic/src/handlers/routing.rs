//! Routing of an attempt to a pod.
//!
//! ```text
//! ClusterIP   connection: CoreDNS -> kube-proxy -> pod
//! layer 4     connection: DNS -> address -> target -> (kube-proxy) -> pod
//! layer 7     connection: DNS -> address;   request: target;   the balancer's connection: (kube-proxy) -> pod
//! ```

use std::sync::Arc;

use sim_kernel::{Draw, Purpose, SimDuration, SimTime};

use super::TICK;
use super::retransmission::Segment;
use crate::change::Process;
use crate::components::endpoints::{Listed, View};
use crate::components::fabric::Path;
use crate::components::pool::{Connection, Route};
use crate::components::sender::Front;
use crate::components::target_group::Backend;
use crate::components::tries::{Try, derived};
use crate::facts::{Cause, Symptom};
use crate::ids::{FlowId, NodeId, ServerId, ServiceId, TargetId, TryId, ZoneId};
use crate::layout::{BalancerKind, Distribution, TargetType};
use crate::traffic::Traffic;

pub const TARGET: Purpose = Purpose::new("traffic/target");
pub const ENDPOINT: Purpose = Purpose::new("traffic/endpoint");
const PROXY: Purpose = Purpose::new("traffic/kube-proxy");
const LOOK_UP: Purpose = Purpose::new("traffic/look-up");
const LOSS: Purpose = Purpose::new("traffic/packet-loss");

/// The reason why an attempt does not reach a pod immediately.
#[derive(Clone, Copy, Debug)]
pub enum Miss {
    /// The attempt fails after this delay.
    Fails(SimDuration, Symptom, Cause),
    /// A packet is lost and will be retransmitted.
    Lost(Segment, Cause),
}

/// The reason why a connection is not established.
#[derive(Clone, Copy, Debug)]
pub enum Unconnected {
    Refused(Cause),
    Dropped(Cause),
}

impl Traffic {
    /// Routes an attempt and computes its network time.
    #[inline(always)]
    pub(super) fn route(&mut self, now: SimTime, id: TryId) -> Result<(), Miss> {
        if self.senders[self.tries[id].request.flow.index()].upstream.is_some() {
            return self.route_upstream(now, id);
        }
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
    pub(super) fn look_up(&mut self, id: TryId) -> Result<(), Miss> {
        self.look_ups += 1;
        self.tries[id].travel += self.dns_time;
        self.query(id, 0)
    }

    /// Queries CoreDNS, after `lost` earlier queries without a response.
    pub(super) fn query(&self, id: TryId, lost: u32) -> Result<(), Miss> {
        let draw = |ordinal| self.run.draw(LOOK_UP, self.tries[id].key, 2 * u64::from(lost) + ordinal);
        if self.dns_loss > 0.0 && draw(0).chance(self.dns_loss) {
            return Err(Miss::Lost(Segment::Query, Cause::Dns));
        }
        if self.dns_errors > 0.0 && draw(1).chance(self.dns_errors) {
            return Err(Miss::Fails(SimDuration::ZERO, Symptom::NameNotResolved, Cause::Dns));
        }
        Ok(())
    }

    #[inline(never)]
    pub(super) fn connect_to_cluster_ip(&mut self, now: SimTime, id: TryId) -> Result<(), Miss> {
        let Try { key, request, .. } = self.tries[id];
        let server = self.endpoint_for(now, key, request.flow, request.client);
        self.tries[id].route.from = self.place_of(request.flow, request.client).0;
        self.connect(now, id, server.ok_or(Unconnected::Refused(Cause::NoEndpoint)))
    }

    /// Returns kube-proxy's choice of pod for a new connection to a ClusterIP.
    #[inline(never)]
    pub(super) fn endpoint_for(&self, now: SimTime, key: u64, flow: FlowId, client: u32) -> Option<ServerId> {
        let (zone, node) = self.place_of(flow, client);
        let service = self.senders[flow.index()].service;
        let distribution = self.layout.services[service.index()].distribution;
        any_of(self.view(now, service, node).cluster(distribution, zone, node), &mut self.run.draw(ENDPOINT, key, 0))
    }

    /// Returns the zone and node of an in-cluster client. Each client of a source has its own node, without pods.
    #[inline(always)]
    pub(crate) fn place_of(&self, flow: FlowId, client: u32) -> (ZoneId, NodeId) {
        if self.senders[flow.index()].is_call {
            let caller = &self.servers[client as usize];
            return (caller.zone, caller.node);
        }
        let zones = u32::from(self.layout.zones);
        let (preferred, lit) = (ZoneId((client % zones) as u8), self.fabric.lit);
        let zone = if lit.contains(preferred) { preferred } else { lit.cycled(client / zones).unwrap_or(preferred) };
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
        let Try { key, request, .. } = &self.tries[id];
        self.tries[id].route.from = kept.map_or_else(
            || self.resolve_balancer(now, *key, request.flow, request.client, front.balancer),
            |kept| kept.route().from,
        );
        if kept.is_none() {
            self.connect_to_balancer(now, id)?;
        }
        self.send_to_balancer(now, id, front, kept)
    }

    /// Performs the TCP handshake with the load balancer address in the attempt's route.
    #[inline(always)]
    pub(super) fn connect_to_balancer(&mut self, now: SimTime, id: TryId) -> Result<(), Miss> {
        let path = self.fabric.path_to_balancer(self.tries[id].route.from);
        path.and_then(|path| self.round_trip(now, id, path)).map_err(|cause| Miss::Lost(Segment::SynToBalancer, cause))
    }

    /// Sends an attempt to the load balancer, which forwards it.
    #[inline(always)]
    pub(super) fn send_to_balancer(
        &mut self,
        now: SimTime,
        id: TryId,
        front: Front,
        kept: Option<Connection>,
    ) -> Result<(), Miss> {
        let path = self.fabric.path_to_balancer(self.tries[id].route.from);
        path.and_then(|path| self.round_trip(now, id, path))
            .map_err(|cause| Miss::Lost(Segment::RequestToBalancer(kept), cause))?;
        if front.kind.routes_requests() && kept.is_none() {
            self.client_connected(now, id);
        }
        self.forward(now, id, front, kept)
    }

    /// Forwards an attempt from a load balancer to a target.
    #[inline(always)]
    pub(super) fn forward(
        &mut self,
        now: SimTime,
        id: TryId,
        front: Front,
        kept: Option<Connection>,
    ) -> Result<(), Miss> {
        let is_proxy = front.kind.routes_requests();
        if self.balancers[front.balancer.index()].size.as_mut().is_some_and(|size| !size.admit(now)) {
            return Err(rejection(front, kept, Cause::BalancerOverloaded));
        }
        if let Some(kept) = kept.filter(|_| !is_proxy) {
            return self.reuse(now, id, kept);
        }
        self.choose_target(now, id, front)?;
        if is_proxy && let Some(kept) = self.take_target_connection(now, id, front) {
            return self.reuse(now, id, kept);
        }
        self.connect_to_target(now, id)
    }

    /// Opens a connection to the target in the attempt's route and sends the attempt on it.
    pub(super) fn connect_to_target(&mut self, now: SimTime, id: TryId) -> Result<(), Miss> {
        let Try { key, route, .. } = self.tries[id];
        let server = self.pod_behind(now, route.from, route.target, &mut self.run.draw(ENDPOINT, key, 0));
        self.connect(now, id, server)
    }

    #[inline(always)]
    fn choose_target(&mut self, now: SimTime, id: TryId, front: Front) -> Result<(), Miss> {
        let (this, group) = (&self.tries[id], front.group.index());
        let draw = || self.run.draw(TARGET, this.key, 0);
        let chosen = self.groups[group].choose(now, this.route.from, &self.layout.groups[group], &self.targets, draw);
        let (turn, target) = chosen.ok_or_else(|| rejection(front, None, Cause::NoTarget))?;
        self.groups[group].take_turn(this.route.from, turn);
        self.tries[id].route.target = target;
        Ok(())
    }

    /// Returns the pod that a new connection to a target reaches.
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

    /// Returns a Service's endpoints as a node's kube-proxy sees them.
    pub(crate) fn view(&self, now: SimTime, service: ServiceId, node: NodeId) -> &Arc<View> {
        self.services[service.index()].endpoints.view(node, |written| {
            // Writes in the same second share one delay, or a burst would arrive with the minimum of many draws.
            let mut draw = self.run.draw(PROXY, node.0.into(), written.as_nanos() / 1_000_000_000);
            let age = now - written;
            age >= self.proxy_delay_max || age >= self.layout.network.proxy_delay.duration(&mut draw)
        })
    }

    /// Opens a connection to a pod and sends the attempt on it.
    #[inline(never)]
    pub(super) fn connect(
        &mut self,
        now: SimTime,
        id: TryId,
        server: Result<ServerId, Unconnected>,
    ) -> Result<(), Miss> {
        let server = server.map_err(|error| self.unconnected(id, Segment::SynToNode, error))?;
        let (route, syn) = (Route { server, ..self.tries[id].route }, Segment::SynToPod(server));
        let handshake = self.handshake(route);
        if let Err(Unconnected::Refused(_)) = handshake {
            // Sets the route, because the pod's sidecar may respond instead of the application.
            self.tries[id].route = route;
        }
        let path = handshake.map_err(|error| self.unconnected(id, syn, error))?;
        self.round_trip(now, id, path).map_err(|cause| Miss::Lost(syn, cause))?;
        let this = &mut self.tries[id];
        (this.route, this.opened_behind) = (route, now);
        if !self.senders[this.request.flow.index()].is_proxied() {
            self.client_connected(now, id);
        }
        let request = Segment::RequestToPod { life: self.servers[server.index()].life, expires: SimTime::MAX };
        self.round_trip(now, id, path).map_err(|cause| Miss::Lost(request, cause))
    }

    pub(super) fn handshake(&self, route: Route) -> Result<Path, Unconnected> {
        let path = self.path_of(route).map_err(Unconnected::Dropped)?;
        match self.servers[route.server.index()].process {
            Process::Serving | Process::Frozen => Ok(path),
            _ => Err(Unconnected::Refused(Cause::PortClosed)),
        }
    }

    #[cold]
    fn unconnected(&self, id: TryId, syn: Segment, error: Unconnected) -> Miss {
        let sender = &self.senders[self.tries[id].request.flow.index()];
        match error {
            Unconnected::Refused(cause) => {
                Miss::Fails(self.layout.network.round_trip_in_zone, sender.sees(Symptom::Refused), cause)
            }
            Unconnected::Dropped(cause) => Miss::Lost(syn, cause),
        }
    }

    /// Returns the path from a route's entry point to its pod, or the cause of its failure.
    #[inline(always)]
    pub(crate) fn path_of(&self, route: Route) -> Result<Path, Cause> {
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

    /// Adds a round trip to the attempt's network time, unless a packet is lost.
    #[inline(always)]
    pub(super) fn round_trip(&mut self, now: SimTime, id: TryId, path: Path) -> Result<(), Cause> {
        let request = &self.tries[id].request;
        let is_call = self.senders[request.flow.index()].is_call;
        let path = if is_call { path.then(self.servers[request.client as usize].link) } else { path };
        if path.loss > 0.0 && self.loses_packet(now, id, path) {
            return Err(Cause::Network);
        }
        self.tries[id].travel += path.round_trip;
        if path.round_trip > self.fabric.usual_round_trip {
            self.blame(id, Cause::Network, path.round_trip);
        }
        Ok(())
    }

    /// Draws whether a packet is lost. Each call adds a tick to the network time, which makes the next draw
    /// independent.
    #[cold]
    pub(super) fn loses_packet(&mut self, now: SimTime, id: TryId, path: Path) -> bool {
        let this = &mut self.tries[id];
        this.travel += TICK;
        self.run.draw(LOSS, derived(this.key, this.travel.as_nanos()), now.as_nanos()).chance(path.loss)
    }
}

/// Returns the error with which a load balancer rejects an attempt. AWS does not document this for an NLB, which is
/// assumed to drop the packets.
#[cold]
fn rejection(front: Front, kept: Option<Connection>, cause: Cause) -> Miss {
    match front.kind {
        BalancerKind::Application | BalancerKind::ClassicHttp => {
            Miss::Fails(SimDuration::ZERO, Symptom::Http503, cause)
        }
        BalancerKind::ClassicTcp => Miss::Fails(SimDuration::ZERO, Symptom::Reset, cause),
        BalancerKind::Network => Miss::Lost(Segment::AtBalancer(kept), cause),
    }
}

fn any_of(candidates: &[Listed], draw: &mut Draw) -> Option<ServerId> {
    (!candidates.is_empty()).then(|| candidates[draw.below(candidates.len() as u64) as usize].server)
}
