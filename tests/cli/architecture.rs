//! Checks the floors of `src`, `src/studies` and `reports/src`, that they read faults only from the schedule, and that
//! facts stay data in the studies. See ARCHITECTURE.md.

#[path = "../support/module_graph.rs"]
mod module_graph;

use module_graph::{SourceFile, source_files};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The floors of `reports`, the lowest first.
const FLOORS: [&str; 4] = ["results", "diagnosis", "answer", "formats"];

/// The floors of `src`, the lowest first.
const PROGRAM_FLOORS: [&str; 5] = ["runs", "studies", "what_if", "simulation", "cli"];

/// The names in the library's root that every floor may use. They come from `runs` or from another crate.
const LOWEST_EXPORTS: [&str; 6] = ["PROGRAM", "Report", "RunOptions", "StoppingRule", "Store", "study_model"];

fn project() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn files_in(folder: &str) -> Vec<SourceFile> {
    source_files(&project().join(folder))
}

/// Returns the files of `reports` that are on a floor, each with the floor's number.
fn files_by_floor() -> Vec<(usize, SourceFile)> {
    let files = files_in("reports/src").into_iter();
    let floor = |file: &SourceFile| FLOORS.iter().position(|floor| *floor == file.module[0]);
    files.map(|file| (floor(&file).unwrap_or_else(|| panic!("{:?} is on no floor", file.module)), file)).collect()
}

/// Returns the files below `src/studies`.
fn files_of_studies() -> Vec<SourceFile> {
    files_in("src").into_iter().filter(|file| file.module.len() > 1 && file.module[0] == "studies").collect()
}

#[test]
fn floor_of_program_imports_only_from_those_below_it() {
    let mut upward = Vec::new();
    for file in files_in("src") {
        let floor = PROGRAM_FLOORS.iter().position(|floor| *floor == file.module[0]);
        let floor = floor.unwrap_or_else(|| panic!("{:?} is on no floor", file.module));
        for path in file.imports() {
            let is_below = PROGRAM_FLOORS[..=floor].contains(&path[0]) || LOWEST_EXPORTS.contains(&path[0]);
            // `what_if` fails with the error of `Simulation`.
            let is_exception = file.module[0] == "cli" || file.module[0] == "what_if" && path[0] == "SimulationError";
            if !is_below && !is_exception {
                upward.push(format!("{} uses {}", file.module.join("::"), path.join("::")));
            }
        }
    }
    assert!(upward.is_empty(), "{upward:#?}");
}

#[test]
fn floor_of_reports_imports_only_from_those_below_it() {
    let mut upward = Vec::new();
    for (floor, file) in files_by_floor() {
        let others = file.imports().into_iter().filter(|path| !FLOORS[..=floor].contains(&path[0]));
        upward.extend(others.map(|path| format!("{} uses {}", file.module.join("::"), path.join("::"))));
    }
    assert!(upward.is_empty(), "{upward:#?}");
}

/// A higher floor can add methods to a type of a lower one, and calling those needs no import.
#[test]
#[ignore = "slow"]
fn floor_of_reports_calls_no_method_that_only_a_higher_one_defines() {
    let (files, others) =
        (files_by_floor(), ["sim-core/eks/src", "sim-core/study/src", "sim-core/kernel/src"].map(files_in));
    let mut lowest: BTreeMap<&str, usize> = BTreeMap::new();
    for (floor, file) in
        files.iter().map(|(floor, file)| (*floor, file)).chain(others.iter().flatten().map(|it| (0, it)))
    {
        for definition in file.tokens().windows(3).filter(|it| it[1] == "fn") {
            // Nothing outside its module can call a private function.
            let floor = if ["pub", ")"].contains(&definition[0]) { floor } else { 0 };
            lowest.entry(definition[2]).and_modify(|known| *known = floor.min(*known)).or_insert(floor);
        }
    }
    let mut upward = Vec::new();
    for (floor, file) in &files {
        let tokens = file.tokens();
        let called = tokens.windows(3).filter(|it| it[0] == "." && it[2] == "(").map(|it| it[1]);
        let called = called.filter(|name| lowest.get(name).is_some_and(|defined| defined > floor));
        upward.extend(called.map(|name| format!("{} calls {name}", file.module.join("::"))));
    }
    assert!(upward.is_empty(), "{upward:#?}");
}

