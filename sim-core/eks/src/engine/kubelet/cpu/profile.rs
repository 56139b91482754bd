//! The CPU settings that all pods of a workload share.

use crate::ids::WorkloadId;
use crate::model::Model;
use crate::objects::{Container, CpuUse, STARTUP_MILLI_CPU};
use crate::plan::traffic::Probe;
use crate::quantity::Resources;
use crate::spec::Spec;
use sim_kernel::SimDuration;

/// A pod's quality of service class, which determines the parent of the pod's cgroup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QosClass {
    Guaranteed,
    Burstable,
    BestEffort,
}

#[derive(Clone, Debug)]
pub struct CpuProfile {
    pub(super) qos: QosClass,
    /// The CPU request of the whole pod, in millicores. `main_container_cpu_request` is the CPU request of the main
    /// container alone.
    pub pod_cpu_request: u64,
    pub(super) main_container_cpu_request: u64,
    /// The CPU limit of the main container, in millicores.
    pub main_container_cpu_limit: Option<u64>,
    /// The millicores that the main container uses regardless of load (`cpu_use`).
    pub(super) constant_usage: f64,
    /// The total CPU usage of the sidecar containers in millicores, each capped by its limit.
    pub(super) sidecar_usage: f64,
    /// The total CPU request of the sidecar containers that have a configured usage, in millicores.
    pub(super) sidecar_cpu_requests: u64,
    pub(super) server: Option<ServerProfile>,
    pub(super) has_configured_load: bool,
    /// `None` if the application starts without using CPU.
    pub(super) startup: Option<StartupProfile>,
    /// The readiness probe. Like `liveness_probe`, it is `None` for a workload with traffic, because the traffic
    /// simulation runs that workload's probes.
    pub(in crate::engine::kubelet) readiness_probe: Option<Probe>,
    pub(in crate::engine::kubelet) liveness_probe: Option<Probe>,
}

/// The CPU that an application needs to start.
#[derive(Clone, Copy, Debug)]
pub(super) struct StartupProfile {
    /// The startup time if the application gets `milli_cpu` throughout.
    pub(super) duration: SimDuration,
    pub(super) milli_cpu: f64,
}

/// The CPU settings of a workload that serves application requests.
#[derive(Clone, Copy, Debug)]
pub struct ServerProfile {
    /// The maximum CPU demand in millicores: one core per worker.
    pub(super) max_demand: f64,
    /// The bytes of a request and its response together.
    pub(super) bytes_per_request: f64,
    /// The millicores of the workload's configured CPU `load` that come from serving requests. The traffic simulation
    /// already accounts for those requests, so this amount is subtracted from the `load`.
    pub(super) load_replaced_by_traffic: u64,
}

impl CpuProfile {
    pub(in crate::engine::kubelet) fn for_workload(model: &Model, workload: usize, has_load: bool) -> CpuProfile {
        let owner = Spec::of(model).workload(workload).pod_owner();
        let (requests, containers, default_usage) = (owner.resource_requests(), owner.containers(), CpuUse::default());
        let usage_of = |workload: usize| model.objects.cpu.workloads.get(&model.workload_full_name(workload));
        let usage = usage_of(workload).or_else(|| usage_of(owner.index())).unwrap_or(&default_usage);
        let main = containers.iter().find(|container| container.is_main);
        let server = model.traffic.servers.iter().rfind(|server| server.deployment == workload);
        let limit = server.and_then(|server| server.cpu_limit_milli).or(main.and_then(|main| main.milli_cpu_limit));
        let limit = limit.filter(|limit| *limit > 0);
        let (mut sidecars, mut sidecar_requests) = (0.0, 0);
        for container in containers.iter().filter(|container| !container.is_main) {
            let Some(used) = usage.sidecar_milli.get(&container.name) else { continue };
            sidecars += container.milli_cpu_limit.map_or(*used, |limit| limit.min(*used)) as f64;
            sidecar_requests += container.milli_cpu.unwrap_or(0);
        }
        let defaults = &model.parameters.server;
        let readiness = model.pod_start(WorkloadId(workload as u32)).readiness;
        let startup_time = readiness.map(|probe| probe.answers_after).filter(|time| *time > SimDuration::ZERO);
        // If the workload sets no `startup_cpu`, assume that its configured startup time was measured under the
        // container's CPU limit. The limit alone then does not slow the startup.
        let startup_rate = |duration: SimDuration| match usage.startup {
            Some(work) => 1000.0 * work.as_secs_f64() / duration.as_secs_f64(),
            None => STARTUP_MILLI_CPU.min(limit.unwrap_or(u64::MAX)) as f64,
        };
        CpuProfile {
            qos: qos_class(containers, requests),
            pod_cpu_request: requests.milli_cpu,
            main_container_cpu_request: main.map_or(requests.milli_cpu, |main| main.milli_cpu.unwrap_or(0)),
            main_container_cpu_limit: limit,
            constant_usage: usage.main_milli as f64,
            sidecar_usage: sidecars,
            sidecar_cpu_requests: sidecar_requests,
            server: server.map(|server| ServerProfile {
                max_demand: 1000.0 * server.workers.map_or(defaults.workers as f64, f64::from),
                bytes_per_request: server.bytes.map_or(defaults.request_bytes as f64, f64::from),
                load_replaced_by_traffic: server.replaces_load_milli,
            }),
            has_configured_load: has_load,
            startup: startup_time
                .map(|duration| StartupProfile { duration, milli_cpu: startup_rate(duration) })
                .filter(|startup| startup.milli_cpu > 0.0),
            readiness_probe: if server.is_none() { usage.readiness_probe } else { None },
            liveness_probe: if server.is_none() { usage.liveness_probe } else { None },
        }
    }

    /// Returns whether any CPU usage is configured for the workload's running pods.
    pub fn uses_cpu(&self) -> bool {
        self.server.is_some() || self.has_configured_load || self.constant_usage > 0.0 || self.sidecar_usage > 0.0
    }

    pub(super) fn limit_or_infinity(&self) -> f64 {
        self.main_container_cpu_limit.map_or(f64::INFINITY, |limit| limit as f64)
    }
}

/// Returns a pod's QoS class. Follows `ComputePodQOS` in upstream's `pkg/apis/core/v1/helper/qos`. A container's
/// resource request defaults to its limit.
fn qos_class(containers: &[Container], requests: Resources) -> QosClass {
    let request_equals_limit = |request: Option<u64>, limit: Option<u64>| limit.is_some() && request.or(limit) == limit;
    let is_guaranteed = |container: &Container| {
        request_equals_limit(container.milli_cpu, container.milli_cpu_limit)
            && request_equals_limit(container.memory_mib, container.memory_limit_mib)
    };
    let has_limit = |container: &Container| container.milli_cpu_limit.or(container.memory_limit_mib).is_some();
    if !containers.is_empty() && containers.iter().all(is_guaranteed) {
        QosClass::Guaranteed
    } else if requests == Resources::default() && !containers.iter().any(has_limit) {
        QosClass::BestEffort
    } else {
        QosClass::Burstable
    }
}
