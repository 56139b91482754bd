//! Jobs: their pods run to completion, release their resources, and are garbage collected.

use crate::harness::{
    TestScenario, at_minute, base_scenario, deployment, find_timeline_event, metric_value, request_stats,
};
use sim_eks::Record;
use sim_eks::plan::{Change, Job, ZoneId};
use sim_kernel::{Distribution, SimDuration};

/// Returns a scenario with nine nodes and a Job that is created at minute 6. Each pod of the Job runs for a minute.
fn job_scenario(completions: u32, parallelism: u32) -> TestScenario {
    let mut scenario = base_scenario(9).pin_control_plane("b,c", "b", "b").with_duration_minutes(30);
    scenario.plan.deployments[0].replicas = 9;
    let mut batch = deployment("batch", 0);
    batch.control.job = Some(Job {
        completions,
        parallelism,
        backoff_limit: 6,
        run_time: Distribution::constant(60.0),
        failures: 0.0,
        ttl: None,
        created: at_minute(6),
    });
    scenario.plan.deployments.push(batch);
    scenario
}

fn with_job_spec(mut scenario: TestScenario, change: impl FnOnce(&mut Job)) -> TestScenario {
    change(scenario.plan.deployments[1].control.job.as_mut().expect("it is a Job"));
    scenario
}

/// Returns the number of pods that controllers deleted.
fn deleted_pod_count(record: &Record) -> u64 {
    let controllers = record.clients.iter().filter(|client| client.class == "controllers");
    let verbs = controllers.flat_map(|client| &client.verbs).filter(|verb| verb.verb == "delete pod");
    verbs.map(|verb| verb.succeeded).sum()
}

/// Returns the time from the Job's creation to its completion, in seconds.
fn job_duration_seconds(record: &Record) -> f64 {
    let event = find_timeline_event(record, "job/complete").unwrap_or_else(|| panic!("{:#?}", record.timeline));
    (event.first - at_minute(6)).as_secs_f64()
}

#[test]
fn completed_pods_do_not_hold_up_a_drain() {
    let update = Change::UpdateNodeGroup { node_group: 0, max_unavailable: 9, force: false };
    for change in [update, Change::DrainNodes { node_group: 0, nodes: 3 }] {
        let drained =
            |scenario: TestScenario| metric_value(&scenario.at(10, change.clone()).run_to_end(), "nodes.drained");
        let without_job = drained(with_job_spec(job_scenario(18, 18), |job| job.created = at_minute(29)));
        assert!(without_job >= 3.0 && drained(job_scenario(18, 18)) == without_job, "{change:?}");
    }
}

/// Twelve one-minute pods run in three rounds with a parallelism of 4, and in one round with 12. Each round takes a
/// minute plus the pod startup time.
#[test]
fn parallelism_determines_job_duration() {
    let in_rounds = job_scenario(12, 4).run_to_end();
    let parallel = job_scenario(12, 12).run_to_end();
    assert!((180.0..240.0).contains(&job_duration_seconds(&in_rounds)), "{}", job_duration_seconds(&in_rounds));
    assert!((60.0..85.0).contains(&job_duration_seconds(&parallel)), "{}", job_duration_seconds(&parallel));
    for record in [&in_rounds, &parallel] {
        assert_eq!(metric_value(record, "pods.recreated"), 12.0);
        for (name, count) in [("create pod", 12), ("bind pod", 12), ("untrack pod", 12)] {
            assert_eq!(request_stats(record, "controllers", name).succeeded, count, "{name}");
        }
        assert_eq!(deleted_pod_count(record), 0);
        assert!(request_stats(record, "controllers", "report Job status").succeeded >= 2);
    }
}

