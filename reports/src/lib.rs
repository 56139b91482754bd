//! Reports: turns what a study measured, plain data, into what people read.
//!
//! A [`Document`] holds everything that any report needs; as JSON it is `record.json`. [`terminal`] tells it on one
//! screen, [`html`] on one page that opens offline, [`write_all`] puts both, the plots and the record into a directory,
//! all or nothing. [`verdict`] says whether the plan's objectives were kept. An [`Answer`] is the result of a
//! run or of a study of several plans, in every format. Nothing here runs a model, reads a clock or prints.

mod answer;
pub mod chart;
mod choices;
mod cost;
mod creation;
mod document;
mod figures;
mod headline;
mod html;
mod numbers;
mod paths;
mod places;
mod reason;
mod story;
mod table;
mod terminal;
mod text;
mod traffic;
mod variants;
mod verdict;
mod write;

pub use answer::{Answer, Cell, Column, Detail, Difference, NotComparable, RESULT_SCHEMA, ResultError, Row, Sentence};
pub use choices::{by_interest, choices, columns, compared, frontiers, month, pairs, price, row, summary_cells};
pub use creation::{Created, creation_json, creation_text};
pub use document::{Document, Figure, Fix, FollowUp, ReadError, Tried, VariantFindings};
pub use headline::{headline, set_flags, why};
pub use html::html;
pub use numbers::{show as show_value, show_estimate, significant};
pub use paths::{PathsAt, network_line, paths_json, paths_table};
pub use terminal::{Style, comparison, terminal, where_the_files_are};
pub use text::harmless;
pub use verdict::{Judged, Judgement, Verdict, judge_all, verdict};
pub use write::{WriteError, Writing, check_place, write_all, write_answer};
