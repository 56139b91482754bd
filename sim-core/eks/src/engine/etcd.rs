//! etcd

pub(crate) mod batching;
pub(crate) mod consensus;
pub(crate) mod cpu;
pub(crate) mod disk;
pub(crate) mod environment;
pub(crate) mod handlers;
pub(crate) mod journal;
pub(crate) mod raft;
pub(crate) mod revisions;
pub(crate) mod state;
pub(crate) mod storage;
pub(crate) mod volume;
