//! Warnings that come from the simulation runs. For example, a resource is exhausted, or many runs miss an objective
//! that the mean meets.

mod assumed_dns;
mod gaps;
mod lockout;

use super::Report;
use super::fit::Fit;
use crate::diagnosis::{Judgement, Verdict};
use crate::results::numbers::show;
use crate::results::short_answer::format_names;
use crate::results::{VerdictStatus, summary};
use serde::{Deserialize, Serialize};
use sim_eks::Record;
use sim_eks::objects::Objects;
use sim_eks::record::{
    CpuRecord, DOWNTIME, DetailedRecord, EventKind, REPLICATED_DOWNTIME, SERVICE_DOWNTIME, service_downtime_metric,
};
use sim_eks::spec::{Spec, StepSpec};
use sim_eks::{Model, Plan};
use sim_study::{Findings, Unit};

/// The fraction of runs that must miss an objective to trigger the warning that the objective is met only on average.
/// The value is an assumption: one run in five is too many to dismiss as an outlier.
const MISSED_RUNS_WARNING_THRESHOLD: f64 = 0.2;
/// The `RunWarning::kind` for misses that rest on assumed replica counts.
pub(crate) const ASSUMED_REPLICAS_KIND: &str = "assumed_replicas";
/// The `RunWarning::kind` for an objective that is met only on average.
const MET_ON_AVERAGE_KIND: &str = "met_on_average";

/// The `RunWarning::kind` for a downtime objective that is met only because its metric counts nothing but pods.
const PODS_ONLY_KIND: &str = "pods_only";

/// The `RunWarning::kind` for a fault that cuts running pods off from the internet.
const LOST_EGRESS_KIND: &str = "lost_egress";

/// The `RunWarning::kind` for a rollout or update that is not complete when the run ends.
const UNFINISHED_CHANGE_KIND: &str = "unfinished_change";
/// The metrics that measure the duration of a change, each with a noun phrase for that change.
const CHANGE_DURATION_METRICS: [(&str, &str); 3] = [
    ("deployments.rollout", "a rollout"),
    ("node_groups.update", "a node group update"),
    (CONTROL_PLANE_UPDATE_METRIC, "the control plane update"),
];
const CONTROL_PLANE_UPDATE_METRIC: &str = "control_plane.update";

/// A warning about something that happened in a plan's runs and that could change the verdict or the cost.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunWarning {
    /// The machine-readable kind: `cpu_overload`, `bandwidth`, `cpu_credits`, `cpu_shortage`, `met_on_average`,
    /// `pods_only`, `unfinished_change`, `lost_egress`, `etcd_growth`, `fault_without_effect`, `undelivered_load`,
    /// `locked_out`, `assumed_dns_need` or `measured.fit`.
    pub kind: String,
    /// The warning, without a final period.
    pub text: String,
    /// The name of the variant or configuration whose runs produced the warning. It is set only if several were
    /// simulated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub configuration: Option<String>,
}

/// Says when etcd will be full, if it is not yet, but will be within a year.
fn etcd_growth_warning(findings: &Findings) -> Option<String> {
    let mean = |metric: &str| summary::find_estimate(&findings.total, metric)?.mean;
    let days = mean("etcd.time_to_quota").filter(|_| mean("etcd.alarm") == Some(0.0))? / 86_400.0;
    let time = if days < 2.0 { show(Unit::Seconds, (days * 1440.0).round() * 60.0) } else { format!("{days:.0} days") };
    (days < 365.0).then(|| format!("at this rate, etcd reaches its quota in about {time}, and all writes then fail"))
}

impl RunWarning {
    /// Returns the warnings from a plan's runs. `records` holds one record for each entry of `findings.cases`.
    pub fn of(plan: &Plan, findings: &Findings, records: &[DetailedRecord]) -> Vec<RunWarning> {
        RunWarning::with_objects(plan, &Objects::default(), findings, records)
    }

    /// Like [`RunWarning::of`], but it also sees the faults that only a model has.
    pub fn of_model(model: &Model, findings: &Findings, records: &[DetailedRecord]) -> Vec<RunWarning> {
        RunWarning::with_objects(&model.plan, &model.objects, findings, records)
    }

