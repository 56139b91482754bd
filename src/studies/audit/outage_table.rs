//! The table in the answer of an audit: each service that can be down for too long, in its most frequent incident.

use super::answer::{is_public, much_longer_outage};
use super::findings::Finding;
use super::survey::Survey;
use super::weaknesses::Weakness;
use reports::results::audit::Harm;
use reports::results::short_answer::{Place, Table, TableRow};
use reports::show_value;
use sim_eks::quantity::counted;
use sim_kernel::CompactSort;
use sim_study::Unit;

/// The most services in the answer. The page has all.
const SERVICES_MAX: usize = 8;

/// Returns one outage for each service, those of public services first.
fn outages<'w>(weaknesses: &'w [Weakness], survey: &Survey) -> Vec<&'w Finding> {
    let deciding = || weaknesses.iter().filter(|it| it.decides);
    let mut outages: Vec<&Finding> = Vec::new();
    // The main finding of a weakness is also the one that its cause describes.
    for finding in deciding().map(Weakness::main).chain(deciding().flat_map(Weakness::primary_findings)) {
        let is_new = outages.iter().all(|it| it.impact.service != finding.impact.service);
        if finding.impact.harm == Harm::Outage && finding.run.case != 0 && is_new {
            outages.push(finding);
        }
    }
    outages.compact_sort_by_key(|it| !is_public(&it.impact.service, survey));
    outages
}

fn format_time(Finding { impact, .. }: &Finding) -> String {
    let bound = if impact.is_unfinished { "more than " } else { "" };
    format!("{bound}{}", show_value(Unit::Seconds, impact.downtime_s.round()))
}

/// Says how long the first service of the table can be down.
pub(super) fn describe_worst(weaknesses: &[Weakness], survey: &Survey) -> Option<String> {
    let all = outages(weaknesses, survey);
    let first = all.first()?;
    let (service, time, incident) = (&first.impact.service, format_time(first), survey.case_of(first).title());
    let lead = if all.len() > 1 { "For example, " } else { "" };
    let worse = longest_outage(weaknesses, first)
        .map(|it| format!(", and for {} in {}", format_time(it), survey.case_of(it).title()));
    Some(format!("{lead}{service} can be down for {time} in {incident}{}", worse.unwrap_or_default()))
}

/// Returns the longest outage of the same service, if that is much longer.
fn longest_outage<'w>(weaknesses: &'w [Weakness], usual: &Finding) -> Option<&'w Finding> {
    let longer = weaknesses.iter().filter(|it| it.decides).filter_map(|it| much_longer_outage(it, usual));
    longer.max_by(|a, b| a.impact.downtime_s.total_cmp(&b.impact.downtime_s))
}

pub(super) fn build(weaknesses: &[Weakness], survey: &Survey) -> Table {
    let (graph, mut rows) = (&survey.cluster.graph, Vec::new());
    for (index, finding) in outages(weaknesses, survey).into_iter().enumerate() {
        let service = &finding.impact.service;
        let limit = graph.find(service).and_then(|index| graph.services()[index].limit);
        let cells = vec![
            if is_public(service, survey) { format!("{service} (public)") } else { service.clone() },
            survey.case_of(finding).title(),
            format_time(finding),
            longest_outage(weaknesses, finding).map(format_time).unwrap_or_default(),
            limit.map(|it| show_value(Unit::Seconds, it.as_secs_f64())).unwrap_or_default(),
        ];
        rows.push(TableRow::new(None, Place::answer_if(index < SERVICES_MAX), cells));
    }
    let further = rows.len().saturating_sub(SERVICES_MAX);
    let note =
        if further > 0 { format!("The report lists {}.", counted(further, "more service")) } else { String::new() };
    Table {
        note,
        ..Table::new("service", &["service", "incident", "time down", "in the worst incident", "limit"], 2..5, rows)
    }
}
