//! Keeps connection pools as busy as they would be with all requests.
//!
//! How often a client opens a connection depends on how many requests it has in flight, and a dead connection fails one
//! request whatever the rate. So thinning leaves out whole pools: one pool in `weight` gets the usual rate of requests,
//! and each of its connections stands for `weight` connections. Afterwards the unused pools become copies of the others.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use sim_kernel::SimTime;

use super::load::PodRates;
use crate::change::Process;
use crate::components::pool::ConnectionPool;
use crate::layout::Connections;
use crate::traffic::Traffic;

/// The load that a shared pool may get, as a multiple of a real pool's. The number of pods is seldom a multiple of the
/// weight.
const RELATIVE_POOL_LOAD: RangeInclusive<f64> = 0.8..=1.25;
/// The share of the calling pods whose pools may have another load, such as the first pods in a zone that returns.
const MAX_SHARE_WITH_OTHER_LOAD: f64 = 0.1;

/// The pods that can share their pools, by index in `Traffic::servers`: those of one Service and zone that receive
/// requests and make calls on pooled connections.
#[derive(Clone, Debug, PartialEq)]
pub struct CallerGroups(Vec<Vec<usize>>);

impl CallerGroups {
    pub fn of(traffic: &Traffic, rates: &PodRates) -> Self {
        let mut groups: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (index, (server, rate)) in traffic.servers.iter().zip(&rates.by_server).enumerate() {
            let mut calls = traffic.layout.services[server.service.index()].calls.iter();
            if *rate > 0.0 && calls.any(|call| matches!(call.client.connections, Connections::Pooled { .. })) {
                groups.entry((server.service, server.zone)).or_default().push(index);
            }
        }
        Self(groups.into_values().collect())
    }

    pub fn can_share_pools(&self, weight: u8) -> bool {
        let (mut callers, mut with_other_load) = (0, 0);
        for pods in &self.0 {
            let real_pools = pools_in_use(pods.len(), weight) * usize::from(weight);
            callers += pods.len();
            if !RELATIVE_POOL_LOAD.contains(&(pods.len() as f64 / real_pools as f64)) {
                with_other_load += pods.len();
            }
        }
        with_other_load as f64 <= MAX_SHARE_WITH_OTHER_LOAD * callers as f64
    }
}

/// Returns how many of `count` pools get the thinned requests.
fn pools_in_use(count: usize, weight: u8) -> usize {
    ((count + usize::from(weight) / 2) / usize::from(weight)).max(1)
}

impl Traffic {
    pub(super) fn share_pools_of_callers(&mut self, groups: &CallerGroups, weight: u8) {
        for pods in &groups.0 {
            let in_use = pools_in_use(pods.len(), weight);
            for (position, &pod) in pods.iter().enumerate() {
                self.servers[pod].first_pool = self.servers[pods[position % in_use]].own_first_pool;
            }
        }
    }

    pub(super) fn restore_pools_of_callers(&mut self, groups: &CallerGroups) {
        for &pod in groups.0.iter().flatten() {
            let server = &mut self.servers[pod];
            let (shared, own) = (server.first_pool as usize, server.own_first_pool as usize);
            server.first_pool = server.own_first_pool;
            if matches!(server.process, Process::Down | Process::Gone) {
                continue;
            }
            for call in 0..self.layout.services[server.service.index()].calls.len() {
                self.connection_pools[own + call] = self.connection_pools[shared + call].clone();
            }
        }
    }

    /// Lets one client in `weight` of each source send requests. A load balancer's pools for its targets shrink to match.
    pub(super) fn thin_sources(&mut self, now: SimTime, weight: u8) {
        for (index, source) in self.layout.sources.iter().enumerate() {
            let (sender, clients) = (&self.senders[index], source.clients as usize);
            // Clients in the cluster are assigned to the zones in turn.
            let zones = if sender.frontend.is_some() { 1 } else { usize::from(self.layout.zones) };
            let sending = (pools_in_use(clients / zones, weight) * zones).min(clients);
            self.connection_pools[sender.first_pool as usize..][sending..clients].fill(ConnectionPool::default());
            self.arrivals[index].sending_clients = Some(sending as u32);
            self.arrivals[index].set_weight(now, weight);
        }
        self.targets.iter_mut().for_each(|target| target.pool.thin(weight));
    }

    pub(super) fn restore_sources(&mut self, now: SimTime) {
        for (index, source) in self.layout.sources.iter().enumerate() {
            let pools = &mut self.connection_pools[self.senders[index].first_pool as usize..];
            let sending = self.arrivals[index].sending_clients.take().unwrap_or(source.clients) as usize;
            for client in sending..source.clients as usize {
                pools[client] = pools[client % sending].clone();
            }
            self.arrivals[index].set_weight(now, 1);
        }
    }
}
