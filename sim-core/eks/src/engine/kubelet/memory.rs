//! The memory of nodes whose pods may use more than they request: when it runs out, and who has to go.
//!
//! Together the pods of a node have what is allocatable there, and beyond that as much as its kubelet wants to see free. Once
//! they use more than is allocatable, the kubelet evicts one after another: first those that use more than they request, of
//! these the one of the lowest priority, then the one that is furthest above its request; critical pods stay (`kubernetes/kubernetes
//! pkg/kubelet/eviction`, and the documentation's page on node-pressure eviction). Once they use all there is, the kernel kills
//! the container that is furthest above its request: so the scores make it that the kubelet gives them (`pkg/kubelet/qos`).
//!
//! Left out: memory of the node's own programs, swap, page cache that the kernel takes back first, soft thresholds.

use crate::cause::Cause;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::plan::SYSTEM_CLUSTER_CRITICAL;
use sim_kernel::{SimDuration, SimTime};
use std::cmp::Reverse;
use std::collections::BTreeMap;

const NANOS: u128 = 1_000_000_000;

/// What a container uses: so many bytes at a moment, and so many more each second, up to a most.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    since: SimTime,
    bytes: u64,
    per_second: u64,
    most: u64,
}

impl Usage {
    /// So many bytes, always.
    pub fn steady(bytes: u64) -> Self {
        Usage { since: SimTime::ZERO, bytes, per_second: 0, most: bytes }
    }

    /// From now on it grows by so many bytes each second, up to `most`.
    pub fn grows(self, now: SimTime, per_second: u64, most: u64) -> Self {
        Usage { since: now, bytes: self.at(now), per_second, most }
    }

    /// The same with so many bytes on top.
    pub fn plus(self, bytes: u64) -> Self {
        Usage { bytes: self.bytes.saturating_add(bytes), most: self.most.saturating_add(bytes), ..self }
    }

    /// Bytes at a moment.
    pub fn at(&self, now: SimTime) -> u64 {
        let grown = u128::from(self.per_second) * u128::from(now.saturating_since(self.since).as_nanos()) / NANOS;
        let grown = u64::try_from(grown).unwrap_or(u64::MAX);
        self.bytes.saturating_add(grown).min(self.most.max(self.bytes))
    }

    fn pace(&self, now: SimTime) -> u64 {
        if self.at(now) < self.most { self.per_second } else { 0 }
    }
}

/// A pod whose containers run on a node.
#[derive(Clone, Copy, Debug)]
pub struct Tenant {
    /// Which.
    pub pod: PodId,
    /// What it uses.
    pub uses: Usage,
    /// Bytes that it requests.
    pub requests: u64,
    /// Bytes that it may use at most, if there is a limit.
    pub limit: Option<u64>,
    /// Its priority.
    pub priority: i32,
    /// Whether it is on its way out.
    pub is_leaving: bool,
}

impl Tenant {
    /// Whether its kubelet never evicts it.
    pub fn is_critical(&self) -> bool {
        self.priority >= SYSTEM_CLUSTER_CRITICAL
    }

    fn above_request(&self, now: SimTime) -> i128 {
        i128::from(self.uses.at(now)) - i128::from(self.requests)
    }

    fn is_beyond_limit(&self, now: SimTime) -> bool {
        self.limit.is_some_and(|limit| self.uses.at(now) > limit)
    }
}

/// Bytes that pods use together.
pub fn used(tenants: &[Tenant], now: SimTime) -> u64 {
    tenants.iter().fold(0, |sum: u64, tenant| sum.saturating_add(tenant.uses.at(now)))
}

/// When they will use so many bytes if all grow on as they do now: no later than in truth, as some may cease to grow.
pub fn reach(tenants: &[Tenant], now: SimTime, bytes: u64) -> Option<SimTime> {
    let pace: u128 = tenants.iter().map(|tenant| u128::from(tenant.uses.pace(now))).sum();
    let rounded_off = tenants.len() as u128; // a byte of each at most
    let missing = u128::from(bytes.saturating_sub(used(tenants, now))) + rounded_off;
    let nanos = u64::try_from((missing * NANOS).checked_div(pace)? + 1).ok()?;
    (nanos < u64::MAX / 2).then(|| now + SimDuration::from_nanos(nanos))
}

