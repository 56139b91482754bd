//! Request outcomes, as integer counts.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

use crate::ids::{BalancerId, GroupId, NodeId, PodId, ServiceId, SourceId, ZoneId};
use crate::latencies::Latencies;

/// The counts of one source, or of one call between two services.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Flow {
    /// The sender.
    pub caller: Caller,
    /// The Service that it calls.
    pub service: ServiceId,
    /// The load balancer between them.
    pub balancer: Option<BalancerId>,
    /// Counts by the window in which a request was first sent, up to the last window with a request.
    pub windows: Vec<Counts>,
}

impl Flow {
    /// All windows together.
    pub fn total(&self) -> Counts {
        self.windows.iter().sum()
    }

    /// Counts a new request, and returns its window.
    #[inline(always)]
    pub(crate) fn count_sent(&mut self, now: SimTime, length: SimDuration) -> (u32, &mut Counts) {
        if self.windows.len() as u64 * length.as_nanos() <= now.as_nanos() {
            self.open_windows(now, length);
        }
        let window = self.windows.len() - 1;
        let counts = &mut self.windows[window];
        counts.sent += 1;
        (window as u32, counts)
    }

    /// The window of a time that is not in the future.
    pub(crate) fn window_at(&mut self, time: SimTime, length: SimDuration) -> &mut Counts {
        let window = (time.as_nanos() / length.as_nanos()) as usize;
        if self.windows.len() <= window {
            self.open_windows(time, length);
        }
        &mut self.windows[window]
    }

    #[cold]
    #[inline(never)]
    fn open_windows(&mut self, now: SimTime, length: SimDuration) {
        self.windows.resize_with((now.as_nanos() / length.as_nanos()) as usize + 1, Counts::default);
    }
}

/// The sender of requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Caller {
    /// The clients of a source.
    Source(SourceId),
    /// The pods of a Service.
    Service(ServiceId),
}

/// What became of some requests. Counts can be summed: `windows[a..b].iter().sum::<Counts>()`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Counts {
    /// Requests: answered, failed, or still in flight.
    pub sent: u64,
    /// Tries after the first.
    pub retries: u64,
    /// Retries that the budget did not allow.
    pub retries_denied: u64,
    /// The latencies of the answered requests, from the first try on.
    pub latencies: Latencies,
    /// The failed requests, by the failure of their last try; sorted by it.
    pub losses: Vec<Loss>,
    /// Tries that got a worker after waiting for it.
    pub queued: u64,
    /// The sum of their waits, in microseconds.
    pub queued_us: u64,
    /// Tries that a CPU limit delayed.
    pub throttled: u64,
    /// Connections that the clients opened.
    pub connections: u64,
    /// The bytes of the tries that a pod accepted, with their responses.
    pub bytes: u64,
    /// Those that crossed zones from a load balancer to its target. AWS charges for them on an NLB only.
    pub bytes_across_zones_balancer: u64,
    /// Those that crossed zones from a pod or a node port to a pod.
    pub bytes_across_zones_cluster: u64,
}

impl Counts {
    /// Requests that were answered.
    pub fn answered(&self) -> u64 {
        self.latencies.count()
    }

    /// Requests that failed for good.
    pub fn failed(&self) -> u64 {
        self.losses.iter().map(|loss| loss.count).sum()
    }

    /// Adds other counts to these.
    pub fn merge(&mut self, other: &Counts) {
        self.sent += other.sent;
        self.retries += other.retries;
        self.retries_denied += other.retries_denied;
        self.latencies.merge(&other.latencies);
        other.losses.iter().for_each(|&loss| self.lose(loss));
        self.queued += other.queued;
        self.queued_us = self.queued_us.saturating_add(other.queued_us);
        self.throttled += other.throttled;
        self.connections += other.connections;
        self.bytes += other.bytes;
        self.bytes_across_zones_balancer += other.bytes_across_zones_balancer;
        self.bytes_across_zones_cluster += other.bytes_across_zones_cluster;
    }

