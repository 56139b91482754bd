//! The keys of pod templates: scheduling constraints, containers and volumes.

use super::Absent::{Default, Refused, Then};
use super::Kind::*;
use super::selector::{NAMESPACES, SELECTOR, SELECTOR_EXPRESSIONS};
use super::{Key, MANY, Shape, key};

/// Keys of a scenario.
pub(super) const TOP_LEVEL: &[Key] = &[key(
    "volume_claims",
    Tables(&VOLUME_CLAIM),
    Then("none"),
    "PersistentVolumeClaims of volumes that exist in one zone, as EBS volumes do.",
)];

/// Keys of a Deployment or StatefulSet.
pub(super) const DEPLOYMENT: &[Key] = keys![TEMPLATE, [VOLUME_CLAIMS, OBSERVED_PODS, STARTUP_PROBE].as_slice()];

/// Keys of a Job.
pub(super) const JOB: &[Key] = keys![[LABELS, VOLUME_CLAIMS].as_slice(), TEMPLATE];

/// Keys of a DaemonSet.
pub(super) const DAEMON_SET: &[Key] = keys![[DAEMON_SET_NAMESPACE, LABELS].as_slice(), TEMPLATE];

const STARTUP_PROBE: Key = key(
    "startup_probe",
    Table(&PROBE),
    Then("that of the main container, or none"),
    "The startup probe of the main container, which must pass before its other probes begin.",
);

const DAEMON_SET_NAMESPACE: Key = key("namespace", Text, Default("kube-system"), "The namespace of its pods.");

const LABELS: Key = key("labels", TextMap, Then("none"), "The labels of its pods, which selectors match.");

const VOLUME_CLAIMS: Key = key(
    "volume_claims",
    Texts,
    Then("none"),
    "The claims that all its pods mount, by their names in volume_claims. The pods can run only in the zone of these volumes.",
);

/// The pods that a dump shows.
pub(super) const OBSERVED_PODS: Key = key(
    "observed_pods",
    Table(&OBSERVED),
    Then("the scheduler places them"),
    "Where its pods run when the simulation starts. A --set or variant that changes their requests or scheduling constraints discards this.",
);

/// What every kind of workload has.
const TEMPLATE: &[Key] = &[
    key(
        "host_ports",
        Texts,
        Then("none"),
        "The node's ports that a pod occupies, such as \"TCP/80\". Two pods with the same port cannot share a node.",
    ),
    key(
        "other_requests",
        TextMap,
        Then("none"),
        "A pod's requests other than CPU, memory and GPUs: { ephemeral-storage = \"10Gi\" }.",
    ),
    key(
        "do_not_disrupt",
        Flag,
        Default("false"),
        "The annotation karpenter.sh/do-not-disrupt: Karpenter does not consolidate or replace the pod's node.",
    ),
    key(
        "safe_to_evict",
        Flag,
        Then("the Cluster Autoscaler's rules decide"),
        "The annotation cluster-autoscaler.kubernetes.io/safe-to-evict.",
    ),
    key(
        "local_storage",
        Flag,
        Default("false"),
        "Whether a pod has an emptyDir on disk or a hostPath, which stops the Cluster Autoscaler from removing its node.",
    ),
    key(
        "init_requests",
        Table(&REQUESTS),
        Then("none"),
        "With containers: a pod's peak requests while its init containers run.",
    ),
    key(
        "overhead",
        Table(&REQUESTS),
        Then("none"),
        "With containers: what a pod requests in addition to them, such as the overhead of its RuntimeClass.",
    ),
    key(
        "containers",
        Tables(&CONTAINER),
        Then("one, which the workload's own keys describe"),
        "The containers of a pod, including native sidecars. Without cpu and memory the pod requests their total; with them, the main container gets the difference.",
    ),
    key(
        "node_affinity_terms",
        Tables(&NODE_TERM),
        Then("none"),
        "Required node affinity with alternatives: a node must match at least one term, and node_affinity too.",
    ),
    key("preferred_node_terms", Tables(&PREFERRED_NODE_TERM), Then("none"), "Preferred node affinity."),
    key(
        "pod_affinity_terms",
        Tables(&AFFINITY_TERM),
        Then("none"),
        "Pod affinity and anti-affinity by label selector.",
    ),
    key(
        "topology_spread",
        Tables(&TOPOLOGY_SPREAD),
        Then("the scheduler's default constraints"),
        "Topology spread constraints.",
    ),
    key("timed_tolerations", Tables(&TIMED_TOLERATION), Then("none"), "Tolerations with tolerationSeconds."),
    super::cpu::CPU_USE,
];

static REQUESTS: Shape = Shape {
    about: "Requests of CPU and memory.",
    keys: &[key("cpu", Cpu, Then("0"), "CPU."), key("memory", Memory, Then("0"), "Memory.")],
};

static CONTAINER: Shape = Shape {
    about: "A container.",
    keys: &[
        key("name", Text, Refused, "Its name, unique in the pod."),
        key(
            "main",
            Flag,
            Default("false"),
            "Whether it runs the application, which serves the pod's requests. One of several containers must.",
        ),
        key("cpu", Cpu, Then("no request"), "Its CPU request."),
        key("memory", Memory, Then("no request"), "Its memory request."),
        key("cpu_limit", Cpu, Then("no limit"), "Its CPU limit."),
        super::cpu::CPU_USE,
        key("memory_limit", Memory, Then("no limit"), "Its memory limit."),
        key("startup_probe", Table(&PROBE), Then("none"), "The probe that must pass before the others begin."),
        key("liveness_probe", Table(&PROBE), Then("none"), "The probe whose failure restarts the container."),
        key("readiness_probe", Table(&PROBE), Then("none"), "The probe whose failure makes the pod unready."),
    ],
};

