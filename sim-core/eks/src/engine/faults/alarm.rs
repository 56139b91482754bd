//! The alarm behind a stop condition: it fires when enough data points in a row are below its threshold.

use crate::plan::StopCondition;
use sim_kernel::SimDuration;

/// What an alarm remembers.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Alarm {
    breached_for: SimDuration,
    /// The counters at the last data point.
    answered: u64,
    failed: u64,
}

impl Alarm {
    /// The share of requests answered since the last call, from running totals; `None` if no request has ended.
    pub fn share_answered(&mut self, answered: u64, failed: u64) -> Option<f64> {
        let answered = answered - std::mem::replace(&mut self.answered, answered);
        let failed = failed - std::mem::replace(&mut self.failed, failed);
        (answered + failed > 0).then(|| answered as f64 / (answered + failed) as f64)
    }

    /// Takes a data point, and returns whether the alarm fires. A missing one is ignored.
    pub fn fires(&mut self, value: Option<f64>, condition: StopCondition) -> bool {
        let Some(value) = value else { return false };
        let breaches = value < condition.below;
        self.breached_for = if breaches { self.breached_for + condition.period } else { SimDuration::ZERO };
        breaches && self.breached_for >= condition.lasting
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::StopMetric;

    #[test]
    fn a_good_data_point_restarts_the_count_and_a_missing_one_does_not() {
        let period = SimDuration::from_secs(10);
        let condition = StopCondition { metric: StopMetric::Requests, below: 0.9, period, lasting: period * 2 };
        let mut alarm = Alarm::default();
        let fired = [Some(0.5), Some(0.9), Some(0.5), None, Some(0.5)].map(|value| alarm.fires(value, condition));
        assert_eq!(fired, [false, false, false, false, true]);
    }
}
