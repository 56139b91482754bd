//! Tests invalid input. Each file in `tests/data/wrong` has one problem, and must give one error with a line number and
//! a suggested fix.

use crate::load;
use proptest::prelude::*;
use scenarios::{InputErrors, Request, library};
use std::fs;
use std::path::{Path, PathBuf};

/// The files in `tests/data/wrong`, each with the line number and text of the expected error. Line 0 means that the
/// error applies to the whole file.
const INVALID_FILES: &[(&str, usize, &str)] = &[
    ("01-unknown-key.toml", 2, "durration: unknown key; did you mean duration"),
    ("02-unknown-nested-key.toml", 12, "cluster.node_groups[0].instancetype: unknown key; did you mean instance_type"),
    (
        "03-number-for-duration.toml",
        2,
        "duration: expected a duration such as \"30s\", \"8m30s\" or \"PT30M\", found 60",
    ),
    ("04-text-for-count.toml", 4, "replications: expected an integer, found \"18\"; remove the quotes"),
    ("05-text-for-flag.toml", 16, "cluster.node_groups[0].spot: expected true or false, found \"yes\""),
    ("06-invalid-duration.toml", 2, "duration: expected a duration such as"),
    ("07-warm-up-too-long.toml", 3, "warm_up: 2h must be shorter than the duration, 1h"),
    ("08-fault-after-the-end.toml", 20, "faults[0].at: 1h30m must be before the end of the run at 1h"),
    (
        "09-unknown-fault-zone.toml",
        19,
        "faults[0].zone: unknown zone \"d\"; expected one of eu-west-1a, eu-west-1b, eu-west-1c, \"first\" or \"second\"",
    ),
    ("10-unknown-fault.toml", 18, "faults[0].kind: unknown value \"zone.powerloss\"; did you mean zone.power_loss"),
    ("11-fault-without-target.toml", 17, "faults[0].zone: missing required key. The Availability Zone"),
    (
        "12-fault-without-kind.toml",
        17,
        "faults[0].kind: missing required key; expected one of zone.power_loss, apiserver.member_loss, etcd.member_loss",
    ),
    ("13-max-below-min.toml", 15, "cluster.node_groups[0].max: 2 is less than min (3)"),
    ("14-desired-above-max.toml", 14, "cluster.node_groups[0].desired: 60 is greater than max (9)"),
    (
        "15-unknown-instance-type.toml",
        12,
        "cluster.node_groups[0].instance_type: unknown EC2 instance type \"m5.lrge\"; did you mean m5.large",
    ),
    ("16-unknown-region.toml", 6, "cluster.region: unknown AWS Region \"eu-wset-1\"; did you mean eu-west-1"),
    ("17-unknown-version.toml", 7, "cluster.version: unsupported version \"1.99\"; expected 1."),
    (
        "18-unknown-parameter.toml",
        24,
        "parameters.etcd.election_timout: unknown parameter; did you mean etcd.election_timeout",
    ),
    ("19-parameter-out-of-range.toml", 24, "expected 10ms to 50s, found"),
    ("20-parameter-of-another-kind.toml", 24, "parameters.etcd.fsync: expected a distribution of durations"),
    (
        "21-unknown-placement-zone.toml",
        24,
        "parameters.placement.etcd_leader_zone: unknown zone \"f\"; the control plane's zones are eu-west-1a, eu-west-1b, eu-west-1c",
    ),
    (
        "22-three-servers-in-two-zones.toml",
        25,
        "parameters.api_server.count: placement.api_server_zones has 2 zones, but api_server.count is 3; expected one zone for each of the first 3 API servers",
    ),
    (
        "23-controllers-without-api-server.toml",
        25,
        "parameters.placement.controllers_zone: the controllers run on an API server instance, but this zone is not in placement.api_server_zones",
    ),
    (
        "24-lease-shorter-than-deadline.toml",
        24,
        "the lease duration must be longer than the renew deadline; leader_election.renew_deadline is 10s, leader_election.lease_duration is 8s",
    ),
    (
        "25-election-before-heartbeat.toml",
        24,
        "parameters.etcd.heartbeat_interval: etcd requires an election timeout of at least five heartbeat intervals; etcd.election_timeout is 1s, etcd.heartbeat_interval is 500ms",
    ),
    (
        "26-objective-without-comparison.toml",
        24,
        "objectives.api.availability: expected a comparison with a percentage such as \">= 99.95%\", found \"99.95%\"",
    ),
    (
        "27-percentage-above-100.toml",
        24,
        "objectives.api.availability: expected a percentage from 0% to 100%, found \">= 150%\"",
    ),
    ("28-not-toml.toml", 2, "invalid TOML"),
    ("29-key-twice.toml", 4, "duplicate key"),
    ("30-deployment-twice.toml", 27, "deployments[1].name: duplicate Deployment \"web\" in the namespace default"),
    ("31-node-group-twice.toml", 18, "cluster.node_groups[1].name: duplicate node group \"general\""),
    (
        "32-memory-without-unit.toml",
        25,
        "deployments[0].memory: \"256\" has no unit and means bytes; did you mean 256Mi",
    ),
    ("33-invalid-cpu.toml", 25, "deployments[0].cpu: expected a CPU quantity such as 250m"),
    (
        "34-invalid-taint.toml",
        16,
        "cluster.node_groups[0].taints[0]: expected key=value:effect or key:effect with the effect NoSchedule, PreferNoSchedule or NoExecute, found \"gpu=true:Never\"",
    ),
    ("35-scale-unknown-deployment.toml", 28, "changes[0].deployment: unknown value \"wbe\"; did you mean web"),
    (
        "36-scales-beyond-bounds.toml",
        26,
        "changes[0].desired: 20 is outside the group's range of 3 to 9; set min or max in this change too",
    ),
    ("37-two-workloads.toml", 26, "workload: cannot be set together with deployments"),
    ("38-cluster-file-missing.toml", 4, "\" does not exist"),
    (
        "39-no-cluster.toml",
        0,
        "cluster: missing required key; add a [cluster] table or the path of an eksctl file, or use --cluster FILE",
    ),
    (
        "40-overlapping-zone-outages.toml",
        23,
        "faults[1]: overlaps faults[0] on line 17: the zone is down from 10m to 40m, and this fault starts at 20m",
    ),
    ("41-empty.toml", 0, "is empty"),
    ("42-blank.toml", 0, "is empty"),
    ("43-not-utf8.toml", 3, "this line is not valid UTF-8; expected a TOML scenario, saved as UTF-8"),
    ("44-noise.toml", 1, "invalid TOML"),
    ("45-one-zone.toml", 8, "cluster.zones: EKS requires subnets in at least two Availability Zones"),
    ("46-zone-twice.toml", 8, "cluster.zones[2]: duplicate zone eu-west-1b"),
    ("47-unknown-client.toml", 24, "clients[0].class: expected one of admin, ci"),
    ("48-negative-replicas.toml", 25, "deployments[0].replicas: expected 0 to 100000, found -3"),
    ("49-half-a-replica.toml", 25, "deployments[0].replicas: expected an integer, found 1.5"),
    (
        "50-single-brackets.toml",
        17,
        "faults: expected a list of tables (headers in [[double brackets]]), found a table",
    ),
    (
        "51-placeholder.toml",
        6,
        "cluster.region: unknown AWS Region \"${AWS_REGION}\"; expected a name such as eu-west-1",
    ),
    ("52-endless-run.toml", 2, "duration: expected 1s to 31d, found 365d"),
    (
        "53-grace-below-heartbeat.toml",
        24,
        "parameters.node_lifecycle.grace_period: the grace period must be longer than the heartbeat interval, or every node becomes NotReady; node_lifecycle.grace_period is 5s, kubelet.lease_renew_interval is 10s",
    ),
    (
        "54-group-for-parameter.toml",
        24,
        "parameters.etcd: this is a group of parameters; expected one of etcd.heartbeat_interval",
    ),
    ("55-yaml.toml", 2, "invalid TOML"),
    ("56-deep.toml", 2, "invalid TOML"),
    (
        "57-unknown-measure.toml",
        24,
        "objectives.api.availability.admn: unknown metric; did you mean api.availability.admin",
    ),
    (
        "58-variant-twice.toml",
        29,
        "variants[1].name: \"fast\" is already the name of another variant or of the base scenario",
    ),
    (
        "59-variant-unknown-parameter.toml",
        26,
        "parameters.nlb.crosszone: unknown parameter; did you mean nlb.cross_zone (in the variant \"fast\")",
    ),
    ("60-max-below-min.yaml", 12, "managedNodeGroups[0].maxSize: expected at least minSize 3, found 2"),
    ("61-desired-below-min.yaml", 12, "managedNodeGroups[0].desiredCapacity: expected at least minSize 3, found 1"),
    (
        "62-unknown-instance-type.yaml",
        10,
        "managedNodeGroups[0].instanceType: the instance type m5.lrge is not in the catalog of 2026-11-20; did you mean m5.large",
    ),
    ("63-unknown-field.yaml", 12, "managedNodeGroups[0].desiredCapcity: unknown field; did you mean desiredCapacity"),
    (
        "64-text-for-number.yaml",
        12,
        "managedNodeGroups[0].desiredCapacity: expected an integer without quotes, found six",
    ),
    ("65-placeholder.yaml", 7, "metadata.version: found the placeholder ${KUBERNETES_VERSION}"),
    ("66-template.yaml", 6, "expected a key name, found a mapping or list; check for an unrendered {{ }} placeholder"),
    (
        "67-other-kind.yaml",
        3,
        "kind: expected an eksctl ClusterConfig (apiVersion: eksctl.io/v1alpha5, kind: ClusterConfig), found kind ConfigMap",
    ),
    ("68-other-version.yaml", 2, "apiVersion: expected eksctl.io/v1alpha5, found eksctl.io/v1alpha4"),
    ("69-unknown-region.yaml", 6, "metadata.region: unknown AWS region eu-wset-1; did you mean eu-west-1"),
    (
        "70-zone-of-another-region.yaml",
        8,
        "availabilityZones[1]: us-east-1b is a zone of us-east-1, but the cluster is in eu-west-1, whose zones are eu-west-1a, eu-west-1b, eu-west-1c",
    ),
    ("71-one-zone.yaml", 8, "availabilityZones: expected at least 2 zones (the EKS minimum), found 1"),
    ("72-name-twice.yaml", 14, "managedNodeGroups[1].name: duplicate node group name general, first used on line 9"),
    ("73-no-region.yaml", 4, "metadata.region: missing required field; set an AWS region such as eu-west-1"),
    ("74-not-yaml.yaml", 9, "invalid YAML"),
    ("75-key-twice.yaml", 8, "name: duplicate key, first defined on line 5"),
    (
        "76-empty.yaml",
        0,
        "expected an eksctl ClusterConfig (apiVersion: eksctl.io/v1alpha5, kind: ClusterConfig), found an empty file",
    ),
    ("77-fargate-without-private-subnet.yaml", 14, "fargateProfiles: needs private subnets"),
    ("78-version-without-quotes.yaml", 7, "metadata.version: expected 1.10 or later, found 1.3; did you mean \"1.30\""),
    ("79-future-version.yaml", 7, "metadata.version: expected a Kubernetes version such as \"1.33\", found 2.99"),
    (
        "80-list.yaml",
        2,
        "expected an eksctl ClusterConfig (apiVersion: eksctl.io/v1alpha5, kind: ClusterConfig), found a list",
    ),
    ("81-tab.yaml", 5, "YAML is indented with spaces"),
    ("84-unknown-tier.toml", 18, "expected one of standard, xl, 2xl, 4xl, 8xl, found \"3xl\""),
    ("85-change-to-unknown-tier.toml", 19, "changes[0].tier: unknown value \"xxl\"; did you mean xl"),
    ("86-change-tier-without-tier.toml", 17, "changes[0].tier: missing required key. The new tier"),
    (
        "87-shift-unknown-zone.toml",
        19,
        "changes[0].zone: unknown zone \"f\"; expected one of eu-west-1a, eu-west-1b, eu-west-1c, \"first\" or \"second\"",
    ),
    (
        "88-unknown-change-kind.toml",
        18,
        "changes[0].kind: unknown value \"control_plane.upgrad\"; did you mean control_plane.upgrade",
    ),
    ("90-unknown-sts-response.toml", 19, "faults[0].answer: unknown value \"refused\"; did you mean refuses"),
    (
        "91-overlapping-sts-outages.toml",
        22,
        "faults[1]: overlaps faults[0] on line 17: STS is down from 10m to 20m, and this fault starts at 15m",
    ),
    ("92-count-on-agents.toml", 19, "clients[0].count: does not apply to agents, which run one instance per node"),
    ("93-qps-on-admin.toml", 19, "clients[0].qps: applies only to agents and operators, not to the class admin"),
    ("94-restart-unknown-client.toml", 23, "changes[0].client: unknown value \"metric\"; did you mean metrics"),
    ("95-invalid-fsync-distribution.toml", 19, "faults[0].fsync: expected a distribution of durations"),
    ("96-drain-unknown-group.toml", 25, "changes[0].node_group: unknown value \"generel\"; did you mean general"),
    ("96-slow-disk-twice.toml", 20, "faults[0].times: cannot be set together with fsync"),
    (
        "97-invalid-budget.toml",
        25,
        "deployments[0].pdb_min_available: expected a number of pods such as \"2\" or a percentage such as \"50%\", found \"most\"",
    ),
    (
        "97-invalid-etcd-member.toml",
        19,
        "faults[0].member: expected \"leader\", \"follower\" or one of the zones eu-west-1a, eu-west-1b, eu-west-1c, found \"folower\"",
    ),
    ("98-object-too-large.toml", 20, "faults[0].object_bytes: expected 1 to 10000000, found 20000000"),
    ("98-two-budgets.toml", 26, "deployments[0].pdb_max_unavailable: cannot be set together with pdb_min_available"),
    (
        "99-autoscaler-without-load.toml",
        25,
        "deployments[0].hpa_max: an autoscaler on CPU requires the pods' CPU usage; set load",
    ),
    ("99-update-unknown-deployment.toml", 28, "changes[0].deployment: unknown value \"wbe\"; did you mean web"),
    ("d01-daemon-set-twice.toml", 12, "daemon_sets[0].name: duplicate DaemonSet \"kube-proxy\""),
    ("d02-daemon-set-after-the-end.toml", 13, "daemon_sets[0].created: 2h must be before the end of the run at 1h"),
    (
        "d03-priority-too-high.toml",
        13,
        "deployments[0].priority: expected a PriorityClass value up to 1000000000, system-cluster-critical or system-node-critical, found \"2000000000\"",
    ),
    (
        "d04-invalid-node-affinity.toml",
        13,
        "deployments[0].node_affinity[0]: expected \"key in a,b\", \"key notin a,b\", \"key exists\", \"key doesnotexist\", \"key gt 7\" or \"key lt 7\", found \"role is graphics\"",
    ),
    (
        "d05-anti-affinity-unknown-deployment.toml",
        13,
        "deployments[0].pod_anti_affinity[0]: unknown Deployment \"wbe\"; did you mean web",
    ),
    (
        "d06-weight-too-large.toml",
        13,
        "deployments[0].preferred_nodes[0]: expected a weight of 1 to 100 and a requirement, such as \"50: role in a,b\", found \"500: role exists\"",
    ),
    (
        "i01-invalid-init-container.toml",
        13,
        "deployments[0].init_containers[0]: expected a run time and optionally an image, size and registry, such as \"30s\", \"30s migrate 200Mi\" or \"1s busybox public\", found \"migrate 200Mi\"",
    ),
    (
        "i02-image-of-two-sizes.toml",
        18,
        "deployments[1].image: the image \"shop\" is already defined with a different size (1Gi)",
    ),
    (
        "i04-size-without-unit.toml",
        13,
        "deployments[0].image_size: \"900\" has no unit and means bytes; did you mean 900Mi",
    ),
    (
        "i05-no-schedule.toml",
        13,
        "jobs[0].schedule: expected a cron schedule such as \"*/15 * * * *\", found \"every hour\"",
    ),
    ("i06-schedule-and-created.toml", 14, "jobs[0].created: cannot be set together with schedule"),
    ("n01-after-unknown-step.toml", 27, "faults[1].after: unknown value \"drak\"; did you mean dark"),
    ("n02-after-itself.toml", 21, "faults[0].after: the `after` references form a cycle"),
    ("n03-at-and-after.toml", 28, "faults[1].after: cannot be set together with `at`"),
    ("n04-wait-alone.toml", 21, "faults[0].wait: requires `after`"),
    ("n05-name-twice.toml", 26, "faults[1].name: duplicate name \"dark\", already used by faults[0] on line 17"),
    ("n06-after-the-end.toml", 26, "faults[1].after: 1h must be before the end of the run at 1h"),
    (
        "n07-packet-loss-too-high.toml",
        21,
        "faults[0].loss: expected a percentage from 0% to 20%, found \"50%\"; use zone.cut_off to drop all traffic",
    ),
    ("n08-latency-without-unit.toml", 21, "faults[0].latency: "),
    ("n09-latency-too-long.toml", 21, "faults[0].latency: expected a mean of 0s to 2s, found \"30s\""),
    (
        "n10-overlapping-partitions.toml",
        24,
        "faults[1]: overlaps faults[0] on line 17: the zone's network is down from 10m to 20m, and this fault starts at 15m",
    ),
    (
        "n11-no-time.toml",
        17,
        "faults[0].at: missing start time; set `at`, or set `after` to the name of another fault or change",
    ),
    ("v01-invalid-access.toml", 18, "network.access: unknown value \"privat\"; did you mean private"),
    (
        "v02-many-ranges.toml",
        18,
        "network.public_access_cidrs: expected 1 to 40 CIDR blocks, found 41; remove the key to allow 0.0.0.0/0",
    ),
    (
        "v03-invalid-range.toml",
        18,
        "network.public_access_cidrs[0]: expected a CIDR block such as 203.0.113.0/24, found \"203.0.113.7/33\"",
    ),
    (
        "v04-connected-cidr-overlaps-vpc.toml",
        19,
        "network.connected[0].cidr: 192.168.10.0/24 overlaps the VPC's CIDR block 192.168.0.0/16, so it cannot be routed",
    ),
    ("v05-unknown-service.toml", 18, "network.vpc_endpoints[1]: unknown value \"ecr.dk\"; did you mean ecr.dkr"),
    (
        "v06-unknown-subnet.toml",
        18,
        "network.free_addresses.private-eu-west-1d: unknown value \"private-eu-west-1d\"; did you mean private-eu-west-1",
    ),
    (
        "v07-invalid-rule.toml",
        19,
        "network.security_groups[0].inbound[0]: expected a rule such as \"443 from 10.0.0.0/8\", \"1025-65535 from eks-cluster-sg\" or \"all from eks-cluster-sg\", found \"https from 10.0.0.0/8\"",
    ),
    (
        "v08-rule-unknown-source.toml",
        19,
        "network.security_groups[0].inbound[0]: unknown value \"ControlPlaneSecurityGrp\"; did you mean ControlPlaneSecurityGroup (a rule can name a security group or a CIDR block)",
    ),
    ("v09-unknown-client-place.toml", 23, "clients[0].place: unknown value \"ofice\"; did you mean office"),
    (
        "v10-address-outside-subnet.toml",
        20,
        "clients[0].address: 10.0.0.5 is not a usable address of public-eu-west-1a (192.168.0.0/19); expected 192.168.0.4 to 192.168.31.254",
    ),
    (
        "v11-address-outside-office.toml",
        24,
        "clients[0].address: 10.0.0.5 is not in the CIDR block of office (172.31.0.0/16)",
    ),
    ("v12-place-on-agents.toml", 19, "clients[0].place: does not apply to the class agents, which runs on the nodes"),
    ("v13-zone-without-nat.toml", 19, "faults[0].zone: eu-west-1b has no NAT gateway; the VPC has one in eu-west-1a"),
    (
        "v14-zone-without-eni.toml",
        19,
        "faults[0].zone: EKS has no network interface in eu-west-1c; the cluster's subnets are in eu-west-1a, eu-west-1b",
    ),
    ("v15-no-endpoint.toml", 19, "faults[0].service: the VPC has no endpoint for \"s3\" or any other service"),
    ("v16-unknown-group.toml", 19, "changes[0].group: unknown value \"eks-cluster-gs\"; did you mean eks-cluster-sg"),
    (
        "v17-revoke-unknown-rule.toml",
        17,
        "changes[0].rule: eks-cluster-sg has no such inbound rule; its inbound rules are: \"all from eks-cluster-sg\", \"all from ClusterSharedNodeSecurityGroup\"",
    ),
    ("v18-delete-unknown-client.toml", 19, "changes[0].client: unknown value \"amdin\"; did you mean admin"),
    (
        "v19-access-off.toml",
        19,
        "changes[0].access: expected one of public, public-and-private, private, found \"none\"",
    ),
    (
        "v20-variant-like-the-scenario.toml",
        17,
        "variants[0]: the variant changes nothing; add a key such as parameters or network",
    ),
    ("v21-variant-of-another-length.toml", 19, "variants[0].duration: unknown key"),
    (
        "v21b-group-unknown-zone.toml",
        13,
        "cluster.node_groups[0].zones[0]: unknown zone \"c\"; the cluster's zones are eu-west-1a, eu-west-1b (in the variant \"two zones\")",
    ),
    (
        "v21c-variant-without-fault-target.toml",
        21,
        "faults[0].zone: the VPC has no NAT gateway (in the variant \"no way out\")",
    ),
    (
        "v22-private-on-the-internet.toml",
        19,
        "clients[0].address: 10.0.0.5 is a private address, but the client is on the internet",
    ),
    (
        "v23-unknown-node-security-group.toml",
        16,
        "cluster.node_groups[0].security_groups[0]: unknown value \"eks-cluster\"; did you mean eks-cluster-sg",
    ),
    (
        "v24-large-vpc.toml",
        18,
        "network.cidr: expected a CIDR block of /16 to /24 such as 10.10.0.0/16, found \"10.0.0.0/8\"",
    ),
    (
        "v25-zone-on-internet-client.toml",
        19,
        "clients[0].zone: applies only if place is public-subnet, private-subnet or vpc",
    ),
    (
        "v90-objective-unknown-workload.toml",
        28,
        "objectives.workload.wbe.recovery: unknown metric; did you mean workload.web.recovery",
    ),
    ("w01-webhook-timeout-too-long.toml", 19, "webhooks[0].timeout: expected 1s to 30s, found 1m"),
    ("w02-webhook-unknown-deployment.toml", 19, "webhooks[0].deployment: expected one of service-1"),
    ("w03-unknown-webhook.toml", 22, "faults[0].webhook: unknown value \"gaurd\"; did you mean guard"),
    ("w04-invalid-failure-policy.toml", 19, "webhooks[0].failure_policy: unknown value \"fail\"; did you mean Fail"),
    (
        "w05-invalid-partition.toml",
        19,
        "faults[0].target: unknown value \"follower\"; expected \"leader\", \"all\" or one of the zones eu-west-1a, eu-west-1b, eu-west-1c",
    ),
    ("w06-six-selectors.toml", 11, "cluster.fargate_profiles[0].selectors: expected 1 to 5 selectors, found 6"),
    (
        "w07-selector-without-namespace.toml",
        11,
        "cluster.fargate_profiles[0].selectors[0].namespace: missing required key",
    ),
    (
        "w08-fargate-unknown-zone.toml",
        12,
        "cluster.fargate_profiles[0].zones[0]: unknown zone \"d\"; the cluster's zones are eu-west-1a, eu-west-1b, eu-west-1c",
    ),
    ("w09-duplicate-fargate-profile.toml", 14, "cluster.fargate_profiles[1].name: duplicate Fargate profile \"fp\""),
    (
        "w10-auto-repair-self-managed.toml",
        13,
        "cluster.node_groups[0].auto_repair: node auto repair requires a managed node group, but this group is self-managed",
    ),
    (
        "w11-shift-unknown-zone.toml",
        16,
        "changes[0].zone: unknown zone \"d\"; expected one of eu-west-1a, eu-west-1b, eu-west-1c, \"first\" or \"second\"",
    ),
    ("w12-zero-probe-period.toml", 15, "deployments[0].readiness_period: expected at least 1s, found 0s"),
    (
        "w13-image-larger-than-a-volume.toml",
        15,
        "deployments[0].image_size: 10238976Gi is larger than the largest node volume, 16384Gi",
    ),
    ("w14-patch-without-fargate.toml", 13, "changes[0]: the cluster has no Fargate profile"),
    (
        "w15-auto-mode-expiry-too-long.toml",
        14,
        "node_pools[0].expire_after: together with termination_grace_period it is 21d20h, but EKS Auto Mode limits a node's lifetime to 21d",
    ),
    (
        "w16-new-ami-without-node-pool.toml",
        13,
        "changes[0]: the cluster has no NodePool; set autoscaler.kind to \"karpenter\" or \"auto-mode\"",
    ),
    ("w17-new-ami-on-node-group.toml", 18, "changes[0].node_pool: expected general-purpose, found \"general\""),
    (
        "w18-buffer-without-karpenter.toml",
        22,
        "capacity_buffers: capacity buffers require autoscaler.kind = \"karpenter\"",
    ),
    (
        "w19-buffer-without-size.toml",
        22,
        "capacity_buffers[0].replicas: missing size; set replicas, percentage or limits",
    ),
    (
        "w20-buffer-unknown-deployment.toml",
        24,
        "capacity_buffers[0].deployment: unknown value \"wbe\"; did you mean web",
    ),
    (
        "w21-buffer-below-one-pod.toml",
        26,
        "capacity_buffers[0].limits: the limits are too small for one web pod, which requests 2 CPU and 1Gi",
    ),
    ("w22-duplicate-buffer.toml", 28, "capacity_buffers[1].name: duplicate CapacityBuffer \"spare\""),
    ("w23-invalid-policy.toml", 24, "node_pools[0].consolidation: unknown value \"balance\"; did you mean balanced"),
    (
        "w24-update-self-managed-group.toml",
        15,
        "changes[0].node_group: \"own\" is not a managed node group, and the cluster has none",
    ),
    ("x01-list-unknown-namespace.toml", 24, "clients[0].namespace: unknown value \"shp\"; did you mean shop"),
    ("x02-list-unmatched-labels.toml", 24, "clients[0].labels: no pods have these labels; set labels on a Deployment"),
    ("x03-watches-by-node.toml", 25, "clients[0].own_node: applies only with does = \"list\""),
    (
        "y01-one-type-and-several.toml",
        10,
        "cluster.node_groups[0].instance_types: cannot be set together with instance_type",
    ),
    (
        "y02-shortage-unused-type.toml",
        14,
        "faults[0].instance_type: no node group launches \"m5a.lage\"; did you mean m5a.large",
    ),
    (
        "y03-min-above-max.toml",
        26,
        "changes[0].min: 20 is greater than the group's max (9); set max in this change too",
    ),
    ("y04-scale-without-size.toml", 23, "changes[0].desired: missing size; set desired, min or max"),
    ("z01-request-above-limit.toml", 16, "deployments[0].memory: 256Mi is greater than memory_limit (200Mi)"),
    (
        "z02-use-above-limit.toml",
        18,
        "deployments[0].memory_used: 301Mi is greater than memory_limit (300Mi), so every pod would be OOMKilled",
    ),
    ("z03-zero-leak-rate.toml", 22, "faults[0].per_minute: must be at least 1Mi"),
    (
        "z04-leak-cap-below-usage.toml",
        23,
        "faults[0].up_to: 256Mi must be greater than the initial memory usage of a web pod, 256Mi",
    ),
    (
        "z05-long-jitter.toml",
        15,
        "leader_election.retry_period is 2s, leader_election.jitter is 10, leader_election.renew_deadline is 10s",
    ),
];

