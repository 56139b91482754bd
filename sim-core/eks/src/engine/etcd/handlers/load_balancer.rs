//! An API server's connection to etcd through a load balancer:
//!
//! ```text
//! dial -> the load balancer picks a member that passes its health checks -> all calls go to that member
//!   ^         |-- the member is down but not yet marked unhealthy -> dial timeout
//!   |-- the member fails: calls stall until the connection is closed
//! ```

use super::api_server_links::EtcdLinks;
use crate::engine::api_server::server::LinkState;
use crate::engine::event::steps::LinkStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::settings::ETCD_MEMBER_CHOICE_STREAM;
use crate::ids::{ApiServerId, MemberId};
use crate::objects::EtcdFailure;
use crate::objects::go_clients::GRPC_BACKOFF;
use sim_kernel::SimTime;

impl EtcdLinks<'_> {
    /// Opens an API server's connection to etcd through the load balancer, which picks a member at random.
    pub(crate) fn dial_load_balancer(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        let parameters = &self.model.parameters.etcd;
        let detection_time = parameters.balancer_check_interval * parameters.balancer_threshold;
        let is_healthy = |member: &MemberId| match self.etcd.raft.down_since(*member) {
            Some((since, _)) => now < since + detection_time,
            None => self.etcd.raft.is_voter(*member),
        };
        let healthy: Vec<MemberId> = self.etcd.raft.ids().filter(is_healthy).collect();
        if self.etcd.member_by_api_server.len() <= server.index() {
            // A new API server dials the first member if none is healthy.
            self.etcd.member_by_api_server.resize(server.index() + 1, MemberId(0));
        }
        let previous_member = self.etcd.member_by_api_server[server.index()];
        let dial_number =
            self.servers[server.index()].links.iter().map(|link| u64::from(link.generation)).sum::<u64>() + 1;
        let mut draw = self.key.draw(ETCD_MEMBER_CHOICE_STREAM, u64::from(server.0), dial_number);
        let chosen =
            if healthy.is_empty() { previous_member } else { healthy[draw.below(healthy.len() as u64) as usize] };
        self.etcd.member_by_api_server[server.index()] = chosen;
        let zone = self.servers[server.index()].zone;
        let (dial_ends_at, step) = if self.etcd.raft.serves(chosen) {
            (now + self.zones.delay(zone, self.etcd.zone_of(chosen), &mut draw) * 2, LinkStep::Reconnected)
        } else if self.etcd.failures[chosen.index()] == Some(EtcdFailure::Killed) {
            (now + GRPC_BACKOFF, LinkStep::GivenUp)
        } else {
            (now + parameters.dial_timeout, LinkStep::GivenUp)
        };
        let link = &mut self.servers[server.index()].links[chosen.index()];
        link.generation += 1;
        link.state = LinkState::Broken; // unusable until the dial succeeds
        calendar.schedule(dial_ends_at, Event::EtcdLink(server, chosen, link.generation, step));
    }
}
