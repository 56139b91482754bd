//! The steps of a run, and the faults that are active.
//!
//! Whatever a fault affects asks here, or is recomputed from here when a fault begins or ends. So faults may overlap:
//! the end of one leaves the others in force.

use crate::cause::Cause;
use crate::engine::cluster::pod::Pod;
use crate::engine::event::steps::Part;
use crate::engine::faults::alarm::Alarm;
use crate::engine::kubelet::memory::Watch;
use crate::fault::{Effect, Fault, Step, Target, compile};
use crate::ids::{ApiServerId, MemberId, NodeId, VolumeId, WorkloadId};
use crate::model::Model;
use sim_kernel::{SimDuration, SimTime};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state of all faults and changes.
#[derive(Clone)]
pub(crate) struct Faults {
    steps: Arc<Vec<Step>>,
    /// The indices of the model's steps, in the order in which they are due.
    order: Arc<[u32]>,
    /// In the order in which they began.
    active: Vec<ActiveFault>,

    /// When the first fault struck.
    pub first: Option<SimTime>,
    /// The first fact of the latest fault, change or surge of traffic.
    pub latest: Cause,
    /// By zone: the latest turn of what happened to it, to be named as a cause.
    pub stories: Vec<Cause>,
    /// One for each stop condition of the plan.
    pub alarms: Vec<Alarm>,
    /// Whether a stop condition has called the faults off.
    pub are_stopped: bool,

    // What outlasts the step that caused it.
    /// The API servers whose instances were terminated.
    pub terminated: BTreeSet<ApiServerId>,
    /// The nodes whose bootstrap has failed for good.
    pub unborn: BTreeSet<NodeId>,
    /// What kubelets know of the disks that faults have filled.
    pub disks: BTreeMap<NodeId, Watch>,
    /// From when on the new pods of a workload have which priority, in the order of time.
    pub priorities: Vec<(SimTime, WorkloadId, i32)>,
}

/// A fault that has begun, with what was selected for it.
#[derive(Clone, Debug)]
pub(crate) struct ActiveFault {
    pub step: u32,
    pub target: Target,
    pub effect: Effect,
    pub since: SimTime,
    pub until: Option<SimTime>,
    /// The timeline event of its beginning.
    pub cause: Cause,
    /// Each with the life of its instance at the beginning.
    pub nodes: BTreeMap<NodeId, u32>,
    /// By their entities, each with the life of its containers at the beginning.
    pub pods: BTreeMap<u64, u32>,
    pub volumes: BTreeSet<VolumeId>,
    /// API servers or etcd members.
    pub parts: Vec<Part>,
}

impl ActiveFault {
    /// One for which nothing has been selected yet.
    pub fn new(step: u32, fault: &Fault, since: SimTime, until: Option<SimTime>) -> Self {
        let (target, effect) = (fault.target.clone(), fault.effect.clone());
        let (nodes, pods, volumes, parts) = Default::default();
        ActiveFault { step, target, effect, since, until, cause: None, nodes, pods, volumes, parts }
    }

    /// Whether it acts on a pod, the pod's volume, or the resources that the pod uses on its node.
    pub fn touches(&self, pod: &Pod, volume: Option<VolumeId>) -> bool {
        self.pods.contains_key(&pod.entity())
            || volume.is_some_and(|volume| self.volumes.contains(&volume))
            || pod.node.is_some_and(|node| self.impairs(node))
    }

    /// Whether it acts on the network, CPU, memory or disk of a node.
    pub fn impairs(&self, node: NodeId) -> bool {
        self.impairs_nodes() && self.nodes.contains_key(&node)
    }

    /// Whether there can be a pod that it [touches](Self::touches).
    pub fn touches_pods(&self) -> bool {
        !self.pods.is_empty() || !self.volumes.is_empty() || self.impairs_nodes()
    }

    fn impairs_nodes(&self) -> bool {
        use Effect::{Delay, FillDisk, Loss, Partition, StressNode};
        !self.nodes.is_empty()
            && matches!(self.effect, Delay(_) | Loss(_) | Partition | StressNode { .. } | FillDisk(_))
    }

    /// Whether it cuts its nodes off from the network.
    pub fn isolates_nodes(&self) -> bool {
        matches!((&self.target, &self.effect), (Target::Nodes(_), Effect::Partition))
    }

    /// The etcd members that were selected.
    pub fn members(&self) -> impl Iterator<Item = MemberId> {
        self.parts.iter().filter_map(|part| match part {
            Part::EtcdMember(member) => Some(*member),
            Part::ApiServer(_) => None,
        })
    }
}

/// The schedule.
impl Faults {
    /// The steps of a model, none of which has begun.
    pub fn new(model: &Model) -> Self {
        let steps = compile(model);
        let mut order: Vec<u32> = (0..steps.len() as u32).collect();
        order.sort_by_key(|index| steps[*index as usize].start);
        Faults {
            steps: Arc::new(steps),
            order: order.into(),
            active: Vec::new(),
            first: None,
            latest: None,
            stories: vec![None; model.cluster.zones.len()],
            alarms: vec![Alarm::default(); model.stop_conditions.len()],
            are_stopped: false,
            terminated: BTreeSet::new(),
            unborn: BTreeSet::new(),
            disks: BTreeMap::new(),
            priorities: Vec::new(),
        }
    }

