//! End-to-end tests of simulated application traffic. They load a scenario, run it and check the resulting metrics.

mod built_in_scenarios;
mod caveats;
mod cpu_contention;
mod faults;
mod kubernetes_objects;
mod load_balancer_import;
mod load_balancer_zones;
mod pod_lifecycle;
mod proxies;
mod short_faults;
mod traffic_settings;
mod user_impact_estimates;
mod warm_up;
mod zone_outage;

use crate::support::{TestDir, data};
use scenarios::{Extras, Filenames, Request};
use sim_eks::{Plan, Record, Run};
use sim_study::{Outcome, ReplicableModel};
use std::path::PathBuf;
use std::sync::Arc;

/// Loads a scenario with input `files`. `sets` holds `--set` arguments separated by semicolons.
fn load(scenario: &str, files: &[PathBuf], sets: &str) -> Result<Plan, String> {
    let sets: Vec<String> = sets.split_terminator(';').map(|set| set.trim().to_owned()).collect();
    let import =
        || scenarios::import(&Filenames { paths: files, ..Filenames::default() }).expect("the files can be read");
    let imported = (!files.is_empty()).then(import);
    let request = Request { scenario, cluster: None, sets: &sets, still: false };
    scenarios::load_model(&request, Extras { imported: imported.as_ref(), ..Extras::default() })
        .map(|model| model.plan)
        .map_err(|it| it.to_string())
}

fn load_plan(scenario: &str, sets: &str) -> Plan {
    load(scenario, &[], sets).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Loads a scenario with six nodes and the given TOML tables.
fn load_inline_scenario(tables: &str, sets: &str) -> Result<Plan, String> {
    let dir = TestDir::new();
    let head = "duration = \"5m\"\ncluster.node_groups = [{ name = \"general\", desired = 6 }]\n";
    dir.write("own.toml", &format!("{head}{tables}"));
    load(&dir.path().join("own.toml").to_string_lossy(), &[], sets)
}

fn shop_manifests() -> [PathBuf; 1] {
    [data("shop-with-services.yaml").into()]
}

/// Runs the plan once. Asserts that the record passes its internal consistency checks and that its timeline is sorted.
fn run(plan: &Plan) -> RunResult {
    let mut run = Run::start(&Arc::new(plan.clone()), 1, 0);
    run.run_until(plan.end()).expect("the run completes");
    let record = run.finish();
    assert_eq!(record.contradiction(), None);
    assert!(record.timeline.is_sorted_by_key(|event| event.first));
    RunResult(record)
}

struct RunResult(Record);

impl RunResult {
    fn metric(&self, name: &str) -> f64 {
        let found = self.0.measures.iter().find(|metric| metric.name == name);
        found.and_then(|metric| metric.value).unwrap_or_else(|| panic!("{name} has no value"))
    }

    #[track_caller]
    fn assert_metric_in(&self, name: &str, range: impl std::ops::RangeBounds<f64> + std::fmt::Debug) -> &Self {
        let value = self.metric(name);
        assert!(range.contains(&value), "{name} is {value}, not in {range:?}: {:?}", self.0.failed_requests);
        self
    }

    /// Returns the time of the first timeline event of this kind, in seconds.
    fn first_event_time(&self, kind: &str) -> f64 {
        let found = self.0.timeline.iter().find(|event| event.kind == kind);
        found.unwrap_or_else(|| panic!("no timeline event {kind}")).first.as_secs_f64()
    }

    /// Returns the time, in seconds, at which the last request that failed because of `cause` was sent.
    fn last_failure_time(&self, cause: sim_eks::record::FailureCause) -> f64 {
        let failures =
            self.0.failed_requests.iter().filter(|it| it.cause == cause && it.sender.starts_with("traffic."));
        failures.map(|it| it.last).max().unwrap_or_else(|| panic!("no failure for {cause:?}")).as_secs_f64()
    }
}
