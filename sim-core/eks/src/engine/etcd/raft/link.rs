//! Member crashes and restarts, partitions, and the loss and recovery of contact between a leader and its followers.

use super::heartbeats::earlier;
use super::log::Index;
use super::messages::Content;
use super::{Contact, Effect, Flight, Ground, Hearing, Lead, Raft, Role, Term, Turn};
use crate::ids::MemberId;
use sim_kernel::{SimDuration, SimTime};

/// The reason that a follower lost contact with its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// The two are partitioned.
    Cut,
    /// The leader failed or stepped down. Messages that it already sent still arrive.
    LeaderGone,
    /// The leader is blocked on an fsync. Messages that it already sent still arrive.
    LeaderHangs,
    /// The follower failed.
    FollowerGone,
    /// The follower moved to another term.
    FollowerLeft,
}

impl End {
    /// Returns whether the leader's in-flight messages still arrive.
    pub(super) fn lets_arrive(self) -> bool {
        matches!(self, End::LeaderGone | End::LeaderHangs)
    }
}

impl Raft {
    /// Crashes a member, which loses everything that was not durable.
    pub fn die<G: Ground>(&mut self, context: &mut Turn<'_, G>, member: MemberId) {
        self.gives_up_lead(context, member);
        self.falls_silent(context, member, End::FollowerGone);
        let state = self.at_mut(member);
        let lost = state.unsynced.iter().filter(|(at, _)| *at > context.now).map(|(_, from)| *from).min();
        if let Some(from) = lost {
            state.log.truncate(from - 1);
        }
        state.unsynced.clear();
        state.commit = state.commit.min(state.log.last());
        while state.saved.get(1).is_some_and(|(at, ..)| *at <= context.now) {
            state.saved.pop_front();
        }
        state.saved.truncate(1);
        let (_, term, vote) = state.saved[0];
        (state.term, state.vote) = (term, vote);
        (state.role, state.leader, state.up) = (Role::Follower, None, false);
        state.disk = Default::default();
        state.clock += 1;
        state.lives += 1;
        self.breaks += 1;
        self.news += 1;
        for leader in self.ids() {
            self.loses_contact(context, leader, member);
        }
    }

    /// Restarts a member and its election timer. Leaders probe it at their next tick.
    pub fn start<G: Ground>(&mut self, context: &mut Turn<'_, G>, member: MemberId) {
        self.at_mut(member).up = true;
        self.news += 1;
        self.set_clock(context, member, context.now);
        for leader in self.ids() {
            self.await_tick(context, leader, member);
        }
    }

    /// Updates the connectivity between members. A pair is connected if `reaches` holds in both directions.
    pub fn ways<G: Ground>(&mut self, context: &mut Turn<'_, G>, reaches: impl Fn(MemberId, MemberId) -> bool) {
        for a in self.ids() {
            for b in self.ids().filter(|b| *b > a) {
                let passes = reaches(a, b) && reaches(b, a);
                let (was_up, link) = (self.is_linked(a, b), self.links[a.index() * self.members.len() + b.index()]);
                if passes == link.passes {
                    continue;
                }
                let (cut, transitions) = (if was_up { context.now } else { link.cut }, link.turns + 1);
                for (from, to) in [(a, b), (b, a)] {
                    let link = &mut self.links[from.index() * self.members.len() + to.index()];
                    (link.passes, link.cut, link.turns) = (passes, cut, transitions);
                }
                if passes {
                    let at = context.ground.carries_on(a, b, cut, context.now);
                    context.effects.push(Effect::Meet(at, a, b, transitions));
                } else if was_up {
                    self.cut_off(context, a, b);
                }
            }
        }
    }

    /// Disconnects two members.
    fn cut_off<G: Ground>(&mut self, context: &mut Turn<'_, G>, a: MemberId, b: MemberId) {
        self.set_link(a, b, false);
        for (leader, follower) in [(a, b), (b, a)] {
            if self.hears(follower, leader) {
                self.falls_silent(context, follower, End::Cut);
            }
            self.loses_contact(context, leader, follower);
        }
    }

