//! The lifecycle of a fault:
//!
//! ```text
//! begins: select its targets -> record it -> apply its effect
//! active: other components query `World::faults` for its effect
//! ends:   record it -> revert its effect, unless another active fault has the same effect
//! ```
//!
//! [`World::apply_effect`] and [`World::revert_effect`] handle the faults that change state when they begin or end. The
//! other faults act only through queries by components. For example, each new EBS operation looks up the delay that the
//! active faults add.

mod aws;
mod bootstrap;
mod control_plane;
mod network;
mod nodes;
mod pods;
mod schedule;
mod selection;
mod snapshot_crash_loops;
mod stop_conditions;
mod timeline;

use crate::cause::Cause;
use crate::engine::etcd::defragmentation::DefragmentationReason;
use crate::engine::event::steps::ControlPlaneProcess;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::ActiveFault;
use crate::engine::network::zones::Impairment;
use crate::engine::world::World;
use crate::fault::Effect::*;
use crate::fault::{Effect, Fault, Target};
use crate::ids::WorkloadId;
use crate::spec::Spec;
pub(crate) use aws::AwsCall;
use sim_kernel::SimTime;

/// A pattern that matches every `Effect`. Unlike `_`, the pattern causes a compile error when a variant is added, so
/// the new variant cannot be overlooked.
macro_rules! any_effect {
    () => {
        Stop | Restart
            | ShutDown
            | CrashLoop
            | Terminate { .. }
            | InterruptSpot
            | StallDisk
            | Defragment { .. }
            | Delay(_)
            | PacketLoss(_)
            | ErrorRate(_)
            | Partition
            | PartitionFromZones
            | ImpairZoneBoundary { .. }
            | DegradeRequests { .. }
            | StressContainers(_)
            | StressNode { .. }
            | LeakMemory { .. }
            | FillDisk(_)
            | SlowFsync { .. }
            | CreateObjects { .. }
            | Limit(_)
            | Taint(_)
            | NeverJoin
            | NeverInitialise
            | RevokeCredentials { .. }
            | ApiEndpointZonalShift
            | ClusterZonalShift
            | TaintOutOfService
    };
}

impl World {
    /// Begins the planned fault with the index `step`. The fault ends at its planned time, even if it begins late.
    fn begin_fault(&mut self, now: SimTime, step: u32, planned: &Fault, calendar: &mut Calendar) {
        let ends_at = planned.duration.map(|duration| self.faults.step(step).start + duration);
        let mut fault = ActiveFault::new(step, planned, now, ends_at);
        let selected = self.fault_target_selector().select_targets(&self.api, &self.etcd, &self.faults, &mut fault);
        fault.cause = self.record_fault_start(now, &fault);
        if let Err(reason) = selected {
            return self.metrics.timeline.record_step_without_effect(now, step, reason);
        }
        let prerequisite = planned.properties().prerequisite;
        if !self.has_prerequisite(prerequisite) {
            self.metrics.timeline.record_step_without_effect(now, step, &selection::describe_missing(prerequisite));
            if selection::may_be_unstated(prerequisite) {
                self.metrics.on_fault_without_traffic();
            }
        }
        if let Some(ends_at) = ends_at {
            self.api_fast_path.expect_plan_step(&self.faults, &mut self.clients, ends_at, step);
            calendar.schedule(ends_at, Event::StepEnds);
        }
        if planned.lasts() {
            self.faults.activate(fault.clone());
        }
        self.network.schedule_autoshift(&self.model, self.key, now, &fault, true, calendar);
        self.apply_effect(now, &fault, calendar);
        if planned.lasts() {
            self.sync_affected_pods(now, &fault, calendar);
        }
        self.sync_dependencies(now, fault.cause, calendar);
    }

    /// Ends the expired faults.
    pub(crate) fn end_expired_faults(&mut self, now: SimTime, calendar: &mut Calendar) {
        while let Some(fault) = self.faults.take_expired(now) {
            let cause = self.record_fault_end(now, &fault);
            self.network.schedule_autoshift(&self.model, self.key, now, &fault, false, calendar);
            self.revert_effect(now, &fault, cause, calendar);
            self.sync_affected_pods(now, &fault, calendar);
            self.sync_dependencies(now, cause, calendar);
            self.sync_infrastructure_to_traffic(now);
        }
    }

