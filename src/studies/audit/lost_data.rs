//! Finds the stores whose only copy of the data is deleted with their pod. They serve again after a rollout, but empty.
//!
//! That fails an audit until it is accepted. A cache is no such store: `known.txt` marks it as `stateless`.

use super::findings::Finding;
use super::schedule::PlannedRun;
use super::survey::{Cluster, Survey};
use crate::studies::shared::cluster_incidents::{Scope, rollout_of, running_workloads};
use crate::studies::shared::impact::{Impact, source_of};
use crate::studies::shared::root_cause::RootCause;
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_eks::spec::Spec;

pub(super) fn findings(survey: &Survey) -> Vec<Finding> {
    let Cluster { model, graph, cases, .. } = &survey.cluster;
    let finding = |workload: usize| {
        let case = cases.iter().position(|case| case.first.scope == Scope::Rollout)?;
        let service = graph.services()[*graph.services_of(workload).first()?].name.clone();
        let text = format!("{service} keeps its data on an emptyDir or in its container");
        let source = source_of(model, &service, Some(workload));
        let cause =
            RootCause { source, ..RootCause::new(Cause::EphemeralData, Subject::Workload(service.clone()), text) };
        let impact = Impact::without_downtime(service, Harm::LostData, cause);
        let sets = cases[case].sets_with(rollout_of(model, workload));
        let run = PlannedRun { case, sets, zone: None, replication: 0, at_risk: vec![] };
        let mut finding = Finding::observed(survey, impact, run, 1.0);
        finding.counts = finding.accepted.is_none();
        Some(finding)
    };
    let has_ephemeral_data = |workload: &usize| Spec::of(model).workload(*workload).software().has_ephemeral_data;
    running_workloads(model).filter(has_ephemeral_data).filter_map(finding).collect()
}