fn corpus_directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data/wrong")
}

fn scratch_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)
}

/// Loads an invalid file, and returns its errors. A `.yaml` file is loaded as the eksctl cluster of the `az-failure`
/// scenario, and any other file as a scenario.
fn load_errors(path: &Path) -> InputErrors {
    let shown = path.to_string_lossy();
    let yaml = path.extension().is_some_and(|ending| ending == "yaml");
    let (scenario, cluster) = if yaml { ("az-failure", Some(path)) } else { (&*shown, None) };
    load(&Request { scenario, cluster, sets: &[], still: false }).expect_err("an invalid file")
}

fn set_flag_error(path_and_value: &str) -> String {
    let sets = [path_and_value.to_owned()];
    load(&Request { scenario: "az-failure", cluster: None, sets: &sets, still: false })
        .expect_err("invalid input")
        .to_string()
}

#[test]
fn each_invalid_file_gives_one_error_with_its_line_and_a_suggested_fix() {
    for (name, line, expected) in INVALID_FILES {
        let errors = load_errors(&corpus_directory().join(name));
        let shown = errors.to_string();
        assert!(shown.contains(expected), "{shown}\nexpected: {expected}");
        assert_eq!((errors.0.len(), errors.0[0].line), (1, *line), "{shown}");
        assert!(errors.0[0].file.ends_with(name) && !errors.0[0].problem.ends_with('.'), "{shown}");
        assert!(shown.lines().count() == 1 && shown.chars().all(|c| !c.is_control()), "{shown:?}");
    }
}

