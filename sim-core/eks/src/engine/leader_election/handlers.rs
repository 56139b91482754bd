//! Leader election of the controller managers and the scheduler:
//!
//! ```text
//! holder:  renews every 2 s -> (fails for 10 s) -> GivesUp -> Restarted as a standby
//! standby: polls every 2 to 4.4 s -> sees no change for 15 s -> acquires -> initial LISTs -> Synced: active
//! ```
//!
//! Every renewal and every poll is an API request, which the candidate sends over a loopback connection to the API
//! server on its own instance.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::state::{ApiLayer, LeaderStartup};
use crate::engine::event::steps::CandidateStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::leader_election::candidates::{INITIAL_OFFSET_STREAM, candidate_draw_id};
use crate::engine::leader_election::lease::CandidateState;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component};
use crate::model::Model;
use crate::quantity::format_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const RESTART_TIME_STREAM: StreamId = StreamId::new("leadership/restart");
const INFORMER_SYNC_STREAM: StreamId = StreamId::new("leadership/sync");
const LIST_BACKOFF_STREAM: StreamId = StreamId::new("leadership/lists");

impl World {
    /// Handles an event of a candidate. Ignores events that were scheduled before the candidate last started, stopped
    /// or acquired the lease.
    pub(crate) fn handle_candidate_event(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        generation: u32,
        step: CandidateStep,
        calendar: &mut Calendar,
    ) {
        if !self.api.leases[component.index()].is_current(server, generation) {
            return;
        }
        if step == CandidateStep::Tries && !self.apply_lease_batch_on_timer(now, component, server) {
            return; // the timer was canceled together with its batch
        }
        let lease = &mut self.api.leases[component.index()];
        if step == CandidateStep::Tries {
            if lease.renew_deadline_at(server) == Some(now) {
                // If a renewal is due exactly at the renew deadline, the holder steps down instead of renewing.
                return self.step_down_as_leader(now, component, server, calendar);
            }
            lease.record_attempt(server, now);
        }
        let caller = Caller::Component(component, server);
        match (step, lease.state(server)) {
            (CandidateStep::Tries, CandidateState::Holder { .. }) => {
                self.renew_leader_lease(now, component, server, calendar);
            }
            (CandidateStep::Tries, CandidateState::Standby { .. }) => {
                self.read_leader_lease(now, component, server, calendar);
            }
            (CandidateStep::GivesUp, CandidateState::Holder { .. }) => {
                self.step_down_as_leader(now, component, server, calendar)
            }
            (CandidateStep::Restarted, CandidateState::Down) => {
                lease.start(server, now);
                self.api.schedule_lease_attempt_at(now, component, server, calendar);
            }
            (CandidateStep::Synced, CandidateState::Holder { .. }) => {
                self.api.component_clients[component.index()][server.index()].startup.generation_past_startup_delay =
                    Some(generation);
                self.activate_leader_if_ready(now, component, server, calendar);
            }
            (CandidateStep::Lists, CandidateState::Holder { .. }) => {
                self.send_api_request(now, caller, ApiOp::FillInformers(component, server), None, calendar);
            }
            _ => {}
        }
    }

    /// Applies a lease renewal or acquisition that etcd has committed.
    pub(crate) fn on_leader_lease_committed(
        &mut self,
        now: SimTime,
        op: ApiOp,
        sent_at: SimTime,
        calendar: &mut Calendar,
    ) {
        match op {
            ApiOp::RenewLeadership(component, server) => self.api.leases[component.index()].renew(server, sent_at),
            ApiOp::AcquireLeadership(component, server) => self.acquire_leader_lease(now, component, server, calendar),
            _ => {}
        }
    }

    fn acquire_leader_lease(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let lease = &mut self.api.leases[component.index()];
        if !lease.acquire(server, now) {
            return;
        }
        let generation = lease.generation(server);
        self.api.component_clients[component.index()][server.index()].startup = LeaderStartup::default();
        let caller = Caller::Component(component, server);
        self.send_api_request(now, caller, ApiOp::FillInformers(component, server), None, calendar);
        let mut draw = self.key.draw(INFORMER_SYNC_STREAM, candidate_draw_id(component, server), u64::from(generation));
        let startup_delay = self.model.parameters.leader_election.informer_sync.duration(&mut draw);
        calendar.schedule(now + startup_delay, Event::Candidate(component, server, generation, CandidateStep::Synced));
        self.api.schedule_next_lease_attempt(&self.model, self.key, now, component, server, calendar);
    }

