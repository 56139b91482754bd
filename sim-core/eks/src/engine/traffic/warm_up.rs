//! The warm-up of a container that has just started.

use crate::objects::WarmUp;
use sim_kernel::SimTime;

/// The number of steps in which the slowdown falls. Each one is a change for the traffic simulation.
const STEPS: f64 = 12.0;

/// How far a container has warmed up.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Warmth {
    /// It has served no request since its pod's counter had this value. Idle time compiles no code and fills no cache.
    Cold {
        accepted: u64,
    },
    /// It got its first request at this time.
    Warming(SimTime),
    Warm,
}

impl Warmth {
    /// Advances to `now`, at which the pod has accepted this many requests. Returns the factor on the cost of a
    /// request.
    pub fn advance(&mut self, now: SimTime, accepted: u64, warm_up: WarmUp) -> f64 {
        match *self {
            Warmth::Cold { accepted: before } if accepted > before => *self = Warmth::Warming(now),
            Warmth::Warming(since) if now >= since + warm_up.duration => *self = Warmth::Warm,
            _ => {}
        }
        let left = match *self {
            Warmth::Cold { .. } => 1.0,
            Warmth::Warming(since) => 1.0 - (now - since).as_secs_f64() / warm_up.duration.as_secs_f64(),
            Warmth::Warm => 0.0,
        };
        1.0 + (warm_up.slowdown - 1.0) * (left * STEPS).round() / STEPS
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    #[test]
    fn slowdown_falls_evenly_from_the_first_request() {
        let (mut warmth, warm_up) = (Warmth::Cold { accepted: 7 }, WarmUp::new(SimDuration::from_mins(2), 5.0));
        let at = |second| SimTime::ZERO + SimDuration::from_secs(second);
        let readings = [(0, 7), (300, 7), (301, 8), (361, 99), (421, 200)];
        let factors = readings.map(|(second, accepted)| warmth.advance(at(second), accepted, warm_up));
        assert_eq!(factors, [5.0, 5.0, 5.0, 3.0, 1.0]);
        assert_eq!(warmth, Warmth::Warm);
    }
}
