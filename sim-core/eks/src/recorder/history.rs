//! Records the state changes of each node and pod after the first fault, as a real cluster would report them.
//! `ekssim calibrate` builds the same kind of [`History`] from the files of a real failure drill, and compares the two.

use super::NANOS_PER_MS;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::{Containers, Pod, PodObjectState};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::record::{DetailedRecord, EventKind};
use crate::run::Run;
use sim_kernel::{SimDuration, SimTime};
use sim_study::{ReplicableModel, StudyError};
use std::sync::Arc;

/// The time between two samples. It is well below the one second to which Kubernetes rounds its timestamps.
const SAMPLE_INTERVAL_MS: u64 = 250;

/// A change of state that both a real cluster and the simulation report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Transition {
    /// A request from outside the cluster failed.
    RequestFailed,
    /// A node that had been Ready became NotReady.
    NodeNotReady,
    /// A node got a NoExecute taint.
    NodeTainted,
    /// A Node object was deleted.
    NodeDeleted,
    /// EC2 launched an instance.
    InstanceLaunched,
    /// A Node object was created.
    NodeRegistered,
    /// A node became Ready.
    NodeReady,
    /// A pod's node became NotReady.
    PodLost,
    /// A pod was deleted because of a NoExecute taint.
    PodEvicted,
    /// A Deployment or StatefulSet got a new pod.
    PodCreated,
    /// The scheduler found no node for a pod.
    PodUnschedulable,
    /// A pod was bound to a node.
    PodScheduled,
    /// A pod's volume was attached to its node.
    VolumeAttached,
    /// A pod's image was downloaded.
    ImagePulled,
    /// A pod's containers started.
    ContainersStarted,
    /// A pod became Ready.
    PodReady,
    /// A database completed a failover.
    DatabaseFailedOver,
    /// A zonal shift started.
    ZonalShiftStarted,
}

/// A transition of one object.
#[derive(Clone, Debug, PartialEq)]
pub struct Occurrence {
    /// The state change.
    pub transition: Transition,
    /// The time in seconds, since the start of the run or since 1970.
    pub at_s: f64,
    /// The name of the node, pod or database. A pod's name is that of its owner, a hyphen and a suffix.
    pub object: String,
}

impl Occurrence {
    /// Returns the name of a pod's owner.
    pub fn owner(&self) -> &str {
        self.object.rsplit_once('-').map_or(&self.object, |(owner, _)| owner)
    }
}

/// The transitions of one run.
#[derive(Clone, Debug, PartialEq)]
pub struct History {
    /// The time of the first fault or change, in seconds since the start of the run.
    pub fault_s: f64,
    /// The transitions since `fault_s`.
    pub occurrences: Vec<Occurrence>,
    /// Whether the cluster has a node autoscaler, which launches nodes for unschedulable pods.
    pub has_node_autoscaler: bool,
}

/// Runs one replication and returns its history.
///
/// # Errors
/// An error indicates a bug in the simulator.
pub fn record_history(model: &Arc<Model>, seed: u64, replication: u32) -> Result<History, StudyError> {
    let fault = model.objects.first_step(model).unwrap_or(SimTime::ZERO + model.warm_up);
    let stuck = |stuck| StudyError::Stuck { replication, stuck };
    let mut run = Run::of_model(model, seed, replication);
    run.run_until(SimTime::from_nanos(fault.as_nanos().saturating_sub(1))).map_err(stuck)?;
    let mut recorder = HistoryRecorder::new(run.world());
    let mut now = fault;
    while now < model.end() {
        now = SimTime::from_nanos(now.as_nanos() + SAMPLE_INTERVAL_MS * NANOS_PER_MS).min(model.end());
        run.run_until(now).map_err(stuck)?;
        recorder.sample_nodes(run.world(), now);
        recorder.sample_new_pods(run.world(), now);
    }
    let scalers = [Scaler::Karpenter, Scaler::ClusterAutoscaler];
    let has_node_autoscaler = scalers.into_iter().any(|scaler| scaler.config(model).is_some());
    let mut occurrences = recorder.occurrences;
    occurrences.extend(occurrences_in_record(&run.finish_detailed()));
    Ok(History { fault_s: fault.as_secs_f64(), occurrences, has_node_autoscaler })
}

/// The transitions that an object has made, with one bit for each.
#[derive(Clone, Copy, Default)]
struct TransitionSet(u32);

impl TransitionSet {
    /// Adds the transitions whose condition holds, and returns those that are new.
    fn add(&mut self, conditions: &[(Transition, bool)]) -> Vec<Transition> {
        let is_new = |transition: Transition| self.0 & (1 << transition as u32) == 0;
        let new = conditions.iter().filter(|(transition, holds)| *holds && is_new(*transition));
        let new: Vec<Transition> = new.map(|(transition, _)| *transition).collect();
        self.0 = new.iter().fold(self.0, |bits, transition| bits | (1 << *transition as u32));
        new
    }
}

