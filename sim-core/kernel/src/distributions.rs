//! Probability distributions ([`Distribution`]) for durations and amounts.
//!
//! A [`Distribution`] is parsed from text such as `0.3ms` or `lognormal(median 38s, p95 75s, floor 24s)`. Sampling
//! takes its random bits from a [`Draw`].
//!
//! All distributions except the gamma use inverse transform sampling, so a larger uniform random value always gives a
//! larger sample. Two runs with the same seed therefore stay correlated even if their parameters differ. Logarithms and
//! powers come from `libm`, so results are bit-identical on every platform.
//!
//! ```
//! use sim_kernel::{Distribution, RunKey, StreamId};
//!
//! let boot: Distribution = "lognormal(median 38s, p95 75s, floor 24s)".parse()?;
//! let mut draw = RunKey::new(7, 0).draw(StreamId::new("node/boot"), 3, 0);
//! assert!(boot.sample(&mut draw) >= 24.0);
//! assert_eq!(boot.still().to_string(), "38s");
//! # Ok::<(), sim_kernel::DistributionError>(())
//! ```
//!
//! `rand_distr` only checks the samplers. Paired runs need inverse transform sampling, and `libm`.

mod error;
mod scale;
mod syntax;
mod validation;

pub use error::DistributionError;

use std::sync::Arc;

use rand::Rng;

use crate::random::{Draw, standard_normal_quantile, word_to_uniform};
use crate::time::SimDuration;

/// A probability distribution over real numbers. Times are in seconds.
///
/// Parameters are validated on construction, so sampling cannot fail. Small distributions are stored inline, and
/// sampling never allocates.
#[derive(Clone, Debug, PartialEq)]
pub struct Distribution(DistributionKind);

#[derive(Clone, Debug, PartialEq)]
enum DistributionKind {
    Constant(f64),
    Uniform { low: f64, high: f64 },
    Exponential { mean: f64 },
    Normal { mean: f64, sd: f64 },
    LogNormal { median: f64, p95: f64, floor: f64, sigma: f64, table: QuantileTable },
    Weibull { scale: f64, shape: f64 },
    Gamma { shape: f64, scale: f64 },
    Triangular { low: f64, mode: f64, high: f64 },
    Empirical(Vec<(f64, f64)>),
    Mixture(Vec<(f64, Distribution)>),
}

/// The cap on sampled durations, in seconds (31.7 years), so that a heavy tail cannot overflow the clock.
const MAX_DURATION_S: f64 = 1e9;

/// The 95 % quantile of the standard normal distribution.
const STANDARD_NORMAL_P95: f64 = 1.644_853_626_951_472_2;

/// Every parameter must be finite and at most 10^9 in magnitude. The constructors panic on invalid parameters, because
/// they are meant for constants in code. Use [`str::parse`] for user input and [`Distribution::try_empirical`] for measured
/// histograms.
impl Distribution {
    /// Creates a distribution that always yields `value`.
    ///
    /// # Panics
    /// If `value` is not finite or exceeds 10^9 in magnitude.
    #[must_use]
    pub fn constant(value: f64) -> Self {
        Self::new_or_panic(DistributionKind::Constant(value))
    }

    /// Creates a uniform distribution between `low` and `high`.
    ///
    /// # Panics
    /// Unless `low <= high`.
    #[must_use]
    pub fn uniform(low: f64, high: f64) -> Self {
        Self::new_or_panic(DistributionKind::Uniform { low, high })
    }

    /// Creates an exponential distribution with the given mean.
    ///
    /// # Panics
    /// Unless `mean > 0`.
    #[must_use]
    pub fn exponential(mean: f64) -> Self {
        Self::new_or_panic(DistributionKind::Exponential { mean })
    }

    /// Creates a normal distribution. Samples can be negative; [`Distribution::duration`] clamps them to zero.
    ///
    /// # Panics
    /// Unless `sd >= 0`.
    #[must_use]
    pub fn normal(mean: f64, sd: f64) -> Self {
        Self::new_or_panic(DistributionKind::Normal { mean, sd })
    }

    /// Creates a log-normal distribution with the given median and 95 % quantile.
    ///
    /// # Panics
    /// Unless `0 < median <= p95`.
    #[must_use]
    pub fn lognormal(median: f64, p95: f64) -> Self {
        Self::lognormal_from(median, p95, 0.0)
    }

