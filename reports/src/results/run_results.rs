//! The stored results of a run, from which any report can be rendered again. They are saved as `record.json`.

mod follow_up;
mod stored_plan;

pub use follow_up::{Figure, Fix, FollowUp, TrialSummary};

use crate::results::summary;
use crate::results::text::redacted_json_error;
use serde::{Deserialize, Serialize};
use sim_eks::record::{TimelineEvent, Weight};
use sim_eks::{Plan, Record};
use sim_study::{Estimate, Findings, Series};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The stored results of a run, from which any report can be rendered again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunResults {
    /// The version of this format, `RunResults::SCHEMA`.
    pub schema: u32,
    /// The name and version of the program that wrote the results: `ekssim 0.1.0`.
    pub program: String,
    /// The command that reproduces these results. It omits options that do not affect the results, such as the number
    /// of threads and the output directory.
    pub command: String,
    /// The hash of all parts of the plan that affect the results.
    pub plan_hash: String,
    /// The random seed.
    pub seed: u64,
    /// The plan that was run.
    #[serde(with = "stored_plan")]
    pub plan: Plan,
    /// The aggregated results of all replications.
    pub findings: Findings,
    /// One full record for each case, in the order of `findings.cases`. A case is an initial placement of the control
    /// plane across zones. Each record comes from the first replication of its case.
    pub records: Vec<Record>,
    /// The results of the plan's variants, in the plan's order. The variants were run with the same seed as the base
    /// plan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variants: Vec<VariantFindings>,
    /// The results of extra runs that were made after the verdict was known. These runs search for a fix, and inject
    /// the same fault into the other zones.
    #[serde(default, skip_serializing_if = "FollowUp::is_empty")]
    pub follow_up: FollowUp,
    /// Descriptions of the data that was dropped to keep `record.json` within its size limit. Usually empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
}

/// The results of one variant of the plan.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct VariantFindings {
    /// The variant's name in the plan.
    pub name: String,
    /// The aggregated results of the variant's replications.
    pub findings: Findings,
    /// The difference between the variant and the base plan for each metric, in the order of the base plan's metrics.
    /// Each difference is estimated from pairs of replications.
    pub differences: Vec<Estimate>,
    /// The major timeline events of one of the variant's runs. That run starts from the control plane placement for
    /// which the variant has its worst results.
    pub timeline: Vec<TimelineEvent>,
    /// The main cause of the variant's verdict, as a clause. The cause is taken from the diagnosis of the objective
    /// that decides the verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// The explanation of each objective that applies only to this variant, by metric name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub reasons: BTreeMap<String, String>,
}

/// An error from parsing the text of `record.json`.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The text is not JSON, or has a different structure.
    #[error("not an ekssim record: {}", redacted_json_error(.0))]
    NotARecord(serde_json::Error),
    /// The record uses another version of the format.
    #[error(
        "the record has schema {found} (written by {program}), but this version reads schema {}",
        RunResults::SCHEMA
    )]
    OtherSchema {
        /// The record's schema version.
        found: u32,
        /// The program that wrote the record.
        program: String,
    },
    /// The record has the current schema version, but is corrupt.
    #[error("corrupt record: {}", redacted_json_error(.0))]
    Damaged(serde_json::Error),
}

/// The fields that all schema versions have.
#[derive(Deserialize)]
#[serde(expecting = "an object with schema and program")]
struct SchemaHeader {
    schema: u32,
    program: String,
}

impl RunResults {
    /// The version of the format that this program writes and reads.
    pub(crate) const SCHEMA: u32 = 2;
    /// The JSON size in bytes above which detail is dropped from the results. Metrics are never dropped, so a run with
    /// thousands of services can still exceed this size.
    pub const BYTES_MAX: usize = 20_000_000;

    /// The maximum size of `record.json` and `result.json` in MiB, for both writing and reading.
    pub const FILE_MIB_MAX: u64 = 1024;

    /// The number of input file notes that `truncate_input_notes` keeps when it shrinks oversized results.
    const KEPT_NOTE_COUNT: usize = 1_000;

