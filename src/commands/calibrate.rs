//! `ekssim calibrate SCENARIO MEASURE=VALUE`: what a drill has measured, beside what the model says.

use super::asker::Asker;
use super::studying::carry_out;
use crate::arguments::Calibrate;
use crate::exit::{Ended, Failure};
use ekssim::Runs;
use ekssim::studies::{self, Group, Knob, scaled};
use sim_eks::parameters::DECLARATIONS;
use sim_eks::{Confidence, Declaration, Plan};
use std::sync::Arc;

/// Factors by which an uncertain parameter may be off.
const FACTORS: [f64; 4] = [0.25, 0.5, 2.0, 4.0];
/// Kinds of parameters that have a size.
const SIZED: [&str; 4] = ["duration", "law of durations", "count", "number"];
/// Groups that no behaviour depends on.
const OF_MONEY: [&str; 1] = ["cost."];

/// Says how far the model is off, and what would explain it.
///
/// # Errors
/// If the input is wrong, a signal came, or stdout cannot be written.
pub fn calibrate(arguments: &Calibrate) -> Result<Ended, Failure> {
    let question = arguments.asked.of(&arguments.scenario);
    let asker = Asker::new(&question)?;
    let wanted = "wanted is a measure and what was measured, such as workload.recovery=7m30s";
    let (measure, value) = arguments
        .measured
        .split_once('=')
        .ok_or_else(|| Failure::Usage(format!("{}: {wanted}", arguments.measured)))?;
    // As an objective it is checked as any other, and read in its unit.
    let measured = format!("objectives.{}=<= {}", measure.trim(), value.trim());
    let load = |sets: &[String]| -> Result<Plan, Failure> {
        let mut plan = asker.with(&[std::slice::from_ref(&measured), sets].concat())?;
        plan.objectives.retain(|objective| objective.measure == measure.trim());
        plan.variants.clear();
        Ok(plan)
    };
    let plan = load(&[])?;
    let is_open = |declared: &&Declaration| {
        SIZED.contains(&declared.kind)
            && !OF_MONEY.iter().any(|group| declared.path.starts_with(group))
            && !plan.settings.iter().any(|setting| setting.path == declared.path)
    };
    let knob = |declared: &Declaration| {
        let text = plan.parameters.get(declared.path)?;
        let attempt = |factor: &f64| {
            let value = scaled(&text, *factor).filter(|value| *value != text)?;
            // What a parameter cannot be explains nothing.
            let other = load(&[format!("{}={value}", declared.path)]).ok()?;
            Some((*factor, Arc::new(other)))
        };
        let tries: Vec<_> = FACTORS.iter().filter_map(attempt).collect();
        let is_unsure = declared.confidence != Confidence::Documented;
        let source = format!("{}: {}", format!("{:?}", declared.confidence).to_lowercase(), declared.source);
        (!tries.is_empty()).then(|| Knob { path: declared.path.to_owned(), is_unsure, source, tries })
    };
    let open: Vec<&Declaration> = DECLARATIONS.iter().filter(is_open).collect();
    let mut groups = Vec::new();
    for group in open.chunk_by(|a, b| group_of(a) == group_of(b)) {
        let ends = [FACTORS[0], FACTORS[FACTORS.len() - 1]].map(|factor| {
            // One after the other: what one of them cannot be leaves the others as they are.
            let set = |declared: &&Declaration| {
                let value = scaled(&plan.parameters.get(declared.path)?, factor)?;
                plan.parameters.clone().set(declared.path, &value).ok()?;
                Some(format!("{}={value}", declared.path))
            };
            load(&group.iter().filter_map(set).collect::<Vec<_>>()).ok().map(Arc::new)
        });
        let knobs: Vec<Knob> = group.iter().filter_map(|declared| knob(declared)).collect();
        groups.push(Group { ends: ends.into_iter().flatten().collect(), knobs });
    }
    let plan = Arc::new(plan);
    let tried = groups.iter().flat_map(|group| {
        group.ends.iter().chain(group.knobs.iter().flat_map(|knob| knob.tries.iter().map(|(_, plan)| plan)))
    });
    let plans: Vec<Arc<Plan>> = std::iter::once(&plan).chain(tried).cloned().collect();
    let asked = studies::Calibration { plan: Arc::clone(&plan), groups };
    carry_out(&arguments.asked, Runs::Exactly(Runs::FIRST), &plans, |study| studies::calibrate(&asked, study))
}

/// What a parameter is about: the first part of its path.
fn group_of(declared: &Declaration) -> &'static str {
    declared.path.split('.').next().unwrap_or(declared.path)
}
