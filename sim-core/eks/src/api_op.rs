//! Kubernetes API operations ([`ApiOp`]). An operation determines who sends a request, what the request costs, and what
//! changes when etcd commits it.
//!
//! `api_op/cost.rs` computes the CPU cost of each operation. `api_op/flow_schema.rs` assigns each operation a flow
//! schema and a priority level.

mod autoscaler_lease_client;
mod cost;
mod flow_schema;

pub(crate) use autoscaler_lease_client::AutoscalerLeaseClient;
pub use cost::{Resource, Verb};
pub use flow_schema::{FlowSchema, Level, User};

use crate::ids::{ApiServerId, Component, Controller, NodeId, PodId, ReplicaSetId, VolumeId, WorkloadId};
use crate::plan::ExternalClient;
use serde::{Deserialize, Serialize};

/// The client that sends a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Caller {
    /// The kubelet of a node. Each kubelet has its own connection.
    Kubelet(NodeId),
    /// A control plane component, such as the scheduler. It runs on the same instance as an API server, and calls that
    /// server over loopback.
    Component(Component, ApiServerId),
    /// A worker thread of an in-cluster API client, such as an operator. Payload: the worker's index. All workers of
    /// one client process share a connection.
    Workload(u32),
    /// An administrator or a CI system. Payload: the client's index among the clients outside the cluster. Each request
    /// opens its own connection.
    External(u32),
    /// The load generator that creates the pods listed in a pod trace, which is a table of pod arrivals. Payload: the
    /// pod's row in that table. All requests of the load generator share one connection.
    Submitter(u32),
    /// The load generator that deletes pods to cause churn. Payload: the sequence number of the deletion. It shares the
    /// connection of [`Caller::Submitter`].
    Churn(u32),
}

