//! Converts the state of the cluster creation tasks into the `CreationRecord` of the run's results.

use crate::engine::creation::tasks::{Creation, Phase, State};
use crate::model::Model;
use crate::record::{CreationRecord, Listing, PhaseRecord, TaskRecord};
use sim_kernel::SimTime;

impl Creation {
    /// Returns the record of the cluster creation. `at_end` holds the time at which eksctl exited and the cluster's
    /// objects at that time.
    pub(super) fn to_record(&self, model: &Model, at_end: Option<(SimTime, Listing)>) -> Option<CreationRecord> {
        let plan = model.creation.as_ref()?;
        let task = |(index, task): (usize, &crate::plan::CreationTask)| {
            let (started_at, ended_at) = self.times(index);
            let phase =
                |phase: &Phase| PhaseRecord { what: phase.what.clone(), begun: phase.begun, ended: phase.ended };
            TaskRecord {
                what: task.work.describe(&model.cluster),
                state: state_name(self.state(index)).to_owned(),
                begun: started_at,
                ended: ended_at,
                phases: self.phases(index).iter().map(phase).collect(),
                why: self.failure_reason(index).to_owned(),
            }
        };
        let tasks: Vec<TaskRecord> = plan.tasks.iter().enumerate().map(task).collect();
        let failure = tasks.iter().find(|task| !task.why.is_empty()).map(|task| format!("{}: {}", task.what, task.why));

        Some(CreationRecord {
            ended: at_end.as_ref().map(|(ended_at, _)| *ended_at),
            failure: failure.unwrap_or_default(),
            tasks,
            listing: at_end.map(|(_, listing)| listing),
        })
    }
}

fn state_name(state: State) -> &'static str {
    match state {
        State::Waiting => "not begun",
        State::Running => "running",
        State::Done => "done",
        State::Failed => "failed",
    }
}
