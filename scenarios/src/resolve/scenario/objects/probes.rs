//! Reads the `startup_probe` and `liveness_probe` keys of a workload. Warns if a probe would kill a container before
//! the container has finished starting.

use super::WorkloadTable;
use super::container_history::observed_startup;
use super::grouped_notes::GroupedNotes;
use crate::resolve::scenario::traffic::values::{HOUR, SECOND};
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{Container, DiagnosticKind, Probe};
use sim_eks::quantity::show_duration;
use sim_kernel::{CompactSort, SimDuration};

const SLOW_STARTUP_WARNING: &str = "a probe kills new pods before they have started (CrashLoopBackOff)";
const UNKNOWN_STARTUP_TIME_NOTE: &str = "no input file has the container's startup time, so it is assumed to be shorter than its startup or liveness probe allows";

/// Adds the startup and liveness probes to each workload's main container. The containers must already be in the model.
pub(super) fn resolve(workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &Errors) {
    let (mut notes, mut unknown_startup_times) = (GroupedNotes::default(), Vec::new());
    for table in workloads.iter().filter(|table| table.list_key == "deployments") {
        let Some(index) = table.deployment_index else { continue };
        let listed = model.containers_of(index).iter().find(|container| container.is_main);
        let mut main = listed.cloned().unwrap_or_else(|| implicit_container(table.fields, model, index));
        main.liveness_probe = main.liveness_probe.or_else(|| read_workload_probe(table.fields, "liveness_probe"));
        main.startup_probe = read_workload_probe(table.fields, "startup_probe").or(main.startup_probe);
        let Some((probe, kind)) = main.probe_at_start() else { continue };
        let (name, allowed) = (model.workload_full_name(index), probe.start_allowance());
        let Some(startup) = startup_duration(table.fields, main.milli_cpu_limit) else {
            unknown_startup_times.push((allowed, name, &table.source_position));
            continue;
        };
        if startup > allowed {
            let (startup, allowed) = (show_duration(startup), show_duration(allowed));
            let subject = format!("{name} (takes {startup}, its {kind} probe allows {allowed})");
            notes.add(
                DiagnosticKind::KilledContainer,
                "probes",
                SLOW_STARTUP_WARNING,
                &errors.format_position(table.fields.line),
                subject,
            );
        }
        // Without a startup time, the probes have no effect on the simulation and leave no known margin.
        table.update_workloads(model, |workload| {
            let containers = &mut workload.template.containers;
            match containers.iter_mut().find(|container| container.is_main) {
                Some(listed) => listed.clone_from(&main),
                None => containers.push(main.clone()),
            }
        });
    }
    unknown_startup_times.compact_sort();
    for (allowed, name, place) in unknown_startup_times {
        notes.add(
            DiagnosticKind::AppliedDefault,
            "answers_after",
            UNKNOWN_STARTUP_TIME_NOTE,
            place,
            format!("{name} ({})", show_duration(allowed)),
        );
    }
    notes.append_to(&mut model.diagnostics);
}

/// Returns the application's startup time on an idle node, if it is known.
fn startup_duration(fields: &Fields, cpu_limit: Option<u64>) -> Option<SimDuration> {
    let work = fields.duration("startup_cpu").map(|work| (*work).min(HOUR));
    let throttled = work.zip(cpu_limit).map(|(work, limit)| work.scaled(1000.0 / limit.max(1) as f64));
    fields.duration("answers_after").copied().or(work).or_else(|| observed_startup(fields)).max(throttled)
}

/// Builds the one container that is assumed for a workload without a `containers` key.
fn implicit_container(fields: &Fields, model: &Model, index: usize) -> Container {
    let (planned, mut container) = (&model.deployments[index], Container::default());
    (container.name, container.is_main) = (planned.name.clone(), true);
    (container.milli_cpu, container.memory_mib) = (Some(planned.requests.milli_cpu), Some(planned.requests.memory_mib));
    container.milli_cpu_limit = fields.count("cpu_limit").copied().filter(|limit| *limit > 0);
    container.memory_limit_mib = planned.control.memory.limit_mib;
    container
}

fn read_workload_probe(workload: &Fields, key: &str) -> Option<Probe> {
    let fields = workload.table(key)?;
    let mut probe = Probe::default();
    probe.period = (*fields.duration("period")?).clamp(SECOND, HOUR);
    if fields.has("initial_delay") {
        probe.initial_delay = *fields.duration("initial_delay")?;
    }
    probe.timeout = *fields.duration("timeout")?;
    probe.failures = *fields.count("failures")? as u32;
    Some(probe)
}
