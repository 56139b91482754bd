//! The fast path of routine API requests. A request takes the times and costs of a recent one of its kind:
//!
//! ```text
//! call -> (not routine, or not steady) -> the plain path
//!      -> (a sampled slice of time, or too few samples) -> the plain path -> becomes a sample
//!      -> picks a sample -> Resampled: its costs are booked, its write takes effect -> answered
//! ```
//!
//! Only the part between a client and etcd is replaced. The client, its timers, its authentication and the effect of its
//! write are the same code on both paths. `steady_state.rs` decides when the fast path is open, and `at_once.rs` has the
//! requests that need no event at all.

use crate::api_op::{Aim, Caller, Level, Resource, Work};
use crate::engine::api_server::fast_path::Resampled;
use crate::engine::api_server::fast_path::samples::{EtcdRead, RequestSample, RequestSamples};
use crate::engine::api_server::flow_control::{Seat, Width};
use crate::engine::api_server::requests::{Passage, Request};
use crate::engine::clients::connections::ConnectionState;
use crate::engine::clients::connections::NONE;
use crate::engine::event::steps::RequestStep;
use crate::engine::event::{Event, Future};
use crate::engine::world::World;
use crate::ids::{ApiServerId, RequestRef};
use crate::objects::steady_state::{
    CACHED_SAMPLES_MIN, IN_FLIGHT_MAX, LATENCY_MAX, LISTED_PODS_MAX, SAMPLES_MIN, SERVICE_MAX, SLICE,
};
use sim_kernel::{Purpose, SimDuration, SimTime};

const SLICES: Purpose = Purpose::new("resampling/slices");
pub(crate) const PICK: Purpose = Purpose::new("request/sample");

impl World {
    /// Puts a new request on the fast path, if it may take that. Returns whether it did.
    #[inline]
    pub(crate) fn resample(&mut self, now: SimTime, slot: u32, future: &mut Future) -> bool {
        let Request { caller, aim, connection, entity, ordinal, .. } = *self.requests.at(slot);
        if self.steady_state.is_closed(now) || !self.is_routine_request(caller, aim) || !self.is_steady(now) {
            return false;
        }
        let life = self.requests.life(slot);
        if let Caller::External(client) = caller {
            if self.lacks_command_sample(now, client, aim) {
                self.steady_state.mark_sampled(life);
            }
            return false;
        }
        let Some(server) = self.connected_server(now, connection, self.level_of(caller, aim)) else { return false };
        let Some(sample) = self.pick(now, server, aim, (entity, ordinal)) else {
            self.steady_state.mark_sampled(life);
            return false;
        };
        if self.server_goes_away(slot) {
            return false;
        }
        let (arrives, to) = (now + sample.outbound, (caller, sample.server));
        let Some(authentication) = self.authenticate_within(LATENCY_MAX, arrives, to, (entity, ordinal)) else {
            return false;
        };
        let request = self.requests.at_mut(slot);
        (request.passage, request.server) = (Passage::Sent, sample.server);
        request.server_life = self.api.servers[sample.server.index()].life();
        self.connections.at_mut(connection).last_sent = now;
        self.steady_state.set_resampled(slot, Resampled { sample, authentication });
        let served = arrives + authentication + sample.service;
        let due = if has_prompt_watchers(aim) { served } else { served + sample.inbound };
        future.schedule(due, Event::Resampled(life));
        true
    }

    /// The sample for a request on a connection to an API server, which its own draw decides; `None` if it should become one.
    #[inline]
    pub(crate) fn pick(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        aim: Aim,
        (entity, ordinal): (u64, u64),
    ) -> Option<RequestSample> {
        if self.is_sampled_time(now) {
            return None;
        }
        let samples = &self.steady_state.servers[server.index()].samples;
        let least = if aim.work() == Work::Cached { CACHED_SAMPLES_MIN } else { SAMPLES_MIN };
        samples.pick(aim.verb().0, least, &mut self.key.draw(PICK, entity, ordinal)).copied()
    }

    /// Whether all requests that begin at this time take the plain path, to become samples.
    #[inline]
    pub(crate) fn is_sampled_time(&mut self, at: SimTime) -> bool {
        let slice = at.as_nanos() / SLICE.as_nanos();
        let (_, rank) = match self.steady_state.slice {
            Some(known) if known.0 == slice => known,
            _ => *self.steady_state.slice.insert((slice, self.key.draw(SLICES, 0, slice).uniform())),
        };
        rank < self.steady_state.sampled_share()
    }

