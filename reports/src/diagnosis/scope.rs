//! The scope of a verdict: what was judged, on which cluster, and what is missing. Nothing is MET while part of the
//! question is unanswered, and nothing is MISSED on an assumption alone. What the input shows outranks the runs.

use super::run_warnings::ASSUMED_REPLICAS_KIND;
use super::verdict::verdict;
use crate::diagnosis::cause::{Area, Trait};
use crate::diagnosis::run_warnings::FAULT_WITHOUT_EFFECT_KIND;
use crate::diagnosis::{Cause, Diagnosis, Part, Report, RunWarning};
use crate::results::VerdictStatus;
use crate::results::short_answer::format_names;
use crate::results::summary::count_with_noun;
use serde::{Deserialize, Serialize};
use sim_eks::internal::{DiagnosticKind, NoteTopic};
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_eks::plan::{Note, NoteKind};
use sim_eks::record::LimitStatus;
use sim_eks::spec::Spec;
use sim_eks::{Model, Plan};

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Scope {
    cluster: String,
    region: String,
    /// The number of simulated workloads, without DaemonSets.
    workloads: usize,
    /// Whether the cluster or the workloads are the scenario's examples, and not the user's.
    pub uses_examples: bool,
    /// The cluster, its Region, version and size, as the first line of a page gives them.
    pub description: String,
    pub missing: Vec<Gap>,
    /// Whether every miss rests on a replica count that is not in the input.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub assumes_replicas: bool,
    /// What is wrong before any incident, the most severe first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub defects: Vec<Defect>,
}

/// A part of the question that was not answered.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "reason", rename_all = "snake_case")]
pub(crate) enum Gap {
    /// A release, such as a Flux HelmRelease, whose workloads are not in the input.
    Unrendered {
        kind: String,
        name: String,
    },
    /// The question is about the user's services, and the input has none.
    NoWorkloads,
    /// The question is about the user's cluster, and a stand-in took its place.
    NoCluster,
    FaultWithoutEffect {
        text: String,
    },
    UndeliveredLoad {
        text: String,
    },
    /// A variant with objectives of its own, in a study that runs no variants.
    UnjudgedVariant {
        text: String,
    },
}

impl Gap {
    pub fn of_warning(warning: &RunWarning) -> Option<Gap> {
        if !warning.is_gap() {
            return None;
        }
        let text = match &warning.configuration {
            Some(name) => format!("with \"{name}\", {}", warning.text),
            None => warning.text.clone(),
        };
        Some(match warning.kind.as_str() {
            FAULT_WITHOUT_EFFECT_KIND => Gap::FaultWithoutEffect { text },
            _ => Gap::UndeliveredLoad { text },
        })
    }
}

/// The `field` of the note behind [`Gap::UnjudgedVariant`].
const UNJUDGED_VARIANT_FIELD: &str = "variants.objectives";

/// Returns a note for each variant that has objectives of its own. In a plan without the variant, it keeps a MET open.
pub fn unjudged_variant_notes(plan: &Plan) -> Vec<Note> {
    let mut notes = Vec::new();
    for variant in &plan.variants {
        if variant.plan.objectives.iter().any(|objective| objective.variant.is_some()) {
            let text = format!("the objectives of the variant \"{}\" are judged only by ekssim run", variant.name);
            let field = UNJUDGED_VARIANT_FIELD.to_owned();
            notes.push(Note { kind: NoteKind::NotModelled, place: String::new(), field, text });
        }
    }
    notes
}

/// Removes the variants of a scenario for a study of its base, and notes the objectives that go with them.
pub fn base_scenario(mut model: Model) -> Model {
    model.plan.notes.extend(unjudged_variant_notes(&model.plan));
    model.without_variants()
}

impl Scope {
    pub fn of_report(report: &Report) -> Scope {
        let mut scope = Scope::default();
        scope.add_plans(&[&report.plan]);
        scope.defects.clone_from(&report.objects().defects);
        if has_outage_beyond_gaps(report) {
            scope.defects.iter_mut().for_each(only_name_if_gap);
        }
        scope.defects.extend(assumed_maximum(report.spec()).filter(|_| misses_only_for_lack_of_nodes(report)));
        scope.defects.extend(assumed_rate(report));
        scope.add_runs(&RunWarning::of_gaps(&report.plan, &report.findings, report.records.iter()));
        for warning in report.variant_warnings.iter().filter(|warning| warning.is_gap()) {
            if verdict(report).objectives.iter().any(|it| it.objective.variant == warning.configuration) {
                scope.add_runs(std::slice::from_ref(warning));
            }
        }
        let misses_in_variant = || {
            verdict(report)
                .objectives
                .iter()
                .any(|it| it.objective.variant.is_some() && it.outcome == VerdictStatus::Missed)
        };
        scope.assumes_replicas = !report.blast_radius.assumed_replicas.is_empty() && !misses_in_variant();
        scope
    }

