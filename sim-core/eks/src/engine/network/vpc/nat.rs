//! The NAT gateways of the VPC: their faults, and the redirection of traffic between the zones of a regional gateway.
//!
//! A regional NAT gateway is present in every zone that has network interfaces. Expanding to a new zone takes a while,
//! and the hosts of the new zone meanwhile use the gateway in another zone. The model has one gateway for each zone of
//! a regional gateway. Source: VPC user guide, "Regional NAT gateways for automatic multi-AZ expansion".
//!
//! AWS does not document when a regional gateway withdraws from an unused zone. In the model, the gateway stays in the
//! zone and is still billed.

/// Whether a regional NAT gateway has expanded to a zone. A zonal gateway is always `Present`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ExpansionState {
    Absent,
    Expanding,
    Present,
}

/// A zonal NAT gateway, or the part of a regional NAT gateway that is in one zone.
#[derive(Clone, Copy, Debug)]
struct Gateway {
    /// The number of active faults.
    active_faults: u32,
    expansion_state: ExpansionState,
    /// The index of the gateway that carries the traffic routed to this gateway. Usually this is the gateway's own
    /// index.
    serving_gateway: usize,
}

/// All NAT gateways, indexed as in [`crate::plan::Network::nat_gateways`].
#[derive(Clone, Debug)]
pub struct NatGateways(Vec<Gateway>);

impl NatGateways {
    /// Creates `count` gateways, all present and with no traffic redirected.
    pub fn new(count: usize) -> Self {
        NatGateways(
            (0..count)
                .map(|at| Gateway { active_faults: 0, expansion_state: ExpansionState::Present, serving_gateway: at })
                .collect(),
        )
    }

    /// Sets the zones in which a regional gateway is present at the start of the run. `is_present` takes the index of a
    /// zone's gateway. Nothing changes if `is_present` is false for all zones.
    pub fn initialize_presence(&mut self, is_present: impl Fn(usize) -> bool) {
        let Some(first) = (0..self.0.len()).find(|nat| is_present(*nat)) else { return };
        for nat in (0..self.0.len()).filter(|nat| !is_present(*nat)) {
            self.0[nat] = Gateway { expansion_state: ExpansionState::Absent, serving_gateway: first, ..self.0[nat] };
        }
    }

    /// Starts a fault on a gateway if `fails` is true, or ends one if it is false.
    pub fn update_fault_count(&mut self, nat: usize, fails: bool) {
        let faults = &mut self.0[nat].active_faults;
        *faults = if fails { *faults + 1 } else { faults.saturating_sub(1) };
    }

    /// Returns whether a gateway has no active fault.
    pub fn is_up(&self, nat: usize) -> bool {
        self.0[nat].active_faults == 0
    }

    /// Returns whether a gateway is present in its zone, regardless of faults.
    pub fn is_there(&self, nat: usize) -> bool {
        self.0[nat].expansion_state == ExpansionState::Present
    }

    /// Returns the gateway that currently carries the traffic routed to `nat`.
    pub fn serving(&self, nat: usize) -> usize {
        self.0[nat].serving_gateway
    }

    /// Starts to expand a regional gateway to the zone of `nat`. Returns false if the gateway is already present in
    /// that zone or is expanding to it.
    pub fn start_expansion(&mut self, nat: usize) -> bool {
        let is_absent = self.0[nat].expansion_state == ExpansionState::Absent;
        if is_absent {
            self.0[nat].expansion_state = ExpansionState::Expanding;
        }
        is_absent
    }

    /// Completes a regional gateway's expansion to the zone of `nat`.
    pub fn finish_expansion(&mut self, nat: usize) {
        self.0[nat].expansion_state = ExpansionState::Present;
    }

    /// Returns the gateway that should carry the traffic routed to `nat`. The order of preference is `nat` itself, the
    /// gateway that currently carries the traffic, and then any other. Only working gateways are considered.
    pub fn wanted(&self, nat: usize, is_up: impl Fn(usize) -> bool) -> usize {
        let works = |nat: &usize| self.is_there(*nat) && is_up(*nat);
        let candidates = [nat, self.serving(nat)].into_iter().chain(0..self.0.len());
        candidates.into_iter().find(works).unwrap_or(self.serving(nat))
    }

    /// Redirects the traffic routed to `nat` to the gateway `to`.
    pub fn reroute(&mut self, nat: usize, to: usize) {
        self.0[nat].serving_gateway = to;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn regional_gateway_serves_a_new_zone_from_another_until_it_has_expanded() {
        let mut nats = NatGateways::new(3);
        nats.initialize_presence(|nat| nat < 2);
        assert_eq!([nats.serving(0), nats.serving(1), nats.serving(2)], [0, 1, 0]);
        assert!(nats.start_expansion(2) && !nats.start_expansion(2) && !nats.start_expansion(0));
        assert_eq!(nats.wanted(2, |_| true), 0, "the expansion is still in progress");
        assert_eq!(nats.wanted(2, |nat| nat != 0), 1, "the serving zone has failed");
        nats.finish_expansion(2);
        assert_eq!((nats.wanted(2, |_| true), nats.wanted(2, |_| false)), (2, 0));
    }

    #[test]
    fn gateway_recovers_only_after_all_its_faults_have_ended() {
        let mut nats = NatGateways::new(1);
        nats.update_fault_count(0, true);
        nats.update_fault_count(0, true);
        nats.update_fault_count(0, false);
        assert!(!nats.is_up(0));
        nats.update_fault_count(0, false);
        assert!(nats.is_up(0));
    }
}
