//! The scope of a verdict, as `result.json` stores it: what was judged, on which cluster, and what is missing.

use super::judge::Judged;
use crate::diagnosis::RunWarning;
use crate::results::short_answer::format_names;
use crate::results::summary::count_with_noun;
use serde::{Deserialize, Serialize};
use sim_eks::objects::Defect;
use sim_eks::plan::{Note, NoteKind};
use sim_eks::spec::{NoteTopic, Spec};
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "reason", rename_all = "snake_case")]
#[allow(missing_docs)] // The names say it.
pub enum Gap {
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
    /// A rollout or an update that outlasts the run, so that the rest of it may take a service down.
    UnfinishedChange {
        text: String,
    },
    /// An outage of the API that outlasts a scenario which has only service limits.
    UnjudgedOutage {
        text: String,
    },
    /// A variant with objectives of its own, in a study that runs no variants.
    UnjudgedVariant {
        text: String,
    },
    /// A service that breaks no limit for certain, and may not keep them all.
    UndecidedLimit {
        name: String,
        doubt: sim_eks::record::LimitDoubt,
    },
}

impl Gap {
    pub(crate) fn of_input(spec: Spec<'_>) -> Vec<Gap> {
        let releases = spec
            .unrendered_releases()
            .map(|(kind, name)| Gap::Unrendered { kind: kind.to_owned(), name: name.to_owned() });
        let variants = spec.plan().notes.iter().filter(|note| note.field == UNJUDGED_VARIANT_FIELD);
        releases.chain(variants.map(|note| Gap::UnjudgedVariant { text: note.text.clone() })).collect()
    }

    /// Returns the name by which a team accepts the gap, if it can.
    pub fn name(&self) -> Option<String> {
        let Gap::Unrendered { kind, name } = self else { return None };
        Defect::name_of_unread_release(kind, name)
    }

    /// Returns the gap that a warning reports, if any.
    pub fn of_warning(warning: &RunWarning) -> Option<Gap> {
        if !warning.is_gap() {
            return None;
        }
        let text = match &warning.configuration {
            Some(name) => format!("with \"{name}\", {}", warning.text),
            None => warning.text.clone(),
        };
        Some(if warning.is_undelivered_load() {
            Gap::UndeliveredLoad { text }
        } else if warning.is_unjudged_outage() {
            Gap::UnjudgedOutage { text }
        } else {
            Gap::FaultWithoutEffect { text }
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
    /// Describes the first of `specs`.
    pub fn set_clusters(&mut self, specs: &[Spec<'_>]) {
        let plans = Vec::from_iter(specs.iter().map(|spec| spec.plan()));
        let Some(first) = plans.first() else { return };
        (self.cluster, self.region) = (first.cluster.name.clone(), first.cluster.region.clone());
        self.workloads = (0..first.deployments.len()).filter(|index| !first.is_bare(*index)).count();
        self.uses_examples = uses_examples(specs[0]);
        self.description = describe_clusters(&plans, self.workloads, self.uses_examples);
    }

    pub fn add_reasons(&mut self, judged: &Judged) {
        self.assumes_replicas |= judged.evidence().assumes_replicas;
        let new = Vec::from_iter(judged.reported_defects().into_iter().filter(|it| !self.defects.contains(it)));
        self.defects.extend(new);
        for gap in &judged.evidence().gaps {
            if !self.missing.contains(gap) {
                self.missing.push(gap.clone());
            }
        }
    }

    pub fn of_report(report: &super::Report) -> Scope {
        let mut scope = Scope::default();
        scope.set_clusters(&[report.spec()]);
        scope.add_reasons(&report.judged());
        scope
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

/// Returns whether the scenario's example cluster or pods ran instead of the user's.
pub(crate) fn uses_examples(spec: Spec<'_>) -> bool {
    spec.has_note(NoteTopic::NoWorkloads) || spec.has_note(NoteTopic::ExampleInput)
}

/// Returns whether the NAT gateway layout is an assumption, because no file describes it.
pub(crate) fn is_nat_assumed(spec: Spec<'_>) -> bool {
    spec.has_note(NoteTopic::AssumedNat)
}

/// Returns the entry of "Not covered" for the network policies that select simulated pods.
pub fn unevaluated_policies(objects: &sim_eks::objects::Objects) -> Option<String> {
    let names = &objects.network_policies;
    (!names.is_empty()).then(|| format!("network policies ({})", format_names(names)))
}
