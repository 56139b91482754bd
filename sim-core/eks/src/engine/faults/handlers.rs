//! The lifecycle of a fault:
//!
//! ```text
//! begins: select its targets -> record it -> apply its effect
//! active: other components query `World::faults` for its effect
//! ends:   record it -> revert its effect, as far as no other active fault has the same
//! ```
//!
//! [`World::apply_effect`] and [`World::revert_effect`] list the faults that make something happen when they begin or
//! end. All others act only by being active: a delay of EBS, for example, is added to each operation that starts meanwhile.

pub(crate) mod aws;
pub(crate) mod control_plane;
pub(crate) mod network;
pub(crate) mod nodes;
pub(crate) mod observed;
pub(crate) mod pods;
pub(crate) mod schedule;
pub(crate) mod selection;
pub(crate) mod stop_conditions;

pub(crate) mod timeline;

use crate::cause::Cause;
use crate::engine::event::steps::Part;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::ActiveFault;
use crate::engine::network::zones::Impairment;
use crate::engine::world::World;
use crate::fault::Effect::*;
use crate::fault::{Effect, Fault, Target};
use crate::ids::{PodId, WorkloadId};
pub(crate) use aws::AwsCall;
pub(crate) use network::impaired;
use sim_kernel::SimTime;

/// Matches every effect. Unlike `_`, it stops compiling when an effect is added, so that the new one is not forgotten.
macro_rules! any_effect {
    () => {
        Stop | Restart
            | CrashLoop
            | Terminate { .. }
            | Reclaim
            | StallDisk
            | Delay(_)
            | Loss(_)
            | Errors(_)
            | Partition
            | PartitionFromZones
            | ImpairBorder { .. }
            | Degrade { .. }
            | Stress(_)
            | StressNode { .. }
            | Leak { .. }
            | FillDisk(_)
            | SlowFsync { .. }
            | CreateObjects { .. }
            | Limit(_)
            | Taint(_)
            | NeverJoin
            | NeverInitialise
            | RevokeCredentials { .. }
            | ShiftEndpoint
            | ShiftCluster
            | OutOfService
    };
}

impl World {
    /// Begins the fault of a step. It ends when planned, even if it begins late.
    pub(crate) fn begin_fault(&mut self, now: SimTime, step: u32, planned: &Fault, calendar: &mut Calendar) {
        let until = planned.duration.map(|duration| self.faults.step(step).start + duration);
        let mut fault = ActiveFault::new(step, planned, now, until);
        let selected = self.select_targets(&mut fault);
        fault.cause = self.record_beginning(now, &fault);
        if let Err(reason) = selected {
            return self.no_target(now, step, reason);
        }
        if self.finds_no_requests(&fault) {
            self.no_target(now, step, selection::NO_TRAFFIC);
        }
        if let Some(until) = until {
            self.expect_step(until, step);
            calendar.schedule(until, Event::StepEnds);
        }
        if planned.lasts() {
            self.faults.activate(fault.clone());
        }
        self.aws_may_notice(now, &fault, true, calendar);
        self.apply_effect(now, &fault, calendar);
        if planned.lasts() {
            self.pods_follow_fault(now, &fault, calendar);
        }
        self.dependencies_follow_faults(now, fault.cause, calendar);
    }

    /// Ends the expired faults.
    pub(crate) fn end_faults(&mut self, now: SimTime, calendar: &mut Calendar) {
        while let Some(fault) = self.faults.take_expired(now) {
            let cause = self.record_end(now, &fault);
            self.aws_may_notice(now, &fault, false, calendar);
            self.revert_effect(now, &fault, cause, calendar);
            self.pods_follow_fault(now, &fault, calendar);
            self.dependencies_follow_faults(now, cause, calendar);
            self.traffic_follows_surroundings(now);
        }
    }

