//! The downtime that a team accepts for each of its services.

use super::{DependencyKind, is_default};
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

/// The longest total time for which a service may be down in one run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DowntimeLimit {
    /// Any downtime is accepted.
    #[default]
    Unlimited,
    /// The service may be down for this long.
    AtMost(SimDuration),
}

impl DowntimeLimit {
    /// Returns the accepted downtime, or `None` if there is no limit.
    pub fn duration(self) -> Option<SimDuration> {
        match self {
            DowntimeLimit::Unlimited => None,
            DowntimeLimit::AtMost(duration) => Some(duration),
        }
    }
}

/// The scenario table `[service_limits]`. The most specific setting applies to a service: its own, then that of its
/// namespace, then `public` or `other`, and then the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceLimits {
    /// The limit of public services; `None` for [`ServiceLimits::DEFAULT_PUBLIC`].
    #[serde(skip_serializing_if = "is_default")]
    pub public: Option<DowntimeLimit>,
    /// The limit of all other services; `None` for [`ServiceLimits::DEFAULT_OTHER`].
    #[serde(skip_serializing_if = "is_default")]
    pub other: Option<DowntimeLimit>,
    /// The limit on the time lost of public services; `None` to go by their limit on downtime.
    #[serde(skip_serializing_if = "is_default")]
    pub public_time_lost: Option<DowntimeLimit>,
    /// The same for all other services.
    #[serde(skip_serializing_if = "is_default")]
    pub other_time_lost: Option<DowntimeLimit>,
    /// Whether the recovery time includes the waits for a volume. Default limits must not loosen a target that a user's
    /// scenario sets on it.
    #[serde(skip_serializing_if = "is_default")]
    pub counts_volume_waits: bool,
    /// The settings of all services in a namespace, by the name of the namespace.
    #[serde(skip_serializing_if = "is_default")]
    pub namespaces: BTreeMap<String, ServiceLimit>,
    /// The settings of single services, by `namespace/name`. A dependency has only its name.
    #[serde(skip_serializing_if = "is_default")]
    pub services: BTreeMap<String, ServiceLimit>,
    /// Maps the name of each weakness that `ekssim audit` treats as an accepted risk to the team's reason.
    #[serde(skip_serializing_if = "is_default")]
    pub accepted: BTreeMap<String, String>,
    /// The percentage of failed requests from which a service is down; `None` for
    /// `ServiceLimits::DEFAULT_ERROR_PERCENT`.
    #[serde(skip_serializing_if = "is_default")]
    pub error_percent: Option<u8>,
}

/// The settings of one service, or of all services in one namespace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceLimit {
    /// The limit; `None` to use a less specific setting.
    #[serde(skip_serializing_if = "is_default")]
    pub limit: Option<DowntimeLimit>,
    /// The limit on time lost; `None` to use a less specific setting.
    #[serde(skip_serializing_if = "is_default")]
    pub time_lost: Option<DowntimeLimit>,
    /// Whether the service is public; `None` to decide by whether a load balancer, Ingress or route leads to it.
    #[serde(skip_serializing_if = "is_default")]
    pub public: Option<bool>,
}

impl ServiceLimits {
    /// Time is still being lost at the end of a run if failures began at least this long before, and have not stopped. The
    /// value is an assumption.
    pub(crate) const ONGOING_LOSS_PERIOD: SimDuration = SimDuration::from_secs(30);
    /// The default limit of a public service. The value is an assumption: it allows for the time that health checks
    /// take to notice a failure, but not for the replacement of a pod on a lost node.
    pub const DEFAULT_PUBLIC: SimDuration = SimDuration::from_mins(1);
    /// The default limit of any other service. The value is an assumption: it allows for the replacement of a pod on a
    /// lost node, which Kubernetes starts after about six minutes.
    pub const DEFAULT_OTHER: SimDuration = SimDuration::from_mins(10);
    /// The default percentage of failed requests from which a service is down. The value is an assumption: it is well
    /// above half, because a service with two replicas loses half of its requests until health checks notice a failure.
    pub(crate) const DEFAULT_ERROR_PERCENT: u8 = 75;
    /// The time by which failed requests must outlast an outage of the service graph, or precede it, to count. The value
    /// is an assumption: endpoints and requests take about this long to follow a change of the pods.
    pub(crate) const REQUEST_TIME_RESOLUTION: SimDuration = SimDuration::from_secs(2);

    /// Returns the default limit of a public service in a run in which a database that it needs fails over: the usual
    /// one, and the time that AWS documents. Returns `None` if AWS documents none.
    pub fn default_in_failover(kind: DependencyKind) -> Option<SimDuration> {
        Some(Self::DEFAULT_PUBLIC + kind.documented_failover_time()?)
    }

    /// Returns the fraction of failed requests from which a service is down.
    pub(crate) fn error_rate_of(limits: Option<&ServiceLimits>) -> f64 {
        f64::from(limits.and_then(|limits| limits.error_percent).unwrap_or(Self::DEFAULT_ERROR_PERCENT)) / 100.0
    }
}
