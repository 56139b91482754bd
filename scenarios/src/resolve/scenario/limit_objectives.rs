//! Enables the service downtime limits for the built-in scenarios, and adds the objectives that check those limits.

use super::{ScenarioSource, objectives};
use crate::known::library::library;
use crate::tables::fields::Fields;
use crate::tables::set_overrides::KeyOverride;
use sim_eks::Model;
use sim_eks::internal::HarmKind;
use sim_eks::plan::{Change, Registry};
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::SimDuration;
use sim_study::internal::FAILING_FRACTION_MAX;

/// Gives a scenario in `library()` the default service limits. Then adds the objectives to any scenario with limits.
pub(super) fn resolve(file: &Fields, source: &ScenarioSource, overrides: &[KeyOverride], model: &mut Model) {
    let is_in_library = library().iter().any(|built_in| built_in.text == source.text);
    let replaces_defaults = |set: &KeyOverride| {
        !set.is_addition() && (set.segments == ["objectives"] || set.segments == ["service_limits"])
    };
    if is_in_library && !overrides.iter().any(replaces_defaults) {
        model.objects.service_limits.get_or_insert_default();
    }
    if model.objects.service_limits.is_none() {
        return;
    }
    if source.is_built_in() {
        model.objects.assumed_fault_durations = assumed_fault_durations(file, overrides, is_in_library);
    }
    for harm in HarmKind::ALL {
        if needs_objective(harm, file, model) && !harm.is_judged(model) {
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
            [list, entry, key] if list == "faults" && (key == "duration" || key == "lasts") => {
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

/// Returns whether a harm can occur in the scenario, and would rest on no assumed load.
fn needs_objective(harm: HarmKind, file: &Fields, model: &Model) -> bool {
    let spec = Spec::of(model);
    let mut changes = spec.steps().filter(|step| !step.is_fault()).filter_map(StepSpec::as_change);
    match harm {
        HarmKind::Outage => true,
        HarmKind::DeadlockedRollout => changes.any(|change| matches!(change, Change::UpdateDeployment { .. })),
        HarmKind::FailedNodeGroupUpdate => changes.any(|change| matches!(change, Change::UpdateNodeGroup { .. })),
        HarmKind::StrandedPods => can_strand_pods(model),
        HarmKind::LockedOutClient => {
            changes.any(|it| matches!(it, Change::EndpointAccess { .. } | Change::SecurityRule { .. }))
                && file.has("clients")
                && model.clients.iter().any(|client| !spec.is_assumed_client(client))
        }
        // A node upgrade states this objective itself.
        HarmKind::BlockedDrain => false,
        HarmKind::FailedLookups => model.is_stated("coredns.names_per_second"),
        HarmKind::FailedJob => model.deployments.iter().any(|workload| workload.control.job.is_some()),
        // A setting can keep an autoscaler away from a bare pod, but none saves it from a failure or a drain.
        HarmKind::LostBarePod => {
            spec.steps().next().is_none() && spec.workloads().any(|it| it.has_bare_pods() && it.runs_to_completion())
        }
        // The others start wherever a node does.
        HarmKind::BlockedDaemonPods => {
            model.cluster.daemon_sets.iter().any(|set| !set.host_network || set.start.image.registry != Registry::Ecr)
        }
        HarmKind::RefusedOperation => {
            let lacks_ami =
                |group: usize| !model.cluster.node_groups[group].ami.is_published_for(model.cluster.version.minor);
            spec.steps().any(StepSpec::updates_control_plane)
                || changes.any(
                    |change| matches!(change, Change::UpdateNodeGroup { node_group, .. } if lacks_ami(*node_group)),
                )
        }
    }
}

/// Returns whether a step can replace nodes, and some pods can neither move to another zone nor preempt other pods.
fn can_strand_pods(model: &Model) -> bool {
    /// The priority of `system-cluster-critical`.
    const CRITICAL_PRIORITY: i32 = 2_000_000_000;
    let spec = Spec::of(model);
    let has_volume = spec.workloads().take(model.deployments.len()).any(|workload| workload.has_zonal_volume());
    let has_ordinary_daemon =
        model.cluster.daemon_sets.iter().any(|set| (0..CRITICAL_PRIORITY).contains(&set.priority));
    (has_volume || has_ordinary_daemon) && spec.steps().any(|it| it.can_make_nodes_not_ready() || it.can_drain_nodes())
}
