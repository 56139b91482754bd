//! The released method names of the metrics collectors.

use crate::api_op::{ApiOp, ClientClass, Level, Outcome};
use crate::engine::metrics::affected_zone_latency::AffectedZoneLatency;
use crate::engine::metrics::api_clients::ClientMetrics;
use crate::engine::metrics::api_requests::ApiRequestMetrics;
use crate::engine::metrics::bill::{BaselineBill, Bill};
use crate::engine::metrics::bottlenecks::{BottleneckMetrics, Resource, ResourceDemand};
use crate::engine::metrics::control_plane_latency::ControlPlaneLatency;
use crate::engine::metrics::coredns::{CoreDnsMetrics, LookupRates};
use crate::engine::metrics::flow_control::FlowControlMetrics;
use crate::engine::metrics::gauge::Gauge;
use crate::engine::metrics::image_pulls::ImagePullMetrics;
use crate::engine::metrics::ip_addresses::AddressMetrics;
use crate::engine::metrics::slo::SloMetrics;
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::coredns::QueryOutcome;
use crate::ids::{NodeId, OfferingId};
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};
use sim_study::{Metric, Series};

impl AffectedZoneLatency {
    forward!(succeeds => record_success(&mut self, now: SimTime, started_at: SimTime, zone: ZoneId));
}

impl ClientMetrics {
    forward!(ends => record_request(
        &mut self, now: SimTime, started_at: SimTime, client_index: usize, outcome: Outcome
    ));
    forward!(cannot_begin => record_unsent_request(&mut self, now: SimTime, client_index: usize));
    forward!(outage => record_outage(&mut self, client_index: usize, duration: SimDuration));
}

impl ApiRequestMetrics {
    forward!(begins => record_start(&mut self, now: SimTime, op: ApiOp));
    forward!(ends => record_request(&mut self, now: SimTime, started_at: SimTime, op: ApiOp, outcome: Outcome));
    forward!(outage => record_outage(&mut self, class: ClientClass, outage: SimDuration));
    forward!(series => take_series(&mut self, end: SimTime) -> Vec<Series>);
}

impl Bill {
    forward!(standing => baseline(&self, now: SimTime) -> BaselineBill);
    forward!(rents => start_instance_billing(
        &mut self, now: SimTime, node: NodeId, offering: OfferingId, zone: ZoneId, is_public: bool
    ));
    forward!(gets_out => set_instance_nat(&mut self, now: SimTime, node: NodeId, nat: Option<bool>));
    forward!(returns => stop_instance_billing(&mut self, now: SimTime, node: NodeId));
    forward!(takes => add_pod_requests(&mut self, now: SimTime, node: NodeId, milli_cpu: u64, memory_mib: u64));
    forward!(frees => remove_pod_requests(&mut self, now: SimTime, node: NodeId, milli_cpu: u64, memory_mib: u64));
}

impl Resource {
    forward!(words => description(self) -> &'static str);
}

impl BottleneckMetrics {
    forward!(look => sample(
        &mut self, now: SimTime, demands: &[ResourceDemand], peak_usage: &[(Resource, f64)], timeline: &mut Timeline
    ));
}

impl ControlPlaneLatency {
    forward!(etcd_answers => record_etcd_response(&mut self, now: SimTime, sent: SimTime, is_write: bool));
    forward!(watcher_hears => record_watch_lag(&mut self, lag: SimDuration));
}

impl CoreDnsMetrics {
    forward!(look => sample(
        &mut self, now: SimTime, rates: LookupRates, outcome: QueryOutcome, extra_delay: SimDuration, errors: f64
    ) -> Option<bool>);
}

impl FlowControlMetrics {
    forward!(rejected => record_rejection(&mut self, now: SimTime, level: Level));
    forward!(seated => record_dispatch(&mut self, now: SimTime, level: Level, waited: SimDuration));
}

impl Gauge {
    forward!(average => compute_average(&mut self, end: SimTime) -> f64);
    forward!(least => compute_min(&mut self, end: SimTime) -> f64);
    forward!(most => compute_max(&mut self, end: SimTime) -> f64);
    forward!(windows => compute_window_averages(&mut self, end: SimTime) -> Vec<Option<f64>>);
}

impl ImagePullMetrics {
    forward!(pod_waits => on_wait_started(&mut self));
    forward!(pod_waits_no_more => on_wait_ended(&mut self));
    forward!(pod_has_waited => record_wait_time(&mut self, now: SimTime, waited: SimDuration));
    forward!(pod_backs_off => on_first_backoff(&mut self));
    forward!(kubelet_refuses => on_pull_rate_limited(&mut self));
}

impl AddressMetrics {
    forward!(pod_waits => on_wait_started(&mut self));
    forward!(pod_waits_no_more => on_wait_ended(&mut self));
    forward!(subnet_has => record_free_addresses(&mut self, free: u32));
    forward!(node_holds => record_node_addresses(&mut self, addresses: u32));
}

impl SloMetrics {
    forward!(answered => record_response(&mut self, now: SimTime, arrived: SimTime, op: ApiOp));
    forward!(measures => finish_metrics(&mut self) -> Vec<Metric>);
}
