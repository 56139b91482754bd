//! The output of `aws eks describe-cluster`, `describe-nodegroup`, `describe-fargate-profile` and `describe-addon`.

use super::fargate::Fargate;
use super::vpc_cni::VpcCni;
use super::{Object, coredns, format_taint};
use crate::read::status;
use crate::tables::diagnostics::{Diagnostics, FoundDefect, Impact};
use crate::tables::format::scoring_strategy::{RESOURCE_WEIGHT_KEYS, STRATEGY_TYPES};
use crate::tables::table_builder::Table;
use crate::tables::tree::{Line, Node};
use crate::text::problem::quoted;
use sim_eks::Parameters;
use sim_eks::objects::{Defect, DefectKind, DiagnosticKind, ScoringStrategy, Severity};
use sim_kernel::{SortedMap, SortedSet};

/// The `aws eks` responses imported so far.
#[derive(Debug, Default)]
pub(super) struct EksResponses {
    pub cluster: Option<DescribedCluster>,
    /// The managed node groups, by name.
    pub node_groups: SortedMap<String, DescribedNodeGroup>,
    /// The subnets of the cluster's VPC, by ID. Empty until all files are read.
    pub subnets: SortedMap<String, DescribedSubnet>,
    pub vpc_cni: VpcCni,
    pub coredns: Option<Table>,
    /// The line of the EKS Pod Identity Agent add-on.
    pub pod_identity_agent: Option<Line>,
    /// Whether zonal autoshift is on, by the name of each cluster that ARC lists.
    autoshift: SortedMap<String, bool>,
}

/// A cluster as AWS describes it.
#[derive(Debug)]
pub(super) struct DescribedCluster {
    pub line: Line,
    pub name: Option<String>,
    pub region: Option<String>,
    pub version: Option<String>,
    /// Whether the API endpoint has public access, and whether it has private access.
    pub public_and_private_access: (bool, bool),
    pub public_cidrs: Vec<String>,
    pub vpc: Option<String>,
    pub subnets: Vec<String>,
    /// The cluster security group, which EKS creates.
    pub cluster_security_group: Option<String>,
    pub additional_security_groups: Vec<String>,
    /// Whether it comes from source or from a plan that creates it, so that nothing shows that it works.
    pub is_new: bool,
    pub is_ipv6: bool,
    pub zonal_shift: bool,
    pub auto_mode: bool,
    /// The path and value of each model parameter that follows from the cluster's settings, such as
    /// `control_plane.tier`.
    pub model_parameters: Vec<(String, String)>,
    /// The scenario's `scoring_strategy` table. It holds only the scheduler settings that differ from their defaults.
    pub scoring_strategy: Table,
}

/// A node group as `aws eks describe-nodegroup` describes it. If the input is from Terraform, the settings of the
/// group's Auto Scaling group and launch template are included too.
#[derive(Debug, Default)]
pub(super) struct DescribedNodeGroup {
    pub line: Line,
    /// The minimum, desired and maximum size.
    pub min_desired_max: [u64; 3],
    pub instance_types: Vec<String>,
    pub spot: bool,
    pub labels: SortedMap<String, String>,
    pub taints: Vec<String>,
    pub subnets: Vec<String>,
    pub auto_repair: bool,
    /// Whether the nodes are in private subnets. `None` if the routes of the subnets are unknown.
    pub is_private: Option<bool>,
    pub has_launch_template: bool,
    /// Whether a launch template may give the nodes public IP addresses, whatever their subnet does.
    pub may_associate_public_ip: bool,
    pub is_managed: bool,
    /// The group's zones, if they cannot be derived from its subnets.
    pub zones: Vec<String>,
    /// The security groups of the launch template, if known.
    pub security_groups: Vec<String>,
    /// The mixed instances policy of a group that also has Spot Instances: the On-Demand base capacity, and the
    /// On-Demand percentage above that base.
    pub on_demand_distribution: Option<(u64, u64)>,
    pub max_pods: Option<u64>,
    /// The tags of a self-managed group, if they are known.
    tags: Option<Vec<(String, String)>>,
    has_az_rebalance: bool,
    pub version: Option<String>,
    ami_type: Option<String>,
    disk_gib: Option<u64>,
    max_unavailable: Option<u64>,
}

/// A subnet as AWS describes it.
#[derive(Debug)]
pub(super) struct DescribedSubnet {
    pub zone: String,
    pub public: bool,
}

