//! Defaults for a load balancer's target group that depend on the group's other settings.

use sim_kernel::{Distribution, SimDuration};

/// Returns the distribution of the delay from a target's registration to its first health check, in seconds. The
/// parameter `alb.registration_time` gives this delay for the default health check interval, and this function gives it
/// for any `interval`.
pub(crate) fn first_health_check_delay(interval: SimDuration) -> Distribution {
    let interval = interval.as_secs_f64();
    Distribution::uniform((interval / 2.0).min(1.0), interval)
}
