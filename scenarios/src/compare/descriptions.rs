//! Describes changes in words. Values come from scenario tables, which contain no secrets.

use super::Change;
use super::edits::{Edit, PathSegment};
use super::grouping::{EditTopic, topics_of_edit};
use super::scenario_trees::{EKSCTL_KEY, ScenarioTrees, WORKLOAD_LIST_KEYS};
use super::sides::{AFTER, BEFORE, ComparisonInputs};
use crate::read::terraform::{Action, ChangeVerb, ResourceChange};
use crate::tables::tree::{Item, Node};
use crate::text::problem::truncated_input;
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::CompactSort;

/// The maximum number of values or names in one sentence.
const LISTED_VALUES_MAX: usize = 3;
/// The workload keys whose names differ from the manifest's fields, each with its Kubernetes name.
const MANIFEST_NAMES: [(&str, &str); 22] = [
    ("answers_after", "startup time"),
    ("ends_after", "shutdown time"),
    ("pre_stop", "preStop"),
    ("no_readiness_probe", "lack of a readiness probe"),
    ("pre_stop_script", "preStop script"),
    ("termination_grace", "terminationGracePeriodSeconds"),
    ("readiness_initial_delay", "readinessProbe.initialDelaySeconds"),
    ("readiness_period", "readinessProbe.periodSeconds"),
    ("min_ready", "minReadySeconds"),
    ("max_surge", "maxSurge"),
    ("max_unavailable", "maxUnavailable"),
    ("pod_management", "podManagementPolicy"),
    ("hpa_min", "HPA minReplicas"),
    ("hpa_max", "HPA maxReplicas"),
    ("hpa_target", "HPA CPU target"),
    ("pdb_min_available", "PodDisruptionBudget minAvailable"),
    ("pdb_max_unavailable", "PodDisruptionBudget maxUnavailable"),
    ("topology_spread", "topologySpreadConstraints"),
    ("spread_zones", "zone spread"),
    ("zone_skew", "zone maxSkew"),
    ("host_skew", "hostname maxSkew"),
    ("gated_for", "scheduling gate"),
];

/// Returns the Terraform resource types whose changes can cause the edits of `topic`. The type that best explains such
/// a change to the user comes first. This lookup is needed because the scenario tables do not record which resource
/// caused an edit.
pub(super) fn resource_types_of_topic(topic: &EditTopic) -> &'static [&'static str] {
    match topic {
        EditTopic::Nat => &[
            "aws_nat_gateway",
            "aws_route",
            "aws_route_table_association",
            "aws_route_table",
            "aws_default_route_table",
            "aws_main_route_table_association",
            "aws_internet_gateway",
        ],
        EditTopic::NetworkLayout => {
            &["aws_vpc", "aws_subnet", "aws_default_subnet", "aws_vpc_ipv4_cidr_block_association"]
        }
        EditTopic::SecurityGroups => &[
            "aws_security_group_rule",
            "aws_vpc_security_group_ingress_rule",
            "aws_vpc_security_group_egress_rule",
            "aws_security_group",
            "aws_default_security_group",
        ],
        EditTopic::VpcEndpoints => {
            &["aws_vpc_endpoint", "aws_vpc_endpoint_route_table_association", "aws_vpc_endpoint_subnet_association"]
        }
        _ => &[],
    }
}

pub(super) fn describe_change(trees: &ScenarioTrees, mut edits: Vec<Edit>, resources: &[ResourceChange]) -> Change {
    // The order of the edits affects only the description. Sort deleted node groups before their replacements.
    edits.compact_sort_by_cached_key(|edit| {
        let topic = topics_of_edit(edit).remove(0);
        // A Service comes before the load balancer that is derived from it.
        let rank = WORKLOAD_LIST_KEYS
            .iter()
            .chain(&["services"])
            .position(|list| *list == edit.path[0].text())
            .unwrap_or(usize::MAX);
        let is_deleted = edit.added_or_removed_item_id().is_some() && edit.after.is_empty();
        (is_side_effect(edit), !(is_deleted && matches!(topic, EditTopic::NodeSource(_))), topic, rank)
    });
    let has_primary = edits.iter().any(|edit| !is_side_effect(edit));
    let (mut details, mut described) = (Vec::new(), Vec::new());
    let mut subjects: Vec<(String, Vec<Phrase>)> = Vec::new();
    for edit in edits.iter().filter(|edit| !has_primary || !is_side_effect(edit)) {
        let topic = topics_of_edit(edit).remove(0);
        let sentences =
            if described.contains(&topic) { continue } else { describe_resource_changes(&topic, resources) };
        if !sentences.is_empty() {
            details.extend(sentences);
            described.push(topic);
            continue;
        }
        let (subject, phrase) = describe_edit(trees, edit);
        match subjects.last_mut().filter(|(last, _)| *last == subject) {
            Some((_, phrases)) => phrases.push(phrase),
            None => subjects.push((subject, vec![phrase])),
        }
    }
    let table_sentences = subjects.into_iter().map(|(subject, phrases)| compose_sentence(&subject, phrases, resources));
    let first = topics_of_edit(&edits[0]).remove(0);
    let at = if described.first() == Some(&first) { details.len() } else { 0 };
    details.splice(at..at, table_sentences);
    let summary = match (&details[..], &first) {
        (_, EditTopic::ClusterFileKind) => "the cluster is described by another kind of file".to_owned(),
        ([old, new, ..], EditTopic::NodeSource(_))
            if (old.whole_object_verb, new.whole_object_verb)
                == (Some(ChangeVerb::Deleted), Some(ChangeVerb::Created)) =>
        {
            format!("{} and {}", old.text, new.text)
        }
        _ => details[0].text.clone(),
    };
    let details = details.into_iter().map(|sentence| sentence.text).collect();
    Change { summary, place: trees.source_location(edits[0].line), details, edits }
}

