//! The Fargate scheduler, which launches a micro-VM for each pod that a profile selects:
//!
//! ```text
//! pod created -> launch queue -> rate limit -> micro-VM launched (retried if quota or zone capacity is lacking)
//!     -> boots -> Node registered -> Ready -> the pod is bound -> the kubelet pulls its image and starts it
//! pod deleted -> the micro-VM is terminated -> Node deleted
//! micro-VM or zone fails -> detected -> terminated -> Node deleted -> pod GC -> the replacement pod is queued
//! ```
//!
//! AWS runs the Fargate scheduler. The model treats it as part of the cloud controller manager, so it is active only
//! while the cloud controller manager has a leader. kube-scheduler never sees Fargate pods, and DaemonSets do not run
//! on Fargate nodes.

use crate::api_op::ApiOp;
use crate::cause::Cause;
use crate::engine::cluster::node::{Instance, Launch, Node, Ready};
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::cluster::{ClusterState, WatchedObject};
use crate::engine::event::steps::{FargateStep, InstanceStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::fargate::handlers::patching::schedule_next_zone_patch;
use crate::engine::fargate::launcher::NextLaunch;
use crate::engine::fargate::state::FargateState;
use crate::engine::metrics::timeline::Timeline;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::ids::{Component, GroupId, NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::platform::Platform;
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::{SimTime, StreamId};

const CLOUD_CONTROLLER_MANAGER: Component = Component::CloudControllerManager;
const ZONE_CHOICE_STREAM: StreamId = StreamId::new("fargate/zone");
const BOOT_TIME_STREAM: StreamId = StreamId::new("fargate/boot");

/// The handler that tracks the pods that wait for a micro-VM, and records why they wait.
pub(crate) struct FargateQueue<'a> {
    model: &'a Model,
    cluster: &'a mut ClusterState,
    fargate: &'a mut FargateState,
    timeline: &'a mut Timeline,
}

impl World {
    #[inline]
    pub(crate) fn fargate_queue(&mut self) -> FargateQueue<'_> {
        FargateQueue {
            model: &self.model,
            cluster: &mut self.cluster,
            fargate: &mut self.fargate,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Starts the Fargate scheduler when the cloud controller manager gets a new leader. The scheduler lists all
    /// pending Fargate pods and resumes the launches of their micro-VMs.
    pub(crate) fn start_fargate_scheduler(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.model.cluster.fargate_profiles.is_empty() {
            return;
        }
        self.fargate.launcher.reset_for_new_leader();
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            let state = &self.cluster.pods[pod.index()];
            if state.object() != PodObjectState::Pending || !state.has_fargate_profile() {
                continue;
            }
            match state.node {
                None => self.fargate_queue().enqueue(now, pod),
                Some(node) => self.request_micro_vm_binding(now, node, calendar),
            }
        }
        self.launch_queued_micro_vms(now, calendar);
    }

    /// Delivers the watch event for a new Fargate pod to the Fargate scheduler.
    pub(crate) fn on_fargate_pod_created(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if let Some((_, generation)) = self.api.leader(CLOUD_CONTROLLER_MANAGER) {
            let observed_at = now + self.draw_watch_delay(WatchedObject::Pod(pod));
            calendar.schedule(observed_at, Event::Fargate(generation, FargateStep::Hears(pod)));
        }
    }

    /// Handles an event of the Fargate scheduler.
    pub(crate) fn handle_fargate_event(
        &mut self,
        now: SimTime,
        generation: u32,
        step: FargateStep,
        calendar: &mut Calendar,
    ) {
        if !self.api.is_current_leader(CLOUD_CONTROLLER_MANAGER, generation) {
            return;
        }
        match step {
            FargateStep::Hears(pod) => self.fargate_queue().enqueue(now, pod),
            FargateStep::NodeReady(node) => return self.request_micro_vm_binding(now, node, calendar),
            FargateStep::Turn if self.fargate.launcher.alarm == Some(now) => self.fargate.launcher.alarm = None,
            FargateStep::Turn => return, // Another poll has replaced this one.
            FargateStep::TriesAgain => self.fargate.launcher.requeue_failed_launches(now),
        }
        self.launch_queued_micro_vms(now, calendar);
    }

    /// Launches micro-VMs for as many queued pods as the rate limits allow.
    fn launch_queued_micro_vms(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some((_, generation)) = self.api.leader(CLOUD_CONTROLLER_MANAGER) else { return };
        loop {
            let pods = &self.cluster.pods;
            let is_pending = |pod: PodId| {
                let state = &pods[pod.index()];
                state.object() == PodObjectState::Pending && state.node.is_none()
            };
            match self.fargate.launcher.next(now, is_pending) {
                NextLaunch::Launch(pod, _) => self.launch_micro_vm(now, pod, generation, calendar),
                NextLaunch::At(at) => {
                    if self.fargate.launcher.alarm != Some(at) {
                        self.fargate.launcher.alarm = Some(at);
                        calendar.schedule(at, Event::Fargate(generation, FargateStep::Turn));
                    }
                    return;
                }
                NextLaunch::Nobody => return,
            }
        }
    }

    fn launch_micro_vm(&mut self, now: SimTime, pod: PodId, generation: u32, calendar: &mut Calendar) {
        let state = &mut self.cluster.pods[pod.index()];
        let (workload, profile, cause) = (state.deployment, state.fargate_profile, state.story);
        let mut zone_draw = self.key.draw(ZONE_CHOICE_STREAM, state.entity(), state.next_draw());
        let fargate = &self.fargate.launcher;
        let Some((profile, size)) = profile.zip(fargate.size_of(workload)) else { return };
        let profile = usize::from(profile);
        let group = GroupId((self.model.cluster.node_groups.len() + profile) as u16);
        let has_quota = fargate.has_quota(size);
        let is_available = self.faults.find(Target::FargateLaunches, Effect::Stop).is_none();
        let has_capacity = |zone| {
            is_available && self.zones.has_power(zone) && self.ec2_capacity().has_free_ip_address(group.index(), zone)
        };
        let zone = if has_quota { fargate.draw_zone(profile, &mut zone_draw, has_capacity) } else { None };
        let Some(zone) = zone else {
            self.record_failed_fargate_launch(now, profile, has_quota, cause);
            if self.fargate.launcher.queue_launch_retry(pod) {
                let retry_at = now + self.model.parameters.fargate.launch_retry;
                calendar.schedule(retry_at, Event::Fargate(generation, FargateStep::TriesAgain));
            }
            return;
        };
        let name = self.model.zone_name(zone);
        let message = || format!("Fargate launches a micro-VM for a pod in {name}");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::FargateLaunched, zone, message);
        self.metrics.cluster_mut().on_instance_launched(false);
        let launch = Launch { group, offering: self.model.cluster.first_offering(group.index()), zone };
        let node = self.cluster.add_node(Node::ordered(launch, event.or(cause), false));
        self.fargate.launcher.record_launch(node, pod, workload, (profile, zone));
        self.scheduler.cache_mut().add_micro_vm(zone, launch.offering, size);
        self.controllers.on_node_added(zone);
        self.network.on_node_added();
        self.cluster.nodes[node.index()].mark_booting();
        // The unpack rate is per vCPU.
        let mib_per_second = f64::from(self.model.objects.instances.fargate_unpack_rate) * size.milli_cpu as f64 / 1e3;
        self.kubelets.limit_image_unpacking(node, mib_per_second * crate::quantity::BYTES_PER_MIB);
        self.ipam().allocate_node_address(node);
        self.scheduler.reserve_pod_resources(&self.cluster, &mut self.bill, now, pod, node);
        self.cluster.pods[pod.index()].node = Some(node);
        let parameters = &self.model.parameters.fargate;
        let mut draw = self.key.draw(BOOT_TIME_STREAM, u64::from(node.0), 0);
        let boot_time = parameters.placement_time.duration(&mut draw) + parameters.boot_time.duration(&mut draw);
        let node_generation = self.cluster.nodes[node.index()].generation();
        calendar.schedule(now + boot_time, Event::Instance(node, node_generation, InstanceStep::KubeletStarts));
    }

    fn record_failed_fargate_launch(&mut self, now: SimTime, profile: usize, has_quota: bool, cause: Cause) {
        let config = &self.model.cluster.fargate_profiles[profile];
        let power_loss =
            config.zones.iter().find_map(|zone| self.zones.power_off_since(*zone)).and_then(|(_, cause)| cause);
        let (kind, reason, cause) = if !has_quota {
            let reason = format!("the quota of {} concurrent vCPUs is reached", self.fargate.launcher.quota());
            (EventKind::FargateQuota, reason, cause)
        } else if let Some(outage) = self.faults.find(Target::FargateLaunches, Effect::Stop) {
            (EventKind::FargateNoCapacity, "Fargate has an outage".to_owned(), outage.cause)
        } else {
            let reason = format!("profile {} has no available zone with a free IP address", config.name);
            (EventKind::FargateNoCapacity, reason, power_loss.or(cause))
        };
        let message = || format!("Fargate launch fails and will be retried: {reason}");
        self.metrics.timeline.record(now, Weight::Step, cause, kind, profile as u64, message);
    }

    /// Delivers the watch event for a Ready micro-VM to the Fargate scheduler.
    pub(crate) fn on_micro_vm_ready(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some((_, generation)) = self.api.leader(CLOUD_CONTROLLER_MANAGER) else { return };
        if let Some(pod) = self.fargate.launcher.pod_of(node) {
            let observed_at = now + self.draw_watch_delay(WatchedObject::Pod(pod));
            calendar.schedule(observed_at, Event::Fargate(generation, FargateStep::NodeReady(node)));
        }
    }

    /// Sends the request that binds a pod to its micro-VM, if the micro-VM's Node is Ready.
    fn request_micro_vm_binding(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let Some(pod) = self.fargate.launcher.pod_of(node) else { return };
        let state = &self.cluster.pods[pod.index()];
        let is_waiting = state.object() == PodObjectState::Pending && state.node == Some(node);
        if is_waiting && self.cluster.nodes[node.index()].ready() == Some(Ready::True) {
            self.queue_controller_request(now, ApiOp::BindToMicroVm(pod, node), state.story, calendar);
        }
    }

    /// Handles a pod's binding to a micro-VM. If a second micro-VM was launched for the pod while the binding was in
    /// flight, the second micro-VM is terminated.
    pub(crate) fn on_pod_bound_to_micro_vm(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let duplicate_vm = state.node.filter(|other| *other != node && state.object() == PodObjectState::Pending);
        if state.object() == PodObjectState::Pending {
            self.fargate.launcher.record_time_to_binding(now.saturating_since(state.created));
        }
        self.on_pod_bound(now, pod, node, calendar);
        if let Some(duplicate_vm) = duplicate_vm {
            self.terminate_micro_vm(now, duplicate_vm, calendar);
        }
    }

    /// Schedules the termination of a deleted pod's micro-VM, if it has one.
    pub(crate) fn schedule_micro_vm_termination(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let Some(node) = self.cluster.pods[pod.index()].node.filter(|node| self.cluster.is_micro_vm(*node)) else {
            return;
        };
        let observed_at = now + self.draw_watch_delay(WatchedObject::Pod(pod));
        let generation = self.cluster.nodes[node.index()].generation();
        calendar.schedule(observed_at, Event::Instance(node, generation, InstanceStep::Drained));
    }

    /// Terminates a micro-VM and deletes its Node.
    pub(crate) fn terminate_micro_vm(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.nodes[node.index()].instance() != Instance::Terminated {
            self.terminate_instance(now, node, calendar);
        }
        if self.cluster.node_object_exists(node) {
            let cause = self.cluster.nodes[node.index()].story;
            self.queue_controller_request(now, ApiOp::DeleteNode(node), cause, calendar);
        }
    }

    /// Handles a terminated micro-VM. If its pod was not bound yet, queues the pod again.
    pub(crate) fn on_micro_vm_terminated(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.fargate.patching.forget_micro_vm(node) {
            schedule_next_zone_patch(&self.model, self.key, now, node, calendar);
        }
        let Some(pod) = self.fargate.launcher.record_termination(node) else { return };
        let state = &self.cluster.pods[pod.index()];
        if state.object() == PodObjectState::Pending && state.node == Some(node) {
            self.scheduler.forget_assumed_pod(&mut self.cluster, &mut self.bill, now, pod);
            self.fargate_queue().enqueue(now, pod);
            self.launch_queued_micro_vms(now, calendar);
        }
    }

    /// Starts to bill a pod's micro-VM. Fargate bills from the start of the image pull.
    pub(crate) fn start_micro_vm_billing(&mut self, now: SimTime, workload: WorkloadId, node: NodeId) {
        let Some(size) = self.fargate.launcher.size_of(workload) else { return };
        if !self.cluster.is_micro_vm(node) {
            return;
        }
        let state = &self.cluster.nodes[node.index()];
        self.bill.start_instance_billing(now, node, state.offering, state.zone, false);
        self.bill.add_pod_requests(now, node, size.milli_cpu, size.memory_mib);
        self.billing().update_instance_nat(now, node);
    }
}

