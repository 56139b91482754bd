//! Parses and validates scenario files, and resolves them into a model.
//!
//! ```text
//!   file --tree--> values with lines --fields (against the format)--> typed fields --resolve--> Plan, or all its errors
//! ```
//!
//! The scenario is first merged with the user's files (`user_input`), and then the `--set` overrides are applied
//! (`set_overrides`). The result is resolved: names are looked up, defaults are applied, and a `Plan` is built.
//!
//! A scenario can list variants, which are modified copies of the scenario. Each variant gets its own plan and runs
//! with the same seed.
//!
//! `inputs` holds what `build` is given, and `assembly` builds the model of the scenario or of one variant.
//!
//! `format` declares every key. Most other submodules read the keys for the topic that the submodule is named after.
//! `objects` reads the Kubernetes settings that are stored outside the `Plan`, `steps` reads the faults and changes,
//! and `parameter_values` reads the parameters.

pub mod accepted_file;
mod allocatable;
pub mod api_load;
pub mod architecture;
mod assembly;
pub(crate) mod autoscaler;
mod billing;
mod capacity_buffers;
mod catalogue_warnings;
mod cluster;
mod cluster_dns;
mod cron;
pub(crate) mod defects;
mod dependencies;
mod deployment_index;
pub(crate) mod eksctl_tables;
mod example_balancers;
pub mod example_pods;
pub(crate) mod explicit_input;
mod fargate;
mod growth;
mod image_sizes;
mod input_origin;
mod inputs;
mod instances;
mod jobs;
mod limit_objectives;
mod load_start;
pub(crate) mod measured;
pub mod metrics_server;
pub(crate) mod network;
pub(crate) mod node_group_discovery;
pub mod node_pools;
mod objectives;
mod objects;
mod observed_nodes;
pub mod own_cluster;
pub(crate) mod parameter_values;
mod plausibility;
pub(crate) mod pod_lifecycle;
mod prices;
pub(crate) mod quotas;
mod resolved_cluster;
mod run_end;
mod scheduling;
mod scoring_strategy;
mod settling;
mod source_positions;
mod stand_in;
mod step_times;
mod steps;
mod trace_request;
mod traffic;
mod variants;
mod wall_clock;
mod warm_up;
mod webhooks;
pub mod workload;

use crate::tables::fields::{Errors, Fields, FlattenedEntry};
use crate::tables::set_overrides::KeyOverride;
use crate::tables::tree::{Item, Line};
use crate::tables::{fields, format, own_scenario, set_overrides, tree, user_input};
use crate::text::problem::{InputErrors, truncated_input};
use architecture::NamedArchitecture;
use assembly::resolve;
pub(crate) use catalogue_warnings::version_support_warning;
use eksctl_tables::Translation;
pub(crate) use inputs::{Hooks, ImportedTables, Overrides, ScenarioSource};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::CreationOptions;
use sim_kernel::SimDuration;
pub(crate) use source_positions::SourcePositions;
use std::path::PathBuf;
pub use trace_request::TraceRequest;
use variants::PlanRole;
pub use warm_up::share_default_warm_up;

/// The longest duration of a run.
const DURATION_MAX: SimDuration = SimDuration::from_secs(31 * 86_400);

/// Parses a scenario and applies the overrides. Then builds the model, including the plans of the scenario's variants.
pub(crate) fn build(
    source: &ScenarioSource,
    overrides: Overrides<'_>,
    hooks: &Hooks<'_>,
) -> Result<Model, InputErrors> {
    let mut scenario = source.tables()?;
    example_balancers::remove_for_user_input(&mut scenario, &overrides);
    let build = |scenario| {
        example_balancers::build_with_those_that_fit(scenario, |it| {
            own_cluster::build(source, it, overrides.clone(), hooks)
        })
    };
    if source.is_about_capacity() { build_for_capacity(scenario, build) } else { build(scenario) }
}

/// Builds a scenario of `size`, with the service limits in place of its default objective where they can replace it.
/// No size shortens a failover, and only those limits allow for one.
fn build_for_capacity(
    mut scenario: Item,
    build: impl Fn(Item) -> Result<Model, InputErrors>,
) -> Result<Model, InputErrors> {
    let model = build(scenario.clone())?;
    if !traffic::counts_failover_against_capacity(&model) {
        return Ok(model);
    }
    scenario.set("service_limits", Item { line: scenario.line, node: tree::Node::Flag(true) });
    let with_limits = build(scenario)?;
    Ok(if traffic::counts_failover_against_capacity(&with_limits) { model } else { with_limits })
}