    /// Whether a request is of a frequent kind, is about one small object or a few, and cannot be refused.
    #[inline]
    pub(crate) fn is_routine_request(&self, caller: Caller, aim: Aim) -> bool {
        let is_listed = match aim {
            Aim::RenewLease(_) | Aim::RenewLeadership(..) | Aim::ReadLeadership(..) => true,
            Aim::ReportStatus(_) | Aim::BeginWatches(_) | Aim::ReadMetrics(_) => true,
            Aim::Get(_) | Aim::Apply(_) => !self.runs_away(caller),
            Aim::List(_) => self.cluster.pod_objects() <= LISTED_PODS_MAX,
            Aim::ReportReplicaSet(_) | Aim::ReportDeployment(_) | Aim::ReportDaemonSet(_) => true,
            Aim::ReportPodStarted(_) | Aim::ReportPodReady(_) | Aim::ReportPodFinished(_) => true,
            Aim::BindPod(..) | Aim::SubmitPod(_) | Aim::MarkPodNotReady(..) => true,
            Aim::DeletePod(..) | Aim::DeleteReplica(..) | Aim::RemovePod(_) => true,
            Aim::DeleteAnyPod(_) | Aim::DeleteFinishedPod(_) | Aim::ForceDeletePod(_) => true,
            Aim::CreatePod(_) => self.plan.objects.resource_quotas.is_empty(),
            _ => false,
        };
        is_listed && (aim.work() != Work::Write || !self.etcd.database.is_nearly_full() && !self.has_webhook_for(aim))
    }

    /// The API server of a long-lived connection, if a request on it would be served at once.
    #[inline]
    pub(crate) fn connected_server(&mut self, now: SimTime, slot: u32, level: Level) -> Option<ApiServerId> {
        let connection = self.connections.at(slot);
        let ConnectionState::Open { server, silent: None, .. } = connection.state else { return None };
        if connection.is_forgotten || !self.serves_at_once(server, level) {
            return None;
        }
        let next = |request: &u32| Some(self.requests.at(*request).next).filter(|next| *next != NONE);
        let is_crowded = std::iter::successors(Some(connection.first).filter(|first| *first != NONE), next)
            .nth(IN_FLIGHT_MAX)
            .is_some();
        let cores = self.api.servers[server.index()].cores.count();
        let is_burst = self.steady_state.servers[server.index()].is_burst(now, cores);
        (!is_crowded && !is_burst).then_some(server)
    }

    /// A request on the fast path is done at its API server.
    pub(crate) fn resampled_request_is_served(&mut self, now: SimTime, request: RequestRef, future: &mut Future) {
        if !self.requests.lives(request) {
            return; // it ended with its client or its connection
        }
        let slot = request.slot;
        let Request { caller, aim, begun, cause, .. } = *self.requests.at(slot);
        if self.steady_state.has_changed_since(begun) && !self.could_still_succeed(now, slot) {
            self.requests.at_mut(slot).passage = Passage::Waits;
            return self.take_plain_path(now, slot, future);
        }
        let resampled = self.steady_state.resampled(slot);
        self.book_load(caller, aim, &resampled.sample);
        self.count_served(begun, caller, aim, &resampled, 1);
        if aim.work() == Work::Write {
            self.steady_state.unlogged_writes += 1;
            self.revision_written(now, slot);
            self.committed(now, aim, begun, cause, future);
        }
        if !self.requests.lives(request) {
            return;
        }
        self.requests.at_mut(slot).passage = Passage::AnswerSent;
        match has_prompt_watchers(aim) {
            true => future.schedule(now + resampled.sample.inbound, self.at_step(slot, RequestStep::Answered)),
            false => self.answer_arrives(now, slot, future),
        }
    }

    /// Whether a request is unaffected by a change that came without notice while it was in flight.
    #[cold]
    fn could_still_succeed(&self, now: SimTime, slot: u32) -> bool {
        let Request { server, connection, .. } = *self.requests.at(slot);
        let is_silent = matches!(self.connections.at(connection).state, ConnectionState::Open { silent: Some(_), .. });
        !is_silent && self.server_lives_on(slot) && self.is_control_plane_healthy(now) && self.is_server_healthy(server)
    }

