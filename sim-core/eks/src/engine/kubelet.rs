//! kubelet

pub(crate) mod client;
pub(crate) mod cpu;
pub(crate) mod handlers;
pub(crate) mod image_store;
pub(crate) mod load;
pub(crate) mod memory;
pub(crate) mod registry;
pub(crate) mod startup_probes;
