//! The service graph: which services are public, what each service needs in order to work, and its downtime limit.
//!
//! The graph has two levels. A *member* is a workload or a dependency. Members fail on their own, and call each other.
//! A *service* is what users reach. It has one or more members, and works while any of them does. A public service also
//! needs one of its entry points, and by default cluster DNS. Callers inside the cluster use no entry point, and need DNS
//! only if they open a connection for each request, or set `needs_dns`.
//!
//! The graph judges a service only while that has no requests. Otherwise it supplies the reasons why they fail.
//!
//! Members are numbered like workloads, and the dependencies follow. `links` builds the edges, and `failures` finds the
//! services that are down when some members are.
//!
//! # The exact reasons for being down
//!
//! - no serving pod: a workload that is scaled to zero is not down, except for CoreDNS during a run.
//! - no quorum: fewer voters serve than the software needs.
//! - too few copies: some shard has fewer serving copies than a write needs.
//! - no primary: a failover is in progress or is not triggered, no member holds the lock, or nothing replaces the lost
//!   primary. Each replication draws which pod is the first primary.
//! - lookups fail: the service is CoreDNS, and `dns.error` or `dns.slow` makes at least half of the lookups fail, after
//!   retries. The threshold is an assumption.
//! - cannot resolve names: on Auto Mode, such a fault hits the DNS server of each node, and the service needs DNS as
//!   below. Or `dns.upstream_loss` is active, and the service calls a dependency with `connections = "per-request"`.
//! - a call fails: the callee of a declared or measured call is down. Without requests, every one is taken to make the call.
//! - no healthy target: requests fail because the load balancer uses none of the serving pods yet. Callers in the
//!   cluster already do.
//! - overloaded: requests fail in the queues of the service's pods or load balancer. This needs stated or measured
//!   traffic.
//! - requests fail: requests fail for any other reason, such as packet loss, injected errors, or a call that outlasts
//!   the client's timeout.
//! - no entry point: the service is public, and every path to it leads through an ingress controller or gateway that is
//!   down.
//! - no DNS: CoreDNS is down, and the service has `needs_dns`, or declares a call with `connections = "per-request"`.
//!
//! In a graceful node shutdown, a pod stays an endpoint until it exits. For the first four reasons it stops counting
//! when it closes its port, which is assumed to follow its preStop hook. If it gets requests, `on_sigterm` and its
//! proxy decide that time. CoreDNS is assumed to answer until it exits.
//!
//! A service is public if a load balancer, Ingress or route leads to it, including an internal load balancer. That
//! covers TargetGroupBindings, the Gateway API, Istio and the custom routes of other proxies. A Service that is not
//! only for metrics is assumed to be public if it has `externalIPs`, if its manifest fixes a `nodePort`, or if it has a
//! NodePort and the cluster has no other entry point. Callers in the cluster need no entry point.
//!
//! What counts as one service, and as serving:
//!
//! - A Service that selects several workloads: it is one service, and is down only if none of their pods is serving. A
//!   workload with its own Service also counts separately.
//! - Any other Deployment or StatefulSet: it is one service, with or without a Service object. Jobs are not services.
//! - A pod that hangs, or is on a failed node or in a partitioned zone: it stops serving when the fault starts, before
//!   Kubernetes detects it.
//! - A scale-up or rolling update: it is not down or degraded, unless no pod remains, as with `Recreate`.
//! - No pod has started by the first fault, or by the end of the run: it is down, and marked as *not running even
//!   before the fault*.

mod failures;
mod links;

pub use failures::{MemberState, ServiceFailure};

use super::Spec;
use crate::model::Model;
use crate::objects::{DowntimeLimit, ServiceLimit, ServiceLimits};
use sim_kernel::SimDuration;
use std::borrow::Cow;
use std::collections::VecDeque;

/// The services of a model, and what each of them needs. A service is identified by its index in
/// [`ServiceGraph::services`].
#[derive(Clone, Debug, Default)]
pub struct ServiceGraph {
    services: Vec<GraphService>,
    /// The services of each workload or dependency. Services with `is_judged` come first. Within each group, services
    /// with fewer members come first.
    services_by_member: Vec<Vec<usize>>,
    needs: Vec<RequiredCall>,
    /// For each member, the indices of the entries of `needs` that the member can satisfy.
    needs_by_callee: Vec<Vec<usize>>,
    /// For each member, the workloads that may fail while the member is down. Their call to the member is either
    /// guessed or one of several alternatives.
    possible_callers: Vec<Vec<usize>>,
    /// The CoreDNS workload; `None` if DNS runs on each node.
    dns: Option<usize>,
    /// The workloads that make a DNS lookup for each required call. The `bool` is true if the DNS name is outside the
    /// cluster.
    dns_clients: Vec<(usize, bool)>,
    /// For each member, whether its requests fail while cluster DNS is down.
    needs_dns: Vec<bool>,
}

