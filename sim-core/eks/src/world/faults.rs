//! The steps of the plan that have struck, and what they hold.

use crate::cause::Cause;
use crate::event::Part;
use crate::ids::{DeploymentId, NodeId, VolumeId};
use crate::plan::{Disturbance, Plan};
use crate::stations::compute::memory::Watch;
use crate::stations::services::alarm::Alarm;
use crate::stations::services::pod::Pod;
use sim_kernel::SimTime;
use std::collections::{BTreeMap, BTreeSet};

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
    /// The nodes that steps have tainted, by step, and the fact that tells of it.
    pub taints: BTreeMap<u32, (Vec<NodeId>, Cause)>,
    /// What kubelets know of the disks that faults have filled.
    pub disks: BTreeMap<NodeId, Watch>,
    /// One for each stop condition of the plan.
    pub alarms: Vec<Alarm>,
    /// How many steps of the plan have been due.
    pub begun: usize,
    /// Whether a stop condition has called the faults off.
    pub are_stopped: bool,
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
    pub kubelets: Vec<(NodeId, u32)>,
    /// The nodes whose network, CPU, memory or disk it impairs.
    pub nodes: BTreeSet<NodeId>,
    /// The pods that it has struck, by their entities, each with the life of its containers at that time.
    pub pods: BTreeMap<u64, u32>,
    /// The volumes that it has struck.
    pub volumes: BTreeSet<VolumeId>,
}

impl Lasting {
    /// One that has struck nothing yet.
    pub fn new(since: SimTime, step: u32, what: Disturbance, cause: Cause) -> Self {
        let (kubelets, nodes, pods, volumes) = Default::default();
        Lasting { step, what, since, cause, kubelets, nodes, pods, volumes }
    }

    /// Whether it has struck a pod, its node or its volume.
    pub fn touches(&self, pod: &Pod, volume: Option<VolumeId>) -> bool {
        self.pods.contains_key(&pod.entity())
            || pod.node.is_some_and(|node| self.nodes.contains(&node))
            || volume.is_some_and(|volume| self.volumes.contains(&volume))
    }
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
            taints: BTreeMap::new(),
            disks: BTreeMap::new(),
            alarms: vec![Alarm::default(); plan.stop_conditions.len()],
            begun: 0,
            are_stopped: false,
            unborn: BTreeSet::new(),
            priorities: Vec::new(),
            first: None,
            latest: None,
        }
    }
}
