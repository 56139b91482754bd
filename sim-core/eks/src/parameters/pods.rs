//! Parameters of pod IP addresses, image pulls, pod startup and node-pressure eviction.

use super::*;

parameter_groups! {
    /// The VPC CNI: warm pool targets and IP address allocation from EC2.
    vpc_cni: VpcCniParameters {
        warm_eni_target: u64 = "1", "0..100", Documented, "aws/amazon-vpc-cni-k8s README.md: WARM_ENI_TARGET", "Number of spare network interfaces, with their IP addresses, that each node keeps.";
        warm_ip_target: u64 = "0", "0..1000", Documented, "aws/amazon-vpc-cni-k8s README.md: WARM_IP_TARGET is not set", "Number of spare IP addresses that each node keeps instead of spare network interfaces. 0 means not set.";
        minimum_ip_target: u64 = "0", "0..1000", Documented, "aws/amazon-vpc-cni-k8s README.md: MINIMUM_IP_TARGET is not set", "Minimum number of pod IP addresses on each node. It overrides `warm_eni_target`. 0 means not set.";
        warm_prefix_target: u64 = "1", "0..100", Documented, "aws/amazon-vpc-cni-k8s README.md: WARM_PREFIX_TARGET; config/master/aws-k8s-cni.yaml sets 1", "Number of spare prefixes that each node keeps with prefix delegation.";
        prefix_delegation: bool = "false", "", Documented, "aws/amazon-vpc-cni-k8s README.md: ENABLE_PREFIX_DELEGATION", "Whether network interfaces get /28 prefixes of 16 addresses instead of single addresses.";
        custom_networking: bool = "false", "", Documented, "aws/amazon-vpc-cni-k8s README.md: AWS_VPC_K8S_CNI_CUSTOM_NETWORK_CFG", "Whether custom networking is enabled, so that pods get no addresses from a node's primary network interface.";
        ip_cooldown: SimDuration = "30s", "0s..1h", Documented, "aws/amazon-vpc-cni-k8s README.md: IP_COOLDOWN_PERIOD", "Time before the IP address of a deleted pod can be reused.";
        pool_check: SimDuration = "5s", "100ms..1h", Documented, "aws/amazon-vpc-cni-k8s pkg/ipamd/ipamd.go", "How often the VPC CNI checks whether a node's IP address pool meets its targets.";
        pool_decrease_pause: SimDuration = "30s", "0s..1h", Documented, "aws/amazon-vpc-cni-k8s pkg/ipamd/ipamd.go", "Minimum time after a change of the IP address pool before the VPC CNI releases addresses.";
        eni_life: SimDuration = "60s", "0s..1d", Documented, "aws/amazon-vpc-cni-k8s pkg/ipamd/datastore/data_store.go: minENILifeTime", "Minimum time for which the VPC CNI keeps a network interface.";
        subnet_pause: SimDuration = "120s", "0s..1d", Documented, "aws/amazon-vpc-cni-k8s pkg/ipamd/ipamd.go", "How long the VPC CNI stops requesting addresses after a subnet has run out of them.";
        assign_time: Distribution = "uniform(200ms, 800ms)", "0s..10m", Inferred, "aws/aws-eks-best-practices latest/bpg/networking/prefix-mode_linux.adoc: a prefix takes less than a second", "Time that EC2 takes to assign more addresses or prefixes to a network interface.";
        attach_time: Distribution = "uniform(2s, 10s)", "0s..10m", Inferred, "aws/aws-eks-best-practices latest/bpg/networking/prefix-mode_linux.adoc: up to 10 s", "Time that EC2 takes to create and attach a network interface.";
        retry_base: Distribution = "uniform(100ms, 500ms)", "1ms..1h", Documented, "aws/amazon-vpc-cni-k8s pkg/awsutils/awsutils.go", "Initial backoff after a failed EC2 call. It doubles after each failure.";
        retry_max: SimDuration = "60s", "1ms..1d", Documented, "aws/amazon-vpc-cni-k8s pkg/awsutils/awsutils.go", "Maximum backoff after failed EC2 calls.";
        ec2_rate: f64 = "5", "0.001..100000", Documented, "https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-throttling.html: mutating actions", "Sustained rate limit of each EC2 API action for the account, in calls per second.";
        ec2_burst: u64 = "50", "1..100000", Documented, "https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-throttling.html: mutating actions", "Burst limit of each EC2 API action for the account, in calls.";
    }

    /// Node-pressure eviction for memory and disk.
    eviction: EvictionParameters {
        memory_mib: u64 = "100", "0..1000000", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: hard eviction at memory.available below 100Mi; it is subtracted from the allocatable memory", "Hard eviction threshold for `memory.available`, in MiB. It is reached when pods use more than the allocatable memory, and the kubelet then evicts them one at a time.";
        disk_free: f64 = "0.1", "0..1", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: hard eviction at nodefs.available below 10%", "Hard eviction threshold for `nodefs.available`, as a fraction of the disk. Below it, the kubelet reports DiskPressure and evicts pods.";
        period: SimDuration = "10s", "1s..1h", Documented, "kubernetes/kubernetes pkg/kubelet/kubelet.go, evictionMonitoringPeriod", "How often the kubelet checks the eviction thresholds.";
        transition: SimDuration = "5m", "0s..1d", Documented, "kubernetes/kubernetes pkg/kubelet/apis/config/v1beta1/defaults.go, evictionPressureTransitionPeriod", "How long a node keeps reporting MemoryPressure or DiskPressure after a threshold was last crossed.";
        grace: SimDuration = "1s", "0s..1h", Documented, "kubernetes/kubernetes pkg/kubelet/eviction/eviction_manager.go, immediateEvictionGracePeriodSeconds", "Grace period of a pod in a hard eviction.";
        cleanup_time: Distribution = "uniform(1s, 3s)", "0s..30s", Inferred, "kubernetes/kubernetes pkg/kubelet/eviction/eviction_manager.go: it polls once a second for up to 30 s; the container runtime's time is assumed", "Time from the exit of an evicted pod until it is cleaned up and the kubelet checks the thresholds again.";
        growth_spread: f64 = "0.2", "0..1", Inferred, "assumed: the pods of a workload get different amounts of traffic; not measured", "Maximum relative deviation of a container's memory leak rate from that of its workload.";
    }

    /// Image sizes and pull limits.
    image: ImageParameters {
        size_mib: u64 = "60", "0..100000", Inferred, "assumed: a small image; a single pull takes 0.5 to 3 s", "Compressed size of an image in MiB, unless its workload sets one.";
        unpacked: f64 = "3", "1..100", Measured, "https://knechtions.com/improving-container-image-pull: an image of 3 GB that is 9 GB unpacked (2026)", "Unpacked size of an image, as a multiple of its compressed size.";
        layers: u64 = "8", "1..127", Inferred, "assumed: a typical Dockerfile; not measured", "Number of layers in an image. Each is requested separately, and the last is unpacked after all are downloaded.";
        request_time: Distribution = "uniform(0.1s, 0.4s)", "0s..10m", Inferred, "assumed: a few sequential requests of tens of milliseconds each", "Time for the registry requests that precede a download: token, manifest and configuration.";
        layer_rate: f64 = "85", "0.001..100000", Documented, "https://docs.aws.amazon.com/AmazonS3/latest/userguide/optimizing-performance-design-patterns.html: 85 to 90 MB/s for one request", "Throughput of one connection to a registry, in MiB per second.";
        parallel_layers: u64 = "3", "1..100", Documented, "containerd/containerd docs/cri/config.md: max_concurrent_downloads", "Number of an image's layers that are downloaded in parallel.";
        node_bandwidth: f64 = "600", "0.001..100000", Inferred, "https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/ec2-instance-network-bandwidth.html: instances of up to 16 vCPUs have up to 5 to 10 Gbit/s for some minutes; their sustained bandwidth is lower", "Network throughput of a node for all its image pulls, in MiB per second.";
        unpack_rate: f64 = "125", "0.001..100000", Documented, "https://docs.aws.amazon.com/ebs/latest/userguide/general-purpose.html: baseline throughput of gp3", "Disk throughput of a node for unpacking the layers of all its image pulls, in MiB per second.";
        slowest_share: f64 = "0.25", "0.001..1", Measured, "https://knechtions.com/improving-container-image-pull: pulls of an image of 3 GB that is 9 GB unpacked take just under 5 min at the 95th and 99th percentile (2026)", "Speed of the slowest 1 % of image pulls, as a fraction of the configured rates. Half of all pulls reach the full rates, and none exceeds them.";
        serialize_pulls: bool = "false", "", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: SerializeImagePulls is false; the kubelet's own default is true", "Whether the kubelet pulls images one at a time.";
        parallel_pulls_max: u64 = "0", "0..1000", Documented, "https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/: maxParallelImagePulls is not set", "Maximum number of parallel image pulls on a node, unless pulls are serialized. 0 means no limit.";
        registry_qps: f64 = "5", "0.001..100000", Documented, "https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/: registryPullQPS", "Sustained rate of image pulls per second on a node. A pull above the limit fails, and its pod backs off.";
        registry_burst: u64 = "10", "1..100000", Documented, "https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/: registryBurst", "Burst of image pulls on a node.";
        ecr_token_rate: f64 = "500", "0.001..1000000", Documented, "https://docs.aws.amazon.com/AmazonECR/latest/userguide/service-quotas.html: GetAuthorizationToken", "ECR rate limit for authorization tokens, per second and account.";
        ecr_token_life: SimDuration = "12h", "1m..1d", Documented, "https://docs.aws.amazon.com/AmazonECR/latest/userguide/registry_auth.html: a token is valid for 12 hours", "How long a node reuses its ECR authorization token.";
        ecr_manifest_rate: f64 = "2000", "0.001..1000000", Documented, "https://docs.aws.amazon.com/AmazonECR/latest/userguide/service-quotas.html: BatchGetImage", "ECR rate limit for image manifests, per second and account.";
        ecr_layer_rate: f64 = "3000", "128..1000000", Documented, "https://docs.aws.amazon.com/AmazonECR/latest/userguide/service-quotas.html: GetDownloadUrlForLayer", "ECR rate limit for layer download URLs, per second and account.";
        public_pulls: u64 = "100", "0..1000000", Documented, "https://docs.docker.com/docker-hub/usage/: anonymous pulls per IPv4 address in 6 hours", "Number of pulls that a public registry allows per IP address and period. 0 means no limit, as with a paid account.";
        public_period: SimDuration = "6h", "1s..30d", Documented, "https://docs.docker.com/docker-hub/usage/", "Period of a public registry's pull limit. The allowance refills at a constant rate.";
    }

    /// Pod startup and shutdown.
    pod: PodParameters {
        sandbox_time: Distribution = "uniform(0.3s, 1.5s)", "0s..10m", Inferred, "kubernetes/community sig-scalability/slos/pod_startup_latency.md: part of the 5 s pod startup SLO", "Time to create a pod's sandbox and assign its IP address.";
        start_time: Distribution = "uniform(0.2s, 1s)", "0s..1h", Inferred, "kubernetes/community sig-scalability/slos/pod_startup_latency.md: part of the 5 s pod startup SLO", "Time to create and start a pod's containers.";
        start_cpu: SimDuration = "0.5s", "0s..10m", Measured, "kubernetes/kubernetes issue 31143: 105 pods that are created together on a node of one vCPU run after 60 s, if the kubelet's API rate limit does not delay them", "CPU time that a node spends on starting a pod's sandbox, network and containers. Pods that start together share the node's vCPUs.";
        readiness_delay: Distribution = "uniform(0s, 10s)", "0s..1h", Documented, "kubernetes/kubernetes pkg/apis/core/v1/defaults.go: SetDefaults_Probe, a period of 10 s and no initial delay", "Time from the start of a container until its first successful readiness probe.";
        termination_grace: SimDuration = "30s", "0s..1h", Documented, "https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/: terminationGracePeriodSeconds", "Default termination grace period: the maximum time that a deleted pod takes to stop.";
        restart_backoff_base: SimDuration = "10s", "100ms..1h", Documented, "https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/: container restarts", "Initial CrashLoopBackOff delay. The first restart is immediate, the second has this delay, and each further one doubles it.";
        restart_backoff_max: SimDuration = "300s", "100ms..1d", Documented, "kubernetes/kubernetes pkg/kubelet/kubelet.go, MaxCrashLoopBackOff", "Maximum CrashLoopBackOff delay. The backoff is reset after twice this time without a crash.";
        endpoint_propagation: Distribution = "uniform(1s, 3s)", "0s..10m", Documented, "aws/aws-eks-best-practices latest/bpg/scalability/cluster-services.adoc: 1 to 10 s depending on the cluster size", "Time from an EndpointSlice update until kube-proxy has applied it.";
    }
}
