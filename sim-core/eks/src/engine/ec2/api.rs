//! EC2 API throttling for the VPC CNI's calls. Each action has one rate limit for the whole account.

use sim_kernel::SimTime;
use sim_kernel::stations::TokenBucket;

/// An EC2 API action. Each has its own token bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ec2Action {
    /// Assigns more IP addresses or prefixes to a network interface.
    AssignAddresses,
    /// Creates a network interface.
    CreateInterface,
}

/// The EC2 API rate limits of an account.
#[derive(Clone, Debug)]
pub struct Ec2Api {
    assign_addresses_bucket: TokenBucket,
    create_interface_bucket: TokenBucket,
    throttled: u64,
}

impl Ec2Api {
    /// Creates full token buckets that refill at `rate` calls per second and hold `burst` calls.
    pub fn new(rate: f64, burst: u64) -> Self {
        let bucket = TokenBucket::per_second(rate, burst);
        Ec2Api { assign_addresses_bucket: bucket, create_interface_bucket: bucket, throttled: 0 }
    }

    /// Takes a token for one call of `action`. Returns `false` if the call is throttled.
    pub fn call(&mut self, now: SimTime, action: Ec2Action) -> bool {
        let bucket = match action {
            Ec2Action::AssignAddresses => &mut self.assign_addresses_bucket,
            Ec2Action::CreateInterface => &mut self.create_interface_bucket,
        };
        let admitted = bucket.take(now).is_ok();
        if !admitted {
            self.throttled += 1;
        }
        admitted
    }

    /// Returns the number of throttled calls.
    pub(crate) fn throttled(&self) -> u64 {
        self.throttled
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    #[test]
    fn each_action_has_its_own_token_bucket() {
        let mut api = Ec2Api::new(20.0, 100);
        let calls = |api: &mut Ec2Api, now, action| (0..200).filter(|_| api.call(now, action)).count();
        assert_eq!(calls(&mut api, SimTime::ZERO, Ec2Action::AssignAddresses), 100);
        assert_eq!(calls(&mut api, SimTime::ZERO, Ec2Action::CreateInterface), 100);
        let later = SimTime::ZERO + SimDuration::from_secs(2);
        assert_eq!((calls(&mut api, later, Ec2Action::AssignAddresses), api.throttled()), (40, 360));
    }
}
