//! The CPU cost of a request on an API server. Each verb has a base cost. Decoding, encoding and compressing the
//! request's objects each add a cost per byte.

use super::{ApiOp, Caller, InClusterCall, WorkKind};
use crate::parameters::{ApiServerParameters, Parameters};
use sim_kernel::{Distribution, Draw, SimDuration};

/// A Kubernetes API verb.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    /// Reads one object.
    Get,
    /// Reads a collection.
    List,
    /// Streams changes.
    Watch,
    /// Creates an object.
    Create,
    /// Replaces an object.
    Update,
    /// Changes part of an object.
    Patch,
    /// Deletes an object.
    Delete,
}

/// The kind of object that a request acts on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource {
    /// A pod.
    Pods,
    /// A node.
    Nodes,
    /// A Lease object, for a node heartbeat or for leader election.
    Leases,
    /// A workload object: a Deployment, ReplicaSet, StatefulSet, DaemonSet or Job.
    Workloads,
    /// An EndpointSlice.
    EndpointSlices,
    /// Any other object, such as one that a CI job applies.
    Applied,
}

impl Resource {
    /// Number of resources.
    pub(crate) const COUNT: usize = 6;

    /// All resources, in index order.
    pub(crate) const ALL: [Resource; Resource::COUNT] = [
        Resource::Pods,
        Resource::Nodes,
        Resource::Leases,
        Resource::Workloads,
        Resource::EndpointSlices,
        Resource::Applied,
    ];
}

impl Caller {
    /// Whether the client uses protobuf, as built-in components do. Other clients use JSON.
    pub(crate) fn speaks_protobuf(self) -> bool {
        !matches!(self, Caller::External(_) | Caller::Workload(_))
    }
}

impl ApiOp {
    /// Returns the Kubernetes verb.
    #[inline]
    pub(crate) fn verb_kind(self) -> Verb {
        match self {
            ApiOp::ReadLeadership(..) | ApiOp::Get(_) | ApiOp::Exec(_) => Verb::Get,
            ApiOp::ReadMetrics(_) | ApiOp::Workload(InClusterCall::Get, _) => Verb::Get,
            ApiOp::List(_) | ApiOp::ListWatched(_) | ApiOp::FillInformers(..) => Verb::List,
            ApiOp::Workload(InClusterCall::List | InClusterCall::Fill, _) => Verb::List,
            ApiOp::Workload(InClusterCall::Create, _) => Verb::Create,
            ApiOp::Workload(InClusterCall::Update, _) => Verb::Update,
            ApiOp::BeginWatches(_) | ApiOp::Workload(InClusterCall::Watch, _) => Verb::Watch,
            ApiOp::RegisterNode(_)
            | ApiOp::CreatePod(_)
            | ApiOp::BindPod(..)
            | ApiOp::BindToMicroVm(..)
            | ApiOp::CreateReplicaSet(..) => Verb::Create,
            ApiOp::SubmitPod(_)
            | ApiOp::CreateDaemonPod(..)
            | ApiOp::CreateStatefulPod(_)
            | ApiOp::CreateJobPod(_)
            | ApiOp::AttachVolume(..) => Verb::Create,
            ApiOp::RenewLease(_)
            | ApiOp::MarkNotReady(_)
            | ApiOp::RenewLeadership(..)
            | ApiOp::AcquireLeadership(..) => Verb::Update,
            ApiOp::ReportReplicaSet(_)
            | ApiOp::ScaleReplicaSet(..)
            | ApiOp::ReportDeployment(_)
            | ApiOp::ReportDaemonSet(_)
            | ApiOp::ReportStatefulSet(_)
            | ApiOp::ReportJob(_)
            | ApiOp::ScaleDeployment(..)
            | ApiOp::UpdateEndpointSlice(..) => Verb::Update,
            ApiOp::ReportStatus(_) | ApiOp::ReportPodReady(_) | ApiOp::RemoveTaints(_) | ApiOp::TaintNoExecute(_) => {
                Verb::Patch
            }
            ApiOp::ReportAttached(..)
            | ApiOp::UntrackPod(_)
            | ApiOp::ReportPodStarted(_)
            | ApiOp::ReportPodUnready(_)
            | ApiOp::ReportPodFinished(_)
            | ApiOp::NominatePod(_) => Verb::Patch,
            ApiOp::Apply(_)
            | ApiOp::CordonNode(_)
            | ApiOp::SetOutOfService(..)
            | ApiOp::UncordonNode(_)
            | ApiOp::MarkPodNotReady(..)
            | ApiOp::Workload(InClusterCall::Apply, _) => Verb::Patch,
            ApiOp::RemovePod(_)
            | ApiOp::DeletePod(..)
            | ApiOp::EvictPod(_)
            | ApiOp::DeleteReplica(..)
            | ApiOp::DeleteStatefulPod(..)
            | ApiOp::DetachVolume(..)
            | ApiOp::DeleteJob(_)
            | ApiOp::ForceDeletePod(_)
            | ApiOp::DeleteNode(_) => Verb::Delete,
            ApiOp::DeleteFinishedPod(_) | ApiOp::DeleteAnyPod(_) | ApiOp::DeletePodNow(_) => Verb::Delete,
        }
    }

