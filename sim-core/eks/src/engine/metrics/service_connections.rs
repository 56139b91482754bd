//! Computes the probability that a pod's new connection to a Service fails, given the endpoint lists and which zones
//! can reach each other.
//!
//! Every responsive pod is assumed to be a client too, except in an isolated zone, whose pods serve no users. A client
//! picks a random endpoint from the kube-proxy rules in the client's zone. The connection fails if the endpoint's pod
//! is down or behind a network partition, or if every SYN is lost.

use crate::engine::cluster::pod::PodEndpointStatus;
use crate::ids::PodId;
use crate::plan::ZoneId;
use std::collections::BTreeMap;

/// The factor by which fractions are multiplied to store them as integers. Integers can be added and subtracted without
/// rounding errors.
const FIXED_POINT_SCALE: f64 = 1e9;

/// The endpoints in one zone, as the kube-proxies of a client's zone see them.
#[derive(Clone, Copy, Debug, Default)]
struct ZoneEndpoints {
    total: u64,
    responding: u64,
    /// The fraction of connections that fail because of packet loss, summed over the responsive endpoints and scaled by
    /// [`FIXED_POINT_SCALE`].
    scaled_loss_sum: u64,
    is_unreachable: bool,
}

/// The Service endpoints in each zone's kube-proxy rules, and whether clients in that zone can reach those endpoints.
#[derive(Clone, Debug)]
pub(crate) struct ServiceReachability {
    /// The endpoints, indexed by the client's zone and then by the endpoint's zone.
    endpoints_by_client_zone: Vec<Vec<ZoneEndpoints>>,
    /// The number of responsive pods in each zone, all of which act as clients.
    clients_by_zone: Vec<u64>,
    /// The zone, endpoint status and scaled connection loss of each pod that has packet loss.
    loss_by_pod: BTreeMap<PodId, (ZoneId, PodEndpointStatus, u64)>,
}

impl ServiceReachability {
    /// Creates the state for `zones` connected zones without pods.
    pub(super) fn new(zones: usize) -> Self {
        ServiceReachability {
            endpoints_by_client_zone: vec![vec![ZoneEndpoints::default(); zones]; zones],
            clients_by_zone: vec![0; zones],
            loss_by_pod: BTreeMap::new(),
        }
    }

    /// Updates the counts after a change of a pod's endpoint status.
    pub(super) fn on_endpoint_changed(&mut self, zone: ZoneId, before: PodEndpointStatus, after: PodEndpointStatus) {
        update_count(&mut self.clients_by_zone[zone.index()], before.is_client, after.is_client);
        for (client, endpoints) in (0..).map(ZoneId).zip(&mut self.endpoints_by_client_zone) {
            let (was_listed, is_listed) = (before.is_listed_in(client), after.is_listed_in(client));
            let endpoints = &mut endpoints[zone.index()];
            update_count(&mut endpoints.total, was_listed, is_listed);
            update_count(&mut endpoints.responding, was_listed && before.answers, is_listed && after.answers);
        }
    }

    /// Sets the fraction of a pod's incoming connection attempts that fail because of packet loss. Returns whether
    /// anything changed.
    pub(super) fn set_connection_loss(
        &mut self,
        pod: PodId,
        (zone, status): (ZoneId, PodEndpointStatus),
        failing: f64,
    ) -> bool {
        let after = (failing > 0.0 && status.answers).then_some((zone, status, (failing * FIXED_POINT_SCALE) as u64));
        let before = match after {
            Some(after) => self.loss_by_pod.insert(pod, after),
            None => self.loss_by_pod.remove(&pod),
        };
        if before == after {
            return false;
        }
        for (client, endpoints) in (0..).map(ZoneId).zip(&mut self.endpoints_by_client_zone) {
            if let Some((zone, _, loss)) = before.filter(|(_, status, _)| status.is_listed_in(client)) {
                endpoints[zone.index()].scaled_loss_sum -= loss;
            }
            if let Some((zone, _, loss)) = after.filter(|(_, status, _)| status.is_listed_in(client)) {
                endpoints[zone.index()].scaled_loss_sum += loss;
            }
        }
        true
    }

    /// Updates which zones can reach each other.
    pub(super) fn set_zone_reachability(&mut self, reaches: impl Fn(ZoneId, ZoneId) -> bool) {
        for (client, row) in (0..).map(ZoneId).zip(&mut self.endpoints_by_client_zone) {
            for (zone, endpoints) in (0..).map(ZoneId).zip(row) {
                endpoints.is_unreachable = !reaches(client, zone);
            }
        }
    }

