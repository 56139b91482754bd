//! The API servers: what requests cost, who is admitted, how servers come, grow and go.

use super::*;

groups! {
    /// The API servers.
    api_server: ApiServerParameters {
        count: u64 = "2", "1..12", Documented, "aws/aws-eks-best-practices latest/bpg/reliability/controlplane.adoc: at least two", "API servers when the run begins: up to three have a zone each, more are spread evenly.";
        cores: u64 = "4", "1..128", Inferred, "assumed: 4 vCPUs in the smallest standard control plane; not published", "Cores of one API server.";
        time_slice: SimDuration = "10ms", "1us..1s", Documented, "golang/go src/runtime/proc.go: forcePreemptNS, a goroutine that has run for 10 ms is preempted", "How long a job runs on a core while others wait, before it goes to the tail of the queue.";
        get_cpu: Law = "lognormal(median 0.37ms, p95 0.74ms)", "0s..10s", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs", "CPU time of a GET on the core that serves it, besides its bytes and what it wakes up.";
        watch_cpu: Law = "lognormal(median 0.37ms, p95 0.74ms)", "0s..10s", Inferred, "assumed: as a GET; not measured", "CPU time of the start of one watch.";
        list_cpu: Law = "lognormal(median 0.32ms, p95 0.64ms)", "0s..10s", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs", "CPU time of a LIST, besides its objects.";
        list_object_cpu: SimDuration = "500ns", "0s..10ms", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs: 9 us (8 to 10) for each object of 1 KiB, of which encoding and compression take 8.5", "CPU time of a LIST for each object that it answers with, besides encoding and compressing its bytes.";
        list_skip_cpu: SimDuration = "300ns", "0s..1ms", Inferred, "assumed: the watch cache holds labels and fields ready to be compared; not measured", "CPU time of a LIST for each object that it looks at and does not answer with.";
        create_cpu: Law = "lognormal(median 0.52ms, p95 1.04ms)", "0s..10s", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs", "CPU time of a CREATE, before and after etcd together, besides its bytes and what it wakes up.";
        update_cpu: Law = "lognormal(median 0.68ms, p95 1.36ms)", "0s..10s", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs", "CPU time of an UPDATE, before and after etcd together, besides its bytes and what it wakes up.";
        patch_cpu: Law = "lognormal(median 0.95ms, p95 1.9ms)", "0s..10s", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs", "CPU time of a PATCH, before and after etcd together, besides its bytes and what it wakes up.";
        delete_cpu: Law = "lognormal(median 0.5ms, p95 1ms)", "0s..10s", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs", "CPU time of a DELETE, before and after etcd together, besides its bytes and what it wakes up.";
        wake_up_cpu: SimDuration = "250us", "0s..1s", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs: a write takes about half as much CPU when many are in flight", "CPU time that an idle API server spends on waking up and looking for work, for each request and each change that comes back from etcd. It delays nobody, and the busier the cores, the less of it is spent.";
        memory_gib: f64 = "16", "0.5..4096", Inferred, "assumed: 4 vCPUs and 16 GiB in the smallest standard control plane; not published", "Memory of one API server, GiB: beyond it the process is killed.";
        base_memory_gib: f64 = "1", "0..4096", Inferred, "assumed: a server of an empty cluster holds some hundred MB; not measured", "Memory that an API server takes besides objects, GiB.";
        cache_memory_factor: f64 = "3", "0..100", Inferred, "assumed: decoded objects take a few times their bytes; not measured", "Bytes of memory for each byte of an object in the watch cache.";
        list_memory_factor: f64 = "2", "0..100", Inferred, "kubernetes/enhancements keps/sig-api-machinery/3157-watch-list/README.md: five copies before lists were streamed, a tenth of that where they are; assumed between the two", "Bytes of memory for each byte of a LIST's answer, while it is served.";
        watch_event_cpu: SimDuration = "25us", "0s..1s", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs", "CPU time of an API server for each watcher of a committed change. Watchers are served one after another.";
        watch_batch_cpu: SimDuration = "1ms", "0s..1s", Inferred, "assumed: so that a change with few watchers is no event of its own; of no weight in results", "CPU time for watchers that is gathered before it becomes a job on the cores.";
        json_mb_per_s: f64 = "200", "1..10000", Measured, "kubernetes/kubernetes pull request 141586: 100 pods of 14 kB in 6.9 ms; ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs", "Megabytes of JSON that a core encodes per second for an answer.";
        write_mb_per_s: f64 = "45", "0.1..10000", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs, objects of 1 and 100 KiB", "Megabytes of JSON that a core takes through a CREATE or an UPDATE per second: it decodes, admits, compares and encodes the object. A PATCH does so twice.";
        cache_mb_per_s: f64 = "85", "0.1..10000", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: measured on Kubernetes 1.36.2 and etcd 3.6.13, one client, 2 vCPUs, objects of 1 and 100 KiB", "Megabytes of changed objects that a core decodes per second for the watch cache. Every API server does that for every change.";
        protobuf_speedup: f64 = "3", "1..100", Inferred, "assumed: two to four times as fast as JSON; not measured", "How much faster a core encodes and decodes protobuf, which built-in components speak.";
        gzip_mb_per_s: f64 = "300", "1..10000", Measured, "kubernetes/kubernetes pull request 141586 (480 MB/s, equal pods at level 1) and issue 104071 (150 MB/s, level 4): between the two", "Megabytes that a core compresses per second.";
        gzip_from_bytes: u64 = "131072", "0..1000000000000", Documented, "kubernetes/apiserver pkg/endpoints/handlers/responsewriters/writers.go: defaultGzipThresholdBytes", "Bytes above which an answer is compressed.";
        readyz_etcd_timeout: SimDuration = "2s", "10ms..1m", Documented, "kubernetes/apiserver pkg/storage/storagebackend/config.go: DefaultReadinessTimeout", "How long `/readyz` waits for etcd before it fails.";
        lists_from_cache: bool = "true", "", Documented, "https://www.kubernetes.dev/resources/keps/2340/", "Whether the watch cache answers consistent LISTs, as since Kubernetes 1.31. If not, etcd reads every object and the API server decodes it, whatever the LIST selects.";
        list_progress: Law = "100ms", "0s..10s", Documented, "kubernetes/apiserver pkg/storage/cacher/progress/watch_progress.go: progressRequestPeriod", "Pause of an API server between two questions to etcd how far the cache of a resource is: a consistent list waits for the next one where the last write was of another resource.";
        list_freshness_wait: SimDuration = "3s", "10ms..1m", Documented, "kubernetes/apiserver pkg/storage/cacher/watch_cache.go: blockTimeout", "How long a consistent list waits for a cache that is fresh enough before it fails.";
        request_timeout: SimDuration = "60s", "1s..1h", Documented, "kubernetes/apiserver pkg/server/config.go", "Time after which the API server gives up a request, counted from its start at the client.";
        watch_delay: Law = "uniform(50us, 500us)", "0s..1m", Measured, "ekssim/ekssim sim-core/eks/tests/validation/m1_request_costs.rs: on Kubernetes 1.36.2 the event comes with the answer to the write; and one way through the network", "Time from a committed change to the first watcher that learns of it; the others follow as the cores of the API server serve them.";
        start_time: Law = "uniform(20s, 60s)", "0s..1h", Inferred, "assumed: start of the instance and the process, first lists; not published", "Time from power to an API server that answers.";
        restart_time: Law = "uniform(10s, 30s)", "0s..1h", Inferred, "assumed: the kubelet's first restart of a static pod comes at once, then the process starts and lists; not published", "Time from the crash of an API server's process on a living machine to a process that answers again.";
    }

    /// Sizes of objects in the API.
    object_bytes: ObjectBytesParameters {
        pod: u64 = "5000", "100..1500000", Documented, "https://kubernetes.io/blog/2016/03/1000-nodes-and-beyond-updates-to-kubernetes-performance-and-scalability-in-12/: 150 MB for 30,000 pods", "Bytes of a pod.";
        node: u64 = "15000", "100..1500000", Inferred, "assumed: a node lists up to 50 images and its conditions; not measured", "Bytes of a node.";
        lease: u64 = "600", "100..1500000", Inferred, "assumed: a holder's name and two times, with managed fields; not measured", "Bytes of the lease of a node or of a leader.";
        workload: u64 = "4000", "100..1500000", Inferred, "assumed: a pod template, status and managed fields; not measured", "Bytes of a Deployment or a ReplicaSet.";
        endpoint_slice: u64 = "25000", "100..1500000", Inferred, "assumed: a hundred endpoints of some 250 bytes; not measured", "Bytes of an EndpointSlice.";
        applied: u64 = "5000", "100..10000000", Inferred, "assumed: a Deployment with some annotations", "Bytes of an object that a CI job applies.";
        revision: u64 = "200", "0..100000", Inferred, "assumed: key, versions and the pages of the file that are not full; not measured", "Bytes that etcd's database takes for a revision besides the object.";
        other: u64 = "20000000", "0..100000000000", Inferred, "assumed: CustomResourceDefinitions, ConfigMaps, Secrets, Helm's releases and an hour of events", "Bytes of all objects that are not modelled one by one.";
    }

    /// The watch cache of an API server.
    watch_cache: WatchCacheParameters {
        window_min: u64 = "100", "1..10000000", Documented, "kubernetes/apiserver pkg/storage/cacher/watch_cache_history.go: defaultLowerBoundCapacity", "Changes of a resource that are kept at least.";
        window_max: u64 = "102400", "1..10000000", Documented, "kubernetes/apiserver pkg/storage/cacher/watch_cache_history.go: defaultUpperBoundCapacity", "Changes of a resource that are kept at most.";
        window_time: SimDuration = "75s", "1s..1h", Documented, "kubernetes/apiserver pkg/storage/cacher/cacher.go: DefaultEventFreshDuration", "Time whose changes the window grows to hold.";
        retry_after: SimDuration = "1s", "0s..1h", Documented, "kubernetes/apiserver pkg/storage/cacher/watch_cache.go: resourceVersionTooHighRetrySeconds", "What a LIST or watch that comes before the cache is filled is told to wait.";
        refuses_until_filled: ByVersion = "auto", "", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/feature-gates/: ResilientWatchCacheInitialization, since Kubernetes 1.31", "Whether a server that has just started answers the LISTs and watches of informers 429 until its cache is filled, or serves them at once: `auto` asks its version.";
    }

    /// Authentication: whose an IAM token is.
    authentication: AuthenticationParameters {
        cache_ttl: SimDuration = "120s", "0s..1d", Inferred, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-apiserver/: --authentication-token-webhook-cache-ttl; what EKS uses is not published, and identities that are served for hours have been seen", "How long an API server remembers whose an IAM token is: how long kubelets survive an outage of STS.";
        token_renewal: SimDuration = "14m", "1m..15m", Documented, "kubernetes-sigs/aws-iam-authenticator pkg/token/token.go: tokens live for 15 min, clients renew them a minute before", "How long a kubelet uses one token; a new one is not remembered yet.";
        sts_latency: Law = "lognormal(median 20ms, p95 85ms)", "0s..1m", Inferred, "assumed: 99 of 100 answers within 150 ms; AWS publishes no figure", "Time of the token webhook and its call to STS in the region.";
        webhook_timeout: SimDuration = "30s", "100ms..10m", Documented, "kubernetes/apiserver pkg/util/webhook/webhook.go: a call that timed out is not repeated", "How long an API server waits for its token webhook before it answers 401.";
    }

    /// The provider's care for the control plane: its size, graceful stops, repair and replacement.
    control_plane: ControlPlaneParameters {
        tier: Tier = "standard", "", Documented, "awsdocs/amazon-eks-user-guide latest/ug/clusters/eks-provisioned-control-plane-introduction.adoc", "The control plane's tier: standard, xl, 2xl, 4xl or 8xl. It sets servers, seats, cores, clients' rates and the price, unless they are given.";
        standard_database_gb: f64 = "8", "0.001..1000", Documented, "awsdocs/amazon-eks-user-guide latest/ug/clusters/eks-provisioned-control-plane-introduction.adoc", "Size of etcd's database in GB above which a control plane cannot return to the standard tier.";
        usd_per_hour: f64 = "0.10", "0..1000", Documented, "https://aws.amazon.com/eks/pricing/: standard support", "Price of the control plane per hour.";
        extended_support_usd_per_hour: f64 = "0.50", "0..1000", Documented, "https://aws.amazon.com/eks/pricing/: 0.60 USD an hour in extended support", "What a version in extended support costs an hour, beside the control plane's price.";
        extended_support: bool = "true", "", Documented, "awsdocs/amazon-eks-user-guide latest/ug/versioning/kubernetes-versions.adoc: the upgrade policy is EXTENDED unless told otherwise", "Whether a version may go into extended support; else EKS upgrades the control plane by force when standard support ends.";
        forced_upgrade_delay: Law = "uniform(1m, 336h)", "1m..8760h", Inferred, "awsdocs/amazon-eks-user-guide latest/ug/versioning/kubernetes-versions.adoc: at any time after the end of support, without notice; two weeks proposed", "Time from the end of a version's support to the forced upgrade of the control plane.";
        repair: bool = "true", "", Documented, "aws/aws-eks-best-practices latest/bpg/reliability/controlplane.adoc: unhealthy instances are detected and replaced", "Whether the provider replaces dead machines of API servers and etcd members.";
        detection: Law = "lognormal(median 60s, p95 180s)", "0s..1d", Inferred, "assumed: health checks every 10 to 30 s, of which 2 to 3 must fail; not published", "Time from the death of an API server instance to the decision to replace it.";
        launch_time: Law = "lognormal(median 300s, p95 600s)", "0s..1d", Inferred, "assumed: as long as the parts of an upgrade or a creation take; not published", "Time from the launch of an API server instance to a process that runs on it.";
        shutdown_delay: SimDuration = "70s", "0s..1h", Inferred, "openshift/cluster-kube-apiserver-operator pull request 411 and openshift/installer docs/dev/kube-apiserver-health-check.md: 70 s, raised to 210 s on AWS in 2021; what EKS uses is not published", "How long a stopping API server serves on after its `/readyz` has begun to fail.";
        drain_timeout: SimDuration = "60s", "0s..1h", Documented, "kubernetes/apiserver pkg/server/genericapiserver.go: ShutdownTimeout", "How long a server that no longer listens waits for running requests.";
        drain_poll: SimDuration = "500ms", "1ms..1m", Documented, "golang/go src/net/http/server.go: shutdownPollIntervalMax, the longest pause between two looks whether all connections are idle", "How often a draining server looks whether requests still run.";
        restart_gap: SimDuration = "30s", "0s..1h", Documented, "openshift/cluster-kube-apiserver-operator pull request 1070", "Pause between a restarted API server that is ready and the stop of the next one.";
        upgrade_time: Law = "triangular(8m, 12m, 25m)", "0s..1d", Inferred, "eksctl-io/eksctl issue 2096: 24 min once; awsdocs/amazon-eks-user-guide latest/ug/clusters/update-cluster.adoc: several minutes", "Time of a version upgrade of the control plane.";
        tier_time: Law = "triangular(5m, 10m, 20m)", "0s..1d", Inferred, "awsdocs/amazon-eks-user-guide latest/ug/clusters/eks-provisioned-control-plane-introduction.adoc: several minutes; the range is assumed", "Time of a change of the tier.";
        roll_patience: SimDuration = "30m", "1s..1d", Inferred, "assumed: EKS returns to the old version when new servers stay unhealthy; after how long is not published", "How long a rolling replacement may stand still for want of healthy new servers before it returns.";
        roll_poll: SimDuration = "10s", "100ms..10m", Inferred, "assumed: as often as a quick health check; not published", "How often a rolling replacement looks again whether the new servers are healthy.";
        first_lists_per_s: f64 = "30000", "1..1000000000", Inferred, "https://kubernetes.io/blog/2024/08/15/consistent-read-from-cache-beta/: 150,000 pods listed from etcd in 5 s", "Objects per second that a starting API server reads from etcd on one core before it is ready.";
    }

    /// How a standard control plane grows and shrinks with its load.
    scaling: ScalingParameters {
        enabled: bool = "true", "", Documented, "aws/aws-eks-best-practices latest/bpg/scalability/control-plane.adoc: a standard control plane scales by itself", "Whether a standard control plane grows and shrinks.";
        period: SimDuration = "1m", "1s..1h", Inferred, "assumed: the usual period of CloudWatch metrics; not published", "How often the provider looks at the load.";
        high: f64 = "0.7", "0..1", Inferred, "assumed: a common target of autoscaling; not published", "Share of the cores or of the seats in use from which on a control plane is too small.";
        low: f64 = "0.2", "0..1", Inferred, "assumed: well below the target of growth; not published", "Share of both below which it is too large.";
        looks_high: u64 = "3", "1..1000", Inferred, "assumed: three periods of one minute; not published", "Looks in a row that must find it too small.";
        looks_low: u64 = "30", "1..10000", Inferred, "assumed: half an hour; not published", "Looks in a row that must find it too large.";
        delay: Law = "triangular(5m, 10m, 15m)", "0s..1d", Inferred, "aws/aws-eks-best-practices latest/bpg/scalability/control-plane.adoc: minutes; the range is assumed", "Time from the decision to a control plane of another size.";
        second_step_nodes: u64 = "1000", "1..10000000", Inferred, "aws/aws-eks-best-practices latest/bpg/scalability/control-plane.adoc: the number of nodes is a signal; the figure is assumed from etcd-io/website content/en/docs/v3.6/op-guide/hardware.md", "Nodes from which on a control plane has at least its second size.";
        third_step_nodes: u64 = "3000", "1..10000000", Inferred, "aws/aws-eks-best-practices latest/bpg/scalability/control-plane.adoc: the number of nodes is a signal; the figure is assumed from etcd-io/website content/en/docs/v3.6/op-guide/hardware.md", "Nodes from which on it has its third and largest size.";
        largest_seats: u64 = "2000", "1..100000", Documented, "aws/aws-eks-best-practices latest/bpg/scalability/control-plane.adoc: 600, grows to about 2000", "Seats of an API server of the third size; the second lies halfway.";
        growth: u64 = "2", "1..8", Inferred, "assumed: 4, 8, then 16 vCPUs; not published", "Factor of the cores and the memory from one size to the next.";
    }

    /// Admission webhooks.
    webhook: WebhookParameters {
        latency: Law = "lognormal(median 5ms, p95 20ms)", "0s..10m", Inferred, "assumed: a small program in the cluster, its round trip through EKS's network interfaces included; not measured", "Time of a call to an admission webhook that answers.";
        ignore_failures: bool = "false", "", Inferred, "assumed: nothing; each webhook's own failurePolicy decides", "Whether writes pass every webhook that does not answer, whatever its own policy says.";
    }

    /// API Priority and Fairness: who is admitted to an API server.
    flow_control: FlowControlParameters {
        enabled: bool = "true", "", Documented, "https://kubernetes.io/docs/concepts/cluster-administration/flow-control/", "Whether API Priority and Fairness is on; EKS does not let you turn it off. If not, reads have two thirds of the seats and writes one third, one each and without queues, as with max-requests-inflight; measures by level count them as workload-low and workload-high.";
        seats: u64 = "600", "1..100000", Documented, "kubernetes/apiserver pkg/server/config.go: 400 reads + 200 writes; aws/aws-eks-best-practices latest/bpg/scalability/control-plane.adoc", "Requests that one API server serves at a time, over all levels.";
        system_shares: u64 = "30", "0..1000", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Shares of the level `system` (the kubelets' other requests).";
        system_lendable: f64 = "0.33", "0..1", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Share of its nominal seats that the level `system` lends.";
        system_queues: u64 = "64", "1..1024", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `system`.";
        system_hand_size: u64 = "6", "1..16", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `system` that one flow is dealt.";
        node_high_shares: u64 = "40", "0..1000", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Shares of the level `node-high` (lease renewals, node status).";
        node_high_lendable: f64 = "0.25", "0..1", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Share of its nominal seats that the level `node-high` lends.";
        node_high_queues: u64 = "64", "1..1024", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `node-high`.";
        node_high_hand_size: u64 = "6", "1..16", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `node-high` that one flow is dealt.";
        leader_election_shares: u64 = "10", "0..1000", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Shares of the level `leader-election`.";
        leader_election_lendable: f64 = "0.0", "0..1", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Share of its nominal seats that the level `leader-election` lends.";
        leader_election_queues: u64 = "16", "1..1024", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `leader-election`.";
        leader_election_hand_size: u64 = "4", "1..16", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `leader-election` that one flow is dealt.";
        workload_high_shares: u64 = "40", "0..1000", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Shares of the level `workload-high` (built-in controllers, scheduler).";
        workload_high_lendable: f64 = "0.5", "0..1", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Share of its nominal seats that the level `workload-high` lends.";
        workload_high_queues: u64 = "128", "1..1024", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `workload-high`.";
        workload_high_hand_size: u64 = "6", "1..16", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `workload-high` that one flow is dealt.";
        workload_low_shares: u64 = "100", "0..1000", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Shares of the level `workload-low` (service accounts).";
        workload_low_lendable: f64 = "0.9", "0..1", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Share of its nominal seats that the level `workload-low` lends.";
        workload_low_queues: u64 = "128", "1..1024", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `workload-low`.";
        workload_low_hand_size: u64 = "6", "1..16", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `workload-low` that one flow is dealt.";
        global_default_shares: u64 = "20", "0..1000", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Shares of the level `global-default` (administrators, CI).";
        global_default_lendable: f64 = "0.5", "0..1", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Share of its nominal seats that the level `global-default` lends.";
        global_default_queues: u64 = "128", "1..1024", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `global-default`.";
        global_default_hand_size: u64 = "6", "1..16", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Queues of the level `global-default` that one flow is dealt.";
        catch_all_shares: u64 = "5", "0..1000", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Shares of the level `catch-all`, which no modelled client uses and which has no queues.";
        queue_length: u64 = "50", "1..100000", Documented, "kubernetes/apiserver pkg/apis/flowcontrol/bootstrap/default.go", "Requests that wait in one queue of a level.";
        queue_wait_share: f64 = "0.25", "0.001..1", Documented, "kubernetes/apiserver pkg/server/filters/priority-and-fairness.go: a quarter of what is left of the request's deadline, which is the client's own if that is nearer", "Share of a request's deadline that it waits in a queue before the answer 429.";
        borrowing_period: SimDuration = "10s", "100ms..1h", Documented, "kubernetes/apiserver pkg/util/flowcontrol/apf_controller.go", "How often the levels' seats are shared out anew, by what each wanted.";
        estimated_service: SimDuration = "3ms", "1us..1m", Documented, "kubernetes/apiserver pkg/util/flowcontrol/fairqueuing/queueset/queueset.go", "Time that fair queuing takes a request to need until it ends.";
        seats_max: u64 = "10", "1..1000", Documented, "kubernetes/apiserver pkg/util/flowcontrol/request/config.go", "Most seats of one request, save LISTs that are counted by bytes.";
        widest_request: f64 = "0.15", "0.001..1", Documented, "kubernetes/apiserver pkg/util/flowcontrol/apf_controller.go: and at most the nominal seats divided by the hand size", "Share of a level's nominal seats that one request takes at most.";
        list_seats_by_bytes: ByVersion = "auto", "", Documented, "kubernetes/apiserver pkg/util/flowcontrol/request/list_work_estimator.go: since Kubernetes 1.34", "Whether the seats of a LIST follow its bytes, or as before 1.34 its objects: `auto` asks the server's version.";
        list_objects_per_seat: u64 = "100", "1..1000000", Documented, "kubernetes/apiserver pkg/util/flowcontrol/request/config.go", "Objects of a LIST for each of its seats, where they follow its objects.";
        list_bytes_per_seat: u64 = "100000", "1..1000000000", Documented, "kubernetes/apiserver pkg/util/flowcontrol/request/config.go", "Bytes of a LIST for each of its seats, where they follow its bytes.";
        list_streamed_bytes_max: u64 = "1000000", "1..1000000000", Documented, "kubernetes/apiserver pkg/util/flowcontrol/request/list_work_estimator.go", "Bytes that count at most of a LIST that is streamed from the watch cache.";
        list_seats_max_by_bytes: u64 = "100", "1..1000", Documented, "kubernetes/apiserver pkg/util/flowcontrol/request/config.go", "Most seats of a LIST, where they follow its bytes.";
        watchers_per_seat: u64 = "10", "1..1000000", Documented, "kubernetes/apiserver pkg/util/flowcontrol/request/mutating_work_estimator.go", "Watchers of an object for each seat that a write of it takes after its end; with fewer it takes none.";
        watcher_work: SimDuration = "5ms", "0s..1m", Documented, "kubernetes/apiserver pkg/util/flowcontrol/request/mutating_work_estimator.go", "How long each of these seats is held.";
        retry_after_max: SimDuration = "32s", "1s..1h", Documented, "kubernetes/apiserver pkg/util/flowcontrol/dropped_requests_tracker.go: 1 s, doubling while drops are many", "Most that a 429 tells a client to wait. Lease renewals do, controllers wait their own back-off, commands fail.";
    }
}
