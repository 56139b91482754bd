//! A client's idle connections.

use sim_kernel::SimTime;

use crate::aggregation::Shift;
use crate::ids::{ServerId, TargetId, ZoneId};

/// Sorting a connection in past more others than this costs more than an event.
const CROWD: usize = 32;

/// The highest number of 30 bits. As many targets or servers would take hundreds of gigabytes.
const NONE: u32 = (1 << 30) - 1;

/// Where a connection or a try goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Route {
    /// Where it enters the VPC's network: the zone of the load balancer's address, or that of a client in the cluster.
    pub from: ZoneId,
    /// [`Route::NO_TARGET`] if no load balancer has chosen one.
    pub target: TargetId,
    /// [`Route::NO_SERVER`] if no pod has been chosen.
    pub server: ServerId,
}

impl Route {
    // Not `Option`s, which would make every try and connection 8 bytes larger.
    pub const NO_TARGET: TargetId = TargetId(NONE);
    pub const NO_SERVER: ServerId = ServerId(NONE);

    pub fn entering(from: ZoneId) -> Self {
        Self { from, target: Self::NO_TARGET, server: Self::NO_SERVER }
    }
}

/// An open connection, in three words: pools move many of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Connection {
    pub idle_since: SimTime,
    pub opened: SimTime,
    /// From the top: 4 bits of the zone, and 30 each of the target and the server.
    route: u64,
}

impl Connection {
    #[inline(always)]
    pub fn new(idle_since: SimTime, opened: SimTime, route: Route) -> Self {
        let route = u64::from(route.from.0) << 60 | u64::from(route.target.0) << 30 | u64::from(route.server.0);
        Self { idle_since, opened, route }
    }

    #[inline(always)]
    pub fn route(&self) -> Route {
        let (target, server) = ((self.route >> 30) as u32 & NONE, self.route as u32 & NONE);
        Route { from: ZoneId((self.route >> 60) as u8), target: TargetId(target), server: ServerId(server) }
    }

    pub fn shift(&mut self, shift: Shift) {
        shift.apply([&mut self.idle_since, &mut self.opened]);
    }
}

/// Connections in the order in which they become idle. One may be put back ahead of time: it is invisible until then.
#[derive(Clone, Debug, Default)]
pub struct Pool(Vec<Connection>);

impl Pool {
    /// Takes the most recently used idle connection. Those beyond the newest `idle_max` have been closed.
    #[inline(always)]
    pub fn take(&mut self, now: SimTime, idle_max: u32) -> Option<Connection> {
        let (index, &taken) = self.newest_idle(now)?;
        self.remove(index, idle_max);
        (idle_max > 0).then_some(taken)
    }

    /// The most recently used idle connection, and its index.
    #[inline(always)]
    pub fn newest_idle(&self, now: SimTime) -> Option<(usize, &Connection)> {
        let index = self.0.iter().rposition(|connection| connection.idle_since <= now)?;
        Some((index, &self.0[index]))
    }

    /// Takes that connection out.
    #[inline(always)]
    pub fn remove(&mut self, index: usize, idle_max: u32) {
        // Few follow it, too few for a call of `memmove`.
        let Some(mut moved) = self.0.pop() else { return };
        for connection in self.0[index..].iter_mut().rev() {
            std::mem::swap(connection, &mut moved);
        }
        if index >= idle_max as usize {
            self.0.drain(..index - idle_max.saturating_sub(1) as usize);
        }
    }

    /// Keeps this connection alone.
    #[inline(always)]
    pub fn share(&mut self, connection: Connection) {
        self.0.clear();
        self.0.push(connection);
    }

    /// Puts a connection back, and says whether that was cheap: few others become idle after it.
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
        length - rest.len() < CROWD
    }

    pub fn shift(&mut self, shift: Shift) {
        self.iter_mut().for_each(|connection| connection.shift(shift));
    }

    pub fn iter(&self) -> impl Iterator<Item = &Connection> {
        self.0.iter()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Connection> {
        self.0.iter_mut()
    }
}
