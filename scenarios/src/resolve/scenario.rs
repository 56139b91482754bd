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
//! `format` declares every key. Most other submodules read the keys for the topic that the submodule is named after.
//! `objects` reads the Kubernetes settings that are stored outside the `Plan`, `steps` reads the faults and changes,
//! and `parameter_values` reads the parameters.

pub(crate) mod accepted_file;
mod allocatable;
pub(crate) mod api_load;
pub(crate) mod architecture;
pub(crate) mod autoscaler;
mod billing;
mod capacity_buffers;
mod cluster;
mod cluster_dns;
mod cron;
pub(crate) mod defects;
mod dependencies;
mod deployment_index;
pub(crate) mod eksctl_tables;
mod example_balancers;
pub(crate) mod example_pods;
pub(crate) mod explicit_input;
mod fargate;
mod growth;
mod image_sizes;
mod input_origin;
mod instances;
mod jobs;
mod limit_objectives;
mod load_start;
pub(crate) mod measured;
pub(crate) mod metrics_server;
pub(crate) mod network;
pub(crate) mod node_group_discovery;
pub(crate) mod node_pools;
mod objectives;
mod objects;
mod observed_nodes;
pub(crate) mod own_cluster;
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
mod traffic;
mod variants;
mod wall_clock;
mod warm_up;
mod webhooks;
pub(crate) mod workload;

#[doc(hidden)]
pub use crate::compat::scenario::*;
use crate::known::catalogue::VERSIONS_OF_EKS;
use crate::known::library::{find_built_in, library};
use crate::resolve::pod_trace::{self, Window};
use crate::tables::fields;
use crate::tables::fields::{Errors, Fields, FlattenedEntry};
use crate::tables::format;
use crate::tables::import_notes;
use crate::tables::set_overrides;
use crate::tables::set_overrides::KeyOverride;
use crate::tables::terraform_addresses::TerraformAddresses;
use crate::tables::tree;
use crate::tables::tree::{Item, Line};
use crate::tables::user_input;
use crate::text::problem::{InputError, InputErrors, truncated_input};
use architecture::NamedArchitecture;
use eksctl_tables::Translation;
use load_start::LoadStart;
use resolved_cluster::{ResolvedCluster, UnresolvedCluster};
use run_end::RunEnd;
use sim_eks::internal::{Diagnostic, DiagnosticKind, Memo, NoteTopic};
use sim_eks::plan::{
    Change, Client, Cluster, Creation, CreationOptions, Modes, PlannedWorkload, PodTrace, Step, Support,
};
use sim_eks::quantity::show_duration;
use sim_eks::{Model, Parameters, Plan};
use sim_kernel::internal::SortedSet;
use sim_kernel::{SimDuration, SimTime};
pub(crate) use source_positions::SourcePositions;
use std::path::{Path, PathBuf};
use variants::PlanRole;
pub use warm_up::share_default_warm_up;

/// Kubernetes CPU and memory quantities, such as `500m`, `0.5` and `2Gi`, as exact integers.
pub mod quantity {
    pub use crate::text::quantity::{parse_cpu, parse_memory, show_cpu, show_memory};
}

/// The longest duration of a run.
const DURATION_MAX: SimDuration = SimDuration::from_secs(31 * 86_400);
/// The shortest duration of a run.
const DURATION_MIN: SimDuration = SimDuration::from_secs(1);

