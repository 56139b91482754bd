//! Follows a Service to its pods and their ports.

use super::declarations::{Declaration, ObjectName, ServicePort};
use crate::read::workloads::PodSet;
use crate::tables::object_references::Problem;
use sim_kernel::{SortedMap, SortedSet};

/// The Services of the input, with the workloads that they select.
pub(super) struct Services<'a> {
    declarations: &'a SortedMap<ObjectName, Declaration>,
    pub pod_sets: &'a [PodSet],
    /// The workloads that each Service, PodDisruptionBudget and Istio Gateway selects.
    selections: SortedMap<&'a ObjectName, Vec<&'a PodSet>>,
    /// The namespaces for which the input has both Services and workloads.
    described_namespaces: SortedSet<&'a str>,
}

impl<'a> Services<'a> {
    pub fn new(declarations: &'a SortedMap<ObjectName, Declaration>, pod_sets: &'a [PodSet]) -> Services<'a> {
        let mut by_label: SortedMap<[&str; 3], Vec<&PodSet>> = SortedMap::new();
        for pods in pod_sets {
            for (key, value) in &pods.labels {
                by_label.entry([pods.namespace.as_str(), key, value]).or_default().push(pods);
            }
        }
        let mut selections = SortedMap::new();
        for (name, Declaration { selector, .. }) in declarations.iter().filter(|(_, it)| !it.selector.is_empty()) {
            let candidates =
                selector.iter().filter_map(|(key, value)| by_label.get(&[name.namespace.as_str(), key, value]));
            let mut selected = match name.kind.as_str() {
                // Istio searches all namespaces, unless PILOT_SCOPE_GATEWAY_TO_NAMESPACE is set.
                "Gateway" => pod_sets.iter().collect(),
                _ => candidates.min_by_key(|pod_sets| pod_sets.len()).cloned().unwrap_or_default(),
            };
            selected.retain(|pods| selector.iter().all(|(key, value)| pods.labels.get(key) == Some(value)));
            selections.insert(name, selected);
        }
        let with_pods: SortedSet<&str> = pod_sets.iter().map(|pods| pods.namespace.as_str()).collect();
        let services = declarations.keys().filter(|name| name.kind == "Service");
        let described_namespaces =
            services.map(|name| name.namespace.as_str()).filter(|namespace| with_pods.contains(namespace)).collect();
        Services { declarations, pod_sets, selections, described_namespaces }
    }

    pub fn selected_by(&self, name: &ObjectName) -> Vec<&'a PodSet> {
        let selected = self.declarations.get_key_value(name).and_then(|(name, _)| self.selections.get(&name));
        selected.cloned().unwrap_or_default()
    }

    /// Returns whether the dump has a Ready pod of the present template of `workload`.
    pub fn has_ready_pod(&self, workload: &ObjectName) -> bool {
        let is_same = |pods: &&PodSet| (&pods.namespace, &pods.name) == (&workload.namespace, &workload.name);
        self.pod_sets.iter().filter(is_same).any(|pods| pods.has_ready_pod)
    }

    /// Returns the problem to report if a Service or its pods are not found in `namespace`.
    pub fn problem_if_missing_from(&self, namespace: &str) -> Problem {
        let is_described = self.described_namespaces.iter().any(|described| *described == namespace);
        if is_described { Problem::Missing } else { Problem::NotInInput }
    }

    /// Returns why a Service has no endpoints, or `None` if it has some. The endpoints of a Service without a selector
    /// are assumed to be managed externally.
    pub fn problem(&self, service: &ObjectName) -> Option<Problem> {
        let Some(declaration) = self.declarations.get(service) else {
            return Some(self.problem_if_missing_from(&service.namespace));
        };
        match &self.selected_by(service)[..] {
            _ if declaration.selector.is_empty() => None,
            [] => Some(Problem::NoPods),
            selected => selected.iter().all(|pods| !pods.has_replicas).then_some(Problem::NoReplicas),
        }
    }

    /// Returns why a port of a Service, given by name or number, leads to no container. If `port` is `None`, any port of
    /// the Service will do.
    pub fn port_problem(&self, service: &ObjectName, port: Option<&str>) -> Option<Problem> {
        let ports = &self.declarations.get(service).filter(|it| !it.service_ports.is_empty())?.service_ports;
        let is_meant =
            |it: &&ServicePort| port.is_none_or(|port| it.number == port || it.name.as_deref() == Some(port));
        let selected = self.selected_by(service);
        let problems = ports.iter().filter(is_meant).map(|port| self.target_port_problem(&port.target, &selected));
        // `None` sorts first, so one working port means that there is no problem.
        problems.min().unwrap_or(Some(Problem::NoSuchPort))
    }

    fn target_port_problem(&self, target: &str, selected: &[&PodSet]) -> Option<Problem> {
        let is_number = target.parse::<u16>().is_ok();
        let problem = |pods: &&PodSet| {
            let declaration = self.declarations.get(&ObjectName::new(pods.kind, &pods.namespace, &pods.name))?;
            let ports = declaration.container_ports.as_ref()?;
            match (is_number, ports.is_empty()) {
                _ if ports.iter().chain(&pods.port_names).any(|port| port == target) => None,
                (true, true) => None,
                (true, false) => Some(Problem::UndeclaredPort),
                (false, _) => Some(Problem::NoNamedPort),
            }
        };
        selected.iter().map(problem).min().flatten()
    }
}
