//! network

pub(crate) mod coredns;
pub(crate) mod dns;
pub(crate) mod handlers;
pub(crate) mod interfaces;
pub(crate) mod path_failure;
pub(crate) mod paths;
pub(crate) mod pod_link;
pub(crate) mod regions;
pub(crate) mod security_groups;
pub(crate) mod state;
pub(crate) mod trace;
pub(crate) mod view;
pub(crate) mod vpc;
pub(crate) mod vpc_cni;
pub(crate) mod zonal_shift;
pub(crate) mod zones;
