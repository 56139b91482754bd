//! Finds the public services that would exceed their limit if a guessed call were certain.

use super::named;
use crate::studies::audit::findings::Finding;
use crate::studies::audit::schedule::PlannedRun;
use crate::studies::audit::survey::{Cluster, Survey};
use crate::studies::shared::impact::{Impact, source_of};
use crate::studies::shared::root_cause::{RootCause, service_object};
use reports::diagnosis::Cause;
use reports::results::audit::Harm;
use reports::show_value;
use sim_eks::objects::ServiceLimits;
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use sim_study::Unit;

/// The runs in which a service is down, each with the downtime in seconds.
type Outages<'s> = Vec<(&'s PlannedRun, f64)>;

/// Returns a finding for each service that such a call leads to, and each incident. A service's most frequent incident
/// comes first, and so does the service with the longest outage in that one.
pub(super) fn findings(survey: &Survey) -> Vec<Finding> {
    let mut by_service: SortedMap<&String, SortedMap<usize, Outages<'_>>> = SortedMap::new();
    for (run, outcome) in survey.runs.iter().filter(|(run, _)| !survey.cluster.cases[run.case].is_secondary()) {
        let over_limit = outcome.impacts.iter().map(|it| (&it.service, &it.root, it.downtime_s));
        let within_limit = outcome.outages_within_limit.iter().map(|it| (&it.service, &it.root, it.downtime_s));
        for (service, _, downtime_s) in over_limit.chain(within_limit).filter(|(service, root, _)| service == root) {
            by_service.entry(service).or_default().entry(run.case).or_default().push((run, downtime_s));
        }
    }
    let mut findings: Vec<Vec<(f64, Finding)>> = Vec::new();
    for (service, by_case) in by_service.iter() {
        // The cases are in the order of their frequency.
        findings.push(by_case.values().filter_map(|outages| finding(survey, service, outages)).collect());
    }
    findings.retain(|of_service| !of_service.is_empty());
    findings.compact_sort_by(|a, b| b[0].0.total_cmp(&a[0].0));
    findings.into_iter().flatten().map(|(_, finding)| finding).collect()
}

fn finding(survey: &Survey, name: &String, outages: &Outages<'_>) -> Option<(f64, Finding)> {
    let Cluster { model, graph, cases, .. } = &survey.cluster;
    let services = graph.services();
    // A public service has the same limit itself.
    let callee = graph.find(name).filter(|it| !services[*it].is_public)?;
    let public = graph.probably_affected(callee).into_iter().filter(|it| services[*it].is_public);
    let (limit, caller) = public.filter_map(|it| Some((services[it].limit?, it))).min_by_key(|(limit, _)| *limit)?;
    // With the call, the default limit would cover the failover of a managed database.
    let database = model.objects.dependencies.iter().find(|it| it.name == *name && services[caller].has_default_limit);
    let limit = database.and_then(|it| ServiceLimits::default_in_failover(it.kind)).map_or(limit, |it| it.max(limit));
    let too_long = || outages.iter().filter(|(_, downtime_s)| *downtime_s > limit.as_secs_f64());
    let &(run, downtime_s) = too_long().min_by_key(|(_, downtime_s)| std::cmp::Reverse(*downtime_s as u64))?;
    let placements = |runs: Vec<&PlannedRun>| {
        runs.iter().filter(|it| it.has_same_command(run)).map(|it| it.replication).collect::<SortedSet<_>>().len()
            as f64
    };
    let chance =
        placements(too_long().map(|it| it.0).collect()) / placements(survey.runs.iter().map(|it| &it.0).collect());

    let (from, downtime) = (&services[caller].name, show_value(Unit::Seconds, downtime_s.round()));
    let text = format!(
        "{from} (public) probably needs {name}, which can be down for {downtime} in {} (limit {})",
        cases[run.case].title(),
        show_value(Unit::Seconds, limit.as_secs_f64())
    );
    let call = |[from, to]: [usize; 2]| {
        format!("{{ from = {:?}, to = {:?} }}", model.workload_full_name(services[from].members[0]), services[to].name)
    };
    let calls: Vec<String> = graph.uncertain_calls(caller, callee).into_iter().map(call).collect();
    let fix = format!("If so, add a TOML file with calls = [{}]", calls.join(", "));
    let source = source_of(model, name, survey.cluster.workloads_of(name).first().copied());
    let cause = RootCause { source, ..RootCause::new(Cause::GuessedCall, service_object(graph, name), text) };
    let impact = Impact { root: name.clone(), ..Impact::without_downtime(from.clone(), Harm::ProbableOutage, cause) };
    Some((downtime_s, named(survey, impact, run.clone(), chance, Some(fix))))
}
