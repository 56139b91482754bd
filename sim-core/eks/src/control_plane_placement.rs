//! The placement of the control plane components in zones. This module lists the placements that the user's settings
//! allow, and draws one for each replication.
//!
//! All placements are equally likely. For example, two API servers in three zones give 18 placements. The draws are
//! stratified: with n possible placements, each block of n replications uses every placement once. The seed determines
//! the order within a block.
//!
//! A *case* is a group of placements that have the same components in the failed zones. Because of the stratification,
//! each case occurs with its exact probability.
//!
//! Do not reword the labels of the cases. A comparison of two results, which may have been saved earlier, pairs their
//! cases by label.

use crate::parameters::PlacementParameters;
use crate::plan::{Change, Cluster, Plan, Step, ZoneId};
use crate::quantity::Placement as Pin;
use sim_kernel::{RunKey, StreamId};
use sim_study::Case;
use std::collections::BTreeSet;

const PLACEMENT_ORDER_STREAM: StreamId = StreamId::new("placement/order");

/// The number of zones that the control plane spans.
pub(crate) const CONTROL_PLANE_ZONES: u8 = 3;

/// An assignment of the control plane components to zones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placement {
    /// The zone of each API server. Zones repeat if there are more servers than zones.
    pub api_servers: Vec<ZoneId>,
    /// The zone of the etcd leader.
    pub etcd_leader: ZoneId,
    /// The zone of the kube-controller-manager leader. It is always one of the zones in `api_servers`.
    pub controllers: ZoneId,
}

impl Placement {
    /// Returns every placement of `count` API servers that satisfies the user's `zone_settings`, in a fixed order. The
    /// result is empty if these settings conflict.
    pub(crate) fn possibilities(cluster: &Cluster, count: u64, zone_settings: &PlacementParameters) -> Vec<Placement> {
        let zones: Vec<ZoneId> = (0..CONTROL_PLANE_ZONES).map(ZoneId).collect();
        let mut all = Vec::new();
        for api_servers in even_zone_assignments(cluster, count, &zone_settings.api_server_zones) {
            for &etcd_leader in
                zones.iter().filter(|zone| is_zone_allowed(cluster, &zone_settings.etcd_leader_zone, **zone))
            {
                for &controllers in
                    api_servers.iter().filter(|zone| is_zone_allowed(cluster, &zone_settings.controllers_zone, **zone))
                {
                    all.push(Placement { api_servers: api_servers.clone(), etcd_leader, controllers });
                }
            }
        }
        all
    }

    /// Draws the placement for a replication.
    ///
    /// # Panics
    /// Panics if the plan's `placement` parameters allow no placement. Validation rejects such plans.
    pub(crate) fn of_replication(plan: &Plan, seed: u64, replication: u32) -> Placement {
        let mut possibilities = Self::all_allowed_by_plan(plan);
        assert!(!possibilities.is_empty(), "a validated plan allows a placement");
        let (block, index) = (replication as usize / possibilities.len(), replication as usize % possibilities.len());
        let mut draw = RunKey::new(seed, 0).draw(PLACEMENT_ORDER_STREAM, block as u64, 0);
        for end in (1..possibilities.len()).rev() {
            possibilities.swap(end, draw.below(end as u64 + 1) as usize);
        }
        possibilities.swap_remove(index)
    }

    /// Returns every placement that the plan allows.
    pub(crate) fn all_allowed_by_plan(plan: &Plan) -> Vec<Placement> {
        Self::possibilities(&plan.cluster, plan.parameters.api_server.count, &plan.parameters.placement)
    }

    /// Returns the label and the exact probability of this placement's case. A case is a group of placements that have
    /// the same components in the zones that a fault affects. Only three kinds of fault count: a zone's power loss,
    /// network partition and network impairment.
    pub(crate) fn case(&self, plan: &Plan) -> Case {
        let affected_zone = |step: &Step| match step.change {
            Change::ZonePowerLoss { zone, .. } | Change::ZoneCut { zone, .. } | Change::ZoneImpairment { zone, .. } => {
                Some(zone)
            }
            _ => None,
        };
        let zones: BTreeSet<ZoneId> = plan.steps.iter().filter_map(affected_zone).collect();
        if zones.is_empty() {
            return Case { label: "every placement".to_owned(), probability: 1.0 };
        }
        let all = Self::all_allowed_by_plan(plan);
        let same_case = all
            .iter()
            .filter(|other| other.labels_of_components_in_zones(&zones) == self.labels_of_components_in_zones(&zones))
            .count();
        Case { label: self.case_label(&zones), probability: same_case as f64 / all.len() as f64 }
    }

    /// Returns three labels: for the API servers, the etcd leader and the kube-controller-manager leader. A label is
    /// `None` if that component is not in any of `zones`.
    fn labels_of_components_in_zones(&self, zones: &BTreeSet<ZoneId>) -> [Option<&'static str>; 3] {
        let servers = self.api_servers.iter().filter(|zone| zones.contains(zone)).count();
        let servers = match servers {
            0 => None,
            all if zones.len() > 1 && all == self.api_servers.len() => Some("all API servers"),
            _ => Some("an API server"),
        };
        let leader = zones.contains(&self.etcd_leader).then_some("the etcd leader");
        [servers, leader, zones.contains(&self.controllers).then_some("the controllers' leader")]
    }

