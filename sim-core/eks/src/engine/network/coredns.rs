//! A model of CoreDNS that works on query rates instead of individual queries.
//!
//! kube-proxy spreads queries evenly over the Service's endpoints, including dead ones. A replica's throughput is
//! limited by its CPU. CoreDNS forwards uncached external names to the VPC resolver. The resolver has a packet rate
//! limit per network interface, and silently drops the excess.

use crate::engine::cluster::ClusterState;
use crate::ids::{NodeId, PodId, WorkloadId};

/// The capacity of a CoreDNS replica and of the VPC resolver.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct DnsSettings {
    /// The queries per second that one replica can answer.
    pub capacity: f64,
    /// The packets per second that the VPC resolver accepts from one node.
    pub packets: f64,
}

/// The query rates that clients send to all CoreDNS replicas together.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct OfferedLoad {
    /// The total number of queries per second.
    pub queries: f64,
    /// The queries per second that CoreDNS forwards to the VPC resolver.
    pub upstream: f64,
}

/// A CoreDNS replica that is an endpoint of the DNS Service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replica {
    /// The replica's node.
    pub node: NodeId,
    /// Whether the replica is running.
    pub answers: bool,
}

/// The utilization and query loss that result from an offered load.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct QueryOutcome {
    /// The load on a running replica as a fraction of its capacity.
    pub utilization: f64,
    /// The fraction of all queries that got no response.
    pub lost: f64,
    /// The fraction of queries that were lost because their replica was down or overloaded.
    pub lost_by_replicas: f64,
    /// The fraction of forwarded queries that the VPC resolver dropped.
    pub lost_by_resolver: f64,
    /// The packets per second that the VPC resolver dropped.
    pub dropped: f64,
}

impl QueryOutcome {
    /// Returns the outcome with an additional fraction of responses lost in the network.
    pub(super) fn with_network_loss(self, fraction: f64) -> Self {
        let combine = |lost: f64| lost + (1.0 - lost) * fraction;
        QueryOutcome { lost: combine(self.lost), lost_by_replicas: combine(self.lost_by_replicas), ..self }
    }

    /// Returns the loss rate of the queries that need the VPC resolver.
    pub(crate) fn lost_upstream(&self) -> f64 {
        1.0 - (1.0 - self.lost_by_replicas) * (1.0 - self.lost_by_resolver)
    }
}

/// The maximum number of iterations in the search for the steady-state load with retries.
const MAX_ITERATIONS: usize = 200;
/// The convergence threshold of `serve_repeated`, which stops iterating when the loss rates change by less than this.
const CONVERGENCE_TOLERANCE: f64 = 1e-9;

/// Computes the utilization and query loss when clients retry lost queries, with up to `attempts` attempts in total.
/// Retries add load and so cause more loss. The function iterates until the loss rates are stable.
pub fn serve_repeated(
    initial_load: OfferedLoad,
    replicas: &[Replica],
    settings: &DnsSettings,
    attempts: u32,
) -> QueryOutcome {
    let mut outcome = QueryOutcome::default();
    for _ in 0..MAX_ITERATIONS {
        let (local, forwarded) = (initial_load.queries - initial_load.upstream, initial_load.upstream);
        let upstream = forwarded * mean_attempts(outcome.lost_upstream(), attempts);
        let queries = local * mean_attempts(outcome.lost_by_replicas, attempts) + upstream;
        let next = serve(OfferedLoad { queries, upstream }, replicas, settings);
        let change = (next.lost_by_replicas - outcome.lost_by_replicas).abs()
            + (next.lost_by_resolver - outcome.lost_by_resolver).abs();
        outcome = next;
        if change < CONVERGENCE_TOLERANCE {
            break;
        }
    }
    outcome
}

/// Returns the mean number of attempts per query, if each attempt is lost with probability `lost`.
fn mean_attempts(lost: f64, attempts: u32) -> f64 {
    std::iter::successors(Some(1.0), |fraction| Some(fraction * lost)).take(attempts as usize).sum()
}

/// Computes the utilization and query loss that the query rates `offered` cause, without retries.
pub fn serve(offered: OfferedLoad, replicas: &[Replica], settings: &DnsSettings) -> QueryOutcome {
    if offered.queries <= 0.0 {
        return QueryOutcome::default();
    }
    let endpoints = replicas.len().max(1) as f64;
    let running = replicas.iter().filter(|replica| replica.answers).count() as f64;
    let utilization = offered.queries / endpoints / settings.capacity;
    let served_fraction = (1.0 / utilization).min(1.0);
    let forwarded = offered.upstream / endpoints * served_fraction;
    let dropped = resolver_drops_per_second(forwarded, replicas, settings.packets);
    let lost_by_replicas = 1.0 - running / endpoints * served_fraction;
    QueryOutcome {
        utilization: if running > 0.0 { utilization } else { 0.0 },
        lost: lost_by_replicas + dropped / offered.queries,
        lost_by_replicas,
        lost_by_resolver: if dropped > 0.0 { dropped / (forwarded * running) } else { 0.0 },
        dropped,
    }
}

