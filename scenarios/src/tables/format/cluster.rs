//! The keys of `[cluster]`, with its node groups, its Fargate profiles and CoreDNS.

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::{Count, Flag, Tables, Text, TextMap, Texts};
use super::{COUNT_MAX, Key, TableSchema, ValueType, cpu, key, node_autoscaling};

pub(crate) const DEFAULT_REGION: &str = "eu-west-1";

pub(super) static CLUSTER: TableSchema = TableSchema {
    description: "The EKS cluster.",
    keys: &[
        key("name", Text, Default("cluster"), "The cluster name."),
        key("region", Text, Default(DEFAULT_REGION), "The AWS Region."),
        key("version", Text, Default("1.35"), "The Kubernetes version."),
        key(
            "zones",
            ValueType::Zones,
            Derived("the first three zones of the Region"),
            "The Availability Zones of the cluster's subnets, as letters or as names such as eu-west-1a. A number selects the first zones of the Region. With --set, the cluster's present zones come first.",
        ),
        key(
            "zonal_shift",
            Flag,
            Default("false"),
            "Whether zonal shift is enabled, so that AWS shifts the cluster away from an impaired zone.",
        ),
        key(
            "control_plane_zones",
            Texts,
            Derived("the Region's next zones"),
            "The zones that complete the control plane's three if the cluster has fewer.",
        ),
        key("node_groups", Tables(&NODE_GROUP), Derived("none"), "The node groups."),
        key(
            "fargate_profiles",
            Tables(&FARGATE_PROFILE),
            Derived("none"),
            "The Fargate profiles, which select the pods that run on Fargate.",
        ),
        key(
            "coredns",
            ValueType::Table(&COREDNS),
            Derived("the add-on's defaults"),
            "The configuration of the CoreDNS add-on.",
        ),
    ],
};

pub(crate) static NODE_GROUP: TableSchema = TableSchema {
    description: "A node group, backed by an Auto Scaling group.",
    keys: keys![NODE_GROUP_KEYS, node_autoscaling::NODE_GROUP_KEYS],
};

