//! The keys of disruption budgets, rollouts, CronJobs and quotas.

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::{Count, Cpu, Duration, Flag, Memory, OneOf, Tables, Text, Texts};
use super::selector::{SELECTOR, SELECTOR_EXPRESSIONS};
use super::{COUNT_MAX, Key, TableSchema, key};

/// The keys that this module adds to the top level of a scenario.
pub(super) const TOP_LEVEL_KEYS: &[Key] = &[
    key(
        "disruption_budgets",
        Tables(&DISRUPTION_BUDGET),
        Derived("none"),
        "PodDisruptionBudgets, in addition to those that workloads define with pdb_min_available or pdb_max_unavailable.",
    ),
    key(
        "resource_quotas",
        Tables(&RESOURCE_QUOTA),
        Derived("none"),
        "ResourceQuotas, which limit the pods of a namespace.",
    ),
];

/// The keys that this module adds to a Deployment or StatefulSet.
pub(super) const DEPLOYMENT_KEYS: &[Key] = &[
    key(
        "strategy",
        OneOf(&["RollingUpdate", "Recreate", "OnDelete", "Canary", "BlueGreen"]),
        Default("RollingUpdate"),
        "The update strategy. Recreate applies to Deployments and OnDelete to StatefulSets. Canary and BlueGreen are Argo Rollouts strategies.",
    ),
    MIN_READY_DURATION,
    key(
        "progress_deadline",
        Duration,
        Derived("10m"),
        "The time without progress after which a rollout counts as failed (progressDeadlineSeconds).",
    ),
    key(
        "pdb_unhealthy_pod_eviction_policy",
        OneOf(&["IfHealthyBudget", "AlwaysAllow"]),
        Default("IfHealthyBudget"),
        "PodDisruptionBudget: whether a running pod that is not Ready can be evicted only while the budget is met, or always (unhealthyPodEvictionPolicy).",
    ),
    key(
        "paused",
        Flag,
        Default("false"),
        "Whether the Deployment is paused. A paused Deployment scales but does not roll out updates.",
    ),
    key("partition", Count(0, COUNT_MAX), Default("0"), "The lowest StatefulSet ordinal that an update replaces."),
    key(
        "canary_steps",
        Tables(&CANARY_STEP),
        Derived("none"),
        "Canary: the steps before the new version is fully promoted.",
    ),
    key(
        "keep_stable",
        Flag,
        Default("false"),
        "Canary: whether all stable pods keep running until the last step finishes, as with trafficRouting.",
    ),
    key(
        "preview_replicas",
        Count(0, COUNT_MAX),
        Derived("all replicas"),
        "BlueGreen: the number of new pods that run before promotion (previewReplicaCount).",
    ),
    key(
        "promotion_delay",
        Duration,
        Default("0s"),
        "BlueGreen: how long the new pods are available before they are promoted (autoPromotionSeconds).",
    ),
    key(
        "scale_down_delay",
        Duration,
        Default("30s"),
        "BlueGreen, or Canary with keep_stable: how long the old pods run after promotion (scaleDownDelaySeconds).",
    ),
    key(
        "bare_pods",
        Flag,
        Default("false"),
        "Whether the entry represents pods without a controller. A lost pod is not replaced, and a PodDisruptionBudget counts no desired replicas for them.",
    ),
    key(
        "runs_to_completion",
        Flag,
        Default("false"),
        "Whether the pods have work to finish, as those of a CI runner do, so that an eviction loses it. They do not end within a run.",
    ),
    key(
        "no_readiness_probe",
        Flag,
        Default("false"),
        "Whether the pods have neither a readiness probe nor a startup probe. They are then Ready at once, and refuse requests until answers_after.",
    ),
];

/// The keys that this module adds to a Job.
pub(super) const JOB_KEYS: &[Key] = &[
    key(
        "concurrency_policy",
        OneOf(&["Allow", "Forbid", "Replace"]),
        Default("Allow"),
        "What a CronJob does when a Job is due while the previous Job is active: run both, wait for the previous Job, or delete it.",
    ),
    key(
        "starting_deadline",
        Duration,
        Derived("none"),
        "How long after its scheduled time a CronJob may still create a Job (startingDeadlineSeconds).",
    ),
    key("suspend", Flag, Default("false"), "Whether the Job or CronJob is suspended and creates no pods."),
];