impl EksResponses {
    /// Imports an `aws eks` response. Returns false for any other object.
    pub fn import_response(
        &mut self,
        response: Object<'_>,
        fargate: &mut Fargate,
        diagnostics: &mut Diagnostics,
    ) -> bool {
        if let Some(cluster) = response.get(&["cluster"]) {
            self.import_cluster(cluster, diagnostics);
        } else if let Some(group) = response.get(&["nodegroup"]) {
            let name = group.text(&["nodegroupName"]).unwrap_or("general").to_owned();
            self.node_groups.insert(name, read_node_group(group, diagnostics));
        } else if let Some(profile) = response.get(&["fargateProfile"]) {
            fargate.import_profile(profile);
        } else if let Some(addon) = response.get(&["addon"]) {
            match addon.text(&["addonName"]) {
                Some("coredns") => self.coredns = coredns::settings_table(addon, diagnostics),
                Some("eks-pod-identity-agent") => self.pod_identity_agent = Some(addon.line()),
                _ => self.vpc_cni.import_addon(addon, diagnostics),
            }
        } else if response.get(&["insights"]).is_some() {
            response.items(&["insights"]).for_each(|insight| report_failed_insight(insight, diagnostics));
        } else if response.get(&["managedResources"]).is_some() {
            for resource in response.items(&["managedResources"]) {
                if let Some((_, name)) = resource.text(&["arn"]).and_then(|arn| arn.split_once(":cluster/")) {
                    self.autoshift.insert(name.to_owned(), resource.text(&["zonalAutoshiftStatus"]) == Some("ENABLED"));
                }
            }
        } else {
            return warn_if_list_response(response, diagnostics);
        }
        true
    }

    /// Returns the parameter for zonal autoshift, if ARC lists this cluster or, where its name is unknown, only one.
    pub fn autoshift_setting(&self) -> Option<(String, String)> {
        let is_on = match self.cluster.as_ref().and_then(|it| it.name.as_ref()) {
            Some(name) => self.autoshift.get(name),
            None if self.autoshift.len() == 1 => self.autoshift.values().next(),
            None => None,
        };
        Some(("zonal_shift.autoshift".to_owned(), is_on?.to_string()))
    }

    /// Returns the IDs of the subnets that the cluster and its node groups use.
    pub fn subnets_in_use(&self) -> SortedSet<&String> {
        let from_cluster = self.cluster.iter().flat_map(|cluster| &cluster.subnets);
        from_cluster.chain(self.node_groups.values().flat_map(|group| &group.subnets)).collect()
    }

    /// Returns whether to assume that a node group is in private subnets, for a group without Node objects in the
    /// input. Returns true unless all of the group's subnets are known to be public. Private subnets are assumed
    /// because they are the usual design. Nodes in private subnets depend on NAT gateways.
    pub fn is_assumed_private(&self, group: &DescribedNodeGroup) -> bool {
        let is_public = |id: &String| self.subnets.get(id).is_some_and(|subnet| subnet.public);
        group.subnets.is_empty() || !group.subnets.iter().all(is_public)
    }

    fn import_cluster(&mut self, cluster: Object<'_>, diagnostics: &mut Diagnostics) {
        let described = read_cluster(cluster, diagnostics);
        if let Some(first) = self.cluster.as_ref().filter(|first| first.name != described.name) {
            let name = first.name.as_deref().unwrap_or("the first");
            let text = format!("this second cluster is ignored, and only {name} is simulated");
            let subject = described.name.unwrap_or_default();
            diagnostics.warn(DiagnosticKind::IgnoredInput, described.line, subject, text);
            return;
        }
        self.cluster = Some(described);
    }
}

