//! Converts the spans at the service boundaries of a trace into requests, visits and calls. A visit is the handling of
//! a request by one service.

use super::boundaries::{CallerlessEntry, EntrySpan, OutgoingCall, ServiceBoundaries};
use super::call_stages::{Interval, StageAssigner};
use super::call_statistics::CallStatistics;
use super::services::ServiceRegistry;
use super::spans::{Span, SpanKind};
use super::{Call, Request, ServiceId, ServiceRequest, Traces, Trigger};
use sim_kernel::SimDuration;
use std::collections::VecDeque;

/// Builds the requests of one trace, and adds them to `traces`.
pub(super) struct RequestBuilder<'a> {
    pub boundaries: &'a ServiceBoundaries<'a>,
    pub call_statistics: &'a CallStatistics,
    pub services: &'a mut ServiceRegistry,
    pub traces: &'a mut Traces,
}

/// A call before it is assigned to a stage. A stage is a group of calls that run in parallel.
struct PendingCall {
    callee: Callee,
    /// The start and end of the call, on the caller's clock.
    interval: Interval,
    has_client_span: bool,
    is_awaited: bool,
    failed: bool,
}

enum Callee {
    WithEntrySpan(usize),
    /// A callee that reported no span for this call. The fields are the callee's service and the hash of the client
    /// span's name.
    WithoutSpan(ServiceId, u32),
}

fn span_interval(span: &Span) -> Interval {
    Interval::new(span.start_nanos, span.duration_nanos)
}

