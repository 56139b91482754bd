//! The Network Load Balancer (NLB) of the API endpoint. It has one NLB node, with its own IP address, in each zone that
//! has an API server. The API servers are its targets.
//!
//! Modelled: target selection for new connections, each NLB node's view of target health, routing based on that health,
//! fail-open, registration, deregistration, and the addresses to publish in DNS. `handlers/load_balancer.rs` decides
//! when a health check runs and how the target responds.
//!
//! Not modelled: port exhaustion, multiple health checkers per target, and passive health checks.

use crate::engine::network::api_endpoint_dns::Addresses;
use crate::ids::ApiServerId;
use crate::parameters::NlbParameters;
use crate::plan::ZoneId;
use sim_kernel::Draw;

/// The Network Load Balancer in front of the API servers.
#[derive(Clone, Debug)]
pub struct Nlb {
    /// The NLB node of each zone, if the zone has one.
    nodes: Vec<Option<NlbNode>>,
    /// Whether EKS has shifted traffic away from each zone.
    shifted: Vec<bool>,
    /// The NLB target for each API server, or `None` if the server was never registered.
    targets: Vec<Option<NlbTarget>>,
    cross_zone: bool,
    unhealthy_threshold: u64,
    healthy_threshold: u64,
}

#[derive(Clone, Copy, Debug)]
struct NlbNode {
    /// Whether the node's address passes its DNS health check.
    is_reachable: bool,
    dns_update_count: u32,
}

#[derive(Clone, Debug)]
struct NlbTarget {
    zone: ZoneId,
    /// Whether the target gets new connections. False once its deregistration has reached the NLB nodes.
    is_registered: bool,
    /// The target's health as seen by each NLB node, indexed by the node's zone.
    health_by_node: Vec<TargetHealth>,
}

/// The health of one target as seen by one NLB node.
#[derive(Clone, Copy, Debug, Default)]
struct TargetHealth {
    is_healthy: bool,
    receives_traffic: bool,
    /// The number of consecutive health checks whose result differs from `is_healthy`.
    consecutive_results_toward_change: u64,
    /// The number of times that `is_healthy` has changed. The count identifies the latest change, and is part of the
    /// key for drawing that change's routing delay.
    status_change_count: u32,
    /// The sequence number of the current series of periodic health checks. A new series starts when the NLB node
    /// recovers, and the events of older series are ignored.
    health_check_generation: u32,
}

impl Nlb {
    /// Creates a load balancer whose targets are all healthy. `servers` gives the zone of each API server, and each of
    /// these zones gets an NLB node. `zones` is the number of zones in the Region.
    pub fn new(zones: usize, servers: &[ZoneId], parameters: &NlbParameters) -> Self {
        let mut balancer = Nlb {
            nodes: vec![None; zones],
            shifted: vec![false; zones],
            targets: Vec::new(),
            cross_zone: parameters.cross_zone,
            unhealthy_threshold: parameters.unhealthy_threshold,
            healthy_threshold: parameters.healthy_threshold,
        };
        for (index, zone) in (0..).zip(servers) {
            balancer.register(ApiServerId(index), *zone);
            for health in &mut balancer.targets[usize::from(index)].as_mut().expect("just registered").health_by_node {
                health.is_healthy = true;
                health.receives_traffic = true;
            }
        }
        balancer
    }

    /// Whether cross-zone load balancing is enabled.
    pub fn cross_zone(&self) -> bool {
        self.cross_zone
    }

    /// Returns the zones that have an NLB node.
    pub fn zones(&self) -> impl Iterator<Item = ZoneId> {
        (0u8..).zip(&self.nodes).filter(|(_, node)| node.is_some()).map(|(zone, _)| ZoneId(zone))
    }

    /// Whether a zone has an NLB node.
    pub fn has_node(&self, zone: ZoneId) -> bool {
        self.nodes[zone.index()].is_some()
    }

    /// Registers an API server as a target, and adds an NLB node to the server's zone if that zone has none. The target
    /// gets connections once it passes a health check.
    pub fn register(&mut self, server: ApiServerId, zone: ZoneId) {
        if self.targets.len() <= server.index() {
            self.targets.resize(server.index() + 1, None);
        }
        self.nodes[zone.index()].get_or_insert(NlbNode { is_reachable: true, dns_update_count: 0 });
        self.targets[server.index()] = Some(NlbTarget {
            zone,
            is_registered: true,
            health_by_node: vec![TargetHealth::default(); self.nodes.len()],
        });
    }

