//! Loads an incident's model from the user's files, as they are before or after the change. Also detects whether two
//! models behave the same.

use super::existing_volumes::ExistingVolumes;
use super::incidents::IncidentKind;
use crate::studies::shared::Source;
use crate::studies::shared::reach::keep_requests_to;
use scenarios::{Extras, Imported, InputErrors};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, ServiceLimits};
use sim_eks::record::SERVICES_OVER_LIMIT;
use sim_kernel::{Digest, SimDuration, SortedSet};

/// The warm-up time when normal operation is simulated. It lets a node autoscaler add nodes for Pending pods before
/// measuring starts.
const NORMAL_OPERATION_WARM_UP: SimDuration = SimDuration::from_mins(5);
/// The time for which normal operation is measured after the warm-up.
const NORMAL_OPERATION_DURATION: SimDuration = SimDuration::from_mins(3);

/// A scenario, with the `--set` arguments that keep it identical before and after the change.
#[derive(Clone, Debug)]
pub(super) struct PinnedScenario {
    scenario: String,
    pub kind: IncidentKind,
    sets: Vec<String>,
    /// The settings of the command line that apply, unless all do.
    pub user_sets: Option<Vec<String>>,
    /// The workloads that the change edits. They are placed last, so that the others start on the same nodes on both
    /// sides.
    pub edited_workloads: Vec<String>,
    pub volumes: ExistingVolumes,
    /// The services that get synthetic requests, unless all do.
    pub services_with_requests: Option<SortedSet<String>>,
    /// The limits that replace those of the scenario.
    pub service_limits: Option<ServiceLimits>,
    /// The warnings about choices that the scenario made automatically, such as which workload receives requests. Once
    /// `sets` makes those choices explicit, loading the model no longer produces these warnings, so they are saved
    /// here.
    automatic_choice_warnings: Vec<Diagnostic>,
}

impl PinnedScenario {
    pub fn new(scenario: &str, kind: IncidentKind, sets: Vec<String>) -> PinnedScenario {
        PinnedScenario {
            scenario: scenario.to_owned(),
            kind,
            sets,
            user_sets: None,
            edited_workloads: Vec::new(),
            service_limits: None,
            volumes: ExistingVolumes::default(),
            services_with_requests: None,
            automatic_choice_warnings: Vec::new(),
        }
    }

    /// Loads the models before and after the change.
    ///
    /// A built-in scenario makes two choices automatically. It adapts the resource requests of its example pods to the
    /// node size, and it sends traffic to the largest workload. If the change would alter these choices, both models
    /// use the choices from before the change.
    pub fn load_before_and_after(
        &mut self,
        source: Source<'_>,
        sides: [Option<&Imported>; 2],
    ) -> [Option<Result<Model, InputErrors>>; 2] {
        let [mut before, mut after] = sides.map(|side| side.map(|imported| self.load(source, imported)));
        let (Some(Ok(earlier)), Some(Ok(later)), [Some(old), Some(new)]) = (&before, &after, sides) else {
            return [before, after];
        };
        let mut pinned = self.clone();
        pinned.pin_automatic_choices(earlier, later);
        if pinned.sets != self.sets
            && let (Ok(earlier), Ok(later)) = (pinned.load(source, old), pinned.load(source, new))
        {
            (before, after, *self) = (Some(Ok(earlier)), Some(Ok(later)), pinned);
        }
        [before, after]
    }

    fn pin_automatic_choices(&mut self, before: &Model, after: &Model) {
        self.sets.extend(Source::settings_to_keep_example_pods(before, after));
        let names = |model: &Model| model.traffic.sources.iter().map(|it| it.name.clone()).collect::<Vec<_>>();
        if let [name] = &names(before)[..]
            && !names(after).contains(name)
        {
            // Keep sending traffic to the same workload as before the change. Setting any key of a traffic source makes
            // the scenario use that source, so set `file=null`, which has no other effect.
            self.sets.push(format!("traffic.{name:?}.file=null"));
            self.automatic_choice_warnings =
                before.diagnostics.iter().filter(|note| note.kind == DiagnosticKind::AssumedRate).cloned().collect();
        }
    }