impl RequestBuilder<'_> {
    pub fn add_requests(&mut self) {
        let ServiceBoundaries { spans, callerless_entries: root_entries, parentless_spans: top_spans, .. } =
            self.boundaries;
        let requests: Vec<&CallerlessEntry> = root_entries
            .iter()
            .filter(|root_entry| self.call_statistics.is_external_request(self.boundaries, root_entry))
            .collect();
        // `requests` is sorted by `topmost_ancestor`, which allows a binary search.
        let starts_request =
            |top: usize| requests.binary_search_by_key(&top, |root_entry| root_entry.topmost_ancestor).is_ok();
        let attached = top_spans.iter().filter(|top| spans[top.span].is_root() || starts_request(top.span));
        let detached_spans = spans.len() - attached.map(|top| top.subtree_size).sum::<usize>();
        self.traces.counts.detached_spans += detached_spans;
        self.traces.counts.client_only_traces += usize::from(root_entries.is_empty() && detached_spans == 0);
        let is_intact = detached_spans == 0 && spans.iter().all(|span| !span.is_unfinished);
        let any_sampling = spans.iter().find_map(|span| self.services.sampling_probability(span));
        for root_entry in requests {
            let (top, root) =
                (&spans[root_entry.topmost_ancestor], &spans[self.boundaries.entries[root_entry.entry].span]);
            if top.is_probe || root.is_probe {
                self.traces.counts.health_checks_and_scrapes += 1;
                continue;
            }
            let request = Request {
                root: self.traces.service_requests.len(),
                start_unix_nanos: root.start_nanos,
                trigger: request_trigger(top, root),
                sampling_probability: self
                    .services
                    .sampling_probability(top)
                    .or(self.services.sampling_probability(root))
                    .or(any_sampling),
                is_complete: self.add_visits(root_entry.entry) && is_intact,
            };
            self.traces.requests.push(request);
        }
    }

    /// Adds a visit for each service that handles a request, in breadth-first order from the entry span `root`.
    ///
    /// Returns false if a server span was lost. A span counts as lost if a successful call has no server span, although
    /// the callee reports spans for other calls.
    fn add_visits(&mut self, root: usize) -> bool {
        let mut is_complete = true;
        let mut queue = VecDeque::from([(root, self.traces.service_requests.len())]);
        self.traces.service_requests.push(self.new_visit(root));
        while let Some((entry, visit)) = queue.pop_front() {
            let outgoing = self.collect_calls(&self.boundaries.entries[entry]);
            let mut stages = StageAssigner::default();
            let mut calls = Vec::with_capacity(outgoing.len());
            for PendingCall { callee, interval, has_client_span, is_awaited, failed } in outgoing {
                let (id, duration) = (self.traces.service_requests.len(), SimDuration::from_nanos(interval.length()));
                let callee = match callee {
                    Callee::WithEntrySpan(entry) => {
                        queue.push_back((entry, id));
                        self.new_visit(entry)
                    }
                    Callee::WithoutSpan(service, name_hash) => {
                        is_complete &= failed || !self.services.is_traced(service);
                        let calls = Vec::new();
                        ServiceRequest {
                            service,
                            span_name_hash: name_hash,
                            duration,
                            failed,
                            has_own_span: false,
                            calls,
                        }
                    }
                };
                let stage = is_awaited.then(|| stages.assign(interval));
                calls.push(Call { callee: id, stage, duration, has_client_span, failed: failed || callee.failed });
                self.traces.service_requests.push(callee);
            }
            self.traces.service_requests[visit].calls = calls;
        }
        is_complete
    }

    /// Creates the `ServiceRequest` for an entry span, which is the span at which a service starts to handle a request.
    /// The visit's list of calls is left empty.
    fn new_visit(&self, entry: usize) -> ServiceRequest {
        let EntrySpan { span, service, .. } = self.boundaries.entries[entry];
        let Span { name_hash, duration_nanos, failed, .. } = self.boundaries.spans[span];
        let duration = SimDuration::from_nanos(duration_nanos);
        ServiceRequest { service, span_name_hash: name_hash, duration, failed, has_own_span: true, calls: Vec::new() }
    }

    /// Returns the calls that a service made while it handled one request. Synchronous calls come before asynchronous
    /// calls, and each group is sorted by start time.
    fn collect_calls(&mut self, entry: &EntrySpan) -> Vec<PendingCall> {
        let boundaries = self.boundaries;
        let caller = &boundaries.spans[entry.span];
        let mut calls = Vec::new();
        for outgoing in entry.outgoing_calls.iter().map(|outgoing| &boundaries.outgoing_calls[*outgoing]) {
            // An outgoing call without a client span has exactly one callee.
            let span = &boundaries.spans[outgoing.span.unwrap_or_else(|| boundaries.entries[outgoing.callees[0]].span)];
            let mut interval = span_interval(span);
            if outgoing.span.is_none() || span.proxy_role.is_some() && span.process != caller.process {
                interval = interval.shifted_into(span_interval(caller));
            }
            let is_awaited = !outgoing.is_asynchronous && is_awaited(caller, interval);
            self.add_calls(entry.service, outgoing, ClientSideCall { span, interval, is_awaited }, &mut calls);
        }
        calls.sort_by_key(|call| (!call.is_awaited, call.interval));
        calls
    }

    /// Appends one call to `calls` for each span that handled the outgoing call `outgoing`. If the trace has no server span
    /// for `outgoing`, also appends a call whose callee is inferred from similar calls or from the peer's name.
    fn add_calls(
        &mut self,
        caller: ServiceId,
        outgoing: &OutgoingCall,
        client: ClientSideCall<'_>,
        calls: &mut Vec<PendingCall>,
    ) {
        let boundaries = self.boundaries;
        let ClientSideCall { span, interval, is_awaited } = client;
        let span_of = |callee: usize| &boundaries.spans[boundaries.entries[callee].span];
        let is_message = |callee: usize| span.kind == SpanKind::Producer || span_of(callee).kind == SpanKind::Consumer;
        let responders = outgoing.callees.iter().filter(|callee| !is_message(**callee)).count();
        for &entry in &outgoing.callees {
            let (callee, server_interval) = (Callee::WithEntrySpan(entry), span_interval(span_of(entry)));
            let is_awaited = is_awaited && !is_message(entry) && !span_of(entry).is_follows_from;
            if outgoing.span.is_some() && responders == 1 && !is_message(entry) {
                calls.push(PendingCall { callee, interval, has_client_span: true, is_awaited, failed: span.failed });
            } else {
                let interval = server_interval.shifted_into(interval);
                calls.push(PendingCall { callee, interval, has_client_span: false, is_awaited, failed: false });
            }
        }
        if outgoing.span.is_some() && responders == 0 {
            let inferred_callee = self.call_statistics.callee_of(boundaries, caller, outgoing);
            match inferred_callee.or_else(|| Some(self.services.resolve_peer(outgoing.peer?, caller))) {
                Some(service) => {
                    let callee = Callee::WithoutSpan(service, span.name_hash);
                    calls.push(PendingCall {
                        callee,
                        interval,
                        has_client_span: true,
                        is_awaited,
                        failed: span.failed,
                    });
                }
                None => self.traces.counts.calls_with_unknown_callee += usize::from(outgoing.callees.is_empty()),
            }
        }
    }
}

/// An outgoing call as the calling service measured it.
struct ClientSideCall<'a> {
    span: &'a Span,
    interval: Interval,
    is_awaited: bool,
}

/// Whether the service that reported the span `visit` waited for `call`. This is assumed if the span covers at least
/// half of the call, or if the span failed and overlaps the call at all.
fn is_awaited(visit: &Span, call: Interval) -> bool {
    let interval = span_interval(visit);
    let overlap = interval.overlap(call);
    interval.contains(call) || overlap > 0 && (visit.failed || overlap >= call.length() / 2)
}

fn request_trigger(top: &Span, root: &Span) -> Trigger {
    match (top.kind, root.kind) {
        (SpanKind::Producer, _) | (_, SpanKind::Consumer) => Trigger::Message,
        (SpanKind::Internal, SpanKind::Internal) => Trigger::Internal,
        _ => Trigger::Client,
    }
}
