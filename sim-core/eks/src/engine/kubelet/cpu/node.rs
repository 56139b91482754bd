//! The CPU of one node, divided as the kubelet's cgroups divide it:
//!
//! ```text
//! node -> container runtime | stress | kubepods -> Guaranteed pod | Burstable -> pod | BestEffort -> pod
//! pod  -> main container -> requests | application | stress
//!      -> other containers
//! ```
//!
//! A sync runs once a second. In each sync, [`NodeCpu::record_usage`] records the CPU usage. [`NodeCpu::allocate`] then
//! uses that usage to allocate the CPU for the next second.
//!
//! # Cgroup weights and throttling
//!
//! Each level of the kubelet's cgroup hierarchy uses weighted max-min fairness. A cgroup gets the lower of its demand
//! and its weighted share, and its siblings get what it does not use.
//!
//! The siblings at each level:
//!
//! - Node: all pods, the container runtime, `node.stress`. Weights: stress leaves the pods their requests, which is the
//!   worst case.
//! - All pods: each Guaranteed pod, the Burstable pods, the BestEffort pods. Weights: `cpu.weight` of cgroup v2,
//!   derived from requests. Idle pods count toward their QoS class.
//! - QoS class: its pods. Weights: the same: 100m gives 4, 250m gives 10, one CPU gives 39.
//! - Pod: the main container, the others. Weights: their requests; each has its own limit.
//!
//! A request runs on the node's next free core, or within its pod's share if that is sooner, so a node with a free core
//! adds no latency. A CPU limit is a quota per 100 ms period, and throttles a pod even on an idle node. If stress or
//! `load` alone wants more than the limit, it uses up the quota early in each period, and the whole container waits for
//! the next: with a limit of 200m and one core of stress, it runs for 20 ms of every 100. A request then starts, ends
//! and continues after a call only in that time.
//!
//! Shares are recalculated every `server.sync_period`, and whenever pods or faults change. A burst can exceed the
//! node's capacity by the work in flight, or by part of one period on a saturated node. Later periods make up for the
//! excess. On a node that is at most 30 % busy, requests that use under 1 ms of CPU do not queue for a core until their
//! pod has used half its share of a 100 ms period.

use super::calm_nodes::MAX_CALM_UTILIZATION;
use super::consumer::{CpuBreakdown, CpuConsumer, Probers, RequestHandlingAllocation};
use super::fair_share::{CgroupTree, cgroup_weight};
use super::instance_limits::CpuCredits;
use super::profile::{CpuProfile, QosClass};
use super::solo_allocation::SoloAllocations;
use super::usage::{NodeUsage, PEAK_WINDOW_SECONDS, SATURATION_THRESHOLD, UsageInterval};
use crate::engine::traffic::state::TrafficState;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::Reader;

/// The container runtime's CPU weight, expressed as a CPU request in millicores. A pod with this request gets a
/// `cpu.weight` of 100, the same as system.slice.
const CONTAINER_RUNTIME_WEIGHT_MILLI_CPU: f64 = 2560.0;
/// The assumed maximum growth factor of a pod's CPU usage for application requests from one second to the next. Used
/// only on a contended node.
const MAX_USAGE_GROWTH_FACTOR: f64 = 2.0;

/// The node CPU utilization up to which short application requests are assumed to get a core without waiting.
const LIGHT_LOAD_UTILIZATION: f64 = 0.3;

/// The lowest weight of a cgroup, expressed as a CPU request in millicores (`MinShares`).
const MIN_WEIGHT_MILLI_CPU: f64 = 2.0;

/// The CPU and network capacity of a node.
#[derive(Clone, Debug)]
pub struct NodeCapacity {
    /// The node's vCPUs, in millicores. Pods can use all of them. The reservations for the kubelet and the system
    /// reduce only what the scheduler can allocate.
    pub total_milli_cpu: f64,
    pub(super) allocatable_milli_cpu: f64,
    /// Whether the node is a Fargate micro-VM, whose size acts as the pod's CPU limit.
    pub is_fargate: bool,
    pub credits: Option<CpuCredits>,
    pub network_mbps: u64,
}