#[test]
fn every_corpus_file_has_an_expected_error() {
    let mut files: Vec<String> = fs::read_dir(corpus_directory())
        .expect("the corpus")
        .map(|entry| entry.expect("readable").file_name().into_string().expect("plain names"))
        .collect();
    files.sort();
    let named: Vec<&str> = INVALID_FILES.iter().map(|(name, _, _)| *name).collect();
    assert_eq!(files, named);
    assert!(named.len() >= 50);
}

#[test]
fn all_errors_are_reported_in_line_order() {
    let path = scratch_path("many.toml");
    let text = "warmup = \"1m\"\nduration = 5\n[cluster]\nregion = \"mars\"\n[[faults]]\nkind = \"x\"\n";
    fs::write(&path, text).expect("the scratch folder");
    let lines: Vec<usize> = load_errors(&path).0.iter().map(|error| error.line).collect();
    assert_eq!(lines, [1, 2, 4, 6]);
}

#[test]
fn unreadable_paths_are_reported() {
    let folder = scratch_path("folder.toml");
    fs::create_dir_all(&folder).expect("the scratch folder");
    assert!(load_errors(&folder).to_string().ends_with("folder.toml: expected a TOML scenario, found a directory"));
    assert!(load_errors(&scratch_path("nowhere.toml")).to_string().ends_with("nowhere.toml: no such file"));
    let names =
        load(&Request { scenario: "zone-outag", cluster: None, sets: &[], still: false }).expect_err("no such name");
    assert!(names.to_string().contains("did you mean zone-outage"), "{names}");
}

