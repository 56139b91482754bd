//! Models the Cluster Autoscaler's node group discovery. The module determines which node groups the autoscaler
//! manages, and which labels and taints the autoscaler expects on the nodes of an empty group.
//!
//! Source: kubernetes/autoscaler cluster-autoscaler/cloudprovider/aws: auto_scaling_groups.go and aws_manager.go.
//!
//! # Tags of node groups
//!
//! - Managed: EKS adds the discovery tags of its cluster. The EKS API describes its labels and taints, but resources
//!   need tags. Those are read from eksctl files and scenarios. For other input, a warning says that they are assumed.
//! - Self-managed, from eksctl: `tags`, `metadata.tags`, and those of `iam.withAddonPolicies.autoScaler` and
//!   `propagateASGTags`. eksctl writes taint tags without an effect, which the Cluster Autoscaler ignores.
//! - Self-managed, from Terraform: the `tag` blocks, unless they are unknown until apply or there is an
//!   `aws_autoscaling_group_tag`.
//! - Known only by its nodes: assumed to have every tag that it needs.
//!
//! Only tags that start with `k8s.io/`, `kubernetes.io/` or `karpenter.sh/` are imported. Without a manifest or the
//! keys `autoscaler.discovery_tags` and `autoscaler.nodes`, the Cluster Autoscaler finds every group. It needs
//! node-template tags only until it has seen a node of the group, and again after it restarts. The
//! `autoscaling-options` tags are ignored, with a warning.

use super::autoscaler::autoscaler_table;
use super::cluster::string_map_of;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::quantity;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, GroupDiscovery, NodeTemplate};
use sim_eks::plan::{AutoscalerKind, NodeGroup, Taint, TaintEffect};
use std::collections::BTreeMap;

/// The tags of an Auto Scaling group.
pub(crate) type Tags = BTreeMap<String, String>;
/// The Auto Scaling group tags of each node group, by node group name. A group whose tags are unknown has no entry.
pub(crate) type GroupTags = BTreeMap<String, Tags>;

/// The prefix of the Cluster Autoscaler's own tags.
pub(crate) const TAG_PREFIX: &str = "k8s.io/cluster-autoscaler/";
/// The prefix of the tags that tell the Cluster Autoscaler the labels, taints and resources of a group's nodes.
pub(crate) const NODE_TEMPLATE_TAG_PREFIX: &str = "k8s.io/cluster-autoscaler/node-template/";

/// Returns whether an AWS tag is one that Kubernetes controllers use to discover subnets, security groups or Auto
/// Scaling groups. The decision is based on the tag's prefix. Other tags are not imported.
pub(crate) fn is_kubernetes_tag(tag: &str) -> bool {
    ["kubernetes.io/", "karpenter.sh/", "k8s.io/"].iter().any(|prefix| tag.starts_with(prefix))
}

/// Returns whether a tag or a name still has a placeholder, such as `${CLUSTER}`, `$(CLUSTER)` or `<cluster>`.
pub(crate) fn has_placeholder(text: &str) -> bool {
    text.contains(['$', '<', '{'])
}

/// Returns the two standard auto-discovery tags of the Cluster Autoscaler for the named cluster.
pub(crate) fn standard_discovery_tags(cluster: &str) -> [(String, String); 2] {
    [("enabled", "true"), (cluster, "owned")].map(|(key, value)| (format!("{TAG_PREFIX}{key}"), value.to_owned()))
}

/// A node group that is passed to the Cluster Autoscaler with the flag `--nodes=MIN:MAX:NAME`.
struct NodesFlagEntry<'f> {
    size_limits: [u32; 2],
    /// The name of the Auto Scaling group.
    asg_name: &'f str,
}

