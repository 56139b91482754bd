//! The update strategies of Deployments, StatefulSets, DaemonSets and Argo Rollouts.

use super::buffered_diagnostics::BufferedDiagnostics;
use super::field_cursor::FieldCursor;
use super::lifecycle::format_seconds;
use super::pod::Pod;
use super::registry::{WorkloadKey, WorkloadKind, WorkloadRegistry, WorkloadSource};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Node};
use crate::text::typed_quantity::is_informal_duration;
use crate::text::yaml::IntOrPercent;
use sim_eks::objects::DiagnosticKind;

/// The assumed delay until a user promotes a paused Argo Rollout.
const MANUAL_PROMOTION_DELAY: &str = "1m";

/// Source: kubernetes/kubernetes, pkg/apis/apps/v1/defaults.go.
const DEFAULT_PROGRESS_DEADLINE_S: u64 = 600;

/// The scenario keys that are imported from a Deployment's update strategy.
const DEPLOYMENT_STRATEGY_KEYS: [&str; 5] = ["strategy", "max_surge", "max_unavailable", "min_ready", "paused"];

/// Reads a workload's update strategy.
pub(super) fn read_update_strategy(kind: &str, object: FieldCursor<'_>, pod: &mut Pod) {
    write_update_strategy(kind, object, &mut pod.scenario_table, &mut pod.diagnostics);
}

fn write_update_strategy(kind: &str, object: FieldCursor<'_>, table: &mut Table, remarks: &mut BufferedDiagnostics) {
    let Some(spec) = object.get("spec") else { return };
    copy_seconds(table, "min_ready", spec.get("minReadySeconds"));
    // A shorter deadline only marks the rollout as late. It goes on.
    let is_longer = |deadline: &FieldCursor<'_>| deadline.count("") > Some(DEFAULT_PROGRESS_DEADLINE_S);
    copy_seconds(table, "progress_deadline", spec.get("progressDeadlineSeconds").filter(is_longer));
    if let Some(paused) = spec.get("paused").filter(|paused| kind != "StatefulSet" && paused.is_true("")) {
        table.set_flag("paused", paused.line(), true);
    }
    match kind {
        "Deployment" => {
            copy_enum_value(table, "strategy", spec.at("strategy.type"), &["RollingUpdate", "Recreate"]);
            copy_rolling_update_limits(table, spec.at("strategy.rollingUpdate"));
        }
        "StatefulSet" => {
            copy_enum_value(table, "pod_management", spec.get("podManagementPolicy"), &["OrderedReady", "Parallel"]);
            copy_enum_value(table, "strategy", spec.at("updateStrategy.type"), &["RollingUpdate", "OnDelete"]);
            copy_count(table, "partition", spec.at("updateStrategy.rollingUpdate.partition"));
            let bound = spec.at("updateStrategy.rollingUpdate.maxUnavailable");
            copy_int_or_percent(table, "max_unavailable", bound, IntOrPercent::Int(1));
        }
        "DaemonSet" => {
            copy_enum_value(table, "strategy", spec.at("updateStrategy.type"), &["RollingUpdate", "OnDelete"]);
            let bound = spec.at("updateStrategy.rollingUpdate.maxUnavailable");
            copy_int_or_percent(table, "max_unavailable", bound, IntOrPercent::Int(1));
            report_unmodelled_surge(spec, remarks);
        }
        "Rollout" => match (spec.at("strategy.canary"), spec.at("strategy.blueGreen")) {
            (Some(strategy), _) => read_canary_strategy(strategy, table, remarks),
            (None, Some(strategy)) => read_blue_green_strategy(strategy, table, remarks),
            (None, None) => {}
        },
        _ => {}
    }
}

/// Reports a DaemonSet's nonzero `maxSurge` as not modeled. Ignoring `maxSurge` can only make the results more
/// pessimistic, because surge pods improve availability.
fn report_unmodelled_surge(spec: FieldCursor<'_>, remarks: &mut BufferedDiagnostics) {
    const PATH: &str = "updateStrategy.rollingUpdate.maxSurge";
    let is_zero = |amount| matches!(amount, IntOrPercent::Int(0) | IntOrPercent::Percent(0));
    if let Some(bound) = spec.at(PATH).filter(|bound| !bound.int_or_percent("").is_none_or(is_zero)) {
        remarks.add_unmodelled_feature(format!("DaemonSet.spec.{PATH}"), bound.line());
    }
}

