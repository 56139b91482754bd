//! A pod whose containers use CPU: what they want, and what they get.

use super::profile::Profile;
use super::sharing::fair_shares;
use super::usage::PodUsage;
use crate::engine::traffic::state::Prober;
use crate::ids::{PodId, WorkloadId};
use crate::objects::CLEAR_BACKLOG;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::PodCpu;

/// Assumed: a pod keeps so many seconds of the `load` that it could not do, and drops the rest, as a full queue does.
const LOAD_BACKLOG_MAX: f64 = 10.0;
/// Assumed: a pod that has used this part of its share would have used more.
const SHARE_USED_UP: f64 = 0.9;

/// Millicores, by what they are for.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Parts {
    pub requests: f64,
    /// The program's other work: `load`, steady use and startup.
    pub program: f64,
    pub stress: f64,
    pub sidecars: f64,
}

impl Parts {
    /// All but the requests.
    pub fn background(&self) -> f64 {
        self.program + self.stress + self.sidecars
    }
}

/// What metrics-server saw of a pod.
#[derive(Clone, Copy, Debug)]
pub struct Sample {
    pub main: f64,
    pub sidecars: f64,
}

#[derive(Clone, Debug)]
pub struct Tenant {
    pub pod: PodId,
    pub entity: u64,
    pub workload: WorkloadId,
    /// Whether it is ready, and so takes its part of the workload's `load`.
    pub takes_load: bool,
    pub load: f64,
    pub stress: f64,
    /// The `load` that it has not done yet.
    load_backlog: f64,
    pub startup: Option<Startup>,
    pub requests: Option<Requests>,
    /// What its work besides requests gets under the present plan.
    pub gets: Parts,
    /// The readiness and liveness probe of a running pod without traffic.
    pub probers: Option<[Prober; 2]>,
    pub usage: PodUsage,
}

impl Tenant {
    pub fn new(pod: PodId, entity: u64, usage: PodUsage) -> Tenant {
        Tenant {
            pod,
            entity,
            workload: usage.workload,
            takes_load: false,
            load: 0.0,
            stress: 0.0,
            load_backlog: 0.0,
            startup: None,
            requests: None,
            gets: Parts::default(),
            probers: None,
            usage,
        }
    }

    /// What its program wants besides requests, if it has no backlog.
    pub fn program_rate(&self, profile: &Profile) -> f64 {
        self.load + profile.steady + self.startup.map_or(0.0, |startup| startup.demand())
    }

    /// What it wants if its requests want `requests`, within the limit of each container.
    pub fn demand(&self, profile: &Profile, requests: f64) -> Parts {
        // It would work off a backlog within a second.
        let program = self.program_rate(profile) + self.load_backlog;
        let wanted = Parts { requests, program, stress: self.stress, sidecars: profile.sidecars };
        let Some(limit) = profile.limit.filter(|limit| requests + program + self.stress > *limit as f64) else {
            return wanted;
        };
        let [of_requests, of_program, of_stress] = self.threads(profile);
        let shares =
            fair_shares(limit as f64, &[(of_requests, requests), (of_program, program), (of_stress, self.stress)]);
        Parts { requests: shares[0], program: shares[1], stress: shares[2], ..wanted }
    }

    /// The percentage of each period for which the main container's quota lasts if `available` millicores are free for it.
    /// Threads that want more than the limit use it up early, and Linux then throttles the whole cgroup until the next period.
    pub fn running_percent(&self, profile: &Profile, available: f64) -> u8 {
        let others = (self.program_rate(profile) + self.stress).min(available);
        profile.limit.map_or(100.0, |limit| (100.0 * limit as f64 / others).clamp(1.0, 100.0)).round() as u8
    }

    /// The weights of requests, program and stress in the main container. Requests count as one thread, as in an event loop.
    pub fn threads(&self, profile: &Profile) -> [f64; 3] {
        [0.0, self.program_rate(profile), self.stress].map(|milli| (milli / 1000.0).ceil().max(1.0))
    }

    /// Its program has had `got` for `seconds`. Returns whether that changes what it wants.
    pub fn work_off_load(&mut self, profile: &Profile, got: f64, seconds: f64) -> bool {
        let before = self.load_backlog;
        let most = before.max(self.load * LOAD_BACKLOG_MAX);
        self.load_backlog = (before + (self.program_rate(profile) - got) * seconds).clamp(0.0, most);
        if self.load_backlog < 1e-6 {
            self.load_backlog = 0.0;
        }
        self.load_backlog != before
    }

    /// Whether it wants the same in every second, and its probes pass.
    pub fn is_steady(&self) -> bool {
        self.requests.is_none()
            && self.startup.is_none()
            && self.load_backlog == 0.0
            && self.probers.is_none_or(|probers| probers.iter().all(Prober::has_passed))
    }

