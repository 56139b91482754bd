//! Node scheduling constraints: node selector, node affinity, `nodeName` and tolerations.
//!
//! A `nodeName` becomes a node affinity and a toleration of every `NoSchedule` taint.

use super::field_cursor::FieldCursor;
use super::lifecycle::format_seconds;
use super::pod::SourceLine;
use super::registry::WorkloadKind;
use super::selectors::{Labels, format_requirement, read_requirements};
use crate::tables::table_builder::Table;
use sim_eks::objects::LOST_NODE_TAINTS;
use sim_eks::plan::{NodeRequirement, Operator};

/// The `matchFields` key that selects a node by its name.
const NODE_NAME_FIELD: &str = "metadata.name";

/// The default `tolerationSeconds` for the not-ready and unreachable taints. Source: the DefaultTolerationSeconds
/// admission plugin.
const DEFAULT_TOLERATION_SECONDS: u64 = 300;

/// A pod's node selector, node affinity and tolerations.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct NodeConstraints {
    pub node_selector: Labels,
    /// Requirements that a node must meet in addition to `required_terms`. An example is the list of zones that a
    /// StorageClass allows.
    pub extra_requirements: Vec<NodeRequirement>,
    /// The required node selector terms. A node must match at least one of them.
    required_terms: Vec<Vec<NodeRequirement>>,
    preferred_terms: Vec<(u64, Vec<NodeRequirement>)>,
    pub tolerations: Vec<Toleration>,
    /// The `nodeName` in a pod template. Always `None` for a Pod object.
    pub node_name: Option<String>,
    pub source_line: SourceLine,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Toleration {
    /// The taint key. For `key`, `value` and `effect`, `None` matches any taint.
    key: Option<String>,
    value: Option<String>,
    effect: Option<&'static str>,
    toleration_seconds: Option<u64>,
}

impl NodeConstraints {
    /// Reads the node constraints of a pod spec. The `nodeName` of a Pod object is ignored, because it is the result of
    /// scheduling.
    pub fn read(spec: FieldCursor<'_>, is_pod: bool, is_daemon_pod: bool) -> NodeConstraints {
        let affinity = spec.at("affinity.nodeAffinity");
        let listed = |path| affinity.into_iter().flat_map(move |affinity| affinity.items(path));
        let terms = listed("requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms");
        let mut terms: Vec<Vec<NodeRequirement>> = terms.map(read_node_selector_term).collect();
        let mut tolerations: Vec<Toleration> = spec.items("tolerations").map(Toleration::read).collect();
        if is_daemon_pod {
            // The DaemonSet controller adds a node name requirement and several tolerations to each pod. Remove them to
            // recover the pod template.
            terms.iter_mut().for_each(|term| term.retain(|requirement| requirement.key != NODE_NAME_FIELD));
            terms.retain(|term| !term.is_empty());
            tolerations.retain(|each| !each.key.as_ref().is_some_and(|key| key.starts_with("node.kubernetes.io/")));
        }
        let preferred = listed("preferredDuringSchedulingIgnoredDuringExecution")
            .filter_map(|term| Some((read_term_weight(term), read_node_selector_term(term.get("preference")?))));
        let node_name = spec.text("nodeName").filter(|name| !is_pod && !name.is_empty());
        NodeConstraints {
            node_selector: spec.string_map("nodeSelector"),
            extra_requirements: Vec::new(),
            required_terms: terms,
            preferred_terms: preferred.filter(|(_, term)| !term.is_empty()).collect(),
            tolerations,
            node_name: node_name.map(str::to_owned),
            source_line: SourceLine(
                spec.get("nodeSelector").or(affinity).or(spec.get("tolerations")).unwrap_or(spec).line(),
            ),
        }
    }

    /// Adds the node constraints of a running pod to this template, because admission plugins may have added some to
    /// the pod.
    pub fn merge_from_running_pod(&mut self, observed: NodeConstraints) {
        for (key, value) in observed.node_selector {
            self.node_selector.entry(key).or_insert(value);
        }
        if self.required_terms.is_empty() {
            self.required_terms = observed.required_terms;
        }
        if self.preferred_terms.is_empty() {
            self.preferred_terms = observed.preferred_terms;
        }
        self.add_tolerations(observed.tolerations);
    }

    /// Appends tolerations, skipping duplicates.
    pub fn add_tolerations(&mut self, tolerations: impl IntoIterator<Item = Toleration>) {
        for toleration in tolerations {
            if !self.tolerations.contains(&toleration) {
                self.tolerations.push(toleration);
            }
        }
    }

