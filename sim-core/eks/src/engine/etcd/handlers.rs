//! Event handlers for etcd: the request path, elections, connections, member replacement and storage.

mod election;
mod failure;
mod journal;
mod links;
mod load_balancer;
mod replacement;
mod request;
mod storage;
