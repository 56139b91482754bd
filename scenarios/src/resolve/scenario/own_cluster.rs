//! Adapts a scenario to the user's own cluster (`-f`), as the scenario's `[own_cluster]` table says.
//!
//! ```text
//!   scenario --examples--> without its examples --requirements--> does not apply
//!                                                      |
//!                                                      +--scaling, AMIs, clients--> the adapted scenario
//! ```
//!
//! The later stages read a baseline model, which has no faults or changes. They cannot use the scenario's tables,
//! because those do not include an eksctl file.

pub(super) mod assumed_objectives;
pub mod clients;
pub(super) mod examples;
mod pinned_amis;
pub(super) mod requirements;
mod scaling;

use super::defects::add_late;
use super::{Hooks, Overrides, ScenarioSource, build_from_tree};
use crate::tables::set_overrides::KeyOverride;
use crate::tables::tree::{Item, Node};
use crate::text::problem::{InputError, InputErrors, quoted};
use examples::AdaptedScenario;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Bound, Objective};
use sim_eks::spec::Spec;
use sim_kernel::SimDuration;
use std::path::Path;

/// The scenario keys that say what happens during a run. The baseline model omits these keys.
const EVENT_KEYS: [&str; 6] = ["faults", "changes", "variants", "base", "base_label", "created"];

/// The object of the diagnostic that [`adds_examples`] looks for.
const ADDED_EXAMPLES: &str = "examples";

/// The length of the run if the scenario does not apply. Such a run exists only to produce the report files.
const NOT_APPLICABLE_DURATION: SimDuration = SimDuration::from_secs(30);

/// Builds the model of a scenario, adapted to the user's files if there are any.
///
/// If a command-line setting is valid only with the scenario's examples, such as `deployments.shop.replicas`, the
/// scenario keeps its examples.
pub(super) fn build(
    source: &ScenarioSource,
    scenario: Item,
    overrides: Overrides<'_>,
    hooks: &Hooks<'_>,
) -> Result<Model, InputErrors> {
    let Some(adapted) = examples::replace(source, &scenario, &overrides) else {
        return build_from_tree(source, scenario, overrides, hooks);
    };
    let example = adapted.settings.text("target").or(scenario.text("target"));
    let target_set = overrides.scenario_keys.iter().rfind(|set| set.path == "target");
    if let Some(set) = target_set.filter(|set| adapted.lacks_target() && Some(set.value.as_str()) != example) {
        let problem = format!("your files have no workload called {}", quoted(&set.value));
        return Err(InputError::new(Path::new("--set"), 0, "target", problem).into());
    }
    let builder = Builder { source, overrides: &overrides, hooks };
    let names_workload =
        |set: &KeyOverride| ["traffic", "target"].contains(&top_level_key(set)) || set.path.ends_with(".deployment");
    let keeps_example = adapted.lacks_target() && overrides.scenario_keys.iter().any(names_workload);
    let replaces_clients = adapted.is_enabled("clients_from_network");
    let adapted_errors = match (keeps_example, overrides.scenario_keys.is_empty()) {
        (true, _) => None,
        (false, true) => return builder.build_adapted(adapted),
        (false, false) => match builder.build_adapted(adapted) {
            Ok(model) if replaces_clients && clients::has_ci_objective_without_client(&model) => None,
            Ok(model) => return Ok(model),
            Err(errors) if errors.0.iter().any(|it| super::NamedArchitecture::of_field(&it.field).is_some()) => {
                return Err(errors);
            }
            Err(errors) => Some(errors),
        },
    };
    let built = build_from_tree(source, scenario, overrides, hooks);
    let mut model = built.map_err(|errors| adapted_errors.unwrap_or(errors))?;
    let text = "the scenario's examples run together with your files, because the command line refers to them";
    add_late(&mut model, false, [note(DiagnosticKind::RunSetup, Spec::SUBJECT_FIELD, text).about(ADDED_EXAMPLES)]);
    Ok(model)
}

/// Returns whether a setting has made the scenario's examples run together with the user's files.
pub fn adds_examples(model: &Model) -> bool {
    model.diagnostics.iter().any(|it| it.kind == DiagnosticKind::RunSetup && it.object == ADDED_EXAMPLES)
}

/// The inputs shared by all models that are built while one scenario is adapted.
struct Builder<'a> {
    source: &'a ScenarioSource,
    overrides: &'a Overrides<'a>,
    hooks: &'a Hooks<'a>,
}

