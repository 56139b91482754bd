//! The event handlers for API requests on the plain and fast paths, and for the lifecycle of API servers.

pub(crate) mod admission;
pub(crate) mod authentication;
pub(crate) mod inline_requests;
pub(crate) mod lease_requests;
pub(crate) mod lifecycle;
pub(crate) mod load_balancer;
pub(crate) mod request;
pub(crate) mod resampling;
pub(crate) mod scaling;
pub(crate) mod serving;
pub(crate) mod steady_state;
pub(crate) mod upgrade;
