//! Schedules the phases, delays and status polls of one eksctl task. These steps do not change the cluster.

use crate::engine::creation::tasks::{Creation, PollingStrategy};
use crate::engine::event::steps::CreationStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Timeline;
use crate::model::Model;
use crate::plan::creation::{mean_creation_s, regional_creation_s};
use crate::plan::{CreationAction, CreationTask};
use crate::record::{EventKind, Weight};
use sim_kernel::{Distribution, RunKey, SimDuration, SimTime, StreamId};

const PREREQUISITES_TIME_STREAM: StreamId = StreamId::new("creation/prepares");
const VPC_CREATION_TIME_STREAM: StreamId = StreamId::new("creation/vpc");
const CREATION_TIME_STREAM: StreamId = StreamId::new("creation/makes");
const COMPLETION_DELAY_STREAM: StreamId = StreamId::new("creation/settles");
const NODE_CHECK_DELAY_STREAM: StreamId = StreamId::new("creation/looks");
const POLL_JITTER_STREAM: StreamId = StreamId::new("creation/asks");
const CALL_LATENCY_STREAM: StreamId = StreamId::new("creation/call");
const ROLLBACK_TIME_STREAM: StreamId = StreamId::new("creation/rollback");

/// Borrowed references to the simulation state that is needed to advance one eksctl task.
pub(super) struct TaskRunner<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) creation: &'a mut Creation,
    pub(super) timeline: &'a mut Timeline,
    pub(super) calendar: &'a mut Calendar,
    /// Whether eksctl can reach the API server. eksctl is assumed to connect from the internet, from an address range
    /// that the public endpoint allows.
    pub(super) is_api_reachable: bool,
    pub(super) now: SimTime,
    pub(super) task: usize,
}

