//! Updates a node's list of CPU-using pods (`CpuConsumer`s) when its pods or stress faults change.

use super::CpuModel;
use super::allocation::reallocate_node;
use super::consumer::{CpuConsumer, RequestHandlingCpu, StartupProgress};
use super::instance_limits::{CpuCredits, baseline_mbps};
use super::node::{NodeCapacity, NodeCpu};
use super::profile::QosClass;
use super::usage::PodUsage;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::kubelet::node_memory::has_running_containers;
use crate::engine::kubelet::view::KubeletView;
use crate::engine::traffic::state::TrafficState;
use crate::ids::{NodeId, PodId};
use crate::objects::InstanceLimits;
use sim_kernel::SimTime;

impl CpuModel {
    /// Handles a change to a pod that uses no CPU. Such a pod affects only the cgroup weights, which matter only when
    /// the node is short of CPU. If the node's allocation cannot change, this updates the weights and returns true.
    /// Otherwise it returns false, and the caller must reallocate the node's CPU.
    pub(in crate::engine::kubelet) fn try_update_weights_for_idle_pod(
        &mut self,
        view: KubeletView<'_>,
        pod: PodId,
        id: NodeId,
    ) -> bool {
        if view.model.objects.exact || view.uses_cpu(self, pod) || view.faults.node_cpu_stress_fraction(id) > 0.0 {
            return false;
        }
        let Some(node) = self.nodes.get(id) else { return true };
        if node.stress_milli_cpu > 0.0
            || !node.has_stable_allocation()
            || node.consumers.iter().any(|consumer| consumer.pod == pod)
        {
            return false;
        }
        let requests = view.burstable_cpu_requests(self, id);
        if let Some(node) = self.nodes.activate(id) {
            node.burstable_cpu_requests = requests;
        }
        true
    }

    /// Rebuilds a node's list of CPU-using pods and its stress demand, and reallocates the node's CPU.
    pub(in crate::engine::kubelet) fn update_consumers(
        &mut self,
        view: KubeletView<'_>,
        mut traffic_state: Option<&mut TrafficState>,
        now: SimTime,
        id: NodeId,
    ) {
        let host = &view.cluster.nodes[id.index()];
        let pods: Vec<PodId> = host.pods().iter().copied().filter(|pod| view.uses_cpu(self, *pod)).collect();
        let stress = if host.is_running() && !view.cluster.is_micro_vm(id) {
            view.faults.node_cpu_stress_fraction(id)
        } else {
            0.0
        };
        let existing = self.nodes.remove(id);
        if existing.is_some() || !pods.is_empty() || stress > 0.0 {
            let new = || Box::new(NodeCpu::new(now, view.node_capacity(now, id, pods.first().copied())));
            let mut node = existing.unwrap_or_else(new);
            node.catch_up(now, traffic_state.as_deref_mut(), self.sync_schedule, &self.workload_profiles);
            self.is_load_distribution_current = false;
            self.are_samples_current = false;
            self.remove_stopped_consumers(view, id, &mut node, &pods);
            for (index, pod) in pods.into_iter().enumerate() {
                let consumer = view.find_or_add_consumer(&mut node.consumers, index, pod, id);
                let received_load = consumer.receives_load;
                view.update_consumer(now, self, traffic_state.as_deref_mut(), consumer);
                match (received_load, consumer.receives_load) {
                    (false, true) => self.load_receivers.add(consumer.workload, id),
                    (true, false) => self.load_receivers.remove(consumer.workload, id),
                    _ => {}
                }
            }
            node.stress_milli_cpu = stress * node.instance_capacity.total_milli_cpu;
            node.burstable_cpu_requests = view.burstable_cpu_requests(self, id);
            node.needs_reallocation = true;
            let traffic = traffic_state.map(|traffic_state| &mut traffic_state.simulation);
            reallocate_node(now, id, &mut node, &self.workload_profiles, traffic);
            self.nodes.insert(id, node);
        }
    }

    /// Removes the consumers that are not among `pods`, or whose pod id now belongs to another pod.
    fn remove_stopped_consumers(&mut self, view: KubeletView<'_>, id: NodeId, node: &mut NodeCpu, pods: &[PodId]) {
        let is_current = |consumer: &CpuConsumer| {
            pods.contains(&consumer.pod) && view.cluster.pods[consumer.pod.index()].entity() == consumer.pod_entity
        };
        for consumer in node.consumers.extract_if(.., |consumer| !is_current(consumer)) {
            if consumer.receives_load {
                self.load_receivers.remove(consumer.workload, id);
            }
            self.save_terminated_usage(consumer);
        }
    }
}