#[test]
fn oversized_file_is_rejected_without_reading_it() {
    for (name, expected) in [("huge.toml", "is larger than 4 MiB"), ("huge.yaml", "is larger than 4 MiB")] {
        let path = scratch_path(name);
        fs::write(&path, [7; 4096]).expect("the scratch folder");
        fs::File::options().write(true).open(&path).and_then(|file| file.set_len(100 << 20)).expect("a sparse file");
        let shown = load_errors(&path).to_string();
        assert!(shown.contains(expected), "{shown}");
        fs::remove_file(&path).expect("written above");
    }
}

#[test]
#[ignore = "slow"]
fn errors_are_capped_at_one_hundred() {
    let path = scratch_path("flood.toml");
    let keys: String = (0..200_000).map(|number| format!("key_{number} = 1\n")).collect();
    fs::write(&path, keys).expect("the scratch folder");
    let errors = load_errors(&path);
    assert_eq!((errors.0.len(), errors.0[100].problem.as_str()), (101, "and 199902 more errors"));
    let clients = "[[clients]]\nclass = \"ci\"\n".repeat(100_000);
    fs::write(&path, format!("duration = \"1h\"\n{clients}")).expect("the scratch folder");
    assert!(load_errors(&path).to_string().contains("clients: expected at most 10000 tables, found 100000"));
}

