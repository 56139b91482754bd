//! The keys of disruption budgets, rollouts, CronJobs and quotas.

use super::Absent::{Default, Refused, Then};
use super::Kind::{Count, Cpu, Duration, Flag, Memory, OneOf, Tables, Text, Texts};
use super::selector::{SELECTOR, SELECTOR_EXPRESSIONS};
use super::{Key, MANY, Shape, key};

/// Keys of a scenario.
pub(super) const TOP_LEVEL: &[Key] = &[
    key(
        "disruption_budgets",
        Tables(&DISRUPTION_BUDGET),
        Then("none"),
        "PodDisruptionBudgets, in addition to those that pdb_min_available and pdb_max_unavailable give single workloads.",
    ),
    key(
        "resource_quotas",
        Tables(&RESOURCE_QUOTA),
        Then("none"),
        "ResourceQuotas, which limit the pods of a namespace.",
    ),
];

/// Keys of a Deployment or StatefulSet.
pub(super) const DEPLOYMENT: &[Key] = &[
    key(
        "strategy",
        OneOf(&["RollingUpdate", "Recreate", "OnDelete", "Canary", "BlueGreen"]),
        Default("RollingUpdate"),
        "How an update replaces its pods. Recreate is for a Deployment and OnDelete for a StatefulSet; Canary and BlueGreen are the strategies of Argo Rollouts.",
    ),
    MIN_READY,
    key(
        "pdb_unhealthy_pod_eviction_policy",
        OneOf(&["IfHealthyBudget", "AlwaysAllow"]),
        Default("IfHealthyBudget"),
        "PodDisruptionBudget: whether a running pod that is not Ready can be evicted only while the budget is met, or always.",
    ),
    key("paused", Flag, Default("false"), "Whether a Deployment is paused: it scales, but rolls out no update."),
    key("partition", Count(0, MANY), Default("0"), "The lowest ordinal of a StatefulSet that an update replaces."),
    key("canary_steps", Tables(&CANARY_STEP), Then("none"), "Canary: the steps before the new pods get all replicas."),
    key(
        "keep_stable",
        Flag,
        Default("false"),
        "Canary: whether the stable pods all stay until the last step is done, as with trafficRouting.",
    ),
    key(
        "preview_replicas",
        Count(0, MANY),
        Then("all replicas"),
        "BlueGreen: the new pods that run before promotion (previewReplicaCount).",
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
        "Whether it stands for pods without a controller. They are still replaced, but a disruption budget counts no replicas for them.",
    ),
];

/// Keys of a Job.
pub(super) const JOB: &[Key] = &[
    key(
        "concurrency_policy",
        OneOf(&["Allow", "Forbid", "Replace"]),
        Default("Allow"),
        "What a CronJob does when a Job is due while the last one is active: run both, wait for it, or delete it.",
    ),
    key(
        "starting_deadline",
        Duration,
        Then("none"),
        "How long after its scheduled time a CronJob may still create a Job (startingDeadlineSeconds).",
    ),
    key("suspend", Flag, Default("false"), "Whether the Job or CronJob is suspended, and creates no pod."),
];

/// Keys of a DaemonSet.
pub(super) const DAEMON_SET: &[Key] = &[
    key(
        "strategy",
        OneOf(&["RollingUpdate", "OnDelete"]),
        Default("RollingUpdate"),
        "How an update replaces its pods.",
    ),
    key(
        "max_unavailable",
        Text,
        Then("as controllers.daemon_set_max_unavailable says"),
        "Rolling update: nodes that may be without an available pod, \"1\" or \"10%\".",
    ),
    MIN_READY,
];

const MIN_READY: Key = key(
    "min_ready",
    Duration,
    Default("0s"),
    "How long a new pod must be Ready before an update counts it as available (minReadySeconds).",
);

static CANARY_STEP: Shape = Shape {
    about: "A step of a canary rollout. It has exactly one of these keys.",
    keys: &[
        key(
            "weight",
            Count(0, 100),
            Then("none"),
            "The percentage of the replicas that get the new template (setWeight).",
        ),
        key("replicas", Count(0, MANY), Then("none"), "With keep_stable: the number of new pods (setCanaryScale)."),
        key("pause", Duration, Then("none"), "How long the rollout waits."),
    ],
};

static DISRUPTION_BUDGET: Shape = Shape {
    about: "A PodDisruptionBudget: one budget for all pods that its selector matches.",
    keys: &[
        key("name", Text, Refused, "Its name."),
        key("namespace", Text, Default("default"), "The namespace of its pods."),
        SELECTOR,
        SELECTOR_EXPRESSIONS,
        key("min_available", Text, Then("none"), "Pods that an eviction must leave Ready, \"2\" or \"80%\"."),
        key("max_unavailable", Text, Then("none"), "Replicas that may be missing after an eviction, \"1\" or \"20%\"."),
        key(
            "unhealthy_pod_eviction_policy",
            OneOf(&["IfHealthyBudget", "AlwaysAllow"]),
            Default("IfHealthyBudget"),
            "Whether a running pod that is not Ready can be evicted only while the budget is met, or always.",
        ),
    ],
};

static RESOURCE_QUOTA: Shape = Shape {
    about: "A ResourceQuota. The API server refuses a pod that would exceed it, or that does not specify a CPU or memory amount that it limits.",
    keys: &[
        key("name", Text, Refused, "Its name."),
        key("namespace", Text, Default("default"), "The namespace that it limits."),
        key("pods", Count(0, u32::MAX as u64), Then("no limit"), "The number of pods."),
        key("cpu", Cpu, Then("no limit"), "The sum of CPU requests."),
        key("memory", Memory, Then("no limit"), "The sum of memory requests."),
        key("cpu_limit", Cpu, Then("no limit"), "The sum of CPU limits."),
        key("memory_limit", Memory, Then("no limit"), "The sum of memory limits."),
        key("gpus", Count(0, u32::MAX as u64), Then("no limit"), "The sum of requests for nvidia.com/gpu."),
        key(
            "scope",
            OneOf(&["BestEffort", "NotBestEffort"]),
            Then("all pods"),
            "Counts only the pods without requests, or only the others.",
        ),
        key("priorities", Texts, Then("all"), "Counts only the pods with one of these priorities, such as \"1000\"."),
        key("except_priorities", Texts, Then("none"), "Does not count the pods with one of these priorities."),
    ],
};
