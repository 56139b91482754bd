//! Imports Fargate profiles from the AWS CLI, or infers them from the pods on Fargate.

use super::Object;
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

/// The Fargate nodes and profiles imported so far.
#[derive(Debug, Default)]
pub(super) struct Fargate {
    /// The number of Fargate nodes, and the source line of the first one.
    node_count_and_line: Option<(u64, Line)>,
    /// The profiles from the AWS CLI, by name.
    described_profiles: SortedMap<String, Profile>,
    /// The profiles inferred from pods, by name.
    inferred_profiles: SortedMap<String, Profile>,
}

#[derive(Debug)]
struct Profile {
    line: Line,
    /// The selectors, each a namespace and the required pod labels.
    selectors: SortedSet<(String, Vec<(String, String)>)>,
}

/// The maximum number of selectors in a profile.
const SELECTORS_MAX: usize = sim_eks::plan::FargateProfile::SELECTORS_MAX;

impl Fargate {
    pub fn is_empty(&self) -> bool {
        self.node_count_and_line.is_none() && self.described_profiles.is_empty()
    }

    pub fn record_node(&mut self, node: Object<'_>) {
        self.node_count_and_line.get_or_insert((0, node.line())).0 += 1;
    }

    /// Infers a profile from a pod's `fargate-profile` label.
    pub fn infer_profile_from_pod(&mut self, pod: Object<'_>) {
        let Some(name) = pod.text(&["metadata", "labels", "eks.amazonaws.com/fargate-profile"]) else { return };
        let new = || Profile { line: pod.line(), selectors: SortedSet::new() };
        let namespace = pod.text(&["metadata", "namespace"]).unwrap_or("default").to_owned();
        self.inferred_profiles.entry(name.to_owned()).or_insert_with(new).selectors.insert((namespace, Vec::new()));
    }

    /// Imports the response of `aws eks describe-fargate-profile`.
    pub fn import_profile(&mut self, profile: Object<'_>) {
        let mut selectors = SortedSet::new();
        for selector in profile.items(&["selectors"]) {
            let labels = selector.text_map(&["labels"]).map(|(key, value)| (key.to_owned(), value)).collect();
            selectors.insert((selector.text(&["namespace"]).unwrap_or("default").to_owned(), labels));
        }
        let name = profile.text(&["fargateProfileName"]).unwrap_or("fargate").to_owned();
        self.described_profiles.insert(name, Profile { line: profile.line(), selectors });
    }

    /// Returns the `cluster.fargate_profiles` tables.
    pub fn into_tables(self, diagnostics: &mut Diagnostics) -> Vec<Table> {
        let is_assumed = self.described_profiles.is_empty();
        let profiles = if is_assumed { self.inferred_profiles } else { self.described_profiles };
        if let Some((count, line)) = self.node_count_and_line.filter(|_| profiles.is_empty()) {
            let text = format!(
                "{count} on Fargate are ignored, because the input does not say which pods run there; add the pods, \
                 or the output of aws eks describe-fargate-profile"
            );
            diagnostics.warn(DiagnosticKind::MissingInput, line, "Node", text);
        }
        let mut tables = Vec::new();
        for (name, Profile { line, selectors }) in profiles {
            if is_assumed {
                let text = "assumed to select all pods in the namespaces that have pods on Fargate".to_owned();
                diagnostics.applied_defaults.push(Message { line, subject: format!("Fargate profile {name}"), text });
            }
            let selectors: Vec<Table> = selectors.into_iter().map(|it| selector_table(line, it)).collect();
            for (at, selectors) in selectors.chunks(SELECTORS_MAX).enumerate() {
                let name = if at == 0 { name.clone() } else { format!("{name}-{}", at + 1) };
                let mut table = Table::new(line);
                table.set_text("name", line, name).set_table_list("selectors", line, selectors.iter().cloned());
                tables.push(table);
            }
        }
        tables
    }
}

fn selector_table(line: Line, (namespace, labels): (String, Vec<(String, String)>)) -> Table {
    let mut table = Table::new(line);
    table.set_text("namespace", line, namespace).set_text_map("labels", line, labels);
    table
}
