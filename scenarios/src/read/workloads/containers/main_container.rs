//! Chooses the main container of a pod, which is the container that runs the application. The choice does not depend on
//! the order of the containers.

use super::super::field_cursor::FieldCursor;
use super::{Container, ContainerRole, Containers};
use std::cmp::Reverse;

/// Container names that identify the application. Such a container is chosen even if the Service targets a reverse
/// proxy container in the same pod.
const APPLICATION_CONTAINER_NAMES: [&str; 3] = ["app", "application", "main"];

/// Words that suggest a sidecar when they occur in a container name. They are typical of proxies, log shippers,
/// exporters and agents.
const SIDECAR_WORDS: [&str; 24] = [
    "adot",
    "agent",
    "collector",
    "daprd",
    "datadog",
    "envoy",
    "exporter",
    "filebeat",
    "fluent",
    "fluentbit",
    "fluentd",
    "log",
    "logger",
    "logs",
    "metrics",
    "otel",
    "promtail",
    "proxy",
    "reload",
    "reloader",
    "sidecar",
    "statsd",
    "sync",
    "xray",
];

/// A container is not the application if another requests over this many times its CPU. The value is an assumption.
const CPU_RATIO_MAX: u128 = 4;

/// The port of a pod that a Service sends requests to.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::read::workloads) enum TargetPort {
    Number(u64),
    Name(String),
}

impl TargetPort {
    /// Reads the target port of an entry of a Service's `ports`. Returns `None` for a metrics port.
    pub fn read(port: FieldCursor<'_>) -> Option<TargetPort> {
        let target = port.get("targetPort").or(port.get("port"))?.node.text()?;
        if [target, port.text("name").unwrap_or_default()].iter().any(|name| name.contains("metrics")) {
            return None;
        }
        Some(target.parse().map_or_else(|_| TargetPort::Name(target.to_owned()), TargetPort::Number))
    }
}

impl Containers {
    /// Chooses the container that runs the application. `workload` is the workload's name. `targets` are the target
    /// ports of the Services that select the workload.
    pub fn choose_main(&mut self, workload: &str, targets: &[&TargetPort]) {
        let numbers: Vec<u64> = targets
            .iter()
            .filter_map(|target| match target {
                TargetPort::Number(number) => Some(*number),
                TargetPort::Name(name) => self.named_port_number(name),
            })
            .collect();
        let largest = self.long_running().map(|container| container.request("cpu")).max().unwrap_or(0);
        let rank = |container: &&Container| {
            let name = container.name.as_str();
            // A container that is named after its workload is the application, even if the name contains a word from
            // `SIDECAR_WORDS`. An example is the container `oauth2-proxy` in the Deployment `oauth2-proxy`.
            let is_sidecar = !workload.ends_with(name) && name.split('-').any(|word| SIDECAR_WORDS.contains(&word));
            let is_target = container.ports.iter().any(|port| numbers.contains(&port.number));
            (
                self.default_container.as_deref() == Some(name),
                (
                    container.role == ContainerRole::Regular,
                    APPLICATION_CONTAINER_NAMES.contains(&name),
                    !is_sidecar,
                    container.request("cpu").saturating_mul(CPU_RATIO_MAX) >= largest,
                    is_target,
                ),
                (name == workload, format!("-{workload}-").contains(&format!("-{name}-"))),
                (container.request("cpu"), container.request("memory")),
                Reverse(container.name.clone()),
            )
        };
        self.main = self.long_running().max_by_key(rank).map(|main| main.name.clone()).unwrap_or_default();
    }
}
