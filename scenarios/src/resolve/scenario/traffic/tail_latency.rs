//! Warns if a tail latency objective, such as p99, depends on a service time that is constant or left at its default.
//!
//! A constant such as `service_time = "20ms"` has no tail latency, and the default distribution has an assumed long
//! tail. A p95 or p99 objective that depends on either gets a warning.

use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::traffic::Source;
use sim_kernel::SortedSet;

/// The warning names a server only if the server accounts for at least this fraction of a request's processing time.
const MIN_TIME_FRACTION: f64 = 0.1;

pub(super) fn warn_about_constant_or_default_service_times(model: &mut Model) {
    let (mut constant, mut assumed, mut first) = (SortedSet::new(), SortedSet::new(), None);
    for objective in &model.objectives {
        let Some((prefix, percentile)) = objective.measure.rsplit_once(".latency.p") else { continue };
        if percentile.starts_with("50") {
            continue;
        }
        for source in &model.traffic.sources {
            let Some(start) = server_measured_by_metric(model, prefix, source) else { continue };
            for server in slowest_servers(model, source, start) {
                let server = &model.traffic.servers[server];
                match model.given_service_time(server, source) {
                    Some(distribution) if distribution.as_constant().is_none() => continue,
                    Some(_) => constant.insert(server.name.as_str()),
                    None => assumed.insert(server.name.as_str()),
                };
                first.get_or_insert(&objective.measure);
            }
        }
    }
    let Some(metric) = first else { return };
    let kinds = [("a constant service time, which has no tail,", constant), ("the default service time", assumed)];
    let found = kinds.iter().filter(|(_, names)| !names.is_empty());
    let clauses = found.map(|(kind, names)| format!("{kind} in {}", short_list(names, 1, ListStyle::Commas)));
    let text = format!(
        "{metric} depends on {}. Set service_time to a measured distribution, such as \"lognormal(median 20ms, p95 80ms)\"",
        clauses.collect::<Vec<_>>().join(", and on ")
    );
    model.diagnostics.push(Diagnostic::new(DiagnosticKind::Assumption, "", "service_time", text));
}

/// Returns the index of the server at which a latency metric starts measuring a request. `prefix` is the start of the
/// metric's name, such as `service.web`. Returns `None` if the metric does not include the requests of `source`.
fn server_measured_by_metric(model: &Model, prefix: &str, source: &Source) -> Option<usize> {
    let traffic = &model.traffic;
    let start = match prefix.split_once('.') {
        None if prefix == "traffic" => source.server,
        Some(("traffic", name)) if name == source.name => source.server,
        Some(("service", name)) => traffic.addressed_servers().find(|(_, server)| server.name == name)?.0,
        Some(("call", name)) => traffic.calls().find(|call| call.name == name)?.to,
        _ => return None,
    };
    (model.visits_per_request(source, source.server)[start] > 0.0).then_some(start)
}

/// Returns the servers in which the requests of a traffic source spend a significant part of their time. Only `start`
/// and the servers downstream of it are considered.
fn slowest_servers(model: &Model, source: &Source, start: usize) -> Vec<usize> {
    let visits = model.visits_per_request(source, start);
    let mut times = vec![0.0; visits.len()];
    for index in model.traffic.workload_servers() {
        let given = model.given_service_time(&model.traffic.servers[index], source);
        times[index] = visits[index] * given.unwrap_or(&model.parameters.server.service_time).mean();
    }
    // In a long call chain, every server may be below `MIN_TIME_FRACTION`. In that case, return the slowest servers.
    let threshold = (times.iter().sum::<f64>() * MIN_TIME_FRACTION).min(times.iter().copied().fold(0.0, f64::max));
    (0..times.len()).filter(|server| times[*server] > 0.0 && times[*server] >= threshold).collect()
}
