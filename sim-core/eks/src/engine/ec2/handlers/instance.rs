//! The lifecycle of an instance and its node:
//!
//! ```text
//! requested -> launched -> boots -> kubelet starts -> Node registered -> VPC CNI pod runs -> Ready
//! power lost -> kubelet and containers stop -> health check fails -> terminated -> replaced
//!            -> power restored -> boots -> kubelet starts -> pods restart
//! ```

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Instance, Node, Ready, StartupStage};
use crate::engine::cluster::pod::Pod;
use crate::engine::ec2::boot::boot_time;
use crate::engine::event::steps::{InstanceStep, PodStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::kubelet::state::Kubelets;
use crate::engine::metrics::Metrics;
use crate::engine::network::zones::Zones;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::world::World;
use crate::fault::{LaunchFilter, Target};
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::plan::{AmiFamily, NodeGroup, ZoneId};
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{Distribution, RunKey, SimTime, StreamId};

const BOOT_TIME_STREAM: StreamId = StreamId::new("instance/boot");
const CNI_STARTUP_TIME_STREAM: StreamId = StreamId::new("instance/cni");
const IMPAIRMENT_DETECTION_TIME_STREAM: StreamId = StreamId::new("instance/impaired");
const RESTART_DELAY_STREAM: StreamId = StreamId::new("instance/power");

/// The handler that schedules the lifecycle steps of instances, their restarts and their repair checks.
pub(crate) struct InstanceTimers<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) zones: &'a Zones,
    pub(super) faults: &'a Faults,
    pub(super) cluster: &'a mut ClusterState,
}

/// The handler that starts a new node's CNI pod, and records the node's progress until it is Ready.
pub(crate) struct NodeStartup<'a> {
    model: &'a Model,
    key: RunKey,
    cluster: &'a mut ClusterState,
    kubelets: &'a mut Kubelets,
    metrics: &'a mut Metrics,
}