/// Parses a scenario and applies the overrides. Then builds the model, including the plans of the scenario's variants.
pub(crate) fn build(
    source: &ScenarioSource,
    overrides: Overrides<'_>,
    hooks: &Hooks<'_>,
) -> Result<Model, InputErrors> {
    let mut scenario = source.tables()?;
    example_balancers::remove_for_user_input(&mut scenario, &overrides);
    example_balancers::build_with_those_that_fit(scenario, |it| {
        own_cluster::build(source, it, overrides.clone(), hooks)
    })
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
    if let Some(tables) = user_tables.as_mut().filter(|tables| tables.get("service_limits").is_some())
        && !source.accepts_service_limits(&scenario_tree, tables, &overrides.scenario_keys)
    {
        user_input::remove_service_limits(tables.to_mut());
        let text = "not applied, because the scenario has no service_limits; add service_limits = true".to_owned();
        notes.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", "service_limits", text));
    }
    let mut tree = user_tables
        .map_or_else(|| scenario_tree.clone(), |user_tables| user_input::merge_into(&scenario_tree, &user_tables));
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
        defects::write_from_diagnostics(&file, &mut model);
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
        defects::write_from_diagnostics(file, &mut model);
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

/// The pod trace options from the command line. For a field that is `None`, the scenario's value is used.
#[derive(Clone, Copy, Debug, Default)]
pub struct TraceRequest<'a> {
    /// The path of the pod trace (`--pods`).
    pub file: Option<&'a Path>,
    /// The time within the trace that corresponds to the start of the run (`--pods-from`).
    pub from: Option<SimDuration>,
    /// The length of the part of the trace to replay (`--pods-for`).
    pub length: Option<SimDuration>,
}

/// The tables that the importer has built from the user's files, with source positions. These tables are merged into
/// the scenario.
#[derive(Clone, Copy)]
pub(crate) struct ImportedTables<'a> {
    /// The imported files. The source positions in `tables` refer to them.
    pub files: &'a [PathBuf],
    /// Whether the files are a design.
    pub has_design: bool,
    pub tables: &'a Item,
    pub addresses: &'a TerraformAddresses,
    /// The cache that all models of these tables share.
    pub memo: &'a Memo,
    /// The importer's diagnostics that have commands.
    pub with_commands: &'a [Diagnostic],
}

/// The functions that [`build`] calls to read an eksctl file and to lint a model. They are passed as callbacks to avoid
/// a dependency cycle between modules.
pub(crate) struct Hooks<'a> {
    pub read_eksctl: &'a EksctlReaderFn<'a>,
    /// Adds the lint warnings to a model. Called only if the scenario has no errors.
    pub lint: &'a dyn Fn(&mut Model, &SourcePositions<'_>),
}

/// A function that translates an eksctl file, with `--set` overrides or, without any, as it was deployed.
type EksctlReaderFn<'a> = dyn Fn(&Path, Option<&[KeyOverride]>) -> Result<Translation, InputErrors> + 'a;

/// The command-line inputs that override a scenario.
#[derive(Clone)]
pub(crate) struct Overrides<'a> {
    /// The eksctl file that replaces the scenario's cluster.
    pub eksctl_path: Option<&'a Path>,
    /// Whether the user's input replaces the scenario's cluster.
    pub replaces_cluster: bool,
    /// Whether the eksctl file is that of `--cluster`, which also replaces the cluster of a dump.
    pub is_what_if: bool,
    /// The `--set` overrides of scenario keys.
    pub scenario_keys: Vec<KeyOverride>,
    /// The `--set` overrides that apply to the eksctl file. Empty if the cluster does not come from an eksctl file.
    pub eksctl_keys: Vec<KeyOverride>,
    /// The `--set` overrides of parameters.
    pub parameters: Vec<String>,
    /// Whether to use the median of every distribution and disable jitter (`--no-jitter`).
    pub no_jitter: bool,
    /// The pod trace options from the command line.
    pub pod_trace: TraceRequest<'a>,
    pub imported: Option<ImportedTables<'a>>,
}

