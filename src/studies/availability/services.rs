//! The yearly downtime of each service.

use super::downtime::{Unavailability, causes};
use super::{Availability, Incident};
use crate::studies::shared::year::user_services;
use reports::diagnosis::scope::Gap;
use sim_eks::Model;
use sim_eks::record::LimitDoubt;
use sim_eks::spec::{GraphService, ServiceGraph};
use sim_kernel::CompactSort;
use sim_study::is_frequent;
use sim_study::years::{Cause, IntervalEstimate, chance_to_keep, minutes_within};

/// The precision with which the chances of two services are compared. Below it, their mean downtime ranks them.
const CHANCE_PRECISION: f64 = 0.001;

/// The year of one service or dependency.
pub(super) struct ServiceYear {
    pub name: String,
    /// One cause for each incident.
    pub causes: Vec<Cause>,
    /// The probability of meeting the availability target.
    pub chance: f64,
    /// The mean downtime in minutes.
    pub minutes: IntervalEstimate,
}

impl ServiceYear {
    fn of(study: &Availability, incidents: &[Incident], name: &str, variants: &[Unavailability]) -> ServiceYear {
        let causes = causes(incidents, variants.iter().map(|variant| variant.of_service(name)));
        let (chance, minutes) = (chance_to_keep(&causes, study.allowed_minutes()), minutes_within(&causes));
        ServiceYear { name: name.to_owned(), causes, chance, minutes }
    }
}

/// Returns the service whose users lose the most time. `variants` has the times lost.
pub(super) fn most_time_lost(study: &Availability, model: &Model, variants: &[Unavailability]) -> Option<ServiceYear> {
    let years = user_services(model).into_iter().map(|name| ServiceYear::of(study, &study.incidents, &name, variants));
    years.min_by(|a, b| b.minutes.value.total_cmp(&a.minutes.value))
}

/// Returns the year of each service and dependency of `model`, with the first `incidents` of the study. The one that is
/// least likely to meet the target comes first.
pub(super) fn worst_first(
    study: &Availability,
    incidents: &[Incident],
    model: &Model,
    variants: &[Unavailability],
) -> Vec<ServiceYear> {
    let year = |service: &GraphService| ServiceYear::of(study, incidents, &service.name, variants);
    let mut years: Vec<ServiceYear> =
        ServiceGraph::of(model).services().iter().filter(|service| service.is_judged).map(year).collect();
    let chance = |year: &ServiceYear| (year.chance / CHANCE_PRECISION).round();
    years.compact_sort_by(|a, b| chance(a).total_cmp(&chance(b)).then(b.minutes.value.total_cmp(&a.minutes.value)));
    years
}

/// Returns a gap if guessed calls would give a service a clearly lower chance than the `worst` one has without them.
pub(super) fn deciding_guess(
    study: &Availability,
    model: &Model,
    worst: &ServiceYear,
    with_guesses: &[Unavailability],
) -> Option<Gap> {
    model.objects.service_map.calls.iter().find(|call| call.is_guessed)?;
    let year = worst_first(study, &study.incidents, model, with_guesses).into_iter().next()?;
    is_frequent(worst.chance - year.chance)
        .then(|| Gap::UndecidedLimit { doubt: LimitDoubt::GuessedCall(year.name.clone()), name: year.name })
}
