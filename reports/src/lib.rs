//! Renders simulation results as terminal text, HTML, charts and machine-readable files.
//!
//! A [`Report`] holds the data for all formats, and is stored as `record.json`. [`Report::to_text`] renders a terminal
//! summary, and [`Report::to_html`] a single page that works offline. [`Report::write`] atomically writes the summary,
//! the page, the charts and `record.json` to a directory. [`verdict`] evaluates the objectives. A [`StudyResult`] is
//! the format-independent result of a run or of a study of several plans. This crate never runs a model, reads a clock
//! or prints.

mod alternatives;
mod audit;
pub mod blast_radius;
pub mod chart;
mod client_locations;
mod cluster_creation;
mod compat;
mod cost;
mod cpu;
pub mod diagnosis;
mod drill_timeline;
mod figures;
pub mod fit;
mod headline;
mod html;
#[doc(hidden)]
pub mod internal;
mod network_paths;
mod numbers;
mod question;
mod report;
mod run_results;
mod scope;
pub mod sensitivity;
mod sentence_format;
mod short_answer;
mod study_result;
mod summary;
mod table;
mod terminal;
mod text;
mod traffic;
mod variants;
mod verdict;
mod warnings;
mod write;

pub use alternatives::{by_interest, columns, diagnosed_row, frontiers, month, pairs, price, summary_cells};
pub use cluster_creation::{CreationRun, creation_json, creation_text};
pub use compat::{choices, compared, headline, html, row, terminal, why, write_all};
pub use headline::set_flags;
pub use network_paths::{PathsAt, network_line, paths_json, paths_table};
pub use numbers::{show as show_value, show_estimate, significant};
pub use question::Question;
pub use report::Report;
pub use run_results::{Figure, Fix, FollowUp, ReadError, RunResults, TrialSummary, VariantFindings};
pub use short_answer::View;
pub use study_result::{
    Cell, Column, Detail, Difference, NotComparable, RESULT_SCHEMA, ResultError, Row, Sentence, StudyResult,
};
pub use terminal::{Style, comparison, warning_lines, where_the_files_are};
pub use text::harmless;
pub use verdict::{Judgement, Verdict, VerdictStatus, judge_all, verdict};
pub use warnings::RunWarning;
pub use write::{WriteError, WriteOptions, check_place, write_answer};

// Aliases that keep programs compiling if they use the type names of earlier releases.
#[doc(hidden)]
pub use {
    cluster_creation::CreationRun as Created, run_results::RunResults as Document, run_results::TrialSummary as Tried,
    study_result::StudyResult as Answer, verdict::VerdictStatus as Judged, write::WriteOptions as Writing,
};
