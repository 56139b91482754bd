//! Options for Services that call each other: calls that are alternatives to each other, and service times that depend
//! on a request's source.
//!
//! # Balancing and shutdown of servers
//!
//! Three settings spread multiplexed calls over more pods:
//!
//! - Client-side balancing on a headless Service (`balancing = "round-robin"` on the call): each call goes to the next
//!   pod. The caller resolves DNS again only after a connection closes, so it misses pods added by a scale-up.
//! - Maximum connection age on the server, by GOAWAY (`max_connection_age` on the Deployment): callers reconnect, and
//!   no request is lost. Load evens out over time, not at each moment.
//! - The same on the client (`max_connection_age` on the call or the traffic): the same.
//!
//! To discover new pods, combine round robin with a maximum connection age. `resolve_interval` (30 s) and `dns_ttl`
//! (5 s) control how quickly. After a failed or empty lookup, the caller backs off like grpc-go: 1.6 s, multiplied by
//! 1.6 each time, up to 2 min.
//!
//! Two keys of a Deployment change how its servers behave:
//!
//! - `drops_abandoned = true`: a worker skips a queued request whose client has timed out. Without it, an overload
//!   lasts until the backlog is cleared.
//! - `fails_health_check = "pre-stop"` or `"sigterm"`: from that point, a terminating pod fails HTTP health checks but
//!   keeps serving. An NLB stops using it after its unhealthy threshold and `service_nlb.ejection_time`, if that is
//!   sooner than its deregistration. Without cross-zone load balancing, the last pod in a zone gets traffic until DNS
//!   caches expire.

use sim_kernel::Distribution;

use crate::ids::SourceId;
use crate::layout::LayoutError;
use crate::topology::{ServiceOptions, Topology};

/// The maximum number of concurrent calls of one request. The limit exists because `Attempt::pending_calls` is a `u16`.
const MAX_CONCURRENT_CALLS: f64 = 60_000.0;

/// Marks a call as one of several alternatives, of which a request makes exactly one.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct Alternative {
    /// The ID of the set of alternatives. Calls are alternatives to each other if they have the same `group` and are
    /// adjacent in the Service's list of calls.
    pub group: u32,
    /// The relative probability that a request makes this call, from 0 to 10^12. Only the alternatives that apply to
    /// the request's source are considered. If all their weights are 0, no call is made.
    pub weight: f64,
}

impl Alternative {
    /// Creates an alternative with the given group and weight.
    pub fn new(group: u32, weight: f64) -> Self {
        Self { group, weight }
    }
}

/// Overrides the service time and CPU time that a Service spends on requests from certain traffic sources. The override
/// also applies if those requests reach the Service indirectly, through calls from other Services.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ClassCost {
    /// The traffic sources whose requests get this service time and CPU time.
    pub sources: Vec<SourceId>,
    /// Overrides [`Service::service_time`](crate::Service::service_time).
    pub service_time: Distribution,
    /// Overrides [`Service::cpu_share`](crate::Service::cpu_share).
    pub cpu_share: f64,
}

impl ClassCost {
    /// Creates an override of the service time and CPU time for the requests of `sources`.
    pub fn new(sources: Vec<SourceId>, service_time: Distribution, cpu_share: f64) -> Self {
        Self { sources, service_time, cpu_share }
    }
}

impl Topology {
    pub(crate) fn check_call_options(&self) -> Result<(), LayoutError> {
        (0..self.services.len()).try_for_each(|index| match self.find_option_error(&self.services[index], index) {
            Some((field, problem)) => Err(LayoutError { field: format!("services[{index}].{field}"), problem }),
            None => Ok(()),
        })
    }

    fn find_option_error(&self, options: &ServiceOptions, index: usize) -> Option<(&'static str, String)> {
        let count = self.layout.sources.len();
        let call_sources = options.calls.iter().flat_map(|call| call.sources.iter().flatten());
        let mut sources = call_sources.chain(options.class_costs.iter().flat_map(|cost| &cost.sources));
        if let Some(source) = sources.find(|source| source.index() >= count) {
            return Some(("sources", format!("expected an index below {count}, found {}", source.0)));
        }
        let mut weights = options.calls.iter().filter_map(|call| Some(call.alternative?.weight));
        if let Some(weight) = weights.find(|weight| !(0.0..=1e12).contains(weight)) {
            return Some(("calls.weight", format!("expected 0 to 10^12, found {weight}")));
        }
        if let Some(cost) = options.class_costs.iter().find(|cost| !(0.0..=1.0).contains(&cost.cpu_share)) {
            return Some(("class_costs.cpu_share", format!("expected 0 to 1, found {}", cost.cpu_share)));
        }
        let mut concurrent = 0.0;
        for (position, call) in self.layout.services[index].calls.iter().enumerate() {
            concurrent = call.fan_out.ceil()
                + if options.is_parallel_or_alternative_to_previous(position) { concurrent } else { 0.0 };
            if concurrent > MAX_CONCURRENT_CALLS {
                return Some((
                    "calls",
                    format!("a request makes {concurrent} concurrent calls, but the limit is {MAX_CONCURRENT_CALLS}"),
                ));
            }
        }
        None
    }
}

impl ServiceOptions {
    /// Returns whether call `index` is an alternative to the previous call.
    pub(crate) fn is_alternative_to_previous(&self, index: usize) -> bool {
        let group = |index: usize| self.calls[index].alternative.map(|alternative| alternative.group);
        index > 0 && group(index).is_some() && group(index) == group(index - 1)
    }

    /// Returns whether call `index` runs in parallel with the previous call, or is an alternative to that call.
    pub(crate) fn is_parallel_or_alternative_to_previous(&self, index: usize) -> bool {
        index > 0 && (self.calls[index].with_previous || self.is_alternative_to_previous(index))
    }
}
