//! The software that workloads run, and the quorums that span workloads.

use super::WorkloadSpec;
use crate::objects::{Availability, Software};

/// The voting members of one software installation, and the number of them that form a quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct QuorumSpec {
    /// The indices of the workloads whose pods vote, in ascending order.
    pub workloads: Vec<usize>,
    /// The number of configured voters, which is the sum of the initial replica counts.
    pub members: u32,
    /// The number of voters that must be running.
    pub needed: u32,
}

impl<'m> WorkloadSpec<'m> {
    /// Returns the software that the workload runs.
    pub fn software(&self) -> &'m Software {
        &self.object().software
    }

    /// Returns the indices of the workloads that form one installation with this workload, in ascending order. The
    /// list includes this workload.
    pub fn software_group(&self) -> Vec<usize> {
        let Some(group) = &self.software().group else { return vec![self.index] };
        let is_member = |other: &WorkloadSpec<'m>| {
            other.namespace() == self.namespace() && other.software().group.as_ref() == Some(group)
        };
        self.spec.workloads().filter(is_member).map(|member| member.index).collect()
    }

    /// Returns the quorum without which the workload is unavailable. Returns `None` if the workload's software needs no
    /// quorum, or if the model has none of the voters.
    pub fn quorum(&self) -> Option<QuorumSpec> {
        if !matches!(self.software().availability, Availability::Quorum | Availability::Failover) {
            return None;
        }
        let group = self.software_group().into_iter().map(|index| self.spec.workload(index));
        let voters: Vec<WorkloadSpec<'m>> = group.filter(|member| member.software().votes).collect();
        let members: u32 = voters.iter().filter_map(|voter| Some(voter.planned_workload()?.replicas)).sum();
        let declared = voters.iter().filter_map(|voter| voter.software().quorum_size).max();
        let needed = self.software().quorum_size.or(declared).unwrap_or(members / 2 + 1);
        let workloads = voters.iter().map(|voter| voter.index).collect();
        (members > 0).then_some(QuorumSpec { workloads, members, needed })
    }

    /// Returns whether the replica count is an assumption: the manifest has no `spec.replicas`, and no autoscaler in
    /// the input targets the workload.
    pub fn has_assumed_replicas(&self) -> bool {
        let has_one_replica = self.planned_workload().is_some_and(|planned| planned.replicas == 1);
        self.object().replicas_assumed && has_one_replica && !self.has_hpa()
    }
}