static PROBE: Shape = Shape {
    about: "The timing of a container's probe.",
    keys: &[
        key("initial_delay", Duration, Default("0s"), "Time from the container's start to the first probe."),
        key("period", Duration, Default("10s"), "Time between two probes, at least 1s."),
        key("timeout", Duration, Default("1s"), "How long the kubelet waits for a response, at least 1s."),
        key("failures", Count(1, MANY), Default("3"), "Consecutive failures after which the kubelet acts."),
    ],
};

const REQUIREMENTS: Key = key(
    "requirements",
    Texts,
    Refused,
    "Requirements that the node's labels must all meet, written as in node_affinity. The key metadata.name is the node's name.",
);

static NODE_TERM: Shape = Shape { about: "A term of required node affinity.", keys: &[REQUIREMENTS] };

static PREFERRED_NODE_TERM: Shape = Shape {
    about: "A term of preferred node affinity.",
    keys: &[key("weight", Count(1, 100), Refused, "The score that a matching node gains."), REQUIREMENTS],
};

const TOPOLOGY_KEY: Key = key(
    "topology_key",
    Text,
    Refused,
    "The node label whose values are the domains, such as topology.kubernetes.io/zone or kubernetes.io/hostname.",
);

const OWN_SELECTOR: Key =
    Key { absent: Then("the workload's own pods, unless selector_expressions is given"), ..SELECTOR };

const SELECTS_NOTHING: Key = key(
    "selects_nothing",
    Flag,
    Default("false"),
    "Whether it matches no pod, as without a labelSelector in a manifest.",
);

const SAME_REVISION: Key = key(
    "same_revision",
    Flag,
    Default("false"),
    "Whether only pods of the same template revision count, as with matchLabelKeys: [pod-template-hash].",
);

static AFFINITY_TERM: Shape = Shape {
    about: "A term of pod affinity or anti-affinity.",
    keys: &[
        key("anti", Flag, Default("false"), "Whether the pod avoids the domains of the selected pods."),
        key("weight", Count(1, 100), Then("the term is required"), "The weight of a preference."),
        TOPOLOGY_KEY,
        OWN_SELECTOR,
        SELECTOR_EXPRESSIONS,
        NAMESPACES,
        SELECTS_NOTHING,
        SAME_REVISION,
    ],
};

static TOPOLOGY_SPREAD: Shape = Shape {
    about: "A topology spread constraint.",
    keys: &[
        TOPOLOGY_KEY,
        key("max_skew", Count(1, MANY), Default("1"), "The most pods that a domain may have above the emptiest one."),
        key(
            "when_unsatisfiable",
            OneOf(&["DoNotSchedule", "ScheduleAnyway"]),
            Default("DoNotSchedule"),
            "Whether it is required or preferred.",
        ),
        key(
            "min_domains",
            Count(1, MANY),
            Then("1"),
            "With DoNotSchedule: while there are fewer domains, the emptiest one counts as having no pod.",
        ),
        key(
            "node_affinity_policy",
            OneOf(&["Honor", "Ignore"]),
            Default("Honor"),
            "Whether only nodes that match the pod's node selector and affinity count.",
        ),
        key(
            "node_taints_policy",
            OneOf(&["Honor", "Ignore"]),
            Default("Ignore"),
            "Whether only nodes whose taints the pod tolerates count.",
        ),
        OWN_SELECTOR,
        SELECTOR_EXPRESSIONS,
        SELECTS_NOTHING,
        SAME_REVISION,
    ],
};

static TIMED_TOLERATION: Shape = Shape {
    about: "A toleration of NoExecute taints that runs out.",
    keys: &[
        key("taint", Text, Refused, "The taints that it matches: \"key\", \"key=value\", or \"*\" for all."),
        key("duration", Duration, Refused, "How long the pod stays on a node with such a taint."),
    ],
};

static VOLUME_CLAIM: Shape = Shape {
    about: "A PersistentVolumeClaim of a zonal volume.",
    keys: &[
        key("name", Text, Refused, "Its name, unique in its namespace."),
        key("namespace", Text, Default("default"), "Its namespace."),
        key("size", Memory, Default("1Gi"), "The size of its volume."),
        key("zone", Text, Then("the zone where its first pod is scheduled"), "The zone of its volume."),
        key("stateful_set", Text, Then("none"), "The StatefulSet in its namespace that created it for one pod."),
        key("ordinal", Count(0, MANY), Then("none"), "With stateful_set: the ordinal of that pod."),
    ],
};

static OBSERVED: Shape = Shape {
    about: "The pods of a workload that exist when the simulation starts. Nodes are those of observed_nodes. Further replicas are scheduled as usual.",
    keys: &[
        key("nodes", Texts, Then("none"), "The node of each running pod."),
        key("crash_looping", Texts, Then("none"), "The node of each pod whose containers keep failing."),
        key("ordinals", TextMap, Then("none"), "The nodes of a StatefulSet's running pods: { 0 = \"node-a\" }."),
        key("crash_looping_ordinals", TextMap, Then("none"), "The same for its pods whose containers keep failing."),
        key("pending", Count(0, MANY), Default("0"), "The number of pods without a node."),
    ],
};
