//! Names the subnet and the VPC CNI settings that decide how many IP addresses are left.

use crate::diagnosis::{Cause, Part, Stage, Subject};
use crate::results::numbers::show;
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, EventKind};
use sim_study::Unit;

/// Returns the cause of `subnet.free.min` or `pods.without_address`. Returns `None` if pods waited for an address
/// although no subnet ran out.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str, value: f64) -> Option<Part> {
    let part = match record.timeline.iter().find(|event| event.is(EventKind::SubnetShort)) {
        Some(event) => {
            exhausted_subnet_cause(model).with_detail(format!("in one run, {}", event.text)).with_events([event.id])
        }
        None if metric == "subnet.free.min" => {
            let text = format!("nodes and pods take their IP addresses from the VPC{}", describe_settings(model));
            Part::new(Stage::Other, Cause::IpAddresses, Subject::Cluster, 1.0, text).into_ordinary()
        }
        None => return None,
    };
    // A cause with an amount of 0 would disappear from the report, although 0 free addresses is the worst value.
    Some(part.scaled(value.max(1.0)))
}

/// Returns a `Part` with amount 1 that blames a subnet without free addresses.
pub(super) fn exhausted_subnet_cause(model: &Model) -> Part {
    let text =
        format!("a subnet has run out of IP addresses, so pods stay in ContainerCreating{}", describe_settings(model));
    Part::new(Stage::Other, Cause::IpAddresses, Subject::Cluster, 1.0, text)
}

/// Describes the smallest node subnet, and the VPC CNI settings that keep spare addresses on each node. The text starts
/// with a colon, and is empty if the cluster has no node group.
fn describe_settings(model: &Model) -> String {
    let used = model.cluster.node_groups.iter().flat_map(|group| &group.subnets);
    let subnets = used.filter_map(|index| model.cluster.network.subnets.get(*index));
    let smallest = subnets.map(|subnet| (subnet.free.unwrap_or(subnet.size()), subnet.cidr)).min();
    let Some((addresses, cidr)) = smallest else { return String::new() };
    let cni = &model.parameters.vpc_cni;
    let spare = match () {
        () if model.has_auto_mode() => None,
        () if cni.warm_ip_target > 0 || cni.minimum_ip_target > 0 => {
            Some(format!("WARM_IP_TARGET={}, MINIMUM_IP_TARGET={}", cni.warm_ip_target, cni.minimum_ip_target))
        }
        () if cni.prefix_delegation => Some(format!("WARM_PREFIX_TARGET={}", cni.warm_prefix_target)),
        () => Some(format!("WARM_ENI_TARGET={}", cni.warm_eni_target)),
    };
    let spare = spare.map_or_else(String::new, |it| format!(", and the VPC CNI keeps spare ones on each node ({it})"));
    format!(": the smallest node subnet, {cidr}, offers {}{spare}", show(Unit::Count, addresses.into()))
}
