//! The etcd members as machines: cores that handle requests, a loop that turns once for each batch, and a store that
//! applies one entry after another.
//!
//! ```text
//! request -> a core of its member: decode, answer -> a core of the leader: marshal, log, send
//!         -> a turn of the loop and an fsync, for all that arrived meanwhile -> quorum -> a turn -> applied, one by one
//! linearizable read -> a core -> one question to the leader for all reads that arrived meanwhile -> applied up to there
//! serializable read -> a core
//! ```
//!
//! Service times are known when work arrives, and work of a kind is done in the order of its arrival: so the moment at
//! which it is done is computed then, and no event is needed. One core is the loop's and the store's, where there are
//! several. Besides CPU time each message costs its receiver an overhead, in which no core is taken: gRPC, scheduling, the
//! waking of threads. It is drawn once for each request, whose CPU times grow and shrink with it: what else runs on a machine
//! (garbage collection, neighbours) slows all steps of a request alike. Left out: memory, the CPU time that a follower takes to
//! append.

use super::batching::Rounds;
use crate::ids::MemberId;
use crate::parameters::EtcdParameters;
use sim_kernel::{Draw, Law, SimDuration, SimTime};

/// FifoCores that take what arrives in its order: a station of several servers with one queue.
#[derive(Clone, Debug)]
pub struct FifoCores {
    free_at: Vec<SimTime>,
    busy: SimDuration,
}

impl FifoCores {
    /// So many cores, at least one, all idle.
    pub fn new(count: u64) -> Self {
        FifoCores { free_at: vec![SimTime::ZERO; count.max(1) as usize], busy: SimDuration::ZERO }
    }

    /// Work of length `time` arrives: when it is done.
    pub fn serve(&mut self, now: SimTime, time: SimDuration) -> SimTime {
        let first = self.free_at.iter_mut().min().expect("at least one core");
        *first = now.max(*first) + time;
        self.busy += time;
        *first
    }
}

/// The machines of all members.
#[derive(Clone, Debug)]
pub struct EtcdMachines {
    machines: Vec<Machine>,
    request: SimDuration,
    proposal: SimDuration,
    turn: SimDuration,
    apply: SimDuration,
    overhead: Law,
    /// One over the overhead's median, in seconds; 0 where there is none.
    per_median: f64,
}

/// How fast one request gets on at the members, and what its object adds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Pace {
    /// What each message of it costs its receiver besides CPU time.
    pub overhead: SimDuration,
    /// How many times as long as usual its CPU times are.
    factor: f64,
    /// CPU time for the bytes of its object: decoding, copies, checksums.
    pub copying: SimDuration,
}

impl Pace {
    /// The pace of a request that a follower sends on as it came.
    pub fn without_copies(self) -> Self {
        Pace { copying: SimDuration::ZERO, ..self }
    }

    /// A CPU time at this pace.
    pub fn of(&self, usual: SimDuration) -> SimDuration {
        usual.scaled(self.factor)
    }
}

/// What the bytes of an object add to a write.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ObjectTimes {
    /// CPU time of the leader: decoding, copies, checksums.
    pub copying: SimDuration,
    /// From one machine to another.
    pub network: SimDuration,
    /// On a disk, beside the fsync; once for the log and once more for the database.
    pub disk: SimDuration,
}

impl ObjectTimes {
    /// Of so many bytes.
    pub fn of(bytes: u64, parameters: &EtcdParameters) -> Self {
        let at = |megabytes_per_second: f64| SimDuration::from_secs_f64(bytes as f64 * 1e-6 / megabytes_per_second);
        ObjectTimes {
            copying: at(parameters.write_mb_per_s),
            network: at(parameters.network_mb_per_s),
            disk: at(parameters.disk_throughput),
        }
    }
}

/// What comes of a request to etcd, and when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Done {
    /// When the leader knows: the write is committed, or a quorum has confirmed that it leads.
    pub decided: SimTime,
    /// When the member that was asked answers.
    pub answered: SimTime,
}

