//! Loads the incidents of a year.

use crate::studies::shared::Source;
use crate::studies::shared::year::{BASELINE_SCENARIO, NODE_EXPIRY, Nodes, Year, YearlyIncident};
use scenarios::InputErrors;
use sim_eks::Model;
use sim_study::years::Rate;
use std::sync::Arc;

/// A kind of recurring incident.
#[derive(Clone, Debug, PartialEq)]
pub struct Incident {
    /// The name, such as `zone-lost`.
    pub name: String,
    /// The number of occurrences per year.
    pub rate: Rate,
    /// A description of the data that the rate is based on.
    pub source: String,
    /// The variants of the incident (zone and duration), each with its probability. Empty if the incident never occurs.
    pub forms: Vec<(f64, Arc<Model>)>,
}

impl Incident {
    /// Whether the answer lists the incident. A NodePool has the row of expiry even if its nodes never get that old.
    pub(super) fn has_row(&self) -> bool {
        !self.forms.is_empty() || self.name == NODE_EXPIRY
    }
}

/// Loads what can happen to a cluster in a year. The list starts with a baseline, which is one hour without an incident,
/// followed by the [`super::INCIDENTS`] and the routine changes that the cluster has. `custom_rates` overrides the
/// default rates by incident name.
///
/// # Errors
/// Returns all errors in the cluster's input.
pub fn incidents_of_year(source: &Source<'_>, custom_rates: &[(String, Rate)]) -> Result<Vec<Incident>, InputErrors> {
    let baseline = &source.model(BASELINE_SCENARIO, &[])?;
    let year = Year { baseline, nodes: Nodes::of(baseline), custom_rates, has_mean_durations: false };
    let mut incidents = Vec::new();
    for YearlyIncident { name, rate, source: basis, variants } in
        year.failures().into_iter().chain(year.routine_changes())
    {
        let mut forms = Vec::new();
        for variant in variants {
            forms.push((variant.probability, Arc::new(source.model(&variant.scenario, &variant.sets)?)));
        }
        incidents.push(Incident { name: name.to_owned(), rate, source: basis, forms });
    }
    Ok(incidents)
}
