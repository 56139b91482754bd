//! Databases, caches and other services outside the cluster, and the calls to them.

use super::is_default;
use crate::plan::ZoneId;
use crate::plan::traffic::Call;
use serde::{Deserialize, Serialize};
use sim_kernel::{Distribution, SimDuration};

/// A service outside the cluster, with one primary instance and standbys that it can fail over to.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Dependency {
    /// The name in metrics and reports.
    pub name: String,
    /// The file and line that define the dependency, such as `rds.json:12`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub source: String,
    /// The kind of service.
    pub kind: DependencyKind,
    /// The zone of the primary. With `None`, each replication picks a random zone from [`Dependency::zones`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub primary: Option<InstanceZone>,
    /// The zone of each standby, in promotion order. With `None`, a random zone is picked, preferably one that has no
    /// instance yet.
    #[serde(default, skip_serializing_if = "is_default")]
    pub standbys: Vec<Option<InstanceZone>>,
    /// The zones to choose from for an instance without a given zone. If the list is empty, the cluster's zones are
    /// used.
    #[serde(default, skip_serializing_if = "is_default")]
    pub zones: Vec<InstanceZone>,
    /// The time in seconds from the loss of the primary until a standby accepts writes and the DNS record points to
    /// that standby.
    pub failover_time: Distribution,
    /// The time for which the primary may be unreachable before a failover begins. It is part of the failover time.
    pub detection_time: SimDuration,
    /// The time in seconds that an instance needs to accept writes again after a reboot or after power is restored.
    pub restart_time: Distribution,
    /// The TTL of the DNS record.
    pub dns_ttl: SimDuration,
    /// The service time of a call in seconds, excluding the network.
    pub latency: Distribution,
    /// The calls that an instance serves at once. With `None`, its capacity is not known, and no call waits.
    #[serde(default, skip_serializing_if = "is_default")]
    pub workers: Option<u32>,
    /// The combined size of a call and its response, in bytes. `None` uses the parameter `server.request_bytes`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub request_bytes: Option<u32>,
    /// The time for which clients keep using a cached address after its TTL has expired.
    pub client_dns_cache: SimDuration,
    /// The time for which clients keep a connection to an instance that no longer responds.
    pub client_dead_after: SimDuration,
}

/// The kinds of dependency. They differ only in their defaults, except that a regional service has no zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DependencyKind {
    /// An RDS instance in a single zone.
    Rds,
    /// An RDS Multi-AZ instance, which has one standby.
    RdsMultiAz,
    /// An RDS Multi-AZ cluster, which has two readable standbys.
    RdsMultiAzCluster,
    /// An Aurora cluster. Its replicas are its standbys.
    Aurora,
    /// One shard of ElastiCache. Its replicas are its standbys if automatic failover is on.
    Elasticache,
    /// Any other service with a primary in one zone.
    Zonal,
    /// A service that survives the loss of any one zone, such as DynamoDB or S3.
    Regional,
}

/// The zone of an instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
#[non_exhaustive]
pub enum InstanceZone {
    /// One of the plan's zones.
    Planned(ZoneId),
    /// Another zone of the Region, by name. Zone faults never affect it.
    Other(String),
}

/// A call that a workload makes to a dependency.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DependencyCall {
    /// The calling workload, as an index into the plan's `traffic.servers`.
    pub server: usize,
    /// The call's position among all calls of the calling workload, including its calls to other workloads.
    pub position: usize,
    /// The call. Its `to` is an index in [`super::Objects::dependencies`].
    pub call: Call,
}

impl Dependency {
    /// The default detection time. The value is an assumption: AWS documents failover times, but not the part that is
    /// spent on detection.
    pub(crate) const DETECTION_TIME: SimDuration = SimDuration::from_secs(10);
    /// The default TTL. It is documented for Aurora (Aurora User Guide), and assumed for the other kinds.
    pub const DNS_TTL: SimDuration = SimDuration::from_secs(5);
    /// The default for `client_dead_after`. It assumes that a client closes a connection when a call times out, and
    /// equals the default of `app_client.call_timeout`.
    pub const CLIENT_DEAD_AFTER: SimDuration = SimDuration::from_secs(10);

    /// Creates a dependency with the defaults of its kind and randomly drawn zones.
    pub fn new(name: impl Into<String>, kind: DependencyKind) -> Dependency {
        Dependency {
            name: name.into(),
            source: String::new(),
            kind,
            primary: None,
            standbys: vec![None; kind.fixed_standbys().unwrap_or(0)],
            zones: Vec::new(),
            failover_time: kind.default_failover_time(),
            detection_time: Self::DETECTION_TIME,
            // An assumed time for a boot and crash recovery. Aurora documents "less than 10 minutes" for a new primary.
            restart_time: Distribution::uniform(120.0, 600.0),
            dns_ttl: Self::DNS_TTL,
            latency: kind.default_latency(),
            workers: None,
            request_bytes: None,
            client_dns_cache: SimDuration::ZERO,
            client_dead_after: Self::CLIENT_DEAD_AFTER,
        }
    }

