//! The CPU that pods use besides their requests, the probes that wait behind a `load`, and the ceilings of instances.

use super::WorkloadTable;
use crate::scenario::fields::{Errors, Fields};
use crate::scenario::traffic::values::{HOUR, SECOND};
use crate::scenario::workload::containers::limited_container;
use sim_eks::Model;
use sim_eks::objects::{Container, CpuUse, InstanceLimits, Workload};
use sim_eks::plan::Change;
use sim_eks::plan::traffic::Probe;

/// Runs after the containers are resolved.
pub(super) fn resolve(file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    for table in workloads {
        let uses = cpu_use(table, model, errors);
        if uses != CpuUse::default() {
            model.objects.cpu.workloads.extend(table.full_names.iter().map(|name| (name.clone(), uses.clone())));
        }
    }
    if file.has("traffic") || model.uses_cpu() {
        workloads.iter().for_each(|table| keep_cpu_limit(table, model));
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

/// A plan has no CPU limit without traffic, and no QoS class, so a workload with a limit needs its container.
fn keep_cpu_limit(table: &WorkloadTable<'_>, model: &mut Model) {
    let has_limit = |container: &Container| container.milli_cpu_limit.is_some_and(|limit| limit > 0);
    let Some(container) = limited_container(table.fields).filter(has_limit) else { return };
    table.update(model, |workload| {
        if workload.template.containers.is_empty() {
            workload.template.containers.push(container.clone());
        }
    });
}

/// Removes the container of a server where the plan says the same, so that such a scenario still loads as a `Plan` alone.
/// Runs after the traffic is resolved.
pub(in crate::scenario) fn drop_redundant_containers(model: &mut Model) {
    for server in model.plan.traffic.servers.iter().filter(|server| server.cpu_limit_milli.is_some()) {
        let (planned, mut plain) = (&model.plan.deployments[server.deployment], Container::default());
        (plain.name, plain.is_main, plain.milli_cpu_limit) = (planned.name.clone(), true, server.cpu_limit_milli);
        (plain.milli_cpu, plain.memory_mib) = (Some(planned.requests.milli_cpu), Some(planned.requests.memory_mib));
        let name = model.plan.workload_full_name(server.deployment);
        let Some(workload) = model.objects.workloads.get(&name) else { continue };
        let mut redundant = Workload::default();
        (redundant.source, redundant.template.containers) = (workload.source.clone(), vec![plain]);
        // Without requests, the limit alone makes the pod Burstable.
        if *workload == redundant && planned.requests.milli_cpu > 0 {
            model.objects.workloads.remove(&name);
        }
    }
}

fn cpu_use(table: &WorkloadTable<'_>, model: &Model, errors: &mut Errors) -> CpuUse {
    let (fields, mut uses) = (table.fields, CpuUse::default());
    let containers = fields.tables("containers").map_or(&[][..], |all| &all[..]);
    for container in containers {
        let (Some(name), Some(&used)) = (container.text("name"), container.count("cpu_use")) else { continue };
        if containers.len() == 1 || container.flag("main") == Some(&true) {
            uses.main_milli = used;
        } else if used > 0 {
            uses.sidecar_milli.insert(name.clone(), used);
        }
    }
    uses.main_milli = fields.count("cpu_use").copied().unwrap_or(uses.main_milli);
    let Some(index) = table.deployment_index(model).filter(|_| table.list == "deployments") else { return uses };
    uses.startup = fields.duration("startup_cpu").copied();
    if uses.startup.is_some_and(|work| work > HOUR) {
        errors.add(fields.line_of("startup_cpu"), fields.field("startup_cpu"), "expected at most 1h");
    }
    let changes_load =
        |change: &Change| matches!(change, Change::ChangeLoad { deployment, .. } if *deployment == index);
    if fields.has("load") || model.steps.iter().any(|step| changes_load(&step.change)) {
        (uses.readiness_probe, uses.liveness_probe) =
            (probe(fields, "readiness_probe"), probe(fields, "liveness_probe"));
    }
    uses
}

fn probe(workload: &Fields, key: &str) -> Option<Probe> {
    let fields = workload.table(key)?;
    let [period, timeout] =
        ["period", "timeout"].map(|key| fields.duration(key).map(|time| (*time).clamp(SECOND, HOUR)));
    Some(Probe { period: period?, timeout: timeout?, failures: *fields.count("failures")? as u32 })
}
