//! The time for which services did not work in one run, as their users see it.
//!
//! A [`super::ServiceImpact`] counts only a service's own pods. The types here also count a lost quorum or primary,
//! failed requests, and the outages of everything that the service needs.

use super::Details;
use crate::objects::is_default;
use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

/// The name of the metric for the number of services that were down for longer than their limit, or lost more time.
pub const SERVICES_OVER_LIMIT: &str = "service.over_limit";
/// The name of the metric for the longest time that any service did not work.
pub const SERVICE_DOWNTIME: &str = "service.downtime";
/// The name of the metric for the longest time that any public service did not work.
pub const PUBLIC_DOWNTIME: &str = "service.public_downtime";
/// The name of the metric for the recovery time, excluding the replicas that count as [`ReducedRedundancy`].
pub const SERVICE_RECOVERY: &str = "service.recovery";

/// The downtime of one service or dependency. A service has an entry only if it did not work at some time, or lost
/// more time than its limit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceDowntime {
    /// The service as `namespace/name`. A dependency has only its name.
    pub service: String,
    /// The `NAME` in the metric `service.NAME.downtime`.
    pub metric_name: String,
    /// Whether this is a database or another service outside the cluster.
    #[serde(skip_serializing_if = "is_default")]
    pub is_dependency: bool,
    /// Whether the service is public.
    #[serde(skip_serializing_if = "is_default")]
    pub is_public: bool,
    /// The total time for which the service did not work.
    pub down: SimDuration,
    /// The part of `down` that did not count against the limit. Only the records of releases that excused a database's
    /// failover have it.
    #[serde(skip_serializing_if = "is_default")]
    pub excused: SimDuration,
    /// The service's limit in this run; `None` if it has none, or if the scenario has no service limits.
    #[serde(skip_serializing_if = "is_default")]
    pub limit: Option<SimDuration>,
    /// How the downtime and the time lost compare with the limits.
    pub status: LimitStatus,
    /// The failed share of the service's requests, summed over time. Failures through guessed calls do not count.
    #[serde(skip_serializing_if = "is_default")]
    pub lost: SimDuration,
    /// The limit that `lost` exceeds, if the downtime does not exceed its own.
    #[serde(skip_serializing_if = "is_default")]
    pub exceeded_lost_limit: Option<SimDuration>,
    /// The time in which the service lost over a tenth of its requests, if that left its limit undecided. Only the records
    /// of releases without `lost` have it.
    #[serde(skip_serializing_if = "is_default")]
    pub losing_requests: Option<SimDuration>,
    /// Whether the service still did not work at the end of the run. If so, `down` is a lower bound.
    #[serde(skip_serializing_if = "is_default")]
    pub is_down_at_end: bool,
    /// Whether an outage ended only after a fault did whose duration is assumed. Such an outage has no bound.
    #[serde(skip_serializing_if = "is_default")]
    pub lasts_until_repair: bool,
    /// Whether the service had never worked before its first outage. If so, no fault caused that outage.
    #[serde(skip_serializing_if = "is_default")]
    pub never_ran: bool,
    /// The longest periods in which the service did not work, in time order. A new period starts when the reason
    /// changes, so one period can start where another ends.
    pub periods: Vec<DownPeriod>,
    /// The services that probably failed too, because they depend on this service through a guessed call. They are
    /// not counted as down. The list holds the 50 nearest callers, and is empty unless the failure originated in this
    /// service.
    #[serde(skip_serializing_if = "is_default")]
    pub probably_affected: Vec<String>,
}

/// How a service's downtime compares with its limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum LimitStatus {
    /// The service has no limit, or it works again and stayed within its limit.
    #[default]
    Within,
    /// The service was down for longer than its limit or for as long as a fault of unknown duration lasted, or it lost too much time.
    Over,
    /// The run is inconclusive. Either the run ended during an outage that had not reached the limit yet, or the
    /// service had never worked before the fault and stayed within its limit.
    /// [`SERVICES_OVER_LIMIT`] does not count such a service, but is listed in
    /// [`super::Record::unfinished`].
    Undecided,
}

/// A period in which a service did not work, for one reason.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct DownPeriod {
    /// The start of the period.
    pub from: SimTime,
    /// The end of the period; `None` if it lasted until the end of the run.
    pub until: Option<SimTime>,
    /// The reason why the service did not work.
    pub reason: DownReason,
}

