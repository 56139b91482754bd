//! An hour of 10,000 requests a second through an ALB and two tiers of 99 pods: `cargo bench -p sim-traffic`.
//!
//! `-- SECONDS` simulates less than the hour, and scales the times up.

#[expect(dead_code, reason = "the tests use the rest")]
#[path = "../tests/traffic/rig.rs"]
mod rig;

use std::time::Instant;

use rig::*;
use sim_kernel::Law;
use sim_traffic::*;

const PODS: u32 = 99;

fn main() {
    let seconds = std::env::args().find_map(|word| word.parse().ok()).unwrap_or(3600);
    let (calm, facts) = run(cluster(), seconds, false);
    let (zone_lost, _) = run(cluster(), seconds, true);
    let memory = number_in("/proc/self/status", "VmHWM:").map(|kib| kib * 1024.0 / 1e6);
    let (plain, plain_facts) = run(cluster().one_by_one(), seconds, false);
    assert_eq!(facts, plain_facts, "both ways give the same facts");
    let figures = [
        ("calm, CPU s an hour", Some(calm), 15.0),
        ("a zone lost, CPU s an hour", Some(zone_lost), 25.0),
        ("calm, as a share of one by one", Some(calm / plain), 0.6),
        ("peak memory of the process, MB", memory, 10.0),
    ];
    for (name, found, target) in figures {
        let Some(found) = found else { continue };
        println!("{name:32}{found:7.2}   target: at most {target}{}", if found > target { "   MISSED" } else { "" });
    }
}

/// Pooled connections on all three legs, and four workers a pod at a load of 0.6.
fn cluster() -> Traffic {
    let client = Client { timeout: secs(1), retries: 2, connections: POOLED, ..CLIENT };
    let mut layout = alb();
    layout.window = secs(60);
    (layout.services[0].workers, layout.services[0].service_time) =
        (4, Law::exponential(0.6 * 4.0 * f64::from(PODS) / 1e4));
    layout.sources[0] = Source { load: steady(1e4, true), clients: 200, client, ..layout.sources[0] };
    add_tier(&mut layout, client);
    start(layout, PODS)
}

/// Reads the traffic once a second, as a cluster does. Returns CPU seconds for each simulated hour, and the counts.
fn run(mut traffic: Traffic, seconds: u64, loses_zone: bool) -> (f64, Counts) {
    #[expect(clippy::disallowed_methods, reason = "wall time stands in where the system does not tell CPU time")]
    let began = Instant::now();
    let clock = || number_in("/proc/self/schedstat", "").map_or(began.elapsed().as_secs_f64(), |nanos| nanos / 1e9);
    let before = clock();
    for second in 0..seconds {
        traffic.take_moments(at(second));
        if loses_zone && second == seconds / 6 {
            traffic.change(at(second), Change::Zone { zone: ZoneId(0), dark: true });
        }
        if loses_zone && second == seconds / 6 + 45 {
            tell(
                &mut traffic,
                second,
                (0..2 * PODS).step_by(3).map(|pod| Change::Endpoint(PodId(pod), Endpoint::Absent)),
            );
        }
    }
    let counts = total(&mut traffic, seconds);
    let spent = clock() - before;
    println!("{} requests, {} retries, {} failed: {spent:.2} s", counts.sent, counts.retries, counts.failed());
    (spent * 3600.0 / seconds as f64, counts)
}

/// The number that follows a label in a file.
fn number_in(file: &str, label: &str) -> Option<f64> {
    std::fs::read_to_string(file).ok()?.split_once(label)?.1.split_whitespace().next()?.parse().ok()
}
