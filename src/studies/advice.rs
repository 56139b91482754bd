//! `ekssim advise`: the changes with which a cluster meets its objectives and keeps its services up.
//!
//! [`leads`] reads causes from the diagnosis, [`remedies`] turns each into changes, and [`search`] tries them on a few
//! runs, scored by [`goals`]. [`advisor`] confirms the result on other runs, and [`answer`] puts it into words.

mod advisor;
mod answer;
mod follow_up;
mod goals;
mod leads;
mod remedies;
mod sample;
mod search;
mod variants;

pub use advisor::{Advice, Advisor, Assessment, Recommendation};
pub use follow_up::follow_up_report;
pub(super) use leads::remedies_for_misses;
pub use remedies::{Remedy, remedies_for};
pub use variants::{advice_of, runs_of_advice};