    /// Handles the outcome of the LIST requests that fill a new lease holder's informer caches. A failure is retried
    /// after a backoff.
    pub(crate) fn on_leader_informer_lists_response(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        let generation = self.api.leases[component.index()].generation(server);
        let startup = &mut self.api.component_clients[component.index()][server.index()].startup;
        if outcome == Outcome::Succeeded {
            startup.generation_with_synced_caches = Some(generation);
            return self.activate_leader_if_ready(now, component, server, calendar);
        }
        let ordinal = u64::from(generation) << 32 | startup.backoff.failures();
        let fraction = self.key.draw(LIST_BACKOFF_STREAM, candidate_draw_id(component, server), ordinal).uniform();
        let delay = startup.backoff.record_failure(now, fraction, &self.model.parameters.informer);
        calendar.schedule(now + delay, Event::Candidate(component, server, generation, CandidateStep::Lists));
    }

    /// Makes a new lease holder the active leader if its initial LISTs have succeeded and its startup delay has ended.
    fn activate_leader_if_ready(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let generation = Some(self.api.leases[component.index()].generation(server));
        let startup = self.api.component_clients[component.index()][server.index()].startup;
        if startup.generation_with_synced_caches == generation && startup.generation_past_startup_delay == generation {
            self.activate_leader(now, component, server, calendar);
        }
    }

