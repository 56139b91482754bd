//! OOM kills and evictions of pods that use more memory than they request, and the effect on other pods.

use crate::harness::{TestScenario, at_minute, base_scenario, deployment, find_timeline_event, metric_value};
use sim_eks::Record;
use sim_eks::plan::{Change, PodMemory};
use sim_eks::quantity::Resources;
use sim_eks::record::TimelineEvent;
use sim_kernel::{SimDuration, SimTime};

/// Returns a scenario in which each node has 7,000 MiB and runs ten pods of 128 MiB. One more pod belongs to the
/// Deployment `leaky`, and starts to leak memory at minute 10.
fn memory_leak_scenario(nodes: u32, mib_per_minute: u64) -> TestScenario {
    let mut scenario = base_scenario(nodes);
    scenario.plan.deployments.push(deployment("leaky", 1));
    scenario.at(10, Change::LeakMemory { deployment: 1, mib_per_minute, up_to_mib: None })
}

fn seconds_until_event(event: &TimelineEvent, from: SimTime) -> f64 {
    event.first.as_secs_f64() - from.as_secs_f64()
}

/// The leak uses up the node's allocatable memory after (7000 - 11 * 128) / 300 = 18.64 minutes. The kubelet checks the
/// available memory every 10 s.
#[test]
fn pod_is_evicted_at_the_first_check_after_memory_runs_low() {
    let record = memory_leak_scenario(1, 300).without_jitter().run_to_end();
    let threshold_reached_at = at_minute(10) + SimDuration::from_secs(5592 / 5);
    let pressure = find_timeline_event(&record, "memory/pressure").expect("a timeline event");
    let evicted = find_timeline_event(&record, "memory/evicted leaky kubelet").expect("a timeline event");
    assert!((0.0..=10.0).contains(&seconds_until_event(pressure, threshold_reached_at)), "{pressure:?}");
    assert_eq!((evicted.first, evicted.cause), (pressure.first, Some(pressure.id)));
    assert!(find_timeline_event(&record, "memory/leak").is_some_and(|leak| pressure.cause == Some(leak.id)));
    // The replacement pod leaks at the same rate, so it is also evicted after about 19 minutes.
    assert_eq!((metric_value(&record, "memory.evicted"), metric_value(&record, "memory.killed")), (2.0, 0.0));
    assert_eq!(metric_value(&record, "pods.recreated"), 2.0);
}

/// The MemoryPressure condition stays set for five minutes after the kubelet last found memory low. The next node
/// status report then clears the condition.
#[test]
fn memory_pressure_taint_repels_best_effort_pods_for_five_minutes() {
    let mut scenario =
        memory_leak_scenario(1, 300).without_jitter().at(29, Change::ScaleDeployment { deployment: 2, replicas: 2 });
    let mut tiny = deployment("tiny", 1);
    tiny.requests = Resources { milli_cpu: 0, memory_mib: 0 };
    scenario.plan.deployments.push(tiny);
    let scale_up_seconds = |scenario: &TestScenario| metric_value(&scenario.run_to_end(), "workload.growth");
    let evicted = find_timeline_event(&scenario.run_to_end(), "memory/evicted kubelet").expect("a timeline event").last;
    let from = at_minute(29).as_secs_f64() - evicted.as_secs_f64();
    let waited = scale_up_seconds(&scenario) + from;
    assert!((300.0..=345.0).contains(&waited), "{waited}");
    scenario.plan.deployments[2].requests.memory_mib = 1;
    assert!(scale_up_seconds(&scenario) < 20.0, "others tolerate it");
}

/// The kubelet evicts pods when less than 100 MiB is available. A leak of 6 GiB per minute uses up these last 100 MiB
/// in one second. So on a node that does not hang, the OOM killer acts first, unless the kubelet checks in that second.
#[test]
fn fast_leak_is_oom_killed_before_it_is_evicted() {
    let mut scenario = memory_leak_scenario(1, 6_000).without_jitter();
    scenario.objects.instances.memory_hang_percent = 0;
    let record = scenario.run_to_end();
    let killed = find_timeline_event(&record, "memory/none-left leaky").expect("a timeline event");
    assert!((56.0..=58.0).contains(&seconds_until_event(killed, at_minute(10))), "{killed:?}");
    assert!(
        metric_value(&record, "memory.killed") > 2.0 * metric_value(&record, "memory.evicted"),
        "{:#?}",
        record.timeline
    );
    assert_eq!(find_timeline_event(&record, "web"), None, "pods within their request are spared");
}

fn with_memory_limit_on_leaky_pod(scenario: TestScenario, limit_mib: u64) -> TestScenario {
    let mut scenario = scenario;
    scenario.plan.deployments[1].control.memory.limit_mib = Some(limit_mib);
    scenario
}

