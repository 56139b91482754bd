//! Instances and their groups: EC2, Auto Scaling, zonal shifts.

use super::*;

groups! {
    /// The API of EC2, for the whole account and region.
    ec2: Ec2Parameters {
        run_instances_burst: u64 = "1000", "1..100000", Documented, "https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-throttling.html: resource tokens of RunInstances", "Number of instances that the account can launch in a burst.";
        run_instances_rate: f64 = "2", "0.001..100000", Documented, "https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-throttling.html: resource tokens of RunInstances", "Number of instances per second that the account can launch after the burst.";
    }

    /// Instances, and the Auto Scaling group that replaces them.
    node_group: NodeGroupParameters {
        replace_instances: bool = "true", "", Documented, "https://docs.aws.amazon.com/autoscaling/ec2/userguide/ec2-auto-scaling-health-checks.html: impaired instances are replaced", "Whether the Auto Scaling group replaces failed instances.";
        impaired_detection: Law = "lognormal(median 240s, p95 600s)", "0s..1d", Inferred, "https://docs.aws.amazon.com/autoscaling/ec2/userguide/ec2-auto-scaling-health-checks.html: an instance whose system status check fails is terminated, and another one launched, even if EC2 has no capacity. Checks run every minute, but how many must fail is not published. The default is assumed. Medians from 2 min (two checks) to 20 min are plausible: after a 20 min power loss in us-east-2 on 28 July 2022, instances were restarted rather than replaced", "Time from an instance failure until its Auto Scaling group terminates it and launches a replacement.";
        launch_time: Law = "1s", "0s..1h", Measured, "awslabs/node-latency-for-k8s README.md", "Time from a launch request until the instance starts to boot.";
        boot_time_windows: Law = "lognormal(median 290s, p95 400s)", "0s..1h", Measured, "https://hackernoon.com/how-i-reduced-eks-windows-node-start-time-from-5-min-to-90s: 5 min for a standard node; the spread is assumed", "Time from the start of a Windows instance's boot until its kubelet registers. It applies by `amiFamily` or the label `kubernetes.io/os`.";
        boot_time: Law = "lognormal(median 33s, p95 70s, floor 19s)", "0s..1h", Inferred, "awslabs/node-latency-for-k8s README.md and aws/karpenter-provider-aws issues 3102 and 6165: fitted so that launch to Ready has median 38 s, 95th percentile 75 s, floor 24 s", "Time from the start of an instance's boot until its kubelet registers, for Amazon Linux 2023 on a general-purpose instance.";
        boot_factor_amazon_linux_2: f64 = "0.73", "0.1..10", Measured, "aws/karpenter-provider-aws pull request 3827: Ready 28 to 31 s after the launch of five instances with Amazon Linux 2", "Boot time with Amazon Linux 2, as a multiple of `boot_time`.";
        boot_factor_bottlerocket: f64 = "1.2", "0.1..10", Measured, "keikoproj/instance-manager pull request 290: 41 s from the change of the group's size to the kubelet's first request, one instance", "Boot time with Bottlerocket, as a multiple of `boot_time`.";
        boot_factor_storage: f64 = "2", "0.1..10", Measured, "aws/karpenter-provider-aws pull request 3827: an i3.large is Ready after 54 s, where others take 28 to 31 s; most of that is its boot", "Boot time of a storage-optimized instance (i3, i4i), as a multiple of `boot_time`.";
        instance_store_raid: bool = "false", "", Documented, "awslabs/amazon-eks-ami nodeadm/doc/api.md: LocalStorageOptions, local disks are set up on request only", "Whether nodes combine their instance store disks into a RAID 0 array before they join the cluster.";
        raid_time: Law = "uniform(6s, 10s)", "0s..10m", Measured, "aws/karpenter-provider-aws pull request 3827: 6 s on c6id, 10 s on c5ad and i3", "Time to set up the RAID 0 array on an instance that has instance store disks.";
        cni_time: Law = "uniform(3s, 5s)", "0s..10m", Measured, "awslabs/node-latency-for-k8s README.md", "Time from when the kubelet sees its VPC CNI pod until the network is initialized and the node becomes Ready. Without a CNI DaemonSet, it is measured from the node's registration.";
        spot_notice: SimDuration = "120s", "0s..1h", Documented, "https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/spot-instance-termination-notices.html", "Time from a Spot Instance interruption notice until the instance is terminated.";
        graceful_shutdown: ByVersion = "auto", "", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: since Kubernetes 1.34, in Amazon Linux 2023", "Whether graceful node shutdown gives pods time to stop when their instance is terminated. `auto` follows the kubelet version and the AMI.";
        shutdown_grace: SimDuration = "150s", "0s..1h", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: shutdownGracePeriod", "Total time that pods have to stop in a graceful node shutdown.";
        shutdown_grace_critical: SimDuration = "30s", "0s..1h", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: shutdownGracePeriodCriticalPods", "Final part of `shutdown_grace` that is reserved for critical pods.";
        shutdown_end: SimDuration = "1s", "0s..1h", Inferred, "assumed: systemd stops the units once the kubelet releases its inhibitor lock; not measured", "Time from the exit of the last pod in a graceful node shutdown until the instance stops. The kubelet reports that pod's status in this time.";
        power_return_spread: Law = "uniform(0s, 5m)", "0s..1d", Inferred, "assumed: instances recover gradually after power returns, as in https://aws.amazon.com/premiumsupport/technology/pes/", "Time from the return of power in a zone until each instance starts.";
        update_setup: Law = "uniform(60s, 150s)", "0s..1h", Inferred, "aws/containers-roadmap issue 1560: six new instances had appeared after 5 to 6 min; the default is that time minus their launch", "Time from the start of a managed node group update until its first launch.";
        update_wait: SimDuration = "0s", "0s..1h", Inferred, "aws/containers-roadmap issue 1560 saw about 20 min in 2021; the cause is not published", "Delay in a managed node group update between the new nodes becoming Ready and the first drain.";
        update_look: Law = "uniform(5s, 15s)", "100ms..10m", Inferred, "aws-quickstart/quickstart-amazon-eks-cluster-resource-provider issue 377: 5 min for a node, more than the sum of the parts; the interval is assumed", "Interval at which EKS checks the progress of a managed node group update.";
        update_drain_limit: SimDuration = "15m", "1m..1d", Documented, "awsdocs/amazon-eks-user-guide latest/ug/nodes/managed-node-update-behavior.adoc", "Drain timeout in a managed node group update. After it, the update fails with PodEvictionFailure, or a forced update deletes the pods.";
        update_settle: SimDuration = "60s", "0s..1h", Documented, "awsdocs/amazon-eks-user-guide latest/ug/nodes/managed-node-update-behavior.adoc", "Delay after the last pod has left an old node, which lets load balancers deregister it.";
        terminate_time: Law = "uniform(30s, 60s)", "0s..1h", Inferred, "assumed: EC2 shuts an instance down in about a minute; not measured", "Time from the termination request for an old node's instance until it is terminated.";
        drain_limit: SimDuration = "15m", "0s..1d", Documented, "awsdocs/amazon-eks-user-guide latest/ug/nodes/managed-node-groups.adoc: when the group scales in or rebalances its zones, a node is terminated after 15 min even if pods still run on it", "Drain timeout when a managed node group scales in or rebalances.";
        rebalance: bool = "true", "", Documented, "https://docs.aws.amazon.com/autoscaling/ec2/userguide/auto-scaling-benefits.html: enabled unless the AZRebalance process is suspended", "Whether Auto Scaling groups rebalance their zones (AZRebalance). They launch in zones with fewer instances, and then terminate in zones with more.";
        rebalance_look: Law = "uniform(1m, 5m)", "1s..1d", Inferred, "assumed: within minutes of a zone's return; not published", "Time until an Auto Scaling group detects unbalanced zones. It is also the retry interval while launches fail in the zone that lacks instances.";
        in_service: Law = "uniform(20s, 32s)", "0s..1h", Measured, "spacelift-io/terraform-aws-spacelift-workerpool-on-ec2 pull request 97 and aws/containers-roadmap issue 1453: 23 and 29 s in logs of groups that rebalanced", "Time from a rebalancing launch until the instance is InService and the group terminates another one.";
        repair_after: SimDuration = "30m", "1m..30d", Documented, "awsdocs/amazon-eks-user-guide latest/ug/nodes/node-repair.adoc: the Ready condition", "How long a node must be NotReady before EKS node auto repair replaces it, in managed node groups with `auto_repair`.";
        repair_look: Law = "uniform(10s, 1m)", "1s..1h", Inferred, "assumed: every minute; not published", "Time until node auto repair handles an eligible node. It is also the retry interval while repairs are suspended.";
        repair_small_group: u64 = "5", "0..100000", Documented, "awsdocs/amazon-eks-user-guide latest/ug/nodes/node-repair.adoc", "Largest node group size at which node auto repair ignores the fraction of NotReady nodes.";
        repair_unhealthy_max: f64 = "0.2", "0..1", Documented, "awsdocs/amazon-eks-user-guide latest/ug/nodes/node-repair.adoc", "Fraction of NotReady nodes in a larger node group above which node auto repair is suspended.";
        launch_failure_retry: SimDuration = "30s", "1s..1h", Inferred, "assumed: the group retries promptly in another zone; not published", "Delay before an Auto Scaling group retries after no zone had capacity.";
    }

    /// Zonal autoshift.
    zonal_shift: ZonalShiftParameters {
        autoshift: bool = "true", "", Inferred, "awsdocs/amazon-eks-user-guide latest/ug/clusters/zone-shift.adoc: it applies to clusters with zonal shift once zonal autoshift is configured, which is assumed", "Whether zonal autoshift is enabled. AWS then shifts a cluster that has zonal shift enabled away from a zone that it considers impaired.";
        detection: Law = "uniform(3m, 7m)", "0s..1d", Documented, "https://docs.aws.amazon.com/fis/latest/userguide/az-availability-scenario.html: the autoshift begins 5 min after the fault; the spread is assumed", "Time from the impairment of a zone to the autoshift.";
        recovery: Law = "uniform(2m, 15m)", "0s..1d", Inferred, "https://docs.aws.amazon.com/r53recovery/latest/dg/arc-zonal-autoshift.how-it-works.start-stop-auto.html: AWS ends an autoshift when it finds the zone recovered; the time is assumed", "Time from the end of an impairment to the end of the autoshift.";
    }
}
