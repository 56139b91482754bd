//! The network interfaces that EKS creates in the cluster's subnets, and the free addresses of all subnets.
//!
//! Each interface belongs to one API server. An interface fails when its server or its zone fails. An interface has no
//! health check and never resets connections. A new API server gets a new interface if an address is free.
//!
//! The index of an interface in the list of all interfaces is called its slot.

use super::api_endpoint_dns::{Address, Addresses};
use crate::cause::Cause;
use crate::ids::ApiServerId;
use crate::plan::{Network, ZoneId};
use sim_kernel::SimTime;
use std::cmp::Reverse;
use std::net::IpAddr;

/// An EKS network interface.
#[derive(Clone, Copy, Debug)]
pub struct Interface {
    /// The API server behind the interface.
    pub server: ApiServerId,
    /// The index of the interface's subnet.
    pub subnet: u16,
    /// The zone of that subnet.
    pub zone: ZoneId,
    /// The private IP address.
    pub address: IpAddr,
    /// Whether the private endpoint's DNS record lists the address.
    pub is_named: bool,
    /// Whether the address is an endpoint of the `kubernetes` Service.
    pub is_endpoint: bool,
    /// Whether the interface exists. A deleted interface stays in the list until a new interface reuses its index.
    pub exists: bool,
    /// Whether the interface was up and its API server was ready when they were last checked.
    pub works: bool,
    /// The number of times that `works` has changed. A scheduled DNS update is discarded if this number changes before
    /// the update is due.
    pub turns: u32,
    /// Whether the API server was renewing its endpoint lease when it was last checked.
    pub serves: bool,
    /// The number of times that `serves` has changed. A scheduled update of the `kubernetes` Service is discarded if
    /// this number changes before the update is due.
    pub leases: u32,
    /// The cause of the interface's failure.
    pub cause: Cause,
}

/// The active faults on the interfaces of one zone. `since` and `cause` are those of the first fault.
#[derive(Clone, Copy, Debug)]
struct ZoneFaults {
    count: u32,
    since: SimTime,
    cause: Cause,
}

/// All EKS network interfaces, and the free addresses of each subnet.
#[derive(Clone, Debug)]
pub struct Interfaces {
    slots: Vec<Interface>,
    faults_by_zone: Vec<ZoneFaults>,
    /// The free addresses per subnet. Negative if the initial pods need more than the subnet has.
    free_addresses: Vec<i64>,
    /// The number of addresses that EKS interfaces have taken from each subnet.
    eni_allocations_by_subnet: Vec<u32>,
    failed_attachments: u64,
    /// The addresses whose lease on an endpoint of the `kubernetes` Service has expired.
    expired_leases: Addresses,
}

impl Interfaces {
    /// The maximum number of interfaces. A set of the API endpoint's addresses is stored in 32 bits, of which 8 are
    /// reserved for the addresses of the load balancer.
    pub const PLACES: usize = 24;

    /// Creates an empty list of interfaces. All usable addresses of the subnets are free.
    pub fn new(network: &Network) -> Self {
        Interfaces {
            slots: Vec::new(),
            faults_by_zone: Vec::new(),
            free_addresses: network.subnets.iter().map(|subnet| i64::from(subnet.usable())).collect(),
            eni_allocations_by_subnet: vec![0; network.subnets.len()],
            failed_attachments: 0,
            expired_leases: Addresses::default(),
        }
    }

    /// Creates one working interface for each API server, already listed in DNS and in the `kubernetes` Service.
    /// `servers` gives the zone of each server.
    pub fn of_servers(network: &Network, servers: &[ZoneId]) -> Self {
        let mut interfaces = Self::new(network);
        for (server, zone) in (0..).map(ApiServerId).zip(servers) {
            let Some(slot) = interfaces.attach(network, server, *zone) else { continue };
            let interface = &mut interfaces.slots[slot];
            interface.is_named = true;
            interface.is_endpoint = true;
            interface.works = true;
            interface.serves = true;
        }
        interfaces
    }

