//! Reads the Cluster Autoscaler's expanders, and ranks the node groups for the priority expander.
//!
//! Source: `kubernetes-sigs/cluster-autoscaler pkg/expander/priority/priority.go`.

use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use regex_lite::Regex;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind, ExpanderKind};
use sim_eks::plan::{AutoscalerKind, Cluster, Expander, NodeGroup};

/// The simulated expanders, by name.
pub(crate) const EXPANDERS: [(&str, ExpanderKind); 5] = [
    ("random", ExpanderKind::Random),
    ("least-waste", ExpanderKind::LeastWaste),
    ("least-nodes", ExpanderKind::LeastNodes),
    ("most-pods", ExpanderKind::MostPods),
    ("priority", ExpanderKind::Priority),
];

/// The priority of a node group that no pattern matches.
const UNMATCHED_PRIORITY: i32 = -1;
/// A placeholder for the UUID at the end of a managed node group's Auto Scaling group name.
const PLACEHOLDER_UUID: &str = "00000000-0000-0000-0000-000000000000";
/// A placeholder for the ID that CloudFormation appends to the name of an Auto Scaling group.
const PLACEHOLDER_STACK_ID: &str = "000000000000";

/// Reads the Cluster Autoscaler's first expander and the priority of each node group.
pub(super) fn resolve(
    fields: &Fields,
    cluster: &Cluster,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> AutoscalerKind {
    for name in configured_expander_names(fields).filter(|name| expander_named(name).is_none()) {
        let problem = unknown_name_message(name, EXPANDERS.iter().map(|(known, _)| *known));
        errors.add(fields.line_of("expander"), fields.key_path("expander"), problem);
    }
    let mut warnings = Vec::new();
    let priorities = read_group_priorities(fields, cluster, &mut warnings, errors);
    if configured_expanders(fields).contains(&ExpanderKind::Priority) {
        let (place, field) = (errors.format_position(fields.line_of("expander")), fields.key_path("expander"));
        let warning = |text| Diagnostic::new(DiagnosticKind::Assumption, place.clone(), field.clone(), text);
        notes.extend(warnings.into_iter().map(warning));
    }
    AutoscalerKind::ClusterAutoscaler { expander: primary_expander(fields), priorities }
}

/// Returns the list of configured expanders, which overrides the single expander that the `Plan` stores. Returns an
/// empty list if no override is needed, because only that expander is configured.
pub(super) fn expander_list_override(fields: &Fields) -> Vec<ExpanderKind> {
    let chain = configured_expanders(fields);
    if chain == [ExpanderKind::from(primary_expander(fields))] { Vec::new() } else { chain }
}

fn configured_expander_names(fields: &Fields) -> impl Iterator<Item = &str> {
    fields.text("expander").into_iter().flat_map(|text| text.split(',')).map(str::trim)
}

fn expander_named(name: &str) -> Option<ExpanderKind> {
    EXPANDERS.iter().find(|(known, _)| *known == name).map(|(_, kind)| *kind)
}

fn configured_expanders(fields: &Fields) -> Vec<ExpanderKind> {
    configured_expander_names(fields).filter_map(expander_named).collect()
}

/// Returns the single expander to store in the `Plan`: the first configured expander. Returns `LeastWaste` if none is
/// configured, or if the [`Expander`] enum has no variant for the first one.
fn primary_expander(fields: &Fields) -> Expander {
    match configured_expanders(fields).first() {
        Some(ExpanderKind::Random) => Expander::Random,
        Some(ExpanderKind::MostPods) => Expander::MostPods,
        Some(ExpanderKind::Priority) => Expander::Priority,
        _ => Expander::LeastWaste,
    }
}

/// Returns each node group's priority, in the order of `cluster.node_groups`.
fn read_group_priorities(
    fields: &Fields,
    cluster: &Cluster,
    warnings: &mut Vec<String>,
    errors: &mut Errors,
) -> Vec<i32> {
    let has_patterns = fields.has("priority_patterns");
    let mut ranks = match has_patterns {
        true => priorities_from_patterns(fields, cluster, errors),
        false => vec![0; cluster.node_groups.len()],
    };
    for leaf in fields.leaves("priorities").into_iter().flatten() {
        let field = format!("{}.{}", fields.key_path("priorities"), leaf.path);
        let found = cluster.node_groups.iter().position(|group| group.name == leaf.path);
        match (found, leaf.text.parse()) {
            (Some(index), Ok(rank)) => ranks[index] = rank,
            (Some(_), Err(_)) => errors.add(leaf.line, field, format!("{} is too large", leaf.text)),
            (None, _) => {
                let names = cluster.node_groups.iter().map(|group| group.name.as_str());
                errors.add(leaf.line, field, unknown_name_message(&leaf.path, names));
            }
        }
    }
    let scaled = cluster.node_groups.iter().zip(&ranks).filter(|(group, _)| group.max > group.min);
    let unmatched: Vec<&str> =
        scaled.filter(|(_, rank)| **rank == UNMATCHED_PRIORITY).map(|(group, _)| group.name.as_str()).collect();
    if !has_patterns && !fields.has("priorities") {
        let text = "the priority expander has no priorities, so it prefers no node group. Add its ConfigMap \
                    cluster-autoscaler-priority-expander to the input, or set priorities";
        warnings.push(text.to_owned());
    } else if has_patterns && !unmatched.is_empty() {
        warnings.push(format!(
            "no pattern of the priority expander matches the assumed Auto Scaling group name of {}. Such a group is \
             scaled up last; set priorities if its real name matches",
            short_list(&unmatched, 3, ListStyle::Commas)
        ));
    }
    ranks
}

/// Returns the priority of each node group according to `priority_patterns`. If several patterns match a group, the
/// highest priority applies.
fn priorities_from_patterns(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Vec<i32> {
    let mut ranks = vec![UNMATCHED_PRIORITY; cluster.node_groups.len()];
    for entry in fields.tables("priority_patterns").into_iter().flatten() {
        let Some(priority) = entry.count("priority") else { continue };
        for pattern in entry.texts("patterns").into_iter().flatten() {
            let Ok(regex) = Regex::new(&pattern.text) else {
                let problem = format!("expected a regular expression, found {}", quoted(&pattern.text));
                errors.add(pattern.line, entry.key_path("patterns"), problem);
                continue;
            };
            for (group, rank) in cluster.node_groups.iter().zip(&mut ranks) {
                if matches_group(&regex, group, &cluster.name) {
                    *rank = (*priority as i32).max(*rank);
                }
            }
        }
    }
    ranks
}

/// Returns whether a pattern matches the name of a node group's Auto Scaling group.
fn matches_group(pattern: &Regex, group: &NodeGroup, cluster: &str) -> bool {
    let label = |key: &str| group.labels.get(key).map(String::as_str);
    if group.managed {
        let name = label("eks.amazonaws.com/nodegroup").unwrap_or(&group.name);
        return matches_generated_name(pattern, &format!("eks-{name}-"), PLACEHOLDER_UUID);
    }
    // A node group without eksctl's labels may be named after its Auto Scaling group, so the pattern is also tested
    // against the node group's own name.
    let eksctl_name = label("alpha.eksctl.io/nodegroup-name");
    let cluster = label("alpha.eksctl.io/cluster-name").unwrap_or(cluster);
    let prefix = format!("eksctl-{cluster}-nodegroup-{}-NodeGroup-", eksctl_name.unwrap_or(&group.name));
    matches_generated_name(pattern, &prefix, PLACEHOLDER_STACK_ID)
        || eksctl_name.is_none() && pattern.is_match(&group.name)
}

/// Returns whether a pattern matches an Auto Scaling group name that consists of `prefix` and a generated ID.
///
/// The real ID is unknown, so the placeholder `id` is used. If the pattern contains a literal ID of about the same
/// length, that ID is assumed to be the real one.
fn matches_generated_name(pattern: &Regex, prefix: &str, id: &str) -> bool {
    let literal = pattern.as_str().replace(".*", "").replace(['^', '$', '\\'], "");
    let spelled = literal.strip_prefix(prefix).filter(|spelled| spelled.len().abs_diff(id.len()) <= 1);
    pattern.is_match(&format!("{prefix}{}", spelled.unwrap_or(id)))
}
