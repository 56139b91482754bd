//! Sorting functions and ordered collections that compile to little machine code.
//!
//! The standard library's sort is compiled again for each call site, and its B-tree for each pair of key and value
//! types. Each copy adds about 10 kB. The versions here give the same results, but their algorithms work on indices and
//! are compiled once. In exchange, each comparison is an indirect call, so hot loops should use the standard library.

mod sort;
mod sorted_index;
pub mod sorted_map;
pub mod sorted_set;
#[cfg(test)]
mod tests;

pub use sort::CompactSort;
pub use sorted_map::SortedMap;
pub use sorted_set::SortedSet;
