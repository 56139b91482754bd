//! Validation group C7: round-trip times between zones, compared with a survey from June 2019 (richardimaoka/aws-ping).

use crate::harness::base_scenario;
use crate::sources;
use crate::table::{Evidence, Row, Tolerance, calibration_evidence, check_rows};
use sim_eks::Parameters;
use sim_eks::plan::ZoneId;
use sim_eks::state_machines::{Distances, NetworkLocation, Zones};
use sim_kernel::{RunKey, StreamId};

const PING_SURVEY_EVIDENCE: Evidence = calibration_evidence("C7", sources::PING_SURVEY);

/// Returns the mean round-trip time of each zone pair in one run, in milliseconds.
fn zone_pair_round_trips_ms(region: &str, zones: u8, seed: u64) -> Vec<f64> {
    let key = RunKey::new(seed, 0);
    let distances = Distances::of(region, zones.into(), key);
    let drawn = Zones::new(zones.into(), &[], &distances, &Parameters::default().network, key);
    let round_trip = |a, b| drawn.mean(ZoneId(a), ZoneId(b)).as_secs_f64() * 2e3;
    (0..zones).flat_map(|a| (a + 1..zones).map(move |b| (a, b))).map(|(a, b)| round_trip(a, b)).collect()
}

fn ping_survey_row(label: &str, published: f64, actual: f64, allowed: Tolerance) -> Row {
    PING_SURVEY_EVIDENCE.comparison_row(
        format!("{label} (circular: the survey is the model's input)"),
        published,
        actual,
        allowed,
    )
}

/// The test uses a Region that the survey does not cover, so the model draws the latencies from its default
/// distribution. With 20,000 runs of three zone pairs each, the standard error of the median is 2 µs. The standard
/// error of the fraction of pairs between 0.65 and 1.6 ms is 0.0012.
#[test]
fn default_latency_distribution_matches_the_survey() {
    let mut pairs: Vec<f64> = (0..20_000).flat_map(|seed| zone_pair_round_trips_ms("me-south-1", 3, seed)).collect();
    pairs.sort_by(f64::total_cmp);
    let inside = pairs.iter().filter(|pair| (0.65..1.6).contains(*pair)).count() as f64 / pairs.len() as f64;
    check_rows(&[
        ping_survey_row("median of the zone pairs' means, ms", 1.0, pairs[pairs.len() / 2], Tolerance::Absolute(0.1)),
        ping_survey_row("fraction of zone pairs between 0.65 and 1.6 ms", 0.9, inside, Tolerance::Absolute(0.01)),
    ]);
}

#[test]
fn surveyed_regions_use_their_measured_latencies() {
    let mean = |region, zones| {
        let pairs = zone_pair_round_trips_ms(region, zones, 7);
        pairs.iter().sum::<f64>() / pairs.len() as f64
    };
    let mut tokyo = zone_pair_round_trips_ms("ap-northeast-1", 3, 7);
    tokyo.sort_by(f64::total_cmp);
    check_rows(&[
        ping_survey_row(
            "mean of the 15 zone pairs in us-east-1, ms",
            0.952,
            mean("us-east-1", 6),
            Tolerance::Absolute(0.0005),
        ),
        ping_survey_row(
            "mean of the zone pairs in eu-west-1, ms",
            0.825,
            mean("eu-west-1", 3),
            Tolerance::Absolute(0.0005),
        ),
        ping_survey_row("slowest zone pair in ap-northeast-1, ms", 2.786, tokyo[2], Tolerance::Absolute(0.0005)),
        ping_survey_row(
            "the zone pair in ap-northeast-2, ms",
            1.334,
            mean("ap-northeast-2", 2),
            Tolerance::Absolute(0.0005),
        ),
    ]);
}

/// Compares individual pings between the two Seoul zones with the survey's minimum and maximum.
#[test]
fn latency_jitter_matches_measured_pings() {
    let key = RunKey::new(1, 0);
    let zones = Zones::new(2, &[], &Distances::of("ap-northeast-2", 2, key), &Parameters::default().network, key);
    let ping = |n: u64| {
        let mut draw = key.draw(StreamId::new("test/ping"), n, 0);
        let (there, back) =
            ((NetworkLocation::Zone(ZoneId(0)), ZoneId(1)), (NetworkLocation::Zone(ZoneId(1)), ZoneId(0)));
        (zones.clear_delay(there, &mut draw) + zones.clear_delay(back, &mut draw)).as_secs_f64() * 1e3
    };
    let pings: Vec<f64> = (0..100).map(ping).collect();
    let (minimum, maximum) =
        pings.iter().fold((f64::MAX, 0.0_f64), |(low, high), ping| (low.min(*ping), high.max(*ping)));
    check_rows(&[
        ping_survey_row("ap-northeast-2, smallest ping, ms", 1.178, minimum, Tolerance::Relative(0.05)),
        ping_survey_row("ap-northeast-2, largest ping, ms", 1.454, maximum, Tolerance::Relative(0.05)),
    ]);
}

#[test]
fn region_sets_zone_latencies_unless_overridden() {
    let mean_ms = |region: &str, setting: Option<(&str, &str)>| {
        let mut scenario = base_scenario(3).pin_control_plane("a,b", "a", "a").with_duration_minutes(8);
        scenario.plan.cluster.region = region.to_owned();
        let scenario = setting.map_or(scenario.clone(), |(path, value)| scenario.set(path, value));
        let renewals = |record: &sim_eks::Record| {
            crate::harness::request_stats(record, "controllers", "renew leadership").latency_s.expect("renewals")[0]
        };
        scenario.run_with_seeds(0..12).iter().map(renewals).sum::<f64>() / 12.0 * 1e3
    };
    let (far, near) = (mean_ms("ap-northeast-1", None), mean_ms("us-east-1", None));
    assert!(far > near + 0.5, "the fastest of two followers, and two calls in three through a follower: {far}, {near}");
    for setting in [("network.rtt_between_zones", "2ms"), ("network.regional_distances", "false")] {
        assert_eq!(mean_ms("ap-northeast-1", Some(setting)), mean_ms("us-east-1", Some(setting)), "{setting:?}");
    }
}
