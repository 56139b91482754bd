//! The compute platforms of EKS, each described once: what it can run and where, how its nodes are replaced, and how often
//! Spot Instances are interrupted. The engine, the lint rules, the named architectures and the year read this description.
//!
//! `needs` finds what a cluster's pods ask of a platform, and `support` says what each platform offers. A path that ends in
//! `.adoc` is in awsdocs/amazon-eks-user-guide, below latest/ug.

pub(crate) mod fargate_size;
mod needs;
mod replacement;
mod support;

pub use fargate_size::{fargate_size, fargate_usd_per_hour};
pub use needs::Need;
pub use replacement::{NodeLifetime, Replacements, SpotFrequency};
pub use support::{Offer, Support};

use crate::model::Model;
use crate::plan::NodeGroup;

/// What runs a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Platform {
    /// A managed or self-managed node group.
    NodeGroup,
    /// A NodePool of self-managed Karpenter.
    Karpenter,
    /// A NodePool of EKS Auto Mode.
    AutoMode,
    /// A Fargate profile.
    Fargate,
}

impl Platform {
    /// Returns the platform of a node group or NodePool.
    pub fn of_group(model: &Model, group: &NodeGroup) -> Platform {
        match group.pool {
            None => Platform::NodeGroup,
            Some(_) if model.has_auto_mode() => Platform::AutoMode,
            Some(_) => Platform::Karpenter,
        }
    }

    /// Returns the name in a sentence.
    pub fn name(self) -> &'static str {
        match self {
            Platform::NodeGroup => "a node group",
            Platform::Karpenter => "Karpenter",
            Platform::AutoMode => "EKS Auto Mode",
            Platform::Fargate => "Fargate",
        }
    }

    /// Returns those of `needs` that the platform does not simply offer, the gravest first.
    pub fn shortfalls(self, needs: Vec<Need>) -> Vec<(Need, Offer)> {
        let mut found = Vec::new();
        for need in needs {
            let offer = self.offer(&need);
            if offer.support != Support::Yes {
                let at = found.partition_point(|(_, other): &(Need, Offer)| other.support <= offer.support);
                found.insert(at, (need, offer));
            }
        }
        found
    }

    /// Returns the need for which the platform starts no pod of a workload.
    pub fn refusal(self, spec: crate::spec::Spec<'_>, workload: usize) -> Option<Need> {
        let mut needs = Need::of_cluster(spec);
        needs.extend(Need::of_workload(spec, workload));
        needs.into_iter().find(|need| self.offer(need).support == Support::Refused)
    }
}
