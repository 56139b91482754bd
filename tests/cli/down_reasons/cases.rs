//! A healthy and a weak cluster for each reason why a service can be down.

/// Two clusters that differ in one weakness, and an incident in which only the weak one has a lasting outage. That
/// outage takes the service `default/app` down for more than 2 minutes and less than 2 hours.
pub struct Case {
    /// The keys of the workload `app` in the healthy cluster, followed by any other tables.
    pub healthy: &'static [&'static str],
    /// The same for the weak cluster.
    pub weak: &'static [&'static str],
    /// The service or dependency in which the outage originates.
    pub origin: &'static str,
    pub incident: Incident,
}

pub struct Incident {
    /// The fault or change, as a scenario table without its start time.
    pub step: &'static str,
    /// The incident's name in an audit; `None` if an audit has no such incident.
    pub in_audit: Option<&'static str>,
    /// The incident's name in `availability`; `None` if a year has no such incident.
    pub in_year: Option<&'static str>,
}

const ZONE_OUTAGE: Incident = Incident {
    step: "[[faults]]\nkind = \"zone.power_loss\"\nzone = \"every\"\nduration = \"5m\"\n",
    in_audit: Some("zone-outage"),
    in_year: Some("zone-lost"),
};
/// The objective replaces the default one on requests, so that only the limits decide.
const ZONE_OUTAGE_WITH_TRAFFIC: Incident = Incident {
    step: "objectives = { \"traffic.availability\" = \">= 1%\" }\n\
        [[faults]]\nkind = \"zone.power_loss\"\nzone = \"every\"\nduration = \"5m\"\n",
    ..ZONE_OUTAGE
};
const ROLLOUT: Incident = Incident {
    step: "[[changes]]\nkind = \"deployment.update\"\ndeployment = \"app\"\n",
    in_audit: Some("rollout"),
    in_year: Some("rollout"),
};
const RESOLVER_OUTAGE: Incident =
    Incident { step: "[[faults]]\nkind = \"dns.upstream_loss\"\nduration = \"5m\"\n", in_audit: None, in_year: None };

const APP: &str = "default/app";
const SPREAD: &str = "replicas = 3\ntopology_spread = [{ topology_key = \"topology.kubernetes.io/zone\", node_taints_policy = \"Honor\" }]\n";
const IN_ONE_ZONE: &str = "replicas = 3\nnode_selector = { \"topology.kubernetes.io/zone\" = \"eu-west-1b\" }\n";
const STATEFUL: &str = "kind = \"StatefulSet\"\nvolume = \"1Gi\"\n";
const QUORUM: &str = "availability = \"quorum\"\npdb_max_unavailable = \"1\"\n";
const QUICK_FAILOVER: &str = "availability = \"failover\"\nfailover_time = \"10s\"\n";
/// These two end in the table of the callee, so its keys can follow.
const CALLS_BACKEND: &str = "[[calls]]\nfrom = \"app\"\nto = \"backend\"\n[[deployments]]\nname = \"backend\"\n";
const CALLS_DATABASE: &str = "[[calls]]\nfrom = \"app\"\nto = \"db\"\n[[dependencies]]\nname = \"db\"\n";
/// This one ends in the table of the call.
const CALLS_REGIONAL_SERVICE: &str =
    "[[dependencies]]\nname = \"queue\"\ntype = \"regional\"\n[[calls]]\nfrom = \"app\"\nto = \"queue\"\n";
const RECREATED_BEHIND_NLB: &str =
    "strategy = \"Recreate\"\nends_after = \"1s\"\n[[load_balancers]]\nname = \"app\"\ntype = \"nlb\"\n";
/// With one worker each, three pods can serve this load, and two cannot.
const SLOW_UNDER_TRAFFIC: &str = "service_time = \"1s\"\npre_stop = \"60s\"\ntermination_grace = \"90s\"\n\
    pdb_max_unavailable = \"1\"\n[[load_balancers]]\nname = \"app\"\nreadiness_gate = true\ncheck_protocol = \"TCP\"\n\
    [[traffic]]\nname = \"app\"\nrate = \"2.5/s\"\narrivals = \"even\"\ntimeout = \"20s\"\n";
