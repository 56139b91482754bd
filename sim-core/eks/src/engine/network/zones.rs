//! Availability zones: their latencies, power failures, partitions and impairments.
//!
//! Each pair of zones has one mean round-trip time per run, and the delays of single messages vary around that mean. A
//! partition drops all traffic. An impairment is a fault that delays or drops packets that enter or leave a zone, and
//! TCP retransmits the dropped packets. Each message counts as one TCP segment, so the effect of loss on the throughput
//! of large responses is not modelled.

use super::regions::Distances;
use super::vpc::SiteId;
use crate::cause::Cause;
use crate::engine::cluster::pod::ZoneSet;
use crate::parameters::NetworkParameters;
use crate::plan::ZoneId;
use sim_kernel::{Distribution, Draw, RunKey, SimDuration, SimTime, StreamId};

const ZONE_PAIR_LATENCY_STREAM: StreamId = StreamId::new("network/pair");
const INTERNET_LATENCY_STREAM: StreamId = StreamId::new("network/internet");

/// The location of a sender or receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NetworkLocation {
    /// In a zone of the region.
    Zone(ZoneId),
    /// On the internet, at the external client with this index.
    Internet(u32),
}

/// One hop of a message's path, between a location and a zone.
pub type Leg = (NetworkLocation, ZoneId);

/// The location of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The client's zone or its position on the internet, which determines latency.
    pub place: NetworkLocation,
    /// The ID of the client's host set, whose hosts share routes and security rules.
    pub site: SiteId,
    /// Whether the client's host is partitioned from the network.
    pub is_isolated: bool,
}

impl Origin {
    /// Creates the origin of a client that is not partitioned.
    pub const fn new(place: NetworkLocation, site: SiteId) -> Self {
        Origin { place, site, is_isolated: false }
    }
}

/// The hops of a message's path, at most three.
#[derive(Clone, Copy, Debug)]
pub struct Legs {
    legs: [Leg; 3],
    count: u8,
}

impl Legs {
    /// Returns the hops of the path that starts at `place` and passes through `zones` in order.
    pub fn over(place: NetworkLocation, zones: &[ZoneId]) -> Self {
        let mut legs = [(place, zones[0]); 3];
        for (index, pair) in zones.windows(2).enumerate() {
            legs[index + 1] = (NetworkLocation::Zone(pair[0]), pair[1]);
        }
        Legs { legs, count: zones.len() as u8 }
    }
}

impl std::ops::Deref for Legs {
    type Target = [Leg];

    fn deref(&self) -> &[Leg] {
        &self.legs[..self.count as usize]
    }
}

/// A network link that a partition can cut in both directions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NetworkLink {
    /// Between two zones.
    Between(ZoneId, ZoneId),
    /// Between the internet and a zone.
    Internet(ZoneId),
}

/// The latency, power and partition state of all zones in a run.
#[derive(Clone, Debug)]
pub struct Zones {
    /// The one-way delay between each pair of zones, as a row-major matrix.
    one_way_delays: Vec<UniformDelay>,
    external_client_delays: Vec<UniformDelay>,
    power_failures: Vec<Option<PowerFailure>>,
    /// The number of power failures of each zone so far. Comparing the number with an earlier value shows whether the
    /// zone has lost power in between.
    power_failure_counts: Vec<u32>,
    /// The number of times that each zone became unreachable from the internet.
    internet_outage_counts: Vec<u32>,
    /// The number of active partitions between each pair of zones, as a row-major matrix. The diagonal counts the
    /// partitions between a zone and the internet.
    partition_counts: Vec<u32>,
    impairments: Vec<Impairment>,
    min_retransmission_timeout: SimDuration,
    max_retransmission_timeout: SimDuration,
    /// The zones that are unreachable from the internet or from most other zones.
    partitioned_zones: ZoneSet,
    /// The zones that are partitioned or have no power.
    failed_zones: ZoneSet,
}

