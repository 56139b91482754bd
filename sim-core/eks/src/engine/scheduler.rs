//! kube-scheduler with its default profile: the scheduling queue, filters, scores and preemption (`pkg/scheduler`).
//!
//! One scheduling cycle runs at a time. It filters nodes until enough are feasible, scores those, and breaks ties at
//! random. The pod is then assumed on its node while the binding request is in flight.
//!
//! `framework` is the only implementation of the filters. Scheduling, preemption, both node autoscalers and the lint
//! pass all use it. To save time, the search for a node skips whole ranges of nodes that are full. The search cannot
//! also skip nodes that would score low, because every feasible node affects the result: upstream normalizes scores
//! over all of them, and breaks ties at random.
//!
//! Not modelled: the ImageLocality score, dynamic resource allocation, pods that tolerate a cordoned node, the
//! synchronous preemption before Kubernetes 1.33, and the status updates of unschedulable pods.
//!
//! | file | contents |
//! | --- | --- |
//! | `queue` | the active, backoff, unschedulable and gated pods; `podInitialBackoffSeconds`, `podMaxBackoffSeconds` |
//! | `framework/filters` | the filter plugins: resources, host ports, `maxSkew`, pod affinity; FailedScheduling |
//! | `framework/node_classes` | matching of `nodeSelector`, node affinity and tolerations |
//! | `framework/taints` | cordons, and the not-ready, unreachable and pressure taints |
//! | `framework/scores` | the score plugins and their weights: LeastAllocated, MostAllocated, `ScheduleAnyway` |
//! | `framework/search` | `percentageOfNodesToScore`, the order of nodes, and ties |
//! | `framework/pod_templates` | the default spread constraints, `matchLabelKeys`, the symmetry of pod affinity |
//! | `framework` | the cache of nodes and pods, the events that requeue a pod, and a list of its other files |
//! | `cycle` | one scheduling cycle and its duration, `preemptionPolicy`, `nominatedNodeName` |
//! | `preemption` | the choice of victims and of the candidate node |
//! | `handlers/scheduling` | the scheduling loop, bindings and `schedulingGates` |
//! | `handlers/preemption` | the deletion of victims |
//! | `state` | the cache, the queue, the current cycle's result and the nominations |
//! | `capacity`, `unschedulable` | static analyses of a model, without a simulation |
//!
//! Entry points:
//!
//! - `start_scheduler`, when a new leader is elected.
//! - `pod_admission` and `notify_scheduler`, when a pod is created.
//! - `Scheduler::reserve_pod_resources` and `release_pod_resources`, when a pod takes or leaves a node.
//! - `handle_scheduler_event`, when a scheduler timer fires.
//! - `on_node_schedulable` and `requeue_unschedulable_pods`, when a cluster event may make pods schedulable.
//! - `on_pod_bound` and `on_binding_failed`, when a binding request completes.

pub(crate) mod capacity;
mod cycle;
pub(crate) mod framework;
mod handlers;
pub(crate) mod preemption;
pub(crate) mod queue;
pub(crate) mod state;
pub(crate) mod unschedulable;