    /// Loads the model for the imported files.
    pub fn load(&self, source: Source<'_>, imported: &Imported) -> Result<Model, InputErrors> {
        let source =
            Source { sets: self.user_sets.as_deref().unwrap_or(source.sets), ..with_imported_files(source, imported) };
        let mut model = load_without_variants(source, &self.scenario, &self.sets)?;
        let fitted = scenarios::fitted(&self.scenario, &model);
        if !fitted.is_empty() {
            // `fitted` adapts a benchmark scenario to the cluster, which overwrites the objectives. So apply the
            // objectives from the command line again afterwards.
            let objectives = source.sets.iter().filter(|set| set.starts_with("objectives")).cloned().collect();
            model = load_without_variants(source, &self.scenario, &[self.sets.clone(), fitted, objectives].concat())?;
        }
        let missing: Vec<Diagnostic> =
            self.automatic_choice_warnings.iter().filter(|note| !model.diagnostics.contains(note)).cloned().collect();
        model.plan.notes.extend(missing.iter().map(|it| model.objects.note_kinds.add(it)));
        model.diagnostics.extend(missing);
        model.objects.placed_last.clone_from(&self.edited_workloads);
        if self.service_limits.is_some() {
            model.objects.service_limits.clone_from(&self.service_limits);
        }
        self.volumes.apply_to(&mut model);
        self.services_with_requests.iter().for_each(|services| keep_requests_to(services, &mut model));
        match self.kind {
            IncidentKind::NormalOperation => convert_to_normal_operation(&mut model),
            IncidentKind::ScaleOut => model.objectives.clear(),
            // Drop the count of services over their limits, in which a service that always exceeds its limit could hide
            // another. Each service is compared separately instead. Also drop the success rate, which an audit does not
            // check.
            IncidentKind::Derived => model
                .objectives
                .retain(|it| ![SERVICES_OVER_LIMIT, "traffic.availability"].contains(&it.measure.as_str())),
            IncidentKind::Fault
            | IncidentKind::RolloutOfNewServices
            | IncidentKind::Margins
            | IncidentKind::Transition(_) => {}
        }
        Ok(model)
    }
}

/// Returns `source` with its imported files replaced by `imported`, the files before or after the change.
pub(super) fn with_imported_files<'s>(source: Source<'s>, imported: &'s Imported) -> Source<'s> {
    Source { extras: Extras { imported: Some(imported), ..source.extras }, ..source }
}

fn load_without_variants(source: Source<'_>, scenario: &str, sets: &[String]) -> Result<Model, InputErrors> {
    match source.load_as_written(scenario, sets) {
        Ok(model) => Ok(model.without_variants()),
        // A `--set` argument can be valid for the scenario but invalid for one of its variants, so retry without the
        // variants.
        Err(errors) => {
            source.load_as_written(scenario, &[sets, &["variants=null".to_owned()]].concat()).map_err(|_| errors)
        }
    }
}

fn convert_to_normal_operation(model: &mut Model) {
    crate::studies::shared::request_targets::remove_incidents(model);
    let plan = &mut model.plan;
    if plan.creation.is_none() {
        (plan.warm_up, plan.duration) =
            (NORMAL_OPERATION_WARM_UP, NORMAL_OPERATION_WARM_UP + NORMAL_OPERATION_DURATION);
    }
}

/// Returns a fingerprint that is equal for models with the same behavior. It ignores file names and line numbers. It
/// also ignores display names, such as the subnet names from AWS tags, because they only appear in messages.
pub(super) fn fingerprint(model: &Model) -> (Digest, Vec<usize>) {
    let mut model = model.clone();
    let plan = &mut model.plan;
    let network = &mut plan.cluster.network;
    let names = [&mut plan.scenario, &mut plan.title, &mut plan.question, &mut plan.cluster.name].into_iter();
    let names = names.chain(network.subnets.iter_mut().map(|subnet| &mut subnet.name));
    names.chain(network.security_groups.iter_mut().map(|group| &mut group.name)).for_each(String::clear);
    // `settings` only records which parameters the user has set. Their values are already in `parameters`.
    plan.settings.clear();
    (model.hash(), model.objects.every_zone)
}
