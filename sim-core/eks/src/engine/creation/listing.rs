//! Builds the output that `kubectl get` would show when eksctl exits. Pod and node names look like those on EKS, with
//! random suffixes and IP addresses.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::{Containers, Pod, PodObjectState};
use crate::engine::network::vpc_cni::subnet_index_in_zone;
use crate::ids::{NodeId, WorkloadId};
use crate::model::Model;
use crate::record::{DaemonSetLine, Listing, NodeLine, PodLine, ServiceLine};
use sim_kernel::{RunKey, SimTime, StreamId};
use std::net::IpAddr;

const NODE_ADDRESS_STREAM: StreamId = StreamId::new("listing/address");
const POD_NAME_SUFFIX_STREAM: StreamId = StreamId::new("listing/letters");
const POD_TEMPLATE_HASH_STREAM: StreamId = StreamId::new("listing/hash");

/// The characters of generated names, from Kubernetes' `util/rand`.
const NAME_SUFFIX_ALPHABET: &[u8] = b"bcdfghjklmnpqrstvwxz2456789";
/// The offset of the `kube-dns` ClusterIP from the start of the Service CIDR on EKS, as in `10.100.0.10`.
const KUBE_DNS_ADDRESS_OFFSET: u32 = 10;
const POD_NAME_SUFFIX_LEN: usize = 5;
const POD_TEMPLATE_HASH_LEN: usize = 10;

/// A read-only view of the cluster that lists its objects as `kubectl get` does.
pub(super) struct KubectlGet<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) cluster: &'a ClusterState,
    /// The registration time of each node.
    pub(super) node_join_times: &'a [(NodeId, SimTime)],
    /// Returns whether a DaemonSet should run a pod on a node.
    pub(super) should_run_daemon_pod: &'a dyn Fn(WorkloadId, NodeId) -> bool,
}