/// Records in `model` how the Cluster Autoscaler sees each node group: whether the group is discovered, the size limits
/// from `--nodes`, and the node template from the tags. Warns about scalable groups that are not discovered.
pub(super) fn resolve(file: &Fields, model: &mut Model, errors: &mut Errors) {
    let mut autoscalers = model.autoscaler.iter().chain(&model.objects.node_autoscaling.second);
    let is_running = autoscalers.any(|each| each.kind != AutoscalerKind::Karpenter);
    let Some(fields) = autoscaler_table(file, "cluster-autoscaler").filter(|_| is_running) else { return };
    let groups: Vec<&NodeGroup> = model.cluster.node_groups.iter().filter(|group| group.pool.is_none()).collect();
    let is_named_by_user = file.table("cluster").is_some_and(|it| it.has("name") && it.line_of("name").file > 0);
    let cluster = Some(model.cluster.name.as_str()).filter(|name| is_named_by_user && !has_placeholder(name));
    let known_tags = read_inline_group_tags(file);
    let explicit = read_nodes_flag_entries(fields, errors);
    let mut warnings = Vec::new();
    let unmatched = explicit.iter().find(|entry| node_group_of_asg(&groups, entry.asg_name).is_none());
    if let Some(NodesFlagEntry { asg_name: name, .. }) = unmatched {
        let text = format!(
            "no node group is known to have the Auto Scaling group {name}, so the Cluster Autoscaler is assumed to scale all node groups"
        );
        warnings.push((DiagnosticKind::Assumption, "nodes", text));
    }
    let required: Vec<&str> =
        fields.texts("discovery_tags").into_iter().flatten().map(|tag| tag.text.as_str()).collect();
    if let Some(tag) = required.iter().find(|tag| !is_kubernetes_tag(tag)) {
        warnings.push((
            DiagnosticKind::Assumption,
            "discovery_tags",
            format!("the node groups are assumed to have the tag {tag}, unless they give it another value"),
        ));
    }
    let selects_groups = fields.has("discovery_tags") || fields.has("nodes");
    let mut discoveries = BTreeMap::new();
    for group in &groups {
        let (mut discovery, tags) = (GroupDiscovery::default(), known_tags.get(&group.name));
        let entry = explicit.iter().rfind(|entry| node_group_of_asg(&groups, entry.asg_name) == Some(&group.name));
        discovery.size_limits = entry.map(|entry| entry.size_limits);
        if let Some([_, max]) = discovery.size_limits.filter(|[_, max]| *max > group.max) {
            let text = format!(
                "the maximum of {max} exceeds that of node group {}. AWS rejects a whole scale-up beyond {}, but the simulated one stops there",
                group.name, group.max
            );
            warnings.push((DiagnosticKind::UnsimulatedHarm, "nodes", text));
        }
        let obstacle = match (selects_groups && entry.is_none() && unmatched.is_none(), required.is_empty()) {
            (false, _) => None,
            (true, true) => Some("neither --node-group-auto-discovery nor --nodes selects it".to_owned()),
            (true, false) => missing_tag(group, tags, cluster, &required).map(|tag| format!("it lacks the tag {tag}")),
        };
        discovery.is_undiscovered = obstacle.is_some();
        if let Some(obstacle) = obstacle.filter(|_| group.max > group.min) {
            let text = format!("the Cluster Autoscaler never scales node group {}, because {obstacle}", group.name);
            warnings.push((DiagnosticKind::NoNewNodes, "discovery_tags", text));
        }
        // Use the tags only if the input shows that the real cluster runs a Cluster Autoscaler. If only the scenario
        // adds the autoscaler, the user had no reason to set the tags.
        let is_tagged_for_autoscaler =
            |tags: &&Tags| selects_groups || tags.keys().any(|key| key.starts_with(TAG_PREFIX));
        let tags = tags.filter(is_tagged_for_autoscaler).filter(|_| !discovery.is_undiscovered);
        let needs_template = !group.managed || group.min == 0;
        discovery.template = tags.filter(|_| needs_template).map(|tags| node_template_from_tags(tags, group.managed));
        let options = format!("{NODE_TEMPLATE_TAG_PREFIX}autoscaling-options/");
        if let Some(tag) = tags.and_then(|tags| tags.keys().find(|key| key.starts_with(&options))) {
            let text = format!(
                "the tag {tag} of node group {} is ignored, so the Cluster Autoscaler's flags apply to the group",
                group.name
            );
            warnings.push((DiagnosticKind::Approximation, "kind", text));
        }
        if discovery != GroupDiscovery::default() {
            discoveries.insert(group.name.clone(), discovery);
        }
    }
    model.objects.node_autoscaling.groups = discoveries;
    for (kind, key, text) in warnings {
        let place = errors.format_position(fields.line_of(key));
        model.diagnostics.push(Diagnostic::new(kind, place, fields.key_path(key), text));
    }
}

fn read_inline_group_tags(file: &Fields) -> GroupTags {
    let groups = file.table("cluster").and_then(|cluster| cluster.tables("node_groups")).into_iter().flatten();
    let tagged = groups.filter(|group| group.has("tags"));
    tagged.filter_map(|group| Some((group.text("name")?.clone(), string_map_of(group, "tags")))).collect()
}

fn read_nodes_flag_entries<'f>(fields: &'f Fields, errors: &mut Errors) -> Vec<NodesFlagEntry<'f>> {
    let mut groups = Vec::new();
    for item in fields.texts("nodes").into_iter().flatten() {
        match parse_nodes_flag(&item.text) {
            Some((limits, name)) => groups.push(NodesFlagEntry { size_limits: limits, asg_name: name }),
            None => {
                let problem = format!("expected MIN:MAX:NAME with MIN at most MAX, found {}", quoted(&item.text));
                errors.add(item.line, fields.key_path("nodes"), problem);
            }
        }
    }
    groups
}

