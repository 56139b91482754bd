//! Finds the changes that could matter but that the model does not reflect. Every such change is listed unless it is
//! known to be harmless, because the user would otherwise not notice it.

use super::descriptions::resource_types_of_topic;
use super::edits::{self, Edit};
use super::grouping::{EditTopic, topics_of_edit};
use super::scenario_trees::{EKSCTL_KEY, ScenarioTrees};
use super::sides::{AFTER, BEFORE, ComparisonInputs, is_equivalent};
use super::unused_objects::RemainingObjects;
use super::{Comparison, UnsimulatedChange};
use crate::load::import::Importer;
use crate::read::definitions::{Definition, Identity};
use crate::read::fields;
use crate::read::references::{is_cluster_scoped, nodes_at, text_at};
use crate::read::releases::{is_live, render_command};
use crate::read::terraform::{Action, ChangeVerb, ResourceChange, path_without_secrets, text_in};
use crate::read::workloads::has_unknown_pods;
use crate::resolve::scenario::network::NAT_GATEWAYS_KEYWORD;
use crate::tables::diagnostics::{Diagnostics, Impact};
use crate::tables::tree::Node as Toml;
use crate::text::quantity::parse_milli_units;
use crate::text::yaml::{Node, Value};
use ipnet::IpNet;
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::{Digest, SortedMap, SortedSet};
use std::net::IpAddr;

/// The kinds whose objects change between two snapshots without user action.
const TRANSIENT_KINDS: [&str; 6] = ["Pod", "Node", "NodeClaim", "ReplicaSet", "Job", "PersistentVolume"];
/// The name suffixes of the kinds whose deletion need not be listed as unsimulated. Such a deletion is harmless, is
/// fully simulated, or is reported as a broken reference.
const SAFELY_DELETED_KIND_SUFFIXES: &str = "ConfigMap HorizontalPodAutoscaler ScaledObject PodDisruptionBudget \
    ResourceQuota LimitRange PriorityClass NodePool NodeClass Snapshot Monitor PrometheusRule Dashboard Event Lease \
    ControllerRevision";
/// The name suffixes of the unsimulated kinds of which even a new object can refuse requests or API writes.
const RISKY_TO_CREATE_KIND_SUFFIXES: &str = "Policy PolicyBinding Authentication APIService";
/// The name suffixes of the unsimulated kinds that give pods their permissions, secrets, certificates and addresses.
const RISKY_TO_CHANGE_KIND_SUFFIXES: &str = "Role RoleBinding PodIdentityAssociation CustomResourceDefinition RuntimeClass \
    CSIDriver ReferenceGrant Certificate Issuer ExternalSecret SealedSecret SecretStore SecretProviderClass DNSEndpoint";
/// The fields that are not simulated, and that do no harm in a working cluster until they change. They decide whether a
/// pod can start, pass its probes, resolve names or be reached.
const RISKY_TO_CHANGE_FIELDS: &str = "httpGet exec grpc tcpSocket command securityContext imagePullSecrets dnsPolicy dnsConfig \
    hostAliases postStart schedulerName schedulingGates resourceClaims runtimeClassName ephemeral-storage sizeLimit accessModes loadBalancerSourceRanges \
    loadBalancerClass externalName tls subnets loadBalancerSubnets";
/// The suffixes of the annotations that decide which IAM role a pod has, or who can reach a load balancer.
const ACCESS_ANNOTATION_SUFFIXES: &str = "/role-arn /scheme -scheme load-balancer-internal /certificate-arn -ssl-cert \
    /inbound-cidrs security-groups /subnets -subnets /listen-ports /group.name -source-range -source-ranges";
