//! The outage that the replay of a run has to show.

use crate::diagnosis::blast_radius::BlastRadius;
use crate::results::VerdictStatus;
use sim_eks::record::LimitStatus;

/// Returns the service whose outage a run's conclusion states, with its mean downtime in seconds. A MET states no
/// outage over a limit, because that outage is rare.
pub fn leading_outage(radius: &BlastRadius, verdict: Option<VerdictStatus>) -> Option<(&str, f64)> {
    let Some(limits) = &radius.limits else {
        let service = radius.down.iter().find(|it| !it.is_brief() && !it.never_served)?;
        return Some((&service.name, service.downtime_s));
    };
    let service = limits.services.iter().find(|it| !it.is_brief() && it.downtime_s > 0.0)?;
    (service.status == LimitStatus::Within || verdict != Some(VerdictStatus::Met))
        .then_some((&service.name, service.downtime_s))
}
