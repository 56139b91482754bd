//! Groups failed application requests into episodes: periods in which the target Service's pod counts stay the same.
//! Also keeps the number of desired, ready and responding pods of each Service over time. Reports use both to explain
//! failed and delayed requests.

use crate::cause::{Cause, TimelineEventId};
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::ids::{NodeId, PodId};
use crate::record::{BusyWindow, FailureEpisode, FlowRecord, PodExit, RunPhase, ServerLoad, ServerState};
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::{Caller, Counts, Failure, Flow};
use std::ops::Range;

/// The pod counts over time of each workload or Service that receives application requests (a "server" in the plan).
#[derive(Clone, Debug, Default)]
pub(crate) struct ServicePodHistory {
    /// For each server, the pod counts over time. Each entry holds the time of a change and the new state.
    states: Vec<Vec<(SimTime, ServerState)>>,
    /// For each server, the last time that one of its pods stopped serving, how the pod stopped, and the cause.
    last_pod_exits: Vec<Option<(SimTime, PodExit, Cause)>>,
}

/// The request counts of a finished run, and the context that explains failed requests: the pod counts of the serving
/// workloads, and the timing of the faults.
pub(super) struct RequestFailureContext<'r> {
    pub(super) pod_history: &'r ServicePodHistory,
    pub(super) flows: &'r [Flow],
    pub(super) window: SimDuration,
    /// The indices of the time windows after the warm-up.
    pub(super) measured_windows: Range<usize>,
    /// The indices of the time windows before, during and after the faults or changes. Empty if the run has no fault or
    /// change.
    pub(super) phase_windows: Vec<(RunPhase, Range<usize>)>,
    /// The interval at which pod counts are recorded. A change can appear in `pod_history` up to this much later than
    /// it happened.
    pub(super) pod_sample_interval: SimDuration,
    /// The time without failed requests after which a burst of failures counts as over.
    pub(super) max_gap_within_episode: SimDuration,
}

/// The request attempts that a service receives in one time window.
#[derive(Clone, Copy, Default)]
struct Attempts {
    all: f64,
    without_retries: f64,
}

impl ServicePodHistory {
    pub fn new(servers: usize) -> Self {
        ServicePodHistory { states: vec![Vec::new(); servers], last_pod_exits: vec![None; servers] }
    }

    /// Records that a pod of the workload or Service `server` has stopped serving.
    pub fn record_pod_exit(&mut self, now: SimTime, server: usize, exit: PodExit, cause: Cause) {
        self.last_pod_exits[server] = Some((now, exit, cause));
    }

    /// Records the pod counts of the workload or Service `server`. `backends` holds the indices of the workloads whose
    /// pods handle the requests to `server`, in the same numbering as `server`.
    pub(super) fn record_state(&mut self, now: SimTime, server: usize, backends: &[usize], mut state: ServerState) {
        let exit = backends.iter().filter_map(|backend| self.last_pod_exits[*backend]).max_by_key(|(at, ..)| *at);
        state.last_exit = exit.map(|(_, exit, _)| exit);
        state.exit_event = exit.and_then(|(.., cause)| cause).map(TimelineEventId::index);
        let states = &mut self.states[server];
        if states.last().is_none_or(|(_, last)| *last != state) {
            states.push((now, state));
        }
    }

    /// Returns the pod counts of the workload or Service `server` at its worst moment between `from` and `until`. The
    /// worst moment has the fewest usable pods. The latest moment wins a tie.
    fn worst_state_between(&self, server: usize, from: SimTime, until: SimTime) -> Option<ServerState> {
        let states = self.states.get(server)?;
        let first = states.partition_point(|(since, _)| *since <= from).saturating_sub(1);
        let end = states.partition_point(|(since, _)| *since <= until);
        let usable = |state: &ServerState| (state.answering, state.targets);
        states[first..end].iter().rev().map(|(_, state)| *state).min_by_key(usable)
    }
}

