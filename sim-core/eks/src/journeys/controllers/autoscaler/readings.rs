//! The samples that metrics-server has of a workload's pods, sorted as `groupPods` does in upstream's
//! pkg/controller/podautoscaler/replica_calculator.go.

use crate::ids::{DeploymentId, PodId};
use crate::objects::{CPU_INITIALIZATION_PERIOD, MetricResource};
use crate::stations::services::autoscaler::{PodGroups, Readings};
use crate::stations::services::load::last_scrape;
use crate::stations::services::pod::{Containers, Pod};
use crate::world::World;
use sim_kernel::{Purpose, SimDuration, SimTime};

const SCRAPE: Purpose = Purpose::new("autoscaler/scrape");

impl World {
    /// The samples of the last scrape, for the resources that the workload's autoscaler follows.
    pub(super) fn autoscaler_readings(&self, now: SimTime, workload: DeploymentId) -> Readings {
        let period = self.plan.parameters.hpa.metrics_period;
        let phase = period.scaled(self.key.draw(SCRAPE, 0, 0).uniform());
        let scrape = last_scrape(now, period, phase);
        let autoscaler = &self.cluster.autoscalers[workload.index()];
        let mut readings = Readings::default();
        if autoscaler.follows(MetricResource::Cpu) {
            let load = self.cluster.loads[workload.index()].known(now, period, phase);
            readings.cpu = self.cpu_samples(now, workload, scrape, load);
        }
        if autoscaler.follows(MetricResource::Memory) {
            let sidecars = self.plan.containers_of(workload.index()).iter().filter(|container| !container.is_main);
            readings.sidecar_memory = sidecars.filter_map(|container| container.memory_mib).sum();
            readings.memory = self.memory_samples(workload, scrape);
        }
        readings
    }

    /// The pods of a workload that are neither terminating nor failed.
    fn scaled_pods(&self, workload: DeploymentId) -> impl Iterator<Item = (PodId, &Pod)> {
        let sets = self.cluster.deployments[workload.index()].sets().iter();
        let ids = sets.flat_map(|set| self.cluster.replica_sets[set.index()].pods());
        ids.map(|id| (*id, &self.cluster.pods[id.index()])).filter(|(_, pod)| pod.is_active() && !pod.has_failed)
    }

    /// The number of a workload's pods if all of them serve, have done so for a whole sample, and no fault acts on pods.
    /// Every sample counts then, so most syncs need not visit the pods.
    fn steady_pods(&self, workload: DeploymentId, scrape: SimTime) -> Option<u32> {
        let changed = self.cluster.autoscalers[workload.index()].last_readiness_change;
        let is_recent = changed.is_some_and(|at| scrape < at + self.plan.parameters.hpa.metrics_period);
        if is_recent || self.faults.touch_pods() {
            return None;
        }
        let deployment = &self.cluster.deployments[workload.index()];
        let (mut replicas, mut ready) = (0, 0);
        for set in deployment.sets() {
            let status = self.cluster.replica_sets[set.index()].has();
            (replicas, ready) = (replicas + status.replicas, ready + status.ready);
        }
        (ready > 0 && ready == replicas && ready == deployment.serving).then_some(ready)
    }

    /// A pod uses CPU for its requests, for stress, and for an equal share of the rest of the workload's `load`.
    fn cpu_samples(&self, now: SimTime, workload: DeploymentId, scrape: SimTime, load: Option<u64>) -> PodGroups {
        let traffic = self.serving.as_deref().and_then(|serving| Some((serving, serving.server_of(workload)?)));
        let load = match traffic {
            Some((_, server)) => {
                load.unwrap_or(0).saturating_sub(self.plan.traffic.servers[server].replaces_load_milli)
            }
            None if load.is_none() => return PodGroups::default(),
            None => load.unwrap_or(0),
        };
        if traffic.is_none()
            && let Some(measured) = self.steady_pods(workload, scrape)
        {
            return PodGroups { measured, usage: load, ..PodGroups::default() };
        }
        let shares_load = |pod: &Pod| pod.is_ready() && ran_at(pod, scrape) && pod.ready_since <= Some(scrape);
        let sharing = self.scaled_pods(workload).filter(|(_, pod)| shares_load(pod)).count() as u64;
        let (mut groups, mut shares) = (PodGroups::default(), 0..);
        for (id, pod) in self.scaled_pods(workload) {
            let own = match traffic {
                _ if pod.containers() == Containers::Started => Some((scrape, 0)),
                Some((serving, _)) => serving.pods.get(&id).and_then(|known| known.cpu_sample),
                None => Some((scrape, self.cpu_of_stress(id, scrape, 0))),
            };
            let own = own.filter(|(at, _)| ran_at(pod, *at) || pod.containers() == Containers::Started);
            // The first pods take the remainder, so that the shares add up to the load.
            let share = if shares_load(pod) { shares.next() } else { None };
            let share = share.map_or(0, |place| load / sharing + u64::from(place < load % sharing));
            let window = self.plan.parameters.hpa.metrics_period;
            if pod.is_pending() || own.is_some_and(|(at, _)| is_initializing(pod, now, at, window)) {
                groups.unready += 1;
            } else {
                groups.add(own.map(|(_, used)| used.saturating_add(share)));
            }
        }
        groups
    }

    /// Readiness does not matter for memory.
    fn memory_samples(&self, workload: DeploymentId, scrape: SimTime) -> PodGroups {
        let planned = &self.plan.deployments[workload.index()];
        let usual = planned.control.memory.used_mib.unwrap_or(planned.requests.memory_mib);
        let mut groups = PodGroups::default();
        for (id, pod) in self.scaled_pods(workload) {
            if pod.is_pending() {
                groups.unready += 1;
                continue;
            }
            let own = self.cluster.memory.usage_of(id).map_or(usual, |usage| usage.at(scrape) >> 20);
            let used = own.saturating_add(self.stress_in(id, scrape).memory_mib);
            groups.add((ran_at(pod, scrape) || pod.containers() == Containers::Started).then_some(used));
        }
        groups
    }
}

/// Whether a pod's containers run, and already did at a scrape. Those on a dead node do not.
fn ran_at(pod: &Pod, scrape: SimTime) -> bool {
    pod.containers() == Containers::Running && pod.way.runs <= scrape
}

/// Whether a CPU sample may show a start instead of load. An older pod counts although it is unready, unless it has never
/// been ready: otherwise overload, which fails readiness probes, would hide itself.
fn is_initializing(pod: &Pod, now: SimTime, scrape: SimTime, window: SimDuration) -> bool {
    if pod.way.bound == SimTime::ZERO {
        return false; // it started long before the run
    }
    if now < pod.way.bound + CPU_INITIALIZATION_PERIOD {
        return !pod.is_ready() || pod.ready_since.is_some_and(|since| scrape < since + window);
    }
    !pod.is_ready() && pod.ready_since.is_none()
}