    fn apply_effect(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        let (step, cause) = (fault.step_index, fault.cause);
        match (&fault.target, &fault.effect) {
            (&Target::Zone(zone), Stop) => self.power_off_zone(now, zone, cause, calendar),
            (&Target::Zone(zone), Partition) => self.partition_zone(now, zone, true, cause, calendar),
            (&Target::Zone(zone), PartitionFromZones) => self.partition_zone(now, zone, false, cause, calendar),
            (&Target::Zone(zone), ImpairZoneBoundary { latency, loss }) => {
                self.zones.impair(Impairment { index: step, zone, latency: latency.clone(), loss: *loss });
            }
            (&Target::Zone(zone), ApiEndpointZonalShift) => {
                self.nlb_handler().set_zonal_shift(now, zone, true, calendar);
                if self.api.nlb.shifted() != Some(zone) {
                    self.faults.discard(step); // The zonal shift was rejected, because another zone is already shifted.
                }
            }
            (&Target::Zone(zone), ClusterZonalShift) => self.start_zonal_shift(now, step, zone, calendar),
            (&Target::Zone(zone), TaintOutOfService) => {
                self.set_out_of_service_taint_in_zone(now, step, zone, true, calendar)
            }

            (Target::ApiServer(_) | Target::EtcdMembers(_), Stop | Restart | Terminate { .. }) => {
                for &process in &fault.control_plane_processes {
                    self.apply_control_plane_fault(now, process, fault, calendar);
                }
            }
            (Target::EtcdMembers(_), Partition) => self.update_etcd_connectivity(now, cause, calendar),
            (Target::EtcdMembers(_), &Defragment { per_member }) => {
                let reason = DefragmentationReason::Routine { per_member };
                self.etcd_storage().defragment(now, fault.etcd_members().collect(), reason, cause, calendar);
            }
            (Target::EtcdMembers(_), _) => {
                for member in fault.etcd_members() {
                    self.etcd.apply_disk_faults(&self.model, &self.faults, member);
                }
            }
            (Target::EtcdDatabase, _) => self.start_runaway_client(now, step, cause, calendar),
            (Target::Sts, _) => self.api.sts.sync_with_faults(&self.faults),
            (&Target::Webhook(webhook), _) => self.api.webhooks.sync_with_faults(&self.faults, webhook),

            (Target::NatGateways(_) | Target::ControlPlaneInterfaces(_) | Target::VpcEndpoint(_), _) => {
                self.start_vpc_fault(now, &fault.target, cause, calendar);
            }
            (Target::Subnets(disruption), _) => self.start_subnet_disruption(now, step, disruption, cause, calendar),
            // These faults make AWS services unreachable. A client that cannot reach an AWS service reports
            // `vpc_change_cause` as the cause, so that field must refer to this fault.
            (Target::AwsApi(_), ErrorRate(1.0..)) => self.network.vpc_change_cause = cause,
            (Target::UpstreamDns, _) => {
                self.network.vpc_change_cause = cause;
                self.on_dns_fault_changed(now);
            }

            (Target::ClusterDns, _) => self.on_dns_fault_changed(now),

            (Target::Nodes(_), InterruptSpot) => self.start_spot_reclaim(now, fault, calendar),
            (Target::Nodes(_) | Target::Kubelets(_), _) => self.apply_node_fault(now, fault, calendar),
            (Target::Pods(_) | Target::Volumes(_), _) => self.apply_pod_fault(now, fault, calendar),
            (&Target::Workload(workload), &LeakMemory { mib_per_minute, up_to_mib }) => {
                self.start_memory_leak(now, step, WorkloadId(workload as u32), (mib_per_minute, up_to_mib), calendar);
            }
            (Target::Dependency(name), Restart) => self.force_dependency_failover(now, name, cause, calendar),

            // The remaining faults change no state here. Components query for them while the faults are active.
            (
                Target::Zone(_)
                | Target::ApiServer(_)
                | Target::CurrentAndFutureNodes(_)
                | Target::Workload(_)
                | Target::ExternalClient(_)
                | Target::AwsApi(_)
                | Target::ImageRegistries
                | Target::FargateLaunches
                | Target::Ebs(_)
                | Target::InstanceLaunches(_)
                | Target::VcpuQuota { .. }
                | Target::LoadBalancerController
                | Target::LoadBalancerHealthChecks
                | Target::Dependency(_),
                any_effect!(),
            ) => {}
        }
    }

