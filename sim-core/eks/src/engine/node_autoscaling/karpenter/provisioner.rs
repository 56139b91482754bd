//! What Karpenter decides: how many instances, of which types, would take the pods that found no room.
//!
//! Pods that come together are a batch. They are packed, the largest first, onto as few nodes as there are types for; each
//! node keeps all types that still have room for its pods, and EC2 is asked for the cheapest of them. A type that is not to
//! be had in a zone is left alone there for a while.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/provisioning`, `aws/karpenter-provider-aws pkg/cache`.
//! Left out: minimum values of requirements, reserved capacity, the preference of Spot for deep pools over cheap ones.

use crate::cause::Cause;
use crate::engine::node_autoscaling::autoscaler::{Demand, fill};
use crate::engine::node_autoscaling::karpenter::consolidation::{Quiet, Refused, Settled};
use crate::engine::scheduler::preemption::Amounts;
use crate::ids::{GroupId, NodeId, OfferingId};
use crate::parameters::KarpenterParameters;
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

/// An offering as Karpenter sees it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    /// Which.
    pub offering: OfferingId,
    /// What is free on a new node beside its DaemonSets.
    pub room: Amounts,
    /// Virtual CPUs, which count for the limit of the pool.
    pub vcpu: u64,
    /// US dollars per hour.
    pub price: f64,
}

/// What a NodePool offers.
#[derive(Clone, Debug)]
pub struct Pool {
    /// The pool.
    pub group: GroupId,
    /// Virtual CPUs by which it may still grow.
    pub vcpu_left: u64,
    /// The cheapest first.
    pub candidates: Vec<Candidate>,
}

/// A node that is to be launched, as one of several offerings.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeClaim {
    /// Its pool.
    pub group: GroupId,
    /// Its zone, if its pods ask for one.
    pub zone: Option<ZoneId>,
    /// The offerings that have room for its pods, the cheapest first.
    pub candidates: Vec<Candidate>,
    /// What its pods take.
    pub used: Amounts,
    /// How many pods of each demand it takes.
    pub pods: Vec<u32>,
}

impl NodeClaim {
    /// Takes as many of so many pods as one of its offerings has room for, and keeps the offerings that do.
    fn take(&mut self, index: usize, demand: &Demand, most: u32, admits: impl Fn(&Candidate) -> u32) -> u32 {
        let room_for = |candidate: &Candidate| {
            let mut free = candidate.room;
            free.iter_mut().zip(self.used).for_each(|(free, used)| *free -= used);
            let has_place = free.iter().all(|free| *free >= 0);
            match if has_place { fill(&mut free, &demand.needs, most) } else { 0 } {
                0 => 0,
                fitting => fitting.min(admits(candidate).saturating_sub(self.pods[index])),
            }
        };
        let rooms: Vec<u32> = self.candidates.iter().map(room_for).collect();
        let taken = rooms.iter().copied().max().unwrap_or(0);
        if taken > 0 {
            let mut rooms = rooms.into_iter();
            self.candidates.retain(|_| rooms.next() == Some(taken));
            self.used.iter_mut().zip(demand.needs).for_each(|(used, need)| *used += need * i64::from(taken));
            self.pods[index] += taken;
        }
        taken
    }

    /// What is left of it if its node must cost less than all that go for it. `of` tells what an offering is.
    ///
    /// Spot instances are preferred where there are some, and take the place of others of their kind only if that is wanted;
    /// that of a single one only where many types are cheaper, so that it does not end on the scarcest. A node that could be
    /// of a type that goes must be cheaper than that one too: otherwise that one might as well stay.
    pub fn cheaper_than<'a>(
        mut self,
        going: &[Priced<'_>],
        of: impl Fn(OfferingId) -> Priced<'a>,
        parameters: &KarpenterParameters,
    ) -> Option<Self> {
        let are_spot = going.iter().all(|node| node.spot);
        if self.candidates.iter().any(|candidate| of(candidate.offering).spot) {
            if are_spot && !parameters.spot_to_spot {
                return None;
            }
            self.candidates.retain(|candidate| of(candidate.offering).spot);
        }
        let price = going.iter().map(|node| node.price).sum();
        self.candidates.retain(|candidate| candidate.price < price);
        if going.len() == 1 && are_spot {
            let flexibility = parameters.spot_flexibility as usize;
            let are_many = self.candidates.len() >= flexibility;
            self.candidates.truncate(flexibility);
            return are_many.then_some(self);
        }
        if going.len() > 1 {
            let types: Vec<&str> = self.candidates.iter().map(|each| of(each.offering).instance_type).collect();
            let stays = going.iter().filter(|node| types.contains(&node.instance_type));
            let price = stays.map(|node| node.price).fold(price, f64::min);
            self.candidates.retain(|candidate| candidate.price < price);
        }
        (!self.candidates.is_empty()).then_some(self)
    }
}