/// A one-way delay, uniformly distributed from `min` to `min + spread`.
#[derive(Clone, Copy, Debug)]
struct UniformDelay {
    mean: SimDuration,
    min: SimDuration,
    spread: SimDuration,
}

impl UniformDelay {
    fn with_jitter(mean: SimDuration, jitter: f64) -> Self {
        let half = mean.scaled(jitter);
        UniformDelay { mean, min: mean - half, spread: half * 2 }
    }
}

#[derive(Clone, Copy, Debug)]
struct PowerFailure {
    since: SimTime,
    cause: Cause,
}

/// Added latency and packet loss at a zone's boundary.
#[derive(Clone, Debug)]
pub struct Impairment {
    /// The ID of the impairment, which [`Zones::clear`] takes to remove it.
    pub index: u32,
    /// The impaired zone.
    pub zone: ZoneId,
    /// The delay added to each message that crosses the boundary, in either direction.
    pub latency: Distribution,
    /// The packet loss rate at the boundary: the fraction of TCP segments that are lost, at least 0 and below 1.
    pub loss: f64,
}

impl Zones {
    /// Creates `zones` healthy zones. The latency between two zones comes from `distances` if it was measured, and is
    /// drawn at random otherwise. `external` has one distribution per external client, for the round-trip time between
    /// that client and the AWS Region.
    pub fn new(
        zones: usize,
        external: &[&Distribution],
        distances: &Distances,
        parameters: &NetworkParameters,
        key: RunKey,
    ) -> Self {
        let jitter = parameters.jitter;
        let mut one_way = vec![UniformDelay::with_jitter(SimDuration::ZERO, jitter); zones * zones];
        for a in 0..zones {
            for b in a..zones {
                let distribution = if a == b { &parameters.rtt_in_zone } else { &parameters.rtt_between_zones };
                let measured = distances.round_trip_s(a, b).map(SimDuration::from_secs_f64);
                let drawn = || distribution.duration(&mut key.draw(ZONE_PAIR_LATENCY_STREAM, a as u64, b as u64));
                let delay = UniformDelay::with_jitter(measured.unwrap_or_else(drawn) / 2, jitter);
                one_way[a * zones + b] = delay;
                one_way[b * zones + a] = delay;
            }
        }
        let to_region = |(client, distribution): (u64, &&Distribution)| {
            UniformDelay::with_jitter(
                distribution.duration(&mut key.draw(INTERNET_LATENCY_STREAM, client, 0)) / 2,
                jitter,
            )
        };
        Zones {
            one_way_delays: one_way,
            external_client_delays: (0..).zip(external).map(to_region).collect(),
            power_failures: vec![None; zones],
            power_failure_counts: vec![0; zones],
            internet_outage_counts: vec![0; zones],
            partition_counts: vec![0; zones * zones],
            impairments: Vec::new(),
            min_retransmission_timeout: parameters.rto_min,
            max_retransmission_timeout: parameters.rto_max,
            partitioned_zones: ZoneSet::default(),
            failed_zones: ZoneSet::default(),
        }
    }

    pub(crate) fn partitioned_zones(&self) -> ZoneSet {
        self.partitioned_zones
    }

    pub(crate) fn set_partitioned_zones(&mut self, zones: ZoneSet) {
        self.partitioned_zones = zones;
    }

    pub(crate) fn failed_zones(&self) -> ZoneSet {
        self.failed_zones
    }

    pub(crate) fn set_failed_zones(&mut self, zones: ZoneSet) {
        self.failed_zones = zones;
    }

    /// Returns the mean one-way delay between two zones, without impairments.
    pub fn mean(&self, a: ZoneId, b: ZoneId) -> SimDuration {
        self.one_way_delays[self.pair_index(a, b)].mean
    }

    /// Returns the mean one-way delay between two zones, with the latency of impairments but without retransmissions.
    pub(crate) fn present_mean(&self, a: ZoneId, b: ZoneId) -> SimDuration {
        if self.impairments.is_empty() {
            return self.mean(a, b);
        }
        self.mean(a, b) + self.mean_added_latency((NetworkLocation::Zone(a), b))
    }

