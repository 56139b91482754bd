//! Connection reuse by clients, and by a layer 7 load balancer towards its targets.
//!
//! A connection that the peer has already closed is discarded harmlessly. One that the peer is just closing, or has
//! silently dropped, fails the attempt.

use sim_kernel::{SimDuration, SimTime};

use super::retransmission::Segment;
use super::routing::Miss;
use crate::change::Process;
use crate::components::pool::{Connection, Pool, Route};
use crate::components::sender::{Front, Sender};
use crate::components::tries::Request;
use crate::facts::{Cause, Symptom};
use crate::ids::TryId;
use crate::layout::{BalancerKind, Connections};
use crate::traffic::Traffic;

impl Traffic {
    /// Takes a connection that the client believes to be open.
    #[inline(always)]
    pub(super) fn take_client_connection(&mut self, now: SimTime, id: TryId) -> Option<Connection> {
        let kept = match self.sender_of(id).client.connections {
            Connections::PerRequest => return None,
            Connections::Multiplexed { dead_after } => self.share_connection(now, id, dead_after)?,
            Connections::Pooled { idle_max, idle_timeout } => loop {
                let kept = self.client_pool(id).take(now, idle_max)?;
                if now - kept.idle_since < idle_timeout && self.seems_open(now, id, &kept) {
                    break kept;
                }
            },
        };
        self.tries[id].opened = kept.opened;
        Some(kept)
    }

    /// Returns the client's multiplexed connection. It stays in the pool, where `idle_since` is the last time that its
    /// peer responded.
    #[inline(never)]
    fn share_connection(&mut self, now: SimTime, id: TryId, dead_after: SimDuration) -> Option<Connection> {
        let stored = self.client_pool(id).take(now, 1)?;
        let (kept, sender) = (Connection::new(now, stored.opened, stored.route()), self.sender_of(id));
        let is_silent = self.is_silent(sender, kept.route());
        if !self.seems_open(now, id, &kept) || (is_silent && now - stored.idle_since >= dead_after) {
            return None;
        }
        let will_be_reset =
            self.is_cut(&kept) || (!is_silent && !sender.is_proxied() && self.handshake(kept.route()).is_err());
        if !will_be_reset {
            self.client_pool(id).put(if is_silent { stored } else { kept });
        }
        Some(kept)
    }

    /// Returns whether packets are dropped between a client and the other end of its connection.
    #[inline(always)]
    pub(crate) fn is_silent(&self, sender: &Sender, route: Route) -> bool {
        (sender.front.is_some() && self.fabric.path_to_balancer(route.from).is_err())
            || (!sender.is_proxied() && self.path_of(route).is_err())
    }

    #[inline(always)]
    fn seems_open(&self, now: SimTime, id: TryId, kept: &Connection) -> bool {
        let sender = self.sender_of(id);
        if now - kept.opened >= sender.age_limit {
            return false;
        }
        match sender.front {
            Some(front) if front.kind.routes_requests() => now - kept.idle_since < front.idle_timeout,
            // An NLB does not notify the client of an idle timeout until the client sends data.
            Some(front) if front.kind == BalancerKind::Network => self.pod_keeps(now, kept),
            Some(front) => self.balancer_and_pod_keep(now, front, kept),
            None => {
                let Request { flow, client, .. } = self.tries[id].request;
                self.pod_keeps(now, kept) && (sender.is_call || self.place_of(flow, client).0 == kept.route().from)
            }
        }
    }

    #[inline(always)]
    fn balancer_and_pod_keep(&self, now: SimTime, front: Front, kept: &Connection) -> bool {
        now - kept.idle_since < front.idle_timeout && !self.is_cut(kept) && self.pod_keeps(now, kept)
    }

    #[inline(always)]
    fn pod_keeps(&self, now: SimTime, kept: &Connection) -> bool {
        let server = &self.servers[kept.route().server.index()];
        let handler = &self.handlers[server.service.index()];
        kept.opened >= server.closed
            && now - kept.idle_since < handler.keep_alive
            && now - kept.opened < handler.connection_age_max
    }

