//! Selects the EKS cluster to import from Terraform. Translates the cluster, its Fargate profiles and its add-ons into
//! AWS CLI responses.

use super::inventory::{Inventory, InventoryEntry};
use super::network;
use super::observed_objects::ObservedObjects;
use super::output::TranslationOutput;
use crate::known::catalogue::{self, Region};
use crate::text::yaml::parse_fragment;
use serde_json::json;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedSet;
use std::path::Path;

/// The EKS cluster to simulate. It has no `aws_eks_cluster` resource if the input has only the cluster's VPC or its
/// node groups.
pub(super) struct SelectedCluster<'i> {
    pub resource: Option<&'i InventoryEntry>,
    name: Option<String>,
    all_clusters: Vec<&'i InventoryEntry>,
    pub region: Option<&'static Region>,
}

/// Selects the cluster to import. The cluster must match the address in `FILE#ADDRESS`, if one is given, and the
/// cluster name in any other input file. Fails if several clusters remain, or if a given address or name matches none.
/// The error holds a file number and a message.
pub(super) fn select_cluster<'i>(
    inventory: &'i Inventory,
    observed: &ObservedObjects,
) -> Result<SelectedCluster<'i>, (u32, String)> {
    let has_managed = inventory.entries_of_types("aws_eks_cluster").any(InventoryEntry::is_managed);
    let all: Vec<&InventoryEntry> =
        inventory.entries_of_types("aws_eks_cluster").filter(|it| it.is_managed() == has_managed).collect();
    let list =
        |clusters: &[&InventoryEntry]| short_list(clusters.iter().map(|entry| &entry.address), 10, ListStyle::Commas);
    let running = observed.names_of_kind("cluster").next();
    let mut matching = all.clone();
    if let Some((file, selector)) = &inventory.cluster_selector {
        matching.retain(|cluster| cluster.line.file == *file && matches_selector(cluster, selector));
        if matching.is_empty() {
            let known = if all.is_empty() { "none".to_owned() } else { list(&all) };
            let problem = "expected the address, module or name of a cluster after #, found no match";
            return Err((*file, format!("{problem}; the clusters are: {known}")));
        }
    }
    if let (Some(running), Some(first)) = (running, matching.first().copied()) {
        matching.retain(|cluster| cluster.text("name").is_none_or(|name| name == running));
        if matching.is_empty() {
            let problem =
                format!("expected the cluster {running}, which another file describes, found {}", first.address);
            return Err((first.line.file, format!("{problem} with another name; pass the files of one cluster")));
        }
    }
    if let [first, _, ..] = matching[..] {
        let problem = format!(
            "expected one cluster, found {}: {}; choose one with -f 'FILE#{}'",
            matching.len(),
            list(&matching),
            first.address
        );
        return Err((first.line.file, problem));
    }
    let entry = matching.first().copied();
    let groups = || inventory.entries_of_types("aws_eks_node_group");
    let named: SortedSet<&str> = groups().filter_map(|group| group.text("cluster_name")).collect();
    if let Some(group) = groups().next().filter(|_| entry.is_none() && running.is_none() && named.len() > 1) {
        let problem =
            "expected the node groups of one cluster, found those of several; add the plan or state of the cluster";
        return Err((group.line.file, problem.to_owned()));
    }
    let name = entry.map_or(running, |cluster| cluster.text("name")).map(str::to_owned);
    Ok(SelectedCluster { resource: entry, name, all_clusters: all, region: find_region(inventory, entry) })
}

fn matches_selector(cluster: &InventoryEntry, selector: &str) -> bool {
    let is_in_module =
        cluster.address.strip_prefix(selector).is_some_and(|it| it.is_empty() || it.starts_with(['.', '[']));
    is_in_module || cluster.text("name") == Some(selector)
}

fn find_region(inventory: &Inventory, cluster: Option<&InventoryEntry>) -> Option<&'static Region> {
    let cluster_region = cluster.and_then(|it| region_of_subnets(inventory, it).or_else(|| stated_region(it)));
    let zone_region = || {
        region_of_zone(inventory.entries_of_types(network::SUBNET_TYPES).find_map(|it| it.text("availability_zone"))?)
    };
    let data_source_region =
        || inventory.entries_of_types("aws_region").find_map(|region| region.text("name").or(region.text("region")));
    catalogue::region(cluster_region.or_else(zone_region).or_else(data_source_region)?)
}