#[cfg(unix)]
#[test]
fn named_pipe_is_rejected_without_opening_it() {
    for name in ["pipe.toml", "pipe.yaml"] {
        let pipe = scratch_path(name);
        let _ = fs::remove_file(&pipe);
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().expect("mkfifo runs").success());
        assert!(load_errors(&pipe).to_string().contains("found a pipe or device"));
    }
}

#[cfg(unix)]
#[test]
fn device_file_is_rejected() {
    let link = scratch_path("endless.toml");
    let _ = fs::remove_file(&link);
    std::os::unix::fs::symlink("/dev/zero", &link).expect("the scratch folder");
    assert!(load_errors(&link).to_string().contains("found a pipe or device"));
}

#[test]
fn set_errors_name_the_flag_as_their_source() {
    for (argument, expected) in [
        ("etcd.election_timeout", "--set: expected PATH=VALUE such as"),
        (
            "etcd.elction_timeout=1s",
            "--set: etcd.elction_timeout: unknown parameter; did you mean etcd.election_timeout",
        ),
        ("etcd.election_timeout=fast", "--set: etcd.election_timeout: expected a duration such as"),
        ("etcd.election_timeout=1h", "expected 10ms to 50s, found 1h"),
        ("election_timeout=1s", "did you mean etcd.election_timeout"),
        (
            "placement.controllers_zone=q",
            "--set: placement.controllers_zone: unknown zone \"q\"; the control plane's zones are",
        ),
        ("api_server.count=13", "expected 1 to 12, found 13"),
        (
            "leader_election.lease_duration=9s",
            "--set: leader_election.lease_duration: the lease duration must be longer",
        ),
    ] {
        let shown = set_flag_error(argument);
        assert!(shown.contains(expected), "{shown}\nexpected: {expected}");
    }
}

