//! Sorts and ordered collections that compile to little machine code. Shared by the crates of this workspace, and not a
//! stable API.
//!
//! The standard library compiles a sort again for each call site, and a B-tree for each pair of key and value types,
//! about 10 kB each time. The versions here give the same results, but their algorithms work on indices and are compiled
//! once. In exchange, each comparison is an indirect call, so hot loops should use the standard library.

mod sort;
mod sorted_index;
pub mod sorted_map;
pub mod sorted_set;
#[cfg(test)]
mod tests;

pub use sort::CompactSort;
pub use sorted_map::SortedMap;
pub use sorted_set::SortedSet;
