//! Writes the measured load on the Kubernetes API as open-loop clients, and the rest as `[measured_api]`.

use super::Findings;
use super::format::{format_as_millis, format_cores, format_memory, format_rate, format_seconds, name_list};
use super::inventory::Inventory;
use crate::read::telemetry::api::{ApiMeasurements, Harm, HarmWindow, MeasuredRequests, RequestKind, Scope, Verb};
use crate::tables::table_builder::Table;
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::traffic::Demand;
use sim_eks::preflight::REPLAYING_PROCESSES;
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// The most kinds of request that keep their resource and sender. The lighter ones are merged.
const KINDS_MAX: usize = 40;
/// The rate below which requests are left out, in requests per second (one per hour).
const RATE_MIN: f64 = 1.0 / 3600.0;
/// The length of a list of one node's pods or of one namespace, if nothing gives it. The value is an assumption.
const ASSUMED_SHORT_LIST_LENGTH: f64 = 30.0;
/// The watchers of a resource on each API server, if no scrape gives them. The value is an assumption.
const ASSUMED_WATCHERS: f64 = 2.0;
/// The resources whose number and size the simulated cluster gives.
const SIMULATED_RESOURCES: [&str; 3] = ["pods", "nodes", "leases"];
/// The number of listed objects that cost as much as one other request. It only orders the requests.
const OBJECTS_PER_REQUEST: f64 = 20.0;

pub(super) fn add_clients(api: &ApiMeasurements, inventory: &mut Inventory, findings: &mut Findings) {
    api.warnings.iter().for_each(|text| findings.warn(DiagnosticKind::MissingInput, "measured_api", text));
    let (line, requests) = (inventory.editor.source_position, without_rare_kinds(api));
    let mut by_call: SortedMap<&str, Vec<Table>> = SortedMap::new();
    for requests in &requests {
        by_call.entry(simulated_call(&requests.kind)).or_default().push(requests_table(requests, api, inventory));
    }
    let name = |call: &str| format!("measured-{call}");
    by_call.retain(|call, _| inventory.list("clients").iter().all(|it| it.text("name") != Some(name(call).as_str())));
    let clients = by_call.into_iter().map(|(call, requests)| {
        let mut table = inventory.editor.new_table();
        table
            .set_text("name", line, name(call))
            .set_text("class", line, "operator")
            .set_text("does", line, call)
            .set_integer("count", line, REPLAYING_PROCESSES.into())
            .set_flag("measured", line, true)
            .set_table_list("requests", line, requests);
        table
    });
    let clients: Vec<Table> = clients.collect();
    if !clients.is_empty() {
        inventory.append_to_list("clients", clients);
    }
    if *api != ApiMeasurements::default() {
        let mut fitted = inventory.editor.new_table();
        fitted.set_subtable("measured_api", observations_table(api, inventory));
        inventory.add_as_defaults(fitted);
    }
    report_assumptions(&requests, api, findings);
}

/// Returns the value of `does` that simulates a request.
fn simulated_call(kind: &RequestKind) -> &'static str {
    match kind.verb {
        Verb::List if kind.scope != Scope::Object => "list",
        _ if kind.is_cached => "get",
        Verb::Get | Verb::List => "get",
        Verb::Patch => "apply",
        // Simulated clients never delete objects, so simulated creates would fill etcd.
        Verb::Create | Verb::Update | Verb::Delete => "update",
    }
}

/// Returns the number of objects that a list returns, or `None` if nothing gives it.
fn list_length(kind: &RequestKind, api: &ApiMeasurements) -> Option<f64> {
    let estimate = estimated_list_length(kind, api);
    let size = api.resources.get(&kind.resource).copied().unwrap_or_default();
    let Some(mean_length) = size.list_length.filter(|_| kind.scope >= Scope::Namespace) else { return estimate };
    // The measured mean covers the lists of all scopes. Scale their estimates so that they have this mean.
    let (mut rate, mut objects) = (0.0, Some(0.0));
    for lists in api.requests.iter().filter(|it| it.kind.resource == kind.resource && it.kind.scope != Scope::Object) {
        if lists.kind.scope == Scope::Node {
            // The lists of each node are so many that the mean says little about the others.
            return estimate;
        }
        rate += lists.mean;
        objects = objects.zip(estimated_list_length(&lists.kind, api)).map(|(sum, length)| sum + lists.mean * length);
    }
    let scaled = estimate.zip(objects.filter(|sum| *sum > 0.0)).map(|(own, sum)| own * mean_length * rate / sum);
    Some(scaled.unwrap_or(mean_length).min(kind.limit.map_or(f64::INFINITY, |limit| limit as f64)))
}

