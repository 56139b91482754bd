//! Reads a workload's controller settings: its update strategy, or its CronJob policy.

use super::{join_truncated, parse_count_or_percentage, read_count_or_percentage};
use crate::resolve::scenario::objects::WorkloadTable;
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{
    ConcurrencyPolicy, CronJob, Diagnostic, DiagnosticKind, ProgressiveDelivery, Rollout, RolloutStep, UpdateStrategy,
};
use sim_eks::plan::Amount;
use sim_eks::quantity::show_duration;
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::SimDuration;

pub(super) fn read(table: &WorkloadTable<'_>, errors: &mut Errors) -> Rollout {
    let fields = table.fields;
    let mut rollout = Rollout::default();
    if table.list_key == "jobs" {
        rollout.cron_job = read_cron_job_policy(fields, errors);
        return rollout;
    }
    rollout.strategy = read_strategy(fields, errors);
    rollout.progress_deadline = fields.duration("progress_deadline").copied();
    rollout.min_ready = fields.duration("min_ready").copied().unwrap_or_default();
    if table.list_key == "daemon_sets" {
        rollout.max_unavailable = read_count_or_percentage(fields, "max_unavailable", errors);
        return rollout;
    }
    reject_inapplicable_keys(fields, errors);
    // The plan already holds validated values of `max_surge` and `max_unavailable`, as absolute pod counts. A
    // percentage is stored here as well, because the pod count must be recomputed when the workload is scaled.
    let percentage =
        |key| parse_count_or_percentage(fields.text(key)?).filter(|amount| matches!(amount, Amount::Share(_)));
    rollout.max_surge = percentage("max_surge");
    rollout.max_unavailable = percentage("max_unavailable");
    rollout.paused = fields.flag("paused") == Some(&true);
    rollout.partition = fields.count("partition").map_or(0, |partition| *partition as u32);
    rollout.is_unmanaged = fields.flag("bare_pods") == Some(&true);
    rollout
}

/// Rejects the keys that do not apply to the workload's kind or strategy.
fn reject_inapplicable_keys(fields: &Fields, errors: &mut Errors) {
    let (Some(kind), Some(strategy)) = (fields.text("kind"), fields.text("strategy")) else { return };
    let is_stateful = kind == "StatefulSet";
    let is_supported = strategy == "RollingUpdate" || (strategy == "OnDelete") == is_stateful;
    if !is_supported {
        errors.add(
            fields.line_of("strategy"),
            fields.key_path("strategy"),
            format!("a {kind} does not support the strategy {strategy}"),
        );
    }
    let (is_canary, is_blue_green) = (strategy == "Canary", strategy == "BlueGreen");
    for (key, applies, scope) in [
        ("paused", !is_stateful, "a Deployment"),
        ("partition", is_stateful, "a StatefulSet"),
        ("canary_steps", is_canary, "the strategy Canary"),
        ("keep_stable", is_canary, "the strategy Canary"),
        ("preview_replicas", is_blue_green, "the strategy BlueGreen"),
        ("promotion_delay", is_blue_green, "the strategy BlueGreen"),
        ("scale_down_delay", is_canary || is_blue_green, "the strategies Canary and BlueGreen"),
    ] {
        if fields.has(key) && !applies {
            errors.add(fields.line_of(key), fields.key_path(key), format!("applies only to {scope}"));
        }
    }
}

fn read_strategy(fields: &Fields, errors: &mut Errors) -> UpdateStrategy {
    let mut delivery = ProgressiveDelivery::default();
    match fields.text("strategy").map(String::as_str) {
        Some("Recreate") => return UpdateStrategy::Recreate,
        Some("OnDelete") => return UpdateStrategy::OnDelete,
        Some("Canary") => {
            delivery.keeps_stable = fields.flag("keep_stable") == Some(&true);
            let steps = fields.tables("canary_steps").into_iter().flatten();
            delivery.steps = steps.filter_map(|step| read_canary_step(step, delivery.keeps_stable, errors)).collect();
        }
        Some("BlueGreen") => {
            (delivery.keeps_stable, delivery.switches_service) = (true, true);
            let preview = fields.count("preview_replicas").map(|count| RolloutStep::Replicas(*count as u32));
            let pause = fields.duration("promotion_delay").copied().unwrap_or_default();
            delivery.steps = vec![preview.unwrap_or(RolloutStep::Weight(100)), RolloutStep::Pause(pause)];
        }
        _ => return UpdateStrategy::RollingUpdate,
    }
    delivery.scale_down_delay = fields.duration("scale_down_delay").copied().unwrap_or_default();
    UpdateStrategy::Progressive(delivery)
}

