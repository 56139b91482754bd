//! What is kept of the ways to the API endpoint while a run goes on.

use crate::plan::{Plan, ZoneId};
use crate::record::{NetworkMoment, WayRecord};
use sim_kernel::SimTime;

/// The ways of all sites over time.
#[derive(Clone, Debug)]
pub struct WayProbe {
    pub(crate) off: bool,
    /// Whether whole moments are kept: of one replication only.
    pub(crate) full: bool,
    pub(crate) sites: Vec<SiteWay>,
    /// Sites whose way was closed when that were most.
    pub(crate) worst: usize,
    pub(crate) moments: Vec<NetworkMoment>,
    /// The way of each kind of client when the run begins.
    pub(crate) first: Vec<WayRecord>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SiteWay {
    /// When it was closed, and when it was open again.
    pub(crate) closed: Vec<(SimTime, Option<SimTime>)>,
    pub(crate) why: String,
    /// The zone of the failed NAT gateway that closed it the last time, if one did.
    pub(crate) nat_gateway: Option<ZoneId>,
}

impl SiteWay {
    /// Most closures of one site that are kept.
    pub(crate) const MOST: usize = 20;

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.last().is_some_and(|(_, open)| open.is_none())
    }
}

impl WayProbe {
    /// A probe that has not looked yet.
    pub fn new(plan: &Plan) -> Self {
        WayProbe {
            off: plan.modes.probes_off,
            full: false,
            sites: Vec::new(),
            worst: 0,
            moments: Vec::new(),
            first: Vec::new(),
        }
    }
}