    /// Returns whether the primary and all standbys are in the same zone. The loss of that zone then leaves no instance
    /// to promote.
    pub fn depends_on_one_zone(&self) -> bool {
        let has_one_choice = self.zones.len() == 1 && self.primary.iter().all(|zone| *zone == self.zones[0]);
        let shares_primary_zone = |standby: &Option<InstanceZone>| match standby {
            Some(_) => *standby == self.primary,
            None => has_one_choice,
        };
        self.kind != DependencyKind::Regional && self.standbys.iter().all(shares_primary_zone)
    }
}

impl DependencyKind {
    /// All kinds.
    pub const ALL: &[DependencyKind] = &[
        Self::Rds,
        Self::RdsMultiAz,
        Self::RdsMultiAzCluster,
        Self::Aurora,
        Self::Elasticache,
        Self::Zonal,
        Self::Regional,
    ];

    /// Returns the kind's name as written in scenario files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Rds => "rds",
            Self::RdsMultiAz => "rds-multi-az",
            Self::RdsMultiAzCluster => "rds-multi-az-cluster",
            Self::Aurora => "aurora",
            Self::Elasticache => "elasticache",
            Self::Zonal => "zonal",
            Self::Regional => "regional",
        }
    }

    /// Returns the kind's display name for messages, such as `RDS Multi-AZ`.
    pub fn title(self) -> &'static str {
        match self {
            Self::Rds => "RDS in a single zone",
            Self::RdsMultiAz => "RDS Multi-AZ",
            Self::RdsMultiAzCluster => "RDS Multi-AZ cluster",
            Self::Aurora => "Aurora",
            Self::Elasticache => "ElastiCache",
            Self::Zonal => "zonal service",
            Self::Regional => "regional service",
        }
    }

    /// Returns the number of standbys, if the kind determines it.
    pub fn fixed_standbys(self) -> Option<usize> {
        match self {
            Self::Rds | Self::Regional => Some(0),
            Self::RdsMultiAz => Some(1),
            Self::RdsMultiAzCluster => Some(2),
            Self::Aurora | Self::Elasticache | Self::Zonal => None,
        }
    }

    /// Returns the default failover time in seconds. The values follow the AWS documentation, which is not specific to
    /// zone outages. Where the documentation gives no lower bound, the bound is an assumption.
    fn default_failover_time(self) -> Distribution {
        match self {
            // RDS User Guide, "Failing over a Multi-AZ DB instance": typically 60 to 120 seconds.
            // Forced failovers took 29 to 39 s in allaouiyounespro/EKS-Resilience-finops. The fraction of such fast
            // failovers and their lower bound are assumptions.
            Self::RdsMultiAz => Distribution::mixture(vec![
                (0.8, Distribution::uniform(60.0, 120.0)),
                (0.2, Distribution::uniform(15.0, 60.0)),
            ]),
            // These kinds are assumed to take the time that AWS documents for RDS Multi-AZ.
            Self::Rds | Self::Zonal | Self::Regional => Distribution::uniform(60.0, 120.0),
            // RDS User Guide, "Failing over a Multi-AZ DB cluster": typically under 35 seconds.
            Self::RdsMultiAzCluster => Distribution::uniform(20.0, 35.0),
            // Aurora User Guide, "High availability": typically under 60 seconds, and often under 30.
            Self::Aurora => Distribution::triangular(15.0, 25.0, 60.0),
            // ElastiCache User Guide, "Minimizing downtime": promotion takes a few seconds. Detection is not documented;
            // redis/lettuce#1349 reports errors for about a minute.
            Self::Elasticache => Distribution::uniform(10.0, 60.0),
        }
    }

    /// Returns the upper end of the typical failover time in AWS's documentation. Returns `None` if the kind is not a
    /// managed service that fails over.
    pub fn documented_failover_time(self) -> Option<SimDuration> {
        match self {
            Self::RdsMultiAz => Some(SimDuration::from_secs(120)),
            Self::RdsMultiAzCluster => Some(SimDuration::from_secs(35)),
            Self::Aurora | Self::Elasticache => Some(SimDuration::from_secs(60)),
            Self::Rds | Self::Zonal | Self::Regional => None,
        }
    }

    /// Returns the assumed latency of an indexed query, a cache lookup, or a call to an HTTP API.
    fn default_latency(self) -> Distribution {
        match self {
            Self::Rds | Self::RdsMultiAz | Self::RdsMultiAzCluster | Self::Aurora => {
                Distribution::lognormal(0.002, 0.006)
            }
            Self::Elasticache => Distribution::lognormal(0.0002, 0.0006),
            Self::Zonal | Self::Regional => Distribution::lognormal(0.01, 0.03),
        }
    }
}

impl InstanceZone {
    /// Returns the zone's ID, if it is one of the plan's zones.
    pub fn planned(&self) -> Option<ZoneId> {
        match self {
            InstanceZone::Planned(zone) => Some(*zone),
            InstanceZone::Other(_) => None,
        }
    }

    /// Returns the name of the zone, such as `eu-west-1a`.
    pub fn name<'a>(&'a self, cluster: &'a crate::plan::Cluster) -> &'a str {
        match self {
            InstanceZone::Planned(zone) => cluster.zones.get(zone.index()).map_or("?", |zone| &zone.name),
            InstanceZone::Other(name) => name,
        }
    }
}