/// The reason why a service did not work.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DownReason {
    /// None of the service's pods was serving.
    #[default]
    NoServingPod,
    /// Too few members were serving to form a quorum.
    QuorumLost {
        /// The number of members that were serving.
        left: u32,
        /// The number of members that a quorum needs.
        needed: u32,
    },
    /// The primary was lost, and a replica had not taken over yet.
    PrimaryFailover,
    /// The primary was lost, and nothing promotes a replica.
    PrimaryLost,
    /// A dependency was unavailable for a reason other than a failover. [`Details::dependencies`] has the cause.
    DependencyUnavailable,
    /// Something that the service needs did not work.
    Needs {
        /// The service that is needed directly, as in [`ServiceDowntime::service`].
        service: String,
        /// The role of that service.
        kind: NeedKind,
        /// The service at the end of the dependency chain, in which the failure originated. It can be the same as
        /// `service`.
        root: String,
    },
    /// A fault made at least half of the DNS lookups fail. Either the service is CoreDNS, or its lookups failed on the
    /// nodes' own DNS servers or at the VPC resolver.
    LookupsFail,
    /// Pods were serving, but none was yet a healthy target of the service's load balancer.
    NoHealthyTarget,
    /// Most requests were rejected or timed out, because the pods or the load balancer could not keep up.
    Overloaded,
    /// Pods were serving, but most requests failed for another reason, such as packet loss or stale routing.
    RequestsFail,
    /// Too few of the pods that hold some shard were serving for a write to succeed.
    TooFewCopies {
        /// The number of copies that were left.
        left: u32,
        /// The number of copies that a write needs.
        needed: u32,
    },
    /// The primary was unreachable, but was still Ready or still renewed its lock, so no failover began.
    FailoverNotTriggered,
    /// No member could reach the lock in the Kubernetes API, so none was the primary.
    LockLost,
}

impl DownReason {
    /// Returns whether the outage shows only in the service's requests, and not in the state of its pods.
    pub fn is_seen_in_requests(&self) -> bool {
        matches!(self, DownReason::NoHealthyTarget | DownReason::Overloaded | DownReason::RequestsFail)
    }
}

/// The way in which one service depends on another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum NeedKind {
    /// The service calls the service that it needs.
    Call,
    /// The needed service is an ingress controller or gateway that forwards external requests to this service.
    Proxy,
    /// The needed service is cluster DNS.
    Dns,
}

/// Replicas that waited for a zonal volume in a failed zone while their service stayed available. [`SERVICE_RECOVERY`]
/// leaves them out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ReducedRedundancy {
    /// The workload as `namespace/name`.
    pub workload: String,
    /// The largest number of replicas that waited at one time, including the StatefulSet replicas that cannot be
    /// created until a waiting replica is Ready.
    pub waiting: u32,
    /// The workload's desired replicas at that time.
    pub replicas: u32,
    /// The name of the failed zone.
    pub zone: String,
    /// The total time in which replicas waited.
    pub duration: SimDuration,
    /// Whether replicas still waited at the end of the run.
    #[serde(skip_serializing_if = "is_default")]
    pub is_unfinished: bool,
}

impl ServiceDowntime {
    /// Returns whether the service would exceed its limit without any outage, and loses most of its time while it is up.
    pub fn is_partial_loss(&self) -> bool {
        self.exceeded_lost_limit.is_some_and(|limit| self.lost > limit + self.down) && self.down * 2 < self.lost
    }

    /// Returns the period that explains the harm: the longest one, unless that is a partial loss.
    pub fn main_period(&self, end: SimTime) -> Option<&DownPeriod> {
        self.longest_period(end).filter(|_| !self.is_partial_loss())
    }

    /// Returns the longest period. `end` is the end of the run.
    pub fn longest_period(&self, end: SimTime) -> Option<&DownPeriod> {
        self.periods.iter().rev().max_by_key(|period| period.until.unwrap_or(end).saturating_since(period.from))
    }
}

impl Details {
    /// Returns the downtime of a service or dependency, by its name in [`ServiceDowntime::service`].
    pub fn downtime_of(&self, service: &str) -> Option<&ServiceDowntime> {
        self.service_downtimes.iter().find(|downtime| downtime.service == service)
    }
}

/// Returns the name of the metric for one service's downtime, such as `service.web.downtime`.
pub fn service_downtime_metric(metric_name: &str) -> String {
    format!("service.{metric_name}.downtime")
}

/// Returns the `NAME` of a metric `service.NAME.downtime`, and `None` for any other metric.
pub fn service_in_downtime_metric(metric: &str) -> Option<&str> {
    metric.strip_prefix("service.")?.strip_suffix(".downtime").filter(|name| !name.is_empty())
}

/// Whether a metric comes from the service graph. Other metrics that start with `service.` are about requests.
pub fn is_about_service_graph(metric: &str) -> bool {
    [SERVICES_OVER_LIMIT, SERVICE_DOWNTIME, PUBLIC_DOWNTIME, SERVICE_RECOVERY, super::SYNTHETIC_LOSS].contains(&metric)
        || service_in_downtime_metric(metric).is_some()
        || super::is_about_service_time_lost(metric)
}