/// A service or a dependency.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct GraphService {
    /// The service as `namespace/name`. A dependency has only its name.
    pub name: String,
    /// The `NAME` in the metric `service.NAME.downtime`.
    pub metric_name: String,
    /// The indices of the members, in ascending order. Unless the service is a dependency, they are workload indices.
    pub members: Vec<usize>,
    /// Whether this is a database or another service outside the cluster.
    pub is_dependency: bool,
    /// Whether the service has a limit and counts in the totals. This is false for a workload that is only a part of a
    /// service, unless the service limits name that workload. See [`crate::objects::MonitoredService::is_service`].
    pub is_judged: bool,
    /// Whether a load balancer, Ingress or route leads to the service, or the service limits mark it as public.
    pub is_public: bool,
    /// The proxy workloads through which external requests arrive. One working proxy is enough. The list is empty if
    /// some requests arrive without a proxy.
    pub proxies: Vec<usize>,
    /// The accepted downtime; `None` if there is no limit, or if the scenario has no service limits.
    pub limit: Option<SimDuration>,
    /// Whether `limit` is a default rather than a value that the user set.
    pub has_default_limit: bool,
    /// The limit that the user set on time lost.
    pub lost_limit: Option<DowntimeLimit>,
}

/// A required call. The caller works while any of the callees does.
#[derive(Clone, Debug)]
struct RequiredCall {
    caller: usize,
    callees: Vec<usize>,
}

impl ServiceGraph {
    /// Builds the graph of a model. The graph is expensive to build, so reuse it.
    pub fn of(model: &Model) -> ServiceGraph {
        let member_count = model.workload_count() + model.objects.dependencies.len();
        let names = links::MemberNames::of(model);
        let mut graph = ServiceGraph {
            services: list_services(model),
            services_by_member: vec![Vec::new(); member_count],
            needs: Vec::new(),
            needs_by_callee: vec![Vec::new(); member_count],
            possible_callers: vec![Vec::new(); member_count],
            dns: names.workload("kube-system/coredns").filter(|_| !Spec::of(model).has_node_local_dns()),
            dns_clients: Vec::new(),
            needs_dns: vec![false; member_count],
        };
        graph.merge_parts_of_stores(Spec::of(model));
        graph.index_services_by_member();
        graph.add_entry_points(model, &names);
        graph.add_calls(model, &names, false);
        graph.exempt_optional_services(Spec::of(model));
        if let Some(limits) = &model.objects.service_limits {
            graph.services.iter_mut().for_each(|service| service.apply_limits(limits, Spec::of(model)));
        }
        graph.mark_needs_for_dns(model);
        graph
    }

    /// Returns the graph in which guessed calls count like declared ones, or `None` if no call is guessed.
    pub(crate) fn with_guessed_calls(&self, model: &Model) -> Option<ServiceGraph> {
        model.objects.service_map.calls.iter().find(|call| call.is_guessed)?;
        let mut graph = ServiceGraph { needs: Vec::new(), dns_clients: Vec::new(), ..self.clone() };
        graph.needs_by_callee.iter_mut().chain(&mut graph.possible_callers).for_each(Vec::clear);
        graph.add_calls(model, &links::MemberNames::of(model), true);
        Some(graph)
    }

