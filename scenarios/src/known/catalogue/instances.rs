//! EC2 instance types, from an embedded table.

use sim_eks::plan::Offering;
use sim_eks::quantity::{Price, Resources};
use std::sync::{LazyLock, Mutex, PoisonError};

/// The date on which the embedded table of instance types was compiled.
pub const SNAPSHOT: &str = "2026-11-20";

/// The table of instance types, with one line per type, sorted by name. The file's header lists the sources.
const INSTANCE_TYPE_TABLE: &str = include_str!("instances.txt");

static INSTANCE_TYPES: LazyLock<Vec<InstanceType>> = LazyLock::new(|| {
    let lines = INSTANCE_TYPE_TABLE.lines().filter(|line| !line.starts_with('#'));
    lines.map(|line| InstanceType::parse(line).expect("the embedded table is well-formed")).collect()
});

/// An EC2 instance type.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct InstanceType {
    /// The name in the EC2 API, such as `m5.large`.
    pub name: &'static str,
    /// Virtual CPUs.
    pub vcpu: u32,
    /// Memory in MiB.
    pub memory_mib: u64,
    /// Whether `vcpu` and `memory_mib` come from published data files. If false, they were inferred from the EC2 web
    /// pages.
    pub size_documented: bool,
    /// Network interfaces on the default network card.
    pub enis: u32,
    /// IPv4 addresses per network interface, including the primary address.
    pub ipv4_per_eni: u32,
    /// The EKS AMI's default `maxPods` when each pod has a secondary IP address.
    pub max_pods: u32,
    /// Whether the processor is ARM, or `None` if unknown.
    pub arm: Option<bool>,
    /// On-Demand price in us-east-1, Linux, shared tenancy, USD per hour.
    pub usd_per_hour_us_east_1: Option<f64>,
    /// On-Demand price in ap-northeast-2. For other Regions, use `super::on_demand`.
    pub usd_per_hour_ap_northeast_2: Option<f64>,
}

/// Looks up an instance type by its exact name. A newer generation than the table has is estimated from the same size
/// of an earlier one.
pub fn instance_type(name: &str) -> Option<&'static InstanceType> {
    /// The estimates so far. Few names can be estimated, so they may stay in memory.
    static ESTIMATES: Mutex<Vec<&InstanceType>> = Mutex::new(Vec::new());
    if let Ok(found) = INSTANCE_TYPES.binary_search_by(|candidate| candidate.name.cmp(name)) {
        return Some(&INSTANCE_TYPES[found]);
    }
    let mut estimates = ESTIMATES.lock().unwrap_or_else(PoisonError::into_inner);
    if !estimates.iter().any(|estimate| estimate.name == name) {
        let earlier = *predecessor_of_unknown_type(name)?;
        estimates.push(Box::leak(Box::new(InstanceType {
            name: name.to_owned().leak(),
            size_documented: false,
            ..earlier
        })));
    }
    estimates.iter().copied().find(|estimate| estimate.name == name)
}

/// Splits `r8gd.large` into `r`, 8, `gd` and `large`.
fn name_parts(name: &str) -> Option<(&str, u32, &str, &str)> {
    let (family, size) = name.split_once('.')?;
    let (category, rest) = family.split_at(family.find(|letter: char| letter.is_ascii_digit())?);
    let (generation, options) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len()));
    Some((category, generation.parse().ok().filter(|_| !generation.starts_with('0'))?, options, size))
}

/// Returns the type from which an unknown type is estimated: the newest one of its category, options and size. Returns
/// `None` for a known type, for an old generation, which is probably a typo, and for GPUs, whose number varies.
pub(crate) fn predecessor_of_unknown_type(name: &str) -> Option<&'static InstanceType> {
    const GENERATION_MAX: u32 = 12;
    let (category, generation, options, size) = name_parts(name)?;
    let relatives =
        || INSTANCE_TYPES.iter().filter_map(|it| Some((name_parts(it.name)?, it))).filter(|(it, _)| it.0 == category);
    let is_new = relatives().all(|(known, _)| known.1 < generation || known.1 == generation && known.2 != options);
    // The earlier generations of Intel types have no `i`.
    let is_same_kind = |known: &str| known == options || options == "i" && known.is_empty();
    let earlier = relatives().filter(|(known, it)| is_same_kind(known.2) && known.3 == size && it.gpus() == 0);
    earlier.max_by_key(|(known, _)| known.1).map(|(_, it)| it).filter(|_| is_new && generation <= GENERATION_MAX)
}

/// Returns all instance types, sorted by name.
pub fn instance_types() -> &'static [InstanceType] {
    &INSTANCE_TYPES
}

/// Returns the sorted names of all instance types.
pub(crate) fn instance_type_names() -> impl Iterator<Item = &'static str> {
    INSTANCE_TYPES.iter().map(|candidate| candidate.name)
}

/// What a kubelet keeps from its pods. `None` stands for the default of the EKS AMIs.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Reservations {
    pub kube_milli_cpu: Option<u64>,
    pub kube_memory_mib: Option<u64>,
    pub system_milli_cpu: u64,
    pub system_memory_mib: u64,
    pub eviction_memory_mib: Option<u64>,
}