/// The operation of an API request. The description of each variant gives the sender, then the effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ApiOp {
    /// Kubelet: renews the node's lease.
    RenewLease(NodeId),
    /// Kubelet: reports the node's status. The node is Ready once its network is ready.
    ReportStatus(NodeId),
    /// Kubelet: creates the Node object.
    RegisterNode(NodeId),
    /// Kubelet: lists the objects that it will watch. These are the node's pods, the Node itself, Services, ConfigMaps
    /// and Secrets.
    ListWatched(NodeId),
    /// Kubelet: starts its watches from the last seen revision.
    BeginWatches(NodeId),
    /// Leader-elected component: sends the initial LISTs of its informers after it has won the leader election.
    FillInformers(Component, ApiServerId),
    /// In-cluster API client: makes the given API call, authenticated as the given service account.
    Workload(InClusterCall, User),
    /// Kubelet: reports that a pod is ready.
    ReportPodReady(PodId),
    /// Kubelet: reports that a pod is not ready because its containers have crashed.
    ReportPodUnready(PodId),
    /// Kubelet: removes the object of a pod that has terminated.
    RemovePod(PodId),
    /// Node lifecycle controller: sets a node's Ready condition to Unknown and taints it NoSchedule.
    MarkNotReady(NodeId),
    /// Node lifecycle controller: marks a pod on an unreachable node as not ready.
    MarkPodNotReady(PodId, NodeId),
    /// Controller manager: removes the taints from a node that is Ready again.
    RemoveTaints(NodeId),
    /// Controller manager: adds a NoExecute taint to a node. The `tolerationSeconds` of the node's pods count from this
    /// time.
    TaintNoExecute(NodeId),
    /// Controller (named in the payload): deletes a pod gracefully. The pod is Terminating until its kubelet confirms
    /// the deletion.
    DeletePod(PodId, Controller),
    /// EndpointSlice controller: writes one EndpointSlice of a Service. Payload: workload, slice number.
    UpdateEndpointSlice(WorkloadId, u32),
    /// HorizontalPodAutoscaler controller: reads a workload's usage from metrics-server, through the API server.
    ReadMetrics(WorkloadId),
    /// HorizontalPodAutoscaler controller: sets the replicas of a Deployment.
    ScaleDeployment(WorkloadId, u32),
    /// Node drain: cordons or taints a node, so that no new pods are scheduled on it.
    CordonNode(NodeId),
    /// Node drain: makes the node schedulable again.
    UncordonNode(NodeId),
    /// Node drain: evicts a pod, unless a PodDisruptionBudget forbids it.
    EvictPod(PodId),
    /// Deployment controller: creates the ReplicaSet for a new pod template. Payload: workload, number of replicas.
    CreateReplicaSet(WorkloadId, u32),
    /// ReplicaSet controller: gracefully deletes a surplus pod.
    DeleteReplica(PodId, ReplicaSetId),
    /// Controller manager: deletes a pod at once (pod GC).
    ForceDeletePod(PodId),
    /// ReplicaSet controller: creates a pod.
    CreatePod(ReplicaSetId),
    /// DaemonSet controller: creates the DaemonSet's pod for a node.
    CreateDaemonPod(WorkloadId, NodeId),
    /// DaemonSet controller: writes the status of a DaemonSet.
    ReportDaemonSet(WorkloadId),
    /// ReplicaSet controller: writes the status of a ReplicaSet.
    ReportReplicaSet(ReplicaSetId),
    /// Deployment controller: sets the replicas of a ReplicaSet.
    ScaleReplicaSet(ReplicaSetId, u32),
    /// Deployment controller: writes the status of a Deployment.
    ReportDeployment(WorkloadId),
    /// Cloud controller manager: deletes the Node of an instance that is gone.
    DeleteNode(NodeId),
    /// Scheduler: binds a pod to a node.
    BindPod(PodId, NodeId),
    /// Fargate scheduler: binds a pod to the Fargate node that was launched for that pod.
    BindToMicroVm(PodId, NodeId),
    /// Scheduler: sets `nominatedNodeName` on a pod that preempts other pods.
    NominatePod(PodId),
    /// Leader-elected component: the leader renews its lease.
    RenewLeadership(Component, ApiServerId),
    /// Leader-elected component: a standby replica reads the leader lease.
    ReadLeadership(Component, ApiServerId),
    /// Leader-elected component: a standby replica acquires the expired leader lease.
    AcquireLeadership(Component, ApiServerId),
    /// Administrator: runs `kubectl get` for one object. Payload: the command's sequence number.
    Get(u32),
    /// Administrator: runs `kubectl get pods` in a namespace. Payload: the command's sequence number.
    List(u32),
    /// Administrator: runs `kubectl exec`, which opens a stream to a pod. Payload: the command's sequence number.
    Exec(u32),
    /// CI system: applies one object. Payload: the CI job's sequence number.
    Apply(u32),
    /// StatefulSet controller: creates the pod for a missing ordinal.
    CreateStatefulPod(ReplicaSetId),
    /// StatefulSet controller: gracefully deletes a pod that is surplus or has an old template.
    DeleteStatefulPod(PodId, ReplicaSetId),
    /// StatefulSet controller: writes the status of a StatefulSet.
    ReportStatefulSet(ReplicaSetId),
    /// Job controller: creates a pod.
    CreateJobPod(WorkloadId),
    /// Job controller: removes its tracking finalizer from a finished pod.
    UntrackPod(PodId),
    /// Job controller: writes the status of a Job.
    ReportJob(WorkloadId),
    /// Job controller: deletes a finished Job. In Kubernetes, the TTL-after-finished controller does this.
    DeleteJob(WorkloadId),
    /// Cluster operator (a person): adds or removes a node's out-of-service taint.
    SetOutOfService(NodeId, bool),
    /// Cluster operator (a person): deletes a pod immediately (`kubectl delete --force`).
    DeletePodNow(PodId),
    /// Attach-detach controller: creates the VolumeAttachment for a volume and a node.
    AttachVolume(VolumeId, NodeId),
    /// Attach-detach controller: writes into a node's status that a volume is attached.
    ReportAttached(VolumeId, NodeId),
    /// Attach-detach controller: deletes the VolumeAttachment for a volume and a node.
    DetachVolume(VolumeId, NodeId),
    /// Kubelet: reports that a pod is running but not ready yet.
    ReportPodStarted(PodId),
    /// Kubelet: reports that a pod has completed, or that the kubelet has evicted it.
    ReportPodFinished(PodId),
    /// Load generator: creates a pod from the pod trace, which is a table of pod arrivals. Payload: the pod's row in
    /// that table.
    SubmitPod(u32),
    /// Load generator: deletes a completed pod, whose object is removed immediately.
    DeleteFinishedPod(PodId),
    /// Load generator: gracefully deletes a random pod to cause churn.
    DeleteAnyPod(PodId),
}

/// An API call of an in-cluster client, such as an operator or a node agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum InClusterCall {
    /// Lists all pods with a consistent read.
    List,
    /// Lists all pods from the watch cache, as informers do.
    Fill,
    /// Starts a watch on all pods.
    Watch,
    /// Reads one object.
    Get,
    /// Patches one object, as `kubectl apply` does.
    Apply,
    /// Creates one object.
    Create,
    /// Replaces one object.
    Update,
}

