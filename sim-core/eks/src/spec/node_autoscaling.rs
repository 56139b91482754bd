//! Queries about node autoscaling: which autoscaler manages a node group, and which scheduling constraints make
//! Karpenter spread nodes across zones.

use super::{Spec, SpreadSpec, WorkloadSpec};
use crate::objects::canonical_label;
use crate::plan::{AutoscalerKind, NodeGroup};
use std::ops::RangeInclusive;

impl Spec<'_> {
    /// Returns the workloads that run the Cluster Autoscaler or Karpenter.
    pub fn node_autoscaler_workloads(self) -> impl Iterator<Item = usize> {
        let autoscalers = self.plan.autoscaler.iter().chain(&self.objects.node_autoscaling.second);
        autoscalers.filter_map(|autoscaler| autoscaler.deployment)
    }

    /// Returns whether the cluster runs the Cluster Autoscaler, alone or in addition to Karpenter.
    pub fn has_cluster_autoscaler(self) -> bool {
        let mut autoscalers = self.plan.autoscaler.iter().chain(&self.objects.node_autoscaling.second);
        autoscalers.any(|autoscaler| matches!(autoscaler.kind, AutoscalerKind::ClusterAutoscaler { .. }))
    }

    /// Returns whether a Cluster Autoscaler runs and finds a node group, by the group's tags or by `--nodes`.
    pub fn is_discovered(self, group: &NodeGroup) -> bool {
        let discovery = self.objects.node_autoscaling.groups.get(&group.name);
        group.pool.is_none() && self.has_cluster_autoscaler() && !discovery.is_some_and(|it| it.is_undiscovered)
    }

    /// Returns the sizes that the Cluster Autoscaler may give a group. Both the group's own limits and those in
    /// `--nodes` apply.
    pub fn autoscaled_sizes(self, group: &NodeGroup) -> RangeInclusive<u32> {
        let discovery = self.objects.node_autoscaling.groups.get(&group.name);
        let [min, max] = discovery.and_then(|it| it.size_limits).unwrap_or([group.min, group.max]);
        group.min.max(min)..=group.max.min(max)
    }

    /// Returns whether the Cluster Autoscaler changes the size of a group.
    pub fn is_scaled_by_cluster_autoscaler(self, group: &NodeGroup) -> bool {
        let sizes = self.autoscaled_sizes(group);
        self.is_discovered(group) && sizes.end() > sizes.start()
    }

    /// Returns whether a group is a NodePool that launches nodes for pending pods. A static NodePool has a fixed node
    /// count instead.
    pub fn is_dynamic_node_pool(self, group: &NodeGroup) -> bool {
        let settings = self.objects.node_autoscaling.pools.get(&group.name);
        group.pool.is_some() && settings.is_none_or(|settings| settings.replicas.is_none())
    }

    /// Returns whether Karpenter considers `ScheduleAnyway` constraints and preferred affinities when it chooses which
    /// nodes to launch.
    pub fn karpenter_respects_preferences(self) -> bool {
        !self.objects.node_autoscaling.karpenter.ignores_preferences
    }
}

impl<'m> WorkloadSpec<'m> {
    /// Returns the topology spread constraints that spread the workload's own pods across zones. For CoreDNS, this
    /// includes the add-on's default constraint.
    pub fn zone_spread_constraints(&self) -> impl Iterator<Item = SpreadSpec<'m>> {
        let spreads = self.topology_spread().chain(self.coredns_default_spread());
        spreads.filter(move |spread| is_zone_label(spread.topology_key()) && self.is_selected_by_spread(spread))
    }

    /// Returns whether the workload's scheduling constraints make Karpenter launch its nodes in different zones.
    /// Without such constraints, a NodePool does not balance nodes across zones. Source: Karpenter documentation,
    /// Scheduling, "Topology Spread".
    pub fn is_spread_across_zones_by_karpenter(&self) -> bool {
        let is_respected = |is_required: bool| is_required || self.spec.karpenter_respects_preferences();
        let mut zone_terms = self.pod_affinity_terms().filter(|term| is_zone_label(term.topology_key()));
        self.zone_spread_constraints().any(|spread| is_respected(spread.is_required()))
            || zone_terms.any(|term| term.is_anti() && is_respected(term.weight().is_none()))
    }

    /// Returns the `DoNotSchedule` zone spread constraint, if any, that keeps pods unschedulable while one zone has no
    /// pods. `replicas` is the number of pods to schedule, and `zones` is the total number of zones.
    ///
    /// For example, `maxSkew: 1` with three zones allows only two pods while one zone is empty. This matters in a zone
    /// outage, because Karpenter still counts the failed zone as a topology domain (`buildDomainGroups`).
    pub fn spread_constraint_requiring_all_zones(&self, replicas: u32, zones: usize) -> Option<SpreadSpec<'m>> {
        let other_zones = zones.checked_sub(1).filter(|others| *others > 0)? as u32;
        let strictest = self.zone_spread_constraints().filter(SpreadSpec::is_required).min_by_key(SpreadSpec::max_skew);
        strictest.filter(|spread| replicas > spread.max_skew().saturating_mul(other_zones))
    }
}

/// Returns whether the values of a node label are the names or IDs of zones.
fn is_zone_label(key: &str) -> bool {
    let key = canonical_label(key);
    key.ends_with("/zone") || key.ends_with("/zone-id")
}
