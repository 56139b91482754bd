//! Differential tests: each case in `tests/kubernetes/cases` must have the same outcome as on a real control plane.
//!
//! `EKSSIM_CASE=TEXT` runs only the cases whose names contain `TEXT`. See docs/model/differential-tests.md.

mod case;
mod simulation;
mod yaml;

use case::Case;
use serde_json::Value;
use simulation::Simulation;

/// Returns whether `value` is in the range of the values recorded on real Kubernetes, or at most `slack` outside that
/// range. Lists are compared item by item.
fn matches_recordings(value: &Value, recorded: &[&Value], slack: f64) -> bool {
    if let Some(items) = value.as_array() {
        let column = |index: usize| recorded.iter().map(|list| &list[index]).collect::<Vec<_>>();
        return items.iter().enumerate().all(|(index, item)| matches_recordings(item, &column(index), slack));
    }
    let (low, high) = recorded_range(recorded);
    (low - slack..=high + slack).contains(&value.as_f64().expect("a number"))
}

fn recorded_range(recorded: &[&Value]) -> (f64, f64) {
    let numbers = recorded.iter().map(|value| value.as_f64().expect("every recording has the compared value"));
    numbers.fold((f64::INFINITY, f64::NEG_INFINITY), |(low, high), value| (low.min(value), high.max(value)))
}

/// Simulates a case, and returns a message for each value that differs from the recordings of real Kubernetes.
fn differences_from_recordings(case: &Case) -> Result<Vec<String>, String> {
    let mut simulation = Simulation::new(case)?;
    let mut differences = Vec::new();
    for key in case.compared_keys() {
        let value = simulation.simulated_value(key)?;
        let recorded: Vec<&Value> = case.recorded_outcomes.iter().map(|recording| &recording[key]).collect();
        let slack = if key.ends_with("_s") { 5.0 + 0.2 * recorded_range(&recorded).1 } else { case.tolerance() };
        if !matches_recordings(&value, &recorded, slack) {
            let recorded: Vec<String> = recorded.iter().map(ToString::to_string).collect();
            differences.push(format!("{key} is {value}, on Kubernetes {}", recorded.join(" or ")));
        }
    }
    Ok(differences)
}

fn assert_cases_match(is_selected: impl Fn(&str) -> bool) {
    let filter = std::env::var("EKSSIM_CASE").unwrap_or_default();
    let mut names = case::case_names();
    names.retain(|name| is_selected(name));
    assert!(!names.is_empty(), "the cases are missing");
    names.retain(|name| name.contains(&filter));
    let mut failures = Vec::new();
    for name in &names {
        match differences_from_recordings(&Case::read(name)) {
            Ok(differences) if differences.is_empty() => {}
            Ok(differences) => failures.push(format!("{name}: {}", differences.join("; "))),
            Err(error) => failures.push(format!("{name}: {error}")),
        }
    }
    assert!(failures.is_empty(), "{} of {} cases differ:\n{}", failures.len(), names.len(), failures.join("\n"));
}

/// Defines one test per topic. Each test runs the cases whose names contain one of the topic's keywords.
macro_rules! define_topic_tests {
    ($($(#[$attribute:meta])* $test:ident: $words:expr;)+) => {
        const TOPICS: &[(&str, &[&str])] = &[$((stringify!($test), &$words)),+];
        $(
            #[test]
            $(#[$attribute])*
            fn $test() {
                assert_cases_match(|name| topic_of_case(name) == Some(stringify!($test)));
            }
        )+
    };
}

define_topic_tests! {
    disruption_budgets: ["budget", "drain"];
    horizontal_pod_autoscalers: ["hpa"];
    dumps: ["dump"];
    preemption: ["preempt"];
    #[ignore = "slow"]
    topology_spread: ["spread", "topology"];
    affinity: ["affinity"];
    #[ignore = "slow"]
    rollouts_and_scaling: ["rollout", "scale-down", "stateful"];
    admission: ["quota", "limit-range"];
    #[ignore = "slow"]
    taints_and_zone_loss: ["taint", "dead-zone", "zone-loss"];
}

/// Returns the first topic that matches a case's name.
fn topic_of_case(name: &str) -> Option<&'static str> {
    TOPICS.iter().find(|(_, words)| words.iter().any(|word| name.contains(word))).map(|(topic, _)| *topic)
}

#[test]
fn uncategorized_cases_match_kubernetes() {
    assert_cases_match(|name| topic_of_case(name).is_none());
}

#[test]
fn value_outside_the_recorded_range_is_a_mismatch() {
    let (low, high) = (Value::from([2, 0, 1]), Value::from([3, 0, 1]));
    assert!(matches_recordings(&Value::from([3, 0, 1]), &[&low, &high], 0.0));
    assert!(!matches_recordings(&Value::from([3, 1, 1]), &[&low, &high], 0.0));
    assert!(matches_recordings(&Value::from([3, 1, 1]), &[&low, &high], 1.0));
    assert!(!matches_recordings(&Value::from([0, 0, 1]), &[&low, &high], 1.0));
}
