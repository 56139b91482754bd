//! Event handlers that both node autoscalers share. They track unschedulable pods and check that an autoscaler's leader
//! is able to scale. The `election` module handles leader election.
//!
//! ```text
//! unschedulable pod -> the Cluster Autoscaler and Karpenter are notified -> new nodes -> the pod is Ready or deleted
//! the leader must run, hold its Lease, resolve names, and reach the API server and AWS
//! ```

mod election;

use crate::cause::Cause;
use crate::engine::clients::connections::Peer;
use crate::engine::cluster::ClusterState;
use crate::engine::event::steps::ClusterAutoscalerStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::timeline::{InvolvedObjects, Message};
use crate::engine::node_autoscaling::autoscaler::{DisruptionRules, NodeAutoscaler, Scaler};
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::requirements::unreachable_karpenter_startup_service;
use crate::engine::node_autoscaling::simulation::EquivalentPods;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, NodeId, PodId};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::internal::SortedMap;
use sim_kernel::{SimTime, StreamId};

const FIRST_SCAN_OFFSET_STREAM: StreamId = StreamId::new("cluster-autoscaler/phase");
const API_CALL_STREAM: StreamId = StreamId::new("cluster-autoscaler/call");

impl World {
    /// Returns the read-only view of the cluster that the autoscalers' decisions use.
    pub(crate) fn cluster_view(&self) -> ClusterView<'_> {
        ClusterView::new(&self.model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler)
    }

    /// Starts the node autoscalers. The autoscalers are assumed to have been running for a long time, so each periodic
    /// timer first fires at a random point of its period.
    pub(crate) fn start_node_autoscalers(&mut self, calendar: &mut Calendar) {
        if self.model.autoscaler.is_none() {
            return;
        }
        let rules =
            (0..self.model.workload_count()).map(|index| self.model.workload(index).map(DisruptionRules::of_workload));
        self.node_autoscaler.disruption_rules = rules.map(Option::unwrap_or_default).collect();
        if Scaler::ClusterAutoscaler.config(&self.model).is_some() {
            let phase = self.key.draw(FIRST_SCAN_OFFSET_STREAM, 0, 0).uniform();
            let first = SimTime::ZERO + self.model.parameters.cluster_autoscaler.scan_interval.scaled(phase);
            self.cluster_autoscaler.scan_loop.set_first_scan_end(first);
            calendar.schedule(first, Event::ClusterAutoscaler(ClusterAutoscalerStep::Scans));
        }
        for scaler in Scaler::ALL {
            self.start_autoscaler_election(scaler.into(), calendar);
        }
        if Scaler::Karpenter.config(&self.model).is_some() {
            self.start_karpenter(calendar);
        }
    }

    /// Reports an unschedulable pod to the autoscalers. Each autoscaler may add a node for the pod, unaware of the
    /// other autoscaler.
    pub(crate) fn on_pod_unschedulable(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if self.model.autoscaler.is_none() || self.cluster.pods[pod.index()].is_daemon() {
            return;
        }
        self.node_autoscaler.unschedulable.push((now, pod, false));
        self.metrics.node_scaling_mut().waiting_pods += 1;
        if Scaler::Karpenter.config(&self.model).is_some() {
            self.karpenter.trigger_provisioning(&self.model, now, calendar);
        }
        if Scaler::ClusterAutoscaler.config(&self.model).is_some()
            && let Some(scan) = self.cluster_autoscaler.trigger_scan(&self.model, now)
        {
            calendar.schedule(scan, Event::ClusterAutoscaler(ClusterAutoscalerStep::Scans));
        }
    }

    /// Stops tracking a previously unschedulable pod after the pod has become Ready or was deleted.
    pub(crate) fn on_unschedulable_pod_resolved(&mut self, now: SimTime, pod: PodId, is_ready: bool) {
        if self.cluster.pods[pod.index()].has_fargate_profile() {
            return self.fargate_queue().on_pod_ready_or_deleted(now, pod, is_ready);
        }
        let state = &mut self.cluster.pods[pod.index()];
        if self.model.autoscaler.is_none() || state.is_daemon() || !std::mem::take(&mut state.is_unschedulable) {
            return;
        }
        let (created, cause) = (state.created, state.story);
        self.metrics.node_scaling_mut().waiting_pods -= 1;
        if is_ready {
            self.metrics.node_scaling_mut().on_pod_ready(now, created);
        }
        if self.metrics.node_scaling().waiting_pods == 0 {
            let text = || "all previously unschedulable pods are Ready or deleted".to_owned();
            self.metrics.timeline.record(now, Weight::Outcome, cause, EventKind::PodsPlaced, (), text);
        }
    }

    /// Returns whether a pod is running and reaches an API server that `is_usable`, through the `kubernetes` Service.
    pub(crate) fn pod_reaches_api_server(&self, pod: PodId, is_usable: &dyn Fn(ApiServerId) -> bool) -> bool {
        let state = &self.cluster.pods[pod.index()];
        // A pod in a subnet that is cut off may still reach an EKS network interface.
        let runs_behind_acl =
            |node: NodeId| state.endpoint_status().answers && self.node_network().acl_of(node).is_some();
        let Some(node) = state.node.filter(|node| state.endpoint_status().is_client || runs_behind_acl(*node)) else {
            return false;
        };
        let origin = self.node_network().origin_of(node);
        let endpoints = self.network.interfaces.endpoints();
        let mut addresses = (0..endpoints.len()).filter_map(|nth| endpoints.nth(nth));
        let mut draw = self.key.draw(API_CALL_STREAM, 1 << 32 | u64::from(pod.0), 0);
        addresses.any(|address| matches!(self.network_view().dial_result(origin, address, &mut draw), Peer::Answers(server) if is_usable(server)))
    }

    /// Checks that an autoscaler's pods can resolve the DNS names of AWS endpoints. On failure, records the reason in
    /// the timeline and returns that timeline event as the error.
    fn check_autoscaler_dns(&mut self, now: SimTime, scaler: Scaler) -> Result<(), Cause> {
        let failure =
            self.cluster_dns().external_lookup_failure(&self.traffic, !scaler.pod_settings(&self.model).uses_node_dns);
        let (Some((reason, cause)), Some(workload)) = (failure, scaler.workload(&self.model)) else { return Ok(()) };
        let text = || format!("{} cannot resolve AWS endpoints: {reason}", scaler.display_name(&self.model));
        Err(self
            .metrics
            .timeline
            .record(now, Weight::Turn, cause, EventKind::AutoscalerNoDns, workload, text)
            .or(cause))
    }

    /// Returns whether an autoscaler is able to scale now, and updates the metric for the time that it is stalled.
    ///
    /// The autoscaler's leader pod must be running, resolve DNS names, and reach the API server and AWS. EKS Auto Mode
    /// has no pod, and is able to scale whenever the cloud controller manager has a leader.
    pub(super) fn check_autoscaler_can_scale(&mut self, now: SimTime, scaler: Scaler) -> bool {
        let can_act = self.check_autoscaler_leader(now, scaler);
        let state = &mut self.node_autoscaler;
        state.lease_mut(scaler).is_autoscaler_stalled = !can_act;
        let all_can_act = Scaler::ALL.into_iter().all(|scaler| !state.lease(scaler).is_autoscaler_stalled);
        self.metrics.node_scaling_mut().on_autoscaler_iteration(now, !state.unschedulable.is_empty(), all_can_act);
        can_act
    }

    fn check_autoscaler_leader(&mut self, now: SimTime, scaler: Scaler) -> bool {
        let Some(workload) = scaler.workload(&self.model) else {
            return scaler.config(&self.model).is_some()
                && self.api.leader(Component::CloudControllerManager).is_some();
        };
        let leader = self.node_autoscaler.leader_pod(&self.cluster, now, scaler.into());
        let leader = leader.filter(|pod| self.pod_reaches_api_server(*pod, &|_| true));
        let holder = self.node_autoscaler.lease(scaler).holder().map(|pod| &self.cluster.pods[pod.index()]);
        let node = holder.and_then(|pod| pod.node);
        let cause = node.and_then(|node| self.cluster.nodes[node.index()].story).or(holder.and_then(|pod| pod.story));
        let name = scaler.display_name(&self.model);
        let stall_message =
            |reason: &str| Message::from(format!("{name} cannot add nodes for unschedulable pods: {reason}"));
        let (message, cause) = match leader.and(node) {
            None => (stall_message("it has no leader that is running and can reach the API server"), cause),
            Some(node) => match (self.check_autoscaler_dns(now, scaler), self.unreachable_aws_reason(scaler, node)) {
                (Err(event), _) => (stall_message("it cannot resolve AWS endpoints"), event),
                (_, Some((reason, nat))) => {
                    (stall_message(&reason).with_reason(reason).with_failed_nat_zone(nat), cause)
                }
                _ if scaler == Scaler::Karpenter => {
                    self.karpenter.has_started = true;
                    return true;
                }
                _ => return self.draw_aws_error(now, AwsCall::AutoScaling, 0).is_none(),
            },
        };
        if !self.node_autoscaler.unschedulable.is_empty() {
            let subject = InvolvedObjects::from(workload).with_dedup_key(u64::from(leader.is_some()));
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::AutoscalerIdle, subject, || message);
        }
        false
    }

    /// Returns the reason why an autoscaler's leader on `node` cannot reach AWS. If a failed NAT gateway is the cause,
    /// also returns the gateway's zone.
    fn unreachable_aws_reason(&self, scaler: Scaler, node: NodeId) -> Option<(String, Option<ZoneId>)> {
        let site = self.node_network().origin_of(node).site;
        if let Some(service) = self.network_view().first_unreachable_service(site, &scaler.aws_services()) {
            let reason = format!(
                "AWS {} is unreachable: {}",
                service.name(),
                self.network_view().service_unreachable_reason(site, service)
            );
            return Some((reason, self.network_view().failed_nat_zone_for_service(site, service)));
        }
        if scaler == Scaler::ClusterAutoscaler || self.karpenter.has_started {
            return None;
        }
        let service = unreachable_karpenter_startup_service(&self.model, self.vpc.access_of(site))?;
        let reason =
            format!("AWS {service} is unreachable: the subnet has no internet access and no VPC endpoint for it");
        Some((reason, None))
    }

    /// Returns whether Karpenter would receive a message from its interruption queue now and could act on it.
    pub(super) fn check_karpenter_can_handle_interruption(&mut self, now: SimTime) -> bool {
        if !self.check_autoscaler_can_scale(now, Scaler::Karpenter) {
            return false;
        }
        let leader = self.node_autoscaler.lease(Scaler::Karpenter).holder();
        // EKS Auto Mode has no pod and needs no queue.
        let Some(node) = leader.and_then(|pod| self.cluster.pods[pod.index()].node) else { return true };
        let settings = &self.model.objects.node_autoscaling.karpenter;
        let site = self.node_network().origin_of(node).site;
        let routes = self.vpc.access_of(site);
        let has_internet = routes.internet && self.network_view().has_egress(site, routes.nat);
        !settings.lacks_interruption_queue && (settings.has_sqs_endpoint || has_internet)
    }

    /// Makes an uncordoned node schedulable again.
    pub(crate) fn on_node_uncordoned(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.cluster.nodes[node.index()].clear_spec_unschedulable();
        self.update_node_schedulability(now, node, calendar);
    }
}

/// Marks `pods` as having a node requested for them, and records how long they waited for the request. Within a group
/// of equivalent pods, the oldest pods are marked first.
pub(super) fn mark_node_requested_for_pods(
    autoscaler: &mut NodeAutoscaler,
    cluster: &ClusterState,
    metrics: &mut Metrics,
    now: SimTime,
    pod_groups: &[EquivalentPods],
) {
    let mut left: SortedMap<_, u32> =
        pod_groups.iter().map(|pods| ((pods.key, pods.volume_zone), pods.count)).collect();
    for (since, pod, is_requested) in autoscaler.unschedulable.iter_mut().filter(|(_, _, is_requested)| !is_requested) {
        let equivalence_key = (PodKey::of(&cluster.pods[pod.index()]), cluster.volumes.zone_of(*pod));
        if let Some(left) = left.get_mut(&equivalence_key).filter(|left| **left > 0) {
            *left -= 1;
            *is_requested = true;
            metrics.node_scaling_mut().on_scale_up_requested(now, *since);
        }
    }
}