/// Loads arbitrary bytes as a scenario. Loading may fail, but must not panic.
fn load_without_panicking(name: &str, bytes: &[u8]) {
    let path = scratch_path(name);
    fs::write(&path, bytes).expect("the scratch folder");
    let _ = load(&Request { scenario: &path.to_string_lossy(), cluster: None, sets: &[], still: false });
}

/// A scenario that uses every key of the file format. Random edits of this text can therefore exercise the parser of
/// every key.
const SCENARIO_WITH_EVERY_KEY: &str = include_str!("../data/everything.toml");

proptest! {
    #![proptest_config(ProptestConfig::with_cases(crate::sweeps::sweep_length(100, 400) as u32))]

    #[test]
    fn no_mutated_scenario_causes_a_panic(
        which in 0usize..4,
        cuts in prop::collection::vec((any::<prop::sample::Index>(), 0usize..12, "\\PC{0,6}"), 1..4),
    ) {
        let mut text = library().get(which).map_or(SCENARIO_WITH_EVERY_KEY, |built_in| built_in.text).to_owned();
        for (at, length, instead) in cuts {
            let starts: Vec<usize> = text.char_indices().map(|(start, _)| start).collect();
            if starts.is_empty() {
                break;
            }
            let start = at.index(starts.len());
            let end = starts.get(start + length).copied().unwrap_or(text.len());
            text.replace_range(starts[start]..end, &instead);
        }
        load_without_panicking("mutated.toml", text.as_bytes());
    }

    #[test]
    #[ignore = "slow"]
    fn no_replaced_value_causes_a_panic(line in any::<prop::sample::Index>(), value in prop::sample::select(vec![
        "0", "-1", "1e400", "nan", "\"\"", "\"0\"", "true", "[]", "{}", "[[]]", "[{}]", "1979-05-27", "18446744073709551616",
        "\"99999999999h\"", "\"first\"", "\"d\"", "\"1.30\"", "[\"c\", \"d\"]", "\"0s\"",
    ])) {
        let mut lines: Vec<String> = SCENARIO_WITH_EVERY_KEY.lines().map(str::to_owned).collect();
        let at = line.index(lines.len());
        if let Some((key, _)) = lines[at].split_once('=') {
            lines[at] = format!("{key}= {value}");
        }
        load_without_panicking("swapped.toml", lines.join("\n").as_bytes());
    }

    #[test]
    #[ignore = "slow"]
    fn no_set_override_causes_a_panic(path in "[a-z_.]{0,30}", value in "\\PC{0,20}") {
        let sets = [format!("{path}={value}"), value];
        let _ = load(&Request { scenario: "az-failure", cluster: None, sets: &sets, still: true });
    }
}

