//! Schedules the faults and changes of a model, and dispatches each change to its component.
//!
//! ```text
//! due -> kubectl retries while the API server rejects writes -> a fault begins, or a change is made
//! ```

use crate::engine::api_server::server::ApiServer;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::fault::{Action, Step};
use crate::ids::{ApiServerId, GroupId, WorkloadId};
use crate::plan::{Change, StorageChange};
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;
use std::sync::Arc;

impl World {
    pub(crate) fn steps_begin(&mut self, calendar: &mut Calendar) {
        self.cluster.probe.faults_change(&self.model, &self.model.objects);
        for index in (0..).map_while(|position| self.faults.due_at_position(position)).collect::<Vec<_>>() {
            self.expect_step(self.faults.step(index).start, index);
        }
        self.await_step(0, calendar);
    }

    /// Each step schedules the next, so that those of one instant keep their order.
    fn await_step(&mut self, position: u32, calendar: &mut Calendar) {
        if let Some(index) = self.faults.due_at_position(position) {
            calendar.schedule(self.faults.step(index).start, Event::Step(position));
        }
    }

    /// Handles a due step. Faults that end at the same instant end first.
    #[cold]
    pub(crate) fn step_is_due(&mut self, now: SimTime, position: u32, calendar: &mut Calendar) {
        let index = self.faults.due_at_position(position).expect("only steps that exist are scheduled");
        self.await_step(position + 1, calendar);
        self.end_faults(now, calendar);
        self.try_step(now, index, calendar);
    }

    /// Applies a change that the model does not have, as if it were planned for now.
    pub(crate) fn make_change_now(&mut self, now: SimTime, change: &Change, calendar: &mut Calendar) {
        let index = self.faults.add_step(Step::of_change(&self.model, now, change));
        self.steady_state.note_change(now);
        self.stop_skipping_tries(now, calendar);
        self.expect_step(now, index);
        self.try_step(now, index, calendar);
    }

    /// Applies a step, unless it was cancelled or expired while the API server rejected it.
    pub(crate) fn try_step(&mut self, now: SimTime, index: u32, calendar: &mut Calendar) {
        let step = self.faults.step(index).clone();
        let duration = if let Action::Fault(fault) = &step.action { fault.duration } else { None };
        let is_too_late = now > step.start && duration.is_some_and(|duration| now >= step.start + duration);
        if is_too_late || step.is_fault && self.faults.are_stopped {
            return;
        }
        if step.is_a_write && !self.api_takes_writes() {
            return self.write_is_rejected(now, index, &step, calendar);
        }
        self.bill_stands(now);
        self.faults.first = self.faults.first.or(step.is_fault.then_some(now));
        let event_count = self.metrics.timeline.count_of_facts();
        match &step.action {
            Action::Fault(fault) => self.begin_fault(now, index, fault, calendar),
            Action::Change(change) => self.make_change(now, index, change, calendar),
        }
        self.faults.latest = self.metrics.timeline.fact_at(event_count).or(self.faults.latest);
        self.traffic_follows_surroundings(now);
    }

    fn write_is_rejected(&mut self, now: SimTime, index: u32, step: &Step, calendar: &mut Calendar) {
        let text = || format!("{}: the API server rejects writes, and kubectl keeps retrying", step.description);
        let dead = self.api.servers.iter().find_map(ApiServer::down_since).and_then(|(_, cause)| cause);
        let cause = dead.or_else(|| self.etcd.failure_cause());
        self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::ChangeRefused, u64::from(index), text);
        calendar.schedule(now + self.model.parameters.ci.retry_backoff, Event::StepAgain(index));
    }

    fn make_change(&mut self, now: SimTime, index: u32, change: &Change, calendar: &mut Calendar) {
        let workload = |index: usize| WorkloadId(index as u32);
        let group = |index: usize| GroupId(index as u16);
        match *change {
            Change::EndpointAccess { ref access } => self.access_changes(now, access, calendar),
            Change::SecurityRule { group, ref rule, allow } => {
                self.rule_changes(now, index, (group, rule, allow), calendar)
            }
            Change::DeleteCluster { client } => self.deletes_cluster(now, client, calendar),
            Change::UpgradeControlPlane => self.upgrade_begins(now, calendar),
            Change::ChangeTier { tier } => self.tier_change_begins(now, tier, calendar),
            Change::RestartApiServers => self.restarts_begin(now, calendar),
            Change::EtcdStorage { what: StorageChange::SpaceRepair, .. } => {
                self.etcd_database().start_repair(now, calendar)
            }
            Change::SetParameter { ref path, ref value } => self.parameter_changes(now, index, change, (path, value)),

            Change::ScaleDeployment { deployment, replicas } => {
                self.scale_deployment(now, workload(deployment), replicas, calendar);
            }
            Change::UpdateDeployment { deployment } => {
                self.update_deployment(now, index, workload(deployment), calendar)
            }
            Change::UpdateDaemonSet { daemon_set } => self.update_daemon_set(now, index, daemon_set, calendar),
            Change::ChangeLoad { deployment, milli_cpu } => {
                self.load_changes(now, index, workload(deployment), milli_cpu)
            }
            Change::SetPriority { deployment, priority } => {
                self.note_change(now, index, change);
                self.priority_changes(now, workload(deployment), priority);
            }
            Change::ForceDeletePods { deployment } => self.force_delete(now, index, workload(deployment), calendar),
            Change::StartWorkload { workload } => self.workload_is_deployed(now, index, workload as u32, calendar),
            Change::RestartWorkload { workload } => self.workload_restarts(now, workload as u32, calendar),

            Change::ScaleNodeGroup { node_group, desired, min, max } => {
                self.resize_node_group(now, index, group(node_group), (desired, min, max), calendar);
            }
            Change::UpdateNodeGroup { node_group, max_unavailable, force } => {
                self.update_node_group(now, index, group(node_group), (max_unavailable, force), calendar);
            }
            Change::DrainNodes { node_group, nodes } => {
                self.drain_nodes(now, index, group(node_group), nodes, calendar)
            }
            Change::NewAmi { node_pool } => self.ami_is_found(now, node_pool.map(group), None),
            Change::PatchFargate => self.patch_fargate(now, index, calendar),
            _ => unreachable!("every other change is compiled into a fault"),
        }
    }

    /// Sets a parameter in this run's private copy of the model.
    fn parameter_changes(&mut self, now: SimTime, index: u32, change: &Change, (path, value): (&str, &str)) {
        match Change::PARAMETERS.contains(&path) && Arc::make_mut(&mut self.model).parameters.set(path, value).is_ok() {
            true => self.note_change(now, index, change),
            false => self.no_target(
                now,
                index,
                "change has no effect: the parameter cannot be set to this value during a run",
            ),
        }
    }

    fn note_change(&mut self, now: SimTime, index: u32, change: &Change) {
        self.metrics
            .timeline
            .record(now, Weight::Turn, None, EventKind::ChangeMade, u64::from(index), || self.model.describe(change));
    }

    /// Returns whether the API accepts writes: an API server is up, and etcd has quorum.
    fn api_takes_writes(&self) -> bool {
        let serves = |server: ApiServerId| {
            let process = &self.api.servers[server.index()];
            process.is_up() && !process.is_silent()
        };
        let (members, alive) = (self.etcd.raft.ids().count(), self.control_plane_health().members_up());
        self.server_ids().any(serves) && if self.etcd.has_journal() { alive > 0 } else { 2 * alive > members }
    }
}