impl TaskRunner<'_> {
    /// Starts creating the task's AWS resources, and schedules the events at which they are ready.
    pub(super) fn start(&mut self, action: &CreationAction) {
        let parameters = &self.model.parameters.creation;
        match action {
            CreationAction::ClusterStack { makes_vpc } => {
                let mut time = self.draw_duration(PREREQUISITES_TIME_STREAM, &parameters.stack_resources);
                if *makes_vpc {
                    time += self.draw_duration(VPC_CREATION_TIME_STREAM, &parameters.vpc);
                }
                self.enter_phase(if *makes_vpc {
                    "VPC, security groups, IAM role"
                } else {
                    "security groups, IAM role"
                });
                self.schedule(time, CreationStep::Prepared);
            }
            CreationAction::NodeGroupStack { group } => {
                let mut time = self.draw_duration(PREREQUISITES_TIME_STREAM, &parameters.stack_resources);
                let managed = self.model.cluster.node_groups[*group].managed;
                if !managed {
                    time += self.draw_duration(VPC_CREATION_TIME_STREAM, &parameters.instance_profile);
                }
                let profile = if managed { "" } else { "instance profile, " };
                self.enter_phase(&format!("IAM role, {profile}launch template"));
                self.schedule(time, CreationStep::Prepared);
            }
            CreationAction::Addon { is_awaited, .. } => {
                let applied = self.draw_duration(COMPLETION_DELAY_STREAM, &parameters.addon_applied);
                let created = if *is_awaited {
                    self.draw_duration(CREATION_TIME_STREAM, &parameters.addon_active)
                } else {
                    self.draw_call_latency(1)
                };
                self.schedule(applied, CreationStep::Applied);
                self.schedule(created, CreationStep::Made);
            }
            CreationAction::RoleStack { .. } => self.schedule_resource_creation(&parameters.role),
            CreationAction::OidcProvider => self.schedule_resource_creation(&parameters.oidc),
            CreationAction::FargateProfile { .. } => self.schedule_resource_creation(&parameters.fargate_profile),
            CreationAction::Ends => self.schedule_resource_creation(&parameters.checks),
            CreationAction::AfterProfiles { .. } => {
                self.schedule(parameters.fargate_pause + self.draw_call_latency(0), CreationStep::Prepared)
            }
            CreationAction::DisablePublicAccess
            | CreationAction::ControlPlaneReady
            | CreationAction::NodesReady { .. } => {}
        }
    }

    /// Schedules eksctl's first status poll for the task, and the timeout after which eksctl stops waiting.
    pub(super) fn schedule_first_poll_and_timeout(&mut self, action: &CreationAction) {
        self.schedule(self.timeout(action) + self.draw_call_latency(0), CreationStep::GivesUp);
        if !matches!(action, CreationAction::AfterProfiles { .. }) {
            self.schedule_poll(action);
        }
    }

    /// Returns how long eksctl waits for the task. All tasks that wait for nodes share one deadline, which counts from
    /// the start of the first such task.
    fn timeout(&self, action: &CreationAction) -> SimDuration {
        let timeout = self.model.parameters.creation.patience;
        if !matches!(action, CreationAction::NodesReady { .. }) {
            return timeout;
        }
        let first_start = tasks_waiting_for_nodes(self.model).next().and_then(|task| self.creation.times(task).0);
        let waited_ns = first_start.map_or(0, |start| self.now.saturating_since(start).as_nanos());
        SimDuration::from_nanos(timeout.as_nanos().saturating_sub(waited_ns))
    }

    /// Schedules eksctl's next poll of the task's status. A task that waits for nodes does not poll. It watches the
    /// nodes, and each watch event triggers a check.
    pub(super) fn schedule_poll(&mut self, action: &CreationAction) {
        let parameters = &self.model.parameters.creation;
        let (strategy, shortest, longest) = match action {
            CreationAction::ClusterStack { .. } => {
                (PollingStrategy::TwiceThenSlower, parameters.stack_question, parameters.cluster_question)
            }
            CreationAction::NodeGroupStack { .. }
            | CreationAction::RoleStack { .. }
            | CreationAction::DisablePublicAccess => {
                (PollingStrategy::Jittered, parameters.stack_question, parameters.stack_question_max)
            }
            CreationAction::Addon { is_awaited: true, .. } => {
                (PollingStrategy::Jittered, parameters.addon_question, parameters.stack_question_max)
            }
            CreationAction::FargateProfile { .. } | CreationAction::AfterProfiles { .. } => {
                (PollingStrategy::Doubling, parameters.profile_question, parameters.profile_question)
            }
            CreationAction::ControlPlaneReady | CreationAction::NodesReady { .. } if !self.is_api_reachable => {
                let dial_timeout = self.model.parameters.connection.dial_timeout + self.draw_call_latency(1);
                return self.schedule(dial_timeout, CreationStep::Unreachable);
            }
            CreationAction::ControlPlaneReady => {
                (PollingStrategy::Steady, parameters.api_question, parameters.api_question)
            }
            CreationAction::NodesReady { .. } => return self.deliver_node_watch_event(),
            _ => return,
        };
        let longest_ratio = longest.as_secs_f64() / shortest.as_secs_f64();
        let poll = self.creation.count_poll(self.task);
        let uniform = self.key.draw(POLL_JITTER_STREAM, self.task as u64, u64::from(poll)).uniform();
        let delay = shortest.scaled(strategy.pause(poll, longest_ratio, uniform));
        self.schedule(delay + self.draw_call_latency(poll), CreationStep::Asks);
    }

    /// Delivers a node watch event to eksctl, which then counts the Ready nodes again. The event goes to the first
    /// running task that waits for nodes, and `self.task` is set to that task.
    pub(super) fn deliver_node_watch_event(&mut self) {
        if let Some(task) = tasks_waiting_for_nodes(self.model).find(|task| self.creation.is_running(*task)) {
            self.task = task;
            let poll = self.creation.count_poll(task);
            self.schedule(self.draw_call_latency(poll), CreationStep::Asks);
        }
    }

    /// Calls `CreateCluster`, which fails if the subnets cannot host the control plane.
    pub(super) fn create_control_plane(&mut self) {
        let parameters = &self.model.parameters.creation;
        let network = &self.model.cluster.network;
        if network.control_plane_zones().len() < 2 {
            let reason = "InvalidParameterException: subnets must be in at least two availability zones";
            return self.roll_back(reason.to_owned());
        }
        if let Some(subnet) = network.too_small_for_control_plane(parameters.subnet_addresses) {
            return self.roll_back(format!("InvalidParameterException: subnet {subnet} has too few free IP addresses"));
        }
        let mut time = self.draw_duration(CREATION_TIME_STREAM, &parameters.control_plane);
        if parameters.regional {
            time = time.scaled(regional_creation_s(&self.model.cluster.region) / mean_creation_s());
        }
        self.enter_phase("EKS creates the control plane");
        self.schedule(time, CreationStep::Made);
        self.schedule(time.scaled(parameters.api_share), CreationStep::Applied);
    }

    /// Creates a managed node group or an Auto Scaling group, and schedules the launch of its instances.
    pub(super) fn create_node_group(&mut self, group: usize) {
        let parameters = &self.model.parameters.creation;
        let managed = self.model.cluster.node_groups[group].managed;
        let time = self.draw_duration(
            CREATION_TIME_STREAM,
            if managed { &parameters.managed_group } else { &parameters.auto_scaling_group },
        );
        self.enter_phase(if managed { "EKS creates the node group" } else { "Auto Scaling group" });
        self.schedule(time, CreationStep::Applied);
    }

    /// Schedules EKS's next check of whether the nodes of a new managed node group are Ready. `check` is the number of
    /// checks so far, and gives each check its own random delay.
    pub(super) fn schedule_node_check(&mut self, check: u32) {
        let interval = &self.model.parameters.creation.group_look;
        let delay = interval.duration(&mut self.key.draw(NODE_CHECK_DELAY_STREAM, self.task as u64, u64::from(check)));
        self.schedule(delay, CreationStep::Looks);
    }

    /// Schedules the completion of a CloudFormation stack whose resources all exist. CloudFormation takes a random time
    /// to notice that the last resource is ready.
    pub(super) fn schedule_stack_completion(&mut self) {
        self.schedule(
            self.draw_duration(COMPLETION_DELAY_STREAM, &self.model.parameters.creation.stack_look),
            CreationStep::Made,
        );
    }

    /// Marks the task's CloudFormation stack as failed, and schedules the end of its rollback.
    pub(super) fn roll_back(&mut self, reason: String) {
        let description = task_action(self.model, self.task).describe(&self.model.cluster);
        let message = || format!("{description}: failed and is rolling back: {reason}");
        self.timeline.record(self.now, Weight::Turn, None, EventKind::CreationRollback, self.task as u64, message);
        self.creation.record_resource_result(self.task, Err(reason));
        self.enter_phase("rollback");
        self.schedule(
            self.draw_duration(ROLLBACK_TIME_STREAM, &self.model.parameters.creation.rollback),
            CreationStep::RolledBack,
        );
    }

    fn enter_phase(&mut self, description: &str) {
        self.creation.start_phase(self.task, self.now, description.to_owned());
    }

    fn schedule_resource_creation(&mut self, time: &Distribution) {
        self.schedule(self.draw_duration(CREATION_TIME_STREAM, time), CreationStep::Made);
    }

    fn draw_duration(&self, stream: StreamId, distribution: &Distribution) -> SimDuration {
        distribution.duration(&mut self.key.draw(stream, self.task as u64, 0))
    }

    /// Draws the latency of one of the task's API calls. `ordinal` selects the random value.
    fn draw_call_latency(&self, ordinal: u32) -> SimDuration {
        self.model.parameters.creation.call.duration(&mut self.key.draw(
            CALL_LATENCY_STREAM,
            self.task as u64,
            u64::from(ordinal),
        ))
    }

    fn schedule(&mut self, delay: SimDuration, step: CreationStep) {
        self.calendar.schedule(self.now + delay, Event::Creation(self.task as u16, step));
    }
}

/// Returns the cluster creation tasks, or an empty slice if the cluster exists from the start of the run.
pub(super) fn creation_tasks(model: &Model) -> &[CreationTask] {
    model.creation.as_ref().map_or(&[], |creation| &creation.tasks)
}

pub(super) fn task_action(model: &Model, task: usize) -> &CreationAction {
    &creation_tasks(model)[task].work
}

/// Returns the indices of the tasks in which eksctl waits for a node group's nodes to become Ready.
fn tasks_waiting_for_nodes(model: &Model) -> impl Iterator<Item = usize> {
    (0..creation_tasks(model).len())
        .filter(|task| matches!(task_action(model, *task), CreationAction::NodesReady { .. }))
}