/// Returns the errors of an invalid pod trace.
fn pod_trace_errors(text: &str) -> String {
    let path = std::env::temp_dir().join(format!("ekssim-trace-{}-{}.csv", std::process::id(), text.len()));
    std::fs::write(&path, text).expect("a file");
    let request = Request { scenario: "az-failure", cluster: None, sets: &[], still: false };
    let pods = scenarios::TraceRequest { file: Some(&path), ..Default::default() };
    let errors = scenarios::load_model(&request, scenarios::Extras { pods, ..Default::default() })
        .expect_err("an invalid trace")
        .to_string();
    std::fs::remove_file(&path).expect("the file exists");
    errors
}

#[test]
fn pod_trace_errors_name_the_line_the_column_and_the_expected_value() {
    let header = "name,arrival_s,cpu_milli,memory_mib,duration_s\n";
    for (rest, parts) in [
        ("a,1.5,100,128,3\nb,x,100,128,3\n", &[":3: arrival_s: expected seconds from 0", "found \"x\""][..]),
        ("a,1.5,-1,128,3\n", &[":2: cpu_milli: expected an integer", "found \"-1\""]),
        ("a,1.5,100,128\n", &[":2: duration_s: expected 5 fields as in the header, found 4"]),
        ("", &["has no pods"]),
    ] {
        let errors = pod_trace_errors(&format!("{header}{rest}"));
        assert!(parts.iter().all(|part| errors.contains(part)), "{errors}");
    }
    let misspelt = pod_trace_errors("name,arival_s,cpu_milli,memory_mib,duration_s\na,1,1,1,1\n");
    assert!(
        misspelt.contains(":1: arrival_s or creation_time: missing column")
            && misspelt.contains("did you mean arival_s"),
        "{misspelt}"
    );
}
