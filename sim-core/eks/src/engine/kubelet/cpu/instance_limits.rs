//! Instance type limits other than vCPUs: CPU credits and network bandwidth.
//!
//! # Limits by compute type
//!
//! - Node groups, Karpenter, Auto Mode. CPU: all vCPUs of the instance. Memory: evictions and OOM kills above the
//!   node's capacity or a limit. Network: a warning above the baseline bandwidth.
//! - Fargate. CPU: the pod's size, as a limit. Memory: an OOM kill above its size minus `cost.fargate_overhead_mib`.
//!   Network: the same, as for an instance of that size.
//! - T2, T3, T3a, T4g with `cpu_credits = "standard"` (the default of T2). CPU: the baseline once credits are spent.
//!   Memory: as other nodes. Network: the same.
//! - The same with `"unlimited"`. CPU: all vCPUs; a warning gives the cost of surplus credits, and `size` adds it to
//!   each price. Memory: as other nodes. Network: the same.
//!
//! A burstable node that exists at the start has a full day's CPU credits, or none if it exceeds its baseline in the
//! first ten seconds. A new node has no credits, except T2 launch credits.
//!
//! Bandwidth usage is the `request_bytes` of the requests that a node's pods serve. The baseline is estimated from the
//! instance type, unless you set `network_mbps` on the node group or NodePool.

use crate::objects::SURPLUS_USD_PER_VCPU_HOUR;

/// The millicore-seconds in one CPU credit. A credit is one vCPU for one minute.
const MILLICORE_SECONDS_PER_CREDIT: f64 = 60_000.0;
/// The duration, in seconds, for which an instance is observed at the start of a run to estimate its initial credit
/// balance. The observed CPU usage is assumed to be typical of the previous day.
const BALANCE_ESTIMATION_SECONDS: f64 = 10.0;

/// One size of the burstable families. The T3 values also apply to T3a and T4g.
#[derive(Clone, Copy)]
struct BurstableSize {
    name: &'static str,
    t2_credits_per_hour: f64,
    t3_credits_per_hour: f64,
    t3_baseline_mbps: u64,
}

/// The burstable instance sizes.
///
/// Sources: EC2's user guide, burstable-credits-baseline-concepts; karpenter-provider-aws, zz_generated.bandwidth.go.
const BURSTABLE_SIZES: [BurstableSize; 7] = [
    BurstableSize { name: "nano", t2_credits_per_hour: 3.0, t3_credits_per_hour: 6.0, t3_baseline_mbps: 32 },
    BurstableSize { name: "micro", t2_credits_per_hour: 6.0, t3_credits_per_hour: 12.0, t3_baseline_mbps: 64 },
    BurstableSize { name: "small", t2_credits_per_hour: 12.0, t3_credits_per_hour: 24.0, t3_baseline_mbps: 128 },
    BurstableSize { name: "medium", t2_credits_per_hour: 24.0, t3_credits_per_hour: 24.0, t3_baseline_mbps: 256 },
    BurstableSize { name: "large", t2_credits_per_hour: 36.0, t3_credits_per_hour: 36.0, t3_baseline_mbps: 512 },
    BurstableSize { name: "xlarge", t2_credits_per_hour: 54.0, t3_credits_per_hour: 96.0, t3_baseline_mbps: 1024 },
    BurstableSize { name: "2xlarge", t2_credits_per_hour: 81.6, t3_credits_per_hour: 192.0, t3_baseline_mbps: 2048 },
];

fn burstable_family_and_size(instance_type: &str) -> Option<(&str, BurstableSize)> {
    let (family, size) = instance_type.split_once('.')?;
    let row = BURSTABLE_SIZES.into_iter().find(|row| row.name == size)?;
    ["t2", "t3", "t3a", "t4g"].contains(&family).then_some((family, row))
}

/// Returns an instance type's baseline network bandwidth in Mbit/s. T instances use the published values. For other
/// types, the bandwidth is estimated from the vCPU count, at the rates of the slower general-purpose families.
pub(super) fn baseline_mbps(instance_type: &str, vcpu: u64) -> u64 {
    match (burstable_family_and_size(instance_type), vcpu) {
        (Some((_, size)), _) => size.t3_baseline_mbps,
        _ if instance_type.contains("-flex.") => 195 * vcpu,
        (None, ..=2) => 375 * vcpu.max(1),
        (None, ..=32) => 312 * vcpu,
        (None, _) => 250 * vcpu,
    }
}

