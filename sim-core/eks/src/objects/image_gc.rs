//! The kubelet's defaults for image garbage collection, which the EKS AMIs keep. Sources: kubernetes/kubernetes
//! pkg/kubelet/apis/config/v1beta1/defaults.go and pkg/kubelet/kubelet.go.

use sim_kernel::SimDuration;

/// The usage of a volume, in percent, from which the kubelet deletes unused images (`imageGCHighThresholdPercent`).
pub(crate) const IMAGE_GC_HIGH_PERCENT: u64 = 85;
/// The usage, in percent, down to which it deletes them (`imageGCLowThresholdPercent`).
pub(crate) const IMAGE_GC_LOW_PERCENT: u64 = 80;
/// The interval of the garbage collection (`ImageGCPeriod`).
pub(crate) const IMAGE_GC_PERIOD: SimDuration = SimDuration::from_mins(5);
/// The age below which an image is never deleted (`imageMinimumGCAge`).
pub(crate) const IMAGE_AGE_MIN: SimDuration = SimDuration::from_mins(2);
