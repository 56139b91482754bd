//! The run loop: its previews, its store and its shards.

use crate::runs::{PlannedRuns, Previews, Shard, study_model_observed};
use crate::{RunOptions, Simulation, StoppingRule, Store, study_model};
use sim_eks::{Collection, Model};

#[test]
fn shards_contain_the_runs_for_every_failed_zone() {
    let simulation = Simulation::new("zone-outage").set("nodes=3").set("duration=12m").threads(1);
    let model = std::sync::Arc::new(simulation.load().expect("a model"));
    let store = Store::default();
    let study = RunOptions { runs: StoppingRule::Exactly(1), threads: Some(1), ..Default::default() };
    let work = PlannedRuns::of_models(std::slice::from_ref(&model), &study);
    for number in 1..=2 {
        work.run(Shard { number, of: 2 }, &store, &study).expect("runs");
    }
    assert_eq!(store.len(), 3, "one run for each zone");
    let merged = study_model((*model).clone(), &RunOptions { finished: Some(&store), ..study });
    assert_eq!(store.len(), 3, "the shards left nothing to run");
    let unsharded = simulation.replications(1).run().expect("a report");
    assert_eq!(merged.expect("a report").to_json(), unsharded.to_json());
}

#[test]
#[ignore = "slow"]
fn preview_shows_an_exceeded_limit_early_and_does_not_change_the_report() {
    let single_replicas = Simulation::new("az-failure").set("workload.deployments=60");
    let model = single_replicas.set("service_limits.other=1m").load().expect("a model");
    let options = RunOptions::default();
    let previews = std::cell::RefCell::new(Vec::new());
    let on_verdict = |early: &mut crate::Report| {
        previews.borrow_mut().push((reports::verdict(early).missed, early.findings.replications));
    };
    let report = study_model_observed(
        model.clone(),
        &options,
        Previews { on_verdict: Some(&on_verdict), ..Previews::default() },
    )
    .expect("a report");
    assert_eq!(previews.into_inner(), [(true, 6)]);
    assert!(report.to_json() == study_model(model, &options).expect("a report").to_json());
}

#[test]
fn report_does_not_reuse_stored_runs_with_fewer_metrics() {
    let model = Simulation::new("az-failure").set("faults.0.zone=a").load().expect("a model");
    let (store, mut reduced) = (Store::default(), model.clone());
    reduced.collection = Collection::MetricsWithoutApiLatency;
    let without_store = RunOptions { runs: StoppingRule::Exactly(2), ..RunOptions::default() };
    let with_store = RunOptions { finished: Some(&store), ..without_store };
    let findings = |model: &Model, study| crate::study_model(model.clone(), study).expect("a report").document.findings;
    assert_ne!(findings(&reduced, &with_store), findings(&model, &without_store));
    assert_eq!(findings(&model, &with_store), findings(&model, &without_store));
    assert_eq!(store.len(), 4);
}