    /// Returns the graph with the limits of a run in which the dependencies with these indices fail over.
    pub(crate) fn with_failovers_of(&self, model: &Model, dependencies: &[usize]) -> Cow<'_, ServiceGraph> {
        let mut graph = Cow::Borrowed(self);
        for &index in dependencies {
            let Some(limit) = ServiceLimits::default_in_failover(model.objects.dependencies[index].kind) else {
                continue;
            };
            let dependency = self.services_of(model.workload_count() + index)[0];
            for service in self.dependents(dependency).into_iter().chain([dependency]) {
                let service = &mut graph.to_mut().services[service];
                if service.has_default_limit {
                    service.limit = service.limit.map(|usual| usual.max(limit));
                }
            }
        }
        graph
    }

    /// Returns the services of [`Model::monitored_services`], followed by the dependencies.
    pub fn services(&self) -> &[GraphService] {
        &self.services
    }

    /// Returns the index of the service with this [`GraphService::name`].
    pub fn find(&self, name: &str) -> Option<usize> {
        self.services.iter().position(|service| service.name == name)
    }

    /// Returns the CoreDNS workload, or `None` if DNS runs on each node.
    pub fn cluster_dns(&self) -> Option<usize> {
        self.dns
    }

    /// Returns the workloads that make a DNS lookup for each required call. The `bool` is true if the DNS name is
    /// outside the cluster. A workload can occur more than once.
    pub(crate) fn dns_clients(&self) -> &[(usize, bool)] {
        &self.dns_clients
    }

    /// Returns whether the requests of a member fail while cluster DNS is down, whichever calls they make.
    pub fn needs_dns(&self, member: usize) -> bool {
        self.needs_dns[member]
    }

    /// Returns whether anything needs cluster DNS.
    pub(crate) fn has_dns_clients(&self) -> bool {
        self.needs_dns.contains(&true) || !self.dns_clients.is_empty()
    }

    /// Returns the number of members: all workloads and dependencies.
    pub fn member_count(&self) -> usize {
        self.services_by_member.len()
    }

    /// Returns the services that a member belongs to. Services with `is_judged` come first, starting with the one that
    /// has the fewest members.
    pub fn services_of(&self, member: usize) -> &[usize] {
        &self.services_by_member[member]
    }

    /// Returns the other services that fail while `service` is down. Only services with `is_judged` are listed.
    pub fn dependents(&self, service: usize) -> Vec<usize> {
        let mut states = vec![MemberState::Works; self.member_count()];
        self.services[service].members.iter().for_each(|member| states[*member] = MemberState::Down);
        let failures = self.failures(&states);
        let is_dependent = |other: &usize| {
            self.services[*other].is_judged && matches!(failures[*other], Some(ServiceFailure::Needs { .. }))
        };
        (0..self.services.len()).filter(is_dependent).collect()
    }

    /// Returns the services that probably fail while `service` is down, nearest callers first. Every call chain from
    /// such a service to `service` includes a call that is guessed or is one of several alternatives. Only services
    /// with `is_judged` are listed.
    pub fn probably_affected(&self, service: usize) -> Vec<usize> {
        let mut is_reached = vec![false; self.member_count()];
        let mut queue: VecDeque<usize> = self.services[service].members.iter().copied().collect();
        queue.iter().for_each(|member| is_reached[*member] = true);
        let mut is_listed = vec![false; self.services.len()];
        self.dependents(service).into_iter().chain([service]).for_each(|certain| is_listed[certain] = true);
        let mut affected = Vec::new();
        while let Some(member) = queue.pop_front() {
            let needing = self.needs_by_callee[member].iter().map(|need| self.needs[*need].caller);
            for caller in needing.chain(self.possible_callers[member].iter().copied()) {
                if std::mem::replace(&mut is_reached[caller], true) {
                    continue;
                }
                queue.push_back(caller);
                let judged = self.services_of(caller).first().filter(|index| self.services[**index].is_judged);
                affected.extend(judged.filter(|index| !std::mem::replace(&mut is_listed[**index], true)).copied());
            }
        }
        affected
    }

    /// Returns the calls, as pairs of services, that are not certain on a shortest chain from `caller` to `callee`.
    pub fn uncertain_calls(&self, caller: usize, callee: usize) -> Vec<[usize; 2]> {
        let mut is_reached = vec![false; self.member_count()];
        let mut queue: VecDeque<(usize, Vec<[usize; 2]>)> =
            self.services[callee].members.iter().map(|it| (*it, Vec::new())).collect();
        while let Some((member, calls)) = queue.pop_front() {
            if self.services[caller].members.contains(&member) {
                return calls;
            } else if std::mem::replace(&mut is_reached[member], true) {
                continue;
            }
            queue.extend(self.needs_by_callee[member].iter().map(|need| (self.needs[*need].caller, calls.clone())));
            for &possible in &self.possible_callers[member] {
                let call = self.services_of(possible).first().zip(self.services_of(member).first());
                queue.push_back((
                    possible,
                    call.map(|(from, to)| [*from, *to]).into_iter().chain(calls.clone()).collect(),
                ));
            }
        }
        Vec::new()
    }

    /// Returns whether a route or another workload sends requests to a workload, even if the call is only guessed.
    pub fn receives_requests(&self, workload: usize) -> bool {
        let callers = self.needs_by_callee[workload].iter().map(|need| &self.needs[*need].caller);
        callers.chain(&self.possible_callers[workload]).any(|caller| *caller != workload)
            || self.services_of(workload).iter().any(|service| self.services[*service].is_public)
    }

    /// Makes one service of the workloads that stand in for each other in a store. It is the largest of their services.
    fn merge_parts_of_stores(&mut self, spec: Spec<'_>) {
        for workload in spec.workloads().filter(|workload| workload.software().group.is_some()) {
            let Some(store) = workload.store().filter(|it| it.peers.len() > 1 && it.peers[0] == workload.index) else {
                continue;
            };
            let is_part = |service: &&mut GraphService| {
                service.is_judged && service.members.iter().all(|member| store.peers.contains(member))
            };
            let mut parts: Vec<&mut GraphService> = self.services.iter_mut().filter(is_part).collect();
            parts.iter_mut().for_each(|part| part.is_judged = false);
            if let Some(largest) = parts.into_iter().rev().max_by_key(|part| part.members.len()) {
                (largest.is_judged, largest.members) = (true, store.peers);
            }
        }
    }

    /// Stops judging a service that its installation works without, unless it is public or a call needs it.
    fn exempt_optional_services(&mut self, spec: Spec<'_>) {
        let is_optional =
            |member: &usize| spec.workload(*member).software().is_optional && self.needs_by_callee[*member].is_empty();
        for service in self.services.iter_mut().filter(|service| !service.is_dependency && !service.is_public) {
            service.is_judged &= !service.members.iter().all(is_optional);
        }
    }

    fn index_services_by_member(&mut self) {
        for (index, service) in self.services.iter().enumerate() {
            let rank = |index: usize| (!self.services[index].is_judged, self.services[index].members.len());
            for &member in &service.members {
                let listed = &mut self.services_by_member[member];
                listed.insert(listed.partition_point(|other| rank(*other) <= rank(index)), index);
            }
        }
    }
}

