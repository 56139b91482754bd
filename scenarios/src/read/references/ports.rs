//! Finds the container ports that routes and calls use, which the nodes' security groups must allow.

use sim_kernel::{SortedMap, SortedSet};

use super::ReferenceIndex;
use super::declarations::ObjectName;
use super::services::Services;
use crate::read::workloads::{PodSet, RouteTarget, Routes};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;

/// Ports by the workload's full name.
type Ports = SortedMap<String, SortedSet<u16>>;

impl ReferenceIndex {
    /// Returns the `network.ports` tables.
    pub fn port_tables(&self, pod_sets: &[PodSet], routes: &Routes, line: Line) -> Vec<Table> {
        let services = Services::new(&self.declarations, pod_sets);
        let [mut routed, mut called, mut first]: [Ports; 3] = Default::default();
        for target in routes.all.iter().flat_map(|it| &it.targets) {
            if let RouteTarget::Service((namespace, name), port) = target {
                self.add_port(&ObjectName::new("Service", namespace, name), port.as_deref(), &services, &mut routed);
            }
        }
        for address in pod_sets.iter().flat_map(|it| &it.addresses) {
            let (Some((namespace, name)), port) = (&address.service, address.port.map(|it| it.to_string())) else {
                continue;
            };
            self.add_port(&ObjectName::new("Service", namespace, name), port.as_deref(), &services, &mut called);
        }
        for service in self.declarations.keys().filter(|it| it.kind == "Service") {
            self.add_port(service, None, &services, &mut first);
        }
        let mut tables = Vec::new();
        for (name, own) in first {
            // A stated call names no port. It is known only if the Services agree on one.
            let called = called.get(&name).or((own.len() == 1).then_some(&own));
            let mut table = Table::new(line);
            table.set_text("name", line, &name);
            for (key, ports) in [("routed", routed.get(&name)), ("called", called)] {
                table.set_text_list(key, line, ports.into_iter().flatten().map(u16::to_string));
            }
            tables.push(table);
        }
        tables
    }

    /// Adds the container port behind a port of a Service, or else behind its first port.
    fn add_port(&self, service: &ObjectName, port: Option<&str>, services: &Services<'_>, ports: &mut Ports) {
        let mut declared = self.declarations.get(service).into_iter().flat_map(|it| &it.service_ports);
        let Some(meant) =
            declared.find(|it| port.is_none_or(|port| it.number == port || it.name.as_deref() == Some(port)))
        else {
            return;
        };
        for pods in services.selected_by(service) {
            let Some(name) = &pods.name_in_deployments else { continue };
            let named = pods.port_names.iter().zip(&pods.port_numbers).find(|(name, _)| **name == meant.target);
            let number = named.map_or(meant.target.parse().ok(), |(_, number)| u16::try_from(*number).ok());
            ports.entry(format!("{}/{name}", pods.namespace)).or_default().extend(number);
        }
    }
}
