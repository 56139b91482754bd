//! What kubelets saw by where they are: in a zone that a fault of the plan names, or elsewhere.

use crate::measures::time;
use crate::plan::{Plan, ZoneId};
use sim_kernel::{SimTime, statistics::Histogram};
use sim_study::Measure;

/// Latency of the kubelets' successful requests, inside the zones that faults name and outside of them.
#[derive(Clone, Debug)]
pub struct StruckZone {
    off: bool,
    counted_from: SimTime,
    struck: Vec<bool>,
    latency: [Histogram; 2],
}

impl StruckZone {
    /// A probe for the faults of a plan.
    pub fn new(plan: &Plan) -> Self {
        let mut struck = vec![false; plan.cluster.zones.len()];
        for zone in plan.steps.iter().filter_map(|step| step.change.zone()) {
            struck[zone.index()] = true;
        }
        StruckZone {
            off: plan.modes.probes_off || !struck.contains(&true),
            counted_from: SimTime::ZERO + plan.warm_up,
            struck,
            latency: Default::default(),
        }
    }

    pub(crate) fn with_latency(self, has_latency: bool) -> Self {
        StruckZone { off: self.off || !has_latency, ..self }
    }

    /// A request of a kubelet in a zone succeeds.
    #[inline]
    pub fn succeeds(&mut self, now: SimTime, begun: SimTime, zone: ZoneId) {
        if !self.off && begun >= self.counted_from {
            let inside = usize::from(self.struck.get(zone.index()) == Some(&true));
            self.latency[inside].record(now.saturating_since(begun));
        }
    }

    /// The latency elsewhere, and in the struck zones.
    pub fn measures(&self) -> [Measure; 2] {
        let p99 = |inside: usize| self.latency[inside].quantile(0.99);
        [time("api.latency.p99.kubelet.struck_zone", p99(1)), time("api.latency.p99.kubelet.other_zones", p99(0))]
    }
}
