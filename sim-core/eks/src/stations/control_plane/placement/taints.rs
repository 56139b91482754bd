//! Taints that single nodes get during a run, on top of those of their group.

use super::{Need, Placement, is_tolerated};
use crate::ids::{DeploymentId, NodeId};
use crate::plan::{Taint, TaintEffect, Toleration};

const DISK_PRESSURE: &str = "node.kubernetes.io/disk-pressure";

impl Placement {
    /// Adds a taint. One that is added twice has to be removed twice.
    pub fn taint(&mut self, node: NodeId, taint: Taint) {
        self.taints.entry(node.index()).or_default().push(taint);
    }

    /// Removes a taint, if the node has it.
    pub fn untaint(&mut self, node: NodeId, taint: &Taint) {
        let Some(taints) = self.taints.get_mut(&node.index()) else { return };
        if let Some(at) = taints.iter().position(|own| own == taint) {
            taints.remove(at);
        }
        if taints.is_empty() {
            self.taints.remove(&node.index());
        }
    }

    /// Whether the pods of a workload have to leave a node for such a taint.
    pub fn expels(&self, workload: DeploymentId, node: NodeId) -> bool {
        self.has_untolerated(&self.needs[workload.index()], node.index(), &[TaintEffect::NoExecute])
    }

    /// Whether such a taint keeps new pods away.
    #[inline]
    pub(super) fn repels(&self, need: &Need, node: usize) -> bool {
        !self.taints.is_empty() && self.has_untolerated(need, node, &[TaintEffect::NoSchedule, TaintEffect::NoExecute])
    }

    #[cold]
    fn has_untolerated(&self, need: &Need, node: usize, effects: &[TaintEffect]) -> bool {
        let mut taints = self.taints.get(&node).into_iter().flatten();
        taints.any(|taint| effects.contains(&taint.effect) && !is_tolerated(taint, &need.tolerations))
    }
}

impl Need {
    /// The DaemonSet controller lets its pods tolerate DiskPressure.
    pub(super) fn for_daemons(mut self) -> Self {
        self.tolerations.push(Toleration {
            key: Some(DISK_PRESSURE.to_owned()),
            value: None,
            effect: Some(TaintEffect::NoSchedule),
        });
        self
    }
}

/// The taint of a node that reports DiskPressure.
pub fn disk_pressure() -> Taint {
    Taint { key: DISK_PRESSURE.to_owned(), value: String::new(), effect: TaintEffect::NoSchedule }
}
