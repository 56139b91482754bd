//! Between zones that live: a zone that is cut off, and one that is slow and lossy at its border.
//!
//! ```text
//! cut:  connections over it fall silent, nothing is reset -> their clients give them up, or dial elsewhere
//! heal: TCP repeats what was not acknowledged -> Resumed: requests and answers go on
//!       (not before its next repetition, and never where the client's ping has waited too long by then: GivenUp)
//! ```
//!
//! What an impaired zone does to single messages lies in the station ([`Zones`]).
//!
//! [`Zones`]: crate::engine::network::zones::Zones

use crate::cause::Cause;
use crate::engine::api_server::requests::Passage;
use crate::engine::clients::connections::{ConnectionState, Owner};
use crate::engine::event::steps::ConnectionStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::network::zones::Way;
use crate::engine::world::World;
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// A zone that lives is cut off from the others, and from the internet too if `internet`.
    pub(crate) fn zone_cut_off(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        internet: bool,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        for way in self.ways_to_cut(zone, internet) {
            self.zones.cut(way);
        }
        self.zones_part_or_meet(now);
        if internet && self.api.nlb.has_node(zone) {
            self.address_dies(now, zone, calendar);
        }
        self.silence_broken(now, cause, calendar);
        self.etcd_links().on_partition(now, calendar);
        self.etcd_ways_change(now, cause, calendar);
    }

    fn ways_to_cut(&self, zone: ZoneId, internet: bool) -> Vec<Way> {
        let mut ways = self.zones.ways_out(zone);
        if internet {
            ways.push(Way::Internet(zone));
        }
        ways
    }

    /// A zone that was cut off is reached again.
    pub(crate) fn zone_reached_again(
        &mut self,
        now: SimTime,
        zone: ZoneId,
        internet: bool,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        for way in self.ways_to_cut(zone, internet) {
            self.zones.heal(way);
        }
        self.zones_part_or_meet(now);
        if internet && self.api.nlb.has_node(zone) {
            self.address_lives(now, zone, calendar);
        }
        for slot in 0..self.connections.slots() {
            self.path_returns(now, slot, calendar);
        }
        self.dials_hear(now, calendar);
        self.links_return(now, calendar);
        self.etcd_ways_change(now, cause, calendar);
    }

    /// The path of a silent connection may be whole again: it carries on when TCP next repeats what was sent into the
    /// silence, or at once where nothing was.
    pub(crate) fn path_returns(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let connection = self.connections.at(slot);
        let ConnectionState::Open { through, server, silent: Some((since, _)) } = connection.state else { return };
        if matches!(connection.owner, Owner::Component(..))
            || !self.network_view().is_path_up(connection.origin, through, server)
        {
            return;
        }
        let timers = &self.model.parameters.connection;
        let given_up = connection.given_up_at(since, timers.read_idle, timers.ping_timeout);
        let ping = Some(given_up - timers.ping_timeout).filter(|ping| *ping <= now);
        let sent = connection.unanswered.into_iter().chain(ping).min();
        let resumes = sent.map_or(now, |sent| self.zones.next_repeat(sent, self.mean_way(slot), now));
        let is_known = self.connections.is_known(slot, self.lives_on(through, server));
        if resumes >= given_up {
            return;
        }
        match (is_known, sent) {
            (false, _) => {
                calendar.schedule(resumes, Event::Connection(self.connections.life(slot), ConnectionStep::Reset))
            }
            (true, None) => self.resumed(now, slot, false, calendar),
            (true, Some(_)) => {
                calendar.schedule(resumes, Event::Connection(self.connections.life(slot), ConnectionStep::Resumed));
            }
        }
    }

    fn mean_way(&self, slot: u32) -> SimDuration {
        let connection = self.connections.at(slot);
        let ConnectionState::Open { through, server, .. } = connection.state else { return SimDuration::ZERO };
        self.network_view().legs(connection.origin, through, server).iter().map(|leg| self.zones.mean_of(*leg)).sum()
    }

    /// What was sent into the silence gets through: the connection carries on. `is_answered` tells whether the client reads
    /// something by it.
    pub(crate) fn resumed(&mut self, now: SimTime, slot: u32, is_answered: bool, calendar: &mut Calendar) {
        let connection = self.connections.at(slot);
        let ConnectionState::Open { through, server, silent: Some(_) } = connection.state else { return };
        if !self.network_view().is_path_up(connection.origin, through, server) {
            return; // cut again
        }
        let (owner, origin) = (connection.owner, connection.origin);
        let answers = connection.unheard.map(|since| self.zones.next_repeat(since, self.mean_way(slot), now));
        let life = self.connections.turn(slot, ConnectionState::Open { through, server, silent: None });
        let connection = self.connections.at_mut(slot);
        (connection.cause, connection.unanswered, connection.unheard) = (None, None, None);
        if is_answered {
            connection.last_read = now;
        }
        let last_read = connection.last_read;
        self.watch_for_silence(last_read, life, calendar);
        for request in self.requests_on(slot) {
            match self.requests.at(request).passage {
                Passage::Waits => self.send(now, request, calendar),
                Passage::AnswerHeld => self.answer_again(answers.unwrap_or(now), request, origin, through, calendar),
                Passage::Sent | Passage::AnswerSent | Passage::Over => {}
            }
        }
        if let Owner::Kubelet(node) = owner {
            self.kubelet_listed(now, node, calendar);
        }
    }
}
