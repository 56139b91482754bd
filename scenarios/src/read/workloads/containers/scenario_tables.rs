//! Writes the requests, limits and probes of a pod's containers to the workload's table in the scenario.

use super::super::buffered_diagnostics::BufferedDiagnostics;
use super::super::lifecycle::{format_seconds, write_startup_settings};
use super::super::registry::WorkloadKind;
use super::super::resources::{GPU_RESOURCE, format_quantity, to_scenario_units};
use super::{
    Container, Containers, DEFAULT_PROBE_FAILURE_THRESHOLD, DEFAULT_PROBE_PERIOD_S, DEFAULT_PROBE_TIMEOUT_S, Probe,
};
use crate::tables::table_builder::Table;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{CompactSort, SortedSet};

/// The resources that a container in a scenario can request, each with the scenario key that holds its limit.
const RESOURCE_LIMIT_KEYS: [(&str, &str); 2] = [("cpu", "cpu_limit"), ("memory", "memory_limit")];

/// The longest probe period or timeout that a scenario accepts, in seconds.
const PROBE_DURATION_MAX_S: u64 = 3_600;
/// The largest probe failure threshold that a scenario accepts.
const PROBE_FAILURE_THRESHOLD_MAX: u64 = 1_000;

impl Containers {
    /// Writes the pod's total requests to the workload's scenario table. Also writes a `containers` list if keys such
    /// as `cpu` and `memory_limit` are not enough, for example because the pod has a sidecar.
    pub fn write(&self, kind: WorkloadKind, table: &mut Table, remarks: &mut BufferedDiagnostics) {
        let line = self.main().map_or(self.source_line, |main| main.source_line).0;
        for (resource, _) in RESOURCE_LIMIT_KEYS {
            table.set_text(resource, line, format_quantity(resource, self.total_request(resource)));
        }
        if self.total_request(GPU_RESOURCE) > 0 {
            table.set_integer("gpus", line, to_scenario_units(GPU_RESOURCE, self.total_request(GPU_RESOURCE)));
        }
        let others =
            self.requested_resource_names().into_iter().filter(|name| !["cpu", "memory", GPU_RESOURCE].contains(name));
        let others = others.filter(|name| self.total_request(name) > 0);
        table.set_text_map(
            "other_requests",
            line,
            others.map(|name| (name.to_owned(), format_quantity(name, self.total_request(name)))),
        );
        let ports =
            self.long_running().flat_map(|container| &container.ports).filter_map(|port| port.host_port.clone());
        table.set_text_list("host_ports", line, ports.collect::<SortedSet<String>>());
        if self.host_network {
            table.set_flag("host_network", self.source_line.0, true);
        }
        if self.has_privileged_container {
            table.set_flag("privileged", self.source_line.0, true);
        }
        write_startup_settings(self, table, remarks);
        self.note_missing_requests(remarks);
        let Some(main) = self.main() else {
            return remarks.warn(
                DiagnosticKind::IncompleteObject,
                line,
                "the pod template has no containers, so the pods request no resources",
            );
        };
        // The application handles HTTP and gRPC probes like client requests, so overload can make these probes fail.
        // The traffic simulation therefore needs their timing.
        for (key, probe) in [("readiness_probe", &main.readiness_probe), ("liveness_probe", &main.liveness_probe)] {
            if let Some(probe) = probe.as_ref().filter(|probe| probe.is_http_or_grpc) {
                table.set_subtable(key, probe.timing_table());
            }
        }
        // The probe of a mesh's proxy says nothing about the application, while that of any other sidecar may.
        // Istio adds a probe to a gateway, whose image is `auto`.
        let mut own = self
            .long_running()
            .filter(|it| !["istio-proxy", "linkerd-proxy"].contains(&it.name.as_str()) || it.name == main.name);
        let serves = matches!(kind, WorkloadKind::Deployment | WorkloadKind::StatefulSet);
        if serves
            && !self.has_unknown_probes
            && main.image != "auto"
            && own.all(|it| it.readiness_probe.is_none() && it.startup_probe.is_none())
        {
            table.set_flag("no_readiness_probe", line, true);
        }
        if self.can_omit_container_list(main, kind) {
            self.write_limits(main, table);
        } else {
            self.write_container_list(table);
        }
    }

    /// Returns the pod's ephemeral storage limit in bytes. As in the kubelet's `podEphemeralStorageLimitEviction`, it is
    /// the sum over the containers that have one.
    pub fn ephemeral_storage_limit(&self) -> Option<u64> {
        let limits = self.long_running().filter_map(|container| container.resources.limits.get("ephemeral-storage"));
        let thousandths = limits.copied().fold(0, u128::saturating_add);
        u64::try_from(thousandths / 1_000).ok().filter(|bytes| *bytes > 0)
    }