impl World {
    #[inline]
    pub(crate) fn node_startup(&mut self) -> NodeStartup<'_> {
        NodeStartup {
            model: &self.model,
            key: self.key,
            cluster: &mut self.cluster,
            kubelets: &mut self.kubelets,
            metrics: &mut self.metrics,
        }
    }

    #[inline]
    pub(crate) fn instance_timers(&mut self) -> InstanceTimers<'_> {
        InstanceTimers {
            model: &self.model,
            key: self.key,
            zones: &self.zones,
            faults: &self.faults,
            cluster: &mut self.cluster,
        }
    }

    /// Handles a lifecycle event of an instance. `generation` is the node's generation when the event was scheduled.
    /// The generation changes when the instance stops or is terminated, and events of an earlier generation are
    /// ignored.
    pub(crate) fn handle_instance_event(
        &mut self,
        now: SimTime,
        node: NodeId,
        generation: u32,
        step: InstanceStep,
        calendar: &mut Calendar,
    ) {
        if self.cluster.nodes[node.index()].generation() != generation {
            return;
        }
        match step {
            InstanceStep::Launched => {
                self.cluster.nodes[node.index()].launched = Some(now);
                self.boot_instance(now, node, calendar);
                self.instance_timers().start_repair_timer(now, node, calendar);
            }
            InstanceStep::KubeletStarts => {
                if self.apply_bootstrap_faults(now, node, StartupStage::Registered)
                    || self.wait_for_ec2_in_bootstrap(now, node, calendar)
                {
                    return;
                }
                let state = &mut self.cluster.nodes[node.index()];
                state.mark_kubelet_running();
                let (is_registered, cause) = (state.ready().is_some(), state.story);
                self.start_kubelet(now, node, cause, calendar);
                if is_registered {
                    self.start_node_network(now, node, calendar);
                }
            }
            InstanceStep::NetworkReady => self.on_node_network_ready(now, node, calendar),
            InstanceStep::FoundImpaired => self.on_instance_impaired(now, node, calendar),
            InstanceStep::PowerReturns if self.cluster.is_awaiting_termination(node) => {
                self.shut_down_instance(now, node, calendar)
            }
            InstanceStep::PowerReturns => {
                if self.instance_timers().can_boot(node) {
                    self.cluster.nodes[node.index()].reboot();
                    self.boot_instance(now, node, calendar);
                }
            }
            InstanceStep::Reclaimed => self.shut_down_instance(now, node, calendar),
            InstanceStep::Drained if self.cluster.is_micro_vm(node) => self.terminate_micro_vm(now, node, calendar),
            InstanceStep::Drained
                if self.cluster.nodes[node.index()].is_stop_requested
                    && !self.cluster.is_awaiting_termination(node) =>
            {
                self.finish_instance_stop(now, node, calendar)
            }
            InstanceStep::Drained => self.shut_down_instance(now, node, calendar),
        }
    }

    fn boot_instance(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.billing().start_instance(now, node);
        self.expand_regional_nat(now, self.cluster.zone_of(node), calendar);
        self.cluster.nodes[node.index()].mark_booting();
        self.node_startup().record_step(now, node, EventKind::InstanceBoots, "instance boots");
        let state = &self.cluster.nodes[node.index()];
        let (generation, group) = (state.generation(), self.model.cluster.node_groups.get(state.group.index()));
        let family = self.model.cluster.offering(state.offering).label("karpenter.k8s.aws/instance-family");
        let mut draw = self.key.draw(BOOT_TIME_STREAM, u64::from(node.0), u64::from(generation));
        let mut time =
            boot_time(&self.model.parameters.node_group, ami_family_of(group), &family.unwrap_or_default(), &mut draw);
        if self.model.is_of_auto_mode(state.group) {
            time = time.scaled(f64::from(self.model.objects.instances.auto_mode_boot_percent) / 100.0);
        }
        let delay = self.faults.added_delay(Target::InstanceLaunches(LaunchFilter::default()))
            + self.model.objects.instances.boot_delay(self.model.cluster.offering(state.offering));
        calendar.schedule(now + time + delay, Event::Instance(node, generation, InstanceStep::KubeletStarts));
    }

    /// Schedules the time at which a node's network becomes ready. If a CNI DaemonSet runs on the node, its pod brings
    /// up the network instead. The network of a Fargate micro-VM is ready immediately.
    fn start_node_network(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.is_micro_vm(node) {
            self.on_node_network_ready(now, node, calendar);
        } else if !self.daemon_set_view().has_cni_daemon_set(node) {
            let distribution = self.model.parameters.node_group.cni_time.clone();
            self.instance_timers().schedule_step(
                now,
                node,
                &distribution,
                CNI_STARTUP_TIME_STREAM,
                InstanceStep::NetworkReady,
                calendar,
            );
        }
    }

    /// Marks a node's network as ready if `pod` is the node's CNI pod. Call this when `pod` has started running.
    pub(crate) fn mark_network_ready_if_cni_pod(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let Some(node) = state.node else { return };
        let host = &self.cluster.nodes[node.index()];
        if self.daemon_set_view().is_cni_pod(state) && host.is_running() && !host.has_network() {
            self.on_node_network_ready(now, node, calendar);
        }
    }

    /// Handles the creation of a Node object, after which the VPC CNI starts on the node.
    pub(crate) fn on_node_registered(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let state = &mut self.cluster.nodes[node.index()];
        if state.ready().is_some() || state.is_deleted() {
            return;
        }
        state.register();
        let is_running = state.is_running();
        self.metrics.cluster_mut().on_node_registered();
        self.record_node_join_time(now, node);
        self.controllers.record_ready_condition(node, Some(Ready::False));
        self.scheduler.cache_mut().set_has_node_object(node, true);
        self.node_startup().record_step(now, node, EventKind::NodeJoined, "node joins the cluster");
        record_startup_latency(&mut self.metrics, now, &self.cluster.nodes[node.index()], StartupStage::Registered);
        self.instance_timers().start_repair_timer(now, node, calendar);
        self.cordon_for_zonal_shift(now, node, calendar);
        if is_running {
            self.start_node_network(now, node, calendar);
        }
        self.queue_missing_daemon_pods(now, node, calendar);
    }

    fn on_node_network_ready(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.apply_bootstrap_faults(now, node, StartupStage::Initialised) {
            return;
        }
        self.node_startup().record_step(now, node, EventKind::NodeInitialised, "node network becomes ready");
        record_startup_latency(&mut self.metrics, now, &self.cluster.nodes[node.index()], StartupStage::Initialised);
        let state = &mut self.cluster.nodes[node.index()];
        state.mark_network_ready();
        let cause = state.story;
        self.start_vpc_cni(now, node, calendar);
        self.report_node_status(now, node, cause, calendar);
        self.on_kubelet_relisted(now, node, calendar);
        if !self.cluster.is_micro_vm(node) {
            self.start_in_cluster_clients_on_node(now, node, calendar);
        }
    }

    /// Handles a node status update that the API server has stored.
    pub(crate) fn on_node_status_updated(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.sync_pressure_taints(now, node, calendar);
        let state = &mut self.cluster.nodes[node.index()];
        let (Some(previous), Some(current)) = (state.apply_status_update(), state.ready()) else { return };
        if previous == current {
            return;
        }
        self.controllers.record_ready_condition(node, Some(current));
        self.metrics.cluster_mut().on_node_status(now, previous, current);
        if current == Ready::True {
            self.node_startup().record_ready(now, node);
            self.notify_eksctl_of_ready_node(now, calendar);
            self.drain_replaced_spot_node(now, node, calendar);
        }
        if current == Ready::True && self.cluster.is_micro_vm(node) {
            self.on_micro_vm_ready(now, node, calendar);
        }
        self.update_node_schedulability(now, node, calendar);
    }

    /// Stops all instances in a zone that lost power.
    pub(crate) fn stop_instances_in_zone(&mut self, now: SimTime, zone: ZoneId, cause: Cause, calendar: &mut Calendar) {
        let nodes: Vec<NodeId> = (0..self.cluster.node_count()).map(NodeId).collect();
        self.stop_instances(now, zone, &nodes, cause, calendar);
    }

    /// Abruptly stops the instances in `nodes` that are in `zone`. The control plane is not notified.
    pub(crate) fn stop_instances(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        nodes: &[NodeId],
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let dead_before = self.metrics.cluster().dead_endpoints();
        for &node in nodes {
            if self.cluster.zone_of(node) == zone {
                self.stop_instance(now, node, cause, calendar);
            }
        }
        let dead = self.metrics.cluster().dead_endpoints() - dead_before;
        if dead > 0 {
            let name = self.model.zone_name(zone);
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodsDead, zone, || {
                format!(
                    "Services keep routing to {} in {name} until the nodes are NotReady",
                    counted(dead as usize, "failed pod")
                )
            });
        }
    }

    /// Abruptly stops an instance, including its kubelet and containers. The control plane is not notified.
    pub(crate) fn stop_instance(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let was_running = self.cluster.nodes[node.index()].is_running();
        if !self.cluster.nodes[node.index()].power_off(cause) {
            return;
        }
        self.metrics.cluster_mut().on_node_stopped(node);
        self.kill_node_processes(now, node, was_running);
        self.update_exec_streams(now, cause, calendar);
        let is_in_node_pool = self.cluster_view().is_node_pool(self.cluster.nodes[node.index()].group);
        let has_health_check = self.model.parameters.node_group.replace_instances && !is_in_node_pool;
        if self.cluster.nodes[node.index()].is_stop_requested {
            // EC2 runs no status checks on a stopped instance.
            if has_health_check {
                self.auto_scaling().replace_at_next_health_check(now, node, calendar);
            }
            return;
        }
        if is_in_node_pool {
            let view = ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
            self.karpenter.on_instance_stopped(view, self.key, now, node);
        }
        if has_health_check || self.cluster.is_micro_vm(node) {
            let distribution = self.model.parameters.node_group.impaired_detection.clone();
            self.instance_timers().schedule_step(
                now,
                node,
                &distribution,
                IMPAIRMENT_DETECTION_TIME_STREAM,
                InstanceStep::FoundImpaired,
                calendar,
            );
        }
    }

    /// Kills the kubelet and the containers of an instance that stops or is terminated.
    pub(super) fn kill_node_processes(&mut self, now: SimTime, node: NodeId, was_running: bool) {
        self.sync_node_to_traffic(now, node);
        if was_running {
            self.stop_kubelet(now, node);
        }
        for index in 0..self.cluster.nodes[node.index()].pods().len() {
            let pod = self.cluster.nodes[node.index()].pods()[index];
            self.update_pod(now, pod, Pod::mark_containers_lost);
            self.cluster.record_stateful_pod_loss(now, pod, self.cluster.nodes[node.index()].story);
        }
        self.ipam().release_all_pod_addresses(now, node);
        self.cluster.volumes.on_kubelet_lost(node);
        self.kubelets.discard_image_pulls(node);
    }
}