/// Returns whether a script or a configuration has a setting that [`Reservations`] describes.
pub(crate) fn mentions_reservations(text: &str) -> bool {
    let names = ["systemReserved", "system-reserved", "kubeReserved", "kube-reserved", "evictionHard", "eviction-hard"];
    names.iter().any(|name| text.contains(name))
}

impl InstanceType {
    fn parse(line: &'static str) -> Option<Self> {
        let mut columns = line.split(' ');
        let name = columns.next()?;
        let vcpu = columns.next()?;
        Some(InstanceType {
            name,
            vcpu: vcpu.trim_start_matches('~').parse().ok()?,
            size_documented: !vcpu.starts_with('~'),
            memory_mib: columns.next()?.parse().ok()?,
            enis: columns.next()?.parse().ok()?,
            ipv4_per_eni: columns.next()?.parse().ok()?,
            max_pods: columns.next()?.parse().ok()?,
            arm: match columns.next()? {
                "a" => Some(true),
                "x" => Some(false),
                _ => None,
            },
            usd_per_hour_us_east_1: columns.next()?.parse().ok(),
            usd_per_hour_ap_northeast_2: columns.next()?.parse().ok(),
        })
    }

    /// Returns the hourly On-Demand price in us-east-1 and ap-northeast-2. [`super::price`] sets the price for a
    /// cluster's Region.
    pub(crate) fn usd_per_hour(&self) -> Price {
        Price::of_regions(&[
            ("us-east-1", self.usd_per_hour_us_east_1),
            ("ap-northeast-2", self.usd_per_hour_ap_northeast_2),
        ])
    }

    /// Converts this instance type to an [`Offering`] of a node group: the type with its purchase option, allocatable
    /// resources and price. Each node runs at most `max_pods` pods.
    pub(crate) fn offering(&self, max_pods: u32, spot: bool) -> Offering {
        Offering {
            instance_type: self.name.to_owned(),
            spot,
            allocatable: self.allocatable(self.max_pods),
            max_pods,
            gpus: self.gpus(),
            max_enis: self.enis,
            ipv4_per_eni: self.ipv4_per_eni,
            arm: self.arm == Some(true),
            usd_per_hour: self.usd_per_hour(),
            spot_share: None,
        }
    }

    /// Returns a node's allocatable resources. `max_pods` is the pod count from which kube-reserved is computed. The
    /// EKS AMIs use the instance type's default pod limit as that count, regardless of the kubelet's `maxPods`
    /// (awslabs/amazon-eks-ami, nodeadm/doc/examples).
    ///
    /// The allocatable memory is the instance's memory minus firmware and kernel overhead, kube-reserved (255 MiB + 11
    /// MiB per pod) and the hard eviction threshold (100 MiB). The reserved CPU is 6 % of the first core, 1 % of the
    /// second, 0.5 % of the third and fourth, and 0.25 % of all others, rounded down. Source: the kubelet configuration
    /// of the EKS AMIs (awslabs/amazon-eks-ami), documented.
    pub(crate) fn allocatable(&self, max_pods: u32) -> Resources {
        self.allocatable_for(max_pods, Reservations::default())
    }

    /// Returns the allocatable resources of a node whose kubelet has its own reservations.
    pub(crate) fn allocatable_with(&self, reserved: Reservations) -> Resources {
        self.allocatable_for(self.max_pods, reserved)
    }

    fn allocatable_for(&self, max_pods: u32, reserved: Reservations) -> Resources {
        let milli_cpu = u64::from(self.vcpu) * 1000;
        let cpu = [reserved.kube_milli_cpu.unwrap_or(reserved_milli_cpu(milli_cpu)), reserved.system_milli_cpu];
        let kube_memory = reserved.kube_memory_mib.unwrap_or(255 + 11 * u64::from(max_pods));
        let memory = [kube_memory, reserved.system_memory_mib, reserved.eviction_memory_mib.unwrap_or(100)];
        Resources {
            milli_cpu: cpu.into_iter().fold(milli_cpu, u64::saturating_sub),
            memory_mib: memory.into_iter().fold(self.memory_capacity_mib(), u64::saturating_sub),
        }
    }

    /// Returns the memory capacity that the kubelet reports, after firmware and kernel overhead.
    ///
    /// The formula is within 60 MiB of measurements on EKS for nine instance types with 8 to 512 GiB
    /// (2i2c-org/infrastructure, instance_capacities.yaml). Smaller types have less overhead: 135 MiB of 2 GiB
    /// (bottlerocket-os/bottlerocket issue 4472, measured on Amazon Linux 2023), and 245 MiB of 4 GiB.
    fn memory_capacity_mib(&self) -> u64 {
        self.memory_mib.saturating_sub((self.memory_mib * 66 / 1000).min(307 + self.memory_mib * 26 / 1000))
    }

