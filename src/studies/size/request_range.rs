//! A range of sizes for a cluster in which many pods have no resource requests.
//!
//! The cluster is sized twice more, once with small requests for those pods and once with larger ones.

use super::output::ChosenSizeSummary;
use crate::studies::shared::missing_requests::{ASSUMED_REQUESTS, AssumedRequests};
use serde_json::{Value, json};

/// The size for each of [`ASSUMED_REQUESTS`]. An end is `None` if no candidate has enough capacity.
pub(super) struct SizeRange(pub [Option<ChosenSizeSummary>; 2]);

impl SizeRange {
    /// Returns a phrase with the range, or `None` if not even the smaller requests have a size.
    pub fn describe(&self) -> Option<String> {
        let describe = |size: &ChosenSizeSummary| format!("{} ({} a month)", size.name, size.cost_text());
        let (mut low, mut high) = (self.0[0].as_ref()?, self.0[1].as_ref());
        // With few runs, chance can give the larger requests the smaller size.
        if let Some(smaller) = high.filter(|high| high.cost_in_whole_cents() < low.cost_in_whole_cents()) {
            (low, high) = (smaller, Some(low));
        }
        let low = describe(low);
        let range = match high.map(describe) {
            Some(high) if high == low => return Some(format!("{low}, on assumed values for those without requests")),
            Some(high) => format!("between {low} and {high}"),
            None => format!("{low} or more"),
        };
        Some(format!("{range}, depending on what those without requests use"))
    }

    pub fn assumption() -> String {
        let [small, large] = ASSUMED_REQUESTS.map(AssumedRequests::describe);
        format!("the range assumes {small} to {large} for each pod without requests")
    }

    pub fn starts_below(&self, size: &ChosenSizeSummary) -> bool {
        self.0[0].as_ref().is_some_and(|low| low.nodes_before < size.nodes_before)
    }

    /// Returns whether the larger requests need more than `size`.
    pub fn may_exceed(&self, size: &ChosenSizeSummary) -> bool {
        self.0[1]
            .as_ref()
            .is_none_or(|high| high.cost_in_whole_cents() > size.cost_in_whole_cents().map(|usd| usd + 1.0))
    }

    pub fn json(&self) -> Value {
        let [low, high] = [0, 1].map(|end| {
            let (assumed, size) = (ASSUMED_REQUESTS[end], self.0[end].as_ref());
            json!({
                "assumed_milli_cpu": assumed.milli_cpu,
                "assumed_memory_mib": assumed.memory_mib,
                "nodes_before": size.map(|size| size.nodes_before),
                "usd_a_month": size.map(ChosenSizeSummary::cost_in_whole_cents),
            })
        });
        json!({ "low": low, "high": high })
    }
}
