//! Conservation checks: everything that enters a component must leave, be refused, be lost or remain inside.

use serde::{Deserialize, Serialize};

/// What a station took in and gave out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Balance {
    /// The station.
    pub station: String,
    /// What came.
    pub arrived: u64,
    /// What left served.
    pub left: u64,
    /// What was turned away.
    pub refused: u64,
    /// What was given up: time-outs, deaths.
    pub lost: u64,
    /// What is still there.
    pub inside: u64,
}

impl Balance {
    /// Whether nothing was created or lost.
    pub fn holds(&self) -> bool {
        self.arrived == self.left + self.refused + self.lost + self.inside
    }
}