fn list_services(model: &Model) -> Vec<GraphService> {
    let monitored = model.monitored_services().into_iter().map(|service| GraphService {
        name: service.name,
        metric_name: service.metric_name,
        members: service.workloads,
        is_judged: service.is_service,
        ..GraphService::default()
    });
    let dependencies = model.objects.dependencies.iter().zip(model.workload_count()..);
    let dependencies = dependencies.map(|(dependency, member)| GraphService {
        name: dependency.name.clone(),
        metric_name: dependency.name.clone(),
        members: vec![member],
        is_dependency: true,
        is_judged: true,
        ..GraphService::default()
    });
    monitored.chain(dependencies).collect()
}

impl GraphService {
    /// Returns the namespace, or `None` for a dependency.
    pub fn namespace<'m>(&self, spec: Spec<'m>) -> Option<&'m str> {
        self.members.first().filter(|_| !self.is_dependency).map(|member| spec.workload(*member).namespace())
    }

    fn apply_limits(&mut self, limits: &ServiceLimits, spec: Spec<'_>) {
        let own = limits.services.get(&self.name);
        let of_namespace = self.namespace(spec).and_then(|namespace| limits.namespaces.get(namespace));
        let settings: [ServiceLimit; 2] = [own, of_namespace].map(|setting| setting.copied().unwrap_or_default());
        self.is_judged |= own.is_some();
        self.is_public = settings.iter().find_map(|setting| setting.public).unwrap_or(self.is_public);
        let (general, general_lost, default) = match self.is_public {
            true => (limits.public, limits.public_time_lost, ServiceLimits::DEFAULT_PUBLIC),
            false => (limits.other, limits.other_time_lost, ServiceLimits::DEFAULT_OTHER),
        };
        let chosen = settings.iter().find_map(|setting| setting.limit).or(general);
        self.has_default_limit = chosen.is_none();
        self.lost_limit =
            settings.iter().find_map(|setting| setting.time_lost).or(general_lost).filter(|_| self.is_judged);
        self.limit = chosen.unwrap_or(DowntimeLimit::AtMost(default)).duration().filter(|_| self.is_judged);
    }
}
