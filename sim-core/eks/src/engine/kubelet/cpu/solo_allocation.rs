//! The CPU that a pod's requests would get if they alone took all that they can.
//!
//! Each answer divides the whole node again, which would be slow on a node with a hundred pods. Among pods that differ
//! only in the usage of their requests, it grows about linearly with that usage, so the two extremes give the others.

use super::fair_share::CgroupTree;
use sim_kernel::SortedMap;

/// The most pods of one kind whose allocations are all computed. The value is an assumption.
const MAX_PODS_WITHOUT_INTERPOLATION: usize = 8;

/// What the requests of a node's pods get while those of one pod have unlimited demand.
pub(super) struct SoloAllocations {
    /// The millicores of each pod in its own turn.
    pub by_pod: Vec<f64>,
    /// The least that all pods get together in any turn.
    pub least_total: f64,
}

impl SoloAllocations {
    /// `leaves` has the cgroup of each pod's requests. Pods have the same entry in `kinds` if nothing else tells them
    /// apart.
    pub fn of<K: Ord>(tree: &mut CgroupTree, capacity: f64, leaves: &[usize], kinds: impl Iterator<Item = K>) -> Self {
        let mut pods_by_kind: SortedMap<K, Vec<usize>> = SortedMap::new();
        for (pod, kind) in kinds.enumerate() {
            pods_by_kind.entry(kind).or_default().push(pod);
        }
        let demands: Vec<f64> = leaves.iter().map(|leaf| tree.demand(*leaf)).collect();
        let (mut by_pod, mut least_total) = (vec![capacity; leaves.len()], capacity);
        let mut take_turn = |pod: usize| {
            tree.set_demand(leaves[pod], f64::INFINITY);
            let shares = tree.allocations(capacity);
            tree.set_demand(leaves[pod], demands[pod]);
            least_total = least_total.min(leaves.iter().map(|leaf| shares[*leaf]).sum());
            shares[leaves[pod]]
        };
        for pods in pods_by_kind.values() {
            if pods.len() <= MAX_PODS_WITHOUT_INTERPOLATION {
                for &pod in pods {
                    by_pod[pod] = take_turn(pod);
                }
                continue;
            }
            let (mut idlest, mut busiest) = (pods[0], pods[0]);
            for &pod in pods {
                idlest = if demands[pod] < demands[idlest] { pod } else { idlest };
                busiest = if demands[pod] > demands[busiest] { pod } else { busiest };
            }
            let (low, range) = (take_turn(idlest), demands[busiest] - demands[idlest]);
            let slope = if range > 0.0 { (take_turn(busiest) - low) / range } else { 0.0 };
            for &pod in pods {
                by_pod[pod] = low + slope * (demands[pod] - demands[idlest]);
            }
        }
        Self { by_pod, least_total }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_pods_of_one_kind_get_what_their_own_turns_would_give() {
        let mut tree = CgroupTree::new();
        tree.add(CgroupTree::ROOT, 10.0, 900.0);
        let leaves: Vec<usize> =
            (0..20).map(|pod| tree.add(CgroupTree::ROOT, 10.0, f64::from(pod * 7 % 20) * 10.0)).collect();
        let alike = SoloAllocations::of(&mut tree, 4000.0, &leaves, leaves.iter().map(|_| ()));
        let each = SoloAllocations::of(&mut tree, 4000.0, &leaves, leaves.iter());
        assert_eq!((alike.least_total, alike.by_pod[0]), (3100.0, 1200.0));
        assert!(alike.by_pod.iter().zip(&each.by_pod).all(|(one, other)| (one - other).abs() < 1e-6));
    }
}
