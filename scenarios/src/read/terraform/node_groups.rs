//! Translates managed node groups and self-managed Auto Scaling groups into `aws eks describe-nodegroup` responses.

mod launch_templates;

use super::clusters::SelectedCluster;
use super::inventory::{Inventory, InventoryEntry};
use super::network::{self, SUBNET_TYPES};
use super::output::TranslationOutput;
use super::resources::text_at;
use super::user_data::UserData;
use crate::known::catalogue;
use crate::resolve::scenario::node_group_discovery::{NODE_TEMPLATE_TAG_PREFIX, is_kubernetes_tag};
use ekssim_terraform::computed_default;
use launch_templates::GroupLaunchTemplate;
use serde_json::{Map, Value, json};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

const MANAGED_TYPE: &str = "aws_eks_node_group";
const MIXED_INSTANCES_POLICY: &str = "mixed_instances_policy";

struct NodeGroupTranslator<'i, 'o, 'a> {
    inventory: &'i Inventory,
    cluster: &'i SelectedCluster<'i>,
    output: &'o mut TranslationOutput<'a>,
    used_names: SortedSet<String>,
    security_groups: Vec<String>,
    /// The assumed zone of each subnet that is not in the input, by subnet ID.
    guessed_zones: SortedMap<String, String>,
}

/// Translates the node groups, and returns the IDs of their security groups.
pub(super) fn translate(
    inventory: &Inventory,
    cluster: &SelectedCluster<'_>,
    output: &mut TranslationOutput<'_>,
) -> Vec<String> {
    let (names, security_groups, guessed_zones) = Default::default();
    let mut translator =
        NodeGroupTranslator { inventory, cluster, output, used_names: names, security_groups, guessed_zones };
    for group in cluster.resources_of_types(inventory, "aws_eks_node_group") {
        translator.translate_managed_group(group);
    }
    for group in inventory.entries_of_types("aws_autoscaling_group") {
        translator.translate_self_managed_group(group);
    }
    translator.security_groups
}

/// Returns the disk size in GiB of a node group that sets none, either itself or in its launch template. Source: the EKS
/// API reference, CreateNodegroup; awslabs/amazon-eks-ami, `templates/al2023/variables-default.json`.
fn default_disk_gib(group: &InventoryEntry, template: &GroupLaunchTemplate<'_>) -> Option<u64> {
    let is_windows = group.text("ami_type").is_some_and(|ami| ami.starts_with("WINDOWS_"));
    let is_left_to_eks = group.is_unknown("disk_size") || group.source.is_some() && group.type_name == MANAGED_TYPE;
    let default = if is_windows { Some(50) } else { computed_default(MANAGED_TYPE, "disk_size")?.as_u64() };
    default.filter(|_| is_left_to_eks && template.is_not_configured() || template.keeps_volumes_of_ami())
}

