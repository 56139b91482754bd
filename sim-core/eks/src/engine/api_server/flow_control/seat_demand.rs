//! The seat demand of each API Priority and Fairness level, and the periodic allocation of seats according to that
//! demand.

use sim_kernel::SimTime;

/// The weight of the previous value in the exponential smoothing of seat demand. Only decreases are smoothed: an
/// increase takes effect at once.
/// Source: kubernetes/apiserver pkg/util/flowcontrol/apf_controller.go.
const SMOOTHING_COEFFICIENT: f64 = 0.977;

/// Statistics of a priority level's seat demand. The demand is the number of seats in use plus the number that queued
/// requests need.
#[derive(Clone, Debug, Default)]
pub struct SeatDemand {
    current_seats: u64,
    last_updated_at: SimTime,
    period_start: SimTime,
    period_seat_seconds: f64,
    period_squared_seat_seconds: f64,
    high_water_mark: u64,
    smoothed_envelope: f64,
    total_seat_seconds: f64,
}

/// A priority level's demand at the end of a borrowing period, in seats.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct PeriodDemand {
    pub(super) high_water_mark: u64,
    /// The mean plus one standard deviation, smoothed over the periods.
    pub(super) smoothed: f64,
}

impl SeatDemand {
    /// Sets the number of seats in demand from `now` on.
    #[inline]
    pub(super) fn set(&mut self, now: SimTime, seats: u64) {
        self.accumulate_until(now);
        self.current_seats = seats;
        self.high_water_mark = self.high_water_mark.max(seats);
    }

    #[inline]
    fn accumulate_until(&mut self, now: SimTime) {
        let (seconds, seats) = (now.saturating_since(self.last_updated_at).as_secs_f64(), self.current_seats as f64);
        self.period_seat_seconds += seats * seconds;
        self.total_seat_seconds += seats * seconds;
        self.period_squared_seat_seconds += seats * seats * seconds;
        self.last_updated_at = now;
    }

    /// Adds the demand of one additional seat that was in use for `seconds`.
    pub(super) fn add_seat_seconds(&mut self, seconds: f64) {
        self.period_seat_seconds += seconds;
        self.period_squared_seat_seconds += seconds;
        self.total_seat_seconds += seconds;
    }

    /// Returns the cumulative demand in seat-seconds, up to the time when the demand was last updated.
    pub(super) fn total_seat_seconds(&self) -> f64 {
        self.total_seat_seconds
    }

    /// Ends the current measurement period, and starts the next.
    pub(super) fn end_period(&mut self, now: SimTime) -> PeriodDemand {
        self.accumulate_until(now);
        let seconds = now.saturating_since(self.period_start).as_secs_f64();
        if seconds > 0.0 {
            let mean = self.period_seat_seconds / seconds;
            let envelope = mean + (self.period_squared_seat_seconds / seconds - mean * mean).max(0.0).sqrt();
            self.smoothed_envelope =
                envelope.max(SMOOTHING_COEFFICIENT * self.smoothed_envelope + (1.0 - SMOOTHING_COEFFICIENT) * envelope);
        }
        let demand = PeriodDemand { high_water_mark: self.high_water_mark, smoothed: self.smoothed_envelope };
        self.period_start = now;
        self.period_seat_seconds = 0.0;
        self.period_squared_seat_seconds = 0.0;
        self.high_water_mark = self.current_seats;
        demand
    }
}

/// The minimum, maximum and desired number of seats of a priority level. These are the inputs of the seat allocation.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SeatAllocationInput {
    /// The minimum number of seats of the level.
    pub(super) min: f64,
    /// The maximum number of seats of the level.
    pub(super) max: f64,
    /// The number of seats that the level asks for. Seats are allocated in proportion to the targets.
    pub(super) target: f64,
}

/// Divides `total` seats among the levels in proportion to their targets. Each level stays between its minimum and its
/// maximum. Returns `None` if these bounds do not allow a sum of `total`. Mirrors upstream's
/// `computeConcurrencyAllocation`.
pub(super) fn allocate_seats<const N: usize>(total: f64, claims: &[SeatAllocationInput; N]) -> Option<[f64; N]> {
    /// The target that is assumed for a level without demand, to avoid a division by zero.
    const MIN_TARGET: f64 = 0.001;
    let target = |claim: &SeatAllocationInput| claim.target.max(MIN_TARGET);
    let seats_at = |fraction: f64| claims.map(|claim| (fraction * target(&claim)).max(claim.min).min(claim.max));
    let sum = |fraction: f64| seats_at(fraction).iter().sum::<f64>();
    let mut breakpoints: Vec<f64> =
        claims.iter().flat_map(|claim| [claim.min / target(claim), claim.max / target(claim)]).collect();
    breakpoints.sort_by(f64::total_cmp);
    if sum(0.0) > total || sum(*breakpoints.last()?) < total {
        return None;
    }
    // Each level gets the same fraction of its target, clamped to its bounds. The sum of the seats is a piecewise
    // linear function of that fraction. Find the first breakpoint at which the sum reaches `total`, and interpolate
    // between that breakpoint and the previous one.
    let after = breakpoints.partition_point(|breakpoint| sum(*breakpoint) < total);
    let before = if after == 0 { 0.0 } else { breakpoints[after - 1] };
    let (low, high) = (sum(before), sum(breakpoints[after]));
    let weight = if high > low { (total - low) / (high - low) } else { 0.0 };
    Some(seats_at(before + (breakpoints[after] - before) * weight))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    #[test]
    fn demand_envelope_is_mean_plus_standard_deviation_and_decays_slowly() {
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        let mut demand = SeatDemand::default();
        demand.set(at(0), 4);
        demand.set(at(5), 0);
        assert_eq!(
            demand.end_period(at(10)),
            PeriodDemand { high_water_mark: 4, smoothed: 4.0 },
            "mean 2, deviation 2"
        );
        let PeriodDemand { high_water_mark: peak, smoothed } = demand.end_period(at(20));
        assert!(peak == 0 && (smoothed - 4.0 * SMOOTHING_COEFFICIENT).abs() < 1e-12, "{smoothed}");
    }

    #[test]
    fn seats_are_shared_in_proportion_within_bounds() {
        let claim = |min, max, target| SeatAllocationInput { min, max, target };
        let shares =
            allocate_seats(100.0, &[claim(10.0, 100.0, 20.0), claim(10.0, 100.0, 60.0), claim(40.0, 100.0, 40.0)]);
        assert_eq!(shares, Some([15.0, 45.0, 40.0]), "the third gets its minimum, the others 75 % of their targets");
        assert_eq!(allocate_seats(100.0, &[claim(60.0, 70.0, 60.0), claim(60.0, 70.0, 60.0)]), None);
        assert_eq!(allocate_seats(100.0, &[claim(0.0, 10.0, 5.0), claim(0.0, 50.0, 5.0)]), None);
    }
}
