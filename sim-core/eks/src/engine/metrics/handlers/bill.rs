//! Starts the bill at time zero, and updates it for instances, volumes and NAT traffic.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::metrics::bill::Bill;
use crate::engine::network::node_network::NodeNetwork;
use crate::engine::network::vpc::Vpc;
use crate::engine::world::World;
use crate::ids::{ImageId, NodeId, PodId, VolumeId};
use crate::model::Model;
use crate::plan::{AwsService, Registry, ZoneId};
use crate::spec::Spec;
use sim_kernel::SimTime;

/// The handler that adds instances and volumes to the bill, and tracks which instances use a NAT gateway in another
/// zone.
pub(crate) struct Billing<'a> {
    model: &'a Model,
    vpc: &'a Vpc,
    cluster: &'a ClusterState,
    nodes: NodeNetwork<'a>,
    bill: &'a mut Bill,
}

impl World {
    #[inline]
    pub(crate) fn billing(&mut self) -> Billing<'_> {
        Billing {
            model: &self.model,
            vpc: &self.vpc,
            cluster: &self.cluster,
            nodes: NodeNetwork::new(&self.model, &self.vpc, &self.cluster, &self.faults),
            bill: &mut self.bill,
        }
    }

    /// Starts billing the resources that exist at time zero.
    pub(crate) fn start_billing(&mut self) {
        let now = SimTime::ZERO;
        self.bill.update_control_plane_price(&self.model, &self.api, now);
        self.billing().start_initial_volumes();
        self.bill.gateways.add(now, self.vpc.provisioned_nat_count());
        for node in (0..self.cluster.node_count()).map(NodeId) {
            match self.fargate.launcher().pod_of(node) {
                // Fargate billing starts with the image pull, and this pod has not begun its pull yet.
                Some(pod) if self.cluster.pods[pod.index()].is_pending() => {}
                Some(pod) => self.start_micro_vm_billing(now, self.cluster.pods[pod.index()].deployment, node),
                None => self.billing().start_instance(now, node),
            }
        }
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            let state = &self.cluster.pods[pod.index()];
            let is_billed = |node: &NodeId| state.object() != PodObjectState::Gone && !self.cluster.is_micro_vm(*node);
            if let Some(node) = state.node.filter(is_billed) {
                let (milli_cpu, memory_mib) = self.scheduler.cpu_and_memory_requests(state.deployment);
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
        if !uses_endpoint && let Some(nat) = self.vpc.access_of(self.node_network().origin_of(node).site).nat {
            let crosses_zones = self.vpc.zone_of_nat(nat) != self.cluster.zone_of(node);
            self.bill.add_image_pull(
                now,
                image.size_mib.unwrap_or(self.model.parameters.image.size_mib),
                crosses_zones,
            );
        }
    }
}

impl Billing<'_> {
    /// Starts billing an instance. It is billed until it is terminated, even while its zone has no power.
    pub(crate) fn start_instance(&mut self, now: SimTime, node: NodeId) {
        let state = &self.cluster.nodes[node.index()];
        let (group, offering, zone) = (state.group, state.offering, state.zone);
        let spec = &self.model.cluster.node_groups[group.index()];
        let subnet_index =
            spec.zones.iter().position(|group_zone| *group_zone == zone).and_then(|at| spec.subnets.get(at));
        let is_public = subnet_index.is_some_and(|subnet| self.model.cluster.network.subnets[*subnet].public);
        self.bill.start_instance_billing(now, node, offering, zone, is_public);
        self.update_instance_nat(now, node);
    }

    /// Starts billing the volumes that exist at the start of the run.
    fn start_initial_volumes(&mut self) {
        for id in self.cluster.volumes.ids() {
            if self.cluster.volumes.at(id).exists {
                self.start_volume(SimTime::ZERO, id);
            }
        }
    }

    /// Starts billing a volume.
    pub(crate) fn start_volume(&mut self, now: SimTime, id: VolumeId) {
        let volume = self.cluster.volumes.at(id);
        let template_gib = Spec::of(self.model).workload(volume.deployment.index()).volume_claim_template_gib();
        let gib = volume.shared_claim_gib().or(template_gib).unwrap_or(0);
        self.bill.claimed_gib.add(now, gib);
    }

    /// Updates the bill with whether an instance's NAT gateway is in another zone, which incurs cross-zone charges.
    pub(crate) fn update_instance_nat(&mut self, now: SimTime, node: NodeId) {
        let (zone, nat) = (self.cluster.zone_of(node), self.vpc.access_of(self.nodes.origin_of(node).site).nat);
        self.bill.set_instance_nat(now, node, nat.map(|nat| self.vpc.zone_of_nat(nat) != zone));
    }

    /// Updates the cross-zone data transfer billing of a zone's instances after their NAT route has changed.
    pub(crate) fn update_zone_nat(&mut self, now: SimTime, zone: ZoneId) {
        for node in (0..self.cluster.node_count()).map(NodeId) {
            if self.cluster.zone_of(node) == zone {
                self.update_instance_nat(now, node);
            }
        }
    }
}