impl NodeGroupTranslator<'_, '_, '_> {
    fn translate_managed_group(&mut self, group: &InventoryEntry) {
        let template = GroupLaunchTemplate::for_group(self.inventory, group);
        let default_types = computed_default(MANAGED_TYPE, "instance_types").unwrap_or_default();
        let mut types = group.texts("instance_types");
        match (template.instance_type(), types.is_empty()) {
            (Some(template_type), true) => types.push(template_type),
            (Some(template_type), false) if types != [template_type] => {
                let text = format!(
                    "the node group has {} and its launch template has {template_type}. EKS rejects instance types in both, and \
                     the node group's are used",
                    types.join(", ")
                );
                self.output.warn(DiagnosticKind::RejectedSetting, group, "instance_types", text);
            }
            (None, true) if !template.is_missing_from_input => types.extend(default_types[0].as_str()),
            _ => {}
        }
        self.check_architecture(group, &template, &types);
        if template.has_newer_version_than_group(group) {
            let text =
                "the nodes use an earlier version of the launch template, but only the latest one is in the input";
            self.output.warn(DiagnosticKind::Approximation, group, "launch_template.version", text);
        }
        let real_name = group.text("node_group_name");
        let is_generated = group.get("node_group_name_prefix").is_some();
        let name = match real_name.filter(|name| !is_generated || self.output.observed.has_node_group(name)) {
            Some(name) => name.to_owned(),
            None => stable_group_name(group, "node_group_name_prefix"),
        };
        let user_data = template.user_data();
        let mut labels = user_data.labels.clone();
        labels.extend(group.text_map("labels").map(|(key, value)| (key.to_owned(), value.to_owned())));
        labels.extend(real_name.map(|name| ("eks.amazonaws.com/nodegroup".to_owned(), name.to_owned())));
        let positive = |path: &str| group.count(path).filter(|count| *count > 0);
        let mut response = json!({
            "instanceTypes": types,
            "capacityType": group.text("capacity_type"),
            "labels": labels,
            "taints": group.items("taint").iter().cloned().chain(taints_json(&user_data)).collect::<Vec<_>>(),
            "amiType": group.text("ami_type"),
            "version": group.text("version"),
            "diskSize": positive("disk_size").or(template.disk_gib()).or(default_disk_gib(group, &template)),
            "nodeRepairConfig": { "enabled": group.flag("node_repair_config.enabled") },
            "updateConfig": {
                "maxUnavailable": positive("update_config.max_unavailable"),
                "maxUnavailablePercentage": positive("update_config.max_unavailable_percentage"),
                "updateStrategy": group.text("update_config.update_strategy"),
            },
            "launchTemplate": { "id": (template.is_missing_from_input || template.has_security_groups()).then_some("set") },
        });
        response["scalingConfig"] = self
            .scaling_config(group, ["min_size", "desired_size", "max_size"].map(|key| format!("scaling_config.{key}")));
        self.emit_node_group(group, name, response, &template, &user_data);
    }

    /// EKS does not choose the AMI by the instance type. Source: the EKS API reference, CreateNodegroup.
    fn check_architecture(&mut self, group: &InventoryEntry, template: &GroupLaunchTemplate<'_>, types: &[&str]) {
        let Some(Value::String(ami)) = group.get_or_default("ami_type") else { return };
        let is_arm = ami.contains("ARM_64");
        let is_other = |name: &&&str| catalogue::instance_type(name).is_some_and(|it| it.arm == Some(!is_arm));
        let is_certain = group.is_new() && ami != "CUSTOM" && !template.may_have_image();
        if let Some(name) = types.iter().find(is_other).filter(|_| is_certain) {
            let origin = if group.get("ami_type").is_none() { ", the default," } else { "" };
            let text =
                format!("{ami}{origin} does not run on {name}. Set an ami_type for the architecture of its instances");
            self.output.warn(DiagnosticKind::NodesCannotJoin, group, "ami_type", text);
        }
    }

    fn translate_self_managed_group(&mut self, group: &InventoryEntry) {
        let blocks = group.items("tag").iter().chain(group.items("tags"));
        let tags: SortedMap<&str, &str> =
            blocks.filter_map(|tag| Some((text_at(tag, "key")?, text_at(tag, "value").unwrap_or_default()))).collect();
        let template = GroupLaunchTemplate::for_group(self.inventory, group);
        let mut user_data = template.user_data();
        let cluster_name = tags.keys().find_map(|key| key.strip_prefix("kubernetes.io/cluster/"));
        let is_in_eks_module = group.module_path.iter().any(|step| step.name == "self_managed_node_group");
        // Terraform marks all tags as unknown if one tag depends on a resource that the plan creates. The tag
        // `kubernetes.io/cluster/NAME` is then hidden, so use the module path to tell whether the group belongs to the
        // cluster.
        let shares_cluster_module =
            self.cluster.resource.is_some_and(|cluster| cluster.module_proximity(group) > (true, 0));
        let is_in_eks_module = is_in_eks_module || shares_cluster_module && group.is_unknown("tag");
        if cluster_name.is_none() && user_data.ami_type_prefix.is_none() && !is_in_eks_module {
            let text =
                "ignored, because neither a tag kubernetes.io/cluster/NAME nor its user data ties it to the cluster";
            return self.output.warn(DiagnosticKind::IgnoredInput, group, "Auto Scaling group", text);
        }
        if tags.contains_key("eks:nodegroup-name") || !self.cluster.owns_resource(group, cluster_name) {
            return;
        }
        if user_data.ami_type_prefix.is_none() {
            apply_node_template_tags(&tags, &mut user_data);
            let text = "its user data is unknown until apply, compressed or not in the input, so the nodes may lack \
                        labels and taints";
            self.output.warn(DiagnosticKind::Assumption, group, "user_data", text);
        }
        let overrides = group.items(&format!("{MIXED_INSTANCES_POLICY}.launch_template.override")).iter();
        let mut types: Vec<&str> = overrides.filter_map(|block| text_at(block, "instance_type")).collect();
        if types.is_empty() {
            types.extend(template.instance_type());
        }
        let on_demand =
            |key: &str| group.count(&format!("{MIXED_INSTANCES_POLICY}.instances_distribution.on_demand_{key}"));
        let (base, percent) =
            (on_demand("base_capacity").unwrap_or(0), on_demand("percentage_above_base_capacity").unwrap_or(100));
        let is_spot = template.is_spot() || (base, percent) == (0, 0);
        let mix = json!({ "onDemandBaseCapacity": base, "onDemandPercentageAboveBaseCapacity": percent });
        let mut response = json!({
            "selfManaged": true,
            "instanceTypes": types,
            "capacityType": is_spot.then_some("SPOT"),
            "instancesDistribution": (!is_spot && percent < 100).then_some(mix),
            "labels": user_data.labels,
            "taints": taints_json(&user_data).collect::<Vec<_>>(),
            "amiType": user_data.ami_type_prefix,
            "diskSize": template.disk_gib().or(default_disk_gib(group, &template)),
            "suspendedProcesses": group.texts("suspended_processes"),
            "launchTemplate": { "id": "set" },
        });
        let has_unknown_tags = ["tag", "tags"].into_iter().any(|path| group.contains_unknown_value(path));
        if !has_unknown_tags && !self.inventory.has_separate_group_tags {
            let read = tags.iter().filter(|(key, _)| is_kubernetes_tag(key));
            response["autoScalingGroupTags"] =
                read.map(|(key, value)| ((*key).to_owned(), json!(value))).collect::<Map<_, _>>().into();
        }
        response["scalingConfig"] =
            self.scaling_config(group, ["min_size", "desired_capacity", "max_size"].map(str::to_owned));
        let explicit_name = group.text("name").filter(|_| group.get("name_prefix").is_none());
        let name = explicit_name.map_or_else(|| stable_group_name(group, "name_prefix"), str::to_owned);
        self.emit_node_group(group, name, response, &template, &user_data);
    }

    fn scaling_config(&mut self, group: &InventoryEntry, paths: [String; 3]) -> Value {
        if group.get(&paths[1]).is_none() {
            self.output.warn(
                DiagnosticKind::Assumption,
                group,
                &paths[1],
                "unknown until apply, so the minimum size is assumed, or else 2 nodes",
            );
        }
        if let Some(lines) =
            group.source.as_ref().filter(|_| !paths.iter().filter_map(|it| group.count(it)).is_sorted())
        {
            // The running group may have another size.
            let is_ignored = lines.ignores_changes_of(&paths[1]);
            let kind = if is_ignored { DiagnosticKind::RefusedOperation } else { DiagnosticKind::RejectedSetting };
            self.output.warn(
                kind,
                group,
                &paths[1],
                "it is outside the minimum and maximum size, so AWS may reject these sizes",
            );
        }
        let sizes = ["minSize", "desiredSize", "maxSize"].into_iter().zip(&paths);
        Value::Object(sizes.map(|(key, path)| (key.to_owned(), group.count(path).into())).collect::<Map<_, _>>())
    }

    /// Fills in the fields that managed and self-managed node groups share, and emits the `describe-nodegroup`
    /// response.
    fn emit_node_group(
        &mut self,
        group: &InventoryEntry,
        name: String,
        mut response: Value,
        template: &GroupLaunchTemplate<'_>,
        user_data: &UserData,
    ) {
        let numbered = (2..).map(|number| format!("{name}-{number}"));
        let name = [name.clone()].into_iter().chain(numbered).find(|name| self.used_names.insert(name.clone()));
        if user_data.has_ignored_settings {
            self.output.warn(
                DiagnosticKind::Approximation,
                group,
                "user_data",
                "a label or taint is computed at boot or is not valid, and is ignored",
            );
        }
        if user_data.has_reservations && !self.output.observed.has_nodes {
            let text = "it reserves resources, which is ignored, so real nodes may fit fewer pods than simulated";
            self.output.warn(DiagnosticKind::PendingPods, group, "user_data", text);
        }
        for path in ["labels", "taint"].into_iter().filter(|path| group.is_unknown(path)) {
            self.output.warn(
                DiagnosticKind::Assumption,
                group,
                path,
                "unknown until apply, so the nodes are assumed to have none",
            );
        }
        let subnets = self.subnet_ids(group);
        let security_groups = template.security_groups();
        response["nodegroupName"] = name.into();
        response["availabilityZones"] = self.guess_zones(group, &subnets).into();
        response["subnets"] = subnets.into();
        response["mayAssociatePublicIp"] = template.may_associate_public_ip().into();
        response["maxPods"] = user_data.max_pods.into();
        response["securityGroups"] = security_groups.clone().into();
        self.security_groups.extend(security_groups);
        self.output.add_json_object(group, &json!({ "nodegroup": response }));
    }

    fn subnet_ids(&mut self, group: &InventoryEntry) -> Vec<String> {
        let path = if group.type_name == "aws_eks_node_group" { "subnet_ids" } else { "vpc_zone_identifier" };
        let group_subnets = network::subnet_ids(self.inventory, group, path, self.output);
        if !group_subnets.is_empty() || !group.texts("availability_zones").is_empty() {
            return group_subnets;
        }
        self.output.warn(
            DiagnosticKind::Assumption,
            group,
            path,
            "unknown until apply, so the nodes are assumed to use the subnets of the cluster",
        );
        let cluster_subnets = self.cluster.resource.map(|cluster| cluster.texts("vpc_config.subnet_ids"));
        cluster_subnets.into_iter().flatten().map(str::to_owned).collect()
    }

    /// Guesses the zones of a group whose subnets are not in the input. Each unknown subnet adds at most one zone.
    fn guess_zones(&mut self, group: &InventoryEntry, subnets: &[String]) -> Vec<String> {
        let observed = self.output.observed;
        let is_known = |id: &String| {
            self.inventory.find_by_id(SUBNET_TYPES, id).is_some()
                || observed.names_of_kind("Subnets").any(|it| it == id)
        };
        let unknown: Vec<&String> = subnets.iter().filter(|id| !is_known(id)).collect();
        let given: Vec<String> = group.texts("availability_zones").into_iter().map(str::to_owned).collect();
        if unknown.is_empty() && !subnets.is_empty() {
            return Vec::new();
        }
        if !given.is_empty() && !observed.has_nodes && self.inventory.entries_of_types(SUBNET_TYPES).next().is_some() {
            let text = "its subnets are not in the input, so other subnets in its zones are used, with their sizes and \
                        routes; add the plan or state of the VPC";
            self.output.warn(DiagnosticKind::Assumption, group, "subnets", text);
        }
        let Some(region) = self.cluster.region.filter(|_| given.is_empty() && !observed.has_nodes) else {
            return given;
        };
        let candidates: Vec<String> = region.eligible_zones().into_iter().take(3).collect();
        let mut zones: SortedSet<String> =
            unknown.iter().filter_map(|id| self.guessed_zones.get(*id).cloned()).collect();
        for id in unknown {
            let uses =
                |zone: &&String| (zones.contains(*zone), self.guessed_zones.values().filter(|it| it == zone).count());
            if let Some(zone) = candidates.iter().min_by_key(uses).filter(|_| !self.guessed_zones.contains_key(id)) {
                self.guessed_zones.insert(id.clone(), zone.clone());
                zones.insert(zone.clone());
            }
        }
        let zones: Vec<String> = zones.into_iter().collect();
        if !zones.is_empty() {
            let text = format!(
                "its subnets are not in the input, so they are assumed to be in {}; add the plan or state of the VPC",
                zones.join(", ")
            );
            self.output.warn(DiagnosticKind::Assumption, group, "subnets", text);
        }
        zones
    }
}

