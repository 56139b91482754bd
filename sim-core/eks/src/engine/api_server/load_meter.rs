//! Measures whether the control plane is lightly loaded, which every shortcut for API requests requires.

use crate::api_op::Level;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::etcd::state::EtcdCluster;
use crate::ids::ApiServerId;
use crate::objects::fast_path_limits::{LOAD_CHECK_PERIOD, MAX_CPU_UTILIZATION, MAX_SEAT_UTILIZATION};
use sim_kernel::{SimDuration, SimTime};

/// The totals of the control plane at the last measurement.
#[derive(Clone, Debug, Default)]
pub(crate) struct LoadMeter {
    measured_at: SimTime,
    servers: Vec<ServerLoad>,
    etcd_cpu_seconds: Vec<f64>,
}

#[derive(Clone, Debug, Default)]
struct ServerLoad {
    cpu: SimDuration,
    seat_seconds: [f64; Level::COUNT],
    /// Whether each priority level exceeded [`MAX_SEAT_UTILIZATION`].
    is_level_busy: [bool; Level::COUNT],
}

impl LoadMeter {
    pub fn is_due(&self, now: SimTime) -> bool {
        now >= next_periodic_check(self.measured_at)
    }

    /// Measures the load since the last measurement, including fast-path requests. Returns whether the CPU utilization
    /// of every API server and etcd member is at most [`MAX_CPU_UTILIZATION`].
    pub fn measure(&mut self, api: &ApiLayer, etcd: &EtcdCluster, now: SimTime) -> bool {
        let seconds = now.saturating_since(std::mem::replace(&mut self.measured_at, now)).as_secs_f64();
        let mut is_light = true;
        self.servers.resize_with(api.servers.len(), Default::default);
        for (server, last) in api.servers.iter().zip(&mut self.servers) {
            let cpu = server.cores.busy_time();
            let consumed = cpu.as_secs_f64() - std::mem::replace(&mut last.cpu, cpu).as_secs_f64();
            is_light &= consumed <= MAX_CPU_UTILIZATION * seconds * server.cores.count() as f64;
            for level in Level::ALL {
                let (seats, demand) =
                    (server.flow_control.seats(level), server.flow_control.demand_seat_seconds(level));
                let consumed = demand - std::mem::replace(&mut last.seat_seconds[level.index()], demand);
                last.is_level_busy[level.index()] = consumed > MAX_SEAT_UTILIZATION * seconds * seats as f64;
            }
        }
        self.etcd_cpu_seconds.resize(etcd.raft.ids().count(), 0.0);
        for ((cpu, cores), before) in etcd.cpus.cpu_demand_and_capacity().zip(&mut self.etcd_cpu_seconds) {
            is_light &= cpu - std::mem::replace(before, cpu) <= MAX_CPU_UTILIZATION * seconds * cores;
        }
        is_light
    }

    #[inline]
    pub fn is_level_busy(&self, server: ApiServerId, level: Level) -> bool {
        self.servers.get(server.index()).is_some_and(|load| load.is_level_busy[level.index()])
    }

    /// Whether any priority level that has a limit is busy on any API server.
    pub fn has_busy_level(&self) -> bool {
        let mut limited = Level::ALL.into_iter().filter(|level| *level != Level::Exempt);
        limited.any(|level| self.servers.iter().any(|server| server.is_level_busy[level.index()]))
    }
}

/// Returns the time of the first periodic load check that is later than `after`.
pub(super) fn next_periodic_check(after: SimTime) -> SimTime {
    SimTime::ZERO + LOAD_CHECK_PERIOD * (after.as_nanos() / LOAD_CHECK_PERIOD.as_nanos() + 1)
}
