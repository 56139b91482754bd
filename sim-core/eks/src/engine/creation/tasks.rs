//! The task graph of a cluster creation, and the status of each task's AWS resource.
//!
//! A task starts once all its dependencies have succeeded. AWS creates the task's resource asynchronously, and eksctl
//! learns the result at its next poll. If a task fails, the tasks that depend on it never start. Tasks that are already
//! running continue. A task is identified by its index in the plan's list of tasks.

use sim_kernel::SimTime;

/// The state of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Not started.
    Waiting,
    /// In progress.
    Running,
    /// Succeeded.
    Done,
    /// Failed.
    Failed,
}

/// The status of the AWS resource that a task requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResourceStatus {
    /// The resource is being created.
    InProgress,
    /// The resource is created.
    Complete,
    /// The creation failed.
    Failed,
}

/// A part of a task that is reported with its own start and end time, such as "EKS creates the control plane".
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phase {
    /// The description of the phase.
    pub what: String,
    /// The start time.
    pub begun: SimTime,
    /// The end time, or `None` while the phase is in progress.
    pub ended: Option<SimTime>,
}

/// The progress of one task.
#[derive(Clone, Debug)]
pub struct Task {
    dependencies: Vec<usize>,
    state: State,
    resource_status: ResourceStatus,
    poll_count: u32,
    response_count: u32,
    started_at: Option<SimTime>,
    ended_at: Option<SimTime>,
    phases: Vec<Phase>,
    failure_reason: String,
}

/// The progress of all tasks of a cluster creation.
#[derive(Clone, Debug)]
pub struct Creation {
    tasks: Vec<Task>,
}

impl Creation {
    /// Creates the tasks, none of them started. For each task, `dependencies` yields the indices of the tasks that must
    /// succeed first.
    pub fn new(dependencies: impl Iterator<Item = Vec<usize>>) -> Self {
        let task = |dependencies| Task {
            dependencies,
            state: State::Waiting,
            resource_status: ResourceStatus::InProgress,
            poll_count: 0,
            response_count: 0,
            started_at: None,
            ended_at: None,
            phases: Vec::new(),
            failure_reason: String::new(),
        };
        Creation { tasks: dependencies.map(task).collect() }
    }

    /// Returns the tasks that can start now.
    pub fn startable_tasks(&self) -> Vec<usize> {
        let can_start = |task: &Task| {
            task.state == State::Waiting
                && task.dependencies.iter().all(|dependency| self.tasks[*dependency].state == State::Done)
        };
        (0..self.tasks.len()).filter(|task| can_start(&self.tasks[*task])).collect()
    }

    /// Starts a task.
    pub fn start_task(&mut self, task: usize, now: SimTime) {
        let task = &mut self.tasks[task];
        task.state = State::Running;
        task.started_at = Some(now);
    }

    /// Marks a task as succeeded or failed. An `Err` holds the reason for the failure.
    pub fn finish_task(&mut self, task: usize, now: SimTime, result: Result<(), String>) {
        let task = &mut self.tasks[task];
        task.state = if result.is_ok() { State::Done } else { State::Failed };
        task.ended_at = Some(now);
        task.failure_reason = result.err().unwrap_or_default();
    }

    /// Records whether AWS succeeded in creating a task's resource. Later calls for the same task are ignored.
    pub fn record_resource_result(&mut self, task: usize, result: Result<(), String>) {
        let task = &mut self.tasks[task];
        if task.resource_status == ResourceStatus::InProgress {
            task.resource_status = if result.is_ok() { ResourceStatus::Complete } else { ResourceStatus::Failed };
            task.failure_reason = result.err().unwrap_or_default();
        }
    }

    /// Returns the status of a task's AWS resource.
    pub fn resource_status(&self, task: usize) -> ResourceStatus {
        self.tasks[task].resource_status
    }

    /// Increments the number of times that eksctl has polled for a task, and returns the new count.
    pub fn count_poll(&mut self, task: usize) -> u32 {
        self.tasks[task].poll_count += 1;
        self.tasks[task].poll_count
    }

    /// Increments the number of responses to a task's status checks, and returns the new count.
    pub fn count_response(&mut self, task: usize) -> u32 {
        self.tasks[task].response_count += 1;
        self.tasks[task].response_count
    }

    /// Starts a new phase of a task and ends the previous one.
    pub fn start_phase(&mut self, task: usize, now: SimTime, description: String) {
        self.end_phase(task, now);
        self.tasks[task].phases.push(Phase { what: description, begun: now, ended: None });
    }

    /// Ends the current phase of a task.
    pub fn end_phase(&mut self, task: usize, now: SimTime) {
        if let Some(phase) = self.tasks[task].phases.last_mut() {
            phase.ended.get_or_insert(now);
        }
    }

    /// Returns whether a task is in progress.
    pub fn is_running(&self, task: usize) -> bool {
        self.tasks[task].state == State::Running
    }

    /// Returns whether no task is running and none can start.
    pub fn is_over(&self) -> bool {
        self.tasks.iter().all(|task| task.state != State::Running) && self.startable_tasks().is_empty()
    }

