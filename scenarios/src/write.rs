//! Writes text from the input and the model: patches, descriptions, the reference and redacted copies.

pub(crate) mod explain;
pub mod patch;
pub mod redact;
pub(crate) mod reference;
pub(crate) mod schema;
pub(crate) mod show;
pub(crate) mod source_values;