    /// Creates the results of a run. `program` is the program's name and version. `records` holds one record for each
    /// entry of `findings.cases`, in order.
    ///
    /// The command line is derived from the plan. Overwrite [`RunResults::command`] if the actual command line is
    /// known.
    pub fn new(program: impl Into<String>, seed: u64, plan: Plan, findings: Findings, records: Vec<Record>) -> Self {
        RunResults {
            schema: Self::SCHEMA,
            program: program.into(),
            command: summary::reproduction_command(&plan, seed, requested_replications(&plan, &findings)),
            plan_hash: plan.hash().to_string(),
            seed,
            plan,
            findings,
            records,
            variants: Vec::new(),
            follow_up: FollowUp::default(),
            left_out: Vec::new(),
        }
    }

    /// Returns the results as JSON, with one line per top-level key. If the JSON would exceed
    /// [`RunResults::BYTES_MAX`], detail is dropped as [`RunResults::fitted`] describes.
    pub fn to_json(&self) -> String {
        self.fitted().1
    }

    /// Returns the results and their JSON text. If the JSON would exceed [`RunResults::BYTES_MAX`], detail is dropped
    /// from both. The values of individual replications are dropped first. Then the resolution of the time series is
    /// halved, and then minor timeline events are dropped. [`RunResults::left_out`] lists what was dropped.
    pub fn fitted(&self) -> (Cow<'_, RunResults>, String) {
        self.reduce_to_size(Self::BYTES_MAX)
    }

    pub(crate) fn reduce_to_size(&self, bytes_max: usize) -> (Cow<'_, RunResults>, String) {
        let json = self.unreduced_json();
        if json.len() <= bytes_max {
            return (Cow::Borrowed(self), json);
        }
        let mut reduced = self.clone();
        let (full_json, mut json) = (json.clone(), json);
        for reduce in REDUCTION_STEPS {
            if let Some(description) = reduce(&mut reduced) {
                reduced.left_out.push(description);
                json = reduced.unreduced_json();
            }
            if json.len() <= bytes_max {
                break;
            }
        }
        // Return the full results if the reduced JSON still exceeds the limit and is over half its original size. Most
        // of the file is then metrics, which are never dropped, so losing the timelines would gain little.
        if json.len() > bytes_max.max(full_json.len() / 2) {
            return (Cow::Borrowed(self), full_json);
        }
        (Cow::Owned(reduced), json)
    }

    fn unreduced_json(&self) -> String {
        #[derive(Serialize)]
        #[serde(transparent)]
        struct StoredPlan<'a>(#[serde(serialize_with = "stored_plan::serialize")] &'a Plan);
        fn value<T: Serialize>(value: &T) -> String {
            serde_json::to_string(value).expect("run results are serializable")
        }
        let mut entries = vec![
            ("schema", value(&self.schema)),
            ("program", value(&self.program)),
            ("command", value(&self.command)),
            ("plan_hash", value(&self.plan_hash)),
            ("seed", value(&self.seed)),
            ("plan", value(&StoredPlan(&self.plan))),
            ("findings", value(&self.findings)),
            ("records", value(&self.records)),
        ];
        if !self.variants.is_empty() {
            entries.push(("variants", value(&self.variants)));
        }
        if !self.follow_up.is_empty() {
            entries.push(("follow_up", value(&self.follow_up)));
        }
        if !self.left_out.is_empty() {
            entries.push(("left_out", value(&self.left_out)));
        }
        let lines: Vec<_> = entries.iter().map(|(key, json)| format!("\"{key}\":{json}")).collect();
        format!("{{\n{}\n}}\n", lines.join(",\n"))
    }

    /// Parses the text of `record.json`.
    ///
    /// # Errors
    /// `ReadError` if the text is not a record, has another schema, or is corrupt.
    pub fn from_json(text: &str) -> Result<RunResults, ReadError> {
        let head: SchemaHeader = serde_json::from_str(text).map_err(ReadError::NotARecord)?;
        if head.schema != Self::SCHEMA {
            return Err(ReadError::OtherSchema { found: head.schema, program: head.program });
        }
        let results: RunResults = serde_json::from_str(text).map_err(ReadError::Damaged)?;
        match results.describe_missing_data() {
            Some(problem) => Err(ReadError::Damaged(serde::de::Error::custom(problem))),
            None => Ok(results),
        }
    }

    /// Describes the required data that these results lack, if any.
    fn describe_missing_data(&self) -> Option<&'static str> {
        match () {
            () if self.plan.cluster.zones.is_empty() => Some("its plan has no zones"),
            () if self.records.is_empty() => Some("it has no records"),
            () if self.records.len() != self.findings.cases.len() => {
                Some("it does not have exactly one record per case")
            }
            () => None,
        }
    }
}

