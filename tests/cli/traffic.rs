//! The requests of applications, from a scenario's file to its measures.

mod caveats;
mod cpu;
mod faults;
mod inputs;
mod interruptions;
mod library;
mod manifests;
mod pods;
mod proxies;
mod serving;
mod warm_up;
mod zone_metrics;
mod zones;

use crate::support::{Place, data};
use scenarios::{Extras, Filenames, Request};
use sim_eks::{Plan, Record, Run};
use sim_study::{Outcome, Subject};
use std::path::PathBuf;
use std::sync::Arc;

/// Loads a scenario on some files, with arguments of `--set` that are separated by semicolons.
fn load(scenario: &str, files: &[PathBuf], sets: &str) -> Result<Plan, String> {
    let sets: Vec<String> = sets.split_terminator(';').map(|set| set.trim().to_owned()).collect();
    let import =
        || scenarios::import(&Filenames { paths: files, ..Filenames::default() }).expect("the files can be read");
    let imported = (!files.is_empty()).then(import);
    let request = Request { scenario, cluster: None, sets: &sets, still: false };
    scenarios::load_with(&request, Extras { imported: imported.as_ref(), ..Extras::default() })
        .map_err(|it| it.to_string())
}

fn plan(scenario: &str, sets: &str) -> Plan {
    load(scenario, &[], sets).unwrap_or_else(|errors| panic!("{errors}"))
}

/// A scenario of six nodes with these tables.
fn written(tables: &str, sets: &str) -> Result<Plan, String> {
    let place = Place::new();
    let head = "duration = \"5m\"\ncluster.node_groups = [{ name = \"general\", desired = 6 }]\n";
    place.write("own.toml", &format!("{head}{tables}"));
    load(&place.path().join("own.toml").to_string_lossy(), &[], sets)
}

fn shop() -> [PathBuf; 1] {
    [data("shop-with-services.yaml").into()]
}

/// One run, whose books balance and whose timeline is in order.
fn run(plan: &Plan) -> Seen {
    let mut run = Run::start(&Arc::new(plan.clone()), 1, 0);
    run.run_until(plan.end()).expect("it comes to its end");
    let record = run.finish();
    assert_eq!(record.contradiction(), None);
    assert!(record.timeline.is_sorted_by_key(|fact| fact.first));
    Seen(record)
}

struct Seen(Record);

impl Seen {
    fn value(&self, name: &str) -> f64 {
        let found = self.0.measures.iter().find(|measure| measure.name == name);
        found.and_then(|measure| measure.value).unwrap_or_else(|| panic!("{name} has no value"))
    }

    #[track_caller]
    fn has(&self, name: &str, range: impl std::ops::RangeBounds<f64> + std::fmt::Debug) -> &Self {
        let value = self.value(name);
        assert!(range.contains(&value), "{name} is {value}, not in {range:?}: {:?}", self.0.failed_requests);
        self
    }

    /// The second at which a kind of fact first happens.
    fn first(&self, kind: &str) -> f64 {
        let found = self.0.timeline.iter().find(|fact| fact.kind == kind);
        found.unwrap_or_else(|| panic!("no fact {kind}")).first.as_secs_f64()
    }

    /// The second at which the last request was sent that failed for this cause.
    fn last_failure(&self, cause: sim_eks::record::FailureCause) -> f64 {
        let own = self.0.failed_requests.iter().filter(|it| it.cause == cause && it.sender.starts_with("traffic."));
        own.map(|it| it.last).max().unwrap_or_else(|| panic!("no failure for {cause:?}")).as_secs_f64()
    }
}