    /// Completes the deregistration of a target, which gets no more new connections or health checks.
    pub fn close(&mut self, server: ApiServerId) {
        if let Some(target) = self.targets.get_mut(server.index()).and_then(Option::as_mut) {
            target.is_registered = false;
        }
    }

    /// Returns the zone with an active zonal shift, if any.
    pub fn shifted(&self) -> Option<ZoneId> {
        (0..).map(ZoneId).zip(&self.shifted).find(|(_, shifted)| **shifted).map(|(zone, _)| zone)
    }

    /// Starts or ends a zonal shift, which keeps the zone's address out of DNS.
    pub fn shift(&mut self, zone: ZoneId, is_shifted_away: bool) {
        self.shifted[zone.index()] = is_shifted_away;
    }

    /// Returns the targets that an NLB node checks and may route to. With cross-zone load balancing, these are all
    /// registered targets. Otherwise they are the targets in the node's own zone.
    pub fn targets_of(&self, node: ZoneId) -> impl Iterator<Item = ApiServerId> {
        let is_eligible = move |target: &NlbTarget| target.is_registered && (self.cross_zone || target.zone == node);
        let numbered = (0..).map(ApiServerId).zip(&self.targets);
        numbered.filter(move |(_, target)| target.as_ref().is_some_and(is_eligible)).map(|(server, _)| server)
    }

    /// Returns the zones of the NLB nodes that check a target.
    pub fn nodes_of(&self, server: ApiServerId) -> impl Iterator<Item = ZoneId> {
        let target = self.targets.get(server.index()).and_then(Option::as_ref).filter(|target| target.is_registered);
        let target_zone = target.map(|target| target.zone);
        self.zones().filter(move |node| target_zone.is_some_and(|zone| self.cross_zone || zone == *node))
    }

    /// Picks the target to which a zone's NLB node sends a new connection.
    pub fn choose(&self, node: ZoneId, draw: &mut Draw) -> Option<ApiServerId> {
        let count = self.choices(node).count() as u64;
        if count == 0 {
            return None;
        }
        self.choices(node).nth(draw.below(count) as usize)
    }

    /// Returns the targets to which a zone's NLB node may send a new connection. If none is healthy, the node fails
    /// open and uses all its targets.
    pub fn choices(&self, node: ZoneId) -> impl Iterator<Item = ApiServerId> {
        let routed =
            move |server: &ApiServerId| self.target_health(node, *server).is_some_and(|health| health.receives_traffic);
        let any_routed = self.targets_of(node).any(|server| routed(&server));
        self.targets_of(node).filter(move |server| !any_routed || routed(server))
    }

    /// Returns the targets to which any NLB node may send a new connection.
    pub fn choices_anywhere(&self) -> Vec<ApiServerId> {
        let mut servers: Vec<ApiServerId> = self.zones().flat_map(|node| self.choices(node)).collect();
        servers.sort_unstable();
        servers.dedup();
        servers
    }

    fn target_health(&self, node: ZoneId, server: ApiServerId) -> Option<&TargetHealth> {
        self.targets.get(server.index())?.as_ref()?.health_by_node.get(node.index())
    }

    fn target_health_mut(&mut self, node: ZoneId, server: ApiServerId) -> Option<&mut TargetHealth> {
        self.targets.get_mut(server.index())?.as_mut()?.health_by_node.get_mut(node.index())
    }

    /// Restarts an NLB node's periodic health checks of a target. Returns the sequence number of the new series of
    /// checks, for [`Nlb::is_health_check_current`].
    pub fn restart_health_checks(&mut self, node: ZoneId, server: ApiServerId) -> u32 {
        let health = self.target_health_mut(node, server).expect("only registered targets are checked");
        health.health_check_generation += 1;
        health.consecutive_results_toward_change = 0;
        health.health_check_generation
    }

    /// Whether an NLB node's series of health checks of a target is still running. `generation` is the number that
    /// [`Nlb::restart_health_checks`] returned for the series. Returns false if the target has been deregistered.
    pub fn is_health_check_current(&self, node: ZoneId, server: ApiServerId, generation: u32) -> bool {
        let is_registered =
            self.targets.get(server.index()).and_then(Option::as_ref).is_some_and(|target| target.is_registered);
        is_registered
            && self.target_health(node, server).is_some_and(|health| health.health_check_generation == generation)
    }