    /// Returns the addresses in the private endpoint's DNS record.
    pub fn dns_addresses(&self) -> Addresses {
        self.addresses_matching(|interface| interface.is_named)
    }

    /// Returns the endpoints of the `kubernetes` Service.
    pub fn endpoints(&self) -> Addresses {
        self.addresses_matching(|interface| interface.is_endpoint)
    }

    /// Makes an interface an endpoint of the `kubernetes` Service, with a new lease.
    pub(crate) fn add_endpoint(&mut self, slot: usize) {
        self.slots[slot].is_endpoint = true;
        self.expired_leases = self.expired_leases.without(Address::interface(slot));
    }

    pub(crate) fn expire_endpoint_lease(&mut self, slot: usize) {
        self.expired_leases = self.expired_leases.with(Address::interface(slot));
    }

    /// Removes the endpoints whose lease has expired, as each running API server does (`leaseEndpointReconciler`).
    pub(crate) fn reconcile_endpoints(&mut self) {
        for (slot, interface) in self.slots.iter_mut().enumerate() {
            interface.is_endpoint &= !self.expired_leases.contains(Address::interface(slot));
        }
    }

    fn addresses_matching(&self, predicate: impl Fn(&Interface) -> bool) -> Addresses {
        let found = self.all().filter(|(_, interface)| predicate(interface));
        found.fold(Addresses::default(), |addresses, (slot, _)| addresses.with(Address::interface(slot)))
    }

    /// Takes up to `count` addresses from a subnet and returns the number taken.
    pub fn take(&mut self, subnet: usize, count: u32) -> u32 {
        let taken = count.min(self.free_in(subnet));
        self.free_addresses[subnet] -= i64::from(taken);
        taken
    }

    /// Takes exactly `count` addresses from a subnet. Returns false and takes none if too few are free.
    pub fn take_all(&mut self, subnet: usize, count: u32) -> bool {
        let has_enough = self.free_in(subnet) >= count;
        if has_enough {
            self.take(subnet, count);
        }
        has_enough
    }

    /// Marks `count` addresses of a subnet as used at the start of the run, even if fewer are free.
    pub fn charge(&mut self, subnet: usize, count: u32) {
        self.free_addresses[subnet] -= i64::from(count);
    }

    /// Frees `count` addresses in a subnet.
    pub fn give_back(&mut self, subnet: usize, count: u32) {
        self.free_addresses[subnet] += i64::from(count);
    }

    /// Returns the number of free addresses in a subnet.
    pub fn free_in(&self, subnet: usize) -> u32 {
        self.free_addresses[subnet].max(0) as u32
    }

    /// Creates an interface for an API server and returns the interface's index. Prefers a subnet in the server's zone,
    /// and otherwise uses the subnet with the most free addresses. Returns `None` if all control plane subnets are
    /// full, or if no slot is free.
    pub fn attach(&mut self, network: &Network, server: ApiServerId, zone: ZoneId) -> Option<usize> {
        let has_free = |subnet: &&usize| self.free_addresses[**subnet] > 0;
        let candidates = || network.control_plane_subnets.iter().filter(has_free);
        let same_zone = candidates().find(|subnet| network.subnets[**subnet].zone == zone);
        let emptiest = candidates().max_by_key(|subnet| (self.free_addresses[**subnet], Reverse(**subnet)));
        let Some(subnet) = same_zone.or(emptiest).copied() else {
            self.failed_attachments += 1;
            return None;
        };
        let slot = self.find_free_slot()?;
        // Addresses are assigned in ascending order and wrap around at the end of the subnet. By the time they wrap,
        // the first addresses have been released.
        let nth = self.eni_allocations_by_subnet[subnet] % network.subnets[subnet].size().max(1);
        self.eni_allocations_by_subnet[subnet] += 1;
        self.take(subnet, 1);
        let interface = Interface {
            server,
            subnet: subnet as u16,
            zone: network.subnets[subnet].zone,
            address: network.subnets[subnet].address(nth),
            is_named: false,
            is_endpoint: false,
            exists: true,
            works: false,
            turns: 0,
            serves: false,
            leases: 0,
            cause: None,
        };
        if slot == self.slots.len() {
            self.slots.push(interface);
        } else {
            self.slots[slot] = interface;
        }
        Some(slot)
    }

