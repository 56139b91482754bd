//! Reads the NodePool and node autoscaler settings that have no matching field in `Plan`.

mod disruption_budgets;
mod min_values;
mod startup_taints;

use super::grouped_notes::GroupedNotes;
use super::{WorkloadTable, pod_template};
use crate::known::catalogue;
use crate::resolve::scenario::node_pools::requirements::{RequirementKind, requirement_kind};
use crate::resolve::scenario::wall_clock::WallClock;
use crate::resolve::scenario::{autoscaler, scheduling};
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{
    Diagnostic, DiagnosticKind, INSTANCE_MEMORY_LABEL, NodePoolSettings, TopologySpread, canonical_label,
};
use sim_eks::plan::{NodeGroup, NodeRequirement, Operator};
use sim_eks::spec::Spec;
use sim_kernel::{SortedMap, SortedSet};
use std::collections::BTreeMap;

/// Maximum number of custom label combinations in one NodePool. The NodePool's offerings are duplicated for each
/// combination.
const LABEL_COMBINATIONS_MAX: usize = 32;

/// The node labels that the scheduling constraints of pods refer to. Maps each label key to the values that the
/// constraints mention.
type ReferencedLabels = SortedMap<String, SortedSet<String>>;

/// Returns the scenario tables of the node autoscalers that run as pods in the cluster.
pub(super) fn autoscaler_workload_tables<'f>(
    file: &'f Fields,
    model: &Model,
    errors: &Errors,
) -> Vec<WorkloadTable<'f>> {
    let planned = model.autoscaler.iter().chain(&model.objects.node_autoscaling.second);
    let deployments: Vec<usize> = planned.filter_map(|scaler| scaler.deployment).collect();
    let table = |key: &'static str| {
        let fields = file.table(key)?;
        let index = deployments.iter().find(|index| fields.text("kind") == Some(&model.deployments[**index].name))?;
        Some(WorkloadTable {
            fields,
            list_key: "deployments",
            namespace: fields.text("namespace").map_or("kube-system", String::as_str),
            full_names: vec![model.workload_full_name(*index)],
            deployment_index: Some(*index),
            source_position: errors.format_position(fields.line),
        })
    };
    ["autoscaler", "second_autoscaler"].into_iter().filter_map(table).collect()
}

/// Adds the autoscaler and NodePool settings to the model.
pub(super) fn resolve(file: &Fields, _workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    autoscaler::read_autoscaler_settings(file, model, errors);
    if model.cluster.node_groups.iter().all(|group| group.pool.is_none()) {
        return;
    }
    read_default_topology_spread(file, model, errors);
    remove_disruption_taints(model);
    // Discard errors from `WallClock::read`. An invalid `start_time` was already reported when the Jobs were read.
    let (referenced_labels, clock) =
        (labels_referenced_by_pods(model), WallClock::read(file, &mut errors.empty_copy()));
    for fields in file.tables("node_pools").into_iter().flatten() {
        let Some(name) = fields.text("name") else { continue };
        let Some(index) = model.cluster.node_groups.iter().position(|group| group.name == *name) else { continue };
        let mut settings = NodePoolSettings::default();
        settings.is_not_ready = fields.flag("ready") == Some(&false);
        settings.lacks_subnets = fields.flag("has_subnets") == Some(&false);
        settings.memory_limit_mib = fields.count("memory_limit").copied();
        settings.node_limit = fields.count("node_limit").copied();
        settings.gpu_limit = fields.count("gpu_limit").copied();
        settings.replicas = fields.count("replicas").map(|replicas| *replicas as u32);
        settings.do_not_disrupt = fields.flag("do_not_disrupt") == Some(&true);
        settings.has_custom_ami = fields.flag("custom_ami") == Some(&true);
        settings.has_latest_ami = fields.flag("latest_ami") == Some(&true);
        settings.budgets = disruption_budgets::read(name, fields, &clock, model, errors);
        settings.min_values = min_values::read(index, fields, model, errors);
        settings.startup_taints = startup_taints::read(name, fields, model, errors);
        // Skip this step after an earlier error. Parsing invalid requirements again would report the same errors twice.
        if errors.is_empty() {
            settings.label_choices =
                custom_label_combinations(name, fields, &referenced_labels, &mut model.diagnostics, errors);
        }
        let group = &mut model.cluster.node_groups[index];
        if settings.label_choices.len() == 1 {
            group.labels.extend(settings.label_choices.remove(0));
        }
        let count = group.offerings.len();
        (1..settings.label_choices.len()).for_each(|_| group.offerings.extend_from_within(..count));
        if settings != NodePoolSettings::default() {
            model.objects.node_autoscaling.pools.insert(name.clone(), settings);
        }
    }
    autoscaler::warn_about_missing_endpoints(model);
    add_node_age_note(model);
    warn_about_timed_do_not_disrupt(model);
    let min_values_keys = model.objects.node_autoscaling.pools.values().flat_map(|settings| settings.min_values.keys());
    let needs_memory =
        referenced_labels.keys().chain(min_values_keys).any(|key| canonical_label(key) == INSTANCE_MEMORY_LABEL);
    if needs_memory {
        let types = model.cluster.offerings().filter_map(|(_, each)| catalogue::instance_type(&each.instance_type));
        let memory = types.map(|known| (known.name.to_owned(), known.memory_mib)).collect();
        model.objects.node_autoscaling.instance_memory_mib = memory;
    }
}