fn read_canary_strategy(strategy: FieldCursor<'_>, table: &mut Table, remarks: &mut BufferedDiagnostics) {
    table.set_text("strategy", strategy.line(), "Canary");
    copy_rolling_update_limits(table, Some(strategy));
    [strategy.get("canaryService"), strategy.get("stableService")]
        .into_iter()
        .flatten()
        .for_each(FieldCursor::mark_all_read);
    let routing = strategy.get("trafficRouting");
    if let Some(routing) = routing {
        routing.mark_all_read();
        remarks.note_assumption(
            routing.line(),
            "trafficRouting is not simulated, so requests are spread across all Ready pods",
        );
    }
    let keeps_stable = routing.is_some() && !strategy.is_true("dynamicStableScale");
    if keeps_stable {
        table.set_flag("keep_stable", strategy.line(), true);
    }
    copy_seconds(table, "scale_down_delay", strategy.get("scaleDownDelaySeconds"));
    let mut steps = Vec::new();
    // After a `setCanaryScale` step has fixed the canary's size, a `setWeight` step only shifts traffic and scales no
    // pods. Follows `UseSetCanaryScale` in Argo Rollouts.
    let (mut weight, mut is_pinned) = (0, false);
    for step in strategy.items("steps") {
        let (line, mut step_table) = (step.line(), Table::new(step.line()));
        if let Some(pause) = step.get("pause") {
            step_table.set_text("pause", line, pause_duration(pause, remarks));
        } else if let Some(percent) = step.count("setWeight") {
            weight = percent;
            if is_pinned {
                continue;
            }
            step_table.set_integer("weight", line, weight);
        } else if let Some(scale) = keeps_stable.then(|| step.get("setCanaryScale")).flatten() {
            is_pinned = !scale.is_true("matchTrafficWeight");
            match scale.count("replicas") {
                Some(replicas) => step_table.set_integer("replicas", line, replicas),
                None => step_table.set_integer("weight", line, scale.count("weight").unwrap_or(weight)),
            };
        } else {
            continue;
        }
        steps.push(step_table);
    }
    table.set_table_list("canary_steps", strategy.line(), steps);
}

/// Returns the duration of a canary `pause` step. The step gives it as seconds or as a string such as `10m`. A pause
/// without a duration waits for a manual promotion, so [`MANUAL_PROMOTION_DELAY`] is assumed.
fn pause_duration(pause: FieldCursor<'_>, remarks: &mut BufferedDiagnostics) -> String {
    match pause.text("duration") {
        Some(text) if is_informal_duration(text) => {
            pause.get("duration").unwrap_or(pause).reject("seconds, or a duration such as 10m");
            format_seconds(0)
        }
        Some(text) => text.parse().map_or_else(|_| text.to_owned(), format_seconds),
        None => assume_manual_promotion_delay(pause, remarks),
    }
}

fn assume_manual_promotion_delay(part: FieldCursor<'_>, remarks: &mut BufferedDiagnostics) -> String {
    remarks.note_assumption(
        part.line(),
        format!("the rollout waits for a manual promotion, which is assumed to come after {MANUAL_PROMOTION_DELAY}"),
    );
    MANUAL_PROMOTION_DELAY.to_owned()
}

fn read_blue_green_strategy(strategy: FieldCursor<'_>, table: &mut Table, remarks: &mut BufferedDiagnostics) {
    table.set_text("strategy", strategy.line(), "BlueGreen");
    // The two Service names are ignored, because the simulator treats every Service that selects the Rollout's pods as
    // the `activeService`.
    [strategy.get("activeService"), strategy.get("previewService")]
        .into_iter()
        .flatten()
        .for_each(FieldCursor::mark_all_read);
    copy_count(table, "preview_replicas", strategy.get("previewReplicaCount"));
    copy_seconds(table, "scale_down_delay", strategy.get("scaleDownDelaySeconds"));
    copy_seconds(table, "promotion_delay", strategy.get("autoPromotionSeconds"));
    if let Some(enabled) = strategy.get("autoPromotionEnabled").filter(|enabled| enabled.flag("") == Some(false)) {
        table.remove("promotion_delay");
        table.set_text("promotion_delay", enabled.line(), assume_manual_promotion_delay(enabled, remarks));
    }
}

