//! Imports the cluster from Node and NodePool objects and from AWS CLI output.
//!
//! | Input | Module | Result |
//! | --- | --- | --- |
//! | `aws eks describe-*` | [`eks`] | the EKS configuration |
//! | `aws ec2 describe-*` | [`network`] | the VPC |
//! | `aws rds`, `aws elasticache` | [`dependencies`] | databases and caches |
//! | Node, NodePool, Pod | [`nodes`], [`node_pools`], [`fargate`] | the running nodes |
//!
//! [`scenario_tables`] combines the results into the TOML tables of a scenario.

mod auto_scaling_groups;
mod coredns;
mod dependencies;
mod eks;
mod fargate;
mod network;
mod node_groups;
mod node_pools;
mod nodes;
mod observed_nodes;
mod platform;
mod scenario_tables;
mod service_quotas;
mod snapshot_index;
mod vpc_cni;

use crate::tables::diagnostics::Diagnostics;
use crate::tables::object_references::Reference;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::yaml::Node;
use dependencies::Dependencies;
pub(crate) use dependencies::{DependencyCandidates, ExternalHost};
use eks::EksResponses;
use fargate::Fargate;
use network::Network;
use node_pools::Pools;
use nodes::Nodes;
use service_quotas::ServiceQuotas;

/// The cluster objects imported so far.
#[derive(Debug, Default)]
pub(crate) struct Cluster {
    eks: EksResponses,
    network: Network,
    nodes: Nodes,
    pools: Pools,
    fargate: Fargate,
    dependencies: Dependencies,
    service_quotas: ServiceQuotas,
    auto_scaling_groups: auto_scaling_groups::AutoScalingGroups,
    platform: platform::Platform,
}

impl Cluster {
    /// Imports an object if it describes the cluster, and returns true in that case. Pods and DaemonSets are inspected
    /// too, but return false, because the workload importer handles them.
    pub fn import_object(&mut self, file: u32, object: &Node, diagnostics: &mut Diagnostics) -> bool {
        let object = Object { file, node: object };
        self.network.record_subnet_usage(object);
        self.platform.record(object);
        match object.text(&["kind"]) {
            None => {
                self.dependencies.import_response(object, diagnostics)
                    || self.network.import_response(object, diagnostics)
                    || self.service_quotas.import_response(object, diagnostics)
                    || self.auto_scaling_groups.import_response(object)
                    || self.eks.import_response(object, &mut self.fargate, diagnostics)
            }
            Some("Snapshot") => snapshot_index::import_index(object, diagnostics),
            Some("DaemonSet") => {
                self.eks.vpc_cni.import_daemon_set(object, diagnostics);
                false
            }
            Some("Node") if object.text(&["metadata", "labels", nodes::COMPUTE_TYPE_LABEL]) == Some("fargate") => {
                self.fargate.record_node(object);
                true
            }
            Some("Node") => {
                self.nodes.import_node(object, diagnostics);
                true
            }
            Some("Pod") => {
                self.fargate.infer_profile_from_pod(object);
                false
            }
            Some(kind) => self.pools.import_object(kind, object, diagnostics),
        }
    }

    /// Records the contents of the eksctl file. The file may name the cluster's VPC or subnets, which helps to select
    /// the VPC in the EC2 output.
    pub fn record_eksctl_file(&mut self, text: &str) {
        self.network.record_eksctl_file(text);
        self.platform.record_eksctl_file(text);
    }

    /// Writes the scenario's `cluster`, `network`, `autoscaler` and `node_pools` tables. Returns the databases and
    /// caches, which the caller links to workloads, and the node groups and NodePools whose subnets do not work.
    pub fn finish(self, scenario: &mut Table, diagnostics: &mut Diagnostics) -> (DependencyCandidates, Vec<Reference>) {
        scenario_tables::write_cluster_tables(self, scenario, diagnostics)
    }
}

/// A YAML value, together with the number of the input file that contains it.
#[derive(Clone, Copy, Debug)]
struct Object<'n> {
    file: u32,
    node: &'n Node,
}

impl<'n> Object<'n> {
    fn line(self) -> Line {
        Line { file: self.file, ..Line::from(self.node.line) }
    }

    /// Returns the value at a path of keys, if any.
    fn get(self, path: &[&str]) -> Option<Object<'n>> {
        path.iter().try_fold(self, |object, key| Some(Object { node: &object.node.get(key)?.node, ..object }))
    }

    fn text(self, path: &[&str]) -> Option<&'n str> {
        self.get(path)?.node.checked_text()
    }

    fn boolean(self, path: &[&str]) -> Option<bool> {
        self.get(path)?.node.checked_bool()
    }

    fn unsigned_integer(self, path: &[&str]) -> Option<u64> {
        self.get(path)?.node.checked_count()
    }

    /// Returns the Kubernetes quantity at a path, in milli-units.
    fn quantity_milli(self, path: &[&str]) -> Option<u128> {
        self.get(path)?.node.checked_quantity()
    }

    fn enum_value(self, path: &[&str], allowed: &[&'static str]) -> Option<&'static str> {
        self.get(path)?.node.checked_one_of(allowed)
    }

    /// Returns the items of the list at a path, if any.
    fn items(self, path: &[&str]) -> impl Iterator<Item = Object<'n>> + use<'n> {
        let list = self.get(path).map(|list| list.node.items().map(move |(_, node)| Object { node, ..self }));
        list.into_iter().flatten()
    }

    fn text_list(self, path: &[&str]) -> Vec<String> {
        self.items(path).filter_map(|item| item.node.checked_text().map(str::to_owned)).collect()
    }

    /// Returns the entries of the string map at a path.
    fn text_map(self, path: &[&str]) -> impl Iterator<Item = (&'n str, String)> + use<'n> {
        let entries = self.get(path).map_or(&[][..], |map| map.node.entries());
        entries.iter().map(|entry| (entry.key.as_str(), entry.node.as_string()))
    }
}

/// Converts a taint effect from the EKS API spelling (`NO_SCHEDULE`) to that of Kubernetes.
pub(crate) fn kubernetes_taint_effect(effect: &str) -> &str {
    match effect {
        "NO_SCHEDULE" => "NoSchedule",
        "PREFER_NO_SCHEDULE" => "PreferNoSchedule",
        "NO_EXECUTE" => "NoExecute",
        effect => effect,
    }
}

/// Formats a taint as `key=value:effect`.
fn format_taint(taint: Object<'_>) -> Option<String> {
    let effect = kubernetes_taint_effect(taint.text(&["effect"])?);
    let value = taint.text(&["value"]).map(|value| format!("={value}")).unwrap_or_default();
    Some(format!("{}{value}:{effect}", taint.text(&["key"])?))
}

#[cfg(test)]
mod tests;
