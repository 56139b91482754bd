//! The scope of a verdict: what was judged, on which cluster, and what is missing. Nothing is MET while part of the
//! question is unanswered, and nothing is MISSED on an assumption alone.

use super::run_warnings::ASSUMED_REPLICAS_KIND;
use super::verdict::verdict;
use crate::diagnosis::run_warnings::FAULT_WITHOUT_EFFECT_KIND;
use crate::diagnosis::{Report, RunWarning};
use crate::results::VerdictStatus;
use crate::results::summary::count_with_noun;
use serde::{Deserialize, Serialize};
use sim_eks::Plan;
use sim_eks::internal::NoteTopic;
use sim_eks::spec::Spec;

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
    FaultWithoutEffect {
        text: String,
    },
    UndeliveredLoad {
        text: String,
    },
}

impl Scope {
    pub fn of_report(report: &Report) -> Scope {
        let mut scope = Scope::default();
        scope.add_plans(&[&report.plan]);
        scope.add_runs(&RunWarning::of_gaps(&report.plan, &report.findings, report.records.iter()));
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
    }

    pub fn add_runs(&mut self, warnings: &[RunWarning]) {
        self.assumes_replicas |=
            warnings.iter().any(|it| it.kind == ASSUMED_REPLICAS_KIND && it.configuration.is_none());
        for warning in warnings.iter().filter(|warning| warning.is_gap()) {
            let text = match &warning.configuration {
                Some(name) => format!("with \"{name}\", {}", warning.text),
                None => warning.text.clone(),
            };
            self.add(match warning.kind.as_str() {
                FAULT_WITHOUT_EFFECT_KIND => Gap::FaultWithoutEffect { text },
                _ => Gap::UndeliveredLoad { text },
            });
        }
    }

    pub fn add(&mut self, gap: Gap) {
        if !self.missing.contains(&gap) {
            self.missing.push(gap);
        }
    }

    /// Returns whether `verdict`, which is about what was judged, does not answer the whole question.
    pub fn overrules(&self, verdict: Option<VerdictStatus>) -> bool {
        verdict == Some(VerdictStatus::Met) && !self.missing.is_empty()
            || verdict == Some(VerdictStatus::Missed) && self.assumes_replicas
    }

    /// Returns the verdict on the whole question, given the verdict on what was judged.
    pub fn limit(&self, verdict: Option<VerdictStatus>) -> Option<VerdictStatus> {
        if self.overrules(verdict) { Some(VerdictStatus::Open) } else { verdict }
    }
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
    /// MISSED becomes OPEN if it rests on a replica count that is not in the input.
    pub fn outcome(&self) -> Option<VerdictStatus> {
        Scope::of_report(self).limit(verdict(self).outcome())
    }
}