impl Overrides<'_> {
    pub fn has_workloads(&self) -> bool {
        self.imported.is_some_and(|imported| imported.tables.get("deployments").is_some())
    }

    /// Returns a note that the scenario's example cluster or example pods are used. This happens if the user provides
    /// workloads without a cluster, or a cluster without workloads.
    fn example_input_note(&self, plan: &Model, has_stand_in: bool) -> Option<Diagnostic> {
        let has_pods = self.has_workloads() || plan.pod_trace.is_some();
        let is_warned = sim_eks::spec::Spec::of(plan).has_note(NoteTopic::NoWorkloads);
        let text = match (self.replaces_cluster, has_pods) {
            _ if has_stand_in => {
                "no input file describes a cluster, so a stand-in with spare nodes in three zones is used; add your cluster with -f"
            }
            (false, true) => {
                "no input file describes a cluster, so the scenario's example cluster is used; add your cluster with -f"
            }
            (true, false) if !is_warned => {
                "no input file has workloads, so the scenario's example pods are used; add your workloads with -f"
            }
            _ => return None,
        };
        Some(Diagnostic::new(DiagnosticKind::AppliedDefault, "", NoteTopic::EXAMPLE_FIELD, text))
    }

    /// Moves the `--set` overrides of cluster settings from `scenario_keys` to `eksctl_keys` if the cluster comes from
    /// an eksctl file.
    fn split_eksctl_keys(&mut self, scenario: &Item) {
        if self.eksctl_path.is_some() || scenario.text("cluster").is_some() {
            let targets_cluster =
                |set: &KeyOverride| ["cluster", set_overrides::NODES_KEY].contains(&set.segments[0].as_str());
            let is_other_file = |set: &KeyOverride| set.segments.len() == 1 && set.segments[0] == "cluster";
            let keys = std::mem::take(&mut self.scenario_keys).into_iter();
            (self.eksctl_keys, self.scenario_keys) = keys.partition(|set| targets_cluster(set) && !is_other_file(set));
        }
    }
}

/// A scenario's name and text.
pub(crate) struct ScenarioSource {
    pub name: String,
    /// The file name to show in error messages.
    pub file: PathBuf,
    /// The directory against which relative paths in the file are resolved. Built-in scenarios have no relative paths.
    pub folder: PathBuf,
    pub text: String,
    /// The tables and warnings of a scenario that was converted from another format. They replace `text`.
    pub converted: Option<(Item, Vec<Diagnostic>)>,
}

impl ScenarioSource {
    fn tables(&self) -> Result<Item, InputError> {
        match &self.converted {
            Some((tables, _)) => Ok(tables.clone()),
            None => tree::parse(&self.text).map_err(|error| {
                InputError::new(&self.file, error.line, "", format!("invalid TOML: {}", error.message))
            }),
        }
    }

    pub fn is_built_in(&self) -> bool {
        find_built_in(&self.name).is_some_and(|known| known.text == self.text)
    }

    /// Whether this is a scenario by which `size` judges a cluster.
    fn is_about_capacity(&self) -> bool {
        self.is_built_in() && self.name.starts_with("incidents/capacity")
    }

    /// Whether the service limits in the user's files apply. They apply to the scenarios of the library, and to any
    /// other scenario that has the key `service_limits`. Files with targets for normal operation leave incidents to
    /// their limits, also in a scenario file and in those of `size`.
    fn accepts_service_limits(&self, tree: &Item, user: &Item, sets: &[KeyOverride]) -> bool {
        let has_fixed_targets = self.is_built_in() && !self.is_about_capacity();
        tree.get("service_limits").is_some()
            || user.get(format::NORMAL_OPERATION).is_some() && !has_fixed_targets
            || sets.iter().any(|set| set.segments[0] == "service_limits")
            || crate::known::library::library().iter().any(|known| known.text == self.text)
    }

    /// Whether `ekssim scenarios` lists this scenario. Unlike `is_built_in`, this is false for benchmark scenarios.
    fn is_in_library(&self) -> bool {
        self.is_built_in() && library().iter().any(|known| known.text == self.text)
    }

    /// Creates the source of a scenario that is compiled into the program.
    pub fn internal(name: &str, text: &str) -> ScenarioSource {
        let (file, text) = (PathBuf::from(format!("{name}.toml")), text.to_owned());
        ScenarioSource { name: name.to_owned(), file, folder: PathBuf::new(), text, converted: None }
    }
}

/// The free fraction of a disk below which EKS Auto Mode evicts pods, through `imagefs.available`. Source:
/// aws/containers-roadmap, issue 2876.
const AUTO_MODE_DISK_FREE: f64 = 0.15;