/// Returns the length of a list without a selector, or of one of its pages.
fn estimated_list_length(kind: &RequestKind, api: &ApiMeasurements) -> Option<f64> {
    let size_of = |resource: &str| api.resources.get(resource).copied().unwrap_or_default();
    let (size, namespaces) = (size_of(&kind.resource), size_of("namespaces").objects);
    let length = match kind.scope {
        Scope::Object => Some(1.0),
        Scope::Node => Some(ASSUMED_SHORT_LIST_LENGTH),
        Scope::Namespace => {
            Some(size.objects.zip(namespaces).map_or(ASSUMED_SHORT_LIST_LENGTH, |(all, parts)| all / parts))
        }
        Scope::Cluster => size.objects,
    };
    match (length, kind.limit.map(|limit| limit as f64)) {
        (Some(length), Some(limit)) => Some(length.min(limit)),
        (None, Some(limit)) if size.has_pages || limit <= ASSUMED_SHORT_LIST_LENGTH => Some(limit),
        _ => length,
    }
}

/// Returns the requests with the heaviest first, and with those beyond [`KINDS_MAX`] merged.
fn without_rare_kinds(api: &ApiMeasurements) -> Vec<MeasuredRequests> {
    let weight =
        |it: &MeasuredRequests| it.peak * (1.0 + list_length(&it.kind, api).unwrap_or(500.0) / OBJECTS_PER_REQUEST);
    let mut weighted: Vec<_> =
        api.requests.iter().filter(|it| it.peak >= RATE_MIN).map(|it| (weight(it), it)).collect();
    weighted.compact_sort_by(|a, b| b.0.total_cmp(&a.0).then_with(|| a.1.kind.cmp(&b.1.kind)));
    let mut all: Vec<MeasuredRequests> = weighted.into_iter().map(|(_, it)| it.clone()).collect();
    let mut merged: SortedMap<RequestKind, MeasuredRequests> = SortedMap::new();
    for rare in all.split_off(all.len().min(KINDS_MAX)) {
        // A rare list of all pods can still be the heaviest request, so it keeps its resource.
        let kind = match rare.kind.scope == Scope::Cluster && SIMULATED_RESOURCES.contains(&&*rare.kind.resource) {
            true => RequestKind { sender: String::new(), ..rare.kind },
            false => RequestKind { resource: "other".to_owned(), sender: String::new(), limit: None, ..rare.kind },
        };
        let sum = merged.entry(kind.clone()).or_insert(MeasuredRequests {
            kind,
            mean: 0.0,
            peak: 0.0,
            latency_s: None,
            processes: None,
        });
        (sum.mean, sum.peak) = (sum.mean + rare.mean, sum.peak + rare.peak);
    }
    all.extend(merged.values().cloned());
    all
}

fn requests_table(requests: &MeasuredRequests, api: &ApiMeasurements, inventory: &Inventory) -> Table {
    let (line, mut table, kind) = (inventory.editor.source_position, inventory.editor.new_table(), &requests.kind);
    let size = api.resources.get(&kind.resource).copied().unwrap_or_default();
    let [rate, peak] = [requests.mean, requests.peak].map(|rate| format_rate(rate.min(Demand::RATE_MAX)));
    table.set_text("verb", line, kind.verb.name()).set_text("resource", line, &kind.resource);
    if !kind.sender.is_empty() {
        table.set_text("sender", line, &kind.sender);
    }
    table.set_text("level", line, kind.level.name()).set_text("rate", line, &rate);
    if let Some(processes) = requests.processes {
        table.set_integer("processes", line, processes.into());
    }
    if peak != rate {
        table.set_text("peak_rate", line, peak);
    }
    if let Some(length) = list_length(kind, api).filter(|_| simulated_call(kind) == "list") {
        table.set_integer("objects", line, length.round().min(1e7) as u64);
    }
    if let Some(bytes) = size.object_bytes {
        table.set_integer("object_bytes", line, bytes.clamp(1.0, 1.5e6) as u64);
    }
    if kind.is_cached {
        table.set_flag("cached", line, true);
    } else if kind.verb.is_write() {
        table.set_integer("watchers", line, size.watchers.unwrap_or(ASSUMED_WATCHERS).round().min(1e6) as u64);
    }
    if let Some(latency) = requests.latency_s.filter(|seconds| (1e-6..3600.0).contains(seconds)) {
        table.set_text("latency_mean", line, format_as_millis(latency));
    }
    table
}

