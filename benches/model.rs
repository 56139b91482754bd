//! Benchmarks of whole simulation runs: `cargo bench --workspace --bench model`.
//!
//! The main benchmark is one hour of 1,000 nodes (`busy-hour.toml`). The others are:
//!
//! - a trace of 100,000 pods on 1,000 nodes
//! - one hour of 5,000 nodes with 150,000 pods and churn, which also times cloning the run and checks request counts
//! - a scale-out of that cluster from zero
//! - the CPU time that 5,000 watching clients add
//! - the CPU time per node, by cluster size
//!
//! Times are CPU times where the OS provides them, which reduces noise from other processes.
//!
//! The first lines of output report:
//!
//! - the time of one HOLD step (pop an event, schedule its successor) in an event queue with 1,000 pending events
//! - the time, events, memory and requests of `busy-hour.toml`
//! - the time to simulate one API write, as a multiple of the HOLD step
//!
//! To measure the time per write, the benchmark runs a fault-free hour of 1,000 nodes and divides the run time by the
//! number of writes. Such a run consists almost entirely of lease renewals.
#![allow(clippy::disallowed_methods)] // benchmarks must read the clock

use scenarios::{Extras, Request, TraceRequest};
use sim_eks::plan::{WorkloadCall, WorkloadClient};
use sim_eks::{PerformanceCounters, Plan, Record, Run};
use sim_kernel::{Calendar, RunKey, SimDuration, StreamId};
use sim_study::ReplicableModel;
use std::hint::black_box;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

fn main() {
    let hold_ns = measure_hold_step_ns(1_000);
    let busy_plan = busy_hour_plan(&[]);
    let memory_before = peak_memory_kib();
    let (seconds, record, counters) = time_fastest_run(&busy_plan, 3);
    let memory_after = peak_memory_kib();
    let nodes = f64::from(busy_plan.cluster.nodes());
    println!("HOLD step at 1,000 pending: {hold_ns:.1} ns");
    println!(
        "busy hour: {seconds:.3} s, {} events, {:.1} M events/s",
        counters.events,
        counters.events as f64 / seconds / 1e6
    );
    println!("pending at most: {}; requests in flight at most: {}", counters.pending_peak, counters.requests_peak);
    if let (Some(before), Some(after)) = (memory_before, memory_after) {
        println!(
            "memory at most: {:.1} MiB; {:.0} bytes for a node",
            after as f64 / 1024.0,
            (after - before) as f64 * 1024.0 / nodes
        );
    }
    print_request_counts(&record);
    let fault_free_plan = Arc::new(Plan { steps: Vec::new(), ..(*busy_plan).clone() });
    let (seconds, record, _) = time_fastest_run(&fault_free_plan, 3);
    let writes = count_writes(&record) as f64 * 60.0 / 55.0; // the totals exclude the five minutes of warm-up
    let write_ns = seconds * 1e9 / writes;
    println!("API write, client to answer: {write_ns:.0} ns = {:.1} HOLD steps", write_ns / hold_ns);
    bench_pod_trace();
    bench_scalability_thresholds();
    bench_scale_out();
    bench_watch_fan_out();
    bench_time_per_node();
}

