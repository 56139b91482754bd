//! Names the network policies that select simulated pods. Their rules are not evaluated.

use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_kernel::SortedMap;

use super::selectors::Selector;
use super::{FieldCursor, PodSet};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;

/// The policies by namespace and name. One without a selector selects all pods of its namespace.
#[derive(Debug, Default)]
pub(super) struct NetworkPolicies(SortedMap<[String; 2], (Line, Option<Selector>)>);

impl NetworkPolicies {
    pub fn record(&mut self, kind: &str, policy: FieldCursor<'_>) {
        if !["NetworkPolicy", "CiliumNetworkPolicy"].contains(&kind) {
            return;
        }

        let name =
            ["metadata.namespace", "metadata.name"].map(|path| policy.text(path).unwrap_or("default").to_owned());
        let selector = policy.at("spec.podSelector").or(policy.at("spec.endpointSelector"));
        self.0.insert(name, (policy.line(), selector.filter(|it| !it.is_empty()).map(Selector::read)));
    }

    pub fn report(self, pod_sets: &[PodSet], diagnostics: &mut Diagnostics) {
        for ([namespace, name], (line, selector)) in self.0 {
            if pod_sets
                .iter()
                .any(|pods| pods.namespace == namespace && selector.as_ref().is_none_or(|it| it.matches(&pods.labels)))
            {
                let text = "this network policy selects simulated pods, and is assumed to allow what they need";
                diagnostics.warnings.push((
                    line,
                    Diagnostic::new(DiagnosticKind::NetworkPolicy, "", format!("{namespace}/{name}"), text),
                ));
            }
        }
    }
}
