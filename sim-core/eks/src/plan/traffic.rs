//! Application traffic: clients, load balancers and the workloads that serve requests.
//!
//! A plan lists only the workloads and load balancers that receive traffic. Fields that are `None` take their values
//! from the plan's parameters.

mod fault;
mod layout;

use super::Plan;
pub use fault::TrafficFault;
use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime, SortedMap, SortedSet};
pub use sim_traffic::{Algorithm, TargetType, TrafficDistribution};

/// The traffic of a plan; empty if it has none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Traffic {
    /// The traffic sources.
    pub sources: Vec<Source>,
    /// The workloads that serve requests, and the Services that select several workloads. A calling workload comes
    /// before the workloads that it calls. A Service comes before the workloads that it selects.
    pub servers: Vec<Server>,
    /// The load balancers, one entry for each target group.
    pub load_balancers: Vec<LoadBalancer>,
}

/// A traffic source: a population of clients that send requests to one server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Source {
    /// The name in metrics and reports.
    pub name: String,
    /// The server that receives the requests, as an index into [`Traffic::servers`].
    pub server: usize,
    /// Index in [`Traffic::load_balancers`]; `None` for clients in the cluster, which use the ClusterIP.
    pub load_balancer: Option<usize>,
    /// The arrival pattern.
    pub demand: Demand,
    /// The start time and end time of a traffic spike or ramp. A ramp has no end time. The field is `None` if the
    /// source has neither a spike nor a ramp.
    pub surge: Option<(SimTime, Option<SimTime>)>,
    /// The clients' connection, timeout and retry settings.
    pub client: ClientPolicy,
}

/// The arrival pattern of requests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Demand {
    /// Open loop: requests arrive independently of earlier responses.
    Open {
        /// The request rate over time, as pairs of a time and requests per second. The list is sorted by time and never
        /// empty. The rate between two points is interpolated linearly.
        rates: Vec<(SimDuration, f64)>,
        /// The period after which `rates` repeats; `None` if it does not repeat.
        period: Option<SimDuration>,
        /// Whether arrivals follow a Poisson process. Otherwise, they are evenly spaced.
        poisson: bool,
        /// The number of clients, each with its own connections.
        clients: Option<u32>,
    },
    /// Closed loop: each user waits for a response and a think time before the next request.
    Closed {
        /// The number of users, 1 to [`Demand::USERS_MAX`].
        users: u32,
        /// The think time after each response, in seconds.
        think: sim_kernel::Distribution,
        /// The minimum time between two requests of a user; above zero.
        pace: SimDuration,
    },
}

/// A client's connection, timeout and retry settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClientPolicy {
    /// The timeout per attempt; above zero.
    pub timeout: Option<SimDuration>,
    /// The number of retries; at most 100.
    pub retries: Option<u32>,
    /// The backoff before the first retry.
    pub backoff: Option<SimDuration>,
    /// The average number of retries allowed per request, such as 0.1; `None` for no limit.
    pub retry_budget: Option<f64>,
    /// The connection reuse mode.
    pub connections: Reuse,
}

/// A connection reuse mode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reuse {
    /// HTTP/1.1 with keep-alive.
    #[default]
    Pooled,
    /// A new connection for each attempt.
    PerRequest,
    /// HTTP/2 and gRPC: one connection for all requests.
    Multiplexed,
}

