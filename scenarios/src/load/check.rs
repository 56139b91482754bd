//! Loads a model for `ekssim check`, with the lint rules that cost too much for every load.

use super::{Extras, Request, load_named, load_source};
use crate::imported::Imported;
use crate::lint::Depth;
use crate::problem::InputErrors;
use crate::scenario::Source;
use sim_eks::Model;

/// A scenario of one hour without faults or changes.
pub(super) const AT_REST: &str = "duration = \"1h\"\n";

/// The cluster of `az-failure`, on which manifests without a cluster are checked.
const EXAMPLE_CLUSTER: &str = r#"
[cluster]
name = "example"
region = "eu-west-1"
version = "1.35"
zones = ["a", "b", "c"]
node_groups = [{ name = "general", instance_type = "m5.large", min = 3, desired = 6, max = 9 }]
"#;

/// Loads a model as [`crate::load_model`] does. Its notes also warn of the pods that are Pending when a run starts.
///
/// # Errors
/// As [`crate::load_model`].
pub fn check_scenario(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    load_named(request, extras, Depth::Full)
}

/// Like [`check_scenario`], for imported files without a scenario, so `request.scenario` is not used. Workloads without
/// a cluster are checked on the example cluster of `az-failure`.
///
/// # Errors
/// As [`crate::load_model`].
pub fn check_at_rest(request: &Request<'_>, extras: Extras<'_>) -> Result<Model, InputErrors> {
    let has_cluster = request.cluster.is_some() || extras.imported.is_some_and(Imported::has_cluster);
    let text = if has_cluster { AT_REST.to_owned() } else { format!("{AT_REST}{EXAMPLE_CLUSTER}") };
    load_source(&Source::internal("at-rest", &text), request, extras, Depth::Full)
}
