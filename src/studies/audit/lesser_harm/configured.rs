//! The lesser harm that follows from the configuration, because the runs lack what would show it: calls to the internet, the
//! hour of a CronJob, and the startup time of an application.

use super::named;
use crate::studies::audit::findings::Finding;
use crate::studies::audit::schedule::PlannedRun;
use crate::studies::audit::spread_decay;
use crate::studies::audit::survey::{Cluster, Simulator, Survey};
use crate::studies::shared::cluster_incidents::{Event, rollout_of, running_workloads};
use crate::studies::shared::cron_jobs::make_due;
use crate::studies::shared::impact::{Impact, source_of};
use crate::studies::shared::remedies::Evictor;
use crate::studies::shared::root_cause::RootCause;
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_eks::Model;
use sim_eks::objects::DiagnosticKind;
use sim_eks::preflight::disruptions_allowed;
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

pub(super) fn findings(survey: &Survey, simulator: &Simulator<'_>) -> Vec<Finding> {
    let without_probe = running_workloads(&survey.cluster.model).filter_map(|it| missing_readiness_probe(survey, it));
    let returning = running_workloads(&survey.cluster.model).filter_map(|it| tolerated_cordon(survey, it));
    shared_nat_gateway(survey)
        .into_iter()
        .chain(evictable_work(survey, simulator))
        .chain(without_probe)
        .chain(returning)
        .chain(running_workloads(&survey.cluster.model).filter_map(|it| decaying_spread(survey, it)))
        .collect()
}

/// Finds a NAT gateway through which the nodes of another zone reach the internet. An assumed one has its own warning.
fn shared_nat_gateway(survey: &Survey) -> Option<Finding> {
    let model = Some(&survey.cluster.model).filter(|model| !model.has_diagnostic(DiagnosticKind::AssumedNat))?;
    let zone = reports::diagnosis::egress::zone_of_shared_nat_gateway(&model.cluster)?;
    let name = &model.cluster.zones[zone.index()].name;
    let cause = RootCause::new(
        Cause::SingleNatGateway,
        Subject::Cluster,
        format!("several zones share the NAT gateway in {name}"),
    );
    let mut simulated = survey.runs.iter().flat_map(|(_, outcome)| outcome.lesser.iter().chain(&outcome.impacts));
    let also = if simulated.any(|it| it.cause.id == cause.id) { " or replace lost pods" } else { "" };
    let explanation =
        format!("while {name} is down, other zones cannot reach the internet{also}, because they use its NAT gateway");
    let impact =
        Impact { explanation, ..Impact::without_downtime(model.cluster.name.clone(), Harm::LostEgress, cause) };
    let run = PlannedRun { zone: Some(zone), ..PlannedRun::first_of(Event::ZoneOutage, &survey.cluster) };
    Some(named(survey, impact, run, 1.0, None))
}

/// Finds the Jobs, CronJobs and pods that cannot retry, and that a node autoscaler or a node upgrade may evict.
fn evictable_work(survey: &Survey, simulator: &Simulator<'_>) -> Vec<Finding> {
    let cluster = &survey.cluster;
    // A CronJob has pods in the model only if it is due during the run.
    let cron_jobs = cluster.model.objects.cron_jobs_without_retries.iter();
    let sets: Vec<String> = cron_jobs.map(|name| make_due(name)).collect();
    let with_all = (!sets.is_empty()).then(|| cluster.with_incident(&simulator.source, &sets).ok()).flatten();
    let fitting = with_all.as_ref().map(sim_eks::preflight::fitting_groups);
    let (model, fitting) = with_all.as_ref().zip(fitting.as_ref()).unwrap_or((&cluster.model, &cluster.fitting_groups));
    let (mut findings, mut seen) = (Vec::new(), SortedSet::new());
    for workload in Spec::of(model).workloads().filter(|it| it.cannot_retry() && seen.insert(it.declared_name())) {
        let (index, name) = (workload.index(), workload.declared_name());
        let evictor =
            fitting[index].iter().find_map(|group| Evictor::of(model, index, &model.cluster.node_groups[*group]));
        let annotate = |annotation: &str| Some(format!("Annotate its pods with {annotation}"));
        let (actor, event, fix) = match evictor {
            Some(Evictor::Karpenter) => {
                ("Karpenter", Event::Consolidation, annotate("karpenter.sh/do-not-disrupt: \"true\""))
            }
            Some(Evictor::ClusterAutoscaler) => (
                "the Cluster Autoscaler",
                Event::Consolidation,
                annotate("cluster-autoscaler.kubernetes.io/safe-to-evict: \"false\""),
            ),
            None if is_exposed_to_upgrades(model, index, &fitting[index]) => {
                ("a node upgrade", Event::NodeUpgrade, None)
            }
            None => continue,
        };
        let text = format!("{actor} may evict {name} before it has finished, and it has no retry");
        let cause = RootCause::new(Cause::EvictedWork, Subject::Workload(name.clone()), text);
        let cause = RootCause { source: source_of(model, &name, Some(index)), ..cause };
        let impact = Impact::without_downtime(name, Harm::LostWork, cause);
        findings.push(named(survey, impact, PlannedRun::first_of(event, cluster), 1.0, fix));
    }
    findings
}