    /// The sums that grow in proportion to the requests.
    fn sums(&mut self) -> [&mut u64; 9] {
        [
            &mut self.retries,
            &mut self.retries_denied,
            &mut self.queued,
            &mut self.queued_us,
            &mut self.throttled,
            &mut self.connections,
            &mut self.bytes,
            &mut self.bytes_across_zones_balancer,
            &mut self.bytes_across_zones_cluster,
        ]
    }

    /// Their values.
    fn sum_values(&self) -> [u64; 9] {
        Counts { latencies: Latencies::default(), losses: Vec::new(), ..*self }.sums().map(|sum| *sum)
    }

    /// What has been added since these counts were `before`.
    pub(crate) fn since(mut self, before: &Counts) -> Counts {
        self.sent -= before.sent;
        self.sums().into_iter().zip(before.sum_values()).for_each(|(sum, before)| *sum = sum.saturating_sub(before));
        self.latencies = self.latencies.since(&before.latencies);
        for loss in &mut self.losses {
            loss.count -=
                before.losses.iter().find(|known| known.failure == loss.failure).map_or(0, |known| known.count);
        }
        self.losses.retain(|loss| loss.count > 0);
        self
    }

    /// Adds `count` requests that were sent within `span` and have ended, in the proportions of a sample in which some have.
    /// A uniform random value decides all rounding, so that no mean is biased. The failed ones are also added to `all`.
    pub(crate) fn add_like(
        &mut self,
        sample: &Counts,
        count: u64,
        span: Range<SimTime>,
        uniform: f64,
        all: &mut Counts,
    ) {
        let scaled = |part: u64, whole: u64| (part as f64 * count as f64 / whole.max(1) as f64 + uniform) as u64;
        self.sent += count;
        for (sum, sampled) in self.sums().into_iter().zip(sample.sum_values()).filter(|(_, sampled)| *sampled > 0) {
            *sum = sum.saturating_add(scaled(sampled, sample.sent));
        }
        let (ended, mut sampled, mut failed) = (sample.answered() + sample.failed(), 0, 0);
        for loss in &sample.losses {
            sampled += loss.count;
            let added = scaled(sampled, ended).min(count) - failed;
            failed += added;
            if added > 0 {
                let margin = (span.end - span.start) / (added + 1);
                let loss = Loss { count: added, first: span.start + margin, last: span.end - margin, ..*loss };
                self.lose(loss);
                all.lose(loss);
            }
        }
        self.latencies.add_like(&sample.latencies, count - failed, uniform);
    }

    /// Removes one failed request of the most frequent kind, without changing the number sent.
    pub(crate) fn take_failure(&mut self) -> Option<Failure> {
        let loss = self.losses.iter_mut().max_by_key(|loss| loss.count)?;
        loss.count -= 1;
        let failure = loss.failure;
        self.losses.retain(|loss| loss.count > 0);
        Some(failure)
    }

    /// Counts the bytes of a try by the zones of its start, its target and its pod.
    #[inline(always)]
    pub(crate) fn carry(&mut self, bytes: u32, [from, via, to]: [ZoneId; 3]) {
        let bytes = u64::from(bytes);
        self.bytes += bytes;
        self.bytes_across_zones_balancer += bytes * u64::from(from != via);
        self.bytes_across_zones_cluster += bytes * u64::from(via != to);
    }

    /// Counts a try's wait for a worker.
    #[inline(always)]
    pub(crate) fn wait(&mut self, time: SimDuration) {
        self.queued += 1;
        self.queued_us = self.queued_us.saturating_add(time.as_nanos() / 1000);
    }

    pub(crate) fn lose(&mut self, loss: Loss) {
        match self.losses.binary_search_by_key(&loss.failure, |known| known.failure) {
            Ok(index) => {
                let known = &mut self.losses[index];
                known.count += loss.count;
                known.first = known.first.min(loss.first);
                known.last = known.last.max(loss.last);
            }
            Err(index) => self.losses.insert(index, loss),
        }
    }
}

impl<'a> std::iter::Sum<&'a Counts> for Counts {
    fn sum<I: Iterator<Item = &'a Counts>>(parts: I) -> Counts {
        let mut sum = Counts::default();
        parts.for_each(|part| sum.merge(part));
        sum
    }
}

