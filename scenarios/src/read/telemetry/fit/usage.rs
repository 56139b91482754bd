//! Writes each workload's measured CPU usage, memory usage and startup time to the scenario.

use super::Findings;
use super::cpu::CpuFit;
use super::format::{bytes_to_mib, format_cores, format_memory, format_seconds, name_list};
use super::inventory::{
    DAEMON_SETS, DEFAULT_NAMESPACE, DEPLOYMENTS, Inventory, Workload, WorkloadId, integer_value, is_flag_set, list_mut,
};
use super::name_matching::{NameMatcher, sanitize_name, unique_name};
use crate::known::library::ADD_ON_NAMESPACES;
use crate::read::telemetry::metrics::{Metrics, NamespacedName, Usage};
use crate::tables::table_builder::Table;
use crate::tables::tree::Item;
use crate::text::quantity::show_memory;
use sim_eks::Parameters;
use sim_eks::objects::DiagnosticKind;
use sim_eks::quantity::parse_duration;
use sim_kernel::{CompactSort, SortedMap};

/// The maximum replica count in a scenario.
const REPLICAS_MAX: f64 = 100_000.0;
/// The factor by which a manifest's replica count and the measured pod count may differ without a warning.
const REPLICA_MISMATCH_FACTOR: f64 = 1.25;
/// Kubernetes' defaults of `periodSeconds` and `failureThreshold`.
const PROBE_PERIOD_SECONDS: f64 = 10.0;
const PROBE_FAILURE_THRESHOLD: u64 = 3;

pub(super) type UsageByWorkload<'m> = SortedMap<WorkloadId, &'m Usage>;

/// Adds a workload for each measured application that has no manifest. The workload's resource requests are set to its
/// measured usage.
pub(super) fn add_workloads_without_manifests(
    metrics: &Metrics,
    matcher: &NameMatcher,
    inventory: &mut Inventory,
    findings: &mut Findings,
) {
    let line = inventory.editor.source_position;
    let is_missing =
        |name: &&NamespacedName| !is_cluster_add_on(name) && matcher.find_workload(name, inventory, findings).is_none();
    for name in metrics.workloads.keys().filter(is_missing).collect::<Vec<_>>() {
        let (usage, mut table) = (&metrics.workloads[name], inventory.editor.new_table());
        let namespace = name.namespace.as_deref().filter(|namespace| *namespace != DEFAULT_NAMESPACE);
        let list = match usage.kind.as_deref() {
            Some("Job" | "CronJob") => continue,
            Some("DaemonSet") => DAEMON_SETS,
            _ => DEPLOYMENTS,
        };
        let is_taken = |candidate: &str| list == DAEMON_SETS && !inventory.workloads_named(candidate).is_empty();
        let candidate = if is_valid_name(&name.name) { name.name.clone() } else { sanitize_name(&name.name) };
        table.set_text("name", line, unique_name(&candidate, is_taken));
        if list == DEPLOYMENTS {
            namespace.into_iter().for_each(|namespace| _ = table.set_text("namespace", line, namespace));
            table.set_integer("replicas", line, rounded_pod_count(usage).unwrap_or(1));
        }
        if usage.kind.as_deref() == Some("StatefulSet") {
            table.set_text("kind", line, "StatefulSet");
        }
        if let Some(cores) = &usage.cpu_cores {
            table.set_text("cpu", line, format_cores((cores.mean / mean_pods(usage).unwrap_or(1.0)).max(1e-3)));
        }
        if let Some(bytes) = &usage.pod_memory_bytes {
            table.set_text("memory", line, format_memory(bytes.peak));
        }
        inventory.add_workload(list, table.into(), true);
    }
}

fn is_valid_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || b"-.".contains(&it))
}

fn is_cluster_add_on(name: &NamespacedName) -> bool {
    name.namespace.as_deref().is_some_and(|namespace| ADD_ON_NAMESPACES.contains(&namespace))
}

