//! Connection reuse by clients, and by a layer 7 load balancer towards its targets.
//!
//! A client discards a connection that it knows to be closed, so no attempt fails in that case. An attempt does fail if
//! it is sent while the peer is closing the connection, or after the peer has silently dropped the connection.

use sim_kernel::{SimDuration, SimTime, StreamId};

use super::retransmission::LostSegment;
use super::routing::RouteError;
use crate::change::Process;
use crate::components::attempts::Request;
use crate::components::pool::{Connection, ConnectionPool, Route};
use crate::components::sender::{BalancerFrontend, RequestSender};
use crate::ids::{AttemptId, FlowId};
use crate::layout::{BalancerKind, Connections};
use crate::outcomes::{Cause, Symptom};
use crate::traffic::Traffic;

const FIRST_RENEWAL_STREAM: StreamId = StreamId::new("traffic/connection/first-renewal");

impl Traffic {
    /// Takes an idle connection from the client's pool, skipping connections that the client knows to be closed.
    #[inline(always)]
    pub(super) fn take_client_connection(&mut self, now: SimTime, id: AttemptId) -> Option<Connection> {
        let conn = match self.sender_of(id).client.connections {
            Connections::PerRequest => return None,
            Connections::Multiplexed { dead_after } => self.take_multiplexed_connection(now, id, dead_after)?,
            Connections::Pooled { idle_max, idle_timeout } => loop {
                let conn = self.client_pool_mut(id).take(now, idle_max)?;
                if now - conn.idle_since < idle_timeout && self.is_open_from_client_view(now, id, &conn) {
                    break conn;
                }
            },
        };
        self.attempts[id].connection_opened_at = conn.opened_at;
        Some(conn)
    }

    /// Returns a copy of the client's multiplexed (HTTP/2) connection, if the client considers it usable. The
    /// connection stays in the pool for other requests, unless it is about to be reset. In the pool, `idle_since`
    /// records the last time that the peer responded.
    #[inline(never)]
    fn take_multiplexed_connection(
        &mut self,
        now: SimTime,
        id: AttemptId,
        dead_after: SimDuration,
    ) -> Option<Connection> {
        let stored = self.client_pool_mut(id).take(now, 1)?;
        let (conn, sender) = (Connection::new(now, stored.opened_at, stored.route()), self.sender_of(id));
        let is_blackholed =
            self.is_blackholed(sender, conn.route()) || self.is_sender_denied(&self.attempts[id].request, conn.route());
        if !self.is_open_from_client_view(now, id, &conn) || (is_blackholed && now - stored.idle_since >= dead_after) {
            return None;
        }
        let will_be_reset = self.was_reset_by_balancer(&conn)
            || (!is_blackholed && !sender.is_behind_layer_7_balancer() && self.check_handshake(conn.route()).is_err());
        if !will_be_reset {
            self.client_pool_mut(id).put(if is_blackholed { stored } else { conn });
        }
        Some(conn)
    }

    /// Returns whether packets are dropped between a client and the other end of its connection.
    #[inline(always)]
    pub(crate) fn is_blackholed(&self, sender: &RequestSender, route: Route) -> bool {
        (sender.frontend.is_some() && self.fabric.path_to_balancer(route.entry_zone).is_err())
            || (!sender.is_behind_layer_7_balancer() && self.path_to_pod(route).is_err())
    }

    /// Returns whether a connection has exceeded the client's idle or age limit.
    #[inline(always)]
    pub(super) fn is_connection_expired(&self, now: SimTime, request: Request, conn: &Connection) -> bool {
        now - conn.idle_since >= self.senders[request.flow.index()].connection_idle_limit
            || now >= self.renewal_time(request.flow, request.client, conn)
    }

    /// Returns when a connection is too old for its client to reuse. Clients were connected before the run, so each
    /// replaces its first connections at a random time. Otherwise all would reconnect together, and the harm of a fault
    /// would depend on its second.
    #[inline(always)]
    pub(crate) fn renewal_time(&self, flow: FlowId, client: u32, conn: &Connection) -> SimTime {
        let sender = &self.senders[flow.index()];
        if conn.opened_at < sender.first_renewals_end {
            let mut draw = self.run_key.draw(FIRST_RENEWAL_STREAM, flow.0.into(), client.into());
            let first_renewal = SimTime::ZERO + draw.part_of(sender.connection_age_limit);
            if conn.opened_at < first_renewal {
                return first_renewal;
            }
        }
        SimTime::from_nanos(conn.opened_at.as_nanos().saturating_add(sender.connection_age_limit.as_nanos()))
    }

    #[inline(always)]
    fn is_open_from_client_view(&self, now: SimTime, id: AttemptId, conn: &Connection) -> bool {
        let (sender, Request { flow, client, .. }) = (self.sender_of(id), self.attempts[id].request);
        if now >= self.renewal_time(flow, client, conn) {
            return false;
        }
        match sender.frontend {
            Some(frontend) if frontend.kind.routes_requests() => now - conn.idle_since < frontend.idle_timeout,
            // An NLB does not notify the client of an idle timeout until the client sends data.
            Some(frontend) if frontend.kind == BalancerKind::Network => self.is_open_at_pod(now, conn),
            Some(frontend) => self.is_open_at_balancer_and_pod(now, frontend, conn),
            None => {
                self.is_open_at_pod(now, conn)
                    && (sender.is_service_to_service || self.client_location(flow, client).0 == conn.route().entry_zone)
            }
        }
    }

