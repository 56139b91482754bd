//! The requests of applications: who sends them, through which load balancers, to which pods.
//!
//! A plan holds only the workloads and load balancers that its traffic reaches. Where a field is `None`, the parameters decide.

mod fault;
mod layout;

use super::Plan;
pub use fault::TrafficFault;
use serde::{Deserialize, Serialize};
use sim_kernel::{Law, SimDuration, SimTime};
pub use sim_traffic::{Algorithm, Distribution, TargetType};

/// The traffic of a plan; empty if it has none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Traffic {
    /// Where requests come from.
    pub sources: Vec<Source>,
    /// The workloads that serve them, and the Services that several of those share. A caller comes before what it calls,
    /// and a shared Service before its workloads.
    pub servers: Vec<Server>,
    /// The load balancers, one entry for each target group.
    pub load_balancers: Vec<LoadBalancer>,
}

/// A population of clients.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Source {
    /// Its name in measures and reports.
    pub name: String,
    /// Index in [`Traffic::servers`].
    pub server: usize,
    /// Index in [`Traffic::load_balancers`]; `None` for clients in the cluster, which use the ClusterIP.
    pub load_balancer: Option<usize>,
    /// When the clients send.
    pub demand: Demand,
    /// The start of a spike or a ramp, and the end of a spike.
    pub surge: Option<(SimTime, Option<SimTime>)>,
    /// How they connect, wait and retry.
    pub client: ClientPolicy,
}

/// When clients send requests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Demand {
    /// Open loop: requests arrive whatever became of earlier ones.
    Open {
        /// Points of (time, requests a second), in order and joined by straight lines; never empty.
        rates: Vec<(SimDuration, f64)>,
        /// The curve repeats with this period.
        period: Option<SimDuration>,
        /// Poisson arrivals, or evenly spaced ones.
        poisson: bool,
        /// The number of clients, each with its own connections.
        clients: Option<u32>,
    },
    /// Closed loop: each user waits for an answer, thinks, and sends again.
    Closed {
        /// The number of users, 1 to [`Demand::USERS_MAX`].
        users: u32,
        /// The pause after each answer, in seconds.
        think: Law,
        /// The least time between two requests of a user, above zero.
        pace: SimDuration,
    },
}

/// How a client connects, waits and retries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClientPolicy {
    /// The time-out of each try, above zero.
    pub timeout: Option<SimDuration>,
    /// Tries after the first, at most 100.
    pub retries: Option<u32>,
    /// The pause before the first retry.
    pub backoff: Option<SimDuration>,
    /// Retries allowed for each request on average, such as 0.1; `None` for no limit.
    pub retry_budget: Option<f64>,
    /// How it reuses connections.
    pub connections: Reuse,
}

/// How a client reuses connections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reuse {
    /// HTTP/1.1 with keep-alive.
    #[default]
    Pooled,
    /// A new connection for each try.
    PerRequest,
    /// HTTP/2 and gRPC: one connection for all requests.
    Multiplexed,
}

/// How the pods of a workload serve requests.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Server {
    /// Its name in measures and reports.
    pub name: String,
    /// Index in [`Plan::deployments`].
    pub deployment: usize,
    /// Requests that a pod works on at once, at least 1.
    pub workers: Option<u32>,
    /// Requests that may wait for a worker.
    pub queue: Option<u32>,
    /// A request's own time in the pod, in seconds.
    pub service_time: Option<Law>,
    /// The mean CPU time of a request, which is part of its service time.
    pub cpu_per_request: Option<SimDuration>,
    /// A pod's CPU limit, in thousandths of a core; `None` for the CPU of its node.
    pub cpu_limit_milli: Option<u64>,
    /// The part of the workload's `load` that the requests replace, in thousandths of a core.
    pub replaces_load_milli: u64,
    /// Whether a worker stays busy during its calls.
    pub blocking: bool,
    /// The server closes connections that have been idle for this long; `None`: never.
    pub keep_alive: Option<SimDuration>,
    /// The bytes of a request and its response.
    pub bytes: Option<u32>,
    /// What it does on SIGTERM.
    pub on_sigterm: OnSigterm,
    /// A readiness probe that waits in the same queue as requests; `None` without one.
    pub readiness_probe: Option<Probe>,
    /// A liveness probe that does; `None` without one.
    pub liveness_probe: Option<Probe>,
    /// Where a new pod gets AWS credentials before it serves; `None` if it needs none.
    pub credentials: Option<Credentials>,
    /// The `trafficDistribution` of its Service; `None` without one.
    pub distribution: Option<Distribution>,
    /// The calls that each request makes, one after another.
    pub calls: Vec<Call>,
}

