//! Benchmarks of the event queue (`Calendar`) of the simulation kernel. They cover:
//!
//! - the classic HOLD benchmark (pop an event, schedule its successor), for several queue sizes and delay distributions
//! - bursts of simultaneous events
//! - the full event loop, which also hashes every event into a digest
//!
//! Run with `cargo bench --workspace --bench kernel`.
#![allow(missing_docs, reason = "criterion's macro makes a public function")]
#![allow(clippy::disallowed_methods, reason = "no result of a simulation depends on a benchmark's draws")]

use std::time::Duration;

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use sim_kernel::{Calendar, Model, SimDuration, SimTime, Simulation};

/// A 12-byte event, the size that real models use. The fields stand for a handler, an entity's index, and a counter
/// that detects stale events.
#[derive(Clone, Copy, Hash)]
struct ModelEvent {
    handler: u32,
    entity_index: u32,
    generation: u32,
}

/// The classic HOLD benchmark for event queues: each event schedules one successor, so the queue size stays constant.
struct HoldModel {
    increments: Vec<SimDuration>,
    increment_index: usize,
}

const INCREMENT_COUNT: usize = 1 << 14;

impl HoldModel {
    /// Draws the increments (the delays from an event to its successor) in advance, so that only the queue is timed.
    /// Their mean is one second.
    fn new(distribution: &str) -> HoldModel {
        let mut state = 7_u64;
        let mut draw = || {
            state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
            let mut word = state;
            word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            let unit = ((word ^ (word >> 31)) >> 11) as f64 / (1_u64 << 53) as f64;
            match distribution {
                "exponential" => -(1.0 - unit).ln(),
                "heavy-tailed" => (1.0 - unit).powf(-1.0 / 1.5) / 3.0,
                "constant" => 1.0,
                other => unreachable!("unknown distribution {other}"),
            }
        };
        HoldModel {
            increments: (0..INCREMENT_COUNT).map(|_| SimDuration::from_secs_f64(draw())).collect(),
            increment_index: 0,
        }
    }

    fn next_increment(&mut self) -> SimDuration {
        self.increment_index = (self.increment_index + 1) % INCREMENT_COUNT;
        self.increments[self.increment_index]
    }

    /// Returns an event queue with `pending` events. To reach a steady state, it first pops and reschedules
    /// `2 * pending` events.
    fn warmed_up_calendar(&mut self, pending: u32) -> Calendar<ModelEvent> {
        let mut calendar = Calendar::new();
        for entity_index in 0..pending {
            // Start each event at a different fraction of its first delay. Otherwise, with a constant delay, all events
            // would be simultaneous.
            let first = self.next_increment() * u64::from(entity_index + 1) / u64::from(pending);
            calendar.schedule(SimTime::ZERO + first, ModelEvent { handler: 0, entity_index, generation: 0 });
        }
        (0..2 * pending).for_each(|_| self.pop_and_reschedule(&mut calendar));
        calendar
    }

    fn pop_and_reschedule(&mut self, calendar: &mut Calendar<ModelEvent>) {
        let (now, event) = calendar.pop().expect("HOLD never ends");
        calendar.schedule(now + self.next_increment(), event);
    }
}

impl Model for HoldModel {
    type Event = ModelEvent;

    fn handle(&mut self, now: SimTime, event: ModelEvent, calendar: &mut Calendar<ModelEvent>) {
        calendar.schedule(now + self.next_increment(), event);
    }
}

fn bench_hold_model(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("hold");
    group.throughput(Throughput::Elements(1));
    for distribution in ["exponential", "constant", "heavy-tailed"] {
        for pending in [2, 100, 1_000, 100_000] {
            let mut model = HoldModel::new(distribution);
            let mut calendar = model.warmed_up_calendar(pending);
            group.bench_function(BenchmarkId::new(distribution, pending), |bench| {
                bench.iter(|| model.pop_and_reschedule(&mut calendar))
            });
        }
    }
}

fn bench_event_bursts(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("burst");
    for count in [100, 10_000, 100_000] {
        let mut calendar = HoldModel::new("exponential").warmed_up_calendar(1_000);
        group.throughput(Throughput::Elements(u64::from(count)));
        group.bench_function(BenchmarkId::from_parameter(count), |bench| {
            bench.iter(|| {
                let soon = SimDuration::from_nanos(1);
                (0..count).for_each(|entity_index| {
                    calendar.schedule_after(soon, ModelEvent { handler: 1, entity_index, generation: 0 })
                });
                // Pop until the whole burst is gone. `handler` is 1 for burst events and 0 for the others, so only
                // burst events are counted.
                let mut remaining = count;
                while remaining > 0 {
                    let (_, event) = calendar.pop().expect("the burst is pending");
                    remaining -= event.handler;
                }
            });
        });
    }
}

fn bench_event_loop(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("simulation");
    for pending in [1_000, 100_000] {
        let mut simulation = Simulation::new(HoldModel::new("exponential"));
        *simulation.future() = HoldModel::new("exponential").warmed_up_calendar(pending);
        // `stride` is the simulated time in which 1,000 events occur, on average.
        let stride = SimDuration::from_millis(1_000_000 / u64::from(pending));
        group.throughput(Throughput::Elements(1_000));
        group.bench_function(BenchmarkId::new("1000 steps with digest", pending), |bench| {
            bench.iter(|| {
                let limit = simulation.now() + stride;
                simulation.run_until(limit).expect("the limit on events per timestamp is not reached");
            });
        });
    }
}

fn quick_criterion_config() -> Criterion {
    Criterion::default().warm_up_time(Duration::from_millis(300)).measurement_time(Duration::from_secs(1))
}

criterion_group! { name = benches; config = quick_criterion_config(); targets = bench_hold_model, bench_event_bursts, bench_event_loop }
criterion_main!(benches);
