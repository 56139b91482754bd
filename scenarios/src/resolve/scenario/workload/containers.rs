//! Reads a pod's containers, and makes their requests and limits consistent with any totals set for the whole pod.

use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::quantity::{show_cpu, show_memory};
use sim_eks::objects::{Container, Probe};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

fn container_tables(workload: &Fields) -> &[Fields] {
    workload.tables("containers").map_or(&[], Vec::as_slice)
}

fn amount_or_zero(table: Option<&Fields>, key: &str) -> u64 {
    table.and_then(|table| table.count(key)).copied().unwrap_or(0)
}

fn main_container(workload: &Fields) -> Option<&Fields> {
    match container_tables(workload) {
        [only] => Some(only),
        all => all.iter().find(|container| container.flag("main") == Some(&true)),
    }
}

fn sum_over_containers(workload: &Fields, key: &str) -> u64 {
    container_tables(workload).iter().map(|container| amount_or_zero(Some(container), key)).fold(0, u64::saturating_add)
}

/// Computes a pod's request from its containers, like `PodRequests` in k8s.io/component-helpers.
fn pod_request_from_containers(workload: &Fields, key: &str) -> u64 {
    let peak = sum_over_containers(workload, key).max(amount_or_zero(workload.table("init_requests"), key));
    peak.saturating_add(amount_or_zero(workload.table("overhead"), key))
}

/// Returns a pod's `cpu` or `memory` request. A value set on the workload takes precedence over the total of the
/// containers.
pub(super) fn pod_request(workload: &Fields, key: &str) -> Option<u64> {
    if workload.has(key) || container_tables(workload).is_empty() {
        return workload.count(key).copied();
    }
    Some(pod_request_from_containers(workload, key))
}

/// Returns the main container's request. If the workload sets a total for the pod, the main container gets what remains
/// after the other containers and the pod overhead.
fn main_container_request(workload: &Fields, key: &str) -> Option<u64> {
    let request = main_container(workload)?.count(key).copied();
    let total = pod_request(workload, key)?;
    if total == pod_request_from_containers(workload, key) {
        return request;
    }
    let others = sum_over_containers(workload, key) - request.unwrap_or(0);
    let rest = total.saturating_sub(others).saturating_sub(amount_or_zero(workload.table("overhead"), key));
    (request.is_some() || rest > 0).then_some(rest)
}

/// Returns the pod's memory request in MiB, excluding the main container.
fn memory_outside_main_container(workload: &Fields) -> u64 {
    pod_request(workload, "memory").unwrap_or(0).saturating_sub(main_container_request(workload, "memory").unwrap_or(0))
}

/// Returns the memory usage of the whole pod, in MiB, at which the main container is OOM-killed. Every other container
/// is assumed to use exactly its memory request.
pub(super) fn pod_memory_limit(workload: &Fields) -> Option<u64> {
    let main_limit = || {
        Some(main_container(workload)?.count("memory_limit")?.saturating_add(memory_outside_main_container(workload)))
    };
    workload.count("memory_limit").copied().or_else(main_limit)
}

/// Reads the `containers` list of a workload.
pub(in crate::resolve::scenario) fn read_pod_containers(workload: &Fields, errors: &mut Errors) -> Vec<Container> {
    check_container_list(workload, errors);
    let main = main_container(workload);
    let mut read = Vec::new();
    for fields in container_tables(workload) {
        let mut container = read_container(fields, errors);
        if main.is_some_and(|main| std::ptr::eq(main, fields)) {
            container.is_main = true;
            container.milli_cpu = main_container_request(workload, "cpu");
            container.memory_mib = main_container_request(workload, "memory");
            container.milli_cpu_limit = workload.count("cpu_limit").copied().or(container.milli_cpu_limit);
            container.memory_limit_mib =
                pod_memory_limit(workload).map(|limit| limit.saturating_sub(memory_outside_main_container(workload)));
        }
        container.milli_cpu_limit = container.milli_cpu_limit.filter(|limit| *limit > 0);
        check_limits(fields, &container, errors);
        read.push(container);
    }
    read
}

