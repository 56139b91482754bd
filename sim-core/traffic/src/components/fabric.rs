//! The cluster's network: the links between zones, and the zone and reachability of each node.

use sim_kernel::SimDuration;

use super::network_acls::NetworkAcls;
use crate::change::Node;
use crate::ids::{NodeId, ZoneId, ZoneSet};
use crate::layout::{Layout, Network};
use crate::outcomes::Cause;

/// The number of locations that a link can connect: up to 15 zones, plus the network outside the VPC.
const LOCATION_COUNT: usize = 16;

/// The latency and packet loss of a network path.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct NetworkPath {
    pub round_trip: SimDuration,
    /// The fraction of round trips that lose a packet.
    pub loss: f64,
}

impl NetworkPath {
    #[inline(always)]
    pub fn followed_by(self, next: NetworkPath) -> NetworkPath {
        NetworkPath {
            round_trip: self.round_trip + next.round_trip,
            loss: self.loss + next.loss - self.loss * next.loss,
        }
    }
}

#[derive(Clone, Debug)]
pub struct NetworkFabric {
    /// The zones that are up.
    pub available_zones: ZoneSet,
    /// The longest round-trip time when no network fault is active. A slower path counts as unhealthy.
    pub max_healthy_round_trip: SimDuration,
    pub(crate) acls: NetworkAcls,
    links: Box<[NetworkPath; LOCATION_COUNT * LOCATION_COUNT]>,
    nodes: Vec<Option<Node>>,
}

impl NetworkFabric {
    pub fn new(layout: &Layout) -> Self {
        let links = Box::new(std::array::from_fn(|index| {
            let (from, to) = (ZoneId((index / LOCATION_COUNT) as u8), ZoneId((index % LOCATION_COUNT) as u8));
            NetworkPath { round_trip: healthy_round_trip(&layout.network, from, to), loss: 0.0 }
        }));
        let max_healthy_round_trip = layout.network.round_trip_outside.max(layout.network.round_trip_across_zones);
        Self {
            available_zones: (0..layout.zones).map(ZoneId).collect(),
            max_healthy_round_trip,
            acls: NetworkAcls::default(),
            links,
            nodes: Vec::new(),
        }
    }

    /// Returns the network path between two zones, or the reason why `to` is unreachable.
    #[inline(always)]
    pub fn path(&self, from: ZoneId, to: ZoneId) -> Result<NetworkPath, Cause> {
        if !self.available_zones.contains(to) {
            return Err(Cause::ZoneDark);
        }
        let path = self.links[from.index() * LOCATION_COUNT + to.index()];
        if path.loss >= 1.0 { Err(Cause::Network) } else { Ok(path) }
    }

    /// Returns the round-trip time to a zone if the path is healthy.
    #[inline(always)]
    pub fn round_trip_if_healthy(&self, from: ZoneId, to: ZoneId) -> Option<SimDuration> {
        self.path_round_trip_if_healthy(self.links[from.index() * LOCATION_COUNT + to.index()])
            .filter(|_| self.available_zones.contains(to))
    }

    /// Returns a path's round-trip time, unless the path loses packets or is unusually slow.
    #[inline(always)]
    pub fn path_round_trip_if_healthy(&self, path: NetworkPath) -> Option<SimDuration> {
        (path.loss <= 0.0 && path.round_trip <= self.max_healthy_round_trip).then_some(path.round_trip)
    }

    /// Returns the network path from outside the VPC to the load balancer node in `zone`.
    #[inline(always)]
    pub fn path_to_balancer(&self, zone: ZoneId) -> Result<NetworkPath, Cause> {
        self.path(ZoneId::OUTSIDE_VPC, zone).map_err(|_| Cause::BalancerUnreachable)
    }

    #[inline(always)]
    pub fn path_to_node(&self, from: ZoneId, node: NodeId) -> Result<NetworkPath, Cause> {
        let node = self.node(node).ok_or(Cause::NodeUnreachable)?;
        let path = self.path(from, node.zone)?;
        if node.reachable { Ok(path) } else { Err(Cause::NodeUnreachable) }
    }

    /// Returns whether a link is slow, or loses some but not all of its packets.
    pub fn has_degraded_link(&self, network: &Network) -> bool {
        self.links.iter().enumerate().any(|(index, path)| {
            let (from, to) = (ZoneId((index / LOCATION_COUNT) as u8), ZoneId((index % LOCATION_COUNT) as u8));
            path.loss < 1.0 && (path.loss > 0.0 || path.round_trip != healthy_round_trip(network, from, to))
        })
    }

    pub fn set_link(&mut self, network: &Network, (from, to): (ZoneId, ZoneId), delay: SimDuration, loss: f64) {
        let path = NetworkPath { round_trip: healthy_round_trip(network, from, to) + delay, loss };
        self.links[from.index() * LOCATION_COUNT + to.index()] = path;
        self.links[to.index() * LOCATION_COUNT + from.index()] = path;
    }

    #[inline(always)]
    pub fn node(&self, id: NodeId) -> Option<Node> {
        match self.nodes.get(id.index()) {
            Some(node) => *node,
            None => id.zone_if_external().map(|zone| Node { zone, reachable: true, watching: true, eligible: false }),
        }
    }

    /// Stores a node's state and returns the previous state.
    pub fn set_node(&mut self, id: NodeId, node: Node) -> Option<Node> {
        self.nodes.resize(self.nodes.len().max(id.index() + 1), None);
        self.nodes[id.index()].replace(node)
    }

    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, Node)> {
        (0..).zip(&self.nodes).filter_map(|(id, node)| Some((NodeId(id), (*node)?)))
    }
}

fn healthy_round_trip(network: &Network, from: ZoneId, to: ZoneId) -> SimDuration {
    if from == ZoneId::OUTSIDE_VPC || to == ZoneId::OUTSIDE_VPC {
        network.round_trip_outside
    } else if from == to {
        network.round_trip_in_zone
    } else {
        network.round_trip_across_zones
    }
}
