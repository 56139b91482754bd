//! traffic

pub(crate) mod dns_lookups;
pub(crate) mod handlers;
pub(crate) mod proxies;
pub(crate) mod state;
