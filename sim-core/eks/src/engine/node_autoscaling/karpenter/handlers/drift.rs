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
use crate::engine::event::steps::KarpenterStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId};
use crate::objects::DisruptionReason;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};

const AMI: Purpose = Purpose::new("karpenter/ami");

impl World {
    /// Schedules Karpenter's discovery of the AMI for a new control plane version.
    pub(crate) fn pools_follow_upgrade(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        if self.model.cluster.node_groups.iter().any(|group| group.pool.is_some()) {
            self.cluster.karpenter.newest_ami.1 = cause;
            let mut draw = self.key.draw(AMI, u64::from(self.api.fleet.rolls()), 0);
            let discovered_at = now + self.model.parameters.karpenter.version_look.duration(&mut draw);
            calendar.schedule(discovered_at, Event::Karpenter(KarpenterStep::FindsAmi));
        }
    }

    /// Marks the nodes of one NodePool as drifted because of a new AMI. Without `pool`, marks those of all NodePools
    /// whose AMI follows the cluster version.
    pub(crate) fn ami_is_found(&mut self, now: SimTime, pool: Option<GroupId>, cause: Cause) {
        let follows_version = |group| !self.model.pool_settings(group).is_some_and(|settings| settings.has_custom_ami);
        let is_affected = |group: GroupId| pool.map_or_else(|| follows_version(group), |pool| pool == group);
        let drifted = &self.cluster.karpenter.drifted;
        let old = self.pool_nodes().filter(|(id, node)| is_affected(node.group) && !drifted.contains(id));
        let old: Vec<NodeId> = old.map(|(id, _)| id).collect();
        let (count, minor) = (old.len(), self.api.fleet.kind().minor);
        let note = || format!("Karpenter detects a new AMI and marks {} as Drifted", counted(count, "node"));
        let event =
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::KarpenterDrifted, now.as_nanos(), note);
        self.cluster.karpenter.newest_ami = (minor, event.or(cause));
        self.cluster.karpenter.drifted.extend(old);
        self.pools_have_version();
    }

    /// Replaces drifted nodes within the budgets, empty nodes first so that no evicted pod lands on them. With a
    /// `terminationGracePeriod`, blocked evictions do not protect a node.
    pub(crate) fn replace_drifted(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.cluster.karpenter.drifted.is_empty() || self.cluster.karpenter.disruption.is_some() {
            return;
        }
        let mut drifted = self.cluster.karpenter.drifted.clone();
        drifted.sort_by_key(|node| !self.has_no_pod_to_move(&self.cluster.nodes[node.index()]));
        let (mut left, cause) = (self.budgets(DisruptionReason::Drifted), self.cluster.karpenter.newest_ami.1);
        for node in drifted {
            let state = &self.cluster.nodes[node.index()];
            let group = state.group;
            let respects_blocked_pods = self.pool(group).is_some_and(|pool| pool.termination_grace_period.is_none());
            if left[group.index()] == 0
                || !self.is_disruptable(node)
                || respects_blocked_pods && !self.pods_may_leave(state)
            {
                continue;
            }
            let claims = match self.model.static_size(group) {
                Some(_) => Some(vec![self.cluster.static_claim(&self.model, group)]),
                None => self.claims_in_place_of(now, &[node]),
            };
            if let Some(claims) = claims {
                left[group.index()] -= 1;
                self.replace(now, vec![node], &claims, (EventKind::KarpenterReplacesDrifted, cause), calendar);
            }
        }
    }

    pub(crate) fn drift_may_end(&mut self, now: SimTime, cause: Cause) {
        self.pools_have_version();
        if self.cluster.karpenter.drifted.is_empty() {
            let note = || "Karpenter has replaced all drifted nodes".to_owned();
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::KarpenterNoDrift, now.as_nanos(), note);
        }
    }

    /// Sets the kubelet version of each NodePool without drifted nodes to that of the latest AMI.
    fn pools_have_version(&mut self) {
        let (minor, _) = self.cluster.karpenter.newest_ami;
        for group in (0..self.cluster.groups.len() as u16).map(GroupId) {
            let mut drifted = self.cluster.karpenter.drifted.iter();
            if self.is_of_pool(group) && !drifted.any(|node| self.cluster.nodes[node.index()].group == group) {
                self.cluster.groups[group.index()].kubelet = minor;
            }
        }
    }
}
