//! Lint rules for workloads that a Fargate profile selects.

use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::FargateProfile;
use sim_eks::platform::Platform;
use sim_eks::spec::Spec;

fn profile_of(model: &Model, workload: usize) -> Option<&FargateProfile> {
    let profile = model.cluster.fargate_profile_of(&model.deployments[workload])?;
    Some(&model.cluster.fargate_profiles[profile])
}

/// Warns about workloads with several replicas whose Fargate profile spans several zones. The EKS user guide
/// (`fargate-profile.adoc`) says that Fargate may spread such pods unevenly, and recommends one profile for each
/// subnet.
pub(super) fn uneven_spread_warning(model: &Model) -> Option<Diagnostic> {
    let may_spread_unevenly = |workload: &usize| {
        model.deployments[*workload].replicas > 1
            && profile_of(model, *workload).is_some_and(|profile| profile.zones.len() > 1)
            && Platform::Fargate.refusal(Spec::of(model), *workload).is_none()
    };
    let names: Vec<String> = (0..model.deployments.len())
        .filter(may_spread_unevenly)
        .map(|workload| model.workload_full_name(workload))
        .collect();
    let text = format!(
        "Fargate does not guarantee a spread over zones, so the zones of {} are drawn at random. For an even spread, use one profile and one Deployment for each subnet",
        short_list(&names, 3, ListStyle::Commas)
    );
    (!names.is_empty()).then(|| {
        Diagnostic::new(DiagnosticKind::NoZoneSpread, String::new(), "fargate_profiles", text).about_each(&names)
    })
}
