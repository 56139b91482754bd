//! The change in the monthly cost, and whether it is statistically significant.

use super::metric::{Metric, ValueSource};
use super::runs::RunsByZone;
use super::statistics::{MIN_RUNS_FOR_INTERVAL, PairedLosses};

/// The probability of reporting a cost difference where there is none.
const COST_ERROR_RATE: f64 = 0.01;
/// Costs are shown in whole dollars, so a smaller difference counts as none.
pub(super) const REPORTED_DIFFERENCE_MIN_USD: f64 = 0.5;

/// Returns whether the monthly costs of the two sides differ only by chance. For example, a node autoscaler needs one
/// more node in some placements.
pub(super) fn differs_by_chance(sides: &[RunsByZone; 2]) -> bool {
    let metric = Metric { value_source: ValueSource::MetricValue, ..Metric::new("cost.month.total", 0.0) };
    let [before, after] = sides.each_ref().map(|side| side.losses(&metric, usize::MAX));
    is_noise(&before.paired_with(&after))
}

/// Returns whether the mean costs differ, but not significantly. A sign test is unsuitable: a few cents of difference
/// in every run would make it confirm a mean that is mostly due to one extra node.
fn is_noise(costs: &PairedLosses) -> bool {
    let is_significant = match costs.confidence_half_width(COST_ERROR_RATE) {
        Some(half_width) if half_width < costs.mean_increase().abs() => true,
        _ if costs.0.len() >= MIN_RUNS_FOR_INTERVAL => false,
        _ => [costs, &costs.swapped()].iter().any(|it| it.increase_significantly_exceeds(0.0, COST_ERROR_RATE)),
    };
    !is_significant && costs.mean_increase().abs() >= REPORTED_DIFFERENCE_MIN_USD
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_noise_after(differences: &[f64]) -> bool {
        is_noise(&PairedLosses(differences.iter().map(|difference| [7000.0, 7000.0 + difference]).collect()))
    }

    #[test]
    fn extra_node_in_a_few_runs_is_noise_and_in_most_runs_is_a_cost() {
        let with_node_in = |runs: usize, usd: f64| [vec![usd; runs], vec![0.02; 18 - runs]].concat();
        assert!(is_noise_after(&with_node_in(2, 287.0)) && is_noise_after(&with_node_in(2, -287.0)));
        assert!(!is_noise_after(&with_node_in(12, 287.0)) && !is_noise_after(&with_node_in(18, -32.0)));
        assert!(!is_noise_after(&[0.0; 18]) && !is_noise_after(&[32.0]) && is_noise_after(&[287.0, 0.0]));
    }
}
