//! The further connections and dials of a long-lived client, as in golang/go src/net/http/transport.go and golang/net
//! http2/client_conn_pool.go.
//!
//! A request takes the oldest open connection with a free stream. Without one it starts a dial of its own, and takes
//! whichever connection opens first. A new connection is dropped if an older one has a free stream again.
//!
//! A client's main connection keeps its index, and carries its watches. The others are removed when they close.

use super::{ConnectionState, Connections, NONE};
use crate::objects::go_clients::{IDLE_TIMEOUT, STREAMS_MAX};
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// A connection's place in its client's pool. It is kept apart because the fields of [`super::Connection`] are public
/// API.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Membership {
    /// The client's main connection, if this is another one.
    main: Option<u32>,
    /// The number of requests on the connection.
    streams: u32,
    /// For a main connection, the number of others so far.
    others_added: u32,
}

#[derive(Clone, Debug)]
pub(super) struct Pool {
    /// The open connections and the main one, in the order in which they opened.
    by_age: Vec<u32>,
    /// The other connections that are still being dialed, by their sequence numbers.
    dialing: BTreeMap<u32, u32>,
}

impl Connections {
    /// Returns the main connection of the client that owns `slot`.
    pub(crate) fn main_of(&self, slot: u32) -> u32 {
        self.memberships[slot as usize].main.unwrap_or(slot)
    }

    /// Returns the number of requests on a connection.
    #[inline]
    pub(crate) fn streams_mut(&mut self, slot: u32) -> &mut u32 {
        &mut self.memberships[slot as usize].streams
    }

    #[inline]
    pub(crate) fn is_open(&self, slot: u32) -> bool {
        matches!(self.at(slot).state, ConnectionState::Open { .. })
    }

    /// Returns the open connection that a request can take. Unless `is_limited`, that can only be the main one.
    #[inline]
    pub(crate) fn with_free_stream(&self, main: u32, is_limited: bool) -> Option<u32> {
        if !is_limited {
            return self.is_open(main).then_some(main);
        }
        let candidates = self.pools.get(&main).map_or(std::slice::from_ref(&main), |pool| &pool.by_age);
        candidates.iter().copied().find(|it| self.is_open(*it) && self.memberships[*it as usize].streams < STREAMS_MAX)
    }

    /// Returns an open connection for a new request, or else a closed one to dial.
    #[inline]
    pub(crate) fn choose(&mut self, now: SimTime, main: u32, is_limited: bool) -> u32 {
        while let Some(slot) = self.with_free_stream(main, is_limited) {
            let connection = self.at(slot);
            if slot == main || connection.first != NONE || now < connection.last_read + IDLE_TIMEOUT {
                return slot;
            }
            self.close(slot);
        }
        self.add_dial(main)
    }

    /// Returns a closed connection of a client, which the caller must dial.
    pub(crate) fn add_dial(&mut self, main: u32) -> u32 {
        let super::Connection { state, owner, origin, cause, .. } = *self.at(main);
        if state == ConnectionState::Closed {
            return main;
        }
        let slot = self.add(owner, origin);
        self.memberships[slot as usize].main = Some(main);
        self.memberships[main as usize].others_added += 1;
        let number = self.memberships[main as usize].others_added;
        self.at_mut(slot).number = number;
        self.at_mut(slot).cause = cause;
        let pool = self.pools.entry(main).or_insert_with(|| Pool { by_age: vec![main], dialing: BTreeMap::new() });
        pool.dialing.insert(number, slot);
        slot
    }

    /// Returns the connection that a completed dial opens, or `None` if the client no longer needs one.
    pub(crate) fn admit(&mut self, dialed: u32) -> Option<u32> {
        let main = self.main_of(dialed);
        if self.is_open(main) && self.with_free_stream(main, true).is_some() {
            return None;
        }
        let slot = if self.is_open(main) { dialed } else { main };
        if let Some(pool) = self.pools.get_mut(&main) {
            pool.dialing.remove(&self.table[slot as usize].number);
            pool.by_age.retain(|other| *other != slot);
            pool.by_age.push(slot);
        }
        Some(slot)
    }

    /// Returns a client's oldest dial, other than that of its main connection.
    pub(crate) fn oldest_dial(&self, main: u32) -> Option<u32> {
        self.pools.get(&main)?.dialing.values().next().copied()
    }

    /// Returns all of a client's connections but the main one.
    pub(crate) fn others_of(&self, main: u32) -> Vec<u32> {
        let Some(pool) = self.pools.get(&main) else { return Vec::new() };
        pool.by_age.iter().chain(pool.dialing.values()).copied().filter(|slot| *slot != main).collect()
    }

    /// Closes a connection. Unless it is a main one, it is removed once its requests have ended.
    pub(crate) fn close(&mut self, slot: u32) {
        self.transition(slot, ConnectionState::Closed);
        let Some(main) = self.memberships[slot as usize].main.take() else { return };
        let pool = self.pools.get_mut(&main).expect("a further connection is in a pool");
        pool.dialing.remove(&self.table[slot as usize].number);
        pool.by_age.retain(|other| *other != slot);
        if pool.dialing.is_empty() && pool.by_age == [main] {
            self.pools.remove(&main);
        }
        self.at_mut(slot).retired = true;
        if self.is_drained(slot) {
            self.remove(slot);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::clients::connections::ConnectionOwner;
    use crate::engine::network::api_endpoint_dns::Address;
    use crate::engine::network::vpc::SiteId;
    use crate::engine::network::zones::{NetworkLocation, Origin};
    use crate::ids::ApiServerId;

    const START: SimTime = SimTime::ZERO;

    fn complete_dial(connections: &mut Connections, slot: u32) -> Option<u32> {
        let opened = connections.admit(slot)?;
        Some(connections.open(opened, Address::interface(0), ApiServerId(0), (0, 0)).slot)
    }

    fn with_full_connection() -> (Connections, u32) {
        let mut connections = Connections::default();
        let main = connections.add(ConnectionOwner::Submitter, Origin::new(NetworkLocation::Internet(0), SiteId(1)));
        complete_dial(&mut connections, main);
        *connections.streams_mut(main) = STREAMS_MAX;
        (connections, main)
    }

    #[test]
    fn oldest_connection_with_a_free_stream_is_used() {
        let (mut connections, main) = with_full_connection();
        let [second, third] = [(); 2].map(|()| connections.choose(START, main, true));
        assert_eq!([second, third].map(|it| complete_dial(&mut connections, it)), [Some(second), None]);
        assert_eq!([true, false].map(|is_limited| connections.choose(START, main, is_limited)), [second, main]);
        *connections.streams_mut(main) -= 1;
        assert_eq!(connections.choose(START, main, true), main);
    }

    #[test]
    fn idle_second_connection_closes() {
        let (mut connections, main) = with_full_connection();
        let second = connections.choose(START, main, true);
        complete_dial(&mut connections, second);
        let later = connections.choose(START + IDLE_TIMEOUT, main, true);
        assert!(!connections.is_open(later));
    }
}
