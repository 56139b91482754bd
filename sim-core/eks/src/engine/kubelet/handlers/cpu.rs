//! Connects the CPU model to the cluster. A run has CPU state and events only if the scenario has traffic, a workload
//! with a CPU `load`, or a stress fault.
//!
//! ```text
//! a pod, load or stress fault changes -> the node's CPU is divided again -> requests and pod starts change speed
//! every second (a "sync"): add up the CPU that requests used -> divide each node's CPU again -> run probes
//! every metrics period: pod CPU usage -> metrics-server -> HorizontalPodAutoscaler
//! ```
//!
//! A node whose CPU usage is constant is marked as dormant, and the periodic sync skips it. Just before the node's
//! usage next changes, the usage of all skipped periods is recorded at once. `--exact` disables this optimization.
//!
//! In a large cluster, most syncs also skip the nodes that serve requests with CPU to spare (see `cpu/calm_nodes.rs`).

mod probes;

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Instance;
use crate::engine::event::{Calendar, CpuTimer, Event};
use crate::engine::kubelet::cpu::CpuModel;
use crate::engine::kubelet::cpu::node::SyncSchedule;
use crate::engine::kubelet::cpu::profile::CpuProfile;
use crate::engine::kubelet::cpu::usage::PEAK_WINDOW_SECONDS;
use crate::engine::kubelet::cpu_demand::first_scrape_offset;
use crate::engine::kubelet::state::Kubelets;
use crate::engine::kubelet::view::KubeletView;
use crate::engine::traffic::simulations::TrafficSimulations;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::Change;
use sim_kernel::{SimTime, StreamId};

const FIRST_SYNC_OFFSET_STREAM: StreamId = StreamId::new("cpu/sync-phase");

/// The handler that passes the workloads' loads and the work of starting pods to the CPU model, and scrapes its
/// metrics.
pub(crate) struct CpuHandler<'a> {
    model: &'a Model,
    kubelets: &'a Kubelets,
    cluster: &'a mut ClusterState,
    traffic: &'a mut TrafficSimulations,
    cpu: &'a mut Option<Box<CpuModel>>,
}

impl World {
    #[inline]
    pub(crate) fn cpu_handler(&mut self) -> CpuHandler<'_> {
        CpuHandler {
            model: &self.model,
            kubelets: &self.kubelets,
            cluster: &mut self.cluster,
            traffic: &mut self.traffic,
            cpu: &mut self.cpu,
        }
    }

    /// Creates the CPU model at time zero. Call this after the traffic simulation has started.
    pub(crate) fn start_cpu_model(&mut self, calendar: &mut Calendar) {
        let model = &self.model;
        if !model.uses_cpu() {
            return;
        }
        let profiles = workload_profiles(model);
        let (now, parameters) = (SimTime::ZERO, &model.parameters);
        let syncs =
            SyncSchedule { last_sync_at: now, period: parameters.server.sync_period, warm_up_end: now + model.warm_up };
        let mut cpu = Box::new(CpuModel::new(profiles, syncs, model.pod_autoscalers().iter().any(Option::is_some)));
        // In a run with traffic, the periodic traffic sync calls `sync_cpu`, so no separate event is needed.
        if !model.has_traffic() {
            let first = self.key.draw(FIRST_SYNC_OFFSET_STREAM, 0, 0).part_of(parameters.server.sync_period);
            calendar.schedule(now + first, Event::Cpu(CpuTimer::Sync));
        }
        calendar.schedule(now + first_scrape_offset(model, self.key), Event::Cpu(CpuTimer::Scrape));
        let view = KubeletView {
            model,
            key: self.key,
            cluster: &self.cluster,
            kubelets: &self.kubelets,
            scheduler: &self.scheduler,
            fargate: &self.fargate,
            faults: &self.faults,
        };
        for node in (0..self.cluster.node_count()).map(NodeId) {
            cpu.update_consumers(view, self.traffic.stated.as_deref_mut(), now, node);
        }
        self.cpu = Some(cpu);
        self.cpu_handler().scrape_metrics(now);
    }

    #[cold]
    pub(crate) fn handle_cpu_event(&mut self, now: SimTime, timer: CpuTimer, calendar: &mut Calendar) {
        let period = match timer {
            CpuTimer::Sync => {
                self.sync_cpu(now, calendar);
                self.model.parameters.server.sync_period
            }
            CpuTimer::Scrape => {
                self.cpu_handler().scrape_metrics(now);
                self.model.parameters.hpa.metrics_period
            }
        };
        calendar.schedule(now + period, Event::Cpu(timer));
    }

    /// Records each active node's usage since the last sync, reallocates the CPU, and runs the probes that are due.
    pub(crate) fn sync_cpu(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(cpu) = self.cpu.as_deref_mut() else { return };
        let reader = self.traffic.stated.as_deref_mut().map(|serving| serving.simulation.at(now));
        let mut newly_saturated = Vec::new();
        let long_wait_at = reader.and_then(|reader| reader.long_cpu_wait_at());
        let skips_calm_nodes = cpu.can_skip_calm_nodes(now, &self.model, long_wait_at);
        let mut all_dormant = cpu.is_load_distribution_current && !skips_calm_nodes;
        for (id, node) in cpu.nodes.active_mut() {
            if skips_calm_nodes && node.is_calm {
                continue;
            }
            let is_running = self.cluster.nodes[id.index()].is_running();
            if node.is_dormant && is_running {
                continue;
            }
            node.catch_up_skipped_syncs(cpu.sync_schedule, &cpu.workload_profiles);
            let previous_saturation_seconds = node.usage.current_saturation_seconds;
            if node.accounted_until == now || !is_running {
                node.accounted_until = now;
                all_dormant &= !node.needs_reallocation && node.consumers.is_empty();
                continue;
            }
            node.read_usage(now, now, reader, cpu.sync_schedule, &cpu.workload_profiles);
            if previous_saturation_seconds < PEAK_WINDOW_SECONDS
                && node.usage.current_saturation_seconds >= PEAK_WINDOW_SECONDS
            {
                let is_out_of_credits = node.usable_milli_cpu < node.instance_capacity.total_milli_cpu;
                newly_saturated.push((id, is_out_of_credits));
            }
            node.is_dormant = !self.model.objects.exact && node.is_steady();
            node.is_calm = node.has_calm_usage();
            all_dormant = false;
        }
        cpu.sync_schedule.last_sync_at = now;
        if all_dormant {
            return;
        }
        // A node that stops is activated again by the loss of its pods. An empty node has no pods to lose, so it
        // stays active until it is terminated.
        cpu.nodes.retain_active(|id, node| match node.consumers.is_empty() {
            true => self.cluster.nodes[id.index()].instance() != Instance::Terminated,
            false => !node.is_dormant,
        });
        cpu.are_samples_current = false;
        for (node, is_out_of_credits) in newly_saturated {
            self.kubelet_events().record_cpu_saturation(now, node, is_out_of_credits);
        }
        if let Some(cpu) = self.cpu.as_deref_mut() {
            cpu.distribute_loads(now, &self.kubelets.cpu_loads, self.traffic.stated.as_deref_mut());
        }
        self.probe_pods_under_cpu_load(now, calendar);
    }

    /// Updates the CPU model for one pod. Call this when the pod changes, and when a fault on the pod or its node
    /// begins or ends.
    #[inline]
    pub(crate) fn sync_pod_cpu(&mut self, now: SimTime, pod: PodId) {
        let Some(cpu) = self.cpu.as_deref_mut() else { return };
        let Some(node) = self.cluster.pods[pod.index()].node else { return };
        let view = KubeletView {
            model: &self.model,
            key: self.key,
            cluster: &self.cluster,
            kubelets: &self.kubelets,
            scheduler: &self.scheduler,
            fargate: &self.fargate,
            faults: &self.faults,
        };
        if !cpu.try_update_weights_for_idle_pod(view, pod, node) {
            cpu.update_consumers(view, self.traffic.stated.as_deref_mut(), now, node);
        }
    }
}