    fn can_omit_container_list(&self, main: &Container, kind: WorkloadKind) -> bool {
        let is_total = |resource| main.resources.requests.get(resource) == Some(&self.total_request(resource));
        let has_limit = |resource| self.effective_limit(main, resource).is_some();
        let has_limit_keys = kind.scenario_list_key() == WorkloadKind::Deployment.scenario_list_key();
        self.long_running().count() == 1
            && RESOURCE_LIMIT_KEYS
                .iter()
                .all(|(resource, _)| is_total(*resource) && (has_limit_keys || !has_limit(*resource)))
            && main.startup_probe.is_none()
            && main.liveness_probe.as_ref().is_none_or(|probe| probe.is_http_or_grpc && probe.initial_delay == 0)
    }

    /// Returns a container's limit for `resource`. If the main container has no limit of its own, the pod-level limit
    /// applies.
    fn effective_limit(&self, container: &Container, resource: &str) -> Option<u128> {
        let pod_limit = self.pod_level_resources.limits.get(resource).filter(|_| container.name == self.main);
        let limit = container.resources.limits.get(resource).or(pod_limit).copied();
        limit.filter(|limit| *limit > 0 && *limit >= container.request(resource))
    }

    fn write_limits(&self, container: &Container, table: &mut Table) {
        for (resource, key) in RESOURCE_LIMIT_KEYS {
            if let Some(limit) = self.effective_limit(container, resource) {
                table.set_text(key, container.source_line.0, format_quantity(resource, limit));
            }
        }
    }

    fn write_container_list(&self, table: &mut Table) {
        let line = self.source_line.0;
        let (mut init, mut overhead) = (Table::new(line), Table::new(line));
        for (resource, _) in RESOURCE_LIMIT_KEYS {
            let peak = self.peak_init_request(resource);
            let rest = self.total_request(resource).saturating_sub(peak.max(self.steady_state_request(resource)));
            for (table, amount) in [(&mut init, peak), (&mut overhead, rest)] {
                if amount > 0 {
                    table.set_text(resource, line, format_quantity(resource, amount));
                }
            }
        }
        table.set_subtable("init_requests", init).set_subtable("overhead", overhead);
        let mut listed: Vec<&Container> = self.long_running().collect();
        listed.compact_sort_by_key(|container| container.name != self.main);
        table.set_table_list("containers", line, listed.into_iter().map(|container| self.container_table(container)));
    }

    fn container_table(&self, container: &Container) -> Table {
        let line = container.source_line.0;
        let mut table = Table::new(line);
        table.set_text("name", line, &container.name);
        if container.name == self.main && self.long_running().count() > 1 {
            table.set_flag("main", line, true);
        }
        for (resource, _) in RESOURCE_LIMIT_KEYS {
            if let Some(request) = container.resources.requests.get(resource) {
                table.set_text(resource, line, format_quantity(resource, *request));
            }
        }
        self.write_limits(container, &mut table);
        for (key, probe) in [
            ("startup_probe", &container.startup_probe),
            ("liveness_probe", &container.liveness_probe),
            ("readiness_probe", &container.readiness_probe),
        ] {
            let Some(probe) = probe else { continue };
            let mut timing = probe.timing_table();
            if probe.initial_delay > 0 {
                timing.set_text("initial_delay", probe.source_line.0, format_seconds(probe.initial_delay));
            }
            table.set_subtable(key, timing);
        }
        table
    }

    fn note_missing_requests(&self, remarks: &mut BufferedDiagnostics) {
        let lacks = |resource: &str| {
            !self.pod_level_resources.requests.contains_key(resource)
                && self.long_running().any(|container| !container.resources.requests.contains_key(resource))
        };
        let missing = match (lacks("cpu"), lacks("memory")) {
            (true, true) => "CPU and memory",
            (true, false) => "CPU",
            (false, true) => "memory",
            (false, false) => return,
        };
        remarks.note_assumption(
            self.source_line.0,
            format!("a container has no request for {missing}, so the scheduler counts 0"),
        );
    }
}

impl Probe {
    /// Returns a table with the probe's period, timeout and failure threshold. The timeout is written even if it is the
    /// default, so that the table is never empty.
    fn timing_table(&self) -> Table {
        let line = self.source_line.0;
        let mut table = Table::new(line);
        if self.period != DEFAULT_PROBE_PERIOD_S {
            table.set_text("period", line, format_seconds(self.period.min(PROBE_DURATION_MAX_S)));
        }
        table.set_text(
            "timeout",
            line,
            format_seconds(self.timeout.clamp(DEFAULT_PROBE_TIMEOUT_S, PROBE_DURATION_MAX_S)),
        );
        if self.failure_threshold != DEFAULT_PROBE_FAILURE_THRESHOLD {
            table.set_integer("failures", line, self.failure_threshold.min(PROBE_FAILURE_THRESHOLD_MAX));
        }
        table
    }
}
