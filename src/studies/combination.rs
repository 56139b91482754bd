//! One plan of a study that varies something.

use reports::Row;
use sim_eks::Plan;
use std::sync::Arc;

/// One plan of a study that varies something, and what is set in it.
#[derive(Clone, Debug, PartialEq)]
pub struct Combination {
    /// Its name in the answer.
    pub name: String,
    /// What is set, by path. All combinations of a study have the same paths, and objectives on the same measures.
    pub settings: Vec<(String, String)>,
    /// The plan.
    pub plan: Arc<Plan>,
}

impl Combination {
    /// A row with its name and settings.
    pub(super) fn named(&self, row: Row) -> Row {
        Row { name: self.name.clone(), settings: self.settings.clone(), ..row }
    }
}
