//! DNS resolution of the API endpoint: the published records and the resolvers' caches.
//!
//! A resolver serves its cached record until the TTL expires. Clients do not cache. Each zone has one VPC resolver, and
//! each external client has its own resolver.

use super::vpc::DnsView;
use crate::parameters::DnsParameters;
use crate::plan::ZoneId;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const REMAINING_TTL_STREAM: StreamId = StreamId::new("dns/phase");
const NEVER_REFRESHES_STREAM: StreamId = StreamId::new("dns/stuck");

/// An endpoint address, which belongs to a load balancer node or to an EKS network interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Address(u8);

/// The owner of an endpoint address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddressOwner {
    /// The load balancer's node in a zone.
    Balancer(ZoneId),
    /// The EKS network interface with this index in the cluster's list of interfaces.
    Interface(usize),
}

impl Address {
    /// The number of the first address that belongs to an EKS network interface. Lower numbers belong to the load
    /// balancer's nodes, one for each zone.
    const FIRST_INTERFACE: u8 = 8;

    /// Returns the address of the load balancer node in a zone.
    pub fn balancer(zone: ZoneId) -> Self {
        assert!(zone.0 < Self::FIRST_INTERFACE, "the control plane uses only the first zones");
        Address(zone.0)
    }

    /// Returns the address of the EKS network interface with the index `slot`.
    pub fn interface(slot: usize) -> Self {
        Address(Self::FIRST_INTERFACE + slot as u8)
    }

    /// Returns the owner of the address.
    pub fn of(self) -> AddressOwner {
        match self.0.checked_sub(Self::FIRST_INTERFACE) {
            Some(slot) => AddressOwner::Interface(slot as usize),
            None => AddressOwner::Balancer(ZoneId(self.0)),
        }
    }

    /// Returns a unique number for the address. The timeline uses the number to keep events about different addresses
    /// apart.
    pub fn number(self) -> u64 {
        u64::from(self.0)
    }
}

/// The set of addresses in a DNS record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Addresses(u32);

impl Addresses {
    /// Returns the load balancer's addresses in the given zones.
    pub fn of(zones: impl Iterator<Item = ZoneId>) -> Self {
        zones.fold(Addresses::default(), |record, zone| record.with(Address::balancer(zone)))
    }

    /// Returns the set with `address` added.
    #[must_use]
    pub fn with(self, address: Address) -> Self {
        Addresses(self.0 | 1 << address.0)
    }

    /// Returns the set with `address` removed.
    #[must_use]
    pub fn without(self, address: Address) -> Self {
        Addresses(self.0 & !(1 << address.0))
    }

    /// Returns the addresses of this set that are not in `other` (the set difference).
    #[must_use]
    pub fn difference(self, other: Addresses) -> Self {
        Addresses(self.0 & !other.0)
    }

    /// Returns whether the set contains `address`.
    pub fn contains(self, address: Address) -> bool {
        self.0 & (1 << address.0) != 0
    }

    /// Returns the number of addresses.
    pub fn len(self) -> u64 {
        u64::from(self.0.count_ones())
    }

    /// Returns whether the set is empty.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Iterates over the addresses in order.
    pub fn iter(self) -> impl Iterator<Item = Address> {
        (0..u32::BITS as u8).map(Address).filter(move |address| self.contains(*address))
    }

    /// Returns the `n`th address, counting from 0.
    pub fn nth(self, n: u64) -> Option<Address> {
        self.iter().nth(n as usize)
    }
}

/// The published DNS records and the resolvers' caches.
#[derive(Clone, Debug)]
pub struct Dns {
    public_record: Addresses,
    private_record: Addresses,
    resolvers: Vec<Resolver>,
    ttl: SimDuration,
}

#[derive(Clone, Copy, Debug)]
struct Resolver {
    cached_record: Addresses,
    expires_at: SimTime,
    /// Whether the resolver ignores the TTL and keeps its cached record for the whole run. Some real hosts refresh
    /// their cache only when they restart.
    never_refreshes: bool,
}

impl Dns {
    /// Creates one resolver for each entry of `views`. The entry selects the DNS record that the resolver sees: public,
    /// private or none. Each resolver starts with that record in its cache, and with a random remaining TTL.
    ///
    /// The first `zones` resolvers are the VPC resolvers of the zones. The rest belong to external hosts. A configured
    /// fraction of those hosts never refresh their cache.
    pub fn new(
        (public, private): (Addresses, Addresses),
        views: &[DnsView],
        zones: usize,
        parameters: &DnsParameters,
        key: RunKey,
    ) -> Self {
        let mut dns =
            Dns { public_record: public, private_record: private, resolvers: Vec::new(), ttl: parameters.ttl };
        for (index, view) in views.iter().enumerate() {
            let remaining_ttl = dns.ttl.scaled(key.draw(REMAINING_TTL_STREAM, index as u64, 0).uniform());
            let never_refreshes =
                index >= zones && key.draw(NEVER_REFRESHES_STREAM, index as u64, 0).chance(parameters.stuck_share);
            let expires = SimTime::ZERO + remaining_ttl;
            dns.resolvers.push(Resolver { cached_record: dns.published(*view), expires_at: expires, never_refreshes });
        }
        dns
    }

