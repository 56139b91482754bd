//! Tests that zones whose runs continue from one shared start get the results of separate runs.

use crate::fault_and_change_generator::{CLUSTER, KINDS};
use crate::faults::load;
use sim_eks::record::DetailedRecord;
use sim_eks::{Model, ModelRun};
use sim_study::{ReplicationResults, ReplicationRunner, Replications, SharedStart};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// The objective turns on run splitting, which makes its copies just after the shared start.
const SETTINGS: &str = "duration = '4m'\nservice_limits = true\nobjectives = { 'api.availability.admin' = '>= 99%' }\n";
const ZONE_OUTAGE: &str = "\n[[faults]]\nkind = 'zone.power_loss'\nzone = 'every'\nat = '90s'\n";

fn run_every_zone(model: &Model, start: Option<&SharedStart<ModelRun>>) -> Vec<ReplicationResults<DetailedRecord>> {
    let zones: Vec<Arc<Model>> = model.in_every_zone().into_iter().map(|(_, model)| Arc::new(model)).collect();
    let mut runners: Vec<_> = zones.iter().map(|zone| ReplicationRunner::<ModelRun>::new(zone, 1)).collect();
    let (replications, stop) = (Replications { count: 1, threads: 1 }, AtomicBool::new(false));
    ReplicationRunner::run_together(&mut runners.iter_mut().collect::<Vec<_>>(), replications, start, &|| (), &stop)
        .expect("the runs finish");
    runners.into_iter().map(ReplicationRunner::finish).collect()
}

/// Compares shared and separate runs of each valid list of steps. Returns the number of lists with a shared start.
fn assert_same_results(step_lists: impl Iterator<Item = String>) -> usize {
    let mut compared = 0;
    for steps in step_lists {
        let Ok(model) = load(&format!("{SETTINGS}{CLUSTER}{steps}")) else { continue };
        let Some(start) = ModelRun::shared_start_of_zones(&model) else { continue };
        let shared = run_every_zone(&model, Some(&start));
        assert_eq!(shared.len(), 3, "{steps}");
        assert!(shared == run_every_zone(&model, None), "{steps}");
        compared += 1;
    }
    compared
}

#[test]
#[ignore = "slow"]
fn every_zonal_step_gives_the_same_results_from_a_shared_start() {
    let steps = KINDS.iter().map(|kind| kind.typical_toml("at = '1m'\nzone = 'every'").replace("zone = 'a'\n", ""));
    let compared = assert_same_results(steps);
    assert!(compared >= 15, "only {compared} kinds were compared");
}

#[test]
#[ignore = "slow"]
fn every_step_before_a_zone_outage_gives_the_same_results_from_a_shared_start() {
    let compared = assert_same_results(KINDS.iter().map(|kind| kind.typical_toml("at = '1m'") + ZONE_OUTAGE));
    assert!(compared > KINDS.len() / 2, "only {compared} kinds were compared");
}
