//! Divides each workload's configured CPU `load` among its pods, and reallocates the CPU of their nodes. Also samples
//! the pods' CPU usage for metrics-server.

use super::CpuModel;
use super::consumer::{CpuConsumer, RequestHandlingAllocation};
use super::node::NodeCpu;
use super::profile::CpuProfile;
use crate::engine::kubelet::cpu_demand::Load;
use crate::engine::traffic::state::TrafficState;
use crate::ids::NodeId;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::Traffic;

impl CpuModel {
    /// Divides each workload's configured CPU `load` among its ready pods. Then reallocates the CPU of the nodes whose
    /// demand has changed.
    pub(in crate::engine::kubelet) fn distribute_loads(
        &mut self,
        now: SimTime,
        loads: &[Load],
        mut traffic_state: Option<&mut TrafficState>,
    ) {
        if !std::mem::replace(&mut self.is_load_distribution_current, true) {
            divide_loads_among_ready_pods(self, now, loads, traffic_state.as_deref_mut());
        }
        let mut traffic = traffic_state.map(|traffic_state| &mut traffic_state.simulation);
        for (id, node) in self.nodes.active_mut().filter(|(_, node)| node.needs_reallocation) {
            self.are_samples_current = false;
            reallocate_node(now, id, node, &self.workload_profiles, traffic.as_deref_mut());
        }
    }

    /// Samples each pod's CPU usage for metrics-server. If no allocation has changed since the last scrape, the
    /// previous samples are reused. `is_exact` turns this reuse off.
    pub(in crate::engine::kubelet) fn scrape(&mut self, now: SimTime, is_exact: bool) {
        if std::mem::replace(&mut self.are_samples_current, true) && !is_exact {
            return self.metrics_server_samples.record_unchanged_scrape(now);
        }
        let consumers = self.nodes.values_mut().flat_map(|node| &mut node.consumers);
        let samples = consumers.filter_map(|consumer| {
            Some((consumer.pod, consumer.sample(&self.workload_profiles[consumer.workload.index()])?))
        });
        self.metrics_server_samples.replace(now, samples);
    }

    /// Queues `work`, the CPU time that the container runtime needs to start a pod. Returns the maximum millicores that
    /// the runtime can get on the node.
    pub(in crate::engine::kubelet) fn add_container_runtime_work(
        &mut self,
        now: SimTime,
        node: NodeId,
        work: SimDuration,
        traffic: Option<&mut TrafficState>,
    ) -> f64 {
        let Some(state) = self.nodes.activate(node) else { return f64::INFINITY };
        state.catch_up(now, traffic, self.sync_schedule, &self.workload_profiles);
        state.pending_container_runtime_work += 1000.0 * work.as_secs_f64();
        state.needs_reallocation = true;
        state.max_container_runtime_milli_cpu(&self.workload_profiles)
    }
}

/// Divides each workload's configured CPU `load` among its ready pods.
fn divide_loads_among_ready_pods(
    cpu: &mut CpuModel,
    now: SimTime,
    loads: &[Load],
    mut traffic: Option<&mut TrafficState>,
) {
    let changed_nodes = cpu.load_receivers.take_changed_nodes();
    let load_of = |consumer: &CpuConsumer| {
        let workload = consumer.workload;
        if !consumer.receives_load {
            return 0.0;
        }
        let request_load = cpu.workload_profiles[workload.index()].server.map_or(0, |it| it.load_replaced_by_traffic);
        let total = loads[workload.index()].current_milli_cpu().saturating_sub(request_load);
        total as f64 / cpu.load_receivers.count(workload) as f64
    };
    for id in changed_nodes {
        let Some(node) = cpu.nodes.activate(id) else { continue };
        if node.consumers.iter().any(|consumer| consumer.load_milli_cpu != load_of(consumer)) {
            node.catch_up(now, traffic.as_deref_mut(), cpu.sync_schedule, &cpu.workload_profiles);
            for consumer in &mut node.consumers {
                consumer.load_milli_cpu = load_of(consumer);
            }
            node.needs_reallocation = true;
        }
    }
}

/// Reallocates a node's CPU. If the CPU for a pod's application requests has changed, sends the new allocation to the
/// traffic simulation.
pub(super) fn reallocate_node(
    now: SimTime,
    id: NodeId,
    node: &mut NodeCpu,
    profiles: &[CpuProfile],
    traffic: Option<&mut Traffic>,
) {
    if !node.needs_reallocation {
        return;
    }
    node.allocate(now, profiles);
    let Some(traffic) = traffic else { return };
    if let Some(capacity) = node.request_handling_capacity
        && node.applied_request_handling_capacity != Some(capacity)
    {
        node.applied_request_handling_capacity = Some(capacity);
        traffic.set_node_cpu(now, sim_traffic::NodeId(id.0), capacity);
    }
    for consumer in &mut node.consumers {
        let Some(requests) = &mut consumer.request_handling else { continue };
        let Some(new) = requests.allocation else { continue };
        if requests.applied_allocation == Some(new) {
            continue;
        }
        let previous = requests.applied_allocation.replace(new);
        let pod = sim_traffic::PodId(consumer.pod.0);
        let limit = |it: RequestHandlingAllocation| (it.remaining_limit_milli_cpu, it.unthrottled_percent);
        if previous.map(limit) != Some(limit(new)) {
            traffic.set_cpu_window(now, pod, f64::from(new.unthrottled_percent) / 100.0);
            traffic.change(now, sim_traffic::Change::PodCpu(pod, new.remaining_limit_milli_cpu));
        }
        traffic.set_cpu_share(now, pod, new.guaranteed_milli_cpu, new.can_use_idle_cores);
        traffic.set_cpu_allowance(now, pod, new.immediate_milli_cpu);
    }
}
