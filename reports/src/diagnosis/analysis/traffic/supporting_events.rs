//! Selects the timeline events that show why a group of requests began to fail, and why the failures ended.

use super::context::{FailureEpisode, TrafficContext};
use crate::diagnosis::analysis::events::{causal_chain, event_by_id};
use sim_eks::record::{EventKind, FailureCause, TimelineEvent};

/// Returns the ids of the timeline events that are evidence for the cause of a group of failed requests:
///
/// - the fault or change that ultimately caused the failures
/// - the event that reports the failures
/// - related events, such as endpoint removals
pub(super) fn supporting_event_ids(context: &TrafficContext<'_>, episode: &FailureEpisode<'_>) -> Vec<u32> {
    let (record, failed) = (context.record, episode.run_totals);
    let root = event_by_id(record, failed.fact).and_then(|event| causal_chain(record, event).last());
    let since = root.map_or(failed.first, |root| root.first);
    let workload = context.model.workload_full_name(context.server(failed.at).deployment);
    let is_relevant = |event: &&TimelineEvent| {
        record.details.of(event).and_then(|details| details.workload.as_ref()).is_none_or(|name| *name == workload)
    };
    let first_of = |kind: &EventKind| {
        record.timeline.iter().filter(|event| event.kind == kind.name() && event.last >= since).find(is_relevant)
    };
    let milestones = related_event_kinds(failed.cause).iter().filter_map(first_of).map(|event| event.id);
    root.map(|root| root.id).into_iter().chain(failed.fact).chain(milestones).collect()
}

fn related_event_kinds(cause: FailureCause) -> &'static [EventKind] {
    use FailureCause::*;
    match cause {
        PortClosed | PodGone | PodKilled => {
            &[EventKind::TrafficSigterm, EventKind::TrafficRestarted, EventKind::TrafficOutOfRotation]
        }
        ZoneDark | NodeUnreachable | Network => &[
            EventKind::TrafficUnhealthy,
            EventKind::NodeNotReady,
            EventKind::TrafficEndpointRemoved,
            EventKind::TrafficConnectionKept,
            EventKind::TrafficRecovered,
        ],
        BalancerOverloaded => &[EventKind::TrafficNoAddresses],
        Dns => &[EventKind::DnsOutOfMemory, EventKind::DnsRecordsExpire],
        BalancerUnreachable => &[EventKind::TrafficLeftDns],
        NoTarget | NoEndpoint => &[
            EventKind::NodeNotReady,
            EventKind::TrafficEndpointRemoved,
            EventKind::PodEvicted,
            EventKind::TrafficEndpointAdded,
        ],
        QueueFull | Queueing | Throttled => &[EventKind::TrafficEndpointAdded],
        _ => &[],
    }
}