const BEHIND_ALB: &str = "[[load_balancers]]\nname = \"app\"\n";
/// This one ends in the table of the call. The pods of a failed node stay endpoints for minutes.
const CALLS_STALE_ENDPOINTS: &str = "[parameters]\n\"node_lifecycle.grace_period\" = \"4m\"\n\
    [[deployments]]\nname = \"backend\"\nreplicas = 3\n\
    topology_spread = [{ topology_key = \"topology.kubernetes.io/zone\", node_taints_policy = \"Honor\" }]\n\
    [[calls]]\nfrom = \"app\"\nto = \"backend\"\nconnections = \"per-request\"\n";

pub const NO_SERVING_POD: Case = Case { healthy: &[SPREAD], weak: &[IN_ONE_ZONE], origin: APP, incident: ZONE_OUTAGE };

pub const QUORUM_LOST: Case = Case {
    healthy: &[SPREAD, STATEFUL, QUORUM],
    weak: &["replicas = 2\nzone_skew = 1\n", STATEFUL, QUORUM],
    origin: APP,
    incident: ZONE_OUTAGE,
};

pub const PRIMARY_FAILOVER: Case = Case {
    healthy: &[SPREAD, STATEFUL, QUICK_FAILOVER],
    weak: &[SPREAD, STATEFUL, "availability = \"failover\"\nfailover_time = \"4m\"\n"],
    origin: APP,
    incident: ZONE_OUTAGE,
};

pub const PRIMARY_LOST: Case = Case {
    healthy: &[SPREAD, STATEFUL, QUICK_FAILOVER],
    weak: &[SPREAD, STATEFUL, "availability = \"fixed-primary\"\n"],
    origin: APP,
    incident: ZONE_OUTAGE,
};

pub const DEPENDENCY_UNAVAILABLE: Case = Case {
    healthy: &[SPREAD, CALLS_DATABASE, "type = \"rds-multi-az\"\nfailover_time = \"12s\"\n"],
    weak: &[SPREAD, CALLS_DATABASE, "type = \"rds\"\nrestart_time = \"1m\"\n"],
    origin: "db",
    incident: ZONE_OUTAGE,
};

pub const NEEDS: Case = Case {
    healthy: &[SPREAD, CALLS_BACKEND, SPREAD],
    weak: &[SPREAD, CALLS_BACKEND, IN_ONE_ZONE],
    origin: "default/backend",
    incident: ZONE_OUTAGE,
};

pub const LOOKUPS_FAIL: Case = Case {
    healthy: &[SPREAD, CALLS_REGIONAL_SERVICE],
    weak: &[SPREAD, CALLS_REGIONAL_SERVICE, "connections = \"per-request\"\n"],
    origin: APP,
    incident: RESOLVER_OUTAGE,
};

pub const NO_HEALTHY_TARGET: Case = Case {
    healthy: &[SPREAD, RECREATED_BEHIND_NLB, "[parameters]\n\"service_nlb.registration_time\" = \"1s\"\n"],
    weak: &[SPREAD, RECREATED_BEHIND_NLB, "[parameters]\n\"service_nlb.registration_time\" = \"4m\"\n"],
    origin: APP,
    incident: ROLLOUT,
};

pub const OVERLOADED: Case = Case {
    healthy: &[SPREAD, "workers = 4\n", SLOW_UNDER_TRAFFIC],
    weak: &["replicas = 3\nzone_skew = 1\nworkers = 1\n", SLOW_UNDER_TRAFFIC],
    origin: APP,
    incident: ZONE_OUTAGE_WITH_TRAFFIC,
};

pub const REQUESTS_FAIL: Case = Case {
    healthy: &[SPREAD, BEHIND_ALB, CALLS_STALE_ENDPOINTS],
    weak: &[SPREAD, BEHIND_ALB, CALLS_STALE_ENDPOINTS, "fan_out = 10\n"],
    origin: APP,
    incident: ZONE_OUTAGE,
};
