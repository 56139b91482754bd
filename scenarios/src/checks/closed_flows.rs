//! Reports the flows that the cluster needs and does not have, each with the rule or route that would open it.

use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::preflight::{ClosedFlow, Necessity, Purpose};
use sim_eks::record::BlockReason;
use sim_kernel::{SortedMap, SortedSet};

use crate::resolve::scenario::SourcePositions;

/// Returns a diagnostic for each rule that a user lacks, and one for its routes.
pub(crate) fn diagnostics(flows: &[ClosedFlow], positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
    let mut by_object: SortedMap<[String; 2], Vec<&ClosedFlow>> = SortedMap::new();
    for flow in flows {
        let user = flow.user.trim_start_matches("the ").replace(' ', "-");
        let object_and_fix = match &flow.reason {
            BlockReason::NoRuleInbound { port, .. } | BlockReason::NoRuleOutbound { port, .. } => {
                [format!("{user}/port-{port}"), flow.reason.remedy()]
            }
            BlockReason::NoRoute { .. } => [user, String::new()],
            _ => [format!("{user}/API"), String::new()],
        };
        by_object.entry(object_and_fix).or_default().push(flow);
    }
    let mut all = Vec::new();
    for ([object, _], mut flows) in by_object {
        flows.sort_by_key(|it| it.necessity);
        all.push(describe(&flows, positions).about(object));
    }
    all
}

fn list<T: AsRef<str> + Ord>(names: impl Iterator<Item = T>) -> String {
    short_list(names.collect::<SortedSet<T>>().iter().map(T::as_ref), 5, ListStyle::AndAllowingOneExtra)
}

/// Describes flows that have the same fix. The first is the most certain one.
fn describe(flows: &[&ClosedFlow], positions: &SourcePositions<'_>) -> Diagnostic {
    let ClosedFlow { user, necessity, reason, .. } = flows[0];
    let (kind, place, fix) = match reason {
        BlockReason::NoRuleInbound { groups, .. } | BlockReason::NoRuleOutbound { groups, .. } => {
            (DiagnosticKind::ClosedPort, positions.network_position("security_groups", groups), reason.remedy())
        }
        BlockReason::NoRoute { subnet, .. } => {
            (DiagnosticKind::NoRoute, positions.network_position("subnets", subnet), missing_routes(flows))
        }
        BlockReason::NotListed { .. } => {
            (DiagnosticKind::NoRoute, positions.network_position("public_access_cidrs", ""), missing_addresses(flows))
        }
        _ => (DiagnosticKind::NoRoute, positions.network_position("dns_support", ""), reason.remedy()),
    };
    let (kind, condition) = match necessity {
        Necessity::Certain => (kind, String::new()),
        Necessity::Assumed(assumption) => (DiagnosticKind::DoubtfulFlow, format!(", assuming that {assumption}")),
        Necessity::Optional => (DiagnosticKind::ClosedPath, String::new()),
    };
    let targets = flows.iter().map(|it| match &it.purpose {
        Purpose::Api => "the API endpoint".to_owned(),
        Purpose::KubernetesService => "the kubernetes Service".to_owned(),
        Purpose::Aws(service) => (*service).to_owned(),
        Purpose::Dns => "CoreDNS".to_owned(),
        Purpose::Webhook(name) => format!("the webhook {name}"),
        Purpose::Call(name) => format!("{name} on other nodes"),
    });
    Diagnostic::new(kind, place, user, format!("it cannot reach {}{condition}. To open the path, {fix}", list(targets)))
}

fn missing_routes(flows: &[&ClosedFlow]) -> String {
    let (mut subnets, mut services, mut private_ways) = (Vec::new(), Vec::new(), Vec::new());
    for flow in flows {
        if let BlockReason::NoRoute { subnet, .. } = &flow.reason {
            subnets.push(subnet);
        }
        if let Purpose::Aws(service) = flow.purpose {
            services.push(service);
        }
    }
    if !services.is_empty() {
        private_ways.push(format!("give those subnets a VPC endpoint for {}", list(services.into_iter())));
    }
    if flows.iter().any(|it| it.purpose == Purpose::Api) {
        private_ways.push("enable private endpoint access".to_owned());
    }
    format!("route {} to a NAT gateway, or {}", list(subnets.into_iter()), private_ways.join(" and "))
}

fn missing_addresses(flows: &[&ClosedFlow]) -> String {
    let has_own_address =
        flows.iter().any(|it| matches!(&it.reason, BlockReason::NotListed { address } if address.is_empty()));
    let other = if has_own_address {
        "because publicAccessCidrs cannot hold the changing addresses of public nodes"
    } else {
        "or add the nodes' egress addresses, such as those of the NAT gateways, to publicAccessCidrs"
    };
    format!("enable private endpoint access, {other}")
}
