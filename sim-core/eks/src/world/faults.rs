//! The steps of the plan that have struck, and what they hold.

use crate::cause::Cause;
use crate::event::Part;
use crate::plan::Plan;
use sim_kernel::SimTime;

/// What faults have struck.
#[derive(Clone)]
pub(crate) struct Faults {
    /// The part of the control plane that each step of the plan struck.
    pub struck: Vec<Option<Part>>,
    /// The faults of the plan that last, and their ends.
    pub open: Vec<(SimTime, u32)>,
    /// The parts that steps of the plan hold down, whether they have power or not, and which step it is.
    pub held_down: Vec<(Part, u32)>,
    /// By zone: the latest turn of what happened to it, to be named as a cause.
    pub stories: Vec<Cause>,
    /// When the first fault struck.
    pub first: Option<SimTime>,
    /// The first fact of the latest fault, change or surge of traffic.
    pub latest: Cause,
}

impl Faults {
    /// None yet.
    pub fn new(plan: &Plan) -> Self {
        Faults {
            struck: vec![None; plan.steps.len()],
            open: Vec::new(),
            held_down: Vec::new(),
            stories: vec![None; plan.cluster.zones.len()],
            first: None,
            latest: None,
        }
    }
}
