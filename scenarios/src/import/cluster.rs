//! The cluster that people have, from its nodes, its NodePools and the answers of the AWS CLI.
//!
//! ```text
//!   aws eks describe-*    --answers--> what EKS is configured with
//!   aws ec2 describe-*    --network--> the VPC
//!   aws rds, elasticache  --dependencies--> databases and caches
//!   Node, NodePool, Pod   --nodes, pools, fargate--> what runs         --finish--> tables
//! ```

mod answers;
mod coredns;
mod dependencies;
mod fargate;
mod finish;
mod network;
mod node_groups;
mod nodes;
mod observed_nodes;
mod pools;
mod snapshot;
mod vpc_cni;

use crate::diagnostics::Diagnostics;
use crate::scenario::table::Table;
use crate::scenario::tree::Line;
use crate::yaml::Node;
use answers::Answers;
use dependencies::Dependencies;
pub(crate) use dependencies::{Candidates, ExternalHost};
use fargate::Fargate;
use network::Network;
use nodes::Nodes;
use pools::Pools;

/// What is known of a cluster so far.
#[derive(Debug, Default)]
pub(crate) struct Cluster {
    answers: Answers,
    network: Network,
    nodes: Nodes,
    pools: Pools,
    fargate: Fargate,
    dependencies: Dependencies,
}

impl Cluster {
    /// Takes an object of a file, if it tells of the cluster; otherwise says no.
    pub fn take(&mut self, file: u32, object: &Node, diagnostics: &mut Diagnostics) -> bool {
        let object = Object { file, node: object };
        self.network.observe(object);
        match object.text(&["kind"]) {
            None => {
                self.dependencies.take_output(object, diagnostics)
                    || self.network.take_output(object, diagnostics)
                    || self.answers.take(object, &mut self.fargate, diagnostics)
            }
            Some("Snapshot") => snapshot::take(object, diagnostics),
            Some("DaemonSet") => {
                self.answers.vpc_cni.take_daemon_set(object, diagnostics);
                false
            }
            Some("Node") if object.text(&["metadata", "labels", nodes::COMPUTE_TYPE]) == Some("fargate") => {
                self.fargate.take_node(object);
                true
            }
            Some("Node") => {
                self.nodes.take(object, diagnostics);
                true
            }
            Some("Pod") => {
                self.fargate.take_pod(object);
                false
            }
            Some(kind) => self.pools.take(kind, object, diagnostics),
        }
    }

    /// Takes note of an eksctl file, which defines the cluster and may name its VPC.
    pub fn take_eksctl(&mut self, text: &str) {
        self.network.take_eksctl(text);
    }

    /// Sets `cluster`, `network`, `autoscaler` and `node_pools` of a scenario, as far as the files tell of them. Returns the
    /// databases and caches, which the workloads are still to be linked to.
    pub fn finish(self, scenario: &mut Table, diagnostics: &mut Diagnostics) -> Candidates {
        finish::finish(self, scenario, diagnostics)
    }
}

/// An object of a file, or a part of one.
#[derive(Clone, Copy, Debug)]
struct Object<'n> {
    file: u32,
    node: &'n Node,
}

impl<'n> Object<'n> {
    fn line(self) -> Line {
        Line { file: self.file, ..Line::from(self.node.line) }
    }

    /// The value below some keys, if there is one.
    fn get(self, path: &[&str]) -> Option<Object<'n>> {
        path.iter().try_fold(self, |object, key| Some(Object { node: &object.node.get(key)?.node, ..object }))
    }

    fn text(self, path: &[&str]) -> Option<&'n str> {
        self.get(path)?.node.checked_text()
    }

    fn flag(self, path: &[&str]) -> Option<bool> {
        self.get(path)?.node.checked_flag()
    }

    fn count(self, path: &[&str]) -> Option<u64> {
        self.get(path)?.node.checked_count()
    }

    /// A Kubernetes quantity in thousandths.
    fn quantity(self, path: &[&str]) -> Option<u128> {
        self.get(path)?.node.checked_quantity()
    }

    fn one_of(self, path: &[&str], allowed: &[&'static str]) -> Option<&'static str> {
        self.get(path)?.node.checked_one_of(allowed)
    }

    /// The items of a list below some keys; none where there is no list.
    fn items(self, path: &[&str]) -> impl Iterator<Item = Object<'n>> + use<'n> {
        let list = self.get(path).map(|list| list.node.items().map(move |(_, node)| Object { node, ..self }));
        list.into_iter().flatten()
    }

    fn texts(self, path: &[&str]) -> Vec<String> {
        self.items(path).filter_map(|item| item.node.checked_text().map(str::to_owned)).collect()
    }

    /// A mapping of texts below some keys.
    fn text_map(self, path: &[&str]) -> impl Iterator<Item = (&'n str, String)> + use<'n> {
        let entries = self.get(path).map_or(&[][..], |map| map.node.entries());
        entries.iter().map(|entry| (entry.key.as_str(), entry.node.as_string()))
    }
}

/// The effect of a taint, which the API of EKS spells `NO_SCHEDULE`.
pub(super) fn effect_of_taint(effect: &str) -> &str {
    match effect {
        "NO_SCHEDULE" => "NoSchedule",
        "PREFER_NO_SCHEDULE" => "PreferNoSchedule",
        "NO_EXECUTE" => "NoExecute",
        effect => effect,
    }
}

/// A taint as kubectl writes it.
fn taint(taint: Object<'_>) -> Option<String> {
    let effect = effect_of_taint(taint.text(&["effect"])?);
    let value = taint.text(&["value"]).map(|value| format!("={value}")).unwrap_or_default();
    Some(format!("{}{value}:{effect}", taint.text(&["key"])?))
}

#[cfg(test)]
mod tests;
