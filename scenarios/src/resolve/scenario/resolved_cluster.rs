//! Completes a cluster with its NodePools, observed nodes, prices and pod limits.
//!
//! This is the slowest step of loading a cluster with NodePools. It does not depend on faults, changes or workloads, so
//! the incidents and remedies of a study start from the result for their cluster.

use super::{network, node_pools, observed_nodes, prices};
use crate::tables::fields::{Errors, Fields};
use sim_eks::model::Memo;
use sim_eks::objects::{Diagnostic, Node};
use sim_eks::parameters::VpcCniParameters;
use sim_eks::plan::Cluster;
use std::path::PathBuf;

/// The scenario keys that this step reads.
const KEYS: [&str; 8] = [
    "cluster",
    "observed_cluster",
    "network",
    "node_pools",
    "observed_nodes",
    "autoscaler",
    "second_autoscaler",
    "created",
];

/// Everything that the step depends on.
#[derive(Clone, PartialEq)]
pub(super) struct UnresolvedCluster {
    pub cluster: Cluster,
    /// The notes so far. The step adds and removes some.
    pub notes: Vec<Diagnostic>,
    /// The result of [`UnresolvedCluster::fields_of`].
    pub file: Fields,
    /// The scenario's file, which the positions in the notes name.
    pub scenario_file: PathBuf,
    pub autoscaler_kind: Option<String>,
    pub vpc_cni: VpcCniParameters,
}

#[derive(Clone)]
pub(super) struct ResolvedCluster {
    pub cluster: Cluster,
    pub observed_nodes: Vec<Node>,
    pub notes: Vec<Diagnostic>,
}

impl UnresolvedCluster {
    /// Returns the fields of a scenario that this step reads.
    pub fn fields_of(file: &Fields) -> Fields {
        file.only(&KEYS)
    }

    /// Resolves the cluster, or copies the result for an equal one from `memo`.
    pub fn resolve(self, memo: Option<&Memo>, errors: &mut Errors) -> ResolvedCluster {
        // Invalid input is resolved each time, so that its errors are reported.
        let known = memo.filter(|_| errors.is_empty()).map(|memo| {
            memo.get_or_compute(
                |(input, _): &(UnresolvedCluster, Option<ResolvedCluster>)| *input == self,
                |_| {
                    let mut own_errors = errors.empty_copy();
                    let resolved = self.clone().resolve_now(&mut own_errors);
                    (self.clone(), own_errors.is_empty().then_some(resolved))
                },
            )
        });
        known.and_then(|known| known.1.clone()).unwrap_or_else(|| self.resolve_now(errors))
    }

    fn resolve_now(self, errors: &mut Errors) -> ResolvedCluster {
        let UnresolvedCluster { mut cluster, mut notes, ref file, .. } = self;
        node_pools::resolve(file, self.autoscaler_kind.as_deref(), &mut cluster, &mut notes, errors);
        network::complete_after_node_pools(file, &mut cluster, &mut notes, errors);
        let observed_nodes = observed_nodes::resolve(file, &mut cluster, &mut notes, errors);
        prices::apply(&mut cluster, !observed_nodes.is_empty(), &mut notes);
        cluster.settle_max_pods(&self.vpc_cni);
        ResolvedCluster { cluster, observed_nodes, notes }
    }
}