#[derive(Clone, Debug)]
struct Machine {
    cores: FifoCores,
    /// The questions to the leader, for reads.
    questions: Rounds,
    /// When the last entry reached the store, and when it is applied.
    reached: SimTime,
    applied: SimTime,
    /// Until when its database is written anew: it answers nobody before.
    blocked_until: SimTime,
    /// CPU time that its process has taken, until when it has something to do, and how long its threads look for more.
    cpu_time: SimDuration,
    works_until: SimTime,
    spin: SimDuration,
}

impl Machine {
    fn new(parameters: &EtcdParameters) -> Self {
        Machine {
            cores: FifoCores::new(parameters.cores.saturating_sub(1)),
            questions: Rounds::default(),
            reached: SimTime::ZERO,
            applied: SimTime::ZERO,
            blocked_until: SimTime::ZERO,
            cpu_time: SimDuration::ZERO,
            works_until: SimTime::ZERO,
            spin: parameters.spin,
        }
    }

    /// The process has `work` between two moments. Who finds it idle costs a `turn` of its loop more, which others share, and
    /// the time for which its threads had looked for work before they slept.
    fn works(&mut self, (from, until): (SimTime, SimTime), work: SimDuration, turn: SimDuration) {
        self.cpu_time += work;
        if from > self.works_until {
            self.cpu_time += turn + from.saturating_since(self.works_until).min(self.spin);
        }
        self.works_until = self.works_until.max(until);
    }
}

impl EtcdMachines {
    /// `members` equal machines, idle.
    pub fn new(members: u8, parameters: &EtcdParameters) -> Self {
        EtcdMachines {
            machines: (0..members).map(|_| Machine::new(parameters)).collect(),
            request: parameters.request_cpu,
            proposal: parameters.proposal_cpu,
            turn: parameters.turn_cpu,
            apply: parameters.apply_cpu,
            per_median: Some(parameters.overhead.median()).filter(|median| *median > 0.0).map_or(0.0, f64::recip),
            overhead: parameters.overhead.clone(),
        }
    }

    /// The pace of a request whose object takes so much CPU time.
    pub fn pace(&self, draw: &mut Draw, copying: SimDuration) -> Pace {
        let overhead = self.overhead.duration(draw);
        let factor = if self.per_median > 0.0 { overhead.as_secs_f64() * self.per_median } else { 1.0 };
        Pace { overhead, factor, copying }
    }

    /// A request reaches a member: when its cores have handled it. That is all that a serializable read takes.
    pub fn handle(&mut self, member: MemberId, now: SimTime, pace: Pace) -> SimTime {
        let done = self.compute(member, now, pace.of(self.request) + pace.copying, SimDuration::ZERO);
        (done + pace.overhead).max(self.machines[member.index()].blocked_until)
    }

    /// A member's cores take on a request, before its loop has a turn of some length: when they are done.
    fn compute(&mut self, member: MemberId, now: SimTime, work: SimDuration, turn: SimDuration) -> SimTime {
        let machine = &mut self.machines[member.index()];
        let done = machine.cores.serve(now, work);
        machine.works((now, done + turn), work, turn);
        done
    }

    /// A write reaches the leader, forwarded by another member or from a client: when it is committed, and when the member
    /// that was asked has applied it. `None` without a quorum.
    ///
    /// `commit` tells from the moment at which an entry is ready for log and followers when a quorum has it.
    pub fn write(
        &mut self,
        member: MemberId,
        leader: MemberId,
        (now, pace): (SimTime, Pace),
        delay: impl Fn(MemberId, MemberId) -> SimDuration,
        commit: impl FnOnce(SimTime) -> Option<SimTime>,
    ) -> Option<Done> {
        let work = if member == leader { self.request + self.proposal } else { self.proposal };
        let ready = self.compute(leader, now, pace.of(work) + pace.copying, self.turn) + pace.overhead;
        let decided = commit(ready)?;
        self.apply(leader, decided, delay);
        Some(Done { decided, answered: self.machines[member.index()].applied })
    }