/// Builds a model from the validated fields of a scenario or variant. If the result is `None`, at least one error has
/// been added to `errors`.
fn resolve(
    file: &Fields,
    role: &PlanRole<'_>,
    source: &ScenarioSource,
    overrides: &Overrides<'_>,
    eksctl: Option<Translation>,
    errors: &mut Errors,
) -> Option<Model> {
    let mut notes = import_notes::read_notes(file);
    let (duration, warm_up) = read_duration_and_warm_up(file, &mut notes, errors);
    let end = RunEnd::new(file, duration);
    plausibility::check(file, &mut notes, errors);
    let mut clients = workload::read_external_clients(file, &mut notes, errors);
    let workloads = workload::read_in_cluster_clients(file, errors);
    let (options, of_eksctl) = eksctl.map(|it| (it.options, it.notes)).unwrap_or_default();
    notes.extend(of_eksctl);
    let cluster = read_cluster(file, &mut notes, errors);
    let objectives = objectives::resolve(flattened_entries(file, "objectives"), (&clients, &workloads), errors);
    let of_cluster = (cluster.as_ref().map(|it| it.version), &options.parameters[..]);
    let mut settings =
        parameter_values::resolve(flattened_entries(file, "parameters"), &overrides.parameters, of_cluster, errors);
    let mut cluster = cluster?;
    workload::add_scenario_daemon_sets(file, &mut cluster, end, &mut notes, errors);
    network::apply_network_table(file, &mut clients, &mut cluster, &mut notes, errors);
    let autoscaler_kind = autoscaler::effective_kind(file, &options, overrides.eksctl_path.is_some());
    let unresolved = UnresolvedCluster {
        cluster,
        notes,
        file: UnresolvedCluster::fields_of(file),
        scenario_file: source.file.clone(),
        autoscaler_kind: autoscaler_kind.map(str::to_owned),
        vpc_cni: settings.parameters.vpc_cni.clone(),
    };
    let ResolvedCluster { mut cluster, observed_nodes: nodes, mut notes } =
        unresolved.resolve(overrides.imported.map(|imported| imported.memo), errors);
    let creation = plan_cluster_creation(file, &mut cluster, &options, &mut clients, errors);
    let assumed_clients = match source.is_in_library() && overrides.replaces_cluster {
        true => own_cluster::clients::locate_assumed_clients(file, &mut clients, &mut cluster.network, &mut notes),
        false => Vec::new(),
    };
    settings.check(&cluster, errors);
    notes.extend(estimated_instance_types_warning(&cluster));
    notes.extend(version_support_warning(&cluster, &settings.parameters));
    if overrides.no_jitter {
        settings.remove_jitter(&mut notes);
    }
    let pods = pod_trace_path_and_window(file, source, &overrides.pod_trace, errors);
    let mut deployments = workload::read_or_generate_deployments(file, &cluster, pods.is_some(), &mut notes, errors);
    let has_only_auto_mode = autoscaler_kind == Some("auto-mode") && cluster.has_only_node_pools();
    workload::add_coredns(file, has_only_auto_mode, &mut deployments, &mut notes, errors);
    if source.is_built_in() && !overrides.has_workloads() || !file.has("deployments") {
        traffic::target_workload::add_placeholder_deployments(file, &mut deployments, &mut notes);
    }
    jobs::read_jobs(file, &mut deployments, end, &mut notes, errors);
    workload::check_list_selectors(file, &deployments, errors);
    let autoscaler = autoscaler::resolve(file, autoscaler_kind, &cluster, &mut deployments, &mut notes, errors);
    let second =
        autoscaler::resolve_second_autoscaler(file, autoscaler_kind, &cluster, &mut deployments, &mut notes, errors);
    let capacity_buffers = capacity_buffers::resolve(file, autoscaler_kind, &deployments, errors);
    objectives::check_workload_names(flattened_entries(file, "objectives"), &deployments, errors);
    let webhooks = webhooks::resolve(file, &deployments, errors);
    let context = steps::StepContext {
        file,
        cluster: &cluster,
        deployments: &deployments,
        workload_clients: &workloads,
        webhooks: &webhooks,
        clients: &clients,
        role,
        duration,
        warm_up,
    };
    let (steps, marked_steps) = steps::resolve(file, &context, &mut notes, errors);
    warn_about_unknown_upgrade_version(&cluster, &steps, &mut notes);
    let pod_trace = pods.and_then(|pods| read_trace(&pods, duration, &mut deployments, &mut notes, errors));
    let title = file.text("title").unwrap_or(&source.name).clone();
    let plan = Plan {
        scenario: source.name.clone(),
        question: file.text("question").unwrap_or(&title).clone(),
        title,
        duration,
        warm_up,
        replications: *file.count("replications")? as u32,
        deployments,
        clients,
        workloads,
        webhooks,
        autoscaler,
        capacity_buffers,
        steps,
        stop_conditions: steps::stop_conditions::resolve(file, errors),
        objectives,
        settings: settings.non_default_settings(errors),
        parameters: settings.parameters.clone(),
        cluster,
        notes: Vec::new(),
        base: String::new(),
        variants: Vec::new(),
        pod_trace,
        creation,
        churn: file.table("workload").map_or(0.0, |workload| workload::read_churn_rate(workload, errors)),
        traffic: Default::default(),
        modes: Modes::default(),
    };
    let mut model = Model::from(plan);
    (model.diagnostics, model.objects.restated_defaults) = (notes, settings.restated_defaults());
    overrides.imported.into_iter().for_each(|imported| model.share_memo(imported.memo));
    (model.objects.nodes, model.objects.node_autoscaling.second) = (nodes, second);
    model.objects.assumed_clients = assumed_clients;
    model.objects.has_example_cluster = source.is_in_library() && !overrides.replaces_cluster;
    model.objects.every_zone = marked_steps.every_zone;
    model.objects.node_shutdowns = marked_steps.node_shutdowns;
    model.objects.workload_node_stops = marked_steps.workload_node_stops;
    model.objects.etcd_process_faults = marked_steps.etcd_process_faults;
    model.objects.client_dial = traffic::read_client_dial(file);
    model.objects.instances = instances::resolve(file);
    model.objects.scoring_strategy = scoring_strategy::resolve(file);
    model.objects.has_overlay_network = file.table("network").and_then(|it| it.flag("overlay")) == Some(&true);
    model.objects.network_plugin = file.table("network").and_then(|it| it.text("plugin")).cloned().unwrap_or_default();
    model.objects.vpc = network::facts::resolve(file, &model.cluster, errors);
    model.objects.vpc.assumes_autoscaler = source.is_built_in()
        && overrides.replaces_cluster
        && file.table("autoscaler").is_some_and(|it| it.line_of("kind").file == 0);
    jobs::list_cron_jobs(file, &mut model.objects);
    model.objects.exact = file.flag("exact").is_some_and(|exact| *exact);
    model.objects.kubelet_versions = cluster::kubelet_versions(file, &model.cluster, errors);
    if autoscaler_kind == Some("cluster-autoscaler") || file.has("second_autoscaler") {
        model.objects.node_autoscaling.groups_with_assumed_maximum = cluster::groups_with_assumed_maximum(file);
    }
    if has_only_auto_mode {
        let free = AUTO_MODE_DISK_FREE.to_string();
        settings.derive(&mut model, "eviction.disk_free", &free, "EKS Auto Mode");
    }
    cluster_dns::resolve(file, &settings, &mut model, errors);
    objects::resolve(file, &mut model, errors);
    metrics_server::resolve(file, &options, &mut model);
    node_group_discovery::resolve(file, &mut model, errors);
    dependencies::resolve(file, overrides.no_jitter, &mut model, errors);
    let has_built_in_limits = limit_objectives::has_built_in_limits(file, source, &overrides.scenario_keys);
    let start = LoadStart::read(file, source, duration, errors);
    traffic::resolve(file, source, start, has_built_in_limits, &mut model, errors);
    billing::resolve(file, &settings, &mut model, errors);
    quotas::resolve(file, &settings, &mut model, errors);
    measured::resolve(file, start.measured_load(file), &mut model, errors);
    api_load::resolve(file, start, &settings, &mut model, errors);
    pod_lifecycle::assume_exit_times(file, &mut model);
    image_sizes::resolve(file, &mut model, errors);
    objects::store_cpu_limits(file, &mut model, errors);
    if errors.is_empty() {
        start.settle_replicas(file, &Vec::from_iter(overrides.scenario_keys.iter().map(|it| &*it.path)), &mut model);
    }
    growth::resolve(file, &mut model, errors);
    if file.flag("quiet_hour") == Some(&true) && errors.is_empty() {
        crate::resolve::quiet_hour::scale_in(&mut model);
    } else if errors.is_empty() {
        start.mark_quiet_hour(&mut model);
    }
    api_load::sample_light_load(&mut model);
    let first_step = model.objects.first_step(&model);
    warm_up::adjust_for_early_events(file, &mut model, first_step, errors);
    limit_objectives::resolve(file, source, &overrides.scenario_keys, &mut model);
    defects::resolve(file, &overrides.scenario_keys, &mut model, errors);
    Some(model)
}

