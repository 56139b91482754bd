//! Diagnoses blocked network paths from clients to the API endpoint.

use crate::diagnosis::analysis::{events, faults};
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::Model;
use sim_eks::api_op::ClientClass;
use sim_eks::quantity::show_duration;
use sim_eks::record::{ApiFailures, BlockReason, Blockage, DetailedRecord};
use sim_kernel::SimTime;

/// Returns the cause of requests that failed on a blocked network path. The `Part` has amount 1, and the caller scales
/// it.
pub(super) fn blocked_requests_cause(model: &Model, failures: &ApiFailures, blockage: &Blockage) -> Part {
    let external_client =
        failures.client.as_ref().filter(|_| matches!(failures.class, ClientClass::Admin | ClientClass::Ci));
    let subject = external_client.map_or(Subject::Cluster, |name| Subject::Client(name.clone()));
    let sender = external_client.map_or("nodes", String::as_str);
    let part = |cause, text| Part::new(Stage::Connection, cause, subject.clone(), 1.0, text);
    match blockage {
        Blockage::Setting(closure) => {
            let cause = match closure {
                BlockReason::NoRuleInbound { .. }
                | BlockReason::NoRuleOutbound { .. }
                | BlockReason::NoRoute { .. } => Cause::SecurityGroup,
                BlockReason::Dead { .. } => Cause::Fault,
                _ => Cause::EndpointAccess,
            };
            part(cause, format!("{closure}, so {sender} cannot reach the API server"))
        }
        Blockage::NatGateway(zone) => {
            let (cause, text) = nat_gateway_cause(model, sender, zone);
            part(cause, text)
        }
        _ => {
            let ttl = show_duration(model.parameters.dns.ttl);
            let text = format!(
                "{sender} cannot reach the API server at its old address, which stays cached for at least the DNS TTL of {ttl}"
            );
            part(Cause::ClientDnsCache, text)
        }
    }
}

fn nat_gateway_cause(model: &Model, sender: &str, zone: &str) -> (Cause, String) {
    let assumed = events::assumed_nat_caveat(model);
    match model.cluster.network.nat_gateways.len() {
        1 => (
            Cause::SingleNatGateway,
            format!(
                "{assumed}{sender} cannot reach the API server because the only NAT gateway, in {zone}, is unreachable"
            ),
        ),
        _ => (
            Cause::EndpointAccess,
            format!(
                "{assumed}{sender} cannot reach the public API endpoint because the NAT gateway in {zone} is unreachable"
            ),
        ),
    }
}

/// Returns the reason why the network path `record.closed_ways[index]` was blocked. The `Part` has amount 1, and the
/// caller scales it.
pub(in crate::diagnosis::analysis) fn blocked_path_cause(model: &Model, record: &DetailedRecord, index: usize) -> Part {
    let path = &record.closed_ways[index];
    let sender = if path.nodes.is_some() { "nodes" } else { &path.from };
    let is_on_path = |failures: &&ApiFailures| match path.nodes {
        Some(_) => failures.class == ClientClass::Kubelet,
        None => failures.client.as_ref() == Some(&path.from),
    };
    let path_failures = record.details.requests.api_failures.iter().filter(is_on_path);
    let most_frequent = path_failures
        .filter_map(|entry| Some((entry, entry.blocked_by.as_ref()?)))
        .max_by_key(|(entry, _)| entry.count);
    let (cause, text) = match (most_frequent, record.details.closed_by_nat_gateway.get(&index)) {
        (_, Some(zone)) => nat_gateway_cause(model, sender, zone),
        (Some((failures, blockage)), None) => return blocked_requests_cause(model, failures, blockage),
        (None, None) => (Cause::Fault, format!("{}, so {sender} cannot reach the API server", path.why)),
    };
    let subject = if path.nodes.is_some() { Subject::Cluster } else { Subject::Client(path.from.clone()) };
    Part::new(Stage::Connection, cause, subject, 1.0, text)
}

/// Blames a power loss for the commands that the client `name` never started because its host was down. `sent` is the
/// number of requests that the client did send and that failed. Those failures have other causes and are subtracted.
pub(super) fn client_host_down_cause(model: &Model, record: &DetailedRecord, name: &str, sent: f64) -> Option<Part> {
    let missed = record.places.iter().find(|client| client.name == name)?.failed as f64 - sent;

    let fault = faults::active_faults_cause(
        model,
        record,
        (SimTime::ZERO, model.end()),
        Stage::Connection,
        faults::is_power_loss,
    )?;
    let text = format!("the host that runs {name} is down because {}", fault.text);
    let is_recorded = !record.details.requests.is_empty();
    (missed > 0.0 && is_recorded)
        .then(|| Part { subject: Subject::Client(name.to_owned()), text, ..fault }.scaled(missed))
}