    pub(super) fn with_objects(
        plan: &Plan,
        objects: &Objects,
        findings: &Findings,
        records: &[DetailedRecord],
    ) -> Vec<RunWarning> {
        let cpu: Vec<&CpuRecord> = records.iter().filter_map(|record| record.details.cpu.as_ref()).collect();
        let verdict = Verdict::evaluate(&plan.objectives, findings);
        // If an objective is missed, the caveats on met objectives are skipped. So are the CPU shortage warnings,
        // because the explanation of the missed objective already mentions any CPU shortage.
        let judgements = || verdict.objectives.iter().filter(|it| it.objective.decides() && !verdict.missed);
        let misses = judgements().filter_map(met_on_average_warning).map(|text| (MET_ON_AVERAGE_KIND, text));
        let changes = unfinished_change_warnings(plan, findings, records.iter().map(|it| &it.record));
        let changes = changes.filter(|_| judgements().next().is_some()).map(|text| (UNFINISHED_CHANGE_KIND, text));
        let outages = judgements().find_map(|judgement| pods_only_warning(judgement, plan, findings, records));
        let outages = outages.map(|text| (PODS_ONLY_KIND, text));
        let egress =
            super::egress::warning(plan, objects).filter(|_| !verdict.missed).map(|text| (LOST_EGRESS_KIND, text));
        let found = outages
            .into_iter()
            .chain(changes)
            .chain(misses)
            .chain(egress)
            .chain(etcd_growth_warning(findings).map(|text| ("etcd_growth", text)))
            .chain(crate::diagnosis::cpu::cpu_and_bandwidth_warnings(plan, &cpu, verdict.missed));
        let spec = Spec::of_plan_and_objects(plan, objects);
        let mut warnings = RunWarning::of_gaps(spec, findings, records.iter().map(|record| &record.record));
        warnings.extend(records.iter().find_map(|it| RunWarning::of_lockout(spec, it, &it.details)));
        if verdict.missed {
            warnings.extend(RunWarning::of_assumed_dns_need(spec, records));
        }
        warnings.extend(found.map(|(kind, text)| RunWarning { kind: kind.to_owned(), text, configuration: None }));
        warnings
    }

    /// Returns whether the warning is a caveat on an objective's verdict, rather than a resource or measurement
    /// problem.
    pub fn is_about_verdict(&self) -> bool {
        [
            MET_ON_AVERAGE_KIND,
            PODS_ONLY_KIND,
            UNFINISHED_CHANGE_KIND,
            LOST_EGRESS_KIND,
            ASSUMED_REPLICAS_KIND,
            assumed_dns::KIND,
            super::judge::LOCKED_OUT,
        ]
        .contains(&self.kind.as_str())
    }

    /// Returns whether it says that an objective on downtime is met only because it counts serving pods.
    pub(crate) fn is_met_only_by_pods(&self) -> bool {
        self.kind == PODS_ONLY_KIND
    }

    /// Sets `configuration` to `name`, which is the name of a variant or of a configuration that a study simulated.
    #[must_use]
    pub fn in_configuration(self, name: &str) -> RunWarning {
        RunWarning { configuration: Some(name.to_owned()), ..self }
    }
}

/// Returns a warning for each kind of rollout or update that fails or is still in progress when the run ends. A stuck
/// rollout causes no failed requests, so it would otherwise go unnoticed. There is no warning if an objective already
/// checks the duration of that rollout or update.
fn unfinished_change_warnings<'p>(
    plan: &'p Plan,
    findings: &'p Findings,
    records: impl Iterator<Item = &'p Record>,
) -> impl Iterator<Item = String> {
    let is_control_plane_updated = updates_control_plane(plan, records);
    let changes = CHANGE_DURATION_METRICS
        .into_iter()
        .filter(move |(metric, _)| is_control_plane_updated || *metric != CONTROL_PLANE_UPDATE_METRIC);
    changes.filter_map(move |(metric, change)| {
        let estimate = summary::find_estimate(&findings.total, metric).filter(|estimate| estimate.unfinished > 0)?;
        let (unfinished, runs) = (estimate.unfinished, findings.replications);
        plan.objectives.iter().all(|objective| objective.measure != metric).then(|| {
            format!(
                "{change} does not complete in {unfinished} of {runs} runs, so the verdict covers only part of it. \
                 Set a longer duration, or an objective on {metric} to see the cause"
            )
        })
    })
}

/// Returns whether the control plane is updated during the run, either by a scenario step or because support for its
/// Kubernetes version ends. The `control_plane.update` metric cannot be used for this check, because it also measures
/// automatic control plane scaling, which needs no warning.
fn updates_control_plane<'r>(plan: &Plan, mut records: impl Iterator<Item = &'r Record>) -> bool {
    Spec::of_plan(plan).steps().any(StepSpec::updates_control_plane)
        || records.any(|record| record.timeline.iter().any(|event| event.is(EventKind::ControlPlaneUpdate)))
}

/// Returns a warning if the mean meets an objective that many individual runs miss. This matters because a real
/// incident corresponds to a single run, not to the mean of many runs.
fn met_on_average_warning(judgement: &Judgement) -> Option<String> {
    let Judgement {
        objective, outcome: VerdictStatus::Met, estimate: Some(estimate), missed_runs: (missed, runs), ..
    } = judgement
    else {
        return None;
    };
    let [low, high] = estimate.range?;
    let worst = show(estimate.unit, if objective.is_upper() { high } else { low });
    (objective.share_of_runs.is_none()
        && f64::from(*missed) >= MISSED_RUNS_WARNING_THRESHOLD * f64::from(*runs).max(1.0))
    .then(|| {
        let (metric, bound) = (summary::metric_heading(&objective.measure), &objective.text);
        format!(
            "{metric} {bound} is met only on average: {missed} of {runs} runs miss it, and the worst value is {worst}"
        )
    })
}

