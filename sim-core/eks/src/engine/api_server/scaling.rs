//! Automatic scaling of a standard (not provisioned) EKS control plane. The load is evaluated periodically. A few
//! consecutive high readings cause a scale-up, and many consecutive low readings cause a scale-down.

use super::fleet::ApiServerSpec;
use crate::parameters::ScalingParameters;

/// The scaling state of a standard control plane: the number of consecutive evaluations with high and with low load.
#[derive(Clone, Copy, Debug, Default)]
pub struct ScalingState {
    high_load_streak: u64,
    low_load_streak: u64,
}

impl ScalingState {
    /// Evaluates the load, and returns the new size of the control plane if the size must change.
    ///
    /// A size is given as the number of scale-ups above the smallest size. `current_size` is the size of the control
    /// plane, and `required_size` is the minimum size for the cluster's node count. `utilization` is the higher of the
    /// CPU utilization and the utilization of the API Priority and Fairness seats.
    pub fn evaluate(
        &mut self,
        utilization: f64,
        required_size: u8,
        current_size: u8,
        parameters: &ScalingParameters,
    ) -> Option<u8> {
        self.high_load_streak = if utilization >= parameters.high { self.high_load_streak + 1 } else { 0 };
        self.low_load_streak = if utilization <= parameters.low { self.low_load_streak + 1 } else { 0 };
        let desired = if required_size > current_size {
            required_size
        } else if self.high_load_streak >= parameters.looks_high {
            (current_size + 1).min(ApiServerSpec::STEPS)
        } else if self.low_load_streak >= parameters.looks_low && required_size < current_size {
            current_size - 1
        } else {
            current_size
        };
        if desired == current_size {
            return None;
        }
        *self = ScalingState::default();
        Some(desired)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    #[test]
    fn control_plane_scales_up_after_three_high_evaluations_and_down_after_thirty_low_ones() {
        let parameters = Parameters::default().scaling;
        let mut scaling = ScalingState::default();
        let results = [0.9, 0.9, 0.5, 0.9, 0.9].map(|utilization| scaling.evaluate(utilization, 0, 0, &parameters));
        assert_eq!(results, [None; 5], "not in a row");
        assert_eq!(scaling.evaluate(0.9, 0, 0, &parameters), Some(1));
        assert!((0..29).all(|_| scaling.evaluate(0.1, 0, 1, &parameters).is_none()));
        assert_eq!(scaling.evaluate(0.1, 0, 1, &parameters), Some(0));
        assert!(
            (0..40).all(|_| scaling.evaluate(0.1, 1, 1, &parameters).is_none()),
            "the node count requires this size"
        );
        assert_eq!(scaling.evaluate(0.1, 2, 1, &parameters), Some(2));
    }
}