/// Reads a time window of a pod trace. For each distinct combination of resource requests in the trace, appends a
/// Deployment with zero replicas to `deployments`.
fn read_trace(
    (path, window): &(PathBuf, Window),
    duration: SimDuration,
    deployments: &mut Vec<PlannedWorkload>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<PodTrace> {
    let read = pod_trace::read_with_diagnostics(path, *window, SimTime::ZERO + duration, deployments.len() as u32);
    let (read, diagnostics) = read.map_err(|others| errors.merge(others)).ok()?;
    notes.extend(diagnostics);
    deployments.extend(read.shapes);
    Some(read.trace)
}

fn flattened_entries<'f>(file: &'f Fields, table: &str) -> &'f [FlattenedEntry] {
    file.leaves(table).map_or(&[][..], Vec::as_slice)
}

/// Returns the steps that create the cluster if the scenario has `created = true`. Such a scenario must not define
/// `clients`, `changes` or an `autoscaler`.
fn plan_cluster_creation(
    file: &Fields,
    cluster: &mut Cluster,
    options: &CreationOptions,
    clients: &mut Vec<Client>,
    errors: &mut Errors,
) -> Option<Creation> {
    if !file.flag("created").is_some_and(|created| *created) {
        return None;
    }
    for key in ["clients", "changes", "autoscaler"].into_iter().filter(|key| file.has(key)) {
        let problem =
            "cannot be set together with created = true, because the cluster does not exist at the start of the run";
        errors.add(file.line_of(key), key, problem);
    }
    clients.clear();
    // Even for a fully private cluster, eksctl keeps the public endpoint enabled until the cluster is created.
    cluster.network.access.public |= options.ends_private;
    Some(Creation::of(cluster, options))
}