/// Returns the packets per second that the VPC resolver drops because of its per-node `limit`, if every running replica
/// sends `rate` packets per second.
fn resolver_drops_per_second(rate: f64, replicas: &[Replica], limit: f64) -> f64 {
    if replicas.len() as f64 * rate <= limit {
        return 0.0; // even if all replicas share a node
    }
    let mut nodes: Vec<NodeId> =
        replicas.iter().filter(|replica| replica.answers).map(|replica| replica.node).collect();
    nodes.sort_unstable();
    nodes.chunk_by(|one, other| one == other).map(|colocated| (colocated.len() as f64 * rate - limit).max(0.0)).sum()
}

/// The endpoints of the CoreDNS Service.
#[derive(Clone, Debug, Default)]
pub struct CoreDns {
    deployment: Option<WorkloadId>,
    endpoints: Vec<PodId>,
}

impl CoreDns {
    /// Creates the state for the CoreDNS Deployment, if the cluster has one.
    pub fn new(deployment: Option<WorkloadId>) -> Self {
        CoreDns { deployment, endpoints: Vec::new() }
    }

    /// Returns the CoreDNS Deployment.
    pub fn deployment(&self) -> Option<WorkloadId> {
        self.deployment
    }

    /// Adds or removes an endpoint. Pods of other Deployments are ignored.
    pub fn update_endpoint(&mut self, deployment: WorkloadId, pod: PodId, listed: bool) {
        if self.deployment != Some(deployment) {
            return;
        }
        self.endpoints.retain(|endpoint| *endpoint != pod);
        if listed {
            self.endpoints.push(pod);
        }
    }

    /// Returns the pods that are endpoints.
    pub fn endpoints(&self) -> &[PodId] {
        &self.endpoints
    }

    /// Registers the CoreDNS endpoints at the start of the run.
    pub(crate) fn register_initial_endpoints(&mut self, cluster: &ClusterState) {
        let Some(deployment) = self.deployment() else { return };
        for (pod, state) in (0..).map(PodId).zip(cluster.pods.iter()) {
            if state.deployment == deployment && state.is_listed() {
                self.update_endpoint(deployment, pod, true);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SETTINGS: DnsSettings = DnsSettings { capacity: 34_000.0, packets: 1024.0 };

    fn replica(node: u32, is_running: bool) -> Replica {
        Replica { node: NodeId(node), answers: is_running }
    }

    fn cluster_internal_load(queries: f64) -> OfferedLoad {
        OfferedLoad { queries, upstream: 0.0 }
    }

    #[test]
    fn replicas_share_the_load_and_drop_the_excess() {
        let two = [replica(0, true), replica(1, true)];
        let light = serve(cluster_internal_load(34_000.0), &two, &SETTINGS);
        assert_eq!((light.utilization, light.lost), (0.5, 0.0));
        let busy = serve(cluster_internal_load(136_000.0), &two, &SETTINGS);
        assert_eq!((busy.utilization, busy.lost), (2.0, 0.5));
    }

    #[test]
    fn queries_to_a_dead_replica_are_lost() {
        let outcome = serve(cluster_internal_load(100.0), &[replica(0, true), replica(1, false)], &SETTINGS);
        assert_eq!(outcome.lost, 0.5);
        assert_eq!(serve(cluster_internal_load(100.0), &[], &SETTINGS).lost, 1.0);
    }

    #[test]
    fn vpc_resolver_limit_applies_per_node() {
        let offered = OfferedLoad { queries: 4096.0, upstream: 4096.0 };
        let apart = serve(offered, &[replica(0, true), replica(1, true)], &SETTINGS);
        let together = serve(offered, &[replica(0, true), replica(0, true)], &SETTINGS);
        assert_eq!((apart.dropped, together.dropped), (2048.0, 3072.0));
        assert_eq!(apart.lost, 0.5);
    }

    /// Retries add load, which amplifies the loss of an overloaded replica.
    #[test]
    fn client_retries_increase_the_load_on_an_overloaded_replica() {
        let steady_state = |queries| serve_repeated(cluster_internal_load(queries), &[replica(0, true)], &SETTINGS, 2);
        let light = steady_state(33_000.0);
        assert_eq!((light.lost, light.utilization < 1.0), (0.0, true));
        // 40,800 queries per second are 1.2 times the capacity. If the loss rate is p, one retry raises the load to
        // 1.2 * (1 + p) times the capacity. The fraction 1 - p of that load is served, which must equal the capacity:
        // 1.2 * (1 + p) * (1 - p) = 1. So p = 0.408.
        let overloaded = steady_state(40_800.0);
        assert!((overloaded.lost - (1.0_f64 - 1.0 / 1.2).sqrt()).abs() < 1e-6, "{overloaded:?}");
        assert!(overloaded.utilization > 1.6);
    }

    #[test]
    fn only_coredns_pods_become_endpoints() {
        let mut dns = CoreDns::new(Some(WorkloadId(1)));
        dns.update_endpoint(WorkloadId(0), PodId(7), true);
        dns.update_endpoint(WorkloadId(1), PodId(8), true);
        dns.update_endpoint(WorkloadId(1), PodId(9), true);
        dns.update_endpoint(WorkloadId(1), PodId(8), false);
        assert_eq!(dns.endpoints(), [PodId(9)]);
    }
}
