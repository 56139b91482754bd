//! Schedules the planned faults and changes, which together are called plan steps. A change is an operation such as a
//! rollout, and is passed to the component that carries it out.
//!
//! ```text
//! step is due -> retried while the API server rejects writes -> the fault begins, or the change is made
//! ```
//!
//! A step is identified by its `step_index` in the plan. Its `start_rank` is its place in the order of start times.

use crate::engine::api_server::server::ApiServer;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::world::World;
use crate::fault::{Action, FaultOrChange};
use crate::ids::{GroupId, WorkloadId};
use crate::plan::{Change, StorageChange};
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::SimTime;
use std::sync::Arc;

impl World {
    pub(crate) fn start_plan_steps(&mut self, calendar: &mut Calendar) {
        self.metrics.cluster_mut().reload_fault_times(&self.model, &self.model.objects);
        for &step_index in self.faults.step_indices_by_start() {
            let start = self.faults.step(step_index).start;
            self.api_fast_path.expect_plan_step(&self.faults, &mut self.clients, start, step_index);
        }
        self.faults.schedule_plan_step(0, calendar);
    }

    /// Applies the planned fault or change that is due. Faults that expire at the same instant are ended first.
    #[cold]
    pub(crate) fn handle_plan_step_event(&mut self, now: SimTime, start_rank: u32, calendar: &mut Calendar) {
        let step_index = self.faults.step_indices_by_start()[start_rank as usize];
        self.faults.schedule_plan_step(start_rank + 1, calendar);
        self.end_expired_faults(now, calendar);
        self.try_apply_plan_step(now, step_index, calendar);
    }

    /// Applies a change that is not in the plan, as if it had been planned for `now`.
    pub(crate) fn apply_unplanned_change(&mut self, now: SimTime, change: &Change, calendar: &mut Calendar) {
        let step_index = self.faults.add_step(FaultOrChange::from_change(&self.model, now, change));
        self.api_fast_path.record_possible_change(now);
        self.stop_batching_lease_requests(now, calendar);
        self.api_fast_path.expect_plan_step(&self.faults, &mut self.clients, now, step_index);
        self.try_apply_plan_step(now, step_index, calendar);
    }

    /// Applies a planned fault or change, or retries it later if the API server rejects writes. A fault is skipped if a
    /// stop condition has cancelled it, or if its planned end has passed during the retries.
    pub(crate) fn try_apply_plan_step(&mut self, now: SimTime, step_index: u32, calendar: &mut Calendar) {
        let step = self.faults.step(step_index).clone();
        let duration = if let Action::Fault(fault) = &step.action { fault.duration } else { None };
        let is_too_late = now > step.start && duration.is_some_and(|duration| now >= step.start + duration);
        if is_too_late || (step.is_fault && self.faults.is_cancelled()) {
            return;
        }
        let must_wait_for_earlier_step = self.faults.enqueue_step(step_index);
        if must_wait_for_earlier_step || (step.is_api_write && !self.control_plane_health().is_api_writable()) {
            return self.schedule_plan_step_retry(now, step_index, &step, calendar);
        }
        self.faults.on_step_accepted(step_index);
        self.metrics.cluster_mut().refused_changes.on_accepted(now, step_index);
        self.freeze_baseline_bill(now);
        let next_event = self.metrics.timeline.event_count();
        match &step.action {
            Action::Fault(fault) => self.begin_fault(now, step_index, fault, calendar),
            Action::Change(change) => self.apply_change(now, step_index, change, calendar),
        }
        self.faults.latest_cause = self.metrics.timeline.event_id_at(next_event).or(self.faults.latest_cause);
        self.sync_infrastructure_to_traffic(now);
    }

