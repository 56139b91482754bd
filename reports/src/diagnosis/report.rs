//! The report, which extends a [`RunResults`] with the Kubernetes objects, additional data on each stored run, and the
//! analyses that were made after the run.
//!
//! These additions (objects, diagnoses, blast radius, sensitivity and replays) are extra keys of `record.json`. A
//! missing key is read as its default, so adding a key needs no new schema version.

mod merge_patch;

use crate::diagnosis::Diagnosis;
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::fit::Fit;
use crate::diagnosis::judge::Blame;
use crate::diagnosis::sensitivity::Sensitivity;
use crate::results::replay_outage::ReplayOutage;
use crate::results::short_answer::ShortAnswer;
use crate::results::{Question, ReadError, RunResults, summary};
use serde::Deserialize;
use serde_json::Value;
use sim_eks::objects::{Objects, ScheduledStep};
use sim_eks::omissions::{OMISSIONS, Omission};
use sim_eks::plan::Zone;
use sim_eks::record::{DetailedRecord, Details, WORKLOADS_TOLD, WorkloadWaits};
use sim_eks::replay::Replay;
use sim_eks::spec::Spec;
use sim_eks::{Model, Record};
use sim_kernel::CompactSort;
use sim_study::Findings;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Deref;

/// All data that is needed to render the results of a run. It is stored as `record.json`, and dereferences to its
/// [`RunResults`].
#[derive(Clone, Debug)]
pub struct Report {
    /// The plan, its aggregated results, and one full record for each initial placement of the control plane.
    pub document: RunResults,
    objects: Objects,
    pub(crate) variant_objects: Vec<Objects>,
    /// The additional data, such as pod waits and outages, of each stored record, by replication number.
    details: BTreeMap<u32, Details>,
    /// The diagnosis of each objective's metric over all replications. Empty if `record.json` was written by an earlier
    /// version of ekssim.
    pub diagnoses: Vec<Diagnosis>,
    /// The sensitivity of the verdict to the assumptions; `None` if it was not tested.
    pub sensitivity: Option<Sensitivity>,
    /// The model's fit to measurements of the real cluster; `None` without measurements.
    pub fit: Option<Fit>,
    /// The services that go down, over all replications and zones. Empty if `record.json` was written by an earlier
    /// version of ekssim.
    pub blast_radius: BlastRadius,
    /// The services that go down in each variant, in the order of the variants.
    pub variant_blast_radii: Vec<BlastRadius>,
    /// The runs that the HTML report can replay. The most typical run comes first. Empty if `record.json` was written
    /// by an earlier version of ekssim.
    pub replays: Vec<Replay>,
    /// The outages in each of `replays`.
    pub replay_outages: Vec<Vec<ReplayOutage>>,
    /// The tested changes that would help, but that only the owner can tell are safe.
    pub questions: Vec<Question>,
    /// The parts of the short answer that the results do not give: the steps of the fix, the input and the next command.
    pub prepared_answer: ShortAnswer,
    /// The warnings from the runs of the variants. They are stored here because the records of those runs are not kept.
    pub(crate) variant_warnings: Vec<crate::diagnosis::RunWarning>,
    /// The causes in each variant that misses an objective, by its name.
    pub(crate) variant_blames: BTreeMap<String, Vec<Blame>>,
}

/// The top-level keys that a [`Report`] adds to `record.json`. Parsing a [`RunResults`] ignores these keys. Files
/// written by earlier versions of ekssim have none of them.
#[derive(Default, Deserialize)]
#[serde(default)]
struct AdditionalRecordFields {
    objects: Objects,
    /// For each variant, a JSON merge patch that turns the base plan's `objects` into the variant's objects.
    variant_objects: Vec<Value>,
    details: BTreeMap<u32, Details>,
    run_warnings: Vec<crate::diagnosis::RunWarning>,
    variant_blames: BTreeMap<String, Vec<Blame>>,
    diagnoses: Vec<Diagnosis>,
    sensitivity: Option<Sensitivity>,
    fit: Option<Fit>,
    /// The blast radius of the base plan, followed by the blast radius of each variant.
    blast_radii: Vec<BlastRadius>,
    replays: Vec<Replay>,
    replay_outages: Vec<Vec<ReplayOutage>>,
    questions: Vec<Question>,
    prepared_answer: ShortAnswer,
}