    /// Describes the first of `plans`, and adds what any of them lacks.
    pub fn add_plans(&mut self, plans: &[&Plan]) {
        let Some(first) = plans.first() else { return };
        (self.cluster, self.region) = (first.cluster.name.clone(), first.cluster.region.clone());
        self.workloads = (0..first.deployments.len()).filter(|index| !first.is_bare(*index)).count();
        self.uses_examples = uses_examples(first);
        self.description = describe_clusters(plans, self.workloads, self.uses_examples);
        for (kind, name) in plans.iter().flat_map(|plan| Spec::of_plan(plan).unrendered_releases()) {
            self.add(Gap::Unrendered { kind: kind.to_owned(), name: name.to_owned() });
        }
        for note in plans.iter().flat_map(|plan| &plan.notes).filter(|note| note.field == UNJUDGED_VARIANT_FIELD) {
            self.add(Gap::UnjudgedVariant { text: note.text.clone() });
        }
    }

    pub fn add_runs(&mut self, warnings: &[RunWarning]) {
        self.assumes_replicas |=
            warnings.iter().any(|it| it.kind == ASSUMED_REPLICAS_KIND && it.configuration.is_none());
        for gap in warnings.iter().filter_map(Gap::of_warning) {
            self.add(gap);
        }
    }

    pub fn add(&mut self, gap: Gap) {
        if !self.missing.contains(&gap) {
            self.missing.push(gap);
        }
    }

    /// Returns the first defect that has `severity` and is not accepted.
    pub fn defect(&self, severity: Severity) -> Option<&Defect> {
        self.defects.iter().find(|defect| defect.is(severity))
    }

    /// Returns the gap of the model that may explain a miss.
    pub fn doubt(&self) -> Option<&Defect> {
        self.defects.iter().find(|defect| defect.is_gap() && defect.is(Severity::Open))
    }

    /// Returns the verdict on the whole question, given the verdict on what was judged.
    pub fn limit(&self, verdict: Option<VerdictStatus>) -> Option<VerdictStatus> {
        let is_incomplete = !self.missing.is_empty() || self.defect(Severity::Open).is_some();
        Some(match verdict? {
            _ if self.defect(Severity::Missed).is_some() => VerdictStatus::Missed,
            VerdictStatus::Met if is_incomplete => VerdictStatus::Open,
            VerdictStatus::Missed if self.assumes_replicas || self.doubt().is_some() => VerdictStatus::Open,
            verdict => verdict,
        })
    }
}

/// Returns the gap of a model in which the autoscaler adds no nodes, only because the groups' maximum is unknown.
pub fn assumed_maximum(spec: Spec<'_>) -> Option<Defect> {
    let groups = spec.groups_with_assumed_maximum();
    let text = format!(
        "the maximum size of {} is not in the input, and more nodes may prevent a miss. State it with --set \
         cluster.node_groups.NAME.max=N, or take a snapshot",
        format_names(groups)
    );
    Some(Defect::new(DefectKind::ModelGap, groups.first()?, Severity::Open, text))
}

/// Returns the gap of a run whose misses come with an overload at a rate that the user did not state.
pub fn assumed_rate(report: &Report) -> Option<Defect> {
    let gap = rate_gap(&report.plan, report.objects())?;

    let is_overload = |metric| Diagnosis::find(&report.diagnoses, metric).is_some_and(shows_overload);
    let verdict = verdict(report);
    let mut missed = verdict.objectives.iter().filter(|it| it.outcome == VerdictStatus::Missed);
    (verdict.missed && missed.all(|it| is_overload(&it.objective.measure))).then_some(gap)
}

/// Returns the gap that an overload would rest on, if the request rate is assumed.
pub fn rate_gap(plan: &Plan, objects: &sim_eks::objects::Objects) -> Option<Defect> {
    let name = &plan.traffic.sources.first().filter(|_| objects.has_assumed_rate)?.name;
    let text = format!(
        "a miss may come from the request rate of {name}, which is assumed. State it with --traffic {name}=RATE"
    );
    Some(Defect::new(DefectKind::ModelGap, name, Severity::Open, text))
}

/// Keeps a gap of the model from overruling a miss that it does not explain.
pub fn only_name_if_gap(defect: &mut Defect) {
    if defect.is_gap() {
        defect.severity = Severity::Named;
    }
}

/// Returns whether a gap of the model may explain harm to `service` that has `cause`.
pub fn may_explain(gap: &Defect, service: &str, cause: Cause) -> bool {
    if gap.is_of(DiagnosticKind::UnknownSetting) {
        return !cause.has(Trait::IndependentOfNodes) && !cause.is_observed();
    }
    // A pod without an address is not Ready, so it uses up what a budget or a rollout allows.
    let is_blocked =
        gap.reason == Cause::IpAddresses.name() && matches!(cause, Cause::DisruptionBudget | Cause::RolloutStrategy);
    is_blocked || gap.reason == cause.name() || gap.object == service && !cause.is_observed()
}