    /// Resumes the connection between two members, unless it was partitioned again. A leader then probes the other
    /// member.
    pub fn meet<G: Ground>(&mut self, context: &mut Turn<'_, G>, a: MemberId, b: MemberId, transitions: u32) {
        let link = self.links[a.index() * self.members.len() + b.index()];
        if link.up || link.turns != transitions {
            return;
        }
        self.set_link(a, b, true);
        for (leader, follower) in [(a, b), (b, a)] {
            let term = self.at(leader).term;
            self.turn_to(context, leader, follower, term);
        }
    }

    /// Handles the start or end of a long fsync on a leader.
    pub fn hangs<G: Ground>(&mut self, context: &mut Turn<'_, G>, leader: MemberId) {
        let until = self.sends(leader, context.now);
        let Some(lead) = &mut self.at_mut(leader).lead else { return };
        let hung = lead.hangs_until;
        if hung.is_some_and(|until| until > context.now) {
            return;
        }
        lead.hangs_until = None;
        if hung.is_some() {
            self.goes_on(context, leader);
        }
        if until.saturating_since(context.now) >= self.rules.long_fsync {
            self.falls_into_fsync(context, leader, until);
        }
    }

    /// Blocks a leader, which sends neither heartbeats nor entries before `until`.
    fn falls_into_fsync<G: Ground>(&mut self, context: &mut Turn<'_, G>, leader: MemberId, until: SimTime) {
        self.at_mut(leader).lead.as_mut().expect("the member is a leader").hangs_until = Some(until);
        for follower in self.ids() {
            if self.hears(follower, leader) {
                self.falls_silent(context, follower, End::LeaderHangs);
            }
        }
        for progress in &mut self.at_mut(leader).lead.as_mut().expect("the member is a leader").progress {
            progress.state = Contact::None;
        }
        context.effects.push(Effect::Hangs(until, leader));
    }

    /// Resumes a leader after a long fsync and sends its followers the entries that accumulated.
    fn goes_on<G: Ground>(&mut self, context: &mut Turn<'_, G>, leader: MemberId) {
        let term = self.at(leader).term;
        for follower in self.ids().filter(|id| *id != leader) {
            self.messages.supersede(leader, follower);
            self.turn_to(context, leader, follower, term);
        }
        // The leader did not tick while blocked, so CheckQuorum runs a full election timeout from now.
        let due = self.next_tick(leader, context.now) + self.rules.tick * self.rules.patience_ticks;
        if let Some(lead) = self.at_mut(leader).lead.as_mut().filter(|lead| lead.check_due.is_none()) {
            lead.check += 1;
            lead.check_due = Some(due);
            context.effects.push(Effect::CheckQuorum(due, leader, lead.check));
        }
    }

    /// Returns the last index of a probe that starts after `from`. The probe carries the missing entries if they can be
    /// sent within one tick. Otherwise they follow its response.
    fn first_part(&self, lead: &Lead, log: Index, from: Index, now: SimTime) -> Index {
        let due = lead.window.iter().filter(|entry| entry.proposed > now).count() as u64;
        let missing = (log - due).saturating_sub(from);
        if self.rules.entry_time * missing <= self.rules.tick { from + missing } else { from }
    }

    pub(super) fn set_link(&mut self, a: MemberId, b: MemberId, up: bool) {
        for (from, to) in [(a, b), (b, a)] {
            let link = &mut self.links[from.index() * self.members.len() + to.index()];
            link.up = up;
            link.generation += 1;
        }
    }

    /// Resets a leader's replication state for a follower.
    fn loses_contact<G: Ground>(&mut self, context: &mut Turn<'_, G>, leader: MemberId, follower: MemberId) {
        if let Some(lead) = &mut self.at_mut(leader).lead {
            lead.progress[follower.index()].state = Contact::None;
            self.doubts(context, leader);
        }
    }