/// The request handling settings of a workload's pods.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Server {
    /// The name in metrics and reports.
    pub name: String,
    /// Index in [`Plan::deployments`].
    pub deployment: usize,
    /// The number of requests that a pod processes concurrently; at least 1.
    pub workers: Option<u32>,
    /// The maximum number of requests that may wait for a worker in one pod.
    pub queue: Option<u32>,
    /// The service time of a request, excluding queueing and downstream calls, in seconds.
    pub service_time: Option<sim_kernel::Distribution>,
    /// The mean CPU time of a request, which is part of its service time.
    pub cpu_per_request: Option<SimDuration>,
    /// A pod's CPU limit, in millicores; `None` for no limit.
    pub cpu_limit_milli: Option<u64>,
    /// The CPU usage to subtract from the workload's configured `load`, in millicores. The simulated requests already
    /// account for this usage, so it would otherwise be counted twice.
    pub replaces_load_milli: u64,
    /// Whether a worker stays busy while it waits for downstream calls.
    pub blocking: bool,
    /// The idle time after which the server closes a connection; `None` for no limit.
    pub keep_alive: Option<SimDuration>,
    /// The combined size of a request and its response, in bytes.
    pub bytes: Option<u32>,
    /// The behaviour on SIGTERM.
    pub on_sigterm: OnSigterm,
    /// The readiness probe, which queues for a worker like any request; `None` if the pods have no such probe.
    pub readiness_probe: Option<Probe>,
    /// The liveness probe, which queues for a worker like any request; `None` if the pods have no such probe.
    pub liveness_probe: Option<Probe>,
    /// The source of the AWS credentials that a new pod fetches before serving; `None` if it needs none.
    pub credentials: Option<Credentials>,
    /// The `trafficDistribution` of the workload's Service; `None` if it is not set.
    pub distribution: Option<TrafficDistribution>,
    /// The downstream calls that the server makes for each request, one after another.
    pub calls: Vec<Call>,
}

/// A server's behaviour on SIGTERM.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnSigterm {
    /// Closes the port and finishes the requests in flight.
    #[default]
    Drain,
    /// Exits immediately and drops the requests in flight.
    Exit,
    /// Keeps accepting requests until the pod is killed.
    Ignore,
}

/// A kubelet's HTTP or gRPC probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probe {
    /// The time between two probes, at least a second.
    pub period: SimDuration,
    /// The probe timeout.
    pub timeout: SimDuration,
    /// `failureThreshold`: the number of consecutive failures after which the probe counts as failed. It is at least 1.
    pub failures: u32,
}

/// A source of AWS credentials for pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Credentials {
    /// IAM roles for service accounts: the pod calls STS.
    Irsa,
    /// EKS Pod Identity: the agent on the pod's node calls EKS, which calls STS.
    PodIdentity,
}

/// A call to another workload's ClusterIP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Call {
    /// The name in metrics and reports.
    pub name: String,
    /// The called server, as an index into [`Traffic::servers`].
    pub to: usize,
    /// The number of parallel calls per request, from 0 to 1,000. A fraction is a probability: 2.3 means two calls,
    /// plus a third call for 30 % of the requests.
    pub fan_out: f64,
    /// Whether a failure of this call makes the calling request fail.
    pub required: bool,
    /// The connection, timeout and retry settings of each calling pod.
    pub client: ClientPolicy,
}

/// A load balancer with one target group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LoadBalancer {
    /// The load balancer's name.
    pub name: String,
    /// The name of the IngressGroup. Entries with the same `group` share one ALB. With `None`, the entry has its own
    /// load balancer.
    pub group: Option<String>,
    /// The type of load balancer, such as ALB or NLB.
    pub kind: LoadBalancerKind,
    /// Index in [`Traffic::servers`].
    pub server: usize,
    /// The target type. `None` selects IP targets if the controller supports them, and instance targets otherwise.
    pub target_type: Option<TargetType>,
    /// The routing algorithm; `None` for the default of the load balancer type.
    pub algorithm: Option<Algorithm>,
    /// Whether cross-zone load balancing is enabled.
    pub cross_zone: Option<bool>,
    /// Whether a new pod becomes Ready only once it is a healthy target.
    pub readiness_gate: bool,
    /// Whether the health check uses HTTP rather than TCP; `None` for the default of the load balancer type.
    pub check_http: Option<bool>,
    /// The time between two health checks.
    pub check_interval: Option<SimDuration>,
    /// The health check timeout.
    pub check_timeout: Option<SimDuration>,
    /// Consecutive successes that make a target healthy.
    pub healthy_threshold: Option<u32>,
    /// Consecutive failures that make a target unhealthy.
    pub unhealthy_threshold: Option<u32>,
    /// The time from a target's deregistration until its connections are closed. If this is `None`, an NLB does not
    /// close the connections.
    pub deregistration_delay: Option<SimDuration>,
    /// The idle timeout.
    pub idle_timeout: Option<SimDuration>,
    /// The slow start duration of a new target; zero disables it.
    pub slow_start: SimDuration,
    /// The initial capacity of the load balancer, in requests per second. The capacity grows when the load balancer
    /// scales out. `None` means no limit.
    pub capacity: Option<f64>,
}

