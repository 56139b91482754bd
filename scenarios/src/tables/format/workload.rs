//! The keys of workloads, API clients and webhooks.

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::*;
use super::selector::SELECTOR_EXPRESSIONS;
use super::traffic::PROBE;
use super::{
    COUNT_MAX, Key, TableSchema, calls, controllers, key, key_with_alias, pod_autoscalers, pod_template, proxies,
    software,
};
use crate::known::former_names::TOLERATION_SECONDS;

const PRIORITY: Key = key(
    "priority",
    Text,
    Default("0"),
    "The pod priority: a PriorityClass value, system-cluster-critical or system-node-critical. Pods are scheduled before, and can preempt, pods of lower priority.",
);

const IMAGE: Key =
    key("image", Text, Derived("a unique image"), "The image name. Workloads with the same image share it on a node.");
const IMAGE_SIZE: Key =
    key("image_size", Memory, Derived("parameter image.size_mib"), "The download size of the image, such as \"3Gi\".");
const REGISTRY: Key = key(
    "registry",
    OneOf(&["ecr", "public", "internet"]),
    Default("ecr"),
    "The image registry: Amazon ECR (ecr), a registry that limits pulls per IP address such as Docker Hub (public), or another registry such as public.ecr.aws or quay.io (internet).",
);
const PULL_POLICY: Key = key(
    "image_pull_policy",
    OneOf(&["IfNotPresent", "Always"]),
    Default("IfNotPresent"),
    "Whether the kubelet contacts the registry only if the image is not on the node, or at every container start.",
);

const NODE_SELECTOR: Key = key(
    "node_selector",
    TextMap,
    Derived("none"),
    "The labels that a node must have (nodeSelector). \"eks.amazonaws.com/nodegroup\" selects a managed node group, and \"eks.amazonaws.com/capacityType\" = \"SPOT\" its Spot Instances.",
);
const NODE_AFFINITY: Key = key(
    "node_affinity",
    Texts,
    Derived("none"),
    "Required node affinity. A node's labels must meet all requirements: \"key in a,b\", \"key notin a,b\", \"key exists\", \"key doesnotexist\", \"key gt 7\", \"key lt 7\".",
);
const PREFERRED_NODES: Key = key(
    "preferred_nodes",
    Texts,
    Derived("none"),
    "Preferred node affinity, each with a weight of 1 to 100: \"50: key in a,b\".",
);
const GPUS: Key = key("gpus", Count(0, 64), Default("0"), "The GPU request of each pod.");

pub(super) static GENERATED_WORKLOAD: TableSchema = TableSchema {
    description: "Generated Deployments, sized to the cluster: a number of identical pods for each schedulable node.",
    keys: &[
        key(
            "pods_per_node",
            Count(0, 1_000),
            Derived("10, or 0 with a pod trace"),
            "The number of pods per node, capped at what fits in two thirds of the node.",
        ),
        key(
            "deployments",
            Count(1, 1_000),
            Default("4"),
            "The number of Deployments that the pods are divided among evenly.",
        ),
        key("cpu", Cpu, Default("100m"), "The CPU request of each pod."),
        key("memory", Memory, Default("128Mi"), "The memory request of each pod."),
        key(
            "pods",
            Text,
            Derived("no trace"),
            "A pod trace: a CSV file, relative to this file, with the columns arrival_s, cpu_milli, memory_mib and duration_s. A client submits each row as a bare pod that runs for its duration.",
        ),
        key(
            "pods_from",
            Duration,
            Derived("0s"),
            "The trace time at which the run starts, such as \"3d\". Pods that are running at that time exist from the start.",
        ),
        key("pods_for", Duration, Derived("until the end of the run"), "How much of the trace to replay."),
        key(
            "churn",
            Text,
            Derived("none"),
            "The rate at which a load test deletes and recreates the Deployments' pods. As in the Kubernetes scalability SLOs, it counts both operations, so \"20/s\" deletes ten pods per second.",
        ),
    ],
};

