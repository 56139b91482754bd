//! Clients that fill etcd: a fault of a plan.

/// A client that creates large objects, of a step of the plan.
#[derive(Clone, Copy, Debug)]
pub struct Runaway {
    /// The step.
    pub step: u32,
    /// Its number among the clients outside.
    pub client: u32,
    /// Bytes of one object.
    pub bytes: u64,
    /// Objects of it that exist.
    pub objects: u64,
    /// Whether it goes on.
    pub active: bool,
}
