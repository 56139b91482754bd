//! Leader election of controller managers and scheduler:
//!
//! ```text
//! holder:  renews every 2 s -> (cannot for 10 s) -> GivesUp -> Restarted as a standby
//! standby: looks every 2 to 4.4 s -> sees no change for 15 s -> acquires -> makes its first lists -> Synced: it acts
//! ```
//!
//! Every renewal and every look is a request over the loopback of the instance.

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::state::Start;
use crate::engine::event::steps::CandidateStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::leader_election::lease::CandidateState;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component};
use crate::quantity::show_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const PHASE: Purpose = Purpose::new("leadership/phase");
const PAUSE: Purpose = Purpose::new("leadership/pause");
const RESTART: Purpose = Purpose::new("leadership/restart");
const SYNC: Purpose = Purpose::new("leadership/sync");
const LISTS: Purpose = Purpose::new("leadership/lists");

impl World {
    /// Who acts for a component, and in which term; nobody while the lease is vacant or its holder still lists.
    pub(crate) fn leader(&self, component: Component) -> Option<(ApiServerId, u32)> {
        self.api.leases[component.index()].acting()
    }

    /// The candidates that exist when the run begins: each somewhere in its rounds.
    pub(crate) fn candidates_run(&mut self, calendar: &mut Calendar) {
        for component in Component::ALL {
            let (holder, _) = self.leader(component).expect("a run begins with leaders");
            let period = self.model.parameters.leader_election.retry_period;
            let renews = period.scaled(self.key.draw(PHASE, entity(component, holder), 0).uniform());
            self.api.leases[component.index()].holder_ran(holder, renews, period);
            for server in self.server_ids() {
                let next = if server == holder { renews } else { self.standby_ran(component, server, period - renews) };
                calendar.schedule(SimTime::ZERO + next, Event::Candidate(component, server, 0, CandidateStep::Tries));
            }
        }
    }

    /// A standby that has looked at its lease for long, and whose holder renewed `renewed` ago: when it looks next. A
    /// longer pause is the likelier to be met the longer it is.
    fn standby_ran(&mut self, component: Component, server: ApiServerId, renewed: SimDuration) -> SimDuration {
        let parameters = &self.model.parameters.leader_election;
        let mut draw = self.key.draw(PHASE, entity(component, server), 0);
        let phase = draw.uniform();
        let most = 1.0 + parameters.jitter;
        let pause = parameters.retry_period.scaled((1.0 + draw.uniform() * (most * most - 1.0)).sqrt());
        let next = pause.scaled(phase);
        self.api.leases[component.index()].standby_ran(server, next, pause, renewed);
        next
    }

    /// Handles a step of a candidate; one of an earlier life does nothing.
    pub(crate) fn candidate(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        generation: u32,
        step: CandidateStep,
        calendar: &mut Calendar,
    ) {
        let is_current = self.api.leases[component.index()].is_current(server, generation);
        if !is_current || step == CandidateStep::Tries && !self.catch_up_with_tries(now, component, server) {
            return;
        }
        let lease = &mut self.api.leases[component.index()];
        if step == CandidateStep::Tries {
            if lease.gives_up_at(server) == Some(now) {
                // Failed tries may be in step with the deadline, which then comes first.
                return self.gives_up(now, component, server, calendar);
            }
            lease.tries(server, now);
        }
        let caller = Caller::Component(component, server);
        match (step, lease.state(server)) {
            (CandidateStep::Tries, CandidateState::Holder { .. }) => {
                self.renew_leader_lease(now, component, server, calendar);
            }
            (CandidateStep::Tries, CandidateState::Standby { .. }) => {
                self.read_leader_lease(now, component, server, calendar);
            }
            (CandidateStep::GivesUp, CandidateState::Holder { .. }) => self.gives_up(now, component, server, calendar),
            (CandidateStep::Restarted, CandidateState::Down) => {
                lease.start(server, now);
                let generation = lease.generation(server);
                calendar.schedule(now, Event::Candidate(component, server, generation, CandidateStep::Tries));
            }
            (CandidateStep::Synced, CandidateState::Holder { .. }) => {
                self.api.components[component.index()][server.index()].start.ready = Some(generation);
                self.may_begin_to_act(now, component, server, calendar);
            }
            (CandidateStep::Lists, CandidateState::Holder { .. }) => {
                self.call(now, caller, ApiOp::FillInformers(component, server), None, calendar);
            }
            _ => {}
        }
    }