impl RequestFailureContext<'_> {
    /// Splits the requests of `flow` that failed with `failure` into episodes. A flow is the requests from one sender
    /// to one service. An episode is a period in which the service's pod counts and the `RunPhase` stay the same.
    ///
    /// `index` is the position of this kind of failure in the run record's list of failed requests.
    pub(super) fn failure_episodes(&self, flow: &Flow, failure: Failure, index: usize) -> Vec<FailureEpisode> {
        let mut episodes: Vec<FailureEpisode> = Vec::new();
        for window in self.measured_windows.clone() {
            let losses = flow.windows.get(window).map_or(&[][..], |counts| &counts.losses);
            let Some(loss) = losses.iter().find(|loss| loss.failure == failure) else { continue };
            let episode = FailureEpisode {
                failure: index,
                count: loss.count,
                first: loss.first,
                last: loss.last,
                phase: self
                    .phase_windows
                    .iter()
                    .find(|(_, windows)| windows.contains(&window))
                    .map(|(phase, _)| *phase),
                server: self.pod_history.worst_state_between(
                    failure.at.index(),
                    loss.first,
                    loss.last + self.pod_sample_interval,
                ),
                load: self.request_rates_at_service(failure.at.index(), window),
            };
            let continues = |last: &&mut FailureEpisode| {
                (last.phase, last.server) == (episode.phase, episode.server)
                    && episode.first < last.last + self.max_gap_within_episode
            };
            match episodes.last_mut().filter(continues) {
                Some(last) => extend_episode(last, &episode),
                None => episodes.push(episode),
            }
        }
        episodes
    }

    /// Sums the request counts of one sender (a traffic source or a service-to-service call). The sum covers `phase`,
    /// or the whole run if `phase` is `None`.
    pub(super) fn flow_record(&self, sender: usize, phase: Option<RunPhase>) -> FlowRecord {
        let phase_windows = self.phase_windows.iter().find(|(other, _)| Some(*other) == phase);
        let windows = phase_windows.map_or(&self.measured_windows, |(_, windows)| windows);
        let flow = &self.flows[sender];
        let counts = || flow.windows.iter().enumerate().take(windows.end).skip(windows.start);
        let sum = |value: fn(&Counts) -> u64| counts().map(|(_, counts)| value(counts)).fold(0, u64::saturating_add);
        let waited = counts().filter(|(_, counts)| counts.queued + counts.throttled > 0);
        let busiest = waited.max_by_key(|(_, counts)| (counts.queued_us, counts.throttled)).and_then(|(window, _)| {
            let (from, server) = (SimTime::ZERO + self.window * window as u64, flow.service.index());
            let state = self.pod_history.worst_state_between(server, from, from + self.window)?;
            Some(BusyWindow { from, server: state, load: self.request_rates_at_service(server, window) })
        });
        FlowRecord {
            sender,
            phase,
            sent: sum(|counts| counts.sent),
            retries: sum(|counts| counts.retries),
            queued: sum(|counts| counts.queued),
            queued_s: sum(|counts| counts.queued_us) as f64 / 1e6,
            throttled: sum(|counts| counts.throttled),
            busiest,
        }
    }

    fn request_rates_at_service(&self, server: usize, window: usize) -> ServerLoad {
        // For each service, sum the actual request attempts, and also the attempts that it would get if no caller
        // retried. The second sum depends on the totals of the calling service. `flows` lists the requests to a service
        // before the calls that the service makes, so those totals are complete when they are needed.
        let mut totals = vec![Attempts::default(); server + 1];
        for flow in self.flows.iter().filter(|flow| flow.service.index() <= server) {
            let Some(counts) = flow.windows.get(window) else { continue };
            let caller_totals = match flow.caller {
                Caller::Source(_) => None,
                Caller::Service(caller) => totals.get(caller.index()).filter(|total| total.all > 0.0),
            };
            let original_share = caller_totals.map_or(1.0, |total| total.without_retries / total.all);
            let total = &mut totals[flow.service.index()];
            total.all += (counts.sent + counts.retries) as f64;
            total.without_retries += counts.sent as f64 * original_share;
        }
        let seconds = self.window.as_secs_f64();
        ServerLoad {
            attempts_per_s: totals[server].all / seconds,
            without_retries_per_s: totals[server].without_retries / seconds,
        }
    }
}

/// Extends a period of failed requests with a later one. The request rates of the two periods are averaged, weighted by
/// the number of failed requests.
fn extend_episode(episode: &mut FailureEpisode, later: &FailureEpisode) {
    let weight = later.count as f64 / (episode.count + later.count) as f64;
    let load = &mut episode.load;
    load.attempts_per_s += weight * (later.load.attempts_per_s - load.attempts_per_s);
    load.without_retries_per_s += weight * (later.load.without_retries_per_s - load.without_retries_per_s);
    episode.count += later.count;
    episode.last = later.last;
}

/// Merges periods of failed requests into one. The result takes its phase, pod counts and request rates from the period
/// with the most failures.
pub(super) fn merge_episodes(episodes: &[FailureEpisode]) -> Option<FailureEpisode> {
    let largest = episodes.iter().max_by_key(|episode| episode.count)?;
    let count = episodes.iter().map(|episode| episode.count).sum();
    Some(FailureEpisode { count, first: episodes.first()?.first, last: episodes.last()?.last, ..largest.clone() })
}

/// Returns why a pod has stopped running: its node was lost, or it was killed or deleted.
pub(crate) fn classify_pod_exit(cluster: &ClusterState, pod: PodId, node: NodeId) -> PodExit {
    let state = &cluster.pods[pod.index()];
    match (state.object(), state.containers()) {
        _ if !cluster.nodes[node.index()].is_running() => PodExit::NodeLost,
        (_, Containers::Restarting) | (PodObjectState::Finished | PodObjectState::Bound, _) => PodExit::Killed,
        _ => PodExit::Deleted,
    }
}
