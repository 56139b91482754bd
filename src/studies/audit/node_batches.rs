//! Tests the failures of several nodes of a large cluster in one run.
//!
//! Both the number of nodes whose loss can take a service down and the cost of a run grow with the cluster. Losing a
//! few of those nodes together is at least as harmful as losing one, so only the failures that show harm need a run of
//! their own.

use super::harm::Outcome;
use super::schedule::PlannedRun;
use super::survey::Cluster;
use crate::studies::shared::cluster_incidents::Scope;

/// The number of cluster nodes required for each node that a run stops. With 20, a batch stops at most 5 % of the
/// nodes.
const NODES_PER_FAILURE: u32 = 20;
/// The maximum number of nodes that one run stops. Each stopped node delays pod eviction on the next one by 10 s.
const BATCH_SIZE_MAX: u32 = 10;

/// Node failures that are first simulated together.
pub(super) struct Batch {
    pub combined: PlannedRun,
    parts: Vec<PlannedRun>,
}

/// Splits `runs` into batches of node failures and the remaining runs, which are simulated individually.
pub(super) fn combine(runs: Vec<PlannedRun>, cluster: &Cluster) -> (Vec<Batch>, Vec<PlannedRun>) {
    let size = (cluster.node_count() / NODES_PER_FAILURE).min(BATCH_SIZE_MAX) as usize;
    let is_targeted = |run: &PlannedRun| cluster.cases[run.case].first.scope == Scope::Node && !run.at_risk.is_empty();
    let (targeted, mut single): (Vec<_>, Vec<_>) = runs.into_iter().partition(|run| size > 1 && is_targeted(run));
    let mut batches = Vec::new();
    for same_placement in targeted.chunk_by(|a, b| (a.case, a.replication) == (b.case, b.replication)) {
        for parts in same_placement.chunks(size) {
            match parts {
                [only] => single.push(only.clone()),
                _ => batches.push(Batch::of(parts, cluster)),
            }
        }
    }
    (batches, single)
}

impl Batch {
    fn of(parts: &[PlannedRun], cluster: &Cluster) -> Batch {
        // The first `--set` argument of each run selects the node to stop.
        let targets = parts.iter().map(|part| part.sets[0].clone());
        let sets = targets.chain(cluster.cases[parts[0].case].sets()).collect();
        let at_risk = parts.iter().flat_map(|part| part.at_risk.iter().copied()).collect();
        Batch { combined: PlannedRun { sets, at_risk, ..parts[0].clone() }, parts: parts.to_vec() }
    }

    /// Removes the impacts from the combined run's outcome, and returns the single-node runs that may have caused them.
    pub fn take_suspects(self, outcome: &mut Outcome, cluster: &Cluster) -> Vec<PlannedRun> {
        let roots: Vec<Option<usize>> =
            outcome.take_suspect_roots().iter().map(|root| cluster.graph.find(root)).collect();
        let puts_at_risk =
            |run: &PlannedRun, root: &Option<usize>| root.and_then(|it| run.workload_at_risk(it)).is_some();
        let is_unexplained = roots.iter().any(|root| !puts_at_risk(&self.combined, root));
        self.parts
            .into_iter()
            .filter(|part| is_unexplained || roots.iter().any(|root| puts_at_risk(part, root)))
            .collect()
    }
}
