//! Karpenter's provisioning:
//!
//! ```text
//! unschedulable pod -> batch: 1 s idle, 10 s at most -> scheduling simulation, which takes time for each pod
//!     -> some pods fit on existing and in-flight nodes -> the rest are packed onto NodeClaims
//!     -> CreateFleet launches the cheapest available offering -> Ready
//! no offering is available, or a limit is reached -> retried after 10 s
//! ```

use crate::cause::Cause;
use crate::engine::cluster::node::Launch;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::event::steps::{InstanceStep, KarpenterStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::handlers::mark_node_requested_for_pods;
use crate::engine::node_autoscaling::karpenter::node_claim::{LaunchId, NodeClaim};
use crate::engine::node_autoscaling::karpenter::provisioning::ProvisioningPlan;
use crate::engine::node_autoscaling::karpenter::scheduling::PodSource;
use crate::engine::node_autoscaling::karpenter::startup_taints;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::node_autoscaling::simulation::ClusterSnapshot;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId};
use crate::model::Model;
use crate::objects::KarpenterSettings;
use crate::plan::ZoneId;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const LAUNCH_TIME_STREAM: StreamId = StreamId::new("karpenter/launch");

/// The result of a `CreateFleet` call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CreateFleetResult {
    Launched(NodeId),
    InsufficientCapacity,
    Throttled,
}

impl World {
    /// Ends the batching window and provisions nodes for the pending pods.
    pub(super) fn run_provisioning(&mut self, now: SimTime, calendar: &mut Calendar) {
        let run_number = self.karpenter.close_batch();
        self.karpenter.drop_expired_unavailable_offerings(now);
        self.node_autoscaler.prune_unschedulable_pods(&self.cluster.pods);
        let is_idle = self.node_autoscaler.unschedulable.is_empty() && self.karpenter.leaving.is_empty();
        if is_idle && self.model.capacity_buffers.is_empty() {
            return;
        }
        if !is_idle && !self.karpenter.looks_again {
            self.karpenter.looks_again = true;
            let next = now + self.model.parameters.karpenter.requeue;
            calendar.schedule(next, Event::Karpenter(KarpenterStep::Requeued));
        }
        if self.check_autoscaler_can_scale(now, Scaler::Karpenter) {
            self.plan_and_launch_nodes(now, run_number, calendar);
        }
    }

