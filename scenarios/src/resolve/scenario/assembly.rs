//! Assembles one model from validated fields. It calls the reader of each topic, in the order in which they depend on
//! each other.

use super::catalogue_warnings::{
    estimated_instance_types_warning, version_support_warning, warn_about_unknown_upgrade_version,
};
use super::eksctl_tables::Translation;
use super::load_start::LoadStart;
use super::resolved_cluster::{ResolvedCluster, UnresolvedCluster};
use super::run_end::RunEnd;
use super::trace_request::{pod_trace_path_and_window, read_trace};
use super::variants::PlanRole;
use super::{
    DURATION_MAX, Overrides, ScenarioSource, api_load, autoscaler, billing, capacity_buffers, cluster, cluster_dns,
    defects, dependencies, flattened_entries, growth, image_sizes, instances, jobs, limit_objectives, measured,
    metrics_server, network, node_group_discovery, objectives, objects, own_cluster, parameter_values, plausibility,
    pod_lifecycle, quotas, scoring_strategy, steps, traffic, warm_up, webhooks, workload,
};
use crate::tables::fields::{Errors, Fields};
use crate::tables::import_notes;
use sim_eks::objects::Diagnostic;
use sim_eks::plan::{Client, Cluster, Creation, CreationOptions, Modes};
use sim_eks::quantity::show_duration;
use sim_eks::{Model, Plan};
use sim_kernel::SimDuration;

/// The shortest duration of a run.
const DURATION_MIN: SimDuration = SimDuration::from_secs(1);

/// The free fraction of a disk below which EKS Auto Mode evicts pods, through `imagefs.available`. Source:
/// aws/containers-roadmap, issue 2876.
const AUTO_MODE_DISK_FREE: f64 = 0.15;

/// Builds a model from the validated fields of a scenario or variant. If the result is `None`, at least one error has
/// been added to `errors`.
pub(super) fn resolve(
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
    model.objects.only_measures = source.only_measures();
    if !source.only_measures() {
        model.objects.worst_node_faults = steps::on_one_unnamed_node(&model);
    }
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