    /// Schedules a probe of a connected follower at the leader's next tick.
    pub(super) fn await_tick<G: Ground>(&mut self, context: &mut Turn<'_, G>, leader: MemberId, follower: MemberId) {
        let passes = leader != follower && self.at(follower).up && self.is_linked(leader, follower);
        if let Some(lead) = self.at(leader).lead.as_ref().filter(|_| passes) {
            let term = lead.term;
            let at = self.next_tick(leader, context.now);
            self.set_itself(context, leader, at, Content::TurnTo { follower, term });
        }
    }

    /// Probes a follower that has no contact with the leader.
    pub(super) fn turn_to<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        leader: MemberId,
        follower: MemberId,
        term: Term,
    ) {
        let leads = |raft: &Raft| raft.at(leader).lead.as_ref().filter(|lead| lead.term == term).is_some();
        if leads(self) {
            self.check_if_due(context, leader);
        }
        if !leads(self) || !self.at(follower).up || !self.is_linked(leader, follower) {
            return;
        }
        let lead = self.at(leader).lead.as_deref().expect("the member is a leader");
        let progress = &lead.progress[follower.index()];
        if progress.state == Contact::None && lead.hangs_until.is_none() {
            let from = if progress.matched > 0 { progress.matched } else { lead.first - 1 };
            let upto = self.first_part(lead, self.at(leader).log.last(), from, context.now);
            self.probe(context, leader, follower, (from, upto));
        }
    }

    /// Ends a member's leadership. It keeps its log, apart from entries that it had not yet proposed.
    pub(super) fn gives_up_lead<G: Ground>(&mut self, context: &mut Turn<'_, G>, member: MemberId) {
        if !self.leads(member) {
            return;
        }
        self.note_commits(context.now);
        for follower in self.ids() {
            if self.hears(follower, member) {
                self.falls_silent(context, follower, End::LeaderGone);
            }
        }
        self.breaks += 1;
        self.news += 1;
        let now = context.now;
        let state = self.at_mut(member);
        let lead = state.lead.take().expect("the member was a leader");
        state.commit = state.commit.max(lead.committed_by(now));
        if let Some(first) = lead.window.iter().find(|entry| entry.proposed > now) {
            state.log.truncate(first.index - 1);
        }
        state.unsynced.retain(|(at, _)| *at > now);
        state.unsynced.extend(lead.window.iter().filter(|entry| entry.durable > now).map(|e| (e.durable, e.index)));
        (state.role, state.leader) = (Role::Follower, None);
    }

    /// Ends a follower's contact with its leader and invalidates the precomputed replication from now on.
    pub(super) fn falls_silent<G: Ground>(&mut self, context: &mut Turn<'_, G>, follower: MemberId, end: End) {
        let Some(contact) = self.at(follower).hears else { return };
        let (now, leader) = (context.now, contact.leader);
        let delay = context.ground.delay(leader, follower);
        let heard = self.last_heard(follower, contact, (now, delay), end);
        let acked = self.last_answer(follower, contact, (now, delay));
        let commit = self.known_commit(follower, contact, (now, delay));
        let mut lead = self.at_mut(leader).lead.take().expect("the contact is a leader");
        let progress = &mut lead.progress[follower.index()];
        progress.state = Contact::None;
        progress.acked = acked;
        self.keep_what_arrived(now, (leader, follower), &mut lead);
        if end.lets_arrive() {
            self.let_arrive_what_was_sent(context, (leader, follower), &lead);
        }
        lead.progress[follower.index()].flights.clear();
        self.at_mut(leader).lead = Some(lead);
        let state = self.at_mut(follower);
        state.commit = state.commit.max(commit.min(state.log.last()));
        state.hears = None;
        state.heard_before = Some((contact, now));
        self.breaks += 1;
        self.news += 1;
        match end {
            End::Cut | End::LeaderGone | End::LeaderHangs => self.set_clock(context, follower, heard),
            End::FollowerGone => {}
            End::FollowerLeft => self.await_tick(context, leader, follower),
        }
        if end != End::LeaderGone {
            self.commit_anew(context, leader);
            self.doubts(context, leader);
        }
    }

    /// Adds the delivered entries to the follower's log, and the acknowledged ones to the leader's match index.
    fn keep_what_arrived(&mut self, now: SimTime, (leader, follower): (MemberId, MemberId), lead: &mut Lead) {
        let progress = &mut lead.progress[follower.index()];
        let mut upto = progress.matched;
        let mut on_disk = now;
        let mut unsynced = Vec::new();
        for flight in progress.flights.iter().take_while(|flight| flight.arrives <= now) {
            if flight.durable > now {
                unsynced.push((flight.durable, upto + 1));
            }
            on_disk = on_disk.max(flight.durable);
            upto = flight.index;
        }
        let acked = |flight: &&Flight| flight.acked <= now;
        let matched = progress.flights.iter().take_while(acked).last().map_or(progress.matched, |last| last.index);
        progress.matched = matched;
        let log = std::mem::take(&mut self.at_mut(leader).log);
        let state = self.at_mut(follower);
        state.unsynced.retain(|(at, _)| *at > now);
        state.unsynced.append(&mut unsynced);
        state.log.adopt(&log, upto);
        let others = state.unsynced.iter().map(|(at, _)| *at).chain(state.saved.iter().map(|(at, ..)| *at));
        state.disk.forget_after(others.fold(on_disk, SimTime::max));
        self.at_mut(leader).log = log;
    }

    /// Turns the appends that a lost leader had already sent into messages.
    fn let_arrive_what_was_sent<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        (leader, follower): (MemberId, MemberId),
        lead: &Lead,
    ) {
        let progress = &lead.progress[follower.index()];
        let mut previous = progress.matched;
        for flight in &progress.flights {
            if flight.arrives > context.now && flight.sent <= context.now {
                let mut entries = self.at(leader).log.clone();
                entries.truncate(flight.index);
                let append =
                    Content::Append { term: lead.term, previous, entries, commit: lead.committed_by(context.now) };
                self.send_to_arrive(context, leader, follower, flight.arrives, append);
            }
            previous = flight.index;
        }
    }

    /// Returns the commit index that a follower knows while it is in contact with its leader.
    fn known_commit(&self, follower: MemberId, contact: Hearing, (now, delay): (SimTime, SimDuration)) -> Index {
        let lead = self.at(contact.leader).lead.as_deref().expect("the contact is a leader");
        lead.committed_by(earlier(now, delay)).min(lead.progress[follower.index()].received(now))
    }

    /// Returns a member's applied index, which a serializable read sees.
    pub fn applied<G: Ground>(&self, now: SimTime, member: MemberId, environment: &G) -> Index {
        let state = self.at(member);
        match (&state.lead, state.hears) {
            (Some(lead), _) => lead.committed_by(now),
            (None, Some(contact)) => {
                let delay = environment.delay(contact.leader, member);
                state.commit.max(self.known_commit(member, contact, (now, delay)))
            }
            (None, None) => state.commit,
        }
    }

    /// Makes a leader step down while it keeps running.
    pub(super) fn steps_down<G: Ground>(&mut self, context: &mut Turn<'_, G>, member: MemberId, newer: bool) {
        if self.leads(member) {
            self.gives_up_lead(context, member);
            context.effects.push(Effect::StepsDown(member, newer));
        }
    }
}

impl super::Progress {
    /// Returns the highest index that is durable on the follower at `now`.
    fn received(&self, now: SimTime) -> Index {
        if self.state != Contact::Streaming {
            return 0;
        }
        let arrived = self.flights.iter().take_while(|flight| flight.durable <= now);
        arrived.last().map_or(self.matched, |flight| flight.index)
    }
}
