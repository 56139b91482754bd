//! The CPU model of the etcd members. Each member has cores that handle requests, a Raft loop that runs once per batch
//! of entries, and a key-value store that applies the entries in order.
//!
//! ```text
//! request -> a core of its member: decode, respond -> a core of the leader: marshal, log, send
//!         -> one loop iteration and one fsync per batch -> quorum -> loop iteration -> applied in order
//! linearizable read -> a core -> one ReadIndex request per batch of reads -> applied up to the read index
//! serializable read -> a core
//! ```
//!
//! Each kind of work is served in FIFO order, and its duration is known when it arrives. Its completion time can
//! therefore be computed immediately, without scheduling events. If a member has several cores, one core is reserved
//! for the Raft loop and the key-value store.
//!
//! Each message also has a latency overhead at its receiver (gRPC, scheduling, thread wake-ups), which occupies no
//! core. One random overhead is drawn per request, and the request's CPU times are scaled to match: twice the median
//! overhead means twice the CPU time. The reason is that garbage collection and noisy neighbours slow all steps of a
//! request alike.
//!
//! Not modelled: memory, and the CPU time that a follower needs to append entries to its log.

use super::batching::Batcher;
use crate::ids::MemberId;
use crate::parameters::EtcdParameters;
use sim_kernel::{Distribution, Draw, SimDuration, SimTime};

/// A set of cores that serve one FIFO queue.
#[derive(Clone, Debug)]
pub struct FifoCores {
    core_free_times: Vec<SimTime>,
    busy_time: SimDuration,
}

impl FifoCores {
    /// Creates `count` idle cores, or one core if `count` is 0.
    pub fn new(count: u64) -> Self {
        FifoCores { core_free_times: vec![SimTime::ZERO; count.max(1) as usize], busy_time: SimDuration::ZERO }
    }

    /// Queues work of duration `time` and returns its completion time.
    pub fn serve(&mut self, now: SimTime, time: SimDuration) -> SimTime {
        let first = self.core_free_times.iter_mut().min().expect("at least one core");
        *first = now.max(*first) + time;
        self.busy_time += time;
        *first
    }
}

/// The CPUs of all etcd members.
#[derive(Clone, Debug)]
pub struct EtcdMachines {
    machines: Vec<MemberCpu>,
    request_cpu: SimDuration,
    proposal_cpu: SimDuration,
    raft_loop_time: SimDuration,
    apply_cpu: SimDuration,
    latency_overhead: Distribution,
    /// One divided by the median of `latency_overhead` in seconds, or 0 if that median is 0.
    inverse_median_overhead: f64,
}

/// The latency overhead and CPU costs of one etcd request, which vary randomly between requests.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RequestSpeed {
    /// The latency that each message adds at its receiver, apart from CPU time.
    pub overhead: SimDuration,
    /// The multiplier for the request's CPU times.
    cpu_time_factor: f64,
    /// The CPU time to decode, copy and checksum the request's object.
    pub copying: SimDuration,
}

impl RequestSpeed {
    /// Returns a copy with `copying` set to zero. A follower that only forwards a request does not decode the request's
    /// object.
    pub fn without_copies(self) -> Self {
        RequestSpeed { copying: SimDuration::ZERO, ..self }
    }

    /// Returns the CPU time that this request needs for work that typically takes `nominal`.
    pub fn of(&self, nominal: SimDuration) -> SimDuration {
        nominal.scaled(self.cpu_time_factor)
    }
}

/// The parts of a write's latency that grow with the size of the written object.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ObjectTimes {
    /// The leader's CPU time to decode, copy and checksum the object.
    pub copying: SimDuration,
    /// The time to send the object from one EC2 instance to another.
    pub network: SimDuration,
    /// The disk write time, excluding the fsync. The object is written twice: to the WAL and to the database.
    pub disk: SimDuration,
}

