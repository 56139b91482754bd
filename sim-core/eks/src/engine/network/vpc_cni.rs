//! The VPC CNI's IP address pool on one node: its ENIs, their secondary addresses or prefixes, and the pods that use
//! them.
//!
//! The rules follow ipamd (`pkg/ipamd` in aws/amazon-vpc-cni-k8s), which reconciles every few seconds. ipamd fills the
//! first ENI that has spare capacity before it attaches another ENI. It releases the addresses that exceed its warm
//! targets.
//!
//! The pool lists the pods that wait for an address, each with the interval at which its kubelet retries the sandbox.
//! From these intervals, the pool computes the first retry that will succeed, so the failed retries need not be
//! simulated.
//!
//! Individual addresses are not tracked, so prefixes never fragment.

use crate::ids::PodId;
use crate::parameters::VpcCniParameters;
use crate::plan::{ADDRESSES_PER_PREFIX, Cluster, Offering, ZoneId};
pub use crate::plan::{max_pods, pods_recommended};
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;

/// The VPC CNI's configuration and the ENI limits of an instance type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PoolSettings {
    /// The maximum number of ENIs per instance.
    pub enis: u32,
    /// The maximum number of secondary addresses or prefixes per ENI.
    pub slots: u32,
    /// The kubelet's `maxPods`.
    pub max_pods: u32,
    /// Whether ENIs hold prefixes of 16 addresses.
    pub prefixes: bool,
    /// Whether pods use only secondary ENIs.
    pub custom_networking: bool,
    /// The target number of free ENIs (`WARM_ENI_TARGET`).
    pub warm_enis: u32,
    /// The target number of free addresses (`WARM_IP_TARGET`), or 0 if unset.
    pub warm_ips: u32,
    /// The minimum total number of addresses (`MINIMUM_IP_TARGET`), or 0 if unset.
    pub minimum_ips: u32,
    /// The target number of free prefixes (`WARM_PREFIX_TARGET`).
    pub warm_prefixes: u32,
    /// The time before a released address can be reused.
    pub cooldown: SimDuration,
    /// The minimum lifetime of an ENI.
    pub eni_life: SimDuration,
    /// The minimum time between a change to the pool and the next release of addresses.
    pub decrease_pause: SimDuration,
}

impl PoolSettings {
    /// Returns the settings for an instance type.
    pub fn of(offering: &Offering, parameters: &VpcCniParameters) -> Self {
        PoolSettings {
            enis: offering.max_enis,
            slots: offering.ipv4_per_eni.saturating_sub(1),
            max_pods: offering.max_pods,
            prefixes: parameters.prefix_delegation && offering.is_nitro(),
            custom_networking: parameters.custom_networking,
            warm_enis: parameters.warm_eni_target as u32,
            warm_ips: parameters.warm_ip_target as u32,
            minimum_ips: parameters.minimum_ip_target as u32,
            warm_prefixes: parameters.warm_prefix_target as u32,
            cooldown: parameters.ip_cooldown,
            eni_life: parameters.eni_life,
            decrease_pause: parameters.pool_decrease_pause,
        }
    }

    /// Returns the number of addresses in one allocation unit: 16 with prefix delegation, otherwise 1.
    pub fn block(&self) -> u32 {
        if self.prefixes { ADDRESSES_PER_PREFIX } else { 1 }
    }

    /// Returns the number of pod addresses that the instance's ENIs can hold.
    pub fn max_addresses(&self) -> u32 {
        self.enis.saturating_sub(u32::from(self.custom_networking)) * self.slots * self.block()
    }

    fn has_ip_targets(&self) -> bool {
        self.warm_ips > 0 || self.minimum_ips > 0
    }

    fn max_blocks_on_eni(&self, eni: usize) -> u32 {
        if self.custom_networking && eni == 0 { 0 } else { self.slots }
    }
}

/// A change to the pool that needs an EC2 call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PoolChange {
    /// Assigns more addresses or prefixes to an ENI.
    Blocks {
        /// The index of the ENI.
        eni: u8,
        /// The number of addresses or prefixes to assign.
        count: u32,
    },
    /// Attaches another ENI.
    Interface {
        /// The number of addresses or prefixes on the new ENI.
        count: u32,
    },
    /// Releases addresses or prefixes from an ENI.
    Release {
        /// The index of the ENI.
        eni: u8,
        /// The number of addresses or prefixes to release.
        count: u32,
    },
    /// Detaches an ENI.
    Detach {
        /// The index of the ENI.
        eni: u8,
    },
}

