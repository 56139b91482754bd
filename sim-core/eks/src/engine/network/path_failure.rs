//! What is dead or cut on a way through the network.

use super::zones::Leg;
use crate::ids::ApiServerId;
use crate::plan::ZoneId;

/// What lets nothing through on a way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Breach {
    /// The network of the client's own host.
    Host,
    /// A NAT gateway.
    Nat(u8),
    /// A zone without power.
    Zone(ZoneId),
    /// An interface of EKS.
    Interface(usize),
    /// The machine of an API server.
    Server(ApiServerId),
    /// A leg that is cut.
    Cut(Leg),
}
