//! The keys and names that stored files may have, and that ekssim no longer writes.

/// What an accepted name stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accepted {
    /// A weakness that takes a service down. The former name has that service as its object.
    Outage,
    /// Likewise, for a rollout or upgrade that never finishes.
    BlockedOperation,
    /// Likewise, for the lost work of a Job.
    LostWork,
    /// A weakness with any harm, whose object has stayed the same.
    Weakness,
    /// A defect of the input, by its kind or by that of its diagnostic.
    Defect,
    /// A regression that `diff` finds in an incident.
    Regression,
    /// Likewise, if the change only edits existing applications. The loss of a zone then stood for further incidents.
    RegressionOfApplication,
}

/// A key of scenarios and designs, and its former name.
pub(crate) type KeyNames = [&'static str; 2];

pub(crate) const DURATION: KeyNames = ["duration", "lasts"];
pub(crate) const TOLERATION_SECONDS: KeyNames = ["toleration_seconds", "evicted_after"];

/// The former `kind` of an imported note that is a warning only if the scenario has application traffic.
pub(crate) const TRAFFIC_WARNING_KIND: &str = "warning-with-traffic";

/// The former name of the scenario `zone-outage`.
pub(crate) const ZONE_OUTAGE: &str = "az-failure";

/// Today's names, each with those by which a limits file may accept the same harm.
pub(crate) const ACCEPTED_NAMES: &[(Accepted, &str, &[&str])] = &[
    (Accepted::Outage, "two-zones", &["replicas-in-one-zone"]),
    (Accepted::Outage, "no-disruption-budget", &["target-registration"]),
    (Accepted::Outage, "busy-targets", &["health-check", "target-registration"]),
    (Accepted::Outage, "pre-stop", &["target-registration"]),
    (Accepted::Outage, "readiness-gate", &["target-registration"]),
    (Accepted::Outage, "bare-pod", &["single-replica", "replicas-in-one-zone", "replicas-on-one-node"]),
    (Accepted::Outage, "daemon-set-nodes", &["single-replica", "replicas-in-one-zone", "replicas-on-one-node"]),
    (Accepted::Outage, "zone-without-node", &["no-spare-capacity", "zonal-volume"]),
    (Accepted::Outage, "daemon-set-priority", &["unavailable"]),
    (Accepted::Outage, "write-copies", &["quorum"]),
    (Accepted::BlockedOperation, "zone-without-node", &["no-spare-capacity", "zonal-volume"]),
    (Accepted::LostWork, "zone-rebalancing", &["evicted-work"]),
    (Accepted::Weakness, "launch-in-failed-zone", &["node-launch-time"]),
    (Accepted::Defect, "not-ready", &["unavailable"]),
    (Accepted::Defect, "closed-port", &["security-group"]),
    (Accepted::Regression, "zone-outage", &["zone-lost"]),
    (Accepted::Regression, "node-failure", &["node-lost"]),
    (Accepted::Regression, "node-upgrade", &["node-upgrade"]),
    (Accepted::RegressionOfApplication, "subnet-cut", &["zone-lost"]),
    (Accepted::RegressionOfApplication, "nat-outage", &["zone-lost", "peak-nat-lost"]),
];

/// Returns the former names that accept what is called `name` today.
pub fn accepting(kind: Accepted, name: &str) -> &'static [&'static str] {
    let row = ACCEPTED_NAMES.iter().find(|(of, current, _)| (*of, *current) == (kind, name));
    row.map_or(&[], |(.., former)| former)
}

/// Returns the other name of a key that has two: `lasts` for `duration`, and `duration` for `lasts`.
pub(crate) fn other_name_of_key(name: &str) -> Option<&'static str> {
    [DURATION, TOLERATION_SECONDS].into_iter().find_map(|names| {
        let position = names.iter().position(|candidate| *candidate == name)?;
        Some(names[1 - position])
    })
}
