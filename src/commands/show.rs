//! `ekssim show SCENARIO`.

use super::asker::Asker;
use crate::arguments::{Question, Show};
use crate::exit::{Ended, Failure};
use crate::terminal;
use sim_eks::Plan;

/// Prints the resolved plan.
///
/// # Errors
/// If the input is wrong, or stdout cannot be written.
pub fn show(arguments: &Show) -> Result<Ended, Failure> {
    let plan = load(&arguments.question)?;
    terminal::print(&terminal::harmless(&scenarios::show(&plan)))?;
    Ok(Ended::Fine)
}

/// The plan of a question.
pub(super) fn load(question: &Question) -> Result<Plan, Failure> {
    Asker::new(question)?.with(&[])
}