impl ObjectTimes {
    /// Returns the times for an object of `bytes` bytes.
    pub fn of(bytes: u64, parameters: &EtcdParameters) -> Self {
        let at = |megabytes_per_second: f64| SimDuration::from_secs_f64(bytes as f64 * 1e-6 / megabytes_per_second);
        ObjectTimes {
            copying: at(parameters.write_mb_per_s),
            network: at(parameters.network_mb_per_s),
            disk: at(parameters.disk_throughput),
        }
    }
}

/// The completion times of an etcd request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Completion {
    /// For a write, the time at which it is committed. For a read, the time at which a quorum has confirmed the leader.
    pub decided: SimTime,
    /// The time at which the member that received the request sends its response.
    pub answered: SimTime,
}

#[derive(Clone, Debug)]
struct MemberCpu {
    cores: FifoCores,
    /// The batches of ReadIndex requests to the leader.
    read_index_batches: Batcher,
    /// The time at which the most recent entry reaches the key-value store to be applied.
    last_entry_queued_at: SimTime,
    last_entry_applied_at: SimTime,
    /// The time at which the member's defragmentation ends. The member does not respond before then.
    defragmenting_until: SimTime,
    /// The CPU time that the etcd process has used.
    cpu_time: SimDuration,
    /// The time at which the etcd process becomes idle.
    busy_until: SimTime,
    /// The time for which idle threads spin before they sleep.
    spin_time: SimDuration,
}

impl MemberCpu {
    fn new(parameters: &EtcdParameters) -> Self {
        MemberCpu {
            cores: FifoCores::new(parameters.cores.saturating_sub(1)),
            read_index_batches: Batcher::default(),
            last_entry_queued_at: SimTime::ZERO,
            last_entry_applied_at: SimTime::ZERO,
            defragmenting_until: SimTime::ZERO,
            cpu_time: SimDuration::ZERO,
            busy_until: SimTime::ZERO,
            spin_time: parameters.spin,
        }
    }

    /// Adds `work`, which runs between `from` and `until`, to the etcd process's CPU time. If the process was idle, two
    /// more costs are added: one Raft loop iteration (`loop_time`) to wake up, and the time that its threads spent
    /// spinning before they slept.
    fn record_cpu_time(&mut self, from: SimTime, until: SimTime, work: SimDuration, loop_time: SimDuration) {
        self.cpu_time += work;
        if from > self.busy_until {
            self.cpu_time += loop_time + from.saturating_since(self.busy_until).min(self.spin_time);
        }
        self.busy_until = self.busy_until.max(until);
    }
}

impl EtcdMachines {
    /// Creates `members` identical, idle machines.
    pub fn new(members: u8, parameters: &EtcdParameters) -> Self {
        let median_overhead = parameters.overhead.median();
        EtcdMachines {
            machines: (0..members).map(|_| MemberCpu::new(parameters)).collect(),
            request_cpu: parameters.request_cpu,
            proposal_cpu: parameters.proposal_cpu,
            raft_loop_time: parameters.turn_cpu,
            apply_cpu: parameters.apply_cpu,
            inverse_median_overhead: if median_overhead > 0.0 { median_overhead.recip() } else { 0.0 },
            latency_overhead: parameters.overhead.clone(),
        }
    }

    /// Draws a request's random latency overhead and the matching factor for its CPU times. `copying` is the CPU time
    /// to decode, copy and checksum the request's object.
    pub fn draw_request_speed(&self, draw: &mut Draw, copying: SimDuration) -> RequestSpeed {
        let overhead = self.latency_overhead.duration(draw);
        let factor = if self.inverse_median_overhead > 0.0 {
            overhead.as_secs_f64() * self.inverse_median_overhead
        } else {
            1.0
        };
        RequestSpeed { overhead, cpu_time_factor: factor, copying }
    }

    /// Queues a request on a member's cores, and returns the time at which the member has processed it. A serializable
    /// read is complete at that time.
    pub fn handle(&mut self, member: MemberId, now: SimTime, speed: RequestSpeed) -> SimTime {
        let received = self.receive(member, now, speed);
        self.response_sent_at(member, received)
    }