impl Builder<'_> {
    fn build_adapted(&self, mut adapted: AdaptedScenario) -> Result<Model, InputErrors> {
        let user = self.overrides.imported.map(|imported| imported.tables);
        let conflict = user.and_then(|user| requirements::conflict_with_creation(&adapted, user));
        if let Some(reason) = requirements::missing_workload(&adapted).or(conflict) {
            return self.build_not_applicable(&adapted, reason);
        }
        if ["requires", "factor", "clients_from_network"].iter().any(|key| adapted.settings.get(key).is_some()) {
            let baseline = self.build_baseline(&adapted, |key| !["objectives", "clients"].contains(&key), false)?;
            // Run the scenario anyway if only a command-line setting makes it inapplicable. Such a setting is a fix for
            // the weakness under test.
            if let Some(reason) = requirements::first_unmet(&adapted, &baseline)
                && !self.overrides.scenario_keys.iter().any(|set| set.path == "own_cluster.requires")
                && !self.applies_without_settings(&adapted)
            {
                return self.build_not_applicable(&adapted, reason);
            }
            scaling::apply_factor(&mut adapted, &baseline, &self.overrides.scenario_keys);
            scaling::remove_unmeasured_objectives(&mut adapted, &baseline);
            pinned_amis::select_new_amis(&mut adapted, &baseline);
            let places_clients = self
                .overrides
                .scenario_keys
                .iter()
                .any(|set| top_level_key(set) == "clients" && set.segments.get(2).is_none_or(|key| key == "place"));
            clients::derive_from_network(&mut adapted, &baseline, places_clients);
        }
        let is_comparison = adapted.scenario.get("variants_in_details").is_some_and(|it| it.node == Node::Flag(false));
        let mut model = build_from_tree(self.source, adapted.scenario, self.overrides.clone(), self.hooks)?;
        model.objects.reports_zero_autoscaler_waits = scaling::has_autoscaler_wait_objective(&model);
        add_late(&mut model, false, adapted.notes);
        if !adapted.subject.is_empty() {
            add_late(
                &mut model,
                false,
                [note(DiagnosticKind::RunSetup, Spec::SUBJECT_FIELD, &adapted.subject.join(". "))],
            );
        }
        if !model.variants.is_empty() && !is_comparison {
            let text = "the verdict is for your cluster as it is, and the details compare it with the variants";
            add_late(&mut model, false, [note(DiagnosticKind::AppliedDefault, Spec::SECONDARY_VARIANTS_FIELD, text)]);
        }
        Ok(model)
    }

    fn applies_without_settings(&self, adapted: &AdaptedScenario) -> bool {
        !self.overrides.scenario_keys.is_empty()
            && self
                .build_baseline(adapted, |_| false, false)
                .is_ok_and(|model| requirements::first_unmet(adapted, &model).is_none())
    }

    /// Builds the baseline model, which has no faults, changes or variants, and none of the scenario's objectives.
    /// `keeps_setting` selects the command-line settings by their top-level key.
    fn build_baseline(
        &self,
        adapted: &AdaptedScenario,
        keeps_setting: fn(&str) -> bool,
        is_linted: bool,
    ) -> Result<Model, InputErrors> {
        let mut scenario = adapted.scenario.clone();
        EVENT_KEYS.into_iter().chain(["objectives", "run_on_fargate"]).for_each(|key| scenario.remove(key));
        let mut overrides = self.overrides.clone();
        let is_kept = |key: &str| keeps_setting(key) && !EVENT_KEYS.contains(&key);
        overrides.scenario_keys.retain(|set| is_kept(top_level_key(set)));
        let without_lint = Hooks { read_eksctl: self.hooks.read_eksctl, lint: &|_, _| {} };
        build_from_tree(self.source, scenario, overrides, if is_linted { self.hooks } else { &without_lint })
    }

    /// Builds the model for a scenario that does not apply: a short run without faults or changes. The model's only
    /// objective is on a metric that is never measured, so the verdict is unknown.
    fn build_not_applicable(&self, adapted: &AdaptedScenario, reason: &str) -> Result<Model, InputErrors> {
        let mut without_traffic = adapted.clone();
        without_traffic.scenario.remove("traffic");
        let usable = if adapted.lacks_target() { &without_traffic } else { adapted };
        let mut model = self.build_baseline(usable, |_| true, true)?;
        (model.plan.duration, model.plan.warm_up) = (NOT_APPLICABLE_DURATION, SimDuration::ZERO);
        model.plan.replications = 1;
        model.plan.objectives = vec![Objective {
            measure: "scenario.applies".to_owned(),
            bound: Bound::AtLeast,
            threshold: 1.0,
            text: ">= 1".to_owned(),
            share_of_runs: None,
            variant: None,
        }];
        let text = format!("this scenario does not apply, because {reason}");
        add_late(&mut model, true, [note(DiagnosticKind::RunSetup, Spec::NOT_APPLICABLE_FIELD, &text)]);
        Ok(model)
    }
}

/// Returns the scenario key that a command-line setting changes or adds to.
fn top_level_key(set: &KeyOverride) -> &str {
    set.segments[0].trim_end_matches('+')
}

fn note(kind: DiagnosticKind, field: &str, text: &str) -> Diagnostic {
    Diagnostic::new(kind, "", field, text)
}

/// Returns the tables of the scenario's faults and changes.
fn steps_mut(scenario: &mut Item) -> impl Iterator<Item = &mut Item> {
    let lists = scenario.entries_mut().iter_mut().filter(|entry| ["faults", "changes"].contains(&entry.key.as_str()));
    lists.flat_map(|entry| match &mut entry.item.node {
        Node::List(steps) => steps.as_mut_slice(),
        _ => &mut [],
    })
}
