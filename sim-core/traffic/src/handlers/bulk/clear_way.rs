//! Routing on the fast path. State changes only after the whole route to the pod has been found healthy.

use sim_kernel::{SimDuration, SimTime};

use crate::change::{Impairment, Process};
use crate::components::fabric::Path;
use crate::components::pool::{Connection, Route};
use crate::components::sender::{Front, Sender};
use crate::components::target_group::Backend;
use crate::components::tries::Request;
use crate::handlers::TICK;
use crate::handlers::routing::{ENDPOINT, TARGET};
use crate::ids::ZoneId;
use crate::layout::Connections;
use crate::traffic::Traffic;

/// A route to a pod without packet loss, unusual delay or closed connections.
#[derive(Clone, Copy)]
pub struct ClearWay {
    pub route: Route,
    /// The zone of the target, or of the entry point if there is no target.
    pub via: ZoneId,
    pub travel: SimDuration,
    /// Whether the client has opened a new connection.
    pub is_new: bool,
    /// The opening times of the client's connection and of the connection to the pod.
    pub opened: SimTime,
    pub opened_behind: SimTime,
}

/// The load balancer state that a route consumes: a round-robin position and an idle connection to the target.
#[derive(Default)]
struct Claims {
    turn: Option<usize>,
    connection: Option<usize>,
}

impl Traffic {
    /// Recomputes whether a pod is serving, reachable and free of faults.
    pub(crate) fn review(&mut self, index: usize) {
        let server = &mut self.servers[index];
        server.is_sound = server.process == Process::Serving
            && server.run_window.is_none()
            && (server.link, server.delay) == (Path::default(), SimDuration::ZERO)
            && [server.impairment, self.services[server.service.index()].impairment] == [Impairment::NONE; 2]
            && self.fabric.node(server.node).is_some_and(|node| node.reachable && node.zone == server.zone);
    }

    /// Routes an attempt and takes its connections. Returns `None` without side effects if the route is not healthy.
    #[inline(always)]
    pub(super) fn take_clear_way<const IS_CALL: bool>(
        &mut self,
        now: SimTime,
        key: u64,
        request: Request,
    ) -> Option<ClearWay> {
        let (sender, pool) = (&self.senders[request.flow.index()], &self.pools[request.pool as usize]);
        let (index, kept) = pool.newest_idle(now).unzip();
        if kept.is_some_and(|kept| sender.has_expired(now, kept)) {
            return None;
        }
        let way = match &sender.front {
            Some(front) if !IS_CALL => {
                let (way, claims) = self.through(now, key, request, sender, front, kept)?;
                if let Some(turn) = claims.turn {
                    self.groups[front.group.index()].take_turn(way.route.from, turn);
                }
                if let Some(index) = claims.connection {
                    self.targets[way.route.target.index()].pool.remove(index, u32::MAX);
                }
                way
            }
            _ => self.to_cluster_ip::<IS_CALL>(now, key, request, sender, kept)?,
        };
        let pool = &mut self.pools[request.pool as usize];
        match (sender.client.connections, index) {
            (Connections::Pooled { idle_max, .. }, Some(index)) => pool.remove(index, idle_max),
            (Connections::Multiplexed { .. }, _) => {
                let route = if sender.is_proxied() { Route::entering(way.route.from) } else { way.route };
                pool.share(Connection::new(now, way.opened, route));
            }
            _ => {}
        }
        Some(way)
    }

    #[inline(always)]
    fn to_cluster_ip<const IS_CALL: bool>(
        &self,
        now: SimTime,
        key: u64,
        request: Request,
        sender: &Sender,
        kept: Option<&Connection>,
    ) -> Option<ClearWay> {
        let from = match IS_CALL {
            true => self.servers.get(request.client as usize).filter(|caller| caller.is_sound)?.zone,
            false => self.place_of(request.flow, request.client).0,
        };
        let (server, look_up) = match kept {
            Some(kept) if kept.route().from == from => (kept.route().server, SimDuration::ZERO),
            None if self.dns_loss <= 0.0 && self.dns_errors <= 0.0 => {
                (self.endpoint_for(now, key, request.flow, request.client)?, self.dns_time)
            }
            _ => return None,
        };
        let round_trip = self.fabric.healthy(from, self.servers[server.index()].zone)?;
        let way = self.to_pod(now, sender, Route { server, ..Route::entering(from) }, round_trip, kept)?;
        Some(ClearWay { travel: way.travel + look_up, ..way })
    }