/// A finished pod stays in the API but holds no node resources. So 100 pods that request 1.5 cores each can run on nine
/// two-core nodes, nine pods at a time.
#[test]
fn finished_pods_use_no_resources() {
    let mut large = job_scenario(100, 100).with_duration_minutes(60);
    large.plan.deployments[1].requests.milli_cpu = 1_500;
    let record = large.run_to_end();
    let rounds = job_duration_seconds(&record) / 60.0;
    assert!((12.0..18.0).contains(&rounds), "nine at a time: {rounds} minutes");
}

#[test]
fn pod_failures_cause_backoff_and_eventually_fail_the_job() {
    let failing = |failures, limit| {
        with_job_spec(job_scenario(6, 1).with_duration_minutes(120), |job| {
            (job.failures, job.backoff_limit) = (failures, limit);
            job.run_time = Distribution::constant(10.0);
        })
        .run_to_end()
    };
    let (baseline, some) = (failing(0.0, 6), failing(0.4, 100));
    let failures = metric_value(&some, "pods.recreated") - 6.0;
    assert!(failures >= 1.0, "at least one pod fails");
    assert!(
        job_duration_seconds(&some) > job_duration_seconds(&baseline) + 20.0 * failures,
        "each failure costs a run and a backoff of at least ten seconds"
    );
    let all = failing(1.0, 3);
    let failed = find_timeline_event(&all, "job/failed").expect("four pods have failed");
    let seconds = (failed.first - at_minute(6)).as_secs_f64();
    assert!((110.0..150.0).contains(&seconds), "four runs of 10 s, backoffs of 10, 20 and 40 s: {seconds}");
    assert_eq!(metric_value(&all, "pods.recreated"), 4.0);
}

/// When a node fails, the Job counts each of its pods on that node as failed, and replaces the pod.
#[test]
fn job_pod_on_a_failed_node_is_replaced_after_eviction() {
    let lost =
        with_job_spec(job_scenario(9, 9).with_duration_minutes(60), |job| job.run_time = Distribution::constant(300.0));
    let lost = lost.at(8, Change::NodeLoss { zone: ZoneId(0), share: 1.0, lasts: None });
    let record = lost.set("node_group.replace_instances", "false").run_to_end();
    assert!(
        (770.0..900.0).contains(&job_duration_seconds(&record)),
        "evicted 340 s after 120 s, 10 s, then 300 s: {}",
        job_duration_seconds(&record)
    );
    let job_pods = metric_value(&record, "pods.recreated") - 3.0;
    assert!((3.0..=5.0).contains(&(job_pods - 9.0)), "three web pods are replaced as well: {job_pods}");
}

#[test]
fn job_is_deleted_after_its_ttl() {
    let cleared = with_job_spec(job_scenario(12, 12), |job| job.ttl = Some(SimDuration::from_mins(2))).run_to_end();
    assert_eq!(request_stats(&cleared, "controllers", "delete Job").succeeded, 1);
    assert_eq!(deleted_pod_count(&cleared), 12);
    assert_eq!(deleted_pod_count(&job_scenario(12, 12).run_to_end()), 0);
}

/// The pod garbage collector keeps only `terminated_pod_threshold` finished pods.
#[test]
fn finished_pods_beyond_the_threshold_are_deleted() {
    let record = job_scenario(40, 20).set("controllers.terminated_pod_threshold", "10").run_to_end();
    assert_eq!(deleted_pod_count(&record), 30);
}

#[test]
fn job_results_do_not_depend_on_the_order_of_simultaneous_events() {
    let failing = with_job_spec(job_scenario(30, 10).with_duration_minutes(60), |job| {
        (job.failures, job.backoff_limit) = (0.2, 100)
    });
    let failing = failing.at(7, Change::NodeLoss { zone: ZoneId(0), share: 0.5, lasts: None });
    let baseline = failing.run_to_end();
    let shuffled = failing.with_engine_modes(|modes| modes.shuffle_ties = true).run_to_end();
    assert_eq!((baseline.measures, baseline.timeline), (shuffled.measures, shuffled.timeline));
}
