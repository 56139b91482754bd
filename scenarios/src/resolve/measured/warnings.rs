//! Warns if a scenario's load is above the load measured in the real cluster, or well below the measured peak.

use super::rates::RequestFlows;
use super::{AT_PEAK, measured_workloads};
use crate::text::quantity::show_memory;
use sim_eks::Model;
use sim_eks::fault::{Effect, Target};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{CpuBasis, Diagnostic, DiagnosticKind, MeasuredLoad, MeasuredWorkload};
use sim_eks::plan::Change;
use sim_eks::quantity::show_duration;
use sim_eks::spec::{NoteTopic, Spec, StepSpec};
use sim_kernel::{CompactSort, SimDuration, SortedMap};

/// The factor by which a scenario's load may exceed the measured load without causing a warning. The value is an
/// assumption.
const EXTRAPOLATION_WARNING_FACTOR: f64 = 1.1;
/// The factor by which the measured peak may exceed a scenario's load without causing a warning. With a larger gap, a
/// scenario could meet objectives that the cluster misses at its peak. The value is an assumption.
const BELOW_PEAK_WARNING_FACTOR: f64 = 1.25;
/// The longest interval over which a measured peak may be averaged without causing a warning. Averaging over a longer
/// interval can hide bursts that last long enough to trigger an autoscaler. The value is an assumption.
const PEAK_AVERAGING_INTERVAL_MAX: SimDuration = SimDuration::from_mins(15);
/// The maximum number of workloads named in a warning.
const LISTED_WORKLOADS_MAX: usize = 3;

/// Recomputes the warnings that compare a model's load with the measured load. The `load` functions already call this
/// function. Call it again after changing the model's traffic or resource usage.
pub fn update_warnings(model: &mut Model) {
    if model.objects.measured.workloads.is_empty() {
        return;
    }
    let flows = RequestFlows::of(model);
    let rates = flows.rates_by_workload(&flows.highest_rates());
    let warnings = [
        ("cpu_basis", extrapolation_warning(model, &rates)),
        ("peak_memory", memory_above_limit_warning(model)),
        ("peak_rate", below_peak_warning(model, &flows)),
        ("peak_interval", understated_peak_warning(model)),
    ];
    let mut found = Vec::new();
    for (key, text) in warnings {
        let field = format!("{}{key}", NoteTopic::FIT_FIELD_PREFIX);
        let kind = if key == "peak_memory" { DiagnosticKind::UnsimulatedHarm } else { DiagnosticKind::PoorFit };
        model.diagnostics.retain(|it| it.object != field);
        found.extend(text.map(|text| Diagnostic::new(kind, "", field, text)));
    }
    // The model may be that of a stored record, which has only notes.
    model.notes.retain(|note| !(note.place.is_empty() && note.field.starts_with(NoteTopic::FIT_FIELD_PREFIX)));
    model.plan.notes.splice(..0, found.iter().map(|it| model.objects.note_kinds.add(it)));
    model.diagnostics.splice(..0, found);
}

/// Warns if pods get more requests in the scenario than in the measurements, and their CPU time per request is unknown.
fn extrapolation_warning(model: &Model, rates: &SortedMap<usize, f64>) -> Option<String> {
    let unknown = measured_workloads(model).filter(|(_, measured)| measured.cpu_basis == CpuBasis::Assumed);
    let mut busier: Vec<(usize, f64)> = Vec::new();
    let mut losing_pods: Vec<(usize, f64)> = Vec::new();
    for (index, measured) in unknown {
        let Some(&rate) = rates.get(&index).filter(|rate| **rate > 0.0) else { continue };
        let replicas = model.deployments[index].replicas.max(1);
        let pods = f64::from(measured.pods.unwrap_or(replicas)) / f64::from(replicas);
        // `factor` is the simulated load divided by the measured load. Simulating more pods than were measured does not
        // lower the factor, because the nodes and the workload's dependencies still get all of the extra traffic.
        let factor = measured.requests_per_s.highest().filter(|it| *it > 0.0).map(|it| rate / it * pods.max(1.0));
        match factor.filter(|factor| *factor > EXTRAPOLATION_WARNING_FACTOR) {
            Some(factor) => busier.push((index, factor)),
            None if replicas > 1 && Spec::of(model).steps().any(|step| can_remove_pods(model, step, index)) => {
                losing_pods.push((index, rate));
            }
            None => {}
        }
    }
    busier.compact_sort_by(|one, other| other.1.total_cmp(&one.1));
    losing_pods.compact_sort_by(|one, other| other.1.total_cmp(&one.1));
    let reason = match (busier.first(), losing_pods.is_empty()) {
        (Some((_, factor)), _) => format!("has up to {factor:.1} times the highest measured load"),
        (None, false) => "moves the load to fewer pods than were measured".to_owned(),
        (None, true) => return None,
    };
    let names: Vec<&str> = busier.iter().chain(&losing_pods).map(|(index, _)| model.workload_name(*index)).collect();
    Some(format!(
        "the scenario {reason}, but CPU per request was not measured for {}, so latency and capacity may be worse than \
         shown. Add CPU metrics with `ekssim snapshot --prometheus`",
        short_list(&names, LISTED_WORKLOADS_MAX, ListStyle::Commas)
    ))
}

