//! The DNS queries of all pods. Individual queries are not simulated. Their total rate is evaluated once per metrics
//! time window.
//!
//! ```text
//! ready pods -> lookups -> queries (search path, A and AAAA) -> CoreDNS endpoints -> (VPC resolver)
//!     no response: retried after the client's timeout, which adds load
//! ```
//!
//! In EKS Auto Mode, each node runs its own CoreDNS, and every node is assumed to get the same load.

use super::start_of_metrics_window;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::faults::effects::add_fault_to_link;
use crate::engine::faults::state::{ActiveFault, Faults};
use crate::engine::metrics::coredns::LookupRates;
use crate::engine::network::coredns::{CoreDns, DnsSettings, OfferedLoad, QueryOutcome, Replica, serve_repeated};
use crate::engine::network::node_network::NodeNetwork;
use crate::engine::network::pod_link_quality::PodLink;
use crate::engine::traffic::simulations::TrafficSimulations;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::ids::NodeId;
use crate::model::Model;
use crate::parameters::CorednsParameters;
use crate::quantity::counted;
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::{SimDuration, SimTime};
use std::borrow::Cow;

/// Converts name lookups per second to the queries per second that reach CoreDNS and the VPC resolver.
pub fn offered(lookups: f64, parameters: &CorednsParameters) -> OfferedLoad {
    let lookups = lookups * (1.0 - parameters.node_cache_hits);
    let external = lookups * parameters.external_share;
    let families = if parameters.both_families { 2.0 } else { 1.0 };
    let search_path_queries = external * parameters.search_queries as f64;
    let forwarded = external * parameters.upstream_queries as f64 * (1.0 - parameters.cache_hits);
    OfferedLoad { queries: (lookups + search_path_queries) * families, upstream: forwarded * families }
}

/// Splits a rate of name lookups into those that CoreDNS answers and those that it forwards.
fn split_lookups(lookups: f64, parameters: &CorednsParameters) -> LookupRates {
    let forwarded = lookups * parameters.external_share * (1.0 - parameters.cache_hits);
    LookupRates { answered_here: lookups - forwarded, handed_on: forwarded }
}

/// Returns the capacity of a replica and of the VPC resolver.
pub fn dns_settings(parameters: &CorednsParameters) -> DnsSettings {
    DnsSettings { capacity: parameters.core_rate * parameters.cores, packets: parameters.resolver_packets as f64 }
}

/// A read-only view for computing the load, delay and loss of DNS queries.
pub(crate) struct ClusterDns<'a> {
    model: &'a Model,
    cluster: &'a ClusterState,
    faults: &'a Faults,
    coredns: &'a CoreDns,
    nodes: NodeNetwork<'a>,
}

impl World {
    #[inline]
    pub(crate) fn cluster_dns(&self) -> ClusterDns<'_> {
        ClusterDns {
            model: &self.model,
            cluster: &self.cluster,
            faults: &self.faults,
            coredns: &self.network.coredns,
            nodes: self.node_network(),
        }
    }

    /// Updates the service graph's record of which DNS lookups fail, after a DNS fault has begun or ended.
    pub(crate) fn on_dns_fault_changed(&mut self, now: SimTime) {
        /// Cluster DNS is assumed to be down if no more than this fraction of lookups succeed, after retries.
        const DOWN_SUCCESS_RATE_MAX: f64 = 0.5;
        let loss = self.cluster_dns().apply_faults_to_link(PodLink::default()).loss;
        let timed_out: f64 = (0..self.model.parameters.coredns.client_attempts as u32).map(|_| loss).product();
        let success_rate = (1.0 - timed_out) * (1.0 - self.faults.error_rate(Target::ClusterDns));
        let is_upstream_failing = self.faults.find(Target::UpstreamDns, Effect::Stop).is_some();
        let (collector, workloads) = self.metrics.service_graph_and_workloads(&self.cluster, &self.zones);
        collector.set_dns_failing(now, success_rate <= DOWN_SUCCESS_RATE_MAX, is_upstream_failing, workloads);
    }

    /// Updates the DNS metrics, and adds a timeline event if query loss has begun or ended. Runs once per metrics time
    /// window.
    pub(crate) fn sample_dns_metrics(&mut self, now: SimTime) {
        let Some(clients) = self.cluster_dns().client_count() else { return };
        let now = start_of_metrics_window(&self.model, now);
        if clients == 0 {
            return; // no serving pod sends queries
        }
        let lookups = f64::from(clients) * self.model.parameters.coredns.names_per_second;
        let (replicas, outcome) = self.cluster_dns().evaluate_load(&self.traffic, lookups);
        let lookup_rates = split_lookups(lookups, &self.cluster_dns().effective_parameters());
        let delay = self.cluster_dns().delay_and_loss().delay;
        let error_rate = self.cluster_dns().error_rate(&self.traffic);
        // A fault that drops queries also multiplies them, because clients retry.
        let is_overloaded = (outcome.dropped > 0.0 || outcome.utilization > 1.0)
            && self.faults.find(Target::UpstreamDns, Effect::Stop).is_none()
            && self.cluster_dns().fault_dropping_queries().is_none();
        if self.metrics.coredns.detect_lasting_overload(now, is_overloaded) {
            let limit = match outcome.dropped > 0.0 {
                true => "exceeds the VPC resolver's packet limit per network interface",
                false => "gets more queries than its replicas can answer",
            };
            let text = || format!("DNS lookups fail, because CoreDNS {limit}");
            self.metrics.timeline.record(now, Weight::Step, None, EventKind::DnsOverloaded, (), text);
        }
        let Some(is_losing) = self.metrics.coredns.sample(now, lookup_rates, outcome, delay, error_rate) else {
            return;
        };
        let loss = self.cluster_dns().diagnose_loss(&replicas, outcome);
        let text = || if is_losing { loss.describe() } else { "CoreDNS resolves all queries again".to_owned() };
        self.metrics.timeline.record(now, Weight::Turn, loss.cause(), EventKind::DnsLoses, u64::from(is_losing), text);
    }
}