fn stated_region(cluster: &InventoryEntry) -> Option<&str> {
    cluster.text("region").or_else(|| cluster.text("arn")?.split(':').nth(3))
}

/// The zones outrank the provider's Region, which a pipeline often overrides.
fn region_of_subnets(inventory: &Inventory, cluster: &InventoryEntry) -> Option<&'static str> {
    let ids = cluster.texts("vpc_config.subnet_ids");
    region_of_zone(
        ids.iter().find_map(|id| inventory.find_by_id(network::SUBNET_TYPES, id)?.text("availability_zone"))?,
    )
}

fn region_of_zone(zone: &str) -> Option<&'static str> {
    catalogue::region_names().find(|name| zone.starts_with(name))
}

impl SelectedCluster<'_> {
    /// Returns whether a resource belongs to this cluster. `cluster_name` is the name of the cluster that the resource
    /// refers to. If that name is unknown or matches several clusters, the resource belongs to the cluster whose
    /// Terraform module path shares the longest prefix with its own.
    pub fn owns_resource(&self, resource: &InventoryEntry, cluster_name: Option<&str>) -> bool {
        let fits = |name: Option<&str>| name.zip(cluster_name).is_none_or(|(actual, given)| actual == given);
        let candidates = self.all_clusters.iter().filter(|cluster| fits(cluster.text("name")));
        let nearest = candidates.map(|cluster| cluster.module_proximity(resource)).max();
        fits(self.name.as_deref())
            && self.resource.is_none_or(|cluster| Some(cluster.module_proximity(resource)) == nearest)
    }

    /// Returns the resources of the space-separated `types` that belong to this cluster.
    pub fn resources_of_types<'i>(&self, inventory: &'i Inventory, types: &'static str) -> Vec<&'i InventoryEntry> {
        inventory
            .entries_of_types(types)
            .filter(|member| self.owns_resource(member, member.text("cluster_name")))
            .collect()
    }

    /// Returns the ID of the cluster security group, which EKS creates.
    pub fn security_group_id(&self) -> Option<&str> {
        Some(self.resource?.text("vpc_config.cluster_security_group_id").unwrap_or("cluster-security-group"))
    }
}

pub(super) fn translate(inventory: &Inventory, selected: &SelectedCluster<'_>, output: &mut TranslationOutput<'_>) {
    if let Some(cluster) = selected.resource {
        translate_cluster(inventory, selected, cluster, output);
    }
    let is_orphan = |group: &&InventoryEntry| {
        let name = group.text("cluster_name");
        !selected.owns_resource(group, name)
            && selected
                .all_clusters
                .iter()
                .all(|cluster| cluster.text("name").is_some_and(|cluster_name| Some(cluster_name) != name))
    };
    for group in inventory
        .entries_of_types("aws_eks_node_group")
        .filter(|group| group.get("cluster_name").is_some())
        .filter(is_orphan)
    {
        output.warn(
            DiagnosticKind::IgnoredInput,
            group,
            "cluster_name",
            "the node group is ignored, because its cluster is not in the input",
        );
    }
    for profile in selected.resources_of_types(inventory, "aws_eks_fargate_profile") {
        let name = profile.text("fargate_profile_name").map_or_else(|| profile.short_name(), str::to_owned);
        let subnets = network::subnet_ids(inventory, profile, "subnet_ids", output);
        let described =
            json!({ "fargateProfileName": name, "selectors": profile.items("selector"), "subnets": subnets });
        output.add_json_object(profile, &json!({ "fargateProfile": described }));
    }
    for add_on in selected.resources_of_types(inventory, "aws_eks_addon") {
        translate_add_on(add_on, output);
    }
}