/// Runs the pod trace used to benchmark other Kubernetes simulators: 20 pods/s in six sizes, with a mean lifetime of
/// 500 s.
fn bench_pod_trace() {
    const PODS: usize = 100_000;
    const MILLI_CPU: [u64; 6] = [250, 500, 1_000, 2_000, 4_000, 8_000];
    let mut draw = RunKey::new(1, 0).draw(StreamId::new("bench/pods"), 0, 0);
    let (mut arrival, mut trace) = (10.0, "name,arrival_s,cpu_milli,memory_mib,duration_s\n".to_owned());
    for pod in 0..PODS {
        arrival += draw.exponential() / 20.0;
        let milli_cpu = MILLI_CPU[draw.below(6) as usize];
        let seconds = draw.exponential() * 500.0 + 1.0;
        trace += &format!("pod-{pod},{arrival:.6},{milli_cpu},{},{seconds:.3}\n", milli_cpu * 2_048 / 1_000);
    }
    let file = std::env::temp_dir().join(format!("ekssim-pods-{}.csv", std::process::id()));
    std::fs::write(&file, trace).expect("the temporary directory is writable");
    let scenario = &format!("{}/pod-trace.toml", env!("CARGO_MANIFEST_DIR"));
    let request = Request { scenario, cluster: None, sets: &[], still: false };
    let (seconds, record) = measure_seconds(|| {
        let extras =
            Extras { pods: TraceRequest { file: Some(&file), ..TraceRequest::default() }, ..Extras::default() };
        let model = scenarios::load_model(&request, extras).unwrap_or_else(|errors| panic!("{errors}"));
        run_to_end(&Arc::new(model.plan)).finish()
    });
    std::fs::remove_file(&file).expect("the trace file exists");
    let started = count_successful_requests(&record, |_, verb| verb == "report pod status");
    println!(
        "trace of {PODS} pods on 1,000 nodes, 10,000 s: {seconds:.2} s, {started} reports of pods; memory at most so far: {:.0} MiB",
        peak_memory_kib().unwrap_or(0) as f64 / 1024.0
    );
    assert!(started >= 2 * PODS as u64, "each pod has a status update for start and termination");
}

/// Times one simulated hour at the Kubernetes scalability thresholds, including a zone outage. Also times cloning
/// (forking) that run.
fn bench_scalability_thresholds() {
    let plan = load_plan("thresholds.toml", &[]);
    let (seconds, mut run) = measure_seconds(|| run_to_end(&plan));
    let events = run.costs().events;
    println!(
        "5,000 nodes, 150,000 pods, churn 20/s, an hour: {seconds:.2} s, {events} events; a fork {:.1} ms",
        fastest_clone_ms(&run)
    );
    println!("memory at most so far: {:.0} MiB", peak_memory_kib().unwrap_or(0) as f64 / 1024.0);
    check_minimum_request_counts(&plan, &run.finish());
}

/// Clones `run` five times and returns the shortest time, in milliseconds. The clones are dropped only at the end, so a
/// clone cannot reuse the memory of an earlier one.
fn fastest_clone_ms(run: &Run) -> f64 {
    let forks: Vec<(Duration, Run)> = std::iter::repeat_with(|| {
        let start = Instant::now();
        let fork = run.clone();
        (start.elapsed(), fork)
    })
    .take(5)
    .collect();
    let fastest = black_box(&forks).iter().map(|(time, _)| *time).min().expect("five forks were timed");
    fastest.as_secs_f64() * 1e3
}

/// Times a scale-out from zero to 5,000 nodes and 150,000 pods, each with its full startup sequence.
fn bench_scale_out() {
    let plan = load_plan("scale-out.toml", &[]);
    let (seconds, mut run) = measure_seconds(|| run_to_end(&plan));
    let events = run.costs().events;
    let record = run.finish();
    let started = count_successful_requests(&record, |_, verb| verb == "report pod status");
    println!(
        "5,000 nodes, 150,000 pods from nothing, an hour: {seconds:.2} s, {events} events, {started} reports of pods; \
         memory at most so far: {:.0} MiB",
        peak_memory_kib().unwrap_or(0) as f64 / 1024.0
    );
    assert!(started >= 2 * 150_000, "each pod has a status update for start and readiness");
}

/// Prints the number of requests for each client class (such as `kubelet`) and verb, next to its theoretical minimum.
/// Asserts that each minimum is reached, which catches an optimization that skips requests.
fn check_minimum_request_counts(plan: &Plan, record: &Record) {
    let measured = (plan.duration - plan.warm_up).as_secs_f64();
    // A third of the nodes is down for twenty minutes. Allow 5 % for request latency and failed requests.
    let healthy_node_seconds = 0.95 * f64::from(plan.cluster.nodes()) * (measured - 20.0 * 60.0 / 3.0);
    let kubelet = &plan.parameters.kubelet;
    let requests_at_interval = |interval: SimDuration| healthy_node_seconds / interval.as_secs_f64();
    let pods = 0.95 * measured * plan.churn / 2.0; // half of the churn deletes pods, and half creates them
    let minimum = [
        ("kubelet", "renew node lease", requests_at_interval(kubelet.lease_renew_interval)),
        ("kubelet", "report node status", requests_at_interval(kubelet.status_report_interval)),
        ("kubelet", "watch", requests_at_interval(SimDuration::from_secs(600))),
        ("kubelet", "report pod status", pods),
        ("controllers", "create pod", pods),
        ("controllers", "bind pod", pods),
        ("ci", "delete any pod", pods),
    ];
    for (class, verb, minimum) in minimum {
        let found =
            count_successful_requests(record, |other_class, other_verb| other_class == class && other_verb == verb);
        println!("  {class:12} {verb:22} {found:>8} ok, at least {minimum:>8.0}");
        assert!(found as f64 >= minimum, "too few requests: a source of API load is missing");
    }
}