/// Returns a warning if an objective on a `workload.*` downtime is met, but the `service.*` downtime misses its target.
/// The former sees neither a lost quorum or primary, nor a failed proxy or dependency.
fn pods_only_warning(
    judgement: &Judgement,
    plan: &Plan,
    findings: &Findings,
    records: &[DetailedRecord],
) -> Option<String> {
    let Judgement { objective, outcome: VerdictStatus::Met, .. } = judgement else { return None };
    let mean = |metric: &str| summary::find_estimate(&findings.total, metric)?.mean;
    let (metric, downtime) = match objective.measure.as_str() {
        DOWNTIME => (SERVICE_DOWNTIME.to_owned(), mean(SERVICE_DOWNTIME)?),
        // `service.downtime` also covers single replicas, so only an outage with serving pods is a reason to warn.
        REPLICATED_DOWNTIME if mean(SERVICE_DOWNTIME)? > mean(DOWNTIME)? => {
            (SERVICE_DOWNTIME.to_owned(), mean(SERVICE_DOWNTIME)?)
        }
        other => {
            let name = other.strip_prefix("workload.")?.strip_suffix(".downtime")?;
            let metric = service_downtime_metric(name);
            // A large cluster has no such metric, but the stored runs have the outages.
            let outages = records.iter().flat_map(|record| &record.details.service_downtimes);
            let stored = outages.filter(|it| it.metric_name == name).map(|it| it.down.as_secs_f64());
            let downtime = mean(&metric).unwrap_or(stored.sum::<f64>() / records.len().max(1) as f64);
            (metric, downtime)
        }
    };
    let is_judged = plan.objectives.iter().any(|other| other.measure == metric);
    (objective.is_upper() && !objective.keeps(downtime) && !is_judged).then(|| {
        format!(
            "{} {} is met only because it counts serving pods. With quorums, failovers and what a service needs, the \
             downtime is {}: set the objective on {metric}",
            objective.measure,
            objective.text,
            show(Unit::Seconds, downtime)
        )
    })
}

/// Returns whether two warnings are of one kind.
pub fn is_same_warning(one: &RunWarning, other: &RunWarning) -> bool {
    one.kind == other.kind
}

/// Returns whether a warning says that an objective is met only on average.
pub fn is_met_on_average(warning: &RunWarning) -> bool {
    warning.kind == MET_ON_AVERAGE_KIND
}

/// Returns whether a warning says that a rollout or update outlasts the run.
pub fn is_unfinished_change(warning: &RunWarning) -> bool {
    warning.kind == UNFINISHED_CHANGE_KIND
}

impl Report {
    /// Returns a warning for each rollout or update of the base scenario that outlasts a run.
    pub(super) fn unfinished_changes(&self) -> impl Iterator<Item = RunWarning> {
        let texts = unfinished_change_warnings(&self.plan, &self.findings, self.records.iter());
        texts.map(|text| RunWarning { kind: UNFINISHED_CHANGE_KIND.to_owned(), text, configuration: None })
    }

    /// Returns all warnings from the runs of the plan and its variants. If there is a warning that the simulation
    /// matches the user's measurements poorly, it comes first.
    pub fn run_warnings(&self) -> Vec<RunWarning> {
        let mut warnings = Vec::from_iter(self.fit.as_ref().and_then(Fit::warning));
        warnings.extend(RunWarning::with_objects(&self.plan, self.objects(), &self.findings, &self.detailed_records()));
        // The check of assumptions says more about the same.
        let mut tested = self.sensitivity.iter().flat_map(|it| &it.assumptions).filter(|it| !it.ends.is_empty());
        if tested.any(|it| it.key == assumed_dns::ASSUMPTION) {
            warnings.retain(|warning| warning.kind != assumed_dns::KIND);
        }
        warnings.extend(self.blast_radius.doubt());
        let of_variants = self.variants.iter().zip(&self.variant_blast_radii);
        warnings.extend(of_variants.filter_map(|(variant, it)| Some(it.doubt()?.in_configuration(&variant.name))));
        let has_variant = |name: &String| self.variants.iter().any(|variant| variant.name == *name);
        let variant_warnings = self.variant_warnings.iter().filter(|warning| {
            warning.kind != ASSUMED_REPLICAS_KIND
                && !warning.is_fault_without_effect()
                && warning.configuration.as_ref().is_some_and(has_variant)
        });
        warnings.extend(variant_warnings.cloned());
        warnings
    }
}

/// Returns the warning that a limit is missed only with the single replica that is assumed for `workloads`.
pub fn assumed_replicas_warning(workloads: &[impl AsRef<str>]) -> RunWarning {
    let text = format!(
        "a single replica of {} would miss a limit, and the input has no spec.replicas. State the count with --set \
         deployments.NAME.replicas=N, or add what scales it",
        format_names(workloads)
    );
    RunWarning { kind: ASSUMED_REPLICAS_KIND.to_owned(), text, configuration: None }
}
