//! The keys of each kind of change.

use super::{AT, LASTS, WORKLOAD, ZONE};
use crate::scenario::format::Absent::{Default, Refused, Then};
use crate::scenario::format::Kind::*;
use crate::scenario::format::{Key, MANY, Shape, key};
use sim_eks::plan::Change;

const GROUP: Key = key("group", Text, Refused, "The security group's name.");
const RULE: Key = key(
    "rule",
    Text,
    Refused,
    "The rule: \"443 from 192.168.5.5/32\", \"1025-65535 from ControlPlaneSecurityGroup\", \"all from eks-cluster-sg\", or from one of the clients, by its name.",
);

/// The changes by kind.
pub(crate) static CHANGES: &[(&str, &Shape)] = &[
    (
        "endpoint.access",
        &Shape {
            about: "The API endpoint gets another access mode, or another list of ranges: an update of minutes.",
            keys: &[
                key(
                    "access",
                    OneOf(&["public", "public-and-private", "private"]),
                    Refused,
                    "How the API endpoint may be reached from then on.",
                ),
                key(
                    "public_access_cidrs",
                    Texts,
                    Then("as they were before"),
                    "Who may use the public addresses: 1 to 40 ranges.",
                ),
                AT,
            ],
        },
    ),
    ("security_group.allow", &Shape { about: "A security group gets a rule inbound.", keys: &[GROUP, RULE, AT] }),
    (
        "security_group.revoke",
        &Shape { about: "A rule inbound is taken from a security group.", keys: &[GROUP, RULE, AT] },
    ),
    (
        "cluster.delete",
        &Shape {
            about: "An administrator deletes the cluster with a tool that needs its API (eksctl delete cluster); the run goes on, and shows whether the tool gets through.",
            keys: &[key("client", Text, Refused, "The name of the administrator or CI system that does it."), AT],
        },
    ),
    (
        "etcd.space_repair",
        &Shape {
            about: "The provider makes room in etcd: superfluous objects deleted, compaction, every member defragmented, the alarm taken back.",
            keys: &[AT],
        },
    ),
    (
        "deployment.scale",
        &Shape {
            about: "A Deployment is scaled.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Refused,
                    "Its name, with its namespace where that is not unique: \"default/web\".",
                ),
                key("replicas", Count(0, MANY), Refused, "Pods wanted from then on."),
                AT,
            ],
        },
    ),
    (
        "deployment.update",
        &Shape {
            about: "A Deployment gets a new image: a rolling update replaces its pods.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Refused,
                    "Its name, with its namespace where that is not unique: \"default/web\".",
                ),
                AT,
            ],
        },
    ),
    (
        "workload.load",
        &Shape {
            about: "The load on a Deployment changes.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Refused,
                    "Its name, with its namespace where that is not unique: \"default/web\".",
                ),
                key("cpu", Cpu, Refused, "CPU that all its pods use together from then on."),
                AT,
            ],
        },
    ),
    (
        "control_plane.upgrade",
        &Shape {
            about: "The control plane is upgraded to the next minor version, by a rolling replacement of its API servers.",
            keys: &[AT],
        },
    ),
    (
        "control_plane.change_tier",
        &Shape {
            about: "The control plane moves to another tier, by a rolling replacement of its API servers.",
            keys: &[
                key("tier", OneOf(&["standard", "xl", "2xl", "4xl", "8xl"]), Refused, "The tier that it moves to."),
                AT,
            ],
        },
    ),
    (
        "node.drain",
        &Shape {
            about: "Nodes are cordoned, then drained one after another; disruption budgets are kept.",
            keys: &[
                key("node_group", Text, Refused, "The name of their group."),
                key("nodes", Count(1, MANY), Default("1"), "How many of its nodes."),
                AT,
            ],
        },
    ),
    (
        "node_group.update",
        &Shape {
            about: "EKS updates a managed node group: two new nodes for each zone come first, then the old ones are drained and terminated.",
            keys: &[
                key(
                    "node_group",
                    Text,
                    Refused,
                    "The name of the group, or \"first\" or \"last\" for the cluster's own.",
                ),
                key(
                    "max_unavailable",
                    Count(1, 100),
                    Then("what the group's updateConfig says, or 1"),
                    "Old nodes that may be on their way out at a time.",
                ),
                key(
                    "force",
                    Flag,
                    Default("false"),
                    "Whether pods that have not left after 15m are deleted; otherwise the update fails.",
                ),
                AT,
            ],
        },
    ),
    (
        "nodes.out_of_service",
        &Shape {
            about: "An administrator taints the nodes of a zone that are not Ready as out of service: their pods are deleted at once, and their volumes are detached by force.",
            keys: &[
                key("zone", Text, Refused, "The zone: a letter, a name, or \"first\" for the cluster's first one."),
                AT,
                LASTS,
            ],
        },
    ),
    (
        "daemonset.update",
        &Shape {
            about: "A DaemonSet gets a new image: a rolling update replaces its pods, one node after another.",
            keys: &[key("daemon_set", Text, Refused, "Its name; aws-node and kube-proxy are always there."), AT],
        },
    ),
    (
        "pods.force_delete",
        &Shape {
            about: "An administrator force-deletes the pods of a Deployment or StatefulSet that are Terminating.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Refused,
                    "Its name, with its namespace where that is not unique: \"default/web\".",
                ),
                AT,
            ],
        },
    ),
    (
        "node_pool.new_ami",
        &Shape {
            about: "Karpenter finds a new AMI, a day at most after its release, for NodePools that follow the latest one: their nodes have drifted, and new ones take their place within disruption_percent. A change of a pool's labels or taints does the same.",
            keys: &[key("node_pool", Text, Then("every NodePool"), "The name of the NodePool."), AT],
        },
    ),
    (
        "fargate.patch",
        &Shape {
            about: "EKS patches Fargate: the pods there are evicted, zone by zone, and come again on new micro-VMs. What a disruption budget keeps is deleted days later.",
            keys: &[AT],
        },
    ),
    (
        "control_plane.restart",
        &Shape { about: "The API servers restart gracefully in their places, one after another.", keys: &[AT] },
    ),
    (
        "nlb.zonal_shift",
        &Shape {
            about: "The provider moves the control plane's traffic away from a zone: its address leaves DNS. (A customer's zonal shift touches the data plane only.)",
            keys: &[
                key("zone", Text, Refused, "The zone: a letter, a name, or \"first\" for the cluster's first one."),
                AT,
                LASTS,
            ],
        },
    ),
    (
        "cluster.zonal_shift",
        &Shape {
            about: "An administrator shifts the cluster away from a zone (Amazon Application Recovery Controller): Services send nothing there, its nodes take no new pods, and managed groups launch elsewhere. What runs there runs on.",
            keys: &[ZONE, AT, LASTS],
        },
    ),
    (
        "clients.start",
        &Shape {
            about: "Agents or an operator are deployed: until then they do not run.",
            keys: &[key("client", Text, Refused, "The name of the agents or of the operator."), AT],
        },
    ),
    (
        "clients.restart",
        &Shape {
            about: "Every agent or operator of a name starts anew, all together: a rollout without a limit.",
            keys: &[key("client", Text, Refused, "The name of the agents or of the operator."), AT],
        },
    ),
    (
        "node_group.scale",
        &Shape {
            about: "A node group is scaled, or gets other bounds.",
            keys: &[
                key("node_group", Text, Refused, "Its name."),
                key(
                    "desired",
                    Count(0, MANY),
                    Then("as many as before, within the bounds"),
                    "Nodes wanted from then on, within the group's bounds.",
                ),
                key("min", Count(0, MANY), Then("as before"), "The fewest nodes that it may have from then on."),
                key("max", Count(0, MANY), Then("as before"), "The most nodes that it may have from then on."),
                AT,
            ],
        },
    ),
    (
        "deployment.priority",
        &Shape {
            about: "The pods that a workload creates from then on have another priority; running ones keep theirs.",
            keys: &[
                WORKLOAD,
                key(
                    "priority",
                    Text,
                    Refused,
                    "The value of their PriorityClass, or system-cluster-critical or system-node-critical.",
                ),
                AT,
            ],
        },
    ),
    (
        "parameter.set",
        &Shape {
            about: "A parameter of the model has another value from then on.",
            keys: &[
                key("parameter", OneOf(Change::PARAMETERS), Refused, "Its path."),
                key("value", Text, Refused, "Its value, as --set takes it."),
                AT,
            ],
        },
    ),
];
