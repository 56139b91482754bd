//! The watchers of one API server.

/// The number of clients that watch through one API server.
#[derive(Clone, Copy, Debug, Default)]
pub struct Audience {
    /// Kubelets that watch their own pods, their node, services, config maps and secrets.
    pub kubelets: u32,
    /// Workload clients that watch all pods.
    pub workloads: u32,
}
