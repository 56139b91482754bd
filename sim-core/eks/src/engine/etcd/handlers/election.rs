//! Member failures, partitions and elections.
//!
//! ```text
//! leader fails or is partitioned -> election timeout -> pre-votes, votes -> new leader -> queued requests resume
//! leader without a quorum        -> CheckQuorum -> steps down
//! member restarts                -> the leader probes it, and the API servers reconnect
//! ```

use crate::cause::Cause;
use crate::engine::etcd::consensus::{LeadershipChange, RaftCluster};
use crate::engine::etcd::environment::{ClusterEnvironment, etcd_environment};
use crate::engine::etcd::raft::{Effect, RaftContext};
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::steps::EtcdStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::ids::{ApiServerId, MemberId};
use crate::model::Model;
use crate::objects::EtcdFailure;
use crate::quantity::format_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime};

/// Borrowed references to the simulation state that is needed to track etcd's leadership and to replace members.
pub(crate) struct EtcdMembership<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) zones: &'a Zones,
    pub(super) etcd: &'a mut EtcdCluster,
    pub(super) timeline: &'a mut Timeline,
}

impl World {
    pub(super) fn etcd_membership(&mut self) -> EtcdMembership<'_> {
        EtcdMembership {
            model: &self.model,
            key: self.key,
            zones: &self.zones,
            etcd: &mut self.etcd,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Handles a Raft message or timer.
    pub(crate) fn handle_etcd_event(&mut self, now: SimTime, step: EtcdStep, calendar: &mut Calendar) {
        self.step_raft(now, None, calendar, |raft, context| raft.step(context, step));
        match step {
            EtcdStep::Meet(a, b, _) if self.etcd.raft.is_linked(a, b) => {
                self.etcd_failure_handler().deliver_forwarded_writes(now, a, b, calendar)
            }
            EtcdStep::StreamClosed(a, b)
                if !self.etcd.raft.is_linked(a, b)
                    && now >= self.etcd.peer_timeout_at(self.key, &self.model.parameters.etcd, a, b) =>
            {
                self.etcd_failure_handler().drop_forwarded_writes(now, a, b);
            }
            _ => {}
        }
    }

    /// Calls `step` on the Raft state, and schedules the resulting messages and timers. Then resumes the requests that
    /// were waiting for a leader or for a commit.
    pub(crate) fn step_raft(
        &mut self,
        now: SimTime,
        cause: Cause,
        calendar: &mut Calendar,
        step: impl FnOnce(&mut RaftCluster, &mut RaftContext<'_, ClusterEnvironment<'_>>),
    ) {
        let mut effects = Vec::new();
        let mut cause = cause.or(self.etcd.connectivity_change_cause);
        let environment = etcd_environment!(self);
        let version = self.etcd.raft.state_version();
        step(&mut self.etcd.raft, &mut RaftContext { now, ground: &environment, effects: &mut effects });
        let mut members_with_new_leader = Vec::new();
        for effect in effects {
            match effect {
                Effect::Message(at, slot) => calendar.schedule(at, Event::Etcd(EtcdStep::Message(slot))),
                Effect::Patience(at, member, generation) => {
                    calendar.schedule(at, Event::Etcd(EtcdStep::PatienceEnds(member, generation)));
                }
                Effect::CheckQuorum(at, leader, check) => {
                    calendar.schedule(at, Event::Etcd(EtcdStep::CheckQuorum(leader, check)));
                }
                Effect::Beat(at, leader, term) => calendar.schedule(at, Event::Etcd(EtcdStep::Heartbeat(leader, term))),
                Effect::Hangs(until, leader) => {
                    cause = self.etcd_membership().record_leader_blocked_on_fsync(now, leader, until);
                    calendar.schedule(until, Event::Etcd(EtcdStep::Hangs(leader)));
                }
                Effect::Meet(at, a, b, change_count) => {
                    calendar.schedule(at, Event::Etcd(EtcdStep::Meet(a, b, change_count)))
                }
                Effect::Decides(at) => calendar.schedule(at, Event::Etcd(EtcdStep::Decided)),
                Effect::Leads(member) | Effect::Follows(member) => members_with_new_leader.push(member),
                Effect::StepsDown(member, saw_higher_term) => {
                    self.etcd_membership().record_step_down(now, member, saw_higher_term)
                }
            }
        }
        if self.etcd.raft.state_version() == version {
            return; // Nothing that affects requests has changed, as after a heartbeat.
        }
        self.etcd_membership().update_leadership(now, cause);
        self.update_stale_api_servers(now, calendar);
        for member in members_with_new_leader {
            self.etcd_failure_handler().on_leader_found(now, member, calendar);
        }
        // The Raft state change may have committed or lost the log entries of pending writes.
        for request in self.etcd.raft.take_pending_writes() {
            if self.requests.is_current(request) {
                self.resolve_pending_write(now, request.slot, calendar);
            }
        }
    }

    /// Stops an etcd member. The other members notice only through their election timeout.
    pub(crate) fn crash_etcd_member(
        &mut self,
        now: SimTime,
        member: MemberId,
        failure: EtcdFailure,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.etcd.failures[member.index()] = Some(failure);
        if !self.etcd.raft.is_up(member) {
            return;
        }
        let was_leader = self.etcd.raft.leader() == Some(member) && !self.etcd.uses_journal_backend();
        let zone = self.model.zone_name(self.etcd.zone_of(member));
        let role = match (was_leader, self.etcd.uses_journal_backend()) {
            (true, _) => "leader",
            (false, true) => "member",
            (false, false) => "follower",
        };
        let weight = if was_leader { Weight::Turn } else { Weight::Step };
        let kind = if was_leader { EventKind::EtcdLeaderLost } else { EventKind::EtcdFollowerLost };
        let subject = self.etcd.timeline_subject(member);
        let recorded = self
            .metrics
            .timeline
            .record(now, weight, cause, kind, subject, || format!("etcd {role} in {zone} is down"));
        let cause = recorded.or(cause);
        self.step_raft(now, cause, calendar, |raft, context| raft.crash(context, member, cause));
        self.etcd_membership().schedule_failure_detection(now, member, calendar);
        if failure == EtcdFailure::Killed {
            return self.etcd_links().close_from_member(now, member, calendar);
        }
        for server in 0..self.api.servers.len() as u16 {
            self.etcd_links().start_keepalive_timeout(now, ApiServerId(server), member, calendar);
        }
    }

    /// Restarts a failed etcd member. The API servers reconnect to the member unless it is a learner.
    pub(crate) fn restart_etcd_member(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        let zone = self.model.zone_name(self.etcd.zone_of(member));
        let cause = self.etcd.raft.crash_cause(member);
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::EtcdMemberBack, u64::from(member.0), || {
            format!("etcd member in {zone} is running again")
        });
        self.step_raft(now, cause, calendar, |raft, context| raft.start(context, member));
        self.etcd.cpus.restart(member, &self.model.parameters.etcd);
        let failure = self.etcd.failures[member.index()].take();
        if !self.etcd.raft.is_voter(member) {
            return self.etcd_membership().on_learner_started(now, member, calendar);
        }
        if failure == Some(EtcdFailure::Frozen) {
            return self.restore_etcd_links(now, calendar);
        }
        self.etcd_links().reconnect_all_api_servers(now, member, calendar);
    }

