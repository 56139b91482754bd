//! Uses statistics from complete traces to repair incomplete ones. The statistics identify the callee of a call that
//! has no server span. They also decide whether a span with a missing parent is an external request.

use super::ServiceId;
use super::boundaries::{CallerlessEntry, OutgoingCall, ServiceBoundaries};
use super::spans::{ProxyRole, SpanKind};
use std::collections::BTreeMap;

/// The threshold for deciding that a service receives external requests in addition to calls from other services. At
/// least 1 in this many of its requests must have a missing parent span. If fewer do, the collector is assumed to have
/// lost those parent spans.
const MAX_REQUESTS_PER_EXTERNAL_REQUEST: usize = 10;

/// A key that groups similar calls. It consists of the calling service and the callee's name, or the client span's name
/// if the callee is not named.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum CallSignature {
    ByCalleeName(ServiceId, u32),
    BySpanName(ServiceId, u32),
}

impl CallSignature {
    fn of(outline: &ServiceBoundaries<'_>, caller: ServiceId, exit: &OutgoingCall) -> Option<CallSignature> {
        let span = &outline.spans[exit.span?];
        let by_operation = CallSignature::BySpanName(caller, span.name_hash);
        (span.kind != SpanKind::Producer)
            .then(|| exit.peer.map_or(by_operation, |peer| CallSignature::ByCalleeName(caller, peer)))
    }
}

/// Statistics on which services call which, collected from all traces.
#[derive(Default)]
pub(super) struct CallStatistics {
    /// The service that handled each group of similar calls, or `None` if several services did.
    callees: BTreeMap<CallSignature, Option<ServiceId>>,
    /// The number of requests that each service received from a traced caller.
    internal_request_counts: BTreeMap<ServiceId, usize>,
    /// The number of requests to each service that are the topmost span of their trace, but refer to a parent span that
    /// is missing from the files.
    missing_parent_counts: BTreeMap<ServiceId, usize>,
}

impl CallStatistics {
    pub fn observe(&mut self, outline: &ServiceBoundaries<'_>) {
        for caller in &outline.entries {
            for exit in caller.outgoing_calls.iter().map(|exit| &outline.outgoing_calls[*exit]) {
                for callee in exit.callees.iter().map(|callee| outline.entries[*callee].service) {
                    *self.internal_request_counts.entry(callee).or_default() += 1;
                    if let Some(target) = CallSignature::of(outline, caller.service, exit) {
                        let known = self.callees.entry(target).or_insert(Some(callee));
                        *known = known.filter(|known| *known == callee);
                    }
                }
            }
        }
        for origin in &outline.callerless_entries {
            if outline.parentless_spans.len() == 1 && !outline.spans[origin.topmost_ancestor].is_root() {
                *self.missing_parent_counts.entry(outline.entries[origin.entry].service).or_default() += 1;
            }
        }
    }

    /// Returns the service that handled similar calls in other traces. Returns `None` if no service or several services
    /// did.
    pub fn callee_of(
        &self,
        outline: &ServiceBoundaries<'_>,
        caller: ServiceId,
        exit: &OutgoingCall,
    ) -> Option<ServiceId> {
        *self.callees.get(&CallSignature::of(outline, caller, exit)?)?
    }

    /// Returns whether a request without a traced caller came from outside. The alternative is that the request is a
    /// fragment of a trace that has lost spans. A missing parent span fits both cases, because a browser, a load
    /// balancer or an untraced service may have started the trace.
    pub fn is_external_request(&self, outline: &ServiceBoundaries<'_>, origin: &CallerlessEntry) -> bool {
        let top = &outline.spans[origin.topmost_ancestor];
        if top.is_root() || top.proxy_role == Some(ProxyRole::Gateway) {
            return true;
        }
        let is_alone = outline.parentless_spans.len() == 1;
        let service = outline.entries[origin.entry].service;
        let count = |counts: &BTreeMap<ServiceId, usize>| counts.get(&service).copied().unwrap_or(0);
        let (called, orphaned) = (count(&self.internal_request_counts), count(&self.missing_parent_counts));
        let takes_outside_requests =
            called == 0 || is_alone && orphaned * MAX_REQUESTS_PER_EXTERNAL_REQUEST >= called + orphaned;
        match top.kind {
            SpanKind::Server | SpanKind::Consumer => takes_outside_requests,
            SpanKind::Unspecified => is_alone && takes_outside_requests,
            SpanKind::Internal | SpanKind::Client | SpanKind::Producer => false,
        }
    }
}