    /// Creates a log-normal distribution that raises any sample below `floor` to `floor`. The floor does not change the
    /// median or the 95 % quantile.
    ///
    /// # Panics
    /// Unless `0 <= floor <= median <= p95` and `median > 0`.
    #[must_use]
    pub fn lognormal_from(median: f64, p95: f64, floor: f64) -> Self {
        Self::new_or_panic(lognormal_kind(median, p95, floor))
    }

    /// Creates a Weibull distribution. `scale` is its 63 % quantile, and a `shape` below 1 gives a decreasing hazard
    /// rate.
    ///
    /// # Panics
    /// Unless `scale > 0` and `shape` is between 0.01 and 10^6.
    #[must_use]
    pub fn weibull(scale: f64, shape: f64) -> Self {
        Self::new_or_panic(DistributionKind::Weibull { scale, shape })
    }

    /// Creates a gamma distribution with mean `shape * scale`.
    ///
    /// # Panics
    /// Unless `scale > 0` and `shape` is between 0.01 and 10^6.
    #[must_use]
    pub fn gamma(shape: f64, scale: f64) -> Self {
        Self::new_or_panic(DistributionKind::Gamma { shape, scale })
    }

    /// Creates a triangular distribution between `low` and `high` that peaks at `mode`.
    ///
    /// # Panics
    /// Unless `low <= mode <= high`.
    #[must_use]
    pub fn triangular(low: f64, mode: f64, high: f64) -> Self {
        Self::new_or_panic(DistributionKind::Triangular { low, mode, high })
    }

    /// Creates a distribution from a cumulative histogram of (upper bucket bound, cumulative probability) points. The
    /// bounds and the probabilities must be ascending, and the last probability must be 1.
    ///
    /// Values are uniform within a bucket. The first bucket starts at 0. To start at another value, give that value as
    /// the first point, with probability 0.
    ///
    /// # Errors
    /// If the points do not form a valid distribution; see [`DistributionError`].
    pub fn try_empirical(points: Vec<(f64, f64)>) -> Result<Self, DistributionError> {
        Self::try_new(DistributionKind::Empirical(points))
    }

    /// Creates a mixture from (probability, distribution) pairs.
    ///
    /// # Panics
    /// If the probabilities do not sum to 1, or if a component is itself a mixture.
    #[must_use]
    pub fn mixture(parts: Vec<(f64, Distribution)>) -> Self {
        Self::new_or_panic(DistributionKind::Mixture(parts))
    }

    fn new_or_panic(kind: DistributionKind) -> Self {
        Self::try_new(kind).unwrap_or_else(|error| panic!("invalid distribution: {error}"))
    }

    fn try_new(kind: DistributionKind) -> Result<Self, DistributionError> {
        validation::check_parameters(&kind)?;
        Ok(Self(kind))
    }

    /// Draws one sample.
    #[inline]
    pub fn sample(&self, draw: &mut Draw) -> f64 {
        rand::distr::Distribution::sample(self, draw)
    }

    /// Draws one sample as a duration, clamped to between 0 and 10^9 s.
    #[inline]
    pub fn duration(&self, draw: &mut Draw) -> SimDuration {
        SimDuration::from_secs_f64(self.sample(draw).min(MAX_DURATION_S))
    }

    /// Returns a distribution that always yields this distribution's median. Runs without jitter (`--no-jitter`) use it.
    #[must_use]
    pub fn still(&self) -> Self {
        Self(DistributionKind::Constant(self.median()))
    }

    /// Returns the value of a constant distribution, or `None` for any other kind.
    #[must_use]
    pub fn as_constant(&self) -> Option<f64> {
        match self.0 {
            DistributionKind::Constant(value) => Some(value),
            _ => None,
        }
    }

    /// Returns the mean, which can overflow to infinity for a Weibull distribution.
    #[must_use]
    pub fn mean(&self) -> f64 {
        match &self.0 {
            DistributionKind::Constant(value) => *value,
            DistributionKind::Uniform { low, high } => low.midpoint(*high),
            DistributionKind::Exponential { mean } | DistributionKind::Normal { mean, .. } => *mean,
            DistributionKind::LogNormal { median, floor, sigma, .. } => lognormal_mean(*median, *floor, *sigma),
            DistributionKind::Weibull { scale, shape } => scale * libm::tgamma(1.0 + 1.0 / shape),
            DistributionKind::Gamma { shape, scale } => shape * scale,
            DistributionKind::Triangular { low, mode, high } => (low + mode + high) / 3.0,
            DistributionKind::Empirical(points) => {
                buckets(points).map(|bucket| bucket.probability() * bucket.low.midpoint(bucket.high)).sum()
            }
            DistributionKind::Mixture(parts) => {
                parts.iter().map(|(weight, distribution)| weight * distribution.mean()).sum()
            }
        }
    }