#[derive(Clone, Debug)]
pub struct NodeCpu {
    pub instance_capacity: NodeCapacity,
    /// The usable millicores: all of the instance's vCPUs, or fewer if the instance has run out of CPU credits.
    pub(in crate::engine::kubelet) usable_milli_cpu: f64,
    pub(in crate::engine::kubelet) consumers: Vec<CpuConsumer>,
    /// The sum of the CPU requests of all Burstable pods, including idle ones.
    pub(super) burstable_cpu_requests: u64,
    /// The millicores that stress processes outside the pods demand.
    pub(super) stress_milli_cpu: f64,
    /// The work that the container runtime still has to do for pod starts, in millicore-seconds.
    pub(super) pending_container_runtime_work: f64,
    non_pod_allocation: NonPodCpu,
    /// The millicore-seconds by which application requests exceeded the node's capacity in the last interval. This
    /// amount is subtracted from the capacity in the next allocation.
    work_over_capacity: f64,
    pub(in crate::engine::kubelet) accounted_until: SimTime,
    /// Whether the allocation must be recomputed.
    pub(in crate::engine::kubelet) needs_reallocation: bool,
    /// Whether the node's usage is constant. The periodic CPU accounting skips such a node, and
    /// [`NodeCpu::catch_up_skipped_syncs`] later records the skipped time.
    pub(in crate::engine::kubelet) is_dormant: bool,
    /// Whether most syncs may skip the node, although it serves requests.
    pub(in crate::engine::kubelet) is_calm: bool,
    /// The share of the usable CPU that was used in the last interval.
    utilization: f64,
    is_contended: bool,
    is_lightly_loaded: bool,
    /// The value of `request_handling_capacity` that was last sent to the traffic simulation.
    pub(super) applied_request_handling_capacity: Option<u64>,
    /// The millicores available to the application requests of all pods on the node together.
    pub(super) request_handling_capacity: Option<u64>,
    pub usage: NodeUsage,
}

/// The schedule of the syncs, which are the periodic updates that record CPU usage and reallocate CPU.
#[derive(Clone, Copy, Debug, Default)]
pub struct SyncSchedule {
    pub(in crate::engine::kubelet) last_sync_at: SimTime,
    pub(in crate::engine::kubelet) period: SimDuration,
    /// The end of the warm-up. Usage totals count only the time after it.
    pub(in crate::engine::kubelet) warm_up_end: SimTime,
}

impl SyncSchedule {
    /// Rounds `time` up to a whole number of periods.
    fn round_up_to_period(&self, time: SimDuration) -> SimDuration {
        self.period * time.as_nanos().div_ceil(self.period.as_nanos())
    }
}

/// The millicores of the work outside a node's pods.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct NonPodCpu {
    stress: f64,
    container_runtime: f64,
}

/// A node's cgroups, with the indices of their leaves.
struct Cgroups {
    tree: CgroupTree,
    stress_leaf: usize,
    container_runtime_leaf: usize,
    pod_leaves: Vec<PodLeaves>,
}

/// The leaf cgroup of each kind of work in a [`CpuBreakdown`].
#[derive(Clone, Copy)]
struct PodLeaves {
    request_handling: usize,
    application: usize,
    stress: usize,
    sidecars: usize,
}

impl Cgroups {
    fn pod_allocation(&self, shares: &[f64], index: usize) -> CpuBreakdown {
        let leaves = self.pod_leaves[index];
        CpuBreakdown {
            request_handling: shares[leaves.request_handling],
            application: shares[leaves.application],
            stress: shares[leaves.stress],
            sidecars: shares[leaves.sidecars],
        }
    }

    fn non_pod_allocation(&self, shares: &[f64]) -> NonPodCpu {
        NonPodCpu { stress: shares[self.stress_leaf], container_runtime: shares[self.container_runtime_leaf] }
    }
}

impl NodeCpu {
    pub(super) fn new(now: SimTime, instance: NodeCapacity) -> NodeCpu {
        NodeCpu {
            usable_milli_cpu: instance
                .total_milli_cpu
                .min(instance.credits.as_ref().map_or(f64::INFINITY, |credits| credits.max_milli_cpu(1.0))),
            instance_capacity: instance,
            consumers: Vec::new(),
            burstable_cpu_requests: 0,
            stress_milli_cpu: 0.0,
            pending_container_runtime_work: 0.0,
            non_pod_allocation: NonPodCpu::default(),
            work_over_capacity: 0.0,
            accounted_until: now,
            needs_reallocation: true,
            is_dormant: false,
            is_calm: false,
            utilization: 0.0,
            is_contended: false,
            is_lightly_loaded: true,
            applied_request_handling_capacity: None,
            request_handling_capacity: None,
            usage: NodeUsage::default(),
        }
    }