    /// A request about a lease is committed.
    pub(crate) fn leadership_committed(&mut self, now: SimTime, op: ApiOp, begun: SimTime, calendar: &mut Calendar) {
        match op {
            ApiOp::RenewLeadership(component, server) => self.api.leases[component.index()].renew(server, begun),
            ApiOp::AcquireLeadership(component, server) => self.acquires(now, component, server, calendar),
            _ => {}
        }
    }

    fn acquires(&mut self, now: SimTime, component: Component, server: ApiServerId, calendar: &mut Calendar) {
        let lease = &mut self.api.leases[component.index()];
        if !lease.acquire(server, now) {
            return;
        }
        let generation = lease.generation(server);
        let ordinal = u64::from(generation);
        self.api.components[component.index()][server.index()].start = Start::default();
        self.call(now, Caller::Component(component, server), ApiOp::FillInformers(component, server), None, calendar);
        let lists = self.model.parameters.leader_election.informer_sync.duration(&mut self.key.draw(
            SYNC,
            entity(component, server),
            ordinal,
        ));
        calendar.schedule(now + lists, Event::Candidate(component, server, generation, CandidateStep::Synced));
        self.candidate_pauses(now, component, server, calendar);
    }

    /// A new holder's first lists have ended; those that failed are tried again after a pause.
    pub(crate) fn informers_filled(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        let generation = self.api.leases[component.index()].generation(server);
        let start = &mut self.api.components[component.index()][server.index()].start;
        if outcome == Outcome::Succeeded {
            start.listed = Some(generation);
            return self.may_begin_to_act(now, component, server, calendar);
        }
        let ordinal = u64::from(generation) << 32 | start.backoff.failures();
        let share = self.key.draw(LISTS, entity(component, server), ordinal).uniform();
        let pause = start.backoff.failed(now, share, &self.model.parameters.informer);
        calendar.schedule(now + pause, Event::Candidate(component, server, generation, CandidateStep::Lists));
    }

    /// A new holder acts once it has its lists and its time to start is over.
    fn may_begin_to_act(&mut self, now: SimTime, component: Component, server: ApiServerId, calendar: &mut Calendar) {
        let generation = Some(self.api.leases[component.index()].generation(server));
        let start = self.api.components[component.index()][server.index()].start;
        if start.listed == generation && start.ready == generation {
            self.begins_to_act(now, component, server, calendar);
        }
    }