    /// Like [`Self::handle`], for a request that does not read the database, and so waits for no defragmentation.
    pub(super) fn receive(&mut self, member: MemberId, now: SimTime, speed: RequestSpeed) -> SimTime {
        self.queue_cpu_work(member, now, speed.of(self.request_cpu) + speed.copying, SimDuration::ZERO) + speed.overhead
    }

    /// Queues work on a member's cores and returns its completion time. `loop_time` is the duration of the Raft loop
    /// iteration that follows the work.
    fn queue_cpu_work(&mut self, member: MemberId, now: SimTime, work: SimDuration, loop_time: SimDuration) -> SimTime {
        let machine = &mut self.machines[member.index()];
        let done = machine.cores.serve(now, work);
        machine.record_cpu_time(now, done + loop_time, work, loop_time);
        done
    }

    /// Processes a write at the leader. `member` is the member that received the write from the API server. Returns the
    /// time of the commit and the time at which `member` has applied the write, or `None` if there is no quorum.
    ///
    /// `commit` takes the time at which the entry is ready for replication, and returns the entry's commit time.
    pub fn write(
        &mut self,
        member: MemberId,
        leader: MemberId,
        (now, speed): (SimTime, RequestSpeed),
        delay: impl Fn(MemberId, MemberId) -> SimDuration,
        commit: impl FnOnce(SimTime) -> Option<SimTime>,
    ) -> Option<Completion> {
        let work = if member == leader { self.request_cpu + self.proposal_cpu } else { self.proposal_cpu };
        let ready =
            self.queue_cpu_work(leader, now, speed.of(work) + speed.copying, self.raft_loop_time) + speed.overhead;
        let decided = commit(ready)?;
        self.apply(leader, decided, delay);
        Some(Completion { decided, answered: self.machines[member.index()].last_entry_applied_at })
    }

    /// Queues the CPU work for a write to the EKS journal backend. Returns the time at which the write is ready to be
    /// appended to the journal.
    pub(crate) fn prepare(&mut self, member: MemberId, now: SimTime, speed: RequestSpeed) -> SimTime {
        let work = speed.of(self.request_cpu + self.proposal_cpu) + speed.copying;
        self.queue_cpu_work(member, now, work, SimDuration::ZERO) + speed.overhead
    }

    /// Returns the time at which a member has learned the journal's latest position, which a linearizable read needs.
    /// Concurrent reads share one query to the journal. `handled` is the time at which the read is ready to join a
    /// query, and `length` is the duration of one query.
    pub(crate) fn query_journal_position(
        &mut self,
        member: MemberId,
        handled: SimTime,
        length: SimDuration,
    ) -> SimTime {
        self.machines[member.index()].read_index_batches.add_work(handled, |_| length)
    }

    /// Returns the time at which a member sends a response that is ready at `ready`. If the member is being
    /// defragmented, the response waits until the defragmentation ends.
    pub(crate) fn response_sent_at(&self, member: MemberId, ready: SimTime) -> SimTime {
        ready.max(self.machines[member.index()].defragmenting_until)
    }

    /// Processes a linearizable read at a follower, and returns the time at which the follower sends the ReadIndex
    /// request to the leader. A follower has one such request in flight at a time. Each request covers all reads that
    /// arrived before it was sent.
    ///
    /// `confirm` takes the time at which the leader polls its followers, and returns the time at which a quorum has
    /// responded.
    pub fn request_read_index(
        &mut self,
        member: MemberId,
        leader: MemberId,
        (now, speed): (SimTime, RequestSpeed),
        delay: impl Fn(MemberId, MemberId) -> SimDuration,
        confirm: impl FnOnce(SimTime) -> Option<SimTime>,
    ) -> SimTime {
        let handled = self.handle(member, now, speed);
        let at_leader = handled + delay(member, leader) + speed.overhead;
        let confirmed = confirm(at_leader + self.raft_loop_time).unwrap_or(at_leader);
        let round_trip = (confirmed + delay(leader, member)).saturating_since(handled);
        let batch_end = self.machines[member.index()].read_index_batches.add_work(handled, |_| round_trip);
        // The result is the end of the batch minus one round trip (`round_trip`). If an earlier read started the batch,
        // the batch can be shorter than this read's round trip. The result could then be before the read was processed,
        // so it is clamped to `handled`.
        handled.max(SimTime::ZERO + batch_end.saturating_since(SimTime::ZERO + round_trip))
    }

