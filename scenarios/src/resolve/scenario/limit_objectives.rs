//! Enables the service limits, and adds the objectives that check them.
//!
//! # Recovery time with limits
//!
//! A replica only reduces redundancy if it waits for its volume in a failed zone, or is ordered behind such a replica,
//! while its service works. It counts again once the zone is back. The summary reports it as *less redundancy*. With
//! limits, `service.recovery` decides an objective on `workload.recovery`, in the worst zone of each placement. If the
//! two differ, the objective's cell in `result.json` has `service.recovery` as its `measure`.

use super::{ScenarioSource, objectives};
use crate::known::former_names::DURATION;
use crate::known::library::library;
use crate::tables::fields::Fields;
use crate::tables::set_overrides::KeyOverride;
use sim_eks::Model;
use sim_eks::objects::Severity;
use sim_eks::record::HarmKind;
use sim_kernel::SimDuration;
use sim_study::FAILING_FRACTION_MAX;

fn is_in_library(source: &ScenarioSource) -> bool {
    library().iter().any(|built_in| built_in.text == source.text)
}

/// Returns whether the scenario gets service limits without asking for them. Only the user turns them off.
fn has_default_limits(file: &Fields, source: &ScenarioSource, overrides: &[KeyOverride]) -> bool {
    let removes_limits = |set: &KeyOverride| {
        set.value == "null" && (set.segments == ["objectives"] || set.segments == ["service_limits"])
    };
    (is_in_library(source) || source.is_users())
        && file.flag("service_limits") != Some(&false)
        && !overrides.iter().any(removes_limits)
}

/// Returns whether the scenario is from the library, and has service limits.
pub(super) fn has_built_in_limits(file: &Fields, source: &ScenarioSource, overrides: &[KeyOverride]) -> bool {
    is_in_library(source)
        && (has_default_limits(file, source, overrides) || super::traffic::service_limits::are_enabled(file))
}

/// Gives a scenario the default service limits, unless it has some. Then adds their objectives.
pub(super) fn resolve(file: &Fields, source: &ScenarioSource, overrides: &[KeyOverride], model: &mut Model) {
    let are_implied = has_default_limits(file, source, overrides) && model.objects.service_limits.is_none();
    if are_implied {
        let has_own_target = source.is_users() && model.objectives.iter().any(|it| it.measure == "workload.recovery");
        model.objects.service_limits.insert(Default::default()).counts_volume_waits = has_own_target;
    }
    let has_verdict = !model.objectives.is_empty() || source.is_users() && model.objects.service_limits.is_some();
    if !source.is_built_in() && has_verdict {
        let is_assumed = !file.has("clients") || rests_on_assumption(HarmKind::LockedOutClient, model);
        model.objects.lockout_severity = Some(if is_assumed { Severity::Open } else { Severity::Missed });
    }
    if model.objects.service_limits.is_none() {
        return;
    }
    if source.is_built_in() {
        model.objects.assumed_fault_durations = assumed_fault_durations(file, overrides, is_in_library(source));
    }
    for harm in HarmKind::ALL {
        // That rule lets an objective on a client say that its lockout is intended.
        let has_own_rule = harm == HarmKind::LockedOutClient && are_implied && model.objects.lockout_severity.is_some();
        if !has_own_rule && !rests_on_assumption(harm, model) && !harm.is_judged(model) {
            let target = format!("<= 0 in {:.0}% of runs", 100.0 * (1.0 - FAILING_FRACTION_MAX));
            let objective = objectives::parse_objective(harm.metric(), &target).expect("the target is valid");
            model.plan.objectives.push(objective);
        }
    }
}

/// Returns the durations of the faults of a built-in scenario, unless the user has set them. Outside the library, the
/// studies add faults with `--set`, so only a setting of the duration itself is the user's.
fn assumed_fault_durations(file: &Fields, overrides: &[KeyOverride], is_in_library: bool) -> Vec<SimDuration> {
    let mut assumed = Vec::new();
    for (index, fault) in file.tables("faults").into_iter().flatten().enumerate() {
        let is_set = overrides.iter().any(|set| match &set.segments[..] {
            [list, entry, key] if list == "faults" && DURATION.contains(&key.as_str()) => {
                *entry == index.to_string() || Some(entry) == fault.text("name") || entry == "*"
            }
            _ => false,
        });
        if !is_set && (!is_in_library || fault.line_of("duration").file == 0) {
            assumed.extend(fault.duration("duration"));
        }
    }
    assumed
}

/// Returns whether a harm would follow from something that the input does not state.
fn rests_on_assumption(harm: HarmKind, model: &Model) -> bool {
    match harm {
        HarmKind::FailedLookups => !model.is_stated("coredns.names_per_second"),
        HarmKind::LockedOutClient => model.has_diagnostic(sim_eks::objects::DiagnosticKind::AssumedClients),
        // No file says how long a bare pod runs, so it is only assumed to be still at work when an incident starts.
        HarmKind::LostBarePod => sim_eks::spec::Spec::of(model).steps().next().is_some(),
        _ => false,
    }
}
