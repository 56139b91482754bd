//! Loads the incidents that a diff compares. These are normal operation, the fault scenarios, and the transitions. A
//! transition is an operation that applies the change, such as a node group update. Each incident has one model before
//! the change and one after it.

use super::DiffScenarios;
use super::derived_incidents::ClusterAtRest;
use super::pinned_scenario::{PinnedScenario, fingerprint, with_imported_files};
use crate::studies::shared::Source;
use crate::studies::shared::cluster_incidents::{Event, SCENARIO as AUDIT_SCENARIO};
use scenarios::{Comparison, Imported, InputErrors, Suite, Transition, TransitionVariant};
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use sim_eks::spec::{Spec, StepSpec};
use std::path::Path;
use std::sync::Arc;

/// The scenario that tests whether the cluster can scale out. It is taken from the benchmark suite `suite-1`, because
/// the scenarios of `suite-2` need fewer nodes and so test less of the autoscaler's range.
const SCALE_OUT_SCENARIO: &str = "suite-1/spike";

/// The kind of an incident, which determines the metrics that are compared.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum IncidentKind {
    /// The cluster runs without a fault. This shows its cost and whether it is healthy.
    NormalOperation,
    /// The cluster undergoes the faults and changes of a scenario.
    Fault,
    /// An incident that an audit derives from the cluster. It is judged by the service limits, as in an audit.
    Derived,
    /// The workloads that the change starts are rolled out. This is compared with the earlier cluster at rest.
    RolloutOfNewServices,
    /// The workloads grow until the node autoscaler reaches its limit.
    ScaleOut,
    /// Nothing is simulated. The margins of memory and startup time are compared.
    Margins,
    /// The change is being applied to the running cluster, for example by a rolling update. This is compared with
    /// leaving the cluster unchanged. The value is an index into [`Comparison::transitions`].
    Transition(usize),
}

/// The model of the cluster either before or after the change, or the reason why it cannot be loaded.
pub(super) type ModelOrError = Result<Arc<Model>, String>;

/// One situation, such as a zone outage, in which the cluster is compared before and after the change.
#[derive(Clone)]
pub(super) struct Incident {
    /// The name in `--accept`, such as `zone-lost`.
    pub name: String,
    pub title: String,
    pub kind: IncidentKind,
    /// What happens, if the diff has chosen the incident.
    pub event: Option<Event>,
    /// Whether the node of an edited workload fails. Which other pods it holds is then a matter of chance.
    pub is_aimed_at_edit: bool,
    /// The models before and after the change.
    pub models: [ModelOrError; 2],
    /// Whether runs are unnecessary, because the model is the same before and after the change, or the faults affect
    /// neither model.
    pub is_unaffected: bool,
    /// The scenario and settings for reloading the model with only a subset of the changes, to find the responsible
    /// ones. `None` if this incident cannot be reloaded that way.
    pub pinned_scenario: Option<PinnedScenario>,
}

impl Incident {
    /// Creates an incident. `scenario` is the name or the path of its scenario.
    fn new(
        scenario: &str,
        title: String,
        kind: IncidentKind,
        sides: [ModelOrError; 2],
        pinned_scenario: Option<PinnedScenario>,
    ) -> Incident {
        let is_unaffected = matches!(&sides, [Ok(before), Ok(after)] if fingerprint(before) == fingerprint(after));
        let name = Path::new(scenario).file_stem().unwrap_or_default().to_string_lossy().into_owned();
        Incident {
            name,
            title,
            kind,
            event: None,
            is_aimed_at_edit: false,
            models: sides,
            is_unaffected,
            pinned_scenario,
        }
    }

    pub fn needs_simulation(&self) -> bool {
        !self.is_unaffected && self.newest_model().is_some()
    }

    /// Returns the model after the change or, if there is none, the model before it.
    pub fn newest_model(&self) -> Option<&Arc<Model>> {
        self.models.iter().flatten().next_back()
    }
}

/// A loader of scenarios for the cluster before and after the change.
pub(super) struct IncidentLoader<'s> {
    pub comparison: &'s Comparison,
    source: Source<'s>,
    /// The settings for the incidents that the user does not choose. See [`settings_at_rest`].
    sets_at_rest: &'s [String],
    files: [Option<&'s Imported>; 2],
    pub edited_workloads: Vec<String>,
    pub at_rest: Option<ClusterAtRest>,
}

/// An incident, with the errors from loading its model before and after the change.
pub(super) struct LoadedIncident {
    pub incident: Incident,
    errors: [Option<InputErrors>; 2],
}