    /// Launches nodes for the pending pods and the capacity buffers.
    fn plan_and_launch_nodes(&mut self, now: SimTime, run_number: u64, calendar: &mut Calendar) {
        let mut snapshot =
            ClusterSnapshot::new(&self.model, &self.cluster, &mut self.scheduler, &self.ec2, &self.node_autoscaler);
        let pdbs = BudgetView::new(&self.model, &self.cluster, &self.controllers, &self.metrics);
        let mut plan = self.karpenter.plan_provisioning(&mut snapshot, pdbs, now);
        self.karpenter.spare_on = plan.buffer_nodes();
        self.karpenter.homeless = plan.unscheduled_pod_count();
        let time_per_pod = self.model.objects.node_autoscaling.karpenter.time_per_pod;
        let duration = time_per_pod.unwrap_or(KarpenterSettings::DEFAULT_TIME_PER_POD) * plan.simulated_pod_count();
        let creation_times = self.karpenter.simulate_scheduling(now, duration, plan.claims.len());
        if self.karpenter.homeless == 0 && plan.claims.is_empty() {
            return;
        }
        let cause = self.cluster_view().unschedulable_cause();
        if plan.claims.is_empty() {
            let message = || {
                "no NodePool can launch a node for the unschedulable pods, because of limits, \
                requirements, topology spread or unavailable instance types"
                    .to_owned()
            };
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::KarpenterCannot, (), message);
            return;
        }
        let message = || provisioning_message(&self.model, &plan);
        let event =
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::KarpenterProvisions, run_number, message);
        let mut requested = 0;
        for (claim, created) in std::mem::take(&mut plan.claims).into_iter().zip(creation_times) {
            let id = LaunchId::Provisioning { run: run_number, nth: requested as u64 };
            if self.launch_node_claim(now, created, claim, id, event.or(cause), calendar)
                == CreateFleetResult::Throttled
            {
                break;
            }
            requested += 1;
        }
        mark_node_requested_for_pods(
            &mut self.node_autoscaler,
            &self.cluster,
            &mut self.metrics,
            now,
            &plan.pending_pods_on_claims(requested),
        );
    }

    /// Calls `CreateFleet` for a NodeClaim. EC2 launches the cheapest offering that is available in one of the
    /// NodeClaim's zones. The offering is chosen `now`, but the launch begins only once the NodeClaim is `created`.
    pub(super) fn launch_node_claim(
        &mut self,
        now: SimTime,
        created: SimTime,
        claim: NodeClaim,
        id: LaunchId,
        cause: Cause,
        calendar: &mut Calendar,
    ) -> CreateFleetResult {
        if self.model.pool_cannot_launch(self.karpenter.pools[claim.pool].group) {
            return CreateFleetResult::InsufficientCapacity;
        }
        if self.ec2.take_run_instances_token(now).is_err() {
            let message = || "EC2 throttles CreateFleet, so the remaining launches are retried later".to_owned();
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::KarpenterThrottled, (), message);
            return CreateFleetResult::Throttled;
        }
        if self.draw_aws_error(now, AwsCall::LaunchInstance, id.entity()).is_some() {
            return CreateFleetResult::Throttled;
        }
        let (pools, avoided_zone) = (self.karpenter.pools.clone(), self.karpenter.avoided_zone(self.cluster_view()));
        let (pool, parameters) = (&pools[claim.pool], &self.model.parameters.karpenter);
        let mut zones = self.model.cluster.node_groups[pool.group.index()].zones.clone();
        zones.retain(|zone| !claim.options.is_disjoint(&pool.options_by_zone[zone.index()]));
        let available = self.karpenter.available_options(pool, avoided_zone, now);
        let until = now + parameters.unavailable_time;
        let (mut refused, mut accepted) = (pool.no_options(), None);
        for index in claim.create_fleet_options(pool, &available, parameters.types_per_call as usize, self.key, id) {
            let option = &pool.launch_options[index];
            if !self.ec2_capacity().is_offering_unavailable(pool.group, option.zone, option.offering) {
                accepted = Some(Launch { group: pool.group, offering: option.offering, zone: option.zone });
                break;
            }
            refused.insert(index);
        }
        self.karpenter.unavailable_options.mark(pool.group, refused, until);
        if let Some(launch) = accepted {
            return CreateFleetResult::Launched(self.launch_karpenter_instance(now, created, launch, cause, calendar));
        }
        self.record_insufficient_capacity(now, pool.group, &zones, cause);
        CreateFleetResult::InsufficientCapacity
    }

    fn record_insufficient_capacity(&mut self, now: SimTime, group: GroupId, zones: &[ZoneId], cause: Cause) {
        let (shortage_cause, missing) = self.ec2_capacity().explain_launch_failure(group, zones);
        let name = &self.model.cluster.node_groups[group.index()].name;
        let location = if let [zone] = zones { self.model.zone_name(*zone) } else { "any of its zones".to_owned() };
        let text = format!(
            "NodePool {name} cannot launch in {location} and temporarily skips these instance types: no {missing}"
        );
        let message = self.ec2_capacity().launch_failure_message(group, zones, text);
        let subject = InvolvedObjects::from(group);
        self.metrics.timeline.record(
            now,
            Weight::Step,
            shortage_cause.or(cause),
            EventKind::KarpenterNoCapacity,
            subject,
            || message,
        );
    }

    fn launch_karpenter_instance(
        &mut self,
        now: SimTime,
        created: SimTime,
        launch: Launch,
        cause: Cause,
        calendar: &mut Calendar,
    ) -> NodeId {
        let (name, zone) =
            (&self.model.cluster.offering(launch.offering).instance_type, self.model.zone_name(launch.zone));
        let message = || format!("{name} instance launched in {zone}");
        let subject = InvolvedObjects::from(launch.zone).with_dedup_key(u64::from(launch.offering.0));
        let event =
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::KarpenterLaunched, subject, message);
        let node = self.request_instance(launch, event.or(cause), false);
        startup_taints::add_to_node(&self.model, &mut self.cluster, &mut self.scheduler, node);
        self.karpenter.launched.push((now, node));
        if let Some(lifetime) = self.cluster_view().node_pool(launch.group).map(|pool| pool.expire_after) {
            self.karpenter.set_expiration(node, now + lifetime);
        }
        let distribution = self.model.parameters.karpenter.launch_time.clone();
        self.instance_timers().schedule_step(
            created,
            node,
            &distribution,
            LAUNCH_TIME_STREAM,
            InstanceStep::Launched,
            calendar,
        );
        node
    }

    /// Launches or removes nodes until the size of each static NodePool equals its `replicas`. The nodes with the
    /// fewest pods are removed first.
    pub(super) fn reconcile_static_pools(&mut self, now: SimTime, calendar: &mut Calendar) {
        for group in (0..self.ec2.node_groups().len() as u16).map(GroupId) {
            let Some(size) = self.model.static_pool_size(group) else { continue };
            let disrupting = self.karpenter.disrupting_nodes();
            let nodes = self
                .cluster_view()
                .node_pool_nodes()
                .filter(|(id, node)| node.group == group && !disrupting.contains(id));
            let mut nodes: Vec<(usize, NodeId)> = nodes.map(|(id, node)| (node.pods().len(), id)).collect();
            for _ in nodes.len()..size as usize {
                let claim = self.karpenter.claim_for_static_pool(group);
                let id = LaunchId::StaticPool { node_count: self.cluster.nodes.len() as u64 };
                let result = self.launch_node_claim(now, now, claim, id, None, calendar);
                if !matches!(result, CreateFleetResult::Launched(_)) {
                    break;
                }
            }
            nodes.sort_unstable();
            for (_, node) in &nodes[..nodes.len().saturating_sub(size as usize)] {
                self.drain_karpenter_node(now, *node, (EventKind::KarpenterRemovesSurplus, None), calendar);
            }
        }
    }
}

impl Karpenter {
    /// Starts a batching window for provisioning, or extends the current window.
    pub(crate) fn trigger_provisioning(&mut self, model: &Model, now: SimTime, calendar: &mut Calendar) {
        if self.start_or_extend_batch(now)
            && let Some(at) = self.batch_end(&model.parameters.karpenter)
        {
            calendar.schedule(at, Event::Karpenter(KarpenterStep::Batched));
        }
    }
}

fn provisioning_message(model: &Model, plan: &ProvisioningPlan) -> String {
    let name = Scaler::Karpenter.display_name(model);
    let (pods, placeholders) = (
        plan.count_pods_on_claims(&[PodSource::Pending, PodSource::DeletingNode]),
        plan.count_pods_on_claims(&[PodSource::CapacityBuffer]),
    );
    let unschedulable = || counted(pods, "unschedulable pod");
    let purpose = match (pods, placeholders) {
        (_, 0) => format!("for {}", unschedulable()),
        (0, _) => format!("for {} in capacity buffers", counted(placeholders, "pod")),
        _ => format!("for {} and {placeholders} more in capacity buffers", unschedulable()),
    };
    format!("{name} requests {} from EC2 {purpose}", counted(plan.claims.len(), "node"))
}