struct HistoryRecorder {
    occurrences: Vec<Occurrence>,
    nodes: Vec<TransitionSet>,
    pods: Vec<TransitionSet>,
    /// The pods that were created after the fault and are not Ready yet.
    starting_pods: Vec<PodId>,
}

impl HistoryRecorder {
    fn new(world: &World) -> HistoryRecorder {
        let pods = vec![TransitionSet::default(); world.cluster.pods.len()];
        let mut recorder = HistoryRecorder { occurrences: vec![], nodes: vec![], pods, starting_pods: vec![] };
        // Mark the transitions that the nodes made before the fault as seen, but leave them out of the history.
        recorder.sample_nodes(world, SimTime::ZERO);
        recorder.occurrences.clear();
        recorder
    }

    fn sample_nodes(&mut self, world: &World, now: SimTime) {
        self.nodes.resize(world.cluster.nodes.len(), TransitionSet::default());
        for (index, node) in world.cluster.nodes.iter().enumerate() {
            let is_not_ready = node.has_been_ready() && node.ready().is_some_and(|ready| ready != Ready::True);
            let is_tainted = is_not_ready && node.is_tainted_no_execute();
            let new = self.nodes[index].add(&[
                (Transition::InstanceLaunched, node.launched.is_some()),
                (Transition::NodeRegistered, node.ready().is_some()),
                (Transition::NodeReady, node.ready() == Some(Ready::True)),
                (Transition::NodeNotReady, is_not_ready),
                (Transition::NodeTainted, is_tainted),
                (Transition::NodeDeleted, node.is_deleted()),
            ]);
            self.occurrences.extend(new.into_iter().map(|new| occurrence(new, now, format!("node-{index}"))));
            for &id in node.pods().iter().filter(|_| is_not_ready) {
                let pod = &world.cluster.pods[id.index()];
                let is_evicted = is_tainted && pod.object() == PodObjectState::Terminating;
                if pod.is_service_endpoint() && id.index() < self.pods.len() {
                    self.record_pod(
                        world,
                        now,
                        id,
                        &[(Transition::PodLost, true), (Transition::PodEvicted, is_evicted)],
                    );
                }
            }
        }
    }

    fn sample_new_pods(&mut self, world: &World, now: SimTime) {
        let created = (self.pods.len() as u32..world.cluster.pods.len() as u32).map(PodId);
        let mut starting = std::mem::take(&mut self.starting_pods);
        starting.extend(created);
        self.pods.resize(world.cluster.pods.len(), TransitionSet::default());
        starting.retain(|&id| {
            let pod = &world.cluster.pods[id.index()];
            if !pod.is_service_endpoint() || !pod.is_active() {
                return false;
            }
            let conditions = [
                (Transition::PodCreated, true),
                (Transition::PodUnschedulable, pod.is_unschedulable),
                (Transition::PodScheduled, pod.node.is_some()),
                (Transition::VolumeAttached, pod.node.is_some_and(|node| is_volume_attached(world, id, node))),
                (Transition::ImagePulled, pod.pulled > SimDuration::ZERO),
                (Transition::ContainersStarted, matches!(pod.containers(), Containers::Started | Containers::Running)),
                (Transition::PodReady, pod.is_ready()),
            ];
            self.record_pod(world, now, id, &conditions);
            !pod.is_ready()
        });
        self.starting_pods = starting;
    }

    fn record_pod(&mut self, world: &World, now: SimTime, id: PodId, conditions: &[(Transition, bool)]) {
        let pod: &Pod = &world.cluster.pods[id.index()];
        for new in self.pods[id.index()].add(conditions) {
            let name = format!("{}-{}", world.model.workload_full_name(pod.deployment.index()), id.0);
            self.occurrences.push(occurrence(new, now, name));
        }
    }
}

fn is_volume_attached(world: &World, pod: PodId, node: NodeId) -> bool {
    let volumes = &world.cluster.volumes;
    volumes.of(pod).is_some_and(|volume| volumes.attached_to(node).contains(&volume))
}

/// Returns the transitions that a run's record holds: failed requests, failovers and zonal shifts.
fn occurrences_in_record(record: &DetailedRecord) -> Vec<Occurrence> {
    let mut occurrences = Vec::new();
    for failed in record.failed_requests.iter().filter(|failed| failed.sender.starts_with("traffic.")) {
        occurrences
            .extend([failed.first, failed.last].map(|at| occurrence(Transition::RequestFailed, at, String::new())));
    }
    for dependency in &record.details.dependencies {
        let restored =
            dependency.outages.iter().filter(|outage| outage.fails_over).filter_map(|outage| outage.restored);
        occurrences.extend(restored.map(|at| occurrence(Transition::DatabaseFailedOver, at, dependency.name.clone())));
    }
    let shifts = record.timeline.iter().filter(|event| event.is_any(&[EventKind::GroupShift, EventKind::NlbShifted]));
    occurrences.extend(shifts.map(|event| occurrence(Transition::ZonalShiftStarted, event.first, String::new())));
    occurrences
}

fn occurrence(transition: Transition, at: SimTime, object: String) -> Occurrence {
    Occurrence { transition, at_s: at.as_secs_f64(), object }
}
