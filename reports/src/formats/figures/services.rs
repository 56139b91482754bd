//! The charts of availability and latency of each public service. There can be dozens, so only the page has them, and
//! only for all replications together.

use super::targets::{objective_on, target_line};
use super::{mean_line, warm_up_and_fault_marks};
use crate::answer::requests::request_series;
use crate::diagnosis::Report;
use crate::formats::chart::{Chart, Line};
use crate::results::numbers::show;
use sim_eks::measures::requests::Requester;
use sim_eks::model::RequestPaths;
use sim_eks::spec::{GraphService, ServiceGraph};
use sim_kernel::CompactSort;
use sim_study::Unit;

pub(crate) struct ServiceCharts {
    pub charts: Vec<Chart>,
    /// Whether a service time on the path of its requests is assumed.
    pub is_latency_assumed: bool,
    /// Whether the charts of all traffic would repeat these.
    pub has_all_traffic: bool,
    time_lost_s: f64,
}

pub(crate) fn is_service_series(name: &str) -> bool {
    name.starts_with("service.")
}

/// Returns the charts of each service that has time series, starting with the one that loses the most time in them.
pub(crate) fn service_charts(report: &Report) -> Vec<ServiceCharts> {
    if !report.findings.bands.iter().any(|band| is_service_series(&band.name)) {
        return Vec::new();
    }
    let model = report.model();
    let graph = ServiceGraph::of(&model);
    let paths = RequestPaths::of(&model, &graph);
    let mut sources = vec![Vec::new(); graph.services().len()];
    for source in &report.plan.traffic.sources {
        for service in paths.services_of_source(source) {
            sources[service].push(Requester::Source(&source.name));
        }
    }
    let mut all = Vec::new();
    for (service, sources) in graph.services().iter().zip(&sources).filter(|(service, _)| !service.is_dependency) {
        all.extend(charts_of(report, service, sources));
    }
    all.compact_sort_by(|a, b| b.time_lost_s.total_cmp(&a.time_lost_s));
    all
}

fn charts_of(report: &Report, service: &GraphService, sources: &[Requester<'_>]) -> Option<ServiceCharts> {
    let (plan, names) = (&report.plan, request_series(Requester::Service(&service.metric_name)));
    let bands = names.each_ref().map(|name| report.findings.bands.iter().find(|band| band.name == *name));
    let served = bands[0]?;
    let is_latency_assumed = report.blast_radius.users.iter().any(|it| it.name == service.name && it.assumes_latency);
    let has_all_traffic = !sources.is_empty() && sources.len() == plan.traffic.sources.len();
    // An objective can name the same requests in up to three ways.
    let mut synonyms = vec![names];
    if let [only] = sources {
        synonyms.push(request_series(*only));
    }
    if has_all_traffic {
        synonyms.push(request_series(Requester::Traffic));
    }

    let result = report.blast_radius.limits.iter().flat_map(|it| &it.services).find(|it| it.name == service.name);
    let limit_s = result.map_or(service.limit.map(|limit| limit.as_secs_f64()), |it| it.limit_s);
    let limit = limit_s.map(|limit| format!(" (limit {})", show(Unit::Seconds, limit)));
    let availability = Chart {
        title: format!("{}: availability{}", service.name, limit.unwrap_or_default()),
        unit: Unit::Share,
        log: false,
        end_s: plan.duration.as_secs_f64(),
        lines: Vec::new(),
        marks: warm_up_and_fault_marks(report),
    };
    let title = format!("{}: {}latency", service.name, if is_latency_assumed { "assumed " } else { "" });
    let latency = Chart { title, unit: Unit::Seconds, log: true, ..availability.clone() };
    let mut charts = vec![availability, latency];
    for (at, (chart, label)) in [(0, ""), (1, "p50"), (1, "p99")].into_iter().enumerate() {
        let Some(band) = bands[at].filter(|band| band.mean.iter().any(Option::is_some)) else { continue };
        charts[chart].lines.push(Line { label: label.to_owned(), ..mean_line(report, band) });
        let metrics = Vec::from_iter(synonyms.iter().map(|names| names[at].clone()));
        charts[chart].lines.extend(objective_on(plan, &metrics).map(|it| target_line(plan, it, label)));
    }
    charts.retain(|chart| !chart.lines.is_empty());
    let time_lost_s = served.mean.iter().flatten().map(|share| (1.0 - share) * served.window_s).sum();
    Some(ServiceCharts { charts, is_latency_assumed, has_all_traffic, time_lost_s })
}
