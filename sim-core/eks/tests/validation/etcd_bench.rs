//! A load generator against etcd alone: so many clients, each of which sends its next request when the last is answered.
//! It drives the stations that the simulator's requests go through.

use sim_eks::Parameters;
use sim_eks::ids::MemberId;
use sim_eks::internal::FifoCores;
use sim_eks::internal::{Etcd, EtcdMachines, Ground, ObjectTimes, Pace};
use sim_eks::parameters::EtcdParameters;
use sim_kernel::{Calendar, Model, Purpose, RunKey, SimDuration, SimTime, Simulation};

pub const US: SimDuration = SimDuration::from_micros(1);
pub const LEADER: MemberId = MemberId(0);
const PACE: Purpose = Purpose::new("bench/pace");

/// What the clients ask for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Operation {
    Put,
    /// A range read that sees every put that was answered before it.
    Linearizable,
    /// A range read from the member's own store.
    Serializable,
}

/// The set-up of C1: three members of 8 cores in one zone, an fsync of 0.6 ms, a round trip of 0.2 ms; every other
/// parameter has its default. There a ping took 0.3 ms, and so did an exchange by gRPC, of which gRPC was 0.2 (etcd-io/etcd
/// issue 7156): who answers a ping must be woken too, which is an overhead of the members here. The clients' machine has 16 cores and takes 95 us for a request: of 1,000 clients that read
/// serializably, 591 were busy with themselves at 185,758 requests/s, which leaves at most 86 us for one.
#[derive(Clone)]
pub struct Bench {
    pub operation: Operation,
    pub clients: u32,
    /// Every client has its own member, in turn; otherwise all ask this one.
    pub member: Option<MemberId>,
    pub members: u8,
    /// Round trip between clients and members, and between two members.
    pub client_rtt: SimDuration,
    pub member_rtt: SimDuration,
    /// Length of an fsync by member.
    pub fsync: Vec<SimDuration>,
    pub client_cores: u64,
    pub client_cpu: SimDuration,
    /// What the bytes of an object add.
    pub object: ObjectTimes,
    pub etcd: EtcdParameters,
    /// Requests after which the count begins, and after which it ends.
    pub counted: (u64, u64),
}

/// What lies between and below the members.
struct Site<'a> {
    rtt: SimDuration,
    overhead: SimDuration,
    bytes: SimDuration,
    turn: SimDuration,
    fsync: &'a [SimDuration],
}

impl Ground for Site<'_> {
    fn delay(&self, _: MemberId, _: MemberId) -> SimDuration {
        self.rtt / 2
    }

    fn way(&self, from: MemberId, to: MemberId, _: u64) -> SimDuration {
        self.delay(from, to) + self.overhead
    }

    fn fsync(&self, member: MemberId, _: u64, _: SimTime) -> SimDuration {
        self.turn + self.fsync[member.index()]
    }

    fn write(&self) -> SimDuration {
        self.bytes
    }

    fn snapshot(&self) -> SimDuration {
        SimDuration::ZERO
    }
}

/// What was measured.
#[derive(Clone, Copy, Debug)]
pub struct Measured {
    /// Requests answered in a second.
    pub rate: f64,
    /// Mean time from a request that is sent to its answer, seconds.
    pub latency: f64,
    /// Its median and 99th percentile, seconds.
    pub p50: f64,
    pub p99: f64,
    /// CPU time that the first member's process took for a request, seconds.
    pub cpu: f64,
}

impl Bench {
    pub fn new(operation: Operation, clients: u32) -> Self {
        let mut etcd = Parameters::default().etcd;
        etcd.cores = 8;
        Bench {
            operation,
            clients,
            member: None,
            members: 3,
            client_rtt: US * 200,
            member_rtt: US * 200,
            fsync: vec![US * 600; 3],
            client_cores: 16,
            client_cpu: US * 95,
            object: ObjectTimes::default(),
            etcd,
            counted: if clients > 10 { (20_000, 100_000) } else { (100, 2_000) },
        }
    }

    /// All clients ask the leader.
    pub fn leader(mut self) -> Self {
        self.member = Some(LEADER);
        self
    }

    /// All clients ask a follower.
    pub fn follower(mut self) -> Self {
        self.member = Some(MemberId(1));
        self
    }

    /// Every request costs the members what half of all cost at most.
    pub fn still(mut self) -> Self {
        self.etcd.overhead = self.etcd.overhead.still();
        self
    }

    pub fn run(self) -> Measured {
        let clients = self.clients;
        let (from, to) = self.counted;
        let mut simulation = Simulation::new(Running {
            etcd: Etcd::new(self.members, LEADER, &self.etcd, false, RunKey::new(1, 0)),
            machines: EtcdMachines::new(self.members, &self.etcd),
            client: FifoCores::new(self.client_cores),
            sent: vec![SimTime::ZERO; clients as usize],
            number: vec![0; clients as usize],
            bench: self,
            answered: 0,
            began: SimTime::ZERO,
            ended: SimTime::ZERO,
            waited: Vec::new(),
            worked: SimDuration::ZERO,
        });
        for client in 0..clients {
            // Spread over a millisecond, as connections are opened one after another.
            let at = SimTime::ZERO + SimDuration::from_nanos(1_000_000 / u64::from(clients) * u64::from(client));
            simulation.future().schedule(at, Step::Begins(client));
        }
        simulation.run_until(SimTime::ZERO + SimDuration::from_secs(100)).expect("time goes on");
        let running = &simulation.model;
        let counted = (to - from) as f64;
        assert!(running.answered >= to, "{} of {to} requests in 100 s", running.answered);
        let mut waited = running.waited.clone();
        waited.sort_by(f64::total_cmp);
        Measured {
            rate: counted / running.ended.saturating_since(running.began).as_secs_f64(),
            latency: waited.iter().sum::<f64>() / counted,
            p50: waited[waited.len() / 2],
            p99: waited[waited.len() * 99 / 100],
            cpu: (running.machines.cpu_time(LEADER) - running.worked).as_secs_f64() / counted,
        }
    }
}

