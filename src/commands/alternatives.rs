//! `ekssim compare SCENARIO --try PATH=VALUE`: compares a scenario with alternatives that each change one setting.

use super::execution::execute_variant_study;
use super::model_loader::ModelLoader;
use crate::arguments::Compare;
use crate::exit::{Completion, Failure};
use ekssim::studies::Source;
use ekssim::study_model_without_replays;
use reports::internal::answer::NextStep;
use reports::pairs;
use scenarios::internal::adds_examples;
use sim_eks::Model;
use sim_eks::plan::Variant;
use std::sync::Arc;

/// The maximum number of alternatives in one comparison.
const ALTERNATIVES_MAX: usize = 50;

/// Runs a scenario and its alternatives with the same random numbers, and prints the comparison.
///
/// # Errors
/// If the input is invalid, the command is interrupted, or stdout cannot be written.
pub(super) fn compare_alternatives(arguments: &Compare) -> Result<Completion, Failure> {
    let first = arguments.first.to_string_lossy();
    if arguments.alternative_settings.is_empty() && arguments.others.is_empty() {
        let problem = "nothing to compare it with. Add --try PATH=VALUE, another scenario or an eksctl file";
        return Err(Failure::Usage(format!("{first}: {problem}")));
    }
    let count = arguments.alternative_settings.len() + arguments.others.len();
    if count > ALTERNATIVES_MAX {
        return Err(Failure::Usage(format!(
            "expected at most {ALTERNATIVES_MAX} alternatives, found {count}. For more, use `ekssim sweep`"
        )));
    }
    let base = arguments.common.with_scenario(&first);
    let mut loader = ModelLoader::new(&base)?;
    let overrides = arguments.alternative_settings.iter().map(|setting| vec![setting.clone()]);
    loader.equalize_durations(&overrides.chain([Vec::new()]).collect::<Vec<_>>())?;
    let mut model = loader.load(&[])?;
    let fit = loader.fit_check_for(&model)?;
    let mut others = Vec::new();
    for setting in &arguments.alternative_settings {
        let other = loader.load_variation(std::slice::from_ref(setting))?;
        if adds_examples(&other) && !adds_examples(&model) && other.deployments.len() > model.deployments.len() {
            let problem = "that names one of the scenario's examples, which do not run in your cluster";
            return Err(Failure::Usage(format!("--try {setting}: {problem}. Name one of your own")));
        }
        others.push((setting.clone(), other));
    }
    for other in &arguments.others {
        let name = other.to_string_lossy().into_owned();
        let is_cluster = other
            .extension()
            .is_some_and(|actual| ["yaml", "yml"].iter().any(|extension| actual.eq_ignore_ascii_case(extension)));
        let model = match is_cluster {
            true => Source { cluster: Some(other), ..loader.source() }.model(&first, &[])?,
            false => loader.source().model(&name, &[])?,
        };
        others.push((name, model));
    }
    replace_variants(&mut model, others)?;
    let models = model_and_variants(&model);
    execute_variant_study(&arguments.common, &fit, &first, &models, |options| {
        let report = study_model_without_replays(model, options)?;
        let mut result = report.compared();
        result.details.splice(..0, arguments.pairs.then(|| pairs(&report)));
        result.edit_answer(|answer| {
            answer.screen.next_steps.retain(|step| match step {
                NextStep::Run(sets) => sets.iter().all(|set| arguments.alternative_settings.contains(set)),
                _ => true,
            });
        });
        Ok(result)
    })
}

/// Returns a model and the models of its variants.
pub(super) fn model_and_variants(model: &Model) -> Vec<Arc<Model>> {
    std::iter::once(model.clone()).chain(model.variant_models()).map(Arc::new).collect()
}

/// Replaces the variants of `model` with `others`. Fails if two of `others` have the same name, or if one differs from
/// `model` in its duration or warm-up.
pub(super) fn replace_variants(model: &mut Model, mut others: Vec<(String, Model)>) -> Result<(), Failure> {
    scenarios::share_default_warm_up(others.iter_mut().map(|(_, other)| &mut other.plan).chain([&mut model.plan]));
    model.base = reports::internal::UNCHANGED.to_owned();
    *model = reports::internal::base_scenario(model.clone());
    for (name, mut other) in others {
        if other.duration != model.duration || other.warm_up != model.warm_up {
            let problem =
                "its duration or warm_up differs from that of the first scenario, so their runs cannot be compared";
            return Err(Failure::Usage(format!("{name}: {problem}")));
        }
        if model.variants.iter().any(|variant| variant.name == name) {
            return Err(Failure::Usage(format!("{name}: specified more than once")));
        }
        other = reports::internal::base_scenario(other);
        other.objectives.clone_from(&model.objectives);
        model.variants.push(Variant { name, plan: other.plan });
        model.variant_objects.push(other.objects);
    }
    Ok(())
}
