//! Reads the `[[measured]]` tables, which hold the request rates, resource usage and latencies of the real cluster.

use super::traffic::values::{HOUR, read_duration_in_range, read_request_rate, reject};
use crate::resolve::measured;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::{did_you_mean, quoted};
use crate::text::typed_quantity::parse_typed_memory;
use sim_eks::Model;
use sim_eks::objects::{
    CpuBasis, Diagnostic, DiagnosticKind, LatencyObserver, LatencySummary, MeanAndPeak, MeasuredLoad, MeasuredWorkload,
};
use sim_kernel::{SimDuration, SortedMap};

/// Adds the `[[measured]]` tables to the model. Call this function after the traffic has been added to the model.
pub(super) fn resolve(file: &Fields, load: Option<MeasuredLoad>, model: &mut Model, errors: &mut Errors) {
    let subnets = file.table("network").and_then(|network| network.tables("subnets")).into_iter().flatten();
    let available = subnets.filter_map(|it| Some((it.text("name")?.clone(), *it.count("available_addresses")? as u32)));
    model.objects.measured.available_addresses = available.collect();
    let tables = file.tables("measured").map_or(&[][..], Vec::as_slice);
    if tables.is_empty() {
        let is_requested = load == Some(MeasuredLoad::Peak) && file.has("measured_load");
        if is_requested && !file.is_invalid("measured") && !file.has("measured_api") {
            let problem = "there are no measurements; add telemetry with -f, or [[measured]] tables";
            reject(file, "measured_load", problem, errors);
        }
        return;
    }
    let mut by_name: SortedMap<String, Vec<usize>> = SortedMap::new();
    for index in 0..model.workload_count() {
        by_name.entry(model.workload_name(index).to_owned()).or_default().push(index);
    }
    for fields in tables {
        let mut values = read_measurements(fields, errors);
        let Some(workload) = find_measured_workload(file, fields, &by_name, model, errors) else { continue };
        values.cpu_basis = read_cpu_basis(fields, workload, model);
        let name = model.workload_full_name(workload);
        if model.objects.measured.workloads.insert(name.clone(), values).is_some() {
            reject(fields, "name", format!("duplicate measurements of {}", quoted(&name)), errors);
        }
    }
    model.objects.measured.load = load;
    if !errors.is_empty() {
        return;
    }
    if load == Some(MeasuredLoad::Peak) {
        measured::raise_to_peaks(model);
        if model.has_traffic() {
            super::traffic::check_simulator_limits(file, model, errors);
        }
    }
    measured::update_warnings(model);
}

/// Returns the index of the workload that a `[[measured]]` table refers to.
///
/// An unknown workload causes a warning, not an error, because a scenario need not simulate every measured workload.
fn find_measured_workload(
    file: &Fields,
    fields: &Fields,
    by_name: &SortedMap<String, Vec<usize>>,
    model: &mut Model,
    errors: &mut Errors,
) -> Option<usize> {
    let reference = fields.text("name")?;
    let (namespace, name) = match reference.split_once('/') {
        Some((namespace, name)) => (Some(namespace), name),
        None => (fields.text("namespace").map(String::as_str), reference.as_str()),
    };
    let mut found = by_name.get(name).cloned().unwrap_or_default();
    // An index beyond the end of `model.deployments` refers to a DaemonSet. A DaemonSet is matched by name alone,
    // because the plan may not store its namespace.
    found.retain(|index| {
        *index >= model.deployments.len() || namespace.is_none_or(|it| it == model.namespace_of(*index))
    });
    if found.len() > 1 && namespace.is_none() {
        reject(fields, "name", format!("several workloads are named {}; add the namespace", quoted(name)), errors);
        return None;
    }
    if found.is_empty() {
        let place = namespace.map(|namespace| format!(" in the namespace {}", quoted(namespace))).unwrap_or_default();
        let hint = did_you_mean(name, by_name.keys().map(String::as_str).filter(|other| *other != name));
        let is_cron_job =
            |job: &Fields| job.has("schedule") && job.text("name").is_some_and(|job_name| job_name == name);
        let (kind, reason) = match file.tables("jobs").is_some_and(|jobs| jobs.iter().any(is_cron_job)) {
            true => (DiagnosticKind::NotModeled, "the pods of a CronJob are simulated by their requests".to_owned()),
            false => (DiagnosticKind::UnusedMeasurement, format!("no workload{place} is named {}{hint}", quoted(name))),
        };
        let (place, field) = (errors.format_position(fields.line_of("name")), fields.key_path("name"));
        model.diagnostics.push(Diagnostic::new(
            kind,
            place,
            field,
            format!("the measurements are not used, because {reason}"),
        ));
    }
    found.first().copied()
}