/// The fields of a running object that an update cannot change. Source: kubernetes/kubernetes,
/// `pkg/apis/{apps,core}/validation/validation.go`.
const IMMUTABLE_FIELDS: [(&str, &str); 8] = [
    ("Deployment", "spec.selector"),
    ("DaemonSet", "spec.selector"),
    ("StatefulSet", "spec.selector"),
    ("StatefulSet", "spec.serviceName"),
    ("StatefulSet", "spec.podManagementPolicy"),
    ("StatefulSet", "spec.volumeClaimTemplates.spec.resources.requests.storage"),
    ("StatefulSet", "spec.volumeClaimTemplates.spec.storageClassName"),
    ("PersistentVolumeClaim", "spec.storageClassName"),
];
const UNKNOWN_USERS_REASON: &str = "and only the references to it in the input are checked";
/// The fields of an eksctl file that concern only descriptions, logs and logins.
const HARMLESS_EKSCTL_FIELDS: [&str; 5] = ["tags", "annotations", "cloudWatch", "ssh", "propagateASGTags"];

pub(super) fn unsimulated_change(subject: &str, reason: impl Into<String>) -> UnsimulatedChange {
    let (subject, reason) = (subject.to_owned(), reason.into());
    UnsimulatedChange { subject, reason, is_removal: false, is_unused: false, is_acceptable: true }
}

fn change_with_verb(subject: &str, verb: ChangeVerb, reason: &str) -> UnsimulatedChange {
    let is_removal = matches!(verb, ChangeVerb::Deleted | ChangeVerb::Replaced);
    UnsimulatedChange { is_removal, ..unsimulated_change(subject, format!("{verb}, {reason}")) }
}

fn edited_values(paths: &[String]) -> String {
    short_list(paths, 3, ListStyle::And)
}

pub(super) fn terraform_resource_changes(
    resources: &[ResourceChange],
    comparison: &Comparison,
) -> Vec<UnsimulatedChange> {
    let topics: SortedSet<EditTopic> = comparison.edits().flat_map(topics_of_edit).collect();
    let types: SortedSet<&str> = topics
        .iter()
        .flat_map(|it| resource_types_of_topic(it).iter().chain(supporting_resource_types(it)))
        .copied()
        .collect();
    let edit_addresses =
        comparison.edits().filter_map(|edit| comparison.scenario_trees.as_ref()?.terraform_address(edit.line));
    let addresses: SortedSet<&str> = edit_addresses.collect();
    let in_transitions: SortedSet<&String> =
        comparison.transitions.iter().flat_map(|it| &it.resource_addresses).collect();
    let to_unsimulated_change = |resource: &ResourceChange| {
        let effect = match addresses.contains(resource.address.as_str()) || types.contains(resource.type_name.as_str())
        {
            _ if in_transitions.contains(&resource.address) => SimulatedAs::Transition,
            true => SimulatedAs::ModelChange,
            false => SimulatedAs::Nothing,
        };
        let reason = match (unsimulated_reason(resource, effect), resource.may_be_replaced_by) {
            (_, Some(path)) => format!("and is replaced unless it already has that {path}. Compare its plan"),
            (Some(_), _) if resource.is_simulated && !resource.unsimulated_edits.is_empty() => {
                format!("and the edit of {} is not simulated", edited_values(&resource.unsimulated_edits))
            }
            (reason, _) => reason?.to_owned(),
        };
        Some(change_with_verb(&resource.address, resource.verb(), &reason))
    };
    resources.iter().filter_map(to_unsimulated_change).collect()
}

/// The form in which the simulation covers a change to a Terraform resource.
#[derive(Clone, Copy, PartialEq)]
enum SimulatedAs {
    Nothing,
    ModelChange,
    Transition,
}

/// Returns the Terraform resource types that only supply values to the scenario tables of `topic`, and have no table of
/// their own. For example, a launch template supplies the instance type of a node group.
fn supporting_resource_types(topic: &EditTopic) -> &'static [&'static str] {
    match topic {
        EditTopic::NodeSource(_) => &["aws_launch_template", "aws_launch_configuration"],
        EditTopic::Nat => &["aws_eip"],
        EditTopic::Parameter(_) => &["aws_eks_addon", "aws_eks_cluster"],
        _ => &[],
    }
}

