//! The third floor: the typed answer of a run or a study, and its wording.
//!
//! A study builds one `Answer`: a conclusion, tables, typed entries and its next steps. Each `Entry` is rendered twice.
//! As a statement of the `ShortAnswer`, `composition` puts it under `Why`, `Do` or `Judged`, which the terminal, Markdown
//! and the page lay out. In the detailed summary (`answer` in `result.json`, `--verbose` and pipes) it is a labeled sentence.
//! Sentences become entries again only for a result of an earlier release, or one that a program has extended.
//!
//! The engine records data, and `reports::diagnosis` turns it into typed causes. Text is produced last, and decisions
//! do not depend on it, except where a stored file has nothing else.

pub mod accident;
pub mod alternatives;
mod blast_radius;
pub(crate) mod client_locations;
pub(crate) mod comparison;
pub(crate) mod composition;
pub(crate) mod cost;
mod defects;
mod diagnosis_json;
mod entry;
pub(crate) mod experiment;
mod from_report;
pub mod headline;
pub mod judged;
pub mod leading_outage;
pub mod question;
pub mod requests;
pub mod run;
mod sensitivity;
pub mod study;
pub(crate) mod targets;
pub(crate) mod traffic;
pub(crate) mod warnings;

pub use entry::{Answer, Entry};
