//! Event handlers for the network: partitions, VPC changes, the private endpoint, pod addresses, DNS and zonal shifts.

pub(crate) mod coredns;
pub(crate) mod endpoint_access;
pub(crate) mod nat_gateway;
pub(crate) mod paths;
pub(crate) mod private_endpoint;
pub(crate) mod reachability;
pub(crate) mod vpc_changes;
pub(crate) mod vpc_cni;
pub(crate) mod zonal_shift;
pub(crate) mod zone_faults;
