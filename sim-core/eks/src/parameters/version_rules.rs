//! Behaviour that depends on the Kubernetes version.

/// A behaviour that was introduced in a specific Kubernetes version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VersionRule {
    /// The path of the parameter that overrides the behaviour.
    pub path: &'static str,
    /// The first Kubernetes minor version with the behaviour, such as 34 for 1.34.
    pub since: u32,
    /// A description of the behaviour in earlier versions.
    pub before: &'static str,
}

/// All version rules, newest first.
pub(crate) const VERSION_RULES: &[VersionRule] = &[
    VersionRule {
        path: "cluster_autoscaler.skips_refused",
        since: 36,
        before: "the Cluster Autoscaler keeps waiting for failed launches in a group at its minimum size",
    },
    VersionRule {
        path: "cluster_autoscaler.frequent_loops",
        since: 35,
        before: "the Cluster Autoscaler scans at fixed intervals only",
    },
    VersionRule { path: "informer.streams", since: 35, before: "informers start with a LIST" },
    VersionRule {
        path: "flow_control.list_seats_by_bytes",
        since: 34,
        before: "the seats of a LIST depend on its number of objects instead of its size",
    },
    VersionRule {
        path: "node_group.graceful_shutdown",
        since: 34,
        before: "terminated instances do not wait for their pods to stop",
    },
    VersionRule {
        path: "node_lifecycle.taints_at_once",
        since: 34,
        before: "a failed node is tainted five seconds after it is marked NotReady",
    },
    VersionRule {
        path: "scheduler.pops_backoff",
        since: 33,
        before: "an idle scheduler leaves pods in the backoff queue",
    },
    VersionRule {
        path: "node_lifecycle.grace_period",
        since: 32,
        before: "a node without heartbeats is marked NotReady after 40 s instead of 50 s",
    },
    VersionRule {
        path: "watch_cache.refuses_until_filled",
        since: 31,
        before: "a newly started API server serves LIST requests before its watch cache is initialized",
    },
];

impl VersionRule {
    /// Returns the rules for the behaviours that Kubernetes 1.`minor` does not have yet.
    pub fn missing_in(minor: u32) -> impl Iterator<Item = &'static VersionRule> {
        VERSION_RULES.iter().filter(move |rule| rule.since > minor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::{DECLARATIONS, declaration};

    #[test]
    fn every_version_dependent_parameter_has_a_rule() {
        let by_version = DECLARATIONS.iter().filter(|declared| declared.kind == "auto or flag").map(|it| it.path);
        let mut expected: Vec<&str> = by_version.chain(["node_lifecycle.grace_period"]).collect();
        let mut found: Vec<&str> = VERSION_RULES.iter().map(|rule| rule.path).collect();
        expected.sort_unstable();
        found.sort_unstable();
        assert_eq!(found, expected);
    }

    #[test]
    fn rule_versions_appear_in_the_parameter_sources() {
        for VersionRule { path, since, .. } in VERSION_RULES {
            let source = declaration(path).expect("a parameter").source;
            assert!(source.contains(&format!("1.{since}")), "{path}: {source}");
        }
    }

    #[test]
    fn version_lacks_the_rules_introduced_after_it() {
        assert_eq!(VersionRule::missing_in(30).count(), VERSION_RULES.len());
        let in_35: Vec<u32> = VersionRule::missing_in(35).map(|rule| rule.since).collect();
        assert_eq!(in_35, [36]);
    }
}
