//! Writes affinity terms and topology spread constraints to the scenario.
//!
//! A scenario has shorthand keys for common constraints, such as `spread_zones = true`. A shorthand key is used if it
//! means exactly the same as the constraint. Any other constraint becomes a table with its full label selector.

use super::super::namespaces::Namespaces;
use super::super::pod::Pod;
use super::super::registry::{WorkloadKey, WorkloadKind, WorkloadRegistry};
use super::super::selectors::{Labels, Selector};
use super::{AffinityTerm, ConstraintScope, SelectedPods, SpreadConstraint};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use sim_eks::objects::{DiagnosticKind, HOSTNAME_LABEL, ZONE_LABEL};
use sim_kernel::{SortedMap, SortedSet};

/// Writes the affinity and topology spread constraints of each workload to its scenario table.
pub(in crate::read::workloads) fn write(
    registry: &mut WorkloadRegistry,
    namespaces: &Namespaces,
    diagnostics: &mut Diagnostics,
) {
    let mut notes = Diagnostics::default();
    let index = WorkloadLabelIndex::build(registry);
    for (key, workload) in &mut registry.workloads {
        let constraints = std::mem::take(&mut workload.pod.inter_pod_constraints);
        let line = workload.pod.scenario_table.line();
        let mut writer = ConstraintWriter { key, pod: &mut workload.pod, index: &index, notes: &mut notes };
        let terms: Vec<Table> = constraints
            .affinity_terms
            .iter()
            .filter_map(|term| writer.convert_affinity_term(term, namespaces))
            .collect();
        let spread: Vec<Table> = constraints
            .spread_constraints
            .iter()
            .filter_map(|spread| writer.convert_spread_constraint(spread))
            .collect();
        workload.pod.scenario_table.set_table_list("pod_affinity_terms", line, terms).set_table_list(
            "topology_spread",
            line,
            spread,
        );
    }
    notes.flush_grouped_to(diagnostics);
}

/// A workload that a selector may match.
struct IndexedWorkload {
    key: WorkloadKey,
    labels: Labels,
    /// The workload's name in scenario keys such as `pod_affinity`. It has the form `namespace/name` if the name alone
    /// is not unique.
    shorthand_name: String,
}

/// All workloads, indexed by pod label. A large cluster has thousands of workloads, so scanning them all for each
/// constraint would be too slow.
struct WorkloadLabelIndex {
    workloads: Vec<IndexedWorkload>,
    by_label: SortedMap<(String, String), Vec<usize>>,
    namespaces: SortedSet<String>,
}

impl WorkloadLabelIndex {
    fn build(registry: &WorkloadRegistry) -> WorkloadLabelIndex {
        let mut uses: SortedMap<&str, u32> = SortedMap::new();
        for key in registry.workloads.keys().filter(|key| supports_shorthand_keys(key.kind)) {
            *uses.entry(registry.name_in_scenario(key)).or_default() += 1;
        }
        let mut index =
            WorkloadLabelIndex { workloads: Vec::new(), by_label: SortedMap::new(), namespaces: SortedSet::new() };
        for (position, (key, workload)) in registry.workloads.iter().enumerate() {
            for (label, value) in &workload.pod.labels {
                index.by_label.entry((label.clone(), value.clone())).or_default().push(position);
            }
            let name = registry.name_in_scenario(key);
            let reference =
                if uses.get(name) > Some(&1) { format!("{}/{name}", key.namespace) } else { name.to_owned() };
            index.namespaces.insert(key.namespace.clone());
            index.workloads.push(IndexedWorkload {
                key: key.clone(),
                labels: workload.pod.labels.clone(),
                shorthand_name: reference,
            });
        }
        index
    }

    /// Returns up to two workloads that a selector matches. Two are enough, because callers only distinguish no match,
    /// one match and several matches. If `namespaces` is `None`, all namespaces are searched.
    fn first_two_matches(&self, selector: &Selector, namespaces: Option<&[String]>) -> Vec<&IndexedWorkload> {
        let is_match = |candidate: &&IndexedWorkload| {
            namespaces.is_none_or(|names| names.contains(&candidate.key.namespace))
                && selector.matches(&candidate.labels)
        };
        let Some((label, value)) = selector.required_label() else {
            return self.workloads.iter().filter(is_match).take(2).collect();
        };
        let positions = self.by_label.get(&(label.to_owned(), value.to_owned())).into_iter().flatten();
        positions.map(|position| &self.workloads[*position]).filter(is_match).take(2).collect()
    }
}

