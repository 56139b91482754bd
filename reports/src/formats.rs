//! The top floor: the terminal, the page, Markdown, CSV, JUnit, SARIF, charts, and the writer of files.

pub(crate) mod cluster_creation;
mod csv;
pub(crate) mod drill_timeline;
pub(crate) mod figures;
pub(crate) mod html;
mod junit;
mod markdown;
pub(crate) mod network_paths;
mod pull_request_comment;
mod sarif;
pub(crate) mod table;
pub(crate) mod terminal;
pub(crate) mod write;

pub mod chart;