impl Report {
    /// Creates a report. `records` holds one record for each entry of `findings.cases`, in order.
    pub fn new(program: &str, seed: u64, model: Model, findings: Findings, records: Vec<DetailedRecord>) -> Report {
        let plan_hash = model.hash().to_string();
        let document = RunResults { plan_hash, ..RunResults::new(program, seed, model.plan, findings, Vec::new()) };
        let (objects, variant_objects) = (model.objects, model.variant_objects);
        let mut report = Report { objects, variant_objects, ..Report::from(document) };
        report.document.records = records.into_iter().map(|record| report.store_details(record)).collect();
        report
    }

    /// Returns the faults and changes in chronological order.
    pub(crate) fn schedule(&self) -> Vec<ScheduledStep> {
        self.objects.schedule(&self.plan)
    }

    /// Returns the traffic settings that are stored in `Objects` rather than in the `Plan`.
    pub(crate) fn traffic_settings(&self) -> &sim_eks::objects::TrafficSettings {
        &self.objects.traffic
    }

    /// Returns a copy of the model that was run.
    pub fn model(&self) -> Model {
        let mut model = Model::new(self.plan.clone(), self.objects.clone());
        model.variant_objects.clone_from(&self.variant_objects);
        model
    }

    /// Appends the results of a variant. `records` holds one record for each entry of `findings.cases`.
    pub fn add_variant(
        &mut self,
        name: &str,
        findings: Findings,
        records: Vec<DetailedRecord>,
        diagnoses: &[Diagnosis],
    ) {
        let index = self.plan.variants.iter().position(|variant| variant.name == name);
        let plan = index.map_or(&self.plan, |index| &self.plan.variants[index].plan);
        let objects = index.and_then(|index| self.variant_objects.get(index)).unwrap_or(&self.objects);
        let is_missed = crate::diagnosis::Verdict::evaluate(&plan.objectives, &findings).missed;
        let warnings = crate::diagnosis::RunWarning::with_objects(plan, objects, &findings, &records).into_iter();
        let warnings = warnings.filter(|warning| !(warning.is_undelivered_load() && is_missed));
        if is_missed {
            self.variant_blames.insert(name.to_owned(), Blame::of(diagnoses));
        }
        self.variant_warnings.extend(warnings.map(|warning| warning.in_configuration(name)));
        self.document.add_variant_results(name, findings, records, diagnoses);
    }

    /// Adds a warning about the variant `name` if its model fits the real cluster's measurements poorly. Use this
    /// method when the variant was loaded from a stored run. `fit` is the comparison that was stored with that run.
    pub(crate) fn add_fit_of_variant(&mut self, name: &str, fit: &Fit) {
        self.variant_warnings.extend(fit.warning().map(|warning| warning.in_configuration(name)));
    }

    /// Returns the Kubernetes objects of the base plan.
    pub(crate) fn objects(&self) -> &Objects {
        &self.objects
    }

