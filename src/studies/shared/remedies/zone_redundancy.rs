//! Finds the quorums that no remedy can carry through the loss of a zone.

use super::PeakDemand;
use super::scenario_queries::{affects_a_zone, zone_count};
use super::target::Workload;
use sim_eks::Model;
use sim_eks::plan::ZoneId;
use sim_kernel::SortedSet;

/// The number of zones that a majority needs to survive the loss of any one of them.
const QUORUM_ZONES: usize = 3;

/// Returns the workloads, as `namespace/name`, whose voters cannot keep a majority in the scenario's zone failure,
/// because they can run in fewer than three zones.
pub(crate) fn quorums_in_too_few_zones(model: &Model) -> Vec<String> {
    let demand = PeakDemand::estimate(model);
    let workloads = (0..model.deployments.len()).map(|index| Workload { model, demand: &demand, index });
    let lacks_zones = |workload: &Workload<'_>| {
        let voters = workload.spec().quorum().into_iter().flat_map(|quorum| quorum.workloads);
        let groups = voters.flat_map(|index| Workload { index, ..*workload }.eligible_node_groups());
        let zones: SortedSet<ZoneId> = groups.flat_map(|group| group.zones.iter().copied()).collect();
        zone_count(model) < QUORUM_ZONES || (1..QUORUM_ZONES).contains(&zones.len())
    };
    let quorums = workloads.filter(|workload| affects_a_zone(model) && workload.needs_three_zones());
    quorums.filter(lacks_zones).map(Workload::full_name).collect()
}

impl Workload<'_> {
    /// Returns whether the workload needs a quorum that could survive the loss of one of three zones.
    pub fn needs_three_zones(self) -> bool {
        self.spec().quorum().is_some_and(|quorum| quorum.members as usize >= QUORUM_ZONES)
    }
}
