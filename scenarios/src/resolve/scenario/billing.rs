//! What the input says about the bill beyond what is simulated: load balancers without traffic, and NAT traffic to S3.

use super::parameter_values::ResolvedParameters;
use super::traffic::values::read_percent_fraction;
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::plan::AwsService;
use sim_kernel::SortedSet;

/// Call this once the traffic is resolved.
pub(super) fn resolve(file: &Fields, settings: &ResolvedParameters, model: &mut Model, errors: &mut Errors) {
    let idle = idle_load_balancers(file, model);
    if idle > 0 {
        settings.derive(model, "cost.load_balancers", &idle.to_string(), "the load balancers of the input");
    }
    let s3_share = file.table("network").and_then(|network| read_percent_fraction(network, "s3_share", errors));
    if let Some(share) = s3_share.filter(|_| model.cluster.network.vpc_endpoints.contains(&AwsService::S3)) {
        model.parameters.cost.nat_gb_per_hour *= 1.0 - share;
    }
}

/// Counts the load balancers that no stated traffic passes. The entries of an IngressGroup are one.
fn idle_load_balancers(file: &Fields, model: &Model) -> usize {
    let mut idle = SortedSet::new();
    for table in file.tables("load_balancers").into_iter().flatten().filter(|it| it.flag("example") != Some(&true)) {
        let (name, group) = (table.text("name"), table.text("group"));
        let mut simulated = model.traffic.load_balancers.iter();
        if !simulated.any(|it| Some(&it.name) == name || group.is_some() && it.group.as_ref() == group) {
            idle.insert((group.is_some(), group.or(name)));
        }
    }
    idle.len()
}
