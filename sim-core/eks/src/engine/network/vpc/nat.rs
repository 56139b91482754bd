//! The NAT gateways of the VPC: which of them faults hold down, and which one serves the routes to each.
//!
//! A regional NAT gateway is one for all zones: it works in every zone that has network interfaces, comes to a new one after a
//! while, and until then the hosts there go through a zone that has it. Here each of its zones is a gateway of the plan.
//! Source: VPC user guide, "Regional NAT gateways for automatic multi-AZ expansion".
//!
//! Left out: it leaves zones without interfaces, when is not documented; here it stays, and its price goes on.

/// How far a gateway is in its zone. A zonal one is always there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reach {
    Absent,
    Coming,
    There,
}

/// A NAT gateway, or a regional one in one of its zones.
#[derive(Clone, Copy, Debug)]
struct Gateway {
    /// How many faults hold it down.
    faults: u32,
    reach: Reach,
    /// Which gateway serves the routes that lead here.
    served_by: usize,
}

/// All of them, by their index in [`crate::plan::Network::nat_gateways`].
#[derive(Clone, Debug)]
pub struct NatGateways(Vec<Gateway>);

impl NatGateways {
    /// So many, each in its place.
    pub fn new(count: usize) -> Self {
        NatGateways((0..count).map(|at| Gateway { faults: 0, reach: Reach::There, served_by: at }).collect())
    }

    /// A regional gateway begins in some zones only; where it is in none, nothing changes.
    pub fn begins_in(&mut self, is_there: impl Fn(usize) -> bool) {
        let Some(first) = (0..self.0.len()).find(|nat| is_there(*nat)) else { return };
        for nat in (0..self.0.len()).filter(|nat| !is_there(*nat)) {
            self.0[nat] = Gateway { reach: Reach::Absent, served_by: first, ..self.0[nat] };
        }
    }

    /// A fault strikes a gateway, or one of its faults ends.
    pub fn fails(&mut self, nat: usize, fails: bool) {
        let faults = &mut self.0[nat].faults;
        *faults = if fails { *faults + 1 } else { faults.saturating_sub(1) };
    }

    /// Whether no fault holds it down.
    pub fn is_up(&self, nat: usize) -> bool {
        self.0[nat].faults == 0
    }

    /// Whether it works in its zone, faults aside.
    pub fn is_there(&self, nat: usize) -> bool {
        self.0[nat].reach == Reach::There
    }

    /// The gateway that serves the routes to this one.
    pub fn serving(&self, nat: usize) -> usize {
        self.0[nat].served_by
    }

    /// A network interface is in its zone: whether a regional gateway sets out for there.
    pub fn sets_out(&mut self, nat: usize) -> bool {
        let sets_out = self.0[nat].reach == Reach::Absent;
        if sets_out {
            self.0[nat].reach = Reach::Coming;
        }
        sets_out
    }

    /// It works in its zone from now on.
    pub fn arrives(&mut self, nat: usize) {
        self.0[nat].reach = Reach::There;
    }

    /// Which gateway should serve the routes to this one: itself, else the present one, else any other that is there and lives.
    pub fn wanted(&self, nat: usize, lives: impl Fn(usize) -> bool) -> usize {
        let works = |nat: &usize| self.is_there(*nat) && lives(*nat);
        let others = [nat, self.serving(nat)].into_iter().chain(0..self.0.len());
        others.into_iter().find(works).unwrap_or(self.serving(nat))
    }

    /// The routes to a gateway are served by this one from now on.
    pub fn reroutes(&mut self, nat: usize, to: usize) {
        self.0[nat].served_by = to;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_regional_gateway_serves_a_new_zone_from_another_until_it_is_there() {
        let mut nats = NatGateways::new(3);
        nats.begins_in(|nat| nat < 2);
        assert_eq!([nats.serving(0), nats.serving(1), nats.serving(2)], [0, 1, 0]);
        assert!(nats.sets_out(2) && !nats.sets_out(2) && !nats.sets_out(0));
        assert_eq!(nats.wanted(2, |_| true), 0, "not there yet");
        assert_eq!(nats.wanted(2, |nat| nat != 0), 1, "the zone that served it is lost");
        nats.arrives(2);
        assert_eq!((nats.wanted(2, |_| true), nats.wanted(2, |_| false)), (2, 0));
    }

    #[test]
    fn a_gateway_is_up_when_all_its_faults_are_over() {
        let mut nats = NatGateways::new(1);
        nats.fails(0, true);
        nats.fails(0, true);
        nats.fails(0, false);
        assert!(!nats.is_up(0));
        nats.fails(0, false);
        assert!(nats.is_up(0));
    }
}