    /// Returns the currently published addresses of the public or the private DNS record, as `view` selects.
    pub fn published(&self, view: DnsView) -> Addresses {
        match view {
            DnsView::Public => self.public_record,
            DnsView::Private => self.private_record,
            DnsView::Nothing => Addresses::default(),
        }
    }

    /// Returns whether a resolver's cached record has expired.
    pub fn is_stale(&self, resolver: usize, now: SimTime) -> bool {
        now >= self.resolvers[resolver].expires_at
    }

    /// Resolves the endpoint's name. A resolver in a partitioned zone cannot refresh its cache, and keeps returning the
    /// cached record after the TTL has expired.
    pub fn resolve(&mut self, resolver: usize, now: SimTime, view: DnsView, is_partitioned: bool) -> Addresses {
        let record = self.published(view);
        let cache = &mut self.resolvers[resolver];
        if now >= cache.expires_at && !is_partitioned && !cache.never_refreshes {
            cache.cached_record = record;
            cache.expires_at = now + self.ttl;
        }
        cache.cached_record
    }

    /// Returns the outdated addresses that a resolver is stuck with. Returns `None` unless the resolver never refreshes
    /// its cache and the cached record differs from the published one.
    pub fn stale_pinned_addresses(&self, resolver: usize, view: DnsView) -> Option<Addresses> {
        let cache = &self.resolvers[resolver];
        (cache.never_refreshes && cache.cached_record != self.published(view)).then_some(cache.cached_record)
    }

    /// Replaces the public or the private DNS record, as `view` selects. Returns the removed addresses and the added
    /// addresses.
    pub fn publish(&mut self, view: DnsView, record: Addresses) -> (Addresses, Addresses) {
        let published = if view == DnsView::Private { &mut self.private_record } else { &mut self.public_record };
        let before = std::mem::replace(published, record);
        (before.difference(record), record.difference(before))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    fn dns(views: &[DnsView], stuck_share: f64) -> Dns {
        let parameters = DnsParameters { stuck_share, ..crate::Parameters::default().dns };
        let public = Addresses::of([ZoneId(0), ZoneId(2)].into_iter());
        let private = Addresses::default().with(Address::interface(0)).with(Address::interface(1));
        Dns::new((public, private), views, 1, &parameters, RunKey::new(1, 0))
    }

    #[test]
    fn resolver_caches_a_removed_address_for_at_most_the_ttl() {
        let (a, both) = (Address::balancer(ZoneId(0)), Addresses::of([ZoneId(0), ZoneId(2)].into_iter()));
        let mut dns = dns(&[DnsView::Public], 0.0);
        dns.resolve(0, at(100), DnsView::Public, false);
        let changes = dns.publish(DnsView::Public, both.without(a));
        assert_eq!(changes, (Addresses::default().with(a), Addresses::default()));
        assert!(dns.resolve(0, at(159), DnsView::Public, false).contains(a));
        assert!(dns.resolve(0, at(160), DnsView::Public, true).contains(a), "a partitioned resolver keeps its record");
        assert!(!dns.resolve(0, at(160), DnsView::Public, false).contains(a));
    }

    #[test]
    fn switch_to_private_dns_is_seen_after_the_ttl_unless_the_host_never_refreshes() {
        let interface = Address::interface(1);
        let mut dns = dns(&[DnsView::Public, DnsView::Public], 1.0);
        dns.resolve(0, at(100), DnsView::Public, false);
        assert!(!dns.resolve(0, at(159), DnsView::Private, false).contains(interface));
        assert!(dns.resolve(0, at(160), DnsView::Private, false).contains(interface));
        assert!(
            !dns.resolve(1, at(9999), DnsView::Private, false).contains(interface),
            "the stuck host never refreshes"
        );
        let old = dns.published(DnsView::Public);
        assert_eq!(
            (dns.stale_pinned_addresses(0, DnsView::Private), dns.stale_pinned_addresses(1, DnsView::Private)),
            (None, Some(old))
        );
        assert_eq!(dns.stale_pinned_addresses(1, DnsView::Public), None, "it is still published");
        assert!(dns.resolve(0, at(9999), DnsView::Nothing, false).is_empty());
    }

    #[test]
    fn address_identifies_its_owner() {
        assert_eq!(Address::balancer(ZoneId(2)).of(), AddressOwner::Balancer(ZoneId(2)));
        assert_eq!(Address::interface(23).of(), AddressOwner::Interface(23));
    }
}
