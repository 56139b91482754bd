//! Fargate's pod sizes and billing. Fargate rounds a pod's resource requests up to the next pod size, and bills that
//! size while the pod runs.
//!
//! Source: awsdocs/amazon-eks-user-guide, fargate-pod-configuration; Fargate's pricing page.

use crate::parameters::CostParameters;
use crate::prices::Service;
use crate::quantity::Resources;

/// MiB per GiB.
const MIB_PER_GIB: u64 = 1024;

/// Fargate's pod sizes above the smallest, each as (millicores, minimum GiB, maximum GiB, GiB increment).
const LARGER_POD_SIZES: [(u64, u64, u64, u64); 6] =
    [(500, 1, 4, 1), (1000, 2, 8, 1), (2000, 4, 16, 1), (4000, 8, 30, 1), (8000, 16, 60, 4), (16000, 32, 120, 8)];

/// The smallest pod size: its millicores, and the amounts of memory in MiB that it can have.
const SMALLEST_POD_SIZE: (u64, [u64; 3]) = (250, [512, 1024, 2048]);

/// Returns the smallest Fargate pod size that fits `requests` plus the memory reserved for Kubernetes components.
/// Returns `None` if even the largest size is too small.
pub fn fargate_size(requests: Resources, cost: &CostParameters) -> Option<Resources> {
    let memory = requests.memory_mib + cost.fargate_overhead_mib;
    let has_no_requests = requests == Resources::default();
    let memory = if has_no_requests { 0 } else { memory };
    let (milli_cpu, memory_options) = SMALLEST_POD_SIZE;
    if requests.milli_cpu <= milli_cpu
        && let Some(memory_mib) = memory_options.into_iter().find(|amount| memory <= *amount)
    {
        return Some(Resources { milli_cpu, memory_mib });
    }
    LARGER_POD_SIZES.into_iter().filter(|size| requests.milli_cpu <= size.0).find_map(
        |(milli_cpu, min_gib, max_gib, step)| {
            let gib = memory.div_ceil(MIB_PER_GIB).max(min_gib);
            let gib = min_gib + (gib - min_gib).div_ceil(step) * step;
            (gib <= max_gib).then_some(Resources { milli_cpu, memory_mib: gib * MIB_PER_GIB })
        },
    )
}

/// Returns the price of a Fargate pod size in a region, in US dollars per hour, or `None` if it is unknown.
pub fn fargate_usd_per_hour(size: Resources, region: &str, cost: &CostParameters) -> Option<f64> {
    let vcpu = cost.quote_service(&cost.fargate_vcpu_hour, Service::FargateVcpu, region).usd()?;
    let gb = cost.quote_service(&cost.fargate_gb_hour, Service::FargateGb, region).usd()?;
    Some(size.milli_cpu as f64 / 1000.0 * vcpu + size.memory_mib as f64 / MIB_PER_GIB as f64 * gb)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    fn pod_size(milli_cpu: u64, memory_mib: u64) -> Option<(u64, u64)> {
        let found = fargate_size(Resources { milli_cpu, memory_mib }, &Parameters::default().cost)?;
        Some((found.milli_cpu, found.memory_mib))
    }

    #[test]
    fn requests_are_rounded_up_to_the_next_size() {
        assert_eq!(pod_size(0, 0), Some((250, 512)));
        assert_eq!(pod_size(100, 256), Some((250, 512)));
        assert_eq!(pod_size(250, 257), Some((250, 1024)));
        assert_eq!(pod_size(250, 2048), Some((500, 3 * MIB_PER_GIB)));
        assert_eq!(pod_size(1000, 8 * MIB_PER_GIB), Some((2000, 9 * MIB_PER_GIB)), "the example in the EKS user guide");
        assert_eq!(pod_size(1000, 7 * MIB_PER_GIB + 512), Some((1000, 8 * MIB_PER_GIB)));
        assert_eq!(pod_size(8000, 17 * MIB_PER_GIB), Some((8000, 20 * MIB_PER_GIB)));
        assert_eq!(pod_size(9000, 1), Some((16000, 32 * MIB_PER_GIB)));
        assert_eq!(pod_size(16000, 119 * MIB_PER_GIB + 768), Some((16000, 120 * MIB_PER_GIB)));
        assert_eq!((pod_size(16000, 120 * MIB_PER_GIB), pod_size(16001, 1)), (None, None));
    }
}