/// What a server does on SIGTERM.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnSigterm {
    /// It closes its port and finishes the requests in flight.
    #[default]
    Drain,
    /// It drops them.
    Exit,
    /// It accepts requests until the pod ends.
    Ignore,
}

/// A kubelet's HTTP or gRPC probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probe {
    /// The time between two probes, at least a second.
    pub period: SimDuration,
    /// How long the kubelet waits for the answer.
    pub timeout: SimDuration,
    /// Consecutive failures after which the kubelet acts, at least 1.
    pub failures: u32,
}

/// Where a pod gets AWS credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Credentials {
    /// IAM roles for service accounts: the pod calls STS.
    Irsa,
    /// EKS Pod Identity: the agent on its node calls EKS, which calls STS.
    PodIdentity,
}

/// A call to another workload's ClusterIP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Call {
    /// Its name in measures and reports.
    pub name: String,
    /// Index in [`Traffic::servers`].
    pub to: usize,
    /// Parallel calls for each request, 0 to 1,000. A fraction is the chance of one more.
    pub fan_out: f64,
    /// Whether the request fails if the call does.
    pub required: bool,
    /// The client in each calling pod.
    pub client: ClientPolicy,
}

/// A load balancer with one target group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LoadBalancer {
    /// Its name.
    pub name: String,
    /// The IngressGroup: entries of one group share an ALB. `None` for a load balancer of its own.
    pub group: Option<String>,
    /// Its type.
    pub kind: LoadBalancerKind,
    /// Index in [`Traffic::servers`].
    pub server: usize,
    /// Pods or nodes; `None` for pods, if its controller can register them.
    pub target_type: Option<TargetType>,
    /// How it chooses a target; `None` for the default of its type.
    pub algorithm: Option<Algorithm>,
    /// Whether each of its nodes sends to all zones.
    pub cross_zone: Option<bool>,
    /// Whether a new pod becomes Ready only once it is a healthy target.
    pub readiness_gate: bool,
    /// Whether its health check is HTTP rather than TCP; `None` for the default of its type.
    pub check_http: Option<bool>,
    /// The time between two health checks.
    pub check_interval: Option<SimDuration>,
    /// How long a health check waits.
    pub check_timeout: Option<SimDuration>,
    /// Consecutive successes that make a target healthy.
    pub healthy_threshold: Option<u32>,
    /// Consecutive failures that make it unhealthy.
    pub unhealthy_threshold: Option<u32>,
    /// How long after its deregistration a target's connections are cut. An NLB cuts none unless this is given.
    pub deregistration_delay: Option<SimDuration>,
    /// Its idle time-out.
    pub idle_timeout: Option<SimDuration>,
    /// How long a new target's share of the requests grows; zero for off.
    pub slow_start: SimDuration,
    /// Requests a second that it can take before it has grown; `None` for any number.
    pub capacity: Option<f64>,
}

/// The types of load balancer, with the controller that manages each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LoadBalancerKind {
    /// An Application Load Balancer of the AWS Load Balancer Controller.
    #[default]
    Alb,
    /// A Network Load Balancer of that controller.
    Nlb,
    /// A Network Load Balancer of the cloud controller manager.
    NlbInTree,
    /// A Classic Load Balancer with a TCP listener.
    Classic,
    /// A Classic Load Balancer with an HTTP listener.
    ClassicHttp,
}

impl LoadBalancerKind {
    /// Whether it grows by nodes that need addresses; an NLB keeps one address in each zone.
    pub fn grows_by_nodes(self) -> bool {
        !matches!(self, Self::Nlb | Self::NlbInTree)
    }

    /// Its short name: `ALB`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Alb => "ALB",
            Self::Nlb | Self::NlbInTree => "NLB",
            Self::Classic | Self::ClassicHttp => "Classic Load Balancer",
        }
    }

    /// Whether the cloud controller manager manages it, which registers nodes only.
    pub fn is_in_tree(self) -> bool {
        !matches!(self, Self::Alb | Self::Nlb)
    }
}

impl LoadBalancer {
    /// Its type and name: `ALB web`.
    pub fn title(&self) -> String {
        format!("{} {}", self.kind.name(), self.group.as_ref().unwrap_or(&self.name))
    }

    /// What is registered in its target group.
    pub fn targets(&self) -> TargetType {
        self.target_type.unwrap_or(if self.kind.is_in_tree() { TargetType::Instance } else { TargetType::Ip })
    }
}