    /// Processes a linearizable read or a follower's ReadIndex request at the leader. Returns two times: when a quorum
    /// has confirmed the leader, and when `member` has applied all entries up to the read index. Returns `None` if
    /// there is no quorum.
    pub fn read(
        &mut self,
        member: MemberId,
        leader: MemberId,
        (now, speed): (SimTime, RequestSpeed),
        delay: impl Fn(MemberId, MemberId) -> SimDuration,
        confirm: impl FnOnce(SimTime) -> Option<SimTime>,
    ) -> Option<Completion> {
        if member != leader {
            let decided = confirm(now + speed.overhead + self.raft_loop_time)?;
            let read_index_known_at = decided + delay(leader, member) + speed.overhead;
            return Some(Completion { decided, answered: self.read_index_applied_at(member, read_index_known_at) });
        }
        let handled = self.handle(leader, now, speed);
        self.machines[leader.index()].record_cpu_time(
            handled,
            handled + self.raft_loop_time,
            self.raft_loop_time,
            SimDuration::ZERO,
        );
        let round_trip = confirm(handled + self.raft_loop_time)?.saturating_since(handled);
        let decided = self.machines[leader.index()].read_index_batches.add_work(handled, |_| round_trip);
        Some(Completion { decided, answered: self.read_index_applied_at(leader, decided) })
    }

    /// Returns the CPU time of a write or a linearizable read, first on the member that receives the request and then
    /// on the leader.
    pub(crate) fn request_cpu_times(
        &self,
        member: MemberId,
        leader: MemberId,
        speed: RequestSpeed,
        is_write: bool,
    ) -> [(MemberId, SimDuration); 2] {
        match is_write {
            true => [(member, speed.of(self.request_cpu)), (leader, speed.of(self.proposal_cpu) + speed.copying)],
            false => [(member, speed.of(self.request_cpu) + speed.copying), (leader, SimDuration::ZERO)],
        }
    }

    /// Adds `cpu` to a member's CPU usage without queueing any work. This is for work that ran on an idle core and so
    /// delayed no other request.
    pub(crate) fn record_uncontended_work(&mut self, member: MemberId, cpu: SimDuration) {
        let machine = &mut self.machines[member.index()];
        machine.cores.busy_time += cpu;
        machine.cpu_time += cpu;
    }

    /// Returns the CPU demand and capacity of each member. The first value is the total CPU time of the member's
    /// requests so far, in seconds. The second is the number of cores that serve requests.
    pub(crate) fn cpu_demand_and_capacity(&self) -> impl Iterator<Item = (f64, f64)> {
        self.machines
            .iter()
            .map(|machine| (machine.cores.busy_time.as_secs_f64(), machine.cores.core_free_times.len() as f64))
    }

    /// Returns a member's CPU time as the operating system would report it. This includes the time that idle threads
    /// spin before they sleep. A request therefore costs several times more on an idle member than on a busy one.
    /// Spinning delays no request, and `EtcdMachines::cpu_demand_and_capacity` does not count it.
    pub fn cpu_time(&self, member: MemberId) -> SimDuration {
        self.machines[member.index()].cpu_time
    }

    /// Returns the duration of one Raft loop iteration. An iteration runs before each fsync, and before a committed
    /// entry is applied.
    pub fn raft_loop_time(&self) -> SimDuration {
        self.raft_loop_time
    }

