//! EC2 instance replacement and boot settings that have no entry in [`crate::Parameters`].

use crate::plan::Offering;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// How fast Auto Scaling groups replace instances, and how the kinds of instance differ in speed.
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
    /// The time that a bare metal instance needs, in addition to any other, both to boot and to terminate. The default
    /// of 10 minutes is assumed from reports of 5 to over 20 minutes: canonical/pycloudlib pull request 192,
    /// aws/aws-sdk-go issue 2039 and hashicorp/packer issue 6289.
    pub metal_delay: SimDuration,
    /// The time that an instance with GPUs needs to terminate, in addition to any other. The default of 4m30s is fitted
    /// to 282 and 354 s in bottlerocket-os/bottlerocket issues 4250 and 4347, and about 5 minutes in
    /// aws/karpenter-provider-aws issues 7019 and 8310.
    pub gpu_termination_delay: SimDuration,
    /// The rate at which one Fargate vCPU unpacks an image, in MiB of unpacked layers per second. The default of 100 is
    /// assumed from the speed of gzip on one core.
    pub fargate_unpack_rate: u32,
    /// The chance, in percent, that a node hangs when growing pods use up its memory between two eviction checks.
    /// Otherwise the kernel OOM-kills a container in time. The default of 50 is assumed: awslabs/amazon-eks-ami issues
    /// 661 and 1145 report such hangs, but not how often they happen.
    pub memory_hang_percent: u32,
    /// The part of a root volume that the operating system takes, in GiB. The default of 3 is assumed.
    pub system_disk_gib: u32,
}

impl InstanceSettings {
    /// Returns how much longer than an ordinary instance one of `offering` takes to boot.
    pub(crate) fn boot_delay(&self, offering: &Offering) -> SimDuration {
        if offering.instance_type.contains(".metal") { self.metal_delay } else { SimDuration::ZERO }
    }

    /// Returns how much longer than an ordinary instance one of `offering` takes to terminate.
    pub(crate) fn termination_delay(&self, offering: &Offering) -> SimDuration {
        self.boot_delay(offering).max(if offering.gpus > 0 { self.gpu_termination_delay } else { SimDuration::ZERO })
    }
}

impl Default for InstanceSettings {
    fn default() -> Self {
        InstanceSettings {
            health_check_interval: SimDuration::from_mins(2),
            replacement_percent: 10,
            auto_mode_boot_percent: 35,
            metal_delay: SimDuration::from_mins(10),
            gpu_termination_delay: SimDuration::from_secs(270),
            fargate_unpack_rate: 100,
            memory_hang_percent: 50,
            system_disk_gib: 3,
        }
    }
}
