//! Request outcomes, as integer counts.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

use crate::components::attempts::Tally;
use crate::ids::{BalancerId, GroupId, NodeId, PodId, ServiceId, SourceId, ZoneId};
use crate::latencies::Latencies;

/// The request counts of one traffic source, or of one call between two services.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Flow {
    /// The traffic source or Service that sends the requests.
    pub caller: Caller,
    /// The called Service.
    pub service: ServiceId,
    /// The load balancer in front of the Service, if any.
    pub balancer: Option<BalancerId>,
    /// The request counts of each time window. The list ends with the last window that has a request. A request belongs
    /// to the window in which it was first sent.
    pub windows: Vec<Counts>,
}

impl Flow {
    /// Returns the request counts summed over all time windows.
    pub fn total(&self) -> Counts {
        self.windows.iter().sum()
    }

    /// Counts a new request, notes its time window in `tally`, and returns the counts of that window.
    #[inline(always)]
    pub(crate) fn count_sent(&mut self, now: SimTime, length: SimDuration, tally: &mut Tally) -> &mut Counts {
        if self.windows.len() as u64 * length.as_nanos() <= now.as_nanos() {
            self.add_windows_until(now, length);
        }
        let window = self.windows.len() - 1;
        *tally = tally.in_window(window);
        let counts = &mut self.windows[window];
        counts.sent += tally.weight();
        counts
    }

    /// Returns the counts of the window that contains `time`, which must not be in the future.
    pub(crate) fn window_at_mut(&mut self, time: SimTime, length: SimDuration) -> &mut Counts {
        let window = (time.as_nanos() / length.as_nanos()) as usize;
        if self.windows.len() <= window {
            self.add_windows_until(time, length);
        }
        &mut self.windows[window]
    }

    #[cold]
    #[inline(never)]
    fn add_windows_until(&mut self, now: SimTime, length: SimDuration) {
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

/// The outcomes of a set of requests. Counts can be summed: `windows[a..b].iter().sum::<Counts>()`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Counts {
    /// The number of requests sent, whether successful, failed or still in flight.
    pub sent: u64,
    /// The number of attempts after the first.
    pub retries: u64,
    /// The number of retries that the retry budget denied.
    pub retries_denied: u64,
    /// The latencies of successful requests, measured from the first attempt.
    pub latencies: Latencies,
    /// The failed requests, grouped and sorted by the failure of their last attempt.
    pub losses: Vec<FailureSummary>,
    /// The number of attempts that had to wait for a worker.
    pub queued: u64,
    /// The total wait for workers, in microseconds.
    pub queued_us: u64,
    /// The number of attempts that were delayed by CPU throttling.
    pub throttled: u64,
    /// The number of connections that the clients opened.
    pub connections: u64,
    /// The request and response bytes of all attempts that a pod accepted.
    pub bytes: u64,
    /// The bytes that crossed zones between a load balancer and its target. AWS charges for these bytes only if the
    /// load balancer is an NLB.
    pub bytes_across_zones_balancer: u64,
    /// The bytes that crossed zones inside the cluster: between two pods, or between a NodePort and a pod.
    pub bytes_across_zones_cluster: u64,
}

impl Counts {
    /// Returns the number of successful requests.
    pub fn answered(&self) -> u64 {
        self.latencies.count()
    }

    /// Returns the number of requests that failed after all retries.
    pub fn failed(&self) -> u64 {
        self.losses.iter().map(|summary| summary.count).sum()
    }

    /// Adds the counts of `other` to `self`.
    pub fn merge(&mut self, other: &Counts) {
        self.sent += other.sent;
        self.retries += other.retries;
        self.retries_denied += other.retries_denied;
        self.latencies.merge(&other.latencies);
        other.losses.iter().for_each(|&summary| self.add_failures(summary));
        self.queued += other.queued;
        self.queued_us = self.queued_us.saturating_add(other.queued_us);
        self.throttled += other.throttled;
        self.connections += other.connections;
        self.bytes += other.bytes;
        self.bytes_across_zones_balancer += other.bytes_across_zones_balancer;
        self.bytes_across_zones_cluster += other.bytes_across_zones_cluster;
    }

