//! Applies a NodePool's requirements to instance types, zones and custom labels.

use crate::known::catalogue;
use sim_eks::objects::{INSTANCE_MEMORY_LABEL, ZONE_LABEL, canonical_label, instance_label, is_instance_label};
use sim_eks::plan::{NodeRequirement, Offering};

/// The node property that a requirement restricts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::resolve::scenario) enum RequirementKind {
    /// A property of the instance, such as its type, memory or capacity type.
    Instance,
    Zone,
    Region,
    /// A well-known Karpenter or Kubernetes label for which the instance catalogue has no data.
    Unsupported,
    /// A user-defined label. Karpenter labels each new node with one of the values that the requirement allows.
    Custom,
}

/// Classifies a requirement by its key.
pub(in crate::resolve::scenario) fn requirement_kind(requirement: &NodeRequirement) -> RequirementKind {
    let key = canonical_label(&requirement.key);
    let well_known = ["karpenter.k8s.aws/", "karpenter.sh/", "topology.k8s.aws/", "node.kubernetes.io/windows-build"];
    match key.as_ref() {
        ZONE_LABEL => RequirementKind::Zone,
        "topology.kubernetes.io/region" => RequirementKind::Region,
        key if key == INSTANCE_MEMORY_LABEL || is_instance_label(key) => RequirementKind::Instance,
        key if well_known.iter().any(|prefix| key.starts_with(prefix)) => RequirementKind::Unsupported,
        _ => RequirementKind::Custom,
    }
}

/// Returns a predicate that tests an offering against the requirements on instance type and capacity type.
pub(super) fn offering_filter(requirements: &[NodeRequirement]) -> impl Fn(&Offering) -> bool {
    let relevant = requirements.iter().filter(|requirement| requirement_kind(requirement) == RequirementKind::Instance);
    let relevant: Vec<_> = relevant.map(|requirement| (canonical_label(&requirement.key), requirement)).collect();
    move |offering| {
        relevant.iter().all(|(key, requirement)| {
            let value = match key.as_ref() {
                INSTANCE_MEMORY_LABEL => {
                    catalogue::instance_type(&offering.instance_type).map(|known| known.memory_mib.to_string().into())
                }
                key => instance_label(offering, key),
            };
            requirement.is_met(value.as_deref())
        })
    }
}

/// Whether the requirements allow a zone of a region.
pub(super) fn allows_zone(requirements: &[NodeRequirement], region: &str, zone: &str) -> bool {
    requirements.iter().all(|requirement| match requirement_kind(requirement) {
        RequirementKind::Zone => requirement.is_met(Some(zone)),
        RequirementKind::Region => requirement.is_met(Some(region)),
        _ => true,
    })
}
