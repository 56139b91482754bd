//! Karpenter's drift, when a NodePool gets a new AMI:
//!
//! ```text
//! control plane upgrade, or a new AMI release -> the existing nodes are marked as Drifted
//! poll -> within the NodePool's budget, replacements are launched for pods that do not fit elsewhere -> Ready
//!     -> the drifted nodes are drained and terminated
//! ```
//!
//! Left out: changes to a NodePool's requirements, which make only some of its nodes drift.

use crate::cause::Cause;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::node_autoscaling::simulation::ClusterSnapshot;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId};
use crate::model::Model;
use crate::objects::DisruptionReason;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const AMI_DISCOVERY_STREAM: StreamId = StreamId::new("karpenter/ami");

impl World {
    /// Marks the nodes of the NodePool `pool` as drifted because of a new AMI. If `pool` is `None`, marks the nodes of
    /// every NodePool whose AMI follows the cluster version.
    pub(crate) fn on_new_ami(&mut self, now: SimTime, pool: Option<GroupId>, cause: Cause) {
        let follows_version = |group| !self.model.pool_settings(group).is_some_and(|settings| settings.has_custom_ami);
        let is_affected = |group: GroupId| pool.map_or_else(|| follows_version(group), |pool| pool == group);
        let drifted = &self.karpenter.drifted;
        let old =
            self.cluster_view().node_pool_nodes().filter(|(id, node)| is_affected(node.group) && !drifted.contains(id));
        let old: Vec<NodeId> = old.map(|(id, _)| id).collect();
        let (count, minor) = (old.len(), self.api.fleet.spec().minor);
        let message = || format!("Karpenter detects a new AMI and marks {} as Drifted", counted(count, "node"));
        let event = self.metrics.timeline.record(
            now,
            Weight::Turn,
            cause,
            EventKind::KarpenterDrifted,
            now.as_nanos(),
            message,
        );
        self.karpenter.newest_ami = (minor, event.or(cause));
        self.karpenter.drifted.extend(old);
        self.karpenter.update_kubelet_versions(&self.model, &self.cluster, &mut self.ec2);
    }

    /// Replaces as many drifted nodes as the disruption budgets allow.
    pub(super) fn replace_drifted_nodes(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.karpenter.drifted.is_empty() || self.karpenter.pending_consolidation.is_some() {
            return;
        }
        let mut budgets = self.karpenter.remaining_disruption_budgets(self.cluster_view(), DisruptionReason::Drifted);
        let cause = self.karpenter.drift_cause();
        for node in self.karpenter.drift_candidates(self.cluster_view()) {
            let group = self.cluster.nodes[node.index()].group;
            if budgets[group.index()] == 0 {
                continue;
            }
            let mut snapshot =
                ClusterSnapshot::new(&self.model, &self.cluster, &mut self.scheduler, &self.ec2, &self.node_autoscaler);
            let pdbs = BudgetView::new(&self.model, &self.cluster, &self.controllers, &self.metrics);
            if let Some(claims) = self.karpenter.plan_drift_replacement(&mut snapshot, pdbs, now, node) {
                budgets[group.index()] -= 1;
                let kind = EventKind::KarpenterReplacesDrifted;
                self.start_node_replacement(now, vec![node], claims, kind, cause, calendar);
            }
        }
    }
}

impl Karpenter {
    /// Schedules Karpenter's discovery of the AMI for a new control plane version.
    pub(crate) fn schedule_ami_discovery(
        &mut self,
        model: &Model,
        key: RunKey,
        api: &ApiLayer,
        now: SimTime,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        if model.cluster.node_groups.iter().any(|group| group.pool.is_some()) {
            let (_, discovery_cause) = &mut self.newest_ami;
            *discovery_cause = cause;
            let mut draw = key.draw(AMI_DISCOVERY_STREAM, u64::from(api.fleet.rolls()), 0);
            let discovered_at = now + model.parameters.karpenter.version_look.duration(&mut draw);
            calendar.schedule(discovered_at, Event::Karpenter(KarpenterStep::FindsAmi));
        }
    }
}