/// An elastic network interface. A detached ENI stays in the list, so the indices of the other ENIs do not change.
#[derive(Clone, Copy, Debug, Default)]
struct Eni {
    is_attached: bool,
    /// The number of addresses or prefixes that the ENI holds.
    address_blocks: u32,
    /// The number of addresses assigned to pods.
    assigned_addresses: u32,
    /// The number of addresses in cooldown.
    addresses_in_cooldown: u32,
    attached_at: SimTime,
}

/// A pod without an address, and its kubelet's retry schedule.
#[derive(Clone, Copy, Debug)]
struct WaitingPod {
    pod: PodId,
    /// The time of the last simulated attempt to get an address. Retries follow at multiples of `retry_interval` after
    /// this time.
    last_attempt: SimTime,
    /// The interval between the kubelet's attempts to get an address for the pod.
    retry_interval: SimDuration,
}

impl WaitingPod {
    /// Returns the first retry at or after `from`.
    fn next_retry(&self, from: SimTime) -> SimTime {
        let intervals = from.saturating_since(self.last_attempt).as_nanos().div_ceil(self.retry_interval.as_nanos());
        self.last_attempt + self.retry_interval * intervals.max(1)
    }
}

/// The IP address pool of one node.
#[derive(Clone, Debug)]
pub struct AddressPool {
    enis: Vec<Eni>,
    /// The end time and ENI index of each address in cooldown, oldest first.
    cooldowns: VecDeque<(SimTime, u8)>,
    /// The pods without an address.
    waiting_pods: Vec<WaitingPod>,
    total_addresses: u32,
    assigned_addresses: u32,
    /// The time at which the pool last grew or shrank.
    changed_at: SimTime,
    /// The earliest time of the next allocation.
    next_allocation_at: SimTime,
    consecutive_failures: u32,
    /// An allocation that EC2 has granted but not yet completed.
    pub coming: Option<PoolChange>,
    /// The time of the next scheduled reconcile.
    pub alarm: Option<SimTime>,
    /// The time of the next sandbox retry that will get an address, and the pod that retries.
    pub turn: Option<(SimTime, PodId)>,
    /// The number of random values drawn for this pool so far. The number is part of the seed of the next value.
    pub draws: u32,
}

impl AddressPool {
    /// Creates a pool with only the primary ENI and no pod addresses.
    pub(crate) fn new(now: SimTime) -> Self {
        AddressPool {
            enis: vec![Eni { is_attached: true, attached_at: now, ..Eni::default() }],
            cooldowns: VecDeque::new(),
            waiting_pods: Vec::new(),
            total_addresses: 0,
            assigned_addresses: 0,
            changed_at: now,
            next_allocation_at: now,
            consecutive_failures: 0,
            coming: None,
            alarm: None,
            turn: None,
            draws: 0,
        }
    }

    /// Returns the number of pod addresses, assigned or not.
    pub fn total(&self) -> u32 {
        self.total_addresses
    }

    /// Returns the number of addresses assigned to pods.
    pub(crate) fn used(&self) -> u32 {
        self.assigned_addresses
    }

    /// Returns the number of unassigned addresses, including those in cooldown.
    pub fn available(&self) -> u32 {
        self.total_addresses - self.assigned_addresses
    }

    /// Returns the number of pods that have an address or wait for one.
    pub(super) fn pods_needing_address(&self) -> u32 {
        self.assigned_addresses + self.waiting_pods.len() as u32
    }

    /// Returns the number of attached ENIs.
    pub fn enis(&self) -> u32 {
        self.attached_enis().count() as u32
    }

    /// Returns the number of addresses or prefixes on each ENI.
    pub fn blocks_by_eni(&self) -> Vec<u32> {
        self.attached_enis().map(|(_, eni)| eni.address_blocks).collect()
    }

