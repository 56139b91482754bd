//! Updates the bill for the control plane, instances, NAT traffic and the resource requests of pods.

use crate::engine::cluster::pod::PodObjectState;
use crate::engine::scheduler::framework::PodKey;
use crate::engine::settings::parameters_for_api_server;
use crate::engine::world::World;
use crate::ids::{ImageId, NodeId, PodId, WorkloadId};
use crate::plan::{AwsService, KubernetesVersion, Registry, Support};
use sim_kernel::SimTime;

impl World {
    /// Starts billing the resources that exist at time zero.
    pub(crate) fn start_billing(&mut self) {
        let now = SimTime::ZERO;
        self.update_control_plane_price(now);
        self.start_volume_billing();
        self.bill.gateways.add(now, self.vpc.provisioned_nat_count());
        for node in (0..self.cluster.node_count()).map(NodeId) {
            match self.fargate.launcher().pod_of(node) {
                // Fargate billing starts with the image pull, and this pod has not begun its pull yet.
                Some(pod) if self.cluster.pods[pod.index()].is_pending() => {}
                Some(pod) => self.start_micro_vm_billing(now, self.cluster.pods[pod.index()].deployment, node),
                None => self.start_instance_billing(now, node),
            }
        }
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            let state = &self.cluster.pods[pod.index()];
            let is_billed = |node: &NodeId| state.object() != PodObjectState::Gone && !self.is_micro_vm(*node);
            if let Some(node) = state.node.filter(is_billed) {
                let (milli_cpu, memory_mib) = self.cpu_and_memory_requests(state.deployment);
                self.bill.add_pod_requests(now, node, milli_cpu, memory_mib);
            }
        }
    }

    /// Saves the current bill as the baseline for monthly costs, unless a baseline is already saved. Call this before a
    /// fault, a change or a traffic surge begins.
    pub(crate) fn freeze_baseline_bill(&mut self, now: SimTime) {
        if self.baseline_usage.is_none() {
            self.baseline_usage = Some(Box::new(self.bill.baseline(now)));
        }
    }

    /// Updates the control plane's hourly price. The price depends on the tier, and on whether the Kubernetes version
    /// is in extended support.
    pub(crate) fn update_control_plane_price(&mut self, now: SimTime) {
        let kind = self.api.fleet.spec();
        let parameters = parameters_for_api_server(&self.model, kind);
        let version = KubernetesVersion { minor: kind.minor, ..self.model.cluster.version };
        let is_extended = Support::of(version, parameters.cost.date).is_extended();
        let control_plane = &parameters.control_plane;
        let surcharge = if is_extended { control_plane.extended_support_usd_per_hour } else { 0.0 };
        let support = if is_extended { "extended" } else { "standard" };
        let description = format!("{}.{} in {support} support, tier {}", version.major, version.minor, kind.tier);
        self.bill.price_control_plane(now, description, control_plane.usd_per_hour + surcharge);
    }

    /// Starts billing an instance. It is billed until it is terminated, even while its zone has no power.
    pub(crate) fn start_instance_billing(&mut self, now: SimTime, node: NodeId) {
        let state = &self.cluster.nodes[node.index()];
        let (group, offering, zone) = (state.group, state.offering, state.zone);
        let spec = &self.model.cluster.node_groups[group.index()];
        let subnet_index =
            spec.zones.iter().position(|group_zone| *group_zone == zone).and_then(|at| spec.subnets.get(at));
        let is_public = subnet_index.is_some_and(|subnet| self.model.cluster.network.subnets[*subnet].public);
        self.bill.start_instance_billing(now, node, offering, zone, is_public);
        self.update_instance_nat_billing(now, node);
    }

    /// Bills an image pull for NAT gateway traffic if the node uses a NAT gateway. A pull from ECR is free if the VPC
    /// has an S3 gateway endpoint.
    /// Source: <https://docs.aws.amazon.com/AmazonECR/latest/userguide/vpc-endpoints.html>
    ///
    /// Billing stops once pods are evicted for disk space. Nodes then delete and pull the same images in a loop, which
    /// would dominate the monthly cost.
    pub(crate) fn bill_image_pull(&mut self, now: SimTime, node: NodeId, image: ImageId) {
        if self.kubelets.root_volumes().is_watched() && self.kubelets.root_volumes().evicted > 0 {
            return;
        }
        let image = self.kubelets.images().image(image);
        let uses_endpoint = image.registry == Registry::Ecr && self.vpc.has_endpoint(AwsService::S3);
        if let Some(nat) = self.vpc.access_of(self.node_network().origin_of(node).site).nat.filter(|_| !uses_endpoint) {
            let crosses_zones = self.vpc.zone_of_nat(nat) != self.cluster.zone_of(node);
            self.bill.add_image_pull(
                now,
                image.size_mib.unwrap_or(self.model.parameters.image.size_mib),
                crosses_zones,
            );
        }
    }

    /// Updates the bill with whether an instance's NAT gateway is in another zone, which incurs cross-zone charges.
    pub(crate) fn update_instance_nat_billing(&mut self, now: SimTime, node: NodeId) {
        let (zone, nat) =
            (self.cluster.zone_of(node), self.vpc.access_of(self.node_network().origin_of(node).site).nat);
        self.bill.set_instance_nat(now, node, nat.map(|nat| self.vpc.zone_of_nat(nat) != zone));
    }

    /// Reserves a pod's requested resources on a node, for the scheduler and the bill.
    pub(crate) fn reserve_pod_resources(&mut self, now: SimTime, pod: PodId, node: NodeId) {
        let pod = PodKey::of(&self.cluster.pods[pod.index()]);
        self.scheduler.cache_mut().bind(pod, node);
        if !self.is_micro_vm(node) {
            let (milli_cpu, memory_mib) = self.cpu_and_memory_requests(pod.workload);
            self.bill.add_pod_requests(now, node, milli_cpu, memory_mib);
        }
    }

    /// Releases a pod's requested resources on a node.
    pub(crate) fn release_pod_resources(&mut self, now: SimTime, pod: PodId, node: NodeId) {
        let pod = PodKey::of(&self.cluster.pods[pod.index()]);
        self.scheduler.cache_mut().remove_terminating_pod(pod, node);
        if !self.is_micro_vm(node) {
            let (milli_cpu, memory_mib) = self.cpu_and_memory_requests(pod.workload);
            self.bill.remove_pod_requests(now, node, milli_cpu, memory_mib);
        }
    }

    fn cpu_and_memory_requests(&self, workload: WorkloadId) -> (u64, u64) {
        let [milli_cpu, memory_mib, ..] = self.scheduler.cache().requests_of(workload);
        (milli_cpu.unsigned_abs(), memory_mib.unsigned_abs())
    }
}
