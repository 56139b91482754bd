//! The CPU demand and allocation of one pod.

use super::fair_share::fair_shares;
use super::profile::{CpuProfile, StartupProfile};
use super::usage::PodUsage;
use crate::engine::traffic::state::Prober;
use crate::ids::{PodId, WorkloadId};
use crate::objects::BACKLOG_WAIT_THRESHOLD;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::PodCpu;

/// The maximum backlog of a pod's CPU work, in seconds' worth of the pod's configured `load`. Any further work is
/// dropped. The value is an assumption.
const MAX_LOAD_BACKLOG_SECONDS: f64 = 10.0;
/// A pod that uses at least this fraction of its guaranteed CPU is assumed to need more than the guarantee.
const GUARANTEE_EXHAUSTION_THRESHOLD: f64 = 0.9;

/// A breakdown of a pod's CPU by kind of work, in millicores.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct CpuBreakdown {
    pub(super) request_handling: f64,
    /// The application's work other than serving requests: the configured `load`, constant usage and startup.
    pub(super) application: f64,
    pub(super) stress: f64,
    pub(super) sidecars: f64,
}

impl CpuBreakdown {
    /// Returns the millicores of all work other than application requests.
    pub(super) fn background_total(&self) -> f64 {
        self.application + self.stress + self.sidecars
    }
}

/// A pod's CPU usage as metrics-server reports it, in millicores.
#[derive(Clone, Copy, Debug)]
pub struct CpuSample {
    pub main_container: f64,
    pub sidecars: f64,
}

/// The numbers of threads in a pod's main container, whose CPU is divided in proportion to them.
pub(super) struct ThreadCounts {
    pub(super) request_handling: f64,
    pub(super) application: f64,
    pub(super) stress: f64,
}

/// The state of a running container's probes.
#[derive(Clone, Copy, Debug)]
pub(in crate::engine::kubelet) struct Probers {
    pub(in crate::engine::kubelet) readiness: Prober,
    pub(in crate::engine::kubelet) liveness: Prober,
}

/// A pod that uses CPU.
#[derive(Clone, Debug)]
pub struct CpuConsumer {
    pub pod: PodId,
    pub pod_entity: u64,
    pub(in crate::engine::kubelet) workload: WorkloadId,
    /// Whether the pod gets a part of its workload's configured CPU `load`. Only ready pods do.
    pub(super) receives_load: bool,
    pub(super) load_milli_cpu: f64,
    pub(super) stress_milli_cpu: f64,
    /// The work from the configured `load` that is still waiting for CPU, in millicore-seconds.
    load_backlog: f64,
    pub(super) startup: Option<StartupProgress>,
    pub request_handling: Option<RequestHandlingCpu>,
    /// The CPU currently allocated to the pod, by kind of work.
    pub(super) allocated: CpuBreakdown,
    /// Set only for a running pod whose workload has no simulated traffic.
    pub(in crate::engine::kubelet) probers: Option<Probers>,
    pub usage: PodUsage,
}

impl CpuConsumer {
    pub(super) fn new(pod: PodId, entity: u64, usage: PodUsage) -> CpuConsumer {
        CpuConsumer {
            pod,
            pod_entity: entity,
            workload: usage.workload,
            receives_load: false,
            load_milli_cpu: 0.0,
            stress_milli_cpu: 0.0,
            load_backlog: 0.0,
            startup: None,
            request_handling: None,
            allocated: CpuBreakdown::default(),
            probers: None,
            usage,
        }
    }

    /// Returns the millicores that the application demands for its configured `load`, its constant usage and its
    /// startup. Application requests and queued work are not included.
    pub(super) fn application_demand(&self, profile: &CpuProfile) -> f64 {
        self.load_milli_cpu + profile.constant_usage + self.startup.map_or(0.0, |startup| startup.demand())
    }

    /// Returns the pod's CPU demand, capped by its container limits. `requests` is the demand of the pod's application
    /// requests, in millicores.
    pub(super) fn demand(&self, profile: &CpuProfile, requests: f64) -> CpuBreakdown {
        // The pod tries to clear its backlog within one second. A backlog of N millicore-seconds therefore adds a
        // demand of N millicores.
        let application = self.application_demand(profile) + self.load_backlog;
        let uncapped = CpuBreakdown {
            request_handling: requests,
            application,
            stress: self.stress_milli_cpu,
            sidecars: profile.sidecar_usage,
        };
        let Some(limit) = profile
            .main_container_cpu_limit
            .filter(|limit| requests + application + self.stress_milli_cpu > *limit as f64)
        else {
            return uncapped;
        };
        let threads = self.thread_counts(profile);
        let shares = fair_shares(
            limit as f64,
            &[
                (threads.request_handling, requests),
                (threads.application, application),
                (threads.stress, self.stress_milli_cpu),
            ],
        );
        CpuBreakdown { request_handling: shares[0], application: shares[1], stress: shares[2], ..uncapped }
    }