fn unsimulated_reason(resource: &ResourceChange, effect: SimulatedAs) -> Option<&'static str> {
    let type_contains = |parts: &[&str]| parts.iter().any(|part| resource.type_name.contains(part));
    let is_service =
        type_contains(&["_db_instance", "_rds_cluster", "_docdb_cluster", "_elasticache_", "_efs_", "helm_release"]);
    Some(match resource.action {
        // Granting a new permission cannot break anything.
        Action::Create if type_contains(&["aws_iam_", "aws_eks_access_"]) => return None,
        _ if type_contains(&["aws_eip"]) && effect != SimulatedAs::Nothing => return None,
        _ if !resource.is_simulated => "and such resources are not simulated",
        _ if resource.has_unknown_values => "and values that are unknown until apply are assumed to stay as they are",
        _ if resource.changes_discarded_attributes => "and some of the changed settings are not simulated",
        _ if effect == SimulatedAs::Transition => return None,
        Action::Delete if is_service || type_contains(&["aws_eks_addon", "_manifest"]) => UNKNOWN_USERS_REASON,
        Action::CreateBeforeDestroy if is_service => "and the switch to its replacement is not simulated",
        // A route, a security group rule or a launch template is recreated within seconds, so its absence is ignored.
        Action::Replace if !type_contains(&["_route", "_security_group", "_launch_"]) => {
            "and the time without it is not simulated"
        }
        action if action != Action::Create && type_contains(&["_security_group"]) => {
            "and security groups are not simulated for load balancers, databases or unknown calls"
        }
        _ if effect == SimulatedAs::Nothing => "which makes no difference to the simulated cluster",
        _ => return None,
    })
}

/// Returns the changes to Kubernetes objects that are not simulated. Compares only the old and the new files, not the
/// files that both share.
pub(super) fn kubernetes_object_changes(sides: &ComparisonInputs<'_>) -> Vec<UnsimulatedChange> {
    let [before, after] = [BEFORE, AFTER].map(|side| sides.objects_by_identity(side));
    let (remaining, mut changes) = (RemainingObjects::of(sides), hidden_changes(sides));
    let is_rendered = |kind: &String, object: &Node| {
        let name = (kind.clone(), text_at(object, "metadata.name").unwrap_or_default().to_owned());
        sides.inputs.iter().all(|side| side.diagnostics.folder.resolved_releases.contains(&name))
    };
    for identity @ (kind, name) in before.keys().chain(after.keys()).collect::<SortedSet<_>>() {
        let [old, new] = [&before, &after].map(|side| side.get(identity).map(|(_, object)| object));
        let Some(either) =
            new.or(old).filter(|it| it.peek("kind").is_some() && !TRANSIENT_KINDS.contains(&kind.as_str()))
        else {
            continue;
        };
        let annotation = old.zip(new).and_then(|(old, new)| changed_access_annotation(old, new));
        let verb = match old.zip(new) {
            Some((old, new)) if has_same_content(old, new) && annotation.is_none() => continue,
            Some((old, new)) if is_rendered(kind, old) && differs_only_in_rendering(old, new) => continue,
            Some(_) => ChangeVerb::Changed,
            None if old.is_some() => ChangeVerb::Deleted,
            None => ChangeVerb::Created,
        };
        let immutable = old.zip(new).and_then(|(old, new)| changed_immutable_field(kind, old, new));
        let of_release = old.zip(new).filter(|(old, _)| render_command(old).is_some() && !is_rendered(kind, old));
        let paths = of_release.map(|(old, new)| old.paths_that_differ(new)).unwrap_or_default();
        let mut edited =
            Vec::from_iter(paths.iter().filter(|it| it.starts_with("spec")).map(|it| path_without_secrets(it)));
        edited.dedup();
        let reason = match [old, new].map(|object| object.map_or(Some(SortedSet::new()), unsimulated_field_paths)) {
            _ if !edited.is_empty() => {
                format!("and the edit of {} cannot be judged without its workloads", edited_values(&edited))
            }
            _ if immutable.is_some() => format!(
                "but {} cannot change in place. The API server refuses the update, and deleting the object first is not simulated",
                immutable.unwrap_or_default()
            ),
            _ if annotation.is_some() => {
                format!("and the effect of {} is not simulated", annotation.unwrap_or_default())
            }
            _ if verb == ChangeVerb::Deleted && !is_safely_deleted(kind, either) => UNKNOWN_USERS_REASON.to_owned(),
            _ if has_unknown_pods(either) => "and its pods are not simulated".to_owned(),
            [Some(_), Some(_)] if kind.ends_with("NodeClass") && old.zip(new).is_some() => {
                "and the software on its new nodes is not simulated".to_owned()
            }
            [Some(old_paths), Some(new_paths)] => {
                let risky = old.zip(new).and_then(|(old, new)| changed_risky_field(old, new));
                let edited = old.zip(new).and_then(|(old, new)| new_paths.iter().find(|it| differ_at(it, old, new)));
                match (&old_paths ^ &new_paths).first().map(String::as_str).or(risky).or(edited.map(String::as_str)) {
                    Some(field) => format!("and {field} is not simulated"),
                    None => continue,
                }
            }
            _ if fields::is_harmless_kind(either) && !is_risky(kind, verb) => continue,
            _ => "and such objects are not simulated".to_owned(),
        };
        let name = name.strip_prefix("default/").filter(|_| is_cluster_scoped(kind)).unwrap_or(name);
        let is_unused = verb == ChangeVerb::Deleted && remaining.can_do_without(either);
        changes.push(UnsimulatedChange { is_unused, ..change_with_verb(&format!("{kind} {name}"), verb, &reason) });
    }
    changes
}

