//! Distribution-free confidence intervals for proportions and quantiles of simulation runs.

/// Returns the probability of at most `x` successes in `n` trials with success probability `p`.
///
/// Each term of the binomial sum is computed as a multiple of the largest term. This prevents floating-point underflow,
/// except in terms that are too small to matter.
pub(crate) fn cdf(x: i64, n: u32, p: f64) -> f64 {
    let trials = i64::from(n);
    match () {
        () if x < 0 => return 0.0,
        () if x >= trials || p <= 0.0 => return 1.0,
        () if p >= 1.0 => return 0.0,
        () => {}
    }
    let odds = p / (1.0 - p);
    let mode = ((f64::from(n) + 1.0) * p) as i64;
    let (mut lower_tail, mut upper_tail) = (0.0, 0.0);
    let mut add = |k: i64, term: f64| if k <= x { lower_tail += term } else { upper_tail += term };
    add(mode, 1.0);
    let mut term = 1.0;
    for k in (1..=mode).rev() {
        term *= k as f64 / ((trials - k + 1) as f64 * odds);
        add(k - 1, term);
    }
    term = 1.0;
    for k in mode..trials {
        term *= (trials - k) as f64 * odds / (k + 1) as f64;
        add(k + 1, term);
    }
    lower_tail / (lower_tail + upper_tail)
}

/// Returns the 95 % confidence interval of a proportion with `x` successes in `n` runs (Clopper and Pearson 1934).
pub fn share(x: u32, n: u32) -> [f64; 2] {
    proportion_confidence_interval(x, n, 0.05)
}

/// Returns the Clopper-Pearson interval at significance level `alpha`.
pub(crate) fn proportion_confidence_interval(x: u32, n: u32, alpha: f64) -> [f64; 2] {
    let successes = i64::from(x);
    let low = bisect(|p| 1.0 - cdf(successes - 1, n, p) < alpha / 2.0);
    let high = bisect(|p| cdf(successes, n, p) > alpha / 2.0);
    [if x == 0 { 0.0 } else { low }, if x >= n { 1.0 } else { high }]
}

/// Returns the largest value between 0 and 1 for which `predicate` is true. `predicate` must be true below some value
/// and false above it.
fn bisect(predicate: impl Fn(f64) -> bool) -> f64 {
    let (mut low, mut high) = (0.0, 1.0);
    for _ in 0..52 {
        let middle = (low + high) / 2.0;
        if predicate(middle) { low = middle } else { high = middle }
    }
    low
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proportion_intervals_match_published_values() {
        for (x, n, expected) in [
            (0, 18, [0.0, 0.185_302]),
            (1, 18, [0.001_406, 0.272_944]),
            (199, 200, [0.972_458, 0.999_873]),
            (4, 4, [0.397_635, 1.0]),
        ] {
            let found = share(x, n);
            assert!(
                found.iter().zip(expected).all(|(found, expected)| (found - expected).abs() < 1e-6),
                "{x} {n}: {found:?}"
            );
        }
    }

    #[test]
    fn cdf_is_stable_for_many_trials() {
        assert!((cdf(50_000, 100_000, 0.5) - 0.501_261_6).abs() < 1e-6);
        assert_eq!((cdf(-1, 3, 0.5), cdf(3, 3, 0.5), cdf(1, 3, 0.0), cdf(1, 3, 1.0)), (0.0, 1.0, 1.0, 0.0));
    }
}
