//! Reads request classes. A request class is a label on a traffic source, and calls and service times can depend on it.
//! This module also reads related settings, such as the maximum connection age.

use super::tables;
use super::values::{
    HOUR, MILLISECOND, MONTH, ZERO, optional_str, read_duration_in_range, read_time_distribution, read_with_parser,
    reject,
};
use crate::resolve::growth::parse_factor;
use crate::resolve::scenario::deployment_index::tables_by_deployment;
use crate::tables::fields::{Errors, Fields};
use crate::tables::tree::Line;
use crate::text::problem::{did_you_mean, quoted};
use sim_eks::Model;
use sim_eks::objects::{ClassCost, Diagnostic, DiagnosticKind, TerminationStep, WarmUp};
use sim_eks::plan::traffic::{OnSigterm, Server};
use sim_eks::quantity::show_duration;
use sim_kernel::{SimDuration, SortedMap, SortedSet};
use std::collections::BTreeMap;

/// Returns the name and the request class of each `[[traffic]]` entry. The class defaults to the name.
pub(super) fn source_classes(file: &Fields) -> impl Iterator<Item = (&str, &str)> {
    let named = tables(file, "traffic").iter().filter_map(|fields| Some((optional_str(fields, "name")?, fields)));
    named.map(|(name, fields)| (name, optional_str(fields, "class").unwrap_or(name)))
}

/// Reads the request classes and connection settings of the traffic sources, and of the workloads that serve them. The
/// settings are keyed by name, so the names in `model.traffic` must not change afterwards.
pub(super) fn read(file: &Fields, model: &mut Model, errors: &mut Errors) {
    for fields in tables(file, "traffic") {
        let (class, age) = (fields.text("class").cloned(), read_max_connection_age(fields, errors));
        if let Some(name) = fields.text("name").filter(|_| class.is_some() || age.is_some()) {
            let settings = model.objects.traffic.sources.entry(name.clone()).or_default();
            (settings.class, settings.max_connection_age) = (class, age);
        }
    }
    let deployment_tables = tables_by_deployment(file, &model.deployments);
    for index in model.traffic.workload_servers() {
        if let Some(fields) = deployment_tables[model.traffic.servers[index].deployment] {
            read_server_settings(fields, index, model, errors);
        }
    }
    warn_about_unknown_classes(file, model, errors);
}

pub(super) fn read_max_connection_age(fields: &Fields, errors: &mut Errors) -> Option<SimDuration> {
    read_duration_in_range(fields, "max_connection_age", MILLISECOND..=MONTH, errors)
}

pub(super) fn has_independent_cpu_time(workload: &Fields) -> bool {
    optional_str(workload, "cpu_distribution") == Some("independent")
}

fn read_warm_up(fields: &Fields, errors: &mut Errors) -> Option<WarmUp> {
    let parse = |text: &str| parse_factor(text).ok().filter(|factor| (1.0..=100.0).contains(factor));
    let slowdown = read_with_parser(fields, "warm_up_slowdown", "a factor from 1 to 100, such as 3x", parse, errors);
    if slowdown.is_some() && !fields.has("warm_up") {
        reject(fields, "warm_up_slowdown", "requires warm_up", errors);
    }
    let duration = read_duration_in_range(fields, "warm_up", SimDuration::ZERO..=super::values::HOUR, errors)?;
    (duration > SimDuration::ZERO).then(|| WarmUp::new(duration, slowdown.unwrap_or(WarmUp::DEFAULT_SLOWDOWN)))
}

