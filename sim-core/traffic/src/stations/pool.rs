//! A client's idle connections.

use sim_kernel::SimTime;

use crate::ids::{ServerId, TargetId, ZoneId};

/// Sorting a connection in past more others than this costs more than an event.
const CROWD: usize = 32;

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
    #[inline(always)]
    pub fn take(&mut self, now: SimTime, idle_max: u32) -> Option<Connection> {
        if self.0.first()?.idle_since > now {
            return None;
        }
        let mut taken = self.0.pop()?;
        let mut index = self.0.len();
        while taken.idle_since > now {
            index -= 1;
            taken = std::mem::replace(&mut self.0[index], taken);
        }
        if index >= idle_max as usize {
            self.0.drain(..index - idle_max.saturating_sub(1) as usize);
        }
        (idle_max > 0).then_some(taken)
    }

    /// Puts a connection back, and says whether that was cheap: few others become idle after it.
    #[inline(always)]
    pub fn put(&mut self, connection: Connection) -> bool {
        let mut index = self.0.len();
        self.0.push(connection);
        while index > 0 && self.0[index - 1] > connection {
            self.0[index] = self.0[index - 1];
            index -= 1;
        }
        self.0[index] = connection;
        self.0.len() - index <= CROWD
    }

    pub fn iter(&self) -> impl Iterator<Item = &Connection> {
        self.0.iter()
    }
}