/// What an offering is where prices are compared.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Priced<'a> {
    /// Its type.
    pub instance_type: &'a str,
    /// Whether it is a Spot instance.
    pub spot: bool,
    /// US dollars per hour.
    pub price: f64,
}

/// The nodes that would take all pods for which there is an offering. `admits` says how many pods of a demand one node of an
/// offering may hold, as far as all but room goes. Pools are asked in their order.
pub fn pack(demands: &[Demand], pools: &mut [Pool], admits: impl Fn(&Demand, &Candidate) -> u32) -> Vec<NodeClaim> {
    let mut unlimited = vec![[u64::MAX; 3]; pools.len()];
    pack_within(demands, pools, &mut unlimited, |_| [0; 3], admits)
}

/// The resources other than CPU that the `limits` of a NodePool bound: memory in MiB, GPUs and nodes.
pub(crate) type Limited = [u64; 3];

/// The same as [`pack`], with what is left of the other limits of each pool. `size_of` says what a node counts for them.
pub(crate) fn pack_within(
    demands: &[Demand],
    pools: &mut [Pool],
    headroom: &mut [Limited],
    size_of: impl Fn(OfferingId) -> Limited,
    admits: impl Fn(&Demand, &Candidate) -> u32,
) -> Vec<NodeClaim> {
    let mut order: Vec<usize> = (0..demands.len()).collect();
    order.sort_by_key(|&index| std::cmp::Reverse((demands[index].needs[0], demands[index].needs[1])));
    let mut claims: Vec<NodeClaim> = Vec::new();
    for index in order {
        let demand = &demands[index];
        let admitted = |candidate: &Candidate| admits(demand, candidate);
        let mut left = demand.pods;
        let near =
            |claim: &&mut NodeClaim| demand.zone.is_none() || claim.zone.is_none_or(|_| claim.zone == demand.zone);
        for claim in claims.iter_mut().filter(near) {
            let taken = claim.take(index, demand, left, admitted);
            left -= taken;
            claim.zone = claim.zone.or(demand.zone.filter(|_| taken > 0));
        }
        for (pool, headroom) in pools.iter_mut().zip(&mut *headroom) {
            while left > 0 {
                let candidates = pool.candidates.iter().filter(|candidate| {
                    let is_within =
                        || size_of(candidate.offering).iter().zip(&*headroom).all(|(size, left)| size <= left);
                    candidate.vcpu <= pool.vcpu_left && is_within()
                });
                let (group, zone, pods) = (pool.group, demand.zone, vec![0; demands.len()]);
                let mut claim =
                    NodeClaim { group, zone, candidates: candidates.copied().collect(), used: [0; 4], pods };
                let taken = claim.take(index, demand, left, admitted);
                if taken == 0 {
                    break;
                }
                left -= taken;
                // Upstream counts the largest that it may become, until EC2 has said which it is.
                let largest = claim.candidates.iter().map(|candidate| candidate.vcpu).max().unwrap_or(0);
                pool.vcpu_left -= largest;
                for (resource, left) in headroom.iter_mut().enumerate() {
                    *left -= claim.candidates.iter().map(|each| size_of(each.offering)[resource]).max().unwrap_or(0);
                }
                claims.push(claim);
            }
        }
    }
    claims
}

/// Why Karpenter wants nodes to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// No pods are on them.
    Empty,
    /// They cost more than they have to.
    Underutilized,
}

/// What Karpenter has found to disrupt.
#[derive(Clone, Debug, PartialEq)]
pub struct Disruption {
    /// The nodes that are to go.
    pub nodes: Vec<NodeId>,
    /// Why.
    pub reason: Reason,
    /// The cheaper node that is to take those of their pods that have no room elsewhere.
    pub replacement: Option<NodeClaim>,
}

