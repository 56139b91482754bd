//! What is known about each kind of cause. Diagnoses, audits, the search for fixes and `ekssim explain` all read it
//! from the one `table`.
//!
//! A macro defines `Cause` from its table, so that a new kind is one row and no match can miss it. The row lists its
//! remedies by id, and the `ekssim` crate defines their edits, because `reports` knows no settings.

mod remedy_id;
mod table;

pub use remedy_id::RemedyId;
pub use table::{CAUSES, Cause};

use sim_eks::objects::DefectKind;

/// A row of the table of causes. A text is empty if it does not apply.
#[derive(Debug)]
pub struct CauseInfo {
    /// The name in results and limits files, such as `single-replica`.
    pub name: &'static str,
    /// The heading under which `ekssim explain` lists it.
    pub area: Area,
    /// How much of the harm it explains.
    pub role: Role,
    /// What it means, as sentences.
    pub meaning: &'static str,
    /// The usual fix, as sentences.
    pub fix: &'static str,
    /// The changes that can remove or reduce it. Of two that help equally at the same cost, the first is chosen.
    pub remedies: &'static [RemedyId],
    /// A few words for a table cell, if the name will not do.
    label: &'static str,
    traits: &'static [Trait],
    /// The fields of a manifest that it blames. An admission policy that changes one of them may remove it.
    pub fields: &'static [&'static str],
    /// What the owner must do if no remedy helps, as a clause. The name of the object replaces `{}`.
    pub by_hand: &'static str,
    /// Why no setting removes it, as sentences without a final period.
    pub obstacle: &'static str,
}

/// How much of the harm a cause explains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It makes a service vulnerable.
    Root,
    /// It takes many services down. It is a finding of its own even if a service has another cause in other runs.
    SharedRoot,
    /// It follows from another cause, like the probes that fail when the survivors of a failure are overloaded.
    Symptom,
    /// It prolongs the replacement of a pod, but does not explain why the other pods did not serve.
    ReplacementStage,
    /// It was measured in the real cluster, so no run diagnoses it.
    Margin,
    /// The input shows it before any incident.
    Defect,
    /// It names no setting.
    Unexplained,
}

/// A property that some causes share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trait {
    /// It justifies more replicas.
    NeedsReplicas,
    /// Its remedies change only how requests are routed and drained, so even a loss within the limit justifies them.
    FixedByDraining,
    /// It may do no harm if the workload has more replicas.
    DependsOnReplicas,
    /// It may do no harm if the autoscaler may add nodes.
    DependsOnMaximum,
    /// It lies in the workload's own settings, although most causes of its area lie in the cluster's.
    HoldsInAnyCluster,
    /// Wrong nodes or a wrong network cannot give rise to it, so it counts while some of their settings are unknown.
    IndependentOfNodes,
    /// It remains however many zones have nodes.
    RemainsWithMoreZones,
    /// It leaves a pod without a node until a lost instance is replaced.
    WaitsForLostNode,
}

/// A group of related causes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // `Area::HEADINGS` describes each.
pub enum Area {
    Replicas,
    Rollouts,
    Replacement,
    Scheduling,
    Resources,
    Margins,
    Defects,
    Load,
    Network,
    Stores,
    Api,
    Rest,
}

impl Area {
    /// Each area with its heading.
    pub const HEADINGS: [(Area, &str); 12] = [
        (Area::Replicas, "Replicas and their nodes"),
        (Area::Rollouts, "Rollouts and drains"),
        (Area::Replacement, "Replacing a pod"),
        (Area::Scheduling, "Scheduling and capacity"),
        (Area::Resources, "CPU, memory and disks"),
        (Area::Margins, "Margins, and failures in a snapshot"),
        (Area::Defects, "Defects before any incident"),
        (Area::Load, "Load"),
        (Area::Network, "Load balancers and the network"),
        (Area::Stores, "Databases and other stores"),
        (Area::Api, "The Kubernetes API"),
        (Area::Rest, "Costs and other causes"),
    ];
}

impl CauseInfo {
    const fn new(
        name: &'static str,
        area: Area,
        role: Role,
        meaning: &'static str,
        fix: &'static str,
        remedies: &'static [RemedyId],
    ) -> CauseInfo {
        let (label, by_hand, obstacle) = ("", "", "");
        CauseInfo { name, area, role, meaning, fix, remedies, label, traits: &[], fields: &[], by_hand, obstacle }
    }
}

impl Cause {
    /// Returns the serialized name, such as `single-replica`.
    pub fn name(self) -> String {
        self.info().name.to_owned()
    }

    /// Returns a short label for a table cell.
    pub fn label(self) -> String {
        match self.info().label {
            "" => self.info().name.replace('-', " "),
            label => label.to_owned(),
        }
    }

    /// Returns whether the cause has a property.
    pub fn has(self, property: Trait) -> bool {
        self.info().traits.contains(&property)
    }

    /// Returns whether the cause has a role.
    pub fn is(self, role: Role) -> bool {
        self.info().role == role
    }
}

impl From<DefectKind> for Cause {
    fn from(kind: DefectKind) -> Cause {
        CAUSES.iter().copied().find(|cause| cause.info().name == kind.name()).unwrap_or(Cause::Other)
    }
}

impl Cause {
    /// Returns whether a workload with this cause has it in any well-built cluster.
    pub fn holds_in_any_cluster(self) -> bool {
        use Area::{Defects, Load, Margins, Network, Replacement, Replicas, Rollouts, Stores};
        matches!(self.info().area, Replicas | Rollouts | Replacement | Margins | Defects | Load | Network | Stores)
            || self.has(Trait::HoldsInAnyCluster)
    }

    /// Returns whether the input shows the cause, so that no run diagnoses it.
    pub fn is_observed(self) -> bool {
        self.is(Role::Margin) || self.is(Role::Defect)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_cause_is_stored_under_the_kebab_case_of_its_variant() {
        for &cause in CAUSES {
            assert_eq!(cause.name().replace('-', ""), format!("{cause:?}").to_lowercase());
            assert_eq!(serde_json::from_value::<Cause>(cause.name().into()).ok(), Some(cause));
        }
    }

    #[test]
    fn cause_of_a_later_version_is_read_as_other() {
        assert_eq!(serde_json::from_value::<Cause>("new-kind".into()).ok(), Some(Cause::Other));
    }
}
