//! Reads the faults and changes of the VPC and of the network between zones.

use super::StepContext;
use super::targets::{parse_percent_as_fraction, resolve_target_zone};
use crate::resolve::scenario::network;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::parameters::Value as _;
use sim_eks::plan::{AwsService, Change, Cluster, NatGateway};
use sim_kernel::{Distribution, SimDuration};

/// The highest packet loss that `zone.impair` accepts, as a fraction. With more loss, TCP retransmissions would make
/// client connections time out. The simulator does not model that effect.
const MAX_PACKET_LOSS: f64 = 0.2;

/// The highest mean latency that `zone.impair` accepts, in seconds. With more latency, the round trip of a keepalive
/// ping would approach the client's ping timeout.
const LATENCY_MAX_S: f64 = 2.0;

pub(super) fn read_cluster_zonal_shift(
    fields: &Fields,
    cluster: &Cluster,
    duration: Option<SimDuration>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<Change> {
    if !cluster.zonal_shift {
        let place = errors.format_position(fields.line);
        let text = "zonal shift is not enabled on the cluster; the run assumes that it is enabled from this point on"
            .to_owned();
        notes.push(Diagnostic::new(DiagnosticKind::RefusedOperation, place, fields.path.clone(), text));
    }
    Some(Change::ShiftCluster {
        zone: resolve_target_zone(fields, cluster, cluster.zones.len(), errors)?,
        lasts: duration,
    })
}

/// Reads a change of one of these kinds: `endpoint.access`, `security_group.allow`, `security_group.revoke` or
/// `cluster.delete`.
pub(super) fn read_network_change(
    fields: &Fields,
    context: &StepContext<'_>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<Change> {
    let vpc = &context.cluster.network;
    match fields.kind {
        "endpoint.access" => {
            Some(Change::EndpointAccess { access: network::read_endpoint_access(fields, vpc, notes, errors)? })
        }
        "cluster.delete" => {
            let name = fields.text("client")?;
            let found = context.clients.iter().position(|client| client.name == *name);
            if found.is_none() {
                let problem = unknown_name_message(name, context.clients.iter().map(|client| client.name.as_str()));
                errors.add(fields.line_of("client"), fields.key_path("client"), problem);
            }
            found.map(|client| Change::DeleteCluster { client })
        }
        kind => {
            let (group, rule) = network::read_security_rule_change(fields, vpc, context.clients, errors)?;
            Some(Change::SecurityRule { group, rule, allow: kind == "security_group.allow" })
        }
    }
}

pub(super) fn read_nat_gateway_loss(
    fields: &Fields,
    context: &StepContext<'_>,
    duration: Option<SimDuration>,
    errors: &mut Errors,
) -> Option<Change> {
    let cluster = context.cluster;
    let zone = match fields.text("zone") {
        Some(_) => Some(resolve_target_zone(fields, cluster, cluster.zones.len(), errors)?),
        None if fields.is_invalid("zone") => return None,
        None => None,
    };
    let gateways = &cluster.network.nat_gateways;
    let is_target = |nat: &NatGateway| {
        super::every_zone::has_every_zone_keyword(fields) || zone.is_none_or(|zone| zone == nat.zone)
    };
    if !context.role.accepts_fault_target(&cluster.network, |network| network.nat_gateways.iter().any(is_target)) {
        let names: Vec<&str> = gateways.iter().map(|nat| cluster.zones[nat.zone.index()].name.as_str()).collect();
        let problem = match zone {
            Some(zone) if !names.is_empty() => {
                let zone_name = &cluster.zones[zone.index()].name;
                format!("{zone_name} has no NAT gateway; the VPC has one in {}", names.join(", "))
            }
            _ => "the VPC has no NAT gateway".to_owned(),
        };
        errors.add(fields.line_of("zone"), fields.key_path("zone"), problem);
        return None;
    }
    Some(Change::NatLoss { zone, lasts: duration })
}

pub(super) fn read_eni_loss(
    fields: &Fields,
    cluster: &Cluster,
    duration: Option<SimDuration>,
    errors: &mut Errors,
) -> Option<Change> {
    let zone = resolve_target_zone(fields, cluster, cluster.zones.len(), errors)?;
    let zones = cluster.network.control_plane_zones();
    if !zones.contains(&zone) {
        let names: Vec<&str> = zones.iter().map(|zone| cluster.zones[zone.index()].name.as_str()).collect();
        let zone_name = &cluster.zones[zone.index()].name;
        let problem =
            format!("EKS has no network interface in {zone_name}; the cluster's subnets are in {}", names.join(", "));
        errors.add(fields.line_of("zone"), fields.key_path("zone"), problem);
        return None;
    }
    Some(Change::InterfaceLoss { zone, lasts: duration })
}

pub(super) fn read_vpc_endpoint_loss(
    fields: &Fields,
    context: &StepContext<'_>,
    duration: Option<SimDuration>,
    errors: &mut Errors,
) -> Option<Change> {
    let name = fields.text("service")?;
    let known = &context.cluster.network.vpc_endpoints;
    let found = AwsService::ALL.into_iter().find(|service| service.name() == name);
    let vpc = &context.cluster.network;
    let is_known = |service| context.role.accepts_fault_target(vpc, |network| network.vpc_endpoints.contains(&service));
    let problem = match found {
        Some(service) if is_known(service) => return Some(Change::ServiceEndpointLoss { service, lasts: duration }),
        None => unknown_name_message(name, AwsService::ALL.map(AwsService::name).into_iter()),
        Some(_) if known.is_empty() => format!("the VPC has no endpoint for {} or any other service", quoted(name)),
        Some(_) => {
            let names: Vec<&str> = known.iter().map(|service| service.name()).collect();
            format!("the VPC has no endpoint for {}; it has endpoints for {}", quoted(name), names.join(", "))
        }
    };
    errors.add(fields.line_of("service"), fields.key_path("service"), problem);
    None
}

/// Reads the distribution of the latency that an impaired zone adds, in seconds.
pub(super) fn read_zone_latency(fields: &Fields, errors: &mut Errors) -> Option<Distribution> {
    let text = fields.text("latency")?;
    let problem = match Distribution::parse(text.trim()) {
        Ok(distribution) if (0.0..=LATENCY_MAX_S).contains(&distribution.mean()) => return Some(distribution),
        Ok(_) => format!("expected a mean of 0s to {LATENCY_MAX_S}s, found {}", quoted(text)),
        Err(error) => error.to_string(),
    };
    errors.add(fields.line_of("latency"), fields.key_path("latency"), problem);
    None
}

/// Reads an impaired zone's packet loss, as a fraction.
pub(super) fn read_packet_loss(fields: &Fields, errors: &mut Errors) -> Option<f64> {
    let text = fields.text("loss")?;
    let loss = parse_percent_as_fraction(text).filter(|loss| (0.0..=MAX_PACKET_LOSS).contains(loss));
    if loss.is_none() {
        let max_percent = MAX_PACKET_LOSS * 100.0;
        let problem = format!(
            "expected a percentage from 0% to {max_percent}%, found {}; use zone.cut_off to drop all traffic",
            quoted(text)
        );
        errors.add(fields.line_of("loss"), fields.key_path("loss"), problem);
    }
    loss
}
