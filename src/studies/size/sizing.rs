//! Builds the candidate cluster configurations that `ekssim size` tests, based on the user's input files.

use super::capacity_check::CapacityCheck;
use super::config_edits::{ConfigEdits, GroupSize, NodeGroupDefinitions, ResizePlan};
use super::confirmation::{Auditor, DecidingWeakness};
use super::groups::{self, EquallySizedGroups, format_instance_types, is_autoscaled};
use super::ip_addresses::changes_to_lower_pod_limits;
use super::kept_nodes::KeptNodes;
use super::node_pools::{BUFFER_PERCENTAGES, NodePoolSizer};
use super::other_types::{self, OtherType};
use super::peak_load::PeakLoad;
use super::rejection_reason::format_name_list;
use super::replicas::{KnownLoads, WorkloadChange};
use super::run_analysis::results_by_zone;
use super::search::{
    ChosenSize, FargateOption, Question, ReplicaAdvice, Replicas, SearchResult, SizeCandidate, SizeSearch,
};
use super::size_sequence::{NodeCounts, SizeConstraints, SizeSequence, has_zone_failure};
use super::smaller_requests;
use super::usage_objectives;
use crate::runs::Runner;
use crate::runs::trial::Trial;
use crate::studies::shared::completeness::Completeness;
use crate::studies::shared::dependency_load;
use crate::studies::shared::growth::{HOW_TO_MEASURE_LOAD, overloaded_services, unmeasured_services};
use crate::studies::shared::missing_requests::MissingRequests;
use crate::studies::shared::missing_requests::{ASSUMED_REQUESTS, AssumedRequests};
use crate::studies::shared::observer::{Observer, Phase};
use crate::studies::shared::settings::node_group_setting;
use crate::studies::shared::{AssumptionCheck, Baseline, Depth, FitCheck, Growth, GrowthError, Source};
use crate::studies::{StudyDefinition, StudyResult};
use crate::{PlannedRuns, RunOptions};
use reports::internal::answer::{Label, Place};
use scenarios::InputErrors;
use scenarios::internal::is_application;
use scenarios::measured::{self, AT_PEAK};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_eks::{Model, Plan};
use sim_kernel::internal::CompactSort;
use sim_study::{Objective, StudyError};
use std::sync::Arc;

/// The approximate number of cluster sizes to test for each instance type, unless `--nodes` lists the sizes.
const SIZES_PER_TYPE: usize = 60;
/// The approximate maximum number of candidates over all instance types and settings, unless `--nodes` lists the sizes.
const CANDIDATES_MAX: usize = 600;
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

/// Builds the candidate cluster configurations from the user's input and options.
#[derive(Clone)]
struct CandidateBuilder<'m> {
    source: Source<'m>,
    scenario: &'m str,
    options: &'m SizingOptions,
    base_model: &'m Model,
    /// The indices of the node groups and NodePools that are being sized.
    sized_groups: Vec<usize>,
    group_definitions: &'m NodeGroupDefinitions,
    /// The objectives that each candidate must meet in addition to the scenario's.
    added_objectives: Vec<Objective>,
    /// The `--set` argument that makes every candidate run at the peak load measured in the real cluster. It is `None`
    /// if the input has no measurements, or if the user has set `measured_load`.
    peak_load_setting: Option<String>,
    rejects_service_outages: bool,
    completeness: Completeness,
    allows_smaller_cluster: bool,
    /// The requests to give to pods that have none.
    assumed_requests: Option<AssumedRequests>,
}

/// A group of candidates that have the same instance type and the same settings, and differ only in size.
struct CandidateFamily<'f> {
    index: usize,
    instance_type: Option<&'f str>,
    settings: &'f [(String, String)],
}

