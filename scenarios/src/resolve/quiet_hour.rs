//! The quiet hour, in which each autoscaled workload runs its fewest replicas. Teams upgrade then, and zones fail then too.

use crate::resolve::growth::scale_load;
use sim_eks::Model;
use sim_kernel::SimDuration;

/// The `--set` argument that starts a run in the quiet hour.
pub const QUIET_HOUR: &str = "quiet_hour=true";
/// The shortest measurement that has seen a quiet hour.
const WINDOW_MIN: SimDuration = SimDuration::from_mins(24 * 60);
/// The load on each remaining pod, as a fraction of its present load. The value is an assumption.
const LOAD_FRACTION: f64 = 0.5;

/// Returns the workloads that an HPA can scale in, each with its fewest replicas. That is `minReplicas`, or the lowest
/// count that was measured over a day or more.
pub fn replica_floors(model: &Model) -> Vec<(usize, u32)> {
    let mut floors = Vec::new();
    for (index, hpa) in model.pod_autoscalers().into_iter().enumerate() {
        let Some(hpa) = hpa else { continue };
        let measured = model.objects.measured.workloads.get(&model.workload_full_name(index));
        let fewest = measured.filter(|it| it.window >= Some(WINDOW_MIN)).and_then(|it| it.fewest_pods);
        let floor = hpa.min_replicas.max(fewest.unwrap_or(0)).max(1);
        floors.extend((floor < model.deployments[index].replicas).then_some((index, floor)));
    }
    floors
}

/// Lowers the replicas to their floors, and the load so that the HPAs leave them there.
pub(crate) fn scale_in(model: &mut Model) {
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
    scale_load(&mut model.plan, &factors, factors.iter().copied().reduce(f64::min));
}
