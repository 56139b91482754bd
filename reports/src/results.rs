//! The lowest floor: what is stored in `record.json` and `result.json`, and how its values are written as text.

pub mod audit;
pub mod benchmark;
pub(crate) mod comparison;
pub(crate) mod diagram;
pub mod numbers;
pub(crate) mod question;
pub mod replay_outage;
pub(crate) mod run_results;
pub mod sentence_format;
pub mod short_answer;
pub mod study_result;
pub mod summary;
pub(crate) mod text;
pub(crate) mod text_table;

pub use question::Question;
pub use run_results::{Figure, Fix, FollowUp, ReadError, RunResults, TrialSummary, VariantFindings};
pub use short_answer::View;
pub use sim_study::VerdictStatus;
pub use study_result::{Cell, Column, Detail, Difference, Row, Sentence, StudyResult};