pub(super) static DEPLOYMENT: TableSchema = TableSchema {
    description: "A Deployment or StatefulSet.",
    keys: keys![
        DEPLOYMENT_KEYS,
        calls::DEPLOYMENT_KEYS,
        controllers::DEPLOYMENT_KEYS,
        pod_autoscalers::DEPLOYMENT_KEYS,
        pod_template::DEPLOYMENT_KEYS,
        proxies::DEPLOYMENT_KEYS,
        software::DEPLOYMENT_KEYS
    ],
};

const DEPLOYMENT_KEYS: &[Key] = &[
    key("name", Text, Required, "The name, unique in the namespace."),
    key("namespace", Text, Default("default"), "The namespace."),
    key("replicas", Count(0, COUNT_MAX), Default("1"), "The number of desired replicas."),
    key(
        "kind",
        OneOf(&["Deployment", "StatefulSet"]),
        Default("Deployment"),
        "The workload kind. A StatefulSet replaces a pod only after the old pod is deleted.",
    ),
    key(
        "pod_management",
        OneOf(&["OrderedReady", "Parallel"]),
        Default("OrderedReady"),
        "Whether a StatefulSet starts and stops its pods in order or in parallel (podManagementPolicy).",
    ),
    key(
        "volume",
        Memory,
        Derived("no volume"),
        "The size of the EBS volume that each StatefulSet pod claims, such as \"20Gi\". The volume binds the pod to the zone where it is first scheduled.",
    ),
    key("cpu", Cpu, Default("100m"), "The CPU request of each pod."),
    key("memory", Memory, Default("128Mi"), "The memory request of each pod."),
    key("memory_used", Memory, Derived("the memory request"), "The actual memory usage of each pod."),
    key(
        "memory_limit",
        Memory,
        Derived("no limit"),
        "The memory limit of each pod. A container that exceeds it is OOMKilled and restarts with exponential backoff.",
    ),
    key("labels", TextMap, Derived("none"), "The pod labels, which selectors and Fargate profiles match."),
    NODE_SELECTOR,
    key(
        "tolerations",
        Texts,
        Derived("none"),
        "The taints that the pods tolerate: \"key\", \"key=value\", \"key:NoSchedule\", \"key=value:NoSchedule\", or \"*\" for all keys.",
    ),
    key_with_alias(
        TOLERATION_SECONDS,
        Seconds,
        Derived("parameter node_lifecycle.toleration"),
        "How long the pods stay on an unreachable or NotReady node before they are evicted (tolerationSeconds).",
    ),
    key(
        "spread_zones",
        Flag,
        Default("false"),
        "Whether the pods must be spread evenly across zones. Otherwise the scheduler only prefers to spread them.",
    ),
    PRIORITY,
    key(
        "preemption_policy",
        OneOf(&["PreemptLowerPriority", "Never"]),
        Default("PreemptLowerPriority"),
        "Whether the pods can preempt pods of lower priority.",
    ),
    IMAGE,
    IMAGE_SIZE,
    REGISTRY,
    PULL_POLICY,
    key(
        "init_containers",
        Texts,
        Derived("none"),
        "The init containers, in order. Each has a run time and, if its image differs, the image's name, size and registry: \"30s\", \"30s migrate 200Mi\", \"1s busybox public\".",
    ),
    STARTUP_TIME,
    super::cpu::STARTUP_CPU_TIME,
    READINESS_INITIAL_DELAY,
    READINESS_PERIOD,
    key(
        "ends_after",
        Duration,
        Derived("5s, or 10 times the mean service time if that is longer"),
        "The application's shutdown time: from SIGTERM until it exits. The default is assumed. With on_sigterm = \"ignore\", it is the whole grace period.",
    ),
    key("pre_stop", Duration, Derived("none"), "The duration of the preStop hook, which runs before SIGTERM."),
    key(
        "pre_stop_script",
        Flag,
        Default("false"),
        "Whether the container has a preStop hook of unknown duration. Until pre_stop is set, a run assumes 0s and tests that assumption.",
    ),
    key(
        "termination_grace",
        Duration,
        Derived("parameter pod.termination_grace"),
        "How long a deleted pod may run before it is killed, including the preStop hook (terminationGracePeriodSeconds).",
    ),
    NODE_AFFINITY,
    PREFERRED_NODES,
    key(
        "pod_affinity",
        Texts,
        Derived("none"),
        "Required pod affinity: the Deployments whose pods must be in the same zone or on the same host. Write \"cache zone\", or \"shop/cache zone\" if the name is ambiguous.",
    ),
    key(
        "pod_anti_affinity",
        Texts,
        Derived("none"),
        "Required pod anti-affinity: the Deployments, including this one, whose pods must not be in the same zone or on the same host: \"web host\".",
    ),
    key("preferred_pod_affinity", Texts, Derived("none"), "Preferred pod affinity, with a weight: \"50: cache zone\"."),
    key(
        "preferred_pod_anti_affinity",
        Texts,
        Derived("none"),
        "Preferred pod anti-affinity, with a weight: \"100: web host\".",
    ),
    key(
        "zone_skew",
        Count(1, COUNT_MAX),
        Derived("set by spread_zones"),
        "The maxSkew of a topology spread constraint across zones.",
    ),
    key("host_skew", Count(1, COUNT_MAX), Derived("any"), "The maxSkew of a topology spread constraint across nodes."),
    GPUS,
    key(
        "gated_for",
        Duration,
        Derived("no gate"),
        "How long each pod has a scheduling gate before a controller removes it.",
    ),
    key(
        "max_surge",
        Text,
        Derived("parameter controllers.max_surge"),
        "Rolling update: the maximum number of pods above the desired replicas, such as \"1\" or \"25%\" (maxSurge).",
    ),
    key(
        "max_unavailable",
        Text,
        Derived("parameter controllers.max_unavailable"),
        "Rolling update: the maximum number of unavailable replicas, such as \"1\" or \"25%\" (maxUnavailable). A StatefulSet defaults to 1, and ignores it before Kubernetes 1.37.",
    ),
    key(
        "workers",
        Count(1, 10_000),
        Derived("parameter server.workers"),
        "With traffic: the number of requests that a pod processes concurrently.",
    ),
    key(
        "queue",
        Count(0, COUNT_MAX),
        Derived("parameter server.queue"),
        "With traffic: the number of requests that can wait for a worker.",
    ),
    key(
        "service_time",
        Text,
        Derived("parameter server.service_time"),
        "With traffic: the time that a pod spends on a request, excluding calls, such as \"20ms\" or \"lognormal(median 20ms, p95 80ms)\".",
    ),
    key(
        "cpu_per_request",
        Duration,
        Derived("load divided by the initial rate, otherwise parameter server.cpu_per_request"),
        "With traffic: the mean CPU time per request, included in the service time.",
    ),
    key("cpu_limit", Cpu, Derived("no limit"), "The CPU limit of the main container, above which it is throttled."),
    key(
        "blocking",
        Flag,
        Default("false"),
        "With traffic: whether a worker stays busy during its calls, as in a thread pool.",
    ),
    key(
        "keep_alive",
        Duration,
        Derived("no limit"),
        "With traffic: how long the server keeps an idle connection open.",
    ),
    key(
        "request_bytes",
        Count(0, 1_000_000_000),
        Derived("parameter server.request_bytes"),
        "With traffic: the combined size of a request and its response in bytes.",
    ),
    key(
        "on_sigterm",
        OneOf(&["drain", "exit", "ignore"]),
        Default("drain"),
        "With traffic: how the server handles SIGTERM. drain closes the port and finishes active requests, exit drops them, and ignore keeps accepting requests until the pod is killed.",
    ),
    key(
        "readiness_probe",
        Table(&PROBE),
        Derived("load does not affect readiness"),
        "With traffic: the readiness probe, which an overloaded pod can fail.",
    ),
    key(
        "liveness_probe",
        Table(&PROBE),
        Derived("none"),
        "The liveness probe. It restarts a container that starts too slowly (answers_after) or, with traffic, is overloaded.",
    ),
    key(
        "credentials",
        OneOf(&["irsa", "pod-identity"]),
        Derived("none"),
        "How a new pod gets its AWS credentials. With traffic, it needs them before it can serve. Fargate has no pod-identity.",
    ),
    key("load", Cpu, Derived("none"), "The total CPU demand, divided evenly among the Ready pods."),
    key(
        "hpa_max",
        Count(1, COUNT_MAX),
        Derived("no autoscaler"),
        "HorizontalPodAutoscaler: the maximum replicas (maxReplicas). Requires load or traffic.",
    ),
    key("hpa_min", Count(1, COUNT_MAX), Default("1"), "HorizontalPodAutoscaler: the minimum replicas (minReplicas)."),
    key(
        "hpa_target",
        Text,
        Default("80%"),
        "HorizontalPodAutoscaler: the target CPU utilization, as a percentage of the CPU request.",
    ),
    key(
        "pdb_min_available",
        Text,
        Derived("no PodDisruptionBudget"),
        "PodDisruptionBudget: the pods that must stay Ready after an eviction, such as \"2\" or \"80%\" (minAvailable).",
    ),
    key(
        "pdb_max_unavailable",
        Text,
        Derived("no PodDisruptionBudget"),
        "PodDisruptionBudget: the replicas that may be unavailable after an eviction, such as \"1\" or \"20%\" (maxUnavailable).",
    ),
];

