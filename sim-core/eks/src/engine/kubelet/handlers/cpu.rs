//! Connects the CPU model to the cluster. A run without traffic, `load` or stress has no CPU state or events.
//!
//! ```text
//! pods, load, stress, starts --immediately--> node allocation -> shares of requests, speed of starts
//! each second: usage of requests -> node accounting -> new allocation -> probes
//! each metrics period: pod usage -> metrics-server -> HorizontalPodAutoscaler
//! ```
//!
//! A node with constant usage is dormant: its syncs are accounted for in bulk before it changes. `--exact` turns that
//! off.

mod probes;
mod tenants;

use crate::engine::event::{Calendar, CpuStep, Event};
use crate::engine::kubelet::cpu::Cpu;
use crate::engine::kubelet::cpu::node::{NodeCpu, Syncs};
use crate::engine::kubelet::cpu::profile::Profile;
use crate::engine::kubelet::cpu::tenant::{Grant, Tenant};
use crate::engine::kubelet::cpu::usage::WINDOW;
use crate::engine::kubelet::load::Load;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::plan::Change;
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};
use sim_traffic::Traffic;

const SYNC_PHASE: Purpose = Purpose::new("cpu/sync-phase");
const SCRAPE_PHASE: Purpose = Purpose::new("autoscaler/scrape");

impl World {
    /// Creates the CPU model at time zero. Must run after the traffic has started.
    pub(crate) fn cpu_begins(&mut self, calendar: &mut Calendar) {
        let plan = &self.model;
        if !plan.uses_cpu() {
            return;
        }
        let mut has_load = vec![false; plan.workload_count()];
        for (has_load, planned) in has_load.iter_mut().zip(&plan.deployments) {
            *has_load = planned.control.load_milli_cpu.is_some();
        }
        for step in &plan.steps {
            if let Change::ChangeLoad { deployment, .. } = step.change {
                has_load[deployment] = true;
            }
        }
        let profiles = has_load.into_iter().enumerate().map(|(index, has)| Profile::of(plan, index, has)).collect();
        let (now, parameters) = (SimTime::ZERO, &plan.parameters);
        let syncs = Syncs { latest: now, period: parameters.server.sync_period, counted_from: now + plan.warm_up };
        self.cpu = Some(Box::new(Cpu { profiles, syncs, ..Cpu::default() }));
        // With traffic, the traffic sync also syncs the CPU.
        if !plan.has_traffic() {
            let first = self.key.draw(SYNC_PHASE, 0, 0).part_of(parameters.server.sync_period);
            calendar.schedule(now + first, Event::Cpu(CpuStep::Sync));
        }
        calendar.schedule(now + self.scrape_phase(), Event::Cpu(CpuStep::Scrape));
        (0..self.cluster.node_count()).for_each(|node| self.update_tenants(now, NodeId(node)));
        self.take_cpu_samples(now);
    }

    /// Returns whether a CPU shortage would affect any pod.
    pub(crate) fn has_cpu_users(&self) -> bool {
        let mut profiles = self.cpu.iter().flat_map(|cpu| &cpu.profiles);
        profiles.any(|profile| profile.uses_cpu() || profile.startup.is_some())
    }

    /// Returns the offset of metrics-server's scrapes within their period.
    pub(crate) fn scrape_phase(&self) -> SimDuration {
        self.model.parameters.hpa.metrics_period.scaled(self.key.draw(SCRAPE_PHASE, 0, 0).uniform())
    }

    #[cold]
    pub(crate) fn cpu_is_due(&mut self, now: SimTime, step: CpuStep, calendar: &mut Calendar) {
        let period = match step {
            CpuStep::Sync => {
                self.cpu_syncs(now, calendar);
                self.model.parameters.server.sync_period
            }
            CpuStep::Scrape => {
                self.take_cpu_samples(now);
                self.model.parameters.hpa.metrics_period
            }
        };
        calendar.schedule(now + period, Event::Cpu(step));
    }

    pub(crate) fn cpu_syncs(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(cpu) = self.cpu.as_deref_mut() else { return };
        let reader = self.serving.as_deref_mut().map(|serving| serving.stream.at(now));
        let (mut newly_saturated, mut all_dormant) = (Vec::new(), cpu.are_loads_spread);
        for (id, node) in &mut cpu.nodes {
            let lives = self.cluster.nodes[id.index()].lives();
            if node.is_resting && lives {
                continue;
            }
            node.wake(cpu.syncs, &cpu.profiles);
            let (since, was_saturated_for) = (node.accounted, node.usage.saturated_for);
            if since == now || !lives {
                node.accounted = now;
                all_dormant &= !node.is_outdated && node.tenants.is_empty();
                continue;
            }
            for tenant in &mut node.tenants {
                if let Some(requests) = &mut tenant.requests
                    && let Some(reading) = reader.and_then(|reader| reader.pod_cpu(sim_traffic::PodId(tenant.pod.0)))
                {
                    requests.read(reading, (now - since).as_secs_f64());
                }
            }
            node.account(now, &cpu.profiles, since >= SimTime::ZERO + self.model.warm_up);
            if was_saturated_for < WINDOW && node.usage.saturated_for >= WINDOW {
                newly_saturated.push((*id, node.capacity < node.machine.cores));
            }
            node.is_resting = !self.model.objects.exact && node.is_steady();
            all_dormant = false;
        }
        cpu.syncs.latest = now;
        if all_dormant {
            return;
        }
        cpu.are_samples_current = false;
        for (node, is_out_of_credits) in newly_saturated {
            self.note_saturation(now, node, is_out_of_credits);
        }
        self.spread_loads(now);
        self.kubelets_probe_loaded_pods(now, calendar);
    }

