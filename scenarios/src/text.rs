//! Reads text: files, YAML, quantities, and the errors that point into them.

pub mod environment;
pub mod problem;
pub mod quantity;
pub mod source;
pub mod typed_quantity;
pub mod word_search;
pub(crate) mod yaml;