/// When the first of them will go beyond its limit, no later than in truth.
pub fn reach_limit(tenants: &[Tenant], now: SimTime) -> Option<SimTime> {
    let stay = tenants.iter().filter(|tenant| !tenant.is_leaving);
    stay.filter_map(|tenant| reach(std::slice::from_ref(tenant), now, tenant.limit?.saturating_add(1))).min()
}

/// The pod that the kubelet evicts next.
pub fn to_evict(tenants: &[Tenant], now: SimTime) -> Option<PodId> {
    let candidates = tenants.iter().filter(|tenant| !tenant.is_critical() && !tenant.is_leaving);
    let rank = |tenant: &&Tenant| {
        let above = tenant.above_request(now);
        (above > 0, Reverse(tenant.priority), above, Reverse(tenant.pod))
    };
    candidates.max_by_key(rank).map(|tenant| tenant.pod)
}

/// The pod whose container the kernel kills next: one beyond its own limit, or the worst one if the node has no memory left.
pub fn to_kill(tenants: &[Tenant], now: SimTime, is_full: bool) -> Option<PodId> {
    let stay = || tenants.iter().filter(|tenant| !tenant.is_leaving);
    let beyond = stay().find(|tenant| tenant.is_beyond_limit(now));
    let worst = || stay().max_by_key(|tenant| (tenant.above_request(now), Reverse(tenant.pod)));
    let found = beyond.or_else(|| worst().filter(|worst| is_full && worst.above_request(now) > 0));
    found.map(|tenant| tenant.pod)
}

/// How the containers of a workload grow.
#[derive(Clone, Copy, Debug)]
pub struct Leak {
    /// Bytes in a second.
    pub per_second: u64,
    /// Bytes beyond which they do not grow.
    pub most: u64,
    /// The last template that has the leak.
    pub revision: u32,
    /// The fact that tells of it.
    pub story: Cause,
}

/// A node as its kubelet sees its memory, or its disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct Watch {
    /// Which alarm is the valid one.
    turn: u32,
    /// The life of its instance.
    life: u32,
    /// The kubelet's next look that can find something.
    pub look: Option<SimTime>,
    /// When it will look again after an eviction.
    pub cleaned_up: Option<SimTime>,
    /// When it last found too little memory free, while it says so.
    pub last_short: Option<SimTime>,
    /// Whether the API says so.
    is_told: bool,
    /// The last fact of its story.
    pub story: Cause,
}

/// What a container had to wait before its last start.
#[derive(Clone, Copy, Debug)]
struct Restart {
    at: SimTime,
    next_pause: SimDuration,
}

/// The memory of the nodes of a run. Nothing is kept of pods that use what they request.
#[derive(Clone, Debug, Default)]
pub struct Memory {
    /// Whether any workload may use other than it requests.
    pub is_watched: bool,
    /// Containers that the kernel has killed.
    pub killed: u64,
    /// Pods that kubelets have evicted.
    pub evicted: u64,
    leaks: BTreeMap<WorkloadId, Leak>,
    uses: BTreeMap<PodId, (u32, Usage)>,
    restarts: BTreeMap<PodId, Restart>,
    nodes: BTreeMap<NodeId, Watch>,
}

impl Memory {
    /// The containers of a workload grow from now on.
    pub fn leaks(&mut self, workload: WorkloadId, leak: Leak) {
        self.is_watched = true;
        self.leaks.insert(workload, leak);
    }

    /// How the containers of a workload grow, if they do.
    pub fn leak_of(&self, workload: WorkloadId) -> Option<&Leak> {
        self.leaks.get(&workload)
    }

