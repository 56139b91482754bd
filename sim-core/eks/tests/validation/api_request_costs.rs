//! Validation groups M1 (the API server's CPU cost and latency per request) and M2 (watch event delay).
//!
//! The reference values were measured on Kubernetes 1.36.2 and etcd 3.6.13, with one sequential client and gzipped
//! JSON. All components ran on one machine with 2 vCPUs. The model's API server CPU costs were fitted to these
//! measurements. Like the measured API server, the simulated one compresses large responses.

use crate::harness::{TestScenario, base_scenario, request_stats};
use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows};
use sim_eks::Parameters;
use sim_eks::api_op::{ApiOp, Caller, WorkKind};
use sim_eks::ids::{NodeId, PodId, WorkloadId};
use sim_eks::plan::{HpaSettings, WorkloadCall, WorkloadClient};
use sim_eks::state_machines::Cores;
use sim_kernel::{RunKey, SimDuration, StreamId};

const REQUEST_COST_EVIDENCE: Evidence = calibration_evidence("M1", sources::OWN_MEASUREMENT);
const WATCH_DELAY_EVIDENCE: Evidence = calibration_evidence("M2", sources::OWN_MEASUREMENT);

const KIB: u64 = 1024;

/// Returns an idle API server's mean CPU time per request, in milliseconds. The time includes waking up from idle,
/// handling the request, and adding the resulting etcd event to the watch cache.
fn mean_request_cpu_ms(op: ApiOp, objects: u64, bytes: u64) -> f64 {
    let parameters = Parameters::default();
    let key = RunKey::new(1, 0);
    let one = |number| {
        let draw = &mut key.draw(StreamId::new("m1/cpu"), number, 0);
        let wakes = parameters.api_server.wake_up_cpu * if op.work() == WorkKind::Write { 2 } else { 1 };
        op.cpu(Caller::External(0), (objects, bytes), &parameters, draw) + wakes + op.caching_cpu(bytes, &parameters)
    };
    (0..10_000).map(|number| one(number).as_secs_f64() * 1e3).sum::<f64>() / 10_000.0
}

#[test]
fn api_server_cpu_time_per_request_matches_measurement() {
    let (create, update, patch) = (ApiOp::SubmitPod(0), ApiOp::RenewLease(NodeId(0)), ApiOp::Apply(0));
    let rows = [
        ("POST, 1 KiB", create, 1, KIB, 1.10),
        ("GET, 1 KiB", ApiOp::Get(0), 1, KIB, 0.67),
        ("GET from the watch cache, 1 KiB", ApiOp::ReadMetrics(WorkloadId(0)), 1, KIB, 0.60),
        ("PUT, 1 KiB", update, 1, KIB, 1.30),
        ("PATCH, 1 KiB", patch, 1, KIB, 1.60),
        ("DELETE, 1 KiB", ApiOp::ForceDeletePod(PodId(0)), 1, KIB, 1.33),
        ("PUT of a lease, 0.6 kB", update, 1, 600, 1.17),
        ("POST, 100 KiB", create, 1, 100 * KIB, 4.60),
        ("GET, 100 KiB", ApiOp::Get(0), 1, 100 * KIB, 1.07),
        ("PUT, 100 KiB", update, 1, 100 * KIB, 4.73),
        ("PATCH, 100 KiB", patch, 1, 100 * KIB, 7.40),
        ("LIST of 10, 1 KiB each", ApiOp::List(0), 10, KIB, 0.70),
        ("LIST of 1,000, 1 KiB each", ApiOp::List(0), 1_000, KIB, 8.0),
    ];
    check_rows(&rows.map(|(label, op, objects, bytes, published)| {
        REQUEST_COST_EVIDENCE.comparison_row(
            format!("CPU ms, {label}"),
            published,
            mean_request_cpu_ms(op, objects, bytes),
            Tolerance::Relative(0.25),
        )
    }));
}

/// Returns an in-cluster client that sends ten sequential requests per second.
fn sequential_client(call: WorkloadCall) -> WorkloadClient {
    WorkloadClient {
        name: format!("{call:?}"),
        replicas: Some(1),
        workers: 1,
        does: call,
        interval: SimDuration::from_millis(100),
        qps: 1_000,
        burst: 1_000,
        back_off: true,
        system: false,
        selection: Default::default(),
    }
}

