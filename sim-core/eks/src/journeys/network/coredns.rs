//! The queries of all pods to CoreDNS, a window at a time: none of them is an event.
//!
//! ```text
//! ready pods -> names -> queries (search path, both families) -> replicas that are listed -> (the VPC's resolver)
//!     no answer: asked again after the client's time-out, which is load as well
//! ```

use crate::ids::PodId;
use crate::parameters::CorednsParameters;
use crate::plan::Disturbance;
use crate::probes::coredns::Names;
use crate::record::Weight;
use crate::stations::services::coredns::{DnsSettings, Offered, Replica, Served, serve_repeated};
use crate::stations::services::pod::Containers;
use crate::world::World;
use sim_kernel::SimTime;

/// What `names` of a second come to as queries.
pub fn offered(names: f64, parameters: &CorednsParameters) -> Offered {
    let external = names * parameters.external_share;
    let families = if parameters.both_families { 2.0 } else { 1.0 };
    let searched = external * parameters.search_queries as f64;
    let handed_on = external * parameters.upstream_queries as f64 * (1.0 - parameters.cache_hits);
    Offered { queries: (names + searched) * families, upstream: handed_on * families }
}

/// Who can answer the names of a second.
fn names_by_answer(names: f64, parameters: &CorednsParameters) -> Names {
    let handed_on = names * parameters.external_share * (1.0 - parameters.cache_hits);
    Names { answered_here: names - handed_on, handed_on }
}

/// What a replica and the VPC's resolver can do.
pub fn dns_settings(parameters: &CorednsParameters) -> DnsSettings {
    DnsSettings { capacity: parameters.core_rate * parameters.cores, packets: parameters.resolver_packets as f64 }
}

impl World {
    /// The replicas of CoreDNS that are listed when the run begins.
    pub(crate) fn dns_begins(&mut self) {
        let Some(deployment) = self.network.coredns.deployment() else { return };
        for (pod, state) in (0..).map(PodId).zip(self.cluster.pods.iter()) {
            if state.deployment == deployment && state.is_listed() {
                self.network.coredns.lists(deployment, pod, true);
            }
        }
    }

    /// The parameters of CoreDNS. Without its upstream every packet to the resolver is lost, and its cache soon holds no outside name.
    fn coredns_now(&self) -> CorednsParameters {
        let usual = self.plan.parameters.coredns.clone();
        match self.faults.lasting(&[Disturbance::UpstreamDnsLoss]) {
            Some(_) => CorednsParameters { resolver_packets: 0, cache_hits: 0.0, ..usual },
            None => usual,
        }
    }

    /// The replicas that are listed, and what they make of so many names a second.
    fn dns_serves(&self, names: f64) -> (Vec<Replica>, Served) {
        let parameters = &self.coredns_now();
        let replicas = self.network.coredns.listed().iter().filter_map(|pod| {
            let state = &self.cluster.pods[pod.index()];
            let answers = matches!(state.containers(), Containers::Running | Containers::Stopping);
            Some(Replica { node: state.node?, answers })
        });
        let replicas: Vec<Replica> = replicas.collect();
        let (first, attempts) = (offered(names, parameters), parameters.client_attempts as u32);
        let served = serve_repeated(first, &replicas, &dns_settings(parameters), attempts);
        (replicas, served)
    }

    /// The share of the queries for the cluster's own names that get no answer now.
    pub(crate) fn dns_loss(&self) -> f64 {
        let Some(coredns) = self.network.coredns.deployment() else { return 0.0 };
        let all: u32 = self.cluster.deployments.iter().map(|of| of.serving).sum();
        let askers = all - self.cluster.deployments[coredns.index()].serving;
        let names = f64::from(askers) * self.plan.parameters.coredns.names_per_second;
        self.dns_serves(names.max(1.0)).1.lost_by_replicas
    }

    /// Once in a window: what CoreDNS made of the queries since the last look.
    pub(crate) fn look_at_dns(&mut self, now: SimTime) {
        let Some(coredns) = self.network.coredns.deployment() else { return };
        let window = self.plan.window().as_nanos(); // its grid: when its first event is depends on what is elided
        let now = SimTime::from_nanos(now.as_nanos() / window * window);
        let parameters = &self.coredns_now();
        let all: u32 = self.cluster.deployments.iter().map(|of| of.serving).sum();
        let askers = all - self.cluster.deployments[coredns.index()].serving;
        if askers == 0 {
            return; // nobody is served who would tell
        }
        let names = f64::from(askers) * parameters.names_per_second;
        let (replicas, served) = self.dns_serves(names);
        let names = names_by_answer(names, parameters);
        let Some(loses) = self.probes.coredns.look(now, names, served) else { return };
        let living = replicas.iter().filter(|replica| replica.answers).count();
        let upstream = self.faults.lasting(&[Disturbance::UpstreamDnsLoss]).map(|fault| fault.cause);
        let cause = upstream.unwrap_or(self.cluster.deployments[coredns.index()].story);
        self.probes.timeline.note(now, Weight::Turn, cause, "dns/loses", u64::from(loses), || match loses {
            true if replicas.is_empty() => "DNS queries are lost: no replica of CoreDNS is listed".to_owned(),
            true if living < replicas.len() => {
                format!("DNS queries are lost: {living} of {} replicas of CoreDNS that are listed live", replicas.len())
            }
            true if upstream.is_some() => "DNS queries for names outside the cluster are lost".to_owned(),
            true if served.dropped > 0.0 => {
                "DNS queries are lost: the VPC's resolver drops packets of CoreDNS, beyond its limit for a network interface"
                    .to_owned()
            }
            true => format!("DNS queries are lost: {living} replicas of CoreDNS cannot answer all that is asked"),
            false => "CoreDNS answers every query again".to_owned(),
        });
    }
}
