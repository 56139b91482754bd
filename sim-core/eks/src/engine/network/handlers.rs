//! Event handlers for the network: partitions, VPC changes, the private endpoint, pod addresses, DNS and zonal shifts.

pub(crate) mod coredns;
mod endpoint_access;
mod nat_gateway;
mod partitions;
mod paths;
mod private_endpoint;
mod reachability;
mod subnet_disruption;
mod vpc_changes;
mod vpc_cni;
mod zonal_shift;

use crate::model::Model;
use sim_kernel::SimTime;

/// Rounds `now` down to the start of its metrics window. A sample is taken at the first event in the window, whose time
/// depends on which events the simulator skips for speed. Rounding keeps the results independent of that.
fn start_of_metrics_window(model: &Model, now: SimTime) -> SimTime {
    let window = model.window().as_nanos();
    SimTime::from_nanos(now.as_nanos() / window * window)
}
