//! Adds the usage of requests that are not simulated to the counters of pods and DNS.

use std::ops::Range;

use sim_kernel::SimDuration;

use super::SECOND;
use super::sample::SampledSecond;
use crate::traffic::Traffic;

/// The fractional bits of the fixed-point numbers that measure parts of a second.
const FRACTION_BITS: u32 = 32;

impl SampledSecond {
    /// Adds the usage in a `part` of this second. The total does not depend on how the second is divided.
    pub fn replay(&self, traffic: &mut Traffic, part: Range<SimDuration>) {
        if part.is_empty() {
            return;
        }
        let [from, until] = [part.start, part.end].map(|it| (it.as_nanos() << FRACTION_BITS) / SECOND.as_nanos());
        let portion = |whole: u64, fraction: u64| ((u128::from(whole) * u128::from(fraction)) >> FRACTION_BITS) as u64;
        let amount = |whole| portion(whole, until) - portion(whole, from);
        let add = |counter: &mut u64, whole| *counter = counter.saturating_add(amount(whole));
        add(&mut traffic.dns_lookup_count, self.dns_lookups);
        add(&mut traffic.aggregator.replayed_dns_lookups, self.dns_lookups);
        for (server, usage) in &self.usage_by_pod {
            let server = &mut traffic.servers[*server];
            add(&mut server.accepted_requests, usage.accepted_requests);
            add(&mut server.replayed_requests, usage.accepted_requests);
            add(&mut server.cpu_reserved_ns, usage.cpu_ns);
            add(&mut server.throttled_ns, usage.throttled_ns);
            add(&mut server.core_wait_ns, usage.core_wait_ns);
        }
    }
}
