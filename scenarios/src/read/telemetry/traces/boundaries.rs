//! Finds the spans of one trace at which a request enters or leaves a service. All other spans are skipped.

use super::ServiceId;
use super::services::ServiceRegistry;
use super::spans::{ProxyRole, Span, SpanKind};
use super::tree::SpanTree;

/// A trace reduced to its service boundaries: the spans at which requests enter a service, and the calls that leave it.
pub(super) struct ServiceBoundaries<'a> {
    pub spans: &'a [Span],
    pub entries: Vec<EntrySpan>,
    pub outgoing_calls: Vec<OutgoingCall>,
    /// The entry spans whose caller does not appear in the trace.
    pub callerless_entries: Vec<CallerlessEntry>,
    pub parentless_spans: Vec<ParentlessSpan>,
}

/// A span that has no parent in the trace: either a root span, or an orphan whose parent is missing.
pub(super) struct ParentlessSpan {
    pub span: usize,
    /// The number of spans in this span's subtree, including the span itself.
    pub subtree_size: usize,
}

/// An entry span: the span at which a service starts to handle a request, usually a server span.
pub(super) struct EntrySpan {
    pub span: usize,
    pub service: ServiceId,
    pub outgoing_calls: Vec<usize>,
}

/// A call that a service makes while it handles a request.
pub(super) struct OutgoingCall {
    /// The index of the call's outermost client span, or `None` if the call has no client span. For example, if the
    /// application and its sidecar both report the call, this is the application's span.
    pub span: Option<usize>,
    pub peer: Option<u32>,
    /// The entry spans that handled the call, as indices into `entries`. The list is empty if the callee reports no
    /// spans. It has several items if a proxy retried the call, or if several consumers received a message.
    pub callees: Vec<usize>,
    pub is_asynchronous: bool,
}

/// An entry span whose caller does not appear in the trace.
pub(super) struct CallerlessEntry {
    pub entry: usize,
    /// The index of the entry span's topmost ancestor, such as the span of a gateway or load generator. If the entry
    /// span has no parent, this is its own index.
    pub topmost_ancestor: usize,
}

/// The state that a span inherits from its ancestors while the trace is traversed.
#[derive(Clone, Copy, Default)]
struct AncestorContext {
    enclosing_entry: Option<usize>,
    enclosing_call: Option<usize>,
    /// The service of the nearest ancestor span that does not come from a proxy.
    service: Option<ServiceId>,
    /// Whether a client or producer span occurs on the path from the nearest entry span down to this span. If no
    /// ancestor is an entry span, the path starts at the top of the trace.
    is_below_outgoing_span: bool,
    /// Whether a `FOLLOWS_FROM` reference occurs on the path from the nearest entry span down to this span.
    is_asynchronous: bool,
}