/// The types of load balancer, with the controller that manages each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LoadBalancerKind {
    /// An Application Load Balancer of the AWS Load Balancer Controller.
    #[default]
    Alb,
    /// A Network Load Balancer of the AWS Load Balancer Controller.
    Nlb,
    /// A Network Load Balancer of the cloud controller manager.
    NlbInTree,
    /// A Classic Load Balancer with a TCP listener.
    Classic,
    /// A Classic Load Balancer with an HTTP listener.
    ClassicHttp,
}

impl LoadBalancerKind {
    /// Whether the load balancer scales out by adding load balancer nodes, each of which needs an IP address. An NLB
    /// keeps one address per zone.
    pub(crate) fn grows_by_nodes(self) -> bool {
        !matches!(self, Self::Nlb | Self::NlbInTree)
    }

    /// Returns the short name, such as `ALB`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Alb => "ALB",
            Self::Nlb | Self::NlbInTree => "NLB",
            Self::Classic | Self::ClassicHttp => "Classic Load Balancer",
        }
    }

    /// Returns whether the cloud controller manager manages this type of load balancer. That controller supports only
    /// instance targets.
    pub fn is_in_tree(self) -> bool {
        !matches!(self, Self::Alb | Self::Nlb)
    }
}

impl LoadBalancer {
    /// Returns the type and name, such as `ALB web`.
    pub fn title(&self) -> String {
        format!("{} {}", self.kind.name(), self.group.as_ref().unwrap_or(&self.name))
    }

    /// Returns the configured target type, or the default for this type of load balancer.
    pub fn targets(&self) -> TargetType {
        self.target_type.unwrap_or(if self.kind.is_in_tree() { TargetType::Instance } else { TargetType::Ip })
    }
}

impl Demand {
    /// The maximum rate of a source, in requests per second.
    pub const RATE_MAX: f64 = 1e7;
    /// The maximum number of users of a source.
    pub const USERS_MAX: u32 = 1_000_000;

    /// Returns request rates that follow one period of a sine wave between `low` and `peak`. The rate is highest at
    /// `peak_at`.
    pub fn wave([low, peak]: [f64; 2], period: SimDuration, peak_at: SimDuration) -> Vec<(SimDuration, f64)> {
        const PIECES: u64 = 96;
        let point = |at: SimDuration| {
            let angle = std::f64::consts::TAU * (at.as_secs_f64() - peak_at.as_secs_f64()) / period.as_secs_f64();
            (at, low + (peak - low) * (1.0 + libm::cos(angle)) / 2.0)
        };
        (0..=PIECES).map(|piece| point(period * piece / PIECES)).collect()
    }

    /// Returns the initial and peak rates, in requests per second. Assumes a response time of `response_s` seconds for
    /// closed-loop users.
    pub fn rates(&self, response_s: f64) -> [f64; 2] {
        match self {
            Demand::Open { rates, .. } => {
                [rates.first().map_or(0.0, |first| first.1), rates.iter().map(|point| point.1).fold(0.0, f64::max)]
            }
            Demand::Closed { users, think, pace } => {
                [f64::from(*users) / (think.mean() + response_s).max(pace.as_secs_f64()); 2]
            }
        }
    }

    /// Describes the demand, such as `200/s`, `200/s, peak 600/s` or `50 users`.
    pub fn describe(&self) -> String {
        match (self, self.rates(0.0).map(|rate| (rate * 1000.0).round() / 1000.0)) {
            (Demand::Closed { users, .. }, _) => crate::quantity::counted(*users as usize, "user"),
            (_, [first, peak]) if peak > first => format!("{first}/s, peak {peak}/s"),
            (_, [first, _]) => format!("{first}/s"),
        }
    }

    fn scale(&mut self, factor: f64) {
        match self {
            Demand::Open { rates, .. } => {
                rates.iter_mut().for_each(|(_, rate)| *rate = (*rate * factor).min(Self::RATE_MAX));
            }
            Demand::Closed { users, .. } => {
                *users = ((f64::from(*users) * factor).round() as u32).clamp(1, Self::USERS_MAX);
            }
        }
    }
}

