//! The rates at which the choice would change. A rate matters only by whether it makes its incident one that is judged.

use super::ranking::{Ranking, choose};
use super::targets::{IncidentVerdict, JUDGED_EVENTS_A_YEAR_MIN};
use serde_json::{Value, json};
use sim_kernel::SortedMap;

/// Returns the entries of `year.turning_points` in `result.json`.
pub(super) fn to_json(ranking: &Ranking) -> Value {
    let incidents = ranking.years.iter().flat_map(|year| year.incidents.iter().skip(1));
    let mut points = Vec::new();
    for (name, counted_a_year) in SortedMap::from_iter(incidents.map(|it| (&it.name, it.events_a_year))) {
        let is_judged = |incident: &IncidentVerdict| incident.is_judged() != (incident.name == *name);
        let (_, other) = choose(&ranking.architectures, &ranking.years, &is_judged);
        if let Some(best) = other.best.filter(|best| *best != ranking.choice()) {
            points.push(json!({
                "name": name,
                "events_a_year": JUDGED_EVENTS_A_YEAR_MIN,
                "counted_a_year": counted_a_year,
                "architecture": ranking.architectures[best].name,
                "is_upper_bound": false,
            }));
        }
    }
    points.into()
}