    fn note_saturation(&mut self, now: SimTime, node: NodeId, is_out_of_credits: bool) {
        let (kind, text) = match is_out_of_credits {
            true => (EventKind::CpuNoCredits, "has no CPU credits left and is throttled to its baseline"),
            false => (EventKind::CpuSaturated, "has been at full CPU utilization for 10s"),
        };
        let zone = self.cluster.zone_of(node);
        let text = format!("node in {} {text}", self.zone_name(zone));
        self.metrics.timeline.record(now, Weight::Step, self.faults.latest, kind, zone, || text);
    }

    /// Divides each workload's `load` among its ready pods, and reallocates the CPU of outdated nodes.
    fn spread_loads(&mut self, now: SimTime) {
        let Some(cpu) = self.cpu.as_deref_mut() else { return };
        if !std::mem::replace(&mut cpu.are_loads_spread, true) {
            divide_loads(cpu, &self.cluster.loads);
        }
        let mut stream = self.serving.as_deref_mut().map(|serving| &mut serving.stream);
        for (id, node) in cpu.nodes.iter_mut().filter(|(_, node)| node.is_outdated) {
            cpu.are_samples_current = false;
            plan_node(now, *id, node, &cpu.profiles, stream.as_deref_mut());
        }
    }

    /// Redistributes the loads after a workload's `load` has changed.
    pub(crate) fn cpu_follows_load(&mut self, now: SimTime) {
        if let Some(cpu) = self.cpu.as_deref_mut() {
            cpu.are_loads_spread = false;
        }
        self.spread_loads(now);
    }

    fn take_cpu_samples(&mut self, now: SimTime) {
        self.spread_loads(now);
        let Some(cpu) = self.cpu.as_deref_mut() else { return };
        if std::mem::replace(&mut cpu.are_samples_current, true) && !self.model.objects.exact {
            return cpu.samples.repeat(now);
        }
        let tenants = cpu.nodes.values_mut().flat_map(|node| &mut node.tenants);
        let samples = tenants.filter_map(|it| Some((it.pod, it.sample(&cpu.profiles[it.workload.index()])?)));
        cpu.samples.replace(now, samples);
    }

    /// Adds the container runtime's `work` for a pod start. Returns the most millicores that the runtime can use.
    pub(crate) fn runtime_takes_cpu(&mut self, node: NodeId, work: SimDuration) -> f64 {
        let Some(cpu) = self.cpu.as_deref_mut() else { return f64::INFINITY };
        let Some(state) = cpu.nodes.get_mut(&node) else { return f64::INFINITY };
        state.wake(cpu.syncs, &cpu.profiles);
        state.runtime_work += 1000.0 * work.as_secs_f64();
        state.is_outdated = true;
        state.runtime_share(&cpu.profiles)
    }

    /// Returns when a pod's application began to start, and the time it has since lost to CPU shortage.
    pub(crate) fn startup_delay(&self, now: SimTime, pod: PodId) -> Option<(SimTime, SimDuration)> {
        let tenant = self.cpu.as_ref()?.tenant(pod, self.cluster.pods[pod.index()].node?)?;
        tenant.startup.map(|startup| (startup.began, startup.delay(now)))
    }
}

/// Divides each workload's `load` among its ready pods.
fn divide_loads(cpu: &mut Cpu, loads: &[Load]) {
    let mut ready = vec![0_u32; cpu.profiles.len()];
    cpu.tenants().for_each(|tenant| ready[tenant.workload.index()] += u32::from(tenant.takes_load));
    let share = |((load, profile), ready): ((&Load, &Profile), u32)| {
        let request_load = profile.server.map_or(0, |server| server.load_of_requests);
        load.current().saturating_sub(request_load) as f64 / f64::from(ready)
    };
    let shares: Vec<f64> = loads.iter().zip(&cpu.profiles).zip(ready).map(share).collect();
    let load_of = |tenant: &Tenant| if tenant.takes_load { shares[tenant.workload.index()] } else { 0.0 };
    for node in cpu.nodes.values_mut() {
        if node.tenants.iter().any(|tenant| tenant.load != load_of(tenant)) {
            node.wake(cpu.syncs, &cpu.profiles);
            node.tenants.iter_mut().for_each(|tenant| tenant.load = load_of(tenant));
            node.is_outdated = true;
        }
    }
}

/// Reallocates a node's CPU and sends the changed grants to the stream.
fn plan_node(now: SimTime, id: NodeId, node: &mut NodeCpu, profiles: &[Profile], stream: Option<&mut Traffic>) {
    if !node.is_outdated {
        return;
    }
    node.plan(now, profiles);
    let Some(stream) = stream else { return };
    if let Some(pool) = node.pool.filter(|pool| node.told_pool.replace(*pool) != Some(*pool)) {
        stream.set_node_cpu(now, sim_traffic::NodeId(id.0), pool);
    }
    for tenant in &mut node.tenants {
        let Some(requests) = &mut tenant.requests else { continue };
        let Some(grant) = requests.grant.filter(|grant| requests.told != Some(*grant)) else { continue };
        let pod = sim_traffic::PodId(tenant.pod.0);
        let limit = |grant: Grant| (grant.quota, grant.running_percent);
        if requests.told.replace(grant).map(limit) != Some(limit(grant)) {
            stream.set_cpu_window(now, pod, f64::from(grant.running_percent) / 100.0);
            stream.change(now, sim_traffic::Change::PodCpu(pod, grant.quota));
        }
        stream.set_cpu_share(now, pod, grant.share, grant.borrows);
        stream.set_cpu_allowance(now, pod, grant.allowance);
    }
}
