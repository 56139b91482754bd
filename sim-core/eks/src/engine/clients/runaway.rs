//! Runaway clients: a fault that fills etcd with objects.

/// A client that keeps creating large objects, started by a step of the plan.
#[derive(Clone, Copy, Debug)]
pub struct Runaway {
    /// The index of the step.
    pub step: u32,
    /// The client's index among the external clients.
    pub client: u32,
    /// The size of one object in bytes.
    pub bytes: u64,
    /// The number of its objects that exist.
    pub objects: u64,
    /// Whether the client is still creating objects.
    pub active: bool,
}
