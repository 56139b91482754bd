//! Backward compatibility with the first release, commit fbe1bcc: its commands, flags, exit codes, scenario format,
//! parameters, metrics and records, and the public names of its crates.
//!
//! Everything here was produced by that release or derived from it. Add to it, but do not change what it checks: if a
//! test fails, restore the old behavior in the program.
//!
//! # Later releases
//!
//! `api/check.py` compares the Rust API with those of commits da985f0, b2905642, b3c9a91d, ee6675dc, 7189b66f and
//! 1987bb17, and of 0.2.2, 0.3.0 and 0.4.0. Those of 0.3.0 also stand for 0fc11aae, whose API and outputs are the
//! same. It leaves out what only an `internal` module offers, and hidden members with such types. The files in
//! `outputs/` list the files and JSON fields that those releases wrote, with the identifiers in them from 7189b66f on,
//! and `stored/` has directories of ee6675dc. `folders.rs` has the input folders of scripts, with their exit codes and files.
//!
//! The API check compares a listing from rustdoc's JSON, because compiling cargo-semver-checks would take much of CI's
//! time.

mod command_line;
mod folders;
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
