//! Settings that change during a run or that turn a mechanism off, and measures of single parts.

use crate::story::{Story, deployment, measure, story, verb};
use sim_eks::plan::{Change, Selection, WorkloadCall, WorkloadClient};
use sim_kernel::SimDuration;

/// Three nodes and an operator that sends so many requests a second, for a minute.
fn with_operator(does: WorkloadCall, workers: u32, qps: u64) -> Story {
    let mut story = story(3).minutes(1);
    story.plan.warm_up = SimDuration::ZERO;
    story.plan.workloads.push(WorkloadClient {
        name: "operator".to_owned(),
        replicas: Some(1),
        workers,
        does,
        interval: SimDuration::ZERO,
        qps,
        burst: qps,
        back_off: false,
        system: false,
        selection: Selection::default(),
    });
    story
}

#[test]
fn new_pods_with_a_higher_priority_preempt() {
    let preempted = |priority| {
        let mut story = story(3).minutes(10).at(6, Change::SetPriority { deployment: 1, priority });
        story.plan.deployments = vec![deployment("batch", 3), deployment("urgent", 0)];
        story.plan.deployments.iter_mut().for_each(|of| of.requests.milli_cpu = 1_500);
        measure(&story.at(7, Change::ScaleDeployment { deployment: 1, replicas: 2 }).record(), "pods.preempted")
    };
    assert_eq!([0, 1_000].map(preempted), [0.0, 2.0]);
}

#[test]
fn a_parameter_has_its_new_value_from_its_step_on_and_watches_show_it() {
    let lag = |minute| {
        let slower = Change::SetParameter { path: "api_server.watch_delay".to_owned(), value: "2s".to_owned() };
        let mut story =
            story(3).minutes(10).at(7, Change::ScaleDeployment { deployment: 0, replicas: 40 }).at(minute, slower);
        story.plan.steps.sort_by_key(|step| step.at);
        measure(&story.record(), "api.watch_lag.p99")
    };
    assert!((lag(6) - 2.0).abs() < 0.1 && lag(9) < 0.1, "{} {}", lag(6), lag(9));
}

#[test]
fn without_priority_and_fairness_a_flood_of_writes_takes_the_seats_of_kubelets() {
    let kubelets = |enabled| {
        let story =
            with_operator(WorkloadCall::Update, 200, 1_000).set("flow_control.seats", "30").set("etcd.fsync", "100ms");
        let story = story.placed("a,b", "a", "a").set("flow_control.enabled", enabled);
        measure(&story.record(), "api.availability.kubelet")
    };
    assert!(kubelets("true") == 1.0 && kubelets("false") < 0.9, "{}", kubelets("false"));
}

#[test]
fn lists_that_etcd_serves_load_it_with_every_object() {
    let load = |cached| {
        let mut story = with_operator(WorkloadCall::List, 4, 5).set("api_server.lists_from_cache", cached);
        story = story.set("object_bytes.pod", "100000");
        measure(&story.record(), "limit.etcd.cpu")
    };
    assert!(load("false") > 2.0 * load("true"), "{} against {}", load("false"), load("true"));
}

#[test]
fn created_objects_outlast_a_compaction_and_replaced_ones_do_not() {
    let size = |does, name| {
        let story = with_operator(does, 1, 5).minutes(10).set("object_bytes.applied", "100000");
        let record = story.set("etcd.compaction_interval", "1m").record();
        assert!(verb(&record, "workload", name).succeeded > 2_900);
        measure(&record, "etcd.database_gb")
    };
    // 3,000 objects of 100 kB, against the revisions of two minutes.
    let more = size(WorkloadCall::Create, "create") - size(WorkloadCall::Update, "update");
    assert!((0.2..0.32).contains(&more), "{more}");
}

#[test]
fn a_wider_spread_of_election_timeouts_makes_elections_longer() {
    let mean = |spread| {
        let lost = story(3)
            .minutes(7)
            .set("etcd.election_spread", spread)
            .at(6, Change::EtcdMemberLoss { zone: None, lasts: None });
        lost.records(0..20).iter().map(|record| measure(record, "etcd.election")).sum::<f64>() / 20.0
    };
    // The first of two followers waits for the time-out and a third of the spread; the standard error is 0.05 spreads.
    assert!((mean("1") - 1.3).abs() < 0.2 && (mean("6") - 3.0).abs() < 1.0, "{} {}", mean("1"), mean("6"));
}

#[test]
fn the_latency_of_etcd_alone_follows_its_disks() {
    let record = story(3).minutes(8).set("etcd.fsync", "20ms").record();
    let write = measure(&record, "etcd.write.p50");
    assert!(write > 0.02 && write < measure(&record, "api.latency.p50.kubelet"), "{write}");
    assert!(measure(&record, "etcd.read.p99") < measure(&record, "etcd.write.p99"));
}

/// Ten pods need two interfaces of ten addresses, and a third is kept warm.
#[test]
fn a_node_holds_whole_interfaces_unless_it_has_a_target_for_warm_addresses() {
    let held = |warm| measure(&story(3).minutes(6).set("vpc_cni.warm_ip_target", warm).record(), "nodes.addresses.max");
    assert_eq!(["0", "2"].map(held), [30.0, 14.0]);
}
