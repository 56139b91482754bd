//! The fast path of routine API requests. A request takes the times and costs of a recent one of its kind:
//!
//! ```text
//! call -> (not routine, or not steady) -> the plain path
//!      -> (a sampled slice of time, or too few samples) -> the plain path -> becomes a sample
//!      -> picks a sample -> Resampled: its costs are booked, its write takes effect -> answered
//! ```
//!
//! Only the part between a client and etcd is replaced. The client, its timers, its authentication and the effect of its
//! write are the same code on both paths. `steady_state.rs` decides when the fast path is open.

use crate::aim::{Aim, Caller, Level, Resource, Work};
use crate::event::RequestStep;
use crate::events::{Event, Future};
use crate::ids::{ApiServerId, RequestRef};
use crate::objects::steady_state::{IN_FLIGHT_MAX, LATENCY_MAX, SERVICE_MAX, SLICE};
use crate::stations::control_plane::request_samples::{EtcdRead, RequestSample, RequestSamples};
use crate::stations::control_plane::{Passage, Request, Seat, Width};
use crate::stations::network::ConnectionState;
use crate::stations::network::connections::NONE;
use crate::world::{Resampled, World};
use sim_kernel::{Purpose, SimDuration, SimTime};

const SLICES: Purpose = Purpose::new("resampling/slices");
const PICK: Purpose = Purpose::new("request/sample");

impl World {
    /// Puts a new request on the fast path, if it may take that. Returns whether it did.
    #[inline]
    pub(super) fn resample(&mut self, now: SimTime, slot: u32, future: &mut Future) -> bool {
        let Request { caller, aim, connection, entity, ordinal, .. } = *self.requests.at(slot);
        if self.steady_state.is_closed(now) || !self.is_routine_request(caller, aim) || !self.is_steady(now) {
            return false;
        }
        let level = self.level_of(caller, aim);
        let samples = match caller {
            Caller::External(client) => self
                .dials_at_once(now, client, connection, level)
                .then(|| &self.steady_state.clients[client as usize].samples),
            _ => self
                .connected_server(now, connection, level)
                .map(|server| &self.steady_state.servers[server.index()].samples),
        };
        let Some(samples) = samples else { return false };
        let life = self.requests.life(slot);
        let Some(&sample) = self.pick(now, samples, aim, (entity, ordinal)) else {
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

    /// The sample for a request, which its own draw decides; `None` if it should become one.
    #[inline]
    pub(super) fn pick<'s>(
        &self,
        now: SimTime,
        samples: &'s RequestSamples,
        aim: Aim,
        (entity, ordinal): (u64, u64),
    ) -> Option<&'s RequestSample> {
        let rank = self.key.draw(SLICES, 0, now.as_nanos() / SLICE.as_nanos()).uniform();
        samples.pick(aim.verb().0, rank, &mut self.key.draw(PICK, entity, ordinal))
    }

    /// Whether a request is of a frequent kind, is about one small object, and cannot be refused.
    #[inline]
    pub(super) fn is_routine_request(&self, caller: Caller, aim: Aim) -> bool {
        let is_listed = match aim {
            Aim::RenewLease(_) | Aim::RenewLeadership(..) | Aim::ReadLeadership(..) => true,
            Aim::ReportStatus(_) | Aim::BeginWatches(_) | Aim::ReadMetrics(_) => true,
            Aim::Get(_) | Aim::Apply(_) => !self.runs_away(caller),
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
    pub(super) fn connected_server(&mut self, now: SimTime, slot: u32, level: Level) -> Option<ApiServerId> {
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

    /// Whether a command would be served at once, whichever address and API server it gets. It asks its resolver as it does
    /// on the plain path, so that the resolver's cache keeps its phase.
    fn dials_at_once(&mut self, now: SimTime, client: u32, connection: u32, level: Level) -> bool {
        let addresses = self.resolve_ahead(now, connection);
        let examined = (addresses, self.steady_state.checks);
        if self.steady_state.clients[client as usize].examined != examined {
            let servers = self.servers_behind(self.connections.at(connection).origin, addresses);
            let known = &mut self.steady_state.clients[client as usize];
            if (known.examined.0, &known.servers) != (addresses, &servers) {
                known.samples.clear();
            }
            (known.examined, known.servers) = (examined, servers);
        }
        let servers = &self.steady_state.clients[client as usize].servers;
        !servers.is_empty() && servers.iter().all(|server| self.serves_at_once(*server, level))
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
        self.book_costs(begun, caller, aim, &resampled);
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

    /// Counts what the plain path counts between the arrival of a request and its response.
    #[inline(always)]
    pub(super) fn book_costs(&mut self, begun: SimTime, caller: Caller, aim: Aim, resampled: &Resampled) {
        let Resampled { sample, authentication } = resampled;
        let (level, arrived) = (self.level_of(caller, aim), begun + sample.outbound);
        let server = &mut self.api.servers[sample.server.index()];
        server.flow_control.book(level, sample.service);
        server.cores.wakes(self.plan.parameters.api_server.wake_up_cpu);
        server.cores.book(sample.cpu);
        if let Some(cpu) = sample.handshake_cpu {
            server.cores.book(cpu);
        }
        self.probes.flow.seated(arrived, level, SimDuration::ZERO);
        self.probes.api_causes.add_cpu(arrived, self.kind_of(caller), aim.class(), sample.cpu);
        let served = arrived + *authentication + sample.service;
        self.probes.slo.answered(served, arrived, aim);
        if aim.work() != Work::Cached {
            sample.etcd_cpu.into_iter().for_each(|(member, cpu)| self.etcd.machines.book(member, cpu));
            self.probes.inner.etcd_answers(served, served - sample.in_etcd, aim.work() == Work::Write);
        }
        if let Some(read) = sample.first_read {
            self.etcd.machines.book(read.member, read.cpu);
            self.probes.inner.etcd_answers(arrived + read.in_etcd, arrived, false);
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
    pub(super) fn take_sample(&mut self, now: SimTime, slot: u32, seat: Seat) {
        let Request { caller, aim, server, begun, arrived, at_member, member, leader, connection, .. } =
            *self.requests.at(slot);
        let service = now.saturating_since(seat.since);
        if service > SERVICE_MAX || seat.waited > SimDuration::ZERO {
            return self.distrust_samples(now);
        }
        let Some(inbound) = self.way_back(slot).filter(|_| !self.steady_state.is_closed(now)) else { return };
        let is_write = aim.work() == Work::Write;
        let sample = RequestSample {
            server,
            outbound: arrived.saturating_since(begun),
            service,
            in_etcd: now.saturating_since(at_member),
            inbound,
            first_read: self.steady_state.first_read(slot),
            cpu: self.cpu_time(slot),
            handshake_cpu: matches!(caller, Caller::External(_)).then(|| self.handshake_cpu(connection)),
            etcd_cpu: self.etcd.machines.cpu_of(member, leader, self.etcd_pace(slot), is_write),
        };
        let Some(samples) = self.samples_of(caller, server) else { return };
        match seat.width == Width::ONE && sample.latency() <= LATENCY_MAX {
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
    pub(super) fn distrust_samples(&mut self, now: SimTime) {
        self.steady_state.close(now);
        self.steady_state.forget_samples();
    }
}

/// Whether anything acts on a write as soon as it is committed. Other requests need only one event, at their response.
#[inline]
fn has_prompt_watchers(aim: Aim) -> bool {
    aim.work() == Work::Write && !matches!(aim.resource(), Resource::Leases | Resource::Applied)
}