pub(crate) fn version_support_warning(cluster: &Cluster, parameters: &Parameters) -> Option<Diagnostic> {
    let (version, day) = (cluster.version, parameters.cost.date);
    let known = VERSIONS_OF_EKS.contains(&version.minor);
    let text = match parameters.control_plane.extended_support {
        true => Support::of(version, day).warning(version, day),
        false => Support::warning_without_extended(version, day),
    };
    text.filter(|_| known).map(version_warning)
}

fn estimated_instance_types_warning(cluster: &Cluster) -> Option<Diagnostic> {
    let groups = cluster.node_groups.iter().filter(|group| group.pool.is_none());
    let names: SortedSet<&str> =
        groups.flat_map(|group| &group.offerings).map(|it| it.instance_type.as_str()).collect();
    let describe =
        |name: &str| Some(format!("{name} like {}", crate::known::catalogue::predecessor_of_unknown_type(name)?.name));
    let estimates: Vec<String> = names.into_iter().filter_map(describe).collect();
    let text = format!(
        "not in the catalog of {}, so size and price are estimated: {}",
        crate::known::catalogue::SNAPSHOT,
        estimates.join(", ")
    );
    (!estimates.is_empty()).then(|| Diagnostic::new(DiagnosticKind::Assumption, "", "instance_type", text))
}