/// Nodes that are to take the place of others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replacement {
    /// The nodes that come.
    pub new: Vec<NodeId>,
    /// The nodes that go once all of those take pods.
    pub old: Vec<NodeId>,
    /// Why they go, and the fact that brought it about.
    pub why: (&'static str, Cause),
}

/// What comes of the most that can go together, of so many that are tried in their order: at least two, found by halving.
pub fn most_together<T>(count: usize, mut first: impl FnMut(usize) -> Option<T>) -> Option<T> {
    let (mut least, mut most, mut found) = (2, count, None);
    while least <= most {
        let middle = (least + most) / 2;
        match first(middle) {
            Some(together) => (found, least) = (Some(together), middle + 1),
            None => most = middle - 1,
        }
    }
    found
}

/// Karpenter.
#[derive(Clone, Debug, Default)]
pub struct Karpenter {
    /// When the first and the last pods of the batch came.
    batch: Option<(SimTime, SimTime)>,
    /// Pods that no NodePool could take when it last looked.
    pub homeless: u32,
    /// Whether pods that are left are looked at again.
    pub looks_again: bool,
    /// By offering: the zones in which it was not to be had, and until when it is left alone there.
    unavailable: Vec<Vec<(ZoneId, SimTime)>>,
    /// Nodes that have been launched and have not registered, with the times of their launch.
    pub launched: Vec<(SimTime, NodeId)>,
    /// What it has found to disrupt, until that is done or found wrong.
    pub disruption: Option<Disruption>,
    /// Nodes whose pods are evicted, since Karpenter ends them, and since when.
    pub leaving: Vec<(NodeId, SimTime)>,
    /// Nodes that wait for those that take their place.
    pub replacements: Vec<Replacement>,
    /// The last look that found nothing that costs too much: what the cluster was like, and when.
    pub settled: Option<(Settled, SimTime)>,
    /// The pods of nodes, as far as their NodePool waits before it consolidates.
    pub quiet: Quiet,
    /// Nodes that are left alone, since their pods have changed lately or others are to come to them.
    pub restless: Vec<NodeId>,
    /// What the policy `Balanced` has refused.
    pub refused: Refused,
    /// What each offering costs in an hour, US dollars.
    pub prices: Vec<f64>,
    /// How many pods each capacity buffer has room for.
    pub buffers: Vec<u32>,
    /// Nodes on which it counts for that.
    pub spare_on: Vec<NodeId>,
    /// The zone away from which the cluster is shifted, as far as it has heard.
    pub shifted: Option<ZoneId>,
    /// Nodes that are no longer what their NodePool asks for, in the order in which that was found.
    pub drifted: Vec<NodeId>,
    /// The minor version of Kubernetes whose AMI it has found last, and the fact that brought it about.
    pub newest_ami: (u32, Cause),
    /// Nodes that it has launched, and when they are too old.
    lives: Vec<(NodeId, SimTime)>,
    provisionings: u64,
    /// Whether it has found the cluster's endpoint and its AMIs.
    pub(crate) has_started: bool,
    /// Nodes that are not Ready, and since when it has seen so.
    ill: Vec<(NodeId, SimTime)>,
    /// Instances that have stopped: which life of their node that was, and when EC2's status checks fail.
    impaired: Vec<(NodeId, u32, SimTime)>,
    /// Nodes that it ends by force, and when their instances are gone.
    forced: Vec<(NodeId, SimTime)>,
}

impl Karpenter {
    /// A pod without room comes. Whether a batch begins with it.
    pub fn hears(&mut self, now: SimTime) -> bool {
        let begins = self.batch.is_none();
        let (first, _) = self.batch.unwrap_or((now, now));
        self.batch = Some((first, now));
        begins
    }

    /// When the batch ends, as far as is known; `None` if there is none.
    pub fn batch_ends(&self, parameters: &KarpenterParameters) -> Option<SimTime> {
        let (first, last) = self.batch?;
        Some((last + parameters.batch_idle).min(first + parameters.batch_max))
    }

    /// The batch is over: the number of this provisioning.
    pub fn provisions(&mut self) -> u64 {
        self.batch = None;
        self.provisionings += 1;
        self.provisionings
    }

    /// A look at the nodes finds these not Ready, and no others: which of them have been so for so long.
    pub fn ill_for(&mut self, now: SimTime, time: SimDuration, ill: &[NodeId]) -> Vec<NodeId> {
        self.ill.retain(|(node, _)| ill.contains(node));
        let new = ill.iter().filter(|node| self.ill.iter().all(|(known, _)| known != *node));
        let new: Vec<_> = new.map(|node| (*node, now)).collect();
        self.ill.extend(new);
        self.ill.iter().filter(|(_, since)| now >= *since + time).map(|(node, _)| *node).collect()
    }

