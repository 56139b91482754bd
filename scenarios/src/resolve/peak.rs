//! The peak of a cluster: its request rates, and the replicas and nodes on which its autoscalers have settled by then.
//!
//! A real peak builds up over hours, so a run that starts there must not begin with the pods of the night. All sources are
//! taken to peak together. `measured::peak` raises measured usage, and `quiet_hour` is the other end of the day.

use crate::resolve::growth::{GrowingWorkloads, RequestLoad, WorkloadGrowth};
use sim_eks::Model;
use sim_eks::objects::{DailyLoad, HorizontalPodAutoscaler, Levels, Metric, MetricResource};
use sim_eks::plan::traffic::Demand;
use sim_eks::preflight::Capacity;
use sim_eks::run::settled_sizes;
use sim_eks::spec::Spec;
use sim_kernel::{CompactSort, SimDuration, SortedMap};

/// The number of evenly spaced times at which a curve is read: each minute of a day.
const SAMPLES: usize = 60 * DailyLoad::HOURS;
/// The lowest rate at which a curve is held, in requests per second. With less, a short outage could go unseen.
pub(crate) const HELD_RATE_MIN: f64 = 1.0;
/// The fraction of its target up to which that rate may load an HPA. The rest is for the noise of so few requests. This
/// value and the next are assumptions.
const RAISED_LOAD_MAX: f64 = 0.5;
/// The fraction up to which a still lower rate is raised. Its requests are fewer and heavier, and so noisier.
const RARE_LOAD_MAX: f64 = 0.1;

/// Replaces a curve with the constant rate that it stays below for `percentile` of its time. Returns its levels as multiples
/// of that rate, unless it has only one.
pub(crate) fn hold_percentile(rates: &mut Vec<(SimDuration, f64)>, percentile: f64) -> Option<Levels> {
    let peak = rates.iter().map(|point| point.1).fold(0.0, f64::max);
    let lowest = rates.iter().map(|point| point.1).fold(peak, f64::min);
    let samples = sorted_samples(rates);
    let at = |fraction: f64| samples.get((fraction * SAMPLES as f64) as usize).copied().unwrap_or(peak);
    let held = at(percentile).max(HELD_RATE_MIN.min(peak));
    *rates = vec![(SimDuration::ZERO, held)];
    let hours = (0..DailyLoad::HOURS).map(|hour| at((hour as f64 + 0.5) / DailyLoad::HOURS as f64) / held);
    (lowest < peak).then(|| Levels::new(lowest / held, hours.collect()))
}

/// Lowers the rates that [`HELD_RATE_MIN`] has raised, as far as an HPA would add pods for them that the real load lacks.
/// `real_level` gives the real rate of a curve, as a multiple of the held one.
pub(crate) fn limit_raised_rates(model: &mut Model, real_level: &dyn Fn(&Levels) -> f64) {
    let mut real_levels = SortedMap::new();
    for source in &model.plan.traffic.sources {
        if let (Some(levels), Demand::Open { rates, .. }) =
            (model.objects.daily_load.rates.get(&source.name), &source.demand)
            && rates[0].1 <= HELD_RATE_MIN * (1.0 + 1e-9)
            && real_level(levels) < 1.0
        {
            real_levels.insert(source.name.clone(), real_level(levels));
        }
    }
    if real_levels.is_empty() {
        return;
    }
    let (growing, held) = (GrowingWorkloads::of(model), RequestLoad::of_workloads(model));
    let real = RequestLoad::with_factors(model, &|source| real_levels.get(&source.name).copied().unwrap_or(1.0));
    let mut factors = Vec::new();
    for (name, level) in &real_levels {
        let without = RequestLoad::with_factors(model, &|source| if source.name == *name { 0.0 } else { 1.0 });
        let mut limit = 1.0_f64;
        for (index, kind) in growing.kinds().iter().enumerate() {
            let WorkloadGrowth::Autoscaled { wanted, bounds: [min, _] } = *kind else { continue };
            if held[index].is_known && without[index].requests_per_s < held[index].requests_per_s {
                let share = real[index].requests_per_s / held[index].requests_per_s;
                let real_replicas = (wanted * share).ceil().max(min.max(1).into());
                if wanted > RAISED_LOAD_MAX * real_replicas {
                    limit = limit.min(RARE_LOAD_MAX * real_replicas / wanted);
                }
            }
        }
        factors.push((name, level.max(limit)));
    }
    for (name, factor) in factors {
        scale_held_rate(model, name, factor);
    }
}

