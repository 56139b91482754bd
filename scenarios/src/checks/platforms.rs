//! Compares what each workload needs with what the platform that runs it offers.

use super::truncate_warnings;
use crate::resolve::scenario::SourcePositions;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::platform::{Need, Platform, Support};
use sim_eks::spec::Spec;

/// `fitting_groups` holds, for each workload, the node groups that can run its pods.
pub(super) fn unsupported_pods(
    model: &Model,
    fitting_groups: &[Vec<usize>],
    positions: &SourcePositions<'_>,
) -> Vec<Diagnostic> {
    let (spec, mut warnings) = (Spec::of(model), Vec::new());
    for (index, workload) in model.deployments.iter().enumerate() {
        let name = model.workload_full_name(index);
        let mut groups = fitting_groups[index].iter().map(|at| &model.cluster.node_groups[*at]);
        let (platform, subject) = match model.cluster.fargate_profile_of(workload) {
            Some(at) => (Platform::Fargate, format!("Fargate profile {}", model.cluster.fargate_profiles[at].name)),
            // What runs in a dump works, whatever the description says.
            None if groups.len() > 0
                && groups.all(|group| Platform::of_group(model, group) == Platform::AutoMode)
                && model.objects.pods.iter().all(|pod| pod.workload != name) =>
            {
                (Platform::AutoMode, "only a NodePool".to_owned())
            }
            None => continue,
        };
        let needs = [Need::of_cluster(spec), Need::of_workload(spec, index)].concat();
        let found =
            platform.shortfalls(needs).into_iter().filter_map(|(need, offer)| judge(platform, &need, offer.support));
        let Some((kind, text)) = found.min_by_key(|(kind, _)| *kind != DiagnosticKind::UnsupportedPod) else {
            continue;
        };
        let is_stopped = workload.replicas == 0 && workload.control.job.is_none() && !spec.workload(index).has_hpa();
        let kind = if is_stopped { DiagnosticKind::PendingPods } else { kind };
        let place = positions.workload_key_position(model, index, "name");
        warnings.push(Diagnostic::new(kind, place, &name, format!("{subject} takes the pods, {text}")).about(name));
    }
    truncate_warnings(warnings)
}

/// Returns what a shortfall means for pods that are on the platform already.
fn judge(platform: Platform, need: &Need, support: Support) -> Option<(DiagnosticKind, String)> {
    let lack = format!("{} does not support {}", platform.name(), need.describe());
    Some(match (need, support) {
        (_, Support::Yes | Support::WithPrecaution(_)) | (Need::NetworkPlugin(_), Support::Doubtful) => return None,
        // The pods get the VPC CNI, and may not miss the other plugin.
        (Need::NetworkPlugin(_), _) => (DiagnosticKind::UnsimulatedHarm, format!("and {lack}")),
        // Without its driver, a volume may only be assumed to be one of EBS. The runs then decide.
        (Need::EbsVolume, _) => (DiagnosticKind::PendingPods, format!("and each stays Pending because {lack}")),
        (_, Support::Refused) => (DiagnosticKind::UnsupportedPod, format!("and each stays Pending because {lack}")),
        (_, Support::Missing) => (DiagnosticKind::UnsupportedPod, format!("and {lack}")),
        (_, Support::AfterMigration(change)) => (DiagnosticKind::UnsupportedPod, format!("and {lack}; {change}")),
        (_, Support::Doubtful) => {
            let text = format!("and {} may refuse {}. The simulated pods run", platform.name(), need.describe());
            (DiagnosticKind::UnsimulatedHarm, text)
        }
    })
}
