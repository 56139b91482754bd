//! Reads text: files, YAML, quantities, and the errors that point into them.

pub mod environment;
pub mod problem;
pub(crate) mod quantity;
pub mod source;
pub(crate) mod yaml;