/// The keys that this module adds to a DaemonSet.
pub(super) const DAEMON_SET_KEYS: &[Key] = &[
    key("strategy", OneOf(&["RollingUpdate", "OnDelete"]), Default("RollingUpdate"), "The update strategy."),
    key(
        "max_unavailable",
        Text,
        Derived("parameter controllers.daemon_set_max_unavailable"),
        "Rolling update: the maximum number of nodes without an available pod, such as \"1\" or \"10%\".",
    ),
    MIN_READY_DURATION,
];

const MIN_READY_DURATION: Key = key(
    "min_ready",
    Duration,
    Default("0s"),
    "How long a new pod must be Ready before an update counts it as available (minReadySeconds).",
);

static CANARY_STEP: TableSchema = TableSchema {
    description: "A step of a canary rollout. Set exactly one of these keys.",
    keys: &[
        key(
            "weight",
            Count(0, 100),
            Derived("none"),
            "The percentage of replicas that run the new version (setWeight).",
        ),
        key(
            "replicas",
            Count(0, COUNT_MAX),
            Derived("none"),
            "With keep_stable: the number of new pods (setCanaryScale).",
        ),
        key("pause", Duration, Derived("none"), "How long the rollout pauses."),
    ],
};

static DISRUPTION_BUDGET: TableSchema = TableSchema {
    description: "A PodDisruptionBudget. It covers all pods that its selector matches.",
    keys: &[
        key("name", Text, Required, "The name."),
        key("namespace", Text, Default("default"), "The namespace."),
        SELECTOR,
        SELECTOR_EXPRESSIONS,
        key(
            "min_available",
            Text,
            Derived("none"),
            "The pods that must stay Ready after an eviction, such as \"2\" or \"80%\" (minAvailable).",
        ),
        key(
            "max_unavailable",
            Text,
            Derived("none"),
            "The replicas that may be unavailable after an eviction, such as \"1\" or \"20%\" (maxUnavailable).",
        ),
        key(
            "unhealthy_pod_eviction_policy",
            OneOf(&["IfHealthyBudget", "AlwaysAllow"]),
            Default("IfHealthyBudget"),
            "Whether a running pod that is not Ready can be evicted only while the budget is met, or always.",
        ),
        key("operator", Text, Derived("none"), "The operator that creates and owns the budget, such as \"Strimzi\"."),
        key(
            "protects_primary_until",
            OneOf(&["cordon", "cordon-or-taint"]),
            Derived("the primary is like any pod"),
            "The budget refuses to evict a store's primary until its node is cordoned, or also until a node autoscaler taints it. The operator then moves the primary.",
        ),
    ],
};

static RESOURCE_QUOTA: TableSchema = TableSchema {
    description: "A ResourceQuota. The API server rejects a pod that would exceed the quota, or that omits a CPU or memory value that the quota limits.",
    keys: &[
        key("name", Text, Required, "The name."),
        key("namespace", Text, Default("default"), "The namespace that the quota applies to."),
        key("pods", Count(0, u32::MAX as u64), Derived("no limit"), "The maximum number of pods."),
        key("cpu", Cpu, Derived("no limit"), "The maximum total of CPU requests."),
        key("memory", Memory, Derived("no limit"), "The maximum total of memory requests."),
        key("cpu_limit", Cpu, Derived("no limit"), "The maximum total of CPU limits."),
        key("memory_limit", Memory, Derived("no limit"), "The maximum total of memory limits."),
        key("gpus", Count(0, u32::MAX as u64), Derived("no limit"), "The maximum total of nvidia.com/gpu requests."),
        key(
            "scope",
            OneOf(&["BestEffort", "NotBestEffort"]),
            Derived("all pods"),
            "Counts only pods without requests (BestEffort), or only pods with requests (NotBestEffort).",
        ),
        key("priorities", Texts, Derived("all"), "Counts only pods with one of these priorities, such as \"1000\"."),
        key("except_priorities", Texts, Derived("none"), "Excludes pods with one of these priorities."),
    ],
};
