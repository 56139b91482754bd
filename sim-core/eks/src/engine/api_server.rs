//! api_server

pub(crate) mod authentication;
pub(crate) mod cores;
pub(crate) mod fast_path;
pub(crate) mod fleet;
pub(crate) mod flow_control;
pub(crate) mod handlers;
pub(crate) mod load_balancer;
pub(crate) mod memory;
pub(crate) mod requests;
pub(crate) mod scaling;
pub(crate) mod server;
pub(crate) mod state;
pub(crate) mod watch_cache;
pub(crate) mod watchers;
pub(crate) mod webhooks;
