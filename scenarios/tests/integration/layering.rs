//! Checks the dependencies between the crate's modules.

#[path = "../../../tests/support/module_graph.rs"]
mod module_graph;

use std::path::Path;

#[test]
fn top_level_modules_have_no_import_cycle() {
    let cycles = module_graph::cycles(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../src"));
    assert!(cycles.is_empty(), "these modules import each other: {cycles:?}");
}
