//! NodePools of Karpenter and of EKS Auto Mode.
//!
//! # Fields
//!
//! - `requirements`: all operators are supported for zone, architecture, capacity type, and instance type, category,
//!   family, generation, size, CPUs, memory, CPU manufacturer, hypervisor and GPUs. Local NVMe sizes are estimates.
//!   Bandwidth and zone IDs cause a warning. A label of the pool for a zone or an instance attribute is a requirement
//!   too.
//! - `minValues`: supported for instance labels, with either `MIN_VALUES_POLICY`. On other labels it causes a warning.
//! - No capacity type: Spot is preferred, then On-Demand. A pool defined in a scenario file defaults to On-Demand.
//! - A custom label with several values or `Exists`: a new node gets the value that its pods select, from up to 32
//!   combinations.
//! - Topology spread: any label works, such as the capacity type.
//! - `limits`: `cpu`, `memory`, `nodes` and `nvidia.com/gpu` are enforced. Other limits cause a warning.
//! - `budgets`: counts, percentages, reasons and schedules are supported. The run starts at 0:00 UTC on Monday, January
//!   1, and a warning says when each scheduled budget is active. Choose another time with
//!   `--set 'start_time=Tue 14:30'`.
//! - `replicas`: the pool has a fixed number of nodes, with no scale-out or consolidation.
//! - `consolidateAfter`: the timer resets when a non-DaemonSet pod is bound, starts terminating or finishes. `Never`
//!   turns consolidation off.
//! - EC2NodeClass: `kubelet.maxPods` and the volume size are read. AMIs selected without an alias do not drift after an
//!   upgrade. Reserved resources cause a warning.
//!
//! An eksctl file has no NodePools, so Karpenter uses the scenario's, or a general-purpose NodePool.

mod disruption;
mod node_class;

use super::nodes::{DO_NOT_DISRUPT_ANNOTATION, Node, NodeOrigin, Nodes, common_labels, common_taints};
use super::observed_nodes::GroupMembers;
use super::{Object, format_taint};
use crate::read::status;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use node_class::NodeClass;
use sim_eks::objects::{DiagnosticKind, canonical_label};
use sim_eks::quantity::counted;
use sim_kernel::{SortedMap, SortedSet};

/// The built-in NodePools of EKS Auto Mode.
const AUTO_MODE_POOLS: [&str; 2] = ["general-purpose", "system"];
const REQUIREMENT_OPERATORS: [&str; 8] = ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt", "Gte", "Lte"];
const CAPACITY_TYPE_LABEL: &str = "karpenter.sh/capacity-type";

/// The NodePools and node classes read so far.
#[derive(Debug, Default)]
pub(super) struct Pools {
    pools: SortedMap<String, Pool>,
    node_classes: SortedMap<String, NodeClass>,
    /// The failed conditions, by whether the object is a NodePool and by its name. They outlast a later manifest.
    failures: SortedMap<(bool, String), (Line, String)>,
    /// Whether the NodePools belong to EKS Auto Mode rather than to a self-managed Karpenter.
    pub auto_mode: bool,
}

#[derive(Debug)]
struct Pool {
    table: Table,
    labels: SortedMap<String, String>,
    taints: Vec<String>,
    /// The name of the pool's node class.
    node_class: Option<String>,
}

