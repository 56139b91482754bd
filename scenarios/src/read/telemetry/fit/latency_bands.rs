//! Preserves the correlation between the processing times of the calls that belong to one client request.
//!
//! A congested service slows down all calls of a request at once. Drawing these times independently would raise the
//! median latency and lose the tail. Requests are therefore grouped into fast, medium and slow "latency bands" by the
//! ratio of their actual to their expected time. Each band gets its own distributions.

use super::graph::NodeId;
use super::request_samples::ServiceRequestSample;
use sim_kernel::{CompactSort, SortedMap};

/// The quantiles that separate the fast, medium and slow requests. The values are assumptions.
const LATENCY_BAND_BOUNDARY_QUANTILES: [f64; 2] = [0.5, 0.85];
pub(super) const BAND_COUNT: usize = LATENCY_BAND_BOUNDARY_QUANTILES.len() + 1;
/// The minimum number of traced requests that is needed to group them into fast, medium and slow requests.
const REQUESTS_MIN: usize = 200;
/// The threshold for treating the processing times within a request as correlated. The variance of their sum must
/// exceed the variance expected of independent times by this factor. The value is an assumption.
const VARIANCE_RATIO_MIN: f64 = 1.5;
/// The smallest variance that is not a rounding error, in seconds squared.
const VARIANCE_MIN: f64 = 1e-10;

/// Totals over all service calls of one client request, in seconds. A call's self time is its latency minus the time
/// spent in its own calls.
#[derive(Clone, Copy, Default)]
struct SelfTimeSums {
    sum: f64,
    /// The expected value of `sum`, computed from the mean self time of each endpoint that was called.
    expected_sum: f64,
    /// The sum of the squared differences between each self time and the mean self time of its endpoint.
    squared_deviations: f64,
}

/// Labels each traced request as fast, medium or slow (`latency_band`), if the processing times within a client request
/// are correlated. `visits_by_node` has the requests to each service. Services for which `is_throttled` returns true
/// are skipped, because their simulated CPU limit already causes correlated delays.
pub(super) fn assign_latency_bands(
    visits_by_node: &mut [Vec<ServiceRequestSample>],
    is_throttled: impl Fn(NodeId) -> bool,
) {
    let mut nodes: Vec<&mut Vec<ServiceRequestSample>> = visits_by_node
        .iter_mut()
        .enumerate()
        .filter(|(node, _)| !is_throttled(*node))
        .map(|(_, visits)| visits)
        .collect();
    let mut requests: SortedMap<usize, SelfTimeSums> = SortedMap::new();
    for visits in &nodes {
        let means = mean_self_time_by_span_name(visits);
        for visit in visits.iter() {
            let (parts, mean) = (requests.entry(visit.client_request_id).or_default(), means[&visit.span_name_hash]);
            parts.sum += visit.self_time;
            parts.expected_sum += mean;
            parts.squared_deviations += (visit.self_time - mean) * (visit.self_time - mean);
        }
    }
    if !are_self_times_correlated(&requests) {
        return;
    }
    let bands = band_by_request(&requests);
    nodes
        .iter_mut()
        .flat_map(|visits| visits.iter_mut())
        .for_each(|visit| visit.latency_band = bands[&visit.client_request_id]);
}

fn mean_self_time_by_span_name(visits: &[ServiceRequestSample]) -> SortedMap<u32, f64> {
    let mut totals: SortedMap<u32, (f64, f64)> = SortedMap::new();
    for visit in visits {
        let (sum, count) = totals.entry(visit.span_name_hash).or_default();
        *sum += visit.self_time;
        *count += 1.0;
    }
    totals.into_iter().map(|(name, (sum, count))| (name, sum / count)).collect()
}

/// Returns whether the processing times within a client request are correlated. For independent times, the variance of
/// the sum would equal the sum of the variances.
fn are_self_times_correlated(requests: &SortedMap<usize, SelfTimeSums>) -> bool {
    let observed_variance: f64 = requests.values().map(|parts| parts.sum - parts.expected_sum).map(|it| it * it).sum();
    let independent_variance: f64 = requests.values().map(|parts| parts.squared_deviations).sum();
    requests.len() >= REQUESTS_MIN
        && observed_variance > VARIANCE_MIN * requests.len() as f64
        && observed_variance > VARIANCE_RATIO_MIN * independent_variance
}

fn band_by_request(requests: &SortedMap<usize, SelfTimeSums>) -> SortedMap<usize, usize> {
    let slowness = |parts: &SelfTimeSums| if parts.expected_sum > 0.0 { parts.sum / parts.expected_sum } else { 1.0 };
    let mut sorted: Vec<f64> = requests.values().map(slowness).collect();
    sorted.compact_sort_by(f64::total_cmp);
    let bounds = LATENCY_BAND_BOUNDARY_QUANTILES.map(|fraction| sorted[(fraction * sorted.len() as f64) as usize]);
    let band = |parts| bounds.iter().filter(|bound| slowness(parts) > **bound).count();
    requests.iter().map(|(request, parts)| (*request, band(parts))).collect()
}
