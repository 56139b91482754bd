//! Pods that use more memory than they request: who is killed or evicted, when, and what it does to the others.

use crate::story::{Story, at_minute, deployment, fact, measure, story};
use sim_eks::Record;
use sim_eks::plan::{Change, PodMemory};
use sim_eks::quantity::Resources;
use sim_eks::record::TimelineEvent;
use sim_kernel::{SimDuration, SimTime};

/// Nodes of 7,000 MiB with ten pods of 128 MiB each, and a pod of another workload on one of them, which leaks from minute 10 on.
fn leak(nodes: u32, mib_per_minute: u64) -> Story {
    let mut story = story(nodes);
    story.plan.deployments.push(deployment("leaky", 1));
    story.at(10, Change::LeakMemory { deployment: 1, mib_per_minute, up_to_mib: None })
}

fn seconds_after(fact: &TimelineEvent, from: SimTime) -> f64 {
    fact.first.as_secs_f64() - from.as_secs_f64()
}

/// What is allocatable is used up after (7000 - 11 * 128) / 300 = 18.64 minutes; the kubelet looks every 10 s.
#[test]
fn a_pod_is_evicted_at_the_first_look_after_its_node_has_run_short() {
    let record = leak(1, 300).still().record();
    let crossing = at_minute(10) + SimDuration::from_secs(5592 / 5);
    let pressure = fact(&record, "memory/pressure").expect("a fact");
    let evicted = fact(&record, "memory/evicted leaky kubelet").expect("a fact");
    assert!((0.0..=10.0).contains(&seconds_after(pressure, crossing)), "{pressure:?}");
    assert_eq!((evicted.first, evicted.cause), (pressure.first, Some(pressure.id)));
    assert!(fact(&record, "memory/leak").is_some_and(|leak| pressure.cause == Some(leak.id)));
    // The next pod leaks too, from its start on: so there is a second eviction, as long after the first.
    assert_eq!((measure(&record, "memory.evicted"), measure(&record, "memory.killed")), (2.0, 0.0));
    assert_eq!(measure(&record, "pods.recreated"), 2.0);
}

/// Five minutes after the last look that found it short, a node says that it no longer is, at its next status round.
#[test]
fn a_taint_keeps_pods_that_request_nothing_away_for_five_minutes() {
    let mut story = leak(1, 300).still().at(29, Change::ScaleDeployment { deployment: 2, replicas: 2 });
    let mut tiny = deployment("tiny", 1);
    tiny.requests = Resources { milli_cpu: 0, memory_mib: 0 };
    story.plan.deployments.push(tiny);
    let waits = |story: &Story| measure(&story.record(), "workload.growth");
    let evicted = fact(&story.record(), "memory/evicted kubelet").expect("a fact").last;
    let from = at_minute(29).as_secs_f64() - evicted.as_secs_f64();
    let waited = waits(&story) + from;
    assert!((300.0..=345.0).contains(&waited), "{waited}");
    story.plan.deployments[2].requests.memory_mib = 1;
    assert!(waits(&story) < 20.0, "others tolerate it");
}

/// 6 GiB a minute: the kernel comes first, unless the kubelet happens to look within the second that the last 100 MiB take.
#[test]
fn a_quick_leak_meets_the_kernel_before_the_kubelet() {
    let record = leak(1, 6_000).still().record();
    let killed = fact(&record, "memory/none-left leaky").expect("a fact");
    assert!((56.0..=58.0).contains(&seconds_after(killed, at_minute(10))), "{killed:?}");
    assert!(measure(&record, "memory.killed") > 2.0 * measure(&record, "memory.evicted"), "{:#?}", record.timeline);
    assert_eq!(fact(&record, "web"), None, "whoever keeps to its request is spared");
}

fn limited(story: Story, limit_mib: u64) -> Story {
    let mut story = story;
    story.plan.deployments[1].control.memory.limit_mib = Some(limit_mib);
    story
}