    /// Returns the number of subnet addresses that the instance holds, including pending allocations.
    pub fn addresses_of_subnet(&self, settings: &PoolSettings) -> u32 {
        let pending = match self.coming {
            Some(PoolChange::Blocks { count, .. }) => count * settings.block(),
            Some(PoolChange::Interface { count }) => 1 + count * settings.block(),
            _ => 0,
        };
        self.enis() + self.total_addresses + pending
    }

    /// Assigns an address to a pod. Returns the index of the ENI that holds the address, or `None` if no address is
    /// free.
    pub fn assign(&mut self, now: SimTime, settings: &PoolSettings) -> Option<u8> {
        self.expire_cooldowns(now);
        let index = self.eni_with_free_address(settings)?;
        self.enis[index].assigned_addresses += 1;
        self.assigned_addresses += 1;
        Some(index as u8)
    }

    fn eni_with_free_address(&self, settings: &PoolSettings) -> Option<usize> {
        let block = settings.block();
        self.enis.iter().position(|eni| {
            eni.is_attached && eni.address_blocks * block > eni.assigned_addresses + eni.addresses_in_cooldown
        })
    }

    /// Adds a pod to the list of pods that wait for an address. The kubelet retries the pod's sandbox every `interval`.
    pub(crate) fn add_waiting_pod(&mut self, now: SimTime, pod: PodId, interval: SimDuration) {
        self.waiting_pods.push(WaitingPod { pod, last_attempt: now, retry_interval: interval });
    }

    /// Returns the waiting pod whose sandbox retry is scheduled for `now`, if any, and records the attempt.
    pub(crate) fn take_due_sandbox_retry(&mut self, now: SimTime) -> Option<PodId> {
        let (_, pod) = self.turn.take_if(|(at, _)| *at == now)?;
        for waiting in self.waiting_pods.iter_mut().filter(|waiting| waiting.pod == pod) {
            waiting.last_attempt = now;
        }
        Some(pod)
    }

    /// Removes a waiting pod that got an address or was deleted.
    pub(crate) fn remove_waiting_pod(&mut self, pod: PodId) {
        self.waiting_pods.retain(|waiting| waiting.pod != pod);
    }

    /// Returns the time and the pod of the next sandbox retry that will get an address, assuming that nothing else
    /// changes.
    pub(crate) fn plan_sandbox_retry(&mut self, now: SimTime, settings: &PoolSettings) -> Option<(SimTime, PodId)> {
        if self.waiting_pods.is_empty() {
            return None;
        }
        self.expire_cooldowns(now);
        let free_from = match self.eni_with_free_address(settings) {
            Some(_) => now,
            None => self.cooldowns.front()?.0,
        };
        self.waiting_pods.iter().map(|waiting| (waiting.next_retry(free_from), waiting.pod)).min()
    }

    /// Releases a pod's address, which is free again after the cooldown.
    pub fn unassign(&mut self, now: SimTime, eni: u8, settings: &PoolSettings) {
        let interface = &mut self.enis[eni as usize];
        interface.assigned_addresses -= 1;
        interface.addresses_in_cooldown += 1;
        self.assigned_addresses -= 1;
        self.cooldowns.push_back((now + settings.cooldown, eni));
    }

    /// Unassigns all addresses, without a cooldown, after the node's pods have stopped. Returns the pods that were
    /// waiting for an address.
    pub(crate) fn unassign_all(&mut self) -> impl Iterator<Item = PodId> + use<> {
        for eni in &mut self.enis {
            eni.assigned_addresses = 0;
            eni.addresses_in_cooldown = 0;
        }
        self.cooldowns.clear();
        self.assigned_addresses = 0;
        self.alarm = None;
        self.turn = None;
        std::mem::take(&mut self.waiting_pods).into_iter().map(|waiting| waiting.pod)
    }

    fn expire_cooldowns(&mut self, now: SimTime) {
        while let Some((until, eni)) = self.cooldowns.front().copied()
            && until <= now
        {
            self.cooldowns.pop_front();
            self.enis[eni as usize].addresses_in_cooldown -= 1;
        }
    }

    fn attached_enis(&self) -> impl Iterator<Item = (usize, &Eni)> {
        self.enis.iter().enumerate().filter(|(_, eni)| eni.is_attached)
    }

