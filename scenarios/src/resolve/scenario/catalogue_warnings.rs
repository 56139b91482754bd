//! Warns about Kubernetes versions near or past the end of their support, and about versions and instance types that
//! the catalogue lacks.

use crate::known::catalogue::VERSIONS_OF_EKS;
use sim_eks::Parameters;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Change, Cluster, Step, Support};
use sim_kernel::SortedSet;

pub(crate) fn version_support_warning(cluster: &Cluster, parameters: &Parameters) -> Option<Diagnostic> {
    let (version, day) = (cluster.version, parameters.cost.date);
    let known = VERSIONS_OF_EKS.contains(&version.minor);
    let text = match parameters.control_plane.extended_support {
        true => Support::of(version, day).warning(version, day),
        false => Support::warning_without_extended(version, day),
    };
    text.filter(|_| known).map(version_warning)
}

pub(super) fn estimated_instance_types_warning(cluster: &Cluster) -> Option<Diagnostic> {
    let groups = cluster.node_groups.iter().filter(|group| group.pool.is_none());
    let names: SortedSet<&str> =
        groups.flat_map(|group| &group.offerings).map(|it| it.instance_type.as_str()).collect();
    let describe =
        |name: &str| Some(format!("{name} like {}", crate::known::catalogue::predecessor_of_unknown_type(name)?.name));
    let estimates: Vec<String> = names.into_iter().filter_map(describe).collect();
    let text = format!(
        "not in the catalog of {}, so size and price are estimated: {}",
        crate::known::catalogue::SNAPSHOT,
        estimates.join(", ")
    );
    (!estimates.is_empty()).then(|| Diagnostic::new(DiagnosticKind::Assumption, "", "instance_type", text))
}

/// Warns about upgrades beyond the newest EKS version.
pub(super) fn warn_about_unknown_upgrade_version(cluster: &Cluster, steps: &[Step], notes: &mut Vec<Diagnostic>) {
    let upgrades = steps.iter().filter(|step| step.change == Change::UpgradeControlPlane).count() as u32;
    let (last, newest) = (cluster.version.minor + upgrades, *VERSIONS_OF_EKS.end());
    if upgrades > 0 && last > newest {
        let text = format!(
            "the latest EKS version known to this release is 1.{newest}; the upgrade to 1.{last} is simulated anyway"
        );
        notes.push(version_warning(text));
    }
}

fn version_warning(text: String) -> Diagnostic {
    Diagnostic::new(DiagnosticKind::Version, "", "version", text)
}
