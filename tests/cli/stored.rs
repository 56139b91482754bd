//! Files that released versions wrote or read, which must open whole. ARCHITECTURE.md names the commit of each format.
//!
//! Do not edit the files in `tests/data/stored`. If a test fails, migrate the file where the program reads it.

mod directories;
mod records;
mod scenarios;

/// Returns the path of a file in `tests/data/stored`.
fn file(name: &str) -> String {
    crate::support::data(&format!("stored/{name}"))
}