    /// Returns the allocation or release that the VPC CNI should request from EC2 at `now`, if any.
    pub(crate) fn plan_pool_change(&mut self, now: SimTime, settings: &PoolSettings) -> Option<PoolChange> {
        self.expire_cooldowns(now);
        if self.coming.is_some() {
            return None;
        }
        if self.needs_more_addresses(settings) {
            return if now >= self.next_allocation_at { self.next_allocation(settings) } else { None };
        }
        if let Some(release) = self.next_release(settings)
            && now >= self.changed_at + settings.decrease_pause
        {
            return Some(release);
        }
        let (eni, removable_at) = self.removable_eni(settings)?;
        (now >= removable_at).then_some(PoolChange::Detach { eni: eni as u8 })
    }

    /// Returns the time at which the pool may next need to allocate or release addresses, assuming that no pod starts
    /// or stops.
    pub(crate) fn plan_next_reconcile(&mut self, now: SimTime, settings: &PoolSettings) -> Option<SimTime> {
        self.expire_cooldowns(now);
        if self.coming.is_some() {
            return None;
        }
        if self.needs_more_addresses(settings) {
            return self.next_allocation(settings).map(|_| self.next_allocation_at.max(now));
        }
        let decrease = self.next_release(settings).map(|_| (self.changed_at + settings.decrease_pause).max(now));
        let detach = self.removable_eni(settings).map(|(_, from)| from.max(now));
        let cooldown_end = match self.cooldowns.back() {
            Some((until, _)) if self.may_have_surplus(settings) => Some(*until),
            _ => None,
        };
        [decrease, detach, cooldown_end].into_iter().flatten().min()
    }

    /// Returns whether the pool is below its targets, like ipamd's `isDatastorePoolTooLow`.
    fn needs_more_addresses(&self, settings: &PoolSettings) -> bool {
        if self.total_addresses >= settings.max_pods {
            return false;
        }
        if settings.has_ip_targets() {
            return self.ip_target_shortfall(settings) > 0;
        }
        let warm_target = match settings.prefixes {
            true => settings.warm_prefixes * ADDRESSES_PER_PREFIX,
            false => settings.warm_enis * settings.slots,
        };
        self.available() < warm_target.max(1)
    }

    /// Returns the number of addresses still needed to reach `WARM_IP_TARGET` and `MINIMUM_IP_TARGET`.
    fn ip_target_shortfall(&self, settings: &PoolSettings) -> u32 {
        let warm = settings.warm_ips.saturating_sub(self.available());
        warm.max(settings.minimum_ips.saturating_sub(self.total_addresses))
    }

    /// Returns the number of addresses or prefixes to request.
    fn blocks_to_request(&self, settings: &PoolSettings) -> u32 {
        let shortfall = self.ip_target_shortfall(settings);
        match (settings.has_ip_targets(), settings.prefixes) {
            (true, false) => shortfall,
            (true, true) => shortfall.div_ceil(ADDRESSES_PER_PREFIX).max(1),
            (false, false) => settings.slots,
            (false, true) => settings.warm_prefixes.saturating_sub(self.available() / ADDRESSES_PER_PREFIX).max(1),
        }
    }

    fn next_allocation(&self, settings: &PoolSettings) -> Option<PoolChange> {
        let count = self.blocks_to_request(settings).min(settings.slots);
        let with_free_slots =
            self.attached_enis().find(|(index, eni)| eni.address_blocks < settings.max_blocks_on_eni(*index));
        if let Some((index, eni)) = with_free_slots {
            let free_slots = settings.max_blocks_on_eni(index) - eni.address_blocks;
            return Some(PoolChange::Blocks { eni: index as u8, count: count.min(free_slots) });
        }
        (self.enis() < settings.enis && settings.slots > 0).then_some(PoolChange::Interface { count })
    }

    /// Returns the number of addresses or prefixes that the pool holds beyond `WARM_IP_TARGET`, `MINIMUM_IP_TARGET` or
    /// `WARM_PREFIX_TARGET`.
    fn surplus_blocks(&self, settings: &PoolSettings) -> u32 {
        match (settings.has_ip_targets(), settings.prefixes) {
            (true, false) => {
                let surplus = self.available().saturating_sub(settings.warm_ips);
                surplus.min(self.total_addresses.saturating_sub(settings.minimum_ips))
            }
            (true, true) => {
                let needed = (self.assigned_addresses + settings.warm_ips).max(settings.minimum_ips);
                (self.total_addresses / ADDRESSES_PER_PREFIX).saturating_sub(needed.div_ceil(ADDRESSES_PER_PREFIX))
            }
            (false, true) => (self.available() / ADDRESSES_PER_PREFIX).saturating_sub(settings.warm_prefixes),
            (false, false) => 0,
        }
    }

