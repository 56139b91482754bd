//! Checks that the source code follows the rules of ARCHITECTURE.md. `.ci/run layering` compiles this file alone.

#[path = "../../../../tests/support/module_graph.rs"]
mod module_graph;
#[path = "architecture_rules/ownership.rs"]
mod ownership;

use std::fs;
use std::path::{Path, PathBuf};

/// Returns the path and text of every source file below a folder. The unit tests at the end of each file are cut off.
pub fn read_source_files(folder: &str) -> Vec<(PathBuf, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder);
    let mut folders = vec![root];
    let mut files = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of sources") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("a source file");
                let code = text.split("#[cfg(test)]\nmod tests {").next().expect("at least one part").to_owned();
                files.push((path, code));
            }
        }
    }
    assert!(files.len() > 5, "the sources of {folder} are here");
    files
}

/// Returns the lines of code that contain one of `words`. Comments are ignored.
fn find_lines_containing(files: &[(PathBuf, String)], words: &[&str]) -> Vec<String> {
    let mut matches = Vec::new();
    for (path, code) in files {
        for (number, line) in code.lines().enumerate() {
            let bare = line.split("//").next().expect("at least one part");
            if words.iter().any(|word| bare.contains(word)) {
                matches.push(format!("{}:{}: {}", path.display(), number + 1, line.trim()));
            }
        }
    }
    matches
}

/// Returns the engine's source files, except for the event handlers and `world.rs`, which dispatches events to the
/// handlers.
fn non_handler_engine_sources() -> Vec<(PathBuf, String)> {
    let mut files = read_source_files("src/engine");
    let is_handler = |path: &Path| path.iter().any(|part| part == "handlers" || part == "handlers.rs");
    files.retain(|(path, _)| !is_handler(path) && !path.ends_with("engine/world.rs"));
    files
}

#[test]
fn only_handlers_reference_world() {
    let matches = find_lines_containing(&non_handler_engine_sources(), &["World"]);
    assert!(matches.is_empty(), "{matches:#?}");
}

#[test]
fn state_machines_do_not_reference_the_calendar() {
    let mut files = non_handler_engine_sources();
    files.retain(|(path, _)| !path.ends_with("engine/event.rs"));
    let matches = find_lines_containing(&files, &["Calendar"]);
    assert!(matches.is_empty(), "{matches:#?}");
}

#[test]
fn top_level_modules_have_only_the_known_import_cycles() {
    let known = [
        // `Spec` is a view of a `Model`, and the public methods of `Model` in turn read resolved settings from `Spec`.
        vec!["model", "spec"],
        // `parameters` holds the user's price overrides, and the price of an instance in a `plan` depends on both
        // `parameters` and `prices`.
        vec!["parameters", "plan", "prices"],
    ];
    assert_eq!(module_graph::cycles(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../src")), known);
}

#[test]
fn kernel_and_study_crates_reference_no_eks_types() {
    for folder in ["../kernel/src", "../study/src"] {
        let matches =
            find_lines_containing(&read_source_files(folder), &["sim_eks", "kubelet", "Kubelet", "Etcd", "ApiServer"]);
        assert!(matches.is_empty(), "{matches:#?}");
    }
}

/// A duration literal in the engine would be a default value without a documented source. Such defaults belong in
/// `parameters/`, or in `objects/` and `platform/` next to the type that uses them. `plan.rs` is exempt, because the
/// durations in that file only set the resolution of time series.
#[test]
fn default_durations_are_defined_only_in_the_parameter_registry() {
    let mut matches = find_lines_containing(
        &read_source_files("src"),
        &["from_secs(", "from_millis(", "from_micros(", "from_mins(", " Distribution::", "(Distribution::"],
    );
    let exempt = ["/plan.rs:", "/parameters/value.rs:", "/objects/", "/platform/"];
    matches.retain(|line| !exempt.iter().any(|file| line.contains(file)));
    assert!(matches.is_empty(), "{matches:#?}");
}

/// No file may cite the folder of research notes, because that folder is not in the repository and readers cannot open
/// it.
#[test]
fn no_file_cites_uncommitted_research_notes() {
    let missing = concat!("facts", "/");
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")];
    let (mut read, mut matches) = (0, Vec::new());
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of the repository") {
            let path = entry.expect("an entry").path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if path.is_dir() {
                folders.extend((name != "target" && !name.starts_with('.')).then_some(path));
                continue;
            }
            let is_text = ["rs", "md", "toml", "yaml", "txt", "html", "py"].iter().any(|kind| name.ends_with(kind));
            let Some(text) = is_text.then(|| fs::read_to_string(&path).ok()).flatten() else { continue };
            read += 1;
            let lines = text.lines().enumerate().filter(|(_, line)| line.contains(missing));
            matches.extend(lines.map(|(number, line)| format!("{}:{}: {line}", path.display(), number + 1)));
        }
    }
    assert!(read > 100, "{read} files");
    assert!(matches.is_empty(), "{matches:#?}");
}
