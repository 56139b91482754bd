//! The arithmetic behind a capacity plan, as a planner's spreadsheet has it: from the peak rate to what a lost zone leaves.
//!
//! The runs decide the answer. These figures let a reader check it, and see which of its inputs are assumed.

use super::experience::has_known_traffic;
use super::survivors::{left_of, zone_count, zones_of_workloads};
use reports::answer::Answer;
use reports::results::study_result::label::Label;
use reports::{show_value, significant};
use scenarios::growth::{ASSUMED_CPU_PER_REQUEST, ASSUMED_SERVICE_TIME, RequestLoad};
use scenarios::scenario::metrics_server::is_metrics_server_assumed;
use serde::Serialize;
use sim_eks::Model;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::{CompactSort, Distribution};
use sim_study::Unit;

/// The most workloads whose arithmetic is written out. The first screen has only the busiest.
const DESCRIBED_MAX: usize = 5;

/// The load on one workload at the peak.
#[derive(Serialize)]
pub(crate) struct Arithmetic {
    workload: String,
    requests_per_s: f64,
    /// What runs out first: `cpu` or `workers`.
    resource: &'static str,
    /// The time for which a request holds a CPU or a worker.
    seconds_per_request: f64,
    pods: u32,
    /// The CPUs or workers that a pod has.
    per_pod: f64,
    pods_with_zone_lost: Option<u32>,
    /// The keys whose values are defaults, or what `ekssim init` writes.
    assumed: Vec<&'static str>,
    #[serde(skip)]
    has_hpa: bool,
}

impl Arithmetic {
    /// Returns that of each workload with stated requests, the busiest first.
    pub fn of(model: &Model) -> Vec<Arithmetic> {
        let loads = if has_known_traffic(model) { RequestLoad::of_workloads(model) } else { Vec::new() };
        let zones = if loads.is_empty() { Vec::new() } else { zones_of_workloads(model) };
        let served =
            loads.iter().enumerate().filter(|(at, it)| it.requests_per_s > 0.0 && model.deployments[*at].replicas > 0);
        let mut all = Vec::from_iter(
            served.filter_map(|(index, load)| Arithmetic::of_workload(model, index, load, zones[index])),
        );
        all.compact_sort_by(|a, b| b.utilization(b.pods).total_cmp(&a.utilization(a.pods)));
        all
    }

    fn of_workload(model: &Model, index: usize, load: &RequestLoad, zones: u32) -> Option<Arithmetic> {
        let server = model.traffic.servers.iter().rfind(|server| server.deployment == index)?;
        let busy_pods = Some(load.fully_used_pods(model, index)).filter(|it| *it > 0.0)?;
        let of_init = |text: &str| text.parse::<Distribution>().ok();
        let (resource, busy, assumed) = if load.busy_pods >= busy_pods {
            let is_time_assumed = server.service_time.is_none() || server.service_time == of_init(ASSUMED_SERVICE_TIME);
            ("workers", load.busy_workers, [(is_time_assumed, "service_time"), (server.workers.is_none(), "workers")])
        } else {
            let is_of_init =
                |seconds: f64| of_init(ASSUMED_CPU_PER_REQUEST).is_some_and(|it| (it.mean() - seconds).abs() < 1e-9);
            let is_cpu_assumed = server.cpu_per_request.is_none_or(|it| is_of_init(it.as_secs_f64()));
            let has_limit = server.cpu_limit_milli.is_some_and(|it| it > 0);
            ("cpu", load.milli_cpu / 1e3, [(is_cpu_assumed, "cpu_per_request"), (!has_limit, "cpu_limit")])
        };
        let (pods, has_hpa) = (model.deployments[index].replicas, Spec::of(model).workload(index).has_hpa());
        let assumed = assumed.into_iter().chain([(has_hpa && is_metrics_server_assumed(model), "metrics_server")]);
        Some(Arithmetic {
            workload: model.workload_full_name(index),
            requests_per_s: load.requests_per_s,
            resource,
            seconds_per_request: busy / load.requests_per_s,
            pods,
            per_pod: busy / busy_pods,
            pods_with_zone_lost: (zone_count(model) > 1)
                .then(|| if pods > 1 && zones > 1 { left_of(pods, zones) } else { 0 }),
            assumed: assumed.filter(|(is_assumed, _)| *is_assumed).map(|(_, key)| key).collect(),
            has_hpa,
        })
    }

    fn utilization(&self, pods: u32) -> f64 {
        self.requests_per_s * self.seconds_per_request / (self.per_pod * f64::from(pods))
    }

    fn describe(&self, nodes: u32) -> String {
        let mark = |keys: [&str; 2]| if keys.iter().any(|key| self.assumed.contains(key)) { " (assumed)" } else { "" };
        let noun = if self.resource == "cpu" { "CPU" } else { "worker" };
        let amount = |value: f64| {
            let figure = significant(value, 3);
            format!("{figure} {noun}{}", if figure == "1" { "" } else { "s" })
        };
        let used = |pods: u32| format!("{:.0} %", 100.0 * self.utilization(pods));
        let owner = match self.has_hpa {
            true if self.assumed.contains(&"metrics_server") => "Its HPA (metrics-server assumed) runs",
            true => "Its HPA runs",
            false => "It has",
        };
        let on_nodes = if nodes > 0 { format!(" on {}", counted(nodes as usize, "node")) } else { String::new() };
        let left = match self.pods_with_zone_lost {
            Some(0) => ". A lost zone can leave none".to_owned(),
            Some(pods) => format!(". A lost zone leaves {pods} of them, {} busy", used(pods)),
            None => String::new(),
        };
        format!(
            "At its peak, {} needs {}/s × {}{} = {}. {owner} {} with {} each{}{on_nodes}, {} busy{left}",
            self.workload,
            significant(self.requests_per_s, 3),
            show_value(Unit::Seconds, self.seconds_per_request),
            mark(["cpu_per_request", "service_time"]),
            amount(self.requests_per_s * self.seconds_per_request),
            counted(self.pods as usize, "pod"),
            amount(self.per_pod),
            mark(["cpu_limit", "workers"]),
            used(self.pods),
        )
    }

    /// Adds the sentences to an answer. `nodes` are those of the cluster at the peak, or 0 if they are not known.
    pub fn add_to(all: &[Arithmetic], nodes: u32, answer: &mut Answer) {
        for (position, arithmetic) in all.iter().take(DESCRIBED_MAX).enumerate() {
            let entry = Label::PeakLoad.entry(arithmetic.describe(nodes));
            answer.add(if position == 0 { entry } else { entry.only_in_account() });
        }
    }
}
