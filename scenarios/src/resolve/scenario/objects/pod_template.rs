//! Resolves pod templates: labels, containers, scheduling constraints and disruption protection.

use super::grouped_notes::GroupedNotes;
use super::{WorkloadTable, read_pod_selector};
use crate::resolve::scenario::cluster::string_map_of;
use crate::resolve::scenario::scheduling::read_requirement_list;
use crate::resolve::scenario::workload::containers::{implicit_container_with_limits, read_pod_containers};
use crate::resolve::scenario::workload::parse_toleration_text;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::quantity::parse_milli_units;
use crate::text::typed_quantity::kubernetes_memory;
use sim_eks::Model;
use sim_eks::objects::{
    AffinityTerm, DiagnosticKind, PodSelector, PodTemplate, Scheduling, TimedToleration, TopologySpread,
};
use sim_eks::plan::{NodeRequirement, TaintEffect, Toleration};
use sim_kernel::CompactSort;
use std::collections::BTreeMap;

/// Adds the pod template of each workload to the model.
pub(super) fn resolve(file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    let mut job_labels = BTreeMap::new();
    for table in workloads {
        let mut template = read_template(table, errors);
        if template.containers.is_empty() && file.has("resource_quotas") {
            // A ResourceQuota counts container limits, but the plan stores a CPU limit only for workloads with traffic.
            // So store the limits in a container of the template.
            template.containers.extend(implicit_container_with_limits(table.fields));
        }
        let mut namespace = None;
        match table.list_key {
            "daemon_sets" => {
                template.labels = string_map_of(table.fields, "labels");
                namespace = (table.namespace != "kube-system").then(|| table.namespace.to_owned());
            }
            "jobs" => job_labels.extend(table.full_names.iter().map(|name| (name, table.fields))),
            _ => {}
        }
        let mut names = table.full_names.iter();
        table.update_workloads(model, |workload| {
            workload.namespace.clone_from(&namespace);
            workload.template = template.clone();
            set_workload_name_in_selectors(&mut workload.template.scheduling, names.next().map_or("", String::as_str));
        });
    }
    for job in model.plan.deployments.iter_mut().filter(|planned| planned.control.job.is_some()) {
        if let Some(fields) = job_labels.get(&format!("{}/{}", job.namespace, job.name)) {
            job.control.labels = string_map_of(fields, "labels");
        }
    }
}

/// Warns about extended resources that pods request but that no node imported from the real cluster provides.
pub(super) fn warn_about_unknown_extended_resources(model: &mut Model) {
    let mut warnings = GroupedNotes::default();
    for (name, workload) in &model.objects.workloads {
        for resource in workload.template.scheduling.other_requests.keys() {
            let is_offered = model.objects.nodes.iter().any(|node| node.other_allocatable.contains_key(resource));
            if resource != "ephemeral-storage" && !is_offered {
                let text =
                    format!("no node in the input files has {resource}, so the other nodes are assumed to have enough");
                warnings.add(DiagnosticKind::Assumption, "other_requests", &text, &workload.source, name.clone());
            }
        }
    }
    warnings.append_to(&mut model.diagnostics);
}

fn read_template(table: &WorkloadTable<'_>, errors: &mut Errors) -> PodTemplate {
    let fields = table.fields;
    let mut template = PodTemplate::default();
    template.containers = read_pod_containers(fields, errors);
    template.scheduling = read_scheduling(table, errors);
    template.timed_tolerations =
        tables(fields, "timed_tolerations").filter_map(|each| read_timed_toleration(each, errors)).collect();
    template.do_not_disrupt = is_flag_set(fields, "do_not_disrupt");
    template.do_not_disrupt_for = fields.duration("do_not_disrupt_for").copied();
    template.deletion_cost = fields.integer("deletion_cost", errors).unwrap_or(0);
    template.safe_to_evict = fields.flag("safe_to_evict").copied();
    template.safe_to_evict_on_completion =
        template.safe_to_evict.is_none() && is_flag_set(fields, "safe_to_evict_on_completion");
    template.runs_to_completion = is_flag_set(fields, "runs_to_completion");
    template.ignores_disruptions = is_flag_set(fields, "ignores_disruptions");
    let probe_keys = ["readiness_probe", "startup_probe", "readiness_initial_delay", "readiness_period"];
    template.lacks_readiness_probe = is_flag_set(fields, "no_readiness_probe")
        && !probe_keys.iter().any(|key| fields.has(key))
        && !template
            .containers
            .iter()
            .any(|it| it.is_main && (it.readiness_probe.is_some() || it.startup_probe.is_some()));
    template.has_local_storage = is_flag_set(fields, "local_storage");
    let storage = &mut template.ephemeral_storage;
    storage.used_mib = fields.count("ephemeral_storage_used").copied().unwrap_or(0);
    storage.mib_per_hour = fields.count("ephemeral_storage_per_hour").copied().unwrap_or(0);
    storage.limit_mib = fields.count("ephemeral_storage_limit").copied();
    template
}

