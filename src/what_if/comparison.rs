//! Compares a scenario with alternatives, on the same random numbers.

use super::after_fix::AfterFix;
use super::{Alternatives, with_equal_durations};
use crate::runs::study_alternatives;
use crate::studies::{Completeness, Observer, Source};
use crate::{Report, RunOptions, SimulationError};
use reports::StudyResult;
use reports::answer::Entry;
use reports::results::short_answer::NextStep;
use reports::results::study_result::label::Label;
use scenarios::scenario::architecture::NamedArchitecture;
use scenarios::scenario::own_cluster::adds_examples;
use sim_eks::plan::{AwsService, Variant};
use sim_eks::spec::Spec;
use sim_eks::{Model, Plan};
use sim_study::StudyError;
use std::path::PathBuf;

/// The maximum number of alternatives in one comparison.
const ALTERNATIVES_MAX: usize = 50;

/// A comparison that is ready to run.
pub struct Comparison {
    /// Today's cluster, with a variant for each alternative.
    pub model: Model,
    alternatives: Alternatives,
    /// The scenario and the values of `--try`, with which the comparison is repeated after a fix.
    scenario: String,
    tried: Vec<String>,
}

impl Comparison {
    /// `tried` has the values of `--try`, and `files` other scenarios or eksctl files. Sizing the first takes runs.
    ///
    /// # Errors
    /// If the input is invalid, there is nothing to compare, or the runs fail.
    pub fn new(
        source: Source<'_>,
        scenario: &str,
        tried: &[String],
        files: &[PathBuf],
        options: &RunOptions<'_>,
        observer: Observer<'_>,
    ) -> Result<Self, SimulationError> {
        let count = tried.len() + files.len();
        if count == 0 {
            let problem = "nothing to compare it with. Add --try PATH=VALUE, --try fargate or another architecture, a scenario or an eksctl file";
            return Err(SimulationError::Question(format!("{scenario}: {problem}")));
        }
        if count > ALTERNATIVES_MAX {
            let problem = format!(
                "expected at most {ALTERNATIVES_MAX} alternatives, found {count}. For more, use `ekssim sweep`"
            );
            return Err(SimulationError::Question(problem));
        }
        let own_sets = with_unexposed_today(source, scenario, tried);
        let source = Source { sets: &own_sets, ..source };
        let alternatives = Alternatives::new(source, scenario, tried, options, observer)?;
        if files.is_empty() {
            alternatives.require_one()?;
        }
        let variations = Vec::from_iter(alternatives.possible.iter().map(|it| it.sets.clone()).chain([Vec::new()]));
        let sets = with_equal_durations(source, scenario, &variations)?;
        let source = Source { sets: &sets, ..source };
        let (mut model, mut others) = (source.model(scenario, &[])?, Vec::new());
        for alternative in &alternatives.possible {
            let mut other = source.model_variation(scenario, &alternative.sets)?;
            if adds_examples(&other) && !adds_examples(&model) && other.deployments.len() > model.deployments.len() {
                let problem = "that names one of the scenario's examples, which do not run in your cluster";
                return Err(SimulationError::Question(format!(
                    "--try {}: {problem}. Name one of your own",
                    alternative.name
                )));
            }
            // The answer says what each alternative changes.
            other.notes.retain(|note| NamedArchitecture::of_field(&note.field).is_none());
            others.push((alternative.name.clone(), other));
        }
        for file in files {
            let name = file.to_string_lossy().into_owned();
            let is_cluster =
                file.extension().is_some_and(|it| it.eq_ignore_ascii_case("yaml") || it.eq_ignore_ascii_case("yml"));
            let other = match is_cluster {
                true => Source { cluster: Some(file), ..source }.model(scenario, &[])?,
                false => source.model(&name, &[])?,
            };
            others.push((name, other));
        }
        let completeness = Completeness::of(&source, &model);
        for (_, other) in &mut others {
            let doubt = completeness.doubt_about_shrinking(&model, other);
            other.objects.defects.extend(doubt);
        }
        replace_variants(&mut model, others)?;
        Ok(Comparison { model, alternatives, scenario: scenario.to_owned(), tried: tried.to_vec() })
    }

    /// Runs all rows. With `has_pairs`, the alternatives are also compared with each other.
    ///
    /// # Errors
    /// If the runs fail.
    pub fn run(
        self,
        has_pairs: bool,
        options: &RunOptions<'_>,
        observer: Observer<'_>,
    ) -> Result<StudyResult, StudyError> {
        self.run_rows(has_pairs, options, observer).map(|(result, _)| result)
    }

