//! Cluster creation with `eksctl create cluster`.
//!
//! The model follows eksctl's graph of tasks. Tasks create the add-ons, the Fargate profiles, and the CloudFormation
//! stacks for the control plane, node groups and IAM roles. Other tasks wait for the API server and the nodes. AWS
//! creates each resource asynchronously, and eksctl sees the result only at its next poll.
//!
//! The cluster starts without nodes or workloads. In the simulator, the control plane instances exist from time zero,
//! but they receive no requests until EKS makes the API server available.
//!
//! Not modelled: the launch of the API servers, Karpenter's Helm chart, access entries, quota errors, and the pods of
//! add-ons other than CoreDNS, the VPC CNI and kube-proxy.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `tasks` | when a task may start, its state, and the backoff of eksctl's waiters |
//! | `handlers/task_runner` | stack durations, polling intervals, `--timeout`, and `CreateCluster`'s subnet checks |
//! | `handlers` | add-ons, node group launch, `NodeCreationFailure`, and moving CoreDNS to Fargate |
//! | `listing` | the output of `kubectl get` when eksctl ends |
//! | `record` | the report of the tasks and their times in the run's results |
//!
//! Entry points: `start_cluster_creation`, `handle_creation_event`, `record_node_join_time`,
//! `notify_eksctl_of_ready_node` and `creation_record`.

mod handlers;
mod listing;
mod record;
pub(crate) mod tasks;