const NODE_GROUP_KEYS: &[Key] = &[
    key("name", Text, Required, "The name, unique in the cluster."),
    key("instance_type", Text, Default("m5.large"), "The EC2 instance type."),
    key(
        "instance_types",
        Texts,
        Derived("only instance_type"),
        "Several instance types instead of instance_type. If EC2 has no capacity for one, the group tries the next.",
    ),
    key("min", Count(0, COUNT_MAX), Derived("same as desired"), "The minimum number of nodes."),
    key("desired", Count(0, COUNT_MAX), Required, "The number of nodes at the start of the run."),
    key("max", Count(0, COUNT_MAX), Derived("same as desired"), "The maximum number of nodes."),
    key(
        "max_assumed",
        Flag,
        Default("false"),
        "Whether the maximum is unknown. Unless max is set, a miss that a higher one could prevent then gives OPEN.",
    ),
    key("zones", Texts, Derived("all zones of the cluster"), "The Availability Zones in which it launches nodes."),
    key("labels", TextMap, Derived("none"), "The node labels."),
    key("taints", Texts, Derived("none"), "The node taints, in kubectl syntax: \"key=value:NoSchedule\"."),
    key(
        "gpus",
        Count(0, 64),
        Derived("the GPUs of the instance type"),
        "The GPUs per node that the device plugin advertises as nvidia.com/gpu.",
    ),
    key(
        "allocatable",
        TextMap,
        Derived("the instance type's capacity minus what the EKS AMI reserves"),
        "Overrides some or all allocatable resources, by instance type: { \"m5.large\" = \"cpu=1930m,memory=6900Mi,pods=29\" }.",
    ),
    key("spot", Flag, Default("false"), "Whether the nodes are Spot Instances."),
    key(
        "on_demand_base",
        Count(0, COUNT_MAX),
        Default("0"),
        "The number of On-Demand nodes before on_demand_percent applies.",
    ),
    key(
        "on_demand_percent",
        Count(0, 100),
        Default("100"),
        "The percentage of On-Demand nodes above on_demand_base. The others are Spot Instances.",
    ),
    key("managed", Flag, Default("true"), "Whether this is an EKS managed node group."),
    key(
        "auto_repair",
        Flag,
        Default("false"),
        "Node auto repair: whether EKS replaces a managed node that stays NotReady for 30 minutes, or has not joined by then.",
    ),
    key(
        "rebalance",
        Flag,
        Default("true"),
        "Whether the Auto Scaling group rebalances across zones. Set it to false if AZRebalance is suspended.",
    ),
    key("version", Text, Derived("the cluster's version"), "The kubelet version, if it is older than the cluster's."),
    key(
        "ami_family",
        ValueType::OneOf(&["AmazonLinux2023", "AmazonLinux2", "Bottlerocket", "Ubuntu", "Windows"]),
        Default("AmazonLinux2023"),
        "The AMI family of the nodes.",
    ),
    cpu::CPU_CREDITS,
    cpu::NETWORK_MBPS,
    key(
        "volume_gib",
        Count(1, 65_536),
        Derived("parameter cost.volume_gib"),
        "The size of a node's root volume in GiB.",
    ),
    key(
        "max_unavailable",
        Count(1, 100),
        Default("1"),
        "The number of nodes that a node group update replaces at a time.",
    ),
    key("private", Flag, Default("false"), "Whether the nodes are in private subnets."),
    key(
        "security_groups",
        Texts,
        Derived("the groups that eksctl creates"),
        "The security groups of the nodes. They replace the groups that eksctl creates.",
    ),
    key(
        "attached_security_groups",
        Texts,
        Derived("none"),
        "Security groups in addition to those that eksctl creates.",
    ),
    key("shared_security_group", Flag, Default("true"), "Whether self-managed nodes are in the shared security group."),
    key("local_security_group", Flag, Default("true"), "Whether self-managed nodes get a group of their own."),
    key("ssh_from", Texts, Derived("none"), "The CIDR blocks and security groups that may use SSH."),
    key("cheapest_spot_first", Flag, Default("false"), "Whether Spot types are tried by price instead of in order."),
];

static COREDNS: TableSchema = TableSchema {
    description: "The configuration of the CoreDNS add-on. A Deployment named kube-system/coredns replaces it.",
    keys: &[
        key("replicas", Count(0, COUNT_MAX), Default("2"), "The number of pods."),
        key("min_replicas", Count(1, COUNT_MAX), Default("2"), "The minimum number of pods with autoscaling."),
        key(
            "max_replicas",
            Count(1, COUNT_MAX),
            Derived("no autoscaling"),
            "The maximum number of pods with autoscaling, which runs one for 16 nodes or 256 cores, also of a Deployment named kube-system/coredns.",
        ),
        key(
            "tolerations",
            Texts,
            Derived("those of the add-on"),
            "The taints that the pods tolerate, as key=value:effect.",
        ),
        key("node_selector", ValueType::TextMap, Derived("any node"), "The labels that a node must have."),
    ],
};

static FARGATE_PROFILE: TableSchema = TableSchema {
    description: "A Fargate profile. Each pod that it selects runs on its own Fargate node.",
    keys: &[
        key("name", Text, Required, "The name, unique in the cluster."),
        key("selectors", Tables(&FARGATE_SELECTOR), Required, "One to five selectors. A pod must match at least one."),
        key(
            "zones",
            Texts,
            Derived("all zones of the cluster"),
            "The Availability Zones of the profile's private subnets.",
        ),
    ],
};

static FARGATE_SELECTOR: TableSchema = TableSchema {
    description: "A pod selector of a Fargate profile.",
    keys: &[
        key(
            "namespace",
            Text,
            Required,
            "The pod's namespace. \"*\" matches any characters and \"?\" matches one character.",
        ),
        key("labels", TextMap, Derived("any"), "The labels that a pod must all have."),
    ],
};
