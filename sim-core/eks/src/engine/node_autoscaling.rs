//! Node autoscaling with the Cluster Autoscaler, Karpenter or EKS Auto Mode.
//!
//! A cluster can run both the Cluster Autoscaler and Karpenter. Each autoscaler sees all unschedulable pods and may add
//! a node for them, unaware of the other autoscaler. An autoscaler runs as a pod in the cluster. It acts only while its
//! leader pod holds the Lease, can resolve DNS names, and can reach the API server and AWS. EKS Auto Mode is modeled as
//! Karpenter without a pod.
//!
//! Scaling decisions are methods of `ClusterAutoscaler` and `Karpenter`. Each method reads a `ClusterView` and returns
//! a plan, which an event handler applies at once. The simulated kube-scheduler's filters always decide whether a pod
//! fits a node.
//!
//! Left out: the autoscalers' own watches and API requests, except those for their Leases.
//!
//! | file | contents |
//! | --- | --- |
//! | `cluster_autoscaler` | its index of rules: expanders, backoff, `--scale-down-unneeded-time`, `safe-to-evict` |
//! | `karpenter` | its index of rules: NodePools, consolidation, drift, disruption budgets, `expireAfter` |
//! | `autoscaler` | the unschedulable pods, and the settings of each autoscaler |
//! | `election`, `lease_owner` | who may acquire a Lease, the renew deadline, and the controllers that have a Lease |
//! | `requirements` | whether an autoscaler can have added nodes before the run |
//! | `cluster_view` | the read-only queries that both autoscalers use, such as whether `do-not-disrupt` is active |
//! | `instance_size` | the resources that count toward limits |
//! | `simulation` | the cluster snapshot, in which pods and nodes are added and removed temporarily |
//! | `handlers` | the start of the autoscalers, and the tracking of unschedulable pods |
//! | `handlers/election` | Lease requests, and the exit of a leader that cannot renew |
//! | `handlers/connectivity` | whether a leader can resolve names, and reach the API server and AWS |
//!
//! Entry points: `start_node_autoscalers`, `on_pod_unschedulable`, `on_unschedulable_pod_resolved`,
//! `join_autoscaler_election`, `on_autoscaler_lease_timer`, `on_autoscaler_lease_response`, `on_node_uncordoned` and
//! `cluster_view`. The modules `cluster_autoscaler` and `karpenter` list further entry points.
//!
//! # What keeps a node, and what an autoscaler needs
//!
//! Each autoscaler keeps a node that has one of these:
//!
//! - Both: a pod whose PodDisruptionBudget allows no disruptions.
//! - Karpenter: `karpenter.sh/do-not-disrupt` on the node or a running pod. Expiration and Spot interruptions still
//!   drain the node, but the pod stays until the pool's `terminationGracePeriod` ends. If that period is set, the pod
//!   does not block drift. A duration such as `30m` protects a pod for that long after it starts; initial pods are
//!   `karpenter.fleet_age` old.
//! - Cluster Autoscaler: the `scale-down-disabled` annotation, or a pod with `safe-to-evict: "false"`. A pod with
//!   `on-completion` delays the removal until it finishes.
//! - Cluster Autoscaler, unless the pod has `safe-to-evict: "true"`: a bare pod, a pod with local storage, or a
//!   kube-system pod without a PodDisruptionBudget (from 1.33, only in its first hour).
//!
//! Each need of an autoscaler, and what happens without it:
//!
//! - Cluster DNS: the pod crashes at startup, and a running leader cannot call AWS. Read from: `dnsPolicy`,
//!   `hostNetwork`. Scenario key: `autoscaler.dns_policy`.
//! - The leader Lease: the leader exits, and restarts with a backoff. Read from: leader election flags, FlowSchemas.
//!   Scenario key: `autoscaler.leader_election`, `renew_deadline`, `lease_flow_schema`.
//! - Discovery tags: the Cluster Autoscaler never scales the group. Read from: `--node-group-auto-discovery`,
//!   `--nodes`. Scenario key: `autoscaler.discovery_tags`, `nodes`.
//! - Node-template tags: an empty group does not scale up for pods that request `ephemeral-storage` or an extended
//!   resource, or that select the labels of a self-managed group. Read from: eksctl, `aws_autoscaling_group`. Scenario
//!   key: `cluster.node_groups.NAME.tags`.
//! - Subnets: the NodePool is not Ready. It launches nothing, and its zones do not count for a topology spread. Read
//!   from: `subnetSelectorTerms`, subnet tags. Scenario key: `node_pools.NAME.has_subnets`.
//!
//! Both Helm charts set `dnsPolicy: ClusterFirst`, so that is also the default without a manifest. If CoreDNS runs only
//! on Karpenter's nodes and they are lost before Karpenter has requested others, neither recovers. With
//! `dnsPolicy: Default`, the pods use the VPC resolver.
//!
//! An autoscaler stops when practically all its lookups fail. Open connections to AWS are not assumed to outlast that.

pub(crate) mod autoscaler;
pub(crate) mod cluster_autoscaler;
pub(crate) mod cluster_view;
pub(crate) mod election;
mod handlers;
mod instance_size;
pub(crate) mod karpenter;
pub(crate) mod lease_owner;
pub(crate) mod requirements;
pub(crate) mod simulation;
