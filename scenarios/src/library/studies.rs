//! What studies of several plans bring along: the questions of the benchmark, the incidents of a year, and architectures to
//! compare with. Each is a scenario like the others; `ekssim run suite-1/zone-lost` runs one alone.

use super::BuiltIn;

/// The questions of suite 1. They do not change: a result of today can be compared with one of next year.
pub(super) static SUITE_1: &[BuiltIn] = &[
    BuiltIn {
        name: "suite-1/zone-lost",
        title: "a zone is lost",
        question: "A zone goes dark for half an hour. Do all pods serve again within ten minutes?",
        text: include_str!("../../suite/1/zone-lost.toml"),
    },
    BuiltIn {
        name: "suite-1/zone-lost-no-capacity",
        title: "a zone is lost and EC2 has no instances",
        question: "A zone goes dark for 40 minutes, and EC2 has no instances for anybody. Do all pods serve again within ten minutes?",
        text: include_str!("../../suite/1/zone-lost-no-capacity.toml"),
    },
    BuiltIn {
        name: "suite-1/two-zones-lost",
        title: "two zones are lost",
        question: "Two zones go dark for 20 minutes. Do all pods serve again within 15 minutes of their return?",
        text: include_str!("../../suite/1/two-zones-lost.toml"),
    },
    BuiltIn {
        name: "suite-1/nodes-lost",
        title: "half of the nodes of a zone die",
        question: "Half of the nodes of a zone stop at once. Do all pods serve again within ten minutes?",
        text: include_str!("../../suite/1/nodes-lost.toml"),
    },
    BuiltIn {
        name: "suite-1/zone-grey",
        title: "a zone turns slow and lossy",
        question: "A zone delays and loses messages for 20 minutes. Does every living node stay Ready?",
        text: include_str!("../../suite/1/zone-grey.toml"),
    },
    BuiltIn {
        name: "suite-1/nat-lost",
        title: "the NAT gateway of a zone fails under load",
        question: "The NAT gateway of a zone fails while a Deployment is scaled to twice its pods. Do all of them serve within ten minutes?",
        text: include_str!("../../suite/1/nat-lost.toml"),
    },
    BuiltIn {
        name: "suite-1/spike",
        title: "traffic grows fourfold",
        question: "A Deployment needs four times its pods at once. Do all of them serve within five minutes?",
        text: include_str!("../../suite/1/spike.toml"),
    },
    BuiltIn {
        name: "suite-1/rollout",
        title: "a new version is rolled out",
        question: "A Deployment gets a new image. Do at least 99.9 % of new connections reach a pod that serves?",
        text: include_str!("../../suite/1/rollout.toml"),
    },
    BuiltIn {
        name: "suite-1/people-outside",
        title: "people work from outside",
        question: "An administrator and a CI system work over the internet. Does the API answer them?",
        text: include_str!("../../suite/1/people-outside.toml"),
    },
    BuiltIn {
        name: "suite-1/api-server-lost",
        title: "an API server hangs",
        question: "An API server hangs for 15 minutes. Do kubelets get through, so that no living node is taken for dead?",
        text: include_str!("../../suite/1/api-server-lost.toml"),
    },
    BuiltIn {
        name: "suite-1/upgrade",
        title: "the control plane is upgraded",
        question: "The control plane is upgraded to the next minor version. Do 99.9 % of the requests of its clients succeed?",
        text: include_str!("../../suite/1/upgrade.toml"),
    },
    BuiltIn {
        name: "suite-1/sts-silent",
        title: "AWS STS does not answer",
        question: "The Security Token Service is silent for half an hour. Do all services go on?",
        text: include_str!("../../suite/1/sts-silent.toml"),
    },
];

/// What may happen in a year.
pub(super) static INCIDENTS: &[BuiltIn] = &[
    BuiltIn {
        name: "incidents/zone-lost",
        title: "a zone is lost",
        question: "A zone loses its power or its network. How many minutes of service does that cost?",
        text: include_str!("../../incidents/zone-lost.toml"),
    },
    BuiltIn {
        name: "incidents/zone-lost-no-capacity",
        title: "a zone is lost and EC2 has no instances",
        question: "A zone is lost, and EC2 has no instances in the region as long as that lasts. How many minutes of service does that cost?",
        text: include_str!("../../incidents/zone-lost-no-capacity.toml"),
    },
    BuiltIn {
        name: "incidents/two-zones-lost",
        title: "two zones are lost at once",
        question: "Two zones are lost at the same time. How many minutes of service does that cost?",
        text: include_str!("../../incidents/two-zones-lost.toml"),
    },
    BuiltIn {
        name: "incidents/zone-cut-off",
        title: "nothing passes between a zone and the others",
        question: "A zone lives, but nothing passes between it and the other zones. How many minutes of service does that cost?",
        text: include_str!("../../incidents/zone-cut-off.toml"),
    },
    BuiltIn {
        name: "incidents/no-new-nodes",
        title: "EC2 launches no instances",
        question: "EC2 launches no instances in the region, and running ones live on. How many minutes of service does that cost?",
        text: include_str!("../../incidents/no-new-nodes.toml"),
    },
    BuiltIn {
        name: "incidents/node-lost",
        title: "a node is lost",
        question: "An instance fails with its host. How many minutes of service does that cost?",
        text: include_str!("../../incidents/node-lost.toml"),
    },
    BuiltIn {
        name: "incidents/rollout",
        title: "a new version is rolled out",
        question: "A Deployment gets a new image. How many minutes of service does that cost?",
        text: include_str!("../../incidents/rollout.toml"),
    },
];

/// An architecture to compare with: a cluster and its network, as a scenario describes them.
#[derive(Clone, Copy, Debug)]
pub struct Architecture {
    /// Its name.
    pub name: &'static str,
    /// What it is, in a few words.
    pub about: &'static str,
    /// Its TOML text.
    pub text: &'static str,
}

/// The architectures that the program brings along.
pub static ARCHITECTURES: &[Architecture] = &[
    Architecture {
        name: "two-zones",
        about: "Two zones, a NAT gateway in each",
        text: include_str!("../../architectures/two-zones.toml"),
    },
    Architecture {
        name: "three-zones",
        about: "Three zones, a NAT gateway in each",
        text: include_str!("../../architectures/three-zones.toml"),
    },
    Architecture {
        name: "single-nat",
        about: "Three zones behind one NAT gateway, as eksctl makes them",
        text: include_str!("../../architectures/single-nat.toml"),
    },
    Architecture {
        name: "private",
        about: "A private endpoint, and VPC endpoints for what nodes need",
        text: include_str!("../../architectures/private.toml"),
    },
    Architecture {
        name: "karpenter",
        about: "Karpenter launches nodes beside a small node group",
        text: include_str!("../../architectures/karpenter.toml"),
    },
    Architecture {
        name: "auto-mode",
        about: "EKS Auto Mode runs the nodes",
        text: include_str!("../../architectures/auto-mode.toml"),
    },
    Architecture {
        name: "fargate",
        about: "Each pod on Fargate",
        text: include_str!("../../architectures/fargate.toml"),
    },
];
