//! Fargate's launch queue: the launch rate limits, the vCPU quota, and the choice of zone. Each pod has its own
//! micro-VM, and each micro-VM is a Node.
//!
//! Not modelled: several subnets of a profile in one zone, and capacity shortages in a single zone that has power.

use crate::engine::cluster::pod::Pod;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::measures::{build_metric, count_metric, duration_metric};
use crate::parameters::FargateParameters;
use crate::plan::{Plan, ZoneId};
use crate::platform::Platform;
use crate::platform::fargate_size::fargate_size;
use crate::quantity::Resources;
use crate::record::Balance;
use crate::spec::{Spec, WorkloadSpec};
use sim_kernel::stations::TokenBucket;
use sim_kernel::statistics::Histogram;
use sim_kernel::{Draw, SimDuration, SimTime};
use sim_study::Metric;
use std::collections::VecDeque;

const MILLICORES_PER_VCPU: u64 = 1000;

/// The Fargate profiles that select a workload's pods, and the size of those pods.
#[derive(Clone, Debug)]
struct WorkloadFargateConfig {
    /// The profiles that select the pods, in order of precedence.
    profiles: Vec<usize>,
    /// The size of the micro-VMs, or `None` if Fargate cannot run the pods.
    pod_size: Option<Resources>,
}

/// The number of a profile's running micro-VMs in one zone.
#[derive(Clone, Copy, Debug)]
struct ZoneUsage {
    zone: ZoneId,
    running_micro_vms: u32,
}

#[derive(Clone, Copy, Debug)]
struct MicroVm {
    node: NodeId,
    pod: PodId,
    profile: usize,
    zone: ZoneId,
    size: Resources,
    is_terminated: bool,
}

/// The result of polling the launch queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextLaunch {
    /// The micro-VM for this pod may be launched now. The duration is the time that the pod waited in the queue.
    Launch(PodId, SimDuration),
    /// The rate limit allows the next launch at this time.
    At(SimTime),
    /// The queue is empty.
    Nobody,
}

/// The state of Fargate for one cluster.
#[derive(Clone, Debug)]
pub struct Fargate {
    /// The profiles and pod size of each workload.
    workload_profiles: Vec<Option<WorkloadFargateConfig>>,
    /// The micro-VM counts of each profile, by zone.
    zone_usage_by_profile: Vec<Vec<ZoneUsage>>,
    /// Whether each profile has been created.
    is_profile_created: Vec<bool>,
    /// The launch rate limit of the AWS account.
    account_rate_limiter: TokenBucket,
    /// The launch rate limit of the cluster.
    cluster_rate_limiter: TokenBucket,
    /// The vCPU quota, in millicores.
    quota_milli_cpu: u64,
    /// The total CPU of all running micro-VMs, in millicores.
    used_milli_cpu: u64,
    peak_milli_cpu: u64,
    /// The pods that wait for the launch rate limits, each with the time at which it was queued.
    launch_queue: VecDeque<(PodId, SimTime)>,
    /// The pods whose launch failed. They are retried together.
    pods_to_retry: Vec<PodId>,
    /// The time at which the launch queue is next polled, if a poll is scheduled.
    pub alarm: Option<SimTime>,
    /// The number of pods that had to wait for a micro-VM and are neither Ready nor deleted yet.
    pub waiting: u64,
    /// All micro-VMs, sorted by node.
    micro_vms: Vec<MicroVm>,
    launched_count: u64,
    terminated_count: u64,
    throttled_launch_count: u64,
    failed_launch_count: u64,
    longest_queue_wait: SimDuration,
    /// The longest time from a pod's creation to its binding.
    longest_binding_time: Option<SimDuration>,
    /// The distribution of the time from a pod's creation until the pod is Ready.
    times_to_ready: Histogram,
}

