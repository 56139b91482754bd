//! One combination of settings in a sweep.

use reports::Row;
use sim_eks::Model;
use std::sync::Arc;

/// A plan, with the settings that distinguish it from the study's other plans.
#[derive(Clone, Debug, PartialEq)]
pub struct Combination {
    /// The name of this combination in the study's result table.
    pub name: String,
    /// The settings, as `--set` paths and values. All combinations of a study must set the same paths, and their
    /// objectives must use the same metrics.
    pub settings: Vec<(String, String)>,
    /// The plan with these settings applied.
    pub model: Arc<Model>,
}

impl Combination {
    /// Returns `row` with this combination's name and settings.
    pub(crate) fn label_row(&self, row: Row) -> Row {
        Row { name: self.name.clone(), settings: self.settings.clone(), ..row }
    }
}