    /// Returns the kind of object that the operation acts on.
    #[inline]
    pub(crate) fn resource(self) -> Resource {
        match self {
            ApiOp::RenewLease(_)
            | ApiOp::RenewLeadership(..)
            | ApiOp::ReadLeadership(..)
            | ApiOp::AcquireLeadership(..) => Resource::Leases,
            ApiOp::ReportStatus(_)
            | ApiOp::RegisterNode(_)
            | ApiOp::MarkNotReady(_)
            | ApiOp::RemoveTaints(_)
            | ApiOp::TaintNoExecute(_)
            | ApiOp::CordonNode(_)
            | ApiOp::UncordonNode(_)
            | ApiOp::SetOutOfService(..)
            | ApiOp::ReportAttached(..)
            | ApiOp::DeleteNode(_) => Resource::Nodes,
            ApiOp::ReportReplicaSet(_)
            | ApiOp::ScaleReplicaSet(..)
            | ApiOp::CreateReplicaSet(..)
            | ApiOp::ReportStatefulSet(_)
            | ApiOp::ReportJob(_)
            | ApiOp::DeleteJob(_)
            | ApiOp::ReportDeployment(_) => Resource::Workloads,
            ApiOp::ReadMetrics(_) | ApiOp::ScaleDeployment(..) | ApiOp::ReportDaemonSet(_) => Resource::Workloads,
            ApiOp::UpdateEndpointSlice(..) => Resource::EndpointSlices,
            ApiOp::AttachVolume(..) | ApiOp::DetachVolume(..) => Resource::Applied,
            ApiOp::Apply(_)
            | ApiOp::Workload(
                InClusterCall::Get | InClusterCall::Apply | InClusterCall::Create | InClusterCall::Update,
                _,
            ) => Resource::Applied,
            _ => Resource::Pods,
        }
    }

    /// Returns the size in bytes of one object of the operation's resource type. The simulator assumes that an object
    /// has the same size in etcd as in JSON.
    #[inline]
    pub(crate) fn object_bytes(self, parameters: &Parameters) -> u64 {
        let bytes = &parameters.object_bytes;
        match self.resource() {
            Resource::Pods => bytes.pod,
            Resource::Nodes => bytes.node,
            Resource::Leases => bytes.lease,
            Resource::Workloads => bytes.workload,
            Resource::EndpointSlices => bytes.endpoint_slice,
            Resource::Applied => bytes.applied,
        }
    }