/// Returns the number of replications that the user requested. This excludes replications that were added automatically
/// because an objective was inconclusive.
fn requested_replications(plan: &Plan, findings: &Findings) -> u32 {
    let was_extended = findings.decisions.iter().any(|decision| decision.looks > 1);
    if was_extended { plan.replications } else { findings.replications }
}

/// The reduction steps, which are applied in order until the JSON is within its size limit. Each step returns a
/// description of the data that it dropped, or `None` if there was nothing to drop.
const REDUCTION_STEPS: [fn(&mut RunResults) -> Option<String>; 8] = [
    drop_replication_results,
    halve_all_series_resolutions,
    halve_all_series_resolutions,
    drop_minor_events,
    halve_all_series_resolutions,
    drop_intermediate_events,
    drop_series_and_timelines,
    truncate_input_notes,
];

fn drop_replication_results(results: &mut RunResults) -> Option<String> {
    let variants = results.variants.iter_mut().map(|variant| &mut variant.findings.runs);
    let runs = std::iter::once(&mut results.findings.runs).chain(variants);
    let rows: usize = runs.map(|runs| std::mem::take(runs).len()).sum();
    (rows > 0).then(|| format!("the results of {rows} individual replications"))
}

fn halve_all_series_resolutions(results: &mut RunResults) -> Option<String> {
    let series = results.records.iter_mut().flat_map(|record| &mut record.series);
    let halved = series.filter(|series| series.values.len() >= 60).map(halve_resolution).count();
    (halved > 0).then(|| {
        "half the time resolution of individual runs' series (adjacent \
        windows were averaged)"
            .to_owned()
    })
}

fn halve_resolution(series: &mut Series) {
    series.window_s *= 2.0;
    series.values = series
        .values
        .chunks(2)
        .map(|pair| {
            let known: Vec<f64> = pair.iter().flatten().copied().collect();
            (!known.is_empty()).then(|| known.iter().sum::<f64>() / known.len() as f64)
        })
        .collect();
}

fn drop_minor_events(results: &mut RunResults) -> Option<String> {
    drop_events_below_weight(results, Weight::Step).map(|dropped| format!("{dropped} minor timeline events"))
}

fn drop_intermediate_events(results: &mut RunResults) -> Option<String> {
    drop_events_below_weight(results, Weight::Turn).map(|dropped| format!("{dropped} intermediate timeline events"))
}

/// Drops the time series and timelines of the stored runs. Their metrics, placements and request counts are kept.
fn drop_series_and_timelines(results: &mut RunResults) -> Option<String> {
    results.follow_up.missed_runs.clear();
    for record in &mut results.records {
        record.facts_dropped += record.timeline.len() as u64;
        record.timeline.clear();
        record.series.clear();
    }
    (!results.records.is_empty()).then(|| "the series and timelines of individual runs".to_owned())
}

fn truncate_input_notes(results: &mut RunResults) -> Option<String> {
    let dropped = results.plan.notes.len().saturating_sub(RunResults::KEPT_NOTE_COUNT);
    results.plan.notes.truncate(RunResults::KEPT_NOTE_COUNT);
    (dropped > 0).then(|| format!("{dropped} input notes"))
}

fn drop_events_below_weight(results: &mut RunResults, min_weight: Weight) -> Option<u64> {
    let mut dropped = 0;
    for record in &mut results.records {
        let before = record.timeline.len();
        record.timeline.retain(|event| event.weight >= min_weight);
        let dropped_here = (before - record.timeline.len()) as u64;
        record.facts_dropped += dropped_here;
        dropped += dropped_here;
    }
    (dropped > 0).then_some(dropped)
}