    /// Builds the cgroup hierarchy. `requests` returns the CPU demand of a pod's application requests. Follows
    /// `setCPUCgroupConfig` in upstream's `pkg/kubelet/cm/qos_container_manager_linux.go`.
    fn build_cgroups(&self, profiles: &[CpuProfile], requests: impl Fn(&CpuConsumer, &CpuProfile) -> f64) -> Cgroups {
        let profile_of = |consumer: &CpuConsumer| &profiles[consumer.workload.index()];
        let mut tree = CgroupTree::new();
        // It is unknown in which cgroup a real stress process runs. Assume the worst case, in which the pods get only
        // the CPU that they request.
        let requested = self
            .consumers
            .iter()
            .map(|consumer| profile_of(consumer).pod_cpu_request as f64)
            .sum::<f64>()
            .max(MIN_WEIGHT_MILLI_CPU);
        let stress_leaf = tree.add(
            CgroupTree::ROOT,
            (self.instance_capacity.allocatable_milli_cpu - requested).max(MIN_WEIGHT_MILLI_CPU),
            self.stress_milli_cpu,
        );
        let container_runtime_leaf = tree.add(
            CgroupTree::ROOT,
            CONTAINER_RUNTIME_WEIGHT_MILLI_CPU,
            self.pending_container_runtime_work.min(self.usable_milli_cpu),
        );
        let weight = if self.stress_milli_cpu > 0.0 {
            requested
        } else {
            self.instance_capacity.allocatable_milli_cpu.max(MIN_WEIGHT_MILLI_CPU)
        };
        let kubepods = tree.add(CgroupTree::ROOT, weight, 0.0);
        let burstable = tree.add(kubepods, cgroup_weight(self.burstable_cpu_requests), 0.0);
        let best_effort = tree.add(kubepods, cgroup_weight(0), 0.0);
        let mut pod_leaves = Vec::with_capacity(self.consumers.len());
        for consumer in &self.consumers {
            let profile = profile_of(consumer);
            let parent = match profile.qos {
                QosClass::Guaranteed => kubepods,
                QosClass::Burstable => burstable,
                QosClass::BestEffort => best_effort,
            };
            let pod = tree.add(parent, cgroup_weight(profile.pod_cpu_request), 0.0);
            let main = tree.add(pod, (profile.main_container_cpu_request as f64).max(MIN_WEIGHT_MILLI_CPU), 0.0);
            let demand = consumer.demand(profile, requests(consumer, profile));
            let threads = consumer.thread_counts(profile);
            let sidecar_weight = (profile.sidecar_cpu_requests as f64).max(MIN_WEIGHT_MILLI_CPU);
            pod_leaves.push(PodLeaves {
                request_handling: tree.add(main, threads.request_handling, demand.request_handling),
                application: tree.add(main, threads.application, demand.application),
                stress: tree.add(main, threads.stress, demand.stress),
                sidecars: tree.add(pod, sidecar_weight, demand.sidecars),
            });
        }
        Cgroups { tree, stress_leaf, container_runtime_leaf, pod_leaves }
    }

    /// Returns the maximum millicores that the container runtime could get now.
    pub(super) fn max_container_runtime_milli_cpu(&self, profiles: &[CpuProfile]) -> f64 {
        let mut cgroups = self.build_cgroups(profiles, expected_request_handling_demand);
        cgroups.tree.set_demand(cgroups.container_runtime_leaf, f64::INFINITY);
        cgroups.tree.allocations(self.usable_milli_cpu)[cgroups.container_runtime_leaf]
    }