fn observations_table(api: &ApiMeasurements, inventory: &Inventory) -> Table {
    let (line, mut table, server) = (inventory.editor.source_position, inventory.editor.new_table(), api.server);
    let format_window = |seconds: f64| format_seconds(seconds.clamp(1.0, 365.0 * 86_400.0));
    if let Some((source, seconds)) = api.source {
        table.set_text("source", line, source).set_text("window", line, format_window(seconds));
        table.set_text("pod_creations", line, format_rate(api.pod_creations_per_s.abs().min(Demand::RATE_MAX)));
    }
    if let Some(others) = api.other_pod_creations_per_s {
        let rate = (api.pod_creations_per_s - others).abs().min(Demand::RATE_MAX);
        table.set_text("controller_pod_creations", line, format_rate(rate));
    }
    if api.has_daily_peak {
        table.set_flag("daily_peak", line, true);
    }
    let counts = [
        ("servers", server.count.map(|count| count as f64), 1.0..=12.0),
        ("cores", server.cores, 1.0..=128.0),
        ("seats", server.seats, 1.0..=1e5),
        ("etcd_bytes", api.etcd_bytes, 0.0..=1e15),
        ("etcd_live_bytes", api.etcd_live_bytes, 0.0..=1e15),
        ("etcd_bytes_per_day", api.etcd_growth.map(|(per_second, _)| per_second * 86_400.0), 0.0..=1e15),
    ];
    for (key, value, range) in counts {
        if let Some(value) = value {
            table.set_integer(key, line, value.clamp(*range.start(), *range.end()) as u64);
        }
    }
    if let Some((_, seconds)) = api.etcd_growth {
        table.set_text("etcd_window", line, format_window(seconds));
    }
    let sizes =
        api.resources.iter().filter_map(|(resource, size)| Some((resource, size.objects?.clamp(0.0, 1e15) as u64)));
    if let Some((resource, objects)) = sizes.max_by_key(|(_, objects)| *objects).filter(|_| api.etcd_bytes.is_some()) {
        table.set_text("largest_resource", line, resource).set_integer("largest_resource_objects", line, objects);
        let writes = api.requests.iter().filter(|it| it.kind.resource == *resource && it.kind.verb.is_write());
        let adding = writes.filter(|it| it.kind.verb != Verb::Delete && !it.kind.sender.is_empty());
        if let Some(busiest) = adding.max_by_key(|it| (it.kind.verb == Verb::Create, (it.mean * 1e6) as u64)) {
            table.set_text("largest_resource_writer", line, &busiest.kind.sender);
        }
    }
    table.set_table_list("harm", line, api.harms.iter().map(|harm| harm_table(harm, inventory)));
    if let Some(cores) = server.used_cores {
        table.set_text("cpu", line, format_cores(cores.min(128.0)));
    }
    if let Some(bytes) = server.memory_bytes {
        table.set_text("memory", line, format_memory(bytes.min(1e12)));
    }
    table
}

fn harm_table(harm: &Harm, inventory: &Inventory) -> Table {
    let (line, mut table) = (inventory.editor.source_position, inventory.editor.new_table());
    table.set_text("kind", line, harm.kind.name()).set_text("of", line, &harm.subject).set_text(
        "source",
        line,
        harm.source,
    );
    for (key, count) in [("harmed", harm.harmed), ("total", harm.total)] {
        table.set_integer(key, line, count.round().clamp(1.0, 1e15) as u64);
    }
    if !harm.client.is_empty() {
        table.set_text("client", line, &harm.client);
    }
    if harm.window == HarmWindow::BetweenScrapes {
        table.set_flag("recent", line, true);
    }
    if let HarmWindow::Seconds(seconds) = harm.window {
        table.set_text("window", line, format_seconds(seconds.round().clamp(1.0, 365.0 * 86_400.0)));
    }
    table
}

fn report_assumptions(requests: &[MeasuredRequests], api: &ApiMeasurements, findings: &mut Findings) {
    if requests.is_empty() {
        return;
    }
    let total = format_rate(requests.iter().map(|it| it.mean).sum());
    let text = format!(
        "{total} of measured API requests are replayed, less the heartbeats that simulated kubelets and controllers \
         send. Watches count only through the writes that they deliver. Requests are spread evenly over the API \
         servers, unless an audit log shows that a few pods send them"
    );
    findings.note_assumption("clients", text);
    if api.lacks_events {
        findings.warn(
            DiagnosticKind::MissingInput,
            "measured_api",
            "EKS does not log requests for Events, so their load is missing. Add scrapes of /metrics",
        );
    }
    let is_simulated = |resource: &str| resource == "other" || SIMULATED_RESOURCES.contains(&resource);
    let unsized_lists = requests.iter().filter(|it| it.peak >= 0.1 && list_length(&it.kind, api).is_none());
    let names: SortedSet<&str> =
        unsized_lists.map(|it| it.kind.resource.as_str()).filter(|it| !is_simulated(it)).collect();
    if !names.is_empty() {
        let names = name_list(&Vec::from_iter(names));
        findings.warn(
            DiagnosticKind::Assumption,
            "measured_api",
            format!("a list of {names} is assumed to have 100 objects. Add a scrape of /metrics"),
        );
    }
}