fn copy_rolling_update_limits(table: &mut Table, bounds: Option<FieldCursor<'_>>) {
    let zero = |field: &str| {
        let part = bounds?.get(field)?;
        matches!(part.int_or_percent("")?, IntOrPercent::Int(0) | IntOrPercent::Percent(0)).then_some(part)
    };
    if let (Some(_), Some(unavailable)) = (zero("maxSurge"), zero("maxUnavailable")) {
        unavailable.node.reject_with_message("cannot be 0 when maxSurge is 0".to_owned());
    }
    for (field, key) in [("maxSurge", "max_surge"), ("maxUnavailable", "max_unavailable")] {
        copy_int_or_percent(table, key, bounds.and_then(|bounds| bounds.get(field)), IntOrPercent::Percent(25));
    }
}

fn copy_int_or_percent(table: &mut Table, key: &str, part: Option<FieldCursor<'_>>, default: IntOrPercent) {
    let Some((part, amount)) = part.and_then(|part| Some((part, part.int_or_percent("")?))) else { return };
    let amount = match amount {
        // Kubernetes accepts a `maxSurge` above 100 %. Such a value has the same effect as 100 %, because all new pods
        // are created at once.
        IntOrPercent::Percent(percent) if key == "max_surge" => IntOrPercent::Percent(percent.min(100)),
        other => other,
    };
    if amount != default {
        table.set_text(key, part.line(), amount.to_string());
    }
}

fn copy_enum_value(table: &mut Table, key: &str, part: Option<FieldCursor<'_>>, allowed: &[&'static str]) {
    if let Some((part, word)) = part.and_then(|part| Some((part, part.one_of("", allowed)?))) {
        table.set_text(key, part.line(), word);
    }
}

fn copy_count(table: &mut Table, key: &str, part: Option<FieldCursor<'_>>) {
    if let Some((part, count)) = part.and_then(|part| Some((part, part.count("")?))) {
        table.set_integer(key, part.line(), count);
    }
}

fn copy_seconds(table: &mut Table, key: &str, part: Option<FieldCursor<'_>>) {
    if let Some((part, count)) = part.and_then(|part| Some((part, part.count("")?))) {
        table.set_text(key, part.line(), format_seconds(count));
    }
}

/// The Argo Rollouts that take their pod template from a Deployment (`workloadRef`).
#[derive(Debug, Default)]
pub(super) struct WorkloadRefRollouts(Vec<WorkloadRefRollout>);

#[derive(Debug)]
struct WorkloadRefRollout {
    key: WorkloadKey,
    deployment: String,
    replicas: Option<u64>,
    table: Table,
    remarks: BufferedDiagnostics,
}

impl WorkloadRefRollouts {
    /// Imports a Rollout that has a `workloadRef`.
    pub fn import(&mut self, namespace: String, name: String, object: FieldCursor<'_>) {
        let mut remarks = BufferedDiagnostics::new(super::display_name("Rollout", &namespace, &name));
        let mut table = Table::new(object.line());
        write_update_strategy("Rollout", object, &mut table, &mut remarks);
        let deployment = object.text("spec.workloadRef.name").unwrap_or_default().to_owned();
        object.at("spec.workloadRef").into_iter().for_each(FieldCursor::mark_all_read);
        let key = WorkloadKey { namespace, kind: WorkloadKind::Deployment, name };
        self.0.push(WorkloadRefRollout { key, deployment, replicas: object.count("spec.replicas"), table, remarks });
    }

    /// Replaces a Deployment with the Rollout whose `workloadRef` names it. In a real cluster, such a Deployment is
    /// scaled to zero after the migration to Argo Rollouts, and only supplies the pod template.
    pub fn replace_referenced_deployments(&mut self, registry: &mut WorkloadRegistry, diagnostics: &mut Diagnostics) {
        for rollout in std::mem::take(&mut self.0) {
            let referenced = WorkloadKey { name: rollout.deployment, ..rollout.key.clone() };
            let Some(mut workload) = registry.workloads.remove(&referenced) else {
                let text = format!(
                    "its workloadRef, {}, is not in the input, so the Rollout is ignored",
                    referenced.display_name()
                );
                diagnostics.warn(
                    DiagnosticKind::UnreadObject,
                    rollout.table.line(),
                    rollout.remarks.display_name,
                    text,
                );
                continue;
            };
            DEPLOYMENT_STRATEGY_KEYS.iter().for_each(|key| workload.pod.scenario_table.remove(key));
            if let Node::Table(entries) = Item::from(rollout.table).node {
                for entry in entries {
                    workload.pod.scenario_table.set(&entry.key, entry.line, entry.item.node);
                }
            }
            (workload.source, workload.replicas) = (WorkloadSource::Manifest, rollout.replicas);
            registry.workloads.insert(rollout.key, workload);
            rollout.remarks.flush_to(diagnostics);
        }
    }
}
