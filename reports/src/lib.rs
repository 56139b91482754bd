//! Renders simulation results as terminal text, HTML, charts and machine-readable files.
//!
//! A [`Report`] holds the data for all formats, and is stored as `record.json`. [`Report::to_text`] renders a terminal
//! summary, and [`Report::to_html`] a single page that works offline. [`Report::write`] writes the summary, the page,
//! the charts and `record.json` to a directory. [`verdict`] evaluates the objectives. A [`StudyResult`] is the
//! format-independent result of a run or of a study of several plans. This crate never runs a model, reads a clock or
//! prints.

pub mod answer;
pub mod diagnosis;
pub mod formats;
pub mod results;

pub use answer::alternatives::{by_interest, columns, diagnosed_row, frontiers, month, pairs, price, summary_cells};
pub use answer::comparison::NotComparable;
pub use answer::headline::set_flags;
pub use diagnosis::report::Report;
pub use diagnosis::run_warnings::RunWarning;
pub use diagnosis::verdict::{Judgement, Verdict, judge_all, verdict};
pub use formats::chart;
pub use formats::cluster_creation::{CreationRun, creation_json, creation_text};
pub use formats::network_paths::{PathsAt, network_line, paths_json, paths_table};
pub use formats::terminal::{Style, comparison, warning_lines, where_the_files_are};
pub use formats::write::{WriteError, WriteOptions, check_place};
pub use results::numbers::{show as show_value, significant};
pub use results::study_result::{RESULT_SCHEMA, ResultError};
pub use results::text::harmless;
pub use results::{
    Cell, Column, Detail, Difference, Figure, Fix, FollowUp, Question, ReadError, Row, RunResults, Sentence,
    StudyResult, TrialSummary, VariantFindings, VerdictStatus, View,
};
