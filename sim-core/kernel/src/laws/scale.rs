//! Scaling of a distribution by a constant factor.

use super::{Form, Law, lognormal_form};

impl Law {
    /// Returns this distribution with all values multiplied by `factor`. Returns `None` if the factor is not positive
    /// and finite, or if a scaled parameter is out of range.
    #[must_use]
    pub fn scaled(&self, factor: f64) -> Option<Law> {
        if !(factor.is_finite() && factor > 0.0) {
            return None;
        }
        let form = match &self.0 {
            Form::Constant(value) => Form::Constant(value * factor),
            Form::Uniform { low, high } => Form::Uniform { low: low * factor, high: high * factor },
            Form::Exponential { mean } => Form::Exponential { mean: mean * factor },
            Form::Normal { mean, sd } => Form::Normal { mean: mean * factor, sd: sd * factor },
            Form::LogNormal { median, p95, floor, .. } => lognormal_form(median * factor, p95 * factor, floor * factor),
            Form::Weibull { scale, shape } => Form::Weibull { scale: scale * factor, shape: *shape },
            Form::Gamma { shape, scale } => Form::Gamma { shape: *shape, scale: scale * factor },
            Form::Triangular { low, mode, high } => {
                Form::Triangular { low: low * factor, mode: mode * factor, high: high * factor }
            }
            Form::Empirical(points) => {
                Form::Empirical(points.iter().map(|(value, cumulative)| (value * factor, *cumulative)).collect())
            }
            Form::Mixture(parts) => {
                let scaled = parts.iter().map(|(weight, part)| Some((*weight, part.scaled(factor)?)));
                Form::Mixture(scaled.collect::<Option<_>>()?)
            }
        };
        Law::checked(form).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scaling_multiplies_the_mean_and_the_quantiles() {
        let distributions = [
            Law::constant(2.0),
            Law::uniform(1.0, 3.0),
            Law::exponential(2.0),
            Law::normal(5.0, 1.0),
            Law::lognormal_from(2.0, 8.0, 1.0),
            Law::weibull(2.0, 1.5),
            Law::gamma(2.0, 1.5),
            Law::triangular(1.0, 2.0, 4.0),
            Law::try_empirical(vec![(1.0, 0.0), (2.0, 0.5), (6.0, 1.0)]).unwrap(),
            Law::mixture(vec![(0.5, Law::constant(1.0)), (0.5, Law::uniform(2.0, 3.0))]),
        ];
        for distribution in distributions {
            let scaled = distribution.scaled(3.0).unwrap();
            assert!((scaled.mean() / distribution.mean() - 3.0).abs() < 1e-6, "{distribution:?}");
            assert!((scaled.quantile(0.9) / distribution.quantile(0.9) - 3.0).abs() < 1e-6, "{distribution:?}");
            assert_eq!(distribution.scaled(f64::INFINITY), None);
        }
    }
}