    /// Returns the median.
    #[must_use]
    pub fn median(&self) -> f64 {
        match &self.0 {
            // Return the stored median, because computing it from the normal quantile could add a rounding error.
            DistributionKind::LogNormal { median, .. } => *median,
            _ => self.quantile(0.5),
        }
    }

    /// Returns the `p`-quantile, for `p` in (0, 1).
    ///
    /// For gamma distributions and mixtures, the quantile is found by bisection, to the full precision of `f64`.
    #[must_use]
    pub fn quantile(&self, p: f64) -> f64 {
        match &self.0 {
            DistributionKind::Gamma { shape, scale } => scale * gamma_quantile(*shape, p),
            DistributionKind::Mixture(parts) => {
                let quantiles = || parts.iter().map(|(_, distribution)| distribution.quantile(p));
                // The quantile of a mixture is between the smallest and the largest quantile of its components.
                let (low, high) =
                    (quantiles().fold(f64::INFINITY, f64::min), quantiles().fold(f64::NEG_INFINITY, f64::max));
                bisect(low, high, |x| self.cdf(x) >= p)
            }
            kind => kind.inverse_cdf(p),
        }
    }

    /// Returns the probability that a sample is at most `x`.
    #[must_use]
    pub fn cdf(&self, x: f64) -> f64 {
        match &self.0 {
            DistributionKind::Constant(value) => one_if(x >= *value),
            DistributionKind::Uniform { low, high } if low == high => one_if(x >= *low),
            DistributionKind::Uniform { low, high } => ((x - low) / (high - low)).clamp(0.0, 1.0),
            DistributionKind::Exponential { mean } => -libm::expm1(-x.max(0.0) / mean),
            DistributionKind::Normal { mean, sd: 0.0 } => one_if(x >= *mean),
            DistributionKind::Normal { mean, sd } => normal_cdf((x - mean) / sd),
            DistributionKind::LogNormal { floor, .. } if x < *floor || x <= 0.0 => 0.0,
            DistributionKind::LogNormal { median, sigma: 0.0, .. } => one_if(x >= *median),
            DistributionKind::LogNormal { median, sigma, .. } => normal_cdf(libm::log(x / median) / sigma),
            DistributionKind::Weibull { scale, shape } => -libm::expm1(-libm::pow(x.max(0.0) / scale, *shape)),
            DistributionKind::Gamma { shape, scale } => gamma_cdf(*shape, x / scale),
            DistributionKind::Triangular { low, mode, high } => triangular_cdf(*low, *mode, *high, x),
            DistributionKind::Empirical(points) => buckets(points).map(|bucket| bucket.probability_at_most(x)).sum(),
            DistributionKind::Mixture(parts) => {
                parts.iter().map(|(weight, distribution)| weight * distribution.cdf(x)).sum()
            }
        }
    }
}

impl rand::distr::Distribution<f64> for Distribution {
    #[inline]
    fn sample<R: Rng + ?Sized>(&self, rng: &mut R) -> f64 {
        let distribution = match &self.0 {
            DistributionKind::Mixture(parts) => select_component(parts, word_to_uniform(rng.next_u64())),
            _ => self,
        };
        match &distribution.0 {
            DistributionKind::Constant(value) => *value,
            DistributionKind::Gamma { shape, scale } => scale * gamma_sample(*shape, rng),
            DistributionKind::LogNormal { table, .. } => {
                let p = word_to_uniform(rng.next_u64());
                table.interpolate(p).unwrap_or_else(|| distribution.0.inverse_cdf(p))
            }
            kind => kind.inverse_cdf(word_to_uniform(rng.next_u64())),
        }
    }
}

impl DistributionKind {
    /// Evaluates the inverse CDF. Must not be called for gamma distributions or mixtures.
    #[inline]
    fn inverse_cdf(&self, p: f64) -> f64 {
        match self {
            DistributionKind::Constant(value) => *value,
            DistributionKind::Uniform { low, high } => low + (high - low) * p,
            DistributionKind::Exponential { mean } => -mean * libm::log(1.0 - p),
            DistributionKind::Normal { mean, sd } => mean + sd * standard_normal_quantile(p),
            DistributionKind::LogNormal { median, floor, sigma, .. } => {
                (median * libm::exp(sigma * standard_normal_quantile(p))).max(*floor)
            }
            DistributionKind::Weibull { scale, shape } => scale * libm::pow(-libm::log(1.0 - p), 1.0 / shape),
            DistributionKind::Triangular { low, mode, high } => triangular_quantile(*low, *mode, *high, p),
            DistributionKind::Empirical(points) => empirical_quantile(points, p),
            DistributionKind::Gamma { .. } | DistributionKind::Mixture(_) => {
                unreachable!("gamma distributions and mixtures have no closed inverse")
            }
        }
    }
}