impl Traffic {
    /// Whether there are no traffic sources.
    pub fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    /// Iterates over the downstream calls of all servers, in server order.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        self.servers.iter().flat_map(|server| &server.calls)
    }

    /// Returns whether an entry of [`Traffic::servers`] represents a Service that selects several workloads. Such an
    /// entry has no pods of its own. It copies the settings of the largest selected workload, including the
    /// `deployment` index. The function detects it by looking for that workload's own entry, which comes later in the
    /// list. [`crate::Model::service_members`] lists all selected workloads.
    pub fn is_shared_service(&self, server: usize) -> bool {
        self.servers[server + 1..].iter().any(|later| later.deployment == self.servers[server].deployment)
    }

    /// Returns the indices of the servers for which [`Traffic::is_shared_service`] is false, in ascending order.
    pub fn workload_servers(&self) -> Vec<usize> {
        let last_by_workload: SortedMap<usize, usize> =
            self.servers.iter().map(|server| server.deployment).zip(0..).collect();
        (0..self.servers.len()).filter(|index| last_by_workload[&self.servers[*index].deployment] == *index).collect()
    }

    /// Returns whether a traffic source or a calling workload sends requests directly to this server. The result is
    /// false for a workload that receives requests only through a Service that selects several workloads.
    pub(crate) fn is_addressed(&self, server: usize) -> bool {
        self.sources.iter().any(|source| source.server == server) || self.calls().any(|call| call.to == server)
    }

    /// Iterates over the servers for which `Traffic::is_addressed` is true, with their indices. Each of these servers
    /// has `service.NAME` metrics.
    pub fn addressed_servers(&self) -> impl Iterator<Item = (usize, &Server)> {
        let entry_points = self.sources.iter().map(|source| source.server);
        let addressed: SortedSet<usize> = entry_points.chain(self.calls().map(|call| call.to)).collect();
        self.servers.iter().enumerate().filter(move |(index, _)| addressed.contains(index))
    }

    /// Returns one entry per AWS load balancer. An IngressGroup is represented by its first entry.
    pub(crate) fn distinct_load_balancers(&self) -> impl Iterator<Item = &LoadBalancer> {
        let all = self.load_balancers.iter().enumerate();
        let is_first = |(index, balancer): &(usize, &LoadBalancer)| {
            balancer.group.is_none() || self.load_balancers[..*index].iter().all(|other| other.group != balancer.group)
        };
        all.filter(is_first).map(|(_, balancer)| balancer)
    }
}

impl Plan {
    /// Whether the plan has application traffic.
    pub fn has_traffic(&self) -> bool {
        !self.traffic.is_empty()
    }

    /// Multiplies all request rates and user counts by `factor`, in this plan and in its variants. The results are
    /// capped at [`Demand::RATE_MAX`] and [`Demand::USERS_MAX`]. The work per request is unchanged. A negative or NaN
    /// factor counts as 0.
    pub fn scale_traffic(&mut self, factor: f64) {
        self.traffic.sources.iter_mut().for_each(|source| source.demand.scale(factor.max(0.0)));
        self.variants.iter_mut().for_each(|variant| variant.plan.scale_traffic(factor));
    }

    /// Returns the start and end of the period that covers all faults, changes, traffic spikes and ramps. Returns
    /// `None` if the plan has none of these. An event without a duration counts as lasting until the end of the run.
    pub fn disturbance(&self) -> Option<(SimTime, SimTime)> {
        self.disruption_interval(self.end(), [])
    }

    /// Returns the period that covers all faults, changes, traffic spikes and ramps, like [`Plan::disturbance`]. In
    /// addition, rolling updates are treated as ending at `rollouts_end`, and the period covers the intervals in
    /// `faults`.
    pub(crate) fn disruption_interval(
        &self,
        rollouts_end: SimTime,
        faults: impl IntoIterator<Item = (SimTime, Option<SimTime>)>,
    ) -> Option<(SimTime, SimTime)> {
        let steps = self.steps.iter().map(|step| match step.change {
            super::Change::UpdateDeployment { .. } | super::Change::UpdateNodeGroup { .. }
                if rollouts_end > step.at =>
            {
                (step.at, Some(rollouts_end))
            }
            _ => (step.at, step.change.lasts().map(|lasts| step.at + lasts)),
        });
        let all = steps.chain(faults).chain(self.traffic.sources.iter().filter_map(|source| source.surge));
        let spans = all.map(|(from, to)| (from, to.map_or(self.end(), |to| to.min(self.end()))));
        spans.reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)))
    }
}
