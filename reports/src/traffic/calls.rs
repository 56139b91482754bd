//! What the calls on the way to a failure add to its reason: that they are guessed, or that they use only some pods.

use sim_eks::Plan;
use sim_eks::record::{CallRecord, DetailedRecord, FailedRequests, FailureCause};

/// Clauses to follow the cause of these failures; empty if there is nothing to add.
pub(super) fn on_the_way(plan: &Plan, record: &DetailedRecord, failed: &FailedRequests) -> String {
    let is_main = main_overload(record, failed.at) == Some(failed.cause);
    let pinned = if is_main { pinned_connections(plan, record, failed.at) } else { String::new() };
    let failures_of = |call: &CallRecord| -> u64 {
        let alike = record.failed_requests.iter().filter(|other| (other.cause, other.at) == (failed.cause, failed.at));
        alike.filter(|other| other.sender.strip_prefix("call.") == Some(&call.name)).map(|other| other.count).sum()
    };
    let guesses = record.details.calls.iter().filter(|call| call.guessed).map(|call| (failures_of(call), &call.name));
    match guesses.max().filter(|(count, _)| *count > 0) {
        Some((_, name)) => format!("{pinned}, through the guessed call {name}"),
        None => pinned,
    }
}

/// The kind of overload by which most requests failed at a server, if any did.
fn main_overload(record: &DetailedRecord, server: usize) -> Option<FailureCause> {
    let counted = [FailureCause::QueueFull, FailureCause::Queueing, FailureCause::Throttled].map(|cause| {
        let alike = record.failed_requests.iter().filter(|failed| (failed.cause, failed.at) == (cause, server));
        (alike.map(|failed| failed.count).sum::<u64>(), cause)
    });
    counted.into_iter().max().filter(|(count, _)| *count > 0).map(|(_, cause)| cause)
}

/// A clause if long-lived connections keep calls away from some pods of a server; otherwise empty.
pub(super) fn pinned_connections(plan: &Plan, record: &DetailedRecord, server: usize) -> String {
    let goes_there = |name: &str| plan.traffic.calls().any(|call| call.name == name && call.to == server);
    let mut calls = record.details.calls.iter().filter(|call| goes_there(&call.name));
    calls.find_map(|call| Some((&call.name, call.pinned_pods?))).map_or_else(String::new, |(name, (used, all))| {
        format!(", as long-lived connections pin the calls {name} to at most {used} of {all} pods")
    })
}