    /// Returns the probability that a new connection fails, or `None` if there are no clients.
    pub(super) fn failure_probability(&self) -> Option<f64> {
        let clients: u64 = self.clients_by_zone.iter().sum();
        let failing_in_zone =
            |(clients, endpoints): (&u64, &Vec<ZoneEndpoints>)| *clients as f64 * client_failure_probability(endpoints);
        let failing: f64 = self.clients_by_zone.iter().zip(&self.endpoints_by_client_zone).map(failing_in_zone).sum();
        (clients > 0).then(|| failing / clients as f64)
    }
}

/// Updates a count of pods after one of them has changed.
#[inline]
pub(super) fn update_count(count: &mut u64, was_counted: bool, is_counted: bool) {
    *count = *count + u64::from(is_counted) - u64::from(was_counted);
}

/// Returns the probability that a connection fails for a client whose kube-proxy rules list `endpoints`. Returns 1 if
/// there are no endpoints.
fn client_failure_probability(endpoints: &[ZoneEndpoints]) -> f64 {
    let all: u64 = endpoints.iter().map(|endpoints| endpoints.total).sum();
    let reached = endpoints.iter().filter(|endpoints| !endpoints.is_unreachable);
    let connecting: f64 = reached
        .map(|endpoints| endpoints.responding as f64 - endpoints.scaled_loss_sum as f64 / FIXED_POINT_SCALE)
        .sum();
    if all == 0 { 1.0 } else { (all as f64 - connecting) / all as f64 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::cluster::pod::ZoneSet;

    const SERVING: PodEndpointStatus = PodEndpointStatus {
        pending: false,
        listed: true,
        serving: true,
        answers: true,
        is_client: true,
        outdated: ZoneSet::NONE,
    };

    fn two_pods_in_each_of_three_zones() -> ServiceReachability {
        let mut reachability = ServiceReachability::new(3);
        for pod in 0..6 {
            reachability.on_endpoint_changed(ZoneId(pod % 3), PodEndpointStatus::default(), SERVING);
        }
        reachability
    }

    #[test]
    fn failure_probability_is_the_fraction_of_dead_endpoints() {
        let mut reachability = two_pods_in_each_of_three_zones();
        assert_eq!(reachability.failure_probability(), Some(0.0));
        let dead = PodEndpointStatus { answers: false, serving: false, is_client: false, ..SERVING };
        reachability.on_endpoint_changed(ZoneId(0), SERVING, dead);
        assert!((reachability.failure_probability().expect("five clients") - 1.0 / 6.0).abs() < 1e-12);
        assert_eq!(ServiceReachability::new(3).failure_probability(), None);
    }

    #[test]
    fn partitioned_endpoints_fail_connections_until_removed() {
        let mut reachability = two_pods_in_each_of_three_zones();
        let is_a = |zone: ZoneId| zone == ZoneId(0);
        reachability.set_zone_reachability(|from, to| is_a(from) == is_a(to));
        let cut_off = PodEndpointStatus { serving: false, is_client: false, ..SERVING };
        (0..2).for_each(|_| reachability.on_endpoint_changed(ZoneId(0), SERVING, cut_off));
        assert!((reachability.failure_probability().expect("clients") - 1.0 / 3.0).abs() < 1e-12);
        // The kube-proxies in zone 0 keep the removed endpoints, but clients in that isolated zone are not counted.
        let removed = PodEndpointStatus { listed: false, outdated: ZoneSet::NONE.with(ZoneId(0)), ..cut_off };
        (0..2).for_each(|_| reachability.on_endpoint_changed(ZoneId(0), cut_off, removed));
        assert_eq!(reachability.failure_probability(), Some(0.0));
    }

    #[test]
    fn packet_loss_on_one_endpoint_fails_connections_proportionally() {
        let mut reachability = two_pods_in_each_of_three_zones();
        reachability.set_connection_loss(PodId(0), (ZoneId(0), SERVING), 0.75);
        assert_eq!(reachability.failure_probability(), Some(0.125));
        reachability.set_connection_loss(PodId(0), (ZoneId(0), SERVING), 0.0);
        assert_eq!(reachability.failure_probability(), Some(0.0));
    }
}
