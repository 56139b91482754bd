//! The study behind `ekssim size`. It checks the question, searches the sizes that `candidates` builds from the user's
//! files, and adds the advice on replicas and further savings.

mod candidates;

use super::capacity_check::CapacityCheck;
use super::config_edits::NodeGroupDefinitions;
use super::confirmation::{Auditor, DecidingWeakness};
use super::other_types::OtherType;
use super::peak_load::PeakLoad;
use super::replicas::{KnownLoads, WorkloadChange};
use super::run_analysis::results_by_zone;
use super::search::{ChosenSize, Question, ReplicaAdvice, Replicas, SearchResult, SizeSearch};
use super::{groups, smaller_requests, usage_objectives};
use crate::RunOptions;
use crate::runs::trial::Trial;
use crate::runs::{PlannedRuns, Runner};
use crate::studies::shared::completeness::Completeness;
use crate::studies::shared::growth::{HOW_TO_MEASURE_LOAD, overloaded_services, unmeasured_services};
use crate::studies::shared::missing_requests::MissingRequests;
use crate::studies::shared::observer::{Observer, Phase};
use crate::studies::shared::{
    AssumptionCheck, Baseline, Depth, FitCheck, Growth, GrowthError, Source, dependency_load,
};
use crate::studies::{StudyDefinition, StudyResult};
use candidates::CandidateBuilder;
use reports::results::short_answer::Place;
use reports::results::study_result::label::Label;
use scenarios::InputErrors;
use scenarios::audience::is_application;
use scenarios::measured::AT_PEAK;
use sim_eks::Model;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_study::{Objective, StudyError};
use std::sync::Arc;

const CAPACITY: &str = "incidents/capacity";
const CAPACITY_WITH_LAUNCHES: &str = "incidents/capacity-with-launches";

/// The options that define which cluster configurations are tested. By default, the study chooses a size for every node
/// group and NodePool, and keeps their current instance types.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct SizingOptions {
    /// The node groups and NodePools to size, by name.
    pub groups: Vec<String>,
    /// The node counts to test (`--nodes`). Each count is the total over all node groups that are being sized.
    pub nodes: Vec<u32>,
    /// The EC2 instance types to test (`--types`).
    pub types: Vec<String>,
    /// Alternative settings to test with each size. Each alternative is a list of `(path, value)` pairs, as in `--set
    /// path=value`. All alternatives must set the same paths.
    pub alternatives: Vec<Vec<(String, String)>>,
    /// The factors by which the workloads are scaled before the cluster is sized.
    pub growth: Growth,
    /// Whether to accept a size that risks downtime (`--allow-downtime`). A size risks downtime if all its nodes are in
    /// one zone, or if a fault takes down a service that has several replicas.
    pub allows_downtime: bool,
}

/// The reason why a cluster cannot be sized.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SizingError {
    /// The files or settings are invalid.
    #[error(transparent)]
    Input(#[from] InputErrors),
    /// The growth cannot be applied to the workloads.
    #[error(transparent)]
    Growth(#[from] GrowthError),
    /// The scenario or the options cannot be used to size this cluster. For example, the scenario has no objective.
    #[error("{0}")]
    Question(String),
}

/// A study that finds the cheapest size for a cluster's node groups and NodePools. The size must meet the objectives of
/// a scenario.
pub struct Sizing<'a> {
    source: Source<'a>,
    scenario: &'a str,
    peak_load: Option<PeakLoad>,
    fit_check: FitCheck,
    search: SizeSearch,
    audit: Option<AuditFn>,
    options: SizingOptions,
    /// `None` also if the user has named the alternatives to test.
    known_loads: Option<KnownLoads>,
    /// Likewise.
    smaller_requests: Option<WorkloadChange>,
    other_type: Option<OtherType>,
}

type AuditResult = Result<Vec<DecidingWeakness>, StudyError>;
type AuditFn = fn(Source<'_>, &[String], &RunOptions<'_>) -> AuditResult;

impl<'a> Sizing<'a> {
    /// The scenario that asks the same of every architecture: each pod has a node within ten minutes of a zone's loss.
    pub const WITH_LAUNCHES: &'static str = "incidents/capacity-in-ten-minutes";