    /// Recomputes the CPU allocation from `now` on, if it is outdated.
    pub(super) fn allocate(&mut self, now: SimTime, profiles: &[CpuProfile]) {
        if !std::mem::take(&mut self.needs_reallocation) {
            return;
        }
        let capacity = (self.usable_milli_cpu - self.work_over_capacity).max(self.usable_milli_cpu / 2.0);
        // Without contention and application requests, all work gets what it demands, whatever its cgroup's weight.
        if self.consumers.iter().all(|consumer| consumer.request_handling.is_none()) {
            let demand_of = |consumer: &CpuConsumer| consumer.demand(&profiles[consumer.workload.index()], 0.0);
            let stress = self.stress_milli_cpu;
            let container_runtime = self.pending_container_runtime_work.min(self.usable_milli_cpu);
            let pod_demands = self.consumers.iter().map(|consumer| demand_of(consumer).background_total());
            let total = pod_demands.sum::<f64>() + stress + container_runtime;
            if total < SATURATION_THRESHOLD * capacity {
                self.set_node_allocation(total, NonPodCpu { stress, container_runtime }, capacity);
                return self.set_pod_allocations(now, profiles, |_, consumer| demand_of(consumer));
            }
        }
        let mut cgroups = self.build_cgroups(profiles, expected_request_handling_demand);
        let shares = cgroups.tree.allocations(capacity);
        self.set_node_allocation(shares[CgroupTree::ROOT], cgroups.non_pod_allocation(&shares), capacity);
        self.set_pod_allocations(now, profiles, |index, _| cgroups.pod_allocation(&shares, index));
        self.allocate_to_request_handling(profiles, &mut cgroups, capacity);
    }

    fn set_node_allocation(&mut self, total: f64, non_pod: NonPodCpu, capacity: f64) {
        self.is_contended = total >= SATURATION_THRESHOLD * capacity;
        self.is_lightly_loaded = total <= LIGHT_LOAD_UTILIZATION * capacity;
        self.non_pod_allocation = non_pod;
    }

    /// Sets each pod's CPU allocation to the result of `allocation_of`, which takes the pod's index and state.
    fn set_pod_allocations(
        &mut self,
        now: SimTime,
        profiles: &[CpuProfile],
        allocation_of: impl Fn(usize, &CpuConsumer) -> CpuBreakdown,
    ) {
        for (index, consumer) in self.consumers.iter_mut().enumerate() {
            consumer.allocated = allocation_of(index, consumer);
            let demand = consumer.application_demand(&profiles[consumer.workload.index()]);
            if let Some(startup) = &mut consumer.startup {
                startup.set_speed(now, if demand > 0.0 { consumer.allocated.application / demand } else { 1.0 });
            }
        }
    }

    /// Allocates CPU to the application requests of each pod that serves traffic. Also sets
    /// `request_handling_capacity`, the CPU that the requests of all these pods share.
    fn allocate_to_request_handling(&mut self, profiles: &[CpuProfile], cgroups: &mut Cgroups, capacity: f64) {
        let servers: Vec<usize> =
            (0..self.consumers.len()).filter(|at| self.consumers[*at].request_handling.is_some()).collect();
        if servers.is_empty() {
            return;
        }
        let leaves: Vec<usize> = servers.iter().map(|server| cgroups.pod_leaves[*server].request_handling).collect();
        let solo = self.solo_allocations(cgroups, capacity, &servers, &leaves);
        for &leaf in &leaves {
            cgroups.tree.set_demand(leaf, f64::INFINITY);
        }
        let shares_if_all_busy = cgroups.tree.allocations(capacity);
        // The serving pods share the least that they get together if one of them is greedy. A pod that uses this
        // pool's idle cores then never gets more than its cgroup weight allows.
        self.request_handling_capacity =
            (!self.instance_capacity.is_fargate).then_some(solo.least_total.round() as u64);
        for ((server, leaf), solo_share) in servers.into_iter().zip(leaves).zip(solo.by_pod) {
            let consumer = &mut self.consumers[server];
            let profile = &profiles[consumer.workload.index()];
            let fair_share = shares_if_all_busy[leaf];
            let within_limit =
                profile.main_container_cpu_limit.map(|_| consumer.demand(profile, f64::INFINITY).request_handling);
            let quota = match self.instance_capacity.is_fargate {
                true => Some(within_limit.unwrap_or(f64::INFINITY).min(fair_share)),
                false => within_limit,
            };
            let unthrottled_percent = consumer.unthrottled_percent(profile, capacity);
            let Some(requests) = &mut consumer.request_handling else { continue };
            let share = match (self.is_contended, requests.has_backlog) {
                (true, true) => solo_share,
                (true, false) => (MAX_USAGE_GROWTH_FACTOR * requests.used_milli_cpu).min(solo_share).max(fair_share),
                (false, _) => fair_share,
            };
            requests.allocation = Some(RequestHandlingAllocation {
                remaining_limit_milli_cpu: quota.map(|quota| quota.round() as u64),
                unthrottled_percent,
                guaranteed_milli_cpu: share.round() as u64,
                // A pod with queued requests would take all idle cores regardless of its weight, and starve the others.
                can_use_idle_cores: !(self.is_contended && requests.has_backlog),
                immediate_milli_cpu: if self.is_lightly_loaded { (share / 2.0) as u64 } else { 0 },
            });
        }
    }