    fn may_have_surplus(&self, settings: &PoolSettings) -> bool {
        self.surplus_blocks(settings) > 0 || settings.has_ip_targets() || self.may_have_surplus_eni(settings)
    }

    fn next_release(&self, settings: &PoolSettings) -> Option<PoolChange> {
        let surplus = self.surplus_blocks(settings);
        let free = |eni: &Eni| {
            (eni.address_blocks * settings.block() - eni.assigned_addresses - eni.addresses_in_cooldown)
                / settings.block()
        };
        let (index, eni) = self.attached_enis().find(|(_, eni)| surplus > 0 && free(eni) > 0)?;
        Some(PoolChange::Release { eni: index as u8, count: surplus.min(free(eni)) })
    }

    fn may_have_surplus_eni(&self, settings: &PoolSettings) -> bool {
        let warm = if settings.prefixes { settings.warm_prefixes } else { settings.warm_enis };
        settings.has_ip_targets() || self.available() >= (warm + 1) * settings.slots * settings.block()
    }

    /// Returns an unneeded ENI and the earliest time at which it may be detached.
    fn removable_eni(&self, settings: &PoolSettings) -> Option<(usize, SimTime)> {
        if !self.may_have_surplus_eni(settings) {
            return None;
        }
        let is_free = |index: usize, eni: &Eni| {
            let eni_addresses = eni.address_blocks * settings.block();
            let (total, available) =
                (self.total_addresses - eni_addresses, self.available().saturating_sub(eni_addresses));
            let keeps_targets =
                !settings.has_ip_targets() || available >= settings.warm_ips && total >= settings.minimum_ips;
            let keeps_prefixes = !settings.prefixes
                || settings.has_ip_targets()
                || available / ADDRESSES_PER_PREFIX >= settings.warm_prefixes;
            index > 0 && eni.assigned_addresses + eni.addresses_in_cooldown == 0 && keeps_targets && keeps_prefixes
        };
        let (index, eni) = self.attached_enis().find(|(index, eni)| is_free(*index, eni))?;
        Some((index, eni.attached_at + settings.eni_life))
    }

    /// Adds a completed allocation to the pool.
    pub(crate) fn increase_pool(&mut self, now: SimTime, change: PoolChange, settings: &PoolSettings) {
        self.consecutive_failures = 0;
        self.changed_at = now;
        match change {
            PoolChange::Blocks { eni, count } => {
                self.enis[eni as usize].address_blocks += count;
                self.total_addresses += count * settings.block();
            }
            PoolChange::Interface { count } => {
                let eni = Eni { is_attached: true, address_blocks: count, attached_at: now, ..Eni::default() };
                match self.enis.iter_mut().find(|slot| !slot.is_attached) {
                    Some(slot) => *slot = eni,
                    None => self.enis.push(eni),
                }
                self.total_addresses += count * settings.block();
            }
            PoolChange::Release { .. } | PoolChange::Detach { .. } => {}
        }
    }

    /// Releases addresses or detaches an ENI, as `change` specifies. Returns the number of addresses that go back to
    /// the subnet.
    pub(crate) fn decrease_pool(&mut self, now: SimTime, change: PoolChange, settings: &PoolSettings) -> u32 {
        self.changed_at = now;
        match change {
            PoolChange::Release { eni, count } => {
                self.enis[eni as usize].address_blocks -= count;
                self.total_addresses -= count * settings.block();
                count * settings.block()
            }
            PoolChange::Detach { eni } => {
                let interface = std::mem::take(&mut self.enis[eni as usize]);
                self.total_addresses -= interface.address_blocks * settings.block();
                1 + interface.address_blocks * settings.block()
            }
            PoolChange::Blocks { .. } | PoolChange::Interface { .. } => 0,
        }
    }

    /// Blocks allocations until `time`.
    pub(crate) fn block_allocations_until(&mut self, time: SimTime) {
        self.next_allocation_at = time;
    }