impl InstanceTimers<'_> {
    /// Schedules an instance's next lifecycle step after a delay drawn from `distribution`. The node's ID and
    /// generation select the random number, so each restart of an instance gets a different delay.
    pub(crate) fn schedule_step(
        &mut self,
        now: SimTime,
        node: NodeId,
        distribution: &Distribution,
        stream: StreamId,
        step: InstanceStep,
        calendar: &mut Calendar,
    ) {
        let generation = self.cluster.nodes[node.index()].generation();
        let time = distribution.duration(&mut self.key.draw(stream, u64::from(node.0), u64::from(generation)));
        calendar.schedule(now + time, Event::Instance(node, generation, step));
    }

    /// Restarts the instances in a zone whose power is restored, unless they were terminated in the meantime.
    pub(crate) fn restart_instances_in_zone(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let nodes = (0..self.cluster.node_count()).map(NodeId).filter(|node| self.cluster.zone_of(*node) == zone);
        self.restart_instances(now, cause, nodes.collect(), calendar);
    }

    /// Boots stopped instances after random delays, unless they still lack power or a fault keeps them down.
    pub(crate) fn restart_instances(
        &mut self,
        now: SimTime,
        cause: Cause,
        nodes: Vec<NodeId>,
        calendar: &mut Calendar,
    ) {
        let distribution = self.model.parameters.node_group.power_return_spread.clone();
        for node in nodes {
            // A micro-VM cannot restart, because it keeps its state only in memory.
            if self.cluster.nodes[node.index()].instance() == Instance::Dark
                && !self.cluster.is_micro_vm(node)
                && self.can_boot(node)
            {
                self.cluster.nodes[node.index()].returns_by = cause;
                self.schedule_step(
                    now,
                    node,
                    &distribution,
                    RESTART_DELAY_STREAM,
                    InstanceStep::PowerReturns,
                    calendar,
                );
            }
        }
    }

    pub(super) fn can_boot(&self, node: NodeId) -> bool {
        self.zones.has_power(self.cluster.zone_of(node)) && !self.faults.is_instance_held_down(node)
    }

    /// Schedules the shutdown of an instance for `deadline`, whether or not its node is drained by then.
    pub(super) fn schedule_drain_deadline(&self, deadline: SimTime, node: NodeId, calendar: &mut Calendar) {
        // Offset the time by the node's index, so that instances that are removed together do not terminate at the same
        // instant.
        let shutdown_at = deadline + self.model.parameters.controllers.pace * node.index() as u64;
        calendar.schedule(
            shutdown_at,
            Event::Instance(node, self.cluster.nodes[node.index()].generation(), InstanceStep::Drained),
        );
    }
}

