//! Event handlers for the tasks of `eksctl create cluster`:
//!
//! ```text
//! task starts -> prerequisites are created -> its resource is created -> eksctl's next poll sees that -> task ends
//!     -> the dependent tasks start -> ... -> cluster ready
//! node group: instances launch, boot, join and become Ready -> EKS checks them -> ACTIVE
//!     nodes do not join -> EKS times out -> the stack rolls back -> eksctl's next poll fails
//! ```

mod task_runner;

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::creation::handlers::task_runner::{TaskRunner, creation_tasks, task_action};
use crate::engine::creation::listing::KubectlGet;
use crate::engine::creation::tasks::{Creation, ResourceStatus};
use crate::engine::event::Calendar;
use crate::engine::event::steps::CreationStep;
use crate::engine::world::World;
use crate::ids::{GroupId, NodeId, WorkloadId};
use crate::model::Model;
use crate::plan::{CreationAction, EndpointAccess, PlannedWorkload};
use crate::quantity::{counted, format_elapsed};
use crate::record::{CreationRecord, EventKind, Weight};
use sim_kernel::SimTime;

/// The namespace of the default add-ons.
const SYSTEM_NAMESPACE: &str = "kube-system";

impl World {
    /// Starts `eksctl create cluster`, if the scenario creates its cluster during the run.
    pub(crate) fn start_cluster_creation(&mut self, calendar: &mut Calendar) {
        self.start_unblocked_eksctl_tasks(SimTime::ZERO, calendar);
    }

