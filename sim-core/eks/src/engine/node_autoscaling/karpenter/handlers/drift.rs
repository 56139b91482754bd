//! Nodes that are no longer what their NodePool asks for:
//!
//! ```text
//! the control plane is upgraded -> FindsAmi | Karpenter finds a new AMI -> the nodes that are there have drifted
//! Looks -> as many of them as the budget of their pool lets go: nodes are launched for pods without room elsewhere -> Ready
//!     -> karpenter.rs: drained, terminated
//! ```
//!
//! Left out: changes of a pool's requirements, from which only some of its nodes drift.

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
    /// The control plane has a new version: Karpenter will find the AMI that goes with it.
    pub(crate) fn pools_follow_upgrade(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        if self.model.cluster.node_groups.iter().any(|group| group.pool.is_some()) {
            self.cluster.karpenter.newest_ami.1 = cause;
            let mut draw = self.key.draw(AMI, u64::from(self.api.fleet.rolls()), 0);
            let found = now + self.model.parameters.karpenter.version_look.duration(&mut draw);
            calendar.schedule(found, Event::Karpenter(KarpenterStep::FindsAmi));
        }
    }

    /// There is a new AMI for a NodePool, or for all: the nodes that are there run an old one.
    pub(crate) fn ami_is_found(&mut self, now: SimTime, pool: Option<GroupId>, cause: Cause) {
        let follows_version = |group| !self.model.pool_settings(group).is_some_and(|settings| settings.has_custom_ami);
        let runs_old = |group: GroupId| pool.map_or_else(|| follows_version(group), |pool| pool == group);
        let drifted = &self.cluster.karpenter.drifted;
        let old = self.pool_nodes().filter(|(id, node)| runs_old(node.group) && !drifted.contains(id));
        let old: Vec<NodeId> = old.map(|(id, _)| id).collect();
        let (count, minor) = (old.len(), self.api.fleet.kind().minor);
        let note = || format!("Karpenter detects a new AMI and marks {} as Drifted", counted(count, "node"));
        let story =
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::KarpenterDrifted, now.as_nanos(), note);
        self.cluster.karpenter.newest_ami = (minor, story.or(cause));
        self.cluster.karpenter.drifted.extend(old);
        self.pools_have_version();
    }

    /// The empty ones go first, so that nobody's pods come to them. Where a pool has a `terminationGracePeriod`, no
    /// disruption budget of a pod keeps a node.
    pub(crate) fn replace_drifted(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.cluster.karpenter.drifted.is_empty() || self.cluster.karpenter.disruption.is_some() {
            return;
        }
        let mut drifted = self.cluster.karpenter.drifted.clone();
        drifted.sort_by_key(|node| !self.has_no_pod_to_move(&self.cluster.nodes[node.index()]));
        let (mut left, story) = (self.budgets(DisruptionReason::Drifted), self.cluster.karpenter.newest_ami.1);
        for node in drifted {
            let state = &self.cluster.nodes[node.index()];
            let group = state.group;
            let has_patience = self.pool(group).is_some_and(|pool| pool.termination_grace_period.is_none());
            if left[group.index()] == 0 || !self.is_disruptable(node) || has_patience && !self.pods_may_leave(state) {
                continue;
            }
            let claims = match self.model.static_size(group) {
                Some(_) => Some(vec![self.cluster.static_claim(&self.model, group)]),
                None => self.claims_in_place_of(now, &[node]),
            };
            if let Some(claims) = claims {
                left[group.index()] -= 1;
                self.replace(now, vec![node], &claims, (EventKind::KarpenterReplacesDrifted, story), calendar);
            }
        }
    }

    /// A node that had drifted is gone; perhaps it was the last.
    pub(crate) fn drift_may_end(&mut self, now: SimTime, cause: Cause) {
        self.pools_have_version();
        if self.cluster.karpenter.drifted.is_empty() {
            let note = || "Karpenter has replaced all drifted nodes".to_owned();
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::KarpenterNoDrift, now.as_nanos(), note);
        }
    }

    /// The kubelets of a pool without drifted nodes are of the version of its AMI.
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
