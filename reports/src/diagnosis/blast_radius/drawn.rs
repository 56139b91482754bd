//! What the pod placements that were drawn, but not simulated, say about a verdict.

use super::BlastRadius;
use crate::results::numbers::format_chance;
use serde::{Deserialize, Serialize};
use sim_eks::record::LimitStatus;

/// The drawn placements in which a failure exposes services.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DrawnExposure {
    /// The service that is exposed most often.
    pub service: String,
    /// The number of placements that expose a service.
    pub exposed: u32,
    /// The number of drawn placements.
    pub placements: u32,
    /// What that means for the verdict.
    pub role: DrawnRole,
}

/// The meaning of exposed placements for a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DrawnRole {
    /// Every run in such a placement misses a limit, so their share is the chance of a miss.
    Harmful,
    /// Likewise, but that chance is too close to 1 in 10 to decide.
    Borderline,
    /// No run was made in such a placement.
    NotSimulated,
}

impl DrawnExposure {
    pub(crate) fn describe(&self) -> String {
        let DrawnExposure { service, exposed, placements, role } = self;
        let share = format_chance(f64::from(*exposed) / f64::from(*placements));
        let exposure = format!("{share} of {placements} drawn pod placements expose {service}");
        match role {
            DrawnRole::Harmful => format!("{exposure} to that harm"),
            DrawnRole::Borderline => format!("{exposure} to that harm, too close to the allowed 10 % to decide"),
            DrawnRole::NotSimulated => format!("{exposure} in a way that none of the runs covers"),
        }
    }
}

impl BlastRadius {
    /// Gives the outages over a limit that originate in `root` the chance of the drawn placements, because the runs were
    /// chosen to include such a placement.
    pub fn set_chance_of_outages(&mut self, root: &str, exposed: u32, placements: u32) {
        for result in self.limits.iter_mut().flat_map(|limits| &mut limits.services) {
            if result.status != LimitStatus::Over || result.root.as_ref().unwrap_or(&result.name) != root {
                continue;
            }
            (result.affected_placements, result.placements) = (exposed, placements);
            for row in self.users.iter_mut().filter(|row| row.name == result.name) {
                row.share_of_placements = result.chance();
            }
            for row in self.down.iter_mut().chain(&mut self.dependencies).filter(|row| row.name == result.name) {
                row.share_of_placements = Some(result.chance());
            }
        }
    }
}