fn translate_cluster(
    inventory: &Inventory,
    selected: &SelectedCluster<'_>,
    cluster: &InventoryEntry,
    output: &mut TranslationOutput<'_>,
) {
    let subnets = network::subnet_ids(inventory, cluster, "vpc_config.subnet_ids", output);
    let described = json!({
        "name": cluster.text("name").map_or_else(|| cluster.short_name(), str::to_owned),
        "arn": selected.region.map(|region| format!("arn:aws:eks:{}", region.name)),
        "version": cluster.text("version"),
        "resourcesVpcConfig": {
            "vpcId": cluster.text("vpc_config.vpc_id"),
            "subnetIds": subnets,
            "endpointPublicAccess": cluster.flag("vpc_config.endpoint_public_access"),
            "endpointPrivateAccess": cluster.flag("vpc_config.endpoint_private_access"),
            "publicAccessCidrs": cluster.texts("vpc_config.public_access_cidrs"),
            "securityGroupIds": cluster.texts("vpc_config.security_group_ids"),
            "clusterSecurityGroupId": selected.security_group_id(),
        },
        "isNew": cluster.is_new(),
        "bootstrapSelfManagedAddons": cluster.flag("bootstrap_self_managed_addons").filter(|_| cluster.is_new()),
        "kubernetesNetworkConfig": { "ipFamily": cluster.text("kubernetes_network_config.ip_family") },
        "computeConfig": { "enabled": cluster.flag("compute_config.enabled") },
        "zonalShiftConfig": { "enabled": cluster.flag("zonal_shift_config.enabled") },
        "upgradePolicy": { "supportType": cluster.text("upgrade_policy.support_type") },
        "controlPlaneScalingConfig": { "tier": cluster.text("control_plane_scaling_config.tier") },
        "kubeSchedulerConfig": { "nodeResourcesFit": { "scoringStrategy": {
            "type": cluster.text("kube_scheduler_config.node_resources_fit.scoring_strategy.type"),
            "resources": cluster.items("kube_scheduler_config.node_resources_fit.scoring_strategy.resource"),
        } } },
    });
    output.add_json_object(cluster, &json!({ "cluster": described }));
    if output.observed.names_of_kind("cluster").next().is_some() {
        return;
    }
    if let Some((stated, actual)) = stated_region(cluster).zip(region_of_subnets(inventory, cluster))
        && stated != actual
    {
        let text = format!(
            "the provider's Region is {stated}, but the subnets are in zones of {actual}, which is simulated. Give the \
             Region with --var or --var-file, or correct the zones"
        );
        output.warn(DiagnosticKind::RejectedSetting, cluster, "region", text);
    }
    if cluster.text("version").is_none() {
        output.note_assumption(cluster, "version", "unknown until apply, so the default version is assumed");
    }
    if ["public", "private"].iter().any(|side| cluster.is_unknown(&format!("vpc_config.endpoint_{side}_access"))) {
        output.warn(
            DiagnosticKind::Assumption,
            cluster,
            "vpc_config",
            "the endpoint access is unknown until apply, so the EKS default is assumed",
        );
    }
    if cluster.get("outpost_config.control_plane_instance_type").is_some() {
        output.warn(
            DiagnosticKind::Approximation,
            cluster,
            "outpost_config",
            "Outposts are not modeled, so the control plane runs in the region",
        );
    }
    if cluster.flag("compute_config.enabled") == Some(true) && cluster.texts("compute_config.node_pools").len() < 2 {
        let text = "the simulation has both built-in NodePools of EKS Auto Mode, general-purpose and system, although \
                    the cluster does not enable both";
        let lacks_general = !cluster.texts("compute_config.node_pools").contains(&"general-purpose");
        let kind = if lacks_general { DiagnosticKind::UnsimulatedHarm } else { DiagnosticKind::Approximation };
        output.warn(kind, cluster, "compute_config.node_pools", text);
    }
}

fn translate_add_on(add_on: &InventoryEntry, output: &mut TranslationOutput<'_>) {
    let (name, values) = (add_on.text("addon_name").unwrap_or_default(), add_on.text("configuration_values"));
    output.add_json_object(add_on, &json!({ "addon": { "addonName": name, "configurationValues": values } }));
    let is_running =
        output.observed.names_of_kind("Deployment").any(|observed_name| observed_name == "kube-system/coredns");
    if name != "coredns" || is_running {
        return;
    }
    let roots = parse_fragment(Path::new(""), values.unwrap_or_default(), 0).map(|it| it.roots).unwrap_or_default();
    let keys = ["affinity", "topologySpreadConstraints", "podDisruptionBudget", "resources"];
    let ignored_keys: Vec<&str> =
        keys.into_iter().filter(|key| roots.iter().any(|root| root.peek(key).is_some())).collect();
    if !ignored_keys.is_empty() {
        let text = format!(
            "the CoreDNS defaults are used for {}; add the output of kubectl get deploy,pdb -n kube-system -o yaml",
            ignored_keys.join(", ")
        );
        output.warn(DiagnosticKind::Assumption, add_on, "configuration_values", text);
    }
}
