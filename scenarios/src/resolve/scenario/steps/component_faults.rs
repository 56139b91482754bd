//! Reads faults of the services that a cluster depends on, and of individual nodes and pods.

use super::StepContext;
use super::targets::{
    read_instance_filter, read_target_fraction, resolve_target_deployment, resolve_target_webhook, resolve_target_zone,
};
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use sim_eks::plan::{AwsService, ChaosFault, Client, NodeChoice, PodChoice, ZoneId};

/// Reads a fault of an AWS service, of nodes or of pods.
pub(super) fn read(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<ChaosFault> {
    let time = |key: &str| fields.duration(key).copied();
    Some(match fields.kind {
        "dns.upstream_loss" => ChaosFault::UpstreamDnsLoss,
        "aws_api.outage" => ChaosFault::AwsOutage(read_aws_service(fields)?),
        "registry.outage" => ChaosFault::RegistryOutage,
        "launch.slow" => ChaosFault::SlowLaunch(time("by")?),
        "node.never_joins" => ChaosFault::NeverJoins(read_node_targets(fields, context, errors)?),
        "node.never_initialises" => ChaosFault::NeverInitialises(read_node_targets(fields, context, errors)?),
        "node.terminate" => ChaosFault::Termination(read_node_targets(fields, context, errors)?),
        "node.stop" | "node.shutdown" => ChaosFault::Stop(read_node_targets(fields, context, errors)?),
        "node.reboot" => ChaosFault::Reboot(read_node_targets(fields, context, errors)?),
        "kubelet.stop" => ChaosFault::KubeletStop(read_node_targets(fields, context, errors)?),
        "node.credentials_loss" => {
            ChaosFault::NodeCredentials(read_node_targets(fields, context, errors)?, time("within")?)
        }
        "role.revoke" => ChaosFault::RevokedRole(resolve_iam_client(fields, context.clients, errors)?),
        "volume.slow" => ChaosFault::SlowVolumes(read_optional_zone(fields, context, errors)?, time("by")?),
        "volume.stuck" => ChaosFault::StuckVolumes(read_optional_zone(fields, context, errors)?),
        "pod.kill" => ChaosFault::PodKill(read_pod_targets(fields, context, errors)?),
        "container.kill" => ChaosFault::ContainerKill(read_pod_targets(fields, context, errors)?),
        "pod.crash_loop" => ChaosFault::CrashLoop(read_pod_targets(fields, context, errors)?),
        "webhook.slow" => {
            ChaosFault::SlowWebhook(resolve_target_webhook(fields, context.webhooks, errors)?, time("by")?)
        }
        _ => super::chaos::read(fields, context, errors)?,
    })
}

pub(super) fn read_aws_service(fields: &Fields) -> Option<AwsService> {
    let name = fields.text("service")?;
    AwsService::ALL.into_iter().find(|service| service.name() == name)
}

pub(super) fn read_node_targets(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<NodeChoice> {
    let (selection, amount) =
        (read_instance_filter(fields, context.cluster, errors), read_fraction_and_count(fields, errors));
    let ((zone, node_group), (share, count)) = (selection?, amount?);
    Some(NodeChoice { zone, node_group, share, count })
}

pub(super) fn read_pod_targets(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<PodChoice> {
    let (deployment, zone) =
        (resolve_target_deployment(fields, context.deployments, errors), read_optional_zone(fields, context, errors));
    let (share, count) = read_fraction_and_count(fields, errors)?;
    Some(PodChoice { deployment: deployment?, zone: zone?, share, count })
}

/// Reads how many nodes or pods a fault affects. Returns the fraction from the `share` key, and the optional `count`,
/// which takes precedence.
fn read_fraction_and_count(fields: &Fields, errors: &mut Errors) -> Option<(f64, Option<u32>)> {
    if fields.has("share") && fields.has("count") {
        errors.add(fields.line_of("count"), fields.key_path("count"), "cannot be set together with share");
    }
    Some((read_target_fraction(fields, errors)?, fields.count("count").map(|count| *count as u32)))
}

/// Reads the optional `zone` key. Returns `Some(None)` if the key is absent, and `None` if the zone is invalid.
fn read_optional_zone(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<Option<ZoneId>> {
    match fields.text("zone") {
        Some(_) => resolve_target_zone(fields, context.cluster, context.cluster.zones.len(), errors).map(Some),
        None => (!fields.is_invalid("zone")).then_some(None),
    }
}

fn resolve_iam_client(fields: &Fields, clients: &[Client], errors: &mut Errors) -> Option<usize> {
    let name = fields.text("client")?;
    let problem = match clients.iter().position(|client| client.name == *name) {
        Some(found) if !clients[found].oidc => return Some(found),
        Some(_) => format!("{} authenticates with OIDC and has no IAM role", quoted(name)),
        None => unknown_name_message(name, clients.iter().map(|client| client.name.as_str())),
    };
    errors.add(fields.line_of("client"), fields.key_path("client"), problem);
    None
}
