//! An API server's connection to etcd through a load balancer, where members are not addressed directly:
//!
//! ```text
//! dial -> the balancer chooses among the members that pass its checks -> open; every call goes to that member
//!   ^         |-- a dead one that its checks have not found out -> dial time-out
//!   |-- the member dies: calls stall until the connection is given up
//! ```

use super::links::EtcdLinks;
use crate::engine::api_server::server::LinkState;
use crate::engine::event::steps::LinkStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::settings::ROUTE;
use crate::ids::{ApiServerId, MemberId};
use sim_kernel::SimTime;

impl EtcdLinks<'_> {
    /// An API server without a connection dials through the balancer.
    pub(crate) fn dial(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let etcd = &self.model.parameters.etcd;
        let found_out = etcd.balancer_check_interval * etcd.balancer_threshold;
        let passes = |member: &MemberId| match self.etcd.raft.down_since(*member) {
            Some((since, _)) => now < since + found_out,
            None => self.etcd.raft.is_voter(*member),
        };
        let passing: Vec<MemberId> = self.etcd.raft.ids().filter(passes).collect();
        if self.etcd.routes.len() <= server.index() {
            self.etcd.routes.resize(server.index() + 1, MemberId(0)); // a server that joins
        }
        let before = self.etcd.routes[server.index()];
        let dials = self.servers[server.index()].links.iter().map(|link| u64::from(link.generation)).sum::<u64>() + 1;
        let mut draw = self.key.draw(ROUTE, u64::from(server.0), dials);
        let chosen = if passing.is_empty() { before } else { passing[draw.below(passing.len() as u64) as usize] };
        self.etcd.routes[server.index()] = chosen;
        let zone = self.servers[server.index()].zone;
        let (ends, step) = if self.etcd.raft.serves(chosen) {
            (now + self.zones.delay(zone, self.etcd.zone_of(chosen), &mut draw) * 2, LinkStep::Reconnected)
        } else {
            (now + etcd.dial_timeout, LinkStep::GivenUp)
        };
        let link = &mut self.servers[server.index()].links[chosen.index()];
        link.generation += 1;
        link.state = LinkState::Broken;
        calendar.schedule(ends, Event::EtcdLink(server, chosen, link.generation, step));
    }
}
