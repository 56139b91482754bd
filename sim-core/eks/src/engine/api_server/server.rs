//! One API server: its flow control, CPU cores, memory, watch cache and connections to etcd.
//!
//! A request uses all of its CPU time before it calls etcd.

use super::cores::{Cores, CpuJob};
use super::flow_control::FlowControl;
use super::memory::Memory;
use super::pod_watches::PodWatches;
use super::watch_cache::WatchCache;
use crate::cause::Cause;
use crate::ids::{MemberId, RequestRef};
use crate::parameters::Parameters;
use crate::plan::ZoneId;
use sim_kernel::{Draw, SimDuration, SimTime};

/// The lifecycle phase of an API server process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The process is filling its caches with initial LISTs, and `/readyz` fails.
    Starting,
    /// Serving requests.
    Ready,
    /// In the shutdown delay: `/readyz` fails, but requests are still served.
    Stopping,
    /// No longer listening, and finishing the requests in flight.
    Draining {
        /// The deadline for the process to exit.
        until: SimTime,
    },
    /// Not running.
    Down {
        /// When the process stopped.
        since: SimTime,
        /// The timeline event that stopped it.
        cause: Cause,
    },
}

/// One API server instance.
#[derive(Clone, Debug)]
pub struct ApiServer {
    /// The zone of the instance.
    pub zone: ZoneId,
    /// The server's API Priority and Fairness state.
    pub flow_control: FlowControl,
    /// The connection to each etcd member.
    pub links: Vec<EtcdLink>,
    /// The watch cache, which holds the recent changes of each resource.
    pub watch_cache: WatchCache,
    pub(crate) pod_watches: PodWatches,
    /// The cause of the LIST that has used up the memory, if an in-cluster client sent it.
    pub(super) out_of_memory_cause: Cause,
    /// The memory that the requests in flight use.
    pub memory: Memory,
    /// The accumulated CPU time for sending events to watchers. This work has not been queued on the CPU cores yet.
    pub fan_out: SimDuration,
    /// The CPU cores, with the work that is running or waiting on them.
    pub cores: Cores,
    /// The total number of API Priority and Fairness seats, over all priority levels.
    pub seats: u64,
    /// The total CPU time at the last call of [`ApiServer::sample_cpu_time`].
    cpu_time_at_last_sample: SimDuration,
    phase: Phase,
    /// Whether the machine is down, so that packets get no response.
    is_machine_down: bool,
    generation: u32,
}

/// An API server's connection to an etcd member.
#[derive(Clone, Copy, Debug, Default)]
pub struct EtcdLink {
    /// The state of the connection.
    pub state: LinkState,
    /// A counter that increases when the connection is replaced. Events that carry an earlier value are stale.
    pub generation: u32,
}

/// The state of a connection to an etcd member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LinkState {
    /// Open and working.
    #[default]
    Ready,
    /// The etcd member is down, but the API server has not noticed. Calls hang until the connection times out.
    Silent {
        /// When the connection will time out.
        given_up: SimTime,
    },
    /// Closed. No calls are sent over it.
    Broken,
}

impl EtcdLink {
    fn is_usable(&self, now: SimTime) -> bool {
        match self.state {
            LinkState::Ready => true,
            LinkState::Silent { given_up: times_out_at } => now < times_out_at,
            LinkState::Broken => false,
        }
    }
}

impl ApiServer {
    /// Creates a ready API server in `zone`, with connections to `members` etcd members.
    pub fn new(zone: ZoneId, members: usize, parameters: &Parameters) -> Self {
        ApiServer {
            zone,
            flow_control: FlowControl::new(&parameters.flow_control),
            links: vec![EtcdLink::default(); members],
            watch_cache: WatchCache::new(&parameters.watch_cache),
            pod_watches: PodWatches::default(),
            out_of_memory_cause: None,
            memory: Memory::new(&parameters.api_server),
            fan_out: SimDuration::ZERO,
            cores: Cores::new(parameters.api_server.cores, parameters.api_server.time_slice),
            seats: parameters.flow_control.seats,
            cpu_time_at_last_sample: SimDuration::ZERO,
            phase: Phase::Ready,
            is_machine_down: false,
            generation: 0,
        }
    }

    /// Creates a new instance whose process has not started yet.
    pub fn launching(zone: ZoneId, members: usize, parameters: &Parameters, now: SimTime, cause: Cause) -> Self {
        let phase = Phase::Down { since: now, cause };
        ApiServer { phase, is_machine_down: true, ..Self::new(zone, members, parameters) }
    }