impl FargateQueue<'_> {
    /// Queues the micro-VM launch for a pending pod, unless Fargate cannot run the pod.
    fn enqueue(&mut self, now: SimTime, pod: PodId) {
        let state = &mut self.cluster.pods[pod.index()];
        if state.object() != PodObjectState::Pending || state.node.is_some() || state.is_gated {
            return;
        }
        // A pod is queued again after a change of leader or the loss of its micro-VM, but is counted once.
        if !state.is_unschedulable {
            state.is_unschedulable = true;
            self.fargate.launcher.waiting += 1;
        }
        let (workload, cause) = (state.deployment, state.story);
        if self.fargate.launcher.size_of(workload).is_none()
            && let Some(need) = Platform::Fargate.refusal(Spec::of(self.model), workload.index())
        {
            let name = self.model.workload_name(workload.index());
            let message = || format!("{name} pod is Pending, because Fargate does not support {}", need.describe());
            self.timeline.record(now, Weight::Step, cause, EventKind::FargateNoSize, workload, message);
        } else if self.fargate.launcher.queue_launch(now, pod) {
            let fargate = &self.model.parameters.fargate;
            let message = || {
                let (burst, rate, parameter) = match fargate.cluster_rate < fargate.launch_rate {
                    true => (fargate.cluster_burst, fargate.cluster_rate, "fargate.cluster_rate"),
                    false => (fargate.launch_burst, fargate.launch_rate, "fargate.launch_rate"),
                };
                format!("Fargate throttles pod launches (burst {burst}, then {rate} per second: {parameter})")
            };
            self.timeline.record(now, Weight::Step, cause, EventKind::FargateThrottled, (), message);
        }
    }

    /// Stops counting a pod as waiting for a micro-VM, because the pod is Ready or deleted.
    pub(crate) fn on_pod_ready_or_deleted(&mut self, now: SimTime, pod: PodId, is_ready: bool) {
        let state = &mut self.cluster.pods[pod.index()];
        if !state.is_unschedulable {
            return;
        }
        state.is_unschedulable = false;
        let (elapsed, cause) = (now.saturating_since(state.created), state.story);
        let is_after_warm_up = state.created >= SimTime::ZERO + self.model.warm_up;
        let fargate = &mut self.fargate.launcher;
        fargate.waiting -= 1;
        if is_ready && is_after_warm_up {
            fargate.record_time_to_ready(elapsed);
        }
        if fargate.waiting == 0 {
            let message = || "all pods that waited for Fargate are Ready or deleted".to_owned();
            self.timeline.record(now, Weight::Outcome, cause, EventKind::FargatePlaced, (), message);
        }
    }
}