impl Fargate {
    /// Creates the initial Fargate state for a model, with no micro-VMs.
    pub fn from_spec(spec: Spec<'_>) -> Self {
        let plan = spec.plan();
        let selection = |(planned, workload): (&crate::plan::PlannedWorkload, WorkloadSpec<'_>)| {
            let profiles = Some(plan.cluster.fargate_profiles_of(planned)).filter(|found| !found.is_empty())?;
            let is_supported = Platform::Fargate.refusal(spec, workload.index()).is_none();
            let pod_size = if is_supported { fargate_size(planned.requests, &plan.parameters.cost) } else { None };
            Some(WorkloadFargateConfig { profiles, pod_size })
        };
        let profiles = plan.cluster.fargate_profiles.iter();
        let zones = profiles
            .map(|profile| profile.zones.iter().map(|&zone| ZoneUsage { zone, running_micro_vms: 0 }).collect())
            .collect();
        Self::with_workload_profiles(
            plan.deployments.iter().zip(spec.workloads()).map(selection).collect(),
            zones,
            &plan.parameters.fargate,
        )
    }

    fn with_workload_profiles(
        selections: Vec<Option<WorkloadFargateConfig>>,
        profiles: Vec<Vec<ZoneUsage>>,
        parameters: &FargateParameters,
    ) -> Self {
        Fargate {
            workload_profiles: selections,
            is_profile_created: vec![true; profiles.len()],
            zone_usage_by_profile: profiles,
            account_rate_limiter: TokenBucket::per_second(parameters.launch_rate, parameters.launch_burst),
            cluster_rate_limiter: TokenBucket::per_second(parameters.cluster_rate, parameters.cluster_burst),
            quota_milli_cpu: parameters.vcpus * MILLICORES_PER_VCPU,
            used_milli_cpu: 0,
            peak_milli_cpu: 0,
            launch_queue: VecDeque::new(),
            pods_to_retry: Vec::new(),
            alarm: None,
            waiting: 0,
            micro_vms: Vec::new(),
            launched_count: 0,
            terminated_count: 0,
            throttled_launch_count: 0,
            failed_launch_count: 0,
            longest_queue_wait: SimDuration::ZERO,
            longest_binding_time: None,
            times_to_ready: Histogram::default(),
        }
    }

    /// Returns the index of the Fargate profile for a workload's new pods. That is the first existing profile that
    /// selects the pods.
    pub(crate) fn profile_of(&self, workload: WorkloadId) -> Option<usize> {
        self.workload_profiles_of(workload)?.profiles.iter().copied().find(|profile| self.is_profile_created[*profile])
    }

    /// Marks all profiles as not created yet, for a run that simulates the creation of the cluster.
    pub(crate) fn with_profiles_uncreated(mut self) -> Self {
        self.is_profile_created.fill(false);
        self
    }

    /// Marks a profile as created. From then on, the profile selects new pods.
    pub(crate) fn mark_profile_created(&mut self, profile: usize) {
        self.is_profile_created[profile] = true;
    }

    /// Marks the profile with this name as created.
    pub(crate) fn activate_profile(&mut self, plan: &Plan, name: &str) {
        if let Some(profile) = plan.cluster.fargate_profiles.iter().position(|profile| profile.name == name) {
            self.mark_profile_created(profile);
        }
    }

    /// Assigns a new pod to the first existing profile that selects it, if any.
    pub(crate) fn assign_profile(&self, pod: &mut Pod) {
        pod.fargate_profile = self.profile_of(pod.deployment).map(|index| index as u16);
    }

    /// Returns the size of the micro-VMs for a workload's pods.
    pub(crate) fn size_of(&self, workload: WorkloadId) -> Option<Resources> {
        self.workload_profiles_of(workload)?.pod_size
    }

    fn workload_profiles_of(&self, workload: WorkloadId) -> Option<&WorkloadFargateConfig> {
        self.workload_profiles.get(workload.index())?.as_ref()
    }

    /// Clears the launch queue and the pending retries. Called when the Fargate scheduler gets a new leader.
    pub(crate) fn reset_for_new_leader(&mut self) {
        self.launch_queue.clear();
        self.pods_to_retry.clear();
        self.alarm = None;
    }

    /// Queues the launch of a micro-VM for a pod. Returns whether the rate limits delay the launch.
    pub fn queue_launch(&mut self, now: SimTime, pod: PodId) -> bool {
        self.launch_queue.push_back((pod, now));
        let is_throttled = self.account_rate_limiter.tokens(now).min(self.cluster_rate_limiter.tokens(now))
            < self.launch_queue.len() as u64;
        if is_throttled {
            self.throttled_launch_count += 1;
        }
        is_throttled
    }

