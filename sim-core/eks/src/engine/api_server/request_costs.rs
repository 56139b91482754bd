//! The cost of a request on an API server: its CPU time, the size of its response, and its flow and seats in API
//! Priority and Fairness.

use crate::api_op::{ApiOp, Caller, InClusterCall, Level, Verb, WorkKind};
use crate::engine::api_server::flow_control::{LIST_SEATS_BY_BYTES_SINCE_MINOR, ListSize, Width};
use crate::engine::api_server::requests::{Request, Requests};
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::state::Clients;
use crate::engine::cluster::ClusterState;
use crate::engine::ec2::state::Ec2;
use crate::engine::etcd::state::EtcdCluster;
use crate::ids::ApiServerId;
use crate::model::Model;
use crate::objects::ApiRequests;
use sim_kernel::{RunKey, SimDuration, StreamId};

const CPU_TIME_STREAM: StreamId = StreamId::new("request/cpu");
const FLOW_HASH_STREAM: StreamId = StreamId::new("flow-control/flow");

/// The first minor version of Kubernetes whose informers use WatchList.
const WATCH_LIST_SINCE_MINOR: u32 = 35;
/// The flow distinguisher of a request whose object is cluster-scoped, or belongs to no workload.
const NO_NAMESPACE: u64 = u64::MAX;
/// Takes the place of the flow schema in the hash of an open-loop client's flow.
const OPEN_LOOP_SCHEMA: u64 = u64::MAX;

/// A read-only view of the state that determines the cost of a request.
pub(crate) struct RequestCosts<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) requests: &'a Requests,
    pub(super) api: &'a ApiLayer,
    pub(super) etcd: &'a EtcdCluster,
    pub(super) clients: &'a Clients,
    pub(super) cluster: &'a ClusterState,
    pub(super) ec2: &'a Ec2,
}

