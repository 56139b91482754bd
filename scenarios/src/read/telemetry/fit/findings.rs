//! Tells the user what was assumed and what was ignored when deriving settings from telemetry.

use super::format::{format_percent, format_rate, name_list, round_to_three_digits};
use super::graph::{Graph, Node, NodeId};
use super::inventory::{Inventory, Target, is_flag_set};
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::tree::Line;
use sim_eks::Parameters;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::quantity::show_duration;
use sim_kernel::SortedSet;

/// A measured error rate causes a warning if it is at least this fraction. The value equals the error budget of the
/// default availability objective.
const REPORTED_ERROR_FRACTION_MIN: f64 = 0.001;
/// The total number of requests and calls per second above which a simulation counts as slow. At this rate, simulating
/// one hour takes a few seconds.
const SLOW_SIMULATION_REQUEST_RATE: f64 = 5_000.0;
/// The fraction of a service's measured requests that may be missing from the simulation without a warning. The value
/// is an assumption.
const UNSIMULATED_REQUEST_FRACTION_MAX: f64 = 0.05;

#[derive(Default)]
pub(super) struct Findings {
    warnings: Vec<Diagnostic>,
    assumptions: Vec<(&'static str, String)>,
    /// The service names in the telemetry that match several workloads.
    pub ambiguous_names: SortedSet<String>,
    /// The service names that match a workload only if punctuation, case and suffixes such as `-service` are ignored.
    pub similar_name_matches: SortedSet<String>,
    /// The service names that match only the end of a workload's name, such as `cart` for `shop-cart`.
    pub name_suffix_matches: SortedSet<String>,
    /// The services that are left out because they neither call nor are called by the workloads in the manifests.
    pub unrelated_services: Vec<String>,
    /// The services in which some requests make more than `CALLS_MAX` calls. The extra calls are not simulated.
    pub nodes_with_truncated_calls: SortedSet<NodeId>,
    /// The workloads that use more memory than their limit.
    pub workloads_above_memory_limit: Vec<String>,
    /// The workloads whose replica count differs from the measured pod count.
    pub replica_mismatches: Vec<String>,
}

impl Findings {
    pub fn warn(&mut self, kind: DiagnosticKind, subject: &'static str, text: impl Into<String>) {
        self.warnings.push(Diagnostic::new(kind, "", subject, text));
    }

    pub fn note_assumption(&mut self, subject: &'static str, text: impl Into<String>) {
        self.assumptions.push((subject, text.into()));
    }

    /// Adds a warning about the names in `names`. Does nothing if the list is empty.
    fn warn_about_names(
        &mut self,
        kind: DiagnosticKind,
        subject: &'static str,
        names: &[String],
        text: impl FnOnce(String) -> String,
    ) {
        if !names.is_empty() {
            self.warn(kind, subject, text(name_list(names)));
        }
    }

    pub fn report(mut self, graph: &Graph, inventory: &Inventory, diagnostics: &mut Diagnostics) {
        self.report_name_matching(graph, inventory);
        self.warn_about_memory_and_replica_mismatches();
        self.report_unsimulated_calls(graph, inventory);
        self.warn_about_background_calls(graph, inventory);
        self.report_traffic_assumptions(graph, inventory);
        if !inventory.calls.iter().any(|call| is_flag_set(call, "guessed")) {
            diagnostics.applied_defaults.retain(|remark| remark.subject != "calls");
        }
        let line: Line = inventory.editor.source_position;
        let remark = |(subject, text): (&str, String)| Message { line, subject: subject.to_owned(), text };
        diagnostics.warnings.extend(self.warnings.into_iter().map(|warning| (line, warning)));
        diagnostics.applied_defaults.extend(self.assumptions.into_iter().map(remark));
    }