/// Returns whether long work runs in one of `groups` whose drains no annotation stops, and no budget protects its last pod.
fn is_exposed_to_upgrades(model: &Model, workload: usize, groups: &[usize]) -> bool {
    /// Upgrades are rare, so they hardly meet a shorter Job. The value is an assumption.
    const LONG_RUN_S: f64 = 600.0;
    model.deployments[workload].control.job.as_ref().is_none_or(|job| job.run_time.mean() >= LONG_RUN_S)
        && groups.iter().any(|group| model.cluster.node_groups[*group].pool.is_none())
        && Spec::of(model)
            .disruption_budgets_of(workload)
            .all(|it| it.limit().is_some_and(|limit| disruptions_allowed(limit, 1, 1) > 0))
}

/// Finds a public workload without a readiness probe, unless its startup time is known and the runs have judged it.
fn missing_readiness_probe(survey: &Survey, workload: usize) -> Option<Finding> {
    let Cluster { model, graph, .. } = &survey.cluster;
    let service = graph.services_of(workload).iter().map(|index| &graph.services()[*index]).find(|it| it.is_public)?;
    let is_unjudged = model.deployments[workload].control.start.readiness.is_none();
    (is_unjudged && Spec::of(model).workload(workload).lacks_readiness_probe()).then_some(())?;
    let text = format!("{} has no readiness probe, so new pods may get requests before they can answer", service.name);
    let cause = RootCause::new(Cause::NoReadinessProbe, Subject::Workload(service.name.clone()), text);
    let cause = RootCause { source: source_of(model, &service.name, Some(workload)), ..cause };
    let mut run = PlannedRun::first_of(Event::Rollout, &survey.cluster);
    run.sets.insert(0, rollout_of(model, workload));
    Some(named(survey, Impact::without_downtime(service.name.clone(), Harm::EarlyRequests, cause), run, 1.0, None))
}

/// Finds a workload whose evicted pods may return to the node that an update drains. Source: the EKS user guide,
/// "Understand each phase of node updates", on PodEvictionFailure. The simulated scheduler never chooses that node.
fn tolerated_cordon(survey: &Survey, workload: usize) -> Option<Finding> {
    let Cluster { model, fitting_groups, .. } = &survey.cluster;
    let (planned, spec) = (&model.deployments[workload], Spec::of(model).workload(workload));
    let tolerates = planned
        .tolerations
        .iter()
        .any(|it| it.key.is_none() && it.effect.is_none_or(|effect| effect == sim_eks::plan::TaintEffect::NoSchedule));
    let is_managed = fitting_groups[workload].iter().any(|group| model.cluster.node_groups[*group].managed);
    if !tolerates
        || !is_managed
        || spec.serves_daemon_set()
        || spec.has_bare_pods()
        || model.cluster.fargate_profile_of(planned).is_some()
    {
        return None;
    }
    let name = model.workload_full_name(workload);
    let text = format!(
        "{name} tolerates every taint, so its pods can return to a cordoned node until a node upgrade fails with PodEvictionFailure"
    );
    let cause = RootCause::new(Cause::ToleratesCordon, Subject::Workload(name.clone()), text);
    let cause = RootCause { source: source_of(model, &name, Some(workload)), ..cause };
    let run = PlannedRun::first_of(Event::NodeUpgrade, &survey.cluster);
    Some(named(survey, Impact::without_downtime(name, Harm::BlockedOperation, cause), run, 1.0, None))
}

/// Finds a user-facing Deployment whose spread can decay. With a third zone that is rare, and no incident tests it.
fn decaying_spread(survey: &Survey, workload: usize) -> Option<Finding> {
    let Cluster { model, graph, audiences, .. } = &survey.cluster;
    if model.deployments[workload].replicas != 2 || !spread_decay::can_decay(model, workload, 1) {
        return None;
    }
    let service = graph.services_of(workload).iter().find(|index| audiences[**index].is_user_facing)?;
    let name = graph.services()[*service].name.clone();
    let cause = spread_decay::cause(model, &name, workload);
    let mut run = PlannedRun::first_of(Event::Rollout, &survey.cluster);
    run.sets.insert(0, rollout_of(model, workload));
    let is_simulated = survey.findings.iter().any(|it| it.impact.cause.id == cause.id && it.decides());
    (!is_simulated).then(|| named(survey, Impact::without_downtime(name, Harm::LostSpread, cause), run, 1.0, None))
}