    #[inline(always)]
    fn through(
        &self,
        now: SimTime,
        key: u64,
        request: Request,
        sender: &Sender,
        front: &Front,
        kept: Option<&Connection>,
    ) -> Option<(ClearWay, Claims)> {
        let (from, opened, trips) = match kept {
            Some(kept) => (kept.route().from, kept.opened, 1),
            None => (self.resolve_balancer(now, key, request.flow, request.client, front.balancer), now, 2),
        };
        let outside = self.fabric.healthy(ZoneId::OUTSIDE, from).filter(|_| !front.has_limit)? * trips;
        let (route, backend_conn, claims) = match kept {
            Some(connection) if !front.kind.routes_requests() => (connection.route(), kept, Claims::default()),
            _ => self.next_target(now, key, front, from)?,
        };
        let (target, server) = (&self.targets[route.target.index()], &self.servers[route.server.index()]);
        if backend_conn.is_some_and(|kept| kept.opened < target.cut || now - kept.idle_since >= front.idle_timeout) {
            return None;
        }
        let round_trip = match target.backend {
            Backend::Pod(_) => self.fabric.healthy(from, server.zone)?,
            Backend::Node(_) => self.through_node_port(route)?,
        };
        let way = self.to_pod(now, sender, route, round_trip, backend_conn)?;
        Some((
            ClearWay { via: target.zone, travel: way.travel + outside, is_new: kept.is_none(), opened, ..way },
            claims,
        ))
    }

    /// Returns the route to the load balancer's next target, with an idle connection to it if there is one.
    #[inline(always)]
    fn next_target(
        &self,
        now: SimTime,
        key: u64,
        front: &Front,
        from: ZoneId,
    ) -> Option<(Route, Option<&Connection>, Claims)> {
        let (group, draw) = (front.group.index(), || self.run.draw(TARGET, key, 0));
        let (turn, target) = self.groups[group].choose(now, from, &self.layout.groups[group], &self.targets, draw)?;
        let (connection, kept) = self.targets[target.index()].pool.newest_idle(now).unzip();
        let server = match kept {
            Some(kept) => kept.route().server,
            None => self.pod_behind(now, from, target, &mut self.run.draw(ENDPOINT, key, 0)).ok()?,
        };
        Some((Route { from, target, server }, kept, Claims { turn: Some(turn), connection }))
    }

    #[inline(never)]
    fn through_node_port(&self, route: Route) -> Option<SimDuration> {
        self.fabric.if_healthy(self.path_of(route).ok()?)
    }

    /// Computes the last hop to the pod. A new connection takes one additional round trip.
    #[inline(always)]
    pub(super) fn to_pod(
        &self,
        now: SimTime,
        sender: &Sender,
        route: Route,
        round_trip: SimDuration,
        kept: Option<&Connection>,
    ) -> Option<ClearWay> {
        let server = self.servers.get(route.server.index()).filter(|server| server.is_sound)?;
        let (opened, time) = match kept {
            Some(kept) if kept.opened < server.closed => return None,
            Some(kept) if now - kept.idle_since + round_trip >= sender.handler.keep_alive => return None,
            Some(kept) if now - kept.opened >= sender.handler.connection_age_max => return None,
            Some(kept) => (kept.opened, round_trip),
            None => (now, round_trip * 2),
        };
        Some(ClearWay {
            route,
            via: route.from,
            travel: time + TICK,
            is_new: kept.is_none(),
            opened,
            opened_behind: opened,
        })
    }
}