    fn report_name_matching(&mut self, graph: &Graph, inventory: &Inventory) {
        const MAPPING: &str = "To say which workload a name means, pass a file with a [[services]] entry for it";
        let assumed = inventory.workloads.iter().filter(|workload| workload.is_telemetry_only && !workload.is_dropped);
        let assumed: Vec<String> = assumed.map(|workload| workload.name.clone()).collect();
        self.warn_about_names(DiagnosticKind::Assumption, "deployments", &assumed, |names| {
            match inventory.has_applications() {
                true => {
                    format!("no workload in your files matches {names}, so a Deployment is assumed for each. {MAPPING}")
                }
                false => format!(
                    "no manifests describe {names}, so each is assumed to have the pods that telemetry shows, or one, \
                 with no limits, probes or placement rules. Add the manifests with -f"
                ),
            }
        });
        self.warn_about_names(
            DiagnosticKind::Assumption,
            "measured",
            &Vec::from_iter(self.ambiguous_names.clone()),
            |it| format!("ambiguous names: {it}. {MAPPING}"),
        );
        self.warn_about_names(DiagnosticKind::IgnoredInput, "traffic", &self.unrelated_services.clone(), |names| {
            format!("the requests to {names} are ignored, because they reach no workload in your files. {MAPPING}")
        });
        self.warn_about_names(
            DiagnosticKind::Assumption,
            "measured",
            &Vec::from_iter(self.name_suffix_matches.clone()),
            |names| format!("matched only by the end of the workload's name: {names}. {MAPPING}"),
        );
        if !self.similar_name_matches.is_empty() {
            self.note_assumption(
                "measured",
                format!("matched by similar names: {}", name_list(&Vec::from_iter(&self.similar_name_matches))),
            );
        }
        let is_external =
            |it: &Node| matches!(it.target, Target::Dependency(index) if index >= inventory.declared_dependency_count);
        self.warn_about_names(DiagnosticKind::Assumption, "dependencies", &names_of_matching_nodes(graph, inventory, |node| is_external(node) && node.simulated_rate > 0.0), |names| {
            format!("only their callers describe {names}, so they are assumed to survive any zone outage. Set their type in [[dependencies]]")
        });
    }

    fn warn_about_memory_and_replica_mismatches(&mut self) {
        self.warn_about_names(
            DiagnosticKind::UnsimulatedHarm,
            "memory_used",
            &self.workloads_above_memory_limit.clone(),
            |names| {
                format!("the measured memory exceeds the limit in your files, so the limit is used instead: {names}")
            },
        );
        self.warn_about_names(DiagnosticKind::Drift, "replicas", &self.replica_mismatches.clone(), |names| {
            format!("your files have other replica counts than were measured, and these carry the whole measured load: {names}")
        });
    }

    fn report_unsimulated_calls(&mut self, graph: &Graph, inventory: &Inventory) {
        let name = |node: NodeId| inventory.reference_name(graph.nodes[node].target);
        let is_used = |node: NodeId| graph.nodes[node].simulated_rate > 0.0;
        let back = graph
            .edges
            .keys()
            .filter(|(from, to)| from != to && is_used(*from) && !graph.can_simulate_call(*from, *to));
        let back: Vec<String> = back.map(|(from, to)| format!("{} to {}", name(*from), name(*to))).collect();
        self.warn_about_names(DiagnosticKind::Approximation, "calls", &back, |names| {
            format!(
                "calls that close a cycle or end at a proxy count as the caller's own time, and cannot fail: {names}"
            )
        });
        self.warn_about_names(
            DiagnosticKind::Approximation,
            "calls",
            &Vec::from_iter(self.nodes_with_truncated_calls.iter().map(|node| name(*node))),
            |names| {
                format!(
                    "only the first {} calls of a request are simulated in {names}",
                    super::request_samples::CALLS_MAX
                )
            },
        );
        let in_background = names_of_matching_nodes(graph, inventory, |node| {
            node.traced_requests > 0.0 && node.simulated_rate == 0.0 && !node.is_gateway
        });
        if !in_background.is_empty() {
            let text = format!(
                "no simulated request waits for {}, so only their measured CPU usage counts",
                name_list(&in_background)
            );
            self.note_assumption("calls", text);
        }
    }

