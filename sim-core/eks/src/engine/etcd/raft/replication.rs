//! Log replication: proposals, fsyncs, acknowledgements, ReadIndex and follower catch-up.

use super::log::{Index, Log, Term};
use super::messages::Content;
use super::{Contact, Flight, Ground, Hearing, Lead, Progress, Proposed, Raft, Role, Turn, Unsettled};
use crate::ids::MemberId;
use sim_kernel::{SimDuration, SimTime};

/// The maximum cluster size, as etcd recommends.
const MEMBERS_MAX: usize = 7;

/// The arrival times of the followers' responses.
struct Answers {
    at: [SimTime; MEMBERS_MAX],
    count: usize,
}

impl Answers {
    fn new() -> Self {
        Answers { at: [SimTime::MAX; MEMBERS_MAX], count: 0 }
    }

    fn add(&mut self, at: SimTime) {
        self.at[self.count] = at;
        self.count += 1;
    }

    /// Returns the time at which `followers` responses have arrived, or [`SimTime::MAX`] if there are fewer.
    fn of(mut self, followers: usize) -> SimTime {
        match followers {
            0 => SimTime::ZERO,
            1 => self.at.into_iter().min().unwrap_or(SimTime::MAX),
            _ => {
                self.at.sort_unstable();
                self.at[followers - 1]
            }
        }
    }
}

impl Raft {
    /// Proposes a write whose entry is ready at `ready`, which is not before `now`. The leader sends the entry when its
    /// fsync starts. The entry commits once it is durable on the leader and on enough followers for a quorum.
    pub fn propose<G: Ground>(&mut self, now: SimTime, ready: SimTime, leader: MemberId, environment: &G) -> Proposed {
        let mut lead = self.at_mut(leader).lead.take().expect("only a leader proposes");
        lead.settle(now);
        let state = self.at_mut(leader);
        let index = state.log.append(lead.term);
        let bytes = environment.write();
        let durable = state.disk.sync(ready, bytes, |at| environment.fsync(leader, 0, at));
        let sent = state.disk.begins();
        let mut responses = Answers::new();
        for (follower, progress) in (0u8..).map(MemberId).zip(&mut lead.progress) {
            if progress.state == Contact::Streaming {
                let disk = &mut self.members[follower.index()].disk;
                let sync = |arrives| disk.sync(arrives, bytes, |at| environment.fsync(follower, 0, at));
                let delays = (environment.way(leader, follower, index), environment.way(follower, leader, index));
                lead.longest_way = lead.longest_way.max(delays.0);
                let acked = progress.send(sent, delays, index, sync);
                if self.voters & (1 << follower.0) != 0 {
                    responses.add(acked);
                }
            }
        }
        let (proposed, earlier) =
            lead.window.back().map_or((sent, SimTime::ZERO), |last| (last.proposed.max(sent), last.commit));
        let commit = durable.max(responses.of(self.quorum() - 1)).max(earlier);
        lead.window.push_back(Unsettled { index, proposed, durable, commit });
        let term = lead.term;
        self.at_mut(leader).lead = Some(lead);
        let hangs = (durable.saturating_since(sent) >= self.rules.long_fsync).then_some(sent);
        Proposed { term, index, commit: (commit < SimTime::MAX).then_some(commit), hangs }
    }

    /// Adds entries to a leader's log that are replicated with the one that it is about to propose.
    pub(crate) fn append_unlogged(&mut self, leader: MemberId, count: u64) {
        let state = self.at_mut(leader);
        if count > 0 {
            state.log.append_many(state.lead.as_ref().expect("only a leader proposes").term, count);
        }
    }

    /// Returns whether a leader has a quorum, no membership change is pending, and all replication finishes before
    /// `by`.
    pub(crate) fn is_settled(&self, by: SimTime) -> bool {
        let Some(lead) = self.leader_of_a_quorum().and_then(|leader| self.at(leader).lead.as_deref()) else {
            return false;
        };
        let is_prompt = |progress: &Progress| match progress.state {
            Contact::None => true,
            Contact::Probing => false,
            Contact::Streaming => progress.flights.back().is_none_or(|flight| flight.acked <= by),
        };
        self.under_way.is_none()
            && lead.hangs_until.is_none()
            && lead.first_commit <= by
            && lead.window.back().is_none_or(|entry| entry.commit <= by)
            && lead.progress.iter().all(is_prompt)
    }

