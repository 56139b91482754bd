//! The streams of `kubectl exec`, which an API server proxies over its network interface to the kubelet.
//!
//! The client notices a disconnection immediately only if the API server's process exits. Other failures are detected
//! through the client's periodic pings: if the network path is dead, an unanswered ping causes a TCP timeout. The pings
//! also keep the load balancer from dropping the connection as idle.

use crate::cause::Cause;
use crate::engine::network::api_endpoint_dns::Address;
use crate::engine::network::zones::Origin;
use crate::ids::{ApiServerId, NodeId};
use crate::measures::build_metric;
use crate::model::Model;
use crate::plan::ExternalClient;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Metric;

/// A `kubectl exec` stream.
#[derive(Clone, Copy, Debug)]
pub struct Stream {
    /// The location of the client.
    pub origin: Origin,
    /// The endpoint address that the stream goes through.
    pub through: Address,
    /// The API server that proxies the stream, and the generation of its process when the stream was opened.
    pub server: (ApiServerId, u32),
    /// The node of the target pod, and the generation of the node's instance when the stream was opened.
    pub node: (NodeId, u32),
    /// The time and cause of a failure that makes the stream's network path drop all packets.
    pub silent: Option<(SimTime, Cause)>,
    is_open: bool,
    generation: u32,
}

/// The table of all `kubectl exec` streams of a run. The entry of a closed stream is reused.
#[derive(Clone, Debug, Default)]
pub struct Streams {
    table: Vec<Stream>,
    /// The number of commands that failed to open a stream.
    pub failed: u64,
    /// The number of streams that were disconnected.
    pub broken: u64,
    /// The number of streams that their users closed.
    pub ended: u64,
    /// The longest time that a stream hung before it was disconnected.
    pub longest_hang: SimDuration,
}

impl Streams {
    /// Opens a stream. Returns its index in the table, and a generation that distinguishes it from earlier streams at
    /// that index.
    pub fn open(
        &mut self,
        origin: Origin,
        address: Address,
        server: (ApiServerId, u32),
        node: (NodeId, u32),
    ) -> (u32, u32) {
        let stream = Stream { origin, through: address, server, node, silent: None, is_open: true, generation: 0 };
        if let Some(slot) = self.table.iter().position(|stream| !stream.is_open) {
            let generation = self.table[slot].generation + 1;
            self.table[slot] = Stream { generation, ..stream };
            return (slot as u32, generation);
        }
        self.table.push(stream);
        (self.table.len() as u32 - 1, 0)
    }

    /// Returns the stream at index `slot`, if the stream is open and has the given generation.
    pub fn at(&self, slot: u32, generation: u32) -> Option<&Stream> {
        self.table.get(slot as usize).filter(|stream| stream.is_open && stream.generation == generation)
    }

    /// Returns the table index and the generation of each open stream.
    pub fn open_ones(&self) -> Vec<(u32, u32)> {
        let numbered = (0u32..).zip(&self.table);
        numbered.filter(|(_, stream)| stream.is_open).map(|(slot, stream)| (slot, stream.generation)).collect()
    }

    /// Marks a stream as hung. `failure` is the start time and cause of the hang. `None` marks the stream as working
    /// again.
    pub fn set_silent(&mut self, slot: u32, failure: Option<(SimTime, Cause)>) {
        self.table[slot as usize].silent = failure;
    }

    /// Closes a stream. `is_broken` is true for a disconnection, and false if its user closed it.
    pub fn close(&mut self, slot: u32, now: SimTime, is_broken: bool) {
        let stream = &mut self.table[slot as usize];
        stream.is_open = false;
        let hung = stream.silent.map_or(SimDuration::ZERO, |(since, _)| now.saturating_since(since));
        self.longest_hang = self.longest_hang.max(hung);
        if is_broken {
            self.broken += 1;
        } else {
            self.ended += 1;
        }
    }

    /// Returns the metrics of `kubectl exec`. The metrics have no value if no client runs that command.
    pub(crate) fn metrics(&self, model: &Model) -> [Metric; 3] {
        let has_exec_client = model.clients.iter().any(|client| client.class == ExternalClient::Exec);
        let if_used = |value: f64| has_exec_client.then_some(value);
        [
            build_metric("exec.failed", if_used(self.failed as f64)),
            build_metric("exec.broken", if_used(self.broken as f64)),
            build_metric("exec.hang.longest", if_used(self.longest_hang.as_secs_f64())),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::network::vpc::SiteId;
    use crate::engine::network::zones::NetworkLocation;
    use crate::plan::ZoneId;

    #[test]
    fn closed_stream_is_not_found_after_its_table_entry_is_reused() {
        let origin = Origin::new(NetworkLocation::Internet(0), SiteId(1));
        let mut streams = Streams::default();
        let mut open = || {
            let address = Address::balancer(ZoneId(0));
            streams.open(origin, address, (ApiServerId(0), 0), (NodeId(0), 0))
        };
        let (first, second) = (open(), open());
        assert_ne!(first.0, second.0);
        streams.close(first.0, SimTime::ZERO, true);
        let third = streams.open(origin, Address::balancer(ZoneId(0)), (ApiServerId(0), 0), (NodeId(0), 0));
        assert_eq!(third.0, first.0);
        assert!(streams.at(first.0, first.1).is_none() && streams.at(third.0, third.1).is_some());
        assert_eq!(streams.broken, 1);
    }
}
