//! A client's idle connections.

use sim_kernel::SimTime;

use crate::aggregation::TimeShift;
use crate::ids::{ServerId, TargetId, ZoneId};

/// An insertion into the sorted pool counts as expensive if it moves at least this many connections. It is then cheaper
/// to schedule an event that adds the connection at the time when it becomes idle.
const MAX_CHEAP_INSERT_DISTANCE: usize = 32;

/// The largest 30-bit number, which stands for "no target" or "no server". Real IDs stay below this value, because a
/// billion targets or servers would need hundreds of gigabytes.
const NO_ID_SENTINEL: u32 = (1 << 30) - 1;

/// The route of a connection or an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Route {
    /// The zone in which the route starts inside the VPC: the zone of the load balancer node, or of the in-cluster
    /// client.
    pub entry_zone: ZoneId,
    /// The load balancer's target, or [`Route::NO_TARGET`] if none has been chosen.
    pub target: TargetId,
    /// The serving pod, or [`Route::NO_SERVER`] if none has been chosen.
    pub server: ServerId,
}

impl Route {
    // These sentinel values replace `Option`s, which would add 8 bytes to every attempt and connection.
    pub const NO_TARGET: TargetId = TargetId(NO_ID_SENTINEL);
    pub const NO_SERVER: ServerId = ServerId(NO_ID_SENTINEL);

    pub fn from_entry_zone(from: ZoneId) -> Self {
        Self { entry_zone: from, target: Self::NO_TARGET, server: Self::NO_SERVER }
    }
}

/// An open connection. It is packed into 24 bytes, because pools move connections often.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Connection {
    pub idle_since: SimTime,
    pub opened_at: SimTime,
    /// The packed route: 4 bits for the zone, then 30 each for the target and the server.
    route: u64,
}

impl Connection {
    #[inline(always)]
    pub fn new(idle_since: SimTime, opened_at: SimTime, route: Route) -> Self {
        let route = u64::from(route.entry_zone.0) << 60 | u64::from(route.target.0) << 30 | u64::from(route.server.0);
        Self { idle_since, opened_at, route }
    }

    #[inline(always)]
    pub fn route(&self) -> Route {
        let (target, server) = ((self.route >> 30) as u32 & NO_ID_SENTINEL, self.route as u32 & NO_ID_SENTINEL);
        Route { entry_zone: ZoneId((self.route >> 60) as u8), target: TargetId(target), server: ServerId(server) }
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        shift.apply([&mut self.idle_since, &mut self.opened_at]);
    }
}

/// A connection pool, ordered by the time at which each connection becomes idle. A connection may be added in advance,
/// while its request is still in flight. It cannot be taken before its `idle_since` time.
#[derive(Clone, Debug, Default)]
pub struct ConnectionPool(Vec<Connection>);

impl ConnectionPool {
    /// Takes the most recently used idle connection. Only the newest `idle_max` idle connections are kept, and older
    /// ones count as closed.
    #[inline(always)]
    pub fn take(&mut self, now: SimTime, idle_max: u32) -> Option<Connection> {
        let (index, &taken) = self.newest_idle(now)?;
        self.remove(index, idle_max);
        (idle_max > 0).then_some(taken)
    }

    /// Returns the most recently used idle connection and its index.
    #[inline(always)]
    pub fn newest_idle(&self, now: SimTime) -> Option<(usize, &Connection)> {
        let index = self.0.iter().rposition(|connection| connection.idle_since <= now)?;
        Some((index, &self.0[index]))
    }

    /// Removes the connection at `index`. Also drops the oldest idle connections if more than `idle_max` were idle.
    #[inline(always)]
    pub fn remove(&mut self, index: usize, idle_max: u32) {
        // Shifts the later connections by hand, because there are too few of them to justify a call to `memmove`.
        let Some(mut moved) = self.0.pop() else { return };
        for connection in self.0[index..].iter_mut().rev() {
            std::mem::swap(connection, &mut moved);
        }
        if index >= idle_max as usize {
            self.0.drain(..index - idle_max.saturating_sub(1) as usize);
        }
    }

    /// Replaces the contents of the pool with one multiplexed connection.
    #[inline(always)]
    pub fn set_multiplexed(&mut self, connection: Connection) {
        self.0.clear();
        self.0.push(connection);
    }

    /// Adds a connection to the pool. Returns false if the sorted insertion was expensive, because many other
    /// connections become idle later than this one.
    #[inline(always)]
    pub fn put(&mut self, connection: Connection) -> bool {
        self.0.push(connection);
        let mut rest = &mut self.0[..];
        let length = rest.len();
        while let [.., before, last] = rest
            && before.idle_since >= connection.idle_since
            && (before.idle_since > connection.idle_since || *before > connection)
        {
            (*last, *before) = (*before, connection);
            rest.split_off_last_mut();
        }
        length - rest.len() < MAX_CHEAP_INSERT_DISTANCE
    }

    /// Closes all but the most recently used one in `weight` of the connections.
    pub fn thin(&mut self, weight: u8) {
        self.0.drain(..self.0.len() - self.0.len().div_ceil(weight.into()));
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        self.iter_mut().for_each(|connection| connection.shift_times(shift));
    }

    pub fn iter(&self) -> impl Iterator<Item = &Connection> {
        self.0.iter()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Connection> {
        self.0.iter_mut()
    }
}
