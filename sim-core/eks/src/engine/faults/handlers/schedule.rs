//! Schedules the planned faults and changes, which together are called plan steps. A change is an operation such as a
//! rollout, and is passed to the component that carries it out.
//!
//! ```text
//! step is due -> retried while the API server rejects writes -> the fault begins, or the change is made
//! ```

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
        for index in (0..).map_while(|position| self.faults.step_index_at(position)).collect::<Vec<_>>() {
            self.api_fast_path.expect_plan_step(&self.faults, &mut self.clients, self.faults.step(index).start, index);
        }
        self.faults.schedule_plan_step(0, calendar);
    }

    /// Applies the planned fault or change that is due. Faults that expire at the same instant are ended first.
    #[cold]
    pub(crate) fn handle_plan_step_event(&mut self, now: SimTime, position: u32, calendar: &mut Calendar) {
        let index = self.faults.step_index_at(position).expect("only steps that exist are scheduled");
        self.faults.schedule_plan_step(position + 1, calendar);
        self.end_expired_faults(now, calendar);
        self.try_apply_plan_step(now, index, calendar);
    }

    /// Applies a change that is not in the plan, as if it had been planned for `now`.
    pub(crate) fn apply_unplanned_change(&mut self, now: SimTime, change: &Change, calendar: &mut Calendar) {
        let index = self.faults.add_step(FaultOrChange::from_change(&self.model, now, change));
        self.api_fast_path.record_possible_change(now);
        self.stop_batching_lease_requests(now, calendar);
        self.api_fast_path.expect_plan_step(&self.faults, &mut self.clients, now, index);
        self.try_apply_plan_step(now, index, calendar);
    }

    /// Applies a planned fault or change, or retries it later if the API server rejects writes. A fault is skipped if a
    /// stop condition has cancelled it, or if its planned end has passed during the retries.
    pub(crate) fn try_apply_plan_step(&mut self, now: SimTime, index: u32, calendar: &mut Calendar) {
        let step = self.faults.step(index).clone();
        let duration = if let Action::Fault(fault) = &step.action { fault.duration } else { None };
        let is_too_late = now > step.start && duration.is_some_and(|duration| now >= step.start + duration);
        if is_too_late || step.is_fault && self.faults.is_cancelled {
            return;
        }
        let is_behind = self.faults.scale_order.enqueue(index, &step);
        if is_behind || step.is_api_write && !self.control_plane_health().is_api_writable() {
            return self.schedule_plan_step_retry(now, index, &step, calendar);
        }
        self.faults.scale_order.on_applied(index);
        self.metrics.cluster_mut().refused_changes.on_accepted(now, index);
        self.freeze_baseline_bill(now);
        self.faults.first_fault_at = self.faults.first_fault_at.or(step.is_fault.then_some(now));
        let event_count = self.metrics.timeline.event_count();
        match &step.action {
            Action::Fault(fault) => self.begin_fault(now, index, fault, calendar),
            Action::Change(change) => self.apply_change(now, index, change, calendar),
        }
        self.faults.latest_cause = self.metrics.timeline.event_id_at(event_count).or(self.faults.latest_cause);
        self.sync_infrastructure_to_traffic(now);
    }

    fn schedule_plan_step_retry(&mut self, now: SimTime, index: u32, step: &FaultOrChange, calendar: &mut Calendar) {
        if let Action::Change(change) = &step.action
            && now == step.start
        {
            self.metrics.cluster_mut().refused_changes.on_first_refusal(now, index, change, &self.cluster.deployments);
        }
        let text = || format!("{}: the API server rejects writes, and kubectl keeps retrying", step.description);
        let server_failure = self.api.servers.iter().find_map(ApiServer::down_since).and_then(|(_, cause)| cause);
        let cause = server_failure.or_else(|| self.etcd.failure_cause());
        if !self.control_plane_health().is_api_writable() {
            self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::ChangeRefused, u64::from(index), text);
        }
        calendar.schedule(now + self.model.parameters.ci.retry_backoff, Event::RetryPlanStep(index));
    }

    fn apply_change(&mut self, now: SimTime, index: u32, change: &Change, calendar: &mut Calendar) {
        let workload = |index: usize| WorkloadId(index as u32);
        let group = |index: usize| GroupId(index as u16);
        match *change {
            Change::EndpointAccess { ref access } => self.update_endpoint_access(now, access, calendar),
            Change::SecurityRule { group, ref rule, allow } => {
                self.change_security_group_rule(now, index, (group, rule, allow), calendar)
            }
            Change::DeleteCluster { client } => self.start_cluster_deletion(now, client, calendar),
            Change::UpgradeControlPlane => self.start_control_plane_upgrade(now, calendar),
            Change::ChangeTier { tier } => self.start_tier_change(now, tier, calendar),
            Change::RestartApiServers => self.start_rolling_restart(now, calendar),
            Change::EtcdStorage { what: StorageChange::SpaceRepair, .. } => {
                self.etcd_storage().start_nospace_recovery(now, calendar)
            }
            Change::SetParameter { ref path, ref value } => self.set_parameter(now, index, change, (path, value)),

            Change::ScaleDeployment { deployment, replicas } => {
                self.scale_workload(now, workload(deployment), replicas, calendar);
            }
            Change::UpdateDeployment { deployment } => {
                if self.admit_release(now, index, deployment) {
                    self.start_workload_rollout(now, index, workload(deployment), calendar);
                }
            }
            Change::UpdateDaemonSet { daemon_set } => self.start_daemon_set_rollout(now, index, daemon_set, calendar),
            Change::ChangeLoad { deployment, milli_cpu } => {
                self.set_cpu_load(now, index, workload(deployment), milli_cpu)
            }
            Change::SetPriority { deployment, priority } => {
                self.metrics.timeline.record_change(&self.model, now, index, change);
                self.scheduler.set_workload_priority(&mut self.faults, now, workload(deployment), priority);
            }
            Change::ForceDeletePods { deployment } => {
                self.force_delete_terminating_pods(now, index, workload(deployment), calendar)
            }
            Change::StartWorkload { workload } => self.deploy_in_cluster_client(now, index, workload as u32, calendar),
            Change::RestartWorkload { workload } => self.restart_in_cluster_client(now, workload as u32, calendar),

            Change::ScaleNodeGroup { node_group, .. } | Change::UpdateNodeGroup { node_group, .. }
                if self.ec2.node_groups()[node_group].deletion_drain_timeout().is_some() =>
            {
                self.metrics.timeline.record_step_without_effect(
                    now,
                    index,
                    "change has no effect: the node group has been deleted",
                )
            }
            Change::ScaleNodeGroup { node_group, desired, min, max } => {
                let deletion = Spec::of(&self.model).node_group_deletion(self.faults.step(index).start, change);
                match deletion.map(|deletion| deletion.drain_limit) {
                    Some(drain_limit) => self.delete_node_group(now, group(node_group), drain_limit, calendar),
                    None => self.resize_node_group(now, index, group(node_group), (desired, min, max), calendar),
                }
            }
            Change::UpdateNodeGroup { node_group, max_unavailable, force } => {
                self.group_updates().start(now, index, group(node_group), (max_unavailable, force), calendar);
            }
            Change::DrainNodes { node_group, nodes } => {
                self.drain_nodes(now, index, group(node_group), nodes, calendar)
            }
            Change::NewAmi { node_pool } => {
                self.on_new_ami(now, node_pool.map(group), None);
                if node_pool.is_none() && self.karpenter.drifted.is_empty() {
                    self.metrics.timeline.record_step_without_effect(
                        now,
                        index,
                        "change has no effect: no node follows the latest AMI",
                    );
                }
            }
            Change::PatchFargate => self.start_fargate_patching(now, index, calendar),
            _ => unreachable!("every other change is compiled into a fault"),
        }
    }

    /// Sets a model parameter for the rest of this run. The model is copied first, so other runs are not affected.
    fn set_parameter(&mut self, now: SimTime, index: u32, change: &Change, (path, value): (&str, &str)) {
        match Change::PARAMETERS.contains(&path) && Arc::make_mut(&mut self.model).parameters.set(path, value).is_ok() {
            true => self.metrics.timeline.record_change(&self.model, now, index, change),
            false => self.metrics.timeline.record_step_without_effect(
                now,
                index,
                "change has no effect: the parameter cannot be set to this value during a run",
            ),
        }
    }
}

impl Faults {
    /// Schedules the plan step at `position` in the order of start times. Only one step is scheduled at a time, and
    /// each step schedules the next. Steps that start at the same instant therefore keep their order.
    fn schedule_plan_step(&self, position: u32, calendar: &mut Calendar) {
        if let Some(index) = self.step_index_at(position) {
            calendar.schedule(self.step(index).start, Event::Step(position));
        }
    }
}