#[derive(Clone, Copy, Hash)]
enum Step {
    Begins(u32),
    AtMember(u32),
    AtLeader(u32),
    Answered(u32),
}

struct Running {
    bench: Bench,
    etcd: Etcd,
    machines: EtcdMachines,
    client: FifoCores,
    sent: Vec<SimTime>,
    /// By client: which of its requests is under way.
    number: Vec<u64>,
    answered: u64,
    began: SimTime,
    ended: SimTime,
    waited: Vec<f64>,
    /// CPU time of the first member when the count began.
    worked: SimDuration,
}

impl Running {
    fn member(&self, client: u32) -> MemberId {
        self.bench.member.unwrap_or(MemberId((client % u32::from(self.bench.members)) as u8))
    }

    fn pace(&self, client: u32) -> Pace {
        let mut draw = RunKey::new(1, 0).draw(PACE, client.into(), self.number[client as usize]);
        self.machines.pace(&mut draw, self.bench.object.copying)
    }

    fn at_member(&mut self, now: SimTime, client: u32, calendar: &mut Calendar<Step>) {
        let (member, rtt, operation) = (self.member(client), self.bench.member_rtt, self.bench.operation);
        let pace = self.pace(client);
        if operation == Operation::Serializable {
            let answered = self.machines.handle(member, now, pace) + self.bench.client_rtt / 2;
            return calendar.schedule(answered, Step::Answered(client));
        }
        if member == LEADER {
            return self.at_leader(now, client, calendar);
        }
        let sent = if operation == Operation::Put {
            self.machines.handle(member, now, pace.without_copies())
        } else {
            let turn = pace.of(self.machines.turn());
            let site = Site { rtt, overhead: pace.overhead, bytes: SimDuration::ZERO, turn, fsync: &self.bench.fsync };
            let etcd = &self.etcd;
            self.machines.ask(member, LEADER, (now, pace), |_, _| rtt / 2, |asked| etcd.confirm(asked, LEADER, &site))
        };
        calendar.schedule(sent + rtt / 2, Step::AtLeader(client));
    }

    fn at_leader(&mut self, now: SimTime, client: u32, calendar: &mut Calendar<Step>) {
        let (member, rtt) = (self.member(client), self.bench.member_rtt);
        let delay = |_: MemberId, _: MemberId| rtt / 2;
        let pace = self.pace(client);
        let turn = pace.of(self.machines.turn());
        let object = self.bench.object;
        let arrives = if member == LEADER { object.network } else { object.network * 2 };
        let overhead = pace.overhead + object.network / 2;
        let site = Site { rtt, overhead, bytes: object.disk, turn, fsync: &self.bench.fsync };
        let done = if self.bench.operation == Operation::Put {
            let etcd = &mut self.etcd;
            let commit = |ready| etcd.replicate(now, ready + arrives, LEADER, &site).commit;
            self.machines.write(member, LEADER, (now, pace), delay, commit)
        } else {
            let etcd = &self.etcd;
            self.machines.read(member, LEADER, (now, pace), delay, |asked| etcd.confirm(asked, LEADER, &site))
        };
        let answered = done.expect("a quorum").answered.max(now) + self.bench.client_rtt / 2;
        calendar.schedule(answered, Step::Answered(client));
    }

    fn answered(&mut self, now: SimTime, client: u32, calendar: &mut Calendar<Step>) {
        self.answered += 1;
        let (from, to) = self.bench.counted;
        if self.answered == from {
            (self.began, self.worked) = (now, self.machines.cpu_time(LEADER));
        } else if self.answered > from && self.answered <= to {
            self.ended = now;
            self.waited.push(now.saturating_since(self.sent[client as usize]).as_secs_f64());
        }
        self.number[client as usize] += 1;
        if self.answered < to {
            let again = self.client.serve(now, self.bench.client_cpu);
            calendar.schedule(again, Step::Begins(client));
        }
    }
}

impl Model for Running {
    type Event = Step;

    fn handle(&mut self, now: SimTime, step: Step, calendar: &mut Calendar<Step>) {
        match step {
            Step::Begins(client) => {
                self.sent[client as usize] = now;
                calendar.schedule(now + self.bench.client_rtt / 2, Step::AtMember(client));
            }
            Step::AtMember(client) => self.at_member(now, client, calendar),
            Step::AtLeader(client) => self.at_leader(now, client, calendar),
            Step::Answered(client) => self.answered(now, client, calendar),
        }
    }
}
