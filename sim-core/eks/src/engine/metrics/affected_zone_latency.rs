//! Kubelet request latency inside and outside the zones that faults target.

use crate::measures::duration_metric;
use crate::plan::{Plan, ZoneId};
use sim_kernel::{SimTime, statistics::Histogram};
use sim_study::Metric;

/// Collects the latency of successful kubelet requests, inside and outside the zones that faults target.
#[derive(Clone, Debug)]
pub struct AffectedZoneLatency {
    is_disabled: bool,
    counted_from: SimTime,
    is_zone_affected: Vec<bool>,
    latency_by_zone: Vec<Histogram>,
}

impl AffectedZoneLatency {
    /// Creates a collector. A zone counts as affected if any fault in `plan` targets it.
    pub fn new(plan: &Plan) -> Self {
        let affected = affected_zones(plan);
        AffectedZoneLatency {
            is_disabled: plan.modes.probes_off || !affected.contains(&true),
            counted_from: SimTime::ZERO + plan.warm_up,
            is_zone_affected: affected,
            latency_by_zone: Vec::new(),
        }
    }

    /// Changes the zones that count as affected, also for the requests so far.
    pub(crate) fn set_affected_zones(&mut self, plan: &Plan) {
        self.is_zone_affected = affected_zones(plan);
    }

    pub(super) fn with_latency_enabled(self, has_latency: bool) -> Self {
        AffectedZoneLatency { is_disabled: self.is_disabled || !has_latency, ..self }
    }

    /// Records a successful request of a kubelet in `zone`.
    #[inline]
    pub fn succeeds(&mut self, now: SimTime, started_at: SimTime, zone: ZoneId) {
        if !self.is_disabled && started_at >= self.counted_from {
            if self.latency_by_zone.len() <= zone.index() {
                self.latency_by_zone.resize_with(zone.index() + 1, Histogram::default);
            }
            self.latency_by_zone[zone.index()].record(now.saturating_since(started_at));
        }
    }

    /// Returns the p99 kubelet request latency in the affected zones, and the same metric for the other zones.
    pub fn measures(&self) -> [Metric; 2] {
        let [mut inside, mut outside] = <[Histogram; 2]>::default();
        for (zone, latency) in self.latency_by_zone.iter().enumerate() {
            let total = if self.is_zone_affected.get(zone) == Some(&true) { &mut inside } else { &mut outside };
            total.merge(latency);
        }
        [
            duration_metric("api.latency.p99.kubelet.struck_zone", inside.quantile(0.99)),
            duration_metric("api.latency.p99.kubelet.other_zones", outside.quantile(0.99)),
        ]
    }
}

fn affected_zones(plan: &Plan) -> Vec<bool> {
    let mut affected = vec![false; plan.cluster.zones.len()];
    plan.steps.iter().filter_map(|step| step.change.zone()).for_each(|zone| affected[zone.index()] = true);
    affected
}