/// The possible reasons for lost queries. Each `Option` holds the timeline event of a fault, if that fault is active.
struct LossDiagnosis {
    endpoints: usize,
    running: usize,
    upstream_fault: Option<Cause>,
    network_fault: Option<Cause>,
    acl: Option<Cause>,
    last_deployment_event: Cause,
    exceeds_resolver_limit: bool,
}

impl LossDiagnosis {
    fn cause(&self) -> Cause {
        self.upstream_fault.or(self.network_fault).or(self.acl).unwrap_or(self.last_deployment_event)
    }

    fn describe(&self) -> String {
        let LossDiagnosis { endpoints, running, .. } = *self;
        if endpoints == 0 {
            "DNS queries fail: CoreDNS has no endpoints".to_owned()
        } else if self.network_fault.is_some() {
            "DNS lookups time out".to_owned()
        } else if running < endpoints {
            let state = if self.acl.is_some() { "reachable" } else { "running" };
            format!("DNS queries are lost: only {running} of {endpoints} CoreDNS endpoints are {state}")
        } else if self.upstream_fault.is_some() {
            "DNS queries for names outside the cluster fail".to_owned()
        } else if self.exceeds_resolver_limit {
            "DNS queries are lost: CoreDNS exceeds the VPC resolver's packet limit per network interface".to_owned()
        } else {
            format!("DNS queries are lost: CoreDNS is overloaded with {}", counted(running, "replica"))
        }
    }
}

impl<'a> ClusterDns<'a> {
    fn diagnose_loss(&self, replicas: &[Replica], outcome: QueryOutcome) -> LossDiagnosis {
        LossDiagnosis {
            endpoints: replicas.len(),
            running: replicas.iter().filter(|replica| replica.answers).count(),
            upstream_fault: self.faults.find(Target::UpstreamDns, Effect::Stop).map(|fault| fault.cause),
            network_fault: self.fault_dropping_queries().map(|fault| fault.cause),
            acl: replicas.iter().find_map(|replica| self.nodes.acl_of(replica.node)).map(|acl| acl.cause),
            last_deployment_event: self.last_deployment_event(),
            exceeds_resolver_limit: outcome.dropped > 0.0,
        }
    }

    fn last_deployment_event(&self) -> Cause {
        self.cluster.deployments[self.coredns.deployment()?.index()].story
    }