    pub fn step(&self, index: u32) -> &Step {
        &self.steps[index as usize]
    }

    /// The index of the step that is due after `position` others.
    pub fn due_at_position(&self, position: u32) -> Option<u32> {
        self.order.get(position as usize).copied()
    }

    /// Adds a step that the model does not have, and returns its index.
    pub fn add_step(&mut self, step: Step) -> u32 {
        Arc::make_mut(&mut self.steps).push(step);
        self.steps.len() as u32 - 1
    }

    pub fn activate(&mut self, fault: ActiveFault) {
        self.active.push(fault);
    }

    /// Removes the fault of a step that turned out to have no effect.
    pub fn discard(&mut self, step: u32) {
        self.active.retain(|fault| fault.step != step);
    }

    /// Removes the first fault, in the order of the steps, whose time is over.
    pub fn take_expired(&mut self, now: SimTime) -> Option<ActiveFault> {
        let expired = self.active.iter().enumerate().filter(|(_, fault)| fault.until.is_some_and(|end| end <= now));
        let (position, _) = expired.min_by_key(|(_, fault)| fault.step)?;
        Some(self.active.remove(position))
    }

    /// Lets every fault expire now that can be undone. Countermeasures and the crash loops of a dump go on.
    pub fn call_off(&mut self, now: SimTime) {
        self.are_stopped = true;
        for fault in &mut self.active {
            if fault.effect.is_reversible() && self.steps.get(fault.step as usize).is_some_and(|step| step.is_fault) {
                fault.until = Some(now);
            }
        }
    }

    /// The machine of an etcd member was replaced: the faults whose effect matches no longer act on the member.
    pub fn release_member(&mut self, member: MemberId, matches: impl Fn(&Effect) -> bool) {
        for fault in self.active.iter_mut().filter(|fault| matches(&fault.effect)) {
            fault.parts.retain(|part| *part != Part::EtcdMember(member));
        }
    }
}

/// What the active faults add up to.
impl Faults {
    pub fn active(&self) -> std::slice::Iter<'_, ActiveFault> {
        self.active.iter()
    }

    /// Those on a target that needs no selection.
    pub fn on(&self, target: Target) -> impl Iterator<Item = &ActiveFault> {
        self.active.iter().filter(move |fault| fault.target == target)
    }

    /// The oldest one with this effect on a target.
    pub fn find(&self, target: Target, effect: Effect) -> Option<&ActiveFault> {
        self.on(target).find(|fault| fault.effect == effect)
    }

    /// The sum of the delays of a target.
    pub fn delay(&self, target: Target) -> SimDuration {
        self.on(target).filter_map(|fault| if let Effect::Delay(by) = fault.effect { Some(by) } else { None }).sum()
    }

    /// The share of a target's calls that fail, where each fault strikes independently.
    pub fn errors(&self, target: Target) -> f64 {
        let spared = |fault: &ActiveFault| if let Effect::Errors(share) = fault.effect { 1.0 - share } else { 1.0 };
        1.0 - self.on(target).map(spared).product::<f64>()
    }

    /// Whether any pod can be touched by a fault. It spares most runs a look at each pod.
    pub fn touch_pods(&self) -> bool {
        self.active.iter().any(ActiveFault::touches_pods)
    }

    /// Whether an API server or an etcd member stays down even if it has power.
    pub fn hold_down(&self, part: Part) -> bool {
        matches!(part, Part::ApiServer(server) if self.terminated.contains(&server))
            || self.stops().any(|fault| fault.parts.contains(&part))
    }

    /// Whether an instance stays down even if it has power.
    pub fn hold_instance(&self, node: NodeId) -> bool {
        self.stops().any(|fault| matches!(fault.target, Target::Nodes(_)) && fault.nodes.contains_key(&node))
    }

    /// Whether the kubelet is stopped in this life of an instance. A reboot starts it again.
    pub fn hold_kubelet(&self, node: NodeId, life: u32) -> bool {
        self.stops().any(|fault| matches!(fault.target, Target::Kubelets(_)) && fault.nodes.get(&node) == Some(&life))
    }

    fn stops(&self) -> impl Iterator<Item = &ActiveFault> {
        self.active.iter().filter(|fault| matches!(fault.effect, Effect::Stop))
    }

    /// The partitions between etcd members, oldest first.
    pub fn etcd_partitions(&self) -> impl Iterator<Item = &ActiveFault> {
        self.active.iter().filter(|fault| fault.effect == Effect::Partition && !fault.parts.is_empty())
    }

    /// The event of the fault that keeps a dependency down, if one does.
    pub fn dependency_outage(&self, name: &str) -> Option<Cause> {
        self.stops()
            .find(|fault| matches!(&fault.target, Target::Dependency(own) if own == name))
            .map(|fault| fault.cause)
    }
}