fn read_server_settings(fields: &Fields, index: usize, model: &mut Model, errors: &mut Errors) {
    let server = &model.plan.traffic.servers[index];
    let mut settings = model.objects.traffic.servers.get(&server.name).cloned().unwrap_or_default();
    settings.classes = read_class_service_times(fields, server, model, errors);
    settings.max_connection_age = read_max_connection_age(fields, errors);
    settings.has_independent_cpu = has_independent_cpu_time(fields);
    let parse = |text: &str| text.parse().ok().filter(|variation| (0.1..=10.0).contains(variation));
    let variation: Option<f64> = read_with_parser(fields, "cpu_variation", "a number from 0.1 to 10", parse, errors);
    settings.cpu_variation = variation.filter(|variation| *variation != 1.0);
    if settings.cpu_variation.is_some() && !settings.has_independent_cpu {
        reject(fields, "cpu_variation", "requires cpu_distribution = \"independent\"", errors);
    }
    settings.warm_up = read_warm_up(fields, errors);
    settings.drops_abandoned = fields.flag("drops_abandoned") == Some(&true);
    settings.fails_health_check = match optional_str(fields, "fails_health_check") {
        Some("pre-stop") => Some(TerminationStep::PreStop),
        Some("sigterm") => Some(TerminationStep::Sigterm),
        _ => None,
    };
    if settings.fails_health_check == Some(TerminationStep::Sigterm) && server.on_sigterm != OnSigterm::Ignore {
        let problem = "\"sigterm\" requires on_sigterm = \"ignore\"; otherwise the server closes its port on SIGTERM";
        reject(fields, "fails_health_check", problem, errors);
    }
    if settings != Default::default() {
        model.objects.traffic.servers.insert(server.name.clone(), settings);
    }
}

fn read_class_service_times(
    workload: &Fields,
    server: &Server,
    model: &Model,
    errors: &mut Errors,
) -> BTreeMap<String, ClassCost> {
    let default = server.service_time.as_ref().unwrap_or(&model.parameters.server.service_time);
    let mut costs = BTreeMap::new();
    for fields in tables(workload, "classes") {
        let mut cost = ClassCost::default();
        cost.service_time = read_time_distribution(fields, "service_time", errors);
        cost.cpu_per_request = read_duration_in_range(fields, "cpu_per_request", ZERO..=HOUR, errors);
        let mean = cost.service_time.as_ref().unwrap_or(default).mean();
        if let Some(cpu) = cost.cpu_per_request.filter(|cpu| *cpu > SimDuration::from_secs_f64(mean)) {
            let (cpu, mean_ms) = (show_duration(cpu), mean * 1e3);
            let problem =
                format!("{cpu} is greater than the mean service_time ({mean_ms:.1}ms), which includes the CPU time");
            reject(fields, "cpu_per_request", problem, errors);
        }
        if let Some(name) = fields.text("name")
            && costs.insert(name.clone(), cost).is_some()
        {
            reject(fields, "name", format!("duplicate class {}", quoted(name)), errors);
        }
    }
    costs
}

/// Warns about request classes that no traffic source has. Without the warning, a misspelled class would silently
/// disable the calls and service times that depend on it.
///
/// An unknown class is not an error, because a scenario variant may remove the only traffic source of a class.
fn warn_about_unknown_classes(file: &Fields, model: &mut Model, errors: &Errors) {
    let known: SortedSet<&str> = source_classes(file).map(|(_, class)| class).collect();
    let call_classes = tables(file, "calls").iter().flat_map(|call| call.texts("classes").into_iter().flatten());
    let costs = tables(file, "deployments").iter().flat_map(|workload| tables(workload, "classes"));
    let cost_classes = costs.filter_map(|cost| Some((optional_str(cost, "name")?, cost.line_of("name"))));
    let mut unknown: SortedMap<&str, Line> = SortedMap::new();
    for (class, line) in call_classes.map(|class| (class.text.as_str(), class.line)).chain(cost_classes) {
        if !known.contains(class) {
            unknown.entry(class).or_insert(line);
        }
    }
    let Some((first, line)) = unknown.first_key_value() else { return };
    let more = if unknown.len() > 1 { format!(" or {} more", unknown.len() - 1) } else { String::new() };
    let hint = did_you_mean(first, known.iter().copied());
    let text =
        format!("no traffic has the class {}{more}, so its calls and service times are unused{hint}", quoted(first));
    model.diagnostics.push(Diagnostic::new(
        DiagnosticKind::IgnoredInput,
        errors.format_position(*line),
        "classes",
        text,
    ));
}