/// Builds a single container for a workload without a `containers` list. Returns `None` if the workload sets no CPU or
/// memory limit.
pub(in crate::resolve::scenario) fn implicit_container_with_limits(workload: &Fields) -> Option<Container> {
    let mut container = Container::default();
    container.name.clone_from(workload.text("name")?);
    container.is_main = true;
    container.milli_cpu = workload.count("cpu").copied();
    container.memory_mib = workload.count("memory").copied();
    container.milli_cpu_limit = workload.count("cpu_limit").copied();
    container.memory_limit_mib = workload.count("memory_limit").copied();
    (container.milli_cpu_limit.is_some() || container.memory_limit_mib.is_some()).then_some(container)
}

fn check_container_list(workload: &Fields, errors: &mut Errors) {
    let all = container_tables(workload);
    if all.is_empty() && !workload.is_invalid("containers") {
        for key in ["init_requests", "overhead"].into_iter().filter(|key| workload.has(key)) {
            errors.add(
                workload.line_of(key),
                workload.key_path(key),
                "requires containers; without them, cpu and memory are the pod's totals",
            );
        }
    }
    let mains = all.iter().filter(|container| container.flag("main") == Some(&true)).count();
    if all.len() > 1 && mains != 1 {
        let problem = format!("expected exactly one container with main = true, found {mains}");
        errors.add(workload.line_of("containers"), workload.key_path("containers"), problem);
    }
    for (index, fields) in all.iter().enumerate() {
        let Some(name) = fields.text("name") else { continue };
        if all[..index].iter().any(|other| other.text("name") == Some(name)) {
            errors.add(
                fields.line_of("name"),
                fields.key_path("name"),
                format!("duplicate container {}", quoted(name)),
            );
        }
    }
}

fn check_limits(fields: &Fields, container: &Container, errors: &mut Errors) {
    let mut check = |key: &str, request: Option<u64>, limit: Option<u64>, show: fn(u64) -> String| {
        if let Some((request, limit)) = request.zip(limit).filter(|(request, limit)| request > limit) {
            let problem = format!("{} is less than the container's request ({})", show(limit), show(request));
            errors.add(fields.line_of(key), fields.key_path(key), problem);
        }
    };
    check("cpu_limit", container.milli_cpu, container.milli_cpu_limit, show_cpu);
    check("memory_limit", container.memory_mib, container.memory_limit_mib, show_memory);
}

fn read_container(fields: &Fields, errors: &mut Errors) -> Container {
    let mut container = Container::default();
    container.name = fields.text("name").cloned().unwrap_or_default();
    container.milli_cpu_limit = fields.count("cpu_limit").copied();
    container.memory_limit_mib = fields.count("memory_limit").copied();
    container.milli_cpu = fields.count("cpu").copied();
    container.memory_mib = fields.count("memory").copied();
    container.startup_probe = read_probe(fields, "startup_probe", errors);
    container.liveness_probe = read_probe(fields, "liveness_probe", errors);
    container.readiness_probe = read_probe(fields, "readiness_probe", errors);
    container
}

fn read_probe(container: &Fields, key: &str, errors: &mut Errors) -> Option<Probe> {
    let fields = container.table(key)?;
    for key in ["period", "timeout"] {
        if let Some(short) = fields.duration(key).filter(|time| **time < SimDuration::from_secs(1)) {
            let problem = format!("expected at least 1s, found {}", show_duration(*short));
            errors.add(fields.line_of(key), fields.key_path(key), problem);
        }
    }
    let mut probe = Probe::default();
    probe.initial_delay = *fields.duration("initial_delay")?;
    probe.period = *fields.duration("period")?;
    probe.timeout = *fields.duration("timeout")?;
    probe.failures = *fields.count("failures")? as u32;
    Some(probe)
}