fn read_canary_step(fields: &Fields, keeps_stable: bool, errors: &mut Errors) -> Option<RolloutStep> {
    if ["weight", "replicas", "pause"].iter().filter(|key| fields.has(key)).count() != 1 {
        errors.add(fields.line, fields.path.clone(), "expected exactly one of weight, replicas and pause");
    }
    if fields.has("replicas") && !keeps_stable {
        errors.add(fields.line_of("replicas"), fields.key_path("replicas"), "applies only with keep_stable = true");
    }
    let weight = fields.count("weight").map(|weight| RolloutStep::Weight(*weight as u32));
    let replicas = fields.count("replicas").map(|replicas| RolloutStep::Replicas(*replicas as u32));
    weight.or(replicas).or(fields.duration("pause").copied().map(RolloutStep::Pause))
}

fn read_cron_job_policy(fields: &Fields, errors: &mut Errors) -> Option<CronJob> {
    if !fields.has("schedule") {
        for key in ["concurrency_policy", "starting_deadline"].into_iter().filter(|key| fields.has(key)) {
            errors.add(fields.line_of(key), fields.key_path(key), "applies only to a CronJob, which has a schedule");
        }
        return None;
    }
    let mut cron_job = CronJob::default();
    cron_job.name = fields.text("name")?.clone();
    cron_job.starting_deadline = fields.duration("starting_deadline").copied();
    cron_job.concurrency_policy = match fields.text("concurrency_policy")?.as_str() {
        "Forbid" => ConcurrencyPolicy::Forbid,
        "Replace" => ConcurrencyPolicy::Replace,
        _ => ConcurrencyPolicy::Allow,
    };
    Some(cron_job)
}

/// Returns a warning about the workload updates that cannot finish before the run ends, for example because the
/// Deployment is paused. The results cover only part of such an update.
pub(super) fn unfinished_updates_warning(model: &Model) -> Option<Diagnostic> {
    let unfinished = |step: StepSpec<'_>| {
        let deployment = step.updated_workload()?;
        let workload = model.workload(deployment)?;
        let remaining_nanos = model.duration.as_nanos().saturating_sub(step.start_time().as_nanos());
        let reason = match &workload.rollout.strategy {
            _ if workload.rollout.paused => "it is paused".to_owned(),
            UpdateStrategy::OnDelete => "its strategy is OnDelete".to_owned(),
            UpdateStrategy::Progressive(delivery) if total_pause_duration(delivery).as_nanos() >= remaining_nanos => {
                format!("its pauses take {}; increase the duration", show_duration(total_pause_duration(delivery)))
            }
            _ => return None,
        };
        Some((&workload.source, format!("{} ({reason})", model.workload_full_name(deployment))))
    };
    let (places, mut updates): (Vec<&String>, Vec<String>) = Spec::of(model).steps().filter_map(unfinished).unzip();
    updates.dedup();
    let place = (*places.first()?).clone();
    let text = format!("the run ends before the update of {}", join_truncated(updates));
    Some(Diagnostic::new(DiagnosticKind::RunSetup, place, "deployments", text))
}

/// Returns warnings about the StatefulSets whose `max_unavailable` is ignored. The value is ignored if it is 0, or if
/// the Kubernetes version does not support the field.
pub(super) fn ignored_max_unavailable_warnings(workloads: &[WorkloadTable<'_>], model: &Model) -> Vec<Diagnostic> {
    let (mut dropped, mut zero) = (Vec::new(), Vec::new());
    for table in workloads.iter().filter(|table| table.fields.text("kind").is_some_and(|kind| kind == "StatefulSet")) {
        let declared = table.fields.text("max_unavailable").and_then(|text| parse_count_or_percentage(text));
        let (Some(declared), Some(index)) = (declared, table.deployment_index) else { continue };
        let found = (&table.source_position, model.workload_full_name(index));
        if Spec::of(model).workload(index).rollout_settings().max_unavailable.is_none() {
            dropped.extend((declared != Amount::Pods(1)).then_some(found));
        } else if declared == Amount::Pods(0) || declared == Amount::Share(0.0) {
            zero.push(found);
        }
    }
    let warn = |kind, found: Vec<(&String, String)>, problem: &str| {
        let place = found.first()?.0.clone();
        let names = join_truncated(found.into_iter().map(|(_, name)| name).collect());
        let text = format!("{problem}, so a rolling update replaces one pod at a time: {names}");
        Some(Diagnostic::new(kind, place, "max_unavailable", text))
    };
    let dropped = warn(
        DiagnosticKind::IgnoredInput,
        dropped,
        "EKS ignores the maxUnavailable of a StatefulSet before Kubernetes 1.37",
    );
    let zero = warn(
        DiagnosticKind::RejectedSetting,
        zero,
        "Kubernetes rejects a maxUnavailable of 0 for a StatefulSet. The simulation uses 1",
    );
    dropped.into_iter().chain(zero).collect()
}

fn total_pause_duration(delivery: &ProgressiveDelivery) -> SimDuration {
    let delay = if delivery.keeps_stable { delivery.scale_down_delay } else { SimDuration::ZERO };
    delivery.steps.iter().fold(delay, |sum, step| match step {
        RolloutStep::Pause(pause) => SimDuration::from_nanos(sum.as_nanos().saturating_add(pause.as_nanos())),
        _ => sum,
    })
}
