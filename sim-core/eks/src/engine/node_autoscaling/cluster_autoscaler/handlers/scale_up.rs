//! The Cluster Autoscaler's main loop and scale-up:
//!
//! ```text
//! unschedulable pod -> scan -> some pods fit on existing and upcoming nodes -> estimate per group -> expander
//!     -> SetDesiredCapacity -> the Auto Scaling group launches instances -> nodes become Ready
//! EC2 launch fails -> seen at the next refresh -> desired size decreased, group in backoff -> another group scales up
//! nodes do not register in time -> their instances are terminated, group in backoff
//! the leader is down, or cannot reach the API server or AWS -> nothing scales
//! ```

use crate::cause::Cause;
use crate::engine::ec2::auto_scaling_group::ScaleUpLimit;
use crate::engine::event::steps::ClusterAutoscalerStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::{InvolvedObjects, Timeline};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::cluster_autoscaler::group_state::{Readiness, is_healthy};
use crate::engine::node_autoscaling::cluster_autoscaler::limits::describe_reached_limits;
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::{
    count_nodes_by_readiness, long_unregistered_nodes, min_size,
};
use crate::engine::node_autoscaling::cluster_autoscaler::scale_up::{
    GroupIncrease, ScaleUpDecision, pods_to_scale_up_for,
};
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::handlers::mark_node_requested_for_pods;
use crate::engine::node_autoscaling::simulation::{ClusterSnapshot, EquivalentPods, count_pods};
use crate::engine::world::World;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const EXPANDER_STREAM: StreamId = StreamId::new("cluster-autoscaler/expander");
const AWS_CALL_LATENCY_STREAM: StreamId = StreamId::new("cluster-autoscaler/call");

impl World {
    /// Handles an event of the Cluster Autoscaler.
    #[cold]
    pub(crate) fn handle_cluster_autoscaler_event(
        &mut self,
        now: SimTime,
        step: ClusterAutoscalerStep,
        calendar: &mut Calendar,
    ) {
        match step {
            ClusterAutoscalerStep::Scans if self.cluster_autoscaler.scan_loop.is_due(now) => {
                self.run_autoscaler_scan(now, calendar);
                let view =
                    ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
                let next = self.cluster_autoscaler.plan_next_scan(view, now);
                calendar.schedule(next, Event::ClusterAutoscaler(ClusterAutoscalerStep::Scans));
            }
            ClusterAutoscalerStep::Scans => {} // This event is stale: the scan was rescheduled to an earlier time.
            ClusterAutoscalerStep::Drains(node)
            | ClusterAutoscalerStep::DrainEnds(node)
            | ClusterAutoscalerStep::Removes(node) => {
                self.handle_node_removal_step(now, step, node, calendar);
            }
            ClusterAutoscalerStep::SizeSet(group, size) => {
                let cause = self.ec2.node_groups()[group.index()].story;
                self.set_desired_size(now, group, size, cause, calendar);
            }
        }
    }

