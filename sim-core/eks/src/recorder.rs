//! Records a [`Replay`]. The recorder runs one replication in short time steps, and samples the cluster's state between
//! the steps.
//!
//! The recorder only reads the simulation state, so a recorded run has the same digest and metrics as an unrecorded
//! one.

mod compute;
mod control_plane;
pub(crate) mod history;
mod network;
mod pods;
mod sampling;

use crate::model::Model;
use crate::record::{DetailedRecord, TimelineEvent};
use crate::replay::{Limit, Replay, RunLabel};
use crate::run::Run;
pub use history::{History, Occurrence, Transition, record_history};
use pods::PodRecorder;
use sampling::SamplingSchedule;
use sim_kernel::SimTime;
use sim_study::{Outcome, ReplicableModel, Series, StudyError};
use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const NANOS_PER_MS: u64 = 1_000_000;
/// The maximum numbers of nodes and pods that a replay lists individually. Nodes and pods that were deleted during the
/// run also count toward these limits.
const LISTED_NODES_MAX: usize = 600;
const LISTED_PODS_MAX: usize = 3_000;
/// The maximum number of timeline events in a replay.
const TIMELINE_EVENTS_MAX: usize = 400;
/// The name prefixes of the time series that a replay includes.
const REPLAY_SERIES_PREFIXES: [&str; 6] =
    ["traffic.", "api.availability.", "api.latency.p99.", "nodes.", "pods.", "workload."];

/// Runs one replication, and returns its record and its replay. If the replay's JSON would exceed about `bytes_max`
/// bytes, detail is removed. [`Replay::limits`] lists what was removed.
///
/// # Errors
/// Returns [`StudyError::Interrupted`] if the `stop` flag is set. Any other error indicates a bug in the simulator.
pub fn record_replay(
    model: &Arc<Model>,
    seed: u64,
    replication: u32,
    bytes_max: usize,
    stop: &AtomicBool,
) -> Result<(DetailedRecord, Replay), StudyError> {
    let mut run = Run::of_model(model, seed, replication);
    let mut sampling = SamplingSchedule::new(run.world());
    let mut recorder = Recorder::new(&run, sampling.interval_ms());
    while let Some(ms) = sampling.advance_to_next_poll() {
        if stop.load(Ordering::Relaxed) {
            return Err(StudyError::Interrupted);
        }
        let now = SimTime::from_nanos(ms.saturating_mul(NANOS_PER_MS)).min(model.end());
        run.run_until(now).map_err(|stuck| StudyError::Stuck { replication, stuck })?;
        if sampling.try_schedule_sample(ms, run.world().metrics.timeline.events()) {
            recorder.sample(&run, ms, now);
        }
    }
    let mut replay = recorder.finish(&run);
    replay.limits.extend(sampling.unsampled_events_notice());
    let record = run.finish_detailed();
    if let Some(what) = record.contradiction() {
        return Err(StudyError::Contradiction { replication, what });
    }
    add_run_results(&mut replay, &record);
    replay.shrink_to_bytes(bytes_max, &compute::workloads_with_objectives(model));
    Ok((record, replay))
}

/// Builds a replay. Nodes and pods are recorded in two forms: individually, and as counts. If there are too many nodes
/// or pods to list, only the counts are kept.
struct Recorder {
    replay: Replay,
    nodes: compute::NodeRecorder,
    pods: PodRecorder,
    network: network::NetworkRecorder,
}

impl Recorder {
    fn new(run: &Run, interval_ms: u64) -> Recorder {
        let world = run.world();
        let mut replay = Replay {
            warm_up_ms: world.model.warm_up.as_nanos() / NANOS_PER_MS,
            end_ms: world.model.end().as_nanos().div_ceil(NANOS_PER_MS),
            interval_ms,
            ..Replay::default()
        };
        compute::add_groups_and_workloads(world, &mut replay);
        let network = network::NetworkRecorder::new(world, &mut replay);
        Recorder { replay, nodes: compute::NodeRecorder::default(), pods: PodRecorder::default(), network }
    }

    fn sample(&mut self, run: &Run, ms: u64, now: SimTime) {
        let (world, replay) = (run.world(), &mut self.replay);
        replay.is_aggregated |=
            world.cluster.nodes.len() > LISTED_NODES_MAX || world.cluster.pods.len() > LISTED_PODS_MAX;
        if control_plane::should_show_in_replay(world) {
            control_plane::sample(world, ms, &mut replay.control_plane);
            self.network.sample_api_endpoint(world, ms, &mut replay.network);
        }
        network::sample(world, ms, replay);
        compute::sample_replicas(world, ms, replay);
        self.nodes.sample(world, ms, replay);
        self.pods.sample(world, ms, now, replay);
    }

    fn finish(mut self, run: &Run) -> Replay {
        let cluster = &run.world().cluster;
        if self.replay.is_aggregated {
            self.replay.keep_only_node_and_pod_counts(cluster.nodes.len(), cluster.pods.len());
        }
        network::merge_equal_paths(&mut self.replay.network.paths);
        self.replay
    }
}

fn add_run_results(replay: &mut Replay, record: &DetailedRecord) {
    let digest = record.digest.to_string();
    replay.run = RunLabel { replication: record.replication, digest, ..RunLabel::default() };
    let is_kept = |series: &&Series| REPLAY_SERIES_PREFIXES.iter().any(|prefix| series.name.starts_with(prefix));
    replay.series = record.series.iter().filter(is_kept).map(round_series).collect();

    let mut events: Vec<&TimelineEvent> = record.timeline.iter().collect();
    events.sort_by_key(|event| Reverse(event.weight));
    events.truncate(TIMELINE_EVENTS_MAX);
    events.sort_by_key(|event| event.id);
    let omitted = (record.timeline.len() - events.len()) as u64 + record.facts_dropped;
    replay.limits.extend((omitted > 0).then_some(Limit::OmittedEvents { count: omitted }));
    replay.events = events.into_iter().cloned().collect();
}

/// Rounds a series to six significant digits. Six digits are enough to keep node and pod counts exact in the largest
/// clusters.
fn round_series(series: &Series) -> Series {
    let round = |value: f64| format!("{value:.5e}").parse().unwrap_or(value);
    Series { values: series.values.iter().map(|value| value.map(round)).collect(), ..series.clone() }
}
