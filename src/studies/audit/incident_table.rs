//! The table of an audit's incidents, for its page. Incidents of one kind share a row, and so do all pairs.

use super::findings::Finding;
use super::survey::Survey;
use super::wording;
use crate::studies::shared::cluster_incidents::Event;
use reports::results::sentence_format::capitalized;
use reports::results::short_answer::{Place, Table, TableRow};
use reports::{VerdictStatus, show_value};
use sim_eks::quantity::counted;
use sim_kernel::SortedSet;
use sim_study::Unit;

pub(super) fn build(survey: &Survey) -> Table {
    let mut groups: Vec<(Option<Event>, Vec<usize>)> = Vec::new();
    for (index, case) in survey.cluster.cases.iter().enumerate() {
        let event = case.second.is_none().then_some(case.first.event);
        match groups.iter_mut().find(|(known, _)| *known == event) {
            Some((_, cases)) => cases.push(index),
            None => groups.push((event, vec![index])),
        }
    }
    let rows = groups.iter().map(|(event, cases)| row(*event, cases, survey)).collect();
    Table::new("incident", &["incident", "what happens", "services with a finding", "worst harm"], 0..0, rows)
}

fn row(event: Option<Event>, cases: &[usize], survey: &Survey) -> TableRow {
    let mut findings: Vec<&Finding> = survey.findings.iter().filter(|it| cases.contains(&it.run.case)).collect();
    if findings.is_empty() {
        findings.extend(survey.dropped.iter().filter(|it| it.usual_fix.is_some() && cases.contains(&it.run.case)));
    }
    let services: SortedSet<&str> = findings.iter().map(|finding| &finding.impact.service[..]).collect();
    let is_impossible = cases.iter().any(|case| survey.impossible.contains_key(case));
    let runs = || survey.runs.iter().filter(|(run, _)| cases.contains(&run.case));
    let is_undecided = runs()
        .any(|(_, it)| it.undecided_service.is_some() || super::result::open_doubt(survey, it).is_some())
        || survey.assumed_findings().any(|finding| cases.contains(&finding.run.case));
    let (verdict, remark) = match () {
        () if findings.iter().any(|finding| finding.decides()) => (Some(VerdictStatus::Missed), ""),
        () if is_impossible => (Some(VerdictStatus::Open), " (not all simulated)"),
        () if is_undecided => (Some(VerdictStatus::Open), " (undecided)"),
        () if findings.iter().any(|finding| finding.counts) => (Some(VerdictStatus::Open), " (rarely)"),
        () if findings.is_empty() => (Some(VerdictStatus::Met), ""),
        () => (None, " (does not decide)"),
    };
    let rank = |finding: &&&Finding| (finding.decides(), finding.impact.downtime_s as u64);
    let worst = findings.iter().max_by_key(rank).map(|it| format!("{}: {}", it.impact.service, wording::harm(it)));
    let pause = runs()
        .filter(|_| !is_undecided)
        .flat_map(|(_, outcome)| &outcome.outages_within_limit)
        .max_by_key(|it| it.downtime_s as u64);
    let pause =
        pause.map(|it| format!("{}: down {}, within its limit", it.service, show_value(Unit::Seconds, it.downtime_s)));
    let title = match (event, cases) {
        (None, _) => counted(cases.len(), "pair"),
        (_, [only]) => survey.cluster.cases[*only].title(),
        (Some(event), _) => format!("{} ({} cases)", event.title(), cases.len()),
    };
    let happens = event.map_or("a failure meets a second problem, such as a lack of EC2 capacity", Event::what_happens);
    let count = if services.is_empty() { "none".to_owned() } else { services.len().to_string() };
    let count = if event.is_none() { count + " beyond those above" } else { count };
    let cells = vec![capitalized(&title), happens.to_owned(), count + remark, worst.or(pause).unwrap_or_default()];
    TableRow::new(verdict, Place::Answer, cells)
}