    /// Returns what the requests of each serving pod would get if they alone were greedy. `servers` has the pods'
    /// indices in `consumers`, and `leaves` has the cgroups of their requests.
    fn solo_allocations(
        &self,
        cgroups: &mut Cgroups,
        capacity: f64,
        servers: &[usize],
        leaves: &[usize],
    ) -> SoloAllocations {
        let has_background = self.non_pod_allocation != NonPodCpu::default()
            || self.consumers.iter().any(|consumer| consumer.allocated.background_total() > 0.0);
        if !self.is_contended && !has_background {
            return SoloAllocations { by_pod: vec![capacity; servers.len()], least_total: capacity };
        }
        let kinds = servers.iter().map(|&server| {
            let PodLeaves { application, stress, sidecars, .. } = cgroups.pod_leaves[server];
            let background_demands = [application, stress, sidecars].map(|leaf| cgroups.tree.demand(leaf).to_bits());
            (self.consumers[server].workload, background_demands)
        });
        let kinds = Vec::from_iter(kinds);
        SoloAllocations::of(&mut cgroups.tree, capacity, leaves, kinds.into_iter())
    }

    /// Records the node's usage from the last call up to `until`. `reader` has the usage of requests at `now`, which
    /// may be later.
    pub(in crate::engine::kubelet) fn read_usage(
        &mut self,
        until: SimTime,
        now: SimTime,
        reader: Option<Reader<'_>>,
        syncs: SyncSchedule,
        profiles: &[CpuProfile],
    ) {
        let seconds = (until - self.accounted_until).as_secs_f64();
        for consumer in &mut self.consumers {
            if let Some(requests) = &mut consumer.request_handling
                && let Some(mut reading) = reader.and_then(|reader| reader.pod_cpu(sim_traffic::PodId(consumer.pod.0)))
            {
                if until < now {
                    let before = requests.counters.used;
                    let share = seconds / (now - self.accounted_until).as_secs_f64();
                    reading.used = before + (reading.used.max(before) - before).scaled(share);
                }
                requests.record_counters(reading, seconds);
            }
        }
        self.record_usage(until, profiles, self.accounted_until >= syncs.warm_up_end);
    }

    /// Records the usage in the time for which the syncs have skipped the node, because it was dormant or calm. Must be
    /// called before any change to the node.
    pub(in crate::engine::kubelet) fn catch_up(
        &mut self,
        now: SimTime,
        traffic: Option<&mut TrafficState>,
        syncs: SyncSchedule,
        profiles: &[CpuProfile],
    ) {
        self.catch_up_skipped_syncs(syncs, profiles);
        if std::mem::take(&mut self.is_calm) && self.accounted_until < syncs.last_sync_at {
            let reader = traffic.map(|traffic| traffic.simulation.at(now));
            self.read_usage(syncs.last_sync_at, now, reader, syncs, profiles);
        }
    }

