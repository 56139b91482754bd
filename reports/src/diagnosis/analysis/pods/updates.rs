//! Diagnoses the duration of rollouts and node group updates, and finds the PodDisruptionBudgets that block drains.

use super::indexed_run::{IndexedRun, TimeWindow, overlap, window_seconds};
use super::time_attribution::{self, BlameRule};
use super::{blockers, scale_amounts_to_total};
use crate::diagnosis::analysis::api;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::UpdateStrategy;
use sim_eks::plan::{Amount, DisruptionBudget};
use sim_eks::preflight::disruptions_allowed;
use sim_eks::quantity::{counted, show_duration};
use sim_eks::record::{EventKind, TimelineEvent};
use sim_kernel::SimDuration;

/// The longest drain delay, in seconds per replica, that is assumed to be normal for a correctly configured
/// PodDisruptionBudget.
const NORMAL_DRAIN_DELAY_PER_REPLICA_S: f64 = 300.0;

/// Splits the duration of the longest rollout, which took `value` seconds, among its causes.
pub(super) fn diagnose_rollout_duration(run: &IndexedRun<'_>, value: f64) -> Vec<Part> {
    let window_of = |update: &TimelineEvent| {
        let is_matching_end = |end: &&&TimelineEvent| {
            end.last > update.first && run.workload_of_event(end) == run.workload_of_event(update)
        };
        let ends = run
            .events_of_kind(EventKind::DeploymentRolledOut)
            .iter()
            .find(is_matching_end)
            .map_or(run.end, |end| end.last);
        (update.first, ends.min(update.first + SimDuration::from_secs_f64(value)))
    };
    let updates = run.events_of_kind(EventKind::DeploymentUpdated).iter();
    let rollouts = updates.filter_map(|update| Some((run.workload_of_event(update)?, window_of(update), update.id)));
    let Some((workload, window, event)) = rollouts.max_by(|a, b| window_seconds(a.1).total_cmp(&window_seconds(b.1)))
    else {
        return Vec::new();
    };
    let workload_waits: Vec<_> = run.pod_waits_of(workload).into_iter().collect();
    let blamed =
        time_attribution::attribute_time_to_pods(&workload_waits, &[window], BlameRule::LastReadyIncludingSurge);
    let mut parts = time_attribution::weighted_causes(run, &blamed.spans);
    let lists_all = workload_waits.iter().all(|workload_waits| workload_waits.unlisted == 0);
    for gap in blamed.uncovered {
        let refused =
            blockers::pod_creation_blocker(run, workload, gap).or_else(|| blockers::api_outage_cause(run, gap));
        let part = refused.or_else(|| lists_all.then(|| explain_idle_rollout(run, workload)));
        parts.extend(part.map(|part| Part { stage: Stage::Creation, ..part.scaled(window_seconds(gap)) }));
    }
    let mut parts = scale_amounts_to_total(parts, value);
    let waits = workload_waits
        .iter()
        .flat_map(|workload_waits| &workload_waits.waits)
        .filter_map(|wait| overlap((wait.from(), wait.until), window));
    let longest = waits.map(window_seconds).fold(0.0, f64::max);
    if longest > 0.0 && value > 2.0 * longest {
        parts.push(rollout_batch_size_cause(run, workload).scaled(value - longest));
    }
    parts.into_iter().map(|part| part.with_events([event])).collect()
}

/// Returns a `Part` for each release that an admission webhook rejected.
pub(in crate::diagnosis::analysis) fn diagnose_rejected_releases(run: &IndexedRun<'_>) -> Vec<Part> {
    let part = |&(workload, webhook): &(usize, usize)| {
        let webhook = &run.model.webhooks[webhook];
        let objects = match run.spec().release_resources_of(webhook) {
            [] => "its objects".to_owned(),
            resources => short_list(resources, 3, ListStyle::And),
        };
        let lone_backend = webhook.deployment.filter(|backend| run.model.deployments[*backend].replicas == 1);
        let backend = lone_backend.map(|it| format!(", served by the only pod of {},", run.workload_display_name(it)));
        let text = format!(
            "the admission webhook {}{} fails closed, so no release can write {objects} while it does not respond",
            webhook.name,
            backend.unwrap_or_default()
        );
        let event = run.events_of_kind(EventKind::WebhookUnanswered).first().map(|event| event.id);
        let part =
            Part::new(Stage::Creation, Cause::AdmissionWebhook, Subject::Webhook(webhook.name.clone()), 1.0, text);
        Part { workload: Some(run.model.workload_full_name(workload)), ..part.with_events(run.causal_chain_ids(event)) }
    };
    run.record.details.rejected_releases.iter().map(part).collect()
}