impl CpuHandler<'_> {
    /// Redistributes a workload's CPU demand (its `load` setting) among its pods after the demand has changed.
    pub(crate) fn on_load_changed(&mut self, now: SimTime, workload: WorkloadId) {
        if let Some(cpu) = self.cpu.as_deref_mut() {
            cpu.load_receivers.mark_changed(workload);
            cpu.is_load_distribution_current = false;
            cpu.distribute_loads(now, &self.kubelets.cpu_loads, self.traffic.stated.as_deref_mut());
        }
    }

    fn scrape_metrics(&mut self, now: SimTime) {
        let Some(cpu) = self.cpu.as_deref_mut() else { return };
        cpu.distribute_loads(now, &self.kubelets.cpu_loads, self.traffic.stated.as_deref_mut());
        cpu.scrape(now, self.model.objects.exact);
    }

    /// Queues the CPU work that the container runtime needs to start one pod on a node. Returns the time at which that
    /// work will be done. Returns `now` for a Fargate node, because the modelled Fargate start times already include
    /// the work.
    pub(super) fn reserve_for_pod_start(&mut self, now: SimTime, node: NodeId) -> SimTime {
        if self.cluster.is_micro_vm(node) {
            return now;
        }
        let work = self.model.parameters.pod.start_cpu;
        let runtime_milli_cpu = self.cpu.as_deref_mut().map_or(f64::INFINITY, |cpu| {
            cpu.add_container_runtime_work(now, node, work, self.traffic.stated.as_deref_mut())
        });
        let state = &mut self.cluster.nodes[node.index()];
        let milli_cpu =
            runtime_milli_cpu.min(self.model.cluster.offering(state.offering).allocatable.milli_cpu as f64).max(1.0);
        state.queue_pod_start_work(now, work.scaled(1000.0 / milli_cpu))
    }
}

fn workload_profiles(model: &Model) -> Vec<CpuProfile> {
    // A workload has a load if it starts with one, or if a step sets one.
    let mut has_load = vec![false; model.workload_count()];
    for (index, spec) in model.deployments.iter().enumerate() {
        has_load[index] = spec.control.load_milli_cpu.is_some();
    }
    for step in &model.steps {
        if let Change::ChangeLoad { deployment, .. } = step.change {
            has_load[deployment] = true;
        }
    }
    has_load.into_iter().enumerate().map(|(index, has_load)| CpuProfile::for_workload(model, index, has_load)).collect()
}
