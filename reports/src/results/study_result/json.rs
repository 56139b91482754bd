//! Reads and writes `result.json`.

use crate::results::StudyResult;
use crate::results::text::redacted_json_error;
use serde::{Deserialize, Serialize};

/// The JSON schema of `result.json`.
pub const RESULT_SCHEMA: &str = include_str!("../../../templates/result.schema.json");

/// The reason why a text cannot be read as a `result.json`.
#[derive(Debug, thiserror::Error)]
pub enum ResultError {
    /// The text is not JSON, or has a different structure.
    #[error("not a result.json of ekssim: {}", redacted_json_error(.0))]
    NotAResult(#[from] serde_json::Error),
    /// The result has a different schema version than this program reads.
    #[error("the result has schema {0}, and this program reads schema {wanted}", wanted = StudyResult::SCHEMA)]
    OtherSchema(u32),
    /// A row does not have one cell for each column.
    #[error("the result is damaged: the row {0:?} does not have one cell for each column")]
    Ragged(String),
}

#[derive(Serialize, Deserialize)]
struct WithSchemaVersion<A> {
    schema: u32,
    #[serde(flatten)]
    content: A,
}

impl StudyResult {
    /// The version of `result.json` that this program writes and reads.
    pub(crate) const SCHEMA: u32 = 1;

    /// Returns the text of `result.json`.
    pub fn to_json(&self) -> String {
        let versioned = WithSchemaVersion { schema: Self::SCHEMA, content: self };
        serde_json::to_string_pretty(&versioned).expect("a study result is serializable") + "\n"
    }

    /// Parses a `result.json`.
    ///
    /// # Errors
    /// [`ResultError`] if the text is not a result, has another schema, or is corrupt.
    pub fn from_json(text: &str) -> Result<StudyResult, ResultError> {
        let WithSchemaVersion { schema, content: () } = serde_json::from_str(text)?;
        if schema != Self::SCHEMA {
            return Err(ResultError::OtherSchema(schema));
        }
        let WithSchemaVersion::<StudyResult> { content, .. } = serde_json::from_str(text)?;
        for table in content.tables() {
            if let Some(row) = table.rows.iter().find(|row| row.cells.len() != table.columns.len()) {
                return Err(ResultError::Ragged(row.name.clone()));
            }
        }
        Ok(content)
    }
}
