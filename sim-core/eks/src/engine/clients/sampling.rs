//! Decides when only a sample of the open-loop requests is simulated, each of which then counts for many.
//!
//! A sample puts too little load on the control plane, so it is valid only while the whole load would be served at
//! once. [`ApiLoad::sampling`](crate::objects::ApiLoad::sampling) says that this holds for the healthy cluster.
//! Sampling pauses:
//!
//! - around a fault or change that can reach the control plane, and while such a fault slows it;
//! - when a client starts or is lost, an API server comes or goes, or etcd has another leader;
//! - while the control plane is busy, or etcd is nearly full or being defragmented;
//! - when a request fails after it has connected, or is so slow that the whole load would fill a connection or a
//!   priority level.
//!
//! The same checks see the whole load during a pause, so an overload extends the pause for as long as it lasts.
//! The limits are assumptions, which `tests/generated/shortcuts.py` compares with `--exact`.

use crate::api_op::Outcome;
use crate::engine::api_server::health::is_compatible_with_fast_path;
use crate::engine::api_server::load_meter::LoadMeter;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::faults::state::Faults;
use crate::fault::{Action, Target};
use crate::ids::MemberId;
use crate::model::Model;
use crate::objects::fast_path_limits::{SAMPLING_LEAD_TIME, SAMPLING_SETTLING_TIME};
use crate::plan::Change;
use sim_kernel::SimTime;
use std::ops::Range;

/// The most requests that a sampled client may have in flight at its whole rate: half of a connection's streams.
const IN_FLIGHT_MAX: f64 = 50.0;
/// The fewest requests per second in the sample of a client, so that its failures are seen. A measured load is
/// replayed by five clients, which share that rate.
const SAMPLED_RATE_MIN: f64 = 1.0;
const SAMPLED_RATE_MIN_OF_REPLAY: f64 = 0.2;
/// The requests per second of each client in a [`Detail::LargeSample`], which gives 100 in a window of the metrics.
const LARGE_SAMPLE_RATE: f64 = 10.0;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Detail {
    Sample,
    /// For requests that cannot connect. They put no load on the control plane, but their share must be measured.
    LargeSample,
    /// Sampling is paused.
    EveryRequest,
}

#[derive(Clone, Debug, Default)]
struct ClientSample {
    /// The requests per second of the whole load.
    rate: f64,
    /// The number of requests that a sampled one counts for.
    weight: u64,
    /// The responses since the last one whose latency was checked.
    unchecked: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LoadSampling {
    /// One for each in-cluster client, or none if nothing is ever sampled.
    clients: Vec<ClientSample>,
    /// Each change of the detail, in time order.
    switches: Vec<(SimTime, Detail)>,
    large_sample_until: SimTime,
    paused_until: SimTime,
    planned_pauses: Vec<Range<SimTime>>,
    load: LoadMeter,
    /// The number of ready API servers and etcd's leader, at the last measurement.
    layout: Option<(usize, Option<MemberId>)>,
}

impl LoadSampling {
    pub fn new(model: &Model) -> LoadSampling {
        let load = &model.objects.api_load;
        let Some(interval) = load.sampling.filter(|it| *it > 1 && !model.objects.exact) else {
            return LoadSampling::default();
        };
        let mut clients = Vec::new();
        for (index, client) in model.workloads.iter().enumerate() {
            let rate_per_process: f64 = load.indices_of_client(index).map(|at| load.requests[at].per_second).sum();
            let rate = rate_per_process * f64::from(client.replicas.unwrap_or(model.cluster.nodes()));
            let sampled_rate =
                if load.replaying_clients.contains(&index) { SAMPLED_RATE_MIN_OF_REPLAY } else { SAMPLED_RATE_MIN };
            clients.push(ClientSample {
                rate,
                weight: ((rate / sampled_rate) as u64).clamp(1, interval.into()),
                unchecked: 0,
            });
        }
        LoadSampling { clients, ..LoadSampling::default() }
    }

    pub fn is_enabled(&self) -> bool {
        !self.clients.is_empty()
    }

    pub fn switch_count(&self) -> u64 {
        self.switches.len() as u64
    }

    fn detail_at(&self, at: SimTime) -> Detail {
        let earlier = &self.switches[..self.switches.partition_point(|(switch, _)| *switch < at)];
        earlier.last().map_or(Detail::Sample, |(_, detail)| *detail)
    }

    /// Returns the number of requests that one of `client` counts for, if it was sent at `sent_at`.
    pub fn weight_at(&self, client: usize, sent_at: SimTime) -> u64 {
        let ClientSample { rate, weight, .. } = self.clients[client];
        match self.detail_at(sent_at) {
            Detail::Sample => weight,
            Detail::LargeSample => ((rate / LARGE_SAMPLE_RATE) as u64).clamp(1, weight),
            Detail::EveryRequest => 1,
        }
    }