    /// Whether the process is running.
    pub fn is_up(&self) -> bool {
        !matches!(self.phase, Phase::Down { .. })
    }

    /// Whether the server accepts new connections.
    pub fn listens(&self) -> bool {
        matches!(self.phase, Phase::Starting | Phase::Ready | Phase::Stopping)
    }

    /// Whether `/readyz` passes, ignoring its etcd check.
    pub fn is_ready(&self) -> bool {
        self.phase == Phase::Ready
    }

    /// Returns the lifecycle phase.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Moves the process from phase `from` to phase `to`. Returns `false`, and changes nothing, if the current phase is
    /// not `from`.
    pub fn try_transition(&mut self, from: Phase, to: Phase) -> bool {
        let matches = self.phase == from;
        if matches {
            self.phase = to;
        }
        matches
    }

    /// Whether the whole machine is down, so that packets get no response. This is false if only the process is down,
    /// in which case the machine refuses connections.
    pub fn is_silent(&self) -> bool {
        self.is_machine_down
    }

    /// Returns the time and the cause of the stop, if the process is down.
    pub fn down_since(&self) -> Option<(SimTime, Cause)> {
        match self.phase {
            Phase::Down { since, cause } => Some((since, cause)),
            _ => None,
        }
    }

    /// Returns the CPU time that was submitted to the cores since the previous call of this method.
    pub fn sample_cpu_time(&mut self) -> SimDuration {
        let total = self.cores.busy_time();
        let since = total.as_nanos().saturating_sub(self.cpu_time_at_last_sample.as_nanos());
        self.cpu_time_at_last_sample = total;
        SimDuration::from_nanos(since)
    }

    /// Whether no request is executing or queued.
    pub fn is_idle(&self) -> bool {
        self.flow_control.request_count() == 0
    }

    /// Returns the generation of the process, which increases at each crash. Requests sent to an earlier generation are
    /// lost.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Picks the etcd member for a call at random, among the members whose connection has not timed out or closed. With
    /// many concurrent calls, a random choice approximates the round robin of the real etcd client.
    pub fn choose_member(&self, now: SimTime, draw: &mut Draw) -> Option<MemberId> {
        let usable = || (0u8..).zip(&self.links).filter(|(_, link)| link.is_usable(now));
        let count = usable().count() as u64;
        if count == 0 {
            return None;
        }
        let chosen = draw.below(count) as usize;
        usable().nth(chosen).map(|(member, _)| MemberId(member))
    }

    /// Simulates a failure of the whole machine. Returns the requests that are lost, as [`ApiServer::crash`] does.
    pub fn fail_machine(&mut self, now: SimTime, cause: Cause) -> Vec<RequestRef> {
        self.is_machine_down = true;
        self.crash(now, cause)
    }

    /// Kills the process. Returns the requests that are lost: those in API Priority and Fairness queues, and those that
    /// were running on a CPU core or waiting for one.
    pub fn crash(&mut self, now: SimTime, cause: Cause) -> Vec<RequestRef> {
        if self.is_up() {
            self.phase = Phase::Down { since: now, cause };
        }
        self.generation += 1;
        self.memory.free_all();
        self.pod_watches.on_crash();
        self.fan_out = SimDuration::ZERO;
        let mut dropped = self.flow_control.drop_all(now);
        for job in self.cores.drop_all() {
            if let CpuJob::Request(request) = job {
                dropped.push(request);
            }
        }
        dropped
    }

    /// Starts the process, and connects it to the etcd members for which `is_member_up` is true. The process is not
    /// ready until it has made its initial LISTs.
    pub fn start(&mut self, is_member_up: impl Fn(MemberId) -> bool) {
        self.phase = Phase::Starting;
        self.is_machine_down = false;
        for (member, link) in (0u8..).zip(&mut self.links) {
            link.generation += 1;
            link.state = if is_member_up(MemberId(member)) { LinkState::Ready } else { LinkState::Broken };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::{RunKey, StreamId};

    #[test]
    fn calls_are_spread_over_members_with_usable_connections() {
        let mut server = ApiServer::new(ZoneId(0), 3, &Parameters::default());
        server.links[1].state = LinkState::Broken;
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("test"), 0, 0);
        let mut call_counts = [0; 3];
        for _ in 0..100 {
            call_counts[server.choose_member(SimTime::ZERO, &mut draw).expect("two are left").index()] += 1;
        }
        assert!(call_counts[0] > 20 && call_counts[1] == 0 && call_counts[2] > 20, "{call_counts:?}");
    }
}