/// Parses a `--nodes` value of the form `MIN:MAX:NAME`, as the Cluster Autoscaler's `SpecFromString` does. Returns the
/// size limits and the name.
pub(crate) fn parse_nodes_flag(text: &str) -> Option<([u32; 2], &str)> {
    let (min, rest) = text.split_once(':')?;
    let (max, name) = rest.split_once(':')?;
    let [min, max]: [u32; 2] = [min.parse().ok()?, max.parse().ok()?];
    (min <= max && !name.is_empty()).then_some(([min, max], name))
}

/// Returns the name of the node group that owns the Auto Scaling group `asg`. EKS, eksctl and Terraform's `name_prefix`
/// all include the node group's name in the Auto Scaling group's name.
fn node_group_of_asg<'g>(groups: &[&'g NodeGroup], asg: &str) -> Option<&'g String> {
    let is_id = |rest: &str| rest.len() >= 8 && rest.chars().all(|letter| letter.is_ascii_hexdigit() || letter == '-');
    let matches = |name: &&String| {
        asg == name.as_str()
            || asg.contains(&format!("-nodegroup-{name}-NodeGroup"))
            || [format!("eks-{name}-"), format!("{name}-")]
                .iter()
                .any(|start| asg.strip_prefix(start.as_str()).is_some_and(is_id))
    };
    groups.iter().map(|group| &group.name).filter(matches).max_by_key(|name| name.len())
}

/// Returns the first tag in `required` that a node group certainly lacks. Tags are matched as in the Cluster
/// Autoscaler's `getAutoscalingGroupsByTags`. `cluster` is the cluster's name, or `None` if the name is unknown.
fn missing_tag<'r>(
    group: &NodeGroup,
    tags: Option<&Tags>,
    cluster: Option<&str>,
    required: &[&'r str],
) -> Option<&'r str> {
    let mut tags = if group.managed { tags.cloned().unwrap_or_default() } else { tags?.clone() };
    if group.managed {
        // EKS adds these tags to every managed node group. Source: awsdocs/amazon-eks-user-guide,
        // nodes/managed-node-groups.
        let cluster = cluster?;
        tags.extend(standard_discovery_tags(cluster));
        tags.insert(format!("kubernetes.io/cluster/{cluster}"), "owned".to_owned());
    }
    let has_all_keys = !tags.keys().any(|key| has_placeholder(key));
    let is_missing = |tag: &&str| {
        let (key, value) = tag.split_once('=').unwrap_or((tag, ""));
        match tags.get(key) {
            Some(found) => !value.is_empty() && found != value && !has_placeholder(found),
            None => has_all_keys && is_kubernetes_tag(key),
        }
    };
    required.iter().copied().filter(|tag| !has_placeholder(tag)).find(is_missing)
}

/// Builds a node template from a group's `node-template` tags. A taint tag is ignored unless its value has the form
/// `VALUE:EFFECT`, as in the Cluster Autoscaler's `extractTaintsFromAsg`. A resource tag is ignored unless its value is
/// a quantity.
fn node_template_from_tags(tags: &Tags, is_managed: bool) -> NodeTemplate {
    let effects = [
        ("NoSchedule", TaintEffect::NoSchedule),
        ("PreferNoSchedule", TaintEffect::PreferNoSchedule),
        ("NoExecute", TaintEffect::NoExecute),
    ];
    let mut template = NodeTemplate::default();
    template.is_managed = is_managed;
    for (tag, text) in tags {
        match tag.strip_prefix(NODE_TEMPLATE_TAG_PREFIX).and_then(|rest| rest.split_once('/')) {
            Some(("label", key)) => _ = template.labels.insert(key.to_owned(), text.clone()),
            Some(("resources", name)) => {
                let parsed = quantity::parse_milli_units(text)
                    .and_then(|(thousandths, _)| u64::try_from(thousandths / 1_000).ok());
                let amount = parsed.or(has_placeholder(text).then_some(u64::MAX));
                template.resources.extend(amount.map(|amount| (name.to_owned(), amount)));
            }
            Some(("taint", key)) => {
                let (value, name) = text.split_once(':').unwrap_or_default();
                let effect = effects.iter().find(|(known, _)| *known == name);
                template.taints.extend(effect.map(|(_, effect)| Taint {
                    key: key.to_owned(),
                    value: value.to_owned(),
                    effect: *effect,
                }));
            }
            _ => {}
        }
    }
    template
}
