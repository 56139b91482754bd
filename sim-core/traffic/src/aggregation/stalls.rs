//! Predicts how long requests can wait in a pod, from the configured distributions and the request rates.
//!
//! A *stall* is a period in which slow requests block a pod's workers or CPU. The prediction ignores sampled latencies
//! and queue lengths, because they do not reveal rare stalls: most sampling periods contain no stall, and a period with
//! a backlog is not extrapolated.

use sim_kernel::SimDuration;

use super::margins::{BACKLOG_WAIT_THRESHOLD, IGNORED_TAIL_PROBABILITY};
use super::sample::TrafficSample;
use super::tail::Tail;
use crate::ids::ServiceId;
use crate::traffic::Traffic;

/// The shortest timeout that Kubernetes allows for a probe.
const MIN_PROBE_TIMEOUT: SimDuration = SimDuration::from_secs(1);
/// The maximum fraction of the time for which a pod may be backlogged. Sampling periods with a backlog are discarded,
/// so backlogs must be too rare to affect any reported latency percentile.
const MAX_BACKLOG_PROBABILITY: f64 = 1e-4;
/// The limit on stalls if there is a latency objective, as `(factor, probability)`. Stalls may exceed `factor` times
/// the p99 service time for at most the fraction `probability` of the time. Each stall delays many requests at once,
/// and a sampling period contains too few stalls to measure their effect.
const MAX_STALL_FACTOR_AND_PROBABILITY: (f64, f64) = (2.0, 1e-3);
/// The reported latency percentiles, as `(p, error)`. `error` is three standard errors of the percentile's rank in a
/// sample of 10,000 requests. Both values are fractions.
const PERCENTILES_AND_RANK_ERRORS: [(f64, f64); 3] = [(0.5, 0.015), (0.95, 0.0065), (0.99, 0.003)];
/// The maximum ratio of the service time quantiles at `p + error` and `p - error`, for each entry of
/// `PERCENTILES_AND_RANK_ERRORS`.
const MAX_PERCENTILE_SPREAD: f64 = 1.5;

/// The worst conditions among the pods of a Service.
#[derive(Clone, Copy)]
struct WorstPod {
    /// The request rate, per second.
    rate: f64,
    workers: f64,
    cores: f64,
    slowdown: f64,
    /// The delay that faults add to a response, in seconds.
    delay: f64,
}

/// The queues of the busiest pod of a Service.
struct PodQueues {
    pod: WorstPod,
    /// The time for which a request occupies a worker.
    worker_time: Tail,
    /// The time for which a request occupies all the CPU that the pod can use.
    cpu_time: Tail,
    /// The Services that a request calls, directly or indirectly.
    called: Vec<usize>,
}

/// The queues of each Service.
pub struct QueueModel(Vec<PodQueues>);

impl QueueModel {
    /// Returns two queueing times for each Service, in seconds: the wait in its own pods, and the longest wait in any
    /// Service that it calls. Each is the time that a request's wait exceeds with the given `probability`.
    pub fn waits(&self, probability: f64) -> Vec<(f64, f64)> {
        let own_wait = |queues: &PodQueues| {
            let WorstPod { rate, workers, .. } = queues.pod;
            queues.worker_time.wait(rate, workers, probability) + queues.cpu_time.wait(rate, 1.0, probability)
        };
        let own: Vec<f64> = self.0.iter().map(own_wait).collect();
        let called = self.0.iter().map(|queues| queues.called.iter().map(|called| own[*called]).fold(0.0, f64::max));
        own.iter().copied().zip(called).collect()
    }
}

impl Traffic {
    /// Builds the queueing model of each Service's busiest pod. For each Service, `imbalances` has the factor by which
    /// a pod's load can grow.
    pub(super) fn queue_model(&self, sample: &TrafficSample, imbalances: &[f64]) -> QueueModel {
        let pods = self.worst_pods(sample, imbalances);
        let service_times: Vec<Tail> = (pods.iter().zip(&self.handler_settings))
            .map(|(pod, handler)| Tail::from_quantiles(|p| handler.service_time_quantile(p) * pod.slowdown + pod.delay))
            .collect();
        let members: Vec<Vec<usize>> =
            (0..).map(ServiceId).take(pods.len()).map(|id| self.services_with_endpoints_in(id).collect()).collect();
        let queues = pods.iter().zip(&self.handler_settings).enumerate().map(|(service, (&pod, handler))| {
            let calls = self.calls_per_request(service, &members);
            let called: Vec<usize> = (0..calls.len()).filter(|called| calls[*called] > 0.0).collect();
            let mut worker_time = service_times[service].clone();
            if handler.holds_worker_during_calls {
                called.iter().for_each(|&called| worker_time.add_calls(&service_times[called], calls[called]));
            }
            let cpu_time =
                Tail::from_quantiles(|p| handler.service_and_cpu_time_quantiles(p).1 * pod.slowdown / pod.cores);
            PodQueues { pod, worker_time, cpu_time, called }
        });
        QueueModel(queues.collect())
    }