    /// Returns the mean round-trip time between the first two zones, which stands for that of any pair of zones.
    pub(crate) fn typical_cross_zone_round_trip(&self) -> SimDuration {
        self.mean(ZoneId(0), ZoneId(1)) * 2
    }

    /// Returns the mean latency that impairments add to one hop.
    pub(crate) fn mean_added_latency(&self, leg: Leg) -> SimDuration {
        let crossed = self.impairments.iter().filter(|impairment| crosses_zone_boundary(leg, impairment.zone));
        crossed.fold(SimDuration::ZERO, |sum, impairment| sum + SimDuration::from_secs_f64(impairment.latency.mean()))
    }

    /// Returns the mean one-way delay of a hop, without impairments.
    pub(crate) fn mean_of(&self, leg: Leg) -> SimDuration {
        self.delay_distribution(leg).mean
    }

    fn delay_distribution(&self, (place, zone): Leg) -> UniformDelay {
        match place {
            NetworkLocation::Zone(from) => self.one_way_delays[self.pair_index(from, zone)],
            NetworkLocation::Internet(client) => self.external_client_delays[client as usize],
        }
    }

    fn pair_index(&self, a: ZoneId, b: ZoneId) -> usize {
        a.index() * self.power_failures.len() + b.index()
    }

    /// Draws the delay of a message between two zones, including impairments.
    pub(crate) fn delay(&self, a: ZoneId, b: ZoneId, draw: &mut Draw) -> SimDuration {
        let one_way = self.clear_delay((NetworkLocation::Zone(a), b), draw);
        self.impaired(one_way, &[(NetworkLocation::Zone(a), b)], draw)
    }

    /// Draws the one-way delay of a message over a hop, without impairments.
    pub fn clear_delay(&self, leg: Leg, draw: &mut Draw) -> SimDuration {
        let UniformDelay { min, spread, .. } = self.delay_distribution(leg);
        min + draw.part_of(spread)
    }

    /// Returns `base_delay` plus the delay that impaired zones add on the hops `legs`. The added delay consists of
    /// extra latency and TCP retransmissions.
    pub(crate) fn impaired(&self, base_delay: SimDuration, legs: &[Leg], draw: &mut Draw) -> SimDuration {
        if self.impairments.is_empty() {
            return base_delay;
        }
        let one_way = base_delay + self.added_latency(legs, draw);
        one_way + self.draw_retransmission_delay(self.loss(legs), self.min_retransmission_timeout + one_way * 2, draw)
    }

    /// Draws the latency that impaired zones add on the hops `legs`, without retransmissions.
    pub(crate) fn added_latency(&self, legs: &[Leg], draw: &mut Draw) -> SimDuration {
        let crossed =
            |impairment: &Impairment| legs.iter().filter(|leg| crosses_zone_boundary(**leg, impairment.zone)).count();
        let mut added = SimDuration::ZERO;
        for impairment in &self.impairments {
            for _ in 0..crossed(impairment) {
                added += impairment.latency.duration(draw);
            }
        }
        added
    }

    /// Returns the probability that a TCP segment is lost on any of the hops `legs`.
    pub(crate) fn loss(&self, legs: &[Leg]) -> f64 {
        let delivery_probability = |leg: &Leg| {
            let crossed = self.impairments.iter().filter(|impairment| crosses_zone_boundary(*leg, impairment.zone));
            crossed.map(|impairment| 1.0 - impairment.loss).product::<f64>()
        };
        1.0 - legs.iter().map(delivery_probability).product::<f64>()
    }

    /// Draws the retransmission delay of a segment with loss probability `loss`. The timeout starts at `timeout` and
    /// doubles up to TCP's maximum.
    pub(crate) fn draw_retransmission_delay(
        &self,
        loss: f64,
        mut timeout: SimDuration,
        draw: &mut Draw,
    ) -> SimDuration {
        let mut delay = SimDuration::ZERO;
        while loss > 0.0 && draw.chance(loss) {
            delay += timeout;
            timeout = (timeout * 2).min(self.max_retransmission_timeout);
        }
        delay
    }

