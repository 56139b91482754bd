//! Infers calls between workloads. If a workload's configuration contains the address of a Service, the workload is
//! assumed to call that Service.
//!
//! This module lists all possible calls. The scenario loader later follows the calls from the workload that receives
//! the external requests, and drops the calls that it does not reach.
//!
//! # How calls are guessed
//!
//! The search covers `env` with `$(VAR)` expanded, `command`, `args`, and ConfigMaps through `envFrom`, `valueFrom` or
//! a mounted volume. An address is a URL, a name such as `cart:7070` or `cart.shop.svc.cluster.local`, or a bare name
//! after a key that ends in `host`, `addr`, `endpoint`, `url` or the like.
//!
//! There is a warning if `envFrom` refers to a missing ConfigMap. ExternalName Services are followed. Secrets are not
//! read, and only hostnames appear in the output.
//!
//! 1. Each request makes one required call to each configured Service, in sequence.
//! 2. A workload with more than five HTTP backends is treated as a router, which sends each request to one backend at
//!    random. Services with a port named `grpc`, or a well-known database, cache or broker port, are not counted and
//!    are always called.
//! 3. A request reaches each workload at most once. A guess is skipped if the workload is already reached through fewer
//!    guesses, a listed call, or a guess whose name sorts first.
//! 4. A gRPC port or a `dns:///` address makes the call multiplexed. `dns:///` to a headless Service makes it round
//!    robin.

use super::super::addresses::Address;
use super::super::scenario_tables::BackendIndex;
use super::{
    BufferedDiagnostics, Diagnostics, Impact, NamespacedName, ServiceBackends, TABLES_PER_LIST_MAX, Table,
    TrafficImporter, Workload, WorkloadKey, qualified_name, reserve_unique_name,
};
use sim_kernel::{CompactSort, SortedSet};

/// The largest number of HTTP Services that a workload is assumed to call for every request. A workload with more is
/// assumed to be a router, which sends each request to only one of these Services.
const FAN_OUT_BACKENDS_MAX: usize = 5;

/// A Service that a workload calls, and the address that refers to it.
struct CalledService<'a> {
    service: &'a NamespacedName,
    address: &'a Address,
    is_grpc: bool,
}

impl CalledService<'_> {
    fn is_http(&self) -> bool {
        !self.is_grpc && !self.address.is_data_store
    }
}

/// Returns the inferred calls, sorted by caller and Service. No calls are inferred for ingress and gateway proxies,
/// because their routes already define where they send requests.
pub(super) fn inferred_call_tables(
    traffic: &TrafficImporter,
    service_backends: &ServiceBackends<'_>,
    (workloads, all): (&[(WorkloadKey, Workload)], &BackendIndex),
    proxies: &SortedSet<usize>,
    diagnostics: &mut Diagnostics,
) -> Vec<Table> {
    let callers = workloads.iter().enumerate().filter_map(|(index, (_, workload))| {
        let backend_workload = all.get(index).filter(|_| !proxies.contains(&index))?;
        Some((backend_workload.name.as_str(), called_services(index, workload, traffic, service_backends)))
    });
    let mut callers: Vec<(&str, Vec<CalledService<'_>>)> =
        callers.filter(|(_, backends)| !backends.is_empty()).collect();
    callers.compact_sort_by_key(|(name, _)| *name);
    // Inferred calls may fill only half of the `calls` list. The rest is reserved for calls that the user defines.
    let capacity = TABLES_PER_LIST_MAX / 2;
    let is_over_capacity = callers.iter().map(|(_, backends)| backends.len()).sum::<usize>() > capacity;
    let limit = if is_over_capacity { (capacity / callers.len()).max(1) } else { capacity };
    let (mut tables, mut taken) = (Vec::new(), SortedSet::new());
    for (from, backends) in callers {
        if let Some(first) = backends.get(limit) {
            diagnostics.add_unmodelled_with_impact(
                Impact::Warn,
                format!("inferred calls beyond the first {limit} of a workload"),
                first.address.line,
            );
        }
        let is_router = backends.iter().filter(|backend| backend.is_http()).count() > FAN_OUT_BACKENDS_MAX;
        let kept = backends.iter().take(limit);
        tables.extend(kept.map(|backend| call_table(from, backend, is_router && backend.is_http(), &mut taken)));
    }
    if let Some(first) = tables.first() {
        let mut remarks = BufferedDiagnostics::new("calls");
        let text = format!(
            "inferred from addresses in environment variables, ConfigMaps and arguments. Each request calls every \
             such Service once and fails if a call fails. With more than {FAN_OUT_BACKENDS_MAX} HTTP backends, it calls only \
             one of them"
        );
        remarks.note_assumption(first.line(), text);
        remarks.flush_to(diagnostics);
    }
    tables
}

/// Returns the Services whose addresses appear in a workload's configuration. A Service that selects the caller itself
/// is left out. So is a Service whose workloads are all behind Services that are already in the result.
fn called_services<'a>(
    index: usize,
    workload: &'a Workload,
    traffic: &TrafficImporter,
    service_backends: &ServiceBackends<'_>,
) -> Vec<CalledService<'a>> {
    let known = workload.pod.traffic_settings.backend_addresses.iter().filter_map(|address| {
        let service = address.service.as_ref().filter(|service| service_backends.contains_key(service))?;
        Some(CalledService {
            service,
            address,
            is_grpc: address.is_grpc_dns_target || traffic.services[service].is_grpc,
        })
    });
    let mut backends: Vec<CalledService<'a>> = known.collect();
    backends.compact_sort_by_key(|backend| (!backend.address.is_grpc_dns_target, backend.service));
    let mut called = SortedSet::new();
    backends.retain(|backend| {
        let selected: SortedSet<usize> =
            service_backends[backend.service].iter().map(|backend_workload| backend_workload.index).collect();
        let is_new = !selected.contains(&index) && !selected.is_subset(&called);
        called.extend(selected.into_iter().filter(|_| is_new));
        is_new
    });
    backends
}

fn call_table(
    from: &str,
    backend: &CalledService<'_>,
    is_alternative: bool,
    taken: &mut SortedSet<NamespacedName>,
) -> Table {
    let line = backend.address.line;
    let mut table = Table::new(line);
    table.set_text("name", line, reserve_unique_name(&format!("{from}-{}", backend.service.1), "", taken));
    table.set_text("from", line, from).set_text("to", line, qualified_name(backend.service));
    table.set_text("connections", line, if backend.is_grpc { "multiplexed" } else { "pooled" });
    if backend.address.is_grpc_dns_target && backend.address.is_headless {
        // The load balancing policy is set in the client's code, so the importer cannot see it. Assume round robin,
        // which is the usual reason to combine a `dns:///` target with a headless Service.
        table.set_text("balancing", line, "round-robin");
    }
    if is_alternative {
        table.set_text("one_of", line, "backends");
    }
    table.set_flag("guessed", line, true);
    table
}