/// The ways in which a candidate prepares for extra load without a higher node count: higher node group maximums,
/// higher NodePool limits, a capacity buffer, or a `maxPods` that lets the scheduler use the IP addresses of all nodes.
#[derive(Clone, Default)]
struct HeadroomOption {
    name: Option<String>,
    raises_max_size: bool,
    changes: ConfigEdits,
}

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
        let current = Arc::new(reports::internal::base_scenario(source.model(scenario, &[])?));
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

    /// Rejects a smaller size for which `audit` names a new weakness. Not part of the API.
    #[doc(hidden)]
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

    fn answer(&self, options: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        self.answer_observed(options, Observer::NONE)
    }

    fn answer_observed(&self, options: &RunOptions<'_>, observer: Observer<'_>) -> Result<StudyResult, StudyError> {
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

/// Returns the display name of a size, such as `6 × m5.large` or `13 nodes in 5 node groups`. `sets` holds the node
/// groups that are being sized, and `types` lists the instance types that their nodes use.
fn size_display_name(model: &Model, sets: &[EquallySizedGroups], types: &[String]) -> String {
    let all = &model.cluster.node_groups;
    let used: Vec<_> = sets.iter().flatten().map(|index| &all[*index]).filter(|group| group.desired > 0).collect();
    let nodes: u32 = used.iter().map(|group| group.desired).sum();
    let is_even = |set: &EquallySizedGroups| set.iter().all(|index| all[*index].desired == all[set[0]].desired);
    match (sets, types, &used[..]) {
        ([], ..) if all.is_empty() => "Fargate".to_owned(),
        ([], ..) => "the current NodePools".to_owned(),
        ([set], [name], [first, _, ..]) if is_even(set) => format!("{nodes} × {name} ({} per zone)", first.desired),
        (_, [name], [group]) if all.len() > 1 => format!("{nodes} × {name} in {}", group.name),
        (_, [name], [] | [_]) => format!("{nodes} × {name}"),
        (_, [name], _) => format!("{nodes} × {name} in {} node groups", used.len()),
        _ => format!("{} in {} node groups", counted(nodes as usize, "node"), used.len()),
    }
}

impl CandidateFamily<'_> {
    fn set_arguments(&self) -> Vec<String> {
        self.settings.iter().map(|(path, value)| format!("{path}={value}")).collect()
    }
}

