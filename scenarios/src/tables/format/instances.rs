//! The keys for the replacement and the boot of EC2 instances.

use super::IfAbsent::Derived;
use super::ValueType::{Count, Duration, Table};
use super::{Key, TableSchema, key};

/// The keys that this module adds to the top level of a scenario.
pub(super) const TOP_LEVEL_KEYS: &[Key] = &[key(
    "instances",
    Table(&INSTANCES),
    Derived("the defaults of its keys"),
    "How fast Auto Scaling groups replace instances, and how the kinds of instance differ in speed.",
)];

static INSTANCES: TableSchema = TableSchema {
    description: "The replacement and the boot of EC2 instances. The parameters of the group node_group cover the rest of an instance's lifecycle.",
    keys: &[
        key(
            "health_check_interval",
            Duration,
            Derived("2m"),
            "The interval at which an Auto Scaling group looks for stopped and terminated instances, and its wait between two batches of replacements. 0s replaces all at once. AWS does not publish it. The default is inferred from aws-samples/eks-workshop-v2, where replacements come 2 minutes apart.",
        ),
        key(
            "replacement_percent",
            Count(1, 100),
            Derived("10"),
            "The size of a batch of replacements, in percent of the group's desired size, and at least one instance. The default is from https://docs.aws.amazon.com/autoscaling/ec2/userguide/ec2-auto-scaling-health-checks.html. An instance maintenance policy can change it.",
        ),
        key(
            "auto_mode_boot_percent",
            Count(1, 1000),
            Derived("35"),
            "The boot time of an EKS Auto Mode node, in percent of node_group.boot_time. The default is calibrated to one test in Atom-oh/reactive_presentation: Ready after 15 s, against 40 s with Amazon Linux 2023.",
        ),
        key(
            "metal_delay",
            Duration,
            Derived("10m"),
            "The extra time that a bare metal instance needs, both to boot and to terminate. The default is assumed from reports of 5 to over 20 minutes: canonical/pycloudlib pull request 192, aws/aws-sdk-go issue 2039 and hashicorp/packer issue 6289.",
        ),
        key(
            "gpu_termination_delay",
            Duration,
            Derived("4m30s"),
            "The extra time that an instance with GPUs needs to terminate. The default is fitted to bottlerocket-os/bottlerocket issues 4250 and 4347, and aws/karpenter-provider-aws issues 7019 and 8310.",
        ),
        key(
            "fargate_unpack_rate",
            Count(1, 100_000),
            Derived("100"),
            "The rate at which one Fargate vCPU unpacks an image, in MiB per second, up to image.unpack_rate. The default is assumed from the speed of gzip on one core.",
        ),
        key(
            "memory_hang_percent",
            Count(0, 100),
            Derived("50"),
            "The chance, in percent, that a node hangs when growing pods use up its memory between two eviction checks. Otherwise the kernel OOM-kills a container in time. The default is assumed: awslabs/amazon-eks-ami issues 661 and 1145 report such hangs, but not how often they happen.",
        ),
        key(
            "system_disk_gib",
            Count(0, 1000),
            Derived("3"),
            "The part of a root volume that the operating system takes, in GiB. Bottlerocket and EKS Auto Mode have a separate volume for it. The default is assumed.",
        ),
    ],
};
