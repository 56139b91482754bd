//! Inter-pod scheduling constraints: affinity, anti-affinity and topology spread.
//!
//! # Scheduling constraints
//!
//! Node selectors, affinity, topology spread, tolerations, host ports, extended resources and the autoscalers'
//! annotations each have a key. `import` writes a shorthand, such as `zone_skew`, where it equals the long form, such
//! as `topology_spread`. If a workload uses both, both apply. `--set deployments.web.topology_spread.0.min_domains=2`
//! changes the first constraint.
//!
//! `matchLabelKeys` and `mismatchLabelKeys` are merged into the selector. A `namespaceSelector` is resolved with the
//! labels of the Namespace objects, with a warning if one is missing.

mod scenario_tables;

use super::field_cursor::FieldCursor;
use super::node_constraints::read_term_weight;
use super::pod::{JOB_LABELS, REVISION_LABELS, SourceLine};
use super::registry::WorkloadKind;
use super::selectors::{Labels, Selector};
pub(super) use scenario_tables::write;
use sim_eks::objects::ZONE_LABEL;
use sim_eks::plan::{NodeRequirement, Operator};

/// The pod affinity terms, anti-affinity terms and topology spread constraints of a pod.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct InterPodConstraints {
    affinity_terms: Vec<AffinityTerm>,
    spread_constraints: Vec<SpreadConstraint>,
}

/// A term of pod affinity or anti-affinity.
#[derive(Clone, Debug, PartialEq)]
struct AffinityTerm {
    scope: ConstraintScope,
    is_anti_affinity: bool,
    /// The weight of a preferred term; `None` for a required one.
    weight: Option<u64>,
    /// The term's `namespaces`. If the term has neither `namespaces` nor a `namespaceSelector`, this holds the pod's
    /// own namespace.
    namespaces: Vec<String>,
    namespace_selector: Option<Selector>,
}

/// A topology spread constraint.
#[derive(Clone, Debug, PartialEq)]
struct SpreadConstraint {
    scope: ConstraintScope,
    max_skew: u64,
    schedule_anyway: bool,
    min_domains: Option<u64>,
    ignores_node_affinity: bool,
    honors_taints: bool,
}

/// The pod selector and topology key of a constraint.
#[derive(Clone, Debug, PartialEq)]
struct ConstraintScope {
    topology_key: String,
    selector: Option<Selector>,
    match_label_keys: Vec<String>,
    mismatch_label_keys: Vec<String>,
    source_line: SourceLine,
}

/// The pods that a constraint selects, after `matchLabelKeys` and `mismatchLabelKeys` are merged into its selector.
enum SelectedPods {
    Nothing,
    /// The pods of the same Job.
    SameJob,
    ByLabels {
        selector: Selector,
        same_revision: bool,
    },
}

impl InterPodConstraints {
    /// Reads the constraints of a pod spec.
    pub fn read(spec: FieldCursor<'_>, namespace: &str) -> InterPodConstraints {
        let mut terms = Vec::new();
        for (path, is_anti) in [("affinity.podAffinity", false), ("affinity.podAntiAffinity", true)] {
            let Some(affinity) = spec.at(path) else { continue };
            let required = affinity.items("requiredDuringSchedulingIgnoredDuringExecution").map(|term| (None, term));
            let preferred = affinity
                .items("preferredDuringSchedulingIgnoredDuringExecution")
                .filter_map(|term| Some((Some(read_term_weight(term)), term.get("podAffinityTerm")?)));
            terms.extend(
                required.chain(preferred).map(|(weight, term)| AffinityTerm::read(term, is_anti, weight, namespace)),
            );
        }
        InterPodConstraints {
            affinity_terms: terms,
            spread_constraints: spec.items("topologySpreadConstraints").map(SpreadConstraint::read).collect(),
        }
    }

    /// Adds an anti-affinity term against the pods in `namespace` that have `labels`.
    pub fn add_anti_affinity(
        &mut self,
        namespace: &str,
        labels: Labels,
        topology_key: &str,
        weight: Option<u64>,
        origin: SourceLine,
    ) {
        let scope = ConstraintScope::of_labels(labels, topology_key, origin);
        let namespaces = vec![namespace.to_owned()];
        self.affinity_terms.push(AffinityTerm {
            scope,
            is_anti_affinity: true,
            weight,
            namespaces,
            namespace_selector: None,
        });
    }

    /// Adds a preferred spread across zones of the pods that have `labels`, unless a constraint already spreads by zone.
    pub fn add_default_zone_spread(&mut self, labels: Labels, origin: SourceLine) {
        if self.spread_constraints.iter().any(|spread| spread.scope.topology_key == ZONE_LABEL) {
            return;
        }
        self.spread_constraints.push(SpreadConstraint {
            scope: ConstraintScope::of_labels(labels, ZONE_LABEL, origin),
            max_skew: 1,
            schedule_anyway: true,
            min_domains: None,
            ignores_node_affinity: false,
            honors_taints: false,
        });
    }

    /// Whether there is an affinity or anti-affinity term.
    pub fn has_affinity_terms(&self) -> bool {
        !self.affinity_terms.is_empty()
    }

    /// Copies the affinity terms of a running pod if this template has none, and does the same for spread constraints.
    /// An admission webhook may have added them to the pod.
    pub fn merge_from_running_pod(&mut self, observed: InterPodConstraints) {
        if self.affinity_terms.is_empty() {
            self.affinity_terms = observed.affinity_terms;
        }
        if self.spread_constraints.is_empty() {
            self.spread_constraints = observed.spread_constraints;
        }
    }