    /// Like [`Comparison::run`], with the further runs that a choice of architecture needs: what each row loses if nothing
    /// can be launched and, if none passes, the choice after the application's fix. `source` is that of [`Comparison::new`].
    ///
    /// # Errors
    /// If the runs fail.
    pub fn run_in_full(
        mut self,
        source: Source<'_>,
        has_pairs: bool,
        options: &RunOptions<'_>,
        observer: Observer<'_>,
    ) -> Result<StudyResult, StudyError> {
        self.alternatives.measure_without_launches(source, options)?;
        let (scenario, tried, lacks_requests) =
            (self.scenario.clone(), self.tried.clone(), self.alternatives.lacks_requests);
        let (mut result, report) = self.run_rows(has_pairs, options, observer)?;
        if tried.iter().any(|it| Alternatives::is_named(it)) {
            let question = AfterFix { source, scenario: &scenario, tried: &tried, lacks_requests };
            question.add_to(&mut result, &report, options)?;
        }
        Ok(result)
    }

    fn run_rows(
        self,
        has_pairs: bool,
        options: &RunOptions<'_>,
        observer: Observer<'_>,
    ) -> Result<(StudyResult, Report), StudyError> {
        let unpriced = unpriced_s3_saving(&self.model);
        let on_first_runs = |report: &mut Report| observer.preview(|| report.compared());
        let report = study_alternatives(self.model, options, observer.on_findings.map(|_| &on_first_runs as _))?;
        let mut result = report.compared();
        result.details.splice(..0, has_pairs.then(|| reports::pairs(&report)));
        self.alternatives.add_to(&mut result);
        result.edit_answer(|answer| answer.extend(unpriced));
        // The report knows a row only by its name, and no setting gives the row of a file.
        result.edit_answer(|answer| {
            answer.screen.next_steps.retain_mut(|step| {
                let NextStep::Run(sets) = step else { return true };
                let chosen = self.alternatives.possible.iter().find(|it| sets.contains(&it.name));
                chosen.map(|it| sets.clone_from(&it.sets)).is_some()
            });
        });
        let is_chosen = |name: &str| result.named.get("recommended").is_some_and(|it| it == name);
        if let Some(chosen) =
            self.alternatives.possible.iter().find(|it| Alternatives::is_named(&it.name) && is_chosen(&it.name))
        {
            result.edit_answer(|answer| {
                answer.add(Label::Caveat.entry(
                    "this is one scenario. To compare the same architectures over a year of incidents, run ekssim benchmark",
                ));
                answer.screen.next_steps = vec![NextStep::Run(chosen.sets.clone())];
            });
        }
        Ok((result, report))
    }
}

/// Returns the settings of `source`. If the scenario needs what only an alternative has, such as Spot Instances, a further
/// one lets it run on today's cluster too.
fn with_unexposed_today(source: Source<'_>, scenario: &str, tried: &[String]) -> Vec<String> {
    let applies = |sets: &[String]| {
        source.model_variation(scenario, sets).is_ok_and(|it| Spec::of(&it).why_not_applicable().is_none())
    };
    let waiver = ["own_cluster.requires=[]".to_owned()];
    let is_needed = !applies(&[]) && applies(&waiver) && tried.iter().any(|text| applies(&Alternatives::sets_of(text)));
    source.sets.iter().cloned().chain(waiver.into_iter().filter(|_| is_needed)).collect()
}

/// Says so if a row gains or loses the VPC endpoint for S3, and nothing says how much of the NAT traffic that takes.
fn unpriced_s3_saving(model: &Model) -> Option<Entry> {
    let has_endpoint = |plan: &Plan| plan.cluster.network.vpc_endpoints.contains(&AwsService::S3);
    let traffic = |plan: &Plan| plan.parameters.cost.nat_gb_per_hour;
    let row = model.variants.iter().find(|it| {
        has_endpoint(&it.plan) != has_endpoint(model)
            && traffic(&it.plan) == traffic(model)
            && !it.plan.cluster.network.nat_gateways.is_empty()
    })?;
    let text = format!(
        "with {}, the NAT traffic that an endpoint for S3 saves is not priced. State its share, as in --set network.s3_share=80%",
        row.name
    );
    Some(Label::Caveat.entry(text))
}

/// Replaces the variants of `model` with `others`. Fails if two of `others` have the same name, or if one differs from
/// `model` in its duration or warm-up.
fn replace_variants(model: &mut Model, mut others: Vec<(String, Model)>) -> Result<(), SimulationError> {
    scenarios::share_default_warm_up(others.iter_mut().map(|(_, other)| &mut other.plan).chain([&mut model.plan]));
    model.base = reports::answer::alternatives::UNCHANGED.to_owned();
    *model = reports::diagnosis::scope::base_scenario(model.clone());
    for (name, mut other) in others {
        if other.duration != model.duration || other.warm_up != model.warm_up {
            let problem =
                "its duration or warm_up differs from that of the first scenario, so their runs cannot be compared";
            return Err(SimulationError::Question(format!("{name}: {problem}")));
        }
        if model.variants.iter().any(|variant| variant.name == name) {
            return Err(SimulationError::Question(format!("{name}: specified more than once")));
        }
        other = reports::diagnosis::scope::base_scenario(other);
        other.objectives.clone_from(&model.objectives);
        model.variants.push(Variant { name, plan: other.plan });
        model.variant_objects.push(other.objects);
    }
    Ok(())
}