/// Multiplies the held rate of a source, and leaves the rates of its day as they are.
pub(crate) fn scale_held_rate(model: &mut Model, name: &str, factor: f64) {
    let source = model.plan.traffic.sources.iter_mut().find(|source| source.name == name);
    if let (Some(levels), Some(Demand::Open { rates, .. })) =
        (model.objects.daily_load.rates.get_mut(name), source.map(|source| &mut source.demand))
    {
        rates.iter_mut().for_each(|(_, rate)| *rate *= factor);
        levels.lowest /= factor;
        levels.hours.iter_mut().for_each(|level| *level /= factor);
    }
}

fn sorted_samples(rates: &[(SimDuration, f64)]) -> Vec<f64> {
    let Some(&(length, last_rate)) = rates.last() else { return Vec::new() };
    let mut samples = Vec::with_capacity(SAMPLES);
    for sample in 0..SAMPLES {
        let at = length.scaled((sample as f64 + 0.5) / SAMPLES as f64);
        samples.push(match rates.partition_point(|point| point.0 <= at) {
            0 => rates[0].1,
            next if next == rates.len() => last_rate,
            next => {
                let [(from, before), (to, after)] = [rates[next - 1], rates[next]];
                before + (after - before) * (at - from).as_secs_f64() / (to - from).as_secs_f64()
            }
        });
    }
    samples.compact_sort_by(f64::total_cmp);
    samples
}

/// Holds each source of a resolved model at its highest rate, with the replicas that the HPAs have settled on.
pub fn start_at_peak(model: &mut Model) {
    for source in &mut model.plan.traffic.sources {
        if let Demand::Open { rates, period, .. } = &mut source.demand {
            hold_percentile(rates, 1.0);
            (*period, source.surge) = (None, None);
        }
    }
    settle_replicas(model, true);
}

/// Gives each HPA with a known load the replicas that the first rates of the run need. Pods that were observed or measured
/// are never taken away.
pub(crate) fn settle_replicas(model: &mut Model, may_lower: bool) {
    let hpas = model.pod_autoscalers();
    if hpas.iter().all(Option::is_none) || !model.has_traffic() && model.objects.measured.workloads.is_empty() {
        return;
    }
    let mut at_start = model.clone();
    for source in &mut at_start.plan.traffic.sources {
        if let Demand::Open { rates, .. } = &mut source.demand {
            rates.truncate(1);
        }
    }
    let settled = GrowingWorkloads::of(&at_start).settled_replicas(&at_start);
    for (index, (hpa, settled)) in hpas.iter().zip(settled).enumerate() {
        let (name, declared) = (model.workload_full_name(index), model.deployments[index].replicas);
        let is_observed = model.objects.pods.iter().any(|pod| pod.workload == name)
            || model.objects.measured.workloads.contains_key(&name);
        let is_lowered = may_lower && !is_observed && hpa.as_ref().is_some_and(follows_requests);
        if settled > declared || settled < declared && is_lowered {
            model.plan.deployments[index].replicas = settled;
            model.objects.daily_load.declared_replicas.entry(name).or_insert(declared);
        }
    }
    schedule_replicas(model);
}

/// Returns whether nothing but the requests keeps an HPA from removing pods.
fn follows_requests(hpa: &HorizontalPodAutoscaler) -> bool {
    hpa.metrics.iter().all(|it| matches!(it, Metric::Load(_) | Metric::Resource { resource: MetricResource::Cpu, .. }))
}

/// Works out the replicas of each HPA over the day, from the curves of its traffic.
pub(crate) fn schedule_replicas(model: &mut Model) {
    if model.objects.daily_load.rates.is_empty() {
        return;
    }
    let (growing, now, hpas) = (GrowingWorkloads::of(model), RequestLoad::of_workloads(model), model.pod_autoscalers());
    let loads_at = |level: &dyn Fn(&Levels) -> f64| {
        let curves = &model.objects.daily_load.rates;
        RequestLoad::with_factors(model, &|source| curves.get(&source.name).map_or(1.0, level))
    };
    let quiet = loads_at(&|levels| levels.lowest);
    let by_hour = Vec::from_iter((0..DailyLoad::HOURS).map(|hour| loads_at(&|levels| levels.hours[hour])));
    model.objects.daily_load.replicas.clear();
    for (index, kind) in growing.kinds().iter().enumerate() {
        let WorkloadGrowth::Autoscaled { wanted, bounds: [min, max] } = *kind else { continue };
        if !now[index].is_known || !hpas[index].as_ref().is_some_and(follows_requests) {
            continue;
        }
        let replicas = |loads: &Vec<RequestLoad>| {
            let share = loads[index].requests_per_s / now[index].requests_per_s;
            (wanted * share - 1e-6).min(max.into()).max(min.max(1).into())
        };
        let levels = Levels::new(replicas(&quiet), by_hour.iter().map(replicas).collect());
        let name = model.workload_full_name(index);
        model.objects.daily_load.replicas.insert(name, levels);
    }
}