/// The kind of work that a request causes in the API server and etcd.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkKind {
    /// A linearizable read from etcd.
    QuorumRead,
    /// A consistent LIST. The API server reads the current revision from etcd, and then serves the objects from its
    /// watch cache.
    List,
    /// A LIST or watch served from the watch cache, without a call to etcd.
    Cached,
    /// A streaming connection that is proxied to a kubelet, as for `kubectl exec`.
    Stream,
    /// A write to etcd.
    Write,
}

/// A category of API clients. Reports group the request metrics by these categories.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClientClass {
    /// The kubelets of all nodes.
    Kubelet,
    /// The controllers and the scheduler, including their leader election requests.
    Controllers,
    /// Cluster administrators.
    Admin,
    /// Continuous integration (CI) systems.
    Ci,
    /// Programs on the cluster's nodes that use service accounts.
    Workload,
    /// The load generator, which creates the pods of a pod trace and deletes pods to cause churn. It has no counterpart
    /// in a real cluster.
    Submitter,
}

impl From<ExternalClient> for ClientClass {
    fn from(external: ExternalClient) -> Self {
        match external {
            ExternalClient::Admin | ExternalClient::Exec => ClientClass::Admin,
            ExternalClient::Ci => ClientClass::Ci,
        }
    }
}

impl ClientClass {
    /// All client categories, in the order in which reports list them.
    pub const ALL: [ClientClass; 6] = [
        ClientClass::Kubelet,
        ClientClass::Controllers,
        ClientClass::Admin,
        ClientClass::Ci,
        ClientClass::Workload,
        ClientClass::Submitter,
    ];

    /// Returns the name of the client category as it appears in metric names.
    pub fn name(self) -> &'static str {
        match self {
            ClientClass::Kubelet => "kubelet",
            ClientClass::Controllers => "controllers",
            ClientClass::Admin => "admin",
            ClientClass::Ci => "ci",
            ClientClass::Workload => "workload",
            ClientClass::Submitter => "submitter",
        }
    }

    /// Whether clients of this category exist in a real cluster. That is true for every category except the simulator's
    /// load generator. The overall API metrics count only the requests of real clients.
    pub fn is_a_users(self) -> bool {
        self != ClientClass::Submitter
    }
}

