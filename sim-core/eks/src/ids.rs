//! The IDs of simulated objects: small ordered integers that index tables. Object names are used only in output.

use std::fmt;

macro_rules! id {
    ($(#[$doc:meta])+ $name:ident($inner:ty), $prefix:literal) => {
        $(#[$doc])+
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub $inner);

        impl $name {
            /// Returns the ID as a table index.
            pub fn index(self) -> usize {
                self.0 as usize
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($prefix, "-{}"), self.0)
            }
        }
    };
}

id!(
    /// A node and its instance. IDs are never reused.
    NodeId(u32),
    "node"
);
id!(
    /// A pod. IDs are never reused.
    PodId(u32),
    "pod"
);
id!(
    /// A node group, by its index in the plan's cluster.
    GroupId(u16),
    "group"
);
id!(
    /// An offering: an instance type with a capacity type. The offerings of all node groups are numbered first,
    /// followed by one entry for each Fargate profile.
    OfferingId(u32),
    "offering"
);
id!(
    /// A workload. The plan's Deployments, StatefulSets and Jobs are numbered first, followed by its DaemonSets.
    WorkloadId(u32),
    "deployment"
);

id!(
    /// The persistent volume of one StatefulSet ordinal.
    VolumeId(u32),
    "volume"
);
id!(
    /// A container image. Each revision of a pod template uses a different version of the image.
    ImageId(u32),
    "image"
);
id!(
    /// A ReplicaSet of a Deployment.
    ReplicaSetId(u32),
    "replicaset"
);
id!(
    /// An API server. Servers are numbered in zone order.
    ApiServerId(u16),
    "apiserver"
);
id!(
    /// An etcd member. The ID is the index of the member's zone.
    MemberId(u8),
    "etcd"
);

/// A generational reference to a request in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RequestRef {
    /// The index in the request table.
    pub slot: u32,
    /// The generation of the table entry. It differs from the current generation once the entry has been reused for
    /// another request.
    pub generation: u32,
}

/// A generational reference to a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ConnectionRef {
    /// The index in the connection table.
    pub slot: u32,
    /// The generation of the table entry. It differs from the current generation once the entry has been reused for
    /// another connection.
    pub generation: u32,
}

/// A leader-elected component that runs on every API server instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Component {
    /// kube-controller-manager.
    ControllerManager,
    /// cloud-controller-manager.
    CloudControllerManager,
    /// kube-scheduler.
    Scheduler,
}

impl Component {
    /// All components, in index order.
    pub(crate) const ALL: [Component; 3] =
        [Component::ControllerManager, Component::CloudControllerManager, Component::Scheduler];

    /// Returns the component's table index.
    pub(crate) fn index(self) -> usize {
        self as usize
    }

    /// Returns the component's Kubernetes name.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Component::ControllerManager => "kube-controller-manager",
            Component::CloudControllerManager => "cloud-controller-manager",
            Component::Scheduler => "kube-scheduler",
        }
    }
}

/// A controller with its own API client and workers. It runs on the elected leader of its [`Component`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Controller {
    /// Manages node conditions and taints.
    NodeLifecycle,
    /// Deletes the pods of nodes that are tainted NoExecute.
    TaintEviction,
    /// Deletes the pods of deleted nodes.
    PodGc,
    /// Manages the pods of ReplicaSets.
    ReplicaSet,
    /// Manages the ReplicaSets of Deployments.
    Deployment,
    /// Manages the EndpointSlices of Services.
    EndpointSlice,
    /// Reconciles HorizontalPodAutoscalers.
    HorizontalPodAutoscaler,
    /// Drains nodes, as a managed node group's workflow does.
    Drain,
    /// Deletes nodes whose instance no longer exists.
    CloudNode,
    /// Sends the scheduler's binding requests.
    Scheduler,
    /// Manages the pods of DaemonSets.
    DaemonSet,
    /// Manages the pods of StatefulSets.
    StatefulSet,
    /// Attaches volumes to nodes and detaches them.
    AttachDetach,
    /// Sends the Fargate scheduler's binding requests.
    FargateScheduler,
    /// Manages the pods of Jobs.
    Job,
}

impl Controller {
    /// Number of controllers.
    pub(crate) const COUNT: usize = 15;

    /// All controllers, in index order.
    pub(crate) const ALL: [Controller; Controller::COUNT] = [
        Controller::NodeLifecycle,
        Controller::TaintEviction,
        Controller::PodGc,
        Controller::ReplicaSet,
        Controller::Deployment,
        Controller::EndpointSlice,
        Controller::HorizontalPodAutoscaler,
        Controller::Drain,
        Controller::CloudNode,
        Controller::Scheduler,
        Controller::DaemonSet,
        Controller::StatefulSet,
        Controller::AttachDetach,
        Controller::FargateScheduler,
        Controller::Job,
    ];

    /// Returns the controller's table index.
    pub(crate) fn index(self) -> usize {
        self as usize
    }

    /// Returns the component that runs the controller.
    pub(crate) fn component(self) -> Component {
        match self {
            Controller::CloudNode | Controller::FargateScheduler => Component::CloudControllerManager,
            Controller::Scheduler => Component::Scheduler,
            _ => Component::ControllerManager,
        }
    }

    /// Returns the controller's name in reports.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Controller::NodeLifecycle => "node lifecycle controller",
            Controller::TaintEviction => "taint eviction controller",
            Controller::PodGc => "pod garbage collector",
            Controller::ReplicaSet => "ReplicaSet controller",
            Controller::Deployment => "Deployment controller",
            Controller::EndpointSlice => "EndpointSlice controller",
            Controller::HorizontalPodAutoscaler => "HorizontalPodAutoscaler controller",
            Controller::Drain => "drain of nodes",
            Controller::CloudNode => "cloud node lifecycle controller",
            Controller::Scheduler => "scheduler",
            Controller::DaemonSet => "DaemonSet controller",
            Controller::StatefulSet => "StatefulSet controller",
            Controller::AttachDetach => "attach-detach controller",
            Controller::FargateScheduler => "Fargate scheduler",
            Controller::Job => "Job controller",
        }
    }
}
