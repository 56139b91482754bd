//! The released method names of the network.

use crate::cause::Cause;
use crate::engine::network::api_endpoint_dns::{Addresses, Dns};
use crate::engine::network::coredns::CoreDns;
use crate::engine::network::interfaces::Interfaces;
use crate::engine::network::vpc::NatGateways;
use crate::engine::network::vpc::{DnsView, SiteAccess, SiteId, Vpc};
use crate::engine::network::vpc_cni::{AddressPool, PoolChange, PoolSettings};
use crate::engine::network::zonal_shift::ZonalShift;
use crate::engine::network::zones::{NetworkLink, Zones};
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::parameters::NetworkParameters;
use crate::plan::network::Network;
use crate::plan::{AwsService, Plan, ZoneId};
use sim_kernel::{Distribution, Draw, SimDuration, SimTime};

impl Addresses {
    forward!(lacking_in => difference(self, other: Addresses) -> Self);
}

impl Dns {
    forward!(kept => stale_pinned_addresses(&self, resolver: usize, view: DnsView) -> Option<Addresses>);
}

impl CoreDns {
    forward!(lists => update_endpoint(&mut self, deployment: WorkloadId, pod: PodId, listed: bool));
    forward!(listed => endpoints(&self) -> &[PodId]);
}

impl Interfaces {
    forward!(named => dns_addresses(&self) -> Addresses);
    forward!(strike => update_zone_fault_count(&mut self, zone: ZoneId, fails: bool, now: SimTime, cause: Cause));
    forward!(struck => zone_fault(&self, zone: ZoneId) -> Option<(SimTime, Cause)>);
}

impl Vpc {
    forward!(ways => access_of(&self, site: SiteId) -> SiteAccess);
    forward!(lets_join => can_nodes_join(&self, plan: &Plan, group: usize, zone: ZoneId) -> bool);

    #[doc(hidden)]
    #[inline]
    pub fn way_in<'p>(&self, site: SiteId, parameters: &'p NetworkParameters) -> &'p Distribution {
        self.external_round_trip(site, parameters)
    }

    forward!(moves_name => switch_endpoint_dns(&mut self));
    forward!(closes_old_ways => revoke_previous_access(&mut self) -> bool);
    forward!(ends_update => finish_update(&mut self));
    forward!(nat_fails => update_nat_fault_count(&mut self, nat: usize, fails: bool));
    forward!(nats_there => provisioned_nat_count(&self) -> u64);
    forward!(nat_begins_in => initialize_regional_nat(&mut self, zones: &[ZoneId]));
    forward!(nat_sets_out => start_nat_expansion(&mut self, zone: ZoneId) -> Option<u8>);
    forward!(nat_arrives => finish_nat_expansion(&mut self, nat: u8));
    forward!(endpoint_fails => update_endpoint_fault_count(&mut self, service: AwsService, fails: bool));
}

impl NatGateways {
    forward!(begins_in => initialize_presence(&mut self, is_present: impl Fn(usize) -> bool));
    forward!(fails => update_fault_count(&mut self, nat: usize, fails: bool));
    forward!(sets_out => start_expansion(&mut self, nat: usize) -> bool);
    forward!(arrives => finish_expansion(&mut self, nat: usize));
    forward!(reroutes => reroute(&mut self, nat: usize, to: usize));
}

impl AddressPool {
    forward!(waits => add_waiting_pod(&mut self, now: SimTime, pod: PodId, interval: SimDuration));
    forward!(takes_turn => take_due_sandbox_retry(&mut self, now: SimTime) -> Option<PodId>);
    forward!(waits_no_more => remove_waiting_pod(&mut self, pod: PodId));
    forward!(next_turn => plan_sandbox_retry(
        &mut self, now: SimTime, settings: &PoolSettings
    ) -> Option<(SimTime, PodId)>);
    forward!(loses_all_pods => unassign_all(&mut self) -> impl Iterator<Item = PodId> + use<>);
    forward!(wants => plan_pool_change(&mut self, now: SimTime, settings: &PoolSettings) -> Option<PoolChange>);
    forward!(due => plan_next_reconcile(&mut self, now: SimTime, settings: &PoolSettings) -> Option<SimTime>);
    forward!(gains => increase_pool(&mut self, now: SimTime, change: PoolChange, settings: &PoolSettings));
    forward!(gives => decrease_pool(&mut self, now: SimTime, change: PoolChange, settings: &PoolSettings) -> u32);
    forward!(waits_until => block_allocations_until(&mut self, time: SimTime));
    forward!(fails => record_ec2_failure(&mut self) -> u32);
}

impl ZonalShift {
    forward!(away => away_from(&self) -> Option<ZoneId>);
    forward!(begins_by_hand => start_manual_shift(&mut self, zone: ZoneId, step: u32) -> bool);
    forward!(ends_by_hand => end_manual_shift(&mut self, step: u32));
    forward!(is_impaired => add_zone_fault(&mut self, zone: ZoneId, step: u32));
    forward!(recovers => remove_zone_fault(&mut self, step: u32));
    forward!(aws_looks => update_autoshift(&mut self, zone: ZoneId));
    forward!(cordons => record_cordon(&mut self, node: NodeId));
    forward!(lets_go => take_cordoned_nodes(&mut self) -> Vec<NodeId>);
}

impl Zones {
    forward!(repeats => draw_retransmission_delay(
        &self, loss: f64, timeout: SimDuration, draw: &mut Draw
    ) -> SimDuration);
    forward!(repeated => draw_retransmission_delay_between(
        &self, a: ZoneId, b: ZoneId, one_way: SimDuration, draw: &mut Draw
    ) -> SimDuration);
    forward!(next_repeat => next_retransmission_at(
        &self, sent: SimTime, one_way: SimDuration, now: SimTime
    ) -> SimTime);
    forward!(ways_out => links_from(&self, zone: ZoneId) -> Vec<NetworkLink>);
    forward!(answers_outside => is_reachable_from_internet(&self, zone: ZoneId) -> bool);
    forward!(dark_since => power_off_since(&self, zone: ZoneId) -> Option<(SimTime, Cause)>);
    forward!(losses => power_failure_count(&self, zone: ZoneId) -> u32);
}

impl Network {
    forward!(groups_of_nodes => add_default_node_security_groups(
        &mut self, name: &str, managed: bool, ssh: bool
    ) -> Vec<usize>);
    forward!(group_named => ensure_security_group(&mut self, name: &str) -> usize);
}