    /// Returns the percentage of each CFS period in which the main container is not throttled. `available` is the
    /// node's capacity in millicores. If the container's threads demand more than the CPU limit, they exhaust the quota
    /// early. Linux then throttles the cgroup until the next period.
    pub(super) fn unthrottled_percent(&self, profile: &CpuProfile, available: f64) -> u8 {
        let background = (self.application_demand(profile) + self.stress_milli_cpu).min(available);
        profile
            .main_container_cpu_limit
            .map_or(100.0, |limit| (100.0 * limit as f64 / background).clamp(1.0, 100.0))
            .round() as u8
    }

    /// Assumes one thread for each core that is demanded. All application requests share one thread, as in an event
    /// loop.
    pub(super) fn thread_counts(&self, profile: &CpuProfile) -> ThreadCounts {
        let threads_for = |milli_cpu: f64| (milli_cpu / 1000.0).ceil().max(1.0);
        ThreadCounts {
            request_handling: 1.0,
            application: threads_for(self.application_demand(profile)),
            stress: threads_for(self.stress_milli_cpu),
        }
    }

    /// Updates the backlog of unserved `load` after an interval of `seconds`, in which the application received
    /// `allocated` millicores. Returns whether the backlog changed.
    pub(super) fn update_load_backlog(&mut self, profile: &CpuProfile, allocated: f64, seconds: f64) -> bool {
        let before = self.load_backlog;
        let max_backlog = before.max(self.load_milli_cpu * MAX_LOAD_BACKLOG_SECONDS);
        self.load_backlog = (before + (self.application_demand(profile) - allocated) * seconds).clamp(0.0, max_backlog);
        if self.load_backlog < 1e-6 {
            self.load_backlog = 0.0;
        }
        self.load_backlog != before
    }

    /// Returns whether the pod's CPU demand is constant and its probes pass.
    pub(super) fn is_steady(&self) -> bool {
        self.request_handling.is_none()
            && self.startup.is_none()
            && self.load_backlog == 0.0
            && self
                .probers
                .is_none_or(|probers| probers.readiness.last_probe_passed() && probers.liveness.last_probe_passed())
    }

    /// Returns how long a kubelet probe waits for a response. The application responds only after it has cleared its
    /// backlog of CPU work.
    pub(in crate::engine::kubelet) fn probe_response_delay(&self) -> SimDuration {
        SimDuration::from_secs_f64(self.load_backlog / self.allocated.application.max(1.0))
    }

    /// Samples the pod's CPU usage for metrics-server. Application requests count with their mean usage since the last
    /// sample, and other work counts with its current usage. Returns `None` if the requests have been measured for less
    /// than one second.
    pub(super) fn sample(&mut self, profile: &CpuProfile) -> Option<CpuSample> {
        let requests = match &mut self.request_handling {
            Some(requests) => requests.sample()?,
            None => 0.0,
        };
        let application = self.allocated.application.min(self.application_demand(profile));
        let main = (requests + application + self.allocated.stress).min(profile.limit_or_infinity());
        Some(CpuSample { main_container: main, sidecars: self.allocated.sidecars })
    }
}

/// The progress of an application that is still starting and does not respond yet.
#[derive(Clone, Copy, Debug)]
pub struct StartupProgress {
    pub(super) started_at: SimTime,
    /// The millicores that the application needs to start at full speed.
    required_milli_cpu: f64,
    /// The startup speed, as the fraction of `required_milli_cpu` that the application gets.
    speed: f64,
    /// The time of the last progress update.
    updated_at: SimTime,
    /// The remaining seconds of startup at full speed.
    remaining_seconds: f64,
    /// The seconds by which CPU shortage has delayed the startup, as of `updated_at`.
    delay_seconds: f64,
}

impl StartupProgress {
    pub(super) fn new(now: SimTime, profile: StartupProfile) -> StartupProgress {
        StartupProgress {
            started_at: now,
            required_milli_cpu: profile.milli_cpu,
            speed: 1.0,
            updated_at: now,
            remaining_seconds: profile.duration.as_secs_f64(),
            delay_seconds: 0.0,
        }
    }

    pub(super) fn demand(&self) -> f64 {
        if self.remaining_seconds > 0.0 { self.required_milli_cpu } else { 0.0 }
    }