impl ApiOp {
    /// Returns the index and the label of this kind of operation, such as `(0, "renew node lease")`. Reports show one
    /// table row for each kind. This is not the Kubernetes verb; for that, see [`ApiOp::verb_kind`].
    #[inline]
    pub(crate) fn verb(self) -> (usize, &'static str) {
        match self {
            ApiOp::RenewLease(_) => (0, "renew node lease"),
            ApiOp::ReportStatus(_) => (1, "report node status"),
            ApiOp::RegisterNode(_) => (2, "register node"),
            ApiOp::ReportPodReady(_)
            | ApiOp::ReportPodUnready(_)
            | ApiOp::ReportPodStarted(_)
            | ApiOp::ReportPodFinished(_) => (3, "report pod status"),
            ApiOp::RemovePod(_) => (4, "confirm pod deletion"),
            ApiOp::MarkNotReady(_) => (5, "mark node NotReady"),
            ApiOp::RemoveTaints(_) => (6, "untaint node"),
            ApiOp::TaintNoExecute(_) => (7, "taint node"),
            ApiOp::DeletePod(..)
            | ApiOp::DeleteReplica(..)
            | ApiOp::ForceDeletePod(_)
            | ApiOp::DeleteStatefulPod(..) => (8, "delete pod"),
            ApiOp::CreatePod(_) | ApiOp::CreateDaemonPod(..) | ApiOp::CreateStatefulPod(_) | ApiOp::CreateJobPod(_) => {
                (9, "create pod")
            }
            ApiOp::DeleteNode(_) => (10, "delete node"),
            ApiOp::BindPod(..) | ApiOp::BindToMicroVm(..) => (11, "bind pod"),
            ApiOp::RenewLeadership(..) | ApiOp::AcquireLeadership(..) => (12, "renew leadership"),
            ApiOp::ReadLeadership(..) => (13, "read leadership"),
            ApiOp::Get(_) => (14, "get"),
            ApiOp::List(_) => (15, "list"),
            ApiOp::Apply(_) => (16, "apply"),
            ApiOp::ReportReplicaSet(_) => (17, "report ReplicaSet status"),
            ApiOp::ScaleReplicaSet(..) => (18, "scale ReplicaSet"),
            ApiOp::ReportDeployment(_) => (19, "report Deployment status"),
            ApiOp::CordonNode(_) => (20, "cordon node"),
            ApiOp::EvictPod(_) => (21, "evict pod"),
            ApiOp::CreateReplicaSet(..) => (22, "create ReplicaSet"),
            ApiOp::MarkPodNotReady(..) => (23, "mark pod not ready"),
            ApiOp::UpdateEndpointSlice(..) => (24, "update EndpointSlice"),
            ApiOp::ReadMetrics(_) => (25, "read metrics"),
            ApiOp::ScaleDeployment(..) => (26, "scale Deployment"),
            ApiOp::SubmitPod(_) => (27, "submit pod"),
            ApiOp::DeleteFinishedPod(_) => (28, "delete finished pod"),
            ApiOp::DeleteAnyPod(_) => (29, "delete any pod"),
            ApiOp::ListWatched(_) => (30, "list for informers"),
            ApiOp::BeginWatches(_) => (31, "watch"),
            ApiOp::FillInformers(..) => (32, "list for informers"),
            ApiOp::Workload(InClusterCall::List, _) => (33, "list pods"),
            ApiOp::Workload(InClusterCall::Fill, _) => (34, "list pods for an informer"),
            ApiOp::Workload(InClusterCall::Watch, _) => (35, "watch pods"),
            ApiOp::Workload(InClusterCall::Get, _) => (36, "get"),
            ApiOp::Workload(InClusterCall::Apply, _) => (37, "apply"),
            ApiOp::ReportDaemonSet(_) => (38, "report DaemonSet status"),
            ApiOp::NominatePod(_) => (39, "nominate node"),
            ApiOp::Exec(_) => (40, "exec"),
            ApiOp::ReportStatefulSet(_) => (41, "report StatefulSet status"),
            ApiOp::AttachVolume(..) => (42, "attach volume"),
            ApiOp::ReportAttached(..) => (43, "report volume attached"),
            ApiOp::DetachVolume(..) => (44, "detach volume"),
            ApiOp::SetOutOfService(..) => (45, "put node out of service"),
            ApiOp::DeletePodNow(_) => (46, "delete pod by force"),
            ApiOp::UncordonNode(_) => (47, "uncordon node"),
            ApiOp::UntrackPod(_) => (48, "untrack pod"),
            ApiOp::ReportJob(_) => (49, "report Job status"),
            ApiOp::DeleteJob(_) => (50, "delete Job"),
            ApiOp::Workload(InClusterCall::Create, _) => (51, "create"),
            ApiOp::Workload(InClusterCall::Update, _) => (52, "update"),
        }
    }

    /// The number of distinct row indices that [`ApiOp::verb`] returns.
    pub(crate) const VERBS: usize = 53;

    /// Returns the category of the client that sends the operation.
    #[inline]
    pub(crate) fn class(self) -> ClientClass {
        match self {
            ApiOp::ListWatched(_) | ApiOp::BeginWatches(_) => return ClientClass::Kubelet,
            ApiOp::Workload(..) => return ClientClass::Workload,
            ApiOp::Exec(_) => return ClientClass::Admin,
            _ => {}
        }
        match self.verb().0 {
            0..=4 => ClientClass::Kubelet,
            14..=15 => ClientClass::Admin,
            16 => ClientClass::Ci,
            27..=29 => ClientClass::Submitter,
            _ => ClientClass::Controllers,
        }
    }