/// Returns the edits of definitions that a later definition of the same object replaces.
fn hidden_changes(sides: &ComparisonInputs<'_>) -> Vec<UnsimulatedChange> {
    let [before, after] = sides.inputs.each_ref().map(|side| {
        let mut all: SortedMap<Identity, Vec<Digest>> = SortedMap::new();
        for definition in side.objects.iter().filter_map(|(_, object)| Definition::of_object(object, None)) {
            all.entry(definition.identity).or_default().push(definition.digest);
        }
        all
    });
    let mut changes = Vec::new();
    for (identity @ [kind, namespace, name], new) in after.iter().filter(|(_, new)| new.len() > 1) {
        let old = before.get(identity).map_or(&[][..], Vec::as_slice);
        if new.iter().any(|digest| Some(digest) != new.last() && !old.contains(digest)) {
            let subject = format!("{kind} {}", format!("{namespace}/{name}").trim_start_matches('/'));
            changes.push(unsimulated_change(&subject, "changed, but a later definition replaces the changed one"));
        }
    }
    changes
}

/// Returns whether two versions of an Argo CD or Flux object differ only in what the rendered objects show.
fn differs_only_in_rendering(old: &Node, new: &Node) -> bool {
    fn strip(node: &mut Node) {
        const KEYS: &str = "helm kustomize values valuesFiles patches images components postBuild interval timeout";
        match &mut node.value {
            Value::Map(entries) => {
                entries.retain(|entry| !KEYS.split(' ').any(|key| key == entry.key));
                entries.iter_mut().for_each(|entry| strip(&mut entry.node));
            }
            Value::List(items) => items.iter_mut().for_each(strip),
            Value::Scalar { .. } => {}
        }
    }
    let mut both = [old.clone(), new.clone()];
    both.iter_mut().for_each(strip);
    has_same_content(&both[0], &both[1])
}

/// Endpoints that a controller maintains come and go, but those that a team has written are the Service's only backends.
fn is_safely_deleted(kind: &str, object: &Node) -> bool {
    has_any_suffix(kind, SAFELY_DELETED_KIND_SUFFIXES) || kind.starts_with("Endpoint") && is_live(object)
}

