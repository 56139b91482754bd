//! The timing of a pod's start: its phases, and when the pod becomes ready or is killed for failing a probe.

use super::cpu::consumer::Probers;
use super::cpu::profile::CpuProfile;
use super::startup_probes::{StartOutcome, start_outcome};
use crate::engine::cluster::pod::Pod;
use crate::engine::traffic::state::Prober;
use crate::model::Model;
use crate::plan::Readiness;
use crate::spec::Spec;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const STARTUP_DURATIONS_STREAM: StreamId = StreamId::new("pod/start");
const STARTUP_PROBE_PHASE_STREAM: StreamId = StreamId::new("pod/start-probe-phase");
const PERIODIC_PROBE_PHASE_STREAM: StreamId = StreamId::new("cpu/probe-phase");

/// The durations of the phases of a pod start.
pub(crate) struct StartupDurations {
    pub(super) sandbox_creation: SimDuration,
    /// The registry's response time for the first image, if it is pulled.
    pub(super) registry_latency: SimDuration,
    /// The time to create and start the main container.
    pub(super) container_start: SimDuration,
    /// The time from the container's start to its first successful readiness probe.
    pub(super) time_to_ready: SimDuration,
}

/// The timing of one start of a pod's containers. The methods return the same random values on every call, until the
/// containers restart.
#[derive(Clone, Copy)]
pub(crate) struct PodStartup<'a> {
    pub model: &'a Model,
    pub key: RunKey,
    pub pod: &'a Pod,
}

impl PodStartup<'_> {
    /// Draws the durations of a pod start, excluding image downloads.
    pub(super) fn draw_durations(&self) -> StartupDurations {
        let mut draw = self.key.draw(STARTUP_DURATIONS_STREAM, self.pod.entity(), u64::from(self.pod.generation()));
        let parameters = &self.model.parameters.pod;
        let sandbox = parameters.sandbox_time.duration(&mut draw);
        let registry = self.model.parameters.image.request_time.duration(&mut draw);
        let start = parameters.start_time.duration(&mut draw);
        let default_delay = parameters.readiness_delay.duration(&mut draw);
        let readiness = self.model.pod_start(self.pod.deployment).readiness;
        StartupDurations {
            sandbox_creation: sandbox,
            registry_latency: registry,
            container_start: start,
            time_to_ready: match readiness {
                Some(readiness) if self.is_ready_prematurely() => readiness.answers_after,
                Some(readiness) => readiness.passes_after(),
                None => default_delay,
            },
        }
    }

    /// Returns the duration from the start of the containers until they become ready or are killed by a probe.
    ///
    /// `readiness` is the duration after which the readiness probe would first succeed without a startup probe. If
    /// there is a startup probe, the kubelet runs the readiness probe as soon as the startup probe succeeds. `delay` is
    /// the time that the start loses to a CPU shortage.
    pub(super) fn time_until_ready_or_killed(&self, readiness: SimDuration, delay: SimDuration) -> SimDuration {
        match (self.outcome(delay), self.readiness_settings_with_delay(delay)) {
            (StartOutcome::Killed(after, _), _) => after,
            (StartOutcome::Started(after), Some(probe)) if after >= probe.initial_delay.max(probe.answers_after) => {
                after
            }
            (StartOutcome::Started(after), _) => after.max(readiness),
        }
    }

    /// Returns whether the kubelet finds the pod Ready while its application is still starting, because it has no probe
    /// (`UpdatePodStatus` in upstream's `prober_manager.go`).
    pub(crate) fn is_ready_prematurely(&self) -> bool {
        Spec::of(self.model).workload(self.pod.deployment.index()).premature_readiness().is_some()
    }

    /// Returns the pod's readiness settings, with `delay` added to the application's startup time.
    pub(super) fn readiness_settings_with_delay(&self, delay: SimDuration) -> Option<Readiness> {
        let probe = self.model.pod_start(self.pod.deployment).readiness?;
        Some(Readiness { answers_after: probe.answers_after + delay, ..probe })
    }

    /// Returns how much of the liveness probe's initial delay remains when a new container becomes ready.
    pub(crate) fn remaining_liveness_initial_delay(&self) -> SimDuration {
        if self.pod.generation() == 0 {
            return SimDuration::ZERO; // The container started before the run, so the delay is over.
        }
        let main = self.model.containers_of(self.pod.deployment.index()).iter().find(|container| container.is_main);
        let Some(probe) = main.and_then(|main| main.liveness_probe.as_ref()) else { return SimDuration::ZERO };
        let time_to_ready = self.time_until_ready_or_killed(self.draw_durations().time_to_ready, SimDuration::ZERO);
        SimDuration::from_nanos(probe.initial_delay.as_nanos().saturating_sub(time_to_ready.as_nanos()))
    }

    /// Returns the outcome of the start: the containers either come up or are killed by a failing probe. `delay` is the
    /// time that the start loses to a CPU shortage. An application without a configured startup time responds to probes
    /// immediately.
    pub(super) fn outcome(&self, delay: SimDuration) -> StartOutcome {
        let readiness = self.readiness_settings_with_delay(delay);
        let responds_after = readiness.map_or(SimDuration::ZERO, |readiness| readiness.answers_after);
        let phase =
            self.key.draw(STARTUP_PROBE_PHASE_STREAM, self.pod.entity(), u64::from(self.pod.generation())).uniform();
        start_outcome(self.model.containers_of(self.pod.deployment.index()), responds_after, phase)
    }

    /// Creates the readiness and liveness probers for a running container whose workload has no simulated traffic.
    pub(super) fn create_probers(&self, now: SimTime, profile: &CpuProfile) -> Option<Probers> {
        profile.readiness_probe.or(profile.liveness_probe)?;

        let mut draw = self.key.draw(PERIODIC_PROBE_PHASE_STREAM, self.pod.entity(), u64::from(self.pod.generation()));
        Some(Probers {
            readiness: Prober::with_phase(now, profile.readiness_probe, draw.uniform()),
            liveness: Prober::with_phase(
                now + self.remaining_liveness_initial_delay(),
                profile.liveness_probe,
                draw.uniform(),
            ),
        })
    }
}