    /// Advances the progress to `now`, then changes the speed.
    pub(super) fn set_speed(&mut self, now: SimTime, speed: f64) {
        let elapsed = now.saturating_since(self.updated_at).as_secs_f64();
        let active_seconds = if self.remaining_seconds > elapsed * self.speed {
            elapsed
        } else {
            self.remaining_seconds / self.speed.max(f64::EPSILON)
        };
        self.delay_seconds += active_seconds * (1.0 - self.speed);
        self.remaining_seconds = (self.remaining_seconds - elapsed * self.speed).max(0.0);
        self.updated_at = now;
        self.speed = if speed > 0.999 { 1.0 } else { speed };
    }

    pub(super) fn advance(&mut self, now: SimTime) {
        self.set_speed(now, self.speed);
    }

    /// Returns the delay that CPU shortage has added to the startup so far.
    pub(super) fn delay(mut self, now: SimTime) -> SimDuration {
        self.advance(now);
        SimDuration::from_secs_f64(self.delay_seconds)
    }
}

/// The CPU allocated to a pod's application requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestHandlingAllocation {
    /// The container's CPU limit minus the usage of its background work, in millicores.
    pub(super) remaining_limit_milli_cpu: Option<u64>,
    /// The percentage of each CFS period in which the container is not throttled.
    pub(super) unthrottled_percent: u8,
    /// The millicores that the requests get even if all pods on the node are busy.
    pub(super) guaranteed_milli_cpu: u64,
    /// Whether the application requests may also use the node's idle cores.
    pub(super) can_use_idle_cores: bool,
    /// The millicores that short requests may use immediately, without queueing for one of the node's cores.
    pub(super) immediate_milli_cpu: u64,
}

/// The CPU usage and allocation of a pod's application requests.
#[derive(Clone, Debug)]
pub struct RequestHandlingCpu {
    /// The latest CPU counters from the traffic simulation. `previous_counters` holds the counters that were read
    /// before these.
    pub(super) counters: PodCpu,
    pub(super) previous_counters: PodCpu,
    /// The mean usage between the last two readings, in millicores.
    pub(super) used_milli_cpu: f64,
    /// Whether the requests are queueing for the node's CPU.
    pub(super) has_backlog: bool,
    /// The allocation that was last sent to the traffic simulation. It differs from `allocation` until a new allocation
    /// is sent.
    pub(super) applied_allocation: Option<RequestHandlingAllocation>,
    pub(super) allocation: Option<RequestHandlingAllocation>,
    /// The seconds since the last metrics-server sample.
    seconds_since_sample: f64,
    /// The millicore-seconds used in that time.
    work_since_sample: f64,
}

impl RequestHandlingCpu {
    pub(super) fn new(reading: PodCpu) -> RequestHandlingCpu {
        RequestHandlingCpu {
            counters: reading,
            previous_counters: reading,
            used_milli_cpu: 0.0,
            has_backlog: false,
            applied_allocation: None,
            allocation: None,
            seconds_since_sample: 0.0,
            work_since_sample: 0.0,
        }
    }

    pub(in crate::engine::kubelet) fn record_counters(&mut self, reading: PodCpu, seconds: f64) {
        self.previous_counters = std::mem::replace(&mut self.counters, reading);
        // The usage counter can decrease: a new CPU limit can postpone work that was already counted as done.
        self.counters.used = self.counters.used.max(self.previous_counters.used);
        let work = 1000.0 * (self.counters.used - self.previous_counters.used).as_secs_f64();
        self.used_milli_cpu = work / seconds;
        self.seconds_since_sample += seconds;
        self.work_since_sample += work;
    }

    /// Returns how long requests waited because of the container's CPU limit, between the last two readings.
    pub(super) fn limit_wait_seconds(&self) -> f64 {
        (self.counters.limit_wait - self.previous_counters.limit_wait).as_secs_f64()
    }

    /// Returns how long requests waited for one of the node's cores, between the last two readings.
    pub(super) fn node_wait_seconds(&self) -> f64 {
        (self.counters.node_wait - self.previous_counters.node_wait).as_secs_f64()
    }

    pub(super) fn detect_backlog(&mut self, is_node_saturated: bool) {
        let is_share_exhausted = self.allocation.is_some_and(|allocation| {
            self.used_milli_cpu >= GUARANTEE_EXHAUSTION_THRESHOLD * allocation.guaranteed_milli_cpu as f64
        });
        self.has_backlog = self.counters.node_backlog >= BACKLOG_WAIT_THRESHOLD
            || is_node_saturated && is_share_exhausted && self.node_wait_seconds() > 0.0;
    }

    fn sample(&mut self) -> Option<f64> {
        if self.seconds_since_sample >= 1.0 {
            Some(std::mem::take(&mut self.work_since_sample) / std::mem::take(&mut self.seconds_since_sample))
        } else {
            None
        }
    }
}
