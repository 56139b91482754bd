//! Headline sentences about outages of external dependencies. The verdict alone would not reveal the outage of a
//! dependency that has no objective.

use super::format_estimate;
use crate::answer::Entry;
use crate::diagnosis::analysis::dependencies::split_outage_by_cause;
use crate::diagnosis::{Report, Subject};
use crate::results::numbers::show;
use crate::results::study_result::label::Label;
use crate::results::{VerdictStatus, summary};
use sim_eks::objects::Dependency;
use sim_eks::plan::ZoneId;
use sim_eks::record::{DEPENDENCY_DOWNTIME, is_about_requests};
use sim_eks::spec::StepSpec;
use sim_kernel::CompactSort;
use sim_study::{Estimate, Unit};

/// The maximum number of dependencies that a sentence lists by name.
const LISTED_NAMES_MAX: usize = 3;

/// Returns up to two sentences. The first lists the dependencies that went down. The second lists the dependencies that
/// would go down if another zone failed. A sentence is marked inconclusive if no objective covers its dependencies.
///
/// `blamed` is the object that is the main cause of the verdict. If that object is a dependency and an objective covers
/// it, the first sentence omits it, because the explanation of the verdict already names it.
pub(super) fn dependency_outage_sentences(report: &Report, blamed: Option<&Subject>) -> Vec<Entry> {
    let (mut down, mut unaffected): (Vec<_>, Vec<_>) = (report.objects().dependencies.iter().enumerate())
        .filter_map(|(index, dependency)| {
            Some((
                is_covered_by_objective(report, index, dependency),
                dependency,
                downtime_estimate(report, dependency)?,
            ))
        })
        .partition(|(_, _, downtime)| longest_downtime_s(downtime) > 0.0);
    down.compact_sort_by(|one, other| {
        one.0.cmp(&other.0).then(longest_downtime_s(other.2).total_cmp(&longest_downtime_s(one.2)))
    });
    let is_blamed =
        |dependency: &Dependency| matches!(blamed, Some(Subject::Dependency(name)) if *name == dependency.name);
    down.retain(|(is_covered, dependency, _)| !(*is_covered && is_blamed(dependency)));
    let mut sentences = Vec::new();
    if let Some((is_covered, first, _)) = down.first() {
        let mut text = join_and_truncate_clauses(
            down.iter().map(|(_, dependency, downtime)| describe_outage(report, dependency, downtime)).collect(),
        );
        if !is_covered && !report.plan.objectives.is_empty() {
            text += &format!(
                ". No objective covers this outage. To judge it, set one on dependency.{}.downtime",
                first.name
            );
        }
        sentences.push(dependency_note_or_caveat(report, *is_covered, text));
    }
    let affected_zones: Vec<ZoneId> = report.spec().steps().filter_map(StepSpec::zone_of_zonal_step).collect();
    let has_other_zones = !report.follow_up.other_zones.is_empty();
    unaffected.retain(|(is_covered, dependency, _)| {
        let is_exposed = dependency.depends_on_one_zone() || report.worst_zone().is_some();
        is_exposed && !affected_zones.is_empty() && !(*is_covered && has_other_zones)
    });
    let exposed: Vec<String> = unaffected
        .iter()
        .filter_map(|(_, dependency, _)| describe_zone_risk(report, dependency, &affected_zones))
        .collect();
    sentences.extend(
        (!exposed.is_empty()).then(|| dependency_note_or_caveat(report, false, join_and_truncate_clauses(exposed))),
    );
    sentences
}

fn dependency_note_or_caveat(report: &Report, is_covered: bool, text: String) -> Entry {
    match is_covered || report.plan.objectives.is_empty() {
        true => Label::Dependency.entry(text),
        false => Label::Caveat.entry(text).stating(Some(VerdictStatus::Open)),
    }
}

fn downtime_estimate<'r>(report: &'r Report, dependency: &Dependency) -> Option<&'r Estimate> {
    summary::find_estimate(&report.findings.total, &format!("dependency.{}.downtime", dependency.name))
}

fn longest_downtime_s(downtime: &Estimate) -> f64 {
    downtime.range.map_or(0.0, |[_, high]| high)
}