    /// Returns whether a member is the leader or receives entries as they are proposed.
    pub(crate) fn is_in_step(&self, member: MemberId) -> bool {
        let Some(leader) = self.leader() else { return false };
        let streams = |lead: &Lead| lead.progress[member.index()].state == Contact::Streaming;
        member == leader
            || self.hears(member, leader)
                && self.is_linked(member, leader)
                && self.at(leader).lead.as_deref().is_some_and(streams)
    }

    /// Returns the time at which a quorum confirms the leader for a linearizable read. Returns `None` without a quorum,
    /// or while the leader's no-op entry cannot commit.
    pub fn confirm<G: Ground>(&self, asked: SimTime, leader: MemberId, environment: &G) -> Option<SimTime> {
        let lead = self.at(leader).lead.as_deref().expect("only a leader confirms");
        if lead.first_commit == SimTime::MAX {
            return None;
        }
        let from = self.sends(leader, asked.max(lead.first_commit));
        let mut responses = Answers::new();
        for follower in self.ids().filter(|id| self.is_voter(*id) && self.hears(*id, leader)) {
            let asked = from.as_nanos();
            let answered = self.sends(follower, from + environment.way(leader, follower, asked));
            responses.add(answered + environment.way(follower, leader, asked));
        }
        let at = responses.of(self.quorum() - 1).max(from);
        (at < SimTime::MAX).then(|| self.sends(leader, at))
    }

    /// Returns the read index for a read that reaches the leader at `asked`.
    pub fn read_index(&self, leader: MemberId, asked: SimTime) -> Index {
        self.at(leader).lead.as_deref().map_or(0, |lead| lead.committed_by(asked.max(lead.first_commit)))
    }

    /// Returns whether a quorum was in continuous contact with `leader` from `from` to `until`.
    pub fn was_heard(&self, leader: MemberId, from: SimTime, until: SimTime) -> bool {
        let heard = |id: &MemberId| *id != leader && self.is_voter(*id) && self.has_heard(*id, leader, from, until);
        1 + self.ids().filter(heard).count() >= self.quorum()
    }

