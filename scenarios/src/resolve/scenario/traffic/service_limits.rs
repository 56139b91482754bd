//! Reads the table `[service_limits]`, and looks up the services and namespaces that it names.

use super::target_directory::TargetDirectory;
use super::values::read_with_parser;
use crate::tables::fields::{Errors, Fields};
use crate::tables::tree::Line;
use crate::text::problem::{did_you_mean, expected_found_message, quoted, truncated_input};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, DowntimeLimit, ServiceLimit, ServiceLimits};
use sim_eks::quantity::parse_duration;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::{CompactSort, SortedMap, SortedSet};

const KEY: &str = "service_limits";

/// Whether the scenario has service downtime limits.
pub(crate) fn are_enabled(file: &Fields) -> bool {
    file.table(KEY).is_some() || file.flag(KEY) == Some(&true)
}

/// Stores the limits in the model, whose service map must be complete.
pub(super) fn resolve(file: &Fields, directory: &TargetDirectory, model: &mut Model, errors: &mut Errors) {
    let limits = file.table(KEY).map(|table| {
        let names = Names::of(model, directory);
        let warning = |text| Diagnostic::new(DiagnosticKind::IgnoredInput, "", KEY, text);
        for table in [table].into_iter().chain(table.table("time_lost")) {
            model.diagnostics.extend(conflicts(table, &names).into_iter().map(warning));
        }
        read(table, &names, errors)
    });
    model.objects.service_limits = limits.or_else(|| are_enabled(file).then(ServiceLimits::default));
}

fn read(table: &Fields, names: &Names, errors: &mut Errors) -> ServiceLimits {
    let mut limits = ServiceLimits::default();
    [limits.public, limits.other] = read_durations(table, names, &mut limits, |it| &mut it.limit, errors);
    if let Some(table) = table.table("time_lost") {
        [limits.public_time_lost, limits.other_time_lost] =
            read_durations(table, names, &mut limits, |it| &mut it.time_lost, errors);
    }
    let parse_percent = |text: &str| text.strip_suffix('%')?.trim().parse().ok().filter(|it| (1..=100).contains(it));
    limits.error_percent =
        read_with_parser(table, "error_rate", "a whole percentage from 1% to 100%", parse_percent, errors);
    let mut report = |line: Line, field: String, result: Result<(), String>| {
        result.unwrap_or_else(|problem| errors.add(line, field, problem));
    };
    for entry in table.leaves("accepted").into_iter().flatten() {
        let result = if entry.text.trim().is_empty() { Err("expected a reason".to_owned()) } else { Ok(()) };
        report(entry.line, format!("{}.{}", table.key_path("accepted"), truncated_input(&entry.path)), result);
        limits.accepted.insert(entry.path.clone(), entry.text.clone());
    }
    for (key, is_public) in [("public_services", true), ("internal_services", false)] {
        for name in table.texts(key).into_iter().flatten() {
            let result = names.get_or_add_limit(&name.text, &mut limits).and_then(|setting| {
                match setting.public.replace(is_public) {
                    Some(other) if other != is_public => {
                        Err(format!("{} is also in public_services", quoted(&name.text)))
                    }
                    _ => Ok(()),
                }
            });
            report(name.line, table.key_path(key), result);
        }
    }
    limits
}

/// Stores the limits of namespaces and services in their `field`. Returns those of public and of other services.
fn read_durations(
    table: &Fields,
    names: &Names,
    limits: &mut ServiceLimits,
    field: fn(&mut ServiceLimit) -> &mut Option<DowntimeLimit>,
    errors: &mut Errors,
) -> [Option<DowntimeLimit>; 2] {
    let general = ["public", "other"].map(|key| {
        let limit = parse_limit(table.text(key)?);
        limit.map_err(|problem| errors.add(table.line_of(key), table.key_path(key), problem)).ok()
    });
    for (key, suffix) in [("namespaces", "/*"), ("services", "")] {
        for entry in table.leaves(key).into_iter().flatten() {
            match (names.get_or_add_limit(&format!("{}{suffix}", entry.path), limits), parse_limit(&entry.text)) {
                (Ok(setting), Ok(limit)) => *field(setting) = Some(limit),
                (Err(problem), _) | (_, Err(problem)) => {
                    errors.add(
                        entry.line,
                        format!("{}.{}", table.key_path(key), truncated_input(&entry.path)),
                        problem,
                    );
                }
            }
        }
    }
    general
}

