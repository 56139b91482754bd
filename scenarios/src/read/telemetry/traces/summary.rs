//! Reduces the spans of all files to [`Traces`]. The result does not depend on the order of files, lines or spans.

use super::boundaries::ServiceBoundaries;
use super::call_statistics::CallStatistics;
use super::requests::RequestBuilder;
use super::services::ServiceRegistry;
use super::spans::{Span, SpanStore};
use super::{Request, Service, ServiceRequest, Traces, tree};
use sim_kernel::SimDuration;

/// The minimum length of a gap between two trace recordings, in nanoseconds. A period without requests counts as a gap
/// only if it also exceeds [`RECORDING_GAP_RATIO_MIN`] times the median time between requests.
const RECORDING_GAP_NANOS_MIN: u64 = 60_000_000_000;
/// The minimum length of a gap between two trace recordings, as a multiple of the median time between requests. With
/// Poisson arrivals, only one interval in 2^100 is that long by chance.
const RECORDING_GAP_RATIO_MIN: u64 = 100;

impl SpanStore {
    pub fn summarize(self) -> Traces {
        let SpanStore { list: mut spans, processes: reporters, peers, .. } = self;
        let mut traces = Traces::default();
        traces.counts.spans = spans.len();
        sort_and_deduplicate(&mut spans);
        traces.counts.duplicate_spans = traces.counts.spans - spans.len();
        traces.counts.unfinished_spans = spans.iter().filter(|span| span.is_unfinished).count();
        let mut services = ServiceRegistry::new(&spans, reporters.into_values(), peers.into_values());
        let by_trace = || spans.chunk_by(|a, b| a.trace_id == b.trace_id);
        // Both loops below find the service boundaries of each trace. Finding them twice takes less memory than storing
        // them for the second loop.
        let mut call_statistics = CallStatistics::default();
        for trace in by_trace() {
            traces.counts.traces += 1;
            call_statistics.observe(&ServiceBoundaries::new(trace, &services));
        }
        for trace in by_trace() {
            let outline = &ServiceBoundaries::new(trace, &services);
            RequestBuilder {
                boundaries: outline,
                call_statistics: &call_statistics,
                services: &mut services,
                traces: &mut traces,
            }
            .add_requests();
        }
        traces.services = retain_visited_services(services.into_list(), &mut traces.service_requests);
        traces.requests.sort_by_key(|request| request.start_unix_nanos);
        (traces.recorded_duration, traces.counts.recording_gaps) = recorded_duration_and_gap_count(&traces.requests);
        traces
    }
}

/// Sorts spans by trace ID, span ID and kind, and removes duplicates. Among duplicates, the span with the longest
/// duration is kept.
fn sort_and_deduplicate(spans: &mut Vec<Span>) {
    spans.sort_unstable_by_key(|span| (span.trace_id, span.id, span.kind, !span.duration_nanos, span.start_nanos));
    spans.dedup_by(|next, kept| {
        (next.trace_id, next.id) == (kept.trace_id, kept.id) && !tree::is_server_client_pair_with_same_id(kept, next)
    });
}

/// Returns a sorted list of the services that receive at least one request. Updates the service indices in `visits` to
/// refer to the new list.
fn retain_visited_services(services: Vec<Service>, visits: &mut [ServiceRequest]) -> Vec<Service> {
    let mut is_visited = vec![false; services.len()];
    visits.iter().for_each(|visit| is_visited[visit.service] = true);
    let mut kept: Vec<(Service, usize)> = services.into_iter().zip(0..).filter(|(_, id)| is_visited[*id]).collect();
    kept.sort();
    let mut new_ids = vec![0; is_visited.len()];
    for (new, (_, old)) in kept.iter().enumerate() {
        new_ids[*old] = new;
    }
    visits.iter_mut().for_each(|visit| visit.service = new_ids[visit.service]);
    kept.into_iter().map(|(service, _)| service).collect()
}

/// Returns the total duration of the trace recordings, and the number of long gaps between recordings. The gaps do not
/// count toward the duration. `requests` must be sorted by start time.
///
/// The duration is the number of requests times the mean time between requests. For example, 60 requests at one-second
/// intervals give 60 s, not 59 s.
fn recorded_duration_and_gap_count(requests: &[Request]) -> (SimDuration, usize) {
    let mut intervals: Vec<u64> =
        requests.windows(2).map(|pair| pair[1].start_unix_nanos - pair[0].start_unix_nanos).collect();
    intervals.sort_unstable();
    let Some(median) = intervals.get(intervals.len().saturating_sub(1) / 2) else { return (SimDuration::ZERO, 0) };
    let longest = median.saturating_mul(RECORDING_GAP_RATIO_MIN).max(RECORDING_GAP_NANOS_MIN);
    let kept = &intervals[..intervals.partition_point(|interval| *interval <= longest)];
    let nanos = u128::from(kept.iter().sum::<u64>()) * requests.len() as u128 / kept.len() as u128;
    (SimDuration::from_nanos(nanos.try_into().unwrap_or(u64::MAX)), intervals.len() - kept.len())
}