    fn worst_pods(&self, sample: &TrafficSample, imbalances: &[f64]) -> Vec<WorstPod> {
        let idle = WorstPod { rate: 0.0, workers: f64::MAX, cores: f64::INFINITY, slowdown: 0.0, delay: 0.0 };
        let mut pods = vec![idle; self.services.len()];
        for pod in &sample.pods {
            let server = &self.servers[pod.server_index];
            let (service, requests) =
                (server.service.index(), pod.latest_usage.since(pod.initial_usage).accepted_requests);
            let worst = &mut pods[service];
            worst.rate = worst.rate.max(imbalances[service] * requests as f64 / sample.seconds.len() as f64);
            worst.workers = worst.workers.min(f64::from(server.workers.count));
            worst.cores = worst.cores.min(self.usable_cores(server));
            worst.slowdown =
                worst.slowdown.max(server.impairment.slowdown * self.services[service].impairment.slowdown);
            worst.delay = worst.delay.max((server.response_delay + server.interface_path.round_trip).as_secs_f64());
        }
        pods
    }

    /// Returns the mean number of direct and indirect calls that each Service receives for one request to `service`.
    /// `members[i]` lists the backends whose pods receive the requests to Service `i`.
    fn calls_per_request(&self, service: usize, members: &[Vec<usize>]) -> Vec<f64> {
        let (mut total, mut callers) = (vec![0.0; members.len()], vec![(service, 1.0)]);
        for _depth in 0..members.len() {
            let mut next = vec![0.0; members.len()];
            for (caller, count) in callers {
                for call in &self.layout.services[caller].calls {
                    members[call.to.index()].iter().for_each(|&member| next[member] += count * call.fan_out);
                }
            }
            callers = next.into_iter().enumerate().filter(|(_, count)| *count > 0.0).collect();
            if callers.is_empty() {
                break;
            }
            callers.iter().for_each(|&(called, count)| total[called] += count);
        }
        total
    }

    /// Returns the shortest timeout that a probe or an HTTP health check can have.
    pub(super) fn shortest_probe_timeout(&self) -> SimDuration {
        let checks = self.layout.groups.iter().filter(|group| group.check.http).map(|group| group.check.timeout);
        checks.fold(MIN_PROBE_TIMEOUT, SimDuration::min)
    }

    /// Returns whether no probe or health check can time out in a queue, and backlogs are too rare to affect latency.
    pub(super) fn is_far_from_stalls(&self, model: &QueueModel) -> bool {
        let probe_timeout = self.shortest_probe_timeout();
        let limits = [(IGNORED_TAIL_PROBABILITY, probe_timeout), (MAX_BACKLOG_PROBABILITY, BACKLOG_WAIT_THRESHOLD)];
        limits.into_iter().all(|(probability, limit)| {
            model.waits(probability).into_iter().zip(&self.handler_settings).all(|((own, called), handler)| {
                own + if handler.holds_worker_during_calls { called } else { 0.0 } <= limit.as_secs_f64()
            })
        })
    }

    /// Returns whether one sampling period measures the latency percentiles accurately. Returns false if a percentile
    /// can fall in a gap between fast and slow requests, or if stalls determine a percentile.
    pub(super) fn has_stable_percentiles(&self, model: &QueueModel) -> bool {
        let (factor, probability) = MAX_STALL_FACTOR_AND_PROBABILITY;
        let services = model.0.iter().zip(&self.handler_settings).zip(&self.layout.services);
        services.filter(|((queues, _), _)| queues.pod.rate > 0.0).all(|((queues, handler), service)| {
            let WorstPod { rate, workers, slowdown, delay, .. } = queues.pod;
            let quantile = |p| handler.service_time_quantile(p) * slowdown + delay;
            let stall =
                queues.worker_time.stall(rate, workers, probability) + queues.cpu_time.stall(rate, 1.0, probability);
            handler.has_one_kind_of_request()
                && service.calls.iter().all(|call| call.fan_out.fract() == 0.0)
                && stall <= factor * quantile(0.99)
                && PERCENTILES_AND_RANK_ERRORS
                    .iter()
                    .all(|(p, error)| quantile(p + error) <= MAX_PERCENTILE_SPREAD * quantile(p - error))
        })
    }
}