fn has_outage_beyond_gaps(report: &Report) -> bool {
    let gaps = || report.objects().defects.iter().filter(|defect| defect.is_gap());
    let parts = || report.diagnoses.iter().flat_map(|it| &it.parts).filter(|part| !part.is_ordinary);
    let is_explained = |service: &String| {
        let mut causes =
            parts().filter(|part| part.workload.as_ref().is_none_or(|it| it == service)).map(|it| it.cause);
        gaps().any(|gap| gap.object == *service)
            || causes.any(|cause| gaps().any(|gap| may_explain(gap, service, cause)))
    };
    let mut over = report.blast_radius.limits.iter().flat_map(|limits| limits.with_status(LimitStatus::Over));
    verdict(report).missed && over.any(|service| !is_explained(service.root.as_ref().unwrap_or(&service.name)))
}

fn misses_only_for_lack_of_nodes(report: &Report) -> bool {
    let lacks_nodes = |metric: &str| {
        let Some(diagnosis) = Diagnosis::find(&report.diagnoses, metric) else { return false };
        let lacks_replicas = |part: &Part| !part.is_ordinary && part.cause.info().area == Area::Replicas;
        diagnosis.parts.iter().any(|part| !part.is_ordinary && part.cause.has(Trait::DependsOnMaximum))
            && !diagnosis.parts.iter().any(lacks_replicas)
    };
    let verdict = verdict(report);
    let mut missed = verdict.objectives.iter().filter(|it| it.outcome == VerdictStatus::Missed);
    verdict.missed && missed.all(|it| lacks_nodes(&it.objective.measure))
}

/// Describes the first of `plans`. What differs between them is left out.
fn describe_clusters(plans: &[&Plan], workloads: usize, uses_examples: bool) -> String {
    let facts = |plan: &Plan| {
        let cluster = &plan.cluster;
        let pools = cluster.node_groups.iter().filter(|group| group.pool.is_some()).count() as u64;
        let pools = if pools > 0 { format!(" and {}", count_with_noun(pools, "NodePool")) } else { String::new() };
        let scaling = if plan.autoscaler.is_some() && pools.is_empty() { " before autoscaling" } else { "" };
        [
            if cluster.name == "cluster" { "Cluster".to_owned() } else { format!("Cluster {}", cluster.name) },
            cluster.region.clone(),
            format!("Kubernetes {}.{}", cluster.version.major, cluster.version.minor),
            count_with_noun(cluster.nodes().into(), "node") + &pools + scaling,
        ]
    };
    let all: Vec<[String; 4]> = plans.iter().map(|plan| facts(plan)).collect();
    let shared = (0..4).filter(|at| all.iter().all(|it| it[*at] == all[0][*at])).map(|at| all[0][at].clone());
    let examples = if uses_examples { " (examples)" } else { "" };
    shared.chain([count_with_noun(workloads as u64, "workload") + examples]).collect::<Vec<_>>().join(", ")
}

/// Returns whether the scenario's example pods ran because the user's files held no workload.
pub(crate) fn uses_example_workloads(plan: &Plan) -> bool {
    NoteTopic::NoWorkloads.is_among(&plan.notes)
}

/// Returns whether the scenario's example cluster or pods ran instead of the user's.
pub(crate) fn uses_examples(plan: &Plan) -> bool {
    uses_example_workloads(plan) || NoteTopic::ExampleInput.is_among(&plan.notes)
}

/// Returns whether the plan's NAT gateway layout is an assumption, because no file describes it.
pub(crate) fn is_nat_assumed(plan: &Plan) -> bool {
    NoteTopic::AssumedNat.is_among(&plan.notes)
}

impl Report {
    /// Returns the overall verdict, or `None` without objectives. It is that of [`crate::diagnosis::verdict::verdict()`], except that MET
    /// becomes OPEN if part of the input was not read, a fault had no effect, or the stated load was not delivered.
    /// MISSED becomes OPEN if it rests on a replica count that is not in the input. A defect that the input shows can
    /// make any verdict MISSED.
    pub fn outcome(&self) -> Option<VerdictStatus> {
        Scope::of_report(self).limit(verdict(self).outcome())
    }
}

/// Returns the entry of "Not covered" for the network policies that select simulated pods.
pub fn unevaluated_policies(objects: &sim_eks::objects::Objects) -> Option<String> {
    let names = &objects.network_policies;
    (!names.is_empty()).then(|| format!("network policies ({})", format_names(names)))
}

/// Returns whether a diagnosis blames the load.
pub fn shows_overload(diagnosis: &Diagnosis) -> bool {
    let mut causes = diagnosis.parts.iter().filter(|part| !part.is_ordinary).map(|part| part.cause);
    causes.any(|it| matches!(it, Cause::CpuLimit | Cause::NodeCpu | Cause::CpuCredits) || it.info().area == Area::Load)
}