    fn apply_effect(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        let (step, cause) = (fault.step, fault.cause);
        match (&fault.target, &fault.effect) {
            (&Target::Zone(zone), Stop) => self.zone_loses_power(now, zone, cause, calendar),
            (&Target::Zone(zone), Partition) => self.zone_cut_off(now, zone, true, cause, calendar),
            (&Target::Zone(zone), PartitionFromZones) => self.zone_cut_off(now, zone, false, cause, calendar),
            (&Target::Zone(zone), ImpairBorder { latency, loss }) => {
                self.zones.impair(Impairment { index: step, zone, latency: latency.clone(), loss: *loss });
            }
            (&Target::Zone(zone), ShiftEndpoint) => {
                self.shift_zone(now, zone, true, calendar);
                if self.api.nlb.shifted() != Some(zone) {
                    self.faults.discard(step); // rejected, because another zone is shifted
                }
            }
            (&Target::Zone(zone), ShiftCluster) => self.shift_cluster(now, step, zone, calendar),
            (&Target::Zone(zone), OutOfService) => self.put_out_of_service(now, step, zone, true, calendar),

            (Target::ApiServer(_) | Target::EtcdMembers(_), Stop | Restart | Terminate { .. }) => {
                fault.parts.iter().for_each(|part| self.strike_part(now, *part, fault, calendar));
            }
            (Target::EtcdMembers(_), Partition) => self.etcd_ways_change(now, cause, calendar),
            (Target::EtcdMembers(_), _) => {
                fault.members().for_each(|member| self.etcd.apply_disk_faults(&self.model, &self.faults, member))
            }
            (Target::EtcdDatabase, _) => self.runaway_begins(now, step, cause, calendar),
            (Target::Sts, _) => self.api.sts.sync_with_faults(&self.faults),
            (&Target::Webhook(webhook), _) => self.api.webhooks.sync_with_faults(&self.faults, webhook),

            (Target::NatGateways(_) | Target::Interfaces(_) | Target::VpcEndpoint(_), _) => {
                self.vpc_part_fails(now, &fault.target, cause, calendar);
            }
            // Callers that cannot reach a service name the latest network event as the cause.
            (Target::UpstreamDns, _) | (Target::AwsApi(_), Errors(1.0..)) => self.network.vpc_story = cause,

            (Target::Nodes(_), Reclaim) => self.spot_is_reclaimed(now, fault, calendar),
            (Target::Nodes(_) | Target::Kubelets(_), _) => self.strike_nodes(now, fault, calendar),
            (Target::Pods(_) | Target::Volumes(_), _) => self.strike_pods(now, fault, calendar),
            (&Target::Workload(workload), &Leak { mib_per_minute, up_to_mib }) => {
                self.workload_leaks(now, step, WorkloadId(workload as u32), (mib_per_minute, up_to_mib), calendar);
            }
            (Target::Dependency(name), Restart) => self.dependency_fails_over(now, name, cause, calendar),

            // Components look up the other faults among the active ones when they need them.
            (
                Target::Zone(_)
                | Target::ApiServer(_)
                | Target::EachNode(_)
                | Target::Workload(_)
                | Target::Client(_)
                | Target::ClusterDns
                | Target::AwsApi(_)
                | Target::Registries
                | Target::Ebs(_)
                | Target::Launches(_)
                | Target::VcpuQuota { .. }
                | Target::LoadBalancerController
                | Target::HealthChecks
                | Target::Dependency(_),
                any_effect!(),
            ) => {}
        }
    }

