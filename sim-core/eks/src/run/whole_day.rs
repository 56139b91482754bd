//! Prices a whole day, for a run that holds one level of a traffic curve.
//!
//! A second run scales the workloads to the replicas on which their HPAs settle, up from the night and down
//! again. It has no requests, so it is fast, and the node autoscaler or Fargate follows the pods as in any run. Its seed is
//! fixed, so all replications and zones share one.

use super::Run;
use crate::engine::metrics::costs::bill_lines;
use crate::metric_collection::Collection;
use crate::model::Model;
use crate::model::memo::Memo;
use crate::objects::DailyLoad;
use crate::plan::{Change, Modes, Step};
use crate::record::BillLine;
use sim_kernel::{SimDuration, SimTime};
use sim_study::ReplicableModel;
use std::sync::Arc;

/// How often the replicas may change in an hour. An HPA adds few pods at a time, for which Karpenter launches small nodes.
const STEPS_PER_HOUR: usize = 12;

/// The bill of a day, without the cost of its requests.
pub(super) struct WholeDay {
    model: Arc<Model>,
    /// `None` if the run did not reach its end.
    pub lines: Option<Vec<BillLine>>,
}

impl WholeDay {
    /// Returns `None` if the same compute capacity is billed all day.
    pub fn of(model: &Model) -> Option<Arc<WholeDay>> {
        let is_elastic = model.autoscaler.is_some() || !model.cluster.fargate_profiles.is_empty();
        if !is_elastic || model.objects.daily_load.replicas.is_empty() {
            return None;
        }
        let day = Arc::new(day_model(model));
        let simulate = |_: &[Arc<WholeDay>]| {
            let (mut run, end) = (Run::of_model(&day, 0, 0), day.end());
            let lines = run.run_until(end).ok().map(|_| bill_lines(&run.simulation.model.bill, &day, end));
            WholeDay { model: Arc::clone(&day), lines }
        };
        Some(model.memo.get_or_compute(|known: &WholeDay| known.model == day, simulate))
    }
}

fn day_model(model: &Model) -> Model {
    // The run uses a cache of its own, because that of `model` is busy with it.
    let mut day = Model { memo: Memo::default(), collection: Collection::Metrics, ..model.clone().without_variants() };
    day.remove_steps();
    day.plan.scale_traffic(0.0);
    let (plan, objects) = (&mut day.plan, &mut day.objects);
    // In the warm-up, the nodes follow the replicas of the first hour.
    let warm_up = DailyLoad::HOUR / 2;
    (plan.warm_up, plan.duration) = (warm_up, warm_up + DailyLoad::HOUR * DailyLoad::HOURS as u64);
    (plan.churn, plan.pod_trace, plan.modes) = (0.0, None, Modes::default());
    plan.objectives.clear();
    plan.clients.clear();
    plan.workloads.clear();
    plan.traffic.sources.iter_mut().for_each(|source| source.surge = None);
    (objects.api_load, objects.synthetic_traffic) = (Default::default(), None);
    objects.pod_autoscalers.clear();
    // The day begins at night, without the pods of a dump or the nodes that were added for the peak.
    objects.pods.clear();
    for group in &mut plan.cluster.node_groups {
        group.desired = objects.daily_load.declared_nodes.get(&group.name).copied().unwrap_or(group.desired);
    }
    for (deployment, workload) in plan.deployments.iter_mut().enumerate() {
        (workload.control.autoscaler, workload.control.load_milli_cpu) = (None, None);
        let Some(levels) = objects.daily_load.replicas.get(&model.workload_full_name(deployment)) else { continue };
        let mut steps = replica_steps(&levels.hours, warm_up).into_iter();
        workload.replicas = steps.next().map_or(workload.replicas, |(_, at_night)| at_night);
        plan.steps
            .extend(steps.map(|(at, replicas)| Step { at, change: Change::ScaleDeployment { deployment, replicas } }));
    }
    plan.steps.sort_by_key(|step| step.at);
    day
}

/// Returns the times at which an HPA scales a workload, and the new replicas. `hours` are those that it wants, in ascending order.
fn replica_steps(hours: &[f64], warm_up: SimDuration) -> Vec<(SimTime, u32)> {
    let falling = hours.iter().skip(1).step_by(2).rev();
    let course = Vec::from_iter(hours.iter().step_by(2).chain(falling).copied());
    let mut steps = Vec::from_iter(course.first().map(|first| (SimTime::ZERO, first.ceil() as u32)));
    for step in 0..course.len() * STEPS_PER_HOUR {
        let (hour, part) = (step / STEPS_PER_HOUR, (step % STEPS_PER_HOUR) as f64 / STEPS_PER_HOUR as f64);
        let wanted = course[hour] + (course[(hour + 1) % course.len()] - course[hour]) * part;
        // An HPA's tolerance saves no pods: the noise of a real load exceeds it, and the HPA keeps its highest recent count.
        let replicas = wanted.ceil() as u32;
        if steps.last().is_some_and(|(_, before)| *before != replicas) {
            steps.push((SimTime::ZERO + warm_up + DailyLoad::HOUR / STEPS_PER_HOUR as u64 * step as u64, replicas));
        }
    }
    steps
}
