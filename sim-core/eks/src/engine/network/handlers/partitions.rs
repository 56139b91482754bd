//! Network partitions between zones that still have power.
//!
//! ```text
//! partition: connections hang without a reset -> clients time out or connect elsewhere
//! heal:      TCP retransmits unacknowledged data -> Resumed: requests and responses continue
//!            (at the next retransmission; GivenUp if the client's HTTP/2 ping has timed out by then)
//! ```
//!
//! [`Zones`] models the latency and loss of impaired zones.
//!
//! [`Zones`]: crate::engine::network::zones::Zones

use crate::cause::Cause;
use crate::engine::api_server::requests::ClientPhase;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState};
use crate::engine::clients::start_read_idle_timer;
use crate::engine::event::steps::ConnectionStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::plan::ZoneId;
use sim_kernel::SimTime;

impl World {
    /// Partitions a zone from the other zones, and also from the internet if `includes_internet` is set.
    pub(crate) fn partition_zone(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        includes_internet: bool,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        for link in self.zones.links_cut_by_partition(zone, includes_internet) {
            self.zones.cut(link);
        }
        self.on_zone_connectivity_changed(now);
        if includes_internet && self.api.nlb.has_node(zone) {
            self.nlb_handler().on_node_down(now, zone, calendar);
        }
        self.mark_connections_on_failed_paths(now, cause, calendar);
        self.sync_api_server_enis(now, cause, calendar);
        self.etcd_links().on_partition(now, calendar);
        self.update_etcd_connectivity(now, cause, calendar);
    }

    /// Heals the partition of a zone.
    pub(crate) fn heal_zone_partition(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        includes_internet: bool,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        for link in self.zones.links_cut_by_partition(zone, includes_internet) {
            self.zones.heal(link);
        }
        self.on_zone_connectivity_changed(now);
        if includes_internet && self.api.nlb.has_node(zone) {
            self.nlb_handler().on_node_up(now, zone, calendar);
        }
        for slot in 0..self.connections.slots() {
            self.resume_connection_if_path_is_up(now, slot, calendar);
        }
        self.sync_api_server_enis(now, cause, calendar);
        self.resume_hanging_dials(now, calendar);
        self.restore_etcd_links(now, calendar);
        self.update_etcd_connectivity(now, cause, calendar);
    }

    /// Resumes the hung connection at index `slot` if its network path works again. The connection resumes at TCP's
    /// next retransmission, or immediately if there is nothing to retransmit.
    pub(crate) fn resume_connection_if_path_is_up(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let connection = self.connections.at(slot);
        let ConnectionState::Open { through, server, silent: Some((since, _)) } = connection.state else { return };
        if matches!(connection.owner, ConnectionOwner::Component(..))
            || !self.network_view().is_path_up(connection.origin, through, server)
        {
            return;
        }
        let timers = &self.model.parameters.connection;
        let closes_at = connection.health_check_deadline(since, timers.read_idle, timers.ping_timeout);
        let ping_sent_at = Some(closes_at - timers.ping_timeout).filter(|at| *at <= now);
        let oldest_unacknowledged = connection.unanswered.into_iter().chain(ping_sent_at).min();
        let resumes_at = oldest_unacknowledged.map_or(now, |sent| {
            self.zones.next_retransmission_at(sent, self.network_view().mean_connection_delay(connection), now)
        });
        let is_known_to_peer =
            self.connections.is_known(slot, self.network_view().remote_restart_counts(through, server));
        if resumes_at >= closes_at {
            return;
        }
        match (is_known_to_peer, oldest_unacknowledged) {
            (false, _) => calendar
                .schedule(resumes_at, Event::Connection(self.connections.handle_of(slot), ConnectionStep::Reset)),
            (true, None) => self.resume_connection(now, slot, false, calendar),
            (true, Some(_)) => {
                calendar
                    .schedule(resumes_at, Event::Connection(self.connections.handle_of(slot), ConnectionStep::Resumed));
            }
        }
    }

    /// Resumes a hung connection once a retransmission gets through. `receives_data` is true if the client also
    /// receives data, which restarts its read idle timeout.
    pub(crate) fn resume_connection(&mut self, now: SimTime, slot: u32, receives_data: bool, calendar: &mut Calendar) {
        let connection = self.connections.at(slot);
        let ConnectionState::Open { through, server, silent: Some(_) } = connection.state else { return };
        if !self.network_view().is_path_up(connection.origin, through, server) {
            return; // The path has been partitioned again.
        }
        let (owner, origin) = (connection.owner, connection.origin);
        let retransmit_at = connection.unheard.map(|since| {
            self.zones.next_retransmission_at(since, self.network_view().mean_connection_delay(connection), now)
        });
        let handle = self.connections.transition(slot, ConnectionState::Open { through, server, silent: None });
        let connection = self.connections.at_mut(slot);
        connection.cause = None;
        connection.unanswered = None;
        connection.unheard = None;
        if receives_data {
            connection.last_read = now;
        }
        let last_read = connection.last_read;
        start_read_idle_timer(&self.model, last_read, handle, calendar);
        for request in self.requests.indices_on_connection(&self.connections, slot) {
            match self.requests.at(request).passage {
                ClientPhase::Waits => self.send_request_on_connection(now, request, calendar),
                ClientPhase::AnswerHeld => {
                    self.retransmit_response(retransmit_at.unwrap_or(now), request, origin, through, calendar)
                }
                ClientPhase::Sent | ClientPhase::AnswerSent | ClientPhase::Over => {}
            }
        }
        if let ConnectionOwner::Kubelet(node) = owner {
            self.on_kubelet_relisted(now, node, calendar);
        }
    }
}
