//! Finds every root cause that is enough to take a service over its limit.
//!
//! A record has one reason for each moment of an outage. If two dependencies of a service fail together, the record
//! names only one. An audit must report both, or accepting the first would hide the second.

use super::{RunOutcomes, ServiceOutcome};
use sim_eks::record::{DetailedRecord, DownPeriod, DownReason, NeedKind, ServiceDowntime};
use sim_eks::spec::{MemberState, ServiceGraph};
use sim_kernel::{SimDuration, SimTime, SortedMap};

/// Returns the downtimes that exceed their limit, followed by one entry for each additional root cause that would have
/// exceeded the limit alone. `outcomes` are those of `record`, and `end` is the end of the run.
pub(crate) fn outages_by_root(
    record: &DetailedRecord,
    outcomes: &RunOutcomes,
    graph: &ServiceGraph,
    end: SimTime,
) -> Vec<ServiceDowntime> {
    let downtimes = &record.details.service_downtimes;
    let recorded =
        downtimes.iter().filter(|it| outcomes.get(&it.service).is_some_and(ServiceOutcome::is_bound_to_exceed_limit));
    let over_limit: SortedMap<&str, &ServiceDowntime> = recorded.clone().map(|it| (it.service.as_str(), it)).collect();
    let mut outages: Vec<ServiceDowntime> = recorded.cloned().collect();
    let Some(lowest_limit) = outages.iter().filter_map(|outage| outage.limit).min() else { return outages };
    for root in downtimes {
        let own = root.periods.iter().filter(|period| !matches!(period.reason, DownReason::Needs { .. }));
        let is_long = total_duration(own.clone(), end) > lowest_limit;
        let Some(index) = is_long.then(|| graph.find(&root.service)).flatten() else { continue };
        let uses_entry_point = fails_without_healthy_target(graph, index);
        for service in graph.dependents(index).into_iter().chain([index]) {
            let Some(whole) = over_limit.get(graph.services()[service].name.as_str()) else { continue };
            let periods = own.clone().filter(|it| !it.reason.is_seen_in_requests() || uses_entry_point[service]);
            let down = total_duration(periods.clone(), end);
            if whole.limit.is_some_and(|limit| down > limit) && recorded_root(whole, end) != root.service {
                let mut part = (*whole).clone();
                part.periods = periods.map(|period| period_for(whole, root, period)).collect();
                (part.down, part.is_down_at_end) = (down, part.periods.iter().any(|period| period.until.is_none()));
                outages.push(part);
            }
        }
    }
    outages
}

fn total_duration<'p>(periods: impl Iterator<Item = &'p DownPeriod>, end: SimTime) -> SimDuration {
    periods.map(|period| period.until.unwrap_or(end).saturating_since(period.from)).sum()
}

/// Returns, for each service, whether it fails while the load balancer of `root` has no healthy target.
fn fails_without_healthy_target(graph: &ServiceGraph, root: usize) -> Vec<bool> {
    let mut states = vec![MemberState::Works; graph.member_count()];
    graph.services()[root].members.iter().for_each(|member| states[*member] = MemberState::Registering);
    graph.failures(&states).iter().map(Option::is_some).collect()
}

/// Returns the service whose own failure caused the longest part of an outage.
pub(super) fn recorded_root(downtime: &ServiceDowntime, end: SimTime) -> &str {
    match downtime.main_period(end).map(|period| &period.reason) {
        Some(DownReason::Needs { root, .. }) => root,
        _ => &downtime.service,
    }
}

/// Converts a downtime period of `root` to the downtime period that it causes for `service`.
fn period_for(service: &ServiceDowntime, root: &ServiceDowntime, period: &DownPeriod) -> DownPeriod {
    let mut period = period.clone();
    if service.service != root.service {
        let root = root.service.clone();
        period.reason = DownReason::Needs { service: root.clone(), kind: NeedKind::Call, root };
    }
    period
}
