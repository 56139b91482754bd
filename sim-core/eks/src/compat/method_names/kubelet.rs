//! The released method names of the kubelet.

use crate::cause::Cause;
use crate::engine::kubelet::client::{Kubelet, LeaseRetry};
use crate::engine::kubelet::cpu_demand::Load;
use crate::engine::kubelet::image_store::{ImageKey, ImageStore, ImageStores, PullSize, Waiter};
use crate::engine::kubelet::memory::{Leak, Memory, MemoryUsage, PressureMonitor};
use crate::engine::kubelet::registry_rate_limits::{EcrCalls, PullSource, RegistryRateLimiters};
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::parameters::KubeletParameters;
use sim_kernel::{SimDuration, SimTime};

impl Kubelet {
    forward!(runs_from_the_start => initialize_as_running(&mut self));
    forward!(starts => start(&mut self) -> u32);
    forward!(dies => stop(&mut self, now: SimTime));
    forward!(renewed => reset_lease_backoff(&mut self));
    forward!(renewal_failed => record_lease_renewal_failure(&mut self, parameters: &KubeletParameters) -> LeaseRetry);
    forward!(disagrees => mark_status_outdated(&mut self, cause: Cause) -> bool);
    forward!(looks => run_status_check(&mut self) -> bool);
    forward!(disagreement => outdated_status_cause(&self) -> Cause);
    forward!(agrees => mark_status_up_to_date(&mut self));
}

impl Load {
    forward!(changes => set_demand(&mut self, now: SimTime, milli_cpu: u64));
    forward!(known => demand_at_last_scrape(
        &self, now: SimTime, period: SimDuration, phase: SimDuration
    ) -> Option<u64>);
}

impl ImageStore {
    forward!(wants => request_pull(&mut self, image: ImageKey, size: PullSize, waiter: Waiter));
    forward!(next_turn => next_queued_pull(&self) -> Option<(ImageKey, Waiter)>);
    forward!(may_begin => try_take_pull_token(&mut self, now: SimTime) -> bool);
    forward!(begins => start_pull(&mut self, now: SimTime, image: ImageKey, until: SimTime));
    forward!(fails => remove_failed_pull(&mut self, image: ImageKey) -> Vec<Waiter>);
    forward!(arrived => pop_completed_pull(&mut self, now: SimTime) -> Option<(ImageKey, Vec<Waiter>)>);
    forward!(foresees => reset_timer(&mut self) -> Option<(SimTime, u32)>);
}

impl ImageStores {
    forward!(limit => set_pull_rate_limit(&mut self, node: NodeId, qps: f64, burst: u64));
    forward!(stops => discard_pulls(&mut self, node: NodeId));
}

impl MemoryUsage {
    forward!(grows => with_growth(self, now: SimTime, per_second: u64, max_bytes: u64) -> Self);
}

impl Memory {
    forward!(leaks => start_leak(&mut self, workload: WorkloadId, leak: Leak));
    forward!(uses => set_usage(&mut self, pod: PodId, generation: u32, usage: MemoryUsage));
    forward!(forgets_usage => clear_usage(&mut self, pod: PodId));
    forward!(knows => has_usage(&self, pod: PodId, generation: u32) -> bool);
    forward!(forgets => forget_pod(&mut self, pod: PodId));
    forward!(pause => next_restart_backoff(
        &mut self, now: SimTime, pod: PodId, base: SimDuration, max: SimDuration
    ) -> SimDuration);
}

impl PressureMonitor {
    forward!(awaits => set_next_check(&mut self, check_at: Option<SimTime>) -> u32);
    forward!(rings => is_timer_current(&self, generation: u32) -> bool);
    forward!(tells => apply_status_update(&mut self) -> Option<bool>);
    forward!(looks => update_condition(
        &mut self, now: SimTime, has_pressure: bool, transition: SimDuration
    ) -> Option<bool>);
}

impl RegistryRateLimiters {
    forward!(ask_ecr => try_admit_ecr_pull(&mut self, now: SimTime, calls: EcrCalls) -> bool);
    forward!(ask_public => try_admit_public_pull(&mut self, now: SimTime, from: PullSource) -> bool);
}
