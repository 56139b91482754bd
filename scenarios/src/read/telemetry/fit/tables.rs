//! Writes the service call graph into the scenario, as Deployment settings, `[[calls]]` tables and `[[traffic]]`
//! tables.

use super::Findings;
use super::format::{format_as_millis, format_percent, format_rate, format_seconds, name_list, round_to_three_digits};
use super::graph::{Call, Graph, Node, NodeId};
use super::inferred_calls::CallResolver;
use super::inventory::{Inventory, Target, WorkloadId, is_flag_set, remove_keys};
use super::name_matching::unique_name;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line};
use crate::tables::user_input;
use sim_eks::Parameters;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// The maximum number of `[[traffic]]` tables that are generated from telemetry. A scenario allows 100 in total, so 10
/// are left for the user.
const TRAFFIC_TABLES_MAX: usize = 90;
/// A pod gets this many times the workers that it needs on average at peak load. The default worker count is kept if it
/// is higher.
const WORKER_HEADROOM_FACTOR: f64 = 4.0;
const WORKERS_MAX: f64 = 10_000.0;
/// The keys of a `[[calls]]` table that determine when and how often the call is made.
const FREQUENCY_KEYS: [&str; 5] = ["share", "fan_out", "stage", "one_of", "classes"];

/// Maps each callee of a workload to the `name` key of the `[[calls]]` table that describes the call. The name is
/// `None` if the user has set one of [`FREQUENCY_KEYS`] in that table. The table then decides when the call is made, so
/// the generated operations must not make the call a second time.
type CallNames = SortedMap<NodeId, Option<String>>;

pub(super) struct CallGraphWriter<'w> {
    graph: &'w Graph,
    inventory: &'w mut Inventory,
    defaults: Parameters,
    /// The indices of the existing `[[calls]]` tables, by calling workload and target.
    calls_by_caller_and_target: SortedMap<(WorkloadId, Target), Vec<usize>>,
    /// The index of each `[[calls]]` table, by name.
    calls_by_name: SortedMap<String, usize>,
}

impl<'w> CallGraphWriter<'w> {
    pub fn new(graph: &'w Graph, inventory: &'w mut Inventory, resolve_call: CallResolver<'_>) -> Self {
        let (mut listed, mut names) = (SortedMap::<_, Vec<usize>>::new(), SortedMap::new());
        for (index, call) in inventory.calls.iter().enumerate() {
            names.insert(call_name(call, inventory), index);
            if let Some((from, (_, to))) =
                call.text("from").and_then(|it| inventory.resolve_deployment(it)).zip(resolve_call(call, inventory))
            {
                listed.entry((from, to)).or_default().push(index);
            }
        }
        CallGraphWriter {
            graph,
            inventory,
            defaults: Parameters::default(),
            calls_by_caller_and_target: listed,
            calls_by_name: names,
        }
    }

    pub fn write_service_settings(&mut self, node: &Node) {
        if let Target::Dependency(index) = node.target {
            let (mut table, existing) = (self.inventory.editor.new_table(), &self.inventory.dependencies[index]);
            let has_times = !self.inventory.editor.is_set_by_scenario(existing, "latency");
            node.overall_self_time()
                .into_iter()
                .for_each(|time| _ = table.set_text("latency", table.line(), time.to_scenario_syntax()));
            table.set_table_list("operations", table.line(), self.operation_tables(node, &CallNames::new(), has_times));
            return self.inventory.set_measured_values(node.target, &table);
        }
        for member in self.inventory.workloads_of(node.target) {
            let callees: SortedSet<NodeId> = node.calls().map(|call| call.callee).collect();
            let names: CallNames =
                callees.into_iter().map(|callee| (callee, self.write_call(member, callee))).collect();
            let has_times =
                !self.inventory.editor.is_set_by_scenario(&self.inventory.workloads[member].table, "service_time");
            let mut table = self.service_settings_table(node);
            table.set_table_list("operations", table.line(), self.operation_tables(node, &names, has_times));
            self.inventory.set_measured_values(Target::Workload(member), &table);
        }
    }

