//! Commands that compare many configurations, such as `size` and `sweep`, collect fewer metrics than `ekssim run` does.
//! These tests check that collecting fewer metrics does not change the results.

use ekssim::Simulation;
use reports::diagnosis::Diagnosis;
use sim_eks::record::DetailedRecord;
use sim_eks::{Collection, Model, ModelRun};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Scenarios that cover failed and hung API requests, an overloaded control plane, latency objectives and traffic.
const SCENARIOS: [&str; 5] = ["az-failure", "private-endpoint-switch", "list-storm", "etcd-slow-disk", "rollout"];

fn run_with_collection(model: &Model, collection: Collection) -> DetailedRecord {
    let mut model = model.clone();
    model.collection = collection;
    sim_study::recorded::<ModelRun>((&Arc::new(model), 1), 0, None, &AtomicBool::new(false)).expect("a run")
}

#[test]
#[ignore = "slow"]
fn collecting_only_objective_metrics_gives_the_same_values_and_diagnoses() {
    for name in SCENARIOS {
        let model = Simulation::new(name).load().expect("a model").without_variants();
        let metrics = || model.objectives.iter().map(|objective| objective.measure.as_str());
        let (mut full, mut reduced) = (
            run_with_collection(&model, Collection::Everything),
            run_with_collection(&model, Collection::for_metrics(metrics())),
        );
        for details in [&mut full.details, &mut reduced.details] {
            details.latency_distributions.clear();
            // With latencies, the share served is counted in their windows.
            details.service_requests.iter_mut().for_each(|it| (it.timing, it.served) = (None, 0.0));
        }
        assert_eq!(
            (reduced.digest, &reduced.timeline, &reduced.details),
            (full.digest, &full.timeline, &full.details),
            "{name}"
        );
        // The measurements of API requests are left out unless an objective needs them.
        let is_kept = |name: &str| {
            sim_eks::measures::requests::Requester::parse(name).is_none()
                || reduced.measures.iter().any(|it| it.name == name)
        };
        full.record.measures.retain(|metric| is_kept(&metric.name));
        assert_eq!(reduced.measures.len(), full.measures.len(), "{name}");
        for (collected, all) in reduced.measures.iter().zip(&full.measures) {
            let may_be_missing = Collection::for_metrics([collected.name.as_str()]) == Collection::Metrics
                && metrics().all(|metric| metric != collected.name);
            assert!(
                collected.name == all.name
                    && (collected.value == all.value || may_be_missing && collected.value.is_none()),
                "{name}: {collected:?}, not {all:?}"
            );
        }
        assert_eq!(Diagnosis::of_run(&model, &reduced), Diagnosis::of_run(&model, &full), "{name}");
    }
}

#[test]
fn each_collection_level_omits_only_its_documented_data() {
    let model = Simulation::new("az-failure").load().expect("a model");
    let [full, metrics, minimal] = [Collection::Everything, Collection::Metrics, Collection::MetricsWithoutApiLatency]
        .map(|it| run_with_collection(&model, it));
    let values = |record: &DetailedRecord| record.measures.iter().map(|it| it.value).collect::<Vec<_>>();
    assert_eq!(values(&metrics), values(&full));
    let pending: Vec<_> = full.series.iter().filter(|series| series.name == "pods.pending").cloned().collect();
    assert!(pending.len() == 1 && full.series.len() > 10);
    assert_eq!((&metrics.series, &minimal.series), (&pending, &pending));
    for name in ["api.latency.p99.admin", "slo.mutating", "etcd.write.p99", "client.admin.latency.p99"] {
        let value = |record: &DetailedRecord| record.measures.iter().find(|it| it.name == name).expect(name).value;
        assert!(value(&full).is_some() && value(&minimal).is_none(), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn runs_price_a_whole_day_only_if_a_cost_is_read() {
    let design = crate::support::project().join("examples/three-tier/design.toml");
    let model = Simulation::new("steady-state").file(design).set("duration=6m").load().expect("a model");
    let [full, for_cost, for_latency] = [
        Collection::Metrics,
        Collection::for_only(["cost.month.total", "slo.mutating"]),
        Collection::for_only(["slo.mutating"]),
    ]
    .map(|it| run_with_collection(&model, it));
    let values = |record: &DetailedRecord, is_cost: bool| -> Vec<Option<f64>> {
        record.measures.iter().filter(|it| it.name.starts_with("cost.") == is_cost).map(|it| it.value).collect()
    };
    assert_eq!(values(&for_cost, true), values(&full, true));
    assert_ne!(values(&for_latency, true), values(&full, true));
    assert_eq!(values(&for_latency, false), values(&full, false));
}