/// Returns whether a change to an object that does no harm while it stays as it is can take a service down.
fn is_risky(kind: &str, verb: ChangeVerb) -> bool {
    has_any_suffix(kind, RISKY_TO_CREATE_KIND_SUFFIXES)
        || verb != ChangeVerb::Created && has_any_suffix(kind, RISKY_TO_CHANGE_KIND_SUFFIXES)
}

/// A field that one side omits may have its default value on the other, so it does not count.
fn changed_immutable_field(kind: &str, old: &Node, new: &Node) -> Option<&'static str> {
    let amount = |node: &Node| Some(parse_milli_units(node.text()?)?.0);
    let differ =
        |(old, new): (&Node, &Node)| !is_equivalent(old, new) && (amount(old).is_none() || amount(old) != amount(new));
    let mut paths = IMMUTABLE_FIELDS.into_iter().filter(|(owner, _)| *owner == kind).map(|(_, path)| path);
    paths.find(|path| nodes_at(old, path).into_iter().zip(nodes_at(new, path)).any(differ))
}

/// Returns whether a `tcpSocket` probe connects to a port that the pod declares.
fn probes_declared_port(probe: &Node, object: &Node) -> bool {
    let ports = nodes_at(object, "spec.template.spec.containers.ports").into_iter();
    let ports = ports.filter(|port| matches!(text_at(port, "protocol"), None | Some("TCP")));
    let mut declared = ports.flat_map(|port| ["name", "containerPort"].map(|key| text_at(port, key))).flatten();
    declared.any(|port| text_at(probe, "port") == Some(port))
}

/// Returns the first of [`RISKY_TO_CHANGE_FIELDS`] whose values differ, at any depth of the objects' `spec`.
fn changed_risky_field(old: &Node, new: &Node) -> Option<&'static str> {
    fn collect<'n>(node: &'n Node, key: &str, found: &mut Vec<&'n Node>) {
        for entry in node.peek_entries() {
            match entry.key == key {
                true => found.push(&entry.node),
                // A preStop hook is simulated.
                false if entry.key == "preStop" => {}
                false => collect(&entry.node, key, found),
            }
        }
        node.peek_items().iter().for_each(|item| collect(item, key, found));
    }
    RISKY_TO_CHANGE_FIELDS.split_whitespace().find(|key| {
        let liveness = [old, new].map(|it| nodes_at(it, &format!("spec.template.spec.containers.livenessProbe.{key}")));
        let [old, new] = [old, new].map(|object| {
            let mut found = Vec::new();
            object.peek("spec").into_iter().for_each(|spec| collect(spec, key, &mut found));
            found.retain(|value| value.text() != Some("default-scheduler"));
            found.retain(|value| !(value.is_null() || *key == "tcpSocket" && probes_declared_port(value, object)));
            found
        });
        let has_all =
            |these: &[&Node], those: &[&Node]| those.iter().all(|that| these.iter().any(|it| is_equivalent(it, that)));
        match *key {
            // The loss of a probe is simulated, and a check that the pods already pass is safe in another probe,
            // unless that one restarts them.
            "httpGet" | "grpc" => !has_all(&old, &new) || !has_all(&liveness[0], &liveness[1]),
            "tcpSocket" => !has_all(&old, &new),
            _ => old.len() != new.len() || !has_all(&new, &old),
        }
    })
}

/// Returns whether two objects differ in the field of a reported path. Such a path may omit its start, and its last key may
/// contain dots.
fn differ_at(path: &str, old: &Node, new: &Node) -> bool {
    fn collect<'n>(node: &'n Node, path: &str, parent: &str, found: &mut Vec<&'n Node>) {
        for entry in node.peek_entries() {
            match path.strip_suffix(&*entry.key).and_then(|it| it.strip_suffix('.')) {
                Some(start) if start.ends_with(parent) => found.push(&entry.node),
                _ => collect(&entry.node, path, &entry.key, found),
            }
        }
        node.peek_items().iter().for_each(|item| collect(item, path, parent, found));
    }
    let [mut before, mut after] = [Vec::new(), Vec::new()];
    collect(old, path, "", &mut before);
    collect(new, path, "", &mut after);
    before.len() != after.len() || before.iter().zip(after).any(|(old, new)| !is_equivalent(old, new))
}

