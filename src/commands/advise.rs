//! `ekssim advise SCENARIO`: the changes with which a cluster meets its objectives.

use super::asker::Asker;
use super::patch::Patcher;
use super::studying::report;
use crate::arguments::Advise;
use crate::exit::{Ended, Failure};
use ekssim::studies::{self, Advisor, Inquiry, Remedy};
use ekssim::{Report, Runs, Study};
use sim_eks::Model;
use sim_study::StudyError;

/// Tries what could help the cluster in a scenario, and shows what does.
///
/// # Errors
/// If the input is wrong or has no objective to improve, a signal came, or stdout cannot be written.
pub fn advise(arguments: &Advise) -> Result<Ended, Failure> {
    let question = arguments.asked.of(&arguments.scenario);
    let (patcher, asker) = match &arguments.patch {
        Some(folder) => {
            Patcher::open(folder, &question, &arguments.asked).map(|(patcher, asker)| (Some(patcher), asker))?
        }
        None => (None, Asker::new(&question)?),
    };
    let plan = asker.with(&[])?.without_variants();
    if plan.objectives.is_empty() {
        let problem = "has no objective, so that nothing says what would be better; add one: [objectives]";
        return Err(Failure::Usage(format!("{}: {problem}", arguments.scenario)));
    }
    let resolve = |sets: &[String]| asker.variation(sets).ok();
    let (advisor, mut advice) = (Advisor::new(plan, &resolve), None);
    let search = |study: &Study<'_>| Ok(advice.insert(advisor.advise(study)?).answer());
    let ended = report(&arguments.asked, Runs::default(), |study| advisor.work(study), search)?;
    // A shard has no advice.
    if let Some((patcher, advice)) = patcher.zip(advice) {
        patcher.write(&asker, &advice, &arguments.asked)?;
    }
    Ok(ended)
}

/// Adds to the report of a run what the fault does in other zones, and the change that helps most.
///
/// # Errors
/// If a signal came, or the simulator fails.
pub(super) fn follow_up(asker: &Asker<'_>, report: &mut Report, settings: &Study<'_>) -> Result<(), StudyError> {
    let plan = report.model();
    studies::follow_up_report(report, &|remedy| with(asker, &plan, remedy), settings)
}

/// The plan with a remedy; `None` if the cluster cannot have it, or has it already.
fn with(asker: &Asker<'_>, plan: &Model, remedy: &Remedy) -> Option<Model> {
    let other = asker.variation(&remedy.sets).ok()?;
    (other.cluster != plan.cluster || !plan.differences(&other).is_empty()).then_some(other)
}
