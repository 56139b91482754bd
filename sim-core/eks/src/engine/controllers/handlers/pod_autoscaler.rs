//! The HorizontalPodAutoscaler controller, which syncs every 15 seconds by default:
//!
//! ```text
//! load -> metrics-server scrape -> sync: ReadMetrics -> usage ratio and policies -> ScaleDeployment
//! ```

use super::control_loop::ControllerTimers;
use crate::api_op::ApiOp;
use crate::engine::controllers::pod_autoscaler::{Autoscaler, HpaDefaults, MetricsServer, PodMetricSamples};
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::{InvolvedObjects, Message};
use crate::engine::world::World;
use crate::ids::{Controller, WorkloadId};
use crate::model::Model;
use crate::objects::Metric;
use crate::plan::workload_names::workloads_with_full_name;
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::{SimTime, StreamId};

const HPA_CONTROLLER: Controller = Controller::HorizontalPodAutoscaler;
const FIRST_SYNC_OFFSET_STREAM: StreamId = StreamId::new("autoscaler/phase");

impl World {
    /// Sets the total CPU load on a workload's pods, in millicores. `step_index` identifies the scenario step that
    /// does this.
    pub(crate) fn set_cpu_load(&mut self, now: SimTime, step_index: u32, workload: WorkloadId, milli_cpu: u64) {
        let name = &self.model.deployments[workload.index()].name;
        let message = || format!("CPU load on {name} changes to {milli_cpu}m");
        let involved = InvolvedObjects::from(workload).with_dedup_key(u64::from(step_index));
        let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::WorkloadLoad, involved, message);
        self.kubelets.set_cpu_load(now, workload, milli_cpu, cause);
        self.cpu_handler().on_load_changed(now, workload);
    }

    /// Starts the sync of a workload's HPA by reading its metrics. Returns `true` if the sync still has to wait for an
    /// API response.
    pub(super) fn sync_hpa(&mut self, now: SimTime, workload: WorkloadId, calendar: &mut Calendar) -> bool {
        let Some(response_time) = self.try_read_hpa_metrics_without_events(now, workload) else {
            let cause = self.kubelets.cpu_load_cause(workload.index());
            self.queue_controller_request(now, ApiOp::ReadMetrics(workload), cause, calendar);
            return true;
        };
        let is_scaling = self.request_hpa_scale_if_needed(now, workload, true, calendar);
        if !is_scaling {
            self.controller_timers().schedule_next_hpa_sync(response_time, workload, calendar);
        }
        is_scaling
    }

    /// Continues a sync after its metrics request has succeeded or failed.
    pub(super) fn on_hpa_metrics_response(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        succeeded: bool,
        calendar: &mut Calendar,
    ) {
        if !self.request_hpa_scale_if_needed(now, workload, succeeded, calendar) {
            self.finish_hpa_sync(now, workload, calendar);
        }
    }

    /// Computes the desired replicas from the metrics, and sends a scale request if they differ from the current
    /// replicas. Returns whether a request was sent.
    fn request_hpa_scale_if_needed(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        has_metrics: bool,
        calendar: &mut Calendar,
    ) -> bool {
        let current = self.cluster.deployments[workload.index()].desired_replicas();
        let server = MetricsServer {
            model: &self.model,
            key: self.key,
            faults: &self.faults,
            cluster: &self.cluster,
            controllers: &self.controllers,
            kubelets: &self.kubelets,
            cpu_model: self.cpu.as_deref(),
            load_history: self.traffic.stated.as_deref().and_then(|traffic| traffic.load_history_of(workload)),
        };
        let samples = if has_metrics { server.read_samples(now, workload) } else { PodMetricSamples::default() };
        if let Some(source) = samples.failed_source {
            let message = || {
                let name = &self.model.deployments[workload.index()].name;
                let source = &self.model.deployments[source.index()].name;
                Message::from(format!("the HorizontalPodAutoscaler of {name} gets no metrics from {source}"))
                    .with_reason(source)
            };
            let cause = self.cluster.deployments[source.index()].story;
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::DeploymentNoMetrics, workload, message);
        }
        let defaults = HpaDefaults::from_parameters(&self.model.parameters);
        let replicas = self.controllers.pod_autoscalers[workload.index()].sync(now, current, samples, defaults);
        if replicas != current {
            let cause = self.kubelets.cpu_load_cause(workload.index());
            self.queue_controller_request(now, ApiOp::ScaleDeployment(workload, replicas), cause, calendar);
        }
        replicas != current
    }

    /// Ends the sync of a workload's HPA, and schedules the next sync.
    pub(super) fn finish_hpa_sync(&mut self, now: SimTime, workload: WorkloadId, calendar: &mut Calendar) {
        self.controller_timers().schedule_next_hpa_sync(now, workload, calendar);
        self.finish_controller_sync(now, HPA_CONTROLLER, workload.0, true, calendar);
    }
}

impl ControllerTimers<'_> {
    /// Starts the HPA controller on a newly elected controller manager, with an empty history of recommendations. Each
    /// HPA first syncs at a random time within one sync period.
    pub(super) fn start_hpa_controller(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        let period = self.model.parameters.hpa.sync_period;
        let metrics_server = Spec::of(self.model).metrics_server();
        for (index, spec) in self.model.pod_autoscalers().into_iter().enumerate() {
            let Some(spec) = spec else { continue };
            let requests = spec.metrics.iter().map(|metric| self.model.metric_request(index, metric).ok()).collect();
            let sources = spec.metrics.iter().map(|metric| sources_of(metric, metrics_server, self.model)).collect();
            self.controllers.pod_autoscalers[index] = Autoscaler::new(spec, requests).served_by(sources);
            let phase = self.key.draw(FIRST_SYNC_OFFSET_STREAM, index as u64, u64::from(generation)).uniform();
            calendar.schedule(now + period.scaled(phase), Event::Work(HPA_CONTROLLER, index as u32, generation));
        }
    }

    /// Records that an HPA's sync ends at `end`, and schedules the next sync for one sync period after `end`.
    fn schedule_next_hpa_sync(&mut self, end: SimTime, workload: WorkloadId, calendar: &mut Calendar) {
        let replicas = self.cluster.deployments[workload.index()].desired_replicas();
        let defaults = HpaDefaults::from_parameters(&self.model.parameters);
        self.controllers.pod_autoscalers[workload.index()].finish_sync(end, replicas, defaults);
        let Some((_, generation)) = self.api.leader(HPA_CONTROLLER.component()) else { return };
        let next_sync = end + self.model.parameters.hpa.sync_period;
        calendar.schedule(next_sync, Event::Work(HPA_CONTROLLER, workload.0, generation));
    }
}

/// Returns the workloads that serve a metric.
fn sources_of(metric: &Metric, metrics_server: Option<usize>, model: &Model) -> Vec<WorkloadId> {
    let workloads = match metric {
        Metric::Resource { .. } => Vec::from_iter(metrics_server),
        Metric::Load(load) => {
            load.served_by.iter().filter_map(|name| workloads_with_full_name(model, name).next()).collect()
        }
        _ => Vec::new(),
    };
    workloads.into_iter().map(|index| WorkloadId(index as u32)).collect()
}