/// Matches the measured resource usage with the workloads. Reports workloads without measurements, and measurements
/// without a workload.
pub(super) fn match_usage_to_workloads<'m>(
    metrics: &'m Metrics,
    matcher: &NameMatcher,
    inventory: &Inventory,
    findings: &mut Findings,
) -> UsageByWorkload<'m> {
    let (mut usages, mut missing) = (UsageByWorkload::new(), [Vec::new(), Vec::new()]);
    for (name, usage) in &metrics.workloads {
        match matcher.find_workload(name, inventory, findings).filter(|index| !usages.contains_key(index)) {
            Some(index) => _ = usages.insert(index, usage),
            None => missing[usize::from(is_cluster_add_on(name))]
                .push((usage.cpu_cores.as_ref().map_or(0.0, |it| it.mean), name)),
        }
    }
    let [applications, add_ons] = missing.map(|mut missing| {
        missing.compact_sort_by(|one, other| other.0.total_cmp(&one.0));
        let cores = format_cores(missing.iter().map(|(cores, _)| cores).sum());
        let listed = name_list(&Vec::from_iter(missing.iter().map(|(_, name)| name.to_string())));
        (!missing.is_empty())
            .then(|| format!("no workload in your files matches {listed}, so {cores} of measured CPU is not simulated"))
    });
    let is_running =
        |workload: &Workload| workload.list_key == DEPLOYMENTS && !workload.is_dropped && workload.replicas() > 0;
    let others =
        inventory.workloads.iter().enumerate().filter(|(index, it)| is_running(it) && !usages.contains_key(index));
    let others: Vec<&str> = others.map(|(_, workload)| workload.name.as_str()).collect();
    if !others.is_empty() && !usages.is_empty() {
        findings
            .note_assumption("measured", format!("the metrics have no CPU or memory usage of {}", name_list(&others)));
    }
    applications.into_iter().for_each(|text| findings.warn(DiagnosticKind::Assumption, "measured", text));
    add_ons.into_iter().for_each(|text| findings.note_assumption("measured", text));
    usages
}

fn mean_pods(usage: &Usage) -> Option<f64> {
    usage.pods.as_ref().map(|pods| pods.mean).filter(|pods| *pods > 0.0)
}

pub(super) fn rounded_pod_count(usage: &Usage) -> Option<u64> {
    mean_pods(usage).map(|pods| pods.round().clamp(1.0, REPLICAS_MAX) as u64)
}

/// Returns the index and the measured CPU usage of each container except the main one. The usage is in cores, summed
/// over all pods.
pub(super) fn sidecar_cpu_cores<'w>(
    workload: &'w Workload,
    usage: &'w Usage,
) -> impl Iterator<Item = (usize, f64)> + 'w {
    let containers = workload.table.list("containers").filter(|all| all.len() > 1).unwrap_or_default();
    let others = containers.iter().enumerate().filter(|(_, container)| !is_flag_set(container, "main"));
    others.filter_map(|(index, container)| Some((index, *usage.container_cpu_cores.get(container.text("name")?)?)))
}

/// Writes the measured CPU usage, memory usage, replicas and startup time to a workload's table. `cpu_fit` splits the
/// CPU usage into a per-request part and a baseline. It is `None` if the workload gets no simulated requests.
pub(super) fn write_workload_usage(
    index: WorkloadId,
    usage: &Usage,
    cpu_fit: Option<CpuFit>,
    inventory: &mut Inventory,
    findings: &mut Findings,
) {
    let Inventory { workloads, editor, .. } = inventory;
    let (workload, line, mut table) = (&mut workloads[index], editor.source_position, editor.new_table());
    let pods = mean_pods(usage).unwrap_or(workload.replicas().max(1) as f64);
    let others: Vec<(usize, f64)> = sidecar_cpu_cores(workload, usage).collect();
    if let Some(cores) = &usage.cpu_cores {
        let main = (cores.mean - others.iter().map(|(_, cores)| cores).sum::<f64>()).max(0.0);
        let constant =
            if workload.list_key == DEPLOYMENTS { cpu_fit.map_or(0.0, |fit| fit.baseline_cores) } else { main / pods };
        if constant >= 0.0005 {
            table.set_text("cpu_use", line, format_cores(constant));
        }
        if workload.list_key == DEPLOYMENTS {
            // `load` reproduces the measured CPU usage in scenarios without traffic. Simulated traffic overrides it.
            table.set_text("load", line, format_cores((main - constant * pods).max(0.0)));
        }
    }
    if workload.list_key == DEPLOYMENTS {
        write_memory(workload, usage, &mut table, findings);
        write_replicas(workload, usage, &mut table, findings);
        if let Some(startup) = Startup::estimate(workload, &usage.startup_seconds) {
            table.set_text("answers_after", line, format_seconds(startup.answers_after_s));
        }
    }
    editor.set_measured_values(&mut workload.table, table);
    for (container, cores) in others {
        let mut table = editor.new_table();
        table.set_text("cpu_use", line, format_cores(cores / pods));
        list_mut(&mut workload.table, "containers")
            .into_iter()
            .for_each(|all| editor.set_measured_values(&mut all[container], table.clone()));
    }
}