/// The CPU credits of a burstable instance.
#[derive(Clone, Debug)]
pub struct CpuCredits {
    /// The baseline CPU usage in millicores. At this usage, the instance earns credits as fast as it spends them.
    pub baseline_milli_cpu: f64,
    /// Whether the instance is in unlimited mode. In standard mode, an instance without credits is throttled to its
    /// baseline.
    pub is_unlimited: bool,
    /// The price in USD of a vCPU-hour above the baseline.
    pub surplus_usd_per_vcpu_hour: f64,
    /// The credit balance in millicore-seconds.
    balance: f64,
    /// The elapsed seconds and the work in millicore-seconds since the run started. They are used to estimate the
    /// initial balance of an instance that was launched before the run. `None` once the estimate is made, and for other
    /// instances.
    usage_for_balance_estimate: Option<(f64, f64)>,
}

impl CpuCredits {
    /// Returns the CPU credits of an instance, or `None` if its type is not burstable. `age` is the seconds since the
    /// launch, or `None` if the instance was launched before the run.
    pub(super) fn for_instance(
        instance_type: &str,
        vcpu: u64,
        is_unlimited: Option<bool>,
        age: Option<f64>,
    ) -> Option<CpuCredits> {
        let (family, size) = burstable_family_and_size(instance_type)?;
        let credits_per_hour = if family == "t2" { size.t2_credits_per_hour } else { size.t3_credits_per_hour };
        let baseline = credits_per_hour * MILLICORE_SECONDS_PER_CREDIT / 3600.0;
        let is_unlimited = is_unlimited.unwrap_or(family != "t2");
        // Only T2 in standard mode has launch credits.
        let launch_credits =
            if family == "t2" && !is_unlimited { 30.0 * vcpu as f64 * MILLICORE_SECONDS_PER_CREDIT } else { 0.0 };
        Some(CpuCredits {
            baseline_milli_cpu: baseline,
            is_unlimited,
            surplus_usd_per_vcpu_hour: SURPLUS_USD_PER_VCPU_HOUR[usize::from(family == "t4g")],
            balance: age
                .map_or(max_balance(baseline), |age| launch_credits + (age * baseline).min(max_balance(baseline))),
            usage_for_balance_estimate: age.is_none().then_some((0.0, 0.0)),
        })
    }

    /// Returns the maximum millicores that the credits allow over the next `seconds`.
    pub(super) fn max_milli_cpu(&self, seconds: f64) -> f64 {
        if self.is_unlimited { f64::INFINITY } else { self.baseline_milli_cpu + self.balance / seconds }
    }

    /// Updates the balance after the instance has used `used` millicores for `seconds`.
    pub(super) fn update_balance(&mut self, used: f64, seconds: f64) {
        let limit = max_balance(self.baseline_milli_cpu).max(self.balance);
        self.balance = (self.balance + (self.baseline_milli_cpu - used) * seconds).clamp(0.0, limit);
        let Some((elapsed, work)) = self.usage_for_balance_estimate.take() else { return };
        let (elapsed, work) = (elapsed + seconds, work + used * seconds);
        if elapsed < BALANCE_ESTIMATION_SECONDS {
            self.usage_for_balance_estimate = Some((elapsed, work));
        } else if work > self.baseline_milli_cpu * elapsed {
            // The usage at the start of the run is above the baseline. Assume that the usage was as high before the
            // run, so no credits are left.
            self.balance = 0.0;
        }
    }
}

/// Returns the maximum balance, which is the credits earned in one day.
fn max_balance(baseline: f64) -> f64 {
    baseline * 86_400.0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn max_milli_cpu_after_load(instance_type: &str, is_unlimited: Option<bool>, used: f64) -> f64 {
        let mut credits = CpuCredits::for_instance(instance_type, 2, is_unlimited, None).expect("a burstable type");
        (0..20).for_each(|_| credits.update_balance(used, 1.0));
        credits.max_milli_cpu(1.0)
    }

    #[test]
    fn standard_mode_throttles_to_the_baseline_only_under_sustained_load() {
        assert_eq!(max_milli_cpu_after_load("t3.medium", Some(false), 500.0), 400.0);
        assert!(max_milli_cpu_after_load("t3.medium", Some(false), 300.0) > 2000.0);
    }

    #[test]
    fn only_t2_defaults_to_standard_credit_mode() {
        assert_eq!(max_milli_cpu_after_load("t2.large", None, 2000.0), 600.0);
        assert_eq!(max_milli_cpu_after_load("t4g.large", None, 2000.0), f64::INFINITY);
        assert!(CpuCredits::for_instance("trn1.2xlarge", 8, None, None).is_none());
    }
}
