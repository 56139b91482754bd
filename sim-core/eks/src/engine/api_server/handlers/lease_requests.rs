//! The renewals and reads of leader leases on the fast path. In a small cluster they are most of all API requests.
//!
//! ```text
//! Tries -> completed at once -> the tries up to the end of the window are skipped -> Tries: they are made and counted together
//!                                              '-> one could fail now: the next has an event again
//! ```
//!
//! A skipped try has its own time and its own effect on the lease, so a fault meets the timers in their true phase.

use super::resampling::PICK;
use crate::api_op::{ApiOp, Caller, Outcome};
use crate::engine::api_server::fast_path::Resampled;
use crate::engine::api_server::fast_path::skipped_lease_requests::{MadeTries, SkippedTries};
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component};
use crate::objects::steady_state::LATENCY_MAX;
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// A candidate's timer rings. Brings its lease up to now, and returns whether the timer still counts.
    pub(crate) fn catch_up_with_tries(&mut self, now: SimTime, of: Component, server: ApiServerId) -> bool {
        let Some(known) = self.steady_state.servers.get_mut(server.index()) else { return true };
        if known.skipped_tries[of.index()].take_canceled(now) {
            return false;
        }
        if self.steady_state.skips_tries {
            self.make_skipped_tries(now, of);
            self.count_made_tries(now, of, server);
        }
        true
    }

    /// A leader's renewal is due.
    pub(crate) fn renew_leader_lease(
        &mut self,
        now: SimTime,
        of: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let (caller, op) = (Caller::Component(of, server), ApiOp::RenewLeadership(of, server));
        let Some(resampled) = self.resample_at_once(now, caller, op) else {
            return self.call(now, caller, op, None, calendar);
        };
        self.api.leases[of.index()].renew(server, now);
        self.skip_tries(now, (of, server), op, resampled, calendar);
    }

    /// A standby's read is due. One that may lead to a takeover has its events.
    pub(crate) fn read_leader_lease(
        &mut self,
        now: SimTime,
        of: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let (caller, op) = (Caller::Component(of, server), ApiOp::ReadLeadership(of, server));
        let is_held = self.api.leases[of.index()].is_held_at(server, now + LATENCY_MAX);
        let Some(resampled) = is_held.then(|| self.resample_at_once(now, caller, op)).flatten() else {
            return self.call(now, caller, op, None, calendar);
        };
        self.api.leases[of.index()].look(server, now + resampled.latency());
        self.skip_tries(now, (of, server), op, resampled, calendar);
    }

    /// A try has succeeded. The next event is that of the last try in a window of the time series, or of one to be sampled.
    #[inline(always)]
    fn skip_tries(
        &mut self,
        now: SimTime,
        (of, server): (Component, ApiServerId),
        op: ApiOp,
        resampled: Resampled,
        calendar: &mut Calendar,
    ) {
        let latency = self.steady_state.servers[server.index()].samples.mean_latency(op.verb().0);
        let (mut tries, _) = self.api.leases[of.index()].last_try(server);
        let mut next = now + latency + self.pause_after_try(of, server, tries);
        let end = if self.is_lease_secure(of) { self.end_of_skipping(next) } else { now };
        loop {
            let after = next + latency + self.pause_after_try(of, server, tries + 1);
            if after >= end || self.is_sampled_time(next) {
                break;
            }
            self.skipped_tries(of, server).skip(next);
            (next, tries) = (after, tries + 1);
        }
        let caller = Caller::Component(of, server);
        if self.skipped_tries(of, server).next().is_some() {
            let (sample, generation) = (resampled.sample, self.api.leases[of.index()].generation(server));
            self.skipped_tries(of, server)
                .enclose(MadeTries { aim: op, generation, sample, count: 1, latest: now }, next);
            self.steady_state.skips_tries = true;
            self.book_load(caller, op, &sample);
            self.note_outage(now + resampled.latency(), now, caller, op, Outcome::Succeeded);
        } else {
            self.complete(now, caller, op, &resampled);
        }
        self.candidate_tries_at(next, of, server, calendar);
    }

    /// Whether a lease has a holder whose renewals succeed, and come often enough that no standby can find it expired.
    fn is_lease_secure(&self, of: Component) -> bool {
        let timing = &self.model.parameters.leader_election;
        let longest_pause = timing.retry_period.scaled(1.0 + timing.jitter) + LATENCY_MAX;
        let is_healthy = |(holder, _): (ApiServerId, u32)| {
            self.steady_state.servers.get(holder.index()).is_some_and(|known| known.is_healthy)
        };
        longest_pause < timing.renew_deadline
            && longest_pause * 2 < timing.lease_duration
            && self.leader(of).is_some_and(is_healthy)
    }

    /// The time before which the tries from `first` on must have their next event.
    fn end_of_skipping(&self, first: SimTime) -> SimTime {
        let window = self.model.window();
        let end_of_window = SimTime::ZERO + window * (first.as_nanos() / window.as_nanos() + 1);
        end_of_window.min(self.model.end()).min(self.steady_state.open_until())
    }

    /// A component's requests are numbered together with its tries, so those up to now are made before it sends another.
    #[inline]
    pub(crate) fn make_tries_of_caller(&mut self, now: SimTime, caller: Caller) {
        if let (true, Caller::Component(of, _)) = (self.steady_state.skips_tries, caller) {
            self.make_skipped_tries(now, of);
        }
    }

    /// Lets the skipped tries of all candidates up to now take effect on their lease, in order.
    pub(crate) fn make_skipped_tries(&mut self, now: SimTime, of: Component) {
        let counted_from = SimTime::ZERO + self.model.warm_up;
        loop {
            let all = (0..).zip(&self.steady_state.servers);
            let due = all.filter_map(|(id, known)| Some((known.skipped_tries[of.index()].next()?, id)));
            let Some((at, server)) = due.min().filter(|(at, _)| *at <= now) else { return };
            let (server, caller) = (ApiServerId(server), Caller::Component(of, ApiServerId(server)));
            let made = *self.skipped_tries(of, server).made().expect("skipped tries follow one that was made");
            if made.latest < counted_from && counted_from <= at {
                self.count_made_tries(now, of, server);
            }
            self.skipped_tries(of, server).make_next();
            // Each has a load of its own, or the peaks of the load would be too high.
            let (entity, ordinal) = self.identity(caller);
            let samples = &self.steady_state.servers[server.index()].samples;
            let sample =
                *samples.pick(made.aim.verb().0, 1, &mut self.key.draw(PICK, entity, ordinal)).unwrap_or(&made.sample);
            self.book_load(caller, made.aim, &sample);
            let lease = &mut self.api.leases[of.index()];
            lease.tries(server, at);
            lease.renew(server, at);
            lease.look(server, at);
        }
    }

    fn count_made_tries(&mut self, now: SimTime, of: Component, server: ApiServerId) {
        if let Some(MadeTries { aim: op, sample, count, latest, .. }) = self.skipped_tries(of, server).take_made() {
            let resampled = Resampled { sample, authentication: SimDuration::ZERO };
            self.count_successes(now, (latest, Caller::Component(of, server), op), &resampled, count);
        }
    }

    /// Whether all tries that are still to be skipped would succeed, after an event that may have changed that.
    pub(crate) fn may_go_on_skipping(&self, now: SimTime) -> bool {
        let is_sound = |of: Component, server: ApiServerId| {
            let tries = &self.steady_state.servers[server.index()].skipped_tries[of.index()];
            let Some(made) = tries.made().filter(|_| tries.next().is_some()) else { return true };
            self.api.leases[of.index()].is_current(server, made.generation)
                && self.is_server_healthy(server)
                && self.leader(of).is_some_and(|(holder, _)| self.is_server_healthy(holder))
        };
        let servers = || (0..self.steady_state.servers.len() as u16).map(ApiServerId);
        self.is_control_plane_healthy(now) && Component::ALL.into_iter().all(|of| servers().all(|it| is_sound(of, it)))
    }

    /// Every try has its event again.
    #[cold]
    pub(crate) fn stop_skipping_tries(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.steady_state.skips_tries = false;
        for of in Component::ALL {
            self.make_skipped_tries(now, of);
            for server in (0..self.steady_state.servers.len() as u16).map(ApiServerId) {
                self.count_made_tries(now, of, server);
                let generation = self.api.leases[of.index()].generation(server);
                let tries = self.skipped_tries(of, server);
                let is_current = tries.made().is_some_and(|made| made.generation == generation);
                if let Some(next) = tries.cancel().filter(|_| is_current) {
                    self.candidate_tries_at(next, of, server, calendar);
                }
            }
        }
    }

    fn skipped_tries(&mut self, of: Component, server: ApiServerId) -> &mut SkippedTries {
        &mut self.steady_state.servers[server.index()].skipped_tries[of.index()]
    }
}
