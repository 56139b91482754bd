//! The labels and resources of a newly launched node, and the settings of its NodePool.

use super::Model;
use crate::ids::{GroupId, OfferingId};
use crate::objects::{
    GroupDiscovery, INSTANCE_MEMORY_LABEL, NodePoolSettings, ZONE_LABEL, canonical_label, instance_label,
};
use crate::plan::ZoneId;
use std::borrow::Cow;

/// The name of the resource that a node's root volume provides.
pub(super) const EPHEMERAL_STORAGE: &str = "ephemeral-storage";
/// The label with the zone ID, such as `euw1-az1`. The mapping to zone names differs between AWS accounts.
const ZONE_ID_LABEL: &str = "topology.k8s.aws/zone-id";

impl Model {
    /// Returns the NodePool settings of a node group, if it has any.
    pub(crate) fn pool_settings(&self, group: GroupId) -> Option<&NodePoolSettings> {
        self.objects.node_autoscaling.pools.get(&self.cluster.node_groups.get(group.index())?.name)
    }

    /// Returns whether a NodePool launches nothing, because it or its node class is not Ready.
    pub(crate) fn pool_cannot_launch(&self, group: GroupId) -> bool {
        self.pool_settings(group).is_some_and(|settings| settings.lacks_subnets || settings.is_not_ready)
    }

    /// Returns the gaps in the Cluster Autoscaler's knowledge of a node group, such as missing tags. Returns `None` if
    /// the autoscaler knows everything about the group.
    pub(crate) fn autoscaler_discovery_of(&self, group: usize) -> Option<&GroupDiscovery> {
        self.objects.node_autoscaling.groups.get(&self.cluster.node_groups.get(group)?.name)
    }

    /// Returns whether the Cluster Autoscaler's auto-discovery finds a node group.
    pub(crate) fn is_group_discovered(&self, group: usize) -> bool {
        self.autoscaler_discovery_of(group).is_none_or(|discovery| !discovery.is_undiscovered)
    }

    /// Returns whether a workload selects nodes by their zone ID, although no node shows the account's IDs.
    pub fn selects_unknown_zone_id(&self, workload: usize) -> bool {
        let spec = crate::spec::Spec::of(self).workload(workload);
        let selects = spec.node_selector().contains_key(ZONE_ID_LABEL)
            || spec.node_requirements().iter().any(|it| it.key == ZONE_ID_LABEL);
        selects && self.objects.nodes.iter().all(|node| !node.labels.contains_key(ZONE_ID_LABEL))
    }

    /// Returns the node count of a static NodePool, or `None` for any other group.
    pub(crate) fn static_pool_size(&self, group: GroupId) -> Option<u32> {
        let settings = self.pool_settings(group)?;
        Some(u64::from(settings.replicas?).min(settings.node_limit.unwrap_or(u64::MAX)) as u32)
    }

    /// Returns whether any NodePool uses the default AMIs, which Karpenter looks up in Systems Manager.
    pub(crate) fn karpenter_resolves_amis(&self) -> bool {
        let mut pools = (0..).map(GroupId).zip(&self.cluster.node_groups).filter(|(_, group)| group.pool.is_some());
        pools.any(|(id, _)| !self.pool_settings(id).is_some_and(|settings| settings.has_custom_ami))
    }