    /// Records a failed EC2 call and returns the number of consecutive failures.
    pub(crate) fn record_ec2_failure(&mut self) -> u32 {
        self.consecutive_failures += 1;
        self.consecutive_failures
    }

    /// Builds the pool that a node has after `pods` pods have started one after another. Returns the pool, and the ENI
    /// index of each pod that got an address, in order.
    ///
    /// `allocate(count)` takes `count` addresses from the subnet and returns true, or takes none and returns false.
    pub fn settled(pods: u32, settings: &PoolSettings, mut allocate: impl FnMut(u32) -> bool) -> (Self, Vec<u8>) {
        let mut pool = AddressPool::new(SimTime::ZERO);
        let mut pod_enis = Vec::new();
        pool.grow_to_targets(settings, &mut allocate);
        for _ in 0..pods {
            pod_enis.extend(pool.assign(SimTime::ZERO, settings));
            pool.grow_to_targets(settings, &mut allocate);
        }
        pool.next_allocation_at = SimTime::ZERO;
        (pool, pod_enis)
    }

    /// Grows the pool until it meets its warm and minimum targets, or until the subnet has too few free addresses.
    pub(super) fn grow_to_targets(&mut self, settings: &PoolSettings, allocate: &mut impl FnMut(u32) -> bool) {
        while self.needs_more_addresses(settings) {
            let Some(change) = self.next_allocation(settings) else { return };
            let block = settings.block();
            let granted = match change {
                PoolChange::Blocks { count, .. } if allocate(count * block) => change,
                PoolChange::Blocks { eni, count } if count > 1 && allocate(block) => {
                    PoolChange::Blocks { eni, count: 1 }
                }
                PoolChange::Interface { count } if allocate(1 + count * block) => change,
                _ => return,
            };
            self.increase_pool(SimTime::ZERO, granted, settings);
        }
    }
}

