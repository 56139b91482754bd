//! Links the spans of one trace to their parents.

use super::spans::{Span, SpanKind};

/// The spans of a trace as a forest of span indices.
pub(super) struct SpanTree {
    /// The indices of the root spans, and of the orphan spans whose parent is missing from the trace.
    pub parentless_spans: Vec<usize>,
    /// The sorted `(parent, child)` pairs of span indices.
    edges: Vec<(usize, usize)>,
    /// The position of each span's first child in the sorted list of pairs. The children of span `i` are at the
    /// positions `child_offsets[i]..child_offsets[i + 1]`.
    child_offsets: Vec<usize>,
}

impl SpanTree {
    /// Builds the tree from spans that are sorted by ID and kind. If parent references form a cycle, no span in the
    /// cycle can be reached from a root or an orphan.
    pub fn new(spans: &[Span]) -> SpanTree {
        let (mut tops, mut links) = (Vec::new(), Vec::with_capacity(spans.len()));
        for index in 0..spans.len() {
            match parent_of(spans, index) {
                Some(parent) => links.push((parent, index)),
                None => tops.push(index),
            }
        }
        links.sort_unstable();
        let mut child_offsets = vec![0; spans.len() + 1];
        for (parent, _) in &links {
            child_offsets[parent + 1] += 1;
        }
        for index in 0..spans.len() {
            child_offsets[index + 1] += child_offsets[index];
        }
        SpanTree { parentless_spans: tops, edges: links, child_offsets }
    }

    pub fn children(&self, span: usize) -> impl ExactSizeIterator<Item = usize> + '_ {
        self.edges[self.child_offsets[span]..self.child_offsets[span + 1]].iter().map(|(_, child)| *child)
    }
}

/// Whether two spans are the server and client spans of one call that share a span ID, as in Zipkin's B3 propagation.
/// Such spans are not duplicates.
pub(super) fn is_server_client_pair_with_same_id(server: &Span, client: &Span) -> bool {
    server.id == client.id && server.kind == SpanKind::Server && client.kind == SpanKind::Client
}

fn parent_of(spans: &[Span], index: usize) -> Option<usize> {
    let span = &spans[index];
    if spans.get(index + 1).is_some_and(|next| is_server_client_pair_with_same_id(span, next)) {
        return Some(index + 1);
    }
    // A client span and a server span may both have the parent's ID. The server span is the real parent, and it comes
    // first in the sort order.
    let first = spans.partition_point(|other| other.id < span.parent_id);
    spans.get(first).filter(|parent| parent.id == span.parent_id && span.parent_id != span.id).map(|_| first)
}