fn has_any_suffix(name: &str, endings: &str) -> bool {
    endings.split_whitespace().any(|ending| name.ends_with(ending))
}

fn changed_access_annotation<'n>(old: &'n Node, new: &'n Node) -> Option<&'n str> {
    let value = |object, key| text_in(object, &["metadata", "annotations", key]).filter(|text| !text.is_empty());
    let annotations = [old, new].into_iter().filter_map(|object| object.peek("metadata")?.peek("annotations"));
    let mut keys = annotations.flat_map(Node::peek_entries).map(|entry| entry.key.as_str());
    keys.find(|&key| {
        let (old, new) = (value(old, key), value(new, key));
        let is_wider = !key.contains("denylist") && old.zip(new).is_some_and(|(old, new)| covers_ranges(new, old));
        has_any_suffix(key, ACCESS_ANNOTATION_SUFFIXES) && old != new && !is_wider
    })
}

/// Returns whether both are valid lists of address ranges, and `new` allows every address that `old` does.
fn covers_ranges(new: &str, old: &str) -> bool {
    let parse = |text: &str| text.parse::<IpNet>().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from));
    let ranges = |list: &str| list.split(',').map(|text| parse(text.trim())).collect::<Option<Vec<IpNet>>>();
    ranges(new).zip(ranges(old)).is_some_and(|(new, old)| old.iter().all(|old| new.iter().any(|new| new.contains(old))))
}

pub(super) fn has_same_content(old: &Node, new: &Node) -> bool {
    let keys = old.peek_entries().iter().chain(new.peek_entries()).map(|entry| entry.key.as_str());
    keys.filter(|key| !["metadata", "status", "apiVersion"].contains(key)).all(|key| {
        match (old.peek(key), new.peek(key)) {
            (Some(old), Some(new)) => is_equivalent(old, new),
            (old, new) => old.or(new).is_none(),
        }
    })
}

/// Returns the paths of the fields of `object` that the importer does not read, although they could affect a
/// simulation. Returns `None` if the importer does not support the object.
fn unsimulated_field_paths(object: &Node) -> Option<SortedSet<String>> {
    let (object, mut diagnostics) = (object.clone(), Diagnostics::default());
    Importer::default()
        .import_object(1, &object)
        .then(|| fields::report_ignored_fields(1, &object, &mut diagnostics))?;
    let relevant =
        diagnostics.ignored_fields.into_iter().filter(|(_, field)| matches!(field.impact, Impact::Warn | Impact::Gap));
    Some(relevant.map(|(path, _)| path).collect())
}

/// Returns the changes to eksctl fields that have no effect on the model.
pub(super) fn eksctl_field_changes(edits: &[Edit]) -> Vec<UnsimulatedChange> {
    let others = edits
        .iter()
        .map(Edit::path_segments)
        .filter(|parts| !parts.iter().any(|part| HARMLESS_EKSCTL_FIELDS.contains(part)));
    others
        .map(|parts| {
            unsimulated_change(&parts[1..].join("."), "is changed, which makes no difference to the simulated cluster")
        })
        .collect()
}

