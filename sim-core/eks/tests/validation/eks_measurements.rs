//! Validation groups E1 to E4: public drills and logs of real EKS clusters. The folder `eks_measurements` has a
//! scenario for each setup.
//!
//! Most reference values were measured only once. So each row of the validation table compares its reference value with
//! the median of 100 simulated runs, and also gives the range of those runs. A row counts as a calibration if its
//! reference value was used to set a model input, or was already known when the mechanism was modeled.

use crate::harness::{find_timeline_event, metric_value};
use crate::sources::{self, Source};
use crate::table::{Evidence, ReferenceValue, Row, Tolerance, calibration_evidence, check_rows, prediction_evidence};
use scenarios::{Extras, Request};
use sim_eks::{Record, Run};
use sim_study::ReplicableModel;
use std::sync::Arc;

const REPLICATIONS: u32 = 100;
const WITHIN_25_PERCENT: Tolerance = Tolerance::Relative(0.25);
/// The start time, in seconds, of the fault or change in the scenarios whose events are timed.
const STEP_START_SECONDS: f64 = 120.0;

/// The replications of one scenario.
struct Runs(Vec<Record>);

/// The values of one quantity in all replications, in ascending order.
struct Sample(Vec<f64>);

impl Runs {
    fn of_scenario(name: &str) -> Runs {
        let path = format!("{}/validation/eks_measurements/{name}.toml", env!("CARGO_MANIFEST_DIR"));
        let request = Request { scenario: &path, cluster: None, sets: &[], still: false };
        let model = scenarios::load_model(&request, Extras::default()).unwrap_or_else(|errors| panic!("{errors}"));
        let model = Arc::new(model);
        let replicate = |replication| {
            let mut run = Run::of_model(&model, 1, replication);
            run.run_until(model.end()).expect("the run ends");
            run.finish()
        };
        Runs((0..REPLICATIONS).map(replicate).collect())
    }

    fn sample(&self, value: impl Fn(&Record) -> f64) -> Sample {
        let mut values: Vec<f64> = self.0.iter().map(value).collect();
        values.sort_by(f64::total_cmp);
        Sample(values)
    }

    fn metric(&self, name: &str) -> Sample {
        self.sample(|record| metric_value(record, name))
    }

    /// Returns the seconds from the fault or change to the first timeline event that matches `query`.
    fn seconds_until(&self, query: &str) -> Sample {
        self.sample(|record| {
            find_timeline_event(record, query).unwrap_or_else(|| panic!("{query}")).first.as_secs_f64()
                - STEP_START_SECONDS
        })
    }

    /// Returns a validation table row that passes only if `has_outcome` is true for every run.
    fn outcome_row(&self, evidence: Evidence, label: &str, has_outcome: impl Fn(&Record) -> bool) -> Row {
        let count = self.0.iter().filter(|record| has_outcome(record)).count() as f64;
        let every_run = f64::from(REPLICATIONS);
        evidence.comparison_row(format!("{label}, runs of 100"), "yes", count, Tolerance::Between(every_run, every_run))
    }
}

impl Sample {
    fn range(&self) -> (f64, f64) {
        (self.0[0], self.0[self.0.len() - 1])
    }

    fn median(&self) -> f64 {
        (self.0[(self.0.len() - 1) / 2] + self.0[self.0.len() / 2]) / 2.0
    }

    /// Returns a row that compares the median with a reference value.
    fn median_row(
        &self,
        evidence: Evidence,
        label: &str,
        reference: impl Into<ReferenceValue>,
        allowed: Tolerance,
    ) -> Row {
        let (low, high) = self.range();
        let label = format!("{label} (median; the runs range from {low:.0} to {high:.0})");
        evidence.comparison_row(label, reference, self.median(), allowed)
    }

    /// Like [`Sample::median_row`], but panics if the measurement is outside the range of the runs.
    fn row(&self, evidence: Evidence, label: &str, measured: f64, allowed: Tolerance) -> Row {
        let (low, high) = self.range();
        assert!((low..=high).contains(&measured), "{label}: {measured} is outside {low} to {high}");
        self.median_row(evidence, label, measured, allowed)
    }
}