    /// How long a probe waits behind the backlog of `load`.
    pub fn probe_wait(&self) -> SimDuration {
        SimDuration::from_secs_f64(self.load_backlog / self.gets.program.max(1.0))
    }

    /// Requests count by their mean since the last sample, and all else as it is now. `None` while too little is known.
    pub fn sample(&mut self, profile: &Profile) -> Option<Sample> {
        let requests = match &mut self.requests {
            Some(requests) => requests.sample()?,
            None => 0.0,
        };
        let program = self.gets.program.min(self.program_rate(profile));
        let main = (requests + program + self.gets.stress).min(profile.limit_or_infinity());
        Some(Sample { main, sidecars: self.gets.sidecars })
    }
}

/// The progress of a program that does not answer yet.
#[derive(Clone, Copy, Debug)]
pub struct Startup {
    pub began: SimTime,
    rate: f64,
    /// The part of `rate` that it gets.
    speed: f64,
    /// At this time it had so many seconds to go at full speed.
    at: SimTime,
    left: f64,
    /// The seconds that it has lost by then.
    lost: f64,
}

impl Startup {
    pub fn new(now: SimTime, (takes, rate): (SimDuration, f64)) -> Startup {
        Startup { began: now, rate, speed: 1.0, at: now, left: takes.as_secs_f64(), lost: 0.0 }
    }

    pub fn demand(&self) -> f64 {
        if self.left > 0.0 { self.rate } else { 0.0 }
    }

    /// Goes on until `now`, and at another speed from then on.
    pub fn set_speed(&mut self, now: SimTime, speed: f64) {
        let passed = now.saturating_since(self.at).as_secs_f64();
        let worked = if self.left > passed * self.speed { passed } else { self.left / self.speed.max(f64::EPSILON) };
        self.lost += worked * (1.0 - self.speed);
        self.left = (self.left - passed * self.speed).max(0.0);
        (self.at, self.speed) = (now, if speed > 0.999 { 1.0 } else { speed });
    }

    pub fn advance(&mut self, now: SimTime) {
        self.set_speed(now, self.speed);
    }

    /// The time that it has lost so far for lack of CPU.
    pub fn delay(mut self, now: SimTime) -> SimDuration {
        self.advance(now);
        SimDuration::from_secs_f64(self.lost)
    }
}

/// What a pod's requests may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grant {
    /// What the container's other work leaves of its limit.
    pub quota: Option<u64>,
    /// The percentage of each period of that limit in which the container runs.
    pub running_percent: u8,
    /// What they get of the node whatever others do.
    pub share: u64,
    /// Whether they may also use free cores.
    pub borrows: bool,
    /// What short requests may use without asking for a core.
    pub allowance: u64,
}

/// What is known of a pod's requests.
#[derive(Clone, Debug)]
pub struct Requests {
    /// The last reading, and the one before.
    pub reading: PodCpu,
    pub before: PodCpu,
    /// The mean use between them.
    pub used: f64,
    /// Whether they would have used more of the node.
    pub has_backlog: bool,
    /// What the stream has been told, and what the plan says.
    pub told: Option<Grant>,
    pub grant: Option<Grant>,
    /// The seconds since the last sample, and the work in them.
    unsampled: (f64, f64),
}

impl Requests {
    pub fn new(reading: PodCpu) -> Requests {
        let (told, grant) = (None, None);
        Requests { reading, before: reading, used: 0.0, has_backlog: false, told, grant, unsampled: (0.0, 0.0) }
    }

    pub fn read(&mut self, reading: PodCpu, seconds: f64) {
        self.before = std::mem::replace(&mut self.reading, reading);
        // A change of the limit can move work that was counted as done into the future.
        self.reading.used = self.reading.used.max(self.before.used);
        let work = 1000.0 * (self.reading.used - self.before.used).as_secs_f64();
        self.used = work / seconds;
        self.unsampled = (self.unsampled.0 + seconds, self.unsampled.1 + work);
    }

    /// The seconds that requests have waited for the limit and for the node, between the last two readings.
    pub fn waits(&self) -> (f64, f64) {
        let (now, before) = (&self.reading, &self.before);
        ((now.limit_wait - before.limit_wait).as_secs_f64(), (now.node_wait - before.node_wait).as_secs_f64())
    }

    pub fn judge_backlog(&mut self, is_node_saturated: bool) {
        let has_used_up = self.grant.is_some_and(|grant| self.used >= SHARE_USED_UP * grant.share as f64);
        self.has_backlog =
            self.reading.node_backlog >= CLEAR_BACKLOG || is_node_saturated && has_used_up && self.waits().1 > 0.0;
    }

    fn sample(&mut self) -> Option<f64> {
        let (seconds, work) = self.unsampled;
        (seconds >= 1.0).then(|| {
            self.unsampled = (0.0, 0.0);
            work / seconds
        })
    }
}
