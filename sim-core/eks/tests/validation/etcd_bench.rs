//! A closed-loop load generator for the etcd model, without an API server. Each client sends its next request after it
//! receives a response. The generator uses the same etcd components as the simulated API servers do.

use sim_eks::Parameters;
use sim_eks::ids::MemberId;
use sim_eks::parameters::EtcdParameters;
use sim_eks::state_machines::{EtcdMachines, FifoCores, ObjectTimes, RaftCluster, RaftEnvironment, RequestSpeed};
use sim_kernel::{Calendar, Model, RunKey, SimDuration, SimTime, Simulation, StreamId};

pub const MICROSECOND: SimDuration = SimDuration::from_micros(1);
pub const LEADER: MemberId = MemberId(0);
const REQUEST_SPEED_STREAM: StreamId = StreamId::new("bench/pace");

/// The type of etcd request that the benchmark sends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Operation {
    Put,
    /// A range read that reflects every put that completed before it.
    LinearizableRead,
    /// A range read from the member's own store.
    SerializableRead,
}

/// A benchmark configuration. The defaults follow etcd's performance guide: three 8-core members in one zone, a 0.6 ms
/// fsync and a 0.2 ms round trip.
///
/// In etcd-io/etcd issue 7156, a ping took 0.3 ms. A gRPC call also took 0.3 ms, of which gRPC itself took 0.2 ms. The
/// default round trip is shorter than that ping, because the ping includes the time to wake the receiver. The model
/// counts that time separately, as `etcd.overhead`.
///
/// The client machine has 16 cores and spends 95 us of CPU time per request. This estimate comes from etcd's guide,
/// where the client machine was the bottleneck for serializable reads: 591 of the 1,000 clients were busy on that
/// machine rather than waiting for etcd. The machine completed 185,758 reads per second on 16 cores, which is at most
/// 86 us per request.
#[derive(Clone)]
pub struct Bench {
    pub operation: Operation,
    pub clients: u32,
    /// The etcd member that all clients connect to. With `None`, clients are assigned to members round-robin.
    pub target_member: Option<MemberId>,
    pub members: u8,
    /// The round-trip time between a client and a member.
    pub client_rtt: SimDuration,
    pub member_rtt: SimDuration,
    /// The fsync time of each member.
    pub fsync_times: Vec<SimDuration>,
    pub client_cores: u64,
    pub client_cpu_per_request: SimDuration,
    /// The processing and transfer times that depend on the object's size.
    pub size_dependent_times: ObjectTimes,
    pub etcd: EtcdParameters,
    /// The range of requests that is measured, counted in order of completion. Earlier requests are the warm-up.
    pub measured_request_range: (u64, u64),
}

/// The network and disk delays that the etcd members see during one request.
struct RaftDelays<'a> {
    rtt: SimDuration,
    overhead: SimDuration,
    disk_write_time: SimDuration,
    raft_loop_time: SimDuration,
    fsync: &'a [SimDuration],
}

impl RaftEnvironment for RaftDelays<'_> {
    fn delay(&self, _: MemberId, _: MemberId) -> SimDuration {
        self.rtt / 2
    }

    fn way(&self, from: MemberId, to: MemberId, _: u64) -> SimDuration {
        self.delay(from, to) + self.overhead
    }

    fn fsync(&self, member: MemberId, _: u64, _: SimTime) -> SimDuration {
        self.raft_loop_time + self.fsync[member.index()]
    }

    fn write(&self) -> SimDuration {
        self.disk_write_time
    }

    fn snapshot(&self) -> SimDuration {
        SimDuration::ZERO
    }
}

/// The benchmark results.
#[derive(Clone, Copy, Debug)]
pub struct BenchResult {
    /// The throughput, in requests per second.
    pub requests_per_second: f64,
    /// The mean latency, in seconds.
    pub mean_latency: f64,
    /// The median latency, in seconds.
    pub p50: f64,
    pub p99: f64,
    /// The leader's CPU time per request, in seconds.
    pub cpu_per_request: f64,
}

