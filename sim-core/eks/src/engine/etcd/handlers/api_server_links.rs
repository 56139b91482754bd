//! The API servers' connections to the etcd members.
//!
//! ```text
//! member fails or is partitioned -> calls stall -> GivenUp: the connection is closed
//! member is reachable again      -> Reconnected
//! ```

use crate::engine::api_server::server::{ApiServer, LinkState};
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::steps::LinkStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::ids::{ApiServerId, MemberId};
use crate::model::Model;
use crate::objects::EtcdFailure;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const RECONNECT_STREAM: StreamId = StreamId::new("etcd/reconnect");

/// The handler for the connections from API servers to etcd members. It borrows the simulation state that it needs.
pub(crate) struct EtcdLinks<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) zones: &'a Zones,
    pub(super) etcd: &'a mut EtcdCluster,
    pub(super) servers: &'a mut [ApiServer],
    timeline: &'a mut Timeline,
}

impl World {
    pub(crate) fn etcd_links(&mut self) -> EtcdLinks<'_> {
        EtcdLinks {
            model: &self.model,
            key: self.key,
            zones: &self.zones,
            etcd: &mut self.etcd,
            servers: &mut self.api.servers,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Restores the API servers' connections to the etcd members that are reachable again. A stalled connection
    /// resumes, and a closed connection is reopened.
    pub(crate) fn restore_etcd_links(&mut self, now: SimTime, calendar: &mut Calendar) {
        for (server, member) in self.etcd_links().server_member_pairs() {
            let api_server = &self.api.servers[server.index()];
            let is_reachable =
                self.zones.reaches(api_server.zone, self.etcd.zone_of(member)) && self.etcd.raft.serves(member);
            if !api_server.is_up() || !is_reachable {
                continue;
            }
            match api_server.links[member.index()].state {
                LinkState::Ready => {}
                LinkState::Broken => self.etcd_links().schedule_reconnect(now, server, member, calendar),
                LinkState::Silent { .. } => {
                    let link = &mut self.api.servers[server.index()].links[member.index()];
                    link.generation += 1;
                    link.state = LinkState::Ready;
                    self.etcd_failure_handler().resume_stalled_calls(now, server, member, calendar);
                }
            }
        }
    }
}

impl EtcdLinks<'_> {
    /// Returns every pair of API server and member.
    fn server_member_pairs(&self) -> Vec<(ApiServerId, MemberId)> {
        let members: Vec<MemberId> = self.etcd.raft.ids().collect();
        (0..self.servers.len() as u16)
            .map(ApiServerId)
            .flat_map(|server| members.iter().map(move |member| (server, *member)))
            .collect()
    }

    /// Schedules the keepalive timeout of an API server's idle connection to an unreachable member. The timeout closes
    /// the connection.
    pub(super) fn start_keepalive_timeout(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        member: MemberId,
        calendar: &mut Calendar,
    ) {
        let parameters = &self.model.parameters.etcd;
        self.schedule_close(now + parameters.keepalive + parameters.member_give_up, server, member, calendar);
    }

    /// Starts the keepalive timeout of every connection that crosses a partition.
    pub(crate) fn on_partition(&mut self, now: SimTime, calendar: &mut Calendar) {
        for (server, member) in self.server_member_pairs() {
            let zone = self.servers[server.index()].zone;
            if !self.zones.reaches(zone, self.etcd.zone_of(member)) {
                self.start_keepalive_timeout(now, server, member, calendar);
            }
        }
    }

    fn schedule_close(&mut self, at: SimTime, server: ApiServerId, member: MemberId, calendar: &mut Calendar) {
        let is_in_use = self.servers[server.index()].is_up() && self.etcd.has_connection(server, member);
        let link = &mut self.servers[server.index()].links[member.index()];
        if is_in_use && link.state == LinkState::Ready {
            link.state = LinkState::Silent { given_up: at };
            link.generation += 1;
            calendar.schedule(at, Event::EtcdLink(server, member, link.generation, LinkStep::GivenUp));
        }
    }

    /// Closes the connections to a member whose process exits. The API servers notice after one network delay.
    pub(super) fn close_from_member(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        for server in 0..self.servers.len() as u16 {
            let delay = self.zones.mean(self.etcd.zone_of(member), self.servers[usize::from(server)].zone);
            self.schedule_close(now + delay, ApiServerId(server), member, calendar);
        }
    }

    /// Closes or reopens an API server's connection to a member. Ignores the event if `generation` is stale, which
    /// means that the connection's state has changed since the event was scheduled.
    pub(crate) fn handle_event(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        member: MemberId,
        generation: u32,
        step: LinkStep,
        calendar: &mut Calendar,
    ) {
        let zone = self.model.zone_name(self.etcd.zone_of(member));
        let cause = self.etcd.raft.crash_cause(member);
        let is_server_up = self.servers[server.index()].is_up();
        let link = &mut self.servers[server.index()].links[member.index()];
        if !is_server_up || link.generation != generation {
            return; // The event is stale: the API server is down, or the connection has changed since.
        }
        match step {
            LinkStep::GivenUp => {
                link.state = LinkState::Broken;
                self.timeline.record(now, Weight::Step, cause, EventKind::EtcdLink, u64::from(member.0), || {
                    if self.etcd.failures[member.index()] == Some(EtcdFailure::Killed) {
                        return format!("API server's connection to the etcd member in {zone} is reset");
                    }
                    format!(
                        "API server closes its unresponsive connection to the etcd member in {zone}, \
                        and requests in flight fail"
                    )
                });
                if self.etcd.is_load_balanced() {
                    self.dial_load_balancer(now, server, calendar);
                }
            }
            LinkStep::Reconnected => link.state = LinkState::Ready,
        }
    }

    /// Reconnects all API servers to a member that accepts requests again.
    pub(super) fn reconnect_all_api_servers(&mut self, now: SimTime, member: MemberId, calendar: &mut Calendar) {
        for server in 0..self.servers.len() as u16 {
            self.schedule_reconnect(now, ApiServerId(server), member, calendar);
        }
    }

    /// Schedules an API server's next connection attempt to a member that is available again.
    fn schedule_reconnect(&mut self, now: SimTime, server: ApiServerId, member: MemberId, calendar: &mut Calendar) {
        if self.etcd.is_load_balanced() {
            return; // the server keeps dialling the load balancer until any member accepts
        }
        let link = &mut self.servers[server.index()].links[member.index()];
        link.generation += 1;
        link.state = LinkState::Broken;
        let entity = u64::from(server.0) << 8 | u64::from(member.0);
        let mut draw = self.key.draw(RECONNECT_STREAM, entity, u64::from(link.generation));
        let backoff = self.model.parameters.etcd.reconnect_time.duration(&mut draw);
        calendar.schedule(now + backoff, Event::EtcdLink(server, member, link.generation, LinkStep::Reconnected));
    }
}
