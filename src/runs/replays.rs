//! Selects and records the runs that the HTML report can replay.
//!
//! The replications to replay are selected by their metrics and outages. Each selected replication is then simulated
//! again with the replay recorder enabled. If a study has very few runs, these reruns would increase its total time
//! noticeably. Such a study therefore enables the recorder for every run, and needs no reruns.
//!
//! A rerun must end with the same event digest as the original run. The studies in [`crate::studies`], such as sweeps,
//! record no replays, except that an audit records the worst run of each of its top-ranked weaknesses.

mod selection;

use crate::RunOptions;
use crate::runs::Runner;
use crate::runs::run_source::RunSource;
use crate::runs::trial::Trial;
use reports::results::replay_outage::ReplayOutage;
use selection::ReplaySelection;
use sim_eks::record::DetailedRecord;
use sim_eks::replay::{Limit, MetricValue, Replay, Role};
use sim_eks::{Model, record_replay};
use sim_kernel::Digest;
use sim_study::{InterimAnalysis, StudyError};
use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};

/// The size limit for the JSON of a report's replays. It keeps the HTML report of the largest cluster under 5 MB.
const REPLAY_BYTES_MAX: usize = 2_500_000;
/// The size limit for the JSON of each replay of an audit. It is lower than the limit for `ekssim run`, because
/// `result.json` stores these replays too.
const AUDIT_REPLAY_BYTES_MAX: usize = 500_000;
/// The maximum number of variants that get a replay.
const REPLAYED_VARIANTS_MAX: usize = 4;
/// The maximum number of runs for which the recorder is enabled from the start. If the first batch of replications has
/// at most this many runs over all zones, all of them are recorded, and none needs a rerun.
const EAGER_RECORDING_RUNS_MAX: usize = 6;
/// The maximum number of simulated events, roughly, in a run that counts as cheap to rerun. The worst run gets a replay
/// if all runs are cheap, or if the study has at least [`LARGE_STUDY_RUNS_MIN`] runs.
const CHEAP_RUN_EVENTS_MAX: u64 = 1_000_000;
/// The minimum number of runs in a study for which one extra rerun adds little to the total time.
const LARGE_STUDY_RUNS_MIN: u32 = 18;

/// Records the replays of one model in one zone.
pub(crate) struct Recorder<'a> {
    bytes_max: usize,
    /// The number of replications, starting at index 0, that are recorded during their original run instead of in a
    /// rerun.
    eager_replications: u32,
    stop: &'a AtomicBool,
    recordings: Mutex<BTreeMap<u32, Recording>>,
    /// The event digest of each finished replication. A rerun must reproduce that digest.
    digests: Mutex<BTreeMap<u32, Digest>>,
}

#[derive(Clone)]
struct Recording {
    record: DetailedRecord,
    replay: Replay,
}

/// The replays that a report gets.
pub(crate) struct PlannedReplays<'s> {
    requests: Vec<ReplayRequest<'s>>,
    ranking_metric: Option<String>,
    /// The runs that are left out.
    limits: Vec<Limit>,
}

/// One replay to record.
struct ReplayRequest<'s> {
    source: &'s RunSource<'s>,
    variant: Option<String>,
    role: Role,
    replication: u32,
}

impl Recorder<'_> {
    /// Runs and records `replication` if its index is below `eager_replications`, and otherwise returns `None`. Also
    /// returns `None` if the run fails. The caller then repeats the run without recording, and reports the error.
    pub fn record_eagerly(&self, model: &Arc<Model>, seed: u64, replication: u32) -> Option<DetailedRecord> {
        let recording =
            (replication < self.eager_replications).then(|| self.run_and_record(model, seed, replication))?.ok()?;
        let record = recording.record.clone();
        self.recordings.lock().unwrap_or_else(PoisonError::into_inner).insert(replication, recording);
        Some(record)
    }

    pub fn remember_digest(&self, record: &DetailedRecord) {
        self.digests.lock().unwrap_or_else(PoisonError::into_inner).insert(record.replication, record.digest);
    }

    fn run_and_record(&self, model: &Arc<Model>, seed: u64, replication: u32) -> Result<Recording, StudyError> {
        let (record, replay) = record_replay(model, seed, replication, self.bytes_max, self.stop)?;
        Ok(Recording { record, replay })
    }

    fn take_recording_or_rerun(
        &self,
        model: &Arc<Model>,
        seed: u64,
        replication: u32,
    ) -> Result<Recording, StudyError> {
        let known = self.recordings.lock().unwrap_or_else(PoisonError::into_inner).remove(&replication);
        let recording = known.map_or_else(|| self.run_and_record(model, seed, replication), Ok)?;
        let first = self.digests.lock().unwrap_or_else(PoisonError::into_inner).get(&replication).copied();
        if first.is_some_and(|digest| digest != recording.record.digest) {
            let what = "its replay differs from its first run".to_owned();
            return Err(StudyError::Contradiction { replication, what });
        }
        Ok(recording)
    }
}

