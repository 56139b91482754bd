//! Public module paths and items that are kept only for backward compatibility. The engine does not use them.

pub(crate) mod bin_packing;
pub(crate) mod breach;
pub(crate) mod demand;
pub(crate) mod estimator;
pub(crate) mod event;
mod method_names;
mod methods;
#[doc(hidden)]
pub(crate) mod module_paths;
pub(crate) mod shortage;
pub(crate) mod vpc;
