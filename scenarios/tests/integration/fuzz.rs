//! Runs random scenarios whose parameters are set to their minimum or maximum values. Every valid scenario must
//! complete and pass the conservation checks. Unless its delays are constant, a scenario must also give the same
//! timeline when simultaneous events are reordered.

use crate::fault_and_change_generator::{append_if_valid, random_kind};
use crate::load;
use scenarios::Request;
use sim_eks::plan::Plan;
use sim_eks::{DECLARATIONS, Record, Run};
use sim_kernel::{Draw, RunKey, StreamId};
use sim_study::{Outcome, ReplicableModel};
use std::fmt::Write;
use std::path::PathBuf;
use std::sync::Arc;

const SCENARIO_STREAM: StreamId = StreamId::new("fuzz/scenario");

/// The number of generated scenarios. Most of them pass validation.
const SCENARIO_COUNT: u64 = 60;

fn one_of<'a>(draw: &mut Draw, choices: &[&'a str]) -> &'a str {
    choices[draw.below(choices.len() as u64) as usize]
}

/// Appends a random fault or change to the scenario `text`, unless the result would be invalid. The fault or change
/// starts either at a fixed time or after the previous one.
fn append_random_step(text: &mut String, draw: &mut Draw, names: &mut Vec<String>) {
    let name = format!("step {}", names.len());
    let timing = match names.last() {
        Some(previous) if draw.chance(0.3) => format!("after = '{previous}'\nwait = '{}s'", draw.below(60)),
        _ => format!("at = '{}s'", draw.below(400)),
    };
    if append_if_valid(text, &random_kind(draw).random_toml(&format!("name = '{name}'\n{timing}"), draw)) {
        names.push(name);
    }
}

pub fn random_scenario(draw: &mut Draw) -> String {
    let mut text = format!(
        "duration = \"10m\"\nwarm_up = \"{}s\"\n\n[cluster]\nregion = \"{}\"\nversion = \"1.3{}\"\nzones = [\"a\", \"b\", \"c\"]\n\n\
         [[cluster.node_groups]]\nname = \"general\"\nmin = 0\ndesired = {}\nmax = 12\n\n\
         [[deployments]]\nname = \"web\"\nreplicas = {}\nspread_zones = {}\n",
        draw.below(60),
        one_of(draw, &["eu-west-1", "us-east-1", "us-west-2", "eu-central-1"]),
        1 + draw.below(3),
        draw.below(13),
        draw.below(60),
        draw.chance(0.5),
    );
    for class in ["admin", "ci"] {
        if draw.chance(0.5) {
            write!(text, "\n[[clients]]\nclass = \"{class}\"\n").expect("text");
        }
    }
    let mut names = Vec::new();
    for _ in 0..draw.below(9) {
        append_random_step(&mut text, draw, &mut names);
    }
    text
}

/// Returns up to four `--set` overrides. Each sets a random parameter to its minimum or maximum, or to a random
/// boolean.
pub fn random_overrides(draw: &mut Draw) -> Vec<String> {
    let mut sets = Vec::new();
    for _ in 0..draw.below(5) {
        let declared = &DECLARATIONS[draw.below(DECLARATIONS.len() as u64) as usize];
        let value = match declared.range.split_once("..") {
            Some((low, high)) => if draw.chance(0.5) { low } else { high }.to_owned(),
            None if declared.kind == "flag" => draw.chance(0.5).to_string(),
            None => continue,
        };
        sets.push(format!("{}={value}", declared.path));
    }
    sets
}

/// Whether the `--set` overrides change an API client's request interval. A very short interval would generate enough
/// requests to slow down the test.
pub fn overrides_request_interval(sets: &[String]) -> bool {
    sets.iter().any(|set| ["admin.interval=", "ci.interval="].iter().any(|path| set.starts_with(path)))
}

/// Returns whether a `--set` override replaces a random delay distribution with a constant. With constant delays,
/// events often occur at exactly the same time.
fn replaces_distribution_with_constant(set: &str) -> bool {
    let path = set.split('=').next().unwrap_or(set);
    DECLARATIONS.iter().any(|declared| declared.path == path && declared.kind.starts_with("distribution"))
}

fn run_plan(plan: &Arc<Plan>, context: &str) -> Record {
    let mut run = Run::start(plan, 1, 0);
    run.run_until(plan.end()).unwrap_or_else(|stuck| panic!("{stuck}\n{context}"));
    let record = run.finish();
    assert_eq!(record.contradiction(), None, "{context}");
    record
}

#[test]
#[ignore = "slow"]
fn extreme_random_scenarios_complete_regardless_of_simultaneous_event_order() {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR"));
    let mut accepted = 0;
    for number in 0..SCENARIO_COUNT {
        let mut draw = RunKey::new(1, 0).draw(SCENARIO_STREAM, number, 0);
        let (text, sets) = (random_scenario(&mut draw), random_overrides(&mut draw));
        if overrides_request_interval(&sets) {
            continue;
        }
        let path = folder.join(format!("fuzz-{number}.toml"));
        std::fs::write(&path, &text).expect("a scenario is written");
        let path = path.to_str().expect("a path in UTF-8");
        let request = Request { scenario: path, cluster: None, sets: &sets, still: draw.chance(0.2) };
        let Ok(mut plan) = load(&request) else { continue }; // inconsistent parameters
        accepted += 1;
        let context = format!("{number} {sets:?} still: {}\n{text}", request.still);
        let plain = run_plan(&Arc::new(plan.clone()), &context);
        if request.still || sets.iter().any(|set| replaces_distribution_with_constant(set)) {
            continue;
        }
        plan.modes.shuffle_ties = true;
        let shuffled = run_plan(&Arc::new(plan), &context);
        let differs = shuffled.timeline.iter().zip(&plain.timeline).find(|(one, other)| one != other);
        assert_eq!(differs, None, "{context}");
        assert_eq!(shuffled.measures, plain.measures, "{context}");
    }
    assert!(accepted > SCENARIO_COUNT / 2, "{accepted}");
}