    /// A write reaches a member that sends it to a journal: when it is ready for that.
    pub fn prepare(&mut self, member: MemberId, now: SimTime, pace: Pace) -> SimTime {
        let work = pace.of(self.request + self.proposal) + pace.copying;
        self.compute(member, now, work, SimDuration::ZERO) + pace.overhead
    }

    /// A member asks a journal for its end, for all reads that were handled before, which takes `length`: when it knows.
    pub fn ask_for_end(&mut self, member: MemberId, handled: SimTime, length: SimDuration) -> SimTime {
        self.machines[member.index()].questions.join(handled, |_| length)
    }

    /// When a member answers what it could answer at `ready`: not while its database is written anew.
    pub fn answers(&self, member: MemberId, ready: SimTime) -> SimTime {
        ready.max(self.machines[member.index()].blocked_until)
    }

    /// A linearizable read reaches a follower: when the question that it is part of goes to the leader. One question is out
    /// at a time, for all reads that came before it.
    ///
    /// `confirm` tells from the moment at which the leader asks its followers when a quorum has confirmed that it leads.
    pub fn ask(
        &mut self,
        member: MemberId,
        leader: MemberId,
        (now, pace): (SimTime, Pace),
        delay: impl Fn(MemberId, MemberId) -> SimDuration,
        confirm: impl FnOnce(SimTime) -> Option<SimTime>,
    ) -> SimTime {
        let handled = self.handle(member, now, pace);
        let there = handled + delay(member, leader) + pace.overhead;
        let confirmed = confirm(there + self.turn).map_or(there, |at| at);
        let length = (confirmed + delay(leader, member)).saturating_since(handled);
        let ends = self.machines[member.index()].questions.join(handled, |_| length);
        // The round that it joins may have begun when the leader was asked in another state.
        handled.max(SimTime::ZERO + ends.saturating_since(SimTime::ZERO + length))
    }

    /// A linearizable read, or the question of the follower that was asked, reaches the leader: when a quorum has confirmed
    /// that it leads, and when the member that was asked has applied all that the read must see. `None` without a quorum.
    pub fn read(
        &mut self,
        member: MemberId,
        leader: MemberId,
        (now, pace): (SimTime, Pace),
        delay: impl Fn(MemberId, MemberId) -> SimDuration,
        confirm: impl FnOnce(SimTime) -> Option<SimTime>,
    ) -> Option<Done> {
        if member != leader {
            let decided = confirm(now + pace.overhead + self.turn)?;
            let known = decided + delay(leader, member) + pace.overhead;
            return Some(Done { decided, answered: self.caught_up(member, known) });
        }
        let handled = self.handle(leader, now, pace);
        self.machines[leader.index()].works((handled, handled + self.turn), self.turn, SimDuration::ZERO);
        let length = confirm(handled + self.turn)?.saturating_since(handled);
        let decided = self.machines[leader.index()].questions.join(handled, |_| length);
        Some(Done { decided, answered: self.caught_up(leader, decided) })
    }

    /// The CPU time that a write or a linearizable read takes of the member that is asked, and of the leader.
    pub(crate) fn cpu_of(
        &self,
        member: MemberId,
        leader: MemberId,
        pace: Pace,
        is_write: bool,
    ) -> [(MemberId, SimDuration); 2] {
        match is_write {
            true => [(member, pace.of(self.request)), (leader, pace.of(self.proposal) + pace.copying)],
            false => [(member, pace.of(self.request) + pace.copying), (leader, SimDuration::ZERO)],
        }
    }

    /// Counts work that ran on an idle core of a member and delayed no other.
    pub(crate) fn book(&mut self, member: MemberId, cpu: SimDuration) {
        let machine = &mut self.machines[member.index()];
        machine.cores.busy += cpu;
        machine.cpu_time += cpu;
    }