/// The real drill was run three times. AWS documents 60 to 120 s for a database failover, so the model's median stays
/// in that range, although the measured downtime was shorter.
#[test]
#[ignore = "slow"]
fn zone_drill_keeps_pods_pending_until_the_subnet_is_back() {
    let (runs, evidence) = (Runs::of_scenario("zone-drill"), calibration_evidence("E1", sources::ZONE_DRILL));
    let created = runs.seconds_until("pod/no-room web");
    check_rows(&[
        created.median_row(
            evidence,
            "zone drill: replacement pods exist, s",
            "at most 25",
            Tolerance::Between(0.0, 25.0),
        ),
        runs.outcome_row(evidence, "zone drill: pods stay Pending during the cut of 15 min", |record| {
            metric_value(record, "workload.web.recovery") > 900.0
        }),
        runs.outcome_row(evidence, "zone drill: the managed group's replacement never joins", |record| {
            metric_value(record, "nodes.replaced") == 1.0
                && find_timeline_event(record, "node/replacement-ready").is_none()
        }),
        runs.metric("workload.web.recovery").row(evidence, "zone drill: all 6 pods serve, s", 958.0, WITHIN_25_PERCENT),
        runs.metric("dependency.db.downtime").row(
            evidence,
            "zone drill: the database is unusable, s",
            30.0,
            Tolerance::KnownMismatch(60.0, 120.0),
        ),
        runs.metric("traffic.error_burst").row(
            evidence,
            "zone drill: first to last failed request, s",
            55.0,
            Tolerance::KnownMismatch(70.0, 100.0),
        ),
    ]);
}

#[test]
#[ignore = "slow"]
fn one_terminated_node_is_replaced_in_about_three_minutes() {
    let (runs, source) = (Runs::of_scenario("terminate-one"), sources::NODE_TERMINATION_DRILL);
    let (recovery, prediction) = (runs.metric("workload.web.recovery"), prediction_evidence("E2", source));
    check_rows(&[
        runs.seconds_until("node/replacement-ready").row(
            calibration_evidence("E2", source),
            "1 of 2 nodes is terminated: its replacement is Ready, s",
            180.0,
            WITHIN_25_PERCENT,
        ),
        recovery.median_row(
            calibration_evidence("E2", source),
            "1 of 2 nodes is terminated: both replicas are Ready, s (circular: `ends_after`)",
            30.0,
            WITHIN_25_PERCENT,
        ),
        runs.metric("traffic.failed").median_row(
            prediction,
            "1 of 2 nodes is terminated: failed requests",
            3.0,
            Tolerance::KnownMismatch(6.0, 10.0),
        ),
    ]);
}

#[test]
fn three_terminated_nodes_return_one_by_one() {
    let (runs, evidence) = (Runs::of_scenario("terminate-all"), calibration_evidence("E2", sources::EKS_WORKSHOP));
    let label = |rank: &str| {
        format!("all 3 nodes are terminated: the {rank} is back, s (circular: `instances.health_check_interval`)")
    };
    let last = runs.sample(|record| {
        let ready = record.timeline.iter().filter(|event| event.kind == "node/replacement-ready");
        ready.map(|event| event.last).max().expect("a replacement").as_secs_f64() - STEP_START_SECONDS
    });
    check_rows(&[
        runs.seconds_until("node/replacement-ready").row(evidence, &label("first"), 120.0, WITHIN_25_PERCENT),
        last.row(evidence, &label("last"), 360.0, WITHIN_25_PERCENT),
    ]);
}

/// The model ends the drain after the documented 15 minutes, with almost no variation.
#[test]
fn scale_in_of_a_node_without_a_kubelet_waits_for_the_drain_timeout() {
    let deleted = Runs::of_scenario("dead-kubelet").seconds_until("node/deleted");
    check_rows(&[deleted.median_row(
        prediction_evidence("E2", sources::DEAD_KUBELET_SCALE_IN),
        "scale-in of a managed node whose kubelet is dead, s",
        1039.0,
        WITHIN_25_PERCENT,
    )]);
}