impl KubeletView<'_> {
    /// Returns whether a pod's containers are running and have any configured CPU usage.
    fn uses_cpu(&self, cpu: &CpuModel, pod: PodId) -> bool {
        let state = &self.cluster.pods[pod.index()];
        if !has_running_containers(state) || matches!(state.object(), PodObjectState::Finished | PodObjectState::Gone) {
            return false;
        }
        let profile = &cpu.workload_profiles[state.deployment.index()];
        profile.uses_cpu()
            || state.containers() == Containers::Started && profile.startup.is_some()
            || self.faults.pod_stress_demand(self.cluster, pod, SimTime::MAX).milli_cpu > 0
    }

    /// The search starts at `likely_index`, because the consumers are mostly in the order of the node's pods.
    fn find_or_add_consumer<'c>(
        &self,
        consumers: &'c mut Vec<CpuConsumer>,
        likely_index: usize,
        pod: PodId,
        node: NodeId,
    ) -> &'c mut CpuConsumer {
        let mut positions = (likely_index..consumers.len()).chain(0..likely_index);
        let at = positions.find(|at| consumers[*at].pod == pod).unwrap_or_else(|| {
            let state = &self.cluster.pods[pod.index()];
            let usage = PodUsage::new(state.deployment, state.number(), node);
            consumers.push(CpuConsumer::new(pod, state.entity(), usage));
            consumers.len() - 1
        });
        &mut consumers[at]
    }

    fn update_consumer(
        &self,
        now: SimTime,
        cpu: &CpuModel,
        traffic_state: Option<&mut TrafficState>,
        consumer: &mut CpuConsumer,
    ) {
        let state = &self.cluster.pods[consumer.pod.index()];
        let profile = &cpu.workload_profiles[consumer.workload.index()];
        let is_running = (state.object(), state.containers()) == (PodObjectState::Bound, Containers::Running);
        consumer.receives_load = profile.has_configured_load && is_running && state.is_ready();
        consumer.stress_milli_cpu =
            self.faults.pod_stress_demand(self.cluster, consumer.pod, SimTime::MAX).milli_cpu as f64;
        consumer.startup = match state.containers() {
            Containers::Started => {
                consumer.startup.or(profile.startup.map(|startup| StartupProgress::new(now, startup)))
            }
            _ => None,
        };
        consumer.probers = if is_running {
            consumer.probers.or_else(|| self.pod_startup(consumer.pod).create_probers(now, profile))
        } else {
            None
        };
        // A starting pod serves no application requests yet. It gets no CPU for requests, because that CPU would be
        // taken from the other pods.
        if consumer.request_handling.is_none()
            && state.containers() != Containers::Started
            && let Some(traffic_state) =
                traffic_state.filter(|traffic_state| traffic_state.pods.contains_key(&consumer.pod))
        {
            consumer.request_handling = traffic_state
                .simulation
                .at(now)
                .pod_cpu(sim_traffic::PodId(consumer.pod.0))
                .map(RequestHandlingCpu::new);
        }
    }

    fn burstable_cpu_requests(&self, cpu: &CpuModel, node: NodeId) -> u64 {
        let pods = self.cluster.nodes[node.index()].pods().iter().map(|pod| &self.cluster.pods[pod.index()]);
        let active = pods.filter(|pod| matches!(pod.object(), PodObjectState::Bound | PodObjectState::Terminating));
        let profiles = active.map(|pod| &cpu.workload_profiles[pod.deployment.index()]);
        profiles.filter(|profile| profile.qos == QosClass::Burstable).map(|profile| profile.pod_cpu_request).sum()
    }

    /// Returns the CPU and network capacity of a node. `pod` is any pod on the node. A Fargate node's capacity is the
    /// Fargate size of that pod.
    fn node_capacity(&self, now: SimTime, node: NodeId, pod: Option<PodId>) -> NodeCapacity {
        if self.cluster.is_micro_vm(node) {
            let size = pod.and_then(|pod| self.fargate.launcher().size_of(self.cluster.pods[pod.index()].deployment));
            let milli_cpu = size.map_or(1, |size| size.milli_cpu);
            let (total_milli_cpu, network_mbps) = (milli_cpu as f64, baseline_mbps("", milli_cpu / 1000));
            return NodeCapacity {
                total_milli_cpu,
                allocatable_milli_cpu: total_milli_cpu,
                is_fargate: true,
                credits: None,
                network_mbps,
            };
        }
        let (state, default_limits) = (&self.cluster.nodes[node.index()], InstanceLimits::default());
        let (offering, group) = (self.model.cluster.offering(state.offering), state.group.index());
        let limits = self
            .model
            .objects
            .cpu
            .node_groups
            .get(&self.model.cluster.node_groups[group].name)
            .unwrap_or(&default_limits);
        let (vcpu, instance_type) = (offering.vcpu().max(1), &offering.instance_type);
        // An instance that was launched before the run, and has been idle since the run began, has the maximum CPU
        // credit balance. An infinite age produces that balance.
        let age = match state.launched {
            Some(launched) => Some(now.saturating_since(launched).as_secs_f64()),
            None => (now > SimTime::ZERO).then_some(f64::INFINITY),
        };
        NodeCapacity {
            total_milli_cpu: 1000.0 * vcpu as f64,
            allocatable_milli_cpu: offering.allocatable.milli_cpu as f64,
            is_fargate: false,
            credits: CpuCredits::for_instance(instance_type, vcpu, limits.has_unlimited_credits, age),
            network_mbps: limits.network_mbps.unwrap_or_else(|| baseline_mbps(instance_type, vcpu)),
        }
    }
}
