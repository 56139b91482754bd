//! EC2 capacity checks: whether a launch would succeed now, and if not, why.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Instance;
use crate::engine::ec2::group_members::is_in_service;
use crate::engine::ec2::state::Ec2;
use crate::engine::faults::state::{ActiveFault, Faults};
use crate::engine::metrics::timeline::Message;
use crate::engine::network::state::Network;
use crate::engine::network::vpc_cni::subnet_index_in_zone;
use crate::engine::network::zones::Zones;
use crate::fault::{Effect, LaunchFilter, Target};
use crate::ids::{GroupId, NodeId, OfferingId};
use crate::model::Model;
use crate::plan::{AwsService, Offering, ZoneId};
use crate::record::SUBNET_IS_FULL;

/// A read-only view of everything that decides whether a launch succeeds.
#[derive(Clone, Copy)]
pub(crate) struct Ec2Capacity<'a> {
    pub(super) model: &'a Model,
    pub(super) cluster: &'a ClusterState,
    pub(super) ec2: &'a Ec2,
    pub(super) zones: &'a Zones,
    pub(super) network: &'a Network,
    pub(super) faults: &'a Faults,
}

impl Ec2Capacity<'_> {
    /// Returns `true` if none of a node group's instance types can be launched in a zone.
    pub(super) fn lacks_capacity(&self, group: GroupId, zone: ZoneId) -> bool {
        self.first_available_offering(group, zone).is_none()
    }

    /// Returns whether launching an offering in a zone would fail, because of a zonal shift, a power loss, an EC2
    /// outage, insufficient capacity, the vCPU quota or a full subnet.
    pub(crate) fn is_offering_unavailable(&self, group: GroupId, zone: ZoneId, offering: OfferingId) -> bool {
        self.zone_avoided_by_zonal_shift(group) == Some(zone)
            || !self.zones.has_power(zone)
            || self.faults.find(Target::AwsApi(AwsService::Ec2), Effect::OUTAGE).is_some()
            || self
                .capacity_shortages()
                .any(|(shortage, _)| shortage.matches(group, zone, self.model.cluster.offering(offering)))
            || self.vcpu_quota_exceeded_by(self.model.cluster.offering(offering)).is_some()
            || !self.has_free_ip_address(group.index(), zone)
    }

    /// Returns the first of a node group's offerings (instance type and capacity type) that can launch in a zone.
    ///
    /// A group with a mixed instances policy launches only On-Demand Instances until it has the required number of
    /// them. After that, it launches only Spot Instances.
    pub(super) fn first_available_offering(&self, group: GroupId, zone: ZoneId) -> Option<OfferingId> {
        let (cluster, config) = (&self.model.cluster, &self.model.cluster.node_groups[group.index()]);
        let needs_spot = config.mix.map(|mix| {
            let instances = self.cluster.nodes.iter().filter(|node| node.group == group && is_in_service(node));
            let on_demand = instances.filter(|node| !cluster.offering(node.offering).spot).count() as u32;
            on_demand >= mix.on_demand_of(self.ec2.node_groups[group.index()].instance_count() + 1)
        });
        let offerings = (cluster.first_offering(group.index()).0..).map(OfferingId).zip(&config.offerings);
        let mut matching = offerings.filter(|(_, offering)| needs_spot.is_none_or(|spot| spot == offering.spot));
        matching.find(|(id, _)| !self.is_offering_unavailable(group, zone, *id)).map(|(id, _)| id)
    }

    /// Explains why a node group cannot launch in `zones`. Returns the timeline event that caused the failure, and a
    /// phrase that names what is missing, such as "capacity" or "free IP address".
    pub(crate) fn explain_launch_failure(&self, group: GroupId, zones: &[ZoneId]) -> (Cause, &'static str) {
        if let Some(outage) = self.faults.find(Target::AwsApi(AwsService::Ec2), Effect::OUTAGE) {
            return (outage.cause, "response from the EC2 API");
        }
        let mut offerings = self.model.cluster.node_groups[group.index()].offerings.iter();
        let has_quota = self.faults.active().any(|fault| matches!(fault.target, Target::VcpuQuota { .. }));
        if has_quota && let Some(quota) = offerings.find_map(|offering| self.vcpu_quota_exceeded_by(offering)) {
            return (quota.cause, "vCPU quota left");
        }
        let shortage = self
            .capacity_shortages()
            .find(|(shortage, _)| zones.iter().any(|zone| shortage.matches_group_and_zone(group, *zone)));
        let power_loss = zones.iter().find_map(|zone| self.zones.power_off_since(*zone)).and_then(|(_, cause)| cause);
        let has_power = zones.iter().any(|zone| self.zones.has_power(*zone));
        match shortage {
            Some((_, cause)) if !self.is_blocked_only_by_full_subnet(group, zones) => {
                (cause.or(power_loss), "capacity")
            }
            _ if has_power => (power_loss, "free IP address"),
            _ => (power_loss, "capacity"),
        }
    }

    /// Converts `text` into the timeline message for a failed launch. Adds EC2's error code if a full subnet is the
    /// cause.
    pub(crate) fn launch_failure_message(&self, group: GroupId, zones: &[ZoneId], text: String) -> Message {
        let message = Message::from(text);
        if self.is_blocked_only_by_full_subnet(group, zones) { message.with_reason(SUBNET_IS_FULL) } else { message }
    }

    /// Returns the zone that a managed node group avoids during a zonal shift. EKS also suspends the group's zone
    /// rebalancing during the shift.
    pub(super) fn zone_avoided_by_zonal_shift(&self, group: GroupId) -> Option<ZoneId> {
        let zone = self.network.zonal_shift().away_from()?;
        self.model.cluster.node_groups[group.index()].managed.then_some(zone)
    }

    /// Returns whether a group's subnet in a zone has a free IP address. `group` is the index of a node group or of a
    /// Fargate profile. The profiles are numbered after the node groups.
    pub(crate) fn has_free_ip_address(&self, group: usize, zone: ZoneId) -> bool {
        self.network.interfaces.free_in(subnet_index_in_zone(&self.model.cluster, group, zone)) > 0
    }

    /// Returns whether any of `zones` has EC2 capacity for a node group, but no free IP address in the group's subnet.
    fn is_blocked_only_by_full_subnet(&self, group: GroupId, zones: &[ZoneId]) -> bool {
        let offerings = &self.model.cluster.node_groups[group.index()].offerings;
        zones.iter().copied().filter(|zone| self.zones.has_power(*zone)).any(|zone| {
            let is_available =
                |offering| !self.capacity_shortages().any(|(shortage, _)| shortage.matches(group, zone, offering));
            !self.has_free_ip_address(group.index(), zone) && offerings.iter().any(is_available)
        })
    }

    /// Returns the active insufficient-capacity faults. Each item holds a filter for the launches that fail, and the
    /// fault's timeline event.
    fn capacity_shortages(&self) -> impl Iterator<Item = (&LaunchFilter, Cause)> {
        self.faults.active().filter_map(|fault| match (&fault.target, &fault.effect) {
            (Target::InstanceLaunches(launches), Effect::Stop) => Some((launches, fault.cause)),
            _ => None,
        })
    }

    /// Returns the vCPU quota that would be exceeded by launching one more instance of `offering`, if any. Quotas are
    /// modelled as injected faults.
    fn vcpu_quota_exceeded_by(&self, offering: &Offering) -> Option<&ActiveFault> {
        let is_exceeded = |vcpus: u64| self.vcpus_in_use(offering.spot) + offering.vcpu() > vcpus;
        let mut quotas = self.faults.with_target(Target::VcpuQuota { spot: offering.spot });
        quotas.find(|fault| matches!(fault.effect, Effect::Limit(vcpus) if is_exceeded(vcpus)))
    }

    fn vcpus_in_use(&self, spot: bool) -> u64 {
        let all = (0..).map(NodeId).zip(&self.cluster.nodes);
        let instances =
            all.filter(|(id, node)| node.instance() != Instance::Terminated && !self.cluster.is_micro_vm(*id));
        let offerings = instances.map(|(_, node)| self.model.cluster.offering(node.offering));
        offerings.filter(|offering| offering.spot == spot).map(Offering::vcpu).sum()
    }
}