impl<'s> IncidentLoader<'s> {
    pub fn new(
        comparison: &'s Comparison,
        source: Source<'s>,
        sets_at_rest: &'s [String],
        is_exhaustive: bool,
    ) -> IncidentLoader<'s> {
        let (files, edited_workloads) = ([comparison.before(), comparison.after()], comparison.edited_workloads());
        let mut loader = IncidentLoader { comparison, source, sets_at_rest, files, edited_workloads, at_rest: None };
        loader.at_rest = loader.load_at_rest(is_exhaustive);
        loader
    }

    pub fn load_all(&self, scenarios: &DiffScenarios) -> Result<Vec<Incident>, InputErrors> {
        // A new cluster has nothing to compare with, so it is benchmarked.
        let benchmark = (scenarios.follows_change && self.comparison.before().is_none()).then(Suite::second);
        let suite = scenarios
            .suite
            .as_ref()
            .or(benchmark.as_ref())
            .into_iter()
            .flat_map(|suite| suite.questions)
            .map(|question| question.name);
        let names: Vec<&str> = suite.chain(scenarios.named.iter().map(String::as_str)).collect();
        let bases = if names.is_empty() && scenarios.follows_change { &[AUDIT_SCENARIO] } else { &names[..] };
        let Some(mut normal) = self.load_normal_operation(bases)? else { return Ok(Vec::new()) };
        normal.event = names.is_empty().then_some(Event::SteadyState);
        let needs_scale_out = scenarios.has_derived_incidents()
            && !names.contains(&SCALE_OUT_SCENARIO)
            && lowers_max_cpu_capacity(&normal);
        let mut incidents = vec![normal];
        if self.comparison.after().is_none() {
            return Ok(incidents);
        }
        for name in &names {
            let is_named = scenarios.named.iter().any(|named| named == name);
            let LoadedIncident { mut incident, errors } = self.load_chosen(name, IncidentKind::Fault);
            if !is_named && incident.newest_model().is_none() && self.sets_at_rest != self.source.sets {
                incident = self.load(name, IncidentKind::Fault, Vec::new()).incident;
            }
            if is_named && incident.newest_model().is_none() {
                let errors = errors.into_iter().flatten().next_back();
                return Err(errors.expect("the cluster exists before or after the change"));
            }
            let has_no_fault = |side: &ModelOrError| side.as_ref().is_ok_and(|model| !has_fault_or_change(model));
            incident.is_unaffected |= !is_named && incident.models.iter().all(has_no_fault);
            incidents.push(incident);
        }
        if needs_scale_out {
            incidents.push(self.load(SCALE_OUT_SCENARIO, IncidentKind::ScaleOut, Vec::new()).incident);
        }
        if scenarios.has_derived_incidents() {
            incidents.extend(self.load_derived(&names));
        }
        // Without a change, the models differ at most in image tags and in the order of their objects.
        if self.comparison.changes().is_empty() {
            incidents.iter_mut().for_each(|it| it.is_unaffected |= it.models.iter().all(Result::is_ok));
        }
        incidents.extend(scenarios.of_sides.as_ref().and_then(|files| self.load_compared_scenario_files(files)));
        incidents.extend(self.at_rest.as_ref().and_then(super::margins::incident));
        let transitions = self.comparison.transitions().iter().enumerate();
        let at_rest = Source { sets: self.sets_at_rest, ..self.source };
        incidents.extend(transitions.map(|(index, it)| transition_incident(index, it, at_rest)));
        Ok(incidents)
    }

    /// Loads a scenario that the user has not chosen, with additional `--set` arguments.
    pub fn load(&self, scenario: &str, kind: IncidentKind, sets: Vec<String>) -> LoadedIncident {
        let mut pinned_scenario = PinnedScenario::new(scenario, kind, sets);
        pinned_scenario.user_sets = Some(self.sets_at_rest.to_vec());
        self.load_pinned(scenario, pinned_scenario)
    }

    /// Loads a scenario with all of the user's settings.
    fn load_chosen(&self, scenario: &str, kind: IncidentKind) -> LoadedIncident {
        self.load_pinned(scenario, PinnedScenario::new(scenario, kind, Vec::new()))
    }

    fn load_pinned(&self, scenario: &str, mut pinned_scenario: PinnedScenario) -> LoadedIncident {
        let kind = pinned_scenario.kind;
        pinned_scenario.edited_workloads.clone_from(&self.edited_workloads);
        // Suite 1 gets no limits, because they would change the meaning of its objectives on recovery.
        if kind == IncidentKind::Derived || Suite::second().questions.iter().any(|it| it.name == scenario) {
            pinned_scenario.service_limits = self.at_rest.as_ref().and_then(ClusterAtRest::service_limits).cloned();
        }
        if let Some(ClusterAtRest { reach, volumes, .. }) = &self.at_rest {
            pinned_scenario.volumes = volumes.clone();
            let is_narrow = scenario == AUDIT_SCENARIO && !reach.has_all_services();
            pinned_scenario.services_with_requests = is_narrow.then(|| reach.services.clone());
        }
        let loaded = pinned_scenario.load_before_and_after(self.source, self.files);
        let errors = loaded.each_ref().map(|side| side.as_ref()?.as_ref().err().cloned());
        let sides = loaded.map(|side| side.map_or_else(|| Err("there is no cluster".to_owned()), model_or_first_error));
        let (name, title) = match (kind, sides.iter().flatten().next_back()) {
            (IncidentKind::NormalOperation, _) => ("steady-state", "normal operation"),
            (_, Some(model)) if !model.title.is_empty() => (scenario, model.title.as_str()),
            _ => (scenario, scenario),
        };
        let title = title.to_owned();
        LoadedIncident { incident: Incident::new(name, title, kind, sides, Some(pinned_scenario)), errors }
    }

    /// Loads the model of normal operation. It is the first scenario that is valid both before and after the change,
    /// with its faults removed. If no scenario is valid, the errors must be in the user's files, and they are returned.
    fn load_normal_operation(&self, scenarios: &[&str]) -> Result<Option<Incident>, InputErrors> {
        let mut first_errors = None;
        for scenario in scenarios.iter().filter(|_| self.files.iter().any(Option::is_some)) {
            let LoadedIncident { incident, errors } = self.load_chosen(scenario, IncidentKind::NormalOperation);
            match errors.into_iter().flatten().next_back() {
                None => return Ok(Some(incident)),
                errors => first_errors = first_errors.or(errors),
            }
        }
        first_errors.map_or(Ok(None), Err)
    }

    /// Loads an incident from the two compared files themselves, when these are scenario files. Returns `None` if
    /// neither file has faults, scheduled changes or objectives.
    fn load_compared_scenario_files(&self, files: &[String; 2]) -> Option<Incident> {
        let [before, after] = [0, 1].map(|side| {
            Some(model_or_first_error(
                PinnedScenario::new(&files[side], IncidentKind::Fault, Vec::new()).load(self.source, self.files[side]?),
            ))
        });
        let sides = [before?, after?];
        let model =
            sides.iter().flatten().rev().find(|model| has_fault_or_change(model) || !model.objectives.is_empty())?;
        let title = if model.title.is_empty() { &files[1] } else { &model.title }.clone();
        Some(Incident::new(&files[1], title, IncidentKind::Fault, sides, None))
    }
}