    /// Whether the operation removes an object from etcd. This is false for [`ApiOp::DeletePod`], because a graceful
    /// deletion only updates the pod.
    pub(crate) fn deletes(self) -> bool {
        self.verb_kind() == Verb::Delete && !matches!(self, ApiOp::DeletePod(..))
    }

    /// Returns the API server's CPU time for this operation from `caller`.
    ///
    /// For a LIST, `objects` is the number of objects in the response. For a watch, it is the number of watches that
    /// start together. `bytes` is the size of one object.
    pub fn cpu(
        self,
        caller: Caller,
        (objects, bytes): (u64, u64),
        parameters: &Parameters,
        draw: &mut Draw,
    ) -> SimDuration {
        self.cpu_uncompressed(caller, (objects, bytes), parameters, draw)
            + self.compression_cpu((objects, bytes), &parameters.api_server)
    }

    /// Returns the same CPU time as [`ApiOp::cpu`], but without the time for compression. Use it for streamed
    /// responses, which are never compressed.
    pub(crate) fn cpu_uncompressed(
        self,
        caller: Caller,
        (objects, bytes): (u64, u64),
        parameters: &Parameters,
        draw: &mut Draw,
    ) -> SimDuration {
        let server = &parameters.api_server;
        if self.verb_kind() == Verb::Watch {
            return server.watch_cpu.duration(draw) * objects;
        }
        let (base, codec_seconds) = self.base_and_codec_cpu(caller.speaks_protobuf(), (objects, bytes), server);
        base.duration(draw) + SimDuration::from_secs_f64(codec_seconds)
    }

    /// Returns the mean of [`ApiOp::cpu`] for any verb but a watch.
    pub(crate) fn mean_cpu_seconds(self, is_protobuf: bool, size: (u64, u64), server: &ApiServerParameters) -> f64 {
        let (base, codec_seconds) = self.base_and_codec_cpu(is_protobuf, size, server);
        base.mean() + codec_seconds + self.compression_cpu(size, server).as_secs_f64()
    }

    #[inline]
    fn base_and_codec_cpu(
        self,
        is_protobuf: bool,
        (objects, bytes): (u64, u64),
        server: &ApiServerParameters,
    ) -> (&Distribution, f64) {
        let (base, codec_seconds) = match self.verb_kind() {
            Verb::Watch => (&server.watch_cpu, 0.0),
            Verb::List => {
                let per_object = server.list_object_cpu.as_secs_f64() + encode_cpu_seconds(bytes, server);
                (&server.list_cpu, objects as f64 * per_object)
            }
            Verb::Get => (&server.get_cpu, encode_cpu_seconds(bytes, server)),
            Verb::Delete => (&server.delete_cpu, encode_cpu_seconds(bytes, server)),
            Verb::Create => (&server.create_cpu, write_cpu_seconds(bytes, server)),
            Verb::Update => (&server.update_cpu, write_cpu_seconds(bytes, server)),
            // The stored object is converted to JSON, merged with the patch, and then processed like an update.
            Verb::Patch => (&server.patch_cpu, 2.0 * write_cpu_seconds(bytes, server)),
        };
        (base, codec_seconds / if is_protobuf { server.protobuf_speedup } else { 1.0 })
    }

    fn compression_cpu(self, (objects, bytes): (u64, u64), server: &ApiServerParameters) -> SimDuration {
        let response_bytes = match self.verb_kind() {
            Verb::Watch => 0,
            Verb::List => objects * bytes,
            _ => bytes,
        };
        compression_cpu_time(response_bytes, server)
    }

    /// Returns the CPU time that each API server needs to decode a written object of size `bytes` for its watch cache.
    /// Returns zero if the operation is not a write.
    pub fn caching_cpu(self, bytes: u64, parameters: &Parameters) -> SimDuration {
        let decodes = self.work() == WorkKind::Write;
        let megabytes = if decodes { bytes as f64 * 1e-6 } else { 0.0 };
        SimDuration::from_secs_f64(megabytes / parameters.api_server.cache_mb_per_s)
    }
}