#[test]
#[ignore = "slow"]
fn karpenter_and_auto_mode_start_ten_pods_within_a_minute() {
    let (runs, source) = (Runs::of_scenario("karpenter-scale-out"), sources::NODE_AUTOSCALER_RECORDINGS);
    let prediction = prediction_evidence("E3", source);
    check_rows(&[
        runs.outcome_row(prediction, "0 to 10 pods: Karpenter launches one c7i-flex.4xlarge", |record| {
            metric_value(record, "nodes.launched") == 1.0
                && find_timeline_event(record, "karpenter/launched c7i-flex.4xlarge").is_some()
        }),
        runs.metric("workload.growth").row(prediction, "0 to 10 pods with Karpenter, s", 47.0, WITHIN_25_PERCENT),
        Runs::of_scenario("auto-mode-scale-out").metric("workload.growth").row(
            calibration_evidence("E3", source),
            "0 to 10 pods with Auto Mode, s",
            28.0,
            WITHIN_25_PERCENT,
        ),
    ]);
}

#[test]
fn spot_interruption_of_the_only_node_lasts_as_long_as_a_node_launch() {
    let downtime = Runs::of_scenario("spot-interruption").metric("workload.web.downtime");
    let evidence = prediction_evidence("E3", sources::NODE_AUTOSCALER_RECORDINGS);
    let label = "Spot interruption of the node with all pods: no pod runs, s";
    check_rows(&[downtime.row(evidence, label, 31.0, Tolerance::KnownMismatch(40.0, 52.0))]);
}

#[test]
fn large_image_and_fargate_pods_are_ready_in_the_measured_time() {
    let (runs, evidence) = (Runs::of_scenario("large-image"), prediction_evidence("E3", sources::LARGE_IMAGE_START));
    check_rows(&[
        runs.metric("workload.growth").row(evidence, "790 MB image on a new node: Ready, s", 81.0, WITHIN_25_PERCENT),
        runs.metric("pods.image.p99").row(
            evidence,
            "790 MB image on a new node: pull, s",
            26.0,
            Tolerance::KnownMismatch(17.0, 20.0),
        ),
        Runs::of_scenario("fargate-pod").metric("fargate.placed.max").row(
            prediction_evidence("E3", sources::FARGATE_POD_START),
            "one Fargate pod is scheduled, s",
            50.0,
            WITHIN_25_PERCENT,
        ),
    ]);
}

/// Two endpoint access updates were measured. This test uses the longer one, and validation group C6 (c) uses the
/// shorter one.
#[test]
#[ignore = "slow"]
fn control_plane_operations_take_the_logged_times() {
    let upgrade = Runs::of_scenario("control-plane-upgrade").metric("control_plane.update");
    let upgrade_row = |source: Source, measured| {
        let label = "control plane upgrade, s (circular: `control_plane.upgrade_time`)";
        upgrade.row(calibration_evidence("E4", source), label, measured, WITHIN_25_PERCENT)
    };
    check_rows(&[
        upgrade_row(sources::UPGRADE_LOG_2024, 563.0),
        upgrade_row(sources::EKSCTL_LOG_2024, 509.0),
        Runs::of_scenario("endpoint-update").seconds_until("endpoint/updated").row(
            calibration_evidence("E4", sources::EKSCTL_LOG_2024),
            "private access is added, s (circular: `endpoint.update_time`)",
            292.0,
            WITHIN_25_PERCENT,
        ),
    ]);
}

#[test]
#[ignore = "slow"]
fn update_of_two_small_node_groups_is_faster_than_reported() {
    let runs = Runs::of_scenario("node-group-updates");
    check_rows(&[runs.sample(|record| metric_value(record, "node_groups.update") / 60.0).median_row(
        prediction_evidence("E4", sources::ONE_NODE_GROUP_UPDATES),
        "update of two groups of one node, min",
        28.0,
        Tolerance::KnownMismatch(5.0, 9.0),
    )]);
}