#[test]
fn study_imports_no_other_study() {
    let mut foreign = Vec::new();
    for file in files_of_studies() {
        // `studies` also re-exports the items of each study, so only its own are allowed.
        let allowed = [&file.module[1], "shared", "StudyDefinition", "StudyResult", "is_burstable"];
        let others = file.imports().into_iter().filter(|path| path[0] == "studies" && !allowed.contains(&path[1]));
        foreign.extend(others.map(|path| format!("{} uses {}", file.module.join("::"), path.join("::"))));
    }
    assert!(foreign.is_empty(), "{foreign:#?}");
}

#[test]
fn study_builds_no_sentence_and_compares_no_title_or_field() {
    let mut found = Vec::new();
    for file in files_of_studies() {
        let tokens = file.tokens();
        let is_text = |it: &&[&str]| {
            matches!(it, ["Sentence", ..] | [".", "sentences", ..] | [".", "title" | "field", "=" | "!", "="])
                || matches!(it, [".", "field", ".", "as_str" | "starts_with" | "contains"])
        };
        found
            .extend(tokens.windows(4).filter(is_text).map(|it| format!("{}: {}", file.module.join("::"), it.concat())));
    }
    assert!(found.is_empty(), "{found:#?}");
}

/// Each stored form holds only some kinds of fault. `Spec::steps` has all.
#[test]
fn reports_and_studies_read_no_stored_form_of_a_fault() {
    const FIELDS: [&str; 6] =
        ["pod_kills", "node_shutdowns", "etcd_process_faults", "workload_node_stops", "node_group_deletions", "faults"];
    const TYPES: [&str; 4] = ["ChaosFault", "FaultKind", "TrafficFault", "StoredStep"];
    let mut found = Vec::new();
    for file in ["reports/src", "src"].into_iter().flat_map(files_in) {
        for tokens in file.tokens().windows(4) {
            let is_stored = match *tokens {
                [_, ".", method, "("] => method == "as_change",
                ["plan" | "model" | "report" | "base", ".", "steps", _] => true,
                ["objects" | ")", ".", field, _] => FIELDS.contains(&field),
                ["Change", "::", variant, _] => is_fault_variant(variant),
                [owner, _, name, _] => owner != "EventKind" && TYPES.contains(&name),
                _ => false,
            };
            if is_stored {
                found.push(format!("{}: {}", file.module.join("::"), tokens.concat()));
            }
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}

/// Returns whether the schedule gives this variant of `Change` as a target and an effect, and never as a planned change.
fn is_fault_variant(variant: &str) -> bool {
    let compiler = include_str!("../../sim-core/eks/src/spec/compile_steps.rs");
    let (_, arms) = compiler.split_once("fn compile_change(").expect("the function that compiles changes");
    let (faults, _) = arms.split_once("Change::EndpointAccess").expect("the first planned change");
    // Of the changes to etcd's storage, one is a planned repair.
    variant != "EtcdStorage" && faults.contains(&format!("Change::{variant} "))
}

#[test]
fn no_code_is_hidden_or_kept_for_old_programs() {
    let crates = ["", "reports/", "scenarios/", "scenarios/terraform/"].map(str::to_owned);
    let of_core = ["eks", "kernel", "study", "traffic"].map(|name| format!("sim-core/{name}/"));
    let mut found = Vec::new();
    for folder in crates.into_iter().chain(of_core) {
        for file in module_graph::source_files_with_root(&project().join(&folder).join("src")) {
            for tokens in file.tokens().windows(3) {
                if matches!(
                    tokens,
                    ["doc", "(", "hidden"] | ["#", "[", "deprecated"] | ["mod", "compat" | "internal", _]
                ) {
                    found.push(format!("{folder}src: {}: {}", file.module.join("::"), tokens.concat()));
                }
            }
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}