    /// Returns the counters that are proportional to the number of requests.
    fn scalable_counters_mut(&mut self) -> [&mut u64; 9] {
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

    /// Returns the values of the counters that are proportional to the number of requests.
    fn scalable_counter_values(&self) -> [u64; 9] {
        Counts { latencies: Latencies::default(), losses: Vec::new(), ..*self }.scalable_counters_mut().map(|sum| *sum)
    }

    /// Returns the difference from the earlier counts `before`.
    pub(crate) fn added_since(mut self, before: &Counts) -> Counts {
        self.sent -= before.sent;
        self.scalable_counters_mut()
            .into_iter()
            .zip(before.scalable_counter_values())
            .for_each(|(sum, before)| *sum = sum.saturating_sub(before));
        self.latencies = self.latencies.added_since(&before.latencies);
        for summary in &mut self.losses {
            summary.count -= before
                .losses
                .iter()
                .find(|existing| existing.failure == summary.failure)
                .map_or(0, |existing| existing.count);
        }
        self.losses.retain(|summary| summary.count > 0);
        self
    }

    /// Adds `count` completed requests that were sent within `span`. Their outcomes are extrapolated from `sample`, the
    /// counts of an earlier period that was simulated request by request. `sample` must contain completed requests.
    ///
    /// `uniform` is a random number from 0 to 1 that makes the rounding unbiased. Failures are also added to
    /// `run_total`.
    pub(crate) fn add_extrapolated(
        &mut self,
        sample: &Counts,
        count: u64,
        span: Range<SimTime>,
        uniform: f64,
        run_total: &mut Counts,
    ) {
        let scaled = |part: u64, whole: u64| (part as f64 * count as f64 / whole.max(1) as f64 + uniform) as u64;
        self.sent += count;
        for (sum, sampled) in self
            .scalable_counters_mut()
            .into_iter()
            .zip(sample.scalable_counter_values())
            .filter(|(_, sampled)| *sampled > 0)
        {
            *sum = sum.saturating_add(scaled(sampled, sample.sent));
        }
        let (ended, mut sampled, mut failed) = (sample.answered() + sample.failed(), 0, 0);
        for summary in &sample.losses {
            sampled += summary.count;
            let added = scaled(sampled, ended).min(count) - failed;
            failed += added;
            if added > 0 {
                let margin = (span.end - span.start) / (added + 1);
                let summary =
                    FailureSummary { count: added, first: span.start + margin, last: span.end - margin, ..*summary };
                self.add_failures(summary);
                run_total.add_failures(summary);
            }
        }
        self.latencies.add_extrapolated(&sample.latencies, count - failed, uniform);
    }

    /// Removes and returns one failure of the most frequent kind. `sent` stays unchanged.
    pub(crate) fn take_failure(&mut self) -> Option<Failure> {
        let summary = self.losses.iter_mut().max_by_key(|summary| summary.count)?;
        summary.count -= 1;
        let failure = summary.failure;
        self.losses.retain(|summary| summary.count > 0);
        Some(failure)
    }

    /// Adds the bytes of an attempt. `from` is the zone of the client or load balancer node, `via` the zone of the
    /// target, and `to` the zone of the pod.
    #[inline(always)]
    pub(crate) fn add_bytes(&mut self, bytes: u32, weight: u64, [from, via, to]: [ZoneId; 3]) {
        let bytes = u64::from(bytes) * weight;
        self.bytes += bytes;
        self.bytes_across_zones_balancer += bytes * u64::from(from != via);
        self.bytes_across_zones_cluster += bytes * u64::from(via != to);
    }

    /// Adds an attempt's wait for a worker.
    #[inline(always)]
    pub(crate) fn add_queue_wait(&mut self, time: SimDuration, weight: u64) {
        self.queued += weight;
        self.queued_us = self.queued_us.saturating_add(time.as_nanos() / 1000 * weight);
    }

    /// Replaces the waits for workers and CPU with those that as many requests had in `other`.
    pub(crate) fn take_over_waits(&mut self, other: &Counts) {
        let scaled = |part: u64| (part as f64 * self.sent as f64 / other.sent.max(1) as f64).round() as u64;
        [self.queued, self.queued_us, self.throttled] = [other.queued, other.queued_us, other.throttled].map(scaled);
    }

    pub(crate) fn add_failures(&mut self, summary: FailureSummary) {
        match self.losses.binary_search_by_key(&summary.failure, |existing| existing.failure) {
            Ok(index) => {
                let existing = &mut self.losses[index];
                existing.count += summary.count;
                existing.first = existing.first.min(summary.first);
                existing.last = existing.last.max(summary.last);
            }
            Err(index) => self.losses.insert(index, summary),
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

/// A group of requests that failed with the same symptom and cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FailureSummary {
    /// The symptom and cause.
    pub failure: Failure,
    /// The number of failed requests in the group.
    pub count: u64,
    /// The send time of the group's first request.
    pub first: SimTime,
    /// The send time of the group's last request.
    pub last: SimTime,
}

/// The symptom and root cause of a failed request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Failure {
    /// The error that the client saw.
    pub symptom: Symptom,
    /// The root cause.
    pub cause: Cause,
    /// The Service in which the failure originated: the called one, or one further down the call chain.
    pub at: ServiceId,
}

/// A failure as the client sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Symptom {
    /// 500 from the pod, because of its own error or a failed call.
    Http500,
    /// 502 from a load balancer or a proxy: the target refused or reset the connection.
    Http502,
    /// 503: a load balancer or proxy has no target or no capacity, the pod's queue is full, or Envoy cannot reach the
    /// pod.
    Http503,
    /// 504 from a load balancer or a proxy: the target did not connect or respond in time.
    Http504,
    /// The connection was refused.
    Refused,
    /// The connection was reset.
    Reset,
    /// The client's connect timeout expired.
    ConnectTimeout,
    /// The client's request timeout expired.
    Timeout,
    /// The name did not resolve.
    NameNotResolved,
}

/// The root cause of a failed request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The request was routed to a pod whose port was closed.
    PortClosed,
    /// The request was routed to the address of a pod that no longer existed.
    PodGone,
    /// The process exited while handling the request.
    PodKilled,
    /// The process hung.
    PodFrozen,
    /// The request was routed to a failed or partitioned node, or to a pod on one.
    NodeUnreachable,
    /// The request was routed to a pod or node in a failed zone.
    ZoneDark,
    /// The network dropped the request's packets.
    Network,
    /// The client could not reach the load balancer node whose address it used.
    BalancerUnreachable,
    /// The load balancer had not scaled up enough.
    BalancerOverloaded,
    /// The load balancer had no target.
    NoTarget,
    /// kube-proxy, or a client-side load balancer, had no endpoint.
    NoEndpoint,
    /// The load balancer reset the connection to a deregistered or unhealthy target.
    ConnectionCut,
    /// The request was sent on an idle connection that the peer had closed.
    IdleClosed,
    /// The pod's queue was full.
    QueueFull,
    /// The request timed out after waiting for a worker.
    Queueing,
    /// The request timed out after being delayed by CPU throttling.
    Throttled,
    /// The service time alone exceeded the timeout.
    Slow,
    /// The application returned an error.
    Application,
    /// CoreDNS did not respond, or returned an error. The lookup was for the Service, or one that its pod needed.
    Dns,
}

/// A load balancer event for the timeline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum BalancerEvent {
    /// A target changed its state.
    Target(GroupId, Target, TargetEvent),
    /// A target group as a whole changed its state.
    Group(GroupId, GroupHealth),
    /// A load balancer's address in a zone was removed from DNS. Clients may use the address until their DNS caches
    /// expire.
    LeftDns(BalancerId, ZoneId),
    /// A load balancer's address in a zone returned to DNS.
    JoinedDns(BalancerId, ZoneId),
}

