//! API operations ([`ApiOp`]): who sends a request, what it costs, and what it changes once etcd commits it.

mod cost;
mod flow;

pub use cost::{Resource, Verb};
pub use flow::{FlowSchema, Level, User};

use crate::ids::{ApiServerId, Component, Controller, NodeId, PodId, ReplicaSetId, VolumeId, WorkloadId};
use crate::plan::ExternalClient;
use serde::{Deserialize, Serialize};

/// Who sends a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caller {
    /// The kubelet of a node, over its own connection.
    Kubelet(NodeId),
    /// A component on an API server instance, over the loopback of that instance.
    Component(Component, ApiServerId),
    /// A worker of a workload client: its index. The workers of a process share its connection.
    Workload(u32),
    /// An administrator or a CI system: index in the run's external clients. Each request has its own connection.
    External(u32),
    /// The client that submits the pods of a trace, about the pod of this row. All its requests share a connection.
    Submitter(u32),
    /// The client of a load test that deletes pods: its turn. It shares that connection.
    Churn(u32),
}

/// What a request is for. The comments say whose it is and what its commit changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ApiOp {
    /// Kubelet: renews the node's lease.
    RenewLease(NodeId),
    /// Kubelet: reports the node's status; Ready once its network is.
    ReportStatus(NodeId),
    /// Kubelet: creates the Node object.
    RegisterNode(NodeId),
    /// Kubelet: lists what its informers hold: its pods, its node, services, config maps and secrets.
    ListWatched(NodeId),
    /// Kubelet: begins its watches, from what it has seen.
    BeginWatches(NodeId),
    /// Component: a new leader lists what its informers hold.
    FillInformers(Component, ApiServerId),
    /// Workload: what a worker does, and its service account.
    Workload(Call, User),
    /// Kubelet: reports that a pod is ready.
    ReportPodReady(PodId),
    /// Kubelet: reports that a pod is ready no more, as its containers have crashed.
    ReportPodUnready(PodId),
    /// Kubelet: confirms that a deleted pod is gone; the object goes.
    RemovePod(PodId),
    /// Node lifecycle controller: sets a node's Ready condition to Unknown and taints it NoSchedule.
    MarkNotReady(NodeId),
    /// Node lifecycle controller: marks a pod of such a node not ready.
    MarkPodNotReady(PodId, NodeId),
    /// Controller manager: takes the taints from a node that is Ready again.
    RemoveTaints(NodeId),
    /// Controller manager: taints a node NoExecute; its pods' tolerations begin to run.
    TaintNoExecute(NodeId),
    /// A controller: deletes a pod gracefully; it is Terminating until its kubelet confirms.
    DeletePod(PodId, Controller),
    /// EndpointSlice controller: writes a slice of a Service, by its number.
    UpdateEndpointSlice(WorkloadId, u32),
    /// HorizontalPodAutoscaler controller: asks metrics-server, through the API server, what a workload's pods use.
    ReadMetrics(WorkloadId),
    /// HorizontalPodAutoscaler controller: gives a Deployment another number of pods.
    ScaleDeployment(WorkloadId, u32),
    /// Whoever drains a node: no new pods are to be placed on it, by a cordon or a taint.
    CordonNode(NodeId),
    /// Whoever drains a node: takes that back.
    UncordonNode(NodeId),
    /// Whoever drains a node: evicts a pod, unless a disruption budget refuses.
    EvictPod(PodId),
    /// Deployment controller: creates the ReplicaSet of a new template, with so many pods.
    CreateReplicaSet(WorkloadId, u32),
    /// ReplicaSet controller: deletes a pod gracefully that is one too many for its set.
    DeleteReplica(PodId, ReplicaSetId),
    /// Controller manager: deletes a pod at once (pod GC).
    ForceDeletePod(PodId),
    /// ReplicaSet controller: creates a pod.
    CreatePod(ReplicaSetId),
    /// DaemonSet controller: creates the pod of a node.
    CreateDaemonPod(WorkloadId, NodeId),
    /// DaemonSet controller: writes the status of a DaemonSet.
    ReportDaemonSet(WorkloadId),
    /// ReplicaSet controller: writes the status of a ReplicaSet.
    ReportReplicaSet(ReplicaSetId),
    /// Deployment controller: gives a ReplicaSet another number of pods.
    ScaleReplicaSet(ReplicaSetId, u32),
    /// Deployment controller: writes the status of a Deployment.
    ReportDeployment(WorkloadId),
    /// Cloud controller manager: deletes the Node of an instance that is gone.
    DeleteNode(NodeId),
    /// Scheduler: binds a pod to a node.
    BindPod(PodId, NodeId),
    /// Fargate scheduler: binds a pod to the node that was launched for it.
    BindToMicroVm(PodId, NodeId),
    /// Scheduler: writes into a pod for which node others make room.
    NominatePod(PodId),
    /// Component: the holder renews its lease.
    RenewLeadership(Component, ApiServerId),
    /// Component: a standby looks at the lease.
    ReadLeadership(Component, ApiServerId),
    /// Component: a standby takes the expired lease.
    AcquireLeadership(Component, ApiServerId),
    /// Administrator: `kubectl get` of one object; the command's number.
    Get(u32),
    /// Administrator: `kubectl get pods` over a namespace; the command's number.
    List(u32),
    /// Administrator: `kubectl exec`, a stream into a pod; the command's number.
    Exec(u32),
    /// CI: applies one object; the job's number.
    Apply(u32),
    /// StatefulSet controller: creates the pod of an ordinal that lacks one.
    CreateStatefulPod(ReplicaSetId),
    /// StatefulSet controller: deletes a pod gracefully that is too many, or has an old template.
    DeleteStatefulPod(PodId, ReplicaSetId),
    /// StatefulSet controller: writes the status of a StatefulSet.
    ReportStatefulSet(ReplicaSetId),
    /// Job controller: creates a pod.
    CreateJobPod(WorkloadId),
    /// Job controller: takes its finalizer from a pod that has ended.
    UntrackPod(PodId),
    /// Job controller: writes the status of a Job.
    ReportJob(WorkloadId),
    /// Job controller, for the controller of the time to live: deletes a Job.
    DeleteJob(WorkloadId),
    /// Whoever looks after nodes: taints a node as out of service, or takes that taint away.
    SetOutOfService(NodeId, bool),
    /// Whoever looks after pods: deletes a pod at once (`kubectl delete --force`).
    DeletePodNow(PodId),
    /// Attach-detach controller: creates the attachment of a volume to a node.
    AttachVolume(VolumeId, NodeId),
    /// Attach-detach controller: writes into a node's status that a volume is attached.
    ReportAttached(VolumeId, NodeId),
    /// Attach-detach controller: deletes the attachment of a volume to a node.
    DetachVolume(VolumeId, NodeId),
    /// Kubelet: reports that the containers of a pod run that is not ready yet.
    ReportPodStarted(PodId),
    /// Kubelet: reports that a pod has done its work, or that it has evicted it.
    ReportPodFinished(PodId),
    /// Submitter: creates the pod of a row of the trace.
    SubmitPod(u32),
    /// Submitter: deletes a pod that has done its work; its object goes at once.
    DeleteFinishedPod(PodId),
    /// Load test: deletes a pod gracefully.
    DeleteAnyPod(PodId),
}