    /// By member: CPU seconds that its requests have wanted, and its cores for them.
    pub fn wanted(&self) -> impl Iterator<Item = (f64, f64)> {
        self.machines.iter().map(|machine| (machine.cores.busy.as_secs_f64(), machine.cores.free_at.len() as f64))
    }

    /// CPU time that a member's process has taken, as the operating system counts it. One request alone costs several times
    /// what each of many does, for threads look for more work before they sleep; that holds up nobody, and is not wanted.
    pub fn cpu_time(&self, member: MemberId) -> SimDuration {
        self.machines[member.index()].cpu_time
    }

    /// One turn of a member's loop: before each fsync, and before what is committed goes to the store.
    pub fn turn(&self) -> SimDuration {
        self.turn
    }

    /// The leader knows at `commit` that an entry is committed: every member applies it as soon as it learns of that.
    fn apply(&mut self, leader: MemberId, commit: SimTime, delay: impl Fn(MemberId, MemberId) -> SimDuration) {
        let told = commit + self.turn;
        for (id, machine) in (0u8..).map(MemberId).zip(&mut self.machines) {
            let reached = if id == leader { told } else { told + delay(leader, id) + self.turn };
            machine.reached = machine.reached.max(reached);
            machine.applied = machine.applied.max(reached) + self.apply;
            machine.works((reached, machine.applied), self.apply, self.turn);
        }
    }

    /// A member knows at `confirmed` how far it must be for a read: when it is there, if entries queue before its store.
    fn caught_up(&self, member: MemberId, confirmed: SimTime) -> SimTime {
        let machine = &self.machines[member.index()];
        let confirmed = confirmed.max(machine.blocked_until);
        if confirmed >= machine.reached {
            return confirmed.max(machine.applied);
        }
        // What will only reach the store later is not waited for, but what queues there is.
        confirmed + machine.applied.saturating_since(machine.reached + self.apply)
    }

    /// A member's database is written anew until `until`: it applies nothing and answers nobody meanwhile.
    pub fn block(&mut self, member: MemberId, until: SimTime) {
        let machine = &mut self.machines[member.index()];
        machine.blocked_until = until;
        machine.reached = machine.reached.max(until);
        machine.applied = machine.applied.max(until);
    }