/// Explains why a rollout makes no progress even though none of its pods is starting, for example because of
/// `minReadySeconds`.
fn explain_idle_rollout(run: &IndexedRun<'_>, workload: usize) -> Part {
    let name = run.workload_display_name(workload);
    let rollout = run.spec().workload(workload).rollout_settings();
    let text = match rollout.strategy {
        _ if rollout.paused => format!("the rollout of {name} is paused"),
        UpdateStrategy::OnDelete => format!("{name} replaces pods only when they are deleted (OnDelete strategy)"),
        UpdateStrategy::Progressive(_) => format!("the rollout of {name} pauses between its steps"),
        _ if rollout.min_ready > SimDuration::ZERO => {
            format!(
                "new {name} pods count as available only after {} (minReadySeconds)",
                show_duration(rollout.min_ready)
            )
        }
        _ => {
            let text = format!("the controller of {name} continues only after it observes the change to its pods");
            return run.workload_part(workload, Stage::Creation, Cause::ControllerRate, text).into_ordinary();
        }
    };
    run.workload_part(workload, Stage::Creation, Cause::RolloutStrategy, text)
}

/// Returns a `Part` that blames the rollout's batch size (`maxSurge` and `maxUnavailable`). The batch size adds no
/// delay of its own, but makes the pod startup delays repeat for each batch. The `Part` is therefore in
/// `Stage::Precondition`.
fn rollout_batch_size_cause(run: &IndexedRun<'_>, workload: usize) -> Part {
    let spec = run.spec().workload(workload);
    let is_default = spec.declared_max_surge().or(spec.declared_max_unavailable()).is_none();
    let text = format!(
        "{} replaces only a few pods at a time (maxSurge and maxUnavailable)",
        run.workload_display_name(workload)
    );
    Part { is_ordinary: is_default, ..run.workload_part(workload, Stage::Precondition, Cause::RolloutStrategy, text) }
}

/// Splits the duration of the longest node group update, which took `value` seconds, among its causes.
pub(super) fn diagnose_node_group_update(run: &IndexedRun<'_>, value: f64) -> Vec<Part> {
    let next = |kind, update: &TimelineEvent| {
        let mut events = run.events_of_kind(kind).iter().copied();
        events.find(|event| {
            event.first >= update.first && run.node_group_of_event(event) == run.node_group_of_event(update)
        })
    };
    let ends = |update: &TimelineEvent| next(EventKind::UpdateEnds, update).map_or(run.end, |end| end.first);
    let updates = run.events_of_kind(EventKind::UpdateBegins).iter().copied();
    let Some(update) = updates.max_by_key(|update| ends(update).saturating_since(update.first)) else {
        return Vec::new();
    };
    let Some(index) = run.node_group_of_event(update) else { return Vec::new() };
    let group = &run.model.cluster.node_groups[index];
    let group_part =
        |stage, cause, text: String| Part::new(stage, cause, Subject::NodeGroup(group.name.clone()), 1.0, text);
    let failure = next(EventKind::UpdateFails, update);
    let drains_begin = next(EventKind::UpdateUpgrade, update).map_or(ends(update), |event| event.first);
    let (launching, draining) = ((update.first, drains_begin), (drains_begin, ends(update)));
    let text = format!("EKS launches new {} nodes before it drains the old ones", group.name);
    let launch = api::stalled_controllers_cause(run.model, run.record, launching)
        .or_else(|| blockers::scale_up_blocker(run, launching, &[index]))
        .unwrap_or_else(|| Part {
            is_ordinary: window_seconds(draining) > 0.0,
            ..group_part(Stage::Other, Cause::NodeLaunchTime, text)
        });
    let mut parts = vec![Part { stage: Stage::NodeLaunch, ..launch.scaled(window_seconds(launching)) }];
    let mut blocked = blocked_drain_causes(run, draining, failure);
    let blocked_s = blocked.iter().map(|part| part.amount).sum::<f64>().min(window_seconds(draining));
    blocked = scale_amounts_to_total(blocked, blocked_s);
    parts.extend(blocked);
    let text = format!(
        "EKS drains and replaces {} of {} at a time",
        counted(group.max_unavailable as usize, "node"),
        group.name
    );
    parts.push(
        group_part(Stage::Eviction, Cause::NodeGroupUpdateConfig, text)
            .into_ordinary()
            .scaled(window_seconds(draining) - blocked_s),
    );
    parts.retain(|part| part.amount > 0.0);
    let events = [Some(update), failure].into_iter().flatten().map(|event| event.id);
    scale_amounts_to_total(parts, value).into_iter().map(|part| part.with_events(events.clone())).collect()
}