/// What a workload client does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    /// Lists all pods, consistently.
    List,
    /// Lists all pods as the watch cache has them, as informers do.
    Fill,
    /// Begins to watch all pods.
    Watch,
    /// Reads one object.
    Get,
    /// Changes one object.
    Apply,
    /// Creates one object.
    Create,
    /// Replaces one object.
    Update,
}

/// What an API server and etcd have to do for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Work {
    /// A read that etcd confirms.
    QuorumRead,
    /// A consistent list from the watch cache: etcd tells how far the cache must be.
    List,
    /// A list or a watch from the watch cache as it is: etcd is not asked.
    Cached,
    /// A stream to a kubelet.
    Stream,
    /// A write.
    Write,
}

/// The classes of clients that reports tell apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClientClass {
    /// Kubelets.
    Kubelet,
    /// Controllers, scheduler and their leader election.
    Controllers,
    /// Administrators.
    Admin,
    /// CI systems.
    Ci,
    /// Programs on the cluster's nodes, by service accounts.
    Workload,
    /// The client that submits the pods of a trace, or deletes pods as a load test does: the means of the run, and nobody's.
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
    /// All of them, in the order of reports.
    pub const ALL: [ClientClass; 6] = [
        ClientClass::Kubelet,
        ClientClass::Controllers,
        ClientClass::Admin,
        ClientClass::Ci,
        ClientClass::Workload,
        ClientClass::Submitter,
    ];

    /// Its name in measures.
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

    /// Whether its requests count in what all clients saw.
    pub fn is_a_users(self) -> bool {
        self != ClientClass::Submitter
    }
}

