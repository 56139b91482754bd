//! Linux CPU sharing among cgroups: weighted max-min fairness at each level of their hierarchy.
//!
//! The functions here are pure. CPU limits and thread counts are modelled as caps on demand.

/// Divides `capacity` among sibling cgroups, each given as `(weight, demand)`. Each sibling gets the lesser of its
/// demand and its weighted share. Capacity that a sibling leaves unused goes to the other siblings. Weights must be
/// positive. A demand may be infinite.
pub(super) fn fair_shares(capacity: f64, siblings: &[(f64, f64)]) -> Vec<f64> {
    let mut shares: Vec<f64> = siblings.iter().map(|(_, demand)| *demand).collect();
    if shares.iter().sum::<f64>() <= capacity {
        return shares;
    }
    // Serve the siblings in ascending order of demand per weight. Capacity that the earlier siblings leave unused is
    // then available to the later ones.
    let demand_per_weight = |index: &usize| siblings[*index].1 / siblings[*index].0;
    let mut order: Vec<usize> = (0..siblings.len()).collect();
    order.sort_by(|one, other| demand_per_weight(one).total_cmp(&demand_per_weight(other)));
    let (mut remaining, mut weights) = (capacity.max(0.0), siblings.iter().map(|(weight, _)| weight).sum::<f64>());
    for index in order {
        let (weight, demand) = siblings[index];
        shares[index] = demand.min(remaining * weight / weights.max(weight));
        remaining = (remaining - shares[index]).max(0.0);
        weights -= weight;
    }
    shares
}

/// Returns the cgroup v2 `cpu.weight` that the kubelet gives a pod or a QoS class with these CPU requests. Follows
/// `MilliCPUToShares` and `getCPUWeight` in upstream's `pkg/kubelet/cm`.
pub(super) fn cgroup_weight(milli_cpu: u64) -> f64 {
    let shares = (milli_cpu.saturating_mul(1024) / 1000).clamp(2, 262_144);
    (1 + (shares - 2) * 9999 / 262_142) as f64
}

/// A tree of cgroups, whose leaves have CPU demands.
#[derive(Clone, Debug)]
pub(crate) struct CgroupTree {
    /// The cgroups. A parent always comes before its children.
    groups: Vec<Cgroup>,
}

#[derive(Clone, Debug, Default)]
struct Cgroup {
    weight: f64,
    demand: f64,
    /// The indices of the first and last child cgroups.
    children: Option<(usize, usize)>,
    next_sibling: Option<usize>,
}

impl CgroupTree {
    pub(super) const ROOT: usize = 0;
    /// The initial capacity of `groups`, which is enough for a node with seven pods that use CPU.
    const INITIAL_CAPACITY: usize = 48;

    pub(super) fn new() -> Self {
        let mut groups = Vec::with_capacity(Self::INITIAL_CAPACITY);
        groups.push(Cgroup::default());
        CgroupTree { groups }
    }

    fn children(&self, group: &Cgroup) -> impl Iterator<Item = usize> {
        std::iter::successors(group.children.map(|(first, _)| first), |child| self.groups[*child].next_sibling)
    }

    /// Adds a cgroup and returns its index. `demand` is ignored once the cgroup has children, because the sum of the
    /// children's demands is used instead.
    pub(super) fn add(&mut self, parent: usize, weight: f64, demand: f64) -> usize {
        let index = self.groups.len();
        let before = self.groups[parent].children;
        self.groups[parent].children = Some((before.map_or(index, |(first, _)| first), index));
        if let Some((_, last)) = before {
            self.groups[last].next_sibling = Some(index);
        }
        self.groups.push(Cgroup { weight, demand, children: None, next_sibling: None });
        index
    }

    pub(super) fn demand(&self, leaf: usize) -> f64 {
        self.groups[leaf].demand
    }

    /// Sets the demand of a leaf and returns the previous value.
    pub(super) fn set_demand(&mut self, leaf: usize, demand: f64) -> f64 {
        std::mem::replace(&mut self.groups[leaf].demand, demand)
    }

    /// Divides `capacity` millicores among the cgroups, and returns each cgroup's allocation at the cgroup's index.
    pub(super) fn allocations(&self, capacity: f64) -> Vec<f64> {
        let mut amounts: Vec<f64> = self.groups.iter().map(|group| group.demand).collect();
        for (index, group) in self.groups.iter().enumerate().rev().filter(|(_, group)| group.children.is_some()) {
            amounts[index] = self.children(group).map(|child| amounts[child]).sum();
        }
        if amounts[Self::ROOT] <= capacity {
            return amounts;
        }
        let (demands, mut siblings) = (amounts.clone(), Vec::new());
        amounts[Self::ROOT] = capacity;
        for (index, group) in self.groups.iter().enumerate().filter(|(_, group)| group.children.is_some()) {
            if amounts[index] >= demands[index] {
                continue;
            }
            siblings.clear();
            siblings.extend(self.children(group).map(|child| (self.groups[child].weight, amounts[child])));
            for (child, share) in self.children(group).zip(fair_shares(amounts[index], &siblings)) {
                amounts[child] = share;
            }
        }
        amounts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNLIMITED_DEMAND: f64 = f64::INFINITY;

    #[test]
    fn cgroup_weights_match_the_kubelet_formula() {
        assert_eq!([0, 28, 100, 250, 1000].map(cgroup_weight), [1.0, 1.0, 4.0, 10.0, 39.0]);
    }

    #[test]
    fn unused_cpu_share_goes_to_sibling_cgroups() {
        assert_eq!(fair_shares(2.0, &[(3.0, UNLIMITED_DEMAND), (1.0, UNLIMITED_DEMAND)]), [1.5, 0.5]);
        assert_eq!(fair_shares(2.0, &[(3.0, 0.5), (1.0, UNLIMITED_DEMAND)]), [0.5, 1.5]);
    }

    #[test]
    fn busy_pods_share_cpu_in_proportion_to_their_requests() {
        let shares =
            fair_shares(2000.0, &[(cgroup_weight(1000), UNLIMITED_DEMAND), (cgroup_weight(250), UNLIMITED_DEMAND)]);
        assert_eq!(shares.iter().map(|share| share.round()).collect::<Vec<_>>(), [1592.0, 408.0]);
    }

    #[test]
    fn unused_share_goes_to_siblings_before_other_groups() {
        let mut tree = CgroupTree::new();
        let guaranteed = tree.add(CgroupTree::ROOT, 1.0, UNLIMITED_DEMAND);
        let burstable = tree.add(CgroupTree::ROOT, 3.0, 0.0);
        let (busy, quiet) = (tree.add(burstable, 1.0, UNLIMITED_DEMAND), tree.add(burstable, 2.0, 100.0));
        let shares = tree.allocations(2000.0);
        assert_eq!([shares[guaranteed], shares[busy], shares[quiet]], [500.0, 1400.0, 100.0]);
    }
}