    #[inline(always)]
    fn is_open_at_balancer_and_pod(&self, now: SimTime, frontend: BalancerFrontend, conn: &Connection) -> bool {
        now - conn.idle_since < frontend.idle_timeout
            && !self.was_reset_by_balancer(conn)
            && self.is_open_at_pod(now, conn)
    }

    #[inline(always)]
    fn is_open_at_pod(&self, now: SimTime, conn: &Connection) -> bool {
        let server = &self.servers[conn.route().server.index()];
        let handler = &self.handler_settings[server.service.index()];
        conn.opened_at >= server.connections_closed_at
            && now - conn.idle_since < handler.keep_alive
            && now - conn.opened_at < handler.connection_age_max
    }

    #[inline(always)]
    fn was_reset_by_balancer(&self, conn: &Connection) -> bool {
        self.targets.get(conn.route().target.index()).is_some_and(|target| conn.opened_at < target.connections_reset_at)
    }

    /// Takes one of a layer 7 load balancer's idle connections to the attempt's target. All load balancer nodes share
    /// one pool per target.
    #[inline(always)]
    pub(super) fn take_target_connection(
        &mut self,
        now: SimTime,
        id: AttemptId,
        frontend: BalancerFrontend,
    ) -> Option<Connection> {
        loop {
            let conn = self.targets[self.attempts[id].route.target.index()].pool.take(now, u32::MAX)?;
            if self.is_open_at_balancer_and_pod(now, frontend, &conn) {
                let attempt = &mut self.attempts[id];
                attempt.backend_connection_opened_at = conn.opened_at;
                return Some(Connection::new(
                    conn.idle_since,
                    conn.opened_at,
                    Route { entry_zone: attempt.route.entry_zone, ..conn.route() },
                ));
            }
        }
    }

    /// Sends an attempt on an open connection to a pod.
    #[inline(always)]
    pub(super) fn send_on_open_connection(
        &mut self,
        now: SimTime,
        id: AttemptId,
        conn: Connection,
    ) -> Result<(), RouteError> {
        self.attempts[id].route = conn.route();
        let (sender, idle) = (self.sender_of(id), now - conn.idle_since);
        let reset = |after, cause| {
            Err(RouteError::FailsAfter(after, sender.symptom_of_connection_error(Symptom::Reset), cause))
        };
        if self.was_reset_by_balancer(&conn) {
            return reset(SimDuration::ZERO, Cause::ConnectionCut);
        }
        if sender.frontend.is_some_and(|frontend| idle >= frontend.idle_timeout) {
            return reset(SimDuration::ZERO, Cause::IdleClosed);
        }
        let server = &self.servers[conn.route().server.index()];
        let keep_alive = self.handler_settings[server.service.index()].keep_alive;
        let expires = SimTime::from_nanos(conn.idle_since.as_nanos().saturating_add(keep_alive.as_nanos()));
        let segment = LostSegment::RequestToPod { generation: server.generation, expires };
        let path = self
            .path_from_sender(&self.attempts[id].request, conn.route())
            .map_err(|cause| RouteError::PacketLost(segment, cause))?;
        if matches!(server.process, Process::Down | Process::Closing) || conn.opened_at < server.connections_closed_at {
            return reset(path.round_trip, Cause::PortClosed);
        }
        // The server closes the idle connection while the request is in transit, so the request is reset.
        if now + path.round_trip >= expires {
            return reset(path.round_trip, Cause::IdleClosed);
        }
        self.add_round_trip(now, id, path).map_err(|cause| RouteError::PacketLost(segment, cause))
    }

    /// Records that the client has opened a new connection. A multiplexed connection is added to the client's pool
    /// immediately, because other requests can share it.
    pub(super) fn on_client_connected(&mut self, now: SimTime, id: AttemptId) {
        self.attempts[id].connection_opened_at = now;
        self.window_counts_mut(id).connections += self.weight_of(id);
        if matches!(self.sender_of(id).client.connections, Connections::Multiplexed { .. }) {
            let route = self.attempts[id].route;
            self.client_pool_mut(id).put(Connection::new(now, now, route));
        }
    }

    #[inline(always)]
    pub(super) fn release_client_connection(&mut self, at: SimTime, id: AttemptId) {
        if self.sender_of(id).uses_connection_pool() {
            let attempt = &self.attempts[id];
            let conn = Connection::new(at, attempt.connection_opened_at, attempt.route);
            if !self.client_pool_mut(id).put(conn) {
                self.disable_fast_path(id);
            }
        }
    }

    #[inline(always)]
    pub(super) fn release_target_connection(&mut self, at: SimTime, id: AttemptId) {
        if self.sender_of(id).is_behind_layer_7_balancer() {
            let attempt = &self.attempts[id];
            let conn = Connection::new(at, attempt.backend_connection_opened_at, attempt.route);
            if !self.targets[attempt.route.target.index()].pool.put(conn) {
                self.disable_fast_path(id);
            }
        }
    }

    #[cold]
    fn disable_fast_path(&mut self, id: AttemptId) {
        self.senders[self.attempts[id].request.flow.index()].uses_fast_path = false;
    }

    #[inline(always)]
    fn sender_of(&self, id: AttemptId) -> &RequestSender {
        &self.senders[self.attempts[id].request.flow.index()]
    }

    #[inline(always)]
    fn client_pool_mut(&mut self, id: AttemptId) -> &mut ConnectionPool {
        &mut self.connection_pools[self.attempts[id].request.pool_index as usize]
    }
}