    /// Whether a look finds the cluster as one did that found nothing, and not long ago: what it cannot see may have changed.
    pub fn is_settled(&self, now: SimTime, state: &Settled, valid: SimDuration) -> bool {
        self.settled.as_ref().is_some_and(|(settled, at)| settled == state && now < *at + valid)
    }

    /// An instance has stopped in this life of its node; EC2's status checks fail from then on.
    pub fn will_fail_checks(&mut self, node: NodeId, life: u32, from: SimTime) {
        self.impaired.push((node, life, from));
    }

    /// The nodes whose status checks have failed for so long, none twice. `is_dead` says whether an instance has not started
    /// again.
    pub fn failed_for(
        &mut self,
        now: SimTime,
        threshold: SimDuration,
        is_dead: impl Fn(NodeId, u32) -> bool,
    ) -> Vec<NodeId> {
        self.impaired.retain(|(node, life, _)| is_dead(*node, *life));
        let has_failed = |(_, _, since): &(NodeId, u32, SimTime)| now >= *since + threshold;
        let found = self.impaired.iter().filter(|each| has_failed(each)).map(|(node, _, _)| *node).collect();
        self.impaired.retain(|each| !has_failed(each));
        found
    }

    /// A node is ended by force: its instance is gone by then.
    pub fn forces(&mut self, node: NodeId, ends: SimTime) {
        self.forced.push((node, ends));
    }

    /// When the instance of a node that is ended by force is gone.
    pub fn forced_end(&self, node: NodeId) -> Option<SimTime> {
        self.forced.iter().find(|(forced, _)| *forced == node).map(|(_, ends)| *ends)
    }

    /// An offering is not to be had in a zone.
    pub fn is_refused(&mut self, offering: OfferingId, zone: ZoneId, until: SimTime) {
        if self.unavailable.len() <= offering.index() {
            self.unavailable.resize(offering.index() + 1, Vec::new());
        }
        self.unavailable[offering.index()].push((zone, until));
    }

    /// Whether an offering is asked for in a zone.
    pub fn may_ask(&self, now: SimTime, offering: OfferingId, zone: ZoneId) -> bool {
        let mut refusals = self.unavailable.get(offering.index()).into_iter().flatten();
        !refusals.any(|&(at, until)| at == zone && now < until)
    }

    /// A node begins its life, and will be too old at some time.
    pub fn expires(&mut self, node: NodeId, at: SimTime) {
        self.lives.push((node, at));
    }

    /// Nodes that are too old, and do not leave yet.
    pub fn expired(&self, now: SimTime) -> Vec<NodeId> {
        let old = self.lives.iter().filter(|(node, at)| now >= *at && !self.is_leaving(*node));
        old.map(|(node, _)| *node).collect()
    }

    /// How long a node may still live.
    pub fn rest_of(&self, now: SimTime, node: NodeId) -> SimDuration {
        let end = self.lives.iter().find(|(known, _)| *known == node).map(|(_, at)| *at);
        end.map_or(SimDuration::ZERO, |end| end.saturating_since(now))
    }

    /// Whether the pods of a node are evicted, since Karpenter ends it.
    pub fn is_leaving(&self, node: NodeId) -> bool {
        self.leaving.iter().any(|(leaving, _)| *leaving == node)
    }

    /// A node is gone.
    pub fn loses(&mut self, node: NodeId) {
        self.leaving.retain(|(leaving, _)| *leaving != node);
        self.lives.retain(|(known, _)| *known != node);
        self.drifted.retain(|drifted| *drifted != node);
        self.forced.retain(|(forced, _)| *forced != node);
    }

    /// The nodes that leave, or will as soon as others have come.
    pub fn going(&self) -> Vec<NodeId> {
        let leaving = self.leaving.iter().map(|(node, _)| *node);
        leaving.chain(self.replacements.iter().flat_map(|replacement| replacement.old.iter().copied())).collect()
    }

    /// Whether a node is to go for others that are on their way.
    pub fn gives_way(&self, node: NodeId) -> bool {
        self.replacements.iter().any(|replacement| replacement.old.contains(&node))
    }