    fn case_label(&self, zones: &BTreeSet<ZoneId>) -> String {
        let components: Vec<&str> = self.labels_of_components_in_zones(zones).into_iter().flatten().collect();
        let (subject, followers) = match zones.len() {
            1 => ("the zone", "an etcd follower"),
            _ => ("the zones", "etcd followers"),
        };
        match components.as_slice() {
            [] if zones.iter().all(|zone| zone.0 >= CONTROL_PLANE_ZONES) => {
                format!("{subject} held nothing of the control plane")
            }
            [] => format!("{subject} held {followers} only"),
            [one] => format!("{subject} held {one}"),
            [before @ .., last] => format!("{subject} held {} and {last}", before.join(", ")),
        }
    }
}

fn is_zone_allowed(cluster: &Cluster, zone_setting: &Pin, zone: ZoneId) -> bool {
    match zone_setting {
        Pin::Drawn => true,
        Pin::Zones(names) => names.iter().any(|name| cluster.zone(name) == Some(zone)),
    }
}

/// Returns every way to spread `count` API servers evenly over the allowed zones. If `count` is not a multiple of the
/// number of zones, some zones get one extra server. Each choice of these zones is a separate result.
fn even_zone_assignments(cluster: &Cluster, count: u64, zone_setting: &Pin) -> Vec<Vec<ZoneId>> {
    let zones: Vec<ZoneId> =
        (0..CONTROL_PLANE_ZONES).map(ZoneId).filter(|zone| is_zone_allowed(cluster, zone_setting, *zone)).collect();
    if zones.is_empty() || matches!(zone_setting, Pin::Zones(_)) && (zones.len() as u64) > count {
        return Vec::new();
    }
    let (each, remainder) = (count / zones.len() as u64, count % zones.len() as u64);
    let sets = (0u32..1 << zones.len()).filter(|set| u64::from(set.count_ones()) == remainder);
    let servers_in = |set: u32, index: usize| each + u64::from(set >> index & 1);
    sets.map(|set| {
        (0..zones.len())
            .flat_map(|index| (0..servers_in(set, index)).map(move |_| index))
            .map(|index| zones[index])
            .collect()
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{KubernetesVersion, Network, VpcLayout, Zone};

    fn cluster() -> Cluster {
        let zone = |letter| Zone { name: format!("eu-west-1{letter}"), in_cluster: true };
        let zones = ["a", "b", "c"].map(zone).to_vec();
        Cluster {
            network: Network::new(&zones, &VpcLayout::default()),
            name: "test".to_owned(),
            region: "eu-west-1".to_owned(),
            version: KubernetesVersion { major: 1, minor: 34 },
            zones,
            node_groups: Vec::new(),
            fargate_profiles: Vec::new(),
            daemon_sets: Vec::new(),
            zonal_shift: false,
        }
    }

    #[test]
    fn two_servers_in_three_zones_have_eighteen_placements() {
        let zone_settings = crate::Parameters::default().placement;
        let all = Placement::possibilities(&cluster(), 2, &zone_settings);
        assert_eq!(all.len(), 18);
        let first = BTreeSet::from([ZoneId(0)]);
        assert_eq!(
            all.iter().filter(|placement| placement.labels_of_components_in_zones(&first)[0].is_some()).count(),
            12
        );
    }

    /// Any API server instance can host the kube-controller-manager leader, and each choice counts as a separate
    /// placement.
    #[test]
    fn more_servers_than_zones_are_spread_evenly() {
        let zone_settings = crate::Parameters::default().placement;
        let cluster = cluster();
        for (count, placements) in [(1, 9), (3, 9), (4, 36), (5, 45), (6, 18)] {
            let all = Placement::possibilities(&cluster, count, &zone_settings);
            assert_eq!(all.len(), placements, "{count} servers");
            for placement in &all {
                let in_zone = |zone| placement.api_servers.iter().filter(|server| **server == ZoneId(zone)).count();
                let counts = [in_zone(0), in_zone(1), in_zone(2)];
                assert_eq!(counts.iter().sum::<usize>() as u64, count);
                assert!(counts.iter().max() <= counts.iter().min().map(|least| least + 1).as_ref(), "{counts:?}");
            }
        }
    }

    #[test]
    fn pinned_zones_restrict_placements_and_conflicting_zones_allow_none() {
        let mut parameters = crate::Parameters::default();
        for (path, value) in
            [("api_server_zones", "a,b"), ("etcd_leader_zone", "eu-west-1a"), ("controllers_zone", "b")]
        {
            parameters.set(&format!("placement.{path}"), value).expect("valid");
        }
        let pinned = Placement::possibilities(&cluster(), 2, &parameters.placement);
        let expected =
            Placement { api_servers: vec![ZoneId(0), ZoneId(1)], etcd_leader: ZoneId(0), controllers: ZoneId(1) };
        assert_eq!(pinned, [expected]);
        parameters.set("placement.controllers_zone", "c").expect("valid by itself");
        assert!(Placement::possibilities(&cluster(), 2, &parameters.placement).is_empty());
    }
}