    fn service_settings_table(&self, node: &Node) -> Table {
        let (line, mut table) = (self.inventory.editor.source_position, self.inventory.editor.new_table());
        if let Some(time) = node.overall_self_time() {
            table.set_text("service_time", line, time.to_scenario_syntax());
            let members = self.inventory.workloads_of(node.target);
            let pods: u64 = members.iter().map(|member| self.inventory.workloads[*member].replicas()).sum();
            let peak =
                node.request_metrics.as_ref().map_or(0.0, |requests| requests.rate.peak).max(node.simulated_rate);
            let workers =
                (WORKER_HEADROOM_FACTOR * peak * time.mean() / pods.max(1) as f64).ceil().min(WORKERS_MAX) as u64;
            if workers > self.defaults.server.workers {
                table.set_integer("workers", line, workers);
            }
        }
        if let Some(cpu) = node.cpu {
            table.set_text("cpu_per_request", line, format_as_millis(cpu.seconds_per_request));
            if round_to_three_digits(cpu.coefficient_of_variation) != 1.0 {
                table.set_text("cpu_variation", line, round_to_three_digits(cpu.coefficient_of_variation).to_string());
            }
        }
        if node.cpu.is_some() || !node.self_times.is_empty() {
            table.set_text("cpu_distribution", line, "independent");
        }
        table
    }

    fn operation_tables(&self, node: &Node, names: &CallNames, has_times: bool) -> Vec<Table> {
        if node.operations.len() == 1 && node.calls().next().is_none() {
            return Vec::new();
        }
        let line = self.inventory.editor.source_position;
        let largest = node.operations.iter().map(|operation| operation.weight).fold(1e9, f64::max);
        let operations = node.operations.iter().enumerate().map(|(index, operation)| {
            let mut table = Table::new(line);
            table.set_text("name", line, operation_name(index));
            table.set_integer("weight", line, (operation.weight * (1e9 / largest)).round() as u64);
            if has_times && node.self_times.len() > 1 {
                table.set_text("service_time", line, node.self_times[operation.self_time_index].to_scenario_syntax());
            }
            let steps = operation_steps(&operation.stages, names);
            table.set_table_list("steps", line, steps.iter().map(|step| step.to_table(line)));
            table
        });
        operations.collect()
    }

    /// Adds a `[[calls]]` table for a measured call, or updates the existing table. Returns the table's `name`, which
    /// the generated operations use to refer to the call. Returns `None` if the table sets one of [`FREQUENCY_KEYS`],
    /// because the user's setting then replaces the measured frequency.
    fn write_call(&mut self, caller: WorkloadId, callee: NodeId) -> Option<String> {
        let (callee, editor) = (&self.graph.nodes[callee], &self.inventory.editor);
        let (from, to) =
            (self.inventory.reference_name(Target::Workload(caller)), self.inventory.reference_name(callee.target));
        let (line, mut table, default_name) = (editor.source_position, editor.new_table(), format!("{from}-{to}"));
        // A scenario file may override a call by giving only its name, without `from` and `to`.
        let is_partial = |index: &usize| self.inventory.calls[*index].get("to").is_none();
        let partial = self.calls_by_name.get(&default_name).copied().filter(is_partial);
        let listed = self.calls_by_caller_and_target.get(&(caller, callee.target)).cloned().unwrap_or_default();
        let is_user_defined = |index: &usize| editor.is_set_by_scenario(&self.inventory.calls[*index], "to");
        let index = match listed.iter().copied().find(is_user_defined).or(listed.first().copied()).or(partial) {
            Some(index) => index,
            None => {
                let name = unique_name(&default_name, |name| self.calls_by_name.contains_key(name));
                self.calls_by_name.insert(name.clone(), self.inventory.calls.len());
                table.set_text("name", line, name);
                self.inventory.calls.push(editor.new_table().into());
                self.inventory.calls.len() - 1
            }
        };
        let call = &mut self.inventory.calls[index];
        let is_guessed = is_flag_set(call, "guessed");
        if call.get("to").is_none() {
            table.set_text("from", line, from).set_text("to", line, to);
        }
        if is_guessed {
            remove_keys(call, &["guessed", "one_of", "weight"]);
        }
        if is_guessed || !editor.is_set_by_scenario(call, "to") {
            table.set_flag("measured", line, true);
        }
        raise_timeout_if_needed(&mut table, callee, self.defaults.app_client.call_timeout.as_secs_f64());
        editor.set_measured_values(call, table);
        let call = &self.inventory.calls[index];
        FREQUENCY_KEYS.iter().all(|key| call.get(key).is_none()).then(|| call_name(call, self.inventory))
    }