    /// Returns a combined view of the plan and the Kubernetes objects that were run.
    pub(crate) fn spec(&self) -> Spec<'_> {
        Spec::of_plan_and_objects(&self.plan, &self.objects)
    }

    /// Returns a combined view of the plan and the Kubernetes objects of each variant, in order.
    pub(crate) fn variant_specs(&self) -> impl Iterator<Item = Spec<'_>> {
        self.plan.variants.iter().enumerate().map(|(index, variant)| match self.variant_objects.get(index) {
            Some(objects) => Spec::of_plan_and_objects(&variant.plan, objects),
            None => Spec::of_plan(&variant.plan),
        })
    }

    /// Describes the cluster in one line. The line includes the number of pods per zone, taken from the run whose
    /// timeline the summary shows.
    pub(crate) fn describe_cluster(&self) -> String {
        let cluster = summary::describe_cluster_plan(&self.plan, &self.objects);
        let run = crate::diagnosis::explaining_run::run_explaining_verdict(self);
        let baseline = run.and_then(|(record, _)| self.details_of(record)?.baseline.as_ref());
        let Some(baseline) = baseline.filter(|baseline| baseline.pods_by_zone.values().any(|pods| *pods > 0)) else {
            return cluster;
        };
        let count = |zone: &Zone| Some(format!("{} {}", zone.letter(), baseline.pods_by_zone.get(&zone.name)?));
        let counts: Vec<String> = self.plan.cluster.zones.iter().filter_map(count).collect();
        format!("{cluster}; pods by zone in one run: {}", counts.join(", "))
    }

    /// Stores a run that shows why an objective was missed. The run's time series are dropped. See
    /// [`crate::results::FollowUp::missed_runs`].
    pub fn add_missed_run(&mut self, record: DetailedRecord) {
        let record = Record { series: Vec::new(), ..self.store_details(record) };
        self.document.follow_up.missed_runs.push(record);
    }

    /// Returns a copy of the record for each initial control plane placement, together with the record's details.
    pub fn detailed_records(&self) -> Vec<DetailedRecord> {
        self.records.iter().map(|record| self.detailed_record(record)).collect()
    }

    /// Returns a copy of a stored record, combined with its `Details`.
    pub(crate) fn detailed_record(&self, record: &Record) -> DetailedRecord {
        DetailedRecord::new(record.clone(), self.details_of(record).cloned().unwrap_or_default())
    }

    /// Returns the `Details` that are stored for a record, if any.
    pub(crate) fn details_of(&self, record: &Record) -> Option<&Details> {
        self.details.get(&record.replication)
    }

    fn store_details(&mut self, mut detailed: DetailedRecord) -> Record {
        detailed.details.latency_distributions = Vec::new();
        // To save space, keep the pod waits of only the workloads that waited longest. The diagnoses have already been
        // computed from all workloads.
        if let Some(waits) = detailed.details.pod_waits.as_mut().filter(|waits| waits.len() > WORKLOADS_TOLD) {
            let longest = |workload: &WorkloadWaits| {
                workload.waits.iter().map(|wait| wait.until.saturating_since(wait.from())).max()
            };
            waits.compact_sort_by_key(|workload| std::cmp::Reverse(longest(workload)));
            waits.truncate(WORKLOADS_TOLD);
            waits.compact_sort_by_key(|workload| workload.workload);
        }
        if !detailed.details.is_empty() {
            self.details.insert(detailed.record.replication, detailed.details);
        }
        detailed.record
    }

    /// Returns the text of `record.json`. A report that is too large is reduced as [`RunResults::fitted`] describes.
    pub fn to_json(&self) -> String {
        self.reduce_to_size_limit().1
    }

    /// Returns the report and its JSON, both reduced to [`RunResults::BYTES_MAX`] if necessary.
    pub(crate) fn reduce_to_size_limit(&self) -> (Cow<'_, Report>, String) {
        let additional_json = self.additional_fields_json();
        // The additional keys, such as the Kubernetes objects, cannot be shrunk, so their size is subtracted from the
        // limit. The results still get at least half of the limit.
        let limit = RunResults::BYTES_MAX - additional_json.len().min(RunResults::BYTES_MAX / 2);
        let (document, json) = self.document.reduce_to_size(limit);
        let entries = json.strip_suffix("\n}\n").expect("run results are serialized as a JSON object");
        let report = match document {
            Cow::Borrowed(_) => Cow::Borrowed(self),
            Cow::Owned(document) => Cow::Owned(Report { document, ..self.clone() }),
        };
        (report, [entries, &additional_json, "\n}\n"].concat())
    }

    /// Returns the JSON of [`AdditionalRecordFields`], with a comma before each key.
    fn additional_fields_json(&self) -> String {
        let value = |objects: &Objects| serde_json::to_value(objects).expect("objects are serializable");
        let objects = value(&self.objects);
        let mut entries = String::new();
        if !self.objects.is_empty() || !self.objects.note_kinds.is_empty() {
            entries.push_str(&format!(",\n\"objects\":{objects}"));
        }
        if self.variant_objects.iter().any(|variant| !variant.is_empty() || !variant.note_kinds.is_empty()) {
            let patches: Value =
                self.variant_objects.iter().map(|variant| merge_patch::diff(&objects, value(variant))).collect();
            entries.push_str(&format!(",\n\"variant_objects\":{patches}"));
        }
        if !self.details.is_empty() {
            let details = serde_json::to_string(&self.details).expect("details are serializable");
            entries.push_str(&format!(",\n\"details\":{details}"));
        }
        let mut warnings = self.run_warnings();
        warnings.extend(self.variant_warnings.iter().filter(|it| it.is_fault_without_effect()).cloned());
        if !warnings.is_empty() {
            let warnings = serde_json::to_string(&warnings).expect("warnings are serializable");
            entries.push_str(&format!(",\n\"run_warnings\":{warnings}"));
        }
        if !self.variant_blames.is_empty() {
            entries.push_str(&format!(",\n\"variant_blames\":{}", serde_json::json!(self.variant_blames)));
        }
        let radii: Vec<_> = std::iter::once(&self.blast_radius).chain(&self.variant_blast_radii).collect();
        if !radii
            .iter()
            .all(|radius| radius.is_empty() && radius.limits.is_none() && radius.assumed_replicas.is_empty())
        {
            let radii = serde_json::to_string(&radii).expect("a blast radius is serializable");
            entries.push_str(&format!(",\n\"blast_radii\":{radii}"));
        }
        if !self.diagnoses.is_empty() {
            let diagnoses = serde_json::to_string(&self.diagnoses).expect("diagnoses are serializable");
            entries.push_str(&format!(",\n\"diagnoses\":{diagnoses}"));
        }
        if let Some(sensitivity) = &self.sensitivity {
            let sensitivity = serde_json::to_string(sensitivity).expect("results of reruns are serializable");
            entries.push_str(&format!(",\n\"sensitivity\":{sensitivity}"));
        }
        if let Some(fit) = &self.fit {
            let fit = serde_json::to_string(fit).expect("a fit is serializable");
            entries.push_str(&format!(",\n\"fit\":{fit}"));
        }
        if !self.replays.is_empty() {
            let replays = serde_json::to_string(&self.replays).expect("replays are serializable");
            entries.push_str(&format!(",\n\"replays\":{replays}"));
        }
        if self.replay_outages.iter().any(|outages| !outages.is_empty()) {
            let outages = serde_json::to_string(&self.replay_outages).expect("outages are serializable");
            entries.push_str(&format!(",\n\"replay_outages\":{outages}"));
        }
        if !self.questions.is_empty() {
            let questions = serde_json::to_string(&self.questions).expect("questions are serializable");
            entries.push_str(&format!(",\n\"questions\":{questions}"));
        }
        if self.prepared_answer != ShortAnswer::default() {
            entries.push_str(&format!(",\n\"prepared_answer\":{}", serde_json::json!(self.prepared_answer)));
        }
        entries
    }

    /// Parses a `record.json` that was written by this or an earlier version of ekssim.
    ///
    /// # Errors
    /// [`ReadError`] if the text is not a record, has another schema, or is corrupt.
    pub fn from_json(text: &str) -> Result<Report, ReadError> {
        let document = RunResults::from_json(text)?;
        let AdditionalRecordFields {
            objects,
            variant_objects,
            details,
            run_warnings,
            variant_blames,
            diagnoses,
            sensitivity,
            fit,
            blast_radii,
            replays,
            replay_outages,
            questions,
            prepared_answer,
        } = serde_json::from_str(text).map_err(ReadError::Damaged)?;
        if let Some(part) = replays.iter().find_map(Replay::invalid_part) {
            let problem = format!("a replay has an invalid index or time in `{part}`");
            return Err(ReadError::Damaged(serde::de::Error::custom(problem)));
        }
        let base = serde_json::to_value(&objects).expect("objects are serializable");
        let apply_patch = |changes: Value| serde_json::from_str(&merge_patch::apply(base.clone(), changes).to_string());
        let variant_objects = variant_objects.into_iter().map(apply_patch).collect::<Result<_, _>>();
        let variant_objects = variant_objects.map_err(ReadError::Damaged)?;
        let variant_warnings = run_warnings.into_iter().filter(|warning| warning.configuration.is_some()).collect();
        let mut report = Report {
            objects,
            variant_objects,
            details,
            variant_warnings,
            variant_blames,
            diagnoses,
            sensitivity,
            fit,
            replays,
            replay_outages,
            questions,
            prepared_answer,
            ..Report::from(document)
        };
        let mut radii = blast_radii.into_iter();
        (report.blast_radius, report.variant_blast_radii) = (radii.next().unwrap_or_default(), radii.collect());
        Ok(report)
    }
}

impl From<RunResults> for Report {
    fn from(document: RunResults) -> Report {
        Report {
            document,
            objects: Objects::default(),
            variant_objects: Vec::new(),
            details: BTreeMap::new(),
            diagnoses: Vec::new(),
            sensitivity: None,
            fit: None,
            blast_radius: BlastRadius::default(),
            variant_blast_radii: Vec::new(),
            replays: Vec::new(),
            replay_outages: Vec::new(),
            questions: Vec::new(),
            prepared_answer: ShortAnswer::default(),
            variant_warnings: Vec::new(),
            variant_blames: BTreeMap::new(),
        }
    }
}

impl Deref for Report {
    type Target = RunResults;

    fn deref(&self) -> &RunResults {
        &self.document
    }
}

/// Splits the features that the simulator does not model into two lists. The first list has the features that affect
/// the plan or one of its variants, and the second has the rest.
pub fn partition_unmodeled_features(report: &Report) -> (Vec<&'static Omission>, Vec<&'static Omission>) {
    let specs = || std::iter::once(report.spec()).chain(report.variant_specs());
    OMISSIONS.iter().partition(|omission| specs().any(|spec| spec.is_affected_by(omission)))
}
