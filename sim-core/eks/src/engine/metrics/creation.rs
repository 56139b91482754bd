//! What is kept of the creation of a cluster while it goes on.

use crate::ids::NodeId;
use crate::record::Listing;
use sim_kernel::SimTime;

/// What is kept of a creation while it goes on.
#[derive(Clone, Debug, Default)]
pub struct CreationProbe {
    /// When each Node was registered.
    pub joined: Vec<(NodeId, SimTime)>,
    /// When eksctl ended, and what stood then.
    pub at_end: Option<(SimTime, Listing)>,
}
