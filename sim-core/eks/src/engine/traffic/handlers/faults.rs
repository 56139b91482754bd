//! Faults that only requests notice. Several at a time add up.

use crate::engine::world::World;
use crate::fault::{Effect, Target};
use sim_traffic::Impairment;

/// The maximum combined slowdown of several faults.
const SLOWDOWN_MAX: f64 = 1e6;

impl World {
    pub(super) fn targets_are_frozen(&self) -> bool {
        self.faults.find(Target::LoadBalancerController, Effect::Stop).is_some()
    }

    pub(super) fn share_of_failing_checks(&self) -> f64 {
        self.faults.errors(Target::HealthChecks)
    }

    pub(super) fn impairment_of(&self, workload: usize) -> Impairment {
        self.faults.on(Target::Workload(workload)).fold(Impairment::NONE, |sum, fault| match fault.effect {
            Effect::Degrade { slowdown, errors, .. } => Impairment {
                slowdown: (sum.slowdown * slowdown).min(SLOWDOWN_MAX),
                errors: 1.0 - (1.0 - sum.errors) * (1.0 - errors),
            },
            _ => sum,
        })
    }
}
