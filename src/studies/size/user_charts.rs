//! What users feel at each size, from the runs that priced and tested it.

use super::search::SearchState;
use super::size_sequence::has_zone_failure;
use crate::runs::trial::Trial;
use crate::studies::shared::experience::{self, Experience, NORMAL_OPERATION};
use reports::chart::{Axis, Diagram};
use sim_study::Unit;

pub(super) fn in_normal_operation(trial: &Trial) -> Experience {
    match trial.model.objects.first_step(&trial.model) {
        Some(_) => Experience::before_incident(&trial.findings),
        None => Experience::of_whole_run(&trial.findings),
    }
}

/// Charts the sizes that have the instance type and the settings of the answer.
pub(super) fn charts(searcher: &SearchState<'_>) -> Vec<Diagram> {
    let states = &searcher.candidate_states;
    let answer = searcher.chosen.as_ref().map(|(at, _)| &states[*at]).or(states.last()).map(|it| it.candidate);
    let Some(answer) = answer.filter(|it| experience::has_known_traffic(&it.model)) else { return Vec::new() };
    let family = || states.iter().enumerate().filter(|(_, it)| it.candidate.family_id == answer.family_id);
    // NodePools have no number of nodes to choose.
    let has_node_counts = family().any(|(_, it)| it.candidate.nodes != answer.nodes);
    let largest = searcher.families.get(&answer.family_id).and_then(|family| family.largest.as_ref());
    let incident = if has_zone_failure(&answer.model) { "the worst zone is lost" } else { "during the incident" };
    let mut curves = [NORMAL_OPERATION, incident].map(|label| (label.to_owned(), Vec::new()));
    for (at, state) in family() {
        let Some(usd) = state.monthly_cost_usd else { continue };
        let x = if has_node_counts { f64::from(state.candidate.nodes) } else { usd };
        let [normal, during] = state.experience.clone();
        let as_largest = largest.filter(|it| it.0 == at).map(|(_, trial)| Experience::during_incident(&trial.findings));
        curves[0].1.extend(normal.map(|it| (x, it)));
        curves[1].1.extend(during.or(as_largest).map(|it| (x, it)));
    }
    let x = if has_node_counts { Axis::new("nodes", Unit::Count) } else { Axis::new("monthly cost", Unit::Usd) };
    experience::charts(&answer.model, &x, &curves)
}