/// Returns whether an edit is only a consequence of another edit. For example, pod placement changes when a node group
/// changes.
fn is_side_effect(edit: &Edit) -> bool {
    matches!(
        edit.path_segments()[..],
        ["observed_nodes", ..]
            | ["network", "unknown" | "assumed_members" | "ports", ..]
            | ["network", _, _, "node_groups" | "node_pools" | "fargate_profiles"]
            | ["cluster", "node_groups", _, "allocatable", ..]
            | ["cluster", "node_groups", _, "labels", "eks.amazonaws.com/nodegroup"]
    ) || topics_of_edit(edit)[0] == EditTopic::PodPlacement
        || edit.path_segments() == ["network", "public_access_cidrs"] && edit.after.is_empty()
}

/// Returns one sentence per resource type and action, such as `a and b are deleted`.
fn describe_resource_changes(topic: &EditTopic, resources: &[ResourceChange]) -> Vec<Sentence> {
    let mut sentences = Vec::new();
    for type_name in resource_types_of_topic(topic) {
        let changed: Vec<&ResourceChange> =
            resources.iter().filter(|it| it.type_name == *type_name && it.is_simulated).collect();
        for run in changed.chunk_by(|a, b| a.verb() == b.verb()) {
            let addresses: Vec<&str> = run.iter().map(|resource| resource.address.as_str()).collect();
            let verb = run[0].verb();
            let plural = |subjects: String| Sentence {
                text: format!("{subjects} are {}", verb.participle()),
                whole_object_verb: None,
            };
            sentences.push(match addresses[..] {
                [one] => Sentence::for_whole_object(one, verb),
                [first, second] => plural(format!("{first} and {second}")),
                _ => plural(short_list(&addresses, 2, ListStyle::Commas)),
            });
            if let Some((sentence, line)) = sentences.last_mut().zip(run[0].source_line.as_ref()) {
                sentence.text += &format!(" ({line})");
            }
        }
    }
    sentences
}

/// One line of a change's details.
struct Sentence {
    text: String,
    /// The verb, if the sentence says that a single object is created, deleted, replaced or changed as a whole.
    whole_object_verb: Option<ChangeVerb>,
}

impl Sentence {
    fn for_whole_object(subject: &str, verb: ChangeVerb) -> Sentence {
        Sentence { text: format!("{subject} {verb}"), whole_object_verb: Some(verb) }
    }
}

/// Describes a change to a whole object or to one of its values.
enum Phrase {
    WholeObject(ChangeVerb),
    ValueChange(String),
}

fn compose_sentence(subject: &str, phrases: Vec<Phrase>, resources: &[ResourceChange]) -> Sentence {
    // If a resource is replaced under a different name, the scenario has one deleted table and one created table.
    // Describe the pair as a replacement.
    let has =
        |verb: ChangeVerb| phrases.iter().any(|phrase| matches!(phrase, Phrase::WholeObject(found) if *found == verb));
    if has(ChangeVerb::Deleted) && has(ChangeVerb::Created) {
        return Sentence::for_whole_object(subject, ChangeVerb::Replaced);
    }
    if let Some(Phrase::WholeObject(verb)) = phrases.iter().find(|phrase| matches!(phrase, Phrase::WholeObject(_))) {
        return Sentence::for_whole_object(subject, *verb);
    }
    let values =
        phrases.into_iter().filter_map(|phrase| if let Phrase::ValueChange(text) = phrase { Some(text) } else { None });
    let is_replaced =
        resources.iter().any(|it| it.address == subject && it.action.is_replacement() && it.has_known_order);
    let line = resources.iter().find(|it| it.address == subject).and_then(|it| it.source_line.as_ref());
    let line = line.map_or_else(String::new, |it| format!(" ({it})"));
    let text = format!(
        "{subject}{}: {}{line}",
        if is_replaced { " is replaced" } else { "" },
        short_list(values, LISTED_VALUES_MAX, ListStyle::Commas)
    );
    Sentence { text, whole_object_verb: None }
}