    /// Books the seats and the CPU time that the plain path would have taken.
    #[inline(always)]
    pub(crate) fn book_load(&mut self, caller: Caller, aim: Aim, sample: &RequestSample) {
        self.steady_state.requests += 1;
        let level = self.level_of(caller, aim);
        let server = &mut self.api.servers[sample.server.index()];
        server.flow_control.book(level, sample.service * u64::from(sample.seats));
        server.cores.wakes(self.plan.parameters.api_server.wake_up_cpu);
        server.cores.book(sample.cpu);
        if let Some(cpu) = sample.handshake_cpu {
            server.cores.book(cpu);
        }
        if aim.work() != Work::Cached {
            sample.etcd_cpu.into_iter().for_each(|(member, cpu)| self.etcd.machines.book(member, cpu));
        }
        if let Some(read) = sample.first_read {
            self.etcd.machines.book(read.member, read.cpu);
        }
    }

    /// Counts what the plain path counts between the arrival of a request and its response, for `count` such requests.
    #[inline(always)]
    pub(crate) fn count_served(&mut self, begun: SimTime, caller: Caller, aim: Aim, resampled: &Resampled, count: u64) {
        let Resampled { sample, authentication } = resampled;
        let (level, arrived) = (self.level_of(caller, aim), begun + sample.outbound);
        self.probes.flow.seated_at_once(arrived, level, count);
        self.probes.api_causes.add_cpu(arrived, self.kind_of(caller), aim.class(), sample.cpu * count);
        let served = arrived + *authentication + sample.service;
        self.probes.slo.answered_many(served, arrived, aim, count);
        if aim.work() != Work::Cached {
            self.probes.inner.etcd_answers_many(served, served - sample.in_etcd, aim.work() == Work::Write, count);
        }
        if let Some(read) = sample.first_read {
            self.probes.inner.etcd_answers_many(arrived + read.in_etcd, arrived, false, count);
        }
    }

    /// A DELETE has read its object, and goes on to write.
    pub(crate) fn sample_first_read(&mut self, now: SimTime, slot: u32) {
        if self.steady_state.is_sampled(self.requests.life(slot)) {
            let Request { member, leader, at_member, .. } = *self.requests.at(slot);
            let [(_, cpu), _] = self.etcd.machines.cpu_of(member, leader, self.etcd_pace(slot), false);
            self.steady_state.set_first_read(slot, EtcdRead { member, cpu, in_etcd: now.saturating_since(at_member) });
        }
    }

    /// A request that was marked as a sample has been served, and leaves its seat.
    #[cold]
    pub(crate) fn take_sample(&mut self, now: SimTime, slot: u32, seat: Seat) {
        let Request { caller, aim, server, begun, arrived, at_member, member, leader, connection, .. } =
            *self.requests.at(slot);
        let service = now.saturating_since(seat.since);
        // A consistent LIST may also wait for its watch cache.
        let is_list = aim.work() == Work::List;
        if service > SERVICE_MAX && !is_list || seat.waited > SimDuration::ZERO {
            return self.distrust_samples(now);
        }
        let Some(inbound) = self.way_back(slot).filter(|_| !self.steady_state.is_closed(now)) else { return };
        let is_write = aim.work() == Work::Write;
        let sample = RequestSample {
            server,
            outbound: arrived.saturating_since(begun),
            service,
            seats: seat.width.initial,
            in_etcd: now.saturating_since(at_member),
            inbound,
            first_read: self.steady_state.first_read(slot),
            cpu: self.cpu_time(slot),
            handshake_cpu: matches!(caller, Caller::External(_)).then(|| self.handshake_cpu(connection)),
            etcd_cpu: self.etcd.machines.cpu_of(member, leader, self.etcd_pace(slot), is_write),
        };
        self.steady_state.samples_taken += 1;
        let Some(samples) = self.samples_of(caller, server) else { return };
        match (is_list || seat.width == Width::ONE) && sample.latency() <= LATENCY_MAX {
            true => samples.add(aim.verb().0, sample),
            false => samples.forget(aim.verb().0),
        }
    }

    /// `None` if the API server is no longer one that the caller's requests reach.
    fn samples_of(&mut self, caller: Caller, server: ApiServerId) -> Option<&mut RequestSamples> {
        let Caller::External(client) = caller else {
            return self.steady_state.servers.get_mut(server.index()).map(|known| &mut known.samples);
        };
        let known = &mut self.steady_state.clients[client as usize];
        known.servers.contains(&server).then_some(&mut known.samples)
    }

    /// A sample has failed, queued or been slow, although all checks passed.
    #[cold]
    pub(crate) fn distrust_samples(&mut self, now: SimTime) {
        self.steady_state.close(now);
        self.steady_state.forget_samples();
    }
}

/// Whether anything acts on a write as soon as it is committed. Other requests need only one event, at their response.
#[inline]
fn has_prompt_watchers(aim: Aim) -> bool {
    aim.work() == Work::Write && aim.resource() != Resource::Leases
}
