//! The limits that AWS and Kubernetes set for a cluster, with their defaults and sources.
//!
//! EC2's vCPU quotas are not here, because their defaults say nothing about an account that is in use.

use sim_eks::Model;

const BEST_PRACTICES: &str =
    "https://github.com/aws/aws-eks-best-practices/blob/HEAD/latest/bpg/scalability/quotas.adoc";
const ALB_QUOTAS: &str =
    "https://docs.aws.amazon.com/elasticloadbalancing/latest/application/load-balancer-limits.html";
const NLB_QUOTAS: &str = "https://docs.aws.amazon.com/elasticloadbalancing/latest/network/load-balancer-limits.html";
const EKS_QUOTAS: &str = "https://docs.aws.amazon.com/eks/latest/userguide/service-quotas.html";
const FARGATE_QUOTAS: &str = "https://docs.aws.amazon.com/general/latest/gr/ecs-service.html#service-quotas-fargate";
const THRESHOLDS: &str =
    "https://github.com/kubernetes/community/blob/HEAD/sig-scalability/configs-and-limits/thresholds.md";

const ELB: &str = "elasticloadbalancing";
const NOT_REGISTERED: &str = "new targets are not registered";
const NO_ADDRESSES: &str = "new nodes and pods get no address";
const UNTESTED: &str = "beyond what Kubernetes tests";

/// The prefix length of the largest subnet. Source: <https://docs.aws.amazon.com/vpc/latest/userguide/subnet-sizing.html>.
pub const LARGEST_SUBNET_PREFIX: u8 = 16;

/// One row of the table.
#[derive(Debug, PartialEq, Eq)]
pub struct PlatformLimit {
    /// The key in the scenario's `quotas`, and the `kind` in `result.json`.
    pub key: &'static str,
    /// What is counted.
    pub unit: &'static str,
    /// The value in a new account; `None` if it differs between accounts.
    pub default: Option<u64>,
    /// The highest value that AWS grants, if it publishes one.
    pub highest: Option<u64>,
    /// The `ServiceCode`, `QuotaCode` and `QuotaName` in Service Quotas; `None` for a threshold of Kubernetes.
    pub quota: Option<[&'static str; 3]>,
    /// What happens beyond it.
    pub effect: &'static str,
    /// The address of the page that states it.
    pub source: &'static str,
}

macro_rules! platform_limits {
    ($($name:ident: $key:literal, $unit:literal, $default:expr, $highest:expr, $quota:expr, $effect:expr, $source:expr;)*) => {
        impl PlatformLimit {
            $(#[doc = concat!("The limit `", $key, "`.")]
            pub const $name: &'static PlatformLimit = &PlatformLimit {
                key: $key, unit: $unit, default: $default, highest: $highest, quota: $quota, effect: $effect, source: $source,
            };)*
            /// All rows.
            pub const ALL: &'static [&'static PlatformLimit] = &[$(PlatformLimit::$name),*];
        }
    };
}

platform_limits! {
    ALB_TARGETS: "alb-targets", "targets", Some(1_000), None,
        Some([ELB, "L-7E6692B2", "Targets per Application Load Balancer"]), NOT_REGISTERED, ALB_QUOTAS;
    ALB_TARGET_GROUPS: "alb-target-groups", "target groups", Some(100), Some(100),
        Some([ELB, "L-822D1B1B", "Target Groups per Application Load Balancer"]), "further routes are not created", ALB_QUOTAS;
    ALB_RULES: "alb-rules", "rules", Some(100), None,
        Some([ELB, "L-7EED9B64", "Rules per Application Load Balancer"]), "further routes are not created", ALB_QUOTAS;
    TARGET_GROUP_TARGETS: "target-group-targets", "targets in a group", Some(1_000), None,
        Some([ELB, "L-A0D0B863", "Targets per Target Group per Region"]), NOT_REGISTERED, ALB_QUOTAS;
    NLB_TARGETS: "nlb-targets", "targets", Some(3_000), None,
        Some([ELB, "L-EEF1AD04", "Targets per Network Load Balancer"]), NOT_REGISTERED, NLB_QUOTAS;
    NLB_ZONE_TARGETS: "nlb-zone-targets", "targets in a zone", Some(500), None,
        Some([ELB, "L-B211E961", "Targets per Availability Zone per Network Load Balancer"]), NOT_REGISTERED, NLB_QUOTAS;
    GROUP_NODES: "managed-group-nodes", "nodes", Some(450), None,
        Some(["eks", "L-BD136A63", "Nodes per managed node group"]), "EKS refuses the size", EKS_QUOTAS;
    GROUPS: "managed-groups", "managed node groups", Some(30), None,
        Some(["eks", "L-6D54EA21", "Managed node groups per cluster"]), "EKS refuses the group", EKS_QUOTAS;
    INTERFACES: "network-interfaces", "network interfaces in a zone", Some(5_000), None,
        Some(["vpc", "L-DF5E4CA3", "Network interfaces per Region"]), NO_ADDRESSES, BEST_PRACTICES;
    ADDRESS_USAGE: "network-address-usage", "units of address usage", Some(64_000), Some(256_000),
        Some(["vpc", "L-BB24F6E5", "Network Address Usage"]), NO_ADDRESSES, BEST_PRACTICES;
    VOLUME_STORAGE: "gp3-storage", "TiB of gp3", Some(50), None,
        Some(["ebs", "L-7A658B76", "Storage for General Purpose SSD (gp3) volumes, in TiB"]),
        "no node or volume is created", BEST_PRACTICES;
    FARGATE_VCPUS: "fargate-vcpus", "vCPUs", None, None,
        Some(["fargate", "L-3032A538", "Fargate On-Demand vCPU resource count"]), "pods stay Pending", FARGATE_QUOTAS;
    NODES: "cluster-nodes", "nodes", Some(5_000), None, None, UNTESTED, THRESHOLDS;
    PODS: "cluster-pods", "pods", Some(150_000), None, None, UNTESTED, THRESHOLDS;
    SERVICES: "cluster-services", "Services", Some(10_000), None, None, UNTESTED, THRESHOLDS;
}

impl PlatformLimit {
    /// Returns the account's own value, if the input has it.
    pub fn stated(&self, model: &Model) -> Option<u64> {
        model.objects.measured.quotas.get(self.key).copied()
    }

    /// Returns whether it counts the routes of a load balancer, to which more load adds none.
    pub fn counts_routes(&self) -> bool {
        [Self::ALB_TARGET_GROUPS, Self::ALB_RULES].contains(&self)
    }

    /// Returns whether AWS never raises it.
    pub fn is_fixed(&self) -> bool {
        self.default.is_some() && self.default == self.highest
    }

    /// Returns the account's own value, or else the default.
    pub fn value(&self, model: &Model) -> Option<u64> {
        self.stated(model).or(self.default)
    }
}

/// Returns the command that prints the account's quotas of one AWS service.
pub fn quota_command(service: &str, model: &Model) -> String {
    format!("aws service-quotas list-service-quotas --service-code {service} --region {}", model.cluster.region)
}
