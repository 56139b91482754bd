//! The harm that no objective covers, for the headline of a run that meets its objectives.

use crate::answer::requests::{NOTABLE_HARM_S, Requests, most_lost_by_traffic_s};
use crate::diagnosis::Report;
use crate::results::numbers::show;
use sim_eks::record::{HarmKind, is_about_service_graph};
use sim_study::Unit;

/// The most harms that a headline names.
const HARMS_MAX: usize = 2;

/// Returns a clause for each of the worst harms. `outages` is that on the services that go down.
pub(super) fn harms(report: &Report, outages: Option<String>) -> Vec<String> {
    let mut requests = Requests::all(&report.plan, &report.findings);
    let declares_clients = report.objects().lockout_severity == Some(sim_eks::objects::Severity::Missed);
    requests.retain(|it| it.is_traffic() || declares_clients || it.is_down_for_long());
    let of_requests = requests.iter().find_map(|it| it.describe_uncovered_harm(&report.plan));
    let outages = outages.or_else(|| describe_time_lost(report));
    let mut harms = Vec::from_iter(outages.into_iter().chain(of_requests));
    harms.extend(unjudged_harms(report));
    harms.truncate(HARMS_MAX);
    harms
}

/// Returns a clause for each harm to pods or operations that no objective judges.
pub(crate) fn unjudged_harms(report: &Report) -> Vec<String> {
    let (model, records, mut harms) = (report.model(), report.detailed_records(), Vec::new());
    for harm in HarmKind::ALL.into_iter().filter(|it| *it != HarmKind::LockedOutClient && !it.is_judged(&model)) {
        if records.iter().any(|record| harm.count(&model, record, model.end()) > Some(0)) {
            harms.push(super::describe_harm(report, harm).to_owned());
        }
    }
    harms
}

/// Names a public service that loses much time, unless limits or an objective judge it, or its stated requests show it.
fn describe_time_lost(report: &Report) -> Option<String> {
    let is_judged = report
        .plan
        .objectives
        .iter()
        .any(|it| is_about_service_graph(&it.measure) || it.measure.ends_with(".downtime"));
    let service = report.blast_radius.users.first().filter(|it| it.is_public && !is_judged)?;
    let lost_s = service
        .time_lost_s
        .filter(|it| *it > NOTABLE_HARM_S + 2.0 * most_lost_by_traffic_s(&report.plan, &report.findings))?;
    Some(format!("service {} can lose {} of requests", service.name, show(Unit::Seconds, lost_s)))
}

/// Returns whether a service goes down, and no objective is on its downtime.
pub(super) fn has_outage(report: &Report) -> bool {
    let mut down = report.blast_radius.down.iter().filter(|it| !it.is_brief());
    let is_judged = |name| ["service", "workload"].iter().any(|family| has_objective(report, family, name, "downtime"));
    down.any(|service| !is_judged(&service.name))
}

/// Returns whether the base scenario has an objective on `family.quantity`, or on that metric of `service` alone.
/// `service` is `namespace/name`.
pub(crate) fn has_objective(report: &Report, family: &str, service: &str, quantity: &str) -> bool {
    let short_name = service.rsplit('/').next().unwrap_or_default();
    let metrics = [
        format!("{family}.{quantity}"),
        format!("{family}.{service}.{quantity}"),
        format!("{family}.{short_name}.{quantity}"),
    ];
    report.plan.objectives.iter().any(|it| it.variant.is_none() && metrics.contains(&it.measure))
}