/// Returns a stable name for a node group whose real name ends in a generated suffix. The name comes from the group's
/// name prefix or from its Terraform address.
fn stable_group_name(group: &InventoryEntry, prefix: &str) -> String {
    let has_key = group.address.contains("[\"");
    let prefix = group.text(prefix).map(|prefix| prefix.trim_end_matches(['-', '_'])).filter(|it| !it.is_empty());
    prefix.filter(|_| !has_key).map_or_else(|| group.short_name(), str::to_owned)
}

fn taints_json(user_data: &UserData) -> impl Iterator<Item = Value> {
    let taint = |[key, value, effect]: &[String; 3]| json!({ "key": key, "value": Some(value).filter(|value| !value.is_empty()), "effect": effect });
    user_data.taints.iter().map(taint)
}

/// Adds the labels and taints from the Cluster Autoscaler's node template tags of an Auto Scaling group.
fn apply_node_template_tags(tags: &SortedMap<&str, &str>, user_data: &mut UserData) {
    for (key, value) in tags {
        match key.strip_prefix(NODE_TEMPLATE_TAG_PREFIX).and_then(|rest| rest.split_once('/')) {
            Some(("label", key)) => user_data.add_label(key, value),
            Some(("taint", key)) => user_data.add_taint(key, value),
            _ => {}
        }
    }
}