    /// Starts all tasks whose dependencies have succeeded, or ends the cluster creation if no task is left to run.
    fn start_unblocked_eksctl_tasks(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(creation) = &self.creation else { return };
        let tasks = creation.startable_tasks();
        if tasks.is_empty() {
            return self.finish_cluster_creation_if_done(now);
        }
        for task in tasks {
            self.cluster_creation_mut().start_task(task, now);
            let action = task_action(&self.model, task).clone();
            let text = action.describe(&self.model.cluster);
            let message = || format!("eksctl: {text}");
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::CreationBegins, task as u64, message);
            self.task_runner(now, task, calendar).start(&action);
            if matches!(action, CreationAction::DisablePublicAccess) {
                let before = self.vpc.network().access.clone();
                self.update_endpoint_access(now, &EndpointAccess { public: false, private: true, ..before }, calendar);
            }
            self.task_runner(now, task, calendar).schedule_first_poll_and_timeout(&action);
        }
    }

    /// Ends the cluster creation if no task is running and none can start. Records eksctl's result, and the objects
    /// that `kubectl get` would list at that time.
    fn finish_cluster_creation_if_done(&mut self, now: SimTime) {
        if !self.cluster_creation_mut().is_over() {
            return;
        }
        let name = self.model.cluster.name.clone();
        let failed = (0..creation_tasks(&self.model).len())
            .find(|task| !self.cluster_creation_mut().failure_reason(*task).is_empty());
        let text = match failed {
            None => format!("eksctl: EKS cluster {name} is ready"),
            Some(task) => {
                let description = task_action(&self.model, task).describe(&self.model.cluster);
                format!(
                    "eksctl: failed to create cluster {name}: {description}: {}",
                    self.cluster_creation_mut().failure_reason(task)
                )
            }
        };
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::CreationEnds, (), || text);
        if !self.model.modes.probes_off {
            let kubectl = KubectlGet {
                model: &self.model,
                key: self.key,
                cluster: &self.cluster,
                node_join_times: &self.metrics.creation.joined,
                should_run_daemon_pod: &|daemon_set, node| self.daemon_set_view().should_run_on_node(daemon_set, node),
            };
            let listing = kubectl.listing(now);
            self.metrics.creation.at_end = Some((now, listing));
        }
    }

    fn cluster_creation_mut(&mut self) -> &mut Creation {
        self.creation.as_mut().expect("a cluster that is created has tasks")
    }

    /// Handles an event of an eksctl task. Ignores a poll or a timeout if the task has already finished.
    #[inline(never)]
    pub(crate) fn handle_creation_event(
        &mut self,
        now: SimTime,
        task: u16,
        step: CreationStep,
        calendar: &mut Calendar,
    ) {
        let task = usize::from(task);
        let action = task_action(&self.model, task).clone();
        let is_running = self.cluster_creation_mut().is_running(task);
        match step {
            CreationStep::Prepared => self.on_eksctl_task_prerequisites_created(now, task, &action, calendar),
            CreationStep::Applied => self.apply_eksctl_task_to_cluster(now, task, &action, calendar),
            CreationStep::Made => self.on_eksctl_task_resource_created(now, task, &action, calendar),
            CreationStep::Looks => self.check_new_node_group_readiness(now, task, &action, calendar),
            CreationStep::RolledBack => self.cluster_creation_mut().end_phase(task, now),
            CreationStep::Asks if is_running => self.poll_eksctl_task(now, task, &action, calendar),
            CreationStep::GivesUp if is_running => {
                let after = format_elapsed(self.model.parameters.creation.patience);
                self.finish_eksctl_task(now, task, Err(format!("timed out after {after}")), calendar);
            }
            CreationStep::Unreachable if is_running => {
                self.on_eksctl_cannot_reach_api_server(now, task, &action, calendar)
            }
            CreationStep::Asks | CreationStep::GivesUp | CreationStep::Unreachable => {}
        }
    }

    fn finish_eksctl_task(&mut self, now: SimTime, task: usize, result: Result<(), String>, calendar: &mut Calendar) {
        if self.cluster_creation_mut().resource_status(task) == ResourceStatus::Complete || result.is_ok() {
            self.cluster_creation_mut().end_phase(task, now);
        }
        self.cluster_creation_mut().finish_task(task, now, result);
        self.start_unblocked_eksctl_tasks(now, calendar);
    }

    /// Continues a task once its prerequisites, such as IAM roles, exist.
    fn on_eksctl_task_prerequisites_created(
        &mut self,
        now: SimTime,
        task: usize,
        action: &CreationAction,
        calendar: &mut Calendar,
    ) {
        match action {
            CreationAction::ClusterStack { .. } => self.task_runner(now, task, calendar).create_control_plane(),
            CreationAction::NodeGroupStack { group } => self.task_runner(now, task, calendar).create_node_group(*group),
            CreationAction::AfterProfiles { moves_coredns: true } => {
                self.move_coredns_to_fargate(now, task, action, calendar)
            }
            _ => self.finish_eksctl_task(now, task, Ok(()), calendar),
        }
    }

    /// Patches CoreDNS as eksctl does, so that its new pods run on Fargate if a profile selects them.
    fn move_coredns_to_fargate(&mut self, now: SimTime, task: usize, action: &CreationAction, calendar: &mut Calendar) {
        let Some(coredns) = find_system_workload(&self.model, "coredns") else {
            return self.finish_eksctl_task(now, task, Ok(()), calendar);
        };
        self.start_workload_rollout(now, task as u32, coredns, calendar);
        self.cluster_creation_mut().start_phase(task, now, "CoreDNS pods restart, each in its own micro-VM".to_owned());
        self.task_runner(now, task, calendar).schedule_poll(action);
    }

    /// Creates the Kubernetes objects of a task, or launches the instances of its node group.
    fn apply_eksctl_task_to_cluster(
        &mut self,
        now: SimTime,
        task: usize,
        action: &CreationAction,
        calendar: &mut Calendar,
    ) {
        match action {
            CreationAction::ClusterStack { .. } if self.model.parameters.creation.provider_addons => {
                let message = || {
                    "the API server is available, and EKS has installed CoreDNS, kube-proxy and the VPC CNI".to_owned()
                };
                self.metrics.timeline.record(now, Weight::Turn, None, EventKind::CreationApi, (), message);
                for name in ["aws-node", "kube-proxy", "coredns"] {
                    self.apply_addon_workload(now, name, calendar);
                }
            }
            CreationAction::Addon { name, .. } => {
                let name = if name.eq_ignore_ascii_case("vpc-cni") { "aws-node" } else { name };
                self.apply_addon_workload(now, name, calendar);
            }
            CreationAction::NodeGroupStack { group } => self.launch_new_node_group(now, task, *group, calendar),
            _ => {}
        }
    }

    /// Starts the DaemonSet or Deployment of the add-on `name`, unless that workload is already running.
    fn apply_addon_workload(&mut self, now: SimTime, name: &str, calendar: &mut Calendar) {
        let daemon_sets = &self.model.cluster.daemon_sets;
        if let Some(index) = daemon_sets.iter().position(|set| set.name == name && set.created.is_none())
            && !self.cluster.daemon_sets[index].exists
        {
            self.create_daemon_set(now, self.cluster.daemon_set_id(index), calendar);
        }
        if let Some(id) = find_system_workload(&self.model, name)
            && self.cluster.deployments[id.index()].desired_replicas() == 0
        {
            self.scale_workload(now, id, self.model.deployments[id.index()].replicas, calendar);
        }
    }

    fn launch_new_node_group(&mut self, now: SimTime, task: usize, group: usize, calendar: &mut Calendar) {
        let (config, id) = (&self.model.cluster.node_groups[group], GroupId(group as u16));
        let (managed, desired, name) = (config.managed, config.desired, config.name.clone());
        let message =
            || format!("the Auto Scaling group for {name} launches {}", counted(desired as usize, "instance"));
        let event = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::CreationLaunches, id, message);
        self.ec2.set_initial_desired_size(id, desired, event);
        self.reconcile_node_group(now, id, calendar);
        if managed {
            self.cluster_creation_mut().start_phase(
                task,
                now,
                "instances boot, join the cluster and become Ready".to_owned(),
            );
            self.task_runner(now, task, calendar).schedule_node_check(0);
        } else {
            self.task_runner(now, task, calendar).schedule_stack_completion();
        }
    }

    /// Checks whether the nodes of a new managed node group are Ready. If they are still not Ready after the time
    /// limit, rolls back the group's CloudFormation stack.
    fn check_new_node_group_readiness(
        &mut self,
        now: SimTime,
        task: usize,
        action: &CreationAction,
        calendar: &mut Calendar,
    ) {
        let CreationAction::NodeGroupStack { group } = *action else { return };
        let launched_at = self.cluster_creation_mut().phases(task).last().map_or(now, |phase| phase.begun);
        let desired = self.model.cluster.node_groups[group].desired;
        if count_ready_nodes(&self.cluster, group) >= desired {
            return self.task_runner(now, task, calendar).schedule_stack_completion();
        }
        if now.saturating_since(launched_at) < self.model.parameters.creation.group_join_limit {
            let check = self.cluster_creation_mut().count_response(task);
            return self.task_runner(now, task, calendar).schedule_node_check(check);
        }
        let id = GroupId(group as u16);
        let reason = if self.ec2.node_groups()[group].instance_count() < desired {
            let zones = &self.model.cluster.node_groups[group].zones;
            let (_, missing) = self.ec2_capacity().explain_launch_failure(id, zones);
            format!("AsgInstanceLaunchFailures: no {missing} in any of its zones")
        } else {
            "NodeCreationFailure: instances failed to join the kubernetes cluster".to_owned()
        };
        self.task_runner(now, task, calendar).roll_back(reason);
        self.ec2.clear_desired_size(id);
        self.reconcile_node_group(now, id, calendar);
    }

    /// Continues an eksctl task after AWS has created the task's resource.
    fn on_eksctl_task_resource_created(
        &mut self,
        now: SimTime,
        task: usize,
        action: &CreationAction,
        calendar: &mut Calendar,
    ) {
        self.cluster_creation_mut().record_resource_result(task, Ok(()));
        match action {
            CreationAction::ClusterStack { .. } | CreationAction::NodeGroupStack { .. } => {
                self.cluster_creation_mut().start_phase(
                    task,
                    now,
                    "complete, waiting for eksctl's next poll".to_owned(),
                );
            }
            CreationAction::FargateProfile { name } => self.fargate.activate_profile(&self.model, name),
            CreationAction::Addon { is_awaited: false, .. } | CreationAction::OidcProvider => {
                self.finish_eksctl_task(now, task, Ok(()), calendar)
            }
            CreationAction::Ends => {
                self.apply_user_workloads(now, calendar);
                self.finish_eksctl_task(now, task, Ok(()), calendar);
            }
            _ => {}
        }
    }

    /// Applies the user's workloads once the cluster is ready.
    fn apply_user_workloads(&mut self, now: SimTime, calendar: &mut Calendar) {
        let model = self.model.clone();
        for (id, config) in (0..).map(WorkloadId).zip(&model.deployments) {
            let absent = self.cluster.deployments[id.index()].desired_replicas() == 0;
            if absent && config.namespace != SYSTEM_NAMESPACE {
                self.scale_workload(now, id, config.replicas, calendar);
            }
        }
    }

    /// Runs one of eksctl's status checks for a task, and finishes the task if it has succeeded or failed.
    fn poll_eksctl_task(&mut self, now: SimTime, task: usize, action: &CreationAction, calendar: &mut Calendar) {
        let is_done = match action {
            CreationAction::ControlPlaneReady => {
                let is_serving = self.api.servers.iter().any(|server| server.is_ready());
                let required_responses = self.model.parameters.creation.api_answers as u32;
                is_serving && self.cluster_creation_mut().count_response(task) >= required_responses
            }
            CreationAction::NodesReady { group } => {
                count_ready_nodes(&self.cluster, *group) >= self.model.cluster.node_groups[*group].min
            }
            CreationAction::DisablePublicAccess => self.vpc.update().is_none(),
            CreationAction::AfterProfiles { .. } => is_coredns_on_fargate(&self.model, &self.cluster),
            _ => match self.cluster_creation_mut().resource_status(task) {
                ResourceStatus::InProgress => false,
                ResourceStatus::Complete => true,
                ResourceStatus::Failed => {
                    let reason = self.cluster_creation_mut().failure_reason(task).to_owned();
                    return self.finish_eksctl_task(
                        now,
                        task,
                        Err(format!("ROLLBACK_IN_PROGRESS: {reason}")),
                        calendar,
                    );
                }
            },
        };
        match (is_done, action) {
            (true, _) => self.finish_eksctl_task(now, task, Ok(()), calendar),
            // eksctl watches the nodes, so `notify_eksctl_of_ready_node` triggers the next check.
            (false, CreationAction::NodesReady { .. }) => {}
            (false, _) => self.task_runner(now, task, calendar).schedule_poll(action),
        }
    }

    /// Handles eksctl's failure to connect to the API server. If the task waits for nodes, it fails. If the task checks
    /// the API server's readiness, it is skipped.
    fn on_eksctl_cannot_reach_api_server(
        &mut self,
        now: SimTime,
        task: usize,
        action: &CreationAction,
        calendar: &mut Calendar,
    ) {
        let result = match action {
            CreationAction::NodesReady { .. } => {
                Err("eksctl cannot reach the API server: the cluster endpoint is private only".to_owned())
            }
            _ => {
                self.cluster_creation_mut().start_phase(
                    task,
                    now,
                    "skipped because eksctl cannot reach the API server".to_owned(),
                );
                Ok(())
            }
        };
        self.finish_eksctl_task(now, task, result, calendar);
    }

    /// Records when a node registered, so that the `kubectl get` listing can show the node's age.
    pub(crate) fn record_node_join_time(&mut self, now: SimTime, node: NodeId) {
        if self.creation.is_some() && !self.model.modes.probes_off {
            self.metrics.creation.joined.push((node, now));
        }
    }

    /// Notifies eksctl that a node is Ready, in case it is waiting for nodes.
    pub(crate) fn notify_eksctl_of_ready_node(&mut self, now: SimTime, calendar: &mut Calendar) {
        if self.creation.is_some() {
            // The runner selects the waiting task itself, so the task that is passed here is ignored.
            self.task_runner(now, 0, calendar).deliver_node_watch_event();
        }
    }

    /// Returns the tasks and the outcome of `eksctl create cluster`, or `None` if the cluster already existed at the
    /// start of the run.
    pub(crate) fn creation_record(&self) -> Option<CreationRecord> {
        self.creation.as_ref()?.to_record(&self.model, self.metrics.creation.at_end.clone())
    }

    fn task_runner<'a>(&'a mut self, now: SimTime, task: usize, calendar: &'a mut Calendar) -> TaskRunner<'a> {
        TaskRunner {
            model: &self.model,
            key: self.key,
            creation: self.creation.as_mut().expect("a cluster that is created has tasks"),
            timeline: &mut self.metrics.timeline,
            calendar,
            is_api_reachable: self.vpc.network().access.public,
            now,
            task,
        }
    }
}