    /// Records the result of a health check. Returns `None` if the target's health status stays the same. Otherwise
    /// returns whether the target is healthy, and the sequence number of the change for [`Nlb::apply_health_change`]. A
    /// new target becomes healthy after a single successful check.
    pub fn record_health_check(&mut self, node: ZoneId, server: ApiServerId, passed: bool) -> Option<(bool, u32)> {
        let (healthy_threshold, unhealthy_threshold) = (self.healthy_threshold, self.unhealthy_threshold);
        let health = self.target_health_mut(node, server)?;
        if passed == health.is_healthy {
            health.consecutive_results_toward_change = 0;
            return None;
        }
        health.consecutive_results_toward_change += 1;
        let threshold = match passed {
            true if health.status_change_count == 0 => 1,
            true => healthy_threshold,
            false => unhealthy_threshold,
        };
        if health.consecutive_results_toward_change < threshold {
            return None;
        }
        health.is_healthy = passed;
        health.consecutive_results_toward_change = 0;
        health.status_change_count += 1;
        Some((passed, health.status_change_count))
    }

    /// Applies a target's status change to an NLB node's routing, unless a later change has superseded it.
    pub fn apply_health_change(&mut self, node: ZoneId, server: ApiServerId, change: u32) {
        if let Some(health) = self.target_health_mut(node, server).filter(|health| health.status_change_count == change)
        {
            health.receives_traffic = health.is_healthy;
        }
    }

    /// Marks a zone's NLB node as unreachable. Without cross-zone load balancing, no other NLB node checks the targets
    /// in that zone. These targets then become unhealthy, and must pass their health checks again.
    pub fn mark_node_unreachable(&mut self, zone: ZoneId) {
        let cross_zone = self.cross_zone;
        if let Some(node) = &mut self.nodes[zone.index()] {
            node.is_reachable = false;
        }
        for target in self.targets.iter_mut().flatten().filter(|target| !cross_zone && target.zone == zone) {
            let health = &mut target.health_by_node[zone.index()];
            health.is_healthy = false;
            health.status_change_count += 1;
        }
    }

    /// Marks a zone's NLB node as reachable again.
    pub fn mark_node_reachable(&mut self, zone: ZoneId) {
        if let Some(node) = &mut self.nodes[zone.index()] {
            node.is_reachable = true;
        }
    }

    /// Counts a DNS update for a zone's NLB node, and returns the update's sequence number. The caller uses that number
    /// as the key for drawing the update's delay.
    pub fn count_dns_update(&mut self, zone: ZoneId) -> u32 {
        let node = self.nodes[zone.index()].as_mut().expect("only a zone with a node changes DNS");
        node.dns_update_count += 1;
        node.dns_update_count
    }

    /// Returns the addresses to publish in DNS. These are the addresses of the reachable NLB nodes that have a healthy
    /// target. With cross-zone load balancing, every reachable NLB node qualifies. A zone with an active zonal shift is
    /// left out, unless only that zone qualifies.
    ///
    /// If no NLB node qualifies, DNS fails open and lists all reachable nodes. If none is reachable, it lists all
    /// nodes.
    pub fn dns_addresses(&self) -> Addresses {
        let zones = |include: &dyn Fn(ZoneId, &NlbNode) -> bool| {
            let numbered = (0u8..).map(ZoneId).zip(&self.nodes);
            let chosen = numbered.filter(|(zone, node)| {
                self.targets_of(*zone).next().is_some() && node.as_ref().is_some_and(|node| include(*zone, node))
            });
            Addresses::of(chosen.map(|(zone, _)| zone))
        };
        let has_healthy_target = |zone| self.targets_of(zone).any(|server| self.is_healthy(zone, server));
        let can_serve = |zone, node: &NlbNode| node.is_reachable && (self.cross_zone || has_healthy_target(zone));
        let preferred = zones(&|zone, node| can_serve(zone, node) && !self.shifted[zone.index()]);
        let including_shifted = zones(&|zone, node| can_serve(zone, node));
        let reachable = zones(&|_, node| node.is_reachable);
        [preferred, including_shifted, reachable]
            .into_iter()
            .find(|answer| !answer.is_empty())
            .unwrap_or_else(|| zones(&|_, _| true))
    }

    /// Whether a target is healthy for every reachable NLB node that checks it. Returns false if there is no such node.
    pub fn is_healthy_everywhere(&self, server: ApiServerId) -> bool {
        let mut nodes =
            self.nodes_of(server).filter(|node| self.nodes[node.index()].is_some_and(|node| node.is_reachable));
        nodes
            .next()
            .is_some_and(|first| self.is_healthy(first, server) && nodes.all(|node| self.is_healthy(node, server)))
    }

