//! Reads the CPU settings of pods and instances.
//!
//! For pods, these are the constant background usage and the probes that CPU load can delay. For instances, these are
//! the CPU credit mode and the network bandwidth.

use super::WorkloadTable;
use crate::resolve::scenario::traffic::values::{HOUR, SECOND};
use crate::resolve::scenario::workload::containers::implicit_container_with_limits;
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{Container, CpuUse, InstanceLimits};
use sim_eks::plan::Change;
use sim_eks::plan::traffic::Probe;

/// Adds the CPU usage of workloads, and the CPU credit mode and bandwidth of instances, to the model. The containers
/// must already be in the model.
pub(super) fn resolve(file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    for table in workloads {
        let usage = read_cpu_usage(table, model, errors);
        if usage != CpuUse::default() {
            model.objects.cpu.workloads.extend(table.full_names.iter().map(|name| (name.clone(), usage.clone())));
        }
    }
    let groups = file.table("cluster").and_then(|cluster| cluster.tables("node_groups"));
    for fields in groups.into_iter().chain(file.tables("node_pools")).flatten() {
        let mut limits = InstanceLimits::default();
        limits.has_unlimited_credits = fields.text("cpu_credits").map(|mode| mode == "unlimited");
        limits.network_mbps = fields.count("network_mbps").copied();
        if let Some(name) = fields.text("name").filter(|_| limits != InstanceLimits::default()) {
            model.objects.cpu.node_groups.insert(name.clone(), limits);
        }
    }
}

/// Stores a workload's container in `model.objects` if the container has a CPU limit.
///
/// `Plan` holds CPU limits only for workloads that serve traffic, so the other limits must be stored here. The limits
/// are also needed to derive the pod's QoS class, which `Plan` does not hold.
pub(super) fn store_cpu_limit(table: &WorkloadTable<'_>, model: &mut Model) {
    let has_limit = |container: &Container| container.milli_cpu_limit.is_some_and(|limit| limit > 0);
    let Some(container) = implicit_container_with_limits(table.fields).filter(has_limit) else { return };
    let index = table.deployment_index.filter(|_| table.list_key == "deployments");
    let is_server = model.traffic.servers.iter().any(|server| Some(server.deployment) == index);
    let is_burstable_by_requests = container.memory_limit_mib.is_none() && container.milli_cpu > Some(0);
    if is_server && is_burstable_by_requests {
        return;
    }
    table.update_workloads(model, |workload| {
        if workload.template.containers.is_empty() {
            workload.template.containers.push(container.clone());
        }
    });
}

fn read_cpu_usage(table: &WorkloadTable<'_>, model: &Model, errors: &mut Errors) -> CpuUse {
    let (fields, mut usage) = (table.fields, CpuUse::default());
    let containers = fields.tables("containers").map_or(&[][..], |all| &all[..]);
    for container in containers {
        let (Some(name), Some(&used)) = (container.text("name"), container.count("cpu_use")) else { continue };
        if containers.len() == 1 || container.flag("main") == Some(&true) {
            usage.main_milli = used;
        } else if used > 0 {
            usage.sidecar_milli.insert(name.clone(), used);
        }
    }
    usage.main_milli = fields.count("cpu_use").copied().unwrap_or(usage.main_milli);
    let Some(index) = table.deployment_index.filter(|_| table.list_key == "deployments") else { return usage };
    usage.startup = fields.duration("startup_cpu").copied();
    if usage.startup.is_some_and(|work| work > HOUR) {
        errors.add(fields.line_of("startup_cpu"), fields.key_path("startup_cpu"), "expected at most 1h");
    }
    let changes_load =
        |change: &Change| matches!(change, Change::ChangeLoad { deployment, .. } if *deployment == index);
    if fields.has("load") || model.steps.iter().any(|step| changes_load(&step.change)) {
        (usage.readiness_probe, usage.liveness_probe) =
            (read_probe(fields, "readiness_probe"), read_probe(fields, "liveness_probe"));
    }
    usage
}

fn read_probe(workload: &Fields, key: &str) -> Option<Probe> {
    let fields = workload.table(key)?;
    let [period, timeout] =
        ["period", "timeout"].map(|key| fields.duration(key).map(|time| (*time).clamp(SECOND, HOUR)));
    Some(Probe { period: period?, timeout: timeout?, failures: *fields.count("failures")? as u32 })
}