impl ApiOp {
    /// What it is called in reports: verb and resource. The index orders the table.
    #[inline]
    pub fn verb(self) -> (usize, &'static str) {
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
            ApiOp::Workload(Call::List, _) => (33, "list pods"),
            ApiOp::Workload(Call::Fill, _) => (34, "list pods for an informer"),
            ApiOp::Workload(Call::Watch, _) => (35, "watch pods"),
            ApiOp::Workload(Call::Get, _) => (36, "get"),
            ApiOp::Workload(Call::Apply, _) => (37, "apply"),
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
            ApiOp::Workload(Call::Create, _) => (51, "create"),
            ApiOp::Workload(Call::Update, _) => (52, "update"),
        }
    }

    /// Number of verbs.
    pub const VERBS: usize = 53;

    /// The class of clients that sends it.
    #[inline]
    pub fn class(self) -> ClientClass {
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

    /// The controller that orders it; `None` for what kubelets, candidates and people send.
    pub fn controller(self) -> Option<Controller> {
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

    /// What it costs.
    #[inline]
    pub fn work(self) -> Work {
        match self {
            ApiOp::ReadLeadership(..) | ApiOp::Get(_) | ApiOp::Workload(Call::Get, _) => Work::QuorumRead,
            ApiOp::ReadMetrics(_) => Work::Cached, // metrics-server answers it from its memory
            ApiOp::List(_) | ApiOp::Workload(Call::List, _) => Work::List,
            ApiOp::Exec(_) => Work::Stream,
            ApiOp::ListWatched(_) | ApiOp::BeginWatches(_) | ApiOp::FillInformers(..) => Work::Cached,
            ApiOp::Workload(Call::Fill | Call::Watch, _) => Work::Cached,
            _ => Work::Write,
        }
    }
}

/// How a request ended for its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// Success.
    Succeeded,
    /// The client's own time-out.
    TimedOut,
    /// No address of the endpoint answered the dial.
    DialFailed,
    /// The connection was given up or reset with the request on it.
    ConnectionLost,
    /// The API server answered 5xx: etcd did not commit in time or was unreachable.
    ServerError,
    /// The API server answered 429.
    TooManyRequests,
    /// The API server answered 401: nobody vouched for the caller's token.
    Unauthorized,
    /// The API server answered 500: an admission webhook that must answer did not.
    NotAdmitted,
    /// The client died.
    Abandoned,
    /// The last address of the endpoint that was tried refused the connection.
    Refused,
    /// The API server answered 429 on behalf of a disruption budget: no failure.
    Withheld,
}

impl Outcome {
    /// Number of outcomes.
    pub const COUNT: usize = 11;

    /// All of them, in the order of their indices.
    pub const ALL: [Outcome; Outcome::COUNT] = [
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

    /// What the client's log says, in short.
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
    pub fn is_error(self) -> bool {
        !matches!(self, Outcome::Succeeded | Outcome::Abandoned | Outcome::Withheld)
    }
}