    /// Returns an index for a new interface. Once all indices have been used, reuses the index of a deleted interface
    /// that neither DNS nor the `kubernetes` Service still lists.
    fn find_free_slot(&self) -> Option<usize> {
        let is_reusable = |slot: &Interface| !slot.exists && !slot.is_named && !slot.is_endpoint;
        let fresh = Some(self.slots.len()).filter(|count| *count < Self::PLACES);
        fresh.or_else(|| self.slots.iter().position(is_reusable))
    }

    /// Deletes a terminated server's interface and frees its address. Returns the interface's index, or `None` if the
    /// server has no interface.
    pub fn detach(&mut self, server: ApiServerId) -> Option<usize> {
        let slot = self.of(server)?;
        self.slots[slot].exists = false;
        self.give_back(self.slots[slot].subnet as usize, 1);
        Some(slot)
    }

    /// Starts a fault on a zone's interfaces if `fails` is true, or ends such a fault if it is false. The fault also
    /// affects interfaces that are created while it is active.
    pub fn update_zone_fault_count(&mut self, zone: ZoneId, fails: bool, now: SimTime, cause: Cause) {
        if self.faults_by_zone.len() <= zone.index() {
            self.faults_by_zone.resize(zone.index() + 1, ZoneFaults { count: 0, since: SimTime::ZERO, cause: None });
        }
        let faults = &mut self.faults_by_zone[zone.index()];
        if fails && faults.count == 0 {
            faults.since = now;
            faults.cause = cause;
        }
        faults.count = if fails { faults.count + 1 } else { faults.count.saturating_sub(1) };
    }

    /// Returns the start time and cause of the active fault on a zone's interfaces.
    pub fn zone_fault(&self, zone: ZoneId) -> Option<(SimTime, Cause)> {
        let faults = self.faults_by_zone.get(zone.index())?;
        (faults.count > 0).then_some((faults.since, faults.cause))
    }

    /// Returns the index of an API server's interface.
    pub fn of(&self, server: ApiServerId) -> Option<usize> {
        self.slots.iter().position(|interface| interface.exists && interface.server == server)
    }

    /// Returns the interface with the index `slot`.
    pub fn at(&self, slot: usize) -> &Interface {
        &self.slots[slot]
    }

    /// Returns a mutable reference to the interface with the index `slot`.
    pub fn at_mut(&mut self, slot: usize) -> &mut Interface {
        &mut self.slots[slot]
    }

    /// Returns the length of the list of interfaces, which includes deleted interfaces.
    pub fn count(&self) -> usize {
        self.slots.len()
    }

    /// Returns every interface with its index, including deleted interfaces.
    pub fn all(&self) -> impl Iterator<Item = (usize, &Interface)> {
        self.slots.iter().enumerate()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{VpcLayout, Zone};

    #[test]
    fn attaching_an_interface_fails_and_uses_no_address_if_all_slots_are_taken() {
        let zones = ["a", "b", "c"].map(|name| Zone { name: name.to_owned(), in_cluster: true });
        let network = Network::new(&zones, &VpcLayout::default());
        let mut interfaces = Interfaces::of_servers(&network, &[ZoneId(0); Interfaces::PLACES]);
        let free_addresses = interfaces.free_addresses.clone();
        assert_eq!(interfaces.attach(&network, ApiServerId(99), ZoneId(0)), None);
        assert_eq!(interfaces.free_addresses, free_addresses);
    }
}
