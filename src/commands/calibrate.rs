//! `ekssim calibrate SCENARIO [MEASURE=]VALUE`: what a drill has measured, beside what the model says.

use super::asker::Asker;
use super::measured::Measures;
use super::studying::inquire;
use crate::arguments::Calibrate;
use crate::exit::{Ended, Failure};
use ekssim::studies::Calibration;
use std::sync::Arc;

/// Says how far the model is off, and what would explain it.
///
/// # Errors
/// If the input is wrong, a signal came, or the system fails.
pub fn calibrate(arguments: &Calibrate) -> Result<Ended, Failure> {
    let Calibrate { scenario, measured: typed, asked } = arguments;
    asked.refuse_verdict_options("calibrate")?;
    let mut question = asked.of(scenario);
    // A sampling error must not be taken for a wrong parameter.
    question.inputs.exact = true;
    let asker = Asker::new(&question)?;
    let model = asker.variation(&[])?;
    let (measure, value) = typed.split_once('=').unwrap_or(("workload.recovery", typed));
    let measure = Measures::of(&model)?.named(measure.trim())?.name.clone();
    // A threshold is read in the unit of its measure.
    let bounded = asker.with(&["objectives=null".to_owned(), format!("objectives.{measure}=<= {}", value.trim())]);
    let measured =
        bounded.ok().and_then(|plan| Some(plan.objectives.iter().find(|of| of.measure == measure)?.threshold));
    let expected = "expected a value in the metric's unit, such as 7m30s, 99.5% or 12";
    let measured = measured.ok_or_else(|| Failure::Usage(format!("{measure}: {expected}, found {value:?}")))?;
    inquire(
        asked,
        &asker.fit(),
        &Calibration { source: asker.source(), scenario, plan: Arc::new(model.plan), measure, measured },
    )
}