    /// Applies an entry on every member as soon as that member learns of the commit. `commit` is the commit time at the
    /// leader.
    fn apply(&mut self, leader: MemberId, commit: SimTime, delay: impl Fn(MemberId, MemberId) -> SimDuration) {
        let notified = commit + self.raft_loop_time;
        for (id, machine) in (0u8..).map(MemberId).zip(&mut self.machines) {
            let reached = if id == leader { notified } else { notified + delay(leader, id) + self.raft_loop_time };
            machine.last_entry_queued_at = machine.last_entry_queued_at.max(reached);
            machine.last_entry_applied_at = machine.last_entry_applied_at.max(reached) + self.apply_cpu;
            machine.record_cpu_time(reached, machine.last_entry_applied_at, self.apply_cpu, self.raft_loop_time);
        }
    }

    /// Returns the time at which a member has applied all entries up to a read index. `confirmed` is the time at which
    /// the member learns that index.
    fn read_index_applied_at(&self, member: MemberId, confirmed: SimTime) -> SimTime {
        let machine = &self.machines[member.index()];
        let confirmed = confirmed.max(machine.defragmenting_until);
        if confirmed >= machine.last_entry_queued_at {
            return confirmed.max(machine.last_entry_applied_at);
        }
        // The read waits for the entries that are already queued to be applied, but not for entries that arrive later.
        confirmed + machine.last_entry_applied_at.saturating_since(machine.last_entry_queued_at + self.apply_cpu)
    }

    /// Blocks a member for defragmentation. It neither applies entries nor responds before `until`.
    pub(crate) fn block(&mut self, member: MemberId, until: SimTime) {
        let machine = &mut self.machines[member.index()];
        machine.defragmenting_until = until;
        machine.last_entry_queued_at = machine.last_entry_queued_at.max(until);
        machine.last_entry_applied_at = machine.last_entry_applied_at.max(until);
    }

