//! What is known without any input: catalogs, built-in scenarios, software and the limits of the platform.

pub mod add_ons;
pub mod audience;
pub(crate) mod aws_hosts;
pub mod catalogue;
pub mod former_names;
pub(crate) mod heap;
pub mod hints;
pub(crate) mod known_software;
pub(crate) mod library;
pub(crate) mod metric_names;
pub mod platform_limits;
pub mod replica_safety;