    /// Records the CPU usage since the last call, with the latest usage of requests. `is_measured` is false during the
    /// warm-up.
    fn record_usage(&mut self, now: SimTime, profiles: &[CpuProfile], is_measured: bool) {
        let seconds = now.saturating_since(std::mem::replace(&mut self.accounted_until, now)).as_secs_f64();
        if seconds == 0.0 {
            return;
        }
        let request_usage: f64 = self.consumers.iter().map(request_handling_usage).sum();
        let request_demand = request_usage + self.work_over_capacity / seconds;
        let remaining = (self.usable_milli_cpu - request_demand).max(0.0);
        let was_over_capacity = self.work_over_capacity > 0.0;
        self.work_over_capacity = (request_demand - self.usable_milli_cpu).max(0.0) * seconds;
        let (mut pods, mut non_pod) = self.background_allocations(profiles, request_usage);
        let background = total_background(pods.iter().copied(), non_pod);
        if background > remaining * (1.0 + 1e-9) {
            scale_background(&mut pods, &mut non_pod, remaining / background);
        }
        let used = request_demand.min(self.usable_milli_cpu) + background.min(remaining);
        self.utilization = used / self.usable_milli_cpu;
        let mut interval = UsageInterval::new(now, seconds, used, self.usable_milli_cpu, non_pod.stress);
        self.record_pod_usage(&mut interval, profiles, pods, is_measured);
        self.usage.add(&interval, self.instance_capacity.total_milli_cpu, is_measured);
        self.needs_reallocation |= self.is_lightly_loaded != (used <= LIGHT_LOAD_UTILIZATION * self.usable_milli_cpu);
        self.needs_reallocation |= was_over_capacity || self.pending_container_runtime_work > 0.0;
        let runtime_work = self.pending_container_runtime_work - non_pod.container_runtime * seconds;
        self.pending_container_runtime_work = if runtime_work > 1.0 { runtime_work } else { 0.0 };
        self.spend_credits(used, seconds);
    }

    /// Records each pod's usage in `interval`, and advances its backlogs and its startup. `background` has the CPU that
    /// each pod used for work other than requests.
    fn record_pod_usage(
        &mut self,
        interval: &mut UsageInterval,
        profiles: &[CpuProfile],
        background: Vec<CpuBreakdown>,
        is_measured: bool,
    ) {
        for (consumer, background) in self.consumers.iter_mut().zip(background) {
            let profile = &profiles[consumer.workload.index()];
            let used = CpuBreakdown { request_handling: request_handling_usage(consumer), ..background };
            if is_measured {
                self.usage.add_pod_usage(interval, consumer, profile, used);
            }
            self.needs_reallocation |= consumer.update_load_backlog(profile, used.application, interval.seconds);
            if let Some(startup) = &mut consumer.startup {
                self.needs_reallocation |= startup.demand() > 0.0;
                startup.advance(interval.end);
            }
            if let Some(requests) = &mut consumer.request_handling {
                let is_short_of_cpu = interval.is_saturated() || self.is_contended;
                requests.detect_backlog(is_short_of_cpu);
                self.needs_reallocation |= is_short_of_cpu || requests.has_backlog;
                // Background work, such as `load` or stress, shares the container's CPU limit with application
                // requests. The CPU left for background work therefore changes with the requests' usage.
                self.needs_reallocation |=
                    profile.main_container_cpu_limit.is_some() && consumer.allocated.background_total() > 0.0;
            }
        }
    }

    /// Charges a burstable instance for its usage, and limits its CPU to what the remaining credits allow.
    fn spend_credits(&mut self, used_milli_cpu: f64, seconds: f64) {
        let Some(credits) = &mut self.instance_capacity.credits else { return };
        credits.update_balance(used_milli_cpu, seconds);
        let usable = self.instance_capacity.total_milli_cpu.min(credits.max_milli_cpu(seconds.max(1.0)));
        self.needs_reallocation |= self.usable_milli_cpu != usable;
        self.usable_milli_cpu = usable;
    }

    /// Returns whether the allocation is up to date and would stay the same if the cgroup weights changed.
    pub(super) fn has_stable_allocation(&self) -> bool {
        let is_constant = |consumer: &CpuConsumer| consumer.request_handling.is_none() && consumer.startup.is_none();
        !self.needs_reallocation && !self.is_contended && self.consumers.iter().all(is_constant)
    }

    /// Returns whether the node's CPU usage stays constant until its pods or faults change.
    pub(in crate::engine::kubelet) fn is_steady(&self) -> bool {
        !self.needs_reallocation
            && self.usage.current_saturation_seconds == 0.0
            && self.work_over_capacity == 0.0
            && self.instance_capacity.credits.as_ref().is_none_or(|credits| credits.is_unlimited)
            && self.consumers.iter().all(CpuConsumer::is_steady)
    }

