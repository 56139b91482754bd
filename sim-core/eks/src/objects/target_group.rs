//! Defaults of a target group that follow from its other settings.

use sim_kernel::{Law, SimDuration};

/// The time from a target's registration to its first health check: `alb.registration_time` for any check interval.
pub(crate) fn first_check_delay(interval: SimDuration) -> Law {
    let interval = interval.as_secs_f64();
    Law::uniform((interval / 2.0).min(1.0), interval)
}
