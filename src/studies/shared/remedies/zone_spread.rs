//! Chooses between a required and a preferred zone spread, depending on the autoscaler that launches a workload's
//! nodes.
//!
//! Karpenter counts every zone of a NodePool as a topology domain. This includes a failed zone, even with
//! `nodeTaintsPolicy: Honor`. If a required spread allows a pod only in the failed zone, the pod stays Pending.
//! Karpenter follows a preferred spread where possible, and otherwise ignores it.
//!
//! The Cluster Autoscaler cannot choose the zone of a new node. It assumes that all new nodes of a group are in the
//! zone of one existing node (`MixedTemplateNodeInfoProvider`). So a multi-zone group may launch no suitable node for a
//! pod that needs a specific zone.

use super::target::Workload;
use sim_eks::objects::{ZONE_LABEL, canonical_label};
use sim_eks::plan::{NodeGroup, Operator, ZoneId};
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

impl<'m> Workload<'m> {
    /// Returns the node groups and NodePools that the pods fit on.
    pub fn eligible_node_groups(self) -> impl Iterator<Item = &'m NodeGroup> {
        self.demand.eligible_node_groups[self.index].iter().map(move |index| &self.model.cluster.node_groups[*index])
    }

    /// Returns whether the pods' own node selector or affinity keeps them in one zone.
    pub fn names_one_zone(self) -> bool {
        let is_zone = |key: &str| canonical_label(key) == ZONE_LABEL;
        let rules = self.spec().node_affinity_by_setting_path().flat_map(|(_, rules)| rules);
        let named = rules.filter(|it| is_zone(&it.key) && it.operator == Operator::In).flat_map(|it| &it.values);
        self.node_selector.keys().any(|key| is_zone(key)) || SortedSet::from_iter(named).len() == 1
    }

    pub fn can_use_several_zones(self) -> bool {
        let zones: SortedSet<&ZoneId> = self.eligible_node_groups().flat_map(|group| &group.zones).collect();
        zones.len() > 1 && !self.names_one_zone()
    }

    /// Returns whether Karpenter launches nodes for the pods.
    pub fn runs_on_node_pool(self) -> bool {
        self.eligible_node_groups().any(|group| Spec::of(self.model).is_dynamic_node_pool(group))
    }

    /// Returns whether a `ScheduleAnyway` zone spread suits the pods better than a required one.
    pub fn suits_preferred_zone_spread(self) -> bool {
        match self.runs_on_node_pool() {
            true => Spec::of(self.model).karpenter_respects_preferences(),
            false => !self.suits_required_zone_spread(),
        }
    }

    /// Returns whether a `DoNotSchedule` zone spread suits the workload. It does if the autoscaler can launch nodes in
    /// the zones that the spread requires, or if Karpenter is configured to ignore preferred spreads.
    pub fn suits_required_zone_spread(self) -> bool {
        let spec = Spec::of(self.model);
        let zones: SortedSet<ZoneId> =
            self.eligible_node_groups().flat_map(|group| group.zones.iter().copied()).collect();
        // With fewer replicas than zones, a pod always has a choice of zones.
        if (self.peak_replicas().max(self.spec().hpa_max_replicas().unwrap_or(0)).max(2) as usize) < zones.len() {
            return true;
        }
        if self.runs_on_node_pool() {
            return !spec.karpenter_respects_preferences();
        }
        let autoscaled: Vec<&NodeGroup> =
            self.eligible_node_groups().filter(|group| spec.is_scaled_by_cluster_autoscaler(group)).collect();
        autoscaled.is_empty() || autoscaled.iter().any(|group| group.zones.len() == 1)
    }

    /// Returns whether a pod of the workload can be restricted to a single zone, by its volume or by a required zone
    /// spread.
    pub fn needs_specific_zone(self) -> bool {
        let spec = self.spec();
        spec.has_zonal_volume()
            || self.replicas > 1 && spec.zone_spread_constraints().any(|spread| spread.is_required())
    }
}