/// Gives the groups that `may_grow` the nodes that the Cluster Autoscaler has added for the settled replicas. NodePools
/// start with the nodes that their pods need anyway.
pub(crate) fn add_needed_nodes(model: &mut Model, may_grow: &dyn Fn(usize) -> bool) {
    if model.objects.daily_load.declared_replicas.is_empty() || !Spec::of(model).has_cluster_autoscaler() {
        return;
    }
    let (capacity, mut ample) = (Capacity::of(model), model.clone());
    for (index, pods) in capacity.pods.iter().enumerate() {
        let Some(declared) = model.objects.daily_load.declared_replicas.get(&model.workload_full_name(index)) else {
            continue;
        };
        let mut missing = i64::from(pods.replicas) - i64::from(*declared);
        let mut has_grown = true;
        // One node in each zone in turn.
        while missing > 0 && std::mem::take(&mut has_grown) {
            for node in pods.fits.iter().map(|kind| &capacity.nodes[*kind]) {
                let is_scaled = Spec::of(model).is_scaled_by_cluster_autoscaler(&model.cluster.node_groups[node.group]);
                let group = &mut ample.plan.cluster.node_groups[node.group];
                if is_scaled && may_grow(node.group) && group.desired < group.max {
                    let fitting = node.free.iter().zip(pods.needs).filter_map(|(free, need)| free.checked_div(need));
                    missing -= if pods.is_alone { 1 } else { fitting.min().unwrap_or(1).max(1) };
                    (group.desired, has_grown) = (group.desired + 1, true);
                }
            }
        }
    }
    // Today's nodes may have had room for some of those pods.
    ample.objects.node_autoscaling.cluster_autoscaler.scale_down = true;
    let groups = ample.plan.cluster.node_groups.iter_mut().zip(&model.cluster.node_groups);
    groups.for_each(|(group, declared)| group.min = declared.desired);
    let sizes = settled_sizes(&ample, may_grow);
    for (group, size) in
        model.plan.cluster.node_groups.iter_mut().zip(sizes).filter(|(group, size)| *size > group.desired)
    {
        let declared = std::mem::replace(&mut group.desired, size);
        model.objects.daily_load.declared_nodes.insert(group.name.clone(), declared);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn triangle() -> Vec<(SimDuration, f64)> {
        [(0, 10.0), (720, 60.0), (1440, 10.0)].map(|(minutes, rate)| (SimDuration::from_mins(minutes), rate)).into()
    }

    #[test]
    fn curve_is_held_at_a_percentile_of_its_time() {
        for (percentile, expected) in [(1.0, 60.0), (0.5, 35.0), (0.2, 20.0), (0.0, 10.0)] {
            let mut rates = triangle();
            hold_percentile(&mut rates, percentile);
            assert!(matches!(rates[..], [(_, rate)] if (rate - expected).abs() < 0.1), "{percentile}: {rates:?}");
        }
    }

    #[test]
    fn levels_keep_the_mean_and_the_lowest_rate() {
        let levels = hold_percentile(&mut triangle(), 1.0).expect("the curve varies");
        assert!((levels.lowest * 60.0 - 10.0).abs() < 1e-9);
        assert!((levels.hours.iter().sum::<f64>() / 24.0 * 60.0 - 35.0).abs() < 0.1);
    }

    #[test]
    fn short_peak_between_two_samples_is_found() {
        let points = [(0, 5.0), (10, 90.0), (20, 5.0), (86_400, 5.0)];
        let mut rates = Vec::from(points.map(|(seconds, rate)| (SimDuration::from_secs(seconds), rate)));
        hold_percentile(&mut rates, 1.0);
        assert_eq!(rates, [(SimDuration::ZERO, 90.0)]);
    }
}