/// A limit keeps the trouble within the pod: its container starts again, later and later.
#[test]
fn a_memory_limit_protects_the_node_and_its_pods() {
    let record = limited(leak(1, 384), 512).still().record();
    let killed = fact(&record, "memory/limit 512").expect("a fact");
    assert!((0.0..=1.0).contains(&(seconds_after(killed, at_minute(11)))), "{killed:?}");
    assert_eq!(measure(&record, "memory.evicted"), 0.0);
    assert_eq!(fact(&record, "memory/pressure"), None);
    // A minute until it is killed, then 0, 10, 20, 40, 80, 160, 300, 300 s and so on until it starts: in 49 minutes 13 times.
    assert_eq!(measure(&record, "memory.killed"), 13.0);
}

/// The pod takes its leak with it: to the node that has most free as far as requests go.
#[test]
fn an_evicted_pod_brings_the_next_node_into_trouble() {
    let record = leak(3, 450).record();
    let is_because_of = |fact: &TimelineEvent, text: &str| {
        fact.cause.is_some_and(|cause| record.timeline[cause as usize].text.contains(text))
    };
    let pressures: Vec<&TimelineEvent> =
        record.timeline.iter().filter(|fact| fact.text.contains("reports MemoryPressure")).collect();
    let second = pressures.iter().find(|fact| is_because_of(fact, "kubelet evicts"));
    assert!(second.is_some(), "{pressures:#?}");
    assert!(measure(&record, "memory.evicted") >= 3.0);
    let leaky = measure(&record, "workload.availability");
    assert!((0.97..1.0).contains(&leaky), "each time a pod is missing for seconds: {leaky}");
}

/// Pods of a neighbour that use more than they request go first if their priority is lower.
#[test]
fn a_neighbour_of_lower_priority_that_uses_more_than_it_requests_goes_first() {
    let evicted = |priority: i32, used: Option<u64>| {
        let mut story = leak(1, 300);
        story.plan.deployments[1].control.priority = priority;
        story.plan.deployments[0].control.memory = PodMemory { used_mib: used, limit_mib: None };
        let record = story.still().minutes(31).record();
        let leak = fact(&record, "memory/leak").map(|leak| leak.id);
        assert!(fact(&record, "memory/pressure").is_some_and(|short| short.cause == leak), "whoever has to go");
        ["web", "leaky"].map(|name| fact(&record, &format!("kubelet evicts {name} pod")).map_or(0, |fact| fact.count))
    };
    assert_eq!(evicted(5, None), [0, 1], "the neighbours keep to their requests");
    assert_eq!(evicted(0, Some(140)), [0, 1], "the leak is further above its request");
    assert!(evicted(5, Some(140))[0] > 0);
}

#[test]
fn a_new_image_ends_a_leak() {
    let killed = |story: Story| measure(&limited(story, 512).record(), "memory.killed");
    assert_eq!(killed(leak(1, 60).at(15, Change::UpdateDeployment { deployment: 1 })), 0.0);
    assert!(killed(leak(1, 60)) > 3.0);
}

/// A StatefulSet has one pod of a name: the evicted one is deleted first.
#[test]
fn a_stateful_pod_comes_again_by_its_name() {
    let mut story = leak(1, 300);
    story.plan.deployments[1].control.kind = sim_eks::plan::WorkloadKind::StatefulSet;
    let record = story.record();
    assert_eq!((measure(&record, "memory.evicted"), measure(&record, "pods.recreated")), (2.0, 2.0));
    assert!(fact(&record, "stateful/back leaky-0").is_some());
}

#[test]
fn neither_probes_nor_ties_change_it_and_a_limit_alone_changes_nothing() {
    let facts = |record: &Record| record.measures.iter().map(|found| found.value).collect::<Vec<_>>();
    let story = || {
        let mut story = leak(3, 900);
        story.plan.deployments[1].replicas = 6;
        story.plan.deployments[0].control.memory.used_mib = Some(200);
        story
    };
    let plain = story().record();
    assert!(measure(&plain, "memory.evicted") + measure(&plain, "memory.killed") > 10.0);
    assert_eq!(story().mode(|modes| modes.probes_off = true).record().digest, plain.digest);
    assert_eq!(facts(&story().mode(|modes| modes.shuffle_ties = true).record()), facts(&plain));
    let mut limited = crate::story::story(3);
    let usual = limited.record().digest;
    limited.plan.deployments[0].control.memory.limit_mib = Some(128);
    assert_eq!(limited.record().digest, usual);
}