    /// Draws the retransmission delay of a message between two zones whose one-way delay is `one_way`.
    pub(crate) fn draw_retransmission_delay_between(
        &self,
        a: ZoneId,
        b: ZoneId,
        one_way: SimDuration,
        draw: &mut Draw,
    ) -> SimDuration {
        self.draw_retransmission_delay(
            self.loss(&[(NetworkLocation::Zone(a), b)]),
            self.min_retransmission_timeout + one_way * 2,
            draw,
        )
    }

    /// Returns the time of a TCP segment's first retransmission at or after `now`. The segment was first sent at `sent`
    /// and has not been acknowledged. `one_way` is the one-way delay.
    pub(crate) fn next_retransmission_at(&self, sent: SimTime, one_way: SimDuration, now: SimTime) -> SimTime {
        let mut timeout = self.min_retransmission_timeout + one_way * 2;
        let mut next = sent + timeout;
        while next < now {
            timeout = (timeout * 2).min(self.max_retransmission_timeout);
            next += timeout;
        }
        next
    }

    /// Adds latency and packet loss to a zone. The effects of several impairments of one zone add up.
    pub(crate) fn impair(&mut self, impairment: Impairment) {
        self.impairments.push(impairment);
    }

    /// Removes an impairment and returns its zone.
    pub(crate) fn clear(&mut self, index: u32) -> Option<ZoneId> {
        let found = self.impairments.iter().position(|impairment| impairment.index == index)?;
        Some(self.impairments.remove(found).zone)
    }

    /// Returns whether a zone is impaired.
    pub(crate) fn is_zone_impaired(&self, zone: ZoneId) -> bool {
        self.impairments.iter().any(|impairment| impairment.zone == zone)
    }

    /// Returns whether any zone is impaired.
    pub(crate) fn is_impaired(&self) -> bool {
        !self.impairments.is_empty()
    }

    /// Partitions a link. If the link is partitioned several times, it stays down until all partitions are healed.
    pub(crate) fn cut(&mut self, link: NetworkLink) {
        for pair in self.pair_indices_of(link) {
            self.partition_counts[pair] += 1;
        }
        if let NetworkLink::Internet(zone) = link {
            self.internet_outage_counts[zone.index()] += 1;
        }
    }

    /// Heals one partition of a link.
    pub(crate) fn heal(&mut self, link: NetworkLink) {
        for pair in self.pair_indices_of(link) {
            self.partition_counts[pair] =
                self.partition_counts[pair].checked_sub(1).expect("only a partitioned link is healed");
        }
    }

    fn pair_indices_of(&self, link: NetworkLink) -> [usize; 2] {
        match link {
            NetworkLink::Between(a, b) => {
                assert_ne!(a, b, "a zone cannot be partitioned from itself");
                [self.pair_index(a, b), self.pair_index(b, a)]
            }
            // Both indices refer to the same counter. `cut` adds two to the counter and `heal` subtracts two, so the
            // counter still returns to zero.
            NetworkLink::Internet(zone) => [self.pair_index(zone, zone); 2],
        }
    }

    fn other_zones(&self, zone: ZoneId) -> impl Iterator<Item = ZoneId> + use<> {
        (0..self.power_failures.len() as u8).map(ZoneId).filter(move |other| *other != zone)
    }

    /// Returns the links from a zone to all other zones.
    pub(crate) fn links_from(&self, zone: ZoneId) -> Vec<NetworkLink> {
        self.other_zones(zone).map(|other| NetworkLink::Between(zone, other)).collect()
    }

    /// Returns whether two zones are connected, regardless of power. A zone always reaches itself.
    pub(crate) fn reaches(&self, a: ZoneId, b: ZoneId) -> bool {
        a == b || self.partition_counts[self.pair_index(a, b)] == 0
    }

