//! The effect of startup and liveness probes on a starting container. Follows `doProbe` in upstream's
//! `pkg/kubelet/prober/worker.go`. A probe runs once per period after its initial delay. The liveness and readiness
//! probes do not run until the startup probe has succeeded.
//!
//! # Timing of probes
//!
//! During startup, with or without traffic:
//!
//! - Startup: delays the other probes. The pod becomes Ready on the first success. The container is killed at the
//!   failure threshold.
//! - Liveness: without a startup probe, the container is killed at the failure threshold.
//! - Readiness: the pod becomes Ready on the first success.
//!
//! A probe allows its initial delay plus (failure threshold - 1) periods, and randomly up to one more period. A killed
//! container enters CrashLoopBackOff, which `ekssim check` warns about. Pods that exist when the run begins have
//! already started. Set startup probes and initial delays in a workload's `containers`.

use crate::objects::{Container, Probe};
use sim_kernel::SimDuration;

/// The outcome of a container start. Times are relative to the start of the containers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartOutcome {
    /// The containers have started. Holds the time until all startup probes have succeeded.
    Started(SimDuration),
    /// The kubelet kills the main container. Holds the time until the kill, and the kind of probe that failed
    /// (`startup` or `liveness`).
    Killed(SimDuration, &'static str),
}

/// Returns the outcome of starting `containers`. The main container responds to probes after `responds_after`, and the
/// other containers respond immediately. `phase` (0 to 1) is the fraction of a probe period between the end of the
/// initial delay and the first probe.
pub(super) fn start_outcome(containers: &[Container], responds_after: SimDuration, phase: f64) -> StartOutcome {
    let mut started = SimDuration::ZERO;
    for container in containers {
        let Some((probe, name)) = container.probe_at_start() else { continue };
        let responds_after = if container.is_main { responds_after } else { SimDuration::ZERO };
        let first_probe_after = probe.initial_delay + probe.period.scaled(phase);
        let failures = failed_probe_count(probe, first_probe_after, responds_after);
        if failures >= u64::from(probe.failures.max(1)) {
            return StartOutcome::Killed(probe.start_allowance() + probe.period.scaled(phase), name);
        }
        if container.startup_probe.is_some() {
            started = started.max(first_probe_after + probe.period * failures);
        }
    }
    StartOutcome::Started(started)
}

fn failed_probe_count(probe: &Probe, first_probe_after: SimDuration, responds_after: SimDuration) -> u64 {
    responds_after.as_nanos().saturating_sub(first_probe_after.as_nanos()).div_ceil(probe.period.as_nanos().max(1))
}

impl Container {
    /// Returns the probe that can kill the container while it starts, and its kind: `startup` or `liveness`.
    pub fn probe_at_start(&self) -> Option<(&Probe, &'static str)> {
        let startup = self.startup_probe.as_ref().map(|probe| (probe, "startup"));
        startup.or(self.liveness_probe.as_ref().map(|probe| (probe, "liveness")))
    }
}

impl Probe {
    /// Returns the longest startup time that is guaranteed to keep this probe below its failure threshold. A container
    /// that needs one more probe period to start always reaches the threshold.
    pub fn start_allowance(&self) -> SimDuration {
        self.initial_delay + self.period * u64::from(self.failures.saturating_sub(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn seconds(count: u64) -> SimDuration {
        SimDuration::from_secs(count)
    }

    fn probe(initial_delay: u64, failures: u32) -> Option<Probe> {
        Some(Probe { initial_delay: seconds(initial_delay), period: seconds(10), timeout: seconds(1), failures })
    }

    fn outcome(startup_probe: Option<Probe>, responds_after: u64) -> StartOutcome {
        let main = Container { is_main: true, liveness_probe: probe(20, 3), startup_probe, ..Container::default() };
        start_outcome(&[main], seconds(responds_after), 0.5)
    }

    #[test]
    fn liveness_probe_kills_the_container_at_its_failure_threshold() {
        assert_eq!(outcome(None, 45), StartOutcome::Started(seconds(0)));
        assert_eq!(outcome(None, 46), StartOutcome::Killed(seconds(45), "liveness"));
    }

    #[test]
    fn startup_probe_defers_the_liveness_probe() {
        assert_eq!(outcome(probe(0, 30), 80), StartOutcome::Started(seconds(85)));
        assert_eq!(outcome(probe(0, 6), 80), StartOutcome::Killed(seconds(55), "startup"));
    }
}