/// Returns the changes that have no effect because a shared file, which applies both before and after the change,
/// overrides them. A scenario file takes precedence over all other files. It can add list items, but cannot remove the
/// items of other files.
pub(super) fn overridden_changes(sides: &ComparisonInputs<'_>, comparison: &Comparison) -> Vec<UnsimulatedChange> {
    let has_terraform = sides.inputs.iter().any(|side| !side.terraform_documents.is_empty());
    if has_terraform && !sides.is_terraform_comparison() && !sides.shared.objects.is_empty() {
        let reason = "are on one side only, so shared files that describe the same objects replace them";
        return vec![unsimulated_change("the Terraform resources", reason)];
    }
    let has_scenario = sides.inputs.iter().chain([&sides.shared]).any(|input| input.has_scenario());
    if has_terraform || !has_scenario || sides.shared.files.is_empty() {
        return Vec::new();
    }
    let Some((before, after)) = sides.import_without_shared_files(BEFORE).zip(sides.import_without_shared_files(AFTER))
    else {
        return Vec::new();
    };
    let has_effect = |declared: &Edit| {
        let is_removed = declared.added_or_removed_item_id().is_some() && declared.after.is_empty();
        comparison
            .edits()
            .any(|edit| declared.path.starts_with(&edit.path) || !is_removed && edit.path.starts_with(&declared.path))
    };
    let hidden =
        ScenarioTrees::new(&before, &after).effective_and_no_op_edits().0.into_iter().filter(|edit| !has_effect(edit));
    hidden
        .map(|edit| unsimulated_change(&edit.path_segments().join("."), "is changed, but a shared file overrides it"))
        .collect()
}

/// Reports the workloads that keep a volume and get other nodes, but have no running pod to show the volume's zone.
pub(super) fn moves_of_idle_volume_users(comparison: &Comparison) -> Vec<UnsimulatedChange> {
    let check = |edit: &Edit| {
        let [list, name, "node_selector" | "node_affinity" | "node_affinity_terms", ..] = edit.path_segments()[..]
        else {
            return None;
        };
        let trees = comparison.scenario_trees.as_ref()?;
        let (old, new) =
            (edits::get_at_path(&trees.before, &edit.path[..2])?, edits::get_at_path(&trees.after, &edit.path[..2])?);
        let is_idle = list == "jobs" || old.get("replicas").is_some_and(|it| it.node == Toml::Integer("0".to_owned()));
        let keeps_volume = ["volume_claims", "volume"].iter().any(|key| old.get(key).and(new.get(key)).is_some());
        let reason = "moves to other nodes, and stays Pending if its volume already exists in another zone";
        (is_idle && keeps_volume && !edit.after.is_empty()).then(|| unsimulated_change(name, reason))
    };
    comparison.edits().filter_map(check).collect()
}

/// Reports a Kubernetes version change. The simulation covers only the price of the new version. Removed APIs and the
/// upgrade itself are not simulated.
pub(super) fn kubernetes_version_change(comparison: &Comparison) -> Option<UnsimulatedChange> {
    let is_version =
        |edit: &Edit| matches!(edit.path_segments()[..], ["cluster", "version"] | [EKSCTL_KEY, "metadata", "version"]);
    let reason = "is changed, and the upgrade of the control plane, removed APIs and the compatibility of add-ons are not simulated";
    comparison.edits().any(is_version).then(|| unsimulated_change("the Kubernetes version", reason))
}

/// Reports a change that may lock nodes out of the public API endpoint.
///
/// If the cluster has no private endpoint and the NAT gateways' addresses are unknown, the importer assumes that
/// `public_access_cidrs` allows those addresses. The assumption holds for a running cluster, but may not hold after the
/// change.
pub(super) fn endpoint_lockout_risk(comparison: &Comparison) -> Option<UnsimulatedChange> {
    let network = comparison.scenario_trees.as_ref()?.after.get("network")?;
    let has = |key: &str, word: &str| {
        network.list(key).unwrap_or_default().iter().any(|it| it.node == Toml::Text(word.to_owned()))
    };
    let is_assumed = has("public_access_cidrs", NAT_GATEWAYS_KEYWORD) || has("unknown", "nat_addresses");
    let is_touched = comparison
        .edits()
        .flat_map(topics_of_edit)
        .any(|topic| matches!(topic, EditTopic::ApiEndpoint | EditTopic::Nat));
    let reason = "is assumed to include the addresses of all NAT gateways, which are not in the input. Otherwise nodes cannot \
                  reach the API server";
    (is_assumed && is_touched).then(|| unsimulated_change("public_access_cidrs", reason))
}