/// Attaches a recorder to each [`RunSource`] that may get a replay. `sources[0]` belongs to the base plan, and the
/// other entries belong to its variants. Each entry has one source per zone.
pub(crate) fn attach_recorders<'a>(
    sources: &mut [Vec<RunSource<'a>>],
    analyses: &[InterimAnalysis],
    options: &RunOptions<'a>,
) {
    let variants = (sources.len() - 1).min(REPLAYED_VARIANTS_MAX);
    let [first_batch, max_runs] =
        [analyses.first(), analyses.last()].map(|analysis| analysis.map_or(0, |analysis| analysis.runs));
    let base_replays = if max_runs > 1 { 2 } else { 1 };
    let bytes_max = REPLAY_BYTES_MAX / (base_replays + variants);
    for zones in &mut sources[..=variants] {
        let eager_replications = if (first_batch as usize).saturating_mul(zones.len()) <= EAGER_RECORDING_RUNS_MAX {
            first_batch
        } else {
            0
        };
        for source in zones {
            let (recordings, digests) = Default::default();
            source.recorder = Some(Recorder { bytes_max, eager_replications, stop: options.stop, recordings, digests });
        }
    }
}

/// Selects the replays for the report: the median run, one run of each variant, and the worst run if it is clearly
/// worse than the median run. `sources` and `trials` both list the base plan first and then its variants.
pub(crate) fn plan_replays<'s>(
    model: &Model,
    sources: &'s [Vec<RunSource<'s>>],
    trials: &[Trial],
) -> PlannedReplays<'s> {
    let (leading, selection) = ReplaySelection::from_trials(&trials[..trials.len().min(1 + REPLAYED_VARIANTS_MAX)]);
    let source = |plan: usize| {
        let model = match plan == leading {
            true => selection.model,
            false => trials[plan].model_and_findings_for_metric(selection.ranking_metric.as_deref()).0,
        };
        sources[plan].iter().find(|source| Arc::ptr_eq(&source.model, model)).expect("a trial ran one of its sources")
    };
    let request = |plan, variant, role, replication| ReplayRequest { source: source(plan), variant, role, replication };
    let mut requests = vec![request(0, None, Role::Representative, selection.median_replication)];
    let mut limits = Vec::new();
    match selection.worst_replication.filter(|_| leading == 0) {
        Some(replication) if is_second_replay_affordable(&trials[0], source(0)) => {
            requests.push(request(0, None, Role::Worst, replication));
        }
        omitted => limits.extend(omitted.map(|replication| Limit::OmittedWorstRun { replication })),
    }
    for (plan, variant) in (1..).zip(&model.plan.variants).take(REPLAYED_VARIANTS_MAX) {
        requests.push(request(plan, Some(variant.name.clone()), Role::Paired, selection.median_replication));
    }
    let omitted = model.plan.variants.len().saturating_sub(REPLAYED_VARIANTS_MAX) as u64;
    limits.extend((omitted > 0).then_some(Limit::OmittedVariants { count: omitted }));
    PlannedReplays { requests, ranking_metric: selection.ranking_metric, limits }
}

impl PlannedReplays<'_> {
    /// Returns the replays, and the outages in each.
    pub fn record(self, options: &RunOptions<'_>) -> Result<(Vec<Replay>, Vec<Vec<ReplayOutage>>), StudyError> {
        let options = RunOptions { threads: Some(options.max_threads().min(self.requests.len())), ..*options };
        let mut replays = Runner::new(&options)?
            .parallel_map(&self.requests, |request| request.record_replay(self.ranking_metric.as_deref()))?;
        replays[0].0.limits.extend(self.limits);
        Ok(replays.into_iter().unzip())
    }
}

/// Simulates one run of an audit again, and returns its replay for [`reports::results::audit::Weakness::replay`].
pub(crate) fn record_for_audit(
    model: &Arc<Model>,
    seed: u64,
    replication: u32,
    options: &RunOptions<'_>,
) -> Result<serde_json::Value, StudyError> {
    let (record, mut replay) = record_replay(model, seed, replication, AUDIT_REPLAY_BYTES_MAX, options.stop)?;
    replay.run.role = Role::Worst;
    Ok(reports::formats::html::replay_to_store(model, replay, ReplayOutage::all_of(&record)))
}

fn is_second_replay_affordable(trial: &Trial, source: &RunSource<'_>) -> bool {
    let runs =
        trial.findings.replications + trial.other_zones.iter().map(|zone| zone.findings.replications).sum::<u32>();
    let is_recorded =
        source.recorder.as_ref().is_some_and(|recorder| recorder.eager_replications >= trial.findings.replications);
    is_recorded
        || runs >= LARGE_STUDY_RUNS_MIN
        || trial.records.iter().all(|record| record.details.work <= CHEAP_RUN_EVENTS_MAX)
}

impl ReplayRequest<'_> {
    fn record_replay(&self, metric: Option<&str>) -> Result<(Replay, Vec<ReplayOutage>), StudyError> {
        let RunSource { model, seed, fault_zone: zone, recorder, .. } = self.source;
        let recorder = recorder.as_ref().expect("a source with a replay has a recorder");
        let Recording { record, mut replay } = recorder.take_recording_or_rerun(model, *seed, self.replication)?;
        let ranking_metric = record.measures.iter().find(|it| Some(it.name.as_str()) == metric);
        replay.run.metric = ranking_metric
            .map(|it| MetricValue::new(&it.name, it.unit, it.value, record.unfinished.contains(&it.name)));
        replay.run.variant.clone_from(&self.variant);
        replay.run.role = self.role;
        replay.run.zone.clone_from(zone);
        Ok((replay, ReplayOutage::all_of(&record)))
    }
}
