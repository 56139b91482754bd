//! Keeps a node's CPU tenants in sync with its pods and stress faults.

use super::plan_node;
use crate::engine::cluster::pod::{Containers, Object};
use crate::engine::kubelet::cpu::Cpu;
use crate::engine::kubelet::cpu::instance::{Credits, baseline_mbps};
use crate::engine::kubelet::cpu::node::{Machine, NodeCpu};
use crate::engine::kubelet::cpu::profile::Qos;
use crate::engine::kubelet::cpu::tenant::{Requests, Startup, Tenant};
use crate::engine::kubelet::cpu::usage::PodUsage;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::objects::InstanceLimits;
use sim_kernel::SimTime;

impl World {
    /// Updates the CPU model after a pod has changed, or a fault on the pod or its node has begun or ended.
    #[inline]
    pub(crate) fn cpu_follows_pod(&mut self, now: SimTime, pod: PodId) {
        if self.cpu.is_some()
            && let Some(node) = self.cluster.pods[pod.index()].node
            && !self.follow_idle_pod(pod, node)
        {
            self.update_tenants(now, node);
        }
    }

    /// Fast path for a pod that uses no CPU: it changes only a cgroup weight, which has no effect while every demand is
    /// met. Returns whether the fast path applied, so that the node needs no new allocation.
    fn follow_idle_pod(&mut self, pod: PodId, id: NodeId) -> bool {
        let Some(cpu) = self.cpu.as_deref().filter(|_| !self.model.objects.exact) else { return false };
        if self.uses_cpu(cpu, pod) || self.cpu_stress_on(id) > 0.0 {
            return false;
        }
        let Some(node) = cpu.nodes.get(&id) else { return true };
        if node.stress > 0.0 || !node.keeps_its_plan() || node.tenants.iter().any(|tenant| tenant.pod == pod) {
            return false;
        }
        let requests = self.burstable_requests(cpu, id);
        if let Some(node) = self.cpu.as_deref_mut().and_then(|cpu| cpu.nodes.get_mut(&id)) {
            node.burstable_requests = requests;
        }
        true
    }

    pub(super) fn update_tenants(&mut self, now: SimTime, id: NodeId) {
        let Some(mut cpu) = self.cpu.take() else { return };
        let host = &self.cluster.nodes[id.index()];
        let pods: Vec<PodId> = host.pods().iter().copied().filter(|pod| self.uses_cpu(&cpu, *pod)).collect();
        let stress = if host.lives() && !self.is_micro_vm(id) { self.cpu_stress_on(id) } else { 0.0 };
        let existing = cpu.nodes.remove(&id);
        if existing.is_some() || !pods.is_empty() || stress > 0.0 {
            let new = || Box::new(NodeCpu::new(now, self.machine(now, id, pods.first().copied())));
            let mut node = existing.unwrap_or_else(new);
            node.wake(cpu.syncs, &cpu.profiles);
            (cpu.are_loads_spread, cpu.are_samples_current) = (false, false);
            let is_current = |tenant: &Tenant| {
                pods.contains(&tenant.pod) && self.cluster.pods[tenant.pod.index()].entity() == tenant.entity
            };
            node.tenants.extract_if(.., |tenant| !is_current(tenant)).for_each(|tenant| cpu.retire(tenant));
            for pod in pods {
                let at = node.tenants.iter().position(|tenant| tenant.pod == pod).unwrap_or_else(|| {
                    let state = &self.cluster.pods[pod.index()];
                    let usage = PodUsage::new(state.deployment, state.number(), id);
                    node.tenants.push(Tenant::new(pod, state.entity(), usage));
                    node.tenants.len() - 1
                });
                self.update_tenant(now, &cpu, &mut node.tenants[at]);
            }
            node.stress = stress * node.machine.cores;
            node.burstable_requests = self.burstable_requests(&cpu, id);
            node.is_outdated = true;
            let stream = self.serving.as_deref_mut().map(|serving| &mut serving.stream);
            plan_node(now, id, &mut node, &cpu.profiles, stream);
            cpu.nodes.insert(id, node);
        }
        self.cpu = Some(cpu);
    }

