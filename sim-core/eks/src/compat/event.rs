//! The events of release 0.1.0. The engine schedules a private enum, which can grow.

use crate::api_op::Level;
use crate::engine::event::steps::{
    AccessStep, CandidateStep, ConnectionStep, CreationStep, EtcdStep, FargateStep, InstanceStep, InterfaceStep,
    KarpenterStep, KubeletClock, LinkStep, MemberStep, NatStep, NlbStep, NodeLifecycleClock, Part, PatchStep, PodStep,
    PoolStep, RequestStep, ScalerStep, SchedulerClock, ServerStep, StorageStep, StreamStep, TargetStep, TrafficStep,
    UpdateStep, VolumeStep, WatchStep, WorkloadStep,
};
use crate::engine::world::World;
use crate::ids::{
    ApiServerId, Component, ConnectionRef, Controller, GroupId, MemberId, NodeId, PodId, RequestRef, VolumeId,
    WorkloadId,
};
use crate::plan::ZoneId;
use sim_kernel::{Calendar, Model, SimTime};

/// The pending events of a run.
pub type Future = Calendar<Event>;

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// An API request has come a step further.
    Request(RequestRef, RequestStep),
    /// A client's patience with a request ends.
    RequestDeadline(RequestRef),
    /// A core of an API server is to be asked: the server, the core, the generation of its job.
    Core(ApiServerId, u8, u32),
    /// The API server's own deadline for a request passes.
    ServerDeadline(RequestRef),
    /// An API server's memory is exhausted: the server's life.
    OutOfMemory(ApiServerId, u32),
    /// The priority levels of an API server redistribute their seats.
    SeatsShared(ApiServerId),
    /// Seats that a write held for its watchers are free: the level, how many, the server's life.
    LastSeats(ApiServerId, Level, u16, u32),
    /// A request has waited in the queue of its priority level for as long as it may.
    QueueDeadline(RequestRef),
    /// A connection has come a step further.
    Connection(ConnectionRef, ConnectionStep),
    /// A kubelet's clock: the node, its generation.
    Kubelet(NodeId, u32, KubeletClock),
    /// The watches of a kubelet: the node, the generation of its informers.
    Watches(NodeId, u32, WatchStep),
    /// A worker of a workload client: its index, the generation of its process or of its informers.
    Workload(u32, u32, WorkloadStep),
    /// An administrator or a CI system begins a command: the client, the command's number.
    External(u32, u32),
    /// A CI job tries again: the client, its job.
    CiRetry(u32, u32),
    /// Something that the consensus of etcd's members waited for.
    Etcd(EtcdStep),
    /// Something around etcd's database.
    EtcdStorage(StorageStep),
    /// An API server's connection to an etcd member: the server, the member, the generation of the connection.
    EtcdLink(ApiServerId, MemberId, u32, LinkStep),
    /// The candidate of a component on an API server: its generation.
    Candidate(Component, ApiServerId, u32, CandidateStep),
    /// The load balancer's node in this zone, or its address.
    Nlb(ZoneId, u32, NlbStep),
    /// A target of the load balancer as its node in this zone sees it: the target, the node, the round of checks or the
    /// change of the verdict.
    Target(ApiServerId, ZoneId, u32, TargetStep),
    /// A part of the control plane starts: its life.
    Start(Part, u32),
    /// An API server has come a step further in its life: the server, its life.
    Server(ApiServerId, u32, ServerStep),
    /// The replacement of an etcd member has come a step further: the member, its life.
    Member(MemberId, u32, MemberStep),
    /// A stream of `kubectl exec` has come a step further: its place, its generation.
    Stream(u32, u32, StreamStep),
    /// An update of the endpoint's access has come a step further: its number.
    Access(u32, AccessStep),
    /// The name or the endpoint of an interface of EKS follows what has happened to it: its place, its turn.
    Interface(u8, u32, InterfaceStep),
    /// A regional NAT gateway has come a step further in the zone of this gateway.
    Nat(u8, NatStep),
    /// The provider looks how loaded a standard control plane is.
    Scaling,
    /// A rolling replacement of the API servers looks whether it can go on: its generation.
    Roll(u32),
    /// EKS upgrades a control plane whose version is out of support, for the time with this number.
    SupportEnded(u32),
    /// The fault or change with this index in the plan.
    Step(u32),
    /// The time of a fault of the plan is over.
    StepEnds,
    /// A step's change is retried because the API did not accept it.
    StepAgain(u32),
    /// The node lifecycle controller: the generation of the controllers' leader.
    NodeLifecycle(u32, NodeLifecycleClock),
    /// The pods that tolerate an unreachable node for a while have tolerated it: the node, the taint's generation.
    TolerationEnds(NodeId, u32),
    /// The cloud node lifecycle controller looks at NotReady nodes: the generation of its leader.
    CloudNodeTick(u32),
    /// The pod garbage collector looks for pods of nodes that are gone: the generation of the controllers' leader.
    PodGcTick(u32),
    /// A controller's next request may be sent: the generation of its leader.
    Dispatch(Controller, u32),
    /// A pod whose eviction was refused, or failed, is to be tried again.
    Evict(PodId),
    /// A key comes into a controller's work queue: the key, the generation of the controllers' leader.
    Work(Controller, u32, u32),
    /// The scheduler learns of a pod without a node: the generation of its leader.
    SchedulerHears(PodId, u32),
    /// The scheduler's clock: the generation of its leader.
    Scheduler(u32, SchedulerClock),
    /// A turn of the client that deletes pods has come.
    Churn(u32),
    /// The time of a row of the pod trace has come.
    PodArrives(u32),
    /// The pod of a row of the trace is submitted again.
    SubmitAgain(u32),
    /// A pod on its node has come a step further: the pod, its generation.
    Pod(PodId, u32, PodStep),
    /// An instance has come a step further: the node, its generation.
    Instance(NodeId, u32, InstanceStep),
    /// The VPC CNI of a node looks at its addresses, or has got some: the node, the generation of its instance.
    AddressPool(NodeId, u32, PoolStep),
    /// The images that a node pulls have come further: the node, the generation of its instance, that of the foresight.
    Images(NodeId, u32, u32),
    /// A node group compares what it has with what it wants.
    NodeGroup(GroupId),
    /// A node group looks at the balance of its zones.
    Rebalance(GroupId),
    /// AWS has noticed what has happened to a zone.
    Autoshift(ZoneId),
    /// EKS looks whether a node that was not Ready is to be repaired: which look.
    NodeRepair(NodeId, u32),
    /// A DaemonSet is created.
    DaemonSet(WorkloadId),
    /// The pods of the nodes' autoscaler look at their lease.
    AutoscalerLease,
    /// The Cluster Autoscaler has come a step further.
    ClusterAutoscaler(ScalerStep),
    /// Karpenter has come a step further.
    Karpenter(KarpenterStep),
    /// A Job is created.
    Job(WorkloadId),
    /// A volume has come a step further: the volume, the life of its mount.
    Volume(VolumeId, u32, VolumeStep),
    /// The update of a managed node group has come a step further: its number.
    GroupUpdate(u16, UpdateStep),
    /// A task of the cluster's creation has come a step further: its number.
    Creation(u16, CreationStep),
    /// The Fargate scheduler has come a step further: the generation of its leader.
    Fargate(u32, FargateStep),
    /// EKS patches Fargate.
    FargatePatch(PatchStep),
    /// Something is due on a node for the memory of its pods: which alarm.
    Memory(NodeId, u32),
    /// The same as [`Event::TolerationEnds`] for workloads with a toleration of their own: its place among these.
    OwnTolerationEnds(NodeId, u32, u16),
    /// Something between the cluster and the requests of applications.
    Traffic(TrafficStep),
    /// A kubelet looks at a disk that a fault has filled: which alarm.
    Disk(NodeId, u32),
    /// The stop condition with this index in the plan gets a data point.
    StopCondition(u32),
}

/// Released in 0.1.0, and kept so that code which names it still compiles. Use [`crate::Run`] to run a model.
impl Model for World {
    type Event = Event;

    fn handle(&mut self, _: SimTime, _: Event, _: &mut Future) {
        unreachable!("no public function gives out a World, and runs go through Engine")
    }
}