    /// Writes the node selector, node affinity and tolerations to a workload's scenario table.
    pub fn write(&self, kind: WorkloadKind, table: &mut Table) {
        table.set_text_map("node_selector", self.source_line.0, self.node_selector.clone());
        self.write_required_affinity(table);
        // A DaemonSet pod can run on only one node, so preferred node affinity has no effect.
        if kind != WorkloadKind::DaemonSet {
            self.write_preferred_affinity(table);
        }
        self.write_tolerations(kind, table);
    }

    fn term_table(&self, weight: Option<u64>, term: &[NodeRequirement]) -> Table {
        let line = self.source_line.0;
        let mut table = Table::new(line);
        if let Some(weight) = weight {
            table.set_integer("weight", line, weight);
        }
        table.set_text_list("requirements", line, term.iter().map(format_requirement));
        table
    }

    fn write_required_affinity(&self, table: &mut Table) {
        let on_name = |operator, values| NodeRequirement { key: NODE_NAME_FIELD.to_owned(), operator, values };
        // An empty term matches no node, as in `NewLazyErrorNodeSelector`.
        let mut terms =
            merge_terms_on_same_label(self.required_terms.iter().filter(|term| !term.is_empty()).cloned().collect());
        if terms.is_empty() {
            let matches_none = !self.required_terms.is_empty();
            terms.push(matches_none.then(|| on_name(Operator::DoesNotExist, Vec::new())).into_iter().collect());
        }
        for term in &mut terms {
            term.extend(self.node_name.iter().map(|name| on_name(Operator::In, vec![name.clone()])));
        }
        let mut required = self.extra_requirements.clone();
        if terms.len() == 1 && terms[0].iter().all(|requirement| requirement.key != NODE_NAME_FIELD) {
            required.append(&mut terms.remove(0));
        }
        table.set_text_list("node_affinity", self.source_line.0, required.iter().map(format_requirement));
        table.set_table_list(
            "node_affinity_terms",
            self.source_line.0,
            terms.iter().map(|term| self.term_table(None, term)),
        );
    }

    fn write_preferred_affinity(&self, table: &mut Table) {
        let (mut simple, mut others) = (Vec::new(), Vec::new());
        for (weight, term) in &self.preferred_terms {
            match &term[..] {
                [only] if only.key != NODE_NAME_FIELD => simple.push(format!("{weight}: {}", format_requirement(only))),
                _ => others.push(self.term_table(Some(*weight), term)),
            }
        }
        table.set_text_list("preferred_nodes", self.source_line.0, simple).set_table_list(
            "preferred_node_terms",
            self.source_line.0,
            others,
        );
    }

    fn write_tolerations(&self, kind: WorkloadKind, table: &mut Table) {
        let line = self.source_line.0;
        let permanent: Vec<&Toleration> =
            self.tolerations.iter().filter(|each| each.toleration_seconds.is_none()).collect();
        // Omit the memory-pressure toleration: every pod that requests memory has it implicitly.
        let explicit =
            permanent.iter().filter(|each| each.key.as_deref() != Some("node.kubernetes.io/memory-pressure"));
        // A pod with a `nodeName` bypasses the scheduler, and only the scheduler enforces NoSchedule taints. The pod
        // therefore tolerates all of them.
        let bypass = self.node_name.as_ref().map(|_| "*:NoSchedule".to_owned());
        table.set_text_list("tolerations", line, explicit.map(|each| each.format_with_effect()).chain(bypass));

        let mut timed: Vec<&Toleration> = Vec::new();
        for (index, toleration) in
            self.tolerations.iter().enumerate().filter(|(_, each)| each.toleration_seconds.is_some())
        {
            // The first toleration that matches a taint applies, as in `GetMatchingTolerations`.
            let is_shadowed = self.tolerations[..index].iter().any(|earlier| earlier.covers(toleration));
            // The DaemonSet controller makes the not-ready and unreachable tolerations permanent, so their
            // `tolerationSeconds` has no effect.
            let is_replaced = kind == WorkloadKind::DaemonSet && toleration.tolerates_not_ready_or_unreachable();
            if !is_shadowed && !is_replaced {
                timed.push(toleration);
            }
        }
        let is_uncovered = |toleration: &Toleration| {
            !self.tolerations.iter().any(|other| other.key.is_none() && other.covers(toleration))
                && !permanent.iter().any(|other| other.covers(toleration))
        };
        let node_failure_tolerations: Vec<&Toleration> =
            timed.iter().copied().filter(|it| it.tolerates_not_ready_or_unreachable() && is_uncovered(it)).collect();
        timed.retain(|each| {
            !(node_failure_tolerations.contains(each) && each.toleration_seconds == Some(DEFAULT_TOLERATION_SECONDS))
        });
        if let [first, second] = node_failure_tolerations[..]
            && first.toleration_seconds == second.toleration_seconds
            && kind.scenario_list_key() == WorkloadKind::Deployment.scenario_list_key()
            && let Some(after) = first.toleration_seconds.filter(|after| *after != DEFAULT_TOLERATION_SECONDS)
        {
            table.set_text("toleration_seconds", line, format!("{after}s"));
            timed.retain(|each| !node_failure_tolerations.contains(each));
        }
        table.set_table_list(
            "timed_tolerations",
            line,
            timed.into_iter().map(|each| each.timed_toleration_table(self.source_line)),
        );
    }
}

