//! The benchmark suites. A released suite never changes, because results must stay comparable across releases.

use super::{ARCHITECTURES, Architecture, BuiltIn, SUITE_1, SUITE_2, SUITE_3};

/// A benchmark suite: a fixed list of scenarios, and the reference architectures on which the scenarios run by default.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Suite {
    /// The suite's number, as passed to `--suite`.
    pub number: u32,
    /// What the suite measures.
    pub title: &'static str,
    /// The suite's scenarios. Each scenario has one objective.
    pub questions: &'static [BuiltIn],
    /// The suite's reference architectures.
    pub architectures: Vec<&'static Architecture>,
    /// The legend that explains the values in the benchmark's result table. It is printed with the table.
    pub legend: &'static str,
}

/// The reference architectures that suite 2 adds.
static SPOT_ARCHITECTURES: [Architecture; 2] = [
    Architecture {
        name: "spot",
        about: "A managed node group of Spot Instances of one type",
        text: include_str!("../../../../architectures/spot.toml"),
    },
    Architecture {
        name: "karpenter-spot",
        about: "Karpenter launches Spot Instances, and On-Demand Instances when there are none",
        text: include_str!("../../../../architectures/karpenter-spot.toml"),
    },
];

/// The reference architectures of suite 3.
static TIER_ARCHITECTURES: [Architecture; 5] = [
    Architecture {
        name: "standard",
        about: "A standard control plane with a public endpoint",
        text: include_str!("../../../../architectures/standard.toml"),
    },
    Architecture {
        name: "standard-private",
        about: "A standard control plane with a private endpoint",
        text: include_str!("../../../../architectures/standard-private.toml"),
    },
    Architecture {
        name: "xl",
        about: "The provisioned tier XL with a private endpoint",
        text: include_str!("../../../../architectures/xl.toml"),
    },
    Architecture {
        name: "2xl",
        about: "The provisioned tier 2XL with a private endpoint",
        text: include_str!("../../../../architectures/2xl.toml"),
    },
    Architecture {
        name: "4xl",
        about: "The provisioned tier 4XL with a private endpoint",
        text: include_str!("../../../../architectures/4xl.toml"),
    },
];

impl Suite {
    /// Returns suite 1, whose objectives are about pod recovery and Kubernetes API availability.
    pub fn first() -> Suite {
        Suite {
            number: 1,
            title: "Recovery from failures",
            questions: &SUITE_1,
            architectures: ARCHITECTURES.iter().collect(),
            legend: "times are recovery times, percentages are availability",
        }
    }

    /// Returns suite 2, whose objectives are about end-user requests. It adds architectures with Spot Instances.
    pub fn second() -> Suite {
        Suite {
            number: 2,
            title: "Requests in incidents",
            questions: &SUITE_2,
            architectures: ARCHITECTURES.iter().chain(&SPOT_ARCHITECTURES).collect(),
            legend: "percentages are success rates, counts are failed requests",
        }
    }

    /// Returns suite 3, which loads the control plane of each tier, and judges it by the Kubernetes scalability SLOs.
    pub fn third() -> Suite {
        Suite {
            number: 3,
            title: "Scalability SLOs",
            questions: &SUITE_3,
            architectures: TIER_ARCHITECTURES.iter().collect(),
            legend: "times are 99th percentiles of API writes, API lists or pod startup",
        }
    }

    /// Returns the target of the scenario's fault, such as `Spot Instances`, if the cluster has no such target. The
    /// scenario then runs without its fault.
    pub fn missing_fault_target(scenario: &str, plan: &sim_eks::Plan) -> Option<&'static str> {
        super::suite_2_overrides::missing_fault_target(scenario, plan)
    }

    /// Returns the suite with this number, if there is one.
    pub fn numbered(number: u32) -> Option<Suite> {
        [Suite::first(), Suite::second(), Suite::third()].into_iter().find(|suite| suite.number == number)
    }
}
