//! Kubelet request latency inside and outside the zones that faults target.

use super::requests::RequestMeasurements;
use crate::measures::duration_metric;
use crate::plan::ZoneId;
use crate::spec::{Spec, StepSpec};
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::{LatencyHistogram, Metric};

const AFFECTED_ZONES_METRIC: &str = "api.latency.p99.kubelet.struck_zone";
const OTHER_ZONES_METRIC: &str = "api.latency.p99.kubelet.other_zones";
/// Each metric, and whether it covers the affected zones.
const METRICS: [(&str, bool); 2] = [(AFFECTED_ZONES_METRIC, true), (OTHER_ZONES_METRIC, false)];

/// Collects the latency of successful kubelet requests, inside and outside the zones that faults target.
#[derive(Clone, Debug)]
pub struct AffectedZoneLatency {
    is_disabled: bool,
    counted_from: SimTime,
    is_zone_affected: Vec<bool>,
    latency_by_zone: Vec<Histogram>,
    /// The due requests of each zone; empty unless an objective needs them.
    due_by_zone: Vec<LatencyHistogram>,
}

impl AffectedZoneLatency {
    /// Creates a collector. A zone counts as affected if any fault targets it.
    pub(crate) fn from_spec(spec: Spec<'_>) -> Self {
        let (plan, affected) = (spec.plan(), affected_zones(spec));
        let is_judged = plan.objectives.iter().any(|it| METRICS.iter().any(|(name, _)| it.measure == *name));
        AffectedZoneLatency {
            due_by_zone: vec![LatencyHistogram::default(); if is_judged { affected.len() } else { 0 }],
            is_disabled: plan.modes.probes_off || !affected.contains(&true),
            counted_from: SimTime::ZERO + plan.warm_up,
            is_zone_affected: affected,
            latency_by_zone: Vec::new(),
        }
    }

    /// Changes the zones that count as affected, also for the requests so far.
    pub(crate) fn set_affected_zones(&mut self, spec: Spec<'_>) {
        self.is_zone_affected = affected_zones(spec);
    }

    pub(super) fn with_latency_enabled(self, has_latency: bool) -> Self {
        AffectedZoneLatency { is_disabled: self.is_disabled || !has_latency, ..self }
    }

    /// Records a successful request of a kubelet in `zone`.
    #[inline]
    pub fn record_success(&mut self, now: SimTime, started_at: SimTime, zone: ZoneId) {
        if !self.is_disabled && started_at >= self.counted_from {
            if self.latency_by_zone.len() <= zone.index() {
                self.latency_by_zone.resize_with(zone.index() + 1, Histogram::default);
            }
            self.latency_by_zone[zone.index()].record(now.saturating_since(started_at));
            self.record_due(started_at, zone, Some(now.saturating_since(started_at)));
        }
    }

    /// Records a due request with its latency, or with `None` if it was not served.
    #[inline]
    pub(crate) fn record_due(&mut self, due_at: SimTime, zone: ZoneId, latency: Option<SimDuration>) {
        if let Some(requests) = self.due_by_zone.get_mut(zone.index())
            && !self.is_disabled
            && due_at >= self.counted_from
        {
            requests.record(latency, 1);
        }
    }

    /// Adds the pooled percentiles that the objectives need.
    pub(crate) fn finish(&self, results: &mut RequestMeasurements<'_>) {
        for (name, is_affected) in METRICS {
            let mut sum = LatencyHistogram::default();
            let zones = self.due_by_zone.iter().zip(&self.is_zone_affected);
            for (requests, _) in zones.filter(|(_, it)| **it == is_affected) {
                sum.merge(requests);
            }
            results.judge(name, 99, || sum);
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
            duration_metric(AFFECTED_ZONES_METRIC, inside.quantile(0.99)),
            duration_metric(OTHER_ZONES_METRIC, outside.quantile(0.99)),
        ]
    }
}

fn affected_zones(spec: Spec<'_>) -> Vec<bool> {
    let mut affected = vec![false; spec.plan().cluster.zones.len()];
    for zone in spec.steps().filter_map(StepSpec::zone_of_zonal_step) {
        affected[zone.index()] = true;
    }
    affected
}
