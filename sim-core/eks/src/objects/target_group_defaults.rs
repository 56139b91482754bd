//! Defaults for a load balancer's target group that depend on the group's other settings.

use sim_kernel::{Distribution, SimDuration};

/// Returns the distribution of the delay from a target's registration to its first health check, in seconds. The
/// parameter `alb.registration_time` gives this delay for the default health check interval, and this function gives it
/// for any `interval`.
pub(crate) fn first_health_check_delay(interval: SimDuration) -> Distribution {
    let interval = interval.as_secs_f64();
    Distribution::uniform((interval / 2.0).min(1.0), interval)
}

/// Returns the distribution of the time that an unhealthy target takes to pass `healthy_threshold` checks, in seconds.
pub(crate) fn recovery_delay(interval: SimDuration, healthy_threshold: u32) -> Distribution {
    let interval = interval.as_secs_f64();
    let longest = interval * f64::from(healthy_threshold.max(1));
    Distribution::uniform(longest - interval, longest)
}
