//! Rate limits of image registries. Amazon ECR limits each account's API calls per second. A public registry such as
//! Docker Hub limits pulls per IP address. A pull that exceeds a limit gets a 429 response.

use sim_kernel::stations::TokenBucket;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// The rate limits of the registries.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RegistryLimits {
    /// ECR `GetAuthorizationToken` calls per second.
    pub tokens: f64,
    /// ECR `BatchGetImage` (manifest) calls per second.
    pub manifests: f64,
    /// ECR `GetDownloadUrlForLayer` calls per second.
    pub layers: f64,
    /// The number of pulls that the public registry allows each IP address in one `period`, or `None` for no limit.
    pub pulls: Option<u64>,
    /// The period of the public registry's limit.
    pub period: SimDuration,
}

/// The address that a pull from the public registry comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PullSource {
    /// A NAT gateway's address, which all nodes behind it share.
    Nat(u8),
    /// A node's own public address.
    Node(u32),
}

/// The ECR calls that a pull needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EcrCalls {
    /// Whether the node needs a new ECR authorization token.
    pub token: bool,
    /// The number of layers to download. Zero if the node only checks the digest of a cached image.
    pub layers: u64,
}

/// The rate limiters of ECR and the public registry.
#[derive(Clone, Debug)]
pub struct RegistryRateLimiters {
    auth_token_limiter: TokenBucket,
    manifest_limiter: TokenBucket,
    layer_limiter: TokenBucket,
    public_pull_limit: Option<(u64, SimDuration)>,
    limiter_by_source: BTreeMap<PullSource, TokenBucket>,
    throttled: u64,
}

impl RegistryRateLimiters {
    /// Creates the rate limiters with full token buckets. Each ECR bucket holds the tokens for one second of calls.
    pub fn new(limits: &RegistryLimits) -> Self {
        let bucket = |rate: f64| TokenBucket::per_second(rate, rate.ceil() as u64);
        RegistryRateLimiters {
            auth_token_limiter: bucket(limits.tokens),
            manifest_limiter: bucket(limits.manifests),
            layer_limiter: bucket(limits.layers),
            public_pull_limit: limits.pulls.map(|pulls| (pulls, limits.period)),
            limiter_by_source: BTreeMap::new(),
            throttled: 0,
        }
    }

    /// Applies the ECR rate limits to the API calls of one pull, and stops at the first throttled call. Returns whether
    /// all calls were admitted.
    pub fn try_admit_ecr_pull(&mut self, now: SimTime, calls: EcrCalls) -> bool {
        let has_token = !calls.token || self.auth_token_limiter.take(now).is_ok();
        let admitted = has_token
            && self.manifest_limiter.take(now).is_ok()
            && (calls.layers == 0 || self.layer_limiter.take_many(now, calls.layers).is_ok());
        if !admitted {
            self.throttled += 1;
        }
        admitted
    }

    /// Applies the public registry's rate limit to a pull that comes from the address `from`. Returns whether the pull
    /// was admitted.
    pub fn try_admit_public_pull(&mut self, now: SimTime, from: PullSource) -> bool {
        let Some((pulls, period)) = self.public_pull_limit else { return true };
        let bucket = self.limiter_by_source.entry(from).or_insert_with(|| TokenBucket::new(pulls, period, pulls));
        let admitted = bucket.take(now).is_ok();
        if !admitted {
            self.throttled += 1;
        }
        admitted
    }

    /// Returns the number of pulls that got a 429 response.
    pub fn throttled(&self) -> u64 {
        self.throttled
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits() -> RegistryLimits {
        RegistryLimits {
            tokens: 500.0,
            manifests: 2000.0,
            layers: 3000.0,
            pulls: Some(100),
            period: SimDuration::from_mins(360),
        }
    }

    #[test]
    fn nodes_behind_a_nat_gateway_share_a_hundred_pulls_in_six_hours() {
        let mut registries = RegistryRateLimiters::new(&limits());
        let pulls = |registries: &mut RegistryRateLimiters, now, from| {
            (0..300).filter(|_| registries.try_admit_public_pull(now, from)).count()
        };
        assert_eq!(pulls(&mut registries, SimTime::ZERO, PullSource::Nat(0)), 100);
        assert_eq!(pulls(&mut registries, SimTime::ZERO, PullSource::Node(7)), 100, "an address of its own");
        let later = SimTime::ZERO + SimDuration::from_mins(180);
        assert_eq!((pulls(&mut registries, later, PullSource::Nat(0)), registries.throttled()), (50, 200 + 200 + 250));
    }

    #[test]
    fn ecr_throttles_at_the_tightest_limit() {
        let mut registries = RegistryRateLimiters::new(&limits());
        let pulls = |registries: &mut RegistryRateLimiters, calls| {
            (0..5000).filter(|_| registries.try_admit_ecr_pull(SimTime::ZERO, calls)).count()
        };
        assert_eq!(pulls(&mut registries, EcrCalls { token: true, layers: 4 }), 500);
        assert_eq!(pulls(&mut registries, EcrCalls { token: false, layers: 10 }), 100, "3,000 layers in all");
    }
}