/// Requests that failed in the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Loss {
    /// How and why.
    pub failure: Failure,
    /// How many.
    pub count: u64,
    /// When the first of them was sent.
    pub first: SimTime,
    /// When the last of them was sent.
    pub last: SimTime,
}

/// How and why a request failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Failure {
    /// What the client saw.
    pub symptom: Symptom,
    /// The root cause.
    pub cause: Cause,
    /// The Service at which the cause lay: the one called, or one further down the chain of calls.
    pub at: ServiceId,
}

/// What a client sees of a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Symptom {
    /// 500 from the pod: its own error, or a call of its that failed.
    Http500,
    /// 502 from a load balancer or a proxy: the target refused or reset the connection.
    Http502,
    /// 503: a load balancer or a proxy has no target or no capacity, the pod's queue is full, or Envoy cannot reach it.
    Http503,
    /// 504 from a load balancer or a proxy: the target did not connect or answer in time.
    Http504,
    /// The connection was refused.
    Refused,
    /// The connection was reset.
    Reset,
    /// The client's connect time-out expired.
    ConnectTimeout,
    /// The client's request time-out expired.
    Timeout,
    /// The name did not resolve.
    NameNotResolved,
}

/// Why a request failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// It was routed to a pod whose port was closed.
    PortClosed,
    /// It was routed to the address of a pod that no longer existed.
    PodGone,
    /// The process ended while it held the request.
    PodKilled,
    /// The process hung.
    PodFrozen,
    /// It was routed to a node that was dead or cut off, or to a pod on one.
    NodeUnreachable,
    /// It was routed to a pod or node in a dark zone.
    ZoneDark,
    /// The network between two zones lost its packets.
    Network,
    /// The client used the load balancer's address in a zone that it could not reach.
    BalancerUnreachable,
    /// The load balancer had not grown enough.
    BalancerOverloaded,
    /// The load balancer had no target to send it to.
    NoTarget,
    /// kube-proxy, or a caller with its own list, had no endpoint to send it to.
    NoEndpoint,
    /// The load balancer cut the connection of a deregistered or unhealthy target.
    ConnectionCut,
    /// It was sent on an idle connection that the other side had closed.
    IdleClosed,
    /// The pod's queue was full.
    QueueFull,
    /// It timed out after waiting for a worker.
    Queueing,
    /// It timed out after the pod's CPU limit had delayed it.
    Throttled,
    /// The work itself took longer than the time-out.
    Slow,
    /// The application answered with an error.
    Application,
    /// CoreDNS did not answer.
    Dns,
}

/// Something that a load balancer did, for the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Moment {
    /// A target changed its state.
    Target(GroupId, Target, TargetEvent),
    /// A target group as a whole changed its state.
    Group(GroupId, GroupHealth),
    /// A balancer's address in a zone left DNS. Clients may use it until their caches expire.
    LeftDns(BalancerId, ZoneId),
    /// The address is back in DNS.
    JoinedDns(BalancerId, ZoneId),
}

/// A member of a target group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Target {
    /// A pod.
    Pod(PodId),
    /// A node.
    Node(NodeId),
}

/// What happens to a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TargetEvent {
    /// The controller registered it.
    Registered,
    /// It passed its health checks, and gets traffic.
    Healthy,
    /// It failed its health checks.
    Unhealthy,
    /// The controller deregistered it.
    Deregistered,
    /// The balancer stopped sending to it, after it became unhealthy or was deregistered.
    OutOfRotation,
}

/// The state of a target group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum GroupHealth {
    /// It has a healthy target.
    Serving,
    /// No target is healthy: an ALB or NLB fails open, and a Classic Load Balancer rejects requests.
    NoneHealthy,
    /// It has no target that could get traffic.
    Empty,
}

/// What a pod has done, and is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PodLoad {
    /// Requests that it has accepted since it was added.
    pub accepted: u64,
    /// The CPU time that they have used. Utilization is the difference of two readings over the time between them.
    pub cpu: SimDuration,
    /// Requests that it holds now: waiting, being worked on, or waiting for their calls.
    pub in_flight: u32,
    /// How long a kubelet's HTTP probe would wait now; `None` if the server is not serving.
    pub probe: Option<SimDuration>,
}
