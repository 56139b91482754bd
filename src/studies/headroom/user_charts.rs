//! What users feel as the cluster grows. The search has the runs of normal operation, and short ones lose each zone.

use super::Headroom;
use super::confirmation::{self, Sample};
use crate::studies::shared::Runner;
use crate::studies::shared::experience::{self, Experience, NORMAL_OPERATION};
use crate::trial::Task;
use reports::chart::{Axis, Diagram};
use sim_eks::Model;
use sim_eks::spec::Spec;
use sim_study::{StudyError, Unit};
use std::sync::Arc;

/// The first minutes of a zone outage, in which no lost pod is replaced yet.
const ZONE_LOSS: [&str; 3] =
    ["warm_up=30s", "duration=4m", "faults=[{ kind = 'zone.power_loss', zone = 'every', at = '1m' }]"];

pub(super) fn charts(
    study: &Headroom<'_>,
    samples: &[Sample],
    runner: &Runner<'_>,
) -> Result<Vec<Diagram>, StudyError> {
    if !experience::has_known_traffic(study.model()) || samples.is_empty() {
        return Ok(Vec::new());
    }
    let mut growths = vec![1.0, samples.iter().filter(|it| it.works).map(|it| it.growth).fold(1.0, f64::max)];
    growths.dedup();
    let mut tasks = Vec::new();
    // The user's own settings may not go with such a short run. The chart then has one curve.
    if let Ok(today) =
        study.source.model(Headroom::SCENARIO, &[&study.sets[..], &ZONE_LOSS.map(str::to_owned)].concat())
    {
        for &growth in &growths {
            let mut model = today.clone();
            study.cluster.growing.grow(&mut model, growth);
            start_with_needed_nodes(study, &mut model, growth);
            confirmation::leave_out_other_limits(&mut model);
            tasks.push(Task::new(&Arc::new(model), runner.options).with_exact_runs(1));
        }
    }
    let lost = runner.run_tasks(&tasks, |_, trial| Experience::during_incident(&trial.findings))?;
    let curves = [
        (NORMAL_OPERATION.to_owned(), samples.iter().map(|it| (it.growth, it.experience.clone())).collect()),
        ("first 3m without the worst zone, in one run".to_owned(), growths.into_iter().zip(lost).collect()),
    ];
    Ok(experience::charts(study.model(), &Axis::new("growth, as a multiple of today's load", Unit::Count), &curves))
}

/// The short run leaves the Cluster Autoscaler no time to add the nodes of the growth.
fn start_with_needed_nodes(study: &Headroom<'_>, model: &mut Model, growth: f64) {
    for (old, new) in study.model().cluster.node_groups.iter().zip(&mut model.plan.cluster.node_groups) {
        if growth > 1.0 && Spec::of(study.model()).is_scaled_by_cluster_autoscaler(old) {
            new.desired = ((f64::from(old.desired.max(1)) * growth).ceil() as u32).min(old.max).max(old.desired);
        }
    }
}