/// Measures the time per delivered watch event, over ten fault-free minutes in which 5,000 clients watch all pods.
///
/// Simulating a pod change takes the same time for any number of watchers. The time that the watchers add is therefore
/// smaller than the noise between runs.
fn bench_watch_fan_out() {
    const WATCHERS: u32 = 5_000;
    let tier = ["control_plane.tier=8xl".to_owned()];
    let mut unwatched = Plan { steps: Vec::new(), ..(*load_plan("thresholds.toml", &tier)).clone() };
    (unwatched.duration, unwatched.warm_up, unwatched.churn) =
        (SimDuration::from_mins(10), SimDuration::from_mins(1), 2.0);
    let mut watched = unwatched.clone();
    watched.workloads = vec![WorkloadClient {
        name: "watcher".to_owned(),
        replicas: Some(WATCHERS),
        workers: 1,
        does: WorkloadCall::Watch,
        interval: SimDuration::from_mins(1),
        qps: 5,
        burst: 10,
        back_off: true,
        system: false,
        selection: Default::default(),
    }];
    let (before, ..) = time_fastest_run(&Arc::new(unwatched), 3);
    let (seconds, record, _) = time_fastest_run(&Arc::new(watched), 3);
    let changes = count_successful_requests(&record, |_, verb| {
        verb.contains("pod") && !["get", "list", "watch"].iter().any(|read| verb.starts_with(read))
    });
    let sent = changes as f64 * f64::from(WATCHERS);
    println!(
        "watch fan-out: {changes} changes of pods, each to {WATCHERS} watchers: {seconds:.2} s, {before:.2} s without them; \
         {:.0} ns for a change and watcher, all else included",
        seconds * 1e9 / sent
    );
}

/// Prints the CPU time per node and simulated second, for 1,000 to 100,000 nodes with ten pods each, on the largest
/// control plane tier.
fn bench_time_per_node() {
    for (nodes, minutes) in [(1_000, 100), (10_000, 20), (100_000, 10)] {
        let tier = ["control_plane.tier=8xl".to_owned(), "etcd.backend=journal".to_owned()];
        let mut plan = Plan { steps: Vec::new(), ..(*busy_hour_plan(&tier)).clone() };
        plan.duration = SimDuration::from_mins(minutes);
        plan.warm_up = SimDuration::from_mins(1);
        let group = &mut plan.cluster.node_groups[0];
        (group.desired, group.max) = (nodes, nodes);
        for deployment in plan.deployments.iter_mut().filter(|deployment| deployment.namespace != "kube-system") {
            deployment.replicas = 5 * nodes;
        }
        let plan = Arc::new(plan);
        let (start, mut run) = measure_seconds(|| Run::start(&plan, 1, 0));
        let (seconds, ()) = measure_seconds(|| run.run_until(plan.end()).expect("the run completes"));
        let cost = seconds * 1e9 / f64::from(nodes) / plan.duration.as_secs_f64();
        println!(
            "{nodes:>7} nodes, {minutes} minutes: {:.2} s, {cost:.0} ns a node and second, {:.0} MiB at most so far",
            start + seconds,
            peak_memory_kib().unwrap_or(0) as f64 / 1024.0
        );
    }
}

fn busy_hour_plan(sets: &[String]) -> Arc<Plan> {
    load_plan("busy-hour.toml", sets)
}