impl<'a> ServiceBoundaries<'a> {
    /// Finds the service boundaries of one trace. `spans` must be sorted by ID and kind. The traversal does not
    /// recurse, so a deep trace cannot overflow the call stack.
    pub fn new(spans: &'a [Span], services: &ServiceRegistry) -> ServiceBoundaries<'a> {
        let tree = SpanTree::new(spans);
        let mut outline = ServiceBoundaries {
            spans,
            entries: Vec::new(),
            outgoing_calls: Vec::new(),
            callerless_entries: Vec::new(),
            parentless_spans: Vec::new(),
        };
        let mut stack = Vec::new();
        for &top in &tree.parentless_spans {
            let mut size = 0;
            stack.push((top, AncestorContext::default()));
            while let Some((index, parent_context)) = stack.pop() {
                size += 1;
                let current = CurrentSpan { spans, tree: &tree, services, index, topmost_ancestor: top };
                let child_context = outline.process_span(&current, parent_context);
                stack.extend(tree.children(index).map(|child| (child, child_context)));
            }
            outline.parentless_spans.push(ParentlessSpan { span: top, subtree_size: size });
        }
        outline
    }

    /// Records the span if it is an entry span or an outgoing call. Returns the context that the span's children
    /// inherit.
    fn process_span(&mut self, current: &CurrentSpan<'_>, mut context: AncestorContext) -> AncestorContext {
        let span = &self.spans[current.index];
        let service = current.services.service_of_span(span);
        context.is_asynchronous |= span.is_follows_from;
        let kind = current.effective_kind(context);
        let is_entry = self.is_entry(span, kind, service, context);
        if is_entry {
            context = self.add_entry(current, service, context);
        }
        if span.proxy_role.is_none() || is_entry {
            context.service = Some(service);
        }
        if kind.is_outgoing() {
            context.is_below_outgoing_span = true;
            context.enclosing_call =
                context.enclosing_call.or_else(|| self.add_outgoing_call(Some(current.index), context));
            if let Some(exit) = context.enclosing_call {
                self.outgoing_calls[exit].peer = self.outgoing_calls[exit].peer.or(span.peer);
            }
        }
        context
    }

    fn is_entry(&self, span: &Span, kind: SpanKind, service: ServiceId, context: AncestorContext) -> bool {
        if span.proxy_role.is_some() {
            return kind == SpanKind::Server;
        }
        let is_other_service = context.service != Some(service);
        match kind {
            // A server span can be nested in another server span of the same service, with no call between the two. Two
            // instrumentation libraries have then reported the same request, so only the outer span counts.
            SpanKind::Server | SpanKind::Consumer => context.is_below_outgoing_span || is_other_service,
            // A client span at the top of a trace comes from a load generator or a browser, not from a service that
            // handles a request.
            _ if kind.is_outgoing() && context.service.is_none() && !context.is_below_outgoing_span => false,
            _ => {
                // A span of another service starts a new request, except below a sidecar's entry span with no call in
                // between. Such a span comes from the sidecar's own application, which may report a different service
                // name.
                let is_sidecar = |entry: usize| self.spans[self.entries[entry].span].proxy_role.is_some();
                is_other_service && (context.is_below_outgoing_span || !context.enclosing_entry.is_some_and(is_sidecar))
            }
        }
    }

    fn add_entry(
        &mut self,
        current: &CurrentSpan<'_>,
        service: ServiceId,
        context: AncestorContext,
    ) -> AncestorContext {
        let entry = self.entries.len();
        self.entries.push(EntrySpan { span: current.index, service, outgoing_calls: Vec::new() });
        match context.enclosing_call.or_else(|| self.add_outgoing_call(None, context)) {
            Some(exit) => self.outgoing_calls[exit].callees.push(entry),
            None => self.callerless_entries.push(CallerlessEntry { entry, topmost_ancestor: current.topmost_ancestor }),
        }
        AncestorContext { enclosing_entry: Some(entry), ..AncestorContext::default() }
    }

    /// Adds an outgoing call to the nearest entry span above the current span, and returns the new call's index.
    /// Returns `None` if there is no such entry span.
    fn add_outgoing_call(&mut self, span: Option<usize>, context: AncestorContext) -> Option<usize> {
        let exit = self.outgoing_calls.len();
        self.entries[context.enclosing_entry?].outgoing_calls.push(exit);
        self.outgoing_calls.push(OutgoingCall {
            span,
            peer: None,
            callees: Vec::new(),
            is_asynchronous: context.is_asynchronous,
        });
        Some(exit)
    }
}

/// The span that is being visited during the traversal of a trace, with the data needed to classify the span.
struct CurrentSpan<'a> {
    spans: &'a [Span],
    tree: &'a SpanTree,
    services: &'a ServiceRegistry,
    index: usize,
    topmost_ancestor: usize,
}

impl CurrentSpan<'_> {
    /// Returns the kind that the span is treated as. Depending on the span's children, this can differ from the
    /// reported kind.
    fn effective_kind(&self, context: AncestorContext) -> SpanKind {
        let span = &self.spans[self.index];
        let service = self.services.service_of_span(span);
        let mut children = self.tree.children(self.index).map(|child| &self.spans[child]);
        match (span.kind, span.proxy_role) {
            // The application's own server span measures the request better than the sidecar's span does. If both
            // exist, the sidecar's span is treated as part of the client side of the call.
            (SpanKind::Server, Some(ProxyRole::Sidecar)) if self.has_application_server_span() => SpanKind::Client,
            // Some frameworks wrap all server spans of a process in one internal span. This wrapper is not a request.
            // Treating it as a client span keeps it from becoming an entry span.
            (SpanKind::Internal, None) if context.enclosing_entry.is_none() => {
                let is_own_entry =
                    |child: &Span| child.kind.is_incoming() && self.services.service_of_span(child) == service;
                if children.any(is_own_entry) { SpanKind::Client } else { SpanKind::Internal }
            }
            // If a span's only child belongs to another service, the span acts as the client span of a call to that
            // service.
            (SpanKind::Unspecified | SpanKind::Internal, None)
                if context.service == Some(service) && children.len() == 1 =>
            {
                let is_remote =
                    |child: &Span| child.proxy_role.is_none() && self.services.service_of_span(child) != service;
                if children.any(is_remote) { SpanKind::Client } else { span.kind }
            }
            // A client library may wrap several attempts or requests in one span. Each child span counts as a call, and
            // the wrapper does not.
            (SpanKind::Client, None) if span.peer.is_none() => {
                if children.filter(|child| child.kind == SpanKind::Client).count() > 1 {
                    SpanKind::Internal
                } else {
                    SpanKind::Client
                }
            }
            (kind, _) => kind,
        }
    }

    /// Whether the application reported its own server span below this inbound sidecar span. The server span can be a
    /// child, or a grandchild below the sidecar's upstream span.
    fn has_application_server_span(&self) -> bool {
        let is_server = |index: usize| {
            let span = &self.spans[index];
            span.proxy_role.is_none() && matches!(span.kind, SpanKind::Server | SpanKind::Unspecified)
        };
        let is_upstream =
            |index: usize| self.spans[index].proxy_role.is_some() && self.spans[index].kind == SpanKind::Internal;
        let mut children = self.tree.children(self.index);
        children.any(|child| is_server(child) || is_upstream(child) && self.tree.children(child).any(is_server))
    }
}