/// Returns a scenario that emulates a cluster on a single machine, where each network message takes 20 us. The cluster
/// has `pods` pods, and each pod object has a size of `bytes`.
fn single_machine_scenario(pods: u32, bytes: u64, calls: &[WorkloadCall]) -> TestScenario {
    let nodes = pods.div_ceil(25);
    let mut scenario = base_scenario(nodes).with_duration_minutes(15);
    scenario.plan.deployments[0].replicas = pods - nodes;
    let fixed = HpaSettings { min: pods - nodes, max: pods - nodes, target: 0.5 };
    scenario.plan.deployments[0].control.autoscaler = Some(fixed); // an HPA that reads metrics but never scales
    scenario.plan.churn = 1.0;
    scenario.plan.workloads = calls.iter().copied().map(sequential_client).collect();
    let size = bytes.to_string();
    for object in ["object_bytes.pod", "object_bytes.lease", "object_bytes.applied"] {
        scenario = scenario.set(object, &size);
    }
    for (path, value) in [
        ("network.rtt_in_zone", "40us"),
        ("network.rtt_between_zones", "40us"),
        ("network.loopback", "20us"),
        ("nlb.added_latency", "0s"),
        ("etcd.fsync", "lognormal(median 0.14ms, p95 0.21ms)"),
        ("api_server.protobuf_speedup", "1"),
        ("etcd.network_mb_per_s", "100000"), // on one machine, only memory and disk limit transfers
        ("etcd.disk_throughput", "1000"),
    ] {
        scenario = scenario.set(path, value);
    }
    scenario
}

#[test]
fn request_latency_matches_measurement() {
    let calls = [WorkloadCall::Get, WorkloadCall::Apply];
    let [few, large] = [KIB, 100 * KIB].map(|size| single_machine_scenario(10, size, &calls).run_to_end());
    // Turn off pod churn for the LISTs. The watch cache is then rarely stale, and the response contains no terminating
    // pods.
    let [ten, many] = [10, 1_000].map(|pods| {
        let mut scenario = single_machine_scenario(pods, KIB, &[WorkloadCall::List]);
        scenario.plan.churn = 0.0;
        scenario.run_to_end()
    });
    let rows = [
        ("POST, 1 KiB", &few, "controllers", "create pod", 1.52),
        ("GET, 1 KiB", &few, "workload", "get", 0.84),
        ("GET from the watch cache, 1 KiB", &few, "controllers", "read metrics", 0.43),
        ("PUT, 1 KiB", &few, "kubelet", "renew node lease", 1.71),
        ("PATCH, 1 KiB", &few, "workload", "apply", 1.73),
        ("DELETE, 1 KiB", &few, "submitter", "delete any pod", 1.63),
        ("POST, 100 KiB", &large, "controllers", "create pod", 4.09),
        ("GET, 100 KiB", &large, "workload", "get", 1.32),
        ("PUT, 100 KiB", &large, "kubelet", "renew node lease", 4.17),
        ("PATCH, 100 KiB", &large, "workload", "apply", 6.69),
        ("LIST of 10, 1 KiB each", &ten, "workload", "list pods", 0.82),
        ("LIST of 1,000, 1 KiB each", &many, "workload", "list pods", 10.0),
    ];
    check_rows(&rows.map(|(label, record, class, name, published)| {
        let median = request_stats(record, class, name).latency_s.expect("some succeed")[1] * 1e3;
        REQUEST_COST_EVIDENCE.comparison_row(format!("p50 ms, {label}"), published, median, Tolerance::Relative(0.25))
    }));
}

/// When a write commits, the API server sends the response and starts to send the watch events at the same time. So the
/// delay from the response to a watch event is only the time that the server needs to send the events.
#[test]
fn watch_event_delay_grows_with_watcher_count() {
    let parameters = Parameters::default().api_server;
    let median_ms = |watchers| {
        let cores = Cores::new(2, parameters.time_slice);
        cores.fan_out_delay(parameters.watch_event_cpu, watchers, 0.5).as_secs_f64() * 1e3
    };
    let rows = [
        (10, 0.0, Tolerance::Absolute(0.25)),
        (100, 0.4, Tolerance::Absolute(0.25)),
        (1_000, 7.0, Tolerance::Relative(0.25)),
    ];
    check_rows(&rows.map(|(watchers, published, allowed)| {
        let label = format!("ms from a write's response to its watch event, median of {watchers} watchers");
        WATCH_DELAY_EVIDENCE.comparison_row(label, published, median_ms(watchers), allowed)
    }));
}
