//! fargate

pub(crate) mod handlers;
pub(crate) mod initial;
pub(crate) mod launcher;
pub(crate) mod patching;
pub(crate) mod size;
