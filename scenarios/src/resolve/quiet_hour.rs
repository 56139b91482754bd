//! The quiet hour, in which each autoscaled workload runs its fewest replicas. Teams upgrade then, and zones fail then too.

use crate::known::audience::is_application;
use crate::resolve::growth::{RequestLoad, scale_load};
use crate::resolve::peak::{HELD_RATE_MIN, limit_raised_rates, scale_held_rate};
use crate::resolve::scenario::defects::add_late;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::traffic::Demand;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::SimDuration;

/// The `--set` argument that starts a run in the quiet hour.
pub const QUIET_HOUR: &str = "quiet_hour=true";
/// The shortest measurement that has seen a quiet hour.
const WINDOW_MIN: SimDuration = SimDuration::from_mins(24 * 60);
/// The load on each remaining pod, as a fraction of its present load. The value is an assumption.
const LOAD_FRACTION: f64 = 0.5;

/// Returns the workloads that an HPA can scale in, each with its fewest replicas. That is `minReplicas`, what the
/// lowest point of its traffic curve needs, or the lowest count that was measured over a day or more.
pub fn replica_floors(model: &Model) -> Vec<(usize, u32)> {
    let mut floors = Vec::new();
    for (index, hpa) in model.pod_autoscalers().into_iter().enumerate() {
        let Some(hpa) = hpa else { continue };
        let name = model.workload_full_name(index);
        let measured = model.objects.measured.workloads.get(&name);
        let fewest = measured.filter(|it| it.window >= Some(WINDOW_MIN)).and_then(|it| it.fewest_pods);
        let of_curve = model.objects.daily_load.replicas.get(&name).map(|levels| levels.lowest.ceil() as u32);
        let floor = hpa.min_replicas.max(of_curve.or(fewest).unwrap_or(0)).max(1);
        floors.extend((floor < model.deployments[index].replicas).then_some((index, floor)));
    }
    floors
}

/// Returns the applications whose HPA can leave no more pods than there are zones. A constant load that is known leaves it
/// none to remove.
fn with_few_pods(model: &Model) -> Vec<(usize, u32)> {
    let mut floors = replica_floors(model);
    if floors.is_empty() {
        return floors;
    }
    let (zones, loads) =
        (model.cluster.zones.iter().filter(|zone| zone.in_cluster).count() as u32, RequestLoad::of_workloads(model));
    floors.retain(|&(index, floor)| {
        let name = model.workload_full_name(index);
        let is_constant = loads[index].is_known
            && model.objects.daily_load.rates.is_empty()
            && !model.objects.measured.workloads.contains_key(&name);
        floor <= zones && !is_constant && is_application(model, index)
    });
    floors
}

/// Returns whether an incident can do more harm in the quiet hour than at the peak.
pub fn leaves_few_pods(model: &Model) -> bool {
    !with_few_pods(model).is_empty()
}

/// Returns the same incident in the quiet hour, if the model must also be judged then.
pub fn in_quiet_hour(model: &Model) -> Option<Model> {
    let few = Some(model).filter(|it| it.objects.daily_load.judges_quiet_hour).map(with_few_pods)?;
    Spec::of(model).steps().next().filter(|_| !few.is_empty() && !model.objectives.is_empty())?;
    let mut quiet = model.clone();
    scale_in(&mut quiet);
    let pods = few
        .iter()
        .map(|&(index, floor)| format!("{} of {}", counted(floor as usize, "pod"), model.workload_full_name(index)));
    let text = format!(
        "these are the results of the quiet hour, which is worse than the peak: the HPA leaves {}. For the peak, use --set load_at=peak",
        short_list(pods, 2, ListStyle::And)
    );
    add_late(&mut quiet, true, [Diagnostic::new(DiagnosticKind::RunSetup, "", Spec::QUIET_HOUR_FIELD, text)]);
    Some(quiet)
}

/// Lowers the replicas to their floors, and the load so that the HPAs leave them there.
pub fn scale_in(model: &mut Model) {
    let (mut factors, hpas) = (vec![1.0; model.deployments.len()], model.pod_autoscalers());
    for (index, floor) in replica_floors(model) {
        let (name, before) =
            (model.workload_full_name(index), std::mem::replace(&mut model.plan.deployments[index].replicas, floor));
        // Less load would take a workload below a floor that was measured.
        let is_at_minimum = hpas[index].as_ref().is_some_and(|hpa| hpa.min_replicas >= floor);
        factors[index] = f64::from(floor) / f64::from(before) * if is_at_minimum { LOAD_FRACTION } else { 1.0 };
        model.objects.replicas_outside_quiet_hour.insert(name, before);
    }
    let objects = &mut model.objects;
    objects.pods.retain(|pod| !objects.replicas_outside_quiet_hour.contains_key(&pod.workload));
    objects.daily_load.judges_quiet_hour = false;
    let has_curves = !objects.daily_load.rates.is_empty();
    scale_load(&mut model.plan, &factors, factors.iter().copied().reduce(f64::min).filter(|_| !has_curves));
    lower_curves(model);
}

/// Holds each source with a curve at its lowest rate.
fn lower_curves(model: &mut Model) {
    let mut factors = Vec::new();
    for source in &model.plan.traffic.sources {
        let Some(levels) = model.objects.daily_load.rates.get(&source.name) else { continue };
        let Demand::Open { rates, .. } = &source.demand else { continue };
        factors.push((source.name.clone(), levels.lowest.max(HELD_RATE_MIN / rates[0].1).min(1.0)));
    }
    for (name, factor) in factors {
        scale_held_rate(model, &name, factor);
    }
    limit_raised_rates(model, &|levels| levels.lowest);
}