    /// Returns the state of a task.
    pub fn state(&self, task: usize) -> State {
        self.tasks[task].state
    }

    /// Returns the start and the end time of a task.
    pub fn times(&self, task: usize) -> (Option<SimTime>, Option<SimTime>) {
        (self.tasks[task].started_at, self.tasks[task].ended_at)
    }

    /// Returns the phases of a task.
    pub fn phases(&self, task: usize) -> &[Phase] {
        &self.tasks[task].phases
    }

    /// Returns the reason why a task or its AWS resource failed, or an empty string if neither has failed.
    pub fn failure_reason(&self, task: usize) -> &str {
        &self.tasks[task].failure_reason
    }
}

/// The rule for how long eksctl waits between two polls of a resource's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PollingStrategy {
    /// Waits the shortest interval before each of the first two polls, and the longest interval before each later poll.
    /// eksctl does this for the cluster's CloudFormation stack.
    TwiceThenSlower,
    /// Polls immediately, then with capped exponential backoff and jitter, like the AWS SDK's waiters.
    Jittered,
    /// Polls immediately, then at doubling intervals.
    Doubling,
    /// Polls at a constant interval.
    Steady,
}

impl PollingStrategy {
    /// Returns the delay before poll number `poll`, counted from 1. The result is in units of the shortest polling
    /// interval. `longest` is the maximum delay, in the same unit. `uniform` is a random number from 0 to 1.
    pub fn pause(self, poll: u32, longest: f64, uniform: f64) -> f64 {
        let doubled = |times: u32| 2f64.powi(times.min(30) as i32);
        match (self, poll) {
            (PollingStrategy::TwiceThenSlower, 1 | 2) | (PollingStrategy::Steady, _) => 1.0,
            (PollingStrategy::TwiceThenSlower, _) => longest,
            (PollingStrategy::Jittered | PollingStrategy::Doubling, 1) => 0.0,
            (PollingStrategy::Jittered, _) => 1.0 + uniform * (doubled(poll - 2).min(longest) - 1.0),
            (PollingStrategy::Doubling, _) => doubled(poll - 2),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn creation() -> Creation {
        Creation::new([vec![], vec![0], vec![0], vec![1, 2]].into_iter())
    }

    #[test]
    fn task_waits_for_all_its_dependencies() {
        let (mut creation, now) = (creation(), SimTime::ZERO);
        assert_eq!(creation.startable_tasks(), [0]);
        creation.start_task(0, now);
        creation.finish_task(0, now, Ok(()));
        assert_eq!(creation.startable_tasks(), [1, 2]);
        (1..3).for_each(|task| creation.start_task(task, now));
        creation.finish_task(1, now, Ok(()));
        assert!(creation.startable_tasks().is_empty() && !creation.is_over());
        creation.finish_task(2, now, Ok(()));
        assert_eq!(creation.startable_tasks(), [3]);
    }

    #[test]
    fn failure_lets_running_tasks_finish_and_starts_no_dependent_task() {
        let (mut creation, now) = (creation(), SimTime::ZERO);
        creation.start_task(0, now);
        creation.finish_task(0, now, Ok(()));
        (1..3).for_each(|task| creation.start_task(task, now));
        creation.finish_task(1, now, Err("no".to_owned()));
        assert!(!creation.is_over(), "the other one still runs");
        creation.finish_task(2, now, Ok(()));
        assert!(creation.is_over() && creation.state(3) == State::Waiting && creation.failure_reason(1) == "no");
    }

    #[test]
    fn failed_resource_stays_failed_after_a_later_success() {
        let mut creation = creation();
        creation.record_resource_result(0, Err("too late".to_owned()));
        creation.record_resource_result(0, Ok(()));
        assert_eq!(creation.resource_status(0), ResourceStatus::Failed);
    }

    /// eksctl polls the cluster stack at intervals of 30 s, 30 s and then one minute. It polls a Fargate profile at
    /// intervals of 1, 2 and 4 s. The AWS SDK's waiters wait at least 30 s, and their maximum delay doubles from 30 s
    /// up to 120 s.
    #[test]
    fn polling_intervals_match_eksctl_and_the_aws_sdk() {
        let delays = |strategy: PollingStrategy, uniform| [1, 2, 3, 4, 5].map(|n| strategy.pause(n, 4.0, uniform));
        assert_eq!(delays(PollingStrategy::TwiceThenSlower, 0.5), [1.0, 1.0, 4.0, 4.0, 4.0]);
        assert_eq!(delays(PollingStrategy::Doubling, 0.5), [0.0, 1.0, 2.0, 4.0, 8.0]);
        assert_eq!(delays(PollingStrategy::Jittered, 0.0), [0.0, 1.0, 1.0, 1.0, 1.0]);
        assert_eq!(delays(PollingStrategy::Jittered, 1.0), [0.0, 1.0, 2.0, 4.0, 4.0]);
        assert_eq!(delays(PollingStrategy::Steady, 0.5), [1.0; 5]);
    }
}
