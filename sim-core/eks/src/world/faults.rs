//! The steps of the plan that have struck, and what they hold.

use crate::cause::Cause;
use crate::event::Part;
use crate::ids::{DeploymentId, NodeId};
use crate::plan::{Disturbance, Plan};
use sim_kernel::SimTime;
use std::collections::BTreeSet;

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
    /// The disturbances that last.
    pub disturbances: Vec<Lasting>,
    /// The nodes whose bootstrap has failed for good.
    pub unborn: BTreeSet<NodeId>,
    /// From when on the new pods of a workload have which priority, in the order of time.
    pub priorities: Vec<(SimTime, DeploymentId, i32)>,
    /// When the first fault struck.
    pub first: Option<SimTime>,
    /// The first fact of the latest fault, change or surge of traffic.
    pub latest: Cause,
}

/// A disturbance that has begun and not ended.
#[derive(Clone)]
pub(crate) struct Lasting {
    pub step: u32,
    pub what: Disturbance,
    pub since: SimTime,
    /// The fact of its beginning.
    pub cause: Cause,
    /// The nodes whose kubelets it holds down, each in one life of its instance.
    pub nodes: Vec<(NodeId, u32)>,
    /// The pods that it keeps crashing, by their entities.
    pub pods: BTreeSet<u64>,
}

impl Faults {
    /// The first lasting disturbance that is one of these.
    pub fn lasting(&self, any_of: &[Disturbance]) -> Option<&Lasting> {
        self.disturbances.iter().find(|lasting| any_of.contains(&lasting.what))
    }

    /// None yet.
    pub fn new(plan: &Plan) -> Self {
        Faults {
            struck: vec![None; plan.steps.len()],
            open: Vec::new(),
            held_down: Vec::new(),
            stories: vec![None; plan.cluster.zones.len()],
            disturbances: Vec::new(),
            unborn: BTreeSet::new(),
            priorities: Vec::new(),
            first: None,
            latest: None,
        }
    }
}