/// Reads the default topology spread constraints that Karpenter takes from its `SCHEDULER_CONFIG` setting.
fn read_default_topology_spread(file: &Fields, model: &mut Model, errors: &mut Errors) {
    let Some(fields) = file.table("autoscaler") else { return };
    let listed = fields.tables("default_topology_spread").into_iter().flatten();
    let constraints: Vec<TopologySpread> =
        listed.map(|each| pod_template::read_topology_spread(each, "", errors)).collect();
    let has_no_selector = |index: usize| model.deployments[index].control.job.is_some() || model.is_bare(index);
    if !constraints.is_empty() && (0..model.deployments.len()).any(has_no_selector) {
        let text = "Karpenter also applies the default constraints of SCHEDULER_CONFIG to Jobs and bare pods that a \
                    Service selects. That is not simulated, so such pods may get too few nodes";
        model.diagnostics.push(warning_at_key(
            DiagnosticKind::NoNewNodes,
            fields,
            "default_topology_spread",
            text.to_owned(),
            errors,
        ));
    }
    model.objects.node_autoscaling.karpenter.default_spread = constraints;
}

/// Removes Karpenter's disruption taint from the NodePool nodes that were imported from the real cluster.
///
/// The simulated Karpenter starts with no disruption in progress. The real Karpenter removes this taint within seconds
/// from any node that it is not disrupting (`disruption/controller.go`).
fn remove_disruption_taints(model: &mut Model) {
    let groups = &model.plan.cluster.node_groups;
    for node in &mut model.objects.nodes {
        if groups.iter().any(|group| group.name == node.group && group.pool.is_some()) {
            node.taints
                .retain(|taint| !["karpenter.sh/disrupted", "karpenter.sh/disruption"].contains(&taint.key.as_str()));
        }
    }
}

/// Warns about workloads whose `karpenter.sh/do-not-disrupt` annotation is a duration. The protection then depends on a
/// pod's age, and the simulation assumes that the initial pods are new.
fn warn_about_timed_do_not_disrupt(model: &mut Model) {
    let mut warnings = GroupedNotes::default();
    for (name, workload) in &model.objects.workloads {
        let is_timed = workload.template.do_not_disrupt_for.is_some() && !workload.template.do_not_disrupt;
        let is_job = || {
            model
                .deployments
                .iter()
                .any(|each| each.control.job.is_some() && format!("{}/{}", each.namespace, each.name) == *name)
        };
        if is_timed && model.parameters.karpenter.fleet_age.as_nanos() == 0 && !is_job() {
            let text = "pods are assumed to be new at the start, so karpenter.sh/do-not-disrupt protects them for its \
                        full duration. Set karpenter.fleet_age to their age";
            warnings.add(DiagnosticKind::BlockedDrain, "do_not_disrupt_for", text, &workload.source, name.clone());
        }
    }
    warnings.append_to(&mut model.diagnostics);
}

/// Adds a note that the imported NodePool nodes are assumed to be new, because the importer does not record node ages.
///
/// The note is a warning if the expected number of real nodes that expire during the run is at least 0.5. That estimate
/// assumes that node ages are uniformly distributed between zero and `expireAfter`.
fn add_node_age_note(model: &mut Model) {
    let expiries = |group: &NodeGroup| {
        let nodes = model.objects.nodes.iter().filter(|node| node.group == group.name).count();
        Some(nodes as f64 * model.duration.as_secs_f64() / group.pool.as_ref()?.expire_after.as_secs_f64())
    };
    let expected: f64 = model.cluster.node_groups.iter().filter_map(expiries).sum();
    if expected > 0.0 && model.parameters.karpenter.fleet_age.as_nanos() == 0 {
        let kind = if expected >= 0.5 { DiagnosticKind::Assumption } else { DiagnosticKind::AppliedDefault };
        let text = "NodePool nodes are assumed to be new, so they expire later than your real nodes. Set karpenter.fleet_age and karpenter.fleet_spread to their ages".to_owned();
        model.diagnostics.push(Diagnostic::new(kind, "", "observed_nodes", text));
    }
}

