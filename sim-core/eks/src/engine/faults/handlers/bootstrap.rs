//! The bootstrap of an instance that cannot reach the EC2 API because of a network ACL.
//!
//! Before it starts the kubelet, nodeadm asks EC2 for the instance's private DNS name. It gives up after a timeout
//! (`getPrivateDNSName` in awslabs/amazon-eks-ami), and systemd does not run `nodeadm-config.service` again. The other
//! AMI families are assumed to behave alike. A Fargate micro-VM has no such step, and its kubelet keeps trying.

use crate::engine::event::steps::InstanceStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::objects::SubnetDisruption;
use crate::plan::AwsService;
use crate::quantity::show_duration;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

impl World {
    /// Schedules another attempt of a bootstrap that cannot reach the EC2 API, or fails the bootstrap after its
    /// timeout. Returns true in both cases, which means that the kubelet must not start now.
    pub(crate) fn wait_for_ec2_in_bootstrap(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) -> bool {
        if self.cluster.is_micro_vm(node) {
            return false;
        }
        let site = self.node_network().origin_of(node).site;
        let generation = self.cluster.nodes[node.index()].generation();
        let acl = self.vpc.acl_denying_service(site, AwsService::Ec2);
        let Some((timeout, cause)) = acl.map(|acl| (acl.disruption.bootstrap_timeout, acl.cause)) else { return false };
        let deadline = *self.faults.bootstrap_deadlines.entry((node, generation)).or_insert(now + timeout);
        let (kind, outcome) = if now < deadline {
            let retry_at = deadline.min(now + SubnetDisruption::BOOTSTRAP_RETRY_INTERVAL);
            calendar.schedule(retry_at, Event::Instance(node, generation, InstanceStep::KubeletStarts));
            (EventKind::NodeBootstrapWaits, "cannot join the cluster".to_owned())
        } else {
            (
                EventKind::NodeNeverJoins,
                format!("gives up after {} and never joins the cluster", show_duration(timeout)),
            )
        };
        let zone = self.cluster.zone_of(node);
        let name = self.model.zone_name(zone);
        let text = || format!("an instance in {name} {outcome}: network ACLs keep its bootstrap from the EC2 API");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, kind, zone, text);
        self.cluster.nodes[node.index()].story = event.or(cause);
        true
    }
}
