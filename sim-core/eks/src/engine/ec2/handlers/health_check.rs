//! The health checks of Auto Scaling groups:
//!
//! ```text
//! instance fails or loses power -> its status checks fail -> the group waits a few minutes -+
//! instance is stopped, terminated or reclaimed -> the group's next periodic check ----------+
//!     -> waits for room in a batch of replacements -> terminated -> a replacement is launched
//! ```
//!
//! An instance is kept if it recovers before its replacement starts. A rebooting instance stays in the EC2 state
//! `running`, so it is not replaced. The periodic check sees a stop or termination once the operating system has shut
//! down.

use super::auto_scaling_group::AutoScaling;
use crate::engine::cluster::node::Instance;
use crate::engine::ec2::health_check::{UnhealthyInstance, batch_size};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId};
use crate::quantity::{counted, show_duration};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime, StreamId};

const HEALTH_CHECK_PHASE_STREAM: StreamId = StreamId::new("instance/health-check-phase");

impl World {
    /// Terminates an instance from outside its Auto Scaling group, as a user or EC2 does. The group launches no
    /// replacement before its next health check.
    pub(crate) fn terminate_instance_externally(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let group = self.cluster.nodes[node.index()].group;
        let needs_replacement = self.cluster_view().counts_toward_auto_scaling_group(node);
        if needs_replacement {
            self.ec2.node_groups[group.index()].replacements.terminated_count += 1;
        }
        self.terminate_instance(now, node, calendar);
        if needs_replacement {
            self.auto_scaling().replace_at_next_health_check(now, node, calendar);
        }
    }

    /// Handles an instance whose status checks have failed for long enough that Auto Scaling marks it unhealthy.
    pub(super) fn on_instance_impaired(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        match self.cluster_view().counts_toward_auto_scaling_group(node) {
            true => self.auto_scaling().queue_replacement(now, node, calendar),
            false => self.terminate_unhealthy_instance(now, node, calendar),
        }
    }

    /// Replaces the instances that a group has detected as unhealthy, until the current batch is full.
    #[cold]
    pub(crate) fn replace_unhealthy_instances(&mut self, now: SimTime, group: GroupId, calendar: &mut Calendar) {
        while let Some(position) = self.ec2.node_groups[group.index()].replacements.first_detected_index(now) {
            let state = &mut self.ec2.node_groups[group.index()];
            let (desired, queue) = (state.desired_size(), &mut state.replacements);
            let UnhealthyInstance { node, generation, .. } = queue.waiting[position];
            let host = &self.cluster.nodes[node.index()];
            let is_terminated = host.instance() == Instance::Terminated;
            // A scale-in can make the replacement of a terminated instance unnecessary.
            if host.generation() != generation || is_terminated && queue.terminated_count == 0 {
                queue.waiting.remove(position);
                continue;
            }
            if let Err(next_batch) = queue.begin_replacement(now, desired, &self.model.objects.instances) {
                if queue.next_batch_at.replace(next_batch) != Some(next_batch) {
                    calendar.schedule(next_batch, Event::ReplaceUnhealthy(group));
                }
                return self.auto_scaling().record_replacement_batch_full(now, node, desired);
            }
            queue.waiting.remove(position);
            match is_terminated {
                true => self.replace_terminated_instance(now, node, calendar),
                false => self.terminate_unhealthy_instance(now, node, calendar),
            }
        }
    }

    fn replace_terminated_instance(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.nodes[node.index()];
        let (group, zone, cause) = (state.group, state.zone, state.story);
        let name = self.model.zone_name(zone);
        let message = || format!("the health check of Auto Scaling finds a terminated instance in {name}");
        let kind = EventKind::InstanceFoundTerminated;
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, message);
        let state = &mut self.ec2.node_groups[group.index()];
        state.replacements.terminated_count -= 1;
        state.record_instance_loss(event.or(cause));
        self.reconcile_node_group(now, group, calendar);
    }

    /// Terminates a failed or stopped instance. The instance's Auto Scaling group then launches a replacement.
    fn terminate_unhealthy_instance(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
        let name = self.model.zone_name(zone);
        let message = || format!("Auto Scaling terminates an unhealthy instance in {name}");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::InstanceImpaired, zone, message);
        self.cluster.nodes[node.index()].story = event.or(cause);
        if self.cluster_view().counts_toward_auto_scaling_group(node) {
            let group = self.cluster.nodes[node.index()].group;
            self.ec2.node_groups[group.index()].record_instance_loss(event.or(cause));
        }
        self.terminate_instance(now, node, calendar);
    }
}

impl AutoScaling<'_> {
    /// Queues a stopped or terminated instance for replacement at its group's next periodic health check.
    pub(super) fn replace_at_next_health_check(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let check = self.next_health_check_time(now, self.cluster.nodes[node.index()].group);
        self.queue_replacement(check, node, calendar);
    }

    fn next_health_check_time(&self, now: SimTime, group: GroupId) -> SimTime {
        let interval = self.model.objects.instances.health_check_interval;
        if interval == SimDuration::ZERO {
            return now;
        }
        let fraction = self.key.draw(HEALTH_CHECK_PHASE_STREAM, u64::from(group.0), 0).uniform();
        let first = SimTime::ZERO + interval.scaled(fraction);
        first + interval * now.saturating_since(first).as_nanos().div_ceil(interval.as_nanos())
    }

    fn queue_replacement(&mut self, detected_at: SimTime, node: NodeId, calendar: &mut Calendar) {
        let state = &self.cluster.nodes[node.index()];
        let (group, instance) = (state.group, UnhealthyInstance { node, generation: state.generation(), detected_at });
        self.ec2.node_groups[group.index()].replacements.waiting.push(instance);
        calendar.schedule(detected_at, Event::ReplaceUnhealthy(group));
    }

    /// Records in the timeline that the replacement of `node` must wait for the next batch. `desired` is the desired
    /// size of the node's group.
    fn record_replacement_batch_full(&mut self, now: SimTime, node: NodeId, desired: u32) {
        let (state, settings) = (&self.cluster.nodes[node.index()], &self.model.objects.instances);
        let (group, cause) = (state.group, state.story);
        let name = &self.model.cluster.node_groups[group.index()].name;
        let message = || {
            let batch = counted(batch_size(desired, settings), "instance");
            let interval = show_duration(settings.health_check_interval);
            format!("Auto Scaling replaces only {batch} of node group {name} every {interval}")
        };
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::GroupBatchFull, group, message);
    }
}