fn write_memory(workload: &Workload, usage: &Usage, table: &mut Table, findings: &mut Findings) {
    let Some(used) = usage.pod_memory_bytes.as_ref().map(|bytes| bytes_to_mib(bytes.mean)) else { return };
    let limit = workload.memory_limit_mib().filter(|limit| *limit > 0).unwrap_or(u64::MAX);
    if used > limit {
        findings.workloads_above_memory_limit.push(format!(
            "{} ({} of {})",
            workload.name,
            show_memory(used),
            show_memory(limit)
        ));
    }
    table.set_text("memory_used", table.line(), show_memory(used.min(limit)));
}

/// Sets an autoscaled workload's initial replicas to the measured pod count. Other workloads keep their replicas.
fn write_replicas(workload: &Workload, usage: &Usage, table: &mut Table, findings: &mut Findings) {
    let Some(measured) = rounded_pod_count(usage) else { return };
    let (replicas, declared) = (workload.replicas(), &workload.table);
    let range = integer_value(declared, "hpa_max").map(|max| (integer_value(declared, "hpa_min").unwrap_or(1), max));
    if workload.is_telemetry_only {
        table.set_integer("replicas", table.line(), measured);
    } else if let Some((min, max)) = range {
        if replicas > 0 && declared.get("observed_pods").is_none() {
            table.set_integer("replicas", table.line(), measured.min(max).max(min));
        }
    } else if measured.max(replicas) as f64 > REPLICA_MISMATCH_FACTOR * measured.min(replicas) as f64 {
        findings.replica_mismatches.push(format!("{} ({replicas}, measured {measured})", workload.name));
    }
}

/// The seconds from a container's start until it answers its startup or liveness probe, and until it is Ready.
pub(super) struct Startup {
    pub answers_after_s: f64,
    pub ready_after_s: f64,
}

impl Startup {
    /// Estimates the seconds from a container's start until it responds to probes. Returns `None` if the estimate does not
    /// exceed the readiness probe's initial delay. In that case the container may have been ready earlier, and the
    /// measurement shows only the delay.
    ///
    /// The measured time runs from scheduling to readiness. The sandbox creation, the init containers and the wait for the
    /// next probe are subtracted, because the simulation adds them again. The lower quartile of the measurements is used to
    /// exclude image pulls: the fastest starts probably had a cached image.
    pub fn estimate(workload: &Workload, sorted_startup_seconds: &[f64]) -> Option<Startup> {
        let duration = |table: &Item, key: &str| Some(parse_duration(table.text(key)?).ok()?.as_secs_f64());
        let declared = &workload.table;
        let init_times = declared.list("init_containers").unwrap_or_default().iter().filter_map(|container| {
            Some(parse_duration(super::inventory::scalar_text(container)?.split(' ').next()?).ok()?.as_secs_f64())
        });
        let delay = duration(declared, "readiness_initial_delay").unwrap_or(0.0);
        let period = duration(declared, "readiness_period").unwrap_or(PROBE_PERIOD_SECONDS);
        let simulated = Parameters::default().pod.sandbox_time.mean() + init_times.sum::<f64>() + period / 2.0;
        let time = sorted_startup_seconds.get(sorted_startup_seconds.len().saturating_sub(1) / 4)? - simulated;
        // The measured pods became ready, so their startup cannot have taken longer than the startup or liveness probe
        // allows.
        let in_main =
            |key: &str| workload.main_container().and_then(|main| main.get(key)).or_else(|| declared.get(key));
        let allowed = in_main("startup_probe").or_else(|| in_main("liveness_probe")).map_or(f64::INFINITY, |probe| {
            let failures = integer_value(probe, "failures").unwrap_or(PROBE_FAILURE_THRESHOLD).saturating_sub(1) as f64;
            duration(probe, "initial_delay").unwrap_or(0.0)
                + failures * duration(probe, "period").unwrap_or(PROBE_PERIOD_SECONDS)
        });
        let [answers_after_s, ready_after_s] = [time.min(allowed), time].map(|time| time.min(3600.0).floor());
        (time > delay && answers_after_s >= 1.0).then_some(Startup { answers_after_s, ready_after_s })
    }
}
