//! The parameter values of each provisioned control plane tier.
//!
//! The tiers, their service levels and their API Priority and Fairness seats are documented in
//! awsdocs/amazon-eks-user-guide, `eks-provisioned-control-plane-introduction`. The seats per API server, the client
//! rate limits and the prices were measured in devfloor9/engineering-playbook. The number of API servers is the
//! cluster's seats divided by the seats per server. The core counts are estimates, accurate to a factor of two, and
//! each core is assumed to have 4 GiB of memory.
//!
//! The tier fees are 1.65, 3.40, 6.90 and 13.90 USD per hour. They are charged in addition to the cluster fee of 0.10
//! USD per hour, or 0.60 USD in extended support (aws/agent-toolkit-for-aws, eks-control-plane.md). The prices in this
//! file include the cluster fee of 0.10 USD.

use crate::parameters::Parameters;
use crate::quantity::Tier;

/// Pairs of a parameter path and its value, as a user would write them.
type ParameterOverrides = &'static [(&'static str, &'static str)];

/// Returns the parameter values that a tier overrides.
pub(crate) fn tier_settings(tier: Tier) -> ParameterOverrides {
    match tier {
        Tier::Standard => &[],
        Tier::Xl => &[
            ("etcd.quota_gb", "16"),
            ("api_server.count", "2"),
            ("api_server.cores", "8"),
            ("api_server.memory_gib", "32"),
            ("flow_control.seats", "850"),
            ("scheduler.qps", "167"),
            ("scheduler.burst", "167"),
            ("controllers.qps", "180"),
            ("controllers.burst", "180"),
            ("control_plane.usd_per_hour", "1.75"),
        ],
        Tier::Xl2 => &[
            ("etcd.quota_gb", "16"),
            ("api_server.count", "2"),
            ("api_server.cores", "16"),
            ("api_server.memory_gib", "64"),
            ("flow_control.seats", "1700"),
            ("scheduler.qps", "283"),
            ("scheduler.burst", "283"),
            ("controllers.qps", "340"),
            ("controllers.burst", "340"),
            ("control_plane.usd_per_hour", "3.5"),
        ],
        Tier::Xl4 => &[
            ("etcd.quota_gb", "16"),
            ("api_server.count", "3"),
            ("api_server.cores", "32"),
            ("api_server.memory_gib", "128"),
            ("flow_control.seats", "2267"),
            ("scheduler.qps", "400"),
            ("scheduler.burst", "400"),
            ("controllers.qps", "500"),
            ("controllers.burst", "500"),
            ("control_plane.usd_per_hour", "7.0"),
        ],
        Tier::Xl8 => &[
            ("etcd.quota_gb", "16"),
            ("api_server.count", "6"),
            ("api_server.cores", "32"),
            ("api_server.memory_gib", "128"),
            ("flow_control.seats", "2267"),
            ("scheduler.qps", "400"),
            ("scheduler.burst", "400"),
            ("controllers.qps", "500"),
            ("controllers.burst", "500"),
            ("control_plane.usd_per_hour", "14.0"),
        ],
    }
}

/// Like `tier_settings`, for the Kubernetes version `1.minor`. From 1.34, the tiers have 2,000, 4,000, 8,000 and 16,000
/// seats in total, instead of 1,700, 3,400, 6,800 and 13,600, and 4XL and 8XL have 24 GB of etcd instead of 16.
pub fn tier_settings_in(tier: Tier, minor: u32) -> impl Iterator<Item = (&'static str, &'static str)> {
    let seats = match tier {
        Tier::Standard | Tier::Xl => "1000",
        Tier::Xl2 => "2000",
        Tier::Xl4 | Tier::Xl8 => "2667",
    };
    let in_version = move |&(path, value)| match path {
        "flow_control.seats" if minor >= 34 => (path, seats),
        "etcd.quota_gb" if minor >= 34 && tier >= Tier::Xl4 => (path, "24"),
        _ => (path, value),
    };
    tier_settings(tier).iter().map(in_version)
}

impl Parameters {
    /// Returns a label such as `tier xl`. Reports show this label as the origin of each parameter value that the tier
    /// sets.
    pub fn tier_origin(tier: Tier) -> String {
        format!("tier {tier}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn largest_tiers_have_a_larger_database_from_1_34() {
        let quota = |tier, minor| tier_settings_in(tier, minor).find(|(path, _)| *path == "etcd.quota_gb").unwrap().1;
        assert_eq!([Tier::Xl2, Tier::Xl4, Tier::Xl8].map(|tier| quota(tier, 34)), ["16", "24", "24"]);
        assert_eq!(quota(Tier::Xl4, 33), "16");
    }

    #[test]
    fn tier_settings_are_valid_and_match_documented_seat_totals() {
        let totals =
            [(Tier::Xl, 1700, 2000), (Tier::Xl2, 3400, 4000), (Tier::Xl4, 6800, 8000), (Tier::Xl8, 13600, 16000)];
        for (tier, minor, seats) in totals.into_iter().flat_map(|(tier, old, new)| [(tier, 33, old), (tier, 34, new)]) {
            let mut parameters = Parameters::default();
            for (path, value) in tier_settings_in(tier, minor) {
                parameters.set(path, value).expect("a tier sets only valid values");
            }
            let total = parameters.api_server.count * parameters.flow_control.seats;
            assert!(total.abs_diff(seats) <= 2, "{tier}: {total}");
        }
    }
}
