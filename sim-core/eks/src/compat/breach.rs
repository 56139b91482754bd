//! A type for failures on a network path, kept for backward compatibility. The engine uses a separate type with more
//! variants.

use crate::engine::network::zones::Leg;
use crate::ids::ApiServerId;
use crate::plan::ZoneId;

/// The part of a network path that drops all traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Breach {
    /// The network of the client's own host.
    Host,
    /// A NAT gateway.
    Nat(u8),
    /// A zone without power.
    Zone(ZoneId),
    /// An EKS network interface.
    Interface(usize),
    /// The instance of an API server.
    Server(ApiServerId),
    /// A segment of the path that crosses a network partition.
    Cut(Leg),
}