/// Reads an entry of `aws eks list-insights`.
fn report_failed_insight(insight: Object<'_>, diagnostics: &mut Diagnostics) {
    let [name, version, category] =
        ["name", "kubernetesVersion", "category"].map(|key| insight.text(&[key]).unwrap_or("unknown"));
    if insight.text(&["insightStatus", "status"]) != Some("ERROR") {
        return;
    }
    let (line, text) = (insight.line(), format!("EKS reports an error in \"{name}\""));
    if !["UPGRADE_READINESS", "unknown"].contains(&category) {
        let text = format!("{text}, which is not simulated");
        return diagnostics.warn(DiagnosticKind::ReportedProblem, line, "cluster insight", text);
    }
    let words = name.split(|it: char| !it.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let object = Vec::from_iter(words).join("-").to_lowercase();
    let object = if object.is_empty() { "insight".to_owned() } else { object };
    let mut defect = Defect::new(
        DefectKind::BlockedUpgrade,
        object,
        Severity::Missed,
        format!("{text} for an upgrade to {version}"),
    );
    defect.reason = Defect::INSIGHT.to_owned();
    let since_version = version.strip_prefix("1.").and_then(|minor| minor.parse::<u8>().ok()).map_or(0, u32::from);
    diagnostics.defects.push(FoundDefect { line, defect, since_version });
}

/// Warns if a response comes from an `aws eks list-*` command, and suggests the matching `describe-*` command. Returns
/// whether it warned.
fn warn_if_list_response(response: Object<'_>, diagnostics: &mut Diagnostics) -> bool {
    let lists = [
        ("clusters", "describe-cluster --name"),
        ("nodegroups", "describe-nodegroup --cluster-name CLUSTER --nodegroup-name"),
        ("addons", "describe-addon --cluster-name CLUSTER --addon-name"),
        ("fargateProfileNames", "describe-fargate-profile --cluster-name CLUSTER --fargate-profile-name"),
    ];
    let found = lists.iter().find(|(key, _)| response.get(&[key]).is_some());
    if let Some((key, command)) = found {
        let text = format!("contains only names; for each of them, add the output of aws eks {command} NAME");
        diagnostics.warn(DiagnosticKind::MissingInput, response.line(), *key, text);
    }
    found.is_some()
}

fn read_cluster(cluster: Object<'_>, diagnostics: &mut Diagnostics) -> DescribedCluster {
    let text = |path: &[&str]| cluster.text(path).map(str::to_owned);
    // An ARN looks like `arn:aws:eks:eu-west-1:111122223333:cluster/shop`.
    let arn_region = cluster.text(&["arn"]).and_then(|arn| arn.split(':').nth(3)).map(str::to_owned);
    // An endpoint looks like `https://0123ABCD.gr7.eu-west-1.eks.amazonaws.com`.
    let endpoint_region = || cluster.text(&["endpoint"])?.split_once(".eks.")?.0.rsplit('.').next().map(str::to_owned);
    let access = |key| cluster.boolean(&["resourcesVpcConfig", key]);
    let is_on = |key| cluster.boolean(&[key, "enabled"]) == Some(true);
    DescribedCluster {
        line: cluster.line(),
        name: text(&["name"]),
        region: arn_region.filter(|region| !region.is_empty()).or_else(endpoint_region),
        version: text(&["version"]),
        public_and_private_access: (
            access("endpointPublicAccess").unwrap_or(true),
            access("endpointPrivateAccess").unwrap_or(false),
        ),
        public_cidrs: cluster.text_list(&["resourcesVpcConfig", "publicAccessCidrs"]),
        vpc: text(&["resourcesVpcConfig", "vpcId"]),
        subnets: cluster.text_list(&["resourcesVpcConfig", "subnetIds"]),
        cluster_security_group: text(&["resourcesVpcConfig", "clusterSecurityGroupId"]),
        additional_security_groups: cluster.text_list(&["resourcesVpcConfig", "securityGroupIds"]),
        is_new: cluster.boolean(&["isNew"]) == Some(true),
        is_ipv6: cluster.text(&["kubernetesNetworkConfig", "ipFamily"]) == Some("ipv6"),
        zonal_shift: is_on("zonalShiftConfig"),
        auto_mode: is_on("computeConfig"),
        model_parameters: control_plane_parameters(cluster, diagnostics),
        scoring_strategy: scoring_strategy_table(cluster, diagnostics),
    }
}

/// Returns the scenario's `scoring_strategy` table. If the cluster lists `resources`, their weights replace all default
/// weights, and an unlisted resource gets weight 0.
fn scoring_strategy_table(cluster: Object<'_>, diagnostics: &mut Diagnostics) -> Table {
    let (line, mut table) = (cluster.line(), Table::new(cluster.line()));
    let Some(config) = cluster.get(&["kubeSchedulerConfig", "nodeResourcesFit", "scoringStrategy"]) else {
        return table;
    };
    if let Some(name @ "MostAllocated") = config.enum_value(&["type"], STRATEGY_TYPES) {
        table.set_text("type", line, name);
    }
    let weight_of = |resource: Object<'_>| {
        Some((resource.text(&["name"])?.to_owned(), resource.unsigned_integer(&["weight"]).unwrap_or(1)))
    };
    let listed: Vec<(String, u64)> = config.items(&["resources"]).filter_map(weight_of).collect();
    for (name, _) in listed.iter().filter(|(name, _)| RESOURCE_WEIGHT_KEYS.iter().all(|(known, _)| known != name)) {
        let text = format!("{name} is ignored, because only CPU, memory and nvidia.com/gpu are scored");
        diagnostics.warn(DiagnosticKind::Approximation, line, "kubeSchedulerConfig", text);
    }
    let default = ScoringStrategy::default();
    let defaults = [default.cpu_weight, default.memory_weight, default.gpu_weight];
    for ((resource, key), default) in RESOURCE_WEIGHT_KEYS.into_iter().zip(defaults).filter(|_| !listed.is_empty()) {
        let weight = listed.iter().find(|(name, _)| name == resource).map_or(0, |(_, weight)| *weight);
        if weight != u64::from(default) {
            table.set_integer(key, line, weight);
        }
    }
    table
}

