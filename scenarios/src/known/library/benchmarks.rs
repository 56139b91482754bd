//! The built-in inputs of the `benchmark` and `availability` commands: benchmark scenarios, incident scenarios and
//! reference architectures. The scenarios can also be run individually, as in `ekssim run suite-1/zone-lost`.

mod cluster_overrides;
mod suite_2_overrides;
mod suites;

pub(crate) use cluster_overrides::ADD_ON_NAMESPACES;
pub use cluster_overrides::{applications, change_of, fitted};
pub use suite_2_overrides::node_upgrade_setting;
pub use suites::Suite;

use super::BuiltIn;
use std::sync::LazyLock;

/// The number of the default benchmark [`Suite`].
pub const SUITE: u32 = 1;

/// Embeds the named scenario files from `$folder` in the binary. The file `$shared` defines the cluster, and its text
/// is appended to the text of each scenario.
macro_rules! scenarios {
    ($prefix:literal in $folder:literal on $shared:literal: $($name:literal)*) => {
        LazyLock::new(|| vec![$(parse_built_in(
            concat!($prefix, "/", $name),
            concat!(include_str!(concat!("../../../", $folder, "/", $name, ".toml")), include_str!(concat!("../../../", $shared))),
        )),*])
    };
}

/// The scenarios of benchmark suite 1. Each scenario has one objective.
pub(super) static SUITE_1: LazyLock<Vec<BuiltIn>> = scenarios!("suite-1" in "suite/1" on "suite/1/cluster.toml":
    "zone-lost" "zone-lost-no-capacity" "two-zones-lost" "nodes-lost" "zone-grey" "nat-lost"
    "spike" "rollout" "people-outside" "allow-list" "api-server-lost" "upgrade"
);

/// The scenarios of benchmark suite 2. Each scenario has one objective, which is a target for end-user requests.
pub(super) static SUITE_2: LazyLock<Vec<BuiltIn>> = scenarios!("suite-2" in "suite/2" on "suite/2/shop.toml":
    "node-lost" "zone-lost" "two-zones-lost" "spot-wave" "node-upgrade"
    "peak-sold-out" "peak-nat-lost" "peak-allow-list"
);

/// The scenarios of benchmark suite 3. Each scenario has one objective, which is a Kubernetes scalability SLO.
pub(super) static SUITE_3: LazyLock<Vec<BuiltIn>> = scenarios!("suite-3" in "suite/3" on "suite/3/load.toml":
    "100-nodes" "1000-nodes" "1000-nodes-pod-starts" "1000-nodes-churn" "1000-nodes-lists" "5000-nodes"
);

/// The failure scenarios that `ekssim availability` simulates, and the scenario to which `ekssim audit` adds its incidents.
pub(super) static INCIDENT_SCENARIOS: LazyLock<Vec<BuiltIn>> = scenarios!("incidents" in "incidents" on "suite/1/cluster.toml":
    "none" "zone-lost" "zone-lost-no-capacity" "two-zones-lost" "zone-cut-off" "no-new-nodes" "node-lost" "audit"
);

/// The loads that benchmark suite 4 raises, and the clients with which it compares endpoint modes.
pub(super) static SUITE_4: LazyLock<Vec<BuiltIn>> = scenarios!("suite-4" in "suite/4" on "suite/4/cluster.toml":
    "pod-creation" "lists" "writes" "nodes" "endpoints"
);

/// The scenarios in which `ekssim headroom` raises the load, and those of `ekssim size` without a scenario.
pub(super) static GROWTH: LazyLock<Vec<BuiltIn>> = scenarios!("incidents" in "incidents" on "incidents/growth-cluster.toml": "growth" "step" "capacity" "capacity-with-launches" "capacity-in-ten-minutes");

/// Returns the `--set` arguments that give another scenario the faults and the timing of an incident scenario.
pub fn settings_of_incident(name: &str) -> Vec<String> {
    let text = INCIDENT_SCENARIOS.iter().find(|it| it.name == name).map_or("", |it| it.text);
    // Those files have one key on each line, and an empty line before each table.
    let mut tables = text.split("\n\n");
    let is_copied = |line: &&str| ["duration ", "warm_up ", "settled "].iter().any(|key| line.starts_with(key));
    let timing = tables.next().unwrap_or_default().lines().filter(is_copied).map(|line| line.replace([' ', '"'], ""));
    let faults = tables.filter_map(|table| table.strip_prefix("[[faults]]\n"));
    let faults = Vec::from_iter(faults.map(|keys| format!("{{ {} }}", Vec::from_iter(keys.lines()).join(", "))));
    timing.chain([format!("faults=[{}]", faults.join(", "))]).collect()
}

fn parse_built_in(name: &'static str, text: &'static str) -> BuiltIn {
    let quoted = |at: usize| text.split('"').nth(2 * at + 1).expect("the file begins with its title and its question");
    BuiltIn { name, title: quoted(0), question: quoted(1), text }
}

/// A reference architecture: a cluster and its network, in the scenario format.
#[derive(Clone, Copy, Debug)]
pub struct Architecture {
    /// The architecture's name.
    pub name: &'static str,
    /// A short description of the architecture.
    pub about: &'static str,
    /// The TOML source.
    pub text: &'static str,
}

/// The reference architectures of benchmark suite 1. [`Suite::second`] adds architectures with Spot Instances.
pub(crate) static ARCHITECTURES: &[Architecture] = &[
    Architecture {
        name: "two-zones",
        about: "Two zones, each with a NAT gateway",
        text: include_str!("../../../architectures/two-zones.toml"),
    },
    Architecture {
        name: "three-zones",
        about: "Three zones, each with a NAT gateway",
        text: include_str!("../../../architectures/three-zones.toml"),
    },
    Architecture {
        name: "single-nat",
        about: "Three zones with a single NAT gateway, the eksctl default",
        text: include_str!("../../../architectures/single-nat.toml"),
    },
    Architecture {
        name: "private",
        about: "A private cluster endpoint, with VPC endpoints for the services that nodes need",
        text: include_str!("../../../architectures/private.toml"),
    },
    Architecture {
        name: "karpenter",
        about: "Karpenter in addition to a small node group",
        text: include_str!("../../../architectures/karpenter.toml"),
    },
    Architecture {
        name: "auto-mode",
        about: "EKS Auto Mode manages the nodes",
        text: include_str!("../../../architectures/auto-mode.toml"),
    },
    Architecture {
        name: "fargate",
        about: "All pods on Fargate",
        text: include_str!("../../../architectures/fargate.toml"),
    },
];
