//! Converts between the request rates of traffic sources and the request rates of workloads.
//!
//! One request from a source reaches each workload a certain number of times on average. That number times the source's
//! rate is the rate that the source causes at the workload. A workload's rate is the sum over all sources. Queueing
//! theory calls this the forced flow law.

use super::workload_measurements;
use sim_eks::Model;
use sim_eks::objects::MeanAndPeak;
use sim_eks::plan::traffic::Source;
use sim_kernel::{SortedMap, SortedSet};

/// The flow of requests from a model's traffic sources to the model's servers. Here, a server is an entry of
/// `model.traffic.servers`: either a workload that handles requests, or a Service that selects several workloads.
pub(super) struct RequestFlows<'m> {
    model: &'m Model,
    /// `visit_ratios[source][server]` is the mean number of times that one request from the traffic source reaches the
    /// server.
    visit_ratios: Vec<Vec<f64>>,
    /// The workloads behind each server that is a Service with several workloads, as indices into
    /// `model.traffic.servers`. The list is empty for any other server.
    service_members: Vec<Vec<usize>>,
}

impl<'m> RequestFlows<'m> {
    pub fn of(model: &'m Model) -> RequestFlows<'m> {
        let visits = model.traffic.sources.iter().map(|source| model.visits_per_request(source, source.server));
        RequestFlows { model, visit_ratios: visits.collect(), service_members: model.service_members() }
    }

    /// Returns the highest request rate of each traffic source, in requests per second.
    pub fn highest_rates(&self) -> Vec<f64> {
        self.model.traffic.sources.iter().map(|source| self.initial_and_highest_rate(source)[1]).collect()
    }

    /// Returns the normal request rate of each traffic source. For a source with a spike or ramp, this is the initial
    /// rate. For any other source, this is the highest rate.
    pub fn baseline_rates(&self) -> Vec<f64> {
        let rate = |source: &Source| self.initial_and_highest_rate(source)[usize::from(source.surge.is_none())];
        self.model.traffic.sources.iter().map(rate).collect()
    }

    fn initial_and_highest_rate(&self, source: &Source) -> [f64; 2] {
        let configured = self.model.traffic.servers[source.server].service_time.as_ref();
        source.demand.rates(configured.unwrap_or(&self.model.parameters.server.service_time).mean())
    }

    /// Returns the requests per second that each workload receives, by workload index. `rates` holds the request rate
    /// of each traffic source.
    pub fn rates_by_workload(&self, rates: &[f64]) -> SortedMap<usize, f64> {
        let at = |server: usize| rates.iter().zip(&self.visit_ratios).map(|(rate, visits)| rate * visits[server]).sum();
        self.workload_server_indices()
            .map(|server| (self.model.traffic.servers[server].deployment, at(server)))
            .collect()
    }

    /// Returns the millicores that each workload needs to serve its requests, by workload index. `rates` holds the
    /// request rate of each traffic source.
    pub fn cpu_by_workload(&self, rates: &[f64]) -> SortedMap<usize, f64> {
        let model = self.model;
        let milli_cpu = |index: usize| {
            let server = &model.traffic.servers[index];
            let default_cpu = server.cpu_per_request.unwrap_or(model.parameters.server.cpu_per_request);
            let classes = model.objects.traffic.servers.get(&server.name).map(|settings| &settings.classes);
            let source_cpu = |((source, rate), visits): ((&Source, &f64), &Vec<f64>)| {
                let class_cpu = classes.and_then(|classes| classes.get(model.class_of(source))?.cpu_per_request);
                1000.0 * rate * visits[index] * class_cpu.unwrap_or(default_cpu).as_secs_f64()
            };
            (server.deployment, model.traffic.sources.iter().zip(rates).zip(&self.visit_ratios).map(source_cpu).sum())
        };
        self.workload_server_indices().map(milli_cpu).collect()
    }

    /// Scales the request rates of the traffic sources to match the measurements.
    ///
    /// Each source is scaled so that the first measured workload on its request path receives the measured rate. If
    /// that workload is the same for several sources, they are all scaled by the same factor. A source that reaches no
    /// measured workload keeps its rate.
    pub fn scale_to_measured_rates(&self, mut rates: Vec<f64>, statistic: fn(MeanAndPeak) -> Option<f64>) -> Vec<f64> {
        let measured: Vec<Option<f64>> =
            (0..self.service_members.len()).map(|server| self.measured_rate(server, statistic)).collect();
        let entries: Vec<Option<usize>> =
            self.visit_ratios.iter().map(|visits| self.first_measured_server(visits, &measured)).collect();
        // Callers have lower server indices than their callees, so the loop visits callers first. The traffic that a
        // server receives from its measured callers has therefore already been scaled.
        for entry in entries.iter().flatten().copied().collect::<SortedSet<usize>>() {
            let (entering, others): (Vec<usize>, Vec<usize>) =
                (0..rates.len()).partition(|at| entries[*at] == Some(entry));
            let arriving = |rates: &[f64], sources: &[usize]| -> f64 {
                sources.iter().map(|source| rates[*source] * self.visit_ratios[*source][entry]).sum()
            };
            if arriving(&rates, &entering) <= 0.0 {
                entering.iter().for_each(|source| rates[*source] = 1.0);
            }
            let missing = (measured[entry].unwrap_or(0.0) - arriving(&rates, &others)).max(0.0);
            let factor = missing / arriving(&rates, &entering);
            entering.iter().for_each(|source| rates[*source] *= factor);
        }
        rates
    }

    /// Returns the first server on a traffic source's request path that has a measured rate. Other servers are
    /// preferred to a gateway proxy, because a gateway's measured rate is the total of several routes.
    fn first_measured_server(&self, visits: &[f64], measured: &[Option<f64>]) -> Option<usize> {
        let is_gateway = |server: usize| self.model.proxy_of(server).is_some_and(|proxy| !proxy.is_sidecar());
        let reached = (0..visits.len()).filter(|server| visits[*server] > 0.0 && measured[*server].is_some());
        reached.min_by_key(|server| is_gateway(*server))
    }

    /// Returns the measured request rate of a server. For a Service with several workloads, returns the sum of the
    /// workloads' rates.
    fn measured_rate(&self, server: usize, statistic: fn(MeanAndPeak) -> Option<f64>) -> Option<f64> {
        let rate_of = |server: &usize| {
            statistic(workload_measurements(self.model, self.model.traffic.servers[*server].deployment)?.requests_per_s)
        };
        match &self.service_members[server][..] {
            [] => rate_of(&server),
            members => members.iter().map(rate_of).sum(),
        }
    }

    /// Returns the indices of the servers that are workloads, as opposed to Services with several workloads.
    fn workload_server_indices(&self) -> impl Iterator<Item = usize> {
        (0..self.service_members.len()).filter(|server| self.service_members[*server].is_empty())
    }
}
