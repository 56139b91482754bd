//! What happens in each incident of `audit`, `diff` and `availability`, and the options of `run` that simulate it.

use super::entry::{Group, entry};

pub(super) const INTRODUCTION: &str = "\
An [audit](../guides/audit.md) derives these incidents from your cluster, and [`diff`](../guides/ci.md) runs those that a change can affect.
A name can end with its target, as in `node-upgrade:general`. `ekssim explain NAME` prints an entry.

Run one by its name, as in `ekssim run nat-outage .` or `ekssim run node-failure:shop/web+no-new-nodes .`. Without a target, `node-failure` stops the worst node,
a margin's incident takes the thinnest, `group-loss` needs one, and the others act on all targets at once. A built-in scenario of the same name, such as `zone-outage`, has its own duration and objectives.

The commands below show the faults, so that you can vary them. Replace `FILES` with your input and `NAME` with the target. Each finding of an audit has its exact command.
";

pub(super) static GROUPS: &[Group] = &[
    (
        "Routine operations",
        &[
            entry(
                "steady-state",
                "Nothing happens. A service that is down here is reported once, and not again for each incident.",
                "",
            ),
            entry(
                "rollout",
                "Each Deployment and StatefulSet gets a new image, and replaces its pods as its update strategy says.",
                "--change deployment.update,deployment=NAME",
            ),
            entry(
                "node-upgrade",
                "A managed node group is updated, a NodePool gets a new AMI, or one self-managed node is drained. \
                 Every workload there that allows no eviction is a finding.",
                "--change node_group.update,node_group=NAME",
            ),
            entry(
                "webhook-node-failure",
                "A node of an admission webhook that fails closed stops. Two minutes later, a release writes an object \
                 that the webhook intercepts.",
                "--fault node.stop,deployment=NAME --change deployment.update,deployment=OTHER,at=7m",
            ),
            entry(
                "control-plane-upgrade",
                "EKS upgrades the control plane to the next minor version.",
                "--change control_plane.upgrade",
            ),
            entry("fargate-patch", "EKS patches Fargate, and evicts its pods.", "--change fargate.patch"),
            entry(
                "consolidation",
                "The node autoscaler removes the nodes that it finds underused in an hour.",
                "--set duration=1h",
            ),
        ],
    ),
    (
        "Failures",
        &[
            entry(
                "node-failure",
                "One node stops without warning. An audit stops the node that has the most pods of a workload.",
                "--fault node.stop,deployment=NAME",
            )
            .also(&["node-lost"]),
            entry("spot-wave", "EC2 reclaims all Spot Instances.", "--fault spot.reclaim"),
            entry(
                "zone-outage",
                "An Availability Zone loses power, with its nodes, NAT gateway, databases and share of the control \
                 plane. An audit fails each zone in turn for 30 minutes. Benchmark suites and `availability` have \
                 their own durations.",
                "--fault zone.power_loss,zone=every,duration=30m",
            )
            .also(&["az-failure", "zone-lost", "zone.power_loss"]),
            entry(
                "zone-outage-after-rollout",
                "A zone loses power 10 minutes after a rollout. An audit runs this for the Deployments whose zone spread \
                 counts old pods and so lets all new ones into one zone, such as two replicas in two zones.",
                "--change deployment.update,deployment=NAME --fault zone.power_loss,zone=every,at=15m,duration=30m",
            ),
            entry(
                "subnet-cut",
                "A network ACL cuts off the node subnets of each zone in turn for 30 minutes, as an AWS FIS drill \
                 does. Nodes can stay Ready, so their pods serve no other zone and are not replaced. Databases are \
                 spared, because RDS does not fail over behind a network ACL.",
                "--fault subnet.disrupt,zone=every,dependencies=false,duration=30m",
            )
            .also(&["subnet.disrupt"]),
            entry(
                "nat-outage",
                "Each NAT gateway in turn fails for 30 minutes.",
                "--fault nat.loss,zone=every,duration=30m",
            )
            .also(&["nat.loss"]),
            entry(
                "registry-outage",
                "ECR and the public registries are down for 30 minutes.",
                "--fault registry.outage,duration=30m --fault aws_api.outage,service=ecr.dkr,duration=30m",
            ),
            entry(
                "api-outage",
                "All API servers are down for 30 minutes. Running pods continue, but nothing is scheduled or \
                 replaced.",
                "--fault apiserver.member_loss,zone=first,duration=30m --fault \
                 apiserver.member_loss,zone=second,duration=30m --set placement.api_server_zones=first,second --set \
                 control_plane.repair=false --set api_server.count=2",
            ),
            entry(
                "failover",
                "A database or cache outside the cluster fails over, or restarts if it has no standby.",
                "--fault dependency.failover,dependency=NAME",
            ),
            entry(
                "restart",
                "An add-on, proxy, webhook or autoscaler is restarted, as its update strategy says. A webhook that \
                 can refuse its own pods loses them all at once.",
                "--change deployment.update,deployment=NAME",
            ),
            entry(
                "group-loss",
                "All nodes of a node group or NodePool are terminated, if the cluster has another. This decides an \
                 audit only with `--fail-on-pairs`.",
                "--fault node.terminate,node_group=NAME",
            ),
        ],
    ),
    (
        "Margins that run out",
        &[
            entry(
                "memory-growth",
                "A container needs 5 % more memory than it can get. An audit simulates this for each thin margin.",
                "--fault workload.leak,deployment=NAME,per_minute=100Mi",
            ),
            entry(
                "slow-start",
                "New pods take longer to start than their probe allows. An audit simulates this for each thin margin.",
                "--change deployment.update,deployment=NAME --set deployments.NAME.answers_after=5m",
            ),
        ],
    ),
    (
        "Conditions that an audit pairs with failures",
        &[
            entry(
                "quiet-hour",
                "Each autoscaled workload runs at its HPA's minimum, or at the lowest point of its traffic curve. An audit repeats the node upgrades and the zone outage \
                 in that state, and they decide like any single incident.",
                "--set quiet_hour=true",
            ),
            entry(
                "no-new-nodes",
                "EC2 has no capacity for 30 minutes. An audit pairs this with each failure that loses nodes.",
                "--fault capacity.shortage,duration=30m",
            ),
            entry(
                "controller-outage",
                "The node autoscaler crashes for 30 minutes. An audit pairs this with each failure that loses nodes.",
                "--fault pod.crash_loop,deployment=NAME,duration=30m",
            ),
            entry(
                "peak-load",
                "The load is at its measured peak. With measurements, every incident starts there.",
                "--set measured_load=peak",
            ),
        ],
    ),
    (
        "Only in a year's availability",
        &[
            entry(
                "two-zones-lost",
                "The outages of two zones overlap. etcd can lose its quorum.",
                "--fault zone.power_loss,zone=first,duration=30m --fault zone.power_loss,zone=second,duration=30m",
            ),
            entry(
                "zone-cut-off",
                "A network partition isolates a zone, whose instances keep running. Unlike in a subnet cut, the \
                 zone's control plane and databases are cut off too.",
                "--fault zone.cut_off,zone=every,internet=false,duration=30m",
            ),
            entry(
                "node-drain",
                "One node of a self-managed group is drained, as each is in a node upgrade.",
                "--change node.drain,node_group=NAME",
            ),
            entry(
                "node-expiry",
                "The nodes of a NodePool reach their expireAfter together. Each is drained, whatever the budgets, and only then replaced.",
                "--set karpenter.fleet_age=719h50m",
            ),
            entry(
                "spot-interruption",
                "EC2 reclaims the Spot Instances of one zone, two minutes after its notice, and still launches others.",
                "--fault spot.reclaim,zone=every",
            ),
        ],
    ),
];
