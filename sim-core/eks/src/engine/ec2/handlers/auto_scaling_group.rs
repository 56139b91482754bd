//! Auto Scaling groups: launching and terminating instances to reach the desired size.
//!
//! ```text
//! below the desired size -> launch in the smallest zone with capacity -> the instance boots
//! above it -> choose an instance in the largest zone -> drain it if the group is managed -> terminate
//! ```

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Launch, Node, Ready};
use crate::engine::ec2::auto_scaling_group::ScaleUpLimit;
use crate::engine::ec2::boot::termination_delay_of;
use crate::engine::ec2::capacity::Ec2Capacity;
use crate::engine::ec2::group_members::choose_instance_to_remove;
use crate::engine::ec2::state::Ec2;
use crate::engine::event::steps::InstanceStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::quantity::{counted, show_duration};
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const LAUNCH_TIME_STREAM: StreamId = StreamId::new("instance/launch");
const TERMINATION_TIME_STREAM: StreamId = StreamId::new("instance/retired");

/// The handler that schedules the retries, replacements and rebalance checks of Auto Scaling groups.
pub(super) struct AutoScaling<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) cluster: &'a ClusterState,
    pub(super) ec2: &'a mut Ec2,
    pub(super) metrics: &'a mut Metrics,
}

impl World {
    #[inline]
    pub(super) fn auto_scaling(&mut self) -> AutoScaling<'_> {
        AutoScaling {
            model: &self.model,
            key: self.key,
            cluster: &self.cluster,
            ec2: &mut self.ec2,
            metrics: &mut self.metrics,
        }
    }

    /// Starts the launch retries of the groups that begin the run below their desired size. This happens to a group
    /// whose subnets are full.
    pub(crate) fn start_initial_launch_retries(&mut self, calendar: &mut Calendar) {
        for index in 0..self.ec2.node_groups.len() {
            if self.ec2.node_groups[index].instance_count() < self.ec2.node_groups[index].desired_size() {
                self.reconcile_node_group(SimTime::ZERO, GroupId(index as u16), calendar);
            }
        }
    }

    /// Applies the scenario step `step_index`, which changes a group's desired, minimum or maximum size.
    pub(crate) fn resize_node_group(
        &mut self,
        now: SimTime,
        step_index: u32,
        group: GroupId,
        (desired, min, max): (Option<u32>, Option<u32>, Option<u32>),
        calendar: &mut Calendar,
    ) {
        let state = &mut self.ec2.node_groups[group.index()];
        state.set_size_limits(min, max);
        let before = state.desired_size();
        let desired = desired.unwrap_or(before);
        let changes_only_limits = min.or(max).is_some() && state.min().max(desired).min(state.max()) == before;
        if changes_only_limits {
            let text = || self.faults.step(step_index).description.clone();
            let involved = InvolvedObjects::from(group).with_dedup_key(u64::from(step_index));
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::GroupBounds, involved, text);
            return;
        }
        self.set_desired_size(now, group, desired, None, calendar);
    }

    /// Deletes a node group. EKS sets the group's sizes to zero and drains all nodes at once. After `drain_limit`, the
    /// instances are terminated even if pods remain (EKS user guide, `delete-managed-node-group.adoc`).
    pub(crate) fn delete_node_group(
        &mut self,
        now: SimTime,
        group: GroupId,
        drain_limit: SimDuration,
        calendar: &mut Calendar,
    ) {
        let config = &self.model.cluster.node_groups[group.index()];
        let message = || {
            let effect = match config.managed {
                true => format!("EKS drains all its nodes at once for at most {}", show_duration(drain_limit)),
                false => "its instances are terminated without a drain".to_owned(),
            };
            format!("node group {} is deleted, and {effect}", config.name)
        };
        let event = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::GroupDeleted, group, message);
        self.ec2.node_groups[group.index()].delete(drain_limit, event);
        // The drain timeout also applies to the nodes that an earlier scale-in is still draining.
        for node in (0..self.cluster.node_count()).map(NodeId) {
            if self.cluster.nodes[node.index()].group == group && self.cluster.is_awaiting_termination(node) {
                self.instance_timers().schedule_drain_deadline(now + drain_limit, node, calendar);
            }
        }
        self.reconcile_node_group(now, group, calendar);
    }

    /// Returns a read-only view of the state that decides whether EC2 launches succeed.
    pub(crate) fn ec2_capacity(&self) -> Ec2Capacity<'_> {
        let World { model, cluster, ec2, zones, network, faults, .. } = self;
        Ec2Capacity { model, cluster, ec2, zones, network, faults }
    }

    /// Sets a group's desired size and reconciles the group.
    pub(crate) fn set_desired_size(
        &mut self,
        now: SimTime,
        group: GroupId,
        desired: u32,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let name = self.model.cluster.node_groups[group.index()].name.clone();
        let state = &mut self.ec2.node_groups[group.index()];
        let before = state.desired_size();
        state.set_desired_size(desired);
        let after = state.desired_size();
        let subject = InvolvedObjects::from(group).with_dedup_key(u64::from(after)).with_scale_in(after < before);
        let message =
            || format!("node group {name} is scaled from {before} to {}", counted(after as usize, "instance"));
        let event = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::GroupScaled, subject, message);
        self.ec2.node_groups[group.index()].story = event;
        self.reconcile_node_group(now, group, calendar);
    }

    /// Launches or removes instances until a group has its desired size.
    #[cold]
    pub(crate) fn reconcile_node_group(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        if self.cluster_view().is_node_pool(group) {
            return; // Karpenter decides the size of a NodePool.
        }
        self.ec2.node_groups[group.index()].clear_scheduled_launch_retry();
        self.ec2.node_groups[group.index()].cancel_surplus_replacements();
        while self.ec2.node_groups[group.index()].needs_launch() {
            let Some(zone) = self.ec2.node_groups[group.index()]
                .zone_to_grow(|zone| self.ec2_capacity().lacks_capacity(group, zone))
            else {
                return self.retry_launch_after_insufficient_capacity(now, group, calendar);
            };
            if let Err(at) = self.ec2.run_instances_limiter.take(now) {
                return self.auto_scaling().retry_throttled_launch(now, group, at, calendar);
            }
            // Each launch of each group gets its own draw, even at the same instant.
            let caller = u64::from(group.0) << 32 | u64::from(self.ec2.node_groups[group.index()].instance_count());
            if self.draw_aws_error(now, AwsCall::LaunchInstance, caller).is_some() {
                return self.auto_scaling().retry_launch_after_api_error(now, group, calendar);
            }
            self.launch_group_instance(now, group, zone, calendar);
        }
        set_scale_up_blocker(&mut self.ec2, &mut self.metrics, now, group, None);
        while self.ec2.node_groups[group.index()].instance_count() > self.ec2.node_groups[group.index()].size() {
            self.remove_surplus_instance(now, group, calendar);
        }
        self.auto_scaling().schedule_rebalance_if_unbalanced(now, group, calendar);
    }

    fn retry_launch_after_insufficient_capacity(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        self.ec2.node_groups[group.index()].record_failed_launch(now);
        set_scale_up_blocker(&mut self.ec2, &mut self.metrics, now, group, Some(ScaleUpLimit::Capacity));
        if self.ec2.node_groups[group.index()].mark_launch_retry_scheduled() {
            let config = &self.model.cluster.node_groups[group.index()];
            let name = &config.name;
            let (cause, missing) = self.ec2_capacity().explain_launch_failure(group, &config.zones);
            let text =
                format!("node group {name} cannot launch an instance and will retry: no {missing} in any of its zones");
            let message = self.ec2_capacity().launch_failure_message(group, &config.zones, text);
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::GroupNoCapacity, group, || message);
            calendar.schedule(now + self.model.parameters.node_group.launch_failure_retry, Event::NodeGroup(group));
        }
    }

    fn launch_group_instance(&mut self, now: SimTime, group: GroupId, zone: ZoneId, calendar: &mut Calendar) {
        let offering = self
            .ec2_capacity()
            .first_available_offering(group, zone)
            .expect("the chosen zone has an available offering");
        let replaced = self.ec2.node_groups[group.index()].take_oldest_instance_loss();
        let config = &self.model.cluster.node_groups[group.index()];
        let instance_type = &self.model.cluster.offering(offering).instance_type;
        // The message names the instance type only if it differs from the group's preferred type.
        let is_fallback = *instance_type != config.preferred().instance_type;
        let of_type = if is_fallback { format!("{instance_type} ") } else { String::new() };
        let name = self.model.zone_name(zone);
        let (kind, prefix) = match replaced.is_some() {
            true => (EventKind::InstanceReplaced, "replacement "),
            false => (EventKind::InstanceLaunched, ""),
        };
        let cause = replaced.unwrap_or(self.ec2.node_groups[group.index()].story);
        let message = || format!("{prefix}{of_type}instance launched in {name}");
        let subject = InvolvedObjects::from(zone).with_dedup_key(u64::from(offering.0));
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, subject, message);
        let launch = Launch { group, offering, zone };
        let node = self.request_instance(launch, event, replaced.is_some());
        let distribution = self.model.parameters.node_group.launch_time.clone();
        self.instance_timers().schedule_step(
            now,
            node,
            &distribution,
            LAUNCH_TIME_STREAM,
            InstanceStep::Launched,
            calendar,
        );
    }

    /// Adds a node to the simulation for an instance that is about to launch, and reserves the instance's IP address.
    /// The Node object is created later, when the kubelet registers.
    pub(crate) fn request_instance(&mut self, launch: Launch, cause: Cause, is_replacement: bool) -> NodeId {
        self.ec2.record_launch(launch.group, launch.zone);
        self.metrics.cluster_mut().on_instance_launched(is_replacement);
        self.metrics.node_scaling_mut().on_instance_launched();
        let node = self.cluster.add_node(Node::ordered(launch, cause, is_replacement));
        self.scheduler.cache_mut().add(launch.zone, launch.offering, self.model.cluster.offering(launch.offering));
        self.controllers.on_node_added(launch.zone);
        self.kubelets.on_instance_added(&self.model, node, launch.group);
        self.network.on_node_added();
        self.ipam().allocate_node_address(node);
        node
    }

    /// Terminates an instance. The cloud controller manager deletes the Node object later, once the node is NotReady.
    pub(crate) fn terminate_instance(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let is_micro_vm = self.cluster.is_micro_vm(node);
        if !is_micro_vm {
            self.ec2.stop_counting_instance(&self.cluster.nodes[node.index()]);
        }
        let state = &mut self.cluster.nodes[node.index()];
        let (group, was_running) = (state.group, state.is_running());
        state.terminate();
        self.bill.stop_instance_billing(now, node);
        self.metrics.cluster_mut().on_instance_terminated(node);
        self.kill_node_processes(now, node, was_running);
        self.ipam().release_node_addresses(node);
        if self.cluster.nodes[node.index()].ready().is_some_and(|ready| ready != Ready::True) {
            self.controllers.queue_node_deletion(node);
        }
        self.karpenter_removals().on_instance_terminated(now, node);
        match is_micro_vm {
            true => self.on_micro_vm_terminated(now, node, calendar),
            false => self.reconcile_node_group(now, group, calendar),
        }
    }

    /// Removes one instance from a group that is above its desired size. In a managed node group, EKS first drains the
    /// node, up to a time limit. In other groups the instance is terminated while its pods still run.
    fn remove_surplus_instance(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        let node = choose_instance_to_remove(&self.model, &self.cluster, &self.ec2, group);
        let (zone, managed) = (self.cluster.zone_of(node), self.model.cluster.node_groups[group.index()].managed);
        let (cause, name) = (self.ec2.node_groups[group.index()].story, self.model.zone_name(zone));
        let (kind, action) = match managed {
            true => (EventKind::NodeDrained, "cordons and drains a node"),
            false => (EventKind::InstanceRetired, "terminates an instance without draining it"),
        };
        let message = || format!("scale-in {action} in {name}");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, message);
        self.cluster.nodes[node.index()].story = event.or(cause);
        let after_deletion = self.ec2.node_groups[group.index()].deletion_drain_timeout();
        let timeout = if managed {
            after_deletion.unwrap_or(self.model.parameters.node_group.drain_limit)
        } else {
            SimDuration::ZERO
        };
        self.schedule_instance_removal(now, node, timeout, managed, calendar);
    }

    /// Cordons a node, stops counting it toward its group's size, and terminates its instance after `timeout`. If
    /// `should_drain` is set, also evicts the node's pods, and terminates the instance early once the node is empty.
    pub(super) fn schedule_instance_removal(
        &mut self,
        now: SimTime,
        node: NodeId,
        timeout: SimDuration,
        should_drain: bool,
        calendar: &mut Calendar,
    ) {
        self.ec2.stop_counting_instance(&self.cluster.nodes[node.index()]);
        self.cluster.nodes[node.index()].cordon();
        self.scheduler.cache_mut().set_schedulable(node, false);
        self.instance_timers().schedule_drain_deadline(now + timeout, node, calendar);
        if should_drain {
            for pod in self.cluster.nodes[node.index()].pods().to_vec() {
                self.request_eviction(now, pod, calendar);
            }
            self.terminate_cordoned_node_if_drained(now, node, calendar);
        }
    }

    /// Schedules the termination of a node that is cordoned for removal, if only DaemonSet and finished pods remain.
    pub(crate) fn terminate_cordoned_node_if_drained(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.is_awaiting_termination(node)
            && self.cluster_view().is_node_empty(&self.cluster.nodes[node.index()])
        {
            let distribution = self.model.parameters.node_group.terminate_time.clone();
            let from = now + termination_delay_of(&self.model, &self.cluster, node);
            self.instance_timers().schedule_step(
                from,
                node,
                &distribution,
                TERMINATION_TIME_STREAM,
                InstanceStep::Drained,
                calendar,
            );
        }
    }

    /// Shuts down an instance that its group has removed or that EC2 has reclaimed. Any remaining pods are killed,
    /// unless the kubelet performs a graceful node shutdown.
    pub(super) fn shut_down_instance(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if !self.cluster.nodes[node.index()].is_shutting_down() {
            let pods = self.cluster.nodes[node.index()].pods().iter().map(|pod| &self.cluster.pods[pod.index()]);
            let killed = pods.filter(|pod| pod.endpoint_status().serving).count() as u64;
            self.metrics.cluster_mut().on_pods_killed(killed);
            if self.begin_graceful_shutdown(now, node, calendar) {
                return;
            }
            if killed > 0 {
                let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
                let name = self.model.zone_name(zone);
                let message = || format!("an instance in {name} is terminated while its pods still serve traffic");
                let event =
                    self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodsKilled, zone, message);
                self.cluster.nodes[node.index()].story = event.or(cause);
            }
        }
        self.terminate_instance_externally(now, node, calendar);
    }
}

