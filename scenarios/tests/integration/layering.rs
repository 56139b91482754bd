//! Checks the dependencies between the crate's modules.

#[path = "../../../tests/support/module_graph.rs"]
mod module_graph;

use std::path::Path;

/// The top-level modules, the lowest first.
const FLOORS: [&str; 9] = ["text", "known", "tables", "resolve", "checks", "read", "load", "compare", "write"];

#[test]
fn floor_imports_only_from_those_below_it() {
    let mut upward = Vec::new();
    for file in module_graph::source_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../src")) {
        let floor = FLOORS.iter().position(|floor| *floor == file.module[0]);
        let floor = floor.unwrap_or_else(|| panic!("{:?} is on no floor", file.module));
        for path in file.imports() {
            if !FLOORS[..=floor].contains(&path[0]) {
                upward.push(format!("{} uses {}", file.module.join("::"), path.join("::")));
            }
        }
    }
    assert!(upward.is_empty(), "{upward:#?}");
}

#[test]
fn top_level_modules_have_no_import_cycle() {
    let cycles = module_graph::cycles(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../src"));
    assert!(cycles.is_empty(), "these modules import each other: {cycles:?}");
}