    /// Returns the label keys that the selectors use.
    pub fn selector_label_keys(&self) -> impl Iterator<Item = &str> {
        let scopes = self
            .affinity_terms
            .iter()
            .map(|term| &term.scope)
            .chain(self.spread_constraints.iter().map(|spread| &spread.scope));
        scopes
            .flat_map(|scope| &scope.selector)
            .flat_map(|selector| &selector.0)
            .map(|requirement| requirement.key.as_str())
    }
}

fn string_list(part: FieldCursor<'_>, path: &str) -> Vec<String> {
    part.items(path).filter_map(|item| item.text("")).map(str::to_owned).collect()
}

impl AffinityTerm {
    fn read(term: FieldCursor<'_>, is_anti: bool, weight: Option<u64>, pod_namespace: &str) -> AffinityTerm {
        let namespace_selector = term.get("namespaceSelector").map(Selector::read);
        let mut namespaces = string_list(term, "namespaces");
        if namespaces.is_empty() && namespace_selector.is_none() {
            namespaces.push(pod_namespace.to_owned());
        }
        AffinityTerm {
            scope: ConstraintScope::read(term),
            is_anti_affinity: is_anti,
            weight,
            namespaces,
            namespace_selector,
        }
    }
}

impl SpreadConstraint {
    fn read(constraint: FieldCursor<'_>) -> SpreadConstraint {
        let positive = |field: &str| {
            let count = constraint.count(field)?;
            if count == 0 {
                constraint.get(field)?.reject("an integer of 1 or more");
            }
            Some(count)
        };
        let policy = |field: &str| constraint.one_of(field, &["Honor", "Ignore"]);
        let action = constraint.one_of("whenUnsatisfiable", &["DoNotSchedule", "ScheduleAnyway"]);
        SpreadConstraint {
            scope: ConstraintScope::read(constraint),
            max_skew: positive("maxSkew").unwrap_or(1),
            schedule_anyway: action == Some("ScheduleAnyway"),
            min_domains: positive("minDomains").filter(|domains| *domains > 1),
            ignores_node_affinity: policy("nodeAffinityPolicy") == Some("Ignore"),
            honors_taints: policy("nodeTaintsPolicy") == Some("Honor"),
        }
    }
}

impl ConstraintScope {
    fn of_labels(labels: Labels, topology_key: &str, origin: SourceLine) -> ConstraintScope {
        ConstraintScope {
            topology_key: topology_key.to_owned(),
            selector: Some(Selector::from_labels(labels)),
            match_label_keys: Vec::new(),
            mismatch_label_keys: Vec::new(),
            source_line: origin,
        }
    }

    fn read(constraint: FieldCursor<'_>) -> ConstraintScope {
        let topology_key = match constraint.text("topologyKey").unwrap_or_default() {
            "failure-domain.beta.kubernetes.io/zone" => ZONE_LABEL,
            key => key,
        };
        if topology_key.is_empty() {
            constraint.node.reject_with_message("topologyKey is missing".to_owned());
        }
        ConstraintScope {
            topology_key: topology_key.to_owned(),
            selector: constraint.get("labelSelector").map(Selector::read),
            match_label_keys: string_list(constraint, "matchLabelKeys"),
            mismatch_label_keys: string_list(constraint, "mismatchLabelKeys"),
            source_line: SourceLine(constraint.line()),
        }
    }

    /// Merges `matchLabelKeys` and `mismatchLabelKeys` into the selector. Follows `applyLabelKeysToLabelSelector` in
    /// pkg/registry/core/pod.
    ///
    /// Returns `None` if `mismatchLabelKeys` names a revision label or a Job label. The simulator cannot select only
    /// the pods of other revisions or other Jobs.
    fn selected_pods(&self, kind: WorkloadKind, labels: &Labels) -> Option<SelectedPods> {
        let Some(mut selector) = self.selector.clone() else { return Some(SelectedPods::Nothing) };
        let is_revision = |key: &String| match kind {
            WorkloadKind::Deployment => REVISION_LABELS[..2].contains(&key.as_str()),
            WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => key == REVISION_LABELS[2],
            WorkloadKind::Job => false,
        };
        let is_job = |key: &String| kind == WorkloadKind::Job && JOB_LABELS.contains(&key.as_str());
        if self.mismatch_label_keys.iter().any(|key| is_revision(key) || is_job(key)) {
            return None;
        }
        if self.match_label_keys.iter().any(is_job) {
            return Some(SelectedPods::SameJob);
        }
        // For a running pod, the API server has already added the revision label, such as `pod-template-hash`, to the
        // selector. Remove that requirement, because the label's value changes with each rollout. `same_revision`
        // expresses the same condition without a fixed value.
        selector.0.retain(|each| !(is_revision(&each.key) && self.match_label_keys.contains(&each.key)));
        for (keys, operator) in [(&self.match_label_keys, Operator::In), (&self.mismatch_label_keys, Operator::NotIn)] {
            for (key, value) in keys.iter().filter_map(|key| labels.get_key_value(key)) {
                let requirement = NodeRequirement { key: key.clone(), operator, values: vec![value.clone()] };
                if !selector.0.contains(&requirement) {
                    selector.0.push(requirement);
                }
            }
        }
        Some(SelectedPods::ByLabels { selector, same_revision: self.match_label_keys.iter().any(is_revision) })
    }
}
