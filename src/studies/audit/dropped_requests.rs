//! Finds the synthetic requests that rollouts and drains lose while their service stays within its limit.
//!
//! These findings do not decide the verdict, so they get no follow-up runs. One is reported if it occurs in most of the
//! placements that were simulated anyway.

use super::findings::Finding;
use super::schedule::PlannedRun;
use super::survey::{Cluster, Survey};
use crate::runs::trial::RunOutcomes;
use crate::studies::shared::cluster_incidents::{Scope, rollout_of, running_workloads};
use crate::studies::shared::impact::{Impact, source_of};
use crate::studies::shared::root_cause::{RootCause, WeaknessId};
use reports::diagnosis::cause::Role;
use reports::diagnosis::{Cause, Diagnosis, Part, Stage, Subject};
use reports::results::audit::Harm;
use sim_eks::Model;
use sim_eks::objects::UpdateStrategy;
use sim_eks::record::{DetailedRecord, SYNTHETIC_LOSS};
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::{SimDuration, SortedMap, SortedSet};

/// The largest loss that is not reported, in seconds of a service's traffic. The value is an assumption.
const IGNORED_LOSS: SimDuration = SimDuration::from_secs(1);

/// Returns the impact on each service that loses requests in a run without faults.
pub(super) fn impacts(
    model: &Model,
    graph: &ServiceGraph,
    record: &DetailedRecord,
    outcomes: &RunOutcomes,
) -> Vec<Impact> {
    let losing = outcomes.iter().filter(|(_, it)| it.dropped > IGNORED_LOSS && !it.is_bound_to_exceed_limit());
    if losing.clone().next().is_none() || Spec::of(model).steps().any(|step| step.is_fault()) {
        return Vec::new();
    }
    let diagnosis = Diagnosis::of_metric(model, record, SYNTHETIC_LOSS).unwrap_or_default();
    let impact = |service: &String| {
        let members = &graph.services()[graph.find(service)?].members;
        let names: Vec<String> = members.iter().map(|member| model.workload_full_name(*member)).collect();
        let own = diagnosis.parts.iter().filter(|part| part.workload.as_ref().is_some_and(|it| names.contains(it)));
        let settings = own.filter(|part| !part.is_ordinary && !part.cause.is(Role::Unexplained));
        let rank = |part: &Part| (part.amount, part.stage == Stage::Precondition);
        let mut cause = RootCause::of(settings.reduce(|a, b| if rank(b) > rank(a) { b } else { a })?);
        let mut other_causes = Vec::new();
        // Without any pod, requests fail whatever their connections do.
        if members.iter().all(|member| is_recreated(model, *member)) && cause.id.kind != Cause::RolloutStrategy {
            let text =
                format!("{service} uses the Recreate strategy, which stops all old pods before it starts a new one");
            let strategy = RootCause::new(Cause::RolloutStrategy, Subject::Workload(service.clone()), text);
            other_causes.push(std::mem::replace(&mut cause, strategy).id);
        }
        cause.source = cause.source.or_else(|| source_of(model, service, members.first().copied()));
        Some(Impact { other_causes, ..Impact::without_downtime(service.clone(), Harm::LostRequests, cause) })
    };
    losing.filter_map(|(service, _)| impact(service)).collect()
}

fn is_recreated(model: &Model, workload: usize) -> bool {
    Spec::of(model).steps().any(|step| step.updated_workload() == Some(workload))
        && Spec::of(model).workload(workload).rollout_settings().strategy == UpdateStrategy::Recreate
}

/// Returns the `--set` arguments that roll out the workloads of `services` together.
pub(super) fn rollouts_of<'s>(services: impl Iterator<Item = &'s String>, cluster: &Cluster) -> Vec<String> {
    let indices = services.filter_map(|service| cluster.graph.find(service));
    let members: SortedSet<usize> = indices.flat_map(|it| cluster.graph.services()[it].members.clone()).collect();
    let workloads = running_workloads(&cluster.model).filter(|workload| members.contains(workload));
    workloads.map(|workload| rollout_of(&cluster.model, workload)).collect()
}

/// Returns the `--set` argument with which `ekssim run` judges the loss.
pub(super) fn objective() -> String {
    format!("objectives+={SYNTHETIC_LOSS}<={}s", IGNORED_LOSS.as_secs_f64())
}

/// Returns the findings of all rollouts and drains.
pub(super) fn findings(survey: &Survey) -> Vec<Finding> {
    let cases = &survey.cluster.cases;
    let mut hits: SortedMap<(usize, &WeaknessId), Vec<(&PlannedRun, &Impact)>> = SortedMap::new();
    let mut simulated: SortedMap<usize, SortedSet<u32>> = SortedMap::new();
    for (run, outcome) in &survey.runs {
        let scope = cases[run.case].first.scope;
        // Only the first placements repeat the rollouts that drop requests.
        if matches!(scope, Scope::Drain(_)) || scope == Scope::Rollout && run.replication < survey.first_placements {
            simulated.entry(run.case).or_default().insert(run.replication);
            outcome.dropped.iter().for_each(|it| hits.entry((run.case, &it.cause.id)).or_default().push((run, it)));
        }
    }
    let mut findings = Vec::new();
    for ((case, _), hits) in hits.iter() {
        let replications: SortedSet<u32> = hits.iter().map(|(run, _)| run.replication).collect();
        let chance = replications.len() as f64 / simulated[case].len() as f64;
        let by_service: SortedMap<&String, &Impact> = hits.iter().map(|(_, it)| (&it.service, *it)).collect();
        let root = origin(by_service.keys().copied(), &hits[0].1.cause, &survey.cluster.graph);
        let culprit = hits[0].1.cause.id.service().map(str::to_owned);
        let mut sets = match cases[*case].first.scope {
            Scope::Rollout => {
                [rollouts_of([root].into_iter().chain(&culprit), &survey.cluster), cases[*case].sets()].concat()
            }
            _ => cases[*case].sets(),
        };
        sets.push(objective());
        for impact in by_service.values().filter(|_| chance > 0.5) {
            let impact = Impact { root: root.clone(), ..(*impact).clone() };
            findings.push(Finding::observed(
                survey,
                impact,
                PlannedRun { sets: sets.clone(), ..hits[0].0.clone() },
                chance,
            ));
        }
    }
    findings
}

/// Returns which of the `services` that lose requests for one cause has that cause. It is the one that the cause names,
/// or else a proxy of the others.
fn origin<'s>(
    services: impl Iterator<Item = &'s String> + Clone,
    cause: &RootCause,
    graph: &ServiceGraph,
) -> &'s String {
    let is_proxy = |name: &String| {
        let members = graph.find(name).map_or(&[][..], |index| &graph.services()[index].members);
        graph.services().iter().any(|service| service.proxies.iter().any(|proxy| members.contains(proxy)))
    };
    let rank = |name: &&String| (cause.id.service() != Some(name), !is_proxy(name));
    services.min_by_key(rank).expect("a cause has a service")
}
