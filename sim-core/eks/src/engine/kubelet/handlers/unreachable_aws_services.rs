//! The effect of unreachable AWS services (EC2, ECR and S3) on the start of the VPC CNI pod. For the image pulls of
//! other pods, see `image_pull.rs`.
//!
//! ```text
//! pod sync -> (EC2, ECR or S3 unreachable: ContainerCreating, retried with backoff) -> starts
//! ```

use crate::cause::Cause;
use crate::engine::event::steps::PodStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Message;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::plan::AwsService;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Returns the first AWS service that the VPC CNI pod needs and cannot reach from its node.
    pub(super) fn unreachable_aws_service_for_cni(&self, pod: PodId, node: NodeId) -> Option<AwsService> {
        let state = &self.cluster.pods[pod.index()];
        let site = self.node_network().origin_of(node).site;
        let image = (self.kubelets.images.own(state.deployment), state.revision);
        let has_image = self.cluster.nodes[node.index()].has_image(image);
        let unreachable_ec2 = self.network_view().first_unreachable_service(site, &[AwsService::Ec2]);
        unreachable_ec2.or_else(|| if has_image { None } else { self.unreachable_ecr_service(site) })
    }

    /// Schedules another sync of a pod that cannot reach `service`, with exponential backoff.
    pub(super) fn schedule_pod_start_retry(
        &mut self,
        now: SimTime,
        pod: PodId,
        node: NodeId,
        service: AwsService,
        calendar: &mut Calendar,
    ) {
        self.record_unreachable_aws_service(now, node, service);
        let generation = self.cluster.pods[pod.index()].generation();
        let backoff = self.image_puller().count_failure_and_draw_backoff(pod);
        calendar.schedule(now + backoff, Event::Pod(pod, generation, PodStep::Seen));
    }

    /// Records that a pod on `node` is waiting for an unreachable AWS service.
    pub(super) fn record_unreachable_aws_service(&mut self, now: SimTime, node: NodeId, service: AwsService) -> Cause {
        let site = self.node_network().origin_of(node).site;
        let explanation = self.network_view().service_unreachable_reason(site, service);
        let (site_name, name) = (self.vpc.site(site).name.clone(), service.name());
        let failed_nat_zone = self.network_view().failed_nat_zone_for_service(site, service);
        let dedup_key = u64::from(site.0) << 8 | service as u64;
        self.metrics.timeline.record(
            now,
            Weight::Step,
            self.network.vpc_change_cause,
            EventKind::PodNoService,
            dedup_key,
            || {
                let reason = format!("AWS {name} is unreachable: {explanation}");
                let text = format!("pod is stuck in ContainerCreating on {site_name}: {reason}");
                Message::from(text).with_reason(reason).with_failed_nat_zone(failed_nat_zone)
            },
        )
    }
}