    /// Sends the first append after a loss of contact, with the entries after `previous` up to `upto`.
    pub(super) fn probe<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        leader: MemberId,
        follower: MemberId,
        (previous, upto): (Index, Index),
    ) {
        let commit = self.at(leader).lead.as_deref().map_or(0, |lead| lead.committed_by(context.now));
        let term = self.at(leader).term;
        let mut entries = self.at(leader).log.clone();
        entries.truncate(upto);
        if let Some(lead) = &mut self.at_mut(leader).lead {
            lead.progress[follower.index()].state = Contact::Probing;
        }
        self.send(context, leader, follower, Content::Append { term, previous, entries, commit });
    }

    /// Handles an append that was sent as a message: a probe, or an append from a former leader.
    pub(super) fn append_arrives<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        leader: MemberId,
        follower: MemberId,
        (term, previous, commit): (Term, Index, Index),
        entries: &Log,
    ) {
        if term < self.at(follower).term {
            if self.rules.check_quorum || self.rules.pre_vote {
                let term = self.at(follower).term;
                self.send(context, follower, leader, Content::NewerTerm { term });
            }
            return;
        }
        let newer = self.recognise(context, follower, leader, term);
        let matched = entries.last();
        let log = &self.at(follower).log;
        let fits = log.term_at(previous) == entries.term_at(previous);
        let fresh = fits && log.agrees_up_to(entries) < matched;
        if newer || fresh {
            let durable = self.save(context, follower); // one fsync for the term and the entries
            if fresh {
                let state = self.at_mut(follower);
                state.log.adopt(entries, matched);
                state.unsynced.push((durable, previous + 1));
            }
        }
        if !fits {
            return self.send(context, follower, leader, Content::Missing { term });
        }
        let state = self.at_mut(follower);
        state.commit = state.commit.max(commit.min(matched));
        let waits = state.unsynced.iter().filter(|(_, from)| *from <= matched).map(|(at, _)| *at);
        let durable = waits.max().unwrap_or(context.now).max(context.now);
        let response = Content::Send { to: leader, content: Box::new(Content::Appended { term, matched }) };
        self.set_itself(context, follower, durable, response);
    }

    /// Records the leader of a member's current or higher term. Returns whether the term is higher and must be
    /// persisted.
    fn recognise<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        member: MemberId,
        leader: MemberId,
        term: Term,
    ) -> bool {
        let newer = self.at(member).term < term && self.turns_to(context, member, term);
        // A blocked leader sent this message before its fsync, so it does not establish contact.
        let leads = self.at(leader).lead.as_ref().is_some_and(|lead| lead.term == term && lead.hangs_until.is_none());
        let now = context.now;
        let state = self.at_mut(member);
        state.role = Role::Follower;
        state.leader = Some(leader);
        if leads && state.hears.is_none() {
            state.hears = Some(Hearing { leader, term, since: now });
            state.beat = now;
            state.clock += 1;
            self.news += 1;
        } else if !leads {
            self.set_clock(context, member, now);
        }
        context.effects.push(super::Effect::Follows(member));
        newer
    }

    /// Handles a rejected append by probing again from the last index at which the logs agree.
    pub(super) fn missing<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        leader: MemberId,
        follower: MemberId,
        term: Term,
    ) {
        if self.is_probing(leader, follower, term) {
            let agreed = self.at(leader).log.agrees_up_to(&self.at(follower).log);
            self.probe(context, leader, follower, (agreed, agreed));
        }
    }

    fn is_probing(&self, leader: MemberId, follower: MemberId, term: Term) -> bool {
        let lead = self.at(leader).lead.as_ref().filter(|lead| lead.term == term);
        lead.is_some_and(|lead| lead.progress[follower.index()].state == Contact::Probing)
            && self.hears(follower, leader)
    }

    /// Handles an accepted probe: sends the missing entries and starts streaming new ones.
    pub(super) fn appended<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        leader: MemberId,
        follower: MemberId,
        term: Term,
        matched: Index,
    ) {
        if self.learns_while_it_hangs(context, leader, follower, (term, matched))
            || !self.is_probing(leader, follower, term)
        {
            return;
        }
        let mut lead = self.at_mut(leader).lead.take().expect("only a leader probes");
        lead.longest_way = lead.longest_way.max(context.ground.delay(leader, follower));
        let last = self.at(leader).log.last();
        // A proposed entry is sent once it is ready, which may be in the future.
        let due = lead.window.iter().filter(|entry| entry.proposed > context.now).count() as u64;
        let transfer = self.transfer_time(context, &lead, (matched, last - due));
        let progress = &mut lead.progress[follower.index()];
        progress.state = Contact::Streaming;
        progress.matched = matched;
        progress.acked = context.now;
        progress.flights.clear();
        let state = &mut self.members[follower.index()];
        let mut send = |ready, index| {
            state.fsyncs += 1;
            let (disk, fsyncs) = (&mut state.disk, state.fsyncs);
            let delays = (context.ground.way(leader, follower, index), context.ground.way(follower, leader, index));
            progress.send(ready, delays, index, |arrives| {
                disk.sync(arrives, SimDuration::ZERO, |at| context.ground.fsync(follower, fsyncs, at))
            });
        };
        if last - due > matched {
            send(context.now + transfer, last - due);
        }
        for entry in lead.window.iter().filter(|entry| entry.proposed > context.now) {
            send(entry.proposed, entry.index);
        }
        self.at_mut(leader).lead = Some(lead);
        self.commit_anew(context, leader);
    }

    /// Records an acknowledgement at a blocked leader, which sends nothing in return. Returns whether the leader is
    /// blocked.
    fn learns_while_it_hangs<G: Ground>(
        &mut self,
        context: &mut Turn<'_, G>,
        leader: MemberId,
        follower: MemberId,
        (term, matched): (Term, Index),
    ) -> bool {
        let Some(lead) = self.at_mut(leader).lead.as_mut().filter(|lead| lead.hangs_until.is_some()) else {
            return false;
        };
        if lead.term == term {
            let progress = &mut lead.progress[follower.index()];
            progress.matched = progress.matched.max(matched);
            progress.acked = context.now;
            self.commit_anew(context, leader);
        }
        true
    }

    /// Returns the time to send a follower the entries after `matched`. It includes a snapshot if the leader has
    /// already discarded them.
    fn transfer_time<G: Ground>(
        &self,
        context: &Turn<'_, G>,
        lead: &Lead,
        (matched, upto): (Index, Index),
    ) -> SimDuration {
        let applied = lead.committed_by(context.now);
        let snapshot = applied - applied % self.rules.snapshot_count;
        if matched < snapshot.saturating_sub(self.rules.entries_kept) {
            return context.ground.snapshot() + self.rules.entry_time * upto.saturating_sub(applied);
        }
        self.rules.entry_time * upto.saturating_sub(matched)
    }

    /// Recomputes the commit times of pending entries after the set of connected followers has changed.
    pub(super) fn commit_anew<G: Ground>(&mut self, context: &mut Turn<'_, G>, leader: MemberId) {
        let now = context.now;
        self.news += 1;
        let (followers, voters) = (self.quorum() - 1, self.voters);
        let Some(lead) = &mut self.at_mut(leader).lead else { return };
        let mut earlier = SimTime::ZERO;
        let mut window = std::mem::take(&mut lead.window);
        for entry in &mut window {
            if entry.commit > now {
                let mut responses = Answers::new();
                let votes = |(follower, _): &(u32, &Progress)| voters & (1 << follower) != 0;
                for (_, progress) in (0u32..).zip(&lead.progress).filter(votes) {
                    responses.add(progress.acknowledged(entry.index, now));
                }
                entry.commit = entry.durable.max(responses.of(followers)).max(earlier).max(now);
            }
            earlier = entry.commit;
        }
        lead.window = window;
        if lead.first_commit > now {
            lead.first_commit = lead.commit_time(lead.first);
            if (now..SimTime::MAX).contains(&lead.first_commit) {
                context.effects.push(super::Effect::Decides(lead.first_commit));
            }
        }
    }
}