impl Demand {
    /// The highest rate of a source, in requests a second.
    pub const RATE_MAX: f64 = 1e7;
    /// The most users of a source.
    pub const USERS_MAX: u32 = 1_000_000;

    /// The points of one period of a sine wave between two rates, which reaches the second at `peak_at`.
    pub fn wave([low, peak]: [f64; 2], period: SimDuration, peak_at: SimDuration) -> Vec<(SimDuration, f64)> {
        const PIECES: u64 = 96;
        let point = |at: SimDuration| {
            let angle = std::f64::consts::TAU * (at.as_secs_f64() - peak_at.as_secs_f64()) / period.as_secs_f64();
            (at, low + (peak - low) * (1.0 + libm::cos(angle)) / 2.0)
        };
        (0..=PIECES).map(|piece| point(period * piece / PIECES)).collect()
    }

    /// Requests a second at the start and at the peak. Closed-loop users are taken to wait `response_s` for each answer.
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

    /// In words: `200/s`, `200/s, peak 600/s`, `50 users`.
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
    /// Whether nobody sends requests.
    pub fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    /// All calls, in the order of their callers.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        self.servers.iter().flat_map(|server| &server.calls)
    }

    /// Whether an entry of [`Traffic::servers`] is a Service over several workloads. It has no pods of its own: it repeats
    /// the settings of its largest workload, whose own entry follows. [`crate::Model::service_members`] lists all of them.
    pub fn is_shared_service(&self, server: usize) -> bool {
        self.servers[server + 1..].iter().any(|later| later.deployment == self.servers[server].deployment)
    }

    /// Whether clients or calls send to a server, and not only to a shared Service that selects its pods.
    pub fn is_addressed(&self, server: usize) -> bool {
        self.sources.iter().any(|source| source.server == server) || self.calls().any(|call| call.to == server)
    }

    /// The servers for which [`Traffic::is_addressed`] holds, with their indices. Each has `service.NAME` metrics.
    pub fn addressed_servers(&self) -> impl Iterator<Item = (usize, &Server)> {
        self.servers.iter().enumerate().filter(|(index, _)| self.is_addressed(*index))
    }

    /// Whether other workloads call a server over one long-lived connection each.
    pub fn has_multiplexed_callers(&self, server: usize) -> bool {
        self.calls().any(|call| call.to == server && call.client.connections == Reuse::Multiplexed)
    }

    /// The load balancers that AWS runs: of an IngressGroup, the first entry stands for all.
    pub fn distinct_load_balancers(&self) -> impl Iterator<Item = &LoadBalancer> {
        let all = self.load_balancers.iter().enumerate();
        let is_first = |(index, own): &(usize, &LoadBalancer)| {
            own.group.is_none() || self.load_balancers[..*index].iter().all(|other| other.group != own.group)
        };
        all.filter(is_first).map(|(_, own)| own)
    }
}

impl Plan {
    /// Whether applications get requests.
    pub fn has_traffic(&self) -> bool {
        !self.traffic.is_empty()
    }

    /// Multiplies every rate and every number of users, in the variants too, up to the limits of [`Demand`]. What a request
    /// costs stays the same. A factor that is negative or not a number counts as 0.
    pub fn scale_traffic(&mut self, factor: f64) {
        self.traffic.sources.iter_mut().for_each(|source| source.demand.scale(factor.max(0.0)));
        self.variants.iter_mut().for_each(|variant| variant.plan.scale_traffic(factor));
    }

    /// From the start of the first fault, change, spike or ramp to the end of the last. One without an end of its own lasts
    /// to the end of the run. `None` if nothing happens.
    pub fn disturbance(&self) -> Option<(SimTime, SimTime)> {
        self.disturbance_with(self.end(), [])
    }

    /// The same, where rolling updates are over at `settled`, and with the beginnings and ends of further faults.
    pub(crate) fn disturbance_with(
        &self,
        settled: SimTime,
        faults: impl IntoIterator<Item = (SimTime, Option<SimTime>)>,
    ) -> Option<(SimTime, SimTime)> {
        let steps = self.steps.iter().map(|step| match step.change {
            super::Change::UpdateDeployment { .. } | super::Change::UpdateNodeGroup { .. } if settled > step.at => {
                (step.at, Some(settled))
            }
            _ => (step.at, step.change.lasts().map(|lasts| step.at + lasts)),
        });
        let all = steps.chain(faults).chain(self.traffic.sources.iter().filter_map(|source| source.surge));
        let spans = all.map(|(from, to)| (from, to.map_or(self.end(), |to| to.min(self.end()))));
        spans.reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)))
    }
}