fn tables<'f>(fields: &'f Fields, key: &str) -> impl Iterator<Item = &'f Fields> + use<'f> {
    fields.tables(key).into_iter().flatten()
}

fn is_flag_set(fields: &Fields, key: &str) -> bool {
    fields.flag(key) == Some(&true)
}

fn has_text_value(fields: &Fields, key: &str, word: &str) -> bool {
    fields.text(key).is_some_and(|text| text == word)
}

fn read_scheduling(table: &WorkloadTable<'_>, errors: &mut Errors) -> Scheduling {
    let (fields, namespace) = (table.fields, table.namespace);
    let mut scheduling = Scheduling::default();
    for term in tables(fields, "node_affinity_terms") {
        scheduling.node_terms.push(read_node_term(term, errors));
    }
    for term in tables(fields, "preferred_node_terms") {
        let weight = term.count("weight").map_or(1, |weight| *weight as u32);
        scheduling.preferred_node_terms.push((weight, read_node_term(term, errors)));
    }
    for term in tables(fields, "pod_affinity_terms") {
        scheduling.affinity_terms.push(read_affinity_term(term, namespace, errors));
    }
    for constraint in tables(fields, "topology_spread") {
        scheduling.topology_spread.push(read_topology_spread(constraint, namespace, errors));
    }
    scheduling.host_ports = read_host_ports(fields, errors);
    scheduling.host_network = table.list_key != "daemon_sets" && is_flag_set(fields, "host_network");
    scheduling.privileged = table.list_key != "daemon_sets" && is_flag_set(fields, "privileged");
    if table.list_key != "daemon_sets" {
        let texts = |key| Vec::from_iter(fields.texts(key).into_iter().flatten().map(|it| it.text.clone()));
        let features = &mut scheduling.features;
        (features.added_capabilities, features.volume_types) = (texts("added_capabilities"), texts("volume_types"));
        features.has_host_namespace = is_flag_set(fields, "host_namespace");
        features.allows_privilege_escalation = is_flag_set(fields, "privilege_escalation");
        features.uses_pod_identity = fields.text("credentials").is_some_and(|it| it == "pod-identity");
    }
    scheduling.other_requests = read_other_requests(fields, errors);
    scheduling
}

fn read_node_term(term: &Fields, errors: &mut Errors) -> Vec<NodeRequirement> {
    if term.texts("requirements").is_some_and(Vec::is_empty) {
        errors.add(term.line_of("requirements"), term.key_path("requirements"), "expected at least one requirement");
    }
    read_requirement_list(term, "requirements", errors)
}

/// Reads the pod selector of an affinity term or topology spread constraint. If the table has no selector, the result
/// selects the workload's own pods. [`set_workload_name_in_selectors`] fills in the workload's name later.
fn read_term_selector(term: &Fields, namespace: &str, errors: &mut Errors) -> PodSelector {
    let has_selector = term.has("selector") || term.has("selector_expressions");
    if has_selector && is_flag_set(term, "selects_nothing") {
        errors.add(
            term.line_of("selects_nothing"),
            term.key_path("selects_nothing"),
            "cannot be set together with a selector",
        );
    }
    if !has_selector && term.has("namespaces") {
        errors.add(term.line_of("namespaces"), term.key_path("namespaces"), "requires a selector; {} selects all pods");
    }
    if has_selector || is_flag_set(term, "selects_nothing") {
        return read_pod_selector(term, namespace, errors);
    }
    PodSelector::Workload(String::new())
}

fn set_workload_name_in_selectors(scheduling: &mut Scheduling, full_name: &str) {
    let term_selectors = scheduling.affinity_terms.iter_mut().map(|term| &mut term.selector);
    for selector in term_selectors.chain(scheduling.topology_spread.iter_mut().map(|spread| &mut spread.selector)) {
        if let PodSelector::Workload(name) = selector {
            full_name.clone_into(name);
        }
    }
}