fn lognormal_kind(median: f64, p95: f64, floor: f64) -> DistributionKind {
    let sigma = libm::log(p95 / median) / STANDARD_NORMAL_P95;
    let quantile = |p| (median * libm::exp(sigma * standard_normal_quantile(p))).max(floor);
    DistributionKind::LogNormal { median, p95, floor, sigma, table: QuantileTable::new(quantile) }
}

/// Precomputed quantiles of a distribution, at equally spaced probabilities. Samples are interpolated linearly from
/// this table, because computing each one exactly would take a tenth of a simulation's run time. The error is at most
/// 0.1 % for typical service time distributions. Only samples in the two tails are computed exactly.
#[derive(Clone, Debug, PartialEq)]
struct QuantileTable(Arc<[f64; QuantileTable::STEP_COUNT + 1]>);

impl QuantileTable {
    const STEP_COUNT: usize = 256;
    /// The number of probability steps at each end of the table in which quantiles are computed exactly instead of
    /// interpolated.
    const TAIL_STEPS: usize = 4;

    fn new(quantile: impl Fn(f64) -> f64) -> Self {
        let probability_at = |step: usize| {
            step.clamp(Self::TAIL_STEPS, Self::STEP_COUNT - Self::TAIL_STEPS) as f64 / Self::STEP_COUNT as f64
        };
        Self(Arc::new(std::array::from_fn(|step| quantile(probability_at(step)))))
    }

    /// Returns the interpolated `p`-quantile, or `None` if `p` is within `TAIL_STEPS` steps of 0 or 1.
    #[inline]
    fn interpolate(&self, p: f64) -> Option<f64> {
        let level = p * Self::STEP_COUNT as f64;
        let step = level as usize;
        if !(Self::TAIL_STEPS..Self::STEP_COUNT - Self::TAIL_STEPS).contains(&step) {
            return None;
        }
        let (low, high) = (self.0[step], self.0[step + 1]);
        Some(low + (high - low) * (level - step as f64))
    }
}

fn lognormal_mean(median: f64, floor: f64, sigma: f64) -> f64 {
    let unclamped_mean = median * libm::exp(0.5 * sigma * sigma);
    if floor <= 0.0 {
        return unclamped_mean;
    }
    if sigma == 0.0 {
        return median.max(floor);
    }
    let floor_z = libm::log(floor / median) / sigma;
    floor * normal_cdf(floor_z) + unclamped_mean * normal_cdf(sigma - floor_z)
}

fn triangular_cdf(low: f64, mode: f64, high: f64, x: f64) -> f64 {
    if x < low {
        0.0
    } else if x >= high {
        1.0
    } else if x < mode {
        (x - low) * (x - low) / ((high - low) * (mode - low))
    } else {
        1.0 - (high - x) * (high - x) / ((high - low) * (high - mode))
    }
}

#[inline]
fn triangular_quantile(low: f64, mode: f64, high: f64, p: f64) -> f64 {
    let width = high - low;
    if p * width < mode - low {
        low + (p * width * (mode - low)).sqrt()
    } else {
        high - ((1.0 - p) * width * (high - mode)).sqrt()
    }
}

/// A histogram bucket, with the cumulative probability at each bound.
struct Bucket {
    low: f64,
    high: f64,
    cdf_low: f64,
    cdf_high: f64,
}

impl Bucket {
    fn from_points(points: &[(f64, f64)], i: usize) -> Self {
        let (low, cdf_low) = if i == 0 { (0.0, 0.0) } else { points[i - 1] };
        let (high, cdf_high) = points[i];
        Self { low, high, cdf_low, cdf_high }
    }

    fn probability(&self) -> f64 {
        self.cdf_high - self.cdf_low
    }

    fn probability_at_most(&self, x: f64) -> f64 {
        if self.probability() == 0.0 {
            return 0.0;
        }
        self.probability() * ((x - self.low) / (self.high - self.low)).clamp(0.0, 1.0)
    }
}