pub(super) static JOB: TableSchema = TableSchema {
    description: "A Job or CronJob, whose pods run to completion.",
    keys: keys![JOB_KEYS, controllers::JOB_KEYS, pod_template::JOB_KEYS],
};

const JOB_KEYS: &[Key] = &[
    key("name", Text, Required, "The name, unique among the workloads in the namespace."),
    key("namespace", Text, Default("default"), "The namespace."),
    key("cpu", Cpu, Default("100m"), "The CPU request of each pod."),
    key("memory", Memory, Default("128Mi"), "The memory request of each pod."),
    key("completions", Count(1, COUNT_MAX), Default("1"), "The number of pods that must succeed."),
    key("parallelism", Count(1, COUNT_MAX), Default("1"), "The maximum number of pods that run at a time."),
    key(
        "backoff_limit",
        Count(0, COUNT_MAX),
        Default("6"),
        "The number of failed pods above which the Job fails (backoffLimit).",
    ),
    key(
        "ignores_disruptions",
        Flag,
        Default("false"),
        "Whether the podFailurePolicy ignores the condition DisruptionTarget, or the exit codes 137 and 143, so that an evicted or lost pod does not count as failed.",
    ),
    key(
        "run_time",
        Text,
        Default("1m"),
        "How long a pod runs: a duration, or a distribution such as \"lognormal(median 2m, p95 10m)\".",
    ),
    key("failures", Text, Default("0%"), "The percentage of pods that exit with an error, such as \"5%\"."),
    key("ttl", Duration, Derived("no limit"), "How long a finished Job is kept (ttlSecondsAfterFinished)."),
    key(
        "created",
        Duration,
        Default("0s"),
        "When it is created. Must be before the end of this scenario. A study with a shorter run leaves it out.",
    ),
    key(
        "schedule",
        Text,
        Derived("the Job is created once"),
        "The CronJob schedule, such as \"*/15 * * * *\". The run starts at start_time.",
    ),
    NODE_SELECTOR,
    key("tolerations", Texts, Derived("none"), "The taints that the pods tolerate, written as for a Deployment."),
    PRIORITY,
    IMAGE,
    IMAGE_SIZE,
    REGISTRY,
    PULL_POLICY,
    NODE_AFFINITY,
    PREFERRED_NODES,
    GPUS,
];