impl Pools {
    /// Imports a Karpenter object. Returns false for any other object.
    pub fn import_object(&mut self, kind: &str, object: Object<'_>, diagnostics: &mut Diagnostics) -> bool {
        let version = object.text(&["apiVersion"]).unwrap_or_default();
        let name = || object.text(&["metadata", "name"]).unwrap_or("default").to_owned();
        match kind {
            "NodePool" if version.starts_with("karpenter.sh/") => {
                let class = object.text(&["spec", "template", "spec", "nodeClassRef", "group"]);
                self.auto_mode |= class == Some("eks.amazonaws.com");
                if let Some(spec) = object.get(&["spec"]) {
                    self.pools.insert(name(), read_pool(&name(), object.line(), spec, diagnostics));
                }
            }
            "NodeClass" if version.starts_with("eks.amazonaws.com/") => {
                self.auto_mode = true;
                self.node_classes.insert(name(), NodeClass::read(kind, &name(), object, diagnostics));
            }
            "EC2NodeClass" if version.starts_with("karpenter.") => {
                self.node_classes.insert(name(), NodeClass::read(kind, &name(), object, diagnostics));
            }
            // A NodeClaim is skipped, because its Node object has the same information.
            "NodeClaim" if version.starts_with("karpenter.sh/") => object.node.mark_skipped(),
            "Provisioner" | "AWSNodeTemplate" if version.starts_with("karpenter.") => {
                object.node.mark_skipped();
                diagnostics.add_unmodelled(kind, object.line());
            }
            _ => return false,
        }
        self.failures.extend(
            status::of_object(object.node)
                .filter(|it| it.kind == DiagnosticKind::FailedScaler)
                .map(|it| ((kind == "NodePool", name()), (object.line(), it.state))),
        );
        true
    }

    /// Assigns nodes to their pools. A pool that is not in the input is inferred from its nodes.
    pub fn assign_nodes<'n>(&mut self, nodes: &'n Nodes, diagnostics: &mut Diagnostics) -> Vec<GroupMembers<'n>> {
        let mut by_pool: SortedMap<&String, Vec<&Node>> = SortedMap::new();
        for node in nodes.by_name.values() {
            if let NodeOrigin::NodePool(name) = &node.origin {
                by_pool.entry(name).or_default().push(node);
            }
        }
        let mut all = Vec::new();
        for (name, nodes) in by_pool {
            if self.is_auto_mode_built_in(name) {
                let taints =
                    if name == "system" { vec!["CriticalAddonsOnly:NoSchedule".to_owned()] } else { Vec::new() };
                all.push(GroupMembers { group_name: name.clone(), nodes, labels: SortedMap::new(), taints });
                continue;
            }
            let pool = self.pools.entry(name.clone()).or_insert_with(|| infer_pool(name, &nodes, diagnostics));
            pool.table.set_flag("private", nodes[0].line, !nodes.iter().any(|node| node.has_public_address));
            all.push(GroupMembers {
                group_name: name.clone(),
                nodes,
                labels: pool.labels.clone(),
                taints: pool.taints.clone(),
            });
        }
        all
    }

    fn is_auto_mode_built_in(&self, name: &str) -> bool {
        self.auto_mode && AUTO_MODE_POOLS.contains(&name)
    }

    /// Returns the names of all NodePools. Node groups must not reuse them.
    pub fn names(&self) -> SortedSet<String> {
        let built_in = AUTO_MODE_POOLS.into_iter().filter(|_| self.auto_mode).map(str::to_owned);
        self.pools.keys().cloned().chain(built_in).collect()
    }

    /// Records that the node classes of these pools select no subnet.
    pub fn mark_pools_without_subnets(&mut self, pools: Vec<(String, Line)>) {
        for (name, line) in pools {
            if let Some(pool) = self.pools.get_mut(&name) {
                pool.table.set_flag("has_subnets", line, false);
            }
        }
    }

    /// Writes the scenario's `node_pools`, and the `autoscaler` that launches their nodes.
    pub fn write_tables(mut self, scenario: &mut Table, diagnostics: &mut Diagnostics) {
        let mut tables = Vec::new();
        for (name, mut pool) in std::mem::take(&mut self.pools) {
            let of_class = pool.node_class.clone().and_then(|class| self.failures.get(&(false, class)));
            // Missing subnets have their own warning.
            if let Some((line, state)) = of_class.or(self.failures.get(&(true, name.clone())))
                && (!pool.table.has("has_subnets") || self.is_auto_mode_built_in(&name))
            {
                let kind = if self.is_auto_mode_built_in(&name) {
                    DiagnosticKind::UnhealthyStatus
                } else {
                    DiagnosticKind::FailedScaler
                };
                let owner = if of_class.is_some() { "the status of its node class" } else { "its status" };
                diagnostics.warn(
                    kind,
                    *line,
                    format!("NodePool {name}"),
                    format!("{owner} is {state}, so it adds no nodes"),
                );
                pool.table.set_flag("ready", *line, false);
            }
            if let Some(class) = pool.node_class.and_then(|class| self.node_classes.get(&class)) {
                class.write_pool_settings(&mut pool.table);
            }
            if !self.is_auto_mode_built_in(&name) {
                tables.push(pool.table);
            }
        }
        let Some(line) = tables.iter().map(Table::line).min().or(self.auto_mode.then(Line::default)) else { return };
        let mut autoscaler = Table::new(line);
        autoscaler.set_text("kind", line, if self.auto_mode { "auto-mode" } else { "karpenter" });
        scenario.set_subtable("autoscaler", autoscaler).set_table_list("node_pools", line, tables);
    }
}

