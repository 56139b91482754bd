//! CoreDNS over time: how busy it is, and what its lost answers cost those who ask.

use crate::engine::network::coredns::Served;
use crate::measures::measure;
use crate::parameters::CorednsParameters;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Measure;

/// How clients repeat a query that was not answered.
#[derive(Clone, Copy, Debug)]
pub struct Repeats {
    /// How long a client waits for an answer.
    pub timeout: SimDuration,
    /// How often it asks in all.
    pub attempts: u32,
}

impl Repeats {
    /// As the parameters say it.
    pub fn of(parameters: &CorednsParameters) -> Self {
        Repeats { timeout: parameters.client_timeout, attempts: parameters.client_attempts as u32 }
    }
}

/// The names that pods ask for in a second, by who can answer.
#[derive(Clone, Copy, Debug)]
pub struct Names {
    /// Names that CoreDNS answers by itself: the cluster's, and those that it remembers.
    pub answered_here: f64,
    /// Names that it must ask the VPC's resolver for: when that drops queries, it is always these that fail.
    pub handed_on: f64,
}

/// What is seen of CoreDNS.
#[derive(Clone, Debug)]
pub struct CoreDnsProbe {
    counted_from: SimTime,
    looked: SimTime,
    repeats: Repeats,
    /// Whether queries were lost at the last look.
    loses: bool,
    busiest: f64,
    failed: f64,
    dropped: f64,
    slowest: f64,
}

impl CoreDnsProbe {
    /// A probe that has seen nothing.
    pub fn new(counted_from: SimTime, repeats: Repeats) -> Self {
        let (looked, loses) = (SimTime::ZERO, false);
        CoreDnsProbe { counted_from, looked, repeats, loses, busiest: 0.0, failed: 0.0, dropped: 0.0, slowest: 0.0 }
    }

    /// So it has been since the last look, with so many names asked for in a second; answers come so `late`, and a share
    /// of them are `errors`. Whether queries are lost now, if that has changed.
    pub fn look(&mut self, now: SimTime, names: Names, served: Served, late: SimDuration, errors: f64) -> Option<bool> {
        let counted = now.saturating_since(self.looked.max(self.counted_from)).as_secs_f64();
        self.looked = now;
        if counted > 0.0 {
            let in_vain = |lost: f64| (0..self.repeats.attempts).map(|_| lost).product::<f64>();
            let failed = names.answered_here * in_vain(served.lost_by_replicas)
                + names.handed_on * in_vain(served.lost_upstream());
            self.busiest = self.busiest.max(served.utilization);
            self.failed += (failed + (names.answered_here + names.handed_on - failed) * errors) * counted;
            self.dropped += served.dropped * counted;
            self.slowest = self.slowest.max(self.delay(names, served) + late.as_secs_f64());
        }
        let loses = served.lost > 0.0;
        (std::mem::replace(&mut self.loses, loses) != loses).then_some(loses)
    }

    /// What lost answers add to a look-up on average: each attempt that is lost costs its time-out.
    fn delay(&self, names: Names, served: Served) -> f64 {
        let timeout = self.repeats.timeout.as_secs_f64();
        let waits = |lost: f64| {
            let reached = std::iter::successors(Some(lost), |share| Some(share * lost));
            reached.take(self.repeats.attempts as usize).map(|share| share * timeout).sum::<f64>()
        };
        let all = names.answered_here + names.handed_on;
        let sum =
            names.answered_here * waits(served.lost_by_replicas) + names.handed_on * waits(served.lost_upstream());
        if all > 0.0 { sum / all } else { 0.0 }
    }

    /// What it tells.
    pub fn measures(&self) -> Vec<Measure> {
        vec![
            measure("dns.utilization.peak", Some(self.busiest)),
            measure("dns.names.failed", Some(self.failed.round())),
            measure("dns.delay.worst", Some(self.slowest)),
            measure("dns.resolver.dropped", Some(self.dropped.round())),
        ]
    }
}
