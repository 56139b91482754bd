//! Node faults: termination, stops, reboots, stopped kubelets, revoked credentials and failed bootstraps.

use crate::api_op::Caller;
use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, StartupStage};
use crate::engine::event::Calendar;
use crate::engine::event::steps::InstanceStep;
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::ids::NodeId;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const CREDENTIALS_EXPIRY_STREAM: StreamId = StreamId::new("disturbance/expiry");

impl World {
    pub(super) fn apply_node_fault(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        let nodes: Vec<NodeId> = fault.nodes.keys().copied().collect();
        let cause = fault.cause;
        if let (Target::Nodes(_), Effect::Stop) = (&fault.target, &fault.effect) {
            for zone in (0..self.model.cluster.zones.len() as u8).map(ZoneId) {
                self.stop_instances(now, zone, &nodes, cause, calendar);
            }
            return;
        }
        for node in nodes {
            let state = &mut self.cluster.nodes[node.index()];
            // A node that is already down keeps its original failure as the reported cause.
            if state.instance() != Instance::Dark && !matches!(fault.effect, Effect::Taint(_)) {
                state.story = cause;
            }
            match &fault.effect {
                Effect::Stop if self.clients.is_kubelet_running(node) => self.stop_kubelet(now, node),
                Effect::ShutDown => self.request_instance_stop(now, node, calendar),
                Effect::Restart => self.reboot_instance(now, node, cause, calendar),
                Effect::Terminate { .. } => self.terminate_faulted_instance(now, node, calendar),
                Effect::Taint(taint) => self.add_node_taint(now, node, taint, cause, calendar),
                _ => {}
            }
        }
    }

    /// Reverts a fault on nodes. `cause` is the timeline event that reports the fault's end.
    pub(super) fn revert_node_fault(
        &mut self,
        now: SimTime,
        fault: &ActiveFault,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let nodes = fault.nodes.keys().copied();
        match (&fault.target, &fault.effect) {
            (Target::Kubelets(_), _) => self.restart_stopped_kubelets(now, fault, cause, calendar),
            (_, Effect::Stop) => self.instance_timers().restart_instances(now, cause, nodes.collect(), calendar),
            (_, Effect::ShutDown) => {
                for node in nodes {
                    self.instance_timers().start_stopped_instance(now, node, cause, calendar);
                }
            }
            (_, Effect::Taint(taint)) => {
                for node in nodes {
                    self.remove_node_taint(now, node, taint, calendar);
                }
            }
            _ => {}
        }
    }

    fn terminate_faulted_instance(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].is_taken_back = true;
        self.report_instance_state_change(node);
        if !self.begin_graceful_shutdown(now, node, calendar) {
            self.terminate_instance_externally(now, node, calendar);
        }
    }

    fn reboot_instance(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        self.stop_instance(now, node, cause, calendar);
        let generation = self.cluster.nodes[node.index()].generation();
        self.handle_instance_event(now, node, generation, InstanceStep::PowerReturns, calendar);
    }

    /// Restarts the kubelets that a fault stopped. Skips a kubelet if its instance has stopped in the meantime, or if
    /// another fault keeps the kubelet stopped.
    fn restart_stopped_kubelets(&mut self, now: SimTime, fault: &ActiveFault, cause: Cause, calendar: &mut Calendar) {
        for (&node, &generation) in &fault.nodes {
            let state = &self.cluster.nodes[node.index()];
            if state.is_running()
                && state.generation() == generation
                && !self.faults.is_kubelet_held_down(node, generation)
            {
                self.start_kubelet(now, node, cause, calendar);
                self.start_in_cluster_clients_on_node(now, node, calendar);
            }
        }
    }

    /// Applies the active bootstrap faults to a new node that is about to reach `stage`. Returns whether the node's
    /// bootstrap has failed.
    pub(crate) fn apply_bootstrap_faults(&mut self, now: SimTime, node: NodeId, stage: StartupStage) -> bool {
        let failure_of = |fault: &ActiveFault| {
            let (kind, text) = match (&fault.effect, &stage) {
                (Effect::NeverJoin, StartupStage::Registered) => {
                    (EventKind::NodeNeverJoins, "instance boots but never joins the cluster")
                }
                (Effect::NeverInitialise, StartupStage::Initialised) => (
                    EventKind::NodeNeverInitialises,
                    "node joins but stays NotReady: its network plugin never becomes ready",
                ),
                _ => return None,
            };
            self.fault_target_selector().selects_node(node, fault).then_some((fault.cause, kind, text))
        };
        let failure = self.faults.active().find_map(failure_of);
        if let Some((cause, kind, text)) = failure
            && !self.cluster.nodes[node.index()].has_been_ready()
        {
            self.cluster.nodes[node.index()].story =
                self.metrics.timeline.record(now, Weight::Step, cause, kind, (), || text.to_owned());
            self.faults.failed_bootstraps.insert(node);
        }
        self.faults.failed_bootstraps.contains(&node)
    }

    /// Returns the timeline event of the fault that makes the API servers reject a caller's credentials, if any.
    pub(crate) fn revoked_credentials_cause(&self, now: SimTime, caller: Caller) -> Option<Cause> {
        let rejects = |fault: &&ActiveFault| match (&fault.target, &fault.effect, caller) {
            (_, Effect::RevokeCredentials { within }, Caller::Kubelet(node)) => {
                let time_until_expiry = within.scaled(
                    self.key.draw(CREDENTIALS_EXPIRY_STREAM, u64::from(node.0), u64::from(fault.step_index)).uniform(),
                );
                self.fault_target_selector().selects_node(node, fault) && now >= fault.started_at + time_until_expiry
            }
            (&Target::ExternalClient(client), Effect::RevokeCredentials { .. }, Caller::External(_)) => {
                !self.etcd.is_runaway_client(caller)
                    && self.clients.metrics_index(&self.model, &self.vpc, caller) == Some(client)
            }
            _ => false,
        };
        self.faults.active().find(rejects).map(|fault| fault.cause)
    }
}