fn describe_edit(trees: &ScenarioTrees, edit: &Edit) -> (String, Phrase) {
    let parts = edit.path_segments();
    let item = edit.path.iter().position(|step| matches!(step, PathSegment::ListItem(_)));
    let (subject, keys) = match (item, trees.terraform_address(edit.line).filter(|_| parts[0] != "parameters")) {
        (_, Some(address)) => (address.to_owned(), &parts[item.map_or(1, |at| at + 1)..]),
        (Some(at), None) => (display_name(parts[at - 1], parts[at]), &parts[at + 1..]),
        (None, None) if parts[0] == EKSCTL_KEY => (trees.file_name(edit.line), &parts[1..]),
        (None, None) => (parts[0].replace('_', " "), &parts[1..]),
    };
    let manifest_name = |key: &str| {
        let known = MANIFEST_NAMES.iter().find(|(name, _)| *name == key && WORKLOAD_LIST_KEYS.contains(&parts[0]));
        known.map_or(key, |(_, name)| *name).to_owned()
    };
    let key = keys.iter().map(|key| manifest_name(key)).collect::<Vec<_>>().join(".");
    let [before, after] = [&edit.before, &edit.after].map(|items| format_value(items, parts[0] == EKSCTL_KEY));
    let phrase = match (&edit.before[..], &edit.after[..], before, after) {
        ([], ..) if keys.is_empty() => return (subject, Phrase::WholeObject(ChangeVerb::Created)),
        (_, [], ..) if keys.is_empty() => return (subject, Phrase::WholeObject(ChangeVerb::Deleted)),
        _ if keys.is_empty() => return (subject, Phrase::WholeObject(ChangeVerb::Changed)),
        (.., Some(before), Some(after)) if before != after => format!("{key} {before} to {after}"),
        ([], _, _, Some(after)) => format!("{key} is set to {after}"),
        (_, [], Some(before), _) => format!("{key} is no longer {before}"),
        ([], ..) => format!("{key} is added"),
        (_, [], ..) => format!("{key} is removed"),
        _ => format!("{key} changes"),
    };
    (subject, Phrase::ValueChange(phrase))
}

/// Returns the user-facing name of an item in a scenario list, such as `node group general`.
fn display_name(list: &str, id: &str) -> String {
    let noun = match list {
        "deployments" | "jobs" | "daemon_sets" if id.contains('/') => return id.to_owned(),
        "deployments" | "jobs" | "daemon_sets" => return format!("default/{id}"),
        "node_groups" | "managedNodeGroups" | "nodeGroups" => "node group",
        "observed_nodes" => "the set of nodes in",
        "node_pools" => "NodePool",
        "fargate_profiles" | "fargateProfiles" => "Fargate profile",
        "nat_gateways" => "NAT gateway",
        "services" => "Service",
        "disruption_budgets" => "PodDisruptionBudget",
        "volume_claims" => "PersistentVolumeClaim",
        "resource_quotas" => "ResourceQuota",
        "addons" => "add-on",
        _ => &list.replace("ies", "y").trim_end_matches('s').replace('_', " "),
    };
    format!("{noun} {id}")
}

/// Formats a scalar or a short list of scalars. Returns `None` for other values. Also returns `None` for free text in
/// an eksctl file, because shell commands and policy documents may contain secrets.
fn format_value(items: &[Item], is_eksctl: bool) -> Option<String> {
    let [item] = items else { return None };
    match &item.node {
        Node::Text(text) if is_eksctl && text.contains([' ', '\n', '=', '{']) => None,
        Node::Text(text) | Node::Integer(text) | Node::Float(text) | Node::Date(text) => Some(truncated_input(text)),
        Node::Flag(flag) => Some(flag.to_string()),
        Node::List(items) if items.len() <= LISTED_VALUES_MAX + 1 => {
            let all: Option<Vec<String>> = items.chunks(1).map(|item| format_value(item, is_eksctl)).collect();
            all.map(|all| format!("[{}]", all.join(", ")))
        }
        _ => None,
    }
}

/// Returns the change that creates or deletes the whole cluster.
pub(super) fn whole_cluster_change(sides: &ComparisonInputs<'_>, is_created: bool) -> Change {
    let (side, verb) = if is_created { (AFTER, ChangeVerb::Created) } else { (BEFORE, ChangeVerb::Deleted) };
    let resource = sides.cluster_resource_change(side).filter(|change| change.action != Action::Update);
    let summary = format!("{} {verb}", resource.map_or("the cluster", |change| &change.address));
    Change { details: vec![summary.clone()], summary, place: String::new(), edits: Vec::new() }
}