    /// Returns the scenario that asks only whether the nodes hold the pods when a zone is lost. Node groups must do so
    /// without new nodes. NodePools and Fargate keep no spare nodes, so a cluster with those may launch some.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn capacity_scenario(source: Source<'_>) -> Result<&'static str, InputErrors> {
        let model = source.model(CAPACITY_WITH_LAUNCHES, &[])?;
        let launches = !model.cluster.fargate_profiles.is_empty()
            || model.cluster.node_groups.iter().any(|group| Spec::of(&model).is_dynamic_node_pool(group));
        Ok(if launches { CAPACITY_WITH_LAUNCHES } else { CAPACITY })
    }

    /// Creates the study and builds the candidate cluster configurations. The scenario is loaded once for each
    /// candidate.
    ///
    /// # Errors
    /// [`SizingError`] if the input is invalid, the growth cannot be applied, or the options do not apply to the
    /// cluster.
    pub fn new(source: Source<'a>, scenario: &'a str, options: &SizingOptions) -> Result<Self, SizingError> {
        let current = Arc::new(reports::diagnosis::scope::base_scenario(source.model(scenario, &[])?));
        validate_scenario(&current, scenario)?;
        let measured = &current.objects.measured;
        let at_peak = (!measured.workloads.is_empty() && measured.load.is_none()).then(|| AT_PEAK.to_owned());
        let base = match &at_peak {
            Some(set) => source.model_variation(scenario, std::slice::from_ref(set))?,
            None => Model::clone(&current),
        };
        let has_nodes_or_types = !options.nodes.is_empty() || !options.types.is_empty();
        let missing_requests = MissingRequests::of(&base);
        let lacks_requests = missing_requests.as_ref().is_some_and(MissingRequests::makes_sizing_unreliable);
        let bounds_downtime = |objective: &Objective| {
            ["service.downtime", "workload.downtime", "workload.replicated_downtime"].contains(&&*objective.measure)
        };
        let assumed_replicas = applications_with_assumed_replicas(&base);
        let is_replica_count_known = assumed_replicas.is_empty();
        let completeness = Completeness::of(&source, &base);
        let has_explicit_node_counts = !options.nodes.is_empty();
        let group_definitions = NodeGroupDefinitions::new(Arc::clone(&current), &source, scenario);
        let confined_workloads =
            if question_of(scenario) == Question::Capacity { applications_in_one_zone(&base) } else { Vec::new() };
        let builder = CandidateBuilder {
            source,
            scenario,
            options,
            base_model: &base,
            sized_groups: groups::select_groups_to_size(&base, &options.groups, has_nodes_or_types)?,
            group_definitions: &group_definitions,
            added_objectives: usage_objectives::resource_usage_objectives(&base),
            peak_load_setting: at_peak,
            rejects_service_outages: !options.allows_downtime && !base.objectives.iter().any(bounds_downtime),
            completeness,
            allows_smaller_cluster: has_explicit_node_counts
                || completeness.is_complete()
                    && is_replica_count_known
                    && !lacks_requests
                    && confined_workloads.is_empty(),
            assumed_requests: None,
        };
        let mut grown = base.clone();
        let hpa_capped = options.growth.apply_to_model(&mut grown)?;
        let is_whole_cluster = question_of(scenario) == Question::Objectives
            && !has_nodes_or_types
            && options.groups.is_empty()
            && !builder.sized_groups.is_empty();
        let request_range =
            (lacks_requests && completeness.is_complete()).then(|| builder.build_request_range()).transpose()?;
        let (notes, fargate) = (builder.result_notes(&grown), is_whole_cluster.then(|| builder.build_fargate_option()));
        let plain_search = builder.build_search()?;
        let (kept_nodes, other_type) = (builder.binding_rules(&grown), builder.cheapest_other_type(&grown));
        let has_own_settings = options.alternatives.iter().any(|settings| !settings.is_empty());
        let search = SizeSearch {
            notes,
            kept_nodes,
            hpa_capped_workloads: hpa_capped,
            doubts: doubts_about_growth(&base, &options.growth),
            confined_workloads,
            fargate,
            missing_requests,
            request_range,
            assumed_replicas,
            current_model: Some(current),
            node_group_definitions: Some(group_definitions),
            ..plain_search
        };
        let peak = PeakLoad::of(&grown, &options.growth);
        Ok(Sizing {
            source,
            scenario,
            peak_load: peak,
            fit_check: FitCheck::new(source, scenario, &base)?,
            search,
            audit: None,
            options: options.clone(),
            known_loads: KnownLoads::of(&base).filter(|_| !has_own_settings),
            smaller_requests: smaller_requests::offer(&base).filter(|_| !has_own_settings),
            other_type,
        })
    }

    /// Rejects a smaller size for which `audit` names a new weakness.
    #[must_use]
    pub fn with_audit(self, audit: AuditFn) -> Self {
        Sizing { audit: Some(audit), ..self }
    }

    /// Returns only the size that the study recommends, if it finds one.
    pub(crate) fn chosen_size(&self, options: &RunOptions<'_>) -> Result<Option<ChosenSize>, StudyError> {
        if let Some((larger, text)) = self.with_enough_replicas(options)? {
            return Ok(larger.chosen_size(options)?.map(|size| ChosenSize { more_replicas: Some(text), ..size }));
        }
        let audit = self.auditor();
        let mut chosen = self.search.choose(options, audit.as_ref().map(|audit| audit as Auditor<'_>))?;
        chosen.iter_mut().for_each(|size| size.sets.retain(|set| set != AT_PEAK));
        Ok(chosen)
    }

    /// Returns the same study with other replicas or requests, unless the input rejects them.
    fn with_change(&self, change: &WorkloadChange) -> Option<Sizing<'a>> {
        let options = SizingOptions { alternatives: vec![change.settings.clone()], ..self.options.clone() };
        Some(Sizing { audit: self.audit, ..Sizing::new(self.source, self.scenario, &options).ok()? })
    }

    /// Returns the study with the replicas that the load needs and a sentence on them, if today's are too few.
    fn with_enough_replicas(&self, options: &RunOptions<'_>) -> Result<Option<(Sizing<'a>, String)>, StudyError> {
        let Some(loads) = &self.known_loads else { return Ok(None) };
        let Some(more) = loads.more(&Runner::new(options)?)? else { return Ok(None) };
        Ok(self.with_change(&more).zip(Some(format!("The load needs {}{}", more.text, loads.condition()))))
    }

    /// Finds the cheapest size with fewer replicas. It is only offered, because the stated load may not be the peak.
    fn advice_on_fewer_replicas(&self, options: &RunOptions<'_>) -> Result<Option<ReplicaAdvice>, StudyError> {
        let Some(loads) = self.known_loads.as_ref().filter(|_| !self.search.has_growth) else { return Ok(None) };
        let Some(fewer) = loads.fewer(&Runner::new(options)?)? else { return Ok(None) };
        let size = self.cheapest_size_with(&fewer, options)?;
        Ok(size.map(|(size, sets)| ReplicaAdvice::Fewer { text: fewer.text, size, sets }))
    }

    /// Returns the cheapest size that passes after a change, with its settings.
    fn cheapest_size_with(
        &self,
        change: &WorkloadChange,
        options: &RunOptions<'_>,
    ) -> Result<Option<(super::output::ChosenSizeSummary, Vec<String>)>, StudyError> {
        let Some(smaller) = self.with_change(change) else { return Ok(None) };
        let audit = smaller.auditor();
        smaller.search.cheapest_sufficient(options, audit.as_ref().map(|audit| audit as Auditor<'_>))
    }

    fn auditor(&self) -> Option<impl Fn(&[String], &RunOptions<'_>) -> AuditResult> {
        // An audit does not know the cluster or the workloads of a scenario.
        let is_own = self.source.extras.imported.is_some_and(|files| files.has_cluster() && files.has_workloads());
        let audit = self.audit.filter(|_| is_own || self.search.question == Question::Capacity)?;
        Some(move |sets: &[String], options: &RunOptions<'_>| audit(self.source, sets, options))
    }

    /// Returns the check that compares the simulated cluster with measurements from the real cluster. If the check
    /// warns of a poor match, callers should show that warning with the sizing result.
    pub fn fit(&self) -> &FitCheck {
        &self.fit_check
    }
}

impl StudyDefinition for Sizing<'_> {
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        self.search.planned_runs(options)
    }

    fn answer(&self, options: &RunOptions<'_>, observer: Observer<'_>) -> Result<StudyResult, StudyError> {
        observer.start(Phase::TestingReplicas);
        match self.with_enough_replicas(options)? {
            Some((larger, text)) => larger.answer_with(Replicas::Raised(&text), options, observer),
            None => self.answer_with(Replicas::Current(&|| self.advice_on_fewer_replicas(options)), options, observer),
        }
    }
}

impl Sizing<'_> {
    /// Adds what could save money beyond the chosen size, whose results are `trial`.
    fn offer_savings(
        &self,
        trial: &Trial,
        result: &mut StudyResult,
        options: &RunOptions<'_>,
    ) -> Result<(), StudyError> {
        if let Some((entry, fields)) =
            self.other_type.as_ref().and_then(|it| it.describe(&trial.model, &trial.findings))
        {
            result.edit_answer(|answer| answer.add(entry));
            result.named.insert("other_type".to_owned(), fields);
        }
        let Some(offer) = self.smaller_requests.as_ref().filter(|_| !self.search.has_growth) else { return Ok(()) };
        let Some((size, sets)) = self.cheapest_size_with(offer, options)? else { return Ok(()) };
        let saving =
            super::pricing::monthly_cost(&trial.findings).zip(size.cost_in_whole_cents()).map(|(own, new)| own - new);
        if saving >= Some(1.0) {
            let brief = format!(
                "Did the measurement see the peak of {}? Then smaller requests need {}, for {} a month less",
                offer.text,
                counted(size.nodes_before as usize, "node"),
                super::output::format_usd(saving)
            );
            let in_full = format!("{brief}: {}", reports::set_flags(&sets));
            result.edit_answer(|answer| answer.add(Label::Question.entry(in_full).placed(Place::Answer)));
            let fields =
                serde_json::json!({ "name": size.name, "usd_a_month": size.cost_in_whole_cents(), "set": sets });
            result.named.insert("smaller_requests".to_owned(), fields);
        }
        Ok(())
    }

    fn answer_with(
        &self,
        replicas: Replicas<'_>,
        options: &RunOptions<'_>,
        observer: Observer<'_>,
    ) -> Result<StudyResult, StudyError> {
        let audit = self.auditor();
        let auditor = audit.as_ref().map(|audit| audit as Auditor<'_>);
        let SearchResult { study_result: mut result, candidate, passing_trial } =
            self.search.run(options, auditor, self.peak_load.as_ref(), replicas, observer)?;
        self.peak_load.iter().for_each(|peak| peak.add_to(&mut result));
        if let Some(trial) = &passing_trial {
            self.offer_savings(trial, &mut result, options)?;
        }
        // The check reloads the model from `--set` arguments, which lack the growth.
        if let Some((candidate, trial)) = candidate.zip(passing_trial).filter(|_| !self.search.has_growth) {
            observer.preview(|| result.clone());
            observer.start(Phase::CheckingAssumptions);
            let mut baseline = Baseline::new(&trial.model, &trial.findings, &trial.diagnoses, &trial.records);
            baseline.runs = results_by_zone(&trial).map(|(findings, _)| findings.replications).sum();
            let check = AssumptionCheck::new(self.source, self.scenario, &candidate.changes.sets);
            if let Some(sensitivity) = check.run(&baseline, Depth::Short, options)? {
                result = result.with_sensitivity(&sensitivity);
            }
        }
        let result = result.with_input_warnings(candidate.map(|it| Spec::of(&it.model)).as_slice());
        Ok(result.with_clusters(self.search.current_model.as_deref().map(Spec::of).as_slice()))
    }
}

/// Returns the applications that count with one replica only because their manifests have no `spec.replicas`. Owners
/// leave that field out when something else scales the workload.
fn applications_with_assumed_replicas(model: &Model) -> Vec<String> {
    let spec = Spec::of(model);
    let is_assumed = |index: &usize| is_application(model, *index) && spec.workload(*index).has_assumed_replicas();
    (0..model.deployments.len()).filter(is_assumed).map(|index| model.workload_full_name(index)).collect()
}

fn question_of(scenario: &str) -> Question {
    if [CAPACITY, CAPACITY_WITH_LAUNCHES, Sizing::WITH_LAUNCHES].contains(&scenario) {
        Question::Capacity
    } else {
        Question::Objectives
    }
}

fn applications_in_one_zone(model: &Model) -> Vec<String> {
    let check = CapacityCheck::of(model);
    let is_confined = |index: &usize| {
        let planned = &model.deployments[*index];
        is_application(model, *index)
            && planned.replicas > 0
            && model.cluster.fargate_profile_of(planned).is_none()
            && !Spec::of(model).workload(*index).has_zonal_volume()
            && !check.fits_several_zones(*index)
    };
    (0..model.deployments.len()).filter(is_confined).map(|index| model.workload_full_name(index)).collect()
}

fn doubts_about_growth(model: &Model, growth: &Growth) -> Vec<String> {
    let Some(factor) = growth.all.filter(|factor| *factor > 1.0) else { return Vec::new() };
    let growing = growth.workloads(model);
    let unmeasured = unmeasured_services(model, &growing).map(|text| format!("{text}. {HOW_TO_MEASURE_LOAD}"));
    let unknown =
        dependency_load::unknown_capacity(model, factor).map(|text| format!("{text}. State its workers and latency"));
    let overloaded = [overloaded_services(model, &growing, factor), dependency_load::overloaded(model, factor)];
    [unmeasured, unknown].into_iter().chain(overloaded).flatten().collect()
}

fn validate_scenario(model: &Model, scenario: &str) -> Result<(), SizingError> {
    let problem = if let Some(reason) = Spec::of(model).why_not_applicable() {
        reason
    } else if model.objectives.is_empty() {
        "the scenario has no objective to size for. Add one, such as --objective 'workload.recovery<=10m'"
    } else if model.creation.is_some() {
        "the scenario creates its cluster, so there is no monthly cost to compare. Use another scenario"
    } else {
        return Ok(());
    };
    Err(SizingError::Question(format!("{scenario}: {problem}")))
}
