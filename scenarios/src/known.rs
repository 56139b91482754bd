//! What is known without any input: catalogs, built-in scenarios, software and the limits of the platform.

pub(crate) mod add_ons;
pub(crate) mod audience;
pub(crate) mod aws_hosts;
pub mod catalogue;
pub(crate) mod heap;
pub(crate) mod hints;
pub(crate) mod known_software;
pub(crate) mod library;
pub(crate) mod metric_names;
pub(crate) mod platform_limits;
pub(crate) mod replica_safety;