    fn activate_leader(&mut self, now: SimTime, component: Component, server: ApiServerId, calendar: &mut Calendar) {
        let lease = &mut self.api.leases[component.index()];
        let (since, cause) = lease.vacant_since().unwrap_or((now, None));
        lease.end_vacancy(now);
        let elapsed = now.saturating_since(since);
        let zone = self.model.zone_name(self.api.servers[server.index()].zone);
        let text = || {
            let (name, elapsed) = (component.name(), format_elapsed(elapsed));
            format!("{name} in {zone} becomes the leader after {elapsed} and restarts its timers")
        };
        let subject = component.index() as u64;
        self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::LeadershipActs, subject, text);
        self.on_started_leading(now, component, calendar);
    }

    /// Handles the outcome of a candidate's lease request.
    pub(crate) fn on_leader_lease_response(
        &mut self,
        now: SimTime,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let succeeded = outcome == Outcome::Succeeded;
        if !succeeded && let ApiOp::ReadLeadership(component, _) | ApiOp::AcquireLeadership(component, _) = op {
            self.api.leases[component.index()].on_standby_failed(cause);
        }
        match op {
            ApiOp::RenewLeadership(component, server) => {
                if succeeded {
                    self.api.schedule_next_lease_attempt(&self.model, self.key, now, component, server, calendar);
                } else {
                    self.on_leader_renewal_failed(now, component, server, cause, calendar);
                }
            }
            ApiOp::ReadLeadership(component, server) => {
                if succeeded && self.api.leases[component.index()].observe_record(server, now) {
                    let caller = Caller::Component(component, server);
                    self.send_api_request(now, caller, ApiOp::AcquireLeadership(component, server), cause, calendar);
                } else {
                    self.api.schedule_next_lease_attempt(&self.model, self.key, now, component, server, calendar);
                }
            }
            ApiOp::AcquireLeadership(component, server) => {
                if matches!(self.api.leases[component.index()].state(server), CandidateState::Standby { .. }) {
                    self.api.schedule_next_lease_attempt(&self.model, self.key, now, component, server, calendar);
                }
            }
            _ => unreachable!("only lease requests have this handler"),
        }
    }

    /// Retries a failed renewal. The holder steps down at its renew deadline unless a renewal succeeds first.
    fn on_leader_renewal_failed(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let lease = &self.api.leases[component.index()];
        let Some(deadline) = lease.renew_deadline_at(server) else { return };
        self.api.lease_failure_causes[component.index()] = cause;
        if now >= deadline {
            return self.step_down_as_leader(now, component, server, calendar);
        }
        let generation = lease.generation(server);
        calendar.schedule(deadline, Event::Candidate(component, server, generation, CandidateStep::GivesUp));
        // The retry is due one retry period after the failed attempt began. If that time has passed, retry immediately.
        let (_, last_attempt) = lease.last_try(server);
        let next = last_attempt + self.model.parameters.leader_election.retry_period;
        self.api.schedule_lease_attempt_at(next.max(now), component, server, calendar);
    }

    /// Exits the holder's process ("leaderelection lost") and schedules its restart as a standby.
    fn step_down_as_leader(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let lease = &self.api.leases[component.index()];
        if lease.renew_deadline_at(server).is_some_and(|deadline| now < deadline) {
            return; // A renewal has succeeded in the meantime and extended the deadline.
        }
        let cause = self.api.lease_failure_causes[component.index()];
        let zone = self.model.zone_name(self.api.servers[server.index()].zone);
        let text = || format!("{} in {zone} fails to renew its leader lease and restarts", component.name());
        let subject = component.index() as u64;
        let recorded =
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::LeadershipGivesUp, subject, text);
        self.stop_election_candidate(now, component, server, recorded.or(cause));
        let generation = self.api.leases[component.index()].generation(server);
        let mut draw = self.key.draw(RESTART_TIME_STREAM, candidate_draw_id(component, server), u64::from(generation));
        let delay = self.model.parameters.leader_election.restart_time.duration(&mut draw);
        calendar.schedule(now + delay, Event::Candidate(component, server, generation, CandidateStep::Restarted));
    }

    /// Stops a candidate and abandons its API requests. If the candidate was the active leader, the component does no
    /// work until another candidate takes over.
    pub(crate) fn stop_election_candidate(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        cause: Cause,
    ) {
        self.apply_batched_lease_requests(now, component);
        let was_leader = self.api.leader(component).is_some_and(|(leader, _)| leader == server);
        self.api.leases[component.index()].stop(server, now, cause);
        let connection = self.api.loopback_connections[component.index()][server.index()];
        self.abandon_connection(now, connection);
        self.connections.connect_loopback(&self.api, connection, server);
        if was_leader {
            self.controllers.on_stopped_leading(&self.model, &self.api, component);
        }
    }
}

impl ApiLayer {
    /// Starts the candidates that exist at time zero, each at a random point of its renewal or polling cycle.
    pub(crate) fn start_leader_election(&mut self, model: &Model, key: RunKey, calendar: &mut Calendar) {
        for component in Component::ALL {
            let (holder, _) = self.leader(component).expect("a run begins with leaders");
            let period = model.parameters.leader_election.retry_period;
            let until_renewal =
                period.scaled(key.draw(INITIAL_OFFSET_STREAM, candidate_draw_id(component, holder), 0).uniform());
            self.leases[component.index()].initialize_holder(holder, until_renewal, period);
            for server in self.server_ids() {
                let next = if server == holder {
                    until_renewal
                } else {
                    self.initialize_standby_candidate(&model.parameters, key, component, server, period - until_renewal)
                };
                calendar.schedule(SimTime::ZERO + next, Event::Candidate(component, server, 0, CandidateStep::Tries));
            }
        }
    }

    /// Schedules a candidate's next attempt to renew or read the lease.
    fn schedule_next_lease_attempt(
        &self,
        model: &Model,
        key: RunKey,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let lease = &self.leases[component.index()];
        if lease.state(server) != CandidateState::Down {
            let (attempts, _) = lease.last_try(server);
            let delay = self.next_lease_attempt_delay(&model.parameters, key, component, server, attempts);
            self.schedule_lease_attempt_at(now + delay, component, server, calendar);
        }
    }

    pub(crate) fn schedule_lease_attempt_at(
        &self,
        at: SimTime,
        component: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let generation = self.leases[component.index()].generation(server);
        calendar.schedule(at, Event::Candidate(component, server, generation, CandidateStep::Tries));
    }
}
