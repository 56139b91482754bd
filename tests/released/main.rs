//! Backward compatibility with the first release, commit fbe1bcc: its commands, flags, exit codes, scenario format,
//! parameters, metrics and records, and the public names of its crates.
//!
//! Everything here was produced by that release or derived from it. Add to it, but do not change what it checks: if a
//! test fails, restore the old behavior in the program.

mod command_line;
mod library;
mod names;
mod outputs;
mod records;
mod scenario_format;
mod stored;
#[allow(dead_code)] // the tests of the command line use all of it
#[path = "../cli/support.rs"]
mod support;

/// Returns the path of a file in `tests/released`.
fn file(name: &str) -> String {
    format!("{}/tests/released/{name}", env!("CARGO_MANIFEST_DIR"))
}