const STARTUP_TIME: Key = key(
    "answers_after",
    Duration,
    Derived("parameter pod.readiness_delay"),
    "The application's startup time: from the container's start until it would pass a readiness probe.",
);
const READINESS_INITIAL_DELAY: Key = key(
    "readiness_initial_delay",
    Duration,
    Derived("none"),
    "The time from the container's start to the first readiness probe (initialDelaySeconds).",
);
const READINESS_PERIOD: Key =
    key("readiness_period", Duration, Derived("10s"), "The interval between readiness probes (periodSeconds).");

pub(super) static DAEMON_SET: TableSchema = TableSchema {
    description: "A DaemonSet, which runs a pod on every matching node.",
    keys: keys![DAEMON_SET_KEYS, controllers::DAEMON_SET_KEYS, pod_template::DAEMON_SET_KEYS],
};

const DAEMON_SET_KEYS: &[Key] = &[
    key("name", Text, Required, "The name, unique among DaemonSets."),
    key("cpu", Cpu, Default("50m"), "The CPU request of each pod."),
    key("memory", Memory, Default("64Mi"), "The memory request of each pod."),
    NODE_SELECTOR,
    key(
        "tolerations",
        Texts,
        Derived("the default DaemonSet tolerations"),
        "The taints that the pods tolerate, written as for a Deployment. DaemonSet pods always tolerate the not-ready and unreachable taints.",
    ),
    NODE_AFFINITY,
    key(
        "host_network",
        Flag,
        Default("false"),
        "Whether the pods use the host network, which lets them start before the node's pod network is ready.",
    ),
    PRIORITY,
    IMAGE,
    IMAGE_SIZE,
    REGISTRY,
    PULL_POLICY,
    STARTUP_TIME,
    READINESS_INITIAL_DELAY,
    READINESS_PERIOD,
    key(
        "created",
        Duration,
        Derived("exists from the start"),
        "When it is created. Must be before the end of this scenario. In a study with a shorter run, it exists from the start.",
    ),
];

