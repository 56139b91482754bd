//! Karpenter and EKS Auto Mode, which launch instances for NodePools directly.
//!
//! Provisioning batches pending pods and packs them onto the cheapest instances that fit. Voluntary disruption removes
//! empty nodes, replaces drifted nodes and consolidates underutilized nodes, within each NodePool's disruption budgets.
//! Expiration, Spot interruptions, failed status checks and node repair ignore those budgets. Follows
//! `kubernetes-sigs/karpenter` and `aws/karpenter-provider-aws`.
//!
//! Left out: changes to a NodePool's requirements, reserved capacity, and the computation time of disruption.
//!
//! | file | contents |
//! | --- | --- |
//! | `state` | the batching window, and the nodes being launched or removed |
//! | `unavailable_options` | the offerings that are skipped after an insufficient capacity error |
//! | `node_pool` | a NodePool's instance types, zones, `limits` and `minValues` |
//! | `node_pools`, `option_set` | the order by `weight`, and the launch options that suit each kind of pod |
//! | `node_claim` | the choice of instance type and zone, Spot before On-Demand, and Spot-to-Spot consolidation |
//! | `provisioning` | which pods need a node, and which nodes are in flight |
//! | `scheduling` | the simulation that places pods on nodes and NodeClaims, and relaxes their preferences |
//! | `scheduling/topology` | topology spread and pod affinity |
//! | `disruption` | emptiness, drift, consolidation, `consolidateAfter`, disruption budgets and `do-not-disrupt` |
//! | `consolidation` | disruption costs, `pod-deletion-cost`, and the score of the `Balanced` policy |
//! | `removal_simulator` | the simulation of node removals, which finds the replacement nodes |
//! | `capacity_buffer` | placeholder pods for spare capacity |
//! | `lifecycle` | `expireAfter` of the initial nodes, and the registration timeout |
//! | `startup_taints` | `startupTaints`, which a new node keeps until a DaemonSet removes them |
//! | `initial_nodes` | the nodes that exist when a run starts |
//! | `handlers` | timers, and the drain of expired nodes |
//! | `handlers/provisioning` | `CreateFleet`, and the `replicas` of static NodePools |
//! | `handlers/disruption`, `handlers/drift` | the order of disruption methods, validation, and drift from a new AMI |
//! | `handlers/termination` | drains, `terminationGracePeriod` and node repair |
//! | `handlers/interruption`, `handlers/instance_status` | the interruption queue, and failed EC2 status checks |
//!
//! Entry points: `handle_karpenter_event`, `trigger_provisioning`, `drain_karpenter_node`,
//! `terminate_karpenter_node_if_drained`, `karpenter_removals`, `on_instance_stopped`,
//! `on_spot_interruption_message`, `remove_startup_taints`, `schedule_ami_discovery`, `on_new_ami` and
//! `add_initial_nodes`.
//!
//! # Karpenter's rules
//!
//! NodePools are tried by descending weight, then in reverse alphabetical order.
//!
//! - If no node fits, one constraint is dropped at a time. The order is: alternative required node terms, preferred pod
//!   affinity, preferred anti-affinity, preferred node terms, `ScheduleAnyway` spreads. A NodePool with a
//!   `PreferNoSchedule` taint is the last resort.
//! - A NodeClaim counts toward `limits` with its largest instance type. Near a limit, a batch takes several rounds.
//! - A node is not disrupted if its pods would land on a starting node. Drift can be much slower than its budget
//!   allows.
//! - Only NotReady and deleting nodes use up a disruption budget. A cordon does not stop consolidation.
//! - A drain ignores pods that are a minute past their grace period. A dead kubelet does not block it.
//! - With a `terminationGracePeriod`, each pod is deleted one of its own grace periods before the deadline. A pod with
//!   a longer grace period than its NodePool is deleted at once, despite its PodDisruptionBudget.
//! - A node is empty if its pods have no eviction cost. Pods with a `pod-deletion-cost` of -2^27 or a priority of
//!   -2^25, or lower, do not keep their node.
//! - A pending pod that asks for a node without `karpenter.sh/nodepool` is ignored. It gets no node, even if that is
//!   only its strongest preference.
//!
//! Karpenter does not read the VPC CNI settings. An m5.large takes 29 pods, with prefix delegation, custom networking
//! or IPv6 too. Only `kubelet.maxPods` (`node_pools.NAME.max_pods`) and `RESERVED_ENIS` (`autoscaler.reserved_enis`)
//! change that. EKS Auto Mode uses the same limit, up to 110 pods.
//!
//! Karpenter first consolidates the nodes whose pod templates have a lower
//! `controller.kubernetes.io/pod-deletion-cost`. A `karpenter.sh/disrupted` taint in a dump is dropped, and a Node that
//! is being deleted takes no pods.
//!
//! In a VPC without internet access, Karpenter needs the `sts` and `ec2` VPC endpoints. It also needs `eks` unless
//! `CLUSTER_ENDPOINT` is set, and `ssm` unless all pools use custom AMIs. To read its interruption queue, it needs
//! `sqs` and `INTERRUPTION_QUEUE`.
//!
//! It reacts to these messages in the queue:
//!
//! - Spot interruption notice: it drains the node, and avoids that instance type as Spot in that zone for 3 minutes.
//! - An instance is terminated or stopped (`node.terminate`, `node.shutdown`): it evicts the pods within 10 s, as far
//!   as their PodDisruptionBudgets allow, and then terminates a stopped instance. `node.stop` and `zone.power_loss`
//!   send no message.

mod capacity_buffer;
pub(crate) mod consolidation;
mod disruption;
mod handlers;
mod initial_nodes;
mod lifecycle;
mod node_claim;
mod node_pool;
mod node_pools;
mod option_set;
mod provisioning;
mod removal_simulator;
mod scheduling;
mod startup_taints;
pub(crate) mod state;
mod unavailable_options;
