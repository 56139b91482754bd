//! EC2 instance replacement and boot settings that have no entry in [`crate::Parameters`].

use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// How fast Auto Scaling groups replace instances, and how fast EKS Auto Mode nodes boot.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct InstanceSettings {
    /// The interval between an Auto Scaling group's health checks, which is also its wait between two batches of
    /// replacements. AWS does not publish it. The default of 2 minutes is inferred from aws-samples/eks-workshop-v2
    /// (`05-node-failure-complete-fis.md`), where three terminated instances are replaced 2 minutes apart.
    pub health_check_interval: SimDuration,
    /// The size of a batch of replacements, in percent of the group's desired size. A batch has at least one instance.
    /// The default is 10. Source:
    /// <https://docs.aws.amazon.com/autoscaling/ec2/userguide/ec2-auto-scaling-health-checks.html>.
    pub replacement_percent: u32,
    /// The boot time of an EKS Auto Mode node, in percent of `node_group.boot_time`. The default of 35 is calibrated to
    /// one test in Atom-oh/reactive_presentation: Ready after 15 s, against 40 s with Amazon Linux 2023.
    pub auto_mode_boot_percent: u32,
}

impl Default for InstanceSettings {
    fn default() -> Self {
        InstanceSettings {
            health_check_interval: SimDuration::from_mins(2),
            replacement_percent: 10,
            auto_mode_boot_percent: 35,
        }
    }
}