pub(super) static API_CLIENT: TableSchema = TableSchema {
    description: "One or more clients of the Kubernetes API, outside the cluster or running on its nodes.",
    keys: &[
        key(
            "class",
            OneOf(&["admin", "ci", "exec", "agents", "operator"]),
            Required,
            "The client type. admin reads objects, ci applies them, and exec opens streams to pods (kubectl exec). agents run on every node and an operator on some nodes, each with one service account.",
        ),
        key("name", Text, Derived("same as class"), "The name in reports."),
        key("count", Count(1, COUNT_MAX), Default("1"), "The number of instances. Agents always have one per node."),
        key(
            "login",
            OneOf(&["iam", "oidc"]),
            Default("iam"),
            "How an administrator or CI client authenticates: with an IAM token, which API servers validate with STS, or with OIDC.",
        ),
        key(
            "place",
            Text,
            Default("internet"),
            "The location of an administrator or CI client: \"internet\", \"public-subnet\", \"private-subnet\", \"vpc\" (a private subnet if the zone has one, otherwise a public subnet), or the name of a connected network or subnet.",
        ),
        key(
            "zone",
            Text,
            Derived("the first zone"),
            "The zone of the client's subnet, if place does not name a subnet.",
        ),
        key(
            "address",
            Text,
            Derived("198.51.100.1 on the internet, otherwise an address in its network or subnet"),
            "The client's source IP address.",
        ),
        key(
            "security_groups",
            Texts,
            Derived("NAME-sg, which has no inbound rules"),
            "The security groups of the client's host in the VPC.",
        ),
        key(
            "does",
            OneOf(&["list", "watch", "get", "apply", "create", "update"]),
            Derived("list for agents, get for an operator"),
            "The request that agents or an operator send: list or watch all pods, or get, patch, create or replace (PUT) one object.",
        ),
        key(
            "interval",
            Duration,
            Derived("10m for agents, none for an operator"),
            "For agents or an operator: the delay from the end of one request to the start of the next.",
        ),
        key(
            "rate",
            Text,
            Derived("each worker waits for its response"),
            "The rate at which each instance sends requests without waiting for responses or retrying, such as \"200/s\" or \"5000/d\". It replaces interval, workers and qps.",
        ),
        key(
            "requests",
            super::ValueType::Tables(&super::api_load::API_REQUESTS),
            Derived("none"),
            "Like rate, for several kinds of request with their own sizes and priority levels.",
        ),
        key(
            "watch_rate",
            Text,
            Derived("as fast as the API server sends"),
            "With does = \"watch\": the most events that each watch reads, such as \"20/s\". The API server ends a watch that falls behind.",
        ),
        key("workers", Count(1, 1_000), Default("1"), "The maximum number of requests in flight per instance."),
        key(
            "qps",
            Count(1, 1_000_000),
            Default("5"),
            "The client-side rate limit per instance, in requests per second.",
        ),
        key("burst", Count(1, 1_000_000), Default("10"), "The burst size of the client-side rate limit."),
        key(
            "back_off",
            Flag,
            Default("true"),
            "Whether failed requests are retried with exponential backoff instead of immediately.",
        ),
        key("system", Flag, Default("false"), "Whether the service account is in kube-system."),
        key("namespace", Text, Derived("all namespaces"), "The namespace in which to list pods."),
        key("labels", TextMap, Derived("none"), "The label selector for listing pods."),
        key("own_node", Flag, Default("false"), "Whether each instance lists only the pods on its own node."),
        key(
            "measured",
            Flag,
            Default("false"),
            "Whether the client stands for requests in telemetry. Such clients do not replace the default ones.",
        ),
    ],
};

