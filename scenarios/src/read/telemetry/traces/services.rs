//! Identifies the services in the traces. A service is either a group of processes that report spans, or a peer that
//! appears only as the target of calls.

use super::names::{Peer, TracedProcess};
use super::spans::Span;
use super::{Service, ServiceId, ServiceKind};
use sim_kernel::{SortedMap, SortedSet};

/// The services that spans refer to.
pub(super) struct ServiceRegistry {
    list: Vec<Service>,
    processes: Vec<TracedProcess>,
    peers: Vec<Peer>,
    service_by_process: Vec<ServiceId>,
    /// The services that report spans, keyed by lowercase service name.
    traced_by_name: SortedMap<String, Vec<ServiceId>>,
    untraced_by_peer: SortedMap<Peer, ServiceId>,
}

impl ServiceRegistry {
    pub fn new(spans: &[Span], reporters: Vec<TracedProcess>, peers: Vec<Peer>) -> ServiceRegistry {
        let mut is_proxy = vec![false; reporters.len()];
        let mut has_spans = is_proxy.clone();
        for span in spans {
            is_proxy[process_index(span)] |= span.proxy_role.is_some();
            has_spans[process_index(span)] = true;
        }
        let used = (0..reporters.len()).filter(|reporter| has_spans[*reporter]);
        let groups = group_processes_by_service(
            used.map(|reporter| (reporter, reporters[reporter].name_and_namespace(is_proxy[reporter]))).collect(),
        );
        let (mut list, mut reporter_services) = (Vec::new(), vec![0; reporters.len()]);
        let mut traced: SortedMap<String, Vec<ServiceId>> = SortedMap::new();
        for (id, ((name, namespace), members)) in groups.into_iter().enumerate() {
            members.iter().for_each(|member| reporter_services[*member] = id);
            traced.entry(name.to_ascii_lowercase()).or_default().push(id);
            list.push(new_traced_service(name, namespace, members.iter().map(|member| &reporters[*member])));
        }
        ServiceRegistry {
            list,
            processes: reporters,
            peers,
            service_by_process: reporter_services,
            traced_by_name: traced,
            untraced_by_peer: SortedMap::new(),
        }
    }

    /// Returns the service that reported a span.
    pub fn service_of_span(&self, span: &Span) -> ServiceId {
        self.service_by_process[process_index(span)]
    }

    /// Returns the sampling probability of a span. Falls back to the sampling rate of the process that reported the
    /// span.
    pub fn sampling_probability(&self, span: &Span) -> Option<f64> {
        let rate = self.processes[process_index(span)].sample_one_in.filter(|rate| *rate > 0);
        span.sampling_probability.or(rate.map(|rate| 1.0 / f64::from(rate)))
    }

    pub fn is_traced(&self, service: ServiceId) -> bool {
        self.list[service].kind == ServiceKind::Traced
    }

    /// Returns the service that a peer's name refers to, and adds a service if the name is new. As in cluster DNS, an
    /// unqualified name is looked up in the namespace of `caller`.
    pub fn resolve_peer(&mut self, peer: u32, caller: ServiceId) -> ServiceId {
        let mut peer = self.peers[peer as usize].clone();
        if peer.namespace.is_none() && !peer.name.contains('.') {
            peer.namespace.clone_from(&self.list[caller].namespace);
        }
        if let Some(traced) = self.find_traced_service(&peer) {
            return traced;
        }
        *self.untraced_by_peer.entry(peer).or_insert_with_key(|peer| {
            let Peer { name, namespace, kind, system } = peer.clone();
            self.list.push(Service {
                name,
                namespace,
                kind,
                database_or_messaging_system: system,
                workload_hints: Vec::new(),
                pod_count: 0,
            });
            self.list.len() - 1
        })
    }

    /// Finds the span-reporting service that has the same name as `peer`. The peer's name may have the form
    /// `NAME.NAMESPACE`. A database or queue never matches, because it often has the same name as the service that uses
    /// it.
    fn find_traced_service(&self, peer: &Peer) -> Option<ServiceId> {
        let named = |name: &str| self.traced_by_name.get(name).into_iter().flatten().copied();
        let namespace_of = |id: &ServiceId| self.list[*id].namespace.as_deref();
        let peer_namespace = peer.namespace.as_deref();
        let by_name =
            named(&peer.name).find(|id| peer_namespace.is_none() || [None, peer_namespace].contains(&namespace_of(id)));
        let by_suffix = || {
            let (name, namespace) = peer.name.split_once('.')?;
            named(name).find(|id| namespace_of(id) == Some(namespace))
        };
        by_name.or_else(by_suffix).filter(|_| peer.kind == ServiceKind::Untraced)
    }

    pub fn into_list(self) -> Vec<Service> {
        self.list
    }
}

fn process_index(span: &Span) -> usize {
    span.process.unwrap_or_default() as usize
}

type NameAndNamespace = (String, Option<String>);

/// Groups the processes that report spans by service name and namespace. If a process has no namespace and its service
/// name occurs in exactly one namespace, the process is assigned to that namespace.
fn group_processes_by_service(identities: Vec<(usize, NameAndNamespace)>) -> SortedMap<NameAndNamespace, Vec<usize>> {
    let mut namespaces: SortedMap<String, SortedSet<String>> = SortedMap::new();
    for (_, (name, namespace)) in &identities {
        namespaces.entry(name.clone()).or_default().extend(namespace.clone());
    }
    let mut groups: SortedMap<NameAndNamespace, Vec<usize>> = SortedMap::new();
    for (reporter, (name, namespace)) in identities {
        let known = &namespaces[&name];
        let namespace = namespace.or_else(|| known.first().filter(|_| known.len() == 1).cloned());
        groups.entry((name, namespace)).or_default().push(reporter);
    }
    groups
}

fn new_traced_service<'a>(
    name: String,
    namespace: Option<String>,
    reporters: impl Iterator<Item = &'a TracedProcess> + Clone,
) -> Service {
    let ranked = reporters.clone().flat_map(|reporter| reporter.workload_hints().into_iter().enumerate());
    let hints: SortedSet<(usize, &str)> = ranked.filter_map(|(rank, hint)| Some((rank, hint?))).collect();
    let mut seen = SortedSet::new();
    let workload_hints =
        hints.into_iter().filter(|(_, hint)| seen.insert(*hint)).map(|(_, hint)| hint.to_owned()).collect();
    let pods = reporters.filter_map(TracedProcess::pod_or_host_name).collect::<SortedSet<_>>().len();
    Service {
        name,
        namespace,
        kind: ServiceKind::Traced,
        database_or_messaging_system: None,
        workload_hints,
        pod_count: pods,
    }
}