    /// Recomputes which etcd members can reach each other, based on the state of their zones and on the active
    /// partition faults.
    pub(crate) fn update_etcd_connectivity(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        let is_isolated = |member: &MemberId| {
            self.faults.etcd_partitions().any(|fault| fault.etcd_members().any(|partitioned| partitioned == *member))
        };
        let isolated: Vec<MemberId> = self.etcd.raft.ids().filter(is_isolated).collect();
        let is_partitioned = |a: &MemberId, b: &MemberId| {
            isolated.contains(a)
                || isolated.contains(b)
                || !self.zones.reaches(self.etcd.zone_of(*a), self.etcd.zone_of(*b))
        };
        let pairs = self.etcd.raft.ids().flat_map(|a| self.etcd.raft.ids().map(move |b| (a, b)));
        let partitioned: Vec<(MemberId, MemberId)> = pairs.filter(|(a, b)| is_partitioned(a, b)).collect();
        self.etcd.connectivity_change_cause = cause;
        self.step_raft(now, cause, calendar, |raft, context| {
            raft.set_connectivity(context, |a, b| !partitioned.contains(&(a, b)))
        });
        self.update_stale_api_servers(now, calendar);
    }
}

impl EtcdMembership<'_> {
    /// Adds a timeline event for a leader that is blocked on an fsync for so long that it misses heartbeats.
    fn record_leader_blocked_on_fsync(&mut self, now: SimTime, leader: MemberId, until: SimTime) -> Cause {
        let zone = self.model.zone_name(self.etcd.zone_of(leader));
        let cause = self.etcd.wal_volumes.fault_cause(leader);
        let blocked = format_elapsed(until.saturating_since(now));
        self.timeline.record(now, Weight::Step, cause, EventKind::EtcdHangs, u64::from(leader.0), || {
            format!("etcd leader in {zone} blocks on fsync for {blocked} and sends no heartbeats")
        })
    }

    fn record_step_down(&mut self, now: SimTime, member: MemberId, saw_higher_term: bool) {
        if self.etcd.uses_journal_backend() {
            return;
        }
        let cause = self.etcd.failure_cause();
        let zone = self.model.zone_name(self.etcd.zone_of(member));
        let subject = u64::from(member.0) << 1 | u64::from(saw_higher_term);
        self.timeline.record(now, Weight::Turn, cause, EventKind::EtcdStepsDown, subject, || {
            let reason = if saw_higher_term { "has seen a higher term" } else { "has lost contact with a quorum" };
            format!("etcd leader in {zone} steps down: it {reason}")
        });
    }

    /// Records the end of a period without a leader. `cause` is kept as the reason if such a period begins instead.
    fn update_leadership(&mut self, now: SimTime, cause: Cause) {
        let Some(LeadershipChange::Taken { by, again, since, cause }) =
            self.etcd.raft.poll_leadership_change(now, cause)
        else {
            return;
        };
        if self.etcd.uses_journal_backend() {
            return; // The journal backend has no leader to report.
        }
        let leaderless_time = now.saturating_since(since);
        self.etcd.longest_leaderless_time = self.etcd.longest_leaderless_time.max(Some(leaderless_time));
        let (zone, term) = (self.model.zone_name(self.etcd.zone_of(by)), self.etcd.raft.term(by));
        let elapsed = format_elapsed(leaderless_time);
        self.timeline.record(now, Weight::Turn, cause, EventKind::EtcdElected, u64::from(by.0), || {
            if again {
                format!("etcd leader in {zone} regains its quorum after {elapsed}, and writes resume")
            } else {
                format!(
                    "etcd member in {zone} is elected leader for term {term} after {elapsed} without a \
                    leader, and writes resume"
                )
            }
        });
    }
}