/// A member of a target group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Target {
    /// A pod, in a target group of type `ip`.
    Pod(PodId),
    /// A node, in a target group of type `instance`.
    Node(NodeId),
}

/// A state change of a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TargetEvent {
    /// The controller registered the target.
    Registered,
    /// The target passed its health checks and receives traffic.
    Healthy,
    /// The target failed its health checks.
    Unhealthy,
    /// The controller deregistered the target.
    Deregistered,
    /// The load balancer stopped sending traffic to the unhealthy or deregistered target.
    OutOfRotation,
}

/// The state of a target group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum GroupHealth {
    /// At least one target is healthy.
    Serving,
    /// No target is healthy: an ALB or NLB fails open, and a Classic Load Balancer rejects requests.
    NoneHealthy,
    /// The group has no target that could receive traffic.
    Empty,
}

/// The cumulative and current load of a pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PodLoad {
    /// The number of requests accepted since the pod was added.
    pub accepted: u64,
    /// The total CPU time used by the accepted requests. To get the pod's CPU usage in cores, divide the difference
    /// between two readings by the time between them.
    pub cpu: SimDuration,
    /// The number of requests in the pod: queued, running or waiting for calls.
    pub in_flight: u32,
    /// The time that a kubelet HTTP probe would wait for a response; `None` if the pod is not serving.
    pub probe: Option<SimDuration>,
}