    /// Takes the next pod from the launch queue, if the rate limits allow a launch. Queued pods for which `is_pending`
    /// returns false are discarded.
    pub fn next(&mut self, now: SimTime, is_pending: impl Fn(PodId) -> bool) -> NextLaunch {
        while let Some((pod, since)) = self.launch_queue.front().copied() {
            if is_pending(pod) {
                if let Err(at) = self.take_launch_token(now) {
                    return NextLaunch::At(at);
                }
                self.launch_queue.pop_front();
                let waited = now.saturating_since(since);
                self.longest_queue_wait = self.longest_queue_wait.max(waited);
                return NextLaunch::Launch(pod, waited);
            }
            self.launch_queue.pop_front();
        }
        NextLaunch::Nobody
    }

    /// Takes a token from both the account's and the cluster's rate limiter. If either has no token, returns the time
    /// at which to retry.
    fn take_launch_token(&mut self, now: SimTime) -> Result<(), SimTime> {
        // Spend a token of the account only if the cluster has one too.
        if self.cluster_rate_limiter.tokens(now) > 0 {
            self.account_rate_limiter.take(now)?;
        }
        self.cluster_rate_limiter.take(now)
    }

    /// Returns whether the vCPU quota allows another micro-VM of this size.
    pub(crate) fn has_quota(&self, size: Resources) -> bool {
        self.used_milli_cpu + size.milli_cpu <= self.quota_milli_cpu
    }

    /// Returns the Fargate vCPU quota, in vCPUs.
    pub(crate) fn quota(&self) -> u64 {
        self.quota_milli_cpu / MILLICORES_PER_VCPU
    }

    /// Queues a pod whose launch failed for the next retry. Returns true if no retry is pending yet, in which case the
    /// caller must schedule one.
    pub(crate) fn queue_launch_retry(&mut self, pod: PodId) -> bool {
        self.failed_launch_count += 1;
        self.pods_to_retry.push(pod);
        self.pods_to_retry.len() == 1
    }

    /// Moves the failed launches back into the launch queue.
    pub(crate) fn requeue_failed_launches(&mut self, now: SimTime) {
        self.launch_queue.extend(std::mem::take(&mut self.pods_to_retry).into_iter().map(|pod| (pod, now)));
    }

    /// Draws the zone for a profile's next micro-VM from the zones that have capacity. Returns `None` if no zone has
    /// capacity.
    ///
    /// AWS says only that pods may be spread unevenly over a profile's subnets (EKS user guide,
    /// `fargate-profile.adoc`). The model assumes that each zone is equally likely, regardless of where the other pods
    /// run.
    pub(crate) fn draw_zone(
        &self,
        profile: usize,
        draw: &mut Draw,
        has_capacity: impl Fn(ZoneId) -> bool,
    ) -> Option<ZoneId> {
        let zones: Vec<ZoneId> =
            self.micro_vms_by_zone(profile).map(|(zone, _)| zone).filter(|zone| has_capacity(*zone)).collect();
        zones.get(draw.below(zones.len().max(1) as u64) as usize).copied()
    }

    /// Returns the zones of a profile, each with its number of running micro-VMs.
    pub(crate) fn micro_vms_by_zone(&self, profile: usize) -> impl Iterator<Item = (ZoneId, u32)> {
        self.zone_usage_by_profile[profile].iter().map(|entry| (entry.zone, entry.running_micro_vms))
    }

    /// Records the launch of a micro-VM. Nodes must be added in the order of their ids.
    ///
    /// # Panics
    /// If Fargate has no size for the workload.
    pub(crate) fn record_launch(
        &mut self,
        node: NodeId,
        pod: PodId,
        workload: WorkloadId,
        (profile, zone): (usize, ZoneId),
    ) {
        let size = self.size_of(workload).expect("Fargate has the size");
        self.zone_usage_mut(profile, zone).running_micro_vms += 1;
        self.used_milli_cpu += size.milli_cpu;
        self.peak_milli_cpu = self.peak_milli_cpu.max(self.used_milli_cpu);
        self.launched_count += 1;
        self.micro_vms.push(MicroVm { node, pod, profile, zone, size, is_terminated: false });
    }

