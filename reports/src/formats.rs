//! The top floor: the terminal, the page, Markdown, CSV, JUnit, SARIF, charts, and the writer of files.
//!
//! # Where to change what
//!
//! Paths start at the workspace, or next to the path before them.
//!
//! - How a file is written or deleted: `reports/src/formats/write/`.
//! - What an answer says. A run: `reports/src/answer/run.rs`, `headline/`. A study: its `answer.rs` or `output.rs`. The
//!   command for a next step: `src/cli/commands/next_step.rs`.
//! - The layout of an answer: `reports/src/formats/terminal/short_answer.rs`. The page:
//!   `reports/src/formats/html/frame.rs` and `reports/templates/`.
//! - A page's opening picture: `reports/src/formats/html/picture/`, `audit/overview.rs`.

pub(crate) mod cluster_creation;
mod csv;
pub mod drill_timeline;
pub mod figures;
pub mod html;
mod junit;
mod markdown;
pub(crate) mod network_paths;
mod pull_request_comment;
mod sarif;
pub(crate) mod table;
pub mod terminal;
pub mod write;

pub mod chart;