/// Describes each pair of entries that give one service different limits under two of its names.
fn conflicts(table: &Fields, names: &Names) -> Vec<String> {
    let (mut latest, mut found) = (SortedMap::new(), Vec::new());
    for entry in table.leaves("services").into_iter().flatten() {
        let Ok(service) = names.find_service(&entry.path) else { continue };
        if let Some(earlier) =
            latest.insert(service, entry).filter(|it| parse_limit(&it.text) != parse_limit(&entry.text))
        {
            let [earlier, later] = [earlier, entry].map(|it| format!("{} = {}", quoted(&it.path), quoted(&it.text)));
            found.push(format!("{earlier} and {later} both name {service}, and the second applies"));
        }
    }
    found
}

fn parse_limit(text: &str) -> Result<DowntimeLimit, String> {
    if ["none", "no limit"].contains(&text.trim()) {
        return Ok(DowntimeLimit::Unlimited);
    }
    let invalid = |_| expected_found_message("a duration such as \"30s\" or \"5m\", or \"none\"", quoted(text));
    parse_duration(text).map(DowntimeLimit::AtMost).map_err(invalid)
}

/// The names by which the limits can refer to services and namespaces.
struct Names {
    /// Maps a full name to a service's name in the service graph. The key is the service's own name, or the name of a
    /// Kubernetes Service that selects the same workloads.
    services: SortedMap<String, String>,
    namespaces: SortedSet<String>,
}

impl Names {
    fn of(model: &Model, directory: &TargetDirectory) -> Names {
        let graph = ServiceGraph::of(model);
        let mut services = SortedMap::new();
        for (alias, target) in directory.all_services() {
            let mut workloads = directory.workloads_of(target);
            workloads.compact_sort();
            let mut candidates = graph.services_of(workloads[0]).iter().map(|index| &graph.services()[*index]);
            if let Some(service) = candidates.find(|service| service.members == workloads) {
                services.insert(alias, service.name.clone());
            }
        }
        for service in graph.services() {
            services.entry(service.name.clone()).or_insert_with(|| service.name.clone());
        }
        let namespaces = graph.services().iter().filter_map(|service| service.namespace(Spec::of(model)));
        Names { services, namespaces: namespaces.map(str::to_owned).collect() }
    }

    /// Returns the entry of `limits` for a service, or for a namespace if `name` has the form `NAMESPACE/*`.
    fn get_or_add_limit<'l>(&self, name: &str, limits: &'l mut ServiceLimits) -> Result<&'l mut ServiceLimit, String> {
        let Some(namespace) = name.strip_suffix("/*") else {
            return Ok(limits.services.entry(self.find_service(name)?.clone()).or_default());
        };
        if !self.namespaces.iter().any(|known| known == namespace) {
            let hint = did_you_mean(namespace, self.namespaces.iter().map(String::as_str));
            return Err(format!("no service is in the namespace {}{hint}", quoted(namespace)));
        }
        Ok(limits.namespaces.entry(namespace.to_owned()).or_default())
    }

    fn find_service(&self, name: &str) -> Result<&String, String> {
        if let Some(service) = self.services.get(&name.to_owned()) {
            return Ok(service);
        }
        let matching = || self.services.iter().filter(|(known, _)| without_namespace(known) == name);
        match matching().collect::<Vec<_>>()[..] {
            [(_, only)] => Ok(only),
            [] => {
                let known = self.services.keys().flat_map(|known| [known.as_str(), without_namespace(known)]);
                Err(format!("unknown service {}{}", quoted(name), did_you_mean(name, known)))
            }
            _ => {
                let full_names: Vec<&str> = matching().map(|(known, _)| known.as_str()).collect();
                Err(format!("{} is ambiguous; use one of {}", quoted(name), full_names.join(", ")))
            }
        }
    }
}

fn without_namespace(name: &str) -> &str {
    name.split_once('/').map_or(name, |(_, name)| name)
}