impl Bench {
    pub fn new(operation: Operation, clients: u32) -> Self {
        let mut etcd = Parameters::default().etcd;
        etcd.cores = 8;
        Bench {
            operation,
            clients,
            target_member: None,
            members: 3,
            client_rtt: MICROSECOND * 200,
            member_rtt: MICROSECOND * 200,
            fsync_times: vec![MICROSECOND * 600; 3],
            client_cores: 16,
            client_cpu_per_request: MICROSECOND * 95,
            size_dependent_times: ObjectTimes::default(),
            etcd,
            measured_request_range: if clients > 10 { (20_000, 100_000) } else { (100, 2_000) },
        }
    }

    /// Sends all requests to the leader.
    pub fn via_leader(mut self) -> Self {
        self.target_member = Some(LEADER);
        self
    }

    /// Sends all requests to a follower.
    pub fn via_follower(mut self) -> Self {
        self.target_member = Some(MemberId(1));
        self
    }

    /// Removes the randomness from the members' per-request overhead by always using the median.
    pub fn without_jitter(mut self) -> Self {
        self.etcd.overhead = self.etcd.overhead.still();
        self
    }

    pub fn run(self) -> BenchResult {
        let clients = self.clients;
        let (from, to) = self.measured_request_range;
        let mut simulation = Simulation::new(BenchModel {
            etcd: RaftCluster::new(self.members, LEADER, &self.etcd, false, RunKey::new(1, 0)),
            machines: EtcdMachines::new(self.members, &self.etcd),
            client_machine: FifoCores::new(self.client_cores),
            send_times: vec![SimTime::ZERO; clients as usize],
            sequence_numbers: vec![0; clients as usize],
            bench: self,
            response_count: 0,
            measurement_start: SimTime::ZERO,
            measurement_end: SimTime::ZERO,
            latencies: Vec::new(),
            leader_cpu_at_start: SimDuration::ZERO,
        });
        for client in 0..clients {
            // Spread the first requests over a millisecond, because real clients open their connections one after
            // another.
            let at = SimTime::ZERO + SimDuration::from_nanos(1_000_000 / u64::from(clients) * u64::from(client));
            simulation.future().schedule(at, BenchEvent::SendRequest(client));
        }
        simulation.run_until(SimTime::ZERO + SimDuration::from_secs(100)).expect("simulated time advances");
        let running = &simulation.model;
        let counted = (to - from) as f64;
        assert!(running.response_count >= to, "{} of {to} requests in 100 s", running.response_count);
        let mut latencies = running.latencies.clone();
        latencies.sort_by(f64::total_cmp);
        BenchResult {
            requests_per_second: counted
                / running.measurement_end.saturating_since(running.measurement_start).as_secs_f64(),
            mean_latency: latencies.iter().sum::<f64>() / counted,
            p50: latencies[latencies.len() / 2],
            p99: latencies[latencies.len() * 99 / 100],
            cpu_per_request: (running.machines.cpu_time(LEADER) - running.leader_cpu_at_start).as_secs_f64() / counted,
        }
    }
}

#[derive(Clone, Copy, Hash)]
enum BenchEvent {
    SendRequest(u32),
    RequestReachesMember(u32),
    RequestReachesLeader(u32),
    ResponseReceived(u32),
}

struct BenchModel {
    bench: Bench,
    etcd: RaftCluster,
    machines: EtcdMachines,
    client_machine: FifoCores,
    send_times: Vec<SimTime>,
    /// The sequence number of each client's current request.
    sequence_numbers: Vec<u64>,
    response_count: u64,
    measurement_start: SimTime,
    measurement_end: SimTime,
    latencies: Vec<f64>,
    /// The leader's total CPU time at the start of the measurement.
    leader_cpu_at_start: SimDuration,
}

impl BenchModel {
    fn member_for_client(&self, client: u32) -> MemberId {
        self.bench.target_member.unwrap_or(MemberId((client % u32::from(self.bench.members)) as u8))
    }

    fn draw_request_speed(&self, client: u32) -> RequestSpeed {
        let mut draw =
            RunKey::new(1, 0).draw(REQUEST_SPEED_STREAM, client.into(), self.sequence_numbers[client as usize]);
        self.machines.draw_request_speed(&mut draw, self.bench.size_dependent_times.copying)
    }