    /// Records the termination of a micro-VM and returns its pod, or `None` if the node is not a running micro-VM.
    pub(crate) fn record_termination(&mut self, node: NodeId) -> Option<PodId> {
        let position = self.position_of(node)?;
        let MicroVm { pod, profile, zone, size, is_terminated, .. } = self.micro_vms[position];
        if is_terminated {
            return None;
        }
        self.micro_vms[position].is_terminated = true;
        self.zone_usage_mut(profile, zone).running_micro_vms -= 1;
        self.used_milli_cpu -= size.milli_cpu;
        self.terminated_count += 1;
        Some(pod)
    }

    /// Returns the pod of a micro-VM.
    pub(crate) fn pod_of(&self, node: NodeId) -> Option<PodId> {
        self.position_of(node).map(|position| self.micro_vms[position].pod)
    }

    /// Returns the CPU and memory of a node's micro-VM, or `None` if the node is not a micro-VM.
    pub(crate) fn size_on(&self, node: NodeId) -> Option<Resources> {
        self.position_of(node).map(|position| self.micro_vms[position].size)
    }

    fn position_of(&self, node: NodeId) -> Option<usize> {
        self.micro_vms.binary_search_by_key(&node, |micro_vm| micro_vm.node).ok()
    }

    fn zone_usage_mut(&mut self, profile: usize, zone: ZoneId) -> &mut ZoneUsage {
        let entry = self.zone_usage_by_profile[profile].iter_mut().find(|entry| entry.zone == zone);
        entry.expect("a micro-VM is in a zone of its profile")
    }

    /// Records the time from a pod's creation to its binding.
    pub(crate) fn record_time_to_binding(&mut self, elapsed: SimDuration) {
        self.longest_binding_time = self.longest_binding_time.max(Some(elapsed));
    }

    /// Records the time from a pod's creation to its readiness.
    pub(crate) fn record_time_to_ready(&mut self, elapsed: SimDuration) {
        self.times_to_ready.record(elapsed);
    }

    /// Returns the number of pods that have become Ready.
    pub(crate) fn ready_pod_count(&self) -> u64 {
        self.times_to_ready.count()
    }

    /// Returns the metrics of a run, in the order of [`crate::record::FARGATE_MEASURES`].
    pub(crate) fn metrics(&self) -> Vec<Metric> {
        let vcpus = self.peak_milli_cpu as f64 / MILLICORES_PER_VCPU as f64;
        vec![
            count_metric("fargate.micro_vms", self.launched_count),
            build_metric("fargate.vcpus.max", Some(vcpus)),
            count_metric("fargate.throttled", self.throttled_launch_count),
            duration_metric("fargate.wait.max", Some(self.longest_queue_wait)),
            count_metric("fargate.refused", self.failed_launch_count),
            duration_metric("fargate.placed.max", self.longest_binding_time),
            duration_metric("fargate.ready.p99", self.times_to_ready.quantile(0.99)),
        ]
    }