    /// Returns the controller that sends the operation, or `None` for kubelets, leader election and other clients.
    pub(crate) fn controller(self) -> Option<Controller> {
        match self {
            ApiOp::MarkNotReady(_) | ApiOp::MarkPodNotReady(..) | ApiOp::RemoveTaints(_) | ApiOp::TaintNoExecute(_) => {
                Some(Controller::NodeLifecycle)
            }
            ApiOp::DeletePod(_, controller) => Some(controller),
            ApiOp::ForceDeletePod(_) => Some(Controller::PodGc),
            ApiOp::CreatePod(_) | ApiOp::DeleteReplica(..) | ApiOp::ReportReplicaSet(_) => Some(Controller::ReplicaSet),
            ApiOp::ScaleReplicaSet(..) | ApiOp::CreateReplicaSet(..) | ApiOp::ReportDeployment(_) => {
                Some(Controller::Deployment)
            }
            ApiOp::CreateDaemonPod(..) | ApiOp::ReportDaemonSet(_) => Some(Controller::DaemonSet),
            ApiOp::CreateStatefulPod(_) | ApiOp::DeleteStatefulPod(..) | ApiOp::ReportStatefulSet(_) => {
                Some(Controller::StatefulSet)
            }
            ApiOp::CreateJobPod(_) | ApiOp::UntrackPod(_) | ApiOp::ReportJob(_) | ApiOp::DeleteJob(_) => {
                Some(Controller::Job)
            }
            ApiOp::AttachVolume(..) | ApiOp::ReportAttached(..) | ApiOp::DetachVolume(..) => {
                Some(Controller::AttachDetach)
            }
            ApiOp::UpdateEndpointSlice(..) => Some(Controller::EndpointSlice),
            ApiOp::ReadMetrics(_) | ApiOp::ScaleDeployment(..) => Some(Controller::HorizontalPodAutoscaler),
            ApiOp::CordonNode(_)
            | ApiOp::UncordonNode(_)
            | ApiOp::EvictPod(_)
            | ApiOp::SetOutOfService(..)
            | ApiOp::DeletePodNow(_) => Some(Controller::Drain),
            ApiOp::DeleteNode(_) => Some(Controller::CloudNode),
            ApiOp::BindPod(..) | ApiOp::NominatePod(_) => Some(Controller::Scheduler),
            ApiOp::BindToMicroVm(..) => Some(Controller::FargateScheduler),
            _ => None,
        }
    }

    /// Returns the kind of work that the operation causes.
    #[inline]
    pub fn work(self) -> WorkKind {
        match self {
            ApiOp::ReadLeadership(..) | ApiOp::Get(_) | ApiOp::Workload(InClusterCall::Get, _) => WorkKind::QuorumRead,
            ApiOp::ReadMetrics(_) => WorkKind::Cached, // metrics-server responds from memory
            ApiOp::List(_) | ApiOp::Workload(InClusterCall::List, _) => WorkKind::List,
            ApiOp::Exec(_) => WorkKind::Stream,
            ApiOp::ListWatched(_) | ApiOp::BeginWatches(_) | ApiOp::FillInformers(..) => WorkKind::Cached,
            ApiOp::Workload(InClusterCall::Fill | InClusterCall::Watch, _) => WorkKind::Cached,
            _ => WorkKind::Write,
        }
    }
}

/// The outcome of a request, as seen by its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The request succeeded.
    Succeeded,
    /// The client's timeout expired.
    TimedOut,
    /// The client could not connect to any address of the endpoint.
    DialFailed,
    /// The connection timed out or was reset while the request was in flight.
    ConnectionLost,
    /// The API server returned 5xx: etcd did not commit in time or was unreachable.
    ServerError,
    /// The API server returned 429.
    TooManyRequests,
    /// The API server returned 401: the caller's token could not be verified.
    Unauthorized,
    /// The API server returned 500: a webhook with `failurePolicy: Fail` did not respond.
    NotAdmitted,
    /// The client process stopped before the request finished.
    Abandoned,
    /// The connection was refused at the last of the API endpoint's addresses that the client tried.
    Refused,
    /// The API server denied the request by policy: a PodDisruptionBudget blocked an eviction (429), or a ResourceQuota
    /// blocked a pod creation. The metrics do not count this outcome as an error.
    Withheld,
}

impl Outcome {
    /// Number of outcomes.
    pub(crate) const COUNT: usize = 11;

    /// All outcomes, in index order.
    pub(crate) const ALL: [Outcome; Outcome::COUNT] = [
        Outcome::Succeeded,
        Outcome::TimedOut,
        Outcome::DialFailed,
        Outcome::ConnectionLost,
        Outcome::ServerError,
        Outcome::TooManyRequests,
        Outcome::Unauthorized,
        Outcome::NotAdmitted,
        Outcome::Abandoned,
        Outcome::Refused,
        Outcome::Withheld,
    ];

    /// Returns a short description for reports.
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Succeeded => "succeeded",
            Outcome::TimedOut => "timed out",
            Outcome::DialFailed => "dial timed out",
            Outcome::ConnectionLost => "connection lost",
            Outcome::ServerError => "5xx",
            Outcome::TooManyRequests => "429",
            Outcome::Unauthorized => "401",
            Outcome::NotAdmitted => "webhook failed",
            Outcome::Abandoned => "client died",
            Outcome::Refused => "connection refused",
            Outcome::Withheld => "withheld by a disruption budget",
        }
    }

    /// Whether the client saw an error.
    pub(crate) fn is_error(self) -> bool {
        !matches!(self, Outcome::Succeeded | Outcome::Abandoned | Outcome::Withheld)
    }
}