impl NodeStartup<'_> {
    /// Starts the CNI pod that provides a node's network.
    pub(crate) fn start_cni_pod(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        let generation = self.cluster.nodes[node.index()].generation();
        self.kubelets.clear_pull_progress(self.metrics, pod);
        let state = &mut self.cluster.pods[pod.index()];
        state.mark_containers_starting();
        let image = (self.kubelets.images().own(state.deployment), state.revision);
        self.cluster.nodes[node.index()].add_image(image);
        let time = &self.model.parameters.node_group.cni_time;
        let started =
            now + time.duration(&mut self.key.draw(CNI_STARTUP_TIME_STREAM, u64::from(node.0), u64::from(generation)));
        calendar.schedule(started, Event::Pod(pod, state.generation(), PodStep::Ready));
    }

    /// Records a startup step of an instance on the timeline, if the cluster has a node autoscaler.
    fn record_step(&mut self, now: SimTime, node: NodeId, kind: EventKind, description: &str) {
        if self.model.autoscaler.is_some() {
            let state = &self.cluster.nodes[node.index()];
            let (zone, cause) = (state.zone, state.story);
            let name = self.model.zone_name(zone);
            let message = || format!("{description} in {name}");
            self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, message);
        }
    }

    fn record_ready(&mut self, now: SimTime, node: NodeId) {
        record_startup_latency(self.metrics, now, &self.cluster.nodes[node.index()], StartupStage::Ready);
        let state = &mut self.cluster.nodes[node.index()];
        let (zone, cause) = (state.zone, state.story);
        let (kind, subject, status) = match (state.record_became_ready(), state.replaces) {
            (true, _) => (EventKind::NodeReadyAgain, "node", "is Ready again"),
            (false, _) if self.cluster.is_micro_vm(node) => (EventKind::NodeFargateReady, "Fargate node", "is Ready"),
            (false, true) => (EventKind::NodeReplacementReady, "replacement node", "is Ready"),
            (false, false) => (EventKind::NodeReady, "node", "is Ready"),
        };
        let name = self.model.zone_name(zone);
        let message = || format!("{subject} in {name} {status}");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, message);
        self.cluster.nodes[node.index()].story = event.or(cause);
    }
}

/// Returns the AMI family of a group's instances. The label `kubernetes.io/os: windows` overrides the configured one.
fn ami_family_of(group: Option<&NodeGroup>) -> AmiFamily {
    match group {
        Some(group) if group.labels.get("kubernetes.io/os").is_some_and(|os| os == "windows") => AmiFamily::Windows,
        Some(group) => group.ami,
        None => AmiFamily::default(),
    }
}

/// Records how long a new node took from its launch to a startup stage, such as registered or Ready.
fn record_startup_latency(metrics: &mut Metrics, now: SimTime, node: &Node, stage: StartupStage) {
    if let Some(launched) = node.launched
        && !node.has_been_ready()
    {
        metrics.node_scaling_mut().on_node_reached_stage(now, launched, stage);
    }
}
