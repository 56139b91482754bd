//! `ekssim compare SCENARIO --try PATH=VALUE`: a scenario as it is, and with one thing changed in each alternative.

use super::asker::Asker;
use super::studying::carry_out;
use crate::arguments::Compare;
use crate::exit::{Ended, Failure};
use ekssim::studies::Source;
use ekssim::{Runs, study};
use reports::{compared, pairs};
use sim_eks::Plan;
use sim_eks::plan::Variant;
use std::sync::Arc;

/// Alternatives in one comparison, at most.
const ALTERNATIVES_MAX: usize = 50;

/// Runs a scenario, what is tried in it, and other scenarios with the same draws, and shows what each comes to.
///
/// # Errors
/// If the input is wrong, a signal came, or stdout cannot be written.
pub(super) fn alternatives(arguments: &Compare) -> Result<Ended, Failure> {
    let first = arguments.first.to_string_lossy();
    if arguments.tries.is_empty() && arguments.others.is_empty() {
        let problem = "name what to compare it with: --try PATH=VALUE, another scenario, or an eksctl file";
        return Err(Failure::Usage(format!("{first}: {problem}")));
    }
    let count = arguments.tries.len() + arguments.others.len();
    if count > ALTERNATIVES_MAX {
        return Err(Failure::Usage(format!(
            "{count} alternatives are too many; {ALTERNATIVES_MAX} are allowed, and `ekssim sweep` takes more"
        )));
    }
    let base = arguments.asked.of(&first);
    let asker = Asker::new(&base)?;
    let mut plan = asker.with(&[])?;
    let mut others = Vec::new();
    for tried in &arguments.tries {
        others.push((tried.clone(), asker.variation(std::slice::from_ref(tried))?));
    }
    for other in &arguments.others {
        let name = other.to_string_lossy().into_owned();
        let is_cluster =
            other.extension().is_some_and(|ending| ["yaml", "yml"].iter().any(|of| ending.eq_ignore_ascii_case(of)));
        let plan = match is_cluster {
            true => Source { cluster: Some(other), ..asker.source() }.plan(&first, &[])?,
            false => asker.source().plan(&name, &[])?,
        };
        others.push((name, plan));
    }
    put_beside(&mut plan, others)?;
    let plans = plans(&plan);
    carry_out(&arguments.asked, Runs::default(), &plans, |settings| {
        let document = study(plan, settings)?;
        let mut answer = compared(&document);
        answer.details.splice(..0, arguments.pairs.then(|| pairs(&document)));
        Ok(answer)
    })
}

/// A plan and its variants, each as it is run.
pub(super) fn plans(plan: &Plan) -> Vec<Arc<Plan>> {
    let variants = plan.variants.iter().map(|variant| Arc::new(plan.variant(variant)));
    std::iter::once(Arc::new(plan.clone())).chain(variants).collect()
}

/// Makes other plans the variants of one.
pub(super) fn put_beside(plan: &mut Plan, others: Vec<(String, Plan)>) -> Result<(), Failure> {
    plan.base = "as it is".to_owned();
    plan.variants.clear();
    for (name, mut other) in others {
        if other.duration != plan.duration || other.warm_up != plan.warm_up {
            let problem = "has another duration or warm_up than the first scenario: they cannot be compared run by run";
            return Err(Failure::Usage(format!("{name}: {problem}")));
        }
        if plan.variants.iter().any(|variant| variant.name == name) {
            return Err(Failure::Usage(format!("{name}: is named twice")));
        }
        other.variants.clear();
        other.objectives.clone_from(&plan.objectives);
        plan.variants.push(Variant { name, plan: other });
    }
    Ok(())
}