/// Warns about upgrades beyond the newest EKS version.
fn warn_about_unknown_upgrade_version(cluster: &Cluster, steps: &[Step], notes: &mut Vec<Diagnostic>) {
    let upgrades = steps.iter().filter(|step| step.change == Change::UpgradeControlPlane).count() as u32;
    let (last, newest) = (cluster.version.minor + upgrades, *VERSIONS_OF_EKS.end());
    if upgrades > 0 && last > newest {
        let text = format!(
            "the latest EKS version known to this release is 1.{newest}; the upgrade to 1.{last} is simulated anyway"
        );
        notes.push(version_warning(text));
    }
}

fn version_warning(text: String) -> Diagnostic {
    Diagnostic::new(DiagnosticKind::Version, "", "version", text)
}

/// Returns the path of the pod trace and the window to replay. The command line takes precedence over the scenario.
fn pod_trace_path_and_window(
    file: &Fields,
    source: &ScenarioSource,
    overrides: &TraceRequest<'_>,
    errors: &mut Errors,
) -> Option<(PathBuf, Window)> {
    let workload = file.table("workload");
    let from_scenario = || Some(source.folder.join(workload?.text("pods")?));
    let duration = |key: &str| workload.and_then(|workload| workload.duration(key)).copied();
    let from = overrides.from.or_else(|| duration("pods_from")).unwrap_or(SimDuration::ZERO);
    let length = overrides.length.or_else(|| duration("pods_for"));
    let path = overrides.file.map(Path::to_owned).or_else(from_scenario);
    if path.is_none() && (from > SimDuration::ZERO || length.is_some()) {
        let line = workload
            .map_or(Line::default(), |workload| workload.line_of("pods_from").max(workload.line_of("pods_for")));
        errors.add(line, "workload.pods", "missing pod trace; set this key or use --pods to replay a part of a trace");
    }
    Some((path?, Window { from, length }))
}

/// Reads the run's duration and warm-up. If the duration is missing or cannot be parsed, the maximum duration is
/// returned. This avoids follow-up errors about faults or changes that start after the end of the run.
fn read_duration_and_warm_up(
    file: &Fields,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> (SimDuration, SimDuration) {
    let Some(&duration) = file.duration("duration") else { return (DURATION_MAX, SimDuration::from_nanos(0)) };
    if !(DURATION_MIN..=DURATION_MAX).contains(&duration) {
        let problem = format!("expected 1s to 31d, found {}", show_duration(duration));
        errors.add(file.line_of("duration"), "duration", problem);
    }
    let Some(&warm_up) = file.duration("warm_up") else {
        let (tenth, note) = warm_up::default_for_duration(duration);
        notes.extend((!file.is_invalid("warm_up")).then_some(note));
        return (duration, tenth);
    };
    if warm_up >= duration {
        let problem =
            format!("{} must be shorter than the duration, {}", show_duration(warm_up), show_duration(duration));
        errors.add(file.line_of("warm_up"), "warm_up", problem);
    }
    (duration, warm_up)
}

/// Reads the `[cluster]` table. A path in its place is that of an eksctl file whose errors are already reported.
fn read_cluster(file: &Fields, notes: &mut Vec<Diagnostic>, errors: &mut Errors) -> Option<Cluster> {
    if !file.has("cluster") && !file.is_invalid("cluster") {
        let problem =
            "missing required key; add a [cluster] table or the path of an eksctl file, or use --cluster FILE";
        errors.add(0, "cluster", problem);
    }
    cluster::read_inline_cluster(file.table("cluster")?, file.table("network"), notes, errors)
}