impl Lead {
    /// Drops the entries and acknowledgements that all members know by `now`.
    fn settle(&mut self, now: SimTime) {
        while let Some(first) = self.window.front().copied() {
            if first.commit >= SimTime::MAX || first.commit + self.longest_way >= now {
                break;
            }
            self.settled = first.index;
            self.window.pop_front();
        }
        for progress in &mut self.progress {
            while let Some(first) = progress.flights.front().copied() {
                if first.acked >= now {
                    break;
                }
                progress.flights.pop_front();
                progress.matched = first.index;
                (progress.arrived, progress.acked) = (first.arrives, first.acked);
            }
        }
    }
}

impl Progress {
    /// Sends the entries up to `index` at `ready` and returns when they are acknowledged. Messages stay in order, as on
    /// one TCP stream. `sync` maps the arrival time to the time at which they are durable.
    fn send(
        &mut self,
        ready: SimTime,
        (there, back): (SimDuration, SimDuration),
        index: Index,
        sync: impl FnOnce(SimTime) -> SimTime,
    ) -> SimTime {
        let last = self.flights.back();
        let arrives = (ready + there).max(last.map_or(SimTime::ZERO, |flight| flight.arrives));
        let durable = sync(arrives).max(last.map_or(SimTime::ZERO, |flight| flight.durable));
        let acked = (durable + back).max(last.map_or(SimTime::ZERO, |flight| flight.acked));
        self.flights.push_back(Flight { index, sent: ready, arrives, durable, acked });
        acked
    }

    /// Returns the time at which the leader knows that the follower has persisted an entry, or `now` if it already
    /// does.
    fn acknowledged(&self, index: Index, now: SimTime) -> SimTime {
        if self.matched >= index {
            return now;
        }
        let at = self.flights.partition_point(|flight| flight.index < index);
        self.flights.get(at).map_or(SimTime::MAX, |flight| flight.acked)
    }
}
