//! Taints that are added to nodes during a run, for example because of a node condition or an injected fault.

use super::pod_templates::CompiledTemplate;
use super::{Placement, is_tolerated};
use crate::engine::cluster::node::{Node, Ready};
use crate::ids::NodeId;
use crate::plan::{Taint, TaintEffect, Toleration};

const DISK_PRESSURE: &str = "node.kubernetes.io/disk-pressure";
const MEMORY_PRESSURE: &str = "node.kubernetes.io/memory-pressure";

/// A set of the `NoSchedule` taints that mirror a node's condition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SystemTaints(u8);

impl SystemTaints {
    const NOT_READY: SystemTaints = SystemTaints(1);
    const UNREACHABLE: SystemTaints = SystemTaints(2);
    pub(super) const CORDONED: SystemTaints = SystemTaints(4);
    /// A placeholder taint that no pod tolerates. It marks a node that has not registered. It also marks an
    /// unschedulable node until `refresh_system_taints` has determined the node's exact taint.
    pub(super) const UNRESOLVED: SystemTaints = SystemTaints(8);
    const MEMORY_PRESSURE: SystemTaints = SystemTaints(16);
    /// All taints that make a node unschedulable.
    const UNSCHEDULABLE: SystemTaints = SystemTaints(15);

    /// Returns the taints that a pod tolerates. Every pod that is not BestEffort tolerates memory pressure, because the
    /// control plane adds that toleration.
    pub(super) fn tolerated_by(tolerations: &[Toleration], is_best_effort: bool) -> SystemTaints {
        let keys = [
            (SystemTaints::NOT_READY, "node.kubernetes.io/not-ready"),
            (SystemTaints::UNREACHABLE, "node.kubernetes.io/unreachable"),
            (SystemTaints::MEMORY_PRESSURE, MEMORY_PRESSURE),
        ];
        let mut tolerated = if is_best_effort { SystemTaints::default() } else { SystemTaints::MEMORY_PRESSURE };
        for (taint, key) in keys {
            if !tolerations.is_empty() && is_tolerated(&no_schedule_taint(key), tolerations) {
                tolerated.0 |= taint.0;
            }
        }
        tolerated
    }

    #[inline]
    pub(super) fn intersects(self, other: SystemTaints) -> bool {
        self.0 & other.0 != 0
    }

    #[inline]
    pub(super) fn without(self, other: SystemTaints) -> SystemTaints {
        SystemTaints(self.0 & !other.0)
    }

    #[inline]
    pub(super) fn is_empty(self) -> bool {
        self.0 == 0
    }

    fn with(self, other: SystemTaints) -> SystemTaints {
        SystemTaints(self.0 | other.0)
    }
}

impl Placement {
    /// Marks a node as schedulable or unschedulable for ordinary pods. Returns whether its state changed.
    pub fn set_schedulable(&mut self, node: NodeId, is_schedulable: bool) -> bool {
        let was_schedulable = self.is_schedulable(node);
        self.search.invalidate_node(node.index());
        let taints = &mut self.nodes[node.index()].taints;
        *taints = taints.without(SystemTaints::UNSCHEDULABLE);
        if !is_schedulable {
            *taints = taints.with(SystemTaints::UNRESOLVED);
            self.nodes_with_stale_taints.push(node);
        }
        was_schedulable != is_schedulable
    }

    /// Returns whether a node is Ready and not cordoned.
    pub(crate) fn is_schedulable(&self, node: NodeId) -> bool {
        !self.nodes[node.index()].taints.intersects(SystemTaints::UNSCHEDULABLE)
    }

    /// Determines the exact taint (cordoned, unreachable or not-ready) of each node that became unschedulable since the
    /// last call. The difference matters because a pod may tolerate some of these taints.
    pub(crate) fn refresh_system_taints(&mut self, nodes: &[Node]) {
        while let Some(node) = self.nodes_with_stale_taints.pop() {
            if self.is_schedulable(node) || !self.nodes[node.index()].has_node_object {
                continue;
            }
            let reason = match &nodes[node.index()] {
                node if node.is_cordoned_or_out_of_service() => SystemTaints::CORDONED,
                node if node.ready() == Some(Ready::Unknown) => SystemTaints::UNREACHABLE,
                _ => SystemTaints::NOT_READY,
            };
            let taints = &mut self.nodes[node.index()].taints;
            *taints = taints.without(SystemTaints::UNSCHEDULABLE).with(reason);
            self.search.invalidate_node(node.index());
        }
    }

    /// Adds or removes the memory pressure taint.
    pub(crate) fn set_memory_pressure_taint(&mut self, node: NodeId, has_pressure: bool) {
        let taints = &mut self.nodes[node.index()].taints;
        let pressure = SystemTaints::MEMORY_PRESSURE;
        *taints = if has_pressure { taints.with(pressure) } else { taints.without(pressure) };
        self.search.invalidate_node(node.index());
    }

    /// Adds a taint. A taint that is added twice must be removed twice.
    pub fn taint(&mut self, node: NodeId, taint: Taint) {
        self.added_taints.entry(node.index()).or_default().push(taint);
        self.search.invalidate_node(node.index());
    }

    /// Removes a taint, if the node has it.
    pub fn untaint(&mut self, node: NodeId, taint: &Taint) {
        let Some(taints) = self.added_taints.get_mut(&node.index()) else { return };
        if let Some(at) = taints.iter().position(|existing| existing == taint) {
            taints.remove(at);
            self.search.invalidate_node(node.index());
        }
        if taints.is_empty() {
            self.added_taints.remove(&node.index());
        }
    }

    /// Returns whether a taint was added to a node during the run, and is still there.
    pub(crate) fn has_taint(&self, node: NodeId, taint: &Taint) -> bool {
        self.added_taints.get(&node.index()).is_some_and(|taints| taints.contains(taint))
    }

    /// Returns whether a taint added during the run keeps a pod off a node.
    #[inline]
    pub(super) fn has_untolerated_taint(&self, template: &CompiledTemplate, node: usize) -> bool {
        !self.added_taints.is_empty()
            && self
                .untolerated_taint_effects(
                    &self.classes.constraint_results[template.constraints_index].tolerations,
                    node,
                )
                .any(|effect| effect != TaintEffect::PreferNoSchedule)
    }

    /// Returns the effect of each taint that was added to a node during the run and that `tolerations` do not match.
    pub(super) fn untolerated_taint_effects(
        &self,
        tolerations: &[Toleration],
        node: usize,
    ) -> impl Iterator<Item = TaintEffect> {
        let taints = self.added_taints.get(&node).into_iter().flatten();
        taints.filter(|taint| !is_tolerated(taint, tolerations)).map(|taint| taint.effect)
    }
}

/// Returns the tolerations of pressure taints that the DaemonSet controller adds (`AddOrUpdateDaemonPodTolerations`).
pub(super) fn daemon_set_tolerations() -> [Toleration; 2] {
    [DISK_PRESSURE, MEMORY_PRESSURE].map(|key| Toleration {
        key: Some(key.to_owned()),
        value: None,
        effect: Some(TaintEffect::NoSchedule),
    })
}

/// Returns the taint of a node that reports DiskPressure.
pub fn disk_pressure() -> Taint {
    no_schedule_taint(DISK_PRESSURE)
}

fn no_schedule_taint(key: &str) -> Taint {
    Taint { key: key.to_owned(), value: String::new(), effect: TaintEffect::NoSchedule }
}