    /// Returns whether only requests make the node's usage vary, and it has CPU to spare for them.
    pub(in crate::engine::kubelet) fn has_calm_usage(&self) -> bool {
        let is_calm = |consumer: &CpuConsumer| match &consumer.request_handling {
            Some(requests) => !requests.has_backlog && requests.limit_wait_seconds() == 0.0,
            None => consumer.is_steady(),
        };
        !self.is_dormant
            && !self.needs_reallocation
            && self.utilization <= MAX_CALM_UTILIZATION
            && self.instance_capacity.credits.is_none()
            && self.consumers.iter().all(is_calm)
    }

    /// Records the usage of a dormant node for the time in which the periodic CPU accounting skipped the node.
    pub(in crate::engine::kubelet) fn catch_up_skipped_syncs(&mut self, syncs: SyncSchedule, profiles: &[CpuProfile]) {
        if !std::mem::take(&mut self.is_dormant) {
            return;
        }
        let catch_up = |node: &mut NodeCpu, time: SimDuration| {
            let is_measured = node.accounted_until >= syncs.warm_up_end;
            node.record_usage((node.accounted_until + time).min(syncs.last_sync_at), profiles, is_measured);
        };
        // Split the skipped time at the end of the warm-up and at the boundaries of the peak usage windows. The totals
        // and peaks then match those of a node that was never skipped.
        let warm_up = syncs.round_up_to_period(syncs.warm_up_end.saturating_since(self.accounted_until));
        catch_up(self, warm_up);
        let open_window = syncs.round_up_to_period(SimDuration::from_secs_f64(self.usage.remaining_window_seconds()));
        catch_up(self, open_window);
        let window = syncs.round_up_to_period(SimDuration::from_secs_f64(PEAK_WINDOW_SECONDS));
        let windows = syncs.last_sync_at.saturating_since(self.accounted_until).as_nanos() / window.as_nanos();
        catch_up(self, window * windows);
        catch_up(self, window);
        for consumer in &mut self.consumers {
            let profile = &profiles[consumer.workload.index()];
            if let Some(Probers { readiness, liveness }) = &mut consumer.probers {
                readiness.skip_probes_until(syncs.last_sync_at, profile.readiness_probe);
                liveness.skip_probes_until(syncs.last_sync_at, profile.liveness_probe);
            }
        }
    }

    /// Divides the CPU that application requests have actually left unused. Returns two allocations: one for each pod's
    /// other work, and one for node stress and the container runtime.
    fn background_allocations(&self, profiles: &[CpuProfile], request_usage: f64) -> (Vec<CpuBreakdown>, NonPodCpu) {
        let allocated = self.consumers.iter().map(|consumer| consumer.allocated);
        if total_background(allocated.clone(), self.non_pod_allocation) == 0.0
            || request_usage == 0.0 && self.consumers.iter().all(|consumer| consumer.request_handling.is_none())
        {
            return (allocated.collect(), self.non_pod_allocation);
        }
        let cgroups = self.build_cgroups(profiles, |consumer, _| request_handling_usage(consumer));
        let shares = cgroups.tree.allocations(self.usable_milli_cpu);
        let allocations = (0..self.consumers.len()).map(|consumer| cgroups.pod_allocation(&shares, consumer));
        (allocations.collect(), cgroups.non_pod_allocation(&shares))
    }
}

/// Returns the millicores of all work on a node other than application requests.
fn total_background(pods: impl Iterator<Item = CpuBreakdown>, non_pod: NonPodCpu) -> f64 {
    pods.map(|pod| pod.background_total()).sum::<f64>() + non_pod.stress + non_pod.container_runtime
}

fn scale_background(pods: &mut [CpuBreakdown], non_pod: &mut NonPodCpu, factor: f64) {
    non_pod.stress *= factor;
    non_pod.container_runtime *= factor;
    for pod in pods {
        pod.application *= factor;
        pod.stress *= factor;
        pod.sidecars *= factor;
    }
}

fn request_handling_usage(consumer: &CpuConsumer) -> f64 {
    consumer.request_handling.as_ref().map_or(0.0, |requests| requests.used_milli_cpu)
}

/// Returns the expected CPU demand of a pod's application requests, in millicores. The demand is one core per worker if
/// requests are queueing, and otherwise the last measured usage.
fn expected_request_handling_demand(consumer: &CpuConsumer, profile: &CpuProfile) -> f64 {
    match (&consumer.request_handling, profile.server) {
        (Some(requests), Some(server)) if requests.has_backlog => server.max_demand,
        _ => request_handling_usage(consumer),
    }
}
