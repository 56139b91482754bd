//! What faults add to the way between a pod and its peers.

use sim_kernel::{Draw, SimDuration};

/// Linux's `tcp_retries2` (Documentation/networking/ip-sysctl.rst): after so many retransmissions TCP gives up.
const RETRANSMISSIONS_MAX: usize = 15;

/// The state of a pod's link; the default is a healthy one.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct PodLink {
    /// Time added to each round trip.
    pub delay: SimDuration,
    /// The share of round trips that lose a packet.
    pub loss: f64,
}

impl PodLink {
    /// Delays add up.
    pub fn slower(self, by: SimDuration) -> Self {
        PodLink { delay: self.delay + by, ..self }
    }

    /// Losses are independent.
    pub fn losing(self, share: f64) -> Self {
        PodLink { loss: 1.0 - (1.0 - self.loss) * (1.0 - share), ..self }
    }

    /// Whether no packet passes.
    pub fn is_cut(self) -> bool {
        self.loss >= 1.0
    }

    /// The share of new connections that lose every SYN, given the delay before the second one and the connect timeout.
    pub fn failing_connections(self, (first_retry, timeout): (SimDuration, SimDuration)) -> f64 {
        if self.loss <= 0.0 {
            return 0.0;
        }
        let syns =
            (0..=sim_traffic::Tcp::default().syn_retries).filter(|retry| first_retry * ((1 << retry) - 1) < timeout);
        syns.map(|_| self.loss).product()
    }

    /// What it adds to a round trip whose retransmission time-out begins at `timeout` and doubles; `None` if TCP gives up.
    pub fn round_trip(self, timeout: SimDuration, draw: &mut Draw) -> Option<SimDuration> {
        let lost = (0..=RETRANSMISSIONS_MAX).find(|_| !draw.chance(self.loss))?;
        Some(self.delay + timeout * ((1 << lost) - 1))
    }
}