impl KubectlGet<'_> {
    /// Returns the nodes, DaemonSets, pods and Services at `now`.
    pub(super) fn listing(&self, now: SimTime) -> Listing {
        let mut services = vec![ServiceLine {
            namespace: "default".to_owned(),
            name: "kubernetes".to_owned(),
            address: self.model.cluster.network.kubernetes_service().to_string(),
            ports: "443/TCP".to_owned(),
        }];
        if self.model.deployments.iter().any(|config| config.name == "coredns") {
            services.push(ServiceLine {
                namespace: "kube-system".to_owned(),
                name: "kube-dns".to_owned(),
                address: self.kube_dns_address().to_string(),
                ports: "53/UDP,53/TCP".to_owned(),
            });
        }
        Listing {
            nodes: self.node_lines(now),
            daemon_sets: self.daemon_set_lines(),
            pods: self.pod_lines(now),
            services,
        }
    }

    fn kube_dns_address(&self) -> IpAddr {
        match self.model.cluster.network.kubernetes_service() {
            IpAddr::V4(first) => IpAddr::V4((u32::from(first) - 1 + KUBE_DNS_ADDRESS_OFFSET).into()),
            IpAddr::V6(first) => IpAddr::V6((u128::from(first) - 1 + u128::from(KUBE_DNS_ADDRESS_OFFSET)).into()),
        }
    }

    fn node_lines(&self, now: SimTime) -> Vec<NodeLine> {
        let nodes = (0..).map(NodeId).zip(&self.cluster.nodes);
        let lines = nodes.filter_map(|(id, node)| {
            let status = match node.ready()? {
                Ready::True => "Ready",
                Ready::False => "NotReady",
                Ready::Unknown => "Unknown",
            };
            let joined = self.node_join_times.iter().find(|(known, _)| *known == id);
            Some(NodeLine {
                name: self.node_name(id),
                status: status.to_owned(),
                group: self.model.cluster.class_name(node.group.index()).to_owned(),
                zone: self.model.cluster.zones[node.zone.index()].name.clone(),
                age_s: joined.map_or(0.0, |(_, at)| now.saturating_since(*at).as_secs_f64()),
            })
        });
        lines.collect()
    }

    /// Returns a node name such as `ip-192-168-1-2.eu-west-1.compute.internal`.
    fn node_name(&self, node: NodeId) -> String {
        let state = &self.cluster.nodes[node.index()];
        let subnet_index = subnet_index_in_zone(&self.model.cluster, state.group.index(), state.zone);
        let subnet = &self.model.cluster.network.subnets[subnet_index];
        let mut draw = self.key.draw(NODE_ADDRESS_STREAM, subnet_index as u64, 0);
        // Node `n` gets the address at offset `(first + step * n) % size` in its subnet. Because `step` and `size` are
        // coprime, the nodes get distinct addresses.
        let size = u64::from(subnet.size().max(1));
        let first = draw.below(size);
        let step = (1..).map(|n| size / 3 * 2 + n).find(|step| are_coprime(*step, size)).expect("some step is coprime");
        let address = subnet.address(((first + step * u64::from(node.0)) % size) as u32);
        let dashed = address.to_string().replace(['.', ':'], "-");
        let fargate = if self.cluster.is_micro_vm(node) { "fargate-" } else { "" };
        match self.model.cluster.region.as_str() {
            "us-east-1" => format!("{fargate}ip-{dashed}.ec2.internal"),
            region => format!("{fargate}ip-{dashed}.{region}.compute.internal"),
        }
    }

    fn daemon_set_lines(&self) -> Vec<DaemonSetLine> {
        let sets = self.model.cluster.daemon_sets.iter().enumerate();
        let existing = sets.filter(|(index, _)| self.cluster.daemon_sets[*index].exists);
        let line = |(index, config): (usize, &crate::plan::DaemonSet)| {
            let id = self.cluster.daemon_set_id(index);
            let nodes = (0..self.cluster.node_count()).map(NodeId);
            let pods = self.cluster.pods.iter().filter(|pod| pod.is_daemon() && pod.deployment == id);
            DaemonSetLine {
                name: config.name.clone(),
                desired: nodes.filter(|node| (self.should_run_daemon_pod)(id, *node)).count() as u32,
                ready: pods.filter(|pod| pod.is_ready()).count() as u32,
            }
        };
        existing.map(line).collect()
    }

    fn pod_lines(&self, now: SimTime) -> Vec<PodLine> {
        let existing = self.cluster.pods.iter().filter(|pod| pod.object() != PodObjectState::Gone);
        let mut lines: Vec<PodLine> = existing.map(|pod| self.pod_line(now, pod)).collect();
        lines.sort_by(|one, other| (&one.namespace, &one.name).cmp(&(&other.namespace, &other.name)));
        lines
    }

    fn pod_line(&self, now: SimTime, pod: &Pod) -> PodLine {
        let workload = pod.deployment;
        let owner = self.model.workload_name(workload.index());
        let namespace =
            self.model.deployments.get(workload.index()).map_or("kube-system", |config| config.namespace.as_str());
        let suffix = self.random_suffix(POD_NAME_SUFFIX_STREAM, pod.entity(), POD_NAME_SUFFIX_LEN);
        let name = match pod.is_daemon() {
            true => format!("{owner}-{suffix}"),
            false => format!("{owner}-{}-{suffix}", self.template_hash(workload, pod.revision)),
        };
        PodLine {
            namespace: namespace.to_owned(),
            name,
            ready: pod.is_ready(),
            status: pod_status(pod).to_owned(),
            node: pod.node.map_or_else(String::new, |node| self.node_name(node)),
            age_s: now.saturating_since(pod.created).as_secs_f64(),
        }
    }

    /// Returns the `pod-template-hash` of a Deployment's revision.
    fn template_hash(&self, workload: WorkloadId, revision: u32) -> String {
        let entity = (u64::from(workload.0) << 8) + u64::from(revision);
        self.random_suffix(POD_TEMPLATE_HASH_STREAM, entity, POD_TEMPLATE_HASH_LEN)
    }

    fn random_suffix(&self, stream: StreamId, entity: u64, count: usize) -> String {
        let mut draw = self.key.draw(stream, entity, 0);
        (0..count)
            .map(|_| char::from(NAME_SUFFIX_ALPHABET[draw.below(NAME_SUFFIX_ALPHABET.len() as u64) as usize]))
            .collect()
    }
}

fn are_coprime(mut one: u64, mut other: u64) -> bool {
    while other != 0 {
        (one, other) = (other, one % other);
    }
    one == 1
}

fn pod_status(pod: &Pod) -> &'static str {
    match (pod.object(), pod.containers()) {
        (PodObjectState::Terminating, _) => "Terminating",
        (PodObjectState::Pending, _) => "Pending",
        (PodObjectState::Finished, _) => "Completed",
        (_, Containers::Absent | Containers::Starting) => "ContainerCreating",
        (_, Containers::Restarting) => "CrashLoopBackOff",
        _ => "Running",
    }
}