fn load_plan(name: &str, sets: &[String]) -> Arc<Plan> {
    let file = &format!("{}/{name}", env!("CARGO_MANIFEST_DIR"));
    let request = Request { scenario: file, cluster: None::<&Path>, sets, still: false };
    Arc::new(scenarios::load_model(&request, Extras::default()).unwrap_or_else(|errors| panic!("{errors}")).plan)
}

fn time_fastest_run(plan: &Arc<Plan>, times: u32) -> (f64, Record, PerformanceCounters) {
    let once = |_| {
        let (seconds, mut run) = measure_seconds(|| run_to_end(plan));
        let counters = run.costs();
        (seconds, run.finish(), counters)
    };
    (0..times).map(once).min_by(|a, b| a.0.total_cmp(&b.0)).expect("at least one run")
}

fn run_to_end(plan: &Arc<Plan>) -> Run {
    let mut run = Run::start(plan, 1, 0);
    run.run_until(plan.end()).expect("the run completes");
    run
}

/// Runs `work` and returns its duration in seconds and its result.
fn measure_seconds<T>(work: impl FnOnce() -> T) -> (f64, T) {
    let (start, before) = (Instant::now(), process_cpu_seconds());
    let result = work();
    let elapsed_s = start.elapsed().as_secs_f64();
    let used = before.zip(process_cpu_seconds()).map(|(before, after)| after - before);
    (used.unwrap_or(elapsed_s), result)
}

/// Returns the process's CPU time in seconds, with a resolution of 10 ms, or `None` if the OS does not provide it.
fn process_cpu_seconds() -> Option<f64> {
    let status = std::fs::read_to_string("/proc/self/stat").ok()?;
    let (_, fields) = status.rsplit_once(')')?;
    let ticks: Vec<u64> = fields.split_whitespace().skip(11).take(2).filter_map(|field| field.parse().ok()).collect();
    Some(ticks.iter().sum::<u64>() as f64 / 100.0)
}

/// Returns the nanoseconds per step of the classic HOLD benchmark, in which each of `pending` events schedules one
/// successor. The delays are drawn in advance, so that only the event queue is timed.
fn measure_hold_step_ns(pending: usize) -> f64 {
    const STEPS: usize = 4_000_000;
    let mut draw = RunKey::new(1, 0).draw(StreamId::new("bench/hold"), 0, 0);
    let increments: Vec<SimDuration> = (0..4096).map(|_| SimDuration::from_secs_f64(draw.exponential())).collect();
    let mut calendar: Calendar<[u32; 3]> = Calendar::new();
    for index in 0..pending {
        calendar.schedule_after(increments[index % increments.len()], [index as u32, 0, 0]);
    }
    let start = Instant::now();
    for step in 0..STEPS {
        let (_, event) = calendar.pop().expect("the event queue has a constant size");
        calendar.schedule_after(increments[step % increments.len()], black_box(event));
    }
    start.elapsed().as_secs_f64() * 1e9 / STEPS as f64
}

fn print_request_counts(record: &Record) {
    for client in &record.clients {
        for verb in &client.verbs {
            let failed: u64 = verb.failed.iter().map(|(_, count)| count).sum();
            println!(
                "  {:12} {:22} {:>8} sent {:>8} ok {:>6} failed",
                client.class, verb.verb, verb.sent, verb.succeeded, failed
            );
        }
    }
}

fn count_writes(record: &Record) -> u64 {
    count_successful_requests(record, |_, verb| !["get", "list", "read leadership"].contains(&verb))
}

/// Counts the successful requests whose client class (such as `kubelet`) and verb match `predicate`.
fn count_successful_requests(record: &Record, predicate: impl Fn(&str, &str) -> bool) -> u64 {
    let clients = record.clients.iter();
    let verbs = clients.flat_map(|client| client.verbs.iter().map(|verb| (client.class.as_str(), verb)));
    verbs.filter(|(class, verb)| predicate(class, &verb.verb)).map(|(_, verb)| verb.succeeded).sum()
}

/// Returns the process's peak resident memory in KiB, or `None` if the OS does not provide it.
fn peak_memory_kib() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find(|line| line.starts_with("VmHWM:"))?;
    line.split_whitespace().nth(1)?.parse().ok()
}
