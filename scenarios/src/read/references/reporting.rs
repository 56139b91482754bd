//! Reports the broken references that can be detected in a single input, without a comparison.

use super::declarations::ObjectName;
use super::services::Services;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::object_references::{
    LISTED_SOURCES_MAX, Problem, Reference, ReferenceKind, References, with_sources,
};
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::problem::nearest;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::spec::NoteTopic;
use sim_kernel::{SortedMap, SortedSet};

/// Adds one warning for each target of a broken reference that is no contradiction. Missing ConfigMaps, classes and controllers cause no
/// warning, because most inputs omit some of these objects. Autoscalers and NodePools have their own warnings.
pub(crate) fn warn_of_broken_references(references: &References, diagnostics: &mut Diagnostics) {
    let mut by_target: SortedMap<(&str, Problem, DiagnosticKind), (Line, SortedSet<&str>)> = SortedMap::new();
    // The account has a defect for each Service that an entry point cannot reach.
    let is_reported = |it: &Reference| {
        it.is_contradiction
            || it.kind == ReferenceKind::Backend && references.workloads_by_entry_point.contains_key(&it.source)
    };
    for Reference { source, line, kind, target, problem, .. } in references.all.iter().filter(|it| !is_reported(it)) {
        let Some(problem) = *problem else { continue };
        if let Some(effect) = problem.diagnostic_kind(*kind) {
            let (_, sources) = by_target.entry((target, problem, effect)).or_insert((*line, SortedSet::new()));
            let is_other_object = source != target && *kind != ReferenceKind::Internal;
            sources.extend(is_other_object.then_some(source.as_str()));
        }
    }
    let warnings = by_target.into_iter().map(|((target, problem, kind), (line, sources))| {
        let text = with_sources(problem.predicate(), &sources);
        let warning = match problem {
            Problem::NoPublicAddress => Diagnostic::new(kind, "", target, text),
            _ => Diagnostic::new(kind, "", NoteTopic::BROKEN_REFERENCE_FIELD, format!("{target} {text}")),
        };
        (line, warning.about(target))
    });
    // Put these warnings first, because reports show only the first few.
    diagnostics.warnings.splice(..0, warnings);
    diagnostics.warnings.extend(unknown_address_warning(references));
}

/// Returns a single warning that covers all unknown addresses. An address is unknown if the input describes its
/// namespace but has no Service or workload of that name. Either the address is misspelled, or the input is incomplete.
fn unknown_address_warning(references: &References) -> Option<(Line, Diagnostic)> {
    let calls = references.all.iter().filter(|it| it.kind == ReferenceKind::Call);
    let unknown: Vec<&Reference> = calls.filter(|it| it.problem == Some(Problem::Missing)).collect();
    let line = unknown.first()?.line;
    let callers: SortedSet<&str> = unknown.iter().map(|it| it.source.as_str()).collect();
    let verb = if callers.len() == 1 { "has" } else { "have" };
    let names = short_list(callers.iter().copied(), LISTED_SOURCES_MAX, ListStyle::AndAllowingOneExtra);
    let text = format!("{names} {verb} the address of a Service that is not in the input, so that call is left out");
    Some((line, Diagnostic::new(DiagnosticKind::MissingInput, "", "addresses", text).about_each(callers)))
}

/// Returns an `unknown_entries` table for each workload that is the likely target of a broken route and has no working
/// route. Without the table, traffic would reach the workload through an assumed load balancer.
pub(super) fn broken_entry_tables(
    broken_routes: &[(ObjectName, Reference)],
    services: &Services<'_>,
    references: &References,
) -> Vec<Table> {
    let routed: SortedSet<&String> = references.workloads_by_entry_point.values().flatten().collect();
    let mut tables = SortedMap::new();
    for (service, Reference { source, line, target, problem, .. }) in broken_routes {
        let neighbors = || services.pod_sets.iter().filter(|pods| pods.namespace == service.namespace);
        let (problem, intended) = match *problem {
            Some(problem @ (Problem::NoSuchPort | Problem::NoNamedPort)) => (problem, services.selected_by(service)),
            Some(Problem::NoPods) => (Problem::NoPods, neighbors().filter(|pods| pods.name == service.name).collect()),
            Some(Problem::Missing) => {
                let name = nearest(&service.name, neighbors().map(|pods| pods.name.as_str()));
                (Problem::Missing, neighbors().filter(|pods| Some(pods.name.as_str()) == name).collect())
            }
            _ => continue,
        };
        for pods in intended.into_iter().filter(|pods| !routed.contains(&&pods.display_name())) {
            let Some(name) = &pods.name_in_deployments else { continue };
            let mut table = Table::new(*line);
            table.set_text("name", *line, name).set_text("namespace", *line, &pods.namespace);
            table.set_text("entry", *line, source).set_text(
                "broken",
                *line,
                format!("{target} {}", problem.predicate()),
            );
            tables.entry((&pods.namespace, name)).or_insert(table);
        }
    }
    tables.into_values().collect()
}
