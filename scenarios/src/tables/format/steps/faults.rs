//! The keys of each kind of fault.

use super::{
    ADDED_DELAY, EFFECT_DURATION, OPTIONAL_NODE_GROUP, OPTIONAL_ZONE, START_TIME, TARGET_COUNT, TARGET_PERCENTAGE,
    WORKLOAD, ZONE, chaos, dependencies,
};
use crate::known::former_names::DURATION;
use crate::tables::format::IfAbsent::{Default, Derived, Required};
use crate::tables::format::ValueType::*;
use crate::tables::format::{Key, TableSchema, key, key_with_alias};

const ETCD_MEMBER: Key = key(
    "member",
    Text,
    Default("leader"),
    "The etcd member: \"leader\", \"follower\" (the first healthy follower), or a zone.",
);

/// The name and the keys of each kind of fault.
pub(crate) static FAULT_KINDS: &[(&str, &TableSchema)] = &[
    (
        "zone.power_loss",
        &TableSchema {
            description: "A zone loses power. Everything in it stops immediately, without resetting connections.",
            keys: &[ZONE, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "apiserver.member_loss",
        &TableSchema {
            description: "One API server stops without resetting its connections.",
            keys: &[
                key(
                    "zone",
                    Text,
                    Default("leader"),
                    "The API server's zone, or \"leader\" for the API server on the same instance as the leading controllers.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "etcd.member_loss",
        &TableSchema {
            description: "One etcd member stops.",
            keys: &[
                key("zone", Text, Default("leader"), "The member's zone, or \"leader\" for the etcd leader."),
                key(
                    "failure",
                    OneOf(&["silent", "killed", "frozen"]),
                    Default("silent"),
                    "silent: its machine drops all packets. killed: its process exits, and connections are reset and refused. frozen: its process hangs, which only the keepalive detects.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "apiserver.crash",
        &TableSchema {
            description: "One API server process crashes. Its connections are reset, and it restarts automatically.",
            keys: &[
                key(
                    "zone",
                    Text,
                    Default("leader"),
                    "The API server's zone, or \"leader\" for the API server on the same instance as the leading controllers.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "apiserver.termination",
        &TableSchema {
            description: "One API server instance is terminated. Its connections are reset, and a replacement is launched.",
            keys: &[
                key(
                    "zone",
                    Text,
                    Default("leader"),
                    "The API server's zone, or \"leader\" for the API server on the same instance as the leading controllers.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "sts.outage",
        &TableSchema {
            description: "The regional AWS Security Token Service (STS) fails, so API servers cannot validate IAM tokens.",
            keys: &[
                key(
                    "answer",
                    OneOf(&["silent", "refuses"]),
                    Default("silent"),
                    "Whether calls get no response (silent) or fail immediately (refuses).",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "webhook.down",
        &TableSchema {
            description: "An admission webhook stops responding.",
            keys: &[
                key("webhook", Text, Required, "The name of the webhook."),
                key(
                    "answer",
                    OneOf(&["silent", "refuses"]),
                    Default("silent"),
                    "Whether calls get no response (silent) or fail immediately (refuses).",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "load_balancer.controller_down",
        &TableSchema {
            description: "The load balancer controller stops. Targets are not registered or deregistered, and pod readiness gates do not pass.",
            keys: &[START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "load_balancer.checks_fail",
        &TableSchema {
            description: "The health checks of all load balancers fail at random.",
            keys: &[
                key("share", Text, Required, "The percentage of health checks that fail, such as \"50%\"."),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "deployment.impair",
        &TableSchema {
            description: "A Deployment's pods respond slowly or return errors.",
            keys: &[
                key("deployment", Text, Required, "The Deployment, as NAMESPACE/NAME if the name is ambiguous."),
                key("slowdown", Text, Default("1x"), "The multiplier for its service times, 1x to 1000x."),
                key("errors", Text, Default("0%"), "The percentage of requests that fail with HTTP 500."),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "sts.slow",
        &TableSchema {
            description: "The regional AWS Security Token Service (STS) responds slowly.",
            keys: &[key("by", Duration, Required, "The delay added to each call."), START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "etcd.partition",
        &TableSchema {
            description: "Partitions etcd members from their peers. All members keep running, and API servers can still reach them.",
            keys: &[
                key(
                    "target",
                    Text,
                    Default("leader"),
                    "The member to isolate: \"leader\", a zone, or \"all\" to isolate every member.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "etcd.slow_disk",
        &TableSchema {
            description: "Every fsync on one etcd member's disk is slow.",
            keys: &[
                ETCD_MEMBER,
                key(
                    "fsync",
                    Text,
                    Derived("parameter etcd.slow_fsync"),
                    "The distribution of fsync latency, such as \"lognormal(median 20ms, p95 60ms)\" or the histogram \"empirical(16ms: 50%, 64ms: 100%)\".",
                ),
                key(
                    "times",
                    Count(2, 1_000_000),
                    Derived("set by fsync"),
                    "A multiplier for the normal fsync latency, instead of fsync.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "etcd.stalled_disk",
        &TableSchema {
            description: "One etcd member's disk stalls and completes no fsync.",
            keys: &[ETCD_MEMBER, START_TIME, key_with_alias(DURATION, Duration, Required, "How long the disk stalls.")],
        },
    ),
    (
        "etcd.defragment",
        &TableSchema {
            description: "Routine defragmentation blocks etcd members, one at a time. Reads sent to the member wait, and writes time out.",
            keys: &[
                key(
                    "member",
                    Text,
                    Default("all"),
                    "The etcd member: \"all\" (in turn, with the leader last), \"leader\", \"follower\", or a zone.",
                ),
                key(
                    "per_member",
                    Duration,
                    Derived("20s, or longer if the size of the database requires it"),
                    "How long each member is blocked. The default is what AWS Support told a user of EKS: https://github.com/dagster-io/dagster/issues/13059.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "etcd.fill",
        &TableSchema {
            description: "A client keeps creating large objects through the API, even if requests fail.",
            keys: &[
                key("per_second", Count(1, 100_000), Required, "The number of objects created per second."),
                key(
                    "object_bytes",
                    Count(1, 10_000_000),
                    Default("100000"),
                    "The size of each object in bytes. etcd rejects objects larger than etcd.request_limit.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "workload.leak",
        &TableSchema {
            description: "A Deployment's pods leak memory, each from the time it starts, until the Deployment gets a new image.",
            keys: &[
                key(
                    "deployment",
                    Text,
                    Required,
                    "The Deployment, with its namespace if the name is ambiguous: \"default/web\".",
                ),
                key("per_minute", Memory, Required, "The memory that each pod leaks per minute, such as \"20Mi\"."),
                key("up_to", Memory, Derived("no limit"), "The memory usage at which the leak stops growing."),
                START_TIME,
            ],
        },
    ),
    (
        "capacity.shortage",
        &TableSchema {
            description: "EC2 launches fail with InsufficientInstanceCapacity, and the node groups retry. Running instances are not affected.",
            keys: &[
                key("zone", Text, Derived("all zones"), "The Availability Zone."),
                key("node_group", Text, Derived("all node groups"), "The affected node group."),
                key("instance_type", Text, Derived("all instance types"), "The affected instance type."),
                key("spot", Flag, Default("false"), "Whether only Spot Instances are affected."),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "spot.reclaim",
        &TableSchema {
            description: "EC2 interrupts Spot Instances, two minutes after the interruption notice.",
            keys: &[
                key("share", Text, Default("100%"), "The percentage of Spot Instances to interrupt, chosen at random."),
                key("zone", Text, Derived("all zones"), "The Availability Zone."),
                key("node_group", Text, Derived("all node groups"), "The affected node group or NodePool."),
                key(
                    "recommended",
                    Duration,
                    Derived("no recommendation"),
                    "How long before the interruption notice EC2 sends a rebalance recommendation. If set, `at` is the time of the recommendation.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "nat.loss",
        &TableSchema {
            description: "NAT gateways silently drop all traffic. The rest of their zone is not affected.",
            keys: &[
                key("zone", Text, Derived("all NAT gateways"), "The Availability Zone of the NAT gateway."),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "eni.loss",
        &TableSchema {
            description: "The EKS network interfaces in a zone drop all traffic. The rest of the zone is not affected.",
            keys: &[ZONE, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "vpc_endpoint.loss",
        &TableSchema {
            description: "The VPC endpoint of an AWS service stops responding.",
            keys: &[
                key("service", Text, Required, "The service, such as ec2, ecr.api, ecr.dkr, s3 or sts."),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "node.stop",
        &TableSchema {
            description: "Nodes stop without notice. They start again when the fault ends, unless they were replaced.",
            keys: &[
                OPTIONAL_ZONE,
                OPTIONAL_NODE_GROUP,
                key(
                    "deployment",
                    Text,
                    Derived("any nodes"),
                    "Stops only the node that runs the most serving pods of this Deployment or StatefulSet.",
                ),
                TARGET_PERCENTAGE,
                TARGET_COUNT,
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "zone.impair",
        &TableSchema {
            description: "Adds latency and packet loss to traffic that enters or leaves a zone. Traffic within the zone is not affected.",
            keys: &[
                ZONE,
                key(
                    "latency",
                    Text,
                    Default("0s"),
                    "The latency added to each message in each direction: a duration, or a distribution with a mean of up to 2s.",
                ),
                key("loss", Text, Default("0%"), "The percentage of TCP segments lost in each direction, up to 20%."),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "zone.cut_off",
        &TableSchema {
            description: "Isolates a zone from the other zones. Everything in it keeps running, and connections are not reset.",
            keys: &[
                ZONE,
                key("internet", Flag, Default("true"), "Whether the zone also loses internet access."),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "subnet.disrupt",
        &TableSchema {
            description: "Network ACLs cut off subnets of one zone, as the AWS FIS action aws:network:disrupt-connectivity does. This affects everything in the subnets, including databases and later launches. Traffic within a subnet passes.",
            keys: &[
                ZONE,
                key(
                    "subnets",
                    Text,
                    Derived("the private subnets, and the public subnets that nodes use"),
                    "The subnets of the zone: \"private\", \"public\", \"all\", or names or IDs separated by commas.",
                ),
                key(
                    "scope",
                    OneOf(&["all", "availability-zone"]),
                    Default("all"),
                    "The denied traffic: all that enters or leaves a subnet, or only that to and from the VPC's other zones.",
                ),
                key(
                    "dependencies",
                    Flag,
                    Default("true"),
                    "Whether databases and caches are in the disrupted subnets. With false, they have subnets of their own.",
                ),
                key(
                    "bootstrap_timeout",
                    Duration,
                    Default("10m"),
                    "How long a booting instance waits for the EC2 API before it gives up and never joins. The default is that of nodeadm (awslabs/amazon-eks-ami, nodeadm/internal/api/status.go), and is assumed for other AMI families.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "dns.upstream_loss",
        &TableSchema {
            description: "Names outside the cluster stop resolving, for pods, image pulls and calls to AWS.",
            keys: &[START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "aws_api.outage",
        &TableSchema {
            description: "The regional API of an AWS service fails all calls. Running resources are not affected.",
            keys: &[
                key(
                    "service",
                    OneOf(chaos::AWS_SERVICES),
                    Required,
                    "The service. An ec2 outage blocks instance launches, IP address allocation and attachments. An ECR or S3 outage blocks image pulls. An autoscaling outage blocks the Cluster Autoscaler.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "registry.outage",
        &TableSchema {
            description: "Image pulls from registries on the internet fail. Amazon ECR is not affected.",
            keys: &[START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "fargate.outage",
        &TableSchema {
            description: "Fargate launches no pods, and retries each launch. Running pods are not affected.",
            keys: &[START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "launch.slow",
        &TableSchema {
            description: "Instances that boot during the fault take longer to start their kubelet.",
            keys: &[ADDED_DELAY, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "node.never_joins",
        &TableSchema {
            description: "Instances that boot during the fault never join the cluster, even after it ends.",
            keys: &[OPTIONAL_ZONE, OPTIONAL_NODE_GROUP, TARGET_PERCENTAGE, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "node.never_initialises",
        &TableSchema {
            description: "Nodes that boot during the fault join the cluster but stay NotReady, even after it ends.",
            keys: &[OPTIONAL_ZONE, OPTIONAL_NODE_GROUP, TARGET_PERCENTAGE, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "node.terminate",
        &TableSchema {
            description: "Instances are terminated without a drain. Auto Scaling replaces them from its next health check on, a few at a time.",
            keys: &[OPTIONAL_ZONE, OPTIONAL_NODE_GROUP, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME],
        },
    ),
    (
        "node.shutdown",
        &TableSchema {
            description: "Instances are stopped through the EC2 API, and shut down their operating system. Auto Scaling and Karpenter replace them. The others start again when the fault ends.",
            keys: &[OPTIONAL_ZONE, OPTIONAL_NODE_GROUP, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "kubelet.stop",
        &TableSchema {
            description: "Kubelets stop. Their instances and containers keep running.",
            keys: &[OPTIONAL_ZONE, OPTIONAL_NODE_GROUP, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "node.credentials_loss",
        &TableSchema {
            description: "The API servers reject node credentials, either simultaneously, as with a revoked role, or one by one as they expire.",
            keys: &[
                OPTIONAL_ZONE,
                OPTIONAL_NODE_GROUP,
                TARGET_PERCENTAGE,
                key(
                    "within",
                    Duration,
                    Default("0s"),
                    "The period over which the nodes' credentials fail, spread evenly.",
                ),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "role.revoke",
        &TableSchema {
            description: "The API servers reject the IAM role of an administrator or CI client.",
            keys: &[
                key("client", Text, Required, "The name of a client that authenticates with IAM."),
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    (
        "volume.slow",
        &TableSchema {
            description: "EBS takes longer to create, attach and detach volumes.",
            keys: &[OPTIONAL_ZONE, ADDED_DELAY, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "volume.stuck",
        &TableSchema {
            description: "EBS cannot create, attach or detach volumes. Mounted volumes keep working.",
            keys: &[OPTIONAL_ZONE, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "pod.kill",
        &TableSchema {
            description: "Pods are deleted, regardless of their PodDisruptionBudget.",
            keys: &[
                WORKLOAD,
                OPTIONAL_ZONE,
                TARGET_PERCENTAGE,
                TARGET_COUNT,
                key(
                    "grace",
                    Duration,
                    Derived("the workload's termination_grace"),
                    "The grace period of the deletion. Chaos Mesh uses \"0s\". The kubelet allows at least 2s.",
                ),
                START_TIME,
            ],
        },
    ),
    (
        "container.kill",
        &TableSchema {
            description: "Containers are killed once, and the kubelet restarts them.",
            keys: &[WORKLOAD, OPTIONAL_ZONE, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME],
        },
    ),
    (
        "pod.crash_loop",
        &TableSchema {
            description: "The containers of running pods crash, and crash again after each restart (CrashLoopBackOff).",
            keys: &[WORKLOAD, OPTIONAL_ZONE, TARGET_PERCENTAGE, TARGET_COUNT, START_TIME, EFFECT_DURATION],
        },
    ),
    (
        "webhook.slow",
        &TableSchema {
            description: "An admission webhook responds slowly. A call that exceeds the webhook's timeout fails.",
            keys: &[
                key("webhook", Text, Required, "The name of the webhook."),
                ADDED_DELAY,
                START_TIME,
                EFFECT_DURATION,
            ],
        },
    ),
    ("network.latency", &chaos::NETWORK_LATENCY),
    ("network.loss", &chaos::NETWORK_LOSS),
    ("network.partition", &chaos::NETWORK_PARTITION),
    ("network.port_blackhole", &chaos::NETWORK_PORT_BLACKHOLE),
    ("zone.slowdown", &chaos::ZONE_SLOWDOWN),
    ("pod.stress", &chaos::POD_STRESS),
    ("node.stress", &chaos::NODE_STRESS),
    ("pod.oom", &chaos::POD_OOM),
    ("http.fault", &chaos::HTTP_FAULT),
    ("dns.error", &chaos::DNS_ERROR),
    ("dns.slow", &chaos::DNS_SLOW),
    ("node.reboot", &chaos::NODE_REBOOT),
    ("node.taint", &chaos::NODE_TAINT),
    ("disk.fill", &chaos::DISK_FILL),
    ("volume.pause_io", &chaos::VOLUME_PAUSE_IO),
    ("volume.detach", &chaos::VOLUME_DETACH),
    ("cloud_api.error", &chaos::CLOUD_API_ERROR),
    ("quota.reached", &chaos::QUOTA_REACHED),
    ("dependency.failover", &dependencies::FAILOVER),
    ("dependency.down", &dependencies::OUTAGE),
];
