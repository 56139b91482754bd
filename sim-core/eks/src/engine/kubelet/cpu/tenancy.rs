//! Keeps a node's CPU tenants in sync with its pods and stress faults.

use super::Cpu;
use super::allocation::plan_node;
use super::instance::{Credits, baseline_mbps};
use super::node::{Machine, NodeCpu};
use super::profile::Qos;
use super::tenant::{Requests, Startup, Tenant};
use super::usage::PodUsage;
use crate::engine::cluster::pod::{Containers, Object};
use crate::engine::kubelet::view::KubeletView;
use crate::engine::traffic::state::Serving;
use crate::ids::{NodeId, PodId};
use crate::objects::InstanceLimits;
use sim_kernel::SimTime;

impl Cpu {
    /// Fast path for a pod that uses no CPU: it changes only a cgroup weight, which has no effect while every demand is
    /// met. Returns whether the fast path applied, so that the node needs no new allocation.
    pub(in crate::engine::kubelet) fn try_sync_idle_pod(
        &mut self,
        view: KubeletView<'_>,
        pod: PodId,
        id: NodeId,
    ) -> bool {
        if view.model.objects.exact || view.uses_cpu(self, pod) || view.faults.cpu_stress_on(id) > 0.0 {
            return false;
        }
        let Some(node) = self.nodes.get(&id) else { return true };
        if node.stress > 0.0 || !node.has_stable_allocation() || node.tenants.iter().any(|tenant| tenant.pod == pod) {
            return false;
        }
        let requests = view.burstable_requests(self, id);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.burstable_requests = requests;
        }
        true
    }

    /// Rebuilds a node's tenants from its pods and faults, and reallocates its CPU.
    pub(in crate::engine::kubelet) fn update_tenants(
        &mut self,
        view: KubeletView<'_>,
        mut serving: Option<&mut Serving>,
        now: SimTime,
        id: NodeId,
    ) {
        let host = &view.cluster.nodes[id.index()];
        let pods: Vec<PodId> = host.pods().iter().copied().filter(|pod| view.uses_cpu(self, *pod)).collect();
        let stress = if host.lives() && !view.cluster.is_micro_vm(id) { view.faults.cpu_stress_on(id) } else { 0.0 };
        let existing = self.nodes.remove(&id);
        if existing.is_some() || !pods.is_empty() || stress > 0.0 {
            let new = || Box::new(NodeCpu::new(now, view.machine(now, id, pods.first().copied())));
            let mut node = existing.unwrap_or_else(new);
            node.wake(self.syncs, &self.profiles);
            (self.are_loads_spread, self.are_samples_current) = (false, false);
            let is_current = |tenant: &Tenant| {
                pods.contains(&tenant.pod) && view.cluster.pods[tenant.pod.index()].entity() == tenant.entity
            };
            node.tenants.extract_if(.., |tenant| !is_current(tenant)).for_each(|tenant| self.retire(tenant));
            for pod in pods {
                let at = node.tenants.iter().position(|tenant| tenant.pod == pod).unwrap_or_else(|| {
                    let state = &view.cluster.pods[pod.index()];
                    let usage = PodUsage::new(state.deployment, state.number(), id);
                    node.tenants.push(Tenant::new(pod, state.entity(), usage));
                    node.tenants.len() - 1
                });
                view.update_tenant(now, self, serving.as_deref_mut(), &mut node.tenants[at]);
            }
            node.stress = stress * node.machine.cores;
            node.burstable_requests = view.burstable_requests(self, id);
            node.is_outdated = true;
            let stream = serving.map(|serving| &mut serving.stream);
            plan_node(now, id, &mut node, &self.profiles, stream);
            self.nodes.insert(id, node);
        }
    }
}

impl KubeletView<'_> {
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
            || self.faults.stress_in(self.cluster, pod, SimTime::MAX).milli_cpu > 0
    }

    fn update_tenant(&self, now: SimTime, cpu: &Cpu, serving: Option<&mut Serving>, tenant: &mut Tenant) {
        let (state, profile) = (&self.cluster.pods[tenant.pod.index()], &cpu.profiles[tenant.workload.index()]);
        let runs = (state.object(), state.containers()) == (Object::Bound, Containers::Running);
        tenant.takes_load = profile.has_load && runs && state.is_ready();
        tenant.stress = self.faults.stress_in(self.cluster, tenant.pod, SimTime::MAX).milli_cpu as f64;
        tenant.startup = match state.containers() {
            Containers::Started => tenant.startup.or(profile.startup.map(|startup| Startup::new(now, startup))),
            _ => None,
        };
        tenant.probers =
            if runs { tenant.probers.or_else(|| self.startup(tenant.pod).load_probers(now, profile)) } else { None };
        // A starting pod serves nothing, and its share would be taken from the others.
        if tenant.requests.is_none()
            && state.containers() != Containers::Started
            && let Some(serving) = serving.filter(|serving| serving.pods.contains_key(&tenant.pod))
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
        if self.cluster.is_micro_vm(node) {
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