/// Returns the settings that the cluster takes without an incident. Others fit only a scenario that the user names, as
/// `faults.0.zone=a` does. With those, the cluster at rest would not load, and its defects and margins would go unjudged.
/// Returns `None` if the new cluster loads only with such a scenario.
pub(super) fn settings_at_rest(comparison: &Comparison, source: Source<'_>) -> Option<Vec<String>> {
    let mut sets = source.sets.to_vec();
    let Some(files) = comparison.after() else { return Some(sets) };
    let path = |text: &str| text.split('=').next().unwrap_or_default().trim().replace('"', "");
    while let Err(errors) =
        with_imported_files(Source { sets: &sets, ..source }, files).model_variation(AUDIT_SCENARIO, &[])
    {
        let count = sets.len();
        sets.retain(|set| errors.0.iter().all(|error| path(&error.field) != path(set)));
        if sets.len() == count {
            sets.retain(|set| !Source::is_of_scenario(set));
        }
        if sets.len() == count {
            return None;
        }
    }
    Some(sets)
}

fn transition_incident(index: usize, transition: &Transition, source: Source<'_>) -> Incident {
    let sides =
        [TransitionVariant::Unchanged, TransitionVariant::Planned].map(|variant| match transition.is_total_outage {
            true => Err(String::new()),
            false => transition_model(transition, variant, &[], source),
        });
    Incident::new("transition", transition.title.clone(), IncidentKind::Transition(index), sides, None)
}

/// Loads the model of a transition, such as a node group update. `variant` selects whether the change is not applied,
/// is applied as planned, or is applied in a safer way. `sets` are additional `--set` arguments.
pub(super) fn transition_model(
    transition: &Transition,
    variant: TransitionVariant,
    sets: &[String],
    source: Source<'_>,
) -> ModelOrError {
    let source = with_imported_files(source, &transition.imported);
    let with_limits = |mut model: Model| {
        model.objects.service_limits = source.load_as_written(AUDIT_SCENARIO, &[])?.objects.service_limits;
        Ok(model)
    };
    let sets = [&transition.sets(variant), sets].concat();
    model_or_first_error(source.load_as_written(&transition.scenario, &sets).and_then(with_limits))
}

fn model_or_first_error(loaded: Result<Model, InputErrors>) -> ModelOrError {
    loaded.map(Arc::new).map_err(|errors| errors.0.first().map(|error| error.problem.clone()).unwrap_or_default())
}

fn has_fault_or_change(model: &Model) -> bool {
    model.disturbance().is_some() || Spec::of(model).steps().any(StepSpec::is_fault)
}

/// Returns whether a node autoscaler can provide less CPU after the change than before.
fn lowers_max_cpu_capacity(normal: &Incident) -> bool {
    let [Ok(before), Ok(after)] = &normal.models else { return false };
    let limit = |model: &Model| {
        let max_milli_cpu = |group: &NodeGroup| {
            let nodes = if model.autoscaler.is_some() { group.max } else { group.desired };
            match &group.pool {
                Some(pool) => pool.cpu_limit.map_or(u64::from(u32::MAX), |cpus| cpus.saturating_mul(1000)),
                None => u64::from(nodes) * group.offerings[0].allocatable.milli_cpu,
            }
        };
        model.cluster.node_groups.iter().map(max_milli_cpu).fold(0, u64::saturating_add)
    };
    before.autoscaler.is_some() && limit(after) < limit(before)
}