    /// What the container of a pod uses, if that is not what it requests.
    pub fn usage_of(&self, pod: PodId) -> Option<Usage> {
        self.uses.get(&pod).map(|(_, usage)| *usage)
    }

    /// The container of a pod uses so much from now on.
    pub fn uses(&mut self, pod: PodId, life: u32, usage: Usage) {
        self.uses.insert(pod, (life, usage));
    }

    /// A container has ended, and another one begins.
    pub fn forgets_usage(&mut self, pod: PodId) {
        self.uses.remove(&pod);
    }

    /// Whether it is known what the container of a pod uses in this life.
    pub fn knows(&self, pod: PodId, life: u32) -> bool {
        self.uses.get(&pod).is_some_and(|(known, _)| *known == life)
    }

    /// A pod is gone.
    pub fn forgets(&mut self, pod: PodId) {
        self.uses.remove(&pod);
        self.restarts.remove(&pod);
    }

    /// The container of a pod was killed: how long the kubelet waits before it starts it again. The first start comes at
    /// once, and so does one after twice the longest pause without a crash.
    pub fn pause(&mut self, now: SimTime, pod: PodId, base: SimDuration, max: SimDuration) -> SimDuration {
        let last = self.restarts.get(&pod).filter(|last| now.saturating_since(last.at) <= max * 2);
        let pause = last.map_or(SimDuration::ZERO, |last| last.next_pause);
        let next_pause = (pause * 2).max(base).min(max);
        self.restarts.insert(pod, Restart { at: now + pause, next_pause });
        pause
    }

    /// A node in this life of its instance: a kubelet that starts anew knows nothing of before.
    pub fn node(&mut self, node: NodeId, life: u32) -> &mut Watch {
        let watch = self.nodes.entry(node).or_default();
        if watch.life != life {
            *watch = Watch { life, turn: watch.turn, is_told: watch.is_told, ..Watch::default() };
        }
        watch
    }
}

impl Watch {
    /// The next alarm is set; those before are stale. Which one it is.
    pub fn awaits(&mut self, look: Option<SimTime>) -> u32 {
        self.look = look;
        self.turn += 1;
        self.turn
    }

    /// Whether an alarm is the valid one.
    pub fn rings(&self, turn: u32) -> bool {
        self.turn == turn
    }

    /// The status of the node is in the API: whether it is short of memory, if that is new.
    pub fn tells(&mut self) -> Option<bool> {
        let is_short = self.last_short.is_some();
        (std::mem::replace(&mut self.is_told, is_short) != is_short).then_some(is_short)
    }

