//! Metrics collectors. They record what reports need, and never schedule events or affect the simulation.
//!
//! Most totals count from the end of the warm-up. Time series use fixed windows that start at time zero. The peak
//! demand on each control plane resource is the total of its busiest window. Unlike an instantaneous peak, that total
//! does not depend on the order of simultaneous events, or on which events the simulator computes in bulk.
//!
//! A duration metric, such as a recovery time, is marked as unfinished if the measured process is still in progress at
//! the end of the run. API latency and pod startup latency are defined as in the Kubernetes SLOs.
//!
//! | file | what it decides or measures |
//! | --- | --- |
//! | `timeline` | events with their causes, and when a repeat is only counted |
//! | `slo` | the API call latency SLO |
//! | `pod_latency` | the pod startup latency SLO, scheduling latency and scheduler throughput |
//! | `requests` | availability, time down, time slow and pooled latency, for API clients and traffic |
//! | `failing_periods` | the error rate from which failed requests are an outage |
//! | `api_requests`, `api_clients` | Kubernetes API requests by client class, and by named client |
//! | `flow_control` | API Priority and Fairness: 429 responses and queue waits |
//! | `api_failure_causes`, `affected_zone_latency` | the effect of faults on API requests |
//! | `bottlenecks`, `control_plane_latency` | control plane utilization; etcd latency and watch lag |
//! | `cluster` | NotReady nodes, evictions, Pending pods, and the duration of rollouts and updates |
//! | `pod_counts`, `cpu` | container restarts and peak replicas; CPU usage and throttling |
//! | `node_scaling`, `image_pulls` | autoscaler and node startup latency; image pulls and ImagePullBackOff |
//! | `cluster_creation` | the progress of `eksctl create cluster` |
//! | `cluster_events` | the methods through which components reach the collectors of nodes, pods and Services |
//! | `recovery`, `last_available_pod` | recovery time, and the pod that ended it |
//! | `refused_changes` | the start of a rollout or scale-up that had to wait for the API |
//! | `handlers/pod_waits`, `pod_waits` | why a pod is Pending or not Ready; the history of each wait |
//! | `handlers/stranded_pods` | the pods that stay Pending for good |
//! | `service_outages`, `replica_loss` | the downtime of Services; why a replica stopped serving |
//! | `traffic`, `failure_episodes`, `failure_bursts` | application requests and their failures |
//! | `proxied_calls`, `dependencies` | retries and outlier ejection; the downtime of external dependencies |
//! | `api_reachability`, `service_connections` | whether the API endpoint and Service endpoints are reachable |
//! | `ip_addresses`, `coredns` | IP address exhaustion; failed and delayed DNS lookups |
//! | `bill`, `costs`, `costs/discounts` | billable quantities; their prices; Savings Plans |
//! | `gauge` | time-weighted averages, which the collectors share |
//! | `handlers` | measurements that read several components |
//!
//! Components call the collectors directly, most often `Timeline::record`. The main entry points of `handlers` are
//! `update_pod_wait_phase`, `sample_service_pod_counts`, `count_api_failure`, `start_billing`, `billing`,
//! `correct_metrics_for_unfinished_waits` and `workload_usage::collect_workload_usage`.

pub(crate) mod affected_zone_latency;
pub(crate) mod api_clients;
mod api_failure_causes;
pub(crate) mod api_reachability;
pub(crate) mod api_requests;
pub(crate) mod bill;
pub(crate) mod bottlenecks;
pub(crate) mod cluster;
pub(crate) mod cluster_creation;
mod cluster_events;
pub(crate) mod control_plane_latency;
pub(crate) mod coredns;
pub(crate) mod costs;
pub(crate) mod cpu;
pub(crate) mod dependencies;
mod failing_periods;
mod failure_bursts;
pub(crate) mod failure_episodes;
pub(crate) mod flow_control;
pub(crate) mod gauge;
pub(crate) mod handlers;
pub(crate) mod image_pulls;
pub(crate) mod ip_addresses;
pub(crate) mod last_available_pod;
pub(crate) mod node_scaling;
pub(crate) mod pod_counts;
pub(crate) mod pod_latency;
pub(crate) mod pod_waits;
pub(crate) mod proxied_calls;
pub(crate) mod recovery;
mod refused_changes;
mod replica_loss;
pub(crate) mod requests;
mod service_connections;
pub(crate) mod service_outages;
pub(crate) mod slo;
pub(crate) mod timeline;
pub(crate) mod traffic;

use crate::metric_collection::Collection;
use crate::model::Model;
use crate::record::LastPod;
use crate::spec::Spec;
use affected_zone_latency::AffectedZoneLatency;
use api_clients::ClientMetrics;
use api_reachability::ReachabilityMetrics;
use api_requests::ApiRequestMetrics;
use bottlenecks::BottleneckMetrics;
use cluster::ClusterMetrics;
use cluster_creation::CreationMetrics;
use control_plane_latency::ControlPlaneLatency;
use coredns::{CoreDnsMetrics, DnsRetries};
use flow_control::FlowControlMetrics;
use image_pulls::ImagePullMetrics;
use ip_addresses::AddressMetrics;
use node_scaling::ScalingMetrics;
use pod_counts::PodCountMetrics;
use pod_latency::PodLatency;
use pod_waits::PodWaitTracker;
use recovery::AvailabilityWait;
use service_outages::{ServiceGraphMetrics, ServiceOutageMetrics};
use sim_kernel::SimTime;
use slo::SloMetrics;
use std::collections::BTreeMap;
use timeline::Timeline;

