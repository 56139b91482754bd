//! The periodic requests about leases, which are most of all API requests. On the fast path of `resampling.rs` they need no
//! event of their own: nothing reacts to a lease within milliseconds, so a request is counted and takes effect when it is
//! sent, and its client's next timer counts from when the response would come.

use crate::aim::{Aim, Caller, Outcome, Resource, Work};
use crate::cluster::Watcher;
use crate::events::Future;
use crate::ids::{ApiServerId, Component, NodeId};
use crate::objects::steady_state::LATENCY_MAX;
use crate::stations::network::Place;
use crate::world::{Resampled, World};
use sim_kernel::SimTime;

/// When a request is done at its API server, and when its client has the response.
struct Completion {
    served: SimTime,
    answered: SimTime,
}

impl World {
    /// A kubelet's renewal is due.
    pub(crate) fn renew_node_lease(&mut self, now: SimTime, node: NodeId, future: &mut Future) {
        let aim = Aim::RenewLease(node);
        if let Some(Completion { served, answered }) = self.complete_or_call(now, Caller::Kubelet(node), aim, future) {
            let seen = served + self.watch_delay(Watcher::Heartbeat(node));
            self.cluster.lifecycle.heartbeat(node, now, seen);
            self.kubelet_answered(answered, node, aim, Outcome::Succeeded, None, future);
        }
    }

    /// A leader's renewal is due.
    pub(crate) fn renew_leader_lease(&mut self, now: SimTime, of: Component, server: ApiServerId, future: &mut Future) {
        let (caller, aim) = (Caller::Component(of, server), Aim::RenewLeadership(of, server));
        if let Some(Completion { served, answered }) = self.complete_or_call(now, caller, aim, future) {
            self.leadership_committed(served, aim, now, future);
            self.leadership_answered(answered, aim, Outcome::Succeeded, None, future);
        }
    }

    /// A standby's read is due. One that may lead to a takeover has its events.
    pub(crate) fn read_leader_lease(&mut self, now: SimTime, of: Component, server: ApiServerId, future: &mut Future) {
        let (caller, aim) = (Caller::Component(of, server), Aim::ReadLeadership(of, server));
        if !self.api.leases[of.index()].is_held_at(server, now + LATENCY_MAX) {
            return self.call(now, caller, aim, None, future);
        }
        if let Some(Completion { answered, .. }) = self.complete_or_call(now, caller, aim, future) {
            self.leadership_answered(answered, aim, Outcome::Succeeded, None, future);
        }
    }

    /// Completes a request at once, or else sends it as any other. Inlined, so that all that depends on `aim` is constant.
    #[inline(always)]
    fn complete_or_call(&mut self, now: SimTime, caller: Caller, aim: Aim, future: &mut Future) -> Option<Completion> {
        let (slot, identity) = (self.connection_of(caller), self.identity(caller));
        let Some(resampled) = self.resample_lease(now, (caller, aim), slot, identity) else {
            self.call_on(now, (caller, aim, None), slot, identity, future);
            return None;
        };
        let served = now + resampled.sample.outbound + resampled.authentication + resampled.sample.service;
        let answered = served + resampled.sample.inbound;
        self.book_costs(now, caller, aim, &resampled);
        if aim.work() == Work::Write {
            self.book_lease_write(now);
        }
        let connection = self.connections.at_mut(slot);
        (connection.last_sent, connection.last_read) = (now, answered);
        if let (Caller::Kubelet(_), Place::Zone(zone)) = (caller, connection.origin.place) {
            self.probes.struck_zone.succeeds(answered, now, zone);
        }
        self.probes.requests.begins(now, aim);
        self.probes.requests.ends_after(now, (now, answered - now), aim, Outcome::Succeeded);
        self.note_outage(answered, now, caller, aim, Outcome::Succeeded);
        Some(Completion { served, answered })
    }

    #[inline(always)]
    fn resample_lease(
        &mut self,
        now: SimTime,
        (caller, aim): (Caller, Aim),
        connection: u32,
        identity: (u64, u64),
    ) -> Option<Resampled> {
        let may_go_away = self.plan.parameters.connection.goaway_chance > 0.0;
        if !self.is_steady(now) || may_go_away || !self.is_routine_request(caller, aim) {
            return None;
        }
        let server = self.connected_server(now, connection, self.level_of(caller, aim))?;
        let sample = *self.pick(now, &self.steady_state.servers[server.index()].samples, aim, identity)?;
        let authentication =
            self.authenticate_within(LATENCY_MAX, now + sample.outbound, (caller, server), identity)?;
        Some(Resampled { sample, authentication })
    }

    /// What `revision_written` and `fan_out` do. No client resumes a watch of leases, so the watch caches need not know.
    #[inline]
    fn book_lease_write(&mut self, now: SimTime) {
        let parameters = &self.plan.parameters;
        self.steady_state.unlogged_writes += 1;
        self.etcd.revisions.write(now, Resource::Leases);
        self.etcd.database.write(parameters.object_bytes.revision + parameters.object_bytes.lease);
        for (server, known) in self.api.servers.iter_mut().zip(&self.steady_state.servers) {
            if server.is_up() {
                server.cores.wakes(parameters.api_server.wake_up_cpu);
                server.cores.collects(known.lease_fan_out);
            }
        }
    }
}