/// Returns a `Part` for each refused eviction in `window`. The amount is the time in seconds for which the
/// PodDisruptionBudget blocked the drain. If the node group update failed, the time from the last refusal to the end of
/// `window` is added to that refusal's amount.
fn blocked_drain_causes(run: &IndexedRun<'_>, window: TimeWindow, failure: Option<&TimelineEvent>) -> Vec<Part> {
    let retry = run.model.parameters.controllers.eviction_retry.as_secs_f64();
    let refusals: Vec<&TimelineEvent> = run.events_in_window(EventKind::PodRefused, window).collect();
    let fatal = failure.and_then(|_| refusals.iter().max_by_key(|event| (event.last, event.count)));
    let mut parts = Vec::new();
    for event in &refusals {
        let Some(workload) = run.workload_of_event(event) else { continue };
        let mut time = (event.count as f64 * retry).min(window_seconds((event.first, event.last)) + retry);
        let is_fatal = fatal.is_some_and(|fatal| fatal.id == event.id);
        time += if is_fatal { window_seconds((event.last, window.1)) } else { 0.0 };
        let replicas = run.model.deployments.get(workload).map_or(1, |planned| planned.replicas.max(1));
        let is_ordinary =
            !is_fatal && time <= NORMAL_DRAIN_DELAY_PER_REPLICA_S * f64::from(replicas) && event.last < window.1;
        let part = stuck_replacement_cause(run, workload, event)
            .unwrap_or_else(|| Part { is_ordinary, ..disruption_budget_cause(run, workload, Some(event.id)) });
        parts.push(Part { stage: Stage::Eviction, ..part.scaled(time) });
    }
    parts
}

/// Explains why a PodDisruptionBudget kept refusing evictions, if the workload's replacement pods were stuck. Returns
/// `None` unless one abnormal cause kept those pods from serving for more than half of the blocked time.
fn stuck_replacement_cause(run: &IndexedRun<'_>, workload: usize, refusal: &TimelineEvent) -> Option<Part> {
    let window = (refusal.first, refusal.last);
    let parts = time_attribution::weighted_causes(
        run,
        &time_attribution::attribute_time_to_pods(&[run.pod_waits_of(workload)?], &[window], BlameRule::LastReady)
            .spans,
    );
    let main = parts.into_iter().find(|part| !part.is_ordinary && 2.0 * part.amount > window_seconds(window))?;
    let text = format!(
        "{}, so the PodDisruptionBudget of {} blocks the drain",
        main.text,
        run.workload_display_name(workload)
    );
    Some(Part { amount: 1.0, impact: 1.0, text, ..main }.with_events([refusal.id]))
}

/// Returns the causes of the evictions that PodDisruptionBudgets refused. Each amount is a number of refusals.
pub(super) fn diagnose_refused_evictions(run: &IndexedRun<'_>) -> Vec<Part> {
    let to_part = |event: &&TimelineEvent| {
        let workload = run.workload_of_event(event)?;
        let part = stuck_replacement_cause(run, workload, event)
            .unwrap_or_else(|| disruption_budget_cause(run, workload, Some(event.id)));
        Some(Part { stage: Stage::Eviction, ..part.scaled(event.count as f64) })
    };
    run.events_of_kind(EventKind::PodRefused).iter().filter_map(to_part).collect()
}

