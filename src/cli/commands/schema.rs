//! `ekssim schema`: prints a JSON schema.

mod definitions;

use crate::cli::arguments::SchemaKind;
use crate::cli::exit::{Completion, Failure};
use crate::cli::terminal;
use definitions::with_shared_definitions;

/// Prints the JSON schema of scenario files, or of `result.json`.
///
/// # Errors
/// If stdout cannot be written.
pub fn schema(kind: SchemaKind) -> Result<Completion, Failure> {
    match kind {
        SchemaKind::Scenario => terminal::print(&format!("{:#}\n", with_shared_definitions(scenarios::schema())))?,
        SchemaKind::Result => terminal::print(reports::RESULT_SCHEMA)?,
    }
    Ok(Completion::Success)
}