fn read_node_selector_term(term: FieldCursor<'_>) -> Vec<NodeRequirement> {
    read_requirements(term.items("matchExpressions").chain(term.items("matchFields")))
}

/// Reads the weight of a preferred term. A weight outside 1 to 100 is marked as invalid.
pub(super) fn read_term_weight(term: FieldCursor<'_>) -> u64 {
    let weight = term.count("weight").unwrap_or(1);
    if let Some(given) = term.get("weight").filter(|_| !(1..=100).contains(&weight)) {
        given.reject("an integer from 1 to 100");
    }
    weight
}

/// Merges the node selector terms into one term if each consists of a single `In` requirement on the same label. For
/// example, `zone in a` or `zone in b` becomes `zone in a,b`.
fn merge_terms_on_same_label(terms: Vec<Vec<NodeRequirement>>) -> Vec<Vec<NodeRequirement>> {
    let Some(first) = terms.first().and_then(|term| term.first()).cloned() else { return terms };
    let lists_values = |term: &Vec<NodeRequirement>| matches!(&term[..], [only] if only.key == first.key && only.operator == Operator::In);
    if !terms.iter().all(lists_values) {
        return terms;
    }
    let values = terms.into_iter().flatten().flat_map(|requirement| requirement.values).collect();
    vec![vec![NodeRequirement { values, ..first }]]
}

impl Toleration {
    /// Reads an entry of `tolerations`.
    pub fn read(toleration: FieldCursor<'_>) -> Toleration {
        let key = toleration.text("key").filter(|key| !key.is_empty());
        let value = toleration.text("value").unwrap_or_default();
        let matches_any = toleration.one_of("operator", &["Equal", "Exists"]) == Some("Exists") || key.is_none();
        let effect = toleration.one_of("effect", &["NoSchedule", "PreferNoSchedule", "NoExecute"]);
        let seconds = toleration.integer("tolerationSeconds").map(|seconds| u64::try_from(seconds).unwrap_or(0));
        Toleration {
            key: key.map(str::to_owned),
            value: (!matches_any).then(|| value.to_owned()),
            effect,
            toleration_seconds: seconds.filter(|_| effect.is_none_or(|effect| effect == "NoExecute")),
        }
    }

    /// Whether this toleration matches every NoExecute taint that `other` matches.
    fn covers(&self, other: &Toleration) -> bool {
        (self.key.is_none() || self.key == other.key)
            && (self.value.is_none() || self.value == other.value)
            && self.effect.is_none_or(|effect| effect == "NoExecute")
    }

    /// Whether this toleration matches the not-ready or the unreachable taint. Both taints have an empty value.
    fn tolerates_not_ready_or_unreachable(&self) -> bool {
        self.key.as_deref().is_some_and(|key| LOST_NODE_TAINTS.contains(&key))
            && self.value.as_ref().is_none_or(String::is_empty)
    }

    /// Formats the tolerated taint as `key=value`, `key` or `*`.
    fn format_taint(&self) -> String {
        match (&self.key, &self.value) {
            (None, _) => "*".to_owned(),
            (Some(key), None) => key.clone(),
            (Some(key), Some(value)) => format!("{key}={value}"),
        }
    }

    /// Formats the toleration as `key=value:NoSchedule`.
    fn format_with_effect(&self) -> String {
        self.effect.map_or_else(|| self.format_taint(), |effect| format!("{}:{effect}", self.format_taint()))
    }

    fn timed_toleration_table(&self, SourceLine(line): SourceLine) -> Table {
        let mut table = Table::new(line);
        table.set_text("taint", line, self.format_taint()).set_text(
            "duration",
            line,
            format_seconds(self.toleration_seconds.unwrap_or(0)),
        );
        table
    }
}