/// The metrics collectors of a run.
#[derive(Clone, Debug)]
pub struct Metrics {
    /// The bursts of failed requests of each traffic source.
    pub(crate) failure_bursts: Vec<failure_bursts::FailureBursts>,
    /// The causes of failed API requests, and the API server CPU time by client.
    pub(crate) api_failure_causes: api_failure_causes::ApiFailureAndCpuMetrics,
    /// The schedules by which API requests are due.
    pub(crate) schedules: requests::schedule::Schedules,
    /// The events of the run and their causes.
    pub timeline: Timeline,
    /// API requests by client class.
    pub requests: ApiRequestMetrics,
    /// API request metrics for each client that the scenario defines by name.
    pub clients: ClientMetrics,
    /// The reachability of the API endpoint from each client location. A location is a node group in one zone, or an
    /// external client.
    pub ways: ReachabilityMetrics,
    /// The latency of API calls as the Kubernetes SLOs define it.
    pub slo: SloMetrics,
    /// Kubelet request latency inside and outside the zones that faults target.
    pub struck_zone: AffectedZoneLatency,
    /// Rejections and queue waits of API Priority and Fairness.
    pub flow: FlowControlMetrics,
    /// The demand on each control plane resource.
    pub limits: BottleneckMetrics,
    /// The metrics of pod IP address allocation.
    pub addresses: AddressMetrics,
    /// The progress of the cluster's creation.
    pub creation: CreationMetrics,
    /// CoreDNS utilization, failures and delays.
    pub coredns: CoreDnsMetrics,
    /// The image pull metrics.
    pub images: ImagePullMetrics,
    /// The etcd request latency and the watch lag.
    pub inner: ControlPlaneLatency,
    cluster: ClusterMetrics,
    /// The time during which each Service was down or degraded.
    service_outages: ServiceOutageMetrics,
    service_graph: ServiceGraphMetrics,
    pod_counts: PodCountMetrics,
    /// The startup timestamps of the pod that ended the longest recovery, and of the pod that ended the longest
    /// scale-up. A recovery or scale-up ends when its last pod becomes available.
    last_pod_of_longest_wait: BTreeMap<AvailabilityWait, LastPod>,
    /// The reasons why replicas are not serving.
    pod_wait_reasons: PodWaitTracker,
    pod_latency: PodLatency,
    node_scaling: ScalingMetrics,
}

impl Metrics {
    pub(crate) fn of_model(model: &Model) -> Self {
        let mut metrics = Metrics::with_collection(Spec::of(model), model.collection);
        let candidates = crate::ids::Component::ALL.len() as u64 * model.parameters.api_server.count;
        metrics.requests.controller_period = Some(requests::schedule::candidate_period(&model.parameters) / candidates);
        if let Some(requests::Incident { start, .. }) = requests::Incident::of(model, &[]) {
            metrics.schedules.incident_start = Some(start);
            for log in metrics.requests.logs.iter_mut().chain(&mut metrics.clients.logs) {
                log.expect_incident_at(start);
            }
        }
        metrics
    }

    fn with_collection(spec: Spec<'_>, collection: Collection) -> Self {
        let plan = spec.plan();
        let is_disabled = plan.modes.probes_off;
        let has_latency = !is_disabled && collection.collects_api_latency();
        let counted_from = SimTime::ZERO + plan.warm_up;
        Metrics {
            failure_bursts: vec![failure_bursts::FailureBursts::default(); plan.traffic.sources.len()],
            api_failure_causes: api_failure_causes::ApiFailureAndCpuMetrics::new(plan),
            schedules: requests::schedule::Schedules::new(&plan.workloads, &plan.parameters),
            timeline: Timeline::new(is_disabled),
            requests: ApiRequestMetrics::new(plan.window(), counted_from, is_disabled).with_collection(collection),
            clients: ClientMetrics::new(plan).with_latency_enabled(has_latency),
            ways: ReachabilityMetrics::new(plan),
            slo: SloMetrics::new(counted_from, !has_latency),
            struck_zone: AffectedZoneLatency::from_spec(spec).with_latency_enabled(has_latency),
            flow: FlowControlMetrics::new(counted_from, is_disabled),
            limits: BottleneckMetrics::new(plan.window(), counted_from, is_disabled),
            addresses: AddressMetrics::default(),
            creation: CreationMetrics::default(),
            coredns: CoreDnsMetrics::new(counted_from, DnsRetries::of(&plan.parameters.coredns)),
            inner: ControlPlaneLatency::new(counted_from, !has_latency),
            images: ImagePullMetrics::new(counted_from, is_disabled),
            cluster: ClusterMetrics::new(plan),
            service_outages: ServiceOutageMetrics::default(),
            service_graph: ServiceGraphMetrics::default(),
            pod_counts: PodCountMetrics::default(),
            last_pod_of_longest_wait: BTreeMap::new(),
            pod_wait_reasons: PodWaitTracker::new(plan),
            pod_latency: PodLatency::new(plan),
            node_scaling: ScalingMetrics::new(plan),
        }
    }
}