/// Returns the index of the subnet that a node group or Fargate profile uses in a zone.
pub(crate) fn subnet_index_in_zone(cluster: &Cluster, group: usize, zone: ZoneId) -> usize {
    let (zones, subnets) = cluster.places_of(group);
    let nth = zones.iter().position(|known| *known == zone).expect("a node is in a zone of its group");
    subnets[nth]
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: SimDuration = SimDuration::from_secs(1);

    fn settings(enis: u32, addresses: u32) -> PoolSettings {
        PoolSettings {
            enis,
            slots: addresses - 1,
            max_pods: enis * (addresses - 1) + 2,
            prefixes: false,
            custom_networking: false,
            warm_enis: 1,
            warm_ips: 0,
            minimum_ips: 0,
            warm_prefixes: 1,
            cooldown: SECOND * 30,
            eni_life: SECOND * 60,
            decrease_pause: SECOND * 30,
        }
    }

    fn at_second(seconds: u64) -> SimTime {
        SimTime::ZERO + SECOND * seconds
    }

    #[test]
    fn released_address_is_reusable_after_a_30_second_cooldown() {
        // A node with 29 pod addresses, all released at once.
        let settings = PoolSettings { max_pods: 29, ..settings(1, 30) };
        let (mut pool, pod_enis) = AddressPool::settled(29, &settings, |_| true);
        assert_eq!((pod_enis.len(), pool.available()), (29, 0));
        pod_enis.iter().for_each(|eni| pool.unassign(at_second(0), *eni, &settings));
        assert_eq!(pool.assign(at_second(30) - SimDuration::from_nanos(1), &settings), None);
        assert_eq!((0..30).filter_map(|_| pool.assign(at_second(30), &settings)).count(), 29);
    }

    #[test]
    fn waiting_pod_gets_an_address_at_its_first_retry_after_the_cooldown() {
        let settings = PoolSettings { max_pods: 29, ..settings(1, 30) };
        let (mut pool, pod_enis) = AddressPool::settled(29, &settings, |_| true);
        pool.add_waiting_pod(at_second(1), PodId(7), SECOND * 12);
        pool.add_waiting_pod(at_second(2), PodId(8), SECOND * 10);
        assert_eq!(pool.plan_sandbox_retry(at_second(5), &settings), None, "no address becomes free");
        pool.unassign(at_second(5), pod_enis[0], &settings);
        assert_eq!(
            pool.plan_sandbox_retry(at_second(5), &settings),
            Some((at_second(37), PodId(7))),
            "it is free at 35 s"
        );
        pool.turn = pool.plan_sandbox_retry(at_second(5), &settings);
        assert_eq!(
            (pool.take_due_sandbox_retry(at_second(36)), pool.take_due_sandbox_retry(at_second(37))),
            (None, Some(PodId(7)))
        );
        assert_eq!(
            pool.plan_sandbox_retry(at_second(37), &settings),
            Some((at_second(42), PodId(8))),
            "the address is still free"
        );
        pool.remove_waiting_pod(PodId(8));
        assert_eq!(pool.plan_sandbox_retry(at_second(37), &settings), Some((at_second(49), PodId(7))));
        assert_eq!(pool.unassign_all().collect::<Vec<_>>(), [PodId(7)]);
        assert_eq!(pool.plan_sandbox_retry(at_second(50), &settings), None);
    }

    #[test]
    fn unused_secondary_eni_is_detached_after_a_minute() {
        let settings = settings(3, 10);
        let (mut pool, pod_enis) = AddressPool::settled(15, &settings, |_| true);
        assert_eq!((pool.enis(), pool.plan_pool_change(at_second(0), &settings)), (3, None));
        pod_enis.iter().for_each(|eni| pool.unassign(at_second(40), *eni, &settings));
        assert_eq!(pool.plan_pool_change(at_second(59), &settings), None, "the ENI is below its minimum lifetime");
        assert_eq!(
            pool.plan_next_reconcile(at_second(41), &settings),
            Some(at_second(60)),
            "the third has no address in use or cooldown"
        );
        assert_eq!(pool.plan_pool_change(at_second(60), &settings), Some(PoolChange::Detach { eni: 2 }));
        assert_eq!(pool.decrease_pool(at_second(60), PoolChange::Detach { eni: 2 }, &settings), 10);
        assert_eq!(
            pool.plan_next_reconcile(at_second(61), &settings),
            Some(at_second(70)),
            "the second when its addresses have cooled down"
        );
        assert_eq!(pool.plan_pool_change(at_second(70), &settings), Some(PoolChange::Detach { eni: 1 }));
        pool.decrease_pool(at_second(70), PoolChange::Detach { eni: 1 }, &settings);
        assert_eq!(
            (pool.plan_pool_change(at_second(999), &settings), pool.plan_next_reconcile(at_second(999), &settings)),
            (None, None)
        );
    }

    #[test]
    fn addresses_above_the_ip_targets_are_released() {
        let settings = PoolSettings { warm_ips: 2, minimum_ips: 5, ..settings(3, 10) };
        let (mut pool, pod_enis) = AddressPool::settled(8, &settings, |_| true);
        assert_eq!(pool.total(), 10);
        pod_enis.iter().for_each(|eni| pool.unassign(at_second(0), *eni, &settings));
        assert_eq!(pool.plan_next_reconcile(at_second(1), &settings), Some(at_second(30)));
        let mut all = Vec::new();
        for second in 30..200 {
            while let Some(change) = pool.plan_pool_change(at_second(second), &settings) {
                all.push((second, change));
                pool.decrease_pool(at_second(second), change, &settings);
            }
        }
        assert_eq!((pool.total(), pool.plan_next_reconcile(at_second(200), &settings)), (5, None), "{all:?}");
    }

    #[test]
    fn custom_networking_assigns_no_pod_addresses_on_the_primary_eni() {
        let settings = PoolSettings { custom_networking: true, ..settings(3, 10) };
        let (pool, pod_enis) = AddressPool::settled(20, &settings, |_| true);
        assert_eq!((pod_enis.len(), pool.blocks_by_eni()), (18, vec![0, 9, 9]));
    }

    #[test]
    fn failed_allocation_falls_back_to_single_addresses() {
        let settings = settings(3, 10);
        let mut free = 8;
        let allocate = |count: u32| {
            let has = free >= count;
            free -= if has { count } else { 0 };
            has
        };
        let (pool, _) = AddressPool::settled(0, &settings, allocate);
        assert_eq!((pool.enis(), pool.total()), (1, 8));
    }
}