    /// Returns whether a zone is partitioned from all others. If only two zones exist, a partition isolates both.
    pub(crate) fn is_isolated(&self, zone: ZoneId) -> bool {
        let mut others = self.other_zones(zone).peekable();
        others.peek().is_some() && others.all(|other| !self.reaches(zone, other))
    }

    /// Returns whether traffic can pass over a hop, that is, no partition blocks it.
    pub(crate) fn passes(&self, (place, zone): Leg) -> bool {
        match place {
            NetworkLocation::Zone(from) => self.reaches(from, zone),
            NetworkLocation::Internet(_) => !self.is_partitioned_from_internet(zone),
        }
    }

    #[inline]
    fn is_partitioned_from_internet(&self, zone: ZoneId) -> bool {
        self.partition_counts[self.pair_index(zone, zone)] > 0
    }

    /// Returns whether a zone is reachable from the internet.
    pub(crate) fn is_reachable_from_internet(&self, zone: ZoneId) -> bool {
        self.has_power(zone) && !self.is_partitioned_from_internet(zone)
    }

    /// Returns the number of times that a zone became unreachable from the internet, by a power failure or a partition.
    pub(crate) fn outages(&self, zone: ZoneId) -> u32 {
        self.internet_outage_counts[zone.index()]
    }

    /// Cuts a zone's power. Returns false if it was already down.
    pub(crate) fn lose_power(&mut self, zone: ZoneId, now: SimTime, cause: Cause) -> bool {
        let had_power = self.power_failures[zone.index()].is_none();
        if had_power {
            self.power_failures[zone.index()] = Some(PowerFailure { since: now, cause });
            self.power_failure_counts[zone.index()] += 1;
            self.internet_outage_counts[zone.index()] += 1;
        }
        had_power
    }

    /// Restores a zone's power.
    pub(crate) fn regain_power(&mut self, zone: ZoneId) {
        self.power_failures[zone.index()] = None;
    }

    /// Returns whether a zone has power.
    pub(crate) fn has_power(&self, zone: ZoneId) -> bool {
        self.power_failures[zone.index()].is_none()
    }

    /// Returns the time and cause of a zone's power failure, or `None` if it has power.
    pub(crate) fn power_off_since(&self, zone: ZoneId) -> Option<(SimTime, Cause)> {
        self.power_failures[zone.index()].map(|failure| (failure.since, failure.cause))
    }

    /// Returns the number of a zone's power failures.
    pub(crate) fn power_failure_count(&self, zone: ZoneId) -> u32 {
        self.power_failure_counts[zone.index()]
    }

    pub(super) fn links_cut_by_partition(&self, zone: ZoneId, includes_internet: bool) -> Vec<NetworkLink> {
        let mut links = self.links_from(zone);
        if includes_internet {
            links.push(NetworkLink::Internet(zone));
        }
        links
    }
}