    #[inline(always)]
    fn is_cut(&self, kept: &Connection) -> bool {
        self.targets.get(kept.route().target.index()).is_some_and(|target| kept.opened < target.cut)
    }

    /// Takes an idle connection from a layer 7 load balancer to the attempt's target. All load balancer nodes share one
    /// pool.
    #[inline(always)]
    pub(super) fn take_target_connection(&mut self, now: SimTime, id: TryId, front: Front) -> Option<Connection> {
        loop {
            let kept = self.targets[self.tries[id].route.target.index()].pool.take(now, u32::MAX)?;
            if self.balancer_and_pod_keep(now, front, &kept) {
                let this = &mut self.tries[id];
                this.opened_behind = kept.opened;
                return Some(Connection::new(
                    kept.idle_since,
                    kept.opened,
                    Route { from: this.route.from, ..kept.route() },
                ));
            }
        }
    }

    /// Sends an attempt on an open connection to a pod.
    #[inline(always)]
    pub(super) fn reuse(&mut self, now: SimTime, id: TryId, kept: Connection) -> Result<(), Miss> {
        self.tries[id].route = kept.route();
        let (sender, idle) = (self.sender_of(id), now - kept.idle_since);
        let reset = |after, cause| Err(Miss::Fails(after, sender.sees(Symptom::Reset), cause));
        if self.is_cut(&kept) {
            return reset(SimDuration::ZERO, Cause::ConnectionCut);
        }
        if sender.front.is_some_and(|front| idle >= front.idle_timeout) {
            return reset(SimDuration::ZERO, Cause::IdleClosed);
        }
        let server = &self.servers[kept.route().server.index()];
        let keep_alive = self.handlers[server.service.index()].keep_alive;
        let expires = SimTime::from_nanos(kept.idle_since.as_nanos().saturating_add(keep_alive.as_nanos()));
        let segment = Segment::RequestToPod { life: server.life, expires };
        let path = self.path_of(kept.route()).map_err(|cause| Miss::Lost(segment, cause))?;
        if matches!(server.process, Process::Down | Process::Closing) || kept.opened < server.closed {
            return reset(path.round_trip, Cause::PortClosed);
        }
        // The request and the server's FIN cross on the wire.
        if now + path.round_trip >= expires {
            return reset(path.round_trip, Cause::IdleClosed);
        }
        self.round_trip(now, id, path).map_err(|cause| Miss::Lost(segment, cause))
    }

    /// Records that the client has opened a connection along the attempt's route so far.
    pub(super) fn client_connected(&mut self, now: SimTime, id: TryId) {
        self.tries[id].opened = now;
        self.counts(id).connections += 1;
        if matches!(self.sender_of(id).client.connections, Connections::Multiplexed { .. }) {
            let route = self.tries[id].route;
            self.client_pool(id).put(Connection::new(now, now, route));
        }
    }

    #[inline(always)]
    pub(super) fn keep_client_connection(&mut self, at: SimTime, id: TryId) {
        if self.sender_of(id).is_pooled() {
            let this = &self.tries[id];
            let kept = Connection::new(at, this.opened, this.route);
            if !self.client_pool(id).put(kept) {
                self.stop_booking_ahead(id);
            }
        }
    }

    #[inline(always)]
    pub(super) fn keep_target_connection(&mut self, at: SimTime, id: TryId) {
        if self.sender_of(id).is_proxied() {
            let this = &self.tries[id];
            let kept = Connection::new(at, this.opened_behind, this.route);
            if !self.targets[this.route.target.index()].pool.put(kept) {
                self.stop_booking_ahead(id);
            }
        }
    }

    #[cold]
    fn stop_booking_ahead(&mut self, id: TryId) {
        self.senders[self.tries[id].request.flow.index()].books_ahead = false;
    }

    #[inline(always)]
    fn sender_of(&self, id: TryId) -> &Sender {
        &self.senders[self.tries[id].request.flow.index()]
    }

    #[inline(always)]
    fn client_pool(&mut self, id: TryId) -> &mut Pool {
        &mut self.pools[self.tries[id].request.pool as usize]
    }
}
