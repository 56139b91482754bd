//! Formats `--set` arguments.

use scenarios::scenario::node_pools::declared_name;
use sim_eks::plan::NodeGroup;

/// Returns the `--set` argument for a key of a node group.
pub(crate) fn node_group_setting(group: &NodeGroup, key: &str, value: &str) -> String {
    format!("cluster.node_groups.{}.{key}={value}", quote_path_segment(declared_name(group)))
}

/// Quotes a name for a `--set` path if necessary.
pub(crate) fn quote_path_segment(name: &str) -> String {
    if name.contains(['.', '[', '"']) { format!("{name:?}") } else { name.to_owned() }
}

/// Returns the `--set` argument for `setting`, which is `KEY=VALUE`, in the table of a workload.
pub(crate) fn workload_setting(model: &sim_eks::Model, workload: usize, setting: &str) -> String {
    format!("deployments.{}.{setting}", quote_path_segment(&model.workload_full_name(workload)))
}
