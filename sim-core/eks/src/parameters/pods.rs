//! Pods on their nodes: addresses, images, starts, evictions.

use super::*;

groups! {
    /// The VPC CNI: how many addresses it keeps on a node, and how it gets them from EC2.
    vpc_cni: VpcCniParameters {
        warm_eni_target: u64 = "1", "0..100", Documented, "aws/amazon-vpc-cni-k8s README.md: WARM_ENI_TARGET", "Free network interfaces that each node keeps; addresses for pods come with them.";
        warm_ip_target: u64 = "0", "0..1000", Documented, "aws/amazon-vpc-cni-k8s README.md: WARM_IP_TARGET is not set", "Free addresses that each node keeps, in place of free interfaces; 0 where that is not set.";
        minimum_ip_target: u64 = "0", "0..1000", Documented, "aws/amazon-vpc-cni-k8s README.md: MINIMUM_IP_TARGET is not set", "Addresses for pods that each node has at least, in place of free interfaces; 0 where that is not set.";
        warm_prefix_target: u64 = "1", "0..100", Documented, "aws/amazon-vpc-cni-k8s README.md: WARM_PREFIX_TARGET; config/master/aws-k8s-cni.yaml sets 1", "Free prefixes that each node keeps with prefix delegation.";
        prefix_delegation: bool = "false", "", Documented, "aws/amazon-vpc-cni-k8s README.md: ENABLE_PREFIX_DELEGATION", "Whether interfaces get prefixes of 16 addresses in place of single ones.";
        custom_networking: bool = "false", "", Documented, "aws/amazon-vpc-cni-k8s README.md: AWS_VPC_K8S_CNI_CUSTOM_NETWORK_CFG", "Whether the primary interface of a node has no addresses for pods.";
        ip_cooldown: SimDuration = "30s", "0s..1h", Documented, "aws/amazon-vpc-cni-k8s README.md: IP_COOLDOWN_PERIOD", "How long the address of a pod that has ended rests before another one gets it.";
        pool_check: SimDuration = "5s", "100ms..1h", Documented, "aws/amazon-vpc-cni-k8s pkg/ipamd/ipamd.go", "How often the VPC CNI looks if a node has the addresses that it wants.";
        pool_decrease_pause: SimDuration = "30s", "0s..1h", Documented, "aws/amazon-vpc-cni-k8s pkg/ipamd/ipamd.go", "How long addresses stay as they are before the VPC CNI gives some back.";
        eni_life: SimDuration = "60s", "0s..1d", Documented, "aws/amazon-vpc-cni-k8s pkg/ipamd/datastore/data_store.go: minENILifeTime", "How long the VPC CNI keeps an interface at least.";
        subnet_pause: SimDuration = "120s", "0s..1d", Documented, "aws/amazon-vpc-cni-k8s pkg/ipamd/ipamd.go", "How long the VPC CNI asks for nothing after a subnet had too few addresses.";
        assign_time: Law = "uniform(200ms, 800ms)", "0s..10m", Inferred, "aws/aws-eks-best-practices latest/bpg/networking/prefix-mode_linux.adoc: a prefix takes less than a second", "Time in which EC2 gives an interface more addresses or prefixes.";
        attach_time: Law = "uniform(2s, 10s)", "0s..10m", Inferred, "aws/aws-eks-best-practices latest/bpg/networking/prefix-mode_linux.adoc: up to 10 s", "Time in which EC2 creates another interface and attaches it.";
        retry_base: Law = "uniform(100ms, 500ms)", "1ms..1h", Documented, "aws/amazon-vpc-cni-k8s pkg/awsutils/awsutils.go", "First pause after an EC2 call that failed; it doubles from there.";
        retry_max: SimDuration = "60s", "1ms..1d", Documented, "aws/amazon-vpc-cni-k8s pkg/awsutils/awsutils.go", "Longest pause after EC2 calls that failed.";
        ec2_rate: f64 = "5", "0.001..100000", Documented, "https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-throttling.html: mutating actions", "Calls of one action of EC2 that an account may make in a second in the long run.";
        ec2_burst: u64 = "50", "1..100000", Documented, "https://docs.aws.amazon.com/ec2/latest/devguide/ec2-api-throttling.html: mutating actions", "Calls of one action of EC2 that an account may make at once.";
    }

    /// What a kubelet does when its node runs out of memory or disk space.
    eviction: EvictionParameters {
        memory_mib: u64 = "100", "0..1000000", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: hard eviction at memory.available below 100Mi; what is allocatable is less by it", "Free memory that a kubelet wants to see, MiB: below it, when pods use more than is allocatable, it evicts one after another.";
        disk_free: f64 = "0.1", "0..1", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: hard eviction at nodefs.available below 10%", "Share of its disk that a kubelet wants to see free: below it, it reports DiskPressure and evicts pods.";
        period: SimDuration = "10s", "1s..1h", Documented, "kubernetes/kubernetes pkg/kubelet/kubelet.go, evictionMonitoringPeriod", "How often a kubelet looks whether enough memory and disk space are free.";
        transition: SimDuration = "5m", "0s..1d", Documented, "kubernetes/kubernetes pkg/kubelet/apis/config/v1beta1/defaults.go, evictionPressureTransitionPeriod", "How long a node says MemoryPressure or DiskPressure after the last look that found too little free.";
        grace: SimDuration = "1s", "0s..1h", Documented, "kubernetes/kubernetes pkg/kubelet/eviction/eviction_manager.go, immediateEvictionGracePeriodSeconds", "Time that an evicted pod has to stop.";
        cleanup_time: Law = "uniform(1s, 3s)", "0s..30s", Inferred, "kubernetes/kubernetes pkg/kubelet/eviction/eviction_manager.go: it asks once a second, for 30 s at most; what the container runtime takes is a proposal", "Time from the end of an evicted pod to the kubelet's next look, once nothing is left of the pod.";
        growth_spread: f64 = "0.2", "0..1", Inferred, "assumed: pods of one workload get more or fewer requests; not measured", "How much faster or slower than the others a container leaks memory, as a share, either way.";
    }

    /// Images: their size, and what bounds their way to a node.
    image: ImageParameters {
        size_mib: u64 = "60", "0..100000", Inferred, "assumed: a small image; pulled alone it takes 0.5 to 3 s", "Size of an image as it is downloaded, MiB, where its workload does not say.";
        unpacked: f64 = "3", "1..100", Measured, "https://knechtions.com/improving-container-image-pull: an image of 3 GB that is 9 GB unpacked (2026)", "Size of an image's layers when they are unpacked, as a multiple of what is downloaded.";
        layers: u64 = "8", "1..127", Inferred, "assumed: a usual Dockerfile; not measured", "Layers of an image: each is asked for, and the last one is unpacked when all are there.";
        request_time: Law = "uniform(0.1s, 0.4s)", "0s..10m", Inferred, "assumed: a few requests, one after another, of some tens of milliseconds each", "Time until the registry has answered for a pull: token, manifest, configuration.";
        layer_rate: f64 = "85", "0.001..100000", Documented, "https://docs.aws.amazon.com/AmazonS3/latest/userguide/optimizing-performance-design-patterns.html: 85 to 90 MB/s for one request", "What one connection to a registry brings, MiB a second.";
        parallel_layers: u64 = "3", "1..100", Documented, "containerd/containerd docs/cri/config.md: max_concurrent_downloads", "Layers of an image that are downloaded at once.";
        node_bandwidth: f64 = "600", "0.001..100000", Inferred, "https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/ec2-instance-network-bandwidth.html: instances of up to 16 vCPUs have up to 5 to 10 Gbit/s for some minutes; their sustained bandwidth is lower", "What a node's network brings for all its pulls together, MiB a second.";
        unpack_rate: f64 = "125", "0.001..100000", Documented, "https://docs.aws.amazon.com/ebs/latest/userguide/general-purpose.html: baseline throughput of gp3", "What a node's disk takes of unpacked layers, MiB a second, all pulls together.";
        slowest_share: f64 = "0.25", "0.001..1", Measured, "https://knechtions.com/improving-container-image-pull: pulls of an image of 3 GB that is 9 GB unpacked take just under 5 min at the 95th and 99th percentile (2026)", "What the slowest pull of a hundred gets of these rates, as a share; half of all pulls get them whole, and none gets more.";
        serialize_pulls: bool = "false", "", Documented, "awslabs/amazon-eks-ami nodeadm/internal/kubelet/config.go: SerializeImagePulls is false; the kubelet's own default is true", "Whether a kubelet pulls one image after another.";
        parallel_pulls_max: u64 = "0", "0..1000", Documented, "https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/: maxParallelImagePulls is not set", "Images that a node pulls at once where it does not pull one after another; 0 for any number.";
        registry_qps: f64 = "5", "0.001..100000", Documented, "https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/: registryPullQPS", "Pulls that a kubelet begins in a second in the long run; one beyond is refused, and its pod backs off.";
        registry_burst: u64 = "10", "1..100000", Documented, "https://kubernetes.io/docs/reference/config-api/kubelet-config.v1beta1/: registryBurst", "Pulls that a kubelet begins at once.";
        ecr_token_rate: f64 = "500", "0.001..1000000", Documented, "https://docs.aws.amazon.com/AmazonECR/latest/userguide/service-quotas.html: GetAuthorizationToken", "Tokens that ECR gives to an account in a second.";
        ecr_token_life: SimDuration = "12h", "1m..1d", Documented, "https://docs.aws.amazon.com/AmazonECR/latest/userguide/registry_auth.html: a token is valid for 12 hours", "How long a node uses its token for ECR.";
        ecr_manifest_rate: f64 = "2000", "0.001..1000000", Documented, "https://docs.aws.amazon.com/AmazonECR/latest/userguide/service-quotas.html: BatchGetImage", "Manifests that ECR gives to an account in a second.";
        ecr_layer_rate: f64 = "3000", "128..1000000", Documented, "https://docs.aws.amazon.com/AmazonECR/latest/userguide/service-quotas.html: GetDownloadUrlForLayer", "Layers for which ECR gives a way to download them to an account in a second.";
        public_pulls: u64 = "100", "0..1000000", Documented, "https://docs.docker.com/docker-hub/usage/: anonymous pulls of an IPv4 address in 6 hours", "Pulls that a public registry lets each address do in a period; 0 without a limit, as with a paid account.";
        public_period: SimDuration = "6h", "1s..30d", Documented, "https://docs.docker.com/docker-hub/usage/", "The period of a public registry's limit; what was used comes back evenly.";
    }

    /// The start and end of a pod on its node.
    pod: PodParameters {
        sandbox_time: Law = "uniform(0.3s, 1.5s)", "0s..10m", Inferred, "kubernetes/community sig-scalability/slos/pod_startup_latency.md: part of the 5 s in which a pod is to start", "Time for a pod's sandbox and address.";
        start_time: Law = "uniform(0.2s, 1s)", "0s..1h", Inferred, "kubernetes/community sig-scalability/slos/pod_startup_latency.md: part of the 5 s in which a pod is to start", "Time to create and start a pod's containers.";
        start_cpu: SimDuration = "0.5s", "0s..10m", Measured, "kubernetes/kubernetes issue 31143: 105 pods that are created together on a node of one vCPU run after 60 s, where the kubelet's client does not hold them up", "CPU time that the start of a pod takes of its node: sandbox, network and containers. Pods that start together share its vCPUs.";
        readiness_delay: Law = "uniform(0s, 10s)", "0s..1h", Documented, "kubernetes/kubernetes pkg/apis/core/v1/defaults.go: SetDefaults_Probe, a period of 10 s and no initial delay", "Time from a running container to its first passed readiness probe.";
        termination_grace: SimDuration = "30s", "0s..1h", Documented, "https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/: terminationGracePeriodSeconds", "Time that a deleted pod takes to go, at most.";
        restart_backoff_base: SimDuration = "10s", "100ms..1h", Documented, "https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/: container restarts", "Pause before a container that has crashed twice starts again, after a first start without one; it doubles from there.";
        restart_backoff_max: SimDuration = "300s", "100ms..1d", Documented, "kubernetes/kubernetes pkg/kubelet/kubelet.go, MaxCrashLoopBackOff", "Longest pause before a container that has crashed starts again; twice that without a crash, and pauses begin anew.";
        endpoint_propagation: Law = "uniform(1s, 3s)", "0s..10m", Documented, "aws/aws-eks-best-practices latest/bpg/scalability/cluster-services.adoc: 1 to 10 s by cluster size", "Time from a written EndpointSlice to kube-proxies that act on it.";
    }
}
