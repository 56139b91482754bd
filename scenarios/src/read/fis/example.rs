//! The parts of a scenario that an experiment lacks: objectives, and a cluster for users who pass none. They come from
//! the built-in scenario `zone-outage`.

use super::UserInput;
use super::document::{Experiment, Text};
use super::findings::Findings;
use crate::known::library::find_built_in;
use crate::tables::table_builder::Table;
use crate::tables::tree::{self, Item, Line, Node};
use crate::text::yaml::truncate_for_message;
use sim_eks::objects::DiagnosticKind;
use sim_eks::spec::NoteTopic;

const COPIED_KEYS: [&str; 4] = ["replications", "cluster", "workload", "objectives"];

/// The example dependency for each type of target: the resource type, a name and the type of the dependency.
const EXAMPLE_DEPENDENCIES: [(&str, &str, &str); 3] = [
    ("aws:rds:cluster", "example-aurora", "aurora"),
    ("aws:rds:db", "example-rds", "rds-multi-az"),
    ("aws:elasticache:replicationgroup", "example-cache", "elasticache"),
];

/// Returns the scenario of an experiment, without its duration, faults and changes.
pub(super) fn base_scenario(experiment: &Experiment, input: UserInput) -> Table {
    let line = Line::default();
    let has_target = |kind: &str| experiment.targets.iter().any(|target| target.resource_type.value == kind);
    let mut table = Table::new(line);
    if let Some(title) = &experiment.title {
        table.set_text("title", line, truncate_for_message(title));
    }
    table.set_text("question", line, "Which services does this AWS FIS experiment affect, and for how long?");
    table.set_text("warm_up", line, "2m").set_flag("service_limits", line, true);
    let text = find_built_in("zone-outage").expect("zone-outage is built in").text;
    let text = match has_target("aws:ec2:spot-instance") {
        true => text.replace("[[cluster.node_groups]]", "[[cluster.node_groups]]\nspot = true"),
        false => text.to_owned(),
    };
    let built_in = tree::parse(&text).expect("built-in scenarios are valid");
    for entry in built_in.entries().iter().filter(|entry| COPIED_KEYS.contains(&entry.key.as_str())) {
        let mut item = entry.item.clone();
        clear_lines(&mut item);
        // FIS cannot reach the control plane, so the objectives for the Kubernetes API are left out.
        if let ("objectives", Node::Table(objectives)) = (entry.key.as_str(), &mut item.node) {
            objectives.retain(|objective| !objective.key.starts_with("api."));
        }
        table.set(&entry.key, line, item.node);
    }
    if !input.has_cluster && !input.has_workloads {
        let dependencies = EXAMPLE_DEPENDENCIES.iter().filter(|(kind, ..)| has_target(kind)).map(|(_, name, kind)| {
            let mut dependency = Table::new(line);
            dependency.set_text("name", line, *name).set_text("type", line, *kind).set_integer("standbys", line, 1);
            dependency
        });
        table.set_table_list("dependencies", line, dependencies);
    }
    table
}

/// Removes the line numbers of the built-in scenario, which would be read as lines of the experiment.
fn clear_lines(item: &mut Item) {
    item.line = Line::default();
    match &mut item.node {
        Node::List(items) => items.iter_mut().for_each(clear_lines),
        Node::Table(entries) => entries.iter_mut().for_each(|entry| {
            entry.line = Line::default();
            clear_lines(&mut entry.item);
        }),
        _ => {}
    }
}

pub(super) fn warn_about_examples(input: UserInput, findings: &Findings<'_>) {
    let text = match (input.has_cluster, input.has_workloads) {
        (true, true) => return,
        (false, false) => "the experiment runs on an example cluster with example pods; add your own with -f",
        (false, true) => "no input file describes a cluster, so an example cluster is used; add your cluster with -f",
        (true, false) => "no input file has workloads, so example pods are used; add your workloads with -f",
    };
    findings.warn(
        DiagnosticKind::RunSetup,
        &Text { field: NoteTopic::EXAMPLE_FIELD.to_owned(), ..Text::default() },
        text,
    );
}
