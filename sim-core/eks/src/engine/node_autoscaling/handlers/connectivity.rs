//! The checks that an autoscaler's leader can act. It must run, hold its Lease, resolve names, and reach the API server
//! and AWS. A check that fails records the reason in the timeline.

use crate::cause::Cause;
use crate::engine::clients::connections::Peer;
use crate::engine::faults::handlers::AwsCall;
use crate::engine::metrics::timeline::{InvolvedObjects, Message};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::requirements::unreachable_karpenter_startup_service;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, NodeId, PodId, WorkloadId};
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const API_CALL_STREAM: StreamId = StreamId::new("cluster-autoscaler/call");
/// Keeps the draws of pods apart from those of node groups, whose AWS calls use the same stream.
const POD_ENTITY_TAG: u64 = 1 << 32;

/// The reason why an autoscaler cannot add nodes.
enum Stall {
    NoWorkingLeader,
    /// Holds the timeline event that reports the failed lookups.
    NoDns(Cause),
    AwsUnreachable {
        reason: String,
        failed_nat_zone: Option<ZoneId>,
    },
}

impl Stall {
    fn into_message(self, autoscaler: &str) -> Message {
        let message =
            |reason: &str| Message::from(format!("{autoscaler} cannot add nodes for unschedulable pods: {reason}"));
        match self {
            Stall::NoWorkingLeader => message("it has no leader that is running and can reach the API server"),
            Stall::NoDns(_) => message("it cannot resolve AWS endpoints"),
            Stall::AwsUnreachable { reason, failed_nat_zone } => {
                message(&reason).with_reason(reason).with_failed_nat_zone(failed_nat_zone)
            }
        }
    }
}

impl World {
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
        let mut draw = self.key.draw(API_CALL_STREAM, POD_ENTITY_TAG | u64::from(pod.0), 0);
        addresses.any(|address| {
            let peer = self.network_view().dial_result(origin, address, &mut draw);
            matches!(peer, Peer::Answers(server) if is_usable(server))
        })
    }

    /// Checks that an autoscaler's pods can resolve the DNS names of AWS endpoints. On failure, records the reason in
    /// the timeline and returns that timeline event as the error.
    pub(super) fn check_autoscaler_dns(&mut self, now: SimTime, scaler: Scaler) -> Result<(), Cause> {
        let failure =
            self.cluster_dns().external_lookup_failure(&self.traffic, !scaler.pod_settings(&self.model).uses_node_dns);
        let (Some((reason, cause)), Some(workload)) = (failure, scaler.workload(&self.model)) else { return Ok(()) };
        let text = || format!("{} cannot resolve AWS endpoints: {reason}", scaler.display_name(&self.model));
        let event = self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::AutoscalerNoDns, workload, text);
        Err(event.or(cause))
    }

    /// Returns whether an autoscaler is able to scale now, and updates the metric for the time that it is stalled.
    ///
    /// The autoscaler's leader pod must be running, resolve DNS names, and reach the API server and AWS. EKS Auto Mode
    /// has no pod, and is able to scale whenever the cloud controller manager has a leader.
    pub(in crate::engine::node_autoscaling) fn check_autoscaler_can_scale(
        &mut self,
        now: SimTime,
        scaler: Scaler,
    ) -> bool {
        let can_act = match scaler.workload(&self.model) {
            None => {
                scaler.config(&self.model).is_some() && self.api.leader(Component::CloudControllerManager).is_some()
            }
            Some(workload) if !self.check_autoscaler_leader(now, scaler, workload) => false,
            // Karpenter meets AWS errors later, in each launch.
            Some(_) if scaler == Scaler::Karpenter => {
                self.karpenter.mark_started();
                true
            }
            Some(_) => self.draw_aws_error(now, AwsCall::AutoScaling, 0).is_none(),
        };
        let state = &mut self.node_autoscaler;
        state.lease_mut(scaler).is_autoscaler_stalled = !can_act;
        let all_can_act = Scaler::ALL.into_iter().all(|scaler| !state.lease(scaler).is_autoscaler_stalled);
        self.metrics.node_scaling_mut().on_autoscaler_iteration(now, !state.unschedulable.is_empty(), all_can_act);
        can_act
    }

    /// Returns whether the leader among the pods of `workload` reaches the API server and AWS. If it does not, and pods
    /// are waiting for a node, records why.
    fn check_autoscaler_leader(&mut self, now: SimTime, scaler: Scaler, workload: WorkloadId) -> bool {
        let leader = self.node_autoscaler.leader_pod(&self.cluster, now, scaler.into());
        let has_working_leader = leader.is_some_and(|pod| self.pod_reaches_api_server(pod, &|_| true));
        let holder = self.node_autoscaler.lease(scaler).holder().map(|pod| &self.cluster.pods[pod.index()]);
        let node = holder.and_then(|pod| pod.node);
        let holder_cause =
            node.and_then(|node| self.cluster.nodes[node.index()].story).or(holder.and_then(|pod| pod.story));
        let result = match node {
            Some(node) if has_working_leader => self
                .check_autoscaler_dns(now, scaler)
                .map_err(Stall::NoDns)
                .and_then(|()| self.check_aws_reachable(scaler, node)),
            _ => Err(Stall::NoWorkingLeader),
        };
        let Err(stall) = result else { return true };
        if !self.node_autoscaler.unschedulable.is_empty() {
            let cause = if let Stall::NoDns(event) = stall { event } else { holder_cause };
            let subject = InvolvedObjects::from(workload).with_dedup_key(u64::from(has_working_leader));
            let message = || stall.into_message(scaler.display_name(&self.model));
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::AutoscalerIdle, subject, message);
        }
        false
    }

    /// Checks that an autoscaler's leader on `node` reaches the AWS services that it calls.
    fn check_aws_reachable(&self, scaler: Scaler, node: NodeId) -> Result<(), Stall> {
        let site = self.node_network().origin_of(node).site;
        if let Some(service) = self.network_view().first_unreachable_service(site, &scaler.aws_services()) {
            let reason = format!(
                "AWS {} is unreachable: {}",
                service.name(),
                self.network_view().service_unreachable_reason(site, service)
            );
            let failed_nat_zone = self.network_view().failed_nat_zone_for_service(site, service);
            return Err(Stall::AwsUnreachable { reason, failed_nat_zone });
        }
        if scaler == Scaler::Karpenter
            && !self.karpenter.has_started()
            && let Some(service) = unreachable_karpenter_startup_service(&self.model, self.vpc.access_of(site))
        {
            let reason =
                format!("AWS {service} is unreachable: the subnet has no internet access and no VPC endpoint for it");
            return Err(Stall::AwsUnreachable { reason, failed_nat_zone: None });
        }
        Ok(())
    }

    /// Returns whether Karpenter would receive a message from its interruption queue now and could act on it.
    pub(in crate::engine::node_autoscaling) fn check_karpenter_can_handle_interruption(
        &mut self,
        now: SimTime,
    ) -> bool {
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
}