/// Returns whether an outage of the dependency would affect an objective. This is true for an objective on the
/// dependency's own metrics, and for an objective on requests that require the dependency.
fn is_covered_by_objective(report: &Report, index: usize, dependency: &Dependency) -> bool {
    let dependency_metrics =
        ["downtime", "availability"].map(|suffix| format!("dependency.{}.{suffix}", dependency.name));
    let is_needed = report
        .objects()
        .dependency_calls
        .iter()
        .any(|dependency_call| dependency_call.call.to == index && dependency_call.call.required);
    let counts_failures = |metric: &str| is_about_requests(metric) && !metric.contains(".latency.");
    let mut objectives = report.plan.objectives.iter().filter(|objective| objective.variant.is_none());
    objectives.any(|objective| {
        let metric = &objective.measure;
        [DEPENDENCY_DOWNTIME, sim_eks::record::SERVICES_OVER_LIMIT].contains(&metric.as_str())
            || dependency_metrics.contains(metric)
            || is_needed && counts_failures(metric)
    })
}

/// Returns the cause of the dependency's longest outage in the stored runs.
fn longest_outage_cause(report: &Report, dependency: &Dependency) -> Option<String> {
    let details = report.records.iter().filter_map(|record| report.details_of(record));
    let recorded =
        details.flat_map(|details| &details.dependencies).filter(|recorded| recorded.name == dependency.name);
    let outage =
        recorded.flat_map(|recorded| &recorded.outages).max_by_key(|outage| outage.length(report.plan.end()))?;
    let parts = split_outage_by_cause(dependency, outage, (outage.from, report.plan.end()));
    parts.into_iter().max_by(|a, b| a.amount.total_cmp(&b.amount)).map(|part| part.text)
}

/// Describes an outage: `orders (RDS Multi-AZ) is down for 1m35s ±8s: orders fails over`.
fn describe_outage(report: &Report, dependency: &Dependency, downtime: &Estimate) -> String {
    let is_up_in_some_runs = downtime.range.is_some_and(|[low, _]| low == 0.0);
    let length = match () {
        () if downtime.unfinished >= downtime.n => "to the end of the run".to_owned(),
        () if downtime.unfinished > 0 => format!("to the end of {} of {} runs", downtime.unfinished, downtime.n),
        () if is_up_in_some_runs => {
            format!("in some runs, for up to {}", show(Unit::Seconds, longest_downtime_s(downtime)))
        }
        () => format!("for {}", format_estimate(downtime)),
    };
    let cause_suffix = longest_outage_cause(report, dependency).map_or_else(String::new, |cause| format!(": {cause}"));
    format!("{} ({}) is down {length}{cause_suffix}", dependency.name, dependency.kind.title())
}

/// Describes how the failure of a zone outside `affected_zones` would take the dependency down. Returns `None` if no
/// such risk is known.
fn describe_zone_risk(report: &Report, dependency: &Dependency, affected_zones: &[ZoneId]) -> Option<String> {
    if report.worst_zone().is_some() {
        let down = report.blast_radius.dependencies.iter().find(|down| down.name == dependency.name)?;
        let (zones, time) = (down.zones.join(" or "), show(Unit::Seconds, down.downtime_s));
        let at_least = if down.is_unfinished { "more than " } else { "" };
        return Some(format!(
            "{} ({}) is down for {at_least}{time} if {zones} fails",
            dependency.name,
            dependency.kind.title()
        ));
    }
    let zone = match &dependency.primary {
        Some(zone) if zone.planned().is_some_and(|zone| affected_zones.contains(&zone)) => return None,
        Some(zone) => zone.name(&report.plan.cluster),
        None => "its zone, which is unknown",
    };
    Some(format!(
        "{} ({}) was not affected, but has no standby outside {zone}",
        dependency.name,
        dependency.kind.title()
    ))
}

fn join_and_truncate_clauses(mut clauses: Vec<String>) -> String {
    if clauses.len() > LISTED_NAMES_MAX {
        let more = clauses.split_off(LISTED_NAMES_MAX).len();
        clauses.push(format!("the same goes for {more} more"));
    }
    clauses.join("; ")
}