/// Infers a NodePool that is not in the input from its nodes. The pool may launch only the instance types and capacity
/// types of those nodes.
fn infer_pool(name: &str, nodes: &[&Node], diagnostics: &mut Diagnostics) -> Pool {
    let line = nodes[0].line;
    let one_of = |key: &str, values: SortedSet<&str>| format!("{key} in {}", Vec::from_iter(values).join(","));
    let requirements = [
        one_of("node.kubernetes.io/instance-type", nodes.iter().map(|node| node.instance_type.name).collect()),
        one_of(CAPACITY_TYPE_LABEL, nodes.iter().map(|node| if node.spot { "spot" } else { "on-demand" }).collect()),
    ];
    let (labels, taints) = (common_labels(nodes), common_taints(nodes));
    let mut table = Table::new(line);
    table.set_text("name", line, name).set_text_list("requirements", line, requirements).set_text(
        "consolidation",
        line,
        "when-empty",
    );
    table.set_text_map("labels", line, labels.clone()).set_text_list("taints", line, taints.clone());
    let text = format!(
        "the NodePool has {} but is not in the input. It is assumed to launch the same instance types in every zone, \
         to have no limits, and to remove only empty nodes. Add the output of kubectl get nodepools -o yaml",
        counted(nodes.len(), "node")
    );
    diagnostics.warn(DiagnosticKind::Assumption, line, format!("NodePool {name}"), text);
    Pool { table, labels, taints, node_class: None }
}

fn read_pool(name: &str, line: Line, spec: Object<'_>, diagnostics: &mut Diagnostics) -> Pool {
    let subject = format!("NodePool {name}");
    let mut table = Table::new(line);
    table.set_text("name", line, name).set_text_list(
        "requirements",
        spec.line(),
        format_requirements(spec, diagnostics),
    );
    table.set_subtable("min_values", min_values_table(spec));
    if let Some(weight) = spec.unsigned_integer(&["weight"]) {
        table.set_integer("weight", line, weight.min(100));
    }
    if let Some(replicas) = spec.unsigned_integer(&["replicas"]) {
        table.set_integer("replicas", line, replicas);
    }
    write_limits(spec, &subject, &mut table, diagnostics);
    let labels = spec.text_map(&["template", "metadata", "labels"]).map(|(key, value)| (key.to_owned(), value));
    let labels: SortedMap<String, String> = labels.collect();
    let taints: Vec<String> = spec.items(&["template", "spec", "taints"]).filter_map(format_taint).collect();
    table.set_text_map("labels", line, labels.clone()).set_text_list("taints", line, taints.clone());
    if spec.text(&["template", "metadata", "annotations", DO_NOT_DISRUPT_ANNOTATION]) == Some("true") {
        table.set_flag("do_not_disrupt", line, true);
    }
    table.set_table_list(
        "startup_taints",
        line,
        spec.items(&["template", "spec", "startupTaints"]).filter_map(startup_taint_table),
    );
    disruption::import_settings(spec, &subject, &mut table, diagnostics);
    let class = spec.text(&["template", "spec", "nodeClassRef", "name"]).map(str::to_owned);
    Pool { table, labels, taints, node_class: class }
}

