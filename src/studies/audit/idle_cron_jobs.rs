//! Finds the CronJobs that can never run, among those that are not due while the incidents last.

use reports::diagnosis::autoscaler_tags::missing_tags;
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_eks::preflight::rejected_by_tag_templates;
use sim_kernel::SortedSet;

use super::findings::Finding;
use super::schedule::PlannedRun;
use super::survey::{Simulator, Survey};
use crate::studies::shared::cluster_incidents::Event;
use crate::studies::shared::cron_jobs::{make_due, without_node};
use crate::studies::shared::impact::{Impact, source_of};
use crate::studies::shared::root_cause::RootCause;

pub(super) fn findings(survey: &Survey, simulator: &Simulator<'_>) -> Vec<Finding> {
    let cluster = &survey.cluster;
    let mut idle: SortedSet<String> = cluster.model.objects.cron_jobs.iter().cloned().collect();
    idle.retain(|name| survey.findings.iter().all(|it| it.impact.service != *name));
    if idle.is_empty() || cluster.is_stand_in {
        return Vec::new();
    }
    let Ok(model) = cluster.with_incident(&simulator.source, &Vec::from_iter(idle.iter().map(|it| make_due(it))))
    else {
        return Vec::new();
    };
    let (mut findings, untagged) = (Vec::new(), rejected_by_tag_templates(&model));
    for (name, (workload, text)) in without_node(&model).into_iter().filter(|(name, _)| idle.contains(name)) {
        let cause = RootCause::new(Cause::NoSpareCapacity, Subject::Workload(name.clone()), text);
        let groups = untagged.iter().filter(|(rejected, _)| *rejected == workload);
        let missing_tags = groups.flat_map(|(_, group)| missing_tags(&model, workload, *group)).collect();
        let cause = RootCause { source: source_of(&model, &name, Some(workload)), missing_tags, ..cause };
        let mut run = PlannedRun::first_of(Event::SteadyState, cluster);
        run.sets.push(make_due(&name));
        let mut finding =
            Finding::observed(survey, Impact::without_downtime(name, Harm::StrandedPods, cause), run, 1.0);
        finding.counts = finding.accepted.is_none();
        findings.push(finding);
    }
    findings
}