    /// Plans a pause around `at`, when a step that can affect API requests starts or ends.
    pub fn expect_step(&mut self, at: SimTime, action: &Action) {
        if !self.is_enabled() {
            return;
        }
        let end = match action {
            Action::Fault(fault) if targets_data_plane(&fault.target) => return,
            Action::Change(Change::DrainNodes { .. } | Change::UpdateNodeGroup { .. } | Change::NewAmi { .. }) => {
                return;
            }
            // The load is known to be light only for the initial capacity.
            Action::Change(Change::SetParameter { .. } | Change::ChangeTier { .. }) => SimTime::MAX,
            _ => at + SAMPLING_SETTLING_TIME,
        };
        self.planned_pauses.push(SimTime::ZERO + at.saturating_since(SimTime::ZERO + SAMPLING_LEAD_TIME)..end);
    }

    /// Pauses from the next [`Self::update`] until the control plane has settled after `at`.
    pub fn pause_through(&mut self, at: SimTime) {
        self.paused_until = self.paused_until.max(at + SAMPLING_SETTLING_TIME);
    }

    /// Enlarges the sample if a request could not connect, and pauses if it has failed otherwise or was slow.
    pub fn on_response(&mut self, now: SimTime, sent_at: SimTime, client: usize, outcome: Outcome) {
        // A pause looks at as many latencies as a sample does. Among all of them, one would always be long.
        let weight = self.weight_at(client, sent_at);
        let sample = &mut self.clients[client];
        let is_checked = sample.unchecked + weight >= sample.weight;
        sample.unchecked = if is_checked { 0 } else { sample.unchecked + weight };
        let in_flight = sample.rate * now.saturating_since(sent_at).as_secs_f64();
        if matches!(outcome, Outcome::DialFailed | Outcome::Refused) {
            self.large_sample_until = now + SAMPLING_SETTLING_TIME;
        } else if outcome.is_error() || (is_checked && in_flight > IN_FLIGHT_MAX) {
            self.pause_through(now);
        }
    }

    /// Pauses if the control plane is busy, has changed or is slowed by a fault. Does nothing between measurements.
    pub(super) fn pause_if_control_plane_is_disturbed(
        &mut self,
        now: SimTime,
        api: &ApiLayer,
        etcd: &EtcdCluster,
        faults: &Faults,
    ) {
        if !self.load.is_due(now) {
            return;
        }
        let is_busy = !self.load.measure(api, etcd, now) || self.load.has_busy_level();
        let layout = (api.servers.iter().filter(|server| server.is_ready()).count(), etcd.raft.leader());
        let has_changed = self.layout.replace(layout).is_some_and(|before| before != layout);
        let is_slowed = faults.active().any(|it| !targets_data_plane(&it.target) && !is_compatible_with_fast_path(it));
        if is_busy || has_changed || is_slowed || etcd.database.is_nearly_full() || !etcd.defragmentations.is_empty() {
            self.pause_through(now);
        }
    }

    /// Pauses or resumes, for the requests after `now`. Returns whether their weight has changed.
    pub fn update(&mut self, now: SimTime) -> bool {
        for pause in self.planned_pauses.extract_if(.., |pause| pause.start <= now) {
            self.paused_until = self.paused_until.max(pause.end);
        }
        let detail = if now < self.paused_until {
            Detail::EveryRequest
        } else if now < self.large_sample_until {
            Detail::LargeSample
        } else {
            Detail::Sample
        };
        let has_changed = detail != self.detail_at(SimTime::MAX);
        if has_changed {
            self.switches.push((now, detail));
        }
        has_changed
    }
}

/// Whether a fault leaves the capacity of the control plane alone. What it does to a client shows in the responses.
fn targets_data_plane(target: &Target) -> bool {
    matches!(target, Target::Nodes(_) | Target::Kubelets(_) | Target::CurrentAndFutureNodes(_) | Target::AwsApi(_))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    fn at(seconds: f64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs_f64(seconds)
    }

    fn sampling() -> LoadSampling {
        LoadSampling {
            clients: vec![ClientSample { rate: 400.0, weight: 400, unchecked: 0 }],
            ..LoadSampling::default()
        }
    }

    #[test]
    fn request_keeps_the_weight_with_which_it_was_sent() {
        let mut sampling = sampling();
        sampling.expect_step(at(100.0), &Action::Change(Change::RestartApiServers));
        assert_eq!([84.0, 86.0, 159.0, 161.0].map(|now| sampling.update(at(now))), [false, true, false, true]);
        assert_eq!([86.0, 87.0, 161.0, 162.0].map(|sent| sampling.weight_at(0, at(sent))), [400, 1, 1, 400]);
    }

    #[test]
    fn only_a_failed_or_slow_response_enlarges_the_sample() {
        for (seconds, outcome, weight) in [
            (0.1, Outcome::Succeeded, 400),
            (0.2, Outcome::Succeeded, 1),
            (0.1, Outcome::TooManyRequests, 1),
            (30.0, Outcome::DialFailed, 40),
        ] {
            let mut sampling = sampling();
            sampling.on_response(at(seconds), at(0.0), 0, outcome);
            sampling.update(at(seconds));
            assert_eq!(sampling.weight_at(0, SimTime::MAX), weight, "{seconds} s, {outcome:?}");
        }
    }
}