impl<'a> RequestCosts<'a> {
    #[inline]
    fn open_loop_requests(&self, caller: Caller) -> Option<&'a ApiRequests> {
        self.clients.open_loop_requests(self.model, caller)
    }

    /// Returns the size of one object of a request, in bytes.
    #[inline]
    pub(super) fn object_bytes(&self, caller: Caller, op: ApiOp) -> u64 {
        let stated = self.open_loop_requests(caller).and_then(|requests| requests.object_bytes);
        stated.unwrap_or_else(|| op.object_bytes(&self.model.parameters))
    }

    /// Returns the length of the list that `caller` asks for, if it lists something other than the simulated pods.
    #[inline]
    fn stated_object_count(&self, caller: Caller) -> Option<u64> {
        self.open_loop_requests(caller)?.objects
    }

    /// Returns the number of watchers on an API server that receive a write.
    #[inline]
    pub(super) fn watcher_count(&self, caller: Caller, op: ApiOp, server: ApiServerId) -> u64 {
        let stated = self.open_loop_requests(caller).map_or(0, |requests| requests.watchers);
        self.api.watcher_count(op.resource(), server) + u64::from(stated)
    }

    /// Returns the hash of a request's API Priority and Fairness flow. A flow is a flow schema combined with either a
    /// user or a namespace.
    #[inline]
    pub(super) fn flow_hash(&self, slot: u32) -> u64 {
        let Request { caller, aim: op, entity, ordinal, .. } = *self.requests.at(slot);
        if let Some(requests) = self.open_loop_requests(caller).filter(|requests| requests.level.is_some()) {
            if requests.is_from_kubelets() {
                // Every kubelet is a flow of its own, so each request gets a random one.
                return self.key.draw(FLOW_HASH_STREAM, entity, ordinal).next_u64();
            }
            let sender = if requests.sender.is_empty() { &requests.resource } else { &requests.sender };
            let name_hash = sender.bytes().fold(0_u64, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
            return self.key.draw(FLOW_HASH_STREAM, OPEN_LOOP_SCHEMA, name_hash).next_u64();
        }
        let schema = op.flow_schema(caller);
        let distinguisher =
            if schema.is_by_namespace() { self.namespace_index_of(op) } else { op.user(caller).number() };
        self.key.draw(FLOW_HASH_STREAM, schema as u64, distinguisher).next_u64()
    }

    /// Returns the index of the namespace that a controller's request acts on, or [`NO_NAMESPACE`].
    #[inline]
    fn namespace_index_of(&self, op: ApiOp) -> u64 {
        let workload = match op {
            ApiOp::DeletePod(pod, _)
            | ApiOp::EvictPod(pod)
            | ApiOp::DeleteReplica(pod, _)
            | ApiOp::DeleteStatefulPod(pod, _)
            | ApiOp::ForceDeletePod(pod)
            | ApiOp::NominatePod(pod)
            | ApiOp::BindPod(pod, _)
            | ApiOp::BindToMicroVm(pod, _) => self.cluster.pods[pod.index()].deployment,
            ApiOp::CreatePod(set)
            | ApiOp::CreateStatefulPod(set)
            | ApiOp::ReportReplicaSet(set)
            | ApiOp::ReportStatefulSet(set)
            | ApiOp::ScaleReplicaSet(set, _) => self.cluster.replica_sets[set.index()].deployment,
            ApiOp::CreateReplicaSet(workload, _)
            | ApiOp::ReportDeployment(workload)
            | ApiOp::CreateJobPod(workload)
            | ApiOp::ReportJob(workload) => workload,
            _ => return NO_NAMESPACE,
        };
        self.api
            .namespace_index_by_workload
            .get(workload.index())
            .map_or(NO_NAMESPACE, |namespace| u64::from(*namespace))
    }

    /// Returns the number of API Priority and Fairness seats that a request needs at the priority level `level`.
    #[inline]
    pub(super) fn required_seats(&self, slot: u32, level: Level) -> Width {
        let Request { caller, aim: op, server, .. } = *self.requests.at(slot);
        let parameters = &self.model.parameters;
        let max_seats = self.api.servers[server.index()].flow_control.max_seats_per_request(level);
        match op.work() {
            _ if !parameters.flow_control.enabled => Width::ONE,
            WorkKind::QuorumRead | WorkKind::Stream => Width::ONE,
            WorkKind::Cached if op.verb_kind() != Verb::List => Width::ONE,
            WorkKind::List | WorkKind::Cached => {
                let flow_control = &parameters.flow_control;
                let minor = self.api.fleet.at(server).kind.minor;
                let by_bytes = flow_control.list_seats_by_bytes.holds(minor, LIST_SEATS_BY_BYTES_SINCE_MINOR);
                let objects = match op {
                    // a LIST examines all pods, regardless of its selector
                    ApiOp::Workload(InClusterCall::List, _) => {
                        self.stated_object_count(caller).unwrap_or_else(|| self.cluster.pod_objects())
                    }
                    _ => self.response_object_count(caller, op),
                };
                let bytes = objects * self.object_bytes(caller, op);
                Width::of_list(ListSize { objects, bytes, streamed: true, by_bytes }, max_seats, flow_control)
            }
            WorkKind::Write => {
                Width::of_write(self.watcher_count(caller, op, server), max_seats, &parameters.flow_control)
            }
        }
    }

    /// Returns the number of objects in a LIST response. For a watch request, returns the number of watches that the
    /// request opens.
    #[inline]
    pub(super) fn response_object_count(&self, caller: Caller, op: ApiOp) -> u64 {
        if let Some(count) = self.stated_object_count(caller) {
            return count;
        }
        let workloads = self.model.deployments.len() as u64;
        let informer = &self.model.parameters.informer;
        match op {
            ApiOp::Workload(InClusterCall::List, _) => {
                self.clients.count_pods_examined_by_list(self.model, self.cluster, caller).matched
            }
            ApiOp::BeginWatches(_) => informer.kubelet_watches,
            ApiOp::Workload(InClusterCall::Watch, _) => 1,
            ApiOp::ListWatched(node) => {
                let pods = self.cluster.nodes[node.index()].pods().len() as u64;
                pods + 2 * workloads + informer.kubelet_objects // each workload has a Service and an EndpointSlice
            }
            ApiOp::FillInformers(..) => {
                // All pods and nodes, and three objects for each workload.
                self.cluster.pod_objects() + u64::from(self.cluster.node_count()) + 3 * workloads
            }
            _ => self.cluster.pod_objects(),
        }
    }

    /// Whether an informer gets its initial objects as a stream (WatchList) instead of a LIST response.
    #[inline]
    pub(super) fn uses_watch_list(&self, op: ApiOp, server: ApiServerId) -> bool {
        let client_minor_version = match op {
            ApiOp::ListWatched(node) => {
                let group = self.ec2.node_groups().get(self.cluster.nodes[node.index()].group.index());
                // A Fargate node has no node group. Its kubelet has the same version as the API server.
                group.map_or(self.api.fleet.at(server).kind.minor, |group| group.kubelet)
            }
            ApiOp::FillInformers(..) => self.api.fleet.at(server).kind.minor,
            _ => return false,
        };
        self.model.parameters.informer.streams.holds(client_minor_version, WATCH_LIST_SINCE_MINOR)
    }

    /// Draws the API server's CPU time for a request.
    #[inline]
    pub(super) fn draw_cpu_time(&self, slot: u32) -> SimDuration {
        let Request { aim: op, caller, server, .. } = *self.requests.at(slot);
        let parameters = &self.model.parameters;
        let objects = self.response_object_count(caller, op);
        let bytes = if self.etcd.is_runaway_client(caller) {
            self.requests.at(slot).body_bytes
        } else {
            self.object_bytes(caller, op)
        };
        let draw = &mut self.requests.rng_for_request(self.key, slot, CPU_TIME_STREAM);
        if self.uses_watch_list(op, server) {
            return op.cpu_uncompressed(caller, (objects, bytes), parameters, draw);
        }
        let requests = self.open_loop_requests(caller);
        // `ApiOp::cpu` uses the caller only to choose the encoding, and a submitter speaks protobuf.
        let encoder = if requests.is_some_and(ApiRequests::speaks_protobuf) { Caller::Submitter(0) } else { caller };
        let mut cpu = op.cpu(encoder, (objects, bytes), parameters, draw);
        if let Some(bytes) = self.bytes_listed_from_etcd(slot) {
            cpu += SimDuration::from_secs_f64(bytes as f64 * 1e-6 / parameters.api_server.cache_mb_per_s);
        }
        if let Some(factor) = requests.and(self.model.objects.api_load.cpu_factor) {
            cpu = cpu.scaled(factor);
        }
        match op {
            ApiOp::Workload(InClusterCall::List, _) if self.stated_object_count(caller).is_none() => {
                cpu + parameters.api_server.list_skip_cpu
                    * self.clients.count_pods_examined_by_list(self.model, self.cluster, caller).skipped
            }
            _ => cpu,
        }
    }

    /// Returns the number of bytes that etcd reads for a consistent LIST. Returns `None` if the request is not a
    /// consistent LIST, or if the watch cache serves the LIST instead of etcd.
    #[inline]
    pub(crate) fn bytes_listed_from_etcd(&self, slot: u32) -> Option<u64> {
        let Request { aim: op, caller, .. } = *self.requests.at(slot);
        if self.model.parameters.api_server.lists_from_cache || op.work() != WorkKind::List {
            return None;
        }
        let objects = if matches!(op, ApiOp::Workload(..)) {
            self.stated_object_count(caller).unwrap_or_else(|| self.cluster.pod_objects())
        } else {
            self.response_object_count(caller, op)
        };
        Some(objects * self.object_bytes(caller, op))
    }
}
