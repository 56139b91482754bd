//! An hour of 10,000 requests a second through an ALB and two tiers of 99 pods: `cargo bench -p sim-traffic`.
//!
//! `-- SECONDS` simulates less than the hour, and scales the times up.

#[expect(dead_code, reason = "the tests use the rest")]
#[path = "../tests/traffic/rig.rs"]
mod rig;

use std::ops::Range;
use std::time::Instant;

use rig::*;
use sim_kernel::Law;
use sim_traffic::*;

const PODS: u32 = 99;
/// Simulated seconds of one turn.
const TURN: u64 = 20;

fn main() {
    let seconds = std::env::args().find_map(|word| word.parse().ok()).unwrap_or(3600);
    let mut runs =
        [Run::of(cluster(), None), Run::of(cluster(), Some(seconds / 6)), Run::of(cluster().one_by_one(), None)];
    // They take turns, so that the machine's other work slows all of them alike.
    for start in (0..seconds).step_by(TURN as usize) {
        runs.iter_mut().for_each(|run| run.advance(start..seconds.min(start + TURN)));
    }
    let memory = number_in("/proc/self/status", "VmHWM:").map(|kib| kib * 1024.0 / 1e6);
    let [(calm, facts), (zone_lost, _), (plain, plain_facts)] = runs.map(|run| run.finish(seconds));
    assert_eq!(facts, plain_facts, "both ways give the same facts");
    let figures = [
        ("calm, CPU s an hour", Some(calm), 15.0),
        ("a zone lost, CPU s an hour", Some(zone_lost), 25.0),
        ("calm, as a share of one by one", Some(calm / plain), 0.6),
        ("peak memory of all three, MB", memory, 10.0),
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

struct Run {
    traffic: Traffic,
    /// The second in which a zone goes dark.
    zone_loss: Option<u64>,
    cpu_seconds: f64,
}

impl Run {
    fn of(traffic: Traffic, zone_loss: Option<u64>) -> Self {
        Self { traffic, zone_loss, cpu_seconds: 0.0 }
    }

    /// Reads the traffic once a second, as a cluster does.
    #[inline(never)]
    fn advance(&mut self, seconds: Range<u64>) {
        #[expect(clippy::disallowed_methods, reason = "wall time stands in where the system does not tell CPU time")]
        let began = Instant::now();
        let clock = || number_in("/proc/self/schedstat", "").map_or(began.elapsed().as_secs_f64(), |nanos| nanos / 1e9);
        let before = clock();
        for second in seconds {
            match self.zone_loss.and_then(|lost| second.checked_sub(lost)) {
                Some(0) => self.traffic.change(at(second), Change::Zone { zone: ZoneId(0), dark: true }),
                Some(45) => {
                    let pods = (0..2 * PODS).step_by(3).map(PodId);
                    tell(&mut self.traffic, second, pods.map(|pod| Change::Endpoint(pod, Endpoint::Absent)));
                }
                _ => {}
            }
            self.traffic.take_moments(at(second + 1));
        }
        self.cpu_seconds += clock() - before;
    }

    /// CPU seconds for each simulated hour, and the counts.
    fn finish(mut self, seconds: u64) -> (f64, Counts) {
        let (counts, spent) = (total(&mut self.traffic, seconds), self.cpu_seconds);
        println!("{} requests, {} retries, {} failed: {spent:.2} s", counts.sent, counts.retries, counts.failed());
        (spent * 3600.0 / seconds as f64, counts)
    }
}

/// The number that follows a label in a file.
fn number_in(file: &str, label: &str) -> Option<f64> {
    std::fs::read_to_string(file).ok()?.split_once(label)?.1.split_whitespace().next()?.parse().ok()
}