    /// `cause` is the event of the fault's end. The fault is no longer among the active ones.
    fn revert_effect(&mut self, now: SimTime, fault: &ActiveFault, cause: Cause, calendar: &mut Calendar) {
        let step = fault.step;
        match (&fault.target, &fault.effect) {
            (Target::Zone(_), Stop | ShiftEndpoint | OutOfService) if self.faults.has_duplicate(fault) => {}
            (&Target::Zone(zone), Stop) => self.zone_regains_power(now, zone, cause, calendar),
            (&Target::Zone(zone), Partition) => self.zone_reached_again(now, zone, true, cause, calendar),
            (&Target::Zone(zone), PartitionFromZones) => self.zone_reached_again(now, zone, false, cause, calendar),
            (Target::Zone(_), ImpairBorder { .. }) => _ = self.zones.clear(step),
            (&Target::Zone(zone), ShiftEndpoint) => self.shift_zone(now, zone, false, calendar),
            (Target::Zone(_), ShiftCluster) => self.cluster_shift_expires(now, step, calendar),
            (&Target::Zone(zone), OutOfService) => self.put_out_of_service(now, step, zone, false, calendar),

            (Target::ApiServer(_) | Target::EtcdMembers(_), Stop) => {
                fault.parts.iter().for_each(|part| self.release_part(now, *part, calendar));
            }
            (Target::EtcdMembers(_), Partition) => {
                let other = self.faults.etcd_partitions().last().map(|other| other.cause);
                self.etcd_ways_change(now, other.unwrap_or(cause), calendar);
            }
            (Target::EtcdMembers(_), _) => {
                fault.members().for_each(|member| self.etcd.apply_disk_faults(&self.model, &self.faults, member))
            }
            (Target::EtcdDatabase, _) => self.etcd.stop_runaway(step),
            (Target::Sts, _) => self.api.sts.sync_with_faults(&self.faults),
            (&Target::Webhook(webhook), _) => self.api.webhooks.sync_with_faults(&self.faults, webhook),

            (Target::NatGateways(_) | Target::Interfaces(_) | Target::VpcEndpoint(_), _) => {
                self.vpc_part_recovers(now, &fault.target, fault.cause, calendar);
            }

            (Target::Nodes(_), Reclaim) => self.spot_recommendation_ends(now, step, calendar),
            (Target::Nodes(_) | Target::Kubelets(_), _) => self.release_nodes(now, fault, cause, calendar),

            // The other faults end by leaving the active ones.
            (
                Target::Zone(_)
                | Target::ApiServer(_)
                | Target::EachNode(_)
                | Target::Workload(_)
                | Target::Client(_)
                | Target::ClusterDns
                | Target::AwsApi(_)
                | Target::Registries
                | Target::Ebs(_)
                | Target::Launches(_)
                | Target::VcpuQuota { .. }
                | Target::LoadBalancerController
                | Target::HealthChecks
                | Target::Dependency(_)
                | Target::UpstreamDns
                | Target::Pods(_)
                | Target::Volumes(_),
                any_effect!(),
            ) => {}
        }
    }

    fn strike_part(&mut self, now: SimTime, part: Part, fault: &ActiveFault, calendar: &mut Calendar) {
        match (part, &fault.effect) {
            (Part::EtcdMember(member), _) => self.member_dies(now, member, fault.cause, calendar),
            (Part::ApiServer(server), Restart) => self.server_crashes(now, server, fault.cause, calendar),
            (Part::ApiServer(server), Terminate { .. }) => {
                self.server_is_terminated(now, server, fault.cause, calendar)
            }
            (Part::ApiServer(server), _) => self.server_dies(now, server, fault.cause, calendar),
        }
    }

    fn release_part(&mut self, now: SimTime, part: Part, calendar: &mut Calendar) {
        if !self.faults.hold_down(part) {
            self.start_later(now, part, calendar);
        }
    }

    /// Applies the combined effect of all active faults to the pods of a fault that has begun or ended.
    fn pods_follow_fault(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        if !fault.touches_pods() {
            return;
        }
        if fault.isolates_nodes() {
            self.nodes_part_or_rejoin(now, fault, calendar);
        }
        if matches!(fault.effect, Effect::FillDisk(_)) {
            fault.nodes.keys().for_each(|node| self.await_disk_look(now, *node, calendar));
        }
        let pods = fault.affected_pods(&self.cluster);
        for &pod in &pods {
            self.change_pod(now, pod, |_| {});
            self.server_follows_fault(now, pod, fault.cause);
        }
        if fault.effect.takes_memory() {
            let hosts = pods.iter().filter_map(|pod| self.cluster.pods[pod.index()].node).collect();
            self.memory_use_changes(now, &hosts, calendar);
        }
    }

    /// Returns the active faults on a pod, its volume, or the resources of its node.
    pub(crate) fn faults_on(&self, pod: PodId) -> impl Iterator<Item = &ActiveFault> {
        self.faults.on_pod(&self.cluster, pod)
    }
}