fn read_affinity_term(fields: &Fields, namespace: &str, errors: &mut Errors) -> AffinityTerm {
    let mut term = AffinityTerm::default();
    term.selector = read_term_selector(fields, namespace, errors);
    term.topology_key = fields.text("topology_key").cloned().unwrap_or_default();
    term.is_anti = is_flag_set(fields, "anti");
    term.weight = fields.count("weight").map(|weight| *weight as u32);
    term.same_revision = is_flag_set(fields, "same_revision");
    term
}

pub(super) fn read_topology_spread(fields: &Fields, namespace: &str, errors: &mut Errors) -> TopologySpread {
    let mut spread = TopologySpread::default();
    spread.selector = read_term_selector(fields, namespace, errors);
    spread.topology_key = fields.text("topology_key").cloned().unwrap_or_default();
    spread.max_skew = fields.count("max_skew").map_or(1, |skew| *skew as u32);
    spread.schedule_anyway = has_text_value(fields, "when_unsatisfiable", "ScheduleAnyway");
    // The API server rejects `minDomains` together with `ScheduleAnyway`. The simulator ignores `minDomains` instead.
    // This lets a user relax a constraint by changing only `when_unsatisfiable` with `--set`.
    spread.min_domains = fields.count("min_domains").filter(|_| !spread.schedule_anyway).map(|min| *min as u32);
    spread.ignores_node_affinity = has_text_value(fields, "node_affinity_policy", "Ignore");
    spread.honors_taints = has_text_value(fields, "node_taints_policy", "Honor");
    spread.same_revision = is_flag_set(fields, "same_revision");
    spread
}

fn read_host_ports(fields: &Fields, errors: &mut Errors) -> Vec<String> {
    let mut ports = Vec::new();
    for (index, item) in fields.texts("host_ports").into_iter().flatten().enumerate() {
        let (protocol, number) = item.text.split_once('/').unwrap_or(("TCP", &item.text));
        match number.parse::<u16>() {
            Ok(number) if number > 0 && ["TCP", "UDP", "SCTP"].contains(&protocol) => {
                ports.push(format!("{protocol}/{number}"));
            }
            _ => {
                let problem = format!("expected a port such as \"TCP/80\" or \"UDP/53\", found {}", quoted(&item.text));
                errors.add(item.line, format!("{}[{index}]", fields.key_path("host_ports")), problem);
            }
        }
    }
    ports.compact_sort();
    ports.dedup();
    ports
}

fn read_other_requests(fields: &Fields, errors: &mut Errors) -> BTreeMap<String, u64> {
    let mut requests = BTreeMap::new();
    for leaf in fields.leaves("other_requests").into_iter().flatten() {
        let units = parse_milli_units(&kubernetes_memory(&leaf.text))
            .and_then(|(thousandths, _)| u64::try_from(thousandths.div_ceil(1_000)).ok());
        let problem = match (leaf.path.as_str(), units) {
            ("cpu" | "memory", _) => format!("use the key {} instead", leaf.path),
            ("nvidia.com/gpu", _) => "use the key gpus instead".to_owned(),
            (_, None) => format!("expected a quantity such as \"10Gi\" or \"2\", found {}", quoted(&leaf.text)),
            (_, Some(units)) => {
                requests.extend((units > 0).then(|| (leaf.path.clone(), units)));
                continue;
            }
        };
        errors.add(leaf.line, format!("{}.{}", fields.key_path("other_requests"), leaf.path), problem);
    }
    requests
}

fn read_timed_toleration(fields: &Fields, errors: &mut Errors) -> Option<TimedToleration> {
    let text = fields.text("taint")?;
    let effect = Some(TaintEffect::NoExecute);
    let Some(toleration) =
        parse_toleration_text(text).filter(|toleration| toleration.effect.is_none() || toleration.effect == effect)
    else {
        let problem = format!("expected \"key\", \"key=value\" or \"*\" for a NoExecute taint, found {}", quoted(text));
        errors.add(fields.line_of("taint"), fields.key_path("taint"), problem);
        return None;
    };
    Some(TimedToleration::new(Toleration { effect, ..toleration }, *fields.duration("duration")?))
}
