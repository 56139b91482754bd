//! Measured round-trip times between the zones of a region.
//!
//! Source: richardimaoka/aws-ping and its author's article of June 2019, with mean ping times for all pairs of
//! available zones. Zone letters map to different physical zones in each AWS account, so each run chooses a random
//! mapping. A pair of zones without a measurement gets its round-trip time from the default distribution.

use sim_kernel::{RunKey, StreamId};

const ZONE_MAPPING_STREAM: StreamId = StreamId::new("network/letters");

/// The measurements of one region. `round_trips_ms` has one round-trip time for each pair of zones, in the order 0-1,
/// 0-2, ..., 1-2, ...
struct RegionLatencies {
    name: &'static str,
    zone_count: usize,
    round_trips_ms: &'static [f64],
}

const fn region(name: &'static str, zones: usize, round_trips_ms: &'static [f64]) -> RegionLatencies {
    RegionLatencies { name, zone_count: zones, round_trips_ms }
}

static REGION_LATENCIES: &[RegionLatencies] = &[
    region(
        "us-east-1",
        6,
        &[0.807, 0.962, 1.259, 0.876, 1.143, 0.790, 0.835, 0.952, 1.022, 0.657, 0.972, 0.863, 1.196, 0.969, 0.971],
    ),
    region("us-east-2", 3, &[1.006, 1.287, 0.642]),
    region("us-west-2", 3, &[0.895, 0.939, 1.340]),
    region("us-west-1", 2, &[1.364]),
    region("ca-central-1", 2, &[0.665]),
    region("sa-east-1", 2, &[1.257]),
    region("eu-west-1", 3, &[0.765, 0.945, 0.766]),
    region("eu-central-1", 3, &[0.954, 1.128, 0.731]),
    region("eu-west-2", 3, &[1.119, 0.774, 1.26]),
    region("eu-west-3", 3, &[1.015, 1.118, 1.08]),
    region("ap-northeast-1", 3, &[2.786, 2.014, 1.065]),
    region("ap-northeast-2", 2, &[1.334]),
    region("ap-southeast-1", 3, &[1.2, 0.729, 1.406]),
    region("ap-southeast-2", 3, &[1.34, 1.144, 1.599]),
    region("ap-south-1", 2, &[1.353]),
];

/// The round-trip times between a region's zones, under one run's random mapping of zone letters to physical zones.
#[derive(Clone, Debug)]
pub struct Distances {
    region: Option<usize>,
    /// The index of the physical zone for each simulated zone. If a run has more zones than were measured, the highest
    /// indices have no measurements.
    physical_zones: Vec<usize>,
}

impl Distances {
    /// Maps each simulated zone to a random physical zone of `region`. `zones` is the number of simulated zones.
    pub fn of(region: &str, zones: usize, key: RunKey) -> Self {
        let region = REGION_LATENCIES.iter().position(|measured| measured.name == region);
        let measured = region.map_or(0, |found| REGION_LATENCIES[found].zone_count);
        let mut physical_zones: Vec<usize> = (0..measured.max(zones)).collect();
        let mut draw = key.draw(ZONE_MAPPING_STREAM, 0, 0);
        for last in (1..physical_zones.len()).rev() {
            physical_zones.swap(last, draw.below(last as u64 + 1) as usize);
        }
        Distances { region, physical_zones }
    }

    /// Returns a value that has no measured round-trip time for any pair of zones.
    pub(crate) fn unknown() -> Self {
        Distances { region: None, physical_zones: Vec::new() }
    }

    /// Returns the measured round trip between two zones in seconds, if there is one.
    pub(crate) fn round_trip_s(&self, a: usize, b: usize) -> Option<f64> {
        let region = &REGION_LATENCIES[self.region?];
        let (low, high) =
            (self.physical_zones[a].min(self.physical_zones[b]), self.physical_zones[a].max(self.physical_zones[b]));
        if low == high || high >= region.zone_count {
            return None;
        }
        // The number of pairs whose first zone is below `low`.
        let earlier_pairs = low * region.zone_count - low * (low + 1) / 2;
        Some(region.round_trips_ms[earlier_pairs + high - low - 1] / 1000.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_region_has_a_round_trip_for_each_pair_of_its_zones() {
        for region in REGION_LATENCIES {
            assert_eq!(region.round_trips_ms.len(), region.zone_count * (region.zone_count - 1) / 2, "{}", region.name);
        }
        assert_eq!(REGION_LATENCIES.iter().map(|region| region.round_trips_ms.len()).sum::<usize>(), 47);
    }

    #[test]
    fn zone_mapping_is_random_but_preserves_pair_distances() {
        let mut seen = Vec::new();
        for seed in 0..60 {
            let distances = Distances::of("eu-west-1", 3, RunKey::new(seed, 0));
            let round_trip_ms = |a, b| distances.round_trip_s(a, b).expect("all three pairs were measured") * 1000.0;
            let mut pairs = [round_trip_ms(0, 1), round_trip_ms(0, 2), round_trip_ms(1, 2)];
            seen.push(pairs[0]);
            assert_eq!(round_trip_ms(0, 1), round_trip_ms(1, 0));
            pairs.sort_by(f64::total_cmp);
            assert!((pairs[0] - 0.765).abs() + (pairs[1] - 0.766).abs() + (pairs[2] - 0.945).abs() < 1e-9, "{pairs:?}");
        }
        assert!([0.765, 0.766, 0.945].iter().all(|pair| seen.iter().any(|found| (found - pair).abs() < 1e-9)));
        let two_known = Distances::of("us-west-1", 3, RunKey::new(1, 0));
        let known = [(0, 1), (0, 2), (1, 2)].iter().filter(|(a, b)| two_known.round_trip_s(*a, *b).is_some()).count();
        assert_eq!(known, 1, "only two of the three zones were measured");
        assert_eq!(Distances::of("me-south-1", 3, RunKey::new(1, 0)).round_trip_s(0, 1), None);
    }
}