/// Returns the workload in `kube-system` with this name, if the cluster has one.
fn find_system_workload(model: &Model, name: &str) -> Option<WorkloadId> {
    let is_match = |config: &PlannedWorkload| config.namespace == SYSTEM_NAMESPACE && config.name == name;
    model.deployments.iter().position(is_match).map(|index| WorkloadId(index as u32))
}

/// Returns whether the number of CoreDNS pods equals the desired replicas, and all of them are Ready on Fargate.
fn is_coredns_on_fargate(model: &Model, cluster: &ClusterState) -> bool {
    let Some(id) = find_system_workload(model, "coredns") else { return true };
    let is_coredns = |pod: &&Pod| pod.deployment == id && pod.object() != PodObjectState::Gone;
    let pods: Vec<&Pod> = cluster.pods.iter().filter(is_coredns).collect();
    let desired = cluster.deployments[id.index()].desired_replicas() as usize;
    let is_ready_on_fargate = |pod: &Pod| pod.is_ready() && pod.node.is_some_and(|node| cluster.is_micro_vm(node));
    pods.len() == desired && pods.into_iter().all(is_ready_on_fargate)
}

fn count_ready_nodes(cluster: &ClusterState, group: usize) -> u32 {
    let members = cluster.nodes.iter().filter(|node| node.group.index() == group);
    members.filter(|node| node.ready() == Some(Ready::True)).count() as u32
}