    /// Returns the numbers of launched, terminated and running micro-VMs. A consistency check verifies that they add
    /// up.
    pub(crate) fn balance(&self) -> Balance {
        let inside = self.zone_usage_by_profile.iter().flatten().map(|entry| u64::from(entry.running_micro_vms)).sum();
        let (station, arrived, left) = ("micro-VMs of Fargate".to_owned(), self.launched_count, self.terminated_count);
        Balance { station, arrived, left, refused: 0, lost: 0, inside }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;
    use sim_kernel::{RunKey, StreamId};

    const WORKLOAD: WorkloadId = WorkloadId(0);

    /// Returns a Fargate state with one profile in three zones, and a vCPU quota for ten micro-VMs of 0.5 vCPU.
    fn fargate_with_one_profile() -> Fargate {
        let size = Some(Resources { milli_cpu: 500, memory_mib: 1024 });
        let zones = (0..3).map(|zone| ZoneUsage { zone: ZoneId(zone), running_micro_vms: 0 }).collect();
        let parameters =
            FargateParameters { vcpus: 5, cluster_rate: 20.0, cluster_burst: 20, ..Parameters::default().fargate };
        Fargate::with_workload_profiles(
            vec![Some(WorkloadFargateConfig { profiles: vec![0], pod_size: size }), None],
            vec![zones],
            &parameters,
        )
    }

    fn launch(fargate: &mut Fargate, number: u32) {
        fargate.record_launch(NodeId(number * 2), PodId(number), WORKLOAD, (0, ZoneId(0)));
    }

    #[test]
    fn zone_is_drawn_uniformly_from_zones_with_capacity() {
        let (mut fargate, mut draw) = (fargate_with_one_profile(), RunKey::new(1, 0).draw(StreamId::new("test"), 0, 0));
        (0..5).for_each(|number| launch(&mut fargate, number));
        let mut counts = [0; 3];
        for _ in 0..1_000 {
            counts[fargate.draw_zone(0, &mut draw, |zone| zone != ZoneId(2)).expect("a zone").index()] += 1;
        }
        assert!((450..550).contains(&counts[0]) && counts[2] == 0, "{counts:?}");
        assert_eq!(fargate.draw_zone(0, &mut draw, |_| false), None);
    }

    #[test]
    fn micro_vm_is_terminated_only_once() {
        let mut fargate = fargate_with_one_profile();
        (0..5).for_each(|number| launch(&mut fargate, number));
        assert_eq!(fargate.record_termination(NodeId(0)), Some(PodId(0)));
        assert_eq!(
            (fargate.record_termination(NodeId(0)), fargate.record_termination(NodeId(1))),
            (None, None),
            "the node is terminated or unknown"
        );
        assert_eq!(fargate.balance().inside, 4);
    }

    #[test]
    fn vcpu_quota_limits_running_micro_vms() {
        let mut fargate = fargate_with_one_profile();
        let size = fargate.size_of(WORKLOAD).expect("a size");
        let mut number = 0;
        while fargate.has_quota(size) {
            launch(&mut fargate, number);
            number += 1;
        }
        assert_eq!(number, 10);
        fargate.record_termination(NodeId(4));
        assert!(fargate.has_quota(size));
    }

    #[test]
    fn launches_are_rate_limited_and_deleted_pods_are_skipped() {
        let mut fargate = fargate_with_one_profile();
        let throttled = (0..25).map(PodId).filter(|pod| fargate.queue_launch(SimTime::ZERO, *pod)).count();
        assert_eq!(throttled, 5);
        let mut now = SimTime::ZERO;
        let mut last = None;
        loop {
            match fargate.next(now, |pod| pod != PodId(3)) {
                NextLaunch::Launch(pod, _) => last = Some((pod, now)),
                NextLaunch::At(at) => now = at,
                NextLaunch::Nobody => break,
            }
        }
        assert_eq!(last, Some((PodId(24), SimTime::ZERO + SimDuration::from_millis(200))));
    }

    #[test]
    fn cluster_and_account_rate_limits_both_apply() {
        let seconds_to_launch_all = |parameters: FargateParameters| {
            let mut fargate = Fargate::with_workload_profiles(Vec::new(), Vec::new(), &parameters);
            let throttled = (0..100).filter(|pod| fargate.queue_launch(SimTime::ZERO, PodId(*pod))).count();
            assert_eq!(throttled as u64, 100 - parameters.launch_burst.min(parameters.cluster_burst));
            let mut now = SimTime::ZERO;
            while let next @ (NextLaunch::Launch(..) | NextLaunch::At(_)) = fargate.next(now, |_| true) {
                if let NextLaunch::At(at) = next {
                    now = at;
                }
            }
            now.saturating_since(SimTime::ZERO).as_secs_f64()
        };
        let parameters = Parameters::default().fargate;
        let low_account_limit = FargateParameters { launch_rate: 2.0, launch_burst: 5, ..parameters.clone() };
        assert!((seconds_to_launch_all(parameters) - 90.0 / 7.8).abs() < 0.01);
        assert!(
            (seconds_to_launch_all(low_account_limit) - 95.0 / 2.0).abs() < 0.01,
            "the account's limit holds as well"
        );
    }

    #[test]
    fn pod_matches_a_profile_only_if_the_profile_exists_and_selects_it() {
        let fargate = fargate_with_one_profile();
        assert_eq!((fargate.profile_of(WORKLOAD), fargate.profile_of(WorkloadId(1))), (Some(0), None));
        assert_eq!(fargate.profile_of(WorkloadId(7)), None, "a DaemonSet");
        let mut fargate = fargate.with_profiles_uncreated();
        assert_eq!(fargate.profile_of(WORKLOAD), None);
        fargate.mark_profile_created(0);
        assert_eq!(fargate.profile_of(WORKLOAD), Some(0));
    }
}