/// A memory limit confines the leak to the leaking pod. The pod's container is OOM-killed repeatedly, and restarts with
/// a growing backoff.
#[test]
fn memory_limit_protects_the_node_and_its_pods() {
    let record = with_memory_limit_on_leaky_pod(memory_leak_scenario(1, 384), 512).without_jitter().run_to_end();
    let killed = find_timeline_event(&record, "memory/limit 512").expect("a timeline event");
    assert!((0.0..=1.0).contains(&(seconds_until_event(killed, at_minute(11)))), "{killed:?}");
    assert_eq!(metric_value(&record, "memory.evicted"), 0.0);
    assert_eq!(find_timeline_event(&record, "memory/pressure"), None);
    // The container reaches its limit a minute after each start, and the restart backoffs are 0, 10, 20, 40, 80, 160,
    // 300, 300 s and so on. That gives 13 kills in 49 minutes.
    assert_eq!(metric_value(&record, "memory.killed"), 13.0);
}

/// The replacement pod is scheduled on the node with the most unrequested memory, and leaks there too.
#[test]
fn evicted_leaky_pod_causes_memory_pressure_on_its_next_node() {
    let record = memory_leak_scenario(3, 450).run_to_end();
    let is_because_of = |event: &TimelineEvent, text: &str| {
        event.cause.is_some_and(|cause| record.timeline[cause as usize].text.contains(text))
    };
    let pressures: Vec<&TimelineEvent> =
        record.timeline.iter().filter(|event| event.text.contains("reports MemoryPressure")).collect();
    let second = pressures.iter().find(|event| is_because_of(event, "kubelet evicts"));
    assert!(second.is_some(), "{pressures:#?}");
    assert!(metric_value(&record, "memory.evicted") >= 3.0);
    let leaky = metric_value(&record, "workload.availability");
    assert!((0.97..1.0).contains(&leaky), "each time a pod is missing for seconds: {leaky}");
}

/// The kubelet evicts other pods before the leaking pod if they also exceed their memory request and have a lower
/// priority.
#[test]
fn lower_priority_pod_above_its_request_is_evicted_first() {
    let evicted = |priority: i32, used: Option<u64>| {
        let mut scenario = memory_leak_scenario(1, 300);
        scenario.plan.deployments[1].control.priority = priority;
        scenario.plan.deployments[0].control.memory = PodMemory { used_mib: used, limit_mib: None };
        let record = scenario.without_jitter().with_duration_minutes(31).run_to_end();
        let leak = find_timeline_event(&record, "memory/leak").map(|leak| leak.id);
        assert!(
            find_timeline_event(&record, "memory/pressure").is_some_and(|short| short.cause == leak),
            "the leak is the cause, whichever pod is evicted"
        );
        ["web", "leaky"].map(|name| {
            find_timeline_event(&record, &format!("kubelet evicts {name} pod")).map_or(0, |event| event.count)
        })
    };
    assert_eq!(evicted(5, None), [0, 1], "the other pods stay within their requests");
    assert_eq!(evicted(0, Some(140)), [0, 1], "the leak is further above its request");
    assert!(evicted(5, Some(140))[0] > 0);
}

#[test]
fn rollout_ends_a_memory_leak() {
    let killed = |scenario: TestScenario| {
        metric_value(&with_memory_limit_on_leaky_pod(scenario, 512).run_to_end(), "memory.killed")
    };
    assert_eq!(killed(memory_leak_scenario(1, 60).at(15, Change::UpdateDeployment { deployment: 1 })), 0.0);
    assert!(killed(memory_leak_scenario(1, 60)) > 3.0);
}

/// A StatefulSet has one pod per name, so the evicted pod must be deleted before it is recreated.
#[test]
fn evicted_stateful_set_pod_is_recreated_with_its_name() {
    let mut scenario = memory_leak_scenario(1, 300);
    scenario.plan.deployments[1].control.kind = sim_eks::plan::WorkloadKind::StatefulSet;
    let record = scenario.run_to_end();
    assert_eq!((metric_value(&record, "memory.evicted"), metric_value(&record, "pods.recreated")), (2.0, 2.0));
    assert!(find_timeline_event(&record, "stateful/back leaky-0").is_some());
}

#[test]
fn results_are_unaffected_by_metrics_collection_event_order_and_unreached_limits() {
    let values = |record: &Record| record.measures.iter().map(|found| found.value).collect::<Vec<_>>();
    let scenario = || {
        let mut scenario = memory_leak_scenario(3, 900);
        scenario.plan.deployments[1].replicas = 6;
        scenario.plan.deployments[0].control.memory.used_mib = Some(200);
        scenario
    };
    let plain = scenario().run_to_end();
    assert!(metric_value(&plain, "memory.evicted") + metric_value(&plain, "memory.killed") > 10.0);
    assert_eq!(scenario().with_engine_modes(|modes| modes.probes_off = true).run_to_end().digest, plain.digest);
    assert_eq!(values(&scenario().with_engine_modes(|modes| modes.shuffle_ties = true).run_to_end()), values(&plain));
    let mut limited = crate::harness::base_scenario(3);
    let baseline = limited.run_to_end().digest;
    limited.plan.deployments[0].control.memory.limit_mib = Some(128);
    assert_eq!(limited.run_to_end().digest, baseline);
}