    /// Adds a `[[traffic]]` table for each service that receives external requests, starting with the busiest service.
    /// Services that already have such a table are skipped.
    pub fn write_traffic(&mut self, findings: &mut Findings) {
        let (inventory, line) = (&*self.inventory, self.inventory.editor.source_position);
        let (exposed, workloads_with_traffic) =
            (inventory.exposed_workloads(), inventory.referenced_workloads(inventory.list("traffic"), &["to", "name"]));
        let is_in = |node: &Node, set: &SortedSet<WorkloadId>| {
            inventory.workloads_of(node.target).iter().any(|it| set.contains(it))
        };
        let mut entries: Vec<&Node> = self.graph.nodes.iter().filter(|node| node.external_rate > 0.0).collect();
        entries.compact_sort_by(|one, other| other.external_rate.total_cmp(&one.external_rate));
        let lacks_calls = self.graph.edges.is_empty() && entries.iter().filter(|it| !is_in(it, &exposed)).count() > 1;
        if lacks_calls && entries.iter().all(|node| node.traced_requests == 0.0) {
            let text = "the metrics do not say who calls whom, so each service gets its requests directly, and its \
                failures affect no other. Add traces, or the manifests";
            findings.warn(DiagnosticKind::Assumption, "calls", text);
        }
        let is_internal = lacks_calls || entries.iter().any(|node| is_in(node, &exposed));
        let has_latency = entries.iter().any(|node| node.latency.is_some());
        entries.retain(|node| !is_in(node, &workloads_with_traffic));
        let left_out = entries.split_off(entries.len().min(TRAFFIC_TABLES_MAX));
        if !left_out.is_empty() {
            let listed = name_list(&Vec::from_iter(left_out.iter().map(|node| inventory.reference_name(node.target))));
            findings.warn(
                DiagnosticKind::Approximation,
                "traffic",
                format!("only the {TRAFFIC_TABLES_MAX} busiest services get requests from outside, not {listed}"),
            );
        }
        let tables = entries.into_iter().map(|node| {
            let mut table = Table::new(line);
            table.set_text("name", line, inventory.reference_name(node.target)).set_text(
                "rate",
                line,
                format_rate(node.external_rate),
            );
            if !is_in(node, &exposed) && (is_internal || node.simulated_rate > node.external_rate) {
                table.set_text("via", line, "cluster-ip");
            }
            raise_timeout_if_needed(&mut table, node, self.defaults.app_client.timeout.as_secs_f64());
            table.set_flag("measured", line, true);
            table
        });
        let tables: Vec<Table> = tables.collect();
        self.inventory.append_to_list("traffic", tables);
        if has_latency {
            self.exclude_client_round_trip(findings);
        }
    }