    fn on_request_at_member(&mut self, now: SimTime, client: u32, calendar: &mut Calendar<BenchEvent>) {
        let (member, rtt, operation) = (self.member_for_client(client), self.bench.member_rtt, self.bench.operation);
        let speed = self.draw_request_speed(client);
        if operation == Operation::SerializableRead {
            let answered = self.machines.handle(member, now, speed) + self.bench.client_rtt / 2;
            return calendar.schedule(answered, BenchEvent::ResponseReceived(client));
        }
        if member == LEADER {
            return self.on_request_at_leader(now, client, calendar);
        }
        let sent = if operation == Operation::Put {
            self.machines.handle(member, now, speed.without_copies())
        } else {
            let turn = speed.of(self.machines.raft_loop_time());
            let environment = RaftDelays {
                rtt,
                overhead: speed.overhead,
                disk_write_time: SimDuration::ZERO,
                raft_loop_time: turn,
                fsync: &self.bench.fsync_times,
            };
            let etcd = &self.etcd;
            self.machines.request_read_index(
                member,
                LEADER,
                (now, speed),
                |_, _| rtt / 2,
                |asked| etcd.confirm(asked, LEADER, &environment),
            )
        };
        calendar.schedule(sent + rtt / 2, BenchEvent::RequestReachesLeader(client));
    }

    fn on_request_at_leader(&mut self, now: SimTime, client: u32, calendar: &mut Calendar<BenchEvent>) {
        let (member, rtt) = (self.member_for_client(client), self.bench.member_rtt);
        let delay = |_: MemberId, _: MemberId| rtt / 2;
        let speed = self.draw_request_speed(client);
        let turn = speed.of(self.machines.raft_loop_time());
        let object = self.bench.size_dependent_times;
        let arrives = if member == LEADER { object.network } else { object.network * 2 };
        let overhead = speed.overhead + object.network / 2;
        let environment = RaftDelays {
            rtt,
            overhead,
            disk_write_time: object.disk,
            raft_loop_time: turn,
            fsync: &self.bench.fsync_times,
        };
        let done = if self.bench.operation == Operation::Put {
            let etcd = &mut self.etcd;
            let commit = |ready| etcd.replicate(now, ready + arrives, LEADER, &environment).commit;
            self.machines.write(member, LEADER, (now, speed), delay, commit)
        } else {
            let etcd = &self.etcd;
            self.machines.read(member, LEADER, (now, speed), delay, |asked| etcd.confirm(asked, LEADER, &environment))
        };
        let answered = done.expect("a quorum").answered.max(now) + self.bench.client_rtt / 2;
        calendar.schedule(answered, BenchEvent::ResponseReceived(client));
    }

    fn on_response(&mut self, now: SimTime, client: u32, calendar: &mut Calendar<BenchEvent>) {
        self.response_count += 1;
        let (from, to) = self.bench.measured_request_range;
        if self.response_count == from {
            (self.measurement_start, self.leader_cpu_at_start) = (now, self.machines.cpu_time(LEADER));
        } else if self.response_count > from && self.response_count <= to {
            self.measurement_end = now;
            self.latencies.push(now.saturating_since(self.send_times[client as usize]).as_secs_f64());
        }
        self.sequence_numbers[client as usize] += 1;
        if self.response_count < to {
            let again = self.client_machine.serve(now, self.bench.client_cpu_per_request);
            calendar.schedule(again, BenchEvent::SendRequest(client));
        }
    }
}

impl Model for BenchModel {
    type Event = BenchEvent;

    fn handle(&mut self, now: SimTime, step: BenchEvent, calendar: &mut Calendar<BenchEvent>) {
        match step {
            BenchEvent::SendRequest(client) => {
                self.send_times[client as usize] = now;
                calendar.schedule(now + self.bench.client_rtt / 2, BenchEvent::RequestReachesMember(client));
            }
            BenchEvent::RequestReachesMember(client) => self.on_request_at_member(now, client, calendar),
            BenchEvent::RequestReachesLeader(client) => self.on_request_at_leader(now, client, calendar),
            BenchEvent::ResponseReceived(client) => self.on_response(now, client, calendar),
        }
    }
}
