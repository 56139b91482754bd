//! Faults of AWS APIs: intermittent errors, and stuck or delayed EBS operations. Components retry the affected calls as
//! they retry any other failed call.

use crate::cause::Cause;
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::plan::{AwsService, ZoneId};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const AWS_ERROR_STREAM: StreamId = StreamId::new("disturbance/aws-error");

/// The purpose of an AWS API call.
#[derive(Clone, Copy, Debug)]
pub(crate) enum AwsCall {
    LaunchInstance,
    AutoScaling,
    AssignIpAddresses,
    VolumeOperation,
    PullImage,
}

impl AwsCall {
    fn required_services(self) -> &'static [AwsService] {
        match self {
            Self::LaunchInstance | Self::AssignIpAddresses | Self::VolumeOperation => &[AwsService::Ec2],
            Self::AutoScaling => &[AwsService::Autoscaling],
            Self::PullImage => &[AwsService::EcrApi, AwsService::EcrDkr, AwsService::S3],
        }
    }

    /// Returns the timeline event kind for a failure of this call, and a description of the call.
    fn describe_failure(self) -> (EventKind, &'static str) {
        match self {
            Self::LaunchInstance => (EventKind::AwsNoInstance, "launch an instance"),
            Self::AutoScaling => (EventKind::AwsNoInstance, "read or resize Auto Scaling groups"),
            Self::AssignIpAddresses => (EventKind::AwsNoAttachment, "assign pod IP addresses"),
            Self::VolumeOperation => (EventKind::AwsNoAttachment, "create, attach or detach a volume"),
            Self::PullImage => (EventKind::AwsNoImage, "pull an image"),
        }
    }
}

impl World {
    /// Decides at random whether an AWS API call fails. If the call fails, records and returns a timeline event.
    /// `caller_id` seeds the random draw, so simultaneous calls from different callers fail independently.
    pub(crate) fn draw_aws_error(&mut self, now: SimTime, call: AwsCall, caller_id: u64) -> Option<Cause> {
        let mut draw = None;
        let fails = |fault: &&ActiveFault| match (&fault.target, &fault.effect) {
            // An error rate of 1 is a complete outage, and is not handled here. Callers check for an outage with
            // `aws_service_outage` before they make a call.
            (Target::AwsApi(service), &Effect::ErrorRate(error_rate @ ..1.0))
                if call.required_services().contains(service) =>
            {
                draw.get_or_insert_with(|| self.key.draw(AWS_ERROR_STREAM, caller_id, now.as_nanos()))
                    .chance(error_rate)
            }
            _ => false,
        };
        let cause = self.faults.active().find(fails)?.cause;
        let (kind, purpose) = call.describe_failure();
        let text = || format!("AWS API call to {purpose} fails and will be retried");
        Some(self.metrics.timeline.record(now, Weight::Step, cause, kind, call as u64, text))
    }

    /// Returns the timeline event of the fault that blocks EBS operations in a zone, if any. An outage of the EC2 API
    /// also counts, because the CSI driver calls that API.
    pub(crate) fn ebs_outage_cause(&self, zone: Option<ZoneId>) -> Option<Cause> {
        let ebs_outage = |zone| self.faults.find(Target::Ebs(zone), Effect::Stop);
        ebs_outage(None)
            .or(ebs_outage(zone))
            .or(self.network_view().aws_service_outage(AwsService::Ec2))
            .map(|fault| fault.cause)
    }
}
