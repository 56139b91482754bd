//! The memory of an API server: a base amount, the watch cache, and the buffers of LISTs in progress.

use crate::engine::cluster::ClusterState;
use crate::model::Model;
use crate::parameters::{ApiServerParameters, Parameters};

pub(super) const BYTES_PER_GIB: f64 = 1_073_741_824.0;

/// The memory of one API server, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Memory {
    capacity_bytes: u64,
    base_bytes: u64,
    request_bytes: u64,
    /// The peak number of bytes used by the watch cache and requests since the last measurement.
    peak_bytes: u64,
}

impl Memory {
    /// Creates the memory of an idle API server.
    pub fn new(parameters: &ApiServerParameters) -> Self {
        let bytes = |gib: f64| (gib * BYTES_PER_GIB) as u64;
        let base = bytes(parameters.base_memory_gib);
        Memory { capacity_bytes: bytes(parameters.memory_gib), base_bytes: base, request_bytes: 0, peak_bytes: 0 }
    }

    /// Allocates `bytes` for a request. `cache_bytes` is the current size of the watch cache. Returns false if the API
    /// server's total memory usage then exceeds its capacity.
    pub fn allocate(&mut self, bytes: u64, cache_bytes: u64) -> bool {
        self.request_bytes += bytes;
        let used = cache_bytes + self.request_bytes;
        self.peak_bytes = self.peak_bytes.max(used);
        self.base_bytes + used <= self.capacity_bytes
    }

    /// Frees the memory of a request.
    pub fn free(&mut self, bytes: u64) {
        self.request_bytes -= bytes;
    }

    /// Frees the memory of all requests, as when the process exits.
    pub fn free_all(&mut self) {
        self.request_bytes = 0;
    }

    /// Returns the peak memory utilization since the last call, and resets the peak. The utilization is the memory of
    /// the requests and the watch cache, divided by the memory that remains after the server's fixed base usage.
    /// `cache_bytes` is the current size of the watch cache in bytes.
    pub fn take_peak_utilization(&mut self, cache_bytes: u64) -> f64 {
        let used = cache_bytes + self.request_bytes;
        let peak = std::mem::replace(&mut self.peak_bytes, used).max(used);
        peak as f64 / self.capacity_bytes.saturating_sub(self.base_bytes).max(1) as f64
    }
}

/// Returns the memory that an API server's watch cache uses, in bytes.
pub(crate) fn watch_cache_memory(model: &Model, cluster: &ClusterState) -> u64 {
    let simulated = cached_object_bytes(&model.parameters, cluster) as f64;
    (simulated * model.parameters.api_server.cache_memory_factor) as u64 + model.objects.api_load.other_memory_bytes
}

/// Returns the total size of the objects in a watch cache, in bytes.
fn cached_object_bytes(parameters: &Parameters, cluster: &ClusterState) -> u64 {
    let (bytes, nodes) = (&parameters.object_bytes, u64::from(cluster.node_count()));
    cluster.pod_objects() * bytes.pod + nodes * (bytes.node + bytes.lease)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    #[test]
    fn lists_and_watch_cache_share_the_memory_above_the_base() {
        let mut parameters = Parameters::default().api_server;
        (parameters.memory_gib, parameters.base_memory_gib) = (4.0, 1.0);
        let (mut memory, gib) = (Memory::new(&parameters), 1 << 30);
        assert!(memory.allocate(gib, gib) && memory.allocate(gib, gib) && !memory.allocate(1, gib));
        memory.free(gib);
        assert!(memory.allocate(gib - 1, gib));
        assert!(memory.take_peak_utilization(gib) > 1.0, "the peak demand exceeded the capacity");
        memory.free(gib);
        assert_eq!(memory.take_peak_utilization(gib), 1.0, "the usage at the start of the window");
        assert_eq!(
            memory.take_peak_utilization(gib),
            2.0 / 3.0,
            "the cache and one LIST use 2 of the 3 GiB above the base"
        );
        memory.free_all();
        assert!(memory.allocate(2 * gib, gib));
    }
}