impl AutoScaling<'_> {
    fn retry_launch_after_api_error(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        set_scale_up_blocker(self.ec2, self.metrics, now, group, Some(ScaleUpLimit::Throttling));
        if self.ec2.node_groups[group.index()].mark_launch_retry_scheduled() {
            calendar.schedule(now + self.model.parameters.node_group.launch_failure_retry, Event::NodeGroup(group));
        }
    }

    /// Schedules the retry of a throttled launch for `at`. Each group gets a small offset, so that the groups do not
    /// all retry at once.
    fn retry_throttled_launch(&mut self, now: SimTime, group: GroupId, at: SimTime, calendar: &mut Calendar) {
        set_scale_up_blocker(self.ec2, self.metrics, now, group, Some(ScaleUpLimit::Throttling));
        if self.ec2.node_groups[group.index()].mark_launch_retry_scheduled() {
            let name = &self.model.cluster.node_groups[group.index()].name;
            let cause = self.ec2.node_groups[group.index()].story;
            let message = || format!("EC2 throttles RunInstances: node group {name} launches instances one at a time");
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::GroupThrottled, group, message);
            let stagger = self.model.parameters.controllers.pace * u64::from(group.0);
            calendar.schedule(at + stagger, Event::NodeGroup(group));
        }
    }
}

/// Sets the reason why a group is below its desired size. Also updates the metrics that measure how long any group has
/// been blocked by missing capacity or by throttling.
fn set_scale_up_blocker(
    ec2: &mut Ec2,
    metrics: &mut Metrics,
    now: SimTime,
    group: GroupId,
    limit: Option<ScaleUpLimit>,
) {
    ec2.node_groups[group.index()].limit = limit;
    for limit in [ScaleUpLimit::Capacity, ScaleUpLimit::Throttling] {
        let is_limited = ec2.node_groups.iter().any(|group| group.limit == Some(limit));
        metrics.node_scaling_mut().set_limit_active(now, limit, is_limited);
    }
}
