//! Scenario tables, which every reader writes: their format, how they merge, and the diagnostics beside them.

pub mod account;
pub(crate) mod diagnostics;
pub(crate) mod fields;
pub(crate) mod format;
pub(crate) mod import_notes;
pub(crate) mod imported;
pub(crate) mod kind_hints;
pub(crate) mod manifests;
pub(crate) mod object_references;
pub(crate) mod own_scenario;
pub(crate) mod resource_ids;
pub(crate) mod set_overrides;
pub(crate) mod table_builder;
pub(crate) mod terraform_addresses;
pub(crate) mod tree;
pub(crate) mod trust;
pub(crate) mod user_input;
pub(crate) mod variant_lists;