    /// Returns the number of GPUs that the NVIDIA device plugin reports. Source: aws/karpenter-provider-aws
    /// reference/instance-types.md.
    fn gpus(&self) -> u32 {
        let (family, size) = self.name.split_once('.').unwrap_or((self.name, ""));
        match (family, size) {
            ("g4dn", "metal") | ("g5" | "g6" | "g6e" | "g7" | "g7e", "48xlarge") => 8,
            ("g4dn" | "g5" | "g6" | "g6e", "12xlarge") | ("g5" | "g6" | "g6e" | "g7" | "g7e", "24xlarge") => 4,
            ("g7" | "g7e", "12xlarge") | ("g5g", "16xlarge" | "metal") => 2,
            ("g4dn" | "g5" | "g5g" | "g6" | "g6e" | "g7" | "g7e" | "gr6", _) | ("p5", "4xlarge") => 1,
            ("p3dn" | "p4d" | "p4de" | "p5" | "p5e" | "p5en" | "p6-b200" | "p6-b300", _) => 8,
            _ => 0,
        }
    }
}

/// Returns the CPU that is reserved for the kubelet and the system, in millicores.
fn reserved_milli_cpu(milli_cpu: u64) -> u64 {
    // Each tier is `(from, to, basis_points)`: of the millicores between `from` and `to`, `basis_points` / 10,000 are
    // reserved.
    let tiers = [(0, 1000, 600), (1000, 2000, 100), (2000, 4000, 50), (4000, u64::MAX, 25)];
    tiers.iter().map(|&(from, to, basis_points)| milli_cpu.min(to).saturating_sub(from) * basis_points / 10_000).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_instance_type_is_found_by_name() {
        assert_eq!(INSTANCE_TYPES.len(), 1391);
        assert!(INSTANCE_TYPES.windows(2).all(|pair| pair[0].name < pair[1].name), "binary search needs the order");
        assert!(INSTANCE_TYPES.iter().all(|each| instance_type(each.name) == Some(each) && each.max_pods > 0));
        assert_eq!(instance_type("m5.larg"), None);
        assert!(INSTANCE_TYPE_TABLE.len() < 80_000);
    }

    #[test]
    fn max_pods_matches_the_vpc_cni_formula() {
        // The formula of aws/amazon-vpc-cni-k8s allows one pod per secondary IP address, plus two host-network pods.
        for each in instance_types().iter().filter(|each| each.size_documented) {
            assert_eq!(each.max_pods, each.enis * (each.ipv4_per_eni - 1) + 2, "{}", each.name);
        }
    }

    #[test]
    fn offering_has_the_vcpu_count_of_its_instance_type() {
        assert!(instance_types().iter().all(|each| each.offering(110, false).vcpu() == u64::from(each.vcpu)));
    }

    #[test]
    fn memory_capacity_matches_measurements() {
        // Lowest and highest capacity on EKS, in GiB (2i2c-org/infrastructure, instance_capacities.yaml).
        let measured = [
            ("t3.small", 1.868, 1.869),
            ("t3.medium", 3.760, 3.761),
            ("m5.large", 7.461, 7.473),
            ("m5.xlarge", 15.172, 15.344),
            ("g4dn.xlarge", 15.324, 15.333),
            ("r5.xlarge", 30.886, 30.907),
            ("r5.2xlarge", 62.011, 62.011),
            ("r5.4xlarge", 124.353, 124.364),
            ("r5.16xlarge", 498.372, 498.372),
        ];
        for (name, lowest, highest) in measured {
            let capacity_gib = instance_type(name).expect("in the table").memory_capacity_mib() as f64 / 1024.0;
            assert!((lowest - 0.06..=highest + 0.06).contains(&capacity_gib), "{name}: {capacity_gib}");
        }
    }

    #[test]
    fn gpu_instances_report_their_gpu_count() {
        let gpus = |name| instance_type(name).expect("in the table").gpus();
        assert_eq!([gpus("g4dn.xlarge"), gpus("g5.12xlarge"), gpus("p4d.24xlarge"), gpus("m5.large")], [1, 4, 8, 0]);
    }

    #[test]
    fn allocatable_resources_and_prices_match_eks() {
        let large = instance_type("m5.large").expect("in the table");
        assert_eq!((large.vcpu, large.memory_mib, large.max_pods), (2, 8192, 29));
        assert_eq!(large.allocatable(29), Resources { milli_cpu: 1930, memory_mib: 6_999 });
        let small = instance_type("t3.small").expect("in the table");
        assert_eq!(small.offering(11, false).allocatable.memory_mib, 1_437, "1,471,796 KiB on Amazon Linux 2023");
        assert_eq!(small.offering(110, false).allocatable.memory_mib, 1_437, "independent of the kubelet's maxPods");
        assert_eq!(large.usd_per_hour().known("us-east-1"), Some(0.096));
        assert_eq!(large.usd_per_hour().known("ap-northeast-2"), Some(0.118));
        assert_eq!(large.usd_per_hour().known("eu-north-1"), None);
        let huge = instance_type("c5.9xlarge").expect("in the table");
        assert_eq!(huge.allocatable(huge.max_pods).milli_cpu, 36_000 - 60 - 10 - 10 - 80);
    }
}