    /// The kubelet looks, and finds too little memory free, or enough. Whether the node is now short of memory, if that is new:
    /// it remains so for a while after the last such look.
    pub fn looks(&mut self, now: SimTime, is_short: bool, transition: SimDuration) -> Option<bool> {
        self.cleaned_up = None;
        let was = self.last_short;
        if is_short {
            self.last_short = Some(now);
        } else if was.is_some_and(|last| now >= last + transition) {
            self.last_short = None;
        }
        (was.is_some() != self.last_short.is_some()).then_some(is_short)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: SimTime = SimTime::ZERO;

    fn at(seconds: u64) -> SimTime {
        NOW + SimDuration::from_secs(seconds)
    }

    fn tenant(pod: u32, uses: u64, requests: u64, priority: i32) -> Tenant {
        Tenant { pod: PodId(pod), uses: Usage::steady(uses), requests, limit: None, priority, is_leaving: false }
    }

    /// The order in which pods are evicted.
    fn evicted(mut tenants: Vec<Tenant>) -> Vec<u32> {
        let next = |tenants: &mut Vec<Tenant>| {
            let pod = to_evict(tenants, NOW)?;
            tenants.retain(|tenant| tenant.pod != pod);
            Some(pod.0)
        };
        std::iter::from_fn(|| next(&mut tenants)).collect()
    }

    /// Kubernetes documentation, node-pressure eviction, "Pod selection for kubelet eviction": whether usage exceeds
    /// requests, then the priority, then usage relative to requests.
    #[test]
    fn pods_go_by_request_then_priority_then_excess() {
        let tenants = vec![
            tenant(0, 900, 1_000, -5),
            tenant(1, 150, 100, 7),
            tenant(2, 400, 300, 0),
            tenant(3, 350, 100, 0),
            tenant(4, 50, 500, 0),
        ];
        assert_eq!(evicted(tenants), [3, 2, 1, 0, 4]);
    }

    #[test]
    fn critical_pods_and_those_that_leave_are_not_evicted() {
        let critical = tenant(0, 900, 100, SYSTEM_CLUSTER_CRITICAL);
        let mut tenants = vec![critical, tenant(1, 800, 100, 0), tenant(2, 10, 100, 0)];
        tenants[1].is_leaving = true;
        assert_eq!(evicted(tenants), [2], "one that keeps to its request goes for a critical one that does not");
    }

    #[test]
    fn the_kernel_kills_whoever_is_beyond_its_limit_then_the_one_furthest_above_its_request() {
        let mut tenants = vec![tenant(0, 900, 850, 0), tenant(1, 300, 100, 9), tenant(2, 120, 100, 0)];
        assert_eq!(to_kill(&tenants, NOW, false), None);
        assert_eq!(to_kill(&tenants, NOW, true), Some(PodId(1)), "whatever its priority");
        tenants[2].limit = Some(119);
        assert_eq!(to_kill(&tenants, NOW, false), Some(PodId(2)));
    }

    #[test]
    fn growth_is_foreseen_to_the_byte_and_ends_at_its_most() {
        let mut tenants = vec![tenant(0, 100, 100, 0), tenant(1, 50, 100, 0)];
        assert_eq!(reach(&tenants, NOW, 151), None);
        tenants[0].uses = tenants[0].uses.grows(NOW, 3, 1_000);
        tenants[1].uses = tenants[1].uses.grows(NOW, 7, 60);
        let when = reach(&tenants, NOW, 160).expect("they grow");
        assert!(used(&tenants, when) >= 160 && when < at(2), "{when:?}");
        let early = reach(&tenants, NOW, 460).expect("they grow");
        assert!(used(&tenants, early) < 460, "the second has ceased to grow");
        let later = reach(&tenants, early, 460).expect("the first grows on");
        assert!(used(&tenants, later) >= 460 && used(&tenants, at(1_000_000)) == 1_060);
    }

    /// 10 s, doubled up to 5 min; forgotten after 10 min.
    #[test]
    fn pauses_before_restarts_double_from_the_second_on() {
        let (base, max) = (SimDuration::from_secs(10), SimDuration::from_secs(300));
        let mut memory = Memory::default();
        let mut now = NOW;
        let pauses: Vec<u64> = (0..8)
            .map(|_| {
                let pause = memory.pause(now, PodId(3), base, max);
                now = now + pause + SimDuration::from_secs(5);
                pause.as_nanos() / 1_000_000_000
            })
            .collect();
        assert_eq!(pauses, [0, 10, 20, 40, 80, 160, 300, 300]);
        assert_eq!(memory.pause(now + SimDuration::from_secs(601), PodId(3), base, max), SimDuration::ZERO);
    }

    #[test]
    fn a_node_is_short_of_memory_until_a_while_after_the_last_look_that_found_it_so() {
        let mut memory = Memory::default();
        let (node, transition) = (NodeId(1), SimDuration::from_secs(300));
        let looks = [(10, false), (20, true), (30, true), (320, false), (330, false), (340, false), (350, true)];
        let found = looks.map(|(seconds, is_short)| memory.node(node, 0).looks(at(seconds), is_short, transition));
        assert_eq!(found, [None, Some(true), None, None, Some(false), None, Some(true)]);
        assert_eq!([(); 2].map(|()| memory.node(node, 0).tells()), [Some(true), None]);
        assert_eq!(memory.node(node, 1).tells(), Some(false), "a kubelet that starts anew has found nothing yet");
    }
}