pub(super) static WEBHOOK: TableSchema = TableSchema {
    description: "An admission webhook, which API servers call before they persist a write.",
    keys: &[
        key("name", Text, Required, "The name."),
        key(
            "reviews",
            OneOf(&["pods", "all", "releases"]),
            Default("pods"),
            "The requests that the webhook intercepts: pod creation, all writes, including leases and status updates, or only the releases that the key releases lists.",
        ),
        key(
            "deployment",
            Text,
            Derived("the webhook runs outside the cluster"),
            "The Deployment that serves the webhook, as NAMESPACE/NAME if the name is ambiguous.",
        ),
        key(
            "port",
            Count(1, 65_535),
            Default("443"),
            "The pod port that API servers call through the EKS network interfaces.",
        ),
        key("namespaces", Texts, Derived("all"), "The namespaces in which the webhook intercepts pod creation."),
        key(
            "selector",
            TextMap,
            Derived("any"),
            "The labels of the pods whose creation the webhook intercepts (objectSelector).",
        ),
        SELECTOR_EXPRESSIONS,
        key(
            "releases",
            Texts,
            Derived("none"),
            "The workloads, as NAMESPACE/NAME, whose releases write an object that the webhook intercepts. With failure_policy Fail, their deployment.update fails while the webhook does not respond.",
        ),
        key(
            "release_resources",
            Texts,
            Derived("unknown"),
            "The resources of those objects, such as ingresses, for messages.",
        ),
        key("exempts_itself", Flag, Default("false"), "Whether the webhook skips the pods of its own Deployment."),
        key(
            "timeout",
            Duration,
            Default("10s"),
            "How long an API server waits for the webhook, 1s to 30s (timeoutSeconds).",
        ),
        key(
            "failure_policy",
            OneOf(&["Fail", "Ignore"]),
            Default("Fail"),
            "Whether a write is rejected (Fail) or allowed (Ignore) if the webhook does not respond.",
        ),
    ],
};