    fn begins_to_act(&mut self, now: SimTime, component: Component, server: ApiServerId, calendar: &mut Calendar) {
        let lease = &mut self.api.leases[component.index()];
        let vacant = lease.vacant_since();
        lease.act();
        let (since, cause) = vacant.unwrap_or((now, None));
        let took = now.saturating_since(since);
        if component == Component::ControllerManager {
            self.api.failover_time = Some(self.api.failover_time.map_or(took, |longest| longest.max(took)));
        }
        let zone = self.zone_name(self.api.servers[server.index()].zone);
        self.metrics.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::LeadershipActs,
            component.index() as u64,
            || {
                format!(
                    "{} in {zone} becomes the leader after {} and restarts its timers",
                    component.name(),
                    show_elapsed(took)
                )
            },
        );
        self.component_acts(now, component, calendar);
    }

    /// A request about a lease has ended for its candidate.
    pub(crate) fn leadership_answered(
        &mut self,
        now: SimTime,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let succeeded = outcome == Outcome::Succeeded;
        match op {
            ApiOp::RenewLeadership(component, server) => {
                if succeeded {
                    self.candidate_pauses(now, component, server, calendar);
                } else {
                    self.renewal_failed(now, component, server, cause, calendar);
                }
            }
            ApiOp::ReadLeadership(component, server) => {
                if succeeded && self.api.leases[component.index()].look(server, now) {
                    self.call(
                        now,
                        Caller::Component(component, server),
                        ApiOp::AcquireLeadership(component, server),
                        cause,
                        calendar,
                    );
                } else {
                    self.candidate_pauses(now, component, server, calendar);
                }
            }
            ApiOp::AcquireLeadership(component, server) => {
                if matches!(self.api.leases[component.index()].state(server), CandidateState::Standby { .. }) {
                    self.candidate_pauses(now, component, server, calendar);
                }
            }
            _ => unreachable!("only requests about leases come here"),
        }
    }

    /// A holder that cannot renew polls on, and gives up at its deadline unless a renewal succeeds before.
    fn renewal_failed(
        &mut self,
        now: SimTime,
        component: Component,
        server: ApiServerId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let lease = &self.api.leases[component.index()];
        let Some(deadline) = lease.gives_up_at(server) else { return };
        self.api.leadership_causes[component.index()] = cause;
        if now >= deadline {
            return self.gives_up(now, component, server, calendar);
        }
        let generation = lease.generation(server);
        calendar.schedule(deadline, Event::Candidate(component, server, generation, CandidateStep::GivesUp));
        self.holder_polls(now, component, server, calendar);
    }

    fn gives_up(&mut self, now: SimTime, component: Component, server: ApiServerId, calendar: &mut Calendar) {
        let lease = &self.api.leases[component.index()];
        if lease.gives_up_at(server).is_some_and(|deadline| now < deadline) {
            return; // it has renewed since
        }
        let cause = self.api.leadership_causes[component.index()];
        let zone = self.zone_name(self.api.servers[server.index()].zone);
        let noted = self.metrics.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::LeadershipGivesUp,
            component.index() as u64,
            || format!("{} in {zone} fails to renew its leader lease and restarts", component.name()),
        );
        self.candidate_stops(now, component, server, noted.or(cause));
        let generation = self.api.leases[component.index()].generation(server);
        let time = self.model.parameters.leader_election.restart_time.duration(&mut self.key.draw(
            RESTART,
            entity(component, server),
            u64::from(generation),
        ));
        calendar.schedule(now + time, Event::Candidate(component, server, generation, CandidateStep::Restarted));
    }

    /// The instance of a server is shut down in an orderly way: those of its holders that do so give their leases back.
    pub(crate) fn leases_are_given_back(&mut self, server: ApiServerId) {
        let parameters = &self.model.parameters.leader_election;
        for component in Component::ALL {
            let releases = match component {
                Component::Scheduler => parameters.scheduler_releases,
                Component::ControllerManager | Component::CloudControllerManager => parameters.controllers_release,
            };
            if releases {
                self.api.leases[component.index()].release(server);
            }
        }
    }

    /// A candidate stops; what it had in flight is abandoned, and if it acted, nobody does now.
    pub(crate) fn candidate_stops(&mut self, now: SimTime, component: Component, server: ApiServerId, cause: Cause) {
        self.make_skipped_tries(now, component);
        let acted = self.leader(component).is_some_and(|(leader, _)| leader == server);
        self.api.leases[component.index()].stop(server, now, cause);
        let connection = self.api.loopbacks[component.index()][server.index()];
        self.abandon(now, connection);
        self.connect_loopback(connection, server);
        if acted {
            self.component_stops(component);
        }
    }

    /// Sets the candidate's next try.
    fn candidate_pauses(&mut self, now: SimTime, component: Component, server: ApiServerId, calendar: &mut Calendar) {
        let lease = &self.api.leases[component.index()];
        if lease.state(server) != CandidateState::Down {
            let pause = self.pause_after_try(component, server, lease.last_try(server).0);
            self.candidate_tries_at(now + pause, component, server, calendar);
        }
    }

    /// The pause after the answer to a candidate's try of this number: the retry period, with jitter for a standby.
    #[inline]
    pub(crate) fn pause_after_try(&self, component: Component, server: ApiServerId, tries: u32) -> SimDuration {
        let parameters = &self.model.parameters.leader_election;
        if let CandidateState::Holder { .. } = self.api.leases[component.index()].state(server) {
            return parameters.retry_period;
        }
        let share = self.key.draw(PAUSE, entity(component, server), u64::from(tries)).uniform();
        parameters.retry_period.scaled(1.0 + parameters.jitter * share)
    }

    /// A holder whose renewal failed polls on: the retry period after the try that failed, or at once if that is past.
    fn holder_polls(&mut self, now: SimTime, component: Component, server: ApiServerId, calendar: &mut Calendar) {
        let (_, tried) = self.api.leases[component.index()].last_try(server);
        let next = tried + self.model.parameters.leader_election.retry_period;
        self.candidate_tries_at(next.max(now), component, server, calendar);
    }

    pub(crate) fn candidate_tries_at(
        &self,
        at: SimTime,
        component: Component,
        server: ApiServerId,
        calendar: &mut Calendar,
    ) {
        let generation = self.api.leases[component.index()].generation(server);
        calendar.schedule(at, Event::Candidate(component, server, generation, CandidateStep::Tries));
    }
}

fn entity(component: Component, server: ApiServerId) -> u64 {
    (component.index() as u64) << 8 | u64::from(server.0)
}
