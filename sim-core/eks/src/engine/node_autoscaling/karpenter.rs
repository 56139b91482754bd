//! Karpenter and EKS Auto Mode, which launch instances for NodePools directly.
//!
//! Provisioning batches pending pods and packs them onto the cheapest instances that fit. Voluntary disruption removes
//! empty nodes, replaces drifted nodes and consolidates underutilized nodes, within each NodePool's disruption budgets.
//! Expiration, Spot interruptions, failed status checks and node repair ignore those budgets. Follows
//! `kubernetes-sigs/karpenter` and `aws/karpenter-provider-aws`.
//!
//! Left out: changes to a NodePool's requirements, reserved capacity, and Karpenter's computation time.
//!
//! | file | contents |
//! | --- | --- |
//! | `state`, `unavailable_options` | the batch, the nodes being launched or removed, and what EC2 refused |
//! | `node_pool`, `node_claim` | the instance types and zones that a NodePool can launch, and the choice among them |
//! | `node_pools`, `option_set` | the launch options that suit each kind of pod, as sets that all runs share |
//! | `scheduling` | the simulation that places pods on nodes and NodeClaims |
//! | `provisioning` | the provisioning decision |
//! | `disruption`, `consolidation` | the disruption decisions, and the scoring of consolidation |
//! | `removal_simulator` | the simulation of node removals, which finds the replacement nodes |
//! | `capacity_buffer` | placeholder pods for spare capacity |
//! | `lifecycle` | expiration, registration timeouts and status checks |
//! | `startup_taints` | the taints that a new node keeps until a DaemonSet removes them |
//! | `initial_nodes` | the nodes that exist when a run starts |
//! | `handlers` | timers, launches, drift, interruptions, status checks and termination |
//!
//! Entry points: `handle_karpenter_event`, `trigger_provisioning`, `drain_karpenter_node`,
//! `terminate_karpenter_node_if_drained`, `on_karpenter_instance_terminated`, `on_instance_stopped`,
//! `on_spot_interruption_message`, `remove_startup_taints`, `schedule_ami_discovery`, `on_new_ami` and
//! `add_initial_nodes`.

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