fn read_measurements(fields: &Fields, errors: &mut Errors) -> MeasuredWorkload {
    let amount = |key: &str| fields.count(key).map(|amount| *amount as f64);
    let mut values = MeasuredWorkload::default();
    values.source = fields.text("source").cloned().unwrap_or_default();
    values.window = fields.duration("window").copied();
    values.peak_interval = fields.duration("peak_interval").copied();
    values.pods = fields.count("pods").map(|pods| *pods as u32);
    values.fewest_pods = fields.count("fewest_pods").map(|pods| *pods as u32);
    let rates = ["rate", "peak_rate"].map(|key| read_request_rate(fields, key, 0.0, errors));
    values.requests_per_s = checked_mean_and_peak(fields, "rate", rates, errors);
    values.milli_cpu = checked_mean_and_peak(fields, "cpu", ["cpu", "peak_cpu"].map(amount), errors);
    values.memory_mib = checked_mean_and_peak(fields, "memory", ["memory", "peak_memory"].map(amount), errors);
    for leaf in fields.leaves("container_memory").into_iter().flatten() {
        match parse_typed_memory(&leaf.text) {
            Ok(mib) => _ = values.container_memory_mib.insert(leaf.path.clone(), mib),
            Err(_) => {
                let problem = format!("expected memory such as 256Mi, found {}", quoted(&leaf.text));
                errors.add(leaf.line, fields.key_path("container_memory"), problem);
            }
        }
    }
    values.ready_after = fields.duration("ready_after").copied();
    values.latency = read_latency(fields, errors);
    if fields.text("latency_seen_by").is_some_and(|observer| observer == "caller") {
        values.latency_seen_by = LatencyObserver::Caller;
    }
    values.notes = fields.texts("notes").into_iter().flatten().map(|note| note.text.clone()).collect();
    values
}

/// Combines a mean and a peak, and reports an error if the peak is below the mean. `key` is the scenario key of the
/// mean.
fn checked_mean_and_peak(
    fields: &Fields,
    key: &str,
    [mean, peak]: [Option<f64>; 2],
    errors: &mut Errors,
) -> MeanAndPeak {
    if mean.zip(peak).is_some_and(|(mean, peak)| peak < mean) {
        reject(fields, &format!("peak_{key}"), format!("expected a peak of at least {key}, found a lower one"), errors);
    }
    let mut values = MeanAndPeak::default();
    (values.mean, values.peak) = (mean, peak);
    values
}

fn read_latency(fields: &Fields, errors: &mut Errors) -> LatencySummary {
    let mut seconds = |key: &str| {
        read_duration_in_range(fields, key, SimDuration::ZERO..=HOUR * 24, errors).map(SimDuration::as_secs_f64)
    };
    let mut latency = LatencySummary::default();
    latency.samples = fields.count("samples").copied();
    [latency.mean_s, latency.p50_s, latency.p95_s, latency.p99_s] =
        ["latency_mean", "p50", "p95", "p99"].map(&mut seconds);
    let percentiles = [("p50", latency.p50_s), ("p95", latency.p95_s), ("p99", latency.p99_s)];
    let present: Vec<(&str, f64)> = percentiles.into_iter().filter_map(|(key, value)| Some((key, value?))).collect();
    for pair in present.windows(2).filter(|pair| pair[1].1 < pair[0].1) {
        reject(fields, pair[1].0, format!("expected a latency of at least {}, found a lower one", pair[0].0), errors);
    }
    latency
}

fn read_cpu_basis(fields: &Fields, workload: usize, model: &Model) -> CpuBasis {
    let has_cpu_per_request = || {
        let mut servers = model.traffic.servers.iter();
        servers.any(|server| server.deployment == workload && server.cpu_per_request.is_some())
    };
    match fields.text("cpu_basis").map(String::as_str) {
        Some("measured") => CpuBasis::Measured,
        Some("upper-bound") => CpuBasis::UpperBound,
        None if fields.has("cpu") && has_cpu_per_request() => CpuBasis::Measured,
        _ => CpuBasis::Assumed,
    }
}