    /// A member starts anew: nothing of its former life is under way.
    pub fn restart(&mut self, member: MemberId, parameters: &EtcdParameters) {
        self.machines[member.index()] = Machine::new(parameters);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;
    use sim_kernel::{Purpose, RunKey};

    const US: SimDuration = SimDuration::from_micros(1);

    fn at_us(us: u64) -> SimTime {
        SimTime::ZERO + US * us
    }

    fn machines(cores: u64) -> EtcdMachines {
        let mut parameters = Parameters::default().etcd;
        parameters.cores = cores;
        (parameters.request_cpu, parameters.proposal_cpu) = (US * 40, US * 110);
        (parameters.turn_cpu, parameters.apply_cpu) = (US * 50, US * 20);
        parameters.overhead = Law::constant(0.0);
        EtcdMachines::new(3, &parameters)
    }

    /// A request that costs what its parameters say, and no more.
    const PLAIN: Pace = Pace { overhead: SimDuration::ZERO, factor: 1.0, copying: SimDuration::ZERO };
    const LEADER: MemberId = MemberId(0);
    const FOLLOWER: MemberId = MemberId(1);

    #[test]
    fn requests_wait_for_a_core_in_order_and_the_loop_has_one_of_its_own() {
        let mut three = machines(3);
        let done = [0, 0, 0, 10].map(|us| three.handle(LEADER, at_us(us), PLAIN));
        assert_eq!(done, [at_us(40), at_us(40), at_us(80), at_us(80)]);
        assert_eq!(machines(1).handle(LEADER, at_us(0), PLAIN), at_us(40), "one core does it all");
    }

    #[test]
    fn a_forwarded_write_costs_the_leader_only_the_proposal() {
        let ready =
            |member| machines(8).write(member, LEADER, (at_us(0), PLAIN), |_, _| US, Some).map(|done| done.decided);
        assert_eq!((ready(LEADER), ready(FOLLOWER)), (Some(at_us(150)), Some(at_us(110))));
    }

    #[test]
    fn entries_of_one_batch_are_applied_one_after_another_and_later_on_a_follower() {
        let mut three = machines(8);
        let mut write = |member| {
            let done = three.write(member, LEADER, (at_us(0), PLAIN), |_, _| US * 500, |_| Some(at_us(200)));
            done.expect("a quorum").answered
        };
        assert_eq!([write(LEADER), write(LEADER)], [at_us(200 + 50 + 20), at_us(200 + 50 + 40)]);
        assert_eq!(write(FOLLOWER), at_us(200 + 50 + 500 + 50 + 3 * 20));
    }

    #[test]
    fn reads_share_the_next_question_to_the_leader() {
        let mut three = machines(8);
        let mut sent =
            |us| three.ask(FOLLOWER, LEADER, (at_us(us), PLAIN), |_, _| US * 100, |asked| Some(asked + US * 200));
        // One takes 100 there, a turn of 50, 200 for the quorum, 100 back.
        assert_eq!([0, 10, 290, 500].map(&mut sent), [at_us(40), at_us(490), at_us(490), at_us(940)]);
    }

    #[test]
    fn a_read_waits_for_what_queues_before_the_store_but_not_for_later_entries() {
        let mut three = machines(8);
        assert_eq!(three.caught_up(LEADER, at_us(5)), at_us(5));
        three.apply(LEADER, at_us(1000), |_, _| US);
        assert_eq!(three.caught_up(LEADER, at_us(900)), at_us(900), "the entry is committed after the read");
        assert_eq!(three.caught_up(LEADER, at_us(1060)), at_us(1070));
        for _ in 0..9 {
            three.apply(LEADER, at_us(1000), |_, _| US);
        }
        assert_eq!(three.caught_up(LEADER, at_us(1060)), at_us(1250), "ten of 20 us queue from 1050 on");
    }

    /// One request alone wakes threads and lets them look for more; among many it costs its own work.
    #[test]
    fn a_request_alone_costs_several_times_the_cpu_time_of_one_among_many() {
        let each = |gap_us: u64| {
            let mut one = machines(8);
            for count in 1..=100 {
                one.handle(LEADER, at_us(10_000 + count * gap_us), PLAIN);
            }
            one.cpu_time(LEADER).as_secs_f64() * 1e6 / 100.0
        };
        assert!((each(10_000) - 170.0).abs() < 0.1 && (each(5) - 41.3).abs() < 0.1, "{} and {}", each(10_000), each(5));
    }

    /// Whatever slows one step of a request slows all of them, and a core that is slow holds up who waits for it.
    #[test]
    fn cpu_times_stretch_with_the_overhead() {
        let mut parameters = Parameters::default().etcd;
        (parameters.request_cpu, parameters.overhead) = (US * 40, Law::uniform(0.0, 200e-6));
        let mut one = EtcdMachines::new(1, &parameters);
        let draw = |ordinal| RunKey::new(1, 0).draw(Purpose::new("test/pace"), 0, ordinal);
        for ordinal in 0..100 {
            let (begins, pace) = (at_us(1_000_000 * (ordinal + 1)), one.pace(&mut draw(ordinal), SimDuration::ZERO));
            let took = one.handle(LEADER, begins, pace).saturating_since(begins).as_secs_f64();
            assert!((took - 1.4 * pace.overhead.as_secs_f64()).abs() < 2e-9, "{took} with {pace:?}");
        }
    }
}
