//! The change that moves the nearest limit out of the way of the next one.

use super::Headroom;
use super::output::tier_name;
use super::tiers::TierReach;
use crate::studies::shared::limits::limit::{Kind, Limit};
use crate::studies::shared::settings::{node_group_setting, quote_path_segment};
use sim_eks::spec::Spec;

/// The share by which a new limit exceeds the estimated need, because pods never pack perfectly. The value is an
/// assumption.
const MARGIN: f64 = 1.15;

pub(super) struct Fix {
    /// An imperative without a final period.
    pub text: String,
    /// The `--set` arguments that apply it; empty if none do.
    pub sets: Vec<String>,
    /// The growth at which the next limit breaks; `None` if that is beyond the horizon or unknown.
    pub next_limit: Option<f64>,
}

/// Returns the fix for `nearest`, which is one of `limits`.
pub(super) fn for_limit(study: &Headroom<'_>, nearest: &Limit, limits: &[Limit], tiers: &[TierReach]) -> Option<Fix> {
    let (kind, growth) = (nearest.today.kind, nearest.breaks_at?);
    // One change moves all subnets, or everything that depends on the tier.
    let is_moved = |other: &Limit| match kind {
        _ if kind.depends_on_tier() => other.today.kind.depends_on_tier(),
        Kind::Subnet | Kind::CoreDns | Kind::VpcResolver => other.today.kind == kind,
        _ => other.today.name == nearest.today.name,
    };
    let next_limit = limits.iter().filter(|it| it.is_known() && !is_moved(it)).find_map(|it| it.breaks_at);
    if kind.depends_on_tier() {
        return Some(change_tier(study, growth, next_limit, tiers));
    }
    // Room for twice the growth is enough, unless more is asked for.
    let target = study.required_growth.max(2.0 * growth).min(study.horizon());
    let needed = nearest.index.map_or(0.0, |index| study.usage_at(target)[index].needed);
    let (amount, groups) = ((needed * MARGIN).ceil() as u64, &study.model.cluster.node_groups);
    let (text, sets) = match kind {
        Kind::NodeGroup(index) => {
            let (group, is_autoscaled) =
                (&groups[index], Spec::of(&study.model).is_scaled_by_cluster_autoscaler(&groups[index]));
            let keys: &[&str] = if is_autoscaled {
                &["max"]
            } else if u64::from(group.max) < amount {
                &["max", "desired"]
            } else {
                &["desired"]
            };
            let verb =
                if is_autoscaled { "Raise the maximum of" } else { "No autoscaler resizes this group, so scale" };
            let sets = keys.iter().map(|key| node_group_setting(group, key, &amount.to_string())).collect();
            (format!("{verb} {} to {amount} nodes", group.name), sets)
        }
        Kind::NodePool(index, key) => {
            let value = if key == "memory_limit" { format!("{}Gi", amount.div_ceil(1024)) } else { amount.to_string() };
            let set = format!("node_pools.{}.{key}={value}", quote_path_segment(&groups[index].name));
            (format!("Raise the limit of {} to {value}", nearest.today.name.replacen(", ", " on ", 1)), vec![set])
        }
        Kind::AllNodes => {
            (format!("Raise --max-nodes-total to {amount}"), vec![format!("autoscaler.max_nodes_total={amount}")])
        }
        Kind::Subnet => (
            format!("Give the nodes subnets of {amount} addresses each, or move the pods to a secondary CIDR"),
            Vec::new(),
        ),
        Kind::Quota => (
            format!(
                "Raise the {} by {:.0} %",
                nearest.today.name.replacen(", ", " on ", 1),
                100.0 * (target / growth * MARGIN - 1.0)
            ),
            Vec::new(),
        ),
        Kind::Ec2Quota => {
            (format!("Ask AWS to raise the {} to {amount}", nearest.today.name.replacen(", ", " for ", 1)), Vec::new())
        }
        Kind::FargateVcpus => {
            (format!("Ask AWS for a quota of {amount} Fargate vCPUs"), vec![format!("fargate.vcpus={amount}")])
        }
        Kind::CoreDns | Kind::VpcResolver => {
            (format!("Run {amount} replicas of CoreDNS, each on its own node"), Vec::new())
        }
        Kind::FargateLaunches => ("Run the short-lived pods on nodes instead of Fargate".to_owned(), Vec::new()),
        Kind::ServiceLoad => (
            format!(
                "Give each pod {:.0} % more CPU or workers for the {}",
                100.0 * (target / growth * MARGIN - 1.0),
                nearest.today.name
            ),
            Vec::new(),
        ),
        _ => return None,
    };
    let is_valid = study.source.model(Headroom::SCENARIO, &[&study.sets[..], &sets].concat()).is_ok();
    let next_limit = Some(next_limit.map_or(target, |next| next.min(target)));
    Some(Fix { text, sets: if is_valid { sets } else { Vec::new() }, next_limit })
}

fn change_tier(study: &Headroom<'_>, growth: f64, next_limit: Option<f64>, tiers: &[TierReach]) -> Fix {
    let is_enough = |tier: &&TierReach| tier.reach() > study.required_growth.max(growth * MARGIN);
    let Some(tier) = tiers.iter().find(is_enough) else {
        let text = "No tier is enough, so reduce the load of the busiest client, or split the cluster".to_owned();
        return Fix { text, sets: Vec::new(), next_limit: None };
    };
    let reach = next_limit.map_or(tier.reach(), |next| next.min(tier.reach())).min(study.horizon());
    let (text, sets) =
        (format!("Move to the tier {}", tier_name(tier.tier)), vec![format!("control_plane.tier={}", tier.tier)]);
    Fix { text, sets, next_limit: Some(reach) }
}
