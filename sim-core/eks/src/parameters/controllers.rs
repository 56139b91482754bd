//! The controllers and the scheduler: their leases, clients, timers and back-offs.

use super::*;

groups! {
    /// Leader election of scheduler and controller managers.
    leader_election: LeaderElectionParameters {
        lease_duration: SimDuration = "15s", "1s..1h", Documented, "kubernetes/component-base config/v1alpha1/defaults.go", "How long a standby waits from the moment when it saw the last renewal.";
        renew_deadline: SimDuration = "10s", "1s..1h", Documented, "kubernetes/component-base config/v1alpha1/defaults.go", "How long a holder tries to renew before it gives up and restarts.";
        retry_period: SimDuration = "2s", "100ms..10m", Documented, "kubernetes/component-base config/v1alpha1/defaults.go", "Pause between two tries of a candidate or two renewals of a holder.";
        jitter: f64 = "1.2", "0..10", Documented, "kubernetes/client-go tools/leaderelection/leaderelection.go: JitterFactor", "A standby's pause is the retry period times one to one plus this.";
        restart_time: Law = "uniform(5s, 15s)", "0s..10m", Inferred, "assumed: a static pod restarts with a back-off; not published", "Time from giving up to a component that runs as a standby.";
        scheduler_releases: bool = "true", "", Documented, "kubernetes/kubernetes cmd/kube-scheduler/app/server.go: ReleaseOnCancel", "Whether a scheduler that is stopped in an orderly way gives its lease back, so that a standby need not wait for its end.";
        controllers_release: bool = "false", "", Documented, "kubernetes/kubernetes pull request 137708, KEP-5366: gate ControllerManagerReleaseLeaderElectionLockOnExit, off by default in 1.36", "The same of the controller managers.";
        informer_sync: Law = "uniform(1s, 3s)", "0s..10m", Inferred, "assumed: lists of all objects that a controller needs; not published", "Time that a new leader needs for its first lists before it acts.";
    }

    /// The node lifecycle controller: who is NotReady, tainted, evicted, and how fast.
    node_lifecycle: NodeLifecycleParameters {
        monitor_period: SimDuration = "5s", "100ms..10m", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/: --node-monitor-period", "Time between two looks at all nodes.";
        grace_period: SimDuration = "50s", "1s..1h", Documented, "kubernetes/kubernetes pull request 126287: 50 s since 1.32, 40 s before", "Age of a node's last seen heartbeat at which it becomes NotReady.";
        startup_grace_period: SimDuration = "60s", "1s..1h", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/: --node-startup-grace-period", "The same for a node that has not reported yet.";
        eviction_rate: f64 = "0.1", "0..1000", Documented, "https://kubernetes.io/docs/concepts/architecture/nodes/: --node-eviction-rate", "Nodes tainted NoExecute per second and zone, in a healthy zone or a fully dark one.";
        secondary_eviction_rate: f64 = "0.01", "0..1000", Documented, "https://kubernetes.io/docs/concepts/architecture/nodes/: --secondary-node-eviction-rate", "The same in a partly disrupted zone of more than `large_zone_nodes` nodes.";
        unhealthy_zone_threshold: f64 = "0.55", "0..1", Documented, "https://kubernetes.io/docs/concepts/architecture/nodes/: --unhealthy-zone-threshold", "Share of NotReady nodes (and more than two) that makes a zone partly disrupted.";
        large_zone_nodes: u64 = "50", "0..100000", Documented, "kubernetes/kubernetes pkg/controller/nodelifecycle/node_lifecycle_controller.go: --large-cluster-size-threshold is compared with the zone's number of nodes", "Zones of at most so many nodes evict nothing while partly disrupted.";
        toleration: SimDuration = "300s", "0s..1d", Documented, "https://kubernetes.io/docs/concepts/scheduling-eviction/taint-and-toleration/: tolerationSeconds=300", "How long a pod stays on a node that is tainted unreachable.";
        taints_at_once: ByVersion = "auto", "", Documented, "kubernetes/kubernetes pull request 120816: since Kubernetes 1.34", "Whether the look that finds a node dead queues it for its NoExecute taint, or the next look does: `auto` asks the controller's version.";
        eviction_poll: SimDuration = "100ms", "10ms..1m", Documented, "kubernetes/kubernetes pkg/controller/nodelifecycle/scheduler/rate_limited_queue.go: NodeEvictionPeriod", "How often the queue of nodes to taint is looked at.";
    }

    /// The other controllers that matter after a node's death.
    controllers: ControllersParameters {
        qps: f64 = "20", "0.1..100000", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/: --kube-api-qps", "Requests per second of the client of each controller: each has its own.";
        burst: u64 = "30", "1..100000", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/: --kube-api-burst", "Requests that the client of one controller may send at once.";
        concurrent_syncs: u64 = "5", "1..1000", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/: --concurrent-deployment-syncs and those of other controllers", "Workers of each controller with a work queue: Deployment, ReplicaSet, EndpointSlice.";
        node_workers: u64 = "8", "1..1000", Documented, "kubernetes/kubernetes pkg/controller/nodelifecycle/node_lifecycle_controller.go: nodeUpdateWorkerSize; pkg/controller/tainteviction has as many", "Nodes that a look of the node lifecycle controller works on at a time, and evictions in flight.";
        replica_set_burst: u64 = "500", "1..100000", Documented, "kubernetes/kubernetes pkg/controller/replicaset/replica_set.go: BurstReplicas", "Pods that one sync of a ReplicaSet creates or deletes at most.";
        daemon_set_burst: u64 = "250", "1..100000", Documented, "kubernetes/kubernetes pkg/controller/daemon/daemon_controller.go: BurstReplicas", "Pods that one sync of a DaemonSet creates at most.";
        daemon_set_syncs: u64 = "2", "1..1000", Documented, "kubernetes/kubernetes pkg/controller/daemon/config/v1alpha1/defaults.go: ConcurrentDaemonSetSyncs", "Workers of the DaemonSet controller.";
        work_backoff_base: SimDuration = "5ms", "1ms..10m", Documented, "kubernetes/client-go util/workqueue/default_rate_limiters.go: DefaultTypedControllerRateLimiter", "Pause of a key whose sync failed, before it comes into the work queue again; it doubles from there.";
        work_backoff_max: SimDuration = "1000s", "1ms..1d", Documented, "kubernetes/client-go util/workqueue/default_rate_limiters.go: DefaultTypedControllerRateLimiter", "Longest pause of a key whose sync failed.";
        endpoint_slice_size: u64 = "100", "1..1000", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/: --max-endpoints-per-slice", "Endpoints that one EndpointSlice holds.";
        drain_qps: f64 = "20", "0.1..100000", Inferred, "assumed: as a controller; kubectl with its defaults has 5", "Requests per second of the client that drains nodes.";
        drain_burst: u64 = "30", "1..100000", Inferred, "assumed: as a controller; kubectl with its defaults has 10", "Requests that the client that drains nodes may send at once.";
        eviction_retry: SimDuration = "5s", "100ms..1h", Documented, "kubernetes/kubectl pkg/drain/drain.go", "Pause before an eviction that was refused, or failed, is tried again.";
        max_surge: f64 = "0.25", "0..10", Documented, "https://kubernetes.io/docs/concepts/workloads/controllers/deployment/: maxSurge", "Pods beyond the wanted number in a rolling update, as a share of it, rounded up.";
        max_unavailable: f64 = "0.25", "0..1", Documented, "https://kubernetes.io/docs/concepts/workloads/controllers/deployment/: maxUnavailable", "Pods of the wanted number that need not be available in a rolling update, as a share of it, rounded down.";
        pace: SimDuration = "100us", "1us..1s", Inferred, "assumed: a worker sends one request after another; not measured", "Time between two requests of one component's client at least.";
        wind_up: SimDuration = "100ms", "1us..1m", Inferred, "assumed: a new leader starts its controllers one after another; not measured", "Time over which a new leader's controllers start.";
        terminated_pod_threshold: u64 = "12500", "1..100000000", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/: --terminated-pod-gc-threshold", "Pods that have ended and are kept; beyond them the oldest are deleted.";
        daemon_set_max_unavailable: u64 = "1", "1..100000", Documented, "https://kubernetes.io/docs/tasks/manage-daemon/update-daemon-set/: maxUnavailable", "Pods of a DaemonSet that a rolling update lets be unavailable at a time.";
        cloud_node_period: SimDuration = "5s", "100ms..10m", Documented, "kubernetes/cloud-provider config/v1alpha1/defaults.go: NodeMonitorPeriod", "How often NotReady nodes are compared with their instances.";
        pod_gc_period: SimDuration = "20s", "100ms..10m", Documented, "kubernetes/kubernetes pkg/controller/podgc/gc_controller.go: gcCheckPeriod", "How often pods of nodes that no longer exist are looked for.";
        pod_gc_quarantine: SimDuration = "40s", "0s..1h", Documented, "kubernetes/kubernetes pkg/controller/podgc/gc_controller.go: quarantineTime", "How long a node must be gone before its pods are deleted.";
        request_timeout: SimDuration = "60s", "100ms..1h", Inferred, "assumed: as the API server's own limit for requests that are not watches, api_server.request_timeout", "Time-out of a controller's or the scheduler's request.";
        retry_backoff: SimDuration = "1s", "1ms..10m", Inferred, "assumed: several quick tries that fail together, then the next look; a second stands for both", "Pause before a request is repeated that belongs to no key of a work queue: taints, evictions, bindings.";
    }

    /// Jobs.
    jobs: JobsParameters {
        backoff_base: SimDuration = "10s", "1ms..1h", Documented, "https://kubernetes.io/docs/concepts/workloads/controllers/job/: pod backoff failure policy", "Pause of a Job after a pod that failed; it doubles with each failure in a row.";
        backoff_max: SimDuration = "10m", "1ms..1d", Documented, "kubernetes/kubernetes pkg/controller/job/job_controller.go: MaxJobPodFailureBackOff", "Longest pause of a Job after pods that failed.";
        batch_period: SimDuration = "1s", "0s..1m", Documented, "kubernetes/kubernetes pkg/controller/job/job_controller.go: SyncJobBatchPeriod", "Time in which a Job gathers what happens to its pods before its controller looks.";
    }

    /// EBS volumes that the pods of StatefulSets claim.
    volumes: VolumesParameters {
        create_time: Law = "lognormal(median 3s, p95 8s)", "0s..1h", Inferred, "assumed: for a gp3 volume without a snapshot the call, and the driver's polls until it is available", "Time from the first placement of a volume's pod to a volume that EBS has created, before the pod is bound.";
        attach_time: Law = "lognormal(median 4s, p95 12s)", "0s..1h", Inferred, "kubernetes/kubernetes issue 62119: 15 to 17 s from scheduled to mounted, kubelet's status round included; kubernetes/kubernetes issue 84169: of the order of seconds", "Time from the attachment in the API to a volume that is attached: the CSI driver's call to EC2 and its polls.";
        detach_time: Law = "lognormal(median 5s, p95 15s)", "0s..1h", Inferred, "kubernetes-sigs/aws-ebs-csi-driver issue 861: about a minute for a pod that moves to another node in good order", "Time from the end of the attachment in the API to a volume that is attached nowhere.";
        mount_time: Law = "lognormal(median 1s, p95 3s)", "0s..1h", Inferred, "assumed: a file system check and two mounts; not measured", "Time in which a kubelet mounts a volume that is attached.";
        unmount_time: Law = "lognormal(median 0.3s, p95 1s)", "0s..1h", Inferred, "assumed: quicker than the mount; not measured", "Time in which a kubelet unmounts a volume after its pod's containers have stopped.";
        stuck_retry: SimDuration = "10s", "1s..1h", Inferred, "assumed: the CSI driver polls EC2 every few seconds; its back-off is left out", "Pause after which an operation on a volume is tried again while EBS or the EC2 API fails.";
        unmount_wait: SimDuration = "6m", "0s..1d", Documented, "kubernetes/kubernetes pkg/controller/volume/attachdetach/attach_detach_controller.go: ReconcilerMaxWaitForUnmountDuration", "How long a volume is left to a node that is not Ready and has not unmounted it, before it is detached by force.";
        per_node: u64 = "25", "1..1000", Inferred, "https://docs.aws.amazon.com/ebs/latest/userguide/volume_limits.html: 28 attachments shared by volumes and network interfaces on many Nitro types, less the root volume and two interfaces", "Volumes that the scheduler places on a node at most.";
    }

    /// HorizontalPodAutoscalers.
    hpa: HpaParameters {
        sync_period: SimDuration = "15s", "1s..10m", Documented, "https://kubernetes.io/docs/reference/command-line-tools-reference/kube-controller-manager/: --horizontal-pod-autoscaler-sync-period; awsdocs/amazon-eks-user-guide latest/ug/clusters/control-plane-configuration.adoc: 10 to 15 s on EKS", "Time between two looks of an autoscaler.";
        tolerance: f64 = "0.1", "0..10", Documented, "https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/", "Deviation from the target, as a share of it, that changes nothing.";
        scale_down_stabilization: SimDuration = "300s", "0s..1h", Documented, "https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/", "How long a recommendation keeps the number of pods from falling below it.";
        scale_up_period: SimDuration = "15s", "1s..30m", Documented, "https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/: default behavior", "Time in which the number of pods grows by at most four or the double.";
        metrics_period: SimDuration = "60s", "1s..10m", Documented, "kubernetes-sigs/metrics-server README.md: --metric-resolution; its manifest sets 15 s", "Time between two scrapes of metrics-server; EKS's add-on may differ.";
    }

    /// The scheduler.
    scheduler: SchedulerParameters {
        qps: f64 = "50", "0.1..100000", Documented, "kubernetes/kubernetes pkg/scheduler/apis/config/v1/defaults.go", "Requests per second of the scheduler's client: the rate of binding.";
        burst: u64 = "100", "1..100000", Documented, "kubernetes/kubernetes pkg/scheduler/apis/config/v1/defaults.go", "Requests that the scheduler may send at once.";
        cycle_time: Law = "0.85ms", "0s..10s", Inferred, "kubernetes/kubernetes test/integration/scheduler_perf/misc/performance-config.yaml: at least 1100 pods/s where one node is looked at", "Time of a scheduling cycle for one pod beside what it takes for each node.";
        filter_time: SimDuration = "3.5us", "0s..1s", Inferred, "kubernetes/kubernetes test/integration/scheduler_perf/misc/performance-config.yaml: at least 680 and 810 pods/s with 5,000 nodes, 500 of them scored", "CPU time to look whether a pod fits on one node.";
        reject_time: SimDuration = "8us", "0s..1s", Inferred, "kubernetes/kubernetes test/integration/scheduler_perf/misc/performance-config.yaml: at least 180 pods/s where each pod asks for what one of 5,000 nodes has", "CPU time to put into words why a pod does not fit on one node.";
        score_time: SimDuration = "3.5us", "0s..1s", Inferred, "kubernetes/kubernetes test/integration/scheduler_perf/misc/performance-config.yaml: at least 680 and 810 pods/s with 5,000 nodes, 500 of them scored", "CPU time to score one node for a pod.";
        parallelism: u64 = "16", "1..1000", Documented, "kubernetes/kubernetes pkg/scheduler/apis/config/v1/defaults.go", "Nodes that are filtered or scored side by side.";
        percentage_of_nodes_to_score: u64 = "0", "0..100", Documented, "https://kubernetes.io/docs/concepts/scheduling-eviction/scheduler-perf-tuning/: 0 is 50 % less a 125th of the nodes, at least 5 %; at least 100 nodes in any case", "Percentage of the nodes among which the feasible ones are scored; 0 adapts it to the cluster's size.";
        backoff_base: SimDuration = "1s", "1ms..10m", Documented, "kubernetes/kubernetes pkg/scheduler/apis/config/v1/defaults.go: PodInitialBackoffSeconds", "First pause of an unschedulable pod; it doubles from there.";
        backoff_max: SimDuration = "10s", "1ms..1h", Documented, "kubernetes/kubernetes pkg/scheduler/apis/config/v1/defaults.go: PodMaxBackoffSeconds", "Longest pause of an unschedulable pod.";
        backoff_flush: SimDuration = "1s", "1ms..1m", Documented, "kubernetes/kubernetes pkg/scheduler/backend/queue/backoff_queue.go", "How often the scheduler looks for pods whose pause has ended.";
        pops_backoff: ByVersion = "auto", "", Documented, "kubernetes/kubernetes pkg/features/kube_features.go, SchedulerPopFromBackoffQ: since Kubernetes 1.33", "Whether a scheduler that has nothing else to do tries pods before their pause is over: `auto` asks its version.";
        unschedulable_max: SimDuration = "5m", "1s..1d", Documented, "kubernetes/kubernetes pkg/scheduler/backend/queue/scheduling_queue.go: DefaultPodMaxInUnschedulablePodsDuration", "How long an unschedulable pod waits for a change that could help it before it is tried anyhow.";
        unschedulable_flush: SimDuration = "30s", "1s..1h", Documented, "kubernetes/kubernetes pkg/scheduler/backend/queue/scheduling_queue.go: flushUnschedulablePodsLeftover", "How often the scheduler looks for such pods.";
    }
}
