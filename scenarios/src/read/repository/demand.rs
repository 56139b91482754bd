//! Decides which sources need not be rendered, because their names put them in an environment that is not judged.
//!
//! A wrong guess here changes no input: whatever the judged environment turns out to have is rendered when it is selected.

use super::environments::{labels_of, share_a_template};
use super::labels::{Label, is_sample};
use super::unit::Unit;
use sim_kernel::SortedSet;

/// The environments that a command judges.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Demand<'n> {
    All,
    /// Those that may be production.
    Production,
    Named(&'n str),
}

impl Demand<'_> {
    pub fn includes(self, label: &Label) -> bool {
        match self {
            Demand::All => true,
            Demand::Production => label.is_production() || label.key.contains("live"),
            Demand::Named(name) => {
                let asked = Label::new(name).key;
                label.key.is_subset(&asked) || asked.is_subset(&label.key)
            }
        }
    }

    /// Returns for each unit whether it seems to be only in other environments. Every source must know its files.
    pub fn other_units(self, units: &[Unit]) -> Vec<bool> {
        let labels = labels_of(units);
        let is_asked = Vec::from_iter(labels.iter().map(|label| label.as_ref().is_some_and(|it| self.includes(it))));
        let asked = Vec::from_iter(units.iter().zip(&is_asked).filter(|it| *it.1).map(|it| it.0));
        if self == Demand::All || asked.is_empty() {
            return vec![false; units.len()];
        }
        let judged = (0..units.len()).filter(|it| is_asked[*it] || labels[*it].is_none());
        let files = SortedSet::from_iter(judged.flat_map(|it| units[it].files()));
        // Without a version of anything that is judged, a name may be that of a service, or of a second production.
        let mut related = SortedSet::new();
        for (unit, label) in units.iter().zip(&labels) {
            if let Some(label) = label
                && (self != Demand::Production && !label.is_lone || unit.files().iter().any(|it| files.contains(it)))
            {
                related.insert(&label.key);
            }
        }
        let is_other = |(index, unit): (usize, &Unit)| match &labels[index] {
            _ if is_asked[index] || is_sample(&unit.steps) => false,
            Some(label) => related.contains(&&label.key),
            None => unit.is_fallback && asked.iter().any(|it| share_a_template(unit, it)),
        };
        units.iter().enumerate().map(is_other).collect()
    }
}