/// Returns whether a hop enters or leaves a zone.
fn crosses_zone_boundary((place, to): Leg, zone: ZoneId) -> bool {
    (place == NetworkLocation::Zone(zone)) != (to == zone)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    const A: ZoneId = ZoneId(0);
    const B: ZoneId = ZoneId(1);
    const C: ZoneId = ZoneId(2);
    const MS: SimDuration = SimDuration::from_millis(1);

    fn zones() -> Zones {
        let network = Parameters::default().still().network;
        Zones::new(3, &[&network.rtt_internet], &Distances::unknown(), &network, RunKey::new(1, 0))
    }

    fn impairment(zone: ZoneId, loss: f64) -> Impairment {
        Impairment { index: u32::from(zone.0), zone, latency: Distribution::constant(0.04), loss }
    }

    fn draw(n: u64) -> Draw {
        RunKey::new(1, 0).draw(StreamId::new("test"), n, 0)
    }

    #[test]
    fn overlapping_partitions_heal_separately_and_spare_traffic_within_a_zone() {
        let mut zones = zones();
        for link in zones.links_from(A) {
            zones.cut(link);
        }
        zones.cut(NetworkLink::Between(B, A));
        assert!(!zones.reaches(A, B) && !zones.reaches(C, A) && zones.reaches(B, C) && zones.reaches(A, A));
        assert!(zones.passes((NetworkLocation::Internet(0), A)));
        zones.cut(NetworkLink::Internet(A));
        assert!(!zones.passes((NetworkLocation::Internet(0), A)) && zones.reaches(A, A));
        for link in zones.links_from(A) {
            zones.heal(link);
        }
        assert!(!zones.reaches(A, B) && zones.reaches(A, C), "a and b were cut twice");
        zones.heal(NetworkLink::Between(A, B));
        zones.heal(NetworkLink::Internet(A));
        assert!(zones.reaches(A, B) && zones.passes((NetworkLocation::Internet(0), A)));
    }

    #[test]
    fn impairment_delays_only_traffic_that_crosses_the_zone_boundary() {
        let mut zones = zones();
        let before = [(A, A), (A, B), (B, C)].map(|(a, b)| zones.delay(a, b, &mut draw(0)));
        zones.impair(impairment(A, 0.0));
        let after = [(A, A), (A, B), (B, C)].map(|(a, b)| zones.delay(a, b, &mut draw(0)));
        assert_eq!(after, [before[0], before[1] + MS * 40, before[2]]);
        zones.impair(impairment(B, 0.0));
        assert_eq!(zones.delay(A, B, &mut draw(0)), before[1] + MS * 80, "latencies add up");
        assert_eq!(zones.clear(0), Some(A));
        assert_eq!(zones.delay(A, B, &mut draw(0)), before[1] + MS * 40);
    }

    /// Follows RFC 6298 as Linux implements it. The first retransmission comes after one round trip plus 200 ms, and
    /// the timeout then doubles. Two zones with the loss rates a and b have a combined loss rate of 1 - (1 - a)(1 - b).
    #[test]
    fn lost_segment_is_retransmitted_with_exponential_backoff() {
        let mut zones = zones();
        let base_delay = zones.delay(A, B, &mut draw(0));
        zones.impair(impairment(A, 0.1));
        zones.impair(impairment(B, 0.2));
        let legs = [(NetworkLocation::Zone(A), B)];
        assert!((zones.loss(&legs) - 0.28).abs() < 1e-12);
        let one_way = base_delay + MS * 80;
        let rto = MS * 200 + one_way * 2;
        let allowed = [one_way, one_way + rto, one_way + rto * 3, one_way + rto * 7];
        let delays: Vec<SimDuration> = (0..20_000).map(|n| zones.delay(A, B, &mut draw(n))).collect();
        let fraction = |delay| delays.iter().filter(|found| **found == delay).count() as f64 / 20_000.0;
        // With 20,000 samples, the standard error of each fraction is at most about 0.003.
        for (delay, expected) in allowed.into_iter().zip([0.72, 0.2016, 0.0564, 0.0158]) {
            assert!((fraction(delay) - expected).abs() < 0.012, "{delay:?}: {} against {expected}", fraction(delay));
        }
    }

    #[test]
    fn data_arrives_with_the_first_retransmission_after_an_outage() {
        let zones = zones();
        let at = |ms: u64| SimTime::ZERO + MS * ms;
        // With zero delay, a segment is retransmitted 0.2, 0.6, 1.4, 3.0, ... s after it was first sent.
        assert_eq!(zones.next_retransmission_at(at(0), SimDuration::ZERO, at(1500)), at(3000));
        assert_eq!(zones.next_retransmission_at(at(0), SimDuration::ZERO, at(100)), at(200));
        let late = zones.next_retransmission_at(at(0), SimDuration::ZERO, at(1_000_000));
        assert!(late < at(1_120_000), "at most 120 s later: {late:?}");
    }
}