    /// Returns whether a pod's containers are running and have any configured CPU usage.
    fn uses_cpu(&self, cpu: &Cpu, pod: PodId) -> bool {
        let state = &self.cluster.pods[pod.index()];
        let runs = matches!(state.containers(), Containers::Started | Containers::Running | Containers::Stopping);
        if !runs || matches!(state.object(), Object::Finished | Object::Gone) {
            return false;
        }
        let profile = &cpu.profiles[state.deployment.index()];
        profile.uses_cpu()
            || state.containers() == Containers::Started && profile.startup.is_some()
            || self.stress_in(pod, SimTime::MAX).milli_cpu > 0
    }

    fn update_tenant(&mut self, now: SimTime, cpu: &Cpu, tenant: &mut Tenant) {
        let (state, profile) = (&self.cluster.pods[tenant.pod.index()], &cpu.profiles[tenant.workload.index()]);
        let runs = (state.object(), state.containers()) == (Object::Bound, Containers::Running);
        tenant.takes_load = profile.has_load && runs && state.is_ready();
        tenant.stress = self.stress_in(tenant.pod, SimTime::MAX).milli_cpu as f64;
        tenant.startup = match state.containers() {
            Containers::Started => tenant.startup.or(profile.startup.map(|startup| Startup::new(now, startup))),
            _ => None,
        };
        tenant.probers =
            if runs { tenant.probers.or_else(|| self.load_probers(now, tenant.pod, profile)) } else { None };
        // A starting pod serves nothing, and its share would be taken from the others.
        if tenant.requests.is_none()
            && state.containers() != Containers::Started
            && let Some(serving) = self.serving.as_deref_mut().filter(|serving| serving.pods.contains_key(&tenant.pod))
        {
            tenant.requests = serving.stream.at(now).pod_cpu(sim_traffic::PodId(tenant.pod.0)).map(Requests::new);
        }
    }

    fn burstable_requests(&self, cpu: &Cpu, node: NodeId) -> u64 {
        let pods = self.cluster.nodes[node.index()].pods().iter().map(|pod| &self.cluster.pods[pod.index()]);
        let active = pods.filter(|pod| matches!(pod.object(), Object::Bound | Object::Terminating));
        let profiles = active.map(|pod| &cpu.profiles[pod.deployment.index()]);
        profiles.filter(|profile| profile.qos == Qos::Burstable).map(|profile| profile.request).sum()
    }

    /// Returns the capacity of a node. `pod` is any pod on it, which on Fargate determines the size.
    fn machine(&self, now: SimTime, node: NodeId, pod: Option<PodId>) -> Machine {
        if self.is_micro_vm(node) {
            let size = pod.and_then(|pod| self.cluster.fargate.size_of(self.cluster.pods[pod.index()].deployment));
            let milli_cpu = size.map_or(1, |size| size.milli_cpu);
            let (cores, network_mbps) = (milli_cpu as f64, baseline_mbps("", milli_cpu / 1000));
            return Machine { cores, allocatable: cores, is_fargate: true, credits: None, network_mbps };
        }
        let (state, unset) = (&self.cluster.nodes[node.index()], InstanceLimits::default());
        let (offering, group) = (self.model.cluster.offering(state.offering), state.group.index());
        let limits =
            self.model.objects.cpu.node_groups.get(&self.model.cluster.node_groups[group].name).unwrap_or(&unset);
        let (vcpu, instance_type) = (offering.vcpu().max(1), &offering.instance_type);
        // An instance that predates the run and has been idle so far has the maximum credit balance.
        let age = match state.launched {
            Some(launched) => Some(now.saturating_since(launched).as_secs_f64()),
            None => (now > SimTime::ZERO).then_some(f64::INFINITY),
        };
        Machine {
            cores: 1000.0 * vcpu as f64,
            allocatable: offering.allocatable.milli_cpu as f64,
            is_fargate: false,
            credits: Credits::of(instance_type, vcpu, limits.has_unlimited_credits, age),
            network_mbps: limits.network_mbps.unwrap_or_else(|| baseline_mbps(instance_type, vcpu)),
        }
    }
}