/// Returns the setting that blocks all evictions, for each workload in `blockers`.
pub(super) fn diagnose_drain_blockers(run: &IndexedRun<'_>, blockers: &[String]) -> Vec<Part> {
    let part = |workload: usize| {
        if run.spec().disruption_budgets_of(workload).count() > 1 || allows_no_eviction(run, workload) {
            return disruption_budget_cause(run, workload, None);
        }
        let mut budgets = run.spec().disruption_budgets_of(workload).filter_map(|budget| budget.pdb_object());
        if let Some(budget) = budgets.find(|budget| budget.protects_primary_until.is_some()) {
            let text = format!(
                "the PodDisruptionBudget {} protects the primary of {}, so Karpenter never selects its node",
                budget.name,
                run.workload_display_name(workload)
            );
            let part = run.workload_part(workload, Stage::Eviction, Cause::DisruptionBudget, text);
            return part.with_source_location(&budget.source);
        }
        // A budget may block only at the replicas that an HPA has chosen.
        let is_annotated = run
            .model
            .workload(workload)
            .is_some_and(|it| it.template.do_not_disrupt || it.template.do_not_disrupt_for.is_some());
        let has_karpenter = run.model.cluster.node_groups.iter().any(|group| group.pool.is_some());
        if !(is_annotated && has_karpenter) && run.spec().disruption_budgets_of(workload).next().is_some() {
            return disruption_budget_cause(run, workload, None);
        }
        let text = format!("Karpenter may not evict {} pods (do-not-disrupt)", run.workload_display_name(workload));
        run.workload_part(workload, Stage::Eviction, Cause::DisruptionBudget, text)
    };
    blockers.iter().filter_map(|name| run.find_workload_index(name)).map(part).collect()
}

/// Returns a `Part` that blames the PodDisruptionBudget that refused an eviction. The `Part` includes the budget's
/// `minAvailable` or `maxUnavailable`, and the file and line that define the budget.
fn disruption_budget_cause(run: &IndexedRun<'_>, workload: usize, refusal: Option<u32>) -> Part {
    let budgets = || run.spec().disruption_budgets_of(workload);
    let object = budgets().find_map(|budget| budget.pdb_object());
    let amount = |amount: Amount| match amount {
        Amount::Pods(pods) => pods.to_string(),
        Amount::Share(share) => format!("{:.0}%", 100.0 * share),
    };
    let limit = match budgets().next().and_then(|budget| budget.limit()) {
        Some(DisruptionBudget::MinAvailable(min_available)) => format!(" (minAvailable: {})", amount(min_available)),
        Some(DisruptionBudget::MaxUnavailable(max_unavailable)) => {
            format!(" (maxUnavailable: {})", amount(max_unavailable))
        }
        None => String::new(),
    };
    let name = run.workload_display_name(workload);
    let overlapping: Vec<&str> = budgets().filter_map(|budget| Some(budget.pdb_object()?.name.as_str())).collect();
    let text = match object {
        _ if overlapping.len() > 1 => format!(
            "the PodDisruptionBudgets {} select the same {name} pods, so Kubernetes refuses every eviction until only one does",
            short_list(&overlapping, 3, ListStyle::And)
        ),
        Some(budget) => format!("the PodDisruptionBudget {}{limit} blocks the eviction of {name} pods", budget.name),
        None => format!("the PodDisruptionBudget of {name}{limit} blocks evictions"),
    };
    let mut part = run
        .workload_part(workload, Stage::Eviction, Cause::DisruptionBudget, text)
        .with_events(run.causal_chain_ids(refusal));
    part.source = object.map(|budget| budget.source.clone()).filter(|source| !source.is_empty()).or(part.source);
    if allows_no_eviction(run, workload) {
        part.detail =
            Some("it allows no eviction even when all pods are Ready, so a drain can never finish".to_owned());
    }
    part
}

/// Returns whether a workload's first PodDisruptionBudget allows no disruption when all pods that it selects are Ready.
fn allows_no_eviction(run: &IndexedRun<'_>, workload: usize) -> bool {
    let Some(budget) = run.spec().disruption_budgets_of(workload).next() else { return false };
    let is_selected = |other: &usize| match budget.pdb_object() {
        Some(object) => run.spec().disruption_budgets_of(*other).any(|it| it.pdb_object() == Some(object)),
        None => *other == workload,
    };
    let max_replicas = |index: usize| {
        let scaled = run.spec().steps().filter_map(|step| step.scaled_workload_and_replicas());
        let scaled = scaled.filter(|(scaled, _)| *scaled == index).map(|(_, replicas)| replicas);
        let hpa_max = run.spec().workload(index).hpa_max_replicas();
        scaled.chain(hpa_max).fold(run.model.deployments[index].replicas, u32::max)
    };
    let pods = (0..run.model.deployments.len()).filter(is_selected).map(max_replicas).fold(0, u32::saturating_add);
    budget.limit().is_some_and(|limit| disruptions_allowed(limit, pods, pods) == 0)
}
