//! A client's idle connections.

use sim_kernel::SimTime;

use crate::ids::{ServerId, TargetId, ZoneId};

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
    pub const NO_TARGET: TargetId = TargetId(u32::MAX);
    pub const NO_SERVER: ServerId = ServerId(u32::MAX);

    pub fn entering(from: ZoneId) -> Self {
        Self { from, target: Self::NO_TARGET, server: Self::NO_SERVER }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Connection {
    pub idle_since: SimTime,
    pub opened: SimTime,
    pub route: Route,
}

/// Connections in the order in which they become idle. One may be put back ahead of time: it is invisible until then.
#[derive(Clone, Debug, Default)]
pub struct Pool(Vec<Connection>);

impl Pool {
    /// Takes the most recently used idle connection. Those beyond the newest `idle_max` have been closed.
    #[inline]
    pub fn take(&mut self, now: SimTime, idle_max: u32) -> Option<Connection> {
        let index = self.0.iter().rposition(|connection| connection.idle_since <= now)?;
        let taken = if index + 1 == self.0.len() { self.0.pop()? } else { self.0.remove(index) };
        if index >= idle_max as usize {
            self.0.drain(..index - idle_max.saturating_sub(1) as usize);
        }
        (idle_max > 0).then_some(taken)
    }

    #[inline]
    pub fn put(&mut self, connection: Connection) {
        let mut index = self.0.len();
        self.0.push(connection);
        while index > 0 && self.0[index - 1] > connection {
            self.0.swap(index - 1, index);
            index -= 1;
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = &Connection> {
        self.0.iter()
    }
}