/// Returns the CPU seconds to encode an object as JSON.
fn encode_cpu_seconds(bytes: u64, server: &ApiServerParameters) -> f64 {
    bytes as f64 * 1e-6 / server.json_mb_per_s
}

/// Returns the CPU seconds that a write of a JSON object needs for decoding, admission, comparison and encoding.
fn write_cpu_seconds(bytes: u64, server: &ApiServerParameters) -> f64 {
    bytes as f64 * 1e-6 / server.write_mb_per_s
}

/// Returns the CPU time to compress a response, or zero if it is below the gzip threshold.
fn compression_cpu_time(bytes: u64, server: &ApiServerParameters) -> SimDuration {
    let megabytes = if bytes > server.gzip_from_bytes { bytes as f64 * 1e-6 } else { 0.0 };
    SimDuration::from_secs_f64(megabytes / server.gzip_mb_per_s)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{NodeId, PodId, ReplicaSetId};
    use sim_kernel::{RunKey, StreamId};

    fn request_cpu_millis(op: ApiOp, objects: u64, parameters: &Parameters) -> f64 {
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("test/cost"), 0, 0);
        op.cpu(Caller::External(0), (objects, op.object_bytes(parameters)), parameters, &mut draw).as_secs_f64() * 1e3
    }

    /// The response is 150 MB: 30,000 pods of 5 kB each, as in the Kubernetes blog post on version 1.2.
    #[test]
    fn list_of_30000_pods_costs_over_a_second_and_a_small_write_under_a_millisecond() {
        let parameters = Parameters::default().still();
        let list = request_cpu_millis(ApiOp::List(0), 30_000, &parameters);
        assert!((1000.0..2000.0).contains(&list), "150 MB: {list}");
        for op in [ApiOp::RenewLease(NodeId(0)), ApiOp::CreatePod(ReplicaSetId(0)), ApiOp::ForceDeletePod(PodId(0))] {
            assert!((0.4..1.0).contains(&request_cpu_millis(op, 0, &parameters)), "{op:?}");
        }
    }

    #[test]
    fn write_cost_grows_linearly_with_object_size() {
        let mut parameters = Parameters::default().still();
        let small = request_cpu_millis(ApiOp::Apply(0), 0, &parameters);
        parameters.object_bytes.applied = 505_000;
        let large = request_cpu_millis(ApiOp::Apply(0), 0, &parameters);
        let extra_seconds =
            0.5 * 2.0 / parameters.api_server.write_mb_per_s + 0.505 / parameters.api_server.gzip_mb_per_s;
        assert!((large - small - extra_seconds * 1e3).abs() < 1e-3, "{small} and {large}");
    }

    /// A patch processes the object twice, and an update only once. For a 0.5 MB object, the second pass costs 11.1 ms.
    /// The base cost of a patch is also 0.27 ms higher.
    #[test]
    fn patch_costs_more_than_update_and_protobuf_less_than_json() {
        let mut parameters = Parameters::default().still();
        (parameters.object_bytes.node, parameters.object_bytes.pod) = (500_000, 500_000);
        let [update, patch] = [ApiOp::MarkNotReady(NodeId(0)), ApiOp::RemoveTaints(NodeId(0))]
            .map(|op| request_cpu_millis(op, 0, &parameters));
        assert!((patch - update - 11.111 - 0.27).abs() < 1e-2, "{update} and {patch}");
        let draw = &mut RunKey::new(1, 0).draw(StreamId::new("test/cost"), 0, 0);
        let kubelet = ApiOp::ReportPodReady(PodId(0)).cpu(Caller::Kubelet(NodeId(0)), (0, 500_000), &parameters, draw);
        assert!(kubelet.as_secs_f64() * 1e3 < patch - 10.0, "{kubelet:?} against {patch} ms");
    }
}