fn supports_shorthand_keys(kind: WorkloadKind) -> bool {
    matches!(kind, WorkloadKind::Deployment | WorkloadKind::StatefulSet)
}

/// Writes the constraints of one workload.
struct ConstraintWriter<'a> {
    key: &'a WorkloadKey,
    pod: &'a mut Pod,
    index: &'a WorkloadLabelIndex,
    notes: &'a mut Diagnostics,
}

impl ConstraintWriter<'_> {
    fn warn(&mut self, kind: DiagnosticKind, line: Line, text: &str) {
        self.notes.warn(kind, line, &self.pod.diagnostics.display_name, text);
    }

    /// Converts an affinity term. If a short scenario key such as `pod_affinity` is equivalent, writes that key and
    /// returns `None`. Otherwise returns a `pod_affinity_terms` table, unless the term cannot be simulated.
    fn convert_affinity_term(&mut self, term: &AffinityTerm, known: &Namespaces) -> Option<Table> {
        let line = term.scope.source_line.0;
        let namespaces = self.term_namespaces(term, known);
        let selected = match namespaces.as_deref() {
            Some([]) => SelectedPods::Nothing,
            _ => self.selected_pods_or_warn(&term.scope)?,
        };
        let matches = match &selected {
            SelectedPods::ByLabels { selector, .. } => self.index.first_two_matches(selector, namespaces.as_deref()),
            _ => Vec::new(),
        };
        if matches.is_empty()
            && !term.is_anti_affinity
            && term.weight.is_none()
            && !matches!(selected, SelectedPods::SameJob)
        {
            self.warn(
                DiagnosticKind::PendingPods,
                line,
                "its required podAffinity matches no pod in the input, so its pods stay Pending",
            );
        }
        let topology = [(ZONE_LABEL, "zone"), (HOSTNAME_LABEL, "host")];
        if let ([only], SelectedPods::ByLabels { same_revision: false, .. }) = (&matches[..], &selected)
            && let Some((_, topology)) = topology.iter().find(|(label, _)| *label == term.scope.topology_key)
            && supports_shorthand_keys(self.key.kind)
            && supports_shorthand_keys(only.key.kind)
        {
            let list = if term.is_anti_affinity { "pod_anti_affinity" } else { "pod_affinity" };
            let (list, weight) = match term.weight {
                Some(weight) => (format!("preferred_{list}"), format!("{weight}: ")),
                None => (list.to_owned(), String::new()),
            };
            self.pod.scenario_table.append_to_text_list(
                &list,
                line,
                format!("{weight}{} {topology}", only.shorthand_name),
            );
            return None;
        }
        let mut table = Table::new(line);
        if term.is_anti_affinity {
            table.set_flag("anti", line, true);
        }
        if let Some(weight) = term.weight {
            table.set_integer("weight", line, weight);
        }
        table.set_text("topology_key", line, &term.scope.topology_key);
        write_pod_selector(&selected, &mut table);
        let namespaces = namespaces.unwrap_or_else(|| vec!["*".to_owned()]);
        if matches!(selected, SelectedPods::ByLabels { .. }) && namespaces != [self.key.namespace.as_str()] {
            table.set_text_list("namespaces", line, namespaces);
        }
        Some(table)
    }

    /// Returns the namespaces that a term lists in `namespaces` or selects with `namespaceSelector`. `None` means all
    /// namespaces.
    fn term_namespaces(&mut self, term: &AffinityTerm, known: &Namespaces) -> Option<Vec<String>> {
        let mut names: SortedSet<&String> = term.namespaces.iter().collect();
        if let Some(selector) = &term.namespace_selector {
            if selector.0.is_empty() {
                return None;
            }
            names.extend(self.index.namespaces.iter().filter(|name| selector.matches(&known.labels(name))));
            let needs_labels = selector.0.iter().any(|requirement| requirement.key != Namespaces::NAME_LABEL);
            if let Some(name) = self.index.namespaces.iter().find(|name| needs_labels && !known.contains(name)) {
                let text =
                    format!("its namespaceSelector matches on labels, but the Namespace {name} is not in the input");
                self.warn(DiagnosticKind::Assumption, term.scope.source_line.0, &text);
            }
        }
        Some(names.into_iter().cloned().collect())
    }

    fn selected_pods_or_warn(&mut self, scope: &ConstraintScope) -> Option<SelectedPods> {
        let selected = scope.selected_pods(self.key.kind, &self.pod.labels);
        if selected.is_none() {
            let text = "a constraint with mismatchLabelKeys on the revision or Job label is not simulated";
            self.warn(DiagnosticKind::UnsimulatedField, scope.source_line.0, text);
        }
        selected
    }

    /// Converts a topology spread constraint. If a short scenario key such as `spread_zones` is equivalent, writes that
    /// key and returns `None`. Otherwise returns a `topology_spread` table, unless the constraint cannot be simulated.
    fn convert_spread_constraint(&mut self, spread: &SpreadConstraint) -> Option<Table> {
        let line = spread.scope.source_line.0;
        let selected = self.selected_pods_or_warn(&spread.scope)?;
        let (mut counts_own_pods, mut counts_only_own_pods) = (matches!(selected, SelectedPods::SameJob), false);
        if let SelectedPods::ByLabels { selector, same_revision } = &selected {
            let matches = self.index.first_two_matches(selector, Some(std::slice::from_ref(&self.key.namespace)));
            // An empty selector matches every pod, but kube-scheduler's `countPodsMatchSelector` returns 0 for an empty
            // selector.
            counts_own_pods = (*same_revision || !selector.0.is_empty()) && selector.matches(&self.pod.labels);
            counts_only_own_pods = counts_own_pods && matches.len() == 1 && !same_revision;
        }
        if !counts_own_pods {
            self.warn(
                DiagnosticKind::NoZoneSpread,
                line,
                "the labelSelector of a topology spread constraint does not match the workload's own pods, so they \
                 are not spread",
            );
        }
        if counts_only_own_pods && self.write_spread_shorthand(spread) {
            return None;
        }
        let mut table = Table::new(line);
        table.set_text("topology_key", line, &spread.scope.topology_key).set_integer("max_skew", line, spread.max_skew);
        if let Some(min_domains) = spread.min_domains {
            table.set_integer("min_domains", line, min_domains);
        }
        for (key, word, is_set) in [
            ("when_unsatisfiable", "ScheduleAnyway", spread.schedule_anyway),
            ("node_affinity_policy", "Ignore", spread.ignores_node_affinity),
            ("node_taints_policy", "Honor", spread.honors_taints),
        ] {
            if is_set {
                table.set_text(key, line, word);
            }
        }
        write_pod_selector(&selected, &mut table);
        Some(table)
    }

    /// Writes a spread constraint as `spread_zones`, `zone_skew` or `host_skew`. The constraint must select only the
    /// workload's own pods. Returns false if none of these keys is equivalent.
    fn write_spread_shorthand(&mut self, spread: &SpreadConstraint) -> bool {
        let has_options = spread.schedule_anyway
            || spread.min_domains.is_some()
            || spread.ignores_node_affinity
            || spread.honors_taints;
        if has_options || !supports_shorthand_keys(self.key.kind) {
            return false;
        }
        let (table, line) = (&mut self.pod.scenario_table, spread.scope.source_line.0);
        let has_zones = table.has("spread_zones") || table.has("zone_skew");
        match spread.scope.topology_key.as_str() {
            ZONE_LABEL if !has_zones && spread.max_skew == 1 => table.set_flag("spread_zones", line, true),
            ZONE_LABEL if !has_zones => table.set_integer("zone_skew", line, spread.max_skew),
            HOSTNAME_LABEL if !table.has("host_skew") => table.set_integer("host_skew", line, spread.max_skew),
            _ => return false,
        };
        true
    }
}

fn write_pod_selector(selected: &SelectedPods, table: &mut Table) {
    let line = table.line();
    match selected {
        SelectedPods::Nothing => _ = table.set_flag("selects_nothing", line, true),
        SelectedPods::SameJob => {}
        SelectedPods::ByLabels { selector, same_revision } => {
            selector.write(table, line);
            if *same_revision {
                table.set_flag("same_revision", line, true);
            }
        }
    }
}