    /// Returns the value of a label on a new node with this offering and zone. The label may be set by the node group,
    /// the kubelet, AWS or Karpenter.
    pub(crate) fn new_node_label(&self, offering: OfferingId, zone: ZoneId, key: &str) -> Option<Cow<'_, str>> {
        let cluster = &self.plan.cluster;
        let (group, index) = cluster.locate_offering(offering)?;
        let (id, group) = (GroupId(group as u16), &cluster.node_groups[group]);
        let (offering, zone, canonical) =
            (&group.offerings[index], &cluster.zones[zone.index()].name, canonical_label(key));
        let choices = self.pool_settings(id).map_or(&[][..], |settings| &settings.label_choices);
        let chosen = choices.get(index * choices.len() / group.offerings.len()).and_then(|labels| labels.get(key));
        if let Some(value) = chosen.or(group.labels.get(key)).or(group.labels.get(canonical.as_ref())) {
            return Some(value.into());
        }
        let (is_pool, is_auto_mode) = (group.pool.is_some(), self.is_of_auto_mode(id));
        // EKS Auto Mode uses the prefix `eks.amazonaws.com/` for the instance labels that Karpenter puts under
        // `karpenter.k8s.aws/`.
        if key.starts_with("eks.amazonaws.com/instance-") && !is_auto_mode
            || key.starts_with("karpenter.k8s.aws/") && is_auto_mode
        {
            return None;
        }
        match canonical.as_ref() {
            ZONE_LABEL => Some(zone.into()),
            "topology.kubernetes.io/region" => Some(cluster.region.as_str().into()),
            ZONE_ID_LABEL => {
                let mut in_zone = self.objects.nodes.iter().filter(|node| node.zone == *zone);
                let observed = in_zone.find_map(|node| node.labels.get(ZONE_ID_LABEL));
                // Nodes have the label since 1.30 (its EKS release notes). The zone's name stands for an unknown ID.
                observed.or((is_pool || cluster.version.minor >= 30).then_some(zone)).map(Cow::from)
            }
            "eks.amazonaws.com/nodegroup" if group.managed => Some(group.name.as_str().into()),
            "eks.amazonaws.com/capacityType" if group.managed => Some(offering.capacity_type().into()),
            "eks.amazonaws.com/compute-type" if is_auto_mode => Some("auto".into()),
            "karpenter.sh/nodepool" if is_pool => Some(group.name.as_str().into()),
            "karpenter.sh/initialized" | "karpenter.sh/registered" if is_pool => Some("true".into()),
            key if key.starts_with("karpenter.") && !is_pool => None,
            INSTANCE_MEMORY_LABEL => {
                let known = &self.objects.node_autoscaling.instance_memory_mib;
                known.get(&offering.instance_type).map(|mib| mib.to_string().into())
            }
            key => instance_label(offering, key),
        }
    }

    /// Returns a new node's allocatable amount of a resource other than CPU, memory, pods and GPUs, in bytes or units.
    /// Returns `None` if the input does not specify the amount. The scheduler then treats the resource as unlimited.
    pub(crate) fn new_node_allocatable(&self, offering: OfferingId, resource: &str) -> Option<u64> {
        let cluster = &self.plan.cluster;
        let id = GroupId(cluster.group_of(offering) as u16);
        let group = &cluster.node_groups[id.index()];
        let siblings =
            || self.objects.nodes.iter().filter(|node| node.group == group.name && !node.other_allocatable.is_empty());
        let instance_type = &cluster.offering(offering).instance_type;
        let similar = siblings().find(|node| node.instance_type == *instance_type).or_else(|| siblings().next());
        match similar.map(|node| node.other_allocatable.get(resource).copied()) {
            Some(Some(amount)) => Some(amount),
            _ if resource == EPHEMERAL_STORAGE => {
                let default_gib =
                    if self.is_of_auto_mode(id) { AUTO_MODE_VOLUME_GIB } else { self.parameters.cost.volume_gib };
                Some(allocatable_ephemeral_storage(group.volume_gib.unwrap_or(default_gib)))
            }
            Some(None) => Some(0),
            None => None,
        }
    }
}

/// The size of an EKS Auto Mode node's data volume. Source: the EKS user guide, Create a Node Class.
pub(super) const AUTO_MODE_VOLUME_GIB: u64 = 80;

/// Returns the allocatable bytes of a volume. The kubelet keeps 10 % free (`nodefs.available`), and the EKS AMIs
/// reserve 1 GiB (`kubeReserved`).
fn allocatable_ephemeral_storage(volume_gib: u64) -> u64 {
    (volume_gib.saturating_mul(1 << 30) / 10 * 9).saturating_sub(1 << 30)
}

/// Returns the size of the volume that has `allocatable` bytes for pods, to the nearest GiB.
pub(super) fn volume_gib_with_allocatable(allocatable: u64) -> u64 {
    ((allocatable as f64 / f64::from(1 << 30) + 1.0) / 0.9).round() as u64
}