    /// Warns about services that receive fewer requests in the simulation than were measured. The missing requests come
    /// from background work, such as queue consumers, which is not simulated.
    fn warn_about_background_calls(&mut self, graph: &Graph, inventory: &Inventory) {
        let name = |id: NodeId| inventory.reference_name(graph.nodes[id].target);
        let mut waited_for: Vec<f64> = graph.nodes.iter().map(|node| node.traced_external_requests).collect();
        graph.edges.iter().for_each(|((_, to), edge)| waited_for[*to] += edge.traced_calls);
        let is_short = |part: f64, whole: f64| part < (1.0 - UNSIMULATED_REQUEST_FRACTION_MAX) * whole;
        let is_lost = |from: NodeId, to: NodeId| {
            let (caller, callee) = (&graph.nodes[from], &graph.nodes[to]);
            let works_in_background =
                caller.simulated_rate == 0.0 || is_short(waited_for[from], caller.traced_requests);
            let lacks_requests = callee.measured_rate.is_some_and(|measured| is_short(callee.simulated_rate, measured));
            works_in_background && lacks_requests && !caller.is_gateway && graph.can_simulate_call(from, to)
        };
        let lost = graph.edges.keys().filter(|(from, to)| is_lost(*from, *to));
        let lost =
            lost.map(|(from, to)| (name(*from), name(*to))).filter(|(from, _)| !self.unrelated_services.contains(from));
        let lost: Vec<String> = lost.map(|(from, to)| format!("{from} to {to}")).collect();
        self.warn_about_names(DiagnosticKind::Approximation, "calls", &lost, |names| {
            format!(
                "the calls of queue consumers and other background work are not simulated, so they cannot fail or \
                 overload their targets: {names}"
            )
        });
    }

    fn report_traffic_assumptions(&mut self, graph: &Graph, inventory: &Inventory) {
        let entries = || graph.nodes.iter().filter(|node| node.external_rate > 0.0);
        if entries().next().is_none() {
            return;
        }
        let failing = entries().filter(|node| node.failed_fraction >= REPORTED_ERROR_FRACTION_MIN);
        let failing = failing.map(|node| {
            format!("{} ({})", inventory.reference_name(node.target), format_percent(node.failed_fraction))
        });
        self.warn_about_names(DiagnosticKind::ReportedProblem, "traffic", &Vec::from_iter(failing), |names| {
            format!("simulated availability excludes the errors that were already measured: {names}")
        });
        let defaults = Parameters::default();
        let text = format!(
            "telemetry does not show timeouts, retries, worker limits or optional calls. Unless you set them, each call \
             is required, is not retried and times out after {} or twice its longest measured time, and a pod has at \
             least {} workers",
            show_duration(defaults.app_client.call_timeout),
            defaults.server.workers
        );
        self.note_assumption("calls", text);
        let bounded = names_of_matching_nodes(graph, inventory, |node| {
            node.simulated_rate > 0.0 && node.cpu.is_some_and(|cpu| cpu.is_upper_bound)
        });
        if !bounded.is_empty() {
            let text = format!(
                "an upper bound for {}, because the measurements do not separate requests from idle usage",
                name_list(&bounded)
            );
            self.note_assumption("cpu_per_request", text);
        }
        let total: f64 = graph.nodes.iter().map(|node| node.simulated_rate).sum();
        if total > SLOW_SIMULATION_REQUEST_RATE {
            let text = format!(
                "the full measured {} is simulated, which is {} million requests and calls an hour. For a faster \
                 answer, shorten the run with --set duration=15m, or use --set 'traffic=[]' to keep only the CPU usage",
                format_rate(entries().map(|node| node.external_rate).sum()),
                round_to_three_digits(total * 3600.0 / 1e6)
            );
            self.note_assumption("traffic", text);
        }
    }
}

fn names_of_matching_nodes(graph: &Graph, inventory: &Inventory, predicate: impl Fn(&Node) -> bool) -> Vec<String> {
    let nodes = graph.topological_order.iter().map(|node| &graph.nodes[*node]).filter(|node| predicate(node));
    nodes.map(|node| inventory.reference_name(node.target)).collect()
}