fn startup_taint_table(object: Object<'_>) -> Option<Table> {
    let mut table = Table::new(object.line());
    table.set_text("taint", object.line(), format_taint(object)?);
    Some(table)
}

/// Returns the highest `minValues` for each requirement key. Keys whose `minValues` is at most 1 are omitted.
fn min_values_table(spec: Object<'_>) -> Table {
    let mut highest: SortedMap<String, u64> = SortedMap::new();
    for requirement in spec.items(&["template", "spec", "requirements"]) {
        if let Some(min) = requirement.unsigned_integer(&["minValues"]).filter(|min| *min > 1) {
            let key = canonical_label(requirement.text(&["key"]).unwrap_or_default()).into_owned();
            let known = highest.entry(key).or_default();
            *known = min.max(*known);
        }
    }
    let mut table = Table::new(spec.line());
    for (key, min) in highest {
        table.set_integer(&key, spec.line(), min);
    }
    table
}

fn write_limits(spec: Object<'_>, subject: &str, table: &mut Table, diagnostics: &mut Diagnostics) {
    let line = spec.get(&["limits"]).unwrap_or(spec).line();
    for (resource, text) in spec.text_map(&["limits"]) {
        let Some(thousandths) = spec.quantity_milli(&["limits", resource]) else { continue };
        let amount = u64::try_from(thousandths / 1_000).unwrap_or(u64::MAX);
        match resource {
            "cpu" => _ = table.set_integer("cpu_limit", line, amount.min(1_000_000)),
            "memory" => _ = table.set_text("memory_limit", line, format!("{}Mi", amount >> 20)),
            "nodes" => _ = table.set_integer("node_limit", line, amount.min(1_000_000)),
            "nvidia.com/gpu" => _ = table.set_integer("gpu_limit", line, amount.min(1_000_000)),
            _ => {
                let text =
                    format!("its {resource} limit of {text} is ignored, so the simulation may launch too many nodes");
                diagnostics.warn(DiagnosticKind::UnsimulatedHarm, line, subject, text);
            }
        }
    }
}

/// Converts a NodePool's requirements to scenario syntax.
fn format_requirements(spec: Object<'_>, diagnostics: &mut Diagnostics) -> Vec<String> {
    let mut texts = Vec::new();
    for requirement in spec.items(&["template", "spec", "requirements"]) {
        let key = canonical_label(requirement.text(&["key"]).unwrap_or_default());
        let operator = requirement.enum_value(&["operator"], &REQUIREMENT_OPERATORS).unwrap_or_default();
        if operator.is_empty() && requirement.text(&["operator"]).is_some_and(|it| !it.is_empty()) {
            continue;
        }
        let mut values = requirement.text_list(&["values"]);
        if key == CAPACITY_TYPE_LABEL && operator == "In" && values.iter().any(|value| value == "reserved") {
            diagnostics
                .add_unmodelled("NodePool capacity type reserved, which is simulated as on-demand", requirement.line());
            values.iter_mut().filter(|value| *value == "reserved").for_each(|value| "on-demand".clone_into(value));
        }
        let bound = values.first().and_then(|value| value.parse::<i64>().ok());
        texts.push(match (operator, bound) {
            ("Gte", Some(bound)) => format!("{key} gt {}", bound.saturating_sub(1)),
            ("Lte", Some(bound)) => format!("{key} lt {}", bound.saturating_add(1)),
            _ => format!("{key} {} {}", operator.to_lowercase(), values.join(",")).trim_end().to_owned(),
        });
    }
    // Without a capacity type requirement, Karpenter allows both capacity types and prefers Spot (`getCapacityType` in
    // its AWS provider).
    if !texts.iter().any(|text| text.starts_with(CAPACITY_TYPE_LABEL)) {
        texts.push(format!("{CAPACITY_TYPE_LABEL} in spot,on-demand"));
    }
    texts
}
