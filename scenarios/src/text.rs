//! Reads text: files, YAML, quantities, and the errors that point into them.

pub mod environment;
pub mod problem;
pub(crate) mod quantity;
pub mod source;
pub(crate) mod typed_quantity;
pub(crate) mod word_search;
pub(crate) mod yaml;
