//! Event handlers for etcd: the request path, elections, connections, member replacement and storage.

pub(crate) mod election;
pub(crate) mod failure;
pub(crate) mod journal;
pub(crate) mod links;
pub(crate) mod load_balancer;
pub(crate) mod replacement;
pub(crate) mod request;
pub(crate) mod storage;