    /// Runs one iteration of the main loop, like upstream's `RunOnce`.
    fn run_autoscaler_scan(&mut self, now: SimTime, calendar: &mut Calendar) {
        let scan = self.cluster_autoscaler.next_scan_number();
        self.node_autoscaler.prune_unschedulable_pods(&self.cluster.pods);
        if !self.check_autoscaler_can_scale(now, Scaler::ClusterAutoscaler) {
            return;
        }
        let view = ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
        self.cluster_autoscaler.cache_templates(view);
        let mut readiness = self.update_node_group_states(now);
        if readiness.iter().any(|group| group.long_unregistered > 0) {
            self.remove_unregistered_instances(now, calendar);
            readiness = count_nodes_by_readiness(self.cluster_view(), now);
        }
        let total = |count: fn(&Readiness) -> u32| readiness.iter().map(count).sum::<u32>();
        let (registered, unready) = (total(Readiness::nodes), total(|readiness| readiness.unready));
        if !is_healthy(&self.model.parameters.cluster_autoscaler, registered, unready) {
            let message = || format!("Cluster Autoscaler stops scaling: {unready} of {registered} nodes are NotReady");
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::AutoscalerUnhealthy, (), message);
            return self.cluster_autoscaler.scale_in.update_unneeded_nodes(now, &[]);
        }
        let view = ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
        for group in self.cluster_autoscaler.cancel_failed_launches(view, now) {
            self.ec2.set_desired_size(group, self.ec2.node_groups()[group.index()].instance_count());
        }
        let pending = pods_to_scale_up_for(self.cluster_view(), now);
        if pending.is_empty() {
            self.metrics.node_scaling_mut().set_limit_active(now, ScaleUpLimit::Size, false);
        }
        let is_scaling_up = !pending.is_empty() && self.try_scale_up(now, scan, &readiness, pending, calendar);
        if !is_scaling_up {
            self.run_scale_down(now, calendar);
        }
    }

    /// Terminates the instances that did not register in time. An instance is kept if its group is at its minimum size.
    fn remove_unregistered_instances(&mut self, now: SimTime, calendar: &mut Calendar) {
        for node in long_unregistered_nodes(self.cluster_view(), now) {
            let group = self.cluster.nodes[node.index()].group;
            let state = &self.ec2.node_groups()[group.index()];
            // An earlier termination may have made the group scale in, and remove this instance itself.
            let is_counted = self.cluster.nodes[node.index()].counts_toward_group();
            if is_counted && state.desired_size() > min_size(self.cluster_view(), group.index()) {
                let (cause, name) = (state.story, &self.model.cluster.node_groups[group.index()].name);
                let message = || {
                    format!(
                        "Cluster Autoscaler terminates an instance in node group {name} that did not register in time"
                    )
                };
                self.metrics.timeline.record(
                    now,
                    Weight::Turn,
                    cause,
                    EventKind::AutoscalerUnregistered,
                    group,
                    message,
                );
                let parameters = &self.model.parameters.cluster_autoscaler;
                self.cluster_autoscaler.groups[group.index()].record_unregistered_instance_removal(now, parameters);
                self.terminate_and_decrement_desired_size(now, node, calendar);
            }
        }
    }

    /// Detects failed and timed-out scale-ups, and returns the node counts of each group.
    fn update_node_group_states(&mut self, now: SimTime) -> Vec<Readiness> {
        let view = ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
        for group in self.cluster_autoscaler.refresh_auto_scaling_groups(view, self.key, now) {
            let (cause, name) =
                (self.ec2.node_groups()[group.index()].story, &self.model.cluster.node_groups[group.index()].name);
            let message =
                || format!("Cluster Autoscaler backs off node group {name}: EC2 failed to launch its instances");
            let subject = InvolvedObjects::from(group);
            let event =
                self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerRefused, subject, message);
            self.ec2.set_scaling_cause(group, event.or(cause));
        }
        let view = ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
        let readiness = count_nodes_by_readiness(view, now);
        for group in self.cluster_autoscaler.update_scale_up_requests(view, now, &readiness) {
            let (cause, name) =
                (self.ec2.node_groups()[group.index()].story, &self.model.cluster.node_groups[group.index()].name);
            let message = || format!("Cluster Autoscaler's scale-up of node group {name} times out (ScaleUpTimedOut)");
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerGivesUp, group, message);
        }
        readiness
    }

    /// Plans and applies a scale-up. Returns true if a group scales up, or if the autoscaler postpones the decision
    /// because more pods may follow.
    fn try_scale_up(
        &mut self,
        now: SimTime,
        scan: u64,
        readiness: &[Readiness],
        pending: Vec<EquivalentPods>,
        calendar: &mut Calendar,
    ) -> bool {
        let pods = count_pods(&pending);
        let mut draw = self.key.draw(EXPANDER_STREAM, 0, scan);
        let mut snapshot =
            ClusterSnapshot::new(&self.model, &self.cluster, &mut self.scheduler, &self.ec2, &self.node_autoscaler);
        let plan = self.cluster_autoscaler.plan_scale_up(&mut snapshot, now, readiness, pending, &mut draw);
        let (cause, timeline) = (snapshot.view().unschedulable_cause(), &mut self.metrics.timeline);
        if plan.relies_on_failed_launches {
            let message = || {
                "Cluster Autoscaler does not scale up for unschedulable pods: before version 1.36, it counts \
                 failed EC2 launches as upcoming nodes"
                    .to_owned()
            };
            timeline.record(now, Weight::Outcome, cause, EventKind::AutoscalerPhantoms, (), message);
        }
        match plan.decision {
            ScaleUpDecision::NotNeeded => {
                self.metrics.node_scaling_mut().set_limit_active(now, ScaleUpLimit::Size, false);
                false
            }
            ScaleUpDecision::WaitForMorePods => true,
            ScaleUpDecision::Expand { increases, schedulable_pods } => {
                let cause = record_unschedulable_pods_found(timeline, now, cause, pods, plan.pods_needing_new_nodes);
                self.metrics.node_scaling_mut().set_limit_active(now, ScaleUpLimit::Size, false);
                mark_node_requested_for_pods(
                    &mut self.node_autoscaler,
                    &self.cluster,
                    &mut self.metrics,
                    now,
                    &schedulable_pods,
                );
                for increase in increases {
                    self.increase_group_size(now, scan, increase, count_pods(&schedulable_pods), cause, calendar);
                }
                true
            }
            ScaleUpDecision::NoOptions { is_at_maximum_size } => {
                let cause = record_unschedulable_pods_found(timeline, now, cause, pods, plan.pods_needing_new_nodes);
                self.metrics.node_scaling_mut().set_limit_active(now, ScaleUpLimit::Size, is_at_maximum_size);
                let view = snapshot.view();
                let message = || match describe_reached_limits(view) {
                    Some(limits) if is_at_maximum_size => {
                        format!("the cluster has reached the Cluster Autoscaler's limit ({limits})")
                    }
                    _ => "no node group can scale up for the unschedulable pods: each is at its maximum size, in \
                          backoff or does not fit them"
                        .to_owned(),
                };
                self.metrics.timeline.record(now, Weight::Step, cause, EventKind::AutoscalerCannot, (), message);
                false
            }
        }
    }

    /// Calls AWS to increase a group's desired size. The next scan waits for the response.
    fn increase_group_size(
        &mut self,
        now: SimTime,
        scan: u64,
        GroupIncrease { group, added }: GroupIncrease,
        pod_count: u32,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let state = &self.ec2.node_groups()[group.index()];
        let (from, size) = (state.desired_size(), state.desired_size() + added);
        let name = &self.model.cluster.node_groups[group.index()].name;
        let subject = InvolvedObjects::from(group).with_dedup_key(scan);
        let (nodes, pods) = (counted(size as usize, "node"), counted(pod_count as usize, "pod"));
        let message = || format!("Cluster Autoscaler scales up {name} from {from} to {nodes} for {pods}");
        let event =
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerDecides, subject, message);
        self.ec2.set_scaling_cause(group, event.or(cause));
        self.cluster_autoscaler.register_scale_up(now, group, added);
        let distribution = &self.model.parameters.cluster_autoscaler.cloud_call_time;
        let response_at =
            now + distribution.duration(&mut self.key.draw(AWS_CALL_LATENCY_STREAM, u64::from(group.0), scan));
        self.cluster_autoscaler.scan_loop.record_scaling_action(response_at);
        calendar.schedule(response_at, Event::ClusterAutoscaler(ClusterAutoscalerStep::SizeSet(group, size)));
    }
}

/// Records in the timeline that a scan found `pods` unschedulable pods, of which `remaining` need a new node. Returns
/// the recorded event, which the scan's decisions cite as their cause.
fn record_unschedulable_pods_found(
    timeline: &mut Timeline,
    now: SimTime,
    cause: Cause,
    pods: u32,
    remaining: u32,
) -> Cause {
    // Scans that find the same two counts share one timeline event.
    let dedup_key = u64::from(pods) << 32 | u64::from(remaining);
    let upcoming = if remaining < pods {
        format!(", {} of which will fit on upcoming nodes", pods - remaining)
    } else {
        String::new()
    };
    let message = || format!("Cluster Autoscaler finds {}{upcoming}", counted(pods as usize, "unschedulable pod"));
    timeline.record(now, Weight::Step, cause, EventKind::AutoscalerScan, dedup_key, message).or(cause)
}