impl CandidateBuilder<'_> {
    /// Builds a search that only chooses a size, and compares it with nothing.
    fn build_search(&self) -> Result<SizeSearch, SizingError> {
        Ok(SizeSearch {
            title: self.base_model.title.clone(),
            candidates: self.build_all()?,
            notes: Vec::new(),
            hpa_capped_workloads: Vec::new(),
            doubts: Vec::new(),
            kept_nodes: Vec::new(),
            confined_workloads: Vec::new(),
            question: question_of(self.scenario),
            needs_spare_nodes: [CAPACITY, CAPACITY_WITH_LAUNCHES].contains(&self.scenario),
            has_growth: self.options.growth != Growth::default(),
            rejects_avoidable_outages: self.rejects_service_outages,
            fargate: None,
            missing_requests: None,
            request_range: None,
            assumed_replicas: Vec::new(),
            completeness: self.completeness,
            has_smaller_candidates: self.allows_smaller_cluster,
            has_explicit_node_counts: !self.options.nodes.is_empty(),
            current_model: None,
            node_group_definitions: None,
        })
    }

    /// Builds one search for each of [`ASSUMED_REQUESTS`]. They find what the pods need, so they may shrink the cluster.
    fn build_request_range(&self) -> Result<Box<[SizeSearch; 2]>, SizingError> {
        let [low, high] = ASSUMED_REQUESTS.map(|requests| {
            CandidateBuilder { assumed_requests: Some(requests), allows_smaller_cluster: true, ..self.clone() }
                .build_search()
        });
        Ok(Box::new([low?, high?]))
    }

    fn build_all(&self) -> Result<Vec<SizeCandidate>, SizingError> {
        let SizingOptions { types, alternatives, .. } = self.options;
        let types: Vec<Option<&str>> =
            if types.is_empty() { vec![None] } else { types.iter().map(|it| Some(&**it)).collect() };
        let alternatives = if alternatives.is_empty() { &[Vec::new()][..] } else { alternatives };
        let sizes = (CANDIDATES_MAX / (types.len() * alternatives.len())).clamp(2, SIZES_PER_TYPE);
        let pairs = types.iter().flat_map(|instance_type| alternatives.iter().map(move |it| (*instance_type, it)));
        let mut candidates = Vec::new();
        for (number, (instance_type, settings)) in pairs.enumerate() {
            candidates.extend(self.build_family(&CandidateFamily { index: number, instance_type, settings }, sizes)?);
        }
        let metrics = |candidate: &SizeCandidate| {
            candidate.model.objectives.iter().map(|it| it.measure.clone()).collect::<Vec<_>>()
        };
        match candidates.iter().find(|other| metrics(other) != metrics(&candidates[0])) {
            Some(other) => Err(SizingError::Question(format!(
                "{}: its objectives use different metrics than those of {}",
                other.name, candidates[0].name
            ))),
            None => Ok(candidates),
        }
    }

    fn build_family(&self, family: &CandidateFamily<'_>, max_sizes: usize) -> Result<Vec<SizeCandidate>, SizingError> {
        let groups = &self.base_model.cluster.node_groups;
        let sized = self.sized_groups.iter().map(|index| &groups[*index]).filter(|group| group.pool.is_none());
        let instance_type_settings = sized.filter_map(|group| {
            let new = family.instance_type.filter(|new| *new != format_instance_types(group))?;
            Some(node_group_setting(group, "instance_type", new))
        });
        let instance_type_settings: Vec<String> = instance_type_settings.collect();
        let model = self.load_model(
            &[instance_type_settings.clone(), family.set_arguments(), Vec::from_iter(self.peak_load_setting.clone())]
                .concat(),
        )?;
        if model.cluster.node_groups.iter().map(|group| &group.name).ne(groups.iter().map(|group| &group.name)) {
            return Err(SizingError::Question(format!(
                "{}: a setting of size must not add or remove node groups",
                family.set_arguments().join(", ")
            )));
        }
        let demand = CapacityCheck::of(&model);
        let sets = groups::partition_into_equally_sized_groups(&model, &demand.capacity, &self.sized_groups);
        let sequence = SizeSequence::new(&demand, &sets, &self.constraints(&model, &sets));
        let headroom_options = self.spare_capacity_options(&demand);
        let mut sizes: Vec<Option<NodeCounts>> = match &self.options.nodes[..] {
            _ if sets.is_empty() => Vec::new(),
            [] => sequence.sample_sizes((max_sizes / headroom_options.len()).max(2)).into_iter().map(Some).collect(),
            node_counts => sequence.sizes_for_node_counts(node_counts).into_iter().map(Some).collect(),
        };
        if self.options.nodes.is_empty()
            && instance_type_settings.is_empty()
            && sequence.autoscaler_keeps_configured_size()
        {
            sizes.insert(0, None);
        }
        let mut candidates: Vec<SizeCandidate> = Vec::new();
        for size in &sizes {
            for headroom in &headroom_options {
                let groups = size.as_ref().map(|size| self.group_sizes(family, &sets, &sequence, size, headroom));
                let mut resize =
                    ResizePlan { groups: groups.unwrap_or_default(), other_edits: headroom.changes.clone() };
                resize.other_edits.extend(&ConfigEdits::from_set_arguments(family.set_arguments()));
                resize.other_edits.sets.extend(self.peak_load_setting.clone());
                let changes = self.group_definitions.edits_for(&resize, |_| 0);
                if candidates.iter().all(|candidate| candidate.changes.sets != changes.sets) {
                    candidates.push(self.build_candidate(family, &sets, headroom, resize, changes)?);
                }
            }
        }
        Ok(candidates)
    }

    /// Returns the rules that keep more nodes of some group than the pods of `model` need.
    fn binding_rules(&self, model: &Model) -> Vec<KeptNodes> {
        let demand = CapacityCheck::of(model);
        let sets = groups::partition_into_equally_sized_groups(model, &demand.capacity, &self.sized_groups);
        let mut constraints = self.constraints(model, &sets);
        let mut rules = std::mem::take(&mut constraints.kept_nodes);
        if !rules.is_empty() {
            let needed = SizeSequence::new(&demand, &sets, &constraints).size_for_pods().clone();
            let is_binding = |rule: &KeptNodes| rule.floor.iter().zip(&needed).any(|(kept, needed)| kept > needed);
            rules.retain(|rule| rule.is_assumed || !self.options.nodes.is_empty() || is_binding(rule));
        }
        rules
    }

    /// Returns the other instance type on which the most expensive node groups would cost least.
    fn cheapest_other_type(&self, model: &Model) -> Option<OtherType> {
        let (demand, groups) = (CapacityCheck::of(model), &model.cluster.node_groups);
        let is_open = self.options.types.is_empty() && self.options.nodes.is_empty() && self.allows_smaller_cluster;
        (is_open && groups.iter().all(|group| group.pool.is_none())).then_some(())?;
        let sets = groups::partition_into_equally_sized_groups(model, &demand.capacity, &self.sized_groups);
        let price = |set: &EquallySizedGroups| -> f64 {
            set.iter().map(|at| f64::from(groups[*at].desired) * model.price_of(groups[*at].preferred())).sum()
        };
        let set = sets.iter().max_by(|a, b| price(a).total_cmp(&price(b)))?;
        let own_settings =
            self.options.alternatives.iter().take(1).flatten().map(|(path, value)| format!("{path}={value}"));
        let named = set.iter().filter(|_| sets.len() > 1).map(|at| format!("--group {} ", groups[*at].name));
        let named = String::from_iter(named);
        let pack = |name: &'static str| {
            let types = set.iter().map(|at| node_group_setting(&groups[*at], "instance_type", name));
            let settings = types.chain(own_settings.clone()).chain(self.peak_load_setting.clone());
            let other = self.load_model(&Vec::from_iter(settings)).ok()?;
            let other_demand = CapacityCheck::of(&other);
            (other_demand.workloads_that_fit_no_node() == demand.workloads_that_fit_no_node()).then_some(())?;
            let size =
                SizeSequence::new(&other_demand, &sets, &self.constraints(&other, &sets)).size_for_pods().clone();
            let (nodes, usd_an_hour) =
                (set.iter().map(|at| size[*at]).sum(), other_types::hourly_price(&other, size.into_iter()));
            (nodes > 0).then(|| OtherType { name, nodes, usd_an_hour, flags: format!("{named}--types {name}") })
        };
        other_types::shortlist(&demand, set)
            .into_iter()
            .filter_map(pack)
            .min_by(|a, b| a.usd_an_hour.total_cmp(&b.usd_an_hour))
    }

    fn constraints(&self, model: &Model, sets: &[EquallySizedGroups]) -> SizeConstraints {
        let growth = &self.options.growth;
        let growth = growth.single.iter().map(|(_, factor)| *factor).chain(growth.all).fold(1.0, f64::max);
        // Compute how many nodes of the new instance type provide at least the current CPU and memory of each group.
        let floor = self.base_model.cluster.node_groups.iter().zip(&model.cluster.node_groups).map(|(current, new)| {
            let [old, new] = [current, new].map(|group| group.preferred().allocatable);
            let nodes = |old: u64, new: u64| (u64::from(current.desired) * old).div_ceil(new.max(1)) as u32;
            nodes(old.milli_cpu, new.milli_cpu).max(nodes(old.memory_mib, new.memory_mib))
        });
        let today = Vec::from_iter(floor);
        SizeConstraints {
            kept_nodes: KeptNodes::of(model, sets, &today),
            min_nodes: (!self.allows_smaller_cluster).then_some(today),
            requires_zone_spread: self.rejects_service_outages && has_zone_failure(model),
            growth_factor: growth,
        }
    }

    /// Returns the spare capacity options to test with each size. The first option changes nothing. The next
    /// lowers `maxPods` if the nodes lack IP addresses. The next also raises node group maximums and NodePool limits.
    /// These cost nothing. The remaining options also add capacity buffers.
    fn spare_capacity_options(&self, demand: &CapacityCheck<'_>) -> Vec<HeadroomOption> {
        let mut headroom_options = vec![HeadroomOption::default()];
        let is_valid = |sets: &[String]| self.source.model_variation(self.scenario, sets).is_ok();
        let mut changes = changes_to_lower_pod_limits(demand.model, &self.sized_groups, is_valid);
        if !changes.sets.is_empty() {
            let name = Some("a lower maxPods".to_owned());
            headroom_options.push(HeadroomOption { name, raises_max_size: false, changes: changes.clone() });
        }
        let pools = NodePoolSizer::new(demand, &self.sized_groups);
        let limits = pools.changes_to_raise_limits(&self.source, self.scenario);
        let name = if limits.sets.is_empty() { "a higher maximum" } else { "higher limits" };
        changes.extend(&limits);
        let raised = HeadroomOption { name: Some(name.to_owned()), raises_max_size: true, changes };
        headroom_options.push(raised.clone());
        for (percent, buffer) in
            BUFFER_PERCENTAGES.into_iter().filter_map(|percent| Some((percent, pools.changes_to_add_buffers(percent)?)))
        {
            let mut headroom =
                HeadroomOption { name: Some(format!("a capacity buffer of {percent} %")), ..raised.clone() };
            headroom.changes.extend(&buffer);
            headroom_options.push(headroom);
        }
        headroom_options
    }

    fn group_sizes(
        &self,
        family: &CandidateFamily<'_>,
        sets: &[EquallySizedGroups],
        sequence: &SizeSequence<'_>,
        size: &NodeCounts,
        headroom: &HeadroomOption,
    ) -> Vec<GroupSize> {
        let size_of = |&index: &usize| {
            let group = &self.base_model.cluster.node_groups[index];
            let is_raised = headroom.raises_max_size && is_autoscaled(self.base_model, group);
            GroupSize {
                group_index: index,
                nodes: size[index],
                has_headroom: size[index] > sequence.smallest_fitting_size[index],
                required_max_size: if is_raised { sequence.size_for_peak_load[index] } else { 0 },
                instance_type: family.instance_type.map(str::to_owned),
            }
        };
        sets.iter().flatten().map(size_of).collect()
    }

    fn build_candidate(
        &self,
        family: &CandidateFamily<'_>,
        sets: &[EquallySizedGroups],
        headroom: &HeadroomOption,
        resize: ResizePlan,
        changes: ConfigEdits,
    ) -> Result<SizeCandidate, SizingError> {
        let model = self.load_model(&changes.sets)?;
        let sized: Vec<usize> = sets.iter().flatten().copied().collect();
        let groups = || sized.iter().map(|index| &model.cluster.node_groups[*index]);
        let nodes: u32 = groups().map(|group| group.desired).sum();
        let mut types: Vec<String> =
            groups().filter(|group| group.desired > 0 || nodes == 0).map(format_instance_types).collect();
        types.compact_sort();
        types.dedup();
        let instance_type = types.join("/");
        let mut name = size_display_name(&model, sets, &types);
        name.extend(headroom.name.iter().map(|headroom| format!(" with {headroom}")));
        name.extend(family.set_arguments().iter().map(|set| format!(", {set}")));
        let size_settings =
            [("nodes".to_owned(), nodes.to_string()), ("instance_type".to_owned(), instance_type.clone())];
        Ok(SizeCandidate {
            name,
            settings: size_settings.into_iter().chain(family.settings.iter().cloned()).collect(),
            nodes,
            instance_type,
            changes,
            resize,
            model: Arc::new(model),
            family_id: family.index,
            sized_groups: sized,
        })
    }

    fn build_fargate_option(&self) -> FargateOption {
        let obstacles = scenarios::internal::fargate_obstacles(self.base_model);
        if !obstacles.is_empty() {
            return FargateOption::Impossible(format!("it does not support {}", format_name_list(&obstacles)));
        }
        if !self.completeness.is_complete() {
            return FargateOption::Impossible("its price follows the pods, and not all of them were read".to_owned());
        }
        if MissingRequests::of_manifests(self.base_model).is_some_and(|missing| missing.makes_sizing_unreliable()) {
            return FargateOption::Impossible(
                "it gives only 0.25 vCPU and 0.5 GB to a pod without requests".to_owned(),
            );
        }
        let mut sets: Vec<String> =
            ["architecture=fargate".to_owned()].into_iter().chain(self.peak_load_setting.clone()).collect();
        // Fargate must run the same pods as the nodes.
        if let [only] = &self.options.alternatives[..] {
            sets.extend(
                only.iter()
                    .filter(|(path, _)| path.ends_with(".replicas"))
                    .map(|(path, value)| format!("{path}={value}")),
            );
        }
        let Ok(model) = self.load_model(&sets) else {
            let reason =
                "a profile for all pods needs private subnets, and the cluster or the scenario does not allow one";
            return FargateOption::Impossible(reason.to_owned());
        };
        let lines = vec!["add a Fargate profile for all namespaces, and remove the nodes".to_owned()];
        let mut settings =
            vec![("nodes".to_owned(), "0".to_owned()), ("instance_type".to_owned(), "Fargate".to_owned())];
        let paths = self.options.alternatives.iter().take(1).flatten();
        settings.extend(paths.map(|(path, _)| (path.clone(), String::new())));
        FargateOption::Candidate(Box::new(SizeCandidate {
            name: "Fargate".to_owned(),
            settings,
            nodes: 0,
            instance_type: "Fargate".to_owned(),
            changes: ConfigEdits { sets, display_lines: lines },
            resize: ResizePlan::default(),
            model: Arc::new(model),
            family_id: 0,
            sized_groups: Vec::new(),
        }))
    }

    fn load_model(&self, sets: &[String]) -> Result<Model, SizingError> {
        let mut model = self.source.model_variation(self.scenario, sets)?;
        if let Some(requests) = self.assumed_requests {
            requests.apply(&mut model);
        }
        self.options.growth.apply_to_model(&mut model)?;
        measured::update_warnings(&mut model);
        model.plan.objectives.extend(self.added_objectives.iter().cloned());
        Ok(model)
    }

    fn result_notes(&self, grown: &Plan) -> Vec<String> {
        let [current, after] = [&self.base_model.plan, grown]
            .map(|plan| plan.deployments.iter().map(|workload| u64::from(workload.replicas)).sum::<u64>());
        let groups = &self.base_model.cluster.node_groups;
        let names: Vec<&str> = self.sized_groups.iter().map(|index| &*groups[*index].name).collect();
        let verb = if names.len() == 1 { "is" } else { "are" };
        let notes = [
            (current != after).then(|| format!("The workloads grow from {current} to {after} pods.")),
            (self.options.growth != Growth::default())
                .then(|| "With growth, the assumptions behind the verdict are not tested.".to_owned()),
            (names.len() < groups.len())
                .then(|| format!("Only {} {verb} sized. Costs are for the whole cluster.", format_name_list(&names))),
            usage_objectives::added_objectives_note(&self.added_objectives),
        ];
        notes.into_iter().flatten().collect()
    }
}