/// Returns the control plane settings that map to model parameters.
fn control_plane_parameters(cluster: Object<'_>, diagnostics: &mut Diagnostics) -> Vec<(String, String)> {
    let mut warn = |subject: &str, text: String| {
        diagnostics.warn(DiagnosticKind::Approximation, cluster.line(), subject, text);
    };
    if cluster.text(&["resourcesVpcConfig", "controlPlaneEgressMode"]) == Some("CUSTOMER_ROUTED") {
        let text =
            "CUSTOMER_ROUTED is not simulated, although the control plane then reaches webhooks through your routes";
        warn("controlPlaneEgressMode", text.to_owned());
    }
    let tier = cluster.text(&["controlPlaneScalingConfig", "tier"]).filter(|tier| *tier != "standard");
    let tier = tier.map(|tier| tier.strip_prefix("tier-").unwrap_or(tier));
    let support = cluster.text(&["upgradePolicy", "supportType"]).filter(|support| *support == "STANDARD");
    let controller = |name, key| cluster.get(&["kubeControllerManagerConfig", name, key]).and_then(|it| it.node.text());
    let given = [
        ("control_plane.tier", tier),
        ("control_plane.extended_support", support.map(|_| "false")),
        ("hpa.sync_period", controller("horizontalPodAutoscalerControllerConfig", "horizontalPodAutoscalerSyncPeriod")),
        ("controllers.terminated_pod_threshold", controller("podGcControllerConfig", "terminatedPodGcThreshold")),
    ];
    let mut parameters = Vec::new();
    for (path, value) in given.into_iter().filter_map(|(path, value)| Some((path, value?))) {
        match Parameters::default().set(path, value) {
            Ok(_) => parameters.push((path.to_owned(), value.to_owned())),
            // EKS adds values, such as tiers, that this version does not know.
            Err(_) => warn(path, format!("{} is not known, so the default is simulated instead", quoted(value))),
        }
    }
    parameters
}

fn read_node_group(group: Object<'_>, diagnostics: &mut Diagnostics) -> DescribedNodeGroup {
    let size = |key| group.unsigned_integer(&["scalingConfig", key]);
    let desired = size("desiredSize").or(size("minSize")).unwrap_or(2);
    // A Terraform plan may change the minimum or maximum size and leave the desired size outside the new range. Auto
    // Scaling then clamps the desired size.
    let desired = desired.min(size("maxSize").unwrap_or(desired)).max(size("minSize").unwrap_or(0));
    let update = |key| group.unsigned_integer(&["updateConfig", key]);
    let from_percentage =
        update("maxUnavailablePercentage").map(|percent| desired.saturating_mul(percent).div_ceil(100));
    if group.text(&["updateConfig", "updateStrategy"]) == Some("MINIMAL") {
        diagnostics.add_unmodelled_with_impact(
            Impact::Gap,
            "nodegroup.updateConfig.updateStrategy: MINIMAL",
            group.line(),
        );
    }
    let distribution = |key| group.unsigned_integer(&["instancesDistribution", key]);
    let max = if status::cannot_launch(group.node) { desired } else { size("maxSize").unwrap_or(desired) };
    let has_launch_template = ["id", "name"].iter().any(|key| group.text(&["launchTemplate", key]).is_some());
    DescribedNodeGroup {
        line: group.line(),
        min_desired_max: [size("minSize").unwrap_or(desired), desired, max],
        instance_types: group.text_list(&["instanceTypes"]),
        spot: group.text(&["capacityType"]) == Some("SPOT"),
        labels: group.text_map(&["labels"]).map(|(key, value)| (key.to_owned(), value)).collect(),
        taints: group.items(&["taints"]).filter_map(format_taint).collect(),
        subnets: group.text_list(&["subnets"]),
        auto_repair: group.boolean(&["nodeRepairConfig", "enabled"]) == Some(true),
        is_private: None,
        has_launch_template,
        may_associate_public_ip: group.boolean(&["mayAssociatePublicIp"]).unwrap_or(has_launch_template),
        is_managed: group.boolean(&["selfManaged"]) != Some(true),
        zones: group.text_list(&["availabilityZones"]),
        security_groups: group.text_list(&["securityGroups"]),
        on_demand_distribution: distribution("onDemandBaseCapacity")
            .zip(distribution("onDemandPercentageAboveBaseCapacity")),
        max_pods: group.unsigned_integer(&["maxPods"]),
        tags: group
            .get(&["autoScalingGroupTags"])
            .map(|tags| tags.text_map(&[]).map(|(key, value)| (key.to_owned(), value)).collect()),
        has_az_rebalance: !group.text_list(&["suspendedProcesses"]).iter().any(|process| process == "AZRebalance"),
        version: group.text(&["version"]).map(str::to_owned),
        ami_type: group.text(&["amiType"]).map(str::to_owned),
        disk_gib: group.unsigned_integer(&["diskSize"]),
        // EKS updates at most 100 nodes at a time.
        max_unavailable: update("maxUnavailable").or(from_percentage).map(|nodes| nodes.clamp(1, 100)),
    }
}

