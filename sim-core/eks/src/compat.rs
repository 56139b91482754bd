//! Released paths and items that the engine no longer uses. Each keeps working under its released name.

pub(crate) mod event;
mod methods;
#[doc(hidden)]
pub(crate) mod paths;
pub(crate) mod shortage;