    /// Resets a member's CPU state after a restart.
    pub(crate) fn restart(&mut self, member: MemberId, parameters: &EtcdParameters) {
        self.machines[member.index()] = MemberCpu::new(parameters);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;
    use sim_kernel::{RunKey, StreamId};

    const US: SimDuration = SimDuration::from_micros(1);

    fn at_us(us: u64) -> SimTime {
        SimTime::ZERO + US * us
    }

    fn machines(cores: u64) -> EtcdMachines {
        let mut parameters = Parameters::default().etcd;
        parameters.cores = cores;
        (parameters.request_cpu, parameters.proposal_cpu) = (US * 40, US * 110);
        (parameters.turn_cpu, parameters.apply_cpu) = (US * 50, US * 20);
        parameters.overhead = Distribution::constant(0.0);
        EtcdMachines::new(3, &parameters)
    }

    /// The speed of a request with nominal CPU times and no overhead.
    const NOMINAL_SPEED: RequestSpeed =
        RequestSpeed { overhead: SimDuration::ZERO, cpu_time_factor: 1.0, copying: SimDuration::ZERO };
    const LEADER: MemberId = MemberId(0);
    const FOLLOWER: MemberId = MemberId(1);

    #[test]
    fn requests_queue_for_cores_and_raft_loop_has_its_own_core() {
        let mut cluster = machines(3);
        let done = [0, 0, 0, 10].map(|us| cluster.handle(LEADER, at_us(us), NOMINAL_SPEED));
        assert_eq!(done, [at_us(40), at_us(40), at_us(80), at_us(80)]);
        assert_eq!(
            machines(1).handle(LEADER, at_us(0), NOMINAL_SPEED),
            at_us(40),
            "a single core also serves requests"
        );
    }

    #[test]
    fn a_forwarded_write_costs_the_leader_only_the_proposal() {
        let ready = |member| {
            machines(8).write(member, LEADER, (at_us(0), NOMINAL_SPEED), |_, _| US, Some).map(|done| done.decided)
        };
        assert_eq!((ready(LEADER), ready(FOLLOWER)), (Some(at_us(150)), Some(at_us(110))));
    }

    #[test]
    fn entries_apply_sequentially_and_later_on_followers() {
        let mut cluster = machines(8);
        let mut write = |member| {
            let done = cluster.write(member, LEADER, (at_us(0), NOMINAL_SPEED), |_, _| US * 500, |_| Some(at_us(200)));
            done.expect("a quorum").answered
        };
        assert_eq!([write(LEADER), write(LEADER)], [at_us(200 + 50 + 20), at_us(200 + 50 + 40)]);
        assert_eq!(write(FOLLOWER), at_us(200 + 50 + 500 + 50 + 3 * 20));
    }

    #[test]
    fn reads_share_the_next_read_index_request() {
        let mut cluster = machines(8);
        let mut sent = |us| {
            cluster.request_read_index(
                FOLLOWER,
                LEADER,
                (at_us(us), NOMINAL_SPEED),
                |_, _| US * 100,
                |asked| Some(asked + US * 200),
            )
        };
        // One ReadIndex request takes 100 µs to reach the leader, 50 µs for a Raft loop iteration, 200 µs for the
        // quorum, and 100 µs to return.
        assert_eq!([0, 10, 290, 500].map(&mut sent), [at_us(40), at_us(490), at_us(490), at_us(940)]);
    }

    #[test]
    fn read_waits_for_apply_backlog_but_not_for_later_entries() {
        let mut cluster = machines(8);
        assert_eq!(cluster.read_index_applied_at(LEADER, at_us(5)), at_us(5));
        cluster.apply(LEADER, at_us(1000), |_, _| US);
        assert_eq!(
            cluster.read_index_applied_at(LEADER, at_us(900)),
            at_us(900),
            "the entry is committed after the read"
        );
        assert_eq!(cluster.read_index_applied_at(LEADER, at_us(1060)), at_us(1070));
        for _ in 0..9 {
            cluster.apply(LEADER, at_us(1000), |_, _| US);
        }
        assert_eq!(
            cluster.read_index_applied_at(LEADER, at_us(1060)),
            at_us(1250),
            "ten entries of 20 us each are applied from 1050 on"
        );
    }

    /// On an idle member, a request also costs the CPU time for waking threads, and for the threads spinning
    /// afterwards. On a busy member, a request costs only the CPU time for processing it.
    #[test]
    fn request_on_an_idle_member_costs_more_cpu_than_one_under_load() {
        let cpu_per_request = |gap_us: u64| {
            let mut cluster = machines(8);
            for count in 1..=100 {
                cluster.handle(LEADER, at_us(10_000 + count * gap_us), NOMINAL_SPEED);
            }
            cluster.cpu_time(LEADER).as_secs_f64() * 1e6 / 100.0
        };
        assert!(
            (cpu_per_request(10_000) - 170.0).abs() < 0.1 && (cpu_per_request(5) - 41.3).abs() < 0.1,
            "{} and {}",
            cpu_per_request(10_000),
            cpu_per_request(5)
        );
    }

    /// A request's CPU time grows in proportion to its randomly drawn overhead.
    #[test]
    fn request_cpu_time_is_proportional_to_its_latency_overhead() {
        let mut parameters = Parameters::default().etcd;
        (parameters.request_cpu, parameters.overhead) = (US * 40, Distribution::uniform(0.0, 200e-6));
        let mut cluster = EtcdMachines::new(1, &parameters);
        let draw = |ordinal| RunKey::new(1, 0).draw(StreamId::new("test/pace"), 0, ordinal);
        for ordinal in 0..100 {
            let (start, speed) =
                (at_us(1_000_000 * (ordinal + 1)), cluster.draw_request_speed(&mut draw(ordinal), SimDuration::ZERO));
            let took = cluster.handle(LEADER, start, speed).saturating_since(start).as_secs_f64();
            assert!((took - 1.4 * speed.overhead.as_secs_f64()).abs() < 2e-9, "{took} with {speed:?}");
        }
    }
}