    /// Whether a node is to go for others, or to come for them.
    pub fn replaces(&self, node: NodeId) -> bool {
        self.gives_way(node) || self.replacements.iter().any(|replacement| replacement.new.contains(&node))
    }

    /// Refusals that are over are forgotten.
    pub fn forgets(&mut self, now: SimTime) {
        self.unavailable.iter_mut().for_each(|refusals| refusals.retain(|(_, until)| now < *until));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::WorkloadId;
    use crate::parameters::Parameters;

    fn demand(workload: u32, pods: u32, milli_cpu: i64) -> Demand {
        Demand { workload: WorkloadId(workload), zone: None, pods, needs: [milli_cpu, 128, 0, 1] }
    }

    /// Types of 2, 8 and 32 cores, whose price goes with their size.
    fn pool(vcpu_left: u64) -> Pool {
        let candidate = |(index, vcpu): (u32, u64)| Candidate {
            offering: OfferingId(index),
            room: [vcpu as i64 * 1000 - 100, vcpu as i64 * 4000, 0, 100],
            vcpu,
            price: vcpu as f64 * 0.05,
        };
        Pool { group: GroupId(0), vcpu_left, candidates: (0..).zip([2, 8, 32]).map(candidate).collect() }
    }

    fn offerings(claim: &NodeClaim) -> Vec<u32> {
        claim.candidates.iter().map(|candidate| candidate.offering.0).collect()
    }

    #[test]
    fn pods_are_packed_onto_the_fewest_nodes_and_each_keeps_the_types_that_fit() {
        let demands = [demand(0, 3, 500), demand(1, 1, 4000)];
        let claims = pack(&demands, &mut [pool(1000)], |_, _| u32::MAX);
        assert_eq!(claims.len(), 1);
        assert_eq!((claims[0].pods.as_slice(), offerings(&claims[0])), (&[3, 1][..], vec![1, 2]));
        let claims = pack(&[demand(0, 40, 1000)], &mut [pool(1000)], |_, _| u32::MAX);
        assert_eq!(claims.iter().map(offerings).collect::<Vec<_>>(), [vec![2], vec![2]], "31 pods, and 9");
    }

    #[test]
    fn a_pool_grows_to_its_limit_and_the_next_one_takes_the_rest() {
        let claims = pack(&[demand(0, 40, 1000)], &mut [pool(33)], |_, _| u32::MAX);
        assert_eq!(claims.len(), 1, "the second node would be the thirty-fourth core");
        let second = Pool { group: GroupId(1), ..pool(8) };
        let claims = pack(&[demand(0, 40, 1000)], &mut [pool(33), second], |_, _| u32::MAX);
        assert_eq!(claims.iter().map(|claim| (claim.group.0, claim.pods[0])).collect::<Vec<_>>(), [(0, 31), (1, 7)]);
    }

    #[test]
    fn pods_that_keep_apart_get_a_node_each() {
        let claims = pack(&[demand(0, 3, 500)], &mut [pool(1000)], |_, _| 1);
        assert_eq!(claims.iter().map(offerings).collect::<Vec<_>>(), vec![vec![0, 1, 2]; 3]);
        assert!(pack(&[demand(0, 3, 500)], &mut [pool(1000)], |_, _| 0).is_empty(), "the pool does not admit them");
    }

    /// What is left of a claim for one of many types, the cheapest first, when nodes of these types go for it.
    fn left_of(going: &[usize], spot: bool, parameters: &KarpenterParameters) -> Option<usize> {
        let names: Vec<String> = (0..40).map(|size| format!("size-{size}")).collect();
        let priced = |index: usize| Priced { instance_type: &names[index], spot, price: index as f64 };
        let candidate =
            |index: u32| Candidate { offering: OfferingId(index), room: [0; 4], vcpu: 1, price: f64::from(index) };
        let candidates = (2..40).map(candidate).collect();
        let claim = NodeClaim { group: GroupId(0), zone: None, candidates, used: [0; 4], pods: Vec::new() };
        let going: Vec<Priced> = going.iter().map(|index| priced(*index)).collect();
        let left = claim.cheaper_than(&going, |offering| priced(offering.index()), parameters)?;
        Some(left.candidates.len())
    }

    #[test]
    fn a_node_that_comes_is_cheaper_than_all_that_go_and_than_any_of_them_that_could_stay() {
        let parameters = Parameters::default().karpenter;
        assert_eq!(left_of(&[10], false, &parameters), Some(8), "prices 2 to 9");
        assert_eq!(left_of(&[2], false, &parameters), None);
        assert_eq!(left_of(&[10, 10, 5], false, &parameters), Some(3), "5 could stay: 2 to 4");
        assert_eq!(left_of(&[10, 10, 2], false, &parameters), None, "deleting the other two is as good");
        assert_eq!(left_of(&[1, 1, 1], false, &parameters), Some(1), "none of the three could take all pods");
    }

    #[test]
    fn spot_instances_give_way_to_others_where_that_is_wanted_and_a_single_one_to_many_types_only() {
        let mut parameters = Parameters::default().karpenter;
        assert_eq!([left_of(&[30], true, &parameters), left_of(&[30, 20], true, &parameters)], [None, None]);
        parameters.spot_to_spot = true;
        assert_eq!([left_of(&[30], true, &parameters), left_of(&[16], true, &parameters)], [Some(15), None]);
        assert_eq!(left_of(&[10, 9], true, &parameters), Some(7), "several need no choice");
    }

    #[test]
    fn the_most_that_can_go_together_are_found_by_halving() {
        let mut asked = Vec::new();
        let mut up_to = |limit: usize, count: usize| {
            asked.clear();
            most_together(count, |first| {
                asked.push(first);
                (first <= limit).then_some(first)
            })
        };
        assert_eq!([up_to(7, 100), up_to(1, 100), up_to(100, 100), up_to(9, 1)], [Some(7), None, Some(100), None]);
        assert_eq!((up_to(7, 10), asked), (Some(7), vec![6, 8, 7]));
    }

    #[test]
    fn a_batch_ends_after_a_second_without_pods_and_after_ten_at_most() {
        let parameters = Parameters::default().karpenter;
        let at = |millis| SimTime::ZERO + SimDuration::from_millis(millis);
        let mut karpenter = Karpenter::default();
        assert!(karpenter.hears(at(0)) && !karpenter.hears(at(700)));
        assert_eq!(karpenter.batch_ends(&parameters), Some(at(1700)));
        assert!((1..20).all(|turn| !karpenter.hears(at(700 * turn))));
        assert_eq!(karpenter.batch_ends(&parameters), Some(at(10_000)));
        karpenter.provisions();
        assert!(karpenter.hears(at(20_000)));
    }

    #[test]
    fn a_node_is_too_old_once_until_it_leaves() {
        let at = |minutes| SimTime::ZERO + SimDuration::from_mins(minutes);
        let mut karpenter = Karpenter::default();
        karpenter.expires(NodeId(3), at(10));
        karpenter.expires(NodeId(4), at(60));
        assert_eq!((karpenter.expired(at(9)), karpenter.expired(at(10))), (vec![], vec![NodeId(3)]));
        assert_eq!(karpenter.rest_of(at(50), NodeId(4)), SimDuration::from_mins(10));
        karpenter.leaving.push((NodeId(3), at(10)));
        assert!(karpenter.expired(at(11)).is_empty() && karpenter.is_leaving(NodeId(3)));
        karpenter.loses(NodeId(3));
        assert!(!karpenter.is_leaving(NodeId(3)) && karpenter.expired(at(11)).is_empty());
    }

    #[test]
    fn an_instance_that_fails_its_checks_for_two_minutes_is_found_once_unless_it_starts_again() {
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        let mut karpenter = Karpenter::default();
        (3..5).for_each(|node| karpenter.will_fail_checks(NodeId(node), 1, at(60)));
        let threshold = SimDuration::from_secs(120);
        let mut found = |now| karpenter.failed_for(at(now), threshold, |node, life| (node, life) == (NodeId(3), 1));
        assert_eq!([found(179), found(180), found(240)], [vec![], vec![NodeId(3)], vec![]]);
    }

    #[test]
    fn what_is_not_to_be_had_is_left_alone_in_its_zone_for_a_while() {
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        let mut karpenter = Karpenter::default();
        karpenter.is_refused(OfferingId(1), ZoneId(0), at(180));
        assert!(!karpenter.may_ask(at(179), OfferingId(1), ZoneId(0)));
        assert!(
            karpenter.may_ask(at(179), OfferingId(1), ZoneId(1))
                && karpenter.may_ask(at(180), OfferingId(1), ZoneId(0))
        );
    }
}