    /// Reverts the effect of a fault that has ended. `cause` is the timeline event that reports the fault's end.
    fn revert_effect(&mut self, now: SimTime, fault: &ActiveFault, cause: Cause, calendar: &mut Calendar) {
        let step = fault.step_index;
        match (&fault.target, &fault.effect) {
            (Target::Zone(_), Stop | ApiEndpointZonalShift | TaintOutOfService)
                if self.faults.has_same_fault_active(fault) => {}
            (&Target::Zone(zone), Stop) => self.power_on_zone(now, zone, cause, calendar),
            (&Target::Zone(zone), Partition) => self.heal_zone_partition(now, zone, true, cause, calendar),
            (&Target::Zone(zone), PartitionFromZones) => self.heal_zone_partition(now, zone, false, cause, calendar),
            (Target::Zone(_), ImpairZoneBoundary { .. }) => _ = self.zones.clear(step),
            (&Target::Zone(zone), ApiEndpointZonalShift) => {
                self.nlb_handler().set_zonal_shift(now, zone, false, calendar)
            }
            (Target::Zone(_), ClusterZonalShift) => self.end_zonal_shift(now, step, calendar),
            (&Target::Zone(zone), TaintOutOfService) => {
                self.set_out_of_service_taint_in_zone(now, step, zone, false, calendar)
            }

            (Target::ApiServer(_) | Target::EtcdMembers(_), Stop) => {
                for &process in &fault.control_plane_processes {
                    if !self.faults.is_process_held_down(process) {
                        self.schedule_process_start(now, process, calendar);
                    }
                }
            }
            (Target::EtcdMembers(_), Partition) => {
                let remaining_cause = self.faults.etcd_partitions().last().map(|partition| partition.cause);
                self.update_etcd_connectivity(now, remaining_cause.unwrap_or(cause), calendar);
            }
            (Target::EtcdMembers(_), _) => {
                for member in fault.etcd_members() {
                    self.etcd.apply_disk_faults(&self.model, &self.faults, member);
                }
            }
            (Target::EtcdDatabase, _) => self.etcd.stop_runaway_client(step),
            (Target::Sts, _) => self.api.sts.sync_with_faults(&self.faults),
            (&Target::Webhook(webhook), _) => self.api.webhooks.sync_with_faults(&self.faults, webhook),

            (Target::NatGateways(_) | Target::ControlPlaneInterfaces(_) | Target::VpcEndpoint(_), _) => {
                self.end_vpc_fault(now, &fault.target, fault.cause, calendar);
            }
            (Target::Subnets(_), _) => self.end_subnet_disruption(now, step, fault.cause, calendar),
            (Target::ClusterDns | Target::UpstreamDns, _) => self.on_dns_fault_changed(now),

            (Target::Nodes(_), InterruptSpot) => self.interrupt_at_risk_spot_instances(now, step, calendar),
            (Target::Nodes(_) | Target::Kubelets(_), _) => self.revert_node_fault(now, fault, cause, calendar),

            // The remaining faults have nothing to revert. Removing them from the active faults ends their effect.
            (
                Target::Zone(_)
                | Target::ApiServer(_)
                | Target::CurrentAndFutureNodes(_)
                | Target::Workload(_)
                | Target::ExternalClient(_)
                | Target::AwsApi(_)
                | Target::ImageRegistries
                | Target::FargateLaunches
                | Target::Ebs(_)
                | Target::InstanceLaunches(_)
                | Target::VcpuQuota { .. }
                | Target::LoadBalancerController
                | Target::LoadBalancerHealthChecks
                | Target::Dependency(_)
                | Target::Pods(_)
                | Target::Volumes(_),
                any_effect!(),
            ) => {}
        }
    }

    fn apply_control_plane_fault(
        &mut self,
        now: SimTime,
        process: ControlPlaneProcess,
        fault: &ActiveFault,
        calendar: &mut Calendar,
    ) {
        match (process, &fault.effect) {
            (ControlPlaneProcess::EtcdMember(member), _) => {
                let step = Spec::of(&self.model).steps().nth(fault.step_index as usize);
                let failure = step.map(|step| step.etcd_failure()).unwrap_or_default();
                self.crash_etcd_member(now, member, failure, fault.cause, calendar)
            }
            (ControlPlaneProcess::ApiServer(server), Restart) => {
                self.crash_api_server(now, server, fault.cause, calendar)
            }
            (ControlPlaneProcess::ApiServer(server), Terminate { .. }) => {
                self.terminate_api_server(now, server, fault.cause, calendar)
            }
            (ControlPlaneProcess::ApiServer(server), _) => self.stop_api_server(now, server, fault.cause, calendar),
        }
    }

    /// Updates the pods that `fault` affects, after that fault has begun or ended. Each pod gets the combined effect of
    /// all active faults.
    fn sync_affected_pods(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        if !fault.can_affect_pods() {
            return;
        }
        if fault.isolates_nodes() {
            self.on_node_partition_changed(now, fault, calendar);
        }
        if matches!(fault.effect, Effect::FillDisk(_)) {
            for &node in fault.nodes.keys() {
                self.schedule_disk_pressure_check(now, node, calendar);
            }
        }
        let pods = fault.affected_pods(&self.cluster);
        for &pod in &pods {
            self.update_pod(now, pod, |_| {});
            self.traffic_link().on_pod_fault_changed(now, pod, fault.cause);
        }
        if fault.effect.consumes_memory() {
            let hosts = pods.iter().filter_map(|pod| self.cluster.pods[pod.index()].node).collect();
            self.on_memory_stress_changed(now, &hosts, calendar);
        }
    }
}