/// Whether a fault or change can reduce the number of pods that serve a workload's requests.
fn can_remove_pods(model: &Model, step: StepSpec<'_>, workload: usize) -> bool {
    use Effect::*;
    if let Some(fault) = step.fault() {
        return match fault.parts() {
            (Target::Zone(_), effect) => !matches!(effect, Delay(_) | ImpairZoneBoundary { .. }),
            (Target::Nodes(_), Stop | ShutDown | Restart | Terminate { .. } | Partition | InterruptSpot | Taint(_)) => {
                true
            }
            (Target::Kubelets(_), _) => true,
            (Target::Pods(pods), Terminate { .. } | Restart | CrashLoop | Partition | PacketLoss(1.0..)) => {
                pods.deployment == workload
            }
            _ => step.fails_whole_zone(),
        };
    }
    match step.planned_change() {
        Some(&Change::ForceDeletePods { deployment }) => deployment == workload,
        Some(&Change::ScaleDeployment { deployment, replicas }) => {
            deployment == workload && replicas < model.deployments[workload].replicas
        }
        _ => step.is_node_maintenance(),
    }
}

fn memory_above_limit_warning(model: &Model) -> Option<String> {
    let above = measured_workloads(model).filter_map(|(index, measured)| {
        let limit = model.deployments.get(index)?.control.memory.limit_mib?;
        let used = measured.memory_mib.highest()? as u64;
        // Skip pods with sidecars: the measured usage covers the whole pod, but the limit applies to one container.
        (used > limit && model.containers_of(index).len() <= 1).then_some((model.workload_name(index), used, limit))
    });
    let above: Vec<(&str, u64, u64)> = above.collect();
    let &(name, used, limit) = above.first()?;
    let others: Vec<&str> = above[1..].iter().map(|(name, ..)| *name).collect();
    let others_suffix = if others.is_empty() {
        String::new()
    } else {
        format!(" (likewise {})", short_list(&others, LISTED_WORKLOADS_MAX, ListStyle::Commas))
    };
    Some(format!(
        "{name} used {} of memory, more than its limit of {}{others_suffix}. The resulting OOM kills are not simulated",
        show_memory(used),
        show_memory(limit)
    ))
}

/// Warns if the scenario's traffic stays well below the measured peak. There is no warning if the user has set
/// `measured_load`.
fn below_peak_warning(model: &Model, flows: &RequestFlows<'_>) -> Option<String> {
    let highest = flows.highest_rates();
    let peaks = flows.scale_to_measured_rates(highest.clone(), |rate| rate.peak);
    let [highest, peak] = [highest, peaks].map(|rates| rates.into_iter().sum::<f64>());
    let show = |rate: f64| if rate < 10.0 { format!("{rate:.1}") } else { format!("{rate:.0}") };
    (model.objects.measured.load.is_none() && peak > highest * BELOW_PEAK_WARNING_FACTOR).then(|| {
        let (highest, peak) = (show(highest), show(peak));
        format!("the scenario has {highest} requests/s, but the measured peak is {peak}. To test the peak, add --set {AT_PEAK}")
    })
}

/// Warns if the model uses `measured_load=peak` but the measurements may understate the peak. This applies to means,
/// single readings, and peaks that were averaged over a long interval.
fn understated_peak_warning(model: &Model) -> Option<String> {
    if model.objects.measured.load != Some(MeasuredLoad::Peak) {
        return None;
    }
    let lacks_peak = |measured: &MeasuredWorkload| {
        let all = [measured.requests_per_s, measured.milli_cpu, measured.memory_mib];
        all.iter().any(|values| values.mean.is_some() && values.peak.is_none())
    };
    let lacking = measured_workloads(model).filter(|(_, measured)| lacks_peak(measured));
    let names: Vec<&str> = lacking.map(|(index, _)| model.workload_name(index)).collect();
    if !names.is_empty() {
        return Some(format!(
            "the load of {} is a mean or a single sample, not a peak, so the real peak may need more capacity. Measure a \
             busy week with `ekssim snapshot --prometheus URL --window 7d`",
            short_list(&names, LISTED_WORKLOADS_MAX, ListStyle::Commas)
        ));
    }
    let interval = measured_workloads(model).filter_map(|(_, measured)| measured.peak_interval).max()?;
    (interval > PEAK_AVERAGING_INTERVAL_MAX).then(|| {
        let interval = show_duration(interval);
        format!("the measured peaks are means over {interval}, so shorter bursts may need more capacity")
    })
}