impl DescribedNodeGroup {
    /// Reads an entry of `aws autoscaling describe-auto-scaling-groups`. Its nodes show the rest of its settings.
    pub fn of_auto_scaling_group(group: Object<'_>, mut tags: Vec<(String, String)>) -> DescribedNodeGroup {
        let size = |key| group.unsigned_integer(&[key]).unwrap_or(0);
        let subnets = group.text(&["VPCZoneIdentifier"]).unwrap_or_default().split(',').map(str::trim);
        let max = if status::cannot_launch(group.node) {
            size("DesiredCapacity").min(size("MaxSize"))
        } else {
            size("MaxSize")
        };
        let mut suspended = group.items(&["SuspendedProcesses"]).map(|it| it.text(&["ProcessName"]));
        tags.retain(|(key, _)| key.starts_with("k8s.io/") || key.starts_with("kubernetes.io/"));
        DescribedNodeGroup {
            line: group.line(),
            min_desired_max: [size("MinSize"), size("DesiredCapacity"), max],
            subnets: subnets.filter(|id| !id.is_empty()).map(str::to_owned).collect(),
            zones: group.text_list(&["AvailabilityZones"]),
            has_launch_template: true,
            may_associate_public_ip: true,
            has_az_rebalance: !suspended.any(|process| process == Some("AZRebalance")),
            tags: Some(tags),
            ..DescribedNodeGroup::default()
        }
    }

    pub fn is_windows(&self) -> bool {
        self.ami_type.as_ref().is_some_and(|ami| ami.starts_with("WINDOWS_"))
    }

    /// Writes to `table` the node group settings that differ from their defaults and cannot be inferred from Node
    /// objects.
    pub fn write_settings(&self, eks: &EksResponses, table: &mut Table) {
        let line = self.line;
        if let Some((base, percent)) = self.on_demand_distribution {
            table.set_integer("on_demand_base", line, base).set_integer("on_demand_percent", line, percent);
        }
        match &self.tags {
            Some(tags) if tags.is_empty() => _ = table.set("tags", line, Node::Table(Vec::new())),
            Some(tags) => _ = table.set_text_map("tags", line, tags.clone()),
            None => {}
        }
        if !self.has_az_rebalance {
            table.set_flag("rebalance", line, false);
        }
        if self.auto_repair {
            table.set_flag("auto_repair", line, true);
        }
        if let Some(nodes) = self.max_unavailable.filter(|nodes| *nodes > 1) {
            table.set_integer("max_unavailable", line, nodes);
        }
        let from_cluster = eks.cluster.as_ref().and_then(|cluster| cluster.version.as_ref());
        if let Some(version) = self.version.as_ref().filter(|version| from_cluster != Some(version)) {
            table.set_text("version", line, version);
        }
        // The prefixes are `amiType` values from the EKS API reference (Nodegroup). A `CUSTOM` AMI is assumed to boot
        // like the default AMI.
        let families = [("AL2_", "AmazonLinux2"), ("BOTTLEROCKET_", "Bottlerocket"), ("WINDOWS_", "Windows")];
        let has_ami_prefix = |prefix: &str| self.ami_type.as_ref().is_some_and(|ami| ami.starts_with(prefix));
        if let Some((_, family)) = families.iter().find(|(prefix, _)| has_ami_prefix(prefix)) {
            table.set_text("ami_family", line, *family);
        }
        if let Some(gib) = self.disk_gib {
            table.set_integer("volume_gib", line, gib);
        }
    }
}
