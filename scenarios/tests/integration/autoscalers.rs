//! Reference cases for the node autoscalers. Each case recreates an upstream test of Karpenter or the Cluster
//! Autoscaler as a scenario. The simulation must give the outcome that the upstream test expects.
//!
//! `EKSSIM_CASE=TEXT` runs only the cases whose names contain `TEXT`. See docs/model/differential-tests.md.

mod case;
mod properties;
mod query;

use case::{Case, Expectation};
use sim_eks::plan::NoteKind;
use sim_eks::{Model, record_replay};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// The random seeds with which each case runs. The autoscalers break ties at random, and a case must pass with every
/// seed.
const SEEDS: [u64; 3] = [1, 2, 3];

fn warnings(model: &Model) -> Vec<String> {
    let warnings = model.notes.iter().filter(|note| note.kind == NoteKind::Warning);
    warnings.map(|note| format!("{}: {}", note.field, note.text)).collect()
}

/// Runs a case with every seed, and returns a message for each expectation that is not met. The message names the first
/// seed that fails.
fn unmet_expectations(case: &Case, model: &Arc<Model>) -> Result<Vec<String>, String> {
    let mut replays = Vec::new();
    for seed in SEEDS {
        let recorded = record_replay(model, seed, 0, usize::MAX, &AtomicBool::new(false));
        replays.push(recorded.map_err(|error| error.to_string())?.1);
    }
    let mut missed = Vec::new();
    for Expectation { query_text: key, query, expected } in &case.expectations {
        for (seed, replay) in SEEDS.iter().zip(&replays) {
            let counts = query.counts(replay)?;
            if !query::counts_match(&counts, expected)? {
                missed
                    .push(format!("{key} is {} with seed {seed}, upstream {expected}", query::format_counts(&counts)));
                break;
            }
        }
    }
    Ok(missed)
}

/// Returns the differences between ekssim and the upstream test in one case. If there are any, the scenario's warnings
/// are appended to help with debugging.
fn differences_from_upstream(case: &Case) -> Result<Vec<String>, String> {
    let model = Arc::new(case.load()?);
    let warnings = warnings(&model);
    let mut differences = match &case.unsimulated_field {
        Some(field) if warnings.iter().any(|warning| warning.contains(field)) => Vec::new(),
        Some(field) => vec![format!("no warning names {field}")],
        None => unmet_expectations(case, &model)?,
    };
    if !differences.is_empty() {
        differences.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
    }
    Ok(differences)
}

/// Runs the cases in `tests/data/autoscalers/{file}.toml`, and asserts that all of them match upstream.
fn assert_cases_match_upstream(file: &str) {
    let filter = std::env::var("EKSSIM_CASE").unwrap_or_default();
    let mut cases = Case::read_all(file);
    assert!(!cases.is_empty(), "the cases are missing");
    cases.retain(|case| case.name.contains(&filter));
    let mut failures = Vec::new();
    for case in &cases {
        let differences = differences_from_upstream(case).unwrap_or_else(|error| vec![format!("error: {error}")]);
        if !differences.is_empty() {
            failures.push(format!("{} ({})\n    {}", case.name, case.upstream_test, differences.join("\n    ")));
        }
    }
    assert!(failures.is_empty(), "{} of {} cases differ:\n{}", failures.len(), cases.len(), failures.join("\n"));
}

#[test]
#[ignore = "slow"]
fn karpenter_provisioning_matches_upstream() {
    assert_cases_match_upstream("provisioning");
}

#[test]
#[ignore = "slow"]
fn karpenter_topology_matches_upstream() {
    assert_cases_match_upstream("topology");
}

#[test]
#[ignore = "slow"]
fn karpenter_disruption_matches_upstream() {
    assert_cases_match_upstream("disruption");
}

#[test]
#[ignore = "slow"]
fn reported_incidents_are_reproduced() {
    assert_cases_match_upstream("incidents");
}

#[test]
fn cluster_autoscaler_scale_up_matches_upstream() {
    assert_cases_match_upstream("scale-up");
}

#[test]
fn cluster_autoscaler_scale_down_matches_upstream() {
    assert_cases_match_upstream("scale-down");
}