    /// Returns the CoreDNS parameters, adjusted for active faults. If the upstream resolver is down, all forwarded
    /// packets are dropped. The cache hit rate is then also zero, because the cached external names soon expire.
    fn effective_parameters(&self) -> Cow<'a, CorednsParameters> {
        let configured = &self.model.parameters.coredns;
        match self.faults.find(Target::UpstreamDns, Effect::Stop) {
            Some(_) => Cow::Owned(CorednsParameters { resolver_packets: 0, cache_hits: 0.0, ..configured.clone() }),
            None => Cow::Borrowed(configured),
        }
    }

    /// Returns the endpoints of the CoreDNS Deployment. A cluster without that Deployment (EKS Auto Mode) has one
    /// CoreDNS on each node instead. A per-node CoreDNS always counts as running: it fails only together with its node,
    /// and then no client is left to notice.
    fn replicas(&self) -> Vec<Replica> {
        if self.coredns.deployment().is_none() {
            let nodes = self.cluster.nodes.iter().filter(|node| node.has_network()).count().max(1) as u32;
            return (0..nodes).map(|node| Replica { node: NodeId(node), answers: true }).collect();
        }
        let replicas = self.coredns.endpoints().iter().filter_map(|pod| {
            let state = &self.cluster.pods[pod.index()];
            let node = state.node?;
            Some(Replica { node, answers: state.endpoint_status().answers && self.nodes.acl_of(node).is_none() })
        });
        replicas.collect()
    }

    /// Returns the number of serving pods, excluding CoreDNS pods. Returns `None` if the cluster has no DNS server.
    fn client_count(&self) -> Option<u32> {
        let coredns_pods = match self.coredns.deployment() {
            Some(coredns) => self.cluster.deployments[coredns.index()].serving,
            None if Spec::of(self.model).has_node_local_dns() => 0,
            None => return None,
        };
        Some(self.cluster.deployments.iter().map(|deployment| deployment.serving).sum::<u32>() - coredns_pods)
    }

    /// Returns the CoreDNS endpoints, and their utilization and query loss under `lookups` lookups per second.
    fn evaluate_load(&self, traffic: &TrafficSimulations, lookups: f64) -> (Vec<Replica>, QueryOutcome) {
        let parameters = &self.effective_parameters();
        let replicas = self.replicas();
        let attempts = parameters.client_attempts as u32;
        let mut initial_load = offered(lookups, parameters);
        initial_load.queries += traffic
            .stated
            .as_ref()
            .map_or(0.0, |traffic| traffic.dns_load.queries_per_second(&self.model.parameters.coredns));
        let outcome = serve_repeated(initial_load, &replicas, &dns_settings(parameters), attempts);
        (replicas, outcome.with_network_loss(self.delay_and_loss().loss))
    }

    /// Returns the delay and packet loss that faults add to a DNS query, averaged over the running replicas. A response
    /// that arrives after the client's timeout counts as lost.
    pub(crate) fn delay_and_loss(&self) -> PodLink {
        if !self.faults.can_affect_pods() && self.faults.with_target(Target::ClusterDns).next().is_none() {
            return PodLink::default();
        }
        let replicas =
            self.coredns.endpoints().iter().filter(|pod| self.cluster.pods[pod.index()].endpoint_status().answers);
        let links: Vec<PodLink> =
            replicas.map(|pod| self.apply_faults_to_link(self.faults.pod_link(self.cluster, *pod))).collect();
        if links.is_empty() {
            return self.apply_faults_to_link(PodLink::default());
        }
        PodLink {
            delay: links.iter().map(|link| link.delay).sum::<SimDuration>() / links.len() as u64,
            loss: links.iter().map(|link| link.loss).sum::<f64>() / links.len() as f64,
        }
    }

    fn apply_faults_to_link(&self, link: PodLink) -> PodLink {
        let link = self.faults.with_target(Target::ClusterDns).fold(link, add_fault_to_link);
        if link.delay > self.model.parameters.coredns.client_timeout {
            PodLink::default().with_added_loss(1.0)
        } else {
            link
        }
    }

    /// Returns the fraction of lookups that get an error response.
    pub(crate) fn error_rate(&self, traffic: &TrafficSimulations) -> f64 {
        let expired = traffic.stated.as_ref().map_or(0.0, |traffic| traffic.dns_load.expired_fraction);
        1.0 - (1.0 - expired) * (1.0 - self.faults.error_rate(Target::ClusterDns))
    }

    /// Returns the network fault that drops DNS queries, if any.
    fn fault_dropping_queries(&self) -> Option<&'a ActiveFault> {
        let listed = self.coredns.endpoints();
        let on_replicas = listed.iter().flat_map(|pod| self.faults.affecting_pod(self.cluster, *pod));
        let mut faults = self.faults.with_target(Target::ClusterDns).chain(on_replicas);
        let network_fault = faults
            .find(|fault| matches!(fault.effect, Effect::Delay(_) | Effect::PacketLoss(_) | Effect::Partition))?;
        let has_loss = self.delay_and_loss().loss > 0.0
            || listed.iter().any(|pod| self.faults.pod_link(self.cluster, *pod).drops_all_packets());
        has_loss.then_some(network_fault)
    }

    /// Returns the current CoreDNS utilization and query loss.
    pub(crate) fn current_query_outcome(&self, traffic: &TrafficSimulations) -> QueryOutcome {
        let Some(clients) = self.client_count() else {
            return QueryOutcome::default().with_network_loss(self.delay_and_loss().loss);
        };
        let lookups = f64::from(clients) * self.model.parameters.coredns.names_per_second;
        self.evaluate_load(traffic, lookups.max(1.0)).1
    }

    /// Checks whether a pod is unable to resolve names outside the cluster. If so, returns an explanation and the
    /// timeline event that caused the failure. Partial query loss does not count, because the pod's retries overcome
    /// it.
    pub(crate) fn external_lookup_failure(
        &self,
        traffic: &TrafficSimulations,
        uses_cluster_dns: bool,
    ) -> Option<(&'static str, Cause)> {
        /// If at least this fraction of lookups fail, retries are assumed not to help.
        const TOTAL_FAILURE_THRESHOLD: f64 = 0.99;
        if let Some(fault) = self.faults.find(Target::UpstreamDns, Effect::Stop) {
            return Some(("DNS queries for names outside the cluster fail", fault.cause));
        }
        if !uses_cluster_dns
            || self.current_query_outcome(traffic).lost_upstream().max(self.faults.error_rate(Target::ClusterDns))
                < TOTAL_FAILURE_THRESHOLD
        {
            return None;
        }
        Some(match self.faults.with_target(Target::ClusterDns).next().or_else(|| self.fault_dropping_queries()) {
            Some(fault) => ("its dnsPolicy is ClusterFirst, and cluster DNS fails", fault.cause),
            None => ("its dnsPolicy is ClusterFirst, and no CoreDNS pod answers", self.last_deployment_event()),
        })
    }
}