fn labels_referenced_by_pods(model: &Model) -> ReferencedLabels {
    let mut referenced_labels = ReferencedLabels::new();
    let selectors = model.deployments.iter().map(|each| &each.node_selector);
    for (key, value) in selectors.chain(model.cluster.daemon_sets.iter().map(|set| &set.node_selector)).flatten() {
        referenced_labels.entry(key.clone()).or_default().insert(value.clone());
    }
    for spread in &model.objects.node_autoscaling.karpenter.default_spread {
        referenced_labels.entry(spread.topology_key.clone()).or_default();
    }
    let mut add = |requirement: &NodeRequirement| {
        referenced_labels.entry(requirement.key.clone()).or_default().extend(requirement.values.iter().cloned());
    };
    for workload in Spec::of(model).workloads() {
        workload.node_affinity_by_setting_path().flat_map(|(_, requirements)| requirements).for_each(&mut add);
        workload.preferred_node_affinity_terms().flat_map(|(_, term)| term).for_each(&mut add);
        for spread in workload.topology_spread() {
            add(&NodeRequirement {
                key: spread.topology_key().to_owned(),
                operator: Operator::Exists,
                values: Vec::new(),
            });
        }
    }
    referenced_labels
}

/// Returns the combinations of custom labels that a NodePool can put on new nodes. Only the labels that the scheduling
/// constraints of pods refer to vary between combinations. Every other label gets one fixed value.
fn custom_label_combinations(
    name: &str,
    fields: &Fields,
    referenced_labels: &ReferencedLabels,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Vec<BTreeMap<String, String>> {
    let mut by_key: SortedMap<String, Vec<NodeRequirement>> = SortedMap::new();
    for requirement in scheduling::read_requirement_list(fields, "requirements", errors) {
        if requirement_kind(&requirement) == RequirementKind::Custom {
            by_key.entry(requirement.key.clone()).or_default().push(requirement);
        }
    }
    let mut choices = vec![BTreeMap::new()];
    for (key, requirements) in by_key {
        let values = allowed_label_values(&requirements, referenced_labels.get(&key));
        if values.is_empty() {
            continue;
        }
        let with_label = |labels: &BTreeMap<String, String>, value: &String| {
            labels.clone().into_iter().chain([(key.clone(), value.clone())]).collect()
        };
        choices = choices.iter().flat_map(|labels| values.iter().map(|value| with_label(labels, value))).collect();
        if choices.len() > LABEL_COMBINATIONS_MAX {
            choices.truncate(LABEL_COMBINATIONS_MAX);
            let text = format!(
                "NodePool {name} allows more than {LABEL_COMBINATIONS_MAX} combinations of custom labels. Pods that need a later value of {key} stay Pending"
            );
            notes.push(warning_at_key(DiagnosticKind::PendingPods, fields, "requirements", text, errors));
        }
    }
    choices
}

/// Returns the values that Karpenter may assign to a custom label. Returns at most one value if no pod's scheduling
/// constraints refer to the label.
fn allowed_label_values(
    requirements: &[NodeRequirement],
    referenced_labels: Option<&SortedSet<String>>,
) -> Vec<String> {
    let listed = requirements.iter().filter(|each| each.operator == Operator::In).flat_map(|each| &each.values);
    let mut values: SortedSet<String> = listed.chain(referenced_labels.into_iter().flatten()).cloned().collect();
    // For an `Exists` requirement, Karpenter uses a random number as the label value unless a pod asks for a specific
    // value (`Requirement.Any` upstream). The simulator uses "0" instead of a random number.
    values.insert("0".to_owned());
    let is_allowed = |value: &String| requirements.iter().all(|requirement| requirement.is_met(Some(value)));
    values.into_iter().filter(is_allowed).take(if referenced_labels.is_some() { usize::MAX } else { 1 }).collect()
}

fn warning_at_key(kind: DiagnosticKind, fields: &Fields, key: &str, text: String, errors: &Errors) -> Diagnostic {
    Diagnostic::new(kind, errors.format_position(fields.line_of(key)), fields.key_path(key), text)
}