    /// Whether an NLB node considers a target healthy.
    pub fn is_healthy(&self, node: ZoneId, server: ApiServerId) -> bool {
        self.target_health(node, server).is_some_and(|health| health.is_healthy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::network::api_endpoint_dns::Address;
    use crate::parameters::Parameters;
    use sim_kernel::{RunKey, StreamId};

    const ZONE_A: ZoneId = ZoneId(0);
    const ZONE_C: ZoneId = ZoneId(2);

    fn balancer(cross_zone: bool, servers: &[ZoneId]) -> Nlb {
        let mut parameters = Parameters::default().nlb;
        parameters.cross_zone = cross_zone;
        Nlb::new(3, servers, &parameters)
    }

    fn make_target_unhealthy(balancer: &mut Nlb, node: ZoneId, server: u16) {
        let server = ApiServerId(server);
        assert_eq!(balancer.record_health_check(node, server, false), None, "one failed check is not enough");
        let (healthy, change) = balancer.record_health_check(node, server, false).expect("the second one counts");
        assert!(!healthy);
        balancer.apply_health_change(node, server, change);
    }

    #[test]
    fn target_is_unhealthy_after_two_failed_checks_and_recovers_after_five_passes() {
        let mut balancer = balancer(false, &[ZONE_A, ZONE_C]);
        make_target_unhealthy(&mut balancer, ZONE_A, 0);
        for _ in 0..4 {
            assert_eq!(balancer.record_health_check(ZONE_A, ApiServerId(0), true), None);
        }
        assert_eq!(balancer.record_health_check(ZONE_A, ApiServerId(0), true), Some((true, 2)));
    }

    #[test]
    fn new_target_gets_connections_after_its_first_passed_check() {
        let mut balancer = balancer(true, &[ZONE_A]);
        balancer.register(ApiServerId(1), ZONE_C);
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("test"), 0, 0);
        assert!((0..20).all(|_| balancer.choose(ZONE_A, &mut draw) == Some(ApiServerId(0))));
        let (healthy, change) =
            balancer.record_health_check(ZONE_A, ApiServerId(1), true).expect("one check is enough");
        assert!(healthy);
        balancer.apply_health_change(ZONE_A, ApiServerId(1), change);
        assert!((0..50).any(|_| balancer.choose(ZONE_A, &mut draw) == Some(ApiServerId(1))));
    }

    #[test]
    fn dns_lists_reachable_nodes_with_healthy_targets_and_fails_open() {
        let both = Addresses::of([ZONE_A, ZONE_C].into_iter());
        let mut balancer = balancer(false, &[ZONE_A, ZONE_C]);
        assert_eq!(balancer.dns_addresses(), both);
        balancer.mark_node_unreachable(ZONE_A);
        assert_eq!(balancer.dns_addresses(), both.without(Address::balancer(ZONE_A)));
        make_target_unhealthy(&mut balancer, ZONE_C, 1);
        assert_eq!(
            balancer.dns_addresses(),
            both.without(Address::balancer(ZONE_A)),
            "no healthy target: the reachable node stays"
        );
        balancer.mark_node_reachable(ZONE_A);
        assert_eq!(balancer.dns_addresses(), both, "neither zone has a healthy target yet");
        for _ in 0..5 {
            balancer.record_health_check(ZONE_A, ApiServerId(0), true);
        }
        assert_eq!(balancer.dns_addresses(), both.without(Address::balancer(ZONE_C)));
    }

    #[test]
    fn nlb_node_routes_only_to_its_own_zone_unless_cross_zone_is_enabled() {
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("test"), 0, 0);
        let mut off = balancer(false, &[ZONE_A, ZONE_C]);
        make_target_unhealthy(&mut off, ZONE_C, 1);
        assert_eq!(off.choose(ZONE_C, &mut draw), Some(ApiServerId(1)), "the node fails open to its only target");
        let mut on = balancer(true, &[ZONE_A, ZONE_C]);
        make_target_unhealthy(&mut on, ZONE_C, 1);
        assert!((0..50).all(|_| on.choose(ZONE_C, &mut draw) == Some(ApiServerId(0))));
        assert!(
            (0..50).any(|_| on.choose(ZONE_A, &mut draw) == Some(ApiServerId(1))),
            "each node has its own health status"
        );
    }
}
