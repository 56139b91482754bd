//! The harm that no objective covers, for the headline of a run that meets its objectives.

use crate::answer::requests::Requests;
use crate::diagnosis::Report;
use sim_eks::internal::HarmKind;

/// The most harms that a headline names.
const HARMS_MAX: usize = 2;

/// Returns a clause for each of the worst harms. `outages` is that on the services that go down.
pub(super) fn harms(report: &Report, outages: Option<String>) -> Vec<String> {
    let mut requests = Requests::all(&report.plan, &report.findings);
    let declares_clients = report.objects().lockout_severity == Some(sim_eks::objects::Severity::Missed);
    requests.retain(|it| it.is_traffic() || declares_clients || it.is_down_for_long());
    let of_requests = requests.iter().find_map(|it| it.describe_uncovered_harm(&report.plan));
    let mut harms = Vec::from_iter(outages.into_iter().chain(of_requests));
    let (model, records) = (report.model(), report.detailed_records());
    for harm in HarmKind::ALL.into_iter().filter(|it| *it != HarmKind::LockedOutClient && !it.is_judged(&model)) {
        if records.iter().any(|record| harm.count(&model, record, model.end()) > Some(0)) {
            harms.push(super::describe_harm(report, harm).to_owned());
        }
    }
    harms.truncate(HARMS_MAX);
    harms
}

/// Returns whether a service goes down, and no objective is on its downtime.
pub(super) fn has_outage(report: &Report) -> bool {
    report.blast_radius.down.iter().filter(|it| !it.is_brief()).any(|service| {
        let own = format!("{}.downtime", service.name.rsplit('/').next().unwrap_or_default());
        let mut quantities = report.plan.objectives.iter().filter_map(|it| it.measure.split_once('.'));
        !quantities.any(|(of, it)| ["service", "workload"].contains(&of) && ["downtime", &own].contains(&it))
    })
}