    /// Sets the network round-trip time between clients and the cluster to zero, unless the user has set it. Measured
    /// latency excludes that time, so simulated latency must exclude it too to be comparable.
    fn exclude_client_round_trip(&mut self, findings: &mut Findings) {
        let rest = &self.inventory.other_tables;
        let is_nested = |it: &Item| it.get("app_client").is_some_and(|group| group.get("round_trip").is_some());
        if rest.get("parameters").is_some_and(|it| it.get("app_client.round_trip").is_some() || is_nested(it)) {
            return;
        }
        let line = self.inventory.editor.source_position;
        let (mut tables, mut parameters) = (Table::new(line), Table::new(line));
        parameters.set_text("app_client.round_trip", line, "0s");
        tables.set_subtable("parameters", parameters);
        self.inventory.other_tables = user_input::merge_files(rest, &tables.into());
        findings.note_assumption(
            "app_client.round_trip",
            "0s, so that latency excludes the clients' network, as telemetry does",
        );
    }
}

/// Sets the timeout to twice the longest measured latency, if that exceeds the default timeout. Otherwise requests that
/// succeeded in reality could time out in the simulation.
fn raise_timeout_if_needed(table: &mut Table, callee: &Node, default_seconds: f64) {
    let needed = callee.latency.as_ref().map_or(0.0, |latency| 2.0 * latency.distribution.quantile(1.0));
    if needed > default_seconds {
        table.set_text("timeout", table.line(), format_seconds(needed.ceil()));
    }
}

/// Returns the `name` of a `[[calls]]` table. The default name is `FROM-TO`.
fn call_name(call: &Item, inventory: &Inventory) -> String {
    let end = |key: &str| Some(inventory.reference_name(inventory.resolve_target(call.text(key)?)?));
    let default_name = || Some(format!("{}-{}", end("from")?, end("to")?));
    call.text("name").map(str::to_owned).or_else(default_name).unwrap_or_default()
}

fn operation_name(index: usize) -> String {
    format!("op{}", index + 1)
}

/// One entry in the `steps` list of an operation. It represents identical calls that are made in parallel (`fan_out`),
/// in sequence (`repetitions`), or both.
struct OperationStep<'n> {
    call_name: &'n str,
    call: Call,
    repetitions: u64,
    fan_out: u64,
    is_parallel_with_previous: bool,
}

fn operation_steps<'n>(stages: &[Vec<Call>], names: &'n CallNames) -> Vec<OperationStep<'n>> {
    let mut steps: Vec<OperationStep<'n>> = Vec::new();
    for stage in stages {
        let runs = stage.chunk_by(|one, next| one == next && one.probability == 1.0);
        let named = runs.filter_map(|run| Some((names.get(&run[0].callee)?.as_deref()?, run[0], run.len() as u64)));
        let stage_calls: Vec<(&str, Call, u64)> = named.collect();
        match (steps.last_mut(), &stage_calls[..]) {
            (Some(last), [(_, call, fan_out)])
                if (last.call, last.fan_out) == (*call, *fan_out) && !last.is_parallel_with_previous =>
            {
                last.repetitions += 1;
            }
            _ => steps.extend((0..).zip(stage_calls).map(|(index, (name, call, fan_out)): (usize, _)| OperationStep {
                call_name: name,
                call,
                repetitions: 1,
                fan_out,
                is_parallel_with_previous: index > 0,
            })),
        }
    }
    steps
}

impl OperationStep<'_> {
    fn to_table(&self, line: Line) -> Table {
        let mut table = Table::new(line);
        table.set_text("call", line, self.call_name);
        for (key, count) in
            [("times", self.repetitions), ("fan_out", self.fan_out)].into_iter().filter(|(_, count)| *count > 1)
        {
            table.set_integer(key, line, count);
        }
        if self.call.probability < 1.0 {
            table.set_text("share", line, format_percent(self.call.probability));
        }
        if self.is_parallel_with_previous {
            table.set_flag("parallel", line, true);
        }
        self.call.operation.into_iter().for_each(|index| _ = table.set_text("operation", line, operation_name(index)));
        table
    }
}