fn buckets(points: &[(f64, f64)]) -> impl Iterator<Item = Bucket> + '_ {
    (0..points.len()).map(|i| Bucket::from_points(points, i))
}

fn empirical_quantile(points: &[(f64, f64)], p: f64) -> f64 {
    let i = points.partition_point(|&(_, cumulative)| cumulative < p).min(points.len() - 1);
    let bucket = Bucket::from_points(points, i);
    bucket.low + (bucket.high - bucket.low) * ((p - bucket.cdf_low) / bucket.probability()).min(1.0)
}

/// Selects a component of a mixture according to the weights. `uniform` is a random value between 0 and 1.
fn select_component(parts: &[(f64, Distribution)], uniform: f64) -> &Distribution {
    let mut cumulative = 0.0;
    let part = parts.iter().find(|(weight, _)| {
        cumulative += weight;
        uniform < cumulative
    });
    // Fall back to the last component, because the weights may sum to slightly less than 1.
    &part.or(parts.last()).expect("a mixture has parts").1
}

/// Samples the gamma distribution with scale 1 by rejection sampling (Marsaglia and Tsang, ACM TOMS 26, 2000). About
/// one attempt in 20 is rejected. For a shape below 1, the result is a sample for `shape + 1`, multiplied by a uniform
/// random value to the power `1 / shape`.
fn gamma_sample<R: Rng + ?Sized>(shape: f64, rng: &mut R) -> f64 {
    if shape < 1.0 {
        let power = libm::pow(word_to_uniform(rng.next_u64()), 1.0 / shape);
        return power * gamma_sample(shape + 1.0, rng);
    }
    let d = shape - 1.0 / 3.0;
    let c = 1.0 / (9.0 * d).sqrt();
    loop {
        let x = standard_normal_quantile(word_to_uniform(rng.next_u64()));
        let root = 1.0 + c * x;
        let v = root * root * root;
        let uniform = word_to_uniform(rng.next_u64());
        if v > 0.0 && libm::log(uniform) < 0.5 * x * x + d * (1.0 - v + libm::log(v)) {
            return d * v;
        }
    }
}

/// Computes the regularized lower incomplete gamma function P(shape, x). For small `x`, the power series of P is used.
/// For large `x` that series converges slowly, so the continued fraction of 1 - P is used instead (Digital Library of
/// Mathematical Functions, chapter 8).
fn gamma_cdf(shape: f64, x: f64) -> f64 {
    if x <= 0.0 {
        return 0.0;
    }
    let prefactor = libm::exp(shape * libm::log(x) - x - libm::lgamma(shape));
    if x < shape + 1.0 {
        let mut term = 1.0 / shape;
        let mut sum = term;
        let mut n = shape;
        while term > sum * 1e-17 {
            n += 1.0;
            term *= x / n;
            sum += term;
        }
        return (prefactor * sum).min(1.0);
    }
    // Evaluates the continued fraction x + 1 - a - 1 (1 - a) / (x + 3 - a - 2 (2 - a) / ...), where a is `shape`, from
    // term `depth` back to the first.
    let depth = 200 + shape.sqrt().min(1e4) as u32 * 8;
    let fraction = (1..=depth).rev().map(f64::from).fold(0.0, |tail, k| {
        let numerator = k * (k - shape);
        numerator / (x + 2.0 * k + 1.0 - shape - tail)
    });
    (1.0 - prefactor / (x + 1.0 - shape - fraction)).clamp(0.0, 1.0)
}

fn gamma_quantile(shape: f64, p: f64) -> f64 {
    let mut high = shape.max(1.0);
    while gamma_cdf(shape, high) < p {
        high *= 2.0;
    }
    bisect(0.0, high, |x| gamma_cdf(shape, x) >= p)
}

/// Returns the smallest value in `low..=high` for which `predicate` is true. `predicate` must be false below some value
/// and true above it.
fn bisect(mut low: f64, mut high: f64, predicate: impl Fn(f64) -> bool) -> f64 {
    if predicate(low) {
        return low;
    }
    loop {
        let middle = low.midpoint(high);
        if middle <= low || middle >= high {
            return high;
        }
        if predicate(middle) {
            high = middle;
        } else {
            low = middle;
        }
    }
}

fn normal_cdf(z: f64) -> f64 {
    0.5 * libm::erfc(-z / std::f64::consts::SQRT_2)
}

fn one_if(condition: bool) -> f64 {
    if condition { 1.0 } else { 0.0 }
}
