//! Reads load balancers, and checks the settings of each type.

use super::tables;
use super::target_directory::{NameIndex, TargetDirectory};
use super::values::{
    HOUR, SECOND, ZERO, optional_str, read_duration_in_range, read_request_rate, read_u32, reject, reject_keys_if_set,
};
use crate::tables::fields::{Errors, Fields};
use sim_eks::Plan;
use sim_eks::plan::traffic::{Algorithm, LoadBalancer, LoadBalancerKind, TargetType};
use sim_kernel::SimDuration;

/// Reads the `[[load_balancers]]` tables. In the result, each `server` field holds the index of the backend in the
/// [`TargetDirectory`].
pub(super) fn read(file: &Fields, directory: &TargetDirectory, errors: &mut Errors) -> (NameIndex, Vec<LoadBalancer>) {
    let (mut names, mut all) = (NameIndex::default(), Vec::new());
    let (secondary, preferred): (Vec<&Fields>, Vec<&Fields>) =
        tables(file, "load_balancers").iter().partition(|fields| fields.flag("secondary") == Some(&true));
    for fields in preferred.into_iter().chain(secondary) {
        if let Some(balancer) = read_load_balancer(fields, directory, errors) {
            names.add(fields, all.len(), errors);
            all.push(balancer);
        }
    }
    (names, all)
}

fn read_load_balancer(fields: &Fields, directory: &TargetDirectory, errors: &mut Errors) -> Option<LoadBalancer> {
    let minutes = SimDuration::from_mins;
    let kind = match optional_str(fields, "type")? {
        "alb" => LoadBalancerKind::Alb,
        "nlb" => LoadBalancerKind::Nlb,
        "nlb-in-tree" => LoadBalancerKind::NlbInTree,
        "classic" => LoadBalancerKind::Classic,
        _ => LoadBalancerKind::ClassicHttp,
    };
    if kind != LoadBalancerKind::Alb {
        reject_keys_if_set(fields, &["group", "algorithm", "slow_start"], "applies only to an ALB", errors);
    }
    Some(LoadBalancer {
        kind,
        group: fields.text("group").cloned(),
        target_type: read_target_type(fields, kind, errors),
        algorithm: optional_str(fields, "algorithm").map(|word| match word {
            "round_robin" => Algorithm::RoundRobin,
            "least_outstanding_requests" => Algorithm::LeastOutstanding,
            _ => Algorithm::Random,
        }),
        cross_zone: fields.flag("cross_zone").copied(),
        readiness_gate: fields.flag("readiness_gate") == Some(&true),
        check_http: optional_str(fields, "check_protocol").map(|word| word == "HTTP"),
        check_interval: read_duration_in_range(fields, "check_interval", SECOND..=minutes(5), errors),
        check_timeout: read_duration_in_range(fields, "check_timeout", SECOND..=minutes(2), errors),
        healthy_threshold: read_u32(fields, "healthy_threshold"),
        unhealthy_threshold: read_u32(fields, "unhealthy_threshold"),
        deregistration_delay: read_duration_in_range(fields, "deregistration_delay", ZERO..=HOUR, errors),
        idle_timeout: read_duration_in_range(fields, "idle_timeout", SECOND..=minutes(100), errors),
        slow_start: read_duration_in_range(fields, "slow_start", ZERO..=minutes(15), errors).unwrap_or(ZERO),
        capacity: read_request_rate(fields, "capacity", 1.0, errors),
        server: directory.resolve_service(fields, if fields.has("service") { "service" } else { "name" }, errors)?,
        name: fields.text("name")?.clone(),
    })
}

/// Disables zonal shift if any load balancer that receives traffic has `zonal_shift = false`. This affects all load
/// balancers, because the simulation has a single zonal shift setting.
pub(super) fn apply_zonal_shift_opt_out(file: &Fields, balancers: &[LoadBalancer], plan: &mut Plan) {
    let is_used = |fields: &Fields| {
        let mut same_name = balancers.iter().filter(|balancer| fields.text("name") == Some(&balancer.name));
        same_name.any(|balancer| plan.traffic.load_balancers.contains(balancer))
    };
    let opts_out = |fields: &Fields| fields.flag("zonal_shift") == Some(&false) && is_used(fields);
    if tables(file, "load_balancers").iter().any(opts_out) {
        plan.parameters.elb.zonal_shift = false;
    }
}

/// Reads the `target_type` key. Returns `None` for `ip` targets. For `instance` targets, returns `InstanceLocal` if
/// `external_traffic_policy` is `Local`, and `Instance` otherwise.
fn read_target_type(fields: &Fields, kind: LoadBalancerKind, errors: &mut Errors) -> Option<TargetType> {
    let has_ip_targets = optional_str(fields, "target_type").map_or(!kind.is_in_tree(), |word| word == "ip");
    let is_local = optional_str(fields, "external_traffic_policy") == Some("Local");
    if has_ip_targets && kind.is_in_tree() {
        reject(fields, "target_type", "\"ip\" targets require the type alb or nlb", errors);
    }
    if has_ip_targets && is_local {
        reject(
            fields,
            "external_traffic_policy",
            "applies only to instance targets; set target_type to \"instance\"",
            errors,
        );
    }
    if !has_ip_targets && fields.flag("readiness_gate") == Some(&true) {
        reject(
            fields,
            "readiness_gate",
            "requires target_type = \"ip\", because instance targets are nodes, not pods",
            errors,
        );
    }
    (!has_ip_targets).then_some(if is_local { TargetType::InstanceLocal } else { TargetType::Instance })
}