    fn schedule_plan_step_retry(
        &mut self,
        now: SimTime,
        step_index: u32,
        step: &FaultOrChange,
        calendar: &mut Calendar,
    ) {
        if let Action::Change(change) = &step.action
            && now == step.start
        {
            let refused_changes = &mut self.metrics.cluster_mut().refused_changes;
            refused_changes.on_first_refusal(now, step_index, change, &self.cluster.deployments);
        }
        let text = || format!("{}: the API server rejects writes, and kubectl keeps retrying", step.description);
        let server_failure = self.api.servers.iter().find_map(ApiServer::down_since).and_then(|(_, cause)| cause);
        let cause = server_failure.or_else(|| self.etcd.failure_cause());
        if !self.control_plane_health().is_api_writable() {
            let dedup_key = u64::from(step_index);
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::ChangeRefused, dedup_key, text);
        }
        calendar.schedule(now + self.model.parameters.ci.retry_backoff, Event::RetryPlanStep(step_index));
    }

    fn apply_change(&mut self, now: SimTime, step_index: u32, change: &Change, calendar: &mut Calendar) {
        match *change {
            Change::EndpointAccess { ref access } => self.update_endpoint_access(now, access, calendar),
            Change::SecurityRule { group, ref rule, allow } => {
                self.change_security_group_rule(now, step_index, (group, rule, allow), calendar)
            }
            Change::DeleteCluster { client } => self.start_cluster_deletion(now, client, calendar),
            Change::UpgradeControlPlane => self.start_control_plane_upgrade(now, calendar),
            Change::ChangeTier { tier } => self.start_tier_change(now, tier, calendar),
            Change::RestartApiServers => self.start_rolling_restart(now, calendar),
            Change::EtcdStorage { what: StorageChange::SpaceRepair, .. } => {
                self.etcd_storage().start_nospace_recovery(now, calendar)
            }
            Change::SetParameter { ref path, ref value } => self.set_parameter(now, step_index, change, path, value),

            Change::ScaleDeployment { deployment, replicas } => {
                self.scale_workload(now, WorkloadId(deployment as u32), replicas, calendar);
            }
            Change::UpdateDeployment { deployment } => {
                if self.admit_release(now, step_index, deployment) {
                    self.start_workload_rollout(now, step_index, WorkloadId(deployment as u32), calendar);
                }
            }
            Change::UpdateDaemonSet { daemon_set } => {
                self.start_daemon_set_rollout(now, step_index, daemon_set, calendar)
            }
            Change::ChangeLoad { deployment, milli_cpu } => {
                self.set_cpu_load(now, step_index, WorkloadId(deployment as u32), milli_cpu)
            }
            Change::SetPriority { deployment, priority } => {
                self.metrics.timeline.record_change(&self.model, now, step_index, change);
                self.scheduler.set_workload_priority(&mut self.faults, now, WorkloadId(deployment as u32), priority);
            }
            Change::ForceDeletePods { deployment } => {
                self.force_delete_terminating_pods(now, step_index, WorkloadId(deployment as u32), calendar)
            }
            Change::StartWorkload { workload } => {
                self.deploy_in_cluster_client(now, step_index, workload as u32, calendar)
            }
            Change::RestartWorkload { workload } => self.restart_in_cluster_client(now, workload as u32, calendar),

            Change::ScaleNodeGroup { node_group, .. } | Change::UpdateNodeGroup { node_group, .. }
                if self.ec2.node_groups()[node_group].deletion_drain_timeout().is_some() =>
            {
                let text = "change has no effect: the node group has been deleted";
                self.metrics.timeline.record_step_without_effect(now, step_index, text);
            }
            Change::ScaleNodeGroup { node_group, desired, min, max } => {
                let group = GroupId(node_group as u16);
                let deletion = Spec::of(&self.model).node_group_deletion(self.faults.step(step_index).start, change);
                match deletion.map(|deletion| deletion.drain_limit) {
                    Some(drain_limit) => self.delete_node_group(now, group, drain_limit, calendar),
                    None => self.resize_node_group(now, step_index, group, (desired, min, max), calendar),
                }
            }
            Change::UpdateNodeGroup { node_group, max_unavailable, force } => {
                let group = GroupId(node_group as u16);
                self.group_updates().start(now, step_index, group, (max_unavailable, force), calendar);
            }
            Change::DrainNodes { node_group, nodes } => {
                self.drain_nodes(now, step_index, GroupId(node_group as u16), nodes, calendar)
            }
            Change::NewAmi { node_pool } => {
                self.on_new_ami(now, node_pool.map(|pool| GroupId(pool as u16)), None);
                if node_pool.is_none() && self.karpenter.drifted.is_empty() {
                    let text = "change has no effect: no node follows the latest AMI";
                    self.metrics.timeline.record_step_without_effect(now, step_index, text);
                }
            }
            Change::PatchFargate => self.start_fargate_patching(now, step_index, calendar),

            Change::ZonePowerLoss { .. }
            | Change::ZoneCut { .. }
            | Change::ZoneImpairment { .. }
            | Change::ZonalShift { .. }
            | Change::ShiftCluster { .. }
            | Change::OutOfService { .. }
            | Change::ApiServerLoss { .. }
            | Change::ApiServerCrash { .. }
            | Change::ApiServerTermination { .. }
            | Change::EtcdMemberLoss { .. }
            | Change::EtcdPartition { .. }
            | Change::EtcdStorage { .. }
            | Change::StsTrouble { .. }
            | Change::WebhookTrouble { .. }
            | Change::NatLoss { .. }
            | Change::InterfaceLoss { .. }
            | Change::ServiceEndpointLoss { .. }
            | Change::NodeLoss { .. }
            | Change::TaintNodes { .. }
            | Change::SpotReclaim { .. }
            | Change::CapacityShortage { .. }
            | Change::LeakMemory { .. }
            | Change::Traffic { .. }
            | Change::Disturbance { .. } => unreachable!("these changes are compiled into faults"),
        }
    }

    /// Sets a model parameter for the rest of this run. The model is copied first, so other runs are not affected.
    fn set_parameter(&mut self, now: SimTime, step_index: u32, change: &Change, path: &str, value: &str) {
        if Change::PARAMETERS.contains(&path) && Arc::make_mut(&mut self.model).parameters.set(path, value).is_ok() {
            self.metrics.timeline.record_change(&self.model, now, step_index, change);
        } else {
            let text = "change has no effect: the parameter cannot be set to this value during a run";
            self.metrics.timeline.record_step_without_effect(now, step_index, text);
        }
    }
}

impl Faults {
    /// Schedules the plan step with this `start_rank`, if there is one. Only one step is scheduled at a time, and each
    /// step schedules the next. Steps that start at the same instant therefore keep their order.
    fn schedule_plan_step(&self, start_rank: u32, calendar: &mut Calendar) {
        if let Some(&step_index) = self.step_indices_by_start().get(start_rank as usize) {
            calendar.schedule(self.step(step_index).start, Event::Step(start_rank));
        }
    }
}
