//! API call latency as the Kubernetes SLOs define it. Latency is measured at the API server, from the arrival of a
//! request to its response.
//!
//! Each pair of verb and resource gets one p99 latency per five-minute window. The result for the pair is the 99th
//! percentile of those per-window values.
//!
//! Source: kubernetes/community, sig-scalability/slos/api_call_latency.md.

use crate::api_op::{ApiOp, Verb, WorkKind};
use crate::measures::duration_metric;
use crate::plan::Plan;
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// The kinds of calls that have separate SLOs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SloScope {
    /// Calls that change one object: at most 1 s.
    Mutating,
    /// Reads of one object: at most 1 s.
    SingleObjectRead,
    /// Reads of a namespace or the cluster: at most 30 s.
    ListRead,
}

/// Collects the API call latency of each verb for the Kubernetes SLOs.
#[derive(Clone, Debug)]
pub struct SloMetrics {
    is_disabled: bool,
    counted_from: SimTime,
    current_window: u64,
    verbs: Vec<VerbLatency>,
}

#[derive(Clone, Debug, Default)]
struct VerbLatency {
    scope: Option<SloScope>,
    latency: Histogram,
    /// The p99 latency of each finished five-minute window that had calls.
    window_p99s: Vec<SimDuration>,
}

impl SloMetrics {
    /// Creates a collector that counts calls arriving from `counted_from`. It records nothing if `off` is set.
    pub fn new(counted_from: SimTime, off: bool) -> Self {
        SloMetrics {
            is_disabled: off,
            counted_from,
            current_window: 0,
            verbs: vec![VerbLatency::default(); ApiOp::VERBS],
        }
    }

    /// Records the response to a call that arrived at `arrived`. Watches and other long-running streaming requests are
    /// not counted.
    #[inline]
    #[cfg(test)]
    pub fn record_response(&mut self, now: SimTime, arrived: SimTime, op: ApiOp) {
        self.record_responses(now, arrived, op, 1);
    }

    /// Records `count` responses with the same latency.
    #[inline(always)]
    pub(crate) fn record_responses(&mut self, now: SimTime, arrived: SimTime, op: ApiOp, count: u64) {
        if self.is_disabled
            || arrived < self.counted_from
            || op.verb_kind() == Verb::Watch
            || op.work() == WorkKind::Stream
        {
            return;
        }
        let window = now.saturating_since(self.counted_from).as_nanos() / Plan::SLO_WINDOW.as_nanos();
        if self.current_window < window {
            self.close_windows_before(window);
        }
        let calls = &mut self.verbs[op.verb().0];
        calls.scope = Some(match op.work() {
            WorkKind::Write => SloScope::Mutating,
            WorkKind::QuorumRead | WorkKind::Stream => SloScope::SingleObjectRead,
            WorkKind::List | WorkKind::Cached => SloScope::ListRead,
        });
        calls.latency.record_many(now.saturating_since(arrived), count);
    }

    /// Stores each verb's p99 latency for the current five-minute window, and moves on to the window with index
    /// `window`.
    #[cold]
    fn close_windows_before(&mut self, window: u64) {
        self.current_window = window;
        for calls in &mut self.verbs {
            if let Some(p99) = calls.latency.quantile(0.99) {
                calls.window_p99s.push(p99);
                calls.latency.clear();
            }
        }
    }

    /// Returns one metric per SLO: mutating calls, single-object reads, and lists. Each metric is the latency of the
    /// slowest pair of verb and resource.
    pub fn finish_metrics(&mut self) -> Vec<Metric> {
        self.close_windows_before(u64::MAX);
        vec![
            duration_metric("slo.mutating", self.worst_p99_in_scope(SloScope::Mutating)),
            duration_metric("slo.read.resource", self.worst_p99_in_scope(SloScope::SingleObjectRead)),
            duration_metric("slo.read.cluster", self.worst_p99_in_scope(SloScope::ListRead)),
        ]
    }

    fn worst_p99_in_scope(&self, scope: SloScope) -> Option<SimDuration> {
        let pairs = self.verbs.iter().filter(|calls| calls.scope == Some(scope));
        pairs.filter_map(|calls| percentile_99(&calls.window_p99s)).max()
    }
}

/// Returns the smallest value that at least 99 % of the values do not exceed.
fn percentile_99(values: &[SimDuration]) -> Option<SimDuration> {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    let rank = (sorted.len() * 99).div_ceil(100);
    rank.checked_sub(1).map(|at| sorted[at])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::NodeId;

    fn at(seconds: f64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs_f64(seconds)
    }

    #[test]
    fn slo_of_a_short_run_is_its_worst_window_after_warm_up() {
        let mut metrics = SloMetrics::new(at(60.0), false);
        metrics.record_response(at(50.0), at(10.0), ApiOp::RenewLease(NodeId(0)));
        for call in 0..1000 {
            let started_at = 100.0 + f64::from(call) / 10.0;
            metrics.record_response(at(started_at + 0.01), at(started_at), ApiOp::RenewLease(NodeId(0)));
        }
        for call in 0..100 {
            let started_at = 400.0 + f64::from(call) / 10.0;
            let latency = if call < 2 { 3.0 } else { 0.02 };
            metrics.record_response(at(started_at + latency), at(started_at), ApiOp::RenewLease(NodeId(0)));
        }
        let measures = metrics.finish_metrics();
        let mutating = measures[0].value.expect("there were calls");
        assert!((mutating - 3.0).abs() < 0.05, "2 of 100 calls in the second window took 3 s: {mutating}");
        assert_eq!(measures[1].value, None);
    }
}