/// Like [`build`], for a scenario that is already parsed and adapted to the user's cluster.
fn build_from_tree(
    source: &ScenarioSource,
    mut scenario_tree: Item,
    mut overrides: Overrides<'_>,
    hooks: &Hooks<'_>,
) -> Result<Model, InputErrors> {
    let imported = overrides.imported.map_or(&[][..], |imported| imported.files);
    let sets = PathBuf::from("--set");
    let mut files: Vec<PathBuf> = [&source.file].into_iter().chain(imported).chain([&sets]).cloned().collect();
    let set_line = Line { file: files.len() as u32 - 1, number: 0 };
    set_overrides::additions::assign_addition_contexts(&mut overrides.scenario_keys, &scenario_tree, &mut files);
    let mut errors = Errors::new(&files).with_addresses(overrides.imported.map(|imported| imported.addresses));
    let mut notes = Vec::new();
    traffic::target_workload::replace_target_workload(
        &mut scenario_tree,
        overrides.imported.map(|imported| imported.tables),
        &overrides.scenario_keys,
        &mut notes,
    );
    let mut user_tables = overrides.imported.map(|it| {
        traffic::measured_traffic::without_overridden_measurements(it.tables, &scenario_tree, &overrides.scenario_keys)
    });
    if let Some(tables) = user_tables.as_mut().filter(|_| source.is_built_in()) {
        traffic::surge_on_curve::hold_curves_at_peak(&scenario_tree, tables, &mut overrides.scenario_keys, &mut notes);
    }
    if let Some(tables) = user_tables.as_mut().filter(|tables| tables.get("service_limits").is_some())
        && !source.accepts_service_limits(&scenario_tree, &overrides.scenario_keys)
    {
        user_input::remove_service_limits(tables.to_mut());
        let text = "not applied, because this built-in scenario only measures".to_owned();
        notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", "service_limits", text));
    }
    let mut tree =
        user_tables.map_or_else(|| scenario_tree.clone(), |user_tables| source.merge(&scenario_tree, &user_tables));
    if let Some(imported) = overrides.imported.filter(|_| !source.has_examples(&scenario_tree)) {
        let has_eksctl_file = overrides.eksctl_path.is_some() && !overrides.is_what_if;
        own_scenario::report_conflicts([&scenario_tree, imported.tables], has_eksctl_file, &mut notes, &mut errors);
    } else if let Some(imported) =
        overrides.imported.filter(|_| source.is_users() && scenario_tree.get("own_cluster").is_none())
    {
        own_scenario::report_replaced_workloads([&scenario_tree, imported.tables], &mut notes, &errors);
    }
    let has_stand_in = !overrides.replaces_cluster
        && overrides.has_workloads()
        && tree.get(stand_in::KEY).is_some_and(|it| it.node == tree::Node::Flag(true));
    if has_stand_in {
        stand_in::fit(&mut tree);
    }
    let set_paths: Vec<String> = overrides.scenario_keys.iter().map(|set| set.path.clone()).collect();
    let of_architecture = architecture::take_overrides(&mut overrides.scenario_keys, &tree);
    overrides.split_eksctl_keys(&tree);
    apply_set_overrides(&mut tree, &overrides.scenario_keys, set_line, &mut notes, &mut errors);
    let resolve_draft = |draft: Translation, errors: &mut Errors| {
        let file = fields::validate_table(&draft.tables, &format::SCENARIO, "", errors);
        let mut model = resolve(&file, &PlanRole::Scenario(&[]), source, &overrides, Some(draft), errors)?;
        defects::write_from_diagnostics(&file, overrides.imported.map(|it| it.tables), &mut model);
        Some(model)
    };
    let validate = |tree: &Item, errors: &mut Errors| {
        let mut eksctl = eksctl_tables::expand(tree, source, &overrides, hooks, set_line, errors);
        if errors.is_empty() && (architecture::is_named_in(tree) || !of_architecture.is_empty()) {
            let own = || Translation { tables: tree.clone(), options: CreationOptions::default(), notes: Vec::new() };
            architecture::apply(eksctl.get_or_insert_with(own), &of_architecture, set_line, &resolve_draft, errors);
        }
        (fields::validate_table(eksctl.as_ref().map_or(tree, |it| &it.tables), &format::SCENARIO, "", errors), eksctl)
    };
    let (file, eksctl) = validate(&tree, &mut errors);
    own_cluster::requirements::check_names(&file, &mut errors);
    let mut variant_sources = variants::read(&file, &tree, overrides.replaces_cluster, &mut notes, &mut errors);
    // `--set` overrides also apply to each variant, and take precedence over the variant's own keys.
    variant_sources.iter_mut().for_each(|variant| variant.apply_overrides(&overrides.scenario_keys, set_line));
    let resolve_and_lint = |file: &Fields, eksctl, role: &PlanRole<'_>, errors: &mut Errors| {
        let mut model = resolve(file, role, source, &overrides, eksctl, errors)?;
        if errors.is_empty() {
            settling::resolve(file, overrides.replaces_cluster, source.is_built_in(), &set_paths, &mut model);
            (hooks.lint)(&mut model, &SourcePositions::new(file, errors));
        }
        defects::write_from_diagnostics(file, overrides.imported.map(|it| it.tables), &mut model);
        if overrides.imported.is_some_and(|imported| imported.has_design) {
            own_cluster::assumed_objectives::mark_for_information(file, &mut model);
        }
        Some(model)
    };
    let mut variants = Vec::new();
    let mut variant_objects = Vec::new();
    let mut variant_errors = Vec::new();
    for variant in &variant_sources {
        let resolve_tree = |tree| {
            let mut errors = errors.empty_copy();
            let (file, eksctl) = validate(tree, &mut errors);
            let plan = resolve_and_lint(&file, eksctl, &PlanRole::Variant(variant), &mut errors);
            (plan, errors)
        };
        let (mut plan, mut errors) = resolve_tree(&variant.tree);
        if let Some(unmerged) = variant.fallback_tree.as_ref().filter(|_| !errors.is_empty()) {
            // The variant has errors when its lists are merged by name into the scenario's lists. Try again with the
            // variant's lists replacing the scenario's lists, because scenario files written for earlier releases may
            // rely on that behavior.
            let (unmerged_plan, other_errors) = resolve_tree(unmerged);
            if other_errors.is_empty() {
                notes.extend(errors.first().map(|error| variant.merge_failure_warning(error)));
                (plan, errors) = (unmerged_plan, other_errors);
            }
        }
        if let Some(error) =
            errors.first().filter(|_| source.is_built_in() && variant.tree.get(NamedArchitecture::KEY).is_some())
        {
            let text = format!("{} cannot be compared: {}", variant.name, error.problem);
            notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", NamedArchitecture::KEY, text));
            continue;
        }
        if let Some(Model { plan, objects, .. }) = plan {
            variants.push(variant.build_variant(plan));
            variant_objects.push(objects);
        }
        variant_errors.push((variant, errors));
    }
    let plan = resolve_and_lint(&file, eksctl, &PlanRole::Scenario(&variants), &mut errors);
    variant_errors.into_iter().for_each(|(variant, other_errors)| errors.merge_variant(&variant.name, other_errors));
    let plan = errors.into_result(plan)?;
    let mut plan = plan.expect("resolving fails only after reporting an error");
    notes.extend(overrides.example_input_note(&plan, has_stand_in).filter(|_| source.is_built_in()));
    defects::add_late(&mut plan, true, source.converted.iter().flat_map(|(_, warnings)| warnings).cloned());
    if file.flag("variants_in_details") == Some(&true) && !variants.is_empty() {
        let (field, text) = (sim_eks::spec::Spec::SECONDARY_VARIANTS_FIELD, "only the details show the variants");
        notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", field, text));
    }
    defects::add_late(&mut plan, false, notes);
    plan.objects.input = input_origin::describe(source, &overrides, &plan.diagnostics);
    plan.variant_objects = variant_objects;
    if !variants.is_empty() {
        plan.objects.variant_labels = variants::labels(&file);
    }
    share_default_warm_up(variants.iter_mut().map(|variant| &mut variant.plan).chain([&mut plan.plan]));
    variants::attach_to_base_plan(&mut plan, file.text("base").map_or("", String::as_str), variants);
    Ok(plan)
}

/// Applies the `--set` overrides to a scenario.
///
/// If the command line adds faults or changes, the scenario's duration and title are extended to cover them. Finally,
/// each objective that ends in "if measured" is dropped if the run does not have its metric.
fn apply_set_overrides(
    tree: &mut Item,
    keys: &[KeyOverride],
    line: Line,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    for (set, problem) in set_overrides::apply(tree, keys, line) {
        match set.addition_context.filter(|_| set.is_addition()) {
            Some(addition) => errors.add(addition.line, "", problem),
            None => errors.add(line, truncated_input(&set.path), problem),
        }
    }
    notes.extend(set_overrides::additions::extend_run_for_recovery(tree, keys));
    set_overrides::additions::append_steps_to_title(tree, keys);
    objectives::resolve_conditional_objectives(tree);
}

fn flattened_entries<'f>(file: &'f Fields, table: &str) -> &'f [FlattenedEntry] {
    file.leaves(table).map_or(&[][..], Vec::as_slice)
}
